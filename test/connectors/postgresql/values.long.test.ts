/** Is the copy equal? What the records would lose is either kept, or named with the key that keeps it. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { untilLosses } from '../../connect/findings.ts';
import { staleTables } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { NAME, setUp } from './capture.ts';

const LARGE = `CREATE TABLE t (id int PRIMARY KEY, n int, body text, flags bool[]);
  ALTER TABLE t ALTER body SET STORAGE EXTERNAL, ALTER flags SET STORAGE EXTERNAL;
  INSERT INTO t VALUES (1, 0, repeat('x', 9000), array_fill(true, '{9000}'));`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
});
afterAll(() => server.close());

test('validation names the column and the key, unless the key is set or the column is left out', async () => {
  const { sql, validate } = await setUp(server, `CREATE TABLE t (id serial PRIMARY KEY, at timestamp(3), note text NOT NULL DEFAULT 'a')`);
  const cases: [column: string, given: GivenConfig, key: string, remedy: string][] = [
    ['pg_lsn', {}, 'include.unknown.datatypes', 'true'],
    ['numeric', {}, 'decimal.handling.mode', 'string'],
    ['numeric[]', { 'decimal.handling.mode': 'double' }, 'decimal.handling.mode', 'string'],
    ['money', { 'money.fraction.digits': 1 }, 'money.fraction.digits', '2'],
    ['timestamp', { 'time.precision.mode': 'connect' }, 'time.precision.mode', 'adaptive'],
    ['interval', {}, 'interval.handling.mode', 'string'],
    ['varbit', {}, 'text.types', 'varbit'],
    ['timetz[]', {}, 'text.types', 'timetz'],
    ['int[][]', {}, 'text.types', '_int4'],
  ];
  for (const [column, given, key, remedy] of cases) {
    await sql(`ALTER TABLE t DROP IF EXISTS c, ADD c ${column}`);
    expect.soft((await validate(given)).warnings, column).toEqual([expect.stringMatching(`^${key}: .*public.t.c\\b`)]);
    expect.soft((await validate({ ...given, [key]: remedy })).warnings, column).toEqual([]);
    expect.soft((await validate({ ...given, 'column.exclude.list': 'public.t.c' })).warnings, column).toEqual([]);
  }
});

test('validation names a table that has large values', async () => {
  const { sql, validate, until } = await setUp(server, `${LARGE} CREATE TABLE u (id int PRIMARY KEY, body text)`);
  const expected = [/^unavailable.value.placeholder: An update of public.t has/];
  await until(async () => expect((await validate()).warnings).toEqual(expected.map((each) => expect.stringMatching(each))));
  await sql('ALTER TABLE t REPLICA IDENTITY FULL');
  expect((await validate({ 'skipped.operations': 'none' })).warnings).toEqual([]);
});

test('large values in a partition are named at validation, and in the status once a record has a placeholder', async () => {
  const { sql, validate, until, start, shows } = await setUp(
    server,
    `CREATE TABLE t (id int PRIMARY KEY, n int, body text) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF t DEFAULT;
     INSERT INTO t SELECT 1, 1, string_agg(md5(n::text), '') FROM generate_series(1, 500) n`,
  );
  const config = { 'publish.via.partition.root': true };
  const warning = /An update of public.t has a placeholder/;
  await until(async () => expect((await validate(config)).warnings).toEqual([expect.stringMatching(warning)]));
  await start(config);
  await sql('UPDATE t SET n = 2');
  await shows(warning);
});

test('text.types keeps the values, and a NULL stays one, in a snapshot and in a change', async () => {
  const values = `'0011', '10:00:00+05:30', '[0:1][1:1]={{1},{2}}', '{"1 mon",NULL}', NULL`;
  const { sql, start, changes } = await setUp(
    server,
    `CREATE TABLE t (id int PRIMARY KEY, bits varbit, at timetz, grid int[], spans interval[], seen timestamp DEFAULT now());
     INSERT INTO t VALUES (1, ${values})`,
  );
  await start({ 'text.types': 'varbit,timetz,_int4,interval' });
  await sql(`INSERT INTO t VALUES (2, ${values})`);
  const after = { bits: '0011', at: '10:00:00+05:30', grid: '[0:1][1:1]={{1},{2}}', spans: ['1 mon', null], seen: null };
  expect(await changes('t', 2)).toMatchObject([{ after }, { after }]);
});

test('the status tells of a column that is left out, and of a value that became null', async () => {
  const { sql, start, shows, connect } = await setUp(server, 'CREATE TABLE t (id int PRIMARY KEY, at pg_lsn, amount numeric)');
  await start();
  await sql(`INSERT INTO t VALUES (1, '0/1', 'NaN')`);
  await shows(/public.t.at has the unknown type/, /became null. The column public.t.amount has NaN/);
  await untilLosses(connect.cluster, 'skipped 1 value');
});

test('an unchanged large value is read from the table if it has no placeholder, or if the key is new', async () => {
  const { sql, start, changes } = await setUp(server, LARGE);
  const flags = Array(9_000).fill(true);
  await start();
  await sql('UPDATE t SET n = 1');
  expect((await changes('t', 2))[1]?.after).toEqual({ id: 1, n: 1, body: '__debezium_unavailable_value', flags });
  await sql('UPDATE t SET id = 2; UPDATE t SET id = 3');
  expect((await changes('t', 8))[7]?.after).toEqual({ id: 3, n: 1, body: 'x'.repeat(9_000), flags });
});

test.each([
  ['ALTER TABLE t RENAME body TO text', /column "body" does not exist/],
  ['ALTER TABLE t ALTER flags TYPE text', /type has changed/],
])('the status tells of a large value that cannot be read after %s', async (statement, reason) => {
  const { sql, start, shows, until, connect } = await setUp(server, LARGE);
  await start();
  await sql(`UPDATE t SET id = 2; ${statement}`);
  await shows(reason, /has a placeholder/);
  await until(async () => expect(await staleTables(connect, NAME)).toHaveProperty(['public.t']));
});

test('the status tells of a large value whose commit other sessions do not see yet', async () => {
  const { sql, start, shows } = await setUp(server, LARGE);
  await start();
  await server.restart({ synchronous_standby_names: 'absent' });
  const update = Promise.allSettled([sql('UPDATE t SET id = 2')]);
  onTestFinished(async () => {
    await server.stop('immediate');
    await Promise.all([update, server.restart({})]);
  });
  await shows(/waiting for a synchronous standby/, /has a placeholder/);
});
