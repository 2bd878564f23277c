import { expect, test } from 'vitest';
import type { SqlError } from '../../../src/sql/errors.ts';
import { MAX_SELECTS } from '../../../src/sql/relational/planner.ts';
import { upTo } from '../../seeds.ts';
import { KSQLDB, SHOP, World } from './world.ts';

const world = await World.of(KSQLDB + SHOP);

// The marks show the place.
test.each([
  ['SELECT id, «id» FROM orders', 'Two columns are named ID'],
  ['SELECT «amont» FROM orders', 'Did you mean AMOUNT?'],
  ['SELECT * FROM «order_s»', 'There is no stream, table or topic'],
  ['SELECT «*»', 'Add FROM'],
  ['SELECT «NULL» FROM orders', 'has no type'],
  ['SELECT id FROM orders PARTITION BY «id»', 'Leave it out'],
  ['SELECT * FROM («SELECT * FROM orders EMIT CHANGES»)', 'cannot hold a query with EMIT'],
  ['SELECT * FROM orders JOIN «orders» ON true', 'Two sources are named ORDERS'],
  ['SELECT «id» FROM orders JOIN users ON true', 'Several sources have a column ID'],
  ['SELECT 1 FROM orders o JOIN users u ON «o.id = u.id»', 'cannot be compared'],
  ['SELECT 1 FROM orders o JOIN users u ON «v.id» = u.id JOIN users v ON true', 'no source V'],
  ['SELECT id + 1 AS next FROM orders WHERE «next» > 1', 'Repeat its expression here'],
  ['SELECT 1 FROM orders «JOIN (SELECT COUNT(*) FROM users) WITHIN 1 HOUR ON true»', 'WITHIN needs rows with a time'],
  ['SELECT «id», COUNT(*) FROM orders', 'no single value in a group'],
  ['SELECT user_id FROM orders GROUP BY user_id ORDER BY «id»', 'no single value in a group'],
  ['SELECT id FROM orders GROUP BY «2»', 'there is no column 2'],
  ['SELECT id FROM orders ORDER BY «0»', 'there is no column 0'],
  ['SELECT «COUNT(*)» FROM orders GROUP BY 1', 'cannot be used here'],
  ['SELECT id FROM orders WHERE «COUNT(*)» > 1', 'cannot be used here'],
  ['SELECT MAX(«COUNT(*)») FROM orders', 'cannot hold another one'],
  ['SELECT id FROM orders «WINDOW SESSION (1 HOUR)»', 'WINDOW needs GROUP BY or an aggregate'],
  ['SELECT COUNT(*) FROM orders «WINDOW HOPPING (SIZE 1 DAY, ADVANCE BY 1 SECOND)»', 'more than 10000 windows'],
  ['SELECT COUNT(*) FROM (SELECT DISTINCT id FROM orders) «WINDOW SESSION (1 HOUR)»', 'WINDOW needs rows with a time'],
  ['SELECT tags FROM orders ORDER BY «1»', 'have no order'],
  ['SELECT DISTINCT user_id FROM orders ORDER BY «id»', 'only what is selected'],
  ['SELECT id FROM orders ORDER BY «EXPLODE(tags)»', 'cannot call a table function'],
  ['SELECT (SELECT «MAX(amount)» FROM users) FROM orders', 'only columns of the outer query'],
  ['SELECT (SELECT «amount») FROM orders GROUP BY id', 'no single value in a group'],
  ['SELECT (SELECT «o.amount» FROM users o) FROM orders o', 'no column AMOUNT in O'],
  ['WITH t AS (SELECT «amount») SELECT (SELECT * FROM t) FROM orders', 'no column AMOUNT'],
  ['SELECT 1 FROM orders, (SELECT «amount») t', 'no column AMOUNT'],
  ['SELECT 1 FROM orders «RIGHT JOIN UNNEST(tags) t ON true»', 'needs JOIN or LEFT JOIN'],
  ['SELECT 1 FROM orders JOIN users USING («age»)', 'no column AGE'],
  ['SELECT 1 FROM «ABS(1)»', 'no table function'],
  ['SELECT 1 FROM (VALUES (1)) t (a, «b»)', 'has only 1'],
  ['SELECT 1 UNION «SELECT 1, 2»', 'the same number of columns'],
  ['SELECT id FROM orders UNION «SELECT id FROM users»', 'does not convert'],
  ['SELECT «(1, 2) < ANY (SELECT 1, 2)»', 'only by IN and NOT IN'],
  ['SELECT GROUPING(«amount») FROM orders GROUP BY ROLLUP (id)', 'this is none'],
  ['SELECT 1 FROM orders GROUP BY CUBE (id, id, id, id, id, id, id, id, «id»)', 'at most 256 grouping sets'],
  ['SELECT RANK() OVER «w» FROM orders', 'There is no window W'],
  ['SELECT «NTILE(0) OVER ()» FROM orders', '1 or more'],
  ['SELECT SUM(id) OVER (RANGE «1» PRECEDING) FROM orders', 'exactly one expression'],
  ['SELECT SUM(id) OVER (ROWS «id» PRECEDING) FROM orders', 'as a literal'],
  ['SELECT 1 IN («SELECT * FROM users»)', 'must select one column, and it selects 3'],
  ['SELECT «1 IN (SELECT id FROM users)»', 'cannot be compared'],
  ['SELECT «ROW_NUMBER()» FROM orders', 'needs OVER'],
  ['SELECT «ROWNUMBER() OVER ()» FROM orders', 'Did you mean ROW_NUMBER?'],
  ['SELECT «ABS(id) OVER ()» FROM orders', 'ABS is none of them'],
  ['SELECT RANK(«id») OVER () FROM orders', 'takes no arguments'],
  ['SELECT «LAG(DISTINCT id) OVER ()» FROM orders', 'DISTINCT is for aggregate functions'],
  ['SELECT «LAG() OVER ()» FROM orders', 'takes a value'],
  ['SELECT LAG(id, «-1») OVER () FROM orders', 'a whole number of 0 or more'],
  ["SELECT LAG(id, 1, «'x'») OVER () FROM orders", 'does not convert'],
  ['SELECT SUM(«RANK() OVER ()») OVER () FROM orders', 'OVER cannot be used here'],
  ['SELECT id FROM orders WHERE «RANK() OVER ()» = 1', 'OVER cannot be used here'],
  ['SELECT «RANK() OVER ()» AS r FROM orders GROUP BY id HAVING r = 1', 'OVER cannot be used here'],
  ['SELECT «EXPLODE(tags)» AS t FROM orders QUALIFY RANK() OVER () = LEN(t)', 'cannot be used here'],
  ['SELECT id FROM orders QUALIFY «id = 1»', 'QUALIFY needs a function with OVER'],
])('%s', async (marked, message) => {
  const sql = marked.replace(/[«»]/g, '');
  const error = (await world.plan(sql).catch((thrown) => thrown)) as SqlError;
  expect(error).toMatchObject({ code: 'INVALID_SQL', message: expect.stringContaining(message) });
  expect(error.place).toEqual({ start: marked.indexOf('«'), end: marked.indexOf('»') - 1 });
});

