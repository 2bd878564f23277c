import { expect, test, vi } from 'vitest';
import { Watchers } from '../../../src/features/queues/watchers.ts';

test('a worker is woken for a record that becomes due between two readings of the clock', () => {
  const tasks: (() => void)[] = [];
  const soon = (task: () => void) => void tasks.push(task);
  const after = (_: number, task: () => void) => ({ cancel: () => {}, at: tasks.push(task) });
  let nowMs = 0;
  const dueMs = 1;
  const watchers = new Watchers(
    { soon, nextTurn: soon, after },
    { available: () => Number(nowMs++ >= dueMs), untilDueMs: () => dueMs - nowMs++ },
  );
  const wake = vi.fn();
  watchers.add({ wants: 1, wake });
  for (const task of tasks) task();
  expect(wake).toHaveBeenCalledOnce();
});
