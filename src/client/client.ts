import type { Cryptography } from '../base/cryptography.ts';
import { type Environment, silentLogger } from '../base/environment.ts';
import { FlotillaError, messageOf, sentenceOf } from '../base/errors.ts';
import { type BackgroundCompression, CompressionTable } from '../record/compression.ts';
import { crc32c } from '../record/crc32c.ts';
import type { Crc32c } from '../record/types.ts';
import type { Connect } from '../rpc/types.ts';
import { Admin } from './admin/admin.ts';
import { Channels } from './cluster/channels.ts';
import type { Cluster } from './cluster/cluster.ts';
import { MetadataCache } from './cluster/metadata-cache.ts';
import { Reachability } from './cluster/reachability.ts';
import { type ClientOptions, checkConnect } from './connect-options.ts';
import { Consumer } from './consumer/consumer.ts';
import { type DecodedBatch, decodeKafkaFetch, type KafkaFetch } from './consumer/kafka-fetch.ts';
import type { ConsumerOptions, ConsumerRecordOf, TopicToRead } from './consumer/options.ts';
import type { RecordOf, SubscribedTopic } from './group/received.ts';
import type { SubscribeOptions } from './group/subscribe-options.ts';
import { Subscription } from './group/subscription.ts';
import { TaskGroup, type TaskGroupOptions, type TaskRunner } from './group/task-group.ts';
import { withIdentity } from './login/identity.ts';
import { callback, readOptions } from './options/values.ts';
import { checkProcess, type ProcessHandler, type ProcessOptions } from './processing/process-options.ts';
import { Processor, type UntypedHandler } from './processing/processor.ts';
import type { ProducerOptions } from './producer/options.ts';
import { DEFAULT_CLOSE_DEADLINE_MS, Producer } from './producer/producer.ts';
import { type QueueOptions, queueReads, readQueueTopics } from './queue/options.ts';
import { Queue } from './queue/queue.ts';
import type { QueueRecord, QueueRecordOf } from './queue/queue-record.ts';
import { type ClientLogger, Observer, type OpenChannel } from './telemetry/observer.ts';
import { Tracing } from './telemetry/open-telemetry.ts';
import type { ClientStatistics } from './telemetry/statistics.ts';
import type { SendableTopic, Topic } from './topics/topic.ts';
import { abortable, retryDelayMs, sleep, throwIfAborted } from './wait.ts';

/** The platform that a client runs on. connect.ts has the one for Node, and a simulation provides its own. */
export interface ClientPlatform {
  readonly environment: Environment;
  readonly connect: Connect;
  /** True if the connections of `connect` are private: they use TLS or stay in memory. `tls` and `sasl` check this. Default: false. */
  readonly confidential?: boolean | undefined;
  /** Default: none. */
  readonly compression?: CompressionTable | undefined;
  /** @internal The codec for `compression: 'auto'`. Default: zstd, or else gzip, from `compression`, on this thread. */
  readonly autoCodec?: BackgroundCompression | undefined;
  /** Default: a JavaScript implementation. */
  readonly crc32c?: Crc32c | undefined;
  /** The maximum size of one decompressed batch, in bytes. Default: 256 MiB. */
  readonly maxDecompressedBytes?: number | undefined;
  /** Salts passwords for `admin.users.set`. If not set, that call fails. */
  readonly cryptography?: Cryptography | undefined;
  /** The logger to use if the application provides none. Default: no logging. */
  readonly logger?: ClientLogger | undefined;
  /** Opens the channels on which {@link ClientEvents} are published. If not set, they are not published. */
  readonly openChannel?: OpenChannel | undefined;
}

export const DEFAULT_CONNECT_TIMEOUT_MS = 10_000;

