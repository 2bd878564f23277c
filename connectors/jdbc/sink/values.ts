/** Chooses the type of a new column, and writes a value as text that its column's type reads. The database checks that text. */
import { type Data, DataError, Decimal, JsonNumber, LOGICAL, type Schema, type Struct, type Value } from 'flotilla/connect';
import { isBase64, isPlainDecimal, VARIABLE_DECIMAL, variableDecimalOf } from '../../common/schemaless.ts';
import type { ColumnType } from '../dialect.ts';
import { dateText, floorDivide, INFINITY, parseTimestamp, timestampText, timeText, withEra, type Zone } from '../time.ts';
import { BITS, bitLengthOf, bitsOf, structuredText } from './debezium.ts';

/** The logical types of the fields in `timestamp.fields.list`. */
export const COUNTED = { microseconds: 'flotilla.MicroInstant', nanoseconds: 'flotilla.NanoInstant' } as const;

/** How a number encodes a date or time. A `timestamp` is a local time without a zone, and an `instant` is counted in UTC. */
interface TimeEncoding {
  readonly kind: 'date' | 'time' | 'timestamp' | 'instant' | 'interval';
  /** The nanoseconds in a unit. */
  readonly unit: bigint;
}

const MILLIS = 1_000_000n;
const MICROS = 1_000n;
const NANOS = 1n;
const DAYS: TimeEncoding = { kind: 'date', unit: 86_400_000n * MILLIS };
const TIME: TimeEncoding = { kind: 'time', unit: MILLIS };
const INSTANT: TimeEncoding = { kind: 'instant', unit: MILLIS };
const COUNTS = new Map<string | undefined, TimeEncoding>([
  [LOGICAL.date, DAYS],
  [LOGICAL.time, TIME],
  [LOGICAL.timestamp, INSTANT],
  [COUNTED.microseconds, { kind: 'instant', unit: MICROS }],
  [COUNTED.nanoseconds, { kind: 'instant', unit: NANOS }],
  ['io.debezium.time.Date', DAYS],
  ['io.debezium.time.Time', TIME],
  ['io.debezium.time.MicroTime', { kind: 'time', unit: MICROS }],
  ['io.debezium.time.NanoTime', { kind: 'time', unit: NANOS }],
  ['io.debezium.time.Timestamp', { kind: 'timestamp', unit: MILLIS }],
  ['io.debezium.time.MicroTimestamp', { kind: 'timestamp', unit: MICROS }],
  ['io.debezium.time.NanoTimestamp', { kind: 'timestamp', unit: NANOS }],
  ['io.debezium.time.MicroDuration', { kind: 'interval', unit: MICROS }],
  ['io.debezium.time.NanoDuration', { kind: 'interval', unit: NANOS }],
]);
/** How a number without a logical type is read, by its column's type. JsonConverter writes these units. */
const PLAIN_COUNTS = new Map(Object.entries({ date: DAYS, time: TIME, timestamp: INSTANT, timestamptz: INSTANT }));
/** The year 10000, in nanoseconds. A plain number beyond it has another unit. */
const MAX_PLAIN = 253_402_300_800_000n * MILLIS;
/**
 * Day counts of this magnitude or more mean infinity. It is Debezium's value for `infinity`, the smallest of those that Debezium and the
 * JDBC driver use, and is beyond PostgreSQL's last day.
 */
const MIN_INFINITE_DAYS = 2_146_033_979;

