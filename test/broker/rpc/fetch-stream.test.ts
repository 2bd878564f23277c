import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { create } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, it } from 'vitest';
import { ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { type BrokerId, type DirectoryId, type ReplicaId, topicIdToBytes } from '../../../src/base/ids.ts';
import { MAX_CONCURRENT_READS, MAX_READ_PARTITIONS } from '../../../src/broker/operations/fetch/read.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { fetchHandler, MAX_RESULTS_HELD } from '../../../src/broker/rpc/fetch-stream.ts';
import { type FetchRequest, FetchRequestSchema, type FetchResponse } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataStore } from '../../../src/metadata/view.ts';
import { refusal } from '../../refusal.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeReplica, topicId } from '../fake-replica.ts';
import { contextOf, TestStream } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

let fakes: FakeReplica[];
let environment: ManualEnvironment;
let partitions: Partition[];
let context: ReturnType<typeof contextOf>;
let stream: TestStream<FetchRequest, FetchResponse>;

beforeEach(async () => {
  environment = new ManualEnvironment();
  fakes = [new FakeReplica(), new FakeReplica()];
  partitions = await Promise.all(fakes.map((fake) => openPartition(fake, environment)));
  context = contextOf(partitions, environment);
  stream = new TestStream(fetchHandler(context));
});

/** Appends and commits batches of one record. */
function append(partition: number, count: number, value = 'v'): void {
  const fake = fakes[partition]!;
  for (let i = 0; i < count; i++)
    void partitions[partition]!.produce(batch(1, { value }), { acks: 'none', leaderEpoch: 0, deadlineMs: 1e9 });
  fake.commitTo(fake.lastIndex);
}

interface Asked {
  set?: { handle?: number; partition?: number; offset?: number; generation?: number; topicId?: Uint8Array; epoch?: number }[];
  credit?: number;
  remove?: number[];
  maxPartitionBytes?: number;
}

function ask({ set = [], credit = 0, remove = [], maxPartitionBytes = 0 }: Asked): void {
  stream.receiver.message(
    create(FetchRequestSchema, {
      set: set.map(({ handle, partition = 0, offset = 0, generation = 1, topicId: id, epoch = 0 }) => ({
        partitionHandle: handle ?? partition,
        topicId: id ?? topicIdToBytes(topicId),
        partition,
        offset: BigInt(offset),
        generation,
        lastFetchedEpoch: epoch,
      })),
      creditBytes: BigInt(credit),
      remove,
      maxPartitionBytes,
    }),
  );
}

const results = () => stream.sent.flatMap((response) => response.results);
const dataResults = () => results().filter(({ recordBatches }) => recordBatches.length > 0);

