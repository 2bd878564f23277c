/** Tables follow their source through changes of types and keys. DuckDB says what a table has. */
import { Decimal, JsonNumber, type Schema, type Value } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { BYTES, CopyScene, decimal, INT, sourceTable, TEXT, withCopies } from './copies.ts';
import { deliver, type Given, isCommit, keyed, range, tombstone, UPSERTS, VERSION_3 } from './scene.ts';
import { newNamespace, TestTable } from './tables.ts';

const { server, readers, rowsOf } = withCopies();
const sceneOf = (config = {}) => new CopyScene(server(), config);
const DATE: Schema = { type: 'int32', name: 'io.debezium.time.Date' };
const DATETIME: Schema = { type: 'int64', name: 'io.debezium.time.Timestamp' };
const bits = (length: number): Schema => ({ type: 'bytes', name: 'io.debezium.data.Bits', parameters: { length: String(length) } });
const number = (text: string) => Decimal.parse(text) as Decimal;
const withValue = (schema: Schema) => sourceTable({ id: INT, v: schema }, ['id']);
const orders = withValue(TEXT);

describe('a column', () => {
  it.each<[string, Schema, Value, Schema, Value, string, string, string]>([
    ['int to bigint unsigned', INT, 1, decimal(20, 0), number('2147483648'), 'long!', '1', '2147483648'],
    ['int to a huge unsigned', INT, 1, decimal(20, 0), number('18446744073709551615'), 'decimal(20, 0)', '1', '18446744073709551615'],
    ['int to decimal', INT, 7, decimal(5, 2), number('1.25'), 'decimal(12, 2)', '7.00', '1.25'],
    ['int to double', INT, 7, { type: 'double' }, 0.5, 'double', '7.0', '0.5'],
    ['int to text', INT, 7, TEXT, '1e3', 'string', '7', '1e3'],
    ['int to date', INT, 7, DATE, 19_724, 'string', '7', '2024-01-02'],
    ['a longer scale', decimal(5, 1), number('1.5'), decimal(5, 3), number('0.125'), 'decimal(7, 3)', '1.500', '0.125'],
    [
      'double to decimal',
      { type: 'double' },
      0.5,
      decimal(30, 2),
      number('12345678901234567.89'),
      'decimal(30, 2)',
      '0.50',
      '12345678901234567.89',
    ],
    ['text to binary', TEXT, 'tea', BYTES, Buffer.of(0xff), 'binary', 'tea', '\\xFF'],
    ['date to datetime', DATE, 1, DATETIME, 1_000, 'timestamp', '1970-01-02 00:00:00', '1970-01-01 00:00:01'],
    ['boolean to tinyint', { type: 'boolean' }, true, { type: 'int16' }, 2, 'int', '1', '2'],
    ['BIT(1) to BIT(16)', { type: 'boolean' }, true, bits(16), Buffer.of(1, 2), 'long', '1', '513'],
  ])('follows %s, and keeps all values', async (_, before, first, after, second, type, ...texts) => {
    const scene = sceneOf();
    await scene.write([withValue(before).insert({ id: 1, v: first }), withValue(before).insert({ id: 3, v: first })]);
    // The delete still waits for its commit when the column changes.
    await scene.write([withValue(before).remove({ id: 3, v: first }), withValue(after).insert({ id: 2, v: second })]);
    expect(await scene.table.columns()).toEqual({ id: 'int!', v: type, _kafka: 'struct' });
    expect([await rowsOf(scene, 'id, v'), scene.rejected, scene.losses]).toEqual([[`1 ${texts[0]}`, `2 ${texts[1]}`], [], []]);
  });

  it.each<[Value, Value, string, string[]]>([
    [10, 10.5, 'double', ['10.0', '10.5']],
    [new JsonNumber('9007199254740993'), 0.5, 'decimal(38, 18)', ['0.500000000000000000', '9007199254740993.000000000000000000']],
    [10, 'n/a', 'string', ['10', 'n/a']],
    [{ a: 1 }, 'none', 'string', ['none', '{"a":1}']],
    [{ a: [1], b: 'x' }, { a: [2, 0.5] }, 'struct', ["{'a': [1.0], 'b': x}", "{'a': [2.0, 0.5], 'b': NULL}"]],
  ])('of documents holds both %o and %o', async (first, second, type, texts) => {
    const scene = sceneOf(UPSERTS);
    await scene.writeEach([keyed(1, { v: first }), keyed(2, { v: second })]);
    expect([(await scene.table.columns())['v'], await rowsOf(scene, 'v'), scene.rejected]).toEqual([type, texts, []]);
  });

  it.each([{}, VERSION_3])('that is the id keeps finding its rows, and every reader reads it, with %j', async (config) => {
    const scene = sceneOf({ ...config, 'iceberg.tables.default-partition-by': 'v' });
    const later = sourceTable({ id: { type: 'string' }, v: TEXT }, ['id']);
    await scene.write(range(1, 5).map((id) => orders.insert({ id, v: `p${id % 2}` })));
    await scene.write([orders.remove({ id: 4 })]);
    await scene.write([later.remove({ id: 'never' }), later.insert({ id: 'a', v: 'p0' }), later.update(null, { id: '1', v: 'p2' })]);
    await scene.restart();
    await scene.write([later.remove({ id: '2' })]);
    for (const reader of readers().all) {
      const rows = await reader.scan(scene.table.name);
      expect(rows.map(({ id, v }) => `${id} ${v}`).sort(), reader.name).toEqual(['1 p2', '3 p1', 'a p0']);
    }
    expect(scene.rejected).toEqual([]);
  });

  it("takes in another task's rows and deletes while it is rewritten, and fences that task's older rows", async () => {
    const scene = sceneOf(UPSERTS);
    const inOther = (record: Given) => ({ ...record, partition: 1 });
    const other = await scene.open();
    await deliver(other, scene.records([keyed(1, { v: 1 }), keyed(2, { v: 2 })].map(inOther)));
    const held = scene.records([inOther(tombstone(1)), inOther(keyed(3, { v: 3 })), inOther(keyed(4, { v: 4 }))]);
    scene.before(isCommit, async () => {
      expect(await rowsOf(scene, 'id, v')).toEqual(['1 1', '2 2']);
      await deliver(other, held.slice(0, 2));
      await other.write(held.slice(2));
    });
    await scene.write([keyed(5, { v: 0.5 })]);
    await expect(other.flush()).rejects.toThrow(/replaced a column/);
    await deliver(await scene.open(), held);
    expect(await rowsOf(scene, 'id, v')).toEqual(['2 2.0', '3 3.0', '4 4.0', '5 0.5']);
  });

  it('is not rewritten because another one changes', async () => {
    const scene = sceneOf(UPSERTS);
    await scene.writeEach([keyed(1, { tags: [1] }), keyed(2, { tags: [2], note: 'a' })]);
    expect((await scene.table.lineage()).map(({ summary }) => summary?.['operation'])).toEqual(['append', 'append']);
  });

  it('is finished after a crash, without a second rewrite', async () => {
    const scene = sceneOf(UPSERTS);
    await scene.write([keyed(1, { v: 1 })]);
    const records = scene.records([keyed(2, { v: 0.5 })]);
    scene.once(isCommit, (_, send) => send().then(() => Promise.reject(new Error('The worker dies.'))));
    await expect(deliver(await scene.task(), records)).rejects.toThrow(/dies/);
    expect(await rowsOf(scene, 'id, v')).toEqual(['1 1']);
    await deliver(await scene.open(), records);
    expect([await rowsOf(scene, '* exclude (_kafka)'), (await scene.table.lineage()).length]).toEqual([['1 1.0', '2 0.5'], 3]);
  });

  it('stays if it partitions the table, if the table has another branch, or if a user has chosen it', async () => {
    const partitioned = sceneOf({ ...UPSERTS, 'iceberg.tables.default-partition-by': 'v' });
    const branched = sceneOf(UPSERTS);
    const chosen = sceneOf(UPSERTS);
    await chosen.table.create({ id: 'long', v: 'long' });
    for (const scene of [partitioned, branched, chosen]) await scene.write([keyed(1, { v: 1 })]);
    await branched.table.point(0, 'audit');
    await branched.restart();
    for (const scene of [partitioned, branched, chosen]) await scene.write([keyed(2, { v: 0.5 })]);
    const told = [/partitioned or sorted by it/, /other branches/, /v does not fit/].map((text) => [expect.stringMatching(text)]);
    expect([partitioned.rejected, branched.rejected, chosen.rejected]).toEqual(told);
  });

  it('gets its name in lower case in S3 Tables', async () => {
    const scene = sceneOf({ ...UPSERTS, 'iceberg.catalog.warehouse': 'arn:aws:s3tables:us-east-1:1:bucket/b' });
    const order = (orderId: number, more = {}) => ({ key: { orderId }, value: { orderId, ...more } });
    await scene.writeEach([order(1), order(2), order(1, { shipTo: { zipCode: 'a' } }), { key: { orderId: 2 }, value: null }]);
    expect(Object.keys(await scene.table.columns())).toEqual(['orderid', '_kafka', 'shipto']);
    expect([await rowsOf(scene, 'orderid, shipto'), scene.warnings.size]).toEqual([["1 {'zipcode': a}"], 0]);
  });
});

