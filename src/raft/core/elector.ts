import { assert } from '../../base/assert.ts';
import type { ReplicaId } from '../../base/ids.ts';
import type { Configuration } from '../../entry/types.ts';
import { Campaign, ElectionTimer, type SentMessage, voteRequests, voteResponse } from './election.ts';
import type { Follower } from './follower.ts';
import type { RaftLog } from './log.ts';
import type { NextReady } from './next-ready.ts';
import type { PersistQueue } from './persistence.ts';
import type { Pull } from './pull.ts';
import { Quorum } from './quorum.ts';
import type { PullResponse, RaftOptions, Role, VoteRequest, VoteResponse } from './types.ts';

/** A replica's part in elections. It keeps the current term and vote, tracks the leader, votes and campaigns. */
export class Elector {
  readonly #options: RaftOptions;
  readonly #id: ReplicaId;
  readonly #log: RaftLog;
  readonly #next: NextReady;
  readonly #follower: Follower;
  readonly #pull: Pull;
  readonly #timer: ElectionTimer;
  #campaign = new Campaign();
  /** The configuration that `quorum` was built from. */
  #configuration: Configuration;
  quorum: Quorum;
  role: Role = 'follower';
  term: number;
  /** The vote in the current term, or 0 if there is none yet. */
  vote: ReplicaId | 0;
  /** The current term's leader, or 0 if it is unknown. */
  leader: ReplicaId | 0 = 0;

  constructor(options: RaftOptions, log: RaftLog, next: NextReady, follower: Follower, pull: Pull) {
    const { term, vote } = options.hardState;
    assert(term >= log.lastTerm, 'the durable term covers the log', { term, lastTerm: log.lastTerm });
    this.#options = options;
    this.#id = options.id;
    this.#log = log;
    this.#next = next;
    this.#follower = follower;
    this.#pull = pull;
    this.#timer = new ElectionTimer(options);
    this.#configuration = log.configuration;
    this.quorum = new Quorum(log.configuration);
    this.term = term;
    this.vote = vote;
  }

