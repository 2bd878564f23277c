import { defineConfig } from 'vitest/config';
import type { InlineConfig } from 'vitest/node';

export const shared = {
  exclude: [
    'test/console/**',
    'test/docker/**',
    'test/faults/**',
    'test/kubernetes/real/**',
    'test/languages/**',
    'test/operations/**',
    'test/proxies/**',
  ],
  setupFiles: ['test/seeds-setup.ts'],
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

/** These tests mock a module, which needs Vite's module runner. Node loads all other tests directly, which is a fifth faster. */
const mocking = ['test/sim/claims.test.ts'];
/** A heap snapshot takes a minute in a worker that has run other files. */
const isolated = ['test/http/profiles.test.ts'];
/** These take too long for `npm test`. `npm run ci:extra` runs them. */
const slow = [
  'test/model/model.test.ts',
  'test/broker/{leader-spread,leaving,live-config,misfortunes}.test.ts',
  'test/storage/corruption/corruption.test.ts',
  'test/storage/cleaning-crashes.test.ts',
  'test/sim/compacted.test.ts',
  'test/mutants/generated/generated.test.ts',
  'test/client/package.e2e.test.ts',
  'test/http/api/{bounds,confluent,rights}.test.ts',
  'test/schema/protobuf/{bounds,compiler}.test.ts',
];
const byNode = { experimental: { viteModuleRunner: false, nodeLoader: false } };

export default defineConfig({
  test: {
    maxWorkers: shared.maxWorkers,
    projects: [
      { test: { ...shared, name: 'mocking', include: mocking } },
      { test: { ...shared, ...byNode, name: 'isolated', include: isolated, isolate: true } },
      { test: { ...shared, ...byNode, name: 'slow', include: slow } },
      {
        test: {
          ...shared,
          name: 'node',
          include: ['test/**/*.test.ts', 'examples/**/*.test.ts'],
          exclude: [...shared.exclude, ...mocking, ...isolated, ...slow],
          ...byNode,
        },
      },
    ],
  },
});
