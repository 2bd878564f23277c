import { create } from '@bufbuild/protobuf';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { FlotillaError } from '../../src/base/errors.ts';
import type { TlsSettings } from '../../src/broker/config/security.ts';
import { IdentifyRequestSchema, IdentifyResponseSchema, type PeerFrame, PeerFrameSchema, Raft } from '../../src/gen/flotilla/v1/raft_pb.ts';
import { brokerDials } from '../../src/rpc/broker-dials.ts';
import { clientConnect } from '../../src/rpc/single-stream/channel.ts';
import { type CallContext, type ClientTls, type RpcChannel, type RpcStream, streamHandler, unaryHandler } from '../../src/rpc/types.ts';
import { Received } from '../port/echo-protocol.ts';
import { brokerTls, settingsOf } from '../port/secured.ts';
import { refusalOf } from '../refusal.ts';
import { testCertificates } from '../security/certificates.ts';
import { Collector, serveGrpc, serviceOf } from './loopback.ts';

const { authority, ca, broker, client, expired, wrongHost, foreign, foreignCa } = await testCertificates();
const early = await authority.issue('CN=early', { notBefore: new Date('2100-01-01'), notAfter: new Date('2101-01-01') });
const required = settingsOf(broker, ca, { clientAuth: 'required' });
const requested = settingsOf(broker, ca, { clientAuth: 'requested' });
const frameOf = (size: number): PeerFrame => create(PeerFrameSchema, { payload: Buffer.alloc(size, `${size};`) });

/** Starts a server whose Exchange echoes. */
async function serve(settings: TlsSettings | undefined, opened: (responder: RpcStream<PeerFrame>) => void = () => {}) {
  const contexts: CallContext[] = [];
  const identify = unaryHandler(Raft.method.identify, async (_, context) => {
    contexts.push(context);
    return create(IdentifyResponseSchema);
  });
  const echo = streamHandler(Raft.method.exchange, (responder, context) => {
    contexts.push(context);
    opened(responder);
    return { message: (frame) => responder.send(frame), closed: () => responder.end(), drained() {} };
  });
  const tls = settings && (await brokerTls(settings));
  const listeners = [{ name: 'SSL', host: '127.0.0.1', port: 0 }];
  const ports = await serveGrpc({ listeners, service: serviceOf([identify], [echo]), log: new Received(), tls: () => tls?.serving('SSL') });
  onTestFinished(() => ports.close(0));
  return { address: ports.addresses.get('SSL') as string, contexts };
}

function closing(channel: RpcChannel): RpcChannel {
  onTestFinished(() => channel.close());
  return channel;
}

function identify(channel: RpcChannel, headers = {}): Promise<unknown> {
  return channel.unary(Raft.method.identify, create(IdentifyRequestSchema), { timeoutMs: 20_000, headers });
}

async function exchange(channel: RpcChannel, sizes: readonly number[]): Promise<Collector<PeerFrame>> {
  const got = new Collector<PeerFrame>();
  const stream = channel.stream(Raft.method.exchange, got, {});
  for (const size of sizes) stream.send(frameOf(size));
  await got.until(({ messages, closes }) => messages.length === sizes.length || closes.length > 0);
  return got;
}

async function dials(settings: TlsSettings | undefined) {
  const log = new Received();
  const tls = settings && (await brokerTls(settings));
  return { log, ...brokerDials((listener) => tls?.calling(listener), log) };
}

