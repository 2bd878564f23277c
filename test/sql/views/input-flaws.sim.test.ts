/** Stored queries whose inputs' schemas say more than their plans know. */
import { expect, it, vi } from 'vitest';
import { INCIDENTS_TOPIC } from '../../../src/contracts/sql-state.ts';
import { Survey } from '../../../src/sql/formats/json-shape.ts';
import { CapturedReadings } from '../../../src/sql/guess/captured-readings.ts';
import { findTypeFlaw } from '../../../src/sql/statements/input-flaws.ts';
import { DOUBLE, ISO_TIMESTAMP, REAL, TIMESTAMP } from '../../../src/sql/types.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { callOf, sleep, withWorkers } from '../cluster/workers.ts';
import { CapturedTopic } from './captured-topic.ts';

const ORDERS = { topics: [{ name: 'orders', partitions: 1 }] };
const struct = (...fields: object[]) => ({ type: 'struct', fields });

async function adviceIn(cluster: TestCluster) {
  const entries = (await cluster.records(INCIDENTS_TOPIC)).map(({ value }) => JSON.parse(value ?? '{}'));
  return entries.flatMap(({ rebuild }) => rebuild ?? []);
}

it('a view that orders a text stops when its collation is one that SQL lacks, and a table gets advice', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const producer = (await cluster.client()).producer();
      const upsert = (id: number, name: string, parameters = {}) => {
        const row = struct({ field: 'id', type: 'int32' }, { field: 'name', type: 'string', parameters });
        const schema = struct({ field: 'after', ...row }, { field: 'op', type: 'string' });
        return producer.send('orders', {
          key: `{"id":${id}}`,
          value: JSON.stringify({ schema, payload: { after: { id, name }, op: 'u' } }),
        });
      };
      await upsert(1, 'a');
      await workers.run(`
        CREATE MATERIALIZED VIEW last_name AS SELECT max(name) FROM orders;
        CREATE MATERIALIZED VIEW names AS SELECT name, count(*) FROM orders GROUP BY name;
        CREATE TABLE late AS SELECT count(*) FROM orders WHERE name > 'b';
        CREATE TABLE counts AS SELECT name, count(*) FROM orders GROUP BY name;`);
      await upsert(2, 'Z', { '__flotilla.collation': 'postgresql:en_US.UTF-8' });
      await sleep(30_000);
      const errors = async () =>
        (await workers.get().statuses(callOf())).flatMap(({ state, errors }) => (state === 'ERROR' ? errors[0].message : []));
      expect(await errors()).toEqual([expect.stringMatching(/does not compare NAME of orders.*lacks the collation en_US/)]);
      expect(await adviceIn(cluster)).toEqual([
        { cause: expect.stringContaining('NAME'), steps: expect.stringMatching(/COLLATE.*DROP TABLE LATE/) },
      ]);
      await workers.run('CREATE OR REPLACE MATERIALIZED VIEW last_name AS SELECT max(name COLLATE "C") FROM orders;');
      await sleep(10_000);
      expect([await errors(), await workers.rows('SELECT * FROM last_name;')]).toEqual([[], [['a']]]);
    },
    ORDERS,
  ));

it("a view that reads an envelope's decimals as base64 rebuilds itself, and a stream gets the script that does", () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const price = { field: 'price', type: 'bytes', name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
      const value = JSON.stringify({ schema: struct({ field: 'id', type: 'int32' }, price), payload: { id: 1, price: 'B88=' } });
      await (await cluster.client()).producer().send('orders', { value });
      // The mock plans as earlier releases did, without the envelopes' schemas.
      const mock = vi.spyOn(Survey.prototype, 'addSchema').mockImplementation(function (this: Survey) {
        Object.assign(this.format, { usesSchemas: undefined });
      });
      await workers.run(`
        CREATE MATERIALIZED VIEW prices AS SELECT price FROM orders;
        CREATE STREAM copied AS SELECT price FROM orders;
        CREATE STREAM ids AS SELECT id FROM orders;`);
      expect(await workers.rows('SELECT * FROM prices;')).toEqual([['B88=']]);
      workers.kill(1);
      mock.mockRestore();
      await cluster.until(() => workers.start(1), '3m');
      await sleep(30_000);
      expect(await workers.rows('SELECT * FROM prices;')).toEqual([[19.99]]);
      const advice = await adviceIn(cluster);
      expect(advice).toMatchObject([{ cause: 'It reads the decimals in PRICE of orders as base64.' }]);
      await workers.run(advice[0].script);
      await sleep(10_000);
      expect(await workers.rows('SELECT price FROM copied;')).toEqual([[19.99]]);
    },
    ORDERS,
  ));

