/** HTTP on a port shared with other protocols: which requests and callers are served, and how long a connection stays open. */
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { HttpProtocol } from '../../src/http/protocol.ts';
import { HttpConnections } from '../../src/http-server/connections.ts';
import { REQUEST_TIMEOUT_MS } from '../../src/http-server/server.ts';
import type { Ports } from '../../src/port/port.ts';
import { Caller, portWith } from '../port/echo-protocol.ts';

let ports: Ports;
let port: number;
let waiting: PromiseWithResolvers<void>;
let answer: PromiseWithResolvers<{ status: number; body: unknown }>;

beforeEach(async () => {
  waiting = Promise.withResolvers();
  answer = Promise.withResolvers();
  const routes = {
    '/a': () => ({ status: 200, body: 'first' }),
    '/b': () => ({ status: 200, body: 'second' }),
    '/waits': () => {
      waiting.resolve();
      return answer.promise;
    },
  };
  const http = () => [new HttpProtocol({ routes, names: ['Broker-1'], log: silentLogger })];
  ({ ports, port } = await portWith({ protocols: http, log: silentLogger }));
});
afterEach(() => ports.close(0));

const get = (path: string, ...headers: readonly string[]) => [`GET ${path} HTTP/1.1`, ...headers, '', ''].join('\r\n');
const LOCAL = 'Host: 127.0.0.1:7101';

it('requests that come at once, in pieces and later on are answered in order', async () => {
  const caller = new Caller(port, get('/a', LOCAL) + get('/b', LOCAL).slice(0, 9));
  await caller.hears('first');
  caller.socket.write(get('/b', LOCAL).slice(9));
  await caller.hears('second');
  caller.socket.write(get('/none', LOCAL, 'Connection: close'));
  expect((await caller.closed).match(/HTTP\/1.1 \d+|"first"|"second"|no such path/g)).toEqual([
    'HTTP/1.1 200',
    '"first"',
    'HTTP/1.1 200',
    '"second"',
    'HTTP/1.1 404',
    'no such path',
  ]);
});

it('a request that is none ends its connection with a status', async () => {
  expect(await new Caller(port, 'GET / nonsense\r\n\r\n').closed).toMatch(/^HTTP\/1.1 400/);
  expect((await new Caller(port, `POST /a HTTP/1.1\r\n${LOCAL}\r\nConnection: close\r\n\r\n`).closed).split('\r\n')[0]).toContain('405');
});

describe('a web page that somebody has open', () => {
  const status = async (...headers: readonly string[]) =>
    (await new Caller(port, get('/a', 'Connection: close', ...headers)).closed).slice(9, 12);

  it.each([
    ['of another site', [LOCAL, 'Origin: http://evil.example']],
    ['of another program on this machine', [LOCAL, 'Origin: http://127.0.0.1:3000']],
    ['that hides where it is from', [LOCAL, 'Origin: null']],
    ['that shows an image, which has no origin', [LOCAL, 'Sec-Fetch-Site: cross-site']],
    ['of another port', [LOCAL, 'Sec-Fetch-Site: same-site']],
    ['whose site gave this address a name of its own', ['Host: evil.example:7101']],
    ['the same, as the page of that site', ['Host: evil.example', 'Origin: http://evil.example', 'Sec-Fetch-Site: same-origin']],
    ['that looks like an address', ['Host: 127.0.0.1.evil.example']],
  ])('%s gets nothing', async (_, headers) => {
    expect(await status(...headers)).toBe('403');
  });

  it.each([
    ['a person', [LOCAL, 'Sec-Fetch-Site: none']],
    ['its own page', [LOCAL, 'Origin: http://127.0.0.1:7101', 'Sec-Fetch-Site: same-origin']],
    ['who knows its name', ['Host: broker-1:7101']],
    ['IPv6', ['Host: [::1]:7101']],
    ['localhost', ['Host: LocalHost:7101']],
  ])('%s is answered', async (_, headers) => {
    expect(await status(...headers)).toBe('200');
  });

  it('keeps no connection', async () => {
    expect(await new Caller(port, get('/a', LOCAL, 'Origin: null') + get('/b', LOCAL)).closed).not.toContain('second');
  });

  it('a probe that says nothing of itself is answered', async () => {
    expect(await new Caller(port, 'GET /a HTTP/1.0\r\n\r\n').closed).toMatch(/^HTTP\/1.1 200/);
  });
});

it('64 connections are served at most, and a further one is told why it is not', async () => {
  const callers = Array.from({ length: 64 }, () => new Caller(port, get('/a', LOCAL)));
  await Promise.all(callers.map((caller) => caller.hears('first')));
  expect(await new Caller(port, get('/a', LOCAL)).closed).toMatch(/^HTTP\/1.1 503 .*the limit on HTTP connections/s);
  callers[0]!.socket.destroy();
  while (ports.connections >= 64) await new Promise(setImmediate);
  const next = new Caller(port, get('/a', LOCAL));
  await next.hears('first');
  for (const { socket } of [...callers, next]) socket.destroy();
});

it('closing lets a request finish, and keeps no connection that has none', async () => {
  const idle = new Caller(port, get('/a', LOCAL));
  await idle.hears('first');
  const caller = new Caller(port, get('/waits', LOCAL));
  await waiting.promise;
  const closing = ports.close(1_000_000);
  await idle.closed;
  answer.resolve({ status: 200, body: 'at last' });
  expect(await caller.closed).toContain('at last');
  await closing;
});

it('a request that does not end is given up', async () => {
  const take = vi.spyOn(HttpConnections.prototype, 'take');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    take.mockRestore();
    vi.useRealTimers();
  });
  const caller = new Caller(port, get('/a', LOCAL).slice(0, -2));
  while (take.mock.calls.length === 0) await new Promise(setImmediate);
  vi.advanceTimersByTime(REQUEST_TIMEOUT_MS);
  expect(await caller.closed).not.toContain('first');
});
