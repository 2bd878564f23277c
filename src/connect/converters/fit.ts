/** What all converters ask of Connect's data: whether a value fits its schema, and what to say if it does not. */

import { formatValue } from '../../base/format-value.ts';
import { isMap, isPlainObject } from '../../base/realms.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { Decimal, MAX_DIGITS } from '../../values/decimal.ts';
import { mismatch, refuse } from '../../values/refusals.ts';
import { LOGICAL, type Schema, type SchemaType, type Struct, type Value } from '../api/record.ts';
import { invalidRecord } from '../api/safe-cause.ts';

export type Kind = SchemaType | keyof typeof LOGICAL;

/** Returns the logical type if the schema has one, and otherwise its type. */
export function kindOf({ type, name }: Schema): Kind {
  if (type === 'bytes' && name === LOGICAL.decimal) return 'decimal';
  if (type === 'int64' && name === LOGICAL.timestamp) return 'timestamp';
  if (type === 'int32' && name === LOGICAL.date) return 'date';
  return type === 'int32' && name === LOGICAL.time ? 'time' : type;
}

/** Returns the error to throw to the task. */
export function dataError(thrown: unknown): unknown {
  return thrown instanceof Mismatch ? invalidRecord`The value does not fit its schema: ${thrown.message}` : thrown;
}

export function isStruct(value: unknown): value is Struct {
  return isPlainObject(value);
}

export function mapOf(value: Value): ReadonlyMap<Value, Value> {
  return isMap(value) ? value : refuse('a Map', value);
}

/** A missing field is null, also if it is called `constructor`. */
export function fieldOf(struct: Struct, name: string): Value {
  return Object.hasOwn(struct, name) ? (struct[name] ?? null) : null;
}

/** Guards a function that is given `struct[name]`, which every object inherits for some names. */
export function ownOnly<Result>(name: string, convert: (value: Value) => Result): (value: Value) => Result {
  if (!(name in Object.prototype)) return convert;
  return (value) => convert(typeof value === 'function' || (value as unknown) === Object.prototype ? null : value);
}

/** It may be negative. */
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
