import { assert, unreachable } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { entryOf } from '../../entry/codec.ts';
import { proposalOf } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration, Proposal } from '../../entry/types.ts';
import { voteRejection } from './election.ts';
import { Elector } from './elector.ts';
import { Follower } from './follower.ts';
import { Leader, NOOP } from './leader.ts';
import { RaftLog } from './log.ts';
import { enter, isJoint, leave, type Members } from './membership.ts';
import { NextReady } from './next-ready.ts';
import { PersistQueue } from './persistence.ts';
import type { FollowerProgress } from './progress.ts';
import { Pull } from './pull.ts';
import type { QuiescenceMode } from './quiescence.ts';
import { SoftStateTracker } from './soft-state.ts';
import type { HeartbeatRequest, LogCheck, Message, RaftOptions, Ready, Role } from './types.ts';

/**
 * One replica of one Raft group, as a pure state machine. It follows Ongaro's paper and thesis, and is structured like etcd's
 * implementation. The inputs are ticks, messages, proposals and completed writes. The output is a {@link Ready}, which also documents the
 * host's obligations. The core is deterministic, never blocks and reads no clock. README.md is the manual.
 *
 * No message from a peer makes {@link step} throw, except one from a second leader in the same term, which causes an InvariantError.
 */
export class RaftCore {
  readonly #options: RaftOptions;
  readonly #id: ReplicaId;
  readonly #log: RaftLog;
  readonly #next = new NextReady();
  readonly #persistence: PersistQueue;
  readonly #follower: Follower;
  /** The leader state. It is set exactly when this replica is the leader. */
  #leader: Leader | undefined;
  /** Set while the group is quiesced, which means that it runs without ticks and heartbeats. */
  #quiescence: QuiescenceMode | undefined;
  readonly #pull: Pull;
  readonly #elector: Elector;
  readonly #softState: SoftStateTracker;

  constructor(options: RaftOptions) {
    const { hardState, log, electionTicks, heartbeatTicks } = options;
    assert(
      electionTicks > heartbeatTicks && heartbeatTicks > 0,
      'the election timeout is longer than the heartbeat interval',
      electionTicks,
    );
    this.#options = options;
    this.#id = options.id;
    this.#log = new RaftLog(log, hardState.commit, { index: options.configurationIndex, configuration: options.configuration });
    this.#persistence = new PersistQueue(hardState);
    this.#follower = new Follower(options.id, this.#log, this.#persistence, this.#next, options.probation ?? 0);
    this.#pull = new Pull(options, this.#log, this.#next);
    this.#elector = new Elector(options, this.#log, this.#next, this.#follower, this.#pull);
    this.#softState = new SoftStateTracker(this);
  }

  get id(): ReplicaId {
    return this.#id;
  }
  get role(): Role {
    return this.#elector.role;
  }
  get term(): number {
    return this.#elector.term;
  }
  /** The vote in the current term, or 0 if there is none yet. */
  get vote(): ReplicaId | 0 {
    return this.#elector.vote;
  }
  /** The current term's leader, or 0 if it is unknown. */
  get leader(): ReplicaId | 0 {
    return this.#elector.leader;
  }
  get commitIndex(): number {
    return this.#log.commitIndex;
  }
  get lastIndex(): number {
    return this.#log.lastIndex;
  }
  get lastTerm(): number {
    return this.#log.lastTerm;
  }
  /** The offset after the last entry, which the first record of the next proposal gets. */
  get lastNextOffset(): number {
    return this.#log.last.nextOffset;
  }
  /** The index up to which the log is synced on this replica. */
  get durableIndex(): number {
    return this.#log.durableIndex;
  }
  /** The last configuration in the log, which has been in force since it was appended. */
  get configuration(): Configuration {
    return this.#log.configuration;
  }
  get configurationIndex(): number {
    return this.#log.configurationIndex;
  }
  /** True if this leader's followers have yet to hear of a commit. The host must call {@link broadcastCommit} soon. */
  get hasUnsentCommit(): boolean {
    return this.#leader?.hasUnsentCommit ?? false;
  }
  /** True if this replica is the leader and the no-op of its term has committed (hazard B21). */
  get isReady(): boolean {
    return this.#leader?.isReady ?? false;
  }
  /**
   * True if the group is quiesced: it needs no ticks until an input wakes it. See {@link leaderUnreachable}, {@link wake} and
   * {@link checkLanes} for the host's obligations (hazard B39).
   */
  get quiesced(): boolean {
    return this.#quiescence !== undefined;
  }
  /**
   * The index from which a leader's entries cannot continue this log, because the two logs' chain hashes differ before it. 0 if there is no
   * such index. Any other value means that one of the two logs is damaged (hazard B29).
   */
  get divergedIndex(): number {
    return this.#follower.divergedIndex;
  }
  /**
   * Set if this log is damaged, because it differs from the log of a majority of the voters (hazard B29). It holds the majority's log hash.
   * The replica then takes no further part.
   */
  get damage(): LogCheck | undefined {
    return this.#follower.damage;
  }

