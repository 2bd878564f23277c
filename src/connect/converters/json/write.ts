/** Writes Connect's data as JSON text: as Kafka's JsonConverter does, or in the natural form that sinks use. */

import { byIdentity } from '../../../base/cache.ts';
import { JsonNumber } from '../../../base/json/tree.ts';
import { isDate, isMap } from '../../../base/realms.ts';
import { decimalText, doubleText, floatText } from '../../../java/numbers.ts';
import { MAX_DEPTH } from '../../../schema/types.ts';
import { Decimal } from '../../../values/decimal.ts';
import { tooDeep } from '../../../values/errors.ts';
import { instantOf, mapItems, refuse } from '../../../values/refusals.ts';
import { BITS, isInteger } from '../../../values/scalars.ts';
import { structWriter } from '../../../values/structs.ts';
import type { Struct as ModelStruct } from '../../../values/types.ts';
import type { Schema, Value } from '../../api/record.ts';
import { dataError, decimalBytes, isStruct, kindOf, ownOnly, scaleOf, withDefault } from '../fit.ts';

/**
 * How values are written as JSON. `hasNumericDecimals` writes decimals as numbers, and `replacesNull` writes a schema's default for a null.
 */
export interface JsonStyle {
  /**
   * If true, numbers and strings are written as JavaScript writes them, times as ISO 8601, and null is accepted for any schema. If false,
   * the output is that of Kafka's JsonConverter.
   */
  readonly isNatural: boolean;
  readonly hasNumericDecimals: boolean;
  readonly replacesNull: boolean;
  /**
   * Overrides how some schemas are written, such as Confluent's unions. Returns undefined for the standard writer. The result need not
   * handle null.
   */
  readonly special?: (schema: Schema, writer: JsonWriter) => Write | undefined;
}

/** Serializes a value as JSON text. Throws a `Mismatch` if it does not fit its schema. */
export type Write = (value: Value) => string;

// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON escapes them
const ESCAPED = /["\\\x00-\x1f\ud800-\udfff]/;
const EACH_ESCAPED = new RegExp(ESCAPED, 'g');
const NO_VALUE = Symbol();
const MAX_KEPT_LENGTH = 200;

/** Quotes a string as Jackson does: with hex digits in upper case, and both halves of a surrogate pair escaped. */
export function jacksonString(text: string): string {
  return ESCAPED.test(text) ? `"${text.replace(EACH_ESCAPED, escaped)}"` : `"${text}"`;
}

function escaped(character: string): string {
  const short = JSON.stringify(character).slice(1, -1);
  return short.length === 2 ? short : `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
}

function naturalString(text: string): string {
  return ESCAPED.test(text) ? JSON.stringify(text) : `"${text}"`;
}

/** Returns the shortest decimal that rounds to this float. It first tries six digits, which is fast and enough for most. */
function shortestFloat(value: number): number {
  const short = Number(value.toPrecision(6));
  return Math.fround(short) === value ? short : Number(floatText(value));
}

/** Concatenates into a flat string. With `+`, V8 builds a rope, which each later copy would have to walk. */
function flat(...parts: readonly string[]): string {
  return parts.join('');
}

/** Returns a writer for one field that reuses the previous text if the value repeats, as most of a change event's `source` does. */
function fieldWriter(prefix: string, write: Write): (value: unknown, output: { text: string }) => void {
  let last: unknown = NO_VALUE;
  let lastText = '';
  let whole: string | undefined;
  return (value, output) => {
    if (Object.is(value, last)) {
      whole ??= flat(prefix, lastText);
      output.text += whole;
      return;
    }
    const text = write(value as Value);
    output.text += prefix + text;
    // Objects are not cached, because they may be mutated before the next record. Nor are long texts.
    if ((typeof value === 'object' && value !== null) || text.length > MAX_KEPT_LENGTH) return;
    last = value;
    lastText = text;
    whole = undefined;
  };
}

/** Compiles a function for each schema that writes its values as JSON, and caches it by the schema's identity. */
export class JsonWriter {
  readonly #style: JsonStyle;
  readonly #string: (text: string) => string;
  readonly #compiled = byIdentity((schema: Schema) => this.#nullable(schema));
  readonly #schemaless: Write = (value) => this.#any(value, 0);

  constructor(style: JsonStyle) {
    this.#style = style;
    this.#string = style.isNatural ? naturalString : jacksonString;
  }

  of(schema: Schema | undefined): Write {
    return schema === undefined ? this.#schemaless : this.#compiled(schema);
  }

  #nullable(schema: Schema): Write {
    const write = this.#style.special?.(schema, this) ?? this.#required(schema);
    const mayBeNull = schema.optional || this.#style.isNatural;
    const orNull: Write = mayBeNull ? (value) => (value === null || value === undefined ? 'null' : write(value)) : write;
    return withDefault(schema, this.#style.replacesNull, orNull);
  }

  #required(schema: Schema): Write {
    const kind = kindOf(schema);
    const { type } = schema;
    if (kind === 'decimal') return this.#decimal(schema);
    if (kind !== type && this.#style.isNatural) {
      const [from, to] = kind === 'date' ? [0, -14] : kind === 'time' ? [-13, -1] : [0, undefined];
      return (value) => `"${instantOf(kind, value).toISOString().slice(from, to)}"`;
    }
    switch (type) {
      case 'boolean':
        return (value) => (value === true ? 'true' : value === false ? 'false' : refuse('a boolean', value));
      case 'float':
      case 'double':
        return (value) => (typeof value === 'number' ? this.#float(value, type === 'float') : refuse(`a ${type}`, value));
      case 'string': {
        const string = this.#string;
        return (value) => (typeof value === 'string' ? string(value) : refuse('a string', value));
      }
      case 'bytes':
        return (value) => (value instanceof Uint8Array ? `"${value.toBase64()}"` : refuse('bytes', value));
      case 'array': {
        const item = this.of(schema.items);
        return (value) => (Array.isArray(value) ? `[${mapItems(value, item).join(',')}]` : refuse('an array', value));
      }
      case 'map':
        return this.#map(schema);
      case 'struct':
        return this.#struct(schema);
      default: {
        const bits = BITS[type];
        return (value) => (isInteger(value, bits) ? `${value}` : refuse(`an ${type}`, value));
      }
    }
  }

  #decimal(schema: Schema): Write {
    if (this.#style.hasNumericDecimals) return (value) => (value instanceof Decimal ? this.#any(value, 0) : refuse('a decimal', value));
    const scale = scaleOf(schema);
    return (value) => `"${decimalBytes(value, scale).toBase64()}"`;
  }

  #float(given: number, isShort: boolean): string {
    const value = isShort ? Math.fround(given) : given;
    if (!Number.isFinite(value)) return `"${value}"`;
    const shortest = isShort ? shortestFloat(value) : value;
    if (this.#style.isNatural) return `${shortest}`;
    // In this range, Java's format differs from JavaScript's only by the `.0` after a whole number.
    if (Math.abs(shortest) >= 1e-3 && Math.abs(shortest) < 1e7) return Number.isInteger(shortest) ? `${shortest}.0` : `${shortest}`;
    return isShort ? floatText(value) : doubleText(value);
  }

  #map({ keys, values }: Schema): Write {
    const key = this.of(keys);
    const item = this.of(values);
    const name: Write = (value) => key(value).replace(/^null$/, '"null"');
    return (value) => {
      if (!isMap(value)) return refuse('a Map', value);
      if (keys?.type === 'string') return `{${mapItems(value, (entry) => `${name(entry[0])}:${item(entry[1])}`).join(',')}}`;
      return `[${mapItems(value, (entry) => `[${key(entry[0])},${item(entry[1])}]`).join(',')}]`;
    };
  }

  #struct({ fields = [] }: Schema): Write {
    const writers = fields.map(({ name, schema }, at) => {
      return fieldWriter(flat(at === 0 ? '' : ',', this.#string(name), ':'), ownOnly(name, this.of(schema)));
    });
    const writeFields = structWriter(
      fields.map(({ name }) => name),
      writers,
    );
    return (value) => {
      const output = { text: '{' };
      writeFields(isStruct(value) ? (value as ModelStruct) : refuse('a struct', value), output);
      return `${output.text}}`;
    };
  }

  #any(value: Value, depth: number): string {
    if (typeof value === 'string') return this.#string(value);
    if (typeof value === 'number') return Number.isSafeInteger(value) ? `${value}` : this.#float(value, false);
    if (typeof value === 'boolean' || typeof value === 'bigint') return `${value}`;
    if (value === null || value === undefined) return 'null';
    if (value instanceof JsonNumber) return value.text;
    if (value instanceof Decimal) return this.#style.isNatural ? String(value) : decimalText(value);
    if (value instanceof Uint8Array) return `"${value.toBase64()}"`;
    if (isDate(value)) return `"${instantOf('timestamp', value.getTime()).toISOString()}"`;
    if (depth >= MAX_DEPTH) throw tooDeep();
    if (Array.isArray(value)) return `[${mapItems(value, (item) => this.#any(item, depth + 1)).join(',')}]`;
    if (isMap(value)) {
      if (![...value.keys()].every((key) => typeof key === 'string')) return this.#any([...value], depth);
      return `{${mapItems(value, ([key, item]) => `${this.#string(key)}:${this.#any(item, depth + 1)}`).join(',')}}`;
    }
    if (typeof value !== 'object') return refuse('JSON', value);
    let text = '';
    for (const name of Object.keys(value))
      text += `${text === '' ? '' : ','}${this.#string(name)}:${this.#any((value as Record<string, Value>)[name] as Value, depth + 1)}`;
    return `{${text}}`;
  }
}

export const natural = new JsonWriter({ isNatural: true, hasNumericDecimals: true, replacesNull: false });

/**
 * Returns a key or a value as natural JSON, on one line. Integers and decimals are numbers with all their digits, bytes are base64, and
 * NaN and the infinities are strings. A map is an object if its keys are strings, and otherwise a list of pairs. Connect's date, time and
 * timestamp are `"2026-01-31"`, `"23:59:30.000"` and `"2026-01-31T23:59:30.000Z"`. A null stays null, also if its schema has a default.
 * @throws DataError if the value does not fit the schema
 */
export function plainJson(schema: Schema | undefined, value: Value): string {
  try {
    return natural.of(schema)(value);
  } catch (error) {
    throw dataError(error);
  }
}
