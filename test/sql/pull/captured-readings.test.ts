/** Whether a query reads the change events of a captured topic, or the rows of its table. */
import { beforeAll, expect, test, vi } from 'vitest';
import type { Source } from '../../../src/sql/catalog/source.ts';
import { RowDecoder } from '../../../src/sql/execution/records.ts';
import { describeCapturedTable } from '../../../src/sql/guess/captured-table.ts';
import { Planner } from '../../../src/sql/relational/planner.ts';
import { planSelect } from '../../../src/sql/relational/select.ts';
import { sourcesReadBy } from '../../../src/sql/statements/query-sources.ts';
import { type ResolveOptions, resolveQuery, resolveUndeclaredSource } from '../../../src/sql/statements/resolve.ts';
import { Session } from '../../../src/sql/statements/session.ts';
import type { StatementOf } from '../../../src/sql/syntax/tree.ts';
import { answer, capture } from './capture.ts';
import { World } from './world.ts';

const world = new World();

beforeAll(async () => {
  const customers = await capture(world, 'customers', { id: 'int32', country: 'string', source: 'string' });
  await customers.insert({ id: 1, country: 'SE', source: 'web' }, { id: 2, country: 'PE', source: 'shop' }, { id: 3, country: 'NO' });
  await customers.change('u', { id: 1, country: 'NO', source: 'web' });
  const orders = await capture(world, 'orders', { id: 'int32', customer_id: 'int32' });
  await orders.insert({ id: 1, customer_id: 1 }, { id: 7, customer_id: 1 }, { id: 8, customer_id: 2 }, { id: 9, customer_id: 2 });
  await orders.change('d', { id: 9 });
  await (await capture(world, 'log', { line: 'string' }, { key: [] })).insert({ line: 'a' });
  world.logs.set('visits', [[]]);
  world.put('visits', { value: { visitor: 1 } });
});

/** Plans a query as a view does, and returns the sources that it reads. */
async function sourcesOf(sql: string, from = world, options: ResolveOptions = { isPull: false }): Promise<Source[]> {
  const given = (new Session().parse(`${sql};`) as StatementOf<'query'>).query;
  const { query, resolve, planned } = await resolveQuery(given, from.context, options);
  await planned((_, dialect) =>
    planSelect(query, { planner: new Planner(dialect, resolve, new Map()), views: new Map(), outer: undefined, select: planSelect }),
  );
  return [...sourcesReadBy(query, resolve)];
}

test.each([
  ["SELECT after.country FROM customers WHERE op = 'u'", 'NO'],
  ['SELECT count(op) FROM orders', '5'],
  ['SELECT count(DISTINCT ROWKEY) FROM orders', '3'],
  ['SELECT count(*) FROM orders', '3'],
  ['SELECT count(1) FROM (SELECT * FROM orders) o', '3'],
  ['SELECT max(source.db) FROM orders', 'shop'],
  ['SELECT count(id) FROM orders', '3'],
  ['SELECT * FROM orders ORDER BY 1', '1 1, 7 1, 8 2'],
  ['SELECT c.country, count(*) FROM orders o JOIN customers c ON c.id = o.customer_id GROUP BY 1 ORDER BY 1', 'NO 2, PE 1'],
  ['SELECT country FROM orders JOIN customers USING (id)', 'NO'],
  ['SELECT id FROM customers WHERE id IN (SELECT id FROM orders)', '1'],
  ['SELECT country, (SELECT count(*) FROM orders) FROM customers WHERE id = 2', 'PE 3'],
  ['WITH all_orders AS (SELECT * FROM orders) SELECT max(id) FROM all_orders', '8'],
  ["SELECT count(*) FROM customers WHERE source = 'web'", '1'],
  ['SELECT source, o.id FROM orders o JOIN customers c ON c.id = customer_id WHERE o.id = 8', 'shop 8'],
  ['SELECT id AS op FROM orders ORDER BY op DESC LIMIT 1', '8'],
  ['SELECT country FROM visits JOIN customers ON id = visitor', 'NO'],
  ['SELECT c.country, e.op FROM customers c JOIN customers e ON e.after.id = c.id WHERE c.id = 1 ORDER BY 2', 'NO c, NO u'],
  ["SELECT id FROM customers WHERE id IN (SELECT after.customer_id FROM orders WHERE op = 'c') ORDER BY 1", '1, 2'],
  ['SELECT after.line FROM log', 'a'],
  ['SELECT count(op) FROM log', '1'],
])('a pull query: %s', async (sql, text) => {
  expect(await answer(world, sql)).toEqual({ text, failed: 0, failure: undefined, warnings: [] });
});

test('a topic that is read as rows is not searched for fields', async () => {
  const scan = vi.spyOn(world.context.topics, 'scan');
  await world.plan('SELECT * FROM customers WHERE id IN (SELECT customer_id FROM orders)');
  expect(scan).not.toHaveBeenCalled();
  scan.mockRestore();
});

