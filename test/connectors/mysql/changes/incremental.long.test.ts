/** Incremental snapshots on real servers. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { SEED, upTo } from '../../../seeds.ts';
import { CHUNK_SIZE, checkChurn, ROWS } from '../../debezium/churn.ts';
import { holdResyncs } from '../../debezium/copies.ts';
import { copyOf, type Row, readIds, snapshotsOf, where } from '../../debezium/snapshots.ts';
import type { Kind, Mysql } from '../server.ts';
import { brief, KINDS, NAME, numbers, setUp, withBinlog } from './scene.ts';

const large = (seed: number | string) => `hex(${seed})`;
const tableOf = (rows: number, name = 't') => `
  CREATE TABLE ${name} (id int PRIMARY KEY, version int NOT NULL, place int NOT NULL, large text);
  INSERT INTO ${name} SELECT n, 0, n DIV 3, ${large('n')} FROM ${numbers(rows)};`;
/** Holds the chunk with this row after its state is fixed, while another session has the lock. */
const gated = (id: number) => where(`IF(id + 0 = ${id}, GET_LOCK('gate', 60) + RELEASE_LOCK('gate'), 1)`);

/** A commit then waits for a replica that does not exist, after it is in the binlog. */
const SEMISYNC: Readonly<Record<Kind, { readonly options: readonly string[]; readonly variable: string }>> = {
  MySQL: {
    options: ['--plugin-load-add=semisync_source.so', '--rpl-semi-sync-source-timeout=600000'],
    variable: 'rpl_semi_sync_source_enabled',
  },
  MariaDB: {
    options: ['--rpl-semi-sync-master-timeout=600000', '--rpl-semi-sync-master-wait-point=AFTER_SYNC'],
    variable: 'rpl_semi_sync_master_enabled',
  },
};

const KEYS: Readonly<Record<string, readonly string[]>> = {
  'varchar(9) COLLATE utf8mb4_unicode_ci': ["'a'", "'B'", "'c'", "'o''c'", "'\\\\'", "''", "'é'", "'Z'", "'😀'"],
  'varchar(9) CHARSET latin1 COLLATE latin1_swedish_ci': ["'z'", "'å'", "'A'", "'ö'"],
  'char(3) CHARSET cp932': ["X'8790'", "X'81E0'", "X'8791'", "'a'"],
  'varchar(9) CHARSET utf16': ["'b'", "'A'", "'c'"],
  'varbinary(4)': ["''", "X'00'", "X'0000'", "X'5C27'", "X'FF'"],
  'binary(2)': ["X'01'", "X'0101'", "X'FF'"],
  'bigint unsigned': ['0', '9007199254740992', '9007199254740993', '9223372036854775807'],
  'int(5) zerofill': ['8', '10', '123456'],
  'decimal(40, 25)': ['-1', '0.1', '0.1000000000000000000000001', '10'],
  float: ['-1.1', '0.1', '0.3', '1e-30', '1e30'],
  double: ['0.1', '0.10000000000000002', '1e300'],
  'bit(10)': ['1', '2', '10', '1023'],
  "enum('z', '10', 'a', '2')": ['1', '2', '3', '4'],
  "set('z', 'a', 'm')": ['0', '1', '2', '3', '7'],
  year: ['1901', '2000', '2155'],
  date: ["'0000-00-00'", "'1000-01-01'", "'2024-02-29'"],
  'time(6)': ["'-838:00:00'", "'-00:00:00.000001'", "'09:00:00'", "'100:00:00'"],
  'datetime(6)': ["'2024-10-27 02:30:00.000001'", "'2024-10-27 02:30:00.000002'", "'9999-01-01'"],
  'timestamp(6)': ["'2024-10-27 00:30:00'", "'2024-10-27 01:30:00'", "'2024-10-27 01:30:00.5'"],
};
const MARIADB_KEYS = {
  uuid: ["'00000002-0000-1000-8000-000000000001'", "'00000001-0000-1000-8000-000000000002'", "'ffffffff-0000-4000-8000-000000000000'"],
  inet6: ["'::1'", "'10::'", "'9::'"],
};

