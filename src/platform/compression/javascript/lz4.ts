/** The functions of the package `lz4-napi` that Flotilla uses, in JavaScript. They take over where that package does not load. */
import { viewOf } from '../../../base/bytes.ts';
import { hasValidDescriptor, isLinked, lz4Blocks, matchesContent, withHeaderChecksum } from '../../../record/lz4-frame.ts';
import { damaged } from '../codecs.ts';
import { decodeLz4Block, encodeLz4Block, lz4BlockSize, WORD_BYTES } from '../lz4-block.ts';

export interface Lz4Library {
  compressFrameSync(bytes: Buffer): Uint8Array;
  /** Decompresses a whole frame, without any limit on the output size. */
  decompressFrameSync(frame: Buffer): Uint8Array;
  /** Returns the size of the input as four little-endian bytes, and then one block. */
  compressSync(bytes: Buffer): Uint8Array;
  /** Reads what `compressSync` writes. The stated size may be larger than the result. */
  uncompressSync(sizeAndBlock: Buffer): Uint8Array;
}

export const lz4InJavaScript: Lz4Library = {
  compressFrameSync: compressFrame,
  decompressFrameSync: decompressFrame,
  compressSync: (bytes) => Buffer.concat([uint32(bytes.length), encodeLz4Block(bytes)]),
  uncompressSync: decompressSizedBlock,
};

const BLOCK_BYTES = 64 << 10;
/**
 * The header of an lz4 frame: the magic number, the flags (version 1, independent blocks), the block size (64 KiB), and a last byte that is
 * filled with the header checksum.
 */
const FRAME_HEADER = withHeaderChecksum(Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0));
/** This bit of a block's length marks a block that is stored without compression. */
const STORED = 0x8000_0000;
const SIZE_BYTES = 4;

function compressFrame(bytes: Uint8Array): Uint8Array {
  const parts = [FRAME_HEADER];
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const plain = bytes.subarray(at, at + BLOCK_BYTES);
    const block = encodeLz4Block(plain);
    if (block.length < plain.length) parts.push(uint32(block.length), block);
    else parts.push(uint32(STORED + plain.length), plain);
  }
  parts.push(uint32(0));
  return Buffer.concat(parts);
}

function decompressFrame(bytes: Uint8Array): Uint8Array {
  const frame = lz4Blocks(bytes);
  if (frame === undefined || !hasValidDescriptor(bytes)) throw damaged('lz4');
  const sizes = frame.blocks.map(({ at, length, isCompressed }) => (isCompressed ? lz4BlockSize(bytes, at, at + length) : length));
  if (sizes.some((size) => size > frame.blockBytes)) throw damaged('lz4');
  const plain = new Uint8Array(sizes.reduce((sum, size) => sum + size, WORD_BYTES));
  const input = viewOf(bytes);
  const output = viewOf(plain);
  let start = 0;
  for (const [index, { at, length, isCompressed }] of frame.blocks.entries()) {
    const end = start + (sizes[index] as number);
    const history = isLinked(bytes) ? 0 : start;
    if (!isCompressed) plain.set(bytes.subarray(at, at + length), start);
    else if (decodeLz4Block(input, at, at + length, output, history, start, end) !== end) throw damaged('lz4');
    // Stop at an empty block, as the native library does. Brokers with and without that library must read a batch alike.
    if (end === start) return plain.subarray(0, end);
    start = end;
  }
  const content = plain.subarray(0, start);
  if (!matchesContent(bytes, frame, content)) throw damaged('lz4');
  return content;
}

function decompressSizedBlock(bytes: Uint8Array): Uint8Array {
  const input = viewOf(bytes);
  const size = lz4BlockSize(bytes, SIZE_BYTES, bytes.length);
  if (size > input.getUint32(0, true)) throw damaged('lz4');
  const plain = new Uint8Array(size + WORD_BYTES);
  if (decodeLz4Block(input, SIZE_BYTES, bytes.length, viewOf(plain), 0, 0, size) !== size) throw damaged('lz4');
  return plain.subarray(0, size);
}

function uint32(value: number): Uint8Array {
  const bytes = new Uint8Array(SIZE_BYTES);
  viewOf(bytes).setUint32(0, value, true);
  return bytes;
}
