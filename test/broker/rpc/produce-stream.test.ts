import { create } from '@bufbuild/protobuf';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { InvariantError } from '../../../src/base/assert.ts';
import { ErrorCodes } from '../../../src/base/errors.ts';
import { topicIdToBytes } from '../../../src/base/ids.ts';
import { STALLED_MS } from '../../../src/base/request-memory.ts';
import { MAX_BATCHES_HELD } from '../../../src/broker/operations/produce/append.ts';
import { MAX_PLAIN_RECORDS } from '../../../src/broker/operations/produce/plain-records.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { KEEPALIVE_MS, produceHandler } from '../../../src/broker/rpc/produce-stream.ts';
import { Acks, type ProduceRequest, ProduceRequestSchema, type ProduceResponse } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { decodeBatch, readBatchHeader } from '../../../src/record/batch.ts';
import { refusal } from '../../refusal.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeReplica, topicId } from '../fake-replica.ts';
import { contextOf, TestStream } from '../handlers.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

let fakes: FakeReplica[];
let environment: ManualEnvironment;
let partitions: Partition[];

beforeEach(async () => {
  environment = new ManualEnvironment();
  fakes = [new FakeReplica(), new FakeReplica()];
  partitions = await Promise.all(fakes.map((fake) => openPartition(fake, environment)));
});

const open = (set: readonly string[] = []) =>
  new TestStream<ProduceRequest, ProduceResponse>(produceHandler(contextOf(partitions, environment, set)));

type Batch = {
  correlation: number;
  partition?: number;
  recordBatch?: Uint8Array;
  topic?: string;
  acks?: Acks;
  topicId?: Uint8Array;
  records?: object[];
  transactionalId?: string;
  timeoutMs?: number;
};

const request = (...batches: Batch[]) =>
  create(ProduceRequestSchema, {
    batches: batches.map((one) => ({
      topicId: topicIdToBytes(topicId),
      partition: 0,
      ...(one.records ? {} : { recordBatch: batch(1) }),
      ...one,
    })) as never,
  });

const resultsOf = (stream: TestStream<ProduceRequest, ProduceResponse>) => stream.sent.flatMap(({ results }) => results);

