/** Gives each column its schema, and reads its text. A type that Connect lacks stays the database's text. */
import { ConnectorError, Decimal, LOGICAL, type Schema, type Struct, type Value } from 'flotilla/connect';
import { logical } from '../../common/debezium/codec.ts';
import { zonedTimestampCodec } from '../../common/debezium/times.ts';
import type { ResultColumn, TextValue } from '../dialect.ts';
import {
  DAY,
  floorDivide,
  INFINITE_DAYS,
  INFINITY,
  MINUS_INFINITY,
  type ParsedTime,
  parseTime,
  parseTimestamp,
  timestampText,
  type Zone,
} from '../time.ts';
import type { SourceConfig } from './settings.ts';

interface ColumnReader {
  readonly schema: Schema;
  /** Returns the text itself if the schema cannot hold it, as with a decimal NaN. The converter then applies `errors.tolerance`. */
  read(text: string): Value;
  /** Describes the values that the schema cannot hold, for a hint to the user. */
  readonly misfit?: string;
}

/** The Connect schema for a query's rows, and the function that converts a row to that schema. */
export interface RecordLayout {
  readonly schema: Schema;
  /** Whether it turns a timestamp without a zone into an instant. */
  readonly usesZone: boolean;
  read(row: readonly TextValue[]): Struct;
  /** Returns advice for the user if a column of this row has a value that its schema cannot hold, such as a decimal NaN. */
  hintFor(value: Struct): string | undefined;
}

/** The scale that Confluent's source gives to a `numeric` that declares none. */
const FREE_SCALE = 127;
const MAX_INTEGER_DIGITS = 18;
const TEXT: ColumnReader = { schema: { type: 'string' }, read: (text) => text };
const BOOLEAN: ColumnReader = { schema: { type: 'boolean' }, read: (text) => text === 't' || text === '1' };
const DOUBLE: ColumnReader = { schema: { type: 'double' }, read: Number };
const TIME: ColumnReader = {
  schema: { type: 'int32', name: LOGICAL.time, version: 1 },
  read: millisecondsOfDay,
  misfit: 'a TIME that is negative or longer than a day',
};
/** Connect's times and timestamps have this many digits of a second. */
const CONNECT_DIGITS = 3;
const ISO_INSTANT = zonedTimestampCodec(6);
/** The times of day that Connect's type would change, as Debezium's types of text. */
const EXACT_TIMES = new Map<string, ColumnReader>([
  ['time', { schema: logical('string', 'time.IsoTime'), read: (text) => `${text}Z` }],
  ['timetz', { schema: logical('string', 'time.ZonedTime'), read: (text) => text.replace(/[+-]\d\d$/, '$&:00') }],
]);
const READERS = new Map<string, ColumnReader>([
  ['bool', BOOLEAN],
  ['bytea', { schema: { type: 'bytes' }, read: (text) => Buffer.from(text.slice(2), 'hex') }],
  ['int1', integer('int8')],
  ['int2', integer('int16')],
  ['int4', integer('int32')],
  ['int8', integer('int64')],
  ['oid', integer('int64')],
  ['float4', { schema: { type: 'float' }, read: (text) => Math.fround(Number(text)) }],
  ['float8', DOUBLE],
  ['date', { schema: { type: 'int32', name: LOGICAL.date, version: 1 }, read: daysOf }],
  ['time', TIME],
  ['timetz', TIME],
]);

/**
 * Builds the schema and the reader for a result's rows. `required` names the columns that cannot be null.
 * @throws ConnectorError
 */
export function buildRecordLayout(
  name: string | undefined,
  columns: readonly ResultColumn[],
  required: readonly string[],
  config: SourceConfig,
  zone: Zone,
): RecordLayout {
  const twice = [...Map.groupBy(columns, (column) => column.name)].find(([, group]) => group.length > 1);
  if (twice !== undefined) throw new ConnectorError(`The query has two columns called ${twice[0]}. Rename one with AS.`);
  const readers = columns.map((column) => ({ name: column.name, type: column.type, ...readerOf(column, config, zone) }));
  const fields = readers.map(({ name, schema }) => ({ name, schema: { ...schema, optional: !required.includes(name) } }));
  const partial = readers.filter(({ misfit }) => misfit !== undefined);
  return {
    schema: { type: 'struct', name, fields },
    usesZone: readers.some(({ type, schema }) => type === 'timestamp' && (schema.type === 'int64' || schema === ISO_INSTANT.schema)),
    hintFor(value) {
      const column = partial.find(({ name }) => typeof value[name] === 'string');
      return column && `The column ${column.name} holds ${column.misfit}, and Connect has no such value. Add ${column.type} to text.types.`;
    },
    read: (row) => Object.fromEntries(readers.map(({ name, read }, at) => [name, row[at] === null ? null : read(row[at] as string)])),
  };
}

