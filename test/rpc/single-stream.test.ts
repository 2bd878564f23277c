import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { create } from '@bufbuild/protobuf';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { Data } from '../../src/gen/flotilla/v1/data_pb.ts';
import { type PeerFrame, PeerFrameSchema, Raft } from '../../src/gen/flotilla/v1/raft_pb.ts';
import { openPorts } from '../../src/port/port.ts';
import type { Protocol } from '../../src/port/protocol.ts';
import { grpcConnect } from '../../src/rpc/grpc-channel.ts';
import { codecFor } from '../../src/rpc/grpc-codec.ts';
import { type GrpcOptions, GrpcProtocol } from '../../src/rpc/grpc-server.ts';
import { singleStreamChannel } from '../../src/rpc/single-stream/channel.ts';
import { MAX_SILENT_PINGS, PING_MS } from '../../src/rpc/single-stream/connection.ts';
import { encodeFrame, encodeMessage, Flag, FrameDecoder, FrameType } from '../../src/rpc/single-stream/frames.ts';
import { PREFACE, RAFT_GREETING } from '../../src/rpc/single-stream/greeting.ts';
import { encodeHeaders } from '../../src/rpc/single-stream/headers.ts';
import { SingleStreamProtocol } from '../../src/rpc/single-stream/protocol.ts';
import { type CallContext, type Connect, streamHandler } from '../../src/rpc/types.ts';
import { Collector, serviceOf } from './loopback.ts';

type Protocols = (options: GrpcOptions) => Protocol[];
const lean: Protocols = (options) => [new SingleStreamProtocol(options)];
const older: Protocols = (options) => [new GrpcProtocol(options)];
const both: Protocols = (options) => [...lean(options), ...older(options)];

const SETTINGS = RAFT_GREETING.settings;
const REFUSAL = `Träume: 100 % ${'x'.repeat(300)}`;
const frameOf = (size: number): PeerFrame => create(PeerFrameSchema, { payload: Buffer.alloc(size, `${size};`) });
const isClosed = ({ closes }: Collector<PeerFrame>) => closes.length > 0;

/** A server whose Exchange echoes, whose Heartbeats refuses a stream, and whose Bulk refuses a message. */
async function serve(protocols: Protocols, dial: Connect = singleStreamChannel) {
  const served = new Collector<PeerFrame>();
  const contexts: CallContext[] = [];
  const refuse = (): never => {
    throw new FlotillaError('INCONSISTENT_CLUSTER_ID', REFUSAL);
  };
  const echo = streamHandler(Raft.method.exchange, (responder, context) => {
    contexts.push(context);
    return {
      message(frame) {
        served.message(frame);
        responder.send(frame);
      },
      closed(error) {
        served.closed(error);
        responder.end();
      },
      drained: () => served.drained(),
    };
  });
  const others = [
    streamHandler(Raft.method.heartbeats, refuse),
    streamHandler(Raft.method.bulk, () => ({ message: refuse, closed() {}, drained() {} })),
    streamHandler(Data.method.produce, refuse),
  ];
  const options = { listener: 'peer', service: serviceOf([], [echo, ...others]), log: silentLogger };
  const listeners = [{ name: 'peer', host: '127.0.0.1', port: 0 }];
  const server = await openPorts({ listeners, log: silentLogger, protocols: () => protocols(options) });
  const channel = dial(server.addresses.get('peer') as string);
  onTestFinished(async () => {
    channel.close();
    await server.close(0);
  });
  const got = new Collector<PeerFrame>();
  const open = async () => {
    const stream = channel.stream(Raft.method.exchange, got, { headers: { 'flotilla-broker-id': '7' } });
    stream.send(frameOf(1));
    await got.until(({ messages }) => messages.length > 0);
    return stream;
  };
  return { server, channel, served, contexts, got, open };
}

