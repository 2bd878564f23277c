/** Small rules on which ksqlDB's scripts depend. `stored/` shows that earlier plans do not follow them. */
import { expect, test } from 'vitest';
import { json, outcome, results, SHOP } from './run.ts';

test.for([
  ['JSON_RECORDS(customer)', '{"city": "Oslo", "tags": ["a"]}', { city: 'Oslo', tags: '["a"]' }],
  ["PARSE_DATE(customer, 'yyyy-MM-dd')", '1970-01-03T10:00:00Z', 2],
  ["PARSE_DATE(customer, 'yyyy-MM-dd')", '1970-01-031', null],
  ["EXTRACTJSONFIELD(customer, '$.a')", '{"a": "}"}} and more', '}'],
  ["EXTRACTJSONFIELD(customer, '$')", '12abc', null],
  ['CAST(customer AS TIMESTAMP)', '1970-01-01T24', 86_400_000],
  ['CAST(customer AS TIMESTAMP)', '1970-01-01T24:01', null],
  ["ROWTIME < '1970-01-01T24'", '', true],
  ["REDUCE(JSON_RECORDS(customer), '', (s, k, v) => s + k)", '{"c": 1, "a": 1, "d": 1}', 'dac'],
] as const)('%s of %s', async ([expression, customer, value]) => {
  const rows = await results(`${SHOP} CREATE STREAM out AS SELECT id, ${expression} AS v FROM orders;`, [['orders', 1, { customer }]]);
  expect(rows).toEqual([[1, { V: value }]]);
});

test("INSERT ignores a struct's fields that the column lacks", async () => {
  const script = `CREATE STREAM s (p STRUCT<x INT>) ${json('s')}; CREATE STREAM out AS SELECT * FROM s;`;
  expect(await results(`${script} INSERT INTO s VALUES (STRUCT(y := 2, x := 1));`, [])).toEqual([[null, { P: { X: 1 } }]]);
});

test('a stream with only a key has rows', async () => {
  const script = `CREATE STREAM s (k INT KEY) ${json('s')}; CREATE STREAM out AS SELECT k, -k AS n FROM s; INSERT INTO s VALUES (1);`;
  expect(
    await results(script, [
      ['s', 2, {}],
      ['s', 3, null],
    ]),
  ).toEqual([
    [1, { N: -1 }],
    [2, { N: -2 }],
    [3, null],
  ]);
});

test('ROWTIME keeps its name in a key, also for the next query', async () => {
  const script = `${SHOP} CREATE STREAM timed AS SELECT * FROM payments PARTITION BY amount, ROWTIME; CREATE STREAM out AS SELECT * FROM timed;`;
  expect(await results(script, [['payments', 1, { amount: 5 }, 70]])).toEqual([
    [
      { AMOUNT: 5, ROWTIME: 70 },
      { CUSTOMER: null, ID: 1 },
    ],
  ]);
});

test('PARTITION BY NULL refuses a key format', async () => {
  const errorWith = async (properties: string) =>
    (await outcome(`${SHOP} CREATE STREAM out WITH (${properties}) AS SELECT id FROM orders PARTITION BY NULL;`)).error;
  expect(await errorWith("KEY_FORMAT = 'DELIMITED'")).toContain('removes the key');
  expect([await errorWith("KEY_FORMAT = 'NONE'"), await errorWith("FORMAT = 'JSON'")]).toEqual([undefined, undefined]);
});
