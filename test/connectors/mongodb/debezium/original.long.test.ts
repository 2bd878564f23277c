/**
 * Real Debezium reads the same server. Its JSON, with schemas, must be ours, with and without its transforms. It is release 3.6.1, which
 * lacks `json.serialization.mode`. Its keys and updated fields have the relaxed form, and ../json.long.test.ts compares the canonical one.
 */
import { join } from 'node:path';
import { parseExact } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { Binary, BSONRegExp, Code, Decimal128, type Document, Double, Long, MinKey, ObjectId, Timestamp, UUID } from 'mongodb';
import { beforeAll, expect, test } from 'vitest';
import { parseOffset, toOffset } from '../../../../connectors/mongodb/debezium/offsets.ts';
import { mongodbChanges } from '../../../../connectors/mongodb/index.ts';
import { jarsOf } from '../../../interop/java/jvm.ts';
import { type Json, type Line, runDebezium, type Text, topicDifferences } from '../../debezium.ts';
import { startConnect } from '../../kit.ts';
import { withMongodb } from '../server.ts';
import { changesOn, loginAt } from './changes.ts';

const mongodb = withMongodb();
let jars: string;
beforeAll(async () => {
  jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
});

const OBJECT_ID = new ObjectId('0123456789abcdef01234567');
const IDS = [
  7,
  Long.fromBigInt(2n ** 60n),
  1.5,
  'é "x"',
  OBJECT_ID,
  { b: 1, a: [2, 3] },
  new Date(1_500),
  new UUID('01234567-89ab-cdef-0123-456789abcdef'),
];
/** Debezium's transform takes these. */
const TYPES = {
  text: 'Zoë\n🚢',
  int: 1,
  long: Long.fromNumber(2),
  big: Long.fromBigInt(2n ** 63n - 1n),
  whole: new Double(3),
  tiny: 1e-7,
  flag: true,
  none: null,
  decimal: Decimal128.fromString('1.10'),
  date: new Date(1_700_000_000_120),
  early: new Date(-1),
  bytes: new Binary(Uint8Array.of(0, 255), 0x8a),
  id: OBJECT_ID,
  pattern: new BSONRegExp('^a', 'i'),
  code: new Code('f()'),
  nested: { deep: { n: 1 }, 'odd-name': 2 },
  numbers: [1, 2],
  items: [
    { a: 1, secret: 2 },
    { a: 3, b: { c: 'x' } },
  ],
};
const LONG = Array.from({ length: 30 }, (_, at) => `element number ${at} of a long array`);
const TRANSFORM = 'io.debezium.connector.mongodb.transforms.ExtractNewDocumentState';
const POST_IMAGES = { 'capture.mode': 'change_streams_update_full_with_pre_image', 'capture.mode.full.update.type': 'post_image' };

const withTransform = (type: string, keys: GivenConfig, collections: string): GivenConfig => ({
  'collection.include.list': `shop\\.(${collections}|zz_end)`,
  transforms: 't',
  'transforms.t.type': type,
  ...Object.fromEntries(Object.entries(keys).map(([key, value]) => [`transforms.t.${key}`, value])),
});

