import { expect, test } from 'vitest';
import { Cause, changeCodec, type QueueChange } from '../../src/queue/changes.ts';
import { PartitionQueues } from '../../src/queue/partition-queues.ts';
import { NEVER, type QueueState } from '../../src/queue/queue-state.ts';
import { splitSnapshot, withQueues } from '../../src/queue/snapshot.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { seeds } from '../seeds.ts';

const groupId = 'g';
const PRODUCERS = Uint8Array.of(2, 9, 9);

/** Returns a change that a leader could make in this state. */
function nextChange({ nextOffset, open, dead, locks, lines, uncopied }: QueueState, random: SeededRandom): QueueChange {
  const some = (offsets: Iterable<number>) => ({ groupId, offsets: [...offsets].filter(() => random.chance(0.5)).sort((a, b) => a - b) });
  const due = open.due(1_000, 1, () => false)[0];
  const first = due && lines.firstOf(due.key);
  const draw = random.below(12);
  if (due !== undefined && draw < 5) {
    const offsets = [due.offset];
    if (first !== undefined && first !== due.offset) return { type: 'blocked', groupId, offsets };
    return { type: 'locked', groupId, offsets, holder: `w${random.below(3)}`, lockMs: 30_000 };
  }
  if (draw === 5) return { type: 'finished', ...some(locks.keys()) };
  if (draw === 6) return { type: 'released', ...some(locks.keys()), dueMs: random.below(1_000), isCounted: random.chance(0.5) };
  if (draw === 7)
    return { type: 'died', ...some(locks.keys()), atMs: 5, cause: Cause.rejected, isCopied: random.chance(0.5), message: 'é' };
  if (draw === 8) return { type: random.pick(['revived', 'discarded']), ...some(Array.from(dead.rows(), ({ offset }) => offset)) };
  if (draw === 9) return { type: 'copied', ...some(uncopied.keys()) };
  if (draw === 10) return { type: 'trimmed', offset: Math.max(0, nextOffset - random.below(80) + 3) };
  const records = some([0, 1, 2, 3]).offsets.map((at) => ({ offset: nextOffset + at, dueMs: random.below(2) * 500, key: random.below(4) }));
  return { type: 'read', groupId, nextOffset: nextOffset + 4, records };
}

test.each(seeds([1, 2, 3], 3))('seed %i: a replica that starts from any snapshot reaches the state of the leader', (seed) => {
  const [random, leader] = [new SeededRandom(seed), new PartitionQueues()];
  leader.apply({ type: 'started', groupId, offset: 7, partitionCount: 2 });
  leader.apply({ type: 'held', offset: 7, untilMs: 900, nowMs: 0 });
  const state = leader.groups.get(groupId)!;
  for (let step = 0; step < 1_000; step++) {
    const { queues: replica, producers } = splitSnapshot(withQueues(PRODUCERS, leader));
    const change = nextChange(state, random);
    const payload = encodeRecords(changeCodec, [change]);
    expect(decodeRecords(changeCodec, payload)).toEqual([change]);
    leader.apply(change);
    replica!.applyEntry(payload);
    expect(Buffer.compare(withQueues(producers, replica), withQueues(PRODUCERS, leader))).toBe(0);
    // A record without a time is locked, or waits behind a record that is still open. Otherwise it would wait forever.
    const stuck = [...state.open.rows()].filter(({ offset, timeMs, key }) => {
      const first = state.lines.firstOf(key) ?? offset;
      return timeMs === NEVER && !state.locks.has(offset) && (first === offset || state.open.get(first) === undefined);
    });
    expect(stuck).toEqual([]);
  }
});

test('a partition without queues stores what older releases store', () => {
  expect(withQueues(PRODUCERS, new PartitionQueues())).toBe(PRODUCERS);
  expect(splitSnapshot(PRODUCERS)).toEqual({ producers: PRODUCERS, queues: undefined });
});
