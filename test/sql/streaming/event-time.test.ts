/** The defaults of joins and windows, for rows that come out of order. */
import { expect, it } from 'vitest';
import type { Plan } from '../../../src/sql/ksql/plan/steps.ts';
import { timeFlawsOf } from '../../../src/sql/ksql/plan/time-flaws.ts';
import { folded, type Input, outcome, results, SHOP } from './run.ts';

const HOUR = 3_600_000;
const DEFAULT = `SET 'flotilla.sql.dialect' = 'postgresql'; ${SHOP}`;
const KSQLDB = `SET 'flotilla.sql.dialect' = 'ksqldb'; ${SHOP}`;
const order = (id: number, time: number): Input => ['orders', id, { customer: 'ada', amount: 1 }, time];
const payment = (id: number, time: number): Input => ['payments', id, { amount: 30 }, time];
const paid = (within: string, kind = 'LEFT') =>
  `CREATE STREAM out AS SELECT o.id, p.amount AS paid FROM orders o ${kind} JOIN payments p WITHIN ${within} ON o.id = p.id;`;
const counts = (window: string, emit = '') =>
  `CREATE TABLE out AS SELECT customer, COUNT(*) AS n FROM orders WINDOW ${window} GROUP BY customer ${emit};`;

it('a left join reports a row as unmatched only after its window', async () => {
  const inputs = [order(1, 0), order(2, 0), payment(9, HOUR + 5_000), payment(1, HOUR), payment(9, HOUR + 11_000)];
  expect(await results(DEFAULT + paid('1 HOUR'), inputs)).toEqual([
    [1, { PAID: 30 }],
    [2, { PAID: null }],
  ]);
  expect(await results(KSQLDB + paid('1 HOUR'), inputs)).toHaveLength(3);
});

it.each(['LEFT', 'FULL'])('the partner of a row that a %s join has written as unmatched stops the query', async (kind) => {
  const inputs = [order(1, 0), payment(9, HOUR + 20_000), payment(1, HOUR)];
  const join = (within: string) => DEFAULT + paid(within, kind).replace('o.id, p', kind === 'FULL' ? 'ROWKEY, p' : 'o.id, p');
  expect((await outcome(join('1 HOUR'), inputs)).error).toMatch(/written as unmatched.*GRACE PERIOD/);
  expect(await results(join('1 HOUR GRACE PERIOD 1 MINUTE'), inputs)).toEqual([[1, { PAID: 30 }]]);
  expect((await outcome(join('1 HOUR GRACE PERIOD 5 SECONDS'), inputs)).error).toBeUndefined();
});

it('a join and a window of a day or more have a grace', async () => {
  const inputs = [order(1, 0), order(2, 60 * HOUR), payment(2, 60 * HOUR), payment(1, 40 * HOUR)];
  expect(await results(DEFAULT + paid('2 DAYS', 'INNER'), inputs)).toHaveLength(2);
  const daily = await results(DEFAULT + counts('TUMBLING (SIZE 1 DAY)'), [order(1, 1), order(2, 47 * HOUR), order(3, 2)]);
  expect(daily.at(-1)).toEqual(['ada', { N: 2 }]);
});

it('EMIT FINAL needs a grace', async () => {
  const final = counts('TUMBLING (SIZE 1 MINUTE)', 'EMIT FINAL');
  expect((await outcome(DEFAULT + final)).error).toMatch(/Add a grace to WINDOW/);
  expect((await outcome(KSQLDB + final)).error).toBeUndefined();
});

it.each([
  ['a window', counts('TUMBLING (SIZE 1 HOUR)'), counts('TUMBLING (SIZE 1 HOUR, GRACE PERIOD 24 HOURS)')],
  ['a join', paid('1 HOUR', 'INNER'), paid('1 HOUR GRACE PERIOD 24 HOURS', 'INNER')],
])('a row that is late for %s stops the query, unless it states the grace', async (_, implied, stated) => {
  const inputs = [order(1, 26 * HOUR), payment(1, 26 * HOUR), order(2, 0)];
  expect((await outcome(DEFAULT + implied, inputs)).error).toMatch(/Give the query a GRACE PERIOD/);
  expect(await results(DEFAULT + implied + stated.replace('CREATE', 'CREATE OR REPLACE'), inputs)).toHaveLength(1);
});

it("a late row joins the table's row of its own time", async () => {
  const join =
    "CREATE STREAM out AS SELECT name, id, city FROM orders JOIN (SELECT * FROM customers WHERE city <> '') c ON customer = name;";
  const moves = (city: string, time: number): Input => ['customers', 'ada', { city }, time];
  const inputs = [moves('Oslo', 10), moves('Rome', 20), order(1, 25), order(2, 15)];
  const citiesOf = async (start: string) => (await results(start + join, inputs)).map(([, row]) => (row as { CITY: string }).CITY);
  expect([await citiesOf(DEFAULT), await citiesOf(KSQLDB)]).toEqual([
    ['Rome', 'Oslo'],
    ['Rome', 'Rome'],
  ]);
  expect((await outcome(DEFAULT + join, [...inputs, order(3, 25 * HOUR), order(4, 15)])).error).toMatch(/not kept any more/);
});

it('a FULL JOIN of tables stops where two keys with a null would match', async () => {
  const groups = (name: string) => `(SELECT customer, COUNT(*) AS n FROM ${name} GROUP BY customer)`;
  const join = `CREATE TABLE out AS SELECT ROWKEY, o.n, p.n FROM ${groups('orders')} o FULL JOIN ${groups('payments')} p ON o.customer = p.customer;`;
  expect(Object.keys(folded(await results(DEFAULT + join, [order(1, 0), payment(1, 0)])))).toHaveLength(2);
  expect((await outcome(DEFAULT + join, [['orders', 1, { amount: 1 }], payment(1, 0)])).error).toMatch(/holds a null/);
});

it("finds the flaws of a plan with ksqlDB's defaults", () => {
  const planOf = (step: object) => ({ root: step }) as Plan;
  const source = (kind: string) => ({ input: { kind: 'source', source: { kind } } });
  const join = (right: string, more: object) =>
    planOf({ kind: 'join', type: 'left', left: source('STREAM'), right: source(right), ...more });
  const final = planOf({ kind: 'aggregate', ...source('STREAM'), window: { sizeMs: 1, graceMs: 0, isFinal: true } });
  const flawed = [join('STREAM', { within: { isEager: true } }), join('TABLE', {}), final];
  const right = [join('STREAM', { within: { isEager: false } }), join('TABLE', { keepsVersions: true })];
  expect([...flawed, ...right].map((plan) => timeFlawsOf(plan, '').length)).toEqual([1, 1, 1, 0, 0]);
  expect(timeFlawsOf(final, 'GRACE PERIOD 0 SECONDS')).toEqual([]);
});
