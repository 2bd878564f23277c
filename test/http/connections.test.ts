/** The limits on pipelined requests and on HTTP/2 streams. */
import { EventEmitter, once } from 'node:events';
import { type ClientHttp2Stream, connect as connectHttp2, constants, createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { HttpConnections } from '../../src/http-server/connections.ts';
import type { HttpReply } from '../../src/http-server/routes.ts';
import { MAX_CONNECTIONS } from '../../src/http-server/server.ts';

const MAX_PIPELINED = 32;
const HOST = '127.0.0.1';

let connections: HttpConnections;
/** The requests that have reached the route and have no response yet. */
let held: { respond(): void; fail(): void }[];
const changes = new EventEmitter();

beforeEach(() => {
  held = [];
  const hold = () =>
    new Promise<HttpReply>((resolve, reject) => {
      held.push({ respond: () => resolve({ status: 200, body: {} }), fail: () => reject(new Error('The route failed.')) });
      changes.emit('change');
    });
  connections = new HttpConnections({ routes: { '/hold': hold }, names: [], log: silentLogger });
});

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await once(changes, 'change');
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** `send` resolves when the requests have reached the route, or the connection has closed. */
function pipeline(port: number) {
  const socket = connect(port, HOST).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const statuses: string[] = [];
  let text = '';
  socket.on('close', () => changes.emit('change'));
  socket.on('data', (chunk) => {
    text += chunk;
    statuses.splice(0, statuses.length, ...(text.match(/(?<=HTTP\/1\.1 )\d{3}/g) ?? []));
    changes.emit('change');
  });
  const send = (count: number) => {
    const total = held.length + count;
    socket.write(`GET /hold HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`.repeat(count));
    return until(() => held.length === total || socket.closed);
  };
  return { socket, statuses, send };
}

test('a connection may pipeline the same number of requests again and again, and is closed at one more', async () => {
  const { socket, statuses, send } = pipeline(await listen(createServer((accepted) => connections.take(accepted))));
  const expected: string[] = [];
  for (const end of ['respond', 'fail', 'respond'] as const) {
    await send(MAX_PIPELINED);
    expect(held).toHaveLength(MAX_PIPELINED);
    for (const request of held.splice(0).reverse()) request[end]();
    expected.push(...Array<string>(MAX_PIPELINED).fill(end === 'respond' ? '200' : '500'));
    await until(() => statuses.length === expected.length || socket.closed);
    expect(statuses).toEqual(expected);
  }
  await send(MAX_PIPELINED + 1);
  expect([held.length, socket.closed]).toEqual([MAX_PIPELINED, true]);
});

test('each connection has its own limit on pipelined requests', async () => {
  const port = await listen(createServer((accepted) => connections.take(accepted)));
  for (const _ of ['first', 'second']) await pipeline(port).send(MAX_PIPELINED);
  expect(held).toHaveLength(2 * MAX_PIPELINED);
});

test('HTTP/2 has room for the same number of streams after others were answered, failed, cancelled or refused', async () => {
  const server = createHttp2Server();
  let socket: Socket;
  let open = 0;
  server.on('connection', (accepted: Socket) => {
    socket = accepted;
  });
  server.on('stream', (stream, headers) => {
    open++;
    stream.on('error', () => {});
    connections.takeStream(stream, headers, { socket, claim() {}, release() {} });
    stream.once('close', () => {
      open--;
      changes.emit('change');
    });
  });
  const session = connectHttp2(`http://${HOST}:${await listen(server)}`);
  onTestFinished(() => session.destroy());
  // The connection takes one place.
  const room = MAX_CONNECTIONS - 1;
  for (const end of ['respond', 'fail', 'cancel', 'respond'] as const) {
    const streams: ClientHttp2Stream[] = Array.from({ length: room + 5 }, () => session.request({ ':path': '/hold' }));
    for (const stream of streams) stream.on('error', () => {}).on('close', () => changes.emit('change'));
    for (const stream of streams) stream.resume();
    const refused = () => streams.filter(({ rstCode }) => rstCode === constants.NGHTTP2_REFUSED_STREAM).length;
    await until(() => held.length + refused() === streams.length);
    expect([held.length, refused()], end).toEqual([room, 5]);
    if (end === 'cancel') for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL);
    else for (const request of held) request[end]();
    held = [];
    await until(() => open === 0);
  }
});
