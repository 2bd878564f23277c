/** What persistent queries write. */
import { describe, expect, test } from 'vitest';
import { type Case, readCases } from '../../../src/sql/cases/case-file.ts';
import { runCase } from '../../../src/sql/cases/run-case.ts';
import { caseOptions } from '../host.ts';
import { folded, type Input, json, outcome, results, SHOP } from './run.ts';

const order = (id: number, customer: string | null, amount: number | null, timestamp = 0): Input => [
  'orders',
  id,
  { customer, amount },
  timestamp,
];
const payment = (id: number, customer: string, amount: number, timestamp = 0): Input => ['payments', id, { customer, amount }, timestamp];
const customer = (name: string, city: string | null, score = 0, timestamp = 0): Input => [
  'customers',
  name,
  city && { city, score },
  timestamp,
];
const stream = (select: string, ...inputs: Input[]) => results(`${SHOP} CREATE STREAM out AS ${select};`, inputs);
const table = (select: string, ...inputs: Input[]) => results(`${SHOP} CREATE TABLE out AS ${select};`, inputs);

describe('rows', () => {
  test('a tombstone passes a plain SELECT, and WHERE drops it', async () => {
    expect(await stream('SELECT id, amount FROM orders', ['orders', 1, null])).toEqual([[1, null]]);
    expect(await stream('SELECT id, amount FROM orders WHERE id = 1', ['orders', 1, null])).toEqual([]);
  });

  test('an item that fails is null, a condition that fails drops its row, and a record that cannot be read is skipped', async () => {
    const inputs = [order(1, 'a', 0), ['orders', 2, { amount: 'many' }] as const, order(3, 'a', 5)];
    expect(await stream('SELECT id, 10 / amount AS share FROM orders', ...inputs)).toEqual([
      [1, { SHARE: null }],
      [3, { SHARE: 2 }],
    ]);
    expect(await stream('SELECT id, amount FROM orders WHERE 10 / amount > 0', ...inputs)).toEqual([[3, { AMOUNT: 5 }]]);
  });

  test('a row that fails goes to the dead letters once, as it was read', async () => {
    const script = `${SHOP}
      CREATE STREAM shares WITH (DEAD_LETTER_TOPIC = 'dead') AS SELECT id, 10 / amount AS a, 20 / amount AS b FROM orders;
      CREATE STREAM dead (id INT KEY, amount STRING, why BYTES HEADER('dead-letter.message')) ${json('dead')};
      CREATE STREAM out AS SELECT id, amount, FROM_BYTES(why, 'utf8') AS why FROM dead;`;
    expect(await results(script, [order(1, 'a', 0), order(2, 'a', 5), ['orders', 3, { amount: 'many' }]])).toEqual([
      [1, { AMOUNT: '0', WHY: expect.stringMatching(/zero/) }],
      [3, { AMOUNT: 'many', WHY: expect.stringMatching(/expected INTEGER/) }],
    ]);
  });

  test('expressions and fields get names that no source has', async () => {
    const script = `CREATE STREAM s (ksql_col_0 INT, a INT, p STRUCT<a INT, b INT>) ${json('s')};
      CREATE STREAM out AS SELECT a + 1, p->a, p->b, a + 2 AS x, a + 3 FROM s;`;
    expect(await results(script, [['s', null, { a: 1, p: { a: 7, b: 8 } }]])).toEqual([
      [null, { KSQL_COL_1: 2, A_1: 7, B: 8, X: 3, KSQL_COL_2: 4 }],
    ]);
  });

  test('table functions are zipped, and padded with null', async () => {
    const select = 'SELECT id, UCASE(EXPLODE(tags)) AS tag, EXPLODE(ARRAY[1, 2, 3]) AS n FROM orders';
    const rows = await stream(select, ['orders', 1, { tags: ['a', 'b'] }]);
    expect(rows.map(([, value]) => value)).toEqual([
      { TAG: 'A', N: 1 },
      { TAG: 'B', N: 2 },
      { TAG: null, N: 3 },
    ]);
  });

  test('PARTITION BY moves the old key into the value, and NULL removes the key', async () => {
    expect(await stream('SELECT customer, id FROM orders PARTITION BY customer', order(1, 'a', 2))).toEqual([['a', { ID: 1 }]]);
    expect(await stream('SELECT id FROM orders PARTITION BY NULL', order(1, 'a', 2))).toEqual([[null, { ID: 1 }]]);
    expect(await stream('SELECT id + 1 AS next, amount FROM orders PARTITION BY id + 1', ['orders', 1, null])).toEqual([[2, null]]);
  });

  test('a filter on a table deletes a row that stops passing, and only such a row', async () => {
    const inputs = [customer('a', 'x', 1), customer('a', 'x', 9), customer('a', 'x', 2), customer('a', null)];
    expect(await table('SELECT name, score FROM customers WHERE score > 5', ...inputs)).toEqual([
      ['a', { SCORE: 9 }],
      ['a', null],
    ]);
  });

  test('header columns may stand between value columns', async () => {
    const script = `CREATE STREAM s (a INT, h BYTES HEADER('h'), b INT) ${json('s')}; CREATE STREAM out AS SELECT * FROM s;`;
    const headers = [
      { KEY: 'h', VALUE: 'AQ==' },
      { KEY: 'h', VALUE: 'Ag==' },
    ];
    expect(await results(script, [['s', null, { a: 1, b: 2 }, 0, { headers }]])).toEqual([[null, { A: 1, H: 'Ag==', B: 2 }]]);
  });

  test('a wrong time drops its row, or stops the query if a setting says so', async () => {
    const script = `CREATE STREAM s (at BIGINT) ${json('s', ", TIMESTAMP = 'at'")}; CREATE STREAM out AS SELECT ROWTIME AS t FROM s;`;
    const inputs: Input[] = [
      ['s', null, { at: -1 }],
      ['s', null, { at: 7 }],
    ];
    expect(await results(script, inputs)).toEqual([[null, { T: 7 }]]);
    expect((await outcome(`SET 'ksql.timestamp.throw.on.invalid' = 'true'; ${script}`, inputs)).error).toMatch(/before 1970/);
  });
});

