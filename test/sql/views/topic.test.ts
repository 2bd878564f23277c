/** What a view writes to its topic, also when it is replaced or created again. */
import { expect, test } from 'vitest';
import { upTo } from '../../seeds.ts';
import { Shop } from './shop.ts';

const BY_CUSTOMER = 'SELECT customer, sum(total) FROM orders GROUP BY 1';
const create = (select: string) => `CREATE OR REPLACE MATERIALIZED VIEW v AS ${select};`;

test.each([
  [BY_CUSTOMER, '{"CUSTOMER":"ada"} {"CUSTOMER":"ada","SUM":30.0}'],
  [
    'SELECT customer, total, count(*) FROM orders GROUP BY 1, 2',
    '{"CUSTOMER":"ada","TOTAL":10.0} {"CUSTOMER":"ada","TOTAL":10.0,"COUNT":1}',
  ],
  ['SELECT id, city FROM orders JOIN customers ON name = customer', '{"ID":1} {"ID":1,"CITY":"Oslo"}'],
  ['SELECT count(*) AS "n" FROM orders', '{} {"n":4}'],
  ['SELECT count(*) FROM clicks', '{} {"COUNT":0}'],
])('the key of %s has the columns that identify a row', async (select, first) => {
  const shop = await Shop.open(create(select));
  expect(shop.compacted('V')[0]).toBe(first);
});

test('equal rows have a record each', async () => {
  const shop = await Shop.open(create('SELECT city FROM customers'));
  const copies = () => shop.compacted('V').map((record) => record.replace(/"row":"[0-9a-f]{32}",/, ''));
  expect(copies().sort()).toEqual(['{"copy":1} {"CITY":"Lima"}', '{"copy":1} {"CITY":"Oslo"}', '{"copy":2} {"CITY":"Oslo"}']);
  await shop.apply("DELETE FROM customers WHERE name = 'ada';");
  expect(copies().sort()).toEqual(['{"copy":1} {"CITY":"Lima"}', '{"copy":1} {"CITY":"Oslo"}']);
});

test('a row with thousands of copies is written and deleted completely', async () => {
  const shop = await Shop.open(create('SELECT city FROM customers, generate_series(1, 1300) n'));
  expect(await shop.text('SELECT city, count(*) FROM v GROUP BY 1')).toBe('Lima 1300, Oslo 2600');
  await shop.apply('DELETE FROM customers;');
  expect(shop.compacted('V')).toEqual([]);
});

test.each([
  'SELECT id, total FROM orders UNION SELECT 0, 0 FROM customers',
  'SELECT id, total FROM orders UNION ALL SELECT 0, 0 FROM customers',
  'SELECT id, total, count(*) FROM orders GROUP BY 1, 2',
])("an update of a row's key deletes the old key first: %s", async (select) => {
  const shop = await Shop.open(`CREATE MATERIALIZED VIEW v WITH (PARTITIONS = 1) AS ${select};`);
  const before = shop.records('V').length;
  await shop.apply("INSERT INTO orders (id, customer, total) VALUES (1, 'ada', 11);");
  expect(shop.records('V').slice(before)).toEqual([expect.stringMatching(/ null$/), expect.stringContaining('"TOTAL":11')]);
});

test('a replacement with another key deletes all old keys before it writes a row', async () => {
  const shop = await Shop.open('CREATE MATERIALIZED VIEW v WITH (PARTITIONS = 1) AS SELECT customer, total FROM orders GROUP BY 1, 2;');
  const before = shop.records('V').length;
  await shop.apply(`CREATE OR REPLACE MATERIALIZED VIEW v WITH (PARTITIONS = 1) AS ${BY_CUSTOMER};`);
  const areTombstones = shop.records('V').map((record) => record.endsWith(' null'));
  expect(areTombstones.slice(before)).toEqual([true, true, true, true, false, false, false]);
});

test('a change that leaves a row as it is writes nothing', async () => {
  const shop = await Shop.open(create('SELECT customer, max(total) FROM orders GROUP BY 1'));
  const before = shop.records('V');
  await shop.apply("INSERT INTO orders (id, customer, total) VALUES (1, 'ada', 11);");
  expect(shop.records('V')).toEqual(before);
});

test('a row that joins with thousands of others can be changed', async () => {
  const shop = await Shop.open(create('SELECT id, city FROM orders LEFT JOIN customers ON name = customer'));
  await shop.apply(`INSERT INTO orders (id, customer) VALUES ${upTo(4_500).map((id) => `(${id}, 'bob')`)};`);
  await shop.apply("INSERT INTO customers VALUES ('bob', 'Rome');");
  expect(await shop.text('SELECT city, count(*) FROM v GROUP BY 1')).toBe('Rome 4500');
  await shop.apply('DELETE FROM customers;');
  expect(await shop.text('SELECT city, count(*) FROM v GROUP BY 1')).toBe('null 4500');
});

