import type { Timer } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { isTopicName } from '../../base/group-name.ts';
import { recordSizeBound } from '../../record/builder.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import { type Cluster, captureContext } from '../cluster/cluster.ts';
import type { MetadataCache, TopicState } from '../cluster/metadata-cache.ts';
import type { Reachability } from '../cluster/reachability.ts';
import { type EncodedRecord, plainRecord, type RecordToSend, toEncodedRecord } from '../topics/records.ts';
import { SchemaIds, usesRegistry } from '../topics/schema-ids.ts';
import { encodeRecord, type SendableTopic, type TypedRecord, wrongTopic } from '../topics/topic.ts';
import { abortable, abortError, sleep, throwIfAborted } from '../wait.ts';
import type { PendingRecord, ProducerBatch, RecordMetadata, WaitingCaller } from './batch.ts';
import { BatchResults } from './batch-results.ts';
import { DueQueues } from './due-queues.ts';
import { type FollowedRecord, FollowedRecords } from './followed-records.ts';
import { type Send, tracingInterceptor, wrapInInterceptors } from './interceptors.ts';
import { partitionOfJob } from './job-ids.ts';
import type { ProducerSettings } from './options.ts';
import { shrinkDeadLetter } from './oversized-dead-letter.ts';
import type { PartitionQueue, QueueOwner, QueueSettings } from './partition-queue.ts';
import type { DefaultPartitioner, Partitioner } from './partitioner.ts';
import type { ProduceStream } from './produce-stream.ts';
import type { ProduceStreams } from './produce-streams.ts';
import { SchemaWaits } from './schema-waits.ts';
import { SendBuffer } from './send-buffer.ts';
import { checkCall, type SendOptions } from './send-options.ts';
import { StallWarnings } from './stalls.ts';
import { type ChoosePartition, TopicQueues } from './topic-queues.ts';
import { Undelivered } from './undelivered.ts';

const SWEEP_MS = 250;

/** @internal The parts that a producer shares with its transactions. */
export interface SenderDependencies {
  readonly cluster: Cluster;
  readonly settings: ProducerSettings;
  readonly streams: ProduceStreams;
  readonly defaultPartitioner: DefaultPartitioner;
}

/** Internal options that travel with a record through the interceptors. */
interface FollowedOptions extends SendOptions {
  readonly followed?: FollowedRecord;
  /**
   * For a record that waited for a schema id, the monotonic time of its `send` call. Such a record is still sent if `close` was called in
   * the meantime.
   */
  readonly takenMs?: number;
}

/** A topic whose metadata or producer id is being looked up, with the records that wait for the result. */
interface UnresolvedTopic {
  readonly held: PendingRecord[];
  readonly resolved: Promise<void>;
  /** Why the last attempt failed. */
  failure?: FlotillaError;
}

// The resolve and reject functions of the newest promise. All promises share one executor, so a record needs no closure.
let capturedResolve: (metadata: RecordMetadata) => void;
let capturedReject: (error: unknown) => void;
function captureResolvers(resolve: (metadata: RecordMetadata) => void, reject: (error: unknown) => void): void {
  capturedResolve = resolve;
  capturedReject = reject;
}

/**
 * The send methods that {@link Producer} and {@link Transaction} share. Records for the same partition keep their call order.
 *
 * A record may wait in up to three places, in this order: for its schema id, for buffer space, and for its topic's metadata. It is then
 * appended to its partition's queue. While any record is unacknowledged, a periodic sweep enforces the delivery timeout in all of them.
 */
