/** With default settings, a pull query gives the true value or stops. */
import { expect, test } from 'vitest';
import { KSQLDB, STOPPING, textOf, World } from './world.ts';

const declared = (columns: string, format = 'JSON', more = '') =>
  `${STOPPING} CREATE STREAM s (${columns}) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='${format}'${more});`;
const envelope = (payload: string) => `{"schema":{"type":"struct","fields":[{"field":"v","type":"double"}]},"payload":${payload}}`;

test.for([
  ['v INT', 'JSON', '{"v":19.99}', '19'],
  ['v INT', 'JSON', '{"v":3000000000}', '-1294967296'],
  ['v BIGINT', 'JSON', '{"v":18446744073709551617}', '1'],
  ['v ARRAY<INT>', 'JSON', '{"v":[1.5]}', '[1]'],
  ['v INT', 'JSON', envelope('{"v":19.99}'), '19'],
  ['v BOOLEAN', 'DELIMITED', 'maybe', 'false'],
])("%s in %s does not take %s, which only ksqlDB's rules read as %s", async ([columns, format, value, changed]) => {
  const world = await World.of(declared(columns!, format));
  world.put('s', { value: value! });
  await expect(world.rows('SELECT v FROM s')).rejects.toThrow(/^The record at offset 0 of partition 0 of s cannot be read: .*does not fit/);
  await world.run(KSQLDB);
  expect(textOf(await world.rows('SELECT v FROM s'))).toBe(changed);
});

test('whole numbers are read in any spelling, and their sums widen', async () => {
  const world = await World.of(declared('v INT, b BIGINT'));
  world.put('s', ...['2e9', '2000000000.0', '"2000000000"'].map((v) => ({ value: `{"v":${v},"b":9223372036854775807}` })));
  expect(textOf(await world.rows('SELECT SUM(v), SUM(b), STDDEV_SAMP(ROWOFFSET * 2) FROM s'))).toBe('6000000000 27670116110564327421 2');
});

test.for([
  'SELECT 10 / v FROM s',
  'SELECT v FROM s WHERE 10 / v > 0',
  'SELECT SUM(10 / v) FROM s',
  'SELECT COUNT(*) FROM s GROUP BY 10 / v',
  'SELECT v FROM s ORDER BY 10 / v LIMIT 1',
  'SELECT 1 WHERE 5 IN (SELECT 10 / v FROM s)',
  'SELECT SUM(10 / v) OVER () FROM s',
  'SELECT a.v FROM s a JOIN s b ON a.v = 10 / b.v',
])('%s stops at the record that fails, and the advice gets past it', async (query) => {
  const world = await World.of(`${declared('v INT')} INSERT INTO s VALUES (2), (0), (5);`);
  const { code, message } = await world.rows(query).catch((error) => error);
  expect([code, message]).toEqual(['QUERY_FAILED', expect.stringMatching(/zero/)]);
  expect(message).toMatch(/^The record at offset 1 of partition 0 of s |The row has the values .*\b0\b/);
  await world.run(`${/SET '.*' = '\w+'/.exec(message)};`);
  expect((await world.query(query)).failedRows).toBeGreaterThan(0);
});

test('a record that a query does not need does not stop it', async () => {
  const world = await World.of(`${declared('v INT')} INSERT INTO s VALUES (2), (0);
    CREATE TABLE t (k INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON'); INSERT INTO t VALUES (1, 0), (1, 5);`);
  world.put('s', { value: 'torn' });
  expect(await world.rows('SELECT 10 / v FROM s LIMIT 1')).toEqual([[5]]);
  expect(await world.rows('SELECT 10 / v FROM s WHERE v <> 0 AND ROWOFFSET < 2')).toEqual([[5]]);
  expect(await world.rows('SELECT k FROM t WHERE 10 / v = 2')).toEqual([[1]]);
});

test('FILTER leaves out the items for which its lambda is null', async () => {
  const world = await World.of(STOPPING);
  expect(await world.rows('SELECT FILTER(ARRAY[1, NULL, 3], x => x > 1)')).toEqual([[[3]]]);
});

test('DELETE deletes nothing if its condition fails on a row', async () => {
  const table = "CREATE TABLE t (k INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON');";
  const world = await World.of(`${STOPPING} ${table} INSERT INTO t VALUES (1, 5), (2, 0);`);
  await expect(world.run('DELETE FROM t WHERE 10 / v > 0;')).rejects.toThrow('zero');
  expect(await world.rows('SELECT COUNT(*) FROM t')).toEqual([[2]]);
});

test("a record without a valid time stops a query, unless ksqlDB's setting drops it", async () => {
  const world = await World.of(declared('at BIGINT', 'JSON', ", TIMESTAMP='at'"));
  world.put('s', { value: { at: -1 } }, { value: { at: 1 } });
  await expect(world.rows('SELECT at FROM s')).rejects.toThrow('before 1970');
  await world.run("SET 'ksql.timestamp.throw.on.invalid' = 'false';");
  expect(await world.query('SELECT at FROM s')).toMatchObject({ rows: [[1]], failedRows: 1 });
});
