/** Streaming queries in PostgreSQL's dialect. */
import { expect, test } from 'vitest';
import { folded, type Input, outcome, results, SHOP } from './run.ts';

const TABLE = `${SHOP} SET 'flotilla.sql.dialect' = 'postgresql'; CREATE TABLE out AS`;
const table = async (select: string, ...inputs: Input[]) => folded(await results(`${TABLE} ${select};`, inputs));
const order = (customer: string | null, amount: number | null): Input => ['orders', null, { customer, amount }];
const counts = (key: string, source: string) => `(SELECT ${key} AS k, COUNT(*) AS n FROM ${source} GROUP BY 1)`;

test('null is a value in a key of several columns', async () => {
  const select = 'SELECT UPPER(customer) AS who, amount, COUNT(*) AS n FROM orders GROUP BY who, 2';
  expect(await table(select, order('a', null), order(null, null), order('A', null))).toEqual({
    '{"WHO":"A","AMOUNT":null}': { N: 2 },
    '{"WHO":null,"AMOUNT":null}': { N: 1 },
  });
});

test("a subquery has the group of null, and a table's group leaves with its last row", async () => {
  const select = `SELECT n, COUNT(*) AS shops FROM ${counts('customer', 'orders')} GROUP BY n`;
  expect(await table(select, order(null, 1), order(null, 1))).toEqual({ 2: { SHOPS: 1 } });
});

test.for([
  ['another group of null', 'customer', `${counts('customer', 'payments')} b ON a.k = b.k`],
  ['a declared table', 'customer', '(SELECT name, score AS n FROM customers) b ON a.k = b.name'],
  ['keys of another type', 'amount', `${counts('amount::NUMERIC', 'payments')} b ON a.k = b.k`],
] as const)('the group of null stays unmatched in a left join with %s', async ([, key, right]) => {
  const select = `SELECT COUNT(*) AS kept, COUNT(b.n) AS met FROM ${counts(key, 'orders')} a LEFT JOIN ${right}`;
  expect(await table(select, ['payments', null, {}], order(null, null))).toEqual({ 1: { KEPT: 1, MET: 0 } });
});

test("GROUP BY 1 stays ksqlDB's constant if the first item is an aggregate", async () => {
  expect(await table('SELECT COUNT(*) AS n, 1 AS k FROM orders GROUP BY 1', order('a', 1), order('b', 1))).toEqual({ 1: { N: 2 } });
});

test("the clock may filter a stream's rows, but not a table's, and not those of a total", async () => {
  const recent = (source: string) => `SELECT COUNT(*) AS n, NOW() AS seen FROM ${source} WHERE FROM_UNIXTIME(ROWTIME) <= NOW()`;
  const windowed = `${recent('orders WINDOW TUMBLING (SIZE 1 HOUR)')} GROUP BY customer`.replace('SELECT', 'SELECT customer,');
  expect(Object.values(await table(windowed, order('a', 1)))).toMatchObject([{ N: 1 }]);
  expect((await outcome(`${TABLE} ${recent('orders')};`)).error).toContain('tests each row once');
  expect((await outcome(`${TABLE} ${recent('customers')};`)).error).toContain('cannot depend on the present time');
});

test('equal JSON values are one key, and an interval cannot be a key', async () => {
  const select = (key: string) => `SELECT ${key} AS k, COUNT(*) AS n FROM orders GROUP BY k`;
  const rows = await table(select('customer::JSONB'), order('{"b": 1.0, "a": 2}', 1), order('{"a": 2, "b": 1}', 1));
  expect(Object.values(rows)).toEqual([{ N: 2 }]);
  expect((await outcome(`${TABLE} ${select("amount * INTERVAL '1 day'")};`)).error).toContain('EXTRACT(EPOCH');
});

test.for([
  ['KAFKA', 'customer'],
  ['KAFKA', 'amount::numeric'],
  ['JSON', 'customer'],
  ['JSON', 'amount'],
  ['JSON', "NULLIF(amount || '', '')::jsonb"],
] as const)('the group of null goes through a topic with %s keys of %s', async ([format, key]) => {
  const first = TABLE.replace('out AS', `t WITH (KEY_FORMAT = '${format}') AS SELECT ${key} AS k, COUNT(*) AS n FROM orders GROUP BY 1;`);
  const inputs: Input[] = [order(null, null), order('', 0), order('null', 1), order(null, null), ['payments', null, {}]];
  const after = async (select: string) => folded(await results(`${first} CREATE TABLE out AS ${select};`, inputs, true));
  expect(await after('SELECT * FROM t WHERE n > 1')).toEqual({ null: { N: 2 } });
  const joined = `SELECT SUM(t.n) AS n, COUNT(p.n) AS met FROM t LEFT JOIN ${counts(key, 'payments')} p ON t.k = p.k`;
  expect(await after(joined)).toEqual({ 1: { N: 4, MET: 0 } });
});

test("texts sort by their code points, and in ksqlDB's dialect by their code units", async () => {
  const inputs = [order('😀', 1), order('ｚ', 1)];
  const select = 'SELECT MAX(customer) AS c FROM orders';
  expect(await table(select, ...inputs)).toEqual({ 1: { C: '😀' } });
  expect(folded(await results(`${SHOP} CREATE TABLE out AS ${select};`, inputs))).toEqual({ 1: { C: 'ｚ' } });
  for (const key of ['customer', 'TO_JSONB(customer)']) {
    const ranked = `SELECT ROW_NUMBER() OVER (ORDER BY ${key}) AS r, customer AS c FROM orders QUALIFY r <= 1`;
    expect(await table(ranked, ...inputs)).toEqual({ 1: { C: 'ｚ' } });
  }
});

test.for([
  "COUNT(*) AS n FROM orders WHERE ROWTIME > NOW() - INTERVAL '1 hour'",
  'COUNT(*) FILTER (WHERE ROWTIME > UNIX_TIMESTAMP() - 1000) AS n FROM orders',
])('SELECT %s is refused, because its rows would never leave the total', async (select) => {
  await expect(results(`${TABLE} SELECT ${select};`, [])).rejects.toThrow('Write CREATE MATERIALIZED VIEW');
  expect(await results(`${TABLE} SELECT ${select.replace('FROM orders', '$& WINDOW TUMBLING (SIZE 1 HOUR)')};`, [])).toEqual([]);
});
