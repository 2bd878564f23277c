import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { must } from '../../src/base/assert.ts';
import { consumerGroupDescribe } from '../../src/kafka/api/consumer-group-describe.ts';
import { consumerGroupHeartbeat } from '../../src/kafka/api/consumer-group-heartbeat.ts';
import { describeGroups } from '../../src/kafka/api/describe-groups.ts';
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { offsetCommit } from '../../src/kafka/api/offset-commit.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { GroupMember, Ledger } from '../sim/group-member.ts';
import { KafkaCaller } from './caller.ts';
import { coordinatorOf } from './group-caller.ts';
import { HeartbeatMember, type HeartbeatMemberOptions } from './heartbeat-member.ts';

const SESSION_MS = 6_000;

let world: SimWorld;
let ledger: Ledger;

beforeEach(async () => {
  world = await SimWorld.start({ settings: { 'group.consumer.session.timeout.ms': SESSION_MS, 'offsets.topic.num.partitions': 4 } });
  ledger = new Ledger();
});

afterEach(async () => {
  expect(ledger.violations).toEqual([]);
  expect(world.cluster.failures).toEqual([]);
  await world[Symbol.asyncDispose]();
});

async function topic(name: string, partitions: number): Promise<string> {
  return (await world.settle(world.client.admin.createTopic({ name, partitions, replicas: 3 }))).topicId;
}

/** A member that behaves like a Kafka client. */
function member(memberId: string, options: Partial<HeartbeatMemberOptions> = {}): HeartbeatMember {
  return new HeartbeatMember(world.cluster, { groupId: 'billing', memberId, ledger, topics: ['orders'], ...options });
}

/** A member that behaves like Flotilla's SDK. */
function streamed(memberId: string): GroupMember {
  return new GroupMember(world.cluster, { groupId: 'billing', memberId, ledger, topics: ['orders'] });
}

async function until(condition: () => boolean, withinMs = 30_000): Promise<void> {
  expect(await world.cluster.time.runUntil(condition, withinMs)).toBe(true);
}

const sizes = (...members: { readonly held: ReadonlySet<string> }[]) =>
  members
    .map(({ held }) => held.size)
    .sort()
    .join();

