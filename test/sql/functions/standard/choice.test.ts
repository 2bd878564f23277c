/** Which function a call means. */
import { expect, test } from 'vitest';
import { check, checkCall } from '../../../../src/sql/expressions/check.ts';
import type { Scope } from '../../../../src/sql/expressions/checked.ts';
import { compile } from '../../../../src/sql/expressions/compile.ts';
import { BUILT_IN } from '../../../../src/sql/functions/index.ts';
import { defineFunction, sqlFunctionOf } from '../../../../src/sql/functions/user-defined.ts';
import { parseExpression } from '../../../../src/sql/syntax/parser.ts';
import type { Call } from '../../../../src/sql/syntax/tree.ts';
import { arrayOf, type DialectName, GUESSED_JSON, ISO_TIMESTAMP, NUMERIC, type SqlType, STRING } from '../../../../src/sql/types.ts';
import { caseOptions } from '../../host.ts';
import { runPersistent } from '../../oracle/persistent.ts';
import { SHOP, textOf, World } from '../../pull/world.ts';

async function guessing(): Promise<World> {
  const world = new World();
  world.logs.set('orders', [[], []]);
  const first = { n: 2, price: 1.5, ms: 86_400_000, created: '2024-03-01T10:00:00Z', ns: [1, 2], mixed: 3, name: 'ab' };
  world.put('orders', { value: first }, { value: { ...first, n: 3, price: 0.25, mixed: '4' }, partition: 1 });
  return world;
}

test.each([
  ['ROUND(-1.5)', '-1', '-2'],
  ['LOG(1) + FLOOR(LOG(100))', '4', '2'],
  ["SUBSTRING('abc', -1)", 'c', 'abc'],
  ["REGEXP_REPLACE('aa', 'a', 'b')", 'bb', 'ba'],
  ["REGEXP_REPLACE('aa', '\\p{L}', 'b')", 'bb', 'bb'],
  ["REGEXP_REPLACE('aA', 'a', 'b', 'gi')", 'bb', 'bb'],
  ["FROM_BYTES(CONCAT(TO_BYTES('a', 'utf8'), TO_BYTES('b', 'utf8')), 'utf8')", 'ab', 'ab'],
  ['GENERATE_SERIES(1, 2)', '[1 2]', '1, 2'],
  ['EXPLODE(GENERATE_SERIES(2, 1))', '2, 1', '2, 1'],
  ['SUM(amount) FILTER (WHERE id > 9) FROM orders', '0', 'null'],
  ['SUM(0.1::numeric) FROM orders', '0.6', '0.6'],
  ['LATEST_BY_OFFSET(id ORDER BY ROWTIME) FILTER (WHERE id < 6) FROM orders', '4', '4'],
  ["TO_CHAR(DATE_TRUNC('second', ROWTIME), 'SS.MS') FROM orders WHERE id = 3", '02.000', '02.000'],
])("%s is %s in ksqlDB's dialect, and %s in PostgreSQL's", async (select, ksqldb, postgresql) => {
  const world = await World.of(SHOP);
  for (const [dialect, answer] of Object.entries({ ksqldb, postgresql })) {
    await world.run(`SET 'flotilla.sql.dialect' = '${dialect}';`);
    expect(textOf(await world.rows(`SELECT ${select}`))).toBe(answer);
  }
});

test.each([
  ["FORMAT_TIMESTAMP(FROM_UNIXTIME(ms), 'dd')", '02'],
  ['UNIX_TIMESTAMP(FROM_UNIXTIME(ROUND(CAST(price AS DOUBLE))))', '2'],
  ['SUBSTRING(created, n, LEN(name) + 1)', '024'],
  ["FORMAT_TIMESTAMP(TIMESTAMPADD(HOURS, n, created), 'HH')", '12'],
  ['REDUCE(ns, 0, (sum, x) => sum + x)', '3'],
  ['REDUCE(ns, 0.0, (sum, x) => sum + x / 8)', '0.375'],
  ['REDUCE(ns, 0, (count, x) => count + 1)', '2'],
  ['ARRAY_CONTAINS(ns, 2)', 'true'],
  ["JSON_ARRAY_CONTAINS('[1.50]', price)", 'true'],
  ['TO_JSON_STRING(STRUCT(a := price, b := ns))', '{"A":1.5,"B":[1,2]}'],
  ['SUM_LIST(ns)', '3'],
  ['TOPK(price, 1)', '[1.5]'],
  ['STDDEV_SAMPLE(price)', '0'],
  ['UCASE(mixed)', '3'],
  ["SUBSTRING('abcd', mixed)", 'cd'],
  ["TO_CHAR(mixed, 'FM00')", '03'],
  ['SUM(mixed)', '3'],
  ["FORMAT_TIMESTAMP(SUBSTRING(created, 1, 7), 'MM') || FORMAT_DATE('2024-05', 'MM')", '0305'],
  ["COALESCE(mixed, 'none')", '3'],
  ['JSONB_ARRAY_LENGTH(ns)', '2'],
])('%s takes guessed columns', async (item, answer) => {
  const { rows, firstFailure } = await (await guessing()).query(`SELECT ${item} FROM orders WHERE n = 2`);
  expect([textOf(rows), firstFailure]).toEqual([answer, undefined]);
});

function scopeOf(name: DialectName, types: readonly SqlType[], functions = BUILT_IN): Scope {
  const column: Scope['column'] = (reference) => {
    const index = Number(reference.name.slice(1));
    return { kind: 'column', index, type: types[index] as SqlType };
  };
  return { dialect: { name, functions, types: new Map(), settings: {} }, column };
}

