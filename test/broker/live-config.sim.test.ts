/** Checks that production brokers apply settings while they run. There is one test for each group of settings. */
import { describe, expect, it } from 'vitest';
import { batch } from './batches.ts';
import { SimWorld } from './sim-world.ts';

const KIB = 1024;

async function produce(world: SimWorld, count: number, bytes = 300): Promise<void> {
  const producer = world.client.producer();
  for (let n = 0; n < count; n++) await world.settle(producer.send('orders', { value: new Uint8Array(bytes) }));
  await world.settle(producer.close());
}

/** Returns the log start offset of a topic's partition 0 on each broker. */
const startsOf = (world: SimWorld, nextOffset: number) =>
  world.cluster.machines.map(
    ({ broker }) => [...(broker?.replicas ?? [])].find(({ log }) => log.nextOffset === nextOffset)?.log.logStartOffset,
  );

const set = (world: SimWorld, brokerId: number | undefined, configs: Readonly<Record<string, string>>) =>
  world.settle(world.client.admin.alterBrokerConfigs(brokerId, { set: configs }));

const unset = (world: SimWorld, brokerId: number | undefined, ...remove: string[]) =>
  world.settle(world.client.admin.alterBrokerConfigs(brokerId, { remove }));

/** Returns one setting as `value (source)`. */
async function get(world: SimWorld, owner: Parameters<SimWorld['client']['admin']['describeConfigs']>[0], key: string): Promise<string> {
  const { configs } = await world.settle(world.client.admin.describeConfigs(owner));
  const { value, source, sourceKey = '' } = configs.find((config) => config.key === key)!;
  return `${value} (${source}${sourceKey && `: ${sourceKey}`})`;
}

describe('changed topic defaults', () => {
  it('apply to open partitions and to new topics, and survive a restart', async () => {
    await using world = await SimWorld.start({ settings: { 'log.segment.bytes': 2_000 } });
    await world.createTopic('orders');
    await produce(world, 40);
    // The interval was five minutes when the brokers started.
    await set(world, undefined, { 'log.retention.bytes': '4000', 'log.retention.check.interval.ms': '1s' });
    await world.cluster.time.run(4_000);
    for (const start of startsOf(world, 40)) expect(start).toBeGreaterThan(20);
    await set(world, undefined, { 'message.max.bytes': '1000' });
    await world.refused(world.client.producer().send('orders', { value: new Uint8Array(1_500) }), 'MESSAGE_TOO_LARGE', /1000/);
    expect(await get(world, { topic: 'orders' }, 'max.message.bytes')).toBe('1000 (cluster: message.max.bytes)');
    await world.createTopic('later');
    await world.refused(world.client.producer().send('later', { value: new Uint8Array(1_500) }), 'MESSAGE_TOO_LARGE', /1000/);

    await world.restartAll();
    await world.refused(world.client.producer().send('orders', { value: new Uint8Array(1_500) }), 'MESSAGE_TOO_LARGE', /1000/);
    await unset(world, undefined, 'message.max.bytes');
    await world.settle(world.client.producer().send('orders', { value: new Uint8Array(1_500) }));
    expect(await get(world, { topic: 'orders' }, 'max.message.bytes')).toBe('1048588 (default: message.max.bytes)');
    expect(await get(world, { topic: 'orders' }, 'retention.ms')).toBe('168h (default: log.retention.hours)');
    expect(await get(world, { topic: 'orders' }, 'segment.bytes')).toBe('2000 (file: log.segment.bytes)');
    world.assertAllUp();
  });

  it('are overridden by a topic’s own settings', async () => {
    await using world = await SimWorld.start();
    await world.createTopic('orders', { 'max.message.bytes': '2000' });
    await set(world, undefined, { 'message.max.bytes': '1000' });
    await produce(world, 1, 1_500);
    expect(await get(world, { topic: 'orders' }, 'max.message.bytes')).toBe('2000 (topic)');
    await world.settle(world.client.admin.alterTopicConfigs('orders', { remove: ['max.message.bytes'] }));
    expect(await get(world, { topic: 'orders' }, 'max.message.bytes')).toBe('1000 (cluster: message.max.bytes)');
  });

  it('set the number of partitions and replicas of a new topic', async () => {
    await using world = await SimWorld.start();
    await set(world, undefined, { 'num.partitions': '4', 'default.replication.factor': '2' });
    const { partitions } = await world.settle(world.client.admin.createTopic({ name: 'orders' }));
    expect(partitions.map(({ replicas }) => replicas.length)).toEqual([2, 2, 2, 2]);
  });
});

