import { expect, test } from 'vitest';
import { PermitLedger } from '../../../src/features/queues/limits/ledger.ts';
import { TokenBucket } from '../../../src/features/queues/limits/token-bucket.ts';

/** A limit of one job on the partitions a and b. */
function start(counted = ['a', 'b']) {
  const ledger = new PermitLedger({ isPaused: false, concurrency: 1 }, ['a', 'b'], new TokenBucket(0));
  let serial = 0;
  const report = (partition: string, more = {}) => ({ partition, leaderEpoch: 1, serial: ++serial, locks: 0, wanted: 1, ...more });
  for (const partition of counted) ledger.counted(report(partition), 0);
  return { ledger, report, ask: (partition: string, more = {}, nowMs = 0) => ledger.grant([report(partition, more)], 5, [], nowMs)[0] };
}

test('grants nothing until every partition is counted, whatever its leader reports', () => {
  const { ledger, report, ask } = start(['a']);
  expect([ask('b'), ask('a'), ask('unknown')]).toEqual([0, 0, 0]);
  ledger.counted(report('b'), 0);
  expect(ask('a')).toBe(1);
});

test('frees no place for a report that comes late, or from a deposed leader', () => {
  const { ask } = start();
  expect(ask('a', { leaderEpoch: 2, serial: 2 })).toBe(1);
  expect([ask('a', { leaderEpoch: 2, serial: 1 }), ask('a', { leaderEpoch: 1, serial: 99 }), ask('b')]).toEqual([0, 0, 0]);
  expect([ask('a', { leaderEpoch: 3, serial: 1, wanted: 0 }), ask('b')]).toEqual([0, 1]);
});

test('frees the place of a lost answer by a count, and never by time', () => {
  const { ledger, report, ask } = start();
  expect(ask('a')).toBe(1);
  expect(ledger.beginCounts(1_000)).toEqual({ first: [], again: ['a'] });
  expect(ask('b', {}, 1e9)).toBe(0);
  ledger.counted(report('a'), 1e9);
  expect(ask('b', {}, 1e9)).toBe(1);
});

test('keeps a place ever longer for a worker that comes late, but not for one that never comes', () => {
  const { ledger, ask } = start();
  let nowMs = 0;
  for (const durationMs of [50, 100, 200, 400, 800, 1_600]) {
    expect(ledger.turns(['a', 'b'], nowMs).turns).toEqual([{ partition: 'a', permits: 1, durationMs }]);
    nowMs += durationMs;
    expect(ask('b', {}, nowMs - 1)).toBe(0);
  }
  ledger.turns(['a', 'b'], nowMs);
  expect(ask('b', {}, nowMs)).toBe(1);
});