  /**
   * Nonzero while the replica is on probation: it may have lost votes or entries, and so does not count (RaftOptions.probation). The value
   * is the probation's number. When the probation ends, the term and a vote for the leader that ended it are queued for persistence in the
   * same step.
   */
  get probation(): number {
    return this.#follower.probation;
  }

  /**
   * Advances the group's time by one tick, the unit of elections, heartbeats and quorum checks. `disksStall` means that a majority of the
   * voters is reachable, but no majority has disks that keep up. No other replica could then do better, so the leader does not step down.
   */
  tick(disksStall = false): void {
    if (this.quiesced || this.damage !== undefined || this.probation > 0) return;
    if (this.#leader !== undefined) {
      const verdict = this.#leader.tick(disksStall);
      if (verdict === 'stepDown') this.#becomeFollower(this.#elector.term);
      else if (verdict !== 'lead') this.#quiescence = verdict;
      return;
    }
    this.#elector.tick();
  }

  /**
   * Wakes a quiesced group, so that it ticks again. `by` is the replica whose message woke it, if any. A follower that was not woken by its
   * leader notifies the leader, which would otherwise send it no heartbeats.
   */
  wake(by: ReplicaId | 0 = 0): void {
    if (!this.quiesced) return;
    this.#quiescence = undefined;
    this.#leader?.wake();
    if (this.#leader === undefined && this.#elector.leader !== by)
      this.#follower.respondToHeartbeat(this.#elector.leader as ReplicaId, this.#elector.term, 0, true);
  }

  /**
   * Looks for lost messages and stalled connections in a quiesced group, and wakes the group if there are any. After each input to a
   * quiesced leader, the host must call this periodically until it returns false, which means that no answer is outstanding.
   */
  checkLanes(): boolean {
    const verdict = this.#quiescence === 'steady' ? this.#leader?.checkLanes() : undefined;
    if (verdict === 'wake') this.wake();
    return verdict === 'waiting';
  }

  /** Handles a message from a peer. Ignores stale messages and those addressed to another replica. */
  step(message: Message): void {
    if (message.to !== this.#id || message.from === this.#id || this.damage !== undefined) return;
    if (this.probation > 0 && message.type !== 'append' && message.type !== 'heartbeat') return;
    if (this.quiesced && !this.#keepsSteady(message)) {
      // A late heartbeat response does not wake the leader.
      if (message.term === this.#elector.term && message.type === 'heartbeatResponse' && !message.awake) return;
      this.wake(message.from);
    }
    if (message.type === 'vote') this.#leader?.isMissedBy(message.from);
    if (this.#isDisruptive(message)) return;
    if (message.term > this.#elector.term) this.#handleHigherTerm(message);
    else if (message.term < this.#elector.term && !holdsInAnyTerm(message)) {
      this.#handleLowerTerm(message);
      return;
    }
    switch (message.type) {
      case 'append':
        this.#elector.follow(message.from);
        this.#follower.handleAppend(message, this.quiesced);
        this.#followConfiguration();
        break;
      case 'heartbeat':
        this.#handleHeartbeat(message);
        break;
      case 'vote':
        this.#elector.handleVote(message);
        break;
      case 'voteResponse':
        if (this.#elector.handleVoteResponse(message)) this.#becomeLeader();
        break;
      case 'pull':
        this.#pull.serve(message, this.#elector.term);
        break;
      case 'pullResponse':
        this.#elector.handlePullResponse(message);
        break;
      case 'appendResponse':
        this.#leader?.handleAppendResponse(message);
        if (this.#leader?.wantsMark) this.#appendOwn(this.#leader, NOOP);
        this.#membersCommitted();
        break;
      case 'heartbeatResponse':
        this.#leader?.handleHeartbeatResponse(message);
        this.#stepDownIfDamaged(this.#leader?.damage);
        break;
      case 'timeoutNow':
        this.#elector.takeOver();
        break;
      default:
        unreachable(message);
    }
    this.#stepDownIfDamaged(this.damage);
  }

  /**
   * Appends to the leader's log. The entries commit unless another leader truncates them. Until one of these happens, either is possible.
   * Throws NOT_LEADER_OR_FOLLOWER if this replica is not the leader or is transferring leadership. Throws THROTTLING_QUOTA_EXCEEDED if more
   * than `maxUncommittedBytes` would be uncommitted.
   */
  propose(proposals: readonly Proposal[]): { readonly firstIndex: number; readonly term: number } {
    const leader = this.#requireStableLeader();
    leader.admit(proposals);
    const firstIndex = this.lastIndex + 1;
    for (const proposal of proposals) this.#appendOwn(leader, proposal);
    return { firstIndex, term: this.#elector.term };
  }

  /**
   * Begins a membership change and returns the index of its entry. If voters change, the group enters a joint configuration and leaves it
   * automatically once it has committed. {@link configuration} shows the progress. A leader that is no longer a voter steps down once the
   * new configuration has committed.
   * Throws NOT_LEADER_OR_FOLLOWER or INVALID_REQUEST. Throws REASSIGNMENT_IN_PROGRESS if another change is in flight or this leader is new.
   * Throws INELIGIBLE_REPLICA if a new voter is not a learner or has not caught up.
   */
  proposeMembers(target: Members): number {
    const leader = this.#requireStableLeader();
    if (!this.isReady || this.#memberChangePending) {
      throw new FlotillaError(
        'REASSIGNMENT_IN_PROGRESS',
        'Another membership change is in progress, or this leader is new. Retry when it has committed.',
      );
    }
    const entered = enter(this.configuration, target, (id) => leader.hasCaughtUp(id));
    this.#appendOwn(leader, proposalOf(entered));
    return this.lastIndex;
  }

  /**
   * Requests confirmation of leadership for a linearizable read. The answer is a ReadState with the same context. A leader that steps down
   * drops its pending reads, and the host fails them when it sees the role change. Throws NOT_LEADER_OR_FOLLOWER or
   * THROTTLING_QUOTA_EXCEEDED.
   */
  readIndex(context: number): void {
    this.#requireLeader().read(context);
    this.wake();
  }

  /**
   * Tells `to` to campaign once its log is complete, and gives up after an election timeout. Returns false if this replica is not the
   * leader or `to` is not another voter.
   */
  transferLeadership(to: ReplicaId): boolean {
    if (this.#leader?.transferTo(to) !== true) return false;
    this.wake();
    return true;
  }

  /** Campaigns with PreVote (thesis 9.6), if this replica may lead and is not already the leader. */
  campaign(): void {
    this.wake();
    this.#elector.campaign();
  }

  /**
   * Called when the leader's broker is known to be gone. The lease ends, and this replica starts a pre-vote. It waits
   * for the voters that precede it in the configuration, so that the survivors do not split the vote.
   */
  leaderUnreachable(): void {
    if (this.#elector.role !== 'follower' || this.#elector.leader === 0) return;
    this.wake(this.#elector.leader);
    this.#elector.leaderUnreachable();
  }

  /**
   * Called when a peer becomes reachable. If no leader is known, this replica starts a pre-vote soon, in configuration order, instead of
   * waiting for a timeout. A starting group therefore elects a leader immediately. A running group keeps its leader, because the other
   * voters refuse the pre-vote while the lease holds.
   */
  peerReachable(): void {
    this.#elector.peerReachable();
  }

  /** Reports that the write with this token (`Ready.persist`), and all earlier ones, are durable. A repeated completion is ignored. */
  persisted(token: number): void {
    const durable = this.#persistence.complete(token);
    if (durable === undefined) return;
    this.#log.durableTo(durable);
    this.#leader?.persisted();
    this.#membersCommitted();
    if (this.#elector.persisted(this.#persistence)) this.#becomeLeader();
  }

  /** Supplies the entries that `Ready.reads` requested. Pass an empty array if they could not be read. */
  supplyEntries(to: ReplicaId, entries: readonly Entry[]): void {
    if (this.#leader !== undefined) this.#leader.supply(to, entries);
    else this.#pull.supply(to, entries, this.#elector.term);
  }

  /**
   * Reports that a snapshot requested by `Ready.snapshots` was delivered up to `index`. Undefined means it failed and will be requested
   * again.
   */
  snapshotDone(to: ReplicaId, index: number | undefined): void {
    this.#leader?.snapshotDone(to, index);
  }

  /** Checks an offered snapshot, whose last entry is committed. If this log has that entry, marks it committed and returns true. */
  hasCommitted(index: number, term: number): boolean {
    const has = this.#log.termAt(index) === term;
    if (has && this.#leader === undefined) this.#follower.commitTo(index);
    return has;
  }

  /**
   * Reports that entries up to `index` can be read from segments, so they may leave memory. A follower that needs an entry below
   * `firstIndex` gets a snapshot. Returns the entries that left memory. No later Ready refers to them.
   */
  release(index: number, firstIndex: number): readonly Entry[] {
    this.#log.startAt(firstIndex);
    if (this.#next.carriesEntries) return [];
    // A quiesced group keeps no entries in memory for unreachable members. They catch up from segments.
    const neededFrom = this.#leader?.firstUnacknowledged(!this.quiesced) ?? Number.POSITIVE_INFINITY;
    return this.#log.release(index, neededFrom, this.quiesced && neededFrom > this.lastIndex ? 0 : this.#options.maxWindowBytes);
  }

  /** On the leader, returns the highest index that is durable on at least `count` voters. */
  durableOn(count: number): number {
    return this.#leader?.durableOn(count) ?? 0;
  }

  /** On the leader, returns the followers in no particular order. They are views of live state and must be read immediately. */
  progress(): readonly FollowerProgress[] {
    return this.#leader?.followers ?? [];
  }

  /** Returns the entries from `from` to `to` inclusive, or undefined unless all are in memory. */
  entriesBetween(from: number, to: number): Entry[] | undefined {
    return this.#log.between(from, to);
  }

  /** Returns the term of the entry at the index: 0 at index 0, and undefined past the end of the log or if the term is no longer known. */
  termAt(index: number): number | undefined {
    return this.#log.termAt(index);
  }

  /** Announces the commit index to followers that are not being sent anything else. */
  broadcastCommit(): void {
    this.#leader?.broadcastCommit();
  }

  hasReady(): boolean {
    return (
      !this.#next.isEmpty ||
      this.#log.hasNextUnstable ||
      this.#log.hasNextCommitted ||
      (this.#leader?.hasWork ?? false) ||
      this.#persistence.hasChanged(this.#elector.term, this.#elector.vote) ||
      this.#softState.hasChanged(this)
    );
  }

  /** Returns the work that has accumulated since the last call. See {@link Ready} for the host's obligations. */
  ready(): Ready {
    this.#leader?.flush();
    const persist = this.#persistence.take(this.#log, this.#elector.term, this.#elector.vote, this.#next.hasAfterPersist);
    const { messages, afterPersist, reads, snapshots, readStates } = this.#next.take(persist !== undefined);
    const committed = this.#log.takeCommitted();
    return { persist, messages, afterPersist, reads, snapshots, readStates, committed, softState: this.#softState.take(this) };
  }

  /**
   * Reports whether the message is an ordinary append or acknowledgement, which a group that replicates without ticks (`steady`) handles
   * without waking up.
   */
  #keepsSteady(message: Message): boolean {
    if (this.#quiescence !== 'steady' || message.term !== this.#elector.term) return false;
    if (message.type === 'append') return message.from === this.#elector.leader;
    return message.type === 'appendResponse' && this.#leader?.expects(message) === true;
  }

  // Terms and roles

  /** Reports whether the message would raise the term of a group that has a leader, or is of no use to such a group. */
  #isDisruptive(message: Message): boolean {
    if (message.type === 'vote') return !message.transfer && message.term > this.#elector.term && this.#elector.hearsLeader;
    return message.type === 'pull' && this.#elector.hearsLeader;
  }

  #handleHigherTerm(message: Message): void {
    // A pre-vote carries a term that no replica has entered yet, and a granted response repeats that term.
    if (message.type === 'vote' && message.pre) return;
    if (message.type === 'voteResponse' && message.pre && message.granted) return;
    this.#becomeFollower(message.term);
  }

  #handleLowerTerm(message: Message): void {
    if (message.type === 'append' || message.type === 'heartbeat') {
      // A leader of an old term must learn the new term. Otherwise a replica whose term has advanced could never rejoin.
      this.#follower.reject(message.from, this.#elector.term, 0, 0);
    } else if (message.type === 'vote' && message.pre) {
      this.#next.messages.push(voteRejection(this.#id, message, this.#elector.term));
    }
  }

  #becomeFollower(term: number): void {
    this.#elector.becomeFollower(term);
    this.#leader = undefined;
  }

  #becomeLeader(): void {
    this.#elector.becomeLeader();
    this.#leader = new Leader(this.#elector.term, this.#options, this.#log, this.#next, this.configuration);
    this.#appendOwn(this.#leader, NOOP);
  }

  #requireStableLeader(): Leader {
    const leader = this.#requireLeader();
    if (leader.transferee === 0) return leader;
    throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `Leadership is moving to replica ${leader.transferee}. Refresh metadata and retry.`);
  }

  #requireLeader(): Leader {
    if (this.#leader !== undefined) return this.#leader;
    const hint = this.#elector.leader === 0 ? 'no leader is known yet' : `replica ${this.#elector.leader} is`;
    throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `This replica is not the leader (${hint}). Refresh metadata and retry.`);
  }

  // The log and its members

  #appendOwn(leader: Leader, proposal: Proposal): void {
    // Wake the group here, after the proposal has passed its checks. The host is not told of a refused proposal, so it would not tick a
    // group that woke for one.
    if (this.#quiescence !== 'steady' || proposal.kind === EntryKind.config) this.wake();
    const entry = entryOf(proposal, this.#elector.term, this.#log.last);
    this.#log.append(entry);
    leader.appended(entry);
    this.#followConfiguration();
  }

  /** Whether a membership change is uncommitted or still joint. It is derived from the log, and never stored (hazard B13). */
  get #memberChangePending(): boolean {
    return this.configurationIndex > this.commitIndex || isJoint(this.configuration);
  }

  /** Acts on a committed configuration. The leader leaves a joint configuration, or steps down if it is no longer a voter. */
  #membersCommitted(): void {
    const leader = this.#leader;
    if (leader?.isReady !== true || this.configurationIndex > this.commitIndex) return;
    if (isJoint(this.configuration)) this.#appendOwn(leader, proposalOf(leave(this.configuration)));
    else if (!this.#elector.quorum.has(this.#id)) {
      leader.handOffLeadership();
      this.#becomeFollower(this.#elector.term);
    }
  }

  #followConfiguration(): void {
    if (this.#elector.followConfiguration()) this.#leader?.setConfiguration(this.configuration);
  }

  // Following

  #handleHeartbeat(message: HeartbeatRequest): void {
    this.#elector.follow(message.from);
    if (message.over > 0 && message.over === this.probation) {
      this.#follower.probation = 0;
      // The replica may have voted in this term before it lost its state, so it treats its vote as spent.
      if (this.#elector.vote === 0) this.#elector.vote = message.from;
    }
    if (this.#follower.handleHeartbeat(message)) this.#quiescence = message.steady ? 'steady' : 'idle';
  }

  #stepDownIfDamaged(damage: LogCheck | undefined): void {
    if (damage === undefined) return;
    this.#follower.damage = damage;
    this.#quiescence = undefined;
    this.#becomeFollower(this.#elector.term);
  }
}

/**
 * Whether the message must be handled although its term is older than this replica's. That applies to pull requests, and to pre-vote
 * refusals from a voter whose log is ahead. A pre-vote changes no term, so such a voter may still be in an older term. If its refusal were
 * dropped, the pre-candidate would never pull the missing entries from it (hazard B17).
 */
function holdsInAnyTerm(message: Message): boolean {
  return message.type === 'pull' || (message.type === 'voteResponse' && message.pre && message.lastIndex > 0);
}
