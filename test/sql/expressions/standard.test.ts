import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { collected, KSQLDB, textOf, World } from '../pull/world.ts';
import { table } from './run.ts';

// These four tables have the answers of PostgreSQL 18, without trailing zeros. `!` is a counted failure, where PostgreSQL has an error.
const CONDITIONS = table(String.raw`
  nb OR paid → true
  nb OR NOT paid → null
  nb AND paid → null
  nb AND NOT paid → false
  NOT nb → null
  NOT (nn > 1) → null
  NOT qty > 7 → true
  NULL = NULL → null
  nb IS NOT TRUE → true
  qty < 1 IS FALSE → true
  nb IS UNKNOWN → true
  paid > FALSE → true
  paid = 'on' → true
  qty = '7' → true
  qty IN (1, NULL) → null
  qty IN (7, NULL) → true
  qty NOT IN (1, nn) → null
  qty NOT IN (1, price) → true
  nn NOT IN (1) → null
  qty BETWEEN nn AND 3 → false
  qty + 0 BETWEEN nn AND 9 → null
  qty + 0 NOT BETWEEN nn AND 3 → true
  qty BETWEEN SYMMETRIC 9 AND 1 → true
  nn IS DISTINCT FROM NULL → false
  big > 9007199254740992 → true
  big IN (9007199254740993) → true
  'NaN'::float8 > qty → true
  (qty, name) > (7, 'A') → true
  (qty, nn) < (8, 1) → true
  (qty, nn) <= (7, 1) → null
  (qty, 1) >= (7, 1) → true
  (qty, nn) <> (8, 1) → true
  ROW(qty, nn) IN ((7, 1), (8, 1)) → null
  (qty, paid) IN ((1, TRUE), (7, TRUE)) → true
  'a' = ANY (tags) → true
  'z' <> ALL (tags) → true
  nn > ALL (ARRAY[]::int[]) → true
  qty > ALL ('{1,NULL}') → null
  qty = ANY ('{1, 7}') → true
  name ILIKE 'ann%' → true
  name LIKE '%\_%' → true
  'a\b' LIKE 'a\b' ESCAPE '' → true
  name NOT LIKE ALL (ARRAY['A%', 'B%']) → false
  name SIMILAR TO '(Ann|Bo)%' → true
  name !~* '^ann' → false
  tags @> '{a}' → true
  tags && ARRAY['z'] → false
  doc ? 'a' → true
  doc ?& '{a,z}' → false
  doc @> '{"a": [1]}' → true
  doc->'n' IS NULL → false
  doc->>'n' IS NULL → true
  doc->'a' = '[1.0, "x"]' → true
  at > '2026-01-31 21:00' → true
  at = '2026-01-31T21:30:00Z' → true
  at > due → true
  due IN ('2026-01-01') → true
  COALESCE(at, '2020-01-01') < '2026-01-31 22:00' → true
  INTERVAL '1 mon' = '720 hours' → true`);

const NUMBERS = table(`
  price + 0.2 → 0.3
  price * 3 → 0.3
  price - qty → -6.9
  qty / 2 → 3.5
  7 / 2 → 3
  -7 % 2 → -1
  100.0 * qty / 3 → 233.3333333333333333
  price / 30000 → 0.000003333333333333333333
  big / 7 → 1286742750677284.7143
  big + 1 → 9007199254740994
  qty % 0.3 → 0.1
  nn + 1 → null
  -price → -0.1
  qty + '1' → 8
  1e3 / 8 → 125
  9223372036854775808 - 1 → 9223372036854775807
  2 * 3 ^ 2 → 18
  1 + 2 << 3 | 1 → 25
  ~5 & 7 → 2
  -8 >> 1 → -4
  qty / 0 → null!
  qty::float8 / 0 → null!
  2147483647 + qty::int → null!
  big::bigint * 2000 → null!
  -(qty::int * 0 - 2147483647 - 1) → null!
  1e308::float8 * qty → null!
  CASE WHEN nb THEN price::float8 ELSE 0 END → 0
  CASE WHEN paid THEN 3 ELSE 1.5 END → 3
  COUNT(DISTINCT (nn, nb)) → 1
  CASE nn WHEN NULL THEN 1 ELSE 2.5 END → 2.5`);