export abstract class Sender implements QueueOwner {
  /** @internal The settings of this sender's partition queues. */
  readonly settings: QueueSettings;
  readonly #cluster: Cluster;
  readonly #partitioner: Partitioner | undefined;
  readonly #defaultPartitioner: DefaultPartitioner;
  readonly #buffer: SendBuffer;
  readonly #topics = new Map<string, TopicQueues>();
  /** When each partition queue's deadlines must next be checked. Every queue with unsettled batches is in here. */
  readonly #due = new DueQueues<PartitionQueue>(SWEEP_MS);
  readonly #unresolved = new Map<string, UnresolvedTopic>();
  readonly #streams: ProduceStreams;
  /** Stops listening for metadata changes. Undefined while no topic is open. */
  #unsubscribe: (() => void) | undefined;
  readonly #send: Send;
  /** @internal If true, each record of a batch must go through `send`, which a subclass overrides. */
  protected readonly watchesSends: boolean = false;
  /** `#deliver` wrapped in the interceptors, or undefined if there are none. */
  readonly #interceptedSend: Send | undefined;
  /** Tracks enqueued records until they are delivered, if they pass through interceptors or wait for a schema. Created on first use. */
  #followed: FollowedRecords | undefined;
  /** The records that wait for a schema id. Undefined if there are none. */
  #schemaWaits: SchemaWaits | undefined;
  #sweepTimer: Timer | undefined;
  /**
   * Logs warnings about records that make no progress. It is created by the first periodic deadline check, so a short transaction never
   * allocates it.
   */
  #stalls: StallWarnings | undefined;
  readonly #undelivered = new Undelivered();
  readonly #closing = new AbortController();

