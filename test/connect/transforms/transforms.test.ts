import { describe, expect, test } from 'vitest';
import { JsonNumber } from '../../../src/base/json/tree.ts';
import { DataError } from '../../../src/connect/api/errors.ts';
import { LOGICAL, type Schema, type Value } from '../../../src/connect/api/record.ts';
import type { RawConfig } from '../../../src/connect/api/settings.ts';
import { Decimal } from '../../../src/values/decimal.ts';
import { configured, problemsOf } from './configured.ts';

const struct = (fields: Record<string, Schema>): Schema => ({
  type: 'struct',
  fields: Object.entries(fields).map(([name, schema]) => ({ name, schema })),
});
const STRING: Schema = { type: 'string' };
const NOTE: Schema = { type: 'string', optional: true, default: 'none' };
const ORDER = struct({ id: { type: 'int64' }, note: NOTE, user: { ...struct({ name: STRING }), optional: true } });
const order = { valueSchema: ORDER, value: { id: 2n ** 60n + 1n, note: null, user: { name: 'Ada' } } };
const DATE: Schema = { type: 'int32', name: LOGICAL.date, version: 1 };

describe('without a schema', () => {
  test.each<[string, RawConfig, Value, Value]>([
    [
      'Cast$Value',
      { spec: 'a:int8,b:string,c:float32,d:boolean' },
      { a: 100, b: 1e-4, c: '0.1', d: 'TRUE' },
      { a: 100, b: '1.0E-4', c: 0.1, d: true },
    ],
    [
      'Cast$Value',
      { spec: 'a:float64,b:int32,c:boolean' },
      { a: new Decimal(1999n, 2), b: new Decimal(500n, 2), c: 1 },
      { a: 19.99, b: 5, c: true },
    ],
    ['TimestampConverter$Value', { 'target.type': 'unix', 'unix.precision': 'microseconds', format: 'ss.SSSSSS' }, '01.123456', 1_123_456],
    ['TimestampConverter$Value', { 'target.type': 'string', 'unix.precision': 'microseconds', format: 'ss.SSSSSS' }, -1, '59.999999'],
    ['Cast$Value', { spec: 'int64' }, new JsonNumber('9007199254740993'), 9007199254740993n],
    ['Cast$Value', { spec: 'string' }, new JsonNumber('0.10000000000000000001'), '0.10000000000000000001'],
    ['Cast$Value', { spec: 'string' }, new Date(1), '1970-01-01T00:00:00.001Z'],
    ['ExtractField$Value', { field: 'a.b' }, { 'a.b': 1, a: { b: 2 } }, 1],
    ['ExtractField$Value', { field: '`a.b`.c', 'field.syntax.version': 'V2' }, { 'a.b': { c: 2 } }, 2],
    ['ExtractField$Value', { field: 'constructor' }, {}, null],
    [
      'Flatten$Value',
      { delimiter: '_' },
      { a: { b: [{ c: 1 }], d: new Map([['e', new Date(5)]]) } },
      { a_b: [{ c: 1 }], a_d_e: new Date(5) },
    ],
    ['HoistField$Value', { field: '__proto__' }, 'x', JSON.parse('{"__proto__":"x"}')],
    ['InsertField$Value', { 'topic.field': 't', 'static.field': 's!', 'static.value': 'x' }, { a: 1 }, { a: 1, t: 'orders', s: 'x' }],
    ['MaskField$Value', { fields: 'a,b,c,d' }, { a: 'x', b: 5, c: [1], d: null, e: 1 }, { a: '', b: 0, c: [], d: null, e: 1 }],
    ['MaskField$Value', { fields: 'a,b', replacement: '7' }, { a: 'x', b: 5 }, { a: '7', b: 7 }],
    ['ReplaceField$Value', { blacklist: 'a', whitelist: 'a,b', renames: 'b:c' }, { a: 1, b: 2, d: 3 }, { c: 2 }],
    [
      'TimestampConverter$Value',
      { 'target.type': 'string', format: 'yyyy-MM-dd', 'unix.precision': 'seconds' },
      1_700_000_000,
      '2023-11-14',
    ],
    [
      'TimestampConverter$Value',
      { field: 'a', 'target.type': 'Timestamp', format: 'dd.MM.yy' },
      { a: '31.12.99' },
      { a: new Date('1999-12-31') },
    ],
    [
      'TimestampConverter$Value',
      { 'target.type': 'unix', 'unix.precision': 'nanoseconds' },
      new Date(1_700_000_000_123),
      1_700_000_000_123_000_000n,
    ],
  ])('%s with %j changes the value, and its twin the key', (name, config, given, expected) => {
    expect(configured(name, config)({ key: 'k', value: given })).toEqual(expect.objectContaining<object>({ key: 'k', value: expected }));
    const twin = configured(name.replace('$Value', '$Key'), config);
    expect(twin({ key: given, value: 'v' })).toEqual(expect.objectContaining<object>({ key: expected, value: 'v' }));
  });
});

