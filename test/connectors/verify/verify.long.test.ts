/** `flotilla connect verify` with real databases and a real Iceberg catalog. The oracle is the list of differences that the test plants. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { CONNECT_CALL_MS } from '../../../src/contracts/connect-http.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { startIceberg } from '../iceberg/server.ts';
import { uriOf, withMongodb } from '../mongodb/server.ts';
import { BINLOG, LOGIN, startMysql } from '../mysql/server.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { withServer } from '../with-server.ts';
import { linesOf, startScene } from './scene.ts';

const ROWS = 500;

const mongodb = withMongodb();
const systems = withServer(async (opened) => {
  const postgresql = opened.use(await PostgresqlServer.start());
  await postgresql.query('CREATE DATABASE copies');
  const copies = opened.adopt(await postgresql.connect('copies'), (client) => client.end());
  const mysql = await startMysql(opened, 'MySQL', BINLOG.MySQL);
  return { postgresql, copies, mysql, iceberg: await startIceberg(opened), ...(await startScene(opened)) };
});

const NULLS = { 'key.converter.replace.null.with.default': 'false', 'value.converter.replace.null.with.default': 'false' };
const JDBC = {
  'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
  'insert.mode': 'upsert',
  'primary.key.mode': 'record_key',
  'delete.enabled': 'true',
  'schema.evolution': 'basic',
};

function mysqlSource(prefix: string, database: string, more = {}) {
  return {
    'connector.class': 'io.debezium.connector.mysql.MySqlConnector',
    'database.hostname': '127.0.0.1',
    'database.port': String(systems().mysql.port),
    'database.user': LOGIN.user,
    'database.password': LOGIN.password,
    'database.include.list': database,
    'topic.prefix': prefix,
    ...NULLS,
    ...more,
  };
}

function postgresqlSource(prefix: string, table: string, more = {}) {
  const { host, port, user, password } = systems().postgresql;
  return {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'database.hostname': host,
    'database.port': String(port),
    'database.user': user,
    'database.password': password,
    'database.dbname': 'postgres',
    'table.include.list': table,
    'slot.name': prefix,
    'publication.name': prefix,
    'topic.prefix': prefix,
    'status.update.interval.ms': '500',
    ...NULLS,
    ...more,
  };
}

function postgresqlSink(topic: string, table: string, more = {}) {
  const { host, port, user, password } = systems().postgresql;
  const login = {
    'connection.url': `jdbc:postgresql://${host}:${port}/copies`,
    'connection.username': user,
    'connection.password': password,
  };
  return { ...JDBC, ...login, ...NULLS, topics: topic, 'collection.name.format': table, ...more };
}

function mysqlSink(topic: string, database: string, more = {}) {
  const url = `jdbc:mysql://127.0.0.1:${systems().mysql.port}/${database}`;
  const login = { 'connection.url': url, 'connection.username': LOGIN.user, 'connection.password': LOGIN.password };
  return { ...JDBC, ...login, ...NULLS, topics: topic, 'collection.name.format': 'copy', ...more };
}

function icebergSink(topic: string, table: string, more = {}) {
  return {
    'connector.class': 'org.apache.iceberg.connect.IcebergSinkConnector',
    topics: topic,
    'iceberg.tables': table,
    'iceberg.tables.auto-create-enabled': 'true',
    'iceberg.tables.evolve-schema-enabled': 'true',
    'iceberg.control.commit.interval-ms': '500',
    ...systems().iceberg.config,
    ...more,
  };
}

/** Runs `work` while random rows of `orders` with ids above 10 are updated, deleted and inserted again. */
async function whileChanging<Result>(run: (sql: string) => Promise<unknown>, work: () => Promise<Result>): Promise<Result> {
  const random = new SeededRandom(1);
  let isDone = false;
  const change = async () => {
    for (; !isDone; await sleep(20)) {
      const id = 11 + random.below(ROWS - 10);
      const replace = `DELETE FROM orders WHERE id = ${id}; INSERT INTO orders VALUES (${id}, 1, 'again')`;
      await run(random.chance(0.3) ? replace : `UPDATE orders SET total = total + 1 WHERE id = ${id}`);
    }
  };
  const [result] = await Promise.all([work().finally(() => (isDone = true)), change()]);
  return result;
}

