/**
 * The records of a group coordinator's log. The frame is in src/rsm/codec.ts. The bodies (version 0) have these fields, in order:
 *
 *   1 group          string groupId, string protocolType, varint epoch, varint assignmentEpoch, string assignor,
 *                    varint metadataIndex, varint emptySinceMs
 *   2 member         string groupId, member details (below). An existing member keeps its epoch, target, data and partitions.
 *   3 memberRemoved  string groupId, string memberId
 *   4 target         string groupId, string memberId, partitions
 *   5 held           string groupId, string memberId, varint epoch, partitions, each with: varint the epoch at which it was assigned
 *   6 offsets        string groupId, varint committedAtMs, partitions, each with: varint offset, varint leaderEpoch + 1,
 *                    string metadata, varint retentionMs (0 for the default), varint ranges, for each: varint
 *                    records between the previous range (or the offset) and this one, varint records in the range - 1
 *   7 offsetsRemoved string groupId, partitions
 *   8 groupRemoved   string groupId
 *
 * For members that use Kafka's classic protocol (memberRemoved covers both kinds):
 *
 *   9 classicGeneration string groupId, string leader, u8 isOver. If isOver is 1, all members use the classic protocol,
 *                       and their state from records 2, 4, 5 and 17 is discarded.
 *  10 classicMember     string groupId, classic member. An existing member keeps its assignment.
 *  11 classicAssignment string groupId, string memberId, varint length, assignment bytes
 *
 * For transactions:
 *
 *  12 pendingOffsets transaction, then the body of 6
 *  13 marker         transaction, u8 outcome (0: abort, 1: commit), varint writtenAtMs
 *  14 markersRemoved varint producers, for each: varint producerId
 *
 * For the records that clients read (offsets/log.ts):
 *
 *  15 offsetsLog        varint nowMs, varint topics, for each by id: uuid, string name. The first one begins the offsets log.
 *  16 tombstonesRemoved varint writtenBeforeMs
 *
 * For client-side assignors:
 *
 *  17 assignmentData string groupId, string memberId, varint length, data bytes
 *
 * For share groups (share/image.ts):
 *
 *  18 shareGroup         string groupId, varint epoch, varint topics (for each: string)
 *  19 shareMember        string groupId, string memberId, string clientId, string host, string rack, varint topics (for each: string),
 *                        u8 takesAll, varint joinEpoch
 *  20 shareMemberRemoved string groupId, string memberId
 *  21 shareGroupRemoved  string groupId
 *
 * For streams groups (streams/image.ts). Records 1, 3 and those of offsets apply to them too, and record 9 discards the state from these.
 * Each of these, and record 3, adds one to the group's revision.
 *
 *  22 streamsTopology string groupId, varint epoch, varint subtopologies, for each: string id, names (sources), internal topics
 *                     (repartition sources), names (repartition sinks), internal topics (changelogs), varint copartitions (for each: names)
 *  23 streamsGroup    string groupId, varint topics (for each by name: string name, uuid, varint partitions), varint standbys,
 *                     string shutdownBy
 *  24 streamsMember   string groupId, string memberId, string clientId, string host, string rack, varint rebalanceTimeoutMs,
 *                     varint topologyEpoch, string processId, u8 0 or u8 1 and the endpoint (string host, varint port), pairs (tags).
 *                     An existing member keeps its epochs, target and tasks.
 *  25 streamsTarget   string groupId, string memberId, tasks, each with: u8 role (0: active, 1: standby)
 *  26 streamsHeld     string groupId, string memberId, varint epoch, varint previousEpoch, tasks, each with: u8 role, varint the epoch at
 *                     which it was assigned, u8 state (0: offered, 1: owned, 2: revoked)
 *
 * For links (offsets/copies.ts):
 *
 *  30 offsetsCopied string groupId, partitions. It follows the record 6 that wrote these offsets, and marks them as a link's.
 *
 * For the expiry of queues (share/idle-queues.ts):
 *
 *  60 shareIdle string groupId, idle times. It replaces all of the group's. Record 18 drops those of the topics that it lacks, and record
 *               19 those of the member's topics.
 *
 * Idle times: varint topics, for each by name: string topic (empty for a group without topics), varint sinceMs.
 * Names: varint names, for each: string. Pairs: varint pairs, for each by key: string key, string value.
 * Internal topics: varint topics, for each: string name, varint partitions, varint replicas + 1, pairs (settings).
 * Tasks: varint subtopologies, for each by id: string id, varint tasks, for each in order: varint partition.
 * Transaction: varint producerId, varint epoch, varint serial.
 * Partitions: see partition-key.ts.
 * Member details: string memberId, string instanceId, string clientId, string host, string rack, varint rebalanceTimeoutMs,
 *   varint sessionTimeoutMs, varint topics (for each: string), string pattern, string assignor, varint length, userData bytes.
 * Classic member: string memberId, string instanceId, string clientId, string host, varint rebalanceTimeoutMs,
 *   varint sessionTimeoutMs, varint protocols (for each: string name, varint length, metadata bytes).
 */

