/** Decoding the records of a batch, whose bytes only the producer has checked. */
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch, stampBatch } from '../../src/record/batch.ts';
import { BatchBuilder, recordSizeBound } from '../../src/record/builder.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { Compression } from '../../src/record/types.ts';
import { buildBatch, compression, forged, MAX_BYTES, sampleBatch, text } from './fixtures.ts';

const decoding = { compression, maxBytes: MAX_BYTES };
const HEADER = sampleBatch().subarray(0, 61);

interface Counts {
  readonly count?: number;
  readonly lastDelta?: number;
}

/** Builds a batch from these bytes. Its header states `count` records. */
function batchOf(records: readonly (readonly number[])[], { count = records.length, lastDelta = count - 1 }: Counts = {}): Uint8Array {
  const bytes = records.flat();
  const batch = forged(Uint8Array.of(...HEADER, ...bytes), (view) => {
    view.setInt32(8, 49 + bytes.length);
    view.setInt32(23, lastDelta);
    view.setInt32(57, count);
  });
  stampBatch(batch, 100, 1);
  return batch;
}

/**
 * Length, attributes, time, offset delta, key `k`, value `v`, header count and headers. Numbers are zigzag-encoded: positive ones are
 * doubled, and negative ones are odd.
 */
function record(delta: number, headers: readonly number[] = [0], length = 7 + headers.length): number[] {
  return [2 * length, 0, 0, delta < 0 ? -2 * delta - 1 : 2 * delta, 2, 0x6b, 2, 0x76, ...headers];
}

describe('records that a producer built', () => {
  test.each<[string, readonly (readonly number[])[], Counts]>([
    ['offset delta 0 follows 0', [record(0), record(0)], {}],
    ['offset delta 1 follows 2', [record(2), record(1)], { lastDelta: 2 }],
    ['offset delta 2 follows 0', [record(0), record(2)], {}],
    ['offset delta -1 follows -1', [record(-1)], {}],
    ['a record states 9 bytes but has 8', [record(0, [0], 9), [0, 0]], { count: 1 }],
    ['a record states 7 bytes but has 8', [record(0, [0], 7)], {}],
    ['2 bytes follow the last record', [record(0), [0, 0]], { count: 1 }],
    ['a record states -1 headers', [record(0, [1])], {}],
    ['a record states 1 headers', [record(0, [2, 0])], {}],
    ['a record states 3 headers', [record(0, [6, 0, 0, 0, 0, 0])], {}],
    ["2 records don't fit in 9 bytes", [record(0)], { count: 2 }],
    ["-1 records don't fit in 9 bytes", [record(0)], { count: -1 }],
  ])('are refused if %s', (what, records, counts) => {
    const message = `The record batch is invalid: ${what}. The producer that built it is at fault.`;
    expect(() => decodeBatch(batchOf(records, counts), decoding)).toThrow(expect.objectContaining({ code: 'INVALID_RECORD', message }));
  });

  test('may skip offsets, also at the end, and may have headers without a name or a value', () => {
    const records = decodeBatch(batchOf([record(1, [4, 0, 0, 0, 1]), record(4)], { lastDelta: 9 }), decoding);
    expect(records.map(({ offset, headers }) => [offset, headers])).toEqual([
      [
        101,
        [
          { key: '', value: new Uint8Array() },
          { key: '', value: null },
        ],
      ],
      [104, []],
    ]);
  });

  test("are empty for an empty batch, such as Kafka's compaction leaves", () => {
    expect(decodeBatch(batchOf([]), decoding)).toEqual([]);
  });

  test('are read from the first batch only, and refused only if that batch is truncated', () => {
    const two = Uint8Array.of(...batchOf([record(0)]), ...sampleBatch());
    expect(decodeBatch(two, { ...decoding, crc32c }).map(({ offset }) => offset)).toEqual([100]);
    expect(decodeBatch(two.subarray(0, -1), { ...decoding, crc32c }).map(({ offset }) => offset)).toEqual([100]);
    expect(() => decodeBatch(two.subarray(0, 69), decoding)).toThrow('the batch states 70 bytes, but 69 were received');
  });

  test('are refused if the codec is unknown or the compressed bytes are damaged, and the error names the codec', () => {
    const compressed = (codec: number) => forged(sampleBatch(), (view) => view.setInt16(21, codec));
    expect(() => decodeBatch(compressed(6), decoding)).toThrow('Compression type 6 is unknown. Use one of none, gzip, snappy, lz4, zstd.');
    const message = expect.stringMatching(/^The record batch does not decompress as gzip: .*header/);
    const cause = expect.any(Error);
    expect(() => decodeBatch(compressed(1), decoding)).toThrow(expect.objectContaining({ code: 'CORRUPT_MESSAGE', message, cause }));
  });
});

