/** Steps that copy the rows of a windowed aggregate let them go again. */
import { expect, test } from 'vitest';
import { folded, type Input, json, results, SHOP } from './run.ts';

const LATER = 3 * 86_400_000;
const order = (customer: string, timestamp: number): Input => ['orders', 1, { customer }, timestamp];
const WINDOWS = 'FROM orders WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY customer';

test('an expired window leaves a ranking across windows', async () => {
  const script = `${SHOP} CREATE TABLE out AS
    SELECT ROW_NUMBER() OVER (ORDER BY COUNT(*) DESC) AS place, customer ${WINDOWS} QUALIFY place <= 2;`;
  const inputs = [order('a', 0), order('a', 1), order('b', 2), order('c', LATER)];
  expect(folded(await results(script, inputs))).toEqual({ 1: { CUSTOMER: 'c' } });
});

test.for(['CHANGES', 'FINAL'])('the ranking of one window stays in the topic when it expires, with EMIT %s', async (emit) => {
  const script = `${SHOP} CREATE TABLE out AS
    WITH counts AS (SELECT customer, WINDOWSTART AS since, COUNT(*) AS n ${WINDOWS} EMIT ${emit})
    SELECT since, ROW_NUMBER() OVER (PARTITION BY since ORDER BY n DESC) AS place, customer FROM counts QUALIFY place <= 2;`;
  const inputs = [order('a', 0), order('a', 1), order('b', 2), order('c', LATER), order('c', 2 * LATER)];
  expect(folded(await results(script, inputs))).toMatchObject({
    '{"SINCE":0,"PLACE":1}': { CUSTOMER: 'a' },
    '{"SINCE":0,"PLACE":2}': { CUSTOMER: 'b' },
  });
});

test('an expired window leaves the table of a join', async () => {
  const script = `${SHOP}
    CREATE STREAM visits (customer STRING KEY, v INT) ${json('visits', ", WINDOW_TYPE = 'TUMBLING', WINDOW_SIZE = '1 SECOND'")};
    CREATE STREAM out AS WITH counts AS (SELECT customer, COUNT(*) AS n ${WINDOWS})
    SELECT s.customer, n FROM visits s LEFT JOIN counts c ON s.customer = c.customer;`;
  const visit: Input = ['visits', 'a', { v: 1 }, 0, { window: { start: 0, end: 1000, type: 'time' } }];
  expect(await results(script, [order('a', 0), visit, order('b', LATER), visit])).toEqual([
    ['a', { N: 1 }],
    ['a', { N: null }],
  ]);
});
