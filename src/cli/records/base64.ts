/** Reads the base64 in lines of records. */
import { fromBase64 as decode } from '../../base/base64.ts';
import { quoted } from '../../base/format-value.ts';
import { Failure } from '../failures.ts';

/** The encoding of keys, values and header values in a line. */
export type RecordEncoding = 'text' | 'base64';

/** Decodes base64, or throws a {@link Failure} that says what is wrong. */
export function fromBase64(text: string): Uint8Array {
  const trimmed = text.trim();
  const bytes = decode(trimmed);
  if (bytes !== undefined) return buffer(bytes);
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(trimmed)) throw new Failure(`${quoted(trimmed)} is not base64.`);
  throw new Failure(`${quoted(trimmed)} is incomplete base64. Its length must be a multiple of 4, padded with =.`);
}

/** Returns a Buffer view of the same bytes. */
export function buffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
