/**
 * A partition as clients see it: appends and reads record batches on top of one Raft replica. Raft's term and index become leaderEpoch and
 * offset here.
 */
import { must } from '../../base/assert.ts';
import type { Inspection } from '../../base/compute.ts';
import { crc32 } from '../../base/crc32.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../base/internal-topics.ts';
import type { RemoteReader } from '../../bucket/reader.ts';
import type { OpenTransaction, Participant } from '../../coordinator/transaction/participant.ts';
import { EntryKind } from '../../entry/entry.ts';
import type { MirrorImage } from '../../metadata/links.ts';
import type { Replica } from '../../raft/types.ts';
import { stampBatch, stampLogAppendTime, storedCrc, validateBatch } from '../../record/batch.ts';
import { type CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../record/compression.ts';
import { inspectBatch } from '../../record/inspection.ts';
import { type Marker, MarkerBuilder } from '../../record/marker.ts';
import type { BatchHeader, Crc32c } from '../../record/types.ts';
import { encodeLogStart } from '../../storage/log/start.ts';
import { encodeTombstoneFloor } from '../../storage/log/tombstone-floor.ts';
import { logSettingsOf, type TopicConfig } from '../config/topic-config.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import type { AbortedTransaction } from './aborted-index.ts';
import { AppendTimes } from './append-times.ts';
import { type Acks, checkKind, checkRecords, refuseReservedId, stampNewestTime } from './batch-checks.ts';
import { CleanedPoints } from './cleaned-points.ts';
import { checkSchedule, RetentionHolds } from './delayed-records.ts';
import { duplicateResult } from './duplicates.ts';
import type { HotKeys } from './hot-keys.ts';
import { IdArrivals, type IdSettings } from './id-arrivals.ts';
import { checkInSync } from './min-insync.ts';
import { checkWritable, isReadOnly, takesMarker } from './mirror-rules.ts';
import { PartitionLoad } from './partition-load.ts';
import { PartitionState, type PartitionSubscriber, type ProduceResult } from './partition-state.ts';
import { type Enlist, PendingBatches } from './pending-batches.ts';
import type { ProduceOptions } from './produce-options.ts';
import { type ProducerBatch, type ProducerState, TICKS_PRODUCER_ID } from './producer-state.ts';
import { findNewestRecord, findRecordAtTime, searchTurnOf } from './record-times.ts';
import { ifSameRecords, sharedIdError } from './shared-producer-ids.ts';
import { abortedOfSegment, TieredLog } from './tiered-log.ts';
import type { TopicTotals } from './topic-totals.ts';
import { checkNoTransaction, markersToBegin, markersToEnd, orphanMarker } from './transaction-rules.ts';
import { markersIn, type TransactionalRun, withAborted } from './transactional-run.ts';

export type { Acks, ProduceOptions };

export type Isolation = 'read_uncommitted' | 'read_committed';

/** Kafka's constants for {@link Partition.listOffsets}. */
export const LATEST_TIMESTAMP = -1;
export const EARLIEST_TIMESTAMP = -2;
/** Selects the record with the largest timestamp. */
export const MAX_TIMESTAMP = -3;

const FOR_EVER = { retentionMs: -1, retentionBytes: -1, retentionTopicBytes: -1 } as const;

/** Produce options whose batch has been inspected. */
type InspectedProduceOptions = ProduceOptions & { readonly inspection: Inspection };

/** The status of a partition, as its leader reports it. */
export interface PartitionStatus {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly sizeBytes: number;
  readonly inSync: readonly number[];
  readonly leaderEpoch: number;
}

export interface PartitionOptions {
  readonly topicId: TopicId;
  readonly topic: string;
  readonly partition: number;
  readonly config: TopicConfig;
  readonly environment: Environment;
  /** Gives the time at which a batch counts as appended. Default: the wall clock. */
  readonly clock?: Pick<TrustedClock, 'latestMs'> | undefined;
  readonly crc32c: Crc32c;
  /** Needed to inspect batches, and for timestamp lookups. */
  readonly compression: CompressionTable;
  /** Checks the free disk space. @throws STORAGE_ERROR while this broker's disk has no room for records. */
  readonly checkRoom?: (() => void) | undefined;
  /** Called for each produced batch. */
  readonly hotKeys?: Pick<HotKeys, 'appended'> | undefined;
  /** Reads old records from the bucket. Undefined if this broker has no object store. */
  readonly remote?: RemoteReader | undefined;
  /** The topic's totals. Default: a private counter. */
  readonly totals?: TopicTotals | undefined;
  /** False if the log belongs to a state machine, so clients cannot produce to it. See MachinePartition. Default: true. */
  readonly holdsRecords?: boolean;
  /** Called when this replica's role, term or readiness changes. */
  readonly leadershipChanged?: ((partition: Partition) => void) | undefined;
  /** Called when this replica becomes the leader. */
  readonly elected?: (() => void) | undefined;
}

/**
 * The operations that clients run on one local replica: produce, read, look up offsets and write transaction markers.
 *
 * It validates requests, and proposes entries if the replica leads. Everything that is derived from the log lives in {@link
 * PartitionState}. Batches are appended in call order, except those that wait for a transaction coordinator. Readers see committed records
 * only.
 */
export class Partition implements Participant {
  readonly topicId: TopicId;
  readonly topic: string;
  readonly partition: number;
  readonly replica: Replica;
  readonly state: PartitionState;
  readonly tiered: TieredLog;
  /** The load since the replica took its current role. */
  readonly load: PartitionLoad;
  /** The mirror settings in the metadata. `state.mirror` has the state in the log, which may be behind or ahead. */
  mirror: MirrorImage | undefined;
  /** The offset of the first new record after the partition last lost all its replicas. 0 if that never happened. */
  restartOffset = 0;
  readonly #environment: Environment;
  readonly #clock: PartitionOptions['clock'];
  readonly #crc32c: Crc32c;
  /** Needed to inspect batches, and for timestamp lookups. */
  readonly compression: CompressionTable;
  readonly #checkRoom: (() => void) | undefined;
  readonly #hotKeys: Pick<HotKeys, 'appended'> | undefined;
  readonly #cleaned = new CleanedPoints();
  readonly #holdsRecords: boolean;
  #config: TopicConfig;
  /** The batches that wait for a coordinator, and the builder of markers. Each is created when a transaction first needs it. */
  #pendingBatches: PendingBatches | undefined;
  #markerBuilder: MarkerBuilder | undefined;
  /** Keeps retention from deleting delayed records. Created for the first one. */
  #holds: RetentionHolds | undefined;
  #idArrivals: IdArrivals | undefined;
  /** Created for the first batch. */
  #appendTimes: AppendTimes | undefined;

  /** Called by the Raft host when it opens the replica. The replica reports its entries and leadership changes to {@link state}. */
  constructor(replica: Replica, options: PartitionOptions) {
    this.topicId = options.topicId;
    this.topic = options.topic;
    this.partition = options.partition;
    this.replica = replica;
    this.tiered = new TieredLog(replica, options.remote);
    this.#environment = options.environment;
    this.#clock = options.clock;
    this.#crc32c = options.crc32c;
    this.compression = options.compression;
    this.#checkRoom = options.checkRoom;
    this.#hotKeys = options.hotKeys;
    this.#config = options.config;
    this.#holdsRecords = options.holdsRecords ?? true;
    this.load = new PartitionLoad(options.environment, options.totals);
    // Copy the callbacks out of `options`, so that the closures below do not keep that object alive. There are thousands of partitions.
    const { elected, leadershipChanged } = options;
    let led = false;
    this.state = new PartitionState(replica, options.environment, {
      minInsync: () => this.#config.minInsyncReplicas,
      leadershipChanged: () => {
        if (led !== this.isLeader) this.load.restart();
        if (!led && this.isLeader) elected?.();
        if (led && !this.isLeader)
          this.#pendingBatches?.rejectAll(this.state.notLeader('the leader changed before the batch was appended'));
        led = this.isLeader;
        leadershipChanged?.(this);
      },
      holdsRecords: this.#holdsRecords,
    });
  }

  /** Applies a changed topic configuration. */
  configure(config: TopicConfig): void {
    this.#config = config;
    this.replica.log.configure(logSettingsOf(config));
  }

  /** The retention limits by time and size. */
  get retention(): Pick<TopicConfig, 'retentionMs' | 'retentionBytes' | 'retentionTopicBytes'> {
    return this.#config.deletes ? this.#config : FOR_EVER;
  }

  /** The topic's flotilla.backup.enable. */
  get isBackedUp(): boolean {
    return this.#config.isBackedUp;
  }

  get tiering(): TopicConfig['tiering'] {
    return this.#config.tiering;
  }

  get idSettings(): IdSettings {
    return this.#config;
  }

  get idArrivals(): IdArrivals {
    this.#idArrivals ??= new IdArrivals(this);
    return this.#idArrivals;
  }

  /** The compaction settings. */
  get compaction(): Pick<
    TopicConfig,
    'compacts' | 'minCleanableRatio' | 'minCompactionLagMs' | 'maxCompactionLagMs' | 'deleteRetentionMs'
  > {
    return this.#config;
  }

  /**
   * Returns the offset below which this replica's log was already compacted at least delete.retention.ms ago. It limits which tombstones
   * may be removed. Call it regularly, because each call also records the compaction's progress.
   */
  settledTo(): number {
    return this.#cleaned.settledTo(this.replica.log.cleanedTo, this.#config.deleteRetentionMs, this.#environment.monotonicMs());
  }

  /** The size of the largest accepted batch. */
  get maxMessageBytes(): number {
    return this.#config.maxMessageBytes;
  }

  /** The topic's mode of schema validation. Always off for the registry's own topic, whose records refer to no schema. */
  get schemaValidation(): TopicConfig['schemaValidation'] {
    const { schemaValidation } = this.#config;
    return schemaValidation === 'off' || this.topic === SCHEMAS_TOPIC ? 'off' : schemaValidation;
  }

  get isLeader(): boolean {
    return this.replica.leadership.role === 'leader';
  }

  /** True while the partition is an unpromoted mirror, to which only its cluster link writes. */
  get isMirror(): boolean {
    return isReadOnly(this.mirror, this.state.mirror);
  }

  get leaderEpoch(): number {
    return this.replica.leadership.term;
  }

  get highWatermark(): number {
    return this.state.highWatermark;
  }

  /** The offset at which read_committed readers stop. It advances beyond a transaction when the transaction's marker has committed. */
  get lastStableOffset(): number {
    return this.state.lastStableOffset;
  }

  get log(): Replica['log'] {
    return this.replica.log;
  }

  get logStartOffset(): number {
    return this.replica.log.logStartOffset;
  }

  get logEndOffset(): number {
    return this.replica.nextOffset;
  }

  /**
   * Appends one record batch. The partition takes ownership of the bytes, stamps them in place and keeps them. The batch is proposed before
   * this method returns, so batches are appended in call order. The promise resolves as `acks` specifies. Only the first batch of a
   * transaction waits, for its coordinator, and the later batches of its producer queue behind it.
   * @throws NOT_LEADER_OR_FOLLOWER (also if leadership was lost meanwhile, in which case the outcome is unknown and the producer should
   *   resend with the same sequence), FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_RECORD,
   *   INVALID_TIMESTAMP, NOT_ENOUGH_REPLICAS, INVALID_REQUIRED_ACKS, OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER,
   *   INVALID_PRODUCER_EPOCH, THROTTLING_QUOTA_EXCEEDED, REQUEST_TIMED_OUT. For transactions also INVALID_TXN_STATE, INVALID_REQUEST,
   *   TRANSACTIONAL_ID_AUTHORIZATION_FAILED and the errors of `enlist`. A mirror refuses with INVALID_REQUEST.
   */
  produce(batch: Uint8Array, options: ProduceOptions): Promise<ProduceResult> {
    try {
      return this.#append(batch, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #append(sent: Uint8Array, options: ProduceOptions): Promise<ProduceResult> {
    this.#checkRecords();
    const { acks, enlist } = options;
    this.#checkLeader(options.leaderEpoch);
    checkWritable(this);
    const limits = { maxBytes: options.maxBytes ?? this.#config.maxMessageBytes, crc32c: this.#crc32c };
    const header = validateBatch(sent, limits);
    checkKind(header, acks, enlist !== undefined);
    if (header.producerId === TICKS_PRODUCER_ID) {
      if (options.admitTicks === undefined) refuseReservedId();
      options.admitTicks();
    }
    const inspection = options.inspection ?? this.#inspect(sent, header);
    const batch = inspection.rewritten ?? sent;
    if (batch !== sent) validateBatch(batch, limits);
    if (enlist !== undefined) return this.#takeTransactional(batch, header, { ...options, inspection }, enlist);
    if (header.producerId >= 0 && options.admitTicks === undefined) {
      const again = this.#resultIfDuplicate(batch, header, options);
      if (again !== undefined) return again;
      checkNoTransaction(this.#producers, header.producerId);
    }
    this.#checkContent(batch, inspection, options);
    this.#checkCapacity(acks);
    return this.#appendChecked(batch, header, options, inspection);
  }

  #inspect(batch: Uint8Array, header: BatchHeader): Inspection {
    const codecs = { compression: this.compression, crc32c: this.#crc32c };
    return inspectBatch(batch, header, codecs, { maxBytes: MAX_DECOMPRESSED_BYTES, needsKeys: this.#config.compacts });
  }

  #takeTransactional(batch: Uint8Array, header: BatchHeader, options: InspectedProduceOptions, enlist: Enlist): Promise<ProduceResult> {
    if (this.#pendingBatches === undefined) {
      this.#pendingBatches = new PendingBatches(this.#environment);
      this.state.onClosed = (error) => this.#pendingBatches?.rejectAll(error);
    }
    const append = (serial: number | undefined) => this.#appendToTransaction(batch, header, options, serial);
    const refused = () => this.#producers.forgetFirstSequence(header.producerId);
    return this.#pendingBatches.take({ header, deadlineMs: options.deadlineMs, enlist, append, refused });
  }

  /**
   * Appends a transactional batch. `serial` is the transaction's serial number, if its coordinator has confirmed this batch. Returns
   * undefined if the batch begins a transaction and the coordinator must be asked first.
   */
  #appendToTransaction(
    batch: Uint8Array,
    header: BatchHeader,
    options: InspectedProduceOptions,
    serial: number | undefined,
  ): Promise<ProduceResult> | undefined {
    const { producerId, producerEpoch: epoch } = header;
    this.#checkLeader(options.leaderEpoch);
    checkWritable(this);
    const again = this.#resultIfDuplicate(batch, header, options);
    if (again !== undefined) return again;
    if (serial === undefined) this.#checkContent(batch, options.inspection, options);
    this.#checkCapacity(options.acks);
    if (serial !== undefined) this.#proposeMarkers(markersToBegin(this.#producers, { producerId, epoch, serial }));
    else if (this.#producers.transactions?.openOf(producerId)?.epoch !== epoch) return undefined;
    return this.#appendChecked(batch, header, options, options.inspection);
  }

  /**
   * Returns the original result if the batch is already in the log. This runs before the checks of content and capacity, so that a retry is
   * not refused because of later changes.
   * @throws The errors of ProducerState.check.
   */
  #resultIfDuplicate(batch: Uint8Array, header: BatchHeader, options: ProduceOptions): Promise<ProduceResult> | undefined {
    const { deadlineMs, mayContinue, mayBeSharedId } = options;
    const { producerId, producerEpoch, baseSequence, recordCount } = header;
    let original: ProducerBatch | undefined;
    try {
      original = this.#producers.check(producerId, producerEpoch, baseSequence, recordCount, mayContinue ? this.leaderEpoch : undefined);
    } catch (error) {
      // Clients take this error for a success, and the batch that it refers to can no longer be compared.
      const isUnproven = error instanceof FlotillaError && error.code === 'DUPLICATE_SEQUENCE_NUMBER' && mayBeSharedId?.(producerId);
      throw isUnproven ? sharedIdError(producerId) : error;
    }
    if (original === undefined) return undefined;
    const result = duplicateResult(this.replica, this.state, original, deadlineMs);
    return mayBeSharedId?.(producerId) ? ifSameRecords(this.replica, original, batch, result) : result;
  }

  #checkContent(batch: Uint8Array, inspection: Inspection, { refusal }: ProduceOptions): void {
    if (refusal !== undefined) throw refusal;
    const nowMs = this.#environment.wallMs();
    checkRecords(batch, inspection, nowMs, this.#config, this.topic);
    checkSchedule(inspection, nowMs, this.retention.retentionMs, this.topic);
    if (this.#config.timestampType !== 'LogAppendTime') stampNewestTime(batch, inspection, nowMs, this.#crc32c);
  }

  #checkCapacity(acks: Acks): void {
    if (acks === 'quorum') checkInSync(this, this.#config.minInsyncReplicas);
    this.#checkRoom?.();
  }

  #appendChecked(batch: Uint8Array, header: BatchHeader, options: ProduceOptions, inspection: Inspection): Promise<ProduceResult> {
    const { acks, deadlineMs } = options;
    const { leaderEpoch } = this;
    const appendTime = this.#config.timestampType === 'LogAppendTime';
    this.noteAppend(appendTime ? this.#environment.wallMs() : inspection.oldestTimestamp);
    if (inspection.jobIds !== undefined) this.idArrivals.admit(inspection, header.recordCount, options.idClock);
    if (inspection.schedule !== undefined) {
      this.#holds ??= new RetentionHolds(this.replica);
      this.#holds.hold(inspection.schedule.deliverAtMs, this.#environment.wallMs(), this.state.mirror?.generation);
    }
    const logAppendTimeMs = appendTime ? this.#environment.wallMs() : -1;
    if (appendTime) stampLogAppendTime(batch, logAppendTimeMs, this.#crc32c);
    const baseOffset = this.replica.nextOffset;
    const index = this.#propose(batch, header.recordCount);
    this.load.produced(batch.length, header.recordCount, baseOffset);
    this.#hotKeys?.appended(this, batch);
    const { logStartOffset } = this;
    if (acks === 'none') return Promise.resolve({ baseOffset: -1, leaderEpoch, logAppendTimeMs, logStartOffset });
    const result = { baseOffset, leaderEpoch, logAppendTimeMs, logStartOffset };
    if (acks === 'leader') return this.state.untilOnMajority(index, deadlineMs, result);
    return this.state.untilCommitted(index, deadlineMs, result);
  }

  /**
   * Makes the age of the next batch count from now, even if its oldest timestamp is earlier. Call it just before the batch is proposed.
   * @throws The errors of Replica.propose.
   */
  noteAppend(oldestTimestampMs: number): void {
    this.#appendTimes ??= new AppendTimes(this.replica);
    this.#appendTimes.note(oldestTimestampMs, this.#clock?.latestMs() ?? this.#environment.wallMs(), this.retention.retentionMs);
  }

  /** Stamps the batch with its offset and leader epoch, and proposes it. Returns the index of its entry. */
  #propose(batch: Uint8Array, recordCount: number, isMarker = false): number {
    stampBatch(batch, this.replica.nextOffset, this.leaderEpoch);
    const proposal = { kind: EntryKind.batch, payload: batch, recordCount, payloadChecksum: storedCrc(batch) };
    const { index, nextOffset } = this.replica.propose(proposal, isMarker);
    this.state.proposed(batch, nextOffset, index);
    return index;
  }

  get #producers(): ProducerState {
    return must(this.state.producers, 'producer state is restored before a leader takes batches');
  }

  /** Appends a transaction marker, and resolves when it is committed. No topic or disk limit applies, because readers wait for it. */
  async writeMarker(marker: Marker, deadlineMs: number): Promise<void> {
    this.#checkRecords();
    this.#checkLeader(0);
    if (takesMarker(this, marker.producerId)) this.#proposeMarkers(markersToEnd(this.#producers, marker));
    await this.#untilAllCommitted(deadlineMs);
  }

  openTransactions(): readonly OpenTransaction[] {
    const open = this.state.producers?.transactions?.openTransactions() ?? [];
    return open.map(({ sinceMs, ...transaction }) => ({ ...transaction, ageMs: this.#environment.monotonicMs() - sinceMs }));
  }

  async abortOrphan({ producerId, epoch, firstOffset }: OpenTransaction, deadlineMs: number): Promise<boolean> {
    this.#checkLeader(0);
    if (!takesMarker(this, producerId)) checkWritable(this);
    const open = this.#producers.transactions?.openOf(producerId);
    if (open?.firstOffset !== firstOffset || open.epoch !== epoch) return false;
    this.#proposeMarkers([orphanMarker(this.#producers, open)]);
    await this.#untilAllCommitted(deadlineMs);
    return true;
  }

  async untilCommitted(deadlineMs: number): Promise<void> {
    this.#checkLeader(0);
    await this.#untilAllCommitted(deadlineMs);
  }

  async #untilAllCommitted(deadlineMs: number): Promise<void> {
    const { leaderEpoch } = this;
    await this.state.untilApplied(this.replica.lastIndex, deadlineMs);
    // Check the leadership again, because the entry that was applied at this index may be a newer leader's.
    if (!this.isLeader || this.leaderEpoch !== leaderEpoch)
      throw this.state.notLeader('the leader changed before the marker was committed');
  }

  #proposeMarkers(markers: readonly Marker[]): void {
    this.#markerBuilder ??= new MarkerBuilder(this.#crc32c);
    for (const marker of markers) this.#propose(this.#markerBuilder.build(marker, this.#environment.wallMs()), 1, true);
  }

  /**
   * The aborted transactions that overlap the range from `fromOffset` (inclusive) to `toOffset` (exclusive), sorted by first offset. The
   * list is complete below {@link readableTo} for read_committed.
   */
  abortedBetween(fromOffset: number, toOffset: number): readonly AbortedTransaction[] {
    return this.state.producers?.transactions?.aborted.between(fromOffset, toOffset) ?? [];
  }

  /** Removes transactions from the aborted index once compaction has removed their records. Reads in flight still see them. */
  forgetAborted(isGone: (aborted: AbortedTransaction) => boolean): void {
    this.state.producers?.transactions?.forgetAborted(isGone);
  }

  /**
   * Reads about `maxBytes` of committed batches, starting with the batch that contains `position`. Returns at least one batch, except at
   * the end.
   * @throws OFFSET_OUT_OF_RANGE below the log start or past the leader's log end. A reader past the high watermark waits instead ({@link
   *   subscribe}), because that position is legitimate on a follower or just after an election.
   */
  async read(position: number, maxBytes: number, isolation: Isolation): Promise<TransactionalRun> {
    this.checkReadable(position);
    const from = Math.max(position, this.logStartOffset);
    const until = this.readableTo(isolation);
    if (from >= until) return { chunks: [], bytes: 0, nextOffset: from };
    const { log } = this.replica;
    // Get the aborted index before the read, because the cleaner or a new log start may prune it meanwhile.
    const local = this.state.producers?.transactions?.aborted;
    const run = await this.tiered.read(from, until, maxBytes);
    const aborted = 'index' in run ? abortedOfSegment(run.index) : local;
    // Compaction removed everything in this range.
    if (run.bytes === 0) return { ...run, nextOffset: Math.max(from, Math.min(until, log.nextOffset)) };
    this.load.fetched(run.bytes, run.nextOffset - from - (local === undefined ? 0 : markersIn(run)));
    if (aborted === undefined) return run;
    const visible = withAborted(aborted, from, run, this.#crc32c);
    return isolation === 'read_committed' ? visible : { ...run, chunks: visible.chunks };
  }

  /** The offset at which readers stop and wait. */
  readableTo(isolation: Isolation): number {
    if (isolation === 'read_uncommitted') return this.highWatermark;
    // While producer state is being restored, the aborted transactions are unknown.
    return this.state.producers === undefined ? this.logStartOffset : this.lastStableOffset;
  }

  /**
   * Checks a reader's leader epoch (not checked if 0 or less). With `leaderOnly`, also checks that this replica leads.
   * @throws NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
   */
  checkReader(leaderEpoch: number, leaderOnly: boolean): void {
    if (leaderOnly && !this.isLeader) throw this.state.notLeader(`this broker does not lead ${this.topic}-${this.partition}`);
    this.#checkEpoch(leaderEpoch);
  }

  /**
   * Checks that an offset is within the log. There is one exception. If the partition was restarted with an empty log, and no record was
   * deleted since, offsets before the log's start are accepted and lead to the first new record. An error would make a consumer with
   * auto.offset.reset=latest skip the new records.
   * @throws OFFSET_OUT_OF_RANGE.
   */
  checkReadable(from: number): void {
    const { leadership } = this.replica;
    const end = leadership.role === 'leader' && leadership.ready ? this.logEndOffset : Number.POSITIVE_INFINITY;
    const start = this.logStartOffset === this.restartOffset ? 0 : this.logStartOffset;
    if (from >= start && from <= end) return;
    throw new FlotillaError(
      'OFFSET_OUT_OF_RANGE',
      `Offset ${from} is out of range. ${this.topic}-${this.partition} holds offsets ${this.logStartOffset} to ${this.highWatermark}.`,
    );
  }

  /** Calls the subscriber whenever there may be more to read. Returns a function that unsubscribes. @throws THROTTLING_QUOTA_EXCEEDED. */
  subscribe(subscriber: PartitionSubscriber): () => void {
    return this.state.subscribe(subscriber);
  }

  /**
   * Returns the offset of the first record at or after a time (milliseconds since the epoch), or undefined. Also accepts
   * {@link LATEST_TIMESTAMP}, {@link EARLIEST_TIMESTAMP} and {@link MAX_TIMESTAMP}. A search for a record also returns its timestamp. With
   * read_committed, the partition ends at its last stable offset.
   *
   * The read is linearizable, because a majority first confirms the leadership. The exception is the start offset. Followers also report
   * it, possibly stale, so that committed records can be read from the beginning while a majority is down.
   * @throws NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE (the leader was just elected), REQUEST_TIMED_OUT.
   */
  async listOffsets(
    timestamp: number,
    deadlineMs: number,
    signal: AbortSignal,
    isolation: Isolation = 'read_uncommitted',
  ): Promise<{ offset: number | undefined; timestamp?: number; leaderEpoch: number }> {
    if (timestamp === EARLIEST_TIMESTAMP && !this.isLeader) return { offset: this.logStartOffset, leaderEpoch: this.leaderEpoch };
    const leaderEpoch = this.#checkLeader(0);
    this.checkReady();
    const index = await this.replica.readIndex(signal);
    await this.state.untilApplied(index, deadlineMs);
    return { ...(await this.#offsetFor(timestamp, this.readableTo(isolation), signal)), leaderEpoch };
  }

  async #offsetFor(
    timestamp: number,
    end: number,
    signal: AbortSignal,
  ): Promise<{ readonly offset: number | undefined; readonly timestamp?: number }> {
    if (timestamp === LATEST_TIMESTAMP) return { offset: end };
    if (timestamp === EARLIEST_TIMESTAMP) return { offset: this.logStartOffset };
    if (timestamp < 0 && timestamp !== MAX_TIMESTAMP)
      throw new FlotillaError(
        'INVALID_REQUEST',
        `Timestamp ${timestamp} is not valid. Use a time, -1 (latest), -2 (earliest) or -3 (largest timestamp).`,
      );
    const turn = searchTurnOf(this.#environment, signal);
    const found = await (timestamp === MAX_TIMESTAMP ? findNewestRecord(this, end, turn) : findRecordAtTime(this, timestamp, end, turn));
    return found === undefined ? { offset: undefined } : { offset: found.offset, timestamp: found.timestamp };
  }

  /**
   * Permanently advances the log start offset on all replicas (Kafka: DeleteRecords). {@link LATEST_TIMESTAMP} means the high watermark.
   * Resolves after the commit with the log start offset, which may already have been higher.
   * @throws NOT_LEADER_OR_FOLLOWER (the outcome is unknown), OFFSET_OUT_OF_RANGE above the high watermark, OFFSET_NOT_AVAILABLE (the leader
   *   was just elected), THROTTLING_QUOTA_EXCEEDED, REQUEST_TIMED_OUT.
   */
  async startAt(offset: number, deadlineMs: number): Promise<number> {
    const leaderEpoch = this.#checkLeader(0);
    this.checkReady();
    const start = offset === LATEST_TIMESTAMP ? this.highWatermark : offset;
    if (start < 0 || start > this.highWatermark) {
      throw new FlotillaError(
        'OFFSET_OUT_OF_RANGE',
        `${this.topic}-${this.partition} cannot start at offset ${start}. It holds offsets ${this.logStartOffset} to ${this.highWatermark}.`,
      );
    }
    if (start > this.logStartOffset) await this.#commit(EntryKind.setLogStart, encodeLogStart(start), leaderEpoch, deadlineMs);
    return this.logStartOffset;
  }

  /**
   * Permanently allows all replicas to drop tombstones below an offset. Resolves after the commit.
   * @throws NOT_LEADER_OR_FOLLOWER (the outcome is unknown), OFFSET_NOT_AVAILABLE, THROTTLING_QUOTA_EXCEEDED, REQUEST_TIMED_OUT.
   */
  async raiseTombstoneFloor(floor: number, deadlineMs: number): Promise<void> {
    const leaderEpoch = this.#checkLeader(0);
    this.checkReady();
    await this.#commit(EntryKind.tombstoneFloor, encodeTombstoneFloor(floor), leaderEpoch, deadlineMs);
  }

  async #commit(kind: EntryKind, payload: Uint8Array, leaderEpoch: number, deadlineMs: number): Promise<void> {
    const { index } = this.replica.propose({ kind, payload, recordCount: 0, payloadChecksum: crc32(payload) });
    await this.state.untilCommitted(index, deadlineMs, { baseOffset: -1, leaderEpoch, logAppendTimeMs: -1, logStartOffset: -1 });
  }

  /** Returns the leader's view of the partition. @throws NOT_LEADER_OR_FOLLOWER. */
  status(): PartitionStatus {
    const leaderEpoch = this.#checkLeader(0);
    const { logStartOffset, highWatermark } = this;
    return { logStartOffset, highWatermark, sizeBytes: this.tiered.totalBytes, inSync: this.replica.inSync(), leaderEpoch };
  }

  /** The number of in-sync replicas below which records are refused. 0 for a state machine's log, whose entries need only a majority. */
  get minInsyncReplicas(): number {
    return this.#holdsRecords ? this.#config.minInsyncReplicas : 0;
  }

  /** Throws unless this replica leads in the expected epoch and has restored its state. Returns the current leader epoch. */
  #checkLeader(expectedEpoch: number): number {
    const { role, term } = this.replica.leadership;
    if (role !== 'leader') throw this.state.notLeader(`this broker does not lead ${this.topic}-${this.partition}`);
    if (this.state.producers === undefined) throw this.state.notLeader(`${this.topic}-${this.partition} is being loaded`);
    this.#checkEpoch(expectedEpoch);
    return term;
  }

  /** Throws if the request's leader epoch differs from this replica's. An epoch of 0 or less is not checked. */
  #checkEpoch(expected: number): void {
    const { term } = this.replica.leadership;
    if (expected <= 0 || expected === term) return;
    const older = expected < term;
    throw new FlotillaError(
      older ? 'FENCED_LEADER_EPOCH' : 'UNKNOWN_LEADER_EPOCH',
      `The request is for leader epoch ${expected}, but this replica has ${term}. ${older ? 'Refresh metadata and try again' : 'Try again'}.`,
    );
  }

  #checkRecords(): void {
    if (this.#holdsRecords) return;
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${this.topic} is an internal topic. Only the brokers write to it.`);
  }

  /** Checks that the new leader knows what is committed. @throws OFFSET_NOT_AVAILABLE. */
  checkReady(): void {
    if (this.replica.leadership.ready) return;
    throw new FlotillaError(
      'OFFSET_NOT_AVAILABLE',
      `The new leader of ${this.topic}-${this.partition} does not yet know what is committed. Try again.`,
    );
  }
}