const MODES: readonly GivenConfig[] = [
  { 'database.include.list': 'shop' },
  {
    ...POST_IMAGES,
    'capture.scope': 'database',
    'capture.target': 'shop',
    'field.exclude.list': 'shop.*.items.secret,*.types.flag',
    'field.renames': 'shop.types.nested.deep:inner,shop.types.int:number',
    'schema.name.adjustment.mode': 'avro',
    'tombstones.on.delete': false,
    'snapshot.collection.filter.overrides': 'shop.ids',
    'snapshot.collection.filter.overrides.shop.ids': '{"_id": 7}',
  },
  {
    'capture.mode': 'change_streams',
    'filters.match.mode': 'literal',
    'collection.include.list': 'shop.types,shop.odd,shop.zz_end',
    'skipped.operations': 'd',
    'extended.headers.enabled': false,
    'topic.delimiter': '-',
    'cursor.pipeline': '[{"$match": {"operationType": {"$ne": "replace"}}}]',
  },
  withTransform(TRANSFORM, {}, 'types|ids|lists'),
  {
    ...POST_IMAGES,
    ...withTransform(
      TRANSFORM,
      {
        'delete.tombstone.handling.mode': 'rewrite-with-tombstone',
        'flatten.struct': true,
        'field.name.adjustment.mode': 'avro',
        'add.fields': 'op,collection,source.db:base',
        'add.headers': 'op,collection',
      },
      'types',
    ),
  },
  withTransform(
    TRANSFORM,
    { 'array.encoding': 'document', 'delete.tombstone.handling.mode': 'rewrite', 'delete.tombstone.handling.mode.rewrite-with-id': true },
    'types|mixed',
  ),
  ...[false, true].map((expands) =>
    withTransform(
      'io.debezium.connector.mongodb.transforms.outbox.MongoEventRouter',
      {
        'collection.expand.json.payload': expands,
        'collection.fields.additional.placement': 'type:header:kind',
        'route.topic.replacement': `events${expands}.\${routedByValue}`,
      },
      'outbox',
    ),
  ),
];

const event = (_id: unknown, aggregatetype: string, payload: unknown) => ({ _id, aggregatetype, aggregateid: 'k', type: 'Made', payload });
const collection = (name: string) => mongodb.client().db('shop').collection<Document & { _id: never }>(name);
const insert = (name: string, ...documents: Document[]) => collection(name).insertMany(documents as never[]);

async function fill(): Promise<void> {
  for (const name of ['types', 'ids', 'odd', 'lists', 'mixed', 'outbox', 'zz_end'])
    await mongodb
      .client()
      .db('shop')
      .createCollection(name, { changeStreamPreAndPostImages: { enabled: true } });
  await insert('types', ...[1, 2, 3, 4, 5].map((_id) => ({ _id, ...TYPES })), { _id: 6, list: LONG });
  await insert('ids', { _id: IDS[0] });
  // No transform reads this collection. Debezium's would drop the timestamp's counter.
  await insert('odd', {
    _id: 1,
    stamp: new Timestamp({ t: 1_700_000_000, i: 2 }),
    min: new MinKey(),
    far: new Date(1e15),
    '2': 'b',
    'a.b': 1,
  });
  await insert('zz_end', event(1, 'end', 'snapshot'));
}

/** Each document changes once, so that a lookup finds the same for both. */
async function change(): Promise<void> {
  const types = collection('types');
  const id = (_id: number) => ({ _id }) as never;
  await insert('types', { _id: 7, ...TYPES });
  await insert('ids', ...IDS.slice(1).map((_id) => ({ _id })));
  await insert('lists', { _id: 1, empty: [], nothing: {}, grid: [[1, 2], [3]], texts: ['a', OBJECT_ID], dates: [new Date(5)] });
  await insert('mixed', { _id: 1, list: [1, 'a', true], empty: [] });
  await insert(
    'outbox',
    event(OBJECT_ID, 'Order', { n: 1, big: TYPES.long, at: TYPES.date, bytes: TYPES.bytes, list: [1.5], o: { s: 'x' } }),
  );
  await insert('outbox', event('second', 'Order', '{"n": 1}'));
  await types.updateOne(id(1), {
    $set: { int: 5, 'nested.deep.n': Long.fromNumber(9), 'items.0.secret': 4, all: TYPES, date: new Date(0) },
  });
  await types.updateOne(id(2), { $unset: { flag: 1, text: 1 } });
  await types.replaceOne(id(3), { int: 6 });
  await types.deleteOne(id(4));
  await types.updateOne(id(6), [{ $set: { list: { $slice: ['$list', 25] } } }]);
  await mongodb.client().withSession((session) =>
    session.withTransaction(async () => {
      await types.updateOne(id(5), { $inc: { int: 1 } }, { session });
      await types.insertOne(id(8), { session });
    }),
  );
  await insert('zz_end', event(2, 'end', 'the-last-change'));
}

