/** The manual's queries start on a backlog in several partitions, and must equal a batch computation. */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { parseScript } from '../../../src/sql/syntax/parser.ts';
import type { Row } from '../../../src/sql/types.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { exampleOf, HOUR, historyOf, MINUTE, textOf, totalsOf, windowStart } from '../../streams/manual.ts';
import { callOf, EARLIEST, sleep, type Workers, withWorkers } from './workers.ts';

interface Event {
  readonly key?: string;
  readonly value: object | null;
  readonly timestamp: number;
}

const STREAMING = 'docs/sql/streaming.md';
const STREAMING_REFERENCE = 'docs/reference/sql-streaming.md';

/** Records without a key go to the partitions in turn. */
async function fill(cluster: TestCluster, name: string, records: readonly Event[], partitions = 4): Promise<void> {
  const client = await cluster.client();
  await client.admin.createTopic({ name, partitions, ifNotExists: true });
  const producer = client.producer();
  const send = ({ key, value, timestamp }: Event, at: number) =>
    producer.send(name, {
      key,
      value: value && JSON.stringify(value),
      timestamp,
      partition: key === undefined ? at % partitions : undefined,
    });
  await Promise.all(records.map(send));
}

/** Returns the last column of each row, by the columns before it. */
const byKey = (rows: readonly Row[]) => Object.fromEntries(rows.map((row) => [row.slice(0, -1).join(' '), Number(row.at(-1))]));

async function expectRows(workers: Workers, cluster: TestCluster, query: string, expected: Record<string, number>): Promise<void> {
  expect(expected).not.toEqual({});
  await cluster.until(async () => {
    await sleep(3_000);
    expect(byKey(await workers.rows(query))).toEqual(expected);
  }, '20s');
  expect(workers.log.filter(({ event }) => ['streams.record-late', 'sql.query-failed'].includes(event))).toEqual([]);
}

it('the first example adds up all orders, and pushes the next change', () =>
  withWorkers(2, async (workers, cluster, random) => {
    const orders = historyOf(600, HOUR, () => ({ value: { customer: random.pick(['ada', 'bob', 'eve']), amount: random.below(100) } }));
    await fill(cluster, 'orders', orders);
    expect(await workers.rows(exampleOf('docs/sql/pull-queries.md', 'LIMIT 5'))).toHaveLength(5);
    const [create = '', select = ''] = exampleOf('docs/sql.md', 'CREATE MATERIALIZED VIEW totals').split('\n\n');
    await workers.run(create);
    const totals = totalsOf(
      orders,
      ({ value }) => value.customer,
      ({ value }) => value.amount,
    );
    await expectRows(workers, cluster, select, totals);
    const [lookUp] = /SELECT.*;/.exec(exampleOf('docs/sql.md', '/query-stream'))!;
    expect(byKey(await workers.rows(lookUp))).toEqual({ ada: totals['ada'] });

    const { batches } = await workers.open(exampleOf('docs/sql.md', 'EMIT CHANGES'));
    await fill(cluster, 'orders', [{ value: { customer: 'ada', amount: 30 }, timestamp: Date.now() }]);
    const pushed: Row[] = [];
    const changed = { ...totals, ada: totals['ada']! + 30 };
    for await (const { rows } of batches) {
      pushed.push(...rows);
      if (isDeepStrictEqual(byKey(pushed), changed)) break;
    }
    expect(byKey(pushed)).toEqual(changed);
  }));

it('the final windows have every click, and each comes once', () =>
  withWorkers(2, async (workers, cluster, random) => {
    const clicks = historyOf(2_000, HOUR, () => ({ value: { page: `/${random.below(7)}` } }));
    await fill(cluster, 'clicks', clicks);
    await workers.run(exampleOf(STREAMING, 'CREATE TABLE visits'));
    const closed = clicks.filter(({ timestamp }) => windowStart(timestamp, MINUTE) + MINUTE + 10_000 <= clicks.at(-1)!.timestamp);
    const views = totalsOf(closed, ({ value, timestamp }) => `${value.page} ${windowStart(timestamp, MINUTE)}`);
    // With ROWOFFSET, the query reads the topic. The state also has the windows that are still open.
    await expectRows(workers, cluster, 'SELECT page, since, views FROM visits WHERE ROWOFFSET >= 0;', views);
    expect(await cluster.records('VISITS')).toHaveLength(Object.keys(views).length);
  }));

it('the daily windows have each click in its day in Oslo', () =>
  withWorkers(1, async (workers, cluster) => {
    const clicks = historyOf(96, 47 * HOUR, () => ({ value: { page: '/' } }));
    await fill(cluster, 'clicks', clicks);
    await workers.run(exampleOf(STREAMING_REFERENCE, 'CREATE TABLE daily_visits'));
    const { format } = new Intl.DateTimeFormat('sv', { timeZone: 'Europe/Oslo' });
    const query = "SELECT TIMESTAMPTOSTRING(WINDOWSTART, 'yyyy-MM-dd', 'Europe/Oslo'), views FROM daily_visits;";
    await expectRows(
      workers,
      cluster,
      query,
      totalsOf(clicks, ({ timestamp }) => format(timestamp)),
    );
    expect(await workers.rows(exampleOf('docs/sql/processing-log.md', 'SELECT'))).toEqual([]);
  }));

