import { describe, expect, test } from 'vitest';
import { MAX_ASSIGNMENT_DATA_BYTES } from '../../../src/base/group-limits.ts';
import { NEXT_MEMBER_MS } from '../../../src/coordinator/group/assignors/client-assignment.ts';
import { type Stream, World } from './coordinator-world.ts';
import { subscription } from './fixtures.ts';

const TASKS = { subscription: subscription([], { assignor: 'tasks' }) };
const DATA = Uint8Array.of(1, 2);

async function start() {
  const world = new World();
  await world.takeOver();
  /** Answers the member's newest task with data for `a`. Without data, it declines. */
  const answer = (memberId: string, { tasks }: Stream, data?: Uint8Array) => {
    const assignment = new Map(data && [['a', new Set<never>()]]);
    world.coordinator.computed('g', memberId, tasks.at(-1)?.groupEpoch ?? 0, assignment, new Map(data && [['a', data]]));
    return world.environment.advance(0);
  };
  return { world, answer, stored: () => world.group()?.members.get('a')?.assignmentData };
}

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
});