const CASTS_AND_TEXTS = table(String.raw`
  CAST(qty / 2 AS INT) → 4
  (-2.5)::int → -3
  2.5::float8::int → 2
  big::int → null!
  name::boolean → null!
  paid::int → 1
  (qty / 3)::numeric(4, 2) → 2.33
  (price::float8 * 3)::numeric → 0.3
  1e15::double precision → 1e+15
  0.00001::float8 → 1e-05
  name::varchar(2) → An
  tags → {a,"b c"}
  '{1," 2",NULL}'::int[] → {1,2,NULL}
  name || qty + 1 → Ann_B8
  name || nn → null
  tags || name → {a,"b c",Ann_B}
  tags[2:] → {"b c"}
  tags[qty - 6] → a
  E'it\'s \x41\u00e9' → it's Aé
  POSITION('n' IN name) → 2
  SUBSTRING(name FROM 2 FOR 2) → nn
  TRIM(LEADING 'A' FROM name) → nn_B
  OVERLAY(name PLACING '*' FROM 2) → A*n_B
  doc->'a'->>-1 → x
  doc->'a'->1 → "x"
  doc->>'a' → [1, "x"]
  doc #>> '{a,0}' → 1
  doc->'a'->'0' → null
  doc::jsonb - 'a' → {"n": null}`);

const TIMES = table(`
  at + INTERVAL '1 month' → 2026-02-28 21:30:00+00
  at + '1 hour' → 2026-01-31 22:30:00+00
  at - due → 30 days 21:30:00
  TIMESTAMP 'epoch' + INTERVAL '1 day' → 1970-01-02 00:00:00
  '2026-01-01 10:00:00.6'::timestamp(0) → 2026-01-01 10:00:01
  NULLIF(at, '2026-01-31 21:30') → null
  GREATEST(at, '2026-01-31 22:00')::time → 22:00:00
  at = ANY (COALESCE(ARRAY[at])) → true
  due + 31 → 2026-02-01
  due - DATE '2025-01-01' → 365
  due - INTERVAL '1' DAY → 2025-12-31 00:00:00
  TIME '23:00' + qty * INTERVAL '15 min' → 00:45:00
  at::date → 2026-01-31
  at::time → 21:30:00
  TIMESTAMP '2024-02-29 1:02:03.45+05' → 2024-02-29 01:02:03.45
  TIMESTAMP WITH TIME ZONE '2024-02-29 24:00 -0530' → 2024-03-01 05:30:00+00
  at AT TIME ZONE 'Asia/Tokyo' → 2026-02-01 06:30:00
  DATE_TRUNC('day', at AT TIME ZONE 'Asia/Tokyo') AT TIME ZONE 'Asia/Tokyo' → 2026-01-31 15:00:00+00
  EXTRACT(HOUR FROM at) → 21
  CURRENT_DATE - NOW()::date → 0
  INTERVAL '1.5 months 10s' → 1 mon 15 days 00:00:10
  INTERVAL '-1 day +02:00' → -1 days +02:00:00
  INTERVAL '1-2 3 4:05:06.7 ago' → -1 years -2 mons -3 days -04:05:06.7
  INTERVAL '1h30m' → 01:30:00
  -INTERVAL 'P1Y2WT3M' → -1 years -14 days -00:03:00
  (name || ' days')::interval → null!`);

const world = new World();

beforeAll(async () => {
  await world.run(`
    CREATE STREAM declared (qty INT, name STRING, paid BOOLEAN, nn INT, ns STRING) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');`);
  const value = `{"qty": 7, "price": 0.1, "big": 9007199254740993, "name": "Ann_B", "paid": true, "tags": ["a", "b c"], "mixed": 5,
    "doc": {"a": [1, "x"], "n": null}, "at": "2026-01-31T23:30:00+02:00", "due": "2026-01-01", "size": 2, "minutes": 3}`;
  world.put('t', { value, timestamp: 86_400_000 });
  world.put('t', { value: { nb: true, nn: 1, mixed: 'x' } });
});

async function answerOf(expression: string, source = 't'): Promise<string> {
  const { rows, failedRows } = await world.query(`SELECT (${expression})::text FROM ${source} WHERE qty = 7`);
  return textOf(rows) + '!'.repeat(failedRows);
}

