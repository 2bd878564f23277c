/** Brokers, probes and administrators get through listeners that leaked clients have filled. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { type Client, type ConnectOptions, connect } from '../../src/client/index.ts';
import { CLUSTER_SECRET, initialUsers, startInProcess } from '../broker/access/secured-broker.ts';
import { parseExposition } from '../http/exposition.ts';
import { BrokerUnderTest, freePorts, run, TemporaryDirectory, until } from '../processes.ts';
import { testCertificates } from '../security/certificates.ts';
import { ask } from '../worker/http/rig.ts';

const REFUSAL = 'accepts no more connections';

async function open(options: ConnectOptions): Promise<Client> {
  const client = await connect({ connectTimeoutMs: 1_000, logger: silentLogger, ...options });
  onTestFinished(() => client.close({ deadlineMs: 0 }));
  return client;
}

/** Connects clients until a listener refuses one, and returns that error's message. */
async function leakUntilRefused(options: ConnectOptions): Promise<string> {
  for (;;) {
    const error = await open(options).then(
      () => undefined,
      (thrown: Error) => thrown,
    );
    if (error?.message.includes(REFUSAL)) return error.message;
  }
}

async function openSocket(port: number, bytes: string | Buffer = '') {
  const socket = connectTcp(port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  socket.write(bytes);
  return socket;
}

test('a broker rejoins brokers whose only listener is full, and the advice of health makes room', async () => {
  const home = new TemporaryDirectory();
  const port = await freePorts(3);
  const address = (id: number) => `127.0.0.1:${port + id - 1}`;
  const start = (id: number) => {
    const voters = [1, 2, 3].map((each) => `${each}@${address(each)}`);
    const settings = [
      `node.id=${id}`,
      `listeners=PLAINTEXT://${address(id)}`,
      `controller.quorum.voters=${voters}`,
      `log.dirs=${home.join(`${id}`)}`,
    ];
    // Clients reach max.connections on broker 1, and the limit on open files on broker 2.
    settings.push('flotilla.wal.file.bytes=1MiB', ...(id === 1 ? ['max.connections=5'] : []));
    return new BrokerUnderTest(
      settings.flatMap((each) => ['--set', each]),
      { openFiles: 256 },
    );
  };
  const brokers = [1, 2, 3].map(start);
  onTestFinished(async () => {
    await Promise.all(brokers.map((each) => each.end('SIGKILL')));
    home[Symbol.dispose]();
  });
  await Promise.all(brokers.map((each) => each.ready()));
  await brokers[2]!.end('SIGKILL');

  const leaking = (id: number) => ({ bootstrap: address(id), clientId: 'checkout' });
  const refusals = await Promise.all([1, 2].map((id) => leakUntilRefused(leaking(id))));
  expect(refusals).toEqual([
    expect.stringContaining('reached max.connections'),
    expect.stringContaining('reached the limit on open files'),
  ]);
  for (let count = 0; count < 60; count++) await openSocket(port + (count % 2));

  brokers[2] = await start(3).ready();
  // Every broker must be able to forward a change to the controller.
  for (const id of [1, 2, 3]) expect(await run(['topic', 'create', `orders-${id}`], { bootstrap: address(id) })).toMatchObject({ code: 0 });
  const statuses = [];
  for (const path of ['/readyz', '/healthz', '/metrics', '/api/topics'])
    statuses.push((await ask(`http://${address(2)}`, `GET ${path}`)).status);
  expect(statuses).toEqual([200, 200, 200, 503]);
  const metrics = parseExposition((await ask(`http://${address(1)}`, 'GET /metrics')).text);
  const labels = { listener: 'PLAINTEXT', limit: 'max.connections' };
  expect(['flotilla_client_connections', 'flotilla_client_connections_max'].map((name) => metrics.valueOf(name, labels))).toEqual([5, 5]);
  expect(metrics.valueOf('flotilla_connections_refused_total', labels)).toBeGreaterThan(0);

  const bootstrap = address(1);
  const waited = await run(['cluster', 'health', '--wait', '--json'], { bootstrap });
  const full = JSON.parse(waited.out).findings.find(({ kind }: { kind: string }) => kind === 'listener-full');
  expect([waited.code, ...full.named]).toEqual([
    0,
    "PLAINTEXT of broker 1: 5 of the 5 connections that max.connections allows (5 from 127.0.0.1 by gRPC as 'checkout')",
    expect.stringMatching(
      /^PLAINTEXT of broker 2: 32 of the 32 connections that the limit on open files allows \(\d+ from 127.0.0.1 by gRPC/,
    ),
  ]);
  const command = /`flotilla (config set [^`]+)`/.exec(full.remedy)![1]!;
  expect(await run(command.split(' '), { bootstrap })).toMatchObject({ code: 0 });
  await open({ bootstrap, connectTimeoutMs: 30_000 });
}, 120_000);

test('with TLS and logins, only an administrator gets through a full listener, and only for calls', async () => {
  const { ca, broker } = await testCertificates();
  using home = new TemporaryDirectory();
  writeFileSync(home.join('keystore.pem'), broker.keystore);
  writeFileSync(home.join('ca.pem'), ca);
  await using started = await startInProcess([
    'listeners=SASL_SSL://127.0.0.1:0',
    `ssl.keystore.location=${home.join('keystore.pem')}`,
    `ssl.truststore.location=${home.join('ca.pem')}`,
    CLUSTER_SECRET,
    await initialUsers({ admin: 'secret', alice: 'secret' }),
    'authorizer.class.name=StandardAuthorizer',
    'super.users=User:admin',
    'max.connections.per.ip=3',
  ]);
  const bootstrap = started.broker.addresses.get('SASL_SSL')!;
  const as = (username: string) => ({ bootstrap, tls: { ca }, sasl: { username, password: 'secret' } });
  expect(await leakUntilRefused(as('alice'))).toContain('reached max.connections.per.ip');
  await expect(open({ ...as('alice'), administrator: true })).rejects.toThrow(REFUSAL);
  await expect(open(as('admin'))).rejects.toThrow(REFUSAL);

  const client = await open({ ...as('admin'), administrator: true, connectTimeoutMs: 30_000 });
  await client.admin.createTopic({ name: 'orders', partitions: 1 });
  const { findings } = await client.admin.clusterHealth();
  expect(findings).toContainEqual(expect.objectContaining({ kind: 'listener-filling', severity: 'notice' }));
  // The broker's survey of components goes through its own listener.
  expect(await client.admin.flows.describe()).toBeDefined();
  await expect(client.producer({ deliveryTimeoutMs: 1_000 }).send('orders', { value: 'x' })).rejects.toThrow(REFUSAL);
  expect(await ask(`https://${bootstrap}`, 'GET /readyz', { ca })).toMatchObject({ status: 200 });
  expect(await ask(`https://${bootstrap}`, 'GET /metrics', { ca, auth: 'admin:secret' })).toMatchObject({ status: 200 });
}, 60_000);

