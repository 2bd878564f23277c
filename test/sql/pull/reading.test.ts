import { describe, expect, test } from 'vitest';
import { withWindow } from '../../../src/sql/execution/keys.ts';
import { MAX_KEYS } from '../../../src/sql/relational/scan-bounds.ts';
import { upTo } from '../../seeds.ts';
import { SHOP, textOf, World } from './world.ts';

const MAX = Number.MAX_SAFE_INTEGER;
const utf8 = new TextEncoder();

describe('a stream', async () => {
  const world = await World.of(`
    CREATE STREAM s (n INT, ms BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=3);
    CREATE STREAM stamped (n INT, ms BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', TIMESTAMP='ms');`);
  // n is the partition and the offset. The timestamps do not grow with the offsets.
  for (const partition of [0, 1, 2])
    world.put(
      's',
      ...[10, 40, 20, 30].map((timestamp, at) => ({ partition, timestamp, value: { n: 10 * partition + at, ms: 50 - timestamp } })),
    );

  test.each([
    ['s WHERE ROWPARTITION = 1', { partitions: [1] }, '10, 11, 12, 13'],
    ['s WHERE ROWPARTITION <> 1 AND ROWOFFSET = 2', { partitions: [0, 2], fromOffset: 2, toOffset: 3 }, '2, 22'],
    ['s WHERE ROWOFFSET > 0 AND 3 > ROWOFFSET AND n < 10', { fromOffset: 1, toOffset: 3 }, '1, 2'],
    ['s WHERE ROWOFFSET IN (3, 1) AND n < 10', { fromOffset: 1, toOffset: 4 }, '1, 3'],
    ['s WHERE (ROWOFFSET = 1 OR ROWOFFSET BETWEEN 2 AND 2) AND n < 10', { fromOffset: 1, toOffset: 3 }, '1, 2'],
    ['s WHERE ROWOFFSET = 3 OR n = 0', {}, '0, 3, 13, 23'],
    ['s WHERE NOT (ROWOFFSET < 3)', { fromOffset: 3 }, '3, 13, 23'],
    ['s WHERE ROWOFFSET < 9223372036854775807 AND n = 1', {}, '1'],
    ['s WHERE ROWTIME >= 30 AND n < 10', { fromTime: 30 }, '1, 3'],
    ['s WHERE ROWTIME <= 20 AND n < 10', {}, '0, 2'],
    ["s WHERE ROWTIME > '1970-01-01T00:00:00.030'", { fromTime: 31 }, '1, 11, 21'],
    [`s WHERE ROWTIME > UNIX_TIMESTAMP() - ${Date.UTC(2026, 0, 1) - 39}`, { fromTime: 40 }, '1, 11, 21'],
    ['s WHERE ROWTIME = (SELECT 40)', { fromTime: 40 }, '1, 11, 21'],
    ['s WHERE ROWTIME > CAST(FLOOR(RANDOM()) AS BIGINT) + 39', {}, '1, 11, 21'],
    ['stamped WHERE ROWTIME >= 40', {}, '0, 10, 20'],
    ['(SELECT n, ROWOFFSET AS o FROM s) WHERE o = 3', { fromOffset: 3, toOffset: 4 }, '3, 13, 23'],
    ['s LEFT JOIN (SELECT 1) ON true WHERE ROWOFFSET = 3', { fromOffset: 3, toOffset: 4 }, '3, 13, 23'],
    ['(SELECT 1) LEFT JOIN s ON ROWOFFSET = 3', { fromOffset: 3, toOffset: 4 }, '3, 13, 23'],
    ['(SELECT 1) LEFT JOIN s ON true WHERE ROWOFFSET = 3', {}, '3, 13, 23'],
    ['s WHERE ROWPARTITION = 7', undefined, ''],
    ['s WHERE ROWOFFSET < 0', undefined, ''],
    ['s WHERE ROWTIME > 30 AND ROWTIME < 20', undefined, ''],
  ])('%s', async (from, extent, expected) => {
    for (const isExact of [true, false]) {
      Object.assign(world, { isExact }).calls.length = 0;
      expect(textOf(await world.rows(`SELECT n FROM ${from} ORDER BY n`))).toBe(expected);
      expect(world.calls).toEqual(extent === undefined ? [] : [['records', 's', extent]]);
    }
  });
});

test('a tombstone gives no row, and a record that cannot be read is counted', async () => {
  const world = await World.of("CREATE STREAM s (n INT, h BYTES HEADER('h')) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');");
  const headers = [{ key: 'h', value: Uint8Array.of(7) }];
  world.put('s', { value: null }, { value: 'null' }, { value: '{' }, { value: { n: 1 }, headers }, { value: { n: 2 }, timestamp: -1 });
  const firstFailure = expect.stringContaining('offset 2 of partition 0 of s cannot be read');
  expect(await world.query('SELECT * FROM s')).toMatchObject({ rows: [[1, Uint8Array.of(7)]], failedRows: 2, firstFailure });
  await world.run("SET 'ksql.timestamp.throw.on.invalid' = 'true';");
  await expect(world.query('SELECT * FROM s')).rejects.toThrow('offset 4 of partition 0 of s has no valid time');
});

