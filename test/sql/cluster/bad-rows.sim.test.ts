/** One row does not stop a query that has a dead-letter topic. */
import { expect, it } from 'vitest';
import { KSQLDB, withWorkers } from './workers.ts';

it('a query continues after a sum overflows and after the result topic rejects a timestamp', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await workers.run(
      `CREATE STREAM s (k STRING KEY, price DECIMAL(5, 2), seen BIGINT)
         WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='seen');
       CREATE TABLE sums WITH (DEAD_LETTER_TOPIC='dead') AS SELECT k, COUNT(*) AS n, SUM(price) AS total FROM s GROUP BY k;`,
      { settings: KSQLDB },
    );
    const rows = [600, 600, 1, 2].map((price) => JSON.stringify({ price, seen: Date.now() + (price === 1 ? 86_400_000 : 0) }));
    const producer = client.producer();
    await Promise.all(rows.map((value) => producer.send('s', { key: 'a', value })));
    expect((await cluster.records('SUMS', { count: 2 })).map(({ value }) => JSON.parse(value!))).toEqual([
      { N: 1, TOTAL: 600 },
      { N: 3, TOTAL: 603 },
    ]);
    expect((await cluster.records('dead', { count: 2 })).map(({ value }) => value)).toEqual(rows.slice(1, 3));
  }));
