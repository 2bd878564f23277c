/** Measures how far a mirror is behind in time. It compares offsets, because the records' timestamps are whatever producers chose. */

/**
 * The most samples of the source's end offset that are kept. Beyond this, they are thinned out evenly in time, which overstates the lag by
 * a few percent.
 */
const MAX_SIGHTINGS = 128;

/**
 * Remembers when the source had each end offset (a sighting). Once the mirror reaches such an offset, it is known to have everything that
 * the source had at that time.
 */
export class LagTracker {
  /** The source's end when it last answered. -1 if it is not known. */
  sourceEnd: number;
  /** Whether the source has answered since this broker began to lead the mirror. */
  hasSighting = false;
  #caughtUpMs: number | undefined;
  /**
   * Samples of the source's end offset that the mirror has not reached yet, in order. `atMs` is the last time at which the source's log
   * ended there.
   */
  #sightings: { readonly end: number; atMs: number }[] = [];

  /** Starts from the progress that the log has recorded. All times in this class are in monotonic milliseconds. */
  constructor(sourceEnd: number, caughtUpMs: number | undefined) {
    this.sourceEnd = sourceEnd;
    this.#caughtUpMs = caughtUpMs;
  }

  saw(sourceEnd: number, atMs: number): void {
    this.sourceEnd = sourceEnd;
    this.hasSighting = true;
    const last = this.#sightings.at(-1);
    // A new Kafka leader may briefly report a lower end. Keep the higher one, and only update its time.
    if (last !== undefined && last.end >= sourceEnd) last.atMs = atMs;
    else this.#sightings.push({ end: sourceEnd, atMs });
    if (this.#sightings.length > MAX_SIGHTINGS) this.#thin(atMs);
  }

  /** Drops about half of the samples of the source's end offset, evenly in time. The first and the last are kept. */
  #thin(nowMs: number): void {
    const stepMs = (nowMs - (this.#sightings[0]?.atMs ?? nowMs)) / (MAX_SIGHTINGS / 2);
    let keptMs = Number.NEGATIVE_INFINITY;
    this.#sightings = this.#sightings.filter(({ atMs }, at, all) => {
      if (atMs - keptMs <= stepMs && at < all.length - 1) return false;
      keptMs = atMs;
      return true;
    });
  }

  /** Returns the last time at which the source had nothing beyond `endOffset`, or undefined if the mirror has never caught up. */
  caughtUpMs(endOffset: number): number | undefined {
    for (let first = this.#sightings[0]; first !== undefined && first.end <= endOffset; first = this.#sightings[0]) {
      this.#caughtUpMs = first.atMs;
      this.#sightings.shift();
    }
    return this.#caughtUpMs;
  }
}
