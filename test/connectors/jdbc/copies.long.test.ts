/** What both sinks make of captured tables and views when their configuration has only addresses and names. */
import { VIEW_HEADER } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import * as plugins from '../../../connectors/jdbc/index.ts';
import { type Sent, startConnect } from '../kit.ts';
import { type Columns, decimal, event, flat, INT, struct, TEXT, tombstone } from './debezium/events.ts';
import { CLASS, type Server, withDatabases } from './debezium/servers.ts';

const n = (value: number | null): Columns => ({ n: [INT, value] });
const ofView = (key: object, row: object | null): Sent => ({
  key: JSON.stringify(key),
  value: row && JSON.stringify(row),
  headers: { [VIEW_HEADER]: '1_a' },
});

async function startCopy(server: Server, connectorClass: string, statements?: string) {
  const database = await server.newDatabase(statements);
  const kit = await startConnect({ plugins: Object.values(plugins), defaults: {} });
  const { 'connection.username': user, ...login } = database.configAt();
  const base = { 'connector.class': connectorClass, topics: 'shop.orders', 'table.name.format': 't', 'connection.user': user, ...login };
  const trace = async () => (await kit.task())?.trace;
  return {
    ...kit,
    ...database,
    sink: (config: GivenConfig = {}) => kit.connect.create('c', { ...base, ...config }),
    add: (...records: Sent[]) => kit.send('shop.orders', records),
    failure: () => kit.connect.failure('c', '30s'),
    async hasRows(query: string, expected: readonly string[]) {
      await kit.until(async () => (await trace()) !== undefined || expect(await database.rows(query)).toEqual(expected));
      expect(await trace()).toBeUndefined();
    },
  };
}

