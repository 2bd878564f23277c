/** Where a guess may not give PostgreSQL's answer, the query says so. */
import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { shownTypeOf } from '../../../src/contracts/sql-http.ts';
import { fieldOf } from '../../../src/sql/rest/shapes.ts';
import { caseOptions } from '../host.ts';
import { worldOf } from '../oracle/oracle.ts';
import { runPersistent } from '../oracle/persistent.ts';
import { collected, textOf, type World } from './world.ts';

const ORDERS = [
  { id: 15, price: 1.5, made: '2026-03-01T01:00:00+02:00', fine: '2026-03-01 01:00:00.000123', born: '2000-01-01', note: 'a', extra: 5 },
  { id: 27, buyer: { vipLevel: 2, home: { city: 'Oslo' } }, items: [{ sku: 'x' }, { sku: 'y', qty: 2 }], extra: { a: 1 } },
  { id: 28, buyer: { home: { city: 'Rome' } }, rates: [0.5], sizes: [1] },
];
const topicOf = (name: string, values: readonly object[]) => ({ name, columns: '', documents: values.map((each) => JSON.stringify(each)) });
const shop = () => worldOf([topicOf('orders', ORDERS), topicOf('users', [{ age: 1 }])]);

async function warningsOf(world: World, sql: string): Promise<string[]> {
  const plan = await world.plan(sql);
  const run = plan.run(world, world.memory(), caseOptions.signal);
  await collected(run);
  return [...plan.warnings, ...run.warnings].map(({ message }) => message);
}

test.for([
  ['id / 10 * 10', 'DIV(a, b)', 'DIV(id, 10), id::numeric / 10, id / 10.0, id::int / 10, TRUNC(id / 10), price * 2 / 10'],
  ['FLOOR(id / 10)', 'DIV(a, b)', 'FLOOR(id / 10.0), FLOOR(price / 10)'],
  ['ROUND(price)', 'x::float8', 'ROUND(price::numeric), ROUND(price::float8), ROUND(price, 0), ROUND(id / 10.0), ROUND(id)'],
  ['(AVG(price) * 2)::int', 'x::float8', 'AVG(id)::int, AVG(price::numeric)::bigint, SUM(id ORDER BY price)::int'],
  ['ROUND(rates[1])', 'x::float8', 'ROUND(sizes[1])'],
  [
    '(SELECT MAX(n::bigint) FROM (SELECT price + 1 AS n FROM orders))',
    'float8',
    '(SELECT MAX(n::int) FROM (SELECT id + 0.5 AS n FROM orders))',
  ],
  ["JSONB_BUILD_OBJECT('p', price)->>'p'", 'ROUND(x, 2)', "JSONB_BUILD_OBJECT('p', price)->'p', TO_JSONB(price)"],
  ['TO_JSONB(ARRAY[price])::text', 'ROUND(x, 2)', 'TO_JSONB(ARRAY[id])::text, TO_JSONB(TRIM_SCALE(price))::text'],
  ['SUM(id) / COUNT(*)', 'DIV(a, b)', 'SUM(price) / COUNT(*), 100.0 * SUM(id) / COUNT(*), AVG(id) / 2'],
  ['(SELECT MAX(n / 2) FROM (SELECT id + 1 AS n FROM orders))', 'DIV', '(SELECT MAX(n / 2) FROM (SELECT price + 1 AS n FROM orders))'],
  ['LEFT(made::text, 10)', 'x::timestamptz::text', 'made::timestamptz::text, LEFT(made, 10), born::text'],
  ["'at ' || made", 'TRIM(x)', "'at ' || TRIM(made)"],
  ['buyer::text', 'x::jsonb::text', 'buyer::jsonb::text'],
  ["CONCAT(price, '!')", 'ROUND(x, 2)', 'ROUND(price, 2)::text, TRIM_SCALE(price)::text, id::text'],
  ["ARRAY_TO_STRING(ARRAY[price], ',')", 'ROUND(x, 2)', "ARRAY_TO_STRING(ARRAY[id], ','), ARRAY_TO_STRING(ARRAY[note], ',')"],
  ["ARRAY_TO_STRING(ARRAY_AGG(made), ',')", 'TRIM(x)', "ARRAY_TO_STRING(ARRAY_AGG(TRIM(made)), ',')"],
  ["ARRAY_TO_STRING(rates, ',')", 'ROUND(x, 2)', "ARRAY_TO_STRING(sizes, ',')"],
  ["JSON_BUILD_OBJECT('at', made)", 'goes into JSON', "JSON_BUILD_OBJECT('at', made::timestamptz, 'own', TRIM(made), 'on', born)"],
  ['JSONB_AGG(made)', 'goes into JSON', 'JSONB_AGG(id ORDER BY made)'],
  ['fine - made', 'beyond milliseconds', "DATE_TRUNC('milliseconds', fine) - made, fine::date, fine > made"],
  ['EXTRACT(EPOCH FROM fine)', 'beyond milliseconds', "EXTRACT(HOUR FROM fine AT TIME ZONE 'UTC'), EXTRACT(EPOCH FROM made)"],
  ['CAST(note AS TIMESTAMP)', 'x::timestamptz', "note::timestamp, CAST('2026-03-01' AS TIMESTAMP)"],
  ['buyer::json', '::jsonb', "buyer::json->>'vipLevel'"],
  ['COUNT(DISTINCT buyer)', 'x::jsonb', 'COUNT(DISTINCT buyer::jsonb)'],
  ['DISTINCT buyer', 'x::jsonb', 'buyer'],
  ['DISTINCT COALESCE(buyer, buyer)', 'x::jsonb', 'DISTINCT buyer.vipLevel'],
  ['DISTINCT ON (2) id, buyer', 'x::jsonb', 'DISTINCT ON (1) id, buyer'],
  ['DISTINCT buyer->*', 'x::jsonb', 'DISTINCT buyer->home->*'],
  ['COUNT(DISTINCT (id, buyer))', 'x::jsonb', 'COUNT(DISTINCT (id, buyer.vipLevel))'],
  ["made - INTERVAL '1 microsecond'", 'beyond milliseconds', "made - INTERVAL '1000 microseconds'"],
  ["INTERVAL '1.000123 seconds'", 'beyond milliseconds', "INTERVAL '1.123 seconds'"],
  ["NOW() > '2026-03-01 01:00:00.000123'", 'beyond milliseconds', "made > '2026-03-01 01:00:00.000123', fine > NOW()"],
] as const)('%s has a warning that says "%s"', async ([unclear, advice, clear]) => {
  expect(await warningsOf(shop(), `SELECT ${unclear} FROM orders`)).toEqual([expect.stringContaining(advice)]);
  expect(await warningsOf(shop(), `SELECT ${clear} FROM orders`)).toEqual([]);
});

