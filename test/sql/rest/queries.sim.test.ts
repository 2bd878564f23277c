/** The calls that stream: queries and inserts. */
import { expect, it } from 'vitest';
import { DELIMITED_TYPE, KSQL_TYPE, PROTOBUF_TYPE } from '../../../src/contracts/sql-http.ts';
import { MAX_WAITING_ROWS } from '../../../src/sql/rest/inserts.ts';
import { EARLIEST, ORDERS, SKIPPING, sleep, textOf, withSite } from './site.ts';

const ROWS = "INSERT INTO orders VALUES ('a', 9007199254740993, 12345678901234567890.10), ('b', NULL, NULL);";
const FIRST = '["a",9007199254740993,12345678901234567890.10]';
const SECOND = '["b",null,null]';
const HEADER = '{"queryId":"ID","columnNames":["ID","N","PRICE"],"columnTypes":["STRING","BIGINT","DECIMAL(22, 2)"]}';
const USERS = "CREATE TABLE users (id STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=1);";
const OURS = { 'flotilla.sql.details': true, 'flotilla.sql.tombstones': 'true' };
const withoutId = (text: string) => text.replace(/(?<="queryId":")\w+/, 'ID');
const linesIn = (text: string) => text.trimEnd().split('\n');

it('sends rows in each form, with all their digits', () =>
  withSite(async (site) => {
    await site.ksql(ORDERS + ROWS);
    const pull = 'SELECT * FROM orders;';
    const push = "SET 'auto.offset.reset'='earliest'; SELECT * FROM orders EMIT CHANGES LIMIT 2;";
    const items =
      `[{"header":{"queryId":"ID","schema":"\`ID\` STRING, \`N\` BIGINT, \`PRICE\` DECIMAL(22, 2)"}},\n` +
      `{"row":{"columns":${FIRST}}},\n{"row":{"columns":${SECOND}}}`;
    const cases = [
      ['/query-stream', '*/*', pull, DELIMITED_TYPE, `${HEADER}\n${FIRST}\n${SECOND}\n`],
      ['/query-stream', '', push, DELIMITED_TYPE, `${HEADER}\n${FIRST}\n${SECOND}\n`],
      ['/query-stream', 'application/json', push, 'application/json', `[${HEADER},${FIRST},${SECOND}]`],
      ['/query-stream', KSQL_TYPE, pull, KSQL_TYPE, `${items},\n{"finalMessage":"Query Completed"}]`],
      ['/query', 'application/json', pull, 'application/json', `${items},\n{"finalMessage":"Query Completed"}]`],
      ['/query', '', 'SELECT * FROM orders LIMIT 2;', KSQL_TYPE, `${items},\n{"finalMessage":"Limit Reached"}]`],
      ['/query', '', push, KSQL_TYPE, `${items},\n{"finalMessage":"Limit Reached"}]`],
    ] as const;
    for (const [path, accept, sql, type, text] of cases) {
      const got = await site.call(`POST ${path}`, { sql }, { accept });
      expect([got.status, got.type, withoutId(got.text)]).toEqual([200, type, text]);
    }
    expect(typeof (await site.open('POST /query-stream', { sql: pull })).body).toBe('string');
    const messages = linesIn((await site.call(`GET /ws/query?request=${encodeURIComponent(JSON.stringify({ ksql: push }))}`)).text);
    expect(messages).toEqual([expect.stringMatching(/^\[\{"name":"ID","schema"/), `{"row":{"columns":${FIRST}}}`, expect.any(String)]);
    expect((await site.call('POST /query', { ksql: "SELECT 'a' AS s, 3 AS n;" }, { accept: PROTOBUF_TYPE })).json()).toMatchObject([
      { header: { protoSchema: expect.stringContaining('string S = 1;') } },
      { row: { protobufBytes: Buffer.from([0x0a, 1, 0x61, 0x10, 3]).toString('base64') } },
    ]);
    const times = "SELECT CAST('2026-03-01T03:04:05' AS TIMESTAMP), TO_BYTES('a', 'utf8'), STRUCT(a := ARRAY[CAST(1 AS DOUBLE)]);";
    expect(linesIn((await site.call('POST /query-stream', { sql: times })).text)[1]).toBe('["2026-03-01T03:04:05.000","YQ==",{"A":[1.0]}]');
  }));

it('PRINT sends lines of text', () =>
  withSite(async (site) => {
    await site.parts.client.admin.createTopic({ name: 'notes', partitions: 1 });
    await site.parts.client.producer().send('notes', { value: 'one\ntwo', timestamp: 1_500 });
    const sql = 'PRINT notes FROM BEGINNING LIMIT 1;';
    const line = 'rowtime: 1970/01/01 00:00:01.500 Z, key: <null>, value: one\\ntwo, partition: 0\n';
    expect((await site.call('POST /query-stream', { sql })).text).toBe(line);
    expect((await site.call('POST /query', { sql })).text.replace(/^Key format: .*\nValue format: .*\n/, '')).toBe(line);
    expect((await site.call('POST /query-stream', { sql }, { accept: 'application/json' })).status).toBe(406);
  }));

it('shows tombstones, keys and failed rows to those who ask', () =>
  withSite(async (site, cluster) => {
    await site.ksql(USERS);
    const sql = 'SELECT id, 10 / n AS x FROM users EMIT CHANGES;';
    const properties = { ...OURS, ...SKIPPING };
    const plain = await site.follow('POST /query-stream', { sql, properties: SKIPPING });
    const ours = await site.follow('POST /query-stream', { sql, properties });
    const old = await site.follow('POST /query', { sql, properties: SKIPPING });
    await site.ksql("INSERT INTO users VALUES ('a', 0);");
    await cluster.until(() => ours.text.includes('"failedRows":1'));
    expect((await site.call('POST /query', { sql: 'SELECT * FROM users;' })).text).toContain('"schema":"`ID` STRING KEY, `N` INTEGER"');
    await site.ksql('DELETE FROM users;');
    await cluster.until(() => old.text.includes('{"row":{"columns":["a",null],"tombstone":true}},\n') && ours.text.includes('tombstone'));
    await sleep(200_000);
    expect(await site.call('POST /close-query', { queryId: plain.id() })).toMatchObject({ status: 200, text: '' });
    expect(await site.ksql(`SHOW QUERIES; EXPLAIN ${old.id()}; TERMINATE ${ours.id()}; TERMINATE ${old.id()};`)).toMatchObject([
      { queries: [{ id: ours.id(), queryType: 'PUSH', queryString: sql }, {}] },
      { queryDescription: { statementText: sql } },
      { commandStatus: { status: 'SUCCESS' } },
      {},
    ]);
    await Promise.all([plain.ended, ours.ended, old.ended]);
    expect(plain.text.split('\n').slice(1)).toEqual(['["a",null]', '']);
    const [header, ...lines] = linesIn(ours.text).map((line) => JSON.parse(line));
    expect(header).toMatchObject({ keyColumns: ['ID'], isTable: true, isPush: true });
    expect(lines.filter((line) => !('failedRows' in line))).toEqual([['a', null], { tombstone: ['a', null] }]);
    expect(lines.length).toBeGreaterThan(10);
    expect([old.text.includes('\n\n\n'), JSON.parse(old.text).at(-1)]).toEqual([true, { finalMessage: 'Query Completed' }]);
    const pull = await site.call('POST /query-stream', { sql: 'SELECT 1 / 0;', properties }, { accept: 'application/json' });
    expect(pull.json()).toMatchObject([{ isPush: false }, [null], { failedRows: 1, firstFailure: expect.stringContaining('zero') }]);
  }));

it('a query releases its slot when its client disconnects, and says why it has failed', () =>
  withSite(
    async (site, cluster) => {
      await site.ksql(ORDERS + ROWS);
      const { engine } = site.parts;
      const body = { sql: 'SELECT * FROM orders EMIT CHANGES;', properties: EARLIEST };
      const gone = new AbortController();
      await site.open('POST /query-stream', body, { signal: gone.signal });
      expect((await site.call('POST /query-stream', body)).json()).toMatchObject({ error_code: 42900, code: 'THROTTLING_QUOTA_EXCEEDED' });
      gone.abort();
      for await (const _ of (await site.open('POST /query-stream', body)).body) break;
      await cluster.until(() => engine.metrics.open.push === 0);
      const last = await site.follow('POST /query', body);
      await engine.close();
      await last.ended;
      expect(JSON.parse(last.text).at(-1)).toMatchObject({ errorMessage: { error_code: 50300, code: 'CLOSED' } });
    },
    { openQueries: 1 },
  ));

it('inserts rows in their order, and ends at the first wrong one', () =>
  withSite(async (site) => {
    await site.ksql(ORDERS + USERS);
    const insert = async (target: string, rows: string[], accept = '') =>
      (await site.call('POST /inserts-stream', [JSON.stringify({ target }), ...rows].join('\r\n'), { accept })).text;
    const good = ['{"id": "a", "N": 9007199254740993, "`PRICE`": 12345678901234567890.1}', '', '{"id": "b", "rowtime": 5}'];
    expect(await insert('orders', good)).toBe('{"status":"ok","seq":0}\n{"status":"ok","seq":1}\n');
    expect(await insert('`ORDERS`', [], 'application/json')).toBe('[]');
    const wrong = [
      ['orders', '{"prize": 1}', 'Did you mean PRICE?'],
      ['orders', '{"n": 1.5}', 'N: '],
      ['orders', '{"rowtime": -1}', 'ROWTIME'],
      ['orders', '[', 'The row is not JSON'],
      ['users', '{"n": 1}', 'key column ID'],
    ] as const;
    for (const [target, row, message] of wrong)
      expect(JSON.parse(await insert(target, [row, '{"id": "c"}'], 'application/json'))).toMatchObject([
        { status: 'error', seq: 0, error_code: 40000, message: expect.stringContaining(message) },
      ]);
    const select = async (sql: string) => linesIn((await site.call('POST /query-stream', { sql })).text).slice(1);
    expect([await select('SELECT * FROM orders;'), await select('SELECT id FROM orders WHERE ROWTIME = 5;')]).toEqual([
      [FIRST, SECOND],
      ['["b"]'],
    ]);
  }));

it('reads no more rows while the client reads no acknowledgements', () =>
  withSite(async (site) => {
    await site.ksql(ORDERS);
    let sent = 0;
    async function* lines() {
      yield ['{"target": "orders"}'];
      for (; sent < MAX_WAITING_ROWS + 1_000; sent += 100) yield new Array(100).fill('{"n": 1}');
    }
    const answered = await site.open('POST /inserts-stream', '', { lines });
    await sleep(10_000);
    expect(sent).toBe(MAX_WAITING_ROWS);
    const acks = linesIn(await textOf(answered));
    expect([acks.length, acks.every((ack, seq) => ack === `{"status":"ok","seq":${seq}}`)]).toEqual([MAX_WAITING_ROWS + 1_000, true]);
  }));
