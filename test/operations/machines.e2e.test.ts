/** Simulated clusters whose brokers share machines. */
import { expect, test } from 'vitest';
import { OFFSETS_TOPIC } from '../../src/base/internal-topics.ts';
import { SimWorld } from '../broker/sim-world.ts';

const settings = { 'offsets.topic.num.partitions': 2, 'broker.replace.after.ms': 1_000 };

function start(machines: readonly string[]): Promise<SimWorld> {
  const settingsOf = (id: number) => ({ 'broker.machine': machines[id - 1] ?? '', 'broker.rack': '' });
  return SimWorld.start({ brokers: machines.length, settings, settingsOf });
}

/** Returns the machines of each partition's replicas. */
async function machinesOf(world: SimWorld, topic: string): Promise<string[] | undefined> {
  const { brokers, topics } = await world.settle(world.client.admin.describeCluster());
  const machineOf = (id: number) => brokers.find(({ brokerId }) => brokerId === id)?.machine;
  return topics.find(({ name }) => name === topic)?.partitions.map(({ replicas }) => replicas.map(machineOf).sort().join(''));
}

test('three machines with two processes each keep all records and stay writable when one machine fails', async () => {
  await using world = await start([...'abcabc']);
  const { admin } = world.client;
  await world.settle(admin.createTopic({ name: 'orders', partitions: 6, replicas: 3 }));
  const producer = world.client.producer();
  const sendToAll = (value: string) =>
    world.settle(Promise.all([0, 1, 2, 3, 4, 5].map((partition) => producer.send('orders', { value, partition }))));
  await sendToAll('before');

  for (const id of [1, 4]) world.cluster.powerCut(id);
  await sendToAll('after');
  // Wait long enough for the machine to be considered lost.
  await world.cluster.time.run(6_000);
  expect(await machinesOf(world, 'orders')).toEqual(Array(6).fill('abc'));
  expect(await world.settle(admin.listReassignments())).toEqual([]);
  await world.refused(admin.createTopic({ name: 'more', replicas: 4 }), 'INVALID_REPLICATION_FACTOR', /there are 2 live machines/);
  await world.settle(admin.createTopic({ name: 'more', replicas: 3 }));
  expect(await machinesOf(world, 'more')).toEqual(['abc']);
  await world.refused(admin.changeMachineState('B', 'draining'), 'INELIGIBLE_REPLICA', /Without machine b, /);
  await world.settle(admin.groups.resetOffsets('readers', [{ topic: 'orders', partition: 0, offset: 0 }]));
  expect(await machinesOf(world, OFFSETS_TOPIC)).toEqual(['bc', 'bc']);

  const values = await world.readAll({ name: 'orders', topicId: new Uint8Array() }, 12);
  expect(values.sort()).toEqual([...Array(6).fill('after'), ...Array(6).fill('before')]);
  await world.settle(producer.close());
  expect(world.cluster.failures).toEqual([]);
});

test('a single machine keeps one replica of the offsets, and health warns if controllers share a machine once there are more', async () => {
  const machines = [...'aaaa'];
  await using world = await start(machines);
  const { admin } = world.client;
  await world.settle(admin.createTopic({ name: 'orders' }));
  await world.settle(admin.groups.resetOffsets('readers', [{ topic: 'orders', partition: 0, offset: 0 }]));
  expect([await machinesOf(world, 'orders'), await machinesOf(world, OFFSETS_TOPIC)]).toEqual([['a'], ['a', 'a']]);
  expect(await world.settle(admin.clusterHealth())).toMatchObject({ status: 'healthy' });

  for (const id of [3, 4]) {
    machines[id - 1] = `m${id}`;
    world.cluster.kill(id);
    await world.settle(world.cluster.start(id));
  }
  await world.cluster.time.run(2_000);
  const { findings } = await world.settle(admin.clusterHealth());
  expect(findings.filter(({ severity }) => severity !== 'notice')).toMatchObject([
    { kind: 'controllers-on-one-machine', remedy: 'Run `flotilla controller add 4 --wait`, then `flotilla controller remove 2`.' },
  ]);
  await world.settle(admin.changeControllers({ add: [4] }));
  await world.settle(admin.changeControllers({ remove: [2] }));
  await world.cluster.time.run(2_000);
  expect(await world.settle(admin.clusterHealth())).toMatchObject({ status: 'healthy' });
});
