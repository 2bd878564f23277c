import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { backoffMs, exponentialMs, MAX_BACKOFF_MS, MIN_BACKOFF_MS } from '../../src/base/backoff.ts';
import { pause } from '../../src/base/pause.ts';
import { Timers } from '../../src/base/timers.ts';
import { VirtualEnvironment } from '../raft/host/virtual-environment.ts';
import { outcome } from '../rsm/fakes.ts';

describe('a pause', () => {
  test('ends after its time or on abort, and leaves no timer or listener', async () => {
    const environment = new VirtualEnvironment();
    const abort = new AbortController();
    const pauses = [pause(environment, 10, abort.signal), pause(environment, 20, abort.signal), pause(environment, 30, abort.signal)].map(
      outcome,
    );
    await environment.run(9);
    expect(pauses.map(({ value }) => value)).toEqual([undefined, undefined, undefined]);
    await environment.run(1);
    expect(pauses.map(({ value }) => value)).toEqual(['resolved', undefined, undefined]);
    abort.abort();
    await environment.run(0);
    expect(pauses.map(({ value }) => value)).toEqual(['resolved', 'resolved', 'resolved']);
    await pause(environment, 10, abort.signal);
    expect([environment.timers, getEventListeners(abort.signal, 'abort').length]).toEqual([0, 0]);
  });

  test('rejects on abort if it is given an error, also if the signal has already fired', async () => {
    const environment = new VirtualEnvironment();
    const abort = new AbortController();
    const errorOf = ({ reason }: AbortSignal) => new Error(reason);
    const waiting = pause(environment, 10, abort.signal, errorOf);
    abort.abort('enough');
    await expect(waiting).rejects.toThrow('enough');
    await expect(pause(environment, 10, abort.signal, errorOf)).rejects.toThrow('enough');
    expect(environment.timers).toBe(0);
  });

  test('shares one listener with the other pauses on its signal, and needs no signal', async () => {
    const environment = new VirtualEnvironment();
    const { signal } = new AbortController();
    const pauses = [signal, signal, undefined].map((each) => outcome(pause(environment, 10, each)));
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    await environment.run(10);
    expect(pauses.map(({ value }) => value)).toEqual(['resolved', 'resolved', 'resolved']);
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  });

  test('between retries doubles after each failure up to a second, and jitter takes off at most half', () => {
    const between = (failures: number) => [0, 2 ** 32 - 1].map((uint32) => backoffMs(failures, { uint32: () => uint32 }));
    for (const [failures, full] of [MIN_BACKOFF_MS, 100, 200, 400, 800, MAX_BACKOFF_MS, MAX_BACKOFF_MS].entries()) {
      const [least, most] = between(failures) as [number, number];
      expect(least).toBe(full / 2);
      expect(most).toBeGreaterThanOrEqual(full / 2);
      expect(most).toBeLessThan(full);
    }
    expect(between(10_000)[0]).toBe(MAX_BACKOFF_MS / 2);
  });
});

test('an exponential delay doubles up to its limit, and stays a number after any count of failures', () => {
  expect([0, 1, 2, 3, 10_000].map((failures) => exponentialMs(failures, 100, 500))).toEqual([100, 200, 400, 500, 500]);
  expect(exponentialMs(10_000, 0, 500)).toBe(0);
});

test('timers fire once, each at its time, until their owner closes', async () => {
  const environment = new VirtualEnvironment();
  const timers = new Timers(environment);
  const fired: number[] = [];
  for (const ms of [30, 10, 20]) timers.after(ms, () => void fired.push(ms));
  // A timer that sets another timer.
  timers.after(15, () => timers.after(20, () => void fired.push(35)));
  await environment.run(20);
  expect(fired).toEqual([10, 20]);
  timers.close();
  expect(environment.timers).toBe(0);
  timers.after(1, () => void fired.push(1));
  await environment.run(100);
  expect(fired).toEqual([10, 20]);
});