describe('members of the KIP-848 protocol', () => {
  test('share the partitions with each other and with SDK members as members join and leave', async () => {
    await topic('orders', 6);
    const a = member('a');
    await until(() => a.held.size === 6);
    const b = streamed('b');
    await until(() => sizes(a, b) === '3,3');
    const c = member('c');
    await until(() => sizes(a, b, c) === '2,2,2');
    expect(ledger.moves).toBe(6 + 3 + 2);
    expect((await world.settle(a.leave()))?.memberEpoch).toBe(-1);
    await until(() => sizes(b, c) === '3,3');
    b.kill();
    await until(() => c.held.size === 6);
    expect([c.joins, c.errors]).toEqual([1, []]);
  });

  test('get their whole assignment from a broker that does not know the topic yet', async () => {
    const { nodeId } = await (await KafkaCaller.connect(world, 1)).ask(findCoordinator, 3, { key: 'billing' });
    const { broker } = await world.settle(must(world.cluster.machine(nodeId).operations, 'the broker runs'));
    const metadata = { image: broker.metadata.image, subscribe: () => () => {} };
    const topicId = await topic('orders', 2);
    await coordinatorOf(world, 'billing');
    const stale = await world.settle(
      KafkaCaller.open(world, nodeId, 'test', { broker: Object.create(broker, { metadata: { value: metadata } }) }),
    );
    const { assignment } = await stale.ask(consumerGroupHeartbeat, 1, {
      groupId: 'billing',
      memberId: 'a',
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: 30_000,
      subscribedTopicNames: ['orders'],
      serverAssignor: null,
      topicPartitions: [],
    });
    expect(assignment?.topicPartitions).toEqual([{ topicId, partitions: [0, 1] }]);
  });

  test('keep their place across a power cut, even if their join took megabytes of the log', async () => {
    await topic('orders', 2);
    const topics = ['orders', ...Array.from({ length: 10_000 }, (_, at) => `${at}`.padEnd(200, 't'))];
    const a = member('a', { topics });
    await until(() => a.held.size === 2);
    await world.restartAll();
    const { members } = await world.settle(world.client.admin.groups.describe('billing'));
    expect(members.map(({ memberId }) => memberId)).toEqual(['a']);
    a.kill();
  });

  test('of different groups stay apart, even if their ids and group names are the same when joined by a slash', async () => {
    await topic('orders', 2);
    // With five groups in four partitions, two share a coordinator.
    const words = ['a', 'b', 'c', 'd', 'e', 'f'];
    const names = [1, 2, 3, 4, 5].map((cut) => ({ memberId: words.slice(0, cut).join('/'), groupId: words.slice(cut).join('/') }));
    const members = names.map(({ memberId, groupId }) => member(memberId, { groupId, ledger: new Ledger() }));
    const described = () => world.settle(Promise.all(names.map(({ groupId }) => world.client.admin.groups.describe(groupId))));
    await until(() => sizes(...members) === '2,2,2,2,2');
    await world.cluster.time.run(3 * SESSION_MS);
    expect((await described()).map((group) => group.members.map(({ connected }) => connected))).toEqual(Array(5).fill([true]));

    for (const each of members) each.kill();
    await world.cluster.time.run(3 * SESSION_MS);
    expect((await described()).map((group) => group.members.length)).toEqual([0, 0, 0, 0, 0]);
  });

  test('keep their partitions when their coordinator is killed', async () => {
    await topic('orders', 6);
    const members = [member('a'), member('b')];
    await until(() => sizes(...members) === '3,3');
    const { moves } = ledger;
    const { coordinator } = await world.settle(world.client.admin.groups.describe('billing'));
    world.cluster.kill(coordinator);
    const third = member('c');
    await until(() => sizes(...members, third) === '2,2,2');
    expect(ledger.moves).toBe(moves + 2);
    await world.settle(world.cluster.start(coordinator));
    await world.cluster.time.run(2 * SESSION_MS);
    expect(ledger.moves).toBe(moves + 2);
    expect(members.map(({ joins }) => joins)).toEqual([1, 1]);
  });

  test('lose their partitions after the session timeout if dead, or after the rebalance timeout if stuck', async () => {
    await topic('orders', 4);
    const dying = member('dying');
    const stuck = member('stuck', { lettingGoMs: 20_000, rebalanceTimeoutMs: 4_000 });
    await until(() => sizes(dying, stuck) === '2,2');
    dying.kill();
    await world.cluster.time.run(SESSION_MS - 2_100);
    expect(stuck.held.size).toBe(2);
    await until(() => stuck.held.size === 4);
    const other = member('other');
    await until(() => stuck.errors.length > 0);
    // UNKNOWN_MEMBER_ID if the member was waiting for a response, and FENCED_MEMBER_EPOCH if it was not.
    expect([25, 110]).toContain(stuck.errors[0]);
    await until(() => sizes(stuck, other) === '2,2');
  });

  test('need not release partitions that they were never told about', async () => {
    await topic('orders', 6);
    const polling = member('polling');
    await until(() => polling.held.size === 6);
    const other = streamed('other');
    await until(() => sizes(polling, other) === '3,3');
    const told = polling.assignments;
    // Between two heartbeats, the member is assigned the other one's partitions, and then they are revoked again.
    other.leave();
    await world.cluster.time.run(100);
    const successor = streamed('successor');
    await until(() => successor.held.size === 3, 1_000);
    expect(polling.assignments).toBe(told);
    await world.cluster.time.run(2 * SESSION_MS);
    expect([polling.joins, sizes(polling, successor)]).toEqual([1, '3,3']);
  });

  test('with an instance id get their partitions back after a restart, and a concurrent duplicate is refused', async () => {
    await topic('orders', 4);
    const members = [member('a', { instanceId: 'one' }), member('b', { instanceId: 'two' })];
    await until(() => sizes(...members) === '2,2');
    const before = [...(members[0]?.held ?? [])].sort();
    const twin = member('twin', { instanceId: 'one' });
    await until(() => twin.errors.length > 0);
    expect(twin.errors).toEqual([111]);
    expect((await world.settle(members[0]?.leave(-2) ?? Promise.resolve(undefined)))?.memberEpoch).toBe(-2);
    const assignments = members[1]?.assignments;
    const successor = member('a-again', { instanceId: 'one' });
    await until(() => successor.held.size === 2, 1_000);
    expect([...successor.held].sort()).toEqual(before);
    expect(members[1]?.assignments).toBe(assignments);
  });

  test('can subscribe by pattern, and pick up new topics', async () => {
    await topic('orders', 2);
    const a = member('a', { pattern: 'ord(ers|inary)', topics: [] });
    await until(() => a.held.size === 2);
    await topic('ordinary', 3);
    await until(() => a.held.size === 5);
  });
});

