#!/usr/bin/env node
// Every Node since version 10 must be able to parse this file, as a module or as a script. It therefore imports launch.js only on a Node
// that can parse that file too.
if (parseInt(process.versions.node, 10) < 16) {
  process.stderr.write(`flotilla needs Node 26, and this is Node ${process.versions.node} (${process.execPath}).\n`);
  process.exit(1);
} else {
  import('./launch.js');
}
