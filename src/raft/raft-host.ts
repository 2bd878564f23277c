/**
 * The Raft host runs all of a broker's Raft groups on one turn loop, with one write-ahead log, and one stream and one heartbeat per peer.
 * README.md explains how the parts fit together.
 */

import { assert } from '../base/assert.ts';
import { release } from '../base/counted-buffers.ts';
import type { Environment, Logger } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { type BrokerId, type DirectoryId, formatGroupKey, type GroupKey, METADATA_GROUP, type ReplicaId } from '../base/ids.ts';
import { NONE } from '../base/lists.ts';
import { ByteRateLimiter } from '../base/rate-limiter.ts';
import type { Checksums } from '../storage/payload.ts';
import type { LogSettings, OpenedLog, Storage, SuccessorGroup } from '../storage/types.ts';
import { areEntriesIntact, DAMAGED_ENTRY, verifyFrame, withChecksums } from './frames/checksums.ts';
import { decodeNumberedFrame, type GroupMessage } from './frames/codec.ts';
import { Inbox } from './frames/inbox.ts';
import { Lanes } from './frames/lanes.ts';
import { Outbox } from './frames/outbox.ts';
import { HandOvers } from './liveness/hand-overs.ts';
import { decodeHeartbeat, type NodeHeartbeat } from './liveness/heartbeat-codec.ts';
import { Heartbeats } from './liveness/heartbeats.ts';
import { Outages } from './liveness/outages.ts';
import { Quiescence } from './liveness/quiescence.ts';
import { SmallWriters } from './liveness/small-writers.ts';
import { StallDetector } from './liveness/stall-detector.ts';
import { Starts } from './liveness/starts.ts';
import { CatchUp } from './loop/catch-up.ts';
import { FollowerWindows } from './loop/follower-windows.ts';
import { LateCommits } from './loop/late-commits.ts';
import { ReadyLoop } from './loop/ready-loop.ts';
import { Ticker } from './loop/ticker.ts';
import { REPAIR_MAGIC } from './repair/codec.ts';
import { Repairs } from './repair/repairs.ts';
import { CoreFactory } from './replica/core-factory.ts';
import { isLeaderless } from './replica/describe.ts';
import { RaftReplica, type ReplicaHost } from './replica/replica.ts';
import type { RaftHostSettings } from './settings.ts';
import { installSnapshot, type SnapshotInstallOptions } from './snapshot/install.ts';
import { SnapshotTransfer } from './snapshot/transfer.ts';
import type {
  DiskSpaceLevel,
  Lane,
  MakeCore,
  Peer,
  PeerTransport,
  RaftHost,
  RepairStatistics,
  Replica,
  ReplicaOptions,
  TransferCounts,
} from './types.ts';
import { waitAtMost } from './wait.ts';

export interface RaftHostOptions extends Checksums {
  readonly environment: Environment;
  /** Only this host may use the storage's write-ahead log. The caller closes the storage after {@link RaftHost.stop}. */
  readonly storage: Storage;
  /** The host starts the transport, and closes it when it stops. */
  readonly transport: PeerTransport;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  /** Identifies this process. It differs for each process that runs on the data directory, and must be below 2^53. */
  readonly incarnation: number;
  readonly log: Logger;
  readonly settings: RaftHostSettings;
  /** Creates a substitute core, such as one that traces its actions. Default: a plain RaftCore. */
  readonly makeCore?: MakeCore | undefined;
  /** Called once if storage fails or an invariant is broken (hazard B25). It must end the process. Nothing runs or is answered after it. */
  readonly fatal: (error: unknown) => void;
  /**
   * Called when a local replica stops taking part because a majority of the voters has a different log (hazard B29). It must be replaced.
   */
  readonly quarantined?: (group: GroupKey, replicaId: ReplicaId, reason: string) => void;
}

/** Creates the host, and starts the transport and the ticks. */
export function createRaftHost(options: RaftHostOptions): RaftHost {
  return new GroupHost(options);
}

