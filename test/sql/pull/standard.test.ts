/** The rows in these tables are those that PostgreSQL 18 gives. */
import { describe, expect, test } from 'vitest';
import { SHOP, textOf, World } from './world.ts';

const world = await World.of(`${SHOP} SET 'flotilla.sql.dialect' = 'postgresql';`);

type Cases = [sql: string, rows: string][];

const SETS: Cases = [
  ['SELECT user_id FROM orders UNION SELECT id FROM users ORDER BY 1 DESC LIMIT 3', 'null, eve, cat'],
  ["SELECT NULL AS a, '7' AS b UNION ALL SELECT id, age FROM users ORDER BY b", 'null 7, ann 10, bob 30, cat null'],
  ['SELECT amount FROM orders INTERSECT SELECT age FROM users ORDER BY 1', '10, 30, null'],
  ['SELECT amount FROM orders INTERSECT ALL VALUES (10), (10), (10), (30) ORDER BY 1', '10, 10, 30'],
  ["SELECT user_id FROM orders EXCEPT SELECT 'bob' EXCEPT SELECT NULL ORDER BY 1", 'ann, eve'],
  ['SELECT amount FROM orders EXCEPT ALL SELECT age FROM users ORDER BY 1', '10, 20, 30'],
  ['SELECT 1 UNION SELECT 2 INTERSECT SELECT 3 UNION ALL SELECT 1', '1, 1'],
  ['((SELECT id FROM orders ORDER BY id DESC LIMIT 2) UNION (SELECT 1)) ORDER BY id', '1, 5, 6'],
  ['SELECT COUNT(*) FROM ((SELECT user_id, amount FROM orders) UNION (SELECT id, age FROM users)) t WHERE amount > 10', '3'],
  ['SELECT 2 IN ((SELECT 1) UNION (SELECT 2)), ((SELECT 1) EXCEPT (SELECT 2)), ((SELECT 1) + 2)', 'true 1 3'],
  ["WITH t (a) AS (VALUES (1, 'x'), (2, NULL)) SELECT b, column2 FROM t u (b) ORDER BY 1", '1 x, 2 null'],
];

const JOINS: Cases = [
  [
    'SELECT o.id, v.id FROM orders o, users v, users u WHERE o.user_id = u.id AND u.city = v.city AND o.id < 3 ORDER BY 1, 2',
    '1 ann, 2 bob, 2 cat',
  ],
  ['SELECT COUNT(*) FROM orders CROSS JOIN users', '18'],
  ['SELECT o.id FROM orders o, users u WHERE (user_id = u.id AND age = 30) OR (u.id = user_id AND amount = 20) ORDER BY id', '2, 3'],
  ['SELECT COUNT(*) FROM users a, orders o RIGHT JOIN users u ON u.id = o.user_id', '15'],
  [
    "SELECT * FROM (VALUES (1, 'ann'), (2, 'eve')) t (n, id) FULL JOIN users USING (id) ORDER BY id",
    'ann 1 Lima 10, bob null Oslo 30, cat null Oslo null, eve 2 null null',
  ],
  ["SELECT id, t.id FROM (VALUES ('ann')) t (id) NATURAL RIGHT JOIN users ORDER BY 1", 'ann ann, bob null, cat null'],
  ["SELECT * FROM users a JOIN users b USING (id, age) JOIN (SELECT 'ann' AS id) c ON c.id = a.id", 'ann 10 Lima Lima ann'],
  [
    'SELECT u.id, n FROM users u LEFT JOIN (orders o JOIN (SELECT 2 AS n) t ON n = o.id) ON user_id = u.id ORDER BY 1',
    'ann null, bob 2, cat null',
  ],
  ['SELECT id, tag, n FROM orders, UNNEST(tags) WITH ORDINALITY t (tag, n) WHERE id > 1 ORDER BY 1, 3', '2 b 1, 5 c 1, 5 b 2'],
  ["SELECT id, tag FROM orders LEFT JOIN UNNEST(tags) tag ON tag <> 'b' WHERE id < 4 ORDER BY 1", '1 a, 2 null, 3 null'],
  [
    'SELECT o.id, u.id FROM orders o, users u, UNNEST(tags) t WHERE t = SUBSTRING(u.id, 1, 1) ORDER BY 1, 2',
    '1 ann, 1 bob, 2 bob, 5 bob, 5 cat',
  ],
  ["SELECT * FROM UNNEST(ARRAY[1, 2], ARRAY['a']) t (n, s)", '1 a, 2 null'],
  [
    'SELECT u.id, t.id FROM users u LEFT JOIN LATERAL (SELECT id FROM orders WHERE user_id = u.id ORDER BY id DESC LIMIT 2) t ON true ORDER BY 1, 2',
    'ann 3, ann 6, bob 2, cat null',
  ],
  ['SELECT b FROM users, LATERAL (SELECT age + 1 AS a) x, LATERAL (SELECT a * 2 AS b WHERE a > 20) y', '62'],
];

