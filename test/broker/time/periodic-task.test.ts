import { beforeEach, expect, it } from 'vitest';
import { PeriodicTask } from '../../../src/base/periodic-task.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const INTERVAL_MS = 1_000;

let environment: ManualEnvironment;
let begun: number[];
let end: () => void;
let intervalMs: number;
let task: PeriodicTask;

beforeEach(() => {
  environment = new ManualEnvironment();
  begun = [];
  intervalMs = INTERVAL_MS;
  task = new PeriodicTask(
    environment,
    () => intervalMs,
    () => {
      begun.push(environment.now);
      return new Promise((resolve) => {
        end = resolve;
      });
    },
  );
});

async function ended(): Promise<void> {
  end();
  await settled();
}

it('the first round starts after one interval, and each later round one interval after the previous one ends', async () => {
  task.start();
  environment.advance(INTERVAL_MS - 1);
  expect(begun).toEqual([]);
  environment.advance(1);
  expect(begun).toEqual([1_000]);
  environment.advance(5 * INTERVAL_MS);
  expect(begun).toEqual([1_000]);
  await ended();
  environment.advance(INTERVAL_MS);
  expect(begun).toEqual([1_000, 7_000]);
});

it('the first round starts sooner on request', async () => {
  task.start(0.1);
  environment.advance(100);
  await ended();
  environment.advance(INTERVAL_MS);
  expect(begun).toEqual([100, 1_100]);
});

it('with an interval of 0, a round runs only on request', async () => {
  task = new PeriodicTask(
    environment,
    () => 0,
    async () => void begun.push(environment.now),
  );
  task.start();
  environment.advance(INTERVAL_MS);
  expect(begun).toEqual([]);
  task.runNow();
  await settled();
  environment.advance(INTERVAL_MS);
  expect([begun, environment.timers]).toEqual([[1_000], 0]);
});

it('a new interval reschedules the next round, which starts at once if it is overdue', async () => {
  task.start();
  environment.advance(400);
  intervalMs = 600;
  task.reschedule();
  environment.advance(199);
  expect(begun).toEqual([]);
  environment.advance(1);
  expect(begun).toEqual([600]);
  intervalMs = 5_000;
  task.reschedule();
  await ended();
  environment.advance(4_000);
  intervalMs = 100;
  task.reschedule();
  environment.advance(0);
  expect(begun).toEqual([600, 4_600]);
});

it('an interval of 0 stops the rounds, and a positive one resumes them', async () => {
  task.start();
  intervalMs = 0;
  task.reschedule();
  environment.advance(10_000);
  expect([begun, environment.timers]).toEqual([[], 0]);
  intervalMs = 20_000;
  task.reschedule();
  environment.advance(10_000);
  expect(begun).toEqual([20_000]);
});

it('a new interval schedules nothing before the start or after the stop', async () => {
  task.reschedule();
  expect(environment.timers).toBe(0);
  task.start();
  await task.stop();
  task.reschedule();
  expect(environment.timers).toBe(0);
});

it('a requested round starts at once, replaces the scheduled one, and never overlaps another', async () => {
  task.start();
  environment.advance(400);
  task.runNow();
  task.runNow();
  expect([begun, environment.timers]).toEqual([[400], 0]);
  await ended();
  environment.advance(INTERVAL_MS);
  expect(begun).toEqual([400, 1_400]);
});

it('reports whether a round is running', async () => {
  task.start();
  const running = [task.running];
  environment.advance(INTERVAL_MS);
  running.push(task.running);
  await ended();
  running.push(task.running);
  task.runNow();
  running.push(task.running);
  expect(running).toEqual([false, true, false, true]);
});

it('stopping aborts the signal, waits for the running round, and prevents further rounds', async () => {
  task.runNow();
  let stopped = false;
  const stopping = task.stop().then(() => {
    stopped = true;
  });
  expect(task.signal.aborted).toBe(true);
  await settled();
  expect(stopped).toBe(false);
  await ended();
  await stopping;
  task.runNow();
  expect([begun, environment.timers]).toEqual([[0], 0]);
});

it('stopping between rounds leaves no timer', async () => {
  task.start();
  await task.stop();
  expect(environment.timers).toBe(0);
});
