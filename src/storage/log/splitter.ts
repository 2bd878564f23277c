/**
 * Frees the deleted beginning of a log's first segment. It moves the entries that stay into new segments, one piece at a time from the end,
 * until the first segment holds only deleted records and can be dropped like any other. Each piece is cut off the segment before the next
 * is copied, so the disk needs room for one piece only. Docs: architecture/storage.md#splitting-a-segment.
 */
import { assert } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { SegmentList } from '../segment/list.ts';
import { isInLog } from '../segment/rows.ts';
import type { Segment } from '../segment/segment.ts';
import { type CopiedPiece, copyPiece, findCut, headOf, type SplitPoint, truncateToHead } from '../segment/split.ts';
import type { LogSnapshots } from '../snapshot/log-snapshots.ts';
import type { LogContext } from './context.ts';
import { SegmentReplaced } from './reader.ts';
import type { LogWriter } from './writer.ts';

/** The fewest bytes that a split must free, because it costs a snapshot and a dozen syncs. */
export const MIN_FREED_BYTES = 8 << 20;
/** The fewest bytes that a split must free while the disk is nearly full. */
export const MIN_URGENTLY_FREED_BYTES = 64 << 10;
/** Once a log's start has not moved for this long, its deleted records are freed whatever their size, so that they do not stay for ever. */
export const MAX_DELETED_MS = 3_600_000;
/** The most bytes that one step of a split copies. After copying this much, a log also pauses, so that other logs can free their space. */
const MAX_PIECE_BYTES = 64 << 20;
/**
 * The fewest bytes that one step of a split copies, because each step creates a segment and smaller steps would create too many. If the
 * disk lacks even this much space, its reserve file is deleted to make room (disk/reserved.ts).
 */
const MIN_PIECE_BYTES = 1 << 20;
/**
 * The fraction of the free disk space that one step of a segment split may fill with its copy. The rest is for the writes of other logs,
 * which must not fail.
 */
const SHARE_OF_FREE_SPACE = 1 / 4;
/** For logs with small segments, the minimums of freed bytes and of piece size are capped at this share of segment.bytes. */
const SHARE_OF_SEGMENT = 1 / 4;

export interface LogSplitterOptions {
  readonly context: Pick<LogContext, 'disk' | 'directory' | 'checksums' | 'log' | 'damaged' | 'splitting' | 'monotonicMs'>;
  readonly segments: SegmentList;
  readonly snapshots: LogSnapshots;
  readonly writer: LogWriter;
  /** Kafka's segment.bytes. Read at each use. */
  readonly segmentBytes: () => number;
}

/**
 * The result of a segment split. `done`: the first segment holds only deleted records and can be dropped. `paused`: call again soon.
 * `deferred`: the split cannot continue now, and the next retention check tries again.
 */
export type SplitOutcome = 'done' | 'paused' | 'deferred';

export class LogSplitter {
  readonly #options: LogSplitterOptions;
  readonly #closed = new AbortController();
  #isSplitting = false;
  #running: Promise<unknown> | undefined;
  /**
   * The inputs for which {@link isWorthwhile} last returned false. They are cached because every retention check repeats the call, for
   * thousands of logs.
   */
  #declined: string | undefined;
  /** The start that {@link isWorthwhile} was last asked about, and the monotonic time of the first such call. */
  #start = { offset: -1, sinceMs: 0 };

  constructor(options: LogSplitterOptions) {
    this.#options = options;
  }

  /**
   * Whether the records of the first segment below `start` should be freed. With room on the disk, a split copies more than it frees
   * only after {@link MAX_DELETED_MS}, or if `erasesAtOnce` is set.
   */
  async isWorthwhile(first: Segment, start: number, erasesAtOnce = false): Promise<boolean> {
    const { context, segmentBytes } = this.#options;
    const { isUrgent } = context.splitting;
    const minBytes = Math.min(isUrgent ? MIN_URGENTLY_FREED_BYTES : MIN_FREED_BYTES, segmentBytes() * SHARE_OF_SEGMENT);
    if (start !== this.#start.offset) this.#start = { offset: start, sinceMs: context.monotonicMs() };
    const isOverdue = erasesAtOnce || context.monotonicMs() - this.#start.sinceMs >= MAX_DELETED_MS;
    const question = `${first.name} ${first.rowCount} ${start} ${isUrgent} ${minBytes} ${isOverdue}`;
    if (question === this.#declined || this.#isPinned(first)) return false;
    const answer = await this.#tracked(first, async () => {
      const totalBytes = await first.batchBytes();
      if (totalBytes < minBytes && !isOverdue) return false;
      const deleted = await deletedRows(first, start);
      const freedBytes = deleted < first.rowCount ? (await first.rowAt(deleted)).position : totalBytes;
      if (isOverdue) return freedBytes > 0;
      return freedBytes >= minBytes && (isUrgent || freedBytes >= totalBytes - freedBytes);
    });
    if (answer === false) this.#declined = question;
    return answer === true;
  }