/** A connection to a cluster, created by `connect`. Close it, or declare it with `await using`. Closing releases all its resources. */
export class Client implements AsyncDisposable {
  /** Administers topics, offsets, leaders and the cluster. */
  readonly admin: Admin;
  readonly #cluster: Cluster;
  readonly #closing: AbortController;
  readonly #handles = new Set<Producer | Consumer<unknown>>();
  readonly #subscriptions = new Set<{
    readonly unreadBytes: number;
    readonly lag: number;
    close(options: { readonly deadlineMs: number }): Promise<void>;
  }>();
  readonly #taskGroups = new Set<TaskGroup>();
  readonly #queues = new Set<Pick<Queue, 'close'>>();
  /** The dead-letter producer, shared by all subscriptions. */
  #deadLetters: Producer | undefined;
  #closed: Promise<void> | undefined;

  private constructor(cluster: Cluster, closing: AbortController) {
    this.#cluster = cluster;
    this.#closing = closing;
    this.admin = new Admin(cluster);
  }

  /**
   * Connects on a given platform. On Node, use `connect`.
   * @throws FlotillaError BROKER_NOT_AVAILABLE (no broker answered within connectTimeoutMs), INVALID_REQUEST, UNSUPPORTED_VERSION, ABORTED
   */
  static async open(platform: ClientPlatform, options: ClientOptions): Promise<Client> {
    const {
      environment,
      confidential = false,
      cryptography,
      compression = new CompressionTable(),
      autoCodec,
      maxDecompressedBytes,
    } = platform;
    const settings = checkConnect(options);
    const { bootstrap, signal, connectTimeoutMs = DEFAULT_CONNECT_TIMEOUT_MS, logger, openTelemetry, warnings } = settings;
    if (settings.tls !== undefined && !confidential) throw new FlotillaError('INVALID_REQUEST', 'This platform has no TLS. Use connect().');
    throwIfAborted(signal);
    const closing = new AbortController();
    const observer = new Observer(logger ?? platform.logger ?? silentLogger, platform.openChannel);
    const identity = { ...settings, environment, confidential, log: observer.log, closing: closing.signal };
    const channels = new Channels(withIdentity(platform.connect, identity));
    const metadata = new MetadataCache(environment, channels, bootstrap, closing.signal, (address, error) =>
      observer.log.warn('broker.of-another-cluster', { address, advice: error.message }),
    );
    const codecs = { compression, autoCodec, crc32c: platform.crc32c ?? crc32c, maxDecompressedBytes };
    for (const warning of warnings) observer.warnOnce(...warning);
    const tracing = openTelemetry && new Tracing(openTelemetry);
    const reach = new Reachability({ environment, channels, metadata, log: observer.log, closing: closing.signal });
    const shared = { environment, channels, metadata, reach, codecs, observer, tracing, cryptography };
    const client = new Client({ ...shared, clientId: settings.clientId, closing: closing.signal }, closing);
    const late = environment.after(connectTimeoutMs, () =>
      closing.abort(new FlotillaError('REQUEST_TIMED_OUT', 'connectTimeoutMs has expired.')),
    );
    try {
      await abortable(firstRefresh(environment, metadata, closing.signal, connectTimeoutMs), signal);
      return client;
    } catch (error) {
      await client.close({ deadlineMs: 0 });
      throw error;
    } finally {
      late.cancel();
    }
  }

  /** The cluster's id as 32 hex digits. Undefined until a broker has reported it. */
  get clusterId(): string | undefined {
    return this.#cluster.metadata.clusterId;
  }

  /** @internal The id of the topic to which this client sends under that name. It asks no broker. */
  knownTopicId(name: string): string | undefined {
    return this.#cluster.metadata.cached(name)?.id;
  }

  /** @internal The clock, timers and log that libraries on top of this client share with it, so that they also run in a simulation. */
  get platform(): { readonly environment: Environment; readonly log: ClientLogger } {
    return { environment: this.#cluster.environment, log: this.#cluster.observer.log };
  }

  /** A snapshot of the client's counters and of its work in flight. */
  get statistics(): ClientStatistics {
    const present = { bufferedBytes: 0, unreadBytes: 0, lag: 0 };
    const addReader = (unreadBytes: number, lag: number) => {
      present.unreadBytes += unreadBytes;
      present.lag += lag;
    };
    for (const handle of this.#handles) {
      if (handle instanceof Producer) present.bufferedBytes += handle.bufferedBytes;
      else addReader(handle.unreadBytes, handle.lag());
    }
    for (const { unreadBytes, lag } of this.#subscriptions) addReader(unreadBytes, lag);
    const { calls, streams } = this.#cluster.channels;
    return this.#cluster.observer.counts.snapshot({ ...present, inFlight: { calls, streams } });
  }

  /**
   * Decodes one partition of an answer to Kafka's Fetch with this client's codecs, batch by batch. It makes no call.
   * @throws FlotillaError CORRUPT_MESSAGE, INVALID_RECORD, MESSAGE_TOO_LARGE, UNSUPPORTED_COMPRESSION_TYPE, while it is iterated
   */
  decodeKafkaFetch(fetched: KafkaFetch): Iterable<DecodedBatch> {
    return decodeKafkaFetch(this.#cluster.codecs, fetched);
  }

  /** Creates a producer. @throws FlotillaError INVALID_REQUIRED_ACKS or INVALID_REQUEST (conflicting options), CLOSED */
  producer(options: ProducerOptions = {}): Producer {
    this.#assertOpen();
    return this.#newProducer(options);
  }

  /** Creates a consumer without a group. It starts reading at once. @throws FlotillaError INVALID_REQUEST (no topic), CLOSED */
  consumer<const Read extends TopicToRead>(options: ConsumerOptions<Read>): Consumer<ConsumerRecordOf<Read>> {
    this.#assertOpen();
    const consumer = new Consumer<ConsumerRecordOf<Read>>(this.#cluster, options, () => this.#handles.delete(consumer));
    this.#handles.add(consumer);
    return consumer;
  }

  /**
   * Reads topics as a member of a consumer group, which it joins at once. A topic is a name, a typed topic ({@link defineTopic}) or a
   * RegExp.
   *
   * ```ts
   * for await (const order of client.subscribe('orders', { group: 'billing' })) await bill(order);
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, CLOSED
   */
  subscribe<const Subscribed extends SubscribedTopic>(
    topics: Subscribed | readonly Subscribed[],
    options: SubscribeOptions,
  ): Subscription<RecordOf<Subscribed>> {
    this.#assertOpen();
    const deadLetters = () => {
      this.#deadLetters ??= this.producer();
      return this.#deadLetters;
    };
    const subscription = new Subscription<RecordOf<Subscribed>>(this.#cluster, topics, options, { deadLetters }, () => {
      this.#subscriptions.delete(subscription);
    });
    this.#subscriptions.add(subscription);
    return subscription;
  }

  /**
   * Makes a worker that shares the topic's records with the other workers of its group. Any number of workers can read one partition, and
   * a slow or failing record delays no other. Delays, retries and dead letters are kept by the brokers.
   *
   * With a list of up to 100 topics, it takes from a topic only while those before it have no records, or else by `weights`.
   *
   * ```ts
   * await using queue = client.queue('jobs', { group: 'mailers' });
   * await queue.run((job) => sendMail(job.value), { concurrency: 32 });
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, CLOSED
   */
  queue<const Queued extends string | Topic>(topic: Queued | readonly Queued[], options: QueueOptions): Queue<QueueRecordOf<Queued>> {
    return this.#newQueue(topic, options, true);
  }

  /** @internal A worker that is no member of its group, for one request of the REST API. */
  transientQueue(topic: string, options: QueueOptions): Queue {
    return this.#newQueue(topic, options, false);
  }

  #newQueue<Received extends QueueRecord<unknown, unknown>>(topic: unknown, options: unknown, isMember: boolean): Queue<Received> {
    this.#assertOpen();
    const settings = readOptions(this.#cluster.observer, 'queue', options, queueReads, { required: ['group'] });
    const queued = readQueueTopics(topic, settings);
    const queue = new Queue<Received>(this.#cluster, queued, { ...settings, isMember }, () => this.#queues.delete(queue));
    this.#queues.add(queue);
    return queue;
  }

  /**
   * Joins a group whose members share named tasks instead of partitions. `run` is called for each task that this member gets.
   *
   * ```ts
   * await using group = client.shareTasks({ group: 'crawlers' }, (site, signal) => crawl(site, signal));
   * group.setTasks(['example.com', 'example.org'], 1);
   * await group.ended;
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, CLOSED
   */
  shareTasks(options: TaskGroupOptions, run: TaskRunner): TaskGroup {
    this.#assertOpen();
    const group = new TaskGroup(this.#cluster, options, run, () => this.#taskGroups.delete(group));
    this.#taskGroups.add(group);
    return group;
  }

  /**
   * Reads `from` as a member of `group`, and writes the handler's results to `to` exactly once: the outputs and the group's offsets commit
   * in one transaction. Readers of the outputs need `isolation: 'read_committed'`. Handlers run concurrently, in order for each key and
   * with retries, as in {@link Subscription.run}. After a failure a handler may run again for the same record, so its other side effects
   * are not exactly-once.
   *
   * ```ts
   * await client.process({ from: orders, to: invoices, group: 'billing' }, (order) => ({ key: order.key, value: bill(order.value) }));
   * ```
   * Processing survives broker failures. After `signal` or {@link close}, it commits the finished work, leaves the group and resolves.
   * @throws {@link RecordFailedError}; FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, UNKNOWN_TOPIC_OR_PARTITION (an output topic),
   *   MESSAGE_TOO_LARGE or INVALID_RECORD (a broker rejects an output), UNSUPPORTED_VERSION (the cluster has no transactions),
   *   INVALID_TRANSACTION_TIMEOUT, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, CLOSED (the client is already closed), and any error that
   *   iterating a subscription throws
   */
  async process<const From extends SubscribedTopic, To extends string | SendableTopic | undefined = undefined>(
    options: ProcessOptions<From, To>,
    handler: ProcessHandler<From, To>,
  ): Promise<void> {
    this.#assertOpen();
    const settings = checkProcess(this.#cluster.observer, options);
    const handle = callback<UntypedHandler>(handler, 'The handler of process');
    if (settings.signal?.aborted) return;
    const processor = new Processor(this.#cluster, settings, (producerOptions) => this.#newProducer(producerOptions));
    this.#subscriptions.add(processor.subscription);
    try {
      await processor.run(handle);
    } finally {
      this.#subscriptions.delete(processor.subscription);
    }
  }

  /**
   * Closes the client. Subscriptions, queues, shared tasks and `process` calls stop first: their handlers may finish, and they commit
   * and leave their groups. Consumers then close, producers deliver their buffered records, and the connections close. All this takes at
   * most `deadlineMs` (default 10,000), even if the cluster is unreachable.
   * @throws after everything is closed, if a producer failed to deliver records whose results nobody awaits ({@link Producer.close})
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.#closed ??= this.#close(options);
    // Each producer has logged its failure, so a call that nobody awaits need not end the process.
    this.#closed.catch(() => {});
    return this.#closed;
  }

  /** Like {@link close}. If `close` was already called, this does not throw its error again. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#closed === undefined ? this.close() : this.#closed.catch(() => {});
  }

  async #close(options: { readonly deadlineMs?: number | undefined } | undefined): Promise<void> {
    const { environment } = this.#cluster;
    const deadline = environment.monotonicMs() + (options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    const left = () => ({ deadlineMs: Math.max(0, deadline - environment.monotonicMs()) });
    // Close subscriptions first, so that the records that their handlers send are still delivered.
    const share = { deadlineMs: left().deadlineMs / 2 };
    await Promise.all([...this.#subscriptions, ...this.#taskGroups, ...this.#queues].map((member) => member.close(share)));
    const handles = [...this.#handles].map((handle) => (handle instanceof Producer ? handle.close(left()) : handle.close()));
    const closed = await Promise.allSettled(handles);
    this.#closing.abort(new FlotillaError('CLOSED', 'The client is closed.'));
    this.#cluster.channels.close();
    const failures = closed.flatMap((result) => (result.status === 'rejected' ? [result.reason as FlotillaError] : []));
    const [first] = failures;
    if (first === undefined) return;
    if (failures.length === 1) throw first;
    throw new FlotillaError(first.code, `${sentenceOf(first)} ${failures.length} producers have such records.`, { cause: first });
  }

  /** Also works while the client is closing, because the final commit of a `process` may be its first. */
  #newProducer(options: ProducerOptions): Producer {
    const producer = new Producer(this.#cluster, options, (closed) => this.#handles.delete(closed));
    this.#handles.add(producer);
    return producer;
  }

  #assertOpen(): void {
    if (this.#closed) throw new FlotillaError('CLOSED', 'The client is closed. Call connect() again.');
  }
}

async function firstRefresh(environment: Environment, metadata: MetadataCache, closing: AbortSignal, timeoutMs: number): Promise<void> {
  let failure: unknown;
  for (let attempt = 1; ; attempt++) {
    try {
      return await abortable(metadata.refresh(), closing);
    } catch (error) {
      if (error instanceof FlotillaError && !error.retriable) throw error;
      if (!closing.aborted) failure = error;
    }
    try {
      await sleep(environment, retryDelayMs(attempt, environment), closing);
    } catch {
      const message = failure === undefined ? `No broker answered within ${timeoutMs} ms (connectTimeoutMs).` : messageOf(failure);
      throw new FlotillaError('BROKER_NOT_AVAILABLE', message, { cause: failure });
    }
  }
}
