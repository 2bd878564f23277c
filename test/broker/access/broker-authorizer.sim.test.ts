/** Tests rights beyond single requests: lists, running reads, patterns, and the SDK with the fewest rights that it needs. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCodes } from '../../../src/base/errors.ts';
import { METADATA_TOPIC_ID, topicIdToBytes } from '../../../src/base/ids.ts';
import { Audit } from '../../../src/broker/access/authorization/audit.ts';
import { HotKeys } from '../../../src/broker/partition/hot-keys.ts';
import { metrics } from '../../../src/features/catalog.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Groups, type MemberResponse } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { Security } from '../../../src/gen/flotilla/v1/security_pb.ts';
import { consumerGroupDescribe } from '../../../src/kafka/api/consumer-group-describe.ts';
import { consumerGroupHeartbeat } from '../../../src/kafka/api/consumer-group-heartbeat.ts';
import { createDelegationToken } from '../../../src/kafka/api/create-delegation-token.ts';
import { createTopics } from '../../../src/kafka/api/create-topics.ts';
import { describeCluster } from '../../../src/kafka/api/describe-cluster.ts';
import { describeDelegationToken } from '../../../src/kafka/api/describe-delegation-token.ts';
import { describeGroups } from '../../../src/kafka/api/describe-groups.ts';
import { fetch } from '../../../src/kafka/api/fetch.ts';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import { offsetFetch } from '../../../src/kafka/api/offset-fetch.ts';
import { produce } from '../../../src/kafka/api/produce.ts';
import { batch } from '../batches.ts';
import { textOf } from '../sim-world.ts';
import { ALICE } from './closed-cluster.ts';
import { BOB, GuardedCluster, textOfResponse } from './guarded-cluster.ts';

const TOPIC_REFUSED = ErrorCodes.TOPIC_AUTHORIZATION_FAILED.code;
const GROUP_REFUSED = ErrorCodes.GROUP_AUTHORIZATION_FAILED.code;

let cluster: GuardedCluster;
let orders: Awaited<ReturnType<GuardedCluster['topic']>>;
let wages: typeof orders;
beforeAll(async () => {
  cluster = await GuardedCluster.open();
  orders = await cluster.topic('pay-orders', 2);
  wages = await cluster.topic('pay-wages', 2);
  await cluster.commit('both', orders, wages);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const newTopic = (name: string) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] });
const create = async (...names: string[]) =>
  (await cluster.kafka.ask(createTopics, 7, { timeoutMs: 5_000, validateOnly: false, topics: names.map(newTopic) })).topics;

describe('in a request about several resources', () => {
  it('each resource is allowed or refused separately', async () => {
    await cluster.grant('all topic pay-*', 'deny all topic pay-wages', 'create topic new-*', 'read group both');
    const topicData = [wages, orders].map(({ name }) => ({ name, partitionData: [{ index: 1, records: [batch(1)] }] }));
    const { responses } = await cluster.kafka.ask(produce, 12, { acks: -1, timeoutMs: 5_000, topicData });
    expect(responses.map(({ partitionResponses }) => partitionResponses[0]?.errorCode)).toEqual([TOPIC_REFUSED, 0]);
    const offsets = [wages, orders].map(({ bytes: topicId }) => ({ topicId, offset: 0n, rewind: true }));
    const { results } = await cluster.call(Groups.method.commitOffsets, { groupId: 'both', offsets });
    expect(results.map(({ error }) => error?.code)).toEqual([TOPIC_REFUSED, undefined]);
    expect(await create('old-one', 'new-one')).toMatchObject([
      { errorCode: TOPIC_REFUSED },
      { errorCode: 0, topicConfigErrorCode: TOPIC_REFUSED, numPartitions: -1, configs: [] },
    ]);
  });

  it('a right on the cluster allows creating and deleting any topic', async () => {
    await cluster.grant('create cluster', 'delete cluster');
    expect(await create('passing')).toMatchObject([{ errorCode: 0 }]);
    expect((await cluster.call(Admin.method.deleteTopic, { name: 'passing' })).error).toBeUndefined();
  });
});

it('a transactional batch needs rights to both its transactional id and its topic', async () => {
  const recordBatch = batch(1, { producer: [7, 0, 1], isTransactional: true });
  const batches = ['mine', 'theirs', ''].map((transactionalId) => ({ topic: orders.name, recordBatch, transactionalId }));
  await cluster.grant('write topic pay-orders', 'write transactional-id mine');
  const codes: (number | undefined)[] = [];
  for (const one of batches) codes.push((await cluster.call(Data.method.produce, { batches: [one] })).results[0]?.error?.code);
  const refused = ErrorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code;
  expect(codes).toEqual([ErrorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER.code, refused, refused]);
});

it('a topic that the caller may not describe can be deleted by id or with the cluster right, but otherwise not by name', async () => {
  const first = await cluster.topic('unseen-1');
  const second = await cluster.topic('unseen-2');
  const deleted = async (topic: object) => (await cluster.call(Admin.method.deleteTopic, topic)).error?.code;
  await cluster.grant('delete topic unseen-*', 'deny describe topic unseen-*');
  expect([await deleted({ name: first.name }), await deleted({ topicId: first.bytes })]).toEqual([TOPIC_REFUSED, undefined]);
  await cluster.grant('delete cluster', 'deny describe topic unseen-*');
  expect(await deleted({ name: second.name })).toBeUndefined();
});

it('the refusal of a request by topic id names the topic only if the caller may describe it', async () => {
  const refusal = async () => (await cluster.call(Admin.method.deleteTopic, { topicId: wages.bytes })).error?.message;
  await cluster.grant('describe topic pay-wages');
  expect(await refusal()).toContain('`flotilla acl add User:alice delete topic:pay-wages`');
  for (const rights of [['describe topic pay-orders'], ['read topic pay-wages', 'deny describe topic pay-wages']]) {
    await cluster.grant(...rights);
    const message = await refusal();
    expect(message).toContain(`the topic with id ${wages.topicId}`);
    expect(message).not.toContain('pay-wages');
  }
});

it("only a broker may choose a new topic's id, and the id of the metadata log is always refused", async () => {
  await cluster.grant('all topic own-*');
  const place = async (topicId: Uint8Array, user = ALICE) => {
    const value = { name: 'own-id', topicId, partitions: [{ brokers: [1] }] };
    return (await cluster.call(Admin.method.operate, { operation: { case: 'placeTopic', value } }, user)).error?.code;
  };
  expect(await place(topicIdToBytes(METADATA_TOPIC_ID), BOB)).toBe(ErrorCodes.INVALID_REQUEST.code);
  expect(await place(new Uint8Array(16).fill(7))).toBe(ErrorCodes.CLUSTER_AUTHORIZATION_FAILED.code);
});

describe('a response does not show', () => {
  it('offsets of topics that the caller may not describe', async () => {
    await cluster.grant('describe group both', 'describe topic pay-orders');
    const answers = [
      await cluster.kafka.ask(offsetFetch, 9, { groups: [{ groupId: 'both', topics: null }] }),
      await cluster.call(Groups.method.fetchOffsets, { groupId: 'both' }),
      await cluster.call(Groups.method.describeGroup, { groupId: 'both' }),
    ];
    for (const answer of answers) expect(textOfResponse(answer).match(/pay-\w+/g)).toEqual(['pay-orders']);
  });

  it("a topic's settings without describe-configs, or its hot keys without read", async () => {
    const hot = vi.spyOn(HotKeys.prototype, 'of').mockReturnValue([{ key: Buffer.from('customer-7'), keyBytes: 10, share: 1 }]);
    onTestFinished(() => hot.mockRestore());
    const records = [{ value: new Uint8Array(10_000) }];
    await cluster.call(Data.method.produce, { batches: [{ topic: orders.name, partition: 1, records }] }, BOB);
    await cluster.cluster.time.run(2_000);
    const shown = async (...rights: string[]) => {
      await cluster.grant('describe cluster', ...rights.map((right) => `${right} topic pay-orders`));
      const answers = [
        await cluster.call(Admin.method.describeTopic, { name: orders.name }),
        await cluster.call(Admin.method.health, { includeReplicas: true }),
        await cluster.call(Admin.method.metadata, {}),
        await cluster.call(Admin.method.describeCluster, {}),
      ];
      return answers.map((answer) => [...new Set(textOfResponse(answer).match(/customer-7|retention/g))].sort().join());
    };
    expect(await shown('describe')).toEqual(['', '', '', '']);
    expect(await shown('read', 'describe-configs')).toEqual(['customer-7,retention', 'customer-7', 'retention', 'retention']);
  });

  it('replicas of hidden topics in the health report', async () => {
    await cluster.grant('describe cluster', 'describe topic pay-orders');
    const told = textOfResponse(await cluster.call(Admin.method.health, { includeReplicas: true }));
    expect([orders, wages].map(({ bytes }) => told.includes(textOfResponse([bytes]).slice(1, -1)))).toEqual([true, false]);
  });

  it('the name of a hidden topic that a new one collides with', async () => {
    await cluster.topic('a_b.c');
    await cluster.grant('create topic a.*');
    const [refused] = await create('a.b.c');
    expect(refused?.errorCode).toBe(ErrorCodes.INVALID_TOPIC_EXCEPTION.code);
    expect(refused?.errorMessage).not.toContain('a_b');
  });

  it("other users' delegation tokens", async () => {
    const { tokenId } = await (await cluster.logIn(BOB)).ask(createDelegationToken, 2, { renewers: [], maxLifetimeMs: -1 });
    const seenWith = async (...rights: string[]) => {
      await cluster.grant(...rights);
      return (await cluster.kafka.ask(describeDelegationToken, 3, { owners: null })).tokens.length;
    };
    expect(await seenWith('all cluster')).toBe(0);
    expect(await seenWith(`describe delegation-token ${tokenId}`)).toBe(1);
    expect(await seenWith('describe-tokens user User:bob')).toBe(1);
  });
});

it("authorized operations are the caller's own, encoded as bits by Kafka's operation codes", async () => {
  const bits = (...numbers: number[]) => numbers.reduce((sum, number) => sum + 2 ** number, 0);
  const ofCluster = async () =>
    (await cluster.kafka.ask(describeCluster, 1, { includeClusterAuthorizedOperations: true })).clusterAuthorizedOperations;
  await cluster.grant('write topic pay-orders', 'all group both', 'deny delete group both', 'create cluster');
  const { topics } = await cluster.kafka.ask(metadata, 12, { topics: null, includeTopicAuthorizedOperations: true });
  expect(topics).toMatchObject([{ name: orders.name, topicAuthorizedOperations: bits(4, 8) }]);
  const { groups } = await cluster.kafka.ask(describeGroups, 5, { groups: ['both'], includeAuthorizedOperations: true });
  expect(groups).toMatchObject([{ authorizedOperations: bits(3, 8, 10, 11) }]);
  expect(await ofCluster()).toBe(0);
  await cluster.grant('create cluster', 'alter cluster');
  expect(await ofCluster()).toBe(bits(5, 7, 8));
});

/** A gRPC group member that releases revoked partitions at once. */
function member(groupId: string, subscription: { topics?: string[]; pattern?: string; assignor?: string }, user = ALICE) {
  const stream = cluster.stream(Groups.method.member, { sequence: 1, join: { groupId, memberId: user.username, subscription } }, user);
  onTestFinished(stream.cancel);
  let confirmed: MemberResponse['assignment'];
  const holds = () => {
    const assignment = stream.answers.findLast((answer) => answer.assignment !== undefined)?.assignment;
    if (assignment !== undefined && assignment !== confirmed)
      stream.send({ sequence: 2, held: { revision: assignment.revision, partitions: assignment.partitions } });
    confirmed = assignment;
    return (
      assignment?.partitions
        .flatMap(({ topic, partitions }) => partitions.map(() => topic))
        .sort()
        .join() ?? ''
    );
  };
  return { answers: stream.answers, holds };
}

