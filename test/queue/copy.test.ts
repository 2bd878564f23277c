/** How a promotion fits a copy of queues to the mirror's records. */
import { expect, test } from 'vitest';
import { ProducerState } from '../../src/broker/partition/producer-state.ts';
import type { StoredPartition } from '../../src/features/backups/backup/stored-backup.ts';
import { RestoredLogEnd } from '../../src/features/backups/restore/log-end.ts';
import { Cause, changeCodec, type EntryChange, type QueueChange } from '../../src/queue/changes.ts';
import { type CopiedRecords, endCopy } from '../../src/queue/copy/copy.ts';
import { applyEntry } from '../../src/queue/entries.ts';
import { RowKind } from '../../src/queue/ids/id-row.ts';
import { BLOCK_OFFSETS, OffsetSet } from '../../src/queue/ids/offset-set.ts';
import type { MirrorState } from '../../src/queue/mirror.ts';
import { PartitionQueues } from '../../src/queue/partition-queues.ts';
import { joinSnapshot, splitSnapshot } from '../../src/queue/snapshot.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';

const groupId = 'workers';
const position = { index: 9, term: 3, view: 0, offset: 10, atMs: 5_000 };
const row = (offset: number) => ({ hash: [offset, 0, 0] as const, offset, kind: RowKind.sent, timeMs: 1_000 });
const apply = (queues: PartitionQueues, ...changes: EntryChange[]) => applyEntry(queues, encodeRecords(changeCodec, changes));

/** Of ten records, 6 is a duplicate, 1 and 7 are dead, 2 and 8 are locked, and 3 and 9 wait for the key of 8. */
const HISTORY: readonly QueueChange[] = [
  { type: 'fenced', groupId, metadataVersion: 900 },
  { type: 'started', groupId, offset: 0, partitionCount: 1 },
  { type: 'counted', groupId, sinceMs: 1 },
  { type: 'held', offset: 3, untilMs: 70_000, nowMs: 0 },
  { type: 'held', offset: 9, untilMs: 90_000, nowMs: 0 },
  { type: 'idsArrived', offset: 0, atMs: 1_000 },
  { type: 'idsChecked', nextOffset: 10, rows: [2, 7, 9].map(row), duplicates: [6], misplaced: 0 },
  {
    type: 'read',
    groupId,
    nextOffset: 10,
    records: [1, 2, 3, 7, 8, 9].map((offset) => ({ offset, dueMs: 0, key: offset > 2 && offset !== 7 ? 5 : 0 })),
  },
  { type: 'locked', groupId, offsets: [1, 2, 7, 8], holder: 'a', lockMs: 30_000 },
  { type: 'blocked', groupId, offsets: [3, 9] },
  { type: 'died', groupId, offsets: [1, 7], atMs: 2_000, cause: Cause.rejected, isCopied: true, message: '' },
];

function copied(): PartitionQueues {
  const source = new PartitionQueues();
  const mirror = new PartitionQueues();
  apply(source, ...HISTORY);
  const state = joinSnapshot(new Uint8Array(), source);
  apply(mirror, { type: 'copyPart', at: 0, bytes: Uint8Array.of(1) }, { type: 'copyPart', at: 0, bytes: state.subarray(0, 20) });
  const restarted = splitSnapshot(joinSnapshot(new Uint8Array(), mirror)).queues as PartitionQueues;
  apply(restarted, { type: 'copyPart', at: 20, bytes: state.subarray(20) }, { type: 'copyReplaced', position });
  return restarted;
}

function ended(records: Partial<CopiedRecords> & { offset: number }): PartitionQueues {
  const queues = copied();
  endCopy(queues, { stableOffset: records.offset, sourceEpoch: 3, epochOffset: 0, caughtUpMs: 8_000, ...records });
  return queues;
}

function summaryOf({ groups, ids, holds, tail }: PartitionQueues) {
  const { nextOffset, open, dead, locks, uncopied, losses, fence } = groups.get(groupId)!;
  return {
    nextOffset,
    due: open.due(0, 10, () => false).map(({ offset, deliveries }) => `${offset} after ${deliveries}`),
    dead: [Array.from(dead.rows(), ({ offset }) => offset), [...uncopied.keys()], losses?.died.count],
    locksAndFence: locks.size + fence,
    ids: [ids?.table.size, ids?.skipped.has(6), ids?.checkedTo],
    holds: holds.map(({ offset }) => offset),
    tail: tail && [tail.fromOffset, tail.toOffset],
  };
}

const WHOLE = {
  nextOffset: 10,
  due: ['2 after 1', '8 after 1'],
  dead: [[1, 7], [1, 7], 2],
  locksAndFence: 0,
  ids: [3, true, 10],
  holds: [3, 9],
};
const CUT = { nextOffset: 5, due: ['2 after 1', '3 after 0'], dead: [[1], [1], 1], locksAndFence: 0, ids: [1, false, 5], holds: [3] };

test.each([
  ['has just these records', { offset: 10 }, WHOLE],
  ['has more', { offset: 14 }, { ...WHOLE, tail: [10, 14] }],
  ['has fewer', { offset: 5 }, CUT],
  ['has a transaction open', { offset: 10, stableOffset: 5 }, { ...CUT, tail: [5, 10] }],
  ["has a later leader's records at these offsets", { offset: 12, sourceEpoch: 4, epochOffset: 5 }, { ...CUT, tail: [5, 12] }],
])('the queues of a mirror that %s', (_, records, expected) => {
  expect(summaryOf(ended(records))).toEqual(expected);
});

test("a restore of a mirror fits its queues to the backup's records", () => {
  const times = { beganMs: 1, caughtUpMs: 0 };
  const offsets = { offset: 0, stableOffset: 0, sourceEpoch: 3, epochOffset: 0, sourceEnd: 10, skipped: 0 };
  const mirror: MirrorState = { generation: 1, phase: 'copying', ...offsets, ...times, reason: '', doubt: '', aborted: [] };
  const state = joinSnapshot(new ProducerState(5).encode(5), Object.assign(copied(), { mirror }));
  const { queues } = splitSnapshot(new RestoredLogEnd({ nextOffset: 5 } as StoredPartition, state, 7).state(0));
  expect([summaryOf(queues!), queues?.copy]).toEqual([CUT, undefined]);
});

test('a tail is kept until it is inspected, and its hold goes before later ones', () => {
  const queues = ended({ offset: 14 });
  apply(queues, { type: 'held', offset: 20, untilMs: 900_000, nowMs: 0 });
  expect([queues.heldFrom(200_000), queues.ids?.arrivals.at(-1)]).toEqual([10, { offset: 10, atMs: 8_000 }]);
  apply(queues, { type: 'tailInspected', heldOffset: 12, heldUntilMs: 300_000, hasIds: false });
  expect([queues.heldFrom(200_000), queues.heldFrom(400_000)]).toEqual([12, 20]);
});

test('a set of offsets can be cut anywhere', () => {
  const members = [0, 6, 7, 8, 15, BLOCK_OFFSETS - 1, BLOCK_OFFSETS, BLOCK_OFFSETS + 9];
  for (const end of members.flatMap((offset) => [offset, offset + 1])) {
    const set = new OffsetSet();
    for (const offset of members) set.add(offset);
    set.count(0, 2 * BLOCK_OFFSETS);
    set.cut(end);
    const kept = members.filter((offset) => offset < end);
    expect([members.filter((offset) => set.has(offset)), set.count(0, 2 * BLOCK_OFFSETS)]).toEqual([kept, kept.length]);
  }
});