describe('the produce stream', () => {
  it('sends all results of one event-loop turn in one message', async () => {
    const stream = open();
    stream.receiver.message(request({ correlation: 1 }, { correlation: 2, partition: 1 }, { correlation: 3 }));
    await settled();
    expect(stream.sent).toHaveLength(0);
    fakes[0]!.commitTo(2);
    fakes[1]!.commitTo(1);
    await settled();
    expect(stream.sent).toHaveLength(1);
    expect(resultsOf(stream).map(({ correlation, baseOffset }) => [correlation, Number(baseOffset)])).toEqual([
      [1, 0],
      [3, 1],
      [2, 0],
    ]);
    expect(resultsOf(stream)[0]).toMatchObject({ leaderEpoch: 1, logAppendTimeMs: -1n, logStartOffset: 0n });
  });

  it('holds batches, in order, for a partition that this broker is about to lead', async () => {
    const context = contextOf(partitions, environment);
    const opening = Promise.withResolvers<void>();
    let leads = false;
    context.assignedReplicas.opening = (_, partition) => (partition === 0 && !leads ? opening.promise : undefined);
    const stream = new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context));
    stream.receiver.message(request({ correlation: 1 }, { correlation: 2, partition: 1 }, { correlation: 3 }));
    await settled();
    expect(fakes.map(({ entries }) => entries.length)).toEqual([0, 1]);
    leads = true;
    opening.resolve();
    await settled();
    stream.receiver.message(request({ correlation: 4 }));
    fakes[0]!.commitTo(3);
    await settled();
    const offsets = new Map(resultsOf(stream).map(({ correlation, baseOffset }) => [correlation, Number(baseOffset)]));
    expect([1, 3, 4].map((correlation) => offsets.get(correlation))).toEqual([0, 1, 2]);
  });

  it('drops the held batches of a disconnected client, but appends and answers those of a client that ended cleanly', async () => {
    const context = contextOf(partitions, environment);
    const opening = Promise.withResolvers<void>();
    context.assignedReplicas.opening = () => opening.promise;
    const [cutOff, ended] = [1, 2].map(() => new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context)));
    for (const stream of [cutOff!, ended!]) stream.receiver.message(request({ correlation: 1 }));
    cutOff!.receiver.closed(new Error('reset'));
    ended!.receiver.closed(undefined);
    await settled();
    opening.resolve();
    await settled();
    expect(fakes[0]!.entries).toHaveLength(1);
    expect(ended!.ended).toBe(false);
    fakes[0]!.commitTo(1);
    await settled();
    expect([cutOff!.sent, resultsOf(ended!).length, ended!.ended]).toEqual([[], 1, true]);
    expect(context.produceLoad.hasInFlight).toBe(false);
  });

  it('returns a separate error for each bad batch', async () => {
    const stream = open();
    stream.receiver.message(
      request(
        { correlation: 1, partition: 7 },
        { correlation: 2, topicId: new Uint8Array(16) },
        { correlation: 3, topicId: new Uint8Array(3) },
        { correlation: 4, topicId: new Uint8Array(), topic: 'nothing' },
        { correlation: 5, recordBatch: batch(1).subarray(0, 20) },
        { correlation: 6, acks: 9 as Acks },
        { correlation: 7, transactionalId: 'me' },
        { correlation: 8, topicId: new Uint8Array(), topic: 'orders' },
      ),
    );
    fakes[0]!.commitTo(1);
    await settled();
    const codes = new Map(resultsOf(stream).map(({ correlation, error }) => [correlation, error?.code ?? 0]));
    expect(Object.fromEntries(codes)).toEqual({
      1: ErrorCodes.UNKNOWN_TOPIC_OR_PARTITION.code,
      2: ErrorCodes.UNKNOWN_TOPIC_ID.code,
      3: ErrorCodes.INVALID_REQUEST.code,
      4: ErrorCodes.UNKNOWN_TOPIC_OR_PARTITION.code,
      5: ErrorCodes.CORRUPT_MESSAGE.code,
      6: ErrorCodes.INVALID_REQUIRED_ACKS.code,
      7: ErrorCodes.INVALID_REQUEST.code,
      8: 0,
    });
  });

  it('throttles beyond queued.max.request.bytes, and accepts more once earlier batches are answered', async () => {
    const stream = open(['queued.max.request.bytes=1MiB']);
    const big = { recordBatch: batch(1, { value: 'x'.repeat(600_000) }) };
    stream.receiver.message(request({ correlation: 1, ...big }, { correlation: 2, ...big, recordBatch: big.recordBatch.slice() }));
    await settled();
    expect(resultsOf(stream)).toMatchObject([
      { correlation: 2, error: { code: ErrorCodes.THROTTLING_QUOTA_EXCEEDED.code, retriable: true } },
    ]);
    fakes[0]!.commitTo(1);
    await settled();
    stream.receiver.message(request({ correlation: 3, ...big, recordBatch: big.recordBatch.slice() }));
    fakes[0]!.commitTo(2);
    await settled();
    expect(resultsOf(stream).map(({ correlation, error }) => [correlation, error === undefined])).toEqual([
      [2, false],
      [1, true],
      [3, true],
    ]);
  });

  it('leaks no in-flight bytes when batches fail or clients disconnect', async () => {
    const context = contextOf(partitions, environment, ['queued.max.request.bytes=1MiB']);
    const open = () => new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context));
    const recordBatch = batch(1, { value: 'x'.repeat(600_000) });
    const bad = recordBatch.slice();
    bad[bad.length - 1]! ^= 1;
    const stream = open();
    for (let round = 0; round < 5; round++) {
      stream.receiver.message(request({ correlation: 1, recordBatch: bad }));
      await settled();
      stream.receiver.message(request({ correlation: 2, recordBatch: recordBatch.slice(), timeoutMs: 10 }));
      await settled();
      environment.advance(10);
      await settled();
      const gone = open();
      gone.receiver.message(request({ correlation: 3, recordBatch: recordBatch.slice() }));
      gone.receiver.closed(new Error('reset'));
      fakes[0]!.commitTo(fakes[0]!.lastIndex);
      await settled();
    }
    const codes = resultsOf(stream).map(({ error }) => error?.code);
    expect(new Set(codes)).toEqual(new Set([ErrorCodes.CORRUPT_MESSAGE.code, ErrorCodes.REQUEST_TIMED_OUT.code]));
    expect([codes.length, context.produceLoad.pendingBytes, context.produceLoad.hasInFlight]).toEqual([10, 0, false]);
  });

  it('builds a batch of plain records', async () => {
    const stream = open();
    const text = (value: string) => new TextEncoder().encode(value);
    stream.receiver.message(
      request({
        correlation: 1,
        records: [{ key: text('k'), value: text('a'), timestampMs: 7n, headers: [{ key: 'h', value: text('v') }] }, { value: text('b') }],
      }),
    );
    fakes[0]!.commitTo(fakes[0]!.lastIndex);
    await settled();
    expect(resultsOf(stream)[0]!.error).toBeUndefined();
    const stored = fakes[0]!.fakeLog.entries.at(-1)!.payload;
    expect(readBatchHeader(stored)).toMatchObject({ recordCount: 2, producerId: -1 });
    const records = decodeBatch(stored, { compression: new Map() as never, maxBytes: 1000 });
    expect(records.map(({ timestamp, offset, headers }) => [timestamp, offset, headers.length])).toEqual([
      [7, 0, 1],
      [environment.wallMs(), 1, 0],
    ]);
  });

  it.each([
    ['both a batch and records', { recordBatch: batch(1), records: [{}] }, 'INVALID_REQUEST'],
    ['too many records', { records: Array.from({ length: MAX_PLAIN_RECORDS + 1 }, () => ({})) }, 'INVALID_REQUEST'],
    ['too many bytes', { records: [1, 2, 3].map(() => ({ value: new Uint8Array(500_000) })) }, 'MESSAGE_TOO_LARGE'],
    ['an invalid timestamp', { records: [{ timestampMs: -5n }] }, 'INVALID_TIMESTAMP'],
  ] as const)('refuses %s, and builds the next batch normally', async (_what, refused, code) => {
    const stream = open();
    stream.receiver.message(request({ correlation: 1, ...refused } as Batch, { correlation: 2, records: [{ value: new Uint8Array(1) }] }));
    await settled();
    fakes[0]!.commitTo(1);
    await settled();
    expect(resultsOf(stream).map(({ correlation, error }) => [correlation, error?.code])).toEqual([
      [1, ErrorCodes[code].code],
      [2, undefined],
    ]);
    expect(readBatchHeader(fakes[0]!.fakeLog.entries[0]!.payload).recordCount).toBe(1);
  });

  it('holds results while the client does not read, and then sends them in one message', async () => {
    const stream = open();
    stream.writable = false;
    for (let i = 1; i <= 3; i++) {
      stream.receiver.message(request({ correlation: i, acks: Acks.NONE }));
      await settled();
    }
    expect(stream.sent).toHaveLength(1);
    stream.writable = true;
    stream.receiver.drained();
    expect(stream.sent.map(({ results }) => results.length)).toEqual([1, 2]);
  });

  it('disconnects a client that keeps sending but reads nothing', async () => {
    // The stack traces of so many refusals would take seconds.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    onTestFinished(() => void Object.assign(Error, { stackTraceLimit }));
    const stream = open();
    stream.writable = false;
    const many = request(...Array.from({ length: 10_000 }, (_, correlation) => ({ correlation, topicId: new Uint8Array(0) })));
    let sent = 0;
    const flood = () => {
      for (; sent < 3 * MAX_BATCHES_HELD; sent += many.batches.length) stream.receiver.message(many);
    };
    expect(flood).toThrow(refusal('THROTTLING_QUOTA_EXCEEDED', /Read them/));
    expect(sent).toBeLessThanOrEqual(MAX_BATCHES_HELD);
  });

  it('sends remaining results to a client that ended cleanly, but not to one that was disconnected', async () => {
    const clean = open();
    const cut = open();
    for (const stream of [clean, cut]) stream.receiver.message(request({ correlation: 1 }));
    clean.receiver.closed(undefined);
    cut.receiver.closed(new Error('reset'));
    expect([clean.ended, cut.ended]).toEqual([false, false]);
    fakes[0]!.commitTo(2);
    await settled();
    expect([resultsOf(clean).length, clean.ended]).toEqual([1, true]);
    expect(resultsOf(cut)).toHaveLength(0);
  });

  it('ends the process on a broken invariant', async () => {
    const context = contextOf(partitions, environment);
    const stream = new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context));
    partitions[0]!.produce = () => Promise.reject(new InvariantError('broken'));
    stream.receiver.message(request({ correlation: 1 }));
    await settled();
    expect(context.fatals).toHaveLength(1);
    expect(resultsOf(stream)).toMatchObject([{ error: { code: ErrorCodes.BROKER_NOT_AVAILABLE.code, retriable: true } }]);
  });
});

