/** Debezium's schema and value for each of PostgreSQL's types. */

import type { Schema, Value } from 'flotilla/connect';
import { binaryForm } from '../../common/debezium/binary.ts';
import { type Codec, fieldsOf, int64, logical, optional, UnfitValueError } from '../../common/debezium/codec.ts';
import { dateCodec, timeCodec, timestampCodec, ZONED_TIME, zonedTimestampCodec } from '../../common/debezium/times.ts';
import { nameUuidOf } from '../../common/name-uuid.ts';
import type { ColumnType } from '../catalog.ts';
import type { Config } from '../config.ts';
import { parseArray, parseHstore } from './collections.ts';
import { moneyCodec, numericCodec } from './decimals.ts';
import { GEOMETRIC } from './geometry.ts';
import { intervalCodec } from './intervals.ts';

/** The settings that determine how column values are converted. `moneyScale` is the number of fraction digits of the server's `money`. */
export interface TypeOptions {
  readonly config: Config;
  readonly moneyScale: number;
}

const textual = (schema: Schema, zero = ''): Codec => ({ schema, zero, read: (text) => text });
const numeric = (type: Schema['type'], read: Codec['read'] = Number): Codec => ({ schema: { type }, zero: '0', read });
const readFloat = (text: string) => Math.fround(Number(text));
const vector = (name: string, type: Schema['type'], read: Codec['read']): Codec => ({
  schema: logical('array', name, { items: { type } }),
  zero: '[]',
  read: (text) => (text === '[]' ? [] : text.slice(1, -1).split(',').map(read)),
});

const STRING = textual({ type: 'string' });
const JSON_TEXT = textual(logical('string', 'data.Json'));
const INT64 = numeric('int64', (text) => (text.length < 16 ? Number(text) : int64(BigInt(text))));
/** A `varbit` is among them, because Debezium's bytes do not say how many leading zeros it has. */
const STRINGS =
  'text varchar bpchar char name citext varbit isbn inet cidr macaddr macaddr8 int4range int8range numrange tsrange tstzrange daterange';
const SPARSE_VECTOR = logical('struct', 'data.SparseDoubleVector', {
  doc: 'Sparse double vector',
  fields: fieldsOf({ dimensions: { type: 'int16' }, vector: { type: 'map', keys: { type: 'int16' }, values: { type: 'double' } } }),
});

/** The codecs that depend on neither the configuration nor a type modifier. */
const FIXED = new Map<string, Codec>([
  ...STRINGS.split(' ').map((name) => [name, STRING] as const),
  ...Object.entries<Codec>({
    bool: { schema: { type: 'boolean' }, zero: 'f', read: (text) => text[0] === 't' },
    int2: numeric('int16'),
    int4: numeric('int32'),
    int8: INT64,
    oid: INT64,
    float4: numeric('float', readFloat),
    float8: numeric('double'),
    json: JSON_TEXT,
    jsonb: JSON_TEXT,
    xml: textual(logical('string', 'data.Xml')),
    uuid: textual(logical('string', 'data.Uuid')),
    ltree: textual(logical('string', 'data.Ltree')),
    tsvector: textual(logical('string', 'data.Tsvector')),
    timetz: ZONED_TIME,
    vector: vector('data.DoubleVector', 'double', Number),
    halfvec: vector('data.FloatVector', 'float', readFloat),
    sparsevec: { schema: SPARSE_VECTOR, zero: '{}/0', read: readSparseVector },
    ...GEOMETRIC,
  }),
]);
/** Debezium counts arrays of these among the unknown types. */
const NO_ARRAYS = new Set(['money', 'name', 'interval', 'bit', 'varbit', 'xml', 'point']);

/** Whether `text.types` names this type, so that its values stay in PostgreSQL's text form. */
export const isText = ({ name }: ColumnType, config: Config) => config['text.types'].includes(name);

/**
 * Returns the codec for a type. A type without a schema of its own keeps PostgreSQL's text, unless `include.unknown.datatypes` is set.
 * Returns undefined if that key leaves the type out.
 */
export function createCodec(type: ColumnType, options: TypeOptions): Codec | undefined {
  const { config } = options;
  if (type.isNested || isText(type, config)) return STRING;
  const known = type.element === undefined ? scalarCodec(type, options) : arrayCodec(type, type.element, options);
  if (known !== undefined) return known;
  const asBytes = config['include.unknown.datatypes'];
  if (asBytes === undefined) return STRING;
  return asBytes ? binaryCodec(config, (text) => Buffer.from(text)) : undefined;
}

