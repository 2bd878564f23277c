/** ksqlDB's clients from npm and PyPI, at a broker's address. Maven Central does not have its Java client. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startWebCluster, type WebCluster } from '../../http/web-cluster.ts';
import { until } from '../../processes.ts';
import { ask, openWorker, type Worker } from '../../worker/http/rig.ts';
import { cached } from '../cache.ts';
import { pythonEnvironment } from '../python/packages.ts';
import { Running } from '../running.ts';

let web: WebCluster;
let worker: Worker;

beforeAll(async () => {
  web = await startWebCluster({ settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'] });
  worker = await (await openWorker({ cluster: { bootstrap: web.bootstrap } })).start();
  await until(async () => (await ask(web.url, 'GET /healthcheck')).status === 200);
}, 60_000);

afterAll(async () => {
  await worker[Symbol.asyncDispose]();
  await web[Symbol.asyncDispose]();
});

it('ksqldb-client for Node', async () => {
  const directory = await cached('ksqldb-client-1.0.5', (unfinished) => ['npm', 'install', '--prefix', unfinished, 'ksqldb-client@1.0.5']);
  const Client = createRequire(join(directory, 'index.js'))('ksqldb-client');
  const client = new Client({ host: 'http://127.0.0.1', port: new URL(web.url).port });
  await client.connect();
  const create = "CREATE STREAM words (word STRING KEY, n INT) WITH (KAFKA_TOPIC='words', VALUE_FORMAT='JSON', PARTITIONS=1);";
  expect(await client.executeStatement(create)).toMatchObject({ status: 200 });
  const table = `CREATE TABLE \${name} AS SELECT word, SUM(n) AS total FROM words GROUP BY word;`;
  expect(await client.executeStatement(table, { sessionVariables: { name: 'sums' } })).toMatchObject({ status: 200 });
  for (const n of [1, 2, 3]) expect((await client.insertInto('words', { word: 'a', n })).data.rows).toEqual([{ status: 'ok', seq: 0 }]);
  await expect.poll(async () => (await client.query("SELECT * FROM sums WHERE word = 'a';")).data.rows).toEqual([{ WORD: 'a', TOTAL: 6 }]);

  const seen: { readonly rows?: unknown[]; readonly metadata: { readonly queryId: string } }[] = [];
  const pushing = client.streamQuery("SET 'auto.offset.reset'='earliest'; SELECT n FROM words EMIT CHANGES;", (each: never) =>
    seen.push(each),
  );
  await expect.poll(() => seen.flatMap(({ rows = [] }) => rows)).toEqual([{ N: 1 }, { N: 2 }, { N: 3 }]);
  expect(await client.terminatePushQuery(seen[0]?.metadata.queryId)).toMatchObject({ status: 200 });
  expect(await pushing).toMatchObject({ status: 200, error: undefined });

  expect(await client.listStreams()).toMatchObject([{ name: 'WORDS', valueFormat: 'JSON' }]);
  expect(await client.listTables()).toMatchObject([{ name: 'SUMS', isWindowed: false }]);
  expect(await client.listTopics()).toContainEqual({ name: 'words', replicaInfo: [1] });
  expect(await client.listQueries()).toMatchObject([{ id: 'CTAS_SUMS_0', sinks: ['SUMS'] }]);
  expect(await client.describeSource('words')).toMatchObject({ fields: [{ name: 'WORD', type: 'KEY' }, { schema: { type: 'INTEGER' } }] });
  expect(await client.query('SELECT * FROM nothing;')).toMatchObject({ status: 400, error: { error_code: 40001 } });

  await client.executeStatement('PAUSE CTAS_SUMS_0;');
  expect(await client.query('SELECT word FROM sums;')).toMatchObject({
    error: undefined,
    data: { metadata: { warnings: [{ kind: 'stopped' }] }, rows: [{ WORD: 'a' }] },
  });
  const failing = "SET 'flotilla.sql.on.error'='skip'; SELECT n / 0 AS x FROM words EMIT CHANGES LIMIT 1;";
  expect(await client.query(failing)).toMatchObject({ error: undefined, data: { rows: [{ X: null }] } });
  await client.disconnect();
});

it('ksql-python-ng', async () => {
  const env = await pythonEnvironment(join(import.meta.dirname, 'requirements.txt'));
  const variables = Object.entries(env).map((each) => each.join('='));
  const { code, out, err } = await new Running('env', [...variables, 'python3', join(import.meta.dirname, 'with_python.py'), web.url])
    .finished;
  expect(code, err).toBe(0);
  const rows = ['a 9007199254740993', 'b 2'];
  expect(JSON.parse(out)).toMatchObject({
    acks: [{ seq: 0 }, { status: 'ok', seq: 1 }],
    pull: rows,
    push: rows,
    error: expect.stringContaining('Did you mean VISITS?'),
    warned: new Array(2).fill(['a None', 'b None']),
    warnedItems: [{ header: {}, warnings: [{ kind: 'unknown-field' }] }, { row: {} }, { row: {} }, { finalMessage: 'Query Completed' }],
    items: [{ header: { schema: '`PAGE` STRING' } }, { row: { columns: ['a'] } }, { finalMessage: 'Limit Reached' }],
  });
});