describe('with a schema', () => {
  test.each<[string, RawConfig, Schema, Value]>([
    [
      'Cast$Value',
      { spec: 'id:string' },
      struct({ id: STRING, note: NOTE, user: ORDER.fields![2]!.schema }),
      { id: '1152921504606846977', note: null, user: { name: 'Ada' } },
    ],
    ['ExtractField$Value', { field: 'note' }, NOTE, null],
    ['ExtractField$Value', { field: 'note', 'replace.null.with.default': 'true' }, NOTE, 'none'],
    [
      'Flatten$Value',
      {},
      struct({ id: { type: 'int64' }, note: NOTE, 'user.name': { ...STRING, optional: true } }),
      { id: order.value.id, note: null, 'user.name': 'Ada' },
    ],
    ['HoistField$Value', { field: 'order' }, struct({ order: ORDER }), { order: order.value }],
    [
      'InsertField$Value',
      { 'partition.field': 'p' },
      { ...ORDER, fields: [...ORDER.fields!, { name: 'p', schema: { type: 'int32', optional: true } }] },
      { ...order.value, note: null, p: null },
    ],
    ['MaskField$Value', { fields: 'id,note' }, ORDER, { ...order.value, id: 0, note: null }],
    ['ReplaceField$Value', { include: 'note', renames: 'note:text,missing:text' }, struct({ text: NOTE }), { text: null }],
    [
      'SetSchemaMetadata$Value',
      { 'schema.name': 'Order', 'schema.version': '2' },
      { ...ORDER, name: 'Order', version: 2 },
      { ...order.value, note: null },
    ],
  ])('%s with %j derives its schema once', (name, config, schema, value) => {
    const transform = configured(name, config);
    const result = transform(order);
    expect([result?.valueSchema, result?.value]).toEqual([schema, value]);
    expect(transform(order)?.valueSchema).toBe(result?.valueSchema);
  });

  test('a date counts days, and keeps its day as a string', () => {
    const date = configured('TimestampConverter$Value', { 'target.type': 'Date' })({ valueSchema: { type: 'int64' }, value: -1 })!;
    expect([date.valueSchema, date.value]).toEqual([DATE, -1]);
    const text = configured('Cast$Value', { spec: 'string' })(date)!;
    expect([text.valueSchema, text.value]).toEqual([STRING, '1969-12-31']);
  });

  test("Flatten leaves a null struct's default to the new schema", () => {
    const valueSchema = struct({ user: { ...struct({ name: STRING }), optional: true, default: { name: 'nobody' } } });
    const result = configured('Flatten$Value')({ valueSchema, value: { user: null } });
    expect(result?.valueSchema).toEqual(struct({ 'user.name': { ...STRING, optional: true, default: 'nobody' } }));
    expect(result?.value).toEqual({ 'user.name': null });
  });

  test('Cast casts the default of a struct too', () => {
    const result = configured('Cast$Value', { spec: 'a:int8' })({
      valueSchema: { ...struct({ a: STRING }), default: { a: '1' } },
      value: { a: '2' },
    });
    expect(result).toMatchObject({ valueSchema: { default: { a: 1 } }, value: { a: 2 } });
  });

  test('a masked decimal keeps its scale', () => {
    const valueSchema = struct({ price: { type: 'bytes', name: LOGICAL.decimal, parameters: { scale: '2' } } });
    const masked = configured('MaskField$Value', { fields: 'price', replacement: '1.5' })({
      valueSchema,
      value: { price: new Decimal(999n, 2) },
    });
    expect(masked?.value).toEqual({ price: new Decimal(150n, 2) });
  });

  test("ValueToKey leaves a column's collation out of the key", () => {
    const valueSchema = struct({ code: { ...STRING, parameters: { '__flotilla.collation': 'mysql:utf8mb4_bin' } } });
    const keyed = configured('ValueToKey', { fields: 'code' })({ valueSchema, value: { code: 'a' } });
    expect(keyed?.keySchema).toEqual(struct({ code: STRING }));
  });

  test('ValueToKey makes a key of fields', () => {
    const toKey = configured('ValueToKey', { fields: 'note' });
    expect(toKey(order)).toMatchObject({ ...order, keySchema: struct({ note: NOTE }), key: { note: null } });
    expect(toKey({ value: { note: 'a', id: 1 } })?.key).toEqual({ note: 'a' });
  });
});

