/** A time zone's offsets from UTC, and the moments at which they change. All values are milliseconds. */
import { cached } from '../../base/cache.ts';

/** No zone changes its offset twice within this time. */
const PERIOD_MS = 4 * 86_400_000;
const KEPT_PERIODS = 256;

export class TimeZone {
  readonly #format: Intl.DateTimeFormat | undefined;
  /** Asking Intl takes microseconds, so the answers for a period are kept. */
  readonly #period = cached(KEPT_PERIODS, (number: number) => {
    let [earlyMs, changeMs] = [number * PERIOD_MS - 1, (number + 1) * PERIOD_MS - 1];
    const [before, after] = [this.#ask(earlyMs), this.#ask(changeMs)];
    while (before !== after && changeMs - earlyMs > 1) {
      const middleMs = Math.floor((earlyMs + changeMs) / 2);
      if (this.#ask(middleMs) === before) earlyMs = middleMs;
      else changeMs = middleMs;
    }
    return { before, after, changeMs };
  });

  /** @throws RangeError if there is no such zone */
  constructor(timeZone: string) {
    // The first use of Intl loads several megabytes.
    this.#format = timeZone === 'UTC' ? undefined : new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  }

  offsetAt(timeMs: number): number {
    const { before, after, changeMs } = this.#period(Math.floor(timeMs / PERIOD_MS));
    return timeMs < changeMs ? before : after;
  }

  /** The first moment with a new offset after `afterMs`, up to `throughMs`. */
  changeWithin(afterMs: number, throughMs: number): number | undefined {
    for (let number = Math.floor(afterMs / PERIOD_MS); number * PERIOD_MS <= throughMs; number++) {
      const { before, after, changeMs } = this.#period(number);
      if (before !== after && changeMs > afterMs && changeMs <= throughMs) return changeMs;
    }
    return undefined;
  }

  #ask(timeMs: number): number {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(this.#format?.format(timeMs) ?? '') ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  }
}
