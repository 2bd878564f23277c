/** Checks that the cluster recovers in time after all faults are healed. */
import { setTimeout } from 'node:timers/promises';
import type { Gaps } from '../gaps.ts';

export const RECOVER_WITHIN_MS = 30_000;
/** The required share of the throughput before the first fault. */
const SHARE = 0.8;
const POLL_INTERVAL_MS = 50;

/** Waits until nothing is missing. Returns a failure message for whatever is still missing after `withinMs`. */
export async function recovers(
  what: string,
  missing: () => readonly string[] | Promise<readonly string[]>,
  withinMs = RECOVER_WITHIN_MS,
): Promise<string[]> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const left = await missing();
    if (left.length === 0) return [];
    if (performance.now() > deadline) return [`${what} ${withinMs / 1000} s after everything was healed: ${left.join(', ')}`];
    await setTimeout(POLL_INTERVAL_MS);
  }
}

/**
 * Waits until the throughput is nearly back to its level before the first fault. `offered` is the offered rate. It caps the target, because
 * a backlog may have inflated the earlier rate.
 */
export async function throughputRecovers(
  gaps: Gaps,
  offered = Number.POSITIVE_INFINITY,
): Promise<{ readonly failures: readonly string[]; readonly summary: readonly string[] }> {
  const before = Math.min(gaps.rateBefore ?? 0, offered);
  if (before === 0) return { failures: [], summary: [] };
  const failures = await recovers(`less than ${SHARE * 100} % of the throughput`, () =>
    gaps.rate >= SHARE * before ? [] : [`${gaps.rate.toFixed(0)} of ${before.toFixed(0)} a second`],
  );
  const share = ((100 * gaps.rate) / before).toFixed(0);
  return {
    failures,
    summary: [`${before.toFixed(0)} operations a second before the first fault, ${gaps.rate.toFixed(0)} (${share} %) after the last`],
  };
}
