import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { alterPartitionReassignments } from '../../src/kafka/api/alter-partition-reassignments.ts';
import { alterReplicaLogDirs } from '../../src/kafka/api/alter-replica-log-dirs.ts';
import { createAcls } from '../../src/kafka/api/create-acls.ts';
import { createPartitions } from '../../src/kafka/api/create-partitions.ts';
import { describeCluster } from '../../src/kafka/api/describe-cluster.ts';
import { describeLogDirs } from '../../src/kafka/api/describe-log-dirs.ts';
import { describeQuorum } from '../../src/kafka/api/describe-quorum.ts';
import { describeTopicPartitions } from '../../src/kafka/api/describe-topic-partitions.ts';
import { electLeaders } from '../../src/kafka/api/elect-leaders.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import { unregisterBroker } from '../../src/kafka/api/unregister-broker.ts';
import { updateFeatures } from '../../src/kafka/api/update-features.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

const TIMEOUT = { timeoutMs: 10_000 };

let world: SimWorld;
let caller: KafkaCaller;

beforeAll(async () => {
  world = await SimWorld.start();
  await world.createTopic('orders');
  await world.createTopic('returns');
  caller = await KafkaCaller.connect(world, 1);
});
afterAll(() => world[Symbol.asyncDispose]());

describe('topics', () => {
  test('can grow, and are described page by page', async () => {
    const topics = [{ name: 'orders', count: 3, assignments: null }];
    const grown = await caller.ask(createPartitions, 3, { ...TIMEOUT, topics, validateOnly: false });
    expect(grown.results).toEqual([{ name: 'orders', errorCode: 0, errorMessage: null }]);

    const pages: string[] = [];
    let cursor: { readonly topicName: string; readonly partitionIndex: number } | null = null;
    do {
      const page: Awaited<ReturnType<typeof pageFrom>> = await pageFrom(cursor);
      pages.push(
        page.topics.flatMap(({ name, partitions }) => partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`)).join(' '),
      );
      cursor = page.nextCursor;
    } while (cursor !== null);
    expect(pages).toEqual(['orders-0 orders-1', 'orders-2 returns-0']);
  });

  const pageFrom = (cursor: { readonly topicName: string; readonly partitionIndex: number } | null) =>
    caller.ask(describeTopicPartitions, 0, { topics: [], responsePartitionLimit: 2, cursor });

  test('are auto-created only if the Metadata request allows it', async () => {
    const asked = (name: string, allowAutoTopicCreation: boolean) =>
      caller.ask(metadata, 12, { topics: [{ name }], allowAutoTopicCreation });
    expect((await asked('looked-at', false)).topics).toMatchObject([{ name: 'looked-at', errorCode: 3, partitions: [] }]);
    expect((await asked('a b', false)).topics).toMatchObject([{ name: 'a b', errorCode: 17 }]);
    expect((await asked('used', true)).topics).toMatchObject([{ name: 'used', errorCode: 0, partitions: [{ errorCode: 0 }] }]);
  });
});

describe('the cluster', () => {
  test('lists its brokers in every version, and refuses a request for controller endpoints', async () => {
    for (let version = describeCluster.versions[0]; version <= describeCluster.versions[1]; version++) {
      const { brokers, errorCode } = await caller.ask(describeCluster, version, { includeClusterAuthorizedOperations: false });
      expect([errorCode, ...brokers.map(({ brokerId }) => brokerId).sort()]).toEqual([0, 1, 2, 3]);
    }
    const controllers = await caller.ask(describeCluster, 2, { includeClusterAuthorizedOperations: false, endpointType: 2 });
    expect(controllers.errorCode).toBe(114);
  });

  test('describes its metadata quorum through any broker', async () => {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
    for (const brokerId of [1, 2, 3]) {
      const answer = await (await KafkaCaller.connect(world, brokerId)).ask(describeQuorum, 2, { topics });
      const [partition] = answer.topics[0]?.partitions ?? [];
      expect(partition?.currentVoters.map(({ replicaId }) => replicaId).sort()).toEqual([1, 2, 3]);
      expect(partition?.currentVoters.map(({ replicaId }) => replicaId)).toContain(partition?.leaderId);
      expect(answer.nodes.map(({ listeners }) => listeners.length > 0)).toEqual([true, true, true]);
    }
  });

  test('refuses to unregister an unknown broker or to lower a feature', async () => {
    expect(await caller.ask(unregisterBroker, 0, { brokerId: 9 })).toMatchObject({
      errorCode: 102,
      errorMessage: expect.stringContaining('9'),
    });
    const back = { feature: 'flotilla.version', maxVersionLevel: 1 };
    const refused = await caller.ask(updateFeatures, 2, { ...TIMEOUT, featureUpdates: [back], validateOnly: false });
    expect(refused).toMatchObject({ errorCode: 95, errorMessage: expect.stringContaining('flotilla.version') });
  });

  test('refuses ACLs like a Kafka cluster without an authorizer', async () => {
    const acl = {
      resourceType: 2,
      resourceName: 'orders',
      resourcePatternType: 3,
      principal: 'User:a',
      host: '*',
      operation: 3,
      permissionType: 3,
    };
    expect((await caller.ask(createAcls, 3, { creations: [acl] })).results).toMatchObject([{ errorCode: 54 }]);
  });
});

describe('replicas', () => {
  test('get a separate result for each partition of a request', async () => {
    const partitions = [
      { partitionIndex: 0, replicas: [1, 2, 3] },
      { partitionIndex: 7, replicas: [1, 2, 3] },
    ];
    const moved = await caller.ask(alterPartitionReassignments, 0, { ...TIMEOUT, topics: [{ name: 'returns', partitions }] });
    expect(moved.responses[0]?.partitions.map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode])).toEqual([
      [0, 0],
      [7, 3],
    ]);
    const elected = await caller.ask(electLeaders, 2, {
      ...TIMEOUT,
      topicPartitions: [{ topic: 'never', partitions: [0] }],
      electionType: 0,
    });
    expect(elected.replicaElectionResults[0]?.partitionResult).toMatchObject([{ partitionId: 0, errorCode: 3 }]);
  });

  test("can be moved only to the broker's single log directory, where they already are", async () => {
    const { results } = await caller.ask(describeLogDirs, 4, { topics: null });
    const logDir = results[0]?.logDir ?? '';
    expect(results[0]?.topics.map(({ name }) => name)).toContain('orders');
    const moved = async (path: string, partition: number) => {
      const answer = await caller.ask(alterReplicaLogDirs, 2, { dirs: [{ path, topics: [{ name: 'orders', partitions: [partition] }] }] });
      return answer.results[0]?.partitions[0]?.errorCode;
    };
    expect([await moved(logDir, 0), await moved(logDir, 99), await moved('/elsewhere', 0)]).toEqual([0, 3, 57]);
  });
});
