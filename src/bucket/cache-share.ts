/**
 * Tracks which downloads of the cache belong to one consumer, so that a consumer with more partitions than the cache has blocks reads them
 * in turns. Otherwise each of its partitions would evict the half-read block of another.
 */

/** A consumer's requests that are closer together than this count as one round. */
const ROUND_MS = 500;

/** Says who wants a download, and for which position. */
export interface Claim {
  /** Any object that stays the same for all of a consumer's fetches. */
  readonly consumer: object;
  /** Any object that stays the same for a partition. */
  readonly partition: object;
  readonly offset: number;
}

/** One consumer's part of a cache. It reserves at most one download of type `D` for each partition. */
export class CacheShare<D> {
  /** The reserved download of each partition, whether it is queued, running or loaded. */
  readonly reserved = new Map<object, D>();
  /** The downloads that wait for room, oldest first. */
  readonly queued = new Set<D>();
  /** The memory of the reserved downloads that are running or loaded. */
  bytes = 0;
  /** Counts the rounds of requests in which the consumer read nothing. Unlike a clock, it stands still while a slow consumer is busy. */
  emptyRounds = 0;
  /** When the current round began, in monotonic milliseconds. */
  askedMs = Number.NEGATIVE_INFINITY;
  /** When the consumer last read from a reserved download, in monotonic milliseconds. */
  servedMs = Number.NEGATIVE_INFINITY;

  noteRequest(nowMs: number): void {
    if (nowMs - this.askedMs < ROUND_MS) return;
    if (this.servedMs < this.askedMs) this.emptyRounds++;
    this.askedMs = nowMs;
  }
}
