/** SQL over HTTP with real processes: `flotilla dev`, its worker, and a second worker. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect as connectHttp2, constants } from 'node:http2';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts, TemporaryDirectory, until } from '../../processes.ts';
import { ask } from '../../worker/http/rig.ts';
import { writeFiles } from '../../worker/parts.ts';
import { put, Running } from '../../worker/processes.ts';
import { follow, messagesOf, post } from './calls.ts';

const FUNCTIONS = `import { Decimal, defineFunction } from 'flotilla/sql';
import { CENTS } from './scale.ts';
const run = (n: bigint) => new Decimal(n, CENTS);
export const euros = defineFunction({ name: 'euros', doc: '', signature: '(BIGINT) => DECIMAL(20, 2)', run });`;
const SETTINGS = ['--set=flotilla.sql.functions=own/euros.ts'];
const PUSH = { sql: 'SELECT id FROM orders EMIT CHANGES;' };

const directory = new TemporaryDirectory();
let dev: Running;
let second: Running;
let broker: string;
let worker: string;

const openPushes = async () => /open_queries\{kind="push"\} (\d+)/.exec((await ask(worker, 'GET /metrics')).text)?.[1];

beforeAll(async () => {
  const port = await freePorts(1);
  const cwd = directory.path;
  broker = `http://127.0.0.1:${port}`;
  writeFiles(cwd, { 'own/euros.ts': FUNCTIONS, 'own/scale.ts': 'export const CENTS = 2;' });
  dev = new Running(['dev', '--brokers=1', `--port=${port}`, '--data=data', ...SETTINGS], { cwd });
  await dev.says(/^ready /m);
  expect((await ask(broker, 'GET /info', { headers: { 'flotilla-passive': '1' } })).text).toMatch(/"error_code":50300.*`flotilla worker`/);
  const ksql = `CREATE STREAM orders (id STRING KEY, n BIGINT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
    CREATE TABLE totals AS SELECT id, EUROS(SUM(n)) AS total FROM orders GROUP BY id;`;
  const created = await post(broker, '/ksql', { ksql });
  expect(created, created.text).toMatchObject({ status: 200 });
  // It has the same file roots as dev's worker, because the broker may pass a call to either.
  const keys = ['listeners=http://127.0.0.1:0', 'flotilla.sql.state.dir=data/sql-state', 'flotilla.connect.file.roots=.'];
  const own = keys.map((each) => `--set=${each}`);
  second = new Running(['worker', `--bootstrap=127.0.0.1:${port}`, ...own, ...SETTINGS], { cwd });
  worker = await second.ready();
}, 120_000);

afterAll(async () => {
  await second?.end('SIGTERM');
  await dev?.end('SIGINT');
  directory[Symbol.dispose]();
});

it('a worker joins the persistent queries without a call, in a folder of its own, and any address answers a pull query', async () => {
  expect(await second.says(/"directory":"([^"]+)"/)).toMatch(/worker-2.queries$/);
  const ids = [...'abcdefgh'];
  await post(broker, '/ksql', { ksql: `INSERT INTO orders VALUES ${ids.map((id) => `('${id}', 9007199254740993)`).join()};` });
  await until(async () => (await ask(worker, 'GET /metrics')).text.includes('flotilla_sql_query_tasks{query="CTAS_TOTALS_0"} 1\n'));
  expect((await ask(worker, 'GET /metrics')).text).toContain('flotilla_sql_open_queries{kind="finite"} 0\n');
  for (const url of [broker, worker])
    for (const id of ids)
      await expect
        .poll(async () => (await post(url, '/query-stream', { sql: `SELECT total FROM totals WHERE id = '${id}';` })).text)
        .toContain('\n[90071992547409.93]\n');
  const agent = new Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  for (const id of ids) {
    const { headers } = await post(worker, '/query-stream', { sql: `SELECT * FROM totals WHERE id = '${id}';` }, { agent });
    expect(headers['connection']).toBe('keep-alive');
  }
  expect((await ask(worker, 'GET /ksql/state/other')).status).toBe(503);
  expect((await ask(broker, 'GET /ksql/state/other')).status).toBe(404);
});

it('acknowledges each row before the request ends, by both versions of HTTP', async () => {
  for (const url of [broker, worker]) {
    const session = connectHttp2(url);
    onTestFinished(() => session.destroy());
    const stream = session.request({ ':method': 'POST', ':path': '/inserts-stream' });
    const old = request(`${url}/inserts-stream`, { method: 'POST', agent: false });
    for (const each of [stream, old]) each.write('{"target": "orders"}\n');
    const [response] = (await once(old, 'response')) as [IncomingMessage];
    for (const [out, acks] of [
      [stream, stream],
      [old, response],
    ] as const) {
      const chunks = acks[Symbol.asyncIterator]();
      for (const seq of [0, 1]) {
        out.write('{"id": "x", "n": 1}\n');
        expect(String((await chunks.next()).value)).toBe(`{"status":"ok","seq":${seq}}\n`);
      }
      out.write('{"id": "x", "m": 1}\n');
      expect(JSON.parse((await chunks.next()).value)).toMatchObject({ status: 'error', seq: 2 });
      if (out === old) out.end();
      expect((await chunks.next()).done).toBe(true);
    }
  }
});

it('gives each line a frame of HTTP/2, and a reader that has stopped holds up no other', async () => {
  const sql = 'SELECT EXPLODE(GENERATE_SERIES(1, 50000)), LPAD(id, 200, id) FROM orders EMIT CHANGES;';
  for (const url of [broker, worker]) {
    const session = connectHttp2(url);
    onTestFinished(() => session.destroy());
    const query = (body: object) => session.request({ ':method': 'POST', ':path': '/query-stream' }).end(JSON.stringify(body));
    const stopped = query({ sql, properties: { 'auto.offset.reset': 'earliest' } });
    await until(() => stopped.readableLength >= constants.DEFAULT_SETTINGS_INITIAL_WINDOW_SIZE);
    const frames: unknown[] = [];
    const read = query({ sql: 'SELECT id FROM orders LIMIT 5;' }).on('data', (frame) => frames.push(JSON.parse(frame)));
    await once(read, 'end');
    expect(frames).toHaveLength(6);
    stopped.close();
  }
  await expect.poll(openPushes).toBe('0');
});

it('a push query ends with its connection, and can be closed through any address', async () => {
  const other = /"url":"([^"]+)"/.exec(readFileSync(directory.join('data/worker.log'), 'utf8'))?.[1] as string;
  for (const [opening, closing] of [
    [worker, other],
    [worker, broker],
    [other, broker],
    [broker, worker],
  ] as const) {
    const { queryId, ended } = await follow(opening, PUSH);
    expect(await post(closing, '/close-query', { queryId })).toMatchObject({ status: 200, text: '' });
    await ended;
    expect((await post(closing, '/close-query', { queryId })).status).toBe(400);
  }
  for (const url of [worker, broker]) {
    const { queryId, leave } = await follow(url, PUSH);
    leave();
    await expect.poll(async () => (await post(url, '/ksql', { ksql: 'SHOW QUERIES;' })).text).not.toContain(queryId);
  }
});

it('sends rows and refusals on a WebSocket, and refuses pages of other origins', async () => {
  for (const url of [broker, worker]) {
    const row = { row: { columns: ['a'] } };
    expect(await messagesOf(url, "SELECT id FROM totals WHERE id = 'a';")).toMatchObject([[{ name: 'ID' }], row, 1000]);
    expect(await messagesOf(url, 'SELECT nothing;')).toMatchObject([{ error_code: 40001 }, 1011]);
    await expect(messagesOf(url, 'SELECT 1;', { origin: 'https://other.example' })).rejects.toThrow('403');
    expect((await ask(url, 'GET /ws/query')).status).toBe(426);
    const foreign = await post(url, '/ksql', { ksql: 'DROP TABLE totals;' }, { headers: { origin: 'https://other.example' } });
    expect(foreign.text).toContain('"error_code":40300');
  }
});

it("connectors cannot touch SQL's state or its functions, and functions come from no file that they can write", async () => {
  for (const file of ['own/scale.ts', 'data/sql-state/x']) {
    for (const url of [broker, worker]) {
      const refused = await put(url, 'out', { 'connector.class': 'FileStreamSink', file, topics: 'orders' });
      expect(await refused.text()).toContain('belongs to Flotilla itself');
    }
  }
  writeFiles(directory.path, { 'euros.ts': FUNCTIONS, 'scale.ts': 'export const CENTS = 2;' });
  const argv = [
    'worker',
    `--bootstrap=${new URL(broker).host}`,
    '--set=flotilla.sql.functions=euros.ts',
    '--set=flotilla.connect.file.roots=.',
  ];
  const open = new Running(argv, { cwd: directory.path });
  expect([await open.exitCode, open.said]).toEqual([1, expect.stringMatching(/Connectors may write to \S+scale\.ts/)]);
  expect(existsSync(directory.join('data/sql-state/x'))).toBe(false);
});

it('`flotilla dev` starts its worker at once if the kept data has a persistent query, and again for a call that follows its death', async () => {
  const { ended } = await follow(worker, PUSH);
  expect(await second.end('SIGTERM')).toBe(0);
  expect(await ended).toContain('"error_code":50300');
  expect(await dev.end('SIGINT')).toBe(0);
  dev = new Running(['dev', '--brokers=1', `--port=${new URL(broker).port}`, '--data=data', ...SETTINGS], { cwd: directory.path });
  process.kill(Number(await dev.says(/worker started \(pid (\d+)/)), 'SIGKILL');
  await dev.says(/worker failed/);
  expect((await ask(broker, 'GET /info')).status).toBe(200);
});
