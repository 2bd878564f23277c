/** Checks what a job's id promises. Times are milliseconds of one monotonic clock. */
import type { FoundAnomaly } from '../workloads/workload.ts';
import { anomaliesOf, CLOCK_ERROR_MS, type JobDelivery } from './jobs.ts';

export interface JobIdHistory {
  /** Those of all groups, because they must agree on which send counts. */
  readonly deliveries: readonly Pick<JobDelivery, 'id' | 'copy' | 'begun'>[];
  /** When each cancellation was confirmed. */
  readonly cancelled: ReadonlyMap<number, number>;
  readonly rescheduled: ReadonlyMap<number, { readonly confirmed: number; readonly due: number }>;
}

export function checkJobIds({ deliveries, cancelled, rescheduled }: JobIdHistory): Record<string, FoundAnomaly> {
  return anomaliesOf({
    'duplicate-id': [...Map.groupBy(deliveries, ({ id }) => id)]
      .filter(([, own]) => new Set(own.map(({ copy }) => copy)).size > 1)
      .map(([id]) => `two sends of job ${id} were delivered`),
    'cancelled-job': deliveries
      .filter(({ id, begun }) => begun > (cancelled.get(id) ?? Number.POSITIVE_INFINITY))
      .map(({ id }) => `job ${id} came after it was cancelled`),
    'old-due-time': deliveries.flatMap(({ id, begun }) => {
      const change = rescheduled.get(id);
      const isEarly = change !== undefined && begun > change.confirmed && begun < change.due - CLOCK_ERROR_MS;
      return isEarly ? `job ${id} came ${Math.round(change.due - begun)} ms before its new time` : [];
    }),
  });
}
