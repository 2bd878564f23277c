/** Tests groups of Kafka's classic protocol, from JoinGroup to LeaveGroup, with a coordinator whose log the test controls. */

import { beforeEach, describe, expect, it, test } from 'vitest';
import { FlotillaError } from '../../../../src/base/errors.ts';
import { MAX_PENDING_MEMBERS, NEW_MEMBER_MS } from '../../../../src/coordinator/group/classic/group.ts';
import { type JoinGroupResult, MemberIdRequiredError } from '../../../../src/coordinator/group/classic/requests.ts';
import { MAX_GROUP_BYTES } from '../../../../src/coordinator/group/classic/roster.ts';
import { rejectionCodeOf } from '../../../refusal.ts';
import { outcome, settled } from '../../../rsm/fakes.ts';
import { details } from '../fixtures.ts';
import { bytes, ClassicWorld, GROUP, REBALANCE_MS, SESSION_MS, textOf } from './world.ts';

let world: ClassicWorld;
beforeEach(async () => {
  world = await ClassicWorld.start();
});

const protocols = (...names: readonly string[]) => names.map((name) => ({ name, metadata: bytes(`${name} of it`) }));
/** Joins again with the same request, as a member does when it learns of a rebalance. */
const again = ({ memberId }: JoinGroupResult, more: Parameters<ClassicWorld['join']>[0] = {}) => world.join({ memberId, ...more });

/** Starts `count` members that have joined and synced. */
async function working(count: number, more: Parameters<ClassicWorld['join']>[0] = {}): Promise<JoinGroupResult[]> {
  const members = await world.joinAll(...Array.from({ length: count }, () => more));
  await world.syncAll(members);
  return members;
}

