import { create } from '@bufbuild/protobuf';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { GroupMember, type GroupMemberOptions, Ledger } from '../../sim/group-member.ts';
import { SimWorld } from '../sim-world.ts';

const SESSION_MS = 6_000;
const RETENTION_CHECK_MS = 20_000;
const SETTINGS = {
  'group.consumer.session.timeout.ms': SESSION_MS,
  'offsets.topic.num.partitions': 4,
  'log.retention.check.interval.ms': RETENTION_CHECK_MS,
};

let world: SimWorld;
let ledger: Ledger;

beforeEach(async () => {
  world = await SimWorld.start({ settings: SETTINGS });
  ledger = new Ledger();
});

afterEach(async () => {
  expect(ledger.violations).toEqual([]);
  expect(world.cluster.failures).toEqual([]);
  await world[Symbol.asyncDispose]();
});

function member(memberId: string, options: Partial<GroupMemberOptions> = {}): GroupMember {
  return new GroupMember(world.cluster, { groupId: 'billing', memberId, ledger, topics: ['orders'], ...options });
}

async function topic(name: string, partitions: number): Promise<void> {
  await world.settle(world.client.admin.createTopic({ name, partitions, replicas: 3 }));
}

async function until(condition: () => boolean, withinMs = 30_000): Promise<void> {
  expect(await world.cluster.time.runUntil(condition, withinMs)).toBe(true);
}

const sizes = (...members: GroupMember[]) =>
  members
    .map(({ held }) => held.size)
    .sort()
    .join();

async function coordinator(groupId = 'billing'): Promise<number> {
  return (await world.settle(world.client.admin.groups.describe(groupId))).coordinator;
}

function describeGroup(groupId = 'billing') {
  return world.settle(world.client.admin.groups.describe(groupId));
}

