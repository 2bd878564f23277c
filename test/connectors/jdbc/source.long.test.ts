import { describe, expect, it } from 'vitest';
import { untilLosses } from '../../connect/findings.ts';
import { PLAIN, type Scene, upTo, withPostgresql } from './scene.ts';

const start = withPostgresql({ max_prepared_transactions: '2' });
const TABLE = 'CREATE TABLE t (id serial PRIMARY KEY, at timestamptz NOT NULL DEFAULT now());';
const INSERT = 'INSERT INTO t DEFAULT VALUES;';
const MODES = ['incrementing', 'timestamp', 'timestamp+incrementing'];
const BY_TIME = { ...PLAIN, mode: 'timestamp', 'timestamp.column.name': 'at' };
const PARTITION = { protocol: '1', table: 'public.t' };

async function moveTo({ connect, setState }: Scene, partition: Record<string, string>, offset: Record<string, number>) {
  await setState('in', 'STOPPED');
  await connect.ask((all, call) => all.alterOffsets('in', [{ partition, offset }], call));
  await setState('in', 'RUNNING');
}

// https://github.com/confluentinc/kafka-connect-jdbc/issues/172 and https://github.com/confluentinc/kafka-connect-jdbc/issues/1015
describe('a row that commits late', () => {
  const asReader = { 'connection.user': 'reader', 'connection.password': 'reading' };
  const READER = `DO $$ BEGIN CREATE ROLE reader LOGIN PASSWORD 'reading'; EXCEPTION WHEN duplicate_object THEN END $$;
    GRANT SELECT ON t TO reader;`;

  it.each(MODES.flatMap((mode) => [[mode, 'a superuser', {}] as const, [mode, 'a plain user', asReader] as const]))(
    'is waited for in the mode %s by %s, also over a restart',
    async (mode, _, login) => {
      const { source, sql, session, setState, polled, expectIds } = await start(TABLE + INSERT + READER);
      await source({ ...BY_TIME, ...login, mode });
      await expectIds([1]);
      const late = await session(`BEGIN; ${INSERT}`);
      await sql(INSERT);
      await polled();
      await setState('in', 'STOPPED');
      await setState('in', 'RUNNING');
      await polled();
      await late.query('COMMIT');
      await expectIds([1, 2, 3]);
    },
  );

  it('is waited for although its transaction has only read so far', async () => {
    const { source, sql, session, polled, expectIds } = await start(TABLE);
    const late = await session('BEGIN; SELECT 1');
    await sql(INSERT);
    await source(BY_TIME);
    await polled();
    await late.query(`${INSERT} COMMIT`);
    await expectIds([2, 1]);
  });

  it.each(['incrementing', 'timestamp'])('is waited for in a prepared transaction, in the mode %s', async (mode) => {
    const { source, sql, session, polled, expectIds } = await start(TABLE);
    await source({ ...BY_TIME, mode });
    await session(`BEGIN; ${INSERT} PREPARE TRANSACTION 'late'`);
    await sql(INSERT);
    await polled();
    await sql("COMMIT PREPARED 'late'");
    await expectIds([1, 2]);
  });

  it('is waited for although its column rounds it down to a second that has rows', async () => {
    const { source, sql, session, polled, expectIds } = await start(TABLE.replace('timestamptz', 'timestamptz(0)'));
    await source(BY_TIME);
    await sql(
      `SELECT pg_sleep(1 - extract(epoch FROM clock_timestamp()) % 1); INSERT INTO t (at) VALUES (clock_timestamp()); SELECT pg_sleep(0.2)`,
    );
    const late = await session(`BEGIN; ${INSERT}`);
    await polled();
    await late.query('COMMIT');
    await expectIds([1, 2]);
  });

  it('is given up with a warning after late.commit.wait.ms', async () => {
    const { source, sql, session, expectIds, warnings, connect } = await start(TABLE);
    await session(`BEGIN; ${INSERT}`);
    await sql(INSERT);
    await source({ ...BY_TIME, 'late.commit.wait.ms': 300 });
    await expectIds([2]);
    expect(warnings).toEqual([expect.stringContaining('jdbc.transaction-passed'), expect.stringContaining('may have been missed')]);
    await untilLosses(connect.cluster, 'lost records in 1 gap');
  });

  it('does not hold back older rows, and a reader does not hold back ids', async () => {
    const { source, sql, session, expectIds, until, task } = await start(`${TABLE} INSERT INTO t (at) VALUES ('2020-01-01')`);
    await session('BEGIN; TABLE t');
    await sql(INSERT);
    await source(BY_TIME);
    await expectIds([1]);
    await until(async () => expect((await task('in'))?.lagMs).toBeGreaterThan(0));
    await source({ ...PLAIN, mode: 'incrementing', 'topic.prefix': 'ids-' });
    await expectIds([1, 2], 'ids-t');
  });

  it.each(MODES)('is never missed among busy writers in the mode %s', async (mode) => {
    const { source, session, values, until } = await start(TABLE);
    await source({ ...BY_TIME, mode, 'poll.interval.ms': 5 });
    const write = async (writer: number) => {
      const client = await session('');
      for (const at of upTo(20)) await client.query(`BEGIN; ${INSERT} SELECT pg_sleep(${((at * 7 + writer * 3) % 11) * 0.02}); COMMIT`);
    };
    await Promise.all(upTo(5).map(write));
    await until(async () => expect((await values()).map(({ id }) => id).sort((a, b) => a - b)).toEqual(upTo(100, 1)));
  });
});

