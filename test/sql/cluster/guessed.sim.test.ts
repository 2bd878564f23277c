/** Push and persistent queries on topics without a declaration. */
import { expect, it } from 'vitest';
import { QueryCollector } from '../../../src/admin/flows/queries.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { collectorOn } from '../../streams/collector.ts';
import { textOf } from '../pull/world.ts';
import { EARLIEST, LATEST, rowsOf, SKIPPING, sleep, type Workers, withWorkers } from './workers.ts';

async function ordersIn(workers: Workers, cluster: TestCluster) {
  const client = await cluster.client();
  await client.admin.createTopic({ name: 'orders', partitions: 2 });
  const producer = client.producer();
  return {
    findings: collectorOn(QueryCollector, client).findings,
    send: (value: string) => producer.send('orders', { value, partition: 1 }),
    gives: (sql: string, rows: string) => cluster.until(async () => expect(textOf(await workers.rows(`${sql};`))).toBe(rows)),
  };
}

it('a query that skips failures keeps records that differ from the sample, and warns of missing fields', () =>
  withWorkers(1, async (workers, cluster) => {
    const { findings, send, gives } = await ordersIn(workers, cluster);
    await send('{"id": 1, "amount": 30}');
    const totals = 'TABLE totals AS SELECT id, COUNT(*) AS n, SUM(amount) AS total, SUM(extra.tip) AS tips FROM orders GROUP BY id;';
    expect(await workers.run(`CREATE ${totals}`, { settings: SKIPPING })).toMatchObject({ warnings: [{ kind: 'unknown-field' }] });
    const unknown = { kind: 'query-unknown-field', detail: 'No record has had the field extra.tip of orders.' };
    await cluster.until(async () => expect(await findings()).toMatchObject([unknown]));
    await workers.run('CREATE STREAM copy AS SELECT * FROM orders;', { settings: SKIPPING });
    await send('{"amount": 12.5, "id": 1, "extra": {"tip": 2}}');
    await send('{"id": 1.5, "amount": "much"}');
    await gives('SELECT * FROM totals ORDER BY id', '1 2 42.5 2, 1.5 1 null null');
    const misfit = { kind: 'query-skipped', count: 1, place: { topic: 'orders', partition: 1, offset: 2 } };
    await cluster.until(async () => expect(await findings()).toMatchObject([misfit, misfit, { kind: 'query-omitted-field' }]));

    await workers.run(`CREATE OR REPLACE ${totals} CREATE OR REPLACE STREAM copy AS SELECT * FROM orders;`, { settings: SKIPPING });
    await send('{"id": 1, "amount": 0.1, "extra": {"tip": 3}}');
    await gives('SELECT total, tips FROM totals WHERE id = 1', '42.6 5');
    await gives('SELECT COUNT(*), SUM(extra.tip) FROM copy', '4 3');
    expect(await findings()).toMatchObject([misfit, misfit]);
  }));

it('lets a push query name the fields of an empty topic', () =>
  withWorkers(1, async (workers, cluster) => {
    const { send } = await ordersIn(workers, cluster);
    const query = await workers.open('SELECT amount + 1, cupon FROM orders WHERE amount > 9 EMIT CHANGES LIMIT 1;');
    await send('{"amount": 10, "coupon": "a"}');
    expect(await rowsOf(query)).toEqual([[11, null]]);
    expect(query.warnings?.()).toEqual([{ kind: 'unknown-field', message: expect.stringContaining('the field cupon of orders so far') }]);
  }));