/** Returns a number if the value is a safe integer, and otherwise the bigint. */
export function int64Of(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

function readerOf(column: ResultColumn, config: SourceConfig, zone: Zone): ColumnReader {
  const { type } = column;
  if (config['text.types'].includes(type)) return TEXT;
  if (type === 'numeric') return numeric(column, config);
  const granularity = config['timestamp.granularity'];
  const needsExact = granularity !== 'connect_logical' && (column.scale > CONNECT_DIGITS || type === 'timetz');
  if (type !== 'timestamp' && type !== 'timestamptz') return (needsExact ? EXACT_TIMES.get(type) : undefined) ?? READERS.get(type) ?? TEXT;
  if (granularity === undefined && needsExact) return exactTimestamp(type, config, zone);
  return timestamp(granularity ?? 'connect_logical', zone);
}

/** Reads a timestamp as ISO 8601 with its microseconds. It is an instant if its column or `db.timezone` gives it a zone. */
function exactTimestamp(type: string, config: SourceConfig, zone: Zone): ColumnReader {
  const isLocal = type === 'timestamp' && config['db.timezone'] === undefined;
  const schema = isLocal ? logical('string', 'time.IsoTimestamp') : ISO_INSTANT.schema;
  const inUtc = (text: string) => {
    const reading = parseTimestamp(text);
    return reading === undefined ? text : timestampText(instantOf(reading, zone)).replace('T', ' ');
  };
  return { schema, read: zone.isUtc ? ISO_INSTANT.read : (text) => ISO_INSTANT.read(inUtc(text)) };
}

function instantOf({ local, offset }: ParsedTime, zone: Zone): bigint {
  return offset === undefined ? zone.toInstant(local) : local - offset;
}

function integer(type: Schema['type']): ColumnReader {
  return { schema: { type }, read: (text) => (text === 'NaN' ? text : text.length < 16 ? Number(text) : int64Of(BigInt(text))) };
}

function numeric({ precision, scale: given }: ResultColumn, config: SourceConfig): ColumnReader {
  const mapping = config['numeric.mapping'] ?? (config['numeric.precision.mapping'] ? 'precision_only' : 'none');
  const declared = precision === 0 ? FREE_SCALE : given;
  const digits = precision - Math.min(0, declared);
  const isShort = precision > 0 && digits <= MAX_INTEGER_DIGITS;
  const scale = Math.max(0, declared);
  if (scale === 0 && isShort && mapping !== 'none')
    return integer(digits > 9 ? 'int64' : digits > 4 ? 'int32' : digits > 2 ? 'int16' : 'int8');
  if (scale > 0 && (mapping === 'best_fit_eager_double' || (mapping === 'best_fit' && isShort))) return DOUBLE;
  const parameters = { scale: String(scale), 'connect.decimal.precision': String(digits) };
  return {
    schema: { type: 'bytes', name: LOGICAL.decimal, version: 1, parameters },
    read: (text) => Decimal.parse(text)?.withScale(scale) ?? text,
    misfit: 'NaN, an infinity or a number with too many digits',
  };
}

function timestamp(granularity: NonNullable<SourceConfig['timestamp.granularity']>, zone: Zone): ColumnReader {
  const isNanos = granularity.startsWith('nanos');
  const isLogical = granularity === 'connect_logical';
  const countOf = (text: string) => {
    const reading = parseTimestamp(text);
    if (reading === undefined) return text === 'infinity' ? INFINITY : MINUS_INFINITY;
    const micros = instantOf(reading, zone);
    return isLogical ? floorDivide(micros, 1_000n) : isNanos ? micros * 1_000n : micros;
  };
  const isoOf = (text: string) => {
    const reading = parseTimestamp(text);
    if (reading === undefined) return text;
    return timestampText(reading.offset === undefined ? reading.local : zone.toLocal(reading.local - reading.offset), isNanos ? '000' : '');
  };
  if (granularity.endsWith('iso_datetime_string')) return { ...TEXT, read: isoOf };
  if (granularity.endsWith('string')) return { ...TEXT, read: (text) => String(countOf(text)) };
  const read = (text: string) => {
    const count = countOf(text);
    return BigInt.asIntN(64, count) === count ? int64Of(count) : text;
  };
  return { schema: isLogical ? { type: 'int64', name: LOGICAL.timestamp, version: 1 } : { type: 'int64' }, read };
}

function daysOf(text: string): number {
  const reading = parseTimestamp(text);
  return reading ? Number(reading.local / DAY) : text === 'infinity' ? INFINITE_DAYS : -INFINITE_DAYS;
}

/** Parses a time to milliseconds since midnight, in UTC if it has a zone. A MySQL TIME that is negative or longer than a day stays text. */
function millisecondsOfDay(text: string): number | string {
  const { local, offset } = parseTime(text) ?? {};
  if (local === undefined) return text;
  return Number((offset === undefined ? local : (local - offset + DAY) % DAY) / 1_000n);
}
