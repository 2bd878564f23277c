/** An erased record must leave every file of every broker, although nobody writes to its partition again. */
import { expect, test } from 'vitest';
import { DEFAULT_MAX_LAG_MS } from '../../src/broker/maintenance/compaction-lag.ts';
import { SimWorld, type Topic } from './sim-world.ts';

const MINUTE_MS = 60_000;
const SECRET = 'her address';
const COMPACTED = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '5000' };

function filesWith({ cluster }: SimWorld, text: string): string[] {
  return cluster.machines.flatMap(({ id, disk }) =>
    disk.files().flatMap((path) => (Buffer.from(disk.bytes(path)).includes(text) ? `${id}:${path}` : [])),
  );
}

async function erase(world: SimWorld, { name }: Topic): Promise<void> {
  await world.settle(world.client.send(name, { key: 'ada', value: SECRET }));
  await world.settle(world.client.send(name, { key: 'bob', value: 'his address' }));
  await world.settle(world.client.send(name, { key: 'ada', value: null }));
  expect(filesWith(world, SECRET)).not.toEqual([]);
}

async function read(world: SimWorld, { name }: Topic): Promise<string[]> {
  const consumer = world.client.consumer({ topics: [name], from: 'beginning', until: 'end' });
  return world.settle(Array.fromAsync(consumer, ({ offset, key, value }) => `${offset} ${key} ${value}`));
}

test('a value is gone within two minutes of its lag, and the log goes on after a restart', async () => {
  await using world = await SimWorld.start();
  const topic = await world.createTopic('people', COMPACTED);
  await erase(world, topic);
  await world.cluster.time.run(2 * MINUTE_MS);
  expect(filesWith(world, SECRET)).toEqual([]);
  await world.restartAll();
  await world.settle(world.client.send(topic.name, { key: 'cy', value: 'new' }));
  expect(await read(world, topic)).toEqual(['1 bob his address', '2 ada null', '3 cy new']);
  world.assertAllUp();
});

test('a replica that was down and missed the tombstone drops the value too', async () => {
  await using world = await SimWorld.start();
  const topic = await world.createTopic('people', COMPACTED);
  await world.settle(world.client.send(topic.name, { key: 'ada', value: SECRET }));
  const away = ((await world.leaderOf(topic)) % 3) + 1;
  await world.cluster.time.run(1_000);
  world.cluster.kill(away);
  await erase(world, topic);
  await world.cluster.time.run(MINUTE_MS);
  await world.settle(world.cluster.start(away));
  await world.cluster.time.run(2 * MINUTE_MS);
  expect(filesWith(world, SECRET)).toEqual([]);
  expect(filesWith(world, 'his address').filter((file) => file.startsWith(`${away}:`))).not.toEqual([]);
  world.assertAllUp();
});

test('without a lag, a restart does not postpone the compaction of a week-old record', async () => {
  await using world = await SimWorld.start({ brokers: 1 });
  const topic = await world.createTopic('people', { 'cleanup.policy': 'compact' });
  await erase(world, topic);
  await world.cluster.time.run(MINUTE_MS);
  expect(await read(world, topic)).toHaveLength(3);
  world.cluster.kill(1);
  world.cluster.time.epochMs += DEFAULT_MAX_LAG_MS;
  await world.settle(world.cluster.start(1));
  await world.cluster.time.run(MINUTE_MS);
  expect(await read(world, topic)).toEqual(['1 bob his address', '2 ada null']);
});

test.each([
  ['however few they are', {}, 75],
  ['and soon if the topic has a lag', { 'max.compaction.lag.ms': '5000' }, 2],
])('records that delete-records has removed leave the files, %s', async (_, configs, minutes) => {
  await using world = await SimWorld.start({ brokers: 1 });
  const topic = await world.createTopic('people', configs);
  await erase(world, topic);
  await world.settle(world.client.admin.deleteRecords([{ topic: topic.name, partition: 0, before: 1 }]));
  await world.cluster.time.run(minutes * MINUTE_MS);
  expect(filesWith(world, SECRET)).toEqual([]);
  expect(await read(world, topic)).toEqual(['1 bob his address', '2 ada null']);
});
