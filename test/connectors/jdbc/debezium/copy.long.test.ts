/** The manual's example, behind real change capture. The source's table is the oracle. */
import { expect, test } from 'vitest';
import { jdbcSinkOfDebezium } from '../../../../connectors/jdbc/index.ts';
import { connectorsOf, untilLosses } from '../../../connect/findings.ts';
import { exampleOf } from '../../manual.ts';
import { setUp } from '../../postgresql/capture.ts';
import { PostgresqlServer } from '../../postgresql-server.ts';
import { textRows } from '../scene.ts';
import { CLASS } from './servers.ts';

const LARGE = `(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n)`;

test("the manual's example keeps a table equal to PostgreSQL's, over changes of keys and columns and a crash", async () => {
  await using server = await PostgresqlServer.start();
  await server.query('CREATE DATABASE reports');
  const { sql, start, connect, cluster, database, until } = await setUp(
    server,
    `CREATE TABLE orders (id int PRIMARY KEY, state text DEFAULT 'new', price numeric(30, 4), exact numeric, at timestamptz, local timestamp,
       day date, clock time, doc json, uid uuid, bits bit(5), tags text[], raw bytea, long text);
     INSERT INTO orders SELECT n, NULL, n / 7.0, trim_scale(1e30 + n / 3.0), now(), now(), now(), now(), '{"b": 1,  "a": 2}', gen_random_uuid(), n::bit(5),
       ARRAY['a,b', NULL], '\\x00ff', ${LARGE} FROM generate_series(1, 20) n`,
    { plugins: [jdbcSinkOfDebezium] },
  );
  const schemas = { 'key.converter.schemas.enable': true, 'value.converter.schemas.enable': true };
  await start({ ...schemas, 'topic.prefix': 'shop', 'value.converter.replace.null.with.default': false });
  const login = { 'connection.username': server.user, 'connection.password': server.password };
  const url = `jdbc:postgresql://127.0.0.1:${server.port}/reports`;
  await connect.create('copy', { ...exampleOf('jdbc-changes.md', CLASS), ...login, 'connection.url': url });
  const rowsIn = (name: string) => textRows(server, name, 'SELECT * FROM orders ORDER BY id');
  const isEqual = () => until(async () => expect(await rowsIn('reports')).toEqual(await rowsIn(database)));
  await isEqual();
  await sql(`UPDATE orders SET state = 'paid' WHERE id < 9; DELETE FROM orders WHERE id % 3 = 0`);
  await connect.crash();
  await sql(`ALTER TABLE orders ADD note text; UPDATE orders SET id = 99, long = 'short', note = 'moved' WHERE id = 1`);
  await isEqual();
  await untilLosses(cluster);
  await connect.close();
});

test("the manual's example follows a truncation, a new key and new types, with an automatic resync", async () => {
  await using server = await PostgresqlServer.start();
  await server.query('CREATE DATABASE reports');
  const { sql, start, connect, cluster, database, until } = await setUp(
    server,
    'CREATE TABLE orders (id int PRIMARY KEY, item int); INSERT INTO orders SELECT n, n FROM generate_series(1, 20) n',
    { plugins: [jdbcSinkOfDebezium] },
  );
  const schemas = { 'key.converter.schemas.enable': true, 'value.converter.schemas.enable': true };
  await start({ ...schemas, 'topic.prefix': 'shop', 'topic.creation.default.partitions': 3 });
  const login = { 'connection.username': server.user, 'connection.password': server.password };
  const url = `jdbc:postgresql://127.0.0.1:${server.port}/reports`;
  await connect.create('copy', { ...exampleOf('jdbc-changes.md', CLASS), ...login, 'connection.url': url, 'tasks.max': 2 });
  const rowsIn = (name: string) => textRows(server, name, 'SELECT * FROM orders ORDER BY id, item');
  const isEqual = () => until(async () => expect(await rowsIn('reports')).toEqual(await rowsIn(database)));
  await until(() =>
    rowsIn('reports').then(
      (rows) => rows.length === 20,
      () => false,
    ),
  );
  await sql('TRUNCATE orders; INSERT INTO orders SELECT n, n FROM generate_series(15, 30) n');
  await isEqual();
  await sql(`ALTER TABLE orders ALTER id TYPE bigint, ALTER item TYPE text USING 'no. ' || item; INSERT INTO orders VALUES (5e9, 'tea')`);
  await isEqual();
  await sql(
    `ALTER TABLE orders ADD tenant serial, DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (tenant, id); INSERT INTO orders VALUES (15, 'x')`,
  );
  await connect.crash();
  await isEqual();
  // Records with an old key are counted as ignored, which is only a notice.
  const findings = async () => (await connectorsOf(cluster)).flatMap((each) => each.findings);
  await until(async () => expect((await findings()).filter(({ severity }) => severity !== 'notice')).toEqual([]));
  await isEqual();
  await connect.close();
});