test('records that name their schemas, and a topic without a declaration', async () => {
  const world = await World.of(`
    CREATE STREAM s (n INT, word STRING) WITH (KAFKA_TOPIC='plain-avro', VALUE_FORMAT='AVRO');
    INSERT INTO s VALUES (1, 'a'), (2, 'b');`);
  expect(textOf(await world.rows('SELECT word FROM s WHERE n = 2'))).toBe('b');
  expect(textOf(await world.rows('SELECT SUM(n) FROM `plain-avro`'))).toBe('3');
});

describe('a stored table', async () => {
  const world = await World.of(`
    CREATE TABLE one (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='one', FORMAT='JSON');
    CREATE TABLE two (a INT PRIMARY KEY, b BIGINT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='two', FORMAT='JSON');
    CREATE TABLE slots (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='h', FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='10 MILLISECONDS');
    CREATE TABLE visits (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='v', FORMAT='JSON', WINDOW_TYPE='SESSION');`);
  world.tables.set(
    'ONE',
    ['a', 'b', 'c'].map((key, v) => ({ key, row: [key, v], timestamp: 100 + v })),
  );
  world.tables.set(
    'TWO',
    [
      [1, 1],
      [1, 2],
      [2, 1],
      [2, 2],
    ].map((key, v) => ({ key, row: [...key, v], timestamp: 0 })),
  );
  const windows = [0, 10, 20].map((start, v) => ({ key: { key: 'a', start, end: start + 10 }, row: ['a', v], timestamp: 0 }));
  world.tables.set('SLOTS', windows).set('VISITS', windows);
  const get = (key: unknown, from?: number, to = MAX) => (from === undefined ? ['get', key] : ['get', key, { from, to }]);

  test.each([
    ["one WHERE k = 'b'", [get('b')], '1'],
    ["one WHERE 'b' = k AND v = 0", [get('b')], ''],
    ["one WHERE k IN ('c', 'x', 'a', 'c')", [get('c'), get('x'), get('a')], '2, 0'],
    ["one WHERE k = 'a' OR k = LCASE('B')", [get('a'), get('b')], '0, 1'],
    ["one WHERE k = (SELECT 'c')", [get('c')], '2'],
    ['one WHERE k = CAST(NULL AS STRING)', [], ''],
    ["(SELECT * FROM one) WHERE k = 'b'", [get('b')], '1'],
    ["one WHERE k = 'a' OR v = 2", [['scan', {}]], '0, 2'],
    ["one WHERE k <> 'a' AND ROWTIME < 102", [['scan', {}]], '1'],
    ["one WHERE k > 'a' AND 'c' >= k", [['scan', { from: 'a', to: 'c' }]], '1, 2'],
    ["one WHERE k < '😀'", [['scan', {}]], '0, 1, 2'],
    ["one WHERE k BETWEEN 'c' AND 'a'", [], ''],
    ["one WHERE k = 'a' AND ROWOFFSET >= 0", [['records', 'one', {}]], ''],
    ['two WHERE b = 2 AND a = 1', [get([1, 2])], '1'],
    ['two WHERE (a = 2 OR a = 1) AND b IN (1)', [get([2, 1]), get([1, 1])], '2, 0'],
    ['two WHERE a = 1 AND b = 1 OR a = 2 AND b = 2', [get([1, 1]), get([2, 2])], '0, 3'],
    ['two WHERE a = 2', [['scan', {}]], '2, 3'],
    ['two WHERE a = 1.5 AND b = 1', [['scan', {}]], ''],
    ["slots WHERE k = 'a'", [get('a')], '0, 1, 2'],
    ["slots WHERE k = 'a' AND WINDOWSTART > 0", [get('a', 1)], '1, 2'],
    ["slots WHERE k = 'a' AND 20 <= WINDOWEND AND WINDOWEND < 30", [get('a', 10, 19)], '1'],
    ["slots WHERE WINDOWSTART = '1970-01-01T00:00:00.020'", [['scan', { span: { from: 20, to: 20 } }]], '2'],
    ["slots WHERE k = 'a' AND WINDOWEND < 10", [], ''],
    ["visits WHERE k = 'a' AND WINDOWEND = 20", [get('a', 0, 20)], '1'],
  ])('%s', async (from, calls, expected) => {
    world.calls.length = 0;
    expect(textOf(await world.rows(`SELECT v FROM ${from}`))).toBe(expected);
    expect(world.calls).toEqual(calls);
  });

  test('a window has its bounds after the key', async () => {
    const { columns, rows } = await world.query('SELECT * FROM slots LIMIT 1');
    expect([columns.filter(({ isKey }) => isKey).map(({ name }) => name), rows]).toEqual([
      ['K', 'WINDOWSTART', 'WINDOWEND'],
      [['a', 0, 10, 0]],
    ]);
  });

  test.each([
    [40, 1_600],
    [Math.sqrt(MAX_KEYS) + 1, 1],
  ])('%i values for each of two key columns take %i calls', async (count, calls) => {
    world.calls.length = 0;
    expect(await world.rows(`SELECT v FROM two WHERE a IN (${upTo(count)}) AND b IN (${upTo(count)})`)).toHaveLength(4);
    expect(world.calls).toHaveLength(calls);
  });
});

