/** The sink with a real Nessie, which shows only a table's newest snapshot, and keeps the history in its own commits and branches. */
import { randomUUID } from 'node:crypto';
import { isOutage } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { withServer } from '../with-server.ts';
import { startNessie } from './nessie.ts';
import { openReaders } from './readers.ts';
import { answerOf, deliver, isCommit, isCompaction, keyed, range, Scene, tombstone, UPSERTS, VERSION_3 } from './scene.ts';
import { byId, TestTable } from './tables.ts';

const lake = withServer(async (opened) => {
  const nessie = await startNessie(opened);
  return { nessie, ...openReaders(opened, nessie) };
});
const rows = (from: number, to: number, fields?: object) => range(from, to).map((id) => keyed(id, fields));
const HOUR_MS = 3_600_000;

/** Returns a scene on a branch of its own, so that a rollback concerns no other test. */
async function sceneOnBranch(config: ConstructorParameters<typeof Scene>[1] = {}) {
  const branch = `branch-${randomUUID().slice(0, 8)}`;
  await lake().nessie.createBranch(branch, 'main');
  return { branch, scene: new Scene(lake().nessie.on(branch), config) };
}

it('a new table takes appends through its compaction, restarts and a reset of the offsets', async () => {
  const scene = new Scene(lake().nessie);
  const records = scene.records(rows(0, 15));
  for (const record of records.slice(0, 10)) await deliver(await scene.task(), [record]);
  expect(await scene.table.lineage()).toMatchObject([{ summary: { operation: 'replace' } }]);
  await deliver(await scene.restart(), records.slice(10, 12));
  await deliver(await scene.restart(), records);
  expect([await scene.table.ids(), [...scene.warnings]]).toEqual([range(0, 15), []]);
});

it('upserts, deletes, partitions and new columns give a table that PyIceberg reads', async () => {
  const scene = new Scene(lake().nessie, { ...UPSERTS, 'iceberg.tables.default-partition-by': 'bucket(id, 2)' });
  await scene.write(rows(0, 20, { v: 0 }));
  await scene.writeEach(range(0, 12).map(() => keyed(3, { v: 1 })));
  await scene.restart();
  await scene.write([tombstone(0), keyed(1, { v: 2, more: { tags: ['a'] } })]);
  const read = await lake().pyiceberg.scan(scene.table.name);
  const expected = range(1, 20).map((id) => ({
    id: BigInt(id),
    v: id === 1 ? 2n : BigInt(id === 3),
    more: id === 1 ? { tags: ['a'] } : null,
  }));
  expect(byId(read.map(({ _kafka, ...row }) => row))).toEqual(expected);
  expect([...scene.warnings]).toEqual([]);
});

it("Spark's inserts, deletes and rewrites are no rollback", async () => {
  const scene = new Scene(lake().nessie, { ...UPSERTS, 'iceberg.tables.metadata-column': '' });
  const run = (statement: string) => lake().spark.query(statement.replace('$', scene.table.name));
  const records = scene.records([...rows(0, 3, { v: 0 }), keyed(0, { v: 1 }), keyed(7, { v: 1 })]);
  await deliver(await scene.task(), records.slice(0, 3));
  await run('insert into lake.$ values (7, 0), (8, 0)');
  await run('delete from lake.$ where id = 1');
  scene.before(isCommit, () => run("call lake.system.rewrite_data_files(table => '$', options => map('rewrite-all', 'true'))"));
  await deliver(await scene.task(), records.slice(3, 4));
  await run('delete from lake.$ where id = 8');
  await deliver(await scene.restart(), records);
  const read = await run('select concat(id, "=", v) as row from lake.$ order by id');
  expect([read.map(({ row }) => row), [...scene.warnings]]).toEqual([['0=1', '2=0', '7=1'], []]);
});

it('tasks that commit at the same time lose no row, and see no rollback', async () => {
  const scene = new Scene(lake().nessie, UPSERTS);
  await scene.write([keyed(0)]);
  await Promise.all(
    range(1, 4).map(async (partition) => {
      const task = await scene.open();
      for (const id of range(10 * partition, 10 * partition + 10)) await deliver(task, scene.records([{ ...keyed(id), partition }]));
    }),
  );
  expect([await scene.table.ids(), [...scene.warnings]]).toEqual([[0, ...range(10, 40)], []]);
});

it.each([
  ['a commit', isCommit],
  ['a compaction', isCompaction],
])('%s whose answer is lost is not repeated, although a later snapshot hides it', async (_, matches) => {
  const scene = new Scene(lake().nessie);
  await scene.writeEach(rows(0, 9));
  const other = await scene.open({ 'iceberg.tables.maintenance-enabled': false });
  scene.once(matches, async (_, send) => {
    await send();
    await deliver(other, scene.records([{ ...keyed(10), partition: 1 }]));
    return answerOf(504);
  });
  await scene.writeAgainAfterOutages([keyed(9)]);
  expect(await scene.table.ids()).toEqual(range(0, 11));
});

