/** Checks that temporary errors reach clients as codes that they retry. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ErrorCode, FlotillaError } from '../../src/base/errors.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { createPartitions } from '../../src/kafka/api/create-partitions.ts';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { initProducerId } from '../../src/kafka/api/init-producer-id.ts';
import { listGroups } from '../../src/kafka/api/list-groups.ts';
import { listOffsets } from '../../src/kafka/api/list-offsets.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

let world: SimWorld;

beforeAll(async () => {
  world = await SimWorld.start();
});
afterAll(() => world[Symbol.asyncDispose]());

const failing = (code: ErrorCode) => () => {
  throw new FlotillaError(code, 'just now');
};

/** Java's producers fail permanently on any code that is not a RetriableException, and 8 (BROKER_NOT_AVAILABLE) is not one. */
test.each(['BROKER_NOT_AVAILABLE', 'CLOSED', 'ABORTED', 'UNKNOWN_SERVER_ERROR'] as const)(
  'a producer that cannot get an id because of %s gets a retriable error',
  async (code) => {
    const producerIds = { next: failing(code) } as unknown as ServedOperations['producerIds'];
    const caller = await KafkaCaller.open(world, 1, 'test', { producerIds });
    expect(await caller.ask(initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 })).toMatchObject({ errorCode: 7 });
  },
);

test('ListGroups reports a timeout as COORDINATOR_NOT_AVAILABLE, which Java’s admin client retries', async () => {
  const groups = { listGroups: failing('REQUEST_TIMED_OUT') } as unknown as ServedOperations['groups'];
  const caller = await KafkaCaller.open(world, 1, 'test', { groups });
  expect(await caller.ask(listGroups, 5, { statesFilter: [], typesFilter: [] })).toMatchObject({ errorCode: 15 });
});

test('FindCoordinator reports a temporary failure as COORDINATOR_NOT_AVAILABLE', async () => {
  const groups = { findCoordinator: failing('NOT_CONTROLLER') } as unknown as ServedOperations['groups'];
  const caller = await KafkaCaller.open(world, 1, 'test', { groups });
  expect(await caller.ask(findCoordinator, 3, { key: 'g' })).toMatchObject({ errorCode: 15 });
});

test('an overloaded coordinator returns NOT_COORDINATOR, so that the member retries', async () => {
  const groups = { fetchOffsets: failing('THROTTLING_QUOTA_EXCEEDED') } as unknown as ServedOperations['groups'];
  const caller = await KafkaCaller.open(world, 1, 'test', { groups });
  expect(await caller.ask(offsetFetch, 7, { groupId: 'g', topics: [] })).toMatchObject({ errorCode: 16 });
});

test('a leader without the client’s listener is reported as LISTENER_NOT_FOUND from Metadata version 6 on', async () => {
  await world.createTopic('orders');
  const { operations } = world.cluster.machine(1);
  const { broker } = (await operations) as ServedOperations;
  const { image } = broker.metadata;
  const brokers = new Map(Array.from(image.brokers, ([id, known]) => [id, { ...known, listeners: new Map() }]));
  const caller = await KafkaCaller.open(world, 1, 'test', { broker: { ...broker, metadata: { image: { ...image, brokers } } as never } });
  const codeOf = async (version: number) =>
    (await caller.ask(metadata, version, { topics: [{ name: 'orders' }] })).topics[0]?.partitions[0]?.errorCode;
  expect([await codeOf(5), await codeOf(6)]).toEqual([5, 72]);
});

test('a newly elected leader is reported to old clients as LEADER_NOT_AVAILABLE, as in Kafka', async () => {
  const { operations } = world.cluster.machine(1);
  const { broker } = (await operations) as ServedOperations;
  const partitions = { topicIdOf: () => '', find: () => ({ checkReader: failing('OFFSET_NOT_AVAILABLE') }) };
  const caller = await KafkaCaller.open(world, 1, 'test', { broker: { ...broker, partitions: partitions as never } });
  const codeOf = async (version: number) => {
    const asked = { replicaId: -1, topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }] };
    return (await caller.ask(listOffsets, version, asked)).topics[0]?.partitions[0]?.errorCode;
  };
  expect([await codeOf(4), await codeOf(5)]).toEqual([5, 78]);
});

test('an item’s error message that quotes the longest possible name still fits into a response', async () => {
  const caller = await KafkaCaller.connect(world, 1);
  const topics = [{ name: 'x'.repeat(32_767), count: 2, assignments: null }];
  const { results } = await caller.ask(createPartitions, 1, { topics, timeoutMs: 5000, validateOnly: true });
  expect(results).toMatchObject([{ errorCode: 3, errorMessage: expect.stringContaining('There is no topic xxx') }]);
});
