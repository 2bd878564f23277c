/** Checks the JavaScript zstd decoder against the output of Node's encoder. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { quickZstd } from '../../src/platform/compression/codecs.ts';
import { decodeBatch } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { zstdInJavaScript } from '../../src/record/zstd/frames.ts';
import { MAX_BYTES, sampleBatch } from './fixtures.ts';

const read = (bytes: Uint8Array, maxBytes = MAX_BYTES) => Buffer.from(zstdInJavaScript.decompress(bytes, maxBytes));

/**
 * Generates data from `kinds` byte values, skewed to the low ones, with repeats of earlier data. Each mix makes zstd choose other modes.
 */
function made(seed: number, length: number, kinds: number, repeatShare: number, longest: number): Buffer {
  let state = seed;
  const random = () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length;) {
    const back = Math.ceil(at * random() ** 8);
    if (back === 0 || random() >= repeatShare) bytes[at++] = kinds * random() ** 2;
    else for (const end = Math.min(length, at + 3 + longest * random()); at < end; at++) bytes[at] = bytes[at - back]!;
  }
  return bytes;
}

const data = (...lengths: number[]) =>
  fc
    .tuple(
      fc.nat(),
      fc.constantFrom(...lengths),
      fc.constantFrom(1, 3, 16, 100, 256),
      fc.constantFrom(0, 0.02, 0.5),
      fc.constantFrom(1, 40, 5_000),
    )
    .map((how) => made(...how));
const level = fc.constantFrom(-5, 1, 3, 9);

it('reads what Node writes, at any level, with or without a size and a checksum', async () => {
  const flag = fc.constantFrom(0, 1);
  const property = fc.property(data(0, 1, 30, 300, 3_000, 20_000, 140_000), level, flag, flag, (plain, level, hasSize, hasChecksum) => {
    const { ZSTD_c_compressionLevel: levelOf, ZSTD_c_contentSizeFlag: sizeOf, ZSTD_c_checksumFlag: checksumOf } = constants;
    const params = { [levelOf]: level, [sizeOf]: hasSize, [checksumOf]: hasChecksum };
    expect(read(zstdCompressSync(plain, { params }), plain.length).equals(plain)).toBe(true);
  });
  await fc.assert(property, { seed: 29, numRuns: 35 });
});

it('reads consecutive frames, and skips skippable ones', () => {
  const skippable = Buffer.from('532a4d1802000000ffff', 'hex');
  expect(read(Buffer.concat([zstdCompressSync('one '), skippable, zstdCompressSync('two')])).toString()).toBe('one two');
});

describe('frames that Node seldom writes', () => {
  const hex = (...parts: string[]) => Buffer.from(parts.join('').replaceAll(' ', ''), 'hex');
  /** No size, and a window of 2 MiB. */
  const START = '28b52ffd 00 58';
  const RAW_ABCDEFGH = '400000 6162636465666768';
  const END = '010000';
  // A block's header, no literals, the count of sequences, tables of one symbol each, their symbols, and the bits.
  const SECOND_OFFSET = '3c0000 00 01 54 000000 01';
  const FIRST_OFFSET_LESS_ONE = '3c0000 00 01 54 000100 03';
  const MANY_SEQUENCES = '4c0000 00 ff0100 54 000000 01';

  it.each([
    ['the most recent offset minus one', hex(START, RAW_ABCDEFGH, SECOND_OFFSET, FIRST_OFFSET_LESS_ONE, END)],
    ['a three-byte sequence count', hex(START, RAW_ABCDEFGH, MANY_SEQUENCES, END)],
  ])('reads %s', (_, frame) => {
    expect(read(frame).equals(zstdDecompressSync(frame))).toBe(true);
  });

  it.each([
    ['a match begins before its frame', hex(START, RAW_ABCDEFGH, END, START, SECOND_OFFSET, END)],
    ['a frame does not have the size that it states', hex('28b52ffd 20 09', RAW_ABCDEFGH, END)],
  ])('refuses one where %s', (message, frame) => {
    expect(() => read(frame)).toThrow(message);
  });
});

it('stops at the limit', () => {
  const bomb = zstdCompressSync(Buffer.alloc(MAX_BYTES + 1));
  expect(() => read(bomb)).toThrow(expect.objectContaining({ code: 'MESSAGE_TOO_LARGE' }));
});

it('refuses a truncated frame, and reads or cleanly refuses a damaged one', async () => {
  const property = fc.property(data(300, 3_000), fc.nat(), fc.integer({ min: 1, max: 255 }), (plain, place, flips) => {
    const frame = zstdCompressSync(plain);
    const at = place % frame.length;
    expect(() => read(frame.subarray(0, at))).toThrow('it is cut off');
    frame[at]! ^= flips;
    try {
      expect(read(frame).length).toBeLessThanOrEqual(MAX_BYTES);
    } catch (error) {
      expect([Error, FlotillaError]).toContain((error as Error).constructor);
    }
  });
  await fc.assert(property, { seed: 29, numRuns: 60 });
});

it('lets a table without the codec read batches, but not write them', () => {
  const compression = new CompressionTable([], [zstdInJavaScript]);
  const options = { compression, maxBytes: MAX_BYTES };
  expect(decodeBatch(sampleBatch({ compression: quickZstd }), options)).toEqual(decodeBatch(sampleBatch(), options));
  expect(compression.has('zstd')).toBe(false);
  expect(() => compression.reader('lz4')).toThrow('npm install lz4-napi');
});
