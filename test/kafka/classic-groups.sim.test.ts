import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { deleteGroups } from '../../src/kafka/api/delete-groups.ts';
import { describeGroups } from '../../src/kafka/api/describe-groups.ts';
import { heartbeat } from '../../src/kafka/api/heartbeat.ts';
import { joinGroup } from '../../src/kafka/api/join-group.ts';
import { leaveGroup } from '../../src/kafka/api/leave-group.ts';
import { listGroups } from '../../src/kafka/api/list-groups.ts';
import { offsetCommit } from '../../src/kafka/api/offset-commit.ts';
import { offsetDelete } from '../../src/kafka/api/offset-delete.ts';
import { offsetFetch } from '../../src/kafka/api/offset-fetch.ts';
import { syncGroup } from '../../src/kafka/api/sync-group.ts';
import { SimWorld } from '../broker/sim-world.ts';
import type { KafkaCaller } from './caller.ts';
import { coordinatorOf } from './group-caller.ts';

let world: SimWorld;

beforeAll(async () => {
  world = await SimWorld.start({ settings: { 'offsets.topic.num.partitions': '4', 'group.initial.rebalance.delay.ms': '0' } });
  await world.createTopic('orders');
  await world.createTopic('returns');
});
afterAll(() => world[Symbol.asyncDispose]());

const metadata = Uint8Array.of(1, 2, 3);
const terms = {
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 20_000,
  protocolType: 'connect',
  protocols: [{ name: 'sessioned', metadata }],
};

/** Joins as a client does, with the member id that the coordinator returns. */
async function joined(caller: KafkaCaller, version: number, groupId: string) {
  const first = await caller.ask(joinGroup, version, { ...terms, groupId, memberId: '' });
  expect(first.errorCode).toBe(version < 4 ? 0 : 79);
  expect(first.memberId).toMatch(/^test-/);
  return version < 4 ? first : caller.ask(joinGroup, version, { ...terms, groupId, memberId: first.memberId });
}