test.each(['1e300', "'NaN'::double precision", "'Infinity'::double precision"])('a sum is right after %s is corrected', async (wrong) => {
  const shop = await Shop.open(create("SELECT sum(total), avg(total), var_pop(total), corr(total, id) FROM orders WHERE customer = 'ada'"));
  await shop.apply(`INSERT INTO orders (id, customer, total) VALUES (1, 'ada', ${wrong});`);
  await shop.apply("INSERT INTO orders (id, customer, total) VALUES (1, 'ada', 0.5);");
  expect(await shop.text('SELECT * FROM v')).toBe('20.5 10.25 95.0625 1');
});

test('a replacement writes nothing until it has caught up, and then corrects the topic', async () => {
  const shop = await Shop.open(create(BY_CUSTOMER));
  const before = shop.records('V');
  await shop.run(create('SELECT city, count(*) FROM customers GROUP BY 1'));
  shop.advance(500);
  expect(shop.records('V')).toEqual(before);
  expect(await shop.text('SELECT * FROM v')).toBe('ada 30, bob 30, eve 5');
  await shop.settle();
  expect(shop.compacted('V')).toEqual(['{"CITY":"Lima"} {"CITY":"Lima","COUNT":1}', '{"CITY":"Oslo"} {"CITY":"Oslo","COUNT":2}']);
});

test('a replacement with the same key never deletes a row that stays', async () => {
  const shop = await Shop.open(create(BY_CUSTOMER));
  await shop.apply(create(`${BY_CUSTOMER} HAVING count(*) = 1`));
  expect(shop.records('V').filter((record) => record.endsWith(' null'))).toEqual(['{"CUSTOMER":"ada"} null']);
});

test('a group that is deleted on a worker with a stale catalog gets its tombstone later', async () => {
  const shop = await Shop.open(create(BY_CUSTOMER));
  shop.isCatalogStale = true;
  await shop.apply("DELETE FROM orders WHERE customer <> 'eve';");
  expect(shop.compacted('V')).toHaveLength(3);
  shop.isCatalogStale = false;
  await shop.settle();
  expect(shop.compacted('V')).toEqual(['{"CUSTOMER":"eve"} {"CUSTOMER":"eve","SUM":5.0}']);
});

test('a published group is stored without its row and its record key', async () => {
  const stateBytesOf = async (name: string, select: string) => {
    const shop = await Shop.open(create(select));
    await shop.apply(`INSERT INTO clicks (page) VALUES ('${name}');`);
    return shop.stateBytes;
  };
  // One more character in the key counts once for each copy of the key: in the id and the group, and in a stored row.
  const copiesOfKey = async (select: string) => (await stateBytesOf('ab', select)) - (await stateBytesOf('a', select));
  expect(await copiesOfKey('SELECT count(*), page FROM clicks GROUP BY 2 HAVING count(*) > 0')).toBe(2);
  expect(await copiesOfKey('SELECT page, count(*) + 1 FROM clicks GROUP BY 1')).toBe(3);
});

test('a view that is dropped and created again removes the rows of the old one', async () => {
  const shop = await Shop.open(create(BY_CUSTOMER));
  await shop.apply("DROP MATERIALIZED VIEW v; DELETE FROM orders WHERE customer <> 'eve';");
  await shop.apply(create(BY_CUSTOMER));
  expect(shop.compacted('V')).toEqual(['{"CUSTOMER":"eve"} {"CUSTOMER":"eve","SUM":5.0}']);
});

test('records that others write to the topic are undone', async () => {
  const shop = await Shop.open(create(BY_CUSTOMER));
  const before = shop.compacted('V');
  shop.world.put('V', { key: '{"CUSTOMER":"ada"}', value: null }, { key: '{"CUSTOMER":"bob"}', value: '{}' }, { key: 'other', value: 'x' });
  await shop.settle();
  expect(shop.compacted('V')).toEqual(before);
});

test('a view that reads a replaced view follows it, even if the key and the unread columns change', async () => {
  const shop = await Shop.open(create('SELECT id, customer, total FROM orders'));
  await shop.apply('CREATE MATERIALIZED VIEW totals AS SELECT count(*), sum(total) FROM v;');
  await shop.apply(create('SELECT customer AS id, max(total) AS total FROM orders GROUP BY 1'));
  expect(await shop.text('SELECT * FROM totals')).toBe('3 55');
  await shop.apply('CREATE MATERIALIZED VIEW ids AS SELECT upper(id) FROM v;');
  expect([await shop.text('SELECT * FROM ids'), shop.failures]).toEqual(['ADA, BOB, EVE', []]);
});
