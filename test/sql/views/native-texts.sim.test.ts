/** Views of captured texts that have their own rules, and the types that a view's topic carries to a sink. */
import { expect, it } from 'vitest';
import { ViewRowReader } from '../../../src/connect/converters/json/view-columns.ts';
import { COLUMNS_HEADER } from '../../../src/contracts/sql-state.ts';
import type { TextRecord } from '../../../src/testing/index.ts';
import { parseText } from '../../../src/values/json/format.ts';
import { sleep, withWorkers } from '../cluster/workers.ts';

const FIELDS = [
  { field: 'id', type: 'int32' },
  { field: 'country', type: 'string', parameters: { '__flotilla.collation': 'mysql:utf8mb4_0900_ai_ci' } },
  { field: 'level', type: 'string', name: 'io.debezium.data.Enum', parameters: { allowed: 'LABELS' } },
  { field: 'day', type: 'int32', name: 'io.debezium.time.Date' },
];
const SCHEMA = {
  type: 'struct',
  fields: [
    { field: 'after', type: 'struct', fields: FIELDS },
    { field: 'op', type: 'string' },
  ],
};

it('a view and a view of it keep the rules, and a group shows the spelling of a present row', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const client = await cluster.client();
      const producer = client.producer();
      const upsert = (id: number, country: string, level: string, labels = 'low,medium,high') => {
        const event = { schema: SCHEMA, payload: { after: { id, country, level, day: id }, op: 'u' } };
        const value = JSON.stringify(event).replace('LABELS', labels);
        return producer.send('orders', { key: `{"id":${id}}`, value });
      };
      await upsert(1, 'de', 'high');
      await upsert(2, 'DE', 'medium');
      await upsert(3, 'fr', 'low');
      await workers.run(`
        CREATE MATERIALIZED VIEW copy AS SELECT * FROM orders;
        CREATE MATERIALIZED VIEW groups AS SELECT country, count(*) AS n, max(level) AS top FROM copy GROUP BY country;
        CREATE MATERIALIZED VIEW pairs AS SELECT a.id AS a, b.id AS b FROM copy a JOIN orders b ON a.country = b.country AND a.id < b.id;
        CREATE MATERIALIZED VIEW first AS SELECT id FROM copy ORDER BY level DESC LIMIT 1;`);
      await sleep(10_000);
      expect(await workers.rows("SELECT n, top FROM groups WHERE country = 'Dé';")).toEqual([[2, 'high']]);
      expect([await workers.rows('SELECT * FROM pairs;'), await workers.rows('SELECT * FROM first;')]).toEqual([[[1, 2]], [[1]]]);
      await upsert(2, 'FR', 'medium');
      await upsert(3, 'FR', 'low');
      await sleep(10_000);
      expect(await workers.rows('SELECT * FROM groups ORDER BY country;')).toEqual([
        ['de', 1, 'high'],
        ['FR', 2, 'medium'],
      ]);
      // The enum gains a label in its middle.
      await upsert(4, 'FR', 'raised', 'low,medium,raised,high');
      await sleep(30_000);
      expect(await workers.rows("SELECT top FROM groups WHERE country = 'fr';")).toEqual([['raised']]);

      const [{ headers, value }] = (await cluster.records('COPY')) as [TextRecord];
      const { schema } = new ViewRowReader().read(Buffer.from(headers[COLUMNS_HEADER]!), parseText(value!) as never);
      expect(schema?.fields?.at(-1)).toMatchObject({ name: 'DAY', schema: { name: 'org.apache.kafka.connect.data.Date' } });
    },
    { topics: [{ name: 'orders', partitions: 2 }] },
  ));
