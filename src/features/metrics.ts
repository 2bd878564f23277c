/** The table of a broker's metrics. docs/reference/metrics.md is generated from it, and src/http/metrics.ts serves it. */
import type { Metric } from '../broker/metrics/metric.ts';
import { coreMetrics } from '../broker/metrics/metrics.ts';
import type { Sample } from '../broker/metrics/sample.ts';
import { storeMetrics } from './backups/metrics.ts';
import { linkMetrics } from './links/metrics.ts';
import { queueMetrics } from './queues/metrics.ts';
import { scheduleMetrics } from './schedules/metrics.ts';

export const metrics: readonly Metric[] = [
  ...coreMetrics,
  ...[...queueMetrics, ...scheduleMetrics, ...storeMetrics, ...linkMetrics].map(
    (metric): Metric => ({ ...metric, read: ({ components }) => components?.featureSamples.get(metric.name) ?? [] }),
  ),
];

/** Reads a feature's metrics from its state. A feature without a state reports none. */
export function sampleAll<State>(own: readonly Metric<State>[], state: State | undefined): [string, readonly Sample[]][] {
  return state === undefined ? [] : own.map(({ name, read }) => [name, read(state)]);
}