import { must } from '../../../base/assert.ts';
import { copyOf } from '../../../base/bytes.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { Marker, TransactionIdentity } from '../../../record/marker.ts';
import { type BodyCodecs, type ByteReader, type ByteWriter, type RecordCodec, recordCodec } from '../../../rsm/codec.ts';
import { type ShareRecord, shareBodies } from '../share/image.ts';
import type { StreamsRecord } from '../streams/image.ts';
import { streamsBodies } from '../streams/records.ts';
import type { ClassicMemberDetails, CommittedOffset, GroupDetails, MemberDetails, OffsetRange } from './image.ts';
import { type PartitionKey, readPartitions, writePartitions } from './partition-key.ts';

/** A record in a group coordinator's log: one change to a group, its members or its offsets. */
export type GroupRecord =
  | ({ readonly type: 'group' } & GroupDetails)
  | { readonly type: 'member'; readonly groupId: string; readonly member: MemberDetails }
  | { readonly type: 'memberRemoved'; readonly groupId: string; readonly memberId: string }
  | { readonly type: 'target'; readonly groupId: string; readonly memberId: string; readonly partitions: ReadonlySet<PartitionKey> }
  | {
      readonly type: 'held';
      readonly groupId: string;
      readonly memberId: string;
      readonly epoch: number;
      readonly partitions: ReadonlyMap<PartitionKey, number>;
    }
  | ({ readonly type: 'offsets' } & WrittenOffsets)
  | { readonly type: 'offsetsRemoved'; readonly groupId: string; readonly partitions: ReadonlySet<PartitionKey> }
  | { readonly type: 'offsetsCopied'; readonly groupId: string; readonly partitions: ReadonlySet<PartitionKey> }
  | { readonly type: 'groupRemoved'; readonly groupId: string }
  | { readonly type: 'classicGeneration'; readonly groupId: string; readonly leader: string; readonly isOver: boolean }
  | { readonly type: 'classicMember'; readonly groupId: string; readonly member: ClassicMemberDetails }
  | { readonly type: 'classicAssignment'; readonly groupId: string; readonly memberId: string; readonly assignment: Uint8Array }
  | { readonly type: 'assignmentData'; readonly groupId: string; readonly memberId: string; readonly data: Uint8Array }
  | TransactionRecord
  | ShareRecord
  | StreamsRecord
  | OffsetsLogRecord;

/** The records that maintain the Kafka-format offsets log: one supplies the time and topic names, and one removes old tombstones. */
export type OffsetsLogRecord =
  | { readonly type: 'offsetsLog'; readonly nowMs: number; readonly names: ReadonlyMap<TopicId, string> }
  | { readonly type: 'tombstonesRemoved'; readonly writtenBeforeMs: number };

