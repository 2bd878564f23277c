/** Will changes come at all, and does the connector leave the application and other connectors alone? */
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { holdResyncs, staleTables, WITH_OUTBOX } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, setUp } from './capture.ts';

const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, note text); INSERT INTO t VALUES (1);';
const TABLES = `${TABLE} CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1);`;
const PARTITIONED = 'CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF t DEFAULT;';
const PUBLISH = 'CREATE PUBLICATION dbz_publication FOR';
const PUBLISHED = 'SELECT tablename FROM pg_publication_tables ORDER BY 1';
const FULL = 'ALTER TABLE t REPLICA IDENTITY FULL;';
const UPDATED = 'CREATE TABLE log AS SELECT 1 AS id; UPDATE log SET id = 2; SELECT pg_stat_force_next_flush();';
/** The default mode, with quick checks of the catalogs. */
const FILTERED = { 'status.update.interval.ms': 100 };
const ALL_TABLES = { 'publication.autocreate.mode': 'all_tables' };
const DISABLED = { 'publication.autocreate.mode': 'disabled' };
const only = (table: string) => ({ 'table.include.list': `public.${table}` });
const generated = (kind: string) => `${TABLE} ALTER TABLE t ADD twice int GENERATED ALWAYS AS (id * 2) ${kind};`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start({}, 18);
});
afterAll(() => server.close());

test.each<[string, string, GivenConfig, RegExp]>([
  ['a partitioned table', PARTITIONED, { ...ALL_TABLES, ...only('t') }, /No changes of public.t arrive.*root=true/],
  [
    'a partition',
    PARTITIONED,
    { ...ALL_TABLES, ...only('part'), 'publish.via.partition.root': true },
    /No changes of public.part arrive.*root=false/,
  ],
  ['a missing table', `${TABLES} ${PUBLISH} TABLE t`, DISABLED, /No changes of public.u arrive. Add/],
  ['an unlogged table', `${TABLES} ALTER TABLE u SET UNLOGGED`, FILTERED, /public.u arrive.*SET LOGGED/],
  [
    'an unlogged partition',
    `${PARTITIONED} ALTER TABLE part SET UNLOGGED`,
    { ...FILTERED, ...only('t') },
    /public.part arrive.*SET LOGGED/,
  ],
  ['a row filter', `${TABLE} ${PUBLISH} TABLE t WHERE (id > 5)`, FILTERED, /row filter for public.t/],
  ['a column list', `${TABLE} ${PUBLISH} TABLE t (id)`, {}, /Changes lack public.t.note/],
  ['a virtual column as the key', generated('VIRTUAL'), { 'message.key.columns': 'public.t:twice' }, /Changes lack public.t.twice/],
  ['missing operations', `${TABLE} ${PUBLISH} TABLES IN SCHEMA public WITH (publish = 'insert')`, {}, /each update, delete\./],
  ['a deferrable key', `CREATE TABLE t (id int PRIMARY KEY DEFERRABLE); ${FULL}`, {}, /public.t is deferrable/],
  [
    'a foreign partition',
    `CREATE FOREIGN DATA WRAPPER mock; CREATE SERVER far FOREIGN DATA WRAPPER mock; CREATE TABLE t (id int) PARTITION BY LIST (id);
     CREATE FOREIGN TABLE part PARTITION OF t DEFAULT SERVER far`,
    {},
    /foreign partitions of public.t/,
  ],
])('validation refuses %s', async (_, statements, config, message) => {
  const { validate } = await setUp(server, statements);
  expect((await validate(config)).problems).toEqual([expect.stringMatching(message)]);
});

test('a task that validation could not check refuses too, before it creates anything', async () => {
  const { create, failure, sql, slot } = await setUp(server, 'CREATE TABLE t (id int PRIMARY KEY DEFERRABLE)');
  await server.stop();
  await create();
  await server.restart();
  expect(await failure()).toContain('public.t is deferrable');
  expect([await slot(), await sql(PUBLISHED)]).toEqual([undefined, []]);
});