test.each([...CONDITIONS, ...NUMBERS, ...CASTS_AND_TEXTS, ...TIMES])('%s is %s', async (expression, expected) => {
  expect(await answerOf(expression)).toBe(expected);
});

test.each(CONDITIONS)('WHERE takes %s for %s', async (condition, expected) => {
  const { rows, failedRows } = await world.query(`SELECT 1 FROM t WHERE qty = 7 AND ((${condition}) OR FALSE)`);
  expect([rows.length, failedRows]).toEqual([Number(expected === 'true'), 0]);
});

test.each(
  table(`
    30 * 24 * 60 * 60 * 1000 → 2592000000
    qty / 0 > 1 OR paid → true!
    CASE WHEN SUBSTRING(name, price) = 'A' OR paid THEN 1 END → 1!
    size * minutes → 6
    mixed + mixed → 55
    mixed > '10' → true
    mixed + 1 → 6
    mixed = '5' AND mixed < 10 → true
    ROWTIME = DATE '1970-01-02' AND ROWTIME < at - INTERVAL 1 DAY → true
    ROWTIME + INTERVAL '1 hour' → 1970-01-02 01:00:00+00
    name + '.' → Ann_B.
    name IN (1, 'Ann_B') → true
    at <> '' AND at LIKE '%+02:00' → true
    SUBSTRING(name, LEN(name) - 1) → _B
    tags[-1] → null!
    -qty::float8 * 0 → 0
    CAST('x' AS INT) → null!
    CAST('2026-01-01T10:00+02' AS TIMESTAMP) → 2026-01-01 08:00:00
    REDUCE(ARRAY[qty], CAST(0 AS BIGINT), (sum, x) => sum + x) → 7
    STRUCT(a := ARRAY[STRUCT(b := name)])->'a'->0->>'b' → Ann_B`),
)('beyond PostgreSQL, %s is %s', async (expression, expected) => {
  expect(await answerOf(expression)).toBe(expected);
});

test.each(
  table(`
    NOT (nn > 1) → true
    2147483647 + qty → -2147483642
    CAST(2.5 AS INT) → 2
    2.5::int → 3
    ARRAY[1, 2][-1] → 2
    ns || qty → 7
    qty = '7' → true
    ns ILIKE 'a%' OR paid → true
    CASE WHEN paid THEN qty ELSE 1e0 END → 7
    CAST('2026-01-01 10:00' AS TIMESTAMP) + qty * INTERVAL '1 day' → 2026-01-08 10:00:00+00`),
)("by ksqlDB's rules, %s is %s", async (expression, expected) => {
  await world.run(KSQLDB);
  onTestFinished(async () => void (await world.run("UNSET 'flotilla.sql.dialect';")));
  expect(await answerOf(expression, 'declared')).toBe(expected);
});

test.each(
  table(String.raw`
    qty = 'seven' → 'seven' is not a valid NUMERIC
    DATE '2023-02-29' → is not a valid DATE
    INTERVAL '1 day 2 days' → is not a valid INTERVAL
    INTERVAL '1.5' DAY → into one string
    at > 'today' → use NOW() or CURRENT_DATE
    at = '2026/01/31' → is not a valid TIMESTAMP
    at + 1 → There is no TIMESTAMP + INTEGER
    qty::timestamp → TO_TIMESTAMP takes seconds
    qty::real → Use FLOAT8
    qty = ANY (qty) → need an array
    qty = ANY ('{1,,2}') → is not a valid ARRAY
    (qty, 1) = (1, 2, 3) → a row of 2 values
    (qty, 1) IS NULL → A row can only be compared
    name & 1 → takes whole numbers
    name COLLATE "de_DE" → There is no collation
    E'\xc3' → is no character`),
)('refuses %s', async (expression, expected) => {
  await expect(answerOf(expression)).rejects.toThrow(expected);
});

