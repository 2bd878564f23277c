/** Tests classic groups as the Kafka protocol layer calls them, with a coordinator whose log the test controls. */
import { beforeEach, describe, expect, it, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { GroupCoordinators } from '../../../src/broker/coordinators/groups/coordinators.ts';
import type { OffsetsTopic } from '../../../src/broker/coordinators/groups/offsets-topic.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { ClassicGroupOperations, type ClassicJoinInput } from '../../../src/broker/operations/groups/classic-groups.ts';
import { MAX_MEMBER_BYTES } from '../../../src/broker/operations/groups/classic-input.ts';
import { GroupOperations } from '../../../src/broker/operations/groups/groups.ts';
import type { JoinGroupResult } from '../../../src/coordinator/group/classic/requests.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { consumerAssignment, consumerSubscription } from '../../coordinator/group/classic/consumer-bytes.ts';
import { neverAborted, outcome } from '../../rsm/fakes.ts';
import { topicId } from '../fake-replica.ts';
import { LocalCoordinator } from '../groups/local-coordinator.ts';
import { settled } from '../manual-environment.ts';

const caller = { principal: ANONYMOUS, host: '10.0.0.1', clientId: 'billing-1', listener: 'external' };
const call: Call = { caller, signal: neverAborted, timeoutMs: 0, forwarded: false };
const key = partitionKey(topicId, 1);
const offset = { key, offset: 7n, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: true };

let here: LocalCoordinator;
let classic: ClassicGroupOperations;
let groups: GroupOperations;

beforeEach(async () => {
  here = new LocalCoordinator();
  const options = { context: here.context, coordinators: here.coordinators, topic: {} as OffsetsTopic };
  classic = new ClassicGroupOperations(options);
  groups = new GroupOperations(options);
  await here.lead();
});

const first: ClassicJoinInput = {
  groupId: 'g',
  memberId: '',
  instanceId: '',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 60_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: consumerSubscription(['topic-1']) }],
  requireKnownMemberId: false,
  canSkipAssignment: false,
};
const codeOf = async (promise: Promise<unknown>) => {
  const seen = outcome(promise);
  await settled();
  return seen.code ?? 'none';
};

/** Starts one member with the given assignment. Default: both partitions of the topic. */
async function working(join: Partial<ClassicJoinInput> = {}, assignment = consumerAssignment({ 'topic-1': [0, 1] })) {
  const joining = classic.joinGroup({ ...first, ...join }, call);
  await settled();
  await here.environment.advance(500);
  const joined = await joining;
  await classic.syncGroup({ ...identity(joined), assignments: new Map([[joined.memberId, assignment]]) }, call);
  return joined;
}

const identity = ({ memberId, generation, protocolType, protocol }: JoinGroupResult) => {
  return { groupId: 'g', instanceId: '', memberId, generation, protocolType, protocol };
};

describe('a group of consumers', () => {
  it('is listed and described like any other group, with its members’ subscriptions and assignments', async () => {
    const { memberId } = await working();
    expect((await groups.listGroups(call)).groups.map(({ state, size, classic: of }) => [state, size, of?.phase])).toEqual([
      ['stable', 1, 'stable'],
    ]);
    const described = await groups.describeGroup('g', call);
    expect(described.members).toMatchObject([
      {
        connected: true,
        assigned: [partitionKey(topicId, 0), key],
        revoked: [],
        member: { memberId, clientId: 'billing-1', host: '10.0.0.1', epoch: 1, subscription: { topics: ['topic-1'], assignor: 'range' } },
      },
    ]);
    expect(described.classic?.members[0]).toMatchObject({ metadata: consumerSubscription(['topic-1']) });
  });

  it('keeps the offsets of subscribed topics, and a reset with members is refused unless it evicts them', async () => {
    const joined = await working();
    const commit = () => classic.commitOffsets({ ...identity(joined), offsets: [offset] }, call);
    expect(await commit()).toEqual([{ offset: 7 }]);
    expect(await codeOf(groups.deleteOffsets('g', [key], call))).toBe('GROUP_SUBSCRIBED_TO_TOPIC');
    expect(await codeOf(groups.deleteGroup('g', call))).toBe('NON_EMPTY_GROUP');
    const reset = (evict: boolean) => groups.resetOffsets({ groupId: 'g', offsets: [{ ...offset, offset: 2n }], evict }, call);
    expect(await codeOf(reset(false))).toBe('NON_EMPTY_GROUP');
    await reset(true);
    expect([await codeOf(commit()), await codeOf(classic.heartbeat(identity(joined), call))]).toEqual([
      'UNKNOWN_MEMBER_ID',
      'UNKNOWN_MEMBER_ID',
    ]);
    expect((await groups.fetchOffsets('g', [], call)).committed.map(([, committed]) => committed.offset)).toEqual([2]);
    expect((await groups.describeGroup('g', call)).state).toBe('empty');
    await groups.deleteGroup('g', call);
  });
});

