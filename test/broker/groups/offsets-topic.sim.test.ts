import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { OFFSETS_TOPIC } from '../../../src/base/internal-topics.ts';
import type { GroupConfig } from '../../../src/broker/config/groups.ts';
import { OffsetsTopic } from '../../../src/broker/coordinators/groups/offsets-topic.ts';
import type { Controller } from '../../../src/controller/types.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { formed, topicRecord } from '../../metadata/arbitrary.ts';
import { ManualEnvironment } from '../../rsm/fakes.ts';
import { GroupMember, Ledger } from '../../sim/group-member.ts';
import { SimWorld } from '../sim-world.ts';

let world: SimWorld | undefined;

afterEach(async () => {
  await world?.[Symbol.asyncDispose]();
  world = undefined;
});

test('the topic is created for the first group, gains replicas as brokers return, and cannot be changed by clients', async () => {
  world = await SimWorld.start({ settings: { 'offsets.topic.num.partitions': 2 } });
  const { client, cluster } = world;
  const replicas = async () => {
    const topics = (await world?.settle(client.admin.listTopics({ internal: true }))) ?? [];
    return topics.find(({ name }) => name === OFFSETS_TOPIC)?.partitions.map((each) => each.replicas.length);
  };
  expect(await replicas()).toBeUndefined();
  cluster.kill(3);
  await cluster.time.run(15_000);
  const member = new GroupMember(cluster, { groupId: 'g', memberId: 'a', ledger: new Ledger() });
  expect(await cluster.time.runUntil(() => member.assignments.length > 0, 30_000)).toBe(true);
  expect(await replicas()).toEqual([2, 2]);
  expect(await world.settle(client.admin.listTopics())).toEqual([]);
  await world.settle(cluster.start(3));
  await cluster.time.run(30_000);
  expect(await replicas()).toEqual([3, 3]);
  const refusal = /is an internal topic that holds the consumer groups/;
  await world.refused(client.admin.deleteTopic(OFFSETS_TOPIC), 'INVALID_TOPIC_EXCEPTION', refusal);
  await world.refused(client.admin.createPartitions(OFFSETS_TOPIC, 60), 'INVALID_TOPIC_EXCEPTION', refusal);
  const producer = client.producer();
  await world.refused(producer.send(OFFSETS_TOPIC, { value: 'x' }), 'INVALID_TOPIC_EXCEPTION', refusal);
  member.kill();
  world.assertAllUp();
});

test('if creating the topic fails, all waiting callers get an error and the next caller tries again', async () => {
  const metadata = new MetadataStore();
  const publish = (records: readonly MetadataRecord[]) => {
    metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, records));
    return metadata.image.index;
  };
  const live = [1, 2, 3].map((brokerId) => ({ type: 'unfenceBroker', brokerId: brokerId as BrokerId }) as const);
  publish([...formed, ...live]);
  const made: [partitions: number, replicas: number][] = [];
  const answer = Promise.withResolvers<void>();
  const createTopic = async ({ partitions, replicas }: Parameters<Controller['createTopic']>[0]) => {
    made.push([partitions, replicas]);
    if (made.length === 1) await answer.promise;
    const created = { ...topicRecord(metadata.image, 7, [[0, 1, 2]]), name: OFFSETS_TOPIC };
    const { topicId } = created;
    const index = publish([created, { type: 'partitionLeader', topicId, partition: 0, leader: 1 as BrokerId, leaderEpoch: 1 }]);
    return { topicId, index };
  };
  const environment = new ManualEnvironment();
  const topic = new OffsetsTopic({
    controller: { createTopic } as unknown as Controller,
    metadata,
    environment,
    log: silentLogger,
    voters: [],
    config: () => ({ topicPartitions: 1, topicReplicas: 5 }) as GroupConfig,
    requestTimeoutMs: () => 1_000,
    leadsFirstPartition: () => false,
  });
  const both = Promise.allSettled([topic.ready(), topic.ready()]);
  answer.reject(new FlotillaError('NOT_CONTROLLER', 'ask another'));
  const unavailable = { status: 'rejected', reason: { code: 'COORDINATOR_NOT_AVAILABLE', retriable: true } };
  expect(await both).toMatchObject([unavailable, unavailable]);
  expect(await Promise.all([topic.ready(), topic.ready()])).toMatchObject([{ name: OFFSETS_TOPIC }, { name: OFFSETS_TOPIC }]);
  expect(made).toEqual([
    [1, 3],
    [1, 3],
  ]);
});
