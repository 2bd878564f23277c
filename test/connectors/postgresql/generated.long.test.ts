/** The generated columns that the server does not send: stored ones before version 18, and virtual ones. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresqlServer } from '../postgresql-server.ts';
import { replay, setUp } from './capture.ts';

const LARGE = `(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)`;

describe.each([
  ['STORED', undefined],
  ['VIRTUAL', 18],
] as const)('a %s column', (kind, version) => {
  let server: PostgresqlServer;
  beforeAll(async () => {
    server = await PostgresqlServer.start({}, version);
  });
  afterAll(() => server.close());

  const TABLE = `CREATE TABLE t (
    label varchar(9) GENERATED ALWAYS AS (upper(name) || '''') ${kind}, id int PRIMARY KEY, n numeric(5, 2), name text COLLATE "C",
    whole int GENERATED ALWAYS AS (n * 3) ${kind}, is_few bool GENERATED ALWAYS AS (n < 2) ${kind}, body text,
    size int GENERATED ALWAYS AS (length(body) + n) ${kind});
    INSERT INTO t (id, n, name) VALUES (1, 1.25, 'a')`;

  test('has in each change the value that its row had then, although the row is gone', async () => {
    const { start, sql, changes } = await setUp(server, TABLE);
    await start({ 'tombstones.on.delete': false });
    await sql(`INSERT INTO t (id, n, name) VALUES (2, 2, 'é''b'), (3, NULL, NULL); UPDATE t SET n = 0.5 WHERE id = 2; DELETE FROM t`);
    const rows = (await changes('t', 7)).slice(0, 4).map((change) => change?.after);
    expect(rows).toMatchObject([
      { id: 1, label: "A'", whole: 4, is_few: true },
      { id: 2, label: "é'B'", whole: 6, is_few: false },
      { id: 3, label: null, whole: null, is_few: null },
      { id: 2, label: "é'B'", whole: 2, is_few: true },
    ]);
    expect(Object.keys(rows[1] ?? {})).toEqual(Object.keys(rows[0] ?? {}));
  });

  test('is read from the table if it needs a large value that an update has not sent', async () => {
    const { start, sql, changes } = await setUp(server, `${TABLE}; UPDATE t SET body = ${LARGE}`);
    await start({ 'unavailable.value.placeholder': 'unsent' });
    await sql('UPDATE t SET n = 5');
    expect((await changes('t', 2))[1]?.after).toMatchObject({ body: 'unsent', whole: 15, size: 9_605 });
  });

  test.runIf(kind === 'VIRTUAL')('is computed for the other changes of a batch if it fails for one', async () => {
    const { start, sql, changes } = await setUp(
      server,
      'CREATE TABLE t (id int PRIMARY KEY, n int, share int GENERATED ALWAYS AS (12 / n))',
    );
    await start();
    await sql('INSERT INTO t VALUES (1, 2), (2, 0), (3, 3); UPDATE t SET n = 12');
    const shares = (await changes('t', 6)).map((change) => change?.after?.['share']);
    // The second row's first value does not exist, so it has the value that the table has now.
    expect(shares).toEqual([6, 1, 4, 1, 1, 1]);
  });

  test.runIf(kind === 'STORED')('is in the old rows of a table without a key', async () => {
    const { start, sql, changes } = await setUp(server, 'CREATE TABLE t (id int, twice int GENERATED ALWAYS AS (id * 2) STORED)');
    await start();
    await sql('INSERT INTO t VALUES (1); UPDATE t SET id = 2');
    expect((await changes('t', 2))[1]).toMatchObject({ before: { id: 1, twice: 2 }, after: { id: 2, twice: 4 } });
  });

  test.runIf(kind === 'STORED')("is read from the table rather than run a user's function", async () => {
    const { start, sql, changes } = await setUp(
      server,
      `CREATE FUNCTION caller(int) RETURNS text IMMUTABLE LANGUAGE sql AS $$ SELECT current_setting('application_name') || $1 $$;
       CREATE TABLE t (id int PRIMARY KEY, who text GENERATED ALWAYS AS (caller(id)) STORED)`,
    );
    await start();
    await sql(`SET application_name = 'shop'; INSERT INTO t VALUES (1), (2)`);
    expect(replay(await changes('t', 2))).toEqual(await sql('TABLE t'));
  });
});
