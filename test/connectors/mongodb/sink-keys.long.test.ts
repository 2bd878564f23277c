/** The sink's strategies, handlers and overrides, on a real server. */
import * as fc from 'fast-check';
import type { GivenConfig } from 'flotilla/connect/testing';
import { type Document, UUID } from 'mongodb';
import { describe, expect, it } from 'vitest';
import { mongodbSink, mongodbSource } from '../../../connectors/mongodb/index.ts';
import { SEED } from '../../seeds.ts';
import { type Sent, startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { uriOf, withMongodb } from './server.ts';
import { sinkOn, sourceOn } from './subjects.ts';

const mongodb = withMongodb();
const { prepare } = sinkOn(mongodb);
const CDC = 'com.mongodb.kafka.connect.sink.cdc';
const ID = '01234567-89ab-cdef-0123-456789abcdef';

const record = (key: unknown, value: unknown): Sent => ({
  ...(key !== null && { key: JSON.stringify(key) }),
  value: value === null ? null : JSON.stringify(value),
});

/** Runs the sink until it has the counts. `repeat` makes it read all records again. */
async function run(keys: GivenConfig, records: readonly Sent[], counts: object) {
  const { config, collection } = prepare();
  const kit = await startConnect({ plugins: [mongodbSink] });
  await kit.send('records', records);
  await kit.connect.create('c', { ...config, ...keys, ...TOLERANT });
  await kit.done(counts);
  const repeat = async () => {
    await kit.setState('STOPPED');
    await kit.until(() => kit.connect.ask((all, call) => all.alterOffsets('c', undefined, call)));
    await kit.setState('RUNNING');
    await kit.done(counts);
  };
  const found = (projection: Document = {}) => collection.find({}, { projection }).toArray();
  return { ...kit, repeat, found };
}

describe('ids', () => {
  const partial = (part: string, type: string, list: string) => ({
    'document.id.strategy': `Partial${part === 'key' ? 'Key' : 'Value'}Strategy`,
    [`document.id.strategy.partial.${part}.projection.type`]: type,
    [`document.id.strategy.partial.${part}.projection.list`]: list,
  });

  it.each([
    [partial('key', 'AllowList', 'a,n.x'), { a: 1, n: { x: 2 } }],
    [partial('value', 'BlockList', 'v,_id'), { w: { deep: 4 } }],
    [
      { 'document.id.strategy': 'PartialValueStrategy', 'value.projection.type': 'whitelist', 'value.projection.list': 'w' },
      { w: { deep: 4 } },
    ],
    [{ 'document.id.strategy': 'UuidProvidedInKeyStrategy' }, new UUID(ID)],
    [{ 'document.id.strategy': 'UuidProvidedInValueStrategy' }, new UUID(ID)],
  ])('%j', async (keys, _id) => {
    const good = record({ _id: ID, a: 1, n: { x: 2, y: 3 } }, { _id: ID.replaceAll('-', ''), v: 3, w: { deep: 4 } });
    const overwrites = { ...keys, 'document.id.strategy.overwrite.existing': true };
    const { found } = await run(overwrites, [good, record({ _id: 'x' }, { _id: 'x' })], { records: 1, deadLetters: 1 });
    expect(await found()).toEqual([{ _id, v: 3, w: { deep: 4 } }]);
  });

  it.each([
    ['string', expect.stringMatching(/^\w{8}-\w{4}-4\w{3}-[89ab]\w{3}-\w{12}$/)],
    ['binary', expect.any(UUID)],
  ])('of UuidStrategy as %s are the same in a repeat', async (format, _id) => {
    const keys = { 'document.id.strategy': 'UuidStrategy', 'document.id.strategy.uuid.format': format };
    const { found, repeat } = await run(keys, [record(null, {}), record(null, {})], { records: 2 });
    await repeat();
    expect(await found()).toEqual([{ _id }, { _id }]);
  });

  it('as business keys find only the same key, and are never a query', async () => {
    const keys = { ...partial('key', 'AllowList', 'a,b'), 'writemodel.strategy': 'ReplaceOneBusinessKeyStrategy' };
    const records = [
      record({ a: 1, b: 2 }, { v: 'old' }),
      record({ a: 1 }, { v: 'without b' }),
      record({ a: 2, b: 2 }, { v: 'gone' }),
      record({ a: 1, b: 2 }, { v: 'new' }),
      record({ a: 2, b: 2 }, null),
      record({ a: { $ne: 0 } }, null),
    ];
    const { found, repeat } = await run({ ...keys, 'delete.on.null.values': true }, records, { records: 5, deadLetters: 1 });
    await repeat();
    expect(await found({ _id: 0 })).toEqual([
      { a: 1, b: 2, v: 'new' },
      { a: 1, v: 'without b' },
    ]);
  });
});

describe('without delete.on.null.values', () => {
  const VIEW = { 'flotilla.view': 'v' };
  const CAPTURED = { '__debezium.context.connectorName': 'any' };
  const withHeaders = (headers: Sent['headers'], records: readonly Sent[]) => records.map((each) => ({ ...each, headers }));
  const event = (connector: string, op: string, after: unknown) => ({ op, source: { connector }, after });

  it.each([
    [{}, { _id: 1 }],
    [{ 'document.id.strategy': 'FullKeyStrategy' }, { _id: 1 }],
    [{ 'document.id.strategy': 'ProvidedInKeyStrategy' }, {}],
    [{ 'document.id.strategy': 'ProvidedInValueStrategy' }, { _id: 1 }],
  ])('a tombstone deletes the document that its key identifies, with %j', async (keys, value) => {
    const { found } = await run(keys, [record({ _id: 1 }, value), record({ _id: 2 }, { _id: 2 }), record({ _id: 1 }, null)], {
      records: 3,
    });
    expect(await found()).toEqual([{ _id: 2 }]);
  });

  it("a view's rows are kept by their whole keys, and other keyed records are appended", async () => {
    const records = [record({ k: null }, { n: 1 }), record({ k: 2 }, { n: 2 }), record({ k: null }, { n: 3 }), record({ k: 2 }, null)];
    expect(await (await run({}, withHeaders(VIEW, records), { records: 4 })).found()).toEqual([{ _id: { k: null }, n: 3 }]);
    expect(await (await run({}, records.slice(0, 3), { records: 3 })).found({ _id: 0 })).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
  });

  it('change events are applied, and a tombstone alone deletes only its own document', async () => {
    const documents = ['1', '"1"'].map((id) => record({ id }, event('mongodb', 'c', `{"_id": ${id}}`)));
    const ofDocuments = await run({}, withHeaders(CAPTURED, [...documents, record({ id: '1' }, null)]), { records: 3 });
    expect(await ofDocuments.found()).toEqual([{ _id: '1' }]);
    const rows = [1, 2, 2].map((id, n) => record({ id }, event('mysql', 'c', { id, n })));
    const ofRows = await run({}, withHeaders(CAPTURED, [...rows, record({ id: 1 }, null)]), { records: 4 });
    expect(await ofRows.found()).toEqual([{ _id: { id: 2 }, n: 2 }]);
  });

  it.each([{}, { 'document.id.strategy': 'ProvidedInValueStrategy' }])('a row whose _id is not its key is bad, with %j', async (keys) => {
    const { found } = await run({ ...keys, 'key.converter': 'JsonConverter' }, withHeaders(VIEW, [record({ k: 1 }, { _id: 7, k: 1 })]), {
      deadLetters: 1,
    });
    expect(await found()).toEqual([]);
  });
});

describe('write models', () => {
  it('InsertOneDefaultStrategy tells a repeat from another document with the same id', async () => {
    const records = [
      record(null, { _id: 1, v: 1 }),
      record(null, { _id: 1, v: 1 }),
      record(null, { _id: 1, v: 2 }),
      record(null, { _id: 2 }),
    ];
    const { found } = await run({ 'writemodel.strategy': 'InsertOneDefaultStrategy' }, records, { records: 3, deadLetters: 1 });
    expect(await found()).toEqual([{ _id: 1, v: 1 }, { _id: 2 }]);
  });

  it.each(['UpdateOneTimestampsStrategy', 'UpdateOneBusinessKeyTimestampStrategy'])('%s keeps the time of the insert', async (model) => {
    const keys = { 'writemodel.strategy': model, 'document.id.strategy': 'FullKeyStrategy' };
    const { found, send, done } = await run(keys, [record({ k: 1 }, { a: 1 })], { records: 1 });
    const [first] = await found();
    await send('records', [record({ k: 1 }, { b: 2 })]);
    await done({ records: 2 });
    const all = await found();
    expect(all).toEqual([{ ...first, b: 2, _insertedTS: first?.['_modifiedTS'], _modifiedTS: expect.any(Date) }]);
    expect(all[0]?.['_modifiedTS']).not.toEqual(first?.['_modifiedTS']);
  });

  it('post-processors run in order', async () => {
    const keys = {
      'post.processor.chain': 'com.mongodb.kafka.connect.sink.processor.BlockListValueProjector,RenameByMapping,NullFieldValueRemover',
      'value.projection.list': 'items.secret,tmp*',
      'field.renamer.mapping': '[{"oldName": "value.a", "newName": "b"}]',
    };
    const records = [record(null, { _id: 1, a: 1, none: null, tmp1: 1, items: [{ secret: 1, n: 2 }] }), record(null, { a: 1, b: 2 })];
    const { found } = await run(keys, records, { records: 1, deadLetters: 1 });
    expect(await found()).toEqual([{ _id: 1, b: 1, items: [{ n: 2 }] }]);
  });
});

describe('handlers', () => {
  it('ChangeStreamHandler keeps a copy equal to its source, from only the changed fields', async () => {
    const source = sourceOn(mongodb).prepare();
    const { config, collection } = prepare();
    const { connect, until } = await startConnect({ plugins: [mongodbSink, mongodbSource] });
    const long = Array.from({ length: 30 }, (_, at) => `element number ${at} of a long array`);
    await source.rows.insertOne({ _id: -1 });
    await connect.create('in', source.config);
    const handler = { 'change.data.capture.handler': `${CDC}.mongodb.ChangeStreamHandler`, 'value.converter': 'StringConverter' };
    await connect.create('c', { ...config, ...handler, topics: source.topic, collection: 'records' });
    await until(async () => (await collection.countDocuments()) === 1);
    const updates: Document[] = [
      { $inc: { 'nested.n': 1 } },
      { $unset: { nested: 1 } },
      { $push: { list: new Date(5) } },
      [{ $set: { list: { $slice: ['$list', 20] } } }],
      [{ $set: { list: { $concatArrays: [['first'], { $slice: ['$list', 1, 10] }] } } }],
    ];
    for (let _id = 0; _id < 8; _id++) await source.rows.insertOne({ _id, list: long });
    for (const [_id, update] of await fc.sample(fc.tuple(fc.nat(7), fc.constantFrom(...updates)), { seed: SEED, numRuns: 40 }))
      await source.rows.updateOne({ _id }, update);
    await source.rows.insertOne({ _id: 8, list: long });
    await source.rows.updateOne({ _id: 8 }, updates[4] as Document);
    await source.rows.replaceOne({ _id: 0 }, { replaced: true });
    await source.rows.deleteOne({ _id: -1 });
    const expected = await source.rows.find().sort({ _id: 1 }).toArray();
    await until(async () => expect(await collection.find().sort({ _id: 1 }).toArray()).toEqual(expected));
  });

  it('count an update without its document, and refuse a dropped collection', async () => {
    const events = [
      { operationType: 'update', documentKey: { _id: 1 }, fullDocument: null, updateDescription: { updatedFields: { a: 1 } } },
      { operationType: 'drop' },
      { no: 'event' },
    ];
    const keys = { 'change.data.capture.handler': `${CDC}.mongodb.ChangeStreamHandler` };
    const { found, losses } = await run(
      keys,
      events.map((event) => record(null, event)),
      { records: 1, deadLetters: 2 },
    );
    expect(await found()).toEqual([]);
    await losses('skipped 1 value', 'sent 2 records to its dead letter topic');
  });

  it("apply Debezium's events of MongoDB, of each release", async () => {
    const event = (id: string, value: object | null) => record({ id }, value);
    const records = [
      event('"a"', { op: 'r', after: '{"_id": "a","n": {"$numberLong": "1"},"list": [1,2,3],"old": 1}' }),
      event('"a"', { op: 'u', after: null, patch: '{"$v": 1,"$set": {"p": 1}}' }),
      event('"a"', { op: 'u', updateDescription: { removedFields: ['old'], truncatedArrays: [{ field: 'list', size: 1 }] } }),
      event('2', { op: 'u', after: '{"_id": 2}' }),
      event('3', { op: 'c', after: '{"_id": 3}' }),
      event('3', { op: 'd' }),
      event('3', null),
      event('{"$ne": 0}', { op: 'd' }),
    ];
    const { found } = await run({ 'change.data.capture.handler': `${CDC}.debezium.mongodb.MongoDbHandler` }, records, {
      skipped: 0,
      records: 8,
    });
    expect(await found()).toEqual([{ _id: 'a', n: 1, list: [1], p: 1 }, { _id: 2 }]);
  });

  it("apply Debezium's relational events, and keep a large value that an update lacks", async () => {
    const records = [
      record({ id: 1 }, { op: 'c', after: { id: 1, n: 1, text: 'long' } }),
      record({ id: 1 }, { op: 'u', after: { id: 1, n: 2, text: '__debezium_unavailable_value' } }),
      record(null, { op: 'c', after: { a: 1 } }),
      record(null, { op: 'c', after: { a: 2 } }),
      record(null, { op: 'u', before: { a: 1 }, after: { a: 3 } }),
      record(null, { op: 'd', before: { a: 2 } }),
      record(null, { op: 'd', before: {} }),
    ];
    const keys = { 'change.data.capture.handler': `${CDC}.debezium.rdbms.RdbmsHandler` };
    const { found } = await run(keys, records, { records: 6, deadLetters: 1 });
    expect(await found()).toEqual([
      { _id: { id: 1 }, n: 2, text: 'long' },
      { _id: expect.anything(), a: 3 },
    ]);
  });
});

describe('overrides', () => {
  it("in the manual's example give each topic its collection and its handler", async () => {
    const { connect, send, done } = await startConnect({ plugins: [mongodbSink] });
    const insert = '{"operationType": "insert", "documentKey": {"_id": 1}, "fullDocument": {"_id": 1, "at": {"$date": 5}}}';
    await send('mongo.shop.customers', [record('{"_id": 1}', insert)]);
    await send('pg.public.orders', [record({ id: 7 }, { op: 'r', after: { id: 7, total: 3 } })]);
    await connect.create('c', { ...exampleOf('mongodb.md', 'mongodb-sink'), 'connection.uri': uriOf(mongodb.port()) });
    await done({ records: 2 });
    const all = (name: string) => mongodb.client().db('copy').collection(name).find().toArray();
    expect([await all('customers'), await all('orders')]).toEqual([[{ _id: 1, at: new Date(5) }], [{ _id: { id: 7 }, total: 3 }]]);
  });

  it('are checked like the keys that they replace, and decide the guarantee', async () => {
    const { config } = prepare();
    const { connect, problems, send } = await startConnect({ plugins: [mongodbSink] });
    await send('records', ['{}']);
    const own = (key: string, value: string) => ({ ...config, [`topic.override.records.${key}`]: value });
    expect(await problems(own('max.batch.size', 'many'))).toMatch(/^topic.override.records.max.batch.size: Expected a whole number/);
    expect(await problems(own('colection', 'a'))).toMatch(/^topic.override.records.colection: Expected topic.override.TOPIC.KEY/);
    expect(await problems(own('timeseries.timefield', 'a'))).toContain('This key is not supported');
    const history = { ...own('delete.on.null.values', 'true'), 'document.id.strategy': 'UuidStrategy' };
    expect(await problems(history)).toMatch(/^topic.override.records.delete.on.null.values: A tombstone/);
    expect(await problems({ ...own('database', 'a'), database: '' })).toBe('');
    expect(await problems({ ...own('database', 'a'), database: '', topics: 'records,other' })).toContain('other has no database');
    expect(await problems({ ...config, database: '' })).toMatch(/^database: This key is required/);
    const { warnings } = await connect.validate({ ...own('value.projection.list', 'a'), 'topic.override.recods.collection': 'a' });
    expect(warnings.map(({ key }) => key)).toEqual(['topics', 'topic.override.records.value.projection.list']);
    expect((await connect.validate(own('document.id.strategy', 'UuidStrategy'))).guarantee).toBe('exactly-once');
    expect((await connect.validate(own('writemodel.strategy', 'UpdateOneTimestampsStrategy'))).guarantee).toBe('at-least-once');
  });
});
