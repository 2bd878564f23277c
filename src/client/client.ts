import { type AsyncContexts, type InContext, noAsyncContexts } from '../base/async-context.ts';
import type { Cryptography } from '../base/cryptography.ts';
import { type Environment, silentLogger } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { notReady, READY, type Status } from '../base/status.ts';
import { type BackgroundCompression, CompressionTable } from '../record/compression.ts';
import type { Crc32c } from '../record/types.ts';
import type { Connect } from '../rpc/types.ts';
import { Admin } from './admin/admin.ts';
import { ClientHandles } from './client-handles.ts';
import { Channels } from './cluster/channels.ts';
import type { Cluster } from './cluster/cluster.ts';
import { MetadataCache } from './cluster/metadata-cache.ts';
import { ClusterProbe } from './cluster/probe.ts';
import { Reachability } from './cluster/reachability.ts';
import { checkedStatus } from './cluster/status.ts';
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
import type { RecordMetadata } from './producer/batch.ts';
import type { ProducerOptions } from './producer/options.ts';
import { Producer } from './producer/producer.ts';
import type { SendOptions } from './producer/send-options.ts';
import { type QueueOptions, queueReads, readQueueTopics } from './queue/options.ts';
import { Queue } from './queue/queue.ts';
import type { QueueRecord, QueueRecordOf } from './queue/queue-record.ts';
import { CloseDeadline, DEFAULT_CLOSE_DEADLINE_MS } from './shutdown.ts';
import { type ClientLogger, Observer, type OpenChannel } from './telemetry/observer.ts';
import { Tracing } from './telemetry/open-telemetry.ts';
import type { ClientStatistics } from './telemetry/statistics.ts';
import type { RecordToSend } from './topics/records.ts';
import type { SendableTopic, Topic, TypedRecord } from './topics/topic.ts';
import { abortable, retryDelayMs, sleep, throwIfAborted } from './wait.ts';

/** The platform that a client runs on. connect.ts has the one for Node, and a simulation provides its own. */
export interface ClientPlatform {
  readonly environment: Environment;
  readonly connect: Connect;
  /** True if the connections of `connect` are private: they use TLS or stay in memory. `tls` and `sasl` check this. Default: false. */
  readonly confidential?: boolean | undefined;
  /** The available compression codecs. Default: none. */
  readonly compression?: CompressionTable | undefined;
  /** @internal The codec for `compression: 'auto'`. Default: zstd from `compression`, on this thread. */
  readonly autoCodec?: BackgroundCompression | undefined;
  /** Computes batch checksums. */
  readonly crc32c: Crc32c;
  /** The maximum size of one decompressed batch, in bytes. Default: 256 MiB. */
  readonly maxDecompressedBytes?: number | undefined;
  /** Salts passwords for `admin.users.set`. If not set, that call fails. */
  readonly cryptography?: Cryptography | undefined;
  /** The logger to use if the application provides none. Default: no logging. */
  readonly logger?: ClientLogger | undefined;
  /** Opens the channels on which {@link ClientEvents} are published. If not set, they are not published. */
  readonly openChannel?: OpenChannel | undefined;
  /**
   * @internal Captures and restores asynchronous contexts (AsyncLocalStorage), so that a callback runs in its own caller's context.
   * Default: none.
   */
  readonly contexts?: AsyncContexts | undefined;
}

export const DEFAULT_CONNECT_TIMEOUT_MS = 10_000;

/** A connection to a cluster, created by `connect`. Close it, or declare it with `await using`. Closing releases all its resources. */
export class Client implements AsyncDisposable {
  /** Administers topics, offsets, leaders and the cluster. */
  readonly admin: Admin;
  readonly #cluster: Cluster;
  readonly #closing: AbortController;
  readonly #handles: ClientHandles;
  /** The producer that {@link send} and the subscriptions' dead letters share. It is created on first use. */
  #sharedProducer: Producer | undefined;
  #closed: Promise<void> | undefined;