// https://github.com/confluentinc/kafka-connect-jdbc/issues/598
describe('a restart among equal timestamps', () => {
  const rowsOf = (id: string) => `INSERT INTO t SELECT ${id}, '2024-01-01 00:00:00.000001' FROM generate_series(1, 60) n ORDER BY random()`;
  it.each([
    ['a primary key', `${TABLE} ${rowsOf('n')}`, {}],
    ['no key, and rows that are all the same', `CREATE TABLE t (id int, at timestamp NOT NULL); ${rowsOf('n / 25')}`, {}],
    ['a query', `${TABLE} ${rowsOf('n')}`, { query: 'SELECT * FROM t WHERE id > 0 -- all', 'topic.prefix': 't' }],
    ['ids that repeat', `CREATE TABLE t (id int NOT NULL, at timestamp NOT NULL); ${rowsOf('n / 25')}`, { mode: 'timestamp+incrementing' }],
  ])('loses and repeats nothing with %s', async (_, sql, config) => {
    const { source, connect, rows, values, until, polled, cluster } = await start(sql);
    const all = { ...BY_TIME, 'incrementing.column.name': 'id', 'batch.max.rows': 4, ...config };
    const ids = async () => (await values()).map(({ id }) => id).sort((a, b) => a - b);
    // The limit makes each start end among the equal rows.
    await source({ ...all, 'query.suffix': 'LIMIT 10', 'poll.interval.ms': 1_000_000 });
    await until(async () => (await cluster.records('t')).length === 10);
    await connect.crash();
    await until(async () => (await cluster.records('t')).length === 20);
    await source(all);
    const expected = (await rows('SELECT id FROM t ORDER BY id')).map(Number);
    await until(async () => expect(await ids()).toEqual(expected));
    await polled();
    expect(await ids()).toEqual(expected);
  });
});

describe('offsets', () => {
  const ROWS = `CREATE TABLE t (id bigint PRIMARY KEY, at timestamp NOT NULL);
    INSERT INTO t VALUES (1, '2024-01-01 01:00:00.123456'), (2, '2024-01-01 01:00:00.123456'), (-5, '2024-01-01 01:00:00.123457')`;
  const BOTH = { ...BY_TIME, mode: 'timestamp+incrementing', 'incrementing.column.name': 'ID', 'db.timezone': 'Europe/Berlin' };
  const AT = { timestamp: Date.parse('2024-01-01T00:00:00.123Z'), timestamp_nanos: 123_456_000 };

  it("have the original's form, with microseconds", async () => {
    const scene = await start(ROWS);
    await scene.source(BOTH);
    await scene.expectIds([1, 2, -5]);
    expect(await scene.connect.offsets('in')).toEqual([
      { partition: PARTITION, offset: { ...AT, timestamp_nanos: 123_457_000, incrementing: -5, seen: expect.any(String) } },
    ]);
    await moveTo(scene, PARTITION, { ...AT, incrementing: 1 });
    await scene.expectIds([1, 2, -5, 2, -5]);
    await expect(moveTo(scene, PARTITION, { timestamp: 1.5 })).rejects.toThrow('must be an integer');
  });

  it("are found under the name that the original's old versions used", async () => {
    const scene = await start(ROWS);
    await scene.source({ ...BOTH, 'table.whitelist': 'none' });
    await moveTo(scene, { table: 't' }, { ...AT, incrementing: 2 });
    await scene.source(BOTH);
    await scene.expectIds([-5]);
  });

  it('keep an id that a double would change', async () => {
    const { source, sql, setState, cluster, polled } = await start('CREATE TABLE t AS SELECT 9007199254740993 AS id');
    await source({
      ...PLAIN,
      mode: 'incrementing',
      query: 'SELECT id FROM t;',
      'topic.prefix': 't',
      'incrementing.column.name': 'id',
    });
    await polled();
    await setState('in', 'STOPPED');
    await sql('INSERT INTO t VALUES (9007199254740994)');
    await setState('in', 'RUNNING');
    await polled();
    expect((await cluster.records('t')).map(({ value }) => value)).toEqual(['{"id":9007199254740993}', '{"id":9007199254740994}']);
  });

  it('keep the first "now" of timestamp.initial', async () => {
    const { source, sql, setState, polled, expectIds } = await start(TABLE + INSERT);
    await source({ ...BY_TIME, 'timestamp.initial': -1 });
    await polled();
    await setState('in', 'STOPPED');
    await sql(INSERT);
    await setState('in', 'RUNNING');
    await expectIds([2]);
  });
});

