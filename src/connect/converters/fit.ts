/** Checks that Connect's values fit their schemas, for all converters. */

import { formatValue } from '../../base/format-value.ts';
import { isMap, isPlainObject } from '../../base/realms.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { Decimal, MAX_DIGITS } from '../../values/decimal.ts';
import { mismatch, refuse } from '../../values/refusals.ts';
import { LOGICAL, type Schema, type SchemaType, type Struct, type Value } from '../api/record.ts';
import { invalidRecord } from '../api/safe-cause.ts';

/** A Connect schema's type, or one of its logical types, such as `decimal` or `date`. */
export type Kind = SchemaType | keyof typeof LOGICAL;

/** Returns the logical type if the schema has one, and otherwise its type. */
export function kindOf({ type, name }: Schema): Kind {
  if (type === 'bytes' && name === LOGICAL.decimal) return 'decimal';
  if (type === 'int64' && name === LOGICAL.timestamp) return 'timestamp';
  if (type === 'int32' && name === LOGICAL.date) return 'date';
  return type === 'int32' && name === LOGICAL.time ? 'time' : type;
}

/** Converts a `Mismatch` to a `DataError`. Other errors are returned as they are. */
export function dataError(thrown: unknown): unknown {
  return thrown instanceof Mismatch ? invalidRecord`The value does not fit its schema: ${thrown.message}` : thrown;
}

export function isStruct(value: unknown): value is Struct {
  return isPlainObject(value);
}

export function mapOf(value: Value): ReadonlyMap<Value, Value> {
  return isMap(value) ? value : refuse('a Map', value);
}

/** Returns a struct's own field, or null if it is missing. Inherited properties such as `constructor` count as missing. */
export function fieldOf(struct: Struct, name: string): Value {
  return Object.hasOwn(struct, name) ? (struct[name] ?? null) : null;
}

/** Wraps a converter of `struct[name]`, so that it gets null instead of an inherited property such as `constructor`. */
export function ownOnly<Result>(name: string, convert: (value: Value) => Result): (value: Value) => Result {
  if (!(name in Object.prototype)) return convert;
  return (value) => convert(typeof value === 'function' || (value as unknown) === Object.prototype ? null : value);
}

/**
 * Wraps the writer of a field, so that it gets the schema's default if a required field is missing. A null is a value of its own, and gets
 * the default only if `replacesNull` is true.
 */
export function withDefault<Result>(schema: Schema, replacesNull: boolean, write: (value: Value) => Result): (value: Value) => Result {
  const fallback = schema.default ?? null;
  if (fallback === null) return write;
  if (replacesNull) return (value) => write(value ?? fallback);
  return schema.optional ? write : (value) => write(value === undefined ? fallback : value);
}

/** Returns a decimal schema's scale, which may be negative. */
export function scaleOf({ parameters }: Schema): number {
  const text = parameters?.['scale'];
  if (/^[+-]?\d+$/.test(text ?? '') && Math.abs(Number(text)) <= MAX_DIGITS) return Number(text);
  throw new Mismatch(`a decimal's schema needs the parameter scale, up to ${MAX_DIGITS}, not ${formatValue(text)}`);
}

/** Returns the unscaled value in two's complement, in at least `size` bytes. */
export function decimalBytes(value: Value, scale: number, size = 1): Uint8Array {
  if (!(value instanceof Decimal)) throw mismatch('a decimal', value);
  const scaled = value.withScale(scale);
  if (scaled === undefined) throw new Mismatch(`the decimal has more digits than the scale ${scale} of its schema allows`);
  return scaled.toBytes(size);
}
