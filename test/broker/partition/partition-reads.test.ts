import { beforeEach, describe, expect, it } from 'vitest';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { allCompressions } from '../../../src/platform/compression/all.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { stampBatch, storedCrc } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { batch, openPartition, outcome } from '../batches.ts';
import { FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const noSignal = new AbortController().signal;

let fake: FakeReplica;
let environment: ManualEnvironment;
let partition: Partition;

beforeEach(async () => {
  fake = new FakeReplica();
  environment = new ManualEnvironment();
  partition = await openPartition(fake, environment);
});

/** Appends a batch that the test commits later, or never. */
function append(bytes: Uint8Array): void {
  partition.produce(bytes, { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1000 }).catch(() => undefined);
}

describe('read and listOffsets', () => {
  it('serves committed batches only, and waits at their end', async () => {
    append(batch(2));
    append(batch(2));
    fake.commitTo(1);
    expect(await partition.read(0, 1 << 20, 'read_uncommitted')).toMatchObject({ nextOffset: 2 });
    expect(await partition.read(3, 1 << 20, 'read_uncommitted')).toMatchObject({ bytes: 0, nextOffset: 3 });
    await expect(partition.read(5, 1 << 20, 'read_committed')).rejects.toThrow(/Offset 5 is out of range\. orders-0 holds offsets 0 to 2/);
    fake.fakeLog.logStartOffset = 1;
    expect(await outcome(partition.read(0, 1 << 20, 'read_uncommitted'))).toBe('OFFSET_OUT_OF_RANGE');
    fake.become({ role: 'follower' });
    expect(await partition.read(50, 1 << 20, 'read_uncommitted')).toMatchObject({ bytes: 0 });
  });

  it('confirms leadership and applies committed entries before it returns the latest offset', async () => {
    append(batch(2));
    const latest = partition.listOffsets(-1, 1000, noSignal);
    expect(await outcome(latest)).toBe('pending');
    fake.readIndexes[0]!.resolve(1);
    expect(await outcome(latest)).toBe('pending');
    fake.commitTo(1);
    expect(await outcome(latest)).toEqual({ offset: 2, leaderEpoch: 1 });
  });

  it('cannot return the latest offset before the first commit of its term', async () => {
    fake.become({ ready: false });
    expect(await outcome(partition.listOffsets(-1, 1000, noSignal))).toBe('OFFSET_NOT_AVAILABLE');
    fake.become({ role: 'follower' });
    expect(await outcome(partition.listOffsets(-1, 1000, noSignal))).toBe('NOT_LEADER_OR_FOLLOWER');
    // But any replica knows the earliest offset.
    expect(await outcome(partition.listOffsets(-2, 1000, noSignal))).toEqual({ offset: 0, leaderEpoch: 1 });
  });

  it('finds offsets by timestamp, and the earliest offset', async () => {
    append(batch(1, { timestamp: 10 }));
    append(batch(1, { timestamp: 20 }));
    fake.commitTo(fake.lastIndex);
    const ask = async (timestamp: number) => {
      const answer = partition.listOffsets(timestamp, 1000, noSignal);
      fake.readIndexes.at(-1)!.resolve(2);
      return (await answer).offset;
    };
    expect(await ask(15)).toBe(1);
    expect(await ask(21)).toBeUndefined();
    expect(await ask(-2)).toBe(0);
    await expect(ask(-7)).rejects.toThrow(/-1 \(latest\)/);
  });

  it('finds a record without a timestamp by the time of its append', async () => {
    append(batch(1, { timestamp: 10 }));
    append(batch(2, { timestamp: -1 }));
    fake.commitTo(fake.lastIndex);
    const answer = partition.listOffsets(11, 1000, noSignal);
    fake.readIndexes.at(-1)!.resolve(2);
    expect(await answer).toMatchObject({ offset: 1, timestamp: environment.wallMs() });
  });

  it('finds the first record with the highest timestamp, and returns the timestamps of the records that it finds', async () => {
    const ask = async (timestamp: number) => {
      const answer = partition.listOffsets(timestamp, 1000, noSignal);
      fake.readIndexes.at(-1)!.resolve(fake.entries.length);
      return await answer;
    };
    expect(await ask(-3)).toMatchObject({ offset: undefined });
    for (const timestamp of [10, 40, 30, 40, 20]) append(batch(1, { timestamp }));
    fake.commitTo(fake.lastIndex);
    expect(await ask(-3)).toMatchObject({ offset: 1, timestamp: 40 });
    expect(await ask(15)).toMatchObject({ offset: 1, timestamp: 40 });
    expect(await ask(0)).toMatchObject({ offset: 0, timestamp: 10 });
  });

  it.each(['none', 'gzip', 'lz4'] as const)(
    'finds the exact record in a batch by timestamp, if it has the codec: %s',
    async (compression) => {
      const codec = allCompressions.find(({ name }) => name === compression);
      const builder = (...times: readonly number[]) => {
        const built = new BatchBuilder({ crc32c, compression: codec });
        for (const time of times) built.append(null, new TextEncoder().encode('v'.repeat(100)), [], time);
        return built.build();
      };
      // As a follower gets them, because a leader takes only what it can read.
      for (const [at, payload] of [builder(10, 30, 20), builder(40, 50, 60)].entries()) {
        stampBatch(payload, 3 * at, 1);
        fake.receive(1, { kind: EntryKind.batch, payload, recordCount: 3, payloadChecksum: storedCrc(payload) });
      }
      fake.commitTo(2);
      const ask = async (timestamp: number) => {
        const answer = partition.listOffsets(timestamp, 1000, noSignal);
        fake.readIndexes.at(-1)!.resolve(2);
        return (await answer).offset;
      };
      // This broker has no lz4, so it returns the start of the batch in which a reader finds the record.
      const exact = compression !== 'lz4';
      expect(await ask(10)).toBe(0);
      expect(await ask(11)).toBe(exact ? 1 : 0);
      expect(await ask(31)).toBe(3);
      expect(await ask(55)).toBe(exact ? 5 : 3);
      expect(await ask(61)).toBeUndefined();
      // A deleted record is not found, but the rest of its batch is.
      fake.fakeLog.logStartOffset = 2;
      expect(await ask(25)).toBe(exact ? 3 : 2);
      expect(await ask(15)).toBe(2);
    },
  );
});