async function started(server: Mysql, statements: string, config: GivenConfig = {}) {
  const scene = await setUp(server, statements);
  const { database, rows, until, connect } = scene;
  await scene.start({ 'snapshot.mode': 'no_data', 'incremental.snapshot.chunk.size': 5, ...config });
  const session = async () => {
    const opened = await server.connect(database);
    onTestFinished(() => opened.destroy());
    return opened;
  };
  const isIn = (state: string) => until(async () => (await rows('SHOW PROCESSLIST')).some((line) => line.includes(state)));
  const hold = async () => {
    const holder = await session();
    await holder.query("SELECT GET_LOCK('gate', 60)");
    return { reached: () => isIn('|User lock|'), release: () => holder.query("SELECT RELEASE_LOCK('gate')") };
  };
  const table = async (name = 't') => (await scene.sql(`SELECT * FROM ${name} ORDER BY id`))[0] as Row[];
  const expectCopy = async (name = 't') => {
    await scene.catchUp();
    expect(copyOf(await scene.changes(name))).toEqual(await table(name));
  };
  return { ...scene, ...snapshotsOf(connect, NAME), t: `${database}.t`, session, isIn, hold, table, expectCopy };
}

async function checkInvisibleCommit(server: Mysql, isCrashed: boolean): Promise<void> {
  const { t, connect, session, begin, reaches, ended, changes, expectCopy } = await started(server, tableOf(8));
  const setSemisync = (value: string) => server.admin.query(`SET GLOBAL ${SEMISYNC[server.kind].variable} = ${value}`);
  const writer = await session();
  await setSemisync('ON');
  onTestFinished(async () => void (await setSemisync('OFF')));
  const commit = writer.query('BEGIN; UPDATE t SET version = 1 WHERE id = 6; DELETE FROM t WHERE id = 7; COMMIT');
  expect(brief(await changes('t', 3))).toEqual(['u:6', 'd:7', 'tombstone']);
  if (isCrashed) await connect.crash();
  const id = await begin(t);
  await reaches(id, ({ reason }) => /in the binlog and is not committed yet/.test(reason ?? ''));
  await setSemisync('OFF');
  await commit;
  expect(await ended(id)).toMatchObject({ state: 'done', rows: 7 });
  await expectCopy();
}