describe('a client with TLS', () => {
  test("is identified on each call by its connection's certificate, whatever its headers say", async () => {
    const { address, contexts } = await serve(requested);
    const [alice, nobody] = [{ ca, ...client }, { ca }].map((tls) => closing(clientConnect(tls)(address))) as [RpcChannel, RpcChannel];
    await identify(alice);
    await identify(nobody, { certificate: 'CN=alice' });
    await exchange(alice, [1]);
    await exchange(nobody, [1]);
    expect(contexts.map(({ certificate }) => certificate)).toEqual(['CN=alice', undefined, 'CN=alice', undefined]);
    for (const { peer } of contexts) expect(peer).toMatch(/^127\.0\.0\.1:\d+$/);
  });

  test.each<[string, TlsSettings | undefined, ClientTls | undefined, string]>([
    ['an unknown authority', settingsOf(foreign, ca), { ca }, 'signed by an unknown authority'],
    ['no authority given', settingsOf(broker, ca), {}, 'signed by an unknown authority'],
    ['an expired broker certificate', settingsOf(expired, ca), { ca }, 'has expired'],
    ['a broker certificate that is not valid yet', settingsOf(early, ca), { ca }, 'is not valid yet'],
    ['a certificate for another host', settingsOf(wrongHost, ca), { ca }, 'another host (it has DNS:elsewhere.invalid)'],
    ["a client's certificate on the broker", settingsOf(client, ca), { ca }, 'not meant for servers'],
    ['a failed custom identity check', settingsOf(broker, ca), { ca, checkServerIdentity: () => new Error('not pinned') }, 'not pinned'],
    ['no client certificate', required, { ca }, 'requires a client certificate'],
    ['no client certificate in TLS 1.2', { ...required, protocols: ['TLSv1.2'] }, { ca }, 'requires a client certificate'],
    ['an untrusted client certificate', required, { ca, ...foreign }, 'an authority that the broker does not trust'],
    ['an untrusted client certificate where one is optional', requested, { ca, ...foreign }, 'an authority that the broker does not trust'],
    ['an expired client certificate', required, { ca, ...expired }, "client's certificate has expired"],
    ['a port without TLS', undefined, { ca }, 'does not speak TLS'],
    ['plain text to a port with TLS', required, undefined, 'requires TLS, and the client sent plain text. Use https://'],
  ])('gets a non-retriable error with the cause: %s', async (_, settings, tls, cause) => {
    const { address, contexts } = await serve(settings);
    const channel = closing(clientConnect(tls)(address));
    const expected = { code: 'SSL_HANDSHAKE_FAILED', retriable: false, message: expect.stringContaining(cause) };
    await expect(identify(channel)).rejects.toMatchObject(expected);
    expect((await exchange(channel, [1])).closes).toMatchObject([expected]);
    expect(contexts).toEqual([]);
  });

  test.each<ClientTls>([
    { ca: [foreignCa, Buffer.from(ca)], servername: 'elsewhere.invalid' },
    { ca: new TextEncoder().encode(`\ufeff${ca.replaceAll('\n', '\r\n')}`), checkServerIdentity: () => undefined },
    { rejectUnauthorized: false },
  ])('can accept a certificate for another host: %#', async (tls) => {
    const { address } = await serve(settingsOf(wrongHost, ca));
    await identify(closing(clientConnect(tls)(address)));
  });

  test('refuses options that can never work', () => {
    expect(refusalOf(() => clientConnect({ ca: '/etc/ca.pem' }))).toContain('INVALID_CONFIG: The TLS option ca is not PEM');
    expect(refusalOf(() => clientConnect({ cert: client.cert }))).toContain('both TLS options');
    expect(refusalOf(() => clientConnect({ cert: client.cert, key: broker.key }))).toContain('the key belongs to the certificate');
  });
});

describe.each(['connect', 'connectLane'] as const)("a broker's %s", (kind) => {
  test('presents its own certificate, and carries messages of any size', async () => {
    const { address, contexts } = await serve(required);
    const sizes = [1, 16_384, 0, 700_000, 3];
    const { messages } = await exchange(closing((await dials(required))[kind](address, 'SSL')), sizes);
    expect(messages.map(({ payload }, at) => Buffer.compare(payload, frameOf(sizes[at] as number).payload))).toEqual(sizes.map(() => 0));
    expect(contexts).toMatchObject([{ certificate: 'CN=broker', peer: expect.stringMatching(/^127\.0\.0\.1:\d+$/) }]);
    // Only grpc-js sends a user agent.
    expect('user-agent' in (contexts[0]?.headers ?? {})).toBe(kind === 'connect');
  });

  test('accepts a certificate for another host if the hostname check is off', async () => {
    const { address } = await serve(settingsOf(wrongHost, ca));
    const { messages } = await exchange(closing((await dials({ ...required, checksHostname: false }))[kind](address, 'SSL')), [1]);
    expect(messages).toHaveLength(1);
  });

  test.each<[TlsSettings | undefined, TlsSettings | undefined, string]>([
    [settingsOf(wrongHost, ca), required, 'another host'],
    [settingsOf(foreign, ca), required, 'unknown authority'],
    [required, settingsOf(expired, ca), "client's certificate has expired"],
    [required, undefined, 'requires TLS'],
    [undefined, required, 'does not speak TLS'],
  ])('treats a failed handshake as a network failure, and logs it once: %#', async (theirs, ours, cause) => {
    const { address } = await serve(theirs);
    const dial = await dials(ours);
    const channel = closing(dial[kind](address, 'SSL'));
    for (let attempt = 0; attempt < 2; attempt++) {
      const [error] = (await exchange(channel, [1])).closes as FlotillaError[];
      expect(error).toMatchObject({ code: 'NETWORK_EXCEPTION', retriable: true, message: expect.stringContaining(cause) });
    }
    expect(dial.log.lines).toEqual([['peer.tls-failed', { address, listener: 'SSL', error: expect.stringContaining(cause) }]]);
  });
});

test('a paused server stream holds messages back until it resumes', async () => {
  const opened = Promise.withResolvers<RpcStream<PeerFrame>>();
  const { address } = await serve(undefined, (responder) => {
    responder.pause?.();
    opened.resolve(responder);
  });
  const channel = closing(clientConnect(undefined)(address));
  const got = new Collector<PeerFrame>();
  channel.stream(Raft.method.exchange, got, {}).send(frameOf(1));
  const responder = await opened.promise;
  await identify(channel);
  await identify(channel);
  expect(got.messages).toEqual([]);
  responder.resume?.();
  await got.until(({ messages }) => messages.length === 1);
});