describe('settings of one broker', () => {
  it('override the cluster’s settings on that broker, and can be read through any broker', async () => {
    await using world = await SimWorld.start({ settings: { 'queued.max.request.bytes': '32MiB' } });
    const key = 'queued.max.request.bytes';
    expect(await get(world, { brokerId: 2 }, key)).toBe('32MiB (file)');
    await set(world, undefined, { [key]: '16MiB' });
    await set(world, 2, { [key]: '8MiB' });
    expect(await get(world, { brokerId: 1 }, key)).toBe('16MiB (cluster)');
    expect(await get(world, { brokerId: 2 }, key)).toBe('8MiB (broker)');
    expect(await get(world, 'cluster', key)).toBe('16MiB (cluster)');
    await unset(world, undefined, key);
    expect(await get(world, { brokerId: 2 }, key)).toBe('8MiB (broker)');
    expect(await get(world, { brokerId: 3 }, key)).toBe('32MiB (file)');
    expect(await get(world, 'cluster', key)).toBe('64MiB (default)');
    expect(await get(world, { brokerId: 3 }, 'node.id')).toBe('3 (file)');
  });

  it('that conflict with its file are refused with the reason', async () => {
    await using world = await SimWorld.start();
    const { admin } = world.client;
    await world.refused(set(world, undefined, { 'broker.heartbeat.interval.ms': '4s' }), 'INVALID_CONFIG', /half of broker\.session/);
    expect((await world.settle(admin.describeConfigs({ brokerId: 1 }))).configs.filter(({ problem }) => problem)).toEqual([]);
  });

  it('cannot be read if the broker is down or unknown, and the error says why', async () => {
    await using world = await SimWorld.start();
    const { admin } = world.client;
    await world.refused(admin.describeConfigs({ brokerId: 9 }), 'INVALID_REQUEST', /no broker 9\. The brokers are 1, 2, 3/);
    await world.refused(admin.alterBrokerConfigs(9, { set: { 'num.partitions': '2' } }), 'INVALID_REQUEST', /Broker 9 does not exist/);
    await world.refused(admin.describeConfigs({ topic: 'none' }), 'UNKNOWN_TOPIC_OR_PARTITION', /no topic none/);
    world.cluster.kill(3);
    await world.cluster.time.run(6_000);
    await world.refused(admin.describeConfigs({ brokerId: 3 }), 'INVALID_REQUEST', /Broker 3 is down/);
    // The broker applies the setting when it restarts.
    await set(world, 3, { 'queued.max.request.bytes': '8MiB' });
    await world.settle(world.cluster.start(3));
    await world.settle(world.cluster.machine(3).broker!.ready(new AbortController().signal));
    expect(await get(world, { brokerId: 3 }, 'queued.max.request.bytes')).toBe('8MiB (broker)');
  });
});

describe('a change', () => {
  it('is refused as a whole if any value is invalid, and changes nothing with validateOnly', async () => {
    await using world = await SimWorld.start();
    const { admin } = world.client;
    const good = { 'num.partitions': '6' };
    const key = 'num.partitions';
    await world.refused(set(world, undefined, { ...good, 'num.partition': '6' }), 'INVALID_CONFIG', /Did you mean num\.partitions\?/);
    await world.refused(set(world, 1, { ...good, listeners: 'A://b:1' }), 'INVALID_CONFIG', /needs a restart/);
    await world.refused(set(world, 1, { ...good, 'log.roll.ms': 'soon' }), 'INVALID_CONFIG', /a duration like/);
    await world.settle(admin.alterBrokerConfigs(undefined, { set: good }, { validateOnly: true }));
    expect(await get(world, 'cluster', key)).toBe('1 (default)');
    await set(world, undefined, good);
    await set(world, undefined, good);
    expect(await get(world, 'cluster', key)).toBe('6 (cluster)');
    await unset(world, undefined, key, 'log.roll.ms');
    await unset(world, undefined, key);
    expect(await get(world, 'cluster', key)).toBe('1 (default)');
  });

  it('is refused if it conflicts with a topic’s own settings', async () => {
    await using world = await SimWorld.start();
    await world.createTopic('orders', { 'min.compaction.lag.ms': '2d', 'retention.ms': '-1' });
    const change = { 'log.cleaner.max.compaction.lag.ms': '1d' };
    await world.refused(set(world, undefined, change), 'INVALID_CONFIG', /conflicts with a setting of topic orders/);
    await world.settle(world.client.admin.alterTopicConfigs('orders', { remove: ['min.compaction.lag.ms'] }));
    await set(world, undefined, change);
    await world.refused(
      world.client.admin.alterTopicConfigs('orders', { set: { 'min.compaction.lag.ms': '2d' } }),
      'INVALID_CONFIG',
      /more than max\.compaction\.lag\.ms/,
    );
  });
});