test.each([
  [`ALTER PUBLICATION dbz_publication SET (publish = 'insert, update')`, /leaves out each delete/],
  ['ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id) DEFERRABLE', /public.t is deferrable/],
])('a running task fails after %s', async (statement, reason) => {
  const { start, sql, failure } = await setUp(server, TABLE);
  await start(FILTERED);
  await sql(statement);
  expect(await failure()).toMatch(reason);
});

test.each<[string, string, GivenConfig, RegExp]>([
  ['a view', `${TABLE} CREATE VIEW v AS TABLE t`, only('t,public.v'), /No table matches public.v/],
  [
    'a table without a key',
    `${TABLE} CREATE TABLE log (id int)`,
    { ...ALL_TABLES, ...only('t') },
    /no key or replica identity in public.log/,
  ],
])('validation and the status both tell of %s', async (_, statements, config, message) => {
  const { validate, start, shows } = await setUp(server, statements);
  expect((await validate(config)).warnings).toContainEqual(expect.stringMatching(message));
  await start(config);
  await shows(message);
});

describe("the application's UPDATE", () => {
  test('works on a captured table without a key, and on a later table that is not captured', async () => {
    const { start, sql, changes } = await setUp(server, 'CREATE TABLE t AS SELECT 1 AS id');
    await start(only('t'));
    await sql(`UPDATE t SET id = 2; ${UPDATED}`);
    expect((await changes('t', 2))[1]).toMatchObject({ before: { id: 1 }, after: { id: 2 } });
  });

  test('works again on a published table that has lost its key', async () => {
    const { start, sql, until } = await setUp(server, TABLE);
    await start(FILTERED);
    await sql('ALTER TABLE t DROP CONSTRAINT t_pkey');
    await until(async () => void (await sql('UPDATE t SET id = 2')));
  });

  test('is protected if the statistics are lost, as after a crash', async () => {
    const { validate, sql } = await setUp(server, `${TABLE} ${UPDATED} ANALYZE log`);
    await sql('SELECT pg_stat_reset()');
    expect((await validate(ALL_TABLES)).problems).toEqual([expect.stringContaining('refuse UPDATE and DELETE on public.log.')]);
  });

  test.each([
    `${generated('STORED')} ${FULL} ${PUBLISH} ALL TABLES`,
    `${generated('STORED')} ${FULL} ${PUBLISH} ALL TABLES WITH (publish_generated_columns = stored)`,
    `${generated('VIRTUAL')} ${FULL} ${PUBLISH} ALL TABLES WITH (publish_generated_columns = stored)`,
    `${generated('STORED')} ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (twice); ${PUBLISH} TABLE t`,
    `${generated('STORED')} ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id) INCLUDE (twice); ${PUBLISH} TABLE t`,
    `${TABLE} ${PUBLISH} TABLE t (note)`,
    `${TABLE} ${FULL} ${PUBLISH} TABLE t (id, note)`,
    `CREATE TABLE t (id int PRIMARY KEY DEFERRABLE); ${PUBLISH} TABLES IN SCHEMA public`,
    `${PARTITIONED} ALTER TABLE part REPLICA IDENTITY NOTHING; ${PUBLISH} TABLE t WITH (publish_via_partition_root)`,
  ])('is said to fail exactly if it does, in case %#', async (statements) => {
    const { validate, sql } = await setUp(server, statements);
    const [update] = await Promise.allSettled([sql('UPDATE t SET id = id')]);
    expect((await validate(DISABLED)).warnings.join().includes('refuses UPDATE')).toBe(update.status === 'rejected');
  });

  test.each([ALL_TABLES, FILTERED])('works on a table with a stored generated column, whose value arrives, with %o', async (config) => {
    const { start, sql, changes } = await setUp(server, generated('STORED') + FULL);
    await start(config);
    await sql(`UPDATE t SET note = 'a'`);
    expect((await changes('t', 2))[1]?.after).toEqual({ id: 1, note: 'a', twice: 2 });
  });

  test.each([
    ['log', TABLE + UPDATED, { ...ALL_TABLES, ...only('t') }],
    ['t', `${TABLE} ALTER TABLE t REPLICA IDENTITY NOTHING`, {}],
    ['t', generated('VIRTUAL') + FULL, { 'column.exclude.list': 'public.t.twice' }],
  ])('is not broken by a new publication, in case %#', async (table, statements, config) => {
    const { validate, create, failure, sql, slot } = await setUp(server, statements);
    const reason = `refuse UPDATE and DELETE on public.${table}.`;
    expect((await validate(config)).problems).toEqual([expect.stringContaining(reason)]);
    // Validation cannot refuse while the server is down.
    await server.stop();
    await create(config);
    await server.restart();
    expect(await failure()).toContain(reason);
    await sql(`UPDATE ${table} SET id = 3`);
    expect(await slot()).toBeUndefined();
  });

  test('is not broken by a new table without a key that the lists match, whose rows each arrive once', async () => {
    const { start, sql, changes, shows } = await setUp(server, TABLE);
    await start(FILTERED);
    await sql(`${UPDATED} INSERT INTO t VALUES (2)`);
    await changes('log', 1);
    await sql('UPDATE log SET id = 3; INSERT INTO t VALUES (3)');
    expect([brief(await changes('t', 3)), brief(await changes('log'))]).toEqual([
      ['r:1', 'c:2', 'c:3'],
      ['r:2', 'u:3'],
    ]);
    await shows();
  });

  test('is not broken by a new table that cannot be published, which stops the task', async () => {
    const { start, sql, failure } = await setUp(server, TABLE);
    await start(FILTERED);
    await sql(`${UPDATED} ALTER TABLE log REPLICA IDENTITY NOTHING`);
    expect(await failure()).toMatch(/public.log.*has no key/);
    await sql('UPDATE log SET id = 3');
  });
});

