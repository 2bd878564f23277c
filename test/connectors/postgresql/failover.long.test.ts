/** Servers whose history is not the one that the offset was read from. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import { upTo } from '../../seeds.ts';
import { holdResyncs, staleTables, WITH_OUTBOX } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, setUp } from './capture.ts';
import { GATED, Gate } from './gate.ts';

const TABLES = 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE TABLE other (id int PRIMARY KEY)';
const CONFIG = { 'table.include.list': 'public.t', 'status.update.interval.ms': 100 };
const FAILOVER = { ...CONFIG, 'slot.failover': true };
/** Enough transactions to pass the end of the earlier history. */
const NEW_IDS = upTo(200).map((id) => 1_000 + id);
const NEW_ROWS = NEW_IDS.map((id) => `BEGIN; INSERT INTO t VALUES (${id}); COMMIT;`).join('');
const NEW_CHANGES = NEW_IDS.map((id) => `c:${id}`);

async function startServer(version?: 18) {
  const server = await PostgresqlServer.start({}, version);
  onTestFinished(() => server.close());
  return server;
}

async function startStandby(primary: PostgresqlServer, isAwaited: boolean) {
  const standby = await primary.startStandby({ isAwaited });
  onTestFinished(() => standby.server.close());
  return standby;
}

async function startPair(isAwaited: boolean, config: GivenConfig = {}) {
  const primary = await startServer(18);
  const standby = await startStandby(primary, isAwaited);
  const gate = new Gate();
  const capture = await setUp(primary, TABLES, { plugins: [gate.plugin] });
  await capture.start({ ...FAILOVER, ...config });
  await standby.untilSynced(capture.database);
  return { ...capture, primary, standby, gate };
}

describe('a failover slot', () => {
  test('gives each change once over two failovers, and none that the standby lacks', async () => {
    const { sql, standby, changes, database, shows, validate } = await startPair(true);
    expect(await validate(FAILOVER)).toEqual({ problems: [], warnings: [] });
    await sql('INSERT INTO t VALUES (2)');
    await changes('t', 2);
    await standby.lag();
    await sql('INSERT INTO t VALUES (-1)');
    await shows(/^No changes arrive while no standby reads the slot standby_/);
    await standby.takeOver();
    await sql('INSERT INTO t VALUES (3)');
    await shows(/synchronized_standby_slots is empty/);
    const next = await startStandby(standby.server, true);
    await next.untilSynced(database);
    await shows();
    await next.takeOver();
    await sql('INSERT INTO t VALUES (4)');
    expect(brief(await changes('t', 4))).toEqual(['r:1', 'c:2', 'c:3', 'c:4']);
  });

  test('goes on in the middle of a transaction', async () => {
    const { sql, standby, changes, gate, connect, cluster, offset } = await startPair(true, GATED);
    gate.allow(50);
    await sql('INSERT INTO t SELECT generate_series(1001, 1200)');
    await changes('t', 30);
    expect(await offset()).toHaveProperty('txId');
    connect.kill(1);
    gate.allow(Infinity);
    await standby.takeOver();
    await cluster.clock.advance('6s');
    await connect.startWorker(1);
    expect(brief(await changes('t', 201))).toEqual(['r:1', ...NEW_CHANGES]);
  });

  test('does not give a large value that it read from the table before the standby had it', async () => {
    const { sql, standby, changes, gate, until } = await startPair(true, GATED);
    await sql(`ALTER TABLE t ADD body text STORAGE EXTERNAL; UPDATE t SET body = repeat('a', 9000)`);
    await changes('t', 2);
    gate.allow(0);
    await sql('INSERT INTO t SELECT generate_series(11, 20); UPDATE t SET id = 2 WHERE id = 1');
    await until(() => gate.isHolding);
    await standby.lag();
    await sql(`UPDATE t SET body = repeat('b', 9000)`);
    gate.open();
    await until(async () => (await sql(`SELECT FROM pg_stat_activity WHERE query LIKE '%restart_lsn >=%' AND state = 'idle'`)).length > 0);
    await standby.takeOver();
    expect((await changes('t', 15))[14]?.after).toEqual({ id: 2, body: 'a'.repeat(9_000) });
  });

  test('is made of a slot that exists, and is waited for on a standby', async () => {
    const primary = await startServer(18);
    const standby = await startStandby(primary, true);
    const { start, create, database, until, waiting, changes } = await setUp(primary, TABLES);
    await start(CONFIG);
    await start(FAILOVER);
    await standby.untilSynced(database);
    await create({ ...FAILOVER, 'database.port': standby.server.port });
    await until(async () => expect(await waiting()).toContain('is a standby'));
    await standby.promote();
    await standby.server.query('INSERT INTO t VALUES (2)', database);
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:2']);
  });

  test('gets a warning from validation until the servers are set up for it', async () => {
    const primary = await startServer(18);
    const { validate, until } = await setUp(primary, TABLES);
    const warns = (text: RegExp) => until(async () => expect((await validate(FAILOVER)).warnings).toEqual([expect.stringMatching(text)]));
    await warns(/^slot.failover: .*synchronized_standby_slots is empty/);
    const standby = await startStandby(primary, true);
    await standby.server.restart({});
    await warns(/^slot.failover: .*Set hot_standby_feedback/);
  });
});

