/** DuckDB, PyIceberg and Spark read what the sink writes, and the sink goes on from what Spark writes. One file, so Spark starts once. */
import { randomBytes } from 'node:crypto';
import { Decimal, LOGICAL, type Schema, type Value } from 'flotilla/connect';
import { parquetMetadata } from 'hyparquet';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { SEED } from '../../seeds.ts';
import { withServer } from '../with-server.ts';
import { openReaders, type Reader, type Row, timestampText } from './readers.ts';
import { deliver, type Given, isCommit, isCompaction, keyed, range, Scene, structOf, tombstone, UPSERTS, VERSION_3 } from './scene.ts';
import { startIceberg } from './server.ts';
import { byId } from './tables.ts';

const lake = withServer(async (opened) => {
  const server = await startIceberg(opened);
  return { server, ...openReaders(opened, server) };
});
const sceneOf = (config: ConstructorParameters<typeof Scene>[1] = {}) => new Scene(lake().server, config);
const PARTITION_BY = 'iceberg.tables.default-partition-by';

async function expectRows({ table }: Scene, expected: readonly Row[], filter?: string, readers: readonly Reader[] = lake().all) {
  for (const reader of readers) {
    const rows = await reader.scan(table.name, filter).catch((error: Error) => [{ error: error.message.slice(0, 600) }] as Row[]);
    expect.soft(byId(rows.map(({ _kafka, ...row }) => row)), `${reader.name}, where ${filter}`).toEqual(byId(expected));
  }
}

/** A column's schema, and pairs of a record's value and what the readers must find. */
type Column = readonly [Schema, readonly (readonly [Value, unknown])[]];

const same = (...values: readonly Value[]) => values.map((value) => [value, value] as const);
const optional = (schema: Schema): Schema => ({ ...schema, optional: true });
const timestamps = (...all: readonly bigint[]) => all.map((micros) => [micros, timestampText(micros)] as const);
const day = (text: string) => [Date.parse(text) / 86_400_000, text] as const;

function decimals(precision: number, scale: number): Column {
  const parameters = { scale: String(scale), 'connect.decimal.precision': String(precision) };
  const most = 10n ** BigInt(precision) - 1n;
  const values = [-most, -129n, 128n, most].map((unscaled) => new Decimal(unscaled, scale));
  return [{ type: 'bytes', name: LOGICAL.decimal, parameters }, values.map((value) => [value, String(value)])];
}

/** Each column's values are in their order. */
const SCALARS: Readonly<Record<string, Column>> = {
  b: [{ type: 'boolean' }, same(false, true)],
  i: [{ type: 'int32' }, same(-2_147_483_640, -1, 0, 2 ** 31 - 1)],
  l: [{ type: 'int64' }, same(-(2n ** 63n) + 8n, -1n, 2n ** 53n + 1n, 2n ** 63n - 1n)],
  f: [{ type: 'float' }, same(-2.5, 0, 1.5)],
  d: [{ type: 'double' }, same(-1e300, 0.1, 2 ** 60 / 1e9)],
  s: [{ type: 'string' }, same('', 'a/b=c %', 'z'.repeat(20), '\uffff'.repeat(20), '🚢'.repeat(20))],
  y: [{ type: 'bytes' }, same(Buffer.of(), Buffer.of(0, 0x80), Buffer.alloc(20, 0xff))],
  d9: decimals(9, 2),
  d18: decimals(18, 0),
  d19: decimals(19, 4),
  d38: decimals(38, 3),
  dt: [{ type: 'int32', name: LOGICAL.date }, ['1900-01-01', '1969-12-31', '2024-02-29', '9999-12-31'].map(day)],
  ts: [{ type: 'int64', name: 'io.debezium.time.MicroTimestamp' }, timestamps(-31_536_000_000_001n, -1n, 0n, 253_402_300_799_999_999n)],
  tz: [{ type: 'string', name: 'io.debezium.time.ZonedTimestamp' }, same('1969-12-31T23:59:59.999999Z', '2024-02-29T23:00:00.000001Z')],
};