describe('while the task runs', () => {
  const isStale = ({ until, connect }: Awaited<ReturnType<typeof setUp>>, ...tables: string[]) =>
    until(async () => expect(Object.keys(await staleTables(connect, NAME))).toEqual(tables));

  test.each(['initial', 'no_data'])('a table that is new is published and read, with snapshot.mode=%s', async (mode) => {
    const capture = await setUp(server, TABLE);
    const { start, sql, changes, until } = capture;
    await start({ ...FILTERED, 'snapshot.mode': mode });
    await sql('CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (2)');
    await until(async () => expect(brief(await changes('u'))).toContain('r:2'));
    await isStale(capture);
  });

  test.each([
    ['joins the lists is repaired by a snapshot', 'public.t', ['public.t, public.u'], []],
    ['returns to the lists is not repaired by a snapshot, which lacks its deletes', '', ['public.t', ''], ['public.u']],
  ])('a published table that %s', async (_, first, later, left) => {
    const capture = await setUp(server, TABLES);
    const { start, stop, create, resume, sql, changes } = capture;
    await start({ ...ALL_TABLES, 'table.include.list': first });
    holdResyncs();
    for (const [at, list] of later.entries()) {
      await stop();
      await create({ ...ALL_TABLES, 'table.include.list': list });
      await resume();
      await sql(`INSERT INTO t VALUES (${10 + at})`);
      await changes('t', 2 + at);
    }
    await isStale(capture, 'public.u');
    await start({ 'snapshot.mode': 'always' });
    await changes('t', 2 * (1 + later.length));
    await sql('INSERT INTO t VALUES (20)');
    await changes('t', 2 * (1 + later.length) + 1);
    await isStale(capture, ...left);
  });

  test('a snapshot of one late table leaves the other stale', async () => {
    const capture = await setUp(server, `${TABLES} CREATE TABLE v (id int PRIMARY KEY)`);
    const { start, stop, create, resume, catchUp } = capture;
    await start({ ...ALL_TABLES, 'table.include.list': 'public.t' });
    holdResyncs();
    for (const config of [{ 'snapshot.mode': 'always', 'snapshot.include.collection.list': 'public.u' }, {}]) {
      await stop();
      await create(config);
      await resume();
      await isStale(capture, 'public.v');
      await catchUp();
    }
  });

  test('a table that is created and published in one transaction has missed nothing', async () => {
    const capture = await setUp(server, TABLE);
    const { start, sql } = capture;
    await start(FILTERED);
    holdResyncs();
    await sql('CREATE TABLE u (id int PRIMARY KEY); ALTER PUBLICATION dbz_publication ADD TABLE u; CREATE TABLE v (id int PRIMARY KEY)');
    await isStale(capture, 'public.v');
  });

  test('a change from a time without the publication fails it, although the server only warns', async () => {
    const { start, sql, failure } = await setUp(server, TABLE);
    await start(WITH_OUTBOX);
    await sql(`DROP PUBLICATION dbz_publication; INSERT INTO t VALUES (2); ${PUBLISH} ALL TABLES`);
    expect(await failure()).toMatch(/older than the publication.*delete its offsets/);
  });
});

