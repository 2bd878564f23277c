/** The text that Java's `toString` gives for Connect's data. */

import { JsonNumber } from '../../base/json/tree.ts';
import { isDate, isMap } from '../../base/realms.ts';
import { decimalText, doubleText, floatText } from '../../java/numbers.ts';
import { MAX_DEPTH } from '../../schema/types.ts';
import { Decimal } from '../../values/decimal.ts';
import { tooDeep } from '../../values/errors.ts';
import { instantOf } from '../../values/refusals.ts';
import type { Schema, Struct, Value } from '../api/record.ts';
import { dataError, fieldOf, kindOf } from './fit.ts';

/**
 * Returns what Java's `toString` gives: `Struct{a=1,b=x}` for a struct, `{a=1, b=x}` for a map or an object without a schema, `[1, 2]`
 * for a list, and `null`. Times are in UTC. Bytes are base64, where Java prints the array's address.
 * @throws DataError if the value is nested too deeply
 */
export function javaText(schema: Schema | undefined, value: Value): string {
  try {
    return textOf(schema, value, 0);
  } catch (error) {
    throw dataError(error);
  }
}

function textOf(schema: Schema | undefined, value: Value, depth: number): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return isTemporal(schema) ? dateText(instantOf(kindOf(schema), value)) : numberText(schema, value);
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  if (value instanceof JsonNumber) return value.text;
  if (value instanceof Decimal) return decimalText(value);
  if (value instanceof Uint8Array) return value.toBase64();
  if (isDate(value)) return dateText(instantOf('timestamp', value.getTime()));
  if (depth >= MAX_DEPTH) throw tooDeep();
  const inner = (each: Schema | undefined, item: Value) => textOf(each, item, depth + 1);
  if (Array.isArray(value)) return `[${value.map((item) => inner(schema?.items, item)).join(', ')}]`;
  if (schema?.fields !== undefined) {
    const set = schema.fields.filter(({ name }) => fieldOf(value as Struct, name) !== null);
    return `Struct{${set.map((field) => `${field.name}=${inner(field.schema, fieldOf(value as Struct, field.name))}`).join(',')}}`;
  }
  const entries: [Value, Value][] = isMap(value) ? [...value] : Object.entries(value);
  return `{${entries.map(([key, item]) => `${inner(schema?.keys, key)}=${inner(schema?.values, item)}`).join(', ')}}`;
}

export function isTemporal(schema: Schema | undefined): schema is Schema {
  const kind = schema && kindOf(schema);
  return kind === 'date' || kind === 'time' || kind === 'timestamp';
}

/** Formats a number as Java does. Without a schema, a whole number is formatted as a long. */
export function numberText(schema: Schema | undefined, value: number): string {
  if (schema?.type === 'float') return floatText(value);
  return schema?.type !== 'double' && Number.isSafeInteger(value) ? String(value) : doubleText(value);
}

function dateText(date: Date): string {
  const [weekday = '', day, month, year, clock] = date.toUTCString().split(' ');
  return `${weekday.slice(0, 3)} ${month} ${day} ${clock} UTC ${Number(year)}`;
}
