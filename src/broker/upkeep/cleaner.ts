/**
 * Compaction (Kafka: cleanup.policy=compact): each replica rewrites its own closed segments without the records that newer ones of their keys replaced. One log
 * at a time, the dirtiest first, in a worker, and no faster than cleaner-throttle.ts lets it; what stays is a function of the records, so that replicas may
 * differ only in how far they are (docs/adr/0007).
 */
import type { CleanedTransactions, Cleaning, Compute } from '../../base/compute.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { packAborted } from '../../record/aborted-ranges.ts';
import { readBatchHeader } from '../../record/batch.ts';
import { mapBytesFor } from '../../record/offset-map.ts';
import { CLEAN_BYTES, type CleanableSegment, type PartitionLog } from '../../storage/types.ts';
import type { CleanerConfig, TopicConfig } from '../config/config.ts';
import type { Partition } from '../partition/partition.ts';
import { Rounds } from '../time/rounds.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import { CleanerThrottle } from './cleaner-throttle.ts';

/** A log that could not be cleaned is let alone for so long: it is damaged, or read for a follower, or has more keys than fit. */
export const RETRY_MS = 60_000;

export type CleanedLog = Pick<PartitionLog, 'cleanable' | 'clean' | 'cleanedTo' | 'tombstoneFloor' | 'read' | 'logStartOffset'>;
export type CompactionBounds = Pick<TopicConfig, 'minCleanableRatio' | 'minCompactionLagMs' | 'maxCompactionLagMs'>;

/** What is to be cleaned of a log. */
export interface Dirt {
  /** In their order; at least one. */
  readonly segments: readonly CleanableSegment[];
  readonly dirtyBytes: number;
  /** Of the log's cleanable bytes, those that were not cleaned yet. */
  readonly ratio: number;
}

/**
 * Undefined: nothing is due. `nowMs`: by the wall clock; undefined: nobody knows how old a record is. `stableTo`: the offset below which the outcome of
 * every transaction is known.
 */
export async function dirtOf(
  log: CleanedLog,
  bounds: CompactionBounds,
  nowMs: number | undefined,
  stableTo: number,
): Promise<Dirt | undefined> {
  const { minCleanableRatio, minCompactionLagMs, maxCompactionLagMs } = bounds;
  const segments: CleanableSegment[] = [];
  let clean = 0;
  let dirty = 0;
  for (const segment of log.cleanable()) {
    if (segment.nextOffset > stableTo) break;
    if (segment.cleaned && segments.length === 0) clean += await segment.payloadBytes();
    else if (minCompactionLagMs > 0 && (nowMs === undefined || (await segment.maxTimestamp()) > nowMs - minCompactionLagMs)) break;
    else {
      dirty += await segment.payloadBytes();
      segments.push(segment);
    }
  }
  if (dirty === 0) return undefined;
  const ratio = dirty / (clean + dirty);
  const isDue = ratio >= minCleanableRatio || (nowMs !== undefined && (await oldest(log, segments)) < nowMs - maxCompactionLagMs);
  return isDue ? { segments, dirtyBytes: dirty, ratio } : undefined;
}

/** The time of the first record that is dirty, as its batch says. */
async function oldest(log: CleanedLog, [first, ...others]: readonly CleanableSegment[]): Promise<number> {
  if (first === undefined) return Number.POSITIVE_INFINITY;
  const from = Math.max(first.base.offset, log.logStartOffset);
  const end = others.at(-1)?.nextOffset ?? first.nextOffset;
  const { chunks, release } = from < end ? await log.read(from, end, 1) : { chunks: [], release: undefined };
  const time = chunks[0] === undefined ? Number.POSITIVE_INFINITY : readBatchHeader(chunks[0]).baseTimestamp;
  release?.();
  return time;
}

/** It stays at the log's start while producer state is being restored. */
function stableOffsetOf(partition: Partition): number {
  return partition.readableTo('read_committed');
}

/** Forgets the aborted transactions whose records are gone. It asks for the log anew, since a snapshot may have replaced the one that was cleaned. */
function forgetCleaned(partition: Partition): void {
  const { cleanedTo } = partition.replica.log;
  partition.forgetAborted(({ lastOffset }) => lastOffset < cleanedTo);
}

