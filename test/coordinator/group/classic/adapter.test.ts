/** Members of Kafka's classic protocol and of KIP-848 in one group, request by request. */

import { beforeEach, expect, it, vi } from 'vitest';
import type { TopicId } from '../../../../src/base/ids.ts';
import { readAssignment } from '../../../../src/coordinator/group/classic/consumer-protocol.ts';
import type { JoinGroupRequest, JoinGroupResult } from '../../../../src/coordinator/group/classic/requests.ts';
import { resetOffsets } from '../../../../src/coordinator/group/offsets/offsets.ts';
import { numberOf, partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import { rejectionCodeOf } from '../../../refusal.ts';
import { neverAborted } from '../../../rsm/fakes.ts';
import { details, Topics } from '../fixtures.ts';
import { consumerAssignment, consumerSubscription } from './consumer-bytes.ts';
import { ClassicWorld, GROUP, REBALANCE_MS, SESSION_MS } from './world.ts';

let world: ClassicWorld;
let topicId: TopicId;

beforeEach(async () => {
  world = await ClassicWorld.start();
  topicId = world.topics.create(1, 4);
});

/** The join request of a member that owns these partitions, and keeps them while it joins. */
const says = (...owned: number[]): Partial<JoinGroupRequest> => ({
  protocols: [{ name: 'cooperative-sticky', metadata: consumerSubscription(['topic-1'], owned.length === 0 ? {} : { 'topic-1': owned }) }],
});

/** Lets the coordinator process the changes. */
const turn = () => world.environment.advance(1);

async function again({ memberId }: JoinGroupResult, ...owned: number[]): Promise<JoinGroupResult> {
  const joining = world.join({ memberId, ...says(...owned) });
  joining.catch(() => undefined);
  await turn();
  return joining;
}

/** Syncs, and returns the leader's assignment. If there is no leader, returns the coordinator's. */
async function share(member: JoinGroupResult, assignments: Readonly<Record<string, readonly number[]>> = {}): Promise<readonly number[]> {
  const assigned = Object.entries(assignments).map(([id, partitions]) => [id, consumerAssignment({ 'topic-1': partitions })] as const);
  const { memberId, generation, protocolType, protocol } = member;
  const asked = { memberId, instanceId: '', generation, protocolType, protocol, assignments: new Map(assigned) };
  const { assignment } = await world.coordinator.classic.sync(GROUP, asked, neverAborted);
  return (readAssignment(assignment) ?? []).flatMap(({ partitions }) => partitions);
}

/** Joins a KIP-848 member. Returns a function that lists its assigned partitions. */
async function consumer(memberId: string): Promise<() => number[]> {
  let told: number[] = [];
  const connection = {
    sendUpdate: ({ assigned }: { readonly assigned: ReadonlySet<Parameters<typeof numberOf>[0]> | undefined }) => {
      if (assigned !== undefined) told = [...assigned].map(numberOf).sort();
    },
    requestAssignment: () => undefined,
    end: () => undefined,
  };
  const member = details(memberId, ['topic-1'], { sessionTimeoutMs: 1_000_000 });
  await world.coordinator.join({ groupId: GROUP, member, epoch: 0, held: new Set() }, connection);
  await turn();
  return () => told;
}

async function alone(): Promise<JoinGroupResult> {
  const [a] = (await world.joinAll(says())) as [JoinGroupResult];
  expect(await share(a, { [a.memberId]: [0, 1, 2, 3] })).toEqual([0, 1, 2, 3]);
  return a;
}

it('an unassigned partition is not given to another member until its owner reports that it released it', async () => {
  const a = await alone();
  const joining = world.join(says());
  const rejoined = await again(a, 0, 1, 2, 3);
  const b = await joining;
  const shares = [share(rejoined, { [a.memberId]: [0, 1] }), share(b)];
  expect(await Promise.all(shares)).toEqual([[0, 1], []]);

  const c = await consumer('c');
  expect(c()).toEqual([]);
  expect(await rejectionCodeOf(world.heartbeat(rejoined))).toBe('REBALANCE_IN_PROGRESS');
  await again(a, 0, 1);
  await turn();
  expect(c().length).toBeGreaterThan(0);
  expect(c().every((partition) => partition > 1)).toBe(true);
});

it('a member that never rejoins is evicted after its rebalance timeout, and loses its partitions after its session timeout', async () => {
  const a = await alone();
  const b = await consumer('b');
  for (let ms = 0; ms < REBALANCE_MS; ms += SESSION_MS / 2) {
    expect(await rejectionCodeOf(world.heartbeat(a))).toBe('REBALANCE_IN_PROGRESS');
    await world.environment.advance(SESSION_MS / 2);
  }
  expect(b()).toEqual([]);
  expect(await rejectionCodeOf(world.heartbeat(a))).toBe('ILLEGAL_GENERATION');
  expect(await rejectionCodeOf(again(a, 0, 1, 2, 3))).toBe('UNKNOWN_MEMBER_ID');
  await world.environment.advance(SESSION_MS);
  await turn();
  expect(b()).toEqual([0, 1, 2, 3]);
});

it('a member that released everything gets its assignment at once, and can commit only for its own partitions', async () => {
  const a = await alone();
  const b = await consumer('b');
  const commit = async ({ generation }: JoinGroupResult) => {
    const offset = { offset: 5, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: true };
    const offsets = new Map([0, 1, 2, 3].map((partition) => [partitionKey(topicId, partition), offset]));
    const asked = { groupId: GROUP, memberId: a.memberId, memberEpoch: generation, kafkaInstanceId: '', offsets };
    return [...(await world.coordinator.commit(asked)).values()].map((outcome) => ('error' in outcome ? outcome.error.code : 'none'));
  };
  expect(await commit(a)).toEqual(Array(4).fill('none'));
  const joined = await again(a);
  const mine = await share(joined);
  await turn();
  expect([...mine, ...b()].sort()).toEqual([0, 1, 2, 3]);
  expect(mine).toHaveLength(2);
  const codes = await commit(joined);
  expect(codes.map((code, partition) => [partition, code]).filter(([, code]) => code === 'none')).toEqual(
    mine.map((each) => [each, 'none']),
  );
  expect(new Set(codes)).toEqual(new Set(['none', 'ILLEGAL_GENERATION']));
});

it('the group becomes classic again when the last KIP-848 member leaves, even across a failover', async () => {
  const a = await alone();
  await consumer('b');
  const joined = await again(a);
  await share(joined);
  await world.coordinator.leave(GROUP, 'b');
  await turn();
  expect(await rejectionCodeOf(world.heartbeat(joined))).toBe('REBALANCE_IN_PROGRESS');
  const all = await again(a, 0, 1);
  expect(all.leader).toBe('');
  expect(await share(all)).toEqual([0, 1, 2, 3]);
  expect(world.phase).toBe('preparing');
  await world.failover();
  expect(world.phase).toBe('preparing');
  expect(await rejectionCodeOf(world.heartbeat(all))).toBe('REBALANCE_IN_PROGRESS');
  const led = await again(a, 0, 1, 2, 3);
  expect(led).toMatchObject({ leader: a.memberId, generation: all.generation + 1 });
  expect(await share(led, { [a.memberId]: [0, 1, 2, 3] })).toEqual([0, 1, 2, 3]);
});

it('resetting offsets makes classic members rejoin', async () => {
  const a = await alone();
  await consumer('b');
  const joined = await again(a);
  await share(joined);
  await world.coordinator.run((image) => ({
    records: resetOffsets(image, { groupId: GROUP, offsets: new Map(), evict: true }, 0),
    response: undefined,
  }));
  expect(await rejectionCodeOf(world.heartbeat(joined))).toBe('ILLEGAL_GENERATION');
  expect(await share(await again(a))).toHaveLength(2);
});

it('a KIP-848 member cannot join a classic group whose assignments have user data', async () => {
  const [a] = (await world.joinAll(says())) as [JoinGroupResult];
  const assignment = consumerAssignment({ 'topic-1': [0] });
  // Appends user data of length 1, which is where Kafka Streams puts its assignment.
  const withData = new Uint8Array([...assignment.subarray(0, -4), 0, 0, 0, 1, 7]);
  const { memberId, generation, protocolType, protocol } = a;
  const asked = { memberId, instanceId: '', generation, protocolType, protocol, assignments: new Map([[memberId, withData]]) };
  await world.coordinator.classic.sync(GROUP, asked, neverAborted);
  expect(await rejectionCodeOf(consumer('b'))).toBe('GROUP_ID_NOT_FOUND');
  await world.heartbeat(a);
});

it('a new coordinator does not send a classic member an assignment without a topic that it does not know yet', async () => {
  const a = await alone();
  await consumer('b');
  const joined = await again(a);
  const { store } = world.topics;
  const stale = vi.spyOn(store, 'image', 'get').mockReturnValue(new Topics().store.image);
  expect(await rejectionCodeOf(share(joined))).toBe('REBALANCE_IN_PROGRESS');
  stale.mockRestore();
  expect(await share(joined)).toHaveLength(2);
});

it('a policy that refuses upgrades keeps KIP-848 members out until the classic members have left', async () => {
  world.settings = { ...world.settings, refusesUpgrade: true };
  const a = await alone();
  expect(await rejectionCodeOf(consumer('b'))).toBe('GROUP_ID_NOT_FOUND');
  await world.coordinator.classic.leave(GROUP, [{ memberId: a.memberId, instanceId: '' }]);
  expect((await consumer('b'))()).toEqual([0, 1, 2, 3]);
});

it('a policy that refuses downgrades lets the coordinator go on assigning to the classic members', async () => {
  world.settings = { ...world.settings, refusesDowngrade: true };
  const a = await alone();
  await consumer('b');
  await share(await again(a));
  await world.coordinator.leave(GROUP, 'b');
  await turn();
  const all = await again(a, 0, 1);
  expect(await share(all)).toEqual([0, 1, 2, 3]);
  expect([world.phase, await rejectionCodeOf(world.heartbeat(all))]).toEqual(['none', 'none']);
});
