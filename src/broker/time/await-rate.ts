import type { Clock, Scheduler } from '../../base/environment.ts';
import { pause } from '../../base/pause.ts';
import { type ByteRateLimiter, MAX_RATE_WAIT_MS } from '../../base/rate-limiter.ts';

/**
 * Resolves when the bytes taken so far are paid for at the current rate, or when the signal fires. The caller must check the signal
 * afterwards.
 */
export async function awaitRate(rate: ByteRateLimiter, environment: Scheduler & Clock, signal: AbortSignal): Promise<void> {
  for (;;) {
    const waitMs = rate.waitMs(environment.monotonicMs());
    if (waitMs === 0 || signal.aborted) return;
    await pause(environment, Math.min(waitMs, MAX_RATE_WAIT_MS), signal);
  }
}
