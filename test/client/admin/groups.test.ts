/** Tests the group admin: its requests to coordinators, and how it converts their responses. */
import { describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { type TopicId, topicIdToBytes } from '../../../src/base/ids.ts';
import type { GroupAdmin } from '../../../src/client/admin/groups.ts';
import { GroupState, Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

const { method } = Groups;
const ID = 'ab'.repeat(16);
const topicId = topicIdToBytes(ID as TopicId);
const base64 = Buffer.from(topicId).toString('base64');
const orders = { name: 'orders', topicId, partitions: [{ partition: 0, leader: 1, replicas: [1] }] };

const refusal = (code: ErrorCode, message = 'no') => ({ code: ErrorCodes[code].code, message, retriable: ErrorCodes[code].retriable });
const failure = (promise: Promise<unknown>): Promise<FlotillaError> =>
  promise.then(
    (value) => Promise.reject(new Error(`no error, but ${JSON.stringify(value)}`)),
    (error) => error,
  );

/** Broker 2 is the coordinator. */
async function open(brokers = new ScriptedBrokers(3, { topics: [orders] })): Promise<{ brokers: ScriptedBrokers; groups: GroupAdmin }> {
  brokers.answer(method.findCoordinator, { coordinator: { brokerId: 2, address: 'b2:9400' } });
  const { admin } = await brokers.client();
  return { brokers, groups: admin.groups };
}

describe('the list of groups', () => {
  it('merges the groups of all live brokers, sorted by name and without duplicates', async () => {
    const nodes = [1, 2, 3, 4].map((brokerId) => ({ brokerId, address: brokerId === 4 ? '' : `b${brokerId}:9400`, alive: brokerId !== 3 }));
    const { brokers, groups } = await open(new ScriptedBrokers(3, { brokers: nodes }));
    brokers.answer(method.listGroups, (_request, broker) => ({
      groups:
        broker === 1
          ? [
              { groupId: 'c', state: GroupState.EMPTY, protocolType: 'connect' },
              { groupId: 'b', state: GroupState.ASSIGNING, members: 1 },
            ]
          : [
              { groupId: 'd', state: GroupState.STABLE, members: 4 },
              { groupId: 'b', state: GroupState.RECONCILING, members: 2 },
              { groupId: 'a', state: GroupState.RECONCILING, members: 3 },
            ],
    }));
    expect(await brokers.settle(groups.list())).toEqual([
      { group: 'a', state: 'reconciling', members: 3, protocolType: 'consumer' },
      { group: 'b', state: 'reconciling', members: 2, protocolType: 'consumer' },
      { group: 'c', state: 'empty', members: 0, protocolType: 'connect' },
      { group: 'd', state: 'stable', members: 4, protocolType: 'consumer' },
    ]);
    expect(brokers.calls('ListGroups').map(({ broker }) => broker)).toEqual([1, 2]);
  });

  it('retries a broker that does not answer, and names it on timeout', async () => {
    const { brokers, groups } = await open();
    let silent = true;
    brokers.answer(method.listGroups, (_request, broker) => {
      if (broker === 3 && silent) throw new FlotillaError('REQUEST_TIMED_OUT', 'it hangs');
      return { groups: [{ groupId: `g${broker}` }] };
    });
    const error = await brokers.settle(failure(groups.list({ timeoutMs: 1_000 })));
    expect(error).toMatchObject({ code: 'REQUEST_TIMED_OUT' });
    expect(error.message).toContain('Broker 3 did not list the groups that it coordinates: it hangs');
    brokers.answer(method.listGroups, { error: refusal('COORDINATOR_LOAD_IN_PROGRESS', 'it reads its log') });
    expect((await brokers.settle(failure(groups.list({ timeoutMs: 1_000 })))).message).toContain('it reads its log');
    silent = false;
    brokers.answer(method.listGroups, (_request, broker) => ({ groups: [{ groupId: `g${broker}` }] }));
    expect((await brokers.settle(groups.list())).map(({ group }) => group)).toEqual(['g1', 'g2', 'g3']);
  });
});

describe('a group description', () => {
  it('has the group, its sorted members and its sorted offsets', async () => {
    const { brokers, groups } = await open();
    const other = topicIdToBytes('cd'.repeat(16) as TopicId);
    brokers.answer(method.describeGroup, {
      group: { groupId: 'g', state: GroupState.STABLE },
      coordinator: 2,
      groupEpoch: 7,
      assignor: 'uniform',
      members: [
        {
          memberId: 'm2',
          instanceId: 'i',
          clientId: 'c',
          host: 'h',
          rack: 'r',
          memberEpoch: 6,
          connected: true,
          subscription: { topics: ['orders'], pattern: 'o.*' },
          assigned: [
            { topic: 'orders', partitions: [2, 0] },
            { topic: 'bills', partitions: [1] },
          ],
          revoking: [{ topic: 'orders', partitions: [3] }],
          target: [{ topic: 'orders', partitions: [0] }],
        },
        { memberId: 'm1' },
      ],
      offsets: [
        { topic: 'orders', topicId, partition: 1, offset: 9n, metadata: 'x', acknowledged: [{ first: 11n, last: 12n }], committedAtMs: 5n },
        { topic: 'orders', topicId, partition: 0, offset: 3n },
        { topic: 'bills', topicId: other, partition: 4, offset: 2n },
      ],
    });
    const described = await brokers.settle(groups.describe('g'));
    const nobody = { instanceId: undefined, clientId: '', host: '', rack: undefined, epoch: 0, connected: false };
    expect(described).toEqual({
      group: 'g',
      state: 'stable',
      protocolType: 'consumer',
      coordinator: 2,
      epoch: 7,
      assignor: 'uniform',
      members: [
        { memberId: 'm1', ...nobody, topics: [], pattern: undefined, assigned: [], revoking: [], target: [] },
        {
          memberId: 'm2',
          instanceId: 'i',
          clientId: 'c',
          host: 'h',
          rack: 'r',
          epoch: 6,
          connected: true,
          topics: ['orders'],
          pattern: 'o.*',
          assigned: [
            { topic: 'bills', partition: 1 },
            { topic: 'orders', partition: 0 },
            { topic: 'orders', partition: 2 },
          ],
          revoking: [{ topic: 'orders', partition: 3 }],
          target: [{ topic: 'orders', partition: 0 }],
        },
      ],
      offsets: [
        { topic: 'bills', topicId: 'cd'.repeat(16), partition: 4, offset: 2, metadata: '', acknowledged: [], committedAt: 0 },
        { topic: 'orders', topicId: ID, partition: 0, offset: 3, metadata: '', acknowledged: [], committedAt: 0 },
        { topic: 'orders', topicId: ID, partition: 1, offset: 9, metadata: 'x', acknowledged: [{ first: 11, last: 12 }], committedAt: 5 },
      ],
    });
    expect(brokers.calls('DescribeGroup')).toMatchObject([{ broker: 2, request: { groupId: 'g' } }]);
  });

  it('is empty for a group that never had members', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.describeGroup, {});
    expect(await brokers.settle(groups.describe('g'))).toMatchObject({ state: 'empty', assignor: undefined, members: [], offsets: [] });
  });
});

