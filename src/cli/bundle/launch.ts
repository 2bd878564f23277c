/** Finds or builds the bundle of a command, and loads it. If any step fails, the command runs from its modules. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { tuneHeap, withDefaultGrowth } from '../../platform/process/heap.ts';
import { Archive, checksum, writeArchive } from './archive.ts';
import { cacheDirectory, isWritable, prune, USER } from './cache.ts';
import { areUnchanged, type Input } from './inputs.ts';
import { BUNDLED_COMMANDS, type BundledCommand, type BundleName, EXTENSION, INPUTS_PART, ROOT, shippedBundle } from './layout.ts';
import { BundledProgram } from './program.ts';

/** The module that a worker's threads run. */
type Thread = typeof import('../../worker/threads/serve.ts');
/** Runs the command line with these arguments, and then ends the process. */
type Run = (argv: readonly string[]) => Promise<never>;

/** Node options that hook into, patch, debug or watch modules, and so need the real modules. */
const NEEDS_MODULES =
  /(?:^|[\s"])(?:-r|--(?:import|require|loader|experimental[-_]loader|inspect[\w-]*|watch[\w-]*|permission))(?:[=\s"]|$)/;

/** The large built-in modules that every broker loads. */
const BUILT_INTO_NODE = ['crypto', 'dns', 'fs/promises', 'http2', 'perf_hooks', 'timers/promises', 'tls', 'worker_threads'];

/**
 * The bundle that each command's child processes or threads use. The parent builds this bundle too, so that the children do not each build
 * it.
 */
const OF_CHILDREN: Partial<Record<BundledCommand, BundleName>> = { dev: 'start', worker: 'thread' };

/** The time limit for building a bundle. A build takes 2 s on an idle machine. */
const BUILD_TIMEOUT_MS = 60_000;
/** The delay before compiled code is saved. Startup has finished by then, so the saved code includes its functions. */
const SAVE_COMPILED_MS = 3_000;
const COMPILED_PART = 'compiled';

/** Returns the command that should run from its bundle, if any. */
export function bundledCommand(
  argv: readonly string[],
  { env, execArgv }: Pick<NodeJS.Process, 'env' | 'execArgv'>,
): BundledCommand | undefined {
  const isOff = Boolean(env['NODE_DISABLE_COMPILE_CACHE'] || env['NODE_V8_COVERAGE']);
  if (isOff || NEEDS_MODULES.test([env['NODE_OPTIONS'], ...execArgv].join(' '))) return undefined;
  return argv.includes('--help') || argv.includes('-h') ? undefined : BUNDLED_COMMANDS.find((command) => command === argv[0]);
}

/** Returns `runLoaded` of main.ts from the command's bundle, or undefined if there is no bundle. */
export async function loadBundle(argv: readonly string[]): Promise<Run | undefined> {
  const command = bundledCommand(argv, process);
  if (command === undefined) return undefined;
  const cache = cacheDirectory();
  const children = OF_CHILDREN[command];
  const [archive, ofChildren] = await Promise.all([obtain(command, cache), children && obtain(children, cache)]);
  ofChildren?.close();
  if (archive === undefined) return undefined;
  if (command === 'start') {
    // Load Node's built-in modules before changing the heap flags. V8 accepts cached compiled code only under the flags that it was
    // compiled with. Those are the default flags for the built-in modules, and the broker's flags for the bundle.
    for (const name of BUILT_INTO_NODE) process.getBuiltinModule(name);
    tuneHeap();
  }
  return (load(command, archive, cache) as { runLoaded: Run }).runLoaded;
}

/** Loads the code of a worker's thread from its bundle, and returns its exports. Returns undefined if the bundle is missing or stale. */
export function loadThread(cache: string | undefined): Thread | undefined {
  const archive = openFresh('thread', cache);
  return archive && (load('thread', archive, cache) as Thread);
}

function load(command: BundleName, archive: Archive, cache: string | undefined): unknown {
  const path = cache && join(cache, `${command}-${archive.id}-${withDefaultGrowth(cachedDataVersionTag)}.compiled`);
  const program = withDefaultGrowth(() => new BundledProgram(archive, path === undefined ? undefined : readCompiled(path)));
  if (cache !== undefined && path !== undefined && !program.wasCompiled) saveLater(program, cache, path);
  const format = Error.prepareStackTrace;
  Error.prepareStackTrace = (error, frames) => program.withSources(format(error, frames));
  return program.load();
}

function cachedBundle(cache: string, command: BundleName): string {
  return join(cache, `${command}-${checksum(Buffer.from(ROOT))}.bundle`);
}

function openFresh(command: BundleName, cache: string | undefined): Archive | undefined {
  const shipped = ifFresh(Archive.open(shippedBundle(ROOT, command)));
  return shipped ?? (cache === undefined ? undefined : ifFresh(Archive.open(cachedBundle(cache, command), USER)));
}

function ifFresh(archive: Archive | undefined): Archive | undefined {
  const inputs = archive?.isIntact() ? archive.read(INPUTS_PART) : undefined;
  if (inputs !== undefined && areUnchanged(ROOT, JSON.parse(inputs.toString()) as Input[])) return archive;
  archive?.close();
  return undefined;
}

/** Opens a command's bundle, and builds it if it is stale. The build runs in a child process, so that rolldown's memory is freed. */
async function obtain(command: BundleName, cache: string | undefined): Promise<Archive | undefined> {
  const fresh = openFresh(command, cache);
  if (fresh !== undefined || cache === undefined || !isWritable(cache) || !canBuild()) return fresh;
  const { spawn } = await import('node:child_process');
  const args = [`${ROOT}cli/bundle/build.ts`, command, cachedBundle(cache, command)];
  // Ignore the build's output and errors. If the sources have an error, the command falls back to loading its modules, and Node reports it.
  const child = spawn(process.execPath, args, { stdio: 'ignore', timeout: BUILD_TIMEOUT_MS, env: { ...process.env, NODE_OPTIONS: '' } });
  await new Promise((ended) => child.once('error', ended).once('close', ended));
  return openFresh(command, cache);
}

function canBuild(): boolean {
  try {
    return EXTENSION === 'ts' && existsSync(createRequire(import.meta.url).resolve('rolldown'));
  } catch {
    return false;
  }
}

function readCompiled(path: string): Buffer | undefined {
  const archive = Archive.open(path, USER);
  const compiled = archive?.find(COMPILED_PART);
  archive?.close();
  return compiled;
}

/** Saves the compiled code after a delay or on exit. Skips a failed exit, because little code may have run. */
function saveLater(program: BundledProgram, cache: string, path: string): void {
  const save = (exitCode = 0) => {
    clearTimeout(timer);
    process.off('exit', save);
    if (exitCode !== 0 || !isWritable(cache)) return;
    try {
      const compiled = withDefaultGrowth(() => program.compiled());
      // Keep whichever compiled code is larger. A supervisor shares its bundle with its brokers but runs less of it, and must not replace
      // their more complete cache.
      if (compiled.length >= (readCompiled(path)?.length ?? 0)) writeArchive(path, new Map([[COMPILED_PART, compiled]]));
      prune(cache);
    } catch {
      // The disk is full or the directory is gone. The next start compiles again.
    }
  };
  const timer = setTimeout(save, SAVE_COMPILED_MS).unref();
  process.on('exit', save);
}
