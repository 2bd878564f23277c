import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import { WireReader } from '../../src/kafka/wire/reader.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { frameOf, KafkaCaller } from './caller.ts';

let world: SimWorld;
let caller: KafkaCaller;

beforeAll(async () => {
  world = await SimWorld.start();
  await world.createTopic('orders');
  caller = await KafkaCaller.connect(world, 1);
});
afterAll(() => world[Symbol.asyncDispose]());

describe('Metadata', () => {
  test('returns the brokers and a topic with its leader in every version', async () => {
    for (let version = metadata.versions[0]; version <= metadata.versions[1]; version++) {
      const { brokers, topics } = await caller.ask(metadata, version, { topics: [{ name: 'orders' }] });
      expect(brokers.map(({ nodeId, host, port }) => `${nodeId} ${host}:${port}`).sort()).toEqual([
        '1 broker-1:9000',
        '2 broker-2:9000',
        '3 broker-3:9000',
      ]);
      expect(topics).toMatchObject([{ name: 'orders', errorCode: 0, partitions: [{ errorCode: 0, partitionIndex: 0 }] }]);
      expect([1, 2, 3]).toContain(topics[0]?.partitions[0]?.leaderId);
    }
  });

  test('returns all topics for an empty list in version 0, and for null in later versions', async () => {
    const named = async (version: number, topics: [] | null) =>
      (await caller.ask(metadata, version, { topics })).topics.map(({ name }) => name);
    expect(await named(0, [])).toEqual(['orders']);
    expect(await named(1, [])).toEqual([]);
    expect(await named(1, null)).toEqual(['orders']);
    expect(await named(12, null)).toEqual(['orders']);
  });

  test('describes a topic only once, even if it is requested twice', async () => {
    const { topics } = await caller.ask(metadata, 12, { topics: [{ name: 'orders' }, { name: 'orders' }] });
    expect(topics).toHaveLength(1);
    const byId = { name: null, topicId: topics[0]?.topicId };
    expect((await caller.ask(metadata, 12, { topics: [byId, byId] })).topics).toHaveLength(1);
  });

  test.each([null, '', 'other'])('finds a topic by its id, and ignores the name %j beside it', async (name) => {
    const topicId = (await caller.ask(metadata, 12, { topics: [{ name: 'orders' }] })).topics[0]?.topicId;
    const unknown = 'f'.repeat(32);
    const asked = [topicId, unknown].map((id) => ({ name, topicId: id }));
    expect((await caller.ask(metadata, 13, { topics: asked, allowAutoTopicCreation: true })).topics).toMatchObject([
      { name: 'orders', topicId, errorCode: 0 },
      { name: null, topicId: unknown, errorCode: 100 },
    ]);
  });

  // kafkajs treats a partition without a leader, in any topic, as a failure of the whole request.
  test.each([
    ['created', 'new', () => world.client.admin.createTopic({ name: 'new', partitions: 3 })],
    ['enlarged', 'orders', () => world.client.admin.createPartitions('orders', 4)],
  ])('shows a topic that is being %s atomically, and never reports a partition without a leader', async (_, name, change) => {
    const shown = new Set<string>();
    const look = async () => {
      for (const topics of [null, [{ name }]]) {
        const { topics: answered } = await caller.ask(metadata, 5, { topics, allowAutoTopicCreation: false });
        const partitions = answered.find((topic) => topic.name === name)?.partitions ?? [];
        shown.add(`${partitions.length} partitions, errors ${[...new Set(partitions.map(({ errorCode }) => errorCode))]}`);
      }
    };
    await look();
    let isDone = false;
    const changed = change().finally(() => {
      isDone = true;
    });
    while (!isDone) {
      await world.cluster.time.run(1);
      await look();
    }
    await changed;
    const before = name === 'new' ? '0 partitions, errors ' : '1 partitions, errors 0';
    const after = name === 'new' ? '3 partitions, errors 0' : '4 partitions, errors 0';
    expect([...shown]).toEqual([before, after]);
  });

  test('shows the changes of a large topic, whose partitions it encodes only once, in each version', async () => {
    await using own = await SimWorld.start();
    await own.settle(own.client.admin.createTopic({ name: 'large', partitions: 33, replicas: 3 }));
    const asker = await KafkaCaller.connect(own, 1);
    const shown = async (version: number) =>
      (await asker.ask(metadata, version, { topics: [{ name: 'large' }] })).topics[0]?.partitions ?? [];
    const leaders = async (version: number) => [...new Set((await shown(version)).map(({ leaderId }) => leaderId))].sort();
    for (const version of [1, 12, 1, 12]) expect(await leaders(version)).toEqual([1, 2, 3]);
    own.cluster.kill(3);
    await own.cluster.time.run(20_000);
    for (const version of [1, 12]) expect(await leaders(version)).toEqual([1, 2]);
    expect((await shown(12)).map(({ offlineReplicas }) => offlineReplicas)).toEqual(Array(33).fill([3]));
  });
});

describe('ApiVersions', () => {
  test('answers an unknown version in version 0, with the supported APIs (KIP-511)', async () => {
    const later = (correlationId: number) => frameOf(apiVersions, 99, { correlationId, clientId: 'later' }, {});
    const answer = await world.settle(caller.exchange(later));
    const { errorCode, apiKeys } = apiVersions.codecs(0).response.read(new WireReader(answer.subarray(8))) as {
      errorCode: number;
      apiKeys: object[];
    };
    expect(errorCode).toBe(35);
    expect(apiKeys).toContainEqual({ apiKey: 18, minVersion: 0, maxVersion: 5 });
  });

  test('refuses a connection that is meant for another broker or cluster (KIP-1242)', async () => {
    const client = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
    const { clusterId } = await caller.ask(metadata, 2, { topics: [] });
    const asked = async (clusterId: string | null, nodeId: number) =>
      (await caller.ask(apiVersions, 5, { ...client, clusterId, nodeId })).errorCode;
    expect(await asked(clusterId, 1)).toBe(0);
    expect(await asked(null, -1)).toBe(0);
    expect(await asked(clusterId, 2)).toBe(129);
    expect(await asked('another', 1)).toBe(129);
  });

  test('refuses a client software name with invalid characters', async () => {
    const answer = await caller.ask(apiVersions, 3, { clientSoftwareName: 'a b', clientSoftwareVersion: '1' });
    expect(answer.errorCode).toBe(42);
  });

  test('reports no minimum feature level of 0 up to version 3, because Java’s clients fail on it (KAFKA-17011)', async () => {
    const client = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
    for (const version of [3, 4]) {
      const { supportedFeatures, finalizedFeatures } = await caller.ask(apiVersions, version, client);
      expect(supportedFeatures.some(({ minVersion }) => minVersion === 0)).toBe(version === 4);
      for (const name of ['group.version', 'streams.version'])
        expect(finalizedFeatures).toContainEqual({ name, minVersionLevel: 1, maxVersionLevel: 1 });
    }
  });
});