const list = (items: Schema): Schema => optional({ type: 'array', items });
const map = (keys: Schema, values: Schema): Schema => optional({ type: 'map', keys, values });
const NESTED: Readonly<Record<string, Column>> = {
  lists: [list(list(optional({ type: 'int32' }))), same([], [[]], [[1, null], null, [2]])],
  flags: [list({ type: 'boolean' }), same(range(0, 40).map((at) => at % 7 < 3))],
  maps: [
    map({ type: 'int32' }, map({ type: 'string' }, list({ type: 'string' }))),
    same(new Map(), new Map([[1, new Map([['k', ['v']]])]])),
  ],
  // PyIceberg turns a null list of structs into an empty one, whoever wrote it. So the null is the struct's around it.
  structs: [
    structOf({ all: list(optional(structOf({ z: optional({ type: 'double' }) }))) }),
    same({ all: [{ z: null }, null, { z: 1.5 }] }),
  ],
  odd: [{ type: 'double' }, same(Number.NaN, -0, Number.POSITIVE_INFINITY)],
  clock: [{ type: 'int64', name: 'io.debezium.time.MicroTime' }, [[86_399_000_001, '23:59:59.000001']]],
  ...Object.fromEntries(['1st', 'a b', 'größe', 'select', 'x-y', 'Upper', 'p.q'].map((name) => [name, [{ type: 'string' }, same(name)]])),
};

/** Row `id` has each column's value number `id`, and then a null, and so on in turn. */
function tableOf(columns: Readonly<Record<string, Column>>, count: number) {
  const entries = Object.entries(columns);
  const valueSchema = structOf({
    id: { type: 'int32' },
    ...Object.fromEntries(entries.map(([name, [schema]]) => [name, optional(schema)])),
  });
  const rowOf = (id: number, side: 0 | 1) => ({
    id,
    ...Object.fromEntries(entries.map(([name, [, pairs]]) => [name, pairs[id % (pairs.length + 1)]?.[side] ?? null])),
  });
  const records = range(0, count).map((id) => ({ key: { id }, valueSchema, value: rowOf(id, 0) }) as Given);
  return { records, rows: range(0, count).map((id): Row => rowOf(id, 1)) };
}

/** Checks `=` for the column's second value, and `>=` for its last. */
async function expectFilters(scene: Scene, rows: readonly Row[], name: string, readers?: readonly Reader[]): Promise<void> {
  const values = SCALARS[name]?.[1].map(([, value]) => value) ?? [];
  const literalOf = (value: unknown) => (typeof value === 'string' && !/^d\d/.test(name) ? `'${value.replace(/Z$/, '+00:00')}'` : value);
  for (const [operator, value] of Object.entries({ '=': values[1], '>=': values.at(-1) })) {
    const expected = rows.filter((row) => row[name] === value);
    await expectRows(scene, expected, `${name} ${operator} ${literalOf(value)}`, readers);
  }
}