describe('changes to broker settings at run time', () => {
  it('flotilla.scrub.interval.ms starts and stops the scrubber', async () => {
    await using world = await SimWorld.start({ settings: { 'flotilla.scrub.interval.ms': 0 } });
    await world.createTopic('orders');
    const passes = () => world.cluster.machines.map(({ broker }) => broker?.scrubber?.status.pass);
    await world.cluster.time.run(60_000);
    expect(passes()).toEqual([0, 0, 0]);
    await set(world, 2, { 'flotilla.scrub.interval.ms': '10s' });
    await world.cluster.time.run(25_000);
    const [first, second, third] = passes();
    expect([first, third]).toEqual([0, 0]);
    expect(second).toBeGreaterThan(1);
    await unset(world, 2, 'flotilla.scrub.interval.ms');
    const before = passes();
    await world.cluster.time.run(60_000);
    expect(passes()).toEqual(before);
  });

  it('broker.session.timeout.ms changes how long a broker’s session lasts', async () => {
    await using world = await SimWorld.start();
    const alive = async () =>
      (await world.settle(world.client.admin.describeCluster())).brokers.filter((broker) => broker.alive).map(({ brokerId }) => brokerId);
    await set(world, undefined, { 'broker.session.timeout.ms': '30s' });
    const { controllerId } = await world.settle(world.client.admin.describeCluster());
    const other = [1, 2, 3].find((id) => id !== controllerId)!;
    world.cluster.kill(other);
    await world.cluster.time.run(20_000);
    expect(await alive()).toContain(other);
    await set(world, undefined, { 'broker.session.timeout.ms': '3s' });
    await world.cluster.time.run(10_000);
    expect(await alive()).not.toContain(other);
  });

  it('raising flotilla.disk.free.min.bytes above the free space makes a broker give up leadership and refuse records', async () => {
    await using world = await SimWorld.start();
    const topic = await world.createTopic('orders');
    const leader = await world.leaderOf(topic);
    await set(world, leader, { 'flotilla.disk.free.min.bytes': `${2 ** 52}` });
    await world.cluster.time.run(8_000);
    expect(await world.leaderOf(topic)).not.toBe(leader);
    await produce(world, 3);
    // If every broker is below the watermark, the leader stays and has to refuse.
    await set(world, undefined, { 'flotilla.disk.free.min.bytes': `${2 ** 52}` });
    await world.cluster.time.run(3_000);
    const refused = world.client.producer({ deliveryTimeoutMs: 2_000 }).send('orders', { value: 'x' });
    await world.refused(refused, 'REQUEST_TIMED_OUT', /nearly full/);
    for (const owner of [leader, undefined]) await unset(world, owner, 'flotilla.disk.free.min.bytes');
    await produce(world, 1);
    world.assertAllUp();
  });

  it('queued.max.request.bytes changes how much an open connection may have in flight', async () => {
    await using world = await SimWorld.start();
    const topic = await world.createTopic('orders');
    const stream = world.produceStream(await world.leaderOf(topic));
    const big = () => ({ topicId: topic.topicId, recordBatch: batch(1, { value: 'x'.repeat(600 * KIB) }) });
    expect((await stream.produce(big(), big())).map(({ error }) => error)).toEqual([undefined, undefined]);
    await set(world, undefined, { 'queued.max.request.bytes': '1MiB' });
    const tooMuch = (await stream.produce(big(), big())).find(({ error }) => error !== undefined);
    expect(tooMuch?.error?.message).toMatch(/queued\.max\.request\.bytes=1048576/);
  });

  it('log.segment.delete.delay.ms is read again when deleted data is due for removal', async () => {
    await using world = await SimWorld.start({ settings: { 'log.segment.delete.delay.ms': '10s' } });
    await world.createTopic('orders');
    await produce(world, 3);
    const kept = async () => Promise.all(world.cluster.machines.map(async ({ disk }) => (await disk.list('/data/quarantine')).length));
    await world.settle(world.client.admin.deleteTopic('orders'));
    await world.cluster.time.run(5_000);
    await set(world, undefined, { 'log.segment.delete.delay.ms': '1m' });
    await world.cluster.time.run(20_000);
    expect(await world.settle(kept())).toEqual([1, 1, 1]);
    await set(world, undefined, { 'log.segment.delete.delay.ms': '1s' });
    await world.cluster.time.run(45_000);
    expect(await world.settle(kept())).toEqual([0, 0, 0]);
  });
});

describe('the throttle of replicas that catch up', () => {
  it('limits their rate, and can be lifted while they catch up', async () => {
    await using world = await SimWorld.start();
    const records = 40;
    await world.createTopic('orders');
    world.cluster.kill(3);
    await produce(world, records, 1000 * KIB);
    await set(world, undefined, { 'leader.replication.throttled.rate': '1MiB' });
    await world.settle(world.cluster.start(3));
    await world.settle(world.cluster.machine(3).broker!.ready(new AbortController().signal));
    const has = () => Math.max(0, ...[...(world.cluster.machine(3).broker?.replicas ?? [])].map(({ log }) => log.nextOffset));
    await world.cluster.time.run(2_000);
    const before = has();
    await world.cluster.time.run(10_000);
    // A record is about a MiB.
    expect(has() - before).toBeGreaterThanOrEqual(9);
    expect(has() - before).toBeLessThanOrEqual(11);
    await unset(world, undefined, 'leader.replication.throttled.rate');
    await world.cluster.time.run(3_000);
    expect(has()).toBe(records);
    world.assertAllUp();
  });
});
