/** One project for each tier of tests. docs/internals/testing.md describes the tiers. */
import { defaultExclude, defineConfig } from 'vitest/config';
import type { InlineConfig } from 'vitest/node';
import { shareCompileCache } from './scripts/checks/compile-cache.ts';
import { globOf, TIERS, type Tier } from './scripts/checks/tiers.ts';
import { heapFlags } from './test/heap-flags.ts';

shareCompileCache();

/** For tests that run within the worker's process. */
export const inProcess = {
  setupFiles: ['test/seeds-setup.ts', 'test/compile-cache-setup.ts'],
  // Generous, for busy machines. A test that hangs still fails.
  testTimeout: 60_000,
  hookTimeout: 60_000,
  pool: 'forks',
  // No module keeps state that could leak between tests, and reloading the modules for each file would take a third of the time.
  isolate: false,
  maxWorkers: 3,
  // A worker runs hundreds of files. By default V8 lets the heap grow to four times the live size, and fresh memory is slow on virtual
  // machines.
  execArgv: ['--heap-growing-percent=50'],
} satisfies InlineConfig;

const withProcesses = {
  setupFiles: inProcess.setupFiles,
  testTimeout: 300_000,
  // On a new machine, a hook may have to download a language's packages or build an image.
  hookTimeout: 600_000,
  expect: { poll: { timeout: 20_000 } },
  pool: 'forks',
  maxWorkers: 2,
  // A test machine may not reach the registry of Ryuk's image. The tests remove their own containers instead.
  env: { TESTCONTAINERS_RYUK_DISABLED: 'true' },
} satisfies InlineConfig;

const options: Record<Tier, InlineConfig> = {
  unit: {
    ...inProcess,
    exclude: [...defaultExclude, ...TIERS.slice(1).map(globOf)],
    // Most code here runs too briefly to repay V8's best compiler, or its threads for garbage collection.
    execArgv: [...inProcess.execArgv, '--no-turbofan', '--single-threaded-gc', '--min-semi-space-size=32', '--max-semi-space-size=64'],
  },
  // These hardly wait, and each further worker must load and optimize the whole broker again.
  sim: {
    ...inProcess,
    maxWorkers: 2,
    testTimeout: 180_000,
    setupFiles: [...inProcess.setupFiles, 'test/collect-garbage-setup.ts'],
    execArgv: [...heapFlags(2000), '--expose-gc'],
  },
  // Most of these files take less time to run than the broker's modules take to load.
  e2e: { ...withProcesses, isolate: false },
  long: { ...withProcesses, testTimeout: 900_000, maxWorkers: 1 },
};

export default defineConfig({
  test: {
    projects: TIERS.map((tier, groupOrder) => ({
      test: {
        ...options[tier],
        name: tier,
        include: [globOf(tier)],
        sequence: { groupOrder },
        // Node loads the modules itself, which is a fifth faster. So `vi.mock` does not work.
        experimental: { viteModuleRunner: false, nodeLoader: false },
      },
    })),
  },
});
