import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { concat } from '../../src/base/bytes.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { allCompressions } from '../../src/platform/compression/all.ts';
import { lz4Compression } from '../../src/platform/compression/lz4.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchAttribute, decodeBatch, readBatchHeader, splitBatches, stampBatch } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { BatchCleaner, inlineCompute } from '../../src/record/cleaning.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { Compression, Record } from '../../src/record/types.ts';

const all = allCompressions;
const codecs = { compression: new CompressionTable(all), crc32c };
const text = new TextEncoder();

type Write = { readonly key: string | null; readonly value: string | null };

function batchOf(writes: readonly Write[], baseOffset: number, compression?: Compression): Uint8Array {
  const builder = new BatchBuilder({ crc32c, compression });
  const bytes = (of: string | null) => (of === null ? null : text.encode(of));
  for (const { key, value } of writes) builder.append(bytes(key), bytes(value), [], 1_000);
  const batch = builder.build();
  stampBatch(batch, baseOffset, 1);
  return batch;
}

const recordsOf = (batches: Uint8Array): Record[] =>
  splitBatches(batches).flatMap((batch) => decodeBatch(batch, { ...codecs, maxBytes: 1 << 24 }));
const keyOf = ({ key }: Record) => new TextDecoder().decode(key ?? undefined);

const write = fc.record({ key: fc.constantFrom('a', 'b', 'c', 'd', 'e'), value: fc.option(fc.string(), { nil: null, freq: 3 }) });
const batches = fc.array(
  fc.record({ writes: fc.array(write, { minLength: 1, maxLength: 6 }), codec: fc.constantFrom(undefined, ...all), gap: fc.nat(2) }),
  { minLength: 1, maxLength: 12 },
);

