/** Crashes, outages, and slots that have lost changes. */
import { createServer, type Socket, connect as tcpConnect } from 'node:net';
import { checkSource } from 'flotilla/connect/testing';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { postgresqlChanges } from '../../../connectors/postgresql/index.ts';
import { freePorts } from '../../processes.ts';
import { upTo } from '../../seeds.ts';
import { holdResyncs, WITH_OUTBOX } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { brief, NAME, replay, setUp } from './capture.ts';
import { GATED, Gate } from './gate.ts';

const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 0);';
const fill = (table: string, rows: number) => `INSERT INTO ${table} SELECT generate_series(1, ${rows});`;

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start({ max_slot_wal_keep_size: '64MB', max_replication_slots: '100' });
});
afterAll(() => server.close());

async function setUpGated(statements: string, on = server) {
  const gate = new Gate();
  const capture = await setUp(on, statements, { plugins: [gate.plugin] });
  const { connect, cluster, until, offset } = capture;
  /** Kills the worker once it is held and has stored something new. Returns the offset that was stored. */
  const crashAtGate = async (next: number, meanwhile = async () => {}) => {
    await until(async () => gate.isHolding && (await offset()) != null);
    await cluster.clock.advance(300);
    const stored = await offset();
    connect.kill(1);
    gate.allow(next);
    await meanwhile();
    await cluster.clock.advance('6s');
    await connect.startWorker(1);
    return stored;
  };
  return { ...capture, gate, crashAtGate };
}