describe('aggregates', () => {
  test('a row with a null key is dropped, and HAVING deletes a group that stops passing', async () => {
    const select = 'SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer HAVING SUM(amount) > 0';
    expect(await table(select, order(1, null, 5), order(2, 'a', 5), order(3, 'a', -9))).toEqual([
      ['a', { TOTAL: 5 }],
      ['a', null],
    ]);
  });

  test('in an aggregate other than COUNT, * means ROWTIME', async () => {
    expect(await table('SELECT MAX(*) AS latest FROM orders', order(1, 'a', 1, 7))).toEqual([[1, { LATEST: 7 }]]);
  });

  test('without GROUP BY there is one row, with the key 1', async () => {
    expect(await table('SELECT COUNT(*) AS n FROM orders', order(1, 'a', 1), order(2, 'b', 1))).toEqual([
      [1, { N: 1 }],
      [1, { N: 2 }],
    ]);
  });

  test("a table's row leaves its old group when it changes", async () => {
    const inputs = [customer('a', 'x', 1), customer('b', 'x', 2), customer('a', 'y', 4), customer('b', null)];
    const changes = await table('SELECT city, SUM(score) AS total FROM customers GROUP BY city', ...inputs);
    expect(changes.map(([key, value]) => `${key} ${Object(value).TOTAL}`)).toEqual(['x 1', 'x 3', 'x 2', 'y 4', 'x 0']);
  });

  test('EMIT FINAL gives each window once, and drops late rows', async () => {
    const select = 'SELECT id, WINDOWSTART AS since, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY id EMIT FINAL';
    const inputs = [0, 999, 1_000, 5, 2_000].map((time) => order(1, 'a', 1, time));
    expect(await table(select, ...inputs)).toEqual([
      [1, { SINCE: 0, N: 2 }],
      [1, { SINCE: 1_000, N: 1 }],
    ]);
  });

  test('EMIT FINAL also gives the windows that one jump in time closes and takes past their retention', async () => {
    const window = 'WINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND, RETENTION 3 SECONDS, GRACE PERIOD 1 SECOND)';
    const select = `SELECT id, WINDOWSTART AS since, COUNT(*) AS n FROM orders ${window} GROUP BY id EMIT FINAL`;
    const inputs = [1_000, 2_000, 7 * 86_400_000].map((time) => order(1, 'a', 1, time));
    expect(await table(select, ...inputs)).toEqual([
      [1, { SINCE: 0, N: 1 }],
      [1, { SINCE: 1_000, N: 2 }],
      [1, { SINCE: 2_000, N: 1 }],
    ]);
  });

  test('merged sessions know which row came last', async () => {
    const select = 'SELECT id, LATEST_BY_OFFSET(amount) AS last FROM orders WINDOW SESSION (1 SECOND) GROUP BY id';
    const changes = await table(select, order(1, 'a', 1, 2_000), order(1, 'a', 2, 0), order(1, 'a', null, 1_000));
    expect(changes.at(-1)).toEqual([1, { LAST: 2 }]);
  });

  test('decimals and large numbers keep their digits in the state', async () => {
    const script = `CREATE STREAM s (k INT KEY, d DECIMAL(30, 2), b BIGINT) ${json('s')};
      CREATE TABLE out AS SELECT k, CAST(MAX(d) AS STRING) AS d, CAST(SUM(b) AS STRING) AS b FROM s GROUP BY k;`;
    const changes = await results(script, [
      ['s', 1, { d: '12345678901234567890.10', b: '9007199254740993' }],
      ['s', 1, { d: 1, b: 2 }],
    ]);
    expect(changes.at(-1)).toEqual([1, { D: '12345678901234567890.10', B: '9007199254740995' }]);
  });

  test('with a TTL a row expires, and its aggregate begins again', async () => {
    const script = `${SHOP} CREATE TABLE out WITH (TTL = '1 SECOND') AS SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer;`;
    const changes = await results(script, [order(1, 'a', 1, 0), order(2, 'b', 1, 1_500), order(3, 'a', 1, 1_600)]);
    expect(changes).toEqual([
      ['a', { N: 1 }],
      ['a', null],
      ['b', { N: 1 }],
      ['a', { N: 1 }],
    ]);
  });
});

