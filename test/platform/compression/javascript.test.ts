/** Compares the codecs in JavaScript with their native libraries. Brokers of one cluster may use either, so they must agree. */
import * as fc from 'fast-check';
import * as lz4 from 'lz4-napi';
import * as snappy from 'snappy';
import { describe, expect, test } from 'vitest';
import { lz4InJavaScript } from '../../../src/platform/compression/javascript/lz4.ts';
import { snappyInJavaScript } from '../../../src/platform/compression/javascript/snappy.ts';
import { rawSize } from '../../../src/platform/compression/snappy-blocks.ts';
import { lz4Blocks, withHeaderChecksum } from '../../../src/record/lz4-frame.ts';

const pair = (library, compress: string, decompress: string) => ({
  compress: (bytes: Uint8Array): Buffer => Buffer.from(library[compress](Buffer.from(bytes))),
  decompress: (bytes: Uint8Array): Buffer =>
    Buffer.from(library[decompress](Buffer.from(bytes), ...(library === snappy ? [{ asBuffer: true }] : []))),
});
const format = (name: string, native, own, compress: string, decompress: string, isAttempted: (bytes: Buffer) => boolean) => ({
  name,
  native: pair(native, compress, decompress),
  own: pair(own, compress, decompress),
  isAttempted,
});
const outcome = <Result>(work: () => Result) => {
  try {
    return work();
  } catch {
    return undefined;
  }
};

// Callers refuse a frame without an end, and a size beyond their limit, before they call a library.
const FORMATS = [
  format('lz4 frames', lz4, lz4InJavaScript, 'compressFrameSync', 'decompressFrameSync', (bytes) => lz4Blocks(bytes)?.end === bytes.length),
  format('lz4 blocks', lz4, lz4InJavaScript, 'compressSync', 'uncompressSync', (bytes) => bytes.readUInt32LE() < 1e6),
  format('snappy', snappy, snappyInJavaScript, 'compressSync', 'uncompressSync', (bytes) => (outcome(() => rawSize(bytes)) ?? 1e6) < 1e6),
];

/** Bytes that do not compress. */
function noise(length: number): Buffer {
  let state = 1;
  const next = () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    return state >>> 24;
  };
  return Buffer.from(Uint8Array.from({ length }, next));
}

const repetitions = (maxTimes: number) =>
  fc
    .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 80, size: 'max' }), fc.integer({ min: 1, max: maxTimes })))
    .map((runs) => Buffer.concat(runs.flatMap(([unit, times]) => Array(times).fill(unit))));

describe.each(FORMATS)('$name', ({ native, own, isAttempted }) => {
  const exchange = (plain: Buffer) => {
    expect(native.decompress(own.compress(plain)).equals(plain)).toBe(true);
    expect(own.decompress(native.compress(plain)).equals(plain)).toBe(true);
    expect(own.decompress(own.compress(plain)).equals(plain)).toBe(true);
  };

  test('each reads what the other writes', async () => {
    await fc.assert(fc.property(fc.oneof(repetitions(3), repetitions(600)), exchange), { numRuns: 60 });
  });

  test('also at each size where the encoding of a length or a distance changes', () => {
    const random = noise(70_000);
    for (const size of [
      0, 1, 4, 12, 13, 14, 15, 16, 19, 20, 60, 61, 64, 65, 127, 128, 256, 257, 270, 274, 2047, 2048, 65_535, 65_536, 65_537,
    ]) {
      exchange(random.subarray(0, size));
      exchange(Buffer.alloc(size));
      exchange(
        Buffer.concat([random.subarray(0, 8), Buffer.alloc(Math.max(0, size - 8)), random.subarray(0, 8), random.subarray(99, 120)]),
      );
    }
  });

  test('the output is nearly as small as that of the library', () => {
    const rows = Array.from({ length: 3000 }, (_, id) => ({ id, customer: `customer-${(id * 7919) % 500}`, total: (id * 31) % 977 }));
    const plain = Buffer.from(JSON.stringify(rows));
    expect(own.compress(plain).length).toBeLessThan(1.15 * native.compress(plain).length);
  });

  test('both give the same answer for damaged input', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x80, 0xff))), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(repetitions(5), damage, (plain, changes) => {
        const bytes = native.compress(plain);
        for (const [at, value] of changes) bytes[at % bytes.length] = value;
        fc.pre(isAttempted(bytes));
        expect(outcome(() => own.decompress(bytes).toString('hex'))).toBe(outcome(() => native.decompress(bytes).toString('hex')));
      }),
      { numRuns: 500 },
    );
  });
});

const HELLO = `50${Buffer.from('hello').toString('hex')}`;
test.each([
  ['a match in the block before, if blocks are linked', '40', `06000000${HELLO} 09000000 010500${HELLO}`, 'hellohellohello'],
  ['no such match, if they are independent', '60', `06000000${HELLO} 09000000 010500${HELLO}`, undefined],
  ['nothing after an empty stored block', '60', `06000000${HELLO} 00000080 06000000${HELLO}`, 'hello'],
  ['nothing after an empty compressed block', '60', `06000000${HELLO} 01000000 00 06000000${HELLO}`, 'hello'],
  ['no block with a wrong checksum', '70', `06000000${HELLO} 01020304`, undefined],
])('an lz4 frame has %s', (_, flags, blocks, expected) => {
  const frame = withHeaderChecksum(Buffer.from(`04224d18${flags}4000${blocks}00000000`.replaceAll(' ', ''), 'hex'));
  const { native, own } = FORMATS[0]!;
  expect([native, own].map(({ decompress }) => outcome(() => decompress(frame).toString()))).toEqual([expected, expected]);
});

test('snappy reads a distance of four bytes, which its own encoders never write', () => {
  const block = Buffer.from('06 04 6162 0f 02000000'.replaceAll(' ', ''), 'hex');
  const { native, own } = FORMATS[2]!;
  expect([native, own].map(({ decompress }) => decompress(block).toString())).toEqual(['ababab', 'ababab']);
});
