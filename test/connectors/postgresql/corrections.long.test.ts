/** What happens to a connector whose offsets an earlier release has written. Removing the revision from the offsets imitates that. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME } from './capture.ts';
import { AUTOMATIC, setUpResyncs } from './resyncing.ts';

/** A column, a value that the earlier release has altered, and one that it has not. */
const CASES: readonly (readonly [column: string, altered: string, kept: string])[] = [
  ['int DEFAULT 7', 'NULL', '1'],
  ['required', '(SELECT NULL::int::required WHERE false)', '1'],
  ['pair', `'(1,x)'`, 'NULL'],
  ['money[]', `'{1}'`, 'NULL'],
  ['interval', `'1 month'`, 'NULL'],
  ['varbit', `'01'`, 'NULL'],
  ['timetz', `'10:00+00:30'`, `'10:00+00'`],
  ['int[][]', `'{{1}}'`, 'NULL'],
  ['mood[]', `'{NULL}'`, `'{ok}'`],
  ['polygon', `'((0,0),(1,1),(0,0))'`, `'((0,0),(1,1))'`],
  ['text', `(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)`, `'small'`],
];
const tableOf = (name: string, column: string, value: string) =>
  `CREATE TABLE ${name} (id int PRIMARY KEY, c ${column}); INSERT INTO ${name} VALUES (1, ${value});`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
});
afterAll(() => server.close());

test('exactly the tables with altered rows become stale, and the publication of all tables is narrowed without a gap', async () => {
  const tables = CASES.map(([column, altered, kept], at) => tableOf(`altered${at}`, column, altered) + tableOf(`kept${at}`, column, kept));
  const { sql, connect, startHeld, stop, create, resume, stale, untilCompared, changes } = await setUpResyncs(
    server,
    `CREATE DOMAIN required AS int NOT NULL; CREATE TYPE pair AS (a int, b text); CREATE TYPE mood AS ENUM ('ok'); ${tables.join('')}
     ${tableOf('altered_nan', 'numeric', '1')} ${tableOf('altered_nested', 'int[]', `'{1}'`)} ${tableOf('kept_plain', 'numeric[]', `'{1}'`)}
     ${tableOf('altered_generated', 'int, d int GENERATED ALWAYS AS (c + 1) STORED', '1')}
     ${tableOf('altered_padded', 'char(2)', `'a'`)} ALTER TABLE altered_padded REPLICA IDENTITY FULL;
     CREATE TABLE kept_log (id int); CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish = 'insert, delete, truncate')`,
  );
  const lists = { 'table.include.list': 'public.(altered|kept).*', 'skipped.operations': 'u' };
  await startHeld({ ...lists, 'publication.autocreate.mode': 'all_tables' });
  await untilCompared();
  await stop();
  // The stream lacks updates, so it does not fail at these values.
  await sql(`UPDATE altered_nan SET c = 'NaN'; UPDATE altered_nested SET c = '{{1}}'`);
  await sql('INSERT INTO kept_log VALUES (1)');
  const removal = { partition: { server: 'db', records: 'revision' }, offset: null };
  await connect.ask((all, call) => all.alterOffsets(NAME, [removal], call));
  await create({ ...AUTOMATIC, ...lists });
  await resume();
  await untilCompared();
  const expected = [...CASES.keys(), '_nan', '_nested', '_generated', '_padded'].map((suffix) => `public.altered${suffix}`);
  expect(Object.keys(await stale()).sort()).toEqual(expected.sort());
  await sql('CREATE TABLE later AS SELECT 1 AS id; DELETE FROM later; DELETE FROM kept_log');
  expect(await changes('kept_log', 2)).toMatchObject([{ after: { id: 1 } }, { before: { id: 1 } }]);
});

test('a transaction that is open while the publication is narrowed loses no change', async () => {
  const { sql, connect, database, start, stop, create, resume, changes, until } = await setUpResyncs(
    server,
    'CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); INSERT INTO a VALUES (1)',
  );
  await start({ 'publication.autocreate.mode': 'all_tables' });
  await stop();
  const removal = { partition: { server: 'db', records: 'revision' }, offset: null };
  await connect.ask((all, call) => all.alterOffsets(NAME, [removal], call));
  const writer = await server.connect(database);
  await writer.query('BEGIN; INSERT INTO a VALUES (2)');
  await create();
  await resume();
  const isNarrow = 'SELECT FROM pg_publication WHERE NOT puballtables';
  await until(async () => (await sql(`${isNarrow} UNION ALL SELECT FROM pg_locks WHERE NOT granted`)).length > 0);
  // This waits only until the connector gives up its attempt.
  await sql('INSERT INTO b VALUES (1); UPDATE a SET id = id WHERE false');
  await writer.query('COMMIT');
  await writer.end();
  await until(async () => (await sql(isNarrow)).length > 0);
  await sql('INSERT INTO a VALUES (3)');
  expect(brief(await changes('a', 3))).toEqual(['r:1', 'c:2', 'c:3']);
});
