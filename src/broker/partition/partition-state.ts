/**
 * The state that a partition keeps in step with its replica's log: the high watermark, the last stable offset, producer state, queues,
 * and the requests that wait for a commit. All calls from the replica are synchronous and in log order.
 */
import { countReferences, pin, release } from '../../base/counted-buffers.ts';
import type { Environment, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { NONE } from '../../base/lists.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import { applyEntry } from '../../queue/entries.ts';
import { endOfCopies, type MirrorState, mirrorStateIn } from '../../queue/mirror.ts';
import { PartitionQueues } from '../../queue/partition-queues.ts';
import { joinSnapshot, splitSnapshot } from '../../queue/snapshot.ts';
import type { Leadership, Replica, ReplicaOwner } from '../../raft/types.ts';
import {
  baseSequenceOf,
  isControlBatch,
  isTransactionalBatch,
  lastOffsetDeltaOf,
  logAppendTimeOf,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
} from '../../record/batch.ts';
import { readMarker } from '../../record/marker.ts';
import { NotLeaderError } from './not-leader.ts';
import { DELETED_MARKERS_PRODUCER_ID, ProducerState } from './producer-state.ts';
import { WaiterQueue } from './waiters.ts';

/** The result of appending a batch. */
export interface ProduceResult {
  /** The offset of the batch's first record, or -1 with acks=none. */
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  /** -1 unless the topic's message.timestamp.type is LogAppendTime. */
  readonly logAppendTimeMs: number;
  /** The log start offset when the batch arrived. */
  readonly logStartOffset: number;
}

/** A reader that waits for changes of a partition. It is notified once for each group of committed entries, and not for each record. */
export interface PartitionSubscriber {
  /** Called when the high watermark, the last stable offset, the role or the log start has changed. */
  advanced(): void;
  /** The partition has left this broker. This is the last call. */
  closed(error: FlotillaError): void;
}

/**
 * A removable reference to a subscriber, cleared on unsubscribe. A Set keeps old copies of its table until the next full garbage
 * collection, and direct references from those would keep every fetch alive, with its request and its records.
 */
interface Subscription {
  subscriber: PartitionSubscriber | undefined;
}

/** The maximum number of streams that wait on one partition. */
export const MAX_SUBSCRIBERS = 10_000;

/**
 * Receives the appended, truncated and applied entries of a partition's Raft replica, and derives the partition's state from them.
 *
 * The state is restoring (`producers` is undefined, and appended entries are buffered), restored, or closed. A snapshot from the leader
 * starts a new restore. Producer and mirror state follow the log as appended; queues and the high watermark follow committed entries only.
 * Requests that wait for an index are rejected when the leader changes.
 */
export class PartitionState implements ReplicaOwner {
  readonly keepsNoPayloads = true;
  /**
   * True if the partition has had a subscriber since the last change of leadership. It stays set when they leave, because a Kafka consumer
   * unsubscribes after each fetch.
   */
  hasReaders = false;
  readonly #replica: Replica;
  readonly #environment: Environment;
  readonly #minInsync: () => number;
  readonly #leadershipChanged: (() => void) | undefined;
  readonly #holdsRecords: boolean;
  readonly #committed = new WaiterQueue<ProduceResult>();
  /** The batches with acks=leader, to which min.insync.replicas does not apply. */
  readonly #onMajority = new WaiterQueue<ProduceResult>();
  readonly #applied = new WaiterQueue<void>();
  #subscribers: Set<Subscription> | undefined;
  #producers: ProducerState | undefined;
  /** The state of the queues. Undefined until the log has a queue entry. It is restored together with the producer state. */
  #queues: PartitionQueues | undefined;
  /** The changes of the mirror state that are appended but not committed yet, in log order, each with the index of its entry. */
  #pendingMirror: readonly { readonly index: number; readonly state: MirrorState }[] = NONE;
  /** Entries that arrived while producer state was being restored. */
  #unrecorded: Entry[] = [];
  /** The number of restores started. */
  #restores = 0;
  #highWatermark: number;
  /** The last known stable offset, used while producer state is being restored. */
  #formerStableOffset = 0;
  #appliedIndex: number;
  #term: number;
  #timer: Timer | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #closed: FlotillaError | undefined;
  /** Called last when the partition leaves this broker. */
  onClosed: ((error: FlotillaError) => void) | undefined;

  constructor(
    replica: Replica,
    environment: Environment,
    options: {
      readonly minInsync: () => number;
      readonly leadershipChanged?: (() => void) | undefined;
      /** False if the log and its snapshots belong to a state machine. Default: true. */
      readonly holdsRecords?: boolean;
    },
  ) {
    this.#replica = replica;
    this.#environment = environment;
    this.#minInsync = options.minInsync;
    this.#leadershipChanged = options.leadershipChanged;
    this.#holdsRecords = options.holdsRecords ?? true;
    this.#highWatermark = replica.log.nextOffset;
    this.#appliedIndex = replica.log.lastIndex;
    this.#term = 0;
    this.#setSnapshotSource();
  }

  /** The offset after the last committed record. */
  get highWatermark(): number {
    return this.#highWatermark;
  }

  /** The offset below which every transaction has a committed marker. It lies between the log's start and the high watermark. */
  get lastStableOffset(): number {
    const producers = this.#producers;
    if (producers !== undefined && producers.transactions === undefined) return this.#highWatermark;
    const unstable = producers?.transactions?.firstUnstableOffset ?? this.#formerStableOffset;
    return Math.min(Math.max(unstable, this.#replica.log.logStartOffset), this.#highWatermark);
  }

  /** The producer state. Undefined until {@link restore} has finished. */
  get producers(): ProducerState | undefined {
    return this.#producers;
  }

  /**
   * The queues as of the last committed entry. Undefined if the partition never had a queue or a delayed record, or is not restored yet.
   */
  get queues(): PartitionQueues | undefined {
    return this.#queues;
  }

  /** The mirror state, including uncommitted entries. Undefined if the partition has never been a mirror, or is not restored yet. */
  get mirror(): MirrorState | undefined {
    return this.#pendingMirror.at(-1)?.state ?? this.#queues?.mirror;
  }

  /** True if this replica leads, and its state includes all that earlier leaders have committed. */
  get isCurrent(): boolean {
    const { leadership, log } = this.#replica;
    const isApplied = log.terms.at(-1)?.term === leadership.term && log.lastIndex === this.#appliedIndex;
    return leadership.role === 'leader' && isApplied && this.#producers !== undefined;
  }

  /**
   * Rebuilds producer state and queues from the log's snapshot, the batches after it, and the entries that are appended meanwhile.
   *
   * Restores can overlap, because a snapshot from the leader can replace the log during a read. The last restore then wins, and the outcome
   * of earlier ones is ignored. A successful restore frees the snapshot's buffer if it holds queue state, so it must not be repeated.
   */
  async restore(): Promise<void> {
    const turn = ++this.#restores;
    const { log } = this.#replica;
    const isOvertaken = () => turn !== this.#restores || this.#replica.log !== log;
    try {
      const snapshot = log.snapshot === undefined || !this.#holdsRecords ? undefined : splitSnapshot(log.snapshot.state);
      let queues = snapshot?.queues;
      let index = (log.snapshot?.index ?? 0) + 1;
      const hasMore = () => index <= log.lastQueueIndex && !isOvertaken();
      const readMore = async () => {
        const { payloads, nextIndex } = await log.readQueueEntries(index);
        queues ??= new PartitionQueues();
        for (const payload of payloads) applyEntry(queues, payload);
        index = nextIndex;
      };
      // Queue entries keep committing during the reads, so nothing may be awaited between the last hasMore() and the use of `queues`.
      while (hasMore()) await readMore();
      if (isOvertaken()) return;
      const producers = await this.#read(snapshot?.producers, queues?.mirror);
      while (hasMore()) await readMore();
      if (isOvertaken()) return;
      this.#queues = queues;
      producers.committed(this.#highWatermark);
      this.#producers = producers;
      if (log.snapshot !== undefined && snapshot?.queues !== undefined) release(log.snapshot.state);
    } catch (error) {
      if (isOvertaken()) return;
      throw error;
    }
    const unrecorded = this.#unrecorded;
    this.#unrecorded = [];
    this.appended(unrecorded);
    // Prune the aborted index. The snapshot may be older than a compaction that removed aborted transactions and their markers
    // (ADR 7).
    this.#producers.transactions?.startAt(Math.max(log.localStartOffset, log.cleanedTo));
    // Wake the read_committed readers, which could not read during the restore.
    this.notify();
  }

  /** Builds producer state from the snapshot's bytes and the batch headers after it. `mirror` is the mirror state at the log's end. */
  async #read(encoded: Uint8Array | undefined, mirror: MirrorState | undefined): Promise<ProducerState> {
    const { log } = this.#replica;
    const producers =
      log.snapshot === undefined || encoded === undefined
        ? new ProducerState(0, this.#environment)
        : ProducerState.decode(encoded, log.snapshot.nextOffset, this.#environment);
    // The scan ends at the log's current end, so it misses entries that commit while it runs. Those are buffered in `#unrecorded`, and
    // recorded afterwards.
    const scannedTo = log.nextOffset;
    let promotedAt = mirror?.phase === 'promoted' && endOfCopies(mirror) >= producers.nextOffset ? endOfCopies(mirror) : undefined;
    await log.scanBatchHeaders(producers.nextOffset, (header, nextOffset) => {
      if (promotedAt !== undefined && nextOffset > promotedAt) {
        producers.forgetAll();
        promotedAt = undefined;
      }
      producers.committed(nextOffset);
      recordBatchHeader(producers, header, nextOffset, 0);
    });
    if (promotedAt !== undefined) producers.forgetAll();
    producers.advance(scannedTo);
    return producers;
  }

  /** Called when a snapshot has replaced the log. Fails waiting producers, and notifies readers below the new start offset. */
  async restored(): Promise<void> {
    const { log } = this.#replica;
    const error = this.notLeader('a snapshot from the leader replaced the log');
    this.#committed.rejectAll(error);
    this.#onMajority.rejectAll(error);
    this.#formerStableOffset = this.lastStableOffset;
    this.#producers = undefined;
    this.#queues = undefined;
    this.#pendingMirror = NONE;
    this.#unrecorded = [];
    this.#highWatermark = log.nextOffset;
    this.#appliedIndex = log.lastIndex;
    this.#applied.release(log.lastIndex);
    if (this.#closed !== undefined) return;
    this.#setSnapshotSource();
    this.notify();
    await this.restore();
  }

  #setSnapshotSource(): void {
    if (this.#holdsRecords) this.#replica.log.snapshotSource = (nextOffset) => this.#encode(nextOffset);
  }

  #encode(nextOffset: number): Uint8Array | undefined {
    if (this.#producers === undefined) return undefined;
    const state = joinSnapshot(this.#producers.encode(nextOffset), this.#queues);
    if (this.#queues !== undefined) countReferences(state);
    return state;
  }

  appended(entries: readonly Entry[]): void {
    const producers = this.#producers;
    if (producers === undefined) {
      for (const entry of entries) {
        pin(entry.payload);
        this.#unrecorded.push(entry);
      }
      return;
    }
    for (const entry of entries) {
      if (entry.kind === EntryKind.batch && entry.nextOffset > producers.nextOffset)
        recordBatchHeader(producers, entry.payload, entry.nextOffset, entry.index);
      else if (entry.kind === EntryKind.queue) this.#noteMirror(producers, entry);
    }
  }

  /** Tracks a mirror state from an appended entry. A leader decides by the log as appended, so it must not wait for the commit. */
  #noteMirror(producers: ProducerState, { payload, index, nextOffset }: Entry): void {
    const state = mirrorStateIn(payload);
    if (state === undefined) return;
    if (index > this.#appliedIndex) this.#pendingMirror = [...this.#pendingMirror, { index, state }];
    if (state.phase === 'promoted' && nextOffset >= producers.nextOffset) producers.forgetAll();
  }

  /**
   * Records a batch that this leader has just proposed in the producer state. It does not wait for Raft to report the entry, so that the
   * next batch in the same turn of the event loop is checked against this one.
   */
  proposed(batch: Uint8Array, nextOffset: number, index: number): void {
    if (this.#producers !== undefined && nextOffset > this.#producers.nextOffset)
      recordBatchHeader(this.#producers, batch, nextOffset, index);
  }

  truncated(index: number, nextOffset: number): void {
    this.#unrecorded = this.#unrecorded.filter((entry) => entry.index <= index);
    this.#pendingMirror = this.#pendingMirror.filter((pending) => pending.index <= index);
    this.#producers?.truncate(nextOffset);
    const error = this.notLeader('the batch was replaced by a newer leader');
    this.#committed.rejectAbove(index, error);
    this.#onMajority.rejectAbove(index, error);
  }

  apply(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined || last.index <= this.#appliedIndex) return;
    if (this.#replica.log.lastQueueIndex > this.#appliedIndex && this.#producers !== undefined) this.#applyToQueues(entries);
    this.#appliedIndex = last.index;
    if (this.#pendingMirror.length > 0) this.#pendingMirror = this.#pendingMirror.filter(({ index }) => index > last.index);
    this.#applied.release(last.index);
    if (last.nextOffset > this.#highWatermark) {
      this.#highWatermark = last.nextOffset;
      this.#producers?.committed(last.nextOffset);
    }
    this.#producers?.transactions?.startAt(this.#replica.log.localStartOffset);
    this.#releaseCommitted();
    if (this.#onMajority.size > 0) this.#onMajority.release(last.index);
    this.notify();
  }

  #applyToQueues(entries: readonly Entry[]): void {
    this.#queues ??= new PartitionQueues();
    for (const { kind, index, payload } of entries)
      if (kind === EntryKind.queue && index > this.#appliedIndex) applyEntry(this.#queues, payload);
  }

  progressed(): void {
    if (this.#committed.size > 0 && this.#minInsync() > 1) this.#releaseCommitted();
  }

  leadershipChanged(leadership: Leadership): void {
    const waits = this.#committed.size > 0 || this.#onMajority.size > 0 || this.#applied.size > 0;
    if (waits && (leadership.role !== 'leader' || leadership.term !== this.#term)) {
      const error = this.notLeader('the leader changed before the batch was committed');
      this.#committed.rejectAll(error);
      this.#onMajority.rejectAll(error);
      this.#applied.rejectAll(error);
    }
    this.#term = leadership.term;
    this.hasReaders = this.readers > 0;
    this.#leadershipChanged?.();
    this.notify();
  }

  /** Resolves once the entry is committed and, if min.insync.replicas exceeds a majority, is on that many disks. */
  untilCommitted(index: number, deadlineMs: number, result: ProduceResult): Promise<ProduceResult> {
    if (index <= this.#releasable()) return Promise.resolve(result);
    this.#expireAt(deadlineMs);
    return this.#committed.wait(index, deadlineMs, result);
  }

  /** Resolves once the entry is committed, regardless of min.insync.replicas. */
  untilOnMajority(index: number, deadlineMs: number, result: ProduceResult): Promise<ProduceResult> {
    if (index <= this.#appliedIndex) return Promise.resolve(result);
    this.#expireAt(deadlineMs);
    return this.#onMajority.wait(index, deadlineMs, result);
  }

  /** Resolves once the entry has been applied here, which needs a majority regardless of min.insync.replicas. */
  untilApplied(index: number, deadlineMs: number): Promise<void> {
    if (index <= this.#appliedIndex) return Promise.resolve();
    this.#expireAt(deadlineMs);
    return this.#applied.wait(index, deadlineMs, undefined);
  }

  /** Returns a function that unsubscribes. @throws THROTTLING_QUOTA_EXCEEDED. */
  subscribe(subscriber: PartitionSubscriber): () => void {
    if (this.#closed !== undefined) throw this.#closed;
    this.#subscribers ??= new Set();
    if (this.#subscribers.size >= MAX_SUBSCRIBERS) {
      throw new FlotillaError(
        'THROTTLING_QUOTA_EXCEEDED',
        `${MAX_SUBSCRIBERS} streams are already reading this partition. Try another replica.`,
      );
    }
    const subscription: Subscription = { subscriber };
    this.#subscribers.add(subscription);
    this.hasReaders = true;
    return () => {
      subscription.subscriber = undefined;
      this.#subscribers?.delete(subscription);
    };
  }

  /** The number of streams that read this partition. */
  get readers(): number {
    return this.#subscribers?.size ?? 0;
  }

  notify(): void {
    if (this.#subscribers !== undefined) for (const { subscriber } of this.#subscribers) subscriber?.advanced();
  }

  /** Called when the partition leaves this broker. All waiters fail with `error`. */
  close(error: FlotillaError): void {
    this.#closed = error;
    this.#timer?.cancel();
    if (this.#holdsRecords) this.#replica.log.snapshotSource = undefined;
    for (const queue of [this.#committed, this.#onMajority]) queue.rejectAll(error);
    this.#applied.rejectAll(error);
    const subscribers = this.#subscribers ?? [];
    this.#subscribers = undefined;
    for (const { subscriber } of subscribers) subscriber?.closed(error);
    this.onClosed?.(error);
  }

  notLeader(why: string): NotLeaderError {
    const { leader, term } = this.#replica.leadership;
    const hint = leader === undefined ? undefined : { brokerId: leader.brokerId, leaderEpoch: term };
    const where = hint === undefined ? 'No leader is known yet' : `Broker ${hint.brokerId} leads in epoch ${hint.leaderEpoch}`;
    return new NotLeaderError(`${capitalize(why)}. ${where}. Refresh metadata and try again.`, hint);
  }

  #releaseCommitted(): void {
    if (this.#committed.size > 0) this.#committed.release(this.#releasable());
  }

  #releasable(): number {
    const minInsync = this.#minInsync();
    const majority = Math.floor(this.#replica.configuration.voters.length / 2) + 1;
    if (minInsync <= majority) return this.#appliedIndex;
    if (this.#replica.leadership.role !== 'leader') return 0;
    return Math.min(this.#appliedIndex, this.#replica.durableOn(minInsync));
  }

  /** Uses one timer per partition, set to the earliest deadline, however many requests wait. */
  #expireAt(deadlineMs: number): void {
    if (deadlineMs >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = deadlineMs;
    this.#timer = this.#environment.after(Math.max(0, deadlineMs - this.#environment.monotonicMs()), () => this.#expire());
  }

  #expire(): void {
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
    const now = this.#environment.monotonicMs();
    const timedOut = () =>
      new FlotillaError(
        'REQUEST_TIMED_OUT',
        'The batch was not committed within its timeout, but may still commit. Send it again with the same sequence.',
      );
    for (const queue of [this.#committed, this.#onMajority]) {
      const next = queue.expire(now, timedOut);
      if (next !== undefined) this.#expireAt(next);
    }
    const next = this.#applied.expire(
      now,
      () => new FlotillaError('REQUEST_TIMED_OUT', 'The leader did not answer within the timeout. Try again.'),
    );
    if (next !== undefined) this.#expireAt(next);
  }
}

/** Records a batch from its header. Reads the fields one by one, because this runs once per batch on every replica. */
function recordBatchHeader(producers: ProducerState, header: Uint8Array, nextOffset: number, index: number): void {
  const producerId = producerIdOf(header);
  if (producerId < 0) {
    producers.advance(nextOffset);
    return;
  }
  if (isControlBatch(header)) {
    producers.appendMarker(readMarker(header), nextOffset);
    return;
  }
  if (producerId === DELETED_MARKERS_PRODUCER_ID && recordCountOf(header) === 0) {
    producers.dropOpenTransactions(nextOffset);
    return;
  }
  // Count the offsets that the batch spans. Compaction removes records from a batch, but their sequences stay used (hazard B30).
  const recordCount = lastOffsetDeltaOf(header) + 1;
  const firstSequence = baseSequenceOf(header);
  const batch = {
    producerId,
    epoch: producerEpochOf(header),
    firstSequence,
    lastSequence: (firstSequence + recordCount - 1) & 0x7fff_ffff,
    baseOffset: nextOffset - recordCount,
    nextOffset,
    index,
    logAppendTimeMs: logAppendTimeOf(header),
    timestampMs: maxTimestampOf(header),
  };
  producers.append(batch, isTransactionalBatch(header));
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
