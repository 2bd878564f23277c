import type { GivenConfig } from 'flotilla/connect/testing';
import { ObjectId } from 'mongodb';
import { expect, it } from 'vitest';
import { mongodbChanges, mongodbSink } from '../../../connectors/mongodb/index.ts';
import { describeSourceFaults } from '../faults.ts';
import { startConnect } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { changesOn } from './debezium/changes.ts';
import { PASSWORD, uriOf, withMongodb } from './server.ts';

const mongodb = withMongodb();
const { subject, prepare } = changesOn(mongodb);

describeSourceFaults(subject);

async function setUp() {
  const place = prepare();
  const kit = await startConnect({ plugins: [mongodbChanges, mongodbSink], provided: { 'env:MONGODB_PASSWORD': PASSWORD } });
  const { connect, cluster, until } = kit;
  const create = async (more: GivenConfig = {}) => {
    await connect.create('c', { ...place.config, ...more });
    await until(async () => expect((await connect.offsets('c'))[0]?.partition).toEqual({ server_id: 'p' }));
  };
  const brief = ({ key, value }: { key: string | null; value: string | null }) =>
    `${JSON.parse(value ?? '{}').op ?? 'tombstone'}:${/id=(.*)\}/.exec(key ?? '')?.[1]}`;
  const has = (...expected: string[]) => until(async () => expect((await cluster.records(place.topic)).map(brief)).toEqual(expected));
  const warns = (text: string) => until(async () => expect(JSON.stringify(await connect.status('c'))).toContain(text));
  return { ...place, ...kit, create, has, warns };
}

it("the manual's example gives plain documents", async () => {
  const { connect, cluster, until, values } = await setUp();
  const customers = mongodb.client().db('shop').collection<{ _id: number }>('customers');
  await customers.insertOne({ _id: 1, name: 'Ann', password: 'x' } as never);
  const example = exampleOf('mongodb-changes.md', 'MongoDbConnector');
  await connect.create('c', {
    ...example,
    'mongodb.user': 'plain',
    'mongodb.connection.string': `mongodb://127.0.0.1:${mongodb.port()}/?replicaSet=rs`,
  });
  await cluster.records('mongo.shop.customers', { count: 1 });
  await customers.deleteOne({ _id: 1 });
  await until(async () => expect(await values('mongo.shop.customers')).toEqual(['{"_id":1,"name":"Ann"}', null]));
});

it('the older keys work, and the sink keeps a copy from only the changed fields', async () => {
  const { connect, name, rows, topic, until } = await setUp();
  const copy = mongodb.newDatabase();
  await rows.insertOne({ _id: 1, list: [1], old: true });
  await connect.create('c', {
    'connector.class': 'MongoDbConnector',
    'mongodb.hosts': `rs/127.0.0.1:${mongodb.port()}`,
    'mongodb.name': 'p',
    'mongodb.user': 'plain',
    'mongodb.password': PASSWORD,
    'collection.whitelist': `${name}[.]rows`,
    'capture.mode': 'change_streams',
    'key.converter': 'JsonConverter',
  });
  await connect.create('out', {
    'connector.class': 'mongodb-sink',
    topics: topic,
    'connection.uri': uriOf(mongodb.port()),
    database: copy.databaseName,
    'change.data.capture.handler': 'com.mongodb.kafka.connect.sink.cdc.debezium.mongodb.ChangeStreamHandler',
    'key.converter': 'JsonConverter',
  });
  const isEqual = async () => expect(await copy.collection(topic).find().toArray()).toEqual(await rows.find().toArray());
  await until(isEqual);
  await rows.updateOne({ _id: 1 }, { $push: { list: new Date(7) as never }, $unset: { old: 1 } });
  await rows.insertMany([{ _id: 'gone' }, { _id: 'kept' }]);
  await rows.deleteOne({ _id: 'gone' });
  await until(isEqual);
});

it('initial_only takes one snapshot, and initial goes on from it', async () => {
  const { rows, create, has, setState, connect } = await setUp();
  await rows.insertMany([{ _id: 1 }, { _id: 2 }]);
  await create({ 'snapshot.mode': 'initial_only' });
  await has('r:1', 'r:2');
  await rows.insertOne({ _id: 3 });
  await setState('STOPPED');
  await setState('RUNNING');
  await has('r:1', 'r:2');
  await connect.ask((all, call) => all.patch('c', { 'snapshot.mode': 'initial' }, call));
  await has('r:1', 'r:2', 'c:3');
});

