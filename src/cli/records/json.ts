/** Formats records as JSON lines and parses them back. `produce --format json` reads the output of `consume --format json` without loss. */
import { isUtf8 } from 'node:buffer';
import { sentenceOf } from '../../base/errors.ts';
import { formatValue, quoted } from '../../base/format-value.ts';
import { membersOf } from '../../base/json/text.ts';
import { nearest } from '../../base/nearest.ts';
import { asMilliseconds, otherTimeUnit } from '../../base/time-units.ts';
import type { ConsumerRecord, ProducerRecord } from '../../client/index.ts';
import { headersOfCopy } from '../../record/job-id.ts';
import type { RecordHeader } from '../../record/types.ts';
import { timeOf } from '../arguments/times.ts';
import { Failure } from '../failures.ts';
import { buffer, fromBase64, type RecordEncoding } from './base64.ts';

/** The fields of a line. `topic` and `offset` say where a record came from. A Base64 field takes precedence over its plain counterpart. */
const FIELDS: readonly string[] = [
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers'],
  ...['keyBase64', 'valueBase64', 'headersBase64'],
  // These fields come from a REST download, and say how it decoded the bytes.
  ...['keyFormat', 'valueFormat', 'keySchemaId', 'valueSchemaId', 'keyMessage', 'valueMessage', 'form'],
];
/** One line of JSON input, parsed but not validated yet. */
type JsonLine = { readonly [Field in string]?: unknown };

/** Converts a key, a value or a header's value to its text in a JSON line. Null stays null. */
type BytesToText = (bytes: Uint8Array | null) => string | null;

/** The JSON text of the key and value that `--schema` decoded. */
export interface DecodedParts {
  readonly key: string | undefined;
  readonly value: string | undefined;
}

/** Like {@link writeJson}, but embeds the decoded parts as JSON. */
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
  const members = Object.entries(JSON.parse(writeJson(rest, 'text')) as JsonLine).map(([name, member]) => {
    const text = name === 'key' || name === 'value' ? decoded[name] : undefined;
    return `"${name}":${text ?? JSON.stringify(member)}`;
  });
  return `{${members.join(',')}}`;
}

