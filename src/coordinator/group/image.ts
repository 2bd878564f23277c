/**
 * The groups of one partition of __consumer_offsets: an immutable image, made by applying the records of its log (records.ts) in order.
 * `members` are those of a group in which anybody speaks Flotilla's protocol or KIP-848's. Of those among them that speak Kafka's classic protocol, `classic` has what they say in
 * it. In a group where all do, there is `classic` alone.
 *
 * Three epochs, as in KIP-848. The group's rises when what is to be assigned changes: members, subscriptions, partitions. The assignment's is that of the group which
 * the members' targets were computed for. A member's follows once it holds nothing beyond its target.
 */
import type { PersistentMap } from '../../metadata/persistent-map.ts';
import type { TransactionIdentity } from '../../record/marker.ts';
import type { PartitionKey } from './partition-key.ts';

export interface GroupsImage {
  readonly groups: PersistentMap<string, Group>;
  /** The transactions that have written offsets to this log and have no marker in it, by producer id in decimal digits. */
  readonly transactions: PersistentMap<string, OffsetTransaction>;
  /** Each producer's last marker, by producer id in decimal digits. */
  readonly markers: PersistentMap<string, LastMarker>;
}

export interface OffsetTransaction extends TransactionIdentity {
  /** The groups that it wrote offsets of. They may have been deleted since. */
  readonly groupIds: ReadonlySet<string>;
}

export interface LastMarker extends TransactionIdentity {
  /** Wall clock, milliseconds. */
  readonly writtenAtMs: number;
}

export interface Group {
  readonly groupId: string;
  /** Who can be a member: `consumer`. Members of Kafka's classic protocol bring a name of their own (`connect`, …). */
  readonly protocolType: string;
  /** 0: it never had members. */
  readonly epoch: number;
  readonly assignmentEpoch: number;
  /** That computed the targets; empty: none yet. */
  readonly assignor: string;
  /** Position in the metadata log that the targets go by: a broker that knows less leaves them alone. */
  readonly metadataIndex: number;
  /** Wall clock, milliseconds; since when it has no members. 0: it has, or never had. */
  readonly emptySinceMs: number;
  readonly members: PersistentMap<string, Member>;
  /** Undefined: none of its members speaks Kafka's classic protocol. */
  readonly classic: ClassicGeneration | undefined;
  readonly offsets: PersistentMap<PartitionKey, CommittedOffset>;
  /** Offsets that wait for the marker of their transaction. A list is in the order of the log, is never empty, and has a producer once. */
  readonly pending: PersistentMap<PartitionKey, readonly PendingOffset[]>;
}

/** What a group says of itself, but for its members and offsets. */
export type GroupDetails = Omit<Group, 'members' | 'classic' | 'offsets' | 'pending'>;

/**
 * The members that joined together last. Their generation is the group's `epoch`, the protocol that they chose its `assignor`; `assignmentEpoch` is the same as `epoch` once the
 * leader has assigned.
 */
export interface ClassicGeneration {
  /** The member that assigns. */
  readonly leader: string;
  /** Somebody is gone since, or is about to be in: the others are to join again. */
  readonly isOver: boolean;
  readonly members: PersistentMap<string, ClassicMember>;
}

/** What such a member says of itself. */
export interface ClassicMemberDetails {
  readonly memberId: string;
  /** group.instance.id; empty: a dynamic member. */
  readonly instanceId: string;
  readonly clientId: string;
  /** Where it connected from, for people. */
  readonly host: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** What it likes best comes first. */
  readonly protocols: readonly ClassicProtocol[];
}

/** A way to assign that a member knows, and what it says of itself for it. Only members look into that. */
export interface ClassicProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface ClassicMember extends ClassicMemberDetails {
  /** Of the newest generation that the leader assigned. Only members look into it. */
  readonly assignment: Uint8Array;
}

/** What a member says of itself. */
export interface MemberDetails {
  readonly memberId: string;
  /** group.instance.id; empty: a dynamic member. */
  readonly instanceId: string;
  readonly clientId: string;
  /** Where it connected from, for people. */
  readonly host: string;
  /** Empty: not told. */
  readonly rack: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly subscription: Subscription;
}

export interface Subscription {
  /** Names, sorted. */
  readonly topics: readonly string[];
  /** Empty: none. */
  readonly pattern: string;
  /** Empty: the default. */
  readonly assignor: string;
  /** For an assignor of the client's own. */
  readonly userData: Uint8Array;
}

export interface Member extends MemberDetails {
  /** 0: it has not been given anything yet, not even nothing; or {@link isEvicted}. */
  readonly epoch: number;
  /** What it is to hold in the end. */
  readonly target: ReadonlySet<PartitionKey>;
  /**
   * What is in its hands, with the member epoch at which it was given: nobody else gets that. What is not in the target it is to let go, and holds until it says that it did.
   */
  readonly held: ReadonlyMap<PartitionKey, number>;
}

export interface CommittedOffset {
  /** The next record to read. */
  readonly offset: number;
  /** -1: not known. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Records above `offset` that are done: both ends included, ascending, apart from each other. */
  readonly acknowledged: readonly OffsetRange[];
  /** Wall clock, milliseconds. */
  readonly committedAtMs: number;
}

export interface PendingOffset {
  readonly producerId: number;
  readonly offset: CommittedOffset;
}

export interface OffsetRange {
  readonly first: number;
  readonly last: number;
}

/** What one entry changed: for the members' sessions, which tell them. */
export interface GroupsDelta {
  /** Of members that were changed or removed, but for those of Kafka's classic protocol. */
  readonly members: readonly { readonly groupId: string; readonly memberId: string }[];
}

/** Members of whatever protocol. */
export function sizeOf({ members, classic }: Group): number {
  return members.size || (classic?.members.size ?? 0);
}

/** Kafka's classic protocol. */
export function speaksClassic({ classic }: Group, memberId: string): boolean {
  return classic?.members.has(memberId) === true;
}

/** It holds partitions that it may neither commit nor go on with: it is to join anew, and until it does, or its session is over, nobody else gets them. */
export function isEvicted({ epoch, held }: Pick<Member, 'epoch' | 'held'>): boolean {
  return epoch === 0 && held.size > 0;
}

/** What a member may work on: held, and not to be let go. */
export function assignedOf({ held, target }: Pick<Member, 'held' | 'target'>): PartitionKey[] {
  return [...held.keys()].filter((key) => target.has(key));
}

/** What it is to let go. */
export function revokedOf({ held, target }: Pick<Member, 'held' | 'target'>): PartitionKey[] {
  return [...held.keys()].filter((key) => !target.has(key));
}
