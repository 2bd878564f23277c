/** Statements that change rows without sending changes, against a real PostgreSQL. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectorsOf, untilLosses } from '../../connect/findings.ts';
import { crash, lastRows, WITH_OUTBOX } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME } from './capture.ts';
import { GATED, Gate } from './gate.ts';
import { AUTOMATIC, setUpResyncs } from './resyncing.ts';

const plain = (name: string) =>
  `CREATE TABLE ${name} (id int PRIMARY KEY, n int NOT NULL, note varchar(5), feel mood);
  INSERT INTO ${name} SELECT i, 10 * i, 'a', 'sad' FROM generate_series(1, 4) i;`.replaceAll('mood', `${name}_mood`);
const withType = (name: string) => `CREATE TYPE ${name}_mood AS ENUM ('sad', 'ok'); ${plain(name)}`;
const partitioned = (name: string) => `CREATE TABLE ${name} (id int PRIMARY KEY, n int) PARTITION BY LIST (id);
  CREATE TABLE _${name}1 PARTITION OF ${name} FOR VALUES IN (1); CREATE TABLE _${name}2 PARTITION OF ${name} FOR VALUES IN (2);
  INSERT INTO ${name} VALUES (1, 1), (2, 2);`;
const TABLE = withType('t');
const ALL_TABLES = { 'publication.autocreate.mode': 'all_tables' };
const LISTS = { ...ALL_TABLES, 'table.exclude.list': 'public._.*', 'publish.via.partition.root': true };
const FILTERED = { 'publication.autocreate.mode': 'filtered' };
const ROWS = `SELECT i AS id, i AS n FROM generate_series(3, 6) i`;

/** A kind of change, the table's definition, and the statements. `$` is the table. Each line is a transaction of its own. */
type Case = readonly [kind: string, create: (name: string) => string, statements: string];

const STALE: readonly Case[] = [
  ['a new type', withType, 'ALTER TABLE $ ALTER n TYPE text'],
  ['a new collation', withType, 'ALTER TABLE $ ALTER note TYPE varchar(5) COLLATE "POSIX"'],
  ['a rewrite to the same type', withType, 'ALTER TABLE $ ALTER id TYPE int USING id + 2'],
  ['a rewrite and VACUUM FULL', withType, 'ALTER TABLE $ ALTER n TYPE int USING n + 1 \n VACUUM FULL $'],
  ['a column with a default', withType, 'ALTER TABLE $ ADD c int DEFAULT 7'],
  ['a default without a trace', withType, 'ALTER TABLE $ ADD c int DEFAULT 7 \n ALTER TABLE $ ALTER c DROP DEFAULT \n VACUUM FULL $'],
  ['an identity column', withType, 'ALTER TABLE $ ADD c int GENERATED ALWAYS AS IDENTITY'],
  ['a generated column', withType, 'ALTER TABLE $ ADD c int GENERATED ALWAYS AS (n + 1) STORED'],
  ['a dropped column', withType, 'ALTER TABLE $ DROP note'],
  ['a column that is dropped and added', withType, 'ALTER TABLE $ DROP feel, ADD feel $_mood'],
  ['a column that comes and goes', withType, 'ALTER TABLE $ ADD c int \n UPDATE $ SET c = 1 \n ALTER TABLE $ DROP c'],
  ['a renamed column', withType, 'ALTER TABLE $ RENAME n TO m'],
  ['a column that is renamed back', withType, 'ALTER TABLE $ RENAME n TO m; UPDATE $ SET m = 1; ALTER TABLE $ RENAME m TO n'],
  ['a renamed label', withType, `ALTER TYPE $_mood RENAME VALUE 'sad' TO 'blue'`],
  [
    'a new label that is renamed',
    withType,
    `ALTER TYPE $_mood ADD VALUE 'x' \n UPDATE $ SET feel = 'x'; ALTER TYPE $_mood RENAME VALUE 'x' TO 'y'`,
  ],
  ['a new key', withType, 'ALTER TABLE $ DROP CONSTRAINT $_pkey, ADD PRIMARY KEY (n, id)'],
  ['a new replica identity', withType, 'ALTER TABLE $ REPLICA IDENTITY FULL'],
  [
    'a swap',
    withType,
    `CREATE TABLE _$ AS ${ROWS} \n ALTER TABLE _$ ADD PRIMARY KEY (id) \n ALTER TABLE $ RENAME TO _$_old; ALTER TABLE _$ RENAME TO $`,
  ],
  ['another name for a while', withType, 'ALTER TABLE $ RENAME TO _$; DELETE FROM _$ WHERE id = 1; ALTER TABLE _$ RENAME TO $'],
  ['a drop and a create', withType, `DROP TABLE $ \n CREATE TABLE $ (id int PRIMARY KEY, n int) \n INSERT INTO $ ${ROWS}`],
  ['a drop', withType, 'DROP TABLE $'],
  ['a table that comes and goes', () => '', `CREATE TABLE $ (id int PRIMARY KEY, n int); INSERT INTO $ ${ROWS}; DROP TABLE $`],
  [
    'a table that is renamed into the lists',
    () => '',
    `CREATE TABLE _$ (id int PRIMARY KEY, n int); INSERT INTO _$ ${ROWS}; ALTER TABLE _$ RENAME TO $`,
  ],
  ['a truncate', withType, 'TRUNCATE $; INSERT INTO $ VALUES (2, 2)'],
  ['no WAL for a while', withType, 'ALTER TABLE $ SET UNLOGGED \n DELETE FROM $ WHERE id = 1 \n ALTER TABLE $ SET LOGGED'],
  ['a truncated partition', partitioned, 'TRUNCATE _$1'],
  ['a detached partition', partitioned, 'ALTER TABLE $ DETACH PARTITION _$1'],
  [
    'an attached partition',
    partitioned,
    'CREATE TABLE _$3 (LIKE $); INSERT INTO _$3 VALUES (3, 3); ALTER TABLE $ ATTACH PARTITION _$3 DEFAULT',
  ],
  [
    'a partition that is away for a while',
    partitioned,
    'ALTER TABLE $ DETACH PARTITION _$1; UPDATE _$1 SET n = 9; ALTER TABLE $ ATTACH PARTITION _$1 FOR VALUES IN (1)',
  ],
  ['a partition that comes and goes', partitioned, 'CREATE TABLE _$3 PARTITION OF $ DEFAULT; INSERT INTO $ VALUES (3, 3); DROP TABLE _$3'],
];

