/** Tests the SDK's Produce and Fetch streams. Each has its own connection if the broker allows it. */
import { create } from '@bufbuild/protobuf';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { Data, type ProduceRequest, ProduceRequestSchema, ProduceResponseSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { openPorts } from '../../src/port/port.ts';
import type { Protocol } from '../../src/port/protocol.ts';
import { MAX_MESSAGE_BYTES } from '../../src/rpc/grpc-codec.ts';
import { type GrpcOptions, GrpcProtocol } from '../../src/rpc/grpc-server.ts';
import { clientConnect, MAX_OWN_CONNECTIONS } from '../../src/rpc/single-stream/channel.ts';
import { MAX_SILENT_PINGS, PING_MS } from '../../src/rpc/single-stream/connection.ts';
import { SingleStreamProtocol } from '../../src/rpc/single-stream/protocol.ts';
import { type RpcStream, streamHandler } from '../../src/rpc/types.ts';
import { Collector, serviceOf } from './loopback.ts';

type Protocols = (options: GrpcOptions) => Protocol[];
const current: Protocols = (options) => [new SingleStreamProtocol(options), new GrpcProtocol(options)];
const older: Protocols = (options) => [new GrpcProtocol(options)];
/** Closes connections, as a broker does at its connection limit. */
const closing: Protocols = (options) => {
  const single = new SingleStreamProtocol(options);
  const closer = { name: 'closer', recognizes: (first: Buffer) => single.recognizes(first), close: async () => {} };
  return [{ ...closer, take: (socket) => void socket.destroy() }, new GrpcProtocol(options)];
};

const requestOf = (correlation: number, bytes = 1) =>
  create(ProduceRequestSchema, { batches: [{ correlation, recordBatch: new Uint8Array(bytes) }] });
const correlationsOf = ({ messages }: Collector<ProduceRequest>) => messages.map(({ batches }) => batches[0]?.correlation);

/** Stands for the beginning of a large message. */
const ARRIVING = -2;

/** A server that answers each request, and pauses the stream at every correlation in `pausesAt`. */
async function serve(protocols: Protocols, pausesAt: readonly number[] = []) {
  const served = new Collector<ProduceRequest>();
  const responders: RpcStream<never>[] = [];
  const announced: number[] = [];
  const produce = streamHandler(Data.method.produce, (responder) => {
    responders.push(responder);
    return {
      message(request) {
        if (pausesAt.includes(request.batches[0]?.correlation ?? -1)) responder.pause?.();
        served.message(request);
        responder.send(create(ProduceResponseSchema));
      },
      closed(error) {
        served.closed(error);
        responder.end();
      },
      drained() {},
      arriving(bytes) {
        announced.push(bytes);
        if (pausesAt.includes(ARRIVING)) responder.pause?.();
      },
    };
  });
  const options = { listener: 'client', service: serviceOf([], [produce]), log: silentLogger };
  const listeners = [{ name: 'client', host: '127.0.0.1', port: 0 }];
  const server = await openPorts({ listeners, log: silentLogger, protocols: () => protocols(options) });
  const channel = clientConnect(undefined)(server.addresses.get('client') as string);
  onTestFinished(async () => {
    channel.close();
    await server.close(0);
  });
  const got = new Collector<unknown>();
  const open = async () => {
    const stream = channel.stream(Data.method.produce, got, {});
    const before = got.messages.length;
    stream.send(requestOf(0));
    await got.until(({ messages }) => messages.length > before);
    return stream;
  };
  return { server, channel, served, responders, announced, got, open };
}

test('a large message is announced before it is read, and a pause then holds it back', async () => {
  const { served, responders, announced, open } = await serve(current, [ARRIVING]);
  const stream = await open();
  stream.send(requestOf(1, 100_000));
  await vi.waitUntil(() => announced.length > 0, { interval: 1, timeout: 20_000 });
  expect([correlationsOf(served), announced]).toEqual([[0], [expect.closeTo(100_000, -2)]]);
  responders[0]?.resume?.();
  await served.until(({ messages }) => messages.length === 2);
});

describe.each([
  ['a broker of this release', current],
  ['an older broker or a proxy', older],
  ['a broker that allows no more connections', closing],
])('a stream to %s', (_, protocols) => {
  test('delivers messages sent before it connects, once and in order', async () => {
    const { channel, got, served } = await serve(protocols);
    const stream = channel.stream(Data.method.produce, got, {});
    for (const [at, bytes] of [1, 5000, 2 << 20, 1].entries()) stream.send(requestOf(at, bytes));
    stream.end();
    await got.until(({ closes }) => closes.length > 0);
    expect([correlationsOf(served), got.messages.length, got.closes]).toEqual([[0, 1, 2, 3], 4, [undefined]]);
  });

  test('carries a login token of 40 KB', async () => {
    const { channel, got } = await serve(protocols);
    channel.stream(Data.method.produce, got, { headers: { authorization: `Bearer ${'a'.repeat(40_000)}` } }).send(requestOf(0));
    await got.until(({ messages, closes }) => messages.length + closes.length > 0);
    expect(got.closes).toEqual([]);
  });

  test('ends if a message cannot be encoded, and `send` does not throw', async () => {
    const { open, got } = await serve(protocols);
    (await open()).send(create(ProduceRequestSchema, { batches: [{ topic: 'orders', partition: 1.5 }] }));
    await got.until(({ closes }) => closes.length > 0);
    expect(got.closes).toMatchObject([{ code: 'INVALID_REQUEST' }]);
  });

  test('ends once if it is cancelled immediately, and the next stream works', async () => {
    const { channel, got, open, responders } = await serve(protocols);
    channel.stream(Data.method.produce, got, {}).cancel();
    await open();
    expect([got.closes, responders.length]).toMatchObject([[{ code: 'NETWORK_EXCEPTION' }], 1]);
  });
});

test('streams beyond the limit share one connection, and one that ends makes room', async () => {
  const { server, open, channel, got } = await serve(current);
  const first = await open();
  for (let count = 1; count < MAX_OWN_CONNECTIONS + 3; count++) await open();
  expect(server.connections).toBe(MAX_OWN_CONNECTIONS + 1);
  first.end();
  await vi.waitUntil(() => server.connections === MAX_OWN_CONNECTIONS);
  await open();
  expect(server.connections).toBe(MAX_OWN_CONNECTIONS + 1);
  channel.close();
  channel.stream(Data.method.produce, got, {});
  await vi.waitUntil(() => server.connections === 0, 20_000);
  expect(got.closes).toContainEqual(expect.objectContaining({ code: 'CLOSED' }));
});

test('behind a proxy, streams of records share a connection that carries no calls', async () => {
  const { server, open, channel } = await serve(older);
  await open();
  await open();
  await vi.waitUntil(() => server.connections === 1, 20_000);
  await channel.unary(Data.method.listOffsets, create(Data.method.listOffsets.input), { timeoutMs: 20_000 }).catch(() => undefined);
  expect(server.connections).toBe(2);
});

test('streams that fell back to grpc-js free their connection slots for later streams', async () => {
  let refusals = MAX_OWN_CONNECTIONS;
  const { server, open } = await serve((options) => {
    const single = new SingleStreamProtocol(options);
    const take = single.take.bind(single);
    single.take = (socket) => (refusals-- > 0 ? void socket.destroy() : take(socket));
    return [single, new GrpcProtocol(options)];
  });
  for (let count = 0; count <= MAX_OWN_CONNECTIONS; count++) await open();
  expect(server.connections).toBe(2);
});

test('a message that is too large fails with MESSAGE_TOO_LARGE, and is not sent', async () => {
  const { open, got, served } = await serve(current);
  (await open()).send(requestOf(1, MAX_MESSAGE_BYTES));
  await got.until(({ closes }) => closes.length > 0);
  expect([got.closes, correlationsOf(served)]).toMatchObject([[{ code: 'MESSAGE_TOO_LARGE' }], [0]]);
});

describe('a paused stream', () => {
  test('holds back messages, even from the same read, and after resuming delivers all in order before its end', async () => {
    const { open, served, responders, got } = await serve(current, [1, 3, 30]);
    const stream = await open();
    for (let correlation = 1; correlation < 100; correlation++) stream.send(requestOf(correlation));
    stream.end();
    for (const count of [2, 4, 31]) {
      await got.until(({ messages }) => messages.length >= count);
      expect([served.messages.length, served.closes]).toEqual([count, []]);
      responders[0]?.resume?.();
    }
    await got.until(({ closes }) => closes.length > 0);
    expect([correlationsOf(served), served.closes]).toEqual([[...Array(100).keys()], [undefined]]);
  });

  test('makes the client wait, and is not considered dead', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const { open, served, responders, got } = await serve(current, [0]);
    const stream = await open();
    expect(stream.send(requestOf(1, 16 << 20))).toBe(false);
    for (let round = 2; round < 5; round++) {
      vi.advanceTimersByTime(MAX_SILENT_PINGS * PING_MS);
      responders[0]?.send(create(ProduceResponseSchema) as never);
      await got.until(({ messages }) => messages.length === round);
    }
    responders[0]?.resume?.();
    await served.until(({ messages }) => messages.length === 2);
    expect([served.closes, got.closes]).toEqual([[], []]);
  });

  test('that is cancelled sends the client the reason, delivers nothing more, and closes', async () => {
    const { open, served, responders, got, server } = await serve(current, [1]);
    const stream = await open();
    for (const correlation of [1, 2, 3]) stream.send(requestOf(correlation));
    await served.until(({ messages }) => messages.length === 2);
    responders[0]?.resume?.();
    responders[0]?.cancel();
    await vi.waitUntil(() => server.connections === 0, 20_000);
    expect([correlationsOf(served), got.closes]).toMatchObject([[0, 1], [{ code: 'ABORTED' }]]);
  });
});