test('headers are added, moved and dropped', () => {
  const inserted = configured('InsertHeader', { header: 'n', 'value.literal': '7' })({ value: { a: 1, b: 2 } })!;
  const moved = configured('HeaderFrom$Value', { fields: 'a', headers: 'h', operation: 'move' })(inserted)!;
  expect(moved.value).toEqual({ b: 2 });
  expect(moved.headers).toEqual([
    { key: 'n', schema: { type: 'int8' }, value: 7 },
    { key: 'h', value: 1 },
  ]);
  expect(configured('DropHeaders', { headers: 'n,other' })(moved)?.headers).toEqual([{ key: 'h', value: 1 }]);
});

test('routers change the topic', () => {
  const route = configured('RegexRouter', { regex: 'db\\.(?!audit)(.+)', replacement: 'copy-$1' });
  expect(['db.users', 'db.audit', 'x.db.users'].map((topic) => route({ topic })?.topic)).toEqual(['copy-users', 'db.audit', 'x.db.users']);
  expect(configured('TimestampRouter')({ timestamp: 1_700_000_000_000 })?.topic).toBe('orders-20231114');
});

test('predicates choose records, and Filter drops them', () => {
  const records = [{ topic: 'a1', value: 1 }, { value: 1, headers: [{ key: 'h', value: null }] }, {}];
  expect(records.map(configured('TopicNameMatches', { pattern: 'a\\d' }))).toEqual([true, false, false]);
  expect(records.map(configured('HasHeaderKey', { name: 'h' }))).toEqual([false, true, false]);
  expect(records.map(configured('RecordIsTombstone'))).toEqual([false, false, true]);
  expect(configured('Filter')({ value: 1 })).toBeNull();
});

