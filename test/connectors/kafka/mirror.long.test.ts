import type { GivenConfig, TestConnectOptions } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { kafkaSource } from '../../../connectors/kafka/index.ts';
import { startConnect } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { loginAs, type Other, startOther } from './servers.ts';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, CompressionTypes, ConfigResourceTypes, ResourcePatternTypes } = kafkajs;
const EACH_SECOND = {
  'refresh.topics.interval.seconds': 1,
  'sync.topic.configs.interval.seconds': 1,
  'sync.group.offsets.interval.seconds': 1,
};
const upTo = (count: number, first = 0) => Array.from({ length: count }, (_, at) => String(first + at));

async function start(other: Other, options: Partial<TestConnectOptions> = {}) {
  const kit = await startConnect({ plugins: [kafkaSource], ...options });
  const client = await kit.cluster.client();
  const config = { 'connector.class': 'kafka-source', ...other.configAt(), ...EACH_SECOND };
  return {
    ...kit,
    client,
    config,
    create: (topics: string, more: GivenConfig = {}) => kit.connect.create('c', { ...config, topics, ...more }),
    produce: (topic: string, values: readonly string[], partition = 0) =>
      other.producer.send({ topic, messages: values.map((value) => ({ value, partition })) }),
    has: (topic: string, expected: readonly string[]) => kit.until(async () => expect(await kit.values(topic)).toEqual(expected)),
    /** Returns the values that a group has yet to read here. */
    async unread(group: string, topic: string) {
      const [{ offset = Number.NaN } = {}] = (await client.admin.groups.describe(group)).offsets;
      return (await kit.cluster.records(topic)).filter((record) => record.offset >= offset).map(({ value }) => value);
    },
  };
}

