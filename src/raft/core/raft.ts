import { assert, unreachable } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { proposalOf } from './configuration.ts';
import { refusal } from './election.ts';
import { Elector } from './elector.ts';
import type { Entry } from './entry.ts';
import { entryOf } from './entry-codec.ts';
import { Follower } from './follower.ts';
import { Leader, NOOP } from './leader.ts';
import { RaftLog } from './log.ts';
import { enter, isJoint, leave, type Members } from './membership.ts';
import { NextReady } from './next-ready.ts';
import { PersistQueue } from './persistence.ts';
import type { FollowerProgress } from './progress.ts';
import { Pull } from './pull.ts';
import { Standing } from './standing.ts';
import type { Configuration, HeartbeatRequest, LogCheck, Message, Proposal, RaftOptions, Ready, Role } from './types.ts';

/**
 * One replica of one Raft group, as a pure state machine (Ongaro's paper and thesis; etcd's shape): ticks, messages, proposals and completions of
 * persistence go in, {@link Ready} comes out. It never blocks, reads no clock, and given the same inputs does the same. What the host owes it is on
 * {@link Ready}; README.md is the manual.
 *
 * Nothing that a peer sends makes {@link step} throw, except a second leader in one term: that is an InvariantError.
 */
export class RaftCore {
  readonly #options: RaftOptions;
  readonly #id: ReplicaId;
  readonly #log: RaftLog;
  readonly #next = new NextReady();
  readonly #persistence: PersistQueue;
  readonly #follower: Follower;
  /** What this replica leads with; present exactly when it is the leader. */
  #leader: Leader | undefined;
  #quiesced = false;
  readonly #pull: Pull;
  readonly #elector: Elector;
  readonly #standing: Standing;

