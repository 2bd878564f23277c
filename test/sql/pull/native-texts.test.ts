/** Captured texts compare as in their database. test/connectors/mysql/collations.long.test.ts compares the collations with a server. */
import { expect, test } from 'vitest';
import { logical } from '../../../connectors/common/debezium/codec.ts';
import { decimalCodec } from '../../../connectors/common/debezium/decimals.ts';
import { withNativeText } from '../../../connectors/common/debezium/native-texts.ts';
import type { NativeText, Schema } from '../../../src/connect/index.ts';
import { answer, type CaptureOptions, capture } from './capture.ts';
import { World } from './world.ts';

const text = (native: NativeText) => withNativeText({ type: 'string' }, native);
const LEVEL = logical('string', 'data.Enum', { parameters: { allowed: 'low,medium,high' } });
const MYSQL = { collation: 'mysql:utf8mb4_0900_ai_ci' };
const ENGLISH = text({ collation: 'postgresql:en_US.UTF-8' });
const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';

/** The table `t` has the values as `x`, with ids from 1. */
async function tableOf(schema: Schema, values: readonly unknown[], options?: CaptureOptions) {
  const world = new World();
  const table = await capture(world, 't', { id: 'int32', x: schema }, options);
  await table.insert(...values.map((x, at) => ({ id: at + 1, x }) as never));
  return world;
}

