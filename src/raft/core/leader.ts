import { assert } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { entrySize } from '../../entry/codec.ts';
import { membersOf } from '../../entry/configuration.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration, Proposal } from '../../entry/types.ts';
import { DivergenceDetector } from './divergence.ts';
import { UNNUMBERED } from './lane.ts';
import type { RaftLog } from './log.ts';
import type { NextReady } from './next-ready.ts';
import { Progress } from './progress.ts';
import { hasLanesToMajority, type QuiescenceMode, QuiescenceTimer } from './quiescence.ts';
import { Quorum } from './quorum.ts';
import { ReadRounds } from './read-index.ts';
import type { AppendResponse, HeartbeatRequest, HeartbeatResponse, LogCheck, RaftOptions } from './types.ts';

/** The size limit for one read from segments for a follower. */
const MAX_READ_BYTES = 4 * 1024 * 1024;

/** The first entry that a leader commits in its term. */
export const NOOP: Proposal = { kind: EntryKind.noop, payload: new Uint8Array(0), recordCount: 0, payloadChecksum: 0 };

/**
 * A leader's state for one term. It replicates, commits, confirms reads and checks its quorum. It is dropped when the leader steps down.
 */
export class Leader {
  readonly #term: number;
  readonly #options: RaftOptions;
  readonly #log: RaftLog;
  readonly #next: NextReady;
  readonly #reads = new ReadRounds();
  readonly #progress = new Map<ReplicaId, Progress>();
  readonly #divergence: DivergenceDetector;
  readonly #quiescence: QuiescenceTimer;
  #configuration: Configuration;
  #quorum: Quorum;
  /** True if there may be something new to send. */
  #dirty = true;
  #broadcastsCommit: boolean;
  /** True if a follower has not heard of a commit, and no message in flight will tell it. */
  hasUnsentCommit = false;
  #uncommittedBytes = 0;
  #heartbeatElapsed = 0;
  /** The commit index at the last tick, and at the one before that. */
  #committedAtTick = Number.POSITIVE_INFINITY;
  #committedBefore = Number.POSITIVE_INFINITY;
  #checkElapsed = 0;
  /** The number of ticks for which entries have waited to commit without any progress. */
  #stalledTicks = 0;
  #transferee: ReplicaId | 0 = 0;
  #transferElapsed = 0;

  constructor(term: number, options: RaftOptions, log: RaftLog, next: NextReady, configuration: Configuration) {
    this.#term = term;
    this.#options = options;
    this.#broadcastsCommit = options.tellsCommitsLate !== true;
    this.#log = log;
    this.#next = next;
    this.#divergence = new DivergenceDetector(options.id, log);
    this.#quiescence = new QuiescenceTimer(options);
    this.#configuration = configuration;
    this.#quorum = new Quorum(configuration);
    this.setConfiguration(configuration);
    for (let index = log.commitIndex + 1; index <= log.lastIndex; index++) this.#uncommittedBytes += sizeAt(log, index);
  }