  constructor(options: RaftOptions) {
    const { hardState, log, electionTicks, heartbeatTicks } = options;
    assert(electionTicks > heartbeatTicks && heartbeatTicks > 0, 'elections take longer than heartbeats', electionTicks);
    this.#options = options;
    this.#id = options.id;
    this.#log = new RaftLog(log, hardState.commit, { index: options.configurationIndex, configuration: options.configuration });
    this.#persistence = new PersistQueue(hardState);
    this.#follower = new Follower(options.id, this.#log, this.#persistence, this.#next, options.probation ?? 0);
    this.#pull = new Pull(options, this.#log, this.#next);
    this.#elector = new Elector(options, this.#log, this.#next, this.#follower, this.#pull);
    this.#standing = new Standing(this);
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
  /** In this term; 0: nobody yet. */
  get vote(): ReplicaId | 0 {
    return this.#elector.vote;
  }
  /** 0: not known. */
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
  /** The offset after the last entry: what the next proposal's first record gets. */
  get lastNextOffset(): number {
    return this.#log.last.nextOffset;
  }
  /** The log up to here is synced on this replica. */
  get durableIndex(): number {
    return this.#log.durableIndex;
  }
  /** The last configuration in the log: in force since it was appended. */
  get configuration(): Configuration {
    return this.#log.configuration;
  }
  get configurationIndex(): number {
    return this.#log.configurationIndex;
  }
  /** A leader's followers have yet to hear of a commit: {@link tellCommit} is to be called soon. */
  get owesCommit(): boolean {
    return this.#leader?.owesCommit ?? false;
  }
  /** Leader, and its own term's no-op has committed (hazard B21). */
  get isReady(): boolean {
    return this.#leader?.isReady ?? false;
  }
  /** The group rests, and needs no ticks until an input wakes it. See {@link leaderUnreachable} and {@link wake} for what the host owes it (hazard B39). */
  get quiesced(): boolean {
    return this.#quiesced;
  }
  /** The first index at which a leader sent an entry whose chain does not continue this log (hazard B29): one of the two is damaged. 0: none. */
  get divergedIndex(): number {
    return this.#follower.divergedIndex;
  }
  /** What a majority of the voters has where this log is something else (hazard B29): this replica takes no part any more. Undefined: nothing. */
  get damage(): LogCheck | undefined {
    return this.#follower.damage;
  }

  /** See RaftOptions.probation. 0: it never was, or is over: said once (term, vote for that leader) are to be persisted. */
  get probation(): number {
    return this.#follower.probation;
  }

  /**
   * A unit of the group's time: elections, heartbeats and the watch over the quorum are counted in it. `disksStall`: a majority of the voters is in
   * reach, but not with disks that keep up, so nobody else could do what this leader can't: it goes on leading.
   */
  tick(disksStall = false): void {
    if (this.#quiesced || this.damage !== undefined || this.probation > 0) return;
    if (this.#leader !== undefined) {
      const verdict = this.#leader.tick(disksStall);
      if (verdict === 'stepDown') this.#becomeFollower(this.#elector.term);
      else this.#quiesced = verdict === 'rest';
      return;
    }
    this.#elector.tick();
  }

  /** Ends the rest of a group. A follower tells its leader, which does not know and would leave it without heartbeats, unless that woke it. */
  wake(by: ReplicaId | 0 = 0): void {
    if (!this.#quiesced) return;
    this.#quiesced = false;
    this.#leader?.wake();
    if (this.#leader === undefined && this.#elector.leader !== by)
      this.#follower.answerHeartbeat(this.#elector.leader as ReplicaId, this.#elector.term, 0, true);
  }

  /** Takes a message from a peer. What is stale, or not for this replica, is ignored. */
  step(message: Message): void {
    if (message.to !== this.#id || message.from === this.#id || this.damage !== undefined) return;
    if (this.probation > 0 && message.type !== 'append' && message.type !== 'heartbeat') return;
    if (this.#quiesced) {
      // A late answer to a leader is no news.
      if (message.term === this.#elector.term && message.type === 'heartbeatResponse' && !message.awake) return;
      this.wake(message.from);
    }
    if (message.type === 'vote') this.#leader?.isMissedBy(message.from);
    if (this.#isDisruptive(message)) return;
    if (message.term > this.#elector.term) this.#meetHigherTerm(message);
    else if (message.term < this.#elector.term && message.type !== 'pull') {
      this.#meetLowerTerm(message);
      return;
    }
    switch (message.type) {
      case 'append':
        this.#elector.follow(message.from);
        this.#follower.handleAppend(message);
        this.#followConfiguration();
        break;
      case 'heartbeat':
        this.#handleHeartbeat(message);
        break;
      case 'vote':
        this.#elector.handleVote(message);
        break;
      case 'voteResponse':
        if (this.#elector.handleVoteResponse(message)) this.#lead();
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
        this.#standAside(this.#leader?.damage);
        break;
      case 'timeoutNow':
        this.#elector.takeOver();
        break;
      default:
        unreachable(message);
    }
    this.#standAside(this.damage);
  }

  /**
   * Appends to the leader's log. They commit, unless another leader cuts them off; until then they may do either.
   * Throws NOT_LEADER_OR_FOLLOWER (also while leadership is being transferred), THROTTLING_QUOTA_EXCEEDED when more than `maxUncommittedBytes`
   * would be uncommitted.
   */
  propose(proposals: readonly Proposal[]): { readonly firstIndex: number; readonly term: number } {
    const leader = this.#requireStableLeader();
    leader.admit(proposals);
    const firstIndex = this.lastIndex + 1;
    for (const proposal of proposals) this.#appendOwn(leader, proposal);
    return { firstIndex, term: this.#elector.term };
  }

  /**
   * Begins a change of the group's members. If voters change, the group is in a joint configuration until that has committed, and then leaves it by
   * itself; {@link configuration} tells. A leader that is no voter any more steps down once that has committed. Returns the index of the entry.
   * Throws NOT_LEADER_OR_FOLLOWER, REASSIGNMENT_IN_PROGRESS while another change is under way or this leader is new, INELIGIBLE_REPLICA for a new voter
   * that is no learner or has not caught up, INVALID_REQUEST.
   */
  proposeMembers(target: Members): number {
    const leader = this.#requireStableLeader();
    if (!this.isReady || this.#memberChangePending) {
      throw new FlotillaError(
        'REASSIGNMENT_IN_PROGRESS',
        'another change of members is under way, or this leader is new; retry when it has committed',
      );
    }
    const entered = enter(this.configuration, target, (id) => leader.hasCaughtUp(id));
    this.#appendOwn(leader, proposalOf(entered));
    return this.lastIndex;
  }

  /**
   * Asks to confirm leadership for a linearizable read; the answer comes as a ReadState with the same context. A leader that steps down drops what
   * waits: the host sees the role change and fails those reads. Throws NOT_LEADER_OR_FOLLOWER, THROTTLING_QUOTA_EXCEEDED.
   */
  readIndex(context: number): void {
    this.#requireLeader().read(context);
    this.wake();
  }

  /** Lets `to` campaign once its log is complete. False: this is no leader, or `to` no other voter. Given up after an election timeout. */
  transferLeadership(to: ReplicaId): boolean {
    if (this.#leader?.transferTo(to) !== true) return false;
    this.wake();
    return true;
  }

  /** Campaigns through PreVote (thesis 9.6), if it may lead and does not. */
  campaign(): void {
    this.wake();
    this.#elector.campaign();
  }

  /**
   * The leader's broker is known to be gone: its lease ends, and this replica pre-campaigns after so many ticks, after those that stand before it in the
   * configuration (so that the survivors don't split the vote).
   */
  leaderUnreachable(ticks = 0): void {
    if (this.#elector.role !== 'follower' || this.#elector.leader === 0) return;
    this.wake(this.#elector.leader);
    this.#elector.leaderUnreachable(ticks);
  }

  /**
   * A peer has come within reach. While no leader is known, this replica pre-campaigns soon, again in the order of the configuration, instead of
   * waiting for a timeout: a group that starts has its leader at once. One that runs keeps its leader, as the others' leases refuse the pre-vote.
   */
  peerReachable(): void {
    this.#elector.peerReachable();
  }

  /** The persist unit with this token, and all before it, are durable. A completion that comes again is ignored. */
  persisted(token: number): void {
    const durable = this.#persistence.complete(token);
    if (durable === undefined) return;
    this.#log.durableTo(durable);
    this.#leader?.persisted();
    this.#membersCommitted();
    if (this.#elector.persisted(this.#persistence)) this.#lead();
  }

  /** Entries that `Ready.reads` asked for; empty when they could not be read. */
  supplyEntries(to: ReplicaId, entries: readonly Entry[]): void {
    if (this.#leader !== undefined) this.#leader.supply(to, entries);
    else this.#pull.supply(to, entries, this.#elector.term);
  }

  /** `Ready.snapshots` asked for it: the follower has a snapshot up to `index`; undefined: it could not be brought there, and is asked for again. */
  snapshotDone(to: ReplicaId, index: number | undefined): void {
    this.#leader?.snapshotDone(to, index);
  }

  /** A snapshot up to a committed entry is offered. True: this log has the entry, and now knows that it is committed. */
  hasCommitted(index: number, term: number): boolean {
    const has = this.#log.termAt(index) === term;
    if (has && this.#leader === undefined) this.#follower.commitTo(index);
    return has;
  }

  /**
   * Entries up to `index` can be read from segments, so they may leave memory; whoever needs one below `firstIndex` gets a snapshot.
   * Returns the entries that left. No later Ready refers to them.
   */
  release(index: number, firstIndex: number): readonly Entry[] {
    this.#log.startAt(firstIndex);
    if (this.#next.carriesEntries) return [];
    const neededFrom = this.#leader?.firstUnacknowledged ?? Number.POSITIVE_INFINITY;
    // A group rests only when every follower has everything.
    return this.#log.release(index, neededFrom, this.#quiesced ? 0 : this.#options.maxWindowBytes);
  }

  /** Leader: the highest index that is durable on at least `count` voters. */
  durableOn(count: number): number {
    return this.#leader?.durableOn(count) ?? 0;
  }

  /** Leader: its followers, in no particular order. Views of live state, to be read at once. */
  progress(): readonly FollowerProgress[] {
    return this.#leader?.followers ?? [];
  }

  /** Entries from..to, both included; undefined unless all are in memory. */
  entriesBetween(from: number, to: number): Entry[] | undefined {
    return this.#log.between(from, to);
  }

  /** 0 at index 0; undefined past the end or where it is no longer known. */
  termAt(index: number): number | undefined {
    return this.#log.termAt(index);
  }

  /** Followers that are sent nothing else hear of what has committed. */
  tellCommit(): void {
    this.#leader?.tellCommit();
  }

  hasReady(): boolean {
    return (
      !this.#next.isEmpty ||
      this.#log.hasUnhanded ||
      this.#log.hasUnsurfaced ||
      (this.#leader?.hasWork ?? false) ||
      this.#persistence.isNews(this.#elector.term, this.#elector.vote) ||
      this.#standing.isNews(this)
    );
  }

  /** What is to be done since the last call. See {@link Ready} for what the host owes. */
  ready(): Ready {
    this.#leader?.flush();
    const persist = this.#persistence.take(this.#log, this.#elector.term, this.#elector.vote, this.#next.afterPersist.length > 0);
    const { messages, afterPersist, reads, snapshots, readStates } = this.#next.take(persist !== undefined);
    const committed = this.#log.surface();
    return { persist, messages, afterPersist, reads, snapshots, readStates, committed, softState: this.#standing.take(this) };
  }

  // Terms and roles

  /** What would raise the terms of a group that has a leader, or is of no use to it. */
  #isDisruptive(message: Message): boolean {
    if (message.type === 'vote') return !message.transfer && message.term > this.#elector.term && this.#elector.hearsLeader;
    return message.type === 'pull' && this.#elector.hearsLeader;
  }

  #meetHigherTerm(message: Message): void {
    // A pre-vote's term is one that nobody has yet; a granted one repeats it.
    if (message.type === 'vote' && message.pre) return;
    if (message.type === 'voteResponse' && message.pre && message.granted) return;
    this.#becomeFollower(message.term);
  }

  #meetLowerTerm(message: Message): void {
    if (message.type === 'append' || message.type === 'heartbeat') {
      // A leader of an old term must learn of the new one, or a replica that went ahead in terms would never be heard again.
      this.#follower.reject(message.from, this.#elector.term, 0, 0);
    } else if (message.type === 'vote' && message.pre) {
      this.#next.messages.push(refusal(this.#id, message, this.#elector.term));
    }
  }

  #becomeFollower(term: number): void {
    this.#elector.becomeFollower(term);
    this.#leader = undefined;
  }

  #lead(): void {
    this.#elector.becomeLeader();
    this.#leader = new Leader(this.#elector.term, this.#options, this.#log, this.#next, this.configuration);
    this.#appendOwn(this.#leader, NOOP);
  }

  #requireStableLeader(): Leader {
    const leader = this.#requireLeader();
    if (leader.transferee === 0) return leader;
    throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `leadership is moving to replica ${leader.transferee}; refresh metadata and retry`);
  }

  #requireLeader(): Leader {
    if (this.#leader !== undefined) return this.#leader;
    const hint = this.#elector.leader === 0 ? 'no leader is known yet' : `replica ${this.#elector.leader} is`;
    throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `this replica is not the leader (${hint}); refresh metadata and retry`);
  }

  // The log and its members

  #appendOwn(leader: Leader, proposal: Proposal): void {
    this.wake(); // Only now: the host hears of nothing that was refused, and would not tick a group that woke for it.
    const entry = entryOf(proposal, this.#elector.term, this.#log.last);
    this.#log.append(entry);
    leader.appended(entry);
    this.#followConfiguration();
  }

  /** Read off the log, never remembered (hazard B13). */
  get #memberChangePending(): boolean {
    return this.configurationIndex > this.commitIndex || isJoint(this.configuration);
  }

  /** What a leader does when a configuration has committed: leaves a joint one, and steps down when it is no voter any more. */
  #membersCommitted(): void {
    const leader = this.#leader;
    if (leader?.isReady !== true || this.configurationIndex > this.commitIndex) return;
    if (isJoint(this.configuration)) this.#appendOwn(leader, proposalOf(leave(this.configuration)));
    else if (!this.#elector.quorum.has(this.#id)) {
      leader.abdicate();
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
      // It may have voted in this term, in the life that it has forgotten: if so, the vote is spent.
      if (this.#elector.vote === 0) this.#elector.vote = message.from;
    }
    this.#quiesced = this.#follower.handleHeartbeat(message);
  }

  #standAside(damage: LogCheck | undefined): void {
    if (damage === undefined) return;
    this.#follower.damage = damage;
    this.#becomeFollower(this.#elector.term);
  }
}
