/** How a broker chooses a worker, and what it sends there. The workers are mocks. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { WORKERS_GROUP } from '../../../src/base/internal-topics.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { connect } from '../../../src/client/connect.ts';
import type { Client } from '../../../src/client/index.ts';
import { openLogger } from '../../../src/platform/logger.ts';
import { composeBroker } from '../../../src/server/compose.ts';
import { CLUSTER_SECRET, initialUsers } from '../../broker/access/secured-broker.ts';
import { startWebCluster, type WebCluster } from '../../http/web-cluster.ts';
import { TemporaryDirectory, until } from '../../processes.ts';
import { testCertificates } from '../../security/certificates.ts';
import { ask } from './rig.ts';

const certificates = await testCertificates();
const ALICE = { ca: certificates.ca, auth: 'alice:wonderland' };
const MARK = { 'flotilla-worker': '1' };
let web: WebCluster;
let secured: string;

beforeAll(async () => {
  const users = await initialUsers({ alice: 'wonderland' });
  web = await startWebCluster({
    brokers: 2,
    settings: ([open, closed]) => [
      ...[`listeners=PLAINTEXT://127.0.0.1:${open},SASL_SSL://127.0.0.1:${closed}`, users, CLUSTER_SECRET],
      ...[`ssl.keystore.key=${certificates.broker.key}`, `ssl.keystore.certificate.chain=${certificates.broker.cert}`],
      `ssl.truststore.certificates=${certificates.ca}`,
    ],
  });
  secured = web.secondUrls[0]!.replace('http', 'https');
});
afterAll(() => web[Symbol.asyncDispose]());

async function mockWorker(serve: RequestListener = (_, response) => response.writeHead(200, MARK).end('[]'), tls?: ServerOptions) {
  const requests: IncomingMessage[] = [];
  const server = tls === undefined ? createServer(serve) : createTlsServer(tls, serve);
  server.on('request', (request) => requests.push(request));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return { server, requests, url: `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function advertise(urls: readonly string[], client: Client = web.client): Promise<void> {
  const members = urls.map((clientId) => client.shareTasks({ group: WORKERS_GROUP, clientId }, async () => {}));
  onTestFinished(async () => void (await Promise.all(members.map((member) => member.close()))));
  await until(async () => (await client.admin.groups.describe(WORKERS_GROUP).catch(() => undefined))?.members.length === urls.length);
}

it('without a worker, a broker says how to start one', async () => {
  expect(await ask(web.url, 'GET /connectors')).toMatchObject({ status: 503, text: expect.stringContaining('`flotilla worker`') });
});

it('every broker passes a call to the next worker if one does not listen', async () => {
  const [gone, live] = [await mockWorker(), await mockWorker()].sort((a, b) => (a.url < b.url ? -1 : 1));
  gone!.server.close();
  await advertise(['no URL', gone!.url, live!.url]);
  const headers = { cookie: 'a=b', authorization: 'Basic eDp5' };
  for (const url of web.urls) expect(await ask(url, 'GET /connectors?expand=info', { headers })).toMatchObject({ status: 200, text: '[]' });
  expect(live!.requests[0]).toMatchObject({ url: '/connectors?expand=info', headers: { 'flotilla-caller': 'User%3AANONYMOUS' } });
  expect(Object.keys(live!.requests[0]!.headers).sort()).toEqual(['connection', 'flotilla-caller', 'host']);
});

it('a call that a worker has received is not repeated', async () => {
  const workers = await Promise.all([1, 2].map(() => mockWorker((request) => request.socket.destroy())));
  await advertise(workers.map(({ url }) => url));
  expect(await ask(web.url, 'POST /connectors', { body: {} })).toMatchObject({
    status: 502,
    text: expect.stringContaining('may have taken effect'),
  });
  expect(workers.flatMap(({ requests }) => requests)).toHaveLength(1);
});

it("only a worker's answer is passed on, never as a page, and never in part", async () => {
  const { url } = await mockWorker(({ url: path }, response) => {
    response.writeHead(200, { ...(path !== '/health' && MARK), 'content-type': 'text/html', 'set-cookie': 'a=b' });
    response.write('<p>', () => (path === '/connectors/cut' ? response.destroy() : response.end()));
  });
  await advertise([url]);
  expect(await ask(web.url, 'GET /health')).toMatchObject({ status: 502, text: expect.stringContaining('Another server') });
  const { headers } = await ask(web.url, 'GET /connectors');
  expect([headers['content-type'], headers['set-cookie']]).toEqual(['application/json', undefined]);
  await expect(ask(web.url, 'GET /connectors/cut')).rejects.toThrow();
});

it('queries share a connection and are sent again if it breaks, but statements are not', async () => {
  let isBroken = false;
  const { url, requests } = await mockWorker((request, response) => {
    if (isBroken) request.socket.destroy();
    else response.writeHead(200, { ...MARK, 'content-type': 'text/html' }).end('[]');
    isBroken = false;
  });
  await advertise([url]);
  const query = () => ask(web.url, 'POST /query-stream', { body: {} });
  for (const _ of [1, 2]) expect(await query()).toMatchObject({ text: '[]', headers: { 'content-type': 'application/json' } });
  expect(requests[1]?.socket).toBe(requests[0]?.socket);
  isBroken = true;
  expect([(await query()).status, requests.length]).toEqual([200, 4]);
  isBroken = true;
  expect(await ask(web.url, 'POST /ksql', { body: {} })).toMatchObject({ status: 502, text: expect.stringContaining('50200') });
  expect(requests).toHaveLength(5);
});

it('a password goes only to a worker with a good certificate', async () => {
  const bad = await Promise.all(
    [certificates.foreign, certificates.expired, certificates.wrongHost].map((each) => mockWorker(undefined, each)),
  );
  const local = await mockWorker();
  // 0.0.0.0 is no loopback address, and yet it would reach the mock.
  await advertise([...bad.map(({ url }) => url), local.url.replace('127.0.0.1', '0.0.0.0')]);
  const { status, text } = await ask(secured, 'GET /connectors', ALICE);
  expect([status, text]).toEqual([503, expect.stringMatching(/without TLS.*certificate has expired/)]);
  expect((await ask(secured, 'POST /query-stream', { ...ALICE, body: {} })).text).toContain('without TLS');
  expect([...bad, local].flatMap(({ requests }) => requests)).toEqual([]);
});

it('under flotilla dev, a call asks for a worker and waits for it', async () => {
  using directory = new TemporaryDirectory();
  const settings = [
    'node.id=1',
    `log.dirs=${directory.join('data')}`,
    'listeners=PLAINTEXT://127.0.0.1:0',
    'offsets.topic.num.partitions=1',
  ];
  const asked = Promise.withResolvers<void>();
  const config = loadConfig({ set: [...settings, 'flotilla.wal.file.bytes=8MiB', 'flotilla.disk.reserve.bytes=0'] });
  const broker = await composeBroker(config, openLogger({ write() {} }), asked.reject, undefined, undefined, asked.resolve);
  try {
    await broker.ready(new AbortController().signal);
    const bootstrap = broker.addresses.get('PLAINTEXT') ?? '';
    const answer = ask(`http://${bootstrap}`, 'GET /connectors');
    await asked.promise;
    await using client = await connect({ bootstrap });
    const member = client.shareTasks({ group: WORKERS_GROUP, clientId: (await mockWorker()).url }, async () => {});
    expect(await answer).toMatchObject({ status: 200, text: '[]' });
    await member.close();
  } finally {
    await broker.stop(5_000);
  }
});
