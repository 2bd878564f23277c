/** Kafka's group and transaction APIs on one coordinator, with ids that differ in one part. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createTopics } from '../../src/kafka/api/create-topics.ts';
import { endTxn } from '../../src/kafka/api/end-txn.ts';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { heartbeat } from '../../src/kafka/api/heartbeat.ts';
import { initProducerId } from '../../src/kafka/api/init-producer-id.ts';
import { joinGroup } from '../../src/kafka/api/join-group.ts';
import { offsetCommit } from '../../src/kafka/api/offset-commit.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { syncGroup } from '../../src/kafka/api/sync-group.ts';
import { txnOffsetCommit } from '../../src/kafka/api/txn-offset-commit.ts';
import { NO_UUID } from '../../src/kafka/wire/primitives.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { coordinatorOf } from './group-caller.ts';

const UNKNOWN_MEMBER_ID = 25;
const FENCED_INSTANCE_ID = 82;
const UNSTABLE_OFFSET_COMMIT = 88;
/** Partition 10 of `t` and partition 0 of `t1` give the same string if they are only joined. */
const PARTITIONS = [
  ['t', 0],
  ['t', 10],
  ['t1', 0],
] as const;

let world: SimWorld;
let caller: KafkaCaller;

beforeAll(async () => {
  world = await SimWorld.start({ brokers: 1, settings: { 'offsets.topic.num.partitions': '1' } });
  caller = await coordinatorOf(world, 'any');
  const topics = ['t', 't1'].map((name) => ({ name, numPartitions: 11, replicationFactor: 1, assignments: [], configs: [] }));
  await caller.ask(createTopics, 7, { topics, timeoutMs: 5000, validateOnly: false });
  await caller.ask(findCoordinator, 3, { key: 'any', keyType: 1 });
  await world.cluster.time.run(1_000);
});
afterAll(() => world[Symbol.asyncDispose]());

const offsetOf = ([name, partitionIndex]: (typeof PARTITIONS)[number], committedOffset: number) => ({
  name,
  topicId: NO_UUID,
  partitions: [{ partitionIndex, committedOffset, committedMetadata: null }],
});

/** The offset of each of the partitions, or `unstable`. */
async function offsetsOf(groupId: string): Promise<unknown[]> {
  const topics = PARTITIONS.map(([name, partition]) => ({ name, partitionIndexes: [partition] }));
  const response = await caller.ask(offsetFetch, 7, { groupId, topics, requireStable: true });
  const partitions = response.topics.flatMap((topic) => topic.partitions);
  return partitions.map(({ errorCode, committedOffset }) => (errorCode === UNSTABLE_OFFSET_COMMIT ? 'unstable' : committedOffset));
}

test('OffsetCommit keeps an offset for each group, topic and partition', async () => {
  for (const [groupId, first] of [
    ['a', 10],
    ['b', 20],
  ] as const)
    await caller.ask(offsetCommit, 8, {
      groupId,
      memberId: '',
      generationIdOrMemberEpoch: -1,
      topics: PARTITIONS.map((partition, at) => offsetOf(partition, first + at)),
    });
  expect([await offsetsOf('a'), await offsetsOf('b')]).toEqual([
    [10, 11, 12],
    [20, 21, 22],
  ]);
});

test('TxnOffsetCommit holds back only its own group, topic and partition, until its own transaction ends', async () => {
  const begin = async (transactionalId: string, groupId: string, topic: ReturnType<typeof offsetOf>) => {
    const { producerId, producerEpoch } = await caller.ask(initProducerId, 5, { transactionalId, transactionTimeoutMs: 60_000 });
    const producer = { transactionalId, producerId, producerEpoch };
    await caller.ask(txnOffsetCommit, 5, { ...producer, groupId, topics: [topic] });
    return async (committed: boolean) => {
      await caller.ask(endTxn, 5, { ...producer, committed });
      await world.cluster.time.run(500);
    };
  };
  const both = async () => [...(await offsetsOf('c')), ...(await offsetsOf('d'))];
  const endFirst = await begin('first', 'c', offsetOf(PARTITIONS[0], 1));
  expect(await both()).toEqual(['unstable', -1, -1, -1, -1, -1]);
  const endSecond = await begin('second', 'd', offsetOf(PARTITIONS[0], 2));
  const endThird = await begin('third', 'c', offsetOf(PARTITIONS[1], 3));
  await endFirst(true);
  expect(await both()).toEqual([1, 'unstable', -1, 'unstable', -1, -1]);
  await endSecond(false);
  await endThird(true);
  expect(await both()).toEqual([1, 3, -1, -1, -1, -1]);
});

test('a static classic member fences only the member with its instance id in its group, and its id is unknown in other groups', async () => {
  const join = async (groupId: string, groupInstanceId: string) => {
    const own = await KafkaCaller.open(world, 1, 'same', {});
    const terms = { sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000, protocolType: 'test' };
    const protocols = [{ name: 'p', metadata: new Uint8Array() }];
    const { memberId, generationId } = await own.send(joinGroup, 9, { groupId, groupInstanceId, memberId: '', ...terms, protocols });
    const member = { groupId, groupInstanceId, memberId, generationId };
    await own.send(syncGroup, 3, { ...member, assignments: [] });
    return member;
  };
  const members = await world.settle(Promise.all([join('e', 'i'), join('e', 'j'), join('f', 'i')]));
  const successor = await world.settle(join('e', 'i'));
  const codes: number[] = [];
  for (const member of [...members, successor, { ...successor, groupId: 'f', groupInstanceId: null }])
    codes.push((await caller.ask(heartbeat, 4, member)).errorCode);
  expect(codes).toEqual([FENCED_INSTANCE_ID, 0, 0, 0, UNKNOWN_MEMBER_ID]);
});
