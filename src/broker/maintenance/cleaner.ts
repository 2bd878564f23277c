/**
 * Log compaction (Kafka's cleanup.policy=compact). Each replica rewrites its own closed segments without the records that newer records
 * with the same key have replaced. The cleaner handles one log at a time, dirtiest first, in a worker, paced by cleaner-throttle.ts. The
 * result depends only on the records, so replicas differ only in their progress (ADR 7).
 */

import type { CleanedTransactions, Cleaning, Compute } from '../../base/compute.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { withAnySignal } from '../../base/linked-signals.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { packAborted } from '../../record/aborted-ranges.ts';
import { mapBytesFor } from '../../record/offset-map.ts';
import { CLEAN_BYTES, type CleanableSegment, type PartitionLog } from '../../storage/types.ts';
import { WIPE_INTERVAL_MS } from '../../storage/wal/wiper.ts';
import type { CleanerConfig } from '../config/config.ts';
import type { TopicConfig } from '../config/topic-config.ts';
import { needsFastErasure } from '../config/topic-config.ts';
import { firstAppendedSince } from '../partition/append-times.ts';
import type { Partition } from '../partition/partition.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import { CleanerThrottle } from './cleaner-throttle.ts';
import { CleaningPauses } from './cleaning-pauses.ts';
import { CompactionLag, type LaggingLog } from './compaction-lag.ts';

/** How long a log is skipped after cleaning fails. It may be damaged, be in use for a follower, or have too many keys. */
export const RETRY_MS = 60_000;
/** A table's topic keeps its tombstones for ever. Without this limit it would also keep a marker for every transaction. */
const MAX_MARKER_AGE_MS = 7 * 86_400_000;

/** The part of a partition's log that compaction uses. */
export type CleanedLog = LaggingLog & Pick<PartitionLog, 'cleanable' | 'clean' | 'tombstoneFloor'>;
export type CompactionBounds = Pick<TopicConfig, 'minCleanableRatio' | 'minCompactionLagMs'>;

/** The part of a log that needs cleaning. */
export interface DirtyRange {
  /** In log order, and never empty. */
  readonly segments: readonly CleanableSegment[];
  readonly dirtyBytes: number;
  /** The fraction of the log's cleanable bytes that has not been cleaned yet. */
  readonly ratio: number;
}

/**
 * Returns undefined if the log is not due for cleaning. `nowMs` is the wall clock, or undefined if record ages are unknown. `stableTo` is
 * the offset below which every transaction's outcome is known. With `isOverdue`, the dirty ratio does not matter.
 */
export async function findDirtyRange(
  log: CleanedLog,
  bounds: CompactionBounds,
  nowMs: number | undefined,
  stableTo: number,
  isOverdue = false,
): Promise<DirtyRange | undefined> {
  const { minCleanableRatio, minCompactionLagMs } = bounds;
  const segments: CleanableSegment[] = [];
  let clean = 0;
  let dirty = 0;
  for (const segment of log.cleanable()) {
    if (segment.nextOffset > stableTo) break;
    if (segment.cleaned && segments.length === 0) clean += segment.sizeBytes;
    else if (minCompactionLagMs > 0 && (nowMs === undefined || (await hasRecordAfter(log, segment, nowMs - minCompactionLagMs)))) break;
    else {
      dirty += segment.sizeBytes;
      segments.push(segment);
    }
  }
  if (dirty === 0) return undefined;
  const ratio = dirty / (clean + dirty);
  return isOverdue || ratio >= minCleanableRatio ? { segments, dirtyBytes: dirty, ratio } : undefined;
}

/** Whether a record of the segment has a later timestamp than the time, or was appended later. */
async function hasRecordAfter({ appendTimes }: CleanedLog, segment: CleanableSegment, timeMs: number): Promise<boolean> {
  return firstAppendedSince(appendTimes, timeMs) < segment.nextOffset || (await segment.maxTimestamp()) > timeMs;
}

/** Returns the size of the map for the keys of a dirty range. A pass makes no progress unless the keys of its first segment fit. */
function keyMapBytes({ segments }: DirtyRange, { dedupeBufferBytes, maxDedupeBufferBytes }: CleanerConfig): number {
  const records = segments.map(({ base, nextOffset }) => nextOffset - base.offset);
  const forFirst = Math.min(mapBytesFor(records[0] ?? 0), maxDedupeBufferBytes);
  const forAll = mapBytesFor(records.reduce((sum, count) => sum + count, 0));
  return Math.min(forAll, Math.max(dedupeBufferBytes, forFirst));
}

