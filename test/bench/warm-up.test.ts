import { describe, expect, test } from 'vitest';
import { hasStoppedRising, warmUp } from '../../bench/warm-up.ts';

/** Warms up a system whose rates depend on the time, on a virtual clock. */
async function warmUpOf(ratesAt: (second: number) => number[], { maxSeconds = 1000, runSeconds = 10 } = {}) {
  let seconds = 0;
  const lines: string[] = [];
  const run = async () => {
    const rates = ratesAt(seconds);
    seconds += runSeconds;
    return rates;
  };
  await warmUp('peer', run, { maxSeconds, print: (line) => lines.push(line), nowMs: () => seconds * 1000 });
  return { seconds, lines };
}

const samplesOf = (rates: number[]) => rates.map((rate) => ({ seconds: 20, rates: [rate] }));

describe('a rate has stopped rising', () => {
  test('if it rose by 5% at most, or fell', () => {
    const after = (rate: number) => hasStoppedRising(samplesOf([100, 100, 100, rate, rate, rate]));
    expect([80, 105, 106].map(after)).toEqual([true, true, false]);
  });

  test('within shorter windows, if they are asked for', () => {
    const samples = Array.from({ length: 6 }, () => ({ seconds: 5, rates: [100] }));
    expect([hasStoppedRising(samples), hasStoppedRising(samples, 15)]).toEqual([false, true]);
  });

  test('not because one run stalled, or one early run was lucky', () => {
    expect(hasStoppedRising(samplesOf([80, 80, 80, 100, 100, 1]))).toBe(false);
    expect(hasStoppedRising(samplesOf([80, 200, 80, 100, 100, 100]))).toBe(false);
  });

  test('although the runs differ widely', () => {
    expect(hasStoppedRising(samplesOf([84, 120, 100, 95, 102, 140]))).toBe(true);
  });
});

describe('a warm-up', () => {
  test('of a constant rate takes two minutes, and says so', async () => {
    const { lines } = await warmUpOf(() => [50, 7], { runSeconds: 20 });
    expect(lines).toEqual(['peer: warm after 120 s (rates: 50/7 50/7 50/7 50/7 50/7 50/7)']);
  });

  test('takes six runs, however long they are', async () => {
    expect((await warmUpOf(() => [50], { runSeconds: 70 })).seconds).toBe(420);
  });

  test('outlasts plateaus of a minute', async () => {
    const steps = (second: number) => [Math.min(100, 25 * (1 + Math.floor(second / 60)))];
    expect((await warmUpOf(steps)).seconds).toBe(280);
  });

  test('waits for the rate that rises longest', async () => {
    expect((await warmUpOf((second) => [50, Math.min(second, 200), 50])).seconds).toBe(290);
  });

  test('ends at its limit, and says that the system is not warm', async () => {
    const { seconds, lines } = await warmUpOf((second) => [second], { maxSeconds: 200 });
    expect(seconds).toBe(200);
    expect(lines).toEqual([expect.stringContaining('peer: NOT WARM at the limit, after 200 s')]);
  });

  test('runs once if its limit is 0', async () => {
    expect((await warmUpOf(() => [50], { maxSeconds: 0 })).seconds).toBe(10);
  });
});
