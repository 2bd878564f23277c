/** The records of a group coordinator's log. src/rsm/layout.ts explains the declarations, and image.ts the fields. */

import type { Marker } from '../../../record/marker.ts';
import {
  array,
  blob,
  boolean,
  ids,
  type Layout,
  map,
  names,
  oneOf,
  type RecordOf,
  record,
  recordCodec,
  string,
  struct,
  type ValueOf,
  varint,
} from '../../../rsm/layout.ts';
import { shareRecords } from '../share/image.ts';
import { streamsRecords } from '../streams/records.ts';
import type { ClassicMemberDetails, CommittedOffset, GroupDetails, MemberDetails } from './image.ts';
import { byPartition, partitionSet } from './partition-key.ts';

export const groupDetails: Layout<GroupDetails> = struct({
  groupId: string,
  protocolType: string,
  epoch: varint,
  assignmentEpoch: varint,
  assignor: string,
  metadataIndex: varint,
  emptySinceMs: varint,
});

const memberNames = { memberId: string, instanceId: string, clientId: string, host: string };
const timeouts = { rebalanceTimeoutMs: varint, sessionTimeoutMs: varint };

export const memberDetails: Layout<MemberDetails> = struct({
  ...memberNames,
  rack: string,
  ...timeouts,
  subscription: struct({ topics: names, pattern: string, assignor: string, userData: blob }),
});

export const classicMemberDetails: Layout<ClassicMemberDetails> = struct({
  ...memberNames,
  ...timeouts,
  protocols: array(struct({ name: string, metadata: blob })),
});

/** Each partition with the epoch at which it was assigned. */
export const heldPartitions = byPartition(varint);
export const topicNames = map(ids.topic, string);
export const transaction = struct({ producerId: varint, epoch: varint, serial: varint });
const marker: Layout<Marker> = struct({ ...transaction.fields, outcome: oneOf(['abort', 'commit'] as const, 'outcome') });

/**
 * varint offset, varint leaderEpoch + 1, string metadata, varint retentionMs (0 for the default), varint ranges, and for each: varint
 * records between the previous range (or the offset) and this one, varint records in the range - 1.
 */
export const writtenOffset: Layout<Omit<CommittedOffset, 'committedAtMs'>> = {
  minBytes: 5,
  write(w, { offset, leaderEpoch, metadata, acknowledged, retentionMs = 0 }) {
    w.varint(offset).varint(leaderEpoch + 1);
    w.string(metadata).varint(retentionMs).varint(acknowledged.length);
    let next = offset;
    for (const { first, last } of acknowledged) {
      w.varint(first - next).varint(last - first);
      next = last + 1;
    }
  },
  read(r) {
    const offset = r.varint();
    const leaderEpoch = r.varint() - 1;
    const metadata = r.string();
    const retentionMs = r.varint();
    let next = offset;
    const acknowledged = Array.from({ length: r.count(2) }, () => {
      const first = next + r.varint();
      const last = first + r.varint();
      next = last + 1;
      return { first, last };
    });
    return { offset, leaderEpoch, metadata, acknowledged, ...(retentionMs > 0 && { retentionMs }) };
  },
};

const writtenOffsets = struct({ groupId: string, committedAtMs: varint, offsets: byPartition(writtenOffset) });
export type WrittenOffsets = ValueOf<typeof writtenOffsets>;

const ofGroup = { groupId: string };
const ofMember = { ...ofGroup, memberId: string };

const records = {
  group: { number: 1, body: groupDetails },
  /** An existing member keeps its epoch, target, data and partitions. */
  member: record(2, { ...ofGroup, member: memberDetails }),
  /** Removes a member of any protocol. */
  memberRemoved: record(3, ofMember),
  target: record(4, { ...ofMember, partitions: partitionSet }),
  held: record(5, { ...ofMember, epoch: varint, partitions: heldPartitions }),
  offsets: record(6, writtenOffsets.fields),
  offsetsRemoved: record(7, { ...ofGroup, partitions: partitionSet }),
  groupRemoved: record(8, ofGroup),

  /** If `isOver`, all members use Kafka's classic protocol, and their state from the records 2, 4, 5 and 17 is discarded. */
  classicGeneration: record(9, { ...ofGroup, leader: string, isOver: boolean }),
  /** An existing member keeps its assignment. */
  classicMember: record(10, { ...ofGroup, member: classicMemberDetails }),
  classicAssignment: record(11, { ...ofMember, assignment: blob }),

  pendingOffsets: record(12, { transaction, ...writtenOffsets.fields }),
  marker: record(13, { marker, writtenAtMs: varint }),
  markersRemoved: record(14, { producerIds: array(varint) }),

  /** Supplies the time and the topics' names for the records that clients read (offsets/log.ts). The first one begins that log. */
  offsetsLog: record(15, { nowMs: varint, names: topicNames }),
  tombstonesRemoved: record(16, { writtenBeforeMs: varint }),

  /** What a client-side assignor returned for the member. */
  assignmentData: record(17, { ...ofMember, data: blob }),
  /** Follows the record 6 that wrote these offsets, and marks them as a link's (offsets/copies.ts). */
  offsetsCopied: record(30, { ...ofGroup, partitions: partitionSet }),
  ...shareRecords,
  ...streamsRecords,
};

/** A record in a group coordinator's log: one change to a group, its members or its offsets. */
export type GroupRecord = RecordOf<typeof records>;
/** The records that maintain the Kafka-format offsets log: one supplies the time and topic names, and one removes old tombstones. */
export type OffsetsLogRecord = RecordOf<typeof records, 'offsetsLog' | 'tombstonesRemoved'>;
/** The records for transactional offset commits: offsets that wait for their transaction, its marker, and the expiry of old markers. */
export type TransactionRecord = RecordOf<typeof records, 'pendingOffsets' | 'marker' | 'markersRemoved'>;

/**
 * The size limit for the records of one operation that cannot be split, such as the assignment of a whole group. It equals the size limit
 * of a record batch. An assignment takes about 10 bytes per partition, and 40 for each topic of each member. Operations that can be split
 * are written in entries of about 1 MiB.
 */
export const MAX_DECISION_BYTES = 32 << 20;

export const groupCodec = recordCodec(records, 0);
