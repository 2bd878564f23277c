/** All times here are the simulator's. */

import { describe, expect, test } from 'vitest';
import type { TaskGroupOptions, TaskRunner } from '../../../src/client/index.ts';
import { seeds } from '../../seeds.ts';
import { seeded } from '../../storage/fixture.ts';
import { further } from '../../variants.ts';
import { GROUP, SESSION_MS, TaskWorld, type Worker } from './task-world.ts';

const tasksOf = (count: number, family = 'site') => Array.from({ length: count }, (_, at) => `${family}/${at}`);

async function threeWorkers(brokers = 1, seed = 1) {
  const world = await TaskWorld.start(brokers, seed);
  const a = await world.join('a');
  const b = await world.join('b');
  const c = await world.join('c');
  world.setTasks(tasksOf(9));
  await world.shared();
  world.starts.length = 0;
  return { world, cluster: world.cluster, clock: world.cluster.clock, a, b, c };
}

describe('a change', () => {
  test('moves only the tasks that must move, and a new task starts within 100 ms', async () => {
    const { world, clock, a } = await threeWorkers(3);
    await clock.advance(1_000);
    world.setTasks(tasksOf(10));
    await clock.advance(100);
    expect(world.starts.splice(0)).toEqual([expect.stringContaining('site/9')]);
    await world.join('d');
    await world.shared();
    expect(world.starts.splice(0).map((start) => start[0])).toEqual(['d', 'd']);
    const left = world.heldBy(a);
    await clock.waitedFor(a.client.close());
    await a.group.ended;
    world.workers.delete('a');
    await clock.advance(200);
    world.expectShared();
    expect(world.starts.map((start) => start.slice(2)).sort()).toEqual(left);
    expect(world.overlaps).toEqual([]);
  });

  test('waits for a slow runner, which delays no other task, and gives it up after the grace period', async () => {
    const world = await TaskWorld.start();
    const { clock } = world.cluster;
    world.setTasks(tasksOf(4));
    const a = await world.join('a', { graceMs: 20_000, stopMs: (task) => (task === 'site/3' ? 3_600_000 : 500) });
    await world.shared();
    const b = await world.join('b');
    await clock.advance(400);
    expect(world.heldBy(b)).toEqual([]);
    await clock.advance(19_000);
    expect([world.heldBy(b), world.overlaps]).toEqual([['site/2'], []]);
    await clock.advance(1_000);
    expect([world.heldBy(b), a.events]).toEqual([['site/2', 'site/3'], ['task.abandoned']]);
  });

  test('follows the list with the highest version, whichever member has it', async () => {
    const { world, cluster, a, b, c } = await threeWorkers();
    b.group.setTasks(tasksOf(3, 'new'), 7);
    a.group.setTasks(tasksOf(5, 'old'), 6);
    b.group.setTasks(['ignored'], 7);
    await cluster.until(() => world.expectShared([a, b, c], tasksOf(3, 'new')));
    world.kill(c);
    await cluster.until(() => world.expectShared([a, b], tasksOf(3, 'new')));
  });

  test('is made while lists keep coming faster than an assignment', async () => {
    const { world, clock } = await threeWorkers(3);
    for (let count = 10; count < 400; count++) {
      world.setTasks(tasksOf(count));
      await clock.advance(1);
    }
    expect(world.starts.length).toBeGreaterThan(100);
  });
});

