/** Checks that a group's workers together keep its limits. Times are milliseconds of one monotonic clock. */
import type { FoundAnomaly } from '../workloads/workload.ts';
import { anomaliesOf, type JobDelivery } from './jobs.ts';

type Delivery = Pick<JobDelivery, 'id' | 'begun' | 'ended'>;

/** From the answer to `pause` until the call of `resume`. */
export interface Pause {
  readonly from: number;
  readonly to: number;
}

export interface LimitHistory {
  readonly deliveries: readonly Delivery[];
  readonly concurrency: number;
  readonly perSecond: number;
  readonly pauses: readonly Pause[];
  /** The longest time from the brokers' decision to the start of a handler. */
  readonly transitMs: number;
}

export function checkLimits(history: LimitHistory): Record<string, FoundAnomaly> {
  const { deliveries, concurrency, pauses, transitMs } = history;
  return anomaliesOf({
    'over-concurrency': concurrencyAtStarts(deliveries)
      .filter(({ running }) => running > concurrency)
      .map(({ id, running }) => `${running} jobs ran when job ${id} had begun`),
    'over-rate': overRate(history),
    'job-in-pause': deliveries
      .filter(({ begun }) => pauses.some(({ from, to }) => begun > from + transitMs && begun < to))
      .map(({ id }) => `job ${id} began while the group was paused`),
  });
}

/** For each delivery, the number that ran once it had begun. */
export function concurrencyAtStarts(deliveries: readonly Delivery[]): { id: number; running: number }[] {
  let ends: number[] = [];
  return inOrder(deliveries).map(({ id, begun, ended }) => {
    ends = [...ends, ended].filter((end) => end > begun);
    return { id, running: ends.length };
  });
}

/** A leaky bucket, which checks the windows of all lengths at once. */
function overRate({ deliveries, perSecond, transitMs }: LimitHistory): string[] {
  let allowedAt = Number.NEGATIVE_INFINITY;
  return inOrder(deliveries).flatMap(({ id, begun }) => {
    const aheadMs = allowedAt - begun;
    if (aheadMs > transitMs) return `job ${id} began ${Math.round(aheadMs)} ms ahead of the rate`;
    allowedAt = Math.max(allowedAt, begun) + 1_000 / perSecond;
    return [];
  });
}

function inOrder(deliveries: readonly Delivery[]): Delivery[] {
  return deliveries.toSorted((a, b) => a.begun - b.begun);
}
