/**
 * Computes the times at which a schedule fires (its ticks). The library Croner matches cron expressions against a local time without a
 * zone, and this file converts between local and real time.
 *
 * Croner's own time zone support is not used. It drops a daily tick if summer time begins just before midnight, as in Nuuk, and it does not
 * cover schedules with a fixed interval.
 */
import type { Cron } from 'croner';
import { must } from '../../base/assert.ts';
import { cached } from '../../base/cache.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { TimeZone } from '../../base/time-zone.ts';
import type { ScheduleTiming } from '../../queue/schedules/changes.ts';

const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
const MIN_INTERVAL_MS = 1_000;
const MAX_INTERVAL_MS = 366 * DAY_MS;
const MAX_EXPRESSION_LENGTH = 500;
const NAMES = ['@yearly', '@annually', '@monthly', '@weekly', '@daily', '@midnight', '@hourly'];
const KEPT_ANSWERS = 3;

let library: typeof Cron | undefined;

/** Loads the cron library. Call it before any other function of this file. */
export async function loadCron(): Promise<void> {
  library ??= (await import('croner')).Cron;
}

/** Caches time zones by upper-case name. A zone takes much memory, so all spellings of a name share one. */
const zones = cached(1_000, (name: string) => new TimeZone(name));
const zoneOf = (name: string) => zones(name.toUpperCase());
const cronOf = cached(256, (text: string) => new (must(library, 'Croner is loaded'))(text, { utcOffset: 0, sloppyRanges: true }));
const calendars = cached(20_000, (key: string) => {
  const [cron = '', everyMs, timeZone = ''] = key.split('\n');
  return new Calendar({ cron, everyMs: Number(everyMs), timeZone });
});

/**
 * Returns the calendar that computes the tick times for a timing (a cron expression or an interval, with a time zone). Schedules with the
 * same timing share one calendar, and so share its cached results.
 * @throws RangeError if this process does not know the zone
 */
export function calendarOf(timing: ScheduleTiming): Calendar {
  return calendars(keyOf(timing));
}

export function keyOf({ cron, everyMs, timeZone }: ScheduleTiming): string {
  return `${cron}\n${everyMs}\n${timeZone}`;
}

/** Computes when a cron expression or an interval fires in its time zone, and caches the last few results. */
export class Calendar {
  readonly timing: ScheduleTiming;
  readonly #zone: TimeZone;
  /**
   * True if the schedule fires at particular hours of the day, such as daily at 02:30. If a daylight saving change repeats that local time,
   * the schedule fires only once. If the change skips that time, the schedule fires at the change.
   *
   * Other schedules, such as hourly ones, fire whenever the local clock matches, and so keep their pace.
   */
  readonly #hasFixedHours: boolean;
  #answers: readonly { readonly afterMs: number; readonly tickMs: number }[] = [];

  constructor(timing: ScheduleTiming) {
    const { cron, everyMs, timeZone } = timing;
    this.timing = timing;
    this.#zone = zoneOf(timeZone);
    const isHourly = cron === '@hourly' || /^(?:(?:[*?]|0?0-23)(?:\/1)?|0\/1)$/.test(cron.split(' ').at(-4) ?? '');
    this.#hasFixedHours = cron === '' ? everyMs > HOUR_MS : !isHourly;
  }

  /** Returns the first time after `afterMs` at which the schedule fires, or Infinity. Both times are in milliseconds since the epoch. */
  next(afterMs: number): number {
    for (const answer of this.#answers) if (answer.afterMs <= afterMs && afterMs < answer.tickMs) return answer.tickMs;
    const tickMs = this.#firstFrom(afterMs + 1);
    this.#answers = [{ afterMs, tickMs }, ...this.#answers.slice(0, KEPT_ANSWERS - 1)];
    return tickMs;
  }

  #firstFrom(startMs: number): number {
    for (let fromMs = startMs; ;) {
      const offsetMs = this.#zone.offsetAt(fromMs);
      const localMs = this.#nextLocal(this.#hasFixedHours ? this.#highestLocal(fromMs - 1) : fromMs - 1 + offsetMs);
      if (localMs === undefined) return Number.POSITIVE_INFINITY;
      const tickMs = Math.max(fromMs, localMs - offsetMs);
      const changeMs = this.#zone.changeWithin(fromMs, tickMs);
      if (changeMs === undefined) return tickMs;
      fromMs = changeMs;
    }
  }

