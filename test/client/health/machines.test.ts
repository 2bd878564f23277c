import { expect, test } from 'vitest';
import { assessHealth } from '../../../src/client/health/health.ts';
import { type Change, cluster, topicOf } from './fixtures.ts';

/** Brokers 1 to 3 are the controllers. `machines` has one letter per broker, which names its machine. */
function findings(machines: string, replicas: readonly (readonly number[])[], change: Change = {}) {
  const report = cluster({ brokers: machines.length, topics: [topicOf('orders', replicas)], ...change });
  const brokers = report.brokers.map((broker, at) => ({ ...broker, machine: machines[at] }));
  return assessHealth({ ...report, brokers }).findings;
}

test.each<[string, string, number[], boolean]>([
  ['two of three', 'abcabc', [1, 4, 2], true],
  ['both of two', 'abcabc', [1, 4], true],
  ['three of five', 'abcabca', [1, 4, 7, 2, 3], true],
  ['two of five', 'abcabc', [1, 4, 2, 5, 3], false],
  ['two of three, with two machines', 'abab', [1, 3, 2], false],
  ['all three, with two machines', 'abaa', [1, 3, 4], true],
  ['all, with one machine', 'aaa', [1, 2, 3], false],
])('replicas on one machine: %s', (_what, machines, replicas, isFound) => {
  const found = findings(machines, [replicas]).filter(({ kind }) => kind === 'replicas-on-one-machine');
  const finding = { severity: 'degraded', named: ['orders/0 (machine a)'], remedy: expect.stringContaining('flotilla cluster balance') };
  expect(found).toMatchObject(isFound ? [finding] : []);
});

test('controllers on one machine get advice on which brokers to move to', () => {
  expect(findings('aaabbcc', [])).toMatchObject([
    { kind: 'controllers-on-one-machine', remedy: 'Run `flotilla controller add 6 4 --wait`, then `flotilla controller remove 2 3`.' },
  ]);
});

test('more controllers are advised for a single one only if there are three machines', () => {
  const change = { report: () => ({ controllers: [1] }) };
  expect(findings('aaaa', [], change)).toEqual([]);
  expect(findings('aabbcc', [], change)).toMatchObject([{ kind: 'controllers-few', remedy: expect.stringContaining('add 3 5`') }]);
});

test('the only broker of a machine may hold more than those of a machine with several', () => {
  const replicas = Array.from({ length: 30 }, (_, at) => [1, 2, 3 + (at % 3)]);
  expect(findings('abccc', replicas)).toEqual([]);
  expect(findings('abccc', Array(30).fill([1, 2, 3]))).toMatchObject([{ kind: 'replicas-uneven' }]);
});
