import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { linkSignals, withAnySignal } from '../../src/base/linked-signals.ts';

it('fires with the reason of the first source that fires, also if that was before the call', () => {
  const first = new AbortController();
  const second = new AbortController();
  const { signal } = linkSignals(first.signal, undefined, second.signal);
  expect(signal.aborted).toBe(false);
  second.abort('second');
  const late = linkSignals(first.signal, second.signal);
  first.abort('first');
  expect([signal.reason, late.signal.reason]).toEqual(['second', 'second']);
});

it('listens to its sources only until the work has ended, whether that succeeds or fails', async () => {
  const { signal } = new AbortController();
  const countListeners = () => getEventListeners(signal, 'abort').length;
  expect(await withAnySignal([signal], async () => countListeners())).toBe(1);
  await expect(withAnySignal([signal], () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(countListeners()).toBe(0);
});