  /** True if this replica is the leader, or has heard from the leader within the minimum election timeout (hazard B16). */
  get hearsLeader(): boolean {
    return this.leader !== 0 && (this.role === 'leader' || this.#timer.leaseHolds);
  }

  /** Advances the clock by one tick. Called while this replica is not the leader. */
  tick(): void {
    if (this.leader === 0 && this.#campaign.awaitsAnswer) return;
    if (this.#timer.tick()) this.#timeOut();
  }

  /** Starts a pre-vote, if this replica may lead and is not already the leader. */
  campaign(): void {
    this.#timer.reset();
    const { damage, probation } = this.#follower;
    if (this.role === 'leader' || damage !== undefined || probation > 0 || !this.#log.mayLead(this.#id)) return;
    this.role = 'preCandidate';
    this.leader = 0;
    this.#campaign = new Campaign();
    this.#pull.end();
    this.#campaign.recordVote(this.#id, true);
    this.#requestVotes(true, false);
    this.#noteSent('request', this.quorum.voters);
    this.#countVotes();
  }

  /** Handles the loss of the leader. This replica starts a pre-vote after the voters that precede it in the configuration. */
  leaderUnreachable(): void {
    const survivors = this.quorum.voters.filter((voter) => voter !== this.leader);
    this.leader = 0;
    this.#timer.expireInTurn(survivors, Math.ceil(this.#options.electionTicks / 2));
  }

  /** Schedules a pre-vote soon if no leader is known, because a peer has become reachable. See RaftCore.peerReachable. */
  peerReachable(): void {
    if (this.leader !== 0 || this.role === 'candidate') return;
    this.#campaign.stopWaiting();
    this.#timer.expireInTurn(this.quorum.voters, this.#options.heartbeatTicks);
  }

  /** Campaigns immediately, at the leader's request. */
  takeOver(): void {
    if (this.role !== 'leader' && this.role !== 'candidate' && this.#log.mayLead(this.#id)) this.#becomeCandidate(true);
  }

  /** Handles a change of the durable state, which may now include this replica's own vote. Returns true if the replica is elected. */
  persisted({ durableTerm, durableVote }: PersistQueue): boolean {
    if (this.role !== 'candidate' || durableTerm !== this.term || durableVote !== this.#id) return false;
    // The vote requests were held back until this replica's own vote was durable, so they count as sent only now.
    if (!this.#campaign.hasVoted(this.#id)) this.#noteSent('request', this.quorum.voters);
    this.#campaign.recordVote(this.#id, true);
    return this.#countVotes();
  }

  becomeFollower(term: number): void {
    assert(term >= this.term, 'terms only grow', { term, own: this.term });
    if (term > this.term) {
      this.term = term;
      this.vote = 0;
    }
    this.role = 'follower';
    this.leader = 0;
    this.#timer.reset();
  }

  /** Called when this replica is elected. */
  becomeLeader(): void {
    assert(this.role === 'candidate', 'only a candidate becomes leader', this.role);
    this.role = 'leader';
    this.leader = this.#id;
    this.#campaign = new Campaign();
  }

  /** Follows another replica that is the leader of the current term. */
  follow(leader: ReplicaId): void {
    assert(this.role !== 'leader', 'two leaders in one term', { term: this.term, other: leader });
    assert(this.leader === 0 || this.leader === leader, 'two leaders in one term', {
      term: this.term,
      leader: this.leader,
      other: leader,
    });
    this.role = 'follower';
    this.#timer.reset();
    if (this.leader === leader) return;
    this.leader = leader;
    // The refusals from the last campaign no longer matter.
    this.#campaign = new Campaign();
    this.#pull.end();
  }

  /**
   * Adopts the last configuration in the log, which is in force from its append until a truncation removes it. Returns true if it changed.
   */
  followConfiguration(): boolean {
    if (this.#configuration === this.#log.configuration) return false;
    this.#configuration = this.#log.configuration;
    this.quorum = new Quorum(this.#configuration);
    return true;
  }

  /**
   * Handles an election timeout by campaigning. If the last campaign failed only because this replica's log is behind, it instead pulls the
   * missing entries from the most up-to-date voter (pull.ts).
   */
  #timeOut(): void {
    const source = this.#campaign.blockedBy(this.quorum);
    if (source === undefined) this.campaign();
    else {
      this.#campaign = new Campaign();
      this.becomeFollower(this.term);
      this.#pull.begin(source, this.term);
    }
  }

  /** Handles a page of entries that {@link Pull} requested. */
  handlePullResponse(message: PullResponse): void {
    if (this.leader !== 0 || this.role === 'candidate' || !this.#pull.accepts(message)) return;
    const { prevIndex, entries } = message;
    const conflict = this.#follower.conflict(prevIndex, entries);
    if (conflict !== undefined && conflict <= this.#log.commitIndex) return;
    this.becomeFollower(conflict === undefined ? this.term : this.term + 1);
    if (!this.#follower.adopt(prevIndex, entries)) return;
    this.followConfiguration();
    if (!this.#pull.continue(message, this.term)) this.campaign();
  }

  /** Starts a real election in the next term, either after winning a pre-vote or immediately at the leader's request. */
  #becomeCandidate(transfer: boolean): void {
    this.role = 'candidate';
    this.term++;
    this.vote = this.#id;
    this.leader = 0;
    // The replica's own vote counts only once it is durable. See persisted().
    this.#campaign = new Campaign();
    this.#timer.reset();
    this.#requestVotes(false, transfer);
  }

  #requestVotes(pre: boolean, transfer: boolean): void {
    for (const request of voteRequests(this.#id, this.quorum.voters, pre ? this.term + 1 : this.term, this.#log, { pre, transfer })) {
      if (pre) this.#next.messages.push(request);
      else this.#next.afterPersisted(request);
    }
  }

  #noteSent(kind: SentMessage['kind'], to: readonly ReplicaId[]): void {
    const { laneTo } = this.#options;
    if (laneTo === undefined) return;
    for (const { replicaId, brokerId } of [...this.#configuration.voters, ...this.#configuration.outgoing])
      if (replicaId !== this.#id && to.includes(replicaId)) this.#campaign.sent(kind, replicaId, laneTo(brokerId));
  }

  handleVote(message: VoteRequest): void {
    const { from, pre } = message;
    const isFree = this.vote === from || (this.vote === 0 && this.leader === 0) || (pre && message.term > this.term);
    const free = isFree && from !== this.#follower.contradicted;
    const response = voteResponse(message, { id: this.#id, term: this.term, free, log: this.#log, hearsLeader: this.hearsLeader });
    const { granted } = response;
    if (pre) {
      if (granted) this.#yieldTo(from);
      if (granted) this.#noteSent('grant', [from]);
      this.#next.messages.push(response);
      return;
    }
    if (granted) {
      assert(this.vote === 0 || this.vote === from, 'one vote per term', { vote: this.vote, from });
      this.vote = from;
      this.#timer.reset();
      this.#pull.end();
    }
    this.#next.afterPersisted(response);
  }

  /**
   * Ends this replica's own pre-vote if it has just granted one to a replica that comes earlier in the configuration. Otherwise two
   * pre-candidates that grant each other's pre-vote would both vote for themselves in the same term, and split the vote.
   */
  #yieldTo(to: ReplicaId): void {
    const { voters } = this.quorum;
    if (this.role === 'preCandidate' && voters.indexOf(to) < voters.indexOf(this.#id)) this.becomeFollower(this.term);
  }

  /** Counts a vote or pre-vote. Returns true if this replica is now elected. */
  handleVoteResponse(message: VoteResponse): boolean {
    if (this.role !== (message.pre ? 'preCandidate' : 'candidate')) return false;
    if (message.pre && message.granted && message.term !== this.term + 1) return false;
    const { from, granted, lastIndex, lastTerm } = message;
    if (lastIndex > 0) this.#campaign.isAhead({ by: from, lastIndex, lastTerm });
    else this.#campaign.recordVote(from, granted);
    this.#campaign.stopWaitingIfAnswered(this.quorum);
    return this.#countVotes();
  }

  /** Returns true if a real election has been won. */
  #countVotes(): boolean {
    const result = this.#campaign.result(this.quorum);
    if (result === 'lost') this.becomeFollower(this.term);
    else if (result === 'won' && this.role === 'preCandidate') this.#becomeCandidate(false);
    else return result === 'won';
    return false;
  }
}