const SUBQUERIES: Cases = [
  ['SELECT id FROM users u WHERE NOT EXISTS (SELECT NULL FROM orders WHERE user_id = u.id AND amount > age) ORDER BY 1', 'bob, cat'],
  [
    'SELECT (SELECT COUNT(*) FROM orders WHERE user_id = u.id), (SELECT SUM(amount) + age FROM orders WHERE user_id = u.id) FROM users u ORDER BY id',
    '3 50, 1 60, 0 null',
  ],
  [
    'SELECT (SELECT COUNT(*) FROM orders WHERE user_id = u.id GROUP BY amount ORDER BY 1 DESC LIMIT 1) FROM users u ORDER BY id',
    '2, 1, null',
  ],
  ['SELECT (SELECT SUM(amount) FROM orders WHERE id <= o.id) FROM orders o ORDER BY id', '10, 40, 60, 90, 90, 100'],
  ["SELECT CASE WHEN id <> 'ann' THEN (SELECT amount FROM orders WHERE user_id = u.id) END FROM users u ORDER BY id", 'null, 30, null'],
  [
    'SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM orders o WHERE EXISTS (SELECT 1 FROM users WHERE id = o.user_id AND city = u.city AND id <> u.id))',
    'cat',
  ],
  ['SELECT (SELECT COUNT(*) FROM orders a, orders b WHERE a.user_id = u.id AND b.amount = u.age) FROM users u ORDER BY id', '6, 2, 0'],
  [
    'SELECT (SELECT MIN(id) FROM users JOIN UNNEST(tags) t ON t = SUBSTRING(id, 1, 1)) FROM orders ORDER BY id',
    'ann, bob, null, null, bob, null',
  ],
  ['SELECT (SELECT COUNT(o.id) FROM users v LEFT JOIN orders o ON user_id = v.id AND amount = u.age) FROM users u ORDER BY id', '2, 1, 0'],
  ['SELECT (SELECT COUNT(*) FROM users v FULL JOIN orders o ON user_id = v.id AND amount = u.age) FROM users u ORDER BY id', '8, 8, 9'],
  [
    'SELECT ARRAY(SELECT amount FROM orders WHERE user_id = u.id UNION SELECT 5 ORDER BY 1) FROM users u ORDER BY id',
    '[5 10 20], [5 30], [5]',
  ],
  ['SELECT user_id FROM orders o GROUP BY 1 HAVING SUM(amount) > (SELECT age FROM users WHERE id = o.user_id)', 'ann'],
  ['SELECT SUM((SELECT age FROM users WHERE id = user_id)) OVER (ORDER BY id) FROM orders ORDER BY id', '10, 40, 50, 50, 50, 60'],
  ['SELECT o.id FROM users u LEFT JOIN orders o ON o.id = (SELECT MAX(id) FROM orders WHERE user_id = u.id) ORDER BY u.id', '6, 2, null'],
  ['SELECT COUNT(*) FROM orders o LEFT JOIN users u ON o.id > (SELECT MAX(id) - 1 FROM orders WHERE user_id = u.id)', '7'],
  [
    'SELECT amount NOT IN (SELECT age FROM users), amount IN (SELECT 1 WHERE false) FROM orders WHERE id IN (1, 3, 5) ORDER BY id',
    'false false, null false, null false',
  ],
  [
    "SELECT (user_id, amount) IN (VALUES ('ann', 10), (NULL, 20), ('eve', 1)) FROM orders ORDER BY id",
    'true, false, null, false, null, true',
  ],
  [
    'SELECT amount > ALL (VALUES (10), (20)), amount > ANY (SELECT age FROM users) FROM orders WHERE id IN (1, 2, 5) ORDER BY id',
    'false null, true true, null null',
  ],
  ['SELECT age = ALL (SELECT amount FROM orders WHERE user_id = u.id) FROM users u ORDER BY id', 'false, true, true'],
  ['WITH t AS (SELECT RANDOM() AS r FROM orders) SELECT COUNT(*) FROM t a JOIN t b USING (r)', '6'],
];

