/** Converts records from bytes to JSON. It uses the schema that a record names or the caller gives, and otherwise JSON, text or base64. */
import { isUtf8 } from 'node:buffer';
import { FlotillaError } from '../../../base/errors.ts';
import { exactNumber } from '../../../base/json/exact.ts';
import type { ConsumerRecord } from '../../../client/index.ts';
import type { RecordHeader } from '../../../record/types.ts';
import { loadFormat } from '../../../schema/formats.ts';
import { type RecordPart, type SchemaName, subjectOf, unframe } from '../../../schema/framing.ts';
import type { ParsedSchema, SchemaType } from '../../../schema/types.ts';
import { converterOf } from '../../../values/converters.ts';
import type { Spelling } from '../../../values/json/forms.ts';
import { toJson } from '../../../values/json/write.ts';
import { isNumberFormat, numberFormats } from '../../../values/primitives.ts';
import { type Gateway, TimeSlice } from './gateway.ts';
import { MAX_JSON_BYTES, parseBody } from './json-body.ts';
import type { GivenSchema, Search, ShownFormat, ShownRecord } from './shapes.ts';

export type Decoding = Pick<Search, 'keyFormat' | 'valueFormat' | 'keySchema' | 'valueSchema' | 'form' | 'withBytes'>;

interface Decoded {
  readonly value: unknown;
  readonly format: ShownFormat;
  readonly schemaId?: number | undefined;
  readonly message?: string | undefined;
  readonly problem?: string;
  /** The approximate length of its JSON in characters, if a schema has added names to it. */
  readonly length?: number;
}

type Decode = (body: Uint8Array, spelling: Spelling) => Decoded;

const FORMATS: Readonly<Record<SchemaType, ShownFormat>> = { AVRO: 'avro', JSON: 'json-schema', PROTOBUF: 'protobuf' };
const NULL: Decoded = { value: null, format: 'null' };
const LONG_HINT = 'If these 8 bytes are a number, choose the format int64.';
const PARTS = ['key', 'value'] as const;
/** Binary keys often look like schema ids, and each unknown id costs a read of the registry's log. */
const MAX_UNKNOWN = 16;
const MAX_KNOWN = 1_000;
/** After this long a stream looks up its schemas again. */
const FORGET_MS = 60_000;
/**
 * A schema's names can expand a few bytes into any amount of JSON. These limits are in characters: for one key or value, and for all
 * records that are shown together.
 */
const MAX_DECODED = 16_000_000;
const MAX_SHOWN = 64_000_000;

export class Decoder {
  readonly #gateway: Gateway;
  readonly #decoding: Decoding;
  readonly #given: Readonly<Record<RecordPart, Decode | undefined>>;
  /** Keyed by subject and id. A string value explains why there is no decoder. */
  readonly #schemas = new Map<string, Decode | string>();
  readonly #unknown = { key: 0, value: 0 };
  #sinceMs = performance.now();
  #shownLength = 0;

  private constructor(gateway: Gateway, decoding: Decoding, given: Readonly<Record<RecordPart, Decode | undefined>>) {
    this.#gateway = gateway;
    this.#decoding = decoding;
    this.#given = given;
  }

  /** Throws INVALID_SCHEMA. */
  static async open(gateway: Gateway, decoding: Decoding): Promise<Decoder> {
    const { keySchema, valueSchema } = decoding;
    return new Decoder(gateway, decoding, {
      key: keySchema && (await givenDecoder(keySchema)),
      value: valueSchema && (await givenDecoder(valueSchema)),
    });
  }