describe.each(['Kafka', 'Flotilla'] as const)('from %s', (kind) => {
  const opened = new AsyncDisposableStack();
  let other: Other;
  beforeAll(async () => {
    other = await startOther(opened, kind);
  });
  afterAll(() => opened.disposeAsync());

  it("the manual's example copies keys, headers, times and partitions, in every compression", async () => {
    const { connect, client, cluster } = await start(other);
    await other.newTopic(3, { 'retention.ms': '-1' }, 'orders');
    const bytes = Buffer.from([0, 255, 10]);
    const messages = [
      { key: bytes, value: null, partition: 2, timestamp: '1000', headers: { a: [bytes, '007'] } },
      { key: null, value: '', partition: 2, timestamp: '5' },
    ];
    const codecs = [CompressionTypes.None, CompressionTypes.GZIP, CompressionTypes.Snappy, CompressionTypes.LZ4, CompressionTypes.ZSTD];
    for (const compression of codecs) await other.producer.send({ topic: 'orders', messages, compression });
    await connect.create('c', { ...exampleOf('kafka.md', 'MirrorSourceConnector'), ...other.configAt() });
    await cluster.until(async () => (await cluster.records('orders')).length === 2 * codecs.length);
    const copied = [];
    const hex = (each: Uint8Array | null) => each && Buffer.from(each).toString('hex');
    for await (const { partition, key, value, timestamp, headers } of client.consumer({ topics: ['orders'], from: 'beginning' }))
      if (copied.push([partition, hex(key), hex(value), timestamp, headers.map((each) => `${each.key}=${hex(each.value)}`)]) === 10) break;
    const expected = [
      [2, '00ff0a', null, 1_000, ['a=00ff0a', 'a=303037']],
      [2, null, '', 5, []],
    ];
    expect(copied).toEqual(codecs.flatMap(() => expected));
  });

  it('new topics, partitions and settings follow, under the alias', async () => {
    const { create, produce, has, client, until } = await start(other);
    await create('late.*', { 'replication.policy.class': 'DefaultReplicationPolicy', 'source.cluster.alias': 'east', 'tasks.max': 2 });
    await other.newTopic(1, { 'retention.ms': '123456789', 'message.timestamp.type': 'LogAppendTime' }, 'late');
    await other.newTopic(1, {}, 'late.target.back');
    await produce('late', ['a']);
    await has('east.late', ['a']);
    const settings = async () => (await client.admin.describeTopic('east.late')).configs;
    expect(await settings()).toEqual({ 'retention.ms': '123456789' });
    await other.admin.createPartitions({ topicPartitions: [{ topic: 'late', count: 2 }] });
    const configEntries = [{ name: 'retention.ms', value: '987654321' }];
    await other.admin.alterConfigs({ validateOnly: false, resources: [{ type: ConfigResourceTypes.TOPIC, name: 'late', configEntries }] });
    await until(async () => expect(await settings()).toEqual({ 'retention.ms': '987654321' }));
    await until(async () => (await client.admin.describeTopic('east.late')).partitions.length === 2);
    expect((await client.admin.listTopics()).map(({ name }) => name).filter((name) => name.includes('late'))).toEqual(['east.late']);
  });

  it('a copy keeps records as long as the defaults of the other brokers do', async () => {
    const keeping = await startOther(opened, kind, ['log.retention.ms=-1']);
    const { create, produce, has, client } = await start(keeping);
    const topic = await keeping.newTopic();
    await produce(topic, ['a']);
    await create(topic);
    await has(topic, ['a']);
    expect((await client.admin.describeTopic(topic)).configs).toEqual({ 'retention.ms': '-1' });
  });

  it('aborted and open transactions are left out, and groups get their exact places', async () => {
    const { create, has, until, unread, connect } = await start(other);
    const topic = await other.newTopic();
    const producer = other.client.producer({ transactionalId: topic, idempotent: true, maxInFlightRequests: 1 });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const begin = async (values: readonly string[]) => {
      const transaction = await producer.transaction();
      const [sent] = await transaction.send({ topic, messages: values.map((value) => ({ value })) });
      return { transaction, first: Number(sent?.baseOffset) };
    };
    await (await begin(['a', 'b'])).transaction.commit();
    await (await begin(['aborted'])).transaction.abort();
    const third = await begin(['c', 'd', 'e']);
    await third.transaction.commit();
    const open = await begin(['f']);
    const commit = (groupId: string, offset: number) =>
      other.admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: String(offset) }] });
    await commit(`${topic}-middle`, third.first + 1);
    await commit(`${topic}-end`, open.first);
    await create(topic);
    await has(topic, [...'abcde']);
    await until(async () => expect(await unread(`${topic}-middle`, topic)).toEqual(['d', 'e']));
    await until(async () => (await connect.offsets('c')).some(({ offset }) => offset?.['runs']));
    await connect.crash();
    await open.transaction.commit();
    await has(topic, [...'abcdef']);
    await until(async () => expect(await unread(`${topic}-end`, topic)).toEqual(['f']));
    await commit(`${topic}-middle`, third.first + 2);
    await until(async () => expect(await unread(`${topic}-middle`, topic)).toEqual(['e', 'f']));
  });

  it('each record comes once and in order while both sides are killed', async () => {
    const cluster = await TestCluster.start({ brokers: 3 });
    onTestFinished(() => cluster.close());
    const { create, produce, connect } = await start(other, { cluster });
    const topic = await other.newTopic(2);
    await create(topic, { 'tasks.max': 2 });
    const faults = [
      () => other.restart(),
      () => connect.crash(),
      ...[1, 2, 3].map((id) => async () => {
        cluster.powerCut(id);
        await cluster.restart(id);
      }),
      () => Promise.all([other.restart(), connect.crash()]),
    ];
    for (const [round, fault] of faults.entries()) {
      for (const partition of [0, 1]) await produce(topic, upTo(5_000, round * 5_000), partition);
      await cluster.until(async () => (await cluster.records(topic, { isolation: 'read_uncommitted' })).length > round * 10_000, '2m');
      await fault();
    }
    const valuesIn = async (at: number) =>
      (await cluster.records(topic)).flatMap(({ partition, value }) => (partition === at ? [value] : []));
    await cluster.until(async () => (await cluster.records(topic)).length >= faults.length * 10_000, '2m');
    expect([String(await valuesIn(0)), String(await valuesIn(1))]).toEqual(Array(2).fill(String(upTo(faults.length * 5_000))));
  });

  it('deleted records are passed over, a topic that is made again is appended, and an offset past the end fails the task', async () => {
    const { create, produce, has, setState, connect, until, task, losses } = await start(other);
    const topic = await other.newTopic();
    await produce(topic, ['a']);
    await create(topic);
    await has(topic, ['a']);
    await setState('STOPPED');
    await produce(topic, ['gone', 'b']);
    // kafkajs learns the topic's leader only from this call.
    await other.admin.fetchTopicOffsets(topic);
    await other.admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '2' }] });
    await setState('RUNNING');
    await has(topic, ['a', 'b']);
    await other.admin.deleteTopics({ topics: [topic] });
    await until(async () => !(await other.admin.listTopics()).includes(topic));
    await other.newTopic(1, {}, topic);
    await produce(topic, [...'cdef']);
    await has(topic, [...'abcdef']);
    const warnings = [expect.stringContaining(`deleted up to 1 records of ${topic}-0`), expect.stringContaining(`created ${topic} again`)];
    await until(async () => expect((await task())?.warnings).toEqual(warnings));
    await losses('lost 1 record and records in 1 gap');
    await setState('STOPPED');
    const partition = { cluster: 'source', topic, partition: 0 };
    await connect.ask((all, call) => all.alterOffsets('c', [{ partition, offset: { offset: 99 } }], call));
    await setState('RUNNING');
    expect(await connect.failure('c')).toContain(`ends ${topic}-0 at the offset 4, but 100 was reached before`);
  });

  it("an offset of an earlier version goes on, and another cluster's fails the task", async () => {
    const { create, produce, has, setState, connect, until } = await start(other);
    const topic = await other.newTopic();
    await produce(topic, ['a', 'b']);
    await create(topic);
    await has(topic, ['a', 'b']);
    const goOnAfter = async (offset: Record<string, string | number>) => {
      await setState('STOPPED');
      await connect.ask((all, call) => all.alterOffsets('c', [{ partition: { cluster: 'source', topic, partition: 0 }, offset }], call));
      await setState('RUNNING');
    };
    await until(async () => (await connect.offsets('c')).some(({ offset }) => offset?.['clusterId']));
    const topicId = String((await connect.offsets('c'))[0]?.offset?.['topicId']);
    // Released versions stored the id in this form. Any other would look like a topic that was created again.
    expect(topicId).toMatch(/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/);
    await goOnAfter({ offset: 0, topicId });
    await has(topic, ['a', 'b', 'b']);
    await goOnAfter({ offset: 0, topicId: 'another', clusterId: 'elsewhere' });
    expect(await connect.failure('c')).toContain(`${topic} was copied from elsewhere`);
  });

  it('a restore fails the task, although the partition has grown past the offset again', async () => {
    const { config, produce, has, connect, cluster } = await start(other);
    const sameEpoch = await other.newTopic();
    const laterEpoch = await other.newTopic();
    const setState = (name: string, state: 'STOPPED' | 'RUNNING') => connect.ask((all, call) => all.setState(name, state, call));
    for (const topic of [sameEpoch, laterEpoch]) await produce(topic, ['a']);
    const restore = await other.backUp();
    for (const topic of [sameEpoch, laterEpoch]) {
      await produce(topic, ['lost']);
      await connect.create(topic, { ...config, topics: topic });
      await has(topic, ['a', 'lost']);
      await setState(topic, 'STOPPED');
      await cluster.until(async () => (await connect.status(topic)).tasks.length === 0);
    }
    await restore();
    await produce(sameEpoch, ['b', 'c']);
    await other.restart();
    await produce(laterEpoch, ['b', 'c']);
    for (const topic of [sameEpoch, laterEpoch]) await setState(topic, 'RUNNING');
    expect(await connect.failure(sameEpoch, '1m')).toContain(`has lost records of ${sameEpoch}-0`);
    expect(await connect.failure(laterEpoch, '1m')).toContain('{"offset":0}');
    await setState(laterEpoch, 'STOPPED');
    const change = { partition: { cluster: 'source', topic: laterEpoch, partition: 0 }, offset: { offset: 0 } };
    await cluster.until(() => connect.ask((all, call) => all.alterOffsets(laterEpoch, [change], call)).then(() => true));
    await setState(laterEpoch, 'RUNNING');
    await has(laterEpoch, ['a', 'lost', 'b', 'c']);
  });

  it('a missing right is named', async () => {
    const { create, connect, config } = await start(other);
    const topic = await other.newTopic();
    const guest = { ...config, ...loginAs('guest'), topics: topic };
    expect((await connect.validate(guest)).warnings).toMatchObject([{ key: 'topics', message: expect.stringContaining('no topic') }]);
    const resource = { resourceType: AclResourceTypes.TOPIC, resourceName: topic, resourcePatternType: ResourcePatternTypes.LITERAL };
    const right = { principal: 'User:guest', host: '*', operation: AclOperationTypes.READ, permissionType: AclPermissionTypes.ALLOW };
    await other.admin.createAcls({ acl: [{ ...resource, ...right }] });
    await create(topic, guest);
    expect(await connect.failure('c')).toMatch(
      /refuses the settings of .* with TOPIC_AUTHORIZATION_FAILED.*sync\.topic\.configs\.enabled=false/,
    );
  });
});
