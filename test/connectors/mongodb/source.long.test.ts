import type { SourceBatch, SourceDefinition } from 'flotilla/connect';
import { TestCluster } from 'flotilla/testing';
import { Binary, BSON, BSONRegExp, Decimal128, type Document, Double, Long, MaxKey, MinKey, ObjectId, Timestamp } from 'mongodb';
import { expect, it, onTestFinished } from 'vitest';
import { mongodbSink, mongodbSource } from '../../../connectors/mongodb/index.ts';
import { freePorts } from '../../processes.ts';
import { describeSourceFaults } from '../faults.ts';
import { startConnect } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { ServerProcess } from '../server-process.ts';
import { startMongod } from './mongod.ts';
import { uriOf, withMongodb } from './server.ts';
import { sourceOn } from './subjects.ts';

const mongodb = withMongodb();
const { subject, prepare } = sourceOn(mongodb);

describeSourceFaults(subject);

/** Returns the source with a pause after its third page, which lasts until the task ends. */
function pausing(): { source: SourceDefinition; paused: Promise<void> } {
  const { promise, resolve } = Promise.withResolvers<void>();
  let pages = 0;
  const read: SourceDefinition['read'] = async function* (context): AsyncGenerator<SourceBatch> {
    for await (const batch of mongodbSource.read(context)) {
      const isLast = batch.records.length > 0 && ++pages === 3;
      yield isLast ? { ...batch, onStored: resolve } : batch;
      if (isLast) await context.sleep(3_600_000);
    }
  };
  return { source: { ...mongodbSource, read }, paused: promise };
}

it('a copy goes on after a crash, over ids of several types, and the changes meanwhile follow it once', async () => {
  const { config, topic, rows } = prepare();
  const ids = [
    ...Array(150).keys(),
    ...Array.from({ length: 50 }, (_, at) => `text ${at + 10}`),
    { part: 1 },
    new ObjectId(),
    new MaxKey(),
  ];
  await rows.insertMany(ids.map((_id) => ({ _id })));
  const { source, paused } = pausing();
  const { connect, cluster, values, until } = await startConnect({ plugins: [source] });
  await connect.create('c', config);
  await paused;
  expect(await connect.offsets('c')).toMatchObject([{ offset: { copy: 'true', namespace: topic } }]);
  await rows.insertOne({ _id: 1_000 });
  await rows.deleteOne({ _id: 149 });
  await connect.crash();
  await until(async () => expect(await cluster.records(topic)).toHaveLength(ids.length + 2));
  const events = (await values(topic))
    .map((value) => BSON.EJSON.parse(value ?? ''))
    .map((each) => [each.operationType, each.documentKey._id]);
  expect(events).toEqual([...ids.map((id) => ['insert', id]), ['insert', 1_000], ['delete', 149]]);
});

it('a copy that outlasts the snapshot reads the documents as they are', async () => {
  const { config, topic, rows } = prepare();
  await rows.insertMany(Array.from({ length: 200 }, (_, _id) => ({ _id })));
  const admin = mongodb.client().db('admin');
  const { source, paused } = pausing();
  const { connect, cluster, until } = await startConnect({ plugins: [source] });
  await connect.create('c', config);
  await paused;
  const atClusterTime = new Timestamp(BigInt(String((await connect.offsets('c'))[0]?.offset?.['time'])));
  await admin.command({ setParameter: 1, minSnapshotHistoryWindowInSeconds: 0 });
  await until(async () => {
    await mongodb.client().db('other').collection('noise').insertOne({});
    await expect(rows.db.command({ find: 'rows', readConcern: { level: 'snapshot', atClusterTime } })).rejects.toMatchObject({ code: 239 });
  });
  await admin.command({ setParameter: 1, minSnapshotHistoryWindowInSeconds: 300 });
  await rows.insertOne({ _id: 200 });
  await connect.crash();
  await until(async () => expect(await cluster.records(topic)).toHaveLength(202));
  expect((await cluster.records(topic)).map(({ key }) => JSON.parse(key ?? '')._id)).toEqual([...Array(201).keys(), 200]);
});

