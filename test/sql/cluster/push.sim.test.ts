/** Push queries and PRINT. */
import { expect, it } from 'vitest';
import type { OpenQuery } from '../../../src/sql/cluster/engine.ts';
import type { Row } from '../../../src/sql/types.ts';
import { callOf, EARLIEST, LATEST, rowsOf, sleep, withWorkers } from './workers.ts';

const SOURCES = `
  CREATE STREAM s (k STRING KEY, v BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=3);
  CREATE TABLE t (k STRING PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=2);`;

async function changesOf({ batches }: OpenQuery): Promise<(Row | { deleted: Row })[]> {
  const all = [];
  for await (const { rows, tombstones } of batches) all.push(...rows.map((row, at) => (tombstones?.has(at) ? { deleted: row } : row)));
  return all;
}

it("with 'latest', starts where it was opened, with whole tables, and leaves nothing in the cluster", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run(`${SOURCES} INSERT INTO s VALUES ('a', 1); INSERT INTO t VALUES ('a', 'Ann'), ('b', 'Bo');`);
    const topics = await client.admin.listTopics();
    const joined = await workers.open('SELECT name, v FROM s JOIN t ON s.k = t.k EMIT CHANGES LIMIT 2;', { settings: LATEST });
    const counted = await workers.open('SELECT COUNT(*) AS n FROM t EMIT CHANGES LIMIT 1;', { settings: LATEST });
    const table = await workers.open('SELECT name, k FROM t EMIT CHANGES LIMIT 2;', { settings: LATEST });
    expect(table).toMatchObject({ kind: 'push', isTable: true, keyPlaces: [[1]] });
    expect(await workers.get().pushQueries(callOf())).toMatchObject([{ id: joined.id, topics: ['s', 't'] }, {}, {}]);
    await workers.run("INSERT INTO s (ROWTIME, k, v) VALUES (5, 'b', 2), (6, 'x', 3), (7, 'a', 4), (8, 'a', 5);");
    expect(await rowsOf(joined)).toEqual([
      ['Bo', 2],
      ['Ann', 4],
    ]);
    await workers.run("INSERT INTO t VALUES ('c', 'Cy');");
    await sleep(10);
    await client.producer().send('t', { key: 'a', value: null });
    expect(await rowsOf(counted)).toEqual([[3]]);
    expect(await changesOf(table)).toEqual([['Cy', 'c'], { deleted: [null, 'a'] }]);
    expect(await workers.rows('SELECT * FROM s EMIT CHANGES LIMIT 0;')).toEqual([]);
    expect([await client.admin.listTopics(), await client.admin.groups.list()]).toEqual([topics, []]);
    expect(workers.get().metrics).toMatchObject({ open: { push: 0 }, memoryBytes: 0, totals: { queries: 4, rowsReturned: 5 } });
  }));

it("computes PostgreSQL's functions, and aggregates with clauses", () =>
  withWorkers(1, async (workers) => {
    await workers.run(`${SOURCES} INSERT INTO s VALUES ('a', 4), ('a', 4), ('a', 1);`);
    const items = "UPPER(k), COUNT(DISTINCT v), STRING_AGG(v::text, '' ORDER BY v), COUNT(*) FILTER (WHERE v > 1)";
    const sql = `SELECT ${items} FROM s WHERE ROWTIME > NOW() - INTERVAL '1 day' GROUP BY k HAVING COUNT(*) = 3 EMIT CHANGES LIMIT 1;`;
    expect(await rowsOf(await workers.open(sql, { settings: EARLIEST }))).toEqual([['A', 2, '144', 2]]);
  }));

it('merges partitions by their time column, reads only what is committed, and follows new partitions', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run(
      `${SOURCES} CREATE STREAM timed (k STRING KEY, v BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', TIMESTAMP='v');`,
    );
    const send = (v: number, partition: number) => client.producer().send('s', { key: 'k', value: `{"v":${v}}`, partition });
    const writer = client.producer({ transactionalId: 'writer' });
    const aborting = writer.transaction((tx) =>
      tx.send('s', { value: '{"v":0}', partition: 0 }).then(() => Promise.reject(new Error('no'))),
    );
    await expect(aborting).rejects.toThrow('no');
    for (const partition of [2, 1, 0]) for (const v of [10, 20]) await send(v + partition, partition);
    const merged = await workers.open('SELECT v FROM timed EMIT CHANGES LIMIT 8;', { settings: EARLIEST });
    const rows = rowsOf(merged);
    const hanging = Promise.withResolvers<void>();
    const open = writer.transaction((tx) => tx.send('s', { value: '{"v":99}', partition: 0 }).then(() => hanging.promise));
    await sleep(100);
    await send(30, 1);
    await client.admin.createPartitions('s', 4);
    await send(40, 3);
    expect((await rows).flat()).toEqual([10, 11, 12, 20, 21, 22, 30, 40]);
    hanging.resolve();
    await open;
    const sessions = 'SELECT k, WINDOWEND, COUNT(*) FROM timed WINDOW SESSION (1 MILLISECOND) GROUP BY k EMIT CHANGES LIMIT 3;';
    expect(await changesOf(await workers.open(sessions, { settings: EARLIEST }))).toEqual([
      ['k', 10, 1],
      { deleted: ['k', 10, null] },
      ['k', 11, 2],
    ]);
  }));