describe('members that start together', () => {
  it('form one generation, in which the leader sees all members and each member gets its assignment', async () => {
    const [a, b] = (await world.joinAll({ clientId: 'a', protocols: protocols('x') }, { clientId: 'b', protocols: protocols('x') })) as [
      JoinGroupResult,
      JoinGroupResult,
    ];
    expect(a).toMatchObject({ generation: 1, protocolType: 'consumer', protocol: 'x', leader: a.memberId, skipAssignment: false });
    expect(a.memberId).toMatch(/^a-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    expect(a.members.map(({ memberId, metadata }) => [memberId, textOf(metadata)])).toEqual([
      [a.memberId, 'x of it'],
      [b.memberId, 'x of it'],
    ]);
    expect(b).toMatchObject({ generation: 1, leader: a.memberId, members: [] });
    const waiting = outcome(world.sync(b));
    await settled();
    expect([waiting.value, world.phase]).toEqual([undefined, 'completing']);
    expect(textOf((await world.sync(a, { [a.memberId]: '1', [b.memberId]: '2' })).assignment)).toBe('1');
    await settled();
    expect(waiting.value).toMatchObject({ protocolType: 'consumer', protocol: 'x', assignment: bytes('2') });
    expect(world.phase).toBe('stable');
  });

  test('wait half a second for more members, and each new member extends the wait', async () => {
    const joined = [outcome(world.join())];
    for (let round = 0; round < 4; round++) {
      await world.environment.advance(499);
      joined.push(outcome(world.join()));
    }
    await world.environment.advance(501);
    expect(joined.map(({ value }) => value)).toEqual(Array(5).fill(undefined));
    await world.environment.advance(500);
    expect(joined.map(({ value }) => (value as JoinGroupResult).generation)).toEqual([1, 1, 1, 1, 1]);
  });

  test('are assigned within the rebalance timeout even if more keep joining', async () => {
    const first = outcome(world.join({ rebalanceTimeoutMs: 2_000 }));
    for (let round = 0; round < 10; round++) {
      await world.environment.advance(300);
      outcome(world.join({ rebalanceTimeoutMs: 2_000 }));
    }
    expect(first.value).toMatchObject({ generation: 1 });
  });

  it('choose the most preferred protocol among those that all support', async () => {
    const members = await world.joinAll(
      { protocols: protocols('new', 'range', 'sticky') },
      { protocols: protocols('sticky', 'range') },
      { protocols: protocols('range', 'sticky') },
    );
    expect(members.map(({ protocol }) => protocol)).toEqual(['range', 'range', 'range']);
    expect(members[0]?.members.map(({ metadata }) => textOf(metadata))).toEqual(Array(3).fill('range of it'));
  });

  it('are refused if they share no protocol with the existing members', async () => {
    await working(1, { protocols: protocols('range') });
    const other = { protocolType: 'connect', protocols: protocols('range') };
    expect(await rejectionCodeOf(world.join({ protocols: protocols('sticky') }))).toBe('INCONSISTENT_GROUP_PROTOCOL');
    await expect(world.join(other)).rejects.toThrow(/protocol type consumer and support range\. This member has the type connect/);
  });
});

describe('a first join without an id', () => {
  it('gets MEMBER_ID_REQUIRED with its id if the client supports that, and is not counted or waited for until it returns', async () => {
    const error = await world.join({ requireKnownMemberId: true }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(MemberIdRequiredError);
    const { memberId, code } = error as MemberIdRequiredError;
    expect([code, world.coordinator.classic.size(GROUP)]).toEqual(['MEMBER_ID_REQUIRED', 0]);
    // This client never returns with its id.
    await expect(world.join({ requireKnownMemberId: true })).rejects.toBeInstanceOf(MemberIdRequiredError);
    const joined = outcome(world.join({ memberId, requireKnownMemberId: true }));
    await world.environment.advance(1_000);
    expect(joined.value).toMatchObject({ memberId, members: [{ memberId }] });
  });

  it('holds up a rebalance only until its session timeout', async () => {
    const [member] = (await working(1)) as [JoinGroupResult];
    await rejectionCodeOf(world.join({ requireKnownMemberId: true }));
    const rejoined = outcome(again(member));
    await world.environment.advance(SESSION_MS - 1);
    expect(rejoined.value).toBeUndefined();
    await world.environment.advance(1);
    expect(rejoined.value).toMatchObject({ generation: 2 });
  });

  it('leaves nothing behind, even if many clients ask for an id and never return', async () => {
    const ids: string[] = [];
    for (let at = 0; at <= MAX_PENDING_MEMBERS; at++)
      ids.push(((await world.join({ requireKnownMemberId: true }).catch((thrown: unknown) => thrown)) as MemberIdRequiredError).memberId);
    expect(await rejectionCodeOf(world.join({ memberId: ids[0] as string }))).toBe('UNKNOWN_MEMBER_ID');
    await world.environment.advance(SESSION_MS);
    expect(await rejectionCodeOf(world.join({ memberId: ids[1] as string }))).toBe('UNKNOWN_MEMBER_ID');
    expect(world.environment.timers).toBe(0);
  });

  it('is forgotten if the client leaves before it joins', async () => {
    const { memberId } = (await world.join({ requireKnownMemberId: true }).catch((thrown: unknown) => thrown)) as MemberIdRequiredError;
    expect(await world.coordinator.classic.leave(GROUP, [{ memberId, instanceId: '' }])).toEqual([
      { memberId, instanceId: '', error: undefined },
    ]);
    expect(world.environment.timers).toBe(0);
  });
});

describe('a rebalance', () => {
  it('is announced in heartbeat responses, and members can commit until they have rejoined', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    const third = outcome(world.join());
    await settled();
    expect(await rejectionCodeOf(world.heartbeat(b))).toBe('REBALANCE_IN_PROGRESS');
    const check = (member: JoinGroupResult) => () => world.coordinator.classic.checkCommit(GROUP, { ...member, instanceId: '' });
    expect(check(a)).not.toThrow();
    const rejoined = [again(a), again(b)];
    const members = await Promise.all(rejoined);
    expect(members.map(({ generation }) => generation)).toEqual([2, 2]);
    expect(third.value).toMatchObject({ generation: 2 });
    expect(check(a)).toThrow(/is at generation 2, not 1/);
    expect(check(members[0] as JoinGroupResult)).toThrow(/is rebalancing/);
    const inTransaction = (member: JoinGroupResult) => () =>
      world.coordinator.classic.checkCommit(GROUP, { ...member, instanceId: '', isTransactional: true });
    expect(inTransaction(members[0] as JoinGroupResult)).not.toThrow();
    expect(inTransaction(a)).toThrow(/is at generation 2, not 1/);
    expect(await rejectionCodeOf(world.heartbeat(members[0] as JoinGroupResult))).toBe('none');
    expect(await rejectionCodeOf(world.sync(a))).toBe('ILLEGAL_GENERATION');
  });

  it('drops members that do not rejoin within the longest rebalance timeout', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    const rejoined = outcome(again(a));
    for (let left = REBALANCE_MS; left > 0; left -= 5_000) {
      expect(await rejectionCodeOf(world.heartbeat(b))).toBe('REBALANCE_IN_PROGRESS');
      expect(rejoined.value).toBeUndefined();
      await world.environment.advance(5_000);
    }
    expect((rejoined.value as JoinGroupResult).members).toHaveLength(1);
    expect(await rejectionCodeOf(world.heartbeat(b))).toBe('UNKNOWN_MEMBER_ID');
    await world.failover();
    expect(world.coordinator.classic.size(GROUP)).toBe(1);
  });

  test.each([
    ['starts when the leader rejoins', 0, 'range', true],
    ['starts when another member rejoins with new metadata', 1, 'sticky', true],
    ['does not start when another member rejoins with the same metadata', 1, 'range', false],
  ])('%s', async (_when, at, liked, isBegun) => {
    const members = await working(2, { protocols: protocols('range', 'sticky') });
    const others = liked === 'range' ? protocols('range', 'sticky') : protocols('sticky', 'range');
    const rejoined = outcome(again(members[at] as JoinGroupResult, { protocols: others }));
    await settled();
    expect(world.phase).toBe(isBegun ? 'preparing' : 'stable');
    expect(rejoined.value === undefined).toBe(isBegun);
  });

  it('restarts if a member joins while the leader assigns, and waiting members must rejoin', async () => {
    const [a, b] = (await world.joinAll({}, {})) as [JoinGroupResult, JoinGroupResult];
    const waiting = outcome(world.sync(b));
    outcome(world.join());
    await settled();
    expect(waiting.code).toBe('REBALANCE_IN_PROGRESS');
    expect(await rejectionCodeOf(world.sync(a, { [a.memberId]: 'late' }))).toBe('REBALANCE_IN_PROGRESS');
  });

  it('continues without a leader that never assigns', async () => {
    const [a, b] = (await world.joinAll({}, {})) as [JoinGroupResult, JoinGroupResult];
    const waiting = outcome(world.sync(b));
    for (let left = REBALANCE_MS; left > 0; left -= 5_000) {
      expect(await rejectionCodeOf(world.heartbeat(a))).toBe('none');
      await world.environment.advance(5_000);
    }
    expect(waiting.code).toBe('REBALANCE_IN_PROGRESS');
    expect(await again(b)).toMatchObject({ generation: 2, leader: b.memberId });
  });

  test('repeats the join response for a member that missed it', async () => {
    const [a, b] = (await world.joinAll({}, {})) as [JoinGroupResult, JoinGroupResult];
    expect([await again(a), await again(b)]).toEqual([a, b]);
    expect(await world.syncAll([a, b])).toEqual([`share of ${a.memberId}`, `share of ${b.memberId}`]);
  });

  test('ignores a second assignment from the leader for the same generation', async () => {
    const [a] = (await world.joinAll({})) as [JoinGroupResult];
    world.log.autoCommit = false;
    const first = world.sync(a, { [a.memberId]: 'first' });
    const second = world.sync(a, { [a.memberId]: 'second' });
    const replaced = rejectionCodeOf(first);
    world.log.autoCommit = true;
    world.log.commit();
    expect([await replaced, textOf((await second).assignment)]).toEqual(['REBALANCE_IN_PROGRESS', 'first']);
    await world.failover();
    expect(textOf((await world.sync(a)).assignment)).toBe('first');
  });
});

