/** Parses, validates and describes configuration values. A value is a plain number or has a unit, such as `64MiB` or `30s`. */
import { FlotillaError } from '../../base/errors.ts';
import { byteUnits, durationUnits, numberOf } from '../../base/quantity.ts';
import { kafkaRanges } from './kafka-ranges.ts';

export type ConfigType = 'boolean' | 'int' | 'number' | 'bytes' | 'duration' | 'string' | 'list' | 'enum';

/** One row of a configuration table. */
export interface ConfigKey {
  readonly key: string;
  /** The field of the broker's configuration that gets the value as it is, such as `walFileBytes` or `topic.segmentBytes` (fields.ts). */
  readonly field?: string;
  readonly type: ConfigType;
  /** The default as a user would write it. Undefined if there is no default. */
  readonly default: string | undefined;
  /** True for a memory budget. Its default shrinks on a broker with little memory (memory.ts). */
  readonly followsMemory?: boolean;
  /** The inclusive range, in bytes, milliseconds or plain units. For a list, it limits the number of items. */
  readonly min?: number;
  readonly max?: number;
  /** Allowed values of an enum, or of each item of a list. */
  readonly values?: readonly string[];
  /** A pattern that the whole list must match. */
  readonly pattern?: RegExp;
  /**
   * True if the setting is an upper limit, so that Kafka's value for "no limit" (the largest int or long) is accepted and counts as the
   * largest allowed value. The default is true for sizes and durations, unless their `max` is below the largest int.
   */
  readonly isBound?: boolean;
  /** True if the setting can change at run time and applies immediately. Otherwise it comes from the broker's file and needs a restart. */
  readonly dynamic: boolean;
  /** True if the value is never shown. Only strings can be secret, since the error for an invalid number or list would quote it. */
  readonly isSecret?: boolean;
  /** True if the setting can be overridden per listener. */
  readonly ofListener?: boolean;
  readonly doc: string;
}

export type ConfigValue = boolean | string | number | readonly string[] | undefined;

export const INT32_MAX = 2 ** 31 - 1;
/** Long.MAX_VALUE + 1, which is 9223372036854775807 rounded to a double. */
const INT64_END = 2 ** 63;

const unitsOf: Readonly<Partial<Record<ConfigType, Readonly<Record<string, number>>>>> = { bytes: byteUnits, duration: durationUnits };

/**
 * Parses the value of a setting. A number that Kafka allows but Flotilla does not is replaced by the nearest allowed value. Throws
 * INVALID_CONFIG with the allowed values.
 */
export function parseConfigValue(row: ConfigKey, text: string): ConfigValue {
  return beyondRange(row, text)?.used ?? parseOwnValue(row, text);
}

/**
 * If `text` is a number that Kafka allows for this setting but Flotilla does not, returns that number and the one that is used instead.
 * Otherwise returns undefined.
 */
export function beyondRange(row: ConfigKey, text: string): { readonly given: number; readonly used: number } | undefined {
  const range = kafkaRanges.get(row.key);
  if (range === undefined) return undefined;
  const given = numberOf(text.trim(), unitsOf[row.type] ?? { '': 1 });
  if (!Number.isInteger(given) || given < range.min || given > range.max) return undefined;
  const { min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER } = row;
  const used = given <= (range.unlimitedUpTo ?? Number.NEGATIVE_INFINITY) ? max : Math.min(Math.max(given, min), max);
  return used === given ? undefined : { given, used };
}

/**
 * Parses the value of a setting, and accepts only Flotilla's range, even if Kafka's is wider. Throws INVALID_CONFIG with the allowed
 * values.
 */
export function parseOwnValue(row: ConfigKey, text: string): ConfigValue {
  const trimmed = text.trim();
  switch (row.type) {
    case 'string':
      return trimmed === '' ? undefined : trimmed;
    case 'boolean':
      return parseEnum({ ...row, values: ['true', 'false'] }, trimmed) === 'true';
    case 'enum':
      return parseEnum(row, trimmed);
    case 'list':
      return parseList(row, trimmed);
    case 'int':
      return checkedInteger(row, trimmed, parseNumber(row, trimmed, { '': 1 }));
    case 'number':
      return parseNumber(row, trimmed, { '': 1 });
    case 'bytes':
      return checkedInteger(row, trimmed, parseNumber(row, trimmed, byteUnits));
    case 'duration':
      return checkedInteger(row, trimmed, parseNumber(row, trimmed, durationUnits));
  }
}

function parseList(row: ConfigKey, text: string): readonly string[] {
  const items = text === '' ? [] : text.split(',').map((item) => (row.values === undefined ? item.trim() : parseEnum(row, item.trim())));
  if (items.length < (row.min ?? 0) || row.pattern?.test(text) === false) throw invalid(row, text);
  return items;
}

function parseEnum(row: ConfigKey, text: string): string {
  const found = row.values?.find((value) => value.toLowerCase() === text.toLowerCase());
  if (found === undefined) throw invalid(row, text);
  return found;
}

function parseNumber(row: ConfigKey, text: string, units: Readonly<Record<string, number>>): number {
  const value = numberOf(text, units);
  const largest = row.max ?? Number.MAX_SAFE_INTEGER;
  if (isBound(row) && isNoBound(value, largest)) return largest;
  if (Number.isNaN(value) || value < (row.min ?? Number.MIN_SAFE_INTEGER) || value > largest) throw invalid(row, text);
  return value;
}

function isBound({ type, max = INT32_MAX, isBound: isSaidToBe }: ConfigKey): boolean {
  return isSaidToBe ?? ((type === 'bytes' || type === 'duration') && max >= INT32_MAX);
}

/** Whether the value is the largest int or long, with which Kafka expresses "no limit". */
function isNoBound(value: number, largest: number): boolean {
  return value >= INT64_END || (value === INT32_MAX && value > largest);
}

function checkedInteger(row: ConfigKey, text: string, value: number): number {
  if (!Number.isSafeInteger(value)) throw invalid(row, text);
  return value;
}

function invalid(row: ConfigKey, text: string): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', `${row.key}=${text} is not valid. Set ${row.key} to ${describeAllowed(row)}.`);
}

/** The allowed values in words, for messages and `flotilla config`. */
export function describeAllowed(row: ConfigKey): string {
  switch (row.type) {
    case 'string':
      return 'a string';
    case 'boolean':
      return 'one of true, false';
    case 'enum':
      return `one of ${(row.values ?? []).join(', ')}`;
    case 'list':
      if (row.pattern !== undefined) return `a comma-separated list that matches ${row.pattern.source}`;
      return row.values === undefined ? 'a comma-separated list' : `a comma-separated list of ${row.values.join(', ')}`;
    case 'int':
      return `a whole number${range(row)}`;
    case 'number':
      return `a number${range(row)}`;
    case 'bytes':
      return `a size like 1048576, 64MiB or 1GiB${range(row)}`;
    case 'duration':
      return `a duration like 500ms, 30s, 5m or 7d (a plain number is milliseconds)${range(row)}`;
  }
}

function range(row: ConfigKey): string {
  if (row.min !== undefined && row.max !== undefined) return `, ${row.min} to ${row.max}`;
  if (row.min !== undefined) return `, at least ${row.min}`;
  return row.max === undefined ? '' : `, at most ${row.max}`;
}