it('an id keeps the order of its fields, also if one is a number, and a date may be as far as MongoDB allows', async () => {
  const { config, topic, rows } = prepare();
  const idOf = (at: number) =>
    new Map<string, unknown>([
      ['shop', 500 - at],
      ['2024', at],
    ]);
  await rows.insertMany(Array.from({ length: 100 }, (_, at) => ({ _id: idOf(100 - at) })));
  const { connect, cluster, until } = await startConnect({ plugins: [mongodbSource] });
  await connect.create('c', { ...config, 'publish.full.document.only': true });
  await until(async () => expect(await cluster.records(topic)).toHaveLength(100));
  await rows.updateOne({ _id: idOf(1) }, [{ $set: { until: { $toDate: Long.MAX_VALUE } } }]);
  const records = await cluster.records(topic, { count: 101 });
  const keyOf = (at: number) => `{"_id": {"shop": ${500 - at}, "2024": ${at}}}`;
  expect(records.map(({ key }) => key)).toEqual([...Array.from({ length: 100 }, (_, at) => keyOf(100 - at)), keyOf(1)]);
  expect(records.at(-1)?.value).toContain('"until": {"$date": 9223372036854775807}');
});

it('a page of the copy reads only its own part of the index', async () => {
  const { config, topic, rows, database } = prepare();
  await rows.insertMany(Array.from({ length: 5_000 }, (_, at) => ({ _id: at % 2 === 0 ? { at } : new ObjectId() })));
  await database.command({ profile: 2 });
  const { connect, cluster } = await startConnect({ plugins: [mongodbSource] });
  await connect.create('c', config);
  await cluster.records(topic, { count: 5_000 });
  const queries = await database.collection('system.profile').find({ 'command.readConcern.level': 'snapshot' }).toArray();
  expect(queries.length).toBeGreaterThan(10);
  expect(queries.filter(({ keysExamined, docsExamined }) => Math.max(keysExamined, docsExamined) > 1_002)).toEqual([]);
});

const ALL_TYPES = {
  _id: new ObjectId('0123456789abcdef01234567'),
  int: 1,
  long: Long.fromBigInt(2n ** 63n - 1n),
  double: new Double(0.5),
  whole: new Double(3e9),
  ordered: new Map([
    ['b', 1],
    ['2', 2],
    ['1', 3],
  ]),
  text: 'ü "q"\n🚢',
  price: Decimal128.fromString('12345678901234567890.10'),
  at: new Date(1_500),
  bytes: new Binary(Uint8Array.of(0, 255), 0x80),
  none: null,
  'a.b c': [{ deep: true }],
  pattern: new BSONRegExp('^a', 'i'),
  time: new Timestamp({ t: 1, i: 2 }),
  least: new MinKey(),
};

it.each(['DefaultJson', 'ExtendedJson'])(
  "with %s, the manual's source and a sink copy every type, update and delete",
  async (formatter) => {
    const { database, config, rows } = prepare();
    const copy = mongodb.newDatabase().collection('copy');
    await rows.insertMany([ALL_TYPES, { _id: 1, n: 1 }, { _id: 2 }]);
    const { connect, until } = await startConnect({ plugins: [mongodbSource, mongodbSink] });
    const { 'connection.uri': uri, collection } = config;
    const own = { 'connection.uri': uri, database: database.databaseName, collection, 'output.json.formatter': formatter };
    await connect.create('in', { ...exampleOf('mongodb.md', 'MongoSourceConnector'), ...own });
    const target = { 'connection.uri': uri, database: copy.dbName, collection: 'copy', topics: `mongo.${database.databaseName}.rows` };
    await connect.create('out', { ...exampleOf('mongodb.md', 'MongoSinkConnector'), ...target, 'value.converter': 'StringConverter' });
    const bytesOf = async (from: typeof rows | typeof copy) =>
      from
        .find({}, { raw: true })
        .sort({ _id: 1 })
        .map((raw) => Buffer.from(raw).toString('hex'))
        .toArray();
    await until(async () => expect(await bytesOf(copy)).toEqual(await bytesOf(rows)));
    await rows.updateOne({ _id: 1 }, { $inc: { n: 1 } });
    await rows.deleteOne({ _id: 2 });
    await until(async () => expect(await bytesOf(copy)).toEqual(await bytesOf(rows)));
    expect(await copy.countDocuments()).toBe(2);
  },
);

