/** The interfaces of the Raft host, which runs many groups on one turn loop, with one write-ahead log and one stream per broker pair. */

import type { BrokerId, ClusterId, DirectoryId, GroupKey, ReplicaId } from '../base/ids.ts';
import type { LatencyHistogram } from '../base/latency-histogram.ts';
import type { Entry } from '../entry/entry.ts';
import type { Configuration, Proposal } from '../entry/types.ts';
import type { LogSettings, PartitionLog, SuccessorGroup } from '../storage/types.ts';
import type { Members } from './core/membership.ts';
import type { ProgressState } from './core/progress.ts';
import type { RaftCore } from './core/raft.ts';
import type { RaftOptions, Role } from './core/types.ts';

/** The user of a replica: a partition or a replicated state machine. All calls are synchronous and in log order. */
export interface ReplicaOwner {
  /**
   * True if the partition or state machine keeps no plain reference to a batch's payload: it reads the payload only during these calls, or
   * takes a counted reference (base/counted-buffers.ts). The replica may then free the payload. Default: false.
   */
  readonly keepsNoPayloads?: boolean;
  /**
   * False while no consumer waits for this replica's commits. If it is a follower, the leader then tells it of commits later. Default:
   * true.
   */
  readonly hasReaders?: boolean;
  /** Receives newly committed, consecutive entries. Each is delivered exactly once per run of the process. */
  apply(entries: readonly Entry[]): void;
  /**
   * Called when the role, term or leader changes. A new leader is not `ready` until the no-op of its term has committed (hazard B21). This
   * method is then called again.
   */
  leadershipChanged(leadership: Leadership): void;
  /**
   * Receives entries that were appended to this replica's log but are not yet committed, for producer state (hazard B30). On a leader it is
   * called inside `propose`, and on a follower during the turn. At open it is called for the entries recovered beyond the segments.
   */
  appended(entries: readonly Entry[]): void;
  /** Called when the uncommitted entries after `index` were removed. The log now ends at `nextOffset`. */
  truncated(index: number, nextOffset: number): void;
  /**
   * Called when a snapshot has replaced the log, which now has a different start and end. Everything appended or applied before is either
   * in the snapshot or void. `log.snapshot` has the state as of its last entry. No other call is made until this one resolves. If it
   * rejects, the replica is closed.
   */
  restored(): Promise<void>;
  /** Called on the leader when its own log or a follower's has become more durable. Used for min.insync.replicas. */
  progressed(): void;
}

/** A replica's view of who leads its group. */
export interface Leadership {
  readonly role: Role;
  readonly term: number;
  /** The leader and its broker, or undefined if the leader is unknown. */
  readonly leader: { readonly replicaId: ReplicaId; readonly brokerId: BrokerId } | undefined;
  /** True if this replica is the leader and the no-op of its term has committed. */
  readonly ready: boolean;
}

export interface ReplicaOptions {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  /** The group's initial configuration. A later one in the log takes precedence. */
  readonly configuration: Configuration;
  readonly settings: LogSettings;
  /** If true, campaign immediately. This replica is the preferred leader. */
  readonly campaign: boolean;
  /** For a new group, the other broker that was chosen to lead it. This replica lets it go first for a while (starts.ts). */
  readonly firstLeader?: BrokerId | undefined;
  /** True for an internal topic that others depend on. When a broker fails, such groups elect a leader first. Default: false. */
  readonly internal?: boolean;
  /**
   * If true and the log cannot be proved intact, the replica returns under the same id, empty and on probation (ADR 8). This is for
   * a group whose replicas are never replaced. Default: false, so such a replica is not opened.
   */
  readonly mayReturn?: boolean;
  /**
   * Deletes the stored state that was derived from the log, when the log turns out to be wrong. It runs before the log is marked as
   * damaged. The next start replaces a marked log, and nothing would then show that the derived state is wrong.
   */
  readonly discardState?: (() => Promise<void>) | undefined;
  /** True if no earlier process on this directory can have seen a later replica of the group. See Storage.openLog. Default: false. */
  readonly latest?: boolean;
  /**
   * Called when the log is open. If it returns a promise, the replica starts only after that. Many logs can open with one shared write, and
   * would otherwise all start in the same turn of the event loop.
   */
  readonly untilTurn?: (() => Promise<void> | undefined) | undefined;
  readonly owner: (replica: Replica) => ReplicaOwner;
}

/**
 * A replica's options without `owner`, the function that creates its partition or state machine. The replica does not keep that closure,
 * because it would hold a few hundred bytes for each group.
 */
