// Runs the CLI on a supported Node, whichever Node started this file. Use no syntax or import here that is newer than Node 16.
import { spawn } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import nodeModule from 'node:module';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pinnedNode, whyNodeDoesNotRun } from './pinned-node.js';

/** The entry point in a clone. */
const sources = new URL('../src/cli/main.ts', import.meta.url);
/** The entry point in a package, which has no sources. */
const built = new URL('../cli/main.js', import.meta.url);

const runsSources = existsSync(sources);
const main = runsSources ? sources : built;
const needed = runsSources ? 26 : 22;

function runOn(node) {
  // The IPC channel closes when this process dies for any reason. The command then exits as it does after Ctrl-C.
  const child = spawn(node, [fileURLToPath(main)].concat(process.argv.slice(2)), { stdio: ['inherit', 'inherit', 'inherit', 'ipc'] });
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  const forward = (signal) => {
    // On Windows, the console tells the child itself, and `kill` would end it at once.
    if (process.platform !== 'win32') child.kill(signal);
  };
  for (const signal of signals) process.on(signal, forward);
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code);
    for (const each of signals) process.removeAllListeners(each);
    process.kill(process.pid, signal);
  });
}

/**
 * Enables Node's compile cache. Node's default folder is shared by all users, so another user could put code there. This function uses the
 * folder of cli/bundle/cache.ts and repeats its checks, because importing that file would load the compiler. If NODE_COMPILE_CACHE is set,
 * Node has already enabled its cache.
 */
function keepCompiledModules() {
  if (process.env.NODE_COMPILE_CACHE) return;
  const user = process.geteuid?.();
  const path = resolve(tmpdir(), `flotilla.code.${user ?? 'user'}`);
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const stats = lstatSync(path);
    const isOwn = user === undefined || (stats.uid === user && (stats.mode & 0o022) === 0);
    // enableCompileCache exists since Node 22.1.
    if (stats.isDirectory() && isOwn) nodeModule.enableCompileCache?.(path);
  } catch {
    // The folder cannot be created, so every start compiles the modules.
  }
}

function refuse(why) {
  process.stderr.write(`${why}\n`);
  process.exit(1);
}

if (runsSources && /[\\/]node_modules[\\/]/.test(fileURLToPath(main))) {
  refuse(
    'This copy of flotilla has only TypeScript sources, and Node does not run those under node_modules. Install it with npm from its git URL, without --ignore-scripts, or from the package that `npm run pack` builds.',
  );
} else if (parseInt(process.versions.node, 10) >= needed) {
  // Enable the cache before main.ts is loaded, so that later starts do not need the TypeScript compiler.
  keepCompiledModules();
  import(main.href).then(({ run }) => run(process.argv.slice(2)));
} else {
  const node = pinnedNode();
  const tooOld = `flotilla needs Node ${needed} or newer, and this is Node ${process.versions.node} (${process.execPath}).`;
  if (node === undefined) refuse(tooOld);
  const failure = whyNodeDoesNotRun(node);
  if (failure !== undefined) refuse(`${tooOld} ${failure}`);
  runOn(node);
}
