/** Debezium's schema and value for each of MySQL's types. */

import { Decimal, type Schema, type Value } from 'flotilla/connect';
import { binaryForm } from '../../common/debezium/binary.ts';
import { type Codec, fieldsOf, type Int64, int64, logical, optional } from '../../common/debezium/codec.ts';
import { decimalCodec, decimalSchema } from '../../common/debezium/decimals.ts';
import type { Config } from '../config.ts';
import { type Column, type DataType, isBoolean } from '../ddl/index.ts';
import { addressText } from './addresses.ts';
import type { Alteration, OnAltered } from './alteration.ts';
import { type Cell, isAddress, isBinary, isShape } from './cell.ts';
import { datedCodec, durationCodec } from './times.ts';

/** The Connect schema for a MySQL column, and the function that converts the column's non-null values to it. */
export type CellCodec = Codec<NonNullable<Cell>>;

const NEGATIVE: Alteration = {
  cause: 'is 2^63 or more, and became negative.',
  remedy: 'Remove bigint.unsigned.handling.mode, and resync the table.',
};
const TRUTH: Alteration = {
  cause: 'is neither 0 nor 1, and became true.',
  remedy: 'Declare the column as TINYINT.',
  refusal: 'a BOOLEAN that is neither 0 nor 1.',
};

/** For each integer type, the schema type if it is signed, and if it is unsigned. */
const INTEGERS: Partial<Record<DataType, readonly [Schema['type'], Schema['type']]>> = {
  tinyint: ['int8', 'int16'],
  smallint: ['int16', 'int32'],
  mediumint: ['int32', 'int32'],
  int: ['int32', 'int64'],
  bigint: ['int64', 'int64'],
};
const STRING: Schema = { type: 'string' };
const DOUBLE: Schema = { type: 'double' };
const POINT = logical('struct', 'data.geometry.Point', {
  doc: 'Geometry (POINT)',
  fields: fieldsOf({ x: DOUBLE, y: DOUBLE, wkb: optional('bytes'), srid: optional('int32') }),
});
const GEOMETRY = logical('struct', 'data.geometry.Geometry', {
  doc: 'Geometry',
  // As in Debezium, the schema is optional even for a NOT NULL column.
  optional: true,
  version: 2,
  fields: fieldsOf({ wkb: { type: 'bytes' }, srid: optional('int32'), extensions: { ...optional('map'), keys: STRING, values: STRING } }),
});
const NO_BYTES = Buffer.alloc(0);

/** Builds a codec. `Input` is the form that cell.ts specifies for the column's type. */
const codec = <Input extends Cell>(schema: Schema, zero: Input, read: (cell: Input) => Value) => ({ schema, zero, read }) as CellCodec;
const same = (schema: Schema, zero: NonNullable<Cell>) => codec(schema, zero, (cell) => cell);

/** Returns the codec for a column. Its `read` returns null for a date that does not exist, such as 0000-00-00. */
export function createCodec(column: Column, config: Config, onAltered: OnAltered): CellCodec {
  const { type, length = 0, scale, labels = [] } = column;
  if (INTEGERS[type] !== undefined) return integerCodec(column, config, onAltered);
  if (isShape(type)) return codec(type === 'point' ? POINT : GEOMETRY, NO_BYTES, type === 'point' ? pointOf : geometryOf);
  if (isAddress(type))
    return codec(type === 'uuid' ? logical('string', 'data.Uuid') : STRING, NO_BYTES, (bytes) => addressText(type, bytes));
  if (isBinary(type)) {
    const { schema, encode } = binaryForm(config['binary.handling.mode']);
    return codec(schema, NO_BYTES, encode);
  }
  switch (type) {
    case 'decimal':
      return fixedCodec(config, length, scale ?? 0) as CellCodec;
    case 'float':
      return same({ type: scale === undefined ? 'float' : 'double' }, 0);
    case 'double':
      return same(DOUBLE, 0);
    case 'bit':
      if (length === 1) return codec({ type: 'boolean' }, NO_BYTES, (bytes) => bytes[0] === 1);
      return codec(logical('bytes', 'data.Bits', { parameters: { length: String(length) } }), NO_BYTES, (bytes) => bytes.toReversed());
    case 'year':
      return same(logical('int32', 'time.Year'), 0);
    case 'time':
      return durationCodec(config) as CellCodec;
    case 'date':
    case 'datetime':
    case 'timestamp':
      return datedCodec(column, config, onAltered) as CellCodec;
    case 'enum':
    case 'set': {
      const allowed = labels.map((label) => label.replace(/[\\,]/g, '\\$&')).join();
      return same(logical('string', type === 'enum' ? 'data.Enum' : 'data.EnumSet', { parameters: { allowed } }), '');
    }
    case 'vector':
      return codec(logical('array', 'data.FloatVector', { items: { type: 'float' } }), NO_BYTES, floatsOf);
    default:
      return column.declaredType === 'JSON' ? same(logical('string', 'data.Json'), '{}') : same(STRING, '');
  }
}

/** The codec for DECIMAL. The server's text always has exactly `scale` fraction digits, so it needs no general parsing or rounding. */
function fixedCodec({ 'decimal.handling.mode': mode }: Config, precision: number, scale: number): Codec {
  const general = decimalCodec(mode, { precision, scale });
  if (mode === 'double') return general;
  return { ...general, read: mode === 'string' ? (text) => text : (text) => new Decimal(BigInt(text.replace('.', '')), scale) };
}

function integerCodec(column: Column, config: Config, onAltered: OnAltered): CellCodec {
  const { type, unsigned } = column;
  if (isBoolean(column))
    return codec<number>({ type: 'boolean' }, 0, (number) => {
      if (number !== 0 && number !== 1) onAltered(TRUTH);
      return number !== 0;
    });
  if (type !== 'bigint' || !unsigned) return same({ type: INTEGERS[type]?.[unsigned ? 1 : 0] ?? 'int64' }, 0);
  if (config['bigint.unsigned.handling.mode'] !== 'long')
    return codec<Int64>(decimalSchema(0, { 'connect.decimal.precision': '20' }), 0, (number) => new Decimal(BigInt(number), 0));
  return codec<Int64>({ type: 'int64' }, 0, (number) => {
    if (typeof number === 'number' || number < 2n ** 63n) return number;
    onAltered(NEGATIVE);
    return int64(BigInt.asIntN(64, number));
  });
}

/**
 * Converts a geometry, which MySQL stores as its SRID followed by well-known binary (WKB). The bytes are empty in the existing rows of a
 * table to which a NOT NULL geometry column was added.
 */
function geometryOf(bytes: Buffer) {
  return { wkb: bytes.subarray(4), srid: (bytes.length >= 4 && bytes.readUInt32LE(0)) || null, extensions: null };
}

function pointOf(bytes: Buffer) {
  const { wkb, srid } = geometryOf(bytes);
  const coordinate = (at: number) => (wkb.length < 21 ? 0 : wkb[0] === 1 ? wkb.readDoubleLE(at) : wkb.readDoubleBE(at));
  return { x: coordinate(5), y: coordinate(13), wkb, srid };
}

function floatsOf(bytes: Buffer): number[] {
  return Array.from({ length: bytes.length >> 2 }, (_, index) => bytes.readFloatLE(4 * index));
}
