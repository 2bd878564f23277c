/** The limits on connections: whose connections count together, and that every connection gives its place back exactly once. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { ConnectionLimits, type ConnectionSettings, SAFE_MS } from '../../src/port/connection-limits.ts';
import { Caller, Echo, portWith } from './echo-protocol.ts';

function limitsOf(given: Partial<ConnectionSettings>, ofListener = 100) {
  let settings: ConnectionSettings = { maxIdleMs: 0, max: 100, maxPerAddress: 100, maxByHost: new Map(), ...given };
  const limits = new ConnectionLimits(() => settings, silentLogger);
  const sockets: EventEmitter[] = [];
  /** Offers ten connections, and returns how many got in. */
  const flood = (remoteAddress: string, { listener = 'A', isSilent = false } = {}) =>
    Array.from({ length: 10 }).filter(() => {
      const socket = Object.assign(new EventEmitter(), { remoteAddress, destroy() {} });
      const taken = limits.add(socket as unknown as Socket, { listener, max: ofListener, isLimited: true });
      sockets.push(socket);
      if (typeof taken !== 'string' && !isSilent) taken();
      return typeof taken !== 'string';
    }).length;
  const closeAll = () => {
    for (const socket of sockets.splice(0)) socket.emit('close');
  };
  const change = (changed: Partial<ConnectionSettings>) => {
    settings = { ...settings, ...changed };
  };
  return { flood, closeAll, change };
}

test('each address has its own count and its own override, in any spelling', () => {
  const { flood } = limitsOf({ maxPerAddress: 2, maxByHost: new Map(Object.entries({ '10.0.0.3': 3, '10.0.0.4': 4 })) });
  const addresses = ['10.0.0.1', '10.0.0.2', '::ffff:10.0.0.1', '::ffff:10.0.0.3', '10.0.0.4'];
  expect(addresses.map((address) => flood(address))).toEqual([2, 2, 0, 3, 4]);
});

test('each listener has its own share of the open files', () => {
  const { flood } = limitsOf({}, 3);
  expect(['A', 'B', 'A'].map((listener) => flood('10.0.0.1', { listener }))).toEqual([3, 3, 0]);
});

test('new overrides replace the old ones', () => {
  const { flood, change } = limitsOf({ maxPerAddress: 2, maxByHost: new Map([['10.0.0.1', 5]]) });
  change({ maxByHost: new Map([['10.0.0.2', 5]]) });
  expect([flood('10.0.0.1'), flood('10.0.0.2')]).toEqual([2, 5]);
  change({ maxByHost: new Map([['10.0.0.2', 6]]) });
  expect(flood('10.0.0.2')).toBe(1);
});

test.each<[string, Partial<ConnectionSettings>, number]>([
  ['max.connections', { max: 3 }, 100],
  ['max.connections.per.ip', { maxPerAddress: 3 }, 100],
  ["a listener's limit", {}, 3],
])('%s has the same room after connections were closed, refused or replaced', (_, settings, ofListener) => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { flood, closeAll } = limitsOf(settings, ofListener);
  for (let round = 0; round < 3; round++) {
    const silent = flood('10.0.0.1', { isSilent: true });
    vi.advanceTimersByTime(SAFE_MS);
    expect([silent, flood('10.0.0.1')]).toEqual([3, 3]);
    closeAll();
  }
});

test('the same number of connections may be delayed after earlier ones were served or dropped', async () => {
  const admit = vi.fn(() => 5000);
  // The limit allows 20 connections, of which 2 may wait.
  const { ports, port } = await portWith({ protocols: () => [new Echo('echo', 'hi')], log: silentLogger, admit, openFileLimit: 80 });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    return ports.close(0);
  });
  for (let round = 1; round <= 3; round++) {
    const callers = Array.from({ length: 3 }, () => new Caller(port, 'hi'));
    while (admit.mock.calls.length < 3 * round) await new Promise(setImmediate);
    vi.advanceTimersByTime(5000);
    await Promise.all(callers.map((caller) => Promise.race([caller.hears('echo:hi'), caller.closed])));
    expect(callers.map(({ text }) => text).sort()).toEqual(['', 'echo:hi', 'echo:hi']);
  }
});

test("clients leave a listener's last connections to the protocols of brokers and health probes", async () => {
  const protocols = () => [Object.assign(new Echo('client', 'c'), { isForClientsOnly: true }), new Echo('broker', 'b')];
  // The limit allows 20 connections, of which 1 is reserved.
  const { ports, port } = await portWith({ protocols, log: silentLogger, openFileLimit: 80 });
  onTestFinished(() => ports.close(0));
  for (let count = 0; count < 19; count++) await new Caller(port, 'c').hears('client:');
  expect(await new Caller(port, 'c').closed).toBe('');
  await vi.waitUntil(() => ports.connections === 19);
  await new Caller(port, 'b').hears('broker:');
});
