/** V8 drops flags from one version to the next, and then writes an error into the log. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../../scripts/repository.ts';

const sources = globSync('{src,connectors}/**/*.ts', { cwd: root }).map((path) => readFileSync(join(root, path), 'utf8'));
const flagsIn = (source: string) => [...source.matchAll(/'(--[a-z-]+(?:=\d+)?)'/g)].map(([, flag]) => flag);
const refusalsOf = (flags: readonly unknown[]) =>
  spawnSync(process.execPath, ['--eval', `for (const flag of ${JSON.stringify(flags)}) v8.setFlagsFromString(flag)`], { encoding: 'utf8' })
    .stderr;

test('this Node has every flag of the files that set V8 flags', () => {
  const flags = sources.filter((source) => source.includes('setFlagsFromString')).flatMap(flagsIn);
  expect(flags).toEqual(expect.arrayContaining(['--expose-gc', '--heap-growing-percent=0', '--min-semi-space-size=8']));
  expect(refusalsOf(flags)).toBe('');
  expect(refusalsOf(['--no-such-flag'])).toContain('unrecognized flag');
});
