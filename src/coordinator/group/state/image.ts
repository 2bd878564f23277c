/**
 * An immutable image of the groups of one partition of __consumer_offsets, built by applying its log's records (records.ts) in order. If
 * any member of a group uses Flotilla's protocol or KIP-848, `members` holds all the members, and `classic` holds the extra data of those
 * that use Kafka's classic protocol. If all members use the classic protocol, only `classic` holds them. The members of a
 * streams group are in `streams`.
 *
 * There are three epochs, as in KIP-848. The group epoch rises when members, subscriptions or partitions change. The assignment epoch is
 * the group epoch that the targets were computed for. A member's epoch catches up once it holds nothing outside its target.
 */

import type { TopicId } from '../../../base/ids.ts';
import type { PersistentMap } from '../../../metadata/persistent-map.ts';
import type { TransactionIdentity } from '../../../record/marker.ts';
import type { ShareGroups } from '../share/image.ts';
import type { StreamsGroup } from '../streams/image.ts';
import type { PackedMap } from './packed-map.ts';
import type { PartitionKey } from './partition-key.ts';

export interface GroupsImage {
  readonly groups: PackedMap<Group>;
  /** The transactions that have written offsets to this log and have no marker in it, by producer id in decimal digits. */
  readonly transactions: PersistentMap<string, OffsetTransaction>;
  /** Each producer's last marker, by producer id in decimal digits. */
  readonly markers: PersistentMap<string, LastMarker>;
  /** The compacted log that clients read from the partition. */
  readonly offsetsLog?: OffsetsLog | undefined;
  /** The share groups, or undefined if there are none. */
  readonly shareGroups?: ShareGroups | undefined;
}

/** An open transaction that has written offsets to this partition of __consumer_offsets. */
export interface OffsetTransaction extends TransactionIdentity {
  /** The groups whose offsets the transaction wrote. They may have been deleted since. */
  readonly groupIds: ReadonlySet<string>;
}

/** The transaction that a producer's most recent marker ended. */
export interface LastMarker extends TransactionIdentity {
  /** When the marker was written, in milliseconds since the epoch. */
  readonly writtenAtMs: number;
}

export interface Group {
  readonly groupId: string;
  /** Usually `consumer`. Members of Kafka's classic protocol may use another type, such as `connect`. */
  readonly protocolType: string;
  /** The group epoch, which is 0 if the group has never had members. */
  readonly epoch: number;
  readonly assignmentEpoch: number;
  /** The assignor that computed the targets. Empty before the first assignment. */
  readonly assignor: string;
  /**
   * The index of the cluster metadata from which the target assignment was computed. A broker with older metadata does not recompute the
   * assignment. It is 0 for a classic group.
   */
  readonly metadataIndex: number;
  /** The wall clock time in milliseconds at which the group became empty. 0 if it has members or never had any. */
  readonly emptySinceMs: number;
  readonly members: PersistentMap<string, Member>;
  /** The current generation of the members that use Kafka's classic protocol. Undefined if there are none. */
  readonly classic: ClassicGeneration | undefined;
  /** The topology and members of a Kafka Streams group (KIP-1071). Undefined for other groups. */
  readonly streams?: StreamsGroup | undefined;
  readonly offsets: PersistentMap<PartitionKey, CommittedOffset>;
  /**
   * Offsets that wait for their transaction's marker. Each list is in log order, is never empty, and has at most one entry per producer.
   */
  readonly pending: PersistentMap<PartitionKey, readonly PendingOffset[]>;
}

/** A group without its members and offsets. */
export type GroupDetails = Omit<Group, 'members' | 'classic' | 'streams' | 'offsets' | 'pending'>;

/**
 * The members of the latest classic generation. The generation number is the group's `epoch`, and the chosen protocol is its `assignor`.
 * `assignmentEpoch` equals `epoch` once the leader has sent the assignment.
 */
export interface ClassicGeneration {
  /** The member that computes the assignment. */
  readonly leader: string;
  /** True if a member has left or is joining, so that the others must rejoin. */
  readonly isOver: boolean;
  readonly members: PersistentMap<string, ClassicMember>;
}

/** The details that a classic member sends when it joins. */
export interface ClassicMemberDetails {
  readonly memberId: string;
  /** group.instance.id. Empty for a dynamic member. */
  readonly instanceId: string;
  readonly clientId: string;
  /** The member's address, for display. */
  readonly host: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The protocols that the member supports, in order of preference. */
  readonly protocols: readonly ClassicProtocol[];
}

/** An assignment protocol that a member supports, with its metadata for that protocol. Only members interpret the metadata. */
export interface ClassicProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface ClassicMember extends ClassicMemberDetails {
  /** The assignment from the newest generation that has one. Only members interpret it. */
  readonly assignment: Uint8Array;
}

/** The details that a member sends when it joins. */
export interface MemberDetails {
  readonly memberId: string;
  /** group.instance.id. Empty for a dynamic member. */
  readonly instanceId: string;
  readonly clientId: string;
  /** The member's address, for display. */
  readonly host: string;
  /** The member's rack. Empty if it reported none. */
  readonly rack: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly subscription: Subscription;
}

export interface Subscription {
  /** The names of the subscribed topics, sorted. */
  readonly topics: readonly string[];
  /** A regular expression for further topics to subscribe to. Empty if there is none. */
  readonly pattern: string;
  /** The name of the assignor that the member prefers. Empty for the default assignor. */
  readonly assignor: string;
  /** Data for a client-side assignor. */
  readonly userData: Uint8Array;
}

