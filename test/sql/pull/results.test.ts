import { describe, expect, test } from 'vitest';
import { collected, KSQLDB, SHOP, textOf, World } from './world.ts';

const world = await World.of(SHOP);
const ksqldb = await World.of(KSQLDB + SHOP);

type Cases = [sql: string, rows: string][];

const ROWS: Cases = [
  ["SELECT 1 + 1, UCASE('a')", '2 A'],
  ['SELECT 1 WHERE 1 = 2', ''],
  ['SELECT * FROM orders LIMIT 2', '1 ann 10 [a b], 2 bob 30 [b]'],
  ['SELECT id, ROWTIME, ROWPARTITION, ROWOFFSET FROM orders WHERE amount > 20', '2 2000 0 1, 4 9000 0 3'],
  ['SELECT id FROM orders WHERE NOT (amount > 10)', '1, 6'],
  ['SELECT id FROM orders LIMIT 3 OFFSET 2', '3, 4, 5'],
  ['SELECT id FROM orders OFFSET 5', '6'],
  ['SELECT id FROM orders LIMIT 1 OFFSET 6', ''],
  ['SELECT id FROM orders LIMIT 0', ''],
  ['SELECT *, ROWTIME FROM users', 'ann Lima 10 4, bob Oslo 30 2, cat Oslo null 3'],
  ['SELECT id, EXPLODE(tags), EXPLODE(ARRAY[7]) FROM orders WHERE id < 3', '1 a 7, 1 b null, 2 b 7'],
  ['SELECT EXPLODE(GENERATE_SERIES(1, 9)) AS n ORDER BY n DESC LIMIT 2', '9, 8'],
  ["SELECT EXPLODE(SPLIT(city, 'i')) FROM users WHERE id = 'ann'", 'L, ma'],
  ['SELECT STRUCT(a := id, b := amount)->* FROM orders LIMIT 1', '1 10'],
  ['SELECT id AS `__proto__` FROM orders ORDER BY `__proto__` DESC LIMIT 1', '6'],
];

const ORDER: Cases = [
  ['SELECT id FROM orders ORDER BY amount', '1, 6, 3, 2, 4, 5'],
  ['SELECT id FROM orders ORDER BY amount DESC', '5, 2, 4, 3, 1, 6'],
  ['SELECT id FROM orders ORDER BY amount DESC NULLS FIRST, id DESC LIMIT 2 OFFSET 1', '4, 2'],
  ['SELECT id FROM orders ORDER BY amount LIMIT 1', '1'],
  ['SELECT -id AS id FROM orders ORDER BY id LIMIT 2', '-6, -5'],
  ['SELECT -id AS id FROM orders ORDER BY orders.id LIMIT 2', '-1, -2'],
  ['SELECT id % 4 AS rest FROM orders ORDER BY -rest LIMIT 2', '3, 2'],
  ['SELECT * FROM users ORDER BY 2 DESC, 1 DESC', 'cat Oslo null, bob Oslo 30, ann Lima 10'],
  ['SELECT DISTINCT user_id FROM orders', 'ann, bob, null, eve'],
  ['SELECT DISTINCT user_id, amount FROM orders ORDER BY orders.amount, 1 LIMIT 4', 'ann 10, ann 20, bob 30, null 30'],
  ['SELECT DISTINCT tags FROM orders', '[a b], [b], null, [c b]'],
];

