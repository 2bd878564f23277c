/** Compares the decoders that reuse memory with the one-shot codecs, which make a new context for each call. */
import * as zlib from 'node:zlib';
import * as fc from 'fast-check';
import { compressFrameSync } from 'lz4-napi';
import * as snappy from 'snappy';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { MAX_CHUNK_BYTES } from '../../../src/platform/compression/codecs.ts';
import { brokerCompressions, REUSED_BYTES } from '../../../src/platform/compression/reused/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { validateBatch } from '../../../src/record/batch.ts';
import { CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../../src/record/compression.ts';
import { inspectBatch } from '../../../src/record/inspection.ts';
import { withHeaderChecksum } from '../../../src/record/lz4-frame.ts';
import type { CompressionName } from '../../../src/record/types.ts';
import { buildBatch, text } from '../../record/fixtures.ts';

type Codec = (typeof brokerCompressions)[number];

const { ZSTD_c_checksumFlag, ZSTD_c_contentSizeFlag, ZSTD_c_windowLog } = zlib.constants;
const codecOf = (name: CompressionName) => brokerCompressions.find((codec) => codec.name === name)!;
const hex = (digits: string) => Buffer.from(digits.replaceAll(' ', ''), 'hex');
/** A frame that does not state its size, as Java's client writes it. */
const streamed = (plain: Buffer, params = {}) => zlib.zstdCompressSync(plain, { params: { [ZSTD_c_contentSizeFlag]: 0, ...params } });

/** The forms that clients write besides the codec's own. */
const FORMS: Record<string, readonly ((plain: Buffer) => Uint8Array)[]> = {
  gzip: [(plain) => zlib.gzipSync(plain, { level: 0 })],
  zstd: [streamed, (plain) => streamed(plain, { [ZSTD_c_checksumFlag]: 1 })],
  lz4: [(plain) => compressFrameSync(plain, { contentChecksum: true }), (plain) => compressFrameSync(plain, { blockChecksums: true })],
  snappy: [(plain) => snappy.compressSync(plain)],
};

function noise(length: number, seed: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let at = 0, state = seed; at < length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    bytes[at] = state >>> 24;
  }
  return bytes;
}

/** Patterns of each short period, and literals and matches of all lengths, in one block or several. */
const piece = fc.oneof(
  { weight: 20, arbitrary: fc.tuple(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 600 })) },
  { weight: 5, arbitrary: fc.tuple(fc.integer({ min: 1, max: 600 }), fc.integer({ min: 1, max: 1_200 })) },
  { weight: 1, arbitrary: fc.tuple(fc.integer({ min: 1, max: 80_000 }), fc.integer({ min: 1, max: 150_000 })) },
);
const plainBytes = fc
  .array(fc.tuple(piece, fc.nat(5)), { minLength: 1, maxLength: 8 })
  .map((pieces) => Buffer.concat(pieces.map(([[period, length], seed]) => Buffer.alloc(length, noise(period, seed)))));

type Damage = (frame: Uint8Array) => Uint8Array;
const position = fc.oneof(fc.nat(24), fc.nat(), fc.integer({ min: -12, max: -1 }));
const damage: fc.Arbitrary<Damage> = fc.oneof(
  fc.constant<Damage>((frame) => frame),
  fc.constant<Damage>((frame) => Buffer.concat([frame, frame])),
  position.map((at) => (frame: Uint8Array) => frame.subarray(0, at % frame.length)),
  fc.uint8Array({ minLength: 1, maxLength: 9 }).map((tail) => (frame: Uint8Array) => Buffer.concat([frame, tail])),
  {
    weight: 6,
    arbitrary: fc.tuple(position, fc.nat(255)).map(
      ([at, byte]) =>
        (frame: Uint8Array) =>
          frame.with(at % frame.length, byte),
    ),
  },
);

function answerOf(decompress: () => Uint8Array): Buffer | 'too large' | 'damaged' {
  try {
    return Buffer.from(decompress());
  } catch (error) {
    return error instanceof FlotillaError && error.code === 'MESSAGE_TOO_LARGE' ? 'too large' : 'damaged';
  }
}

function expectSameAnswer(codec: Codec, frame: Uint8Array, maxBytes = 1 << 18) {
  const expected = answerOf(() => codec.decompress(frame, maxBytes));
  const found = answerOf(() => codec.lend(frame, maxBytes));
  if (typeof expected !== 'string') expect(typeof found !== 'string' && found.equals(expected)).toBe(true);
  // A frame may be both damaged and too large. Which shows first depends on the size of the output's chunks.
  else expect([expected, 'too large']).toContain(found);
  return found;
}

const reusedBuffer = codecOf('lz4').lend(codecOf('lz4').compress(text('a')), 1).buffer;

function expectReused(codec: Codec, frame: Uint8Array, plain: Uint8Array): void {
  const lent = codec.lend(frame, plain.length);
  expect(Buffer.compare(lent, plain)).toBe(0);
  expect(lent.buffer === reusedBuffer).toBe(true);
}