test.for([
  'SELECT DISTINCT * FROM a',
  'SELECT DISTINCT a.* FROM a, b',
  'SELECT * FROM a EXCEPT SELECT * FROM b',
  'SELECT DISTINCT * FROM (SELECT * FROM a UNION ALL SELECT * FROM b) u',
  'SELECT COUNT(*) FROM a JOIN b USING (x)',
  'SELECT COUNT(*) FROM a NATURAL JOIN b',
])('%s has a warning only if it compares objects or values of several types', async (sql) => {
  const warningsFor = (...values: unknown[]) => {
    const records = values.map((x) => ({ x }));
    return warningsOf(worldOf([topicOf('a', records), topicOf('b', records)]), sql);
  };
  expect(await warningsFor({ n: 1 }, { n: null }, {})).toEqual([expect.stringContaining('compared as structs')]);
  expect(await warningsFor(5, '5')).toContainEqual(expect.stringContaining('several types'));
  expect(await warningsFor(5)).toEqual([]);
});

function pricesOf(...prices: string[]): World {
  const records = prices.map((price) => ({ price, line: { price } }));
  return worldOf([topicOf('orders', records)]);
}

test.for([
  'SELECT MAX($) FROM orders',
  "SELECT GREATEST($, '10') FROM orders",
  "SELECT 1 FROM orders WHERE $ > '10'",
  "SELECT 1 FROM orders WHERE $ BETWEEN '5' AND '100'",
  "SELECT 1 FROM orders WHERE $ < ALL (ARRAY['10'])",
  'SELECT 1 FROM orders WHERE $ >= ALL (SELECT $ FROM orders)',
  "SELECT 1 FROM orders WHERE ($, 1) > ('10', 1)",
  'SELECT 1 FROM orders ORDER BY $',
  'SELECT $ FROM orders ORDER BY 1',
  'SELECT $ FROM orders ORDER BY price',
  'SELECT * FROM (SELECT $ AS x FROM orders UNION SELECT $ FROM orders) u ORDER BY x',
  'SELECT RANK() OVER (ORDER BY $) FROM orders',
  'SELECT RANK() OVER w FROM orders WINDOW w AS (ORDER BY $)',
  'SELECT ARRAY_AGG(1 ORDER BY $) FROM orders',
  'SELECT PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY $) FROM orders',
])('%s has a warning if it puts numbers in order as text', async (sql) => {
  const world = pricesOf('9.5', '120.50', '-3', '');
  const warningsFor = (field: string, where = world) => warningsOf(where, sql.replaceAll('$', field));
  for (const field of ['price', 'line.price']) expect(await warningsFor(field)).toEqual([expect.stringContaining('x::numeric')]);
  expect(await warningsFor('price::text')).toEqual([]);
  expect(await warningsFor('price', pricesOf('01234', '90210', '10115'))).toEqual([]);
  expect(await warningsFor('price', pricesOf('1', 'a', 'b'))).toEqual([]);
});

