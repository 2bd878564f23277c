/**
 * Batches, numbers, sends and resolves the records of one partition, in order.
 *
 * Idempotence works as follows. A batch gets its sequence when it is first sent and keeps it through every retry, so the broker drops
 * duplicates. A retry rewinds the queue. Nothing new is sent until every batch in flight is answered or its stream is gone, and then all
 * unresolved batches are sent again in order. The sequence breaks only if the broker has lost the producer's state, or if a batch that may
 * have been sent is abandoned (it timed out or was rejected permanently). The partition then continues under a new producer id, but only
 * once no batch remains that an earlier attempt may have appended. A duplicate is therefore never created silently. A transaction has its
 * own queues, and fails as a whole when a producer would switch to a new id.
 */

import type { Environment, Timer } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { many } from '../../base/format-value.ts';
import type { ProduceResult } from '../../gen/flotilla/v1/data_pb.ts';
import { stampProducer } from '../../record/batch.ts';
import type { RecordHeader } from '../../record/types.ts';
import { fromWire, isRetriable } from '../cluster/calls.ts';
import { classifyFailure, neverConnected } from '../cluster/connection-failure.ts';
import { type MetadataCache, noSuchPartition, type TopicState } from '../cluster/metadata-cache.ts';
import { type Reachability, UnreachableBrokerError } from '../cluster/reachability.ts';
import { deniedAt, isDenied, isFinalRefusal, isOtherCluster, isRefusal } from '../cluster/refusals.ts';
import { LONG_MS } from '../telemetry/long-waits.ts';
import { retryDelayMs } from '../wait.ts';
import { ProducerBatch, splitInHalves, type WaitingCaller, type WithdrawnRecord, withdrawRecords } from './batch.ts';
import { BatchSealer, type SealerOptions } from './batch-sealer.ts';
import type { ProduceStream, StreamedQueue } from './produce-stream.ts';

/** A batch of this size is sent even if the broker is busy. While it cannot be sent, it grows up to `maxBatchBytes`. */
export const TARGET_BATCH_BYTES = 256 * 1024;
/**
 * The maximum number of batches in flight per partition. A broker remembers this many per producer (Kafka's NUM_BATCHES_TO_RETAIN), so with
 * more it could not detect duplicates.
 */
export const MAX_IN_FLIGHT = 5;
const SEQUENCE_LIMIT = 2 ** 31;

/** What a queue needs from its producer. */
export interface QueueOwner {
  readonly environment: Environment;
  readonly metadata: MetadataCache;
  readonly reach: Reachability;
  readonly settings: QueueSettings;
  streamTo(address: string): ProduceStream;
  newProducerId(): Promise<number>;
  /** Returns a smaller form of a batch with one record that was too large, or undefined if there is none. */
  shrink(topic: string, batch: Uint8Array): Uint8Array | undefined;
  /** Asks for a check of the queue's deadlines and stalls by this time. */
  checkAt(queue: PartitionQueue, atMs: number): void;
  /** Called when the batch is settled and its buffer space is free again. */
  settled(batch: ProducerBatch, error: FlotillaError | undefined, queue: PartitionQueue): void;
}

/** The producer's settings that govern how one partition's records are batched and sent. */
export interface QueueSettings extends SealerOptions {
  readonly idempotent: boolean;
  readonly maxInFlight: number;
  readonly maxBatchBytes: number;
  readonly deliveryTimeoutMs: number;
}

const sequenceErrors = new Set(['OUT_OF_ORDER_SEQUENCE_NUMBER', 'UNKNOWN_PRODUCER_ID', 'INVALID_PRODUCER_EPOCH']);

/**
 * The unacknowledged batches of one partition. A batch is open while it takes records, then built (encoded), then in flight, and finally
 * settled (acknowledged or failed).
 *
 * The queue sends nothing while it looks for the leader (`#routing`), backs off (`#retryTimer`) or waits to resend (`#rewinding`). While it
 * waits for a new producer id (`#resetting`), it only resends batches that already have a sequence.
 */