test('an assignment that commits late is not used in the next generation', async () => {
  const [a] = (await world.joinAll({})) as [JoinGroupResult];
  world.log.autoCommit = false;
  const late = rejectionCodeOf(world.sync(a, { [a.memberId]: 'late' }));
  const next = again(a, { protocols: protocols('range') });
  await settled();
  world.log.autoCommit = true;
  world.log.commit();
  expect([await late, (await next).generation, world.phase]).toEqual(['REBALANCE_IN_PROGRESS', 2, 'completing']);
});

describe('a member that leaves or falls silent', () => {
  it('is removed at once when it leaves, and the others must rejoin', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    await world.coordinator.classic.leave(GROUP, [{ memberId: a.memberId, instanceId: '' }]);
    expect(await rejectionCodeOf(world.heartbeat(a))).toBe('UNKNOWN_MEMBER_ID');
    expect(await rejectionCodeOf(world.heartbeat(b))).toBe('REBALANCE_IN_PROGRESS');
    expect(await again(b)).toMatchObject({ generation: 2, leader: b.memberId });
  });

  it('is removed after its session timeout, which heartbeats extend', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    await world.environment.advance(SESSION_MS - 1);
    await world.heartbeat(b);
    await world.environment.advance(1);
    expect(await rejectionCodeOf(world.heartbeat(a))).toBe('UNKNOWN_MEMBER_ID');
    expect(await rejectionCodeOf(world.heartbeat(b))).toBe('REBALANCE_IN_PROGRESS');
  });

  test('can leave in a batch, by member id or instance id, and gets its own result', async () => {
    const [a, b] = (await world.joinAll({}, { instanceId: 'i' }, { instanceId: 'j' })) as [JoinGroupResult, JoinGroupResult];
    const left = await world.coordinator.classic.leave(GROUP, [
      { memberId: a.memberId, instanceId: '' },
      { memberId: '', instanceId: 'i' },
      { memberId: b.memberId, instanceId: 'j' },
      { memberId: '', instanceId: 'nobody' },
      { memberId: 'nobody', instanceId: '' },
    ]);
    expect(left.map(({ error }) => error?.code)).toEqual([
      undefined,
      undefined,
      'FENCED_INSTANCE_ID',
      'UNKNOWN_MEMBER_ID',
      'UNKNOWN_MEMBER_ID',
    ]);
    expect(world.coordinator.classic.size(GROUP)).toBe(1);
  });

  test('leaves an empty group and no timers behind if it is the last member', async () => {
    const [a] = (await working(1)) as [JoinGroupResult];
    world.environment.now = 77_000;
    await world.coordinator.classic.leave(
      GROUP,
      [a].map(({ memberId }) => ({ memberId, instanceId: '' })),
    );
    const group = await world.coordinator.read(({ groups }) => groups.get(GROUP));
    expect(group).toMatchObject({ classic: undefined, emptySinceMs: 77_000, protocolType: 'consumer', epoch: 2 });
    expect(world.environment.timers).toBe(0);
    expect((await world.joinAll({}))[0]).toMatchObject({ generation: 3 });
  });

  test('is removed if its connection ends during its first join, because it may not know its id', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    const connection = new AbortController();
    const gone = rejectionCodeOf(world.join({}, connection.signal));
    await settled();
    const rejoined = again(a);
    connection.abort();
    expect(await gone).toBe('ABORTED');
    await again(b);
    expect((await rejoined).members.map(({ memberId }) => memberId)).toEqual([a.memberId, b.memberId]);
  });

  test('has its session timeout to return if its connection ends while it rejoins', async () => {
    const [a, b] = (await working(2)) as [JoinGroupResult, JoinGroupResult];
    const connection = new AbortController();
    const gone = rejectionCodeOf(world.join({ memberId: a.memberId }, connection.signal));
    await world.environment.advance(5_000);
    connection.abort();
    expect(await gone).toBe('ABORTED');
    const waiting = outcome(again(b));
    await world.environment.advance(SESSION_MS - 1);
    expect(waiting.value).toBeUndefined();
    expect(await again(a)).toMatchObject({ generation: 2 });
    await settled();
    expect(waiting.value).toMatchObject({ generation: 2 });
  });

  test('must join again if its first join waits too long', async () => {
    const [a] = (await working(1, { rebalanceTimeoutMs: 2 * NEW_MEMBER_MS })) as [JoinGroupResult];
    const joining = outcome(world.join());
    for (let left = NEW_MEMBER_MS; left > 0; left -= 5_000) {
      await rejectionCodeOf(world.heartbeat(a));
      await world.environment.advance(5_000);
    }
    expect(joining.code).toBe('UNKNOWN_MEMBER_ID');
  });
});