function scalarCodec({ name, modifier, labels }: ColumnType, { config, moneyScale }: TypeOptions): Codec | undefined {
  if (labels !== undefined) return textual(logical('string', 'data.Enum', { parameters: { allowed: labels.join() } }));
  switch (name) {
    case 'numeric':
      return numericCodec(config['decimal.handling.mode'], modifier);
    case 'money':
      return moneyCodec(config['decimal.handling.mode'], config['money.fraction.digits'] ?? Math.max(2, moneyScale), moneyScale);
    case 'date':
      return dateCodec(config['time.precision.mode']);
    case 'time':
      return timeCodec(config['time.precision.mode'], modifier);
    case 'timestamp':
      return timestampCodec(config['time.precision.mode'], modifier);
    case 'timestamptz':
      return zonedTimestampCodec(modifier);
    case 'interval':
      return intervalCodec(config['interval.handling.mode'] ?? 'string');
    case 'bytea':
      return binaryCodec(config, (text) => Buffer.from(text.slice(2), 'hex'));
    case 'bit':
      return modifier < 0 ? STRING : bitsCodec(modifier);
    case 'hstore':
      return hstoreCodec(config['hstore.handling.mode']);
    default:
      return FIXED.get(name);
  }
}

function arrayCodec({ name, delimiter }: ColumnType, element: ColumnType, options: TypeOptions): Codec | undefined {
  const { config } = options;
  const codec = createCodec(element, options);
  const isUnknown = config['include.unknown.datatypes'] !== undefined && NO_ARRAYS.has(element.name) && !isText(element, config);
  if (codec === undefined || isUnknown) return undefined;
  const readElement = (text: string | null) => (text === null ? null : codec.read(text));
  return {
    schema: { type: 'array', items: { ...codec.schema, optional: true } },
    zero: '{}',
    read: (text) => parseArray(text, delimiter, name).map(readElement),
  };
}

function binaryCodec(config: Config, bytesOf: (text: string) => Buffer): Codec {
  const { schema, encode } = binaryForm(config['binary.handling.mode']);
  return { schema, zero: '', read: (text) => encode(bytesOf(text)) };
}

/** The codec for bit(n), which becomes the bytes of a little-endian number without leading zeros. bit(1) becomes a boolean. */
function bitsCodec(length: number): Codec {
  if (length === 1) return { schema: { type: 'boolean' }, zero: '0', read: (text) => text === '1' };
  const read = (text: string) => {
    const bits = text.replace(/^0+/, '');
    const byteAt = (_: unknown, at: number) => Number.parseInt(bits.substring(bits.length - 8 * at - 8, bits.length - 8 * at), 2);
    return Uint8Array.from({ length: Math.ceil(bits.length / 8) }, byteAt);
  };
  return { schema: logical('bytes', 'data.Bits', { parameters: { length: String(length) } }), zero: '0', read };
}

function hstoreCodec(mode: Config['hstore.handling.mode']): Codec {
  if (mode === 'map') return { schema: { type: 'map', keys: STRING.schema, values: optional('string') }, zero: '', read: parseHstore };
  return { schema: JSON_TEXT.schema, zero: '', read: (text) => JSON.stringify(Object.fromEntries(parseHstore(text))) };
}

/** Reads `{1:0.5,3:2}/5`. */
function readSparseVector(text: string): Value {
  const dimensions = Number(text.slice(text.indexOf('/') + 1));
  if (dimensions >= 2 ** 15) throw new UnfitValueError('a vector with more than 32,767 dimensions. Name the type in text.types.');
  return { dimensions, vector: new Map(Array.from(text.matchAll(/(\d+):([^,}]+)/g), ([, at, value]) => [Number(at), Number(value)])) };
}

/**
 * Returns the placeholder that a record carries for a TOAST value (a large value that PostgreSQL does not send again if it is unchanged).
 * Returns undefined if the configuration asks for none, or the column's schema cannot represent it.
 */
export function placeholderOf(type: ColumnType, schema: Schema, config: Config): Value | undefined {
  const given = config['unavailable.value.placeholder'];
  if (given === undefined) return undefined;
  const bytes = given.startsWith('hex:') ? Buffer.from(given.slice(4), 'hex') : Buffer.from(given);
  const text = bytes.toString();
  if (isText(type, config)) return text;
  if (schema.items !== undefined) {
    if (/^(?:int\d+|float|double)$/.test(schema.items.type)) return [...Int8Array.from(bytes)];
    const element = type.element && placeholderOf(type.element, schema.items, config);
    return element === undefined ? undefined : [element];
  }
  if (type.name === 'hstore') return schema.type === 'map' ? new Map([[text, text]]) : JSON.stringify({ [text]: text });
  if (type.name === 'uuid') return nameUuidOf(bytes);
  if (schema.type === 'string') return text;
  return schema.type === 'bytes' && type.name !== 'numeric' && type.name !== 'money' ? bytes : undefined;
}
