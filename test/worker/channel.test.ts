import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { Channel } from '../../src/worker/threads/channel.ts';

function pair() {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const calls = {
    double: async (number: number) => 2 * number,
    wait: (_: undefined, signal: AbortSignal) => once(signal, 'abort').then(() => 'stopped'),
    fail: async () => Promise.reject(new FlotillaError('NETWORK_EXCEPTION', 'No secret.')),
    leak: async () => () => {},
  };
  new Channel(port2, calls, (text) => text.replace('secret', '…'));
  return { port2, caller: new Channel<object, typeof calls>(port1, {}) };
}

test('each call gets its own answer, also among foreign messages', async () => {
  const { caller, port2 } = pair();
  for (const foreign of [null, 'ready', { type: 'call', name: 'none' }]) port2.postMessage(foreign);
  expect(await Promise.all([caller.call('double', 1), caller.call('double', 2)])).toEqual([2, 4]);
});

test('an error keeps its code and loses its secrets', async () => {
  await expect(pair().caller.call('fail', undefined)).rejects.toMatchObject({
    code: 'NETWORK_EXCEPTION',
    retriable: true,
    message: 'No ….',
  });
});

test('a result that cannot cross fails its call', async () => {
  await expect(pair().caller.call('leak', undefined)).rejects.toThrow(/could not be cloned/);
});

test('an abort reaches the other side, which still answers', async () => {
  const stop = new AbortController();
  const answer = pair().caller.call('wait', undefined, stop.signal);
  stop.abort();
  expect(await answer).toBe('stopped');
});

test('closing fails the calls that wait, and later ones', async () => {
  const { caller } = pair();
  const answer = caller.call('wait', undefined);
  caller.close(new Error('Gone.'));
  await expect(answer).rejects.toThrow('Gone.');
  await expect(caller.call('double', 1)).rejects.toThrow('Gone.');
});
