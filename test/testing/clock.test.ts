import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import { Clock, millisecondsOf } from '../../src/testing/clock.ts';
import { VirtualTime } from '../../src/testing/world/virtual-environment.ts';

const TICK_MS = 10;
let clock: Clock;
let time: VirtualTime;
let ticks: number[];

/** Starts a clock whose world has an event every 10 ms. */
function start(virtual: boolean): void {
  time = new VirtualTime();
  clock = new Clock(time, virtual);
  ticks = [];
  const tick = () => {
    ticks.push(time.nowMs);
    time.schedule(TICK_MS, tick);
  };
  tick();
}

const block = (ms: number) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

afterEach(() => clock.close());

describe('the clock of a test cluster', () => {
  test('never goes backwards in real time', async () => {
    start(false);
    const seen: number[] = [];
    time.onScheduled = ((told) => (atMs: number) => {
      seen.push(time.nowMs);
      told(atMs);
    })(time.onScheduled);
    for (let i = 0; i < 50; i++) {
      seen.push(time.nowMs);
      await new Promise((resolve) => time.schedule(i % 3, () => resolve(seen.push(time.nowMs))));
    }
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    expect(ticks.every((at, i) => i === 0 || at - (ticks[i - 1] ?? 0) >= TICK_MS)).toBe(true);
  });

  test('stops while the process is blocked, for example at a breakpoint', async () => {
    const realMs = nodeEnvironment.monotonicMs.bind(nodeEnvironment);
    let skippedMs = 0;
    const monotonicMs = vi.spyOn(nodeEnvironment, 'monotonicMs').mockImplementation(() => realMs() + skippedMs);
    onTestFinished(() => monotonicMs.mockRestore());
    start(false);
    await new Promise((resolve) => time.schedule(20, () => resolve(undefined)));
    const before = time.nowMs;
    for (const stop of [1_000, 1_000]) {
      // The first pause happens in an event of the cluster, and the second in an event of the process.
      block(2 * TICK_MS);
      skippedMs += stop;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(time.nowMs - before).toBeLessThan(500);
  });

  test('runs ahead event by event only while something waits for it', async () => {
    start(true);
    await clock.advance('1h');
    expect(time.nowMs).toBe(3_600_000);
    // The tick that is due at this exact moment was scheduled after the wait.
    expect(ticks).toHaveLength(3_600_000 / TICK_MS);
    const began = performance.now();
    const before = time.nowMs;
    await new Promise((resolve) => setTimeout(resolve, 30));
    expect(time.nowMs - before).toBeLessThanOrEqual(performance.now() - began + 1);
  });

  test('does not advance while it is held', async () => {
    start(true);
    const before = ticks.length;
    const held = clock.hold(() => new Promise((resolve) => setTimeout(resolve, 50, 'done')));
    const waiting = clock.advance(100);
    expect(await held).toBe('done');
    expect(ticks.length - before).toBeLessThanOrEqual(1);
    await waiting;
    await expect(clock.hold(() => Promise.reject(new Error('in vain')))).rejects.toThrow('in vain');
    await clock.advance(100);
    expect(ticks.length - before).toBeGreaterThanOrEqual(19);
  });

  test('parses human-readable durations', () => {
    expect(['250ms', '10s', '5m', '1h', '7d', 12.5].map(millisecondsOf)).toEqual([250, 10_000, 300_000, 3_600_000, 604_800_000, 12.5]);
    for (const wrong of [-1, Number.NaN, Number.POSITIVE_INFINITY, '-5s', 'soon']) expect(() => millisecondsOf(wrong)).toThrow();
  });
});