describe.each([
  ['between two brokers of this release', lean, singleStreamChannel],
  ['to an ordinary gRPC server', older, singleStreamChannel],
  ['from an ordinary gRPC client', both, grpcConnect],
])('a stream %s', (_, protocols, dial) => {
  test('carries messages of all sizes in order, and ends cleanly on both sides', async () => {
    const { channel, got, served } = await serve(protocols, dial);
    const frames = [0, 1, 4000, 5000, 3 << 20, 2].map(frameOf);
    const stream = channel.stream(Raft.method.exchange, got, {});
    const sent = vi.fn();
    for (const frame of frames) stream.send(frame, sent);
    stream.end();
    stream.send(frameOf(9));
    await got.until(isClosed);
    expect(got.messages.map(({ payload }, at) => Buffer.compare(payload, frames[at]?.payload ?? Buffer.of()))).toEqual(frames.map(() => 0));
    expect([got.closes, served.closes, sent.mock.calls.length]).toEqual([[undefined], [undefined], frames.length]);
  });

  test('tells the handler who the caller is', async () => {
    const { open, contexts } = await serve(protocols, dial);
    await open();
    expect(contexts).toMatchObject([
      { listener: 'peer', headers: { 'flotilla-broker-id': '7' }, peer: expect.stringMatching(/^127.0.0.1:\d+$/) },
    ]);
  });

  test('signals backpressure and drain', async () => {
    const { open, got } = await serve(protocols, dial);
    const stream = await open();
    const before = got.drains;
    expect(Array.from({ length: 64 }).every(() => stream.send(frameOf(1 << 20)))).toBe(false);
    await got.until(({ drains }) => drains > before);
    expect(stream.send(frameOf(1))).toBe(true);
  });

  test.each(['heartbeats', 'bulk'] as const)('ends with the error that the handler of %s throws', async (name) => {
    const { channel, got } = await serve(protocols, dial);
    channel.stream(Raft.method[name], got, {}).send(frameOf(1));
    await got.until(isClosed);
    expect(got.closes).toMatchObject([{ code: 'INCONSISTENT_CLUSTER_ID', message: REFUSAL }]);
  });

  test.each(['stream', 'channel'])('ends once on both sides when the caller closes the %s', async (what) => {
    const { open, channel, got, served, contexts, server } = await serve(protocols, dial);
    const stream = await open();
    if (what === 'stream') stream.cancel();
    else channel.close();
    await Promise.all([got.until(isClosed), served.until(isClosed)]);
    stream.cancel();
    channel.close();
    await vi.waitUntil(() => server.connections === 0, 20_000);
    expect([got.closes, served.closes]).toMatchObject([[{ code: 'NETWORK_EXCEPTION' }], [{ code: 'NETWORK_EXCEPTION' }]]);
    expect(contexts[0]?.signal.aborted).toBe(true);
  });

  test('ends cleanly when the server stops, and later streams fail with the reason', async () => {
    const { open, channel, got, server } = await serve(protocols, dial);
    await open();
    await server.close(10_000);
    await got.until(isClosed);
    channel.stream(Raft.method.exchange, got, {});
    await got.until(({ closes }) => closes.length === 2);
    channel.close();
    channel.stream(Raft.method.exchange, got, {});
    await got.until(({ closes }) => closes.length === 3);
    expect(got.closes).toMatchObject([undefined, { code: 'NETWORK_EXCEPTION' }, { code: 'CLOSED' }]);
  });
});

test('a caller that had to wait for the connection gets a drain event', async () => {
  const { channel, got } = await serve(lean);
  expect(channel.stream(Raft.method.exchange, got, {}).send(frameOf(1))).toBe(false);
  await got.until(({ messages }) => messages.length > 0);
  expect(got.drains).toBe(1);
});

test('a handler that filled the socket gets a drain event', async () => {
  const { open, got, served } = await serve(lean);
  (await open()).send(frameOf(16 << 20));
  await Promise.all([got.until(({ messages }) => messages.length === 2), served.until(({ drains }) => drains > 0)]);
  expect(served.drains).toBe(1);
});

test('a connection for Raft serves no other stream', async () => {
  const { channel } = await serve(both);
  const got = new Collector<unknown>();
  channel.stream(Data.method.produce, got, {});
  await got.until(({ closes }) => closes.length > 0);
  expect(got.closes).toMatchObject([{ code: 'UNSUPPORTED_VERSION' }]);
});

/** A protocol that hands every connection to the test. */
function raw(take: (socket: Socket) => void): Protocols {
  return () => [{ name: 'raw', recognizes: () => true, take, close: async () => {} }];
}

function socketTo(address: string): Socket {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  return socket;
}

const request = encodeFrame(FrameType.headers, Flag.endHeaders, 1, encodeHeaders({ ':path': '/flotilla.v1.Raft/Exchange' }));

test('a caller sends valid gRPC that grpc-js can read', async () => {
  const ordinary = await serve(older);
  const { channel, got } = await serve(
    raw((socket) => {
      socket.write(SETTINGS);
      socket.pipe(socketTo(ordinary.channel.address).resume());
    }),
  );
  const stream = channel.stream(Raft.method.exchange, got, { headers: { long: 'x'.repeat(300) } });
  stream.send(frameOf(10));
  stream.send(frameOf(10_000));
  stream.end();
  await ordinary.served.until(isClosed);
  expect(ordinary.served.messages.map(({ payload }) => payload.length)).toEqual([10, 10_000]);
  expect([ordinary.served.closes, ordinary.contexts[0]?.headers['long']]).toEqual([[undefined], 'x'.repeat(300)]);
});

