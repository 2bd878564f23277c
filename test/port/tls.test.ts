import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { TlsSettings } from '../../src/broker/config/security.ts';
import { HttpProtocol } from '../../src/http/protocol.ts';
import { borrowReads } from '../../src/port/borrowed-reads.ts';
import type { PortsOptions } from '../../src/port/port.ts';
import type { Protocol } from '../../src/port/protocol.ts';
import { certificateSubjectOf } from '../../src/port/tls.ts';
import { testCertificates } from '../security/certificates.ts';
import { Caller, Echo, portWith, Received } from './echo-protocol.ts';
import { brokerTls, settingsOf } from './secured.ts';

const { ca, broker, client, foreign, expired } = await testCertificates();
const HELLO = '\x16\x03\x01\x02\x00\x01';
const GET = 'GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n';

async function serve(settings: Partial<TlsSettings> = {}, more: Partial<PortsOptions> = {}) {
  const log = new Received();
  const tls = await brokerTls(settingsOf(broker, ca, settings));
  const taken: Socket[] = [];
  const who: Protocol = {
    name: 'who',
    recognizes: (first) => first[0] === '?'.charCodeAt(0),
    take(socket) {
      taken.push(socket);
      socket.write(String(certificateSubjectOf(socket)));
    },
    close: async () => {},
  };
  const protocols = () => [
    who,
    new HttpProtocol({ routes: { '/healthz': () => ({ status: 200, body: { status: 'alive' } }) }, names: [], log }),
  ];
  const { ports, port } = await portWith({ log, protocols, tls: () => tls.serving('SSL'), ...more });
  onTestFinished(() => ports.close(0));
  const call = (said: string, options: ConnectionOptions = {}): TLSSocket => {
    const socket = connect({ host: '127.0.0.1', port, ca, ...options }).on('error', () => {});
    socket.write(said);
    onTestFinished(() => void socket.destroy());
    return socket;
  };
  return {
    ports,
    port,
    log,
    taken,
    call,
    refusals: () => log.lines.filter(([event]) => event === 'tls.refused').map(([, fields]) => fields),
  };
}

const answerOf = async (socket: Socket): Promise<string> => String((await once(socket, 'data'))[0]);

