import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../src/platform/crc32c.ts';
import {
  batchSize,
  decodeBatch,
  emptyBatch,
  readBatchHeader,
  splitBatches,
  stampBatch,
  stampLogAppendTime,
  stampProducer,
  storedCrc,
  validateBatch,
} from '../../src/record/batch.ts';
import { BatchBuilder, recordSizeBound } from '../../src/record/builder.ts';
import { codeOf } from '../refusal.ts';
import { buildBatch, compression, forged, MAX_BYTES, plainRecord, sampleBatch, text } from './fixtures.ts';

const limits = { maxBytes: MAX_BYTES, crc32c };
const decoding = { compression, maxBytes: MAX_BYTES };

function counts(view: DataView, recordCount: number, lastOffsetDelta: number): void {
  view.setInt32(57, recordCount);
  view.setInt32(23, lastOffsetDelta);
}

test('an empty batch covers a range of offsets and has no records', () => {
  const empty = emptyBatch(5, 9, 2, crc32c);
  expect(readBatchHeader(empty)).toMatchObject({
    baseOffset: 5,
    lastOffsetDelta: 3,
    leaderEpoch: 2,
    producerId: -1,
    baseSequence: -1,
    recordCount: 0,
  });
  expect(splitBatches(empty)).toHaveLength(1);
  expect(decodeBatch(empty, { ...decoding, crc32c })).toEqual([]);
});

describe('a batch built and read', () => {
  test('has the same records, in every codec', async () => {
    await fc.assert(
      fc.property(
        fc.array(plainRecord, { minLength: 1, maxLength: 20 }),
        fc.constantFrom('none', 'gzip', 'snappy', 'lz4', 'zstd'),
        (records, name) => {
          const codec = name === 'none' ? undefined : compression.get(name as 'gzip');
          const batch = buildBatch(records, { compression: codec });
          const header = validateBatch(batch, { maxBytes: MAX_BYTES, crc32c });
          expect(header.compression).toBe(name);
          expect(header.recordCount).toBe(records.length);
          expect(header.maxTimestamp).toBe(Math.max(...records.map(({ timestamp }) => timestamp)));
          stampBatch(batch, 1_000_000_000_000, 7);
          const decoded = decodeBatch(batch, { ...decoding, crc32c });
          expect(decoded.map(({ offset }) => offset)).toEqual(records.map((_record, i) => 1_000_000_000_000 + i));
          expect(decoded.map(({ key, value, headers, timestamp }) => ({ key, value, headers, timestamp }))).toEqual(
            records.map(({ key, value, headers, timestamp }) => ({
              key: key === null ? null : new Uint8Array(key),
              value: value === null ? null : new Uint8Array(value),
              headers: headers.map((header) => ({ ...header, key: header.key.toWellFormed() })),
              timestamp,
            })),
          );
        },
      ),
      { numRuns: 100, seed: 2 },
    );
  });

  test('stays within its estimated size', async () => {
    await fc.assert(
      fc.property(fc.array(plainRecord, { minLength: 1, maxLength: 10 }), (records) => {
        const builder = new BatchBuilder({ crc32c });
        for (const record of records) {
          const before = builder.sizeBytes;
          builder.append(record.key, record.value, record.headers, record.timestamp);
          expect(builder.sizeBytes - before).toBeLessThanOrEqual(recordSizeBound(record.key, record.value, record.headers));
        }
        expect(builder.count).toBe(records.length);
        expect(builder.sizeBytes).toBe(builder.build().length);
      }),
      { seed: 2 },
    );
  });

  test("keeps each record's header keys, even if they resemble those of the previous record", () => {
    // The bytes of é are the code units of Ã©.
    const keys = [['source', 'trace'], ['source', 'trace'], ['Source'], ['source', 'tracer'], ['Ã©'], ['é'], ['é', ''], [], ['source']];
    const headers = (names: readonly string[]) => names.map((key) => ({ key, value: null }));
    const batch = buildBatch(keys.map((names) => ({ key: null, value: null, headers: headers(names), timestamp: 0 })));
    expect(decodeBatch(batch, decoding).map((record) => record.headers.map(({ key }) => key))).toEqual(keys);
  });

  test('matches the specification byte for byte', () => {
    const batch = buildBatch([{ key: text('k'), value: text('v'), headers: [], timestamp: 1000 }]);
    const expected = [
      '0000000000000000 0000003a ffffffff 02 cccccccc 0000 00000000 00000000000003e8 00000000000003e8',
      'ffffffffffffffff ffff ffffffff 00000001 10 00 00 00 02 6b 02 76 00',
    ].join('');
    const hex = Buffer.from(batch).toString('hex');
    expect(`${hex.slice(0, 34)}cccccccc${hex.slice(42)}`).toBe(expected.replaceAll(' ', ''));
    expect(storedCrc(batch)).toBe(crc32c(batch.subarray(21)));
  });

  test('returns values as views if it is not compressed', () => {
    const batch = sampleBatch();
    const [first] = decodeBatch(batch, decoding);
    expect(first?.value?.buffer).toBe(batch.buffer);
  });

  test("keeps no state from the builder's previous batch", () => {
    const builder = new BatchBuilder({ crc32c });
    builder.append(null, new Uint8Array(100_000).fill(1), [], 5);
    builder.setProducer(9, 1, 4);
    const first = builder.build();
    const kept = first.slice();
    builder.append(null, text('small'), [], 77);
    const second = builder.build();
    expect(Buffer.from(first).equals(kept)).toBe(true);
    expect(readBatchHeader(first)).toMatchObject({ producerId: 9, producerEpoch: 1, baseSequence: 4, baseTimestamp: 5 });
    expect(readBatchHeader(second)).toMatchObject({
      producerId: -1,
      producerEpoch: -1,
      baseSequence: -1,
      baseTimestamp: 77,
      recordCount: 1,
    });
  });
});

