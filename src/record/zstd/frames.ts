/**
 * A zstd decoder (RFC 8878) in JavaScript, for Node before 22.15. Producers with `compression: 'auto'` write zstd, and every consumer must
 * be able to read it. The decoder does not support dictionaries. It skips the frame checksum, because the batch has its own.
 */
import type { Decompression } from '../compression.ts';
import { ByteReader, check } from './bits.ts';
import { LiteralsReader, MAX_BLOCK_BYTES } from './literals.ts';
import { OutputBuffer } from './output.ts';
import { SequencesReader } from './sequences.ts';

const MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame. Its lowest four bits may have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
const Flag = { singleSegment: 0x20, reserved: 0x08, checksum: 0x04 } as const;
const Block = { raw: 0, repeated: 1, compressed: 2 } as const;
/** The compression ratio that sizes the first output buffer. It is typical for JSON. */
const LIKELY_RATIO = 6;

export const zstdInJavaScript: Decompression = {
  name: 'zstd',
  decompress(bytes, maxBytes) {
    const input = new ByteReader(bytes);
    const output = new OutputBuffer(bytes.length * LIKELY_RATIO, maxBytes);
    do {
      const magic = input.number(4);
      if (magic === MAGIC) readFrame(input, output);
      else {
        check(magic >>> 4 === SKIPPABLE_MAGIC >>> 4, 'it is not a zstd frame');
        input.take(input.number(4));
      }
    } while (input.rest.length > 0);
    return output.bytes;
  },
};

/**
 * Returns the size of the frame that the bytes start with, without decompressing it. Undefined if they start with something else.
 * @throws Error if the frame is cut off or damaged
 */
export function firstZstdFrameSize(bytes: Uint8Array): number | undefined {
  const input = new ByteReader(bytes);
  if (input.number(4) !== MAGIC) return undefined;
  const { checksumBytes } = readFrameHeader(input);
  for (let isLast = false; !isLast;) {
    const block = readBlockHeader(input);
    input.take(block.kind === Block.repeated ? 1 : block.size);
    isLast = block.isLast;
  }
  input.take(checksumBytes);
  return bytes.length - input.rest.length;
}

/** Returns the decompressed size that the frame at the start of the bytes states, if it states one. */
export function declaredZstdSize(bytes: Uint8Array): number | undefined {
  return readFrameHeader(new ByteReader(bytes.subarray(4))).size;
}

/** Returns how far back the frame at the start of the bytes says that its matches reach. */
export function zstdWindowBytes(bytes: Uint8Array): number {
  return readFrameHeader(new ByteReader(bytes.subarray(4))).windowBytes;
}

function readFrame(input: ByteReader, output: OutputBuffer): void {
  const { size, checksumBytes } = readFrameHeader(input);
  output.beginFrame();
  readBlocks(input, output);
  check(size === undefined || output.frameBytes === size, 'a frame does not have the size that it states');
  input.take(checksumBytes);
}

interface FrameHeader {
  /** The decompressed size, if the frame states it. */
  readonly size: number | undefined;
  /** How far back the frame's matches may reach. Decoding ignores it, because it keeps all output. */
  readonly windowBytes: number;
  readonly checksumBytes: number;
}

function readFrameHeader(input: ByteReader): FrameHeader {
  const flags = input.number(1);
  check((flags & Flag.reserved) === 0, 'a reserved bit is set');
  const isSingleSegment = (flags & Flag.singleSegment) !== 0;
  const window = isSingleSegment ? undefined : input.number(1);
  check(input.number((1 << (flags & 3)) >> 1) === 0, 'it needs a dictionary');
  const sizeBytes = flags >> 6 === 0 && !isSingleSegment ? 0 : 1 << (flags >> 6);
  const size = input.number(sizeBytes) + (sizeBytes === 2 ? 256 : 0);
  const windowBytes = window === undefined ? size : 2 ** (7 + (window >> 3)) * (8 + (window & 7));
  return { size: sizeBytes === 0 ? undefined : size, windowBytes, checksumBytes: flags & Flag.checksum ? 4 : 0 };
}

function readBlockHeader(input: ByteReader): { readonly kind: number; readonly size: number; readonly isLast: boolean } {
  const header = input.number(3);
  const kind = (header >> 1) & 3;
  const size = header >> 3;
  check(kind <= Block.compressed && size <= MAX_BLOCK_BYTES, 'the header of a block is damaged');
  return { kind, size, isLast: (header & 1) === 1 };
}

function readBlocks(input: ByteReader, output: OutputBuffer): void {
  const literals = new LiteralsReader();
  const sequences = new SequencesReader();
  for (let isLast = false; !isLast;) {
    const header = readBlockHeader(input);
    const { kind, size } = header;
    isLast = header.isLast;
    if (kind === Block.raw) output.append(input.take(size), 0, size);
    else if (kind === Block.repeated) output.fill(input.number(1), size);
    else {
      const block = new ByteReader(input.take(size));
      sequences.run(block, literals.read(block), output);
    }
  }
}
