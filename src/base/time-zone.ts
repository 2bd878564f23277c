/** A time zone's offsets from UTC, and the moments at which they change. All values are milliseconds. */
import { cached } from './cache.ts';

/** The span of time that one cache entry covers. No zone changes its offset twice within it. */
const PERIOD_MS = 86_400_000;
const KEPT_PERIODS = 1_000;
/** The range of a Date. */
const MAX_TIME_MS = 8.64e15;

export class TimeZone {
  readonly #textAt: (timeMs: number) => string;
  /**
   * For one cache period (a UTC day), returns the zone's offsets at its start and its end, and the moment at which the offset changes. The
   * result is cached, because a call to Intl takes microseconds.
   */
  readonly #period = cached(KEPT_PERIODS, (number: number) => {
    let earlyMs = number * PERIOD_MS - 1;
    let changeMs = (number + 1) * PERIOD_MS - 1;
    const before = this.#ask(earlyMs);
    const after = this.#ask(changeMs);
    while (before !== after && changeMs - earlyMs > 1) {
      const middleMs = earlyMs + Math.floor((changeMs - earlyMs) / 2);
      if (this.#ask(middleMs) === before) earlyMs = middleMs;
      else changeMs = middleMs;
    }
    return { before, after, changeMs };
  });

  /** @throws RangeError if there is no such zone */
  constructor(timeZone: string) {
    // Avoid Intl for UTC, because its first use loads several megabytes.
    this.#textAt = timeZone === 'UTC' ? () => 'GMT' : zoneNamer(timeZone, 'longOffset');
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
    const [, sign, hours = 0, minutes = 0, seconds = 0] = /([+-])(\d+):(\d+)(?::(\d+))?/.exec(this.#textAt(timeMs)) ?? [];
    const sizeMs = (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)) * 1_000;
    return sign === '-' ? 0 - sizeMs : sizeMs;
  }
}

/** Returns a function that gives the zone's name or offset at a time, as text. @throws RangeError if there is no such zone */
export function zoneNamer(timeZone: string, timeZoneName: 'long' | 'longOffset'): (ms: number) => string {
  const { format } = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName, day: 'numeric' });
  // Format the day with the zone's name, and strip the day. That is three times as fast as formatToParts.
  return (ms) => format(Math.max(-MAX_TIME_MS, Math.min(MAX_TIME_MS, ms))).replace(/^\d+(?:,| at)? /, '');
}
