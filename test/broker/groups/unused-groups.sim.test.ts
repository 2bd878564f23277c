/** What becomes of the groups that nobody uses. */
import { expect, test } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { MAX_RECENT_GROUPS } from '../../../src/broker/operations/groups/recent-groups.ts';
import { commitOffsets } from '../../../src/coordinator/group/offsets/offsets.ts';
import type { GroupsImage } from '../../../src/coordinator/group/state/image.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { scenario } from '../../queue/limits/scene.ts';
import { SimWorld } from '../sim-world.ts';

const DAY_MS = 86_400_000;
const settings = { 'offsets.topic.num.partitions': 1, 'offsets.retention.check.interval.ms': 1_000 };

test('offsets stay while their topic has records from their time, unless their retention is set', async () => {
  await using world = await SimWorld.start({ brokers: 3, settings });
  const { admin } = world.client;
  const retentions = { forever: '-1', trimmed: '-1', 'read-to-the-start': '-1', 'a-year': '365d', deleted: '-1' };
  for (const [name, retention] of Object.entries(retentions)) {
    await world.settle(admin.createTopic({ name, partitions: 1, replicas: 1, configs: { 'retention.ms': retention } }));
    await world.settle(world.client.producer().sendBatch(name, Array(3).fill({ value: 'x' })));
    await world.settle(admin.groups.resetOffsets(name, [{ topic: name, partition: 0, offset: 1 }]));
  }
  for (const [topic, before] of Object.entries({ trimmed: 2, 'read-to-the-start': 1, 'a-year': 2 }))
    await world.settle(admin.deleteRecords([{ topic, partition: 0, before }]));
  await world.settle(admin.deleteTopic('deleted'));
  const later = async (days: number) => {
    world.cluster.time.epochMs += days * DAY_MS;
    await world.restartAll();
    await world.cluster.time.run(10_000);
    return (await world.settle(admin.groups.list())).map(({ group }) => group);
  };
  expect(await later(8)).toEqual(['a-year', 'forever', 'read-to-the-start']);
  await world.settle(admin.alterBrokerConfigs(undefined, { set: { 'offsets.retention.minutes': '10080' } }));
  expect(await later(0)).toEqual([]);
});

const orders = { brokers: 1, topics: [{ name: 'orders', partitions: 1 }] };

scenario('health covers the groups that were active last, and reports the others', orders, async ({ cluster, admin }) => {
  await admin.groups.resetOffsets('recent', [{ topic: 'orders', partition: 0, offset: 0 }]);
  const machine = cluster.world.machine(1);
  const { broker } = await machine.operations!;
  const { coordinators } = (await cluster.clock.waitedFor(machine.broker!.observe())).components!;
  const offset = { offset: 0, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false };
  const offsets = new Map([[partitionKey(broker.partitions.topicIdOf('orders') as TopicId, 0), offset]]);
  const committedAtMs = broker.environment.wallMs() - DAY_MS;
  const abandon = (image: GroupsImage, at: number) =>
    commitOffsets(image, { groupId: `old-${at}`, memberId: '', memberEpoch: 0, offsets }, committedAtMs - at).records;
  const old = Array.from({ length: MAX_RECENT_GROUPS + 2 }, (_, at) => at);
  await cluster.clock.waitedFor(
    coordinators.of('recent').run((image) => ({ records: old.flatMap((at) => abandon(image, at)), response: undefined })),
  );

  const recent = (await admin.groups.list({ recent: true })).map(({ group }) => group);
  expect(recent).toHaveLength(MAX_RECENT_GROUPS);
  expect(recent).toContain('recent');
  expect(recent).not.toContain(`old-${MAX_RECENT_GROUPS}`);
  expect(await admin.groups.list()).toHaveLength(MAX_RECENT_GROUPS + 3);
  expect(await admin.groups.lag(`old-${MAX_RECENT_GROUPS}`)).toMatchObject([{ committed: 0 }]);
  expect(await admin.flows.findings()).toContainEqual(expect.objectContaining({ kind: 'group-unused', count: 3 }));
});
