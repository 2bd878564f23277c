/** A collection of MongoDB at the start of the chain. Its documents have a field of each type of BSON. */
import {
  Binary,
  BSONRegExp,
  BSONSymbol,
  BSONType,
  Code,
  type Db,
  Decimal128,
  type Document,
  Double,
  Int32,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  Timestamp,
  UUID,
} from 'mongodb';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { shuffled } from '../copy/tables.ts';
import * as forms from './forms.ts';
import { hasLimit, stopsEarly } from './limits.ts';
import { rowOf } from './rows.ts';
import type { ChangingSource, ExtremeSource, Question, Source } from './source.ts';

export const EXACT = { promoteValues: false, bsonRegExp: true } as const;

const doubles = (...numbers: number[]) => numbers.map((number) => new Double(number));
const decimals = (...texts: string[]) => texts.map((text) => Decimal128.fromString(text));

/** The form and the extreme values of each type, by its name in `$type`. */
const TYPES: Readonly<Record<string, readonly [forms.Form, readonly unknown[]]>> = {
  double: [forms.double, doubles(0.1, 100, Number.MAX_VALUE, Number.MIN_VALUE, Number.NaN, Number.NEGATIVE_INFINITY)],
  string: [forms.text, ['plain', '', 'é€😀 "quoted" \\ it\'s\n', '007', 'a\0b']],
  object: [
    forms.json,
    [
      { a: Long.MAX_VALUE, b: { c: 'é' } },
      { a: Long.ONE, b: { c: null } },
    ],
  ],
  array: [forms.json, [[1, 2], [], [null, 3]]],
  binData: [forms.bytes, [new Binary(Uint8Array.of(0, 251, 255)), new Binary(), new UUID('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11')]],
  objectId: [forms.text, [new ObjectId('0123456789abcdef01234567'), new ObjectId('0'.repeat(24))]],
  bool: [forms.exact, [true, false]],
  date: [forms.instant(1_000n), [1_709_212_455_123, -1, -62_135_596_800_000, 253_402_300_799_999, 8.64e15].map((ms) => new Date(ms))],
  null: [forms.text, [null]],
  regex: [forms.json, [new BSONRegExp('^a"', 'i')]],
  javascript: [forms.json, [new Code('return 1')]],
  javascriptWithScope: [forms.json, [new Code('return a', { a: 'b' })]],
  symbol: [forms.text, [new BSONSymbol('symbol')]],
  int: [forms.exact, [new Int32(-(2 ** 31)), new Int32(2 ** 31 - 1)]],
  timestamp: [forms.json, [new Timestamp({ t: 1_700_000_000, i: 2 }), new Timestamp({ t: 2 ** 32 - 1, i: 2 ** 32 - 1 })]],
  long: [forms.exact, [Long.ONE, Long.MIN_VALUE, Long.MAX_VALUE]],
  decimal: [forms.exact, decimals('19.99', '-999999999999999999999999.9999999999', '1E+6144', 'NaN')],
  minKey: [forms.json, [new MinKey()]],
  maxKey: [forms.json, [new MaxKey()]],
};
/** The driver cannot write these, which MongoDB has deprecated. */
const UNWRITABLE = ['undefined', 'dbPointer'];
const REGIONS = ['north', 'a/b c', 'é=%', '', null];
const SNAPSHOT_DOCUMENTS = 12;
const CHANGES = 12;
const IS_LIVE = { $nor: [{ version: { $mod: [4, 3] } }] };
const PIPELINES: Readonly<Record<Question, Document[]>> = {
  table: [],
  kept: [{ $match: { ...IS_LIVE, region: { $ne: 'north' } } }],
  totals: [
    { $match: IS_LIVE },
    { $group: { _id: '$region', n: { $sum: 1 }, versions: { $sum: '$version' } } },
    { $set: { region: '$_id' } },
  ],
};

const fieldOf = (type: string) => `a_${type.toLowerCase()}`;
const valuesOf = (type: string) => TYPES[type]?.[1] ?? [];

/** Names a value for the list of limits. */
function nameOf(type: string, value: unknown): string {
  return `${type} ${forms.text(rowOf([['value', value]])['value'] ?? null)}`;
}

