/** Follows all partitions of some topics, and gives their records in the order of their times. It reads only as they are asked for. */
import { onAbort, throwIfAborted } from '../../base/abort.ts';
import type { Written } from '../../streams/memory-run.ts';
import { BEHIND_POLL_MS, PartitionReader } from '../../streams/runtime/reader.ts';
import { nextTurn, Wakeup } from '../../streams/runtime/wakeup.ts';
import type { Loader, SourceRecord } from '../../streams/topology/node.ts';
import type { Slot } from './open-queries.ts';
import type { Site } from './options.ts';
import { rangesOf } from './scans.ts';
import type { ClusterTopics } from './topics.ts';

export interface FeedTopic {
  readonly topic: string;
  /** `silent` reads from the beginning, but the records before the present end come first and are marked as old. */
  readonly from: 'beginning' | 'silent' | 'end';
  readonly load: Loader | undefined;
  /** Default: the record's timestamp. */
  readonly timeOf?: ((record: SourceRecord, partition: number) => number) | undefined;
}

/** Returns false if no more records are wanted in this turn. */
export type Taker = (record: Written, isOld: boolean) => boolean;

interface Input {
  readonly spec: FeedTopic;
  readonly partition: number;
  readonly reader: PartitionReader;
  /** The partition's end when the feed was opened, or the place from which it has lost its records since. */
  end: number;
  /** The time of the next record, once it is known. */
  time: number | undefined;
  /** Since when it has had no record although its broker has more. */
  behindSinceMs: number | undefined;
}

const TURN_MS = 5;
const RECORDS_PER_LOOK = 16;
const IDLE_POLL_MS = 1_000;
/** An open transaction or a lost leader holds the other partitions back for at most this long. */
const MAX_WAIT_MS = 500;
/** What a feed fetches ahead, in all and at least for each partition. */
const FEED_BYTES = 256 << 10;
const PARTITION_BYTES = 16 << 10;
const GROWTH_MS = 1_000;

export class Feed {
  readonly #site: Site;
  readonly #slot: Slot;
  readonly #topics: ClusterTopics;
  readonly #specs: readonly FeedTopic[];
  readonly #inputs: Input[] = [];
  readonly #wakeup: Wakeup;
  #turnAtMs: number;
  #grownAtMs: number;

  /** When it resolves, the start is fixed. The feed ends with its slot. */
  static async open(topics: ClusterTopics, slot: Slot, specs: readonly FeedTopic[]): Promise<Feed> {
    const find = ({ topic }: FeedTopic) => rangesOf(topics.site.client, topic, topics.partitionsOf(topic), {}, slot.signal);
    const ranges = await Promise.all(specs.map(find));
    throwIfAborted(slot.signal);
    const feed = new Feed(topics, slot, specs);
    const creditBytes = Math.max(PARTITION_BYTES, Math.floor(FEED_BYTES / ranges.flat().length));
    slot.buffer(creditBytes * ranges.flat().length);
    for (const [at, spec] of specs.entries())
      for (const { partition, from, to } of ranges[at] ?? []) feed.#add(spec, partition, spec.from === 'end' ? to : from, to, creditBytes);
    return feed;
  }

  private constructor(topics: ClusterTopics, slot: Slot, specs: readonly FeedTopic[]) {
    const { site } = topics;
    this.#topics = topics;
    this.#site = site;
    this.#slot = slot;
    this.#specs = specs;
    this.#wakeup = new Wakeup(site.environment);
    this.#turnAtMs = this.#grownAtMs = site.environment.monotonicMs();
    onAbort(slot.signal, () => {
      for (const { reader } of this.#inputs) reader.close();
      this.#wakeup.wake();
    });
  }

  /** Waits for records, and passes them on for a few milliseconds. Rejects when the slot closes, and with the errors of a consumer. */
  async next(take: Taker): Promise<void> {
    const { environment } = this.#site;
    for (;;) {
      if (environment.monotonicMs() >= this.#turnAtMs + TURN_MS) {
        await nextTurn(environment);
        this.#turnAtMs = environment.monotonicMs();
      }
      throwIfAborted(this.#slot.signal);
      if (this.#turnAtMs >= this.#grownAtMs + GROWTH_MS) this.#grow();
      if (this.#work(take)) return;
      for (const { reader } of this.#inputs) reader.refresh();
      await this.#wakeup.wait(this.#inputs.some(({ reader }) => reader.lag !== 0) ? BEHIND_POLL_MS : IDLE_POLL_MS);
    }
  }

  /** Returns false if there was no record to take. */
  #work(take: Taker): boolean {
    const { environment } = this.#site;
    const nowMs = environment.monotonicMs();
    for (let count = 1; ; count++) {
      const input = this.#first(nowMs);
      if (input === undefined) return count > 1;
      const { spec, partition, reader, end } = input;
      const { offset, timestamp, key, value, headers } = reader.peek() as SourceRecord;
      reader.shift();
      input.time = undefined;
      if (!take({ topic: spec.topic, partition, offset, timestamp, key, value, headers }, spec.from === 'silent' && offset < end))
        return true;
      if (count % RECORDS_PER_LOOK === 0 && environment.monotonicMs() >= this.#turnAtMs + TURN_MS) return true;
    }
  }

  /** It waits for an input that has no record while its broker has more, so that the order does not depend on which fetch is faster. */
  #first(nowMs: number): Input | undefined {
    let first: Input | undefined;
    let [lacksOld, lacksNew] = [false, false];
    for (const input of this.#inputs) {
      const { reader, end } = input;
      const record = reader.peek();
      input.behindSinceMs = record !== undefined || reader.lag === 0 ? undefined : (input.behindSinceMs ?? nowMs);
      if (record === undefined) {
        lacksOld ||= reader.offset < end;
        lacksNew ||= nowMs < (input.behindSinceMs ?? Number.NEGATIVE_INFINITY) + MAX_WAIT_MS;
      } else {
        // The offsets go back if the topic was created again. Its records are new, and it may never reach the old end.
        if (record.offset < reader.offset) input.end = Math.min(end, record.offset);
        input.time ??= this.#timeOf(input, record);
        if (first === undefined || input.time < (first.time as number)) first = input;
      }
    }
    // No new record can come before a table's old ones. If those waited too, the waits of its partitions would add up.
    return lacksOld || (lacksNew && first?.time !== Number.NEGATIVE_INFINITY) ? undefined : first;
  }

  #timeOf({ spec, partition, end }: Input, record: SourceRecord): number {
    if (this.#inputs.length === 1 || (spec.from === 'silent' && record.offset < end)) return Number.NEGATIVE_INFINITY;
    return spec.timeOf?.(record, partition) ?? record.timestamp;
  }

  #add(spec: FeedTopic, partition: number, from: number, end: number, creditBytes: number): void {
    const { client, environment } = this.#site;
    const reading = { topic: spec.topic, partition, load: spec.load, from, skipsDeleted: true, creditBytes };
    const reader = new PartitionReader(client, environment, reading, this.#wakeup.wake);
    this.#inputs.push({ spec, partition, reader, end, time: undefined, behindSinceMs: undefined });
  }

  /** Reads the partitions that were added from their beginning. */
  #grow(): void {
    this.#grownAtMs = this.#turnAtMs;
    this.#topics.refresh();
    for (const spec of this.#specs) {
      const count = this.#topics.known.get(spec.topic)?.partitions ?? 0;
      for (let partition = this.#inputs.filter((input) => input.spec === spec).length; partition < count; partition++) {
        this.#slot.buffer(PARTITION_BYTES);
        this.#add(spec, partition, 0, 0, PARTITION_BYTES);
      }
    }
  }
}
