/** Queries of a captured table's topic. */
import { expect, it } from 'vitest';
import { SUPERSEDED_HEADER } from '../../../src/contracts/table-topics.ts';
import { callOf, SKIPPING, sleep, type Workers, withWorkers } from '../cluster/workers.ts';
import { CapturedTopic, subscribe } from './captured-topic.ts';

const ORDERS = { topics: [{ name: 'orders', partitions: 2 }] };
const ROWS = [1, 2, 3].map((id) => ({ id, customer: id === 2 ? 'bob' : 'ada', amount: 10 * id }));

it('counts rows in every kind of query', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      await orders.upsert(...ROWS);
      await workers.run(`
        CREATE MATERIALIZED VIEW in_view AS SELECT count(*) AS n FROM orders;
        CREATE TABLE in_table AS SELECT count(*) AS n FROM orders;`);
      const count = subscribe(await workers.open('SELECT count(*) FROM orders EMIT CHANGES;'));
      const rows = subscribe(await workers.open('SELECT amount, id FROM orders EMIT CHANGES;'));
      await orders.upsert({ id: 1, customer: 'ada', amount: 11 });
      await orders.delete({ id: 2 });
      await sleep(10_000);
      for (const select of ['count(*) FROM orders', 'n FROM in_view', 'n FROM in_table'])
        expect(await workers.rows(`SELECT ${select};`), select).toEqual([[2]]);
      expect(count.rows.at(-1)).toEqual([2]);
      expect(rows.rows.slice(-2)).toEqual([
        [11, 1],
        ['deleted', null, 2],
      ]);
    },
    ORDERS,
  ));

it('refuses to read rows from a topic that has lost some, until it is compacted and resynced', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      const orders = new CapturedTopic(client, 'orders');
      await orders.upsert(...ROWS);
      await client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 1 }]);
      const select = 'SELECT sum(amount) FROM orders';
      const refusal = /lacks the rows.*topic alter orders --config cleanup.policy=compact.*connect resync/;
      await expect(workers.run(`CREATE MATERIALIZED VIEW v AS ${select};`)).rejects.toThrow(refusal);
      await expect(workers.run(`CREATE TABLE t AS ${select};`)).rejects.toThrow(refusal);
      for (const emit of ['', 'EMIT CHANGES']) await expect(workers.open(`${select} ${emit};`)).rejects.toThrow(refusal);
      expect(await workers.rows('SELECT count(op) FROM orders;')).toEqual([[2]]);
      await client.admin.alterTopicConfigs('orders', { set: { 'cleanup.policy': 'compact' } });
      await orders.upsert(...ROWS);
      await workers.run(`CREATE MATERIALIZED VIEW v AS ${select};`);
      expect(await workers.rows('SELECT * FROM v;')).toEqual([[60]]);
    },
    { topics: [{ name: 'orders', partitions: 1 }] },
  ));

const VIEWS = `
  CREATE MATERIALIZED VIEW totals AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer;
  CREATE MATERIALIZED VIEW top AS SELECT max(total) / 3 AS third, min(customer) AS first FROM totals;`;

/** Returns a pull query's sorted rows, once the views have had time to rebuild themselves. */
async function settled(workers: Workers, select: string, settings = {}): Promise<string> {
  await sleep(8_000);
  return (await workers.rows(`${select};`, { settings })).sort().join(' ');
}

async function errorsOf(workers: Workers): Promise<string[]> {
  const statuses = await workers.get().statuses(callOf());
  return statuses.flatMap(({ state, errors }) => (state === 'ERROR' ? errors[0].message : []));
}

const failuresIn = ({ log }: Workers) => log.filter(({ event }) => event === 'sql.query-failed').map(({ fields }) => fields.error);

it.each(['change events', 'plain JSON'])('views of an empty topic become right when it gets %s', (kind) =>
  withWorkers(
    2,
    async (workers, cluster) => {
      const client = await cluster.client();
      await workers.run(`${VIEWS} CREATE MATERIALIZED VIEW copy AS SELECT * FROM orders;
        CREATE MATERIALIZED VIEW most AS SELECT max(amount) FROM orders;`);
      const rows = [...ROWS, { id: 4, customer: 'bob', amount: 9 }];
      if (kind === 'change events') await new CapturedTopic(client, 'orders').upsert(...rows);
      else for (const row of rows) await client.producer().send('orders', { value: JSON.stringify(row) });
      // A reader gets an answer at every moment of the rebuild.
      for (let polls = 0; polls < 20; polls++) await sleep(50).then(() => workers.rows('SELECT * FROM totals;'));
      expect(await settled(workers, 'SELECT * FROM totals')).toBe('ada,40 bob,29');
      const direct = 'SELECT max(total) / 3, min(customer) FROM (SELECT customer, sum(amount) AS total FROM orders GROUP BY 1) t;';
      expect(await workers.rows('SELECT * FROM top;')).toEqual(await workers.rows(direct));
      expect(await workers.rows('SELECT * FROM most;')).toEqual([[30]]);
      expect(await workers.rows('SELECT * FROM copy WHERE id = 4;')).toEqual([[4, 'bob', 9]]);
      expect(failuresIn(workers)).toEqual([]);
    },
    ORDERS,
  ),
);

