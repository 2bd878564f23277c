import * as zlib from 'node:zlib';
import type { Crc32c } from '../record/types.ts';
import { crcLibrary } from './native/napi-library.ts';

/** `@types/node` lacks this function, and so do Bun and Deno, on which the SDK also runs. */
const { crc32c: builtIn } = zlib as { readonly crc32c?: Crc32c };

/**
 * Returns the unsigned CRC32C (RFC 3720, appendix B.4) of `bytes`. `seed` is the checksum of the preceding bytes. On Node it needs no
 * native package, so an application can be bundled into one file.
 */
export const crc32c: Crc32c = (bytes, seed = 0) => (builtIn ?? crcLibrary().crc32c)(bytes, seed >>> 0);
