/** Reads a link's source for a comparison, within the link's rate limit. */
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import { type ByteRateLimiter, MAX_RATE_WAIT_MS } from '../../../base/rate-limiter.ts';
import type { MirrorImage } from '../../../metadata/links.ts';
import { nextOffsetOf, parseSourceBatches, UncopyableError } from '../mirrors/batches.ts';
import type { MirrorContext } from '../mirrors/context.ts';
import type { SourceLocation } from '../mirrors/mirror.ts';
import type { LinkSource, LogBound, SourceFetcher, SourceMetadata } from '../mirrors/source.ts';
import type { LogChunk } from './log-window.ts';
import type { CheckedBatch } from './records.ts';

/** The attempts at one request. They hide a short election, after which a comparison would have to collect its suspects again. */
const TRIES = 4;
const RETRY_MS = 250;
const MAX_WAIT_MS = 500;
/** The smallest fetch to which empty answers reduce the size. */
const MIN_FETCH_BYTES = 64 << 10;

/** The connection to a source that the readers of one verification share. */
export interface SharedSource {
  readonly source: LinkSource;
  /** Returns the source's metadata. If it is still `stale`, it is fetched again. */
  metadata(stale?: SourceMetadata): Promise<SourceMetadata>;
  /** Returns the link's current limiter. A change of the link's settings replaces it. */
  rate(): ByteRateLimiter;
}

/** A partition of the source, as its mirror names it. */
export interface OriginalPartition extends Pick<MirrorImage, 'sourceName' | 'sourceTopicId'> {
  readonly partition: number;
}

/** Makes one request at a time. It keeps a connection to each broker that it has fetched from, until {@link close}. */
export class SourceReader {
  readonly #context: MirrorContext;
  readonly #shared: SharedSource;
  readonly #signal: AbortSignal;
  readonly #fetchers = new Map<number, SourceFetcher>();
  /** Falls when the source answers without records, as Kafka does if its remote tier is too slow for the size of the fetch. */
  #sizeLimit = Number.POSITIVE_INFINITY;

  constructor(context: MirrorContext, shared: SharedSource, signal: AbortSignal) {
    this.#context = context;
    this.#shared = shared;
    this.#signal = signal;
  }

  close(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.close();
  }

  /** Asks where the partition starts or ends. @throws The errors of LinkSource. */
  bound(original: OriginalPartition, which: LogBound): Promise<number> {
    return this.#atLeader(original, (location) => this.#bound(location, which));
  }

  /** Reads about `maxBytes` from the offset. @throws The errors of LinkSource, INVALID_RECORD for a batch that this cluster cannot read. */
  read(original: OriginalPartition, offset: number, maxBytes: number): Promise<LogChunk> {
    return this.#atLeader(original, (location) => this.#fetch(location, offset, Math.min(maxBytes, this.#sizeLimit)));
  }

  async #atLeader<T>(original: OriginalPartition, work: (location: SourceLocation) => Promise<T>): Promise<T> {
    let metadata: SourceMetadata | undefined;
    for (let tries = 1; ; tries++) {
      try {
        metadata = await this.#shared.metadata(metadata);
        return await work(locate(metadata, original));
      } catch (error) {
        if (tries === TRIES || this.#signal.aborted || !isTransient(error)) throw error;
        await pause(this.#context.environment, RETRY_MS, this.#signal);
      }
    }
  }

  async #bound(location: SourceLocation, which: LogBound): Promise<number> {
    const [offset] = await this.#shared.source.offsets(location.leader, [location], which, this.#signal);
    if (offset instanceof FlotillaError) throw offset;
    if (offset === undefined || offset < 0) throw sourceFailure(`The source does not name the ${which} of the partition.`);
    return offset;
  }

