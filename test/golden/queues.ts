import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import type { GroupsImage } from '../../src/coordinator/group/state/image.ts';
import { type GroupRecord, groupCodec } from '../../src/coordinator/group/state/records.ts';
import { Cause, changeCodec, type QueueChange } from '../../src/queue/changes.ts';
import { PartitionQueues } from '../../src/queue/partition-queues.ts';
import { joinSnapshot, splitSnapshot } from '../../src/queue/snapshot.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const groupId = 'arbeiter-ä';
const NOW_MS = 1_800_000_000_000;

const read = [10, 11, 12, 13, 14, 15, 16, 17, 20].map((offset) => ({
  offset,
  dueMs: offset === 20 ? NOW_MS : 0,
  key: offset >= 16 ? 2 ** 32 - 1 : 0,
}));
const changes: readonly QueueChange[] = [
  { type: 'held', offset: 20, untilMs: NOW_MS + 600_000, nowMs: NOW_MS - 5 },
  { type: 'started', groupId: 'gone', offset: 0, partitionCount: 1 },
  { type: 'removed', groupId: 'gone' },
  { type: 'started', groupId, offset: 9, partitionCount: 3 },
  { type: 'read', groupId, nextOffset: 21, records: read },
  { type: 'trimmed', offset: 11 },
  { type: 'locked', groupId, offsets: [11, 12, 13, 14, 15, 16], holder: 'w', lockMs: 30_000 },
  { type: 'blocked', groupId, offsets: [17] },
  { type: 'finished', groupId, offsets: [11] },
  { type: 'released', groupId, offsets: [12], dueMs: NOW_MS + 1_000, isCounted: true },
  { type: 'died', groupId, offsets: [13, 14, 15], atMs: NOW_MS, cause: Cause.exhausted, isCopied: true, message: 'nö' },
  { type: 'copied', groupId, offsets: [13, 14] },
  { type: 'revived', groupId, offsets: [13] },
  { type: 'discarded', groupId, offsets: [14] },
];
const queues = new PartitionQueues();
for (const change of changes) queues.apply(change);
const producers = Uint8Array.of(2, 0);

const counting: readonly QueueChange[] = [
  { type: 'started', groupId: 'uncounted', offset: 21, partitionCount: 1 },
  { type: 'counted', groupId, sinceMs: NOW_MS + 1 },
  { type: 'died', groupId, offsets: [16], atMs: NOW_MS + 2, cause: Cause.rejected, isCopied: false, message: 'nö' },
  { type: 'died', groupId, offsets: [20], atMs: NOW_MS + 3, cause: Cause.expired, isCopied: false, message: '' },
  { type: 'discarded', groupId, offsets: [15] },
  { type: 'trimmedAt', offset: 14, atMs: NOW_MS + 4 },
];
const counted = new PartitionQueues();
for (const change of [...changes, ...counting]) counted.apply(change);
const losses = {
  sinceMs: NOW_MS + 1,
  died: { count: 2, cleared: 1, offset: 16, atMs: NOW_MS + 2, cause: Cause.rejected, message: 'nö' },
  expired: { count: 1, cleared: 0, offset: 20, atMs: NOW_MS + 3, cause: Cause.expired, message: '' },
  deleted: { count: 3, cleared: 0, offset: 13, atMs: NOW_MS + 4, cause: 0, message: '' },
};

const explaining: readonly QueueChange[] = [
  { type: 'explained', groupId, offsets: [12, 13, 15], message: 'nö' },
  { type: 'explained', groupId, offsets: [20], message: 'no' },
  { type: 'refunded', groupId, offsets: [12] },
];
const explained = new PartitionQueues();
for (const change of [...changes, ...explaining]) explained.apply(change);

const queuesText = (all: PartitionQueues | undefined) => ({
  holds: all?.holds,
  groups: Array.from(all?.groups ?? [], ([id, { nextOffset, partitionCount, lost, open, dead, locks, uncopied, lines }]) => ({
    id,
    nextOffset,
    partitionCount,
    lost,
    locks,
    uncopied,
    open: [...open.rows()],
    dead: [...dead.rows()],
    lines: [...lines.entries()],
  })),
});

const member = { memberId: 'm', clientId: 'c', host: 'h', rack: 'r', topics: ['jobs'], takesAll: true, joinEpoch: 3 };
const records: readonly GroupRecord[] = [
  { type: 'shareGroup', groupId: 'gone', epoch: 1, topics: [] },
  { type: 'shareGroup', groupId, epoch: 4, topics: ['jobs', 'mails'] },
  { type: 'shareMember', groupId, member },
  { type: 'shareMember', groupId, member: { ...member, memberId: 'n', takesAll: false } },
  { type: 'shareMemberRemoved', groupId, memberId: 'n' },
  { type: 'shareGroupRemoved', groupId: 'gone' },
];
const groupsText = ({ shareGroups }: GroupsImage) =>
  shareGroups?.valuesByKey().map((group) => ({ ...group, members: group.members.valuesByKey() }));

export const queueFormats: readonly Format[] = [
  {
    name: 'queue-changes-v0',
    write: () => encodeRecords(changeCodec, changes),
    read: (bytes) => decodeRecords(changeCodec, bytes),
    says: changes,
    uncovered: 'all',
  },
  {
    name: 'partition-state-v3',
    read: (bytes) => [[...splitSnapshot(bytes).producers], queuesText(splitSnapshot(bytes).queues)],
    says: [[...producers], queuesText(queues)],
    uncovered: 'all',
  },
  {
    name: 'queue-loss-changes-v0',
    write: () => encodeRecords(changeCodec, counting),
    read: (bytes) => decodeRecords(changeCodec, bytes),
    says: counting,
    uncovered: 'all',
  },
  {
    name: 'partition-state-v4',
    read(bytes) {
      const { queues: all, producers: rest } = splitSnapshot(bytes);
      return [[...rest], queuesText(all), Array.from(all?.groups.values() ?? [], (state) => state.losses)];
    },
    says: [[...producers], queuesText(counted), [losses, undefined]],
    uncovered: 'all',
  },
  {
    name: 'queue-reason-changes-v0',
    write: () => encodeRecords(changeCodec, explaining),
    read: (bytes) => decodeRecords(changeCodec, bytes),
    says: explaining,
    uncovered: 'all',
  },
  {
    name: 'partition-state-reasons-v5',
    write: () => joinSnapshot(producers, explained),
    read(bytes) {
      const { queues: all, producers: rest } = splitSnapshot(bytes);
      const { openReasons, deadReasons } = all!.groups.get(groupId)!;
      return [[...rest], queuesText(all), [12, 13, 20].map((offset) => openReasons.get(offset)), deadReasons.get(15)];
    },
    says: [[...producers], queuesText(explained), ['nö', 'nö', 'no'], 'nö'],
    uncovered: 'all',
  },
  {
    name: 'share-group-records-v0',
    write: () => encodeRecords(groupCodec, records),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'groups-v6',
    read: (bytes) => groupsText(decodeGroups(bytes)),
    says: [{ groupId, epoch: 4, topics: ['jobs', 'mails'], members: [member] }],
    uncovered: 'all',
  },
];
