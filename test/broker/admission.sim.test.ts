/** Admission in whole brokers: overload pauses clients, refuses nothing, and shows in the cluster's health. */
import { expect, it, vi } from 'vitest';
import { Acks } from '../../src/gen/flotilla/v1/data_pb.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { RaftReplica } from '../../src/raft/replica/replica.ts';
import { KafkaCaller } from '../kafka/caller.ts';
import { batch } from './batches.ts';
import { SimWorld } from './sim-world.ts';

async function limitsOf(world: SimWorld): Promise<string[]> {
  const { findings } = await world.settle(world.client.admin.clusterHealth());
  return findings.flatMap(({ kind }) => (kind.startsWith('limited-by-') ? [kind] : []));
}

it('pauses a producer while the disk is behind, instead of refusing its batches', async () => {
  await using world = await SimWorld.start({ brokers: 1 });
  const created = await world.settle(world.client.admin.createTopic({ name: 'slow', partitions: 1, replicas: 1 }));
  const topicId = Uint8Array.from(Buffer.from(created.topicId, 'hex'));
  const heal = world.cluster.machine(1).disk.slow(() => 400);
  const stream = world.produceStream(1);
  const recordBatch = batch(1, { value: 'x'.repeat(1_000_000) });
  for (let correlation = 0; correlation < 90; correlation++)
    stream.send({ correlation, topicId, acks: Acks.NONE, recordBatch: recordBatch.slice() });
  await world.cluster.time.run(2_000);
  expect(await limitsOf(world)).toEqual(['limited-by-disk']);
  heal();
  await world.cluster.time.run(3_000);
  expect(stream.results.map(({ error }) => error)).toEqual(Array(90).fill(undefined));
  expect(await limitsOf(world)).toEqual([]);
});

it('appends long Produce requests in slices and in order, while slow replication limits the broker', async () => {
  await using world = await SimWorld.start({ settings: { 'flotilla.produce.max.batches.in.flight': 20 } });
  const topic = await world.createTopic('long');
  const caller = await KafkaCaller.connect(world, await world.leaderOf(topic));
  for (const { disk } of world.cluster.machines) disk.slow(() => 50);
  const request = () => {
    const partitionData = Array.from({ length: 600 }, () => ({ index: 0, records: [batch(1)] }));
    return caller.send(produce, 9, { acks: -1, timeoutMs: 1_000, topicData: [{ name: 'long', partitionData }] });
  };
  using proposed = vi.spyOn(RaftReplica.prototype, 'propose');
  const answers = Promise.all([request(), request()]);
  expect(proposed.mock.calls.length).toBeLessThanOrEqual(40);
  await world.cluster.time.run(2_000);
  expect(await limitsOf(world)).toEqual(['limited-by-replication']);
  const results = (await world.settle(answers)).flatMap(({ responses }) => responses[0]?.partitionResponses ?? []);
  expect(results.map(({ baseOffset }) => baseOffset)).toEqual(Array.from({ length: 1_200 }, (_, at) => at));
  world.assertAllUp();
});

it.each([Acks.NONE, Acks.LEADER])('pauses a producer with acks %i while its batches are not committed', async (acks) => {
  await using world = await SimWorld.start({ settings: { 'flotilla.produce.max.batches.in.flight': 20 } });
  const topic = await world.createTopic('unreplicated');
  const leader = await world.leaderOf(topic);
  const heals = world.cluster.machines.flatMap(({ disk }, at) => (at + 1 === leader ? [] : disk.slow(() => 400)));
  const { topicId } = topic;
  const stream = world.produceStream(leader);
  for (let correlation = 0; correlation < 600; correlation++) stream.send({ correlation, topicId, acks, recordBatch: batch(1) });
  await world.cluster.time.run(300);
  expect(stream.results.length).toBeLessThanOrEqual(40);
  for (const heal of heals) heal();
  await world.cluster.time.run(5_000);
  expect(stream.results.map(({ error }) => error)).toEqual(Array(600).fill(undefined));
});

it('lets the metadata and transaction markers pass a disk that is behind', async () => {
  await using world = await SimWorld.start();
  const topic = await world.createTopic('marked');
  using proposed = vi.spyOn(RaftReplica.prototype, 'propose');
  await world.createTopic('other');
  const operations = await world.cluster.machine(await world.leaderOf(topic)).operations;
  const partition = operations?.broker.partitions.find(operations.broker.partitions.topicIdOf(topic.name), 0);
  const marker = { producerId: 1, epoch: 0, serial: 1, outcome: 'abort' } as const;
  await world.settle(Promise.resolve(partition?.writeMarker(marker, Number.POSITIVE_INFINITY)));
  const urgency = () => new Set(proposed.mock.calls.map(([{ recordCount }, isUrgent]) => `${recordCount} ${isUrgent}`));
  expect(urgency()).toEqual(new Set(['0 true', '1 true']));
  await world.send(topic, 'record');
  expect(urgency()).toContain('1 false');
});
