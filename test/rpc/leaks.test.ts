/** However a call or stream ends, it releases its slot at the server, its listener on the caller's signal, and its timers. */
import { getEventListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { Data, ListOffsetsRequestSchema, ListOffsetsResponseSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { PeerFrameSchema, Raft } from '../../src/gen/flotilla/v1/raft_pb.ts';
import type { Ports } from '../../src/port/port.ts';
import { grpcConnect } from '../../src/rpc/grpc-channel.ts';
import { streamHandler, unaryHandler } from '../../src/rpc/types.ts';
import { serveGrpc, serviceOf } from './loopback.ts';

/** This is practically infinite. A server with nothing open must close without waiting for it. */
const DEADLINE_MS = 1_000_000;

/** The pending timers of src/rpc and src/port. */
const timers = new Set<NodeJS.Timeout>();
/** The number of timers that were set. */
let set = 0;

beforeEach(() => {
  others = openSockets();
  const { setTimeout, clearTimeout } = globalThis;
  vi.stubGlobal('setTimeout', (task: () => void, ms: number) => {
    const caller = new Error().stack?.split('\n')[2] ?? '';
    const timer = setTimeout(() => {
      timers.delete(timer);
      task();
    }, ms);
    if (!/src\/(?:rpc|port)\//.test(caller)) return timer;
    timers.add(timer);
    set++;
    return timer;
  });
  vi.stubGlobal('clearTimeout', (timer: NodeJS.Timeout) => {
    timers.delete(timer);
    clearTimeout(timer);
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  timers.clear();
});

/** The number of calls that are waiting for their callers to go away. */
let waiting = 0;

/** Answers a request whose timeoutMs is 1, and refuses one with 2. Other requests wait until their caller is gone. */
const unary = unaryHandler(Data.method.listOffsets, ({ timeoutMs }, { signal }) => {
  if (timeoutMs === 1) return Promise.resolve(create(ListOffsetsResponseSchema));
  if (timeoutMs === 2) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'elsewhere');
  waiting++;
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new FlotillaError('ABORTED', 'the caller is gone'))));
});
const echo = streamHandler(Raft.method.exchange, (responder) => ({
  message: (frame) => {
    if (frame.payload.length === 0) throw new FlotillaError('INVALID_REQUEST', 'empty');
    responder.send(frame);
  },
  closed: () => responder.end(),
  drained() {},
}));

async function listen(): Promise<{ server: Ports; address: string }> {
  const listeners = [{ name: 'client', host: '127.0.0.1', port: 0 }];
  const server = await serveGrpc({ listeners, service: serviceOf([unary], [echo]), log: silentLogger });
  return { server, address: server.addresses.get('client') as string };
}

const openSockets = () => process.getActiveResourcesInfo().filter((resource) => resource === 'TCPSocketWrap').length;
/** The number of sockets left by earlier tests in this process. */
let others = 0;

async function socketsClosed(): Promise<void> {
  while (openSockets() > others) await nextTurn();
  // The sockets emit their close events one turn later.
  await nextTurn();
}

test('calls and streams leave nothing behind after success, failure, cancellation or timeout', async () => {
  const { server, address } = await listen();
  const channel = grpcConnect(address);
  const caller = new AbortController();
  const call = (timeoutMs: number, deadlineMs = DEADLINE_MS) =>
    channel
      .unary(Data.method.listOffsets, create(ListOffsetsRequestSchema, { timeoutMs }), { timeoutMs: deadlineMs, signal: caller.signal })
      .then(
        () => 'ok',
        (error: FlotillaError) => error.code,
      );
  expect([await call(1), await call(2), await call(3, 1)]).toEqual(['ok', 'NOT_LEADER_OR_FOLLOWER', 'REQUEST_TIMED_OUT']);
  expect(getEventListeners(caller.signal, 'abort')).toEqual([]);
  const cancelled = call(3);
  await nextTurn();
  caller.abort();
  expect(await cancelled).toBe('ABORTED');
  expect(getEventListeners(caller.signal, 'abort')).toEqual([]);

  for (const how of ['end', 'cancel', 'fail'] as const) {
    const closed = Promise.withResolvers<void>();
    const stream = channel.stream(
      Raft.method.exchange,
      {
        message: () => (how === 'end' ? stream.end() : stream.cancel()),
        closed: () => closed.resolve(),
        drained() {},
      },
      {},
    );
    stream.send(create(PeerFrameSchema, { payload: new Uint8Array(how === 'fail' ? 0 : 1) }));
    await closed.promise;
  }
  // Nothing is open, so the server does not wait for its deadline.
  await server.close(DEADLINE_MS);
  channel.close();
  await socketsClosed();
  expect([server.connections, timers.size]).toEqual([0, 0]);
});

test('a server that cuts off a call at its close deadline leaves no connection and sets no further timer', async () => {
  const { server, address } = await listen();
  const channel = grpcConnect(address);
  waiting = 0;
  const call = channel.unary(Data.method.listOffsets, create(ListOffsetsRequestSchema, { timeoutMs: 3 }), { timeoutMs: DEADLINE_MS });
  const ended = call.catch((error: FlotillaError) => error.code);
  while (waiting === 0) await nextTurn();
  const before = set;
  await server.close(0);
  expect(await ended).toBe('NETWORK_EXCEPTION');
  channel.close();
  await socketsClosed();
  // Only the timer for the deadline was set. A handler that ended after the deadline sets none.
  expect([server.connections, set - before]).toEqual([0, 1]);
});
