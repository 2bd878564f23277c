/** The common representation of a column's value, whether it was read from the binlog or from a SELECT. */
import { type Int64, int64 } from '../../common/debezium/codec.ts';
import { quoted } from '../connection.ts';
import type { Column, DataType } from '../ddl/table.ts';

/**
 *   integers, YEAR           a number if it is safe, and otherwise a bigint
 *   FLOAT, DOUBLE            a number
 *   TIME                     microseconds
 *   BIT                      bytes, the highest first
 *   binary strings, shapes,
 *   VECTOR, UUID, INET       bytes, as they are stored
 *   all others               the text that SELECT gives in UTC
 */
export type Cell = null | number | bigint | string | Buffer;
/** A row's values, in the order of the table's columns. */
export type CellRow = readonly Cell[];

const SHAPES = ['geometry', 'point', 'linestring', 'polygon', 'multipoint', 'multilinestring', 'multipolygon', 'geometrycollection'];
const INTEGERS = ['tinyint', 'smallint', 'mediumint', 'int', 'bigint'];

export const isShape = (type: DataType) => SHAPES.includes(type);
export const isInteger = (type: DataType) => INTEGERS.includes(type);
export const isBinary = (type: DataType) => /binary|blob/.test(type);
export const isDated = (type: DataType) => type === 'date' || type === 'datetime' || type === 'timestamp';
export const isAddress = (type: DataType) => type === 'uuid' || type === 'inet4' || type === 'inet6';

export function isSameCell(a: Cell | undefined, b: Cell | undefined): boolean {
  return a === b || (Buffer.isBuffer(a) && Buffer.isBuffer(b) && a.equals(b));
}

/** Returns the SQL expression that selects a column without loss. For example, the server would print only six digits of a plain FLOAT. */
export function selectionOf({ name, type }: Column): string {
  if (isAddress(type)) return `CAST(${quoted(name)} AS BINARY(${type === 'inet4' ? 4 : 16}))`;
  return type === 'float' || type === 'double' ? `${quoted(name)} + 0e0` : quoted(name);
}

/** Returns the parser for the result of {@link selectionOf}. */
export function createTextReader({ type, zerofill }: Column): (bytes: Buffer) => Cell {
  if (isInteger(type) || type === 'year') return (bytes) => parseInteger(bytes.toString('latin1'));
  if (type === 'float' || type === 'double') return (bytes) => Number(bytes.toString('latin1'));
  if (type === 'time') return (bytes) => parseTimeMicros(bytes.toString('latin1'));
  if (type === 'decimal' && zerofill) return (bytes) => bytes.toString('latin1').replace(/^0+(?=\d)/, '');
  if (isBinary(type) || isShape(type) || isAddress(type) || type === 'bit' || type === 'vector') return (bytes) => bytes;
  return (bytes) => bytes.toString();
}

export function parseInteger(text: string): Int64 {
  return text.length < 16 ? Number(text) : int64(BigInt(text));
}

/** Parses a TIME, such as `-838:59:59.5`, to microseconds. */
export function parseTimeMicros(text: string): number {
  const [, sign, hours, minutes, seconds = 0, fraction = ''] = /^(-?)(\d+):(\d+)(?::(\d+))?(?:\.(\d{0,6}))?/.exec(text) ?? [];
  const micros = (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)) * 1e6 + Number(fraction.padEnd(6, '0'));
  return sign === '-' ? 0 - micros : micros;
}