export class PartitionQueue implements StreamedQueue {
  readonly topic: string;
  readonly partition: number;
  readonly transactionalId: string;
  readonly topicId: Uint8Array;
  listedIn: Set<StreamedQueue> | undefined;
  readonly #owner: QueueOwner;
  readonly #environment: Environment;
  readonly #settings: QueueSettings;
  readonly #sealer: BatchSealer;
  #open: ProducerBatch | undefined;
  /** The built and unresolved batches, in order. */
  readonly #batches: ProducerBatch[] = [];
  #inFlight = 0;
  #producerId: number;
  readonly #epoch: number;
  #nextSequence = 0;
  #nextOrdinal = 0;
  /** The size limit of a batch. It falls below the setting after the broker has rejected a batch as too large. */
  #maxBatchBytes: number;
  #stream: ProduceStream | undefined;
  #routing = false;
  #retryTimer: Timer | undefined;
  #attempt = 0;
  #worked = false;
  /** The epoch of the leader that was last sent to. */
  #triedEpoch = -1;
  /** True if a batch must be sent again once all batches in flight are answered. */
  #rewinding = false;
  #rewindAtOnce = false;
  /**
   * True if the broker can no longer accept this producer id's next sequence number, for example after a batch was abandoned. No new batch
   * is sent until the queue has a new producer id.
   */
  #resetting = false;
  #allocating = false;
  #closed = false;

  constructor(owner: QueueOwner, topic: TopicState, partition: number, producerId: number, epoch = 0) {
    this.#owner = owner;
    this.#environment = owner.environment;
    this.#settings = owner.settings;
    this.#sealer = new BatchSealer(owner.settings, topic.name);
    this.#maxBatchBytes = owner.settings.maxBatchBytes;
    this.topic = topic.name;
    this.topicId = topic.topicId;
    this.partition = partition;
    this.#producerId = producerId;
    this.#epoch = epoch;
    this.transactionalId = owner.settings.transactionalId ?? '';
    void this.#route();
  }