  /** @internal Senders are created by a client or a producer. */
  constructor({ cluster, settings, streams, defaultPartitioner }: SenderDependencies, queues: QueueSettings) {
    const { maxBufferedBytes, partitioner, interceptors } = settings;
    this.#cluster = cluster;
    this.settings = queues;
    this.#streams = streams;
    this.#partitioner = partitioner;
    this.#defaultPartitioner = defaultPartitioner;
    this.#buffer = new SendBuffer(maxBufferedBytes, ({ topic, record, size, waiting, sinceMs }) =>
      this.#accept(topic, record, size, waiting, sinceMs),
    );
    const deliver: Send = (topic, record, sendOptions) => this.#deliver(topic, record, sendOptions);
    this.#interceptedSend = wrapInInterceptors(
      [...interceptors, ...(cluster.tracing ? [tracingInterceptor(cluster.tracing)] : [])],
      deliver,
    );
    this.#send = this.#interceptedSend ?? deliver;
  }

  /** The bytes of unacknowledged records. */
  get bufferedBytes(): number {
    return this.#buffer.bytes;
  }

  /**
   * Sends a record and resolves when it is acknowledged as `acks` requires. You need not await each call, and concurrent sends share
   * batches. If `maxBufferedBytes` is reached, the call first waits for space. The topic is a name or a typed topic ({@link defineTopic}).
   * @throws FlotillaError UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, MESSAGE_TOO_LARGE,
   *   INVALID_RECORD ({@link RecordTypeError} with a typed topic), INVALID_TIMESTAMP, INCONSISTENT_CLUSTER_ID (another cluster answers),
   *   REQUEST_TIMED_OUT (after deliveryTimeoutMs; the message says whether the record may have been appended),
   *   NETWORK_EXCEPTION (the leader advertises an address that this client cannot reach),
   *   OUT_OF_ORDER_SEQUENCE_NUMBER (the record may have been appended; see the message),
   *   TOPIC_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED, SSL_HANDSHAKE_FAILED,
   *   INCOMPATIBLE_SCHEMA, INVALID_SCHEMA, SCHEMA_NOT_FOUND (with a registry serde),
   *   THROTTLING_QUOTA_EXCEEDED (100,000 calls are already waiting), CLOSED, ABORTED
   */
  send(topic: string, record: RecordToSend, options?: SendOptions): Promise<RecordMetadata>;
  send<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata>;
  send(topic: string | SendableTopic, record: RecordToSend | TypedRecord, options?: SendOptions): Promise<RecordMetadata> {
    if (typeof topic === 'string' && options === undefined && this.#schemaWaits === undefined)
      return this.#send(topic, record as RecordToSend);
    try {
      const checked = options && checkCall(this.#cluster.observer, 'send', options);
      const plain = typeof topic === 'string' ? (record as RecordToSend) : encodeRecord(topic, record);
      const send = this.#mustWait(topic, plain) ? this.#afterSchema(topic) : this.#send;
      return send(typeof topic === 'string' ? topic : topic.name, plain, checked);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends records and waits for all of them. Returns one result per record, in order, like Promise.allSettled. The `reason` of a failed
   * record is a FlotillaError, as in {@link send}.
   */
  sendBatch(topic: string, records: readonly RecordToSend[], options?: SendOptions): Promise<PromiseSettledResult<RecordMetadata>[]>;
  sendBatch<Key, Value>(
    topic: SendableTopic<Key, Value>,
    records: readonly TypedRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<PromiseSettledResult<RecordMetadata>[]>;
  async sendBatch(topic: string | SendableTopic, records: readonly TypedRecord[], options?: SendOptions) {
    if (!Array.isArray(records))
      throw new FlotillaError('INVALID_RECORD', `sendBatch takes an array of records, not ${formatValue(records)}.`);
    const isPlain = typeof topic === 'string' && options === undefined && !this.#interceptedSend && !this.#schemaWaits;
    if (isPlain && !this.watchesSends) return this.#deliverAll(topic, records as readonly RecordToSend[]);
    return Promise.allSettled(Array.from(records, (record) => this.send(topic as SendableTopic, record, options)));
  }

  /**
   * Queues a record without waiting for its acknowledgement. Returns false and does not take the record if `maxBufferedBytes` is reached.
   * In that case, `await ready()` and enqueue it again. A later failure is thrown by {@link flush} or {@link Producer.close}, whichever is
   * called first.
   * @throws FlotillaError MESSAGE_TOO_LARGE, INVALID_RECORD, INVALID_TIMESTAMP, CLOSED
   */
  enqueue(topic: string, record: RecordToSend): boolean;
  enqueue<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>): boolean;
  enqueue(topic: string | SendableTopic, record: RecordToSend | TypedRecord): boolean {
    this.assertOpen();
    let plain = typeof topic === 'string' ? (record as RecordToSend) : encodeRecord(topic, record);
    const name = typeof topic === 'string' ? topic : topic.name;
    const send = this.#mustWait(topic, plain) ? this.#afterSchema(topic) : this.#interceptedSend;
    // Copy the record if it takes the slow path. Its headers may be a one-shot iterable, and interceptors need to read them too.
    if (send !== undefined) plain = plainRecord(plain);
    const encoded = toEncodedRecord(plain, this.environment, this.#cluster.observer);
    const size = recordSizeBound(encoded.key, encoded.value, encoded.headers);
    this.#buffer.assertFits(size);
    if (!this.#buffer.hasSpace(size)) return false;
    if (send === undefined) this.#accept(name, encoded, size, undefined);
    else this.#follow(send, name, plain, size);
    return true;
  }

  /** Resolves when at least half of `maxBufferedBytes` is free. */
  async ready(options?: SendOptions): Promise<void> {
    const { signal } = checkCall(this.#cluster.observer, 'ready', options);
    await this.#buffer.ready(signal, () => this.assertOpen());
  }

  /**
   * Resolves when every record that was sent or enqueued before the call is acknowledged or has failed.
   * @throws The first failure of an enqueued record since the last flush; ABORTED
   */
  async flush(options?: SendOptions): Promise<void> {
    const { signal } = checkCall(this.#cluster.observer, 'flush', options);
    throwIfAborted(signal);
    await abortable(this.settledNow(), signal);
    const failure = this.#undelivered.takeFirst();
    if (failure) throw failure;
  }

  // Methods that differ between a producer and a transaction

  /** @internal Throws if no more records are accepted. */
  protected abstract assertOpen(): void;

  /** @internal Returns the producer id and epoch for a topic's batches. */
  protected abstract identify(): Promise<ProducerIdentity>;

  /** @internal Like `identify`, but returns undefined if the producer id is not available without waiting. */
  protected abstract identifyAtOnce(): ProducerIdentity | undefined;

  /** @internal Called when an accepted record has failed. */
  protected abstract lost(error: FlotillaError): void;

  /**
   * @internal Called when a topic was deleted and created again. `hadRecords` is true if the deleted topic had acknowledged records of this
   * sender.
   */
  protected abstract topicReplaced(hadRecords: boolean): void;

  /** @internal Called when the first record arrives, and a moment after the last one was settled. */
  protected activityChanged(): void {}

  /** @internal Allocates a producer id for a partition whose sequence numbers cannot continue. */
  abstract newProducerId(): Promise<number>;

  // Methods that the queues call

  /** @internal The clock and timers, for the partition queues. */
  get environment(): Cluster['environment'] {
    return this.#cluster.environment;
  }

  /** @internal The client's metadata cache, for the partition queues. */
  get metadata(): MetadataCache {
    return this.#cluster.metadata;
  }

  /** @internal Tells the partition queues whether a leader advertises an unreachable address. */
  get reach(): Reachability {
    return this.#cluster.reach;
  }

  /** @internal Returns the produce stream to a broker, opening it if necessary. */
  streamTo(address: string): ProduceStream {
    return this.#streams.to(address);
  }

  /** @internal Returns a smaller form of a batch whose only record is a dead letter that was too large, or undefined if there is none. */
  shrink(topic: string, batch: Uint8Array): Uint8Array | undefined {
    try {
      return shrinkDeadLetter(this.#cluster, topic, batch);
    } catch {
      // An application's codec may fail. The record then fails as too large.
      return undefined;
    }
  }

  /** @internal Schedules a check of the queue's timeouts no later than `atMs`. */
  checkAt(queue: PartitionQueue, atMs: number): void {
    this.#due.add(queue, atMs);
  }

  /** @internal Called when a batch is acknowledged or has failed. Reports the outcome and frees the batch's buffer space. */
  settled(batch: ProducerBatch, error: FlotillaError | undefined, { topic, partition }: PartitionQueue): void {
    this.#cluster.observer.produced(batch, topic, partition, error, this.environment.monotonicMs());
    if (error && batch.unawaited > 0) this.#undelivered.add(error, batch.unawaited);
    if (error) this.lost(error);
    this.#buffer.release(batch.bufferedBytes);
  }

  // Accepting records

  /** Fills in the record's schema ids. Returns true if an id is not known yet, or if earlier records of the topic still wait for theirs. */
  #mustWait(topic: string | SendableTopic, record: RecordToSend): boolean {
    if (typeof topic === 'string') return this.#schemaWaits?.holds(topic) === true;
    return this.#schemaWaits?.holds(topic.name) === true || (usesRegistry(topic) && !SchemaIds.of(this.#cluster).stamp(topic, record));
  }

  #afterSchema(topic: string | SendableTopic): Send {
    return async (name, given, options?: FollowedOptions) => {
      throwIfAborted(options?.signal);
      this.assertOpen();
      const plain = plainRecord(given);
      const { key, value, headers } = toEncodedRecord(plain, this.environment);
      const bytes = recordSizeBound(key, value, headers);
      this.#buffer.assertFits(bytes);
      // Copy the headers, because the caller may reuse the object.
      const record = plain.headers && !Array.isArray(plain.headers) ? { ...plain, headers: { ...plain.headers } } : plain;
      const sinceMs = this.environment.monotonicMs();
      const taken: FollowedOptions = { ...options, takenMs: sinceMs };
      const send = () => this.#send(name, record, taken);
      const inContext = this.#interceptedSend && captureContext(this.#cluster);
      const pass = inContext ? () => inContext(send) : send;
      const typed = typeof topic === 'string' ? undefined : topic;
      this.#schemaWaits ??= new SchemaWaits(this.#cluster, this.#buffer, this.#closing.signal, () => {
        this.#schemaWaits = undefined;
      });
      const sent = this.#schemaWaits.add(name, { typed, record, size: options?.followed ? 0 : bytes, sinceMs, pass });
      this.#sweep();
      return abortable(sent, options?.signal);
    };
  }

  #deliver(topic: string, record: RecordToSend, options: FollowedOptions | undefined): Promise<RecordMetadata> {
    let promise: Promise<RecordMetadata>;
    try {
      throwIfAborted(options?.signal);
      if (options?.takenMs === undefined) this.assertOpen();
      else throwIfAborted(this.#closing.signal);
      const encoded = toEncodedRecord(record, this.environment, this.#cluster.observer);
      const size = recordSizeBound(encoded.key, encoded.value, encoded.headers);
      this.#buffer.assertFits(size);
      promise = new Promise<RecordMetadata>(captureResolvers);
      const waiting: WaitingCaller = { resolve: capturedResolve, reject: capturedReject, index: 0, timestamp: 0 };
      options?.followed?.reachedSender(promise);
      if (this.#buffer.hasSpace(size)) this.#accept(topic, encoded, size, waiting, options?.takenMs);
      else {
        this.#buffer.block({ topic, record: encoded, size, waiting, promise, sinceMs: this.environment.monotonicMs() }, options?.signal);
        this.#sweep();
      }
    } catch (error) {
      return Promise.reject(error);
    }
    return options?.signal ? abortable(promise, options.signal) : promise;
  }

  #deliverAll(topic: string, records: readonly RecordToSend[]): Promise<PromiseSettledResult<RecordMetadata>[]> {
    const { length } = records;
    const results = new BatchResults(length);
    for (let at = 0; at < length; at++) {
      const waiting = results.waitingAt(at);
      try {
        this.assertOpen();
        const encoded = toEncodedRecord(records[at] as RecordToSend, this.environment, this.#cluster.observer);
        const size = recordSizeBound(encoded.key, encoded.value, encoded.headers);
        this.#buffer.assertFits(size);
        if (this.#buffer.hasSpace(size)) this.#accept(topic, encoded, size, waiting);
        else this.#deliver(topic, encoded, undefined).then(waiting.resolve.bind(waiting), waiting.reject.bind(waiting));
      } catch (error) {
        waiting.reject(error);
      }
    }
    return results.settled;
  }

  /** Sends an enqueued record through the interceptors or the wait for its schema. Its space is reserved now, and `flush` waits for it. */
  #follow(send: Send, topic: string, record: RecordToSend, size: number): void {
    this.#followed ??= new FollowedRecords(this.#buffer, this.#undelivered, (error) => this.lost(error));
    this.#followed.add(size, (followed) => {
      const options: FollowedOptions = { followed };
      return send(topic, record, options);
    });
  }

  /** Counts a record in the buffer, and appends it or makes it wait for its topic. `sinceMs` is set if it has already waited elsewhere. */
  #accept(name: string, record: EncodedRecord, size: number, waiting: WaitingCaller | undefined, sinceMs?: number): void {
    this.#buffer.add(size);
    const topic = this.#topics.get(name) ?? this.#openAtOnce(name);
    if (topic && !this.#awaitsMetadata(topic.state, record)) {
      this.#append(topic, record, size, waiting, sinceMs);
      return;
    }
    if (!isTopicName(name)) {
      this.#refuse(size, waiting, wrongTopic(name));
      return;
    }
    this.#heldFor(name).push({ record, size, waiting, sinceMs: sinceMs ?? this.environment.monotonicMs() });
    this.#sweep();
  }

  /** Returns the records that wait for the topic's lookup, which it starts if necessary. */
  #heldFor(name: string): PendingRecord[] {
    const unresolved = this.#unresolved.get(name);
    if (unresolved !== undefined) return unresolved.held;
    const held: PendingRecord[] = [];
    this.#unresolved.set(name, { held, resolved: this.#resolve(name, held) });
    return held;
  }

  /** Whether the record must wait for a metadata lookup: its partition is not known yet, or earlier records of its topic are waiting. */
  #awaitsMetadata({ name, partitions }: TopicState, { partition }: EncodedRecord): boolean {
    if (this.#unresolved.size > 0 && this.#unresolved.has(name)) return true;
    return partition !== undefined && partition >= partitions.length && partition >= (this.metadata.cached(name)?.partitions.length ?? 0);
  }

  #append(topic: TopicQueues, record: EncodedRecord, size: number, waiting: WaitingCaller | undefined, sinceMs?: number): void {
    const error = topic.append(record, size, waiting, sinceMs);
    if (error) this.#refuse(size, waiting, error);
    else this.#sweep();
  }

  /** Fails a record that was accepted but is not in a batch. */
  #refuse(size: number, waiting: WaitingCaller | undefined, error: FlotillaError): void {
    if (waiting) waiting.reject(error);
    else this.#undelivered.add(error);
    this.lost(error);
    this.#buffer.release(size);
  }

  #openAtOnce(name: string): TopicQueues | undefined {
    const state = this.#unresolved.has(name) ? undefined : this.metadata.cached(name);
    const identity = state && this.identifyAtOnce();
    return state && identity && this.#openTopic(state, identity);
  }

  #openTopic(state: TopicState, identity: ProducerIdentity): TopicQueues {
    const { name } = state;
    const choose: ChoosePartition = (record, size, count) =>
      partitionOfJob(this.#cluster, name, record, count) ??
      record.partition ??
      this.#partitioner?.(name, record.key, count) ??
      this.#defaultPartitioner.partition(name, record.key, size, count, this.#buffer.bytes);
    // Use the newest cached state, because the topic may have been recreated during the wait for a producer id.
    const topic = new TopicQueues(this, this.metadata.cached(name) ?? state, identity, choose);
    this.#topics.set(name, topic);
    if (this.#closing.signal.aborted) return topic;
    this.#unsubscribe ??= this.metadata.subscribe(() => this.#metadataChanged());
    this.#sweep();
    return topic;
  }

  #metadataChanged(): void {
    for (const topic of this.#topics.values()) {
      if (topic.isReplaced) this.#repartition(topic);
      else for (const queue of topic.queues) queue.metadataChanged();
    }
  }

  /** Moves the unacknowledged records of a deleted topic to its successor, ahead of later records. They are partitioned again. */
  #repartition(deleted: TopicQueues): void {
    const { name } = deleted.state;
    this.topicReplaced(deleted.queues.some(({ worked }) => worked));
    this.#topics.delete(name);
    const { batches, records } = deleted.withdraw();
    if (records.length === 0) return;
    const held = this.#heldFor(name);
    for (const record of [...records, ...held.splice(0)]) held.push(record);
    const settled = this.#heldSettled(name);
    for (const batch of batches) batch.replaced(settled);
    // Count the records' sizes instead of the batches' sizes. The two differ for a batch that was split.
    this.#buffer.add(records.reduce((sum, { size }) => sum + size, 0));
    this.#buffer.release(batches.reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0));
  }

  /** Looks up the topic and a producer id, then appends the records that were held in the meantime. */
  async #resolve(name: string, held: PendingRecord[]): Promise<void> {
    const { signal } = this.#closing;
    for (;;) {
      try {
        const state = await abortable(this.metadata.topic(name), signal);
        const highest = held.reduce((most, { record }) => Math.max(most, record.partition ?? 0), 0);
        // Refresh if a record names an unknown partition. If it does not exist, only its records fail, when they are appended.
        if (highest >= state.partitions.length) await this.metadata.topicWith(name, highest, signal).catch(() => {});
        const topic = this.#topics.get(name) ?? this.#openTopic(state, await abortable(this.identify(), signal));
        // Loop until `held` stays empty. A record that fails frees space, which may admit more records to the end of `held`.
        while (held.length > 0) this.#appendHeld(topic, held.splice(0));
        this.#unresolved.delete(name);
        return;
      } catch (error) {
        const retriable = error instanceof FlotillaError && error.retriable && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION';
        const failure = error instanceof FlotillaError ? error : new FlotillaError('UNKNOWN_SERVER_ERROR', String(error), { cause: error });
        // Retry a retriable error for as long as records are waiting.
        if (!retriable || signal.aborted || held.length === 0) return this.#dropHeld(name, held, failure);
        const unresolved = this.#unresolved.get(name);
        if (unresolved) unresolved.failure = failure;
        await sleep(this.environment, SWEEP_MS, signal).catch(() => {});
      }
    }
  }

  #appendHeld(topic: TopicQueues, records: readonly PendingRecord[]): void {
    const { signal } = this.#closing;
    for (const { record, size, waiting, sinceMs } of records) {
      // Check the signal again for each record. In a transaction, one failed record stops the sender, and the remaining records must fail
      // too.
      if (signal.aborted) this.#refuse(size, waiting, abortError(signal));
      else this.#append(topic, record, size, waiting, sinceMs);
    }
  }

  #dropHeld(name: string, held: PendingRecord[], error: FlotillaError): void {
    this.#unresolved.delete(name);
    for (const { size, waiting } of held.splice(0)) this.#refuse(size, waiting, error);
  }

  // Timeouts

  /** Checks deadlines and silent brokers for as long as any record is unacknowledged. */
  #sweep(): void {
    if (this.#sweepTimer !== undefined) return;
    this.#sweepTimer = this.environment.after(SWEEP_MS, () => this.#checkDeadlines());
    this.activityChanged();
  }

  #checkDeadlines(): void {
    this.#sweepTimer = undefined;
    this.#cluster.metadata.keepFresh();
    const nowMs = this.environment.monotonicMs();
    this.#stalls ??= new StallWarnings(this.#cluster);
    const stalls = this.#stalls;
    const isIdle = this.#buffer.bytes === 0;
    stalls.checkTopics(this.#unresolved);
    if (!isIdle) this.#expireWaiting(nowMs);
    this.#due.visit(nowMs, (queue) => {
      const nextMs = stalls.checkQueue(nowMs, queue);
      return nextMs === undefined ? undefined : Math.min(nextMs, queue.expire(nowMs));
    });
    if (isIdle) {
      this.activityChanged();
      return;
    }
    this.#streams.check(nowMs);
    if (!this.#closing.signal.aborted) this.#sweep();
  }

  /** Fails the records that have waited for space, a schema or their topic's metadata for longer than the delivery timeout. */
  #expireWaiting(nowMs: number): void {
    const { deliveryTimeoutMs } = this.settings;
    const before = nowMs - deliveryTimeoutMs;
    const late = (reason: string) =>
      new FlotillaError(
        'REQUEST_TIMED_OUT',
        `The record was not acknowledged within deliveryTimeoutMs (${deliveryTimeoutMs} ms). It was not appended. ${sentenceOf(reason)}`,
      );
    this.#buffer.expire(before, () => late('It waited for space, because earlier records are not acknowledged either.'));
    this.#schemaWaits?.expire(before, late);
    for (const [name, { held, failure }] of this.#unresolved) {
      const fresh = held.findIndex(({ sinceMs }) => sinceMs > before);
      const error = late(failure?.message ?? `No broker has returned the metadata of '${name}' or a producer id.`);
      for (const { size, waiting } of held.splice(0, fresh < 0 ? held.length : fresh)) this.#refuse(size, waiting, error);
    }
  }

  // Closing

  /** @internal Resolves when every record accepted so far is acknowledged or has failed. */
  settledNow(): Promise<unknown> {
    const waits = [...this.#buffer.waits(), ...(this.#schemaWaits?.waits() ?? [])];
    for (const name of this.#unresolved.keys()) waits.push(this.#heldSettled(name));
    return Promise.all([...waits, ...batchesDone(this.#due.all), ...(this.#followed?.waits() ?? [])]);
  }

  /** Resolves when the records that wait for the topic's lookup are acknowledged or have failed. */
  async #heldSettled(name: string): Promise<void> {
    await this.#unresolved.get(name)?.resolved;
    await Promise.all(batchesDone(this.#topics.get(name)?.queues ?? []));
  }

  /** @internal True from the first record until a moment after the last one was settled. */
  protected get isSending(): boolean {
    return this.#sweepTimer !== undefined;
  }

  /** @internal The failure of enqueued records that neither `flush` nor `close` has thrown yet. */
  get unreportedFailure(): FlotillaError | undefined {
    return this.#undelivered.peek();
  }

  /** @internal Closes the queues of all topics. No record may be pending. The next record opens new ones, whose sequences begin at 0. */
  protected closeTopics(): void {
    const unused = new FlotillaError('CLOSED', 'The producer is idle.');
    for (const { queues } of this.#topics.values()) for (const queue of queues) queue.close(unused, unused);
    this.#topics.clear();
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  /** @internal Fires when {@link stop} is called. */
  protected get stopping(): AbortSignal {
    return this.#closing.signal;
  }

  /** @internal Fails all unacknowledged records and stops sending. `unsent` is the error for records that were never sent. */
  protected stop(error: FlotillaError, unsent: FlotillaError): void {
    this.#closing.abort(error);
    this.#unsubscribe?.();
    this.#sweepTimer?.cancel();
    this.#buffer.fail(unsent);
    this.#schemaWaits?.fail(unsent);
    for (const [name, { held }] of this.#unresolved) this.#dropHeld(name, held, unsent);
    for (const { queues } of this.#topics.values()) for (const queue of queues) queue.close(error, unsent);
    this.#buffer.close(error);
  }

  /** @internal Call after {@link stop}. Throws if enqueued records have failed and the failure was not reported. */
  protected async throwUndelivered(): Promise<void> {
    if (this.#followed?.isEmpty === false) await this.#followed.abandon(this.environment);
    const undelivered = this.#undelivered.takeAll();
    if (undelivered === undefined) return;
    // Log the error as well, because the application may not await `close`.
    this.#cluster.observer.log.error('records.undelivered', { error: undelivered });
    throw undelivered;
  }
}

function batchesDone(queues: readonly PartitionQueue[]): Promise<void>[] {
  return queues.flatMap((queue) => queue.unsettled().map((batch) => batch.done()));
}
