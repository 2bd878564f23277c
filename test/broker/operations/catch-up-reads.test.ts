import { create } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, it } from 'vitest';
import { topicIdToBytes } from '../../../src/base/ids.ts';
import type { BrokerContext } from '../../../src/broker/operations/context.ts';
import {
  bytesBehind,
  CatchUpReads,
  FLOOR_BYTES_PER_MS,
  MAX_ALLOWANCE_BYTES,
  MAX_DEBT_BYTES,
  OLD_DATA_BYTES,
  ProduceLoad,
  RETRY_INTERVAL_MS,
  SHARE_OF_PRODUCED,
} from '../../../src/broker/operations/fetch/catch-up-reads.ts';
import { fetchHandler } from '../../../src/broker/rpc/fetch-stream.ts';
import { produceHandler } from '../../../src/broker/rpc/produce-stream.ts';
import {
  type FetchRequest,
  FetchRequestSchema,
  type FetchResponse,
  type ProduceRequest,
  ProduceRequestSchema,
  type ProduceResponse,
} from '../../../src/gen/flotilla/v1/data_pb.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeLog, FakeReplica, topicId } from '../fake-replica.ts';
import { contextOf, TestStream } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const READ_BYTES = 1 << 20;

let environment: ManualEnvironment;

beforeEach(() => {
  environment = new ManualEnvironment();
});

describe('a stream’s allowance for old data', () => {
  let load: ProduceLoad;
  let reads: CatchUpReads<string>;
  let began: number;

  beforeEach(() => {
    load = new ProduceLoad();
    began = 0;
    const tryAll = (readers: Iterable<string>): void => {
      for (const reader of readers) while (reads.begin(reader, READ_BYTES)) began++;
    };
    reads = new CatchUpReads(environment, load, tryAll);
  });

  /** Returns the bytes that a greedy reader starts to read in `ms` milliseconds, while producers write at the given rate. */
  function readWhile(ms: number, producedBytesPerMs: number): number {
    began = 0;
    while (reads.begin('reader', READ_BYTES)) began++;
    for (let passed = 0; passed < ms; passed += RETRY_INTERVAL_MS) {
      load.began(producedBytesPerMs * RETRY_INTERVAL_MS);
      load.ended(producedBytesPerMs * RETRY_INTERVAL_MS);
      environment.advance(RETRY_INTERVAL_MS);
    }
    return began * READ_BYTES;
  }

  it('is unlimited while no producer waits', () => {
    for (let i = 0; i < 1000; i++) expect(reads.begin('reader', READ_BYTES)).toBe(true);
    expect(environment.timers).toBe(0);
  });

  it.each([1000, 20_000, 60_000])('is a quarter more than a produce rate of %i bytes per millisecond, plus the minimum rate', (rate) => {
    load.began(0);
    environment.advance(1);
    const ms = 10_000;
    const share = ms * (rate * SHARE_OF_PRODUCED + FLOOR_BYTES_PER_MS);
    const read = readWhile(ms, rate);
    expect(read).toBeGreaterThan(share - 2 * READ_BYTES);
    expect(read).toBeLessThan(share + MAX_ALLOWANCE_BYTES + 2 * READ_BYTES);
    // So the reader catches up.
    expect(read).toBeGreaterThan(ms * rate);
  });

  it('stays at the minimum rate while producers wait for a hung disk', () => {
    load.began(50);
    expect(readWhile(10_000, 0)).toBeGreaterThan(10_000 * FLOOR_BYTES_PER_MS - 2 * READ_BYTES);
  });

  it('does not accumulate beyond its maximum', () => {
    load.began(1 << 30);
    environment.advance(60_000);
    expect(readWhile(0, 0)).toBe(MAX_ALLOWANCE_BYTES);
  });

  it('counts reads between two produced batches, up to a limit', () => {
    for (let i = 0; i < 1000; i++) reads.begin('reader', READ_BYTES);
    load.began(0);
    const untilPaid = MAX_DEBT_BYTES / FLOOR_BYTES_PER_MS;
    expect(readWhile(untilPaid - RETRY_INTERVAL_MS, 0)).toBe(0);
    expect(readWhile(2 * RETRY_INTERVAL_MS, 0)).toBe(READ_BYTES);
  });

  it('counts what was read, not what was asked for', () => {
    load.began(0);
    environment.advance(1000);
    expect(reads.begin('reader', MAX_ALLOWANCE_BYTES)).toBe(true);
    reads.refund(MAX_ALLOWANCE_BYTES - 100);
    expect(reads.begin('reader', MAX_ALLOWANCE_BYTES)).toBe(true);
    expect(reads.begin('reader', 1)).toBe(false);
  });

  it('does not retry a removed reader, and retries nothing after it is closed', () => {
    load.began(0);
    expect(reads.begin('gone', READ_BYTES)).toBe(false);
    expect(reads.begin('stays', READ_BYTES)).toBe(false);
    reads.remove('gone');
    environment.advance(RETRY_INTERVAL_MS);
    expect(began).toBe(1);
    expect(reads.begin('stays', READ_BYTES)).toBe(false);
    reads.close();
    expect(environment.timers).toBe(0);
  });
});