describe('members of the classic protocol', () => {
  test('join, sync, send heartbeats and leave in every version', async () => {
    for (let version = joinGroup.versions[0]; version <= joinGroup.versions[1]; version++) {
      const groupId = `version-${version}`;
      const caller = await coordinatorOf(world, groupId);
      const { memberId, generationId, leader, members, protocolName, protocolType } = await joined(caller, version, groupId);
      expect(leader).toBe(memberId);
      expect([protocolName, protocolType]).toEqual(['sessioned', version < 7 ? null : 'connect']);
      expect(members.map((member) => [member.memberId, [...member.metadata]])).toEqual([[memberId, [1, 2, 3]]]);

      const named = { protocolType: 'connect', protocolName: 'sessioned' };
      const assignments = [{ memberId, assignment: Uint8Array.of(9) }];
      const share = await caller.ask(syncGroup, Math.min(version, 5), { groupId, generationId, memberId, ...named, assignments });
      expect([share.errorCode, [...share.assignment]]).toEqual([0, [9]]);

      const beat = { groupId, generationId, memberId };
      expect(await caller.ask(heartbeat, Math.min(version, 4), beat)).toMatchObject({ errorCode: 0 });
      expect(await caller.ask(heartbeat, Math.min(version, 4), { ...beat, generationId: 7 })).toMatchObject({ errorCode: 22 });

      const leaving = { groupId, memberId, members: [{ memberId, groupInstanceId: null }] };
      const left = await caller.ask(leaveGroup, Math.min(version, 5), leaving);
      expect([left.errorCode, left.members[0]?.errorCode]).toEqual([0, version < 3 ? undefined : 0]);
      const again = await caller.ask(leaveGroup, Math.min(version, 5), leaving);
      expect([again.errorCode, again.members[0]?.errorCode]).toEqual(version < 3 ? [25, undefined] : [0, 25]);
    }
  });

  test('that restart as the static leader are told that they lead only in versions with skipAssignment', async () => {
    const groupId = 'static';
    const identity = { groupId, groupInstanceId: 'i' };
    const caller = await coordinatorOf(world, groupId);
    const join = (version: number) => caller.ask(joinGroup, version, { ...terms, ...identity, memberId: '' });
    const { memberId, generationId } = await join(8);
    const named = { protocolType: 'connect', protocolName: 'sessioned' };
    await caller.ask(syncGroup, 5, { ...identity, ...named, generationId, memberId, assignments: [] });
    expect(await join(8)).toMatchObject({ errorCode: 0, leader: memberId, members: [] });
    const returned = await join(9);
    expect(returned).toMatchObject({ errorCode: 0, leader: returned.memberId, skipAssignment: true });
  });

  test('must rejoin when a second member joins, and the second member waits for them', async () => {
    const groupId = 'two';
    const caller = await coordinatorOf(world, groupId);
    const other = await coordinatorOf(world, groupId);
    const { memberId, generationId } = await joined(caller, 9, groupId);
    const sync = { groupId, memberId, protocolType: 'connect', protocolName: 'sessioned', assignments: [] };
    await caller.ask(syncGroup, 5, { ...sync, generationId });

    const second = joined(other, 9, groupId);
    const beat = { groupId, generationId, memberId };
    const isToJoin = async () => (await caller.ask(heartbeat, 4, beat)).errorCode === 27;
    while (!(await isToJoin())) await world.cluster.time.run(100);
    const first = await caller.ask(joinGroup, 9, { ...terms, groupId, memberId });
    expect(first).toMatchObject({ errorCode: 0, generationId: generationId + 1, leader: memberId });
    expect(first.members).toHaveLength(2);
    expect(await second).toMatchObject({ errorCode: 0, generationId: generationId + 1, leader: memberId, members: [] });
  });

  test('are not waited for if their connection ends during a join', async () => {
    const groupId = 'gone';
    const caller = await coordinatorOf(world, groupId);
    const other = await coordinatorOf(world, groupId);
    const { memberId, generationId } = await joined(caller, 9, groupId);
    const { memberId: otherId } = await other.ask(joinGroup, 9, { ...terms, groupId, memberId: '' });
    void other.send(joinGroup, 9, { ...terms, groupId, memberId: otherId });
    while ((await caller.ask(heartbeat, 4, { groupId, generationId, memberId })).errorCode !== 27) await world.cluster.time.run(100);
    other.session.close();
    const { members, errorCode } = await caller.ask(joinGroup, 9, { ...terms, groupId, memberId });
    expect([errorCode, members.length]).toEqual([0, 1]);
  });

  test('keep their generation when their coordinator is killed', async () => {
    const groupId = 'moving';
    const caller = await coordinatorOf(world, groupId);
    const { memberId, generationId } = await joined(caller, 9, groupId);
    const sync = { groupId, generationId, memberId, protocolType: 'connect', protocolName: 'sessioned' };
    await caller.ask(syncGroup, 5, { ...sync, assignments: [{ memberId, assignment: Uint8Array.of(9) }] });
    const { coordinator } = await world.settle(world.client.admin.groups.describe(groupId));
    world.cluster.kill(coordinator);
    const successor = await coordinatorOf(world, groupId, coordinator === 1 ? 2 : 1);
    expect(await successor.ask(heartbeat, 4, { groupId, generationId, memberId })).toMatchObject({ errorCode: 0 });
    const { assignment } = await successor.ask(syncGroup, 5, { ...sync, assignments: [] });
    expect([...assignment]).toEqual([9]);
    await world.settle(world.cluster.start(coordinator));
  });

  test('are the only clients that can commit, and only in the current generation', async () => {
    const groupId = 'committing';
    const caller = await coordinatorOf(world, groupId);
    const { memberId, generationId } = await joined(caller, 9, groupId);
    await caller.ask(syncGroup, 5, {
      groupId,
      generationId,
      memberId,
      protocolType: 'connect',
      protocolName: 'sessioned',
      assignments: [],
    });
    const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: null }];
    const codeOf = async (version: number, given: object) => {
      const commit = { groupId, memberId, generationIdOrMemberEpoch: generationId, topics: [{ name: 'orders', partitions }], ...given };
      return (await caller.ask(offsetCommit, version, commit)).topics[0]?.partitions[0]?.errorCode;
    };
    expect(await codeOf(8, {})).toBe(0);
    expect(await codeOf(8, { generationIdOrMemberEpoch: generationId + 1 })).toBe(22);
    expect(await codeOf(8, { memberId: 'another' })).toBe(25);
    expect(await codeOf(8, { memberId: '', generationIdOrMemberEpoch: -1 })).toBe(25);
  });

  test('get GROUP_ID_NOT_FOUND for an unknown group from OffsetCommit version 9 on', async () => {
    const groupId = 'never-was';
    const caller = await coordinatorOf(world, groupId);
    const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: null }];
    const commit = { groupId, memberId: 'a', generationIdOrMemberEpoch: 3, topics: [{ name: 'orders', partitions }] };
    expect(await caller.ask(offsetCommit, 8, commit)).toMatchObject({ topics: [{ partitions: [{ errorCode: 22 }] }] });
    expect(await caller.ask(offsetCommit, 9, commit)).toMatchObject({ topics: [{ partitions: [{ errorCode: 69 }] }] });
  });
});

