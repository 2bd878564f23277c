import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { Member } from '../../entry/types.ts';
import { isPending, type LaneState } from './lane.ts';

/**
 * A follower counts as *silent* after this many unanswered heartbeats. Usually its replica is not open yet, or its broker is unreachable.
 */
const SILENT_AFTER = 5;
/**
 * A silent replica gets only one in this many heartbeats, because all of them would slow a broker that is opening thousands of replicas.
 * The replica contacts the leader once it is open.
 */
const SILENT_HEARTBEAT_EVERY = 10;

/**
 * Normally an append whose answer is on its way counts as progress, and keeps the leader from stepping down. That ends once this many
 * appends to the follower were lost without any progress (hazard B39).
 */
const MAX_LOSSES = 3;

/** A leader's view of a follower. */
export interface FollowerProgress {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  /** The last index known to match the leader's log and to be durable on the follower. */
  readonly matchIndex: number;
  /** The next index to send. */
  readonly nextIndex: number;
  /** True if the follower has answered since the last quorum check. */
  readonly active: boolean;
  readonly state: ProgressState;
  /** True if a majority of the voters has a different log. The follower then takes no part. */
  readonly damaged: boolean;
  /**
   * Nonzero if the follower is on probation, because it may have lost entries that it acknowledged (RaftOptions.probation). It then does
   * not count towards a majority.
   */
  readonly probation: number;
  /** True if the follower has not answered for a while, for example because it is not open yet. */
  readonly silent: boolean;
  /** Marks the follower as silent until it is heard again. Called when its broker is down. */
  readonly lose: () => void;
  /** Appends sent and not acknowledged. */
  readonly inflight: { readonly count: number; readonly bytes: number };
}

/**
 * - probe: the index at which the logs agree is unknown or in doubt. Only one append is in flight at a time.
 * - replicate: appends are pipelined, and `nextIndex` advances as they are sent.
 * - snapshot: the follower needs entries from before the log's start. It gets only heartbeats until the host has delivered a snapshot.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** A leader's knowledge of one follower, for one term (etcd's tracker.Progress). */
export class Progress implements FollowerProgress {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  readonly lane: LaneState;
  readonly inflight: InflightWindow;
  matchIndex = 0;
  nextIndex: number;
  active = true;
  state: ProgressState = 'probe';
  /** In the probe state, true while an append is in flight. Nothing more is sent until the follower answers it or a heartbeat. */
  paused = false;
  damaged = false;
  probation = 0;
  /**
   * The index of the entry that ends the follower's probation, during which it may lack entries that it had acknowledged. The entry is
   * appended after the leader learned of the probation. Once it has committed and the follower has it, the follower has everything that it
   * could have acknowledged before.
   */
  mark = 0;
  /** True once the follower has been told that its probation is over. */
  probationEndSent = false;
  /** The number of the last probation that ended, or 0 if none has. */
  lastProbation = 0;
  /** True while the host is reading entries for this follower from segments, because they are no longer in memory. */
  reading = false;
  /** In the snapshot state, true if the host failed to deliver the snapshot. It is requested again after a pause. */
  snapshotFailed = false;
  /** The highest commit index sent along with an append. */
  commitSent = 0;
  /** True if an append was acknowledged since the last heartbeat response, which suggests that nothing was lost. */
  acknowledged = false;
  /** True if the follower has answered a heartbeat since the leader became idle. */
  answered = false;
  /** The number of heartbeats since the follower was last heard. */
  unanswered = 0;
  /** The newest read round that the follower confirmed. */
  readRound = 0;
  /**
   * The number of the batch (the turn, see lane.ts) in which the last probe or repeated append was sent to the follower's broker.
   * `readTurn` is the same for the last ReadIndex heartbeat.
   */
  askedTurn = 0;
  readTurn = 0;
  /**
   * The number of the batch (the turn, see lane.ts) that carried the last append that only announced a commit, or 0 once that append is
   * known to have arrived.
   */
  commitTurn = 0;
  /** How often an append or its answer was lost since the follower last made progress. */
  losses = 0;

