import { checkSink, checkSource } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import { jdbcSink, jdbcSource } from '../../../connectors/jdbc/index.ts';
import { PLAIN, TOLERANT, UPSERT, upTo, withPostgresql } from './scene.ts';

const start = withPostgresql();
const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, at timestamptz NOT NULL DEFAULT now());';
const COLUMNS = { 'incrementing.column.name': 'id', 'timestamp.column.name': 'at' };
const QUICK = { 'errors.retry.delay.max.ms': 300 };

describe('while the worker is killed again and again', () => {
  it.each(['incrementing', 'timestamp', 'timestamp+incrementing'])('the source delivers each row once in the mode %s', async (mode) => {
    const { sourceConfig, sql } = await start(TABLE);
    await checkSource({
      source: jdbcSource,
      topic: 't',
      config: { ...sourceConfig, ...COLUMNS, mode, 'batch.max.rows': 10 },
      add: (ids) => sql(`INSERT INTO t SELECT unnest(ARRAY[${ids}])`),
      idOf: ({ value }) => JSON.parse(value ?? '').id,
    });
  });

  it.each([
    ['an upsert', UPSERT],
    ['an insert with the coordinates as its key', { 'pk.mode': 'kafka' }],
    ['an insert', {}],
  ])('the sink loses nothing with %s', async (_, config) => {
    const { sinkConfig, rows } = await start();
    await checkSink({
      sink: jdbcSink,
      config: { ...sinkConfig, ...config, 'auto.create': true, 'batch.size': 20 },
      written: async () => (await rows('SELECT id FROM t').catch(() => [])).map(Number),
      badRecords: [{ key: '"x"', value: '{"id":"x"}' }],
    });
  });
});

it('a source and a sink wait out a crash and a restart of the database', async () => {
  const { server, source, sink, sql, task, until, cluster, expectRows, expectIds } = await start(`
    ${TABLE} CREATE TABLE copy (id int PRIMARY KEY, at timestamptz); INSERT INTO t SELECT generate_series(0, 499)`);
  await source({ ...PLAIN, ...COLUMNS, ...QUICK, mode: 'timestamp', 'table.whitelist': 't', 'batch.max.rows': 5 });
  await cluster.until(() => cluster.records('t'));
  await sink({ ...UPSERT, ...QUICK, 'pk.mode': 'record_value', 'table.name.format': 'copy', 'batch.size': 10 });
  for (const mode of ['immediate', 'fast'] as const) {
    await server.stop(mode);
    await until(async () =>
      expect(await task('in')).toMatchObject({ state: 'RUNNING', waiting: expect.stringContaining('PostgreSQL at') }),
    );
    await server.restart();
    await until(async () => expect(await task('in')).not.toHaveProperty('waiting'));
  }
  await sql('INSERT INTO t VALUES (500)');
  await expectRows('SELECT count(*) FROM copy', ['501']);
  await expectIds(upTo(501));
});

describe('the sink tries a batch again', () => {
  const WAITER = "FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";

  it('after a deadlock', async () => {
    const { sink, send, session, expectRows, warnings } = await start('CREATE TABLE t (id int PRIMARY KEY, n int)');
    const other = await session("SET deadlock_timeout = '1min'; BEGIN; INSERT INTO t VALUES (2, 0)");
    await send([
      [1, { n: 1 }],
      [2, { n: 2 }],
    ]);
    // The sink looks for a deadlock only once, so the other session must be waiting by then.
    await sink({ ...UPSERT, 'connection.options': '-c deadlock_timeout=3s' });
    await expectRows(`SELECT count(*) ${WAITER}`, ['1']);
    await other.query('INSERT INTO t VALUES (1, 0); COMMIT');
    await expectRows('SELECT * FROM t ORDER BY id', ['1|1', '2|2']);
    expect(warnings.join()).toContain('deadlock detected');
  });

  it('after it loses its connection at the commit, and rejects no record twice', async () => {
    const { sink, send, sql, session, expectRows, deadLetters } = await start('CREATE TABLE t (id int)');
    // A commit waits for a standby that does not exist.
    const admin = await session("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
    await admin.query('SELECT pg_reload_conf(), pg_sleep(0.5)');
    await send([{ id: 1 }, { id: 'bad' }]);
    await sink(TOLERANT);
    const committing = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    await expectRows(`SELECT count(*) ${committing}`, ['1']);
    await sql(`SELECT pg_terminate_backend(pid) ${committing}`);
    await admin.query('ALTER SYSTEM RESET synchronous_standby_names');
    await admin.query('SELECT pg_reload_conf()');
    // The first commit had taken effect, which is why an insert is only at least once.
    await expectRows('TABLE t', ['1', '1']);
    expect(Object.keys(await deadLetters(1))).toEqual(['1']);
  });

  it('while the database takes no writes', async () => {
    const { sink, send, server, database, task, until, expectRows } = await start('CREATE TABLE t (id int)');
    await server.query(`ALTER DATABASE ${database} SET default_transaction_read_only = on`);
    await send([{ id: 1 }]);
    await sink(QUICK);
    await until(async () => expect((await task('out'))?.waiting).toContain('read-only'));
    await server.query(`ALTER DATABASE ${database} RESET ALL`);
    await expectRows('TABLE t', ['1']);
  });

  it('after socketTimeout, and leaves no session when it is stopped', async () => {
    const { sink, send, session, url, task, until, setState, expectRows } = await start('CREATE TABLE t (id int)');
    const other = await session('BEGIN; LOCK t');
    await send([{ id: 1 }]);
    await sink({ 'connection.url': `${url}?socketTimeout=1` });
    await until(async () => expect((await task('out'))?.waiting).toContain('timeout'));
    await other.query('COMMIT');
    await expectRows('TABLE t', ['1']);
    await setState('out', 'STOPPED');
    await expectRows("SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'flotilla%'", []);
  });
});