test('a group of another protocol type is listed and described, but its members’ metadata is not parsed', async () => {
  await working({ protocolType: 'connect', protocols: [{ name: 'sessioned', metadata: new Uint8Array([1, 2]) }] }, new Uint8Array([9]));
  const [listed] = (await groups.listGroups(call)).groups;
  expect(listed?.classic?.protocolType).toBe('connect');
  const { members } = await groups.describeGroup('g', call);
  expect(members).toMatchObject([{ assigned: [], member: { subscription: { topics: [] } } }]);
  expect(await codeOf(groups.deleteOffsets('g', [key], call))).toBe('GROUP_SUBSCRIBED_TO_TOPIC');
});

describe('a commit', () => {
  const commit = (generation: number, more: { memberId?: string; instanceId?: string; groupId?: string } = {}) =>
    codeOf(classic.commitOffsets({ groupId: 'g', memberId: '', instanceId: '', generation, offsets: [offset], ...more }, call));

  it('without membership is accepted only while the group has no members, and can be fetched', async () => {
    expect(await commit(-1)).toBe('none');
    expect((await groups.fetchOffsets('g', [key], call)).committed.length).toBe(1);
    await working();
    expect(await commit(-1)).toBe('UNKNOWN_MEMBER_ID');
  });

  it('is fenced by member, instance and generation', async () => {
    expect(await commit(1, { memberId: 'm' })).toBe('GROUP_ID_NOT_FOUND');
    const { memberId } = await working({ instanceId: 'i' });
    const codes = [
      commit(1, { memberId, instanceId: 'i' }),
      commit(1, { memberId }),
      commit(2, { memberId }),
      commit(-1, { memberId }),
      commit(1, { memberId: 'm' }),
      commit(1, { memberId: 'm', instanceId: 'i' }),
      commit(1, { memberId, instanceId: 'j' }),
    ];
    expect(await Promise.all(codes)).toEqual([
      ...['none', 'none', 'ILLEGAL_GENERATION', 'ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID', 'FENCED_INSTANCE_ID', 'UNKNOWN_MEMBER_ID'],
    ]);
    await classic.leaveGroup({ groupId: 'g', members: [{ memberId: '', instanceId: 'i' }] }, call);
    expect(await commit(1, { memberId })).toBe('UNKNOWN_MEMBER_ID');
  });
});

describe('input from members', () => {
  test.each<[string, Partial<ClassicJoinInput>, string]>([
    ['an empty group id is refused', { groupId: '' }, 'INVALID_GROUP_ID'],
    ['a session timeout that is too short is refused', { sessionTimeoutMs: 5_999 }, 'INVALID_SESSION_TIMEOUT'],
    ['a session timeout that is too long is refused', { sessionTimeoutMs: 1_800_001 }, 'INVALID_SESSION_TIMEOUT'],
    ['an empty protocol type is refused', { protocolType: '' }, 'INCONSISTENT_GROUP_PROTOCOL'],
    ['an empty protocol list is refused', { protocols: [] }, 'INCONSISTENT_GROUP_PROTOCOL'],
    [
      'metadata that is too large is refused',
      { protocols: [{ name: 'range', metadata: new Uint8Array(MAX_MEMBER_BYTES) }] },
      'MESSAGE_TOO_LARGE',
    ],
    ['an unknown member id is refused', { memberId: 'm' }, 'UNKNOWN_MEMBER_ID'],
  ])('%s', async (_what, join, code) => {
    expect(await codeOf(classic.joinGroup({ ...first, ...join }, call))).toBe(code);
  });

  it('is copied, so later changes to the request buffer do not affect it', async () => {
    const metadata = Buffer.from(consumerSubscription(['topic-1']));
    const joining = classic.joinGroup({ ...first, protocols: [{ name: 'range', metadata }] }, call);
    metadata.fill(0);
    await here.environment.advance(500);
    expect((await joining).members[0]?.metadata).toEqual(consumerSubscription(['topic-1']));
  });

  test('an assignment that is too large fails the leader’s SyncGroup with an error that names the limit', async () => {
    const assignments = new Map([['m', new Uint8Array(MAX_MEMBER_BYTES + 1)]]);
    const sync = { groupId: 'g', memberId: 'm', instanceId: '', generation: 1, protocolType: undefined, protocol: undefined, assignments };
    await expect(classic.syncGroup(sync, call)).rejects.toThrow('The assignment of member m has 4194305 bytes, but the limit is 4194304.');
  });
});

test('a loading coordinator accepts heartbeats and answers SyncGroup with REBALANCE_IN_PROGRESS, which clients understand', async () => {
  const of = () => {
    throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', 'about to');
  };
  const coordinators = { of, redirected: (_groupId: string, error: unknown) => error } as unknown as GroupCoordinators;
  classic = new ClassicGroupOperations({ context: here.context, coordinators, topic: {} as OffsetsTopic });
  const member = { groupId: 'g', memberId: 'm', instanceId: '', generation: 1, protocolType: undefined, protocol: undefined };
  expect(await codeOf(classic.heartbeat(member, call))).toBe('none');
  expect(await codeOf(classic.syncGroup({ ...member, assignments: new Map() }, call))).toBe('REBALANCE_IN_PROGRESS');
  expect(await codeOf(classic.joinGroup(first, call))).toBe('COORDINATOR_LOAD_IN_PROGRESS');
});
