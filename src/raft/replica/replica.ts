/**
 * One replica of a Raft group: its core, its log and its owner. The turn loop (ready-loop.ts) drives it.
 *
 * A turn has two halves. `take` collects the core's Ready, whose messages and writes go out together with those of all other groups.
 * `deliver` then notifies the owner, in log order: leadership, truncation, appended entries, committed entries, confirmed reads. An owner
 * therefore cannot delay a message or a flush.
 */

import { must } from '../../base/assert.ts';
import { release, retain } from '../../base/counted-buffers.ts';
import type { Clock } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId, GroupKey, ReplicaId } from '../../base/ids.ts';
import { NONE } from '../../base/lists.ts';
import { membersOf } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration, Proposal } from '../../entry/types.ts';
import type { PartitionLog } from '../../storage/types.ts';
import type { Members } from '../core/membership.ts';
import { isMajority } from '../core/quorum.ts';
import type { RaftCore } from '../core/raft.ts';
import type { Message, Ready } from '../core/types.ts';
import type { Flush } from '../loop/flush.ts';
import type { RaftHostSettings } from '../settings.ts';
import type { CoreOptions, Leadership, Replica, ReplicaDescription, ReplicaOptions, ReplicaOwner, TransferOptions } from '../types.ts';
import type { Deadlines } from '../wait.ts';
import { BrokerLookup, memberBroker } from './broker-lookup.ts';
import { describeReplica } from './describe.ts';
import { closedHere, ledByOther, notAnotherVoter, notLeader, wentDown } from './errors.ts';
import { InSyncTracker } from './in-sync.ts';
import { LeaderRequests } from './leader-requests.ts';

/** What a replica needs from the host that runs it. */
export interface ReplicaHost {
  readonly settings: RaftHostSettings;
  readonly deadlines: Deadlines & Pick<Clock, 'monotonicMs'>;
  /** The time for which the host has been running, up to the last tick. Long pauses of the process are left out. */
  readonly runningMs: number;
  /** Schedules the replica for the next turn of the Raft loop, which handles its pending messages and writes. */
  schedule(replica: RaftReplica): void;
  /** Runs `inputs` and ends the process if it throws. Use it for work that no caller awaits, whose errors would be lost. */
  guard(inputs: () => void): void;
  isAlive(broker: BrokerId): boolean;
  /** Reports whether the broker's disk keeps up. Also works for this broker. */
  isDiskFresh(broker: BrokerId): boolean;
  /** True if the disk of this or any other broker stalls. */
  readonly someDiskStalls: boolean;
  /** True if a local flush has been waiting for an election timeout. Work that needs the disk, such as voting, must not start. */
  readonly diskStalls: boolean;
  /** Called when a replica that had lost its log again has everything that it could have acknowledged, so that its probation ends. */
  probationOver(replica: RaftReplica): void;
  /** Called when the replica stops taking part because its log is damaged. */
  quarantined(replica: RaftReplica, reason: string): void;
  /** Describes the corruption in a group's local segments. Returns undefined if none is known. */
  damageOf(group: GroupKey): string | undefined;
  /** Reports whether the disk is so far behind that proposals must be refused. */
  diskIsBehind(): boolean;
}

/** A replica with corrupt segments lets the others campaign first. Its clock runs this many times slower. */
const DAMAGED_TICK_DIVISOR = 4;
const BUSY_MS = 10_000;

/** Shared empty values. There are thousands of groups, so state that most never need is shared or allocated lazily. */
const NOBODY: ReadonlySet<ReplicaId> = new Set();
const NOTHING = Promise.resolve();

/**
 * Implements {@link Replica} around a RaftCore. Every input goes to the core and schedules the replica in the Raft loop. {@link deliver}
 * then reports the results to the owner (the partition or state machine that uses the log). The replica is *paused* while a snapshot
 * replaces its log and core, *quarantined* once its log is known to be damaged, and *closed* for good after {@link close}.
 */