describe('a static member', () => {
  it('that restarts keeps its assignment without a rebalance', async () => {
    const [a, b] = (await world.joinAll({ instanceId: 'i' }, { instanceId: 'j' })) as [JoinGroupResult, JoinGroupResult];
    const sync = (member: JoinGroupResult, instanceId: string, assignments = {}) => world.sync(member, assignments, { instanceId });
    await Promise.all([sync(a, 'i', { [a.memberId]: '1', [b.memberId]: '2' }), sync(b, 'j')]);
    const returned = await world.join({ instanceId: 'j', host: '10.0.0.2' });
    expect(returned).toMatchObject({ generation: 1, leader: a.memberId, members: [], skipAssignment: false });
    expect(returned.memberId).toMatch(/^j-/);
    expect(returned.memberId).not.toBe(b.memberId);
    expect(textOf((await sync(returned, 'j')).assignment)).toBe('2');
    expect(await rejectionCodeOf(world.heartbeat(a, 'i'))).toBe('none');
    expect(await rejectionCodeOf(world.heartbeat(b, 'j'))).toBe('FENCED_INSTANCE_ID');
    expect(await rejectionCodeOf(world.join({ memberId: b.memberId, instanceId: 'j' }))).toBe('FENCED_INSTANCE_ID');
    // The same holds at the next coordinator.
    await world.failover();
    expect(textOf((await sync(returned, 'j')).assignment)).toBe('2');
    expect(await rejectionCodeOf(world.heartbeat(b, 'j'))).toBe('FENCED_INSTANCE_ID');
  });

  it('that restarts fences the pending request of the old process', async () => {
    const [, b] = (await world.joinAll({}, { instanceId: 'i' })) as [JoinGroupResult, JoinGroupResult];
    const waiting = outcome(world.sync(b, {}, { instanceId: 'i' }));
    outcome(world.join({ instanceId: 'i' }));
    await settled();
    expect(waiting.code).toBe('FENCED_INSTANCE_ID');
  });

  test.each([
    ['is told to skip the assignment', true, 2],
    ['is not told that it leads if it cannot skip the assignment', false, 0],
  ])('that was the leader and restarts %s', async (_what, canSkipAssignment, members) => {
    const [a] = (await world.joinAll({ instanceId: 'i' }, { instanceId: 'j' })) as [JoinGroupResult];
    await world.sync(a, {}, { instanceId: 'i' });
    const returned = await world.join({ instanceId: 'i', canSkipAssignment });
    expect(returned.members).toHaveLength(members);
    expect([returned.skipAssignment, returned.leader === returned.memberId]).toEqual([canSkipAssignment, canSkipAssignment]);
  });

  it('that restarts without the current protocol causes a rebalance', async () => {
    const all = protocols('range', 'sticky');
    const [a, b] = (await world.joinAll({ instanceId: 'i', protocols: all }, { instanceId: 'j', protocols: all })) as [
      JoinGroupResult,
      JoinGroupResult,
    ];
    await Promise.all([world.sync(a, {}, { instanceId: 'i' }), world.sync(b, {}, { instanceId: 'j' })]);
    const returned = outcome(world.join({ instanceId: 'j', protocols: protocols('sticky') }));
    await settled();
    expect(await rejectionCodeOf(world.heartbeat(a, 'i'))).toBe('REBALANCE_IN_PROGRESS');
    expect(await world.join({ memberId: a.memberId, instanceId: 'i', protocols: all })).toMatchObject({
      protocol: 'sticky',
      generation: 2,
    });
    await settled();
    expect(returned.value).toMatchObject({ protocol: 'sticky', generation: 2 });
  });

  it('stays in the group until its session timeout, even if it misses a rebalance', async () => {
    const [a, b] = (await world.joinAll({ instanceId: 'i', sessionTimeoutMs: 100_000 }, {})) as [JoinGroupResult, JoinGroupResult];
    await Promise.all([world.sync(a, {}, { instanceId: 'i' }), world.sync(b)]);
    const rejoined = outcome(again(b, { protocols: protocols('range') }));
    await world.environment.advance(REBALANCE_MS);
    expect((rejoined.value as JoinGroupResult).members.map(({ instanceId }) => instanceId)).toEqual(['i', '']);
    expect((rejoined.value as JoinGroupResult).leader).toBe(b.memberId);
  });
});