  /**
   * Data that cannot be decoded is shown as text or base64, with the reason. Throws MESSAGE_TOO_LARGE, the signal's reason, or a retriable
   * registry error. `exact` spells the numbers that a schema would show as strings.
   */
  async show(records: readonly ConsumerRecord[], exact?: Spelling['exact']): Promise<ShownRecord[]> {
    if (this.#schemas.size > MAX_KNOWN || performance.now() - this.#sinceMs > FORGET_MS) {
      this.#schemas.clear();
      Object.assign(this.#unknown, { key: 0, value: 0 });
      this.#sinceMs = performance.now();
    }
    const shown: ShownRecord[] = [];
    const turn = new TimeSlice(this.#gateway.signal);
    const spelling = { form: this.#decoding.form, exact };
    this.#shownLength = 0;
    for (const record of records) {
      for (const part of PARTS) {
        const name = this.#framed(record, part)?.name;
        if (name === undefined || this.#unknown[part] >= MAX_UNKNOWN || this.#schemas.has(cacheKey(record, part, name))) continue;
        const found = await this.#find(name, subjectOf(record.topic, part));
        if (typeof found === 'string') this.#unknown[part]++;
        this.#schemas.set(cacheKey(record, part, name), found);
      }
      shown.push(this.#shown(record, spelling));
      if (this.#shownLength > MAX_SHOWN) {
        const advice = 'Give a lower limit or window, or valueFormat=base64.';
        throw new FlotillaError('MESSAGE_TOO_LARGE', `Decoded, ${shown.length} records have more than ${MAX_SHOWN} characters. ${advice}`);
      }
      if (turn.isOver) await turn.next();
    }
    return shown;
  }

  #framed(record: ConsumerRecord, part: RecordPart) {
    const bytes = record[part];
    const format = part === 'key' ? this.#decoding.keyFormat : this.#decoding.valueFormat;
    const framed = bytes === null || (format ?? 'auto') !== 'auto' ? undefined : unframe(bytes, part, record.headers);
    // A small binary number begins like the id 0, which no schema has.
    return framed !== undefined && idOf(framed.name) === 0 ? undefined : framed;
  }

  async #find(name: SchemaName, subject: string): Promise<Decode | string> {
    try {
      const found = await this.#gateway.asCaller.findSchema(name, subject, this.#gateway.signal);
      return found === undefined
        ? `The registry has no schema ${idOf(name)} that you may read.`
        : await schemaDecoder(found.parsed, found.id);
    } catch (error) {
      if (!(error instanceof FlotillaError) || error.retriable || this.#gateway.signal.aborted) throw error;
      return `Schema ${idOf(name)} cannot be used: ${error.message}`;
    }
  }

  #shown(record: ConsumerRecord, spelling: Spelling): ShownRecord {
    const { topic, partition, offset, timestamp } = record;
    const key = this.#decoded(record, 'key', spelling);
    const value = this.#decoded(record, 'value', spelling);
    const shown: ShownRecord = {
      ...{ topic, partition, offset, timestamp, key: key.value, value: value.value, headers: record.headers.map(shownHeader) },
      ...{ keyFormat: key.format, valueFormat: value.format, size: sizeOf(record) },
    };
    for (const part of PARTS) {
      const { schemaId, message, problem, length = 0 } = part === 'key' ? key : value;
      this.#shownLength += length;
      if (schemaId !== undefined) shown[`${part}SchemaId`] = schemaId;
      if (message !== undefined) shown[`${part}Message`] = message;
      if (problem !== undefined) shown[`${part}Problem`] = problem;
      if (this.#decoding.withBytes) shown[`${part}Base64`] = record[part] && bufferOf(record[part]).toString('base64');
    }
    const { form = 'standard' } = spelling;
    if (form !== 'standard' && (key.length ?? value.length) !== undefined) shown.form = form;
    return shown;
  }

  #decoded(record: ConsumerRecord, part: RecordPart, spelling: Spelling): Decoded {
    const bytes = record[part];
    if (bytes === null) return NULL;
    const framed = this.#framed(record, part);
    const named = framed && (this.#schemas.get(cacheKey(record, part, framed.name)) ?? 'Too many records name unknown schemas.');
    const given = this.#given[part];
    try {
      if (framed && typeof named === 'function') return named(framed.body, spelling);
    } catch (error) {
      // Bare Avro may begin with a zero too.
      if (given === undefined) return undecoded(bytes, error);
    }
    try {
      if (given !== undefined) return given(bytes, spelling);
      if (typeof named === 'string') return { ...plain(bytes), problem: bytes.length === 8 ? `${named} ${LONG_HINT}` : named };
      return inFormat(bytes, part === 'key' ? this.#decoding.keyFormat : this.#decoding.valueFormat);
    } catch (error) {
      return undecoded(bytes, error);
    }
  }
}

export function sizeOf({ key, value, headers }: ConsumerRecord): number {
  let size = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) size += header.key.length + (header.value?.length ?? 0);
  return size;
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns a key or value as the text that a user would search for. Null has no text. */
export function textOf(value: unknown, format: ShownFormat): string | null {
  if (format === 'null') return null;
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function idOf(name: SchemaName): number | string {
  return 'id' in name ? name.id : name.guid;
}

function cacheKey({ topic }: ConsumerRecord, part: RecordPart, name: SchemaName): string {
  return `${topic} ${part} ${idOf(name)}`;
}

function shownHeader({ key, value }: RecordHeader): ShownRecord['headers'][number] {
  if (value === null) return { key, value };
  const shown = plain(value);
  return shown.format === 'text' ? { key, value: shown.value } : { key, value: shown.value, format: 'base64' };
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they distinguish binary data from text
const CONTROL = /[\x00-\x08\x0e-\x1a\x1c-\x1f]/;

function plain(bytes: Uint8Array): Decoded & { readonly value: string } {
  const buffer = bufferOf(bytes);
  const text = isUtf8(buffer) ? buffer.toString() : undefined;
  return text === undefined || CONTROL.test(text)
    ? { value: buffer.toString('base64'), format: 'base64' }
    : { value: text, format: 'text' };
}

function undecoded(bytes: Uint8Array, error: unknown): Decoded {
  if (!(error instanceof FlotillaError)) throw error;
  return { ...plain(bytes), problem: error.message };
}

function inFormat(bytes: Uint8Array, format: Decoding['keyFormat']): Decoded {
  if (format === 'base64') return { value: bufferOf(bytes).toString('base64'), format };
  if (format === 'text') return { value: utf8Of(bytes), format };
  if (format === 'json') return { value: jsonOf(utf8Of(bytes)), format };
  if (isNumberFormat(format)) {
    const { type, read } = numberFormats[format];
    return { value: toJson(type, read(bytes), { exact: exactNumber }), format };
  }
  const shown = plain(bytes);
  if (shown.format !== 'text' || !/^\s*(?:\{\s*["}]|\[)/.test(shown.value) || !/[\]}]/.test(shown.value.trimEnd().slice(-1))) return shown;
  try {
    return { value: jsonOf(shown.value), format: 'json' };
  } catch {
    return shown;
  }
}

function utf8Of(bytes: Uint8Array): string {
  if (!isUtf8(bytes)) throw new FlotillaError('INVALID_RECORD', 'It is not UTF-8.');
  return bufferOf(bytes).toString();
}

function jsonOf(text: string): unknown {
  if (text.length > MAX_JSON_BYTES) throw tooLarge();
  return parseBody(text.trim(), 'It');
}

function tooLarge(): FlotillaError {
  return new FlotillaError('MESSAGE_TOO_LARGE', `It has more than ${MAX_JSON_BYTES} bytes, so it is not decoded.`);
}

async function schemaDecoder(parsed: ParsedSchema, schemaId?: number): Promise<Decode> {
  const format = FORMATS[parsed.type];
  if (parsed.type === 'JSON') return (body) => ({ value: jsonOf(utf8Of(body)), format, schemaId });
  const codec = parsed.codec();
  const converter = await converterOf(parsed);
  return (body, spelling) => {
    if (body.length > MAX_JSON_BYTES) throw tooLarge();
    const value = converter.toJson(body, spelling);
    const length = lengthOf(value);
    if (length > MAX_DECODED) throw new FlotillaError('MESSAGE_TOO_LARGE', `Decoded, it has more than ${MAX_DECODED} characters.`);
    return { value, format, schemaId, message: codec.messageOf?.(body), length };
  };
}

function lengthOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? value.length + 3 : 4;
  let length = 2;
  if (Array.isArray(value)) for (const item of value) length += lengthOf(item);
  else for (const name in value) length += name.length + 3 + lengthOf((value as Record<string, unknown>)[name]);
  return length;
}

async function givenDecoder({ type, schema, message }: GivenSchema): Promise<Decode> {
  const parsed = (await loadFormat(type)).parse({ schema, references: [] });
  const decode = await schemaDecoder(parsed);
  const prefix = parsed.codec().prefixOf?.(message);
  return prefix === undefined ? decode : (bytes, spelling) => decode(Buffer.concat([prefix, bytes]), spelling);
}