describe('membership', () => {
  test('members share the partitions as they join and leave, with as few moves as possible', async () => {
    await topic('orders', 6);
    const a = member('a');
    await until(() => a.held.size === 6);
    const b = member('b');
    await until(() => sizes(a, b) === '3,3');
    const c = member('c');
    await until(() => sizes(a, b, c) === '2,2,2');
    expect(ledger.moves).toBe(6 + 3 + 2);
    b.leave();
    await until(() => sizes(a, c) === '3,3', 1_000);
    expect(ledger.moves).toBe(6 + 3 + 2 + 2);
    expect((await describeGroup()).state).toBe('stable');
  });

  test('a member that leaves before its join completes blocks no other member', async () => {
    await topic('orders', 2);
    const a = member('a');
    await until(() => a.held.size === 2);
    const hasty = member('hasty');
    await until(() => hasty.joins === 1);
    hasty.leave();
    await world.cluster.time.run(1_000);
    expect((await describeGroup()).members.map(({ memberId }) => memberId)).toEqual(['a']);
    await until(() => a.held.size === 2, 1_000);
  });

  test('a member that is slow to release its partitions does not delay other moves', async () => {
    await topic('orders', 6);
    const slow = member('slow', { lettingGoMs: 5_000 });
    await until(() => slow.held.size === 6);
    const quick = member('quick');
    await until(() => sizes(slow, quick) === '3,3');
    const third = member('third');
    // The partition that the fast member releases arrives at once.
    await until(() => third.held.size === 1, 1_000);
    expect(slow.held.size).toBe(3);
    expect((await describeGroup()).state).toBe('reconciling');
    await until(() => sizes(slow, quick, third) === '2,2,2');
    expect(slow.errors).toEqual([]);
  });

  test('an idle member takes over a dead member’s partitions after the session timeout', async () => {
    await topic('orders', 2);
    const working = [member('a'), member('b')];
    await until(() => sizes(...working) === '1,1');
    const idle = member('idle');
    await until(() => idle.assignments.length === 1);
    expect(idle.held.size).toBe(0);
    const told = working[1]?.assignments.length ?? 0;
    working[0]?.kill();
    await world.cluster.time.run(SESSION_MS - 2_100);
    expect(idle.held.size).toBe(0);
    await until(() => idle.held.size === 1, 3_100);
    expect(working[1]?.assignments).toHaveLength(told);
  });

  test('a member that never releases its partitions is removed, and can rejoin', async () => {
    await topic('orders', 2);
    const stuck = member('stuck', { lettingGoMs: 20_000, join: { rebalanceTimeoutMs: 4_000 } });
    await until(() => stuck.held.size === 2);
    const other = member('other');
    await until(() => stuck.errors.length > 0);
    expect(stuck.errors[0]?.code).toBe('UNKNOWN_MEMBER_ID');
    await until(() => sizes(stuck, other) === '1,1');
  });

  test('a broken stream does not remove the member', async () => {
    await topic('orders', 4);
    const members = [member('a'), member('b')];
    await until(() => sizes(...members) === '2,2');
    const { moves } = ledger;
    for (let round = 0; round < 5; round++) {
      members[round % 2]?.breakLink();
      await world.cluster.time.run(1_000);
    }
    await world.cluster.time.run(SESSION_MS);
    expect(ledger.moves).toBe(moves);
    expect(members.map(({ joins }) => joins)).toEqual([1, 1]);
  });

  test('when the coordinator’s broker is killed, no member leaves and another broker continues to assign', async () => {
    await topic('orders', 6);
    const members = [member('a'), member('b')];
    await until(() => sizes(...members) === '3,3');
    const { moves } = ledger;
    world.cluster.kill(await coordinator());
    const third = member('c');
    await until(() => sizes(...members, third) === '2,2,2', 10_000);
    expect(ledger.moves).toBe(moves + 2);
    await world.cluster.time.run(2 * SESSION_MS);
    expect(ledger.moves).toBe(moves + 2);
    expect(members.map(({ joins }) => joins)).toEqual([1, 1]);
  });

  test('a static member gets its partitions back after a restart, and a second process with its id is refused', async () => {
    await topic('orders', 4);
    const members = [member('a', { join: { instanceId: 'one' } }), member('b', { join: { instanceId: 'two' } })];
    await until(() => sizes(...members) === '2,2');
    const before = [...(members[0]?.held ?? [])].sort();
    const twin = member('twin', { join: { instanceId: 'one' } });
    await until(() => twin.errors.length > 0);
    expect(twin.errors[0]?.code).toBe('UNRELEASED_INSTANCE_ID');
    twin.kill();
    members[0]?.leave(true);
    await world.cluster.time.run(1_000);
    const told = members[1]?.assignments.length;
    const successor = member('a-again', { join: { instanceId: 'one' } });
    await until(() => successor.held.size === 2, 1_000);
    expect([...successor.held].sort()).toEqual(before);
    expect(members[1]?.assignments.length).toBe(told);
  });

  test('new topics and partitions are picked up, by name and by pattern', async () => {
    await topic('orders', 2);
    const byName = member('name', { topics: ['orders', 'later'] });
    const byPattern = member('pattern', { groupId: 'other', ledger: new Ledger(), topics: [], pattern: 'ord(ers|inary)|later.*' });
    await until(() => byName.held.size === 2 && byPattern.held.size === 2);
    await topic('later', 3);
    await topic('later-too', 1);
    await until(() => byName.held.size === 5 && byPattern.held.size === 6);
    await world.settle(world.client.admin.createPartitions('orders', 4));
    await until(() => byName.held.size === 7 && byPattern.held.size === 8);
    await world.settle(world.client.admin.deleteTopic('later'));
    await until(() => byName.held.size === 4 && byPattern.held.size === 5);
  });

  test('messages that a member sends before its join is answered take effect', async () => {
    await topic('orders', 2);
    await topic('later', 3);
    const a = member('a');
    await until(() => a.joins === 1);
    a.subscribe(['orders']);
    a.subscribe(['later']);
    await until(() => a.held.size === 3);
    const b = member('b', { groupId: 'other' });
    await until(() => b.joins === 1);
    b.leave();
    await world.cluster.time.run(1_000);
    expect((await describeGroup('other')).members).toEqual([]);
  });

  test('invalid member options are refused with the matching error', async () => {
    const refusals = [
      [member('pattern', { pattern: '(' }), 'INVALID_REGULAR_EXPRESSION'],
      [member('assignor', { assignor: 'fair' }), 'UNSUPPORTED_ASSIGNOR'],
      [member('timeout', { join: { sessionTimeoutMs: 1 } }), 'INVALID_SESSION_TIMEOUT'],
      [member('group', { groupId: 'x'.repeat(32_768) }), 'INVALID_GROUP_ID'],
    ] as const;
    for (const [refused, code] of refusals) {
      await until(() => refused.errors.length > 0);
      expect(refused.errors[0]?.code).toBe(code);
      refused.kill();
    }
  });

  test('a member can compute the assignment, and an invalid result falls back to the uniform assignor', async () => {
    await topic('orders', 4);
    const first = member('a', { assignor: 'client' });
    first.onTask = ({ task }) => {
      const [one] = task?.members ?? [];
      if (task === undefined || one === undefined) return undefined;
      // Assigns all partitions to the first member.
      const members = [{ memberId: one.memberId, partitions: task.partitions }];
      return create(Groups.method.member.input, { computed: { groupEpoch: task.groupEpoch, members } }).computed;
    };
    await until(() => first.held.size === 4);
    const second = member('b', { assignor: 'client' });
    await until(() => second.assignments.length === 1);
    expect(first.held.size).toBe(4);
    expect(second.held.size).toBe(0);
    expect((await describeGroup()).assignor).toBe('client');
    first.onTask = ({ task }) =>
      create(Groups.method.member.input, { computed: { groupEpoch: task?.groupEpoch ?? 0, members: [] } }).computed;
    const third = member('c', { assignor: 'client' });
    await until(() => sizes(first, second, third) === '1,1,2');
    expect((await describeGroup()).assignor).toBe('uniform');
  });
});

