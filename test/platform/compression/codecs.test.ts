import * as fc from 'fast-check';
import * as snappy from 'snappy';
import { describe, expect, test } from 'vitest';
import { allCompressions } from '../../../src/platform/compression/all.ts';
import { zstdCompression } from '../../../src/platform/compression/codecs.ts';
import { lz4Compression } from '../../../src/platform/compression/lz4.ts';
import { snappyCompression } from '../../../src/platform/compression/snappy.ts';
import { withHeaderChecksum } from '../../../src/record/lz4-frame.ts';

describe.each(allCompressions)('$name', (codec) => {
  test('survives the round trip at exactly its limit', async () => {
    const compressible = fc
      .array(fc.constantFrom('flotilla', 'kafka', 'raft', 'x'), { maxLength: 20_000 })
      .map((words) => Buffer.from(words.join('')));
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array({ maxLength: 5000 }), compressible), (bytes) => {
        const compressed = codec.compress(bytes);
        const plain = codec.decompress(compressed, Math.max(bytes.length, 1));
        expect(Buffer.compare(plain, bytes)).toBe(0);
        if (bytes.length > 1) expect(() => codec.decompress(compressed, bytes.length - 1)).toThrow(/more than \d+ bytes decompressed/);
      }),
      { numRuns: 50 },
    );
  });

  test('throws on input that is truncated at any point', () => {
    const compressed = codec.compress(Buffer.from('flotilla '.repeat(50)));
    // A xerial header without blocks is valid: xerial writes it for empty input.
    const empty = codec.name === 'snappy' ? 16 : -1;
    for (let length = 0; length < compressed.length; length++) {
      if (length === empty) continue;
      expect(() => codec.decompress(compressed.subarray(0, length), 10_000), `${length}`).toThrow();
    }
  });
});

test('snappy without xerial framing is read', () => {
  const plain = Buffer.from('raw snappy '.repeat(20));
  expect(Buffer.compare(snappyCompression.decompress(snappy.compressSync(plain), 1000), plain)).toBe(0);
});

test('snappy is written with xerial framing, in blocks of 32 KiB', () => {
  const framed = Buffer.from(snappyCompression.compress(new Uint8Array(70_000)));
  expect(framed.subarray(0, 16).toString('hex')).toBe('82534e41505059000000000100000001');
  let blocks = 0;
  for (let at = 16; at < framed.length; at += 4 + framed.readUInt32BE(at)) blocks++;
  expect(blocks).toBe(3);
});

test('lz4 frames have independent blocks, which the Java client requires', () => {
  const frame = lz4Compression.compress(new Uint8Array(200_000));
  expect(Buffer.from(frame).readUInt32LE(0)).toBe(0x184d2204);
  expect((frame[4] as number) & 0x20).toBe(0x20);
});

const fromHex = (text: string) => Uint8Array.fromHex(text.replaceAll(' ', ''));
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

describe('zstd with several frames', () => {
  const frameOf = (text: string) => zstdCompression.compress(Buffer.from(text));
  const skippable = fromHex('532a4d18 02000000 ffff');
  const frames = Buffer.concat([skippable, frameOf('one '), skippable, frameOf('two')]);

  test('is read whole, without the skippable frames', () => {
    expect(textOf(zstdCompression.decompress(frames, 7))).toBe('one two');
  });

  test('has one limit for all frames', () => {
    expect(() => zstdCompression.decompress(frames, 6)).toThrow(expect.objectContaining({ code: 'MESSAGE_TOO_LARGE' }));
  });

  test.each([
    ['the start of another frame', frameOf('three').subarray(0, 3), 'it is cut off'],
    ['other bytes', Buffer.from('garbage'), 'it is not a zstd frame'],
    ['a frame that states a wrong size', fromHex('28b52ffd 20 09 400000 6162636465666768 010000'), /corruption/],
  ])('is refused if it ends with %s', (_, rest, message) => {
    expect(() => zstdCompression.decompress(Buffer.concat([frames, rest]), 100)).toThrow(message);
  });
});

describe('lz4 frames that our writer never makes', () => {
  const HELLO = '50 68656c6c6f';
  const read = (flags: string, blocks: string) =>
    textOf(lz4Compression.decompress(withHeaderChecksum(fromHex(`04224d18 ${flags} 4000 ${blocks} 00000000`)), 100));

  test('a match reaches into the block before only if the blocks are linked', () => {
    const blocks = `06000000 ${HELLO} 09000000 010500 ${HELLO}`;
    expect(read('40', blocks)).toBe('hellohellohello');
    expect(() => read('60', blocks)).toThrow();
  });

  test('a block with a wrong checksum is refused', () => {
    expect(() => read('70', `06000000 ${HELLO} 01020304`)).toThrow(/Checksum/);
  });
});

test('snappy reads a distance of four bytes, which its own encoder never writes', () => {
  expect(textOf(snappyCompression.decompress(fromHex('06 04 6162 0f 02000000'), 100))).toBe('ababab');
});
