/**
 * The inputs and outputs of the Raft core. The core is a pure, deterministic state machine. Its inputs are {@link Message}s, ticks,
 * proposals and completed writes. Its output is a {@link Ready}.
 */

import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import type { Configuration, HardState, InitialLog } from '../../entry/types.ts';
import type { LaneState } from './lane.ts';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** The fields that every Raft message has. */
interface Envelope {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly term: number;
}

export interface AppendRequest extends Envelope {
  readonly type: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly commit: number;
  /** Consecutive entries starting at prevIndex + 1. Empty in a probe or a commit notice. */
  readonly entries: readonly Entry[];
}

export interface AppendResponse extends Envelope {
  readonly type: 'appendResponse';
  /**
   * If false, the follower's log matches the leader's up to `matchIndex` and is durable up to there. If true, `hintIndex` and `hintTerm`
   * say where the leader should try next.
   */
  readonly rejected: boolean;
  readonly matchIndex: number;
  /** In a rejection, the prevIndex that did not match. The hints are the follower's best guess of a match (etcd's findConflictByTerm). */
  readonly rejectedIndex: number;
  readonly hintIndex: number;
  readonly hintTerm: number;
  /** The number of the follower's probation, or 0 if there is none. A follower on probation may have lost entries that it acknowledged. */
  readonly probation: number;
  /** Set if no consumer reads from this follower, so that the leader may delay telling it of commits. The follower's host sets it. */
  readonly unread?: true;
}