const certain = (lines: readonly string[]) => lines.filter((line) => !line.startsWith('changing '));
const ORDERS = `CREATE TABLE orders (id int PRIMARY KEY, total decimal(10, 2), note varchar(20));
  INSERT INTO orders VALUES ${Array.from({ length: ROWS }, (_, at) => `(${at + 1}, ${at}.5, 'row ${at}')`)};`;

describe('planted differences', () => {
  it('are found in Iceberg, while MySQL changes', async () => {
    const { mysql, configure, verify, run } = systems();
    const { name, session } = await mysql.newDatabase(ORDERS);
    const table = `${name}.orders`;
    await configure('shop', mysqlSource('shop', name));
    await configure('lake', icebergSink(`shop.${table}`, 'lake.orders'));
    const query = (sql: string) => session.query(sql);
    expect(await verify('shop', table, 'lake')).toMatchObject({ outcome: 'equal', source_rows: ROWS, copy_rows: ROWS });
    expect(certain(linesOf(await whileChanging(query, () => verify('shop', table, 'lake'))))).toEqual([]);

    // Another sink appends the row 4 a second time.
    await query('CREATE TABLE again LIKE orders; INSERT INTO again SELECT * FROM orders WHERE id = 4');
    const unwrap = { transforms: 'row', 'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState' };
    await configure(
      'twice',
      icebergSink(`shop.${name}.again`, 'lake.orders', { ...unwrap, 'iceberg.tables.upsert-mode-enabled': 'false' }),
    );
    await expect.poll(async () => (await run('offsets', 'twice', '--json')).out, { timeout: 60_000 }).toMatch(/"kafka_offset": ?[1-9]/);
    await query(`SET sql_log_bin = 0; INSERT INTO orders VALUES (0, 0, ''); DELETE FROM orders WHERE id = 2;
      UPDATE orders SET total = total + 0.01 WHERE id = 3; SET sql_log_bin = 1`);
    const planted = ['missing 0', 'extra 2', 'different 3: total', 'duplicate 4'];
    expect(certain(linesOf(await whileChanging(query, () => verify('shop', table, 'lake'))))).toEqual(planted);

    const { code, out, err } = await run('verify', 'shop', table);
    expect([code, err]).toEqual([1, expect.stringContaining(`flotilla connect resync shop ${table}`)]);
    expect(out).toMatch(/^lake.orders \(sink lake\) differs from .*1 missing, 1 extra, 1 different, 1 duplicate.*different +id=3 +total/s);
  });

  it('are found in a database, while PostgreSQL changes', async () => {
    const { postgresql, copies, configure, verify, run } = systems();
    await postgresql.query(ORDERS);
    await configure('pg', postgresqlSource('pg', 'public.orders'));
    await configure('reports', postgresqlSink('pg.public.orders', `\${source.table}`));
    const query = (sql: string) => postgresql.query(sql);
    expect(await verify('pg', 'public.orders', 'reports')).toMatchObject({ outcome: 'equal', copy: 'public.orders', copy_rows: ROWS });
    await copies.query(`DELETE FROM orders WHERE id = 1; INSERT INTO orders VALUES (0, 0, '');
      UPDATE orders SET note = upper(note) WHERE id = 3`);
    const report = await whileChanging(query, () => verify('pg', 'PUBLIC.orders', 'reports'));
    expect(certain(linesOf(report))).toEqual(['missing 1', 'extra 0', 'different 3: note']);

    const { err } = await run('verify', 'pg', 'public.orders');
    const [, advice = ''] = /`flotilla connect (resync .*)`/.exec(err) ?? [];
    expect((await run(...advice.split(' '), '--wait')).code).toBe(0);
    expect(await verify('pg', 'public.orders', 'reports')).toMatchObject({ outcome: 'equal' });
    await query("TRUNCATE orders; INSERT INTO orders VALUES (1, 1, 'new')");
    await expect
      .poll(() => verify('pg', 'public.orders', 'reports'), { timeout: 120_000 })
      .toMatchObject({ outcome: 'equal', copy_rows: 1 });
    expect((await run('verify', 'pg', 'orders')).err).toContain('Did you mean public.orders?');
  });

  it("are found in the copy of MongoDB's documents", async () => {
    const { configure, verify } = systems();
    const database = mongodb.newDatabase();
    const table = `${database.databaseName}.people`;
    const people = database.collection<{ _id: number; [field: string]: unknown }>('people');
    const more = { born: new Date(-1), tags: ['a', 'b'], home: { city: 'Łódź', floor: 2 } };
    await people.insertMany([
      { _id: 1, name: 'a' },
      { _id: 2, name: 'b', ...more },
      { _id: 3, name: null },
    ]);
    await configure('mongo', {
      'connector.class': 'io.debezium.connector.mongodb.MongoDbConnector',
      'mongodb.connection.string': uriOf(mongodb.port()),
      'topic.prefix': 'mongo',
      'skipped.operations': 'u,d',
    });
    const unwrap = { transforms: 'doc', 'transforms.doc.type': 'io.debezium.connector.mongodb.transforms.ExtractNewDocumentState' };
    await configure('people', icebergSink(`mongo.${table}`, 'lake.people', { ...unwrap, 'iceberg.tables.upsert-mode-enabled': 'true' }));
    const first = await verify('mongo', table, 'people');
    expect([first.outcome, first.source_rows, linesOf(first)]).toEqual(['equal', 3, []]);
    await people.updateOne({ _id: 2 }, { $set: { 'home.floor': 3 }, $unset: { name: '' } });
    await people.deleteOne({ _id: 3 });
    expect(linesOf(await verify('mongo', table, 'people'))).toEqual(['extra 3', 'different 2: name,home']);
  });
});

