/** Parses and prints scalars for the text formats: BYTES as base64, and times as numbers. ISO times can be parsed too. */

import { fromLenientBase64 } from '../../base/base64.ts';
import { DAY_MS, MAX_TIME_MS } from '../../java/calendar.ts';
import { doubleText, parseFloating, parseInteger } from '../../java/numbers.ts';
import { Decimal } from '../../values/decimal.ts';
import { fitted } from '../../values/scalars.ts';
import { intervalText, parseInterval } from '../expressions/intervals.ts';
import { parseIsoTime } from '../expressions/iso-times.ts';
import { parseJsonValue, unquotedJson } from '../expressions/json-values.ts';
import { numericText, parseNumeric } from '../expressions/numerics.ts';
import { parseTime } from '../expressions/times.ts';
import type { SqlType, Value } from '../types.ts';
import { unfit } from './row-errors.ts';

const INT: readonly [number, number] = [-(2 ** 31), 2 ** 31 - 1];

/** The least and the greatest value of each whole-number type except BIGINT, which may be a bigint. */
export const RANGES: Readonly<Partial<Record<SqlType['kind'], readonly [number, number]>>> = {
  INTEGER: INT,
  DATE: INT,
  TIME: [0, DAY_MS - 1],
  TIMESTAMP: [-MAX_TIME_MS, MAX_TIME_MS],
};

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
/** Up to this length, copying ASCII by hand is faster than a call to the decoder. */
const SHORT_STRING = 48;
const codes = Array.from({ length: SHORT_STRING + 1 }, (_, length) => Array.from({ length }, () => 0));

/** Decodes UTF-8. As in Java, invalid bytes become U+FFFD. */
export function lenientText(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (end - start <= SHORT_STRING) {
    const short = codes[end - start] as number[];
    let bits = 0;
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number;
      short[at - start] = byte;
      bits |= byte;
    }
    if (bits < 128) return String.fromCharCode(...short);
  }
  return decoder.decode(end - start === bytes.length ? bytes : bytes.subarray(start, end));
}

export function isWhole({ kind }: SqlType): boolean {
  return kind === 'BIGINT' || RANGES[kind] !== undefined;
}

/** Returns the number if it is within the range of the type, and undefined otherwise. */
export function inRange({ kind }: SqlType, whole: number | bigint | undefined): number | bigint | undefined {
  const range = RANGES[kind];
  return range === undefined || (typeof whole === 'number' && whole >= range[0] && whole <= range[1]) ? whole : undefined;
}

/** Returns the parser for a scalar type. It throws a `Mismatch` for a text that does not fit. */
export function scalarParser(type: SqlType): (text: string) => Value {
  const parse = tryingParser(type);
  return (text) => parse(text) ?? unfit(type, text);
}

/** Like {@link scalarParser}, but the parser returns undefined for a text that does not fit. */
export function tryingParser(type: SqlType): (text: string) => Value | undefined {
  switch (type.kind) {
    case 'STRING':
      return (text) => text;
    case 'BOOLEAN':
      return (text) => text.toLowerCase() === 'true';
    case 'DOUBLE':
      return (text) => parseFloating(text, 64);
    case 'DECIMAL': {
      const limits = { ...type, kind: 'decimal' } as const;
      return (text) => fitted(Decimal.parse(text), limits);
    }
    case 'BYTES':
      return fromLenientBase64;
    case 'NUMERIC':
      return parseNumeric;
    case 'INTERVAL':
      return parseInterval;
    case 'JSON':
      return type.isGuessed ? (text) => JSON.stringify(text) : parseJsonValue;
    default: {
      if (!isWhole(type)) return () => undefined;
      const parseIso = ISO_PARSERS[type.kind];
      return (text) => inRange(type, /^-?[1-9]\d{0,14}$/.test(text) ? Number(text) : (parseInteger(text, 64) ?? parseIso?.(text)));
    }
  }
}

const ISO_PARSERS: Readonly<Partial<Record<SqlType['kind'], (text: string) => number | undefined>>> = {
  TIMESTAMP: parseIsoTime,
  TIME: parseTime,
  DATE(text) {
    const ms = parseIsoTime(text);
    return ms === undefined ? undefined : Math.floor(ms / DAY_MS);
  },
};

const PRINTERS: Readonly<Partial<Record<SqlType['kind'], (value: never) => string>>> = {
  DOUBLE: quickDoubleText,
  BYTES: (bytes: Uint8Array) => bytes.toBase64(),
  NUMERIC: numericText,
  INTERVAL: intervalText,
};

/** Returns the function that prints a non-null scalar of the type. */
export function scalarPrinter(type: SqlType): (value: Value) => string {
  if (type.kind === 'JSON' && type.isGuessed) return (json) => unquotedJson(json as string) ?? 'null';
  return (PRINTERS[type.kind] ?? String) as (value: Value) => string;
}

/** Formats a double as Java does. From 0.001 to 10 million it uses JavaScript's faster formatting, which gives the same digits. */
function quickDoubleText(value: number): string {
  const size = Math.abs(value);
  if (!(size >= 1e-3 && size < 1e7)) return doubleText(value);
  return Number.isInteger(value) ? `${value}.0` : `${value}`;
}
