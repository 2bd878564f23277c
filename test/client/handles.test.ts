/** Tests how a client and its handles open, report their state and close. */
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import type { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/connect-options.ts';
import type { ConsumerOptions } from '../../src/client/consumer/options.ts';
import { Admin } from '../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../src/gen/flotilla/v1/data_pb.ts';
import { Groups } from '../../src/gen/flotilla/v1/group_pb.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { stampBatch } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { ScriptedBrokers } from './scripted-brokers.ts';

const { method } = Admin;
const failure = (promise: Promise<unknown>): Promise<FlotillaError> =>
  promise.then(
    () => Promise.reject(new Error('there was no error')),
    (error) => error,
  );

let brokers: ScriptedBrokers;
beforeEach(() => {
  const topics = ['t', 'u'].map((name) => ({
    name,
    topicId: new Uint8Array(16).fill(name.charCodeAt(0)),
    partitions: [0, 1].map((partition) => ({ partition, leader: 1, leaderEpoch: 1, replicas: [1] })),
  }));
  brokers = new ScriptedBrokers(2, { topics });
  brokers.answer(Data.method.listOffsets, ({ partitions }) => ({
    results: partitions.map((each) => ({ ...each, offset: each.timestamp === -2n ? 0n : 10n })),
  }));
  brokers.answer(method.allocateProducerId, { firstProducerId: 5n });
  brokers.answer(Groups.method.findCoordinator, { coordinator: { brokerId: 1, address: 'b1:9400' } });
});

/** Sends records of partition 0 of `t`, with its latest handle and generation. */
function give(from: number, to: number, highWatermark: number): void {
  const builder = new BatchBuilder({ crc32c });
  for (let offset = from; offset < to; offset++) builder.append(null, new Uint8Array(1), [], 0);
  const recordBatches = builder.build();
  stampBatch(recordBatches, from, 1);
  const stream = brokers.stream(Data.method.fetch);
  const set = stream.sent
    .flatMap((message) => message.set)
    .findLast(({ partition, topicId }) => partition === 0 && topicId[0] === 't'.charCodeAt(0))!;
  const { partitionHandle, generation } = set;
  stream.say({
    results: [{ partitionHandle, generation, recordBatches, nextOffset: BigInt(to), highWatermark: BigInt(highWatermark), leaderEpoch: 1 }],
  });
}

describe('connecting', () => {
  it.each<[ClientOptions['bootstrap'], number[]]>([
    ['b1:9400', [1]],
    [' b1:9400 , b2:9400,', [1, 2]],
    [
      ['b2:9400', 'b1:9400'],
      [2, 1],
    ],
  ])('tries the addresses of %j in order', async (bootstrap, asked) => {
    brokers.answer(method.metadata, (_request, broker) => {
      if (broker === asked.at(-1)) return {};
      throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
    });
    await brokers.client({ bootstrap });
    expect(brokers.asked.map(({ broker }) => broker)).toEqual(asked);
  });

  it('sends no request if the addresses are invalid', async () => {
    expect(await failure(brokers.client({ bootstrap: 'b1' }))).toMatchObject({ code: 'INVALID_REQUEST', retriable: false });
    expect([brokers.asked, brokers.time.nextEventMs]).toEqual([[], Number.POSITIVE_INFINITY]);
  });

  it('reports why no broker answered when it times out', async () => {
    brokers.answer(method.metadata, () => {
      throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
    });
    const startMs = brokers.time.nowMs;
    const error = await failure(brokers.client({ connectTimeoutMs: 1_500 }));
    expect(error).toMatchObject({
      code: 'BROKER_NOT_AVAILABLE',
      message: 'No broker answered. b1:9400: gone. Check that the cluster is running.',
      cause: { code: 'BROKER_NOT_AVAILABLE' },
    });
    expect(brokers.time.nowMs - startMs).toBe(1_500);
    brokers.answer(method.metadata, () => new Promise(() => {}));
    const againMs = brokers.time.nowMs;
    expect(await failure(brokers.client({ connectTimeoutMs: 1_000 }))).toMatchObject({
      message: 'No broker answered within 1000 ms (connectTimeoutMs).',
    });
    expect(await failure(brokers.client())).toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
    expect(brokers.time.nowMs - againMs).toBe(11_000);
    expect(brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('does not retry a permanent error', async () => {
    brokers.answer(method.metadata, { apiVersion: -1 });
    expect(await failure(brokers.client())).toMatchObject({ code: 'UNSUPPORTED_VERSION' });
    expect(brokers.asked).toHaveLength(1);
  });

  it('is prevented by an aborted signal, but aborting does not affect a connected client', async () => {
    expect(await failure(brokers.client({ signal: AbortSignal.abort() }))).toMatchObject({ code: 'ABORTED' });
    expect(brokers.asked).toEqual([]);
    const controller = new AbortController();
    const client = await brokers.client({ signal: controller.signal });
    controller.abort();
    expect(await brokers.settle(client.admin.listTopics())).toHaveLength(2);
    expect(client.clusterId).toBe('c'.repeat(32));
  });
});

describe('closing a client', () => {
  it('closes all its handles, ends all calls, and leaves no stream or timer', async () => {
    const client = await brokers.client();
    const producer = client.producer();
    const consumer = client.consumer({ topics: ['t'] });
    const subscription = client.subscribe('t', { group: 'g' });
    brokers.answer(method.listReassignments, () => new Promise(() => {}));
    const listing = failure(client.admin.listReassignments());
    await brokers.time.run(100);
    const closing = client.close();
    expect(client.close()).toBe(closing);
    await brokers.settle(closing);
    expect(await listing).toMatchObject({ code: 'CLOSED', message: 'The client is closed.' });
    const again = { code: 'CLOSED', message: 'The client is closed. Call connect() again.' };
    for (const use of [() => client.producer(), () => client.consumer({ topics: ['t'] }), () => client.subscribe('t', { group: 'g' })]) {
      expect(use).toThrow(expect.objectContaining(again));
    }
    expect(await failure(producer.send('t', { value: 'x' }))).toMatchObject({ code: 'CLOSED' });
    expect(await failure(consumer.pause('t'))).toMatchObject({ code: 'CLOSED', message: 'The consumer is closed.' });
    expect(await failure(subscription.seek('t', 0, 0))).toMatchObject({ code: 'CLOSED' });
    expect([brokers.streams.every(({ isOver }) => isOver), brokers.time.nextEventMs]).toEqual([true, Number.POSITIVE_INFINITY]);
  });

  it('delivers the records that its producers hold, until the deadline', async () => {
    const client = await brokers.client();
    const sent = client.producer().send('t', { value: 'x', partition: 0 });
    await brokers.time.run(100);
    const closing = client.close();
    const stream = brokers.stream(Data.method.produce);
    stream.say({ results: [{ correlation: stream.sent[0]?.batches[0]?.correlation, baseOffset: 3n, logAppendTimeMs: -1n }] });
    expect(await sent).toMatchObject({ offset: 3 });
    await closing;
    const hung = await brokers.client();
    void failure(hung.producer().send('t', { value: 'x', partition: 0 }));
    hung.subscribe('t', { group: 'g' });
    await brokers.time.run(100);
    const startMs = brokers.time.nowMs;
    await brokers.settle(hung.close({ deadlineMs: 2_000 }));
    expect(brokers.time.nowMs - startMs).toBe(2_000);
  });

  it('happens at the end of an `await using` block', async () => {
    let kept: Client | undefined;
    const use = async () => {
      await using client = await brokers.client();
      await using producer = client.producer();
      await using consumer = client.consumer({ topics: ['t'] });
      await using subscription = client.subscribe('t', { group: 'g' });
      expect([producer, consumer, subscription]).toHaveLength(3);
      kept = client;
    };
    await brokers.settle(use());
    expect(() => kept?.producer()).toThrow('The client is closed.');
    expect(brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
  });
});

it('a subscription with an aborted signal fails and joins no group', async () => {
  const client = await brokers.client();
  const subscription = client.subscribe('t', { group: 'g', signal: AbortSignal.abort() });
  expect(await brokers.settle(failure(subscription[Symbol.asyncIterator]().next()))).toMatchObject({ code: 'ABORTED' });
  expect(await brokers.settle(failure(subscription.run(() => {})))).toMatchObject({ code: 'ABORTED' });
  expect([brokers.streams, brokers.time.nextEventMs]).toEqual([[], Number.POSITIVE_INFINITY]);
});

describe('a consumer', () => {
  const open = async (options: Partial<ConsumerOptions> = {}) => {
    const client = await brokers.client();
    const consumer = client.consumer({ topics: ['t', 'u'], from: 'beginning', ...options });
    await brokers.time.run(200);
    return { client, consumer };
  };

  it('reports its lag per partition, per topic and in total, and in the client statistics', async () => {
    const { client, consumer } = await open();
    expect([consumer.lag(), consumer.highWatermark('t', 0), consumer.position('t', 0)]).toEqual([0, undefined, 0]);
    give(0, 2, 9);
    expect([consumer.lag('t', 0), consumer.lag('t', 1), consumer.lag('t'), consumer.lag('u'), consumer.lag()]).toEqual([9, 0, 9, 0, 9]);
    await brokers.settle(consumer[Symbol.asyncIterator]().next());
    expect(client.statistics.received).toMatchObject({ records: 2, lag: 8 });
    expect(client.statistics.received.bytes).toBeGreaterThan(61);
    await consumer.close();
    expect(client.statistics.received).toMatchObject({ records: 2, lag: 0 });
  });

  it('pauses the given partitions of a topic, or all of them', async () => {
    const { consumer } = await open();
    const removed = () => brokers.stream(Data.method.fetch).sent.reduce((sum, { remove }) => sum + remove.length, 0);
    for (const [call, count] of [
      [() => consumer.pause('t', [1]), 1],
      [() => consumer.pause('t'), 2],
      [() => consumer.pause('u'), 4],
    ] as const) {
      await call();
      await brokers.time.run(1);
      expect(removed()).toBe(count);
    }
  });

  it('rejects partitions that it does not read, and invalid options', async () => {
    const { client, consumer } = await open({ topics: [{ topic: 't', partitions: [0] }] });
    const message = 'This consumer does not read t-1, or has not started reading it yet.';
    expect(() => consumer.position('t', 1)).toThrow(message);
    expect(await failure(consumer.seek('t', 1, 0))).toMatchObject({ code: 'INVALID_REQUEST', message });
    expect(await failure(consumer.resume('t', [1]))).toMatchObject({ message });
    expect(() => client.consumer({ topics: [] })).toThrow('A consumer needs at least one topic.');
    const creditBytes = 0.5;
    expect(() => client.consumer({ topics: ['t'], creditBytes })).toThrow(
      'creditBytes must be a whole number of bytes (1 or more), not 0.5',
    );
  });

  it('accepts seek and pause before it has started', async () => {
    const client = await brokers.client();
    const consumer = client.consumer({ topics: ['t'], from: 'beginning' });
    await brokers.settle(Promise.all([consumer.seek('t', 0, 4), consumer.pause('t', [1])]));
    await brokers.time.run(1);
    expect([consumer.position('t', 0), consumer.position('t', 1)]).toEqual([4, 0]);
    const sets = brokers.stream(Data.method.fetch).sent.flatMap(({ set }) => set);
    expect(sets.findLast(({ partition }) => partition === 0)?.offset).toBe(4n);
  });

  it('ends when its signal aborts, or if it is already aborted', async () => {
    const client = await brokers.client();
    const controller = new AbortController();
    const reading = failure(
      client
        .consumer({ topics: ['t'], signal: controller.signal })
        [Symbol.asyncIterator]()
        .next(),
    );
    await brokers.time.run(100);
    controller.abort();
    expect(await brokers.settle(reading)).toMatchObject({ code: 'ABORTED' });
    const late = client.consumer({ topics: ['t'], signal: controller.signal });
    expect(await brokers.settle(failure(late[Symbol.asyncIterator]().next()))).toMatchObject({ code: 'ABORTED' });
    expect(brokers.streams.every(({ isOver }) => isOver)).toBe(true);
  });

  it("stops at the original end of each partition with until: 'end'", async () => {
    const { consumer } = await open({ topics: [{ topic: 't', partitions: [0] }], until: 'end' });
    const offsets: number[] = [];
    const reading = (async () => {
      for await (const { offset } of consumer) offsets.push(offset);
    })();
    give(0, 9, 20);
    await brokers.time.run(100);
    expect(offsets).toHaveLength(9);
    give(9, 10, 20);
    await brokers.settle(reading);
    expect(offsets).toHaveLength(10);
  });
});
