import { expect, test } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { Quiescence } from '../../../src/raft/liveness/quiescence.ts';

const self = 1 as BrokerId;
const peer = 2 as BrokerId;
const heartbeats = (quiescence: Quiescence, digests: readonly number[]) =>
  digests.map((hash) => quiescence.differs(peer, { count: 1, hash }, 0, 1));

test('groups are woken when the same digest mismatch appears in two heartbeats in a row', () => {
  const quiescence = new Quiescence(self, () => true);
  expect(heartbeats(quiescence, [7, 7, 7])).toEqual([false, true, false]);
  expect(quiescence.differs(peer, quiescence.ledWith(peer), 0, 1)).toBe(false);
  expect(heartbeats(quiescence, [7])).toEqual([false]);
});

test('a mismatch that changes with each heartbeat wakes no groups, unless it goes on for too long', () => {
  const quiescence = new Quiescence(self, () => true);
  const differing = heartbeats(
    quiescence,
    Array.from({ length: 51 }, (_, at) => at + 1),
  );
  expect(differing.slice(0, -1)).not.toContain(true);
  expect(differing.at(-1)).toBe(true);
});
