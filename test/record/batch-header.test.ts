import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../src/platform/crc32c.ts';
import {
  baseSequenceOf,
  batchSize,
  lastOffsetDeltaOf,
  producerEpochOf,
  producerIdOf,
  readBatchHeader,
  splitBatches,
  stampBatch,
  stampLogAppendTime,
  stampProducer,
  storedCrc,
  validateBatch,
} from '../../src/record/batch.ts';
import { refusal } from '../refusal.ts';
import { buildBatch, forged, MAX_BYTES, sampleBatch } from './fixtures.ts';

/** Reads each field according to the table in Kafka's protocol guide. */
function fieldsOf(view: DataView) {
  const attributes = view.getInt16(21);
  return {
    baseOffset: Number(view.getBigInt64(0)),
    batchLength: view.getInt32(8),
    leaderEpoch: view.getInt32(12),
    crc: view.getUint32(17),
    attributes,
    compression: (['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const)[attributes & 7],
    timestampType: attributes & 8 ? 'LogAppendTime' : 'CreateTime',
    isTransactional: (attributes & 16) > 0,
    isControl: (attributes & 32) > 0,
    lastOffsetDelta: view.getInt32(23),
    baseTimestamp: Number(view.getBigInt64(27)),
    maxTimestamp: Number(view.getBigInt64(35)),
    producerId: Number(view.getBigInt64(43)),
    producerEpoch: view.getInt16(51),
    baseSequence: view.getInt32(53),
    recordCount: view.getInt32(57),
  };
}

const headerBytes = fc.uint8Array({ minLength: 61, maxLength: 61 }).map((bytes) => bytes.with(16, 2));

describe('the header of a batch', () => {
  test('is read field by field as Kafka specifies, at any position in a buffer', async () => {
    await fc.assert(
      fc.property(headerBytes, fc.nat(9), (header, at) => {
        const bytes = new Uint8Array(at + 61).fill(0x7f);
        bytes.set(header, at);
        expect(readBatchHeader(bytes, at)).toEqual(fieldsOf(new DataView(header.buffer)));
        expect(storedCrc(header)).toBe(new DataView(header.buffer).getUint32(17));
      }),
      { numRuns: 50, seed: 1 },
    );
  });

  test('has accessors for the individual producer fields', async () => {
    await fc.assert(
      fc.property(headerBytes, (header) => {
        const { producerId, producerEpoch, baseSequence, lastOffsetDelta } = fieldsOf(new DataView(header.buffer));
        const single = [producerIdOf(header), producerEpochOf(header), baseSequenceOf(header), lastOffsetDeltaOf(header)];
        expect(single).toEqual([producerId, producerEpoch, baseSequence, lastOffsetDelta]);
      }),
      { numRuns: 50, seed: 2 },
    );
  });

  test('that is incomplete or of another version is refused, and the error says what was found', () => {
    const batch = sampleBatch();
    const corrupt = (message: string) => refusal('CORRUPT_MESSAGE', message);
    expect(() => readBatchHeader(batch.subarray(0, 60))).toThrow(corrupt('a batch header takes 61 bytes, but only 60 are left'));
    expect(() => readBatchHeader(batch, batch.length - 60)).toThrow(corrupt('a batch header takes 61 bytes, but only 60 are left'));
    expect(readBatchHeader(batch.subarray(0, 61)).recordCount).toBe(3);
    expect(() => readBatchHeader(batch.with(16, 1))).toThrow(corrupt('magic is 1, but only record batches of version 2 are supported'));
  });

  test('gives the size of the whole batch, which is never less than the header', () => {
    const sized = (length: number) => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, length >> 24, length >> 16, length >> 8, length);
    expect([49, 50, 2 ** 20].map((length) => batchSize(sized(length)))).toEqual([61, 62, 2 ** 20 + 12]);
    for (const length of [48, 0, -1])
      expect(() => batchSize(sized(length))).toThrow(`states a size of ${length + 12} bytes, less than its header`);
    expect(() => batchSize(sized(49).subarray(1))).toThrow('11 bytes are left, too few for a batch');
    expect(() => batchSize(sized(49), 2)).toThrow('10 bytes are left, too few for a batch');
  });
});

/** Returns the fields that `stamp` changes. */
function changes(batch: Uint8Array, stamp: (copy: Uint8Array) => void): object {
  const copy = batch.slice();
  stamp(copy);
  const before = Object.entries(readBatchHeader(batch));
  const after = readBatchHeader(copy) as unknown as Record<string, unknown>;
  expect(copy.subarray(61)).toEqual(batch.subarray(61));
  expect(storedCrc(copy)).toBe(crc32c(copy.subarray(21)));
  return Object.fromEntries(before.filter(([name, value]) => name !== 'crc' && after[name] !== value).map(([name]) => [name, after[name]]));
}

describe('stamping changes only the given fields and keeps the checksum valid', () => {
  const batch = sampleBatch();
  test.each([0, 1, 255, 256, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 52 + 3, Number.MAX_SAFE_INTEGER])('offset %i', (offset) => {
    stampBatch(batch, 4_711, 9);
    expect(changes(batch, (copy) => stampBatch(copy, offset, 0x01020304))).toEqual({ baseOffset: offset, leaderEpoch: 0x01020304 });
    expect(changes(batch, (copy) => stampLogAppendTime(copy, offset, crc32c))).toEqual({
      attributes: 8,
      timestampType: 'LogAppendTime',
      maxTimestamp: offset,
    });
  });

  test.each([
    [0, 0, 0],
    [2 ** 40 + 1, 0x1234, 2 ** 31 - 1],
    [5, 255, 0x01020304],
  ])('producer %i, epoch %i, sequence %i', (producerId, producerEpoch, baseSequence) => {
    expect(changes(batch, (copy) => stampProducer(copy, producerId, producerEpoch, baseSequence, crc32c))).toEqual({
      producerId,
      producerEpoch,
      baseSequence,
    });
  });
});

describe('a batch from a producer', () => {
  const validate = (batch: Uint8Array, maxBytes = MAX_BYTES) => validateBatch(batch, { maxBytes, crc32c });
  const refused = (code: string, message: string) => refusal(code, message);

  type Change = (view: DataView) => void;
  test.each<[string, Change]>([
    ['no records', (view) => view.setInt32(57, 0)],
    ['a negative record count', (view) => view.setInt32(57, -3)],
  ])('is refused with %s', (_name, change) => {
    const batch = forged(sampleBatch(), change);
    expect(() => validate(batch)).toThrow(refused('INVALID_RECORD', `its record count is ${new DataView(batch.buffer).getInt32(57)}.`));
  });

  test.each<[string, Change]>([
    ["3 records can't end at offset delta 3", (view) => view.setInt32(23, 3)],
    ["3 records can't end at offset delta 1", (view) => view.setInt32(23, 1)],
    ['its producer id is -2', (view) => view.setBigInt64(43, -2n)],
    ['its producer id is 9007199254740992', (view) => view.setBigInt64(43, 2n ** 53n)],
    ['producer 0 states epoch -1 and sequence -1', (view) => view.setBigInt64(43, 0n)],
    ['producer 5 states epoch -1 and sequence 0', (view) => session(view, 5n, -1, 0)],
    ['producer 5 states epoch 0 and sequence -1', (view) => session(view, 5n, 0, -1)],
    ['it is transactional without a producer id', (view) => view.setInt16(21, 16)],
  ])('is refused when %s', (what, change) => {
    const message = `The record batch is invalid: ${what}. The producer that built it is at fault.`;
    expect(() => validate(forged(sampleBatch(), change))).toThrow(refused('INVALID_RECORD', message));
  });

  test.each<[string, Change]>([
    ['is the first one from producer 0', (view) => session(view, 0n, 0, 0)],
    ['is transactional', (view) => session(view, 0n, 0, 0, 16)],
    ['has the largest possible timestamp', (view) => view.setBigInt64(35, 2n ** 53n - 1n)],
  ])('is accepted when it %s', (_name, change) => {
    expect(validate(forged(sampleBatch(), change)).recordCount).toBe(3);
  });

  test('is refused if its record count does not fit its size, at seven bytes or more per record', () => {
    const empty = buildBatch(Array(4).fill({ key: null, value: null, headers: [], timestamp: 0 }));
    expect(empty).toHaveLength(61 + 4 * 7);
    expect(validate(empty).recordCount).toBe(4);
    const five = forged(empty, (view) => counts(view, 5));
    expect(() => validate(five)).toThrow("5 records don't fit in 28 bytes");
    // The record count of a compressed batch cannot be checked without decompressing it.
    expect(validate(forged(five, (view) => view.setInt16(21, 1))).recordCount).toBe(5);
  });

  test('is refused if it has trailing bytes or a wrong checksum', () => {
    const batch = sampleBatch();
    const size = batch.length;
    expect(() => validate(Uint8Array.of(...batch, 0))).toThrow(
      refused('CORRUPT_MESSAGE', `the batch states ${size} bytes, but ${size + 1} were received`),
    );
    const sum = storedCrc(batch);
    const damaged = batch.with(70, 0);
    const message = `The record batch is damaged: its CRC32C is ${crc32c(damaged.subarray(21))}, but its header states ${sum}.`;
    expect(() => validate(damaged)).toThrow(refused('CORRUPT_MESSAGE', message));
  });

  test('is refused with advice if it is too large or has an unknown codec', () => {
    const batch = sampleBatch();
    const message = `has ${batch.length} bytes, but the topic takes at most 100 (max.message.bytes). Send smaller batches, or raise the limit, which cannot exceed 32 MiB.`;
    expect(() => validate(batch, 100)).toThrow(refused('MESSAGE_TOO_LARGE', message));
    const codec = forged(batch, (view) => view.setInt16(21, 5 | 8));
    expect(() => validate(codec)).toThrow('Compression type 5 is unknown. Use one of none, gzip, snappy, lz4, zstd.');
  });
});

function counts(view: DataView, records: number): void {
  view.setInt32(23, records - 1);
  view.setInt32(57, records);
}

function session(view: DataView, id: bigint, epoch: number, sequence: number, attributes = 0): void {
  view.setInt16(21, attributes);
  view.setBigInt64(43, id);
  view.setInt16(51, epoch);
  view.setInt32(53, sequence);
}

test('splitBatches refuses a truncated batch, and reports how many of its bytes are present', () => {
  const batch = sampleBatch();
  const cut = Uint8Array.of(...batch, ...batch.subarray(0, -1));
  expect(() => splitBatches(cut)).toThrow(`a batch of ${batch.length} bytes is cut off after ${batch.length - 1}`);
});
