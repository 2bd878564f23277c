/** The casts that exist, and what they do to a value. */
import { DAY_MS, modulo } from '../../java/calendar.ts';
import { parseFloating, parseInteger, truncated, wrapped } from '../../java/numbers.ts';
import { Decimal } from '../../values/decimal.ts';
import { put } from '../../values/types.ts';
import { RowError } from '../errors.ts';
import { type DecimalType, isSameType, type MapType, type SqlType, type Struct, type StructType, typeText, type Value } from '../types.ts';
import { mapMakerOf, type ValueMap } from './compare.ts';
import { fitted, fromDouble, fromInteger, toDouble } from './decimals.ts';
import { quoted, textOf } from './text.ts';
import { parseDate, parseTime, parseTimestamp } from './times.ts';

/** Null stays null. @throws RowError */
export type Cast = (value: Value) => Value;
type Conversion = (value: never) => Value;
type ByKind<Entry> = Readonly<Partial<Record<SqlType['kind'], Entry>>>;

/** The cast between types whose values are the same. */
export const UNCHANGED: Cast = (value) => value;

/** By the type that they come from, and then the one that they go to. */
const CONVERSIONS: ByKind<ByKind<Conversion>> = {
  INTEGER: { BIGINT: UNCHANGED, DOUBLE: UNCHANGED, DECIMAL: fromInteger },
  BIGINT: { INTEGER: (value: number | bigint) => wrapped(value, 32), DOUBLE: Number, DECIMAL: fromInteger },
  DOUBLE: {
    INTEGER: (value: number) => truncated(value, 32),
    BIGINT: (value: number) => (Math.abs(value) <= Number.MAX_SAFE_INTEGER ? Math.trunc(value) + 0 : truncated(value, 64)),
    DECIMAL: fromDouble,
  },
  DECIMAL: {
    INTEGER: (value: Decimal) => wrapped(value, 32),
    BIGINT: (value: Decimal) => wrapped(value, 64),
    DOUBLE: toDouble,
    DECIMAL: UNCHANGED,
  },
  DATE: { TIMESTAMP: timestampOfDate },
  TIMESTAMP: { DATE: (ms: number) => (ms - modulo(ms, DAY_MS)) / DAY_MS, TIME: (ms: number) => modulo(ms, DAY_MS) },
};

const PARSERS: ByKind<(text: string) => Value | undefined> = {
  BOOLEAN: (text) => parseBoolean(text) === true,
  INTEGER: (text) => parseInteger(text, 32),
  BIGINT: (text) => parseInteger(text, 64),
  DOUBLE: (text) => {
    const value = parseFloating(text, 64);
    return Number.isFinite(value) ? value : undefined;
  },
  DECIMAL: (text) => Decimal.parse(text),
  DATE: parseDate,
  TIME: parseTime,
  TIMESTAMP: parseTimestamp,
};

const EXAMPLES: ByKind<string> = { DATE: '2026-03-01', TIME: '13:45:00', TIMESTAMP: '2026-03-01T13:45:00' };

/** Returns undefined if there is no such cast. */
export function castOf(from: SqlType, to: SqlType): Cast | undefined {
  if (from.kind === 'NULL' || isSameType(from, to)) return UNCHANGED;
  const convert = conversionOf(from, to);
  if (convert === undefined) return undefined;
  if (to.kind === 'DECIMAL') return fitting(convert, to);
  return convert === UNCHANGED ? UNCHANGED : (value) => (value === null ? null : convert(value as never));
}

function fitting(convert: Conversion, type: DecimalType): Cast {
  return (value) => (value === null ? null : fitted(convert(value as never) as Decimal, type));
}

function conversionOf(from: SqlType, to: SqlType): Conversion | undefined {
  if (to.kind === 'STRING') return from.kind === 'BYTES' ? undefined : textOf(from);
  if (from.kind === 'STRING') return parserOf(to);
  if (from.kind === 'MAP' && to.kind === 'MAP') return mapConversion(from, to);
  if (from.kind === 'STRUCT' && to.kind === 'STRUCT') return structConversion(from, to);
  if (from.kind !== 'ARRAY' || to.kind !== 'ARRAY') return CONVERSIONS[from.kind]?.[to.kind];
  const cast = castOf(from.element, to.element);
  return cast === undefined || cast === UNCHANGED ? cast : (items: Value[]) => items.map(cast);
}

function parserOf(type: SqlType): Conversion | undefined {
  const parse = PARSERS[type.kind];
  if (parse === undefined) return undefined;
  const hint = type.kind in EXAMPLES ? ` Write it like '${EXAMPLES[type.kind]}'.` : '';
  return (text: string) => {
    const value = parse(trimmed(text));
    if (value === undefined) throw new RowError(`${quoted(text)} is not a valid ${typeText(type)}.${hint}`);
    return value;
  };
}

function mapConversion(from: MapType, to: MapType): Conversion | undefined {
  const [castKey, castValue, make] = [castOf(from.key, to.key), castOf(from.value, to.value), mapMakerOf(to.key)];
  return castKey && castValue && ((map: ValueMap) => make(Array.from(map, ([key, value]) => [castKey(key), castValue(value)])));
}

function structConversion(from: StructType, to: StructType): Conversion | undefined {
  const given = fieldTypes(from);
  const fields: { name: string; cast: Cast }[] = [];
  for (const { name, type } of to.fields) {
    const givenType = given.get(name);
    const cast = givenType === undefined ? () => null : castOf(givenType, type);
    if (cast === undefined) return undefined;
    fields.push({ name, cast });
  }
  return (struct: Struct) => {
    const result: Struct = {};
    for (const { name, cast } of fields) put(result, name, cast(struct[name] as Value));
    return result;
  };
}

export function fieldTypes({ fields }: StructType): Map<string, SqlType> {
  return new Map(fields.map(({ name, type }) => [name, type]));
}

function timestampOfDate(days: number): number {
  if (!Number.isSafeInteger(days * DAY_MS)) throw new RowError(`The day ${days} is too far from 1970 for a TIMESTAMP.`);
  return days * DAY_MS;
}

/** Reads any beginning of `true`, `yes`, `false` or `no`, in any letter case. */
export function parseBoolean(text: string): boolean | undefined {
  const start = text.slice(0, 'false'.length + 1).toLowerCase();
  if (start === '') return undefined;
  if ('true'.startsWith(start) || 'yes'.startsWith(start)) return true;
  return 'false'.startsWith(start) || 'no'.startsWith(start) ? false : undefined;
}

/** Java's `trim`, which drops spaces and control characters. */
export function trimmed(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && text.charCodeAt(start) <= 0x20) start++;
  while (start < end && text.charCodeAt(end - 1) <= 0x20) end--;
  return text.slice(start, end);
}