/** Leaves out the clock's times, and what depends on the run. */
function comparable({ key, value, headers }: Text): Json {
  const parsed: Json = value === null ? null : parseExact(value, 30);
  const { payload } = parsed ?? {};
  if (payload?.source) {
    payload.ts_ms = 'set';
    payload.source.version = 'set';
    payload.source.snapshot ??= 'false';
    // Debezium gives the documents of a snapshot the time of reading, and we give them the snapshot's.
    if (payload.op === 'r') for (const name of ['ts_ms', 'ts_us', 'ts_ns', 'ord']) payload.source[name] = 'set';
  }
  const runId = '__debezium.context.runId';
  // Debezium's transform adds only `__op` to a tombstone, but in a source the tombstone shares its delete's list of headers.
  const kept = { ...headers, [runId]: runId in headers, ...(value === null && { __collection: 'any' }) };
  return { key: key === null ? null : parseExact(key, 30), value: parsed, headers: kept };
}

test('the same changes give the same records, in each mode', async () => {
  await fill();
  const { connect, cluster } = await startConnect({ plugins: [mongodbChanges], defaults: {} });
  // Debezium also lists the collections of the database `config`.
  const login = { ...loginAt(mongodb.port()), 'mongodb.user': 'root' };
  const configs = MODES.map((mode, at) => ({ ...login, ...mode, 'topic.prefix': `mode${at}` }));
  await using debezium = runDebezium(jars, configs);
  const converters = { 'key.converter.replace.null.with.default': false, 'value.converter.replace.null.with.default': false };
  for (const config of configs) await connect.create(config['topic.prefix'], { ...config, ...converters });
  const endsOf = (lines: readonly { topic: string }[]) => lines.filter(({ topic }) => topic.endsWith('end'));
  const catchUp = async (count: number) => {
    // After some errors, Debezium tries again for ever.
    const error = () => / ERROR .*/.exec(debezium.said)?.[0];
    await debezium.until(() => error() !== undefined || endsOf(debezium.lines()).length === count * MODES.length);
    expect(error()).toBeUndefined();
    for (const { topic } of endsOf(debezium.lines()))
      await cluster.until(async () => (await cluster.records(topic)).length === count, '2m');
  };
  await catchUp(1);
  await change();
  await catchUp(2);
  const theirs = Map.groupBy(debezium.lines(), ({ topic }) => topic);
  const found = await topicDifferences(theirs, (topic) => cluster.records(topic), comparable);
  const topics = await Promise.all(configs.map((config) => connect.ask((all, call) => all.topics(config['topic.prefix'], call))));
  expect.soft(topics.flat().sort()).toEqual([...theirs.keys()].sort());
  expect(found).toEqual([]);
});

test("it goes on from Debezium's offset in the middle of a transaction, and stores the same offsets", async () => {
  const { config, rows, topic } = changesOn(mongodb).prepare();
  await rows.insertOne({ _id: 0 });
  await using debezium = runDebezium(jars, [config]);
  await debezium.until(() => debezium.lines().length === 1);
  const documents = [1, 2, 3].map((_id) => ({ _id }));
  await mongodb.client().withSession((session) => session.withTransaction(() => rows.insertMany(documents, { session })));
  await debezium.until(() => debezium.lines().length === 4);
  const { partition, offset } = debezium.lines()[1] as Line;
  const { connect, cluster, setState } = await startConnect({ plugins: [mongodbChanges] });
  const texts = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)]));
  await connect.ask((all, call) => all.create('c', texts, 'STOPPED', call));
  await connect.ask((all, call) => all.alterOffsets('c', [{ partition, offset }], call));
  await setState('RUNNING');
  const records = await cluster.records(topic, { count: 2 });
  expect(records.map(({ value }) => JSON.parse(value ?? '').after)).toEqual(['{"_id": 2}', '{"_id": 3}']);
  const last = debezium.lines()[3] as Line;
  const token = String(last.offset['resume_token']);
  expect(toOffset(parseOffset({ resume_token: token }))).toEqual({ sec: last.offset['sec'], ord: last.offset['ord'], resume_token: token });
  const [position] = await connect.offsets('c');
  expect(position).toMatchObject({ partition, offset: { resume_token: expect.any(String) } });
});