/** The records for transactional offset commits: offsets that wait for their transaction, its marker, and the expiry of old markers. */
export type TransactionRecord =
  | ({ readonly type: 'pendingOffsets'; readonly transaction: TransactionIdentity } & WrittenOffsets)
  | { readonly type: 'marker'; readonly marker: Marker; readonly writtenAtMs: number }
  | { readonly type: 'markersRemoved'; readonly producerIds: readonly number[] };

export interface WrittenOffsets {
  readonly groupId: string;
  readonly committedAtMs: number;
  readonly offsets: ReadonlyMap<PartitionKey, Omit<CommittedOffset, 'committedAtMs'>>;
}

const bodies: BodyCodecs<GroupRecord> = {
  ...shareBodies,
  ...streamsBodies,
  group: { number: 1, write: writeGroup, read: (r) => ({ type: 'group', ...readGroup(r) }) },
  member: {
    number: 2,
    write: (w, r) => writeMember(w.string(r.groupId), r.member),
    read: (r) => ({ type: 'member', groupId: r.string(), member: readMember(r) }),
  },
  memberRemoved: {
    number: 3,
    write: (w, r) => w.string(r.groupId).string(r.memberId),
    read: (r) => ({ type: 'memberRemoved', groupId: r.string(), memberId: r.string() }),
  },
  target: {
    number: 4,
    write: (w, r) => writePartitions(w.string(r.groupId).string(r.memberId), r.partitions),
    read: (r) => ({ type: 'target', groupId: r.string(), memberId: r.string(), partitions: readSet(r) }),
  },
  held: {
    number: 5,
    write: (w, r) => writeHeld(w.string(r.groupId).string(r.memberId).varint(r.epoch), r.partitions),
    read: (r) => ({ type: 'held', groupId: r.string(), memberId: r.string(), epoch: r.varint(), partitions: readHeld(r) }),
  },
  offsets: { number: 6, write: writeOffsets, read: (r) => ({ type: 'offsets', ...readOffsets(r) }) },
  offsetsRemoved: {
    number: 7,
    write: (w, r) => writePartitions(w.string(r.groupId), r.partitions),
    read: (r) => ({ type: 'offsetsRemoved', groupId: r.string(), partitions: readSet(r) }),
  },
  groupRemoved: {
    number: 8,
    write: (w, r) => w.string(r.groupId),
    read: (r) => ({ type: 'groupRemoved', groupId: r.string() }),
  },
  classicGeneration: {
    number: 9,
    write: (w, r) => w.string(r.groupId).string(r.leader).u8(Number(r.isOver)),
    read: (r) => ({ type: 'classicGeneration', groupId: r.string(), leader: r.string(), isOver: r.u8() !== 0 }),
  },
  classicMember: {
    number: 10,
    write: (w, r) => writeClassicMember(w.string(r.groupId), r.member),
    read: (r) => ({ type: 'classicMember', groupId: r.string(), member: readClassicMember(r) }),
  },
  classicAssignment: {
    number: 11,
    write: (w, r) => writeBytes(w.string(r.groupId).string(r.memberId), r.assignment),
    read: (r) => ({ type: 'classicAssignment', groupId: r.string(), memberId: r.string(), assignment: readBytes(r) }),
  },
  pendingOffsets: {
    number: 12,
    write: (w, r) => writeOffsets(writeTransaction(w, r.transaction), r),
    read: (r) => ({ type: 'pendingOffsets', transaction: readTransaction(r), ...readOffsets(r) }),
  },
  marker: {
    number: 13,
    write: (w, r) =>
      writeTransaction(w, r.marker)
        .u8(Number(r.marker.outcome === 'commit'))
        .varint(r.writtenAtMs),
    read: (r) => ({
      type: 'marker',
      marker: { ...readTransaction(r), outcome: r.u8() === 0 ? 'abort' : 'commit' },
      writtenAtMs: r.varint(),
    }),
  },
  markersRemoved: {
    number: 14,
    write: (w, r) => {
      w.varint(r.producerIds.length);
      for (const producerId of r.producerIds) w.varint(producerId);
    },
    read: (r) => ({ type: 'markersRemoved', producerIds: Array.from({ length: r.count(1) }, () => r.varint()) }),
  },
  offsetsLog: {
    number: 15,
    write: (w, r) => writeTopicNames(w.varint(r.nowMs), r.names),
    read: (r) => ({ type: 'offsetsLog', nowMs: r.varint(), names: readTopicNames(r) }),
  },
  tombstonesRemoved: {
    number: 16,
    write: (w, r) => w.varint(r.writtenBeforeMs),
    read: (r) => ({ type: 'tombstonesRemoved', writtenBeforeMs: r.varint() }),
  },
  assignmentData: {
    number: 17,
    write: (w, r) => writeBytes(w.string(r.groupId).string(r.memberId), r.data),
    read: (r) => ({ type: 'assignmentData', groupId: r.string(), memberId: r.string(), data: readBytes(r) }),
  },
  offsetsCopied: {
    number: 30,
    write: (w, r) => writePartitions(w.string(r.groupId), r.partitions),
    read: (r) => ({ type: 'offsetsCopied', groupId: r.string(), partitions: readSet(r) }),
  },
};