test('each overload of ksqlDB for numbers, texts and times takes their guessed types', () => {
  const numbers = { INTEGER: NUMERIC, BIGINT: NUMERIC, DOUBLE: NUMERIC, DECIMAL: NUMERIC, 'ARRAY<T>': arrayOf(NUMERIC), T: NUMERIC };
  const guesses: Record<string, SqlType> = {
    ...numbers,
    ANY: NUMERIC,
    STRING: ISO_TIMESTAMP,
    TIMESTAMP: ISO_TIMESTAMP,
    DATE: ISO_TIMESTAMP,
  };
  let count = 0;
  for (const fn of [...BUILT_IN.values()].filter(({ isStandard }) => !isStandard)) {
    for (const { signature } of fn.overloads) {
      const types = (signature.slice(1).split(')')[0] as string).split(', ').map((name) => guesses[name.replace('...', '')]);
      const needsLiteral = fn.kind === 'aggregate' && /^\(T, .*INTEGER/.test(signature);
      if (needsLiteral || !types.every((type) => type !== undefined)) continue;
      const call = parseExpression(`${fn.name}(${types.map((_, at) => `c${at}`)})`) as Call;
      for (const given of [types, types.map(() => GUESSED_JSON)]) checkCall(call, fn, scopeOf('postgresql', given));
      count++;
    }
  }
  expect(count).toBeGreaterThan(150);
});

test("an operator's function keeps its name and takes guessed columns, and syntax and stored calls keep PostgreSQL's", () => {
  const signature = ['(STRING, STRING) => INTEGER', '(BIGINT) => STRING', '(DOUBLE) => STRING', '(STRING) => STRING'];
  const own = defineFunction({ name: 'STRPOS', doc: '', signature, run: (x: unknown, y: unknown) => (y ? -1 : `${typeof x} ${x}`) });
  const functions = new Map(BUILT_IN).set(own.name, sqlFunctionOf(own));
  const run = (text: string, known: typeof BUILT_IN = functions) => {
    const checked = check(parseExpression(text), scopeOf('postgresql', [STRING, NUMERIC, GUESSED_JSON], known));
    return compile(checked, { ...caseOptions, functions, settings: {}, report: () => {} })(['ab', 1.5, '"x"']);
  };
  expect([run("STRPOS(c0, 'b')"), run("POSITION('b' IN c0)"), run("STRPOS(c0, 'b')", BUILT_IN)]).toEqual([-1, 2, 2]);
  expect([run('STRPOS(c1)'), run('STRPOS(c2)')]).toEqual(['number 1.5', 'string x']);
});

test('a persistent query computes aggregates with clauses across restarts', async () => {
  const world = await guessing();
  const items = [
    'COUNT(DISTINCT ms)',
    'SUM(price) FILTER (WHERE n > 2)',
    "STRING_AGG(n::text, '<' ORDER BY price)",
    'PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY n)',
    'ROUND(AVG(price), 2)',
  ];
  await runPersistent(world, 'TABLE', `SELECT UPPER(name) AS k, ${items} FROM orders GROUP BY UPPER(name)`);
  expect(textOf(await world.rows('SELECT * FROM result'))).toBe('AB 1 0.25 3<2 2.5 0.88');
});

test.each([
  ['LOWR(name)', 'Did you mean LOWER?'],
  ['TOWER(name)', /^There is no function TOWER\.$/],
  ["DATE_TRUNC('day', ms)", 'FROM_UNIXTIME makes a TIMESTAMP of milliseconds'],
  ['SIND(n)', 'RADIANS'],
  ['MEDIAN(n)', 'Use PERCENTILE_CONT(0.5)'],
  ['TO_BIN(n)', "only PostgreSQL's everyday functions"],
  ["DATE_TRUNC('dya', created)", "'dya' is no unit of a TIMESTAMP"],
  ["TO_CHAR(n, 'RN')", 'RN is not supported'],
  ["name ~ '[a'", "lacks its ']'"],
  ['MAKE_INTERVAL(minutes => 1)', 'MAKE_INTERVAL takes YEARS'],
  ['LOWER(name) FILTER (WHERE n > 1)', 'are for aggregate functions'],
  ['PERCENTILE_CONT(n, 0.5)', 'Write PERCENTILE_CONT(0.5) WITHIN GROUP'],
  ['PERCENTILE_CONT(price) WITHIN GROUP (ORDER BY n)', 'takes a column only in WITHIN GROUP'],
  ['SUM(n) WITHIN GROUP (ORDER BY n)', 'takes no WITHIN GROUP'],
  ['ARRAY_AGG(DISTINCT n ORDER BY price)', 'ordered only by its arguments'],
])('%s is refused', async (item, message) => {
  await expect((await guessing()).plan(`SELECT ${item} FROM orders`)).rejects.toThrow(message);
});

test.each([
  ['REPEAT(name, 2000000000)', 'longer than the limit'],
  ["FORMAT('%2000000000s', name)", 'longer than the limit'],
  ['LEFT(name, price)', 'INTEGER'],
  ['LEFT(name, LEN(name) * 2147483647)', 'INTEGER'],
  ["REPEAT('a', 40) ~ '(a*)*\\1b'", 'too many steps'],
])('%s is a failure that is counted', async (item, message) => {
  const { rows, firstFailure } = await (await guessing()).query(`SELECT ${item} FROM orders WHERE n = 2`);
  expect([rows, firstFailure]).toEqual([[[null]], expect.stringContaining(message)]);
});

test.each([
  'COUNT(*) FILTER (WHERE age > EXTRACT(DAY FROM NOW())) FROM users',
  'COUNT(*) FROM users WHERE age > EXTRACT(DAY FROM CURRENT_DATE)',
])('a persistent query refuses %s, because it could not take an old row back', async (select) => {
  await expect(World.of(`${SHOP} CREATE TABLE t AS SELECT ${select};`)).rejects.toThrow('cannot depend on the present time');
});