describe('cleaning', () => {
  it('keeps the newest record of each key at its offset, and tombstones at or above the floor', async () => {
    await fc.assert(
      fc.property(batches, fc.nat(60), fc.nat(12), fc.integer({ min: 2, max: 8 }), (written, floor, notedCount, keysThatFit) => {
        let offset = 0;
        const stored = written.map(({ writes, codec, gap }) => {
          const batch = batchOf(writes, offset + gap, codec);
          offset += gap + writes.length;
          return batch;
        });
        const cleaning = new BatchCleaner(codecs, { mapBytes: keysThatFit * 24, tombstoneFloor: floor });
        const newest = new Map<string, number>();
        for (const batch of stored.slice(0, notedCount)) {
          const { full } = cleaning.note(batch);
          for (const record of recordsOf(batch)) {
            const key = keyOf(record);
            if (newest.has(key) || newest.size < Math.floor(keysThatFit * 0.9)) newest.set(key, record.offset);
            else {
              expect(full).toBe(true);
              break;
            }
          }
          if (full) break;
        }
        const expected = recordsOf(concat(stored)).filter((record) => {
          const { offset: at, value } = record;
          return at >= (newest.get(keyOf(record)) ?? 0) && (value !== null || at >= floor);
        });
        const left = cleaning.clean(concat(stored));
        expect(recordsOf(left)).toEqual(expected);
        // A second pass changes nothing.
        expect(cleaning.clean(left)).toBe(left);
      }),
      { numRuns: 100 },
    );
  });

  it('removes a run entirely if all its records are superseded', () => {
    const cleaning = new BatchCleaner(codecs, { mapBytes: 1_000, tombstoneFloor: 0 });
    cleaning.note(batchOf([{ key: 'a', value: 'new' }], 10));
    expect(cleaning.clean(batchOf([{ key: 'a', value: 'old' }], 3)).length).toBe(0);
  });

  it('keeps records without a key, because nothing can replace them', () => {
    const cleaning = new BatchCleaner(codecs, { mapBytes: 1_000, tombstoneFloor: 0 });
    const batch = batchOf(
      [
        { key: null, value: 'x' },
        { key: '', value: 'y' },
      ],
      3,
    );
    expect(cleaning.note(batch)).toEqual({ full: false, unreadable: 0 });
    const left = cleaning.clean(batch);
    expect(recordsOf(left).map(({ offset }) => offset)).toEqual([3, 4]);
  });

  it('leaves control batches alone', () => {
    const batch = batchOf([{ key: 'a', value: null }], 3);
    batch[22] = (batch[22] ?? 0) | BatchAttribute.control;
    const view = new DataView(batch.buffer, batch.byteOffset);
    view.setUint32(17, crc32c(batch.subarray(21)));
    expect(readBatchHeader(batch).isControl).toBe(true);
    const cleaning = new BatchCleaner(codecs, { mapBytes: 1_000, tombstoneFloor: 100 });
    cleaning.note(batch);
    // Its key does not count as a record key, so it does not replace an older record.
    const before = batchOf([{ key: 'a', value: 'old' }], 1);
    const all = new BatchCleaner(codecs, { mapBytes: 1_000, tombstoneFloor: 0 });
    all.note(batch);
    expect(all.clean(before)).toBe(before);
    cleaning.note(batchOf([{ key: 'a', value: 'new' }], 10));
    expect(cleaning.clean(batch)).toBe(batch);
  });

  it('keeps and counts batches for which it has no codec', () => {
    const codec = lz4Compression;
    const batch = batchOf([{ key: 'a', value: 'old' }], 3, codec);
    const poor = { compression: new CompressionTable(), crc32c };
    const cleaning = new BatchCleaner(poor, { mapBytes: 1_000, tombstoneFloor: 0 });
    expect(cleaning.note(concat([batch, batchOf([{ key: 'a', value: 'new' }], 10)]))).toEqual({ full: false, unreadable: 1 });
    expect(cleaning.clean(batch)).toBe(batch);
  });

  it('rejects damaged batches', async () => {
    const batch = batchOf([{ key: 'a', value: 'old' }], 3);
    batch[70] = (batch[70] ?? 0) ^ 1;
    const cleaning = inlineCompute(codecs).beginCleaning({ mapBytes: 1_000, tombstoneFloor: 0 });
    await expect(cleaning.note(batch)).rejects.toThrow(/CRC32C/);
    await expect(cleaning.clean(batch)).rejects.toThrow(/CRC32C/);
  });

  it('keeps and counts batches that decompress to more than 256 MiB', () => {
    const most: number[] = [];
    const codec: Compression = {
      name: 'gzip',
      compress: (bytes) => bytes,
      decompress: (_bytes, maxBytes) => {
        most.push(maxBytes);
        throw new FlotillaError('MESSAGE_TOO_LARGE', 'too large');
      },
    };
    const cleaning = new BatchCleaner({ compression: new CompressionTable([codec]), crc32c }, { mapBytes: 100, tombstoneFloor: 9 });
    const batch = batchOf([{ key: 'a', value: null }], 3, codec);
    expect(cleaning.note(concat([batch, batch]))).toEqual({ full: false, unreadable: 2 });
    expect(cleaning.clean(batch)).toBe(batch);
    expect(new Set(most)).toEqual(new Set([256 * 1024 * 1024]));
  });

  it('counts unreadable batches in a run that overflows the map, and still uses the keys noted so far', () => {
    const codec = lz4Compression;
    const cleaning = new BatchCleaner({ compression: new CompressionTable(), crc32c }, { mapBytes: 3 * 24, tombstoneFloor: 0 });
    const writes = ['a', 'b', 'c', 'a'].map((key) => ({ key, value: 'new' }));
    expect(cleaning.note(concat([batchOf(writes, 0, codec), batchOf(writes, 10)]))).toEqual({ full: true, unreadable: 1 });
    const old = batchOf(writes.slice(0, 3), 4);
    expect(recordsOf(cleaning.clean(old)).map(keyOf)).toEqual(['c']);
  });

  it('does not mistake an internal error for an unreadable batch', () => {
    const failing: Compression = {
      name: 'gzip',
      compress: () => {
        throw new TypeError('a fault');
      },
      decompress: (bytes) => bytes,
    };
    const batch = batchOf(
      [
        { key: 'a', value: null },
        { key: 'b', value: 'x' },
      ],
      3,
      { ...failing, compress: (bytes) => bytes },
    );
    const cleaning = new BatchCleaner({ compression: new CompressionTable([failing]), crc32c }, { mapBytes: 100, tombstoneFloor: 9 });
    expect(() => cleaning.clean(batch)).toThrow('a fault');
  });
});