  /**
   * Moves the entries from `start` on out of the first segment, which a durable snapshot must cover. Rejects only if the process must end.
   */
  async split(start: number): Promise<SplitOutcome> {
    assert(!this.#isSplitting, 'only one split of a log may run at a time', this.#options.context.directory);
    this.#isSplitting = true;
    try {
      return await this.#split(start);
    } finally {
      this.#isSplitting = false;
    }
  }

  async #split(start: number): Promise<SplitOutcome> {
    const { segments, snapshots } = this.#options;
    for (let copiedBytes = 0; ;) {
      const { first } = segments;
      if (first === undefined || first !== segments.ofOffset(start)) return 'done';
      if (first === segments.last || first.lastIndex >= snapshots.coveredBelow || this.#isPinned(first)) return 'deferred';
      if (copiedBytes >= MAX_PIECE_BYTES) return 'paused';
      const step = this.#splitOnce(first, start);
      this.#running = step.catch(() => {});
      const cut = await step;
      if (cut === undefined) return 'deferred';
      copiedBytes += cut.pieceBytes;
    }
  }

  /** Aborts the current copy. Once this resolves, the log's files are no longer touched. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#running;
  }

  /** Moves one piece from the end of the segment into a new segment. Returns undefined if the segment is left unchanged. */
  async #splitOnce(segment: Segment, start: number): Promise<SplitPoint | undefined> {
    const { context, writer } = this.#options;
    const copied = await this.#orUndefined(segment, async () => {
      const deleted = await deletedRows(segment, start);
      if (deleted === 0 || deleted === segment.rowCount) return undefined;
      const cut = await findCut(segment, deleted, await this.#pieceBytes());
      return { cut, piece: await copyPiece(context, segment, cut, this.#closed.signal) };
    });
    if (copied === undefined) return undefined;
    const { cut, piece } = copied;
    if (await writer.runExclusive(() => this.#replace(segment, cut, piece))) return cut;
    await this.#orUndefined(segment, () => piece.abandon());
    return undefined;
  }

  /**
   * Replaces the segment with two: its own beginning up to `cut`, and `piece`, the copy of the rest. Returns false if the segment can no
   * longer be replaced. Call it with exclusive access to the files, so that no snapshot is opened and no segment is dropped or cleaned
   * meanwhile. An error ends the process, because it is then unknown which files are valid (hazard B25).
   */
  async #replace(segment: Segment, cut: SplitPoint, piece: CopiedPiece): Promise<boolean> {
    const { context, segments } = this.#options;
    if (this.#closed.signal.aborted || segments.first !== segment || this.#isPinned(segment)) return false;
    const published = await piece.publish();
    segments.replace([segment], headOf(context, segment, cut, published), published);
    await segment.retire(new SegmentReplaced());
    await truncateToHead(context, segment.base, cut);
    return true;
  }

  async #pieceBytes(): Promise<number> {
    const { context, segmentBytes } = this.#options;
    const { freeBytes } = await context.disk.freeSpace(context.directory);
    const minBytes = Math.min(MIN_PIECE_BYTES, segmentBytes() * SHARE_OF_SEGMENT);
    return Math.max(minBytes, Math.min(freeBytes * SHARE_OF_FREE_SPACE, MAX_PIECE_BYTES, segmentBytes()));
  }

  /** Whether the segment is being read for a follower. */
  #isPinned(segment: Segment): boolean {
    return this.#options.snapshots.pinnedFrom <= segment.lastIndex;
  }

  /** Runs `work` like {@link #orUndefined}, and makes {@link close} wait for it. */
  #tracked<T>(segment: Segment, work: () => Promise<T>): Promise<T | undefined> {
    const running = this.#orUndefined(segment, work);
    this.#running = running;
    return running;
  }

  /** Runs work that does not change the log. A failure loses nothing, so it is only reported. */
  async #orUndefined<T>(segment: Segment, work: () => Promise<T>): Promise<T | undefined> {
    const { context, segments } = this.#options;
    try {
      return await work();
    } catch (error) {
      if (this.#closed.signal.aborted || segments.first !== segment) return undefined;
      if (error instanceof FlotillaError && error.code === 'STORAGE_ERROR') context.damaged(segment.base.index);
      context.log.warn('segment.not-split', { directory: context.directory, error });
      return undefined;
    }
  }
}

/** Returns the number of rows before the first batch that ends above `start`. */
async function deletedRows(segment: Segment, start: number): Promise<number> {
  let low = 0;
  let high = segment.rowCount;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((await segment.rowAt(middle)).nextOffset > start) high = middle;
    else low = middle + 1;
  }
  // The last index row of a compacted segment may have no batch. If only that row would be kept, keep the batch before it too, because
  // every segment that a split creates needs a batch.
  const isOnlyEndLeft = low > 0 && low < segment.rowCount && !isInLog(await segment.rowAt(low));
  return isOnlyEndLeft ? low - 1 : low;
}
