import { beforeEach, describe, expect, it } from 'vitest';
import { holdResyncs } from '../../debezium/copies.ts';
import { brief, KINDS, NAME, numbers, replay, setUp, TABLE, withBinlog } from './scene.ts';

// These tests look at the stream's own records and marks.
beforeEach(holdResyncs);

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind);

  it('gives a snapshot and then each change, and goes on after a stop with the columns of the time', async () => {
    const { sql, start, stop, resume, changes, database } = await setUp(server(), `${TABLE}; INSERT INTO t VALUES (1, 'a'), (2, 'b')`);
    await start();
    await sql(`INSERT INTO t VALUES (3, 'c'); UPDATE t SET v = 'd' WHERE id = 1; UPDATE t SET id = 4 WHERE id = 2`);
    await changes('t', 7);
    await stop();
    await sql(`DELETE FROM t WHERE id = 3; ALTER TABLE t ADD w text FIRST; INSERT INTO t VALUES ('w', 5, 'v');
      ALTER TABLE t MODIFY v text FIRST, MODIFY w text AFTER id; FLUSH LOGS; INSERT INTO t VALUES ('v', 6, 'w')`);
    await resume();
    const all = await changes('t', 11);
    expect(brief(all)).toEqual(['r:1', 'r:2', 'c:3', 'u:1', 'd:2', 'tombstone', 'c:4', 'd:3', 'tombstone', 'c:5', 'c:6']);
    expect(all[3]).toMatchObject({ before: { v: 'a' }, after: { v: 'd' }, source: { db: database, table: 't', server_id: 1 } });
    expect(all.slice(-2).map((each) => each?.after)).toEqual([5, 6].map((id) => ({ id, v: 'v', w: 'w' })));
  });

  it('follows a table that an online tool swaps with its changed copy, and announces each statement', async () => {
    const { sql, start, changes, records, stale, database } = await setUp(server(), `${TABLE}; INSERT INTO t VALUES (1, 'a')`);
    await start({ 'table.include.list': `${database}.t` });
    await sql(`CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho ADD n int FIRST; INSERT INTO _t_gho SELECT 7, t.* FROM t;
      RENAME TABLE t TO _t_del, _t_gho TO t; DROP TABLE _t_del; UPDATE t SET n = 8`);
    expect((await changes('t', 2))[1]).toMatchObject({ before: { n: 7, id: 1, v: 'a' }, after: { n: 8, id: 1, v: 'a' } });
    const announced = (await records('db')).map(({ value }) => JSON.parse(value ?? '').ddl);
    expect(announced.slice(-3)).toEqual(['RENAME TABLE t TO _t_del', 'RENAME TABLE _t_gho TO t', `DROP TABLE \`${database}\`.\`_t_del\``]);
    await stale({ t: /Another table was renamed to it/ });
  });

  it('asks the server for a table that it has not followed, and stops if that was changed again', async () => {
    const other = await server().newDatabase(`${TABLE}; CREATE TABLE u LIKE t`);
    const { sql, start, stop, resume, changes, failure, stale } = await setUp(server(), '');
    await start();
    await sql(`RENAME TABLE ${other.name}.t TO t; INSERT INTO t VALUES (1, 'a')`);
    expect((await changes('t', 1))[0]?.after).toEqual({ id: 1, v: 'a' });
    await stale({ t: /renamed to it/ });
    await stop();
    await sql(`RENAME TABLE ${other.name}.u TO u; INSERT INTO u VALUES (1, 'a'); ALTER TABLE u RENAME COLUMN v TO w`);
    await resume();
    expect(await failure()).toMatch(/columns cannot be named \(\w+\.u, at binlog.*changed again at binlog/);
  });

  it('tells of a dropped table, but not of one that DROP TABLE IF EXISTS did not find', async () => {
    const { sql, start, catchUp, stale } = await setUp(server(), TABLE);
    await start();
    await sql('DROP TABLE IF EXISTS u, t; CREATE TABLE u (id int PRIMARY KEY)');
    await catchUp();
    await stale({ t: /dropped/ });
  });

  it('notices a change of a table that was not logged', async () => {
    const { sql, start, changes, stale } = await setUp(server(), TABLE);
    await start();
    await sql(`SET sql_log_bin = 0; ALTER TABLE t ADD n int FIRST; SET sql_log_bin = 1; INSERT INTO t VALUES (7, 1, 'a')`);
    expect((await changes('t', 1))[0]?.after).toEqual({ n: 7, id: 1, v: 'a' });
    await stale({ t: /sql_log_bin=0/ });
  });

  it('reads tables with hidden, generated and invisible columns, and rows that CREATE TABLE selects', async () => {
    const hidden = kind === 'MySQL' ? 'j json, KEY ((id + 1)), KEY ((CAST(j AS UNSIGNED ARRAY)))' : 'j text, UNIQUE (j)';
    const { sql, start, changes } = await setUp(
      server(),
      `CREATE TABLE t (id int PRIMARY KEY, g int AS (id + 1), i int INVISIBLE, ${hidden})`,
    );
    await start();
    await sql(`INSERT INTO t (id, i, j) VALUES (1, 5, '[1]'); UPDATE t SET i = 6; CREATE TABLE u AS SELECT id, g FROM t`);
    expect((await changes('t', 2))[1]).toMatchObject({ before: { id: 1, g: 2, i: 5, j: '[1]' }, after: { id: 1, g: 2, i: 6, j: '[1]' } });
    expect((await changes('u', 1))[0]?.after).toEqual({ id: 1, g: 2 });
  });

  it('gives the rows of an XA transaction at its commit, also after a restart, and never those of one that is rolled back', async () => {
    const { sql, start, stop, resume, catchUp, changes, database } = await setUp(server(), TABLE);
    const prepare = async (xid: string, statement: string) => {
      const session = await server().connect(database);
      await session.query(`XA START '${xid}'; ${statement}; XA END '${xid}'; XA PREPARE '${xid}'`);
      return (end: string) => session.query(`XA ${end} '${xid}'`);
    };
    const early = await prepare('early', `INSERT INTO t VALUES (1, 'a')`);
    await sql('FLUSH BINARY LOGS');
    await start();
    await (await prepare('x', `INSERT INTO t VALUES (2, 'a')`))('ROLLBACK');
    const kept = await prepare('x', `INSERT INTO t VALUES (3, 'a')`);
    const later = await prepare('y', `INSERT INTO t VALUES (4, 'a')`);
    await sql(`XA START 'one'; INSERT INTO t VALUES (5, 'a'); XA END 'one'; XA COMMIT 'one' ONE PHASE`);
    await kept('COMMIT');
    await early('COMMIT');
    await catchUp();
    await stop();
    await later('COMMIT');
    await resume();
    const large = await prepare('large', `INSERT INTO t SELECT 10 + n, REPEAT('x', 20000) FROM ${numbers(500)} ORDER BY n`);
    await large('COMMIT');
    await catchUp();
    expect(brief(await changes('t'))).toEqual([5, 3, 1, 4, ...Array.from({ length: 500 }, (_, at) => 11 + at)].map((id) => `c:${id}`));
  });

  it.each(['plain', 'compressed'])('gives each row of a large %s transaction once, although workers die inside of it', async (form) => {
    const { sql, start, catchUp, changes, connect, cluster, offset, until } = await setUp(server(), TABLE);
    await start({ 'max.batch.size': 100 });
    const compress = (value: string) =>
      kind === 'MySQL' ? `binlog_transaction_compression = ${value}` : `GLOBAL log_bin_compress = ${value}`;
    if (form === 'compressed') await sql(`SET ${compress('ON')}`);
    await sql(`BEGIN; INSERT INTO t SELECT n, REPEAT('x', 1000) FROM ${numbers(10_000)}; UPDATE t SET v = 'y' WHERE id <= 5000; COMMIT`);
    await sql(
      `ALTER TABLE t ADD w int COMMENT '${'long '.repeat(100)}'; INSERT INTO t VALUES (0, REPEAT('z', 500), 1); SET ${compress('OFF')}`,
    );
    for (let kills = 0, before: unknown; kills < 2; kills++) {
      await until(async () => ![before, undefined].includes((await offset())['done']));
      before = (await offset())['done'];
      connect.kill(1);
      await cluster.clock.advance('10s');
      await connect.startWorker(1);
    }
    await catchUp();
    const all = await changes('t');
    expect([all.length, new Set(brief(all)).size]).toEqual([15_001, 15_001]);
    expect(replay(all).map(({ v }) => String(v).length)).toEqual([500, ...Array(5_000).fill(1), ...Array(5_000).fill(1_000)]);
  });

  it.each<readonly [string, RegExp]>([
    ['binlog_format = STATEMENT', /logged as a statement.*\.t, at binlog.*binlog_format=ROW/],
    ['binlog_row_image = MINIMAL', /without all columns.*binlog_row_image=FULL/],
    ...(kind === 'MySQL' ? [['binlog_row_value_options = PARTIAL_JSON', /PARTIAL_JSON/] as const] : []),
  ])('stops at a change of a session with %s, and counts it if it is told to go on', async (setting, message) => {
    const table = `CREATE TABLE t (id int PRIMARY KEY, j json); INSERT INTO t VALUES (1, JSON_OBJECT('a', 1, 'b', REPEAT('x', 100)))`;
    const { sql, start, create, failure, changes, losses, stale, database, connect } = await setUp(server(), table);
    await start();
    await (await server().connect(database)).query(`SET ${setting}; UPDATE t SET j = JSON_REPLACE(j, '$.a', 2)`);
    await sql(`INSERT INTO t VALUES (2, '1')`);
    expect(await failure()).toMatch(message);
    await create({ 'event.processing.failure.handling.mode': 'warn' });
    await connect.cluster.until(async () => (await connect.status(NAME)).tasks[0]?.state === 'RUNNING');
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:2']);
    await losses(/gap/);
    await stale({ t: /was logged/ });
  });

  it("stops at a statement whose trigger may have changed a captured table, but not at pt-table-checksum's", async () => {
    const tables = `${TABLE}; CREATE TABLE log (id int); CREATE TRIGGER pass AFTER INSERT ON log FOR EACH ROW INSERT INTO t (id) VALUES (NEW.id)`;
    const { sql, start, failure, changes, database } = await setUp(server(), tables);
    await start({ 'table.include.list': `${database}.t` });
    const session = await server().connect(database);
    await session.query(`CREATE DATABASE IF NOT EXISTS percona; CREATE TABLE IF NOT EXISTS percona.checksums (n int);
      SET binlog_format = STATEMENT; INSERT INTO percona.checksums VALUES (1)`);
    await sql('INSERT INTO t (id) VALUES (1)');
    expect(brief(await changes('t', 1))).toEqual(['c:1']);
    await session.query('INSERT INTO log VALUES (2)');
    expect(await failure()).toMatch(/logged as a statement.*triggers/);
  });

  it('gives a record for a TRUNCATE if asked, and otherwise tells of it, as of a dropped partition', async () => {
    const parts =
      'CREATE TABLE p (id int) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (9), PARTITION b VALUES LESS THAN MAXVALUE)';
    const { sql, start, changes, stale, stop, resume, create } = await setUp(server(), `${TABLE}; ${parts}`);
    await start();
    await sql('TRUNCATE t; ALTER TABLE p DROP PARTITION a');
    await stale({ t: /truncated/, p: /DROP PARTITION/ });
    await stop();
    await create({ 'skipped.operations': 'none' });
    await sql('TRUNCATE TABLE t');
    await resume();
    expect(brief(await changes('t', 1))).toEqual(['t:']);
  });

  it('sends heartbeats, runs their statement, and gives each change its statement', async () => {
    const { sql, start, changes, records, rows, database } = await setUp(server(), `${TABLE}; CREATE TABLE beats (n int)`);
    await start({
      'heartbeat.interval.ms': 100,
      'heartbeat.action.query': `INSERT INTO ${database}.beats VALUES (1)`,
      'include.query': true,
    });
    await sql(`${kind === 'MySQL' ? 'SET binlog_rows_query_log_events = ON;' : ''}INSERT INTO t VALUES (1, 'é')`);
    expect((await changes('t', 1))[0]?.source['query']).toBe(`INSERT INTO t VALUES (1, 'é')`);
    expect((await records('__debezium-heartbeat.db', 2))[0]?.key).toBe('{"serverName":"db"}');
    expect((await rows('SELECT * FROM beats')).length).toBeGreaterThan(1);
  });

  it('stops when another reader takes its server id', async () => {
    const first = await setUp(server(), TABLE);
    const second = await setUp(server(), TABLE);
    await first.start({ 'database.server.id': 77 });
    await first.sql(`INSERT INTO t VALUES (1, 'a')`);
    await first.changes('t', 1);
    await second.start({ 'database.server.id': 77 });
    expect(await first.failure()).toContain('Another reader of the binlog has the server id 77');
  });
});

