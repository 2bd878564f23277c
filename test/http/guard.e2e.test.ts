/** HTTP access control on a secured broker. */
import { get, type RequestOptions } from 'node:https';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BrokerAuthorizer } from '../../src/broker/access/authorization/broker-authorizer.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { Probes } from '../../src/http/probes.ts';
import type { HttpReply } from '../../src/http-server/routes.ts';
import { basic, LoginRig, ORIGIN } from '../broker/access/login-rig.ts';
import { CLUSTER_SECRET, type InProcess, initialUsers, startInProcess } from '../broker/access/secured-broker.ts';
import { contextOf } from '../broker/handlers.ts';
import { settled } from '../broker/manual-environment.ts';
import { until } from '../processes.ts';
import { type TestCertificates, testCertificates } from '../security/certificates.ts';

const AUTHORIZER = 'authorizer.class.name=StandardAuthorizer';
const HTTP = 'flotilla.http.listener=127.0.0.1:0';

describe('a broker with TLS, logins and ACLs', () => {
  let running: InProcess;
  let certificates: TestCertificates;

  beforeAll(async () => {
    certificates = await testCertificates();
    running = await startInProcess([
      ...['listeners=SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0', 'sasl.enabled.mechanisms=SCRAM-SHA-512', CLUSTER_SECRET, HTTP],
      ...[`ssl.keystore.key=${certificates.broker.key}`, `ssl.keystore.certificate.chain=${certificates.broker.cert}`],
      ...[`ssl.truststore.certificates=${certificates.ca}`, 'ssl.client.auth=required', 'ssl.principal.mapping.rules=RULE:CN=(alice)/$1/'],
      ...['listener.name.sasl_ssl.ssl.client.auth=requested', 'connection.failed.authentication.delay.ms=0'],
      ...[AUTHORIZER, 'super.users=User:alice', await initialUsers({ alice: 'pässword:1', bob: 'hunter2' })],
    ]);
    await until(async () => (await ask('/metrics', alice)).status === 200);
  });
  afterAll(() => running?.[Symbol.asyncDispose]());

  const alice = { auth: 'alice:pässword:1' };
  function ask(path: string, options: RequestOptions = {}, listener = 'SASL_SSL') {
    return new Promise<{ status: number | undefined; challenge: string | undefined; text: string }>((resolve, reject) => {
      get(
        `https://${running.broker.addresses.get(listener)}${path}`,
        { ca: certificates.ca, agent: false, ...options },
        async (response) => {
          const text = Buffer.concat(await response.toArray()).toString();
          resolve({ status: response.statusCode, challenge: response.headers['www-authenticate'], text });
        },
      ).once('error', reject);
    });
  }

  it('tells a probe without a login only the status', async () => {
    expect(await ask('/livez')).toMatchObject({ status: 200, text: '{"status":"alive"}\n' });
    expect(Object.keys(JSON.parse((await ask('/readyz', { auth: 'alice:wrong' })).text))).toEqual(['status']);
    expect(JSON.parse((await ask('/healthz', alice)).text)).toMatchObject({ brokerId: 1 });
    expect(await (await fetch(`http://127.0.0.1:${running.probes.port}/livez`)).json()).toEqual({ status: 'alive' });
  });

  it('needs a login and a right for metrics and profiles, and tells nobody whether a user exists', async () => {
    expect(await ask('/metrics')).toMatchObject({ status: 401, challenge: 'Basic realm="flotilla", charset="UTF-8"' });
    expect(await ask('/metrics', { auth: 'alice:guess' })).toEqual(await ask('/metrics', { auth: 'nobody:guess' }));
    for (const path of ['/metrics', '/debug/cpu']) expect(await ask(path, { auth: 'bob:hunter2' })).toMatchObject({ status: 403 });
    expect(await ask('/debug/cpu?seconds=0', alice)).toMatchObject({ status: 400 });
    expect(await ask('/debug/heap', alice)).toMatchObject({ status: 403, text: expect.stringContaining('secrets') });
    expect((await ask('/metrics', alice)).text).toMatch(/flotilla_logins_total\{outcome="failed"\} [1-9]/);
    expect(running.logged.join()).toContain('unknown user');
    expect(running.logged.join()).not.toMatch(/guess|hunter2|pässword/);
  });

  it('takes a certificate by the mapping rules, but not in place of a SASL login', async () => {
    expect(await ask('/metrics', certificates.client, 'SSL')).toMatchObject({ status: 200 });
    expect(await ask('/metrics', certificates.broker, 'SSL')).toMatchObject({
      status: 403,
      text: expect.stringContaining('mapping.rules'),
    });
    expect(await ask('/metrics', certificates.client)).toMatchObject({ status: 401 });
    expect(await ask('/metrics', { ...certificates.client, auth: 'bob:hunter2' })).toMatchObject({ status: 403 });
  });

  it('knows its own pages by https', async () => {
    const from = (scheme: string) => ask('/livez', { headers: { origin: `${scheme}://${running.broker.addresses.get('SASL_SSL')}` } });
    expect([await from('https'), await from('http')]).toMatchObject([{ status: 200 }, { status: 403 }]);
  });
});