describe.each(['PostgreSQL', 'MySQL'] as const)('with %s', (kind) => {
  const server = withDatabases(kind);

  describe.each(['jdbc-sink', CLASS])('%s', (connectorClass) => {
    const start = (statements?: string) => startCopy(server(), connectorClass, statements);

    it('makes an equal table of change events, with their nulls and without their dropped columns', async () => {
      const { add, sink, hasRows, losses } = await start();
      const card: Columns = { card: [{ ...TEXT, default: 'none' }, '4711'], rate: [{ ...INT, default: 10 }, null] };
      await add(...[1, 2, 3, 4].map((id) => event('r', id, { ...n(id), ...card })));
      await add(event('u', 1, n(5)), event('d', 2), tombstone(2), tombstone(3), flat(6, n(null)));
      await sink({ 'missing.fields.mode': 'keep' });
      await hasRows('SELECT id, n, card, rate FROM t ORDER BY id', ['1|5|NULL|NULL', '4|4|4711|NULL', '6|NULL|NULL|NULL']);
      await losses();
    });

    it('makes an equal table of a view, whose key may be null, be empty, or change', async () => {
      const { add, sink, hasRows } = await start();
      const ROWS = 'SELECT city, FLOOR(total) FROM t ORDER BY total';
      await add(ofView({ city: null }, { city: null, total: 1 }), ofView({ city: 'Lima' }, { city: 'Lima', total: 2 }));
      await add(ofView({ city: 'null' }, { city: 'null', total: 3 }), ofView({ city: null }, { city: null, total: 4 }));
      await add(ofView({ city: 'Lima' }, null));
      await sink();
      await hasRows(ROWS, ['null|3', 'NULL|4']);
      await add(ofView({}, { total: 7 }), ofView({ city: null }, null), ofView({ city: 'null' }, null), ofView({}, { total: 8 }));
      await hasRows(ROWS, ['NULL|8']);
    });

    it('leaves a history untouched, until it is told to append', async () => {
      const { add, sink, failure, rows, hasRows } = await start('CREATE TABLE t (id int, n int); INSERT INTO t VALUES (1, 1), (1, 2)');
      await add(tombstone(1), flat(1, { ...n(3), more: [INT, 1] }));
      await sink();
      expect(await failure()).toMatch(/no primary key on id.*insert\.mode=insert/);
      expect(await rows('SELECT * FROM t ORDER BY n')).toEqual(['1|1', '1|2']);
      const dropTombstones = { transforms: 'f', 'transforms.f.type': 'Filter', 'transforms.f.predicate': 'p' };
      await sink({ 'insert.mode': 'insert', ...dropTombstones, predicates: 'p', 'predicates.p.type': 'RecordIsTombstone' });
      await expect.poll(() => rows('SELECT n FROM t ORDER BY n'), { timeout: 30_000 }).toEqual(['1', '2', '3']);
      await hasRows('SELECT COUNT(*) FROM t', ['3']);
    });
  });

  const start = (statements?: string) => startCopy(server(), 'jdbc-sink', statements);

  const OWN_TABLE = `CREATE TABLE t (id int UNIQUE, n int, gone int, rate int DEFAULT 3, stock int NOT NULL DEFAULT 4, own int DEFAULT 7, note int);
    INSERT INTO t (id, own, note) VALUES (1, 8, 9)`;
  const wide = event('c', 1, { ...n(1), gone: [INT, 1], rate: [INT, 1], stock: [INT, 1] });

  it("clears the columns that the source has dropped, also after a restart, and keeps the user's own", async () => {
    const { add, sink, hasRows, setState } = await start(OWN_TABLE);
    await add(wide);
    await sink();
    await hasRows('SELECT * FROM t', ['1|1|1|1|1|8|9']);
    await setState('STOPPED');
    await add(event('u', 1, n(2)));
    await setState('RUNNING');
    await hasRows('SELECT * FROM t', ['1|2|NULL|NULL|4|8|9']);
  });

  it('finds the dropped columns in the topic if it has no notes, as after an upgrade', async () => {
    const { add, sink, hasRows } = await start(OWN_TABLE);
    await add(wide);
    await sink({ 'insert.mode': 'update' });
    await hasRows('SELECT * FROM t', ['1|1|1|1|1|8|9']);
    await sink({ 'fields.whitelist': 'n,gone,stock,note' });
    await add(event('u', 1, n(2)));
    await hasRows('SELECT * FROM t', ['1|2|NULL|1|4|8|9']);
  });

  const local = kind === 'MySQL' ? 'datetime' : 'timestamp';
  const micros = { type: 'int64', name: 'io.debezium.time.MicroTimestamp' };
  it.each<[string, object, unknown, unknown]>([
    ['decimal(9, 1)', decimal(2), 'BOw=', 'BOM='],
    ['decimal(9, 1)', TEXT, '1.50', '1.55'],
    ['float4', { type: 'double' }, 0.1, 0.123456789],
    ['float8', { type: 'int64' }, 2 ** 53, '9007199254740993'],
    [`${local}(3)`, micros, 1_000, 1_001],
    [kind === 'MySQL' ? local : `${local}(0)`, micros, 1_000_000, 1_500_000],
    [`${local}(6)`, { type: 'int64', name: 'io.debezium.time.NanoTimestamp' }, 1_000, 1_001],
    [`${local}(6)`, TEXT, '2020-01-01T00:00:00.123456000Z', '2020-01-01T00:00:00.123456700Z'],
    ['date', micros, 86_400_000_000, 86_400_000_001],
  ])('stops at a value that a column of %s would round, from %j', async (type, schema, fits, tooFine) => {
    const { add, sink, hasRows, failure } = await start(`CREATE TABLE t (id int PRIMARY KEY, v ${type})`);
    await add(event('c', 1, { v: [schema, fits] }));
    await sink({ 'auto.evolve': false });
    await hasRows('SELECT id FROM t', ['1']);
    const record = event('c', 2, { v: [schema, tooFine] });
    await add({ ...record, value: record.value?.replace(/"(9007199254740993)"/, '$1') ?? null });
    expect(await failure()).toMatch(/The column v cannot take its field\. (It is .* does not hold|The time has nanoseconds)/);
  });
});

