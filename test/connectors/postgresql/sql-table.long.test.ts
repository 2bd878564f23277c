/** A table that is captured with the default settings gives, as a pull query of its topic, the answers that PostgreSQL gives. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { answer } from '../../sql/pull/capture.ts';
import { World } from '../../sql/pull/world.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { SETUP, TYPES } from './all-types.ts';
import { NAME, setUp } from './capture.ts';
import { setUpResyncs } from './resyncing.ts';

const TEXT = '?::text';
/** Expressions that give equal texts for equal values in both systems. `?` is the column. */
const NUMBER = 'trim_scale(?::numeric)::text';
const EPOCH = 'trim_scale(extract(epoch FROM ?))::text';
const EPOCH_MS = 'floor(extract(epoch FROM ?) * 1000)::bigint::text';
const RANK = 'dense_rank() OVER (ORDER BY ? NULLS LAST)::text';
const ITEMS = "array_to_string(?, '|', 'null')";
const COMPARED: [type: string, ...expressions: string[]][] = [
  ...['boolean', 'smallint', 'integer', 'bigint', 'text', 'varchar(30)', 'uuid', 'mood', 'date', 'inet', 'int4range'].map(
    (type): [string, string] => [type, type === 'inet' ? "concat(?, '')" : TEXT],
  ),
  ...['numeric(10, 3)', 'numeric(40)', 'numeric', 'price', 'money'].map((type): [string, string] => [type, NUMBER]),
  ['real', RANK],
  ['double precision', RANK],
  ['bytea', "encode(?, 'hex')"],
  ['time(3)', EPOCH_MS],
  ['timestamp(3)', EPOCH],
  ['timestamp', RANK, "date_trunc('second', ?)::text"],
  ['timestamptz', RANK],
  ['timestamptz(2)', EPOCH],
  ['jsonb', "?->>'b'"],
  ...['integer[]', 'bigint[]', 'text[]', 'uuid[]', 'date[]'].map((type): [string, string] => [type, ITEMS]),
  ['numeric[]', 'trim_scale(?[1])::text'],
];
const ROWS = 12;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
});
afterAll(() => server.close());

/** Returns the values of a row. Each column goes through the edge cases of its type, and null. */
function valuesOf(turn: number): string {
  const values = COMPARED.map(([type]) => TYPES[type]![turn % (TYPES[type]!.length + 1)]);
  return values.map((value) => (value === undefined ? 'NULL' : `'${value.replaceAll("'", "''")}'`)).join(', ');
}

/** Returns a SQL catalog whose topic `t` has these records. */
function worldOf(records: readonly { key: string | null; value: string | null }[]): World {
  const world = new World();
  world.logs.set('t', [[]]);
  world.put('t', ...records.map(({ key, value }) => ({ key, value })));
  return world;
}

test('inserts, updates, deletes, a changed key and an altered table', async () => {
  const columns = COMPARED.map(([type], at) => `c${at} ${type}`);
  const names = COMPARED.map((_, at) => `c${at}`).join(', ');
  const insert = (from: number, to: number) =>
    `INSERT INTO t VALUES ${Array.from({ length: to - from }, (_, at) => `(${from + at}, ${from + at}.05, ${valuesOf(from + at)})`)};`;
  const { sql, connect, login, until, offset, catchUp, records } = await setUp(
    server,
    `${SETUP} CREATE TABLE t (id int PRIMARY KEY, total numeric(8, 2), ${columns}); ${insert(0, ROWS / 2)}`,
  );
  await connect.create(NAME, login);
  await records('db.public.t', ROWS / 2);
  await until(offset);
  await sql(`${insert(ROWS / 2, ROWS)}
    UPDATE t SET (${names}) = (${valuesOf(0)}) WHERE id IN (3, 8);
    DELETE FROM t WHERE id IN (2, 9);
    UPDATE t SET id = 100 WHERE id = 1;`);
  await catchUp();
  await sql('ALTER TABLE t ALTER total TYPE numeric(12, 5), ALTER id TYPE bigint, ADD note text');
  await sql("UPDATE t SET total = total + 0.00001, note = 'new' WHERE id IN (4, 100); DELETE FROM t WHERE id = 5");
  await catchUp();

  const world = worldOf(await records('db.public.t'));
  const items = COMPARED.flatMap(([, ...expressions], at) => expressions.map((expression) => expression.replace('?', `c${at}`)));
  const queries = [
    ...[...items, 'note', 'trim_scale(total)::text'].map((item) => `SELECT id::text AS i, ${item} AS x FROM t ORDER BY id`),
    'SELECT count(*)::text AS n, trim_scale(sum(total))::text AS total FROM t',
  ];
  for (const query of queries) {
    const expected = (await sql(query)).map((row) => Object.values(row).map(String).join(' ')).join(', ');
    const actual = await answer(world, query).catch((error: Error) => error.message);
    expect.soft(actual, query).toMatchObject({ text: expected, failure: undefined });
  }
});

test('an unchanged large value stays, and a resync removes the rows of a truncate', async () => {
  const { sql, startHeld, catchUp, records, resync, expectEqual } = await setUpResyncs(
    server,
    `CREATE TABLE t (id int PRIMARY KEY, n int, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
     INSERT INTO t VALUES (1, 0, 'a')`,
  );
  await startHeld({ 'skipped.operations': 'none' });
  await sql("TRUNCATE t; INSERT INTO t VALUES (2, 0, repeat('x', 9000)); UPDATE t SET n = 1");
  await catchUp();
  const ask = async () => answer(worldOf(await records('db.public.t')), 'SELECT id, length(body) FROM t ORDER BY id');
  expect(await ask()).toMatchObject({ text: '1 1, 2 9000' });
  await resync({ tables: ['public.t'] });
  await expectEqual('t');
  await sql('UPDATE t SET n = 2');
  await catchUp();
  expect((await ask()).text).toBe('2 9000');
});
