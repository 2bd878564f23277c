/** Decodes snappy with its library. The library allocates a buffer for each block, which this decoder frees at once. */
import { snappyLibrary } from '../../native/napi-library.ts';
import { snappyBlocks } from '../snappy-blocks.ts';
import type { Decoder } from './decoder.ts';

/** Makes the library copy its output into a buffer that V8 owns, because only such a buffer can be freed on request. */
const OPTIONS = { asBuffer: true, copyOutputData: true } as const;

export const decodeSnappy: Decoder = (bytes, output, limit) => {
  const { blocks, size } = snappyBlocks(bytes, limit);
  if (size > limit) return size;
  const plain = new Uint8Array(output.buffer);
  let to = 0;
  for (const block of blocks) {
    const part = snappyLibrary().uncompressSync(block, OPTIONS) as Buffer<ArrayBuffer>;
    plain.set(part, to);
    to += part.length;
    part.buffer.transfer(0);
  }
  return size;
};
