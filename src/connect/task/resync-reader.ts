/** Reads a resynced topic again for a sink's sweep, with the owner's rights, and through the sink's converters and transforms. */
import { must } from '../../base/assert.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { ConsumerRecord } from '../../client/index.ts';
import type { SweepObstacle } from '../../contracts/connect-sweeps.ts';
import type { Position } from '../api/destination.ts';
import { ConnectorError, OutageError } from '../api/errors.ts';
import type { SinkRecord } from '../api/record.ts';
import { RESYNC_HEADER, type ResyncNotice, type SinkResync } from '../api/resync.ts';
import type { Attempt } from './attempt.ts';
import { Pipeline, SILENT } from './pipeline.ts';
import { sizeOf } from './read-ahead.ts';

/** The offsets of one partition, from `start` to before `end`. */
export interface OffsetRange {
  readonly partition: number;
  readonly start: number;
  readonly end: number;
}

const BATCH = { records: 2_000, bytes: 2 << 20 };
const CREDIT_BYTES = 1 << 20;

/** Returns the offsets that the sink can read in each partition, or undefined if the topic with this id no longer exists. */
export async function fetchRanges(attempt: Attempt, { topic, topicId }: Pick<ResyncNotice, 'topic' | 'topicId'>) {
  const { client, signal } = attempt;
  const [found] = await client.admin.listTopics({ names: [topic], signal });
  if (found?.topicId !== topicId) return undefined;
  const offsetsAt = (at: 'beginning' | 'end') =>
    client.admin.listOffsets(
      found.partitions.map((_, partition) => ({ topic, partition, at })),
      { signal, isolation: isolationOf(attempt) },
    );
  const [starts, ends] = await Promise.all([offsetsAt('beginning'), offsetsAt('end')]);
  return ends.map((end, partition): OffsetRange => ({ partition, start: starts[partition] ?? 0, end }));
}

/** Whether retention has deleted records since the mark. */
export function isExpired({ from }: ResyncNotice, ranges: readonly OffsetRange[]): boolean {
  return ranges.some(({ partition, start }) => start > (from[partition] ?? 0));
}

/**
 * Yields the records of a range that the sink would get. The range must end at or before the partition's end.
 * @throws FlotillaError OFFSET_OUT_OF_RANGE if some of them have been deleted
 */
export async function* readRange(attempt: Attempt, topic: string, { partition, start, end }: OffsetRange): AsyncGenerator<ConsumerRecord> {
  if (start >= end) return;
  const { client, rights, signal } = attempt;
  await rights.require('read', 'topic', topic, signal);
  const options = { from: { offset: start }, until: 'end', isolation: isolationOf(attempt), creditBytes: CREDIT_BYTES, signal } as const;
  await using consumer = client.consumer({ ...options, topics: [{ topic, partitions: [partition] }] });
  for await (const record of consumer) {
    if (record.offset >= end) return;
    yield record;
  }
  // The loop also ends when the client closes, and a sweep would take the missing records for deleted rows.
  if ((consumer.position(topic, partition) ?? start) < end) throw new OutageError(`The reading of ${topic} ended early.`);
}

/** Implements `SinkContext.readAgain`, with a pipeline of its own. */
export async function* readAgain(attempt: Attempt, topicId: string, from: Position, end: number): AsyncGenerator<SinkRecord> {
  const { topic, partition } = from;
  const ranges = await fetchRanges(attempt, { topic, topicId });
  const start = Math.max(from.offset, ranges?.[partition]?.start ?? end);
  const pipeline = await Pipeline.open(attempt, SILENT);
  for await (const stored of readRange(attempt, topic, { partition, start, end })) {
    const outcome = await convertAgain(pipeline, stored);
    attempt.progress.stall.moved();
    if ('result' in outcome && outcome.result !== null) yield outcome.result;
  }
}

async function convertAgain(pipeline: Pipeline, stored: ConsumerRecord) {
  const convert = () => pipeline.fromBytes(stored.topic, stored.partition, stored);
  try {
    return { result: await convert() };
  } catch (error) {
    return pipeline.recover(error, convert);
  }
}

function isolationOf({ resolved }: Attempt) {
  return must(resolved.sink, "a sink's configuration")['consumer.override.isolation.level'];
}