  /**
   * Returns the latest local time that the zone's clock has shown up to `timeMs`. It is ahead of the current local time just after the
   * clock was set back.
   */
  #highestLocal(timeMs: number): number {
    const earlierMs = (this.#zone.changeWithin(timeMs - DAY_MS, timeMs) ?? timeMs) - 1;
    return Math.max(timeMs + this.#zone.offsetAt(timeMs), earlierMs + this.#zone.offsetAt(earlierMs));
  }

  #nextLocal(afterMs: number): number | undefined {
    const { cron, everyMs } = this.timing;
    return cron === '' ? (Math.floor(afterMs / everyMs) + 1) * everyMs : cronOf(cron).nextRun(new Date(afterMs))?.getTime();
  }
}

/** Checks a timing as a user gave it, and returns its stored form. @throws INVALID_REQUEST. */
export function readTiming(given: ScheduleTiming, nowMs: number): ScheduleTiming {
  const text = given.cron.trim().replace(/\s+/g, ' ');
  const cron = text.startsWith('@') ? text.toLowerCase() : text.toUpperCase();
  const timing = { cron, everyMs: given.everyMs, timeZone: given.timeZone.trim() || 'UTC' };
  const { everyMs, timeZone } = timing;
  if ((cron === '') === (everyMs === 0)) throw invalid('A schedule needs either a cron expression or an interval. Give one of the two.');
  if (cron !== '') checkExpression(cron, nowMs);
  else if (!Number.isInteger(everyMs) || everyMs < MIN_INTERVAL_MS || everyMs > MAX_INTERVAL_MS)
    throw invalid(`An interval must be a whole number of milliseconds from 1 second to 366 days, not ${everyMs} ms.`);
  if (!/^[A-Za-z][\w/+-]*$/.test(timeZone) || !isZone(timeZone))
    throw invalid(`There is no time zone ${quoted(timeZone)}. Give an IANA name, such as Europe/Berlin.`);
  // Refuses abbreviations, which mislead: Intl reads BST as Bangladesh, and EST as a zone without summer time.
  if (/^[a-z]{2}t$/i.test(timeZone) && timeZone.toUpperCase() !== 'GMT')
    throw invalid(`The time zone ${quoted(timeZone)} is ambiguous. Give an IANA name, such as America/New_York.`);
  return timing;
}

function isZone(name: string): boolean {
  try {
    zoneOf(name);
    return true;
  } catch {
    return false;
  }
}

function checkExpression(cron: string, nowMs: number): void {
  const refusal = (why: string) => invalid(`The cron expression ${quoted(cron)} ${why}`);
  if (cron.length > MAX_EXPRESSION_LENGTH) throw refusal(`has more than ${MAX_EXPRESSION_LENGTH} characters. Use ranges.`);
  // Allows only names and five or six fields. Croner would also accept a date or a year field, but such a schedule would come to an end.
  if (!NAMES.includes(cron) && !/^[^ :@]+(?: [^ :@]+){4,5}$/.test(cron))
    throw refusal(`needs five fields (minute, hour, day, month, weekday), or six with the seconds first. Or give ${NAMES.join(', ')}.`);
  let next: Date | null;
  try {
    next = cronOf(cron).nextRun(new Date(nowMs));
  } catch (error) {
    throw refusal(`is not valid. ${sentenceOf(error).replace(/^Cron\w*: /, '')}`);
  }
  if (next === null) throw refusal('matches no date. Check its day and its month.');
}

function invalid(message: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', message);
}