export class RaftReplica implements Replica {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  /** True for an internal topic, whose groups elect a leader before others when a broker fails. */
  readonly internal: boolean;
  readonly options: CoreOptions;
  /** The log and the core are replaced when a snapshot is installed. */
  log: PartitionLog;
  core: RaftCore;
  /** True while a snapshot replaces the log. Messages are dropped, as a network might drop them, and ticks are ignored. */
  paused = false;
  /** Resolves once no snapshot is being installed. It never rejects. */
  installing: Promise<unknown> = NOTHING;
  /** True while the replica waits for its turn in the loop, which sets and clears it. */
  scheduled = false;
  /**
   * The newest write to the write-ahead log that is in flight for this replica. The loop sets it. Responses must wait for it, even if their
   * own Ready has nothing to persist.
   */
  lastFlush: Flush<RaftReplica> | undefined;
  closed = false;
  irreparable: string | undefined;
  /** True if the last {@link release} had to keep entries in memory that the log no longer needs, for example for a slow follower. */
  keepsReleasable = false;
  /** The followers with a catch-up read queued or in flight. Managed by catch-up.ts. */
  reading: ReadonlySet<ReplicaId> = NOBODY;

  readonly #host: ReplicaHost;
  readonly #owner: ReplicaOwner;
  #leadership: Leadership;
  /** The last announced leader. `leadership` omits it if its broker is unknown. */
  #announcedLeader: ReplicaId | 0 = 0;
  /** The owner (the partition or state machine) has been notified of the appended entries up to this index. */
  #appendedIndex: number;
  #progressed = false;
  #isCommitting = false;
  readonly #brokers = new BrokerLookup();
  #configuration: Configuration | undefined;
  #configuredAtMs = 0;
  /** The pending reads and leadership transfers. Created on first use and then kept, so that read round numbers are never reused. */
  #calls: LeaderRequests | undefined;
  pacesLearners = false;
  #quarantined: string | undefined;
  #skippedTicks = 0;
  #onProbation: boolean;
  #heldVote: Message | undefined;
  /** The followers whose last response said that a consumer reads from them. */
  #readFollowers = NOBODY;
  #appendedAtMs = Number.NEGATIVE_INFINITY;
  readonly #inSync = new InSyncTracker();

  constructor({ owner, ...options }: ReplicaOptions, core: RaftCore, log: PartitionLog, host: ReplicaHost) {
    this.options = options;
    this.group = options.group;
    this.replicaId = options.replicaId;
    this.internal = options.internal ?? false;
    this.log = log;
    this.#watch(log);
    this.core = core;
    this.#host = host;
    this.#appendedIndex = log.lastIndex;
    this.#onProbation = core.probation > 0;
    this.#leadership = { role: 'follower', term: core.term, leader: undefined, ready: false };
    this.#configured();
    this.#owner = owner(this);
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  get configuration(): Configuration {
    return this.core.configuration;
  }

  get configurationIndex(): number {
    return this.core.configurationIndex;
  }

  get lastIndex(): number {
    return this.core.lastIndex;
  }

  get nextOffset(): number {
    return this.core.lastNextOffset;
  }

  get commitIndex(): number {
    return this.core.commitIndex;
  }

  get durableIndex(): number {
    return this.core.durableIndex;
  }

  get quarantined(): string | undefined {
    return this.#quarantined;
  }

  get hasDiverged(): boolean {
    const { damage, lastIndex } = this.core;
    return damage !== undefined && damage.index <= lastIndex;
  }

  get onProbation(): boolean {
    return this.core.probation > 0;
  }

  /** Describes the corruption in the replica's segments. Undefined if none is known. */
  get damage(): string | undefined {
    return this.#host.damageOf(this.group);
  }

  get quiesced(): boolean {
    return this.core.quiesced;
  }

  /** True if an entry was appended lately. */
  get isBusy(): boolean {
    return this.#host.runningMs - this.#appendedAtMs < BUSY_MS;
  }

  /** True if a candidate's pre-vote is kept, to be answered again if the leader turns out to be down ({@link #holdVote}). */
  get holdsVote(): boolean {
    return this.#heldVote !== undefined;
  }

  /** True if somebody reads from one of the followers, which must then hear of commits soon. */
  get isReadElsewhere(): boolean {
    return this.#readFollowers.size > 0;
  }

  /** The leader's broker, or undefined if the leader or its broker is unknown. */
  get leaderBroker(): BrokerId | undefined {
    return this.core.leader === 0 ? undefined : this.brokerOf(this.core.leader);
  }

  /** True when a voter or learner of the group is on the broker. */
  isMember(broker: BrokerId): boolean {
    return membersOf(this.core.configuration).some(({ brokerId }) => brokerId === broker);
  }

  /** True when the replica is a voter or learner of the group. */
  hasMember(replicaId: ReplicaId): boolean {
    return this.#memberBroker(replicaId) !== undefined;
  }

  /**
   * Whether the entry at `index` is sent to this follower at the slow background rate. That applies to a learner's entries from before the
   * current configuration. See {@link pacesLearners}.
   */
  isPaced(follower: ReplicaId, index: number): boolean {
    if (!this.pacesLearners || index >= this.core.configurationIndex) return false;
    return this.core.configuration.learners.some(({ replicaId }) => replicaId === follower);
  }

  durableOn(count: number): number {
    return this.core.durableOn(count);
  }

  inSync(index = 0): readonly BrokerId[] {
    return this.core.role === 'leader' ? this.#inSync.voters(this.core, (broker) => this.#host.isAlive(broker), index) : [];
  }

  /**
   * Whether a follower is not in sync, other than on the brokers to ignore. A follower whose broker is down is silent, and so not in sync.
   */
  isDegraded(ignores: (broker: BrokerId) => boolean): boolean {
    return this.core.progress().some((follower) => !this.#inSync.has(follower) && !ignores(follower.brokerId));
  }

  propose(proposal: Proposal, isUrgent = false): { readonly index: number; readonly term: number; readonly nextOffset: number } {
    this.#requireLeader();
    if (!isUrgent && this.#host.diskIsBehind()) {
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'The disk cannot keep up with the produce rate. Send again later.');
    }
    const { firstIndex, term } = this.core.propose([proposal]);
    retain(proposal.payload);
    this.#host.schedule(this);
    this.#notifyAppended(
      must(this.core.entriesBetween(this.#appendedIndex + 1, this.core.lastIndex), 'what was just proposed is in memory'),
    );
    return { index: firstIndex, term, nextOffset: this.core.lastNextOffset };
  }

  async readIndex(signal: AbortSignal): Promise<number> {
    this.#requireLeader();
    return await this.#requests().read(signal, (context) => {
      this.core.readIndex(context);
      this.#host.schedule(this);
    });
  }

