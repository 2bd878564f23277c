/** The structure of an lz4 frame (https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md). Its numbers are little-endian. */
import { copyOf, viewOf } from '../base/bytes.ts';
import { xxHash32 } from './xxhash32.ts';

const MAGIC = 0x184d2204;
const DESCRIPTOR_AT = 4;
const Flag = { independent: 0x20, blockChecksums: 0x10, contentSize: 0x08, contentChecksum: 0x04, dictionary: 0x01 } as const;
const VERSION_1 = 0x40;
/** The maximum decompressed size of a block, indexed by the block size id in the frame descriptor. */
const BLOCK_BYTES = [0, 0, 0, 0, 64 * 1024, 256 * 1024, 1024 * 1024, 4 * 1024 * 1024] as const;

export interface Lz4Block {
  /** The position of the block's data. */
  readonly at: number;
  readonly length: number;
  readonly isCompressed: boolean;
}

export interface Lz4Frame {
  readonly blocks: readonly Lz4Block[];
  /** The most that one block holds when decompressed. */
  readonly blockBytes: number;
  /** The position after the frame. */
  readonly end: number;
}

/** Lists the blocks of the frame that the bytes start with. Returns undefined if there is no whole frame. */
export function lz4Blocks(bytes: Uint8Array): Lz4Frame | undefined {
  const view = viewOf(bytes);
  if (bytes.length < DESCRIPTOR_AT + 2 || view.getUint32(0, true) !== MAGIC) return undefined;
  const flags = view.getUint8(DESCRIPTOR_AT);
  const blockBytes = BLOCK_BYTES[(view.getUint8(DESCRIPTOR_AT + 1) >> 4) & 7] ?? 0;
  const blocks: Lz4Block[] = [];
  for (let at = descriptorEnd(flags) + 1; at + 4 <= bytes.length;) {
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

/** Whether the descriptor is intact, and names independent blocks of a known size, no dictionary and no reserved bit. */
export function hasUsualDescriptor(frame: Uint8Array): boolean {
  const flags = frame[DESCRIPTOR_AT] ?? 0;
  const sizes = frame[DESCRIPTOR_AT + 1] ?? 0;
  if ((flags & ~(Flag.blockChecksums | Flag.contentSize | Flag.contentChecksum)) !== (VERSION_1 | Flag.independent)) return false;
  if ((sizes & 0x0f) !== 0 || !BLOCK_BYTES[sizes >> 4]) return false;
  const end = descriptorEnd(flags);
  return frame[end] === headerChecksum(frame, end);
}

/** Whether the size and the checksums that the frame states, if any, are those of its blocks and of `plain`, its content. */
export function matchesContent(bytes: Uint8Array, { blocks, end }: Lz4Frame, plain: Uint8Array): boolean {
  const view = viewOf(bytes);
  const flags = view.getUint8(DESCRIPTOR_AT);
  const isIntact = ({ at, length }: Lz4Block) => view.getUint32(at + length, true) === xxHash32(bytes.subarray(at, at + length));
  if (flags & Flag.contentSize && view.getBigUint64(DESCRIPTOR_AT + 2, true) !== BigInt(plain.length)) return false;
  if (flags & Flag.blockChecksums && !blocks.every(isIntact)) return false;
  return (flags & Flag.contentChecksum) === 0 || view.getUint32(end - 4, true) === xxHash32(plain);
}

function headerChecksum(frame: Uint8Array, end: number): number {
  return (xxHash32(frame.subarray(DESCRIPTOR_AT, end)) >>> 8) & 0xff;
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
  right[end] = headerChecksum(frame, end);
  return right;
}
