import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { ConnectionSettings } from '../../src/port/client-limits.ts';
import { SAFE_MS } from '../../src/port/client-pool.ts';
import { openPorts, type Ports } from '../../src/port/port.ts';
import { Caller, Echo, portWith, Received } from './echo-protocol.ts';

let ports: Ports | undefined;
afterEach(() => ports?.close(0));

test('all protocols together may use a share of the open file limit, and each closed connection makes room for another', async () => {
  // A quarter of the files is four connections, of which clients get half.
  const opened = await portWith({ protocols: () => [new Echo('a', 'A '), new Echo('b', 'B ')], log: silentLogger, openFileLimit: 16 });
  ports = opened.ports;
  const open = async (word: string) => {
    const caller = new Caller(opened.port, word);
    await Promise.race([caller.hears(word), caller.closed]);
    return { caller, served: caller.text !== '' };
  };
  const held = [await open('A '), await open('B ')];
  for (let round = 0; round < 6; round++) {
    const word = round % 2 === 0 ? 'A ' : 'B ';
    expect((await open(word)).served).toBe(false);
    const { socket } = held.shift()!.caller;
    if (round % 3 === 0) socket.end();
    else socket.resetAndDestroy();
    while (ports.connections >= 2) await new Promise(setImmediate);
    held.push(await open(word));
    expect(held.map(({ served }) => served)).toEqual([true, true]);
  }
  // A connection that has sent nothing counts too.
  held.shift()!.caller.socket.destroy();
  while (ports.connections >= 2) await new Promise(setImmediate);
  const silent = new Caller(opened.port);
  while (ports.connections === 1) await new Promise(setImmediate);
  expect((await open('A ')).served).toBe(false);
  for (const { socket } of [silent, ...held.map(({ caller }) => caller)]) socket.destroy();
});

/** Two listeners for clients, and one without limits. The settings may be changed at any time. */
async function limited(given: Partial<ConnectionSettings>) {
  const settings = { maxIdleMs: 600_000, max: 100, maxPerAddress: 100, maxByHost: new Map<string, number>(), ...given };
  const log = new Received();
  const listeners = ['ONE', 'TWO', 'BROKERS'].map((name) => ({ name, host: '127.0.0.1', port: 0 }));
  const protocols = () => [new Echo('a', 'A ')];
  const opened = await openPorts({ listeners, protocols, log, settings: () => settings, unlimited: new Set(['BROKERS']) });
  ports = opened;
  const dial = (listener: string, ...said: string[]) => new Caller(Number(opened.addresses.get(listener)?.split(':')[1]), ...said);
  const isServed = async (listener: string, caller = dial(listener)) => {
    caller.socket.write('A ');
    await Promise.race([caller.hears('A '), caller.closed]);
    return caller.text !== '';
  };
  return { settings, log, dial, isServed, count: (count: number) => vi.waitUntil(() => opened.connections === count, 20_000) };
}

test.each([
  ['max', 'max.connections'],
  ['maxPerAddress', 'max.connections.per.ip'],
] as const)('%s spans the listeners for clients, can change, and is named in the log', async (setting, limit) => {
  const { settings, log, isServed } = await limited({ [setting]: 2 });
  const served = [];
  for (const listener of ['BROKERS', 'ONE', 'TWO', 'ONE', 'BROKERS']) served.push(await isServed(listener));
  expect(served).toEqual([true, true, true, false, true]);
  expect(log.lines).toMatchObject([['connection.over-limit', { listener: 'ONE', limit }]]);
  settings[setting] = 3;
  expect(await isServed('TWO')).toBe(true);
});

test.each(['127.0.0.1', '::ffff:127.0.0.1', 'localhost'])('an override for %s replaces the limit of its address', async (host) => {
  const { isServed } = await limited({ maxPerAddress: 0, maxByHost: new Map([[host, 1]]) });
  await vi.waitUntil(() => isServed('ONE'), 20_000);
  expect(await isServed('ONE')).toBe(false);
});

test('a connection may stay silent for long, but at a limit the oldest silent one makes room', async () => {
  const { dial, isServed, count } = await limited({ max: 3 });
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const speaking = dial('ONE');
  await isServed('ONE', speaking);
  const older = dial('ONE');
  await count(2);
  const newer = dial('TWO');
  await count(3);
  vi.advanceTimersByTime(10 * SAFE_MS);
  expect(await isServed('TWO')).toBe(true);
  await older.closed;
  expect([await isServed('TWO', newer), await isServed('ONE'), speaking.socket.closed]).toEqual([true, false, false]);
});

test('a silent connection is closed after the idle time', async () => {
  const { dial } = await limited({ maxIdleMs: 10 });
  expect(await dial('ONE').closed).toBe('');
});
