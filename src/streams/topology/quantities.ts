/** Reads the durations, sizes and counts in options. */

import { FlotillaError } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { byteUnits, durationUnits, numberOf } from '../../base/quantity.ts';
import { isDate } from '../../base/realms.ts';

/** Milliseconds, or a number with one of the units `ms`, `s`, `m`, `h` and `d`, such as `'5m'`. */
export type Duration = number | string;

export function invalid(message: string): FlotillaError {
  return new FlotillaError('STREAMS_INVALID_TOPOLOGY', message);
}

function read(given: unknown, units: Readonly<Record<string, number>>, least: number, what: string, right: string): number {
  const number = typeof given === 'string' ? Math.round(numberOf(given.trim(), units)) : given;
  if (Number.isSafeInteger(number) && (number as number) >= least) return number as number;
  throw invalid(`${what} must be ${right}, not ${formatValue(given)}.`);
}

export function millisecondsOf(given: unknown, what: string, least = 0): number {
  return read(given, durationUnits, least, what, `a duration of at least ${least} ms, such as '30s' or '1h'`);
}

export function sizeOf(given: unknown, what: string, least: number): number {
  return read(given, byteUnits, least, what, `a size of at least ${least} bytes, such as '256MiB'`);
}

export function countOf(given: unknown, what: string, least: number): number {
  return read(given, { '': 1 }, least, what, `a whole number of at least ${least}`);
}

/** Returns the time in milliseconds since the epoch. @throws TypeError */
export function timestampOf(given: unknown): number {
  const ms = isDate(given) ? given.getTime() : given;
  if (Number.isSafeInteger(ms) && (ms as number) >= 0) return ms as number;
  throw new TypeError(`A time must be a Date or whole milliseconds since 1970, not ${formatValue(given)}.`);
}
