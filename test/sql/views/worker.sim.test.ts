/** Views on a worker: their status, their plans, and the queries that read them. */
import { expect, it } from 'vitest';
import type { Row } from '../../../src/sql/types.ts';
import { exampleOf } from '../../streams/manual.ts';
import { LATEST, sleep, withWorkers } from '../cluster/workers.ts';
import { withSite } from '../rest/site.ts';

const TOTALS = `
  CREATE TABLE orders (id INT PRIMARY KEY, customer STRING, amount INT) WITH (KAFKA_TOPIC = 'orders', FORMAT = 'JSON', PARTITIONS = 2);
  INSERT INTO orders VALUES (1, 'ada', 30), (2, 'bob', 12), (3, 'ada', 5);
  CREATE MATERIALIZED VIEW totals AS SELECT sum(amount) AS total, customer FROM orders GROUP BY customer;`;

it('shows the key, the lag and the size of the state', () =>
  withSite(async (site) => {
    await site.ksql(TOTALS);
    await sleep(6_000);
    const [{ views }, { sourceDescription }] = await site.ksql('SHOW MATERIALIZED VIEWS; DESCRIBE totals;');
    const stateBytes = expect.toSatisfy((bytes: number) => bytes > 100 && bytes < 2_000);
    expect(views).toEqual([
      { name: 'TOTALS', topic: 'TOTALS', key: ['CUSTOMER'], queryId: 'CMV_TOTALS_0', state: 'RUNNING', lag: 0, stateBytes },
    ]);
    expect(sourceDescription).toMatchObject({
      isView: true,
      key: 'CUSTOMER',
      fields: [{ name: 'TOTAL' }, { name: 'CUSTOMER', type: 'KEY' }],
    });
  }));

it('shows no figures for a paused view', () =>
  withSite(async (site) => {
    await site.ksql(`${TOTALS} PAUSE CMV_TOTALS_0;`);
    const [{ views }] = await site.ksql('SHOW MATERIALIZED VIEWS;');
    expect(views).toMatchObject([{ state: 'PAUSED', lag: null, stateBytes: null }]);
  }));

it('has all rows on a worker that restarts before a replacement has corrected the topic', () =>
  withWorkers(1, async (workers) => {
    await workers.run(TOTALS);
    await workers.run('CREATE OR REPLACE MATERIALIZED VIEW totals AS SELECT id, amount AS total FROM orders;');
    workers.kill(1);
    await workers.start(1);
    expect(await workers.rows('SELECT count(*), sum(total) FROM totals;')).toEqual([[3, 47]]);
  }));

it('stops a view whose input was created again, until the view is replaced', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      const view = 'MATERIALIZED VIEW total AS SELECT sum(n) FROM events;';
      await client.producer().send('events', { value: '{"n":3}' });
      await workers.run(`CREATE ${view}`);
      await client.admin.deleteTopic('events');
      await client.admin.createTopic({ name: 'events', partitions: 1 });
      await client.producer().send('events', { value: '{"n":60}' });
      await cluster.until(() => workers.get().metrics.persistent[0].state === 'ERROR', '1m');
      const failure = workers.log.findLast(({ event }) => event === 'sql.query-failed');
      expect(failure.fields.error.message).toMatch(/events was deleted and created again.*CREATE OR REPLACE/);
      await workers.run(`CREATE OR REPLACE ${view}`);
      expect(await workers.rows('SELECT * FROM total;')).toEqual([[60]]);
    },
    { topics: [{ name: 'events', partitions: 1 }] },
  ));

it("reads a dropped view's topic as its last rows", () =>
  withWorkers(1, async (workers) => {
    await workers.run(`${TOTALS} INSERT INTO orders VALUES (1, 'ada', 1); DELETE FROM orders WHERE id = 2;`);
    await sleep(3_000);
    const { message } = await workers.run('DROP MATERIALIZED VIEW totals;');
    expect(message).toBe('Dropped the view TOTALS. Its topic TOTALS remains.');
    await workers.run('CREATE MATERIALIZED VIEW v AS SELECT sum(total) FROM totals;');
    expect(await workers.rows('SELECT * FROM totals;')).toEqual([[6, 'ada']]);
    expect(await workers.rows('SELECT * FROM v;')).toEqual([[6]]);
  }));

