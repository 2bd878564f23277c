/** Turns a value with a schema into a document, and the schema into a mapping that fits such documents. */
import { DataError, type Dictionary, type List, LOGICAL, plainJson, type Schema, type Struct, type Value } from 'flotilla/connect';
import { VARIABLE_DECIMAL, variableDecimalOf } from '../common/schemaless.ts';
import { formatTemporal, INFINITE_DAYS, INFINITE_MICROS, type TemporalType, temporalOf, toMicros } from '../common/temporal.ts';

/** How a record's value is converted to an Elasticsearch document. */
export interface DocumentOptions {
  /**
   * True if the index may have the mapping that {@link mappingOf} builds, so that values must fit it. If false, values are formatted as
   * JsonConverter formats them.
   */
  readonly isMapped: boolean;
  /** The setting `compact.map.entries`: true if a map with string keys becomes an object, and not a list of key-value pairs. */
  readonly compactsMaps: boolean;
  /** True if a null in an optional field stays null. If false, the field's default replaces it. */
  readonly keepsNulls: boolean;
  /** True for the rows of a table or a view under their whole key. Their times are ISO 8601, and their mapping takes every value. */
  readonly isCopy: boolean;
}

const TYPES = { boolean: 'boolean', int8: 'byte', int16: 'short', int32: 'integer', int64: 'long', float: 'float', double: 'double' };
/**
 * The mapping for a copy whose records have no schema. The server would map a sum of 35 as an integer, and then find 12.5 as 12. It would
 * also map a text that looks like a date as one, and then refuse all others.
 */
export const PLAIN_COPY_MAPPING: Struct = {
  date_detection: false,
  dynamic_templates: ['long', 'double'].map((found) => ({ [found]: { match_mapping_type: found, mapping: { type: 'double' } } })),
};
const TEXT = { type: 'text', fields: { keyword: { type: 'keyword', ignore_above: 256 } } };

/**
 * Converts a value to plain data that can be written as JSON without its schema. A decimal stays a `Decimal`, so that it is written as a
 * number with all its digits.
 * @throws DataError
 */
export function documentOf(schema: Schema | undefined, given: Value | undefined, form: DocumentOptions): Value {
  if (schema === undefined) return given ?? null;
  const value = given ?? defaultOf(schema, form);
  if (value === null) return null;
  if (schema.name === VARIABLE_DECIMAL) return variableDecimalOf({ schema, value }) ?? null;
  const temporal = form.isCopy ? temporalOf(schema) : undefined;
  if (temporal !== undefined) return timeText(temporal, value);
  switch (schema.type) {
    case 'struct': {
      const fieldOf = (name: string) => (Object.hasOwn(value as Struct, name) ? (value as Struct)[name] : null);
      return Object.fromEntries((schema.fields ?? []).map(({ name, schema }) => [name, documentOf(schema, fieldOf(name), form)]));
    }
    case 'array':
      if (!Array.isArray(value)) throw new DataError('A value is not the array that its schema asks for.');
      return (value as List).map((item) => documentOf(schema.items, item, form));
    case 'map': {
      if (!(value instanceof Map)) throw new DataError('A value is not the map that its schema asks for.');
      const pairs = [...(value as Dictionary)].map(([key, each]) => [
        documentOf(schema.keys, key, form),
        documentOf(schema.values, each, form),
      ]);
      if (isObject(schema, form)) return Object.fromEntries(pairs);
      return form.isMapped ? pairs.map(([key = null, each = null]) => ({ key, value: each })) : pairs;
    }
    case 'float':
      // Uses the float's shortest digits, and not those of the double that holds it.
      return JSON.parse(plainJson(schema, value));
    default:
      // A mapped date is written as ISO text, because the mapping type `date` would read a number of days as milliseconds.
      return form.isMapped && schema.name === LOGICAL.date ? JSON.parse(plainJson(schema, value)) : value;
  }
}

/** Formats a date or a time as ISO 8601. A count that has no such text, or finer units than microseconds, stays a number. */
function timeText(temporal: TemporalType, value: Value): Value {
  if (temporal.unit === undefined || (typeof value !== 'number' && typeof value !== 'bigint')) return value;
  const { micros, isRounded } = toMicros(value, temporal.unit);
  const isInfinite =
    temporal.type === 'date' ? INFINITE_DAYS.some((days) => days === value) : micros >= INFINITE_MICROS || micros <= -INFINITE_MICROS;
  if (isInfinite) return value < 0 ? '-infinity' : 'infinity';
  return (isRounded ? undefined : formatTemporal(temporal, micros)) ?? value;
}

/** Builds the index mapping for a schema. `outer` has the enclosing schemas, to stop at a recursion. */
export function mappingOf(schema: Schema | undefined, form: DocumentOptions, outer: readonly Schema[] = []): Struct {
  if (schema === undefined || outer.includes(schema)) return { type: 'object' };
  const inner = (each: Schema | undefined) => mappingOf(each, form, [...outer, schema]);
  const scalar = (type: string) => ({
    type,
    // The document then keeps a value that cannot be searched for, such as NaN or the date `infinity`.
    ...(form.isCopy && ['date', 'float', 'double'].includes(type) && { ignore_malformed: true }),
    ...(defaultOf(schema, form) !== null && { null_value: documentOf(schema, schema.default, form) }),
  });
  const temporal = form.isCopy ? temporalOf(schema) : undefined;
  if (temporal !== undefined) return scalar(temporal.type === 'time' ? 'keyword' : 'date');
  // A mapping cannot change, but the source's column may become a bigint.
  if (form.isCopy && schema.type.startsWith('int')) return scalar('long');
  if (schema.name === LOGICAL.decimal || schema.name === VARIABLE_DECIMAL) return scalar('double');
  if (schema.name === LOGICAL.date || schema.name === LOGICAL.time || schema.name === LOGICAL.timestamp) return scalar('date');
  switch (schema.type) {
    case 'struct':
      return { properties: Object.fromEntries((schema.fields ?? []).map((field) => [field.name, inner(field.schema)])) };
    case 'array':
      return inner(schema.items);
    case 'map':
      return isObject(schema, form) ? { type: 'object' } : { properties: { key: inner(schema.keys), value: inner(schema.values) } };
    case 'string':
      return TEXT;
    case 'bytes':
      return { type: 'binary' };
    default:
      return scalar(TYPES[schema.type]);
  }
}

function defaultOf(schema: Schema, { keepsNulls }: DocumentOptions): Value {
  return keepsNulls && schema.optional ? null : (schema.default ?? null);
}

function isObject(map: Schema, { isMapped, compactsMaps }: DocumentOptions): boolean {
  return map.keys?.type === 'string' && (compactsMaps || !isMapped);
}
