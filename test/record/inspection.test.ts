import { zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { concat } from '../../src/base/bytes.ts';
import type { InspectionOptions } from '../../src/base/compute.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BATCH_HEADER_BYTES, decodeBatch, readBatchHeader, stampMaxTimestamp, validateBatch } from '../../src/record/batch.ts';
import { recordsOf } from '../../src/record/builder.ts';
import { cleanBatch } from '../../src/record/clean.ts';
import { inspectBatch } from '../../src/record/inspection.ts';
import { buildBatch, compression, forged, MAX_BYTES, plainRecord, text } from './fixtures.ts';
import { oddBatches, VALUES } from './odd-batches.ts';

const options = { compression, crc32c, maxBytes: MAX_BYTES };
const inspect = (batch: Uint8Array, rules: Partial<InspectionOptions> = {}) =>
  inspectBatch(batch, validateBatch(batch, options), options, { maxBytes: MAX_BYTES, needsKeys: true, ...rules });
const codec = fc.constantFrom('gzip', 'snappy', 'lz4', 'zstd', undefined).map((name) => name && compression.get(name));
const records = fc.array(plainRecord, { minLength: 1, maxLength: 20 });
const timed = (...times: number[]) => buildBatch(times.map((timestamp) => ({ key: text('k'), value: null, headers: [], timestamp })));

function codeOf(work: () => unknown): string | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    if (error instanceof FlotillaError) return error.code;
    throw error;
  }
}

describe('inspecting a batch', () => {
  it('finds its times and the records without a key, and rewrites nothing that the builder made', async () => {
    await fc.assert(
      fc.property(records, codec, (all, chosen) => {
        const times = all.map(({ timestamp }) => timestamp);
        expect(inspect(buildBatch(all, { compression: chosen }))).toEqual({
          oldestTimestamp: Math.min(...times),
          newestTimestamp: Math.max(...times),
          hasUntimed: false,
          largestRecordBytes: expect.any(Number),
          keyless: all.flatMap(({ key }, at) => (key === null ? [at] : [])),
        });
      }),
    );
  });

  it('lets through exactly what a reader can decode, whichever byte of the records is wrong', async () => {
    await fc.assert(
      fc.property(records, fc.nat(), fc.nat(255), (all, at, byte) => {
        const sound = buildBatch(all);
        const batch = forged(sound, (view) => view.setUint8(BATCH_HEADER_BYTES + (at % recordsOf(sound).length), byte));
        if (codeOf(() => inspect(batch)) !== undefined)
          return void expect(codeOf(() => decodeBatch(batch, options))).toBe('INVALID_RECORD');
        const read = decodeBatch(inspect(batch).rewritten ?? batch, options);
        expect(read.map(({ offset }) => offset)).toEqual([...all.keys()]);
      }),
      { numRuns: 1_000 },
    );
  });

  const odd = oddBatches(1_000);

  it.each(odd.filter(({ isTaken }) => !isTaken))('refuses for good: $what', ({ bytes }) => {
    expect(codeOf(() => inspect(bytes))).toBe('INVALID_RECORD');
  });

  it.each(odd.filter(({ isTaken }) => isTaken))('takes: $what', ({ what, bytes }) => {
    const { rewritten, newestTimestamp } = inspect(bytes);
    const stored = rewritten ?? bytes;
    const read = decodeBatch(stored, options).map(({ offset, value }) => [offset, Buffer.from(value ?? []).toString()]);
    expect(read).toEqual([...VALUES.entries()]);
    expect(newestTimestamp).toBe(1_002);
    expect(rewritten !== undefined).toBe(/number|two|zeros|empty member/.test(what));
    expect(inspect(stored).rewritten).toBeUndefined();
    expect(readBatchHeader(stored).compression).toBe(readBatchHeader(bytes).compression);
  });

  it.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('stops at the limit on the decompressed size (%s)', (name) => {
    const all = [{ key: null, value: new Uint8Array(100_000), headers: [], timestamp: 1 }];
    const maxBytes = recordsOf(buildBatch(all)).length;
    const batch = buildBatch(all, { compression: compression.get(name) });
    expect(inspect(batch, { maxBytes }).largestRecordBytes).toBe(maxBytes - 3);
    expect(codeOf(() => inspect(batch, { maxBytes: maxBytes - 1 }))).toBe('MESSAGE_TOO_LARGE');
  });

  it('does not take the timestamp -1 for a time', () => {
    expect(inspect(timed(-1))).toMatchObject({ hasUntimed: true, oldestTimestamp: Number.POSITIVE_INFINITY, newestTimestamp: -1 });
    expect(inspect(timed(7, -1, 5))).toMatchObject({ hasUntimed: true, oldestTimestamp: 5, newestTimestamp: 7 });
  });
});

it('compaction keeps the append time of a batch while a record without a time is left', () => {
  const batch = timed(-1, 5, 7);
  stampMaxTimestamp(batch, 9_000, crc32c);
  const newestWithout = (gone: number) => readBatchHeader(cleanBatch(batch, ({ offset }) => offset !== gone, options)!).maxTimestamp;
  expect([newestWithout(2), newestWithout(0)]).toEqual([9_000, 7]);
});

it('the zstd codec reads all frames, within one limit', () => {
  const frames = concat([zstdCompressSync(text('one ')), zstdCompressSync(text('two'))]);
  expect(Buffer.from(compression.get('zstd').decompress(frames, 7)).toString()).toBe('one two');
  expect(codeOf(() => compression.get('zstd').decompress(frames, 6))).toBe('MESSAGE_TOO_LARGE');
});