describe('a new coordinator', () => {
  it('continues the generation without a rebalance, and gives each member a full session timeout', async () => {
    const [a, b] = (await working(2, { protocols: protocols('range', 'sticky') })) as [JoinGroupResult, JoinGroupResult];
    await world.environment.advance(SESSION_MS - 1);
    await world.failover();
    await world.environment.advance(SESSION_MS - 1);
    expect([await rejectionCodeOf(world.heartbeat(a)), await rejectionCodeOf(world.heartbeat(b))]).toEqual(['none', 'none']);
    expect(textOf((await world.sync(b)).assignment)).toBe(`share of ${b.memberId}`);
    expect(await again(b, { protocols: protocols('range', 'sticky') })).toMatchObject({ generation: 1, leader: a.memberId });
    expect(world.phase).toBe('stable');
  });

  it('makes requests that wait at the old coordinator fail with NOT_COORDINATOR', async () => {
    const [a, b] = (await world.joinAll({}, {})) as [JoinGroupResult, JoinGroupResult];
    const syncing = outcome(world.sync(b));
    const joining = outcome(world.join({ memberId: a.memberId, protocols: protocols('range') }));
    await world.failover();
    expect([syncing.code, joining.code]).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR']);
  });

  it('knows a generation that was announced but has no assignment yet', async () => {
    const [a, b] = (await world.joinAll({}, {})) as [JoinGroupResult, JoinGroupResult];
    await world.failover();
    expect(world.phase).toBe('completing');
    expect(await world.syncAll([a, b])).toEqual([`share of ${a.memberId}`, `share of ${b.memberId}`]);
  });

  it('does not wait for a member that left', async () => {
    const [a, b] = (await working(3)) as [JoinGroupResult, JoinGroupResult];
    await world.coordinator.classic.leave(GROUP, [{ memberId: a.memberId, instanceId: '' }]);
    await world.failover();
    expect(await rejectionCodeOf(world.heartbeat(b))).toBe('REBALANCE_IN_PROGRESS');
    expect(world.coordinator.classic.size(GROUP)).toBe(2);
  });

  test('accepts another assignment if the first was never committed or announced', async () => {
    const [a] = (await world.joinAll({})) as [JoinGroupResult];
    world.log.autoCommit = false;
    const share = outcome(world.sync(a, { [a.memberId]: 'lost' }));
    await settled();
    expect(share.value).toBeUndefined();
    world.log.autoCommit = true;
    await world.failover();
    expect(share.code).toBe('NOT_COORDINATOR');
    expect(textOf((await world.sync(a, { [a.memberId]: 'kept' })).assignment)).toBe('kept');
  });

  test('needs only one rebalance after its log refused a write', async () => {
    const [a] = (await world.joinAll({})) as [JoinGroupResult];
    world.log.refusal = new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'full');
    expect(await rejectionCodeOf(world.sync(a, { [a.memberId]: 'lost' }))).toBe('THROTTLING_QUOTA_EXCEEDED');
    world.log.refusal = undefined;
    const joined = await again(a);
    expect(joined.generation).toBe(2);
    expect(await world.syncAll([joined])).toEqual([`share of ${a.memberId}`]);
  });
});

