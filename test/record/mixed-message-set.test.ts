import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32 } from '../../src/base/crc32.ts';
import { allCompressions } from '../../src/platform/compression/all.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { batchOfMessageSet } from '../../src/record/message-set.ts';
import type { CompressionName } from '../../src/record/types.ts';
import { messageSet } from './old-messages.ts';

const compression = new CompressionTable(allCompressions);
const options = { compression, crc32, crc32c, maxBytes: 1 << 20, nowMs: 1_700_000_000_000 };

test('a message set may mix both magics, plain messages and wrappers of every codec, in any order', async () => {
  const bytes = fc.option(fc.uint8Array({ maxLength: 5 }));
  const part = fc.record({
    magic: fc.constantFrom(0 as const, 1 as const),
    codec: fc.constantFrom<CompressionName | undefined>(undefined, 'gzip', 'snappy', 'lz4'),
    messages: fc.array(fc.record({ key: bytes, value: bytes, timestamp: fc.nat() }), { minLength: 1, maxLength: 3 }),
  });
  const plain = (one: Uint8Array | null) => one && [...one];
  const property = fc.property(fc.array(part, { minLength: 2, maxLength: 5 }), (parts) => {
    const set = Buffer.concat(parts.map(({ magic, codec, messages }) => messageSet(magic, messages, codec && compression.get(codec))));
    const records = decodeBatch(batchOfMessageSet(set, options), options);
    expect(records.map(({ key, value, timestamp }) => [plain(key), plain(value), timestamp])).toEqual(
      parts.flatMap(({ magic, messages }) =>
        messages.map(({ key, value, timestamp }) => [plain(key), plain(value), magic === 0 ? options.nowMs : timestamp]),
      ),
    );
  });
  await fc.assert(property);
});
