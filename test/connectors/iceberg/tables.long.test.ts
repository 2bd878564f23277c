/** Which table a record goes to, and which columns that gets. */
import type { HttpAnswer } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { withServer } from '../with-server.ts';
import { deliver, keyed, range, Scene, structOf, tombstone, UPSERTS } from './scene.ts';
import { startIceberg } from './server.ts';
import { newNamespace, TestTable } from './tables.ts';

const server = withServer(startIceberg);

describe('routing', () => {
  function setUp(configOf: (namespace: string) => Record<string, string | boolean>) {
    const namespace = newNamespace();
    const idsIn = (...names: string[]) => Promise.all(names.map((name) => new TestTable(server(), `${namespace}.${name}`).ids()));
    return { namespace, idsIn, scene: new Scene(server(), configOf(namespace)) };
  }

  it("gives each record to all tables, and to its topic's", async () => {
    const { scene, idsIn } = setUp((space) => ({ 'iceberg.tables': `${space}.all, ${space}.\${topic}` }));
    await scene.write(['db.a-b', 'all', 'db.a-b'].map((topic, id) => ({ ...keyed(id), topic })));
    expect(await idsIn('all', 'db_a_b')).toEqual([
      [0, 1, 2],
      [0, 2],
    ]);
  });

  it('follows patterns, and counts a record that matches none', async () => {
    const { scene, idsIn } = setUp((space) => ({
      'iceberg.tables': `${space}.t, ${space}.\${topic}, ${space}.b`,
      'iceberg.tables.route-field': 'to.kind',
      [`iceberg.table.${space}.t.route-regex`]: 'a|both',
      [`iceberg.table.${space}.\${topic}.route-regex`]: 'a',
      [`iceberg.table.${space}.b.route-regex`]: 'b.*',
    }));
    await scene.write(['a', 'b', 'both', 'ab', null].map((kind, id) => keyed(id, { to: { kind } })));
    expect(await idsIn('t', 'b')).toEqual([
      [0, 2],
      [1, 2],
    ]);
    expect(scene.ignored).toEqual(Array(2).fill(expect.stringMatching(/No table takes the record/)));
  });

  const DYNAMIC = { 'iceberg.tables': '', 'iceberg.tables.dynamic-enabled': true, 'iceberg.tables.route-field': 'to' };

  it("takes a table's name from a field, and refuses a path and a tombstone", async () => {
    const { scene, idsIn, namespace } = setUp(() => ({ ...DYNAMIC, ...UPSERTS }));
    await scene.write([...['A', 'a', '../a', 'b/c'].map((name, id) => keyed(id, { to: `${namespace}.${name}` })), tombstone(0)]);
    expect(await idsIn('a')).toEqual([[0, 1]]);
    expect(scene.rejected).toEqual(
      [/not a table's name/, /not a table's name/, /no field to be routed by/].map((text) => expect.stringMatching(text)),
    );
  });

  it('to a missing table makes a bad record, but a missing table of the configuration fails the task', async () => {
    const { scene, namespace } = setUp(() => ({ 'iceberg.tables.auto-create-enabled': false }));
    await deliver(await scene.open(DYNAMIC), scene.records([keyed(0, { to: `${namespace}.a` })]));
    expect(scene.rejected).toEqual([expect.stringMatching(/has no table/)]);
    await expect(scene.write([keyed(1)])).rejects.toThrow(/has no table/);
  });

  it('stops at 1,000 tables', async () => {
    const { scene, namespace } = setUp(() => DYNAMIC);
    await scene.write([keyed(0, { to: `${namespace}.t` })]);
    // The mock gateway shows that table under every name.
    let table: HttpAnswer | undefined;
    scene.gateway = async (request, send) => {
      table ??= await send({ ...request, url: request.url.replace(/\d+$/, '') });
      return table;
    };
    const task = await scene.task();
    await task.write(scene.records(range(1, 1_000).map((id) => keyed(id, { to: `${namespace}.t${id}` }))));
    await expect(scene.write([keyed(0, { to: `${namespace}.t0` })])).rejects.toThrow(/at most 1000 tables/);
  });

  it('repeats nothing in a table that was committed before a crash, and loses nothing in the next', async () => {
    const { scene, idsIn } = setUp((space) => ({ 'iceberg.tables': `${space}.a, ${space}.b` }));
    const records = scene.records([keyed(0), keyed(1)]);
    scene.once(
      ({ url, method }) => method === 'POST' && url.endsWith('/tables/b'),
      () => Promise.reject(new Error('The worker dies.')),
    );
    await expect(deliver(await scene.open(), records)).rejects.toThrow(/dies/);
    await deliver(await scene.open(), records);
    expect(await idsIn('a', 'b')).toEqual(Array(2).fill([0, 1]));
  });
});