describe('values', () => {
  it('of MySQL equal their copies in all sinks, from the snapshot and from the binlog', async () => {
    const { mysql, configure, verify } = systems();
    const values = `true, -128, 18446744073709551615, 12345678901234567890.123456789, 0.1, 1e-300, b'1', b'100000001', 2024, '9999-12-31',
      '12:34:56.789012', '1000-01-01 00:00:00.000001', '2038-01-19 03:14:07.999', 'a ', 'é😀', x'00ff', 'b', 'a,b', '{"b": [1.50, null], "a": "x"}',
      POINT(1, 2), NULL`;
    const { name, session } = await mysql.newDatabase(`SET NAMES utf8mb4; CREATE TABLE t (day date, code varchar(9), flag boolean,
      tiny tinyint, big bigint unsigned, exact decimal(29, 9), single float, twice double, one bit(1), nine bit(9), y year, d date,
      clock time(6), local datetime(6), instant timestamp(3) NULL, fixed char(4), words text, bytes blob, choice enum('a', 'b'),
      choices set('a', 'b'), doc json, place point, unset int DEFAULT 7, secret text, PRIMARY KEY (day, code));
      INSERT INTO t VALUES ('2024-02-29', 'old', ${values}, 'x'); INSERT INTO t (day, code) VALUES ('1969-12-31', 'nulls')`);
    const topic = `types.${name}.t`;
    const exact = { 'bigint.unsigned.handling.mode': 'precise', 'column.exclude.list': '.*secret' };
    await configure('types', mysqlSource('types', name, exact));
    await configure('types-lake', icebergSink(topic, 'lake.types'));
    await configure('types-pg', postgresqlSink(topic, 'types', { 'use.time.zone': 'Asia/Kolkata' }));
    await configure('types-my', mysqlSink(topic, (await mysql.newDatabase()).name, { 'use.time.zone': 'Europe/Berlin' }));
    expect(linesOf(await verify('types', `${name}.t`, 'types-lake'))).toEqual([]);
    await session.query(`INSERT INTO t VALUES ('2024-02-29', 'new', ${values}, 'x')`);
    for (const sink of ['types-lake', 'types-pg', 'types-my']) {
      const report = await verify('types', `${name}.t`, sink);
      expect([sink, report.outcome, report.copy_rows, report.columns.length, linesOf(report)]).toEqual([sink, 'equal', 3, 23, []]);
    }
  });

  it('of PostgreSQL equal their copies, unless the copy has a type that cannot be compared', async () => {
    const { postgresql, configure, verify } = systems();
    const values = `true, 9223372036854775807, 1.10, 1e-20, 'NaN', 0.1, 12.34, 'a', '\\x00ff', '0001-01-01 BC', '23:59:59.5', '01:00:00+02', 'infinity',
      '2024-03-31 02:30:00.000001+02', '1 year 2 days -00:00:01.5', '{"b": 1, "a": [true]}', '{1,NULL}', '{"a,b","é"}', '{2024-01-01}', B'0101',
      '10.0.0.0/8', '[1,5)'`;
    await postgresql.query(`CREATE TABLE wide (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), flag bool, big int8, exact numeric(5, 2), free numeric,
      twice float8, single float4, cash money, fixed char(3), bytes bytea, d date, clock time, zoned timetz, local timestamp, instant timestamptz,
      span interval, doc jsonb, numbers int[], words text[], days date[], bits bit(4), net cidr, part int4range);
      INSERT INTO wide VALUES (DEFAULT, ${values}); INSERT INTO wide DEFAULT VALUES`);
    await configure('wide', postgresqlSource('wide', 'public.wide'));
    await configure('wide-lake', icebergSink('wide.public.wide', 'lake.wide'));
    await configure('wide-pg', postgresqlSink('wide.public.wide', 'wide'));
    expect(linesOf(await verify('wide', 'public.wide', 'wide-lake'))).toEqual([]);
    await postgresql.query(`INSERT INTO wide VALUES (DEFAULT, ${values})`);
    for (const sink of ['wide-lake', 'wide-pg']) {
      const report = await verify('wide', 'public.wide', sink);
      expect([sink, report.outcome, report.copy_rows, linesOf(report)]).toEqual([sink, 'equal', 3, []]);
    }
    await systems().copies.query('ALTER TABLE wide ALTER part TYPE point USING NULL');
    const report = await verify('wide', 'public.wide', 'wide-pg');
    expect([report.outcome, linesOf(report)]).toEqual(['incomplete', [expect.stringContaining('The column part was not compared')]]);
  });

  it.for(['bytes', 'hex', 'base64-url-safe'])(
    'such as shapes, vectors and bytes in the mode %s are computed by their databases',
    async (mode) => {
      const { mysql, postgresql, configure, verify } = systems();
      const id = mode.replaceAll('-', '_');
      const { name } =
        await mysql.newDatabase(`CREATE TABLE t (id int PRIMARY KEY, place point, road linestring, near vector(2), bytes blob);
      INSERT INTO t (id) VALUES (1); INSERT INTO t VALUES (2, ST_GeomFromText('POINT(50.1 1e-7)', 4326), ST_GeomFromText('LINESTRING(0 0, 1 2)'),
        STRING_TO_VECTOR('[0.1234567, -2]'), REPEAT(x'fbff00', 40))`);
      await postgresql.query(`CREATE TABLE ${id} (id int PRIMARY KEY, p point, c circle, l line, s lseg, h path, g polygon, b box, ps point[], bytes bytea);
      INSERT INTO ${id} (id) VALUES (1); INSERT INTO ${id} VALUES (2, '(0.1,-2e300)', '<(1,2),3>', '{1,2,3}', '(1,2),(3,4)', '((1,2),(3,4))',
        '(1,2),(3,4),(5,7)', '(1,2),(3,4)', '{"(1,2)",NULL}', decode(repeat('fbff00', 40), 'hex'))`);
      const sources = [
        [`my_${id}`, `${name}.t`, mysqlSource(`my_${id}`, name)],
        [`pg_${id}`, `public.${id}`, postgresqlSource(`pg_${id}`, `public.${id}`)],
      ] as const;
      for (const [source, table, config] of sources) {
        await configure(source, { ...config, 'binary.handling.mode': mode });
        await configure(`${source}-lake`, icebergSink(`${source}.${table}`, `lake.${source}`));
        const report = await verify(source, table, `${source}-lake`);
        expect([source, report.outcome, report.copy_rows, linesOf(report)]).toEqual([source, 'equal', 2, []]);
      }
    },
  );

  it('that a connector or a converter alters are differences', async () => {
    const { mysql, configure, verify } = systems();
    const { name } = await mysql.newDatabase(`CREATE TABLE t (id int PRIMARY KEY, big bigint unsigned, exact decimal(30, 2), d date,
      local datetime(6), unset int DEFAULT 7);
      INSERT INTO t VALUES (1, 1, 1.1, '2024-01-01', '2024-01-01 00:00:00.001', 1),
        (2, 18446744073709551615, 12345678901234567890.12, '0000-00-00', '2024-01-01 00:00:00.000001', NULL)`);
    const lossy = {
      'decimal.handling.mode': 'double',
      'time.precision.mode': 'connect',
      'bigint.unsigned.handling.mode': 'long',
      'event.converting.failure.handling.mode': 'warn',
    };
    await configure('lossy', mysqlSource('lossy', name, lossy));
    await configure('lossy-pg', {
      ...Object.fromEntries(Object.entries(postgresqlSink('', '')).filter(([key]) => /^connection\.(?:url|password)/.test(key))),
      'connector.class': 'io.confluent.connect.jdbc.JdbcSinkConnector',
      'connection.user': systems().postgresql.user,
      topics: `lossy.${name}.t`,
      'table.name.format': 'lossy',
      'auto.create': 'true',
      transforms: 'row',
      'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState',
      'transforms.row.add.fields': 'op,table,source.ts_ms,pos',
    });
    const report = await verify('lossy', `${name}.t`, 'lossy-pg');
    expect([linesOf(report), report.other_columns]).toEqual([['different 2: big,exact,d,local'], ['__op', '__source_ts_ms', '__pos']]);
  });
});

