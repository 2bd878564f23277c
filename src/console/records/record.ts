/** Records as the pages hold them. Keys and values stay text, so numbers keep their digits. */

import { deadLetterWriterOf, originHeader } from '../../base/dead-letter-writers.ts';
import { membersOf, partsOf } from '../../base/json/text.ts';
import type { ShownFormat, ShownRecord } from '../../http/api/records/shapes.ts';
import { isNumberFormat, numberFormats } from './number-formats.ts';

export const partNames = ['key', 'value'] as const;
/** Which part of a record is meant: `key` or `value`. */
export type PartName = (typeof partNames)[number];

/** A record's key or value as text, with how it was decoded. */
export interface KeyOrValue {
  readonly format: ShownFormat;
  /** The content as text: JSON if `isJson` is true, base64 if the format is `base64`, and otherwise plain text. */
  readonly text: string;
  readonly isJson: boolean;
  readonly schemaId: number | undefined;
  readonly message: string | undefined;
  readonly problem: string | undefined;
  /** The exact bytes, if they were requested. */
  readonly base64: string | null | undefined;
}

export type Header = ShownRecord['headers'][number];

/** A record as the console holds it, with its key and value as text. */
export interface LoadedRecord
  extends Pick<ShownRecord, 'topic' | 'partition' | 'offset' | 'timestamp' | 'headers' | 'size' | 'uncommitted'> {
  readonly key: KeyOrValue;
  readonly value: KeyOrValue;
}

export const formatNames: Readonly<Record<ShownFormat, string>> = {
  null: 'none',
  text: 'Text',
  json: 'JSON',
  base64: 'Binary',
  unreadable: 'Too large to read',
  avro: 'Avro',
  'json-schema': 'JSON Schema',
  protobuf: 'Protobuf',
  ...numberFormats,
};

/** Parses the JSON of one record from the API, and keeps its key and value as text. */
export function recordOf(json: string): LoadedRecord {
  const shown: ShownRecord = JSON.parse(json);
  const members = membersOf(json);
  const part = (name: PartName): KeyOrValue => {
    const format = shown[`${name}Format`];
    const isJson = format !== 'null' && format !== 'text' && format !== 'base64';
    const given = isJson ? (members.get(name) ?? '') : String(shown[name] ?? '');
    // Remove the quotes from a number, because the API sends NaN and Infinity as JSON strings.
    const text = isNumberFormat(format) ? given.replaceAll('"', '') : given;
    const schemaId = shown[`${name}SchemaId`];
    const message = shown[`${name}Message`];
    const problem = shown[`${name}Problem`];
    return { format, text, isJson, schemaId, message, problem, base64: shown[`${name}Base64`] };
  };
  const { topic, partition, offset, timestamp, headers, size, uncommitted } = shown;
  return { topic, partition, offset, timestamp, headers, size, uncommitted, key: part('key'), value: part('value') };
}

/** Parses the member `records` of an API response. */
export function recordsOf(json: string): LoadedRecord[] {
  return partsOf(membersOf(json).get('records') ?? '[]').map(({ text }) => recordOf(text));
}

/** An item of an API response, such as a job, whose `record` has been converted to the console's form. */
export type WithRecord<Shown> = Omit<Shown, 'record'> & { readonly record: LoadedRecord | undefined };

/** Parses an object from the API, and its member `record` if it has one. */
export function withRecord<Shown>(json: string): WithRecord<Shown> {
  const record = membersOf(json).get('record');
  return { ...JSON.parse(json), record: record === undefined ? undefined : recordOf(record) };
}

/** Decodes base64, up to the first `most` bytes. */
export function bytesOf(base64: string, most = base64.length): Uint8Array {
  return Uint8Array.fromBase64(base64.slice(0, 4 * Math.ceil(most / 3))).subarray(0, most);
}

export function byteLengthOf(base64: string): number {
  return (base64.length / 4) * 3 - (base64.endsWith('==') ? 2 : Number(base64.endsWith('=')));
}

const DEAD_LETTER = 'dead-letter.';

export const isJobIdHeader = ({ key }: Header): boolean => key === 'flotilla-job-id';
export const isDeadLetterHeader = ({ key }: Header): boolean => key.startsWith(DEAD_LETTER);

/** Limits a dead letter's header to 4,000 characters. The SDK never writes longer values, but any producer can write these headers. */
const cut = (text: string | null): string => (text ?? '').slice(0, 4_000).toWellFormed();

/** A fact about a dead letter's origin or failure that its headers carry. */
type DeadLetterField = 'topic' | 'partition' | 'offset' | 'group' | 'attempts' | 'error' | 'message' | 'stack';

/**
 * Returns the failure details from a dead letter's headers, or undefined if the record is not a dead letter. The SDK's consumer writes
 * these headers when it gives up on a record.
 */
export function deadLetterOf({ headers }: LoadedRecord): Partial<Record<DeadLetterField, string>> | undefined {
  const fields = Object.fromEntries(
    headers.filter(isDeadLetterHeader).map(({ key, value }) => [key.slice(DEAD_LETTER.length), cut(value)]),
  );
  return 'topic' in fields ? fields : undefined;
}

export function hasOrigin({ headers }: LoadedRecord): boolean {
  return deadLetterWriterOf(headers) !== undefined;
}

/** Returns the topic that a dead letter came from, and the headers that it had there. Undefined if the record is not a dead letter. */
export function beforeFailure({ headers }: LoadedRecord): { readonly topic: string; readonly headers: readonly Header[] } | undefined {
  const writer = deadLetterWriterOf(headers);
  if (writer === undefined) return undefined;
  const topic = cut(originHeader(writer, headers, writer.topic)?.value ?? null);
  return { topic, headers: headers.filter(({ key }) => !writer.prefixes.some((prefix) => key.startsWith(prefix))) };
}

/** Returns a text like `RangeError: the total is below 0`, or '' if the record is not a dead letter. */
export function failureOf(record: LoadedRecord): string {
  const writer = deadLetterWriterOf(record.headers);
  const last = cut(record.headers.findLast(({ key }) => key === writer?.message)?.value ?? null);
  const { error, message = last } = deadLetterOf(record) ?? {};
  return [error, message].filter(Boolean).join(': ');
}
