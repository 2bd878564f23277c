/** A record that fails stops a query, and the statements that its error names let the query continue. */
import { expect, it } from 'vitest';
import { parseStatement } from '../../../src/sql/syntax/parser.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { callOf, rowsOf, SKIPPING, sleep, type Workers, withWorkers } from './workers.ts';

const STREAM = "CREATE STREAM s (k STRING KEY, v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);";
const TABLE = "CREATE TABLE t (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=1);";

const statesOf = async (workers: Workers) => (await workers.get().statuses(callOf())).map(({ state }) => state);

/** Waits until all queries have stopped, and returns the message of each. */
async function untilStopped(workers: Workers, cluster: TestCluster): Promise<string[]> {
  await cluster.until(async () => (await statesOf(workers)).every((state) => state === 'ERROR'));
  return (await workers.get().statuses(callOf())).map(({ errors }) => errors[0]!.message);
}

function adviceIn(message: string, property: string): string {
  return `${new RegExp(`RESUME \\w+ WITH \\(${property} = '\\w+'\\)`).exec(message)};`;
}

it.for([
  ['{"v":19.99}', 'does not fit', 'DEAD_LETTER_TOPIC'],
  ['{"v":0}', 'zero', 'ON_ERROR'],
])('a table and a view stop at %s, and continue from their state', ([bad, reason, property]) =>
  withWorkers(1, async (workers, cluster) => {
    const select = 'SELECT k, SUM(10 / v) AS n FROM s GROUP BY k';
    await workers.run(`${STREAM} INSERT INTO s VALUES ('a', 5); CREATE TABLE c AS ${select}; CREATE MATERIALIZED VIEW v AS ${select};`);
    const expectSums = async (sum: number, settings = {}) => {
      for (const name of ['c', 'v'])
        expect(await workers.rows(`SELECT n FROM ${name} WHERE ROWOFFSET >= 0;`, { settings })).toEqual([[sum]]);
    };
    await cluster.until(() => expectSums(2));
    const client = await cluster.client();
    await client.producer().sendBatch(
      's',
      [bad!, '{"v":2}'].map((value) => ({ key: 'a', value })),
    );
    const messages = await untilStopped(workers, cluster);
    for (const name of ['c', 'v'])
      await expect(workers.rows(`SELECT n FROM ${name} WHERE k = 'a';`)).rejects.toThrow(/out of date.*EXPLAIN.*'skip'/);
    await expectSums(2, SKIPPING);
    const finding = { kind: 'query-failed', place: { topic: 's', partition: 0, offset: 1 } };
    expect(await client.admin.flows.findings()).toMatchObject([finding, finding]);
    for (const message of messages) {
      expect(message).toMatch(new RegExp(`s-0 at offset 1: .*${reason}`));
      await workers.run(adviceIn(message, property!));
    }
    await cluster.until(() => expectSums(7));
    if (property === 'DEAD_LETTER_TOPIC') expect(await cluster.records('failed')).toMatchObject([{ value: bad }, { value: bad }]);

    for (const { id } of await workers.get().statuses(callOf())) await workers.run(`RESUME ${id} WITH (ON_ERROR = 'FAIL');`);
    await client.producer().send('s', { key: 'a', value: bad! });
    for (const message of await untilStopped(workers, cluster)) expect(message).toContain('offset 3');
  }),
);

it("a table's record without a key stops a SOURCE TABLE, a view and a push query", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    // A compacted topic would refuse the record.
    await client.admin.createTopic({ name: 't', partitions: 1 });
    await workers.run(`${TABLE.replace('TABLE', 'SOURCE TABLE')} CREATE MATERIALIZED VIEW v AS SELECT * FROM t;`);
    const records = [null, 'a'].map((key) => ({ key, value: '{"v":1}' }));
    await client.producer().sendBatch('t', records);
    const pushed = workers.rows('SELECT * FROM t EMIT CHANGES LIMIT 1;');
    await expect(pushed).rejects.toMatchObject({ code: 'QUERY_FAILED', message: expect.stringMatching(/offset 0: .*without a key.*SET/) });
    for (const message of await untilStopped(workers, cluster)) await workers.run(adviceIn(message, 'ON_ERROR'));
    for (const name of ['t', 'v'])
      await cluster.until(async () => expect(await workers.rows(`SELECT * FROM ${name};`)).toEqual([['a', 1]]));
  }));

it('CREATE fails if its view stops at an existing record, and a corrected definition is built', () =>
  withWorkers(1, async (workers) => {
    const create = (divisor: string) => workers.run(`CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT SUM(10 / ${divisor}) AS n FROM s;`);
    await workers.run(`${STREAM} INSERT INTO s VALUES ('a', 5), ('a', 0);`);
    await expect(create('v')).rejects.toMatchObject({ code: 'QUERY_FAILED', message: expect.stringContaining('EXPLAIN CMV_V_0') });
    await create('NULLIF(v, 0)');
    expect(await workers.rows('SELECT n FROM v;')).toEqual([[2]]);
  }));

it('a push query gives the rows before the one that fails, and no null for that', () =>
  withWorkers(1, async (workers) => {
    await workers.run(`${STREAM} INSERT INTO s VALUES ('a', 5), ('a', 0), ('a', 2);`);
    const rows: unknown[] = [];
    const query = await workers.open('SELECT 10 / v AS n FROM s EMIT CHANGES;');
    const read = async () => {
      for await (const batch of query.batches) rows.push(...batch.rows);
    };
    await expect(read()).rejects.toThrow(/offset 1: .*zero/);
    expect(rows).toEqual([[2]]);
    const skipping = await workers.open('SELECT 10 / v FROM s EMIT CHANGES LIMIT 3;', { settings: SKIPPING });
    expect(await rowsOf(skipping)).toEqual([[2], [null], [5]]);
    expect(skipping.failures()).toEqual({ count: 1, first: expect.stringContaining('zero') });
  }));

