/** CRC-32 (IEEE 802.3, as in zlib). For a header of some dozen bytes, plain TypeScript is faster than a call into native code. */
import { Crc } from './crc.ts';

export const IEEE = new Crc(0xedb88320);

/** Returns the CRC-32 of `bytes[start, end)`. To compute a CRC in parts, pass the CRC of the preceding bytes as `seed`. */
export function crc32(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  return IEEE.of(bytes, start, end, seed);
}