describe('all three readers find', () => {
  it('each type and awkward names, also after upserts and a compaction', async () => {
    const scene = sceneOf(UPSERTS);
    const { records, rows } = tableOf({ ...SCALARS, ...NESTED }, 60);
    await scene.write(records);
    await expectRows(scene, rows);
    for (const round of range(0, 10)) await scene.write(records.slice(5 * round, 5 * round + 6));
    expect((await scene.table.lineage()).map(({ summary }) => summary?.['operation'])).toContain('replace');
    await expectRows(scene, rows);
    expect([scene.rejected, scene.losses, scene.warnings.size]).toEqual([[], [], 0]);
  });

  it("rows through filters that use the files' bounds", async () => {
    const scene = sceneOf();
    const { records, rows } = tableOf(SCALARS, 6);
    for (const first of [0, 2, 4]) await scene.write(records.slice(first, first + 2));
    for (const name of ['i', 'l', 'f', 'd', 's', 'd9', 'd18', 'd19', 'd38', 'dt', 'ts', 'tz']) await expectFilters(scene, rows, name);
    await expectRows(scene, rows.slice(5), 's is null');
  });

  it.each([
    ['b, i, l, d, s, d19, dt, ts, tz', ['l', 's', 'd19', 'dt', 'ts']],
    [
      'bucket(i, 5), bucket(l, 7), bucket(s, 9), bucket(d38, 11), bucket(dt, 3), bucket(tz, 13), bucket(y, 3)',
      ['i', 's', 'd38', 'dt', 'tz'],
    ],
    ['truncate(i, 10), truncate(l, 10), truncate(s, 3), truncate(d9, 50)', ['i', 's', 'd9']],
    ['year(dt), month(ts), day(tz)', ['dt', 'ts', 'tz']],
    ['month(dt), hour(ts), year(tz), hour(_kafka.timestamp)', ['dt', 'ts', 'tz']],
  ])('rows through filters that use the partitions %s', async (partitions, names) => {
    const scene = sceneOf({ ...UPSERTS, [PARTITION_BY]: partitions });
    const { records, rows } = tableOf(SCALARS, 6);
    await scene.write(records);
    await scene.write(records.slice(1, 4));
    await expectRows(scene, rows);
    // DuckDB 2.0 fails on truncated decimals below 0. Version 1.5 did so also in tables that Spark had written.
    const misleadsDuckdb = (name: string) => partitions.includes(`truncate(${name}, 50`);
    for (const name of names) await expectFilters(scene, rows, name, misleadsDuckdb(name) ? [lake().pyiceberg, lake().spark] : undefined);
  });

  it('uuid, fixed and time in a table that somebody else has created, but Spark refuses time', async () => {
    const scene = sceneOf();
    const withTime = sceneOf();
    const row = { id: 1, u: 'f79c3e09-677c-4bbd-a479-3f349cb785e7', x: Buffer.of(0, 255) };
    await scene.table.create({ id: 'int', u: 'uuid', x: 'fixed[2]' });
    await scene.write([{ value: row }]);
    await expectRows(scene, [row], `u = '${row.u}'`);
    await withTime.table.create({ id: 'int', t: 'time' });
    await withTime.write([keyed(1, { t: '23:59:59.000001' })]);
    await expectRows(withTime, [{ id: 1, t: '23:59:59.000001' }], undefined, [lake().duckdb, lake().pyiceberg]);
    await expect(lake().spark.scan(withTime.table.name)).rejects.toThrow(/time/i);
  });

  it('old and new rows after columns were widened, added and left out', async () => {
    const scene = sceneOf({ ...UPSERTS, [PARTITION_BY]: 'bucket(id, 2), n' });
    const part = structOf({ a: { type: 'int32' } });
    const before = structOf({ id: { type: 'int32' }, n: { type: 'int32' }, f: { type: 'float' }, d: decimals(5, 2)[0], gone: part });
    const after = structOf({ more: list(part), id: { type: 'int64' }, n: { type: 'int64' }, f: { type: 'double' }, d: decimals(30, 2)[0] });
    const fields = { n: -5, f: 1.5, d: new Decimal(-150n, 2) };
    await scene.write([1, 2].map((id) => ({ ...keyed(id, { ...fields, gone: { a: 1 } }), valueSchema: before })));
    await scene.write([2, 2 ** 40].map((id) => ({ ...keyed(id, { ...fields, more: [{ a: 2 }] }), valueSchema: after })));
    expect(await scene.table.columns()).toMatchObject({ id: 'long!', f: 'double!', d: 'decimal(30, 2)!', gone: 'struct', more: 'list' });
    const common = { n: -5n, f: 1.5, d: '-1.50' };
    const rows = [
      { id: 1n, ...common, gone: { a: 1 }, more: null },
      ...[2n, 2n ** 40n].map((id) => ({ id, ...common, gone: null, more: [{ a: 2 }] })),
    ];
    await expectRows(scene, rows);
    await expectRows(scene, rows.slice(0, 1), 'id = 1 and n = -5 and f > 1 and d < -1.00');
  });

  it("the record's place, time, key and headers in _kafka", async () => {
    const scene = sceneOf();
    await scene.write([{ key: 'k', value: { id: 1 }, partition: 3, timestamp: 1_500, headers: [{ key: 'h', value: 'v' }] }]);
    const headers = [{ key: 'h', value: Buffer.from('v') }];
    const _kafka = { topic: 't', partition: 3, offset: 0n, timestamp: '1970-01-01T00:00:01.500000Z', key: Buffer.from('k'), headers };
    for (const reader of lake().all) expect(await reader.scan(scene.table.name), reader.name).toEqual([{ id: 1n, _kafka }]);
  });

  it('upserts into files of several row groups, which were uploaded in parts', async () => {
    const scene = sceneOf({ ...UPSERTS, 'iceberg.tables.write-props.write.target-file-size-bytes': 12 << 20 });
    const blobs = range(0, 3_000).map(() => randomBytes(8_000));
    for (const first of [0, 1_000, 2_000]) {
      const records = scene.records(range(first, first + 1_000).map((id) => keyed(id, { v: 0, blob: blobs[id] })));
      await (await scene.task()).write(records);
    }
    await (await scene.task()).flush();
    const [large, small] = (await scene.table.files()).sort((a, b) => b.records - a.records);
    expect(parquetMetadata(new Uint8Array(await scene.table.read(large?.path ?? '')).buffer).row_groups.length).toBeGreaterThan(1);
    expect(small).toBeDefined();
    const ids = [0, 1_999, 2_999];
    await scene.write(ids.map((id) => keyed(id, { v: 1, blob: Buffer.from('__debezium_unavailable_value') })));
    await scene.restart();
    await scene.write([tombstone(1_998)]);
    const rows = ids.map((id) => ({ id: BigInt(id), v: 1n, blob: blobs[id] }));
    await expectRows(scene, rows, 'id = 0 or id = 1998 or id = 1999 or id = 2999');
    expect(await lake().duckdb.query(`select count(*) as n from lake.${scene.table.name}`)).toEqual([{ n: 2_999n }]);
  });
});

