/** Formats records as lines and parses them back. `produce` reads what `consume` prints in the same format. JSON is in json.ts. */

import { isUtf8 } from 'node:buffer';
import { quoted } from '../../base/format-value.ts';
import type { ConsumerRecord } from '../../client/index.ts';
import type { RecordHeader } from '../../record/types.ts';
import { Failure } from '../failures.ts';
import { HAS_NUL } from '../files/text.ts';
import { buffer, fromBase64, type RecordEncoding } from './base64.ts';
import { type DecodedParts, type LineRecord, type ReadOptions, readJson, writeDecodedJson, writeJson } from './json.ts';

export type RecordFormat = 'value' | 'key-value' | 'json';

export interface LineOptions {
  readonly format: RecordFormat;
  readonly encoding: RecordEncoding;
}

export interface ParseOptions extends LineOptions, ReadOptions {
  /** The separator between key and value. */
  readonly keySeparator: string;
  /** The text that stands for a null key or value. Default: none, or {@link NULL} with base64. */
  readonly nullMarker: string | undefined;
}

/**
 * The text that stands for null with the base64 encoding, where an empty text means an empty value. `-` is not valid base64, so it cannot
 * be confused with data.
 */
const NULL = '-';
const FOR_BINARY = 'Send binary data as base64, with --encoding base64.';
const TAB = Buffer.from('\t');
const nothing = new Uint8Array();

/** Returns a function that formats a record as a line. With the text encoding, bytes are written unchanged. */
export function lineFormat({ format, encoding }: LineOptions): (record: ConsumerRecord) => string | Uint8Array {
  if (format === 'json') return (record) => writeJson(record, encoding);
  if (format === 'value') return encoding === 'base64' ? ({ value }) => base64(value) : ({ value }) => value ?? nothing;
  if (encoding === 'text') return ({ key, value }) => Buffer.concat([key ?? nothing, TAB, value ?? nothing]);
  return ({ key, value, headers }) => [base64(key), base64(value), ...(headers.length > 0 ? [headersText(headers)] : [])].join('\t');
}

/** Like {@link lineFormat} with the text encoding, but prints JSON for the parts that a schema decoded. */
export function decodedLine(format: RecordFormat, record: ConsumerRecord, decoded: DecodedParts): string | Uint8Array {
  if (format === 'json') return writeDecodedJson(record, decoded);
  const [key, value] = (['key', 'value'] as const).map((part) => (decoded[part] === undefined ? record[part] : Buffer.from(decoded[part])));
  return format === 'value' ? (value ?? nothing) : Buffer.concat([key ?? nothing, TAB, value ?? nothing]);
}

function base64(bytes: Uint8Array | null): string {
  return bytes === null ? NULL : bytes.toBase64();
}

/** Formats headers as `NAME:VALUE,…`, with names and values in base64. */
function headersText(headers: readonly RecordHeader[]): string {
  return headers.map(({ key, value }) => `${Buffer.from(key).toBase64()}:${base64(value)}`).join(',');
}

/** Returns a parser that turns a line into a record, or undefined if the line has none. It throws {@link Failure} for an invalid line. */
export function lineParser(options: ParseOptions): (line: Uint8Array) => LineRecord | undefined {
  const parse = textParser(options);
  return (line) => {
    if (line.includes(0)) throw new Failure(`The line ${HAS_NUL} ${FOR_BINARY}`);
    if (!isUtf8(line)) throw new Failure(`The line is not UTF-8 text. Save the file as UTF-8. ${FOR_BINARY}`);
    return parse(line);
  };
}

function textParser(options: ParseOptions): (line: Uint8Array) => LineRecord | undefined {
  const { format, encoding, keySeparator } = options;
  if (format === 'json') return (line) => readJson(buffer(line).toString(), options);
  const decode = decoder(options);
  if (format === 'value') return (line) => ({ key: null, value: decode(line) });
  const separator = Buffer.from(keySeparator);
  return (line) => {
    const at = buffer(line).indexOf(separator);
    if (at === -1) throw new Failure(`The line has no key, because it has no separator ${quoted(keySeparator)}.`);
    const key = decode(line.subarray(0, at));
    const rest = line.subarray(at + separator.length);
    const end = encoding === 'base64' ? buffer(rest).indexOf(separator) : -1;
    if (end === -1) return { key, value: decode(rest) };
    return { key, value: decode(rest.subarray(0, end)), headers: headersOf(buffer(rest.subarray(end + separator.length)).toString()) };
  };
}

function decoder({ encoding, nullMarker }: ParseOptions): (bytes: Uint8Array) => Uint8Array | null {
  const text = nullMarker ?? (encoding === 'base64' ? NULL : undefined);
  const marker = text === undefined ? undefined : Buffer.from(text);
  const decode = encoding === 'base64' ? (bytes: Uint8Array) => fromBase64(buffer(bytes).toString('latin1')) : (bytes: Uint8Array) => bytes;
  return (bytes) => (marker?.equals(bytes) === true ? null : decode(bytes));
}

function headersOf(text: string): RecordHeader[] {
  return text.split(',').map((header) => {
    const [name = '', value, ...more] = header.split(':');
    if (value === undefined || more.length > 0)
      throw new Failure('The text after the key and value is not a list of headers. Write NAME:VALUE,… in base64.');
    return { key: Buffer.from(fromBase64(name)).toString(), value: value === NULL ? null : fromBase64(value) };
  });
}
