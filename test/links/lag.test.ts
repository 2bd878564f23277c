import { expect, test } from 'vitest';
import { LagTracker } from '../../src/features/links/mirrors/lag.ts';

test("a mirror has caught up to the last time at which the source's end was not beyond its own", () => {
  const lag = new LagTracker(-1, undefined);
  lag.saw(10, 100);
  lag.saw(10, 200);
  lag.saw(25, 300);
  expect([9, 10, 24, 25].map((end) => lag.caughtUpMs(end))).toEqual([undefined, 200, 200, 300]);
});

test('an end that goes back for a moment does not count as reached', () => {
  const lag = new LagTracker(0, 50);
  lag.saw(10, 100);
  lag.saw(5, 200);
  expect([5, 10].map((end) => lag.caughtUpMs(end))).toEqual([50, 200]);
});

test('a long backlog never reads as less than it is, and its steps stay fine enough to show progress', () => {
  const lag = new LagTracker(-1, undefined);
  for (let end = 1; end <= 100_000; end++) lag.saw(end, end);
  for (const end of [1, 10_000, 50_000, 90_000, 100_000]) {
    expect(lag.caughtUpMs(end)).toBeLessThanOrEqual(end);
    expect(lag.caughtUpMs(end)).toBeGreaterThan(end - 5_000);
  }
  expect(lag.caughtUpMs(100_000)).toBe(100_000);
});
