/** Follows all partitions of some topics, and merges their records in the order of time. It fetches only as fast as records are taken. */

import { resolveRanges } from '../../admin/scans.ts';
import { onAbort, throwIfAborted } from '../../base/abort.ts';
import type { Clock } from '../../base/environment.ts';
import type { MemoryRun, WrittenRecord } from '../../streams/memory-run.ts';
import { EndOffsets } from '../../streams/merge/end-offsets.ts';
import { DEFAULT_QUIET_AFTER_MS, Merge } from '../../streams/merge/merge.ts';
import { PartitionInput, type PartitionInputOptions } from '../../streams/merge/partition-input.ts';
import { Upstream, type WritersOf } from '../../streams/merge/upstream.ts';
import { BEHIND_POLL_MS, PartitionReader } from '../../streams/runtime/reader.ts';
import { nextTurn, Wakeup } from '../../streams/runtime/wakeup.ts';
import type { Loader, SourceRecord } from '../../streams/topology/node.ts';
import { type InputTiming, Risk } from '../../streams/topology/timing.ts';
import type { QuerySlot } from './open-queries.ts';
import type { EngineContext } from './options.ts';
import type { ClusterTopics } from './topics.ts';

/** One topic that a push query or PRINT reads, and how to read it. */
export interface FeedTopic {
  readonly topic: string;
  /**
   * Where to start reading. `silent` also starts at the beginning, but marks the records that already exist as old and delivers them first.
   * A push query uses it to load a table without emitting results.
   */
  readonly from: 'beginning' | 'silent' | 'end';
  readonly load: Loader | undefined;
  /** How the topic's partitions are ordered against the other inputs. Default: no record waits for an empty partition. */
  readonly timing?: InputTiming | undefined;
  /** Returns the source of event times for a partition's records. Default: the records' timestamps. */
  readonly timeOf?: ((partition: number) => PartitionInputOptions['time']) | undefined;
}

/** How the partitions that a push query reads are merged in the order of time. */
export interface FeedOptions {
  /** How long a partition must have no new records before the others stop waiting for it. */
  readonly quietAfterMs?: number;
  /** Returns the applications that write a topic. The topic does not count as quiet while they have unprocessed input. */
  readonly writersOf?: WritersOf;
}

/**
 * Consumes one record. `isOld` is true if the record only loads a table's existing rows. Returns false to end the current call of
 * `Feed.next`.
 */
export type RecordConsumer = (record: WrittenRecord, isOld: boolean, watermark: number) => boolean;

const TURN_MS = 5;
const RECORDS_PER_CLOCK_CHECK = 16;
const IDLE_POLL_MS = 1_000;
/** The longest time that the merge waits for a partition whose records are delayed, for example by an open transaction or a lost leader. */
const MAX_WAIT_MS = 500;
/** The bytes that a feed fetches ahead in total. Each partition gets at least PARTITION_BYTES. */
const FEED_BYTES = 256 << 10;
const PARTITION_BYTES = 16 << 10;
const GROWTH_MS = 1_000;
const UNORDERED: InputTiming = { risk: Risk.NONE, domain: 0, isTable: false, readsAhead: false, isFeedback: false, isHeld: false };
const TIMESTAMPS = { watermarkOf: ({ timestamp }: SourceRecord) => timestamp };
/**
 * A large shift into the past. It is applied to the watermarks of a table's existing records, so that they are merged before all new
 * records.
 */
const OLD_MS = 2 ** 50;

/**
 * The input of one push query or PRINT. It has one reader per partition, and adds readers when a topic grows. Records leave it only through
 * `next`, in turns of a few milliseconds. It lives from `open` until its slot closes, which stops all readers.
 */
export class Feed {
  /** The number of offsets that were deleted before the feed read them. */
  lost = 0;
  readonly #site: EngineContext;
  readonly #slot: QuerySlot;
  readonly #topics: ClusterTopics;
  readonly #specs: readonly FeedTopic[];
  readonly #inputs: FeedInput[] = [];
  readonly #merge: Merge;
  readonly #ends: EndOffsets;
  readonly #wakeup: Wakeup;
  #turnAtMs: number;
  #grownAtMs: number;