describe('a fault', () => {
  const faults = {
    killed: (world: TaskWorld, worker: Worker) => world.kill(worker),
    frozen: (world: TaskWorld, worker: Worker) => world.freeze(worker, 20_000),
    'cut off': (world: TaskWorld, worker: Worker) => void world.cluster.world.network.isolate(worker.name),
  };

  test.each(Object.entries(faults))('of a member that is %s moves its tasks within 7 s, also if it was to assign', async (name, fault) => {
    const { world, cluster, clock, a, b, c } = await threeWorkers();
    await clock.advance(1_000);
    // The coordinator asks the member that it heard from last.
    a.group.setTasks(tasksOf(9), 2);
    fault(world, a);
    await clock.advance(SESSION_MS + 1_000);
    world.expectShared([b, c]);
    expect(world.starts).toHaveLength(3);
    if (name === 'cut off') expect([a.running.size, a.events]).toEqual([0, expect.arrayContaining(['tasks.lost'])]);
    cluster.heal();
    await world.shared();
    expect(world.overlaps).toEqual([]);
  });

  test('of the member that was asked to assign delays a new task by less than a second', async () => {
    const { world, clock, a, b, c } = await threeWorkers();
    await clock.advance(1_000);
    b.group.setTasks(tasksOf(12), 2);
    a.group.setTasks(tasksOf(12), 2);
    world.freeze(a, 3_000);
    await clock.advance(900);
    expect([b, c].map((worker) => world.heldBy(worker).length)).toEqual([4, 4]);
    await clock.advance(3_000);
    expect(world.starts).toHaveLength(3);
  });

  test.each(['kill', 'pause', 'stop'] as const)('of the coordinator (%s) neither moves nor restarts a task', async (fault) => {
    const { world, cluster, clock } = await threeWorkers(3);
    await cluster.settled();
    const { coordinator } = await (await cluster.client()).admin.groups.describe(GROUP);
    await (fault === 'pause' ? cluster.pause(coordinator, '30s') : cluster[fault](coordinator));
    await clock.advance(20_000);
    world.expectShared();
    expect(world.starts).toEqual([]);
    world.setTasks(tasksOf(10));
    await world.shared();
  });

  test.each(seeds([1, 2], further(2)))('of any kind never gives a task two holders (seed %i)', async (seed) => {
    const world = await TaskWorld.start(3, seed);
    const { cluster } = world;
    const random = seeded(seed);
    const below = (limit: number) => random.uint32() % limit;
    let joined = 0;
    const join = () => world.join(`w${++joined}`, { stopMs: () => below(3) * below(1_500) });
    for (let count = 0; count < 3; count++) await join();
    world.setTasks(tasksOf(12));
    // The first 30 steps of some seeds move no task, and so would prove nothing.
    const hasMovedTasks = () => world.starts.length > 12;
    for (let step = 0; step < 30 || (step < 200 && !hasMovedTasks()); step++) {
      const worker = [...world.workers.values()][below(world.workers.size)] as Worker;
      const broker = 1 + below(3);
      const actions = [
        () => world.setTasks([...tasksOf(below(12)), ...tasksOf(below(6), 'other')]),
        () => (world.workers.size > 3 ? world.kill(worker) : join()),
        () => world.freeze(worker, below(9_000)),
        () => cluster.world.network.isolate(worker.name),
        () =>
          cluster.partition(
            [broker],
            [1, 2, 3].filter((id) => id !== broker),
          ),
        () => cluster.pause(broker, below(8_000)),
        () => {
          cluster.heal();
          return cluster.restart(broker);
        },
        () => cluster.heal(),
      ];
      await actions[below(actions.length)]?.();
      await cluster.clock.advance(below(2) === 0 ? below(30) : below(4_000));
    }
    cluster.heal();
    await cluster.clock.advance(20_000);
    world.expectShared();
    expect(world.overlaps).toEqual([]);
    expect(hasMovedTasks()).toBe(true);
  });
});

