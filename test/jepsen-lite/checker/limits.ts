/** Checks that a group's workers together keep its limits. Times are milliseconds of one monotonic clock. */
import type { FoundAnomaly } from '../workloads/workload.ts';
import { anomaliesOf, type JobDelivery } from './jobs.ts';

type Delivery = Pick<JobDelivery, 'id' | 'begun' | 'ended'>;

/** From the answer to `pause` until the call of `resume`. */
export interface Pause {
  readonly from: number;
  readonly to: number;
}

/** Each limit has a group of its own, because the tighter of two would hide a fault of the other. */
export interface LimitHistory {
  readonly capped: { readonly deliveries: readonly Delivery[]; readonly concurrency: number; readonly pauses: readonly Pause[] };
  readonly paced: { readonly deliveries: readonly Delivery[]; readonly perSecond: number };
  /** The longest time from the brokers' decision to the start of a handler. */
  readonly transitMs: number;
}

export function checkLimits({ capped, paced, transitMs }: LimitHistory): Record<string, FoundAnomaly> {
  return anomaliesOf({
    'over-concurrency': overConcurrency(capped.deliveries, capped.concurrency),
    'over-rate': overRate(paced.deliveries, paced.perSecond, transitMs),
    'job-in-pause': capped.deliveries
      .filter(({ begun }) => capped.pauses.some(({ from, to }) => begun > from + transitMs && begun < to))
      .map(({ id }) => `job ${id} began while the group was paused`),
  });
}

export function overConcurrency(deliveries: readonly Delivery[], concurrency: number): string[] {
  let ends: number[] = [];
  return inOrder(deliveries).flatMap(({ id, begun, ended }) => {
    ends = [...ends, ended].filter((end) => end > begun);
    return ends.length > concurrency ? `${ends.length} jobs ran when job ${id} had begun` : [];
  });
}

/** A leaky bucket, which checks the windows of all lengths at once. */
export function overRate(deliveries: readonly Delivery[], perSecond: number, transitMs: number): string[] {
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