const CASES: [name: string, schema: Schema, values: unknown[], answers: Record<string, string | RegExp>][] = [
  [
    "PostgreSQL's enum",
    LEVEL,
    ['high', 'low', 'medium'],
    {
      "SELECT id FROM t WHERE x >= 'medium' ORDER BY id": '1, 3',
      "SELECT id FROM t WHERE 'medium' < x": '1',
      "SELECT id FROM t WHERE x BETWEEN 'low' AND 'medium' ORDER BY x DESC": '3, 2',
      "SELECT min(x), max(x), max(x::text), max(greatest(x, 'medium')) FROM t": 'low high medium high',
      "SELECT string_agg(x, '-' ORDER BY x) FROM t": 'low-medium-high',
      "SELECT max(y) FROM (SELECT 'low' AS y UNION ALL SELECT coalesce(x, 'low') FROM t) u": 'high',
      'SELECT id FROM t WHERE x >= ALL (SELECT x FROM t)': '1',
      'SELECT x COLLATE "C" FROM t ORDER BY 1': 'high, low, medium',
      "SELECT id FROM t WHERE x > 'urgent'": /not a value of the enum/,
    },
  ],
  [
    "MySQL's enum",
    withNativeText(LEVEL, MYSQL),
    ['high', 'low', 'medium', ''],
    {
      'SELECT id FROM t ORDER BY x': '4, 2, 3, 1',
      "SELECT id FROM t WHERE x >= 'LOW' ORDER BY id": '2, 3',
      'SELECT max(x) FROM t': 'medium',
    },
  ],
  [
    "MySQL's set",
    withNativeText(logical('string', 'data.EnumSet', { parameters: { allowed: 'z,a,m' } }), MYSQL),
    ['m', 'z,a', 'a', 'z', ''],
    { 'SELECT id FROM t ORDER BY x': '5, 4, 3, 2, 1', "SELECT id FROM t WHERE x = 'Z,A'": '2' },
  ],
  [
    "MySQL's default collation",
    text(MYSQL),
    ['de', 'DE', 'dé', 'de ', 'Straße', 'a'],
    {
      "SELECT id FROM t WHERE x = 'De' ORDER BY id": '1, 2, 3',
      "SELECT id FROM t WHERE x IN ('STRASSE', 'A') ORDER BY id": '5, 6',
      "SELECT id FROM t WHERE x = ANY ('{A}')": '6',
      "SELECT id FROM t WHERE x LIKE 'D_' ORDER BY id": '1, 2, 3',
      "SELECT id FROM t WHERE trim(x) || '!' = 'DE!' ORDER BY id": '1, 2, 3, 4',
      "SELECT id FROM t WHERE CASE x WHEN 'A' THEN true END": '6',
      'SELECT id FROM t WHERE x = \'DE\' COLLATE "C"': '2',
      'SELECT count(*) FROM t GROUP BY x ORDER BY x': '1, 3, 1, 1',
      'SELECT count(DISTINCT x), count(DISTINCT x COLLATE "C"), min(x) FROM t': '4 6 a',
      "SELECT count(*) FROM t JOIN (VALUES ('DE')) v (y) ON y = x": '3',
      'SELECT count(*) FROM t a JOIN t b USING (x)': '12',
      "SELECT count(*) FROM t WHERE x NOT IN (SELECT 'DE')": '3',
      "SELECT count(*) FROM (SELECT x FROM t UNION SELECT 'A') u": '4',
      'SELECT max(n) FROM (SELECT count(*) OVER (PARTITION BY x) AS n FROM t) u': '3',
      "SELECT id FROM t WHERE x ~ 'de'": /heeds letter case/,
      'SELECT id FROM t WHERE x::text COLLATE "C" ~ \'DE\'': '2',
    },
  ],
  [
    'a collation that pads',
    text({ collation: 'mysql:utf8mb4_general_ci' }),
    ['a ', 'A', 'a\t', 'b'],
    { 'SELECT count(*) FROM t GROUP BY x ORDER BY x': '1, 2, 1' },
  ],
  [
    'a collation that SQL lacks',
    text({ collation: 'mysql:utf8mb4_tr_0900_ai_ci' }),
    ['a', 'A'],
    {
      'SELECT x FROM t ORDER BY id': 'a, A',
      ...Object.fromEntries(
        [
          "SELECT id FROM t WHERE x IN ('a')",
          'SELECT x FROM t GROUP BY x',
          'SELECT DISTINCT x FROM t',
          'SELECT count(DISTINCT x) FROM t',
          'SELECT x FROM t INTERSECT SELECT x FROM t',
          'SELECT 1 FROM t a JOIN t b USING (x)',
        ].map((select) => [select, /lacks the collation utf8mb4_tr_0900_ai_ci/]),
      ),
      'SELECT count(*) FROM t GROUP BY x COLLATE "utf8mb4_0900_ai_ci"': '2',
    },
  ],
  [
    "a locale of PostgreSQL's",
    ENGLISH,
    ['b', 'B', 'a', 'b'],
    {
      "SELECT count(*) FROM t WHERE x = 'b'": '2',
      'SELECT x, count(*) FROM t GROUP BY x ORDER BY x COLLATE "C"': 'B 1, a 1, b 2',
      'SELECT DISTINCT x AS y FROM t ORDER BY y COLLATE "C"': 'B, a, b',
      'SELECT x FROM t ORDER BY upper(x)': /lacks the collation en_US.*COLLATE "C"/,
      'SELECT max(x) FROM t': /lacks the collation/,
      "SELECT id FROM t WHERE x < 'b'": /lacks the collation/,
      'SELECT max(x COLLATE "C") FROM t': 'b',
    },
  ],
  [
    'citext',
    text({ type: 'citext' }),
    ['Éa', 'éA', 'B', 'a'],
    {
      "SELECT count(*) FROM t WHERE x = 'ÉA'": '2',
      "SELECT count(*) FROM t WHERE x LIKE 'é%'": '2',
      "SELECT count(*) FROM t WHERE x = lower('B')": '0',
      'SELECT count(DISTINCT x), count(DISTINCT x::text), min(x) FROM t': '3 4 a',
    },
  ],
  [
    'char(n)',
    text({ type: 'bpchar' }),
    ['ab  ', 'a   '],
    { "SELECT id, length(x), x || '!' FROM t WHERE x = 'ab'": '1 2 ab!', "SELECT id FROM t WHERE x LIKE 'a___' ORDER BY x": '2, 1' },
  ],
  [
    'uuid',
    logical('string', 'data.Uuid'),
    [UUID],
    { [`SELECT id FROM t WHERE x = '{${UUID.toUpperCase()}}'`]: '1', "SELECT id FROM t WHERE x = 'a'": /not a value of the uuid/ },
  ],
  [
    'inet',
    text({ type: 'inet' }),
    ['10.0.0.10', '10.0.0.9', '::ffff:1.2.3.4', '10.0.0.200/8', '9.0.0.1', '::1'],
    { 'SELECT id FROM t ORDER BY x': '5, 4, 2, 1, 6, 3', "SELECT id FROM t WHERE x IN ('10.0.0.9/32', '0:0::01') ORDER BY id": '2, 6' },
  ],
  [
    'a range',
    text({ type: 'numrange' }),
    ['[1.0,2)'],
    { "SELECT id FROM t WHERE x = '[1,2)'": /type numrange.*x::text/, "SELECT id FROM t WHERE x::text = '[1.0,2)'": '1' },
  ],
  [
    'a time',
    logical('int64', 'time.MicroTime'),
    [360_000_000_000, 36_000_000_000, -1],
    {
      'SELECT x FROM t ORDER BY x': '-00:00:00.000001, 10:00:00, 100:00:00',
      "SELECT extract(hour FROM x), (x + INTERVAL '1 hour')::text FROM t WHERE x = '10:00'": '10 11:00:00',
    },
  ],
  [
    'an interval',
    logical('string', 'time.Interval'),
    ['P0Y0M1DT0H0M0S', 'P0Y0M0DT24H0M0S', 'P0Y0M0DT24H0M0.000001S', 'P0Y0M0DT0H0M-0.000001S'],
    {
      'SELECT count(*) FROM t GROUP BY x ORDER BY x': '1, 2, 1',
      "SELECT id FROM t WHERE x > INTERVAL '1 day' OR x < '0'  ORDER BY id": '3, 4',
      'SELECT sum(x)::text FROM t WHERE id < 3': '1 day 24:00:00',
    },
  ],
];

