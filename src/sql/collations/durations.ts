/**
 * Captured times of day and intervals, which may have digits beyond the milliseconds of SQL's own TIME and INTERVAL. They are kept as
 * texts, as PostgreSQL writes them. MySQL's time is a duration, so it may be negative or longer than a day.
 */
import { DAY_MS } from '../../java/calendar.ts';
import { RowError } from '../errors.ts';
import { intervalLength, intervalText, parseInterval } from '../expressions/intervals.ts';
import type { Interval } from '../types.ts';

const NANOS_PER_MS = 1_000_000n;
const NANOS_PER_SECOND = 1_000_000_000n;
const CLOCK = /^(-?)(\d{1,12}):([0-5]\d)(?::([0-5]\d)(?:\.(\d{1,9}))?)?$/;
const ISO = /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?)(\d+)(?:\.(\d{1,9}))?S)?)?$/;
/** Matches an interval's seconds if they have digits beyond milliseconds: their sign, and those digits. */
const FINE_SECONDS = /(?<=(-?)(?:\d+:\d+:)?\b\d+\.\d{3})(\d{1,6})(?=(?:\s*s[a-z]*)?$)/i;
const INFINITE_KEYS = new Map([
  ['-infinity', '-'],
  ['infinity', '~'],
]);

/** Formats nanoseconds like `03:04:05` or `-100:00:00.000001`. */
export function clockText(nanos: bigint): string {
  const size = nanos < 0n ? -nanos : nanos;
  const seconds = size / NANOS_PER_SECOND;
  const clock = [seconds / 3_600n, (seconds / 60n) % 60n, seconds % 60n].map((part) => String(part).padStart(2, '0')).join(':');
  const fraction = `.${String(size % NANOS_PER_SECOND).padStart(9, '0')}`.replace(/\.?0+$/, '');
  return `${nanos < 0n ? '-' : ''}${clock}${fraction}`;
}

/** Returns the nanoseconds of a text such as `3:04` or `03:04:05.123456`. */
export function parseClock(text: string): bigint | undefined {
  const [, sign, hours, minutes, seconds, fraction] = CLOCK.exec(text) ?? [];
  if (hours === undefined) return undefined;
  const nanos = nanosOf(hours, minutes) + nanosOf('0', '0', seconds, fraction);
  return sign === '-' ? -nanos : nanos;
}

function nanosOf(hours = '0', minutes = '0', seconds = '0', fraction = ''): bigint {
  return ((BigInt(hours) * 60n + BigInt(minutes)) * 60n + BigInt(seconds)) * NANOS_PER_SECOND + BigInt(fraction.padEnd(9, '0'));
}

/** Rewrites an interval such as `P1Y2M3DT4H5M6.000007S` as `1 year 2 mons 3 days 04:05:06.000007`. */
export function intervalTextOfIso(iso: string): string | undefined {
  const found = ISO.exec(iso);
  if (found === null) return INFINITE_KEYS.has(iso) ? iso : undefined;
  const [, years = '0', months = '0', days = '0', hours, minutes, sign, seconds, fraction] = found;
  const nanos = nanosOf(hours, minutes) + (sign === '-' ? -1n : 1n) * nanosOf('0', '0', seconds, fraction);
  // One second stands in for the clock, so that it gets its place and its sign.
  const text = intervalText({ months: 12 * Number(years) + Number(months), days: Number(days), ms: Math.sign(Number(nanos)) * 1_000 });
  return text.replace(/00:00:01$/, clockText(nanos < 0n ? -nanos : nanos));
}

/** Returns a key that sorts as the time does, or undefined if the text is no time. */
export function clockKey(text: string): string | undefined {
  const nanos = parseClock(text);
  return nanos === undefined ? undefined : keyOfNanos(nanos);
}

/** Returns a key that sorts as the interval's length does, or undefined if the text is no interval. */
export function intervalKey(text: string): string | undefined {
  const [, sign, fine = ''] = FINE_SECONDS.exec(text) ?? [];
  const coarse = parseInterval(text.replace(FINE_SECONDS, ''));
  if (coarse === undefined) return INFINITE_KEYS.get(text);
  return keyOfNanos(BigInt(intervalLength(coarse)) * NANOS_PER_MS + BigInt(`${sign ?? ''}${fine.padEnd(6, '0')}`));
}

function keyOfNanos(nanos: bigint): string {
  return (nanos + 2n ** 83n).toString(16).padStart(22, '0');
}

/** Converts a captured time to a TIME. @throws RowError if that would change it */
export function exactTime(text: string): number {
  const nanos = parseClock(text);
  const ms = nanos !== undefined && nanos % NANOS_PER_MS === 0n ? Number(nanos / NANOS_PER_MS) : -1;
  if (ms >= 0 && ms < DAY_MS) return ms;
  throw new RowError('A time has microseconds or lies outside a day, so SQL cannot compute with it. Write x::text::interval to round it.');
}

/** Converts a captured time or interval to an INTERVAL. @throws RowError if that would change it */
export function exactInterval(text: string): Interval {
  const interval = FINE_SECONDS.test(text) ? undefined : parseInterval(text);
  if (interval !== undefined) return interval;
  throw new RowError('An interval has microseconds or is too long, so SQL cannot compute with it. Write x::text::interval to round it.');
}
