/** Tests what clients can and cannot do to the topics that hold the cluster's own state. */

import { create } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { operate } from '../../../src/broker/operations/cluster/cluster.ts';
import { alterResources, replaceResources } from '../../../src/broker/operations/configs/config-resources.ts';
import { autoCreateTopics } from '../../../src/broker/operations/topics/auto-create.ts';
import { createPartitions, createTopics } from '../../../src/broker/operations/topics/create-topics.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import { Admin, DeleteTopicRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { hostOf } from '../../../src/testing/world/cluster.ts';
import { anonymousCall, recordSchema, requestRegistry } from '../schemas/registry-requests.ts';
import { SimWorld } from '../sim-world.ts';

const SCHEMAS = '_schemas';
const OFFSETS = '__consumer_offsets';
const ON_PURPOSE = /internal topic.*config set cluster flotilla.unprotected.topics=_schemas` first/;
const COMPACTED = { name: SCHEMAS, partitions: 1, configs: { 'cleanup.policy': 'compact' } };
const SMALL = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };

async function start(settings = {}, brokers = 1) {
  const world = await SimWorld.start({ brokers, settings: { ...SMALL, ...settings } });
  const { admin } = world.client;
  const served = () => world.settle(world.cluster.machine(1).operations as Promise<ServedOperations>);
  const ask = (method: string, url: string, body?: object) => world.settle(requestRegistry(world.cluster, 1, method, url, body));
  const register = async (name: string, subject = name) => (await ask('POST', `/subjects/${subject}/versions`, recordSchema(name))).body.id;
  const protect = async (isOn: boolean) => {
    const key = 'flotilla.unprotected.topics';
    await world.settle(admin.alterBrokerConfigs(undefined, isOn ? { remove: [key] } : { set: { [key]: SCHEMAS } }));
    await world.cluster.time.run(100);
  };
  const findings = async () =>
    (await world.settle(admin.clusterHealth())).findings.map(({ kind, named }) => `${kind}: ${named.join('; ')}`);
  /** Writes a schema as another registry would. */
  const copy = (subject: string, id: number) => {
    const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 });
    const value = JSON.stringify({ subject, version: 1, id, ...recordSchema(subject), deleted: false });
    return world.client.producer().send(SCHEMAS, { key, value });
  };
  return { world, admin, served, ask, register, protect, findings, copy, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}

test('nothing that would break _schemas gets through, and each refusal says how to do it on purpose', async () => {
  await using rig = await start({}, 3);
  const { world, admin } = rig;
  await rig.register('A');
  await world.refused(admin.deleteTopic(SCHEMAS), 'INVALID_TOPIC_EXCEPTION', ON_PURPOSE);
  await world.refused(admin.deleteRecords([{ topic: SCHEMAS, partition: 0, before: 'end' }]), 'INVALID_TOPIC_EXCEPTION', ON_PURPOSE);
  await world.refused(admin.createPartitions(SCHEMAS, 2), 'INVALID_TOPIC_EXCEPTION', ON_PURPOSE);
  await world.refused(rig.copy('B', 1), 'INVALID_TOPIC_EXCEPTION', /Clients cannot write to it/);
  for (const set of [
    { 'cleanup.policy': 'delete' },
    { 'cleanup.policy': 'compact,delete' },
    { 'max.message.bytes': '100' },
    { 'message.timestamp.before.max.ms': '0' },
    { 'message.timestamp.after.max.ms': '0' },
  ])
    await world.refused(admin.alterTopicConfigs(SCHEMAS, { set }), 'INVALID_CONFIG', ON_PURPOSE);
  await world.refused(admin.alterTopicConfigs(SCHEMAS, { remove: ['cleanup.policy'] }), 'INVALID_CONFIG', /cleanup.policy=compact/);
  await world.settle(admin.alterTopicConfigs(SCHEMAS, { set: { 'segment.ms': '1h', 'retention.ms': '1' } }));

  for (const broker of [1, 2, 3]) {
    const request = create(DeleteTopicRequestSchema, { name: SCHEMAS, forwarded: true });
    const channel = world.connect(`${hostOf(broker)}:9000`);
    const { error } = await world.settle(channel.unary(Admin.method.deleteTopic, request, { timeoutMs: 5_000 }));
    channel.close();
    expect(error?.message).toMatch(ON_PURPOSE);
  }
  expect([await rig.register('A'), await rig.register('B'), await rig.findings()]).toEqual([1, 2, []]);
});

test("the operations of Kafka's protocol are refused too", async () => {
  await using rig = await start({ 'auto.create.topics.enable': 'true' });
  const { world } = rig;
  const served = await rig.served();
  const now = { validateOnly: false };
  const codeOf = async (outcomes: Promise<readonly { readonly error?: { readonly code: string } | undefined }[]>) =>
    (await world.settle(outcomes))[0]?.error?.code;
  const placed = { name: SCHEMAS, partitions: -1, replicas: -1, assignments: [{ partition: 0, brokers: [1] }], configs: [] };
  expect(await codeOf(autoCreateTopics(served, anonymousCall, [SCHEMAS]))).toMatch(/INVALID_(CONFIG|PARTITIONS)/);
  expect(await codeOf(createTopics(served, anonymousCall, [placed], now))).toBe('INVALID_CONFIG');
  await rig.register('A');
  expect(await codeOf(createTopics(served, anonymousCall, [placed], now))).toBe('TOPIC_ALREADY_EXISTS');
  expect(await codeOf(createPartitions(served, anonymousCall, [{ name: SCHEMAS, count: 2, assignments: [[1]] }], now))).toMatch(
    /INVALID_TOPIC/,
  );
  const topic = { type: 'topic', name: SCHEMAS } as const;
  const changes = [{ key: 'cleanup.policy', operation: 'append', value: 'delete' }] as const;
  expect(await codeOf(alterResources(served, anonymousCall, [{ ...topic, changes }], now))).toBe('INVALID_CONFIG');
  expect(await codeOf(replaceResources(served, anonymousCall, [{ ...topic, configs: [] }], now))).toBe('INVALID_CONFIG');
});

test.each([OFFSETS, '__transaction_state'])('%s cannot be made, purged, compacted or made to expire, even unprotected', async (name) => {
  await using rig = await start({ 'flotilla.unprotected.topics': name, 'log.retention.bytes': 1 });
  const { world, admin } = rig;
  const served = await rig.served();
  const placed = {
    type: 'placeTopic',
    name,
    topicId: 'ab'.repeat(16) as TopicId,
    configs: {},
    partitions: [[served.broker.config.nodeId]],
  } as const;
  await world.refused(operate(served, anonymousCall, placed, { validateOnly: false }), 'INVALID_TOPIC_EXCEPTION', /first needed/);
  await world.settle((name === OFFSETS ? served.groups : served.transactions).findCoordinator('a', anonymousCall));
  await world.refused(
    admin.deleteRecords([{ topic: name, partition: 0, before: 'end' }]),
    'INVALID_TOPIC_EXCEPTION',
    /Use flotilla (group|txn)/,
  );
  for (const set of [
    { 'cleanup.policy': 'compact' },
    { 'retention.ms': '1' },
    { 'retention.bytes': '1' },
    { 'retention.topic.bytes': '1' },
  ])
    await world.refused(admin.alterTopicConfigs(name, { set }), 'INVALID_CONFIG', /It needs/);
  const { partitions } = served.broker;
  expect(partitions.find(partitions.topicIdOf(name), 0).retention).toMatchObject({ retentionMs: -1, retentionBytes: -1 });
});

test("a copy of another registry's topic is taken until this registry stores a schema, whatever the cluster's defaults", async () => {
  await using rig = await start({ 'message.max.bytes': 100, 'log.message.timestamp.before.max.ms': 0 });
  const { world, admin } = rig;
  await world.refused(admin.createTopic({ ...COMPACTED, partitions: 3 }), 'INVALID_PARTITIONS', /must be 1/);
  await world.refused(admin.createTopic({ ...COMPACTED, configs: {} }), 'INVALID_CONFIG', /Create it with cleanup.policy=compact\./);
  await world.settle(admin.createTopic(COMPACTED));
  await world.settle(rig.copy('A', 100_001));
  await rig.ask('PUT', '/mode', { mode: 'READWRITE' });
  await world.settle(rig.copy('B', 100_002));
  expect(await rig.register('C')).toBe(100_003);
  await world.refused(rig.copy('D', 100_004), 'INVALID_TOPIC_EXCEPTION', /Clients cannot write/);
  const { configs } = await world.settle(admin.describeConfigs({ topic: SCHEMAS }));
  expect(configs.find(({ key }) => key === 'max.message.bytes')?.value).not.toBe('100');
});

test('with the registry off, _schemas is an ordinary topic', async () => {
  await using rig = await start({ 'flotilla.schema.registry': 'off' });
  const { world, admin } = rig;
  await world.settle(admin.createTopic({ name: SCHEMAS, partitions: 2 }));
  await world.settle(rig.copy('A', 1));
  await world.settle(admin.createPartitions(SCHEMAS, 3, { force: true }));
  expect(await rig.findings()).toEqual([]);
  await world.settle(admin.deleteTopic(SCHEMAS));
});

test('no id is given out again after the topic is deleted on purpose, not even a copied one of a topic that has grown', async () => {
  await using rig = await start();
  const { world, admin } = rig;
  expect([await rig.register('A'), await rig.register('B', ':.eu:B')]).toEqual([1, 1]);
  await rig.protect(false);
  await world.settle(rig.copy('C', 70));
  await world.settle(admin.createPartitions(SCHEMAS, 2, { force: true }));
  expect(await rig.findings()).toEqual([
    'internal-topic-damaged: _schemas has 2 partitions instead of 1',
    'internal-topic-unprotected: _schemas',
  ]);
  await world.settle(admin.deleteTopic(SCHEMAS));
  await rig.protect(true);
  await world.restartAll();
  expect([await rig.register('D'), await rig.register('E', ':.eu:E'), await rig.register('F', ':.us:F')]).toEqual([71, 2, 1]);
  expect(await rig.findings()).toEqual([]);
});

test('after a purge on purpose the schemas are gone at once, their ids stay used, and health says so', async () => {
  await using rig = await start();
  const { world, admin } = rig;
  await world.settle(admin.createTopic(COMPACTED));
  await world.settle(rig.copy('A', 500));
  expect((await rig.ask('GET', '/subjects')).body).toEqual(['A']);
  await rig.protect(false);
  await world.settle(admin.deleteRecords([{ topic: SCHEMAS, partition: 0, before: 'end' }]));
  await rig.protect(true);
  expect([(await rig.ask('GET', '/subjects')).body, await rig.register('B')]).toEqual([[], 501]);
  expect(await rig.findings()).toEqual(['schemas-lost: the records of _schemas before offset 1 were deleted']);
});

test('health names wrong settings and ids with two schemas, and the settings can be mended with the protection on', async () => {
  await using rig = await start();
  const { world, admin } = rig;
  await rig.protect(false);
  await world.settle(admin.createTopic({ name: SCHEMAS, partitions: 1, configs: { 'retention.ms': '7d', 'max.message.bytes': '999' } }));
  for (const subject of ['A', 'B']) await world.settle(rig.copy(subject, 1));
  await rig.protect(true);
  await rig.ask('GET', '/subjects');
  expect(await rig.findings()).toEqual([
    'internal-topic-damaged: _schemas needs cleanup.policy=compact, retention.ms=-1, max.message.bytes=2147483647',
    'schemas-lost: the id 1 of the context . names different schemas',
  ]);
  await world.refused(admin.alterTopicConfigs(SCHEMAS, { set: { 'retention.ms': '1' } }), 'INVALID_CONFIG', /retention.ms=-1/);
  await world.settle(admin.alterTopicConfigs(SCHEMAS, { set: { 'cleanup.policy': 'compact' } }));
  await world.settle(admin.alterTopicConfigs(SCHEMAS, { remove: ['max.message.bytes'] }));
  expect(await rig.findings()).toHaveLength(1);
});

test('compaction after a permanent delete loses no id, and is not taken for damage', async () => {
  await using rig = await start({ 'log.cleaner.backoff.ms': 100 });
  const { world, admin } = rig;
  await rig.register('A');
  const set = { 'segment.ms': '100', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' };
  await world.settle(admin.alterTopicConfigs(SCHEMAS, { set }));
  for (const query of ['', '?permanent=true']) await rig.ask('DELETE', `/subjects/A${query}`);
  for (const compatibility of ['FULL', 'NONE', 'FULL']) {
    await world.cluster.time.run(5_000);
    await rig.ask('PUT', '/config', { compatibility });
  }
  const consumer = world.client.consumer({ topics: [SCHEMAS], from: 'beginning' });
  expect((await world.take(consumer, 1))[0]?.offset).toBeGreaterThan(0);
  await world.settle(consumer.close());
  await world.restartAll();
  expect([await rig.register('B'), await rig.findings()]).toEqual([2, []]);
});
