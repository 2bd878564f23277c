/** Where tumbling and hopping windows start and end. No window starts before 1970, and no two have the same start. */
import { byIdentity, cached } from '../../base/cache.ts';
import { lengthMsOf, type Period, type WindowCalendar } from '../../base/period.ts';
import { DAY_MS, dateOf, monthStart } from '../../java/calendar.ts';
import { instantOf, type Zone, zoneOf } from '../../java/time/zones.ts';
import { invalid } from '../topology/quantities.ts';

/** Computes where tumbling or hopping windows start and end. All times are milliseconds since 1970. */
export interface WindowBounds {
  /** The start of the earliest window that holds the time. */
  firstStart(time: number): number;
  /** The start of the latest window that holds the time. */
  lastStart(time: number): number;
  nextStart(start: number): number;
  endOf(start: number): number;
}

interface WindowSpacing {
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly calendar?: WindowCalendar | undefined;
}

/** 29 December 1969, in days since 1970. */
const FIRST_MONDAY = -3;
const CACHED_MIDNIGHTS = 32_768;
const MAX_YEARS = 100;

export function boundsOf({ sizeMs, advanceMs, calendar }: WindowSpacing): WindowBounds {
  if (calendar !== undefined) return calendarBoundsOf(calendar);
  const lastStart = (time: number) => Math.floor(time / advanceMs) * advanceMs;
  return {
    firstStart: (time) => lastStart(Math.max(0, time - sizeMs + advanceMs)),
    lastStart,
    nextStart: (start) => start + advanceMs,
    endOf: (start) => start + sizeMs,
  };
}

/**
 * Returns the bounds of calendar windows. A *unit* is a day or a month, counted from 1970. Several units start at the same time if they lie
 * before 1970, or if the zone has skipped a day. Only the last of them contains that time, so a start identifies one window.
 * @throws FlotillaError STREAMS_INVALID_TOPOLOGY if this Node does not know the zone
 */
export const calendarBoundsOf = byIdentity((calendar: WindowCalendar): WindowBounds => {
  const problem = problemOf(calendar);
  if (problem !== undefined) throw invalid(problem);
  const zone = zoneOf(calendar.timeZone) as Zone;
  const isMonthly = calendar.size.unit === 'month';
  const size = unitsOf(calendar.size);
  const advance = unitsOf(calendar.advance);
  const origin = calendar.advance.unit === 'week' ? FIRST_MONDAY : 0;
  const startOf = cached(CACHED_MIDNIGHTS, (unit: number) => {
    const day = isMonthly ? monthStart(1970, unit) : unit;
    return Math.max(0, instantOf(zone, day * DAY_MS));
  });
  // Finds the last unit that starts at or before the time. The local date would be wrong if the clock is set back across midnight.
  const unitAt = (time: number) => {
    const tomorrow = Math.floor(time / DAY_MS) + 1;
    let unit = isMonthly ? monthOf(tomorrow) : tomorrow;
    while (startOf(unit) > Math.max(0, time)) unit--;
    return unit;
  };
  const aligned = (unit: number) => origin + Math.floor((unit - origin) / advance) * advance;
  return {
    firstStart: (time) => startOf(aligned(unitAt(time) - size + advance)),
    lastStart: (time) => startOf(aligned(unitAt(time))),
    nextStart: (start) => startOf(aligned(unitAt(start)) + advance),
    endOf: (start) => startOf(aligned(unitAt(start)) + size),
  };
});

/** Returns an error message if the calendar's zone, size or advance is invalid. */
export function problemOf({ size, advance, timeZone }: WindowCalendar): string | undefined {
  if (zoneOf(timeZone) === undefined) return "The window's time zone is unknown. Name one such as 'Europe/Oslo', 'UTC' or '+05:30'.";
  if ((size.unit === 'month') !== (advance.unit === 'month'))
    return 'Months differ in length, so the size and the advance must both be months, or neither.';
  if (size.count < 1 || advance.count < 1 || lengthMsOf(size) > MAX_YEARS * 366 * DAY_MS)
    return `A window of the calendar has a size and an advance from 1 day to ${MAX_YEARS} years.`;
  return undefined;
}

function unitsOf({ count, unit }: Period): number {
  return unit === 'week' ? 7 * count : count;
}

function monthOf(day: number): number {
  const { year, month } = dateOf(day);
  return (year - 1970) * 12 + month;
}