it('a stream warns and goes on after its collection is dropped, also if the pipeline hides that, and after a restart', async () => {
  const { config, topic, rows } = prepare();
  const { connect, cluster, until, setState, task } = await startConnect({ plugins: [mongodbSource] });
  await connect.create('c', { ...config, 'startup.mode': 'latest', pipeline: '[{"$match": {"operationType": "insert"}}]' });
  await until(async () => expect(await connect.offsets('c')).toHaveLength(1));
  for (const _id of [1, 2]) {
    await rows.insertOne({ _id });
    await rows.drop();
  }
  await until(async () => expect(await cluster.records(topic)).toHaveLength(2));
  await setState('STOPPED');
  await rows.insertOne({ _id: 3 });
  await setState('RUNNING');
  await until(async () => expect((await cluster.records(topic)).map(({ key }) => key)).toEqual(['{"_id": 1}', '{"_id": 2}', '{"_id": 3}']));
  await until(async () => expect((await task())?.warnings).toEqual([expect.stringContaining(`${topic} was dropped`)]));
});

it('a whole database goes to the mapped topics, and the offset moves while nothing changes', async () => {
  const { config, database } = prepare();
  const name = database.databaseName;
  for (const each of ['a', 'b', 'skipped']) await database.collection(each).insertOne({ each });
  await database.createCollection('view', { viewOn: 'a' });
  const { connect, cluster, until } = await startConnect({ plugins: [mongodbSource] });
  const keys = {
    collection: '',
    'topic.prefix': 'p',
    'topic.namespace.map': `{"${name}.a": "first"}`,
    'copy.existing.namespace.regex': '\\.[abv]',
  };
  await connect.create('c', { ...config, ...keys });
  const offset = async (): Promise<Document | undefined> => (await connect.offsets('c'))[0]?.offset ?? undefined;
  await until(async () => cluster.clock.advance('3s').then(async () => expect(await offset()).toHaveProperty('_id')));
  const topics = (await (await cluster.client()).admin.listTopics()).map((topic) => topic.name).filter((each) => each.startsWith('p.'));
  expect(topics.sort()).toEqual([`p.${name}.b`, 'p.first']);
  const before = await offset();
  await mongodb.client().db('other').collection('noise').insertOne({});
  await until(async () => cluster.clock.advance('3s').then(async () => expect(await offset()).not.toEqual(before)));
});

it('validation names a server that is no replica set, a missing right and a wrong pipeline', async () => {
  const { config, database } = prepare();
  await mongodb
    .client()
    .db('admin')
    .command({ createUser: 'stranger', pwd: 'pw', roles: [{ role: 'read', db: 'other' }] });
  await using alone = new ServerProcess();
  const port = await freePorts(1);
  await startMongod(alone, port);
  const { problems } = await startConnect({ plugins: [mongodbSource] });
  expect(await problems({ ...config, 'connection.uri': `mongodb://127.0.0.1:${port}` })).toContain('is no replica set');
  expect(await problems({ ...config, 'connection.uri': uriOf(mongodb.port(), 'stranger:pw') })).toContain(
    `find, changeStream on ${database.databaseName}.rows`,
  );
  expect(await problems({ ...config, pipeline: '[{"$group": {"_id": 1}}]' })).toMatch(/^pipeline: .*\$group/);
});

it.each([
  ['rows', 'rows', 'other'],
  ['rows', 'other', 'rows'],
  ['', 'rows', 'other'],
])('with collection=%s, a source of documents stops when %s is renamed to %s', async (collection, from, to) => {
  const { config, database, topic } = prepare();
  for (const name of ['rows', 'other']) await database.collection(name).insertOne({});
  const { connect, cluster } = await startConnect({ plugins: [mongodbSource] });
  await connect.create('c', { ...config, collection, 'publish.full.document.only': true, 'errors.tolerance': 'all' });
  await cluster.records(topic, { count: 1 });
  await database.renameCollection(from, to, { dropTarget: true });
  expect(await connect.failure('c')).toContain(`${topic} was dropped, renamed`);
  expect(await connect.offsets('c')).toMatchObject([{ offset: { removed: topic } }]);
});

it('creation and the status say if no changes can come', async () => {
  const { config, database, rows } = prepare();
  await database.createCollection('view', { viewOn: 'rows' });
  const { connect, problems, until, task } = await startConnect({ plugins: [mongodbSource] });
  expect(await problems({ ...config, collection: 'view' })).toMatch(/^collection: .* is a view/);
  const { warnings } = await connect.create('c', { ...config, 'publish.full.document.only': true });
  expect(warnings.map(({ key }) => key)).toEqual(['collection']);
  await until(async () => expect((await task())?.warnings).toEqual([expect.stringContaining('does not exist')]));
  await rows.insertOne({});
  await until(async () => expect((await task())?.warnings).toBeUndefined());
});