export const JSON_TEXT = 'io.debezium.data.Json';
const NAMED_TYPES = new Map<string | undefined, string>([
  [LOGICAL.decimal, 'numeric'],
  [VARIABLE_DECIMAL, 'numeric'],
  [JSON_TEXT, 'jsonb'],
  [BITS, 'varbit'],
  ['io.debezium.data.Uuid', 'uuid'],
  ['io.debezium.time.ZonedTimestamp', 'timestamptz'],
  ['io.debezium.time.ZonedTime', 'timetz'],
  ['io.debezium.time.Interval', 'interval'],
  ['io.debezium.time.IsoDate', 'date'],
  ['io.debezium.time.IsoTime', 'time'],
  ['io.debezium.time.IsoTimestamp', 'timestamp'],
]);
const TYPES: Readonly<Record<Schema['type'], string>> = {
  boolean: 'bool',
  int8: 'int2',
  int16: 'int2',
  int32: 'int4',
  int64: 'int8',
  float: 'float4',
  double: 'float8',
  string: 'text',
  bytes: 'bytea',
  array: 'jsonb',
  map: 'jsonb',
  struct: 'jsonb',
};
/** Translates the names that Debezium gives to non-finite numbers with `decimal.handling.mode=string`. */
const NOT_FINITE = new Map<Value, string>(Object.entries({ NAN: 'NaN', POSITIVE_INFINITY: 'Infinity', NEGATIVE_INFINITY: '-Infinity' }));
/** The array delimiters of the types that do not use a comma. */
const DELIMITERS = new Map(Object.entries({ box: ';', geometry: ':', geography: ':' }));
const NUMBER_TYPES = new Set(['int2', 'int4', 'int8', 'float4', 'float8', 'numeric']);
const INTEGER_TYPES = new Set(['int2', 'int4', 'int8']);
const INTEGER = /^-?\d{1,19}$/;
/** Finds a time other than midnight after a date. */
const TIME_OF_DAY = /\d[T ](?!00:00(?::00(?:\.0+)?)?(?![:.\d]))\d\d:/;
const WITHOUT_FIELDS = [Uint8Array, Decimal, JsonNumber, Date, Array];
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The names and values of a struct's fields, as two lists of the same length. If a name occurs twice, the last one counts. */
export interface Fields {
  readonly names: readonly string[];
  readonly members: readonly Data[];
}

export const NO_FIELDS: Fields = { names: [], members: [] };

/** Returns the fields of a struct or the entries of a map, or undefined for any other value. */
export function fieldsOf({ schema, value }: Data): Fields | undefined {
  if (value instanceof Map)
    return {
      names: Array.from(value.keys(), (key) => nameOf({ schema: schema?.keys, value: key })),
      members: Array.from(value.values(), (each) => ({ schema: schema?.values, value: each })),
    };
  if (typeof value !== 'object' || value === null || schema?.name === VARIABLE_DECIMAL) return undefined;
  if (Object.getPrototypeOf(value) !== Object.prototype && WITHOUT_FIELDS.some((type) => value instanceof type)) return undefined;
  const struct = value as Struct;
  if (schema?.fields === undefined)
    return { names: Object.keys(struct), members: Object.values(struct).map((each) => ({ schema: undefined, value: each ?? null })) };
  return {
    names: schema.fields.map(({ name }) => name),
    members: schema.fields.map(({ name, schema }) => ({ schema, value: Object.hasOwn(struct, name) ? (struct[name] ?? null) : null })),
  };
}

function nameOf(key: Data): string {
  return typeof key.value === 'string' ? key.value : formatJson(key).replace(/^"(.*)"$/, '$1');
}

/** Chooses the type of a new column from a value's schema, or else from the value, which must then not be null. */
export function columnTypeOf({ schema, value }: Data, isKey: boolean): ColumnType {
  if (schema === undefined) return { type: inferredType(value, isKey), isArray: false };
  const element = schema.items && typeOf(schema.items);
  const isArray = element !== undefined && (element !== 'jsonb' || schema.items?.name === JSON_TEXT);
  return { type: isArray ? element : typeOf(schema), isArray };
}

function typeOf(schema: Schema): string {
  const { name, type } = schema;
  if (name === BITS && bitLengthOf(schema) !== undefined) return 'bit';
  return COUNTS.get(name)?.kind.replace('instant', 'timestamp') ?? NAMED_TYPES.get(name) ?? TYPES[type];
}

function inferredType(value: Value, isKey: boolean): string {
  if (typeof value === 'string') return 'text';
  if (typeof value === 'boolean') return 'bool';
  if (value instanceof Uint8Array) return 'bytea';
  if (value instanceof Date) return 'timestamptz';
  const digits = digitsOf({ value });
  if (digits === undefined) return 'jsonb';
  // Infer an integer column only for a key. Other numbers get `numeric`, because a price of 10 may be followed by one of 10.5.
  return isKey && INTEGER.test(digits) && BigInt.asIntN(64, BigInt(digits)) === BigInt(digits) ? 'int8' : 'numeric';
}

/**
 * Formats a value as text for a column's type.
 * @throws DataError
 */
