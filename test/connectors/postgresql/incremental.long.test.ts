/** Incremental snapshots on a real server. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { SEED, upTo } from '../../seeds.ts';
import { CHUNK_SIZE, checkChurn, ROWS } from '../debezium/churn.ts';
import { staleTables } from '../debezium/copies.ts';
import { copyOf, PLACEHOLDER, readIds, snapshotsOf, where } from '../debezium/snapshots.ts';
import { exampleOf } from '../manual.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, setUp } from './capture.ts';

const large = (seed: number | string) => `repeat(md5((${seed})::text), 70)`;
const tableOf = (rows: number, name = 't') => `
  CREATE TABLE ${name} (id int PRIMARY KEY, version int NOT NULL, place int NOT NULL, large text);
  ALTER TABLE ${name} ALTER large SET STORAGE EXTERNAL;
  INSERT INTO ${name} SELECT id, 0, id / 3, ${large('id')} FROM generate_series(1, ${rows}) id;`;
/** As a condition, it holds a chunk after its state is fixed, while another session has the advisory lock of its argument. */
const GATE = `CREATE FUNCTION gate(n int) RETURNS bool LANGUAGE plpgsql AS
  $$ BEGIN WHILE NOT pg_try_advisory_xact_lock_shared(n) LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN true; END $$;`;
const SIGNALS = 'CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048));';

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start({ synchronous_standby_names: 'absent', synchronous_commit: 'local' });
});
afterAll(() => server.close());

async function started(statements: string, config: GivenConfig = {}) {
  const capture = await setUp(server, GATE + statements);
  await capture.start({ 'snapshot.mode': 'no_data', 'incremental.snapshot.chunk.size': 5, ...config });
  return { ...capture, ...toolsOf(capture) };
}

function toolsOf({ sql, database, until, changes, connect }: Awaited<ReturnType<typeof setUp>>) {
  const session = async () => {
    const client = await server.connect(database);
    onTestFinished(() => client.end());
    return client;
  };
  /** Holds the chunk with this row, for a snapshot with the condition `gate(id)`. */
  const hold = async (id: number) => {
    const client = await session();
    await client.query(`SELECT pg_advisory_lock(${id})`);
    const isHeld = `SELECT FROM pg_stat_activity WHERE datname = '${database}' AND wait_event = 'PgSleep'`;
    return {
      reached: () => until(async () => (await sql(isHeld)).length > 0),
      release: () => client.query('SELECT pg_advisory_unlock_all()'),
    };
  };
  const expectCopy = async (table = 't') => expect(copyOf(await changes(table))).toEqual(await sql(`SELECT * FROM ${table} ORDER BY id`));
  return { ...snapshotsOf(connect, NAME), session, hold, expectCopy };
}