describe('with Spark', () => {
  async function run({ table }: Scene, ...statements: readonly string[]): Promise<void> {
    for (const statement of statements) await lake().spark.query(statement.replaceAll('$', table.name));
  }
  const REWRITE = "call lake.system.rewrite_data_files(table => '$', options => map('rewrite-all', 'true'))";
  const EXPIRE = "call lake.system.expire_snapshots(table => '$', older_than => timestamp '2100-01-01 00:00:00')";

  it.each(['v1', 'v2'])('the sink upserts into its table and compacts it (pages of %s)', async (version) => {
    const scene = sceneOf({ ...UPSERTS, 'iceberg.tables.auto-create-enabled': false });
    await run(
      scene,
      `create namespace lake.${scene.table.name.split('.')[0]}`,
      `create table lake.$ (id int, old string, price decimal(20, 2), ok boolean, tags array<struct<k: string>>, m map<string, int>)
        tblproperties ('write.delete.mode' = 'merge-on-read', 'write.parquet.page-version' = '${version}',
          'write.parquet.page-row-limit' = '7', 'write.parquet.compression-codec' = '${version === 'v1' ? 'snappy' : 'gzip'}')`,
      `insert into lake.$ select id, concat('n', id % 3), -id, id % 2 = 0, if(id % 5 = 0, array(), array(named_struct('k', 'a'), null)),
        map('x', id) from range(0, 40)`,
      'delete from lake.$ where id in (3, 4)',
      'alter table lake.$ rename column old to name',
      'alter table lake.$ alter column id type bigint',
      'alter table lake.$ add partition field ok',
    );
    const rowOf = (id: number, name = `n${id % 3}`) => {
      const tags = id % 5 === 0 ? [] : [{ k: 'a' }, null];
      const m = new Map([['x', id]]);
      return { id: BigInt(id), name, price: `${-id}.00`, ok: id % 2 === 0, tags, m };
    };
    const truth = new Map(range(0, 40).flatMap((id) => (id === 3 || id === 4 ? [] : [[id, rowOf(id)]])));
    await scene.write([keyed(4, rowOf(4, 'back')), keyed(5, rowOf(5, 'new')), tombstone(6)]);
    truth.set(4, rowOf(4, 'back')).set(5, rowOf(5, 'new')).delete(6);
    await expectRows(scene, [...truth.values()]);
    // The old partition spec gets ten files of this size.
    await run(scene, 'alter table lake.$ drop partition field ok');
    await scene.restart();
    for (const first of range(4, 13).map((tens) => 10 * tens)) {
      for (const id of range(first, first + 10)) truth.set(id, rowOf(id));
      await scene.write(range(first, first + 10).map((id) => keyed(id, rowOf(id))));
    }
    expect((await scene.table.files()).filter(({ path }) => !path.includes('flotilla-'))).toEqual([]);
    await expectRows(scene, [...truth.values()]);
    expect([scene.rejected, scene.losses, scene.warnings.size]).toEqual([[], [], 0]);
  });

  it('a rewrite just before a commit or a compaction of the sink repeats no row, and an expiry loses no offset', async () => {
    const scene = sceneOf(UPSERTS);
    const records = scene.records([keyed(0, { v: 0 }), keyed(1, { v: 0 }), keyed(0, { v: 1 })]);
    await deliver(await scene.task(), records.slice(0, 2));
    scene.before(isCommit, () => run(scene, REWRITE, EXPIRE));
    await deliver(await scene.task(), records.slice(2));
    await run(scene, "call lake.system.rewrite_manifests('$')", REWRITE, EXPIRE);
    expect(JSON.stringify((await scene.table.metadata()).snapshots?.map(({ summary }) => summary))).not.toContain('flotilla.offsets');
    await deliver(await scene.restart(), records.slice(0, 1));
    scene.before(isCompaction, () => run(scene, REWRITE));
    await scene.writeEach(range(2, 12).map((id) => keyed(id, { v: 0 })));
    const rows = range(0, 12).map((id) => ({ id: BigInt(id), v: BigInt(id === 0) }));
    await expectRows(scene, rows);
  });

  it('both maintain the table at once, while rows change', async () => {
    const random = new SeededRandom(SEED);
    const scene = sceneOf({ ...UPSERTS, [PARTITION_BY]: 'bucket(id, 2)' });
    const truth = new Map([[0, { id: 0n, v: 0n }]]);
    await scene.write([keyed(0, { v: 0 })]);
    let rounds = 0;
    let successes = 0;
    const attempt = (call: string) => run(scene, call).then(() => successes++, String);
    const maintaining = (async () => {
      // Spark gives up a rewrite whose rows the sink has deleted meanwhile.
      for (; rounds < 3; rounds++) for (const call of [REWRITE, EXPIRE]) await attempt(call);
    })();
    for (let v = 1; rounds < 3 || v < 20; v++) {
      const changes = range(0, 3).map(() => {
        const id = random.below(30);
        if (random.chance(0.3)) truth.delete(id);
        else truth.set(id, { id: BigInt(id), v: BigInt(v) });
        return truth.has(id) ? keyed(id, { v }) : tombstone(id);
      });
      await scene.writeAgainAfterOutages(changes);
    }
    await maintaining;
    expect(successes).toBeGreaterThan(0);
    await run(scene, REWRITE, EXPIRE);
    await expectRows(scene, [...truth.values()]);
  });

  describe('in format version 3', () => {
    /** Returns each row's id in the lineage and its last sequence number, by the column `id`. */
    async function lineageOf({ table }: Scene): Promise<Map<unknown, string>> {
      const query = `select id, _row_id as row_id, _last_updated_sequence_number as updated from lake.${table.name}`;
      const spark = byId(await lake().spark.query(query));
      expect(byId(await lake().duckdb.query(query))).toEqual(spark);
      expect(new Set(spark.flatMap(({ row_id }) => row_id ?? [])).size, 'each row has an id of its own').toBe(spark.length);
      return new Map(spark.map(({ id, row_id, updated }) => [id, `${row_id} ${updated}`]));
    }
    const rowsOf = (ids: readonly number[], v = 0) => ids.map((id) => ({ id: BigInt(id), v: BigInt(v) }));

    it('all readers apply sparse, dense and full vectors in several partitions', async () => {
      const scene = sceneOf({ ...UPSERTS, ...VERSION_3, [PARTITION_BY]: 'part', 'iceberg.tables.maintenance-enabled': false });
      const all = range(0, 150_000);
      const isDeleted = (id: number) => id < 70_000 || (id < 140_000 ? id % 3 === 0 : id % 1_000 === 7);
      await scene.write(all.map((id) => keyed(id, { part: Number(id >= 145_000) })));
      for (const half of [0, 1]) await scene.write(all.filter((id) => isDeleted(id) && id % 2 === half).map(tombstone));
      const live = all.filter((id) => !isDeleted(id));
      const sum = BigInt(live.reduce((a, b) => a + b));
      for (const reader of [lake().duckdb, lake().spark])
        expect(await reader.query(`select cast(sum(id) as bigint) as sum from lake.${scene.table.name}`)).toEqual([{ sum }]);
      const isSampled = (id: number) => Math.abs(id - 70_000) < 10 || Math.abs(id - 145_000) < 10;
      const sample = live.filter(isSampled).map((id) => ({ id: BigInt(id), part: BigInt(id >= 145_000) }));
      await expectRows(scene, sample, '(id > 69990 and id < 70010) or (id > 144990 and id < 145010)');
    });

    it('rows keep their lineage through merges of manifests, and through compactions before and after a new column', async () => {
      const scene = sceneOf({ ...UPSERTS, ...VERSION_3 });
      await scene.write(range(0, 4).map((id) => keyed(id, { v: 0 })));
      await scene.write([tombstone(1)]);
      let next = 4;
      for (const fields of [{ v: 0 }, { v: 0 }, { v: 0, more: 1 }]) {
        const before = await lineageOf(scene);
        const paths = (await scene.table.files()).map(({ path }) => path);
        // Each round leaves files of under ten rows, and then files of under a hundred, which are due to be merged again.
        for (const _ of range(0, 10)) {
          const count = before.size < 10 ? 1 : before.size < 100 ? 10 : 100;
          await scene.write(range(next, next + count).map((id) => keyed(id, fields)));
          next += count;
        }
        expect((await scene.table.files()).filter(({ path }) => paths.includes(path)).length).toBeLessThan(paths.length);
        expect([...(await lineageOf(scene))]).toEqual(expect.arrayContaining([...before]));
      }
    });

    it("the sink and Spark merge each other's vectors and files, after an upgrade", async () => {
      const scene = sceneOf({
        ...UPSERTS,
        'iceberg.tables.metadata-column': '',
        'iceberg.tables.auto-create-props.write.delete.mode': 'merge-on-read',
        'iceberg.tables.auto-create-props.write.update.mode': 'merge-on-read',
      });
      await scene.write(range(0, 9).map((id) => keyed(id, { v: 0 })));
      await scene.write([tombstone(0)]);
      await run(scene, "alter table lake.$ set tblproperties ('format-version' = '3')");
      await scene.write([tombstone(1)]);
      await run(scene, 'delete from lake.$ where id = 2', 'update lake.$ set v = 1 where id = 3');
      scene.before(isCommit, () => run(scene, 'delete from lake.$ where id = 4'));
      await scene.write([tombstone(5)]);
      await expectRows(scene, [...rowsOf([3], 1), ...rowsOf([6, 7, 8])]);
      const before = await lineageOf(scene);
      await scene.writeEach(range(10, 18).map((id) => keyed(id, { v: 0 })));
      expect(await scene.table.files()).toHaveLength(1);
      expect([...(await lineageOf(scene))]).toEqual(expect.arrayContaining([...before]));
      await scene.write([tombstone(6)]);
      await run(scene, REWRITE, EXPIRE);
      await scene.write([keyed(7, { v: 1 })]);
      await expectRows(scene, [...rowsOf([3, 7], 1), ...rowsOf([8, ...range(10, 18)])]);
    });

    it("the sink replaces one of the vectors that share a Puffin file of Spark's", async () => {
      const scene = sceneOf({ ...UPSERTS, ...VERSION_3, 'iceberg.tables.auto-create-props.write.delete.mode': 'merge-on-read' });
      for (const first of [0, 3]) await scene.write(range(first, first + 3).map((id) => keyed(id, { v: 0 })));
      await run(scene, 'delete from lake.$ where id in (0, 4)');
      const vectorPaths = (await scene.table.files()).flatMap(({ isData, path }) => (isData ? [] : path));
      expect(vectorPaths).toEqual([vectorPaths[0], vectorPaths[0]]);
      await scene.write([tombstone(5)]);
      await expectRows(scene, rowsOf([1, 2, 3]));
    });

    it("a column's defaults apply to older rows, also after a compaction, and to records that lack the field", async () => {
      const scene = sceneOf({ ...VERSION_3, 'iceberg.tables.metadata-column': '' });
      await scene.write([keyed(0)]);
      const [schema] = (await scene.table.metadata()).schemas;
      const column = { id: 2, name: 'v', required: false, type: 'long', 'initial-default': 1, 'write-default': 2 };
      await scene.table.update(
        { action: 'add-schema', schema: { ...schema, 'schema-id': 1, fields: [...schema!.fields, column] } },
        { action: 'set-current-schema', 'schema-id': -1 },
      );
      await scene.restart();
      await scene.writeEach([keyed(1, { V: null }), keyed(2, { v: 3 }), ...range(3, 10).map((id) => keyed(id))]);
      expect(await scene.table.files()).toHaveLength(1);
      await expectRows(scene, [...rowsOf([0], 1), { id: 1n, v: null }, ...rowsOf([2], 3), ...rowsOf(range(3, 10), 2)]);
    });
  });

  it('its incremental read finds each appended row once, across a compaction', async () => {
    const scene = sceneOf();
    await scene.writeEach(range(0, 12).map((id) => keyed(id)));
    await run(scene, "call lake.system.create_changelog_view(table => '$', changelog_view => 'changes')");
    const changes = await lake().spark.query('select id, _change_type as kind from changes');
    expect(byId(changes)).toEqual(range(0, 12).map((id) => ({ id: BigInt(id), kind: 'INSERT' })));
  });
});