  append(
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    timestamp: number,
    size: number,
    waiting: WaitingCaller | undefined,
    sinceMs?: number,
    placement = 0,
  ): void {
    let open = this.#open;
    if (open?.builder && open.builder.sizeBytes + size > this.#maxBatchBytes) {
      this.#build(open);
      open = this.#open;
    }
    if (open === undefined) {
      open = new ProducerBatch(this.#sealer.open(), sinceMs ?? this.#environment.monotonicMs());
      this.#open = open;
      this.#owner.checkAt(this, open.createdAtMs + Math.min(LONG_MS, this.#settings.deliveryTimeoutMs));
    }
    open.builder?.append(key, value, headers, timestamp);
    if (waiting) {
      waiting.index = open.count;
      waiting.timestamp = timestamp;
      open.waiting.push(waiting);
    }
    open.placements.push(placement);
    open.count++;
    open.bufferedBytes += size;
    this.#wake();
  }

  next(idle: boolean): ProducerBatch | undefined {
    if (!this.sendable) return undefined;
    let batch = this.#firstUnsent();
    if (batch === undefined) {
      const open = this.#open;
      if (open?.builder === undefined || (!idle && open.builder.sizeBytes < TARGET_BATCH_BYTES)) return undefined;
      batch = this.#build(open);
      if (batch === undefined || batch.compressing) return undefined;
    }
    if (this.#settings.idempotent) this.#assignSequence(batch);
    else if (batch.attempts === 0) this.#stamp(batch, -1, -1);
    batch.inFlight = true;
    batch.attempts++;
    this.#inFlight++;
    return batch;
  }

  get sendable(): boolean {
    if (this.#rewinding || this.#routing || this.#retryTimer || this.#closed) return false;
    const unsent = this.#firstUnsent();
    if (unsent) return !unsent.compressing && this.#inWindow(unsent.ordinal);
    return this.#open !== undefined && !this.#resetting && this.#inWindow(this.#nextOrdinal);
  }

  get urgent(): boolean {
    return this.#firstUnsent() !== undefined || (this.#open?.builder?.sizeBytes ?? 0) >= TARGET_BATCH_BYTES;
  }

  get waitingSinceMs(): number | undefined {
    return (this.#firstUnsent() ?? this.#open)?.createdAtMs;
  }

  #firstUnsent(): ProducerBatch | undefined {
    for (const batch of this.#batches) if (!batch.inFlight && (!this.#resetting || batch.baseSequence >= 0)) return batch;
    return undefined;
  }

  /**
   * Whether the batch with this ordinal is within `maxInFlight` of the oldest unresolved batch. Later batches count even if they are
   * resolved, because responses can arrive in any order and the broker remembers only a producer's last five batches. Batches that wait for
   * a new producer id do not count.
   */
  #inWindow(ordinal: number): boolean {
    const oldest = this.#resetting ? this.#batches.find(({ baseSequence }) => baseSequence >= 0) : this.#batches[0];
    return oldest === undefined || ordinal - oldest.ordinal < this.#settings.maxInFlight;
  }

  bytesOf(batch: ProducerBatch): Uint8Array {
    return batch.bytes ?? new Uint8Array(0);
  }

  /** True once a leader has acknowledged records of this queue. */
  get worked(): boolean {
    return this.#worked;
  }

  /** The first unsettled batch. */
  get oldest(): ProducerBatch | undefined {
    return this.#batches.find(({ settled }) => !settled) ?? this.#open;
  }

  /** Returns the unsettled batches, in order. */
  unsettled(): ProducerBatch[] {
    const batches = this.#batches.filter(({ settled }) => !settled);
    if (this.#open) batches.push(this.#open);
    return batches;
  }

  receive(batch: ProducerBatch, result: ProduceResult): void {
    if (this.#closed) return;
    batch.inFlight = false;
    this.#inFlight--;
    const { error } = result;
    const failure = error && fromWire(error);
    if (error === undefined || failure?.code === 'DUPLICATE_SEQUENCE_NUMBER') {
      this.#attempt = 0;
      this.#worked = true;
      this.#remove(batch);
      this.#sealer.acknowledged(batch);
      if (!batch.settled) {
        batch.succeed(this.partition, error ? -1 : Number(result.baseOffset), Number(result.logAppendTimeMs));
        this.#owner.settled(batch, undefined, this);
      }
    } else if (failure && sequenceErrors.has(failure.code)) this.#sequenceFailed(batch, failure);
    else if (failure && isRetriable(error)) {
      batch.maybeAppended = true;
      this.#noteRefusal(batch, failure.message);
      this.#rewinding = true;
      if (error.leader && this.#owner.metadata.applyHint(this.topic, this.partition, error.leader)) this.#rewindAtOnce = true;
    } else if (failure?.code === 'MESSAGE_TOO_LARGE' && !batch.settled) {
      if (batch.count > 1) this.#split(batch);
      else this.#shrink(batch, failure);
    } else if (failure) this.#failBatch(batch, isDenied(failure) ? noteMaybeAppended(batch, deniedAt(this, failure)) : failure);
    this.#afterResponse();
  }

  streamFailed(stream: ProduceStream, error: Error | undefined): void {
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    // Nothing was appended if there was no connection, or if the queue was denied access before any batch was acknowledged.
    const unsent = neverConnected(error) || (isDenied(error) && !this.#worked);
    const reason = unsent ? `Cannot reach ${stream.address} (${classifyFailure(error).reason}).` : error?.message;
    for (const batch of this.#batches) {
      if (!batch.inFlight) continue;
      batch.inFlight = false;
      batch.maybeAppended ||= !unsent;
      if (reason !== undefined) this.#noteRefusal(batch, reason);
    }
    this.#inFlight = 0;
    this.#attempt = Math.max(1, this.#attempt);
    if (isFinalRefusal(error, this.#attempt)) {
      this.#failAll(error);
      return;
    }
    this.#rewinding = this.#batches.length > 0 || this.#open !== undefined;
    this.#afterResponse();
  }

  get misrouted(): boolean {
    if (this.#stream === undefined || this.#inFlight === 0) return false;
    const leader = this.#owner.metadata.leader(this.topic, this.partition);
    return leader !== undefined && leader.address !== this.#stream.address;
  }

  /** Fails the batches that are older than the delivery timeout. Returns the deadline of the next one. */
  expire(nowMs: number): number {
    const { deliveryTimeoutMs } = this.#settings;
    const late = this.unsettled().filter(({ createdAtMs }) => createdAtMs <= nowMs - deliveryTimeoutMs);
    if (late.length > 0) this.#timeOut(late);
    return this.unsettled().reduce((first, { createdAtMs }) => Math.min(first, createdAtMs), Number.POSITIVE_INFINITY) + deliveryTimeoutMs;
  }

  #timeOut(late: readonly ProducerBatch[]): void {
    const wrong = this.#wrongAddress?.message;
    for (const batch of late) {
      const unknown = batch.inFlight || batch.maybeAppended;
      const reason = wrong ?? batch.refusal;
      const lastError = reason === undefined ? '' : ` The last error was: ${sentenceOf(reason)}`;
      const error = new FlotillaError(
        'REQUEST_TIMED_OUT',
        `${this.topic}-${this.partition}: not acknowledged within deliveryTimeoutMs (${this.#settings.deliveryTimeoutMs} ms, ${many(batch.attempts, 'attempt')}). ${unknown ? 'It may have been appended.' : 'It was not appended.'}${lastError}`,
      );
      if (batch.inFlight) this.#settle(batch, error);
      else this.#failBatch(batch, error);
    }
    this.#afterResponse();
  }

  /** Fails all batches and stops the queue. A batch that the broker may have appended fails with `error`, and any other with `unsent`. */
  close(error: FlotillaError, unsent: FlotillaError): void {
    for (const batch of this.#stop()) this.#settle(batch, batch.inFlight || batch.maybeAppended ? error : unsent);
  }

  /**
   * Stops the queue of a deleted topic, and returns its unsettled records. Resending them is safe, because a batch in flight carries the
   * deleted topic's id and cannot be appended to its successor.
   */
  withdraw(): WithdrawnRecord[] {
    return this.#stop().flatMap((batch) => {
      try {
        return withdrawRecords(batch, this.partition, this.#sealer.codec);
      } catch (error) {
        this.#settle(batch, new FlotillaError('INVALID_RECORD', `Cannot decompress the batch: ${sentenceOf(error)}`, { cause: error }));
        return [];
      }
    });
  }

  /** Closes the queue, and returns its unsettled batches for the caller to settle. */
  #stop(): ProducerBatch[] {
    const unsettled = this.unsettled();
    this.#closed = true;
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    this.#batches.length = 0;
    this.#open = undefined;
    this.#stream?.detach(this);
    return unsettled;
  }

  // Batches

  /** Seals the open batch and queues it for sending. If the codec fails, it fails the batch's records and returns undefined. */
  #build(batch: ProducerBatch): ProducerBatch | undefined {
    this.#open = undefined;
    try {
      this.#sealer.seal(batch, () => this.#wake());
    } catch (error) {
      this.#settle(batch, compressionFailure(error));
      return undefined;
    }
    batch.ordinal = this.#nextOrdinal++;
    this.#batches.push(batch);
    return batch;
  }

  /**
   * Splits a batch that was too large for the topic. It was not appended, so its halves are sent in its place with its sequences. Later
   * batches in flight are sent again after them. If an earlier attempt appended the batch before the topic's limit was lowered, the broker
   * rejects the halves' sequences, and they fail as possibly appended.
   */
  #split(batch: ProducerBatch): void {
    const parts = splitInHalves(batch, this.#sealer.codec, () => this.#sealer.open());
    let sequence = batch.baseSequence;
    let largest = 0;
    for (const [at, part] of parts.entries()) {
      largest = Math.max(largest, part.builder?.sizeBytes ?? 0);
      this.#sealer.seal(part);
      part.ordinal = batch.ordinal + at;
      part.maybeAppended = batch.maybeAppended;
      if (sequence < 0) continue;
      part.baseSequence = sequence;
      this.#stamp(part, this.#producerId, this.#epoch);
      sequence = (sequence + part.count) % SEQUENCE_LIMIT;
    }
    // Limit later batches to the size of the larger half. The whole batch exceeded the topic's limit, so the new size is still more than
    // half of that limit.
    this.#maxBatchBytes = Math.min(this.#maxBatchBytes, largest);
    const at = this.#batches.indexOf(batch);
    for (const later of this.#batches.slice(at + 1)) later.ordinal++;
    this.#nextOrdinal++;
    this.#batches.splice(at, 1, ...parts);
    batch.replaced(Promise.all(parts.map((part) => part.done())));
    this.#rewinding = true;
    this.#rewindAtOnce = true;
  }

  /** Sends a record that was too large again in a smaller form, with the same sequence, or else fails it. */
  #shrink(batch: ProducerBatch, tooLarge: FlotillaError): void {
    const smaller = this.#owner.shrink(this.topic, this.bytesOf(batch));
    if (smaller === undefined) {
      this.#failBatch(batch, tooLarge);
      return;
    }
    batch.bytes = smaller;
    if (this.#settings.idempotent) this.#stamp(batch, this.#producerId, this.#epoch);
    else this.#stamp(batch, -1, -1);
    this.#rewinding = true;
    this.#rewindAtOnce = true;
  }

  /** Gives a built batch the next sequence under the current producer id, unless it already has one. */
  #assignSequence(batch: ProducerBatch): void {
    if (batch.baseSequence >= 0) return;
    batch.baseSequence = this.#nextSequence;
    this.#nextSequence = (this.#nextSequence + batch.count) % SEQUENCE_LIMIT;
    this.#stamp(batch, this.#producerId, this.#epoch);
  }

  /** Writes the producer, the sequence and the checksum into the batch. */
  #stamp(batch: ProducerBatch, producerId: number, epoch: number): void {
    stampProducer(this.bytesOf(batch), producerId, epoch, batch.baseSequence, this.#settings.crc32c);
  }

  #remove(batch: ProducerBatch): void {
    const at = this.#batches.indexOf(batch);
    if (at === 0) this.#batches.shift();
    else if (at > 0) this.#batches.splice(at, 1);
  }

  #settle(batch: ProducerBatch, error: FlotillaError): void {
    if (batch.settled) return;
    batch.fail(error);
    this.#owner.settled(batch, error, this);
  }

  /** Fails a batch that is not in flight. */
  #failBatch(batch: ProducerBatch, error: FlotillaError): void {
    if (batch === this.#open) {
      this.#open = undefined;
      this.#sealer.discard(batch);
    } else {
      this.#remove(batch);
      if (batch.baseSequence >= 0) this.#resetting = true;
    }
    this.#settle(batch, error);
  }

  /** Fails all batches because the cluster has denied this client access. Nothing is retried until the next record arrives. */
  #failAll(error: FlotillaError): void {
    this.#stream?.detach(this);
    this.#stream = undefined;
    this.#rewinding = false;
    for (const batch of this.#batches.filter(({ settled }) => settled)) this.#failBatch(batch, error);
    // Fail only the batches that exist now. The space that they free may admit waiting records, which get their own attempt.
    for (const batch of this.unsettled()) this.#failBatch(batch, noteMaybeAppended(batch, error));
  }

  /** Handles a batch that the broker rejected because of its sequence. */
  #sequenceFailed(batch: ProducerBatch, error: FlotillaError): void {
    this.#rewinding = true;
    // If an earlier batch is still unacknowledged, the broker rejected this one only because of the gap before it. Resending all batches in
    // order fixes that.
    if (this.#batches.find(({ baseSequence }) => baseSequence >= 0) !== batch) return;
    if (this.transactionalId !== '') {
      this.#failBatch(batch, error);
      return;
    }
    this.#resetting = true;
    if (!batch.maybeAppended) {
      batch.baseSequence = -1;
      return;
    }
    const message = `${this.topic}-${this.partition}: the broker no longer knows this producer. ${sentenceOf(error)} An earlier attempt may have appended the batch. Read the end of the topic before you send it again.`;
    this.#failBatch(batch, new FlotillaError(error.code, message, { cause: error }));
  }

  /**
   * Continues after a response or a failure. Once nothing is in flight, it resends the unresolved batches or asks for a new producer id.
   */
  #afterResponse(): void {
    if (this.#closed) return;
    if (this.#inFlight > 0) {
      this.#wake();
      return;
    }
    for (const batch of [...this.#batches]) {
      if (!batch.settled) continue;
      this.#remove(batch);
      if (batch.baseSequence >= 0) this.#resetting = true;
    }
    if (this.#resetting) this.#reset();
    if (!this.#rewinding) {
      this.#wake();
      return;
    }
    this.#rewinding = false;
    const atOnce = this.#rewindAtOnce;
    this.#rewindAtOnce = false;
    this.#attempt++;
    if (atOnce && this.#attempt <= 3) void this.#route();
    else this.#retryLater();
  }

  /**
   * Restarts the sequence under a new producer id. Batches that cannot have been appended lose their sequences. The others keep theirs, and
   * must be resolved before the new id is requested.
   */
  #reset(): void {
    if (this.#settings.idempotent) {
      for (const batch of this.#batches) if (!batch.maybeAppended) batch.baseSequence = -1;
    }
    if (this.#allocating || this.#batches.some(({ baseSequence }) => baseSequence >= 0)) return;
    this.#allocating = true;
    this.#owner.newProducerId().then(
      (producerId) => {
        this.#allocating = false;
        this.#resetting = false;
        this.#producerId = producerId;
        this.#nextSequence = 0;
        this.#wake();
      },
      (error: unknown) => {
        this.#allocating = false;
        if (this.#closed) return;
        if (isRefusal(error)) this.#failAll(error);
        else this.#retryLater();
      },
    );
  }

  // Routing

  #wake(): void {
    const stream = this.#stream;
    if (stream === undefined && !this.#rewinding && !this.#retryTimer && (this.#open || this.#batches.length > 0)) void this.#route();
    if (stream !== undefined && this.sendable) stream.wake(this, this.urgent);
  }

  #retryLater(): void {
    if (this.#retryTimer || this.#closed) return;
    this.#retryTimer = this.#environment.after(retryDelayMs(Math.max(1, this.#attempt), this.#environment), () => this.#retry());
  }

  #retry(): void {
    this.#retryTimer = undefined;
    if (this.#resetting) this.#reset();
    void this.#route();
  }

  /** Called on any metadata update. With nothing in flight, the queue goes to a new leader at once, because the old one may be silent. */
  metadataChanged(): void {
    if (this.#inFlight > 0 || (this.#retryTimer ?? this.#stream) === undefined || !this.#hasNewLeader) return;
    this.#retryTimer?.cancel();
    this.#retry();
  }

  /**
   * True if the cached leader has a higher epoch than the leader that this queue last sent to. Epochs only grow, so the queue cannot bounce
   * between two brokers.
   */
  get #hasNewLeader(): boolean {
    const leader = this.#owner.metadata.leader(this.topic, this.partition);
    return leader !== undefined && this.#triedEpoch >= 0 && leader.epoch > this.#triedEpoch;
  }

  /** Finds the leader and attaches to its stream. */
  async #route(): Promise<void> {
    if (this.#routing || this.#closed) return;
    this.#routing = true;
    const { metadata } = this.#owner;
    try {
      const hinted = this.#stream !== undefined && metadata.leader(this.topic, this.partition)?.address !== this.#stream.address;
      if (this.#attempt > 0 && !hinted && !this.#hasNewLeader) await metadata.refresh();
      const topic = await metadata.topic(this.topic);
      if (topic.partitions[this.partition] === undefined) throw noSuchPartition(topic, this.partition);
      this.#failUnsent();
    } catch (error) {
      this.#routing = false;
      return this.#routeFailed(error);
    }
    this.#routing = false;
    const leader = metadata.leader(this.topic, this.partition);
    if (this.#closed) return;
    if (leader === undefined) {
      this.#recordRejection('The partition has no leader.');
      this.#attempt++;
      return this.#retryLater();
    }
    this.#triedEpoch = leader.epoch;
    try {
      const stream = this.#owner.streamTo(leader.address);
      if (stream !== this.#stream) this.#stream?.detach(this);
      this.#stream = stream;
      stream.attach(this);
    } catch {
      this.#attempt++;
      return this.#retryLater();
    }
    if (this.#resetting && this.#inFlight === 0) this.#reset();
    this.#wake();
  }

  get #wrongAddress(): UnreachableBrokerError | undefined {
    const leader = this.#owner.metadata.leader(this.topic, this.partition);
    return leader && this.#owner.reach.unreachableError(leader.address);
  }

  /**
   * Fails the unsent batches if the leader advertises an unreachable address and no batch of this partition was ever acknowledged. Waiting
   * would not help.
   */
  #failUnsent(): void {
    const wrong = this.#wrongAddress;
    const batches = this.unsettled();
    if (wrong === undefined || this.#worked || !batches.some(({ attempts }) => attempts > 0)) return;
    const error = new UnreachableBrokerError(wrong.what, `${this.topic}-${this.partition}: not appended. `);
    for (const batch of batches) if (!batch.inFlight && !batch.maybeAppended) this.#failBatch(batch, error);
    this.#attempt = 1;
  }

  #routeFailed(error: unknown): void {
    if (this.#closed) return;
    if ((isRefusal(error) || isOtherCluster(error)) && this.#inFlight === 0) {
      this.#failAll(error);
      return;
    }
    if (error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') {
      for (const batch of this.unsettled()) this.#failBatch(batch, error);
    }
    this.#recordRejection(sentenceOf(error));
    this.#attempt++;
    this.#retryLater();
  }

  #recordRejection(reason: string): void {
    for (const batch of this.unsettled()) this.#noteRefusal(batch, reason);
  }

  #noteRefusal(batch: ProducerBatch, reason: string): void {
    batch.refusal = reason;
    this.#owner.checkAt(this, this.#environment.monotonicMs());
  }
}

function noteMaybeAppended({ maybeAppended }: ProducerBatch, error: FlotillaError): FlotillaError {
  if (!maybeAppended) return error;
  return new FlotillaError(error.code, `${sentenceOf(error)} The record may have been appended before.`, { cause: error });
}

/** A codec whose package does not load is no fault of the records, so that error keeps its code. */
function compressionFailure(error: unknown): FlotillaError {
  if (error instanceof FlotillaError && error.code === 'UNSUPPORTED_COMPRESSION_TYPE') return error;
  return new FlotillaError('INVALID_RECORD', `Cannot compress the batch: ${sentenceOf(error)}`, { cause: error });
}
