/** The structure of an lz4 frame (https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md). Its numbers are little-endian. */
import { copyOf } from '../base/bytes.ts';

const MAGIC = 0x184d2204;
const DESCRIPTOR_AT = 4;
const Flag = { independent: 0x20, blockChecksums: 0x10, contentSize: 0x08, contentChecksum: 0x04, dictionary: 0x01 } as const;
/** The maximum decompressed size of a block, indexed by the block size id in the frame descriptor. */
const BLOCK_BYTES = [0, 0, 0, 0, 64 * 1024, 256 * 1024, 1024 * 1024, 4 * 1024 * 1024] as const;

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;

export interface Lz4Block {
  /** The position of the block's data. */
  readonly at: number;
  readonly length: number;
  readonly isCompressed: boolean;
}

/**
 * Lists the blocks of the frame that the bytes start with. `end` is the position after the frame, and `blockBytes` the most that one block
 * holds when decompressed. Returns undefined if there is no whole frame.
 */
export function lz4Blocks(
  bytes: Uint8Array,
): { readonly blocks: readonly Lz4Block[]; readonly blockBytes: number; readonly end: number } | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < DESCRIPTOR_AT + 2 || view.getUint32(0, true) !== MAGIC) return undefined;
  const flags = view.getUint8(DESCRIPTOR_AT);
  const blockBytes = BLOCK_BYTES[(view.getUint8(DESCRIPTOR_AT + 1) >> 4) & 7] ?? 0;
  const blocks: Lz4Block[] = [];
  for (let at = descriptorEnd(flags) + 1; at + 4 <= bytes.length; ) {
    const word = view.getUint32(at, true);
    at += 4;
    if (word === 0) {
      const end = at + (flags & Flag.contentChecksum ? 4 : 0);
      return end <= bytes.length ? { blocks, blockBytes, end } : undefined;
    }
    const length = word & 0x7fffffff;
    if (length > blockBytes) return undefined;
    blocks.push({ at, length, isCompressed: word >>> 31 === 0 });
    at += length + (flags & Flag.blockChecksums ? 4 : 0);
  }
  return undefined;
}

/** Whether a block of the frame may refer to the blocks before it. */
export function isLinked(frame: Uint8Array): boolean {
  return ((frame[DESCRIPTOR_AT] ?? 0) & Flag.independent) === 0;
}

function descriptorEnd(flags: number): number {
  return DESCRIPTOR_AT + 2 + (flags & Flag.contentSize ? 8 : 0) + (flags & Flag.dictionary ? 4 : 0);
}

/**
 * Returns the frame with the correct checksum for its descriptor. Producers of Kafka 0.8 and 0.9 wrongly included the frame's magic in it
 * (KIP-57), and no library accepts that. Input that is too short to be a frame is returned unchanged.
 */
export function withHeaderChecksum(frame: Uint8Array): Uint8Array {
  const end = descriptorEnd(frame[DESCRIPTOR_AT] ?? 0);
  if (frame.length <= end) return frame;
  const right = copyOf(frame);
  right[end] = (shortXxHash32(frame.subarray(DESCRIPTOR_AT, end)) >>> 8) & 0xff;
  return right;
}

/** xxHash32 with seed 0, for inputs shorter than 16 bytes. */
function shortXxHash32(bytes: Uint8Array): number {
  let hash = (PRIME_5 + bytes.length) | 0;
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4) {
    const word = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
    hash = Math.imul(rotated((hash + Math.imul(word, PRIME_3)) | 0, 17), PRIME_4);
  }
  for (; at < bytes.length; at++) hash = Math.imul(rotated((hash + Math.imul(bytes[at] ?? 0, PRIME_5)) | 0, 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function rotated(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
