/** The structure of zstd frames (RFC 8878, section 3.1). It is read without decompressing them. Its numbers are little-endian. */

const MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame. Its lowest four bits may have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
const Flag = { singleSegment: 0x20, reserved: 0x08, checksum: 0x04 } as const;
const Block = { raw: 0, repeated: 1, compressed: 2 } as const;
const MAX_BLOCK_BYTES = 128 << 10;

export interface ZstdFrame {
  /** The decompressed size, if the frame states it. */
  readonly size: number | undefined;
  /** How far back the frame's matches may reach. */
  readonly windowBytes: number;
}

/**
 * Checks that the bytes are whole frames and nothing else. Returns the frame if there is exactly one, and it is not a skippable one.
 * @throws Error if a frame is cut off or damaged, which the reader of a batch reports as CORRUPT_MESSAGE
 */
export function singleZstdFrame(bytes: Uint8Array): ZstdFrame | undefined {
  const input = new ByteReader(bytes);
  const first = readFrame(input);
  if (input.isAtEnd) return first;
  while (!input.isAtEnd) readFrame(input);
  return undefined;
}

/** Reads past one frame. Returns undefined for a skippable frame. */
function readFrame(input: ByteReader): ZstdFrame | undefined {
  const magic = input.number(4);
  if (magic !== MAGIC) {
    check(magic >>> 4 === SKIPPABLE_MAGIC >>> 4, 'it is not a zstd frame');
    input.skip(input.number(4));
    return undefined;
  }
  const flags = input.number(1);
  const frame = readHeader(input, flags);
  skipBlocks(input);
  if (flags & Flag.checksum) input.skip(4);
  return frame;
}

function readHeader(input: ByteReader, flags: number): ZstdFrame {
  check((flags & Flag.reserved) === 0, 'a reserved bit is set');
  const isSingleSegment = (flags & Flag.singleSegment) !== 0;
  const window = isSingleSegment ? undefined : input.number(1);
  check(input.number((1 << (flags & 3)) >> 1) === 0, 'it needs a dictionary');
  const sizeBytes = flags >> 6 === 0 && !isSingleSegment ? 0 : 1 << (flags >> 6);
  const size = input.number(sizeBytes) + (sizeBytes === 2 ? 256 : 0);
  const windowBytes = window === undefined ? size : 2 ** (7 + (window >> 3)) * (8 + (window & 7));
  return { size: sizeBytes === 0 ? undefined : size, windowBytes };
}

function skipBlocks(input: ByteReader): void {
  for (let isLast = false; !isLast;) {
    const header = input.number(3);
    const kind = (header >> 1) & 3;
    const size = header >> 3;
    check(kind <= Block.compressed && size <= MAX_BLOCK_BYTES, 'the header of a block is damaged');
    input.skip(kind === Block.repeated ? 1 : size);
    isLast = (header & 1) === 1;
  }
}

function check(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(what);
}

/** Reads forward, and checks every read against the end of the input. */
class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  skip(length: number): void {
    check(length <= this.#bytes.length - this.#at, 'it is cut off');
    this.#at += length;
  }

  /** Reads an unsigned integer of `length` bytes. */
  number(length: number): number {
    this.skip(length);
    let value = 0;
    for (let back = 1; back <= length; back++) value = value * 256 + (this.#bytes[this.#at - back] as number);
    return value;
  }
}