/**
 * Returns the offset up to which a partition may be compacted: its last stable offset, or less while jobs with ids are unfinished. The
 * stable offset stays at the start of the log while producer state is being restored.
 */
function cleanableTo(partition: Partition): number {
  const stable = partition.readableTo('read_committed');
  const { queues } = partition.state;
  return queues === undefined || partition.idSettings.jobIdWindowMs === 0 ? stable : queues.compactableTo(partition.logStartOffset, stable);
}

/**
 * Forgets the aborted transactions whose records have been removed. Looks up the log again, since a snapshot may have replaced the cleaned
 * one.
 */
function forgetCleaned(partition: Partition): void {
  const { cleanedTo } = partition.replica.log;
  partition.forgetAborted(({ lastOffset }) => lastOffset < cleanedTo);
}

/** Returns the transaction data that a cleaning up to `endOffset` needs. */
function transactionsOf(partition: Partition, endOffset: number, nowMs: number | undefined): CleanedTransactions {
  const { tombstoneFloor, cleanedTo } = partition.replica.log;
  // Remove only the markers of transactions that the partition no longer reports as aborted. A reader that is told of an aborted
  // transaction skips its producer's records until it sees the marker, so that marker must stay.
  const markerFloor = Math.min(tombstoneFloor, cleanedTo);
  const oldMarkers = nowMs === undefined ? undefined : { offset: cleanedTo, timeMs: nowMs - MAX_MARKER_AGE_MS };
  return { aborted: packAborted(partition.abortedBetween(0, endOffset)), markerFloor, oldMarkers };
}

export interface CleanerOptions {
  readonly partitions: { all(): Iterable<Partition> };
  readonly compute: Compute;
  readonly environment: Environment;
  readonly clock: TrustedClock;
  readonly log: Logger;
  /** The cleaner's settings. They are read at each use, because they can change at run time. */
  readonly config: CleanerConfig;
  /** Returns the offset from which a link needs the partition's records as they are. */
  readonly keptByLinkFrom: (partition: Partition) => number;
  /** See {@link CleanerThrottle}. */
  readonly writtenBytes: () => number;
  /** Asks the write-ahead log to remove its copies of the records that are in segments. */
  readonly wipeWal: () => void;
}

/** A log compaction in progress: the partition, the part of its log to compact, and the worker thread's job that does it. */
interface CleaningPass {
  readonly partition: Partition;
  readonly dirt: DirtyRange;
  readonly cleaning: Cleaning;
}

/** Totals since the process started. Sizes are payload bytes. */
export interface CleanerStatistics {
  /** Bytes rewritten, measured before cleaning. */
  readonly cleanedBytes: number;
  /** Bytes freed by cleaning. */
  readonly freedBytes: number;
  /** Cleanings that did not complete. */
  readonly failures: number;
}

/**
 * Compacts this broker's logs in periodic rounds, one log at a time. A log is skipped while a backup has paused it, and for
 * {@link RETRY_MS} after a failure. Records of open transactions are never compacted.
 */
export class Cleaner {
  readonly pauses: CleaningPauses;
  readonly #options: CleanerOptions;
  readonly #task: PeriodicTask;
  /** The earliest monotonic time at which each log may be cleaned again. */
  readonly #notBefore = new WeakMap<CleanedLog, number>();
  /** The partitions for which a warning has been logged that compaction waits for unfinished queue jobs. */
  readonly #waitingForJobs = new WeakSet<Partition>();
  /** For each log, how far it was compacted when the write-ahead log was last asked to remove its records. */
  readonly #wipedTo = new WeakMap<CleanedLog, number>();
  /** Each log's start when a wipe was last requested for its deleted records, and the monotonic time before which no other is. */
  readonly #wipedStart = new WeakMap<CleanedLog, { readonly start: number; readonly nextAtMs: number }>();
  readonly #lag: CompactionLag;
  readonly #throttle: CleanerThrottle;
  #cleanedBytes = 0;
  #freedBytes = 0;
  #failures = 0;

