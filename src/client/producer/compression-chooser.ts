/**
 * Which batches of a topic `compression: 'auto'` tries to compress. It goes by sizes alone, never by a clock, so the same records give the same batches.
 * Compressing a byte costs the producer about a fifth of what taking it costs three brokers, and each call costs as much as some kilobytes: hence the limits.
 */

/** A smaller batch saves less than the call of the codec costs. */
export const MIN_COMPRESSED_BYTES = 4 * 1024;
/** Brokers by default take a larger batch only if it shrinks, so it is always tried. */
export const ALWAYS_TRIED_BYTES = 1024 * 1024;
/** A batch is sent compressed if that leaves at most this share of it. */
export const MAX_SHARE_LEFT = 0.8;
/** Of data that does not shrink, so many bytes go untried for each byte that is tried. */
export const MAX_PAUSE_FACTOR = 32;

export class CompressionChooser {
  /** 0 while batches shrink. It doubles with each one that does not. */
  #pauseFactor = 0;
  /** Until the next try. */
  #pauseBytes = 0;

  /** Whether to try a batch of this size. If so, {@link keeps} follows, perhaps after other batches were asked about. */
  tries(bytes: number): boolean {
    if (bytes < MIN_COMPRESSED_BYTES) return false;
    if (bytes > ALWAYS_TRIED_BYTES) return true;
    if (this.#pauseBytes > 0) {
      this.#pauseBytes -= bytes;
      return false;
    }
    // The pause begins now and not with the outcome, so that the batches behind this one are not all tried meanwhile.
    this.#pauseBytes = bytes * this.#pauseFactor;
    return true;
  }

  /** Learns the outcome of a try. True: send the batch compressed. */
  keeps(bytes: number, compressedBytes: number): boolean {
    const hasShrunk = compressedBytes <= bytes * MAX_SHARE_LEFT;
    this.#pauseFactor = hasShrunk ? 0 : Math.min(MAX_PAUSE_FACTOR, Math.max(1, 2 * this.#pauseFactor));
    if (hasShrunk) this.#pauseBytes = 0;
    return hasShrunk;
  }
}