const HARMLESS: readonly Case[] = [
  ['VACUUM FULL', withType, 'VACUUM FULL $'],
  ['CLUSTER', withType, 'CLUSTER $ USING $_pkey'],
  ['VACUUM FULL of frozen rows', withType, 'VACUUM FREEZE $ \n VACUUM FULL $'],
  ['VACUUM FULL of partitions', partitioned, 'VACUUM FULL $'],
  ['a column without a default', withType, 'ALTER TABLE $ ADD c int \n UPDATE $ SET c = 1 WHERE id = 1'],
  ['a longer text', withType, 'ALTER TABLE $ ALTER note TYPE varchar(9) \n ALTER TABLE $ ALTER note TYPE text'],
  ['a new label', withType, `ALTER TYPE $_mood ADD VALUE 'x' BEFORE 'ok' \n UPDATE $ SET feel = 'x' WHERE id = 1`],
  [
    'constraints and indexes',
    withType,
    'ALTER TABLE $ ALTER note SET NOT NULL, ADD CHECK (n > 0), ADD UNIQUE (n); GRANT SELECT ON $ TO PUBLIC',
  ],
  ['a new partition', partitioned, 'CREATE TABLE _$3 PARTITION OF $ DEFAULT \n INSERT INTO $ VALUES (3, 3)'],
  ['a new table', () => '', 'CREATE TABLE $ (id serial PRIMARY KEY, n int DEFAULT 1) \n INSERT INTO $ DEFAULT VALUES'],
];

const nameOf = ([kind]: Case) => kind.toLowerCase().replaceAll(' ', '_');
const definitionsOf = (cases: readonly Case[]) => cases.map((each) => each[1](nameOf(each))).join('\n');

async function run(sql: (text: string) => Promise<unknown>, cases: readonly Case[]): Promise<void> {
  for (const each of cases) for (const line of each[2].split('\n')) await sql(line.replaceAll('$', nameOf(each)));
}

let server: PostgresqlServer;
let newest: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
  newest = await PostgresqlServer.start({}, 18);
});
afterAll(() => Promise.all([server.close(), newest.close()]));

describe.each([
  ['the default version', () => server],
  ['version 18', () => newest],
])('with %s of PostgreSQL', (_, serverOf) => {
  test.each(['runs', 'is down'])('exactly the right tables become stale while the worker %s, and a resync repairs each', async (state) => {
    const all = [...STALE, ...HARMLESS];
    const { connect, startHeld, sql, stale, untilCompared, resync, expectEqual } = await setUpResyncs(serverOf(), definitionsOf(all));
    await startHeld(LISTS);
    await untilCompared();
    await (state === 'runs' ? run(sql, all) : crash(connect, () => run(sql, all)));
    await untilCompared();
    const expected = STALE.map((each) => `public.${nameOf(each)}`).sort();
    expect(Object.keys(await stale()).sort()).toEqual(expected);
    await crash(connect);
    await untilCompared();
    expect(Object.keys(await stale()).sort()).toEqual(expected);
    await resync({ stale: true });
    await expectEqual(...all.map(nameOf));
  });
});