describe('events without a schema', () => {
  const plain = (price: string): Given => ({ key: { id: 1 }, value: { op: 'c', after: { id: 1, price }, source: {} } });

  it('never give a column to a decimal in base64', async () => {
    const scene = sceneOf();
    await expect(scene.write([plain('AYag'), plain('BOI=')])).rejects.toThrow(/price may be text, or a decimal.*schemas.enable=true/);
    expect(await scene.table.files()).toEqual([]);
  });

  it('raise a warning until they have one', async () => {
    const scene = sceneOf();
    await scene.write([plain('12.50')]);
    expect([...scene.warnings.values()]).toEqual([expect.stringMatching(/have no schema/)]);
    await scene.write([sourceTable({ id: INT, price: TEXT }, ['id']).insert({ id: 2, price: '1' })]);
    expect(scene.warnings.size).toBe(0);
  });
});

describe('a row', () => {
  const document = (id: string, more = {}): Given => ({ key: { id }, value: { _id: id, ...more } });

  it.each([
    ['from the first on', [document('a', { id: 'b' }), document('b', { id: 'c' }), document('c', { id: 'c' })]],
    ['later', [document('a'), document('b', { id: 'c' }), document('c', { id: 'c' })]],
  ])("is identified by a document's _id if documents have an id of their own %s", async (_, records) => {
    const scene = sceneOf(UPSERTS);
    await scene.writeEach([...records, { key: { id: 'a' }, value: null }]);
    expect([await rowsOf(scene, '_id, id'), scene.rejected, scene.warnings.size]).toEqual([['b c', 'c c'], [], 0]);
  });

  it('is identified by its key if a field of the same name begins to differ', async () => {
    const scene = sceneOf(UPSERTS);
    await scene.writeEach([keyed(1), keyed(2), keyed(3, { id: 1 }), keyed(2, { id: 9 }), tombstone(1)]);
    expect([await rowsOf(scene, '_key_id, id'), scene.rejected]).toEqual([['2 9', '3 1'], []]);
  });

  it('of an earlier release stays identified by such a field, and its tombstone deletes no other row', async () => {
    const scene = sceneOf(UPSERTS);
    await scene.write([keyed(1)]);
    await scene.table.update({ action: 'remove-properties', removals: ['flotilla.key'] });
    await scene.restart();
    await scene.writeEach([keyed(1, { id: 2 }), tombstone(1)]);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[1, 2], [expect.stringMatching(/does not have the row's id/)]]);
    expect([...scene.warnings.values()]).toEqual([expect.stringMatching(/keys have other values/)]);
  });

  it('may have columns named op, source and after, as an event or flat', async () => {
    const audit = sourceTable({ id: INT, op: TEXT, source: TEXT, after: TEXT }, ['id']);
    const events = sceneOf();
    await events.write([1, 2].map((id) => audit.insert({ id, op: 'edit', source: 'web', after: 'b' })));
    await events.restart();
    await events.write([orders.remove({ id: 2 })]);
    const flat = sceneOf(UPSERTS);
    await flat.write([keyed(1, { op: 'edit', source: { app: 'web' }, after: 'b' })]);
    expect([await rowsOf(events, 'id, op'), await rowsOf(flat, 'id, op')]).toEqual([['1 edit'], ['1 edit']]);
  });
});

describe('two topics', () => {
  const inTopic = (topic: string) => ({ ...orders.insert({ id: 1, v: topic }), topic });

  it('are refused if each of two tables would get the changes of both', async () => {
    const space = newNamespace();
    const scene = sceneOf({ 'iceberg.tables': `${space}.orders,${space}.users` });
    scene.topics = ['orders', 'users'];
    await expect(scene.write([inTopic('users')])).rejects.toThrow(/\$\{topic\}/);
    await expect(new TestTable(server(), `${space}.orders`).metadata()).rejects.toThrow(/404/);
  });

  it('are refused if their names give one table, in any task or connector, until a transform gives them one name', async () => {
    const space = newNamespace();
    const scene = sceneOf({ 'iceberg.tables': `${space}.\${topic}` });
    const table = new TestTable(server(), `${space}.a_b_c`);
    const racing = await scene.open();
    await racing.write(scene.records([inTopic('a_b.c')]));
    await scene.write([inTopic('a.b_c')]);
    await expect(racing.flush()).rejects.toThrow(/both give the table/);
    await expect(deliver(await scene.open({}, 'other'), scene.records([inTopic('a-b-c')]))).rejects.toThrow(/RegexRouter/);
    const renamed = scene.records([{ ...orders.insert({ id: 2 }), topic: 'a_b.c' }]).map((record) => ({ ...record, topic: 'a.b_c' }));
    await deliver(await scene.open(), renamed);
    await deliver(await scene.open(), scene.records([inTopic('a.b_c')]));
    expect(await rowsOf({ table }, 'id, v')).toEqual(['1 a.b_c', '2 null']);
  });

  it("do not arise from two source tables whose names Debezium has made one topic's", async () => {
    const from = (table: string): Given => ({ topic: 'db.__', key: { id: 1 }, value: { op: 'c', after: { id: 1 }, source: { table } } });
    await expect(sceneOf().write([from('订单'), from('用户')])).rejects.toThrow(/both 订单 and 用户/);
  });
});

describe('a table without a key', () => {
  const log = sourceTable({ n: INT, v: TEXT });
  const row = (n: number, v: string | null = null) => ({ n, v });
  const snapshot = (...numbers: number[]) =>
    numbers.map((n, at) => log.read(row(n), at === numbers.length - 1 ? 'last' : at === 0 ? 'first' : 'true'));

  it.each(['write', 'writeEach'] as const)('takes updates, deletes and repeated snapshots (%s)', async (write) => {
    const scene = sceneOf();
    const gone = [log.remove(row(1)), { value: null }];
    await scene[write]([...snapshot(1, 1, 1, 2), ...gone, log.update(row(2), row(2, 'b')), log.insert(row(3))]);
    expect(await rowsOf(scene, 'n, v')).toEqual(['1 null', '1 null', '2 b', '3 null']);
    await scene.restart();
    await scene[write]([...snapshot(1, 1, 1, 3), log.read(row(3)), log.read(row(3)), log.read(row(4))]);
    expect(await rowsOf(scene, 'n')).toEqual(['1', '1', '1', '2', '3', '4']);
    expect([scene.rejected, scene.ignored, scene.losses]).toEqual([[], [], []]);
  });

  it('refuses a change without its old row, and stops at one whose old row it lacks', async () => {
    const scene = sceneOf();
    await scene.writeEach([log.insert(row(1)), log.update(null, row(1, 'b'))]);
    await expect(scene.write([log.remove(row(2)), log.insert(row(3))])).rejects.toThrow(/lacks a row.*primary key/);
    expect([await rowsOf(scene, 'n'), scene.rejected]).toEqual([['1'], [expect.stringMatching(/lacks its old row/)]]);
  });

  it('is swept by offsets, and may gain a key and lose it again', async () => {
    const scene = sceneOf();
    await scene.write([log.insert(row(1)), log.insert(row(1)), log.insert(row(2))]);
    await scene.resync([log.read(row(1))]);
    expect(await rowsOf(scene, 'n')).toEqual(['1']);
    const withKey = sourceTable({ id: INT, n: INT, v: TEXT }, ['id']);
    await scene.resync([withKey.read({ id: 1, ...row(1) })]);
    expect(await rowsOf(scene, 'id, n')).toEqual(['1 1']);
    await scene.write([sourceTable({ id: INT, n: INT, v: TEXT }).insert({ id: 1, ...row(5) })]);
    expect([await rowsOf(scene, 'id, n'), scene.rejected]).toEqual([['1 1', '1 5'], []]);
  });
});

describe('a key', () => {
  const tenants = sourceTable({ id: INT, v: TEXT, tenant: INT }, ['tenant', 'id']);
  const first = [1, 2, 3].map((id) => orders.insert({ id, v: 'old' }));

  it('that gains a column finds the older rows by the former key, until the sweep', async () => {
    const scene = sceneOf();
    await scene.write([...first, tenants.remove({ tenant: 5, id: 2 }), tenants.insert({ tenant: 6, id: 1 })]);
    await scene.restart();
    await scene.write([tenants.update({ tenant: 5, id: 1 }, { tenant: 5, id: 1, v: 'new' })]);
    expect(await rowsOf(scene, 'tenant, id, v')).toEqual(['5 1 new', '6 1 null', 'null 3 old']);
    await scene.resync([tenants.read({ tenant: 5, id: 1 }), tenants.read({ tenant: 6, id: 1 }), orders.sweep({ id: 1 })]);
    expect([await rowsOf(scene, 'tenant, id'), scene.rejected]).toEqual([['5 1', '6 1'], []]);
    expect((await scene.table.metadata()).properties?.['flotilla.key']).not.toContain('former');
  });

  it('that loses a column is not changed back by a partition that lags', async () => {
    const scene = sceneOf();
    const at = (partition: number, timestamp: number, record: Given) => ({ ...record, partition, timestamp });
    await scene.write([at(0, 1, tenants.insert({ tenant: 5, id: 1 })), at(0, 5, orders.update(null, { id: 1, v: 'new' }))]);
    await scene.restart();
    await scene.write([at(1, 2, tenants.remove({ tenant: 6, id: 1 }))]);
    expect([await rowsOf(scene, 'tenant, id, v'), scene.ignored]).toEqual([['null 1 new'], [expect.stringMatching(/before a change/)]]);
    await scene.write([at(1, 6, tenants.insert({ tenant: 6, id: 1 })), at(1, 6, tenants.insert({ tenant: 7, id: 1 }))]);
    expect(await rowsOf(scene, 'tenant, id')).toEqual(['6 1', '7 1', 'null 1']);
  });

  it('is refused if the configuration names other ids', async () => {
    const scene = sceneOf({ 'iceberg.tables.default-id-columns': 'id' });
    await scene.write([...first, tenants.insert({ tenant: 6, id: 1 })]);
    expect([await rowsOf(scene, 'id'), scene.rejected]).toEqual([['1', '2', '3'], [expect.stringMatching(/identifies rows by id/)]]);
  });
});

describe('a sweep', () => {
  const fill = (scene: CopyScene) => scene.write([1, 2, 3].map((id) => orders.insert({ id, v: 'old' })));

  it.each([{}, VERSION_3])('removes the rows without a record since the mark, and clears a renamed column, with %j', async (config) => {
    const scene = sceneOf(config);
    const renamed = sourceTable({ id: { type: 'int64' }, w: TEXT }, ['id']);
    await fill(scene);
    // The key has other bytes now, so the source's sweep deletes the old key of the live row 1 too.
    const resync = await scene.beginResync([renamed.read({ id: 1, w: 'old' }), orders.sweep({ id: 1 }), orders.sweep({ id: 2 })]);
    await scene.write([renamed.insert({ id: 4, w: 'new' })]);
    await (await scene.open()).sweep(resync);
    expect(await rowsOf(scene, 'id, v, w')).toEqual(['1 null old', '4 null new']);
  });

  it("keeps a row that only the source's sweep has written again", async () => {
    const scene = sceneOf();
    await fill(scene);
    const removal = orders.sweep({ id: 1 });
    await scene.resync([removal, { ...orders.read({ id: 1 }), headers: removal.headers ?? [] }]);
    expect(await scene.table.ids()).toEqual([1]);
  });

  it('empties the table if the source is empty, and leaves a log alone', async () => {
    const copy = sceneOf();
    const log = sceneOf({ 'iceberg.tables.apply-change-events': false });
    for (const scene of [copy, log]) {
      await scene.write([{ key: { id: 1 }, value: { op: 'c', after: { id: 1 }, source: { db: 'a' } } }]);
      await scene.resync([]);
    }
    expect([await copy.table.rows(), await rowsOf(log, 'op')]).toEqual([[], ['c']]);
  });

  it('follows rows that a compaction moves, and spares those that are written meanwhile', async () => {
    const scene = sceneOf();
    await fill(scene);
    const resync = await scene.beginResync([orders.read({ id: 1 })]);
    scene.before(isCommit, () => scene.writeEach([3, ...range(10, 21)].map((id) => orders.insert({ id }))));
    await (await scene.open()).sweep(resync);
    expect((await scene.table.lineage()).map(({ summary }) => summary?.['operation'])).toContain('replace');
    expect(await scene.table.ids()).toEqual([1, 3, ...range(10, 21)]);
  });

  it('deletes only the named rows of a shared table, and says if there may be more', async () => {
    const scene = sceneOf();
    await fill(scene);
    await scene.write([{ ...orders.insert({ id: 9 }), topic: 'shard' }]);
    await scene.resync([orders.read({ id: 1 }), orders.sweep({ id: 1 }), orders.sweep({ id: 2 })], { mayHaveLostKeys: true });
    expect([await scene.table.ids(), scene.losses]).toMatchObject([[1, 3, 9], [{ kind: 'lost', unit: 'gap' }]]);
  });

  it("deletes nothing if the records do not have the table's key", async () => {
    const scene = sceneOf({ 'iceberg.tables.evolve-schema-enabled': false });
    await fill(scene);
    const records = [sourceTable({ id: INT, tenant: INT }, ['tenant', 'id']).read({ tenant: 5, id: 1 })];
    await expect(scene.resync(records)).rejects.toThrow(/live rows would be deleted/);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[1, 2, 3], [expect.stringMatching(/evolve-schema-enabled/)]]);
  });
});