export type CoreOptions = Omit<ReplicaOptions, 'owner'>;

export interface TransferOptions {
  /** If true, the transfer succeeds as soon as this replica stops leading, whichever replica takes over. Default: false. */
  readonly anyLeader?: boolean;
}

/** One open replica of a Raft group, as its owner and the broker use it. */
export interface Replica {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  readonly log: PartitionLog;
  readonly leadership: Leadership;
  /** True once the replica has stopped taking part. Reads of its log may then fail. */
  readonly closed: boolean;
  /** The last configuration in the log, committed or not. */
  readonly configuration: Configuration;
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly configurationIndex: number;
  readonly lastIndex: number;
  /** The offset after the last appended entry, which the first record of the next proposal gets. */
  readonly nextOffset: number;
  readonly commitIndex: number;
  /** Returns the highest index that is durable on at least `count` voters. The leader's own copy counts once it is synced. Leader only. */
  durableOn(count: number): number;
  /** The highest index durable here. */
  readonly durableIndex: number;
  /** Returns the broker ids of the voters that are in sync (see in-sync.ts) and have the entry at `index`. Leader only. */
  inSync(index?: number): readonly BrokerId[];
  /**
   * Appends to the leader's log synchronously, so ordering needs no lock. Either the entry commits or a `truncated` call follows.
   * Throws NOT_LEADER_OR_FOLLOWER, or THROTTLING_QUOTA_EXCEEDED if too much is uncommitted or waits for the disk. An urgent proposal
   * is small and others wait for it, so a disk that is behind with records does not refuse it.
   */
  propose(proposal: Proposal, isUrgent?: boolean): { readonly index: number; readonly term: number; readonly nextOffset: number };
  /** Confirms leadership with a majority (ReadIndex). Resolves with the index that must be applied before reading. */
  readIndex(signal: AbortSignal): Promise<number>;
  /**
   * Tells `to` to campaign once it has caught up, and resolves when it leads. Leader only. Rejects with NOT_LEADER_OR_FOLLOWER if another
   * replica is elected, BROKER_NOT_AVAILABLE if its broker is down, or REQUEST_TIMED_OUT.
   */
  transferLeadership(to: ReplicaId, signal: AbortSignal, options?: TransferOptions): Promise<void>;
  /**
   * Begins a membership change (see RaftCore.proposeMembers) and returns the index of its entry. Leader only. {@link configuration} shows
   * the progress: it is joint while both majorities are needed, and then has no `outgoing`. It is committed once {@link commitIndex}
   * reaches it.
   * Throws NOT_LEADER_OR_FOLLOWER, REASSIGNMENT_IN_PROGRESS or INVALID_REQUEST. Throws INELIGIBLE_REPLICA if a new voter has not caught up,
   * or if no majority of the target's voters is in sync.
   */
  changeMembers(target: Members): number;
  /**
   * While this is true, a leader sends its learners the entries from before they joined at `pacedBytesPerSecond`. Later entries are not
   * paced, so a learner catches up however fast the log grows. Default: false.
   */
  pacesLearners: boolean;
  /** Starts a campaign now, beginning with a pre-vote. */
  campaign(): void;
  /** True if the group has no ticks and no heartbeats. It may still be busy with records. */
  readonly quiesced: boolean;
  /** Why this open replica takes no part: a majority of the voters has a different log (hazard B29). Undefined if it takes part. */
  readonly quarantined: string | undefined;
  /** Why the replica must be rebuilt although it takes part: it has damaged entries that no peer can supply. Otherwise undefined. */
  readonly irreparable: string | undefined;
  /** True if the replica is quarantined because its committed entries differ from the majority's. State derived from them is wrong too. */
  readonly hasDiverged: boolean;
  /** True if the replica could not prove its log intact. It takes part again once it has everything that it could have acknowledged. */
  readonly onProbation: boolean;
  /** Returns this replica's current view of its group, for operators. It allocates a few objects and changes nothing. */
  describe(): ReplicaDescription;
}