describe('exactly once', () => {
  test("it passes the kit's check", async () => {
    const { sql, login } = await setUp(server, TABLE);
    await sql(`CREATE PUBLICATION dbz_publication FOR ALL TABLES`);
    await sql(`SELECT pg_create_logical_replication_slot('${login['slot.name']}', 'pgoutput')`);
    await checkSource({
      source: postgresqlChanges,
      topic: 'db.public.t',
      config: { ...login, 'snapshot.mode': 'no_data' },
      add: (ids) => sql(ids.map((id) => `BEGIN; INSERT INTO t VALUES (${id}); COMMIT;`).join('')),
      idOf: ({ key }) => JSON.parse(key ?? '').id,
    });
  });

  test('crashes inside a COPY, whose rows share LSNs, among transactions that overlap', async () => {
    const { sql, database, start, gate, crashAtGate, changes } = await setUpGated(TABLE);
    await start(GATED);
    gate.allow(100);
    // This one starts first and commits last, so its changes have lower LSNs than those that are stored before it.
    const early = await server.connect(database);
    await early.query('BEGIN; INSERT INTO t VALUES (1001); SAVEPOINT s; INSERT INTO t VALUES (-1); ROLLBACK TO s');
    await sql(`COPY t (id) FROM PROGRAM 'seq 1000'`);
    await early.query('INSERT INTO t SELECT generate_series(1002, 1100); COMMIT');
    await early.end();
    const offsets = [await crashAtGate(333), await crashAtGate(600), await crashAtGate(Infinity)];
    expect(offsets[0]?.['lsn_events_processed']).toBeGreaterThan(1);
    expect(offsets[1]?.['txId']).toBe(offsets[0]?.['txId']);
    await sql('INSERT INTO t VALUES (1101)');
    const all = await changes('t', 1_101);
    expect(brief(all)).toEqual(upTo(1_101).map((id) => `c:${id}`));
    expect(new Set(all.map((change) => change?.source['lsn'])).size).toBeLessThan(200);
  });

  // https://github.com/kibae/pg-logical-replication/issues/174
  test('under back-pressure it confirms nothing, reads little, and outlasts wal_sender_timeout', async () => {
    const { sql, database, start, gate, until, slot, changes, warnings, cluster } = await setUpGated(
      'CREATE TABLE t (id int PRIMARY KEY, pad text)',
    );
    await sql(`ALTER DATABASE ${database} SET wal_sender_timeout = '4s'`);
    await start({ ...GATED, 'max.batch.size': 2_048, 'column.exclude.list': 'public.t.pad' });
    gate.allow(0);
    await sql(`INSERT INTO t SELECT id, repeat('x', 100000) FROM generate_series(1, 1000) id`);
    await until(() => gate.isHolding);
    const sender = `SELECT pid, wait_event FROM pg_stat_activity WHERE datname = '${database}' AND backend_type = 'walsender'`;
    await until(async () => expect(await sql(sender)).toMatchObject([{ wait_event: expect.stringMatching(/^WalSenderWriteData$/i) }]));
    const before = [await slot(), await sql(sender)];
    await sql('SELECT pg_sleep(9)');
    expect([await slot(), (await sql(sender))[0]?.['pid']]).toEqual([before[0], (before[1] as Record<string, unknown>[])[0]?.['pid']]);
    gate.open();
    expect(brief(await changes('t', 1_000))).toEqual(upTo(1_000).map((id) => `c:${id}`));
    await cluster.settled();
    expect(warnings).toEqual([]);
  });

  test.each(['fast', 'immediate'] as const)('a shutdown of the server in the mode %s is an outage', async (mode) => {
    const { sql, start, until, waiting, changes } = await setUp(server, `${TABLE} CREATE TABLE other (id int PRIMARY KEY)`);
    await start({ 'table.include.list': 'public.t', 'status.update.interval.ms': 3_600_000 });
    await sql('INSERT INTO t VALUES (1)');
    await changes('t', 1);
    await sql('INSERT INTO other VALUES (1)');
    await server.stop(mode);
    await until(async () => expect(await waiting()).toMatch(/^Cannot connect to PostgreSQL at 127.0.0.1/));
    await server.restart();
    await sql('INSERT INTO t VALUES (2)');
    expect(brief(await changes('t', 2))).toEqual(['c:1', 'c:2']);
    await until(async () => expect(await waiting()).toBeUndefined());
  });

  test('a connection that goes silent is given up, and its slot is an outage until the server frees it', async () => {
    const { sql, database, start, until, changes, warnings, waiting } = await setUp(server, TABLE);
    await sql(`ALTER DATABASE ${database} SET wal_sender_timeout = '4s'`);
    const pairs: [Socket, Socket][] = [];
    const proxy = createServer((near) => {
      const far = tcpConnect(server.port, server.host).on('error', () => {});
      near
        .on('error', () => {})
        .pipe(far)
        .pipe(near);
      pairs.push([near, far]);
    });
    const port = await freePorts(1);
    proxy.listen(port, server.host);
    let pulse: NodeJS.Timeout | undefined;
    onTestFinished(() => {
      clearInterval(pulse);
      for (const socket of pairs.flat()) socket.destroy();
      proxy.close();
    });
    await start({ 'database.port': port });
    await sql('INSERT INTO t VALUES (1)');
    await changes('t', 1);
    const [near, far] = pairs.at(-1) as [Socket, Socket];
    near.unpipe(far);
    far.unpipe(near);
    // The server still hears status updates that confirm nothing, so it keeps the slot for this connection.
    pulse = setInterval(() => far.write(Buffer.concat([Buffer.from('d\0\0\0\x26r'), Buffer.alloc(33)])), 200);
    await sql('INSERT INTO t VALUES (2)');
    await until(async () => expect(await waiting()).toMatch(/slot test_\d+ is in use/));
    expect(warnings[0]?.['reason']).toBe('PostgreSQL has not answered for 10 seconds.');
    clearInterval(pulse);
    expect(brief(await changes('t', 2))).toEqual(['c:1', 'c:2']);
  });
});

