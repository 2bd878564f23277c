/** Queries of a captured table's topic. */
import { expect, it } from 'vitest';
import { sleep, withWorkers } from '../cluster/workers.ts';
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