describe('stamping', () => {
  test('offset and epoch are outside the checksum', () => {
    const batch = sampleBatch();
    stampBatch(batch, 2 ** 52 + 3, 2 ** 31 - 1);
    expect(validateBatch(batch, limits)).toMatchObject({ baseOffset: 2 ** 52 + 3, leaderEpoch: 2 ** 31 - 1 });
  });

  test('log append time replaces the time of every record', () => {
    const batch = sampleBatch();
    stampLogAppendTime(batch, 1_800_000_000_000, crc32c);
    expect(validateBatch(batch, limits)).toMatchObject({ timestampType: 'LogAppendTime', maxTimestamp: 1_800_000_000_000 });
    expect(decodeBatch(batch, decoding).map(({ timestamp }) => timestamp)).toEqual(Array(3).fill(1_800_000_000_000));
  });

  test('a new producer session leaves the batch valid', () => {
    const batch = sampleBatch();
    stampProducer(batch, 2 ** 40 + 1, 300, 2 ** 31 - 1, crc32c);
    expect(validateBatch(batch, limits)).toMatchObject({ producerId: 2 ** 40 + 1, producerEpoch: 300, baseSequence: 2 ** 31 - 1 });
  });
});

describe('a damaged batch', () => {
  test('is refused if it is truncated at any point', () => {
    const batch = sampleBatch();
    for (let length = 0; length < batch.length; length++) {
      const cut = batch.slice(0, length);
      expect(
        codeOf(() => validateBatch(cut, limits)),
        `${length}`,
      ).toBe('CORRUPT_MESSAGE');
      expect(
        codeOf(() => decodeBatch(cut, decoding)),
        `${length}`,
      ).toBe('CORRUPT_MESSAGE');
    }
    expect(codeOf(() => validateBatch(Uint8Array.of(...batch, 0), limits))).toBe('CORRUPT_MESSAGE');
    expect(codeOf(() => validateBatch(Uint8Array.of(...batch, ...batch), limits))).toBe('CORRUPT_MESSAGE');
  });

  test.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const)('is refused if any checksummed byte is changed: %s', (name) => {
    const batch = sampleBatch({ compression: name === 'none' ? undefined : compression.get(name) });
    for (let at = 8; at < batch.length; at++) {
      if (at >= 12 && at < 16) continue;
      for (const flip of [0x01, 0x80, 0xff]) {
        const damaged = batch.slice();
        damaged[at] = (damaged[at] as number) ^ flip;
        expect(
          codeOf(() => validateBatch(damaged, limits)),
          `${at}`,
        ).toBe('CORRUPT_MESSAGE');
        expect(
          codeOf(() => decodeBatch(damaged, { ...decoding, crc32c })),
          `${at}`,
        ).toBe('CORRUPT_MESSAGE');
      }
    }
  });

  test.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const)('with a valid checksum yields records or a typed error: %s', (name) => {
    const batch = sampleBatch({ compression: name === 'none' ? undefined : compression.get(name) });
    for (let at = 21; at < batch.length; at++) {
      for (const value of [0x00, 0x01, 0x7f, 0x80, 0xff]) {
        const code = codeOf(() =>
          decodeBatch(
            forged(batch, (view) => view.setUint8(at, value)),
            decoding,
          ),
        );
        expect(['none', 'INVALID_RECORD', 'CORRUPT_MESSAGE', 'UNSUPPORTED_COMPRESSION_TYPE', 'MESSAGE_TOO_LARGE']).toContain(code);
      }
    }
  });

  test('of random bytes causes a typed error', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        expect(codeOf(() => validateBatch(bytes, limits))).toBe('CORRUPT_MESSAGE');
        const framed = forged(Uint8Array.of(...sampleBatch().subarray(0, 61), ...bytes), (view) => view.setInt32(8, bytes.length + 49));
        expect(['INVALID_RECORD', 'CORRUPT_MESSAGE', 'MESSAGE_TOO_LARGE']).toContain(codeOf(() => decodeBatch(framed, decoding)));
        for (const codec of [1, 2, 3, 4]) {
          const compressed = forged(framed, (view) => view.setInt16(21, codec));
          expect(['INVALID_RECORD', 'CORRUPT_MESSAGE', 'MESSAGE_TOO_LARGE']).toContain(codeOf(() => decodeBatch(compressed, decoding)));
        }
      }),
      { seed: 2 },
    );
  });

  test('over the limit is MESSAGE_TOO_LARGE', () => {
    const batch = sampleBatch();
    expect(codeOf(() => validateBatch(batch, { ...limits, maxBytes: batch.length - 1 }))).toBe('MESSAGE_TOO_LARGE');
    expect(codeOf(() => validateBatch(batch, { ...limits, maxBytes: batch.length }))).toBe('none');
  });

  const forgeries: [string, string, (view: DataView) => void][] = [
    ['a record count that contradicts its offsets', 'INVALID_RECORD', (view) => view.setInt32(57, 4)],
    ['a last offset that contradicts its record count', 'INVALID_RECORD', (view) => view.setInt32(23, 9)],
    ['no records', 'INVALID_RECORD', (view) => counts(view, 0, -1)],
    ['negative bounds', 'INVALID_RECORD', (view) => counts(view, -1, -2)],
    ['two billion records', 'INVALID_RECORD', (view) => counts(view, 2 ** 31 - 1, 2 ** 31 - 2)],
    ['codec 5', 'UNSUPPORTED_COMPRESSION_TYPE', (view) => view.setInt16(21, 5)],
    ['codec 7', 'UNSUPPORTED_COMPRESSION_TYPE', (view) => view.setInt16(21, 7)],
    ['magic 1', 'CORRUPT_MESSAGE', (view) => view.setInt8(16, 1)],
    ['a producer without an epoch', 'INVALID_RECORD', (view) => view.setBigInt64(43, 5n)],
    ['producer id -2', 'INVALID_RECORD', (view) => view.setBigInt64(43, -2n)],
    ['a transaction without a producer', 'INVALID_RECORD', (view) => view.setInt16(21, 0x10)],
  ];
  test.each(forgeries)('with %s is %s', (_name, code, change) => {
    expect(codeOf(() => validateBatch(forged(sampleBatch(), change), limits))).toBe(code);
  });
});