describe('a snapshot', () => {
  test('meets the stream without a gap or an overlap while rows are written', async () => {
    const { sql, database, start, changes, until } = await setUp(server, TABLE + fill('t', 50));
    let isWriting = true;
    const write = async (first: number) => {
      const client = await server.connect(database);
      for (let id = first; isWriting; id += 2)
        await client.query(`UPDATE t SET n = n + 1 WHERE id = ${1 + (id % 50)}; INSERT INTO t VALUES (${id}); SELECT pg_sleep(0.002)`);
      await client.end();
    };
    const writers = Promise.all([write(100), write(101)]);
    await start();
    await until(async () => (await changes('t')).some((change) => change?.op === 'u'));
    isWriting = false;
    await writers;
    const rows = await sql('SELECT * FROM t ORDER BY id');
    await until(async () => expect(replay(await changes('t'))).toEqual(rows));
    const all = await changes('t');
    expect(all.filter((change) => change?.op === 'r').length).toBeGreaterThan(50);
    for (const history of Map.groupBy(all, (change) => change?.after?.id).values())
      expect(history.map((change) => Number(change?.after?.['n']) - Number(history[0]?.after?.['n']))).toEqual(history.map((_, at) => at));
  });

  test('that is interrupted repeats only the table in hand, after the changes in between', async () => {
    const tables = ['done', 't', 'later'].map((name) => `CREATE TABLE ${name} (id int PRIMARY KEY, n int DEFAULT 0); ${fill(name, 100)}`);
    const { sql, create, gate, crashAtGate, changes, until, shows } = await setUpGated(tables.join(''));
    gate.allow(150);
    await create(GATED);
    const change = (id: number) => async () => {
      for (const name of ['done', 't', 'later'])
        await sql(`DELETE FROM ${name} WHERE id = ${id}; UPDATE ${name} SET n = 1 WHERE id = ${id + 10}`);
    };
    expect(await crashAtGate(5, change(1))).toMatchObject({ snapshot: 'INITIAL', snapshot_completed: false });
    // The second crash comes while it catches up.
    await crashAtGate(Infinity, change(2));
    await until(async () => (await changes('later')).some((each) => each?.source['snapshot'] === 'last'));
    await change(3)();
    for (const name of ['done', 't', 'later'])
      await until(async () => expect(replay(await changes(name))).toEqual(await sql(`SELECT * FROM ${name} ORDER BY id`)));
    const between = [1, 2].flatMap((id) => [`d:${id}`, 'tombstone', `u:${id + 10}`]);
    const reads = (from: number) =>
      upTo(100)
        .slice(from - 1)
        .map((id) => `r:${id}`);
    expect(brief(await changes('done'))).toEqual([...reads(1), ...between, 'd:3', 'tombstone', 'u:13']);
    const repeated = brief(await changes('t'));
    const first = repeated.indexOf('d:1');
    expect(first).toBeGreaterThan(12);
    expect(repeated.slice(0, first + 6)).toEqual([...reads(1).slice(0, first), ...between]);
    expect(repeated.slice(first + 6, -3).sort()).toEqual(reads(3).sort());
    await shows(/interrupted, and reads public\.t again/);
    expect(await sql('SELECT FROM pg_replication_slots WHERE temporary')).toEqual([]);
  });

  test('does not take a table that was rewritten meanwhile for empty', async () => {
    holdResyncs();
    const { sql, create, gate, changes, until } = await setUpGated(
      `${TABLE} ${fill('t', 20)} CREATE TABLE later (id int PRIMARY KEY); ${fill('later', 2)}`,
    );
    gate.allow(0);
    await create(GATED);
    await until(() => gate.isHolding);
    await sql('ALTER TABLE later ALTER id TYPE bigint');
    gate.open();
    expect(brief(await changes('later', 2))).toEqual(['r:1', 'r:2']);
  });

  test('of a large table makes the server wait', async () => {
    const rows = `INSERT INTO t SELECT id, repeat('x', 100000) FROM generate_series(1, 1000) id`;
    const { sql, create, gate, until } = await setUpGated(`CREATE TABLE t (id int PRIMARY KEY, pad text); ${rows}`);
    gate.allow(0);
    await create(GATED);
    await until(() => gate.isHolding);
    await sql('SELECT pg_sleep(3)');
    const reader = `SELECT wait_event FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'SELECT "id"%'`;
    await until(async () => expect(await sql(reader)).toEqual([{ wait_event: 'ClientWrite' }]));
    gate.open();
  });
});

