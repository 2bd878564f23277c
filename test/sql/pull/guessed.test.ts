/** Pull queries on topics whose older records differ from the sample. */

import { expect, test, vi } from 'vitest';
import { frame } from '../../../src/schema/framing.ts';
import { timeReaderOf } from '../../../src/sql/execution/records.ts';
import { HTTP_STYLE, jsonWriterOf } from '../../../src/sql/formats/json-text.ts';
import { caseOptions } from '../host.ts';
import { collected, World } from './world.ts';

/** The sample has the last two records. */
async function worldOf(topics: Record<string, readonly (string | object | null)[]>): Promise<World> {
  const world = new World();
  for (const [topic, values] of Object.entries(topics)) {
    world.logs.set(topic, [[]]);
    world.put(topic, ...values.map((value) => ({ value })));
  }
  vi.spyOn(world.context.topics, 'sample').mockImplementation(async (topic) => world.logs.get(topic)!.flat().slice(-2));
  return world;
}

const TOPICS = {
  t: [
    '{"orderId":1,"price":0.1,"coupon":"a","paid":"yes","customer":{"city":"Rome","zip":7,"age":"old"},"late":3,"meta":{"k":1},"items":[{"sku":"x"}]}',
    '{"orderId":2,"price":12345678901234567890.25,"ship":{"to":{"City":"Oslo"}},"e":1,"E":2,"at":"2026-03-01T12:00:00+05:00"}',
    '{"orderId":3,"price":10,"paid":true,"customer":{"city":"Lima","age":3},"late":null,"meta":{},"items":[],"mixed":5,"at":"2026-03-01T08:00:00Z"}',
    '{"orderId":4,"price":20,"customer":{"city":"Lima"},"mixed":"5","e":2,"E":1,"size":9}',
  ],
  u: [{ id: 1, coupon: 'b', note: 'n', V: 7 }, { id: 2, v: 1 }, { id: 3 }],
  broken: ['junk', '{"a":1', '[1]', null, 'null', '\ufeff{"a":1,"a":2}', '{"A":3}', '{"a":"4"}', { a: 5 }, { a: 6 }],
  wrapped: [{ schema: null, payload: { b: 1 } }, { a: 2 }, { schema: null, payload: null }, { schema: null, payload: { a: 3 } }],
};

test.each<[string, string, number?]>([
  ['SELECT COUNT(*), SUM(price) FROM t', '4 12345678901234567920.35'],
  ['SELECT paid FROM t', 'null, null, true, null', 1],
  ['SELECT MAX(coupon), MAX(late), MAX(meta.k), MAX(size) FROM t', '"a" 3 1 9'],
  ['SELECT customer.city, t.customer.zip, items[1].sku FROM t LIMIT 1', '"Rome" 7 "x"'],
  ['SELECT SUM(customer.age) FROM t', '3', 1],
  ['SELECT customer.* FROM t WHERE orderId = 3', '"Lima" 3 null', 1],
  ['SELECT ship.to.city FROM t WHERE "orderId" = 2', '"Oslo"'],
  ["SELECT ship->'to'->>'City', ship.to.city FROM t LIMIT 2", 'null null, "Oslo" "Oslo"'],
  ['SELECT customer.city, COUNT(*) FROM t GROUP BY customer->city ORDER BY customer.city', '"Lima" 2, "Rome" 1, null 1'],
  ['SELECT e, E FROM t ORDER BY e LIMIT 2', '1 2, 2 1'],
  ['SELECT e FROM t ORDER BY E LIMIT 2', '2, 1'],
  ['SELECT E FROM t ORDER BY e LIMIT 2', '2, 1'],
  ["SELECT s->'to', s->>'TO' FROM (SELECT ship AS s FROM t WHERE orderId = 2)", '{"City":"Oslo"} null'],
  ["SELECT COALESCE(customer, '{}')->>'city', customer::text LIKE '{%' FROM t LIMIT 2", '"Rome" true, null null'],
  ['SELECT FROM_UNIXTIME(orderId / 2 * 1000) FROM t WHERE orderId = 3', '"1970-01-01T00:00:01.000"'],
  ['SELECT size AS coupon, COUNT(*) AS all FROM t GROUP BY coupon, size ORDER BY 1, 2', '9 1, null 1, null 2'],
  ["SELECT (SELECT COUNT(*) FROM t WHERE coupon = 'a') FROM (SELECT 'a' AS coupon)", '1'],
  ['SELECT SUM(v), SUM(V) FROM u', '1 7'],
  ['SELECT mixed, SUM(mixed) FROM t WHERE mixed > 4 GROUP BY mixed', '"5" 10'],
  ["SELECT orderid FROM t WHERE at < '2026-03-01 09:00' ORDER BY at", '2, 3'],
  ['SELECT "orderId", coupon FROM (SELECT orderId, coupon FROM t) LIMIT 1', '1 "a"'],
  ['SELECT note, t.coupon FROM t JOIN u ON orderId = id WHERE id = 1', '"n" "a"'],
  ['SELECT COUNT(*) FROM t JOIN u USING (coupon)', '0'],
  ['SELECT COUNT(*) FROM t WHERE coupon IN (SELECT coupon FROM u)', '0'],
  ['SELECT * FROM u LIMIT 1', '1 null "b" "n" 7'],
  ['SELECT ROWKEY FROM u LIMIT 1', 'null'],
  ['SELECT COUNT(*) FROM broken', '8'],
  ['SELECT a FROM broken', 'null, null, null, 2, 3, 4, 5, 6', 3],
  ['SELECT a, b FROM wrapped', 'null 1, 2 null, 3 null'],
])('%s', async (sql, expected, failed = 0) => {
  const { rows, columns, failedRows } = await (await worldOf(TOPICS)).query(sql);
  const texts = rows.map((row) => columns.map(({ type }, at) => jsonWriterOf(type, HTTP_STYLE)(row[at]!)).join(' '));
  expect([texts.join(', '), failedRows]).toEqual([expected, failed]);
});

