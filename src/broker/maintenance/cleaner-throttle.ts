/**
 * Paces the cleaner. It never exceeds a byte rate (Kafka's log.cleaner.io.max.bytes.per.second). While this broker writes produced records,
 * as a leader or a follower, the cleaner also gets only a share of the time. Because the share is of time and not of bytes, the cleaner
 * yields when the disk or the CPU is busy: slower work is followed by a longer rest. If dirty data accumulates anyway, the share grows with
 * the backlog, so that the cleaner never falls behind permanently.
 */

import { awaitRate } from '../../base/await-rate.ts';
import type { Environment } from '../../base/environment.ts';
import { pause } from '../../base/pause.ts';
import { ByteRateLimiter } from '../../base/rate-limiter.ts';

/** The cleaner's share of the time while records are being written and cleaning keeps up. */
export const SHARE_WHILE_WRITTEN = 1 / 8;
/** The longest single rest. Slow work may have been caused by a stalled disk. */
export const MAX_PAUSE_MS = 1_000;
/** A wait shorter than this is skipped, and adds up with later ones. */
const LEAST_WAIT_MS = 5;

export interface CleanerThrottleOptions {
  readonly environment: Environment;
  /** Returns the limit on the cleaner's I/O rate. It is read at each use. */
  readonly bytesPerSecond: () => number;
  /** The total bytes written to this broker's write-ahead log, for all partitions. It only grows, and cleaning does not add to it. */
  readonly writtenBytes: () => number;
}

/**
 * Tells the log cleaner how long to rest between chunks of work. Call {@link plan} at the start of each pass over all logs, {@link begin}
 * before each log, and {@link pause} after each chunk.
 */
export class CleanerThrottle {
  readonly #options: CleanerThrottleOptions;
  /** Counts bytes read and written. */
  readonly #rate: ByteRateLimiter;
  #share = SHARE_WHILE_WRITTEN;
  /** The smallest total of uncompacted bytes since that total was last 0. The cleaner gets more time as the total grows beyond it. */
  #leastDirtyBytes = Number.POSITIVE_INFINITY;
  /** The time since which the cleaner has worked without a rest. */
  #sinceMs = 0;
  #writtenBytes = 0;

  constructor(options: CleanerThrottleOptions) {
    this.#options = options;
    this.#rate = new ByteRateLimiter(options.bytesPerSecond);
  }

  /** Called at the start of a round, with the dirty bytes of all logs. */
  plan(dirtyBytes: number): void {
    this.#leastDirtyBytes = dirtyBytes === 0 ? Number.POSITIVE_INFINITY : Math.min(this.#leastDirtyBytes, dirtyBytes);
    this.#share = Math.min(1, SHARE_WHILE_WRITTEN * Math.max(1, dirtyBytes / this.#leastDirtyBytes));
  }

  /** Called when work starts after an idle period. */
  begin(): void {
    this.#sinceMs = this.#options.environment.monotonicMs();
    this.#writtenBytes = this.#options.writtenBytes();
  }

  /** Called after a run of work on `bytes`. Resolves when the next run may start, or immediately when the signal fires. */
  async pause(bytes: number, signal: AbortSignal): Promise<void> {
    const { environment } = this.#options;
    const nowMs = environment.monotonicMs();
    this.#rate.take(bytes, nowMs);
    const waitMs = Math.max(this.#rate.waitMs(nowMs), this.#dueMs(nowMs));
    if (waitMs < LEAST_WAIT_MS) return;
    await pause(environment, Math.min(waitMs, MAX_PAUSE_MS), signal);
    await awaitRate(this.#rate, environment, signal);
    this.#sinceMs = environment.monotonicMs();
  }

  /**
   * Returns how long the cleaner must rest to stay within its share of the time, or 0 if the broker has written no records since the last
   * call. Writes during the previous rest count too, because a chunk of cleaning may be shorter than the time between two batches.
   */
  #dueMs(nowMs: number): number {
    const before = this.#writtenBytes;
    this.#writtenBytes = this.#options.writtenBytes();
    if (this.#writtenBytes > before) return Math.min(MAX_PAUSE_MS, (nowMs - this.#sinceMs) * (1 / this.#share - 1));
    this.#sinceMs = nowMs;
    return 0;
  }
}
