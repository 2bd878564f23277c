/** The formats of the log that clients read from __consumer_offsets. */
import type { TopicId } from '../../src/base/ids.ts';
import { groupRecord, newGroup } from '../../src/coordinator/group/members/membership.ts';
import { OffsetsLogReader } from '../../src/coordinator/group/offsets/log-reader.ts';
import { applyGroupRecords, noGroups } from '../../src/coordinator/group/state/apply.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import type { CommittedOffset, GroupsImage } from '../../src/coordinator/group/state/image.ts';
import { partitionKey } from '../../src/coordinator/group/state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../../src/coordinator/group/state/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const groupId = 'zahlung-ä';
const topicId = '0123456789abcdef0123456789abcdef' as TopicId;
const kept = partitionKey(topicId, 0);
const deleted = partitionKey(topicId, 200);
const offset: Omit<CommittedOffset, 'committedAtMs'> = { offset: 5_000_000_000, leaderEpoch: 3, metadata: 'é', acknowledged: [] };
const protocols = [{ name: 'range', metadata: Uint8Array.of(0, 255) }];
const member = { memberId: 'm', instanceId: 'i', clientId: 'c', host: 'h', rebalanceTimeoutMs: 300, sessionTimeoutMs: 400, protocols };

const records: readonly GroupRecord[] = [
  { type: 'offsetsLog', nowMs: 1_800_000_000_000, names: new Map([[topicId, 'orders']]) },
  groupRecord(newGroup(groupId), { epoch: 1, assignor: 'range' }),
  { type: 'classicGeneration', groupId, leader: 'm', isOver: false },
  { type: 'classicMember', groupId, member },
  groupRecord(newGroup(groupId), { epoch: 1, assignmentEpoch: 1, assignor: 'range' }),
  {
    type: 'offsets',
    groupId,
    committedAtMs: 1_800_000_000_500,
    offsets: new Map([
      [kept, { ...offset, retentionMs: 86_400_000 }],
      [deleted, offset],
    ]),
  },
  { type: 'offsetsRemoved', groupId, partitions: new Set([deleted]) },
  { type: 'tombstonesRemoved', writtenBeforeMs: 1_700_000_000_000 },
];

const { state: image } = applyGroupRecords(noGroups, records);

function listed(state: GroupsImage) {
  const reader = new OffsetsLogReader(() => ({ state, active: true }));
  const read = Array.from(reader.from(0), ({ encode, ...record }) => ({ ...record, ...encode() }));
  return { read, endOffset: reader.endOffset, kept: state.groups.get(groupId)?.offsets.get(kept) };
}

export const offsetsLogFormats: readonly Format[] = [
  {
    name: 'offsets-log-records-v0',
    write: () => encodeRecords(groupCodec, records),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'groups-v4',
    read: (bytes) => listed(decodeGroups(bytes)),
    says: listed(image),
    uncovered: 'all',
  },
];