describe('a reader', () => {
  it('has its lag in bytes estimated from its lag in offsets', () => {
    const log = { localStartOffset: 100, nextOffset: 300, sizeBytes: 1000 };
    expect([100, 200, 300].map((offset) => bytesBehind(log, offset))).toEqual([1000, 500, 0]);
    expect(bytesBehind({ localStartOffset: 7, nextOffset: 7, sizeBytes: 0 }, 7)).toBe(0);
  });
});

describe('a fetch stream', () => {
  /** Reports a larger size than it has. */
  class LargeLog extends FakeLog {
    override get sizeBytes(): number {
      return 2 * OLD_DATA_BYTES;
    }
  }

  let fake: FakeReplica;
  let context: BrokerContext;
  let fetched: TestStream<FetchRequest, FetchResponse> | undefined;

  beforeEach(async () => {
    fake = new FakeReplica({ log: new LargeLog() });
    const partition = await openPartition(fake, environment);
    context = contextOf([partition], environment);
    fetched = undefined;
    for (let i = 0; i < 8; i++) void partition.produce(batch(1), { acks: 'none', leaderEpoch: 0, deadlineMs: 1e9 });
    fake.commitTo(fake.lastIndex);
  });

  function fetch(offset: number): void {
    fetched ??= new TestStream(fetchHandler(context));
    fetched.receiver.message(
      create(FetchRequestSchema, {
        set: [{ partitionHandle: 0, topicId: topicIdToBytes(topicId), partition: 0, offset: BigInt(offset), generation: 1 }],
        creditBytes: 1n << 20n,
        maxPartitionBytes: 1,
      }),
    );
  }

  const nextOffset = () => fetched?.sent.flatMap(({ results }) => results).at(-1)?.nextOffset;

  /** Produces a batch that is not committed, so its producer waits. */
  function produce(): TestStream<ProduceRequest, ProduceResponse> {
    const stream = new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context));
    const recordBatch = batch(1);
    stream.receiver.message(
      create(ProduceRequestSchema, { batches: [{ topicId: topicIdToBytes(topicId), partition: 0, recordBatch, timeoutMs: 60_000 }] }),
    );
    return stream;
  }

  it('reads all of a log while no producer waits', async () => {
    fetch(0);
    await settled();
    expect(nextOffset()).toBe(8n);
    expect(environment.timers).toBe(0);
  });

  it('throttles old data while a producer waits, but not the rest of the log', async () => {
    produce();
    fetch(0);
    await settled();
    expect(nextOffset()).toBeUndefined();
    // Four of the eight records are more than OLD_DATA_BYTES before the log end, which includes the producer's batch.
    for (let i = 0; nextOffset() === undefined; i++) {
      expect(i).toBeLessThan(100);
      environment.advance(RETRY_INTERVAL_MS);
      await settled();
    }
    expect(nextOffset()).toBe(8n);
  });

  it('reads near the log end at once, and old data once the producer has its response', async () => {
    produce();
    fetch(5);
    await settled();
    expect(nextOffset()).toBe(8n);
    fetch(0);
    await settled();
    const { reads } = fake.fakeLog;
    expect(reads).toBe(3);
    fake.commitTo(fake.lastIndex);
    await settled();
    environment.advance(RETRY_INTERVAL_MS);
    await settled();
    expect(fake.fakeLog.reads).toBeGreaterThan(reads);
    expect(nextOffset()).toBe(9n);
  });

  it('gets its allowance back after failed reads of old data', async () => {
    produce();
    fetched = new TestStream(fetchHandler(context));
    environment.advance(1000);
    const ask = () =>
      fetched?.receiver.message(
        create(FetchRequestSchema, {
          set: [{ partitionHandle: 0, topicId: topicIdToBytes(topicId), partition: 0, offset: 0n, generation: 1 }],
          maxPartitionBytes: MAX_ALLOWANCE_BYTES,
        }),
      );
    fetched.receiver.message(create(FetchRequestSchema, { creditBytes: 1n << 30n }));
    fake.fakeLog.failure = new Error('damaged');
    for (let tries = 0; tries < 3; tries++) {
      ask();
      await settled();
    }
    expect(fake.fakeLog.reads).toBe(3);
    fake.fakeLog.failure = undefined;
    ask();
    await settled();
    expect(nextOffset()).toBe(8n);
  });

  it('reads nothing more once it is closed', async () => {
    produce();
    fetch(0);
    await settled();
    fetched?.receiver.closed(undefined);
    environment.advance(1000);
    await settled();
    expect(fake.fakeLog.reads).toBe(0);
  });
});