  constructor(options: CleanerOptions) {
    const { environment, writtenBytes } = options;
    this.#options = options;
    this.pauses = new CleaningPauses(environment);
    this.#lag = new CompactionLag(environment, options.clock);
    this.#throttle = new CleanerThrottle({ environment, bytesPerSecond: () => options.config.ioBytesPerSecond, writtenBytes });
    this.#task = new PeriodicTask(
      environment,
      () => options.config.backoffMs,
      () => this.#clean(),
    );
  }

  get statistics(): CleanerStatistics {
    return { cleanedBytes: this.#cleanedBytes, freedBytes: this.#freedBytes, failures: this.#failures };
  }

  start(): void {
    this.#task.start();
  }

  /** Reschedules the next compaction. Call it when the interval may have changed. */
  reschedule(): void {
    this.#task.reschedule();
  }

  /** Resolves when cleaning has stopped. */
  stop(): Promise<void> {
    return this.#task.stop();
  }

  async #clean(): Promise<void> {
    const due: { readonly partition: Partition; readonly dirt: DirtyRange }[] = [];
    for (const partition of this.#options.partitions.all()) this.#wipeIfTrimmed(partition);
    for (const partition of this.#compacted()) {
      partition.replica.log.rollIfOld();
      this.#warnOfJobs(partition);
      // Also covers a compaction just before a restart, and one that came with the leader's snapshot.
      this.#wipeIfCompacted(partition);
      const dirt = await this.#findDirtyRange(partition);
      if (dirt !== undefined) due.push({ partition, dirt });
    }
    this.#throttle.plan(due.reduce((bytes, { dirt }) => bytes + dirt.dirtyBytes, 0));
    due.sort((one, other) => other.dirt.ratio - one.dirt.ratio);
    for (const { partition } of due) {
      if (this.#task.signal.aborted) return;
      // Measure again, because cleaning the other logs has taken time.
      const dirt = await this.#findDirtyRange(partition);
      if (dirt !== undefined && partition.compaction.compacts) await this.#cleanLog(partition, dirt);
      this.#wipeIfCompacted(partition);
    }
  }

  #compacted(): readonly Partition[] {
    const { environment, partitions } = this.#options;
    const isFree = ({ compaction, replica: { quarantined, log } }: Partition) =>
      compaction.compacts && quarantined === undefined && environment.monotonicMs() >= (this.#notBefore.get(log) ?? 0);
    return [...partitions.all()].filter(isFree);
  }

  #warnOfJobs(partition: Partition): void {
    const offset = cleanableTo(partition);
    if (offset >= partition.readableTo('read_committed') || this.#waitingForJobs.has(partition)) return;
    this.#waitingForJobs.add(partition);
    this.#options.log.warn('compaction.waiting-for-jobs', { topic: partition.topic, partition: partition.partition, offset });
  }

  #limitOf(partition: Partition): number {
    return Math.min(cleanableTo(partition), this.#options.keptByLinkFrom(partition));
  }

  /** Returns the part of the log to clean now. If an overdue record is in the open segment, it closes that for the next round. */
  async #findDirtyRange(partition: Partition): Promise<DirtyRange | undefined> {
    const { log } = partition.replica;
    const nowMs = this.#options.clock.nowMs();
    try {
      const isOverdue = await this.#lag.isOverdue(log, partition.compaction.maxCompactionLagMs);
      if (isOverdue && log.cleanable().every(({ nextOffset }) => nextOffset <= log.cleanedTo)) log.closeSegment();
      return await findDirtyRange(log, partition.compaction, nowMs, this.#limitOf(partition), isOverdue);
    } catch (error) {
      return this.#failed(partition, log, error);
    }
  }

  /** Has the write-ahead log wiped after a compaction, unless its regular wipes come within the topic's lag anyway. */
  #wipeIfCompacted({ compaction, replica: { log } }: Partition): void {
    // An entry that is not in a segment yet survives one wipe.
    if (compaction.maxCompactionLagMs >= 2 * WIPE_INTERVAL_MS || log.cleanedTo === (this.#wipedTo.get(log) ?? 0)) return;
    this.#wipedTo.set(log, log.cleanedTo);
    this.#options.wipeWal();
  }

  /** Has the write-ahead log wiped after a log's start has moved, if the topic's lag requires that. Twice within the lag is enough. */
  #wipeIfTrimmed({ compaction, replica: { log } }: Partition): void {
    if (!needsFastErasure(compaction)) return;
    const nowMs = this.#options.environment.monotonicMs();
    const { start = 0, nextAtMs = nowMs } = this.#wipedStart.get(log) ?? {};
    if (log.logStartOffset === start || nowMs < nextAtMs) return;
    this.#wipedStart.set(log, { start: log.logStartOffset, nextAtMs: nowMs + compaction.maxCompactionLagMs / 2 });
    this.#options.wipeWal();
  }

  async #cleanLog(partition: Partition, dirt: DirtyRange): Promise<void> {
    const { compute, config } = this.#options;
    const { log } = partition.replica;
    const { tombstoneFloor, cleanedTo } = log;
    const endOffset = dirt.segments.at(-1)?.nextOffset ?? 0;
    // A snapshot may have replaced the log and its producer state while the dirty part was being measured.
    if (endOffset > this.#limitOf(partition)) return;
    if (!this.pauses.begin(log)) return;
    const mapBytes = keyMapBytes(dirt, config);
    let cleaning: Cleaning | undefined;
    try {
      const transactions = transactionsOf(partition, endOffset, this.#options.clock.nowMs());
      cleaning = compute.beginCleaning({ mapBytes, tombstoneFloor, lastOffset: log.nextOffset - 1, transactions });
      await this.#pass({ partition, dirt, cleaning }, log);
      if (log.cleanedTo <= cleanedTo) this.#notBefore.set(log, this.#options.environment.monotonicMs() + RETRY_MS);
    } catch (error) {
      this.#failed(partition, log, error);
    } finally {
      cleaning?.end();
      forgetCleaned(partition);
      this.pauses.end(log);
    }
  }

  async #pass({ partition, dirt, cleaning }: CleaningPass, log: CleanedLog): Promise<void> {
    const { environment, config } = this.#options;
    const { topic, partition: number } = partition;
    const sinceMs = environment.monotonicMs();
    this.#throttle.begin();
    const { last, unreadable } = await this.#readKeys(log, dirt.segments, cleaning);
    // Reading the keys takes time, and compaction may have been turned off meanwhile.
    if (!partition.compaction.compacts) return;
    if (last === undefined) {
      this.#failures++;
      const advice = `A segment of this log has more keys than fit in memory. Raise log.cleaner.dedupe.buffer.size, which is ${config.maxDedupeBufferBytes}.`;
      this.#options.log.warn('compaction.buffer-too-small', { topic, partition: number, advice });
      return;
    }
    const unwanted = new AbortController();
    const clean = async (batches: Uint8Array) => {
      const left = await this.#cleanRun(cleaning, batches);
      if (!partition.compaction.compacts) unwanted.abort();
      return left;
    };
    const { before, after } = await withAnySignal([this.#task.signal, unwanted.signal], (stop) => log.clean(last.lastIndex, clean, stop));
    this.#cleanedBytes += before;
    this.#freedBytes += before - after;
    const ms = Math.round(environment.monotonicMs() - sinceMs);
    const ratio = Math.round(dirt.ratio * 1000) / 1000;
    this.#options.log.info('compaction.finished', { topic, partition: number, to: log.cleanedTo, ratio, before, after, unreadable, ms });
  }

  /**
   * Reads keys into the map. `last` is the last segment up to which all keys fit, or undefined if not even the first segment's keys fit.
   */
  async #readKeys(log: CleanedLog, segments: readonly CleanableSegment[], cleaning: Cleaning) {
    let last: CleanableSegment | undefined;
    let unreadable = 0;
    for (const segment of segments) {
      for (let offset = Math.max(segment.base.offset, log.logStartOffset); offset < segment.nextOffset;) {
        this.#task.signal.throwIfAborted();
        const { chunks, bytes, nextOffset } = await log.read(offset, segment.nextOffset, CLEAN_BYTES);
        if (bytes === 0) break;
        offset = nextOffset;
        for (const chunk of chunks) {
          const noted = await cleaning.note(chunk);
          if (noted.full) return { last, unreadable };
          unreadable += noted.unreadable;
        }
        await this.#throttle.pause(bytes, this.#task.signal);
      }
      last = segment;
    }
    return { last, unreadable };
  }

  async #cleanRun(cleaning: Cleaning, batches: Uint8Array): Promise<Uint8Array> {
    const read = batches.length;
    const left = await cleaning.clean(batches);
    await this.#throttle.pause(read + left.length, this.#task.signal);
    return left;
  }

  /**
   * Counts and logs a failed cleaning, and delays the log's next one. A failure loses nothing, because each segment is either unchanged or
   * fully cleaned.
   */
  #failed({ topic, partition }: Partition, log: CleanedLog, error: unknown): undefined {
    if (this.#task.signal.aborted) return;
    this.#failures++;
    this.#notBefore.set(log, this.#options.environment.monotonicMs() + RETRY_MS);
    this.#options.log.warn('compaction.failed', { topic, partition, error: messageOf(error) });
  }
}
