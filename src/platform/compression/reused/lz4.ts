/** Decodes an lz4 frame of independent blocks. */
import { viewOf } from '../../../base/bytes.ts';
import { hasUsualDescriptor, lz4Blocks, matchesContent } from '../../../record/lz4-frame.ts';
import { decodeLz4Block } from '../lz4-block.ts';
import { DECLINED, type Decoder } from './decoder.ts';

export const decodeLz4: Decoder = (bytes, output, limit) => {
  const frame = lz4Blocks(bytes);
  if (frame === undefined || !hasUsualDescriptor(bytes)) return DECLINED;
  const input = viewOf(bytes);
  let size = 0;
  for (const { at, length, isCompressed } of frame.blocks) {
    const start = size;
    if (isCompressed) size = decodeLz4Block(input, at, at + length, output, start, Math.min(limit, start + frame.blockBytes));
    else if (length <= limit - start) {
      new Uint8Array(output.buffer).set(bytes.subarray(at, at + length), start);
      size += length;
    }
    // Leave the frame to the ordinary codec if this block is damaged, or if it is empty, because the native library takes an empty block
    // for the end of the frame.
    if (size <= start) return DECLINED;
  }
  return matchesContent(bytes, frame, new Uint8Array(output.buffer, 0, size)) ? size : DECLINED;
};
