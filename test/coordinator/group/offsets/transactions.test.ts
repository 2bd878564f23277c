/** Tests offsets in transactions, as decisions on the image. */
import { describe, expect, test } from 'vitest';
import { joinRecords } from '../../../../src/coordinator/group/members/membership.ts';
import { commitBatch } from '../../../../src/coordinator/group/offsets/commit-queue.ts';
import { expireOffsets } from '../../../../src/coordinator/group/offsets/expiry.ts';
import { type Commit, deleteGroup, deleteOffsets, forgetTopics, resetOffsets } from '../../../../src/coordinator/group/offsets/offsets.ts';
import {
  expireMarkers,
  MARKER_RETENTION_MS,
  markerRecords,
  orphanRecords,
} from '../../../../src/coordinator/group/offsets/transactions.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { encodeGroups } from '../../../../src/coordinator/group/state/checkpoint.ts';
import type { GroupsImage } from '../../../../src/coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey, topicOf } from '../../../../src/coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../../src/coordinator/group/state/records.ts';
import { PersistentMap } from '../../../../src/metadata/persistent-map.ts';
import type { Marker, TransactionIdentity } from '../../../../src/record/marker.ts';
import { uuid } from '../../../metadata/arbitrary.ts';
import { details } from '../fixtures.ts';

const key = partitionKey(uuid(1), 0);
const one: TransactionIdentity = { producerId: 1, epoch: 3, serial: 7 };
const two: TransactionIdentity = { producerId: 2, epoch: 0, serial: 1 };

const apply = (image: GroupsImage, records: readonly GroupRecord[]): GroupsImage => applyGroupRecords(image, records).state;
const offsetsAt = (offset: number) => new Map([[key, { offset, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: true }]]);
const write = (offset: number, transaction?: TransactionIdentity, more: Partial<Commit> = {}): Commit => ({
  groupId: 'g',
  memberId: '',
  memberEpoch: 0,
  offsets: offsetsAt(offset),
  transaction,
  ...more,
});
const commit = (transaction: TransactionIdentity): Marker => ({ ...transaction, outcome: 'commit' });
const abort = (transaction: TransactionIdentity): Marker => ({ ...transaction, outcome: 'abort' });
const written = (steps: readonly (Commit | Marker)[], image = noGroups) => apply(image, commitBatch(image, steps, 1).records);

/** The committed offset, and then the pending ones. */
function offsetsOf({ groups }: GroupsImage, groupId = 'g'): (number | undefined)[] {
  const group = groups.get(groupId);
  return [group?.offsets.get(key)?.offset, ...(group?.pending.get(key) ?? []).map(({ offset }) => offset.offset)];
}

/** Returns the error code of the commit or of its partition. */
function refusal(image: GroupsImage, asked: Commit): string | undefined {
  const [outcomes] = commitBatch(image, [asked], 1).response;
  if (outcomes instanceof Error) return outcomes.code;
  const outcome = outcomes?.get(key);
  return outcome && 'error' in outcome ? outcome.error.code : undefined;
}

test.each<[string, (Commit | Marker)[], (number | undefined)[]]>([
  ['a pending offset leaves the committed offset unchanged', [write(1), write(5, one)], [1, 5]],
  ['a commit marker commits the pending offset', [write(1), write(5, one), commit(one)], [5]],
  ['a commit marker with the next epoch also commits the pending offset', [write(5, one), commit({ ...one, epoch: 4 })], [5]],
  ['an abort marker drops the pending offset', [write(1), write(5, one), abort(one)], [1]],
  ['a transaction keeps its last write', [write(5, one), write(6, one)], [undefined, 6]],
  ['a later plain commit wins', [write(5, one), write(2), commit(one)], [2]],
  ['a later transaction wins although it ends first', [write(5, one), write(3, two), commit(two), commit(one)], [3]],
  ['a later transaction stays pending', [write(5, one), write(3, two), commit(one)], [5, 3]],
  ['a later transaction that aborts does not win', [write(5, one), write(3, two), abort(two), commit(one)], [5]],
  ['a repeated marker leaves the next transaction open', [commit(one), write(5, { ...one, serial: 8 }), commit(one)], [undefined, 5]],
  ['an orphan does not commit with a later marker', [write(5, one), commit({ ...one, serial: 8 })], [undefined]],
])('%s', (_name, steps, expected) => {
  expect(offsetsOf(written(steps))).toEqual(expected);
});

test.each([
  [4, 'UNSTABLE_OFFSET_COMMIT', 5],
  [5, 'UNSTABLE_OFFSET_COMMIT', 5],
  [6, undefined, 6],
])('a delayed plain commit of %i does not undo the offset 5 of a transaction', (offset, code, inTheEnd) => {
  const plain = write(offset, undefined, {
    offsets: new Map([[key, { offset, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false }]]),
  });
  const image = written([write(5, one)]);
  expect([refusal(image, plain), ...offsetsOf(written([plain, commit(one)], image))]).toEqual([code, inTheEnd]);
});

test('one marker ends the offsets of several groups', () => {
  const image = written([write(5, one), write(6, one, { groupId: 'h' }), commit(one)]);
  expect([offsetsOf(image), offsetsOf(image, 'h'), image.transactions.size]).toEqual([[5], [6], 0]);
});

