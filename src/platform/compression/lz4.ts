/**
 * The lz4 codec, using the package `lz4-napi`. The format is the one that Kafka clients write: frames of independent blocks
 * (https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md).
 *
 * The library does not limit its output, so the decompressed size is computed from the compressed bytes first.
 */
import { compressFrameSync, decompressFrameSync } from 'lz4-napi';
import { tooLarge } from '../../record/compression.ts';
import { type Lz4Block, lz4Blocks } from '../../record/lz4-frame.ts';
import type { Compression } from '../../record/types.ts';
import { damaged } from './codecs.ts';

export const lz4Compression: Compression = {
  name: 'lz4',
  compress: (bytes) => compressFrameSync(asBuffer(bytes)),
  decompress: (bytes, maxBytes) => {
    const frame = lz4Blocks(bytes);
    if (frame === undefined) throw damaged('lz4');
    const { blocks, blockBytes, end } = frame;
    if (blocks.length * blockBytes > maxBytes && exceeds(bytes, blocks, maxBytes)) throw tooLarge(maxBytes);
    return decompressFrameSync(asBuffer(bytes.subarray(0, end)));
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

/** Computes the decompressed size of a block by walking its tokens, without copying. */
function lz4BlockSize(bytes: Uint8Array, from: number, end: number): number {
  let size = 0;
  let at = from;
  const extended = (length: number): number => {
    let total = length;
    if (length === 15) {
      for (let byte = 255; byte === 255; total += byte) {
        if (at >= end) throw damaged('lz4');
        byte = bytes[at++] as number;
      }
    }
    return total;
  };
  while (at < end) {
    const token = bytes[at++] as number;
    const literals = extended(token >> 4);
    size += literals;
    at += literals;
    if (at >= end) break;
    at += 2;
    size += extended(token & 15) + 4;
  }
  return size;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
