/** The token bucket that enforces a group's rate limit. Times are monotonic milliseconds. */

/**
 * The bucket's capacity is one token plus the tokens produced in this interval. The extra room keeps tokens from being lost while a
 * worker's request is on its way.
 */
const SAVED_MS = 50;

export class TokenBucket {
  /** The rate in tokens per second, or undefined if there is no limit. */
  perSecond: number | undefined;
  #tokens = 0;
  #atMs: number;

  constructor(emptyAtMs: number) {
    this.#atMs = emptyAtMs;
  }

  /** The number of whole tokens, or Infinity. */
  available(nowMs: number): number {
    if (this.perSecond === undefined) return Number.POSITIVE_INFINITY;
    const perMs = this.perSecond / 1_000;
    this.#tokens = Math.min(1 + perMs * SAVED_MS, this.#tokens + perMs * (nowMs - this.#atMs));
    this.#atMs = nowMs;
    return Math.floor(this.#tokens);
  }

  /** Returns the milliseconds until the bucket has one more whole token. Returns Infinity if it is full, or if there is no rate limit. */
  untilNextMs(nowMs: number): number {
    const whole = this.available(nowMs);
    const perMs = (this.perSecond ?? 0) / 1_000;
    return whole > perMs * SAVED_MS ? Number.POSITIVE_INFINITY : (whole + 1 - this.#tokens) / perMs;
  }

  /** Removes tokens. Call {@link available} first, which refills the bucket. */
  take(tokens: number): void {
    if (this.perSecond !== undefined) this.#tokens -= tokens;
  }

  giveBack(tokens: number): void {
    this.#tokens += tokens;
  }
}
