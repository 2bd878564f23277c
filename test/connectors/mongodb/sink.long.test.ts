import { TestCluster } from 'flotilla/testing';
import { BSON } from 'mongodb';
import { expect, it, onTestFinished } from 'vitest';
import { mongodbSink } from '../../../connectors/mongodb/index.ts';
import { describeSinkFaults } from '../faults.ts';
import { startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { PASSWORD, uriOf, withMongodb } from './server.ts';
import { sinkOn } from './subjects.ts';

const mongodb = withMongodb();
const { subject, prepare } = sinkOn(mongodb);

describeSinkFaults(subject);

const canonical = (documents: unknown) => BSON.EJSON.serialize(documents, { relaxed: false });

it("the manual's example keeps one document for each key, and a key is never a query", async () => {
  const collection = mongodb.client().db('shop').collection('customers');
  const { connect, send, done } = await startConnect({ plugins: [mongodbSink], provided: { 'env:MONGODB_PASSWORD': PASSWORD } });
  const values = [
    ['a', '{"n":1,"old":true}'],
    ['b', '{"n":2}'],
    ['a', '{"n":3}'],
    ['c', '{"n":4}'],
    ['b', null],
    ['{"_id":{"$ne":0}}', null],
  ] as const;
  await send(
    'customers',
    values.map(([key, value]) => ({ key, value })),
  );
  await connect.create('c', {
    ...exampleOf('mongodb.md', 'MongoSinkConnector'),
    'connection.uri': uriOf(mongodb.port(), `root:\${env:MONGODB_PASSWORD}`),
  });
  await done({ records: 6 });
  expect(await collection.find().sort({ _id: 1 }).toArray()).toEqual([
    { _id: 'a', n: 3 },
    { _id: 'c', n: 4 },
  ]);
});

it('types survive, with a schema and without one', async () => {
  const { config, all } = prepare();
  const { connect, send, done } = await startConnect({ plugins: [mongodbSink] });
  const logical = (name: string) => `org.apache.kafka.connect.data.${name}`;
  const fields = [
    { field: '_id', type: 'int32' },
    { field: 'long', type: 'int64' },
    { field: 'whole', type: 'double' },
    { field: 'bytes', type: 'bytes' },
    { field: 'price', type: 'bytes', name: logical('Decimal'), parameters: { scale: '2' } },
    { field: 'day', type: 'int32', name: logical('Date') },
    { field: 'at', type: 'int64', name: logical('Timestamp') },
    { field: 'with space.and dot', type: 'string', optional: true },
  ];
  const payload = { _id: 1, long: 7, whole: 2, bytes: 'AP8=', price: 'B88=', day: 1, at: 1_001, 'with space.and dot': null };
  const plain =
    '{"_id":2,"max":9223372036854775807,"big":3000000000,"exact":12345678901234567890.12,"text":{"$oid":"no id"},"__proto__":[1.5]}';
  await send('records', [JSON.stringify({ schema: { type: 'struct', fields }, payload }), plain]);
  await connect.create('c', config);
  await done({ records: 2 });
  const [typed, untyped] = await all();
  expect(canonical(typed)).toEqual({
    _id: { $numberInt: '1' },
    long: { $numberLong: '7' },
    whole: { $numberDouble: '2.0' },
    bytes: { $binary: { base64: 'AP8=', subType: '00' } },
    price: { $numberDecimal: '19.99' },
    day: { $date: { $numberLong: '86400000' } },
    at: { $date: { $numberLong: '1001' } },
    'with space.and dot': null,
  });
  expect(canonical([untyped?.['max'], untyped?.['big'], untyped?.['exact'], untyped?.['text']])).toEqual([
    { $numberLong: '9223372036854775807' },
    { $numberLong: '3000000000' },
    { $numberDecimal: '12345678901234567890.12' },
    { $oid: 'no id' },
  ]);
  expect(Object.keys(untyped ?? {})).toContain('__proto__');
});

it('a document that MongoDB refuses is a dead letter without its values, and the later ones are written', async () => {
  const { config, collection, all } = prepare();
  await collection.createIndex({ mail: 1 }, { unique: true });
  const cluster = await TestCluster.start({ settings: { 'flotilla.wal.file.bytes': '64MiB' } });
  onTestFinished(() => cluster.close());
  const { connect, send, done } = await startConnect({ plugins: [mongodbSink], cluster });
  await (await cluster.client()).admin.createTopic({ name: 'large', partitions: 1, configs: { 'max.message.bytes': String(20 << 20) } });
  await send(
    'records',
    ['private', 'private', 'other'].map((mail, _id) => JSON.stringify({ _id, mail })),
  );
  const producer = (await cluster.client()).producer();
  await producer.send('large', { value: JSON.stringify({ text: 'x'.repeat(17 << 20) }) });
  await connect.create('c', { ...config, topics: 'records,large', ...TOLERANT });
  await done({ records: 2, deadLetters: 2 });
  expect((await all()).map(({ mail }) => mail)).toEqual(['private', 'other']);
  const reasons = (await cluster.records('dead')).map(({ headers }) => headers['__connect.errors.exception.message']).sort();
  expect(reasons).toEqual([expect.stringMatching(/E11000(?!.*private)/), 'The document is larger than 16 MiB.']);
});

it('waits while writes are blocked, and tolerates only the documents that are at fault', async () => {
  const { config, collection, all } = prepare();
  const block = (global: boolean) => mongodb.client().db('admin').command({ setUserWriteBlockMode: 1, global });
  await collection.createIndex({ place: '2dsphere' });
  const { connect, send, done, until, task } = await startConnect({ plugins: [mongodbSink] });
  await send('records', ['{"_id":1}', '{"_id":2,"place":"nowhere"}', '{"_id":3}']);
  await block(true);
  onTestFinished(async () => void (await block(false)));
  await connect.create('c', { ...config, ...TOLERANT });
  await until(async () => expect(JSON.stringify(await task())).toContain('code 371'));
  await block(false);
  await done({ records: 2, deadLetters: 1 });
  expect(await all()).toHaveLength(2);
});

it("an error that is no document's fault fails the task, whatever its tolerance", async () => {
  const { config, collection } = prepare();
  await mongodb.client().db(collection.dbName).createCollection(collection.collectionName, { viewOn: 'other', pipeline: [] });
  const { connect, send } = await startConnect({ plugins: [mongodbSink] });
  await send('records', ['{"_id":1}']);
  await connect.create('c', { ...config, ...TOLERANT });
  expect(await connect.failure('c')).toContain('is a view');
});

it('UpdateOneDefaultStrategy keeps the other fields, and takes no path from a record', async () => {
  const { config, collection } = prepare();
  const { connect, send, done } = await startConnect({ plugins: [mongodbSink] });
  await send('records', ['{"_id":1,"a":{"b":1}}', '{"_id":1,"c":2}', '{"_id":1,"a.b":3}', '{"_id":2}']);
  await connect.create('c', {
    ...config,
    'writemodel.strategy': 'com.mongodb.kafka.connect.sink.writemodel.strategy.UpdateOneDefaultStrategy',
    ...TOLERANT,
  });
  await done({ records: 3, deadLetters: 1 });
  expect(await collection.find().toArray()).toEqual([{ _id: 1, a: { b: 1 }, c: 2 }, { _id: 2 }]);
});

it("validation names missing rights, and refuses what would use the worker's files or logins", async () => {
  const { config, database } = prepare();
  await mongodb
    .client()
    .db('admin')
    .command({ createUser: 'reader', pwd: 'pw', roles: [{ role: 'read', db: database.databaseName }] });
  const { problems } = await startConnect({ plugins: [mongodbSink] });
  const withUri = (uri: string) => problems({ ...config, 'connection.uri': uri });
  expect(await withUri(uriOf(mongodb.port(), 'reader:pw'))).toMatch(/^database: .*lacks the actions insert, update on /);
  expect(await withUri(`mongodb://127.0.0.1:${mongodb.port()}`)).toMatch(/^connection.uri: .*requires authentication/);
  for (const option of ['tlsCAFile=ca.pem', 'authMechanism=MONGODB-AWS', 'proxyHost=localhost', 'w=0'])
    expect(await withUri(`${uriOf(mongodb.port())}&${option}`)).toMatch(/^connection.uri: (?!MongoDB at)/);
});

it('a member that the server names must be an allowed host too', async () => {
  const { config } = prepare();
  const { problems } = await startConnect({ plugins: [mongodbSink], allowedHosts: ['localhost'] });
  const seed = `mongodb://root:${PASSWORD}@localhost:${mongodb.port()}/`;
  expect(await problems({ ...config, 'connection.uri': `${seed}?directConnection=true` })).toBe('');
  expect(await problems({ ...config, 'connection.uri': seed })).toContain(`has the member 127.0.0.1:${mongodb.port()}`);
});

it('validation warns of the keys by which a copy can differ', async () => {
  const { config } = prepare();
  const { connect, send } = await startConnect({ plugins: [mongodbSink] });
  await send('records', ['{}']);
  const warned = async (more: object) => (await connect.validate({ ...config, ...more })).warnings.map(({ key }) => key);
  expect(await warned({})).toEqual([]);
  expect(await warned({ 'connection.uri': `${config['connection.uri']}&w=1` })).toEqual(['connection.uri']);
  expect(await warned({ 'document.id.strategy': 'KafkaMetaDataStrategy' })).toEqual(['document.id.strategy']);
  expect(await warned({ 'document.id.strategy': 'FullKeyStrategy' })).toEqual([]);
});
