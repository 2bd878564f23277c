/** A link's fetches against a mock of a broker: sessions, turns, limits and quotas. */
import { expect, test } from 'vitest';
import type { FetchPosition } from '../../../src/features/links/mirrors/source.ts';
import { fetch } from '../../../src/kafka/api/fetch.ts';
import type { Written } from '../../../src/kafka/wire/codec.ts';
import { failure, KAFKA_2_1, MockBroker, NEVER, TOPIC_ID } from './mock-broker.ts';

type Response = Written<typeof fetch.response>;

const at = (partition: number, offset = 0, topicId = TOPIC_ID): FetchPosition => ({
  topic: 'orders',
  topicId,
  partition,
  leaderEpoch: 5,
  offset,
});

function part(partitionIndex: number, highWatermark: number, bytes = 0, errorCode = 0) {
  const records = [new Uint8Array(bytes).fill(partitionIndex + 1)];
  return { partitionIndex, errorCode, highWatermark, lastStableOffset: 0, logStartOffset: 3, abortedTransactions: null, records };
}

function response(sessionId: number, ...partitions: ReturnType<typeof part>[]): Response {
  return { sessionId, responses: partitions.length === 0 ? [] : [{ topic: 'orders', topicId: TOPIC_ID, partitions }] };
}

async function start(mock = new MockBroker(), settings: Record<string, string> = {}) {
  const source = await mock.open(settings);
  await mock.settle(source.metadata(NEVER));
  const fetcher = source.openFetcher(1);
  const exchange = (positions: readonly FetchPosition[], responses: readonly Response[], maxBytes = 1 << 20) => {
    const left = [...responses];
    mock.on(fetch, () => (left.length > 1 ? left.shift() : left[0]) as Response);
    return mock.settle(fetcher.fetch(positions, { maxBytes, maxWaitMs: 500 }, NEVER));
  };
  /** Each as `SESSION/EPOCH PARTITION@OFFSET… -FORGOTTEN…`. */
  const sent = () =>
    mock.received(fetch).map(({ message: { sessionId, sessionEpoch, topics, forgottenTopicsData } }) => {
      const listed = topics.flatMap(({ partitions }) => partitions.map(({ partition, fetchOffset }) => `${partition}@${fetchOffset}`));
      const forgotten = forgottenTopicsData.flatMap(({ partitions }) => partitions.map((partition) => `-${partition}`));
      return [`${sessionId}/${sessionEpoch}`, ...listed, ...forgotten].join(' ');
    });
  return { mock, fetcher, exchange, sent };
}

test('a session sends only what has changed, and repeats the bounds that the broker leaves out', async () => {
  const { mock, exchange, sent } = await start();
  await exchange([at(0), at(1), at(2)], [response(7, part(0, 10, 5), part(1, 20), part(2, 30))]);
  const second = await exchange([at(0, 10), at(1), at(3)], [response(7, part(3, 40))]);
  expect(second.map(({ highWatermark, logStartOffset, records }) => [highWatermark, logStartOffset, records.length])).toEqual([
    [10, 3, 0],
    [20, 3, 0],
    [40, 3, 0],
  ]);
  await exchange([at(0, 10), { ...at(1), leaderEpoch: 6 }, at(3)], [response(7)]);
  await exchange([at(0, 10), { ...at(1), leaderEpoch: 6 }], [response(7)], 4096);
  expect(sent()).toEqual(['0/0 0@0 1@0 2@0', '7/1 0@10 3@0 -2', '7/2 1@0', '7/3 0@10 1@0 -3']);
  const message = { replicaId: -1, isolationLevel: 0, minBytes: 1, rackId: '', topics: [{ topicId: TOPIC_ID }] };
  expect(mock.received(fetch)[0]).toMatchObject({ version: fetch.versions[1], message });
});

test.each([70, 71, 103, 106])('the error %i of a session starts another within the call', async (errorCode) => {
  const { exchange, sent } = await start();
  await exchange([at(0)], [response(7, part(0, 10))]);
  const fetched = await exchange([at(0)], [{ errorCode, responses: [] }, response(8, part(0, 11))]);
  expect(fetched).toMatchObject([{ highWatermark: 11 }]);
  await expect(exchange([at(0)], [{ errorCode, responses: [] }])).rejects.toMatchObject(failure(/refuses to fetch/));
  expect(sent()).toEqual(['0/0 0@0', '7/1', '7/0 0@0', '8/1', '8/0 0@0']);
});

test('without a session, the partitions that got records go to the back', async () => {
  const { exchange, sent } = await start();
  for (const served of [0, 1, 2])
    await exchange([at(0), at(1), at(2)], [response(0, ...[0, 1, 2].map((each) => part(each, 9, each === served ? 5 : 0)))]);
  expect(sent()).toEqual(['0/0 0@0 1@0 2@0', '0/0 1@0 2@0 0@0', '0/0 2@0 0@0 1@0']);
});

test('a new connection and a topic that was created again each list everything', async () => {
  const { mock, exchange, sent } = await start();
  await exchange([at(0)], [response(7, part(0, 10))]);
  const { tamper } = mock;
  mock.tamper = () => undefined;
  await expect(exchange([at(0)], [response(7)])).rejects.toMatchObject(failure(/has closed the connection/));
  mock.tamper = tamper;
  await exchange([at(0)], [response(8, part(0, 10))]);
  const [other] = await exchange([at(0, 0, 'b'.repeat(32))], [response(9, part(0, 10))]);
  expect(other?.error).toMatchObject(failure(/leaves out orders-0/));
  expect(sent()).toEqual(['0/0 0@0', '7/1', '7/0 0@0', '8/0 0@0']);
});

