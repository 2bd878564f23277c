/** A small writer beside bulk work, in whole brokers whose links have a limited bandwidth. All times are virtual. */
import { expect, it } from 'vitest';
import { metrics } from '../../src/features/catalog.ts';
import { Acks } from '../../src/gen/flotilla/v1/data_pb.ts';
import { ACTIVE_MS, REPORT_MS } from '../../src/raft/liveness/small-writers.ts';
import { batch } from './batches.ts';
import { SimWorld, type Topic } from './sim-world.ts';

const BYTES_PER_MS = 20_000;
const BULK_BYTES = 200_000;
const BULK_BATCHES = 100;
/** The time that a link needs for all bulk batches. */
const TRANSFER_MS = (BULK_BATCHES * BULK_BYTES) / BYTES_PER_MS;

function limitLinks({ cluster }: SimWorld, more = {}): void {
  const hosts = cluster.machines.map(({ host }) => host);
  const directions = hosts.flatMap((from) => hosts.filter((to) => to !== from).map((to) => [from, to] as const));
  cluster.network.impose(directions, { bytesPerMs: BYTES_PER_MS, ...more });
}

async function topicLedBy(world: SimWorld, name: string, broker: number): Promise<Topic> {
  const topic = await world.createTopic(name);
  await world.settle(world.client.admin.transferLeader(name, 0, broker));
  return topic;
}

function sendBulk(world: SimWorld, { topicId }: Topic, broker: number) {
  const stream = world.produceStream(broker);
  const recordBatch = batch(1, { value: 'x'.repeat(BULK_BYTES) });
  for (let correlation = 0; correlation < BULK_BATCHES; correlation++)
    stream.send({ correlation, topicId, acks: Acks.QUORUM, recordBatch: recordBatch.slice() });
  return stream;
}

/** Returns a function that writes one record after another until `isDone`. It returns the longest write, and the time in all. */
function smallWriter(world: SimWorld, { topicId }: Topic, broker: number) {
  const stream = world.produceStream(broker);
  const { time } = world.cluster;
  return async (isDone: () => boolean | Promise<boolean>) => {
    const startMs = time.nowMs;
    let longestMs = 0;
    while (!(await isDone())) {
      const sentMs = time.nowMs;
      const [result] = await stream.produce({ topicId, acks: Acks.QUORUM, recordBatch: batch(1) });
      expect(result?.error).toBeUndefined();
      longestMs = Math.max(longestMs, time.nowMs - sentMs);
      await time.run(10);
    }
    return { longestMs, totalMs: time.nowMs - startMs };
  };
}

function after({ cluster: { time } }: SimWorld, ms: number): () => boolean {
  const untilMs = time.nowMs + ms;
  return () => time.nowMs >= untilMs;
}

async function stageCounts(world: SimWorld, broker: number): Promise<Record<string, number>> {
  const observation = await world.settle(world.cluster.machine(broker).broker!.observe());
  const samples = metrics.find(({ name }) => name === 'flotilla_stage_wait_seconds')!.read(observation);
  return Object.fromEntries(samples.map(({ labels, value }) => [labels['stage'], typeof value === 'number' ? value : value.count]));
}

it.each([1, 2])('a small writer on broker %i does not wait behind the backlog of a bulk writer on broker 1', async (broker) => {
  await using world = await SimWorld.start();
  const bulkTopic = await topicLedBy(world, 'bulk', 1);
  const write = smallWriter(world, await topicLedBy(world, 'service', broker), broker);
  // With broker 3 down, every commit needs the link that the bulk writer fills.
  world.cluster.powerCut(3);
  await write(after(world, 5_000));
  limitLinks(world);
  const bulk = sendBulk(world, bulkTopic, 1);
  const { longestMs, totalMs } = await write(() => bulk.results.length === BULK_BATCHES);
  expect(bulk.results.filter(({ error }) => error !== undefined)).toEqual([]);
  expect(longestMs).toBeLessThan(TRANSFER_MS / 8);
  expect(totalMs).toBeLessThan(TRANSFER_MS / 0.8);
});

it('a small writer does not wait behind the entries for a replica that catches up', async () => {
  await using world = await SimWorld.start();
  const bulkTopic = await topicLedBy(world, 'bulk', 1);
  const write = smallWriter(world, await topicLedBy(world, 'service', 1), 1);
  world.cluster.powerCut(2);
  const bulk = sendBulk(world, bulkTopic, 1);
  await write(after(world, 3_000));
  expect(bulk.results).toHaveLength(BULK_BATCHES);
  const leader = world.cluster.machine(1).host;
  const follower = world.cluster.machine(2).host;
  world.cluster.network.impose([[leader, follower]], { bytesPerMs: BYTES_PER_MS });
  await world.restart(2);
  const { broker } = await world.served(2);
  const copied = () => broker.partitions.get(broker.partitions.topicIdOf('bulk'), 0)?.highWatermark ?? 0;
  let longestQueueMs = 0;
  const { totalMs } = await write(() => {
    longestQueueMs = Math.max(longestQueueMs, world.cluster.network.delayMs(leader, follower));
    return copied() === BULK_BATCHES;
  });
  expect(totalMs).toBeGreaterThan(TRANSFER_MS / 2);
  expect(totalMs).toBeLessThan(TRANSFER_MS / 0.8);
  expect(longestQueueMs).toBeLessThan(TRANSFER_MS / 8);
});

it('a duplicate, which is answered at once, does not make distant replicas look near', async () => {
  await using world = await SimWorld.start();
  const bulkTopic = await topicLedBy(world, 'bulk', 1);
  const serviceTopic = await topicLedBy(world, 'service', 1);
  const write = smallWriter(world, serviceTopic, 1);
  limitLinks(world, { extraMs: () => 20 });
  await write(after(world, 2_000));
  const retrying = world.produceStream(1);
  for (let attempt = 0; attempt < 2; attempt++) {
    const recordBatch = batch(1, { producer: [1000, 0, 0] });
    const [result] = await retrying.produce({ topicId: serviceTopic.topicId, acks: Acks.QUORUM, recordBatch });
    expect(result?.error).toBeUndefined();
  }
  const bulk = sendBulk(world, bulkTopic, 1);
  const { totalMs } = await write(() => bulk.results.length === BULK_BATCHES);
  expect(totalMs).toBeLessThan(TRANSFER_MS / 0.6);
});

it('a bulk writer has no window once the small writers have left', async () => {
  await using world = await SimWorld.start();
  const bulkTopic = await topicLedBy(world, 'bulk', 1);
  await smallWriter(world, await topicLedBy(world, 'service', 2), 2)(after(world, 500));
  await world.cluster.time.run(ACTIVE_MS + REPORT_MS + 200);
  limitLinks(world);
  sendBulk(world, bulkTopic, 1);
  await world.cluster.time.run(100);
  expect((await stageCounts(world, 1))['admission_bulk']).toBe(BULK_BATCHES);
});

it('the histogram of stage waits counts a record at each stage of its way', async () => {
  await using world = await SimWorld.start();
  const topic = await topicLedBy(world, 'service', 1);
  const before = await stageCounts(world, 1);
  await world.send(topic, 'record');
  await world.readAll(topic, 1);
  await world.cluster.time.run(100);
  const counted = Object.entries(await stageCounts(world, 1)).flatMap(([stage, count]) => (count > before[stage]! ? stage : []));
  expect(counted).toEqual(['event_loop', 'admission', 'wal_queue', 'wal_write', 'replication', 'read']);
});
