/** Records as lines of JSON, both ways: what `consume --format json` prints, `produce --format json` takes back whole. */
import { isUtf8 } from 'node:buffer';
import { messageOf } from '../../base/errors.ts';
import { nearest } from '../../base/nearest.ts';
import { quoted, shown } from '../../base/shown.ts';
import { asMilliseconds } from '../../base/time-units.ts';
import type { ConsumerRecord, ProducerRecord } from '../../client/index.ts';
import type { RecordHeader } from '../../record/types.ts';
import { timeOf } from '../arguments/times.ts';
import { Failure } from '../failures.ts';
import { buffer, fromBase64, type RecordEncoding, toBase64 } from './base64.ts';

/** The fields of a line. `topic` and `offset` say where a record was; the Base64 ones come before those that they stand beside. */
const FIELDS: readonly string[] = [
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers'],
  ...['keyBase64', 'valueBase64', 'headersBase64'],
];
type Line = { readonly [Field in string]?: unknown };

type Text = (bytes: Uint8Array | null) => string | null;

/** With `--schema`: the JSON text of a key and a value that were decoded. */
export interface DecodedParts {
  readonly key: string | undefined;
  readonly value: string | undefined;
}

/** As {@link writeJson}, with the decoded parts as JSON within the line. */
export function writeDecodedJson(record: ConsumerRecord, decoded: DecodedParts): string {
  const { topic, partition, offset, timestamp, headers } = record;
  const rest = {
    topic,
    partition,
    offset,
    timestamp,
    headers,
    key: decoded.key === undefined ? record.key : null,
    value: decoded.value === undefined ? record.value : null,
  };
  const members = Object.entries(JSON.parse(writeJson(rest, 'text')) as Line).map(([name, member]) => {
    const text = name === 'key' || name === 'value' ? decoded[name] : undefined;
    return `"${name}":${text ?? JSON.stringify(member)}`;
  });
  return `{${members.join(',')}}`;
}

/** Bytes that are no UTF-8 become U+FFFD in the text: then the exact ones stand beside it. */
export function writeJson({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord, encoding: RecordEncoding): string {
  const base64: Text = (bytes) => (bytes === null ? null : toBase64(bytes));
  const text: Text = encoding === 'base64' ? base64 : (bytes) => (bytes === null ? null : buffer(bytes).toString());
  const fits = (bytes: Uint8Array | null): boolean => bytes === null || encoding === 'base64' || isUtf8(bytes);
  const object = headersObject(headers, text);
  const headersFit = headers.every((header) => fits(header.value)) && keepsOrder(headers, object);
  return JSON.stringify({
    ...{ topic, partition, offset, timestamp, key: text(key), value: text(value), headers: object },
    ...(!fits(key) && { keyBase64: base64(key) }),
    ...(!fits(value) && { valueBase64: base64(value) }),
    ...(!headersFit && { headersBase64: headers.map((header) => ({ key: header.key, value: base64(header.value) })) }),
  });
}

/** A name that repeats has an array of its values. */
function headersObject(headers: readonly RecordHeader[], text: Text) {
  const values = new Map<string, (string | null)[]>();
  for (const { key, value } of headers) values.set(key, [...(values.get(key) ?? []), text(value)]);
  return Object.fromEntries([...values].map(([key, all]) => [key, all.length === 1 ? all[0] : all]));
}

/** An object gathers what repeats, and puts names that are numbers first. */
function keepsOrder(headers: readonly RecordHeader[], object: Readonly<Record<string, unknown>>): boolean {
  const names = Object.entries(object).flatMap(([name, value]) => (Array.isArray(value) ? value.map(() => name) : [name]));
  return names.every((name, at) => name === headers[at]?.key);
}

/** What a line says of a record, for {@link Producer.send}: all of it in bytes. */
export interface LineRecord extends ProducerRecord {
  readonly key?: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: readonly RecordHeader[];
}

export interface ReadOptions {
  readonly encoding: RecordEncoding;
  /** Whether records go to the partitions that their lines name. */
  readonly keepPartitions: boolean;
  /** The parts that a schema takes: a string keeps its quotes there. Default: none. */
  readonly jsonParts?: readonly string[];
}

/** Undefined: the line is blank. Errors: {@link Failure} saying what is wrong with the line. */
export function readJson(json: string, { encoding, keepPartitions, jsonParts = [] }: ReadOptions): LineRecord | undefined {
  // Where files were joined, a byte order mark may stand before it: that goes too.
  const text = json.trim();
  if (text === '') return undefined;
  const line = parsed(text);
  const { key, value, headers, keyBase64, valueBase64, headersBase64 } = line;
  const partition = partitionOf(line, keepPartitions);
  const timestamp = timestampOf(line['timestamp']);
  const part = (name: string, given: unknown) =>
    typeof given === 'string' && jsonParts.includes(name) ? Buffer.from(JSON.stringify(given)) : bytesOf(text, name, given, encoding);
  return {
    key: keyBase64 === undefined ? part('key', key) : bytesOf(text, 'keyBase64', keyBase64, 'base64'),
    value: valueBase64 === undefined ? part('value', value) : bytesOf(text, 'valueBase64', valueBase64, 'base64'),
    headers: headersBase64 === undefined ? headersOf(headers, encoding) : headersOf(headersBase64, 'base64'),
    ...(timestamp !== undefined && { timestamp }),
    ...(partition !== undefined && { partition }),
  };
}

/** With known fields alone, and a value: a slip of the pen would else be a deletion. */
function parsed(text: string): Line {
  let line: unknown;
  try {
    line = JSON.parse(text);
  } catch (error) {
    throw new Failure(`it is not JSON: ${messageOf(error)}. Each record takes one line, as jq -c prints it`);
  }
  if (typeof line !== 'object' || line === null || Array.isArray(line))
    throw new Failure(`it is ${shown(line)}, and a record is an object: {"key":"a","value":"b"}`);
  const unknown = Object.keys(line).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) {
    const guess = nearest(unknown.toLowerCase(), FIELDS);
    const hint =
      guess !== undefined && guess.distance <= 2
        ? `did you mean ${quoted(guess.candidate)}?`
        : 'to send whole lines as values, leave out --format json';
    throw new Failure(`a record has key, value, headers and timestamp, and no field ${quoted(unknown)}: ${hint}`);
  }
  if ('value' in line || 'valueBase64' in line) return line;
  throw new Failure('it has no "value"; null deletes the key in a compacted topic');
}