describe.each(brokerCompressions)('$name', (codec) => {
  const form = fc.constantFrom((plain: Buffer) => codec.compress(plain), ...FORMS[codec.name]!);

  test('decodes each usual form into the reused buffer at exactly its limit, and refuses it below', async () => {
    await fc.assert(
      fc.property(plainBytes, form, (plain, compress) => {
        const frame = compress(plain);
        expectReused(codec, frame, plain);
        expect(answerOf(() => codec.lend(frame, plain.length - 1))).toBe('too large');
      }),
    );
  });

  test('answers like the one-shot codec for damaged, cut, extended and doubled frames, and then decodes a good one', async () => {
    await fc.assert(
      fc.property(plainBytes, form, fc.array(damage, { minLength: 1, maxLength: 8 }), (plain, compress, damages) => {
        const frame = compress(plain);
        for (const damaged of damages) expectSameAnswer(codec, damaged(frame));
        expectReused(codec, frame, plain);
      }),
      { numRuns: 300 },
    );
  });

  test('answers like the one-shot codec for each flipped bit and each cut of a small frame', () => {
    const plain = Buffer.concat([noise(20, 1), Buffer.alloc(300, 'abc'), noise(20, 1), noise(70, 2)]);
    for (const frame of [codec.compress(plain), ...FORMS[codec.name]!.map((compress) => compress(plain))]) {
      for (let at = 0; at < frame.length; at++) {
        expectSameAnswer(codec, frame.subarray(0, at), 1_000);
        for (let bit = 0; bit < 8; bit++) expectSameAnswer(codec, Uint8Array.from(frame).with(at, frame[at]! ^ (1 << bit)), 1_000);
      }
    }
  });

  test('stops a bomb at the limit, and decodes what does not fit the reused buffer', () => {
    const plain = Buffer.alloc(REUSED_BYTES + 1, 'flotilla');
    const frame = codec.compress(plain);
    expect(answerOf(() => codec.lend(frame, 1_000))).toBe('too large');
    expect(answerOf(() => codec.lend(frame, REUSED_BYTES))).toBe('too large');
    expect(plain.equals(codec.lend(frame, MAX_DECOMPRESSED_BYTES))).toBe(true);
  });

  test.each([MAX_CHUNK_BYTES, MAX_CHUNK_BYTES + 1, REUSED_BYTES])('decodes %i bytes into the reused buffer', (size) => {
    const plain = Buffer.alloc(size, 'flotilla');
    expectReused(codec, codec.compress(plain), plain);
  });

  test('serves the inspection of a batch', () => {
    const batch = buildBatch([{ key: null, value: text(`a value for ${codec.name}`), headers: [], timestamp: 7 }], { compression: codec });
    const header = validateBatch(batch, { maxBytes: 1_000, crc32c });
    const codecs = { compression: new CompressionTable(brokerCompressions), crc32c };
    expect(inspectBatch(batch, header, codecs, { maxBytes: 1_000, needsKeys: true })).toMatchObject({ newestTimestamp: 7, keyless: [0] });
    expect(Buffer.from(reusedBuffer, 0, 40).toString()).toContain(`a value for ${codec.name}`);
  });
});

test.each([
  ['without', streamed],
  ['with', (plain: Buffer) => zlib.zstdCompressSync(plain, { params: { [ZSTD_c_windowLog]: 21 } })],
])('zstd refuses a match beyond the window of a frame %s a size, also after a frame with a larger window', (_, compress) => {
  const plain = Buffer.alloc(MAX_CHUNK_BYTES + 1_000, noise(600_000, 1));
  const frame = compress(plain);
  expectReused(codecOf('zstd'), streamed(plain), plain);
  const windowOf128KiB = frame.with(5, 7 << 3);
  expect(expectSameAnswer(codecOf('zstd'), windowOf128KiB, REUSED_BYTES)).toBe('damaged');
  // This time the context is new.
  expect(expectSameAnswer(codecOf('zstd'), windowOf128KiB, REUSED_BYTES)).toBe('damaged');
  expectReused(codecOf('zstd'), frame, plain);
});

describe('an lz4 frame', () => {
  const frameOf = (descriptor: string, blocks: string) => withHeaderChecksum(hex(`04224d18 ${descriptor} 00 ${blocks} 00000000`));
  const HELLO = '05000080 68656c6c6f';

  test('may state its size', () => {
    expectReused(codecOf('lz4'), frameOf('6840 0500000000000000', HELLO), text('hello'));
    expect(expectSameAnswer(codecOf('lz4'), frameOf('6840 0600000000000000', HELLO))).toBe('damaged');
  });

  test('gets the answer of the library with each descriptor that has a right checksum', () => {
    for (let byte = 0; byte < 256; byte++) {
      const digits = byte.toString(16).padStart(2, '0');
      for (const descriptor of [`${digits}40`, `60${digits}`]) expectSameAnswer(codecOf('lz4'), frameOf(descriptor, HELLO));
    }
  });

  test.each([
    ['an empty stored block', `${HELLO} 00000080 ${HELLO}`],
    ['an empty compressed block', `${HELLO} 01000000 00 ${HELLO}`],
    ['a match in the block before', `${HELLO} 05000000 00 0500 10 21`],
    ['a match at the distance 0', '06000000 10 61 0000 10 21'],
    ['a block that ends with a match', '04000000 10 61 0100'],
    ['a block that holds more than the descriptor allows', `08010000 1f 61 0100 ${'ff'.repeat(257)} 00 10 21`],
  ])('gets the answer of the library with %s', (_, blocks) => {
    expectSameAnswer(codecOf('lz4'), frameOf('6040', blocks));
  });
});

test('snappy may have no blocks, or an empty one', () => {
  for (const digits of ['82534e4150505900 00000001 00000001', '00']) expectReused(codecOf('snappy'), hex(digits), new Uint8Array(0));
});