export function textOf(data: Data, column: ColumnType, zone: Zone): string | null {
  const { schema, value } = data;
  const { type, isArray, decimalMark } = column;
  if (value === null) return null;
  // A fast path for plain numbers and strings, which most values are.
  if (schema?.name === undefined && !isArray && decimalMark === undefined) {
    if (typeof value === 'number' && value !== 0 && NUMBER_TYPES.has(type)) return `${value}`;
    if (typeof value === 'string' && type === 'text') return stringOf(value);
  }
  if (isArray && Array.isArray(value)) return arrayText(value, schema?.items, { ...column, isArray: false }, zone);
  if (isArray && (typeof value === 'string' || value instanceof Uint8Array)) return stringOf(value);
  if (type === 'json' || type === 'jsonb') return isJsonText(data) ? stringOf(value) : formatJson(data);
  const text = bitsText(data, type) ?? structuredText(value, type) ?? scalarText(data, type, zone);
  if (type === 'date' && TIME_OF_DAY.test(text))
    throw new DataError('It is a date, which does not hold the time of day. Give it a wider type.');
  return decimalMark !== undefined && /^-?\d+\.\d+$/.test(text) ? text.replace('.', decimalMark) : text;
}

/** Formats Debezium's Bits, or a boolean for a bit column. Returns undefined otherwise, and for bytea, which keeps the raw bytes. */
function bitsText(data: Data, type: string): string | undefined {
  if (typeof data.value === 'boolean' && (type === 'bit' || type === 'varbit')) return data.value ? '1' : '0';
  const bits = type === 'bytea' ? undefined : bitsOf(data);
  if (bits === undefined || NUMBER_TYPES.has(type)) return bits?.toString();
  return bits.toString(2).padStart(type === 'varbit' ? 0 : (bitLengthOf(data.schema) ?? 0), '0');
}

function scalarText(data: Data, type: string, zone: Zone): string {
  const { schema, value } = data;
  if (value instanceof Date) return countText(BigInt(value.getTime()), INSTANT, type, zone);
  const digits = digitsOf(data);
  if (type === 'bytea' && digits !== undefined) return `\\x${Buffer.from(scalarText(data, 'text', zone)).toString('hex')}`;
  // A numeric column gets the raw count. Confluent's sink creates such columns for unknown logical types, and its tables must keep working.
  const counted = NUMBER_TYPES.has(type) ? undefined : COUNTS.get(schema?.name);
  const count = digits ?? (typeof value === 'string' && INTEGER.test(value) ? value : undefined);
  if (counted !== undefined && count !== undefined) return countText(integerOf(count), counted, type, zone);
  if (digits !== undefined) return plainNumberText(digits, type, zone);
  if (NUMBER_TYPES.has(type) && NOT_FINITE.has(value)) return NOT_FINITE.get(value) as string;
  if (type === 'bytea') return `\\x${bytesOf(data).toString('hex')}`;
  if (typeof value !== 'string' && !(value instanceof Uint8Array)) return formatJson(data);
  // Remove the Z with which Debezium ends its Iso types, although they have no zone.
  const given = schema?.name?.startsWith('io.debezium.time.Iso') ? stringOf(value).replace(/Z$/, '') : stringOf(value);
  const text = type === 'date' || type === 'timestamp' || type === 'timestamptz' ? withEra(given) : given;
  // For a column without a zone, convert to the configured zone here, because PostgreSQL would ignore the text's offset.
  const reading = type === 'timestamp' ? parseTimestamp(text) : undefined;
  return reading?.offset === undefined ? text : timestampText(zone.toLocal(reading.local - reading.offset));
}

function arrayText(values: readonly Value[], schema: Schema | undefined, element: ColumnType, zone: Zone): string {
  const elements = values.map((value) => {
    if (Array.isArray(value) && !/^(?:jsonb?|vector|halfvec)$/.test(element.type)) return arrayText(value, schema?.items, element, zone);
    const text = textOf({ schema, value }, element, zone);
    return text === null ? 'NULL' : `"${text.replace(/["\\]/g, '\\$&')}"`;
  });
  return `{${elements.join(DELIMITERS.get(element.type) ?? ',')}}`;
}

/** Returns a number's decimal text, or undefined if the value is not a number. */
export function digitsOf({ schema, value }: Data): string | undefined {
  if (typeof value === 'number') return Object.is(value, -0) ? '-0' : String(value);
  // Strip trailing zeros from a decimal with the scale 127. The JDBC source gives that scale to a `numeric` column that declares none.
  if (value instanceof Decimal && value.scale === 127) return String(value).replace(/\.?0+$/, '');
  if (typeof value === 'bigint' || value instanceof Decimal) return String(value);
  if (value instanceof JsonNumber) return value.text;
  return typeof value === 'object' ? variableDecimalOf({ schema, value })?.toString() : undefined;
}

