/**
 * Segments of Apache Kafka 4 (a partition's `00000000000000000000.log`), filled by its console producer with a tab between key and value,
 * NULL for null, and `linger.ms=200`. `kafka-headers` used `parse.headers`. The others used the `--compression-codec` in their names.
 * Flotilla uses the same RecordBatch v2.
 */
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../src/platform/crc32c.ts';
import { decodeBatch, readBatchHeader, splitBatches, stampBatch, validateBatch } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import type { Record } from '../../src/record/types.ts';
import { compression } from '../record/fixtures.ts';
import { readGolden, toText } from './files.ts';

const MAX_BYTES = 1 << 20;
const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
const readable = ({ key, value, headers, offset }: Record) => ({
  offset,
  key: textOf(key),
  value: textOf(value),
  headers: headers.map((header) => [header.key, textOf(header.value)]),
});
const decode = (batch: Uint8Array) => decodeBatch(batch, { compression, maxBytes: MAX_BYTES, crc32c });

/** Builds the same records with Flotilla's builder, with the same producer and leader fields. */
function rebuilt(batch: Uint8Array): Uint8Array {
  const header = readBatchHeader(batch);
  const codec = header.compression === 'none' ? undefined : compression.get(header.compression ?? 'none');
  const builder = new BatchBuilder({ crc32c, compression: codec });
  for (const { key, value, headers, timestamp } of decode(batch)) builder.append(key, value, headers, timestamp);
  builder.setProducer(header.producerId, header.producerEpoch, header.baseSequence);
  const bytes = builder.build();
  stampBatch(bytes, header.baseOffset, header.leaderEpoch);
  return bytes;
}

const repeated = Array.from({ length: 20 }, (_, at) => ({
  key: `k${at + 1}`,
  value: `the same words again and again, the same words again and again ${at + 1}`,
}));
const records = [
  { key: 'key-1', value: 'value 1' },
  { key: 'key-2', value: 'value 2, a bit longer' },
  { key: null, value: 'without a key' },
  { key: 'key-3', value: null },
  { key: 'ключ', value: 'значение ünïcödé' },
  ...repeated,
].map((record, offset) => ({ offset, ...record, headers: [] }));

describe.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'])('a segment written by Kafka with compression %s', (name) => {
  const batches = splitBatches(readGolden(`kafka-${name}`));

  test('is valid and contains the records that were sent', () => {
    for (const batch of batches) {
      const header = validateBatch(batch, { maxBytes: MAX_BYTES, crc32c });
      expect(header.compression).toBe(name);
      expect(header.producerId).toBeGreaterThanOrEqual(0);
    }
    expect(batches.flatMap(decode).map(readable)).toEqual(records);
  });

  test('is rebuilt by our builder with the same bytes, or with the same records if compressed', () => {
    for (const batch of batches) {
      const ours = rebuilt(batch);
      if (name === 'none') expect(toText(ours)).toBe(toText(batch));
      else expect(decode(ours)).toEqual(decode(batch));
    }
  });
});

test('a Kafka segment with headers is decoded, and rebuilt with the same bytes', () => {
  const batches = splitBatches(readGolden('kafka-headers'));
  expect(batches.flatMap(decode).map(readable)).toEqual([
    {
      offset: 0,
      key: 'key-1',
      value: 'value 1',
      headers: [
        ['h1', 'v1'],
        ['h2', 'two'],
      ],
    },
    { offset: 1, key: 'key-2', value: 'value 2', headers: [['h1', 'v1']] },
    { offset: 2, key: 'key-3', value: 'no headers', headers: [] },
  ]);
  for (const batch of batches) expect(toText(rebuilt(batch))).toBe(toText(batch));
});