describe('offsets', () => {
  test('no commit is lost when the coordinator’s broker is killed', async () => {
    await topic('orders', 1);
    const a = member('a');
    await until(() => a.held.size === 1);
    const [key = ''] = a.held;
    let committed = 0;
    let isOver = false;
    const load = (async () => {
      for (let offset = 1; !isOver; offset++) {
        const { results, error } = await a.commit(key, offset);
        if (error !== undefined || results[0]?.error !== undefined) throw new FlotillaError('INVALID_REQUEST', JSON.stringify(results));
        committed = offset;
      }
    })();
    await until(() => committed > 50);
    world.cluster.kill(await coordinator());
    const before = committed;
    await until(() => committed > before + 50);
    isOver = true;
    await world.settle(load);
    const { offsets } = await describeGroup();
    expect(offsets.map(({ offset }) => offset)).toEqual([committed]);
  });

  test('a commit is refused if the member was removed or has released the partition (B35)', async () => {
    await topic('orders', 2);
    const a = member('a');
    await until(() => a.held.size === 2);
    const epoch = a.epoch;
    const keys = [...a.held];
    const b = member('b');
    await until(() => sizes(a, b) === '1,1');
    const [lost = ''] = b.held;
    const [kept = ''] = a.held;
    expect(keys).toContain(lost);
    expect((await world.settle(b.commit(lost, 10))).results[0]?.error).toBeUndefined();
    // This commit was sent before the member lost the partition.
    const late = await world.settle(a.commit(lost, 99, { epoch }));
    expect(late.results[0]?.error?.code).toBe(new FlotillaError('STALE_MEMBER_EPOCH', '').number);
    expect((await world.settle(a.commit(kept, 5, { epoch }))).results[0]?.error).toBeUndefined();
    a.kill();
    await until(() => b.held.size === 2);
    const zombie = await world.settle(a.commit(kept, 99));
    expect(zombie.error?.code).toBe(new FlotillaError('UNKNOWN_MEMBER_ID', '').number);
    const { offsets } = await describeGroup();
    expect(offsets.map(({ offset }) => offset).sort()).toEqual([10, 5]);
  });

  test('an offset moves back only if the commit asks to rewind', async () => {
    await topic('orders', 1);
    const a = member('a');
    await until(() => a.held.size === 1);
    const [key = ''] = a.held;
    await world.settle(a.commit(key, 100));
    expect((await world.settle(a.commit(key, 40))).results[0]).toMatchObject({ offset: 100n });
    expect((await world.settle(a.commit(key, 40, { rewind: true }))).results[0]).toMatchObject({ offset: 40n });
  });

  test('offsets are deleted with their topic', async () => {
    await topic('orders', 1);
    await topic('others', 1);
    const a = member('a', { topics: ['orders', 'others'] });
    await until(() => a.held.size === 2);
    for (const key of [...a.held]) await world.settle(a.commit(key, 7));
    await world.settle(world.client.admin.deleteTopic('others'));
    await until(() => a.held.size === 1);
    expect((await describeGroup()).offsets.map((offset) => offset.topic)).toEqual(['orders']);
  });

  test('commits survive a power failure on all brokers, after the start of the log was deleted', async () => {
    await topic('orders', 1);
    const a = member('a');
    await until(() => a.held.size === 1);
    const [key = ''] = a.held;
    await world.settle(a.commit(key, 7));
    // Retention deletes the start of the log, and a checkpoint replaces it.
    await world.cluster.time.run(RETENTION_CHECK_MS + 5_000);
    const replicas = [...(world.cluster.machine(await coordinator()).broker?.replicas ?? [])];
    expect(Math.max(...replicas.map(({ log }) => log.firstReplicableIndex))).toBeGreaterThan(2);
    await world.settle(a.commit(key, 8));
    await world.restartAll();
    await until(() => world.cluster.machines.every(({ broker }) => broker?.readiness.ready === true));
    const { offsets, members } = await describeGroup();
    expect(offsets.map(({ offset }) => offset)).toEqual([8]);
    expect(members.map(({ memberId }) => memberId)).toEqual(['a']);
    expect(a.joins).toBe(1);
  });
});