describe('the limits of a group', () => {
  test('members beyond group.max.size are refused, and a lower limit shrinks the group at the next rebalance', async () => {
    const members = await working(3);
    world.settings = { ...world.settings, maxMembers: 2 };
    await expect(world.join()).rejects.toThrow('Group g has 3 members, and group.max.size=2.');
    const rejoined = await Promise.all(members.map((member) => rejectionCodeOf(again(member))));
    expect(rejoined).toEqual(['none', 'none', 'GROUP_MAX_SIZE_REACHED']);
    expect(world.coordinator.classic.size(GROUP)).toBe(2);
  });

  test('large member metadata spans several entries, up to a size limit', async () => {
    const large = (size: number) => ({ protocols: [{ name: 'range', metadata: new Uint8Array(size).fill(7) }] });
    const members = await world.joinAll(...Array.from({ length: 5 }, () => large(500_000)));
    expect(members[0]?.members.map(({ metadata }) => metadata.length)).toEqual(Array(5).fill(500_000));
    await world.syncAll(members);
    await world.failover();
    expect(await rejectionCodeOf(world.heartbeat(members[4] as JoinGroupResult))).toBe('none');
    await expect(world.join(large(MAX_GROUP_BYTES - 5 * 500_000))).rejects.toThrow(/member metadata of group \S+ would take \d+ bytes/);
  });
});