it('a time series is refused, also a later one, unless the pipeline leaves it out', async () => {
  const { config, database, rows, topic } = prepare();
  const whole = { ...config, collection: '' };
  await rows.insertOne({});
  const { connect, cluster, problems, until, task } = await startConnect({ plugins: [mongodbSource] });
  await connect.create('c', whole);
  await cluster.records(topic, { count: 1 });
  await database.createCollection('readings', { timeseries: { timeField: 'at' } });
  const refusal = `no change stream for the time series ${database.databaseName}.readings`;
  await until(async () => cluster.clock.advance('5s').then(async () => expect((await task())?.trace).toContain(refusal)));
  expect(await problems(whole)).toContain(refusal);
  expect(await problems({ ...whole, pipeline: '[{"$match": {"operationType": "insert"}}]' })).toContain(refusal);
  expect(await problems({ ...whole, pipeline: '[{"$match": {"ns.coll": {"$ne": "readings"}}}]' })).toBe('');
  await database.dropCollection('readings');
});

it('an event beyond 16 MiB fails the task, and is one record once the pipeline splits it', async () => {
  const { config, database, topic, rows } = prepare();
  await database.createCollection('rows', { changeStreamPreAndPostImages: { enabled: true } });
  await rows.insertOne({ _id: 1, text: 'a'.repeat(9 << 20) });
  const cluster = await TestCluster.start({ settings: { 'flotilla.wal.file.bytes': '64MiB' } });
  onTestFinished(() => cluster.close());
  const { connect, until, values, setState } = await startConnect({ plugins: [mongodbSource], cluster });
  await (await cluster.client()).admin.createTopic({ name: topic, partitions: 1, configs: { 'max.message.bytes': String(20 << 20) } });
  const images = { ...config, 'startup.mode': 'latest', 'change.stream.full.document.before.change': 'whenAvailable' };
  await connect.create('c', images);
  await until(async () => expect(await connect.offsets('c')).toHaveLength(1));
  await rows.replaceOne({ _id: 1 }, { text: 'b'.repeat(9 << 20) });
  expect(await connect.failure('c')).toContain('$changeStreamSplitLargeEvent');
  await connect.create('c', { ...images, pipeline: '[{"$changeStreamSplitLargeEvent": {}}]' });
  await cluster.records(topic, { count: 1 });
  // The offset must hold although that event would not be split now.
  await setState('STOPPED');
  await connect.create('c', config);
  await setState('RUNNING');
  await rows.insertOne({ _id: 2 });
  await cluster.records(topic, { count: 2 });
  const [large, small, ...more] = (await values(topic)).map((value) => JSON.parse(value ?? ''));
  expect(Object.keys(large)).toEqual([...Object.keys(small), 'fullDocumentBeforeChange']);
  expect([large.fullDocumentBeforeChange.text === 'a'.repeat(9 << 20), large.fullDocument.text === 'b'.repeat(9 << 20)]).toEqual([
    true,
    true,
  ]);
  expect([small.documentKey, more]).toEqual([{ _id: 2 }, []]);
});

it('the stage that splits events changes no record of the copy or of a small event', async () => {
  const { config, topic, rows } = prepare();
  await rows.insertOne(ALL_TYPES);
  const { connect, cluster, values } = await startConnect({ plugins: [mongodbSource] });
  const wide = { $addFields: Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`field${at}`, at])) };
  const pipelines = { whole: [wide], split: [wide, { $changeStreamSplitLargeEvent: {} }] };
  for (const [name, stages] of Object.entries(pipelines)) {
    await connect.create(name, { ...config, 'topic.prefix': name, pipeline: JSON.stringify(stages) });
    await cluster.records(`${name}.${topic}`, { count: 1 });
  }
  await rows.insertOne({ ...ALL_TYPES, _id: 2 });
  for (const name of Object.keys(pipelines)) await cluster.records(`${name}.${topic}`, { count: 2 });
  expect(await values(`split.${topic}`)).toEqual(await values(`whole.${topic}`));
});
