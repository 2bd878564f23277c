/** Stale collections, resyncs and incremental snapshots, against a real MongoDB. */
import type { GivenConfig } from 'flotilla/connect/testing';
import { Binary, BSON, type Collection, type Db, Decimal128, Long, MaxKey, MinKey, ObjectId, Timestamp } from 'mongodb';
import { describe, expect, it } from 'vitest';
import { mongodbChanges } from '../../../connectors/mongodb/index.ts';
import { crash, emptyDropped, lastRows, staleTables, WITH_OUTBOX } from '../debezium/copies.ts';
import { startConnect } from '../kit.ts';
import { changesOn } from './debezium/changes.ts';
import { withMongodb } from './server.ts';

const mongodb = withMongodb();
const { prepare } = changesOn(mongodb);
const numbered = (from: number, count: number) => Array.from({ length: count }, (_, at) => ({ _id: from + at, n: from }));
const canonical = (document: unknown) => BSON.EJSON.stringify(document, { relaxed: false });

async function setUp() {
  const place = prepare();
  const kit = await startConnect({ plugins: [mongodbChanges] });
  const { connect, cluster } = kit;
  const until = (condition: () => unknown) => cluster.until(condition, '2m');
  const stale = () => staleTables(connect, 'c');
  const position = async () => (await connect.offsets('c')).find(({ partition }) => 'server_id' in partition);
  const create = async (more: GivenConfig) => {
    await connect.create('c', { ...place.config, 'json.serialization.mode': 'extended', 'incremental.snapshot.chunk.size': 3, ...more });
    await until(async () => expect((await position())?.offset).toHaveProperty('resume_token'));
  };
  const exists = (namespace: string) => place.database.listCollections({ name: namespace.split('.')[1] }).hasNext();
  /** Empties the copies of dropped collections. Waits until nothing is stale, and the last record of each key equals these collections. */
  const expectEqual = (...names: string[]) =>
    until(async () => {
      await emptyDropped(connect, 'c', exists);
      for (const name of names) {
        const copy = await lastRows<string>(connect, `p.${place.name}.${name}`);
        const documents = await place.database.collection(name).find({}, { promoteValues: false }).toArray();
        expect(copy.map((text) => canonical(BSON.EJSON.parse(text, { relaxed: false }))).sort()).toEqual(documents.map(canonical).sort());
      }
      expect(await stale()).toEqual({});
    });
  const changeOffset = async (change: (offset: Record<string, unknown>) => object, meanwhile?: () => Promise<unknown>) => {
    await kit.setState('STOPPED');
    await meanwhile?.();
    const { partition = {}, offset } = (await position()) ?? {};
    await until(() => connect.ask((all, call) => all.alterOffsets('c', [{ partition, offset: change({ ...offset }) as never }], call)));
    await connect.ask((all, call) => all.setState('c', 'RUNNING', call));
  };
  const resync = (request: object) => connect.ask((all, call) => all.resync('c', request, call));
  return { ...place, ...kit, until, stale, create, expectEqual, changeOffset, resync };
}

type Change = (rows: Collection<never>, database: Db) => Promise<unknown>;

const CHANGES: [string, Change][] = [
  ['a drop', (rows) => rows.drop()],
  ['a drop and new documents', (rows) => rows.drop().then(() => rows.insertMany(numbered(5, 9) as never))],
  ['a dropped database', (_, database) => database.dropDatabase()],
  ['a rename', (rows) => rows.rename('renamed')],
  ['a rename with dropTarget', (_, database) => database.collection('other').rename('rows', { dropTarget: true })],
  [
    '$out',
    (_, database) =>
      database
        .collection('other')
        .aggregate([{ $out: 'rows' }])
        .toArray(),
  ],
];

describe.each(['deployment', 'database', 'collection'])('with capture.scope=%s, the automatic resync repairs', (scope) => {
  it.each(CHANGES)('%s', async (_, change) => {
    const { name, database, rows, connect, create, expectEqual } = await setUp();
    await rows.insertMany(numbered(1, 8));
    await database.collection('other').insertMany(numbered(6, 7) as never);
    await create({ 'capture.scope': scope, 'capture.target': scope === 'collection' ? `${name}.rows` : name });
    const names = scope === 'collection' ? ['rows'] : ['rows', 'other', 'renamed'];
    await expectEqual(...names);
    if (scope === 'database') await crash(connect, () => change(rows as never, database));
    else await change(rows as never, database);
    await expectEqual(...names);
    await rows.insertOne({ _id: 'later' });
    await expectEqual(...names);
  });
});

it("a drop stays stale until the collection comes back, also if the user's pipeline would hide it", async () => {
  const { name, rows, connect, create, until, stale, expectEqual } = await setUp();
  await rows.insertMany(numbered(1, 3));
  await create({ 'cursor.pipeline': '[{"$match": {"operationType": {"$in": ["insert", "delete"]}}}]' });
  await rows.drop();
  await until(async () => expect(await stale()).toEqual({ [`${name}.rows`]: 'It was dropped.' }));
  await crash(connect, () => rows.insertOne({ _id: 2 }));
  await until(async () => expect(await lastRows(connect, `p.${name}.rows`)).toContainEqual('{"_id": {"$numberInt": "2"}}'));
  await expectEqual('rows');
});

it('a reset of the offsets resyncs the collections whose topics have records', async () => {
  const { database, rows, connect, create, until, setState, expectEqual } = await setUp();
  await rows.insertMany(numbered(1, 3));
  await database.createCollection('unwritten');
  await create({});
  await expectEqual('rows');
  await setState('STOPPED');
  await rows.deleteOne({ _id: 1 });
  await until(() => connect.ask((all, call) => all.alterOffsets('c', undefined, call)));
  await connect.ask((all, call) => all.setState('c', 'RUNNING', call));
  await expectEqual('rows');
});