describe('a second connector', () => {
  test("leaves the first one's table in the publication, also while that is stopped", async () => {
    const { start, stop, resume, sql, changes, connect, login, database, records } = await setUp(server, TABLES);
    await start({ ...FILTERED, ...only('t') });
    await stop();
    const second = { ...login, ...FILTERED, ...only('u'), 'slot.name': `${database}_b`, 'topic.prefix': 'b' };
    await connect.create('second', second);
    await records('b.public.u', 1);
    await connect.create('second', { ...second, 'snapshot.mode': 'always' });
    await records('b.public.u', 2);
    await sql('INSERT INTO t VALUES (2)');
    await resume();
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:2']);
    expect(await sql(PUBLISHED)).toEqual([{ tablename: 't' }, { tablename: 'u' }]);
  });

  test("with a publication of its own does not keep a table in the first one's", async () => {
    const { start, sql, connect, login, database, records, until } = await setUp(server, TABLES);
    await start(FILTERED);
    await connect.create('second', {
      ...login,
      ...FILTERED,
      ...only('t'),
      'slot.name': `${database}_b`,
      'topic.prefix': 'b',
      'publication.name': 'b',
    });
    await records('b.public.t', 1);
    await sql('INSERT INTO t VALUES (2)');
    await records('b.public.t', 2);
    await start({ ...FILTERED, ...only('t') });
    await until(async () => expect(await sql(PUBLISHED)).toEqual([{ tablename: 't' }, { tablename: 't' }]));
  });

  test('on the slot of a stopped one is refused', async () => {
    const { start, stop, connect, login } = await setUp(server, TABLE);
    await start();
    await stop();
    await expect(connect.create('second', login)).rejects.toThrow(/Another connector uses the replication slot.*Change slot.name/);
  });

  test('on the same slot by another address fails, and does not wait to take it', async () => {
    const { start, stop, resume, sql, changes, connect, login, validate } = await setUp(server, TABLE);
    await start();
    const reason = /is in use by "Flotilla Connect changes". Give each connector its own slot.name/;
    expect((await validate()).warnings).toEqual([]);
    expect((await validate({ name: 'second' })).warnings).toEqual([expect.stringMatching(reason)]);
    await connect.create('second', { ...login, 'topic.prefix': 'b', 'database.hostname': 'localhost' });
    expect(await connect.failure('second', '2m')).toMatch(reason);
    await stop();
    expect((await validate({ name: 'second' })).warnings).toEqual([expect.stringMatching(/^slot.name: .*would take its changes/)]);
    await sql('INSERT INTO t VALUES (2)');
    await resume();
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:2']);
  });
});