/** The {@link SinkResync} of one call of a sink's `sweep`. It has a pipeline of its own, because transforms may keep state. */
export class ResyncReader implements SinkResync {
  readonly notice: ResyncNotice;
  readonly mayHaveLostKeys: boolean;
  /** Set once a read has failed because the sink cannot know all live rows. */
  obstacle: SweepObstacle | undefined;
  readonly #attempt: Attempt;
  /** The next offset to read, by partition. */
  readonly #positions: number[];
  /** By partition, the offset up to which the sink has finished with the records of earlier sweeps. */
  readonly #sweptTo: readonly number[];
  #pipeline: Promise<Pipeline> | undefined;

  constructor(attempt: Attempt, notice: ResyncNotice, ranges: readonly OffsetRange[], sweptTo: readonly number[]) {
    this.notice = notice;
    this.mayHaveLostKeys = ranges.some(({ start }) => start > 0);
    this.#attempt = attempt;
    this.#positions = [...notice.from];
    this.#sweptTo = sweptTo;
  }

  readonly read = () => this.#readOn();
  readonly readSweeps = () => this.#readSweeps();

  async *#readOn(): AsyncGenerator<readonly SinkRecord[]> {
    for (const { partition, end } of await this.#ranges()) {
      const range = { partition, start: this.#positions[partition] ?? 0, end };
      for await (const { records, next } of this.#batches(range, () => true)) {
        if (records.length > 0) yield records;
        this.#positions[partition] = next;
      }
    }
  }

  async *#readSweeps(): AsyncGenerator<readonly SinkRecord[]> {
    const isOfSweep = ({ headers }: ConsumerRecord) => headers.some(({ key }) => key === RESYNC_HEADER);
    for (const { partition, start } of await this.#ranges()) {
      const range = { partition, start: Math.max(start, this.#sweptTo[partition] ?? 0), end: this.notice.to[partition] ?? 0 };
      for await (const { records } of this.#batches(range, isOfSweep)) if (records.length > 0) yield records;
    }
  }

  async #ranges(): Promise<readonly OffsetRange[]> {
    const ranges = await fetchRanges(this.#attempt, this.notice);
    if (ranges === undefined) throw this.#expired();
    return ranges;
  }

  /** Yields the converted records of a range in batches, each with the offset that follows it. */
  async *#batches(range: OffsetRange, isWanted: (record: ConsumerRecord) => boolean) {
    let records: SinkRecord[] = [];
    let bytes = 0;
    try {
      for await (const stored of readRange(this.#attempt, this.notice.topic, range)) {
        const record = isWanted(stored) ? await this.#convert(stored) : null;
        if (record === null) continue;
        records.push(record);
        bytes += sizeOf(stored);
        if (records.length < BATCH.records && bytes < BATCH.bytes) continue;
        yield { records, next: stored.offset + 1 };
        this.#attempt.progress.stall.moved();
        records = [];
        bytes = 0;
      }
    } catch (error) {
      if (!(error instanceof FlotillaError && error.code === 'OFFSET_OUT_OF_RANGE')) throw error;
      // Retention may move on while records before the mark are read. The next try sees whether it has passed the mark.
      throw range.start < (this.notice.from[range.partition] ?? 0) ? new OutageError(error.message) : this.#expired();
    }
    yield { records, next: Math.max(range.start, range.end) };
  }

  async #convert(stored: ConsumerRecord): Promise<SinkRecord | null> {
    this.#pipeline ??= Pipeline.open(this.#attempt, SILENT);
    const outcome = await convertAgain(await this.#pipeline, stored);
    if ('result' in outcome) return outcome.result;
    // Whatever `errors.tolerance` says: the record may be that of a live row, and a wrong converter would empty the copy.
    this.obstacle = 'unreadable';
    const place = `the offset ${stored.offset} of ${stored.topic}-${stored.partition}`;
    throw new ConnectorError(`${outcome.title} failed for ${place}: ${sentenceOf(outcome.error)}`);
  }

  #expired(): ConnectorError {
    this.obstacle = 'expired';
    return new ConnectorError(`The topic ${this.notice.topic} has lost records of its last resync. Another resync is needed.`);
  }
}