test("a query has PostgreSQL's dialect whatever it reads, unless its session names ksqlDB's", async () => {
  const own = new World();
  const dialectOf = async (sql: string) => (await own.plan(sql)).dialect;
  await own.run("CREATE STREAM declared (n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');");
  own.put('t', { value: { n: 1 } });
  await own.run(`
    SET 'flotilla.sql.dialect' = 'ksqldb';
    CREATE STREAM chosen AS SELECT n FROM t;
    UNSET 'flotilla.sql.dialect';
    CREATE OR REPLACE STREAM chosen AS SELECT n FROM t WHERE n > 0;`);
  expect(own.context.catalog.creatorOf('CHOSEN')?.plan.dialect).toBe('ksqldb');
  const queries = ['SELECT 1', ...['t', 'declared', 'chosen'].map((name) => `SELECT n FROM ${name}`)];
  for (const sql of queries) expect(await dialectOf(sql), sql).toBe('postgresql');
  await own.run("SET 'flotilla.sql.dialect' = 'ksqlDB';");
  for (const sql of queries) expect(await dialectOf(sql), sql).toBe('ksqldb');
});

test('a filter that estimates a quotient or a time finds the rows that the exact value does', async () => {
  const own = await World.of("CREATE STREAM declared (n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');");
  own.put('t', { value: { a: 0.3, b: 0.1, at: '2024-03-01T10:00:00.5Z' } });
  const sides = table(`a / b → 3\n at → '2024-03-01 10:00:00.5'`);
  const conditions = ['<', '=', '>='].flatMap((operator) => sides.map((each) => each.join(operator)));
  // The plans come first, so that the sample has no wrong time.
  const plans = await Promise.all(
    conditions.flatMap((each) => [each, `(${each}) IS TRUE`]).map((each) => own.plan(`SELECT a FROM t WHERE ${each}`)),
  );
  const times = ['03-01 11:00:00', '03-01T10:00:00Z', '03-01T11:00:00+02:00', '02-29T10:00:00Z', '02-30T10:00:00Z', '01-31T23:59:59Z'];
  own.put('t', ...times.map((time, a) => ({ value: { a, b: [1, 0.3333333333333333, 0, null, -1, 1][a], at: `2024-${time}` } })));
  const runs = plans.map((plan) => plan.run(own, own.memory(), own.context.signal));
  const answers = await Promise.all(runs.map(async (run) => [textOf((await collected(run)).flat()), run.failedRows]));
  for (const [at, condition] of conditions.entries()) expect(answers[2 * at], condition).toEqual(answers[2 * at + 1]);
  expect(answers.at(-1)).toEqual(['0.3, 0', 1]);
});

test('guessed times of one millisecond stay apart', async () => {
  const own = await World.of("CREATE STREAM declared (n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');");
  const times = ['10:00:00.123457Z', '11:00:00.123456+01:00', '10:00:00.123456001Z', '10:00:00.123Z', '10:00:00.123456000Z'];
  own.put('t', ...times.map((time, n) => ({ value: { n, at: `2026-01-01T${time}` } })));
  for (const [sql, expected] of table(`
    SELECT n FROM t ORDER BY at, n → 3, 1, 4, 2, 0
    SELECT COUNT(DISTINCT at), MIN(at) AS end FROM t → 4 2026-01-01T10:00:00.123Z
    SELECT n FROM t WHERE at > '2026-01-01 10:00:00.123456' → 0, 2
    SELECT n FROM t WHERE at = TIMESTAMPTZ '2026-01-01 10:00:00.123456Z' → 1, 4
    SELECT n FROM t WHERE at = (SELECT MAX(at) FROM t) → 0
    SELECT n FROM t WHERE at IN (SELECT at FROM t WHERE n = 1) → 1, 4
    SELECT n FROM t WHERE at >= ALL (SELECT at FROM t) → 0
    SELECT COUNT(*), MIN(at) FROM t a FULL JOIN t b USING (at) → 7 2026-01-01T10:00:00.123Z
    SELECT MAX(at) FROM (SELECT at FROM t UNION ALL SELECT '2026-01-01 10:30') → 2026-01-01 10:30`))
    expect.soft(textOf(await own.rows(sql)), sql).toBe(expected);
});

test('a bound on ROWTIME that is a time limits the scan', async () => {
  await world.query("SELECT qty FROM t WHERE ROWTIME >= DATE '1970-01-02' - INTERVAL '1 second' AND paid");
  expect(world.calls.at(-1)).toMatchObject(['records', 't', { fromTime: 86_399_000 }]);
});
