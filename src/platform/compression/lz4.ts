/**
 * The lz4 codec, using the package `lz4-napi`. The format is the one that Kafka clients write: frames of independent blocks
 * (https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md).
 *
 * The library does not limit its output, so the decompressed size is computed from the compressed bytes first.
 */
import { tooLarge } from '../../record/compression.ts';
import { type Lz4Block, lz4Blocks } from '../../record/lz4-frame.ts';
import type { Compression } from '../../record/types.ts';
import { lz4Library } from '../native/napi-library.ts';
import { damaged } from './codecs.ts';
import { lz4BlockSize } from './lz4-block.ts';

export const lz4Compression: Compression = {
  name: 'lz4',
  compress: (bytes) => lz4Library().compressFrameSync(asBuffer(bytes)),
  decompress: (bytes, maxBytes) => {
    const frame = lz4Blocks(bytes);
    if (frame === undefined) throw damaged('lz4');
    const { blocks, blockBytes, end } = frame;
    if (blocks.length * blockBytes > maxBytes && exceeds(bytes, blocks, maxBytes)) throw tooLarge(maxBytes);
    return lz4Library().decompressFrameSync(asBuffer(bytes.subarray(0, end)));
  },
};

/** Whether the blocks hold more than `maxBytes` when they are decompressed. */
function exceeds(bytes: Uint8Array, blocks: readonly Lz4Block[], maxBytes: number): boolean {
  let size = 0;
  for (const { at, length, isCompressed } of blocks) {
    size += isCompressed ? lz4BlockSize(bytes, at, at + length) : length;
    if (size > maxBytes) return true;
  }
  return false;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