/**
 * The size limit for the records of one operation that cannot be split, such as the assignment of a whole group. It equals the size limit
 * of a record batch. An assignment takes about 10 bytes per partition, and 40 for each topic of each member. Operations that can be split
 * are written in entries of about 1 MiB.
 */
export const MAX_DECISION_BYTES = 32 << 20;

const VERSION = 0;

export const groupCodec: RecordCodec<GroupRecord> = recordCodec(bodies, VERSION);

export function writeGroup(w: ByteWriter, group: GroupDetails): void {
  w.string(group.groupId).string(group.protocolType).varint(group.epoch).varint(group.assignmentEpoch);
  w.string(group.assignor).varint(group.metadataIndex).varint(group.emptySinceMs);
}

export function readGroup(r: ByteReader): GroupDetails {
  return {
    groupId: r.string(),
    protocolType: r.string(),
    epoch: r.varint(),
    assignmentEpoch: r.varint(),
    assignor: r.string(),
    metadataIndex: r.varint(),
    emptySinceMs: r.varint(),
  };
}

export function writeMember(w: ByteWriter, member: MemberDetails): void {
  const { topics, pattern, assignor, userData } = member.subscription;
  w.string(member.memberId).string(member.instanceId).string(member.clientId).string(member.host).string(member.rack);
  w.varint(member.rebalanceTimeoutMs).varint(member.sessionTimeoutMs).varint(topics.length);
  for (const topic of topics) w.string(topic);
  writeBytes(w.string(pattern).string(assignor), userData);
}

export function writeClassicMember(w: ByteWriter, member: ClassicMemberDetails): void {
  w.string(member.memberId).string(member.instanceId).string(member.clientId).string(member.host);
  w.varint(member.rebalanceTimeoutMs).varint(member.sessionTimeoutMs).varint(member.protocols.length);
  for (const { name, metadata } of member.protocols) writeBytes(w.string(name), metadata);
}

export function readClassicMember(r: ByteReader): ClassicMemberDetails {
  return {
    memberId: r.string(),
    instanceId: r.string(),
    clientId: r.string(),
    host: r.string(),
    rebalanceTimeoutMs: r.varint(),
    sessionTimeoutMs: r.varint(),
    protocols: Array.from({ length: r.count(2) }, () => ({ name: r.string(), metadata: readBytes(r) })),
  };
}

export function writeBytes(w: ByteWriter, bytes: Uint8Array): void {
  w.varint(bytes.length).bytes(bytes);
}