  private constructor(cluster: Cluster, closing: AbortController) {
    this.#cluster = cluster;
    this.#closing = closing;
    this.#handles = new ClientHandles(cluster.observer.log);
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
      contexts = noAsyncContexts,
    } = platform;
    const settings = checkConnect(options);
    const { bootstrap, signal, connectTimeoutMs = DEFAULT_CONNECT_TIMEOUT_MS, logger, openTelemetry, warnings } = settings;
    if (settings.tls !== undefined && !confidential) throw new FlotillaError('INVALID_REQUEST', 'This platform has no TLS. Use connect().');
    throwIfAborted(signal);
    const closing = new AbortController();
    const observer = new Observer(logger ? loggerIn(contexts.capture(), logger) : (platform.logger ?? silentLogger), platform.openChannel);
    const identity = { ...settings, environment, confidential, log: observer.log, closing: closing.signal };
    const channels = new Channels(withIdentity(platform.connect, identity));
    const metadata = new MetadataCache(environment, channels, bootstrap, closing.signal, (address, error) =>
      observer.log.warn('broker.of-another-cluster', { address, advice: error.message }),
    );
    const codecs = { compression, autoCodec, crc32c: platform.crc32c, maxDecompressedBytes };
    for (const warning of warnings) observer.warnOnce(...warning);
    const tracing = openTelemetry && new Tracing(openTelemetry);
    const reach = new Reachability({ environment, channels, metadata, log: observer.log, closing: closing.signal });
    const probe = new ClusterProbe(environment, metadata);
    const shared = { environment, channels, metadata, reach, probe, contexts, codecs, observer, tracing, cryptography };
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

  /** @internal Returns the cached id of the topic with this name, or undefined if the topic is not cached. It asks no broker. */
  knownTopicId(name: string): string | undefined {
    return this.#cluster.metadata.cached(name)?.id;
  }

  /** @internal The clock, timers and log that libraries on top of this client share with it, so that they also run in a simulation. */
  get platform(): { readonly environment: Environment; readonly log: ClientLogger; readonly contexts: AsyncContexts } {
    const { environment, observer, contexts } = this.#cluster;
    return { environment, log: observer.log, contexts };
  }