const GROUPS: Cases = [
  ['SELECT user_id, COUNT(*), SUM(amount) FROM orders GROUP BY user_id', 'ann 3 40, bob 1 30, null 1 30, eve 1 null'],
  ['SELECT user_id FROM orders GROUP BY 1', 'ann, bob, null, eve'],
  ['SELECT id % 2 AS odd, MAX(id) FROM orders GROUP BY odd', '1 5, 0 6'],
  ['SELECT amount / 20 AS amount, COUNT(*) FROM orders WHERE id < 5 GROUP BY amount', '0 1, 1 2, 1 1'],
  ['SELECT * FROM users GROUP BY 3, 2, 1 LIMIT 1', 'ann Lima 10'],
  ['SELECT id % 2 + 1 FROM orders GROUP BY id % 2', '2, 1'],
  ['SELECT COUNT(*), COUNT(amount), MIN(amount), AVG(amount) FROM orders', '6 5 10 20'],
  ['SELECT COUNT(*), MAX(amount), SUM(amount) FROM orders WHERE id > 9', '0 null null'],
  ['SELECT COUNT(*) FROM orders WHERE id > 9 GROUP BY user_id', ''],
  ['SELECT COUNT(*)', '1'],
  [
    'SELECT COUNT(DISTINCT amount), SUM(DISTINCT amount), SUM(amount), COLLECT_LIST(DISTINCT amount) FROM orders',
    '3 60 100 [10 30 20 null]',
  ],
  ['SELECT city, MAX(age), LATEST_BY_OFFSET(id) FROM users GROUP BY city', 'Lima 10 ann, Oslo 30 cat'],
  ['SELECT user_id FROM orders GROUP BY user_id HAVING COUNT(*) > 1', 'ann'],
  ['SELECT user_id, SUM(amount) AS amount FROM orders GROUP BY user_id HAVING amount = 30', 'bob 30, null 30'],
  ['SELECT 1 FROM orders HAVING 1 = 1', '1'],
  ['SELECT user_id FROM orders GROUP BY user_id ORDER BY MAX(ROWTIME) LIMIT 2', 'bob, eve'],
  ['SELECT EXPLODE(tags) AS tag, COUNT(*) FROM orders GROUP BY tag', 'a 1, b 3, c 1'],
  ['SELECT UCASE(EXPLODE(tags)), COUNT(*) FROM orders GROUP BY EXPLODE(tags)', 'A 1, B 3, C 1'],
  ["SELECT EXPLODE(TOPK(id, 2)), COUNT(*) FROM orders WHERE user_id = 'ann'", '6 3, 3 3'],
  ['SELECT amount, LATEST_BY_OFFSET(STRUCT(a := id))->* FROM orders GROUP BY 1 LIMIT 2', '10 6, 30 4'],
];

const BOUNDS = 'SELECT WINDOWSTART, WINDOWEND, COLLECT_LIST(id) FROM orders';
const WINDOWS: Cases = [
  [`${BOUNDS} WINDOW TUMBLING (SIZE 4 SECONDS) ORDER BY 1`, '0 4000 [1 2 3], 4000 8000 [5], 8000 12000 [4], 12000 16000 [6]'],
  [`${BOUNDS} WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 1 HOUR) WHERE id > 9`, ''],
  [
    `${BOUNDS} WINDOW HOPPING (SIZE 10 SECONDS, ADVANCE BY 4 SECONDS) ORDER BY 1`,
    '0 10000 [1 2 3 4 5], 4000 14000 [4 5 6], 8000 18000 [4 6], 12000 22000 [6]',
  ],
  [`${BOUNDS} WINDOW SESSION (1500 MILLISECONDS) ORDER BY 1`, '1000 4000 [1 2 3 5], 9000 9000 [4], 12000 12000 [6]'],
  [`${BOUNDS} WINDOW SESSION (1499 MILLISECONDS) ORDER BY 1 LIMIT 2`, '1000 2500 [1 2 3], 4000 4000 [5]'],
  [`${BOUNDS} WINDOW SESSION (3 SECONDS) GROUP BY user_id HAVING user_id = 'ann' ORDER BY 1`, '1000 2500 [1 3], 12000 12000 [6]'],
  ['SELECT COUNT(DISTINCT user_id), LATEST_BY_OFFSET(id) FROM orders WINDOW SESSION (5 SECONDS) WHERE id < 6', '3 5'],
  ["SELECT COUNT(*) FROM orders WINDOW TUMBLING (SIZE 5 SECONDS) HAVING WINDOWSTART < '1970-01-01T00:00:05'", '4'],
  ['SELECT WINDOWSTART, COUNT(*) FROM (SELECT id FROM orders ORDER BY amount LIMIT 3) WINDOW TUMBLING (SIZE 10 SECONDS)', '0 2, 10000 1'],
  ['SELECT WINDOWSTART FROM (SELECT MAX(ROWTIME) AS ROWTIME FROM orders) WINDOW TUMBLING (SIZE 5 SECONDS) HAVING COUNT(*) = 1', '10000'],
  ['SELECT WINDOWSTART, COUNT(*) FROM users u JOIN orders o ON u.id = o.user_id WINDOW TUMBLING (SIZE 10 SECONDS)', '0 3, 10000 1'],
];

