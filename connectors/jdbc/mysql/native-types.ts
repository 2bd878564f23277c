/** MySQL's column types for decimals, text and bytes, and for Debezium's bits, years, geometries and vectors. */
import { DataError, type Schema, type Struct, type Value } from 'flotilla/connect';
import { BITS, bitLengthOf, plainWkbOf } from '../sink/debezium.ts';

const MAX_BITS = 64;
const MAX_DIGITS = 65;
export const MAX_SCALE = 30;
const SHAPE = /^io\.debezium\.data\.geometry\.(?:Geometry|Geography|Point)$/;

export function decimalTypeOf(scale: number): string {
  return `DECIMAL(${MAX_DIGITS}, ${Math.min(MAX_SCALE, Math.max(0, scale))})`;
}

export function textTypeOf(isKey: boolean, isMariaDb: boolean): string {
  if (!isKey) return 'LONGTEXT CHARACTER SET utf8mb4';
  // Text keys get a binary collation. The default one would treat keys as equal that differ in case, accents or trailing spaces.
  return `VARCHAR(255) CHARACTER SET utf8mb4 COLLATE ${isMariaDb ? 'utf8mb4_nopad_bin' : 'utf8mb4_0900_bin'}`;
}

export function bytesTypeOf(isKey: boolean): string {
  return isKey ? 'VARBINARY(1020)' : 'LONGBLOB';
}

/**
 * Returns the MySQL column type for a Debezium bits, year or geometry schema, and the PostgreSQL type name by which its values are
 * formatted. Returns undefined for any other schema.
 */
export function nativeColumnOf(schema: Schema | undefined): readonly [string, string] | undefined {
  const bits = schema?.name === BITS ? bitLengthOf(schema) : undefined;
  if (bits !== undefined && bits <= MAX_BITS) return [`BIT(${bits})`, 'int8'];
  if (schema?.name === 'io.debezium.time.Year') return ['YEAR', 'int8'];
  return SHAPE.test(schema?.name ?? '') ? ['GEOMETRY', 'bytea'] : undefined;
}

/**
 * Encodes a geometry or a vector in MySQL's storage format. A geometry is its SRID followed by its well-known binary (WKB), and a vector is
 * a series of floats. All numbers are little-endian. Returns undefined for any other value.
 * @throws DataError
 */
export function storedBytesOf(value: Value): Uint8Array | undefined {
  if (Array.isArray(value)) {
    if (!value.every((each) => typeof each === 'number')) return undefined;
    const bytes = Buffer.alloc(4 * value.length);
    for (const [at, each] of value.entries()) bytes.writeFloatLE(each, 4 * at);
    return bytes;
  }
  if (typeof value !== 'object' || value === null || !('wkb' in value)) return undefined;
  const { extensions } = value as Struct;
  const closed = extensions instanceof Map ? extensions.get('closed') : (extensions as Struct | null | undefined)?.['closed'];
  if (closed === 'true')
    throw new DataError("MySQL's geometries cannot say that a path is closed. Capture it as text, with text.types=path.");
  const srid = Buffer.alloc(4);
  srid.writeUInt32LE(Number((value as Struct)['srid'] ?? 0) >>> 0);
  return Buffer.concat([srid, plainWkbOf(value as Struct)]);
}
