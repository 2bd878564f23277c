/** What the planner and the statements refuse, and where they point. */
import { expect, test } from 'vitest';
import { json, outcome, SHOP } from './run.ts';

const STREAM = 'CREATE STREAM out AS SELECT';
const TABLE = 'CREATE TABLE out AS SELECT';
const COUNTS = `${TABLE} customer, COUNT(*) AS n FROM orders GROUP BY customer;`;
const WINDOWED = `CREATE TABLE w (k INT PRIMARY KEY, v INT) ${json('w', ", WINDOW_TYPE = 'SESSION'")};`;
const doubling = Array.from(
  { length: 40 },
  (_, at) => `v${at + 1} AS (SELECT a.name AS name, a.score AS score FROM v${at} a JOIN v${at} b ON a.name = b.name)`,
);

test.for<[string, RegExp]>([
  [`${STREAM} id, amont FROM orders`, /no column AMONT\. Did you mean AMOUNT\?/],
  [`${STREAM} id, amount FROM order_s`, /no stream, table or topic order_s\. Did you mean ORDERS\?/],
  [`${STREAM} x.id FROM orders`, /no source X at this point of the query\. It has ORDERS/],
  [`${TABLE} id + 1 AS next, COUNT(*) FROM orders WHERE next > 1 GROUP BY next`, /Repeat its expression/],
  [`${STREAM} amount FROM orders`, /must select its key\. Add ID/],
  [`${STREAM} id, id AS again, amount FROM orders`, /only once/],
  [`${STREAM} id, amount, amount FROM orders`, /Two columns are named AMOUNT/],
  [`${STREAM} id, NULL AS nothing FROM orders`, /CAST\(NULL/],
  [`${STREAM} id, ROWTIME FROM orders`, /reserved/],
  [`${STREAM} * FROM orders LIMIT 1`, /never ends/],
  [`${STREAM} * FROM orders ORDER BY id`, /ROW_NUMBER/],
  [`${STREAM} DISTINCT * FROM orders`, /Use GROUP BY/],
  [`${STREAM} * FROM customers`, /gives a table\. Write CREATE TABLE/],
  [`${STREAM} * FROM orders EMIT FINAL`, /needs a WINDOW/],
  [`${STREAM} id, EXPLODE(EXPLODE(ARRAY[tags])) FROM orders`, /cannot hold another/],
  [`${STREAM} * FROM orders JOIN payments ON orders.id = payments.id`, /WITHIN 1 HOUR/],
  [`${STREAM} * FROM orders JOIN customers ON customer = city`, /whole key.*NAME/],
  [`${STREAM} * FROM orders JOIN customers ON id = name`, /INTEGER and STRING/],
  [`${STREAM} * FROM orders JOIN customers ON customer = name AND score > 1`, /into WHERE/],
  [`${STREAM} * FROM orders FULL JOIN customers ON customer = name`, /only JOIN and LEFT JOIN/],
  [`${STREAM} * FROM orders a JOIN orders b WITHIN 1 HOUR ON a.id = b.id`, /with itself/],
  [`${TABLE} * FROM customers JOIN orders ON name = customer`, /Name the stream first/],
  [`${TABLE} * FROM customers PARTITION BY city`, /needs a stream/],
  [`${TABLE} customer, amount, COUNT(*) FROM orders GROUP BY customer`, /AMOUNT has no single value/],
  [`${TABLE} id, SUM(COUNT(*)) FROM orders GROUP BY id`, /in a subquery/],
  [`${TABLE} city, MAX(score) FROM customers GROUP BY city`, /MAX needs a stream/],
  [`${TABLE} id, COUNT(*) FROM orders WINDOW TUMBLING (SIZE 1 DAY) GROUP BY id HAVING WINDOWEND > 0`, /only in SELECT/],
  [`${TABLE} id, COUNT(*) FROM orders WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 2 HOURS) GROUP BY id`, /24 hours/],
  [`${TABLE} id, COUNT(*) FROM orders WINDOW HOPPING (SIZE 1 DAY, ADVANCE BY 1 SECOND) GROUP BY id`, /more than 10000 windows/],
  [`${TABLE} id, ROW_NUMBER() OVER (ORDER BY id) AS n FROM orders`, /QUALIFY name <= number/],
  [`${TABLE} id, ROW_NUMBER() OVER (ORDER BY id) AS n FROM orders QUALIFY n <= 5000`, /1 to 1000 rows/],
  [`${WINDOWED} ${TABLE} * FROM w`, /cannot read a windowed table/],
  [`CREATE STREAM out WITH (KAFKA_TOPIK = 'x') AS SELECT * FROM orders`, /Did you mean KAFKA_TOPIC/],
  [`CREATE STREAM out WITH (TTL = '1 DAY') AS SELECT * FROM orders`, /TTL is for a table/],
  [`CREATE STREAM out WITH (KAFKA_TOPIC = 'a b') AS SELECT * FROM orders`, /cannot name a topic/],
  [`${STREAM} * FROM orders; INSERT INTO orders SELECT * FROM out`, /would feed the topic OUT/],
  ['INSERT INTO orders SELECT * FROM payments', /The query gives .* but ORDERS has/],
  [`INSERT INTO customers (city) VALUES ('x')`, /key column NAME/],
  [`INSERT INTO orders (id, amount) VALUES (1, 'x')`, /AMOUNT is INTEGER/],
  ['INSERT INTO orders (id, amount) VALUES (1, 1 / 0)', /zero/],
  ['INSERT INTO orders VALUES (1)', /each of ID, CUSTOMER, AMOUNT, TAGS/],
  [`CREATE STREAM orders (a INT) ${json('a')}`, /exists/],
  [`CREATE STREAM s (a INT) WITH (KAFKA_TOPIC = 's')`, /needs a format/],
  [`CREATE STREAM s (a STRING) ${json('s', ", TIMESTAMP = 'a'")}`, /TIMESTAMP_FORMAT must/],
  [`CREATE STREAM s (a INT) ${json('s', ", WINDOW_TYPE = 'SESSION'")}`, /needs a key column/],
  [`CREATE OR REPLACE STREAM payments (id INT KEY, amount INT) ${json('payments')}`, /`CUSTOMER` STRING or its place/],
  [`${COUNTS} DROP STREAM orders`, /First terminate CTAS_OUT_0/],
  [`${COUNTS} DROP STREAM out`, /Write TABLE/],
  [`${COUNTS} ALTER TABLE out ADD COLUMN x INT`, /CREATE OR REPLACE/],
  [`${COUNTS} TERMINATE CTAS_OUT_1`, /Did you mean CTAS_OUT_0/],
  [`${COUNTS} ${COUNTS.replace('CREATE', 'CREATE OR REPLACE').replace(' FROM', ', SUM(amount) AS s FROM')}`, /changes its aggregates/],
  [`${COUNTS} ${COUNTS.replace('CREATE', 'CREATE OR REPLACE').replace('orders', 'payments')}`, /cannot keep the state/],
  [
    `${TABLE} city, COUNT(*) FROM customers GROUP BY city; CREATE OR REPLACE TABLE out AS SELECT city, COUNT(*) FROM customers WHERE score > 0 GROUP BY city`,
    /the rows that they are computed from/,
  ],
  [`SET 'auto.offset.rest' = 'earliest'`, /Did you mean `auto\.offset\.reset`/],
  [`SET 'auto.offset.reset' = 'first'`, /one of earliest, latest/],
])('%s', async ([script, message]) => {
  expect((await outcome(SHOP + script)).error).toMatch(message);
});

test('an error shows its line, and marks the place', async () => {
  expect((await outcome(`${SHOP}CREATE STREAM out AS\r\nSELECT id, amont FROM orders;`)).error).toBe(
    'line 7:12: There is no column AMONT. Did you mean AMOUNT?\n  SELECT id, amont FROM orders;\n             ^^^^^',
  );
});

test('queries of WITH that each use the one before twice are refused before they double forty times', async () => {
  const { error } = await outcome(`${SHOP} CREATE TABLE out AS WITH v0 AS (SELECT * FROM customers), ${doubling} SELECT * FROM v40`);
  expect(error).toMatch(/at most 100 sources/);
});