describe('joins', () => {
  test.each(['KEY', ''])('a null in one of two %s columns matches nothing, and the other column is kept', async (role) => {
    const script = `
      CREATE STREAM s (a INT ${role}, b INT ${role}, v INT) ${json('s')};
      CREATE TABLE t (a INT PRIMARY KEY, b INT PRIMARY KEY, w INT) ${json('t')};
      CREATE STREAM out AS SELECT s.a AS a, s.b AS b, v, w FROM s LEFT JOIN t ON s.a = t.a AND s.b = t.b;`;
    const key = { A: 1, B: null };
    const inputs: Input[] = [
      ['t', key, { w: 2 }],
      ['s', key, { ...key, v: 3 }],
    ];
    expect(await results(script, inputs)).toEqual([[key, { V: 3, W: null }]]);
  });

  test.for([
    ['TABLE', 'JOIN', []],
    ['TABLE', 'LEFT JOIN', [{ V: 3, W: null }]],
    ['TABLE', 'RIGHT JOIN', [{ V: null, W: 2 }]],
    ['STREAM', 'JOIN', []],
    ['STREAM', 'LEFT JOIN', [{ V: 3, W: null }]],
  ] as const)('a null in a key of two columns matches nothing in a table or a window: %s, %s', async ([kind, join, rows]) => {
    const [role, windows, within, more] =
      kind === 'TABLE'
        ? ['PRIMARY KEY', '', '', {}]
        : ['KEY', ", WINDOW_TYPE = 'SESSION'", 'WITHIN 1 HOUR', { window: { start: 0, end: 1, type: 'session' } }];
    const script = `
      CREATE ${kind} s (a INT ${role}, b INT ${role}, v INT) ${json('s', windows)};
      CREATE ${kind} t (a INT ${role}, b INT ${role}, w INT) ${json('t', windows)};
      CREATE ${kind} out AS SELECT s.a AS a, s.b AS b, v, w FROM s ${join} t ${within} ON s.a = t.a AND s.b = t.b;`;
    const key = { A: 1, B: null };
    const inputs: Input[] = [
      ['t', key, { w: 2 }, 0, more],
      ['s', key, { v: 3 }, 0, more],
    ];
    expect(Object.values(folded(await results(script, inputs)))).toEqual(rows);
  });

  const paid = (join: string) => `SELECT o.id, p.amount AS paid FROM orders o ${join} ON o.id = p.id`;

  test('an unmatched row comes at once, and with GRACE PERIOD only when no partner can come', async () => {
    const inputs = [order(1, 'a', 1, 0), payment(1, 'a', 7, 500), order(2, 'a', 1, 600), payment(3, 'a', 1, 5_000)];
    expect(await stream(paid('LEFT JOIN payments p WITHIN 1 SECOND'), ...inputs)).toEqual([
      [1, { PAID: null }],
      [1, { PAID: 7 }],
      [2, { PAID: null }],
    ]);
    expect(await stream(paid('LEFT JOIN payments p WITHIN 1 SECOND GRACE PERIOD 0 SECONDS'), ...inputs)).toEqual([
      [1, { PAID: 7 }],
      [2, { PAID: null }],
    ]);
  });

  test.for(['JOIN', 'RIGHT JOIN'])('%s counts before and after from the left row', async (join) => {
    const inputs = [order(1, 'a', 1, 5_000), payment(1, 'a', 1, 3_500), payment(1, 'a', 2, 4_000), payment(1, 'a', 3, 8_000)];
    const select = `${paid(`${join} payments p WITHIN (1 SECOND, 3 SECONDS)`)} WHERE o.amount IS NOT NULL`;
    expect(await stream(select, ...inputs)).toEqual([
      [1, { PAID: 2 }],
      [1, { PAID: 3 }],
    ]);
  });

  test('a join on two columns needs both to be equal, and takes a key in any order', async () => {
    const script = `${SHOP} CREATE TABLE prices (who STRING PRIMARY KEY, count INT PRIMARY KEY, price INT) ${json('prices')};
      CREATE STREAM out AS SELECT customer, amount, price FROM orders JOIN prices ON amount = count AND who = customer;`;
    const inputs = [['prices', { count: 2, who: 'a' }, { price: 9 }] as const, order(1, 'a', 1), order(2, 'b', 2), order(3, 'a', 2)];
    expect(await results(script, inputs)).toEqual([[{ CUSTOMER: 'a', AMOUNT: 2 }, { PRICE: 9 }]]);
  });

  test('tables meet although their keys have different formats and partition counts', async () => {
    const script = `${SHOP} CREATE TABLE notes (name STRING PRIMARY KEY, note STRING) WITH (KAFKA_TOPIC = 'notes', FORMAT = 'AVRO', PARTITIONS = 5);
      CREATE TABLE out AS SELECT c.name, city, note FROM customers c JOIN notes n ON c.name = n.name;`;
    const changes = await results(script, [customer('a', 'x'), ['notes', 'a', { note: 'hi' }], ['notes', 'a', null]]);
    expect(changes).toEqual([
      ['a', { CITY: 'x', NOTE: 'hi' }],
      ['a', null],
    ]);
  });

  test('a join by a foreign key follows both tables, and repeats a delete as Kafka Streams does', async () => {
    const select = 'SELECT name, country FROM customers JOIN cities ON customers.city = cities.city';
    const city = (country: string | null): Input => ['cities', 'x', country && { country }];
    const changes = await table(
      select,
      customer('a', 'x'),
      city('p'),
      city(null),
      customer('a', 'y'),
      customer('a', 'y', 1),
      customer('a', null),
    );
    expect(changes).toEqual([
      ['a', { COUNTRY: 'p' }],
      ['a', null],
      ['a', null],
      ['a', null],
    ]);
  });

  test('a row without a key survives a left join with a table', async () => {
    const select = 'SELECT customer, id, city FROM orders LEFT JOIN customers ON customer = name';
    expect(await stream(select, order(1, null, 1))).toEqual([[null, { ID: 1, CITY: null }]]);
  });
});