describe('a listener with TLS', () => {
  test.each([
    [['h2', 'http/1.1'], 'h2'],
    [['http/1.1'], 'http/1.1'],
    [['grpc-exp', 'h2'], 'h2'],
    [[], false],
  ])('answers ALPN %j with %s, and serves the request', async (offered, chosen) => {
    const socket = (await serve()).call(GET, { ALPNProtocols: offered });
    expect(await answerOf(socket)).toMatch(/^HTTP\/1.1 200/);
    expect(socket.alpnProtocol).toBe(chosen);
  });

  test.each<[Partial<TlsSettings>, string, string]>([
    [{}, 'TLSv1.3', 'TLS_AES_128_GCM_SHA256'],
    [{ protocols: ['TLSv1.2'] }, 'TLSv1.2', 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'],
    [{ cipherSuites: ['tls_chacha20_poly1305_sha256', 'TLS_AES_128_GCM_SHA256'] }, 'TLSv1.3', 'TLS_CHACHA20_POLY1305_SHA256'],
    [{ cipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256'] }, 'TLSv1.2', 'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256'],
  ])('with %j speaks %s and %s, on the native handle', async (settings, version, suite) => {
    const { call, taken } = await serve(settings);
    const socket = call('?');
    await answerOf(socket);
    expect([socket.getProtocol(), socket.getCipher().standardName]).toEqual([version, suite]);
    expect((taken[0] as unknown as { _handle: { _parent: object } })._handle._parent.constructor.name).toBe('TCP');
  });

  test('refuses other versions and suites, and logs the reason', async () => {
    const { call, refusals } = await serve({ cipherSuites: ['TLS_AES_256_GCM_SHA384'] });
    await expect(answerOf(call('?', { maxVersion: 'TLSv1.2' }))).rejects.toThrow('protocol version');
    await expect(answerOf(call('?', { ciphers: 'TLS_AES_128_GCM_SHA256' }))).rejects.toThrow('handshake failure');
    expect(refusals()).toMatchObject([{ why: 'unsupported protocol' }, { why: 'no shared cipher' }]);
  });

  test('does not request a client certificate if client auth is `none`', async () => {
    expect(await answerOf((await serve()).call('?', client))).toBe('undefined');
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('does not resume an authenticated session in %s', async (maxVersion) => {
    const { call } = await serve({ clientAuth: 'requested' });
    const first = call('?', { ...client, maxVersion });
    expect(await answerOf(first)).toBe('CN=alice');
    const second = call('?', { maxVersion, session: first.getSession() });
    expect(await answerOf(second)).toBe('undefined');
    expect(second.isSessionReused()).toBe(false);
  });

  test('does not renegotiate', async () => {
    const socket = (await serve()).call('?', { maxVersion: 'TLSv1.2' });
    await answerOf(socket);
    socket.renegotiate({}, () => {});
    await expect(answerOf(socket)).rejects.toThrow('no renegotiation');
  });

  test('passes a client with a bad certificate to no protocol, and tells an HTTP client why', async () => {
    const { call, taken, refusals } = await serve({ clientAuth: 'requested' });
    await expect(answerOf(call('?', foreign))).rejects.toThrow('alert unknown ca');
    // TLS 1.2 has no alert to wait for, so the connection must end without a timeout.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await once(call('?', { ...foreign, maxVersion: 'TLSv1.2' }).resume(), 'close');
    expect(await answerOf(call(GET, foreign))).toMatch(/^HTTP\/1.1 400 .*does not trust/s);
    expect(taken).toEqual([]);
    expect(refusals()).toMatchObject([{ why: expect.stringContaining('does not trust') }]);
  });

  test.each(['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'])(
    'sends an alert for an expired certificate if the protocol has no words for it, with %s',
    async (ciphers) => {
      const { call } = await serve({ clientAuth: 'required' });
      await expect(answerOf(call('?', { ...expired, ciphers }))).rejects.toThrow('alert certificate expired');
    },
  );

  test('sends the alert also to a client whose first data comes apart from its handshake', async () => {
    const { port, refusals } = await serve({ clientAuth: 'required' });
    const socket = connect({ host: '127.0.0.1', port, ca, ...expired });
    await vi.waitUntil(() => refusals().length > 0, 20_000);
    socket.write('?');
    await expect(answerOf(socket)).rejects.toThrow('alert certificate expired');
  });

  test('refuses plain text, tells an HTTP client to use https, and logs one line', async () => {
    const { port, taken, refusals } = await serve();
    expect(await new Caller(port, GET).closed).toMatch(/^HTTP\/1.1 400 .*Use https:/s);
    expect(await new Caller(port, '?').closed).toBe('');
    expect(taken).toEqual([]);
    expect(refusals()).toMatchObject([{ why: expect.stringContaining('requires TLS') }]);
  });

  test.each(['its deadline', 'the stop'])('counts a hanging handshake as a connection, and closes it at %s', async (end) => {
    const { ports, port, call } = await serve();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const hanging = new Caller(port, HELLO);
    await answerOf(call('?'));
    expect(ports.connections).toBe(2);
    if (end === 'the stop') void ports.close(60_000);
    else vi.advanceTimersByTime(10_000);
    await hanging.closed;
  });

  test('keeps an established connection open past the handshake deadline', async () => {
    const { call, taken } = await serve();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await answerOf(call('?'));
    vi.advanceTimersByTime(60_000);
    expect(taken[0]?.destroyed).toBe(false);
  });

  test('delivers all borrowed reads in order, although the socket is paused again and again until it closes', async () => {
    const { call, taken } = await serve();
    const caller = call('?');
    await answerOf(caller);
    const socket = taken[0] as Socket;
    const sent = randomBytes(500_000);
    const got: Buffer[] = [];
    borrowReads(socket, (bytes) => {
      got.push(Buffer.from(bytes));
      socket.pause();
      setImmediate(() => socket.resume());
    });
    for (let at = 0; at < sent.length; at += 5000) caller.write(sent.subarray(at, at + 5000));
    caller.end();
    await once(socket, 'close');
    expect(Buffer.concat(got).subarray(1).equals(sent)).toBe(true);
  });
});

test('connections that `admit` delays are served later, are limited in number, and are closed at shutdown', async () => {
  const echo = new Echo('echo', 'hi');
  const holds = [5000, 20_000, 5000, 0];
  const admit = vi.fn((_host: string) => holds.shift() as number);
  // The limit allows clients 20 connections, of which 2 may wait.
  const { ports, port } = await serve({}, { tls: undefined, protocols: () => [echo], admit, openFileLimit: 160 });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const [short, long, dropped, free] = holds.map(() => new Caller(port, 'hi')) as [Caller, Caller, Caller, Caller];
  await free.hears('echo:hi');
  expect([await dropped.closed, short.text, long.text]).toEqual(['', '', '']);
  vi.advanceTimersByTime(5000);
  await short.hears('echo:hi');
  void ports.close(60_000);
  expect(await long.closed).toBe('');
  expect(admit.mock.calls).toEqual(Array(4).fill(['127.0.0.1']));
  vi.useRealTimers();
});
