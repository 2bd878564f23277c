/** Tracks the sequential readers of the bucket, and decides how far to read ahead of each. */
import { forgetOldest } from '../base/cache.ts';

/**
 * The read-ahead is this multiple of the bytes that a scan has read recently. It is also limited to this multiple of all that the scan has
 * read, so that a short scan downloads little that it will not use.
 */
const AHEAD_FACTOR = 8;
/** An established scan gets at least this much read-ahead beyond its next block, however slow the scan or fast the store is. */
const MIN_AHEAD_BYTES = 1 << 20;
export const MAX_AHEAD_BYTES = 40 << 20;
/** The time constant of a scan's `recentBytes`, as a multiple of the estimated duration of a download. */
const RECENT_DOWNLOADS = 2;
/** If a download takes longer than estimated, the estimate rises by this fraction of the difference. */
const RISE_WEIGHT = 1 / 16;
/** A scan that pauses for this long is treated as finished. */
export const SCAN_IDLE_MS = 3_000;
export const MAX_SCANS = 10_000;

/** A block that a reader has finished. `from` and `to` identify the log and the offset at the block's start and after its end. */
export interface FinishedBlock {
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
}

interface Scan {
  readonly totalBytes: number;
  /** The bytes read, as an exponentially decaying sum. At a steady rate, it is about what the scan reads in the time of two downloads. */
  readonly recentBytes: number;
  /** When the scan last finished a block, in monotonic milliseconds. */
  readonly atMs: number;
}

/**
 * A scan is a reader that starts each block where it finished the one before. Its read-ahead follows its rate times the duration of a
 * download, which is enough to hide the store's latency. More would only fill memory, and a broker whose buffers grow by tens of megabytes
 * at once pauses all its clients for a full garbage collection.
 */
export class Scans {
  /** The scans by the position of their next read. The least recent comes first. */
  readonly #byPosition = new Map<string, Scan>();
  #downloadMs: number | undefined;

  /**
   * Records how long the store took to deliver a block. The estimate falls at once and rises slowly, because most downloads also wait
   * behind the read-ahead's other downloads. With an average, a longer read-ahead would raise the estimate, and so grow further.
   */
  noteDownload(durationMs: number): void {
    const estimateMs = this.#downloadMs ?? durationMs;
    this.#downloadMs = Math.min(durationMs, estimateMs + RISE_WEIGHT * (durationMs - estimateMs));
  }

  /** Records that a reader has finished the block, and returns how many bytes to read ahead of it. All scans share `budgetBytes`. */
  advance({ from, to, bytes }: FinishedBlock, nowMs: number, budgetBytes: number): number {
    const before = this.#byPosition.get(from) ?? { totalBytes: 0, recentBytes: 0, atMs: nowMs };
    const recentMs = Math.max(1, RECENT_DOWNLOADS * (this.#downloadMs ?? 0));
    const recentBytes = before.recentBytes * Math.exp((before.atMs - nowMs) / recentMs);
    this.#byPosition.delete(from);
    this.#byPosition.delete(to);
    this.#byPosition.set(to, { totalBytes: before.totalBytes + bytes, recentBytes: recentBytes + bytes, atMs: nowMs });
    this.#forgetFinished(nowMs);

    const neededBytes = MIN_AHEAD_BYTES + AHEAD_FACTOR * recentBytes;
    const earnedBytes = AHEAD_FACTOR * before.totalBytes;
    return Math.min(bytes + Math.min(neededBytes, earnedBytes), MAX_AHEAD_BYTES, budgetBytes / this.#byPosition.size);
  }

  #forgetFinished(nowMs: number): void {
    forgetOldest(this.#byPosition, MAX_SCANS);
    for (const [position, scan] of this.#byPosition) {
      if (nowMs - scan.atMs < SCAN_IDLE_MS) break;
      this.#byPosition.delete(position);
    }
  }
}
