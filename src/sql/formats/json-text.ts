/** SQL's values as JSON, for the JSON formats and for HTTP. Numbers keep all their digits. */

import { isJson } from '../../base/json/text.ts';
import { type JsonNode, JsonNumber, type JsonObject, parseTree, printJson, TooDeep } from '../../base/json/tree.ts';
import { wrapped } from '../../java/numbers.ts';
import { Mismatch, within } from '../../schema/mismatch.ts';
import { Decimal } from '../../values/decimal.ts';
import { mapItems } from '../../values/refusals.ts';
import { put } from '../../values/types.ts';
import { dateText, parseDate, parseTime, parseTimestamp, timestampText } from '../expressions/times.ts';
import type { Column, SqlType, Struct, Value } from '../types.ts';
import type { Layout } from './layout.ts';
import { rowError, unfit } from './row-errors.ts';
import { inRange, isWhole, scalarParser, scalarPrinter, tryingParser } from './scalars.ts';

export type JsonWriter = (value: Value) => string;
/** Converts parsed JSON to a SQL value. It throws a `Mismatch` if the JSON does not fit the type. */
export type JsonReader = (json: JsonNode) => Value;

/** Customizes how non-null values of a type are written. It gets the JSON format's writer as `usual`, and returns the writer to use. */
export type WriteStyle = (type: SqlType, usual: JsonWriter) => JsonWriter;
/** Customizes how non-null JSON is read as a type. It gets the JSON format's reader as `usual`, and returns the reader to use. */
export type ReadStyle = (type: SqlType, usual: JsonReader) => JsonReader;

export const MAX_JSON_DEPTH = 500;

const TIMES: Readonly<Record<string, { print(count: number): string; parse(text: string): number | undefined }>> = {
  DATE: { print: dateText, parse: parseDate },
  TIME: { print: (ms) => timestampText(ms).slice(11).replace('.000', ''), parse: parseTime },
  TIMESTAMP: { print: timestampText, parse: parseTimestamp },
};

/** Writes values as the JSON format stores them in records, where dates and times are numbers. */
export const RECORD_STYLE: WriteStyle = (_, usual) => usual;

/** The style of answers over HTTP: `"2026-03-01"`, `"03:04:05"` and `"2026-03-01T03:04:05.000"`. Its writers may throw a RowError. */
export const HTTP_STYLE: WriteStyle = ({ kind }, usual) => {
  const time = TIMES[kind];
  return time === undefined ? usual : (value) => `"${time.print(value as number)}"`;
};

export function jsonWriterOf(type: SqlType, style: WriteStyle): JsonWriter {
  const write = style(type, usualWriter(type, style));
  return (value) => (value === null ? 'null' : write(value));
}

/** Returns each field with its writer, and the text that precedes its value in an object. */
export function memberWriters(fields: readonly Column[], style: WriteStyle) {
  return fields.map(({ name, type }, index) => ({
    name,
    index,
    prefix: `${index === 0 ? '' : ','}${JSON.stringify(name)}:`,
    write: jsonWriterOf(type, style),
  }));
}

function usualWriter(type: SqlType, style: WriteStyle): JsonWriter {
  const print = scalarPrinter(type);
  switch (type.kind) {
    case 'STRING':
      return (value) => JSON.stringify(value);
    case 'JSON':
      return String;
    case 'BYTES':
    case 'INTERVAL':
      return (value) => `"${print(value)}"`;
    case 'DOUBLE':
      return (value) => (Number.isFinite(value) ? print(value) : `"${value}"`);
    case 'ARRAY': {
      const item = jsonWriterOf(type.element, style);
      return (items) => `[${(items as Value[]).map(item).join(',')}]`;
    }
    case 'MAP': {
      const key = jsonWriterOf(type.key, style);
      const item = jsonWriterOf(type.value, style);
      const asName = (text: string) => (text.startsWith('"') ? text : JSON.stringify(text));
      return (map) => `{${Array.from(map as Map<Value, Value>, (entry) => `${asName(key(entry[0]))}:${item(entry[1])}`).join(',')}}`;
    }
    case 'STRUCT': {
      const members = memberWriters(type.fields, style);
      return (struct) => {
        let text = '{';
        for (const { name, prefix, write } of members) text += prefix + write((struct as Struct)[name] as Value);
        return `${text}}`;
      };
    }
    default:
      return print;
  }
}

/** Reads a client's value. A time is a number or an ISO text, and a number must fit its type exactly. @throws RowError */
export function valueOfJson(type: SqlType, json: JsonNode): Value {
  const read = clientReaders.get(type) ?? jsonReaderOf(type, exactStyle);
  clientReaders.set(type, read);
  try {
    return read(json);
  } catch (error) {
    throw rowError(error);
  }
}

const clientReaders = new WeakMap<SqlType, JsonReader>();

