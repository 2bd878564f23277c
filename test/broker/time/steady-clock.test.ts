import { expect, test } from 'vitest';
import { DOUBT_MS, SteadyClock } from '../../../src/broker/time/steady-clock.ts';

function clockWith() {
  const now = { monotonicMs: 0, skewMs: 0 };
  const clock = new SteadyClock({ monotonicMs: () => now.monotonicMs, wallMs: () => 1_000_000 + now.monotonicMs + now.skewMs });
  return { now, read: () => [clock.earliestMs() - 1_000_000, clock.believedMs() - 1_000_000] };
}

test.each([5_000, -5_000])('a jump of %i ms makes nothing due and starts no delay, until it has lasted', (skewMs) => {
  const { now, read } = clockWith();
  now.skewMs = skewMs;
  expect(read()).toEqual([Math.min(0, skewMs), 0]);
  now.monotonicMs = DOUBT_MS;
  expect(read()).toEqual([DOUBT_MS + skewMs, DOUBT_MS + skewMs]);
});

test('a small correction is believed at once', () => {
  const { now, read } = clockWith();
  now.skewMs = 100;
  expect(read()).toEqual([100, 100]);
});
