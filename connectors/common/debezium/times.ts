/**
 * Dates and times, from SQL's text in UTC, such as `2024-02-29 13:05:00.25`. PostgreSQL's `infinity` and `BC` are read too. A time of day
 * has two digits for its hours.
 */
import { LOGICAL, type Schema } from 'flotilla/connect';
import { type Codec, type Int64, int64, logical, UnfitValueError } from './codec.ts';

/** The values of `time.precision.mode`. */
export const TIME_MODES = ['adaptive', 'adaptive_time_microseconds', 'connect', 'isostring', 'microseconds', 'nanoseconds'] as const;

/** A value of `time.precision.mode`, which says how dates and times appear in records. */
type TimeMode = (typeof TIME_MODES)[number];
/** A time unit, as its number of fraction digits: milliseconds, microseconds or nanoseconds. */
type FractionDigits = 3 | 6 | 9;

const DAY_SECONDS = 86_400;
const EPOCH = '1970-01-01 00:00:00';
const PREFIXES = { 3: '', 6: 'Micro', 9: 'Nano' } as const;
/** The numbers by which Debezium means infinity and -infinity. */
const INFINITE = {
  days: [2_146_033_979, -2_147_472_691],
  3: [9_223_372_036_825_200_000n, -9_223_372_036_832_400_000n],
  6: [2n ** 63n - 1n, -(2n ** 63n)],
  9: [2n ** 63n - 1n, -(2n ** 63n)],
} as const;

const isInfinite = (text: string) => text.endsWith('infinity');
const infinite = (text: string, values: readonly Int64[]) => values[text === 'infinity' ? 0 : 1] as Int64;
const twoDigits = (text: string, at: number) => (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;
const connect = (type: Schema['type'], name: string): Schema => ({ type, name, version: 1 });

/** Parses the year. 1 BC is 0, 2 BC is -1, and so on. */
function yearOf(text: string): number {
  const year = Number.parseInt(text, 10);
  return text.endsWith('BC') ? 1 - year : year;
}

/** Days since 1970 in the proleptic Gregorian calendar. A Date does not reach PostgreSQL's last year. */
function daysOf(text: string): number {
  const dash = text.indexOf('-');
  const month = twoDigits(text, dash + 1);
  // A year that starts in March ends with its leap day.
  const year = yearOf(text) - Number(month <= 2);
  const dayOfYear = Math.floor((153 * ((month + 9) % 12) + 2) / 5) + twoDigits(text, dash + 4) - 1;
  return 365 * year + Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400) + dayOfYear - 719_468;
}

/** Parses `HH:MM:SS` at the index `at`, and returns seconds since midnight. */
function secondsOf(text: string, at: number): number {
  return twoDigits(text, at) * 3_600 + twoDigits(text, at + 3) * 60 + twoDigits(text, at + 6);
}

/** Returns the digits of the fractional seconds of the time of day that starts at the index `at`, or '' if it has none. */
function fractionOf(text: string, at: number): string {
  let end = at + 9;
  if (text[at + 8] === '.') while (text.charCodeAt(end) >= 48) end++;
  return text.slice(at + 9, end);
}

/** Converts `days` plus the time of day at the index `at` to the unit that `digits` gives. */
function unitsOf(days: number, text: string, at: number, digits: FractionDigits): Int64 {
  const seconds = days * DAY_SECONDS + secondsOf(text, at);
  const fraction = Number(fractionOf(text, at).padEnd(digits, '0').slice(0, digits));
  const whole = seconds * 10 ** digits;
  if (Math.abs(whole) < 9e15) return whole + fraction;
  return requireInt64(BigInt(seconds) * 10n ** BigInt(digits) + BigInt(fraction), 'time.precision.mode=isostring');
}

/**
 * Returns a time that fits into 64 bits.
 * @throws UnfitValueError otherwise, with the advice to set `remedy`.
 */
