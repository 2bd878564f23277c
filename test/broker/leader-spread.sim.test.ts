/**
 * Tests leader balancing by measured load, with production brokers in virtual time. test/controller/leader-spread.test.ts tests the rules
 * themselves.
 */
import { expect, it } from 'vitest';
import { SimWorld } from './sim-world.ts';

const VALUE = new Uint8Array(800_000);

it('leaders of hot partitions on one broker are spread out without producer errors, and then stay in place', async () => {
  const settings = { 'leader.imbalance.check.interval.seconds': 1 };
  const world = await SimWorld.start({ settings });
  const { admin } = world.client;
  await world.settle(admin.createTopic({ name: 'orders', partitions: 6, replicas: 3 }));
  const leaders = async () => {
    const { topics } = await world.settle(admin.describeCluster());
    return topics.flatMap(({ partitions }) => partitions.map(({ leader, replicas }) => ({ leader, preferred: replicas[0] })));
  };
  const before = await leaders();
  const hot = [...before.keys()].filter((partition) => before[partition]?.leader === before[0]?.leader);
  expect(hot).toHaveLength(2);

  const producer = world.client.producer();
  const failures: unknown[] = [];
  const load = async (seconds: number, until: () => Promise<boolean> = async () => false) => {
    for (let at = 0; at < seconds && !(await until()); at++) {
      for (const partition of [...hot, ...hot]) {
        producer.send('orders', { value: VALUE, partition }).catch((error: unknown) => failures.push(error));
        await world.cluster.time.run(250);
      }
    }
  };
  const leadersOfHot = async () =>
    new Set((await leaders()).flatMap(({ leader }, partition) => (hot.includes(partition) ? [leader] : []))).size;

  await load(60, async () => (await leadersOfHot()) === 2);
  await load(5);
  const after = await leaders();
  expect(await leadersOfHot()).toBe(2);
  expect(after.every(({ leader, preferred }) => leader === preferred)).toBe(true);
  expect([1, 2, 3].map((broker) => after.filter(({ leader }) => leader === broker).length)).toEqual([2, 2, 2]);
  await load(10);
  expect(await leaders()).toEqual(after);
  await world.settle(producer.close());
  expect(failures).toEqual([]);
  world.assertAllUp();
  await world[Symbol.asyncDispose]();
});
