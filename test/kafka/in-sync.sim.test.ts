/** The in-sync replicas that Kafka's clients see. */
import { expect, test } from 'vitest';
import type { BrokerId } from '../../src/base/ids.ts';
import { laggingRecords } from '../../src/controller/lagging.ts';
import { describeTopicPartitions } from '../../src/kafka/api/describe-topic-partitions.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import { applyRecords } from '../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { brokerRecord, formed, imagesOf, topicRecord } from '../metadata/arbitrary.ts';
import { KafkaCaller } from './caller.ts';

/** Asks with both APIs, which must agree. */
async function inSyncAt(world: SimWorld, brokerId: number): Promise<number[]> {
  const caller = await KafkaCaller.connect(world, brokerId);
  const topics = [{ name: 'orders' }];
  const answers = [caller.send(metadata, 12, { topics }), caller.send(describeTopicPartitions, 0, { topics, responsePartitionLimit: 1 })];
  const [one, other] = (await world.settle(Promise.all(answers))).map(({ topics: [topic] }) => topic?.partitions[0]?.isrNodes ?? []);
  expect(other).toEqual(one);
  return [...one!].sort();
}

test.each(['restarts', 'was paused'])('a broker that %s is in sync only once it has caught up, whichever broker is asked', async (how) => {
  await using world = await SimWorld.start({ settings: { 'leader.replication.throttled.rate': '1MiB' } });
  const { cluster } = world;
  const topic = await world.createTopic('orders');
  const leader = await world.leaderOf(topic);
  const { controllerId } = await world.settle(world.client.admin.describeCluster());
  const late = [1, 2, 3].find((id) => id !== leader && id !== controllerId)!;
  const others = [1, 2, 3].filter((id) => id !== late);
  if (how === 'restarts') cluster.kill(late);
  else cluster.pause(late, 8_000);
  await cluster.time.run(5_000);
  await world.send(topic, ...Array.from({ length: 36 }, () => 'x'.repeat(500_000)));
  await cluster.time.run(3_000);
  if (how === 'restarts') await world.settle(cluster.start(late));
  for (let step = 0; step < 10; step++) {
    await cluster.time.run(400);
    for (const id of others) expect(await inSyncAt(world, id)).toEqual(others);
  }
  expect((await world.settle(world.client.admin.describeCluster())).brokers.every(({ alive }) => alive)).toBe(true);
  await cluster.time.run(25_000);
  for (const id of [1, 2, 3]) expect(await inSyncAt(world, id)).toEqual([1, 2, 3]);
});

test('a follower that only its leader cannot reach falls out and returns, and a healthy partition writes no metadata', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const controller = (await world.settle(world.client.admin.describeCluster())).controllerId!;
  const [leader, cut] = [1, 2, 3].filter((id) => id !== controller) as [number, number];
  const topic = await world.createTopic('orders');
  await world.settle(world.client.admin.alterBrokerConfigs(undefined, { set: { 'auto.leader.rebalance.enable': 'false' } }));
  await world.settle(world.client.admin.transferLeader('orders', 0, leader));
  await cluster.time.run(2_000);
  const { metadata: view } = (await cluster.machine(controller).operations!).broker;
  await world.send(topic, 'first');
  const { index } = view.image;
  await cluster.time.run(12_000);
  expect(view.image.index).toBe(index);

  cluster.network.block(`broker-${leader}`, `broker-${cut}`);
  cluster.network.block(`broker-${cut}`, `broker-${leader}`);
  await cluster.time.run(6_000);
  expect(await inSyncAt(world, cut)).toEqual([controller, leader].sort());
  cluster.network.heal();
  await cluster.time.run(8_000);
  expect(await inSyncAt(world, cut)).toEqual([1, 2, 3]);
});

test('the metadata marks a restarted broker from level 9, and takes reports only from the current leader', () => {
  const marked = (level: number, ...records: MetadataRecord[]) => {
    const empty = imagesOf([[{ type: 'featureLevel', level }, ...formed.slice(1)]]).at(-1)!;
    const topic = topicRecord(empty, 1, [[0, 1, 2], [0, 1], [2]]);
    const { topicId } = topic;
    const led = { type: 'partitionLeader', topicId, partition: 0, leader: 1 as BrokerId, leaderEpoch: 4 } as const;
    const { image } = applyRecords(empty, 2, [topic, led, ...records]);
    return { image, topicId, lists: image.topics.get(topicId)?.partitions.map(({ lagging = [] }) => lagging) };
  };
  expect(marked(9, brokerRecord(3, 2)).lists).toEqual([[3], [], []]);
  expect(marked(9, brokerRecord(3, 1)).lists).toEqual([[], [], []]);
  expect(marked(8, brokerRecord(3, 2)).lists).toEqual([[], [], []]);

  const cleared = ({ image, topicId }: ReturnType<typeof marked>, brokerId: number, leaderEpoch: number) => {
    const lagging = [{ topicId, partition: 0, leaderEpoch, brokers: [] }];
    return laggingRecords(image, { brokerId: brokerId as BrokerId, incarnation: 1, committed: [], failed: [], lagging }).length > 0;
  };
  const restarted = marked(9, brokerRecord(3, 2));
  expect([cleared(restarted, 1, 4), cleared(restarted, 1, 3), cleared(restarted, 2, 4)]).toEqual([true, false, false]);
  expect(cleared(marked(9, { type: 'fenceBroker', brokerId: 3 as BrokerId }), 1, 4)).toBe(false);
});
