/** One broker with two TLS listeners that differ in every setting, and the same clients on both. */
import { once } from 'node:events';
import { get, type RequestOptions } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CLUSTER_SECRET, type InProcess, startInProcess } from '../broker/access/secured-broker.ts';
import { testCertificates } from '../security/certificates.ts';

const { ca, broker, client, foreignCa, foreign } = await testCertificates();
let running: InProcess;

beforeAll(async () => {
  const of = (listener: string, settings: Readonly<Record<string, string>>) =>
    Object.entries(settings).map(([key, value]) => `listener.name.${listener}.ssl.${key}=${value}`);
  running = await startInProcess([
    ...['listeners=A://127.0.0.1:0,B://127.0.0.1:0', 'listener.security.protocol.map=A:SSL,B:SSL'],
    ...['inter.broker.listener.name=A', CLUSTER_SECRET],
    ...of('a', { 'keystore.key': broker.key, 'keystore.certificate.chain': broker.cert, 'truststore.certificates': ca }),
    ...of('b', { 'keystore.key': foreign.key, 'keystore.certificate.chain': foreign.cert, 'truststore.certificates': foreignCa }),
    ...of('a', { 'client.auth': 'required', 'enabled.protocols': 'TLSv1.3' }),
    ...of('b', { 'client.auth': 'requested', 'enabled.protocols': 'TLSv1.2' }),
  ]);
});
afterAll(() => running?.[Symbol.asyncDispose]());

/** Asks each listener who the caller is. */
async function sessionsOf(options: RequestOptions): Promise<unknown[]> {
  const ask = async (listener: string) => {
    const url = `https://${running.broker.addresses.get(listener)}/api/session`;
    const [response] = await once(get(url, { ca: [ca, foreignCa], agent: false, ...options }), 'response');
    const socket: TLSSocket = response.socket;
    const tls = { issuer: socket.getPeerCertificate().issuer.CN, version: socket.getProtocol() };
    const body = Buffer.concat(await response.toArray()).toString();
    return response.statusCode === 200 ? { ...tls, principal: JSON.parse(body).principal } : 'refused';
  };
  return [await ask('A').catch(() => 'refused'), await ask('B').catch(() => 'refused')];
}

const A = { issuer: 'Test authority', version: 'TLSv1.3' };
const B = { issuer: 'Another authority', version: 'TLSv1.2' };

test('each listener shows its own certificate, speaks its own version, and trusts only its own authority', async () => {
  expect(await sessionsOf(client)).toEqual([{ ...A, principal: 'User:CN=alice' }, 'refused']);
  expect(await sessionsOf(foreign)).toEqual(['refused', { ...B, principal: 'User:CN=broker' }]);
});

test('a client without a certificate is served only where none is required', async () => {
  expect(await sessionsOf({})).toEqual(['refused', { ...B, principal: 'User:ANONYMOUS' }]);
});