it('ids of all types are paged in order, and a killed resync continues', async () => {
  const { name, database, rows, connect, cluster, create, until, values, topic, expectEqual } = await setUp();
  const scalars = [
    new MinKey(),
    null,
    -1.5,
    1,
    Long.fromString('9007199254740993'),
    Decimal128.fromString('2.5'),
    Number.NaN,
    '',
    'a',
    '$x',
  ];
  const others = [
    {},
    { a: 1 },
    { a: 1, b: [2] },
    new Binary(Buffer.of(1)),
    new ObjectId(),
    false,
    true,
    new Date(5),
    new Timestamp(7n),
    new MaxKey(),
  ];
  const ids = [...scalars, ...others, ...numbered(100, 200).map(({ _id }) => _id)];
  await rows.insertMany(numbered(1, 3));
  await create({ 'collection.include.list': `${name}.rows`, 'incremental.snapshot.chunk.size': 1 });
  await database.command({ insert: 'other', documents: ids.map((_id) => ({ _id })) });
  await database.collection('other').rename('rows', { dropTarget: true });
  await cluster.records(topic, { count: 10, within: '2m' });
  await crash(connect);
  await until(async () => expect(await lastRows(connect, topic)).toHaveLength(ids.length));
  await expectEqual('rows');
  expect((await values(topic)).filter((value) => value?.includes('"incremental"'))).toHaveLength(ids.length);
});

it.each(['change_streams_update_full', 'change_streams'])('with %s, a snapshot never overwrites a newer change', async (mode) => {
  const { name, rows, connect, create, until, values, topic, stale, resync } = await setUp();
  await rows.insertMany(numbered(0, 300));
  await create({
    'capture.mode': mode,
    'snapshot.mode': 'no_data',
    'json.serialization.mode': 'relaxed',
    'incremental.snapshot.chunk.size': 20,
  });
  let isWriting = true;
  const writer = (async () => {
    for (let round = 1; isWriting; round++) await rows.updateMany({ _id: { $mod: [30, round % 30] } } as never, { $set: { n: round } });
  })();
  await resync({ tables: [`${name}.rows`] });
  await until(async () => JSON.stringify(await connect.offsets('c')).includes('"completed":1') && Object.keys(await stale()).length === 0);
  isWriting = false;
  await writer;
  await until(async () => {
    const copy = new Map<number, object>();
    for (const { key, value } of await connect.cluster.records(topic)) {
      const { after, updateDescription } = JSON.parse(value ?? '{}');
      const id = Number(/\d+/.exec(key ?? ''));
      copy.set(id, after ? JSON.parse(after) : { ...copy.get(id), ...JSON.parse(updateDescription.updatedFields) });
    }
    const documents = await rows.find().toArray();
    expect(documents.map(({ _id }) => copy.get(Number(_id)))).toEqual(documents);
  });
  expect((await values(topic)).includes(null)).toBe(false);
});

it('an incremental snapshot takes a condition in JSON', async () => {
  const { name, rows, connect, create, until, topic } = await setUp();
  await rows.insertMany(numbered(1, 20));
  await create({ 'snapshot.mode': 'no_data', 'json.serialization.mode': 'relaxed' });
  const collection = `${name}.rows`;
  const data = {
    'data-collections': [collection],
    'additional-conditions': [{ 'data-collection': collection, filter: '{"_id": {"$gt": 15}}' }],
  };
  await connect.ask((all, call) => all.sendSignal('c', { type: 'execute-snapshot', data }, call));
  await until(async () =>
    expect((await lastRows<string>(connect, topic)).map((text) => JSON.parse(text)._id)).toEqual([16, 17, 18, 19, 20]),
  );
});

describe('a lost resume token', () => {
  async function lose(config: GivenConfig) {
    const kit = await setUp();
    const { database, rows, create, expectEqual, changeOffset } = kit;
    await create(config);
    await rows.insertMany(numbered(1, 5));
    await database.collection('gone').insertOne({});
    await expectEqual('rows', 'gone');
    // The server has no event at this time, as after a restore.
    const otherHistory = (offset: Record<string, unknown>) => ({ ...offset, event: String(BigInt(String(offset['event'])) + 1_000n) });
    await changeOffset(otherHistory, async () => {
      await rows.deleteOne({ _id: 1 });
      await database.collection('gone').drop();
      await database.collection('new').insertOne({});
    });
    return kit;
  }

  it('fails a task with an outbox, until the command in its message is run', async () => {
    const { connect, resync, expectEqual } = await lose(WITH_OUTBOX);
    expect(await connect.failure('c')).toContain('flotilla connect resync --all c');
    await resync({ all: true });
    await expectEqual('rows', 'gone', 'new');
  });

  it('is repaired by the automatic resync, and counted', async () => {
    const { expectEqual, losses } = await lose({});
    await expectEqual('rows', 'gone', 'new');
    await losses('lost records in 1 gap');
  });

  it('is repaired with when_needed too', async () => {
    const { expectEqual } = await lose({ 'snapshot.mode': 'when_needed' });
    await expectEqual('rows', 'gone', 'new');
  });
});

it("the removed collection in an earlier release's offset is resynced", async () => {
  const { name, rows, create, until, values, topic, changeOffset } = await setUp();
  await rows.insertOne({ _id: 1 });
  await create({});
  await changeOffset((offset) => ({ ...offset, removed: `${name}.rows` }));
  await until(async () => expect(await values(topic)).toHaveLength(2));
});
