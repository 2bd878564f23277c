/** Kafka's JsonConverter. */

import { BoundedCache, byIdentity } from '../../../base/cache.ts';
import { exactNumber, isObject } from '../../../base/json/exact.ts';
import { PrefixedText } from '../../../base/packed-records.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import { parseText } from '../../../values/json/format.ts';
import { utf8Bytes, utf8Of } from '../../../values/primitives.ts';
import { DataError } from '../../api/errors.ts';
import { type Converter, type ConverterContext, defineConverter } from '../../api/plugin.ts';
import type { Data, Schema, Value } from '../../api/record.ts';
import { harmless, invalidRecord, withSafeCause } from '../../api/safe-cause.ts';
import type { ConfigOf, Settings } from '../../api/settings.ts';
import { dataError } from '../fit.ts';
import { COMMON_KEYS, framingAdvice } from '../keys.ts';
import { jsonReader, type Read, whyNotJson } from './read.ts';
import { contentProblem, looksLikeSchema, parseSchema, schemaText } from './schema.ts';
import { JsonWriter } from './write.ts';

const KEYS = {
  ...COMMON_KEYS,
  'schemas.enable': {
    type: 'boolean',
    default: null,
    importance: 'high',
    doc: 'Whether the JSON is an envelope with `schema` and `payload`. By default it writes an envelope, and reads both.',
  },
  'decimal.format': {
    type: 'enum',
    values: ['BASE64', 'NUMERIC'],
    default: 'BASE64',
    doc: 'Writes a decimal as its bytes or as a number. It reads both.',
  },
  'replace.null.with.default': { type: 'boolean', default: false, doc: "Replaces a null with its schema's default, in both directions." },
  'schema.content': {
    type: 'string',
    default: '',
    check: contentProblem,
    doc: 'The schema of all records, as in an envelope. The records that it reads are then plain JSON. `schemas.enable=false` turns it off.',
  },
  'schemas.cache.size': { type: 'int', default: 1_000, min: 0, doc: 'The most schemas that it remembers when it reads.' },
} as const satisfies Settings;

export const jsonConverter = defineConverter({
  name: 'json',
  classes: ['org.apache.kafka.connect.json.JsonConverter'],
  doc: 'JSON, plain or in an envelope with its schema.',
  config: KEYS,
  create: (config, { part }) => new JsonConverter(config, part),
});

/** An envelope's parsed schema, with the reader for its payloads. */
interface CompiledSchema {
  readonly schema: Schema | undefined;
  readonly read: Read;
}

