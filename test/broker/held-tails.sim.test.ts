/** Brokers that hold small tails in memory serve, replicate and delete them like written ones. */
import { expect, test } from 'vitest';
import { SimWorld } from './sim-world.ts';

const settings = { 'flotilla.log.tails.min.replicas': 0, 'log.retention.check.interval.ms': 1_000, 'flotilla.wal.file.bytes': '1MiB' };

test('records without a segment reach a broker that was down, survive a power cut, and expire', async () => {
  await using world = await SimWorld.start({ settings });
  const { cluster } = world;
  const topic = await world.createTopic('t', { 'retention.ms': '30000' });
  const id = Buffer.from(topic.topicId).toString('hex');
  const segments = () => cluster.machines.flatMap(({ disk }) => disk.files().filter((name) => name.includes(id) && name.endsWith('.log')));
  const pass = (ms: number) => world.settle(new Promise<void>((resolve) => cluster.client('clock').environment.after(ms, resolve)));
  const leader = await world.leaderOf(topic);
  const late = (leader % 3) + 1;
  cluster.powerCut(late);
  await world.send(topic, 'a', 'b');
  // Raft has let go of the entries by then, so the follower gets them from the tail.
  await pass(6_000);
  await world.settle(cluster.start(late));
  await pass(3_000);
  // The next record commits only if the late broker has caught up.
  cluster.powerCut(leader);
  await world.send(topic, 'c');
  await world.settle(cluster.start(leader));
  await world.restartAll();
  expect(await world.readAll(topic, 3)).toEqual(['a', 'b', 'c']);
  expect(segments()).toEqual([]);
  await pass(35_000);
  await world.send(topic, 'd');
  expect(await world.readAll(topic, 1)).toEqual(['d']);
});

test('a leader whose run in a shared file has rotted is replaced, and its broker stays up', async () => {
  await using world = await SimWorld.start({ settings: { ...settings, 'flotilla.log.tails.memory.bytes': 0 } });
  const { cluster } = world;
  const topic = await world.createTopic('t');
  const machine = cluster.machine(await world.leaderOf(topic));
  const replicaIds = () => Array.from(machine.broker?.replicas ?? [], ({ replicaId }) => replicaId);
  const before = replicaIds();
  await world.send(topic, 'a', 'b');
  await cluster.time.run(1_000);
  const files = machine.disk.files().filter((name) => name.endsWith('.tails'));
  expect(files).toHaveLength(1);
  machine.disk.corrupt(files[0] ?? '', 130, 1);
  expect(await world.readAll(topic, 2)).toEqual(['a', 'b']);
  await cluster.time.run(10_000);
  expect(replicaIds().filter((id) => !before.includes(id))).toHaveLength(1);
  world.assertAllUp();
});