describe('tables', () => {
  it('are chosen by patterns, divided among tasks, and noticed when they come and go', async () => {
    const { source, sql, connect, expectIds, until } = await start(`
      CREATE SCHEMA "a ""b"""; CREATE TABLE "a ""b"""."Odd" ("the id" serial, id int); INSERT INTO "a ""b"""."Odd" (id) VALUES (7);
      ${TABLE} ${INSERT} CREATE TABLE tmp (x text); CREATE VIEW v AS SELECT 1`);
    const lists = { 'table.include.list': 'public\\..*,a.*', 'table.exclude.list': '.*\\.tmp' };
    await source({ ...PLAIN, ...lists, mode: 'incrementing', 'tasks.max': 2, 'table.poll.interval.ms': 200, 'topic.prefix': 'db.' });
    await expectIds([7], 'db.Odd');
    await sql('DROP TABLE "a ""b"""."Odd"; CREATE TABLE new (id int GENERATED ALWAYS AS IDENTITY); INSERT INTO new DEFAULT VALUES');
    await expectIds([1], 'db.new');
    const shares = [{ tables: '[["public","new"]]' }, { tables: '[["public","t"]]' }];
    await until(async () => expect((await connect.status('in')).tasks.map(({ share }) => share)).toEqual(shares));
    await expectIds([1], 'db.t');
  });

  it('can each have their own columns, and can gain one', async () => {
    const { source, sql, values, until } = await start(`
      CREATE TABLE t (id int, made timestamp NOT NULL, changed timestamptz); INSERT INTO t VALUES (1, '2020-01-01'), (2, '2020-01-02')`);
    await source({ ...PLAIN, mode: 'timestamp', 'timestamp.columns.mapping': '.*\\.t:[changed|made],other:[at]', 'db.timezone': 'GMT+2' });
    await until(async () => expect(await values()).toHaveLength(2));
    await sql("ALTER TABLE t ADD note text; UPDATE t SET changed = '2021-01-01Z', note = 'new' WHERE id = 1");
    const changed = { id: 1, made: '2019-12-31T22:00:00.000000Z', changed: '2021-01-01T00:00:00.000000Z', note: 'new' };
    await until(async () => expect((await values()).slice(2)).toEqual([changed]));
  });

  it('are read again and again in bulk', async () => {
    const { source, values, until } = await start(`CREATE VIEW t AS SELECT generate_series(1, 40) AS id; CREATE VIEW other AS SELECT 1`);
    await source({ ...PLAIN, mode: 'bulk', 'table.types': 'VIEW', 'table.blacklist': 'public.other', 'batch.max.rows': 8 });
    await until(async () => expect((await values()).slice(0, 80).map(({ id }) => id)).toEqual([...upTo(40, 1), ...upTo(40, 1)]));
  });

  it('are read through a cursor, in small fetches if their rows are large', async () => {
    const { source, session, cluster, expectRows } = await start(`
      CREATE FUNCTION big(n int) RETURNS text LANGUAGE plpgsql AS $$
        BEGIN IF n = 40 THEN PERFORM pg_advisory_xact_lock(1); END IF; RETURN repeat('x', 500000); END $$`);
    await session('SELECT pg_advisory_lock(1)');
    await source({ ...PLAIN, mode: 'bulk', query: 'SELECT big(n) FROM generate_series(1, 100) n', 'topic.prefix': 't' });
    await expectRows("SELECT query FROM pg_stat_activity WHERE wait_event = 'advisory'", ['FETCH 9 FROM rows']);
    expect(await cluster.records('t', { count: 34 })).toHaveLength(34);
  });

  it.each([
    ['CREATE TABLE t (id int, at timestamp)', {}, 'allows null in at'],
    ['CREATE TABLE t (id int, at text NOT NULL)', {}, 'has no timestamps in at'],
    ['CREATE TABLE t (id int)', {}, 'has no column at. It has id'],
    ['CREATE TABLE t (id int)', { mode: 'incrementing' }, 'Set incrementing.column.name'],
    [`${TABLE} CREATE SCHEMA s; CREATE TABLE s.t ()`, {}, 'public.t and s.t would share a topic'],
    ['', { mode: 'bulk', query: 'SELECT 1 AS a, 2 AS a', 'topic.prefix': 't' }, 'two columns called a'],
    [TABLE, { mode: 'bulk', query: "SELECT nextval('t_id_seq')", 'topic.prefix': 't' }, 'read-only'],
  ])('fail with advice if they cannot be read (%#)', async (sql, config, message) => {
    const { source, connect } = await start(sql);
    await source({ ...BY_TIME, ...config });
    expect(await connect.failure('in')).toContain(message);
  });
});
