/** Views and their readers through repeated and changed deployments. */
import { expect, it } from 'vitest';
import type { Client } from '../../../src/client/index.ts';
import { sleep, type Workers, withWorkers } from '../cluster/workers.ts';
import { subscribe } from './captured-topic.ts';

const TOTALS = 'SELECT customer, sum(amount) AS total FROM orders GROUP BY customer';
const view = (select: string, properties = '') => `CREATE OR REPLACE MATERIALIZED VIEW v ${properties} AS ${select};`;
const FORCE = 'WITH (FORCE = TRUE)';

interface Scene {
  readonly workers: Workers;
  readonly client: Client;
  order(customer: string, amount: number, more?: object): Promise<unknown>;
  /** Deletes the first two orders, as retention would. */
  expire(): Promise<unknown>;
  /** Returns a pull query's sorted rows, once the queries have had time to catch up. */
  text(select: string): Promise<string>;
}

const withOrders = (scenario: (scene: Scene) => Promise<void>, count = 1) =>
  withWorkers(
    count,
    async (workers, cluster) => {
      const client = await cluster.client();
      const producer = client.producer();
      const order: Scene['order'] = (customer, amount, more) =>
        producer.send('orders', { key: customer, value: JSON.stringify({ customer, amount, ...more }) });
      const expire = () => client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 2 }]);
      const text = (select: string) => sleep(3_000).then(async () => (await workers.rows(`${select};`)).sort().join(' '));
      const at = new Date().toISOString();
      for (const [customer, amount] of [
        ['ada', 1000],
        ['bob', 100],
        ['ada', 30],
      ] as const)
        await order(customer, amount, { at });
      await scenario({ workers, client, order, expire, text });
    },
    { topics: [{ name: 'orders', partitions: 1 }] },
  );

it('does nothing for the same definition, and refuses another that would lose history', () =>
  withOrders(async ({ workers, order, expire, text }) => {
    const { queryId } = await workers.run(view(TOTALS));
    const unchanged = { queryId, message: 'The view V has this definition already, and keeps its rows.' };
    expect(await workers.run(view(TOTALS))).toMatchObject(unchanged);
    await expire();
    await order('eve', 0.5, { note: 'a new field' });
    for (const again of [view(TOTALS.replace('SELECT', 'select /* revenue */\n')), view(TOTALS, FORCE)])
      expect(await workers.run(again)).toMatchObject(unchanged);
    const changed = `${TOTALS} HAVING sum(amount) > 1`;
    await expect(workers.run(view(changed))).rejects.toThrow(/Records of orders have expired.*WITH \(FORCE = TRUE\)/);
    expect(await text('SELECT * FROM v')).toBe('ada,1030 bob,100 eve,0.5');
    await workers.run(view(changed, FORCE));
    expect(await text('SELECT * FROM v')).toBe('ada,30');
    // The view has now read all that its topic has, so the next change loses nothing.
    await workers.run(view(TOTALS));
    expect(await text('SELECT * FROM v')).toBe('ada,30 eve,0.5');
  }));

it('picks up new columns for the same definition only while the history is there', () =>
  withOrders(async ({ workers, order, expire }) => {
    const width = async () => (await workers.rows('SELECT * FROM v;')).map(({ length }) => length);
    await workers.run(view('SELECT * FROM orders'));
    await order('eve', 1, { first: 1 });
    await workers.run(view('SELECT * FROM orders'));
    expect(await width()).toEqual([5, 5, 5, 5]);
    await expire();
    await order('eve', 1, { second: 2 });
    const { warnings } = await workers.run(view('SELECT * FROM orders'));
    expect(warnings).toEqual([{ message: expect.stringContaining('was not computed again') }]);
    await sleep(3_000);
    expect(await width()).toEqual([5, 5, 5, 5, 5]);
  }));

it('gives the view to the user who repeats its definition, and keeps its history', () =>
  withOrders(async ({ workers, order, expire, text }) => {
    await workers.run(view(TOTALS), { user: 'alice' });
    await expire();
    expect((await workers.run(view(TOTALS), { user: 'bob' })).message).toContain('It now belongs to User:bob.');
    await order('bob', 1);
    expect(await text('SELECT * FROM v')).toBe('ada,1030 bob,101');
  }));

it('continues with its history when the same definition skips a failed record, and keeps that choice', () =>
  withOrders(async ({ workers, client, order, expire, text }) => {
    await workers.run(view(TOTALS));
    await expire();
    await client.producer().send('orders', { value: '{"customer":"ada","amount":"many"}' });
    await order('bob', 1);
    await expect(text('SELECT * FROM v')).rejects.toThrow('V is out of date');
    await expect(workers.run(view(TOTALS))).rejects.toThrow('lose its history');
    await workers.run(view(TOTALS, "WITH (ON_ERROR = 'skip')"));
    expect(await text('SELECT * FROM v')).toBe('ada,1030 bob,101');
    expect((await workers.run(view(TOTALS))).message).toBe('The view V has this definition already, and keeps its rows.');
  }));

it('computes a view with skipped records again when its statement stops skipping', () =>
  withOrders(async ({ workers, client, text }) => {
    await client.producer().send('orders', { value: '{"customer":"ada","amount":0}' });
    const select = 'SELECT sum(3000 / amount) FROM orders';
    const { queryId } = await workers.run(view(select, "WITH (ON_ERROR = 'skip')"));
    expect(await text('SELECT * FROM v')).toBe('133');
    expect(await workers.run(view(select))).toMatchObject({ queryId });
    await expect(workers.run(view(select, "WITH (ON_ERROR = 'fail')"))).rejects.toThrow('EXPLAIN CMV_V_1 says why');
  }));