  constructor(member: Member, lane: LaneState, nextIndex: number, maxInflightMessages: number, maxInflightBytes: number) {
    this.replicaId = member.replicaId;
    this.brokerId = member.brokerId;
    this.lane = lane;
    this.nextIndex = nextIndex;
    this.inflight = new InflightWindow(maxInflightMessages, maxInflightBytes);
  }

  get silent(): boolean {
    return this.unanswered >= SILENT_AFTER;
  }

  /** True if the follower gets the current heartbeat. A silent follower gets one in {@link SILENT_HEARTBEAT_EVERY}. */
  get isDue(): boolean {
    return !this.silent || this.unanswered % SILENT_HEARTBEAT_EVERY === 0;
  }

  lose(): void {
    this.unanswered = Math.max(this.unanswered, SILENT_AFTER);
  }

  /** Called when the group wakes. A silent follower gets the next heartbeat. */
  wake(): void {
    this.active = true;
    if (this.silent) this.unanswered = SILENT_HEARTBEAT_EVERY;
  }

  /** Records that the follower has everything up to `index`. Returns false if that was already known. */
  acknowledge(index: number): boolean {
    this.inflight.freeTo(index);
    this.acknowledged = true;
    const moved = index > this.matchIndex;
    if (moved) this.matchIndex = index;
    if (moved) this.losses = 0;
    if (this.state === 'probe') {
      if (index < this.matchIndex) return moved;
      this.state = 'replicate';
      this.paused = false;
      this.nextIndex = this.matchIndex + 1;
    } else if (this.nextIndex <= index) {
      this.nextIndex = index + 1;
    }
    return moved;
  }

  /**
   * Handles a rejection: the follower's log does not match at `rejectedIndex`, but may match at `hintIndex`. The rejection is stale, and is
   * ignored, if replication has moved past it (hazard B11).
   */
  reject(rejectedIndex: number, hintIndex: number): void {
    if (this.state === 'replicate') {
      if (rejectedIndex > this.matchIndex) this.probe();
    } else if (this.state === 'probe' && rejectedIndex === this.nextIndex - 1) {
      this.nextIndex = Math.max(Math.min(rejectedIndex, hintIndex + 1), this.matchIndex + 1);
      this.paused = false;
    }
  }

  /** Restarts probing after the last index known to match, or after `index` if a snapshot up to that index was delivered. */
  probe(index = 0): void {
    this.state = 'probe';
    this.paused = false;
    this.nextIndex = Math.max(this.matchIndex, index) + 1;
    this.inflight.clear();
  }

  /**
   * Puts the follower on probation, because it may have lost entries. Its earlier acknowledgements no longer count. The probation ends once
   * the entry at the index `mark` has committed and the follower has it.
   */
  begin(probation: number, mark: number): void {
    this.probation = probation;
    this.mark = mark;
    this.probationEndSent = false;
    this.damaged = false;
    this.matchIndex = 0;
    if (this.state !== 'snapshot') this.probe();
  }

  /**
   * Handles a response that says the follower is no longer on probation. The probation ends only if this leader has told the follower so.
   * Returns false if it has not, and the response must then be ignored.
   */
  end(): boolean {
    if (!this.probationEndSent) return false;
    this.lastProbation = this.probation;
    this.probation = 0;
    return true;
  }

  /**
   * Returns the number of the follower's probation if that can end, because the entry at `mark` has committed and the follower has it.
   * Otherwise returns 0.
   */
  over(commitIndex: number): number {
    return commitIndex >= this.mark && this.matchIndex >= this.mark ? this.probation : 0;
  }

  /** Notes that a snapshot was requested from the host. */
  awaitSnapshot(): void {
    this.state = 'snapshot';
    this.snapshotFailed = false;
    this.inflight.clear();
  }

