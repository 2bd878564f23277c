import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

/** `npm run test:proxies`. */
export default defineConfig({
  root: join(import.meta.dirname, '../..'),
  test: {
    include: ['test/proxies/**/*.test.ts'],
    testTimeout: 120_000,
    hookTimeout: 60_000,
    pool: 'forks',
  },
});