const PAIRS = 'SELECT o.id, u.id FROM orders o';
const JOINS: Cases = [
  ['SELECT cross.id fetch FROM orders cross JOIN users lateral ON user_id = lateral.id AND age = 30', '2'],
  ['SELECT item.n FROM UNNEST(ARRAY[STRUCT(n := 1), STRUCT(n := 2)]) item GROUP BY item.n', '1, 2'],
  [`${PAIRS} JOIN users u ON o.user_id = u.id`, '1 ann, 2 bob, 3 ann, 6 ann'],
  [`${PAIRS} LEFT JOIN users u ON u.id = o.user_id AND o.id > 2`, '1 null, 2 null, 3 ann, 4 null, 5 null, 6 ann'],
  [`${PAIRS} RIGHT JOIN users u ON o.user_id = u.id AND u.city = 'Oslo'`, '2 bob, null ann, null cat'],
  [`${PAIRS} FULL JOIN users u ON o.amount = u.age AND o.id < 3`, '1 ann, 2 bob, 3 null, 4 null, 5 null, 6 null, null cat'],
  [`${PAIRS} LEFT JOIN users u ON o.user_id = u.id WHERE u.id IS NULL`, '4 null, 5 null'],
  [`${PAIRS} RIGHT JOIN users u ON o.user_id = u.id WHERE o.id IS NULL`, 'null cat'],
  [`${PAIRS} JOIN users u ON o.amount = CAST(u.age AS DECIMAL(3, 1)) AND o.user_id = u.id`, '1 ann, 2 bob, 6 ann'],
  [`${PAIRS} JOIN users u ON o.amount < u.age`, '1 bob, 3 bob, 6 bob'],
  [`${PAIRS} JOIN users u ON o.amount IS NOT DISTINCT FROM u.age WHERE o.id = 5`, '5 cat'],
  [`${PAIRS} LEFT JOIN users u ON u.age > 99 WHERE o.id = 1`, '1 null'],
  ['SELECT a.id, b.id FROM orders a JOIN orders b ON a.amount = b.amount AND a.id < b.id', '1 6, 2 4'],
  ['SELECT a.id, b.id FROM orders a JOIN orders b WITHIN 1500 MILLISECONDS ON a.user_id = b.user_id AND a.id <> b.id', '1 3, 3 1'],
  ['SELECT a.id, b.id FROM orders a JOIN orders b WITHIN (0 SECONDS, 5 SECONDS) ON a.id <> b.id WHERE a.id = 5', '5 4'],
  ['SELECT b.id FROM orders a JOIN (SELECT id FROM orders) b WITHIN (2 SECONDS, 0 SECONDS) ON true WHERE a.id = 5', '2, 3, 5'],
  ["SELECT o.id, v.id FROM orders o JOIN users u ON o.user_id = u.id JOIN users v ON v.city = u.city WHERE u.id = 'bob'", '2 bob, 2 cat'],
  ['SELECT ROWKEY FROM orders o FULL JOIN users u ON o.user_id = u.id WHERE o.id IS NULL OR u.id IS NULL', 'null, eve, cat'],
  ['SELECT COUNT(*) FROM (SELECT 0e0 AS x FROM users LIMIT 1) a JOIN (SELECT -0e0 AS x FROM users LIMIT 1) b ON a.x = b.x', '1'],
];

