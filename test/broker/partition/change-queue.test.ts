import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ChangeQueue, MAX_BATCHED_CHANGES, MAX_CONCURRENT_CHANGES } from '../../../src/broker/partition/change-queue.ts';

function queueOf(count: number, needsFiles: (item: number) => boolean, until: Promise<void>) {
  const started: number[] = [];
  const turns: (() => void)[] = [];
  const change = (item: number) => {
    started.push(item);
    return until;
  };
  const queue = new ChangeQueue({ scheduler: { soon: queueMicrotask, nextTurn: (task) => void turns.push(task) }, change, needsFiles });
  for (let item = 0; item < count; item++) queue.add(item);
  const nextTurn = async () => {
    turns.shift()?.();
    await turn();
    return started.length;
  };
  return { queue, started, nextTurn };
}

test('changes that never wait run in order, a batch in each turn of the event loop', async () => {
  const count = 2 * MAX_BATCHED_CHANGES + 1;
  const { started, nextTurn } = queueOf(count, () => false, Promise.resolve());
  expect([await nextTurn(), await nextTurn(), await nextTurn()]).toEqual([MAX_BATCHED_CHANGES, 2 * MAX_BATCHED_CHANGES, count]);
  expect(started).toEqual(Array.from({ length: count }, (_, item) => item));
});

test.each([
  ['none', () => false, MAX_BATCHED_CHANGES],
  ['every other one', (item: number) => item % 2 === 0, 2 * MAX_CONCURRENT_CHANGES],
  ['all', () => true, MAX_CONCURRENT_CHANGES],
])('changes that wait are limited, if %s of them need files', async (_, needsFiles, running) => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { queue, nextTurn } = queueOf(1_000, needsFiles, promise);
  expect([await nextTurn(), await nextTurn(), queue.length]).toEqual([running, running, 1_000 - running]);
  const cleared = queue.clear();
  resolve();
  await cleared;
  expect([await nextTurn(), queue.length]).toEqual([running, 0]);
});