function integerOf(digits: string): bigint {
  if (!INTEGER.test(digits)) throw new DataError('A date or a time must be text or a whole number.');
  return BigInt(digits);
}

function plainNumberText(digits: string, type: string, zone: Zone): string {
  // PostgreSQL refuses 100.00 and 1e2 for an integer, although they are whole numbers.
  if (INTEGER_TYPES.has(type) && !INTEGER.test(digits)) return Decimal.parse(digits)?.withScale(0)?.toString() ?? digits;
  const counted = PLAIN_COUNTS.get(type);
  if (counted === undefined) return digits;
  const count = integerOf(digits);
  if ((count < 0n ? -count : count) * counted.unit >= MAX_PLAIN && !isInfinite(count, counted))
    throw new DataError(
      `The number is too large for ${counted === DAYS ? 'days' : 'milliseconds'}. For others, see timestamp.fields.list.`,
    );
  return countText(count, counted, type, zone);
}

function isInfinite(count: bigint, { kind }: TimeEncoding): boolean {
  return (count < 0n ? -count : count) >= (kind === 'date' ? MIN_INFINITE_DAYS : INFINITY);
}

/** Formats a date or time that is given as a count of units. Without `zone`, an instant is written in UTC. */
function countText(count: bigint, counted: TimeEncoding, type: string, zone?: Zone): string {
  const micros = floorDivide(count * counted.unit, MICROS);
  if (counted.unit === NANOS && count % MICROS !== 0n && !isInfinite(count, counted))
    throw new DataError('The time has nanoseconds, and the database keeps microseconds. Give the field a column of type bigint.');
  if (counted.kind === 'interval') return `${micros} microseconds`;
  if (counted.kind === 'time') return timeText(micros);
  if (isInfinite(count, counted)) return count < 0n ? '-infinity' : 'infinity';
  if (counted.kind === 'date') return dateText(Number(count));
  const isLocal = zone !== undefined && ['timestamp', 'date', 'time'].includes(type);
  if (counted.kind === 'instant' && !isLocal) return timestampText(micros, 'Z');
  // PostgreSQL reads a time from a timestamp only if it has no T.
  const text = timestampText(counted.kind === 'instant' && zone ? zone.toLocal(micros) : micros);
  return type === 'time' ? text.replace('T', ' ') : text;
}

function stringOf(value: Value): string {
  if (typeof value === 'string' && value.isWellFormed()) return value;
  try {
    return UTF8.decode(value as Uint8Array);
  } catch {
    throw new DataError('The value is not Unicode text.');
  }
}

function bytesOf({ schema, value }: Data): Buffer {
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length);
  if (typeof value === 'string' && schema !== undefined) return Buffer.from(value);
  if (typeof value === 'string' && isBase64(value)) return Buffer.from(value, 'base64');
  throw new DataError('The value is neither bytes nor Base64.');
}

/**
 * Returns true if the value is already JSON text, which a JSON column takes as it is. Without a schema, a string counts only if it parses
 * as a JSON object or array.
 */
function isJsonText({ schema, value }: Data): boolean {
  if (value instanceof Uint8Array) return true;
  if (typeof value !== 'string') return false;
  try {
    return schema !== undefined || (/^[[{]/.test(value) && JSON.parse(value) !== null);
  } catch {
    return false;
  }
}

/** Formats a value as JSON. Numbers keep all their digits, dates and times become ISO 8601, and bytes become Base64. */
function formatJson(data: Data): string {
  const { schema, value } = data;
  if (schema === undefined && typeof value === 'number' && Number.isFinite(value) && value !== 0) return `${value}`;
  // Keep a document as it is, also where it looks like a decimal.
  const digits = schema === undefined && isPlainDecimal(value) ? undefined : digitsOf(data);
  const counted = COUNTS.get(schema?.name);
  if (digits !== undefined && counted !== undefined) return `"${countText(integerOf(digits), counted, 'json')}"`;
  if (digits !== undefined) return /\d$/.test(digits) ? digits : `"${digits}"`;
  if (value instanceof Uint8Array) return `"${bytesOf(data).toString('base64')}"`;
  if (Array.isArray(value)) return `[${value.map((each) => formatJson({ schema: schema?.items, value: each })).join(',')}]`;
  const fields = fieldsOf(data);
  if (fields === undefined) return JSON.stringify(value);
  const members = new Map(fields.members.map((member, at) => [fields.names[at], member]));
  return `{${[...members].map(([name, member]) => `${JSON.stringify(name)}:${formatJson(member)}`).join(',')}}`;
}
