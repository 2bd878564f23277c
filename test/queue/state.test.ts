import { expect, test } from 'vitest';
import { Cause, changeCodec, type QueueChange } from '../../src/queue/changes.ts';
import { applyEntry } from '../../src/queue/entries.ts';
import { PartitionQueues } from '../../src/queue/partition-queues.ts';
import { NEVER, type QueueState } from '../../src/queue/queue-state.ts';
import { joinSnapshot, splitSnapshot } from '../../src/queue/snapshot.ts';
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
  const any = () => some([...open.rows(), ...dead.rows()].map((row) => row.offset));
  if (random.chance(0.1)) return { type: 'explained', ...any(), message: `é${random.below(4)}` };
  if (random.chance(0.1)) return { type: 'traced', ...any(), stack: `at é${random.below(4)}` };
  if (random.chance(0.1)) return { type: 'suspected', ...any(), lostLocks: random.below(3) };
  if (random.chance(0.05)) return { type: 'refunded', ...any() };
  if (draw === 5) return { type: 'finished', ...some(locks.keys()) };
  if (draw === 6) return { type: 'released', ...some(locks.keys()), dueMs: random.below(1_000), isCounted: random.chance(0.5) };
  if (draw === 7)
    return { type: 'died', ...some(locks.keys()), atMs: 5, cause: Cause.rejected, isCopied: random.chance(0.5), message: 'é' };
  if (draw === 8) return { type: random.pick(['revived', 'discarded']), ...some(Array.from(dead.rows(), ({ offset }) => offset)) };
  if (draw === 9) return { type: 'copied', ...some(uncopied.keys()) };
  const offset = Math.max(0, nextOffset - random.below(80) + 3);
  if (draw === 10) return random.chance(0.5) ? { type: 'trimmed', offset } : { type: 'trimmedAt', offset, atMs: nextOffset };
  if (random.chance(0.01)) return { type: 'counted', groupId, sinceMs: nextOffset };
  const records = some([0, 1, 2, 3]).offsets.map((at) => ({ offset: nextOffset + at, dueMs: random.below(2) * 500, key: random.below(4) }));
  return { type: 'read', groupId, nextOffset: nextOffset + 4, records };
}

test.each(seeds([1, 2, 3], 3))('seed %i: a replica that starts from any snapshot reaches the state of the leader', (seed) => {
  const random = new SeededRandom(seed);
  const leader = new PartitionQueues();
  leader.apply({ type: 'started', groupId, offset: 7, partitionCount: 2 });
  leader.apply({ type: 'held', offset: 7, untilMs: 900, nowMs: 0 });
  const state = leader.groups.get(groupId)!;
  for (let step = 0; step < 1_000; step++) {
    const { queues: replica, producers } = splitSnapshot(joinSnapshot(PRODUCERS, leader));
    const change = nextChange(state, random);
    const payload = encodeRecords(changeCodec, [change]);
    expect(decodeRecords(changeCodec, payload)).toEqual([change]);
    leader.apply(change);
    applyEntry(replica!, payload);
    expect(Buffer.compare(joinSnapshot(producers, replica), joinSnapshot(PRODUCERS, leader))).toBe(0);
    // A record without a time is locked, or waits behind a record that is still open. Otherwise it would wait forever.
    const stuck = [...state.open.rows()].filter(({ offset, timeMs, key }) => {
      const first = state.lines.firstOf(key) ?? offset;
      return timeMs === NEVER && !state.locks.has(offset) && (first === offset || state.open.get(first) === undefined);
    });
    expect(stuck).toEqual([]);
  }
});

const read = (offset: number, nextOffset = offset + 1): QueueChange => ({
  type: 'read',
  groupId,
  nextOffset,
  records: [{ offset, dueMs: 0, key: 1 }],
});
const locked = (offset: number): QueueChange => ({ type: 'locked', groupId, offsets: [offset], holder: 'w', lockMs: 1 });
const blocked = (offset: number): QueueChange => ({ type: 'blocked', groupId, offsets: [offset] });
const finished = (offset: number): QueueChange => ({ type: 'finished', groupId, offsets: [offset] });
const died = (offset: number): QueueChange => ({
  type: 'died',
  groupId,
  offsets: [offset],
  atMs: 0,
  cause: Cause.rejected,
  isCopied: false,
  message: '',
});
const LINE = [read(0), locked(0), read(1), blocked(1)];

function stateAfter(changes: readonly QueueChange[]): QueueState {
  const queues = new PartitionQueues();
  queues.apply({ type: 'started', groupId, offset: 0, partitionCount: 1 });
  for (const change of changes) queues.apply(change);
  return queues.groups.get(groupId)!;
}

test.each([
  ['an open record is below the unread ones', [read(2, 2)]],
  ['an open record is not read again', [read(1)]],
  ['a record is not both open and dead', [died(0), read(0)]],
  ['a record is not both locked and blocked', [blocked(0)]],
  ['a locked record is not due', [locked(1), finished(0)]],
  ['a blocked record is open', [finished(1), finished(0)]],
])('changes that no leader makes break an invariant: %s', (invariant, changes) => {
  expect(() => stateAfter([...LINE, ...changes])).toThrow(invariant);
});

test("a trim at any point among a leader's changes breaks no invariant", () => {
  const changes = [...LINE, read(2), blocked(2), died(0), locked(1), finished(1), locked(2), finished(2)];
  for (const at of changes.keys()) {
    for (const offset of [1, 2, 3]) {
      const { open, locks, lines } = stateAfter(changes.toSpliced(at, 0, { type: 'trimmed', offset }));
      expect([open.size, locks.size, [...lines.entries()]]).toEqual([0, 0, []]);
    }
  }
});

test('a partition without queues stores only its producers', () => {
  expect(joinSnapshot(PRODUCERS, new PartitionQueues())).toBe(PRODUCERS);
  expect(splitSnapshot(PRODUCERS)).toEqual({ producers: PRODUCERS, queues: undefined });
});
