/**
 * Converts the records of a produce request from JSON to bytes. They are checked by hand, because checking each against a shape would cost
 * more than sending it.
 */
import { FlotillaError, sentenceOf } from '../../../base/errors.ts';
import { formatValue, quoted } from '../../../base/format-value.ts';
import { nearest } from '../../../base/nearest.ts';
import type { RecordHeader } from '../../../record/types.ts';
import type { RecordPart } from '../../../schema/framing.ts';
import { type Encode, encoders, schemaEncoder } from './encoding.ts';
import { isObject } from './exact-json.ts';
import type { Gateway } from './gateway.ts';
import type { Outgoing } from './sender.ts';
import { type ProduceInput, recordToSend, type SchemaToSend, shownRecord } from './shapes.ts';
import { readTime } from './times.ts';

type Fields = Readonly<Record<string, unknown>>;
export type GivenSchemas = { readonly [Name in `${RecordPart}Schema`]?: SchemaToSend | undefined };

const FIELDS = new Set([...Object.keys(recordToSend.entries), ...Object.keys(shownRecord.entries), 'headersBase64']);
const NAMES = {
  key: { bytes: 'keyBase64', format: 'keyFormat', id: 'keySchemaId', message: 'keyMessage' },
  value: { bytes: 'valueBase64', format: 'valueFormat', id: 'valueSchemaId', message: 'valueMessage' },
} as const;
const PARTS = ['key', 'value'] as const;
const MAX_SCHEMAS = 100;
const MAX_HEADERS = 1_000;

export class RecordReader {
  readonly #gateway: Gateway;
  readonly #input: ProduceInput;
  readonly #encode: Readonly<Record<RecordPart, Encode>>;
  readonly #key: Uint8Array | null;
  readonly #headers: readonly RecordHeader[];
  /** Encoders for the schemas that individual records name. */
  readonly #named = new Map<string, Encode>();

  private constructor(gateway: Gateway, input: ProduceInput, encode: Readonly<Record<RecordPart, Encode>>) {
    this.#gateway = gateway;
    this.#input = input;
    this.#encode = encode;
    this.#headers = (input.header ?? []).map(headerOfQuery);
    this.#key = input.key === undefined ? null : encoded(encode.key, input.key, 'The parameter key');
  }

  /** Throws INVALID_REQUEST, or the errors of `schemaEncoder`. */
  static async open(gateway: Gateway, input: ProduceInput, given: GivenSchemas = {}): Promise<RecordReader> {
    const encoderOf = (part: RecordPart) => {
      const choice = given[`${part}Schema`] ?? schemaOfQuery(input, part);
      const format = input[`${part}Format`] ?? 'auto';
      if (choice === undefined) return encoders[format];
      if (format === 'auto' || format === 'json') return schemaEncoder(gateway, input.topic, part, choice);
      throw new FlotillaError('INVALID_REQUEST', `A ${part} with a schema is JSON. Leave out ${part}Format=${format}.`);
    };
    return new RecordReader(gateway, input, { key: await encoderOf('key'), value: await encoderOf('value') });
  }

