/** The conversion of Kafka's older formats. test/interop/links/old-history.long.test.ts checks it against a real Kafka. */
import { expect, test } from 'vitest';
import { parseSourceBatches, UncopyableError } from '../../src/features/links/mirrors/batches.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { LEGACY_CODECS, LOG_APPEND_TIME, legacyMessage, legacyWrapper } from './legacy-messages.ts';

const rules = { crc32c, compression: new CompressionTable(LEGACY_CODECS), largestBatchBytes: 2_000 };
const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();

function convert(bytes: Uint8Array, convertFrom = 0) {
  return [...parseSourceBatches(bytes, { ...rules, convertFrom })].flatMap(({ header, bytes: batch }) =>
    decodeBatch(batch!, { ...rules, maxBytes: 1 << 20 }).map(({ offset, key, value, timestamp }) => {
      return { offset, key: textOf(key), value: textOf(value), timestamp, isAppendTime: header.timestampType === 'LogAppendTime' };
    }),
  );
}

/** A log with gaps, of entries in all formats, and the records that Kafka's consumer reads from each entry. */
function randomLog(seed: number) {
  let state = seed;
  const below = (bound: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 8) % bound;
  };
  let offset = below(2) * 2 ** 40;
  return Array.from({ length: 40 }, () => {
    const magic = below(2);
    const codec = below(2) * (1 + below(3));
    const appendTime = magic === 1 && below(3) === 0 ? 5_000 + below(2) : undefined;
    if (below(30) === 0) offset += 2 ** 31;
    const baseOffset = magic === 1 && below(4) > 0 ? offset : 0;
    const messages = Array.from({ length: codec === 0 ? 1 : 1 + below(12) }, () => {
      offset += 1 + below(2) * below(5);
      const timestamp = magic === 0 || below(4) === 0 ? -1 : below(1_000);
      return { offset, timestamp, key: below(4) === 0 ? null : `k${offset}`, value: below(4) === 0 ? null : 'v'.repeat(below(300)) };
    });
    const records = messages.map((each) => ({ ...each, timestamp: appendTime ?? each.timestamp, isAppendTime: appendTime !== undefined }));
    const attributes = appendTime === undefined ? 0 : LOG_APPEND_TIME;
    const bytes =
      codec === 0 ? legacyMessage(magic, { ...records[0]!, attributes }) : legacyWrapper(magic, codec, messages, baseOffset, appendTime);
    return { bytes, records };
  });
}

test.each(Array.from({ length: 20 }, (_, at) => at + 1))('any old log keeps its records, offsets and times (seed %i)', (seed) => {
  const entries = randomLog(seed);
  const bytes = Buffer.concat(entries.map((entry) => entry.bytes));
  const records = entries.flatMap((entry) => entry.records);
  expect(convert(bytes)).toEqual(records);
  expect(convert(bytes.subarray(0, -seed))).toEqual(entries.slice(0, -1).flatMap((entry) => entry.records));
  expect(convert(bytes, records[seed]!.offset)).toEqual(records.slice(seed));
});

test('plain messages share a batch, and a wrapper keeps its codec', () => {
  const plain = [0, 1, 5].map((offset) => legacyMessage(0, { offset, value: 'v' }));
  const bytes = Buffer.concat([...plain, legacyWrapper(0, 3, [{ offset: 7, value: 'v' }])]);
  expect([...parseSourceBatches(bytes, rules)].map(({ header }) => header)).toMatchObject([
    { baseOffset: 0, lastOffsetDelta: 5, recordCount: 3, compression: 'none', leaderEpoch: -1, producerId: -1 },
    { baseOffset: 7, recordCount: 1, compression: 'lz4' },
  ]);
});

test.each([
  ['a damaged message is fetched again', legacyMessage(1, { offset: 4, value: 'abc' }).fill(0, -1), /CRC-32/, false],
  ['a wrapper that does not decompress', legacyMessage(1, { offset: 4, value: 'abc', attributes: 1 }), /cannot be read/, true],
  ['an unknown codec', legacyMessage(1, { offset: 4, value: 'abc', attributes: 5 }), /cannot be read/, true],
  ['a wrapper in a wrapper', legacyWrapper(1, 1, [{ offset: 4, value: 'abc', attributes: 1 }]), /another compressed one/, true],
  ['offsets that go back', legacyMessage(0, { offset: 2, value: 'abc' }), /out of order/, true],
  ['a message that is too large', legacyMessage(0, { offset: 4, value: 'v'.repeat(2_000) }), /takes at most 2000/, true],
])('the messages before a fault are converted: %s', (_, faulty, reason, isFinal) => {
  const batches = parseSourceBatches(Buffer.concat([legacyMessage(0, { offset: 3, value: 'v' }), faulty]), rules);
  expect(batches.next().value?.header).toMatchObject({ baseOffset: 3, recordCount: 1 });
  const error = (() => {
    try {
      return batches.next();
    } catch (thrown) {
      return thrown;
    }
  })();
  expect([`${error}`, error instanceof UncopyableError]).toEqual([expect.stringMatching(reason), isFinal]);
});
