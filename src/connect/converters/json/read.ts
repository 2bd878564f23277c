/** Reads parsed JSON by one of Connect's schemas. Kafka turns a value of the wrong type into 0, false or null. Here it is refused. */
import { fromLenientBase64 } from '../../../base/base64.ts';
import { messageOf } from '../../../base/errors.ts';
import { isObject } from '../../../base/json/exact.ts';
import { JsonNumber } from '../../../base/json/tree.ts';
import { Decimal } from '../../../values/decimal.ts';
import { decimalOfBytes, mapItems, refuse } from '../../../values/refusals.ts';
import { BITS, isInteger } from '../../../values/scalars.ts';
import { structMapper } from '../../../values/structs.ts';
import { int64Of } from '../../../values/types.ts';
import type { Schema, Value } from '../../api/record.ts';
import { kindOf, ownOnly, scaleOf } from '../fit.ts';

/** Converts JSON, as `parseExact` returns it, to a value. Throws a `Mismatch` if it does not fit. */
export type Read = (json: unknown) => Value;

/** Options for reading JSON. A missing field gets its schema's default. If `replacesNull` is true, so does a null. */
export interface ReadStyle {
  readonly replacesNull: boolean;
  /**
   * Overrides how some schemas are read, such as Confluent's unions. Returns undefined for the standard reader. The result need not handle
   * null.
   */
  readonly special?: (schema: Schema, style: ReadStyle) => Read | undefined;
}

const NOT_FINITE = new Set<unknown>(['NaN', 'Infinity', '-Infinity']);

export function jsonReader(schema: Schema | undefined, style: ReadStyle): Read {
  if (schema === undefined) return (json) => (json ?? null) as Value;
  const read = style.special?.(schema, style) ?? requiredReader(schema, style);
  const fallback = schema.default ?? null;
  if (fallback === null && !schema.optional) return read;
  if (fallback === null || style.replacesNull) return (json) => (json === null || json === undefined ? fallback : read(json));
  return (json) => {
    if (json === undefined) return fallback;
    return json === null && schema.optional ? null : read(json);
  };
}

function requiredReader(schema: Schema, style: ReadStyle): Read {
  const { type, fields = [] } = schema;
  if (kindOf(schema) === 'decimal') return decimalReader(scaleOf(schema));
  switch (type) {
    case 'boolean':
      return (json) => (typeof json === 'boolean' ? json : refuse('a boolean', json));
    case 'string':
      return (json) => (typeof json === 'string' ? json : refuse('a string', json));
    case 'float':
      return (json) => Math.fround(doubleOf(json));
    case 'double':
      return doubleOf;
    case 'bytes':
      return bytesOf;
    case 'array': {
      const item = jsonReader(schema.items, style);
      return (json) => (Array.isArray(json) ? mapItems(json, item) : refuse('an array', json));
    }
    case 'map':
      return mapReader(schema, style);
    case 'struct': {
      const readers = fields.map((field) => ownOnly(field.name, jsonReader(field.schema, style)));
      const read = structMapper(
        fields.map(({ name }) => name),
        readers,
      );
      return (json) => (isObject(json) ? read(json) : refuse('an object', json));
    }
    default: {
      const bits = BITS[type];
      return (json) => {
        if (typeof json === 'number' && isInteger(json, bits)) return json + 0;
        const big = json instanceof JsonNumber ? Decimal.parse(json.text)?.withScale(0)?.unscaled : undefined;
        return big !== undefined && isInteger(big, bits) ? int64Of(big) : refuse(`an ${type}`, json);
      };
    }
  }
}

function doubleOf(json: unknown): number {
  if (typeof json === 'number') return json;
  return json instanceof JsonNumber ? Number(json.text) : NOT_FINITE.has(json) ? Number(json) : refuse('a number', json);
}

function bytesOf(json: unknown): Uint8Array {
  return (typeof json === 'string' ? fromLenientBase64(json) : undefined) ?? refuse('bytes in base64', json);
}

/** Reads a decimal from base64 or from a number. As in Kafka, a number with more digits than the schema's scale keeps them. */
function decimalReader(scale: number): Read {
  return (json) => {
    if (typeof json === 'string') return decimalOfBytes(bytesOf(json), scale);
    const digits = json instanceof JsonNumber ? json.text : typeof json === 'number' ? String(json) : '';
    const decimal = Decimal.parse(digits) ?? refuse('a decimal', json);
    return decimal.withScale(Math.max(scale, 0)) ?? decimal;
  };
}

function mapReader({ keys, values }: Schema, style: ReadStyle): Read {
  const key = jsonReader(keys, style);
  const item = jsonReader(values, style);
  const entry = (pair: unknown): [Value, Value] =>
    Array.isArray(pair) && pair.length === 2 ? [key(pair[0]), item(pair[1])] : refuse('a pair of a key and a value', pair);
  return (json) => {
    if (keys?.type === 'string' && isObject(json)) return new Map(mapItems(Object.entries(json), entry));
    return Array.isArray(json) ? new Map(mapItems(json, entry)) : refuse(keys?.type === 'string' ? 'an object' : 'a list of pairs', json);
  };
}

/** Says why a record could not be parsed, without quoting it. */
export function whyNotJson(error: unknown): string {
  return /nested deeper/.test(messageOf(error)) ? 'nested too deeply' : 'not JSON in UTF-8';
}