describe('group administration', () => {
  test('a group with members can be described and listed, but not deleted', async () => {
    const groupId = 'described';
    const caller = await coordinatorOf(world, groupId);
    const { memberId, generationId } = await joined(caller, 9, groupId);
    const list = async (version: number, filters: object) =>
      (await caller.ask(listGroups, version, filters)).groups.filter((group) => group.groupId === groupId);
    expect(await list(5, {})).toMatchObject([{ protocolType: 'connect', groupState: 'CompletingRebalance', groupType: 'classic' }]);
    const assignments = [{ memberId, assignment: Uint8Array.of(9) }];
    await caller.ask(syncGroup, 5, {
      groupId,
      generationId,
      memberId,
      protocolType: 'connect',
      protocolName: 'sessioned',
      assignments,
    });
    for (let version = 0; version <= 6; version++) {
      const { groups } = await caller.ask(describeGroups, version, { groups: [groupId], includeAuthorizedOperations: version >= 3 });
      expect(groups).toMatchObject([
        {
          errorCode: 0,
          groupId,
          groupState: 'Stable',
          protocolType: 'connect',
          protocolData: 'sessioned',
          members: [{ memberId, clientId: 'test', clientHost: '/10.0.0.1' }],
          authorizedOperations: version < 3 ? -2_147_483_648 : expect.toSatisfy((bits: number) => bits > 0),
        },
      ]);
      expect([...(groups[0]?.members[0]?.memberAssignment ?? [])]).toEqual([9]);
    }
    for (let version = 0; version <= 5; version++) expect(await list(version, {})).toHaveLength(1);
    expect(await list(4, { statesFilter: ['stable'] })).toHaveLength(1);
    expect(await list(4, { statesFilter: ['Empty'] })).toHaveLength(0);
    expect(await list(5, { typesFilter: ['Classic'] })).toHaveLength(1);
    expect(await list(5, { typesFilter: ['consumer'] })).toHaveLength(0);
    for (let version = 0; version <= 3; version++)
      expect(await caller.ask(deleteGroups, version, { groupsNames: [groupId] })).toMatchObject({ results: [{ groupId, errorCode: 68 }] });
  });

  test('an empty group can be described, and its offsets and the group itself can be deleted', async () => {
    const groupId = 'left-over';
    const caller = await coordinatorOf(world, groupId);
    const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: null }];
    const topics = ['orders', 'returns'].map((name) => ({ name, partitions }));
    await caller.ask(offsetCommit, 8, { groupId, memberId: '', generationIdOrMemberEpoch: -1, topics });
    expect(await caller.ask(describeGroups, 6, { groups: [groupId] })).toMatchObject({ groups: [{ errorCode: 0, groupState: 'Empty' }] });

    const forget = { groupId, topics: [{ name: 'orders', partitions: [{ partitionIndex: 0 }, { partitionIndex: 9 }] }] };
    const forgotten = await caller.ask(offsetDelete, 0, forget);
    expect(forgotten).toMatchObject({ errorCode: 0, topics: [{ partitions: [{ errorCode: 0 }, { errorCode: 3 }] }] });
    expect((await caller.ask(offsetFetch, 7, { groupId, topics: null })).topics.map(({ name }) => name)).toEqual(['returns']);

    expect(await caller.ask(deleteGroups, 3, { groupsNames: [groupId] })).toMatchObject({ results: [{ errorCode: 0 }] });
    expect(await caller.ask(deleteGroups, 3, { groupsNames: [groupId] })).toMatchObject({ results: [{ errorCode: 69 }] });
    expect(await caller.ask(offsetDelete, 0, forget)).toMatchObject({ errorCode: 69, topics: [] });
    expect(await caller.ask(describeGroups, 5, { groups: [groupId] })).toMatchObject({ groups: [{ errorCode: 0, groupState: 'Dead' }] });
    expect(await caller.ask(describeGroups, 6, { groups: [groupId] })).toMatchObject({ groups: [{ errorCode: 69, groupState: 'Dead' }] });
  });
});
