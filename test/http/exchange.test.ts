/** The limits of one request: body size and time, login expiry, and a client that stops reading. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { RequestMemory, STALLED_MS } from '../../src/base/request-memory.ts';
import type { BrokerOperations } from '../../src/broker/operations/broker-operations.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { authenticate } from '../../src/http/request-context.ts';
import { Exchange, type ExchangeLimits } from '../../src/http-server/exchange.ts';
import { basic, LoginRig, ORIGIN } from '../broker/access/login-rig.ts';
import { ManualEnvironment } from '../broker/manual-environment.ts';
import { Caller } from '../port/echo-protocol.ts';

let server: Server;
afterEach(() => {
  server.closeAllConnections();
  server.close();
});

async function requested(text: string, given: Partial<ExchangeLimits> = {}) {
  const bounds = { memory: new RequestMemory(new ManualEnvironment(), () => 1_000), stallTimeoutMs: 60_000, ...given };
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const caller = new Caller((server.address() as AddressInfo).port, text);
  const [request, response] = await once(server, 'request');
  return { exchange: new Exchange(request, response, bounds), caller, bounds };
}

const post = (header: string, body: string) => `POST / HTTP/1.1\r\nHost: a\r\n${header}\r\n\r\n${body}`;
const CHUNKED = 'Transfer-Encoding: chunked';

it('a body that comes in pieces is read whole, and counts until the exchange is released', async () => {
  const { exchange, caller, bounds } = await requested(post(CHUNKED, '2\r\nab\r\n'));
  const text = exchange.text();
  caller.socket.write('1\r\nc\r\n');
  await new Promise(setImmediate);
  caller.socket.write('0\r\n\r\n');
  expect([await text, bounds.memory.usedBytes]).toEqual(['abc', 3]);
  exchange.release();
  expect(bounds.memory.usedBytes).toBe(0);
});

it('a large body is not read while other protocols fill the shared memory, and then counts there', async () => {
  const shared = new RequestMemory(new ManualEnvironment(), () => 1_000);
  const other = shared.open({ isServed: () => true, evicted: () => {} });
  other.set(1_000);
  const memory = new RequestMemory(new ManualEnvironment(), () => 1_000_000);
  const { exchange } = await requested(post('Content-Length: 300000', 'x'.repeat(300_000)), { memory, sharedMemory: () => shared });
  const text = exchange.text();
  await new Promise(setImmediate);
  expect([memory.usedBytes, shared.usedBytes]).toEqual([0, 1_000]);
  other.close();
  expect([(await text).length, shared.usedBytes]).toEqual([300_000, 300_000]);
  exchange.release();
  expect(shared.usedBytes).toBe(0);
});

it('a small body passes a full shared memory, and a large one stops waiting when its request ends', async () => {
  const shared = new RequestMemory(new ManualEnvironment(), () => 0);
  const small = await requested(post('Content-Length: 5', 'small'), { sharedMemory: () => shared });
  expect(await small.exchange.text()).toBe('small');
  server.closeAllConnections();
  server.close();
  const { exchange } = await requested(post('Content-Length: 300000', 'x'), { sharedMemory: () => shared });
  const text = exchange.text();
  exchange.abort(new FlotillaError('ABORTED', 'Gone.'));
  await expect(text).rejects.toMatchObject({ code: 'ABORTED' });
});

it('half a body is never taken for the whole', async () => {
  const { exchange, caller } = await requested(post('Content-Length: 10', 'half'));
  const text = exchange.text();
  caller.socket.destroy();
  await expect(text).rejects.toMatchObject({ code: 'ABORTED' });
});

it('half a body that stays half gets 408', async () => {
  const { exchange } = await requested(post('Content-Length: 10', 'half'), { stallTimeoutMs: 10 });
  await expect(exchange.text()).rejects.toMatchObject({ status: 408 });
});

it('a body without a length is refused at the limit, and its connection ends', async () => {
  const { exchange, caller } = await requested(post(CHUNKED, '5\r\nabcde\r\n'));
  await expect(exchange.bytes(4)).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  exchange.send(413, {});
  expect(await caller.closed).toMatch(/^HTTP\/1.1 413/);
});

it('a client that sends its whole body before it reads gets the refusal', async () => {
  const bytes = 12_000_000;
  const { exchange, caller, bounds } = await requested(post(`Content-Length: ${bytes}`, ''));
  caller.socket.pause();
  await expect(exchange.bytes(4)).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  exchange.send(413, {}, 'too large');
  const error = await new Promise((resolve) => caller.socket.write(Buffer.alloc(bytes), resolve));
  caller.socket.resume();
  expect([error ?? undefined, bounds.memory.usedBytes]).toEqual([undefined, 0]);
  expect(await caller.closed).toMatch(/^HTTP\/1.1 413.*too large$/s);
});

it('a refused body that never ends is cut off', async () => {
  const { exchange, caller } = await requested(post(CHUNKED, ''));
  exchange.send(413, {});
  const megabyte = `100000\r\n${'x'.repeat(2 ** 20)}\r\n`;
  let sent = 0;
  while (sent < 100 && !(await new Promise((resolve) => caller.socket.write(megabyte, resolve)))) sent++;
  expect(sent).toBeLessThan(100);
});

it('the bodies of all requests together have a bound', async () => {
  const { exchange, bounds } = await requested(post('Content-Length: 2', 'ab'));
  bounds.memory.open({ isServed: () => true, evicted() {} }).set(999);
  await expect(exchange.bytes()).rejects.toMatchObject({ code: 'THROTTLING_QUOTA_EXCEEDED' });
});

it('a stalled body gives way to one that needs its memory', async () => {
  const environment = new ManualEnvironment();
  const memory = new RequestMemory(environment, () => 10);
  const { exchange } = await requested(post('Content-Length: 10', 'stalled'), { memory });
  const text = exchange.text();
  await expect.poll(() => memory.usedBytes).toBe(7);
  environment.advance(STALLED_MS);
  expect(memory.open({ isServed: () => true, evicted() {} }).tryAdd(4)).toBe(true);
  await expect(text).rejects.toMatchObject({ status: 408 });
});

it('a client that reads nothing stops the stream, and is cut off', async () => {
  const { exchange, caller } = await requested('GET / HTTP/1.1\r\nHost: a\r\n\r\n', { stallTimeoutMs: 50 });
  caller.socket.pause();
  const state = { megabytes: 0, isClosed: false };
  async function* endless() {
    try {
      for (; ; state.megabytes++) yield new Uint8Array(1024 * 1024);
    } finally {
      state.isClosed = true;
    }
  }
  await expect(exchange.stream(200, {}, endless())).rejects.toThrow(/stopped reading the response/);
  expect(state.isClosed).toBe(true);
  expect(state.megabytes).toBeLessThan(64);
});

it('a stream that fails half way does not end like a whole one', async () => {
  const { exchange, caller } = await requested('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  async function* failing() {
    yield 'first';
    await caller.hears('first');
    throw new FlotillaError('REQUEST_TIMED_OUT', 'late');
  }
  await expect(exchange.stream(200, {}, failing())).rejects.toThrow('late');
  expect(await caller.closed).toMatch(/first\r\n$/);
});

it.each([
  ['LOGIN_EXPIRED', (rig: LoginRig) => rig.environment.advance(1)],
  ['SASL_AUTHENTICATION_FAILED', (rig: LoginRig) => rig.removeUser('alice')],
])('a request ends with its login: %s', async (code, end) => {
  const rig = new LoginRig(['connections.max.reauth.ms=5000']);
  const { config, environment, logins } = rig;
  await rig.setUser('alice', 'secret');
  const guard = Object.assign(new HttpGuard(config), { logins });
  const served = () => ({ logins, broker: { environment } }) as unknown as BrokerOperations;
  const { exchange } = await requested(`GET / HTTP/1.1\r\nHost: a\r\nAuthorization: ${basic('alice', 'secret')}\r\n\r\n`);
  using _visitor = await authenticate(exchange, { listener: ORIGIN.listener, config, guard, served, fatal() {} });
  environment.advance(4_999);
  expect(exchange.signal.aborted).toBe(false);
  end(rig);
  await expect.poll(() => exchange.signal.reason, { interval: 5 }).toMatchObject({ code });
});