describe('a sink', () => {
  const server = withDatabases('PostgreSQL');
  const start = (connectorClass = 'jdbc-sink', statements?: string) => startCopy(server(), connectorClass, statements);
  const row = { id: 1, name: 'old', city: 'Lima' };
  const transform = (type: string, more: GivenConfig) => ({ transforms: 'k', 'transforms.k.type': type, ...more });

  it.each<[GivenConfig, RegExp]>([
    [{ 'pk.mode': 'record_key', 'pk.fields': 'id' }, /identifies rows by id, but the key of shop.orders is id, name/],
    [{ 'pk.mode': 'record_value', 'pk.fields': 'id,name,city' }, /identifies rows by id, name, city, but/],
    [{ 'pk.fields': 'id', ...transform('ExtractField$Key', { 'transforms.k.field': 'id' }) }, /dropped a part of the key/],
    [transform('ValueToKey', { 'transforms.k.fields': 'id,city' }), /dropped a part of the key/],
  ])("refuses a key that is not the topic's before it writes a row: %j", async (config, message) => {
    const { add, sink, failure, rows } = await start();
    await add(ofView({ id: 1, name: 'old' }, row));
    await sink(config);
    expect([await failure(), await rows('TABLE t')]).toEqual([expect.stringMatching(message), []]);
  });

  it.each<GivenConfig>([
    { 'pk.mode': 'record_value', 'pk.fields': 'id' },
    { 'pk.fields': 'id', ...transform('ExtractField$Key', { 'transforms.k.field': 'id' }) },
    { 'pk.mode': 'record_key', ...transform('ReplaceField$Key', { 'transforms.k.renames': 'id:number' }) },
  ])("takes the topic's key in another form: %j", async (config) => {
    const { add, sink, hasRows } = await start();
    await add(ofView({ id: 1 }, row), ofView({ id: 2 }, { ...row, id: 2 }), ofView({ id: 1 }, null));
    await sink(config);
    await hasRows('SELECT id FROM t', ['2']);
  });

  it("stops rather than mix a view's dates with their numbers from before they had a type", async () => {
    const { add, sink, hasRows, failure, rows } = await start();
    await add(ofView({ id: 1 }, { day: 19_000 }));
    await sink();
    await hasRows('SELECT day FROM t', ['19000']);
    await add(ofView({ id: 2 }, struct({ day: [{ type: 'int32', name: 'org.apache.kafka.connect.data.Date' }, 19_001] })));
    expect([await failure(), await rows('SELECT pg_typeof(day) FROM t')]).toEqual([expect.stringContaining('drop the table'), ['numeric']]);
  });

  it('stops if its table was dropped, and fills a new one after a reset of its offsets', async () => {
    const { add, sink, hasRows, failure, run, setState, connect } = await start();
    await add(event('c', 1), event('c', 2));
    await sink();
    await hasRows('SELECT COUNT(*) FROM t', ['2']);
    await run('DROP TABLE t');
    await add(event('c', 3));
    expect(await failure()).toMatch(/does not exist, and the connector is past some rows.*reset its offsets/);
    await setState('STOPPED');
    await connect.ask((all, call) => all.alterOffsets('c', undefined, call));
    await setState('RUNNING');
    await expect.poll(() => connect.status('c').then(({ tasks }) => tasks[0]?.state)).toBe('RUNNING');
    await hasRows('SELECT id FROM t ORDER BY id', ['1', '2', '3']);
  });

  it('stops if its table was dropped and had only the rows of another partition', async () => {
    const { add, sink, hasRows, failure, run, setState, send } = await start();
    await send('shop.orders', [{ ...event('c', 1), partition: 0 }], 2);
    await sink();
    await hasRows('SELECT COUNT(*) FROM t', ['1']);
    await setState('STOPPED');
    await run('DROP TABLE t');
    await add({ ...event('c', 2), partition: 1 });
    await setState('RUNNING');
    expect(await failure()).toContain('the connector is past some rows');
  });

  it('appends the records of an ordinary topic, whatever their keys', async () => {
    const { add, sink, hasRows } = await start('jdbc-sink', 'CREATE TABLE t (n int)');
    await add({ key: '{"id":1}', value: '{"n":1}' }, { key: '{"id":1}', value: '{"n":2}' });
    await sink();
    await hasRows('TABLE t', ['1', '2']);
  });

  it('finds the table of a tombstone whose delete event compaction has removed', async () => {
    const { send, sink, hasRows } = await start(CLASS, 'CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1), (2), (3)');
    const deleted = (id: number) => ({ key: JSON.stringify(struct({ id: [INT, id] }, 'db.public.orders.Key')), value: null });
    await send('shop.orders', [deleted(1)]);
    await sink({ 'table.name.format': `\${source.table}` });
    await hasRows('SELECT id FROM orders ORDER BY id', ['2', '3']);
    await send('shop.orders', [event('c', 4), tombstone(2)]);
    await hasRows('SELECT id FROM orders ORDER BY id', ['3', '4']);
  });

  it.each(['jdbc-sink', CLASS])('stops at a truncation that no resync follows: %s', async (connectorClass) => {
    const { add, sink, failure } = await start(connectorClass);
    await add(event('c', 1), event('t', 0));
    await sink();
    expect(await failure()).toContain('truncate.enabled=true');
  });
});
