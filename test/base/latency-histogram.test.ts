import { expect, test } from 'vitest';
import { LATENCY_BOUNDS_MS, LatencyHistogram } from '../../src/base/latency-histogram.ts';

test('a latency equal to a bound counts in that bucket, and one above all bounds counts in the overflow bucket', () => {
  const latencies = new LatencyHistogram();
  for (const bound of LATENCY_BOUNDS_MS) latencies.record(bound);
  expect([...latencies.counts]).toEqual([...LATENCY_BOUNDS_MS.map(() => 1), 0]);
  latencies.record(0);
  latencies.record(0.6);
  latencies.record(1e9);
  expect([latencies.counts[0], latencies.counts[1], latencies.counts.at(-1)]).toEqual([2, 2, 1]);
  expect(latencies.count).toBe(LATENCY_BOUNDS_MS.length + 3);
  expect(latencies.sumMs).toBeCloseTo(LATENCY_BOUNDS_MS.reduce((sum, ms) => sum + ms, 0) + 0.6 + 1e9, 3);
});
