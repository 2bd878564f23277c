import { describe, expect, test } from 'vitest';
import { MAX_ASSIGNMENT_DATA_BYTES } from '../../../src/base/group-limits.ts';
import { NEXT_MEMBER_MS } from '../../../src/coordinator/group/assignors/client-assignment.ts';
import { WORKERS_LEVEL } from '../../../src/metadata/feature-levels.ts';
import { type Stream, World } from './coordinator-world.ts';
import { subscription, Topics } from './fixtures.ts';

const TASKS = { subscription: subscription([], { assignor: 'tasks' }) };
const DATA = Uint8Array.of(1, 2);
const TOO_EARLY = { code: 'UNSUPPORTED_VERSION', message: expect.stringMatching(/feature level 10.*flotilla feature upgrade/) };

async function start(level = WORKERS_LEVEL) {
  const world = new World();
  world.topics = new Topics(level);
  await world.takeOver();
  /** Answers the member's newest task with data for `a`. Without data, it declines. */
  const answer = (memberId: string, { tasks }: Stream, data?: Uint8Array) => {
    const assignment = new Map(data && [['a', new Set<never>()]]);
    world.coordinator.computed('g', memberId, tasks.at(-1)?.groupEpoch ?? 0, assignment, new Map(data && [['a', data]]));
    return world.environment.advance(0);
  };
  return { world, answer, stored: () => world.group()?.members.get('a')?.assignmentData };
}

test('below feature level 10, data and shared tasks are refused', async () => {
  const { world, answer, stored } = await start(WORKERS_LEVEL - 1);
  await expect(world.join('a', TASKS)).rejects.toMatchObject(TOO_EARLY);
  const a = await world.join('a', { subscription: subscription([], { assignor: 'client' }) });
  expect(() => answer('a', a, DATA)).toThrow(expect.objectContaining(TOO_EARLY));
  expect(stored()).toBeUndefined();
  world.topics.raise(WORKERS_LEVEL);
  await answer('a', a, DATA);
  expect([stored(), a.told.at(-1)?.data]).toEqual([DATA, DATA]);
});

describe('a group that shares tasks', () => {
  test('asks the member that spoke last, then the next one, and takes a late answer', async () => {
    const { world, answer, stored } = await start();
    const a = await world.join('a', TASKS);
    await answer('a', a, DATA);
    await world.environment.advance(1);
    const b = await world.join('b', TASKS);
    expect([a.tasks.length, b.tasks.length]).toEqual([1, 1]);
    await world.environment.advance(NEXT_MEMBER_MS);
    expect([a.tasks.length, b.tasks.length]).toEqual([2, 1]);
    await world.alive(30_000, 'a', 'b');
    expect([stored(), world.group()?.assignor]).toEqual([DATA, 'tasks']);
    await answer('b', b, Uint8Array.of(3));
    expect(stored()).toEqual(Uint8Array.of(3));
  });

  test.each([
    ['declines', undefined],
    ['returns too much', new Uint8Array(MAX_ASSIGNMENT_DATA_BYTES + 1)],
  ])('asks the next member at once if one %s', async (_, data) => {
    const { world, answer, stored } = await start();
    const a = await world.join('a', TASKS);
    await answer('a', a, DATA);
    await world.environment.advance(1);
    await answer('b', await world.join('b', TASKS), data);
    expect([a.tasks.length, stored()]).toEqual([2, DATA]);
  });

  test('takes its members back at a coordinator whose metadata is behind', async () => {
    const { world, answer } = await start();
    await answer('a', await world.join('a', TASKS), DATA);
    world.topics = new Topics(WORKERS_LEVEL - 1);
    await world.takeOver();
    expect((await world.join('a', TASKS)).told.at(-1)?.data).toEqual(DATA);
  });
});
