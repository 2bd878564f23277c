/** A broker's checksums. Each picks the fastest implementation for the input's length. `seed` is the checksum of the preceding bytes. */
import * as zlib from 'node:zlib';
import { IEEE } from '../base/crc32.ts';
import type { Crc32c } from '../record/types.ts';
import { crc32c } from './crc32c.ts';
import { crcLibrary } from './native/napi-library.ts';

/** A call into native code costs about as much as a CRC-32 of this many bytes in JavaScript. */
const MIN_NATIVE_BYTES = 128;
/** Up to this length Node's CRC32C is faster than the package's, because its calls cost less. */
const MAX_BUILT_IN_BYTES = 1024;

/** CRC-32 (IEEE) for Flotilla's own formats. The package runs at 9 GB/s, three times zlib's speed. */
export function crc32(bytes: Uint8Array, seed = 0): number {
  return bytes.length < MIN_NATIVE_BYTES ? IEEE.of(bytes, 0, bytes.length, seed) : crcLibrary().crc32(bytes, seed);
}

/** The same checksum from zlib, for the test kits, which need no native package. */
export const builtInCrc32: typeof crc32 = (bytes, seed = 0) => zlib.crc32(bytes, seed >>> 0);

/** CRC32C for record batches. The package runs at 3.9 GB/s, and zlib at 2.6 GB/s. */
export const brokerCrc32c: Crc32c = (bytes, seed = 0) =>
  bytes.length <= MAX_BUILT_IN_BYTES ? crc32c(bytes, seed) : crcLibrary().crc32c(bytes, seed);