describe('a member', () => {
  test('stays in the group with the shortest session', async () => {
    const world = await TaskWorld.start();
    world.setTasks(['only']);
    const a = await world.join('a', { sessionTimeoutMs: 1_000 });
    await world.cluster.clock.advance(10_000);
    expect([world.starts, a.events]).toEqual([['a only'], []]);
  });

  test('shares 10,000 names of 200 characters, and refuses a list above the limit', async () => {
    const { world, a } = await threeWorkers();
    const names = (count: number) => Array.from({ length: count }, (_, at) => `${String(at >> 2).padStart(198, 'x')}/${at & 3}`);
    world.setTasks(names(10_000));
    await world.shared();
    await world.join('d');
    await world.shared();
    expect(world.starts).toHaveLength(12_500);
    expect(() => a.group.setTasks(names(21_000), 9)).toThrow('The names of 21000 tasks take 4263001 bytes. The limit is 4194304.');
  });

  test('calls a runner that has failed again after a second', async () => {
    const { cluster } = await TaskWorld.start();
    const client = await cluster.client();
    let calls = 0;
    const group = client.shareTasks({ group: GROUP }, () => {
      throw new Error(`Call ${++calls} failed.`);
    });
    group.setTasks(['a'], 0);
    await cluster.until(() => calls === 1);
    await cluster.clock.advance(2_500);
    expect(calls).toBe(3);
  });

  test('closes by its deadline if a runner ignores its signal', async () => {
    const world = await TaskWorld.start();
    world.setTasks(['a']);
    const a = await world.join('a', { stopMs: () => 3_600_000 });
    await world.shared();
    const closed = a.group.close({ deadlineMs: 1_000 });
    await world.cluster.clock.advance(1_000);
    await closed;
    expect(a.events).toEqual(['task.abandoned']);
    expect(await (await world.cluster.client()).admin.groups.describe(GROUP)).toMatchObject({ state: 'empty' });
  });

  test('works in a group that was deleted and created again', async () => {
    const world = await TaskWorld.start();
    const { admin } = await world.cluster.client();
    world.setTasks(['a']);
    for (const name of ['first', 'second']) {
      const { group } = await world.join(name);
      await world.shared();
      await world.cluster.clock.waitedFor(group.close());
      world.workers.clear();
      await admin.groups.delete(GROUP);
    }
    expect(world.starts).toEqual(['first a', 'second a']);
  });

  test('is described with its client id, and raises no alarm', async () => {
    const { cluster } = await threeWorkers(3);
    await cluster.settled();
    const { admin } = await cluster.client();
    const described = await admin.groups.describe(GROUP);
    expect(described).toMatchObject({ state: 'stable', assignor: 'tasks' });
    expect(described.members.map(({ clientId, connected }) => `${clientId} ${connected}`).sort()).toEqual(['a true', 'b true', 'c true']);
    expect(await admin.groups.lag(described)).toEqual([]);
    expect(await admin.clusterHealth()).toMatchObject({ status: 'healthy' });
  });

  test('cannot share a group with consumers', async () => {
    const { world, cluster } = await threeWorkers();
    const client = await cluster.client();
    const refusal = { code: 'INCONSISTENT_GROUP_PROTOCOL' };
    await expect(client.subscribe('orders', { group: GROUP }).run(() => {})).rejects.toMatchObject(refusal);
    client.subscribe('orders', { group: 'billing' });
    await cluster.until(async () => expect((await client.admin.groups.describe('billing')).members).toHaveLength(1));
    const { group } = await world.join('d', { group: 'billing' });
    await expect(cluster.clock.waitedFor(group.ended)).rejects.toMatchObject(refusal);
  });

  test('refuses wrong arguments', async () => {
    const { a } = await threeWorkers();
    const run = async () => {};
    expect(() => a.client.shareTasks({} as TaskGroupOptions, run)).toThrow(expect.objectContaining({ code: 'INVALID_GROUP_ID' }));
    expect(() => a.client.shareTasks({ group: 'g', graceMs: -1 }, run)).toThrow('graceMs must be a whole number');
    expect(() => a.client.shareTasks({ group: 'g' }, 7 as unknown as TaskRunner)).toThrow('The second argument of shareTasks must be');
    expect(() => a.group.setTasks(['a', ''], 9)).toThrow('tasks[1] must be text that is not empty');
    expect(() => a.group.setTasks('a' as never, 9)).toThrow('tasks must be an array of names');
    expect(() => a.group.setTasks([], Number.NaN)).toThrow('version must be a whole number');
  });
});

test("a group with its own placement follows its members' info, and gives each its data", async () => {
  const world = await TaskWorld.start();
  const data: Record<string, unknown> = {};
  const place: TaskGroupOptions['place'] = (tasks, members) =>
    new Map(members.map(({ memberId, info }) => [memberId, { tasks: info === 'all' ? [...tasks, 'extra'] : [], data: { info } }]));
  const join = (name: string) => world.join(name, { place, stopMs: () => 500, onData: (given) => Object.assign(data, { [name]: given }) });
  const a = await join('a');
  const b = await join('b');
  world.setTasks(tasksOf(2));
  for (const [taker, other] of [
    [a, b],
    [b, a],
  ] as const) {
    other.group.setInfo(['none']);
    await world.cluster.clock.advance(100);
    taker.group.setInfo('all');
    await world.cluster.until(() => expect([world.heldBy(taker), world.heldBy(other)]).toEqual([['extra', ...tasksOf(2)], []]));
    expect(data).toEqual({ [taker.name]: { info: 'all' }, [other.name]: { info: ['none'] } });
  }
  expect(world.overlaps).toEqual([]);
  expect(() => a.group.setInfo('x'.repeat(31_000))).toThrow(/The limit is 30720/);
});
