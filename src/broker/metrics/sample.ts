import type { LatencyHistogram } from '../../base/latency-histogram.ts';

/** One value of a metric. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | LatencyHistogram;
}

export type SamplesByMetric = ReadonlyMap<string, readonly Sample[]>;