/**
 * Implements {@link RaftHost}: builds the loop, the liveness trackers, and the snapshot and repair components, and routes frames and events
 * between them. A group is opening, open or closing, and is open at most once. A group that is opened again waits for its earlier close.
 * Nothing opens after `stop`.
 */
class GroupHost implements RaftHost, ReplicaHost {
  readonly settings: RaftHostSettings;
  readonly deadlines: Environment;
  readonly smallWriters = new SmallWriters();
  readonly #options: RaftHostOptions;
  readonly #sender: Pick<PeerTransport, 'send'>;
  readonly #cores: CoreFactory;
  readonly #stallDetector: StallDetector;
  readonly #heartbeats: Heartbeats;
  readonly #quiescence: Quiescence;
  readonly #loop: ReadyLoop;
  readonly #lanes: Lanes;
  readonly #outbox: Outbox;
  readonly #handOvers: HandOvers;
  /**
   * The timers that tell followers of commits with a delay. `read` has a short delay, for groups in which a consumer reads from a follower.
   * `unread` has a long one, for all other groups.
   */
  readonly #commits: { readonly read: LateCommits; readonly unread: LateCommits };
  readonly #catchUp: CatchUp;
  readonly #snapshots: SnapshotTransfer;
  readonly #repairs: Repairs;
  readonly #replicas = new Map<GroupKey, RaftReplica>();
  readonly #opening = new Set<GroupKey>();
  readonly #closing = new Map<GroupKey, Promise<void>>();
  readonly #marking = new WeakMap<RaftReplica, Promise<void>>();
  readonly #inbox = new Inbox({
    replica: (group) => this.#replicas.get(group),
    isFull: () => this.pendingDiskBytes > this.settings.maxPendingAppendBytes,
    hasNoRoom: () => this.#stallDetector.room === 'none',
  });
  readonly #starts: Starts;
  readonly #outages: Outages;
  readonly #ticker: Ticker;
  #stopped = false;
  #stopping: Promise<void> | undefined;

  constructor(options: RaftHostOptions) {
    const { environment, storage, transport, brokerId, incarnation, log, settings, fatal } = options;
    this.#options = options;
    this.#sender = withChecksums(transport, options);
    this.settings = settings;
    this.deadlines = environment;
    this.#lanes = new Lanes(settings, environment);
    this.#cores = new CoreFactory(options, (broker) => !this.isAlive(broker), this.#lanes.to);
    this.#stallDetector = new StallDetector(settings, storage.wal);
    const isAlive = (broker: BrokerId) => this.isAlive(broker);
    this.#quiescence = new Quiescence(brokerId, isAlive);
    this.#heartbeats = new Heartbeats({
      transport: this.#sender,
      clock: environment,
      incarnation,
      intervalMs: settings.heartbeatMs,
      timeoutMs: settings.heartbeatTimeoutMs,
      groups: () => this.#replicas.size,
      peerDown: (broker, isReplaced) => this.#peerDown(broker, isReplaced),
      peerUp: (broker) => this.#peerUp(broker),
      quiescedWith: (broker) => this.#quiescence.ledWith(broker),
    });
    const throttle = new ByteRateLimiter(() => settings.throttledBytesPerSecond);
    const pace = new ByteRateLimiter(() => settings.pacedBytesPerSecond);
    const windows = new FollowerWindows(environment, this.#lanes.to, this.smallWriters);
    this.#catchUp = new CatchUp({ scheduler: environment, log, settings, throttle, pace, windows });
    const lateCommits = (delayMs: number) => new LateCommits(environment, delayMs, () => this.#loop);
    this.#commits = { read: lateCommits(settings.lateCommitMs), unread: lateCommits(settings.unreadCommitMs) };
    this.#outbox = new Outbox(this.#sender, this.#heartbeats, this.#lanes);
    this.#loop = new ReadyLoop({
      scheduler: environment,
      wal: storage.wal,
      outbox: this.#outbox,
      lanes: this.#lanes,
      catchUp: this.#catchUp,
      stepped: () => this.#ticker.step(),
      commitOwed: (replica) => this.#commits[replica.isReadElsewhere ? 'read' : 'unread'].add(replica),
      snapshotWanted: (replica, to) => {
        // Wake the group, because only its ticks retry a failed transfer.
        if (replica.quiesced) replica.wake();
        this.#snapshots.wanted(replica, to);
      },
      fatal,
    });
    this.#snapshots = this.#newSnapshotTransfer(throttle, pace);
    this.#repairs = this.#newRepairs();
    this.#handOvers = this.#newHandOvers();
    this.#starts = new Starts(settings, this);
    const replicas = () => this.#replicas.values();
    this.#outages = new Outages({ settings, replicas, quiescence: this.#quiescence, starts: this.#starts, isAlive });
    storage.onDamage = (group, index) => this.#repairs.suspect(group, index);
    storage.onLoss = (group, reason) => this.#lost(this.#replicas.get(group), reason);
    this.#ticker = this.#newTicker();
    transport.start({
      frame: (from, lane, frame, checksum) => this.#loop.guard(() => this.#frame(from, lane, frame, checksum)),
      // Ignore the bulk connection, which carries snapshots and repairs. Its state says nothing about whether the peer is alive.
      connected: (broker, lane) => this.#loop.guard(() => lane !== 'bulk' && this.#heartbeats.connected(broker, lane)),
      disconnected: (broker, lane) => this.#loop.guard(() => lane !== 'bulk' && this.#heartbeats.disconnected(broker, lane)),
    });
  }

  #newSnapshotTransfer(throttle: ByteRateLimiter, pace: ByteRateLimiter): SnapshotTransfer {
    const { environment, storage, log, settings } = this.#options;
    const installing: SnapshotInstallOptions = {
      storage,
      loop: this.#loop,
      scheduler: environment,
      schedule: (replica) => this.schedule(replica),
      newCore: (replicaOptions, opened) => this.#cores.create(replicaOptions, opened),
      abandon: (replica, error) => this.#abandon(replica, error),
      replaced: (group) => this.#repairs.forget(group, true),
    };
    return new SnapshotTransfer({
      environment,
      storage,
      transport: this.#sender,
      settings,
      throttle,
      pace,
      log,
      replica: (group) => this.#replicas.get(group),
      install: (replica, snapshot) => installSnapshot(installing, replica, snapshot),
      onRejected: ({ group }) => {
        for (const firstIndex of storage.repairOf(group)?.segments() ?? []) this.#repairs.suspect(group, firstIndex);
      },
    });
  }

  #newHandOvers(): HandOvers {
    return new HandOvers({
      log: this.#options.log,
      clock: this.#options.environment,
      stallDetector: this.#stallDetector,
      replicas: () => this.#replicas.values(),
      hasDamage: () => this.#repairs.statistics.damaged > 0,
      isDiskFresh: (broker) => this.isDiskFresh(broker),
      mayLead: (broker) => this.mayLead(broker),
      isCalm: (broker) => this.#heartbeats.isCalm(broker),
    });
  }

  #newTicker(): Ticker {
    return new Ticker({
      environment: this.#options.environment,
      settings: this.settings,
      loop: this.#loop,
      stallDetector: this.#stallDetector,
      smallWriters: this.smallWriters,
      heartbeats: this.#heartbeats,
      lanes: this.#lanes,
      outbox: this.#outbox,
      quiescence: this.#quiescence,
      starts: this.#starts,
      outages: this.#outages,
      others: [this.#snapshots, this.#handOvers, this.smallWriters, this.#catchUp],
    });
  }

  #newRepairs(): Repairs {
    const { environment, storage, log } = this.#options;
    return new Repairs({
      environment,
      storage,
      transport: this.#sender,
      log,
      replica: (group) => this.#replicas.get(group),
      isAlive: (broker) => this.isAlive(broker),
      irreparable: (replica, reason) => {
        replica.irreparable = reason;
        this.quarantined(replica, reason);
      },
    });
  }

  get runningMs(): number {
    return this.#ticker.runningMs;
  }

  get delaysSmallWriters(): boolean {
    return this.smallWriters.areActive && this.#ticker.isBusy;
  }

  get replicas(): Iterable<Replica> {
    return this.#replicas.values();
  }

  *degraded(ignores: (broker: BrokerId) => boolean): Iterable<Replica> {
    const { active, incomplete, waiting } = this.#quiescence;
    for (const replicas of [active, new Set([...incomplete, ...waiting])])
      for (const replica of replicas) if (replica.isDegraded(ignores)) yield replica;
  }

  get leaderless(): number {
    return [...this.#quiescence.active].filter(isLeaderless).length;
  }

  keepAlive(): void {
    this.#ticker.step();
  }

  get(group: GroupKey): Replica | undefined {
    return this.#replicas.get(group);
  }

  setPeers(peers: readonly Peer[]): void {
    const others = peers.filter((peer) => peer.brokerId !== this.#options.brokerId);
    this.#heartbeats.setPeers(others);
    this.#options.transport.setPeers(others);
  }

  isAlive(broker: BrokerId): boolean {
    return broker === this.#options.brokerId || this.#heartbeats.isAlive(broker);
  }

  isBusy(broker: BrokerId): boolean {
    if (!this.isAlive(broker)) return false;
    return !this.#ticker.isCalm || (broker !== this.#options.brokerId && !this.#heartbeats.isCalm(broker));
  }

  isDiskFresh(broker: BrokerId): boolean {
    return broker === this.#options.brokerId ? this.#stallDetector.isDiskFresh : this.#heartbeats.isDiskFresh(broker);
  }

  lacksRoom(broker: BrokerId): boolean {
    return broker === this.#options.brokerId ? !this.#stallDetector.hasRoom : this.#heartbeats.lacksRoom(broker);
  }

  mayLead(broker: BrokerId): boolean {
    if (broker !== this.#options.brokerId) return this.#heartbeats.mayLead(broker);
    return this.#stallDetector.isLoopFresh && this.#stallDetector.hasRoom && this.#stallDetector.isDiskFresh;
  }

  setDiskSpace(room: DiskSpaceLevel): void {
    this.#stallDetector.room = room;
    this.#handOvers.hurry();
  }

  get someDiskStalls(): boolean {
    return !this.#stallDetector.isDiskFresh || this.#heartbeats.someDiskStalls;
  }

  get diskStalls(): boolean {
    return this.#stallDetector.diskStalls;
  }

  quarantined(replica: RaftReplica, reason: string): void {
    const { group, replicaId, options } = replica;
    this.#options.log.error('replica.quarantined', { group: formatGroupKey(group), replicaId, reason });
    // Durably mark the log as damaged, so that the quarantine survives a restart. The replica is then replaced, or returns with an empty
    // log on probation. A voter of the metadata group that can do neither is not marked, because the broker would not start without it.
    if (group !== METADATA_GROUP || options.mayReturn === true) this.#marking.set(replica, this.#markDamaged(replica));
    this.#options.quarantined?.(group, replicaId, reason);
  }

  #lost(replica: RaftReplica | undefined, reason: string): void {
    if (replica === undefined) return;
    this.quarantined(replica, reason);
    this.close(replica.group).catch(this.#options.fatal);
  }

  /**
   * Durably marks the replica's log as damaged. Failures are ignored here, because other writes to the state store and the write-ahead log
   * will run into the same failure, and report it.
   */
  async #markDamaged({ group, options: { discardState }, quarantined }: RaftReplica): Promise<void> {
    // Discard the state that was derived from the log only if the log's contents are wrong. A replica that merely has corrupt segments that
    // cannot be repaired keeps running, and its state is correct.
    if (discardState !== undefined && quarantined !== undefined) await discardState().catch(() => {});
    await this.#options.storage.wal.markDamaged(group).catch(() => {});
  }

  schedule(replica: RaftReplica): void {
    this.#loop.schedule(replica);
    this.#quiescence.settle(replica);
  }

  guard(inputs: () => void): void {
    this.#loop.guard(inputs);
  }

  repair(group: GroupKey, firstIndex: number): void {
    this.#repairs.suspect(group, firstIndex);
  }

  untilRepaired(group: GroupKey): Promise<boolean> {
    return this.#repairs.untilRepaired(group);
  }

  damageOf(group: GroupKey): string | undefined {
    return this.#repairs.damageOf(group);
  }

  get waits(): RaftHost['waits'] {
    return { eventLoop: this.#ticker.delays, replication: this.#lanes.roundTrips };
  }

  get repairs(): RepairStatistics {
    return this.#repairs.statistics;
  }

  get snapshotsInstalled(): number {
    return this.#snapshots.installed;
  }

  get transfers(): TransferCounts {
    const { out: snapshotsOut, in: snapshotsIn } = this.#snapshots.inFlight;
    return { entries: this.#catchUp.inFlight, snapshotsOut, snapshotsIn };
  }

  get pendingDiskBytes(): number {
    const { wal, unwrittenBytes } = this.#options.storage;
    return wal.pendingBytes + unwrittenBytes;
  }

  diskIsBehind(): boolean {
    return this.pendingDiskBytes > this.settings.maxPendingDiskBytes;
  }

  /**
   * Opens a group's log and starts its replica. It waits first while many other groups are starting (starts.ts).
   * @throws FlotillaError STORAGE_ERROR if the write-ahead log cannot prove that the group's records are intact. The replica may then have
   * forgotten a vote or an acknowledgement, so it takes no part until the quorum replaces it (hazards B03, B22).
   * @throws FlotillaError DATA_DIRECTORY if the replica is bound to another broker or directory (hazard B14).
   * @throws FlotillaError CLOSED after `stop`.
   */
  async open(options: ReplicaOptions): Promise<Replica> {
    const { group } = options;
    this.#checkRunning();
    assert(!this.#replicas.has(group) && !this.#opening.has(group), 'a group is open once', formatGroupKey(group));
    this.#opening.add(group);
    try {
      const room = group === METADATA_GROUP || options.internal === true ? undefined : this.#starts.untilRoom();
      if (room !== undefined) await room;
      this.#checkRunning();
      // Errors from closing go to the caller of close().
      if (this.#closing.has(group)) await this.#closing.get(group)?.catch(() => {});
      const opened = await this.#openLog(options);
      try {
        const turn = options.untilTurn?.();
        if (turn !== undefined) await turn;
        this.#checkRunning();
        return this.#start(options, opened);
      } catch (error) {
        // Undo the start. The replica may already be registered, if its owner failed on the log's contents.
        const replica = this.#replicas.get(group);
        if (replica !== undefined) this.#detach(replica);
        await opened.log.close();
        throw error;
      }
    } finally {
      this.#opening.delete(group);
    }
  }

  #checkRunning(): void {
    if (this.#stopped) throw new FlotillaError('CLOSED', 'This broker is stopping.');
  }

  /** Opens the log. If it cannot be read or proved intact, a replica with `mayReturn` starts again with an empty log. */
  async #openLog({ group, settings, replicaId, mayReturn = false, latest = false }: ReplicaOptions): Promise<OpenedLog> {
    const { storage, log } = this.#options;
    let reason = 'Its log cannot be proved intact.';
    try {
      const opened = await storage.openLog(group, settings, replicaId, latest);
      if (opened.whole || !mayReturn) return opened;
    } catch (error) {
      if (!mayReturn || !(error instanceof FlotillaError && error.code === 'STORAGE_ERROR')) throw error;
      reason = error.message;
    }
    log.error('probation.started', { group: formatGroupKey(group), replicaId, why: reason });
    this.#cores.beginProbation();
    return storage.restartLog(group, settings, replicaId);
  }

  probationOver({ group, replicaId }: RaftReplica): void {
    const { storage, log } = this.#options;
    // Mark the log as intact again, and release the old log that was set aside. That is safe, because the replica's term and its vote for
    // the current leader are written to the write-ahead log before this mark.
    storage.releaseAside(group).then(
      () => log.info('probation.ended', { group: formatGroupKey(group), replicaId }),
      (error: unknown) => log.warn('probation.end-failed', { group: formatGroupKey(group), error: messageOf(error) }),
    );
  }

  /** Closes a group's replica and its log. A concurrent second call also waits until the group is closed. */
  close(group: GroupKey): Promise<void> {
    return this.#close(group, false);
  }

  async #close(group: GroupKey, leavesTail: boolean): Promise<void> {
    const replica = this.#replicas.get(group);
    if (replica !== undefined) {
      this.#detach(replica);
      const settled = this.#settled(replica).then(() => replica.log.close(leavesTail));
      const closed = this.#waitToEnd('close', group, settled).finally(() => this.#closing.delete(group));
      this.#closing.set(group, closed);
    }
    await this.#closing.get(group);
  }

  async remove(group: GroupKey): Promise<void> {
    // On a nearly full disk, close the log without writing its newest few entries to a segment. The copy of the deleted log that is kept in
    // quarantine then lacks them, but deleting to free space must not need more space first.
    await this.#close(group, !this.#stallDetector.hasRoom);
    await this.#options.storage.deleteLog(group);
  }

  async inherit(former: GroupKey, successor: SuccessorGroup): Promise<void> {
    await this.close(former);
    await this.#options.storage.inheritLog(former, successor);
  }

  async abandon(group: GroupKey, settings: LogSettings, endOffset: number): Promise<boolean> {
    await this.close(group);
    return this.#options.storage.abandonLog(group, settings, endOffset);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#stopped = true;
    this.#ticker.stop();
    this.#starts.release();
    const replicas = [...this.#replicas.values()];
    this.#repairs.stop();
    for (const replica of replicas) this.#detach(replica);
    this.#snapshots.stop();
    this.#catchUp.stop();
    for (const commits of Object.values(this.#commits)) commits.stop();
    try {
      const closed = replicas.map((replica) => this.#settled(replica).then(() => replica.log.close(true)));
      await this.#waitToEnd('stop', undefined, Promise.all([...closed, Promise.allSettled(this.#closing.values())]));
    } finally {
      await this.#waitToEnd('stop', undefined, this.#options.transport.close());
    }
  }

  /** Resolves when the replica has no write or snapshot installation in flight. */
  async #settled(replica: RaftReplica): Promise<void> {
    await this.#loop.drained();
    await replica.installing;
    await this.#marking.get(replica);
  }

  /** Closes a replica whose application (its partition or state machine) failed to load an installed snapshot. */
  async #abandon(replica: RaftReplica, error: unknown): Promise<void> {
    const { group, log } = replica;
    this.#options.log.error('snapshot.restore-failed', {
      group: formatGroupKey(group),
      error: messageOf(error),
    });
    this.#detach(replica);
    await log.close();
  }

  #start(options: ReplicaOptions, opened: OpenedLog): Replica {
    const { group } = options;
    const replica = new RaftReplica(options, this.#cores.create(options, opened), opened.log, this);
    this.#replicas.set(group, replica);
    this.#quiescence.add(replica);
    replica.recovered(opened.tail);
    this.#inbox.opened(replica);
    // A sole voter has no peers to wait for or disturb. It campaigns immediately and shares flushes with other opening groups.
    const isAlone = isOnlyVoter(replica);
    if (options.campaign || isAlone) replica.campaign();
    if (!isAlone) this.#starts.add(replica);
    this.#loop.schedule(replica);
    return replica;
  }

  #frame(from: BrokerId, lane: Lane, frame: Uint8Array, checksum: number | undefined): void {
    if (this.#stopped) return;
    try {
      if (lane === 'raft') {
        this.#raftFrame(from, frame, checksum);
        return;
      }
      verifyFrame(frame, NONE, checksum, this.#options);
      if (lane === 'bulk' && frame[0] === REPAIR_MAGIC) this.#repairs.frame(from, frame);
      else if (lane === 'bulk') this.#snapshots.frame(from, frame);
      else this.#heartbeat(from, decodeHeartbeat(frame));
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      this.#options.log.warn('frame.dropped', { peer: from, lane, error: messageOf(error) });
    }
  }

  #raftFrame(from: BrokerId, frame: Uint8Array, checksum: number | undefined): void {
    const { messages, numbers } = decodeNumberedFrame(frame);
    verifyFrame(frame, messages, checksum, this.#options);
    this.#inbox.receive(from, this.#intact(from, messages));
    if (numbers !== undefined) this.#lanes.received(from, numbers, messages.length > 0);
    this.#catchUp.answered(from);
    release(frame);
  }

  /**
   * Leaves out the messages with a damaged entry, so that no replica stores or acknowledges it. The others pass, because an entry that is
   * damaged in its leader's memory comes again and again, and must not stop the groups that share its frames.
   */
  #intact(from: BrokerId, messages: readonly GroupMessage[]): readonly GroupMessage[] {
    const intact = messages.filter(({ message }) => areEntriesIntact(message, this.#options));
    if (intact.length < messages.length) this.#options.log.warn('frame.dropped', { peer: from, lane: 'raft', error: DAMAGED_ENTRY });
    return intact;
  }

  #heartbeat(from: BrokerId, heartbeat: NodeHeartbeat): void {
    if (!this.#heartbeats.received(from, heartbeat)) return;
    this.#lanes.setNumbered(from, true);
    if (heartbeat.hasSmallWriters) this.smallWriters.reportedByPeer();
    this.#inbox.receive(from, heartbeat.messages);
    if (heartbeat.wake) this.#quiescence.wakeLedWith(from);
    if (!this.#quiescence.differs(from, heartbeat.quiesced, heartbeat.heardSeq, this.#heartbeats.nextSeqTo(from))) return;
    this.#options.log.info('peer.groups-woken', { peer: from });
    this.#quiescence.wakeFollowed(from);
    this.#heartbeats.requestWake(from);
  }

  #peerDown(broker: BrokerId, isReplaced: boolean): void {
    if (this.#stopped) return;
    this.#options.log.info('peer.down', { peer: broker });
    this.#lanes.setNumbered(broker, false);
    this.#outages.begin(broker, isReplaced);
  }

  #peerUp(broker: BrokerId): void {
    if (this.#stopped) return;
    for (const replica of this.#quiescence.active) replica.peerUp(broker);
  }

  #detach(replica: RaftReplica): void {
    this.#replicas.delete(replica.group);
    this.#quiescence.remove(replica);
    this.#repairs.forget(replica.group, false);
    replica.close();
  }

  async #waitToEnd(what: string, group: GroupKey | undefined, work: Promise<unknown>): Promise<void> {
    const { environment, log } = this.#options;
    const result = await waitAtMost(environment, this.settings.stopTimeoutMs, work);
    if (result === 'timeout') log.warn('close.timed-out', { what, ...(group === undefined ? {} : { group: formatGroupKey(group) }) });
  }
}

function isOnlyVoter({ replicaId, configuration: { voters, outgoing } }: RaftReplica): boolean {
  return outgoing.length === 0 && voters.length === 1 && voters[0]?.replicaId === replicaId;
}
