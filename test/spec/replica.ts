/**
 * The specification of one replica, as a relation between its state before an event, the event, and its state after. If Raft leaves a
 * choice, the event shows what was chosen, and the specification checks that it was allowed. Only observable state is modelled. Time is
 * not, so a timeout may occur at any point.
 */
import { EntryKind } from '../../src/entry/entry.ts';
import type { Role } from '../../src/raft/core/types.ts';
import type { ActionName, Coverage } from './actions.ts';
import { Disk } from './disk.ts';
import { Followers } from './followers.ts';
import type { SpecLog } from './log.ts';
import { LogChange } from './log-change.ts';
import { changeTo, checkLeftJoint, membersOf, votersOf } from './members.ts';
import { checkSent, Promises } from './promises.ts';
import { couldStillWin, holdsMajority, reachedByMajority } from './quorum.ts';
import { must, Rejected } from './rejected.ts';
import type { Observed, TraceEvent, TraceMessage, TraceStep } from './trace.ts';

type MessageOf<T extends TraceMessage['type']> = Extract<TraceMessage, { type: T }>;

const COMPARED = ['role', 'term', 'vote', 'leader', 'commit', 'lastIndex', 'lastTerm', 'durable', 'quiesced', 'isDamaged'] as const;
const NO_TICKS = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] as const;

export class SpecReplica {
  readonly id: number;
  readonly coverage: Coverage;
  role: Role = 'follower';
  term = 0;
  vote = 0;
  leader = 0;
  commit = 0;
  quiesced = false;
  isDamaged = false;
  log: SpecLog;
  readonly disk: Disk;
  promises = new Promises();
  /** Non-zero if the replica cannot prove its past votes and acknowledgements. The number identifies the process lifetime. */
  probation = 0;
  /** The highest term before any probation. A newer copy of the disk may return after an older one has run. */
  #highestTerm = 0;
  /** Responses to the current campaign. */
  #granted = new Set<number>();
  #refused = new Set<number>();
  /** Set per event: a leader says that the group quiesces, or logs were compared. */
  #toldToQuiesce: 'idle' | 'steady' | undefined;
  #judged = false;
  /** A voter refused only because of the log. */
  #isBehind = false;
  /** Ticks since the leader's last message. */
  #ticks = 0;
  readonly #electionTicks: number;
  /** The commit index at the last tick, and at the one before. */
  #committedAtTicks: readonly [number, number] = NO_TICKS;
  followers = new Followers();
  #change = new LogChange(undefined);

  constructor(id: number, coverage: Coverage, log: SpecLog, electionTicks: number, start: Observed) {
    this.#electionTicks = electionTicks;
    this.id = id;
    this.coverage = coverage;
    this.log = log;
    this.term = start.term;
    this.vote = start.vote;
    this.commit = start.commit;
    this.disk = new Disk(start.term, start.vote, log.last);
  }

  /** Throws Rejected. */
  explain({ what, ticks, log, after }: TraceEvent): void {
    this.#ticks += ticks ?? 0;
    this.#ticked(ticks ?? 0);
    this.#toldToQuiesce = undefined;
    this.#judged = false;
    this.#change = new LogChange(log);
    this.#happened(what, after);
    this.#settle(after);
    this.#change.checkExplained();
    this.#compare(after);
  }

