import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SLOW_FILES } from '../../scripts/checks/slow-files.ts';
import { STEPS, stepOf, stepsNamed } from '../../scripts/checks/steps.ts';
import { testFiles, tierOf } from '../../scripts/checks/tiers.ts';
import { VARIANT_FILES } from '../../scripts/checks/variant-files.ts';
import { root } from '../../scripts/repository.ts';

const files = testFiles();
const read = (path: string) => readFileSync(join(root, path), 'utf8');
const beyondUnit = files.filter((path) => tierOf(path) !== 'unit');

test.each([
  ['test/raft/log.test.ts', 'unit'],
  ['test/sim/ledger.test.ts', 'unit'],
  ['test/broker/failover.sim.test.ts', 'sim'],
  ['test/examples.e2e.test.ts', 'e2e'],
  ['test/interop/flink/flink.long.test.ts', 'long'],
  ['test/processes.ts', undefined],
])('the tier of %s is %s', (path, tier) => {
  expect(tierOf(path)).toBe(tier);
});

test('every test file beyond the unit tests has a step, which is a long one only for a long test', () => {
  const wrong = beyondUnit.filter((path) => !(tierOf(path) === 'long' ? ['long'] : ['ci', 'full']).includes(stepOf(path)?.stage));
  expect(beyondUnit).not.toEqual([]);
  expect(wrong).toEqual([]);
});

test('every step that runs tests has some, and every step has its own name', () => {
  const used = new Set(files.map(stepOf));
  expect(STEPS.filter((step) => step.tests !== undefined && !used.has(step))).toEqual([]);
  expect(new Set(STEPS.map(({ name }) => name)).size).toBe(STEPS.length);
});

test('a file belongs to the step with the longest prefix, within its tier', () => {
  const steps = ['test/cli/a.e2e.test.ts', 'test/interop/java/a.e2e.test.ts', 'test/interop/java/a.long.test.ts'].map(stepOf);
  expect(steps.map((step) => step?.name)).toEqual(['e2e', 'interop', 'long-java']);
});

test('no unit test starts a cluster or a broker process', () => {
  const starts = /^import (?!type )[^;]*\b(?:SimCluster|BrokerUnderTest|DevCluster)\b/m;
  expect(files.filter((path) => path.startsWith('test/') && tierOf(path) === 'unit' && starts.test(read(path)))).toEqual([]);
});

test('a name selects a step or a family of steps, in the given order, and a wrong name is refused', () => {
  expect(stepsNamed(['jepsen', 'lint']).map(({ name }) => name)).toEqual(['jepsen-log', 'jepsen-txn', 'jepsen-defaults', 'lint']);
  expect(() => stepsNamed(['lint', 'jep'])).toThrow("There is no step 'jep'");
});

test("each slow file exists, and belongs to one of CI's steps", () => {
  expect([...SLOW_FILES].filter((path) => !files.includes(path) || stepOf(path)?.stage !== 'ci')).toEqual([]);
});

test('each file that is a variant names a file that is neither long nor a variant', () => {
  const shorter = testFiles().filter((path) => tierOf(path) !== 'long');
  for (const [variant, kept] of Object.entries(VARIANT_FILES)) {
    expect(shorter).toEqual(expect.arrayContaining([variant, kept]));
    expect(VARIANT_FILES[kept]).toBeUndefined();
  }
});