const GROUPS: Cases = [
  [
    'SELECT city, age, COUNT(age), GROUPING(city, age) FROM users GROUP BY ROLLUP (city, age) ORDER BY 4, 1, 2',
    'Lima 10 1 0, Oslo 30 1 0, Oslo null 0 0, Lima null 1 1, Oslo null 1 1, null null 2 3',
  ],
  ['SELECT COUNT(*) FROM (SELECT 1 FROM orders GROUP BY CUBE (user_id, (amount, id)), user_id) t', '20'],
  ['SELECT city, COUNT(*) FROM users WHERE age > 99 GROUP BY GROUPING SETS (city, (), ())', 'null 0, null 0'],
  ['SELECT DISTINCT ON (user_id) id FROM orders ORDER BY user_id DESC, amount, id DESC', '4, 5, 2, 6'],
  ['SELECT user_id, COUNT(*) FROM orders GROUP BY 1, user_id ORDER BY count DESC, 1 OFFSET 1 ROW FETCH FIRST 2 ROWS ONLY', 'bob 1, eve 1'],
  ['SELECT id, id, city FROM (SELECT o.*, city FROM orders o JOIN users u ON u.id = user_id) t WHERE t.amount = 20', '3 3 Lima'],
];

const OVER: Cases = [
  [
    'SELECT NTILE(4) OVER w, NTILE(9) OVER w, NTH_VALUE(id, 3) OVER w FROM orders WINDOW w AS (ORDER BY id) ORDER BY id',
    '1 1 null, 1 2 null, 2 3 3, 2 4 3, 3 5 3, 4 6 3',
  ],
  [
    'SELECT PERCENT_RANK() OVER w, CUME_DIST() OVER w FROM orders WHERE id > 1 WINDOW w AS (ORDER BY amount DESC) ORDER BY id',
    '0.25 0.6, 0.75 0.8, 0.25 0.6, 0 0.2, 1 1',
  ],
  [
    'SELECT LAST_VALUE(id) OVER (w ORDER BY id ROWS BETWEEN 1 FOLLOWING AND 5 FOLLOWING) FROM orders WINDOW w AS (PARTITION BY user_id) ORDER BY id',
    '6, null, 6, null, null, null',
  ],
  ['SELECT FIRST_VALUE(id) OVER (ORDER BY id ROWS 2 PRECEDING EXCLUDE CURRENT ROW) FROM orders ORDER BY id', 'null, 1, 1, 2, 3, 4'],
  ['SELECT SUM(id) OVER (ORDER BY amount DESC RANGE BETWEEN 10 PRECEDING AND 9 FOLLOWING) FROM orders ORDER BY id', '10, 6, 9, 6, 5, 10'],
  ['SELECT SUM(id) OVER (ORDER BY amount GROUPS 1 PRECEDING EXCLUDE TIES) FROM orders ORDER BY id', '1, 5, 10, 7, 11, 6'],
  [
    'SELECT SUM(s * n) FROM (SELECT n, SUM(n * n % 17) OVER (ORDER BY n ROWS BETWEEN 90 PRECEDING AND 9 FOLLOWING) s FROM GENERATE_SERIES(1, 200) n) t',
    '15057617',
  ],
];

describe.each(Object.entries({ SETS, JOINS, SUBQUERIES, GROUPS, OVER }))('%s', (_, cases) => {
  test.each(cases)('%s', async (sql, expected) => {
    const { rows, firstFailure } = await world.query(sql);
    expect([textOf(rows), firstFailure]).toEqual([expected, undefined]);
  });
});

test.each([
  ['SELECT (SELECT id FROM orders WHERE user_id = u.id) FROM users u', 'gave several rows'],
  ['SELECT COUNT(*) OVER (ORDER BY id RANGE -1 PRECEDING) FROM orders', 'offset of RANGE'],
])('%s fails', async (sql, message) => {
  await expect(world.query(sql)).rejects.toMatchObject({ code: 'QUERY_FAILED', message: expect.stringContaining(message) });
});

test('guessed times still sort as times beside a literal of UNION', async () => {
  world.logs.set('visits', [[]]);
  world.put('visits', { value: { at: '2024-03-01T08:00:00+05:00' } });
  const sql = "SELECT n FROM (SELECT 1 AS n, at FROM visits UNION ALL SELECT 2, '2024-03-01 06:00Z') t ORDER BY at";
  expect(textOf(await world.rows(sql))).toBe('1, 2');
});
