/**
 * The forms of compressed records that every client reads. A codec's format allows more, and clients differ in what they do with the rest:
 * librdkafka stops after the first gzip member and refuses bytes after an lz4 frame, and zstd in older Nodes stops after the first frame.
 */
import { invalidBatch } from './batch.ts';
import { isLinked, lz4Blocks } from './lz4-frame.ts';
import type { CompressionName } from './types.ts';
import { singleZstdFrame } from './zstd-frame.ts';

/**
 * Whether `stored`, which has decompressed to `plainBytes`, is one gzip member or one frame, with nothing after it.
 * @throws FlotillaError INVALID_RECORD for linked lz4 blocks, which Kafka refuses too
 */
export function isSingleFrame(codec: CompressionName, stored: Uint8Array, plainBytes: number): boolean {
  switch (codec) {
    case 'gzip':
      // A gzip member ends with its own decompressed size (RFC 1952). If that is the total, the last member holds all the records.
      return (
        new DataView(stored.buffer, stored.byteOffset).getUint32(stored.length - 4, true) === plainBytes && !mayHaveEmptyGzipMember(stored)
      );
    case 'lz4':
      if (isLinked(stored)) throw invalidBatch("its lz4 blocks are linked, and Kafka's Java client reads only independent blocks");
      return lz4Blocks(stored)?.end === stored.length;
    case 'zstd':
      return singleZstdFrame(stored) !== undefined;
    default:
      return true;
  }
}

/** The first two bytes of a gzip member. */
const GZIP_ID1 = 0x1f;
const GZIP_ID2 = 0x8b;
const GZIP_TRAILER_BYTES = 8;

/**
 * Whether a member without data may come before another member. Its trailer is all zeros, and the next header follows at once. Compressed
 * data can look like that by chance, which only costs compressing the batch again.
 */
function mayHaveEmptyGzipMember(stored: Uint8Array): boolean {
  for (let at = stored.indexOf(GZIP_ID1, GZIP_TRAILER_BYTES); at >= 0; at = stored.indexOf(GZIP_ID1, at + 1))
    if (stored[at + 1] === GZIP_ID2 && stored.subarray(at - GZIP_TRAILER_BYTES, at).every((byte) => byte === 0)) return true;
  return false;
}