describe.each([1, 3])('a table from a topic of %i partitions', (partitions) => {
  const create = `CREATE TABLE t (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=${partitions});`;

  test.each([
    ['true', 'a 2, c 4'],
    ['v = 1', ''],
    ['ROWTIME > 5', ''],
    ['8 / (v - 1) > 2', 'a 2'],
    ["k IN ('a', 'b')", 'a 2'],
  ])('the last record of a key counts: WHERE %s', async (condition, expected) => {
    const world = await World.of(create);
    world.put('t', ...['a', 'b', 'c', null].map((key) => ({ key, value: { v: 1 }, timestamp: 9 })));
    world.put('t', { key: 'a', value: { v: 2 } }, { key: 'b', value: null }, { key: 'c', value: null }, { key: 'c', value: { v: 4 } });
    const { rows, failedRows } = await world.query(`SELECT * FROM t WHERE ${condition} ORDER BY k`);
    // Only the record without a key fails. A condition that fails on a replaced row does not count.
    expect([textOf(rows), failedRows, world.calls]).toEqual([expected, 1, [['records', 't', {}]]]);
  });

  test('reading a table holds only the keys that can match, and only the last row of each', async () => {
    const world = Object.assign(await World.of(create), { maxBytes: 10_000, batchSize: 100 });
    world.put('t', ...upTo(600).map((v) => ({ key: v % 2 ? 'hot' : `k${v}`, value: { v } })));
    expect(textOf(await world.rows("SELECT v FROM t WHERE k = 'hot' OR k LIKE 'k60%' ORDER BY v"))).toBe('60, 599, 600');
    await expect(world.rows('SELECT v FROM t')).rejects.toThrow('Name some keys in WHERE');
  });
});

test('between partitions, the latest timestamp decides, however a key is spelled', async () => {
  const world = await World.of(
    "CREATE TABLE t (a INT PRIMARY KEY, b INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON', PARTITIONS=2);",
  );
  for (const [a, times, values] of [
    [1, [1, 2], [1, 2]],
    [2, [2, 1], [1, 2]],
    [3, [2, 1], [null, 1]],
    [4, [1, 1], [3, null]],
  ] as const) {
    for (const [partition, key] of [`{"A":${a},"B":0}`, `{"b":0,"a":${a}}`].entries())
      world.put('t', { partition, key, timestamp: times[partition] as number, value: values[partition] ? { v: values[partition] } : null });
  }
  expect(textOf(await world.rows('SELECT a, v FROM t ORDER BY a'))).toBe('1 2, 2 1, 4 3');
  expect(textOf(await world.rows('SELECT a FROM t WHERE v = 1'))).toBe('2');
});

test('each window of a key is a row of its own', async () => {
  const world = await World.of(
    "CREATE TABLE t (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', WINDOW_TYPE='SESSION');",
  );
  const key = (start: number, end: number) => withWindow(utf8.encode('a'), { start, end }, { kind: 'SESSION' });
  world.put('t', { key: key(1, 1), value: { v: 1 } }, { key: key(1, 5), value: { v: 2 } }, { key: key(1, 1), value: null });
  world.put('t', { key: key(9, 9), value: { v: 3 } });
  expect(textOf(await world.rows('SELECT * FROM t'))).toBe('a 1 5 2, a 9 9 3');
  expect(textOf(await world.rows('SELECT v FROM t WHERE WINDOWEND < 9'))).toBe('2');
});

test('the explanation shows what is skipped, decoded and held', async () => {
  const plan = await (await World.of(SHOP)).plan(`
    SELECT DISTINCT city, RANK() OVER (ORDER BY COUNT(*)) FROM (SELECT *, ROWOFFSET AS o FROM orders) s
    JOIN users u ON s.user_id = u.id AND amount > age WINDOW SESSION (1 DAY)
    WHERE o >= 2 AND u.id IN ('a', 'b') AND amount > (SELECT EXPLODE(ARRAY[1])) GROUP BY city HAVING city > '' ORDER BY 2 LIMIT 3 OFFSET 1`);
  expect(plan.explain().split('\n')).toEqual([
    'Run subquery 1 first',
    '  Limit 2',
    '    Select',
    '      Make rows with EXPLODE',
    '        Make one row',
    'Limit 3; Offset 1',
    '  Sort; holds the first 4 rows',
    '    Drop duplicates; holds the distinct rows',
    '      Select',
    '        Compute 1 function with OVER; holds all rows',
    '          Filter by 1 condition',
    '            Group by 1 key and SESSION windows, with 1 aggregate; holds the groups',
    '              Inner join by hash on 1 key; 1 other condition; holds the second input',
    '                Select',
    '                  Read the stream ORDERS; from offset 2; columns: ROWTIME, ROWOFFSET, USER_ID, AMOUNT; 2 conditions',
    '                Read the table USERS; 2 keys; columns: ID, CITY, AGE; 1 condition',
  ]);
});