  /** A snapshot of the client's counters and of its work in flight. */
  get statistics(): ClientStatistics {
    const present = { bufferedBytes: 0, unreadBytes: 0, lag: 0 };
    const addReader = (unreadBytes: number, lag: number) => {
      present.unreadBytes += unreadBytes;
      present.lag += lag;
    };
    const { producers, consumers, subscriptions } = this.#handles;
    for (const { bufferedBytes } of producers.all) present.bufferedBytes += bufferedBytes;
    for (const consumer of consumers.all) addReader(consumer.unreadBytes, consumer.lagOf());
    for (const { unreadBytes, lag } of subscriptions.all) addReader(unreadBytes, lag);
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

  /**
   * Returns whether the client can work, for a readiness probe. It is ready if the cluster answers, and if each open subscription, queue
   * and `process` is ready or was stopped on purpose. A run that has failed counts until a new one of its group replaces it. It resolves
   * within a second, and never rejects.
   *
   * ```ts
   * const status = await client.status();
   * reply.code(status.ready ? 200 : 503).send(status);
   * ```
   */
  status(): Promise<Status> {
    return checkedStatus(this.#cluster.probe, () => {
      if (this.#closing.signal.aborted) return notReady('closed', 'The client is closed.');
      if (this.#closed !== undefined) return notReady('stopping', 'The client is closing.');
      const statuses = this.#handles.workerStatuses;
      const worstFirst = ['failed', 'unavailable', 'starting'].flatMap((state) => statuses.filter((status) => status.state === state));
      return worstFirst[0] ?? READY;
    });
  }

  /**
   * Sends a record, and resolves when a majority of the replicas has stored it. All calls share one producer with the default options, so
   * concurrent calls share batches, and records for the same partition keep their order. For other options, use {@link producer}.
   *
   * ```ts
   * await client.send('orders', { key: 'a', value: '1' });
   * ```
   * @throws The errors of {@link Producer.send}
   */
  send(topic: string, record: RecordToSend, options?: SendOptions): Promise<RecordMetadata>;
  send<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata>;
  send(topic: string | SendableTopic, record: RecordToSend | TypedRecord, options?: SendOptions): Promise<RecordMetadata> {
    if (this.#handles.producers.isClosed) return Promise.reject(closedError());
    return this.#producerForAll().send(topic as SendableTopic, record as TypedRecord, options);
  }

  /**
   * Creates a producer. It also works while a closing client waits for its handlers.
   * @throws FlotillaError INVALID_REQUIRED_ACKS or INVALID_REQUEST (conflicting options), THROTTLING_QUOTA_EXCEEDED (5,000 producers are in
   *   use), CLOSED
   */
  producer(options: ProducerOptions = {}): Producer {
    const { producers } = this.#handles;
    if (producers.isClosed) throw closedError();
    producers.checkLimit();
    return this.#newProducer(options);
  }

  /**
   * Creates a consumer without a group. It starts reading at once.
   * @throws FlotillaError INVALID_REQUEST (no topic), THROTTLING_QUOTA_EXCEEDED (5,000 consumers are in use), CLOSED
   */
  consumer<const Read extends TopicToRead>(options: ConsumerOptions<Read>): Consumer<ConsumerRecordOf<Read>> {
    const { consumers } = this.#handles;
    if (consumers.isClosed) throw closedError();
    consumers.checkLimit();
    return new Consumer<ConsumerRecordOf<Read>>(this.#cluster, options, consumers);
  }

  /**
   * Reads topics as a member of a consumer group, which it joins at once. A topic is a name, a typed topic ({@link defineTopic}) or a
   * RegExp.
   *
   * ```ts
   * for await (const order of client.subscribe('orders', { group: 'billing' })) await bill(order);
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, THROTTLING_QUOTA_EXCEEDED (5,000 are in use), CLOSED
   */
  subscribe<const Subscribed extends SubscribedTopic>(
    topics: Subscribed | readonly Subscribed[],
    options: SubscribeOptions,
  ): Subscription<RecordOf<Subscribed>> {
    this.#assertOpen();
    const { subscriptions } = this.#handles;
    subscriptions.checkLimit();
    const writer = { deadLetters: () => this.#producerForAll() };
    const onClosed = () => subscriptions.remove(subscription);
    const subscription: Subscription<RecordOf<Subscribed>> = new Subscription(this.#cluster, topics, options, writer, onClosed);
    subscriptions.markBusy(subscription);
    this.#handles.forgetFailure(subscription.group);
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
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, THROTTLING_QUOTA_EXCEEDED (5,000 are in use), CLOSED
   */
  queue<const Queued extends string | Topic>(topic: Queued | readonly Queued[], options: QueueOptions): Queue<QueueRecordOf<Queued>> {
    return this.#newQueue(topic, options, true);
  }

  /** @internal Creates a worker that does not join its group, for one request of the REST API. */
  transientQueue(topic: string, options: QueueOptions): Queue {
    return this.#newQueue(topic, options, false);
  }

  #newQueue<Received extends QueueRecord<unknown, unknown>>(topic: unknown, options: unknown, isMember: boolean): Queue<Received> {
    this.#assertOpen();
    const settings = readOptions(this.#cluster.observer, 'queue', options, queueReads, { required: ['group'] });
    const queued = readQueueTopics(topic, settings);
    this.#handles.queues.checkLimit();
    this.#handles.forgetFailure(settings.group);
    return new Queue<Received>(this.#cluster, queued, { ...settings, isMember }, this.#handles.queues);
  }

  /**
   * Joins a group whose members share named tasks instead of partitions. `run` is called for each task that this member gets.
   *
   * ```ts
   * await using group = client.shareTasks({ group: 'crawlers' }, (site, signal) => crawl(site, signal));
   * group.setTasks(['example.com', 'example.org'], 1);
   * await group.ended;
   * ```
   * @throws FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, THROTTLING_QUOTA_EXCEEDED (5,000 are in use), CLOSED
   */
  shareTasks(options: TaskGroupOptions, run: TaskRunner): TaskGroup {
    this.#assertOpen();
    const { taskGroups } = this.#handles;
    taskGroups.checkLimit();
    const group: TaskGroup = new TaskGroup(this.#cluster, options, run, () => taskGroups.remove(group));
    taskGroups.markBusy(group);
    this.#handles.forgetFailure(group.group);
    return group;
  }

  /**
   * Reads `from` as a member of `group`, and writes the handler's results to `to` exactly once: the outputs and the group's offsets commit
   * in one transaction. Handlers run concurrently, in order for each key and with retries, as in {@link Subscription.run}. After a
   * failure a handler may run again for the same record, so its other side effects are not exactly-once.
   *
   * ```ts
   * await client.process({ from: orders, to: invoices, group: 'billing' }, (order) => ({ key: order.key, value: bill(order.value) }));
   * ```
   * Processing survives broker failures. After `signal` or {@link close}, it commits the finished work, leaves the group and resolves.
   * @throws {@link RecordFailedError}; FlotillaError INVALID_REQUEST, INVALID_GROUP_ID, UNKNOWN_TOPIC_OR_PARTITION (an output topic),
   *   MESSAGE_TOO_LARGE or INVALID_RECORD (a broker rejects an output),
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
    const { subscriptions } = this.#handles;
    subscriptions.checkLimit();
    const processor = new Processor(this.#cluster, settings, (producerOptions) => this.#newProducer(producerOptions));
    subscriptions.markBusy(processor.subscription);
    this.#handles.forgetFailure(processor.subscription.group);
    try {
      await processor.run(handle);
    } finally {
      subscriptions.remove(processor.subscription);
    }
  }

  /**
   * Closes the client. Subscriptions, queues, shared tasks and `process` calls stop first: their handlers may finish and still send
   * records, and they commit and leave their groups. Consumers then close, producers deliver their buffered records, and the connections
   * close. All this takes at most `deadlineMs` (default 10,000), even if the cluster is unreachable. Handlers get all of that time except
   * its last tenth, or its last second. Those that are still running then are logged as `handlers.abandoned`.
   *
   * If a handler calls it, it resolves once the other handlers' records are committed and the buffered records are delivered. The client
   * closes when that handler has returned and its record is committed. The body of a `for await` loop counts as a handler in all of this,
   * also that of a consumer.
   * @throws after everything is closed, if a producer failed to deliver records whose results nobody awaits ({@link Producer.close})
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.#closed ??= this.#close(new CloseDeadline(this.#cluster.environment, options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS));
    // Prevent an unhandled rejection if nobody awaits the call. Each producer has logged its failure.
    const ended = this.#closed.catch(() => {});
    return this.#handles.noteCloseByHandler() ? Promise.race([ended, this.#untilOthersAreStored()]) : this.#closed;
  }

  /** Like {@link close}. If `close` was already called, this does not throw its error again. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#closed === undefined ? this.close() : this.close().catch(() => {});
  }

  async #close(deadline: CloseDeadline): Promise<void> {
    // Workers close first, so that the records that their handlers send are still delivered. They may use the whole deadline, because the
    // producers keep delivering meanwhile.
    const workersClosed = this.#handles.closeWorkers(deadline);
    if (workersClosed !== undefined) await workersClosed;
    const loopsEnded = this.#handles.closeConsumers(deadline);
    if (loopsEnded !== undefined) await loopsEnded;
    const failure = await this.#handles.closeProducers(deadline);
    this.#closing.abort(new FlotillaError('CLOSED', 'The client is closed.'));
    this.#cluster.channels.close();
    if (failure !== undefined) throw failure;
  }

  async #untilOthersAreStored(): Promise<void> {
    await Promise.all(this.#handles.workers.map((worker) => worker.untilOthersAreStored()));
    await Promise.all(this.#handles.producers.all.map((producer) => producer.settledNow()));
  }

  #producerForAll(): Producer {
    this.#sharedProducer ??= this.#newProducer({});
    return this.#sharedProducer;
  }

  #newProducer(options: ProducerOptions): Producer {
    return new Producer(this.#cluster, options, this.#handles.producers, this.#handles.spareIdentities);
  }

  #assertOpen(): void {
    if (this.#closed) throw closedError();
  }
}

function closedError(): FlotillaError {
  return new FlotillaError('CLOSED', 'The client is closed. Call connect() again.');
}

/**
 * Makes a logger run in a fixed asynchronous context. A logger may add fields from the current context, such as a request id, and those
 * would be wrong for the client's events, which belong to no request.
 */
function loggerIn(inContext: InContext, logger: ClientLogger): ClientLogger {
  return {
    debug: (event, fields) => inContext(() => logger.debug(event, fields)),
    info: (event, fields) => inContext(() => logger.info(event, fields)),
    warn: (event, fields) => inContext(() => logger.warn(event, fields)),
    error: (event, fields) => inContext(() => logger.error(event, fields)),
  };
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