  /** Opens a feed. Its start offsets are fixed when the promise resolves. The feed ends with its slot. */
  static async open(topics: ClusterTopics, slot: QuerySlot, specs: readonly FeedTopic[], options: FeedOptions = {}): Promise<Feed> {
    const find = ({ topic }: FeedTopic) => resolveRanges(topics.site.client, topic, topics.partitionsOf(topic), {}, slot.signal);
    const ranges = await Promise.all(specs.map(find));
    throwIfAborted(slot.signal);
    const feed = new Feed(topics, slot, specs, options);
    const creditBytes = Math.max(PARTITION_BYTES, Math.floor(FEED_BYTES / ranges.flat().length));
    slot.buffer(creditBytes * ranges.flat().length);
    for (const [at, spec] of specs.entries())
      for (const { partition, from, to } of ranges[at] ?? []) feed.#add(spec, partition, spec.from === 'end' ? to : from, to, creditBytes);
    return feed;
  }

  private constructor(topics: ClusterTopics, slot: QuerySlot, specs: readonly FeedTopic[], options: FeedOptions) {
    const { site } = topics;
    const { client, environment } = site;
    const { quietAfterMs = DEFAULT_QUIET_AFTER_MS, writersOf } = options;
    this.#topics = topics;
    this.#site = site;
    this.#slot = slot;
    this.#specs = specs;
    this.#wakeup = new Wakeup(site.environment);
    this.#turnAtMs = this.#grownAtMs = site.environment.monotonicMs();
    const flushed = writersOf && new Upstream(client, environment, writersOf).flushed;
    this.#ends = new EndOffsets({ client, environment, signal: slot.signal, flushed, changed: this.#wakeup.wake });
    this.#merge = new Merge(this.#inputs, { clock: environment, quietAfterMs, highestOf: () => -1 });
    onAbort(slot.signal, () => {
      for (const input of this.#inputs) input.close();
      this.#wakeup.wake();
    });
  }

  /**
   * Waits for records, and passes them on for a few milliseconds. While `run` waits for the clock, it also resolves after each wait without
   * records. Rejects when the slot closes, and with the errors of a consumer.
   */
  async next(take: RecordConsumer, run?: Pick<MemoryRun, 'waitsForClock' | 'idle'>): Promise<void> {
    const { environment } = this.#site;
    for (let hasWaited = false; ; hasWaited = true) {
      if (environment.monotonicMs() >= this.#turnAtMs + TURN_MS) {
        await nextTurn(environment);
        this.#turnAtMs = environment.monotonicMs();
      }
      throwIfAborted(this.#slot.signal);
      if (this.#turnAtMs >= this.#grownAtMs + GROWTH_MS) this.#grow();
      if (this.#work(take)) return;
      if (hasWaited && run?.waitsForClock) return this.#reportIdle(run);
      for (const input of this.#inputs) input.refresh();
      await this.#wakeup.wait(this.#inputs.some(({ isFetching }) => isFetching) ? BEHIND_POLL_MS : IDLE_POLL_MS);
    }
  }

  /**
   * Passes records to `take` until none is ready, `take` returns false, or the time slice is used up. Returns false if there was no record.
   */
  #work(take: RecordConsumer): boolean {
    const { environment } = this.#site;
    const merge = this.#merge;
    if (merge.next() === undefined && merge.isWaiting(false)) merge.watch();
    for (let count = 1; ; count++) {
      const lane = merge.next();
      if (lane === undefined) return count > 1;
      const input = this.#inputs[lane.input] as FeedInput;
      const { topic, partition, isOld } = input;
      const { offset, timestamp, key, value, headers } = input.head as SourceRecord;
      const watermark = isOld ? input.watermark + OLD_MS : merge.watermarkOf(lane.input, lane);
      input.shift();
      if (!take({ topic, partition, offset, timestamp, key, value, headers, isAhead: merge.isAhead }, isOld, watermark)) return true;
      if (count % RECORDS_PER_CLOCK_CHECK === 0 && environment.monotonicMs() >= this.#turnAtMs + TURN_MS) return true;
    }
  }

  #reportIdle(run: Pick<MemoryRun, 'idle'>): void {
    this.#merge.watch();
    const idleAtMs = this.#merge.completeAtMs ?? Number.NEGATIVE_INFINITY;
    if (Number.isFinite(idleAtMs)) run.idle(idleAtMs);
  }

  #add(spec: FeedTopic, partition: number, from: number, end: number, creditBytes: number): void {
    const { client, environment } = this.#site;
    const { topic, load, timing = UNORDERED, timeOf } = spec;
    const onLost = (first: number, next: number) => {
      this.lost += next - first;
    };
    const reader = new PartitionReader(client, environment, { topic, partition, load, from, onLost, creditBytes }, this.#wakeup.wake);
    const options = { topic, partition, timing, reader, ends: this.#ends, time: timeOf?.(partition) ?? TIMESTAMPS };
    this.#inputs.push(new FeedInput(options, environment, end, spec.from === 'silent'));
  }

  /** Adds a reader for each partition that was created since the last check. It starts at the partition's beginning. */
  #grow(): void {
    this.#grownAtMs = this.#turnAtMs;
    this.#topics.refresh();
    for (const spec of this.#specs) {
      const count = this.#topics.known.get(spec.topic)?.partitions ?? 0;
      for (let partition = this.#inputs.filter((input) => input.topic === spec.topic).length; partition < count; partition++) {
        this.#slot.buffer(PARTITION_BYTES);
        this.#add(spec, partition, 0, 0, PARTITION_BYTES);
      }
    }
  }
}

/**
 * The reader of one partition. If its topic is read as `silent` (to load a table without emitting results), records below the partition's
 * initial end offset count as old, and later ones as new.
 */
class FeedInput extends PartitionInput {
  readonly partition: number;
  readonly #clock: Clock;
  readonly #isSilent: boolean;
  /** The partition's end offset when the feed was opened. It is lowered if the topic is created again. */
  #openedAt: number;
  #lastOffset: number;
  /** The time since which the input has been waiting for records that its broker already has. */
  #behindSinceMs: number | undefined;

  constructor(options: PartitionInputOptions, clock: Clock, end: number, isSilent: boolean) {
    super(options);
    this.partition = options.partition;
    this.#clock = clock;
    this.#isSilent = isSilent;
    this.#openedAt = end;
    this.#lastOffset = this.offset;
    if (this.isOld) this.watermark = Number.NEGATIVE_INFINITY;
  }

  /** Whether the next record already existed when the feed opened, in a topic that is read only to load a table's state. */
  get isOld(): boolean {
    return this.#isSilent && (this.head?.offset ?? this.offset) < this.#openedAt;
  }

  override get isCaughtUp(): boolean {
    if (!this.isFetching || this.offset < this.#openedAt) return super.isCaughtUp;
    return this.#clock.monotonicMs() >= (this.#behindSinceMs ?? Number.POSITIVE_INFINITY) + MAX_WAIT_MS;
  }

  override fill(): boolean {
    const hasHead = super.fill();
    // The offsets go back if the topic was created again. Its records are new, and it may never reach the old end.
    if (this.offset < this.#lastOffset) this.#openedAt = Math.min(this.#openedAt, this.offset);
    this.#lastOffset = this.offset;
    this.#behindSinceMs = this.isFetching ? (this.#behindSinceMs ?? this.#clock.monotonicMs()) : undefined;
    if (hasHead && this.isOld) this.watermark -= OLD_MS;
    if (this.isOld || this.watermark >= -1) return hasHead;
    this.watermark = -1;
    return true;
  }
}
