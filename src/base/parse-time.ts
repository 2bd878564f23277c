/** Parses the times that users type, for all commands and the console, and formats a time to show how it was understood. */
import { quoted } from './format-value.ts';

const DAY_MS = 86_400_000;
const ageUnits: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 60e3, min: 60e3, h: 3600e3, d: DAY_MS, w: 7 * DAY_MS };

const AGE = /^-(?:\d+(?:\.\d+)?(?:ms|min|[smhdw]))+$/i;
/** An age in words, such as `2 hours ago`. The groups are the number and the unit. */
const AGO = /^(\d+(?:\.\d+)?)\s*(secs?|seconds?|mins?|minutes?|hours?|days?|weeks?|[smhdw])\s+ago$/i;
const AGE_PART = /([\d.]+)([a-z]+)/gi;
/** Year, month and day; then hour, minute, second and its fraction; then the offset from UTC. */
const DATE_TIME =
  /^(\d{4})([-/.])(\d\d?)\2(\d\d?)(?:(?:t|\s+)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?\s*(z|utc|gmt|[+-]\d\d(?::?\d\d)?)?$/i;
const YEAR_LAST = /^(\d\d?)[-/.](\d\d?)[-/.](\d{4})\b/;

/** Returns the offset of local time from UTC at the given time. Both are in milliseconds. */
export type OffsetAt = (timeMs: number) => number;
/** Asks Date, because Temporal takes a POSIX zone such as `TZ=JST-9` for UTC. */
const localOffset: OffsetAt = (timeMs) => -new Date(timeMs).getTimezoneOffset() * 60_000;

/**
 * Parses a time and returns milliseconds since the epoch. It accepts a date (the local start of that day), a date with a time (local unless
 * it has an offset), an age such as `-15m` or `2 hours ago`, or a number of seconds, milliseconds, microseconds or nanoseconds since the
 * epoch.
 * @throws RangeError if the text is not a time or is ambiguous
 */
export function readTime(text: string, nowMs: number, offsetAt: OffsetAt = localOffset): number {
  const typed = text.trim().replace(AGO, (_, count: string, unit: string) => `-${count}${unit.charAt(0)}`);
  if (AGE.test(typed)) {
    const parts = [...typed.toLowerCase().matchAll(AGE_PART)];
    return notBelow0(Math.round(nowMs - parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (ageUnits[unit] ?? 0), 0)));
  }
  return sinceEpoch(typed) ?? notBelow0(parseDateTime(typed.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3'), offsetAt));
}

/** Clamps a time to the epoch. An earlier time precedes all records anyway, and brokers give -1 and -2 special meanings. */
const notBelow0 = (timeMs: number): number => Math.max(0, timeMs);

/** Parses a numeric timestamp into milliseconds. The number of digits determines the unit: seconds have 10 until the year 2286. */
function sinceEpoch(text: string): number | undefined {
  if (text === '0') return 0;
  const [, seconds, fraction = ''] = /^(\d{10})(?:[.,](\d+))?$/.exec(text) ?? [];
  if (seconds !== undefined) return Number(seconds + milliseconds(fraction));
  return /^\d{13}(?:\d{3}|\d{6})?$/.test(text) ? Number(text.slice(0, 13)) : undefined;
}

/** Converts the fraction of a second to milliseconds: `5` becomes 500. */
const milliseconds = (fraction: string): string => fraction.slice(0, 3).padEnd(3, '0');
const two = (value: number | string = ''): string => String(value).padStart(2, '0');

function parseDateTime(text: string, offsetAt: OffsetAt): number {
  const match = DATE_TIME.exec(text);
  if (match === null) throw new RangeError(invalidFormat(text));
  const [, year, , month, day, hour, minute = '0', second = '0', fraction = '', zone] = match;
  // Refuse an offset such as `-05` directly after a date, because it could also be meant as an hour.
  if (hour === undefined && /^[+-]\d+$/.test(zone ?? '')) throw new RangeError(invalidFormat(text));
  const dayMs = Date.UTC(Number(year), Number(month) - 1, Number(day));
  if (new Date(dayMs).toISOString().slice(0, 10) !== `${year}-${two(month)}-${two(day)}`)
    throw new RangeError(`${quoted(text)} is not a time: there is no such day.`);
  const ofDayMs = ((Number(hour ?? 0) * 60 + Number(minute)) * 60 + Number(second)) * 1000 + Number(milliseconds(fraction));
  if (Number(minute) > 59 || Number(second) > 59 || ofDayMs > DAY_MS)
    throw new RangeError(`${quoted(text)} is not a time: the hour must be 0 to 23, and the minute and second 0 to 59.`);
  const shownMs = dayMs + ofDayMs;
  return zone === undefined ? localDateTime(text, shownMs, offsetAt) : shownMs - offsetOf(zone);
}

function offsetOf(zone: string): number {
  const [, sign, hours = '0', minutes = '0'] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/**
 * Converts a local clock time to milliseconds since the epoch. `shownMs` is that clock time, read as if it were UTC. It throws for a time
 * that is skipped or occurs twice because clocks change.
 */
function localDateTime(text: string, shownMs: number, offsetAt: OffsetAt): number {
  const before = offsetAt(shownMs - DAY_MS);
  const after = offsetAt(shownMs + DAY_MS);
  const found = [...new Set([before, after])].map((offset) => shownMs - offset).filter((timeMs) => timeMs + offsetAt(timeMs) === shownMs);
  const [only] = found;
  if (found.length === 1 && only !== undefined) return only;
  // Midnight stands for the start of the day, which always exists.
  if (shownMs % DAY_MS === 0) return Math.min(...found, shownMs - before);
  if (found.length === 0)
    throw new RangeError(`${quoted(text)} does not exist in the local time zone, because clocks were put forward past it.`);
  const both = found.sort((a, b) => a - b).map((timeMs) => localTime(timeMs, offsetAt));
  throw new RangeError(`${quoted(text)} occurs twice in the local time zone, because clocks were put back. Give ${both.join(' or ')}.`);
}

function invalidFormat(text: string): string {
  const [, one = '', other = '', year] = YEAR_LAST.exec(text) ?? [];
  if (year !== undefined) {
    const dates = [`${year}-${two(other)}-${two(one)}`, `${year}-${two(one)}-${two(other)}`].filter(
      (date) => Number(date.slice(5, 7)) <= 12,
    );
    return `${quoted(text)}: the year comes first, then the month. Give ${[...new Set(dates)].join(' or ') || `${year}-01-31`}.`;
  }
  const digits = /^\d+$/.test(text) ? `: seconds since 1970 have 10 digits, milliseconds 13, a date 8` : '';
  return `${quoted(text)} is not a time${digits}. Give 2026-01-31, 2026-01-31T12:00 (local), 2026-01-31T12:00Z, or an age such as -15m.`;
}

/** Formats a time as local time with its offset, such as `2026-12-22T00:00:00+09:00`. {@link readTime} accepts the result. */
export function localTime(timeMs: number, offsetAt: OffsetAt = localOffset): string {
  const offsetMs = offsetAt(timeMs);
  const wall = new Date(timeMs + offsetMs).toISOString().replace(/(?:\.000)?Z$/, '');
  const minutes = Math.abs(Math.round(offsetMs / 60_000));
  return `${wall}${offsetMs < 0 ? '-' : '+'}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}`;
}