describe('a produce stream of a busy broker', () => {
  const streamOf = (context: ReturnType<typeof contextOf>) => new TestStream<ProduceRequest, ProduceResponse>(produceHandler(context));

  it('is not read while its batches wait, and shows the client that the broker is alive', async () => {
    const stream = open(['flotilla.produce.max.batches.in.flight=1']);
    stream.receiver.message(request({ correlation: 1 }, { correlation: 2 }, { correlation: 3 }));
    await settled();
    expect([fakes[0]!.lastIndex, stream.isPaused]).toEqual([2, true]);
    for (let round = 0; round < 2; round++) environment.advance(KEEPALIVE_MS);
    expect(stream.sent).toMatchObject(Array(2).fill({ results: [], throttleTimeMs: 0 }));
    fakes[0]!.commitTo(2);
    await settled();
    await settled();
    expect([fakes[0]!.nextOffset, stream.isPaused]).toEqual([3, false]);
  });

  it('drops its waiting batches and frees its memory when the client disconnects', async () => {
    const context = contextOf(partitions, environment, ['flotilla.produce.max.batches.in.flight=1']);
    const stream = streamOf(context);
    stream.receiver.message(request({ correlation: 1 }, { correlation: 2 }, { correlation: 3 }));
    expect(context.admission.memory.usedBytes).toBeGreaterThan(0);
    stream.receiver.closed(new Error('reset'));
    fakes[0]!.commitTo(2);
    await settled();
    expect([fakes[0]!.lastIndex, context.admission.waiting, context.admission.memory.usedBytes]).toEqual([2, 0, 0]);
  });

  it('waits for memory before a large message is read, and gets it when other streams are answered', async () => {
    const context = contextOf(partitions, environment, ['flotilla.kafka.memory.bytes=1MiB']);
    const first = streamOf(context);
    const second = streamOf(context);
    const small = streamOf(context);
    const large = (correlation: number) => ({ correlation, recordBatch: batch(1, { value: 'x'.repeat(600_000) }) });
    first.receiver.message(request(large(1), large(2)));
    second.receiver.arriving?.(600_000);
    small.receiver.arriving?.(1_000);
    expect([first, second, small].map(({ isPaused }) => isPaused)).toEqual([true, true, false]);
    environment.advance(2 * STALLED_MS);
    fakes[0]!.commitTo(2);
    await settled();
    expect([first.isPaused, second.isPaused, first.ended, second.ended]).toEqual([false, false, false, false]);
    expect(context.admission.memory.usedBytes).toBe(600_000);
    second.receiver.message(request(large(3)));
    fakes[0]!.commitTo(fakes[0]!.lastIndex);
    await settled();
    expect(context.admission.memory.usedBytes).toBe(0);
  });

  it('is cancelled if it stalls in the middle of a message while the memory is full', () => {
    const context = contextOf(partitions, environment, ['flotilla.kafka.memory.bytes=1MiB']);
    const stream = streamOf(context);
    stream.receiver.arriving?.(2 << 20);
    environment.advance(STALLED_MS);
    expect([stream.ended, context.admission.memory.usedBytes]).toEqual([true, 0]);
  });
});
