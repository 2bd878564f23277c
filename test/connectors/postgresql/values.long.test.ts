/** Is the copy equal? A value arrives as it is, or the task fails and names the key that keeps it. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { untilLosses } from '../../connect/findings.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, replay, setUp } from './capture.ts';

const LARGE = `CREATE TABLE t (id int PRIMARY KEY, n int, body text, flags bool[]);
  ALTER TABLE t ALTER body SET STORAGE EXTERNAL, ALTER flags SET STORAGE EXTERNAL;
  INSERT INTO t VALUES (1, 0, repeat('x', 9000), array_fill(true, '{9000}'));`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start({}, 18);
});
afterAll(() => server.close());

test('validation names the column that an explicit key alters, and none by default', async () => {
  const { sql, validate } = await setUp(server, `CREATE TABLE t (id serial PRIMARY KEY, at timestamp(3), note text NOT NULL DEFAULT 'a')`);
  const cases: [column: string, given: GivenConfig, key: string, remedy: string][] = [
    ['pg_lsn', { 'include.unknown.datatypes': false }, 'include.unknown.datatypes', 'true'],
    ['numeric', { 'event.converting.failure.handling.mode': 'warn' }, 'decimal.handling.mode', 'string'],
    ['numeric[]', { 'decimal.handling.mode': 'double' }, 'decimal.handling.mode', 'string'],
    ['money', { 'money.fraction.digits': 1 }, 'money.fraction.digits', '2'],
    ['timestamp', { 'time.precision.mode': 'connect' }, 'time.precision.mode', 'adaptive'],
    ['interval', { 'interval.handling.mode': 'numeric' }, 'interval.handling.mode', 'string'],
  ];
  for (const [column, given, key, remedy] of cases) {
    await sql(`ALTER TABLE t DROP IF EXISTS c, ADD c ${column}`);
    expect.soft((await validate()).warnings, column).toEqual([]);
    expect.soft((await validate(given)).warnings, column).toEqual([expect.stringMatching(`^${key}: .*public.t.c\\b`)]);
    expect.soft((await validate({ ...given, [key]: remedy })).warnings, column).toEqual([]);
    expect.soft((await validate({ ...given, 'column.exclude.list': 'public.t.c' })).warnings, column).toEqual([]);
  }
});

test('the types that Debezium alters or leaves out keep their values, in a snapshot and in a change', async () => {
  const cases: [type: string, text: string, value?: unknown][] = [
    ['varbit', '0011'],
    ['varbit(1)', ''],
    ['timetz', '10:00:00.5+05:30'],
    ['timetz', '24:00:00-15', '24:00:00-15:00'],
    ['interval', '1 mon -2 days 00:00:00.000001', 'P0Y1M-2DT0H0M0.000001S'],
    ['interval', '-infinity'],
    ['int[][]', '[0:1][1:1]={{1},{2}}'],
    ['grid', '{{1,2},{3,NULL}}'],
    ['pair', '(1,"a b")'],
    ['pair[]', '{"(1,x)",NULL}', ['(1,x)', null]],
    ['mood[]', '{ok,NULL}', ['ok', null]],
    ['interval[]', '{"1 day"}', ['P0Y0M1DT0H0M0S']],
    ['int4multirange', '{[1,3),[5,9)}'],
    ['span', '[1.5,2)'],
    ['pg_lsn', '16/B374D848'],
  ];
  const values = cases.map(([, text]) => `'${text}'`);
  const { sql, start, changes, shows } = await setUp(
    server,
    `CREATE TYPE pair AS (a int, b text); CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN grid AS int[][];
     CREATE TYPE span AS RANGE (subtype = float8);
     CREATE TABLE t (id int PRIMARY KEY, ${cases.map(([type], at) => `c${at} ${type}`)}); INSERT INTO t VALUES (1, ${values})`,
  );
  await start();
  await sql(`INSERT INTO t VALUES (2, ${values})`);
  const row = Object.fromEntries(cases.map(([, text, value = text], at) => [`c${at}`, value]));
  expect(replay(await changes('t', 2))).toEqual([1, 2].map((id) => ({ id, ...row })));
  await shows();
});

test.each([
  ['numeric(5, 2)', 'NaN', /has NaN.*decimal.handling.mode/, { 'decimal.handling.mode': 'string' }, 'NAN'],
  ['int[]', '{{1},{2}}', /more than one dimension. Add _int4 to text.types/, { 'text.types': '_int4' }, '{{1},{2}}'],
  ['text[]', '[0:0]={a}', /first index is not 1. Add _text to text.types/, { 'text.types': '_text' }, '[0:0]={a}'],
])('a %s with %s fails the task, which goes on once its advice is followed', async (type, text, reason, remedy, value) => {
  const { sql, start, create, failure, changes } = await setUp(server, `CREATE TABLE t (id int PRIMARY KEY, c ${type})`);
  await start();
  await sql(`INSERT INTO t VALUES (1, '${text}')`);
  expect(await failure()).toMatch(reason);
  await create(remedy);
  expect(replay(await changes('t', 1))).toEqual([{ id: 1, c: value }]);
});

test('the status tells of a column that is left out, and of a value that became null, if the user has chosen that', async () => {
  const { sql, start, shows, connect } = await setUp(server, 'CREATE TABLE t (id int PRIMARY KEY, at pg_lsn, amount numeric)');
  await start({ 'include.unknown.datatypes': false, 'event.converting.failure.handling.mode': 'warn' });
  await sql(`INSERT INTO t VALUES (1, '0/1', 'NaN')`);
  await shows(/public.t.at has the unknown type/, /became null. The column public.t.amount has NaN/);
  await untilLosses(connect.cluster, 'skipped 1 value');
});

test('NULL stays NULL under a constraint that is NOT VALID, in a NOT NULL domain, with a default, and in an old row', async () => {
  const { sql, start, stop, resume, changes } = await setUp(
    server,
    `CREATE DOMAIN amount AS int NOT NULL; CREATE TABLE t (id int PRIMARY KEY, stock int, total amount, seen date DEFAULT now()); ALTER TABLE t REPLICA IDENTITY FULL;
     INSERT INTO t VALUES (1, NULL, (SELECT total FROM t WHERE false), NULL); ALTER TABLE t ADD CONSTRAINT filled NOT NULL stock NOT VALID`,
  );
  await start();
  await stop();
  await sql('UPDATE t SET stock = 5, total = 6; ALTER TABLE t VALIDATE CONSTRAINT filled');
  await resume();
  const nulls = { id: 1, stock: null, total: null, seen: null };
  expect(await changes('t', 2)).toMatchObject([{ after: nulls }, { before: nulls, after: { stock: 5 } }]);
});

test("NULL for a required column, from a snapshot statement of the user's, fails the task", async () => {
  const { create, failure } = await setUp(server, 'CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL); INSERT INTO t VALUES (1, 1)');
  const key = 'snapshot.select.statement.overrides';
  await create({ [key]: 'public.t', [`${key}.public.t`]: 'SELECT id, NULL::int AS n FROM t' });
  expect(await failure()).toContain('gives NULL for a NOT NULL column');
});

test.each([
  ['a unique column with NULL is no key', 'a int UNIQUE, b int', 'FULL', null],
  ['a unique column without NULL is preferred', 'a int UNIQUE, b int NOT NULL UNIQUE', 'FULL', '{"b":2}'],
  ['a deferrable key gives way', 'a int PRIMARY KEY DEFERRABLE, b int NOT NULL UNIQUE', 'FULL', '{"b":2}'],
  ['a primary key outside the replica identity gives way', 'a int PRIMARY KEY, b int NOT NULL UNIQUE', 'USING INDEX t_b_key', '{"b":2}'],
  [
    'a primary key within the replica identity stays',
    'a int PRIMARY KEY, b int NOT NULL, UNIQUE (b, a)',
    'USING INDEX t_b_a_key',
    '{"a":1}',
  ],
])('%s', async (_, columns, identity, key) => {
  const { sql, start, records } = await setUp(
    server,
    `CREATE TABLE t (${columns}); ALTER TABLE t REPLICA IDENTITY ${identity}; INSERT INTO t VALUES (1, 2)`,
  );
  await start();
  await sql('DELETE FROM t');
  expect((await records('db.public.t', 2)).slice(0, 2)).toMatchObject([{ key }, { key }]);
});

describe('an unchanged large value', () => {
  const large = { body: 'x'.repeat(9_000), flags: Array(9_000).fill(true) };

  test('is read from the table, for each of many updates', async () => {
    const { sql, start, changes, shows } = await setUp(
      server,
      `CREATE TABLE t (id int, code text, n int, body text, PRIMARY KEY (code, id)) PARTITION BY LIST (id);
       ALTER TABLE t ALTER body SET STORAGE EXTERNAL; CREATE TABLE part PARTITION OF t DEFAULT;
       INSERT INTO t SELECT id, 'it''s', 0, repeat(id || ' ', 100000) FROM generate_series(1, 40) id`,
    );
    await start({ 'publish.via.partition.root': true });
    await sql('UPDATE t SET n = 1');
    const updates = (await changes('t', 80)).slice(40);
    expect(updates.map((change) => change?.after?.['body'] === `${change?.after?.id} `.repeat(100_000))).toEqual(Array(40).fill(true));
    await shows();
  });

  test('is never made up for a row that has changed, moved or gone since', async () => {
    const { sql, start, stop, resume, changes } = await setUp(
      server,
      `${LARGE} INSERT INTO t SELECT n, 0, body, flags FROM (SELECT body, flags FROM t) t, generate_series(2, 3) n`,
    );
    await start();
    await stop();
    await sql(`UPDATE t SET n = 1; UPDATE t SET body = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2`);
    await sql('UPDATE t SET id = 4 WHERE id = 3; UPDATE t SET id = 5 WHERE id = 4');
    await resume();
    const found = await changes('t', 12);
    expect(brief(found.slice(3))).toEqual(['u:1', 'u:1', 'd:2', 'tombstone', 'd:3', 'tombstone', 'd:4', 'tombstone', 'c:5']);
    expect(replay(found)).toEqual([
      { id: 1, n: 1, ...large, body: 'new' },
      { id: 5, n: 1, ...large },
    ]);
  });

  test('is the placeholder that the user has set, unless its type has none or the key is new', async () => {
    const { sql, start, changes } = await setUp(server, LARGE);
    await start({ 'unavailable.value.placeholder': '?' });
    await sql('UPDATE t SET n = 1');
    expect((await changes('t', 2))[1]?.after).toEqual({ id: 1, n: 1, ...large, body: '?' });
    await sql('UPDATE t SET id = 2');
    expect((await changes('t', 5))[4]?.after).toEqual({ id: 2, n: 1, ...large });
  });

  test.each([
    ['ALTER TABLE t RENAME body TO text', { text: large.body }],
    ['ALTER TABLE t ALTER body TYPE varchar', { body: large.body }],
  ])('arrives with a resync after %s', async (statement, expected) => {
    const { sql, start, until, changes } = await setUp(server, LARGE);
    await start({ 'status.update.interval.ms': 100 });
    await sql(`UPDATE t SET n = 1; ${statement}`);
    await until(async () => expect(replay(await changes('t'))).toEqual([{ id: 1, n: 1, flags: large.flags, ...expected }]));
  });

  test('fails the task if the user may not read it', async () => {
    const { sql, start, failure } = await setUp(
      server,
      `${LARGE} CREATE USER blind REPLICATION PASSWORD 'of-blind'; CREATE PUBLICATION dbz_publication FOR TABLE t`,
    );
    await start({ 'database.user': 'blind', 'database.password': 'of-blind', 'snapshot.mode': 'no_data' });
    await sql('UPDATE t SET n = 1');
    expect(await failure()).toMatch(/read the large values of public.t: permission denied/);
  });

  test('arrives with a resync if other sessions do not see its commit for long', async () => {
    const { sql, start, connect, until, changes } = await setUp(server, LARGE);
    await start({ 'status.update.interval.ms': 100 });
    await server.restart({ synchronous_standby_names: 'absent' });
    onTestFinished(() => server.restart({}));
    const update = sql('UPDATE t SET n = 1');
    await until(async () => JSON.stringify(await connect.offsets(NAME)).includes('could not be read from the table'));
    await sql(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`);
    await update;
    await until(async () => expect(replay(await changes('t'))).toEqual([{ id: 1, n: 1, ...large }]));
  });
});