it('joins guessed numbers with declared keys', () =>
  withWorkers(1, async (workers, cluster) => {
    const { send, gives } = await ordersIn(workers, cluster);
    await workers.run(`
      CREATE TABLE users (id BIGINT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=2);
      CREATE STREAM typed (buyer BIGINT KEY, amount DOUBLE) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON', PARTITIONS=1);
      INSERT INTO users (ROWTIME, id, name) VALUES (1, 1, 'ann'), (1, 9007199254740993, 'bob'), (1, 3, 'cat');`);
    for (const buyer of ['1', '9007199254740993', '1.5']) await send(`{"buyer": ${buyer}, "amount": 2, "at": "1970-01-02T00:00:00Z"}`);
    await workers.run(
      `CREATE STREAM named WITH (TIMESTAMP='at') AS SELECT buyer, name, at FROM orders JOIN users ON buyer = id;
      CREATE TABLE spent AS SELECT buyer, SUM(amount) AS total FROM orders GROUP BY buyer;
      CREATE TABLE everybody AS SELECT ROWKEY, name, total FROM spent FULL JOIN users ON buyer = id;`,
    );
    // The key 1.5 is no BIGINT, which would stop the INSERT.
    await workers.run('INSERT INTO typed SELECT buyer, amount FROM orders PARTITION BY buyer;', { settings: SKIPPING });
    await sleep(5_000);
    await gives('SELECT buyer, name, ROWTIME FROM named ORDER BY 1', '1 ann 86400000, 9007199254740993 bob 86400000');
    expect((await workers.open('SELECT * FROM named;')).warnings?.()).toEqual([]);
    await gives('SELECT * FROM everybody ORDER BY 1', '1 ann 2, 1.5 null 2, 3 cat null, 9007199254740993 bob 2');
    await gives('SELECT * FROM typed ORDER BY 1', '1 2, 9007199254740993 2, null 2');
  }));

it("gives a pipeline's later steps the history, reads a time without a zone as local, and tells of mixed types and of codes", () =>
  withWorkers(1, async (workers, cluster) => {
    const { findings, send, gives } = await ordersIn(workers, cluster);
    await send('{"made": "2026-02-11 23:30:00", "paid": "2026-02-11T23:30:00Z", "score": 5, "zip": 1234}');
    await send('{"score": "10"}');
    await workers.run('CREATE STREAM copy AS SELECT * FROM orders;', { settings: SKIPPING });
    await gives('SELECT COUNT(*) FROM copy', '2');
    await workers.run('CREATE TABLE total AS SELECT COUNT(*) AS n FROM copy;');
    await gives('SELECT n FROM total', '2');

    const inOslo = (time: string) => `TO_CHAR(${time} AT TIME ZONE 'Europe/Oslo', 'HH24:MI')`;
    const times = ["made AT TIME ZONE 'UTC'", "(made + INTERVAL '1 hour') AT TIME ZONE 'UTC'", 'paid'].map(inOslo);
    await gives(`SELECT ${times.join(', ')} FROM orders WHERE zip = 1234`, '00:30 01:30 00:30');
    await expect(workers.run("SET TIME ZONE 'Europe/Oslo';")).rejects.toThrow('always UTC');

    const mixed = await workers.open('SELECT MAX(score) FROM orders;');
    await rowsOf(mixed);
    expect(mixed.warnings?.()).toMatchObject([{ kind: 'mixed-field', message: expect.stringContaining('the field score of orders') }]);

    const halves = 'SELECT zip / 2 AS half FROM copy';
    expect(await workers.run(`CREATE STREAM halves AS ${halves};`)).toMatchObject({ warnings: [{ kind: 'ambiguous' }] });
    const pushed = await workers.open(`${halves} EMIT CHANGES LIMIT 1;`, { settings: EARLIEST });
    await rowsOf(pushed);
    expect(pushed.warnings?.()).toMatchObject([{ kind: 'ambiguous' }]);

    for (const zip of ['01234', '1234']) await send(`{"zip": "${zip}"}`);
    await gives('SELECT COUNT(*), COUNT(zip) FROM copy', '4 2');
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'query-skipped', count: 1, place: { offset: 2 } }]));

    const cast = 'SELECT paid::timestamptz AS paid FROM orders';
    expect(await workers.run(`CREATE STREAM times AS ${cast};`)).not.toMatchObject({ warnings: [{}] });
    const cutting = await workers.open(`${cast} EMIT CHANGES LIMIT 1;`, { settings: LATEST });
    await send('{"paid": "2026-02-11T23:30:00.000123Z"}');
    await rowsOf(cutting);
    await cluster.until(async () => expect((await findings()).map(({ kind }) => kind)).toContain('query-truncated-time'));
    for (const query of [cutting, await workers.open('SELECT * FROM times;')])
      expect(query.warnings?.()).toMatchObject([{ kind: 'ambiguous', message: expect.stringContaining('beyond milliseconds') }]);
  }));
