/** Which types widen to which: INTEGER, BIGINT, DECIMAL, NUMERIC, DOUBLE, and DATE to TIMESTAMP, also inside containers. */

import { MAX_DIGITS } from '../../values/decimal.ts';
import { commonNative } from '../collations/rules.ts';
import {
  arrayOf,
  type DecimalType,
  DOUBLE,
  decimalOf,
  heldTime,
  ISO_TIMESTAMP,
  isGuessedJson,
  isLocalTime,
  isReal,
  isSameType,
  mapOf,
  NUMERIC,
  REAL,
  type SqlType,
  STRING,
  type StructType,
  structOf,
} from '../types.ts';
import { castOf, fieldTypes } from './casts.ts';

const INTEGER_AS_DECIMAL = decimalOf(10, 0);
const BIGINT_AS_DECIMAL = decimalOf(19, 0);

/** Returns the DECIMAL type that holds every value of an INTEGER, BIGINT or DECIMAL type. Returns undefined for other types. */
export function asDecimal(type: SqlType): DecimalType | undefined {
  if (type.kind === 'DECIMAL') return type;
  return type.kind === 'INTEGER' ? INTEGER_AS_DECIMAL : type.kind === 'BIGINT' ? BIGINT_AS_DECIMAL : undefined;
}

export function wholeDigits({ precision, scale }: DecimalType): number {
  return precision - scale;
}

export function isNumeric(type: SqlType): boolean {
  return type.kind === 'DOUBLE' || type.kind === 'NUMERIC' || asDecimal(type) !== undefined;
}

export function isWhole({ kind }: SqlType): boolean {
  return kind === 'INTEGER' || kind === 'BIGINT';
}

export function isTemporal({ kind }: SqlType): boolean {
  return kind === 'DATE' || kind === 'TIME' || kind === 'TIMESTAMP';
}

/** Whether one scalar type widens to another. */
export function scalarWidens(from: SqlType, to: SqlType): boolean {
  const common = commonType(from, to);
  return common !== undefined && isSameType(common, to);
}

/** Returns the narrowest type that both widen to, if there is one. Two structs give a struct with the fields of both. */
export function commonType(a: SqlType, b: SqlType): SqlType | undefined {
  return unify(a, b, true);
}

/** Like {@link commonType}, but structs must have the same names for their fields. */
export function sharedType(a: SqlType, b: SqlType): SqlType | undefined {
  return unify(a, b, false);
}

function unify(a: SqlType, b: SqlType, mergesFields: boolean): SqlType | undefined {
  if (a === b || b.kind === 'NULL') return a;
  if (a.kind === 'NULL') return b;
  if (a.kind === 'STRUCT' && b.kind === 'STRUCT') return unifyStructs(a, b, mergesFields);
  if (a.kind === 'ARRAY' && b.kind === 'ARRAY') {
    const element = unify(a.element, b.element, mergesFields);
    return element && arrayOf(element);
  }
  if (a.kind === 'MAP' && b.kind === 'MAP') {
    const key = unify(a.key, b.key, mergesFields);
    const value = unify(a.value, b.value, mergesFields);
    return key && value && mapOf(key, value);
  }
  if (isNumeric(a) && isNumeric(b)) return unifyNumbers(a, b);
  if (a.kind === 'JSON' || b.kind === 'JSON') return a.kind === 'JSON' ? unifyWithJson(a, b) : unifyWithJson(b, a);
  if (a.kind === 'STRING' && b.kind === 'STRING' && (a.native ?? b.native))
    return { kind: 'STRING', native: commonNative(a.native, b.native) };
  if (a.kind === 'STRING' && b.kind === 'STRING') return a.holds === b.holds ? a : a.holds && b.holds ? ISO_TIMESTAMP : STRING;
  return unifyTimes(heldTime(a) ?? a, heldTime(b) ?? b) ?? (a.kind === b.kind ? a : undefined);
}

/**
 * Returns the common type of JSON and another type, which is usually that other type. A real JSON value cannot become a STRING, because its
 * strings would keep their quotes. A field that is JSON only because its type could not be inferred can, because its conversion to text
 * removes the quotes.
 */
function unifyWithJson(json: SqlType, other: SqlType): SqlType | undefined {
  if (other.kind === 'JSON') return isGuessedJson(json) ? other : json;
  if (isNumeric(other)) return unifyNumbers(NUMERIC, other);
  return other.kind === 'BOOLEAN' || (isGuessedJson(json) && castOf(json, other) !== undefined) ? other : undefined;
}

function unifyTimes(a: SqlType, b: SqlType): SqlType | undefined {
  if (![a, b].every(({ kind }) => kind === 'DATE' || kind === 'TIMESTAMP')) return undefined;
  return a.kind === 'DATE' || (isLocalTime(a) && b.kind === 'TIMESTAMP') ? b : a;
}

function unifyNumbers(a: SqlType, b: SqlType): SqlType | undefined {
  const floats = [a, b].filter(({ kind }) => kind === 'DOUBLE');
  if (floats.length > 0) return floats.every(isReal) ? REAL : DOUBLE;
  const one = asDecimal(a);
  const other = asDecimal(b);
  if (one === undefined || other === undefined) return NUMERIC;
  if (a.kind !== 'DECIMAL' && b.kind !== 'DECIMAL') return a.kind === 'BIGINT' ? a : b;
  const scale = Math.max(one.scale, other.scale);
  const precision = Math.max(wholeDigits(one), wholeDigits(other)) + scale;
  return precision > MAX_DIGITS ? undefined : decimalOf(precision, scale);
}

function unifyStructs(a: StructType, b: StructType, mergesFields: boolean): SqlType | undefined {
  const fields = fieldTypes(a);
  for (const { name, type } of b.fields) {
    const common = unify(fields.get(name) ?? type, type, mergesFields);
    if (common === undefined) return undefined;
    fields.set(name, common);
  }
  if (!mergesFields && fields.size > Math.min(a.fields.length, b.fields.length)) return undefined;
  return structOf(Array.from(fields, ([name, type]) => ({ name, type })));
}
