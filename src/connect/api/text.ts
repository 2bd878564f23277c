import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** @internal Returns the encoding that the byte order mark at the start of a file names, if it has one. */
export function markedEncoding(head: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  return getBOMEncoding(head) ?? undefined;
}
