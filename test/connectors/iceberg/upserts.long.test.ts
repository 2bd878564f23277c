import type { Value } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { withServer } from '../with-server.ts';
import { deliver, type Given, isCommit, keyed, range, Scene, structOf, tombstone, UPSERTS } from './scene.ts';
import { startIceberg } from './server.ts';
import { byId } from './tables.ts';

const server = withServer(startIceberg);
const PLACEHOLDER = '__debezium_unavailable_value';
const IDS = 'iceberg.tables.default-id-columns';

type Fields = { readonly id: number; readonly [name: string]: Value };
const event = (op: string, before: Fields | null, after: Fields | null, more: Partial<Given> = {}): Given => ({
  key: op === 't' ? null : { id: (after ?? before)?.id ?? null },
  value: { op, before, after, source: { table: 'orders' } },
  ...more,
});
const insert = (row: Fields, more?: Partial<Given>) => event('c', null, row, more);
const update = (row: Fields) => event('u', null, row);
const truncate = (more?: Partial<Given>) => event('t', null, null, more);

/** Changes must give the same table in one commit and in many. */
describe.each([
  ['in one commit', (scene: Scene, records: readonly Given[]) => scene.write(records)],
  ['in a commit each', (scene: Scene, records: readonly Given[]) => scene.writeEach(records)],
  [
    'with a restart before each',
    async (scene: Scene, records: readonly Given[]) => {
      for (const record of records) await scene.restart().then(() => scene.write([record]));
    },
  ],
])('%s', (_, write) => {
  async function run(config: ConstructorParameters<typeof Scene>[1], records: readonly Given[]) {
    const scene = new Scene(server(), config);
    scene.hasChangeSource = true;
    await write(scene, records);
    const { rejected, ignored, losses } = scene;
    return { rows: await scene.table.rows(), told: [...rejected, ...ignored, ...losses.map(({ count, cause }) => `${count}: ${cause}`)] };
  }

  it("Debezium's events are applied without any key of the sink", async () => {
    const records = [
      ...[event('r', null, { id: 1, v: 'a' }), insert({ id: 2, v: 'b' }), update({ id: 1, v: null })],
      // A key changes from 2 to 3.
      ...[event('d', { id: 2 }, null), tombstone(2), insert({ id: 3, v: 'b' })],
    ];
    const rows = [
      { id: 1, v: null },
      { id: 3, v: 'b' },
    ];
    expect(await run({}, records)).toEqual({ rows, told: [] });
  });

  it('a delete before the first row creates no table, and its tombstone is no loss', async () => {
    const scene = new Scene(server());
    await scene.write([event('d', { id: 2 }, null), tombstone(2), truncate()]);
    await write(scene, [insert({ id: 1 })]);
    expect([await scene.table.ids(), scene.ignored, scene.rejected]).toEqual([[1], [], []]);
  });

  it('an id column of a table without a key follows its updates and deletes', async () => {
    const a = { id: 1, mail: 'a' };
    const b = { id: 1, mail: 'b' };
    const c = { id: 2, mail: 'c' };
    const records = [insert(a), insert(c), event('u', a, b), event('d', c, null)];
    const withoutKeys = records.map((record) => ({ ...record, key: null }));
    expect(await run({ [IDS]: 'mail' }, withoutKeys)).toEqual({ rows: [b], told: [] });
  });

  it('a large value that an update leaves out stays', async () => {
    const left = { text: PLACEHOLDER, list: [PLACEHOLDER], bytes: Buffer.from(PLACEHOLDER) };
    const row = { id: 1, v: 0, text: 'long', list: ['a', 'b'], bytes: Buffer.from('old') };
    const records = [insert(row), update({ ...row, ...left, text: 'new' }), update({ ...row, ...left, v: 2 })];
    expect(await run({}, records)).toEqual({ rows: [{ ...row, v: 2, text: 'new', bytes: 'old' }], told: [] });
  });

  it('a placeholder without an earlier row is stored and counted', async () => {
    const records = [insert({ id: 1, text: 'gone' }), event('d', { id: 1 }, null), update({ id: 1, text: PLACEHOLDER })];
    expect(await run({}, records)).toEqual({ rows: [{ id: 1, text: PLACEHOLDER }], told: [expect.stringMatching(/^1: An update left/)] });
  });

  it('a TRUNCATE empties the table', async () => {
    const records = [insert({ id: 1 }), insert({ id: 2 }), update({ id: 2 }), truncate(), insert({ id: 2 }), update({ id: 2 })];
    expect(await run({}, records)).toEqual({ rows: [{ id: 2 }], told: [] });
  });

  it('a TRUNCATE in JSON that leaves its nulls out empties the table', async () => {
    const records = [insert({ id: 1 }), { value: { op: 't', source: {} } }, insert({ id: 2 })];
    expect(await run({}, records)).toEqual({ rows: [{ id: 2 }], told: [] });
  });

  it('a TRUNCATE is a bad record if another partition has brought rows', async () => {
    const records = [insert({ id: 1 }, { partition: 1 }), truncate()];
    expect(await run({}, records)).toEqual({ rows: [{ id: 1 }], told: [expect.stringMatching(/is a TRUNCATE/)] });
  });

  it("a record from before another partition's TRUNCATE is a bad one", async () => {
    const late = [insert({ id: 2 }, { partition: 1, timestamp: 4 }), insert({ id: 3 }, { partition: 1, timestamp: 6 })];
    const records = [insert({ id: 1 }), truncate({ timestamp: 5 }), ...late];
    expect(await run({}, records)).toEqual({ rows: [{ id: 3 }], told: [expect.stringMatching(/older than a TRUNCATE/)] });
  });

  it('events without an id change one of the equal rows', async () => {
    const records = [...Array(3).fill(insert({ id: 1 })), event('u', { id: 1 }, { id: 2 }), event('d', { id: 1 }, null)];
    const withoutKeys = records.map((record) => ({ ...record, key: null }));
    expect(await run({}, withoutKeys)).toEqual({ rows: [{ id: 1 }, { id: 2 }], told: [] });
  });

  it('a key without fields becomes the column _key', async () => {
    const records = [...['a', 'b', 'a'].map((key, id) => ({ key, value: { id } })), { key: 'b', value: null }];
    expect(await run(UPSERTS, records)).toEqual({ rows: [{ _key: 'a', id: 2 }], told: [] });
  });

  it("a tombstone whose key is not the row's id is a bad record, and deletes no other row", async () => {
    const records = [
      { key: '2', value: { id: 1 } },
      { key: '1', value: { id: 2 } },
      { key: '2', value: null },
    ];
    const told = [expect.stringMatching(/its key does not have the row's id/)];
    expect(await run({ ...UPSERTS, [IDS]: 'id' }, records)).toEqual({ rows: [{ id: 1 }, { id: 2 }], told });
  });

  it('a key that has gained a field is a bad record, unless it comes from change capture', async () => {
    const records = [keyed(1), { key: { id: 1, line: 2 }, value: { id: 1 } }];
    expect(await run(UPSERTS, records)).toEqual({ rows: [{ id: 1 }], told: [expect.stringMatching(/source's key has changed/)] });
  });

  it('a field says what a record does', async () => {
    const records = [keyed(1, { op: 'I' }), keyed(2, { op: 'I' }), keyed(1, { op: 'update' }), keyed(2, { op: 'D' }), keyed(3)];
    const told = [expect.stringMatching(/none of I, U, C, R and D/)];
    expect(await run({ 'iceberg.tables.cdc-field': 'op' }, records)).toEqual({ rows: [{ id: 1, op: 'update' }], told });
  });

  it('a table that only gets appends counts a tombstone', async () => {
    const told = [expect.stringMatching(/is a tombstone/)];
    expect(await run({}, [keyed(1), keyed(1), tombstone(1)])).toEqual({ rows: [{ id: 1 }, { id: 1 }], told });
  });

  it('the later timestamp wins among partitions, and the later offset within one', async () => {
    const scene = new Scene(server(), UPSERTS);
    const at = (partition: number, timestamp: number, record: Given) => ({ ...record, partition, timestamp: 2 ** 41 + timestamp });
    await write(scene, [at(0, 9, keyed(1, { v: 'a' })), at(0, 5, keyed(1, { v: 'b' })), at(1, 6, keyed(1, { v: 'c' }))]);
    expect(scene.warnings.size).toBe(0);
    await write(scene, [at(0, 5, keyed(1, { v: 'd' })), at(0, 5, tombstone(1))]);
    expect(await scene.table.rows()).toEqual([{ id: 1, v: 'c' }]);
    expect([...scene.warnings.values()]).toEqual([expect.stringMatching(/out of order/)]);
  });
});

describe('a TRUNCATE', () => {
  it('does not remove what another task has committed meanwhile', async () => {
    const scene = new Scene(server());
    await scene.write([insert({ id: 1 })]);
    const records = scene.records([truncate({ timestamp: 5 })]);
    const other = await scene.open();
    scene.before(isCommit, () => deliver(other, scene.records([insert({ id: 2 }, { partition: 1, timestamp: 6 })])));
    await expect(deliver(await scene.task(), records)).rejects.toThrow(/starts again/);
    await deliver(await scene.open(), records);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[1, 2], [expect.stringMatching(/is a TRUNCATE/)]]);
  });

  it('is not undone by older rows that another task holds', async () => {
    const scene = new Scene(server());
    await scene.write([insert({ id: 1 })]);
    const other = await scene.open();
    const records = scene.records([insert({ id: 2 }, { partition: 1, timestamp: 4 })]);
    await other.write(records);
    await scene.write([truncate({ timestamp: 5 })]);
    await expect(other.flush()).rejects.toThrow(/starts again/);
    await deliver(await scene.open(), records);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[], [expect.stringMatching(/older than a TRUNCATE/)]]);
  });

  it('is a bad record if another connector writes to the table', async () => {
    const scene = new Scene(server());
    await deliver(await scene.open({}, 'other'), scene.records([insert({ id: 2 }, { topic: 'shard' })]));
    await scene.write([insert({ id: 1 }), truncate()]);
    expect([await scene.table.ids(), scene.rejected]).toEqual([[1, 2], [expect.stringMatching(/flotilla.offsets.other/)]]);
  });
});

describe('change events', () => {
  it('are appended as they are if a key says so, and then by the columns of the table', async () => {
    const scene = new Scene(server(), { 'iceberg.tables.apply-change-events': false });
    await scene.write([insert({ id: 1 })]);
    await scene.restart({ 'iceberg.tables.apply-change-events': true });
    await scene.write([update({ id: 1 })]);
    expect((await scene.table.rows()).map(({ op }) => op).sort()).toEqual(['c', 'u']);
  });

  it.each([
    ['a new column with a default', { name: { type: 'string' }, size: { type: 'int32', optional: true, default: 1 } }, 1],
    ['a renamed column', { title: { type: 'string', optional: true } }, 1],
    ['a dropped column', {}, 1],
    ['a new column whose default is not shown', { name: { type: 'string' }, size: { type: 'int32', optional: true } }, 1],
    ['a column that has become optional', { name: { type: 'string', optional: true } }, 0],
    ['a new optional column that has a value', { name: { type: 'string' }, note: { type: 'string', optional: true } }, 1],
  ] as const)('with %s warn if old rows may have other values in the source', async (_, later, count) => {
    const scene = new Scene(server());
    for (const fields of [{ name: { type: 'string' } } as const, later]) {
      const row = {
        id: 1,
        ...Object.fromEntries(Object.entries<{ type: string }>(fields).map(([name, { type }]) => [name, type === 'string' ? 'a' : null])),
      };
      await scene.write([insert(row, { valueSchema: structOf({ after: structOf({ id: { type: 'int32' }, ...fields }) }) })]);
    }
    expect([...scene.warnings.values()]).toEqual(Array(count).fill(expect.stringMatching(/take an incremental snapshot/)));
    expect(await scene.table.ids()).toEqual([1]);
  });
});

it('a delete that has overtaken its row by a commit, as after the topic has gained partitions, keeps it away', async () => {
  const scene = new Scene(server(), UPSERTS);
  const at = (partition: number, timestamp: number, record: Given) => ({ ...record, partition, timestamp });
  await scene.write([at(0, 1, keyed(1))]);
  await scene.write([1, 2, 3].map((id) => at(1, 5, tombstone(id))));
  await scene.write([at(0, 2, keyed(1)), at(0, 3, keyed(2)), at(0, 6, keyed(3))]);
  expect([await scene.table.ids(), [...scene.warnings.keys()]]).toEqual([[3], [`order ${scene.table.name}`]]);
  await scene.write([at(1, 4, keyed(2))]);
  await scene.write([at(0, 4, keyed(2, { v: 1 }))]);
  expect(await scene.table.rows()).toEqual([{ id: 2, v: 1 }, { id: 3 }]);
});

it('an upsert replaces all rows that appends have left with its id', async () => {
  const scene = new Scene(server());
  await scene.write([keyed(1), keyed(1), keyed(2), keyed(2)]);
  await scene.restart(UPSERTS);
  await scene.write([keyed(1)]);
  expect(await scene.table.ids()).toEqual([1, 2, 2]);
});

it('a row that a rollback has brought back is replaced again', async () => {
  const scene = new Scene(server(), UPSERTS);
  await scene.write([keyed(1, { v: 0 }), keyed(2, { v: 0 })]);
  await deliver(await scene.open({}, 'other'), scene.records([{ ...tombstone(1), topic: 'other' }]));
  // This one reads the table without the row.
  const task = await scene.restart();
  await task.write(scene.records([keyed(1, { v: 1 })]));
  scene.before(isCommit, () => scene.table.point(1));
  await task.flush();
  expect((await scene.table.rows()).map(({ v }) => v)).toEqual([1, 0]);
});

it.each(seeds([1], 1))('two tasks that restart and compact keep the table equal to a Map (seed %d)', async (seed) => {
  const random = new SeededRandom(seed);
  const scene = new Scene(server(), { ...UPSERTS, 'iceberg.tables.default-partition-by': 'region' });
  const tasks = [await scene.open(), await scene.open()];
  const truth = new Map<number, Fields>();
  const changeIn = (partition: number, round: number): Given => {
    const row = { id: 2 * random.below(40) + partition, region: random.pick(['north', 'south']), round };
    if (round > 0 && random.chance(0.3)) truth.delete(row.id);
    else truth.set(row.id, row);
    return { ...(truth.has(row.id) ? keyed(row.id, row) : tombstone(row.id)), partition };
  };
  for (const round of range(0, 25)) {
    if (random.chance(0.15)) tasks[random.below(2)] = await scene.open();
    const batches = tasks.map((_, partition) => scene.records(range(0, 8).map(() => changeIn(partition, round))));
    await Promise.all(tasks.map((task, partition) => deliver(task, batches[partition] ?? [])));
    if (round % 6 === 0) expect(await scene.table.rows()).toEqual(byId([...truth.values()]));
  }
  expect((await scene.table.lineage()).map(({ summary }) => summary?.['operation'])).toContain('replace');
  expect([scene.rejected, [...scene.warnings.values()]]).toEqual([[], []]);
});
