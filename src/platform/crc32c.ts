import { crc32c as plain } from '../record/crc32c.ts';
import type { Crc32c } from '../record/types.ts';
import { nativeCrc } from './native/crc.ts';

/**
 * CRC32C using the processor's instruction, at about 4 GB/s, or in JavaScript if the native library does not load. `seed` is the checksum
 * of the preceding bytes.
 */
export const nativeCrc32c: Crc32c = nativeCrc?.crc32c ?? plain;