describe('offsets', () => {
  it('are reset by topic id, and members are evicted only on request', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.resetOffsets, {});
    const offsets = [{ topic: 'orders', partition: 0, offset: 0 }];
    await brokers.settle(groups.resetOffsets('g', offsets));
    await brokers.settle(groups.resetOffsets('g', [{ topic: 'orders', partition: 1, offset: 8 }], { evictMembers: true }));
    expect(brokers.calls('ResetOffsets').map(({ request }) => request)).toEqual([
      { groupId: 'g', offsets: [{ topicId: base64, leaderEpoch: -1 }] },
      { groupId: 'g', offsets: [{ topicId: base64, partition: 1, offset: '8', leaderEpoch: -1 }], evictMembers: true },
    ]);
  });

  it.each([-1, 0.5, 2 ** 60])('are rejected without a request if invalid: %d', async (offset) => {
    const { brokers, groups } = await open();
    const error = await brokers.settle(failure(groups.resetOffsets('g', [{ topic: 'orders', partition: 0, offset }])));
    expect(error).toMatchObject({ code: 'INVALID_REQUEST' });
    expect(error.message).toMatch(/^offsets\[0\]\.offset must be an offset /);
    expect(brokers.calls('ResetOffsets')).toEqual([]);
  });

  it('are deleted by topic id, whether or not the topic exists', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.deleteOffsets, {});
    await brokers.settle(groups.deleteOffsets('g', [{ topicId: ID, partition: 3 }]));
    expect(brokers.calls('DeleteOffsets')).toMatchObject([
      { broker: 2, request: { groupId: 'g', partitions: [{ topicId: base64, partitions: [3] }] } },
    ]);
  });
});