describe("with MariaDB's IF EXISTS", () => {
  const server = withBinlog('MariaDB');

  it('tells of a table that comes from a database that is not followed', async () => {
    const other = await server().newDatabase(TABLE);
    const { sql, start, stale } = await setUp(server(), '');
    await start();
    await sql(`RENAME TABLE IF EXISTS ${other.name}.t TO t`);
    await stale({ t: /renamed to it/ });
  });

  it('does not give a row the names of a later ALTER', async () => {
    const other = await server().newDatabase('CREATE TABLE t (id int PRIMARY KEY, a int, b int)');
    const { sql, start, stop, resume, task, changes, cluster, database } = await setUp(server(), '');
    await start();
    await stop();
    await sql(`RENAME TABLE ${other.name}.t TO t; INSERT INTO t VALUES (1, 2, 3); ALTER TABLE IF EXISTS t MODIFY a int AFTER b`);
    await resume();
    await cluster.until(async () => (await task())?.trace ?? (await cluster.records(`db.${database}.t`)).length > 0, '2m');
    expect((await task())?.trace ?? JSON.stringify((await changes('t'))[0]?.after)).toMatch(/changed again at binlog/);
  });
});

// MySQL's GTIDs forbid such transactions.
describe.each(KINDS)('with %s and tables without transactions', (kind) => {
  const server = withBinlog(kind, kind === 'MySQL' ? ['--gtid-mode=OFF', '--enforce-gtid-consistency=OFF'] : []);

  it.each([1, 500])('leaves out %i rows that the binlog has before a ROLLBACK TO or a ROLLBACK', async (count) => {
    const { sql, start, catchUp, changes } = await setUp(server(), `${TABLE}; CREATE TABLE m (id int) ENGINE = MyISAM`);
    await start();
    await sql(`BEGIN; INSERT INTO t VALUES (1, 'a'); SAVEPOINT s; INSERT INTO t SELECT 10 + n, REPEAT('x', 20000) FROM ${numbers(count)};
      INSERT INTO m VALUES (1); ROLLBACK TO S; INSERT INTO t VALUES (2, 'a'); COMMIT`);
    await sql(`BEGIN; INSERT INTO t SELECT 10 + n, REPEAT('x', 20000) FROM ${numbers(count)};
      INSERT INTO m VALUES (2); CREATE TEMPORARY TABLE x (id int); ROLLBACK`);
    await catchUp();
    expect([brief(await changes('t')), brief(await changes('m'))]).toEqual([
      ['c:1', 'c:2'],
      ['c:1', 'c:2'],
    ]);
  });
});
