/** SQL over HTTP on a cluster with TLS, logins and ACLs. The broker and two workers run in this process. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { workerConfig } from '../../../src/worker/config/config.ts';
import { openTls } from '../../../src/worker/listener-tls.ts';
import { CLUSTER_SECRET, type InProcess, initialUsers, startInProcess } from '../../broker/access/secured-broker.ts';
import { MockSystem } from '../../connect/mock-system.ts';
import { basic } from '../../http/web-cluster.ts';
import { TemporaryDirectory, until } from '../../processes.ts';
import { testCertificates } from '../../security/certificates.ts';
import { ask, openWorker, type Worker } from '../../worker/http/rig.ts';
import { writeFiles } from '../../worker/parts.ts';
import { follow, messagesOf, post } from './calls.ts';

const { ca, broker: own } = await testCertificates();
const as = (user: string) => ({ ca, auth: `${user}:${user}-password` });
const directory = new TemporaryDirectory();
const ending = new AbortController();
let running: InProcess;
let workers: Worker[];
let broker: string;

beforeAll(async () => {
  const users = Object.fromEntries(['worker', 'alice', 'bob'].map((name) => [name, `${name}-password`]));
  running = await startInProcess([
    ...['listeners=SASL_SSL://127.0.0.1:0', CLUSTER_SECRET, await initialUsers(users), 'super.users=User:worker;User:alice'],
    ...[`ssl.keystore.key=${own.key}`, `ssl.keystore.certificate.chain=${own.cert}`, `ssl.truststore.certificates=${ca}`],
    ...['connection.failed.authentication.delay.ms=0', 'authorizer.class.name=StandardAuthorizer'],
    ...['flotilla.wal.file.bytes=8MiB', 'flotilla.disk.reserve.bytes=0', 'offsets.topic.num.partitions=1'],
  ]);
  const bootstrap = running.broker.addresses.get('SASL_SSL') ?? '';
  broker = `https://${bootstrap}`;
  writeFiles(directory.path, { 'own.pem': own.keystore });
  const config = workerConfig({ listeners: 'https://127.0.0.1:0', 'listeners.https.ssl.keystore.location': directory.join('own.pem') });
  const tls = await openTls(config, ca, silentLogger, ending.signal);
  const cluster = { bootstrap, tls: { ca }, sasl: { username: 'worker', password: 'worker-password' } };
  const start = async () => (await openWorker({ cluster, tls, callingTls: tls.calling, plugins: new MockSystem().plugins })).start();
  workers = [await start(), await start()];
  const ksql = `CREATE STREAM orders (id STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
    CREATE TABLE totals AS SELECT id, SUM(n) AS total FROM orders GROUP BY id;
    INSERT INTO orders VALUES ${[...'abcdefgh'].map((id) => `('${id}', 1)`).join()};`;
  expect(await post(workers[0]!.url, '/ksql', { ksql }, as('alice'))).toMatchObject({ status: 200 });
}, 60_000);

afterAll(async () => {
  ending.abort();
  await Promise.all(workers.map((worker) => worker[Symbol.asyncDispose]()));
  await running[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

it('acts as the caller, also through a broker', async () => {
  for (const url of [workers[0]!.url, broker]) {
    const codeOf = async (path: string, body: object, options: object) =>
      JSON.parse((await post(url, path, body, options)).text).error_code;
    expect(await codeOf('/ksql', { ksql: 'SHOW STREAMS;' }, { ca })).toBe(40100);
    expect(await codeOf('/query-stream', { sql: "SELECT * FROM totals WHERE id = 'a';" }, as('bob'))).toBe(40301);
    expect(await codeOf('/inserts-stream', { target: 'orders' }, as('bob'))).toBe(40301);
    expect(await codeOf('/ksql', { ksql: "CREATE SOURCE CONNECTOR c WITH ('connector.class'='mock-source');" }, as('bob'))).toBe(40300);
    expect(JSON.parse((await ask(url, 'GET /ksql/catalog', as('bob'))).text)).toMatchObject({ sources: [], queries: [], topics: [] });
    expect(JSON.parse((await ask(url, 'GET /ksql/catalog', as('alice'))).text).topics).toEqual(['TOTALS', 'orders']);
    const protocols = [
      'flotilla',
      `flotilla.authorization.${Buffer.from(basic('alice', 'alice-password').authorization).toString('base64url')}`,
    ];
    expect(await messagesOf(url, 'SELECT 1;', { ca }, protocols)).toMatchObject([[{}], { row: { columns: [1] } }, 1000]);
    await expect(messagesOf(url, 'SELECT 1;', { ca })).rejects.toThrow('401');
  }
});

it("workers trust the cluster's authority when they ask each other for state", async () => {
  const hasTask = async ({ url }: Worker) => /flotilla_sql_query_tasks\S+ [1-9]\n/.test((await ask(url, 'GET /metrics', as('alice'))).text);
  await until(async () => (await Promise.all(workers.map(hasTask))).every(Boolean));
  const sql = `SELECT total FROM totals WHERE id IN (${[...'abcdefgh'].map((id) => `'${id}'`).join()});`;
  for (const { url } of workers)
    await expect.poll(async () => (await post(url, '/query-stream', { sql }, as('alice'))).text).toContain('[1]\n'.repeat(8));
});

it('only those who may close a query can do so through another worker', async () => {
  const [one, other] = workers.map(({ url }) => url) as [string, string];
  const { queryId, ended } = await follow(one, { sql: 'SELECT * FROM orders EMIT CHANGES;' }, as('alice'));
  expect(await post(other, '/close-query', { queryId }, as('bob'))).toMatchObject({
    status: 403,
    text: expect.stringContaining('User:bob'),
  });
  expect((await post(other, '/close-query', { queryId }, as('alice'))).status).toBe(200);
  expect(await ended).not.toContain('error');
});

it('an administrator gives a query a new owner through a broker', async () => {
  const put = (user: string) => ask(broker, 'PUT /ksql/queries/CTAS_TOTALS_0/owner', { ...as(user), body: { owner: 'worker' } });
  expect((await put('bob')).status).toBe(403);
  expect(JSON.parse((await put('alice')).text)).toEqual({ id: 'CTAS_TOTALS_0', owner: 'User:worker' });
});

it('warnings come as a trailer too, also through a broker', async () => {
  const session = connect(broker, { ca });
  const stream = session.request({ ':method': 'POST', ':path': '/query-stream', ...basic('alice', 'alice-password') });
  stream.end(JSON.stringify({ sql: "SELECT '1'::json FROM orders EMIT CHANGES LIMIT 1;" })).resume();
  const [trailers] = await once(stream, 'trailers');
  session.close();
  expect(JSON.parse(trailers['flotilla-warnings'])).toMatchObject([{ kind: 'ambiguous' }]);
});