/** A replica and its view of the group. Indexes count entries, not records. Index 0 means none. */
export interface ReplicaDescription {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  readonly membership: Membership;
  readonly role: Role;
  readonly term: number;
  /** Undefined if the leader is unknown. `brokerId` is undefined while this replica does not know the leader's broker. */
  readonly leader: { readonly replicaId: ReplicaId; readonly brokerId: BrokerId | undefined } | undefined;
  /** True if this replica is the leader and the no-op of its term has committed. */
  readonly ready: boolean;
  readonly commitIndex: number;
  /** The committed entries up to this index have been passed to the partition or state machine. */
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The term of the last entry, or 0 if there is none. */
  readonly lastTerm: number;
  readonly durableIndex: number;
  /** Entries before this index can no longer be sent to a follower. */
  readonly firstReplicableIndex: number;
  /** The offset after the last entry. */
  readonly nextOffset: number;
  /** True if the group is idle, and has no ticks and no heartbeats. */
  readonly quiesced: boolean;
  readonly configuration: ConfigurationDescription;
  /** Leader only: all other members. */
  readonly followers: readonly FollowerDescription[];
  /** Leader only: the brokers of the voters that are in sync. */
  readonly inSync: readonly BrokerId[];
  readonly lastSnapshot: SnapshotDescription | undefined;
  /** The first index at which a leader's entries did not continue this log (hazard B29), or 0 if there is none. */
  readonly divergedIndex: number;
  /** Why this open replica takes no part. Undefined if it takes part. */
  readonly quarantined: string | undefined;
  /** The corruption in the replica's segments that is being repaired. Undefined if none is known. */
  readonly damage: string | undefined;
  /** True if the replica could not prove its log intact. It takes part again once it has everything that it could have acknowledged. */
  readonly onProbation: boolean;
}

/** A replica's membership. In a joint configuration, 'voter' means an incoming voter, and 'outgoing' one that is only an outgoing voter. */
export type Membership = 'voter' | 'outgoing' | 'learner' | 'none';

export interface ConfigurationDescription extends Configuration {
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly index: number;
  readonly committed: boolean;
  /** True while a change of voters is in progress and two majorities are needed. */
  readonly joint: boolean;
  /** Milliseconds since this process first saw the configuration in force. */
  readonly ageMs: number;
}

export interface FollowerDescription {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  readonly membership: Membership;
  /** The last index known to match the leader's log and to be durable on the follower. */
  readonly matchIndex: number;
  readonly nextIndex: number;
  /** The number of the leader's entries that the follower is not known to have. */
  readonly lag: number;
  readonly state: ProgressState;
  /** The number of unacknowledged append messages, and the size of their entries. */
  readonly inflightMessages: number;
  readonly inflightBytes: number;
}

/** A snapshot of a replica. It covers all entries up to `index` and all records below `offset`. */
export interface SnapshotDescription {
  readonly index: number;
  readonly offset: number;
  readonly bytes: number;
}

/** Runs all Raft groups of a broker. */
export interface RaftHost {
  /** Opens and recovers the log, and adds the replica to the turn loop. */
  open(options: ReplicaOptions): Promise<Replica>;
  /** Stops taking part. The log is flushed and closed, and its data is kept. */
  close(group: GroupKey): Promise<void>;
  /** Stops taking part and deletes the data. Call it only once the replica's removal has been committed in the metadata. */
  remove(group: GroupKey): Promise<void>;
  /** Closes the former replica, and hands its log to the successor group (Storage.inheritLog). The caller opens the successor next. */
  inherit(former: GroupKey, successor: SuccessorGroup): Promise<void>;
  /** Closes the replica, and gives up its log because the group continued from another one. See Storage.abandonLog. */
  abandon(group: GroupKey, settings: LogSettings, endOffset: number): Promise<boolean>;
  get(group: GroupKey): Replica | undefined;
  readonly replicas: Iterable<Replica>;
  /**
   * Yields the groups led here with a member that is not in sync, other than on the brokers to ignore. It does not visit the groups that
   * are quiesced with all their members.
   */
  degraded(ignores: (broker: BrokerId) => boolean): Iterable<Replica>;
  /** The number of voters here that take part in their groups and know no leader. It does not visit the groups that are quiesced. */
  readonly leaderless: number;
  /** Call it for each step of a long scan of the replicas, so that the peers do not take this broker for dead meanwhile. */
  keepAlive(): void;
  /** Sets the brokers to talk to. The host keeps a stream to each. */
  setPeers(peers: readonly Peer[]): void;
  /** True if the broker is alive, but its event loop or this one has lately been late. Other messages from it may then be late too. */
  isBusy(broker: BrokerId): boolean;
  /** True while the broker's heartbeats arrive. */
  isAlive(broker: BrokerId): boolean;
  /** Whether the broker's disk keeps up. Also works for this broker. */
  isDiskFresh(broker: BrokerId): boolean;
  /** True while the broker is alive and its disk is nearly full. Also works for this broker. */
  lacksRoom(broker: BrokerId): boolean;
  /** True while the broker is alive, its disk and its event loop keep up, and it has room for records. */
  mayLead(broker: BrokerId): boolean;
  /** Starts repairing a corrupt segment, identified by its first index, from the other replicas. */
  repair(group: GroupKey, firstIndex: number): void;
  /** Resolves with true once the log has no known damage. Resolves with false if the replica closes first or must be replaced. */
  untilRepaired(group: GroupKey): Promise<boolean>;
  /** Describes the damage in the group's local log for an operator. Returns undefined if none is known. */
  damageOf(group: GroupKey): string | undefined;
  /** Whether any broker has small writers, for which bulk work must keep its queues short. Call `wrote` for each of their writes here. */
  readonly smallWriters: { readonly areActive: boolean; wrote(): void };
  /** By how much the ticks were late, and how long peers took to sync and answer entries. */
  readonly waits: { readonly eventLoop: LatencyHistogram; readonly replication: LatencyHistogram };
  /** The counts of corrupt and repaired entries, across all groups. */
  readonly repairs: RepairStatistics;
  /** The number of snapshots installed here since the process started. */
  readonly snapshotsInstalled: number;
  /** The transfers that are currently bringing replicas up to date. */
  readonly transfers: TransferCounts;
  /** The bytes waiting for this broker's disk, across all groups. */
  readonly pendingDiskBytes: number;
  /** True if a flush of the write-ahead log has been waiting for an election timeout. */
  readonly diskStalls: boolean;
  /**
   * Reports how much room the disk has left. Unless it is 'ample', leaderships move to brokers with more room. If it is 'none', record
   * batches from other leaders are refused, except in the metadata group.
   */
  setDiskSpace(room: DiskSpaceLevel): void;
  stop(): Promise<void>;
}