test.each<[string, RawConfig, object, string]>([
  ['Cast$Value', { spec: 'a:int8' }, { value: { a: '300' } }, "The field 'a' is '300', which cannot be cast to int8. Correct"],
  [
    'ExtractField$Value',
    { field: 'user.age', 'field.syntax.version': 'V2' },
    order,
    "The field 'user' has no field 'age'. Its fields are: 'name'.",
  ],
  ['Flatten$Key', {}, { key: 'text' }, 'The key is a string, so it has no fields. Use a converter'],
  ['Flatten$Value', {}, { value: JSON.parse(`${'{"a":'.repeat(200)}1${'}'.repeat(200)}`) }, 'more than 100 levels deep'],
  ['InsertField$Value', { 'topic.field': 'id' }, order, "two fields 'id'"],
  ['InsertField$Value', { 'offset.field': 'at' }, order, 'only in a sink'],
  ['MaskField$Value', { fields: 'id', replacement: 'x' }, order, "The field 'id' is of the type int64, which cannot hold 'x'."],
  ['SetSchemaMetadata$Value', { 'schema.name': 'a' }, { value: {} }, 'The value has no schema.'],
  [
    'TimestampConverter$Value',
    { field: 'id', 'target.type': 'Date' },
    order,
    "The field 'id' is more than 270,000 years from 1970. Check its unit",
  ],
  ['TimestampConverter$Value', { 'target.type': 'Date', format: 'yyyy' }, { value: 'x' }, "is 'x', which does not fit the pattern 'yyyy'"],
  ['Cast$Value', { spec: 'int8' }, { value: 300 }, "is '300', which cannot be cast to int8"],
  ['Cast$Value', { spec: 'int64' }, { value: 19.99 }, 'cannot be cast to int64'],
  ['Cast$Value', { spec: 'int32' }, { value: Number.NaN }, 'cannot be cast to int32'],
  ['Cast$Value', { spec: 'float32' }, { value: 16_777_217 }, 'cannot be cast to float32'],
  ['Cast$Value', { spec: 'float64' }, { value: 2n ** 53n + 1n }, 'cannot be cast to float64'],
  ['Cast$Value', { spec: 'float64' }, { value: '1e999' }, 'cannot be cast to float64'],
  ['Cast$Value', { spec: 'boolean' }, { value: 'yes' }, 'cannot be cast to boolean'],
  ['Cast$Value', { spec: 'string' }, { value: new Date('-000001-01-01') }, 'before the year 1'],
  ['TimestampConverter$Value', { 'target.type': 'Timestamp', format: 'ss.SSSSSS' }, { value: '01.123456' }, 'digits beyond milliseconds'],
  [
    'TimestampConverter$Value',
    { 'target.type': 'Timestamp' },
    { valueSchema: { type: 'int64', name: 'io.debezium.time.MicroTimestamp' }, value: 1_700_000_000_000_001 },
    'digits beyond milliseconds',
  ],
  ['TimestampRouter', {}, {}, 'The record has no timestamp.'],
  ['ValueToKey', { fields: 'a' }, { value: null }, 'RecordIsTombstone'],
])('%s with %j says what is wrong with a record', (name, config, record, message) => {
  expect(() => configured(name, config)(record)).toThrow(DataError);
  expect(() => configured(name, config)(record)).toThrow(message);
});

test.each<[string, RawConfig, string, string]>([
  ['Cast$Key', { spec: 'a:long' }, 'spec', "There is no type 'long'."],
  ['Cast$Key', { spec: 'int8,a:int8' }, 'spec', 'either one type'],
  ['ExtractField$Key', { field: '`a.b', 'field.syntax.version': 'V2' }, 'field', 'backtick'],
  ['HeaderFrom$Key', { fields: 'a,b', headers: 'h', operation: 'copy' }, 'headers', 'as many headers as fields'],
  ['InsertField$Key', { 'static.field': 'a' }, 'static.value', 'required'],
  ['RegexRouter', { regex: '(.*)', replacement: '$2' }, 'replacement', "no group for '$2'"],
  ['ReplaceField$Key', { renames: 'a=b' }, 'renames', "old:new, not 'a=b'"],
  ['TimestampConverter$Key', { 'target.type': 'string' }, 'format', 'needs a format'],
  ['TimestampRouter', { 'timestamp.format': 'yyyyMMddhh' }, 'timestamp.format', 'Write HH.'],
  ['TimestampRouter', { 'timestamp.format': 'yyyy-MM-DD' }, 'timestamp.format', 'write dd.'],
  ['TimestampRouter', { 'timestamp.format': 'ddTHH' }, 'timestamp.format', "Put plain text in quotes: 'T'."],
  ['ExtractNewRecordState', { 'add.fields': 'a:b:c' }, 'add.fields', "not 'a:b:c'"],
])('%s refuses %j', (name, config, key, message) => {
  expect(problemsOf(name, config)).toEqual([{ key, message: expect.stringContaining(message) }]);
});