  /** Nothing is committed between an event and the ticks before the next one. */
  #ticked(ticks: number): void {
    if (ticks === 0) return;
    this.#committedAtTicks = [this.commit, ticks === 1 ? this.#committedAtTicks[0] : this.commit];
  }

  /** The process restarted with the contents of its disk. */
  restart(log: SpecLog, after: Observed, probation: number): void {
    const continues = probation > 0 && probation === this.probation;
    if (probation > 0 && !continues) this.#beginProbation(after);
    else this.#restarts(log, after);
    this.probation = probation;
    must(after.role === 'follower' && after.leader === 0, 'came back with a role');
    must(after.commit <= Math.max(this.commit, log.last), 'came back with a commit index that it never had');
    this.role = 'follower';
    this.leader = 0;
    this.quiesced = false;
    this.isDamaged = false;
    this.term = after.term;
    this.vote = after.vote;
    this.commit = after.commit;
    this.log = log;
    this.disk.restart(after.term, after.vote, log.last);
    this.#newCampaign();
  }

  /** The disk's contents are or may be lost, so the replica may restart with any older state. */
  #beginProbation(after: Observed): void {
    this.#take('BeginProbation');
    this.#highestTerm = Math.max(this.#highestTerm, this.term);
    must(after.term <= this.#highestTerm, 'came back with a term that it never had');
    this.promises = new Promises();
    this.disk.lose();
  }

  #restarts(log: SpecLog, after: Observed): void {
    must(
      this.disk.mayHold(after.term, after.vote),
      () => `came back with term ${after.term} and vote ${after.vote}, which its disk did not hold`,
    );
    if (this.disk.mayHoldLog(log, this.log)) this.#take('Restart');
    else {
      // A snapshot replaces a log that lacks the snapshot's last entry. The whole snapshot is committed.
      must(after.commit === log.last && after.term === this.term, () => `came back without entry ${this.disk.index}, which was durable`);
      must(log.last > this.commit && !this.log.agreesWith(log, log.last), 'a snapshot took the place of a log that had it all');
      this.#take('InstallSnapshot');
    }
  }

  #happened(what: TraceStep, after: Observed): void {
    switch (what.type) {
      case 'receive':
        this.#receive(what.message, after);
        break;
      case 'send':
        this.#take(checkSent(this, what.message));
        break;
      case 'call':
        this.#called(what.name, after);
        break;
      case 'write':
        this.#take('Write');
        this.disk.hand(what, this);
        break;
      case 'written':
        this.#take(this.disk.written(what.token) ? 'BecomeDurable' : 'BecomeDurableAgain');
        break;
      case 'start':
        must(false, 'a start is no step');
    }
  }

  // Calls

  #called(name: string, after: Observed): void {
    if (name === 'propose') this.#propose();
    else if (name === 'proposeMembers') this.#proposeMembers();
    else if (name === 'tick' || name === 'campaign') this.#timeOut(after, name === 'campaign');
    else if (name === 'leaderUnreachable') this.#forgetLeader(after);
    else if (name === 'hasCommitted') this.#learnCommitted(after.commit);
    else this.#take('Pass');
  }

  /** A leader appends a client's entries to its log. */
  #propose(): void {
    if (this.#change.next === undefined) {
      this.#take('Pass');
      return;
    }
    must(this.role === 'leader', 'appended a proposal without being leader');
    this.#take('Propose');
    while (this.#change.next !== undefined) this.#change.appendOwn(this, (kind) => kind !== EntryKind.config && kind !== EntryKind.noop);
  }

  /** One change at a time. */
  #proposeMembers(): void {
    const entry = this.#change.next;
    if (entry === undefined) {
      this.#take('Pass');
      return;
    }
    const target = entry.configuration;
    const before = this.log.configuration;
    must(this.role === 'leader' && target !== undefined, 'changed members without being leader');
    must(this.log.configurationIndex <= this.commit && before.outgoing.length === 0, 'changed members while a change was under way');
    must(this.log.termAt(this.commit) === this.term, 'changed members before an entry of its own term was committed');
    const least = Math.min(this.commit, this.#committedAtTicks[1]);
    this.#take(changeTo(target, before, (id) => (this.followers.match.get(id) ?? 0) >= least));
    this.#change.appendOwn(this, (kind) => kind === EntryKind.config);
  }

  #timeOut(after: Observed, called: boolean): void {
    const began = after.role !== this.role || after.term > this.term || (called && after.role === 'preCandidate');
    if (this.role !== 'leader' && after.role === 'follower') {
      // The campaign failed because the log is behind, so the replica pulls instead of campaigning again.
      if (this.#isBehind) this.promises.mayPull(this.term);
      this.#take('Pass');
      this.#becomeFollower(this.leader);
    } else if (this.role !== 'leader' && began) this.#preCampaign();
    else this.#take('Pass');
  }

  #preCampaign(): void {
    must(this.role !== 'leader', 'a leader campaigns');
    must(this.#mayLead(), 'campaigns, and is no voter');
    this.#take('PreCampaign');
    this.role = 'preCandidate';
    this.leader = 0;
    this.#newCampaign();
    this.#granted.add(this.id);
    this.#isBehind = false;
    this.promises.campaigns(this.term + 1, true, this.log.last, this.log.lastTerm);
  }

  #forgetLeader(after: Observed): void {
    if (after.leader === this.leader) {
      this.#take('Pass');
      return;
    }
    must(this.role === 'follower', 'forgot the leader in another role than a follower’s');
    this.#take('ForgetLeader');
    this.leader = 0;
  }

  /** The log already has the entry of an offered snapshot, so it is committed. The group-wide check verifies that. */
  #learnCommitted(commit: number): void {
    if (commit === this.commit) {
      this.#take('Pass');
      return;
    }
    must(this.role !== 'leader' && commit > this.commit && commit <= this.log.last, () => `takes ${commit} for committed`);
    this.#take('LearnCommitted');
    this.commit = commit;
  }

  // Messages

  #receive(message: TraceMessage, after: Observed): void {
    const { term, type } = message;
    must(message.to === this.id, 'took what was for another');
    if (this.isDamaged || (this.probation > 0 && type !== 'append' && type !== 'heartbeat')) {
      this.#take('Pass');
      return;
    }
    if (this.#keepsLease(message, after)) {
      this.#take('KeepLease');
      return;
    }
    const isPromise = (type === 'vote' && message.pre) || (type === 'voteResponse' && message.pre && message.granted);
    if (term > this.term && !isPromise) this.#adoptTerm(term, type === 'append' || type === 'heartbeat' ? message.from : 0);
    const isAhead = type === 'voteResponse' && message.pre && message.lastIndex > 0;
    if (term < this.term && type !== 'pull' && !isAhead) {
      this.promises.mayReject(message.from);
      this.#take('IgnoreStale');
      return;
    }
    switch (type) {
      case 'append':
        this.#append(message);
        return;
      case 'heartbeat':
        this.#heartbeat(message);
        return;
      case 'vote':
        this.#voteAsked(message, after);
        return;
      case 'voteResponse':
        this.#voteAnswered(message);
        return;
      case 'appendResponse':
        this.#appendAnswered(message);
        return;
      case 'heartbeatResponse':
        this.#judged = message.check !== undefined;
        this.#take('HearFollower');
        return;
      case 'timeoutNow':
        this.#toldToCampaign(after);
        return;
      case 'pull':
        this.#pullAsked(message);
        return;
      case 'pullResponse':
        this.#pulled(message, after);
        return;
    }
  }

  /**
   * A replica that hears a leader ignores other replicas' elections (B16) and pulls. The lease lasts at least an election timeout of ticks
   * from the leader's last message. The event shows whether it lasted longer.
   */
  #keepsLease(message: TraceMessage, after: Observed): boolean {
    const isElection = message.type === 'vote' && !message.transfer && message.term > this.term;
    if (this.leader === 0 || !(isElection || message.type === 'pull')) return false;
    if (this.leader === this.id || this.#ticks < this.#electionTicks) {
      must(after.term === this.term, () => `hears leader ${this.leader}, and takes part in an election of term ${message.term}`);
      return true;
    }
    return after.term === this.term && !(message.type === 'vote' && message.pre) && message.type !== 'pull';
  }

  #adoptTerm(term: number, leader: number): void {
    this.#take('AdoptTerm');
    this.term = term;
    this.vote = 0;
    this.#becomeFollower(leader);
  }

  #becomeFollower(leader: number): void {
    this.role = 'follower';
    this.leader = leader;
    this.#newCampaign();
  }

  #newCampaign(): void {
    this.#granted = new Set();
    this.#refused = new Set();
  }

  #follow(leader: number): void {
    this.#ticks = 0;
    must(this.role !== 'leader', () => `a second leader of term ${this.term}: ${leader}`);
    must(this.leader === 0 || this.leader === leader, () => `two leaders of term ${this.term}: ${this.leader} and ${leader}`);
    if (this.role !== 'follower' || this.leader !== leader) this.#take('FollowLeader');
    this.role = 'follower';
    this.leader = leader;
  }

  #append({ from, term, prevIndex, prevTerm, entries, commit }: MessageOf<'append'>): void {
    this.#follow(from);
    // Entries below the log's first known term are committed, so they are the same in every leader's log.
    const known = prevIndex === 0 || this.log.termAt(prevIndex) !== 0 || prevIndex >= this.commit;
    if (!known) {
      this.promises.accepts(term, this.commit, this.disk.writeOf(this.commit));
      this.#take('AppendSame');
      return;
    }
    if (prevIndex > this.log.last || this.log.termAt(prevIndex) !== prevTerm) {
      this.promises.mayReject(from);
      this.#take('RejectAppend');
      return;
    }
    const at = this.#change.adopt(this, entries);
    this.#take(at === 'same' ? 'AppendSame' : at === 'new' ? 'AppendNew' : 'TruncateConflict');
    const last = prevIndex + entries.length;
    this.#followCommit(Math.min(commit, last));
    this.promises.accepts(term, last, this.disk.writeOf(last));
  }

  #heartbeat({ from, commit, term, readContext, quiesce, steady, verdict, over }: MessageOf<'heartbeat'>): void {
    this.#follow(from);
    this.#judged = verdict;
    // Only an append response says whether its sender is on probation.
    if (this.probation > 0 || over > 0) this.promises.mayReject(from);
    if (this.probation > 0 && over === this.probation) {
      this.#take('EndProbation');
      this.probation = 0;
      if (this.vote === 0) this.vote = from;
    }
    if (this.probation > 0) {
      this.promises.mayAnswerHeartbeat(from, term, 0);
      return;
    }
    if (quiesce) this.#toldToQuiesce = steady ? 'steady' : commit === this.log.last ? 'idle' : undefined;
    must(commit <= this.log.last, () => `a heartbeat commits ${commit}, and the log ends at ${this.log.last}`);
    this.#followCommit(commit);
    this.promises.mayAnswerHeartbeat(from, term, readContext);
  }

  #followCommit(commit: number): void {
    if (commit <= this.commit) return;
    this.#take('FollowCommit');
    this.commit = commit;
  }

  #voteAsked({ from, pre, term, lastIndex, lastTerm }: MessageOf<'vote'>, after: Observed): void {
    const isNewEnough = this.log.isReachedBy(lastIndex, lastTerm);
    if (pre) {
      if (isNewEnough) this.promises.mayGrantPreVote(from, term);
      this.#take('AnswerPreVote');
      if (this.role === 'preCandidate' && after.role === 'follower') this.#giveWay(isNewEnough);
      return;
    }
    // A voter that is asked again may have a newer log by now. It then refuses, but its vote stays.
    if (after.vote !== from || (this.vote === from && !isNewEnough)) {
      this.#take('RefuseVote');
      return;
    }
    must(
      this.vote === from || (this.vote === 0 && this.leader === 0),
      () => `votes for ${from}, and voted for ${this.vote} or has leader ${this.leader}`,
    );
    must(isNewEnough, () => `votes for ${from}, whose log is behind`);
    this.#take('GrantVote');
    this.vote = from;
    this.promises.votes(this.term, from);
  }

  /** One of two pre-candidates waits for the other to avoid a split vote, but only if the other can win. */
  #giveWay(isNewEnough: boolean): void {
    must(isNewEnough, 'gives way to a log that is behind');
    this.#take('GiveWay');
    this.#becomeFollower(0);
  }

  #voteAnswered({ from, pre, granted, term, lastIndex }: MessageOf<'voteResponse'>): void {
    const counts = this.role === (pre ? 'preCandidate' : 'candidate') && (!pre || !granted || term === this.term + 1);
    if (!counts) {
      this.#take('IgnoreStale');
      return;
    }
    this.#take('CountVote');
    // A campaign may restart within a tick without a visible change, so a voter may have answered both ways.
    (granted ? this.#granted : this.#refused).add(from);
    if (lastIndex > 0) this.#isBehind = true;
  }

  #appendAnswered(message: MessageOf<'appendResponse'>): void {
    const isStale = this.role !== 'leader' || message.matchIndex > this.log.last;
    const action = isStale ? 'IgnoreStale' : this.followers.learn(message, this.log.last);
    this.#take(action);
    if (action === 'LearnProbation' && this.#change.next !== undefined) this.#change.appendOwn(this, (kind) => kind === EntryKind.noop);
  }

  #toldToCampaign(after: Observed): void {
    if (after.role !== 'candidate' && after.role !== 'leader') {
      this.#take('Pass');
      return;
    }
    if (this.role === 'candidate') {
      this.#take('Pass');
      return;
    }
    must(this.role !== 'leader' && this.#mayLead(), 'told to campaign, and is no voter');
    this.#take('CampaignAtOnce');
    this.#campaign();
  }

  #campaign(): void {
    this.role = 'candidate';
    this.term++;
    this.vote = this.id;
    this.leader = 0;
    this.#newCampaign();
    this.promises.campaigns(this.term, false, this.log.last, this.log.lastTerm);
  }

  // Pulls (ADR 6)

  #pullAsked({ from, prevIndex, prevTerm }: MessageOf<'pull'>): void {
    const agrees = prevIndex < this.log.last && this.log.termAt(prevIndex) === prevTerm;
    if (agrees) this.promises.mayServe(from);
    this.#take(agrees ? 'ServePull' : 'RefusePull');
  }

  /**
   * Accepts a page of a log that ends in a newer (term, index), starting where the logs agree. Truncating a conflict requires moving to the
   * next term.
   */
  #pulled({ prevIndex, prevTerm, entries, lastIndex, lastTerm }: MessageOf<'pullResponse'>, after: Observed): void {
    if (this.#change.isExplained && after.role === this.role) {
      // The page had nothing new. The replica may request the next one.
      if (this.leader === 0 && this.role === 'follower') this.promises.mayPull(this.term);
      this.#take('Pass');
      return;
    }
    must(this.leader === 0 && this.role !== 'candidate' && this.role !== 'leader', 'pulled while it had a leader, or led, or ran for it');
    must(
      lastTerm > this.log.lastTerm || (lastTerm === this.log.lastTerm && lastIndex > this.log.last),
      'pulled from a log that is not ahead',
    );
    must(this.log.termAt(prevIndex) === prevTerm, 'pulled what does not begin where the logs agree');
    const at = this.#change.adopt(this, entries);
    if (at === 'conflict') {
      must(after.term > this.term, () => `cut off a suffix and stayed in term ${this.term}, whose leader may count it`);
      this.term++;
      this.vote = 0;
    }
    this.#take(at === 'conflict' ? 'PullTruncate' : 'PullExtend');
    this.#becomeFollower(0);
    if (after.role === 'follower') this.promises.mayPull(this.term);
    else this.#preCampaign();
  }

  // What follows from what a replica knows

  /** Takes the remaining steps that lead to the observed state. */
  #settle(after: Observed): void {
    if (after.isDamaged && !this.isDamaged) this.#standAside();
    if (this.role === 'preCandidate' && (after.role === 'candidate' || after.role === 'leader')) {
      must(holdsMajority(this.log.configuration, this.#granted), 'campaigns without a majority of pre-votes');
      this.#take('Campaign');
      this.#campaign();
    }
    if (this.role === 'candidate' && after.role === 'leader') this.#becomeLeader();
    if (this.role === 'leader') this.#lead(after);
    const lost = (this.role === 'preCandidate' || this.role === 'candidate') && after.role === 'follower' && after.term === this.term;
    if (lost) {
      must(!couldStillWin(this.log.configuration, this.#refused), 'gave up an election that it could win');
      this.#take(this.role === 'preCandidate' ? 'LosePreVote' : 'LoseVote');
      this.#becomeFollower(0);
    }
    if (after.quiesced !== this.quiesced) this.#quiesceOrWake();
  }

  /**
   * A steady group quiesces while records flow, once its leader is ready and its members are settled. Any other does when it is idle: the
   * leader knows that a majority has its whole log (the others are offline, which a trace does not show), and a follower has it on disk.
   */
  #quiesceOrWake(): void {
    this.quiesced = !this.quiesced;
    if (!this.quiesced) {
      this.#take('Wake');
      return;
    }
    const { configuration, configurationIndex, last } = this.log;
    const isIdle = this.commit === last && this.disk.index === last;
    if (this.role === 'leader') {
      const whole = membersOf(configuration).filter((id) => id === this.id || this.followers.match.get(id) === last);
      const isSettled = configurationIndex <= this.commit && membersOf(configuration).length === configuration.voters.length;
      const isSteady = isSettled && this.log.termAt(this.commit) === this.term;
      must(isSteady || (isIdle && holdsMajority(configuration, new Set(whole))), () => `quiesces when only ${whole} have all of its log`);
      this.#take('Quiesce');
    } else {
      must(this.role === 'follower' && this.leader !== 0 && this.#toldToQuiesce !== undefined, 'quiesces without a leader that says so');
      must(isIdle || this.#toldToQuiesce === 'steady', 'quiesces before all of its log is durable and committed');
      this.#take('FollowToQuiesce');
    }
  }

  /** A majority has a different entry at the heartbeat's index (hazard B29). The group-wide check verifies what the majority has. */
  #standAside(): void {
    must(this.#judged, 'stands aside, and nobody compared its log');
    this.#take('StandAside');
    this.isDamaged = true;
    this.#becomeFollower(0);
  }

  #becomeLeader(): void {
    // The replica's own vote counts like any other, once it is durable.
    if (this.disk.voted(this.term, this.id)) this.#granted.add(this.id);
    must(holdsMajority(this.log.configuration, this.#granted), () => `leads term ${this.term} without a majority of votes`);
    this.#take('BecomeLeader');
    this.#committedAtTicks = NO_TICKS;
    this.role = 'leader';
    this.leader = this.id;
    this.followers = new Followers();
    this.promises.led.add(this.term);
    this.#change.appendOwn(this, (kind) => kind === EntryKind.noop);
  }

  #lead(after: Observed): void {
    if (after.commit > this.commit) {
      const held = (id: number) => (id === this.id ? this.disk.index : (this.followers.match.get(id) ?? 0));
      must(after.commit <= reachedByMajority(this.log.configuration, held), () => `commits ${after.commit}, which no majority holds`);
      must(
        this.log.termAt(after.commit) === this.term,
        () => `commits through an entry of term ${this.log.termAt(after.commit)} in term ${this.term}`,
      );
      this.#take('Commit');
      this.commit = after.commit;
    }
    if (this.#change.next !== undefined) this.#leaveJoint();
    if (after.role !== 'follower' || after.term !== this.term) return;
    this.#take('StepDown');
    this.#becomeFollower(0);
  }

  #leaveJoint(): void {
    const before = this.log.configuration;
    const target = this.#change.next?.configuration;
    must(before.outgoing.length > 0 && target !== undefined, 'appended what nobody proposed');
    must(this.log.configurationIndex <= this.commit, 'left a joint configuration that is not committed');
    checkLeftJoint(target, before);
    this.#take('LeaveJoint');
    this.#change.appendOwn(this, (kind) => kind === EntryKind.config);
  }

  /** Whether it is a voter in any configuration that may still be in force. */
  #mayLead(): boolean {
    return this.log.configurationsSince(this.commit).some((configuration) => votersOf(configuration).includes(this.id));
  }

  #compare(after: Observed): void {
    const { role, term, vote, leader, commit, quiesced, isDamaged, log, disk } = this;
    const own = { role, term, vote, leader, commit, lastIndex: log.last, lastTerm: log.lastTerm, durable: disk.index, quiesced, isDamaged };
    for (const key of COMPARED) if (own[key] !== after[key]) throw new Rejected(`${key} should be ${own[key]}, and is ${after[key]}`);
  }

  #take(action: ActionName): void {
    this.coverage.took(action);
  }
}