it('holds up nobody while its reader is slow, and ends when it is closed, aborted or its worker stops', () =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(SOURCES);
    const aborting = new AbortController();
    const text = 'SELECT v FROM s EMIT CHANGES;';
    const slow = await workers.open(text);
    const closed = await workers.open(text);
    const stopped = await workers.open(text);
    const aborted = await workers.open(text, { signal: aborting.signal });
    const quick = workers.rows('SELECT v FROM s EMIT CHANGES LIMIT 3000;', { settings: EARLIEST });
    const { memoryBytes } = workers.get().metrics;
    const insert = await workers.get().openInsert({ name: 'S', start: 0, end: 1 }, callOf());
    const numbers = Array.from({ length: 3_000 }, (_, at) => at);
    await Promise.all(numbers.map((v) => insert.send(['a'.repeat(100), v])));
    expect((await quick).flat()).toEqual(numbers);
    expect(workers.get().metrics.memoryBytes).toBeLessThanOrEqual(memoryBytes);
    for await (const { rows } of slow.batches) {
      expect(rows[0]).toEqual([0]);
      break;
    }
    const waiting = rowsOf(closed);
    await sleep(1_000);
    expect(await workers.get().closeQuery(closed.id.toUpperCase(), callOf())).toBe(true);
    expect(await waiting).toHaveLength(3_000);
    expect(await workers.get().closeQuery(slow.id, callOf())).toBe(false);
    aborting.abort();
    await expect(rowsOf(aborted)).rejects.toMatchObject({ code: 'ABORTED' });
    const engine = workers.get();
    await Promise.all([workers.stop(1), expect(rowsOf(stopped)).rejects.toMatchObject({ code: 'CLOSED' })]);
    expect(engine.metrics).toMatchObject({ open: { push: 0 }, memoryBytes: 0 });
    expect(await cluster.records('s')).toHaveLength(3_000);
  }));

it('prints any topic', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const producer = (await cluster.client()).producer();
      const live = await workers.open("PRINT 'raw' INTERVAL 2 LIMIT 2;");
      const values = ['{"a": 1}', 'skipped', Uint8Array.of(255, 0, 1), null];
      for (const value of values) await producer.send('raw', { key: Uint8Array.of(0, 0, 1, 0), value, timestamp: 1_700_000_000_000 });
      expect(await rowsOf(live)).toEqual([
        [1_700_000_000_000, 0, 0, '256', '{"a": 1}'],
        [1_700_000_000_000, 0, 2, '256', '0xff0001'],
      ]);
      await workers.run("CREATE STREAM a (k STRING KEY, `v` INT) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='AVRO', PARTITIONS=1);");
      await workers.run("INSERT INTO a (ROWTIME, k, `v`) VALUES (1510923225, 'x', 7);");
      const avro = await workers.open('PRINT a FROM BEGINNING LIMIT 1;');
      expect([avro.formats, await rowsOf(avro)]).toEqual([{ key: 'KAFKA_STRING', value: 'AVRO' }, [[1510923225, 0, 0, 'x', '{"v":7}']]]);
      await expect(workers.open('PRINT rw;')).rejects.toThrow('There is no topic rw. Did you mean `raw`?');
    },
    { topics: [{ name: 'raw', partitions: 1 }] },
  ));

it("waits only once for open transactions, however many of a table's partitions have one", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run("CREATE TABLE t (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=25);");
    const recordOf = (partition: number, v: number) => ({ key: `k${partition}`, value: `{"v":${v}}`, partition });
    const held = Array.from({ length: 24 }, (_, partition) => partition);
    const producer = client.producer();
    await Promise.all(held.map((partition) => producer.send('t', recordOf(partition, 0))));
    const hanging = Promise.withResolvers<void>();
    const open = client
      .producer({ transactionalId: 'writer' })
      .transaction((tx) => Promise.all([...held.map((partition) => tx.send('t', recordOf(partition, 1))), hanging.promise]));
    await sleep(1_000);
    const rows = workers.open('SELECT * FROM t EMIT CHANGES LIMIT 1;', { settings: LATEST }).then(rowsOf);
    await sleep(100);
    const sentMs = Date.now();
    await producer.send('t', recordOf(24, 2));
    expect(await rows).toEqual([['k24', 2]]);
    expect(Date.now() - sentMs).toBeLessThan(1_000);
    hanging.resolve();
    await open;
  }));

it('a push query continues as soon as its frozen worker resumes', () =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(`${SOURCES} INSERT INTO t VALUES ('a', 'Ann'), ('b', 'Bo');`);
    const producer = (await cluster.client()).producer();
    const batches = (await workers.open('SELECT name FROM t EMIT CHANGES;', { settings: LATEST })).batches[Symbol.asyncIterator]();
    for (const ms of [10, 400, 1_500, 4_500, 12_000, 40_000]) {
      const next = batches.next();
      const frozenMs = Date.now();
      workers.freeze(1, ms);
      await producer.send('t', { key: `k${ms}`, value: `{"name":"${ms}"}` });
      expect((await next).value.rows).toEqual([[`${ms}`]]);
      expect(Date.now() - frozenMs).toBeLessThan(ms + 1_000);
    }
  }));

it('shows the rows of a table whose topic was deleted and created again', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run(SOURCES);
    const send = (name: string, partition: number) => client.producer().send('t', { key: name, value: `{"name":"${name}"}`, partition });
    for (const name of 'abc') for (const partition of [0, 1]) await send(name + partition, partition);
    const query = await workers.open('SELECT name FROM t EMIT CHANGES LIMIT 2;', { settings: LATEST });
    const rows = rowsOf(query);
    await sleep(1_000);
    // A worker that looks in between finds no topic, and ends the query.
    workers.freeze(1, 2_000);
    await client.admin.deleteTopic('t');
    await client.admin.createTopic({ name: 't', partitions: 2 });
    for (const partition of [0, 1]) await send(`new${partition}`, partition);
    void sleep(20_000).then(query.close);
    expect((await rows).flat().sort()).toEqual(['new0', 'new1']);
  }));