describe('subqueries', () => {
  test('* gives the key of PARTITION BY if that is a pseudo column and the key already', async () => {
    const script = `${SHOP} CREATE STREAM out AS
      SELECT * FROM (SELECT ROWTIME, amount FROM orders PARTITION BY ROWTIME) PARTITION BY ROWTIME;`;
    expect(await results(script, [['orders', 1, { amount: 7 }, 5]])).toEqual([[5, { AMOUNT: 7 }]]);
  });

  test('an aggregate can be aggregated again', async () => {
    const select = `WITH totals AS (SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer)
      SELECT n, COUNT(*) AS customers FROM totals GROUP BY n`;
    const changes = await table(select, order(1, 'a', 1), order(2, 'b', 1), order(3, 'a', 1));
    expect(folded(changes)).toEqual({ 1: { CUSTOMERS: 1 }, 2: { CUSTOMERS: 1 } });
  });

  test('a stream can be joined with an aggregate of another, and with itself', async () => {
    const totals =
      'SELECT o.customer, id, total FROM orders o JOIN (SELECT customer, SUM(amount) AS total FROM payments GROUP BY customer) p ON o.customer = p.customer';
    expect(await stream(totals, payment(1, 'a', 2), payment(2, 'a', 3), order(7, 'a', 1))).toEqual([['a', { ID: 7, TOTAL: 5 }]]);
    const pairs =
      'SELECT a.customer, a.id AS first, b.id AS next FROM orders a JOIN (SELECT * FROM orders) b WITHIN 1 HOUR ON a.customer = b.customer WHERE a.id < b.id';
    expect(await stream(pairs, order(1, 'a', 1), order(2, 'a', 1))).toEqual([['a', { FIRST: 1, NEXT: 2 }]]);
  });
});

