import { randomFillSync } from 'node:crypto';
import type { Environment } from '../base/environment.ts';

/** The longest delay of a Node timer, 24.8 days. With a longer delay it fires immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;
const RANDOM_POOL = 256;
const pool = new Uint32Array(RANDOM_POOL);
let poolAt = RANDOM_POOL;
const settled = Promise.resolve();

/** The real clock, timers and random numbers. */
export const nodeEnvironment: Environment = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after(ms, task) {
    // A negative delay is legitimate: a deadline has just passed. Clamp it, because Node warns about it.
    const timeout = setTimeout(task, Math.max(0, Math.min(ms, MAX_TIMER_MS)));
    return { cancel: () => clearTimeout(timeout) };
  },
  // Uses a resolved promise, because queueMicrotask would create an AsyncResource for each task.
  soon(task) {
    void settled.then(task);
  },
  nextTurn(task) {
    setImmediate(task);
  },
  uint32() {
    if (poolAt === RANDOM_POOL) {
      randomFillSync(pool);
      poolAt = 0;
    }
    return pool[poolAt++] ?? 0;
  },
};
