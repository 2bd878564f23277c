/**
 * How a record names its schema, as Confluent's serializers write it.
 *
 *   by id     u8 0, i32 id (big-endian), body
 *   by GUID   u8 1, 16 bytes GUID, body
 *
 * The same bytes may stand in the header `__key_schema_id` or `__value_schema_id` instead. The key or value then has no prefix, and
 * Protobuf's message indexes follow the id in the header.
 */
import type { RecordHeader } from '../record/types.ts';

export type RecordPart = 'key' | 'value';

/** How a record identifies its schema: by id, or by GUID as a UUID in lower case. */
export type SchemaName = { readonly id: number } | { readonly guid: string };

/** A record's key or value, split into the name of its schema and its body. */
export interface FramedBody {
  readonly name: SchemaName;
  /** The bytes after the schema's name, as a `SchemaCodec` takes them. */
  readonly body: Uint8Array;
}

const ID_BYTES = 5;
const GUID_BYTES = 17;

export function frame(id: number, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(ID_BYTES + body.length);
  new DataView(bytes.buffer).setInt32(1, id);
  bytes.set(body, ID_BYTES);
  return bytes;
}

/**
 * Splits a key or a value into its schema's name and its body. Returns undefined if neither the headers nor the bytes name a schema. The
 * last header wins, and takes precedence over the bytes.
 */
export function unframe(bytes: Uint8Array, part: RecordPart = 'value', headers: readonly RecordHeader[] = []): FramedBody | undefined {
  const wanted = part === 'key' ? '__key_schema_id' : '__value_schema_id';
  const header = headers.findLast(({ key }) => key === wanted)?.value;
  if (header === undefined || header === null) return split(bytes);
  const named = split(header);
  if (named === undefined) return undefined;
  if (named.body.length === 0) return { name: named.name, body: bytes };
  const body = new Uint8Array(named.body.length + bytes.length);
  body.set(named.body);
  body.set(bytes, named.body.length);
  return { name: named.name, body };
}

/** The subject of a topic's keys or values: Confluent's TopicNameStrategy. */
export function subjectOf(topic: string, part: RecordPart): string {
  return `${topic}-${part}`;
}

/**
 * Returns the topic whose ACLs govern a subject: `orders` for `orders-value` and `orders-key`. For any other subject it returns the subject
 * itself. A context prefix stays in the name, unless it is the default context.
 */
export function topicOfSubject(subject: string): string {
  return subject.replace(/^:\.:/, '').replace(/(?<=.)-(?:key|value)$/s, '');
}

function split(bytes: Uint8Array): FramedBody | undefined {
  if (bytes[0] === 0 && bytes.length >= ID_BYTES)
    return { name: { id: new DataView(bytes.buffer, bytes.byteOffset).getInt32(1) }, body: bytes.subarray(ID_BYTES) };
  if (bytes[0] !== 1 || bytes.length < GUID_BYTES) return undefined;
  const hex = bytes.subarray(1, GUID_BYTES).toHex();
  return { name: { guid: hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') }, body: bytes.subarray(GUID_BYTES) };
}
