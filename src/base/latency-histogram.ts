/** A latency histogram for events that occur thousands of times per second. Recording one takes nanoseconds and allocates nothing. */

/** Inclusive upper bounds of the buckets, in milliseconds. Longer latencies go into an extra last bucket. */
export const LATENCY_BOUNDS_MS = [0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000] as const;

export class LatencyHistogram {
  /** The count of each bucket, not cumulative. The last element counts the latencies above all bounds. */
  readonly counts = new Float64Array(LATENCY_BOUNDS_MS.length + 1);
  #sumMs = 0;

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  record(ms: number): void {
    let at = 0;
    while (ms > (LATENCY_BOUNDS_MS[at] ?? Number.POSITIVE_INFINITY)) at++;
    this.counts[at] = (this.counts[at] ?? 0) + 1;
    this.#sumMs += ms;
  }
}