/** What is no text is sent as the JSON that stands in the line: numbers keep their digits, and objects the order of their fields. */
function bytesOf(text: string, name: string, given: unknown, encoding: RecordEncoding): Uint8Array | null {
  if (given === undefined || given === null) return null;
  if (typeof given === 'string') return decoded(given, encoding);
  if (encoding === 'base64') throw new Failure(`${quoted(name)} is ${shown(given)}, and was to be base64`);
  return Buffer.from(memberText(text, name));
}

function decoded(text: string, encoding: RecordEncoding): Uint8Array {
  if (encoding === 'base64') return fromBase64(text);
  if (!text.isWellFormed()) throw new Failure(`${quoted(text)} has half of a character (a lone surrogate), which no UTF-8 can hold`);
  return Buffer.from(text);
}

/** What stands behind the name of a member of an object, as it stands there. `json` is valid. */
function memberText(json: string, name: string): string {
  let depth = 0;
  let label = '';
  let start: number | undefined;
  let found = '';
  for (let at = 0; at < json.length; at++) {
    const sign = json[at];
    if (sign === '"') {
      const end = endOfString(json, at);
      if (start === undefined) label = json.slice(at, end + 1);
      at = end;
    }
    if (sign === '}' || sign === ']') depth--;
    if (start === undefined) start = sign === ':' ? at + 1 : undefined;
    else if (depth === 0 || (depth === 1 && sign === ',')) {
      if (JSON.parse(label) === name) found = json.slice(start, at).trim();
      start = undefined;
    }
    if (sign === '{' || sign === '[') depth++;
  }
  return found;
}

/** Where the string that begins there has its closing quote. */
function endOfString(json: string, start: number): number {
  let at = start + 1;
  while (json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at;
}

/** Undefined: the key says where the record goes. A line with an offset is from `consume`, and tells where the record was. */
function partitionOf({ partition, offset }: Line, keep: boolean): number | undefined {
  if (partition === undefined || partition === null || (!keep && offset !== undefined)) return undefined;
  if (!keep)
    throw new Failure('it names a partition: add --keep-partitions to send records there, or leave it out to have them go by their keys');
  if (Number.isSafeInteger(partition)) return partition as number;
  throw new Failure(`"partition" is ${shown(partition)}, and was to be a whole number`);
}

function timestampOf(timestamp: unknown): number | undefined {
  // -1 is Kafka's for none.
  if (timestamp === undefined || timestamp === null || timestamp === -1) return undefined;
  if (typeof timestamp === 'number') return Math.floor(asMilliseconds(timestamp));
  if (typeof timestamp === 'string') return timeOf(timestamp);
  throw new Failure(`"timestamp" is ${shown(timestamp)}, and was to be milliseconds since 1970`);
}

/** From an object, as {@link headersObject} makes it, or a list of `{ key, value }`. */
function headersOf(headers: unknown, encoding: RecordEncoding): RecordHeader[] {
  if (headers === undefined || headers === null) return [];
  if (typeof headers !== 'object') throw new Failure(`"headers" is ${shown(headers)}, and was to be an object: {"name":"value"}`);
  const pairs = Array.isArray(headers)
    ? headers.map((header: unknown) => [(header as RecordHeader | null)?.key, (header as RecordHeader | null)?.value])
    : Object.entries(headers).flatMap(([name, value]) => (Array.isArray(value) ? value : [value]).map((each: unknown) => [name, each]));
  return pairs.map(([key, value]) => {
    if (typeof key !== 'string') throw new Failure('a header in the list of "headers" has no "key"');
    if (value === null) return { key, value };
    if (typeof value === 'string') return { key, value: decoded(value, encoding) };
    throw new Failure(`the header ${quoted(key)} is ${shown(value)}, and was to be a text or null`);
  });
}