function sourceOf(database: Db, uri: string): Source {
  const missing = Object.keys(BSONType).filter((type) => !(type in TYPES) && !UNWRITABLE.includes(type));
  if (missing.length > 0) throw new Error(`The test lacks the types ${missing.join(', ')}.`);
  const typed = Object.entries(TYPES).map(([type, [form]]) => ({ name: fieldOf(type), type, form }));
  const namespace = `${database.databaseName}.orders`;
  return {
    config: {
      'connector.class': 'mongodb-changes',
      'mongodb.connection.string': uri,
      'topic.prefix': 'db',
      'collection.include.list': namespace,
    },
    topic: `db.${namespace}`,
    key: ['_id'],
    columns: [
      { name: '_id', type: 'id', form: forms.id },
      { name: 'version', type: 'int', form: forms.exact },
      { name: 'region', type: 'string', form: forms.text },
      ...typed,
    ],
    hasDocuments: true,
    async answer(question) {
      const documents = await database.collection('orders').aggregate(PIPELINES[question], EXACT).toArray();
      return documents.map((document) => rowOf(Object.entries(document)));
    },
  };
}

export async function openChangingCollection(database: Db, uri: string, random: SeededRandom): Promise<ChangingSource> {
  const orders = database.collection<Document & { _id: never }>('orders');
  const idOf = random.pick<(number: number) => unknown>([
    Number,
    (number) => `é '${number}`,
    (number) => new ObjectId(String(number).padStart(24, '0')),
  ]);
  const heldOf = (type: string) => valuesOf(type).filter((value) => !hasLimit('mongodb', nameOf(type, value)));
  const types = Object.keys(TYPES).filter((type) => heldOf(type).length > 0);
  const fieldsOf = (some: readonly string[]) =>
    Object.fromEntries(some.map((type) => [fieldOf(type), random.chance(0.2) ? null : random.pick(heldOf(type))]));
  let used = 0;
  const recent = () => ({ _id: idOf(used - random.below(Math.min(used, random.pick([3, 1_000])))) as never });
  const someTypes = () => shuffled(random, types).slice(0, 3);
  const put = (filter = { _id: idOf(++used) as never }) =>
    orders.replaceOne(filter, { version: 0, region: random.pick(REGIONS), ...fieldsOf(types) }, { upsert: true });
  const fill = async () => {
    for (let at = 0; at < SNAPSHOT_DOCUMENTS; at++) await put();
  };
  const changes = [
    () => put(),
    () => put(recent()),
    () => orders.updateOne(recent(), { $inc: { version: 1 }, $set: { region: random.pick(REGIONS), ...fieldsOf(someTypes()) } }),
    () => orders.updateOne(recent(), { $inc: { version: 1 }, $unset: fieldsOf(someTypes()) }),
    () => orders.deleteOne(recent()),
  ];
  const rewrite = (target: string) =>
    orders.aggregate([{ $match: { version: { $ne: 1 } } }, { $set: { version: 2 } }, { $out: target }]).toArray();
  await fill();
  return {
    ...sourceOf(database, uri),
    async write() {
      for (let at = 0; at < CHANGES; at++) await random.pick(changes)();
    },
    migrations: {
      'remove a field': () => orders.updateMany({}, { $unset: fieldsOf([random.pick(types)]) }),
      $out: () => rewrite('orders'),
      swap: () => rewrite('newer').then(() => database.renameCollection('newer', 'orders', { dropTarget: true })),
      'drop and create': () => orders.drop().then(fill),
    },
  };
}

export function openExtremeCollection(database: Db, uri: string): ExtremeSource {
  const orders = database.collection<Document & { _id: number }>('orders');
  let lastId = 0;
  const documentOf = (type: string, value: unknown) => ({ _id: ++lastId, version: 0, region: 'a', [fieldOf(type)]: value });
  return {
    ...sourceOf(database, uri),
    async addExtremes() {
      const all = Object.keys(TYPES).flatMap((type) =>
        valuesOf(type).map((value) => ({ name: nameOf(type, value), document: documentOf(type, value) })),
      );
      const written = all.filter(({ name }) => !stopsEarly('mongodb', name));
      await orders.insertMany(written.map(({ document }) => document));
      return new Map(written.map(({ name, document }) => [String(document._id), name]));
    },
    async add(type, text) {
      await orders.insertOne(
        documentOf(
          type,
          valuesOf(type).find((value) => nameOf(type, value) === `${type} ${text}`),
        ),
      );
    },
  };
}