describe('the fetch stream', () => {
  it('sends existing records, and then new ones as they commit', async () => {
    append(0, 2);
    ask({ set: [{ generation: 4 }], credit: 1 << 20 });
    await settled();
    expect(results()).toMatchObject([
      { partitionHandle: 0, generation: 4, nextOffset: 2n, highWatermark: 2n, lastStableOffset: 2n, leaderEpoch: 1 },
    ]);
    append(0, 3);
    await settled();
    expect(dataResults().at(-1)).toMatchObject({ nextOffset: 5n });
    expect(Buffer.concat(dataResults().map(({ recordBatches }) => recordBatches))).toEqual(
      Buffer.concat(fakes[0]!.fakeLog.entries.map(({ payload }) => payload)),
    );
  });

  it('releases the memory of a read once it is sent or no longer wanted', async () => {
    const { fakeLog } = fakes[0]!;
    const read = fakeLog.read.bind(fakeLog);
    const released: number[] = [];
    fakeLog.read = async (from, until, maxBytes) => ({ ...(await read(from, until, maxBytes)), release: () => released.push(from) });
    append(0, 1);
    ask({ set: [{}], credit: 1 << 20 });
    await settled();
    append(0, 1);
    await settled();
    expect(dataResults()).toHaveLength(2);
    expect(released).toEqual([]);
    for (const sent of stream.tellSent) sent?.();
    expect(released).toEqual([0, 1]);

    let go = (): void => {};
    const held = new Promise<void>((resolve) => {
      go = resolve;
    });
    fakeLog.read = async (from, until, maxBytes) => {
      const run = await read(from, until, maxBytes);
      await held;
      return { ...run, release: () => released.push(from) };
    };
    append(0, 1);
    await settled();
    ask({ remove: [0] });
    go();
    await settled();
    expect(dataResults()).toHaveLength(2);
    expect(released).toEqual([0, 1, 2]);
  });

  it('releases the memory of unsent results when the client disconnects', async () => {
    const released: number[] = [];
    const late = Promise.withResolvers<void>();
    for (const [at, { fakeLog }] of fakes.entries()) {
      const read = fakeLog.read.bind(fakeLog);
      fakeLog.read = async (...asked) => {
        if (at === 1) await late.promise;
        return { ...(await read(...asked)), release: () => released.push(at) };
      };
      append(at, 1);
    }
    stream.writable = false;
    ask({ set: [{}, { partition: 1 }], credit: 1 << 22 });
    await settled();
    late.resolve();
    await settled();
    // One result has been handed to the connection, and the other waits behind it.
    expect([dataResults().length, released, context.fetchLoad.pendingBytes > 0]).toEqual([1, [], true]);
    stream.receiver.closed(undefined);
    expect([released, context.fetchLoad.streams.size]).toEqual([[1], 0]);
  });

  it('regains its full credit after a read that failed or is no longer wanted', async () => {
    const { fakeLog } = fakes[0]!;
    const read = fakeLog.read.bind(fakeLog);
    const { fetchLoad } = context;
    append(0, 1);
    append(1, 1);
    const reading = Promise.withResolvers<void>();
    fakeLog.read = async (...asked) => {
      await reading.promise;
      return read(...asked);
    };
    fakes[1]!.fakeLog.read = () => Promise.reject(new FlotillaError('STORAGE_ERROR', 'damaged'));
    ask({ set: [{}], credit: 1000 });
    await settled();
    expect([fetchLoad.reads, fetchLoad.pendingBytes]).toEqual([1, 1000]);
    ask({ remove: [0] });
    reading.resolve();
    await settled();
    ask({ set: [{ partition: 1 }] });
    await settled();
    expect(results().at(-1)).toMatchObject({ error: { message: 'damaged' } });
    expect([fetchLoad.reads, fetchLoad.pendingBytes]).toEqual([0, 0]);
    expect(partitions.map(({ state }) => state.readers)).toEqual([0, 0]);
  });

  it('reads a partition that was queued behind the concurrency limit without any further event', async () => {
    const { fakeLog } = fakes[0]!;
    const read = fakeLog.read.bind(fakeLog);
    const reading: (() => void)[] = [];
    fakeLog.read = async (...asked) => {
      await new Promise<void>((resolve) => reading.push(resolve));
      return read(...asked);
    };
    append(0, 1);
    const handles = Array.from({ length: MAX_CONCURRENT_READS + 1 }, (_, handle) => handle);
    ask({ set: handles.map((handle) => ({ handle })), credit: 1 << 30 });
    await settled();
    expect(reading).toHaveLength(MAX_CONCURRENT_READS);
    for (const go of reading.splice(0)) go();
    await settled();
    for (const go of reading) go();
    await settled();
    expect(dataResults().map(({ partitionHandle }) => partitionHandle)).toEqual(handles);
  });

  it('reads again after any number of failed reads', async () => {
    append(0, 1);
    const { fakeLog } = fakes[0]!;
    fakeLog.failure = new FlotillaError('STORAGE_ERROR', 'damaged');
    ask({ credit: 1000 });
    for (let generation = 1; generation <= 3 * MAX_CONCURRENT_READS; generation++) {
      ask({ set: [{ generation }] });
      await settled();
      expect(results().at(-1)).toMatchObject({ generation, error: { message: 'damaged' } });
    }
    fakeLog.failure = undefined;
    ask({ set: [{ generation: 99 }] });
    await settled();
    expect(dataResults()).toMatchObject([{ generation: 99, nextOffset: 1n }]);
  });

  it('does not count removed or failed partitions against its limit', async () => {
    append(0, 1);
    const handles = Array.from({ length: MAX_READ_PARTITIONS / 2 }, (_, handle) => handle);
    // The last handle fails, and does not count as a partition that is being read.
    const set = handles.map((handle) => ({ handle, offset: handle === handles.length - 1 ? 9 : 0 }));
    for (let round = 0; round < 3; round++) {
      ask({ set });
      expect(partitions[0]!.state.readers).toBe(handles.length - 1);
      ask({ remove: handles });
    }
    expect(partitions[0]!.state.readers).toBe(0);
    ask({ set: [{}], credit: 1 << 20 });
    await settled();
    expect(dataResults()).toMatchObject([{ nextOffset: 1n }]);
  });

  it('enforces the limits on partitions per stream and readers per partition, until a reader leaves', async () => {
    const set = Array.from({ length: MAX_READ_PARTITIONS + 1 }, (_, handle) => ({ handle }));
    const first = stream;
    ask({ set });
    stream = new TestStream(fetchHandler(context));
    ask({ set: [{}] });
    await settled();
    const errors = [first, stream].map(({ sent }) =>
      sent.flatMap((response) => response.results).flatMap(({ error }) => error?.code ?? []),
    );
    expect(errors).toEqual([[ErrorCodes.INVALID_REQUEST.code], [ErrorCodes.THROTTLING_QUOTA_EXCEEDED.code]]);
    first.receiver.closed(undefined);
    append(0, 1);
    ask({ set: [{}], credit: 1 << 20 });
    await settled();
    expect(dataResults()).toMatchObject([{ nextOffset: 1n }]);
  });

  it('reports the next offset if all remaining records were compacted away', async () => {
    append(0, 3);
    const { fakeLog } = fakes[0]!;
    const read = fakeLog.read.bind(fakeLog);
    fakeLog.read = async (from) => ({ chunks: [], bytes: 0, nextOffset: from });
    ask({ set: [{}], credit: 1000 });
    await settled();
    expect(results()).toMatchObject([{ nextOffset: 3n, highWatermark: 3n }]);
    expect([dataResults().length, context.fetchLoad.pendingBytes]).toEqual([0, 0]);
    fakeLog.read = read;
    append(0, 1);
    await settled();
    expect(dataResults()).toMatchObject([{ nextOffset: 4n }]);
  });

  it('reports the log end once if there is nothing to read, and does no work while it waits', async () => {
    append(0, 1);
    ask({ set: [{ offset: 1 }], credit: 1 << 20 });
    await settled();
    expect(results()).toMatchObject([{ nextOffset: 1n, highWatermark: 1n }]);
    expect(results()[0]!.recordBatches).toHaveLength(0);
    partitions[0]!.state.notify();
    await settled();
    expect(fakes[0]!.fakeLog.reads).toBe(0);
    expect(stream.sent).toHaveLength(1);
  });

  it('sends no more than it has credit for, but always one whole batch', async () => {
    append(0, 4, 'x'.repeat(1000));
    ask({ set: [{}], credit: 10 });
    await settled();
    expect(results()).toMatchObject([{ nextOffset: 1n }]);
    ask({ credit: 1 });
    await settled();
    expect(results()).toHaveLength(1);
    ask({ credit: 2500 });
    await settled();
    expect(results().at(-1)!.nextOffset).toBeLessThan(4n);
    ask({ credit: 1 << 20 });
    await settled();
    expect(results().at(-1)!.nextOffset).toBe(4n);
  });

  it('stops while the client does not read', async () => {
    append(0, 4, 'x'.repeat(1000));
    stream.writable = false;
    ask({ set: [{}], credit: 1 << 20, maxPartitionBytes: 1000 });
    await settled();
    const sent = stream.sent.length;
    append(0, 4, 'x'.repeat(1000));
    await settled();
    expect(stream.sent).toHaveLength(sent);
    stream.writable = true;
    stream.receiver.drained();
    await settled();
    expect(dataResults().at(-1)!.nextOffset).toBe(8n);
  });

  it('disconnects a client that keeps sending requests but reads nothing', async () => {
    stream.writable = false;
    const set = Array.from({ length: 5_000 }, (_, handle) => ({ handle, topicId: new Uint8Array(3) }));
    let asked = 0;
    const flood = () => {
      for (; asked < 3 * MAX_RESULTS_HELD; asked += set.length) ask({ set });
    };
    expect(flood).toThrow(refusal('THROTTLING_QUOTA_EXCEEDED', /Read them/));
    expect(asked).toBeLessThanOrEqual(MAX_RESULTS_HELD);
  });

  it('does not retain the superseded requests of a client without credit', async () => {
    append(0, 1);
    const [partition] = partitions;
    const subscribe = partition!.subscribe.bind(partition);
    const readers: WeakRef<object>[] = [];
    partition!.subscribe = (subscriber) => {
      readers.push(new WeakRef(subscriber));
      return subscribe(subscriber);
    };
    for (let generation = 1; generation <= 1_000; generation++) ask({ set: [{ generation }] });
    await settled();
    setFlagsFromString('--expose-gc');
    runInNewContext('gc()');
    expect(readers).toHaveLength(1_000);
    expect(readers.filter((reader) => reader.deref() !== undefined).length).toBeLessThan(100);
    ask({ credit: 1 << 20 });
    await settled();
    expect(dataResults()).toMatchObject([{ generation: 1_000 }]);
  });

  it('takes partitions in turn', async () => {
    append(0, 6, 'x'.repeat(1000));
    append(1, 6, 'x'.repeat(1000));
    ask({ set: [{ partition: 0 }, { partition: 1 }], credit: 1 << 20, maxPartitionBytes: 1000 });
    await settled();
    expect(results().map(({ partitionHandle }) => partitionHandle)).toEqual([0, 1, 0, 1, 0, 1, 0, 1, 0, 1, 0, 1]);
  });

  it('sends no results of the earlier generation after a seek', async () => {
    append(0, 4, 'x'.repeat(1000));
    ask({ set: [{}], credit: 10 });
    await settled();
    ask({ set: [{ offset: 0, generation: 2 }], credit: 1 << 20 });
    await settled();
    expect(results().map(({ generation, nextOffset }) => [generation, Number(nextOffset)])).toEqual([
      [1, 1],
      [2, 4],
    ]);
  });

  it('reports the valid range for an out-of-range offset, and continues with other partitions', async () => {
    append(0, 3);
    append(1, 3);
    fakes[0]!.fakeLog.logStartOffset = 2;
    ask({ set: [{ offset: 0 }, { partition: 1, offset: 9 }, { handle: 5, offset: 2 }], credit: 1 << 20 });
    await settled();
    const byHandle = new Map(results().map((result) => [result.partitionHandle, result]));
    expect(byHandle.get(0)).toMatchObject({
      error: { code: ErrorCodes.OFFSET_OUT_OF_RANGE.code, message: expect.stringContaining('2 to 3') as string },
    });
    expect(byHandle.get(1)).toMatchObject({
      error: { code: ErrorCodes.OFFSET_OUT_OF_RANGE.code, message: expect.stringContaining('0 to 3') as string },
    });
    expect(byHandle.get(5)).toMatchObject({ nextOffset: 3n });
    append(0, 1);
    await settled();
    expect(results().filter(({ partitionHandle }) => partitionHandle === 0)).toHaveLength(1);
  });

  it('waits on a follower if the offset is beyond what it knows to be committed', async () => {
    fakes[0]!.become({ role: 'follower' });
    ask({ set: [{ offset: 1 }], credit: 1 << 20 });
    await settled();
    expect(results()).toMatchObject([{ nextOffset: 1n }]);
    fakes[0]!.become({ role: 'leader' });
    await settled();
    expect(results().at(-1)).toMatchObject({ error: { code: ErrorCodes.OFFSET_OUT_OF_RANGE.code } });
  });

  it('reports deleted and unknown topics', async () => {
    ask({ set: [{}, { handle: 9, topicId: new Uint8Array(16) }], credit: 1 << 20 });
    await settled();
    partitions[0]!.state.close(new FlotillaError('UNKNOWN_TOPIC_ID', 'Topic orders was deleted.'));
    await settled();
    expect(results().filter(({ error }) => error !== undefined)).toMatchObject([
      { partitionHandle: 9, error: { code: ErrorCodes.UNKNOWN_TOPIC_ID.code } },
      { partitionHandle: 0, error: { code: ErrorCodes.UNKNOWN_TOPIC_ID.code } },
    ]);
  });

  it('reports a disk failure as a retriable error', async () => {
    append(0, 1);
    fakes[0]!.fakeLog.failure = Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
    ask({ set: [{}], credit: 1 << 20 });
    await settled();
    expect(results()).toMatchObject([{ error: { code: ErrorCodes.STORAGE_ERROR.code, retriable: true } }]);
  });

  it('leaves nothing behind when the client is gone', async () => {
    ask({ set: [{}], credit: 1 << 20 });
    await settled();
    stream.receiver.closed(new Error('reset'));
    const sent = stream.sent.length;
    append(0, 1);
    await settled();
    expect(stream.sent).toHaveLength(sent);
    expect(stream.ended).toBe(true);
    expect(fakes[0]!.fakeLog.reads).toBe(0);
  });

  it('removes partitions on request', async () => {
    ask({ set: [{}], credit: 1 << 20 });
    ask({ remove: [0] });
    append(0, 1);
    await settled();
    expect(dataResults()).toHaveLength(0);
  });

  it.each([
    [4, 7, undefined],
    [6, 7, [5, 7]],
    // Records that were read from a later leader may differ from the survivor's records at those offsets.
    [4, 8, [5, 7]],
    [9, 8, [5, 7]],
    [8, 1008, undefined],
    [9, 1008, [8, 1009]],
    [9, 2009, undefined],
    [9, 0, undefined],
  ] as const)(
    'checks whether a reader at offset %i in epoch %i has read records that one of two recoveries lost',
    async (offset, epoch, left) => {
      append(0, 10);
      const metadata = context.metadata as MetadataStore;
      const disks = [1, 2].map((id) => ({ brokerId: id as BrokerId, directoryId: `${id}`.repeat(32) as DirectoryId }));
      const recovery = { type: 'recoverPartition', topicId, partition: 0, replicaId: 1 as ReplicaId, atMs: 0 } as const;
      metadata.publish(
        applyRecords(metadata.image, 1, [
          { type: 'createTopic', topicId, name: 'orders', configs: new Map(), firstReplicaId: 1, disks, partitions: [[0, 1]] },
          { ...recovery, leaderEpoch: 1007, endOffset: 5, lastTerm: 7 },
          { ...recovery, leaderEpoch: 2009, endOffset: 8, lastTerm: 1009 },
        ]),
      );
      ask({ set: [{ offset, epoch }], credit: 1 << 20 });
      await settled();
      const [result] = results();
      if (left === undefined) expect(result).toMatchObject({ nextOffset: 10n });
      else
        expect(result).toMatchObject({
          nextOffset: BigInt(left[0]),
          leaderEpoch: left[1],
          error: { message: 'Some of the records that this consumer has read were lost.' },
        });
    },
  );
});