  /** Records that entries from nextIndex on were sent. */
  sent(lastIndex: number, bytes: number): void {
    if (this.state === 'probe') {
      this.paused = true;
      this.askedTurn = this.lane.nextTurn;
      return;
    }
    this.nextIndex = lastIndex + 1;
    this.inflight.add(lastIndex, bytes, this.lane.nextTurn);
  }

  /** True if an append is in flight that the follower has yet to answer. */
  get awaitsAcknowledgement(): boolean {
    return this.state === 'probe' ? this.paused : this.inflight.count > 0;
  }

  /**
   * True if an append or its acknowledgement was lost: the follower's broker has confirmed the batch that carried the append, but no
   * acknowledgement has come.
   */
  get hasLost(): boolean {
    return this.lane.isNumbered && this.awaitsAcknowledgement && !isPending(this.lane, this.#awaitedTurn);
  }

  /**
   * True if the follower's acknowledgement is late but not lost: its broker keeps confirming batches, and has not reached the one that
   * carried the append.
   */
  get isInTransit(): boolean {
    return this.lane.isMoving && this.awaitsAcknowledgement && isPending(this.lane, this.#awaitedTurn) && this.losses < MAX_LOSSES;
  }

  get isAskedToConfirm(): boolean {
    return isPending(this.lane, this.readTurn);
  }

  get isBeingToldCommit(): boolean {
    return isPending(this.lane, this.commitTurn);
  }

  get #awaitedTurn(): number {
    return Math.max(this.askedTurn, this.inflight.oldestTurn);
  }

  /**
   * Returns true if the last commit announcement may have been lost, and must be sent again. A follower that runs without heartbeats does
   * not answer that message, so the only sign of a loss is that its broker reports a missing frame.
   */
  checkCommitTold(): boolean {
    if (this.commitTurn === 0 || this.isBeingToldCommit) return false;
    const isLost = this.lane.gapTurn >= this.commitTurn;
    this.commitTurn = 0;
    if (isLost) this.commitSent = 0;
    return isLost;
  }

  get blocked(): boolean {
    return this.reading || this.state === 'snapshot' || (this.state === 'probe' ? this.paused : this.inflight.full);
  }
}

/** The unacknowledged appends, limited by count and bytes. They are kept in a ring buffer that grows up to the limit. */
export class InflightWindow {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  #lastIndexes: number[] = new Array(4).fill(0);
  #sizes: number[] = new Array(4).fill(0);
  #turns: number[] = new Array(4).fill(0);
  #head = 0;
  #count = 0;
  #bytes = 0;

  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  get full(): boolean {
    return this.#count >= this.#maxMessages || this.#bytes >= this.#maxBytes;
  }
  get count(): number {
    return this.#count;
  }
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of the batch (the turn, see lane.ts) that carried the oldest unacknowledged append, or 0 if there is none. */
  get oldestTurn(): number {
    return this.#count === 0 ? 0 : (this.#turns[this.#head] as number);
  }

  add(lastIndex: number, bytes: number, turn: number): void {
    if (this.#count === this.#lastIndexes.length) this.#grow();
    const slot = (this.#head + this.#count) & (this.#lastIndexes.length - 1);
    this.#lastIndexes[slot] = lastIndex;
    this.#sizes[slot] = bytes;
    this.#turns[slot] = turn;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees the appends up to `index`, which have arrived. */
  freeTo(index: number): void {
    while (this.#count > 0 && (this.#lastIndexes[this.#head] as number) <= index) {
      this.#bytes -= this.#sizes[this.#head] as number;
      this.#head = (this.#head + 1) & (this.#lastIndexes.length - 1);
      this.#count--;
    }
  }

  clear(): void {
    this.#count = 0;
    this.#bytes = 0;
  }

  #grow(): void {
    const { length } = this.#lastIndexes;
    const grown = (ring: number[]): number[] => [...ring.slice(this.#head), ...ring.slice(0, this.#head), ...new Array(length).fill(0)];
    this.#lastIndexes = grown(this.#lastIndexes);
    this.#sizes = grown(this.#sizes);
    this.#turns = grown(this.#turns);
    this.#head = 0;
  }
}