it('views follow added columns, wider types and a new key', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      await orders.upsert(...ROWS);
      await workers.run(`${VIEWS} CREATE MATERIALIZED VIEW copy AS SELECT * FROM orders;`);

      orders.columns = { ...orders.columns, amount: 'int64', note: 'string' };
      await orders.upsert({ id: 2, customer: 'bob', amount: 6_000_000_000, note: 'large' });
      expect(await settled(workers, 'SELECT * FROM top')).toBe('2000000000,ada');
      expect(await settled(workers, 'SELECT id, note FROM copy')).toBe('1, 2,large 3,');

      // A resync deletes the old forms of the keys.
      for (const { id } of ROWS) await orders.delete({ id });
      orders.key = ['id', 'customer'];
      await orders.upsert({ id: 1, customer: 'ada', amount: 1 }, { id: 1, customer: 'bob', amount: 2 });
      expect(await settled(workers, 'SELECT id, amount FROM copy')).toBe('1,1 1,2');
      expect(failuresIn(workers)).toEqual([]);
    },
    ORDERS,
  ));

it('queries stop at a renamed column before they give a null, and a view continues once it is renamed back', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      const { columns } = orders;
      await orders.upsert(...ROWS);
      await workers.run(`${VIEWS} CREATE TABLE whole AS SELECT sum(amount) AS total FROM orders;
        CREATE TABLE unharmed AS SELECT sum(id) AS total FROM orders;`);
      const subscriber = subscribe(await workers.open('SELECT id, amount FROM orders EMIT CHANGES;'));

      orders.columns = { id: 'int32', customer: 'string', price: 'int32' };
      await orders.upsert({ id: 2, customer: 'bob', price: 21 });
      expect(await settled(workers, 'SELECT * FROM totals', SKIPPING)).toBe('ada,40 bob,20');
      const lost = expect.stringContaining('The table of orders has lost the column amount');
      expect([...(await errorsOf(workers)), subscriber.error]).toEqual([lost, lost, lost]);
      expect(subscriber.rows.flat()).not.toContain(null);

      orders.columns = columns;
      await orders.upsert({ id: 2, customer: 'bob', amount: 21 });
      await sleep(15_000);
      expect(await settled(workers, 'SELECT * FROM totals')).toBe('ada,40 bob,21');
    },
    ORDERS,
  ));

it('a view that cannot be rebuilt keeps its history, and continues with its types', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      const orders = new CapturedTopic(client, 'orders');
      await orders.upsert(...ROWS);
      await client.producer().send('clicks', { value: '{"order_id":1}' });
      await workers.run('CREATE MATERIALIZED VIEW v WITH (FORCE = TRUE) AS SELECT sum(amount) FROM clicks JOIN orders ON id = order_id;');
      await client.producer().send('clicks', { value: '{"order_id":2}' });
      await sleep(2_000);
      await client.admin.deleteRecords([{ topic: 'clicks', partition: 0, before: 1 }]);
      orders.columns = { ...orders.columns, amount: 'int64' };
      await orders.upsert({ id: 1, customer: 'ada', amount: 11 });
      expect(await settled(workers, 'SELECT * FROM v')).toBe('31');
      expect(failuresIn(workers)).toEqual([]);
    },
    { topics: [...ORDERS.topics, { name: 'clicks', partitions: 1 }] },
  ));

it("keeps a row whose key's old form is deleted in another partition", () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      await new CapturedTopic(client, 'orders').upsert(...ROWS);
      await workers.run('CREATE TABLE whole AS SELECT count(*) AS n FROM orders;');
      expect(await settled(workers, 'SELECT n FROM whole')).toBe('3');
      const [{ key, partition }] = await cluster.records('orders');
      const headers = [{ key: SUPERSEDED_HEADER, value: 'equal' }];
      await client.producer().send('orders', { key, value: null, partition: 1 - partition, headers });
      expect(await settled(workers, 'SELECT n FROM whole')).toBe('3');
    },
    ORDERS,
  ));

it('a view of a view follows a column that is added to the key, although the newest records are deletes of the old keys', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      await orders.upsert(...ROWS);
      await workers.run(`CREATE MATERIALIZED VIEW copy AS SELECT * FROM orders WHERE amount > 0;
        CREATE MATERIALIZED VIEW counts AS SELECT customer, count(*) AS n FROM copy GROUP BY customer;`);
      const { columns } = orders;
      orders.columns = { ...columns, line: 'int32' };
      orders.key = ['id', 'line'];
      await orders.upsert({ id: 4, line: 1, customer: 'cy', amount: 1 }, { id: 4, line: 2, customer: 'di', amount: 1 });
      await orders.upsert(...ROWS.map((row) => ({ ...row, line: 0 })));
      orders.columns = columns;
      orders.key = ['id'];
      for (const row of ROWS) await orders.delete(row, { '__flotilla.resync': 'resync-1' });
      expect(await settled(workers, 'SELECT id, line FROM copy')).toBe('1,0 2,0 3,0 4,1 4,2');
      expect(await settled(workers, 'SELECT * FROM counts')).toBe('ada,2 bob,1 cy,1 di,1');
    },
    ORDERS,
  ));