const START = '{"schema":';
const MIDDLE = ',"payload":';
const NO_DATA: Data = { value: null };
const MAY_BE_JSON = /^\s*[{["]|^(?:true|false|null)$/;

/**
 * Converts between Connect's data and JSON. For speed, it caches each envelope's head (the text before the payload), so that a record with
 * a known schema needs only its payload parsed or written.
 */
export class JsonConverter implements Converter {
  /** Whether it writes decimals as base64 without the schema that has their scale. */
  readonly omitsScales: boolean;
  readonly #part: ConverterContext['part'];
  readonly #hasEnvelope: boolean | undefined;
  readonly #replacesNull: boolean;
  readonly #writer: JsonWriter;
  readonly #headOf = byIdentity((schema: Schema) => START + schemaText(schema, this.#writer) + MIDDLE);
  readonly #headBytesOf = byIdentity((schema: Schema) => utf8Bytes(this.#headOf(schema)));
  /** The compiled schemas. Each is cached under its own JSON, and under the envelope's text up to the payload. */
  readonly #known: BoundedCache<string, CompiledSchema>;
  readonly #content: CompiledSchema | undefined;
  #last: { readonly head: string; readonly compiled: CompiledSchema } | undefined;

  constructor(config: ConfigOf<typeof KEYS>, part: ConverterContext['part']) {
    const hasNumericDecimals = config['decimal.format'] === 'NUMERIC';
    this.omitsScales = config['schemas.enable'] === false && !hasNumericDecimals;
    this.#part = part;
    this.#hasEnvelope = config['schemas.enable'];
    this.#replacesNull = config['replace.null.with.default'];
    this.#writer = new JsonWriter({ isNatural: false, hasNumericDecimals, replacesNull: this.#replacesNull });
    this.#known = new BoundedCache(2 * config['schemas.cache.size']);
    const content = this.#hasEnvelope === false ? '' : config['schema.content'];
    this.#content = content === '' ? undefined : this.#compile(parseText(content));
  }

  write(_: string, schema: Schema | undefined, value: Value): string | null {
    if (schema === undefined && value === null) return null;
    try {
      const payload = this.#writer.of(schema)(value);
      if (this.#hasEnvelope === false) return payload;
      return `${schema === undefined ? `${START}null${MIDDLE}` : this.#headOf(schema)}${payload}}`;
    } catch (error) {
      throw dataError(error);
    }
  }

  /**
   * Like {@link write}, but returns the envelope's schema part as cached bytes, followed by the payload's text. The schema is most of an
   * envelope, so this saves encoding it for each record.
   */
  writePrefixed(topic: string, schema: Schema | undefined, value: Value): PrefixedText | string | null {
    if (schema === undefined || this.#hasEnvelope === false) return this.write(topic, schema, value);
    try {
      const payload = this.#writer.of(schema)(value);
      return new PrefixedText(this.#headBytesOf(schema), `${payload}}`);
    } catch (error) {
      throw dataError(error);
    }
  }

  read(_: string, bytes: Uint8Array | null): Data {
    if (bytes === null) return NO_DATA;
    if (bytes[0] === 0) throw invalidRecord`The ${harmless(this.#part)} is not JSON. ${framingAdvice(this.#part, bytes)}`;
    try {
      return this.#readText(this.#parsed(utf8Of, bytes));
    } catch (error) {
      throw dataError(error);
    }
  }

  #readText(text: string): Data {
    if (this.#content !== undefined) return dataOf(this.#content, this.#parsed(parseText, text));
    if (this.#hasEnvelope === false) return text === '' ? NO_DATA : { value: this.#parsed(parseText, text) as Value };
    const known = this.#readKnown(text);
    if (known !== undefined) return known;
    const isOpen = this.#hasEnvelope === undefined;
    if (isOpen && text === '' && this.#part === 'value') return NO_DATA;
    const json = isOpen && this.#part !== 'value' ? jsonOrText(text) : this.#parsed(parseText, text);
    if (isEnvelope(json) && (!isOpen || json.schema === null || looksLikeSchema(json.schema)))
      return dataOf(this.#remember(json.schema, text), json.payload);
    if (isOpen) return { value: json as Value };
    const key = `${this.#part}.converter.schemas.enable`;
    throw withSafeCause(
      new DataError(`The ${this.#part} is plain JSON, but ${key}=true asks for an envelope with "schema" and "payload". Set ${key}=false.`),
    );
  }

  /** The fast path for an envelope whose schema text was seen before: it parses only the payload. Returns undefined for any other text. */
  #readKnown(text: string): Data | undefined {
    let last = this.#last;
    if (last === undefined || !text.startsWith(START) || !text.endsWith('}')) return undefined;
    // Check whether the text begins with the same schema as the last record. Comparing a slice is several times faster than `startsWith`
    // for a long prefix.
    if (text.slice(0, last.head.length) !== last.head) {
      const head = headOf(text);
      const compiled = this.#known.get(head);
      if (compiled === undefined) return undefined;
      last = { head, compiled };
      this.#last = last;
    }
    const payload = tryParse(text.slice(last.head.length, -1));
    return payload === undefined ? undefined : dataOf(last.compiled, payload);
  }

  #remember(json: unknown, text: string): CompiledSchema {
    const key = JSON.stringify(json);
    const compiled = this.#known.get(key) ?? this.#known.set(key, this.#compile(json), key.length);
    const start = text.startsWith(START) ? headOf(text) : '';
    const whole = start.endsWith(MIDDLE) ? tryParse(`${start}null}`) : undefined;
    if (isEnvelope(whole) && JSON.stringify(whole.schema) === key) {
      // Copy the envelope's prefix through UTF-8 before caching it, because a slice of a string would keep the whole record in memory.
      const head = utf8Of(utf8Bytes(start));
      this.#last = { head, compiled: this.#known.set(head, compiled, head.length) };
    }
    return compiled;
  }

  #compile(json: unknown): CompiledSchema {
    try {
      const schema = json === null ? undefined : parseSchema(json, this.#replacesNull);
      return { schema, read: jsonReader(schema, { replacesNull: this.#replacesNull }) };
    } catch (error) {
      throw error instanceof Mismatch ? invalidRecord`The envelope's schema is wrong: ${error.message}` : error;
    }
  }

  /** Calls `parse`, and turns its failure into a `DataError` without the parser's message, which quotes the record. */
  #parsed<Given, Result>(parse: (given: Given) => Result, given: Given): Result {
    try {
      return parse(given);
    } catch (error) {
      const advice = `For text, set ${this.#part}.converter=StringConverter. For any bytes, set it to ByteArrayConverter.`;
      throw withSafeCause(
        new DataError(`The ${this.#part} is ${whyNotJson(error)}. ${advice}`),
        `The ${this.#part} is not JSON. ${advice}`,
      );
    }
  }
}

function dataOf({ schema, read }: CompiledSchema, json: unknown): Data {
  return { schema, value: read(json) };
}

function headOf(text: string): string {
  return text.slice(0, text.indexOf(MIDDLE) + MIDDLE.length);
}

function isEnvelope(json: unknown): json is { readonly schema: unknown; readonly payload: unknown } {
  return isObject(json) && 'schema' in json && 'payload' in json && Object.keys(json).length === 2;
}

function tryParse(text: string): unknown {
  try {
    return parseText(text);
  } catch {
    return undefined;
  }
}

/**
 * Parses a key or header as JSON if it looks like JSON, and otherwise returns the text. Only plain integers count as numbers, so that the
 * keys `1.10` and `1.1`, or `1e3` and `1000`, stay distinct.
 */
function jsonOrText(text: string): unknown {
  if (/^(?:0|-?[1-9]\d*)$/.test(text)) return exactNumber(text);
  const json = MAY_BE_JSON.test(text) ? tryParse(text) : undefined;
  return json === undefined ? text : json;
}
