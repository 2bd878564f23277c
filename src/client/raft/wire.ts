/** The SDK's descriptions of Raft groups and replicas. Indexes count log entries, not records. An index of 0 means none. */
import type { FlotillaError } from '../../base/errors.ts';
import type { GroupName } from '../../base/group-name.ts';
import type {
  RaftConfiguration as WireConfiguration,
  RaftFollower as WireFollower,
  RaftReplica as WireReplica,
} from '../../gen/flotilla/v1/raft_groups_pb.ts';

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** `outgoing`: a voter only in the old half of a joint configuration. `none`: not a member. */
export type RaftMembership = 'voter' | 'outgoing' | 'learner' | 'none';

/** A Raft group, combined from all brokers' reports. The brokers were asked at about the same time, but this is not an atomic snapshot. */
export interface RaftGroupDescription {
  /** The group's name: `TOPIC/PARTITION`, or `metadata`. */
  readonly name: string;
  /** The group's topic. Undefined for the metadata log. */
  readonly topic: string | undefined;
  readonly partition: number;
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
  /** The group's generation. It starts at 0, and each recovery with data loss increments it. */
  readonly generation: number;
  /** The leader, or undefined if there is none. If several replicas claim to lead, it is the one with the highest term. */
  readonly leader: { readonly brokerId: number; readonly replicaId: number } | undefined;
  /** The leader's term. Without a leader, the highest term of any replica. */
  readonly term: number;
  /** The leader's commit index. Without a leader, the highest commit index of any replica. */
  readonly commitIndex: number;
  /** The leader's configuration. Without a leader, the newest one of any replica. Undefined if no replica responded. */
  readonly configuration: RaftConfiguration | undefined;
  /** The broker ids of the voters that are in sync with the leader. Undefined if no leader responded. */
  readonly inSync: readonly number[] | undefined;
  /** The replicas that were reported, sorted by broker id. */
  readonly replicas: readonly RaftReplicaDescription[];
  /** The brokers that did not respond. */
  readonly silent: readonly SilentBroker[];
  /** The group's problems, the most severe first. Empty if there are none. */
  readonly problems: readonly RaftProblem[];
}

/** One replica's view of itself and its group. */
export interface RaftReplicaDescription {
  readonly brokerId: number;
  readonly replicaId: number;
  /**
   * If the replica is assigned to this broker but is not open, the reason. The fields below are then empty, except as described at
   * {@link recoverable}.
   */
  readonly notOpen: string | undefined;
  readonly membership: RaftMembership;
  /** Undefined if the replica is not open. */
  readonly role: RaftRole | undefined;
  readonly term: number;
  /** The leader that this replica knows, which may be itself, or undefined. `brokerId` is 0 if only the leader's replica id is known. */
  readonly leader: { readonly brokerId: number; readonly replicaId: number } | undefined;
  /** True if the replica is the leader and the first entry of its term has committed, so that it serves requests. */
  readonly ready: boolean;
  readonly commitIndex: number;
  /** Committed entries up to this index were applied to the partition or the state machine. */
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The term of the last entry, or 0 if the log is empty. */
  readonly lastTerm: number;
  /** The log is synced to disk up to this index. */
  readonly durableIndex: number;
  /** A follower that lacks entries below this index needs a snapshot. */
  readonly firstReplicableIndex: number;
  /** The offset after the last entry. */
  readonly nextOffset: number;
  /** True if the group is idle and its heartbeats are paused. */
  readonly quiesced: boolean;
  readonly configuration: RaftConfiguration | undefined;
  /** The leader's view of all other members. Empty unless this replica is the leader. */
  readonly followers: readonly RaftFollower[];
  /** Leader only: the broker ids of the voters that are in sync, including the leader's own. */
  readonly inSync: readonly number[];
  /** The replica's newest snapshot. Undefined if none was taken. */
  readonly lastSnapshot: RaftSnapshot | undefined;
  /** The first index at which this replica's log was found to diverge from a leader's, or 0 if it has not diverged. */
  readonly divergedIndex: number;
  /** The reason why the replica is quarantined, which means that it is open but takes no part in its group. Undefined if it is not. */
  readonly quarantined: string | undefined;
  /** In a compacted partition, this replica has cleaned everything below this offset. */
  readonly cleanedTo: number;
  /** Tombstones below this offset may be removed. */
  readonly tombstoneFloor: number;
  /** Describes the corruption in the replica's segments that is being repaired. Undefined if none is known. */
  readonly damage: string | undefined;
  /**
   * True if the replica could not prove that its log is complete. It does not count toward a majority until it has every entry that it may
   * have acknowledged.
   */
  readonly onProbation: boolean;
  /**
   * True if the partition could be recovered from this replica after a permanent loss of the majority. `lastIndex`, `lastTerm` and
   * `nextOffset` are then set even if the replica is not open.
   */
  readonly recoverable: boolean;
  /** The bytes of all groups on this broker that are waiting to be written to disk. */
  readonly pendingDiskBytes: number;
}

/** A replica as its leader sees it. */
export interface RaftFollower {
  readonly brokerId: number;
  readonly replicaId: number;
  readonly membership: RaftMembership;
  /** The highest index that is known to match and to be durable on the follower. */
  readonly matchIndex: number;
  /** The next index to send. */
  readonly nextIndex: number;
  /** The number of the leader's entries that the follower is not known to hold. */
  readonly lag: number;
  /** `probe`: the leader is finding out where the logs match. `replicate`: entries are pipelined. `snapshot`: a snapshot is being sent. */
  readonly state: 'probe' | 'replicate' | 'snapshot';
  /** Appends sent and not acknowledged. */
  readonly inFlight: { readonly messages: number; readonly bytes: number };
}

