/** Decides whether a column's new definition leaves the field of every existing row as it was. */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config.ts';
import { type Column, capacityOf, type DataType } from '../ddl/index.ts';
import { isDated } from '../types/cell.ts';
import { createCodec } from '../types/codecs.ts';
import { convertDefault } from '../types/defaults.ts';

const INTEGER_BITS: Partial<Record<DataType, number>> = { tinyint: 8, smallint: 16, mediumint: 24, int: 32, bigint: 64 };

const schemaOf = (column: Column, config: Config) => createCodec(column, config, () => {}).schema;

/** Whether a new column is NULL in all existing rows, which is what a copy has for a field that their records lack. */
export function startsAsNull(column: Column): boolean {
  return column.nullable && column.default === undefined && !column.generated && !column.autoIncrement && !column.onUpdate;
}

/** Whether every value of the column `before` gives the same field in a record after the column has become `after`. */
export function keepsValues(before: Column, after: Column, config: Config): boolean {
  // The server replaces NULL with a value in a required column, and numbers the zeros in a new AUTO_INCREMENT column.
  if ((before.nullable && !after.nullable) || (!before.autoIncrement && after.autoIncrement)) return false;
  if (before.generated !== after.generated || before.period !== after.period) return false;
  // A date such as 0000-00-00 becomes null in a nullable column, and the default in a required one.
  if (isDated(before.type) && before.nullable !== after.nullable) return false;
  if (isDated(before.type) && !isDeepStrictEqual(convertDefault(before, config), convertDefault(after, config))) return false;
  return holdsAllValues(before, after) && hasSameEncoding(before, after, config);
}

/**
 * Whether a column of the key gives the same bytes as before. A converter may write the schema into the key, so unlike a value's schema, it
 * must not even get wider.
 */
export function keepsKeySchema(before: Column, after: Column, config: Config): boolean {
  const describe = (column: Column) => [schemaOf(column, config), column.nullable, convertDefault(column, config)];
  return isDeepStrictEqual(describe(before), describe(after));
}

/** Whether the server can store each value of `before` in `after` without rounding, cutting, padding or converting it. */
function holdsAllValues(before: Column, after: Column): boolean {
  if (!before.unsigned && after.unsigned) return false;
  const oldBits = INTEGER_BITS[before.type];
  const newBits = INTEGER_BITS[after.type];
  if (oldBits !== undefined && newBits !== undefined) return before.unsigned === after.unsigned ? newBits >= oldBits : newBits > oldBits;
  const hasSameCharacters = before.charset === after.charset || (before.charset === 'utf8mb3' && after.charset === 'utf8mb4');
  if (!hasSameCharacters) return false;
  if (capacityOf(before) !== undefined) return holdsAllStrings(before, after);
  if (before.type !== after.type || before.scale !== after.scale) return false;
  if (before.type === 'decimal') return (after.length ?? 0) >= (before.length ?? 0);
  if (before.labels !== undefined) return before.labels.every((label, at) => after.labels?.[at] === label);
  return before.length === after.length;
}

function holdsAllStrings(before: Column, after: Column): boolean {
  // BINARY is padded to its length, and CHAR drops trailing spaces.
  if (before.type === 'binary' || after.type === 'binary') return before.type === after.type && before.length === after.length;
  if ((before.type === 'char') !== (after.type === 'char')) return false;
  // A declared length counts characters, and the size of a TEXT or a BLOB counts bytes.
  if (after.length !== undefined) return before.length !== undefined && after.length >= before.length;
  return (capacityOf(after) ?? 0) >= (capacityOf(before) ?? Infinity);
}

/**
 * Whether records write an equal value in the same way. For example, BOOLEAN and TINYINT are one type to the server, but not to records.
 */
function hasSameEncoding(before: Column, after: Column, config: Config): boolean {
  const encodingOf = (column: Column) => {
    const { type, name } = schemaOf(column, config);
    return [type.replace(/^int\d+$/, 'int'), name];
  };
  return isDeepStrictEqual(encodingOf(before), encodingOf(after));
}