/** What a cleaning up to `endOffset` must know. */
function transactionsOf(partition: Partition, endOffset: number): CleanedTransactions {
  const { tombstoneFloor, cleanedTo } = partition.replica.log;
  // A reader that is told of an aborted transaction skips its producer's records until the marker, so only markers of forgotten ones may go.
  return { aborted: packAborted(partition.abortedBetween(0, endOffset)), markerFloor: Math.min(tombstoneFloor, cleanedTo) };
}

export interface CleanerOptions {
  readonly partitions: { all(): Iterable<Partition> };
  readonly compute: Compute;
  readonly environment: Environment;
  readonly clock: TrustedClock;
  readonly log: Logger;
  /** Read at use. */
  readonly config: CleanerConfig;
  /** See {@link CleanerThrottle}. */
  readonly writtenBytes: () => number;
}

/** A cleaning under way. */
interface Pass {
  readonly partition: Partition;
  readonly dirt: Dirt;
  readonly cleaning: Cleaning;
}

/** In this life of the process, of payload bytes. */
export interface CleanerStatistics {
  /** What was rewritten, as it was before. */
  readonly cleanedBytes: number;
  /** What that made free. */
  readonly freedBytes: number;
  /** Cleanings of a log that did not come to their end. */
  readonly failures: number;
}

export class Cleaner {
  readonly #options: CleanerOptions;
  readonly #rounds: Rounds;
  /** Monotonic. */
  readonly #notBefore = new WeakMap<CleanedLog, number>();
  readonly #throttle: CleanerThrottle;
  #cleanedBytes = 0;
  #freedBytes = 0;
  #failures = 0;

