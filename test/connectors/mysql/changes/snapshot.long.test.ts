import type { SourceDefinition } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { holdResyncs } from '../../debezium/copies.ts';
import { brief, KINDS, numbers, replay, SOURCES, setUp, TABLE, withBinlog } from './scene.ts';

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind);

  /** A source that stands still after its first batch of rows, until `open` is called. */
  function gated() {
    const gate = Promise.withResolvers<void>();
    const stored = new Set<unknown>();
    const source: SourceDefinition = {
      ...SOURCES[kind],
      async *read(context) {
        for await (const batch of SOURCES[kind].read(context)) {
          const isGate = Boolean(batch.offset?.['snapshot_from']) && batch.onStored === undefined;
          yield isGate ? { ...batch, onStored: () => void stored.add(batch) } : batch;
          if (isGate) await context.abortable(gate.promise);
        }
      },
    };
    return { plugins: [source], isReached: () => stored.size > 0, open: gate.resolve };
  }

  it.each([
    ['RELOAD', 'minimal'],
    ['LOCK TABLES', 'minimal'],
    ['RELOAD', 'extended'],
  ])('has each change in the snapshot or after it, and not in both, with %s and %s', async (right, mode) => {
    const { sql, create, catchUp, changes, database, rows } = await setUp(server(), 'CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY)');
    await sql(
      `CREATE USER ${database} IDENTIFIED BY 'secret'; GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT, ${right} ON *.* TO ${database}`,
    );
    let isWriting = true;
    const writers = [1, 2].map(async () => {
      for (const session = await server().connect(database); isWriting;) await session.query('INSERT INTO t VALUES (); DO SLEEP(0.002)');
    });
    await create({ 'database.user': database, 'snapshot.locking.mode': mode });
    await catchUp().finally(() => (isWriting = false));
    await Promise.all(writers);
    await sql('INSERT INTO t VALUES ()');
    await catchUp();
    const all = await changes('t');
    expect(all.map((change) => change?.after?.id).sort()).toEqual((await rows('SELECT id FROM t')).map(Number).sort());
    expect(new Set(all.map((change) => change?.op))).toEqual(new Set(['r', 'c']));
  });

  it('repeats no row if it lasts longer than the server keeps the session that took the lock', async () => {
    const { plugins, isReached, open } = gated();
    const tables = `${TABLE}; INSERT INTO t SELECT n, '' FROM ${numbers(50)}`;
    const { sql, create, catchUp, changes, until, rows, database } = await setUp(server(), tables, { plugins });
    await sql(`CREATE USER ${database} IDENTIFIED BY 'secret'`);
    await sql(`GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ${database}`);
    await create({ 'database.user': database, 'max.batch.size': 10 });
    await until(isReached);
    // The server would end such a session after ten seconds.
    const idle = await rows(`SELECT id FROM information_schema.processlist
      WHERE user = '${database}' AND id NOT IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx)`);
    for (const id of idle) await sql(`KILL ${id}`);
    open();
    await catchUp();
    expect(await changes('t')).toHaveLength(50);
  });

  it('leaves no deleted row behind when it is interrupted, and does not read a finished table again', async () => {
    const { plugins, isReached, open } = gated();
    const tables = `${TABLE}; INSERT INTO t SELECT n, '' FROM ${numbers(50)}; CREATE TABLE a LIKE t; INSERT INTO a VALUES (1, '')`;
    const { sql, create, stop, resume, catchUp, changes, until, rows, shows } = await setUp(server(), tables, { plugins });
    await create({ 'max.batch.size': 10 });
    await until(isReached);
    await stop();
    await sql(`DELETE FROM t WHERE id IN (1, 40); DELETE FROM a; ALTER TABLE t ADD w int`);
    open();
    await resume();
    await catchUp();
    expect(replay(await changes('t')).map(({ id }) => String(id))).toEqual(await rows('SELECT id FROM t ORDER BY id'));
    expect(brief(await changes('a'))).toEqual(['r:1', 'd:1', 'tombstone']);
    await shows(/interrupted, and reads \w+\.t again/);
  });

  it('gives no row of a table without a key twice when it is interrupted', async () => {
    const { plugins, isReached, open } = gated();
    const tables = `${TABLE}; INSERT INTO t SELECT n, '' FROM ${numbers(50)}; CREATE TABLE u (id int); INSERT INTO u VALUES (1)`;
    const { sql, create, stop, resume, catchUp, changes, until, stale } = await setUp(server(), tables, { plugins });
    await create({ 'max.batch.size': 10 });
    await until(isReached);
    await stop();
    await sql('INSERT INTO u VALUES (2)');
    open();
    await resume();
    await catchUp();
    expect(brief(await changes('u'))).toEqual(['r:1', 'r:2']);
    await stale({});
  });

  it('goes on from a newer state if the columns of an unread table change their names', async () => {
    holdResyncs();
    const { plugins, isReached, open } = gated();
    const tables = `${TABLE}; INSERT INTO t VALUES (1, ''), (2, ''); CREATE TABLE u (a int, b int); INSERT INTO u VALUES (1, 2)`;
    const { sql, create, catchUp, changes, until } = await setUp(server(), tables, { plugins });
    await create({ 'max.batch.size': 1 });
    await until(isReached);
    await sql('ALTER TABLE u RENAME COLUMN a TO b, RENAME COLUMN b TO a');
    open();
    await catchUp();
    expect((await changes('u')).map((change) => JSON.stringify(change?.after))).toEqual(['{"b":1,"a":2}']);
  });

  it.each([
    ['initial', ['r:1', 'c:2']],
    ['always', ['r:1', 'c:2', 'r:1', 'r:2']],
    ['schema_only', ['c:2']],
    ['never', ['c:1', 'c:2']],
    ['initial_only', ['r:1']],
  ])('with snapshot.mode=%s and a restart gives %j', async (mode, expected) => {
    const { sql, start, stop, resume, catchUp, changes, task, until } = await setUp(server(), `${TABLE}; INSERT INTO t VALUES (1, '')`);
    await start({ 'snapshot.mode': mode });
    await stop();
    await sql(`INSERT INTO t VALUES (2, '')`);
    await resume();
    await (mode === 'initial_only' ? until(async () => (await task())?.state === 'RUNNING') : catchUp());
    expect(brief(await changes('t'))).toEqual(expected);
  });

  it('stores the definitions of a thousand tables, and finds them after a restart', async () => {
    const tables = Array.from({ length: 1_000 }, (_, at) => `CREATE TABLE t${at} (id int, c${at} int) ENGINE = MEMORY`);
    const { sql, start, stop, resume, changes } = await setUp(server(), tables.join(';'));
    await start({ 'snapshot.mode': 'no_data' });
    await stop();
    await sql('INSERT INTO t777 VALUES (1, 2); DROP TABLE t777');
    await resume();
    expect((await changes('t777'))[0]?.after).toEqual({ id: 1, c777: 2 });
  });

  it('applies the lists of columns, the keys and the statements of the configuration, and marks a table that is added', async () => {
    holdResyncs();
    const tables = `${TABLE}; INSERT INTO t VALUES (1, 'a'), (2, 'b'); CREATE TABLE u LIKE t`;
    const { start, records, stale, database } = await setUp(server(), tables);
    await start({
      'table.include.list': `${database}.t`,
      'column.exclude.list': `${database}.t.v`,
      'message.key.columns': `${database}.t:v`,
      'snapshot.select.statement.overrides': `${database}.t`,
      [`snapshot.select.statement.overrides.${database}.t`]: `SELECT * FROM ${database}.t WHERE id > 1`,
    });
    const read = (await records(`db.${database}.t`)).map(({ key, value }) => [key, JSON.parse(value ?? '').after]);
    expect(read).toEqual([['{"v":"b"}', { id: 2 }]]);
    await start();
    await stale({ u: /added to the lists/ });
  });
});