test('the server acknowledges settings and pings, and replenishes its flow-control windows', async () => {
  const socket = socketTo((await serve(lean)).channel.address);
  const seen = new Collector<string>();
  const control = (type: number, flags: number, payload: Buffer) => seen.message(`${type} ${flags} ${payload.toString('hex')}`);
  const decoder = new FrameDecoder({ message() {}, ended() {}, control });
  socket.on('data', (bytes: Buffer) => decoder.add(bytes));
  const message = Buffer.alloc((16 << 20) + 5);
  codecFor(PeerFrameSchema)
    .serialize(frameOf(16 << 20))
    .copy(message, 0);
  const ping = encodeFrame(FrameType.ping, 0, 0, Buffer.alloc(8, 7));
  socket.write(Buffer.concat([PREFACE, SETTINGS, ping, request, ...encodeMessage([message])]));
  await seen.until(({ messages }) => messages.filter((frame) => frame.startsWith('8 ')).length === 3);
  expect(seen.messages).toEqual(expect.arrayContaining(['4 1 ', '6 1 0707070707070707', '8 0 7fff0000', '8 0 0100000a']));
  // Credit is returned only once, so the next small message causes no window update. The trailers come last.
  socket.write(Buffer.concat([...encodeMessage([]), encodeFrame(FrameType.data, Flag.endStream, 1)]));
  await seen.until(({ messages }) => messages.some((frame) => frame.startsWith('1 5 ')));
  expect(seen.messages.filter((frame) => frame.startsWith('8 '))).toHaveLength(3);
});

test.each([
  ['garbage', [Buffer.alloc(100, 0xa5)]],
  ['a message before its headers', encodeMessage([])],
  ['the start of a message of 64 MiB before its headers', [encodeFrame(FrameType.data, 0, 1, Buffer.of(0, 4, 0, 0, 0))]],
  ['a second header block', [request, request]],
  ['a message that is not valid protobuf', [request, ...encodeMessage([Buffer.alloc(9, 0xff)])]],
  ['a reset', [request, encodeFrame(FrameType.reset, 0, 1, Buffer.alloc(4))]],
])('%s closes only that connection', async (_, frames) => {
  holdPings();
  const { channel, open, got } = await serve(lean);
  const stream = await open();
  const socket = socketTo(channel.address).resume();
  socket.write(Buffer.concat([PREFACE, SETTINGS, ...frames]));
  await new Promise((resolve) => socket.on('close', resolve));
  stream.send(frameOf(2));
  await got.until(({ messages }) => messages.length === 2);
  expect(got.closes).toEqual([]);
});

function holdPings(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
}

test('a connection stays open while the peer sends data, and closes when the peer stays silent', async () => {
  holdPings();
  const { open, got, served } = await serve(lean);
  const stream = await open();
  for (let round = 2; round < 5; round++) {
    vi.advanceTimersByTime(MAX_SILENT_PINGS * PING_MS);
    stream.send(frameOf(1));
    await got.until(({ messages }) => messages.length === round);
  }
  vi.advanceTimersByTime((MAX_SILENT_PINGS + 1) * PING_MS);
  await Promise.all([got.until(isClosed), served.until(isClosed)]);
  for (const { closes } of [got, served]) expect(closes).toMatchObject([{ message: expect.stringContaining('does not answer') }]);
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(vi.getTimerCount()).toBe(0);
});

test('an idle connection sends pings', async () => {
  holdPings();
  const taken = Promise.withResolvers<Socket>();
  const { channel, got } = await serve(raw(taken.resolve));
  channel.stream(Raft.method.exchange, got, {});
  const socket = await taken.promise;
  socket.read();
  socket.write(SETTINGS);
  const heard = new Collector<Buffer>();
  socket.on('data', (bytes: Buffer) => heard.message(bytes)).resume();
  await heard.until(({ messages }) => Buffer.concat(messages).includes(':path'));
  const before = heard.messages.length;
  vi.advanceTimersByTime(PING_MS);
  await heard.until(({ messages }) => messages.length > before);
  expect(heard.messages.at(-1)).toEqual(encodeFrame(FrameType.ping, 0, 0, Buffer.alloc(8)));
});

test('a connection that a busy peer has not answered yet is reused by the next stream', async () => {
  const late = await serve(lean);
  const taken = Promise.withResolvers<Socket>();
  const { channel, open, server } = await serve(raw(taken.resolve));
  const first = new Collector<PeerFrame>();
  channel.stream(Raft.method.exchange, first, {}).cancel();
  channel.stream(Raft.method.exchange, first, {});
  const socket = await taken.promise;
  const opened = open();
  socket.pipe(socketTo(late.channel.address)).pipe(socket);
  await opened;
  expect([server.connections, late.contexts.length, first.closes.length]).toEqual([1, 1, 2]);
});

test.each(['it times out', 'the channel is closed', 'the answer comes for nobody'])(
  'an unanswered connection is closed when %s',
  async (when) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
    const taken = Promise.withResolvers<Socket>();
    const { channel, got } = await serve(raw(taken.resolve));
    onTestFinished(() => void vi.useRealTimers());
    const stream = channel.stream(Raft.method.exchange, got, {});
    const socket = (await taken.promise).resume();
    if (when === 'it times out') vi.advanceTimersByTime(4_000);
    else if (when === 'the channel is closed') channel.close();
    else {
      stream.cancel();
      socket.write(SETTINGS);
    }
    await Promise.all([once(socket, 'close'), got.until(isClosed)]);
    expect(got.closes).toMatchObject([{ code: 'NETWORK_EXCEPTION' }]);
  },
);
