/** A topic of MongoDB's change events is a table of its documents. test/connectors/mongodb/sql-table.long.test.ts uses a real server. */
import { expect, test } from 'vitest';
import { toPlainJson } from '../../../src/sql/formats/changes/documents.ts';
import { Shop } from '../views/shop.ts';
import { answer } from './capture.ts';
import { World } from './world.ts';

/** Appends an event. `id` and `document` are Extended JSON. */
function put(world: World, op: string, id: string, document: string | null): void {
  world.put('docs', { key: { id }, value: { before: null, after: document, source: { connector: 'mongodb' }, op } });
}

function withTopic(world = new World()): World {
  world.logs.set('docs', [[]]);
  return world;
}

test.each([
  ['{"$oid": "65f1c0ffee0123456789abcd"}', '"65f1c0ffee0123456789abcd"'],
  ['{"$numberLong": "9223372036854775807"}', '9223372036854775807'],
  ['{"$numberInt": "-1"}', '-1'],
  ['{"$numberDecimal": "1234567890123456789012345678.90"}', '1234567890123456789012345678.90'],
  ['{"$numberDouble": "1.0E300"}', '1.0E300'],
  ['{"$numberDouble": "NaN"}', '"NaN"'],
  ['{"$date": 1500}', '"1970-01-01T00:00:01.500Z"'],
  ['{"$date": {"$numberLong": "-1000"}}', '"1969-12-31T23:59:59.000Z"'],
  ['{"$date": "2026-03-01T00:00:00Z"}', '"2026-03-01T00:00:00.000Z"'],
  ['{"$date": 9223372036854775807}', '{"$date":9223372036854775807}'],
  ['{"$binary": "AQI=","$type": "00"}', '"AQI="'],
  ['{"$binary": {"base64": "AQI=","subType": "00"}}', '"AQI="'],
  ['[{"a": {"$numberInt": "1"}}, "$oid"]', '[{"a":1},"$oid"]'],
  ['{"$oid": "x","other": 1}', '{"$oid":"x","other":1}'],
])('the Extended JSON %s is read as %s', (extended, plain) => {
  expect(Buffer.from(toPlainJson(`{"x": ${extended}}`)).toString()).toBe(`{"x":${plain}}`);
});

test('a view follows the inserts, updates and deletes of documents', async () => {
  const shop = await Shop.open();
  const world = withTopic(shop.world);
  put(world, 'r', '1', '{"_id": 1,"id": 7,"city": "Oslo","total": {"$numberDecimal": "0.10"}}');
  put(world, 'c', '"1"', '{"_id": "1","id": 7,"city": "Oslo","total": {"$numberDecimal": "0.20"}}');
  put(world, 'c', '2', '{"_id": 2,"id": 7,"city": "Lima","total": 5}');
  await shop.apply(`
    CREATE MATERIALIZED VIEW totals AS SELECT city, sum(total)::text AS total FROM docs GROUP BY 1;
    CREATE MATERIALIZED VIEW ids AS SELECT id FROM docs;
    CREATE MATERIALIZED VIEW keyed AS SELECT DISTINCT ON (_id) _id, city FROM docs WHERE city = 'Lima' ORDER BY _id;`);
  expect([await shop.text('SELECT * FROM totals'), await shop.text('SELECT * FROM ids')]).toEqual(['Lima 5, Oslo 0.3', '7, 7, 7']);
  expect(shop.compacted('KEYED')).toEqual(['{"_ID":"2"} {"_ID":"2","CITY":"Lima"}']);
  put(world, 'u', '1', '{"_id": 1,"total": {"$numberLong": "9007199254740993"}}');
  put(world, 'd', '2', null);
  world.put('docs', { key: { id: '2' }, value: null });
  await shop.settle();
  expect([await shop.text('SELECT * FROM totals'), shop.failures]).toEqual(['null 9007199254740993, Oslo 0.2', []]);
});

test('a pull query that names only fields of the events still reads the events', async () => {
  const world = withTopic();
  put(world, 'c', '1', '{"_id": 1}');
  put(world, 'd', '1', null);
  expect((await answer(world, 'SELECT op, after FROM docs')).text).toBe('c {"_id": 1}, d null');
});

test.each([
  [null, 'an update without the document'],
  ['[1]', 'not a change event'],
  ['{"$oid', 'not JSON'],
])('an update whose document is %s fails, and leaves the row', async (document, reason) => {
  const world = withTopic();
  put(world, 'c', '1', '{"_id": 1,"n": 1}');
  put(world, 'u', '1', document);
  expect(await answer(world, 'SELECT n FROM docs')).toMatchObject({ text: '1', failed: 1, failure: expect.stringContaining(reason) });
});

test('a view that was created on the empty topic fails each event', async () => {
  const shop = await Shop.open();
  const world = withTopic(shop.world);
  await shop.apply('CREATE MATERIALIZED VIEW v AS SELECT n FROM docs;');
  put(world, 'c', '1', '{"_id": 1,"n": 1}');
  await shop.settle();
  expect([await shop.text('SELECT * FROM v'), shop.failures[0]]).toEqual(['', expect.stringContaining('was empty')]);
});

test('a view is refused if no sampled document has a field that it names', async () => {
  const shop = await Shop.open();
  put(withTopic(shop.world), 'c', '1', '{"_id": 1,"n": 1}');
  await expect(shop.run('CREATE MATERIALIZED VIEW v AS SELECT n, later FROM docs;')).rejects.toThrow(/later/i);
});

test("another source's delete with a text as its `after` does not make the rows documents", async () => {
  const world = withTopic();
  for (const id of [1, 2]) world.put('docs', { key: { id }, value: { after: { id }, op: 'c' } });
  world.put('docs', { key: { id: 2 }, value: { after: '', op: 'd' } });
  expect(await answer(world, 'SELECT id FROM docs')).toMatchObject({ text: '1', failed: 0 });
});
