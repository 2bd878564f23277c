import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';
import { inProcess } from '../../../vitest.config.ts';
import type { Round } from './round.ts';

const round = JSON.parse(readFileSync(process.env.MUTATIONS_ROUND as string, 'utf8')) as Round;

export default defineConfig({
  test: {
    ...inProcess,
    root: process.cwd(),
    include: [...round.files],
    runner: './test/mutants/generated/runner.ts',
    maxWorkers: 1,
    reporters: ['default'],
  },
});
