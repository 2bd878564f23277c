import { expect, test } from 'vitest';
import { SimWorld } from './sim-world.ts';

const KEY = 'default.replication.factor';

test('a new cluster gives topics three replicas, also during a rolling restart, and describes that default', async () => {
  await using world = await SimWorld.start();
  const { admin } = world.client;
  const replicasOf = async (name: string) => (await world.settle(admin.listTopics({ names: [name] })))[0]?.partitions[0]?.replicas.length;
  const described = async (owner: Parameters<typeof admin.describeConfigs>[0]) =>
    (await world.settle(admin.describeConfigs(owner))).configs.find(({ key }) => key === KEY);

  await world.settle(admin.createTopic({ name: 'first' }));
  expect(await replicasOf('first')).toBe(3);
  for (const owner of ['cluster', { brokerId: 1 }, { brokerId: 2 }] as const)
    expect(await described(owner)).toMatchObject({ value: '3', source: 'default' });

  await world.settle(admin.changeBrokerState(3, 'draining'));
  await world.settle(admin.createTopic({ name: 'meanwhile' }));
  expect(await replicasOf('meanwhile')).toBe(2);
  await world.settle(admin.changeBrokerState(3, 'active'));
  await world.cluster.time.run(30_000);
  expect(await replicasOf('meanwhile')).toBe(3);

  await world.settle(admin.alterBrokerConfigs(undefined, { set: { [KEY]: '1' } }));
  await world.settle(admin.createTopic({ name: 'chosen' }));
  expect(await replicasOf('chosen')).toBe(1);
  expect(await described({ brokerId: 1 })).toMatchObject({ value: '1', source: 'cluster' });
});
