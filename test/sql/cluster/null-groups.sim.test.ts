/** Rows that a query cannot place are counted. */
import { expect, it } from 'vitest';
import { EARLIEST, sleep, withWorkers } from './workers.ts';

it('every kind of query on a topic has the group of null, and a table says that its topic lacks it', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'orders', partitions: 3 });
    const producer = client.producer();
    await Promise.all(['ada', null, null].map((key, partition) => producer.send('orders', { key, value: '{"amount":1.5}', partition })));
    const select = 'SELECT ROWKEY, SUM(amount) AS total FROM orders GROUP BY ROWKEY';
    const totals = async (query: string) => Object.fromEntries(await workers.rows(query, { settings: EARLIEST }));
    await workers.run(`CREATE TABLE totals AS ${select};`);
    await sleep(15_000);
    for (const query of [`${select};`, `${select} EMIT CHANGES LIMIT 3;`, 'SELECT * FROM totals;'])
      expect(await totals(query), query).toEqual({ ada: 1.5, null: 3 });
    expect(await cluster.records('TOTALS')).toHaveLength(1);
    expect((await workers.open('SELECT * FROM totals;')).warnings?.()).toMatchObject([{ kind: 'incomplete' }]);
    const [logged] = await workers.rows('SELECT message->serializationError FROM ksql_processing_log;');
    expect(logged).toMatchObject([{ TARGET: 'key', TOPIC: 'TOTALS', ERRORMESSAGE: expect.stringContaining('COALESCE') }]);
  }));