it('keeps nulls and digits in each format with a schema, for the views that read the topic', () =>
  withWorkers(1, async (workers) => {
    await workers.run(`${TOTALS} INSERT INTO orders VALUES (4, NULL, 7), (5, '', NULL);`);
    const sum = 'sum(amount::numeric) + 1234567890123400.78';
    const wanted = [
      ['', null],
      ['ada', '1234567890123435.78'],
      ['bob', '1234567890123412.78'],
      [null, '1234567890123407.78'],
    ];
    for (const format of ['AVRO', 'PROTOBUF', 'JSON_SR']) {
      const create = (item: string) =>
        `CREATE MATERIALIZED VIEW ${format}_sums WITH (VALUE_FORMAT = '${format}') AS SELECT customer, ${item} AS s FROM orders GROUP BY 1;`;
      await expect(workers.run(create(sum))).rejects.toThrow('has no type for the column S');
      await workers.run(create(`(${sum})::decimal(18, 2)`));
      await workers.run(`CREATE MATERIALIZED VIEW ${format}_copy AS SELECT customer, s::text AS s FROM ${format}_sums;`);
      expect(await workers.rows(`SELECT * FROM ${format}_copy ORDER BY customer;`), format).toEqual(wanted);
    }
  }));

it('explains which state has no bound', () =>
  withSite(async (site) => {
    await site.ksql(
      `${TOTALS} CREATE STREAM clicks (who STRING, at TIMESTAMP) WITH (KAFKA_TOPIC = 'clicks', FORMAT = 'JSON', PARTITIONS = 1);`,
    );
    const unbounded = async (select: string) => {
      const [{ queryDescription }] = await site.ksql(`EXPLAIN CREATE MATERIALIZED VIEW v AS ${select};`);
      const lines: string[] = queryDescription.executionPlan.split('\n');
      return lines.filter((line) => line.includes('no bound, grows with clicks')).map((line) => line.trim().split(' ')[0]);
    };
    const joined = 'SELECT who, count(*) FROM clicks JOIN totals ON customer = who';
    expect(await unbounded(`${joined} GROUP BY 1`)).toEqual(['WRITE', 'AGGREGATE', 'INNER']);
    expect(await unbounded(`${joined} WHERE at > now() - INTERVAL '1 hour' GROUP BY 1`)).toEqual([]);
    expect(await unbounded('SELECT max(at) FROM clicks')).toEqual([]);
    expect(await unbounded('SELECT count(DISTINCT who) FROM clicks')).toEqual(['AGGREGATE']);
  }));

it('answers by key on each worker as soon as it is created, and says which row a push query deletes', () =>
  withWorkers(2, async (workers) => {
    await workers.run(TOTALS);
    for (const on of [1, 2]) expect(await workers.rows("SELECT total FROM totals WHERE customer = 'ada';", { on })).toEqual([[35]]);
    const { batches } = await workers.open('SELECT * FROM totals EMIT CHANGES LIMIT 1;', { settings: LATEST });
    await workers.run('DELETE FROM orders WHERE id = 2;');
    const deleted: Row[] = [];
    for await (const { rows, tombstones } of batches) deleted.push(...rows.filter((_, at) => tombstones?.has(at)));
    expect(deleted).toEqual([[null, 'bob']]);
  }));

it("the guide's views count the last hour, and empty as it passes", () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const producer = (await cluster.client()).producer();
      const minutesAgo = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString();
      const clicks = [['old', 61] as const, ['a', 59.5] as const, ['a', 1] as const, ['b', 59.5] as const];
      for (const [page, age] of clicks) await producer.send('clicks', { value: JSON.stringify({ page, at: minutesAgo(age) }) });
      for (const name of ['last_hour', 'per_minute']) await workers.run(exampleOf('docs/sql/views.md', `VIEW ${name}`));
      const top = () => workers.rows('SELECT * FROM top_pages ORDER BY page;');
      expect((await top()).join(' ')).toBe('a,2 b,1');
      expect(await workers.rows('SELECT count(*) FROM per_minute;')).toEqual([[4]]);
      await sleep(35_000);
      expect((await top()).join(' ')).toBe('a,1');
    },
    { topics: [{ name: 'clicks', partitions: 2 }] },
  ));
