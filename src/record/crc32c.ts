import { Crc } from '../base/crc.ts';

/** The arithmetic of CRC32C, which combines the checksums of pieces. `src/platform/crc32c.ts` computes the checksum of a batch. */
export const CASTAGNOLI = new Crc(0x82f63b78);
