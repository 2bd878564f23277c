/** What Kafka's clients learn about leader epochs once the first entries of those epochs are gone. */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, MAX_TIMESTAMP, type Partition } from '../../src/broker/partition/partition.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { listOffsets } from '../../src/kafka/api/list-offsets.ts';
import { offsetForLeaderEpoch } from '../../src/kafka/api/offset-for-leader-epoch.ts';
import { readBatchHeader, splitBatches } from '../../src/record/batch.ts';
import { SimWorld, type Topic } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { FETCH_BY_ID, TopicCaller } from './data.ts';

/** The keys of four epochs. Compaction removes all of the second, and the records on both sides of the third's start. */
const KEYS = ['abz', 'zz', 'zcz', 'z'];
const ENDS = [3, 5, 8, 9];

let world: SimWorld;
let topic: Topic;
let epochs: number[];

beforeEach(async () => {
  world = await SimWorld.start({ brokers: 4, settings: { 'log.cleaner.backoff.ms': '500' } });
  topic = await world.createTopic('prices', { 'cleanup.policy': 'compact,delete', 'retention.ms': '-1', 'segment.ms': '1000' });
  await moveTo([1, 2, 3]);
  const producer = world.client.producer();
  epochs = [];
  let timestamp = 0;
  for (const [at, keys] of KEYS.entries()) {
    if (at === KEYS.length - 1) await world.cluster.time.runUntil(() => false, 1_500);
    const leader = 1 + (at % 3);
    await lead(leader);
    for (const key of keys) await world.settle(producer.send(topic.name, { key, value: 'v', timestamp: timestamp++ }));
    epochs.push((await partitionOn(leader)).leaderEpoch);
  }
  for (const brokerId of [1, 2, 3]) {
    const { log } = await partitionOn(brokerId);
    expect(await world.cluster.time.runUntil(() => log.cleanedTo === 8, 60_000)).toBe(true);
  }
});
afterEach(() => world[Symbol.asyncDispose]());

async function partitionOn(brokerId: number): Promise<Partition> {
  const { broker } = await (world.cluster.machine(brokerId).operations as Promise<ServedOperations>);
  return broker.partitions.find(broker.partitions.topicIdOf(topic.name), 0);
}

async function moveTo(brokers: number[]): Promise<void> {
  await world.settle(world.client.admin.reassignPartitions([{ topic: topic.name, partition: 0, brokers }]));
  await world.cluster.time.runUntil(() => false, 5_000);
}

async function lead(brokerId: number): Promise<KafkaCaller> {
  await world.settle(world.client.admin.transferLeader(topic.name, 0, brokerId));
  const { replica } = await partitionOn(brokerId);
  await world.cluster.time.runUntil(() => replica.leadership.ready, 10_000);
  return KafkaCaller.connect(world, brokerId);
}

async function endsOn(brokerId: number, asked = epochs) {
  const partitions = asked.map((leaderEpoch) => ({ partition: 0, currentLeaderEpoch: -1, leaderEpoch }));
  const { topics } = await (await lead(brokerId)).ask(offsetForLeaderEpoch, 4, { topics: [{ topic: topic.name, partitions }] });
  expect(topics[0]?.partitions).toMatchObject(asked.map((leaderEpoch) => ({ errorCode: 0, leaderEpoch })));
  return topics[0]?.partitions.map(({ endOffset }) => endOffset);
}

test('the ends of epochs survive compaction, a move, deletion and a power cut, on every replica', async () => {
  for (const brokerId of [1, 2, 3]) expect(await endsOn(brokerId), 'compacted').toEqual(ENDS);
  await moveTo([2, 3, 4]);
  expect(await endsOn(4), 'moved').toEqual(ENDS);
  await world.settle(world.client.admin.deleteRecords([{ topic: topic.name, partition: 0, before: 9 }]));
  await world.cluster.time.runUntil(() => false, 5_000);
  await world.restartAll();
  await world.cluster.time.runUntil(() => false, 5_000);
  for (const brokerId of [2, 3, 4]) expect(await endsOn(brokerId), 'deleted').toEqual(ENDS);
});

test('epoch 0, which a commit without an epoch may carry, takes no consumer back, and -1 has no end', async () => {
  expect(await endsOn(1, [0, -1])).toEqual([9, -1]);
});

test('ListOffsets and fetched batches have the epoch of their offset', async () => {
  const caller = await lead(2);
  const partition = await partitionOn(2);
  const partitions = [EARLIEST_TIMESTAMP, 1, 3, MAX_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) => ({ partitionIndex: 0, timestamp }));
  const { topics } = await caller.ask(listOffsets, 7, { replicaId: -1, isolationLevel: 0, topics: [{ name: topic.name, partitions }] });
  expect(topics[0]?.partitions).toMatchObject([
    { offset: 0, leaderEpoch: epochs[0] },
    { offset: 1, leaderEpoch: epochs[0] },
    { offset: 6, leaderEpoch: epochs[2] },
    { offset: 8, leaderEpoch: epochs[3] },
    { offset: 9, leaderEpoch: partition.leaderEpoch },
  ]);

  const firstBatchFrom = async (offset: number) => {
    const { records } = await new TopicCaller(world, topic, caller).fetch(FETCH_BY_ID, offset);
    return splitBatches(Buffer.concat(records ?? [])).map((batch) => readBatchHeader(batch))[0];
  };
  expect(await firstBatchFrom(2)).toMatchObject({ baseOffset: 6, leaderEpoch: epochs[2] });
  // A mock of an open transaction, which stops readers where compaction has left a gap.
  vi.spyOn(partition, 'readableTo').mockReturnValue(5);
  expect(await firstBatchFrom(2)).toMatchObject({ baseOffset: 2, lastOffsetDelta: 2, recordCount: 0, leaderEpoch: epochs[1] });
});
