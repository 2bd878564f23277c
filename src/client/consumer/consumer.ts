import { FlotillaError } from '../../base/errors.ts';
import type { Record } from '../../record/types.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type Place, readSeek } from '../options/place.ts';
import { DecodedRecord } from '../topics/decoded-record.ts';
import type { Topic } from '../topics/topic.ts';
import { abortError, onAbort, throwIfAborted } from '../wait.ts';
import { type ConsumedBatch, type ConsumerRecord, consumerRecord } from './fetch-buffer.ts';
import type { FetchedPartition } from './fetched-partition.ts';
import { Fetcher } from './fetcher.ts';
import { type ConsumerOptions, type ConsumerSettings, checkConsumer, readPartitions, type TopicToRead } from './options.ts';
import type { NamedTopic } from './positions.ts';
import { WriterSchemas } from './writer-schemas.ts';

/**
 * Reads records as they commit, in order within each partition. Made by {@link Client.consumer}.
 * Brokers push; what may lie in memory is bounded by `creditBytes` for each broker. Every error is retried with backoff or thrown from
 * the iterator. Leaving a loop with `break` keeps the consumer: iterate again to go on, close it to end.
 */
export class Consumer<Received = ConsumerRecord> implements AsyncIterable<Received>, AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #options: ConsumerSettings;
  readonly #topics: readonly NamedTopic[];
  readonly #make: (partition: FetchedPartition, record: Record) => Received;
  readonly #fetcher: Fetcher;
  readonly #partitions: FetchedPartition[] = [];
  readonly #onClosed: () => void;
  readonly #started: Promise<void>;
  /** Ends the listening to metadata. */
  #unsubscribe: () => void = () => {};
  #growing = false;
  /** Lets go of the application's signal. */
  readonly #release: () => void;

  /** @internal use {@link Client.consumer} */
  constructor(cluster: Cluster, options: ConsumerOptions<TopicToRead>, onClosed: () => void) {
    const settings = checkConsumer(cluster.observer, options);
    const { topics, signal } = settings;
    this.#cluster = cluster;
    this.#options = settings;
    this.#topics = topics.map(({ topic, ...rest }) => ({ ...rest, topic: typeof topic === 'string' ? topic : topic.name }));
    this.#make = makerOf<Received>(topics.flatMap(({ topic }) => (typeof topic === 'string' ? [] : topic)));
    this.#onClosed = onClosed;
    this.#fetcher = new Fetcher(cluster, settings, () => this.close());
    this.#fetcher.buffer.gate = WriterSchemas.of(
      cluster,
      topics.map(({ topic }) => topic),
      this.#fetcher,
    );
    this.#release = signal ? onAbort(signal, () => this.#fetcher.fail(abortError(signal))) : () => {};
    this.#started = this.#start();
    this.#started.catch((error: unknown) => this.#fetcher.fail(error));
  }

  /**
   * The records one by one. Keys and values are views into what came over the wire (copy what you keep for long), or decoded where the topic has types.
   * @throws {@link OffsetOutOfRangeError}; FlotillaError UNKNOWN_TOPIC_OR_PARTITION, CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, ABORTED,
   *   NETWORK_EXCEPTION (brokers tell addresses that can't be reached from here)
   */
  [Symbol.asyncIterator](): AsyncIterator<Received> {
    return this.#fetcher.iterate(
      () => this.#fetcher.buffer.nextRecord(this.#make),
      () => this.#hasReadAll(),
    );
  }

  /** The record batches as producers made them: decoded when `records` is read. Throws as the iteration over records does. */
  batches(): AsyncIterableIterator<ConsumedBatch> {
    return this.#fetcher.iterate(
      () => this.#fetcher.buffer.nextBatch(),
      () => this.#hasReadAll(),
    );
  }

  /**
   * Goes on elsewhere; what was buffered of the partition is dropped. With an offset it has effect at once, otherwise when it resolves. Of several calls the last one counts.
   * @throws FlotillaError INVALID_REQUEST (not a partition of this consumer), REQUEST_TIMED_OUT (30 s), CLOSED
   */
  async seek(topic: string, partition: number, to: number | Place): Promise<void> {
    const partitions = readPartitions(topic, [partition]);
    const where = readSeek(to, 'where to seek');
    if (this.#partitions.length === 0) await this.#started;
    for (const each of this.#select(topic, partitions)) await this.#fetcher.seek(each, where);
  }

  /** @internal Puts each partition at its `from`. With `until: 'end'`, it is read once it has reached its `to`. Resolves before any record is read. */
  async readSpans(
    topic: string,
    spans: readonly { readonly partition: number; readonly from: number; readonly to: number }[],
  ): Promise<void> {
    await this.#started;
    this.#fetcher.assertOpen();
    const byNumber = new Map(this.#select(topic, undefined).map((each) => [each.partition, each]));
    for (const { partition, from, to } of spans) {
      const found = byNumber.get(partition) ?? this.#find(topic, partition);
      found.end = Math.min(found.end, to);
      this.#fetcher.moveTo(found, from);
    }
  }

  /** @internal Reads no more of the partition, and counts it as read. */
  endSpan(topic: string, partition: number): void {
    const found = this.#find(topic, partition);
    found.end = 0;
    this.#fetcher.pause(found);
    this.#fetcher.wake();
  }

  /** Stops delivery of a topic's partitions (default: all of them); what was buffered is fetched again after `resume`. */
  async pause(topic: string, partitions?: readonly number[]): Promise<void> {
    const chosen = readPartitions(topic, partitions);
    if (this.#partitions.length === 0) await this.#started;
    for (const partition of this.#select(topic, chosen)) this.#fetcher.pause(partition);
  }

  /** Goes on where `pause` stopped. */
  async resume(topic: string, partitions?: readonly number[]): Promise<void> {
    const chosen = readPartitions(topic, partitions);
    if (this.#partitions.length === 0) await this.#started;
    for (const partition of this.#select(topic, chosen)) this.#fetcher.resume(partition);
  }

  /** The offset of the next record; undefined before the start is known. */
  position(topic: string, partition: number): number | undefined {
    const { position } = this.#find(topic, partition);
    return position < 0 ? undefined : position;
  }

  /** The highest high watermark that any replica has told; undefined before the first. Never goes back. */
  highWatermark(topic: string, partition: number): number | undefined {
    return this.#find(topic, partition).highWatermark;
  }

  /** @internal Bytes that came and were not read yet. */
  get unreadBytes(): number {
    return this.#fetcher.unreadBytes;
  }

  /** Records between the position and the high watermark: of one partition, of a topic, or of all. Partitions not yet heard of count 0. */
  lag(topic?: string, partition?: number): number {
    let lag = 0;
    for (const each of this.#partitions) {
      if (topic !== undefined && each.topic !== topic) continue;
      if (partition !== undefined && each.partition !== partition) continue;
      lag += each.lag;
    }
    return lag;
  }

  /** Ends its streams at once and the iteration with them. */
  async close(): Promise<void> {
    if (this.#fetcher.closed) return;
    this.#release();
    this.#unsubscribe();
    this.#fetcher.close();
    this.#onClosed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #hasReadAll(): boolean {
    const { until } = this.#options;
    return until === 'end' && this.#partitions.length > 0 && this.#partitions.every(({ position, end }) => position >= end);
  }

  async #start(): Promise<void> {
    const { from, until, signal } = this.#options;
    throwIfAborted(signal);
    const { positions } = this.#fetcher;
    const partitions = await positions.partitionsOf(this.#topics);
    const offsets = await positions.findPersistently(partitions, from);
    const ends = until === undefined ? [] : await positions.findPersistently(partitions, 'end');
    if (this.#fetcher.closed) return;
    this.#partitions.push(...partitions);
    for (const [index, partition] of partitions.entries()) {
      partition.moveTo(offsets[index] ?? 0);
      partition.end = ends[index] ?? 0;
      this.#fetcher.add(partition);
    }
    this.#fetcher.wake();
    if (until !== undefined) return;
    this.#unsubscribe = this.#cluster.metadata.subscribe(() => void this.#grow());
    void this.#grow();
  }

  /** Partitions that a topic got since are read as well, from their beginning: whoever follows a topic misses none of what is new. */
  async #grow(): Promise<void> {
    if (this.#growing || this.#fetcher.closed) return;
    const { positions } = this.#fetcher;
    const added = positions.addedTo(this.#topics, this.#partitions);
    if (added.length === 0) return;
    this.#growing = true;
    try {
      const offsets = await positions.find(added, 'beginning');
      if (this.#fetcher.closed) return;
      this.#partitions.push(...added);
      for (const [index, partition] of added.entries()) {
        partition.moveTo(offsets[index] ?? 0);
        this.#fetcher.add(partition);
      }
    } catch {
      // They may have no leader yet, or its broker not know of them: the next news begins anew.
    } finally {
      this.#growing = false;
    }
  }

  #find(topic: string, partition: number): FetchedPartition {
    const found = this.#partitions.find((each) => each.topic === topic && each.partition === partition);
    if (found) return found;
    throw new FlotillaError('INVALID_REQUEST', `this consumer does not (yet) read ${topic}-${partition}`);
  }

  #select(topic: string, partitions: readonly number[] | undefined): FetchedPartition[] {
    this.#fetcher.assertOpen();
    if (partitions) return partitions.map((partition) => this.#find(topic, partition));
    const all = this.#partitions.filter((each) => each.topic === topic);
    if (all.length === 0) throw new FlotillaError('INVALID_REQUEST', `this consumer does not read the topic '${topic}'`);
    return all;
  }
}

/** Records of these topics are decoded, all others handed out as they are. */
function makerOf<Received>(topics: readonly Topic[]): (partition: FetchedPartition, record: Record) => Received {
  const typed = new Map(topics.map((topic) => [topic.name, topic]));
  return (partition, record) => {
    const topic = typed.size === 0 ? undefined : typed.get(partition.topic);
    return (topic === undefined ? consumerRecord(partition, record) : new DecodedRecord(topic, partition.partition, record)) as Received;
  };
}
