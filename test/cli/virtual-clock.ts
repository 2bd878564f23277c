import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { onTestFinished, vi } from 'vitest';

/** Each reading moves the clock, so that a loop that never sleeps also reaches its deadline. */
const READING_MS = 1;

/**
 * Until the test ends, a command's sleeps return at once and move `performance.now()` instead. Vitest's fake timers do not reach the named
 * exports of `node:timers/promises`.
 */
export function useVirtualClock(): void {
  let nowMs = performance.now();
  const now = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += READING_MS));
  const sleep = vi.spyOn(timers, 'setTimeout').mockImplementation((ms = 0, value, options) => {
    nowMs += ms;
    return timers.setImmediate(value, options);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    now.mockRestore();
    sleep.mockRestore();
    syncBuiltinESMExports();
  });
}
