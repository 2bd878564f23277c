/**
 * The entry point of the command line. Only the command tree is imported up front. Everything else is imported when a command runs, so that
 * `flotilla --help` and a broker's start load no more than they need.
 */
import { enableCompileCache } from 'node:module';
import { cacheDirectory } from './bundle/cache.ts';
import type { Streams } from './io.ts';
import type { Connect } from './session.ts';

/** Runs one command and exits the process with its exit code. `argv` excludes the executable and the script. */
export async function run(argv: readonly string[]): Promise<never> {
  const { loadBundle } = await import('./bundle/launch.ts');
  return ((await loadBundle(argv)) ?? runLoaded)(argv);
}

/** Like {@link run}, but uses the code that is already loaded, whether that is these modules or a bundle. */
export async function runLoaded(argv: readonly string[]): Promise<never> {
  const { stdin, stdout, stderr, env } = process;
  stderr.on('error', () => {}); // If stderr fails, there is nowhere to report it.
  const code = await execute(argv, { stdin, stdout, stderr, env }, connectSdk, (interrupt) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupt);
    // The brokers and the worker of `flotilla dev` stop when their parent dies.
    if (process.connected === false) interrupt();
    else process.once('disconnect', interrupt);
    onSecondInterrupt(() => {
      stderr.write('flotilla: Exiting immediately after a second Ctrl-C.\n');
      process.exit(1);
    });
  });
  process.exit(code);
}

/** Like {@link run}, but returns the exit code instead of exiting. `onInterrupt` receives the function that a signal should call. */
export async function execute(
  argv: readonly string[],
  streams: Streams,
  connect: Connect,
  onInterrupt: (interrupt: () => void) => void = () => {},
): Promise<number> {
  const { parse } = await import('./program.ts');
  const parsed = await parse(argv, streams);
  if (typeof parsed === 'number') return parsed;
  const { Session } = await import('./session.ts');
  const session = new Session(streams, connect, parsed.options);
  onInterrupt(() => session.interrupt());
  return session.run(parsed.command);
}

/** A second SIGINT counts only after this time, because one Ctrl-C may arrive twice: from the terminal, and forwarded by npm. */
const SECOND_INTERRUPT_MS = 500;

/**
 * Calls `end` on a second Ctrl-C, for a user who does not want to wait for a clean exit. A clean exit waits for outstanding
 * acknowledgements, which may take two minutes.
 */
function onSecondInterrupt(end: () => void): void {
  process.once('SIGINT', () => {
    setTimeout(() => process.on('SIGINT', end), SECOND_INTERRUPT_MS).unref();
  });
}

async function connectSdk(...to: Parameters<Connect>) {
  const { connectCluster } = await import('./connect.ts');
  return connectCluster(...to);
}

if (import.meta.main) {
  const cache = cacheDirectory();
  // Enable Node's compile cache in our private folder. The default one is shared, so another user could put code there.
  if (cache !== undefined) enableCompileCache(cache);
  await run(process.argv.slice(2));
}