it('always takes a snapshot at each start, and misses no delete between them', async () => {
  const { rows, create, has, setState } = await setUp();
  await rows.insertMany([{ _id: 1 }, { _id: 2 }]);
  await create({ 'snapshot.mode': 'always' });
  await has('r:1', 'r:2');
  await setState('STOPPED');
  await rows.deleteOne({ _id: 1 });
  await setState('RUNNING');
  await has('r:1', 'r:2', 'r:1', 'r:2', 'd:1', 'tombstone:1');
});

it('no_data starts at capture.start.op.time, and sends heartbeats', async () => {
  const { rows, create, has, cluster } = await setUp();
  await rows.insertOne({ _id: 1 });
  const time = await mongodb.client().withSession(async (session) => {
    await rows.insertOne({ _id: 2 }, { session });
    return String(session.operationTime?.toBigInt());
  });
  await create({ 'snapshot.mode': 'no_data', 'capture.start.op.time': time, 'heartbeat.interval.ms': 100 });
  await has('c:2');
  await cluster.records('__debezium-heartbeat.p', { count: 3 });
});

it.each(['initial', 'when_needed'])('with %s, an offset of another history is counted and repaired', async (mode) => {
  const { rows, create, has, setState, connect, losses, until } = await setUp();
  await create({ 'snapshot.mode': mode });
  await rows.insertOne({ _id: 1 });
  await has('c:1');
  await setState('STOPPED');
  const [{ partition = {}, offset = {} } = {}] = await connect.offsets('c');
  // The server has no event at this time, as after a restore.
  const other = { ...offset, event: String(BigInt(String(offset?.['event'])) + 1_000n) };
  await until(() => connect.ask((all, call) => all.alterOffsets('c', [{ partition, offset: other }], call)));
  await connect.ask((all, call) => all.setState('c', 'RUNNING', call));
  await has('c:1', 'r:1');
  await losses('lost records in 1 gap');
});

it('only a captured collection that is dropped or replaced is resynced', async () => {
  const { database, rows, create, has, losses, until, connect } = await setUp();
  await rows.insertOne({ _id: 1 });
  // The server cannot be trusted with this pattern, so the connector filters by itself.
  await create({ 'collection.exclude.list': '.*\\.\\p{Alpha}mp' });
  await has('r:1');
  await database.collection('tmp').insertOne({});
  await database.collection('tmp').drop();
  await rows.insertOne({ _id: 2 });
  await has('r:1', 'c:2');
  await losses();
  await database.collection('tmp').insertOne({});
  await database.collection('tmp').rename('rows', { dropTarget: true });
  await until(async () => expect((await connect.status('c')).stale?.count).toBe(0));
  await losses();
});

it('a skipped large document is counted, and a missing image is a warning', async () => {
  const { rows, create, has, losses, warns } = await setUp();
  const oversize = { 'cursor.oversize.handling.mode': 'skip', 'cursor.oversize.skip.threshold': 1_000 };
  await create({ ...oversize, 'capture.mode': 'change_streams_with_pre_image' });
  await rows.insertMany([{ _id: 1, text: 'x'.repeat(2_000) }, { _id: 2 }]);
  await rows.deleteOne({ _id: 2 });
  await has('c:2', 'd:2', 'tombstone:2');
  await losses('skipped 1 record');
  await warns('changeStreamPreAndPostImages');
});

it.each([
  ['legacy', '{"_id": 1,"at": {"$date": 5}}', '{"at": {"$date": "1970-01-01T00:00:00.005Z"}}'],
  ['strict', '{"_id": 1,"at": {"$date": 5}}', '{"at": {"$date": 5}}'],
  ['relaxed', '{"_id": 1,"at": {"$date": "1970-01-01T00:00:00.005Z"}}', '{"at": {"$date": "1970-01-01T00:00:00.005Z"}}'],
  ['extended', '{"_id": {"$numberInt": "1"},"at": {"$date": {"$numberLong": "5"}}}', '{"at": {"$date": {"$numberLong": "5"}}}'],
])('json.serialization.mode=%s', async (mode, after, updatedFields) => {
  const { rows, create, has, values, topic } = await setUp();
  await rows.insertOne({ _id: 1 });
  await create({ 'json.serialization.mode': mode });
  await has('r:1');
  await rows.updateOne({ _id: 1 }, { $set: { at: new Date(5) } });
  await has('r:1', 'u:1');
  expect(JSON.parse((await values(topic))[1] ?? '')).toMatchObject({ after, updateDescription: { updatedFields } });
});