describe('the coordinator of a group', () => {
  it.each<[string, (groups: GroupAdmin) => Promise<unknown>]>([
    ['describe', (groups) => groups.describe('g')],
    ['resetOffsets', (groups) => groups.resetOffsets('g', [])],
    ['deleteOffsets', (groups) => groups.deleteOffsets('g', [])],
    ['delete', (groups) => groups.delete('g')],
  ])('is not retried after a non-retriable error: %s', async (_name, call) => {
    const { brokers, groups } = await open();
    const wrong = { error: refusal('GROUP_ID_NOT_FOUND', "there is no group 'g'") };
    for (const each of [method.describeGroup, method.resetOffsets, method.deleteOffsets, method.deleteGroup]) brokers.answer(each, wrong);
    const asked = brokers.asked.length;
    expect(await brokers.settle(failure(call(groups)))).toMatchObject({ code: 'GROUP_ID_NOT_FOUND', message: "there is no group 'g'" });
    expect(brokers.asked).toHaveLength(asked + 2);
  });

  it('is located by the hint in an error, or looked up again if there is no hint', async () => {
    const { brokers, groups } = await open();
    let hint: { brokerId: number; address: string } | undefined = { brokerId: 3, address: 'b3:9400' };
    brokers.answer(method.deleteGroup, (_request, broker) =>
      broker === 2 ? { error: { ...refusal('NOT_COORDINATOR'), ...(hint && { leader: hint }) } } : {},
    );
    await brokers.settle(groups.delete('g'));
    expect(brokers.calls('DeleteGroup').map(({ broker }) => broker)).toEqual([2, 3]);
    expect(brokers.calls('FindCoordinator')).toHaveLength(1);
    hint = undefined;
    let at = 2;
    brokers.answer(method.findCoordinator, () => ({ coordinator: { brokerId: at, address: `b${at++}:9400` } }));
    await brokers.settle(groups.delete('g'));
    expect(brokers.calls('DeleteGroup').map(({ broker }) => broker)).toEqual([2, 3, 2, 3]);
    expect(brokers.calls('FindCoordinator')).toHaveLength(3);
  });

  it('is retried without a new lookup while it loads its log', async () => {
    const { brokers, groups } = await open();
    let left = 3;
    brokers.answer(method.deleteGroup, () => (left-- > 0 ? { error: refusal('COORDINATOR_LOAD_IN_PROGRESS') } : {}));
    await brokers.settle(groups.delete('g'));
    expect(brokers.calls('DeleteGroup')).toHaveLength(4);
    expect(brokers.calls('FindCoordinator')).toHaveLength(1);
  });

  it('is looked up at each broker until one knows it', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.deleteGroup, {});
    brokers.answer(method.findCoordinator, (_request, broker) => {
      if (broker === 1) throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
      return broker === 2 ? {} : { coordinator: { brokerId: 1, address: 'b1:9400' } };
    });
    await brokers.settle(groups.delete('g'));
    expect(brokers.calls('DeleteGroup').map(({ broker }) => broker)).toEqual([1]);
    expect(brokers.calls('FindCoordinator').at(-1)?.broker).toBe(3);
  });

  it('is looked up at the next broker if the first knows its id but not its address', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.deleteGroup, {});
    let asked = 0;
    brokers.answer(method.findCoordinator, () => ({ coordinator: { brokerId: 3, address: asked++ === 0 ? '' : 'b3:9400' } }));
    await brokers.settle(groups.delete('g'));
    expect(brokers.calls('FindCoordinator')).toHaveLength(2);
    expect(brokers.calls('DeleteGroup').map(({ broker }) => broker)).toEqual([3]);
  });

  it.each<[string, object, string]>([
    [
      'no broker knows it',
      {},
      "The coordinator of the group 'g' did not answer in time: No broker knows the coordinator of the group 'g'.",
    ],
    [
      'it is not available',
      { error: refusal('COORDINATOR_NOT_AVAILABLE', 'its topic has no leader') },
      "The coordinator of the group 'g' did not answer in time: its topic has no leader.",
    ],
  ])('is reported as the cause within the call timeout if %s', async (_case, answer, message) => {
    const { brokers, groups } = await open();
    brokers.answer(method.findCoordinator, answer);
    const startMs = brokers.time.nowMs;
    expect(await brokers.settle(failure(groups.delete('g', { timeoutMs: 2_000 })))).toMatchObject({ code: 'REQUEST_TIMED_OUT', message });
    expect(brokers.time.nowMs - startMs).toBeLessThanOrEqual(2_000);
    expect(brokers.time.nowMs - startMs).toBeGreaterThan(900);
  });

  it('gets a request timeout no longer than the remaining call time', async () => {
    const { brokers, groups } = await open();
    brokers.answer(method.deleteGroup, {});
    await brokers.settle(groups.delete('g'));
    await brokers.settle(groups.delete('g', { timeoutMs: 70 }));
    expect(brokers.calls('DeleteGroup').map(({ timeoutMs }) => timeoutMs)).toEqual([3_000, 70]);
  });
});
