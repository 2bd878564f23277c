/** Tests that pending offsets are kept by group, topic, partition and producer. */
import { describe, expect, test } from 'vitest';
import { commitBatch } from '../../../../src/coordinator/group/offsets/commit-queue.ts';
import type { Commit } from '../../../../src/coordinator/group/offsets/offsets.ts';
import { orphanRecords } from '../../../../src/coordinator/group/offsets/transactions.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { decodeGroups, encodeGroups } from '../../../../src/coordinator/group/state/checkpoint.ts';
import type { GroupsImage } from '../../../../src/coordinator/group/state/image.ts';
import { partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import type { Marker, TransactionIdentity } from '../../../../src/record/marker.ts';
import { uuid } from '../../../metadata/arbitrary.ts';

const here = { groupId: 'g', key: partitionKey(uuid(1), 0) };
type Place = typeof here;
const one: TransactionIdentity = { producerId: 1, epoch: 3, serial: 7 };
/** Only the producer id differs. */
const two = { ...one, producerId: 2 };

function write({ groupId, key }: Place, offset: number, transaction?: TransactionIdentity): Commit {
  const offsets = new Map([[key, { offset, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false }]]);
  return { groupId, memberId: '', memberEpoch: 0, offsets, transaction };
}
const commit = (transaction: TransactionIdentity): Marker => ({ ...transaction, outcome: 'commit' });
const abort = (transaction: TransactionIdentity): Marker => ({ ...transaction, outcome: 'abort' });

/** Goes through a checkpoint after each step. */
function written(...steps: (Commit | Marker)[]): GroupsImage {
  const next = (image: GroupsImage, step: Commit | Marker) => applyGroupRecords(image, commitBatch(image, [step], 1).records).state;
  return steps.reduce((image, step) => decodeGroups(encodeGroups(next(image, step))), noGroups);
}

function offsetsAt({ groups }: GroupsImage, { groupId, key }: Place) {
  const group = groups.get(groupId);
  return { committed: group?.offsets.get(key)?.offset, pending: (group?.pending.get(key) ?? []).map(({ offset }) => offset.offset) };
}

describe.each([
  ['group', { ...here, groupId: 'h' }],
  ['topic', { ...here, key: partitionKey(uuid(2), 0) }],
  ['partition', { ...here, key: partitionKey(uuid(1), 1) }],
])('a pending offset of another %s', (_, there) => {
  const both = (...steps: (Commit | Marker)[]) => [here, there].map((place) => offsetsAt(written(...steps), place));

  test("is not ended by another producer's marker", () => {
    const writes = [write(there, 9, two), write(here, 5, one)];
    expect(both(...writes, commit(one))).toEqual([{ committed: 5, pending: [] }, { pending: [9] }]);
    expect(both(...writes, abort(one))).toEqual([{ pending: [] }, { pending: [9] }]);
  });

  test('neither blocks a plain commit nor is dropped by it', () => {
    expect(both(write(there, 9, one), write(here, 5))).toEqual([{ committed: 5, pending: [] }, { pending: [9] }]);
  });

  test('commits with the same transaction', () => {
    expect(both(write(there, 9, one), write(here, 5, one), commit(one))).toMatchObject([{ committed: 5 }, { committed: 9 }]);
  });

  test("that was aborted does not come back with the producer's next transaction", () => {
    const next = { ...one, serial: 8 };
    const steps = [write(there, 9, one), abort(one), write(here, 5, next), commit(next)];
    expect(both(...steps)).toEqual([{ committed: 5, pending: [] }, { pending: [] }]);
  });
});

test("a write counts as late only against its own transaction's pending offset", () => {
  const image = written(write(here, 9, two), write(here, 5, one), write(here, 4, one));
  expect(offsetsAt(image, here)).toEqual({ pending: [9, 5] });
});

test("a marker refuses no other producer's writes", () => {
  expect(offsetsAt(written(abort(one), write(here, 5, two), write(here, 6, one)), here)).toEqual({ pending: [5] });
});

test.each([{ producerId: 2 }, { epoch: 4 }, { serial: 8 }])('a transaction is not aborted in place of an orphan with %o', (change) => {
  const image = written(write(here, 5, one));
  expect([orphanRecords(image, { ...one, ...change }, 1).length, orphanRecords(image, one, 1).length]).toEqual([0, 1]);
});
