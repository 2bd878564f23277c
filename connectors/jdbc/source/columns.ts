/** Gives each column its schema, and reads its text. A type that Connect lacks stays PostgreSQL's text. */
import { ConnectorError, Decimal, LOGICAL, type Schema, type Struct, type Value } from 'flotilla/connect';
import type { Result, Text } from '../connection.ts';
import {
  DAY,
  floorDivide,
  INFINITE_DAYS,
  INFINITY,
  MINUS_INFINITY,
  parseTime,
  parseTimestamp,
  type Reading,
  timestampText,
  type Zone,
} from '../time.ts';
import type { SourceConfig } from './settings.ts';

export type ResultColumn = Result['fields'][number];

/** The ids of PostgreSQL's built-in types. */
export const OID = {
  ...{ bool: 16, bytea: 17, int8: 20, int2: 21, int4: 23, oid: 26, float4: 700, float8: 701 },
  ...{ date: 1082, time: 1083, timestamp: 1114, timestamptz: 1184, timetz: 1266, bit: 1560, numeric: 1700 },
} as const;

interface Reader {
  readonly schema: Schema;
  /** Returns the text itself if the schema cannot hold it, as with a decimal NaN. The converter then applies `errors.tolerance`. */
  read(text: string): Value;
}

export interface Layout {
  readonly schema: Schema;
  read(row: readonly Text[]): Struct;
}

/** The original's scale for a `numeric` that declares none. */
const FREE_SCALE = 127;
const MAX_INTEGER_DIGITS = 18;
const TEXT: Reader = { schema: { type: 'string' }, read: (text) => text };
const BOOLEAN: Reader = { schema: { type: 'boolean' }, read: (text) => text === 't' || text === '1' };
const DOUBLE: Reader = { schema: { type: 'double' }, read: Number };
const TIME: Reader = { schema: { type: 'int32', name: LOGICAL.time, version: 1 }, read: millisecondsOfDay };
const READERS = new Map<number, Reader>([
  [OID.bool, BOOLEAN],
  [OID.bytea, { schema: { type: 'bytes' }, read: (text) => Buffer.from(text.slice(2), 'hex') }],
  [OID.int2, integer('int16')],
  [OID.int4, integer('int32')],
  [OID.int8, integer('int64')],
  [OID.oid, integer('int64')],
  [OID.float4, { schema: { type: 'float' }, read: (text) => Math.fround(Number(text)) }],
  [OID.float8, DOUBLE],
  [OID.date, { schema: { type: 'int32', name: LOGICAL.date, version: 1 }, read: daysOf }],
  [OID.time, TIME],
  [OID.timetz, TIME],
]);

/** `required` has the columns that cannot be null. @throws ConnectorError */
export function layoutOf(
  name: string | undefined,
  columns: readonly ResultColumn[],
  required: readonly string[],
  config: SourceConfig,
  zone: Zone,
): Layout {
  const twice = [...Map.groupBy(columns, (column) => column.name)].find(([, group]) => group.length > 1);
  if (twice !== undefined) throw new ConnectorError(`The query has two columns called ${twice[0]}. Rename one with AS.`);
  const readers = columns.map((column) => ({ name: column.name, ...readerOf(column, config, zone) }));
  const fields = readers.map(({ name, schema }) => ({ name, schema: { ...schema, optional: !required.includes(name) } }));
  return {
    schema: { type: 'struct', name, fields },
    read: (row) => Object.fromEntries(readers.map(({ name, read }, at) => [name, row[at] === null ? null : read(row[at] as string)])),
  };
}

/** A number if it is a safe integer. */
export function int64Of(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

function readerOf({ dataTypeID: type, dataTypeModifier: modifier }: ResultColumn, config: SourceConfig, zone: Zone): Reader {
  if (type === OID.numeric) return numeric(modifier, config);
  if (type === OID.timestamp || type === OID.timestamptz) return timestamp(config['timestamp.granularity'], zone);
  return type === OID.bit && modifier === 1 ? BOOLEAN : (READERS.get(type) ?? TEXT);
}

function integer(type: Schema['type']): Reader {
  return { schema: { type }, read: (text) => (text === 'NaN' ? text : text.length < 16 ? Number(text) : int64Of(BigInt(text))) };
}

function numeric(modifier: number, config: SourceConfig): Reader {
  const mapping = config['numeric.mapping'] ?? (config['numeric.precision.mapping'] ? 'precision_only' : 'none');
  // The modifier has the precision in its upper half, and a signed scale in its lowest 11 bits.
  const [precision, declared] = modifier < 0 ? [0, FREE_SCALE] : [(modifier - 4) >> 16, ((modifier - 4) << 21) >> 21];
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
  };
}

function timestamp(granularity: SourceConfig['timestamp.granularity'], zone: Zone): Reader {
  const isNanos = granularity.startsWith('nanos');
  const isLogical = granularity === 'connect_logical';
  const countOf = (text: string) => {
    const reading = parseTimestamp(text);
    if (reading === undefined) return text === 'infinity' ? INFINITY : MINUS_INFINITY;
    const micros = reading.offset === undefined ? zone.toInstant(reading.local) : reading.local - reading.offset;
    return isLogical ? floorDivide(micros, 1_000n) : isNanos ? micros * 1_000n : micros;
  };
  // The session is in the same zone, so the text already has the local time.
  const isoOf = (text: string) => {
    const reading = parseTimestamp(text);
    return reading === undefined ? text : timestampText(reading.local, isNanos ? '000' : '');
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

/** A time with a zone is moved to UTC. */
function millisecondsOfDay(text: string): number {
  const { local, offset } = parseTime(text) as Reading;
  return Number((offset === undefined ? local : (local - offset + DAY) % DAY) / 1_000n);
}
