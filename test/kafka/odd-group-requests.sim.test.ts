/** Sends well-formed requests with values that no client should send. Brokers must survive them, and other clients must not be affected. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ErrorCodes } from '../../src/base/errors.ts';
import { writeAssignment } from '../../src/coordinator/group/classic/consumer-protocol.ts';
import { consumerGroupHeartbeat } from '../../src/kafka/api/consumer-group-heartbeat.ts';
import { joinGroup } from '../../src/kafka/api/join-group.ts';
import { syncGroup } from '../../src/kafka/api/sync-group.ts';
import { SimWorld } from '../broker/sim-world.ts';
import type { KafkaCaller } from './caller.ts';
import { coordinatorOf } from './group-caller.ts';

const groupId = 'billing';
const classic = {
  groupId,
  memberId: '',
  sessionTimeoutMs: 10_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.from('\0\0\0\0\0\x01\0\x06orders') }],
};
const consumer = {
  groupId,
  memberId: 'a',
  memberEpoch: 0,
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: 10_000,
  subscribedTopicNames: ['orders'],
  serverAssignor: null,
  topicPartitions: [],
};

let world: SimWorld;
let caller: KafkaCaller;

beforeEach(async () => {
  world = await SimWorld.start({ settings: { 'offsets.topic.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 } });
  await world.createTopic('orders');
  caller = await coordinatorOf(world, groupId);
});

afterEach(async () => {
  expect(world.cluster.failures).toEqual([]);
  await world[Symbol.asyncDispose]();
});

test('a negative rebalance timeout is refused', async () => {
  const { errorCode } = await caller.ask(consumerGroupHeartbeat, 1, { ...consumer, rebalanceTimeoutMs: -2 });
  expect(errorCode).toBe(ErrorCodes.INVALID_REQUEST.code);
});

test.each([-1, 7])('a group changes its protocol even if its leader assigned the nonexistent partition %i', async (partition) => {
  const { memberId, generationId } = await caller.ask(joinGroup, 3, classic);
  const assignment = writeAssignment(0, [{ topic: 'orders', partitions: [0, partition] }]);
  await caller.ask(syncGroup, 3, { groupId, memberId, generationId, assignments: [{ memberId, assignment }] });
  expect((await caller.ask(consumerGroupHeartbeat, 1, consumer)).errorCode).toBe(0);
});

test('a member with thousands of protocols is refused', async () => {
  const protocols = Array.from({ length: 30_000 }, (_, at) => ({ name: `${at}`, metadata: new Uint8Array() }));
  expect((await caller.ask(joinGroup, 3, { ...classic, protocols })).errorCode).toBe(ErrorCodes.INCONSISTENT_GROUP_PROTOCOL.code);
});

test.each([
  ['instance id', { groupInstanceId: 'x'.repeat(32_767) }],
  ['protocol type', { protocolType: 'x'.repeat(40_000) }],
  ['protocol name', { protocols: [{ name: 'x'.repeat(40_000), metadata: new Uint8Array() }] }],
])('a member whose %s would not fit into the responses of older versions is refused', async (_, odd) => {
  const { errorCode } = await caller.ask(joinGroup, 9, { ...classic, groupInstanceId: 'one', ...odd });
  expect(errorCode).toBe(ErrorCodes.INVALID_REQUEST.code);
});
