/** The tiers of tests. A file's name says its tier: `x.test.ts`, `x.sim.test.ts`, `x.e2e.test.ts` or `x.long.test.ts`. */
import { globSync } from 'node:fs';
import { root } from '../repository.ts';

export const TIERS = ['unit', 'sim', 'e2e', 'long'] as const;
export type Tier = (typeof TIERS)[number];

/** Returns the glob that matches the files of a tier. The one for `unit` also matches all other tiers. */
export const globOf = (tier: Tier): string => `{test,examples}/**/*${tier === 'unit' ? '' : `.${tier}`}.test.ts`;

/** Returns the tier of a test file, or undefined for any other file. */
export function tierOf(path: string): Tier | undefined {
  return path.endsWith('.test.ts') ? (TIERS.find((tier) => path.endsWith(`.${tier}.test.ts`)) ?? 'unit') : undefined;
}

/** Returns all test files, relative to the repository. */
export function testFiles(): string[] {
  return globSync(globOf('unit'), { cwd: root, exclude: ['**/node_modules'] })
    .map((path) => path.replaceAll('\\', '/'))
    .sort();
}