describe('a new table', () => {
  const valueSchema = structOf({ id: { type: 'int32' }, name: { type: 'string' } });

  it.each([
    [{}, { id: 'int!', name: 'string!', _kafka: 'struct' }],
    [
      { ...UPSERTS, 'iceberg.tables.schema-force-optional': true, 'iceberg.tables.metadata-column': '' },
      { id: 'int!', name: 'string' },
    ],
  ])('follows the schema, with %j', async (config, columns) => {
    const scene = new Scene(server(), config);
    await scene.write([{ ...keyed(1, { name: 'a' }), valueSchema }]);
    expect(await scene.table.columns()).toEqual(columns);
    expect((await scene.table.metadata()).properties).toMatchObject({ 'flotilla.history.max-snapshots': '100' });
  });

  it('has the column value for a value without fields', async () => {
    const scene = new Scene(server());
    await scene.write([{ value: 'text', valueSchema: { type: 'string' } }]);
    expect(await scene.table.rows()).toEqual([{ value: 'text' }]);
  });

  it('may be created by another task first', async () => {
    const scene = new Scene(server());
    scene.before(
      ({ url }) => url.endsWith('/tables'),
      async () => deliver(await scene.open(), scene.records([{ ...keyed(0, { a: 1 }), partition: 1 }])),
    );
    await scene.write([keyed(1, { b: 2 })]);
    expect(await scene.table.rows()).toMatchObject([{ a: 1 }, { b: 2 }]);
  });
});

describe('plain JSON', () => {
  it('gets a column once a field has a value, which widens for a fraction, while a stray text is a bad record', async () => {
    const scene = new Scene(server(), { 'iceberg.tables.metadata-column': '' });
    await scene.write([keyed(0, { price: 1, count: 1, note: null, tags: [] }), keyed(1, { price: 1.5 })]);
    expect(await scene.table.columns()).toEqual({ id: 'long', price: 'double', count: 'long' });
    await scene.write([
      keyed(2, { note: { a: 'x' } }),
      keyed(3, { count: 'many' }),
      keyed(4, { note: { b: true }, tags: [1], count: 1.5 }),
    ]);
    expect(await scene.table.columns()).toMatchObject({ note: 'struct', tags: 'list', count: 'double' });
    expect([await scene.table.ids(), scene.rejected]).toEqual([[0, 1, 2, 4], [expect.stringMatching(/count does not fit.*long/)]]);
  });

  it('gives two tasks that add columns at once different field ids', async () => {
    const scene = new Scene(server());
    await scene.write([keyed(0)]);
    scene.before(
      ({ body }) => String(body).includes('"add-schema"'),
      async () => deliver(await scene.open(), scene.records([{ ...keyed(1, { a: 'a' }), partition: 1 }])),
    );
    await scene.write([keyed(2, { b: 'b' })]);
    expect(Object.keys(await scene.table.columns())).toEqual(['id', '_kafka', 'a', 'b']);
    expect(await scene.table.rows()).toEqual([{ id: 0 }, { id: 1, a: 'a' }, { id: 2, a: null, b: 'b' }]);
  });

  it('with a name that clashes with a nested one is a bad record', async () => {
    const scene = new Scene(server());
    await scene.write([keyed(0, { a: { b: 1 } }), keyed(1, { 'a.b': 2 })]);
    await scene.write([keyed(2, { 'a.b': 2 }), keyed(3, { c: 1 })]);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[0, 3], Array(2).fill(expect.stringMatching(/a\.b/))]);
  });

  it('refuses a value that would be rounded, and counts fields without a column if the table may not grow', async () => {
    const scene = new Scene(server(), { 'iceberg.tables.evolve-schema-enabled': false });
    await scene.table.create({ id: 'long', at: 'timestamp' });
    await scene.write([0, 1].map((id) => keyed(id, { at: `1970-01-01T00:00:00.00100000${id}`, more: 1 })));
    expect(await scene.table.rows()).toEqual([{ id: 0, at: new Date(1) }]);
    expect(scene.rejected).toEqual([expect.stringMatching(/at has more digits/)]);
    expect(scene.losses).toMatchObject([{ count: 1, detail: expect.stringMatching(/left out.*concerns more/) }]);
  });
});
