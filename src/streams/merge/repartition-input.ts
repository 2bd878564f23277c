/**
 * A partition of an ordered repartition topic, as one channel for each task that writes it.
 *
 * To find a slow writer's next record, the input must read past the records of the others. Those are buffered, up to a budget. Beyond that,
 * a channel stops collecting, and its records are fetched again when they are needed. So each channel has a position of its own.
 */
import type { SourceRecord } from '../topology/node.ts';
import type { InputTiming } from '../topology/timing.ts';
import { type Channel, type Completion, INCOMPLETE, type MergeInput } from './channel.ts';
import type { WriterCompletion } from './completions.ts';
import type { WriterProgress } from './progress.ts';
import { RecordQueue } from './record-queue.ts';
import { decodeWatermarkHeader, stripWatermarkHeader, type WatermarkHeader } from './watermark-header.ts';

/**
 * A synchronous reader of one partition that can move to another offset. It is the part of `PartitionReader` that a repartition topic's
 * input needs.
 */
export interface SeekableReader {
  readonly offset: number;
  readonly end: number;
  readonly lag: number | undefined;
  peek(): SourceRecord | undefined;
  shift(): void;
  seek(offset: number): void;
  refresh(): void;
  close(): void;
}

export interface RepartitionInputOptions {
  readonly topic: string;
  readonly partition: number;
  readonly timing: InputTiming;
  /** A reader that is positioned at the task's committed offset. */
  readonly reader: SeekableReader;
  /** The sub-topology that writes the topic. */
  readonly writers: { readonly name: string; readonly tasks: number };
  /** For each task that writes the topic, the offset below which its records have been processed. */
  readonly taken: readonly number[];
  /** The instance's total of buffered bytes, to which all its inputs add. */
  readonly memory: { waitingBytes: number };
  budgetBytes(): number;
  progressOf(writer: number): Pick<WriterProgress, 'watermark' | 'ends'> | undefined;
  completionOf(writer: number): WriterCompletion | undefined;
}

/** An estimate of the cost of a skipped record besides its key and value. */
const RECORD_BYTES = 64;

/**
 * Reads one partition of a repartition topic, and sorts its records into one buffer (channel) for each task that writes it. It seeks back
 * when a channel needs records that it did not buffer. `offset` is the lowest position of any writer, so committing it never skips a
 * record.
 */
export class RepartitionInput implements MergeInput {
  readonly topic: string;
  readonly timing: InputTiming;
  readonly channels: Channel[];
  readonly #options: RepartitionInputOptions;
  readonly #reader: SeekableReader;
  readonly #old: OldRecords;
  readonly #writers: WriterChannel[] = [];
  /** The highest offset that the reader has ever reached. Every task that wrote a record below it already has a channel. */
  #frontier: number;
  /**
   * The size of the records since the last seek that were read but not buffered, because their channel had them already or was not
   * collecting. Once it exceeds the budget, the reader seeks ahead.
   */
  #skippedBytes = 0;
  #chargedBytes = 0;