test('the automatic resync repairs each kind of change, although the worker is killed meanwhile', async () => {
  const { connect, start, sql, stale, until, expectEqual } = await setUpResyncs(newest, definitionsOf(STALE));
  await start({ ...AUTOMATIC, ...LISTS, 'incremental.snapshot.chunk.size': 2 });
  await run(sql, STALE);
  for (const left of [20, 10]) {
    await until(async () => Object.keys(await stale()).length > 0 && Object.keys(await stale()).length <= left);
    await crash(connect);
  }
  await expectEqual(...STALE.map(nameOf));
});

test('health is degraded until the resync, and counts no loss', async () => {
  const { cluster, startHeld, sql, resync, expectEqual } = await setUpResyncs(server, TABLE);
  await startHeld();
  await sql('ALTER TABLE t RENAME n TO m');
  await cluster.until(
    async () => expect(JSON.stringify(await connectorsOf(cluster))).toContain('Its column n was dropped or renamed.'),
    '2m',
  );
  await resync({ tables: ['public.t'] });
  await expectEqual('t');
  await untilLosses(cluster);
});

describe('with a filtered publication and the automatic resync', () => {
  test.each([
    ['leaves the publication', 'ALTER PUBLICATION dbz_publication DROP TABLE t; DELETE FROM t WHERE id = 1'],
    [
      'leaves the publication for a while',
      'ALTER PUBLICATION dbz_publication DROP TABLE t; DELETE FROM t WHERE id = 1; ALTER PUBLICATION dbz_publication ADD TABLE t',
    ],
    [
      'misses deletes for a while',
      `ALTER PUBLICATION dbz_publication SET (publish = 'insert'); DELETE FROM t WHERE id = 1;
       ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete, truncate')`,
    ],
    ['is replaced', `DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t ${ROWS}`],
  ])('a table that %s is repaired, and its changes arrive', async (_, statements) => {
    const { start, sql, expectEqual } = await setUpResyncs(server, TABLE);
    await start({ ...AUTOMATIC, ...FILTERED });
    await sql(statements);
    await expectEqual('t');
    await sql('UPDATE t SET n = 0 WHERE id = 3');
    await expectEqual('t');
  });

  test("a new table is published only once it has a key, so that the application's updates keep working", async () => {
    const { start, sql, stale, until, expectEqual } = await setUpResyncs(server, TABLE);
    await start({ ...AUTOMATIC, ...FILTERED });
    await sql(`CREATE TABLE u AS ${ROWS}`);
    await until(async () => expect((await stale())['public.u']).toMatch(/has failed.*Add a primary key/));
    await sql('UPDATE u SET n = 0; ALTER TABLE u ADD PRIMARY KEY (id)');
    await expectEqual('u');
  });

  test('a table joins the lists, leaves them without harm to its topic, and returns', async () => {
    const { connect, start, sql, expectEqual } = await setUpResyncs(server, TABLE + withType('u'));
    const only = (list: string) => start({ ...AUTOMATIC, ...FILTERED, 'table.include.list': list });
    await only('public.t');
    await only('public.[tu]');
    await expectEqual('u');
    await only('public.t');
    await expectEqual('u');
    await sql('DELETE FROM u WHERE id = 1');
    await only('public.[tu]');
    await expectEqual('u');
    expect(await lastRows(connect, 'db.public.u')).toHaveLength(3);
  });
});

test('a resync leaves out the rows that the row filter does', async () => {
  const published = `${TABLE} CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id > 2)`;
  const { connect, start, sql, expectEqual } = await setUpResyncs(server, published);
  await start({ ...AUTOMATIC, 'snapshot.mode': 'no_data' });
  await sql('ALTER TABLE t DROP note');
  await expectEqual();
  expect((await lastRows(connect, 'db.public.t')).map(({ id }) => id)).toEqual([3, 4]);
});

