/**
 * The functions of the package `snappy` that Flotilla uses, in JavaScript. They take over where that package does not load. The format is
 * raw snappy: https://github.com/google/snappy/blob/main/format_description.txt.
 */
import { damaged } from '../codecs.ts';
import { rawSize } from '../snappy-blocks.ts';
import { findMatches, MIN_MATCH_BYTES } from './matches.ts';

export interface SnappyLibrary {
  compressSync(bytes: Uint8Array): Uint8Array;
  /** Decompresses a block. It allocates the size that the block states, without a limit. */
  uncompressSync(block: Uint8Array, options: { readonly asBuffer: true; readonly copyOutputData?: boolean }): Uint8Array<ArrayBuffer>;
}

export const snappyInJavaScript: SnappyLibrary = { compressSync: compress, uncompressSync: decompress };

/** The element types, from the two low bits of an element's first byte. `copyN` states its distance in N bytes. */
const Tag = { literal: 0, copy1: 1, copy2: 2, copy4: 3 } as const;
/**
 * The first length code of a literal that is not a length itself. A lower code is the literal's length minus one. The codes 60 to 63 say
 * that the length follows in 1 to 4 bytes.
 */
const LONG_LITERAL = 60;
const MAX_COPY_BYTES = 64;
const MAX_COPY1_BYTES = 11;
const MAX_COPY1_DISTANCE = 2047;

function compress(bytes: Uint8Array): Uint8Array {
  // Allocate the worst-case size, as MaxCompressedLength of the reference implementation computes it.
  const block = new Uint8Array(32 + bytes.length + Math.ceil(bytes.length / 6));
  let to = 0;
  let literalsStart = 0;
  const writeNumber = (value: number, byteCount: number) => {
    for (let index = 0; index < byteCount; index++) block[to++] = value >>> (8 * index);
  };
  const writeLiterals = (literalsEnd: number) => {
    if (literalsEnd === literalsStart) return;
    const lengthCode = literalsEnd - literalsStart - 1;
    const lengthBytes = lengthCode < LONG_LITERAL ? 0 : 4 - (Math.clz32(lengthCode) >> 3);
    block[to++] = ((lengthBytes === 0 ? lengthCode : LONG_LITERAL + lengthBytes - 1) << 2) | Tag.literal;
    writeNumber(lengthCode, lengthBytes);
    block.set(bytes.subarray(literalsStart, literalsEnd), to);
    to += lengthCode + 1;
  };
  const writeCopy = (distance: number, length: number) => {
    const isShort = length >= MIN_MATCH_BYTES && length <= MAX_COPY1_BYTES && distance <= MAX_COPY1_DISTANCE;
    block[to++] = isShort ? ((distance >> 8) << 5) | ((length - MIN_MATCH_BYTES) << 2) | Tag.copy1 : ((length - 1) << 2) | Tag.copy2;
    writeNumber(distance, isShort ? 1 : 2);
  };

  let size = bytes.length;
  for (; size >= 0x80; size >>>= 7) block[to++] = size | 0x80;
  block[to++] = size;
  findMatches(bytes, bytes.length - MIN_MATCH_BYTES, bytes.length, (at, distance, length) => {
    writeLiterals(at);
    for (let rest = length; rest > 0; rest -= MAX_COPY_BYTES) writeCopy(distance, Math.min(rest, MAX_COPY_BYTES));
    literalsStart = at + length;
  });
  writeLiterals(bytes.length);
  return block.subarray(0, to);
}

function decompress(block: Uint8Array): Uint8Array<ArrayBuffer> {
  const plain = new Uint8Array(rawSize(block));
  // Skip the decompressed size. It is a varint, whose last byte is the first one below 0x80.
  let at = block.findIndex((byte) => byte < 0x80) + 1;
  let to = 0;
  const readNumber = (byteCount: number): number => {
    if (at + byteCount > block.length) throw damaged('snappy');
    let value = 0;
    for (let index = 0; index < byteCount; index++) value |= (block[at++] as number) << (8 * index);
    return value >>> 0;
  };
  const appendLiterals = (length: number) => {
    if (length > block.length - at || length > plain.length - to) throw damaged('snappy');
    plain.set(block.subarray(at, at + length), to);
    at += length;
    to += length;
  };
  const appendCopy = (distance: number, length: number) => {
    if (distance === 0 || distance > to || length > plain.length - to) throw damaged('snappy');
    // A copy may overlap what it appends, so it goes byte by byte.
    for (const end = to + length; to < end; to++) plain[to] = plain[to - distance] as number;
  };

  while (at < block.length) {
    const first = readNumber(1);
    const tag = first & 3;
    const code = first >> 2;
    if (tag === Tag.literal) appendLiterals((code < LONG_LITERAL ? code : readNumber(code - LONG_LITERAL + 1)) + 1);
    else if (tag === Tag.copy1) appendCopy(((code >> 3) << 8) | readNumber(1), (code & 7) + MIN_MATCH_BYTES);
    else appendCopy(readNumber(tag === Tag.copy4 ? 4 : 2), code + 1);
  }
  if (to !== plain.length) throw damaged('snappy');
  return plain;
}
