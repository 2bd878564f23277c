/** Requests and responses with entries that differ in one part, and one client that asks on two listeners. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import type { BrokerId } from '../../src/base/ids.ts';
import { NotLeaderError } from '../../src/broker/partition/not-leader.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { alterClientQuotas } from '../../src/kafka/api/alter-client-quotas.ts';
import { createAcls } from '../../src/kafka/api/create-acls.ts';
import { createTopics } from '../../src/kafka/api/create-topics.ts';
import { deleteTopics } from '../../src/kafka/api/delete-topics.ts';
import { describeAcls } from '../../src/kafka/api/describe-acls.ts';
import { describeClientQuotas } from '../../src/kafka/api/describe-client-quotas.ts';
import { describeCluster } from '../../src/kafka/api/describe-cluster.ts';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import type { KafkaCall } from '../../src/kafka/api.ts';
import { kafkaError } from '../../src/kafka/errors.ts';
import { NamedLeaders } from '../../src/kafka/leaders.ts';
import { NO_UUID } from '../../src/kafka/wire/primitives.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

let world: SimWorld;
let caller: KafkaCaller;

beforeAll(async () => {
  world = await SimWorld.start({
    brokers: 1,
    settings: { 'authorizer.class.name': 'StandardAuthorizer', 'super.users': 'User:ANONYMOUS' },
  });
  caller = await KafkaCaller.connect(world, 1);
});
afterAll(() => world[Symbol.asyncDispose]());

test('DescribeAcls lists resources apart that differ only in their type, pattern type or name', async () => {
  const orders = { resourceType: 2, resourceName: 'orders', patternType: 3 };
  const resources = [orders, { ...orders, resourceType: 3 }, { ...orders, patternType: 4 }, { ...orders, resourceName: 'refunds' }];
  const entryOf = (at: number) => ({ principal: `User:${at}`, host: '*', operation: 3, permissionType: 3 });
  const creations = resources.map((resource, at) => ({ ...resource, resourcePatternType: resource.patternType, ...entryOf(at) }));
  await caller.ask(createAcls, 3, { creations });
  const described = await caller.ask(describeAcls, 3, {
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 1,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  });
  expect(new Set(described.resources)).toEqual(new Set(resources.map((resource, at) => ({ ...resource, acls: [entryOf(at)] }))));
});

test('DeleteTopics deletes several topics by name and several by id in one request', async () => {
  const topics = ['a', 'b', 'c', 'd'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }));
  const made = await caller.ask(createTopics, 7, { topics, timeoutMs: 5000, validateOnly: false });
  const asked = made.topics.map(({ name, topicId }, at) => (at % 2 === 0 ? { name, topicId: NO_UUID } : { name: null, topicId }));
  const { responses } = await caller.ask(deleteTopics, 6, { topics: asked, timeoutMs: 5000 });
  expect(responses).toMatchObject(topics.map(({ name }) => ({ name, errorCode: 0 })));
});

test('a quota entity is the same in any order of its parts, and another one if a part differs', async () => {
  const alter = async (...entities: readonly Record<string, string | null>[]) => {
    const entries = entities.map((entity, at) => ({
      entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
      ops: [{ key: 'producer_byte_rate', value: 1000 + at, remove: false }],
    }));
    return (await caller.ask(alterClientQuotas, 1, { entries, validateOnly: false })).entries.map(({ errorCode }) => errorCode);
  };
  expect(await alter({ user: 'a', 'client-id': 'c' }, { 'client-id': 'c', user: 'a' })).toEqual([42, 42]);
  const others = [{}, { user: 'b' }, { 'client-id': 'd' }, { user: null }, { 'client-id': null }];
  expect(await alter(...others.map((other) => ({ 'client-id': 'c', user: 'a', ...other })))).toEqual([0, 0, 0, 0, 0]);
  const { entries } = await caller.ask(describeClientQuotas, 1, { components: [], strict: false });
  const stored = entries?.map(({ entity, values }) => `${entity.map(({ entityName }) => `${entityName}`).join('+')} ${values[0]?.value}`);
  expect(stored?.sort()).toEqual(['a+c 1000', 'a+d 1002', 'a+null 1004', 'b+c 1001', 'null+c 1003']);
});

test('every response names a broker by its address on the listener of the request', async () => {
  const served = (await world.cluster.machine(1).operations) as ServedOperations;
  const { image } = served.broker.metadata;
  const listeners = new Map(Object.entries({ INSIDE: 'broker.local:9092', OUTSIDE: '[2001:db8::1]:443' }));
  const brokers = new Map(Array.from(image.brokers, ([id, known]) => [id, { ...known, listeners }]));
  const brokerId = 1 as BrokerId;
  const operations = {
    ...served,
    broker: { ...served.broker, metadata: { image: { ...image, brokers } } },
    groups: { findCoordinator: async () => ({ brokerId }) },
  };
  const addressesOn = async (listener: string) => {
    const who = { principal: 'User:ANONYMOUS', host: '10.0.0.1', clientId: 'test', listener };
    const call = { operations, caller: who, version: 4, signal: new AbortController().signal } as unknown as KafkaCall;
    const leaders = new NamedLeaders(call);
    leaders.of(kafkaError(served.broker, new NotLeaderError('it has moved', { brokerId, leaderEpoch: 1 })));
    return [
      await metadata.handle({ ...metadata.request.empty, topics: [] }, call),
      await describeCluster.handle(describeCluster.request.empty, call),
      await findCoordinator.handle({ ...findCoordinator.request.empty, coordinatorKeys: ['g'] }, call),
      leaders.endpoints,
    ];
  };
  const everywhere = (address: object) => [{ brokers: [address] }, { brokers: [address] }, { coordinators: [address] }, [address]];
  expect(await addressesOn('INSIDE')).toMatchObject(everywhere({ host: 'broker.local', port: 9092 }));
  expect(await addressesOn('OUTSIDE')).toMatchObject(everywhere({ host: '2001:db8::1', port: 443 }));
});