test('the caller must be allowed to read each source, also that of a subquery', async () => {
  const guarded = await World.of(SHOP);
  guarded.denied.add('read users');
  for (const sql of [
    'SELECT id FROM orders ORDER BY (SELECT MAX(age) FROM users)',
    'SELECT id FROM orders EXCEPT SELECT age FROM users',
    'SELECT 1 FROM orders a, orders b JOIN users ON true',
    'SELECT 1 FROM orders, LATERAL (SELECT 1 FROM users WHERE age = amount) t',
    'SELECT 1 FROM UNNEST(ARRAY(SELECT age FROM users))',
    'VALUES (1 > ALL (SELECT age FROM users))',
    'SELECT DISTINCT ON ((SELECT age FROM users)) 1',
    'SELECT COUNT(*) OVER w FROM orders WINDOW w AS (ORDER BY id RANGE (SELECT age FROM users) PRECEDING)',
    'SELECT 1 GROUP BY GROUPING SETS (EXISTS (SELECT 1 FROM users), ())',
  ])
    await expect(guarded.plan(sql), sql).rejects.toThrow('may not read users');
});

const chain = (first: string, next: (last: string) => string, count: number) =>
  `WITH v0 AS (${first}), ${upTo(count).map((at) => `v${at} AS (${next(`v${at - 1}`)})`)} SELECT * FROM v${count}`;
const doubled = (last: string) => `SELECT a.x AS x FROM ${last} a JOIN ${last} b ON true`;

test.each([
  [`at most ${MAX_SELECTS} SELECTs`, chain('SELECT 1 AS x', doubled, 60)],
  ['at most 100 sources', chain('SELECT id AS x FROM users', doubled, 7)],
  ['at most 100 sources', chain('SELECT 1 AS x', (last) => `SELECT x FROM ${last}, UNNEST(ARRAY[x]) a, UNNEST(ARRAY[x]) b`, 51)],
  [`at most ${MAX_SELECTS} SELECTs`, chain('SELECT 1 AS x', (last) => `SELECT x FROM (SELECT 1) s, LATERAL (${doubled(last)}) t`, 20)],
  ['too many words, values and symbols', `SELECT ARRAY[${upTo(140_000).map(() => 1)}]`],
  ['stand for more than', `SELECT ARRAY[${upTo(10_000).map(() => 1)}][1] AS x FROM users ORDER BY GREATEST(${upTo(30).map(() => 'x')})`],
  ['stand for more than', chain(`SELECT '${'x'.repeat(200_000)}' AS x`, doubled, 5)],
  ['stand for more than', `SELECT '${'x'.repeat(200_000)}' AS x FROM users ORDER BY CONCAT(${upTo(30).map(() => 'x')})`],
])('a name does not expand without bound: %s', async (message, sql) => {
  await expect(world.plan(sql)).rejects.toThrow(message);
});

test('long chains of deep queries stay within the stack', async () => {
  const deep = (last: string) => `SELECT ${'- '.repeat(150)}(SELECT x FROM ${last}) AS x`;
  expect(await world.rows(chain('SELECT 1 AS x', deep, 99))).toEqual([[1]]);
  const busy = (from: string) => `SELECT DISTINCT x FROM ${from} WHERE x > 0 GROUP BY x QUALIFY RANK() OVER () > 0 ORDER BY x LIMIT 9`;
  expect(await world.rows(chain('SELECT 1 AS x', (last) => busy(`(${busy(`(${busy(last)})`)})`), 82))).toEqual([[1]]);
});