describe('members of the other group protocol', () => {
  const connection = { sendUpdate: () => undefined, requestAssignment: () => undefined, end: () => undefined };
  const joinOther = () =>
    world.coordinator.join({ groupId: GROUP, member: details('m', ['topic-1']), epoch: 0, held: new Set() }, connection);

  it('cannot mix with non-consumers in either direction, and the first member decides the type of an empty group', async () => {
    const joining = outcome(world.join({ protocolType: 'connect' }));
    expect(await rejectionCodeOf(joinOther())).toBe('GROUP_ID_NOT_FOUND');
    await world.environment.advance(500);
    const { memberId } = joining.value as JoinGroupResult;
    expect(await rejectionCodeOf(joinOther())).toBe('GROUP_ID_NOT_FOUND');
    await world.coordinator.classic.leave(GROUP, [{ memberId, instanceId: '' }]);
    expect(await rejectionCodeOf(joinOther())).toBe('none');
    await expect(world.join({ protocolType: 'connect' })).rejects.toMatchObject({ code: 'INCONSISTENT_GROUP_PROTOCOL' });
    await world.coordinator.leave(GROUP, 'm');
    const [next] = (await world.joinAll({ protocolType: 'connect' })) as [JoinGroupResult];
    expect(next.protocolType).toBe('connect');
    expect(next.generation).toBeGreaterThan(3);
  });
});

it('a rebalance does work in proportion to the number of members', async () => {
  const readsWith = async (count: number): Promise<number> => {
    const large = await ClassicWorld.start();
    let reads = 0;
    const protocol = {
      metadata: bytes('m'),
      get name() {
        reads++;
        return 'range';
      },
    };
    const members = await large.joinAll(...Array.from({ length: count }, () => ({ protocols: [protocol] })));
    await large.syncAll(members);
    await Promise.all(members.map(({ memberId }) => large.join({ memberId, protocols: [protocol] })));
    return reads;
  };
  expect(await readsWith(200)).toBeLessThan(2.2 * (await readsWith(100)));
});
