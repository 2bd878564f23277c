import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { offsetCommit } from '../../src/kafka/api/offset-commit.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';
import { coordinatorOf } from './group-caller.ts';

let world: SimWorld;
let caller: KafkaCaller;
/** The id of the topic `orders`. */
let topicId: string;

beforeAll(async () => {
  world = await SimWorld.start({ settings: { 'offsets.topic.num.partitions': '4' } });
  const topic = await world.createTopic('orders');
  topicId = Buffer.from(topic.topicId).toString('hex');
  caller = await KafkaCaller.connect(world, 1);
});
afterAll(() => world[Symbol.asyncDispose]());

describe('FindCoordinator', () => {
  test('finds the coordinator of the very first group in every version', async () => {
    for (let version = 0; version <= 3; version++) {
      const { errorCode, nodeId, host, port } = await caller.ask(findCoordinator, version, { key: 'billing' });
      expect([errorCode, host, port]).toEqual([0, `broker-${nodeId}`, 9000]);
    }
    for (let version = 4; version <= 6; version++) {
      const { coordinators } = await caller.ask(findCoordinator, version, { coordinatorKeys: ['billing', 'shipping'] });
      expect(coordinators.map(({ key, errorCode, host, nodeId }) => [key, errorCode, host === `broker-${nodeId}`])).toEqual([
        ['billing', 0, true],
        ['shipping', 0, true],
      ]);
    }
  });
});

describe('offsets', () => {
  test('are committed and fetched in every version', async () => {
    const coordinator = await coordinatorOf(world, 'billing');
    for (let version = 2; version <= 10; version++) {
      const topic = version < 10 ? { name: 'orders' } : { topicId };
      const partitions = [
        { partitionIndex: 0, committedOffset: version, committedLeaderEpoch: 1, committedMetadata: `v${version}` },
        { partitionIndex: 9, committedOffset: version, committedMetadata: null },
      ];
      const commit = { groupId: 'billing', generationIdOrMemberEpoch: -1, memberId: '', topics: [{ ...topic, partitions }] };
      const { topics } = await coordinator.ask(offsetCommit, version, commit);
      expect(topics).toMatchObject([{ ...topic, partitions: [{ errorCode: 0 }, { partitionIndex: 9, errorCode: 3 }] }]);
    }
    const committed = { partitionIndex: 0, committedOffset: 10, metadata: 'v10', errorCode: 0 };
    for (let version = 1; version <= 7; version++) {
      const asked = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0, 9] }] };
      const { topics, errorCode } = await coordinator.ask(offsetFetch, version, asked);
      expect(errorCode).toBe(0);
      expect(topics).toMatchObject([
        {
          name: 'orders',
          partitions: [
            { ...committed, committedLeaderEpoch: version < 5 ? -1 : 1 },
            { committedOffset: -1, errorCode: 0 },
          ],
        },
      ]);
    }
    for (let version = 8; version <= 10; version++) {
      const topic = version < 10 ? { name: 'orders' } : { topicId };
      const asked = { groupId: 'billing', topics: [{ ...topic, partitionIndexes: [0] }] };
      const { groups } = await coordinator.ask(offsetFetch, version, { groups: [asked, { groupId: 'billing', topics: null }] });
      const found = { groupId: 'billing', errorCode: 0, topics: [{ ...topic, partitions: [committed] }] };
      expect(groups).toMatchObject([found, found]);
    }
  });

  test('move back when a consumer commits an earlier offset', async () => {
    const coordinator = await coordinatorOf(world, 'rewinding');
    const commit = (committedOffset: number) => ({
      groupId: 'rewinding',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }],
    });
    await coordinator.ask(offsetCommit, 8, commit(7));
    await coordinator.ask(offsetCommit, 8, commit(3));
    const { topics } = await coordinator.ask(offsetFetch, 7, { groupId: 'rewinding', topics: null });
    expect(topics).toMatchObject([{ partitions: [{ committedOffset: 3, committedLeaderEpoch: -1, metadata: '' }] }]);
  });

  test('below 0 mean no offset, because kafkajs commits -1 and -2 to start at the end or the beginning', async () => {
    const coordinator = await coordinatorOf(world, 'beginning');
    const commit = (committedOffset: number) => ({
      groupId: 'beginning',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }],
    });
    const asked = { groupId: 'beginning', topics: [{ name: 'orders', partitionIndexes: [0] }] };
    for (const committedOffset of [-2, 7, -1]) {
      expect(await coordinator.ask(offsetCommit, 5, commit(committedOffset))).toMatchObject({
        topics: [{ partitions: [{ errorCode: 0 }] }],
      });
      const { topics } = await coordinator.ask(offsetFetch, 4, asked);
      expect(topics).toMatchObject([{ partitions: [{ committedOffset: Math.max(-1, committedOffset), errorCode: 0 }] }]);
    }
  });

  test('of unknown topics are empty when requested by name, and an error when requested by id', async () => {
    const coordinator = await coordinatorOf(world, 'billing');
    const gone = { topicId: 'f'.repeat(32), name: 'gone', partitionIndexes: [0] };
    const ask = async (version: number) => {
      const { groups } = await coordinator.ask(offsetFetch, version, { groups: [{ groupId: 'billing', topics: [gone] }] });
      return groups[0]?.topics[0]?.partitions;
    };
    expect(await ask(9)).toMatchObject([{ committedOffset: -1, errorCode: 0 }]);
    expect(await ask(10)).toMatchObject([{ committedOffset: -1, errorCode: 100 }]);
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }];
    const commit = { groupId: 'billing', generationIdOrMemberEpoch: -1, memberId: '', topics: [{ ...gone, partitions }] };
    expect(await coordinator.ask(offsetCommit, 10, commit)).toMatchObject({ topics: [{ partitions: [{ errorCode: 100 }] }] });
  });

  test('are refused by other brokers with NOT_COORDINATOR, in the format of each version', async () => {
    const { nodeId } = await caller.ask(findCoordinator, 3, { key: 'billing' });
    const other = await KafkaCaller.connect(world, nodeId === 1 ? 2 : 1);
    const topics = [{ name: 'orders', partitionIndexes: [0] }];
    expect(await other.ask(offsetFetch, 1, { groupId: 'billing', topics })).toMatchObject({
      topics: [{ partitions: [{ errorCode: 16 }] }],
    });
    expect(await other.ask(offsetFetch, 7, { groupId: 'billing', topics })).toMatchObject({ errorCode: 16 });
    expect(await other.ask(offsetFetch, 8, { groups: [{ groupId: 'billing', topics }] })).toMatchObject({ groups: [{ errorCode: 16 }] });
  });
});
