/** Whether a stored position still means the same: after a failover, a purge, or a move by hand. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { CLIENTS, TcpProxy } from '../../../jepsen-lite/proxy.ts';
import { until } from '../../../processes.ts';
import { holdResyncs, WITH_OUTBOX } from '../../debezium/copies.ts';
import { BINLOG, type Kind, LOGIN, type Mysql, startMysql } from '../server.ts';
import { brief, FAST, KINDS, NAME, numbers, setUp, TABLE, withBinlog } from './scene.ts';

async function first<Row>(server: Mysql, statement: string): Promise<Row> {
  return ((await server.admin.query(statement))[0] as Row[])[0] as Row;
}

const statusOf = (server: Mysql) =>
  first<{ File: string; Position: number }>(server, server.kind === 'MySQL' ? 'SHOW BINARY LOG STATUS' : 'SHOW MASTER STATUS');
const gtidsOf = async (server: Mysql) =>
  (await first<{ gtids: string }>(server, `SELECT @@global.${server.kind === 'MySQL' ? 'gtid_executed' : 'gtid_binlog_pos'} AS gtids`))
    .gtids;

/** MariaDB keeps a file until the storage engine has all of it. */
async function purge(server: Mysql): Promise<void> {
  await server.admin.query('FLUSH BINARY LOGS');
  const { File } = await statusOf(server);
  await until(async () => {
    await server.admin.query(`PURGE BINARY LOGS TO '${File}'`);
    return (await first<{ Log_name: string }>(server, 'SHOW BINARY LOGS')).Log_name === File;
  });
}

/** A primary and its replica, behind one address. The replica cuts rows into smaller events. */
async function startPair(kind: Kind) {
  const opened = new AsyncDisposableStack();
  onTestFinished(() => opened.disposeAsync());
  const own = ['--server-id=2', '--log-bin=other', '--log-slave-updates', '--binlog-row-event-max-size=2048'];
  const [primary, replica] = await Promise.all([[], own].map((more) => startMysql(opened, kind, [...BINLOG[kind], ...FAST, ...more])));
  const [word, reset] = kind === 'MySQL' ? ['SOURCE', 'RESET BINARY LOGS AND GTIDS'] : ['MASTER', 'RESET MASTER'];
  for (const each of [primary!, replica!]) await each.admin.query(reset);
  const login = { HOST: `'127.0.0.1'`, PORT: primary!.port, USER: `'${LOGIN.user}'`, PASSWORD: `'${LOGIN.password}'` };
  const options = Object.entries({ ...login, ...(kind === 'MySQL' ? { AUTO_POSITION: 1, SSL: 1 } : { USE_GTID: 'slave_pos' }) });
  const change = kind === 'MySQL' ? 'CHANGE REPLICATION SOURCE' : 'CHANGE MASTER';
  await replica!.admin.query(`${change} TO ${options.map(([name, value]) => `${word}_${name} = ${value}`)}; START REPLICA`);
  const proxy = new TcpProxy();
  const target = { host: '127.0.0.1', port: primary!.port };
  const port = await proxy.listen(0, 1, target, () => CLIENTS);
  opened.defer(() => proxy.leave(port));
  return {
    primary: primary!,
    replica: replica!,
    port,
    hold: () => proxy.break([[1, CLIENTS]], { mode: 'hold' }),
    replicated: () => until(async () => (await gtidsOf(primary!)) === (await gtidsOf(replica!))),
    switchOver() {
      target.port = replica!.port;
      proxy.break([[1, CLIENTS]], { mode: 'cut' })();
    },
  };
}

describe.each(KINDS)('a failover of %s', (kind) => {
  it('loses and repeats nothing, also inside of a transaction, and waits for a replica that is behind', async () => {
    const { primary, replica, port, hold, replicated, switchOver } = await startPair(kind);
    const { sql, start, changes, catchUp, offset, task, database, ...scene } = await setUp(
      primary,
      `${TABLE}; INSERT INTO t VALUES (0, '')`,
    );
    await start({ 'database.port': port, 'max.batch.size': 100 });
    await replicated();
    await replica.admin.query('STOP REPLICA; SET GLOBAL read_only = ON');
    await sql(`INSERT INTO t SELECT n, REPEAT('x', 2000) FROM ${numbers(20_000)}`);
    await scene.until(async () => (await offset())['done'] !== undefined);
    const heal = hold();
    switchOver();
    heal();
    await scene.until(async () => expect((await task())?.waiting).toMatch(/lacks transactions.*read-only/));
    expect(await offset()).toHaveProperty('done');
    await replica.admin.query('START REPLICA');
    await replicated();
    await replica.admin.query(`STOP REPLICA; SET GLOBAL read_only = OFF; USE ${database}; ALTER TABLE t ADD w int FIRST`);
    await replica.admin.query(`INSERT INTO t VALUES (1, 20001, '')`);
    await catchUp(replica);
    const all = await changes('t');
    expect([all.length, new Set(brief(all)).size]).toEqual([20_002, 20_002]);
    expect(all.at(-1)).toMatchObject({ after: { w: 1, id: 20_001 }, source: { server_id: 2, file: expect.stringMatching(/^other/) } });
  });

  it('stops a task with an outbox if the new primary lacks what the topics have, or if the position has no GTIDs', async () => {
    const { primary, replica, port, replicated, switchOver } = await startPair(kind);
    const { sql, start, catchUp, failure, database, stop, resume, offset, setOffset, cluster, task, validate } = await setUp(
      primary,
      TABLE,
    );
    await start({ ...WITH_OUTBOX, 'database.port': port });
    await replicated();
    expect((await validate({ 'database.server.id': 2 })).problems).toEqual([
      expect.stringContaining('A replica of the server has the id 2'),
    ]);
    await replica.admin.query(`STOP REPLICA; INSERT INTO ${database}.t VALUES (2, 'new'); INSERT INTO ${database}.t VALUES (3, 'new')`);
    await sql(`INSERT INTO t VALUES (1, 'lost')`);
    await catchUp();
    switchOver();
    expect(await failure()).toMatch(/lacks transactions that the connector has read.*failover has lost them/);
    await stop();
    const { gtids: _, ...rest } = await offset();
    await setOffset(rest);
    await resume();
    await cluster.until(async () => expect((await task())?.trace).toMatch(/is of another server.*Only GTIDs survive/));
  });
});