  constructor(options: RepartitionInputOptions) {
    const { topic, partition, timing, reader, writers, taken } = options;
    this.topic = topic;
    this.timing = timing;
    this.#options = options;
    this.#reader = reader;
    this.#old = new OldRecords(`${topic}/${partition}`, reader);
    this.#frontier = Math.max(reader.offset, ...taken);
    this.channels = [this.#old];
    this.#channelOf(Math.max(writers.tasks, taken.length) - 1);
  }

  /** For each task that writes the topic, the offset below which its records have been processed. */
  get taken(): number[] {
    return this.#writers.map((channel) => (channel.head === undefined ? this.#readUpTo(channel) : channel.headOffset));
  }

  get offset(): number {
    return Math.min(...this.taken);
  }

  get end(): number {
    return Math.max(this.#reader.end, this.#frontier, ...this.#writers.map(({ end }) => end));
  }

  get lag(): number | undefined {
    return this.offset < 0 ? undefined : this.end - this.offset;
  }

  get isFetching(): boolean {
    return (
      this.#reader.lag !== 0 && (this.#bytes() === 0 || this.#writers.some(({ head, isCaughtUp }) => head === undefined && !isCaughtUp))
    );
  }

  get hasOldRecords(): boolean {
    return this.#old.head !== undefined;
  }

  fill(): boolean {
    this.#charge(this.#bytes());
    if (this.hasOldRecords) return false;
    const budget = this.#options.budgetBytes();
    let hasChanged = false;
    let wanted = Number.POSITIVE_INFINITY;
    this.#frontier = Math.max(this.#frontier, this.#reader.offset);
    for (const channel of this.#writers) {
      const position = this.#readUpTo(channel);
      hasChanged = channel.look(position, this.#frontier) || hasChanged;
      if (channel.head !== undefined || channel.isCaughtUp) continue;
      wanted = Math.min(wanted, position);
      if (!channel.isCollecting) this.#seek(position);
    }
    if (hasChanged) return true;
    if (wanted === Number.POSITIVE_INFINITY && this.#bytes() >= budget / 2) return false;
    if (this.#skippedBytes > budget) {
      const next = Math.min(wanted, this.#frontier);
      if (next > this.#reader.offset) this.#seek(next);
    }
    return this.#collect(budget);
  }

  refresh(): void {
    this.#reader.refresh();
  }

  close(): void {
    this.#charge(0);
    this.#reader.close();
  }

  #charge(bytes: number): void {
    this.#options.memory.waitingBytes += bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
  }

  /** Distributes the fetched batch among the channels. Returns false if nothing was fetched. */
  #collect(budget: number): boolean {
    const reader = this.#reader;
    const start = reader.offset;
    let free = budget - this.#bytes();
    for (let record = reader.peek(); record !== undefined; record = reader.peek()) {
      const header = decodeWatermarkHeader(record);
      if (header !== undefined) free -= this.#offer(record, header, free > 0 ? budget : budget / this.#writers.length);
      else if (record.offset >= this.#frontier) {
        this.#old.set(record);
        return true;
      }
      reader.shift();
    }
    return reader.offset > start;
  }

  /**
   * Adds the record to the buffer (channel) of the task that wrote it, and returns the bytes that were added.
   *
   * The record is skipped if the channel has stopped collecting or is already past its offset. If the channel already holds `maxBytes`, it
   * stops collecting, and the record is fetched again later.
   */
  #offer(record: SourceRecord, header: WatermarkHeader, maxBytes: number): number {
    const channel = this.#channelOf(header.writer);
    const { bytes } = channel;
    if (!channel.isCollecting || record.offset < channel.position)
      this.#skippedBytes += RECORD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
    else if (bytes < maxBytes) channel.push(stripWatermarkHeader(record, header), record.offset, header.watermark);
    else {
      channel.isCollecting = false;
      channel.position = record.offset;
    }
    return channel.bytes - bytes;
  }

  /**
   * Moves the reader to `offset`. A writer's channel keeps collecting records only if it has everything before `offset`, because otherwise
   * it would miss some.
   */
  #seek(offset: number): void {
    for (const channel of this.#writers) {
      channel.position = this.#readUpTo(channel);
      channel.isCollecting = channel.position >= offset;
    }
    this.#skippedBytes = 0;
    this.#reader.seek(offset);
  }

  #readUpTo({ isCollecting, position }: WriterChannel): number {
    return isCollecting ? Math.max(position, this.#reader.offset) : position;
  }

  #bytes(): number {
    return this.#writers.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns a writer's channel, and creates it if needed. Before an edit of the topology, the topic may have had more writers than now. */
  #channelOf(writer: number): WriterChannel {
    while (writer >= this.#writers.length) {
      const { length } = this.#writers;
      const channel = new WriterChannel(this.#options, length, this.#options.taken[length] ?? this.#frontier);
      this.#writers.push(channel);
      this.channels.push(channel);
    }
    return this.#writers[writer] as WriterChannel;
  }
}

/** The buffered records of one task that writes the partition. */
class WriterChannel implements Channel {
  readonly name: string;
  head: SourceRecord | undefined;
  headOffset = -1;
  watermark = -1;
  highest = -1;
  isCaughtUp = false;
  /**
   * The writer's records below this offset have been buffered or processed. While `isCollecting`, so have those below the reader's offset.
   */
  position: number;
  isCollecting = true;
  /** The offset after the writer's last record, as its progress reports it. */
  end = 0;
  readonly #options: RepartitionInputOptions;
  readonly #writer: number;
  readonly #queue = new RecordQueue();
  /** The offset below which the writer's records had been processed at the last {@link look}. */
  #takenUpTo = -1;
  #completeAtMs = Number.NEGATIVE_INFINITY;
  /** An earlier completion of the writer. Lookups wait for a table that is read ahead, and a busy one may never reach the newest. */
  #awaited: WriterCompletion | undefined;

  constructor(options: RepartitionInputOptions, writer: number, position: number) {
    this.name = `${options.writers.name}/${writer}`;
    this.position = position;
    this.#options = options;
    this.#writer = writer;
  }

  get bytes(): number {
    return this.#queue.bytes;
  }

  push(record: SourceRecord, offset: number, watermark: number): void {
    this.#queue.push(record, offset, watermark);
    this.position = offset + 1;
    this.isCaughtUp = false;
    if (watermark > this.highest) this.highest = watermark;
    if (this.head === undefined) this.shift();
  }

  shift(): void {
    const next = this.#queue.shift();
    this.head = next?.record;
    if (next === undefined) return;
    this.headOffset = next.offset;
    this.watermark = next.watermark;
  }

  /**
   * Updates the channel from the progress that its writing task has reported. Once all records of that task's last commit have been
   * processed, the channel takes that commit's watermark. Returns true if the watermark has changed.
   */
  look(readUpTo: number, frontier: number): boolean {
    const { progressOf, partition, writers } = this.#options;
    const { watermark = -1, ends = [] } = progressOf(this.#writer) ?? {};
    const before = this.watermark;
    this.end = ends[partition] ?? 0;
    this.highest = Math.max(this.highest, watermark);
    this.#takenUpTo = this.head === undefined ? readUpTo : this.headOffset;
    this.isCaughtUp = this.head === undefined && readUpTo >= Math.max(this.end, frontier);
    if (this.head === undefined && readUpTo >= this.end)
      this.watermark = Math.max(before, this.#writer < writers.tasks ? watermark : Number.POSITIVE_INFINITY);
    return this.watermark !== before;
  }

  completion(): Completion {
    const { completionOf, partition, writers, timing } = this.#options;
    if (this.#writer >= writers.tasks) return this.isCaughtUp ? FINISHED : INCOMPLETE;
    const found = completionOf(this.#writer);
    if (found === undefined) return INCOMPLETE;
    const reached = [found, this.#awaited].find((each) => each !== undefined && this.#takenUpTo >= (each.ends[partition] ?? 0));
    if (reached !== undefined) this.#completeAtMs = Math.max(this.#completeAtMs, reached.completeAtMs);
    if (timing.readsAhead && (reached !== undefined || this.#awaited === undefined)) this.#awaited = found;
    return { completeAtMs: this.#completeAtMs, activeAtMs: found.activeAtMs };
  }
}

const FINISHED: Completion = { completeAtMs: Number.POSITIVE_INFINITY, activeAtMs: Number.NEGATIVE_INFINITY };

/**
 * The channel for records without a watermark header, which were written before the topic was ordered. The reader stops at each such record
 * until it is processed, so the record comes before everything that its writer wrote later.
 */
class OldRecords implements Channel {
  readonly name: string;
  readonly highest = -1;
  head: SourceRecord | undefined;
  headOffset = -1;
  watermark = Number.POSITIVE_INFINITY;
  readonly #reader: SeekableReader;

  constructor(name: string, reader: SeekableReader) {
    this.name = name;
    this.#reader = reader;
  }

  get isCaughtUp(): boolean {
    return this.head === undefined;
  }

  set(record: SourceRecord): void {
    this.head = record;
    this.headOffset = record.offset;
    this.watermark = record.timestamp;
  }

  shift(): void {
    this.#reader.shift();
    this.head = undefined;
    this.watermark = Number.POSITIVE_INFINITY;
  }

  completion(): Completion {
    return FINISHED;
  }
}