/** Reads length-prefixed bytes. It returns a copy, because a view would keep the whole entry in memory. */
export function readBytes(r: ByteReader): Uint8Array {
  return copyOf(r.bytes(r.varint()));
}

export function readMember(r: ByteReader): MemberDetails {
  return {
    memberId: r.string(),
    instanceId: r.string(),
    clientId: r.string(),
    host: r.string(),
    rack: r.string(),
    rebalanceTimeoutMs: r.varint(),
    sessionTimeoutMs: r.varint(),
    subscription: {
      topics: Array.from({ length: r.count(1) }, () => r.string()),
      pattern: r.string(),
      assignor: r.string(),
      userData: readBytes(r),
    },
  };
}

export function readSet(r: ByteReader): Set<PartitionKey> {
  const partitions = new Set<PartitionKey>();
  readPartitions(r, (key) => partitions.add(key));
  return partitions;
}

export function writeHeld(w: ByteWriter, partitions: ReadonlyMap<PartitionKey, number>): void {
  writePartitions(w, partitions.keys(), (key) => w.varint(must(partitions.get(key), 'a key of the map', key)));
}

export function readHeld(r: ByteReader): Map<PartitionKey, number> {
  const partitions = new Map<PartitionKey, number>();
  readPartitions(r, (key) => partitions.set(key, r.varint()));
  return partitions;
}

export function writeTopicNames(w: ByteWriter, names: ReadonlyMap<TopicId, string>): void {
  w.varint(names.size);
  for (const topicId of [...names.keys()].sort()) w.uuid(topicId).string(must(names.get(topicId), 'a key of the map', topicId));
}

export function readTopicNames(r: ByteReader): Map<TopicId, string> {
  return new Map(Array.from({ length: r.count(17) }, () => [r.uuid() as TopicId, r.string()]));
}

export function writeTransaction(w: ByteWriter, { producerId, epoch, serial }: TransactionIdentity): ByteWriter {
  return w.varint(producerId).varint(epoch).varint(serial);
}

export function readTransaction(r: ByteReader): TransactionIdentity {
  return { producerId: r.varint(), epoch: r.varint(), serial: r.varint() };
}

function writeOffsets(w: ByteWriter, { groupId, committedAtMs, offsets }: WrittenOffsets): void {
  w.string(groupId).varint(committedAtMs);
  writePartitions(w, offsets.keys(), (key) => writeOffset(w, must(offsets.get(key), 'a key of the map', key)));
}

function readOffsets(r: ByteReader): WrittenOffsets {
  const groupId = r.string();
  const committedAtMs = r.varint();
  const offsets = new Map<PartitionKey, Omit<CommittedOffset, 'committedAtMs'>>();
  readPartitions(r, (key) => offsets.set(key, readOffset(r)));
  return { groupId, committedAtMs, offsets };
}

export function writeOffset(w: ByteWriter, committed: Omit<CommittedOffset, 'committedAtMs'>): void {
  const { offset, leaderEpoch, metadata, acknowledged, retentionMs = 0 } = committed;
  w.varint(offset)
    .varint(leaderEpoch + 1)
    .string(metadata)
    .varint(retentionMs);
  w.varint(acknowledged.length);
  let next = offset;
  for (const { first, last } of acknowledged) {
    w.varint(first - next).varint(last - first);
    next = last + 1;
  }
}

export function readOffset(r: ByteReader): Omit<CommittedOffset, 'committedAtMs'> {
  const offset = r.varint();
  const leaderEpoch = r.varint() - 1;
  const metadata = r.string();
  const retentionMs = r.varint();
  let next = offset;
  const acknowledged: OffsetRange[] = Array.from({ length: r.count(2) }, () => {
    const first = next + r.varint();
    const last = first + r.varint();
    next = last + 1;
    return { first, last };
  });
  return { offset, leaderEpoch, metadata, acknowledged, ...(retentionMs > 0 && { retentionMs }) };
}