describe.each([...KINDS.map((kind) => [kind, 'ON'] as const), ['MySQL', 'OFF'] as const])('with %s and GTIDs %s', (kind, mode) => {
  const server = withBinlog(kind, mode === 'OFF' ? ['--gtid-mode=OFF'] : []);

  it('stores its position while only other tables change, and so outlasts a purge', async () => {
    const { sql, start, stop, resume, catchUp, changes } = await setUp(server(), TABLE);
    await start();
    await server().newDatabase(`${TABLE}; INSERT INTO t VALUES (9, '')`);
    await purge(server());
    await catchUp();
    await stop();
    await sql(`INSERT INTO t VALUES (1, '')`);
    await resume();
    expect(brief(await changes('t', 1))).toEqual(['c:1']);
  });

  it('stops with an outbox if changes were purged, and with when_needed takes a snapshot and says what is lost', async () => {
    const { sql, start, stop, resume, create, failure, changes, losses, stale } = await setUp(server(), TABLE);
    await start(WITH_OUTBOX);
    holdResyncs();
    await stop();
    await sql(`INSERT INTO t VALUES (1, '')`);
    await purge(server());
    await resume();
    expect(await failure()).toMatch(/binlog_expire_logs_seconds.*binlog retention hours.*connect resync --all/);
    await stop();
    await create({ ...WITH_OUTBOX, 'snapshot.mode': 'when_needed' });
    await resume();
    expect(brief(await changes('t', 1))).toEqual(['r:1']);
    await losses(/gap/);
    await stale({ t: /position was lost/ });
  });

  it('stops at the commit of an XA transaction whose rows were purged', async () => {
    const { sql, start, failure } = await setUp(server(), TABLE);
    const session = await server().connect((await server().newDatabase(TABLE)).name);
    await session.query(`XA START 'x'; INSERT INTO t VALUES (1, ''); XA END 'x'; XA PREPARE 'x'`);
    await purge(server());
    await start();
    await session.query(`XA COMMIT 'x'`);
    await sql(`INSERT INTO t VALUES (1, '')`);
    expect(await failure()).toMatch(/XA transaction was committed whose rows are not in the binlog/);
  });

  it("goes on inside of a transaction from an offset in Debezium's form", async () => {
    const { sql, start, stop, resume, setOffset, changes, catchUp } = await setUp(server(), TABLE);
    await start({ 'snapshot.mode': 'no_data' });
    await stop();
    const { File: file, Position } = await statusOf(server());
    const gtids = await gtidsOf(server());
    await sql(`BEGIN; INSERT INTO t VALUES (1, ''), (2, ''); INSERT INTO t VALUES (3, ''), (4, ''); COMMIT; INSERT INTO t VALUES (5, '')`);
    // For MySQL, Debezium stores the position of BEGIN.
    const begin = await first<{ End_log_pos: number }>(server(), `SHOW BINLOG EVENTS IN '${file}' FROM ${Position} LIMIT 1`);
    await setOffset({
      file,
      pos: kind === 'MySQL' ? begin.End_log_pos : Position,
      ...(gtids && { gtids }),
      event: 4,
      row: 1,
      server_id: 1,
    });
    await resume();
    await catchUp();
    expect(brief(await changes('t'))).toEqual(['c:4', 'c:5']);
  });

  it('does not use later definitions for a position that was moved back', async () => {
    const { sql, start, stop, resume, offset, setOffset, catchUp, failure } = await setUp(server(), 'CREATE TABLE t (a int, b int)');
    await start();
    const early = await offset();
    await sql('INSERT INTO t VALUES (1, 2); ALTER TABLE t MODIFY b int FIRST');
    await catchUp();
    await stop();
    await setOffset(early);
    await resume();
    expect(await failure()).toMatch(/columns cannot be named.*changed again/);
  });

  if (mode === 'ON')
    it('keeps the GTIDs of several sources', async () => {
      const { sql, start, stop, resume, offset, catchUp, changes, connect } = await setUp(server(), TABLE);
      const from = (source: string) =>
        `SET ${kind === 'MySQL' ? `gtid_next = 'AUTOMATIC:${source}'` : `gtid_domain_id = ${source.length}`}`;
      await start();
      await sql(`${from('a')}; INSERT INTO t VALUES (1, ''); ${from('other')}; INSERT INTO t VALUES (2, '')`);
      await catchUp();
      await stop();
      await sql(`INSERT INTO t VALUES (3, ''); FLUSH BINARY LOGS; ${from('a')}; INSERT INTO t VALUES (4, '')`);
      await resume();
      await catchUp();
      expect(brief(await changes('t'))).toEqual(['c:1', 'c:2', 'c:3', 'c:4']);
      expect((await offset())['gtids']).toBe(await gtidsOf(server()));
      expect((await connect.status(NAME)).tasks[0]?.warnings).toBeUndefined();
    });
});