it('a stored view that keeps -0 apart from 0 rebuilds itself, and a table gets the script that does', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const producer = (await cluster.client()).producer();
      for (const value of ['{"x":-0.0,"n":1}', '{"x":0.0,"n":1}', '{"x":0.5,"n":1}']) await producer.send('orders', { value });
      // The mock stores plans as earlier releases did.
      const { stringify } = JSON;
      const mock = vi.spyOn(JSON, 'stringify').mockImplementation((...args) => stringify(...args)?.replace(',"mergesZeros":true', ''));
      await workers.run(`
        CREATE STREAM s (x DOUBLE, n INT) WITH (KAFKA_TOPIC = 'orders', VALUE_FORMAT = 'JSON');
        CREATE MATERIALIZED VIEW kinds AS SELECT count(DISTINCT x) FROM s;
        CREATE TABLE counts AS SELECT x, count(*) AS n FROM s GROUP BY x;
        CREATE TABLE sums AS SELECT n, sum(x) FROM s GROUP BY n;`);
      workers.kill(1);
      mock.mockRestore();
      await cluster.until(() => workers.start(1), '3m');
      await sleep(30_000);
      expect(await workers.rows('SELECT * FROM kinds;')).toEqual([[2]]);
      const advice = await adviceIn(cluster);
      expect(advice).toMatchObject([{ cause: 'It counts -0 and 0 as two values.', script: expect.stringContaining('DROP TABLE COUNTS') }]);
      await workers.run(advice[0].script);
      await sleep(10_000);
      expect(await workers.rows('SELECT n FROM counts WHERE x = 0;')).toEqual([[2]]);
    },
    ORDERS,
  ));

it('a table that counts change events gets the steps that make it count rows', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      await orders.upsert({ id: 1, amount: 1 }, { id: 1, amount: 2 });
      // The mock plans as earlier releases did, on the events.
      const mock = vi.spyOn(CapturedReadings.prototype, 'sourceOf').mockImplementation((item, topic) => topic.source(item.name));
      const create = 'CREATE TABLE total AS SELECT count(*) AS n FROM orders;';
      await workers.run(`${create} CREATE TABLE changes AS SELECT op, count(*) AS n FROM orders GROUP BY op;`);
      mock.mockRestore();
      await sleep(10_000);
      expect(await workers.rows('SELECT n FROM total;')).toEqual([[2]]);
      expect(await adviceIn(cluster)).toEqual([
        { cause: expect.stringContaining('counts the change events of orders'), steps: expect.stringContaining('DROP TABLE TOTAL;') },
      ]);
      await workers.run(`DROP TABLE total; ${create}`);
      await cluster.until(async () => expect(await workers.rows('SELECT n FROM total;')).toEqual([[1]]));
    },
    ORDERS,
  ));

it.for([
  ['a real in a comparison', 'JSON', DOUBLE, REAL, /reals in X of t/],
  ["Protobuf's time", 'PROTOBUF', TIMESTAMP, ISO_TIMESTAMP, /digits below a millisecond/],
  ["Avro's time", 'AVRO', TIMESTAMP, ISO_TIMESTAMP, /^$/],
  ['a double', 'JSON', DOUBLE, DOUBLE, /^$/],
] as const)('a stored plan is compared with the schema for %s', ([, name, before, now, text]) => {
  const sourceOf = (type) => ({ topic: 't', columns: [{ name: 'X', type, role: 'value' }], value: { format: { name } } });
  const guess = { names: ['X'], partial: [], unseen: [] };
  const plan = { root: { args: [{ type: before }] } };
  expect(findTypeFlaw({ source: sourceOf(before) }, sourceOf(now), guess, plan)?.text ?? '').toMatch(text);
});

it.for([
  ['int32', 5, 'boolean', true],
  ['boolean', true, 'int32', 5],
] as const)('a view follows a column from %s (%s) to %s', ([before, old, after, value]) =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const orders = new CapturedTopic(await cluster.client(), 'orders');
      orders.columns = { id: 'int32', paid: before };
      await orders.upsert({ id: 1, paid: old }, { id: 2, paid: before === 'int32' ? 0 : false });
      await workers.run('CREATE MATERIALIZED VIEW v AS SELECT * FROM orders;');
      orders.columns = { id: 'int32', paid: after };
      await orders.upsert({ id: 1, paid: value });
      const rows = [
        [1, value],
        [2, after === 'int32' ? 0 : false],
      ];
      expect(await workers.rows('SELECT * FROM orders ORDER BY id;')).toEqual(rows);
      await cluster.until(async () => expect(await workers.rows('SELECT * FROM v ORDER BY id;')).toEqual(rows), '1m');
    },
    ORDERS,
  ),
);
