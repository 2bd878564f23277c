/** Decides which steps a changed file affects. A step's inputs are its tests, its scripts, its `reads`, and all that these refer to. */
import { existing, isModule, referencesOf } from './references.ts';
import { filesOf, STEPS, type Step, WORKER } from './steps.ts';
import { tierOf } from './tiers.ts';

/** The dependencies, the tools and the code that runs the steps. */
export const READ_BY_ALL = ['package.json', 'package-lock.json', '.npmrc', '.ci/', 'scripts/check.ts', 'scripts/checks/'];
/** Only the quick steps read these, unless another step names them. */
export const READ_BY_QUICK = ['docs/', '.github/', 'biome.json', '.editorconfig', 'tsconfig.pure.json', 'tsconfig.console.json'];

/**
 * The command line loads these only for workers and SQL. If the walk followed those imports, every step that starts a broker would depend
 * on all sources. A step that uses these commands reads {@link WORKER}.
 */
export const LOADED_ON_DEMAND = [
  'src/cli/commands/connect-config.ts',
  'src/cli/commands/connect-plugins.ts',
  'src/cli/commands/sql.ts',
  'src/cli/commands/sql-test.ts',
  'src/cli/commands/worker.ts',
  'src/cli/worker/config.ts',
];

/** What a module uses without spelling its path: it computes the path, or another program loads the file. */
export const COMPUTED: Readonly<Record<string, readonly string[]>> = {
  'src/server/processes/broker-process.ts': ['bin/flotilla.js'],
  'src/cli/bundle/launch.ts': ['src/cli/bundle/build.ts'],
  'src/platform/console-libraries/load.ts': ['src/platform/console-libraries/build.ts'],
  'src/cli/worker/parts.ts': ['src/cli/bundle/thread.ts'],
  'scripts/pack.ts': ['src/', 'tsconfig.json'],
  'scripts/tracked.ts': ['bin/', 'scripts/prepare.js', '.gitignore'],
  'test/console/chromium.ts': ['src/console/'],
  'test/http/load-console.ts': ['src/console/'],
  'test/worker/processes.ts': WORKER,
  'test/docker/images.ts': ['src/', 'bin/', 'LICENSE', '.dockerignore'],
};

const known = new Map<Step, ReadonlySet<string>>();

/** Whether a change to this file can change the step's result. A file that no step claims affects them all. */
export function dependsOn(step: Step, path: string): boolean {
  return step.stage === 'quick' || isAmong(READ_BY_ALL, path) || reads(step, path) || !isClaimed(path);
}

function isClaimed(path: string): boolean {
  if (path.endsWith('.md') || tierOf(path) !== undefined || isAmong(READ_BY_QUICK, path)) return true;
  // A deleted module affects only the steps that still name it.
  return (isModule(path) && existing(path) === undefined) || STEPS.some((step) => reads(step, path));
}

function reads(step: Step, path: string): boolean {
  const inputs = inputsOf(step);
  if (inputs.has(path)) return true;
  // A folder no longer lists a file that was deleted from it.
  return existing(path) === undefined && [...path.matchAll(/\//g)].some(({ index }) => inputs.has(path.slice(0, index + 1)));
}

function isAmong(listed: readonly string[], path: string): boolean {
  return listed.some((each) => (each.endsWith('/') ? path.startsWith(each) : path === each));
}

export function inputsOf(step: Step): ReadonlySet<string> {
  return known.getOrInsertComputed(step, () => reachedFrom([...entryPointsOf(step), ...(step.reads ?? [])]));
}

/** Returns the modules that the step runs. Its commands may take their seed from the first one. */
export function entryPointsOf(step: Step): string[] {
  const scripts = (step.commands ?? []).flatMap((command) => command.split(' ').filter(isModule));
  return step.tests === undefined ? ['test/seeds.ts', ...scripts] : ['vitest.config.ts', ...filesOf(step), ...scripts];
}

/** Returns these paths, and all that they refer to, directly or not. */
export function reachedFrom(paths: readonly string[]): Set<string> {
  const reached = new Set(paths);
  for (const path of reached) {
    // The list of steps and its tests name the inputs of every step, but run none.
    if (isAmong([...READ_BY_ALL, 'test/checks/'], path)) continue;
    const isCommandLine = /^src\/cli\/(?:arguments|dev)\//.test(path);
    for (const next of [...referencesOf(path), ...(COMPUTED[path] ?? [])]) {
      if (!(isCommandLine && LOADED_ON_DEMAND.includes(next))) reached.add(next);
    }
  }
  return reached;
}