describe('the REST call', () => {
  const post = (body: object, signal?: AbortSignal) =>
    fetch(`${systems().url}/connectors/held/verify`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      ...(signal && { signal }),
    });

  it('sends its progress, outlasts the deadline of other calls, and stops reading when the caller goes away', async () => {
    const { postgresql, copies, configure, verify } = systems();
    await postgresql.query('CREATE TABLE held (id int PRIMARY KEY); INSERT INTO held VALUES (1)');
    await configure('held', postgresqlSource('held', 'public.held'));
    await configure('held-pg', postgresqlSink('held.public.held', 'held'));
    expect((await verify('held', 'public.held', 'held-pg')).outcome).toBe('equal');
    for (const body of [{}, { table: 'public.held', limit: -1 }, { table: 'public.held', other: 1 }])
      expect((await post(body)).status).toBe(400);

    const readers = async () =>
      (await postgresql.query("SELECT FROM pg_stat_activity WHERE query LIKE 'SELECT pg_current_snapshot()%'")).length;
    await expect.poll(readers).toBe(0);
    await copies.query('BEGIN; LOCK TABLE held');
    const leaving = new AbortController();
    const answer = await post({ table: 'public.held' }, leaving.signal);
    let text = '';
    for await (const chunk of answer.body!.values({ preventCancel: true })) {
      text += Buffer.from(chunk);
      if (text.includes('reading-copy')) break;
    }
    expect(JSON.parse(text.trim().split('\n').at(-1)!)).toEqual({ progress: { sink: 'held-pg', round: 1, step: 'reading-copy', rows: 0 } });
    // The broker waits a little longer for other calls than the worker works on them.
    await sleep(CONNECT_CALL_MS + 20_000);
    expect(await readers()).toBe(1);
    leaving.abort();
    await expect.poll(readers, { timeout: 20_000 }).toBe(0);
    await copies.query('ROLLBACK');
  });
});