describe('decompression', () => {
  const bomb = new Uint8Array(8 * 1024 * 1024);
  test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('of a %s bomb stops at the limit', (name) => {
    const batch = buildBatch([{ key: null, value: bomb, headers: [], timestamp: 0 }], { compression: compression.get(name) });
    expect(batch.length).toBeLessThan(MAX_BYTES);
    expect(codeOf(() => decodeBatch(batch, decoding))).toBe('MESSAGE_TOO_LARGE');
    expect(decodeBatch(batch, { ...decoding, maxBytes: 9 * 1024 * 1024 })[0]?.value).toHaveLength(bomb.length);
  });

  test('a missing codec is named', () => {
    const batch = sampleBatch({ compression: compression.get('lz4') });
    const none = new (compression.constructor as new () => typeof compression)();
    expect(() => decodeBatch(batch, { ...decoding, compression: none })).toThrow(/compression type "lz4"/);
  });
});

describe('concatenated batches', () => {
  test('are split', () => {
    const batches = [sampleBatch(), sampleBatch({ compression: compression.get('gzip') }), sampleBatch()];
    const joined = Uint8Array.from(batches.flatMap((batch) => [...batch]));
    expect(splitBatches(joined)).toEqual(batches);
    expect(batchSize(joined, batches[0]?.length)).toBe(batches[1]?.length);
    expect(splitBatches(new Uint8Array())).toEqual([]);
    for (let cut = 1; cut < 80; cut++) expect(codeOf(() => splitBatches(joined.slice(0, -cut)))).toBe('CORRUPT_MESSAGE');
  });

  test('with a zero or negative length do not cause an endless loop', () => {
    expect(codeOf(() => splitBatches(new Uint8Array(100)))).toBe('CORRUPT_MESSAGE');
    expect(codeOf(() => splitBatches(new Uint8Array(100).fill(0xff)))).toBe('CORRUPT_MESSAGE');
  });

  test('compacted batches keep their offsets', () => {
    // Of three offsets, 0 and 2 remain.
    const batch = buildBatch([
      { key: text('a'), value: text('1'), headers: [], timestamp: 0 },
      { key: text('b'), value: text('2'), headers: [], timestamp: 0 },
    ]);
    const second = batch.length - 9;
    const compacted = forged(batch, (view) => {
      view.setInt32(23, 2);
      view.setUint8(second + 3, 4);
    });
    expect(decodeBatch(compacted, decoding).map(({ offset }) => offset)).toEqual([0, 2]);
    expect(codeOf(() => validateBatch(compacted, limits))).toBe('INVALID_RECORD');
  });
});