describe('ConsumerGroupHeartbeat', () => {
  const joining = {
    groupId: 'billing',
    memberId: 'm',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: 10_000,
    subscribedTopicNames: ['orders'],
    serverAssignor: null,
    topicPartitions: [],
  };
  const beating = { ...joining, rebalanceTimeoutMs: -1, subscribedTopicNames: null, topicPartitions: null };

  test('treats null fields as unchanged, and repeats the assignment only for a full request', async () => {
    const topicId = await topic('orders', 1);
    const caller = await coordinatorOf(world, 'billing');
    const all = { topicPartitions: [{ topicId, partitions: [0] }] };
    const { memberEpoch, ...joined } = await caller.ask(consumerGroupHeartbeat, 1, joining);
    expect(joined).toMatchObject({ errorCode: 0, memberId: 'm', heartbeatIntervalMs: 2_000, assignment: all });
    expect(memberEpoch).toBeGreaterThan(0);
    expect(await caller.ask(consumerGroupHeartbeat, 1, { ...beating, memberEpoch })).toMatchObject({ errorCode: 0, assignment: null });
    const whole = { ...joining, memberEpoch, topicPartitions: all.topicPartitions };
    expect(await caller.ask(consumerGroupHeartbeat, 1, whole)).toMatchObject({ errorCode: 0, memberEpoch, assignment: all });
  });

  test('lets a member join without topics, because Java’s clients match patterns themselves', async () => {
    const topicId = await topic('orders', 1);
    const caller = await coordinatorOf(world, 'billing');
    const { errorCode, memberEpoch } = await caller.ask(consumerGroupHeartbeat, 1, { ...joining, subscribedTopicNames: [] });
    expect([errorCode, memberEpoch > 0]).toEqual([0, true]);
    await caller.ask(consumerGroupHeartbeat, 1, { ...beating, memberEpoch, subscribedTopicNames: ['orders'] });
    await world.cluster.time.run(1_000);
    const { assignment } = await caller.ask(consumerGroupHeartbeat, 1, { ...beating, memberEpoch });
    expect(assignment).toEqual({ topicPartitions: [{ topicId, partitions: [0] }] });
  });

  test('generates the member id in version 0, and requires the client to supply it in version 1', async () => {
    await topic('orders', 1);
    const caller = await coordinatorOf(world, 'billing');
    const { memberId } = await caller.ask(consumerGroupHeartbeat, 0, { ...joining, memberId: '' });
    expect(memberId).toMatch(/^[0-9a-f]{32}$/);
    expect(await caller.ask(consumerGroupHeartbeat, 1, { ...joining, memberId: '' })).toMatchObject({ errorCode: 42 });
  });

  test('refuses invalid requests with error codes that clients know', async () => {
    await topic('orders', 1);
    const caller = await coordinatorOf(world, 'billing');
    const codeOf = async (request: object) => (await caller.ask(consumerGroupHeartbeat, 1, { ...joining, ...request })).errorCode;
    expect(await codeOf({ memberEpoch: 5 })).toBe(25);
    expect(await codeOf({ memberEpoch: -1 })).toBe(25);
    expect(await codeOf({ memberEpoch: -2 })).toBe(42);
    expect(await codeOf({ serverAssignor: 'client' })).toBe(112);
    expect(await codeOf({ serverAssignor: 'range' })).toBe(0);
    expect(await codeOf({ subscribedTopicNames: null, subscribedTopicRegex: '(' })).toBe(128);
    expect(await codeOf({ subscribedTopicNames: null })).toBe(42);
    expect(await codeOf({ rebalanceTimeoutMs: -1 })).toBe(42);
    expect(await codeOf({ ...beating, memberEpoch: 50 })).toBe(110);
  });
});

describe('offsets and descriptions', () => {
  test('a member commits and fetches offsets with its epoch, and appears in group descriptions', async () => {
    const topicId = await topic('orders', 2);
    const a = member('a');
    await until(() => a.held.size === 2);
    const caller = await coordinatorOf(world, 'billing');
    const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: null }];
    const commit = { groupId: 'billing', memberId: 'a', generationIdOrMemberEpoch: a.epoch, topics: [{ topicId, partitions }] };
    expect(await caller.ask(offsetCommit, 10, commit)).toMatchObject({ topics: [{ partitions: [{ errorCode: 0 }] }] });
    const group = { groupId: 'billing', memberId: 'a', memberEpoch: a.epoch, topics: [{ topicId, partitionIndexes: [0] }] };
    const fetched = await caller.ask(offsetFetch, 10, { groups: [group], requireStable: true });
    expect(fetched).toMatchObject({ groups: [{ errorCode: 0, topics: [{ partitions: [{ committedOffset: 5 }] }] }] });
    const codeOf = async (reader: object) =>
      (await caller.ask(offsetFetch, 9, { groups: [{ groupId: 'billing', topics: [], ...reader }] })).groups[0]?.errorCode;
    expect(await codeOf({ memberId: 'gone', memberEpoch: 1 })).toBe(25);
    expect(await codeOf({ memberId: 'a', memberEpoch: a.epoch + 1 })).toBe(113);
    expect(await codeOf({})).toBe(0);

    const target = { topicPartitions: [{ topicId, topicName: 'orders', partitions: [0, 1] }] };
    for (const version of [0, 1]) {
      const { groups } = await caller.ask(consumerGroupDescribe, version, {
        groupIds: ['billing', 'none'],
        includeAuthorizedOperations: true,
      });
      expect(groups).toMatchObject([
        {
          errorCode: 0,
          groupId: 'billing',
          groupState: 'Stable',
          assignorName: 'uniform',
          members: [{ memberId: 'a', clientId: 'a', subscribedTopicNames: ['orders'], assignment: target, targetAssignment: target }],
        },
        { errorCode: 69 },
      ]);
    }
    expect(await caller.ask(describeGroups, 6, { groups: ['billing'] })).toMatchObject({ groups: [{ errorCode: 69 }] });
    const { members } = await world.settle(world.client.admin.groups.describe('billing'));
    expect(members).toMatchObject([{ memberId: 'a', clientId: 'a', host: expect.stringMatching(/^10(\.\d+){3}$/) }]);
  });
});