describe('the warning of stale rows', () => {
  const grown = sourceTable({ id: INT, v: TEXT, priority: INT }, ['id']);
  const records = [orders.insert({ id: 1 }), grown.insert({ id: 2, priority: 1 })];

  it('is left to a source of this cluster', async () => {
    const scene = sceneOf();
    scene.hasChangeSource = true;
    await scene.writeEach(records);
    expect(scene.warnings.size).toBe(0);
  });

  it('survives a restart, and ends as it advises', async () => {
    const scene = sceneOf();
    await scene.writeEach(records);
    scene.warnings.clear();
    await scene.restart();
    expect([...scene.warnings.values()]).toEqual([expect.stringMatching(/changed priority.*property flotilla.stale-columns/)]);
    await scene.table.update({ action: 'remove-properties', removals: ['flotilla.stale-columns'] });
    await scene.write([grown.read({ id: 1, priority: 1 })]);
    expect([scene.warnings.size, await rowsOf(scene, 'id, priority')]).toEqual([0, ['1 1', '2 1']]);
  });
});

it.each(seeds([1, 2], 1))('two tasks that lag behind random migrations end equal to their source (seed %d)', async (seed) => {
  const random = new SeededRandom(seed);
  const scene = sceneOf();
  scene.hasChangeSource = true;
  const tasks = [await scene.open(), await scene.open()];
  const waiting: ReturnType<CopyScene['records']>[] = [[], []];
  const truth = new Map<number, number>();
  const KEYS = [['id'], ['id', 'tenant'], ['code']];
  let shape = { key: ['id'], isText: false };
  let timestamp = 0;
  const tableNow = () =>
    sourceTable({ id: INT, v: shape.isText ? TEXT : INT, ...Object.fromEntries(shape.key.map((name) => [name, INT])) }, shape.key);
  const rowOf = (id: number) => {
    const v = truth.get(id) ?? 0;
    return { ...Object.fromEntries(shape.key.map((name) => [name, id + name.length])), id, v: shape.isText ? String(v) : v };
  };
  const send = (id: number, given: Given) => {
    const partition = (id + KEYS.indexOf(shape.key) + 2) % 2;
    waiting[partition]?.push(...scene.records([{ ...given, partition, timestamp: ++timestamp }]));
  };
  const catchUp = async (partition: number) => {
    await deliver(tasks[partition] ?? (await scene.open()), waiting[partition] ?? []).catch(async (error) => {
      expect(error.message).toMatch(/starts again/);
      tasks[partition] = await scene.open();
      await deliver(tasks[partition], waiting[partition] ?? []);
    });
    waiting[partition] = [];
  };
  for (const round of range(0, 12)) {
    if (round > 0 && random.chance(0.5)) shape = { key: random.pick(KEYS), isText: random.chance(0.3) };
    if (random.chance(0.3)) truth.delete(random.below(12));
    for (const id of range(0, 4).map(() => random.below(12))) {
      if (truth.has(id) && random.chance(0.3)) {
        send(id, tableNow().remove(rowOf(id)));
        truth.delete(id);
        continue;
      }
      truth.set(id, round);
      send(id, tableNow().update(null, rowOf(id)));
    }
    await catchUp(random.below(2));
  }
  const resync = await scene.beginResync([]);
  for (const id of truth.keys()) send(id, tableNow().read(rowOf(id)));
  for (const partition of random.chance(0.5) ? [0, 1] : [1, 0]) await catchUp(partition);
  await tasks[0]?.sweep(resync);
  expect([await rowsOf(scene, 'id, v'), scene.rejected]).toEqual([Array.from(truth, ([id, v]) => `${id} ${v}`).sort(), []]);
});