describe('the slot', () => {
  // https://github.com/debezium/debezium/issues/7272
  test('moves on while only other databases change', async () => {
    const { start, until, slot } = await setUp(server, TABLE);
    await start({ 'status.update.interval.ms': 100 });
    await server.query('CREATE TABLE busy AS SELECT generate_series(1, 1000)');
    const [now] = await server.query<{ lsn: string }>(`SELECT pg_current_wal_lsn() - '0/0' AS lsn`);
    await until(async () => expect(Number((await slot())?.lsn)).toBeGreaterThanOrEqual(Number(now?.lsn)));
  });

  const DROP = `SELECT pg_drop_replication_slot('SLOT')`;
  const ADVANCE = `SELECT pg_replication_slot_advance('SLOT', pg_current_wal_lsn())`;
  const FLOOD = [...Array(6).fill(`SELECT pg_logical_emit_message(true, 'a', 'b'), pg_switch_wal()`), 'CHECKPOINT'];

  async function damaged(statements: readonly string[]) {
    const capture = await setUp(server, TABLE + fill('t', 1));
    await capture.start(WITH_OUTBOX);
    holdResyncs();
    await capture.stop();
    for (const statement of ['INSERT INTO t VALUES (2)', ...statements]) await capture.sql(statement.replace('SLOT', capture.database));
    await capture.resume();
    return capture;
  }

  // https://github.com/debezium/debezium/issues/4919
  test.each([
    ['dropped', [DROP], /does not exist, so the changes since the stored offset \w+\/\w+ are lost/],
    ['replaced', [DROP, `SELECT pg_create_logical_replication_slot('SLOT', 'pgoutput')`], /past the stored offset/],
    ['advanced', [ADVANCE], /past the stored offset/],
    ['invalidated', FLOOD, /was invalidated/],
  ])('fails a task with an outbox if it was %s, and when_needed takes a new snapshot', async (_, statements, reason) => {
    const { failure, create, changes, sql } = await damaged(statements);
    const trace = await failure();
    expect(trace).toMatch(reason);
    expect(trace).toContain('delete its offsets');
    await create({ ...WITH_OUTBOX, 'snapshot.mode': 'when_needed' });
    await changes('t', 3);
    await sql('INSERT INTO t VALUES (3)');
    expect(brief(await changes('t', 4))).toEqual(['r:1', 'r:1', 'r:2', 'c:3']);
  });

  test('that was advanced is followed with trust_slot', async () => {
    const { failure, create, changes, sql } = await damaged([ADVANCE]);
    await failure();
    await create({ 'offset.mismatch.strategy': 'trust_slot' });
    await sql('INSERT INTO t VALUES (3)');
    expect(brief(await changes('t', 2))).toEqual(['r:1', 'c:3']);
  });

  test('fails the task if the publication was dropped, and starts over as the message says', async () => {
    const { failure, stop, connect, resume, changes } = await damaged(['DROP PUBLICATION dbz_publication', 'INSERT INTO t VALUES (3)']);
    expect(await failure()).toMatch(/publication dbz_publication does not exist.*delete its offsets/);
    await stop();
    await connect.ask((all, call) => all.alterOffsets(NAME, undefined, call));
    await resume();
    expect(brief(await changes('t', 4)).slice(0, 4)).toEqual(['r:1', 'r:1', 'r:2', 'r:3']);
  });

  test("fails the task if the offset is beyond the server's WAL", async () => {
    const { start, stop, connect, resume, failure } = await setUp(server, TABLE);
    await start(WITH_OUTBOX);
    await stop();
    const setOffset = (lsn: string | number) =>
      connect.ask((all, call) => all.alterOffsets(NAME, [{ partition: { server: 'db' }, offset: { lsn } }], call));
    await expect(setOffset('0/1')).rejects.toThrow('whole numbers');
    await setOffset(2 ** 52 + 1);
    await resume();
    expect(await failure()).toContain('before the stored offset 100000/1. This is another server');
  });
});
