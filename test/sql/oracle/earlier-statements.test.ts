/** Statements on undeclared topics that ran when all SQL followed ksqlDB. The names are those that their columns had then. */
import { expect, test } from 'vitest';
import { World } from '../pull/world.ts';

async function worldOf(): Promise<World> {
  const world = await World.of(`
    CREATE TABLE users (k BIGINT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='u', FORMAT='JSON', PARTITIONS=1);
    CREATE STREAM sink (ROWKEY STRING KEY, n BIGINT, price DOUBLE, seen STRING, mixed STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');`);
  const fields = { n: 3, price: 1.5, seen: '2024-01-02T03:04:05Z', scores: [1, 2], home: { zipCode: 'a' }, interval: 1 };
  world.logs.set('t', [[]]);
  for (const mixed of [7, 'x']) world.put('t', { key: 'k', value: { ...fields, mixed } });
  return world;
}

test.each([
  ['SELECT * FROM t', 'ROWKEY N PRICE SEEN SCORES HOME INTERVAL MIXED'],
  ['SELECT home->zipCode, `N`, price AS "net", n + 1, CAST(n AS INT) FROM t', 'ZIPCODE N net KSQL_COL_0 KSQL_COL_1'],
  ['SELECT COUNT(*), SUM(n) filter, TOPK(price, 2) FROM t', 'KSQL_COL_0 FILTER KSQL_COL_1'],
  ['SELECT a.n, b.n, a.price FROM t a JOIN t b ON a.seen = b.seen', 'A_N B_N A_PRICE'],
  ['SELECT a_n FROM (SELECT a.n FROM t a JOIN t b ON a.n = b.n)', 'A_N'],
  ['SELECT interval, interval - 1 rows FROM t lateral', 'INTERVAL ROWS'],
  ["SELECT SUBSTRING(seen, 1, 10) a, PARSE_TIMESTAMP(seen, 'yyyy-MM-dd''T''HH:mm:ssX') b FROM t WHERE seen LIKE '2024%'", 'A B'],
  ["SELECT n FROM t WHERE seen > '2024-01' AND seen <> ''", 'N'],
  ['SELECT FROM_UNIXTIME(n / 2) a, GEO_DISTANCE(price, price, n, n) b, UCASE(mixed) c FROM t', 'A B C'],
  ['SELECT REDUCE(scores, CAST(0 AS BIGINT), (sum, x) => sum + x) a, EXPLODE(GENERATE_SERIES(1, n)) b FROM t', 'A B'],
])('%s', async (sql, names) => {
  const { columns, rows, firstFailure } = await (await worldOf()).query(sql);
  expect([columns.map(({ name }) => name).join(' '), rows.length > 0, firstFailure]).toEqual([names, true, undefined]);
});

test.each([
  ['CREATE TABLE r AS SELECT n, SUM(price) FROM t GROUP BY n', 'R', 'N KSQL_COL_0'],
  ['CREATE STREAM r AS SELECT n, name FROM t JOIN users ON n = k', 'R', 'N NAME'],
  ["CREATE STREAM r WITH (VALUE_FORMAT='AVRO', TIMESTAMP='n') AS SELECT * FROM t", 'R', 'ROWKEY N PRICE SEEN SCORES HOME INTERVAL MIXED'],
  ['INSERT INTO sink SELECT ROWKEY, n, price, seen, mixed FROM t', 'SINK', 'ROWKEY N PRICE SEEN MIXED'],
])('%s', async (sql, result, names) => {
  const world = await worldOf();
  await world.run(`${sql};`);
  expect(world.context.catalog.sources.get(result)?.columns.map(({ name }) => name)).toEqual(names.split(' '));
});