it('needs no history that a filter on the clock drops, or that a view in between keeps', () =>
  withOrders(async ({ workers, expire, text }) => {
    const recent = (span: string) => `SELECT count(*) AS n FROM orders WHERE at > now() - INTERVAL '${span}'`;
    await workers.run(`CREATE MATERIALIZED VIEW totals AS ${TOTALS}; ${view(recent('1 hour'))}`);
    await workers.run('CREATE MATERIALIZED VIEW top AS SELECT max(total) FROM totals;');
    await expire();
    await sleep(6_000);
    await expect(workers.run(view(recent('2 hours')))).rejects.toThrow('lose its history');
    await workers.run(view(recent('5 seconds')));
    await workers.run('CREATE OR REPLACE MATERIALIZED VIEW top AS SELECT sum(total) FROM totals;');
    expect(await text('SELECT * FROM top')).toBe('1130');
    const direct = 'CREATE OR REPLACE MATERIALIZED VIEW top AS SELECT sum(amount) FROM orders;';
    await expect(workers.run(direct)).rejects.toThrow('lose its history');
  }));

it("keeps the tombstones of a view's topic for a reader that is away for long", () =>
  withOrders(async ({ workers, client }) => {
    await workers.run(view(TOTALS));
    const { configs } = await client.admin.describeTopic('V');
    expect(Number(configs['delete.retention.ms'])).toBeGreaterThan(10 * 365 * 86_400_000);
  }));

it('refuses a new definition that sums the records of a compacted topic', () =>
  withOrders(async ({ workers, client }) => {
    await client.admin.alterTopicConfigs('orders', { set: { 'cleanup.policy': 'compact' } });
    await workers.run(view(TOTALS));
    await expect(workers.run(view('SELECT sum(amount) FROM orders'))).rejects.toThrow('Compaction removes records of orders.');
  }));

it('lets a subscriber continue through a replacement that it can read, and ends the others', () =>
  withOrders(async ({ workers, order }) => {
    const follow = async (items: string) => subscribe(await workers.open(`SELECT ${items} FROM v EMIT CHANGES;`, { on: 2 }));
    const deploy = async (script: string) => {
      await workers.run(script);
      await order('ada', 1);
      await sleep(4_000);
    };
    await workers.run(view(TOTALS));
    const totals = await follow('customer, total');
    const names = await follow('customer');
    await deploy(view(TOTALS.replace('AS total', 'AS total, count(*) AS n')));
    expect([totals.rows.at(-1), totals.error]).toEqual([['ada', 1031], undefined]);

    // The subscribers' worker finds the new rows and the changed catalog at the same time.
    workers.freeze(2, 1_500);
    await deploy(view(TOTALS.replace('AS total', 'AS revenue')));
    expect(totals.error).toMatch(/V was replaced. This query reads the column TOTAL of V, which the new query lacks/);
    expect([totals.rows.flat().includes(null), names.error]).toEqual([false, undefined]);

    await deploy(view('SELECT customer, amount FROM orders GROUP BY 1, 2'));
    expect(names.error).toContain('replaced by one with another key');
    const last = await follow('*');
    await deploy('DROP MATERIALIZED VIEW v;');
    expect(last.error).toBe('The view V was dropped.');
  }, 2));

it('refuses to answer from a new view that has stopped before it was built', () =>
  withOrders(async ({ workers }) => {
    const created = workers.run(view(TOTALS));
    while (workers.get().metrics.persistent.length === 0) await sleep(5);
    await workers.run('PAUSE CMV_V_0;');
    await created;
    await expect(workers.rows('SELECT * FROM v;')).rejects.toThrow('The view V is not built yet. Its query has stopped');
    await workers.run('RESUME CMV_V_0;');
    expect((await workers.rows('SELECT * FROM v;')).sort().join(' ')).toBe('ada,1030 bob,100');
  }));

it('does nothing when a script of persistent queries runs again, and refuses what would spoil their results', () =>
  withOrders(async ({ workers, order, expire, text }) => {
    const table = (select: string, properties = '') => `CREATE OR REPLACE TABLE t ${properties} AS ${select};`;
    const stream = 'CREATE OR REPLACE STREAM large AS SELECT ROWKEY, amount FROM orders WHERE amount > 500;';
    const statements = [table(TOTALS), stream, 'INSERT INTO large SELECT ROWKEY, amount FROM orders WHERE amount < 50;'];
    const { queryId } = await workers.run(statements[0]);
    await workers.run(statements.slice(1).join(''));
    expect(await text('SELECT amount FROM large')).toBe('1000 30');
    await expire();
    for (const statement of statements) expect((await workers.run(statement)).message).toMatch(/has this definition already/);
    expect(await text('SELECT amount FROM large')).toBe('1000 30');

    const filtered = TOTALS.replace('GROUP', 'WHERE amount > 5 GROUP');
    await expect(workers.run(table(filtered))).rejects.toThrow('would still count those that the old one let pass');
    await workers.run(table(filtered, FORCE));
    await order('bob', 1);
    expect(await text('SELECT * FROM t')).toBe('ada,1030 bob,100');
    await expect(workers.run(`TERMINATE ${queryId}; ${table(TOTALS)}`)).rejects.toThrow('lose its history');

    await expect(workers.run(`TERMINATE ALL; DROP STREAM large; ${stream}`)).rejects.toThrow('would write those of ORDERS again');
    await workers.run(stream, { settings: { 'auto.offset.reset': 'latest' } });
    await order('eve', 700);
    expect(await text('SELECT amount FROM large')).toBe('1 1000 30 700');
  }));