export function requireInt64(value: bigint, remedy: string): Int64 {
  if (BigInt.asIntN(64, value) !== value) throw new UnfitValueError(`a time that does not fit into 64 bits. Set ${remedy}.`);
  return int64(value);
}

function isoDateOf(text: string): string {
  const year = yearOf(text);
  const dash = text.indexOf('-');
  return `${year < 0 ? '-' : year > 9_999 ? '+' : ''}${String(Math.abs(year)).padStart(4, '0')}${text.slice(dash, dash + 6)}`;
}

/** Formats a timestamp as ISO 8601, with at least `digits` fraction digits. */
function isoTimestampOf(text: string, digits: number): string {
  if (isInfinite(text)) return text;
  const at = text.indexOf(' ') + 1;
  const fraction = fractionOf(text, at).padEnd(digits, '0');
  return `${isoDateOf(text)}T${text.slice(at, at + 8)}${fraction && `.${fraction}`}Z`;
}

/** Formats a time of day as ISO 8601. It keeps its offset, such as `+02` or `-05:30`, and is in UTC without one. */
function isoTimeOf(text: string): string {
  const at = text.search(/[+-]/);
  if (at < 0) return `${text}Z`;
  const offset = text.slice(at);
  return text.slice(0, at) + (offset === '+00' ? 'Z' : offset.padEnd('+00:00'.length, ':00'));
}

function digitsOf(mode: TimeMode, precision: number): FractionDigits {
  if (mode === 'nanoseconds') return 9;
  return mode === 'connect' || (mode !== 'microseconds' && precision >= 0 && precision <= 3) ? 3 : 6;
}

export function dateCodec(mode: TimeMode): Codec {
  const zero = '1970-01-01';
  if (mode === 'isostring')
    return { schema: logical('string', 'time.IsoDate'), zero, read: (text) => (isInfinite(text) ? text : `${isoDateOf(text)}Z`) };
  const schema = mode === 'connect' ? connect('int32', LOGICAL.date) : logical('int32', 'time.Date');
  return { schema, zero, read: (text) => (isInfinite(text) ? infinite(text, INFINITE.days) : daysOf(text)) };
}

export function timeCodec(mode: TimeMode, precision: number): Codec {
  const zero = '00:00:00';
  if (mode === 'isostring') return { schema: logical('string', 'time.IsoTime'), zero, read: isoTimeOf };
  const digits = mode === 'adaptive_time_microseconds' ? 6 : digitsOf(mode, precision);
  const type = digits === 3 ? 'int32' : 'int64';
  const schema = mode === 'connect' ? connect(type, LOGICAL.time) : logical(type, `time.${PREFIXES[digits]}Time`);
  return { schema, zero, read: (text) => unitsOf(0, text, 0, digits) };
}

export function timestampCodec(mode: TimeMode, precision: number): Codec {
  if (mode === 'isostring') return { schema: logical('string', 'time.IsoTimestamp'), zero: EPOCH, read: (text) => isoTimestampOf(text, 0) };
  const digits = digitsOf(mode, precision);
  return {
    schema: mode === 'connect' ? connect('int64', LOGICAL.timestamp) : logical('int64', `time.${PREFIXES[digits]}Timestamp`),
    zero: EPOCH,
    read: (text) => (isInfinite(text) ? infinite(text, INFINITE[digits]) : unitsOf(daysOf(text), text, text.indexOf(' ') + 1, digits)),
  };
}

export function zonedTimestampCodec(precision: number): Codec {
  return {
    schema: logical('string', 'time.ZonedTimestamp'),
    absent: '1970-01-01T00:00:00Z',
    zero: EPOCH,
    read: (text) => isoTimestampOf(text, precision < 0 ? 6 : precision),
  };
}

export const ZONED_TIME: Codec = { schema: logical('string', 'time.ZonedTime'), zero: '00:00:00+00', read: isoTimeOf };