  /** Returns a record with this value and the other fields from the query. */
  withValue(value: Uint8Array): Outgoing {
    return { key: this.#key, value, headers: this.#headers, partition: this.#input.partition, timestamp: undefined };
  }

  /** Loads any schema that the record names. Returns undefined if there is nothing to wait for and `read` can be called at once. */
  prepare(record: unknown): Promise<unknown> | undefined {
    if (!isObject(record) || (record['keySchemaId'] === undefined && record['valueSchemaId'] === undefined)) return undefined;
    const missing = PARTS.filter((part) => namesSchema(record, part) && !this.#named.has(schemaKey(record, part)));
    return missing.length === 0 ? undefined : Promise.all(missing.map((part) => this.#load(record, part)));
  }

  /** Throws INVALID_RECORD or INVALID_REQUEST. The message is meant to follow a sentence that names the record. */
  read(record: unknown): Outgoing {
    if (!isObject(record)) throw wrong(`A record is an object such as {"value":"hello"}, not ${formatValue(record)}. ${RAW_HINT}`);
    for (const name in record) if (!FIELDS.has(name)) throw unknownField(name);
    if (record['value'] === undefined && record['valueBase64'] === undefined)
      throw wrong('It has no value. Give "value":null to delete its key in a compacted topic.');
    const { headers, headersBase64, timestamp } = record;
    const own = headersBase64 === undefined ? headersOf(headers, encoders.text) : headersOf(headersBase64, encoders.base64);
    return {
      key: record['key'] === undefined && record['keyBase64'] === undefined ? this.#key : this.#bytesOf(record, 'key'),
      value: this.#bytesOf(record, 'value'),
      headers: own.length === 0 ? this.#headers : [...own, ...this.#headers],
      partition: partitionOf(record) ?? this.#input.partition,
      // Kafka writes -1 for a record without a time.
      timestamp: timestamp === undefined || timestamp === null || timestamp === -1 ? undefined : readTime(timestamp, 'Its timestamp'),
    };
  }

  #bytesOf(record: Fields, part: RecordPart): Uint8Array | null {
    const exact = record[NAMES[part].bytes];
    const given = exact === undefined ? record[part] : exact;
    if (given === null) return null;
    const encode = exact === undefined ? this.#encoderOf(record, part) : encoders.base64;
    return encoded(encode, given, part === 'key' ? 'Its key' : 'Its value');
  }

  #encoderOf(record: Fields, part: RecordPart): Encode {
    if (namesSchema(record, part)) return this.#named.get(schemaKey(record, part)) as Encode;
    const format = record[NAMES[part].format];
    if (format === undefined) return this.#encode[part];
    if (format === 'auto' || format === 'text' || format === 'json' || format === 'base64') return encoders[format];
    const isSchema = format === 'avro' || format === 'json-schema' || format === 'protobuf';
    if (isSchema && !Object.values(encoders).includes(this.#encode[part])) return this.#encode[part];
    const advice = isSchema ? `Give ${part}SchemaId too` : 'Give auto, text, json or base64';
    throw wrong(`Its ${part}Format is ${formatValue(format)}. ${advice}.`);
  }

  async #load(record: Fields, part: RecordPart): Promise<void> {
    const { [NAMES[part].id]: id, [NAMES[part].message]: message } = record;
    if (!isInt32(id)) throw wrong(`Its ${part}SchemaId is ${formatValue(id)}. Give a whole number.`);
    if (message !== undefined && typeof message !== 'string') throw wrong(`Its ${part}Message is ${formatValue(message)}. Give a name.`);
    if (this.#named.size >= MAX_SCHEMAS) throw wrong(`The records of one request may name at most ${MAX_SCHEMAS} schemas.`);
    const choice = { id, message, subject: this.#input[`${part}Subject`] };
    this.#named.set(schemaKey(record, part), await schemaEncoder(this.#gateway, this.#input.topic, part, choice));
  }
}

const RAW_HINT = 'To send the whole body as one value, add ?raw=true.';

function wrong(message: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', message);
}

function encoded(encode: Encode, value: unknown, what: string): Uint8Array {
  try {
    return encode(value);
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    throw new FlotillaError(error.code, `${what} cannot be encoded: ${sentenceOf(error)}`);
  }
}

function unknownField(name: string): FlotillaError {
  const meant = nearest(name.slice(0, 100), [...FIELDS]);
  const advice = meant !== undefined && meant.distance <= 2 && name.length > 3 ? `Did you mean ${meant.candidate}?` : RAW_HINT;
  return wrong(`A record has key, value, headers, partition and timestamp, and no field ${quoted(name)}. ${advice}`);
}

function namesSchema(record: Fields, part: RecordPart): boolean {
  return record[NAMES[part].id] !== undefined && record[NAMES[part].bytes] === undefined;
}

function schemaKey(record: Fields, part: RecordPart): string {
  return JSON.stringify([part, record[NAMES[part].id], record[NAMES[part].message]]);
}

function isInt32(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && (value | 0) === value;
}

/** A record with an offset was read from a topic, so its partition is its source, not its target. */
function partitionOf({ partition, offset }: Fields): number | undefined {
  if (partition === undefined || partition === null || offset !== undefined) return undefined;
  if (isInt32(partition)) return partition;
  throw wrong(`Its partition is ${formatValue(partition)}. Give a whole number, 0 or more.`);
}

function schemaOfQuery(input: ProduceInput, part: RecordPart): SchemaToSend | undefined {
  const [choice, subject, message] = [input[`${part}Schema`], input[`${part}Subject`], input[`${part}Message`]];
  if (choice === undefined && subject === undefined && message === undefined) return undefined;
  const [kind, number] = (choice ?? 'latest').split(':');
  return { subject, message, ...(kind === 'id' && { id: Number(number) }), ...(kind === 'version' && { version: Number(number) }) };
}

function headerOfQuery(text: string): RecordHeader {
  const at = text.indexOf(':');
  if (at < 1) throw wrong(`The parameter header is ${quoted(text)}. Write it as name:value.`);
  return { key: text.slice(0, at), value: Buffer.from(text.slice(at + 1).trimStart()) };
}

const NO_HEADERS: readonly RecordHeader[] = [];

function headersOf(given: unknown, encode: Encode): readonly RecordHeader[] {
  if (given === undefined || given === null) return NO_HEADERS;
  const list: unknown = isObject(given)
    ? Object.entries(given).flatMap(([key, values]) => (Array.isArray(values) ? values : [values]).map((value) => ({ key, value })))
    : given;
  if (!Array.isArray(list)) throw wrong(`Its headers are ${formatValue(given)}. Give an object such as {"name":"value"}.`);
  if (list.length > MAX_HEADERS) throw wrong(`It has ${list.length} headers, and the limit is ${MAX_HEADERS}.`);
  return list.map((header: unknown) => {
    const { key, value, format } = isObject(header) ? header : ({} as Fields);
    if (typeof key !== 'string' || value === undefined || (format !== undefined && format !== 'base64'))
      throw wrong(`One of its headers is ${formatValue(header)}. In a list, write each like {"key":"name","value":"text"}.`);
    return { key, value: value === null ? null : encoded(format ? encoders.base64 : encode, value, `Its header ${quoted(key)}`) };
  });
}