test('a resync does not delete the rows that row security hides', async () => {
  const { connect, database, start, sql, failure } = await setUpResyncs(server, `${TABLE} CREATE PUBLICATION dbz_publication FOR TABLE t`);
  await sql(`CREATE ROLE ${database} LOGIN REPLICATION PASSWORD '${server.password}'; GRANT SELECT ON t TO ${database}`);
  await start({ ...AUTOMATIC, 'database.user': database });
  await sql('ALTER TABLE t ENABLE ROW LEVEL SECURITY, DROP note');
  expect(await failure()).toContain('BYPASSRLS');
  expect(await lastRows(connect, 'db.public.t')).toHaveLength(4);
});

test('an offset of an earlier release gets fingerprints, and a table that it knew to lack rows is read', async () => {
  const { connect, start, stop, resume, sql, offset, changes, expectEqual } = await setUpResyncs(server, TABLE + withType('u'));
  await start(AUTOMATIC);
  await stop();
  const [late] = await sql(`SELECT 'u'::regclass::oid AS id`);
  const earlier = { ...(await offset()), late_tables: String(late?.id) };
  await connect.ask((all, call) => all.alterOffsets(NAME, undefined, call));
  await connect.ask((all, call) => all.alterOffsets(NAME, [{ partition: { server: 'db' }, offset: earlier }], call));
  await resume();
  await changes('u', 8);
  await expectEqual('t', 'u');
  expect([(await changes('t')).length, (await changes('u')).length]).toEqual([4, 8]);
});

describe('a lost position', () => {
  const DROP_SLOT = `SELECT pg_drop_replication_slot('SLOT')`;
  const ADVANCE = `SELECT pg_replication_slot_advance('SLOT', pg_current_wal_lsn())`;
  const GAP =
    'DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (9, 9); DROP TABLE u; CREATE TABLE v (id int PRIMARY KEY); INSERT INTO v VALUES (1)';
  const DAMAGES = [
    ['a dropped slot', [GAP, DROP_SLOT]],
    ['a slot that is ahead, as after a restore of the cluster', [GAP, ADVANCE]],
    ['a dropped publication', ['DROP PUBLICATION dbz_publication', GAP]],
    ['a replaced publication', ['DROP PUBLICATION dbz_publication', GAP, 'CREATE PUBLICATION dbz_publication FOR ALL TABLES']],
  ] as const;

  async function damaged(config: GivenConfig, statements: readonly string[]) {
    const capture = await setUpResyncs(server, TABLE + withType('u'));
    await capture.start(config);
    await capture.stop();
    for (const statement of statements) await capture.sql(statement.replace('SLOT', capture.database));
    await capture.resume();
    return capture;
  }

  test.each(DAMAGES)('by %s fails a task with an outbox, until the command in its message is run', async (_, statements) => {
    const { failure, resync, expectEqual } = await damaged({ ...AUTOMATIC, ...WITH_OUTBOX }, statements);
    expect(await failure()).toContain(`flotilla connect resync --all ${NAME}`);
    await resync({ all: true });
    await expectEqual('t', 'u', 'v');
  });

  test.each(DAMAGES)('by %s is repaired by the automatic resync, and counted', async (_, statements) => {
    const { cluster, expectEqual, warnings } = await damaged(AUTOMATIC, statements);
    await expectEqual('t', 'u', 'v');
    await untilLosses(cluster, 'lost records in 1 gap');
    expect(warnings.map(({ event }) => event)).toContain('postgresql.changes-lost');
  });

  test('by a reset of the offsets resyncs the tables whose topics have records', async () => {
    const capture = await setUpResyncs(server, `${TABLE} CREATE TABLE unwritten (id int PRIMARY KEY)`);
    await capture.start(AUTOMATIC);
    await capture.stop();
    await capture.sql('DELETE FROM t WHERE id = 1');
    await capture.connect.ask((all, call) => all.alterOffsets(NAME, undefined, call));
    await capture.resume();
    await capture.expectEqual('t');
    const marks = capture.warnings.filter(({ event }) => event === 'debezium.table-stale');
    expect(marks).toMatchObject([{ table: 'public.t', reason: expect.stringContaining('without an offset') }]);
  });

  test.each([{ 'snapshot.mode': 'when_needed' }, { 'offset.mismatch.strategy': 'trust_slot' }])(
    'resyncs all tables with %o',
    async (way) => {
      const { expectEqual } = await damaged({ ...AUTOMATIC, ...way }, [GAP, ADVANCE]);
      await expectEqual('t', 'u', 'v');
    },
  );

  test('by a restore of the database takes its lost changes out of the topic', async () => {
    await using own = await PostgresqlServer.start();
    const { start, stop, resume, sql, until, warnings, expectEqual } = await setUpResyncs(own, TABLE);
    await start(AUTOMATIC);
    await stop();
    const putBack = await own.backUp();
    await resume();
    await sql('INSERT INTO t VALUES (8, 8); DELETE FROM t WHERE id = 1');
    await expectEqual('t');
    await stop();
    await putBack();
    await sql('INSERT INTO t SELECT i, i FROM generate_series(100, 300) i');
    await resume();
    await until(() => warnings.some(({ event }) => event === 'postgresql.changes-lost'));
    await expectEqual('t');
  });

  test('by a failover to a standby that lagged and lacks the slot is repaired while the task runs', async () => {
    await using primary = await PostgresqlServer.start({}, 18);
    const { start, sql, until, warnings, expectEqual } = await setUpResyncs(primary, TABLE);
    await using standby = await primary.startStandby({ isAwaited: false });
    await start(AUTOMATIC);
    await standby.catchUp();
    await standby.lag();
    await sql('INSERT INTO t VALUES (8, 8); DELETE FROM t WHERE id = 1');
    await expectEqual('t');
    await standby.takeOver();
    await sql('INSERT INTO t SELECT i, i FROM generate_series(100, 300) i');
    await until(() => warnings.some(({ event }) => event === 'postgresql.changes-lost'));
    await expectEqual('t');
  });
});

