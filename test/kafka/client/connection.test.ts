/** The client of links against a mock of a broker: versions, time limits, bad bytes and the choice of a broker. */
import { describe, expect, test } from 'vitest';
import { describeAcls } from '../../../src/kafka/api/describe-acls.ts';
import { fetch } from '../../../src/kafka/api/fetch.ts';
import { linkCall } from '../../../src/kafka/api/link-call.ts';
import { listOffsets } from '../../../src/kafka/api/list-offsets.ts';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import { MIN_FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';
import { failure, KAFKA_2_1, MockBroker, NEVER, TOPIC_ID } from './mock-broker.ts';

const ORDERS = [0, 1].map((partition) => ({ topic: 'orders', topicId: TOPIC_ID, partition, leaderEpoch: 5 }));
const BOTH = { 'bootstrap.servers': 'mock-1:9092,mock-2:9092' };

async function metadataOf(mock: MockBroker, settings = {}) {
  return mock.settle((await mock.open(settings)).metadata(NEVER));
}

describe('versions', () => {
  test('Kafka 2.1 is read with what it has', async () => {
    const mock = new MockBroker();
    mock.highest = KAFKA_2_1;
    const source = await mock.open();
    const partitions = [5, 6].map((leaderEpoch) => ({ leader: 1, leaderEpoch, replicas: 2 }));
    const topics = new Map([['orders', { name: 'orders', topicId: '', partitions }]]);
    expect(await mock.settle(source.metadata(NEVER))).toEqual({
      answeredBy: 1,
      clusterId: 'mock',
      isFlotilla: false,
      brokers: [1, 2],
      topics,
    });
    const epochs = ORDERS.map((each) => ({ ...each, epoch: 1 }));
    const rest = Promise.all([source.epochEnds(1, epochs, NEVER), source.users(NEVER), source.quotaEntities(NEVER)]);
    expect(await mock.settle(rest)).toEqual([[undefined, undefined], [], []]);
    expect(mock.requests.map(({ api, version }) => `${api} ${version}`)).toEqual(['ApiVersions 3', 'ApiVersions 0', 'Metadata 7']);
  });

  test('a newer source is asked in the highest version that this broker knows', async () => {
    const mock = new MockBroker();
    mock.highest = new Map([...mock.highest, [metadata.key, 99]]);
    expect((await metadataOf(mock)).topics.get('orders')?.topicId).toBe(TOPIC_ID);
    expect(mock.received(metadata)).toMatchObject([{ version: metadata.versions[1], message: { allowAutoTopicCreation: false } }]);
  });

  test.each([
    ['Event Hubs', new Map([...KAFKA_2_1, [fetch.key, 6]]), /Fetch only up to version 6.*Azure Event Hubs, copy with MirrorMaker/],
    ['Kafka 2.0', new Map([...KAFKA_2_1, [fetch.key, 8]]), /Fetch only up to version 8.*Kafka 2\.1 or later/],
    ["a controller's port", new Map([...KAFKA_2_1].filter(([key]) => key !== metadata.key)), /port for clients/],
  ])('%s is refused', async (_, highest, message) => {
    const mock = new MockBroker();
    mock.highest = highest;
    await expect(metadataOf(mock)).rejects.toMatchObject(failure(message));
    expect(mock.openConnections).toBe(0);
  });

  test('a Flotilla that is more than one release behind is refused until it is upgraded', async () => {
    const mock = new MockBroker();
    mock.flotillaLevel = MIN_FEATURE_LEVEL - 1;
    mock.on(linkCall, ({ call }) => ({ errorCode: 0, errorMessage: null, answer: call.toReversed() }));
    const call = async () => mock.settle((await mock.open()).call(undefined, Uint8Array.of(1, 2), NEVER));
    await expect(call()).rejects.toMatchObject(failure(/a link needs level \d+\. Upgrade it/));
    mock.flotillaLevel = MIN_FEATURE_LEVEL;
    expect([...(await call())]).toEqual([2, 1]);
  });

  test("a Flotilla behind a proxy that hides its topics' ids counts as Kafka", async () => {
    const mock = new MockBroker();
    mock.flotillaLevel = MIN_FEATURE_LEVEL;
    mock.highest = new Map([...mock.highest, [metadata.key, 8]]);
    expect(await metadataOf(mock)).toMatchObject({ isFlotilla: false });
  });
});

describe('bad bytes', () => {
  test.each([
    ['a web server', Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'), /mock-1:9092 speaks HTTP/],
    ['SSH', Buffer.from('SSH-2.0-OpenSSH_9.6\r\n'), /does not speak Kafka's protocol/],
    ['TLS', Buffer.from('1503030002025015', 'hex'), /speaks TLS/],
    ['a size without end', Buffer.from('7fffffff00000001', 'hex'), /2147483643 bytes, and a link takes 1048576/],
    ['a negative size', Buffer.from('ffffffff00000001', 'hex'), /does not speak/],
    ['half a message', Buffer.from('000000050000000100', 'hex'), /malformed response to ApiVersions v3/],
  ])('%s', async (_, bytes, message) => {
    const mock = new MockBroker();
    mock.tamper = () => [bytes];
    await expect(metadataOf(mock)).rejects.toMatchObject(failure(message));
  });

  test('a response may arrive byte by byte', async () => {
    const mock = new MockBroker();
    mock.tamper = (response) => Array.from(response, (byte) => Buffer.of(byte));
    expect((await metadataOf(mock)).clusterId).toBe('mock');
  });

  test('a response that nobody asked for ends the connection, and the next call opens another', async () => {
    const mock = new MockBroker();
    mock.tamper = (response, { api }) => [api === metadata ? Buffer.concat([response, response]) : response];
    const source = await mock.open();
    await mock.settle(source.metadata(NEVER));
    expect(mock.openConnections).toBe(0);
    expect((await mock.settle(source.metadata(NEVER))).clusterId).toBe('mock');
  });

  test("any one damaged byte gives a result or the link's error", async () => {
    const mock = new MockBroker();
    const partitions = [{ partitionIndex: 0, errorCode: 0, highWatermark: 9, lastStableOffset: 9, abortedTransactions: null, records: [] }];
    mock.on(fetch, () => ({ sessionId: 7, responses: [{ topicId: TOPIC_ID, partitions }] }));
    const codes = new Set<unknown>();
    for (const damaged of [metadata, fetch])
      for (let at = 0; at < 200; at++)
        for (const mask of [0x01, 0x80, 0xff]) {
          mock.tamper = (response, { api }) => [
            response.map((byte, each) => (api === damaged && each === at ? byte ^ mask : byte)) as Buffer,
          ];
          const source = await mock.open();
          const read = async () => {
            await source.metadata(NEVER);
            await source.openFetcher(1).fetch([{ ...ORDERS[0]!, offset: 0 }], { maxBytes: 1024, maxWaitMs: 0 }, NEVER);
          };
          codes.add(await mock.settle(read().catch(({ code }) => code ?? 'a defect')));
          source.close();
        }
    expect([...codes].sort()).toEqual(['LINK_SOURCE_FAILED', undefined]);
    expect(mock.openConnections).toBe(0);
  });

  test("items are matched by name, and keep Kafka's code", async () => {
    const mock = new MockBroker();
    const result = (partitionIndex: number, errorCode: number) => ({ partitionIndex, errorCode, timestamp: -1, offset: 42 });
    mock.on(listOffsets, () => ({ topics: [{ name: 'orders', partitions: [result(1, 74), result(0, 0)] }] }));
    const source = await mock.open();
    await mock.settle(source.metadata(NEVER));
    const offsets = await mock.settle(source.offsets(1, [...ORDERS, { ...ORDERS[0]!, partition: 2 }], 'stable', NEVER));
    expect(offsets).toMatchObject([42, failure(/orders-1/, 'FENCED_LEADER_EPOCH'), failure(/leaves out the offsets of orders-2/)]);
    expect(mock.received(listOffsets)).toMatchObject([{ message: { replicaId: -1, isolationLevel: 1 } }]);
  });

  test.each([
    ['', 9092],
    ['mock-1', 70_000],
  ])('a broker at %j with port %i is not dialled', async (host, port) => {
    const mock = new MockBroker();
    mock.on(metadata, () => ({ clusterId: 'mock', brokers: [{ nodeId: 1, host, port }], topics: [] }));
    const source = await mock.open();
    await mock.settle(source.metadata(NEVER));
    await expect(source.offsets(1, ORDERS, 'end', NEVER)).rejects.toMatchObject(failure(/not an address/));
  });

  test('an ACL of an unknown kind is not passed over', async () => {
    const mock = new MockBroker();
    const acls = [{ principal: 'User:a', host: '*', operation: 3, permissionType: 2 }];
    mock.on(describeAcls, () => ({
      errorCode: 0,
      errorMessage: null,
      resources: [{ resourceType: 2, resourceName: 'a', patternType: 99, acls }],
    }));
    await expect(mock.settle((await mock.open()).acls(NEVER))).rejects.toMatchObject(failure(/an ACL that Flotilla does not know/));
  });
});

describe('time', () => {
  test('a silent source fails the call after request.timeout.ms', async () => {
    const mock = new MockBroker();
    mock.tamper = (response, { api }) => (api === metadata ? [] : [response]);
    await expect(metadataOf(mock, { 'request.timeout.ms': '2s' })).rejects.toMatchObject(failure(/not answered Metadata within 2000 ms/));
    expect([mock.environment.monotonicMs(), mock.openConnections]).toEqual([2_001, 0]);
  });

  test.each([
    [64 << 10, true],
    [1 << 10, false],
  ])('a response that comes in pieces of %i bytes each second gets through: %s', async (size, arrives) => {
    const mock = new MockBroker();
    mock.flotillaLevel = MIN_FEATURE_LEVEL;
    mock.on(linkCall, () => ({ errorCode: 0, errorMessage: null, answer: new Uint8Array(1 << 20) }));
    mock.delayMs = 1_000;
    mock.tamper = (bytes) => Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) => bytes.subarray(at * size, (at + 1) * size));
    const source = await mock.open({ 'request.timeout.ms': '3s' });
    const answer = await mock.settle(source.call(undefined, Uint8Array.of(1), NEVER).catch(() => undefined));
    expect(answer?.length).toBe(arrives ? 1 << 20 : undefined);
  });

  test('the next request waits for the throttle time', async () => {
    const mock = new MockBroker();
    mock.on(describeAcls, () => ({ throttleTimeMs: 45_000, errorCode: 0, errorMessage: null, resources: [] }));
    const source = await mock.open();
    for (const _ of [1, 2]) expect(await mock.settle(source.acls(NEVER))).toEqual([]);
    expect(mock.received(describeAcls).map(({ atMs }) => atMs)).toEqual([1, 45_002]);
    const waiting = source.acls(NEVER);
    waiting.catch(() => {});
    await mock.environment.time.run(10);
    source.close();
    await expect(waiting).rejects.toMatchObject({ code: 'CLOSED' });
    expect([...mock.environment.time.timers()]).toEqual([]);
  });

  test('an abort ends one call, and closing ends all', async () => {
    const mock = new MockBroker();
    mock.delayMs = 100;
    const source = await mock.open();
    await mock.settle(source.metadata(NEVER));
    const abort = new AbortController();
    const calls = Promise.allSettled([source.metadata(abort.signal), source.metadata(NEVER)]);
    await mock.environment.time.run(50);
    abort.abort();
    expect(await mock.settle(calls)).toMatchObject([{ reason: { code: 'ABORTED' } }, { value: { clusterId: 'mock' } }]);
    const last = Promise.allSettled([source.metadata(NEVER)]);
    await mock.environment.time.run(50);
    source.close();
    expect(await last).toMatchObject([{ reason: { code: 'CLOSED' } }]);
    await expect(source.metadata(NEVER)).rejects.toMatchObject({ code: 'CLOSED' });
    expect([mock.openConnections, ...mock.environment.time.timers()]).toEqual([0]);
  });
});

describe('a call for any broker', () => {
  test('goes on to the next one, and then avoids the one that failed', async () => {
    const mock = new MockBroker();
    mock.tamper = (response, _, address) => (address === 'mock-1:9092' ? undefined : [response]);
    const source = await mock.open(BOTH);
    for (const _ of [1, 2]) await mock.settle(source.metadata(NEVER));
    await mock.environment.time.run(31_000);
    await mock.settle(source.metadata(NEVER));
    expect(mock.requests.map(({ address }) => address[5]).join('')).toBe('12222');
  });

  test('stays with a broker for 30 s at most, since that may be cut off from its cluster', async () => {
    const mock = new MockBroker();
    const source = await mock.open();
    for (let round = 0; round < 5; round++) {
      await mock.settle(source.metadata(NEVER));
      await mock.environment.time.run(20_000);
    }
    expect(mock.received(metadata).map(({ address }) => address[5])).toEqual(['1', '1', '2', '2', '1']);
  });
});