/** Formats a record as a JSON line. Invalid UTF-8 becomes U+FFFD in the text, so the exact bytes are then added in a Base64 field. */
export function writeJson({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord, encoding: RecordEncoding): string {
  const base64: BytesToText = (bytes) => (bytes === null ? null : bytes.toBase64());
  const text: BytesToText = encoding === 'base64' ? base64 : (bytes) => (bytes === null ? null : buffer(bytes).toString());
  const fits = (bytes: Uint8Array | null): boolean => bytes === null || encoding === 'base64' || isUtf8(bytes);
  const object = headersObject(headers, text);
  const headersFit = headers.every((header) => fits(header.value)) && keepsOrder(headers, object);
  return JSON.stringify({
    topic,
    partition,
    offset,
    timestamp,
    key: text(key),
    value: text(value),
    headers: object,
    ...(!fits(key) && { keyBase64: base64(key) }),
    ...(!fits(value) && { valueBase64: base64(value) }),
    ...(!headersFit && { headersBase64: headers.map((header) => ({ key: header.key, value: base64(header.value) })) }),
  });
}

/** Converts headers to an object. A repeated name gets an array of its values. */
function headersObject(headers: readonly RecordHeader[], text: BytesToText) {
  const values = new Map<string, (string | null)[]>();
  for (const { key, value } of headers) values.getOrInsert(key, []).push(text(value));
  return Object.fromEntries([...values].map(([key, all]) => [key, all.length === 1 ? all[0] : all]));
}

/**
 * Returns true if `object` lists the headers in their original order. It may not, because it groups the values of a repeated name, and
 * JavaScript puts numeric property names first.
 */
function keepsOrder(headers: readonly RecordHeader[], object: Readonly<Record<string, unknown>>): boolean {
  const names = Object.entries(object).flatMap(([name, value]) => (Array.isArray(value) ? value.map(() => name) : [name]));
  return names.every((name, at) => name === headers[at]?.key);
}

/** The record parsed from a line, as bytes, ready for {@link Producer.send}. */
export interface LineRecord extends ProducerRecord {
  readonly key?: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: readonly RecordHeader[];
}

export interface ReadOptions {
  readonly encoding: RecordEncoding;
  /** Whether records go to the partitions that their lines name. */
  readonly keepPartitions: boolean;
  /**
   * Which of `key` and `value` are later encoded with a schema. Such a field is kept as JSON text, so a string keeps its quotes. Default:
   * none.
   */
  readonly jsonParts?: readonly string[];
  /** The JSON representation (`--form`) of the fields that are encoded with a schema. Default: standard. */
  readonly form?: string | undefined;
}

/** Parses a JSON line into a record. Returns undefined for a blank line, and throws a {@link Failure} for an invalid one. */
export function readJson(
  json: string,
  { encoding, keepPartitions, jsonParts = [], form = 'standard' }: ReadOptions,
): LineRecord | undefined {
  // `trim` also removes a byte order mark, which concatenated files can have at the start of a line.
  const text = json.trim();
  if (text === '') return undefined;
  const line = parseLine(text);
  const { key, value, headers, keyBase64, valueBase64, headersBase64 } = line;
  for (const name of ['key', 'value']) checkDecoded(line, name, jsonParts.includes(name), form);
  const partition = partitionOf(line, keepPartitions);
  const timestamp = timestampOf(line['timestamp']);
  const own = headersBase64 === undefined ? headersOf(headers, encoding) : headersOf(headersBase64, 'base64');
  const part = (name: string, given: unknown) =>
    typeof given === 'string' && jsonParts.includes(name) ? Buffer.from(JSON.stringify(given)) : bytesOf(text, name, given, encoding);
  return {
    key: keyBase64 === undefined ? part('key', key) : bytesOf(text, 'keyBase64', keyBase64, 'base64'),
    value: valueBase64 === undefined ? part('value', value) : bytesOf(text, 'valueBase64', valueBase64, 'base64'),
    headers: line['offset'] === undefined ? own : headersOfCopy(own),
    ...(storedTimeOf(line) ?? (timestamp !== undefined && { timestamp })),
    ...(partition !== undefined && { partition }),
  };
}

/**
 * Checks a key or value that a REST download had decoded, such as from Avro to JSON. Unless the line also has its original bytes, it must
 * be encoded again from the same JSON representation (`form`). Otherwise this throws, because the wrong bytes would be stored.
 */
function checkDecoded(line: JsonLine, name: string, isEncoded: boolean, form: string): void {
  const format = line[`${name}Format`];
  if (format === undefined || line[`${name}Base64`] !== undefined) return;
  if (!isEncoded)
    throw new Failure(
      `The ${name} was decoded from ${formatValue(format)}. Encode it with a schema or a number format, or keep ${name}Base64.`,
    );
  const { form: own = 'standard' } = line;
  if (own !== form && line[`${name}SchemaId`] !== undefined)
    throw new Failure(`The line's form is ${formatValue(own)}. Give it with --form.`);
}

/** What to do with a file that is one JSON array of records. */
export const ONE_PER_LINE = "Write one record per line, as `jq -c '.[]'` does.";

/** Parses a line. It requires a value and rejects unknown fields, because a typo would otherwise turn the record into a tombstone. */
function parseLine(text: string): JsonLine {
  if (text.startsWith('[')) throw new Failure(`The input is a JSON array. ${ONE_PER_LINE}`);
  let line: unknown;
  try {
    line = JSON.parse(text);
  } catch (error) {
    throw new Failure(`The line is not JSON: ${sentenceOf(error)} Write one record per line, as \`jq -c\` does.`);
  }
  if (typeof line !== 'object' || line === null)
    throw new Failure(`The line is ${formatValue(line)}, but a record must be an object such as {"key":"a","value":"b"}.`);
  const unknown = Object.keys(line).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) {
    const guess = nearest(unknown.toLowerCase(), FIELDS);
    const hint =
      guess !== undefined && guess.distance <= 2
        ? `Did you mean ${quoted(guess.candidate)}?`
        : 'To send whole lines as values, leave out --format json.';
    throw new Failure(`Unknown field ${quoted(unknown)}. A record has key, value, headers and timestamp. ${hint}`);
  }
  if ('value' in line || 'valueBase64' in line) return line;
  throw new Failure('The line has no "value". Use null to delete the key in a compacted topic.');
}

