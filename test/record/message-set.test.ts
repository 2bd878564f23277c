import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { crc32 } from '../../src/base/crc32.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { allCompressions } from '../../src/platform/compression/all.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch, readBatchHeader, validateBatch } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { batchOfMessageSet } from '../../src/record/message-set.ts';
import type { CompressionName } from '../../src/record/types.ts';
import { entry, messageSet, type OldMessage } from './old-messages.ts';

const compression = new CompressionTable(allCompressions);
const maxBytes = 1 << 20;
const nowMs = 1_700_000_000_000;
const options = { compression, crc32, crc32c, maxBytes, nowMs };

const bytes = fc.uint8Array({ maxLength: 50 });
const message: fc.Arbitrary<OldMessage> = fc.record({
  key: fc.option(bytes),
  value: fc.option(bytes),
  timestamp: fc.integer({ min: 0, max: 2 ** 41 }),
});
const messages = fc.array(message, { minLength: 1, maxLength: 20 });
const magic = fc.constantFrom(0 as const, 1 as const);
const codec = fc.constantFrom<CompressionName | undefined>(undefined, 'gzip', 'snappy', 'lz4');

function codeOf(set: Uint8Array, limits: Partial<typeof options> = {}): string {
  try {
    batchOfMessageSet(set, { ...options, ...limits });
  } catch (error) {
    if (error instanceof FlotillaError) return error.code;
    throw error;
  }
  return 'no error';
}

describe('a message set', () => {
  test('becomes a record batch with the same messages, compressed the same way', async () => {
    await fc.assert(
      fc.property(magic, messages, codec, (format, sent, name) => {
        const set = messageSet(format, sent, name && compression.get(name));
        const batch = batchOfMessageSet(set, options);
        validateBatch(batch, { maxBytes, crc32c });
        expect(readBatchHeader(batch).compression).toBe(name ?? 'none');
        const records = decodeBatch(batch, { compression, maxBytes });
        const plain = (one: Uint8Array | null) => one && Buffer.from(one).toString('hex');
        expect(records.map(({ key, value, timestamp }) => [plain(key), plain(value), timestamp])).toEqual(
          sent.map(({ key, value, timestamp }) => [plain(key), plain(value), format === 0 ? nowMs : timestamp]),
        );
      }),
      { numRuns: 200 },
    );
  });

  test('of magic 0 in lz4 is read with the header checksum that old producers wrote (KIP-57)', () => {
    const inner = messageSet(0, [{ key: null, value: Buffer.from('old'), timestamp: 0 }]);
    const frame = Buffer.from(compression.get('lz4').compress(inner));
    frame[6] = ((frame[6] as number) + 1) & 0xff;
    const set = entry(0, { key: null, value: frame, timestamp: 0 }, 3, 0);
    const [record] = decodeBatch(batchOfMessageSet(set, options), { compression, maxBytes });
    expect(Buffer.from(record?.value ?? []).toString()).toBe('old');
  });

  test('that decompresses to more than the limit is refused before it is fully decompressed', () => {
    const large = { key: null, value: new Uint8Array(300_000), timestamp: 0 };
    for (const name of ['gzip', 'snappy', 'lz4'] as const) {
      const set = messageSet(1, [large], compression.get(name));
      expect(codeOf(set)).toBe('no error');
      const decompress = vi.spyOn(compression.get(name), 'decompress');
      expect(codeOf(set, { maxBytes: 100_000 })).toBe('MESSAGE_TOO_LARGE');
      expect(decompress.mock.results.map(({ type }) => type)).toEqual(['throw']);
      decompress.mockRestore();
    }
  });

  test('that is damaged, truncated, empty, nested or has an unknown codec fails with the matching error code', () => {
    const one = { key: null, value: Buffer.from('a'), timestamp: 0 };
    const set = messageSet(1, [one]);
    const damaged = Buffer.from(set);
    damaged[damaged.length - 1] = 0;
    expect(codeOf(damaged)).toBe('CORRUPT_MESSAGE');
    expect(codeOf(set.subarray(0, -1))).toBe('CORRUPT_MESSAGE');
    expect(codeOf(new Uint8Array())).toBe('INVALID_RECORD');
    expect(codeOf(entry(1, one, 4, 0))).toBe('UNSUPPORTED_COMPRESSION_TYPE');
    const gzip = compression.get('gzip');
    const nested = entry(1, { ...one, value: gzip.compress(messageSet(1, [one], gzip)) }, 1, 0);
    expect(codeOf(nested)).toBe('INVALID_RECORD');
  });

  test('of arbitrary bytes throws only typed errors', async () => {
    const any = fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      fc.tuple(magic, messages, codec, fc.nat(), fc.nat(255)).map(([format, sent, name, at, byte]) => {
        const set = messageSet(format, sent, name && compression.get(name));
        set[at % set.length] = byte;
        return set;
      }),
    );
    await fc.assert(
      fc.property(any, (set) => void codeOf(set)),
      { numRuns: 500 },
    );
  });
});