const SUBQUERIES: Cases = [
  ['SELECT MAX(n) FROM (SELECT COUNT(*) AS n FROM orders GROUP BY user_id)', '3'],
  ['SELECT id FROM (SELECT id FROM orders LIMIT 3) WHERE id > 2', '3'],
  ['SELECT * FROM (SELECT id, id + 1 AS more FROM orders) s WHERE s.more < 5 AND id > 2', '3 4'],
  ['WITH a AS (SELECT id FROM orders WHERE id < 3), b AS (SELECT id + 1 AS id FROM a) SELECT * FROM a JOIN b ON a.id = b.id', '2 2'],
  ['WITH orders AS (SELECT id FROM orders LIMIT 1) SELECT * FROM orders', '1'],
  ["SELECT id FROM orders WHERE user_id IN (SELECT id FROM users WHERE city = 'Oslo')", '2'],
  ['SELECT id FROM orders WHERE amount NOT IN (SELECT age FROM users)', ''],
  ['SELECT id FROM users WHERE age IN (SELECT id * 2.5 FROM orders)', 'ann'],
  ['SELECT id FROM orders WHERE amount = (SELECT MAX(amount) FROM orders WHERE amount < (SELECT MAX(age) FROM users))', '3'],
  ['SELECT (SELECT id FROM users WHERE age > 99), EXISTS (SELECT * FROM users), EXISTS (SELECT 1 WHERE false)', 'null true false'],
  ['SELECT (SELECT 1) IN (SELECT id FROM orders)', 'true'],
  ['SELECT user_id, COUNT(*) AS n FROM orders GROUP BY 1 HAVING n IN (SELECT 3)', 'ann 3'],
  ['SELECT amount IN (SELECT age FROM users) AS known, COUNT(*) FROM orders GROUP BY known', 'true 4, null 2'],
  ['SELECT TRANSFORM(ARRAY[1], x => x + (SELECT COUNT(*) FROM users))', '[4]'],
  ['SELECT EXPLODE((SELECT COLLECT_SET(city) FROM users))', 'Lima, Oslo'],
];

const over = (calls: string) => `SELECT ${calls} FROM orders ORDER BY id`;
const OVER: Cases = [
  [over('ROW_NUMBER() OVER (PARTITION BY user_id ORDER BY id DESC)'), '3, 1, 2, 1, 1, 1'],
  [over('RANK() OVER (ORDER BY amount), DENSE_RANK() OVER (ORDER BY amount)'), '1 1, 4 3, 3 2, 4 3, 6 4, 1 1'],
  [
    over('LAG(amount) OVER (ORDER BY id), LEAD(amount, 2, 0.5) OVER (ORDER BY id)'),
    'null 20.0, 10 30.0, 30 null, 20 10.0, 30 0.5, null 0.5',
  ],
  [over('SUM(amount) OVER (ORDER BY amount), COUNT(*) OVER (PARTITION BY user_id)'), '20 3, 100 1, 40 3, 100 1, 100 1, 20 3'],
  [over('COUNT(DISTINCT user_id) OVER (ORDER BY id)'), '1, 2, 2, 2, 3, 3'],
  ['SELECT id FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY user_id ORDER BY ROWTIME DESC) = 1 ORDER BY 1', '2, 4, 5, 6'],
  ['SELECT id, RANK() OVER (ORDER BY amount) AS amount FROM orders QUALIFY amount <= 1', '1 1, 6 1'],
  ['SELECT COUNT(*) AS n, SUM(COUNT(*)) OVER (), RANK() OVER (ORDER BY n DESC) FROM orders GROUP BY amount LIMIT 3', '2 6 1, 2 6 1, 1 6 3'],
  ['SELECT * FROM (SELECT id, ROW_NUMBER() OVER (ORDER BY id) AS n FROM orders) WHERE id = 3', '3 3'],
  ['SELECT EXPLODE(tags), COUNT(*) OVER () FROM orders WHERE id = 1', 'a 1, b 1'],
];

