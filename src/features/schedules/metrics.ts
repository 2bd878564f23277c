/** The metrics of the schedules that this broker runs. */
import type { Metric } from '../../broker/metrics/metric.ts';
import type { ScheduleHost } from './host.ts';

export const scheduleMetrics: readonly Metric<ScheduleHost>[] = [
  {
    name: 'flotilla_schedule_ticks_total',
    type: 'counter',
    help: 'Ticks of the schedules that this broker runs: `sent`, or `skipped` because they were missed.',
    labels: ['outcome'],
    read: (host) => Object.entries(host.context.counts).map(([outcome, value]) => ({ labels: { outcome }, value })),
  },
];