  constructor(options: CleanerOptions) {
    const { environment, writtenBytes } = options;
    this.#options = options;
    this.#throttle = new CleanerThrottle({ environment, bytesPerSecond: () => options.config.ioBytesPerSecond, writtenBytes });
    this.#rounds = new Rounds(
      environment,
      () => options.config.backoffMs,
      () => this.#clean(),
    );
  }

  get statistics(): CleanerStatistics {
    return { cleanedBytes: this.#cleanedBytes, freedBytes: this.#freedBytes, failures: this.#failures };
  }

  start(): void {
    this.#rounds.start();
  }

  /** The interval may be another. */
  retime(): void {
    this.#rounds.retime();
  }

  /** Resolves when nothing is being cleaned any more. */
  stop(): Promise<void> {
    return this.#rounds.stop();
  }

  async #clean(): Promise<void> {
    const due: { readonly partition: Partition; readonly dirt: Dirt }[] = [];
    for (const partition of this.#compacted()) {
      partition.replica.log.rollIfOld();
      const dirt = await this.#dirtOf(partition);
      if (dirt !== undefined) due.push({ partition, dirt });
    }
    this.#throttle.plan(due.reduce((bytes, { dirt }) => bytes + dirt.dirtyBytes, 0));
    due.sort((one, other) => other.dirt.ratio - one.dirt.ratio);
    for (const { partition } of due) {
      if (this.#rounds.signal.aborted) return;
      // Not what was found above: that was before the others were cleaned.
      const dirt = await this.#dirtOf(partition);
      if (dirt !== undefined && partition.compaction.compacts) await this.#cleanLog(partition, dirt);
    }
  }

  #compacted(): readonly Partition[] {
    const { environment, partitions } = this.#options;
    const isFree = ({ compaction, replica: { quarantined, log } }: Partition) =>
      compaction.compacts && quarantined === undefined && environment.monotonicMs() >= (this.#notBefore.get(log) ?? 0);
    return [...partitions.all()].filter(isFree);
  }

  #dirtOf(partition: Partition): Promise<Dirt | undefined> {
    const { log } = partition.replica;
    const nowMs = this.#options.clock.nowMs();
    const dirt = dirtOf(log, partition.compaction, nowMs, stableOffsetOf(partition));
    return dirt.catch((error: unknown) => this.#failed(partition, log, error));
  }

  async #cleanLog(partition: Partition, dirt: Dirt): Promise<void> {
    const { compute, config } = this.#options;
    const { log } = partition.replica;
    const { tombstoneFloor, cleanedTo } = log;
    const records = dirt.segments.reduce((sum, { base, nextOffset }) => sum + nextOffset - base.offset, 0);
    const endOffset = dirt.segments.at(-1)?.nextOffset ?? 0;
    // A snapshot may have replaced the log, and producer state with it, while the dirt was measured.
    if (endOffset > stableOffsetOf(partition)) return;
    const mapBytes = Math.min(config.dedupeBufferBytes, mapBytesFor(records));
    let cleaning: Cleaning | undefined;
    try {
      cleaning = compute.beginCleaning({ mapBytes, tombstoneFloor, transactions: transactionsOf(partition, endOffset) });
      await this.#pass({ partition, dirt, cleaning }, log);
      if (log.cleanedTo <= cleanedTo) this.#notBefore.set(log, this.#options.environment.monotonicMs() + RETRY_MS);
    } catch (error) {
      this.#failed(partition, log, error);
    } finally {
      cleaning?.end();
      forgetCleaned(partition);
    }
  }

  async #pass({ partition, dirt, cleaning }: Pass, log: CleanedLog): Promise<void> {
    const { environment, config } = this.#options;
    const { topic, partition: number } = partition;
    const sinceMs = environment.monotonicMs();
    this.#throttle.begin();
    const { last, unreadable } = await this.#note(log, dirt.segments, cleaning);
    // All this takes its time, in which the topic may be told to keep everything.
    if (!partition.compaction.compacts) return;
    if (last === undefined) {
      this.#failures++;
      const advice = `raise log.cleaner.dedupe.buffer.size, which is ${config.dedupeBufferBytes}: a segment of this log has more keys than fit`;
      this.#options.log.warn('not cleaned', { topic, partition: number, advice });
      return;
    }
    const unwanted = new AbortController();
    const clean = async (batches: Uint8Array) => {
      const left = await this.#cleanRun(cleaning, batches);
      if (!partition.compaction.compacts) unwanted.abort();
      return left;
    };
    const { before, after } = await log.clean(last.lastIndex, clean, AbortSignal.any([this.#rounds.signal, unwanted.signal]));
    this.#cleanedBytes += before;
    this.#freedBytes += before - after;
    const ms = Math.round(environment.monotonicMs() - sinceMs);
    const ratio = Math.round(dirt.ratio * 1000) / 1000;
    this.#options.log.info('cleaned', { topic, partition: number, to: log.cleanedTo, ratio, before, after, unreadable, ms });
  }

  /** The last segment of which every key is noted, with those before it. Undefined: not even the first one's keys fit. */
  async #note(log: CleanedLog, segments: readonly CleanableSegment[], cleaning: Cleaning) {
    let last: CleanableSegment | undefined;
    let unreadable = 0;
    for (const segment of segments) {
      for (let offset = Math.max(segment.base.offset, log.logStartOffset); offset < segment.nextOffset; ) {
        this.#rounds.signal.throwIfAborted();
        const { chunks, bytes, nextOffset } = await log.read(offset, segment.nextOffset, CLEAN_BYTES);
        if (bytes === 0) break;
        offset = nextOffset;
        for (const chunk of chunks) {
          const noted = await cleaning.note(chunk);
          if (noted.full) return { last, unreadable };
          unreadable += noted.unreadable;
        }
        await this.#throttle.rest(bytes, this.#rounds.signal);
      }
      last = segment;
    }
    return { last, unreadable };
  }

  async #cleanRun(cleaning: Cleaning, batches: Uint8Array): Promise<Uint8Array> {
    const read = batches.length;
    const left = await cleaning.clean(batches);
    await this.#throttle.rest(read + left.length, this.#rounds.signal);
    return left;
  }

  /** Nothing is lost: a segment is as it was, or as it is to be. */
  #failed({ topic, partition }: Partition, log: CleanedLog, error: unknown): undefined {
    if (this.#rounds.signal.aborted) return;
    this.#failures++;
    this.#notBefore.set(log, this.#options.environment.monotonicMs() + RETRY_MS);
    this.#options.log.warn('cleaning failed', { topic, partition, error: messageOf(error) });
  }
}