/** Returns a key's or value's bytes. Anything but a string keeps its JSON text from the line, with its digits and its field order. */
function bytesOf(text: string, name: string, given: unknown, encoding: RecordEncoding): Uint8Array | null {
  if (given === undefined || given === null) return null;
  if (typeof given === 'string') return textToBytes(given, encoding);
  if (encoding === 'base64') throw new Failure(`${quoted(name)} must be base64, not ${formatValue(given)}.`);
  return Buffer.from(membersOf(text).get(name) ?? '');
}

function textToBytes(text: string, encoding: RecordEncoding): Uint8Array {
  if (encoding === 'base64') return fromBase64(text);
  if (!text.isWellFormed())
    throw new Failure(`${quoted(text)} contains a lone surrogate (half of a character), which UTF-8 cannot encode.`);
  return Buffer.from(text);
}

/**
 * Returns the line's target partition, or undefined to partition by key. A line with an offset comes from `consume`, so its partition only
 * says where the record was.
 */
function partitionOf({ partition, offset }: JsonLine, keep: boolean): number | undefined {
  if (partition === undefined || partition === null || (!keep && offset !== undefined)) return undefined;
  if (!keep)
    throw new Failure('The line names a partition. Add --keep-partitions to send records there, or remove the field to partition by key.');
  if (Number.isSafeInteger(partition)) return partition as number;
  throw new Failure(`"partition" must be a whole number, not ${formatValue(partition)}.`);
}

/**
 * Handles a line from `consume` whose timestamp does not look like milliseconds, such as one in seconds. Returns its timestamp and offset,
 * so that the timestamp is copied as it was stored instead of being refused. Returns undefined for any other line.
 */
function storedTimeOf({ timestamp, offset }: JsonLine): { readonly timestamp: number; readonly offset: number } | undefined {
  if (typeof offset !== 'number' || typeof timestamp !== 'number') return undefined;
  return Number.isSafeInteger(timestamp) && otherTimeUnit(timestamp) !== undefined ? { timestamp, offset } : undefined;
}

function timestampOf(timestamp: unknown): number | undefined {
  // Kafka uses -1 for "no timestamp".
  if (timestamp === undefined || timestamp === null || timestamp === -1) return undefined;
  if (typeof timestamp === 'number') return Math.floor(asMilliseconds(timestamp));
  if (typeof timestamp === 'string') return timeOf(timestamp);
  throw new Failure(`"timestamp" must be milliseconds since 1970, not ${formatValue(timestamp)}.`);
}

/** Reads headers from an object, as {@link headersObject} creates it, or from a list of `{ key, value }`. */
function headersOf(headers: unknown, encoding: RecordEncoding): RecordHeader[] {
  if (headers === undefined || headers === null) return [];
  if (typeof headers !== 'object') throw new Failure(`"headers" must be an object such as {"name":"value"}, not ${formatValue(headers)}.`);
  const pairs = Array.isArray(headers)
    ? headers.map((header: unknown) => [(header as RecordHeader | null)?.key, (header as RecordHeader | null)?.value])
    : Object.entries(headers).flatMap(([name, value]) => (Array.isArray(value) ? value : [value]).map((each: unknown) => [name, each]));
  return pairs.map(([key, value]) => {
    if (typeof key !== 'string') throw new Failure('A header in the "headers" list has no "key".');
    if (value === null) return { key, value };
    if (typeof value === 'string') return { key, value: textToBytes(value, encoding) };
    throw new Failure(`The header ${quoted(key)} must be a string or null, not ${formatValue(value)}.`);
  });
}
