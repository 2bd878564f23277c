/** When the source calls a table stale, and that a resync then makes its topic equal to it. */
import { describe, expect, it } from 'vitest';
import { emptyDropped, holdResyncs, WITH_OUTBOX } from '../../debezium/copies.ts';
import { snapshotsOf } from '../../debezium/snapshots.ts';
import { brief, KINDS, NAME, replay, setUp, TABLE, withBinlog } from './scene.ts';

const ROWS = `${TABLE}; INSERT INTO t VALUES (1, 'a'), (2, 'b')`;

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind);
  const resetBinlog = () => server().admin.query(kind === 'MySQL' ? 'RESET BINARY LOGS AND GTIDS' : 'RESET MASTER');

  async function started(statements: string, config = {}) {
    const scene = await setUp(server(), statements);
    await scene.start(config);
    /** Waits until the topic has the table's rows, and no table is stale. */
    const isRepaired = async (table = 't') => {
      const rows = await scene.rows(`SELECT id, v FROM ${table} ORDER BY id`);
      await scene.until(async () => expect(replay(await scene.changes(table)).map(({ id, v }) => `${id}|${v}`)).toEqual(rows));
      await scene.stale({});
    };
    return { ...scene, ...snapshotsOf(scene.connect, NAME), isRepaired };
  }

  it('keeps a table stale through a crash, and no table that was altered harmlessly', async () => {
    const { sql, stale, connect, catchUp } = await started(`${ROWS}; CREATE TABLE u LIKE t`);
    holdResyncs();
    await sql(`ALTER TABLE u ADD w int, ADD INDEX (w), COMMENT 'x'; CREATE TABLE fresh LIKE t; ALTER TABLE t ADD n int DEFAULT 7`);
    await stale({ t: /new column n has values/ });
    await connect.crash();
    await sql(`INSERT INTO u (id) VALUES (1)`);
    await catchUp();
    await stale({ t: /new column n has values/ });
  });

  it('repairs a table by itself after each kind of migration', async () => {
    const { sql, connect, stale, changes, isRepaired } = await started(ROWS, { 'table.exclude.list': '.*\\.n' });
    for (const migration of [
      `TRUNCATE t; INSERT INTO t VALUES (2, 'long'), (3, 'longer'), (4, 'long')`,
      'ALTER TABLE t MODIFY v varchar(4)',
      'CREATE TABLE n LIKE t; ALTER TABLE n ADD UNIQUE (v); INSERT IGNORE INTO n SELECT * FROM t; RENAME TABLE t TO o, n TO t; DROP TABLE o',
      `DROP TABLE t; ${TABLE}; INSERT INTO t VALUES (9, 'z')`,
    ]) {
      await sql(migration);
      await isRepaired();
    }
    await sql('DROP TABLE t');
    await stale({ t: /dropped/ });
    expect(replay(await changes('t'))).toHaveLength(1);
    await emptyDropped(connect, NAME, () => false);
    await stale({});
    expect(replay(await changes('t'))).toEqual([]);
  });

  it('resyncs the tables that have records after a reset of the offsets', async () => {
    const route = {
      transforms: 'r',
      'transforms.r.type': 'RegexRouter',
      'transforms.r.regex': 'db\\.(.*)',
      'transforms.r.replacement': '$1',
    };
    const { sql, stop, resume, connect, database, records } = await started(`${ROWS}; CREATE TABLE unwritten LIKE t`, route);
    await stop();
    await sql('DELETE FROM t WHERE id = 1');
    await connect.ask((all, call) => all.alterOffsets(NAME, undefined, call));
    await resume();
    expect((await records(`${database}.t`, 6)).at(-1)).toMatchObject({ key: '{"id":1}', value: null });
  });

  it('marks all tables if the offset is moved', async () => {
    const { sql, stop, resume, setOffset, stale } = await started(ROWS);
    holdResyncs();
    await stop();
    await sql('DELETE FROM t WHERE id = 1');
    const [[{ File, Position }]] = await sql(kind === 'MySQL' ? 'SHOW BINARY LOG STATUS' : 'SHOW MASTER STATUS');
    await setOffset({ file: File, pos: Position });
    await resume();
    await stale({ t: /offset was moved/ });
  });

  it('continues with an outbox after a restore of the server when it gets the command that its error names', async () => {
    const { sql, stop, resume, failure, connect, send, isRepaired, changes } = await started(
      `${ROWS}; CREATE TABLE u LIKE t; INSERT INTO u VALUES (1, '')`,
      WITH_OUTBOX,
    );
    await stop();
    await sql(`DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (3, 'c'); DROP TABLE u`);
    await resetBinlog();
    await resume();
    expect(await failure()).toContain(`flotilla connect resync --all ${NAME}`);
    await send('resync', { all: true });
    await stop();
    await resume();
    await connect.cluster.until(async () => (await connect.status(NAME)).tasks[0]?.state === 'RUNNING');
    await isRepaired();
    expect(replay(await changes('u'))).toEqual([]);
  });

  it('continues after a restore by itself, and reads the rows only once', async () => {
    const { sql, stop, resume, isRepaired, changes } = await started(ROWS, { 'snapshot.mode': 'when_needed' });
    await stop();
    await sql('DELETE FROM t WHERE id = 1');
    await resetBinlog();
    await resume();
    await isRepaired();
    expect(brief(await changes('t'))).toEqual(['r:1', 'r:2', 'r:2', 'd:1', 'tombstone']);
  });

  it('gives tables with colliding names topics of their own, which they keep', async () => {
    const { sql, connect, database, records, catchUp } = await started(
      `CREATE TABLE 订单 (id int PRIMARY KEY); INSERT INTO 订单 VALUES (1)`,
    );
    await sql('CREATE TABLE 用户 LIKE 订单; INSERT INTO 用户 VALUES (2)');
    await catchUp();
    await connect.crash();
    await sql('INSERT INTO 用户 VALUES (3); INSERT INTO 订单 VALUES (4)');
    await catchUp();
    const assigned = (await connect.offsets(NAME)).filter(({ partition }) => 'topic' in partition);
    const topics = Object.fromEntries(assigned.map(({ partition, offset }) => [offset['table'], partition['topic']]));
    expect(topics['订单']).toBe(`db.${database}.__`);
    const keysOf = async (table: string) => (await records(topics[table])).map(({ key }) => JSON.parse(key).id);
    expect([await keysOf('订单'), await keysOf('用户')]).toEqual([
      [1, 4],
      [2, 3],
    ]);
  });

  it('tells of a table without a key, warns when a snapshot repeats its rows, and repairs it once it has the key that is advised', async () => {
    const { database, validate, shows, snapshot, changes, start, send, stale, records } = await started(
      `CREATE TABLE t (id int, v text, part int); INSERT INTO t VALUES (1, 'a', 1), (2, 'b', 1)`,
    );
    expect((await validate()).warnings).toEqual([expect.stringMatching(/\.t have no key.*message\.key\.columns/)]);
    await shows(/\.t have no key/);
    await snapshot(`${database}.t`, { 'surrogate-key': 'id' });
    await shows(/\.t have no key/, /get them twice.*message\.key\.columns/);
    expect(brief(await changes('t'))).toEqual(['r:1', 'r:2', 'r:1', 'r:2']);
    await start({ 'message.key.columns': `${database}.t:part,id` });
    await send('resync', { all: true });
    const keys = (await records(`db.${database}.t`, 6)).slice(4, 6).map(({ key }) => key);
    expect(keys).toEqual(['{"part":1,"id":1}', '{"part":1,"id":2}']);
    await stale({});
  });

  it("warns if Amazon RDS keeps no binlog, as a mock of that service's table says", async () => {
    const { sql, validate } = await setUp(server(), TABLE);
    await sql(`CREATE TABLE mysql.rds_configuration (name varchar(100), value varchar(100));
      INSERT INTO mysql.rds_configuration VALUES ('binlog retention hours', NULL)`);
    const warned = (await validate()).warnings;
    await sql('UPDATE mysql.rds_configuration SET value = 168');
    const after = (await validate()).warnings;
    await sql('DROP TABLE mysql.rds_configuration');
    expect([warned, after]).toEqual([[expect.stringContaining("rds_set_configuration('binlog retention hours', 168)")], []]);
  });
});