describe('statements', () => {
  test('a topic with an empty name does not crash a case', async () => {
    const [given] = readCases(JSON.stringify({ tests: [{ name: '', statements: [], topics: [{ name: '' }] }] }));
    expect(await runCase(given as Case, caseOptions)).toMatchObject({ passed: true });
  });

  test('an empty list of outputs demands that nothing is written', async () => {
    const statements = [SHOP, 'CREATE STREAM out AS SELECT * FROM orders WHERE amount > 1;'];
    const passes = async (amount: number, outputs?: []) => {
      const tests = [{ name: '', statements, inputs: [{ topic: 'orders', value: { amount } }], outputs }];
      return (await runCase(readCases(JSON.stringify({ tests }))[0] as Case, caseOptions)).passed;
    };
    expect([await passes(2, []), await passes(1, []), await passes(2)]).toEqual([false, true, true]);
  });

  test('an input for a misspelled topic is not the error that a case expects', async () => {
    const tests = [{ name: '', statements: [SHOP], inputs: [{ topic: 'ordres', value: {} }], expectedException: {} }];
    const [given] = readCases(JSON.stringify({ tests }));
    expect(await runCase(given as Case, caseOptions)).toMatchObject({ passed: false, error: expect.stringMatching(/Input 1/) });
  });

  test('INSERT VALUES converts literals, and sets the time', async () => {
    const script = `CREATE STREAM s (k INT KEY, d DECIMAL(4, 2), at TIMESTAMP, n BIGINT) ${json('s')};
      CREATE STREAM out AS SELECT k, d, at, n, ROWTIME AS t FROM s;
      INSERT INTO s (ROWTIME, at, k, d) VALUES (5, '1970-01-01T00:00:01', 1, 2), (6, NULL, NULL, 0.5);`;
    expect(await results(script, [])).toEqual([
      [1, { D: 2, AT: 1_000, N: null, T: 5 }],
      [null, { D: 0.5, AT: null, N: null, T: 6 }],
    ]);
  });

  test('several queries feed one stream, and a terminated or paused one does not', async () => {
    const script = `${SHOP} CREATE STREAM out (id INT KEY, amount BIGINT) ${json('OUT')};
      INSERT INTO out SELECT id, amount FROM orders;
      INSERT INTO out SELECT id, amount FROM payments;
      INSERT INTO out WITH (QUERY_ID = 'gone') SELECT id, 0 AS amount FROM orders; TERMINATE gone;
      INSERT INTO out SELECT id, 0 AS amount FROM orders; PAUSE INSERTQUERY_3;`;
    expect(await results(script, [order(1, 'a', 2), payment(3, 'a', 4)])).toEqual([
      [1, { AMOUNT: 2 }],
      [3, { AMOUNT: 4 }],
    ]);
  });

  test('types, variables, ALTER and DROP change what later statements see', async () => {
    const script = `DEFINE topic = 's'; CREATE TYPE point AS STRUCT<x INT>;
      CREATE STREAM s (gone INT) ${json('s')}; DROP STREAM s; DROP STREAM IF EXISTS s;
      CREATE STREAM s (p point) WITH (KAFKA_TOPIC = '\${topic}', FORMAT = 'JSON'); CREATE STREAM IF NOT EXISTS s (other INT) ${json('s')};
      ALTER STREAM s ADD COLUMN y INT; CREATE STREAM out AS SELECT p->x, y FROM s;`;
    expect(await results(script, [['s', null, { p: { x: 1 }, y: 2 }]])).toEqual([[null, { X: 1, Y: 2 }]]);
  });

  test('OR REPLACE may change the filter and add columns of an aggregate', async () => {
    const script = `${SHOP} CREATE TABLE out AS SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer;
      CREATE OR REPLACE TABLE out AS SELECT customer, COUNT(*) AS n, 2 * COUNT(*) AS twice FROM orders WHERE amount > 1 GROUP BY customer;`;
    expect(await results(script, [order(1, 'a', 1), order(2, 'a', 2)])).toEqual([['a', { N: 1, TWICE: 2 }]]);
  });
});
