/** Tests how a leader handles the timestamps in a batch header. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Partition, ProduceOptions } from '../../../src/broker/partition/partition.ts';
import { nodeCompressions } from '../../../src/platform/compression/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchField, decodeBatch, stampLogAppendTime, stampMaxTimestamp, validateBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { buildBatch, forged } from '../../record/fixtures.ts';
import { batch, openPartition, outcome } from '../batches.ts';
import { FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const options: ProduceOptions = { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1000 };
const compression = new CompressionTable(nodeCompressions);

let fake: FakeReplica;
let environment: ManualEnvironment;
let partition: Partition;

beforeEach(async () => {
  fake = new FakeReplica();
  environment = new ManualEnvironment();
  partition = await openPartition(fake, environment);
});

describe('batch timestamps', () => {
  it('are set by the leader with LogAppendTime, and the checksum stays valid', async () => {
    partition = await openPartition(fake, environment, { timestampType: 'LogAppendTime' });
    const answer = partition.produce(batch(2, { timestamp: 5 }), options);
    fake.commitTo(1);
    expect(await outcome(answer)).toMatchObject({ logAppendTimeMs: 1_000_000 });
    const header = validateBatch(fake.fakeLog.entries[0]!.payload, { maxBytes: 10_000, crc32c });
    expect(header).toMatchObject({ timestampType: 'LogAppendTime', maxTimestamp: 1_000_000 });
    expect(fake.fakeLog.entries[0]!.payloadChecksum).toBe(header.crc);
  });

  // Older releases of Sarama send -1 or 0.
  it.each([
    ['none', -1],
    ['gzip', 0],
  ] as const)('get their maximum filled in if the producer left it out (compression %s)', async (codec, unset) => {
    const builder = new BatchBuilder({ crc32c, compression: codec === 'none' ? undefined : compression.get(codec) });
    for (const timestamp of [500_000, 900_000, 700_000]) builder.append(null, Buffer.from('x'), [], timestamp);
    const sent = builder.build();
    stampMaxTimestamp(sent, unset, crc32c);
    void partition.produce(sent, options);
    const { payload, payloadChecksum } = fake.entries.at(-1)!;
    const header = validateBatch(payload, { maxBytes: 10_000, crc32c });
    expect(header).toMatchObject({ baseTimestamp: 500_000, maxTimestamp: 900_000, crc: payloadChecksum });
    expect(decodeBatch(payload, { compression, maxBytes: 10_000 }).map(({ timestamp }) => timestamp)).toEqual([500_000, 900_000, 700_000]);
  });

  const stored = () =>
    fake.entries.filter(({ recordCount }) => recordCount > 0).map(({ payload }) => validateBatch(payload, { maxBytes: 10_000, crc32c }));
  const timed = (...times: number[]) => buildBatch(times.map((timestamp) => ({ key: null, value: null, headers: [], timestamp })));

  it.each([
    ['the time of the last record', 700_000],
    ['a later time than any record', 999_000],
  ])('get the newest time of their records if the header has %s', (_, stated) => {
    const sent = timed(500_000, 900_000, 700_000);
    stampMaxTimestamp(sent, stated, crc32c);
    void partition.produce(sent, options);
    expect(stored()).toMatchObject([{ maxTimestamp: 900_000 }]);
  });

  it('count from the append if a record has no time, and readers still see none', async () => {
    partition = await openPartition(fake, environment, { timestampBeforeMaxMs: 600_000 });
    for (const sent of [timed(-1), timed(500_000, -1), timed(-1, 1_200_000)]) void partition.produce(sent, options);
    expect(stored().map(({ maxTimestamp }) => maxTimestamp)).toEqual([1_000_000, 1_000_000, 1_200_000]);
    const records = fake.entries
      .filter(({ recordCount }) => recordCount > 0)
      .flatMap(({ payload }) => decodeBatch(payload, { compression, maxBytes: 10_000 }));
    expect(records.map(({ timestamp }) => timestamp)).toEqual([-1, 500_000, -1, -1, 1_200_000]);
  });

  it('are refused for an old record in the middle of the batch', async () => {
    partition = await openPartition(fake, environment, { timestampBeforeMaxMs: 1_000 });
    expect(await outcome(partition.produce(timed(999_000, 998_999, 999_500), options))).toBe('INVALID_TIMESTAMP');
    expect(await outcome(partition.produce(timed(999_500, 999_000), options))).toBe('pending');
  });

  it('are refused beyond 2^53, unless the leader replaces them', async () => {
    const inNanoseconds = () => forged(timed(0), (view) => view.setBigInt64(BatchField.baseTimestamp, 1_700_000_000n * 10n ** 9n));
    partition = await openPartition(fake, environment, { timestampAfterMaxMs: Number.POSITIVE_INFINITY });
    expect(await outcome(partition.produce(inNanoseconds(), options))).toBe('INVALID_TIMESTAMP');
    partition = await openPartition(fake, environment, { timestampType: 'LogAppendTime' });
    void partition.produce(inNanoseconds(), options);
    expect(stored()).toMatchObject([{ maxTimestamp: 1_000_000 }]);
  });

  it('stay the records’ own if the producer claims LogAppendTime, and a topic with LogAppendTime refuses that claim', async () => {
    const claiming = () => {
      const sent = timed(500_000);
      stampLogAppendTime(sent, 500_000, crc32c);
      return sent;
    };
    void partition.produce(claiming(), options);
    expect(stored()).toMatchObject([{ timestampType: 'CreateTime', maxTimestamp: 500_000 }]);
    partition = await openPartition(fake, environment, { timestampType: 'LogAppendTime' });
    expect(await outcome(partition.produce(claiming(), options))).toBe('INVALID_TIMESTAMP');
  });

  it('are validated after the maximum is filled in', async () => {
    const late = batch(1, { timestamp: environment.wallMs() + 3_600_001 });
    stampMaxTimestamp(late, -1, crc32c);
    expect(await outcome(partition.produce(late, options))).toBe('INVALID_TIMESTAMP');
    expect(fake.entries).toHaveLength(0);
  });
});
