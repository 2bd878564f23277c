/** Changes of topics and settings that would lose records or keep deleted ones, although their caller has not asked for that. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { alterConfigs } from '../../src/kafka/api/alter-configs.ts';
import { createPartitions } from '../../src/kafka/api/create-partitions.ts';
import { incrementalAlterConfigs } from '../../src/kafka/api/incremental-alter-configs.ts';
import { ResourceType } from '../../src/kafka/settings.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

let world: SimWorld;
let caller: KafkaCaller;
let topics = 0;

beforeAll(async () => {
  world = await SimWorld.start({ brokers: 3 });
  caller = await KafkaCaller.connect(world, 2);
});
afterAll(() => world[Symbol.asyncDispose]());

async function createTopic(configs: Record<string, string>, partitions = 1): Promise<string> {
  const name = `topic-${topics++}`;
  await world.settle(world.client.admin.createTopic({ name, partitions, configs }));
  return name;
}

async function replace(resourceType: number, resourceName: string, settings: Record<string, string>) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
  const { responses } = await caller.ask(alterConfigs, 1, { resources: [{ resourceType, resourceName, configs }], validateOnly: false });
  return responses[0];
}

describe('AlterConfigs', () => {
  const other = { 'max.message.bytes': '2000000' };

  test.each([
    [{ 'cleanup.policy': 'compact' }],
    [{ 'cleanup.policy': '' }],
    [{ 'retention.ms': '-1' }],
    [{ 'retention.ms': '30d' }],
    [{ 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '1d' }],
    [{ 'cleanup.policy': 'compact', 'delete.retention.ms': '30d' }],
  ])('is refused if it would reset %o, and works once it names those settings', async (configs) => {
    const name = await createTopic(configs);
    const refusal = await replace(ResourceType.topic, name, other);
    expect(refusal?.errorCode).toBe(40);
    for (const [key, value] of Object.entries(configs)) expect(refusal?.errorMessage).toContain(`${key}=${value}`);
    expect((await world.settle(world.client.admin.describeTopic(name))).configs).toEqual(configs);
    expect(await replace(ResourceType.topic, name, { ...other, ...configs })).toMatchObject({ errorCode: 0 });
  });

  test.each([
    [{ 'retention.ms': '1h', 'segment.ms': '1h' }, other],
    [{ 'cleanup.policy': 'compact', 'retention.ms': '-1' }, { 'cleanup.policy': 'compact' }],
    [{ 'cleanup.policy': 'compact' }, { 'cleanup.policy': 'delete', 'retention.ms': '1h' }],
  ])('replaces %o by %o', async (configs, given) => {
    const name = await createTopic(configs);
    expect(await replace(ResourceType.topic, name, given)).toMatchObject({ errorCode: 0 });
    expect((await world.settle(world.client.admin.describeTopic(name))).configs).toEqual(given);
  });

  test("is refused if a topic would get the cluster's smaller limit", async () => {
    const name = await createTopic({ 'retention.bytes': '-1' });
    expect(await replace(ResourceType.broker, '', { 'log.retention.bytes': '1000000' })).toMatchObject({ errorCode: 0 });
    expect(await replace(ResourceType.topic, name, other)).toMatchObject({ errorCode: 40 });
    expect(await replace(ResourceType.broker, '', {})).toMatchObject({ errorCode: 0 });
  });

  test.each([
    ['3', 'log.retention.ms', '-1'],
    ['', 'log.cleanup.policy', 'compact'],
    ['', 'offsets.retention.minutes', '100000'],
  ])("is refused for the broker '%s' if it would reset %s, which an explicit deletion may do", async (id, key, value) => {
    expect(await replace(ResourceType.broker, id, { [key]: value })).toMatchObject({ errorCode: 0 });
    const refusal = await replace(ResourceType.broker, id, { 'num.partitions': '2' });
    expect(refusal).toMatchObject({ errorCode: 42, errorMessage: expect.stringContaining(`${key}=${value}`) });
    const reset = { resourceType: ResourceType.broker, resourceName: id, configs: [{ name: key, configOperation: 1, value: null }] };
    const { responses } = await caller.ask(incrementalAlterConfigs, 1, { resources: [reset], validateOnly: false });
    expect(responses).toMatchObject([{ errorCode: 0 }]);
  });
});

describe('a compacted topic', () => {
  const grow = async (name: string, count: number, assignments: { brokerIds: number[] }[] | null) =>
    (await caller.ask(createPartitions, 3, { topics: [{ name, count, assignments }], timeoutMs: 5000, validateOnly: false })).results[0];

  test.each(['compact', 'compact,delete'])('with cleanup.policy=%s grows while it is empty, and then only by force', async (policy) => {
    const { admin } = world.client;
    const name = await createTopic({ 'cleanup.policy': policy }, 2);
    expect(await grow(name, 3, null)).toMatchObject({ errorCode: 0 });
    await world.settle(world.client.send(name, { partition: 1, key: 'alice', value: 'an address' }));

    const refusal = { errorCode: 42, errorMessage: expect.stringContaining('is compacted') };
    expect([await grow(name, 4, null), await grow(name, 4, [{ brokerIds: [1, 2, 3] }])]).toMatchObject([refusal, refusal]);
    await world.refused(admin.createPartitions(name, 4), 'INVALID_REQUEST', /--force/);
    await world.settle(admin.createPartitions(name, 3));

    await world.settle(admin.createPartitions(name, 4, { force: true }));
    expect((await world.settle(admin.describeTopic(name))).partitions).toHaveLength(4);
  });
});

describe('a topic that has grown', () => {
  const compact = { set: { 'cleanup.policy': 'compact' } };

  /** Returns a topic with one record from before its growth, and one from after it. */
  async function grownTopic(options = {}): Promise<string> {
    const name = await createTopic({}, 2);
    await world.settle(world.client.send(name, { partition: 1, key: 'alice', value: 'an old address' }));
    await world.settle(world.client.admin.createPartitions(name, 3, options));
    await world.settle(world.client.send(name, { partition: 2, key: 'alice', value: null }));
    return name;
  }

  test('is compacted only once its records from before that are gone', async () => {
    const { admin } = world.client;
    const name = await grownTopic();
    await world.refused(admin.alterTopicConfigs(name, compact), 'INVALID_CONFIG', /from before it gained partitions/);
    expect(await replace(ResourceType.topic, name, compact.set)).toMatchObject({ errorCode: 40 });
    await world.refused(admin.alterBrokerConfigs(undefined, { set: { 'log.cleanup.policy': 'compact' } }), 'INVALID_CONFIG', /gained/);
    await world.settle(admin.alterTopicConfigs(name, { set: { 'retention.ms': '-1' } }));

    await world.settle(admin.deleteRecords([{ topic: name, partition: 1, before: 'end' }]));
    expect(await world.settle(admin.alterTopicConfigs(name, compact))).toMatchObject(compact.set);
  });

  test('is compacted if the growth was forced, then or later', async () => {
    const { admin } = world.client;
    const forced = await grownTopic({ force: true });
    expect(await world.settle(admin.alterTopicConfigs(forced, compact))).toMatchObject(compact.set);

    const name = await grownTopic();
    await world.settle(admin.createPartitions(name, 3));
    await world.refused(admin.alterTopicConfigs(name, compact), 'INVALID_CONFIG', /--partitions 3 --force/);
    await world.settle(admin.createPartitions(name, 3, { force: true }));
    expect(await world.settle(admin.alterTopicConfigs(name, compact))).toMatchObject(compact.set);
  });
});