describe('after the promotion of a standby that lagged, the task', () => {
  async function diverge(table: string) {
    const pair = await startPair(false, WITH_OUTBOX);
    holdResyncs();
    await pair.standby.lag();
    await pair.sql(`INSERT INTO ${table} VALUES (2)`);
    await pair.catchUp();
    await pair.stop();
    await pair.standby.takeOver();
    await pair.sql(NEW_ROWS);
    await pair.resume();
    return pair;
  }

  test('goes on where the histories part, if it has stored no lost change', async () => {
    const { changes } = await diverge('other');
    expect(brief(await changes('t', 201))).toEqual(['r:1', ...NEW_CHANGES]);
  });

  test.each([
    [{ 'offset.mismatch.strategy': 'trust_slot' }, NEW_CHANGES],
    [{ 'snapshot.mode': 'when_needed' }, [1, ...NEW_IDS].map((id) => `r:${id}`)],
  ])('fails with an outbox if it has, and gets all new rows with %o', async (remedy, expected) => {
    const { failure, create, changes, connect, until } = await diverge('t');
    expect(await failure()).toMatch(/history has changed. It left timeline 1 at .*trust_slot.*delete its offsets/);
    await create({ ...FAILOVER, ...WITH_OUTBOX, ...remedy });
    expect(brief(await changes('t', 2 + expected.length))).toEqual(['r:1', 'c:2', ...expected]);
    await until(async () => expect(await staleTables(connect, NAME)).toEqual({ 'public.t': expect.stringContaining('lost its position') }));
  });

  test('notices if it has stored a part of a lost transaction', async () => {
    const { sql, standby, changes, gate, connect, cluster, until, warnings } = await startPair(false, GATED);
    await standby.lag();
    gate.allow(20);
    await sql('INSERT INTO t SELECT generate_series(2, 50)');
    await changes('t', 10);
    connect.kill(1);
    await standby.takeOver();
    await sql(NEW_ROWS);
    await cluster.clock.advance('6s');
    await connect.startWorker(1);
    const reason = expect.stringContaining('It left timeline 1');
    await until(() => expect(warnings).toContainEqual(expect.objectContaining({ event: 'postgresql.changes-lost', reason })));
  });
});

test('a standby that is promoted while it is read keeps its history', async () => {
  const primary = await startServer(18);
  const { create, database, until, offset, changes, stop, resume } = await setUp(primary, `${TABLES}; CREATE PUBLICATION p FOR TABLE t`);
  const standby = await startStandby(primary, false);
  await create({ ...CONFIG, 'publication.name': 'p', 'database.port': standby.server.port });
  // A standby can create a slot only once the primary has logged its running transactions.
  await until(async () => (await primary.query('SELECT pg_log_standby_snapshot()').then(offset))?.['last_record_lsn'] !== undefined);
  await standby.promote();
  await standby.server.query('INSERT INTO t VALUES (2)', database);
  await changes('t', 2);
  await stop();
  await resume();
  await standby.server.query('INSERT INTO t VALUES (3)', database);
  expect(brief(await changes('t', 3))).toEqual(['r:1', 'c:2', 'c:3']);
});

describe("after the server's files are put back, with the slot and on the same timeline, the task", () => {
  async function restore(table: string) {
    const server = await startServer();
    const capture = await setUp(server, TABLES);
    await capture.start({ ...CONFIG, ...WITH_OUTBOX });
    await capture.stop();
    await capture.sql('INSERT INTO t VALUES (2)');
    const putBack = await server.backUp();
    await capture.resume();
    await capture.sql(`INSERT INTO ${table} VALUES (3)`);
    await capture.catchUp();
    await capture.stop();
    await putBack();
    await capture.sql(NEW_ROWS);
    await capture.resume();
    return capture;
  }

  test('goes on if it has stored no lost change', async () => {
    expect(brief(await (await restore('other')).changes('t', 202))).toEqual(['r:1', 'c:2', ...NEW_CHANGES]);
  });

  test('fails with an outbox if it has', async () => {
    expect(await (await restore('t')).failure()).toContain('It lacks the last stored transaction');
  });
});

test('another server is noticed, although it has the slot and enough WAL', async () => {
  const first = await startServer();
  const second = await startServer();
  const { start, create, failure, database, sql } = await setUp(first, TABLES);
  await second.query(`CREATE DATABASE ${database}`);
  await second.query(`${TABLES}; CREATE PUBLICATION dbz_publication FOR ALL TABLES`, database);
  await second.query(`SELECT pg_create_logical_replication_slot('${database}', 'pgoutput')`, database);
  await second.query(`${NEW_ROWS} SELECT pg_switch_wal()`, database);
  await sql('INSERT INTO other SELECT generate_series(1, 1000)');
  await start(CONFIG);
  await create({ ...CONFIG, ...WITH_OUTBOX, 'database.port': second.port });
  expect(await failure()).toContain('Its system identifier is');
});

test('an offset without a timeline goes on, also on a later timeline, and gets one', async () => {
  const { sql, standby, stop, resume, offset, connect, changes } = await startPair(true);
  await standby.takeOver();
  await sql('INSERT INTO t VALUES (2)');
  await changes('t', 2);
  await stop();
  const earlierFields = ['lsn', 'lsn_proc', 'lsn_commit', 'messageType', 'txId', 'lsn_events_processed'];
  const old = Object.fromEntries(Object.entries((await offset()) ?? {}).filter(([field]) => earlierFields.includes(field)));
  await connect.ask((all, call) => all.alterOffsets(NAME, [{ partition: { server: 'db' }, offset: old }], call));
  await sql('INSERT INTO t VALUES (3)');
  await resume();
  expect(brief(await changes('t', 3))).toEqual(['r:1', 'c:2', 'c:3']);
  expect(await offset()).toMatchObject({ timeline: 2, timeline_start: expect.any(Number) });
});