export interface RepairStatistics {
  /** The number of entries found corrupt, and the number repaired, since the process started. */
  readonly found: number;
  readonly repaired: number;
  /** The number of segments currently known to be corrupt. */
  readonly damaged: number;
}

/** The numbers of entry and snapshot transfers that are in progress for replicas that are catching up. */
export interface TransferCounts {
  /** The number of followers waiting for entries from this broker's segments. */
  readonly entries: number;
  /** The number of outgoing and incoming snapshots. */
  readonly snapshotsOut: number;
  readonly snapshotsIn: number;
}

/**
 * The free space on a disk (hazard B37). 'low' means that no records should be accepted. 'none' means that the emergency reserve is in use.
 */
export type DiskSpaceLevel = 'ample' | 'low' | 'none';

export interface Peer {
  readonly brokerId: BrokerId;
  readonly address: string;
  /** Undefined if it is not known yet, while the cluster is forming. */
  readonly directoryId: DirectoryId | undefined;
}

/**
 * One of the three independent connections to each peer: `raft` for appends and votes, `heartbeat` for heartbeats, and `bulk` for snapshots
 * and repairs. Heartbeats thus never wait behind appends, and neither waits behind a snapshot.
 */
export type Lane = 'raft' | 'heartbeat' | 'bulk';

/**
 * Carries frames between brokers, over gRPC streams in production and in memory in simulation. The frames of one peer and lane arrive in
 * order or not at all. A broken connection loses the frames in flight. The transport reconnects automatically with backoff.
 */
export interface PeerTransport {
  /** Called once, before anything else. */
  start(receiver: PeerReceiver): void;
  setPeers(peers: readonly Peer[]): void;
  /**
   * Sends a frame, whose parts go out back to back and must never change. Returns false if the peer is not connected or too many bytes are
   * buffered. The frame is then lost, and Raft retries. The receiver gets `checksum` together with the frame (frames/checksums.ts).
   */
  send(to: BrokerId, lane: Lane, frame: readonly Uint8Array[], checksum?: number): boolean;
  close(): Promise<void>;
}

export interface PeerReceiver {
  frame(from: BrokerId, lane: Lane, frame: Uint8Array, checksum?: number): void;
  connected(broker: BrokerId, lane: Lane): void;
  disconnected(broker: BrokerId, lane: Lane): void;
}

/**
 * Creates a group's core. The result must behave like a {@link RaftCore}, but may also report its actions, as the traces in test/spec do.
 */
export type MakeCore = (options: RaftOptions, group: GroupKey) => RaftCore;

/** Identifies the caller on each stream between brokers. A mismatch is refused. */
export interface PeerIdentity {
  readonly clusterId: ClusterId;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  /** The address at which other brokers reach it, or undefined if it is not reported. */
  readonly address?: string | undefined;
}