test.each([
  [{ highWatermark: -7 }, /impossible numbers/],
  [{ highWatermark: 2 ** 60 }, /impossible numbers/],
  [{ logStartOffset: 11 }, /impossible numbers/],
  [{ preferredReadReplica: 2 }, /to another replica/],
])('%j is an error of its partition alone', async (fields, message) => {
  const { exchange } = await start();
  const fetched = await exchange([at(0), at(1)], [response(7, { ...part(0, 10), ...fields }, part(1, 10))]);
  expect(fetched).toMatchObject([{ error: failure(message) }, { error: undefined }]);
});

test('old bounds are not repeated after an error', async () => {
  const { exchange } = await start();
  await exchange([at(0)], [response(7, part(0, 10))]);
  expect(await exchange([at(0)], [response(7, part(0, -1, 0, 1))])).toMatchObject([{ error: { code: 'OFFSET_OUT_OF_RANGE' } }]);
  expect(await exchange([at(0)], [response(7)])).toMatchObject([{ error: failure(/leaves out/) }]);
});

test.each([
  ['a source without ids in Fetch', KAFKA_2_1, TOPIC_ID, 10],
  ['a topic without an id', undefined, '', 12],
])('%s is fetched by name', async (_, highest, topicId, version) => {
  const mock = new MockBroker();
  mock.highest = highest ?? mock.highest;
  const { exchange } = await start(mock);
  expect(await exchange([at(0, 0, topicId)], [response(7, part(0, 10, 5))])).toMatchObject([{ records: { length: 5 } }]);
  expect(mock.received(fetch)).toMatchObject([{ version, message: { topics: [{ topic: 'orders' }] } }]);
});

test('the records are views of one buffer, which has room for a batch of 32 MiB beyond the limit', async () => {
  const { exchange } = await start();
  const [first, second] = await exchange([at(0), at(1)], [response(7, part(0, 9, 32 << 20), part(1, 9, 1024))], 1024);
  expect(first?.records.buffer === second?.records.buffer).toBe(true);
  expect([first?.records.length, first?.records.at(-1), second?.records[0]]).toEqual([32 << 20, 1, 2]);
});

test("a partition is asked for no more than its own limit and the link's max.partition.fetch.bytes", async () => {
  const { mock, exchange } = await start(new MockBroker(), { 'max.partition.fetch.bytes': '5000' });
  await exchange([at(0), { ...at(1), maxBytes: 100 }], [response(7, part(0, 10), part(1, 10))]);
  await exchange([at(0), { ...at(1), maxBytes: 9_000 }], [response(7)]);
  const asked = mock.received(fetch).map(({ message }) => message.topics.flatMap(({ partitions }) => partitions));
  expect(asked).toMatchObject([[{ partitionMaxBytes: 5_000 }, { partitionMaxBytes: 100 }], [{ partition: 1, partitionMaxBytes: 5_000 }]]);
});

test('a reconnect within a fetch is counted', async () => {
  const { fetcher, exchange } = await start();
  await exchange([at(0)], [response(0, part(0, 9, 5))], 1024);
  await exchange([at(0)], [response(0, part(0, 9, 5))], 1024);
  expect(fetcher.connections).toBe(1);
  await exchange([at(0), at(1)], [response(0, part(0, 9, 33 << 20)), response(0, part(0, 9, 5), part(1, 9, 5))], 1024);
  expect(fetcher.connections).toBe(2);
});

test('a larger batch fails only its own partition', async () => {
  const { mock, fetcher } = await start();
  mock.on(fetch, ({ topics }) => {
    const wanted = topics.flatMap(({ partitions }) => partitions.map(({ partition }) => partition));
    return response(0, ...wanted.map((partition) => part(partition, 9, partition === 1 ? 33 << 20 : 5)));
  });
  const fetched = await mock.settle(fetcher.fetch([at(0), at(1, 4), at(2)], { maxBytes: 1024, maxWaitMs: 500 }, NEVER));
  expect(fetched).toMatchObject([
    { position: at(0), error: undefined, records: { length: 5 } },
    { position: at(1, 4), error: failure(/batch at offset 4 has more than 33554432 bytes/, 'MESSAGE_TOO_LARGE') },
    { position: at(2), error: undefined, records: { length: 5 } },
  ]);
});

test("Kafka's empty answer under a quota is not taken for a partition without news", async () => {
  const { mock, exchange } = await start();
  const throttled = { ...response(7), throttleTimeMs: 1_000 };
  await exchange([at(0)], [response(7, part(0, 10))]);
  expect(await exchange([at(0)], [throttled, response(7, part(0, 99, 5))])).toMatchObject([{ highWatermark: 99 }]);
  const [, before, after] = mock.received(fetch).map(({ atMs }) => atMs);
  expect(after! - before!).toBe(1_001);
  const short = Array.from({ length: 30 }, () => ({ ...throttled, throttleTimeMs: 5 }));
  expect(await exchange([at(0)], [...short, response(7, part(0, 100, 5))])).toMatchObject([{ highWatermark: 100 }]);
  await expect(exchange([at(0)], [throttled])).rejects.toMatchObject(failure(/Raise the quota/));
});

test('a closed fetcher fails its call, and opens no connection', async () => {
  const { mock, fetcher, exchange } = await start();
  mock.tamper = (bytes, { api }) => (api === fetch ? [] : [bytes]);
  mock.environment.after(100, () => fetcher.close());
  for (const _ of [1, 2]) await expect(exchange([at(0)], [response(7)])).rejects.toMatchObject({ code: 'CLOSED' });
  expect(mock.openConnections).toBe(1);
});