/** A {@link ReadStyle} that rejects numbers that do not fit an integer type exactly, instead of truncating or wrapping them. */
export function exactNumbers(type: SqlType, usual: JsonReader): JsonReader {
  if (!isWhole(type)) return usual;
  return (json) => {
    if (!(json instanceof JsonNumber)) return usual(json);
    const digits = Decimal.parse(json.text)?.withScale(0);
    const whole = digits && BigInt.asIntN(64, digits.unscaled) === digits.unscaled ? wrapped(digits, 64) : undefined;
    return inRange(type, whole) ?? unfit(type, json);
  };
}

/** Like {@link exactNumbers}, and also accepts dates and times in the forms of SQL's literals. */
export function exactStyle(type: SqlType, usual: JsonReader): JsonReader {
  const read = exactNumbers(type, usual);
  const time = TIMES[type.kind];
  return time === undefined ? read : (json) => (typeof json === 'string' ? time.parse(json) : undefined) ?? read(json);
}

/** Returns the style in which the JSON of a layout is read. */
export function readStyleOf({ format, isExact }: Layout): ReadStyle | undefined {
  if (format.isSampled) return exactStyle;
  return isExact ? exactNumbers : undefined;
}

/** Parses a JSON document, which may begin with a byte order mark. @throws Mismatch if it is invalid or nested too deeply. */
export function parseDocument(text: string): JsonNode {
  const bare = text.startsWith('\ufeff') ? text.slice(1) : text;
  try {
    const json = parseTree(bare, MAX_JSON_DEPTH);
    // `parseTree` skips comments, which are not valid JSON, so validate a text that may contain one.
    if (!bare.includes('/') || isJson(bare)) return json;
  } catch (error) {
    if (error instanceof TooDeep) throw new Mismatch(`the JSON is nested deeper than ${MAX_JSON_DEPTH} levels`);
  }
  throw new Mismatch(
    `the text is not JSON${text.startsWith('\0') ? ". If it begins with a schema's id, use JSON_SR, AVRO or PROTOBUF" : ''}`,
  );
}

export function jsonReaderOf(type: SqlType, style: ReadStyle = (_, usual) => usual): JsonReader {
  const read = style(type, usualReader(type, style));
  return (json) => (json === null ? null : read(json));
}

function usualReader(type: SqlType, style: ReadStyle): JsonReader {
  switch (type.kind) {
    case 'BOOLEAN':
      return (json) => (typeof json === 'boolean' ? json : unfit(type, json));
    case 'STRING':
      return (json) => (typeof json === 'string' ? json : printJson(json));
    case 'JSON':
      return (json) => printJson(json);
    case 'ARRAY': {
      const item = jsonReaderOf(type.element, style);
      return (json) => (Array.isArray(json) ? mapItems(json, item) : unfit(type, json));
    }
    case 'MAP': {
      const key = scalarParser(type.key);
      const item = jsonReaderOf(type.value, style);
      const entry = ([name, json]: [string, JsonNode]) => [key(name), item(json)] as const;
      return (json) => (json instanceof Map ? new Map(mapItems(json, entry)) : unfit(type, json));
    }
    case 'STRUCT': {
      const fields = type.fields.map(({ name, type }) => ({ name, read: jsonReaderOf(type, style) }));
      return (json) => (json instanceof Map ? readStruct(json, fields) : unfit(type, json));
    }
    default: {
      const parse = tryingParser(type);
      const ofNumber = isWhole(type) ? (text: string) => narrowToWhole(type, text) : type.kind === 'BYTES' ? () => undefined : parse;
      return (json) =>
        (typeof json === 'string' ? parse(json) : json instanceof JsonNumber ? ofNumber(json.text) : undefined) ?? unfit(type, json);
    }
  }
}

/**
 * Converts a JSON number to an integer or time type as ksqlDB does: it drops the fraction, and wraps around if the number is too large for
 * INTEGER or BIGINT.
 */
function narrowToWhole(type: SqlType, digits: string): number | bigint | undefined {
  const decimal = Decimal.parse(digits);
  return decimal && inRange(type, wrapped(decimal, type.kind === 'INTEGER' ? 32 : 64));
}

/** Reads an object as a struct. Each field takes the member with its exact name, or else the first that has the name in upper case. */
function readStruct(object: JsonObject, fields: readonly { readonly name: string; readonly read: JsonReader }[]): Struct {
  const struct: Struct = {};
  let folded: JsonObject | undefined;
  for (const { name, read } of fields) {
    let json = object.get(name);
    if (json === undefined) {
      folded ??= new Map(Array.from(object, ([key, member]) => [key.toUpperCase(), member] as const).reverse());
      json = folded.get(name) ?? null;
    }
    try {
      put(struct, name, read(json));
    } catch (error) {
      throw within(name, error);
    }
  }
  return struct;
}