describe('a builder', () => {
  const append = (builder: BatchBuilder, timestamp: number) => builder.append(text('k'), text('v'), [], timestamp);

  test('uses only the timestamps of the records added since its reset', () => {
    const builder = new BatchBuilder({ crc32c });
    for (const time of [9_000, 9_500]) append(builder, time);
    builder.setProducer(3, 1, 7);
    builder.reset();
    expect([builder.count, builder.sizeBytes]).toEqual([0, 61]);
    for (const time of [500, 700, 300]) append(builder, time);
    const batch = builder.build();
    expect(decodeBatch(batch, decoding).map(({ timestamp }) => timestamp)).toEqual([500, 700, 300]);
    const view = new DataView(batch.buffer);
    expect([27, 35, 43].map((at) => Number(view.getBigInt64(at)))).toEqual([500, 700, -1]);
    expect(() => builder.build()).toThrow('a batch must have at least one record');
  });

  test('writes the transactional flag and the producer fields that it was given', () => {
    const builder = new BatchBuilder({ crc32c, isTransactional: true, compression: compression.get('zstd') });
    append(builder, 5);
    builder.setProducer(2 ** 33, 0x0102, 0x03040506);
    const batch = builder.build();
    expect(Buffer.from(batch.subarray(21, 23)).toString('hex')).toBe('0014');
    expect(Buffer.from(batch.subarray(43, 57)).toString('hex')).toBe('0000000200000000010203040506');
  });

  test('does not compress with a codec named none', () => {
    const none: Compression = { name: 'none', compress: () => expect.fail('it compresses'), decompress: (bytes) => bytes };
    const records = [{ key: text('k'), value: null, headers: [], timestamp: 7 }];
    expect(buildBatch(records, { compression: none })).toEqual(buildBatch(records));
  });

  test('keeps its records when it grows, for one large record or many small ones', () => {
    const large = new Uint8Array(70_000).fill(3);
    const values = [text('first'), large, ...Array.from({ length: 3_000 }, (_, i) => text(`value ${i}`)), large];
    const batch = buildBatch(values.map((value) => ({ key: null, value, headers: [], timestamp: 0 })));
    const read = decodeBatch(batch, decoding);
    expect(read.findIndex(({ value }, i) => Buffer.compare(value ?? large, values[i] ?? large) !== 0)).toBe(-1);
    expect(read).toHaveLength(values.length);
  });

  test('needs slightly less per record than the estimate, which allows three bytes per character of a header name', () => {
    const bytes = new Uint8Array(200);
    const headers = [
      { key: '€'.repeat(50), value: bytes },
      { key: 'x', value: null },
    ];
    for (const [key, value, named] of [
      [null, null, []],
      [bytes, null, []],
      [null, bytes, []],
      [bytes, bytes, headers],
    ] as const) {
      const builder = new BatchBuilder({ crc32c });
      builder.append(key, value, named, 0);
      const spare = recordSizeBound(key, value, named) - (builder.sizeBytes - 61);
      expect(spare).toBeGreaterThanOrEqual(0);
      expect(spare).toBeLessThan(50);
    }
  });
});

describe('codecs', () => {
  const codec = (name: Compression['name']): Compression => ({ name, compress: (bytes) => bytes, decompress: (bytes) => bytes });

  test('are found by name, the last one registered wins, and none needs no codec', () => {
    const first = codec('lz4');
    const second = codec('lz4');
    const table = new CompressionTable([first, codec('gzip')]).register(second);
    expect(table.get('lz4')).toBe(second);
    expect((['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const).filter((name) => table.has(name))).toEqual(['none', 'gzip', 'lz4']);
  });

  test('that are missing cause an error', () => {
    const message = 'No codec for compression type "lz4" is registered.';
    expect(() => new CompressionTable().get('lz4')).toThrow(expect.objectContaining({ code: 'UNSUPPORTED_COMPRESSION_TYPE', message }));
  });
});