it.each([
  [1, '1'],
  ['7.5', 7.5],
  [new ObjectId('0123456789abcdef01234567'), '0123456789abcdef01234567'],
])('the transform stops before the ids %j and %j share a row, also after a restart', async (first, twin) => {
  const { rows, create, connect, cluster, topic, setState } = await setUp();
  await rows.insertMany([{ _id: first as never }, { _id: 2 }, { _id: '3' }, { _id: new ObjectId() as never }]);
  await create({ transforms: 'row', 'transforms.row.type': 'ExtractNewDocumentState' });
  await cluster.records(topic, { count: 4 });
  await setState('STOPPED');
  await rows.insertOne({ _id: twin });
  await connect.ask((all, call) => all.setState('c', 'RUNNING', call));
  expect(await connect.failure('c')).toContain('one row for both');
});

it.each([
  [{}, ['r:1', 'd:1', 'tombstone:1']],
  [{ 'capture.mode.full.update.type': 'lookup' }, ['r:1', 'u:1', 'd:1', 'tombstone:1']],
])('an update that a delete has overtaken, with %j', async (more, expected) => {
  const { rows, create, has, setState } = await setUp();
  await rows.insertOne({ _id: 1 });
  await create(more);
  await has('r:1');
  await setState('STOPPED');
  await rows.updateOne({ _id: 1 }, { $set: { n: 1 } });
  await rows.deleteOne({ _id: 1 });
  await setState('RUNNING');
  await has(...expected);
});

it('a collection that an edit adds gets its documents', async () => {
  const { rows, name, create, has } = await setUp();
  await rows.insertOne({ _id: 1 });
  await create({ 'collection.include.list': `${name}.other` });
  await create({ 'collection.include.list': `${name}.other,${name}.rows` });
  await has('r:1');
});

it('a time series is refused unless the lists leave it out', async () => {
  const { config, database, name, problems } = await setUp();
  await database.createCollection('readings', { timeseries: { timeField: 'at' } });
  expect(await problems(config)).toMatch(`collection.exclude.list: MongoDB has no change stream for the time series ${name}.readings.`);
  expect(await problems({ ...config, 'collection.exclude.list': `${name}.readings` })).toBe('');
  await database.dropCollection('readings');
});

it('validation names what is wrong', async () => {
  const { config, name, rows, connect, problems } = await setUp();
  await rows.insertOne({});
  const warned = async (more: GivenConfig) => (await connect.validate({ ...config, ...more })).warnings.map(({ key }) => key);
  expect(await warned({ 'collection.include.list': `${name}.rows` })).toEqual([]);
  expect(await warned({ 'collection.include.list': `${name}.rows,rows` })).toEqual(['collection.include.list']);
  expect(await warned({ 'capture.mode': 'change_streams' })).toEqual(['capture.mode']);
  for (const [key, value] of Object.entries({
    'mongodb.connection.string': '',
    'mongodb.hosts': 'a/h:1;b/h:2',
    'collection.include.list': '(',
    'database.exclude.list': 'a',
    'field.renames': 'a.b:c',
    'snapshot.collection.filter.overrides': 'a.b',
    'cursor.pipeline': '[{"$group": {"_id": 1}}]',
  }))
    expect(await problems({ ...config, [key]: value })).toMatch(new RegExp(`^${key}: `));
  await mongodb
    .client()
    .db('admin')
    .command({ createUser: 'one', pwd: PASSWORD, roles: [{ role: 'read', db: name }] });
  expect(await problems({ ...config, 'mongodb.user': 'one' })).toMatch(/^capture.scope: .*on all databases/);
  expect(await problems({ ...config, 'mongodb.user': 'one', 'capture.scope': 'database', 'capture.target': name })).toBe('');
});