test.each(CASES)('%s', async (_, schema, values, answers) => {
  const world = await tableOf(schema, values);
  for (const [select, expected] of Object.entries(answers)) {
    if (expected instanceof RegExp) await expect.soft(answer(world, select), select).rejects.toThrow(expected);
    else expect.soft(await answer(world, select).catch(String), select).toMatchObject({ text: expected, failed: 0 });
  }
});

test.each(['avro', 'json-schema', 'protobuf'] as const)('%s carries the rules', async (converter) => {
  const world = await tableOf(withNativeText(LEVEL, MYSQL), ['high', 'low'], { converter });
  expect((await answer(world, "SELECT x FROM t WHERE x <> 'MEDIUM' AND x IN ('LOW', 'HIGH') ORDER BY x")).text).toBe('low, high');
});

test('the schema of any envelope gives its fields their types, whichever version a record has', async () => {
  const world = new World();
  world.logs.set('t', [[]]);
  const amount = (scale: number) => ({ ...decimalCodec('precise', { precision: 9, scale }).schema, field: 'amount' });
  const others = [
    { ...LEVEL, field: 'level' },
    { ...logical('int64', 'time.MicroTimestamp'), field: 'at' },
    { type: 'double', field: 'ratio' },
  ];
  const record = (scale: number, payload: object) => ({
    value: { schema: { type: 'struct', fields: [amount(scale), ...others] }, payload },
  });
  world.put(
    't',
    record(2, { amount: 'BBo=', level: 'high', at: 1, ratio: 'NaN' }),
    record(0, { amount: 'FA==', level: 'medium', at: 0, ratio: 1 }),
  );
  expect(await answer(world, 'SELECT sum(amount), max(level), max(at), max(ratio) FROM t')).toMatchObject({
    text: '30.5 high 1970-01-01T00:00:00.000001 NaN',
    failed: 0,
  });
});