test.each([
  ['SELECT op, country FROM customers', /change events of customers, because it names op\. Write after\.country\./],
  ['SELECT count(*) FROM log', /have no keys/],
  ['SELECT countri FROM customers', /Did you mean COUNTRY\?/],
  ['SELECT line FROM log', /have no keys.*primary key.*write after\.line\./],
])('a pull query and a view are refused: %s', async (sql, message) => {
  await expect(world.plan(sql)).rejects.toThrow(message);
  await expect(sourcesOf(sql)).rejects.toThrow(message);
});

test.each([
  ['SELECT * FROM orders', 'TABLE'],
  ['SELECT count(*) FROM orders', 'TABLE'],
  ['SELECT source FROM customers', 'TABLE'],
  ['SELECT source FROM orders', 'STREAM'],
  ['SELECT op FROM log', 'STREAM'],
  ['SELECT after.id FROM (SELECT * FROM orders)', 'STREAM'],
  ['SELECT c.source FROM orders o JOIN customers c ON c.id = o.customer_id', 'TABLE TABLE'],
  ['SELECT o.id, c.op FROM orders o, customers c', 'TABLE STREAM'],
  ['SELECT count(*) FROM orders JOIN customers USING (op)', 'STREAM STREAM'],
  ["SELECT op FROM orders WHERE EXISTS (SELECT 1 FROM customers WHERE op = 'u')", 'STREAM STREAM'],
])('a view: %s', async (sql, kinds) => {
  expect((await sourcesOf(sql)).map(({ kind }) => kind).join(' ')).toBe(kinds);
});

test('a query whose result is a stream reads events', async () => {
  const options = { isPull: false, givesStream: true };
  expect(await sourcesOf('SELECT * FROM orders', world, options)).toMatchObject([{ kind: 'STREAM' }]);
  await expect(sourcesOf('SELECT id FROM orders', world, options)).rejects.toThrow('because its result is a stream. Write after.id.');
});

test('the table is plain JSON', async () => {
  const [source] = await sourcesOf('SELECT * FROM orders');
  expect(JSON.parse(JSON.stringify(source))).toEqual(source);
});

test.each(['SELECT id FROM late', 'SELECT count(*) FROM late'])('a query of an empty topic fails on change events: %s', async (sql) => {
  const late = new World();
  const table = await capture(late, 'late', { id: 'int32' });
  const [early] = await sourcesOf(sql, late);
  await table.insert({ id: 1 });
  late.put('late', { value: { id: 2 } });
  const [event, plain] = late.logs.get('late')![0]!.splice(0);
  const open = (source?: Source) => RowDecoder.open(source!, undefined, late.context.topics.registry, late.context.signal);
  const decoder = await open(early);
  expect(() => decoder.decode(event!, 0)).toThrow('Start the query again');
  expect(decoder.decode(plain!, 0).row).not.toBeNull();
  // Follows the advice.
  await table.insert({ id: 1 });
  expect((await open((await sourcesOf(sql, late))[0])).decode(event!, 0).row?.at(-1)).toBe(1);
});

test('a view of an empty topic reads the events if it names their fields, and rows if the registry has their schema', async () => {
  const late = new World();
  const table = await capture(late, 'late', { id: 'int32' });
  const [source] = await sourcesOf('SELECT op FROM late', late);
  await table.insert({ id: 1 });
  const decoder = await RowDecoder.open(source!, undefined, late.context.topics.registry, late.context.signal);
  expect(decoder.decode(late.logs.get('late')![0]![0]!, 0).row?.at(-1)).toBe('"c"');
  await (await capture(late, 'expired', { id: 'int32' }, { converter: 'avro' })).insert({ id: 1 });
  late.logs.set('expired', [[]]);
  expect(await sourcesOf('SELECT * FROM expired', late)).toMatchObject([{ kind: 'TABLE', uniqueBy: ['ID'] }]);
});

test('events whose `after` is a text stay a stream, unless they come from MongoDB', async () => {
  const mongo = new World();
  mongo.logs.set('docs', [[]]);
  mongo.put('docs', { key: { id: '1' }, value: { after: '{"_id":1}', op: 'c', source: {} } });
  expect(await sourcesOf('SELECT * FROM docs', mongo)).toMatchObject([{ kind: 'STREAM' }]);
});

test('DESCRIBE shows the events, and names the columns of the rows', async () => {
  const { source, captured } = await resolveUndeclaredSource({ name: 'ORDERS', spelling: 'orders', start: 0, end: 0 }, world.context);
  expect(source.kind).toBe('STREAM');
  expect(describeCapturedTable(captured!)).toMatch(/columns: ID INTEGER, CUSTOMER_ID INTEGER\. The primary key is ID\.$/);
});
