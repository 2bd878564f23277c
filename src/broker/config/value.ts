/** Configuration values: how their text is read, checked and explained. Units are those people write: `64MiB`, `30s`, or a plain number. */
import { FlotillaError } from '../../base/errors.ts';

export type ConfigType = 'int' | 'number' | 'bytes' | 'duration' | 'string' | 'list' | 'enum';

/** One row of a configuration table. */
export interface ConfigKey {
  readonly key: string;
  readonly type: ConfigType;
  /** As text, in the form that a person would write. Undefined: none, the value is absent unless set. */
  readonly default: string | undefined;
  /** Inclusive, in bytes, milliseconds or units; of a list, its items. */
  readonly min?: number;
  readonly max?: number;
  /** Allowed values of an enum, or of each item of a list. */
  readonly values?: readonly string[];
  /** What a list looks like as a whole. */
  readonly pattern?: RegExp;
  /** It bounds something, so that "no bound" stands for the largest value. Default: sizes and durations without a `max` of their own. */
  readonly isBound?: boolean;
  /** May change while the broker runs, and is obeyed at once. Else it stands in the broker's file, and takes a restart. */
  readonly dynamic: boolean;
  /** Its value is never shown. Only texts can be secret, since a message about a wrong number or list would quote it. */
  readonly isSecret?: boolean;
  /** One listener may have a value of its own. */
  readonly ofListener?: boolean;
  readonly doc: string;
}

export type ConfigValue = string | number | readonly string[] | undefined;

const INT32_MAX = 2 ** 31 - 1;
/** Long.MAX_VALUE + 1: what JavaScript, and whatever else counts in doubles, makes of 9223372036854775807. */
const INT64_END = 2 ** 63;

const byteUnits: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  kb: 1000,
  mb: 1000 ** 2,
  gb: 1000 ** 3,
  kib: 1024,
  mib: 1024 ** 2,
  gib: 1024 ** 3,
  tib: 1024 ** 4,
};
const durationUnits: Readonly<Record<string, number>> = { '': 1, ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** The value that `text` stands for. Errors: INVALID_CONFIG saying what is allowed. */
export function parseConfigValue(row: ConfigKey, text: string): ConfigValue {
  const trimmed = text.trim();
  switch (row.type) {
    case 'string':
      return trimmed === '' ? undefined : trimmed;
    case 'enum':
      return parseEnum(row, trimmed);
    case 'list':
      return parseList(row, trimmed);
    case 'int':
      return whole(row, trimmed, parseNumber(row, trimmed, { '': 1 }));
    case 'number':
      return parseNumber(row, trimmed, { '': 1 });
    case 'bytes':
      return whole(row, trimmed, parseNumber(row, trimmed, byteUnits));
    case 'duration':
      return whole(row, trimmed, parseNumber(row, trimmed, durationUnits));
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

/** With a unit, or as YAML writes numbers: `1e3`, `0x10`, `0o17`. NaN: it is none. */
function numberOf(text: string, units: Readonly<Record<string, number>>): number {
  if (/^0(?:x[\da-f]+|o[0-7]+)$/i.test(text)) return Number(text);
  const match = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]*)$/i.exec(text);
  const unit = units[(match?.[2] ?? '').toLowerCase()];
  return match === null || unit === undefined ? Number.NaN : Number(match[1]) * unit;
}

function isBound({ type, max = INT32_MAX, isBound: isSaidToBe }: ConfigKey): boolean {
  return isSaidToBe ?? ((type === 'bytes' || type === 'duration') && max >= INT32_MAX);
}

/** Kafka has no other word for "no bound" than the largest int or long. */
function isNoBound(value: number, largest: number): boolean {
  return value >= INT64_END || (value === INT32_MAX && value > largest);
}

/** Whether a text is that word, where the largest value depends on other settings. */
export function saysNoBound(text: string | undefined): boolean {
  return text !== undefined && isNoBound(numberOf(text.trim(), { '': 1 }), 0);
}

function whole(row: ConfigKey, text: string, value: number): number {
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
      return 'a text';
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
