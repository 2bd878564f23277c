/** Waits for a rate limiter. */
import type { RuntimeSignal } from './abort.ts';
import type { Clock, Scheduler } from './environment.ts';
import { pause } from './pause.ts';
import { type ByteRateLimiter, MAX_RATE_WAIT_MS } from './rate-limiter.ts';

/**
 * Waits until the rate limiter allows more bytes, given those that were already taken from it. It also resolves when the signal fires, so
 * the caller must check the signal afterwards.
 */
export async function awaitRate(rate: ByteRateLimiter, environment: Scheduler & Clock, signal: RuntimeSignal): Promise<void> {
  for (;;) {
    const waitMs = rate.waitMs(environment.monotonicMs());
    if (waitMs === 0 || signal.aborted) return;
    await pause(environment, Math.min(waitMs, MAX_RATE_WAIT_MS), signal);
  }
}
