import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { setCpuTimeout } from './cpu-timeout.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each<[string, (elapsedMs: number) => number, number]>([
  ['has a core to itself', (elapsed) => 500 + elapsed, 100],
  ['gets a tenth of a core', (elapsed) => 500 + elapsed / 10, 1_000],
  ['stops working', (elapsed) => Math.min(elapsed, 10), 200],
  ['has no known CPU time', () => 0, 100],
])('a timeout of 100 ms expires once for a process that %s', (_, cpuMs, expectedMs) => {
  const started = Date.now();
  const expiries: number[] = [];
  const elapsed = () => Date.now() - started;
  setCpuTimeout(
    () => expiries.push(elapsed()),
    100,
    () => cpuMs(elapsed()),
  );
  vi.advanceTimersByTime(10_000);
  expect(expiries).toEqual([expectedMs]);
});
