import { equalShares, isOwnShare } from 'flotilla/connect';
import { expect, it } from 'vitest';

const ownersOf = (tasks: number, key: string | number) =>
  equalShares(undefined, tasks).flatMap((share, task) => (isOwnShare({ share, task }, key) ? [task] : []));

it('gives each piece of work to exactly one task', () => {
  for (const tasks of [1, 2, 7]) for (const name of ['', 'orders', '😀'.repeat(100)]) expect(ownersOf(tasks, name)).toHaveLength(1);
});

it('gives a key the same task in every release', () => {
  expect([0, 1, 2, 3, 'a', 'ab', 'ac'].flatMap((key) => ownersOf(3, key))).toEqual([0, 1, 2, 0, 1, 0, 1]);
});