export interface RaftConfiguration {
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly index: number;
  readonly committed: boolean;
  /** True while the voters are changing. Decisions then need majorities of both `voters` and `outgoing`. */
  readonly joint: boolean;
  /** Milliseconds since the replica saw the configuration take effect in the current process. */
  readonly ageMs: number;
  readonly voters: readonly RaftMember[];
  readonly outgoing: readonly RaftMember[];
  readonly learners: readonly RaftMember[];
}

export interface RaftMember {
  readonly brokerId: number;
  readonly replicaId: number;
  /** 32 hex digits: the data directory that the replica is bound to. */
  readonly directoryId: string;
}

/** A snapshot replaces all entries up to `index`, and all records below `offset`. */
export interface RaftSnapshot {
  readonly index: number;
  readonly offset: number;
  readonly bytes: number;
}

/** A broker that did not answer the request for its replicas, with the error. */
export interface SilentBroker {
  readonly brokerId: number;
  /** True if the broker's heartbeats reach the controller. */
  readonly alive: boolean;
  readonly error: FlotillaError;
}

/** The kinds of {@link RaftProblem}, the most severe first. */
export const raftProblemKinds = [
  'no-leader',
  'diverged',
  'quarantined',
  'damaged',
  'on-probation',
  'not-open',
  'no-answer',
  'two-leaders',
  'not-ready',
  'behind',
  'changing-members',
] as const;

/** The kind of a Raft group's problem, such as 'no-leader' or 'behind'. */
export type RaftProblemKind = (typeof raftProblemKinds)[number];

export interface RaftProblem {
  readonly kind: RaftProblemKind;
  /** The affected broker. Undefined if the problem concerns the entire group. */
  readonly brokerId: number | undefined;
  readonly message: string;
}

/** A replica, with the identity of its group. */
export interface OwnedReplica {
  readonly topicId: string;
  readonly generation: number;
  readonly replica: RaftReplicaDescription;
}

export function readReplica(wire: WireReplica, brokerId: number, pendingDiskBytes: number): OwnedReplica {
  const lastIndex = Number(wire.lastIndex);
  const replica: RaftReplicaDescription = {
    brokerId,
    replicaId: Number(wire.replicaId),
    notOpen: wire.notOpen === '' ? undefined : wire.notOpen,
    membership: memberships[wire.membership] ?? 'none',
    role: roles[wire.role],
    term: Number(wire.term),
    leader: wire.leaderReplicaId === 0n ? undefined : { brokerId: wire.leaderBrokerId, replicaId: Number(wire.leaderReplicaId) },
    ready: wire.ready,
    commitIndex: Number(wire.commitIndex),
    appliedIndex: Number(wire.appliedIndex),
    lastIndex,
    lastTerm: Number(wire.lastTerm),
    recoverable: wire.recoverable,
    durableIndex: Number(wire.durableIndex),
    firstReplicableIndex: Number(wire.firstReplicableIndex),
    nextOffset: Number(wire.nextOffset),
    quiesced: wire.quiesced,
    configuration: wire.configuration && readConfiguration(wire.configuration),
    followers: wire.followers.map((follower) => readFollower(follower, lastIndex)),
    inSync: wire.inSync,
    lastSnapshot: wire.lastSnapshot && {
      index: Number(wire.lastSnapshot.index),
      offset: Number(wire.lastSnapshot.offset),
      bytes: Number(wire.lastSnapshot.bytes),
    },
    divergedIndex: Number(wire.divergedIndex),
    quarantined: wire.quarantined === '' ? undefined : wire.quarantined,
    cleanedTo: Number(wire.cleanedTo),
    tombstoneFloor: Number(wire.tombstoneFloor),
    damage: wire.damage === '' ? undefined : wire.damage,
    onProbation: wire.onProbation,
    pendingDiskBytes,
  };
  return { topicId: wire.topicId.toHex(), generation: wire.generation, replica };
}

function readConfiguration({ index, committed, ageMs, voters, outgoing, learners }: WireConfiguration): RaftConfiguration {
  return {
    index: Number(index),
    committed,
    joint: outgoing.length > 0,
    ageMs: Number(ageMs),
    voters: voters.map(readMember),
    outgoing: outgoing.map(readMember),
    learners: learners.map(readMember),
  };
}

function readMember({ brokerId, replicaId, directoryId }: WireConfiguration['voters'][number]): RaftMember {
  return { brokerId, replicaId: Number(replicaId), directoryId };
}

function readFollower(wire: WireFollower, lastIndex: number): RaftFollower {
  const matchIndex = Number(wire.matchIndex);
  return {
    brokerId: wire.brokerId,
    replicaId: Number(wire.replicaId),
    membership: memberships[wire.membership] ?? 'none',
    matchIndex,
    nextIndex: Number(wire.nextIndex),
    lag: lastIndex - matchIndex,
    state: progresses[wire.state] ?? 'probe',
    inFlight: { messages: wire.inflightMessages, bytes: Number(wire.inflightBytes) },
  };
}

/** The role for each of the protocol's enum values. A newer broker may send values that are not listed. */
const roles: readonly (RaftRole | undefined)[] = [undefined, 'follower', 'preCandidate', 'candidate', 'leader'];
const memberships: readonly (RaftMembership | undefined)[] = ['none', 'voter', 'outgoing', 'learner'];
const progresses: readonly (RaftFollower['state'] | undefined)[] = [undefined, 'probe', 'replicate', 'snapshot'];

/** What the metadata says about a group, before its brokers are asked. */
export interface KnownGroup {
  /** How often the partition was recovered with data loss, according to the metadata. A higher number from a replica overrides it. */
  readonly generation: number;
  readonly name: GroupName;
  /** Brokers that should have a replica. */
  readonly assigned: readonly number[];
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
}