describe.each(KINDS)('%s', (kind) => {
  const server = withBinlog(kind, SEMISYNC[kind].options);

  test('the topic ends equal to the table, while rows change and workers crash', async () => {
    const { t, connect, session, table, changes } = await started(server(), tableOf(ROWS), {
      'incremental.snapshot.chunk.size': CHUNK_SIZE,
    });
    const conflict = (error: { errno: number }) => expect([1062, 1213]).toContain(error.errno);
    const writers = [await session(), await session()].map((each) => (statement: string) => each.query(statement).catch(conflict));
    const request = kind === 'MySQL' ? {} : { 'surrogate-key': 'place' };
    await checkChurn({ connect, name: NAME, seed: SEED, table: t, request, writers, large, rows: table, changes: () => changes('t') });
  });

  test('a chunk overwrites no newer change, and the changes flow while it is read', async () => {
    const { t, sql, begin, ended, hold, changes, expectCopy } = await started(server(), tableOf(12), {
      'incremental.snapshot.chunk.size': 10,
    });
    const gate = await hold();
    const id = await begin(t, gated(10));
    await gate.reached();
    await sql('UPDATE t SET version = 1 WHERE id = 2; DELETE FROM t WHERE id = 3; UPDATE t SET id = 0 WHERE id = 4');
    expect(readIds(await changes('t', 6))).toEqual([]);
    await gate.release();
    expect(await ended(id)).toMatchObject({ state: 'done', rows: 9 });
    expect((await changes('t')).at(-1)?.source).toMatchObject({ snapshot: 'incremental', table: 't' });
    await expectCopy();
  });

  test.each([false, true])('a chunk waits for a commit that is streamed and not visible (after a crash: %s)', (isCrashed) =>
    checkInvisibleCommit(server(), isCrashed),
  );

  test.each([`TRUNCATE t; INSERT INTO t VALUES (2, 5, 0, 'new')`, `ALTER TABLE t ADD note int FIRST; UPDATE t SET note = 1`])(
    'a chunk is right after %s',
    async (statements) => {
      holdResyncs();
      const { t, session, isIn, begin, ended, hold, expectCopy } = await started(server(), tableOf(4), { 'skipped.operations': 'none' });
      const gate = await hold();
      const id = await begin(t, gated(4));
      await gate.reached();
      const altered = (await session()).query(statements);
      await isIn('metadata lock');
      await gate.release();
      await altered;
      expect(await ended(id)).toMatchObject({ state: 'done' });
      await expectCopy();
    },
  );

  test('it reads each row once, with a key of any type, alone or with another column', async () => {
    const keys = Object.entries({ ...KEYS, ...(kind === 'MariaDB' && MARIADB_KEYS) });
    const tables = keys.map(([type, values], at) => {
      const rows = values.map((value, n) => `(${n + 1}, ${value})`).join();
      return `CREATE TABLE a${at} (id int, k ${type} NOT NULL PRIMARY KEY); INSERT INTO a${at} VALUES ${rows};
        CREATE TABLE b${at} (id int, k ${type} NOT NULL, \`G g\` int, PRIMARY KEY (k, \`G g\` DESC));
        INSERT INTO b${at} SELECT id + (n - 1) * ${values.length}, k, n FROM a${at}, ${numbers(2)};`;
    });
    const { database, snapshot, changes } = await started(server(), tables.join(''), {
      'incremental.snapshot.chunk.size': 1,
      'event.converting.failure.handling.mode': 'warn',
    });
    const { state, reason } = await snapshot(`${database}.[ab]\\d+`);
    expect([state, reason]).toEqual(['done', undefined]);
    for (const [at, [type, values]] of keys.entries())
      for (const [table, count] of [[`a${at}`, values.length] as const, [`b${at}`, 2 * values.length] as const])
        expect
          .soft(
            readIds(await changes(table))
              .map(Number)
              .sort((a, b) => a - b),
            type,
          )
          .toEqual(upTo(count));
  });

  test('a signal table outside of the lists is obeyed once, and what cannot be done is a warning', async () => {
    const { name, session: other } = await server().newDatabase(
      'CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32), data text)',
    );
    const { t, database, connect, shows, snapshot, ended, changes } = await started(
      server(),
      `${tableOf(7)} CREATE TABLE bare (id int, n int); INSERT INTO bare VALUES (1, NULL), (1, 2)`,
      { 'signal.data.collection': `${name}.signals`, 'max.batch.size': 1, 'read.only': true },
    );
    const data = JSON.stringify({ 'data-collections': [t], ...where('id < 3') });
    await other.query(`BEGIN; INSERT INTO signals VALUES ('a', 'execute-snapshot', '${data}'), ('bad', 'stop', '');
      UPDATE ${t} SET version = 1 WHERE id > 5; COMMIT; DELETE FROM signals`);
    await ended('a');
    await connect.crash();
    const reasonOf = async (...request: Parameters<typeof snapshot>) => (await snapshot(...request)).reason;
    expect(await reasonOf(`${database}.bare`)).toMatch(/It has no key/);
    expect(await reasonOf(`${database}.bare`, { 'surrogate-key': 'id' })).toMatch(/id has a value twice/);
    expect(await reasonOf(t, where('TRUE) OR (TRUE'))).toMatch(/SQL syntax/);
    expect(brief(await changes('t'))).toEqual(['u:6', 'u:7', 'r:1', 'r:2']);
    await shows(/bare have no key/, /The signal bad is refused/, /snapshot of .*bare has failed/, /snapshot of .*\.t has failed/);
  });

  test('a table is added by a user who cannot write, with the schema of its changes, and is then no longer stale', async () => {
    holdResyncs();
    const scene = await setUp(server(), tableOf(2));
    const { database, sql, start, stale, records, catchUp } = scene;
    await sql(`CREATE USER ${database} IDENTIFIED BY 'secret';
      GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ${database}`);
    const config = { 'database.user': database, 'value.converter.schemas.enable': true };
    await start({ ...config, 'table.include.list': `${database}.t` });
    await sql('CREATE TABLE u (id int PRIMARY KEY, flag BOOLEAN); INSERT INTO u VALUES (1, TRUE)');
    await catchUp();
    await start({ ...config, 'table.include.list': `${database}.[tu]` });
    await stale({ u: /added to the lists/ });
    await snapshotsOf(scene.connect, NAME).snapshot(`${database}.u`);
    await stale({});
    await sql('UPDATE u SET flag = FALSE');
    const [read, updated] = (await records(`db.${database}.u`, 2)).map(({ value }) => JSON.parse(value ?? ''));
    expect([read.payload.op, read.schema]).toEqual(['r', updated.schema]);
  });
});

describe('MySQL without GTIDs', () => {
  const server = withBinlog('MySQL', [...SEMISYNC.MySQL.options, '--gtid-mode=OFF']);

  test('a chunk waits for a commit that is streamed and not visible', () => checkInvisibleCommit(server(), true));
});