describe('revoking a right ends', () => {
  it('only the affected partition of a fetch stream', async () => {
    await cluster.grant('read topic pay-orders', 'read topic pay-wages');
    const set = [orders, wages].map(({ bytes: topicId }, partitionHandle) => ({ topicId, partitionHandle }));
    const { answers, cancel } = cluster.stream(Data.method.fetch, { set, creditBytes: 10_000n });
    onTestFinished(cancel);
    await cluster.until(() => answers.length > 0);
    answers.length = 0;
    await cluster.grant('read topic pay-orders');
    const batches = [wages, orders].map(({ name: topic }) => ({ topic, records: [{ value: Buffer.from('late') }] }));
    await cluster.call(Data.method.produce, { batches }, BOB);
    await cluster.cluster.time.run(100);
    const results = answers.flatMap((answer) => answer.results);
    expect(results.map(({ partitionHandle, error, recordBatches }) => [partitionHandle, error?.code, recordBatches.length > 0])).toEqual([
      [1, TOPIC_REFUSED, false],
      [0, undefined, true],
    ]);
  });

  it('a waiting Fetch, and discards the records that it has read so far', async () => {
    await cluster.grant('read topic pay-orders');
    const topics = [{ topic: orders.name, partitions: [{ partition: 1, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }];
    const waiting = cluster.kafka.send(fetch, 12, { maxWaitMs: 30_000, minBytes: 1 << 20, maxBytes: 1 << 20, isolationLevel: 0, topics });
    await cluster.cluster.time.run(100);
    await cluster.grant();
    const { responses } = await cluster.cluster.time.settle(waiting, 100);
    expect(responses[0]?.partitions).toMatchObject([{ errorCode: TOPIC_REFUSED, highWatermark: -1 }]);
    expect(Buffer.concat(responses[0]?.partitions[0]?.records ?? [])).toHaveLength(0);
  });

  it.each([
    ['read group *', TOPIC_REFUSED],
    ['read topic pay-orders', GROUP_REFUSED],
  ])('the stream of a member that keeps only %s', async (kept, code) => {
    await cluster.grant('read group *', 'read topic pay-orders');
    const alice = member(`leaving-${code}`, { topics: [orders.name] });
    await cluster.until(() => alice.holds() !== '');
    await cluster.grant(kept);
    await cluster.until(() => alice.answers.at(-1)?.error?.code === code, 100);
  });
});

describe('a pattern', () => {
  it('matches the topics that each member may describe, and follows changes to its rights', async () => {
    await cluster.grant('read group *', 'read topic pay-orders');
    const bob = member('mixed', { pattern: 'pay-wages' }, BOB);
    const alice = member('mixed', { pattern: 'pay-.*' });
    const shares = () => `${alice.holds()} / ${bob.holds()}`;
    await cluster.until(() => shares() === 'pay-orders,pay-orders / pay-wages,pay-wages');
    const described = await cluster.call(Groups.method.describeGroup, { groupId: 'mixed' });
    expect(described.members.flatMap(({ assigned, target }) => [...assigned, ...target].map(({ topic }) => topic))).toEqual([
      orders.name,
      orders.name,
    ]);
    const { groups } = await cluster.kafka.ask(consumerGroupDescribe, 1, { groupIds: ['mixed'], includeAuthorizedOperations: false });
    expect(groups).toMatchObject([{ errorCode: TOPIC_REFUSED, members: [] }]);
    expect(textOfResponse(alice.answers)).not.toContain(wages.name);
    await cluster.grant('read group *');
    await cluster.until(() => shares() === ' / pay-wages,pay-wages');
    await cluster.grant('read group *', 'read topic pay-wages');
    await cluster.until(() => shares() === 'pay-wages / pay-wages');
    await cluster.grant('read group *');
    await cluster.until(() => shares() === ' / pay-wages,pay-wages');
  });

  it("does the same for Kafka's members", async () => {
    await cluster.grant('read group *', 'read topic pay-orders');
    const join = { groupId: 'beating', memberId: 'one', memberEpoch: 0, rebalanceTimeoutMs: 5_000, topicPartitions: [] };
    const unset = { instanceId: null, rackId: null, serverAssignor: null, subscribedTopicNames: null };
    const { assignment } = await cluster.kafka.ask(consumerGroupHeartbeat, 1, { ...join, ...unset, subscribedTopicRegex: 'pay-.*' });
    expect(assignment?.topicPartitions).toEqual([{ topicId: orders.topicId, partitions: [0, 1] }]);
  });

  it("does not give a member's rights to a caller that uses its member id", async () => {
    await cluster.grant('read group *');
    const unset = { instanceId: null, rackId: null, serverAssignor: null, subscribedTopicNames: null, topicPartitions: null };
    const beat = { ...unset, groupId: 'borrowed', memberId: 'bob', rebalanceTimeoutMs: -1 };
    const join = { ...beat, memberEpoch: 0, rebalanceTimeoutMs: 5_000, topicPartitions: [], subscribedTopicRegex: 'none' };
    const { memberEpoch } = await (await cluster.logIn(BOB)).ask(consumerGroupHeartbeat, 1, join);
    const first = await cluster.kafka.ask(consumerGroupHeartbeat, 1, { ...beat, memberEpoch, subscribedTopicRegex: 'pay-.*' });
    await cluster.cluster.time.run(100);
    const second = await cluster.kafka.ask(consumerGroupHeartbeat, 1, { ...beat, memberEpoch: first.memberEpoch });
    expect(textOfResponse([first, second])).not.toContain(wages.topicId);
  });

  it('does not let a member assign topics that it may not see', async () => {
    await cluster.grant('read group *', 'read topic pay-orders');
    const alice = member('assigning', { pattern: 'pay-none', assignor: 'client' });
    await cluster.until(() => alice.answers.length > 0);
    const bob = member('assigning', { topics: [wages.name], assignor: 'client' }, BOB);
    await cluster.until(() => bob.holds() === 'pay-wages,pay-wages', 20_000);
    expect(textOfResponse(alice.answers)).not.toContain(wages.name);
  });
});

it('a user may check its own access from its own address, and needs a right for any other address', async () => {
  await cluster.grant();
  const codeFrom = async (host: string) =>
    (await cluster.call(Security.method.checkAccess, { host, operation: 'read', resourceType: 'topic', resourceName: 'orders' })).error
      ?.code;
  expect([await codeFrom(''), await codeFrom('10.9.9.9')]).toEqual([undefined, ErrorCodes.CLUSTER_AUTHORIZATION_FAILED.code]);
});

it('the SDK produces with write alone and consumes with read alone, through any broker, and each decision is audited once', async () => {
  await using three = await GuardedCluster.open(3);
  await three.topic('orders', 3);
  const grant = async (...rights: string[]) => {
    await three.grant(...rights);
    await three.cluster.time.run(500);
  };
  const audited = vi.spyOn(Audit.prototype, 'access');
  onTestFinished(() => audited.mockRestore());
  const client = await three.client();
  await grant('write topic orders');
  const producer = client.producer();
  await three.settle(Promise.all([0, 1, 2].map((partition) => producer.send('orders', { value: `${partition}`, partition }))));
  await three.settle(producer.close());
  await grant('read topic orders', 'read group billing');
  const read = async () => {
    const values: string[] = [];
    await using subscription = client.subscribe('orders', { group: 'billing', from: 'beginning' });
    for await (const record of subscription) if (values.push(textOf(record)) === 3) break;
    return values.sort();
  };
  expect(await three.settle(read())).toEqual(['0', '1', '2']);
  expect(audited.mock.calls.filter(([, , , { allowed }]) => !allowed)).toEqual([]);
  expect(audited.mock.calls.some(([, action]) => action === 'commit-offsets')).toBe(true);

  await grant('create topic made-*');
  audited.mockClear();
  for (const id of [1, 2, 3]) {
    const topic = newTopic(`made-${id}`);
    const { topics } = await (await three.logIn(ALICE, id)).ask(createTopics, 7, {
      timeoutMs: 5_000,
      validateOnly: false,
      topics: [topic],
    });
    expect(topics).toMatchObject([{ errorCode: 0 }]);
  }
  expect(audited.mock.calls.map(([, action, name]) => `${action} ${name}`)).toEqual([1, 2, 3].map((id) => `create-topic made-${id}`));
  await three.call(Admin.method.health, {});
  const observed = await three.settle(Promise.resolve(three.cluster.machine(1).broker?.observe()));
  const denied = metrics.find(({ name }) => name === 'flotilla_access_denied_total');
  const risen = observed && denied?.read(observed).filter(({ value }) => value !== 0);
  expect(risen).toEqual([{ labels: { action: 'describe-health' }, value: 1 }]);
});