test('numbers in strings need no warning where their order does not count, and keep it in a derived stream', async () => {
  const world = pricesOf('9.5', '120.50');
  const grouped = "SELECT price, COUNT(*), MAX(price::numeric) FROM orders WHERE price <> '1' GROUP BY price ORDER BY price::numeric";
  expect(await warningsOf(world, grouped)).toEqual([]);
  await runPersistent(world, 'STREAM', 'SELECT * FROM orders');
  expect(await warningsOf(world, 'SELECT * FROM result ORDER BY price')).toEqual([expect.stringContaining('x::numeric')]);
});

test('objects with different fields are refused with the cast that compares them', async () => {
  const world = worldOf([topicOf('changes', [{ before: { id: 1 }, after: { id: 1, name: 'a' } }])]);
  await expect(world.rows('SELECT before IS DISTINCT FROM after FROM changes')).rejects.toThrow('Cast both sides with ::jsonb');
  expect(await world.rows('SELECT before::jsonb IS DISTINCT FROM after::jsonb FROM changes')).toEqual([[true]]);
});

/** Only a record before the sample has these digits. */
function timesWith(digits: string): World {
  const recordOf = (at: string, seconds: number) => ({ at, list: [at], doc: { at }, seconds });
  const sampled = new Array(3).fill(recordOf('2026-03-01T01:00:00Z', 1));
  const world = worldOf([topicOf('orders', [recordOf(`2026-03-01T01:00:00.${digits}Z`, Number(`1772326800.${digits}`)), ...sampled])]);
  return Object.assign(world, { sampleSize: 1 });
}

test.for([
  'at::timestamptz',
  'at::time',
  "at + INTERVAL '1 day'",
  'EXTRACT(EPOCH FROM at)',
  'COALESCE(at, NOW())',
  "(doc->>'at')::timestamp",
  'NOW() = ANY (list)',
  'at > ROWTIME',
  'TO_TIMESTAMP(seconds)',
  "COUNT(*) OVER (ORDER BY at RANGE INTERVAL '1 second' PRECEDING)",
])('%s tells of microseconds that the sample lacked', async (item) => {
  const sql = `SELECT ${item} FROM orders`;
  expect(await warningsOf(timesWith('123456'), sql)).toEqual([expect.stringContaining('beyond milliseconds')]);
  expect(await warningsOf(timesWith('123000'), sql)).toEqual([]);
});

test('a guessed time keeps its microseconds beside a computed one, and coarser parts need no warning', async () => {
  const world = timesWith('000123');
  const sql = `SELECT at = DATE_TRUNC('second', at), at > TIMESTAMPTZ '2026-03-01' + INTERVAL '1 hour',
    at BETWEEN '2026-03-01' AND DATE_TRUNC('hour', at), TO_CHAR(at AT TIME ZONE 'UTC' + INTERVAL '1 hour', 'HH24') FROM orders ORDER BY at DESC LIMIT 2`;
  expect(textOf(await world.rows(sql))).toBe('false true false 02, true false true 02');
  expect(await warningsOf(world, sql)).toEqual([]);
});

test('a DELETE that drops microseconds deletes nothing', async () => {
  const world = timesWith('000123');
  await runPersistent(world, 'TABLE', 'SELECT seconds, MAX(at) AS at FROM orders GROUP BY seconds');
  await expect(world.run("TERMINATE ALL; DELETE FROM result WHERE at::time = '01:00';")).rejects.toThrow('beyond milliseconds');
  expect(await world.rows('SELECT * FROM result')).toHaveLength(2);
});

test("a derived column's quotient has the warning only if the column may be an integer", async () => {
  const world = shop();
  await world.run(`CREATE STREAM first AS SELECT price * 2 AS gross, id::numeric AS exact, id + 1 AS next FROM orders;
    CREATE STREAM copy AS SELECT * FROM first;`);
  expect(await warningsOf(world, 'SELECT gross / 3, exact / 3 FROM copy')).toEqual([]);
  expect(await warningsOf(world, 'SELECT gross / 3 FROM (SELECT SUM(gross) AS gross FROM copy)')).toEqual([]);
  expect(await warningsOf(world, 'SELECT next / 3 FROM copy')).toEqual([expect.stringContaining('DIV(a, b)')]);
});

