// Runs the command line, from the sources in a clone and from the built files in a package.
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

/** The entry point in a clone. */
const sources = new URL('../src/cli/main.ts', import.meta.url);
/** The entry point in a package, which has no sources. */
const built = new URL('../cli/main.js', import.meta.url);

const runsSources = existsSync(sources);
const main = runsSources ? sources : built;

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
    if (stats.isDirectory() && isOwn) enableCompileCache(path);
  } catch {
    // The folder cannot be created, so every start compiles the modules.
  }
}

if (runsSources && main.pathname.includes('/node_modules/')) {
  console.error(
    'This copy of flotilla has only TypeScript sources, and Node does not run those under node_modules. Install it with npm from its git URL, without --ignore-scripts, or from the package that `npm run pack` builds.',
  );
  process.exit(1);
}
// Enable the cache before main.ts is loaded, so that later starts do not need the TypeScript compiler.
keepCompiledModules();
const { run } = await import(main.href);
await run(process.argv.slice(2));