it('the subquery counts the customers by their orders', () =>
  withWorkers(2, async (workers, cluster, random) => {
    const orders = historyOf(600, HOUR, () => ({ value: { customer: `customer-${random.below(80)}` } }));
    await fill(cluster, 'orders', orders);
    await workers.run(exampleOf(STREAMING_REFERENCE, 'CREATE TABLE customers_by_orders'));
    const counts = Object.values(totalsOf(orders, ({ value }) => value.customer));
    await expectRows(workers, cluster, 'SELECT * FROM customers_by_orders;', totalsOf(counts, String));
  }));

it("the ranking has each shop's best sellers", () =>
  withWorkers(2, async (workers, cluster, random) => {
    const shops = ['north', 'south', 'east', 'west'];
    const sales = historyOf(600, HOUR, () => ({ value: { shop: random.pick(shops), product: `product-${random.below(8)}` } }));
    await fill(cluster, 'sales', sales);
    await workers.run(exampleOf(STREAMING_REFERENCE, 'CREATE TABLE best_sellers'));
    const sold = totalsOf(sales, ({ value }) => `${value.shop} ${value.product}`);
    const ranked = Object.entries(sold).sort(([, a], [, b]) => b - a);
    const places = shops.flatMap((shop) => {
      const best = ranked.filter(([name]) => name.startsWith(shop)).slice(0, 3);
      return best.map(([, count], at) => [`${shop} ${at + 1}`, count]);
    });
    await expectRows(workers, cluster, 'SELECT shop, place, sold FROM best_sellers;', Object.fromEntries(places));
    // Products that tie may come in any order.
    const products = byKey(await workers.rows('SELECT shop, product, sold FROM best_sellers;'));
    expect(Object.keys(products)).toHaveLength(places.length);
    expect(sold).toMatchObject(products);
  }));

it("the example of a test file adds up each customer's paid orders", () =>
  withWorkers(2, async (workers, cluster, random) => {
    const orders = historyOf(400, HOUR, () => ({
      key: `customer-${random.below(20)}`,
      value: { total: random.below(400) / 4, paid: random.chance(0.7) },
    }));
    await fill(cluster, 'orders', orders);
    await workers.run(JSON.parse(textOf('examples/sql/orders.json')).tests[0].statements.join('\n'), { settings: EARLIEST });
    const paid = orders.filter(({ value }) => value.paid);
    const spent = totalsOf(
      paid,
      ({ key }) => key,
      ({ value }) => value.total,
    );
    await expectRows(workers, cluster, 'SELECT customer, CAST(total AS DOUBLE) FROM spent;', spent);
  }));

it("the shop's query follows moves, cancellations and deletes", () =>
  withWorkers(2, async (workers, cluster, random) => {
    const script = textOf('examples/sql/shop/pipeline.sql');
    const query = exampleOf('docs/sql/example.md', 'CREATE MATERIALIZED VIEW');
    expect(script).toContain(query);
    // The test writes the changes itself. ../example/shop.e2e.test.ts runs the connectors.
    const declarations = parseScript(script.slice(0, script.indexOf(query))).filter(({ kind }) => kind !== 'createConnector');
    for (const statement of declarations) await workers.get().execute(statement, callOf());
    const change = <Value>(ids: number, value: Value) => ({ key: String(random.below(ids)), value: random.chance(0.1) ? null : value });
    const customers = historyOf(100, HOUR, () => change(25, { name: 'Ada', city: `city-${random.below(15)}` }));
    const orders = historyOf(600, HOUR, () =>
      change(200, { customer_id: random.below(25), amount: random.below(400) / 4, status: random.chance(0.2) ? 'cancelled' : 'placed' }),
    );
    await fill(cluster, 'shop.public.customers', customers);
    await fill(cluster, 'shop.public.orders', orders);
    await workers.run(query);

    const cities = new Map(customers.map(({ key, value }) => [Number(key), value?.city]));
    const joined = [...new Map(orders.map(({ key, value }) => [key, value])).values()].flatMap((order) => {
      const city = order && cities.get(order.customer_id);
      return city && order.status !== 'cancelled' ? { city, amount: order.amount } : [];
    });
    const cityOf = ({ city }: { city: string }) => city;
    const revenues = totalsOf(joined, cityOf, ({ amount }) => amount);
    await expectRows(workers, cluster, 'SELECT `city`, `orders` FROM sales;', totalsOf(joined, cityOf));
    await expectRows(workers, cluster, 'SELECT `city`, CAST(`revenue` AS DOUBLE) FROM sales;', revenues);
  }));
