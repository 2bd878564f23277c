/** JSON's `null` is a value, and differs from SQL's NULL in every reader of a result's topic. */
import { expect, it } from 'vitest';
import { ViewRowReader } from '../../../src/connect/converters/json/view-columns.ts';
import { JSON_NULLS_HEADER } from '../../../src/contracts/json-nulls.ts';
import { COLUMNS_HEADER } from '../../../src/contracts/sql-state.ts';
import { parseText } from '../../../src/values/json/format.ts';
import { sleep, withWorkers } from '../cluster/workers.ts';

const JSONB = { type: 'string', name: 'io.debezium.data.Json' };
const FIELDS = [
  { field: 'id', type: 'int32' },
  { field: 'note', ...JSONB },
  { field: 'tags', type: 'array', items: JSONB },
];
const SCHEMA = {
  type: 'struct',
  fields: [
    { field: 'after', type: 'struct', fields: FIELDS },
    { field: 'op', type: 'string' },
  ],
};
const ROWS = [
  [1, 'null', [null, 'null']],
  [2, null, ['null', null]],
  [3, '1', null],
] as const;

it("JSON's null reaches a view of a view, a stream of it, and a sink", () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const producer = (await cluster.client()).producer();
      for (const [id, note, tags] of ROWS) {
        const value = JSON.stringify({ schema: SCHEMA, payload: { after: { id, note, tags }, op: 'c' } });
        await producer.send('orders', { key: `{"id":${id}}`, value });
      }
      await workers.run(`
        CREATE MATERIALIZED VIEW first AS SELECT * FROM orders;
        CREATE MATERIALIZED VIEW second AS SELECT * FROM first;
        CREATE STREAM changes (id INT, note JSONB, tags ARRAY<JSONB>) WITH (KAFKA_TOPIC='SECOND', VALUE_FORMAT='JSON');
        CREATE STREAM moved AS SELECT id, tags[1] AS note FROM changes;`);
      await sleep(10_000);
      expect(await workers.rows('SELECT * FROM second ORDER BY id;')).toEqual(ROWS);
      expect(await workers.rows('SELECT id, note FROM moved ORDER BY id;')).toEqual([
        [1, null],
        [2, 'null'],
        [3, null],
      ]);
      // A sink would take the view's types for those of the stream.
      for (const { headers } of await cluster.records('MOVED')) expect(headers[COLUMNS_HEADER]).toBeUndefined();

      const inSink = (await cluster.records('SECOND')).map(({ headers, value }) => {
        const [columns, jsonNulls] = [COLUMNS_HEADER, JSON_NULLS_HEADER].map((key) => headers[key] && Buffer.from(headers[key]));
        return Object.values(new ViewRowReader().read(columns, parseText(value!), jsonNulls).value);
      });
      expect(inSink.sort()).toEqual(ROWS);
    },
    { topics: [{ name: 'orders', partitions: 1 }] },
  ));