export interface Member extends MemberDetails {
  /** The member epoch. It is 0 if the member has not received an assignment yet, not even an empty one, or if it {@link isEvicted}. */
  readonly epoch: number;
  /** The partitions that the member should eventually hold. */
  readonly target: ReadonlySet<PartitionKey>;
  /**
   * The partitions that the member holds, each with the member epoch at which it was assigned. No other member gets them. The member must
   * release those outside its target, and holds them until it confirms the release.
   */
  readonly held: ReadonlyMap<PartitionKey, number>;
  /** What a client-side assignor returned for this member with its target. Undefined if it is empty. */
  readonly assignmentData?: Uint8Array | undefined;
}

export interface CommittedOffset {
  /** The next record to read. */
  readonly offset: number;
  /** The leader epoch that the consumer sent with the offset, or -1 if it is unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Processed records above `offset`, as inclusive, ascending ranges with gaps between them. */
  readonly acknowledged: readonly OffsetRange[];
  /** When the offset was committed, in milliseconds since the epoch. */
  readonly committedAtMs: number;
  /**
   * This offset's own retention time, counted from the commit, instead of offsets.retention.minutes. Only OffsetCommit up to version 4 sets
   * it. It is above 0.
   */
  readonly retentionMs?: number | undefined;
  /** Set if a link copied the offset from another cluster (offsets/copies.ts). Any later write clears it. */
  readonly isCopied?: true;
}

/** An offset that a producer has committed in a transaction that has not ended yet. */
export interface PendingOffset {
  readonly producerId: number;
  readonly offset: CommittedOffset;
}

export interface OffsetRange {
  readonly first: number;
  readonly last: number;
}

/**
 * The compacted log in Kafka's format that clients see when they consume this partition of __consumer_offsets. offsets/log.ts maintains it.
 */
export interface OffsetsLog {
  /** The offset of the next record. */
  readonly endOffset: number;
  /**
   * The timestamp given to records that have none of their own, such as tombstones and group metadata, in milliseconds since the epoch. The
   * leader updates it before it writes such records.
   */
  readonly clockMs: number;
  /**
   * Topic names by id, because the keys of Kafka's records contain the name. A name is empty until a leader has supplied it, and until then
   * the topic's offsets are not in this log.
   */
  readonly topicNames: PersistentMap<TopicId, string>;
  readonly groups: PackedMap<LoggedGroup>;
}

/** One group's records in the compacted offsets log: the newest record for each key. */
export interface LoggedGroup {
  readonly groupId: string;
  readonly records: PersistentMap<string, LoggedRecord>;
}

/** One record of the compacted offsets log: a committed offset, a group's metadata or a tombstone. */
export interface LoggedRecord {
  /** The record's key within its group: `TOPIC/PARTITION` for a committed offset, or empty for the group's metadata. */
  readonly key: string;
  readonly offset: number;
  /** Milliseconds since the epoch. */
  readonly timestampMs: number;
  /** The committed offset or the group's metadata. Undefined for a tombstone. */
  readonly value: LoggedCommit | LoggedMetadata | undefined;
}

/** The fields of a committed offset that appear in Kafka's record format. */
export type LoggedCommit = Pick<CommittedOffset, 'offset' | 'leaderEpoch' | 'metadata'>;

/** A generation of a classic group, with its assignment. */
export interface LoggedMetadata {
  readonly protocolType: string;
  readonly generation: number;
  readonly protocol: string;
  /** The generation's leader and members. Undefined if the group is empty. */
  readonly classic: ClassicGeneration | undefined;
}

/** The changes of one entry. Sessions use it to notify their members. */
export interface GroupsDelta {
  /** The members that were changed or removed, except those of purely classic groups. */
  readonly members: readonly { readonly groupId: string; readonly memberId: string }[];
}

/** Returns the number of members, of any protocol. */
export function sizeOf({ members, classic, streams }: Group): number {
  return members.size || ((classic ?? streams)?.members.size ?? 0);
}

/** When a group without members last had a member or a commit, in milliseconds since the epoch. */
export function lastActiveMs({ emptySinceMs, offsets }: Group): number {
  return [...offsets.values()].reduce((latest, { committedAtMs }) => Math.max(latest, committedAtMs), emptySinceMs);
}

/** Whether the member uses Kafka's classic protocol. */
export function usesClassicProtocol({ classic }: Group, memberId: string): boolean {
  return classic?.members.has(memberId) === true;
}

/**
 * Whether the member was evicted by a reset of the group's offsets. It still holds its partitions, but may neither process nor commit them,
 * and must rejoin. No other member gets the partitions until it does, or until its session expires.
 */
export function isEvicted({ epoch, held }: Pick<Member, 'epoch' | 'held'>): boolean {
  return epoch === 0 && held.size > 0;
}

/** Returns the partitions that a member may process, which are those that it holds and need not release. */
export function assignedOf({ held, target }: Pick<Member, 'held' | 'target'>): PartitionKey[] {
  return [...held.keys()].filter((key) => target.has(key));
}

/** Returns the partitions that a member must release. */
export function revokedOf({ held, target }: Pick<Member, 'held' | 'target'>): PartitionKey[] {
  return [...held.keys()].filter((key) => !target.has(key));
}