it.each(['false', 'true'])('earlier commits and other branches keep their files, with gc.enabled=%s', async (isEnabled) => {
  const { branch, scene } = await sceneOnBranch({
    'iceberg.tables.auto-create-props.gc.enabled': isEnabled,
    'iceberg.tables.auto-create-props.flotilla.history.max-snapshots': 1,
  });
  const { nessie } = lake();
  await scene.writeEach(rows(0, 2));
  await nessie.createBranch(`${branch}-old`, branch);
  await scene.writeEach(rows(2, 5));
  const earlier = await nessie.head(branch);
  for (const id of range(5, 15)) {
    scene.ahead.monotonicMs += HOUR_MS;
    await scene.write([keyed(id)]);
  }
  expect([await scene.table.ids(), [...scene.warnings]]).toEqual([range(0, 15), []]);
  expect(await new TestTable(nessie.on(`${branch}-old`), scene.table.name).ids()).toEqual([0, 1]);
  await nessie.assign(branch, earlier);
  expect(await scene.table.ids()).toEqual(range(0, 5));
});

describe("a rollback of Nessie's branch", () => {
  /** Commits the records 0 to 4, and rolls back so that the table keeps the first `kept`. Record 5 is not written yet. */
  async function rollBack(kept: number) {
    const { branch, scene } = await sceneOnBranch();
    await scene.table.create({ id: 'long' });
    const records = scene.records(rows(0, 6));
    await deliver(await scene.task(), records.slice(0, kept));
    const earlier = await lake().nessie.head(branch);
    await deliver(await scene.task(), records.slice(kept, 5));
    await lake().nessie.assign(branch, earlier);
    return { scene, records };
  }

  it.each([0, 2])('to %d records fails the task, and a reset of the offsets writes just the missing ones', async (kept) => {
    const { scene, records } = await rollBack(kept);
    await expect(deliver(await scene.task(), records.slice(5))).rejects.toSatisfy(isOutage);
    await expect(deliver(await scene.restart(), records.slice(5))).rejects.toThrow(`rolled back, and lacks t-0 from offset ${kept} to 4`);
    await deliver(await scene.restart(), records);
    expect([await scene.table.ids(), [...scene.warnings]]).toEqual([range(0, 6), []]);
  });

  it("is still known after another partition's commit", async () => {
    const { scene, records } = await rollBack(2);
    await scene.write([{ ...keyed(9), partition: 1 }]);
    await expect(deliver(await scene.restart(), records.slice(5))).rejects.toThrow('lacks t-0 from offset 2 to 4');
  });

  it('is accepted by removing what the message names', async () => {
    const { scene, records } = await rollBack(2);
    const { message } = await deliver(await scene.restart(), records.slice(5)).catch((error) => error);
    const [, property, Bucket, Key] = /property (\S+), and delete the file s3:\/\/([^/]+)\/(\S+)\.$/.exec(message) ?? [];
    await scene.table.update({ action: 'remove-properties', removals: [property] });
    await lake().nessie.s3.client.deleteObject({ Bucket, Key });
    await deliver(await scene.restart(), records.slice(5));
    expect([await scene.table.ids(), [...scene.warnings]]).toEqual([[0, 1, 5], []]);
  });

  it("is found by the group's offsets if the copy is gone", async () => {
    const { scene, records } = await rollBack(2);
    const { message } = await deliver(await scene.restart(), records.slice(5)).catch((error) => error);
    const [, Bucket, Key] = /delete the file s3:\/\/([^/]+)\/(\S+)\.$/.exec(message) ?? [];
    await lake().nessie.s3.client.deleteObject({ Bucket, Key });
    await expect(deliver(await scene.restart(), records.slice(5))).rejects.toThrow('rolled back, and lacks t-0 from offset 2 to 4');
    await deliver(await scene.restart(), records);
    expect(await scene.table.ids()).toEqual(range(0, 6));
  });

  it('is not suspected because of records that the sink has left out or rejected', async () => {
    const { scene } = await sceneOnBranch();
    await scene.table.create({ id: 'long' });
    await scene.write([keyed(0), tombstone(0), { value: { id: 'text' } }]);
    await scene.restart();
    await scene.write([keyed(1)]);
    expect([await scene.table.ids(), scene.rejected.length]).toEqual([[0, 1], 1]);
  });

  it('is not seen in a branch that is behind another', async () => {
    const { branch, scene } = await sceneOnBranch();
    await scene.write(rows(0, 2));
    await lake().nessie.createBranch(`${branch}-b`, branch);
    const records = scene.records(rows(2, 4));
    await deliver(await scene.task(), records);
    await deliver(await scene.open(lake().nessie.on(`${branch}-b`).config), records.slice(0, 1));
    expect([...scene.warnings]).toEqual([]);
  });
});

it.each(['', '/', '/main%7Clake', '/%7Clake'])('the address may end with "/iceberg%s"', async (ending) => {
  const scene = new Scene(lake().nessie, { 'iceberg.catalog.uri': lake().nessie.url + ending });
  await scene.write([keyed(0)]);
  expect(await scene.table.ids()).toEqual([0]);
});

it("a table's own branch is refused before the table is created", async () => {
  const scene = new Scene(lake().nessie, { 'iceberg.tables.default-commit-branch': 'audit' });
  await expect(scene.write([keyed(0)])).rejects.toThrow(/name a branch of Nessie at the end of iceberg.catalog.uri/);
  await expect(scene.table.metadata()).rejects.toThrow(/404/);
});

it('format version 3, which Nessie lacks, is not ignored in silence', async () => {
  const scene = new Scene(lake().nessie, { ...UPSERTS, ...VERSION_3 });
  await scene.writeEach([keyed(0), keyed(0)]);
  expect([...scene.warnings.values()]).toEqual([expect.stringMatching(/gets position deletes, because it has format version 2/)]);
});