describe('a chunk never overwrites a newer change', () => {
  test.each([
    ['its key', {}],
    ['a surrogate key that changes', { 'surrogate-key': 'place' }],
  ])('while rows change and workers crash, by %s', async (_, request) => {
    const { connect, sql, session, changes } = await started(tableOf(ROWS), { 'incremental.snapshot.chunk.size': CHUNK_SIZE });
    const clients = [await session(), await session()];
    await clients[1]?.query('SET synchronous_commit = off');
    const conflict = (error: { code: string }) => expect(['23505', '25P02', '40P01']).toContain(error.code);
    const writers = clients.map((client) => (statement: string) => client.query(statement).catch(conflict));
    const rows = () => sql('SELECT * FROM t ORDER BY id');
    await checkChurn({ connect, name: NAME, seed: SEED, table: 'public.t', request, writers, large, rows, changes: () => changes('t') });
  });

  test('of any kind, and the changes flow while it is read', async () => {
    const { sql, begin, ended, hold, changes, expectCopy } = await started(tableOf(12), {
      'incremental.snapshot.chunk.size': 10,
      'unavailable.value.placeholder': PLACEHOLDER,
    });
    const gate = await hold(10);
    await sql('UPDATE t SET version = 1 WHERE id = 12');
    await changes('t', 1);
    const id = await begin('public.t', where('gate(id)'));
    await gate.reached();
    await sql(`UPDATE t SET version = 1 WHERE id = 1; UPDATE t SET version = 1, large = 'small' WHERE id = 2; DELETE FROM t WHERE id = 3;
      UPDATE t SET id = 0 WHERE id = 4; UPDATE t SET id = 3 WHERE id = 11`);
    expect(readIds(await changes('t', 11))).toEqual([]);
    await gate.release();
    expect(await ended(id)).toEqual({ id, state: 'done', tables: 1, completed: 1, rows: 8 });
    // The update of 1 lacks the large value, so the row still needs its record.
    expect(readIds(await changes('t'))).toEqual([1, 5, 6, 7, 8, 9, 10, 12]);
    await expectCopy();
  });

  test('that gives no record', async () => {
    const { sql, begin, ended, hold, catchUp, expectCopy } = await started(tableOf(4), {
      'skipped.operations': 'u',
      'status.update.interval.ms': 100,
    });
    await sql('UPDATE t SET version = 1');
    await catchUp();
    const gate = await hold(4);
    const id = await begin('public.t', where('gate(id)'));
    await gate.reached();
    await sql(`UPDATE t SET version = 2, large = 'small'`);
    await gate.release();
    await ended(id);
    await expectCopy();
  });

  test.each(['this run', 'an earlier run'])('that %s has streamed, and that other sessions do not see yet', async (run) => {
    const { sql, connect, session, begin, reaches, ended, hold, changes, expectCopy } = await started(tableOf(8));
    await sql('UPDATE t SET version = 1 WHERE id = 1');
    const gate = await hold(5);
    const id = await begin('public.t', where('gate(id)'));
    await gate.reached();
    const writer = await session();
    await writer.query('SET synchronous_commit = on');
    const commit = writer.query(`BEGIN; UPDATE t SET version = 1, large = 'small' WHERE id = 6; DELETE FROM t WHERE id = 7; COMMIT`);
    expect(brief(await changes('t', 4))).toEqual(['u:1', 'u:6', 'd:7', 'tombstone']);
    if (run === 'an earlier run') await connect.crash();
    await gate.release();
    await reaches(id, ({ reason }) => /waits for the transaction \d+/.test(reason ?? ''));
    await sql(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`);
    await commit;
    expect(await ended(id)).toMatchObject({ state: 'done' });
    await expectCopy();
  });

  test.each([
    ['a truncate', `TRUNCATE t; INSERT INTO t VALUES (2, 5, 0, 'new')`],
    ['a new column', `ALTER TABLE t ADD note text; UPDATE t SET note = 'new'`],
    ['a dropped column', 'ALTER TABLE t DROP place; UPDATE t SET version = 2'],
  ])('such as %s right after it was read', async (_, statements) => {
    const { sql, until, begin, ended, hold, changes, expectCopy } = await started(tableOf(4), { 'skipped.operations': 'none' });
    await sql('UPDATE t SET version = 1');
    await changes('t', 4);
    const gate = await hold(4);
    const id = await begin('public.t', where('gate(id)'));
    await gate.reached();
    const altered = sql(statements);
    await until(async () => (await sql('SELECT FROM pg_locks WHERE NOT granted')).length > 0);
    await gate.release();
    await altered;
    await ended(id);
    await sql(`INSERT INTO t VALUES (99, 0, '0')`);
    await until(async () => brief(await changes('t')).includes('c:99'));
    await expectCopy();
  });
});

describe('paging', () => {
  const KEYS: Readonly<Record<string, readonly string[]>> = {
    'text COLLATE "en-x-icu"': ['a', 'B', 'b', "o'c", '\\', '', 'é', 'Z', '😀'],
    'far.citext': ['a', 'B', 'c', 'D', 'e', 'F'],
    'char(3)': ['a', 'ab', 'abc', 'b'],
    bigint: ['-9223372036854775808', '9007199254740992', '9007199254740993', '9223372036854775807'],
    numeric: ['-1', '0.10', '0.1000000000000000000001', '9', '10'],
    float4: ['-Infinity', '0.1', '0.3', '1e-30', 'NaN'],
    bytea: ['\\x', '\\x00', '\\x5c27', '\\xff'],
    uuid: ['a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '00000000-0000-0000-0000-000000000001'],
    timestamptz: ['-infinity', '0044-03-15 BC', '2024-10-27 02:30:00.000001+02', '2024-10-27 02:30:00.000002+02', 'infinity'],
    interval: ['-1 day', '23 hours', '1 mon'],
    mood: ['sad', 'ok', 'happy'],
    feeling: ['sad', 'ok', 'happy'],
    pair: ['(1,b)', '(1,a)', '(2,)'],
    'int[]': ['{}', '{2}', '{10,1}'],
    'bit(3)': ['001', '010', '100'],
    inet: ['10.0.0.2', '9.0.0.1', '::1'],
    jsonb: ['{"a": 1}', '[1]', '"x"'],
    money: ['-1', '1000.5', '2'],
    bool: ['t', 'f'],
  };

  test('reads each row once, with a key of any type, alone or after another column', async () => {
    const tables = Object.entries(KEYS).map(([type, values], at) => {
      const list = `unnest(ARRAY[${values.map((value) => `$$${value}$$`).join()}]) WITH ORDINALITY v(k, n)`;
      return `CREATE TABLE a${at} (id int, k ${type} PRIMARY KEY); INSERT INTO a${at} SELECT n, k::${type} FROM ${list};
        CREATE TABLE b${at} (id int, k ${type}, "G g" int, PRIMARY KEY ("G g", k));
        INSERT INTO b${at} SELECT id + g * ${values.length}, k, -g FROM a${at}, generate_series(0, 1) g;`;
    });
    const types = `CREATE SCHEMA far; CREATE EXTENSION citext SCHEMA far; CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
      CREATE DOMAIN feeling AS mood; CREATE TYPE pair AS (n int, t text);`;
    const { snapshot, changes } = await started(types + tables.join(''), { 'incremental.snapshot.chunk.size': 1 });
    expect(await snapshot('public.[ab]\\d+')).toMatchObject({ state: 'done', completed: 2 * tables.length });
    for (const [at, [type, values]] of Object.entries(KEYS).entries())
      for (const [table, count] of [[`a${at}`, values.length] as const, [`b${at}`, 2 * values.length] as const])
        expect(
          readIds(await changes(table))
            .map(Number)
            .sort((a, b) => a - b),
          type,
        ).toEqual(upTo(count));
  });

  test('reads partitions through their root, large rows in smaller chunks, and a table without a key by its surrogate key', async () => {
    const { snapshot, changes } = await started(
      `CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE empty (id int PRIMARY KEY);
       CREATE TABLE p0 PARTITION OF whole FOR VALUES WITH (MODULUS 2, REMAINDER 0);
       CREATE TABLE p1 PARTITION OF whole FOR VALUES WITH (MODULUS 2, REMAINDER 1); INSERT INTO whole SELECT generate_series(1, 45);
       CREATE TABLE wide (id int PRIMARY KEY, pad text); INSERT INTO wide SELECT generate_series(1, 12), repeat('x', 900000);
       CREATE TABLE bare (id int); INSERT INTO bare SELECT generate_series(25, 1, -1)`,
      { 'publish.via.partition.root': true, 'incremental.snapshot.chunk.size': 20 },
    );
    expect(await snapshot('public.(whole|empty|wide|bare)', { 'surrogate-key': 'id' })).toMatchObject({
      state: 'done',
      tables: 4,
      rows: 82,
    });
    for (const [table, count] of Object.entries({ whole: 45, wide: 12, bare: 25 }))
      expect(readIds(await changes(table))).toEqual(upTo(count));
  });

  test('begins again if the key changes, and gives up a table that is dropped', async () => {
    const { sql, begin, send, reaches, ended, hold, changes } = await started(tableOf(12) + tableOf(12, 'u'));
    const interrupted = async (table: string, statement: string) => {
      const gate = await hold(6);
      const id = await begin(table, where('gate(id::int)'));
      await gate.reached();
      await send('pause-snapshot');
      await reaches(id, ({ state, rows }) => state === 'paused' && rows === 5);
      await gate.release();
      await sql(statement);
      await send('resume-snapshot');
      return ended(id);
    };
    expect(await interrupted('public.t', 'ALTER TABLE t ALTER id TYPE text')).toMatchObject({ state: 'done', rows: 17 });
    expect(readIds(await changes('t')).slice(5)).toEqual(upTo(12).map(String).sort());
    expect(await interrupted('public.u', 'DROP TABLE u')).toMatchObject({
      state: 'failed',
      reason: expect.stringContaining('no longer exists'),
    });
  });
});

describe('signals', () => {
  test("the manual's table and topic are obeyed once, also over crashes, and the signal table gets no records", async () => {
    const {
      'signal.data.collection': table = '',
      'signal.enabled.channels': channels = '',
      'signal.kafka.topic': topic = '',
    } = exampleOf('incremental-snapshots.md', 'PostgresConnector');
    const { sql, connect, cluster, shows, ended, changes } = await started(`${SIGNALS.replace('signals', table)} ${tableOf(7)}`, {
      'signal.data.collection': table,
      'signal.enabled.channels': channels,
      'signal.kafka.topic': topic,
      'table.include.list': 'public.t',
      'publication.autocreate.mode': 'filtered',
    });
    await shows(/The signal topic .* does not exist/);
    const client = await cluster.client();
    await client.admin.createTopic({ name: topic, partitions: 2 });
    const data = (filter: string) => ({ 'data-collections': ['public.t'], type: 'INCREMENTAL', ...where(filter) });
    await sql(
      `INSERT INTO ${table} VALUES ('a', 'execute-snapshot', '${JSON.stringify(data('id < 3'))}'), ('b', 'log', '{"message": "hi"}')`,
    );
    await connect.crash();
    await ended('a');
    const value = JSON.stringify({ id: 'c', type: 'execute-snapshot', data: data('id > 5') });
    await client.producer().sendBatch(topic, [
      { key: 'other', value, partition: 0 },
      { key: 'db', value, partition: 1 },
    ]);
    await ended('c');
    await connect.crash();
    await client
      .producer()
      .send(topic, { key: 'db', value: JSON.stringify({ type: 'execute-snapshot', data: data('id = 4') }), partition: 0 });
    await ended(`${topic}/0@1`);
    expect(readIds(await changes('t'))).toEqual([1, 2, 6, 7, 4]);
    expect(await connect.ask((all, call) => all.topics(NAME, call))).toEqual(['db.public.t']);
    await shows();
  });

  test('stop ends one table or all, and a pause outlasts a crash', async () => {
    const { connect, send, begin, reaches, ended, hold, changes } = await started(tableOf(12) + tableOf(2, 'u'));
    const gate = await hold(6);
    const first = await begin(['public.t', 'public.u'], where('gate(id)'));
    const second = await begin('public.t', where('gate(id)'));
    await reaches(first, ({ rows }) => rows === 5);
    await send('pause-snapshot');
    await connect.crash();
    expect(await reaches(second, ({ state }) => state === 'paused')).toMatchObject({ rows: 0, table: 'public.t' });
    await send('stop-snapshot', { 'data-collections': ['public.t'], type: 'incremental' });
    await send('resume-snapshot');
    expect([await ended(first), await ended(second)]).toMatchObject([
      { state: 'stopped', completed: 1, rows: 7 },
      { state: 'stopped', rows: 0 },
    ]);
    const third = await begin('public.t', where('id > 5 AND gate(id)'));
    await gate.reached();
    await send('stop-snapshot');
    expect(await ended(third)).toMatchObject({ state: 'stopped' });
    expect(readIds(await changes('t'))).toEqual(upTo(5));
  });

  test('what cannot be done is a warning, and the changes go on', async () => {
    const { sql, shows, snapshot, begin, ended, changes } = await started(
      `${SIGNALS} ${tableOf(2)} CREATE TABLE bare (id int, n int); ALTER TABLE bare REPLICA IDENTITY FULL;
       INSERT INTO bare VALUES (1, NULL), (1, 2); CREATE SEQUENCE s`,
      { 'signal.data.collection': 'public.signals' },
    );
    const reasonOf = async (...request: Parameters<typeof snapshot>) => {
      const { state, reason } = await snapshot(...request);
      return `${state}: ${reason}`;
    };
    expect(await reasonOf('public.bare')).toMatch(/^failed: .* It has no key/);
    expect(await reasonOf('public.bare', { 'surrogate-key': 'id' })).toMatch(/id has a value twice/);
    expect(await reasonOf('public.bare', { 'surrogate-key': 'n' })).toMatch(/n has a NULL/);
    expect(await reasonOf('public.t', { 'surrogate-key': 'id"; --' })).toMatch(/has no column/);
    expect(await reasonOf('public.t', where('true) OR (true'))).toMatch(/syntax error/);
    expect(await reasonOf('public.t', where('true; DELETE FROM t; SELECT'))).toMatch(/multiple commands/);
    expect(await reasonOf('public.t', where(`nextval('s') > 0`))).toMatch(/read-only transaction/);
    expect(await reasonOf('public.t', { 'additional-conditions': [{ 'data-collection': 't', filter: 'id = 1' }] })).toMatch(
      /matches none of its tables/,
    );
    await expect(begin('public.t', { type: 'blocking' })).rejects.toThrow('There are no blocking snapshots.');
    expect(await snapshot(['public.t', 'orders'])).toMatchObject({ state: 'failed', completed: 1, rows: 2 });
    await sql(`INSERT INTO signals VALUES ('bad', 'execute-snapshot', '{'); INSERT INTO t VALUES (3, 0, 0)`);
    await ended('bad');
    await shows(
      /snapshot of public.bare has failed/,
      /only in part. No captured table matches orders/,
      /The signal bad is refused. It is not valid JSON/,
    );
    expect(brief(await changes('t', 3))).toEqual(['r:1', 'r:2', 'c:3']);
  });

  test('a signal table that is missing is a warning', async () => {
    const { shows } = await started(tableOf(1), { 'signal.data.collection': 'public.signals' });
    await shows(/No signals arrive from public.signals/);
  });
});

test('a table is added while changes go on, by a user who cannot write, and its staleness ends for good', async () => {
  const { sql, database, connect, create, session, shows, snapshot, changes, expectCopy, start } = await setUpLate();
  const isStale = (...tables: string[]) =>
    connect.cluster.until(async () => expect(Object.keys(await staleTables(connect, NAME))).toEqual(tables), '2m');
  const config = { 'database.user': database, 'publication.autocreate.mode': 'disabled' };
  await start({ ...config, 'table.include.list': 'public.t' });
  // It writes before the table is published, so the stream never has its change.
  const early = await session();
  await early.query(`BEGIN; UPDATE u SET version = 1 WHERE id = 1`);
  await sql('ALTER PUBLICATION dbz_publication ADD TABLE u, v');
  await create({ ...config, 'table.include.list': 'public.[tuv]' });
  await isStale('public.u', 'public.v');
  await sql('UPDATE t SET version = 1 WHERE id = 1');
  expect(brief(await changes('t', 3))).toEqual(['r:1', 'r:2', 'u:1']);
  await early.query('COMMIT');
  await isStale();
  await expectCopy('u');
  await expectCopy('v');
  await shows();
  await connect.ask((all, call) => all.restartTask(NAME, 0, call));
  await snapshot('public.t');
  await shows();
  await isStale();
});

async function setUpLate() {
  const capture = await setUp(server, `${tableOf(2)} ${tableOf(9, 'u')} ${tableOf(2, 'v')} CREATE PUBLICATION dbz_publication FOR TABLE t`);
  const { sql, database } = capture;
  await sql(`CREATE ROLE ${database} LOGIN REPLICATION PASSWORD '${server.password}'; GRANT SELECT ON t, u, v TO ${database}`);
  return { ...capture, ...toolsOf(capture) };
}