test('health names Kafka and HTTP clients, and probes pass the limit on HTTP connections', async () => {
  await using started = await startInProcess([
    'listeners=PLAINTEXT://127.0.0.1:0',
    'max.connections=80',
    'flotilla.http.max.connections=64',
  ]);
  const bootstrap = started.broker.addresses.get('PLAINTEXT')!;
  const port = Number(bootstrap.split(':')[1]);
  const request = 'GET /api/topics HTTP/1.1\r\nHost: localhost\r\n\r\n';
  for (let count = 0; count < 64; count++) await once(await openSocket(port, request), 'data');
  expect(await ask(`http://${bootstrap}`, 'GET /api/topics')).toMatchObject({
    status: 503,
    text: expect.stringContaining('reached flotilla.http.max.connections'),
  });
  expect(await ask(`http://${bootstrap}`, 'GET /readyz')).toMatchObject({ status: 200 });

  // ApiVersions v0, from the client `billing`.
  const apiVersions = Buffer.concat([Buffer.from('0000001100120000000000010007', 'hex'), Buffer.from('billing')]);
  const isServed = async () => {
    const socket = await openSocket(port, apiVersions);
    return new Promise((resolve) => socket.once('data', () => resolve(true)).once('close', () => resolve(false)));
  };
  await until(async () =>
    (await started.broker.observe()).connectionUsage.some(({ limit, open }) => limit === 'max.connections' && open === 64),
  );
  for (let count = 0; count < 16; count++) expect(await isServed()).toBe(true);
  expect(await isServed()).toBe(false);
  const client = await open({ bootstrap, administrator: true, connectTimeoutMs: 30_000 });
  expect((await client.admin.clusterHealth()).findings.find(({ kind }) => kind === 'listener-full')?.named).toEqual([
    'PLAINTEXT of broker 1: 64 of the 64 connections that flotilla.http.max.connections allows (64 from 127.0.0.1 by HTTP)',
    "PLAINTEXT of broker 1: 80 of the 80 connections that max.connections allows (64 from 127.0.0.1 by HTTP, 16 from 127.0.0.1 by Kafka as 'billing')",
  ]);
}, 60_000);