it.for([
  ['SELECT 100 * COUNT(*) FILTER (WHERE v > 1) / COUNT(*) AS n FROM t', [[50]]],
  ['SELECT 100 * v / (SELECT COUNT(*) FROM t WHERE v > 0) AS n FROM t WHERE v <> 1', [[200]]],
] as const)('a view of %s stops only for a failure that its aggregates do not correct', ([select, rows]) =>
  withWorkers(1, async (workers, cluster) => {
    const fill = "INSERT INTO t VALUES ('a', 1), ('b', 4);";
    await workers.run(`${TABLE} ${fill} CREATE MATERIALIZED VIEW v AS ${select};`);
    await sleep(8_000);
    expect(await workers.rows('SELECT n FROM v;')).toEqual(rows);
    expect(workers.log.filter(({ event }) => event === 'sql.query-failed')).toEqual([]);

    await workers.run(select.includes('FILTER') ? 'DELETE FROM t;' : "INSERT INTO t VALUES ('a', -1), ('b', -4);");
    await sleep(1_000);
    workers.kill(1);
    await workers.start(1);
    expect(await untilStopped(workers, cluster)).toEqual([expect.stringContaining('zero')]);
    await workers.run(fill);
    await cluster.until(async () => expect(await statesOf(workers)).toEqual(['RUNNING']), '1m');
    expect(await workers.rows('SELECT n FROM v;')).toEqual(rows);
  }),
);

it('a reader of a view fails while a view upstream has stopped', () =>
  withWorkers(1, async (workers) => {
    await workers.run(`${STREAM} INSERT INTO s VALUES ('a', 5);
      CREATE MATERIALIZED VIEW v AS SELECT k, 10 / v AS n FROM s;
      CREATE MATERIALIZED VIEW w AS SELECT k, SUM(n) AS n FROM v GROUP BY k;`);
    const lookUp = "SELECT n FROM w WHERE k = 'a';";
    expect(await rowsOf(await workers.get().query(parseStatement(lookUp), { ...callOf(), script: lookUp }))).toEqual([[2]]);
    expect(await workers.get().lookUp(lookUp, callOf())).toMatchObject({ row: [2] });
    await workers.run("INSERT INTO s VALUES ('a', 0);");
    await sleep(5_000);
    expect(await workers.get().lookUp(lookUp, callOf())).toBeUndefined();
    await expect(workers.rows(lookUp)).rejects.toThrow(/W is out of date, because a query upstream has failed/);
  }));

const OVER_TABLE = [
  ['SELECT k, 10 / v AS n FROM t', '{"v":0}'],
  ['SELECT k, v / 2 AS n FROM t', '{"v":19.99}'],
  ['SELECT k, 10 / SUM(v) AS n FROM t GROUP BY k', '{"v":0}'],
  ['SELECT SUM(10 / v) AS n FROM t', '{"v":0}'],
  ['SELECT MAX(n) AS n FROM (SELECT 10 / SUM(v) AS n FROM t GROUP BY k) AS sums', '{"v":0}'],
];

it.for(OVER_TABLE)('a view of %s keeps its last row at %s, and continues when that is replaced', ([select, bad]) =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(`${TABLE} INSERT INTO t VALUES ('a', 4); CREATE MATERIALIZED VIEW v AS ${select};`);
    const producer = (await cluster.client()).producer();
    const written = async () => (await cluster.records('V')).map(({ value }) => JSON.parse(value ?? '{}').N);
    const before = await written();
    // The row fails again with each change, which must not postpone the stop.
    for (let second = 0; second < 6; second++) {
      await producer.sendBatch(
        't',
        ['{"v":4}', bad!].slice(second === 0 ? 1 : 0).map((value) => ({ key: 'a', value })),
      );
      await sleep(1_000);
    }
    expect(await statesOf(workers)).toEqual(['ERROR']);
    expect(await written()).toEqual(before);
    await expect(workers.rows(`${select};`)).rejects.toMatchObject({ code: 'QUERY_FAILED' });

    await producer.send('t', { key: 'a', value: '{"v":2}' });
    await cluster.until(async () => expect(await statesOf(workers)).toEqual(['RUNNING']), '1m');
    await workers.run(`CREATE MATERIALIZED VIEW later AS ${select};`);
    const rows = await workers.rows(`${select};`);
    for (const name of ['v', 'later']) expect(await workers.rows(`SELECT * FROM ${name};`)).toEqual(rows);
  }),
);

it.for(OVER_TABLE)('CREATE of %s fails at %s, and RESUME gives what skipping gives', ([select, bad]) =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(`${TABLE} INSERT INTO t VALUES ('a', 4);`);
    await (await cluster.client()).producer().send('t', { key: 'a', value: bad! });
    await expect(workers.run(`CREATE MATERIALIZED VIEW v AS ${select};`)).rejects.toMatchObject({ code: 'QUERY_FAILED' });
    for (const message of await untilStopped(workers, cluster)) await workers.run(adviceIn(message, 'ON_ERROR'));
    const rows = await workers.rows(`${select};`, { settings: SKIPPING });
    await cluster.until(async () => expect(await workers.rows('SELECT * FROM v;')).toEqual(rows));
    await workers.run('DELETE FROM t;', { settings: SKIPPING });
    const rest = await workers.rows(`${select};`, { settings: SKIPPING });
    await cluster.until(async () => expect(await workers.rows('SELECT * FROM v;')).toEqual(rest));
  }),
);