async function probesOf(rig: LoginRig, isServing = true) {
  const { config, metadata, environment, logins } = rig;
  const guard = new HttpGuard(config);
  const probes = await Probes.open(config, guard);
  guard.logins = logins;
  if (isServing) guard.authorizer = new BrokerAuthorizer({ ...contextOf([], environment), security: config.security, metadata });
  probes.watch({ readiness: { ready: true, reasons: [] }, observe: () => Promise.resolve(undefined as never), metadata: metadata.image });
  return {
    probes,
    statusOf: async (path: string) => (await fetch(`http://127.0.0.1:${probes.port}${path}`, { method: 'HEAD' })).status,
    [Symbol.asyncDispose]: () => probes.close(),
  };
}

describe('flotilla.http.listener is no side door', () => {
  it('without an authorizer it serves only probes, unless a listener is PLAINTEXT', async () => {
    await using closed = await probesOf(new LoginRig([HTTP]));
    expect(await Promise.all(['/readyz', '/metrics', '/debug/cpu'].map(closed.statusOf))).toEqual([200, 403, 403]);
    await using mixed = await probesOf(new LoginRig([HTTP, 'listeners=SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0']));
    expect(await Promise.all(['/metrics', '/debug/cpu?seconds=0', '/debug/heap'].map(mixed.statusOf))).toEqual([200, 400, 403]);
    expect(Object.keys(mixed.probes.routesOf('PLAINTEXT'))).not.toContain('/debug/cpu');
  });

  it('with an authorizer its callers have the rights of User:ANONYMOUS at their address', async () => {
    const rig = new LoginRig([HTTP, AUTHORIZER]);
    await using starting = await probesOf(rig, false);
    await using serving = await probesOf(rig);
    expect([await starting.statusOf('/metrics'), await serving.statusOf('/metrics')]).toEqual([503, 403]);
    const cluster = { resourceType: 'cluster', resourceName: 'kafka-cluster', patternType: 'literal' } as const;
    rig.apply({
      type: 'addAcl',
      acl: { ...cluster, principal: 'User:ANONYMOUS', host: '127.0.0.1', operation: 'describe', permission: 'allow' },
    });
    expect([await serving.statusOf('/metrics'), await serving.statusOf('/debug/cpu')]).toEqual([200, 403]);
  });

  it('an open broker refuses its heap if it has a secret setting or a user', async () => {
    await using withSecret = await probesOf(new LoginRig([HTTP, 'delegation.token.secret.key=key'], { base: [] }));
    const rig = new LoginRig([HTTP], { base: [] });
    await rig.setUser('alice', 'secret');
    await using withUser = await probesOf(rig);
    expect([await withSecret.statusOf('/debug/heap'), await withUser.statusOf('/debug/heap')]).toEqual([403, 403]);
  });
});

it('failing logins leave connections for probes, and a good password gets in at its second try', async () => {
  const rig = new LoginRig(['flotilla.http.max.connections=64']);
  await rig.setUser('alice', 'secret');
  await using served = await probesOf(rig);
  const route = served.probes.routesOf(ORIGIN.listener)['/debug/heap']!;
  const request = { query: new URLSearchParams(), host: '', caller: { host: ORIGIN.host, certificate: undefined } };
  const ask = async (authorization: string): Promise<HttpReply> =>
    route({ ...request, authorization, signal: new AbortController().signal });
  const failing = Array.from({ length: 32 }, () => ask(basic('alice', 'guess')));
  expect(await ask(basic('alice', 'secret'))).toMatchObject({ status: 503 });
  await settled();
  expect(await ask(basic('alice', 'secret'))).toMatchObject({ status: 403 });
  expect(await rig.settle(failing[0])).toMatchObject({
    status: 401,
    headers: { 'www-authenticate': [expect.any(String), 'Bearer realm="flotilla"'] },
  });
  await rig.settle(Promise.all(failing));
  // Failed logins release their slots.
  expect(await rig.settle(ask(basic('carol', 'from the file')))).toMatchObject({ status: 403 });
});
