import { create } from '@bufbuild/protobuf';
import type { Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { isTopicName } from '../../base/group-name.ts';
import { shown } from '../../base/shown.ts';
import { Admin, AllocateProducerIdRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { recordSizeBound } from '../../record/builder.ts';
import { callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type MetadataCache, noSuchPartition, type TopicState } from '../cluster/metadata-cache.ts';
import type { Reach } from '../cluster/reach.ts';
import { type EncodedRecord, encoded, plainRecord, type RecordToSend } from '../topics/records.ts';
import { encodeRecord, type SendableTopic, type TypedRecord, wrongTopic } from '../topics/topic.ts';
import { abortable, sleep, throwIfAborted, withDeadline } from '../wait.ts';
import type { ProducerBatch, RecordMetadata, Waiting } from './batch.ts';
import { intercepted, type Send, traced } from './interceptors.ts';
import { checkOptions, type ProducerOptions } from './options.ts';
import { PartitionQueue, type QueueOwner, type QueueSettings } from './partition-queue.ts';
import { DefaultPartitioner, type Partitioner } from './partitioner.ts';
import type { ProduceStream } from './produce-stream.ts';
import { ProduceStreams } from './produce-streams.ts';
import { type Held, SendBuffer } from './send-buffer.ts';
import { checkCall, type SendOptions } from './send-options.ts';
import { Undelivered } from './undelivered.ts';

export const DEFAULT_CLOSE_DEADLINE_MS = 10_000;
const SWEEP_MS = 250;

interface TopicQueues {
  state: TopicState;
  readonly producerId: number;
  /** By partition number. */
  readonly queues: PartitionQueue[];
}

/** An enqueued record that interceptors are at. */
interface Followed {
  /** Gives back the room that it had while interceptors were at it: from here on it has its own. */
  readonly leave: () => void;
  /** What is known of its last way to the cluster. */
  outcome: 'delivered' | FlotillaError | undefined;
}

interface FollowedOptions extends SendOptions {
  readonly followed?: Followed;
}

interface UnresolvedTopic {
  readonly held: Held[];
  readonly resolved: Promise<void>;
  /** Why the last try failed. */
  failure?: FlotillaError;
}

// The ends of the promise made last: one executor for all, so that a record costs no closure.
let madeResolve: (metadata: RecordMetadata) => void;
let madeReject: (error: unknown) => void;
function keepEnds(resolve: (metadata: RecordMetadata) => void, reject: (error: unknown) => void): void {
  madeResolve = resolve;
  madeReject = reject;
}

/**
 * Sends records. Made by {@link Client.producer}; one for a whole application is right.
 * Records of one partition keep the order of their `send` calls.
 */
export class Producer implements QueueOwner, AsyncDisposable {
  readonly settings: QueueSettings;
  readonly #cluster: Cluster;
  readonly #partitioner: Partitioner | undefined;
  readonly #defaultPartitioner: DefaultPartitioner;
  readonly #buffer: SendBuffer;
  readonly #topics = new Map<string, TopicQueues>();
  readonly #unresolved = new Map<string, UnresolvedTopic>();
  readonly #streams: ProduceStreams;
  readonly #onClosed: (producer: Producer) => void;
  readonly #unsubscribe: () => void;
  readonly #send: Send;
  /** Undefined: there are no interceptors. */
  readonly #intercepted: Send | undefined;
  readonly #followed = new Map<Promise<void>, Followed>();
  #producerId: Promise<number> | undefined;
  #sweepTimer: Timer | undefined;
  readonly #undelivered = new Undelivered();
  readonly #closing = new AbortController();
  #draining = false;
  #closed: Promise<void> | undefined;

  /** @internal use {@link Client.producer} */
  constructor(cluster: Cluster, options: ProducerOptions, onClosed: (producer: Producer) => void) {
    this.#cluster = cluster;
    this.#onClosed = onClosed;
    const { queues, streams, maxBufferedBytes, partitioner, interceptors } = checkOptions(cluster.observer, options, cluster.codecs);
    this.settings = queues;
    this.#streams = new ProduceStreams(cluster, streams);
    this.#partitioner = partitioner;
    this.#defaultPartitioner = new DefaultPartitioner(cluster.environment.uint32());
    this.#buffer = new SendBuffer(maxBufferedBytes, ({ topic, record, size, waiting, sinceMs }) =>
      this.#accept(topic, record, size, waiting, sinceMs),
    );
    const deliver: Send = (topic, record, sendOptions) => this.#deliver(topic, record, sendOptions);
    this.#intercepted = intercepted([...interceptors, ...(cluster.tracing ? [traced(cluster.tracing)] : [])], deliver);
    this.#send = this.#intercepted ?? deliver;
    this.#unsubscribe = cluster.metadata.subscribe(() => {
      for (const { queues } of this.#topics.values()) for (const queue of queues) queue.metadataChanged();
    });
  }

  /** Bytes of records that are not yet acknowledged. */
  get bufferedBytes(): number {
    return this.#buffer.bytes;
  }

  /**
   * Sends a record; resolves when it is acknowledged as `acks` asks. Need not be awaited one by one: what is sent meanwhile shares batches.
   * Waits for space first when `maxBufferedBytes` is reached. The topic is a name, or has its types with it ({@link defineTopic}).
   * @throws FlotillaError UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, MESSAGE_TOO_LARGE, INVALID_RECORD ({@link RecordTypeError} with a typed topic), INVALID_TIMESTAMP,
   *   REQUEST_TIMED_OUT (deliveryTimeoutMs; the message says whether it may have been appended),
   *   NETWORK_EXCEPTION (the leader tells an address that can't be reached from here), OUT_OF_ORDER_SEQUENCE_NUMBER (the same doubt, see its message),
   *   TOPIC_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED, SSL_HANDSHAKE_FAILED,
   *   THROTTLING_QUOTA_EXCEEDED (100,000 calls wait already), CLOSED, ABORTED
   */
  send(topic: string, record: RecordToSend, options?: SendOptions): Promise<RecordMetadata>;
  send<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata>;
  send(topic: string | SendableTopic, record: RecordToSend | TypedRecord, options?: SendOptions): Promise<RecordMetadata> {
    if (typeof topic === 'string' && options === undefined) return this.#send(topic, record as RecordToSend);
    try {
      const checked = options && checkCall(this.#cluster.observer, 'send', options);
      if (typeof topic === 'string') return this.#send(topic, record as RecordToSend, checked);
      const plain = encodeRecord(topic, record);
      return this.#send(topic.name, plain, checked);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends records and waits for all of them. One result a record, in their order, as of Promise.allSettled: a record that failed says so
   * in its own place (`reason` is a FlotillaError as in {@link send}).
   */
  sendBatch(topic: string, records: readonly RecordToSend[], options?: SendOptions): Promise<PromiseSettledResult<RecordMetadata>[]>;
  sendBatch<Key, Value>(
    topic: SendableTopic<Key, Value>,
    records: readonly TypedRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<PromiseSettledResult<RecordMetadata>[]>;
  async sendBatch(topic: string | SendableTopic, records: readonly TypedRecord[], options?: SendOptions) {
    if (!Array.isArray(records)) throw new FlotillaError('INVALID_RECORD', `sendBatch takes an array of records, not ${shown(records)}`);
    return Promise.allSettled(Array.from(records, (record) => this.send(topic as SendableTopic, record, options)));
  }

  /**
   * Fire and forget: takes the record if there is space. False: it was not taken, as `maxBufferedBytes` is reached; `await ready()` and
   * enqueue it again. What fails later is thrown by {@link flush} or {@link close}, whichever comes first.
   * @throws FlotillaError MESSAGE_TOO_LARGE, INVALID_RECORD, INVALID_TIMESTAMP, CLOSED
   */
  enqueue(topic: string, record: RecordToSend): boolean;
  enqueue<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>): boolean;
  enqueue(topic: string | SendableTopic, record: RecordToSend | TypedRecord): boolean {
    this.#assertOpen();
    let plain = typeof topic === 'string' ? (record as RecordToSend) : encodeRecord(topic, record);
    const name = typeof topic === 'string' ? topic : topic.name;
    // Its headers may be something that can be read once, and interceptors read them as well.
    if (this.#intercepted !== undefined) plain = plainRecord(plain);
    const made = encoded(plain);
    const size = recordSizeBound(made.key, made.value, made.headers);
    this.#buffer.assertFits(size);
    if (!this.#buffer.hasSpace(size)) return false;
    if (this.#intercepted === undefined) this.#accept(name, made, size, undefined);
    else this.#follow(this.#intercepted, name, plain, size);
    return true;
  }

  /** Resolves when at least half of `maxBufferedBytes` is free. */
  async ready(options?: SendOptions): Promise<void> {
    const { signal } = checkCall(this.#cluster.observer, 'ready', options);
    await this.#buffer.ready(signal, () => this.#assertOpen());
  }

  /**
   * Resolves when every record given before is acknowledged or has failed.
   * @throws the first failure of an enqueued record since the last flush; ABORTED
   */
  async flush(options?: SendOptions): Promise<void> {
    const { signal } = checkCall(this.#cluster.observer, 'flush', options);
    throwIfAborted(signal);
    await abortable(this.#settledNow(), signal);
    const failure = this.#undelivered.tell();
    if (failure) throw failure;
  }

  /**
   * Takes no more records, waits for the acknowledgement of those it has, and ends its streams. What is not acknowledged after `deadlineMs`
   * (default 10,000) fails with CLOSED. Never takes longer, even with the whole cluster gone.
   * @throws once it is closed: the first failure of an enqueued record that {@link flush} has not thrown, with the number of records that were not delivered
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.#closed ??= this.#close(options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    return this.#closed;
  }

  /** Closes it, as {@link close} does. Where that was called before, its caller knows what was not delivered. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#closed === undefined ? this.close() : this.#closed.catch(() => {});
  }

  // What its queues ask of it

  /** @internal */
  get environment(): Cluster['environment'] {
    return this.#cluster.environment;
  }

  /** @internal */
  get metadata(): MetadataCache {
    return this.#cluster.metadata;
  }

  /** @internal */
  get reach(): Reach {
    return this.#cluster.reach;
  }

  /** @internal */
  streamTo(address: string): ProduceStream {
    return this.#streams.to(address);
  }

  /** @internal A producer id that no other producer ever gets. */
  async newProducerId(): Promise<number> {
    const { firstProducerId } = await callAny(
      this.#cluster,
      Admin.method.allocateProducerId,
      (timeoutMs) => create(AllocateProducerIdRequestSchema, { count: 1, timeoutMs }),
      ({ error }) => error,
      { signal: this.#closing.signal },
    );
    return Number(firstProducerId);
  }

  /** @internal */
  settled(batch: ProducerBatch, error: FlotillaError | undefined, { topic, partition }: PartitionQueue): void {
    this.#cluster.observer.produced(batch, topic, partition, error, this.environment.monotonicMs());
    if (error && batch.unawaited > 0) this.#undelivered.add(error, batch.unawaited);
    this.#buffer.release(batch.bufferedBytes);
  }

  // Taking records in

  #deliver(topic: string, record: RecordToSend, options: FollowedOptions | undefined): Promise<RecordMetadata> {
    let promise: Promise<RecordMetadata>;
    try {
      throwIfAborted(options?.signal);
      this.#assertOpen();
      const made = encoded(record);
      const size = recordSizeBound(made.key, made.value, made.headers);
      this.#buffer.assertFits(size);
      promise = new Promise<RecordMetadata>(keepEnds);
      const waiting: Waiting = { resolve: madeResolve, reject: madeReject, index: 0, timestamp: 0 };
      if (options?.followed) this.#watch(options.followed, promise);
      if (this.#buffer.hasSpace(size)) this.#accept(topic, made, size, waiting);
      else {
        this.#buffer.block({ topic, record: made, size, waiting, promise, sinceMs: this.environment.monotonicMs() }, options?.signal);
        this.#sweep();
      }
    } catch (error) {
      return Promise.reject(error);
    }
    return options?.signal ? abortable(promise, options.signal) : promise;
  }

  /** An enqueued record that interceptors look after: it has its room from now on, and `flush` waits for it, too. */
  #follow(send: Send, topic: string, record: RecordToSend, size: number): void {
    let held = size;
    const leave = () => {
      const bytes = held;
      held = 0;
      this.#buffer.release(bytes);
    };
    this.#buffer.add(size);
    const followed: Followed = { leave, outcome: undefined };
    const options: FollowedOptions = { followed };
    const delivery = send(topic, record, options).finally(leave);
    const done = delivery.then(
      () => void this.#followed.delete(done),
      (error: unknown) => {
        if (this.#followed.delete(done)) this.#undelivered.add(asFailure(error));
      },
    );
    this.#followed.set(done, followed);
  }

  #watch(followed: Followed, promise: Promise<RecordMetadata>): void {
    followed.leave();
    promise.then(
      () => {
        followed.outcome = 'delivered';
      },
      (error: unknown) => {
        followed.outcome = asFailure(error);
      },
    );
  }

  #assertOpen(): void {
    if (this.#draining) throw new FlotillaError('CLOSED', 'the producer is closed');
  }

  /** `sinceMs`: of a record that waited for space; the others come straight from their `send`. */
  #accept(name: string, record: EncodedRecord, size: number, waiting: Waiting | undefined, sinceMs?: number): void {
    this.#buffer.add(size);
    const topic = this.#topics.get(name);
    if (topic) {
      this.#append(topic, record, size, waiting, sinceMs);
      return;
    }
    if (!isTopicName(name)) {
      this.#refuse(size, waiting, wrongTopic(name));
      return;
    }
    let unresolved = this.#unresolved.get(name);
    if (unresolved === undefined) {
      const held: Held[] = [];
      unresolved = { held, resolved: this.#resolve(name, held) };
      this.#unresolved.set(name, unresolved);
    }
    unresolved.held.push({ record, size, waiting, sinceMs: sinceMs ?? this.environment.monotonicMs() });
    this.#sweep();
  }

  #append(topic: TopicQueues, record: EncodedRecord, size: number, waiting: Waiting | undefined, sinceMs?: number): void {
    const { name } = topic.state;
    const newest = this.metadata.cached(name);
    if (newest && newest !== topic.state) {
      topic.state = newest;
      this.#openQueues(topic);
    }
    const count = topic.state.partitions.length;
    let partition: number;
    try {
      const chosen = record.partition ?? this.#partitioner?.(name, record.key, count);
      partition = chosen ?? this.#defaultPartitioner.partition(name, record.key, size, count);
      if (typeof partition !== 'number') throw new TypeError(`it gives a number, not ${shown(partition)}`);
      if (!(Number.isInteger(partition) && partition >= 0 && partition < count)) throw noSuchPartition(topic.state, partition);
    } catch (error) {
      // A partitioner is the application's own code: it must fail no more than its record.
      const failed = () => new FlotillaError('INVALID_RECORD', `the partitioner failed: ${messageOf(error)}`, { cause: error });
      this.#refuse(size, waiting, error instanceof FlotillaError ? error : failed());
      return;
    }
    const queue = topic.queues[partition];
    if (queue === undefined) return;
    queue.append(record.key, record.value, record.headers, record.timestamp ?? this.environment.wallMs(), size, waiting, sinceMs);
    this.#sweep();
  }

  /** Fails a record that was taken and is in no batch. */
  #refuse(size: number, waiting: Waiting | undefined, error: FlotillaError): void {
    if (waiting) waiting.reject(error);
    else this.#undelivered.add(error);
    this.#buffer.release(size);
  }

  #openQueues(topic: TopicQueues): void {
    for (let partition = topic.queues.length; partition < topic.state.partitions.length; partition++) {
      topic.queues.push(new PartitionQueue(this, topic.state, partition, topic.producerId));
    }
  }

  /** Finds the topic and a producer id, then appends what was held meanwhile. */
  async #resolve(name: string, held: Held[]): Promise<void> {
    const { signal } = this.#closing;
    for (;;) {
      try {
        const state = await abortable(this.metadata.topic(name), signal);
        let producerId = -1;
        if (this.settings.idempotent) {
          this.#producerId ??= this.newProducerId();
          producerId = await this.#producerId;
        }
        const topic: TopicQueues = { state, producerId, queues: [] };
        this.#openQueues(topic);
        this.#topics.set(name, topic);
        this.#unresolved.delete(name);
        for (const { record, size, waiting, sinceMs } of held) this.#append(topic, record, size, waiting, sinceMs);
        return;
      } catch (error) {
        this.#producerId = undefined;
        const retriable = error instanceof FlotillaError && error.retriable && error.code !== 'UNKNOWN_TOPIC_OR_PARTITION';
        const failure = error instanceof FlotillaError ? error : new FlotillaError('UNKNOWN_SERVER_ERROR', String(error), { cause: error });
        // Retriable, it is tried again for as long as anything waits for it.
        if (!retriable || signal.aborted || held.length === 0) return this.#dropHeld(name, held, failure);
        const unresolved = this.#unresolved.get(name);
        if (unresolved) unresolved.failure = failure;
        await sleep(this.environment, SWEEP_MS, signal).catch(() => {});
      }
    }
  }

  #dropHeld(name: string, held: Held[], error: FlotillaError): void {
    this.#unresolved.delete(name);
    for (const { size, waiting } of held.splice(0)) this.#refuse(size, waiting, error);
  }

  // Time

  /** Looks after deadlines and silent brokers for as long as anything is unacknowledged. */
  #sweep(): void {
    this.#sweepTimer ??= this.environment.after(SWEEP_MS, () => {
      this.#sweepTimer = undefined;
      this.#cluster.metadata.keepFresh();
      if (this.#buffer.bytes === 0) return;
      const nowMs = this.environment.monotonicMs();
      this.#expireWaiting(nowMs);
      for (const { queues } of this.#topics.values()) for (const queue of queues) queue.expire(nowMs);
      this.#streams.check(nowMs);
      this.#sweep();
    });
  }

  /** Gives up what has waited for space, or for its topic to be found, as long as a delivery may take. */
  #expireWaiting(nowMs: number): void {
    const { deliveryTimeoutMs } = this.settings;
    const before = nowMs - deliveryTimeoutMs;
    const late = (why: string) =>
      new FlotillaError(
        'REQUEST_TIMED_OUT',
        `not acknowledged within deliveryTimeoutMs (${deliveryTimeoutMs} ms): ${why}; it was not appended`,
      );
    this.#buffer.expire(before, () => late('it waited for space, since the records before it are not acknowledged either'));
    for (const [name, { held, failure }] of this.#unresolved) {
      const fresh = held.findIndex(({ sinceMs }) => sinceMs > before);
      const error = late(failure?.message ?? `no broker has told where '${name}' is, or given a producer id`);
      for (const { size, waiting } of held.splice(0, fresh < 0 ? held.length : fresh)) this.#refuse(size, waiting, error);
    }
  }

  #settledNow(): Promise<unknown> {
    const waits = this.#buffer.waits();
    const batches = (queues: readonly PartitionQueue[]) => queues.flatMap((queue) => queue.unsettled().map((batch) => batch.done()));
    for (const [name, { resolved }] of this.#unresolved) {
      waits.push(resolved.then(() => Promise.all(batches(this.#topics.get(name)?.queues ?? []))));
    }
    for (const { queues } of this.#topics.values()) waits.push(...batches(queues));
    return Promise.all([...waits, ...this.#followed.keys()]);
  }

  async #close(deadlineMs: number): Promise<void> {
    this.#draining = true;
    const late = () => new FlotillaError('CLOSED', 'not acknowledged before the close deadline');
    await withDeadline(this.environment, deadlineMs, this.#settledNow(), late).catch(() => {});
    const error = new FlotillaError('CLOSED', 'the producer was closed before the record was acknowledged; it may have been appended');
    this.#closing.abort(error);
    this.#unsubscribe();
    this.#sweepTimer?.cancel();
    const unsent = new FlotillaError('CLOSED', 'the producer was closed before the record could be sent; it was not appended');
    this.#buffer.fail(unsent);
    for (const [name, { held }] of this.#unresolved) this.#dropHeld(name, held, unsent);
    for (const { queues } of this.#topics.values()) for (const queue of queues) queue.close(error, unsent);
    this.#streams.cancel();
    this.#buffer.close(error);
    this.#onClosed(this);
    if (this.#followed.size > 0) await this.#leaveInterceptors();
    const undelivered = this.#undelivered.tellAll();
    if (undelivered) throw undelivered;
  }

  /** What has just failed passes through the interceptors. Those that take longer are not waited for. */
  async #leaveInterceptors(): Promise<void> {
    await new Promise<void>((resolve) => this.environment.nextTurn(resolve));
    const kept = () => new FlotillaError('CLOSED', 'the producer was closed while an interceptor had the record');
    for (const { outcome } of this.#followed.values()) if (outcome !== 'delivered') this.#undelivered.add(outcome ?? kept());
    this.#followed.clear();
  }
}

function asFailure(error: unknown): FlotillaError {
  return error instanceof FlotillaError ? error : new FlotillaError('INVALID_RECORD', messageOf(error), { cause: error });
}
