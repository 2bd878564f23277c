/** A time zone's offsets from UTC, and the moments at which they change. All values are milliseconds. */
import { cached } from './cache.ts';

/** The span of time that one cache entry covers. No zone changes its offset twice within it. */
const PERIOD_MS = 86_400_000;
const KEPT_PERIODS = 1_000;
/** The range of a Date. */
const MAX_TIME_MS = 8.64e15;

export class TimeZone {
  /** The zone's canonical name. Undefined for UTC, for which loading several megabytes of zones would be a waste. */
  readonly #name: string | undefined;
  /**
   * For one cache period (a UTC day), returns the zone's offsets at its start and its end, and the moment at which the offset changes. The
   * result is cached, because a call to Temporal takes a microsecond.
   */
  readonly #period = cached(KEPT_PERIODS, (number: number) => {
    if (this.#name === undefined) return { before: 0, after: 0, changeMs: 0 };
    const start = zonedTime(number * PERIOD_MS - 1, this.#name);
    const end = zonedTime((number + 1) * PERIOD_MS - 1, this.#name);
    const change = start.offsetNanoseconds === end.offsetNanoseconds ? null : start.getTimeZoneTransition('next');
    return { before: start.offsetNanoseconds / 1e6, after: end.offsetNanoseconds / 1e6, changeMs: (change ?? end).epochMilliseconds };
  });

  /** @throws RangeError if there is no such zone */
  constructor(timeZone: string) {
    if (timeZone === 'UTC') return;
    // Intl resolves old names that Temporal lacks, such as Java's PST.
    this.#name = zonedTime(0, new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone).timeZoneId;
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
}

function zonedTime(timeMs: number, timeZone: string): Temporal.ZonedDateTime {
  return Temporal.Instant.fromEpochMilliseconds(clamped(timeMs)).toZonedDateTimeISO(timeZone);
}

function clamped(timeMs: number): number {
  return Math.max(-MAX_TIME_MS, Math.min(MAX_TIME_MS, timeMs));
}

/** Returns a function that gives the zone's English name at a time. @throws RangeError if there is no such zone */
export function zoneNamer(timeZone: string): (ms: number) => string {
  const { format } = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'long', day: 'numeric' });
  // Format the day with the zone's name, and strip the day. That is three times as fast as formatToParts.
  return (ms) => format(clamped(ms)).replace(/^\d+(?:,| at)? /, '');
}