  async #fetch(location: SourceLocation, offset: number, maxBytes: number): Promise<LogChunk> {
    const { environment } = this.#context;
    const fetcher = this.#fetchers.getOrInsertComputed(location.leader, () => this.#shared.source.openFetcher(location.leader));
    await this.#awaitRate();
    const [fetched] = await fetcher.fetch([{ ...location, offset }], { maxBytes, maxWaitMs: MAX_WAIT_MS }, this.#signal);
    if (fetched === undefined) throw sourceFailure('The source does not answer for the partition.');
    const { error, records, logStartOffset: startOffset, highWatermark: endOffset } = fetched;
    this.#shared.rate().take(records.length, environment.monotonicMs());
    if (error?.code === 'OFFSET_OUT_OF_RANGE') return this.#outOfRange(location, offset);
    if (error !== undefined) throw error;
    const { batches, nextOffset } = this.#parse(records, offset);
    if (nextOffset > offset || offset >= endOffset) return { batches, nextOffset, startOffset, endOffset };
    this.#sizeLimit = Math.max(MIN_FETCH_BYTES, Math.floor(maxBytes / 4));
    throw sourceFailure(`The source sends no records from offset ${offset}, although it ends at ${endOffset}.`);
  }

  /** Waits for the rate limit. It looks the limiter up after each pause, so that a raised limit ends the wait. */
  async #awaitRate(): Promise<void> {
    const { environment } = this.#context;
    for (;;) {
      const waitMs = this.#shared.rate().waitMs(environment.monotonicMs());
      if (waitMs === 0 || this.#signal.aborted) return;
      await pause(environment, Math.min(waitMs, MAX_RATE_WAIT_MS), this.#signal);
    }
  }

  /** Handles an offset that retention has just deleted, or that is beyond the source's end. */
  async #outOfRange(location: SourceLocation, offset: number): Promise<LogChunk> {
    const startOffset = await this.#bound(location, 'start');
    const endOffset = await this.#bound(location, 'end');
    if (offset >= startOffset && offset < endOffset) throw sourceFailure(`The source refuses offset ${offset}, although it has it.`);
    return { batches: [], nextOffset: Math.max(offset, startOffset), startOffset, endOffset };
  }

  #parse(records: Uint8Array, offset: number): Pick<LogChunk, 'batches' | 'nextOffset'> {
    const batches: CheckedBatch[] = [];
    let nextOffset = offset;
    try {
      for (const { header, bytes } of parseSourceBatches(records, this.#context)) {
        if (bytes !== undefined) batches.push({ header, bytes });
        nextOffset = Math.max(nextOffset, nextOffsetOf(header));
      }
    } catch (error) {
      if (!(error instanceof UncopyableError || error instanceof FlotillaError)) throw error;
      // Return the batches before the bad one, since they may hold a difference. The next read fails.
      if (nextOffset > offset) return { batches, nextOffset };
      if (error instanceof UncopyableError) throw new FlotillaError('INVALID_RECORD', error.message);
      throw sourceFailure(`The source sends a damaged batch at offset ${offset}. ${error.message}`);
    }
    return { batches, nextOffset };
  }
}

/** Whether another attempt may succeed. */
export function isTransient(error: unknown): boolean {
  return error instanceof FlotillaError && (error.retriable || error.code === 'LINK_SOURCE_FAILED');
}

function locate({ topics }: SourceMetadata, { sourceName, sourceTopicId, partition }: OriginalPartition): SourceLocation {
  const topic = topics.get(sourceName);
  const found = topic?.partitions[partition];
  if (topic === undefined || found === undefined || (sourceTopicId !== '' && topic.topicId !== sourceTopicId))
    throw sourceFailure('The source no longer lists the partition.');
  if (found.leader < 0) throw sourceFailure("The source's partition has no leader.");
  return { topic: sourceName, topicId: topic.topicId, partition, leader: found.leader, leaderEpoch: found.leaderEpoch };
}

function sourceFailure(message: string): FlotillaError {
  return new FlotillaError('LINK_SOURCE_FAILED', message);
}
