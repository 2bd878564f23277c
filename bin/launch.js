// Runs the command line on a Node that can, whatever Node started this: nothing here, syntax and imports included, is newer than Node 16.
import { spawn } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import nodeModule from 'node:module';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pinnedNode } from './pinned-node.js';

/** In a clone. */
const sources = new URL('../src/cli/main.ts', import.meta.url);
/** In a package, which has no sources. */
const built = new URL('../cli/main.js', import.meta.url);

const runsSources = existsSync(sources);
const main = runsSources ? sources : built;
const needed = runsSources ? 24 : 22;

function runOn(node) {
  // The channel closes when this process dies, however it does; the command ends then, as after Ctrl-C.
  const child = spawn(node, [fileURLToPath(main)].concat(process.argv.slice(2)), { stdio: ['inherit', 'inherit', 'inherit', 'ipc'] });
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code);
    for (const each of signals) process.removeAllListeners(each);
    process.kill(process.pid, signal);
  });
}

/**
 * Node's default folder is one for all users, so another user could put code there. This takes the folder of cli/bundle/cache.ts, with the same checks:
 * to import that file would load the compiler. With NODE_COMPILE_CACHE, Node has its cache already.
 */
function keepCompiledModules() {
  if (process.env.NODE_COMPILE_CACHE) return;
  const user = process.geteuid?.();
  const path = resolve(tmpdir(), `flotilla.code.${user ?? 'user'}`);
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const stats = lstatSync(path);
    const isOwn = user === undefined || (stats.uid === user && (stats.mode & 0o022) === 0);
    // Node has it since 22.1.
    if (stats.isDirectory() && isOwn) nodeModule.enableCompileCache?.(path);
  } catch {
    // The folder can't be made, so each start compiles.
  }
}

function refuse(why) {
  process.stderr.write(`${why}\n`);
  process.exit(1);
}

if (runsSources && /[\\/]node_modules[\\/]/.test(fileURLToPath(main))) {
  refuse(
    'This copy of flotilla has only its sources, and Node runs none below node_modules. Install it with npm from its git URL, without --ignore-scripts, or from the package that `npm run pack` makes.',
  );
} else if (parseInt(process.versions.node, 10) >= needed) {
  // Before main.ts, so that a later start needs no compiler for TypeScript.
  keepCompiledModules();
  import(main.href).then(({ run }) => run(process.argv.slice(2)));
} else {
  const node = pinnedNode();
  if (node === undefined)
    refuse(`flotilla needs Node ${needed} or newer, and this is Node ${process.versions.node} (${process.execPath}).`);
  else runOn(node);
}