describe('ExtractNewRecordState', () => {
  const row: Schema = { ...struct({ id: { type: 'int32' }, kind: NOTE }), optional: true };
  const envelope: Schema = { ...struct({ before: row, after: row, source: struct({ table: STRING }), op: STRING }), name: 'db.t.Envelope' };
  const source = { table: 't' };
  const insert = { before: null, after: { id: 1, kind: 'a' }, source, op: 'c' };
  const remove = { before: { id: 1, kind: 'a' }, after: null, source, op: 'd' };
  const rewritten = { id: 1, kind: 'a', __deleted: 'true' };

  describe.each([
    ['with a schema', envelope],
    ['without a schema', undefined],
  ])('%s', (_, valueSchema) => {
    test('adds fields and headers, and routes', () => {
      const config = { 'add.fields': 'op,source.table:from,unknown', 'add.headers': 'table', 'route.by.field': 'kind' };
      const unwrap = configured('ExtractNewRecordState', config);
      const result = unwrap({ valueSchema, value: insert });
      expect(result?.value).toEqual({ id: 1, kind: 'a', __op: 'c', __from: 't' });
      expect(result).toMatchObject({ topic: 'a', headers: [{ key: '__table', value: 't' }] });
      expect(unwrap({ valueSchema, value: insert })?.valueSchema).toBe(result?.valueSchema);
    });

    test.each<[RawConfig, Value[]]>([
      [{}, [null]],
      [{ 'delete.tombstone.handling.mode': 'drop', 'delete.handling.mode': 'none' }, []],
      [{ 'delete.tombstone.handling.mode': 'rewrite-with-tombstone' }, [rewritten, null]],
      [{ 'drop.tombstones': 'false' }, [null]],
      [{ 'drop.tombstones': 'true' }, []],
      [{ 'delete.handling.mode': 'rewrite' }, [rewritten]],
      [{ 'delete.handling.mode': 'none', 'drop.tombstones': 'false' }, [null, null]],
      [{ 'drop.deletes': 'false' }, [null]],
    ])('with %j, a delete and its tombstone become %j', (config, values) => {
      const results = [{ valueSchema, value: remove }, { value: null }].map(configured('UnwrapFromEnvelope', config));
      expect(results.flatMap((result) => (result === null ? [] : [result.value]))).toEqual(values);
    });

    test('obeys the keys of its first release', () => {
      const result = configured('UnwrapFromEnvelope', { 'add.source.fields': 'table', 'operation.header': 'true' })({
        valueSchema,
        value: insert,
      });
      expect(result).toMatchObject({ value: { __table: 't' }, headers: [{ key: '__debezium-operation', value: 'c' }] });
    });

    test('drops the fields that a header lists', () => {
      const unwrap = configured('ExtractNewRecordState', { 'drop.fields.header.name': 'drop' });
      expect(unwrap({ valueSchema, value: insert, headers: [{ key: 'drop', value: ['kind'] }] })?.value).toEqual({ id: 1 });
    });

    test('drops a truncation', () => {
      expect(configured('ExtractNewRecordState')({ valueSchema, value: { source, op: 't' } })).toBeNull();
    });
  });

  test.each<Value>([{ ts_ms: 1 }, { op: 'c', after: {} }, { op: 'm', source, message: {} }, 'text'])('passes %j on', (value) => {
    expect(configured('ExtractNewRecordState')({ value })?.value).toBe(value);
  });
});