export interface VoteRequest extends Envelope {
  readonly type: 'vote';
  /** True for a pre-vote. `term` is then the term in which the candidate would campaign, and no replica changes its term. */
  readonly pre: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** True if the leader told this candidate to campaign (TimeoutNow). Voters then ignore the leader's lease. */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly type: 'voteResponse';
  readonly pre: boolean;
  readonly granted: boolean;
  /** The end of the voter's log, if a pre-vote was refused only because that log is ahead of the candidate's. Otherwise 0. */
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** A candidate's request for a voter's entries after the point up to which the two logs are known to agree. See pull.ts. */
export interface PullRequest extends Envelope {
  readonly type: 'pull';
  readonly prevIndex: number;
  readonly prevTerm: number;
}

/** A voter's answer to a candidate that has asked for the entries that it lacks. */
export interface PullResponse extends Envelope {
  readonly type: 'pullResponse';
  readonly prevIndex: number;
  readonly prevTerm: number;
  /** Consecutive entries starting at prevIndex + 1. */
  readonly entries: readonly Entry[];
  /** The end of the sender's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/**
 * A leader's heartbeat for one group. The host carries these on the broker-level heartbeat channel. `commit` is at most the follower's
 * acknowledged matchIndex. A `readContext` above 0 asks the follower to confirm leadership (ReadIndex, thesis 6.4).
 */
export interface HeartbeatRequest extends Envelope {
  readonly type: 'heartbeat';
  readonly commit: number;
  readonly readContext: number;
  /**
   * True if the group is quiescing, which stops its ticks and heartbeats. `commit` is then the end of the leader's log. A follower whose
   * log also ends there quiesces and does not answer.
   */
  readonly quiesce: boolean;
  /** Set with `quiesce` if records may keep flowing. The follower then quiesces wherever its log ends, and appends do not wake it. */
  readonly steady?: true;
  /** The hash of the leader's log up to an index, for the follower to compare with its own (hazard B29). Undefined in most heartbeats. */
  readonly check: LogCheck | undefined;
  /** True if `check` is the log hash that a majority of the voters has. A replica with a different hash is damaged. */
  readonly verdict: boolean;
  /** If nonzero, tells the follower that its probation with this number is over, so that it counts towards a majority again. */
  readonly over: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeatResponse';
  readonly readContext: number;
  /** True if the follower is awake and a quiesced leader must wake too. Other responses are just late and do not wake the leader. */
  readonly awake: boolean;
  /**
   * The hash of the follower's log at the index that the heartbeat asked for, or else just before entries that did not continue its log.
   * Undefined if there is nothing to report, or the index is no longer in memory.
   */
  readonly check: LogCheck | undefined;
}

/** The chain hash of a log at an index (chain.ts). It summarizes the log up to that index, so that two replicas can compare their logs. */
export interface LogCheck {
  readonly index: number;
  readonly chainHigh: number;
  readonly chainLow: number;
}

/** The leader tells its successor to campaign at once (thesis 3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}

export type Message =
  | AppendRequest
  | AppendResponse
  | VoteRequest
  | VoteResponse
  | PullRequest
  | PullResponse
  | HeartbeatRequest
  | HeartbeatResponse
  | TimeoutNow;

/**
 * Work that the core asks of its host. The host must handle all of a Ready, in this order:
 * 1. Send `messages`.
 * 2. Hand `hardState`, `truncateTo` and `entries` to the write-ahead log as one unit, in the order of this group's Readys.
 * 3. When that unit is durable, call `persisted(token)` and then send `afterPersist`.
 *
 * `committed` may be applied immediately.
 */
export interface Ready {
  /**
   * What to write to the write-ahead log, or undefined if there is nothing. Tokens increase within a group, and the writes complete in that
   * order (hazards B07-B09).
   */
  readonly persist: PersistUnit | undefined;
  /** Messages that may be sent immediately: the leader's appends, heartbeats and pre-vote requests. */
  readonly messages: readonly Message[];
  /**
   * Messages that may be sent only once `persist` and all earlier writes are durable: votes, vote requests of a real election, and append
   * responses (hazard B01).
   */
  readonly afterPersist: readonly Message[];
  /** Newly committed entries, consecutive, from memory. */
  readonly committed: readonly Entry[];
  /** Replicas that need entries that are no longer in memory. The host reads them from segments and calls `supplyEntries`. */
  readonly reads: readonly EntriesReadRequest[];
  /**
   * Followers or pulling candidates that need entries from before the log's start. The host sends them a snapshot, and calls `snapshotDone`
   * whether or not it succeeds.
   */
  readonly snapshots: readonly SnapshotSendRequest[];
  /** Confirmed ReadIndex requests. Serve each one when the applied index reaches its index. */
  readonly readStates: readonly ReadState[];
  /** Set if the role, term or leader has changed since the last Ready. */
  readonly softState: SoftState | undefined;
}

/** What one Ready asks the host to write to the write-ahead log. The host passes `token` to `persisted` once it is durable. */
export interface PersistUnit {
  readonly token: number;
  readonly hardState: HardState | undefined;
  /** Entries after this index are removed before `entries` are appended. */
  readonly truncateTo: number | undefined;
  readonly entries: readonly Entry[];
}

/** Asks the host to read entries from segments for the replica `to`. */
export interface EntriesReadRequest {
  readonly to: ReplicaId;
  readonly fromIndex: number;
  readonly maxBytes: number;
}

/** Asks the host to send a snapshot to the replica `to`. */
export interface SnapshotSendRequest {
  readonly to: ReplicaId;
}

/** A confirmed ReadIndex request: the caller's context, and the index that must be applied before the read is served. */
export interface ReadState {
  readonly context: number;
  readonly index: number;
}

/** The state that is not persisted, but reported to the host when it changes. */
export interface SoftState {
  readonly role: Role;
  readonly term: number;
  /** The current term's leader, or 0 if it is unknown. */
  readonly leader: ReplicaId | 0;
}

export interface RaftOptions {
  readonly id: ReplicaId;
  readonly hardState: HardState;
  readonly configuration: Configuration;
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly configurationIndex: number;
  readonly log: InitialLog;
  /** Ticks without a leader before a follower campaigns. The actual timeout is drawn from [electionTicks, 2 * electionTicks). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The number of idle ticks after which a leader quiesces its group. Default: 0, which means never. */
  readonly quiesceTicks?: number;
  /**
   * Reports whether the host knows that a broker is offline. A group quiesces without its members on that broker, if the others are a
   * majority. The host wakes the group when the broker returns. Called only inside tick. Default: no broker is offline.
   */
  readonly isAway?: (broker: BrokerId) => boolean;
  /**
   * Returns the state of the host's connection to a broker, which tells late answers from lost ones. The returned object stays up to date.
   * With it, the group sends again only what was lost, waits for answers that are on their way, and may quiesce while it is busy. Default:
   * the group relies on its own timeouts.
   */
  readonly laneTo?: (broker: BrokerId) => LaneState;
  /**
   * If true, followers learn of a commit with the next entries, or when the host calls `broadcastCommit`. By default they learn
   * immediately.
   */
  readonly tellsCommitsLate?: boolean;
  /** Returns a uniformly random 32-bit integer. Called only inside tick and step, so that a replay draws the same numbers. */
  readonly uint32: () => number;
  /**
   * If nonzero, the replica is on *probation*: it cannot prove what it voted for and acknowledged before (hazard B03). The number must be
   * new. The replica does not vote, campaign or count towards a majority until a leader confirms that it has everything that it could have
   * acknowledged (ADR 8). Default: 0.
   */
  readonly probation?: number;
  /** The limit on entry bytes in one append message. Default: 1 MiB. */
  readonly maxAppendBytes: number;
  /** The limit on entry bytes in flight to one follower. Default: 8 MiB. */
  readonly maxInflightBytes: number;
  /** The limit on append messages in flight to one follower. Default: 256. */
  readonly maxInflightMessages: number;
  /** The limit on a leader's uncommitted bytes. A proposal beyond it is refused. Default: 64 MiB. */
  readonly maxUncommittedBytes: number;
  /**
   * How many bytes of entries that are already in segments a leader keeps in memory for followers that have not acknowledged them. Default:
   * 16 MiB.
   */
  readonly maxWindowBytes?: number;
}