test('a quotient in GROUP BY has the warning, and one in DELETE is refused', async () => {
  const world = shop();
  expect(await warningsOf(world, 'SELECT id / 10 * 10, COUNT(*) FROM orders GROUP BY 1')).toHaveLength(1);
  expect(await warningsOf(world, 'SELECT price / 10, COUNT(*) FROM orders GROUP BY price / 10')).toEqual([]);
  await world.run('CREATE TABLE t AS SELECT id, COUNT(*) FROM orders GROUP BY id; TERMINATE ALL;');
  await expect(world.run('DELETE FROM t WHERE id / 10 > 1;')).rejects.toThrow('DIV(a, b)');
});

test('an alias or an outer column does not silently hide a field beyond the search', async () => {
  const world = shop();
  const grouped = 'SELECT id AS age, COUNT(*) FROM orders GROUP BY id, age';
  const nested = (name: string) => `SELECT (SELECT COUNT(*) FROM orders WHERE ${name} = 1) FROM users`;
  for (const sql of [grouped, nested('age')]) expect(await warningsOf(world, sql)).toEqual([]);
  world.put('orders', { value: { age: 2 } }, ...new Array(world.sampleSize).fill({ value: { id: 1 } }));
  vi.spyOn(world.context.topics, 'scan').mockImplementation(() => Readable.from([new Array(100_000).fill({ value: null })]));
  for (const sql of [grouped, 'SELECT ROWTIME AS age FROM orders GROUP BY ROWTIME, age'])
    expect(await warningsOf(world, sql)).toEqual([expect.stringContaining('an alias, but records have the field age of orders')]);
  expect(await warningsOf(world, nested('age'))).toEqual([expect.stringContaining('Write its source')]);
  expect(await warningsOf(world, nested('users.age'))).toEqual([]);
});

test.for([
  "SELECT buyer ? 'vipLevel', buyer @> '{\"vipLevel\":2}' FROM $",
  "SELECT buyer::jsonb, TO_JSONB(items), buyer->>'home', buyer->>'nothing', buyer->>note, buyer #>> '{home,city}' FROM $",
  "SELECT buyer->'home', buyer #> '{home}', items->0, (buyer->'home')::text FROM $",
  "SELECT buyer->'vipLevel' IS NULL FROM $",
  "SELECT item->>'sku', JSONB_ARRAY_LENGTH(items) FROM $, JSONB_ARRAY_ELEMENTS(items) AS item",
  "SELECT extra->>'a', items->>1, items->0->>'sku', buyer - 'home', JSONB_TYPEOF(buyer) FROM $",
])('a derived stream answers as its topic does: %s', async (sql) => {
  const world = shop();
  await runPersistent(world, 'STREAM', 'SELECT * FROM orders');
  const from = (source: string) => `${sql.replace('$', source)} ORDER BY id`;
  expect(await world.rows(from('result'))).toEqual(await world.rows(from('orders')));
  expect(await warningsOf(world, from('result'))).toContainEqual(expect.stringContaining('x::jsonb AS x'));
});

test("a path through a derived stream's objects to a text needs no warning", async () => {
  const world = shop();
  await runPersistent(world, 'STREAM', 'SELECT * FROM orders');
  const sql = "SELECT buyer->'home'->>'city', (buyer->'home').city FROM result WHERE id = 27";
  expect(await world.rows(sql)).toEqual([['Oslo', 'Oslo']]);
  expect(await warningsOf(world, sql)).toEqual([]);
});

test('a derived stream keeps an object whole as jsonb, and tells of a field of several types', async () => {
  const world = shop();
  await runPersistent(world, 'STREAM', 'SELECT buyer::jsonb AS buyer, extra FROM orders');
  expect(await warningsOf(world, "SELECT buyer ? 'home' FROM result")).toEqual([]);
  expect(await warningsOf(world, 'SELECT MAX(extra) FROM result')).toEqual([expect.stringContaining('several types')]);
});

test('a description shows which times were guessed', async () => {
  const { columns } = await shop().plan('SELECT made, fine, born, note FROM orders');
  expect(columns.map(fieldOf).map(shownTypeOf)).toEqual(['TIMESTAMPTZ (as STRING)', 'TIMESTAMP (as STRING)', 'DATE (as STRING)', 'STRING']);
});

test("COUNT(o.*) counts a source's rows, and is clearly refused for a subquery", async () => {
  const world = shop();
  expect(textOf(await world.rows('SELECT COUNT(o.*), COUNT(u.*) FROM orders o LEFT JOIN users u ON id = age + 14'))).toBe('3 1');
  await expect(world.rows('SELECT COUNT(o.*) FROM (SELECT id FROM orders) o')).rejects.toThrow('Count a column that is never null');
  await expect(world.rows('SELECT COUNT(DISTINCT o.*) FROM orders o')).rejects.toThrow('Name its columns');
});
