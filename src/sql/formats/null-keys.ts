/**
 * The key of the group whose only key column is null. A compacted topic takes no record without a key, so the group needs bytes that no
 * value has. Topics hold them, so they never change.
 *
 *   JSON                      the document `null`, with a space after it if the column is JSON
 *   KAFKA, NUMERIC            the text `null`
 *   any other                 the byte 0xFF, which is no UTF-8, no number of Kafka's, no Protobuf message, and no schema's id
 *
 * A key of the type BYTES in the format KAFKA has no such bytes.
 */
import type { Layout } from './layout.ts';

const NULL_TEXT = new TextEncoder().encode('null');
const SPACED_NULL = new TextEncoder().encode('null ');
const NO_UTF8 = Uint8Array.of(0xff);

export function nullKeyOf({ format, columns: [column, other] }: Layout): Uint8Array | undefined {
  if (column === undefined || other !== undefined) return undefined;
  const { kind } = column.type;
  // A JSON column can hold JSON's `null`, which is a different GROUP BY group than SQL's NULL. A trailing space tells the two keys apart.
  if (format.name === 'JSON') return kind === 'JSON' ? SPACED_NULL : NULL_TEXT;
  if (format.name !== 'KAFKA') return NO_UTF8;
  if (kind === 'BYTES') return undefined;
  return kind === 'NUMERIC' ? NULL_TEXT : NO_UTF8;
}