  get transferee(): ReplicaId | 0 {
    return this.#transferee;
  }
  /** Set if this leader's log is damaged, because it differs from the log of a majority of the voters. It holds the majority's log hash. */
  get damage(): LogCheck | undefined {
    return this.#divergence.damage;
  }
  get hasWork(): boolean {
    return this.#dirty || (this.#reads.isWaiting && this.isReady);
  }
  /** True once this term's no-op has committed. Only then is the commit index known to be the group's (paper 8, hazard B21). */
  get isReady(): boolean {
    return this.#log.termAt(this.#log.commitIndex) === this.#term;
  }
  get followers(): readonly Progress[] {
    return [...this.#progress.values()];
  }

  /** Returns the first index that some follower has not acknowledged. */
  firstUnacknowledged(countsSilent: boolean): number {
    let minIndex = this.#log.lastIndex;
    for (const { matchIndex, silent } of this.#progress.values()) if (countsSilent || !silent) minIndex = Math.min(minIndex, matchIndex);
    return minIndex + 1;
  }

  /**
   * Reports whether a learner has the entries that were committed one to two ticks ago, and receives new ones as they come. Requiring the
   * current commit index would be too strict. Under continuous writes, a learner that is a round trip away never reaches it (thesis 4.2.1,
   * hazard B15). A learner on probation has not caught up, because as a voter it would not count.
   */
  hasCaughtUp(id: ReplicaId): boolean {
    const progress = this.#progress.get(id);
    if (progress?.state !== 'replicate' || progress.probation > 0) return false;
    return progress.matchIndex >= Math.min(this.#committedBefore, this.#log.commitIndex);
  }

  setConfiguration(configuration: Configuration): void {
    this.#quorum = new Quorum(configuration);
    const members = new Map(membersOf(configuration).map((member) => [member.replicaId, member]));
    members.delete(this.#options.id);
    for (const id of this.#progress.keys()) if (!members.has(id)) this.#progress.delete(id);
    for (const [id, member] of members) {
      if (this.#progress.has(id)) continue;
      const { maxInflightMessages, maxInflightBytes, laneTo } = this.#options;
      const lane = laneTo?.(member.brokerId) ?? UNNUMBERED;
      this.#progress.set(id, new Progress(member, lane, this.#log.lastIndex + 1, maxInflightMessages, maxInflightBytes));
    }
    this.#configuration = configuration;
    // Check the pending reads again. Under the new configuration, the replicas that have already confirmed them may be a majority, and no
    // further response may come.
    this.#confirmReads();
    this.#dirty = true;
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if these proposals would exceed the limit on uncommitted bytes, unless nothing is uncommitted yet. */
  admit(proposals: readonly Proposal[]): void {
    let bytes = 0;
    for (const { kind, payload } of proposals) {
      assert(kind !== EntryKind.config, 'members change by proposeMembers', kind);
      bytes += ENTRY_HEADER_BYTES + payload.length;
    }
    if (this.#uncommittedBytes === 0 || this.#uncommittedBytes + bytes <= this.#options.maxUncommittedBytes) return;
    throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'Too much data is waiting to be replicated. Retry when some of it has committed.');
  }

  /** Called after this leader has appended an entry to its log. */
  appended(entry: Entry): void {
    this.#uncommittedBytes += entrySize(entry);
    this.#quiescence.hasAppended = true;
    this.#dirty = true;
  }

  /**
   * Advances by one tick, and returns whether to keep leading, to step down, or to quiesce the group (stop its ticks and heartbeats).
   *
   * Unless `disksStall` is set, the leader steps down if no majority answers or replication makes no progress (CheckQuorum, thesis 6.2).
   * Answers that are known to be on their way count as progress. The group quiesces once it has been healthy for long enough.
   */
  tick(disksStall: boolean): 'lead' | 'stepDown' | QuiescenceMode {
    const { electionTicks, heartbeatTicks, quiesceTicks = 0 } = this.#options;
    this.#committedBefore = this.#committedAtTick;
    this.#committedAtTick = this.#log.commitIndex;
    if (++this.#transferElapsed >= electionTicks) this.#transferee = 0;
    if (disksStall) {
      this.#stalledTicks = 0;
      this.#checkElapsed = 0;
    } else if (!this.#quorum.isSingleVoter(this.#options.id)) {
      if (this.#log.commitIndex === this.#log.lastIndex || this.#waitsForLanes()) this.#stalledTicks = 0;
      else if (!this.#installs()) this.#stalledTicks++;
      if (this.#stalledTicks > electionTicks) return 'stepDown';
    }
    if (++this.#checkElapsed >= electionTicks && !this.#checkQuorum()) return 'stepDown';
    const quiescence = quiesceTicks > 0 ? this.#tickQuiescence() : undefined;
    if (quiescence !== undefined) {
      this.#broadcastHeartbeat(quiescence);
      // Mark every unreachable member as silent. A member that was added while its broker was down is not marked yet. The mark matters,
      // because when a broker returns, the host wakes only the groups with a silent member on it.
      for (const progress of this.#progress.values()) if (this.#quiescence.isAway(progress)) progress.lose();
      return quiescence;
    }
    if (++this.#heartbeatElapsed >= heartbeatTicks) this.#broadcastHeartbeat();
    return 'lead';
  }

  /** Resumes the ticks of a quiesced group. Followers get a heartbeat at the next tick, and have one election timeout to answer. */
  wake(): void {
    this.#committedAtTick = this.#log.commitIndex;
    this.#committedBefore = this.#log.commitIndex;
    this.#quiescence.reset();
    this.#stalledTicks = 0;
    this.#checkElapsed = 0;
    this.#heartbeatElapsed = this.#options.heartbeatTicks;
    for (const progress of this.#progress.values()) progress.wake();
  }

  /**
   * Reports whether the response is a plain acknowledgement from a healthy follower. A group that replicates without ticks (`steady` in
   * quiescence.ts) handles such a response without waking up.
   */
  expects({ from, rejected, probation }: AppendResponse): boolean {
    const progress = this.#progress.get(from);
    return !rejected && probation === 0 && progress?.state === 'replicate' && !progress.silent;
  }

  /**
   * Checks for lost messages and stalled connections. It replaces the ticks while the group replicates without heartbeats. Returns 'wake'
   * if the group needs ticks again, 'waiting' if answers are outstanding, and otherwise 'done'. See RaftCore.checkLanes.
   */
  checkLanes(): 'done' | 'waiting' | 'wake' {
    const { lastIndex, commitIndex } = this.#log;
    let isWaiting = commitIndex < lastIndex;
    let hasLost = false;
    for (const progress of this.#progress.values()) {
      if (progress.silent) continue;
      if (progress.checkCommitTold()) this.broadcastCommit();
      isWaiting ||= progress.matchIndex < lastIndex || progress.commitTurn > 0;
      if (!progress.hasLost) continue;
      // Resend the lost append as a probe with entries. The follower may still be quiesced, and would then not answer an empty append.
      progress.losses++;
      progress.probe();
      this.#dirty = true;
      hasLost = true;
    }
    const isCutOff = commitIndex < lastIndex && !hasLanesToMajority({ quorum: this.#quorum, progress: this.#progress }, this.#options.id);
    return hasLost || isCutOff ? 'wake' : isWaiting ? 'waiting' : 'done';
  }

  handleAppendResponse(message: AppendResponse): void {
    const progress = this.#progress.get(message.from);
    if (progress === undefined || message.matchIndex > this.#log.lastIndex || !this.#counts(progress, message)) return;
    progress.active = true;
    progress.unanswered = 0;
    this.#dirty = true;
    if (message.rejected) {
      progress.reject(message.rejectedIndex, this.#log.lastIndexUpTo(message.hintIndex, message.hintTerm));
      return;
    }
    if (progress.acknowledge(message.matchIndex)) {
      this.#stalledTicks = 0;
      this.maybeCommit();
    }
    // The follower's log now reaches far enough, so it no longer depends on the snapshot.
    if (progress.state === 'snapshot' && progress.matchIndex + 1 >= this.#log.firstReplicableIndex) progress.probe();
    if (progress.replicaId === this.#transferee) this.#maybeTimeoutNow(progress);
  }

  /**
   * Tracks whether the follower is on probation, which means that it may have lost entries that it acknowledged. Returns false if the
   * response must be ignored, because it is from before that probation, or announces a new one.
   */
  #counts(progress: Progress, { probation }: AppendResponse): boolean {
    if (probation === progress.probation) return true;
    if (probation === 0) return progress.end();
    // Ignore a late response that the follower sent before it learned that its probation is over.
    if (probation === progress.lastProbation) return false;
    progress.begin(probation, this.#log.lastIndex + 1);
    this.#divergence.clearVerdict(progress.replicaId);
    this.#dirty = true;
    return false;
  }

  /**
   * True if the leader must append a no-op entry for a follower on probation (one that may have lost acknowledged entries). The probation
   * ends once that entry has committed and the follower has it.
   */
  get wantsMark(): boolean {
    for (const { mark } of this.#progress.values()) if (mark > this.#log.lastIndex) return true;
    return false;
  }

  /** Notes that a follower is reachable but does not know its leader. */
  isMissedBy(id: ReplicaId): void {
    const progress = this.#progress.get(id);
    if (progress !== undefined) progress.unanswered = 0;
  }

  handleHeartbeatResponse(message: HeartbeatResponse): void {
    const progress = this.#progress.get(message.from);
    if (progress === undefined) return;
    if (!progress.awaitsAcknowledgement) progress.active = true;
    progress.answered = true;
    progress.unanswered = 0;
    if (message.check !== undefined) this.#compare(progress, message.check);
    this.#recoverLoss(progress);
    if (progress.isInTransit) progress.active = true;
    if (message.readContext > progress.readRound && message.readContext <= this.#reads.openRound) {
      progress.readRound = message.readContext;
      this.#confirmReads();
    }
  }

  /**
   * Commits the highest index that is durable on a majority, if that entry is from the current term (paper 5.4.2, hazard B05). The leader
   * itself counts only with what it has synced (hazard B04).
   */
  maybeCommit(): void {
    const index = this.#quorum.reached(this.#matchOf);
    const commit = this.#log.commitIndex;
    if (index <= commit || this.#log.termAt(index) !== this.#term) return;
    for (let at = commit + 1; at <= index; at++) this.#uncommittedBytes -= sizeAt(this.#log, at);
    this.#log.commitTo(index);
    this.#stalledTicks = 0;
    this.#dirty = true;
  }

  /** Called when more of the leader's own log has become durable. */
  persisted(): void {
    this.#stalledTicks = 0;
    this.maybeCommit();
  }

  durableOn(count: number): number {
    return this.#quorum.reachedBy(count, this.#matchOf);
  }

  read(context: number): void {
    this.#quiescence.reset();
    this.#reads.add(context);
  }

  transferTo(to: ReplicaId): boolean {
    const progress = this.#progress.get(to);
    if (progress === undefined || progress.damaged || progress.probation > 0 || !this.#isIncoming(to)) return false;
    if (this.#transferee === to) return true;
    this.#transferee = to;
    this.#transferElapsed = 0;
    this.#maybeTimeoutNow(progress);
    return true;
  }

  /**
   * Called when this replica is no longer a voter. Announces the commit index and tells the most up-to-date voter to campaign immediately.
   */
  handOffLeadership(): void {
    this.broadcastCommit();
    this.flush();
    let successor: Progress | undefined;
    for (const progress of this.#progress.values()) {
      const counts = !progress.damaged && progress.probation === 0;
      if (this.#isIncoming(progress.replicaId) && counts && progress.matchIndex > (successor?.matchIndex ?? -1)) successor = progress;
    }
    if (successor !== undefined) this.#timeoutNow(successor);
  }

  /** Sends everything that can be sent. Called once per Ready, so that the proposals since the last Ready share messages. */
  flush(): void {
    if (this.#reads.isWaiting && this.isReady) {
      this.#reads.start(this.#log.commitIndex);
      this.#confirmReads();
      if (this.#reads.openRound !== 0) this.#askForReads();
    }
    if (!this.#dirty) return;
    this.#dirty = false;
    this.hasUnsentCommit = false;
    for (const progress of this.#progress.values()) this.#replicate(progress);
    this.#broadcastsCommit = this.#options.tellsCommitsLate !== true;
  }

  /** Announces the commit index to the followers that have nothing in flight. */
  broadcastCommit(): void {
    this.#broadcastsCommit = true;
    this.#dirty = true;
  }

  /** Sends a follower the entries that the host has read from segments, as a Ready requested. */
  supply(to: ReplicaId, entries: readonly Entry[]): void {
    const progress = this.#progress.get(to);
    if (progress === undefined) return;
    progress.reading = false;
    this.#dirty = true;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      if (entry.index !== progress.nextIndex + i || this.#log.termAt(entry.index) !== entry.term) return;
    }
    for (let from = 0; from < entries.length && !progress.blocked;) {
      const page = pageOf(entries, from, this.#options.maxAppendBytes);
      if (!this.#sendAppend(progress, page)) return;
      from += page.length;
    }
  }

  /** Records that the host delivered a snapshot up to `index` to a follower. `index` is undefined if the transfer failed. */
  snapshotDone(to: ReplicaId, index: number | undefined): void {
    const progress = this.#progress.get(to);
    if (progress?.state !== 'snapshot') return;
    if (index === undefined) progress.snapshotFailed = true;
    else progress.probe(Math.min(index, this.#log.lastIndex));
    this.#dirty = true;
  }

  /**
   * Reports whether a voter is receiving a snapshot. The leader then does not step down for lack of commits: if the other voters are not a
   * majority, nothing can commit meanwhile, and a different leader would do no better. {@link #checkQuorum} still checks that a majority
   * answers.
   */
  #installs(): boolean {
    for (const { replicaId, state, snapshotFailed } of this.#progress.values())
      if (state === 'snapshot' && !snapshotFailed && this.#quorum.has(replicaId)) return true;
    return false;
  }

  /** Reports whether the replica is a voter of the incoming configuration. Only such a voter may take over. */
  #isIncoming(id: ReplicaId | 0): boolean {
    return this.#configuration.voters.some(({ replicaId }) => replicaId === id);
  }

  /**
   * Returns the index up to which a replica's log counts towards a commit. It is 0 for a replica whose log is damaged, or that is on
   * probation because it may have lost entries.
   */
  readonly #matchOf = (id: ReplicaId): number => {
    if (id === this.#options.id) return this.#log.durableIndex;
    const progress = this.#progress.get(id);
    return progress === undefined || progress.damaged || progress.probation > 0 ? 0 : progress.matchIndex;
  };

  #replicate(progress: Progress): void {
    const log = this.#log;
    if (progress.state === 'probe' && !progress.blocked && progress.nextIndex > log.lastIndex)
      progress.nextIndex -= this.#repeated(progress).length;
    while (!progress.blocked && (progress.state === 'probe' || progress.nextIndex <= log.lastIndex)) {
      if (progress.nextIndex < log.firstSendableIndex) {
        this.#requestEntries(progress);
        return;
      }
      if (!this.#sendAppend(progress, log.from(progress.nextIndex, this.#options.maxAppendBytes))) return;
    }
    // A follower with nothing in flight would otherwise learn of the commit only at the next heartbeat.
    if (progress.state !== 'replicate' || progress.inflight.count > 0 || progress.commitSent >= log.commitIndex) return;
    if (!this.#broadcastsCommit) this.hasUnsentCommit = true;
    else if (this.#sendAppend(progress, [])) progress.commitTurn = progress.lane.nextTurn;
  }

  /**
   * Returns the entry before `nextIndex`, to be sent again instead of an empty append, if the follower is not known to have it. An empty
   * append carries no chain hash, so the follower could compare only the term (hazard B29). Returns nothing if the entry has left memory,
   * because it is then committed.
   */
  #repeated({ nextIndex, matchIndex }: Progress): readonly Entry[] {
    const index = nextIndex - 1;
    return index > matchIndex && index >= this.#log.firstSendableIndex ? [this.#log.get(index) as Entry] : [];
  }

  /** Sends entries from `nextIndex` on. Returns false if the term of the preceding entry is no longer known. */
  #sendAppend(progress: Progress, entries: readonly Entry[]): boolean {
    const prevIndex = progress.nextIndex - 1;
    if (!this.#send(progress, prevIndex, entries)) return false;
    let bytes = 0;
    for (const entry of entries) bytes += entrySize(entry);
    if (entries.length > 0 || progress.state === 'probe') progress.sent(prevIndex + entries.length, bytes);
    return true;
  }

  #send(progress: Progress, prevIndex: number, entries: readonly Entry[]): boolean {
    const log = this.#log;
    const prevTerm = log.termAt(prevIndex);
    // Terms before the first replicable index may be unknown. Such a follower needs a snapshot.
    if (prevTerm === undefined) return false;
    progress.commitSent = log.commitIndex;
    this.#next.messages.push({
      type: 'append',
      from: this.#options.id,
      to: progress.replicaId,
      term: this.#term,
      prevIndex,
      prevTerm,
      commit: log.commitIndex,
      entries,
    });
    return true;
  }

  #requestEntries(progress: Progress): void {
    if (progress.nextIndex < this.#log.firstReplicableIndex) {
      this.#requestSnapshot(progress);
      return;
    }
    progress.reading = true;
    // Read as much as may be in flight, so that a follower that is far behind catches up in a few large reads.
    const { maxAppendBytes, maxInflightBytes } = this.#options;
    const availableBytes = Math.min(MAX_READ_BYTES, maxInflightBytes - progress.inflight.bytes);
    const maxBytes = progress.state === 'probe' ? maxAppendBytes : Math.max(maxAppendBytes, availableBytes);
    this.#next.reads.push({ to: progress.replicaId, fromIndex: progress.nextIndex, maxBytes });
  }

  #requestSnapshot(progress: Progress): void {
    progress.awaitSnapshot();
    this.#next.snapshots.push({ to: progress.replicaId });
  }

  /**
   * Sends again if an append or its answer was lost. In the probe state it repeats the probe. In the replicate state it repeats the last
   * entry, which the follower rejects if anything before it is missing.
   *
   * If the batches to the follower's broker are numbered, the numbers show the loss. Otherwise a loss is assumed if the follower answers
   * heartbeats but has acknowledged nothing since its last answer.
   */
  #recoverLoss(progress: Progress): void {
    const quiet = !progress.acknowledged;
    progress.acknowledged = false;
    if (progress.state === 'probe') this.#dirty = true;
    if (progress.lane.isNumbered ? !progress.hasLost : !(progress.state === 'probe' || (quiet && progress.inflight.count > 0))) return;
    progress.losses++;
    progress.askedTurn = progress.lane.nextTurn;
    const last = this.#repeated(progress);
    if (progress.state === 'probe') progress.paused = false;
    else this.#send(progress, progress.nextIndex - 1 - last.length, last);
  }

  /** Reports whether the uncommitted entries wait only for answers that are on their way. */
  #waitsForLanes(): boolean {
    const willHave = (progress: Progress | undefined) => progress?.isInTransit === true || progress?.matchIndex === this.#log.lastIndex;
    if (!this.followers.some(({ isInTransit }) => isInTransit)) return false;
    return this.#quorum.holds((id) => id === this.#options.id || willHave(this.#progress.get(id)));
  }

  /**
   * Sends the heartbeats that confirm leadership for a ReadIndex round. They travel on the connection for appends, which may be slow, so
   * the periodic heartbeats on their own connection continue too.
   */
  #askForReads(): void {
    const check = this.#divergence.nextCheck(false);
    for (const progress of this.#progress.values()) this.#sendHeartbeat(progress, this.#reads.openRound, check);
  }

  /**
   * Sends the periodic heartbeats, or the last ones before the group quiesces. If a ReadIndex round is unconfirmed, they repeat its request
   * to the followers that may have missed it.
   */
  #broadcastHeartbeat(quiescence?: QuiescenceMode): void {
    this.#heartbeatElapsed = 0;
    const check = this.#divergence.nextCheck(quiescence !== undefined);
    for (const progress of this.#progress.values()) {
      const readContext = progress.isAskedToConfirm ? 0 : this.#reads.openRound;
      const isDue = quiescence === undefined ? readContext > 0 || progress.isDue : !this.#quiescence.isAway(progress);
      progress.unanswered++;
      if (isDue) this.#sendHeartbeat(progress, readContext, check, quiescence);
    }
  }

  #sendHeartbeat(progress: Progress, readContext: number, check: LogCheck | undefined, quiescence?: QuiescenceMode): void {
    const commit = Math.min(progress.matchIndex, this.#log.commitIndex);
    const verdict = this.#divergence.verdictOn(progress.replicaId);
    const sentCheck = check !== undefined && progress.matchIndex >= check.index ? check : undefined;
    const over = progress.over(this.#log.commitIndex);
    if (over > 0) progress.probationEndSent = true;
    if (readContext > 0) progress.readTurn = progress.lane.nextTurn;
    const heartbeat: HeartbeatRequest = {
      type: 'heartbeat',
      from: this.#options.id,
      to: progress.replicaId,
      term: this.#term,
      commit,
      readContext,
      quiesce: quiescence !== undefined,
      check: verdict ?? sentCheck,
      verdict: verdict !== undefined,
      over,
    };
    this.#next.messages.push(quiescence === 'steady' ? { ...heartbeat, steady: true } : heartbeat);
  }

  /**
   * Returns the mode in which the group can quiesce now, if any. A group in a joint configuration never does, because it must leave that
   * configuration soon.
   */
  #tickQuiescence(): QuiescenceMode | undefined {
    const { lastIndex, commitIndex, durableIndex, configurationIndex } = this.#log;
    const isChanging = this.#quorum.isJoint || configurationIndex > commitIndex || this.#transferee !== 0;
    const isAsking = this.#reads.isWaiting || this.#reads.openRound !== 0 || this.#divergence.isDisputed;
    return this.#quiescence.tick({
      progress: this.#progress,
      quorum: this.#quorum,
      isSettled: this.isReady && !isChanging && !isAsking,
      hasLearners: this.#configuration.learners.length > 0,
      finalIndex: commitIndex === lastIndex && durableIndex === lastIndex ? lastIndex : undefined,
    });
  }

  #compare(progress: Progress, response: LogCheck): void {
    this.#divergence.handleResponse(progress.replicaId, response, this.#quorum);
    for (const other of this.#progress.values()) other.damaged = this.#divergence.verdictOn(other.replicaId) !== undefined;
  }

  #checkQuorum(): boolean {
    this.#checkElapsed = 0;
    for (const progress of this.#progress.values()) progress.active ||= progress.isInTransit;
    const active = this.#quorum.holds((id) => id === this.#options.id || this.#progress.get(id)?.active === true);
    for (const progress of this.#progress.values()) {
      progress.active = false;
      if (progress.state === 'snapshot' && progress.snapshotFailed) this.#requestSnapshot(progress);
      if (!progress.reading) continue;
      // The host has not delivered the entries that it was to read from segments for this follower within an election timeout, so request
      // them again.
      progress.reading = false;
      this.#dirty = true;
    }
    return active;
  }

  #confirmReads(): void {
    const newest = this.#reads.openRound;
    const confirmed = this.#quorum.reached((id) => (id === this.#options.id ? newest : (this.#progress.get(id)?.readRound ?? 0)));
    this.#reads.confirm(confirmed, this.#next.readStates);
  }

  #maybeTimeoutNow(progress: Progress): void {
    if (progress.matchIndex >= this.#log.lastIndex) this.#timeoutNow(progress);
  }

  #timeoutNow(progress: Progress): void {
    this.#next.messages.push({ type: 'timeoutNow', from: this.#options.id, to: progress.replicaId, term: this.#term });
  }
}

/** Returns the entries starting at `from` that fit in one message, and at least one. */
function pageOf(entries: readonly Entry[], from: number, maxBytes: number): readonly Entry[] {
  let bytes = 0;
  let to = from;
  for (; to < entries.length; to++) {
    bytes += entrySize(entries[to] as Entry);
    if (bytes > maxBytes && to > from) break;
  }
  return from === 0 && to === entries.length ? entries : entries.slice(from, to);
}

function sizeAt(log: RaftLog, index: number): number {
  const entry = log.get(index);
  return entry === undefined ? 0 : entrySize(entry);
}
