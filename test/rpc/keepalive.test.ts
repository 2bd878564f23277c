import { EventEmitter } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Raft } from '../../src/gen/flotilla/v1/raft_pb.ts';
import { grpcConnect } from '../../src/rpc/grpc-channel.ts';
import { keepAlive, TICK_MS } from '../../src/rpc/grpc-keepalive.ts';
import { streamHandler } from '../../src/rpc/types.ts';
import { until } from '../processes.ts';
import { Collector, closeLoopbacks, loopback, serviceOf } from './loopback.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
afterEach(async () => {
  vi.useRealTimers();
  await closeLoopbacks();
});

describe('on a mock of a connection', () => {
  function watched(isUsed = true) {
    const socket = Object.assign(new EventEmitter(), { bytesRead: 1, bytesWritten: 0, destroy: vi.fn(() => socket.emit('close')) });
    const pings: ((error: null) => void)[] = [];
    const session = { destroyed: false, ping: (answered: never) => pings.push(answered) > 0 };
    keepAlive(socket as unknown as Socket, { session: () => session as never, isUsed: () => isUsed });
    const secondsToLive = () => {
      let ms = 0;
      for (; socket.destroy.mock.calls.length === 0; ms += TICK_MS) vi.advanceTimersByTime(TICK_MS);
      return ms / 1000;
    };
    return { socket, pings, secondsToLive };
  }

  test.each([
    [0, 8],
    [1_024_000, 70],
    [1e9, 304],
  ])('a silent peer with %i bytes ahead of the ping is given up after %i s', (bytes, seconds) => {
    const { socket, secondsToLive } = watched();
    socket.bytesWritten = bytes;
    expect(secondsToLive()).toBe(seconds);
  });

  test('a link that has shown its speed gets no more time than it needs', () => {
    const { socket, pings, secondsToLive } = watched();
    for (let round = 0; round < 3; round++) {
      socket.bytesWritten += 100e6;
      vi.advanceTimersByTime(4_000);
      socket.bytesRead++;
      pings.at(-1)!(null);
    }
    socket.bytesWritten += 100e6;
    expect(secondsToLive()).toBeLessThanOrEqual(12);
  });

  test('any byte from the peer counts as an answer', () => {
    const { socket, secondsToLive } = watched();
    for (let tick = 0; tick < 500; tick++) {
      socket.bytesRead++;
      vi.advanceTimersByTime(TICK_MS);
    }
    expect(secondsToLive()).toBe(4);
  });

  test('a connection without calls gets no pings, and stays open', () => {
    const { socket, pings } = watched(false);
    vi.advanceTimersByTime(600_000);
    expect([pings, socket.destroy.mock.calls]).toEqual([[], []]);
  });
});

test('both ends of a real connection notice that the link between them passes nothing', async () => {
  const served = new Collector();
  let isOpen = false;
  const handler = streamHandler(Raft.method.exchange, () => {
    isOpen = true;
    return served;
  });
  const { port } = await loopback(serviceOf([], [handler]));
  const ends: Socket[] = [];
  const link = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    for (const end of [near, far]) ends.push(end.on('error', () => {}));
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((resolve) => link.listen(0, '127.0.0.1', resolve));
  const channel = grpcConnect(`127.0.0.1:${(link.address() as AddressInfo).port}`);
  onTestFinished(() => {
    channel.close();
    for (const end of ends) end.destroy();
    link.close();
  });
  const calling = new Collector();
  channel.stream(Raft.method.exchange, calling, {});
  await until(() => isOpen);
  for (const end of ends) end.unpipe().pause();
  await vi.waitUntil(() => vi.advanceTimersByTime(TICK_MS) && served.closes.length + calling.closes.length === 2, 20_000);
  expect([served.closes, calling.closes]).toMatchObject([[{ code: 'NETWORK_EXCEPTION' }], [{ code: 'NETWORK_EXCEPTION' }]]);
});