test.each([
  ['SELECT cupon FROM t', 'There is no column CUPON. Did you mean COUPON? No record of t has the field cupon.'],
  ['SELECT customer.cty FROM t', 'Did you mean CITY? No record of t has the field cty.'],
  ["SELECT customer->>'city', customer.cty FROM t", 'No record of t has the field cty.'],
  ['SELECT custmer.city FROM t', 'Did you mean CUSTOMER?'],
  ['SELECT coupon FROM t JOIN u ON orderId = id', 'Several sources have a column COUPON.'],
  ['SELECT userid FROM cased', 'The fields userId and userID differ only in case.'],
])('%s is refused', async (sql, message) => {
  await expect((await worldOf({ ...TOPICS, cased: [{ userId: 1, userID: 2 }] })).plan(sql)).rejects.toThrow(message);
});

test('columns are named as they are typed, and a value of the wrong type is reported with its position', async () => {
  const { columns, firstFailure } = await (await worldOf(TOPICS)).query('SELECT orderId, "price", customer.age, e FROM t');
  expect(columns.map(({ name }) => name)).toEqual(['ORDERID', 'price', 'AGE', 'E']);
  expect(firstFailure).toBe(
    'The record at offset 0 of partition 0 of t does not fit its columns. The field customer.age has a string that is no NUMERIC.',
  );
});

test('a field of no fixed type can be the key of a map, and the time of a result', async () => {
  const world = await worldOf(TOPICS);
  await world.run("CREATE STREAM r WITH (TIMESTAMP='due', TIMESTAMP_FORMAT='yyyy-MM-dd') AS SELECT due, MAP(mixed := 1) FROM t;");
  expect(timeReaderOf(world.context.catalog.sources.get('R')!.timestamp!)('"1970-01-02"')).toBe(86_400_000);
});

test('a query whose fields the sample has searches nothing', async () => {
  const world = await worldOf(TOPICS);
  const scan = vi.spyOn(world.context.topics, 'scan');
  await world.plan('SELECT COUNT(*) FROM t WHERE price > 1 AND customer.age > 1');
  await expect(world.plan('SELECT coupon FROM (SELECT price FROM t)')).rejects.toThrow('There is no column COUPON.');
  expect(scan).not.toHaveBeenCalled();
});

test('* warns of a field that its search has not met', async () => {
  const world = await worldOf(TOPICS);
  const plan = await world.plan('SELECT * FROM u');
  world.put('u', { value: { extra: 1 } });
  const run = plan.run(world, world.memory(), caseOptions.signal);
  await collected(run);
  expect(run.warnings).toEqual([{ kind: 'omitted-field', message: expect.stringContaining('the field extra of u') }]);
});

test('a record whose schema has another type for one field keeps the others', async () => {
  const world = await worldOf({ t: ['junk', frame(1, Uint8Array.of(2, 1)), frame(2, Uint8Array.of(4, 6)), frame(2, Uint8Array.of(6, 8))] });
  for (const [subject, type] of [
    ['old', 'boolean'],
    ['t-value', 'int'],
  ] as const) {
    const fields = [
      { name: 'orderId', type: 'int' },
      { name: 'b', type },
    ];
    await world.context.topics.registry.register(subject, {
      type: 'AVRO',
      schema: JSON.stringify({ type: 'record', name: 'R', fields }),
      references: [],
    });
  }
  expect(await world.query('SELECT COUNT(*) FROM t')).toMatchObject({ rows: [[4]], failedRows: 0 });
  expect(await world.query('SELECT SUM("orderId"), SUM(b) FROM t')).toMatchObject({ rows: [[6, 7]], failedRows: 2 });
});
