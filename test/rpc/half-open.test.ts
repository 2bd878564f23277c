/** Tests losing a peer, or the route to it, while connecting. */
import { once } from 'node:events';
import { type AddressInfo, createServer, connect as dial, type Socket } from 'node:net';
import { create } from '@bufbuild/protobuf';
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Data, ListOffsetsRequestSchema, ListOffsetsResponseSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { CONNECT_TIMEOUT_MS, grpcConnect } from '../../src/rpc/grpc-channel.ts';
import { unaryHandler } from '../../src/rpc/types.ts';
import { closeLoopbacks, loopback, serviceOf } from './loopback.ts';

afterAll(closeLoopbacks);
// Timers follow real time, because gRPC needs them to reconnect. The tests skip only the silences.
beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true }));
afterEach(() => void vi.useRealTimers());

/** Opens a channel to a working broker through a proxy. The proxy holds up each connection for `silenceMs`, and then forwards it. */
async function channelThrough(silenceMs: (count: number) => number) {
  const { port } = await loopback(serviceOf([unaryHandler(Data.method.listOffsets, async () => create(ListOffsetsResponseSchema))]));
  const sockets: Socket[] = [];
  const way = createServer((socket) => {
    socket.on('error', () => {});
    const count = sockets.push(socket);
    socket.once('readable', () => {
      // A call is waiting during the silence.
      void isAnswered();
      vi.advanceTimersByTime(silenceMs(count));
      const onwards = dial(port, '127.0.0.1');
      onwards.on('error', () => socket.destroy());
      socket.pipe(onwards).pipe(socket);
    });
  });
  await new Promise<void>((resolve) => way.listen(0, '127.0.0.1', resolve));
  const address = way.address();
  const channel = grpcConnect(`127.0.0.1:${typeof address === 'object' && address?.port}`);
  onTestFinished(() => {
    channel.close();
    way.close();
  });
  const ask = () => channel.unary(Data.method.listOffsets, create(ListOffsetsRequestSchema), { timeoutMs: 1_000 });
  const isAnswered = () => ask().catch(() => undefined);
  return { sockets, isAnswered };
}

test('an accepted connection that stays silent is replaced by a new one', async () => {
  const { sockets, isAnswered } = await channelThrough((count) => (count === 1 ? CONNECT_TIMEOUT_MS : 0));
  await vi.waitUntil(isAnswered, { timeout: 15_000, interval: 50 });
  await vi.waitUntil(() => sockets[0]?.closed, { timeout: 10_000, interval: 50 });
  expect(sockets).toHaveLength(2);
});

test('a peer that is slow to send its first bytes gets more time on the second connection', async () => {
  const { sockets, isAnswered } = await channelThrough(() => 6_000);
  await vi.waitUntil(isAnswered, { timeout: 40_000, interval: 50 });
  expect(sockets).toHaveLength(2);
});

test('closing a channel ends a connection that is still silent', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  // No timeout may end the connection instead.
  vi.useRealTimers();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const channel = grpcConnect(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const call = channel.unary(Data.method.listOffsets, create(ListOffsetsRequestSchema), { timeoutMs: 1_000 });
  const [socket] = (await once(server, 'connection')) as [Socket];
  await once(socket, 'data');
  channel.close();
  await expect(call).rejects.toThrow();
  await new Promise((resolve) => socket.on('error', () => {}).once('close', resolve));
});