  async transferLeadership(to: ReplicaId, signal: AbortSignal, { anyLeader = false }: TransferOptions = {}): Promise<void> {
    this.#requireLeader();
    const broker = this.brokerOf(to);
    if (broker !== undefined && !this.#host.isAlive(broker)) throw wentDown(this.group, broker);
    if (!this.beginTransfer(to)) throw notAnotherVoter(this.group, to);
    await this.#requests().transfer(to, anyLeader, signal);
  }

  changeMembers(target: Members): number {
    this.#requireLeader();
    if (this.core.isReady) this.#inSync.requireMajority(this.core, (broker) => this.#host.isAlive(broker), target.voters);
    const index = this.core.proposeMembers(target);
    this.#host.schedule(this);
    return index;
  }

  campaign(): void {
    if (this.paused) return;
    this.core.campaign();
    this.#host.schedule(this);
  }

  describe(): ReplicaDescription {
    this.#configured();
    const description = describeReplica(this, this.#host.deadlines.monotonicMs() - this.#configuredAtMs);
    return { ...description, quiesced: this.quiesced && this.#host.runningMs - this.#appendedAtMs >= this.#host.settings.quiesceAfterMs };
  }

  /** Handles a peer's message. Drops it if it is for another replica, or does not come from the sending member's broker (hazard B14). */
  receive(from: BrokerId, message: Message): void {
    if (message.to !== this.replicaId || this.paused) return;
    // Voting needs the disk. While that stalls, promise no vote and start no campaign, which would only raise the term.
    if (this.#host.diskStalls && (message.type === 'timeoutNow' || (message.type === 'vote' && message.pre))) return;
    const known = this.#memberBroker(message.from);
    if (known !== undefined && known !== from) return;
    if (known === undefined) this.#brokers.learn(message.from, from);
    if (message.type === 'appendResponse') this.#responded(message.from, message.unread !== true);
    this.#holdVote(message);
    if (message.type === 'append' || message.type === 'pullResponse') for (const { payload } of message.entries) retain(payload);
    this.core.step(message);
    this.#host.schedule(this);
  }

  #responded(follower: ReplicaId, isRead: boolean): void {
    this.#progressed = true;
    if (this.#readFollowers.has(follower) === isRead) return;
    this.#readFollowers = new Set(isRead ? [...this.#readFollowers, follower] : [...this.#readFollowers].filter((id) => id !== follower));
  }

  /**
   * Returns the message to send. If no consumer reads from this replica, an append response gets the flag `unread`, so that the leader may
   * delay telling it of commits.
   */
  withReaders(message: Message): Message {
    if (message.type !== 'appendResponse' || this.#owner.hasReaders !== false) return message;
    // Copy the fields by name, because a spread that adds a field is many times slower.
    const { type, from, to, term, rejected, matchIndex, rejectedIndex, hintIndex, hintTerm, probation } = message;
    return { type, from, to, term, rejected, matchIndex, rejectedIndex, hintIndex, hintTerm, probation, unread: true };
  }

  /**
   * Wakes a quiesced leader that has lost a message, or whose connections have stalled. Returns true while it must be checked again. See
   * RaftCore.checkLanes.
   */
  checkLanes(): boolean {
    const isWaiting = this.core.checkLanes();
    if (!this.core.quiesced || this.core.hasReady()) this.#host.schedule(this);
    return isWaiting || this.scheduled;
  }

  /** Called when a write of this replica is durable. */
  persisted(token: number): void {
    this.#progressed = true;
    this.core.persisted(token);
    this.#host.schedule(this);
  }

  /** Announces the commit index to followers that are not being sent anything else. */
  broadcastCommit(): void {
    this.core.broadcastCommit();
    this.#host.schedule(this);
  }

  /** Wakes the group if it is quiesced. */
  wake(): void {
    this.core.wake();
    this.#host.schedule(this);
  }

  /**
   * Called when a broker is down. Leadership transfers to it fail. If it led this group, an election begins. A quiesced
   * leader wakes to check its quorum if it may have lost its majority. Otherwise it stays quiesced without that member.
   */
  peerDown(broker: BrokerId): void {
    this.#calls?.rejectTransfers(
      (to) => this.brokerOf(to) === broker,
      () => wentDown(this.group, broker),
    );
    for (const follower of this.core.progress()) if (follower.brokerId === broker) follower.lose();
    if (this.core.leader !== this.replicaId && this.leaderBroker === broker) this.#orphaned();
    else if (this.core.quiesced && this.core.role === 'leader' && this.isMember(broker) && !this.#isMajorityAlive) this.core.wake();
    else return;
    this.#host.schedule(this);
  }

  #orphaned(): void {
    const held = this.#heldVote;
    this.#heldVote = undefined;
    this.core.leaderUnreachable();
    if (held !== undefined) this.core.step(held);
  }

  /**
   * Keeps a pre-vote request that arrives while this replica still has a leader, so that it can be answered again if that leader turns out
   * to be down. The candidate may have noticed the failure slightly earlier, and would otherwise retry only after an election timeout. The
   * request is dropped when the leader is heard again.
   */
  #holdVote(message: Message): void {
    const { leader, role } = this.core;
    if (message.type === 'vote' && message.pre && role === 'follower' && leader !== 0) this.#heldVote = message;
    else if (message.from === leader) this.#heldVote = undefined;
  }

  /** Called when a broker becomes reachable. If no leader is known, there may now be a majority to elect one. */
  peerUp(broker: BrokerId): void {
    if (this.core.leader !== 0 || !this.core.configuration.voters.some(({ brokerId }) => brokerId === broker)) return;
    this.core.peerReachable();
  }

  /**
   * Tells the owner (the partition or state machine) of the entries that were recovered from the write-ahead log and are not in segments
   * yet, as if they had just been appended.
   */
  recovered(tail: readonly Entry[]): void {
    this.#notifyAppended(tail);
  }

  /** Begins a transfer that nobody waits for. Returns false if `to` cannot take over. */
  beginTransfer(to: ReplicaId): boolean {
    if (!this.core.transferLeadership(to)) return false;
    this.#host.schedule(this);
    return true;
  }

  /** Supplies entries that the core requested for a lagging follower. The array is empty if they could not be read. */
  supply(to: ReplicaId, entries: readonly Entry[]): void {
    if (this.closed) return;
    this.#host.guard(() => this.core.supplyEntries(to, entries));
    this.#host.schedule(this);
  }

  /**
   * Advances the core by one tick. While the disk stalls, a replica that is not the leader gets no ticks, because its campaign could not
   * succeed.
   */
  tick(): void {
    if (this.paused) return;
    const leads = this.core.role === 'leader';
    if (!leads && this.damage !== undefined && ++this.#skippedTicks % DAMAGED_TICK_DIVISOR !== 0) return;
    if (leads || !this.#host.diskStalls) this.core.tick(leads && this.#host.someDiskStalls && this.#disksStall());
    this.release();
    if (this.core.hasReady()) this.#host.schedule(this);
  }

  /** Drops entries from the core's memory once the log has written or copied them. Returns false if some of them had to be kept. */
  release(): boolean {
    const { releasableIndex, firstReplicableIndex } = this.log;
    const dropped = this.core.release(releasableIndex, firstReplicableIndex);
    // Free only the payloads of batches, because the log keeps those of some other kinds of entries.
    if (this.#owner.keepsNoPayloads) for (const { kind, payload } of dropped) if (kind === EntryKind.batch) release(payload);
    this.keepsReleasable = this.core.entriesBetween(releasableIndex, releasableIndex) !== undefined;
    return !this.keepsReleasable;
  }

  /** Reports the outcome of a follower's snapshot. `index` is undefined if the transfer failed. */
  snapshotDone(to: ReplicaId, index: number | undefined): void {
    if (this.closed) return;
    this.#host.guard(() => this.core.snapshotDone(to, index));
    this.#host.schedule(this);
  }

  /** Returns true if the log has the last entry of an offered snapshot, so that the snapshot is not needed. */
  hasCommitted(index: number, term: number): boolean {
    if (!this.core.hasCommitted(index, term)) return false;
    this.#host.schedule(this);
    return true;
  }

  /**
   * Reports whether a snapshot that ends in this term may replace the log now. A leader or candidate needs none. The replica's term must be
   * at least the log's last term.
   */
  mayInstall(lastTerm: number): boolean {
    const { role, term } = this.core;
    return !this.closed && this.#quarantined === undefined && role !== 'leader' && role !== 'candidate' && term >= lastTerm;
  }

  /** Continues with a new core and log after a snapshot was installed. */
  async replace(core: RaftCore, log: PartitionLog): Promise<void> {
    this.core = core;
    this.log = log;
    this.#watch(log);
    this.#appendedIndex = log.lastIndex;
    this.#calls?.rejectAll(this.#notLeader());
    if (!this.closed) await this.#owner.restored();
  }

  /** Samples the commit index that followers must reach to be in sync. Called once per lag interval. */
  sampleLag(): void {
    this.#inSync.sample(this.core);
  }

  /** Returns the broker that a replica's messages go to. If it is unknown, returns undefined and the message is dropped. */
  brokerOf(replicaId: ReplicaId): BrokerId | undefined {
    return this.#memberBroker(replicaId) ?? this.#brokers.learned(replicaId);
  }

  /**
   * Notifies the owner (the partition or state machine) of a Ready's results, in log order. The Raft loop calls it after it has sent that
   * Ready's messages and begun its write.
   */
  deliver(ready: Ready | undefined): void {
    this.#calls?.closeRound();
    if (this.#hasOtherLeadership) this.#notifyLeadership();
    this.#watchDamage();
    this.#watchProbation();
    const persist = ready?.persist;
    if (persist?.truncateTo !== undefined && persist.truncateTo < this.#appendedIndex) {
      const first = persist.entries[0];
      this.#appendedIndex = persist.truncateTo;
      this.#owner.truncated(persist.truncateTo, first === undefined ? this.core.lastNextOffset : first.nextOffset - first.recordCount);
    }
    if (persist !== undefined) this.#notifyAppended(persist.entries);
    if (ready !== undefined) this.#commit(ready);
    this.#notifyReady();
    for (const { context, index } of ready?.readStates ?? NONE) this.#calls?.confirmed(context, index);
    if (this.#progressed) {
      this.#progressed = false;
      if (this.core.role === 'leader') this.#owner.progressed();
    }
  }

  /** Stops taking part and rejects all pending calls. */
  close(): void {
    this.closed = true;
    this.#calls?.rejectAll(closedHere(this.group));
  }

  #watchProbation(): void {
    if (!this.#onProbation || this.core.probation > 0) return;
    this.#onProbation = false;
    this.#host.probationOver(this);
  }

  #watchDamage(): void {
    const { damage } = this.core;
    if (damage === undefined || this.#quarantined !== undefined) return;
    this.#quarantined = this.hasDiverged
      ? `its log differs from that of a majority of the voters, at index ${damage.index} or before`
      : `it acknowledged entry ${damage.index} but has entries only up to ${this.core.lastIndex}: the end of its write-ahead log was lost`;
    this.#host.quarantined(this, this.#quarantined);
  }

  /** Reports whether a majority of the voters is reachable, but no majority has disks that keep up. */
  #disksStall(): boolean {
    return this.#isMajorityAlive && !isMajority(this.configuration, ({ brokerId }) => this.#host.isDiskFresh(brokerId));
  }

  get #isMajorityAlive(): boolean {
    return isMajority(this.configuration, ({ brokerId }) => this.#host.isAlive(brokerId));
  }

  #commit(ready: Ready): void {
    if (ready.committed.length === 0) return;
    this.#isCommitting = true;
    this.log.append(ready.committed);
    this.#owner.apply(ready.committed);
    this.#isCommitting = false;
    this.release();
  }

  /**
   * Drops entries from memory whenever the log reports that it no longer needs them. That is skipped during a commit, because the log may
   * copy entries as soon as it gets them, before the partition or state machine has read them.
   */
  #watch(log: PartitionLog): void {
    log.onReleasable = () => this.#isCommitting || this.release();
  }

  #notifyAppended(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined || last.index <= this.#appendedIndex) return;
    const first = entries[0];
    const fresh =
      first !== undefined && first.index > this.#appendedIndex ? entries : entries.filter((entry) => entry.index > this.#appendedIndex);
    this.#appendedIndex = last.index;
    this.#appendedAtMs = this.#host.runningMs;
    this.#owner.appended(fresh);
  }

  /**
   * Whether the role, term or leader differs from what was last announced. It is separate from `#notifyLeadership` because it runs in every
   * turn of the loop, and each call of that method allocates memory for a closure.
   */
  get #hasOtherLeadership(): boolean {
    const { role, term, leader } = this.core;
    return role !== this.#leadership.role || term !== this.#leadership.term || leader !== this.#announcedLeader;
  }

  /** Announces a change of role, term or leader. A new leader is not ready. {@link #notifyReady} follows once its no-op has committed. */
  #notifyLeadership(): void {
    const { role, term, leader: leaderId } = this.core;
    const before = this.#leadership;
    this.#announcedLeader = leaderId;
    const brokerId = leaderId === 0 ? undefined : this.brokerOf(leaderId);
    const leader = leaderId === 0 || brokerId === undefined ? undefined : { replicaId: leaderId, brokerId };
    const ready = before.ready && role === 'leader' && term === before.term;
    this.#leadership = { role, term, leader, ready };
    const deposed = before.role === 'leader' && (role !== 'leader' || term !== before.term);
    if (deposed) this.#calls?.leadershipLost(this.#notLeader());
    if (leaderId !== 0) this.#calls?.elected(leaderId, () => ledByOther(this.group, this.leaderBroker));
    if (role === 'leader' && term !== before.term) this.#inSync.begin(this.core);
    if (role !== 'leader') this.#readFollowers = NOBODY;
    this.#owner.leadershipChanged(this.#leadership);
  }

  #notifyReady(): void {
    if (this.#leadership.role !== 'leader' || this.#leadership.ready || !this.core.isReady) return;
    this.#leadership = { ...this.#leadership, ready: true };
    this.#owner.leadershipChanged(this.#leadership);
  }

  #requests(): LeaderRequests {
    this.#calls ??= new LeaderRequests(this.group, this.#host);
    return this.#calls;
  }

  /**
   * Throws NOT_LEADER_OR_FOLLOWER unless this replica leads, and its owner (the partition or state machine) has been notified of this
   * leadership and everything before it. Otherwise the owner's next proposal would build on a state that it does not know.
   */
  #requireLeader(): void {
    if (this.closed || this.core.role !== 'leader' || this.#leadership.role !== 'leader' || this.#leadership.term !== this.core.term) {
      throw this.#notLeader();
    }
  }

  #notLeader(): FlotillaError {
    return notLeader(this.group, this.#leadership.leader?.brokerId);
  }

  #configured(): Configuration {
    const { configuration } = this.core;
    if (this.#configuration !== configuration) {
      this.#configuration = configuration;
      this.#configuredAtMs = this.#host.deadlines.monotonicMs();
    }
    return configuration;
  }

  #memberBroker(replicaId: ReplicaId): BrokerId | undefined {
    return memberBroker(this.#configured(), replicaId);
  }
}