test.each<Cases[number]>([
  ['SELECT id FROM orders WHERE NOT (amount > 10)', '1, 5, 6'],
  ['SELECT id FROM orders ORDER BY amount DESC', '2, 4, 3, 1, 6, 5'],
  ['SELECT user_id, COUNT(*), SUM(amount) FROM orders GROUP BY user_id', 'ann 3 40, bob 1 30, null 1 30, eve 1 0'],
  ['SELECT COUNT(*), MAX(amount), SUM(amount) FROM orders WHERE id > 9', '0 null 0'],
  ['SELECT COUNT(*) FROM (SELECT SQRT(-1) AS x FROM users) a JOIN (SELECT SQRT(-1) AS x FROM users) b ON a.x = b.x', '0'],
  ['SELECT id FROM orders WHERE amount NOT IN (SELECT age FROM users)', '3, 5'],
  ['SELECT amount IN (SELECT age FROM users) AS known, COUNT(*) FROM orders GROUP BY known', 'true 4, false 2'],
])("by ksqlDB's rules: %s", async (sql, expected) => {
  const { rows, failedRows } = await ksqldb.query(sql);
  expect([textOf(rows), failedRows]).toEqual([expected, 0]);
});

describe.each(Object.entries({ ROWS, ORDER, GROUPS, WINDOWS, JOINS, SUBQUERIES, OVER }))('%s', (_, cases) => {
  test.each(cases)('%s', async (sql, expected) => {
    const { rows, failedRows } = await world.query(sql);
    expect([textOf(rows), failedRows]).toEqual([expected, 0]);
  });
});

test.each([
  ['SELECT * FROM users WHERE age > 1', 'ID* CITY AGE'],
  ['SELECT id AS other, city AS id FROM users', 'OTHER ID'],
  ['SELECT id FROM users GROUP BY id', 'ID'],
  ['SELECT *, 1, STRUCT(id := 1)->id FROM orders', 'ID USER_ID AMOUNT TAGS KSQL_COL_0 ID_1'],
  ['SELECT u.*, o.id, amount, o.ROWTIME FROM orders o JOIN users u ON o.user_id = u.id', 'U_ID U_CITY U_AGE O_ID AMOUNT O_ROWTIME'],
  ['SELECT * FROM users a JOIN (SELECT id FROM users) ON UCASE(a.id) = LCASE(SUBQUERY_1.id)', 'ROWKEY A_ID A_CITY A_AGE SUBQUERY_1_ID'],
])('%s has the columns %s', async (sql, expected) => {
  const { columns } = await world.plan(sql);
  expect(columns.map(({ name, isKey }) => name + (isKey ? '*' : '')).join(' ')).toBe(expected);
});

test("by ksqlDB's rules, a row on which expressions fail counts once, and continues with nulls", async () => {
  const { rows, failedRows, firstFailure } = await ksqldb.query('SELECT amount + 1, amount * 2 FROM orders WHERE id > 3');
  expect([textOf(rows), failedRows, firstFailure]).toEqual(['31 60, null null, 11 20', 1, '+ got a null.']);
});

test.each([
  ['SELECT (SELECT id FROM users)', 'gave several rows'],
  ['SELECT SUM(CAST(amount AS DECIMAL(2, 0))) FROM orders', 'An aggregate failed'],
])('%s stops', async (sql, message) => {
  await expect(ksqldb.query(sql)).rejects.toMatchObject({ code: 'QUERY_FAILED', message: expect.stringContaining(message) });
});

test('one plan can run twice concurrently', async () => {
  const plan = await world.plan('SELECT DISTINCT COUNT(*) FROM orders WHERE id > (SELECT 1) GROUP BY user_id');
  const run = async () => textOf((await collected(plan.run(world, world.memory(), world.context.signal))).flat());
  expect(await Promise.all([run(), run()])).toEqual(['1, 2', '1, 2']);
});
