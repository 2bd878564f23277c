import { expect, it } from 'vitest';
import { Arrivals } from '../../../src/broker/partition/arrivals.ts';

it('never dates a record too early, and is exact to 5 s for the last 100 s', () => {
  const arrivals = new Arrivals(7);
  expect(arrivals.latestMs(0)).toBe(7);
  const seconds = Array.from({ length: 300 }, (_, at) => at + 1);
  for (const second of seconds) arrivals.appended(10 * second, 1_000 * second);
  const errorsMs = seconds.map((second) => arrivals.latestMs(10 * second + 9) - 1_000 * second);
  expect(Math.min(...errorsMs)).toBe(0);
  expect(Math.max(...errorsMs.slice(-100))).toBeLessThan(5_000);
  expect(arrivals.latestMs(0)).toBeLessThan(200_000);
});
