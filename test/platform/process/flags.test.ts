/** V8 drops flags from one version to the next, and then writes an error into the log. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../../scripts/repository.ts';
import { idleHeapFlag } from '../../../src/platform/process/heap.ts';

const sources = globSync('{src,connectors}/**/*.ts', { cwd: root }).map((path) => readFileSync(join(root, path), 'utf8'));
const flagsIn = (source: string) => [...source.matchAll(/'(--[a-z-]+(?:=\d+)?)'/g)].map(([, flag]) => flag);
const refusalsOf = (flags: readonly unknown[]) =>
  spawnSync(process.execPath, ['--eval', `for (const flag of ${JSON.stringify(flags)}) v8.setFlagsFromString(flag)`], { encoding: 'utf8' })
    .stderr;

test('this Node has every flag of the files that set V8 flags', () => {
  const ofOtherVersions = ['24.0.0', '26.0.0'].map((version) => idleHeapFlag(version)).filter((flag) => flag !== idleHeapFlag());
  const flags = sources.filter((source) => source.includes('setFlagsFromString')).flatMap(flagsIn);
  expect(flags).toEqual(expect.arrayContaining(['--expose-gc', '--heap-growing-percent=0', '--min-semi-space-size=8']));
  expect(refusalsOf(flags.filter((flag) => !ofOtherVersions.includes(flag)))).toBe('');
  expect(refusalsOf(['--no-such-flag'])).toContain('unrecognized flag');
});

test('the flag for an idle heap is set only on the versions that are known to have it', () => {
  expect(['22.22.0', '24.21.0', '25.9.0', '26.15.1', '28.0.0'].map((version) => idleHeapFlag(version))).toEqual([
    undefined,
    '--no-memory-reducer-favors-memory',
    '--no-memory-reducer-favors-memory',
    '--memory-reducer-delay-ms=180000',
    undefined,
  ]);
});