describe('a write that arrives after the marker of its transaction is refused (B33)', () => {
  test.each([
    [3, 'INVALID_TXN_STATE'],
    [4, 'INVALID_PRODUCER_EPOCH'],
  ])('with a marker of epoch %i: %s', (epoch, code) => {
    const image = written([abort({ ...one, epoch })]);
    expect([refusal(image, write(5, one)), refusal(image, write(5, { ...one, epoch, serial: 8 }))]).toEqual([code, undefined]);
  });

  test('even if only a later open transaction shows that it ended, and its marker is ignored', () => {
    const image = written([write(5, { ...one, serial: 8 })]);
    expect([refusal(image, write(9, one)), markerRecords(image, commit(one), 1)]).toEqual(['INVALID_TXN_STATE', []]);
  });
});

test('an orphan is aborted only while that transaction is still open, and before a later transaction writes', () => {
  const image = written([write(5, one)]);
  expect([orphanRecords(image, { ...one, serial: 6 }, 1), orphanRecords(image, two, 1)]).toEqual([[], []]);
  expect(offsetsOf(apply(image, orphanRecords(image, one, 1)))).toEqual([undefined]);
  const next = { ...one, serial: 8 };
  expect(offsetsOf(written([write(6, next, { groupId: 'h' }), commit(next)], image))).toEqual([undefined]);
});

describe('a group with a member', () => {
  const join = { groupId: 'g', member: details('m', []), epoch: 0, held: new Set<PartitionKey>() };
  const image = apply(noGroups, [
    ...joinRecords(noGroups, join, { isConnected: () => false, maxMembers: 1 }),
    { type: 'held', groupId: 'g', memberId: 'm', epoch: 5, partitions: new Map([[key, 3]]) },
  ]);

  test.each<[Partial<Commit>, string | undefined]>([
    [{ memberId: 'm', memberEpoch: 3 }, undefined],
    [{ memberId: 'm', memberEpoch: 2 }, 'STALE_MEMBER_EPOCH'],
    [{ memberId: 'gone', memberEpoch: 5 }, 'UNKNOWN_MEMBER_ID'],
    [{}, 'UNKNOWN_MEMBER_ID'],
    [{ kafkaInstanceId: '', memberId: 'm', memberEpoch: 2 }, 'ILLEGAL_GENERATION'],
    [{ kafkaInstanceId: '', memberEpoch: -1 }, undefined],
    [{ kafkaInstanceId: 'static', memberEpoch: -1 }, 'UNKNOWN_MEMBER_ID'],
    [{ kafkaInstanceId: '', memberEpoch: -1, transaction: undefined }, 'UNKNOWN_MEMBER_ID'],
    [{ kafkaInstanceId: '', memberId: 'm', memberEpoch: 5, groupId: 'none' }, 'ILLEGAL_GENERATION'],
  ])('answers a transactional commit of %o with %s (B35)', (who, code) => {
    expect(refusal(image, write(5, one, who))).toBe(code);
  });
});

describe('pending offsets', () => {
  const pending = written([write(5, one)]);

  test.each<[string, readonly GroupRecord[], number | undefined]>([
    ['a reset', resetOffsets(pending, { groupId: 'g', offsets: offsetsAt(2), evict: false }, 1), 2],
    ['the deletion of the group', deleteGroup(pending, 'g'), undefined],
    ['the deletion of the offsets', deleteOffsets(pending, 'g', new Set([key])), undefined],
    ['the deletion of the topic', forgetTopics(pending, new Set([topicOf(key)])), undefined],
  ])('are dropped by %s, and the marker does not restore them', (_name, records, left) => {
    const image = written([commit(one)], apply(pending, records));
    expect([offsetsOf(image), image.transactions.size]).toEqual([[left], 0]);
  });

  test('keep their group and the committed offset from expiring', () => {
    expect(expireOffsets(pending, 1_000, 1)).toEqual([]);
    const image = written([write(1), write(5, one)]);
    expect(expireOffsets(image, 1_000, 1)).toEqual([]);
    expect(expireOffsets(written([abort(one)], image), 1_000, 1)).toEqual([{ type: 'groupRemoved', groupId: 'g' }]);
  });
});

describe('last markers', () => {
  test('expire, and leave nothing in the checkpoint', () => {
    const image = written([write(5, one), commit(one)]);
    expect(expireMarkers(image, MARKER_RETENTION_MS)).toEqual([]);
    const expired = apply(image, expireMarkers(image, MARKER_RETENTION_MS + 1));
    expect(encodeGroups(image)).not.toEqual(encodeGroups(expired));
    expect(encodeGroups(expired)).toEqual(encodeGroups(written([write(5)])));
  });

  test('are all kept until they expire, however many producers there are', () => {
    const all = Array.from({ length: 25_000 }, (_, at) => [`${at + 9}`, { ...one, producerId: at + 9, writtenAtMs: 0 }] as const);
    expect(written([commit(one)], { ...noGroups, markers: PersistentMap.from(all) }).markers.size).toBe(25_001);
  });
});
