import { expect } from 'vitest';
import { isFlotilla } from './cluster.ts';

const OUTAGE = /^broker (\d+): led (\d+) partitions and then (\d+), with (\d+) records copied before and (\d+) meanwhile$/gm;

/**
 * Checks in a job's output that each broker was killed in the middle of the job: the job had copied records, the broker lost partitions
 * that the job uses, and the job copied more before the broker came back.
 */
export function expectOutages(said: string): void {
  const outages = Array.from(said.matchAll(OUTAGE), (match) => match.slice(1).map(Number));
  expect(outages.map(([broker]) => broker)).toEqual([1, 2, 3]);
  for (const [, led, ledAfter, before, meanwhile] of outages) {
    expect(before).toBeGreaterThan(0);
    expect(meanwhile).toBeGreaterThan(0);
    // The brokers of another cluster are not killed.
    if (isFlotilla) expect({ hadPartitions: led !== 0, ledAfter }).toEqual({ hadPartitions: true, ledAfter: 0 });
  }
}