describe('a table without a key', () => {
  const keyless = (name: string, rows: number) =>
    `CREATE TABLE ${name} AS SELECT generate_series(1, ${rows}) AS id; ALTER TABLE ${name} REPLICA IDENTITY FULL;`;

  test('stops the task after a migration, and is repaired with message.key.columns', async () => {
    const { validate, start, create, sql, failure, expectEqual } = await setUpResyncs(server, keyless('log', 5));
    expect((await validate()).warnings).toEqual([expect.stringMatching(/^message.key.columns: The records of public.log have no key/)]);
    await start({ ...AUTOMATIC, 'snapshot.mode': 'no_data' });
    await sql('ALTER TABLE log ALTER id TYPE int USING id + 2');
    expect(await failure()).toMatch(/copies of public.log are stale.*no key/);
    await create({ ...AUTOMATIC, 'message.key.columns': 'public.log:id' });
    await expectEqual('log');
  });

  async function interrupt(statements: string, records: number, meanwhile: string) {
    const gate = new Gate();
    const capture = await setUpResyncs(server, statements, { plugins: [gate.plugin] });
    gate.allow(records);
    await capture.create({ ...AUTOMATIC, ...GATED });
    await capture.until(async () => gate.isHolding && (await capture.offset()) !== undefined);
    await crash(capture.connect, async () => {
      gate.allow(Infinity);
      await capture.sql(meanwhile);
    });
    await capture.untilCompared();
    return capture;
  }

  test('gets each row once if its snapshot is interrupted', async () => {
    const statements = keyless('a', 30) + keyless('b', 30) + keyless('c', 30);
    const { changes, stale } = await interrupt(
      statements,
      45,
      'INSERT INTO a VALUES (31); INSERT INTO b VALUES (31); INSERT INTO c VALUES (31)',
    );
    for (const table of ['a', 'b', 'c'])
      expect(brief(await changes(table)).map((each) => Number(each.slice(2)))).toEqual(Array.from({ length: 31 }, (_, at) => at + 1));
    expect(await stale()).toEqual({});
  });

  test('is stale if it is too large for one batch and its snapshot is interrupted', async () => {
    const large = `CREATE TABLE log AS SELECT id, repeat('x', 100000) AS text FROM generate_series(1, 120) id; ALTER TABLE log REPLICA IDENTITY FULL`;
    const { stale } = await interrupt(large, 110, 'SELECT');
    expect(await stale()).toEqual({ 'public.log': expect.stringContaining('some rows twice') });
  });
});

test("golden: a real table's fingerprint has the texts of version 1", async () => {
  const { connect, start } = await setUpResyncs(server, 'CREATE TABLE t (id int PRIMARY KEY, price numeric(10, 2))');
  await start();
  const [position, ...others] = await connect.offsets(NAME);
  expect(position?.partition).toEqual({ server: 'db' });
  const columns = [
    { name: 'id', type: '23' },
    { name: 'price', type: 'numeric scale 2' },
  ];
  const table = {
    columns,
    key: ['id'],
    keySchema: 't_C41lkrW_zPuDEc',
    identity: 'd id',
    route: expect.stringMatching(/^\d+ \d+ \d+ \d+$/),
  };
  expect(others.find(({ partition }) => partition['catalog'] === 'tables')?.offset).toMatchObject({ version: 1, items: [table] });
});
