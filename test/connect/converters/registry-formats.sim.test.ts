import * as fc from 'fast-check';
import { ConnectorError, DataError, Decimal, type HttpRequest, LOGICAL, OutageError, type Schema, type Value } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import type { SchemaSpec } from '../../../src/client/index.ts';
import { frame } from '../../../src/schema/framing.ts';
import { SEED } from '../../seeds.ts';
import { configured, type Keys, MockRegistry, struct } from './configured.ts';
import { comparable, samples } from './random.ts';

const FORMATS = ['avro', 'protobuf', 'json-schema'];
const LATEST = { 'auto.register.schemas': false, 'use.latest.version': true };
const TEXT: Schema = { type: 'string', optional: true };
const ORDER = struct({ id: 'int64', note: TEXT }, { name: 'shop.Order' });
const RUNS = { seed: SEED, numRuns: 50 };

/** `specs` are registered for the topic first. */
async function open(name: string, keys: Keys = {}, ...specs: SchemaSpec[]) {
  const registry = new MockRegistry();
  for (const spec of specs) await registry.register('t-value', spec);
  const converter = await configured(name, keys, { registry });
  const again = async (schema: Schema | undefined, value: Value) => converter.read(await converter.write(schema, value));
  return { ...converter, registry, again, last: () => registry.versions.at(-1)?.schema ?? '' };
}

const record = (name: string, fields: Record<string, unknown>, more = {}) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
  ...more,
});
const proto = (text: string): SchemaSpec => ({ type: 'PROTOBUF', schema: `syntax = "proto3"; ${text}` });

it('PrefixSchemaIdDeserializer ignores a header that names a schema', async () => {
  const keys = { 'value.schema.id.deserializer': 'io.confluent.kafka.serializers.schema.id.PrefixSchemaIdDeserializer' };
  const { converter } = await open('avro', keys, { schema: '"int"' });
  const stale = [{ key: '__value_schema_id', value: frame(99, new Uint8Array()) }];
  expect(await converter.read('t', frame(1, Uint8Array.of(14)), stale)).toMatchObject({ value: 7 });
});

it('a record that is not JSON is not quoted', async () => {
  const { read } = await open('json-schema', {}, { type: 'JSON', schema: '{"type":"string"}' });
  const error = await read(frame(1, Buffer.from('hunter2'))).catch((error) => error);
  expect([error instanceof DataError, error.message]).toEqual([true, 'The value is not JSON in UTF-8.']);
});

it('a login in the address of a registry must be percent-encoded, or each record would count as bad', async () => {
  await expect(configured('avro', { 'schema.registry.url': 'http://ann:50%off@a.invalid' })).rejects.toThrow('write % as %25');
});

describe('random data comes back', () => {
  it.each([
    ['avro', {}, false],
    ['json-schema', { 'json.fail.invalid.schema': true }, true],
    ['json-schema', { 'json.fail.invalid.schema': true, 'decimal.format': 'NUMERIC' }, true],
  ])('with its schema from %s %j', async (name, keys, hasAnyNames) => {
    const property = fc.property(samples({ hasDefaults: true, hasAnyNames }, true), async ({ schema, value }) => {
      expect(comparable(await (await open(name, keys)).again(schema, value))).toEqual(
        comparable({ schema: { version: 1, ...schema }, value }),
      );
    });
    await fc.assert(property, RUNS);
  });

  it.each(['optional.for.nullables', 'wrapper.for.nullables'])('from Protobuf with %s, and is written the same again', async (key) => {
    // Protobuf cannot tell a null list from an empty one.
    const filled = ({ fields, items, values, type }: Schema, value: Value): Value => {
      if (type === 'array') return ((value ?? []) as Value[]).map((item) => filled(items as Schema, item));
      if (type === 'map')
        return new Map(Array.from((value ?? []) as Map<Value, Value>, ([key, item]) => [key, filled(values as Schema, item)]));
      if (fields === undefined || value === null) return value;
      return Object.fromEntries(fields.map(({ name, schema }) => [name, filled(schema, (value as Record<string, Value>)[name] ?? null)]));
    };
    const property = fc.property(samples({ isFlat: true }, true), async ({ schema, value }) => {
      const { again } = await open('protobuf', { 'optional.for.nullables': false, [key]: true });
      const read = await again(schema, value);
      expect(comparable(read.value)).toEqual(comparable(filled(schema, value)));
      expect(comparable((await again(read.schema, read.value)).value)).toEqual(comparable(read.value));
    });
    await fc.assert(property, { ...RUNS, numRuns: 20 });
  });
});

it("Protobuf's times keep their digits below a millisecond, or fail", async () => {
  const imports = 'import "google/protobuf/timestamp.proto"; import "google/type/timeofday.proto";';
  const spec = proto(`${imports} message M { google.protobuf.Timestamp at = 1; google.type.TimeOfDay clock = 2; }`);
  // Both times are 1 second and 7 nanoseconds.
  const bytes = frame(1, Uint8Array.of(0, 0x0a, 4, 0x08, 1, 0x10, 7, 0x12, 4, 0x18, 1, 0x20, 7));
  const read = async (keys: Keys) => (await (await open('protobuf', keys, spec)).read(bytes)).value;
  await expect(read({})).rejects.toThrow('$.at: the time has digits below a millisecond');
  expect(await read({ 'time.precision.mode': 'isostring' })).toEqual({
    at: '1970-01-01T00:00:01.000000007Z',
    clock: '00:00:01.000000007Z',
  });
  expect(await read({ 'time.precision.mode': 'connect' })).toEqual({ at: 1_000, clock: 1_000 });
});

it('Protobuf refuses a null list, unless the user has chosen what becomes of nulls', async () => {
  const schema = struct({ tags: { type: 'array', optional: true, items: TEXT } });
  await expect((await open('protobuf')).write(schema, { tags: null })).rejects.toThrow('cannot be null');
  const chosen = await open('protobuf', { 'optional.for.nullables': true });
  expect((await chosen.again(schema, { tags: null })).value).toEqual({ tags: [] });
});

describe.each(FORMATS)('the converter %s', (name) => {
  it('keeps a null that has a default, and gives only a missing required field its default', async () => {
    const schema = struct({ discount: { type: 'int32', optional: true, default: 10 }, stock: { type: 'int32', default: 5 } });
    const { again } = await open(name);
    expect((await again(schema, { discount: null })).value).toEqual({ discount: null, stock: 5 });
    expect((await again(schema, { discount: 0, stock: 0 })).value).toEqual({ discount: 0, stock: 0 });
    await expect(again(schema, { discount: 1, stock: null })).rejects.toThrow('$.stock');
  });

  it("carries Debezium's envelope", async () => {
    const price: Schema = {
      type: 'bytes',
      name: LOGICAL.decimal,
      version: 1,
      parameters: { scale: '2', 'connect.decimal.precision': '9' },
    };
    const anyScale = struct({ scale: 'int32', value: 'bytes' }, { name: 'io.debezium.data.VariableScaleDecimal', optional: true });
    const row = struct({ id: { type: 'int32', default: 0 }, price, weight: anyScale }, { name: 'db.public.orders.Value', optional: true });
    const snapshot: Schema = {
      ...TEXT,
      name: 'io.debezium.data.Enum',
      version: 1,
      parameters: { allowed: 'true,false' },
      default: 'false',
    };
    const source = struct({ snapshot, lsn: { type: 'int64', optional: true } }, { name: 'io.debezium.connector.postgresql.Source' });
    const schema = struct({ before: row, after: row, source, op: 'string' }, { name: 'db.public.orders.Envelope', version: 2 });
    const after = { id: 1, price: new Decimal(-150n, 2), weight: { scale: 1, value: Uint8Array.of(7) } };
    const value = { before: null, after, source: { snapshot: 'true', lsn: 2n ** 60n }, op: 'r' };
    const read = await (await open(name)).again(schema, value);
    expect(comparable(read.value)).toEqual(comparable(value));
    if (name !== 'protobuf') expect(read.schema).toEqual(schema);
  });

  it('asks the registry only for the first record of a schema, and passes tombstones', async () => {
    const { converter, registry, write, read } = await open(name);
    const bytes = await write(ORDER, { id: 1 });
    const { schema } = await read(bytes);
    const { calls } = registry;
    expect(converter.write('t', structuredClone(ORDER), { id: 1 })).toEqual(new Uint8Array(bytes ?? []));
    expect((converter.read('t', bytes) as { schema: Schema }).schema).toBe(schema);
    expect([await write(ORDER, null), await read(null), registry.calls]).toEqual([null, { value: null }, calls]);
  });

  it('carries a bare string', async () => {
    expect((await (await open(name)).again(TEXT, 'key')).value).toBe('key');
  });

  it.each([
    ['RecordNameStrategy', 'shop.Order'],
    ['io.confluent.kafka.serializers.subject.TopicRecordNameStrategy', 't-shop.Order'],
  ])('names the subject by %s', async (strategy, subject) => {
    const { registry, again } = await open(name, { 'value.subject.name.strategy': strategy });
    expect((await again(ORDER, { id: 1, note: 'a' })).value).toEqual({ id: 1, note: 'a' });
    expect(registry.versions.map((each) => each.subject)).toEqual([subject]);
  });

  it("writes data without a schema by the subject's latest one, and otherwise says how", async () => {
    const first = await open(name);
    await first.write(ORDER, { id: 1 });
    await expect(first.write(undefined, { id: 1 })).rejects.toThrow('value.converter.use.latest.version=true');
    const { again } = await open(name, LATEST, ...first.registry.versions);
    expect((await again(undefined, { id: 2n ** 60n, note: 'a' })).value).toEqual({ id: 2n ** 60n, note: 'a' });
    await expect(again(undefined, { id: 'x' })).rejects.toMatchObject({ code: 'INVALID_RECORD' });
    await expect((await open(name, LATEST)).write(ORDER, { id: 1 })).rejects.toThrow(ConnectorError);
  });

  it('says what is wrong with a record', async () => {
    const other = name === 'avro' ? proto('message A {}') : { schema: '"int"' };
    const { read, write } = await open(name, {}, other);
    await expect(read('{"a":1}')).rejects.toThrow('Set value.converter=JsonConverter');
    await expect(read(frame(9, Uint8Array.of(0)))).rejects.toThrow('set value.converter.schema.registry.url');
    await expect(read(frame(1, Uint8Array.of(0)))).rejects.toThrow(/Set value.converter=(Avro|Protobuf)Converter/);
    for (const id of [null, 'x', 1.5]) await expect(write(ORDER, { id })).rejects.toThrow('$.id: expected');
    await expect(read((await write(ORDER, { id: 1, note: 'abc' }))?.subarray(0, -1) ?? null)).rejects.toMatchObject({
      code: 'INVALID_RECORD',
    });
    await expect((await open(name, { 'auto.register.schemas': false })).write(ORDER, { id: 1 })).rejects.toThrow('register it: ');
  });
});

describe('Avro', () => {
  it("has Confluent's annotations", async () => {
    const { write, last } = await open('avro');
    const price: Schema = { type: 'bytes', name: LOGICAL.decimal, version: 1, parameters: { scale: '2' } };
    await write(struct({ a: { type: 'int8', optional: true, default: 1 }, price }), { price: new Decimal(1n, 2) });
    expect(last()).toBe(
      '{"type":"record","name":"ConnectDefault","namespace":"io.confluent.connect.avro","fields":[' +
        '{"name":"a","type":[{"type":"int","connect.default":1,"connect.type":"int8"},"null"],"default":1},' +
        '{"name":"price","type":{"type":"bytes","scale":2,"precision":64,"connect.version":1,"connect.parameters":{"scale":"2"},' +
        `"connect.name":"${LOGICAL.decimal}","logicalType":"decimal"}}]}`,
    );
  });

  it('reads unions, enums and fixed types, and writes the same bytes', async () => {
    const color = { type: 'enum', name: 'Color', symbols: ['RED', 'BLUE'] };
    const money = { type: 'fixed', name: 'Money', size: 2, logicalType: 'decimal', precision: 4, scale: 1 };
    const schema = record('R', { u: ['null', 'int', record('P', { x: 'long' })], color, money });
    const { read, write } = await open('avro', { 'enhanced.avro.schema.support': true }, { schema });
    const body = Uint8Array.of(4, 6, 2, 0xff, 0xff);
    const data = await read(frame(1, body));
    expect(data.value).toEqual({ u: { int: null, P: { x: 3 } }, color: 'BLUE', money: new Decimal(-1n, 1) });
    expect((await write(data.schema, data.value))?.subarray(5)).toEqual(Buffer.from(body));
  });

  it('scrubs names only if it is told to', async () => {
    const schema = struct({ 'order id': 'int8', '1é': 'int8' }, { name: 'my-db.T' });
    const value = { 'order id': 1, '1é': 2 };
    await expect((await open('avro')).write(schema, value)).rejects.toThrow('scrub.invalid.names=true');
    const read = await (await open('avro', { 'scrub.invalid.names': true })).again(schema, value);
    expect([read.schema?.name, read.value]).toEqual(['my-db.T', { order_id: 1, x1_C3_A9: 2 }]);
  });

  it('writes a branch of a registered union that has references', async () => {
    const references = [{ name: 'shop.Order', subject: 't-value', version: 1 }];
    const specs = [{ schema: record('shop.Order', { id: 'long' }) }, { schema: ['string', 'shop.Order'], references }];
    const { again } = await open('avro', { 'auto.register.schemas': false, 'use.schema.id': 2 }, ...specs);
    expect((await again(ORDER, { id: 1, note: 'dropped' })).value).toEqual({ string: null, Order: { id: 1 } });
  });

  it('matches fields by name only with latest.compatibility.strict=false', async () => {
    const spec = { schema: record('Other', { note: 'string', id: 'int' }) };
    await expect((await open('avro', LATEST, spec)).write(ORDER, { id: 1 })).rejects.toThrow('latest.compatibility.strict=false');
    const { again } = await open('avro', { ...LATEST, 'latest.compatibility.strict': false }, spec);
    expect((await again(ORDER, { id: 1, note: 'a' })).value).toEqual({ id: 1, note: 'a' });
  });
});

describe('Protobuf', () => {
  const SHAPES = proto(`enum Color { RED = 0; BLUE = 1; } message First {}
    message M { oneof choice { string s = 1; int32 n = 2; } Color color = 3; map<string, sint64> counts = 4; uint64 big = 5; }`);
  const BODY = Uint8Array.of(2, 2, 16, 0, 24, 7, 34, 5, 10, 1, 97, 16, 1, 40, 3);

  it('reads any message with its oneofs, enums and maps, and writes the same bytes', async () => {
    const { read, write } = await open('protobuf', {}, SHAPES);
    const { schema, value } = await read(frame(1, BODY));
    expect(value).toEqual({ choice_0: { s: null, n: 0 }, color: 'UNKNOWN_ENUM_VALUE_Color_7', counts: new Map([['a', -1]]), big: 3 });
    expect((await write(schema, value))?.subarray(6)).toEqual(Buffer.from(BODY.subarray(2)));
    const latest = await open('protobuf', { ...LATEST, 'latest.compatibility.strict': false }, SHAPES);
    expect(await latest.write(schema, value)).toEqual(Buffer.from(frame(1, BODY)));
  });

  it('refuses an unsigned number that would become negative', async () => {
    const { read } = await open('protobuf', {}, SHAPES);
    await expect(read(frame(1, Uint8Array.of(2, 2, 40, ...Array(9).fill(255), 1)))).rejects.toThrow('below 2^63');
  });

  it('flattens unions and reads enums as numbers', async () => {
    const { read } = await open('protobuf', { 'flatten.unions': true, 'int.for.enums': true }, SHAPES);
    expect((await read(frame(1, BODY))).value).toMatchObject({ s: null, n: 0, color: 7 });
  });

  it("reads wrappers and the keys of maps as Confluent's converter does", async () => {
    const spec = proto(
      'import "google/protobuf/wrappers.proto"; message M { google.protobuf.StringValue w = 1; map<string, bool> m = 2; }',
    );
    const body = frame(1, Uint8Array.of(0, 10, 3, 10, 1, 97));
    expect((await (await open('protobuf', {}, spec)).read(body)).value).toEqual({ w: 'a', m: new Map() });
    const { schema } = await (await open('protobuf', { 'optional.for.nullables': true }, spec)).read(body);
    expect(schema?.fields?.[1]?.schema.keys).toEqual({ type: 'string', parameters: { 'io.confluent.connect.protobuf.Tag': '1' } });
  });

  it('refuses what Protobuf cannot hold', async () => {
    const { write } = await open('protobuf');
    const list: Schema = { type: 'array', items: TEXT };
    await expect(write(list, [])).rejects.toThrow('HoistField');
    await expect(write(struct({ a: { type: 'array', items: list } }), { a: [] })).rejects.toThrow('an array of arrays');
    await expect(write(struct({ list }), { list: [null] })).rejects.toThrow('$.list[0]: a list in Protobuf cannot hold null');
  });
});

it('reads a JSON Schema that a person wrote, with references and unions', async () => {
  const address = { definitions: { city: { type: ['string', 'null'] } }, properties: { city: { $ref: '#/definitions/city' } } };
  const pet = {
    oneOf: [{ properties: { barks: { type: 'boolean' } } }, { properties: { purrs: { type: 'boolean' } } }, { type: 'integer' }],
  };
  const schema = { properties: { id: { type: 'integer' }, home: { $ref: 'a.json' }, pet, size: { enum: ['S'] } }, required: ['id'] };
  const references = [{ name: 'a.json', subject: 't-value', version: 1 }];
  const { read, write } = await open('json-schema', {}, { type: 'JSON', schema: address }, { type: 'JSON', schema, references });
  const data = await read(frame(2, Buffer.from('{"id":1,"home":{"city":"Oslo"},"pet":{"purrs":true}}')));
  expect(data.value).toMatchObject({ size: null, pet: { 'io.confluent.connect.json.OneOf.field.1': { purrs: true } } });
  expect(String((await write(data.schema, data.value))?.subarray(5))).toBe(
    '{"id":1,"home":{"city":"Oslo"},"pet":{"purrs":true},"size":null}',
  );
  await expect(read(frame(2, Buffer.from('{}')))).rejects.toThrow('$.id: expected an int64, got null');
});

const doubled = Array.from({ length: 40 }).reduce<unknown>(
  (inner, _, at) => record(`R${at}`, { a: ['null', inner], b: ['null', at === 0 ? 'int' : `R${at - 1}`] }),
  'int',
);

it.each<[string, SchemaSpec, Uint8Array, unknown]>([
  ['avro', { schema: record('N', { next: ['null', 'N'] }) }, Uint8Array.of(2, 0), { next: { next: null } }],
  ['avro', { schema: doubled as object }, Uint8Array.of(0, 0), { a: null, b: null }],
  ['protobuf', proto('message N { N next_one = 1; }'), Uint8Array.of(0, 10, 0), { next_one: {} }],
  ['json-schema', { type: 'JSON', schema: { properties: { next: { $ref: '#' } } } }, Buffer.from('{"next":{}}'), { next: {} }],
  ['json-schema', { type: 'JSON', schema: { type: 'object' } }, Buffer.from('{"a":1}'), { a: 1 }],
])('%s reads without a schema what Connect cannot describe (%#)', async (name, spec, body, value) => {
  expect(await (await open(name, {}, spec)).read(frame(1, body))).toEqual({ value });
});

describe('a mock of another registry', () => {
  async function remote(answer: (request: HttpRequest) => readonly [number, unknown], keys: Keys = {}) {
    const requests: HttpRequest[] = [];
    const http = async (request: HttpRequest) => {
      requests.push(request);
      const [status, json] = answer(request);
      return { status, headers: {}, body: Buffer.from(JSON.stringify(json)) };
    };
    return {
      requests,
      ...(await configured('avro', { 'schema.registry.url': 'http://a.invalid,http://b.invalid/base/', ...keys }, { http })),
    };
  }

  it('gets the login, and its next address is tried', async () => {
    const answer = ({ url }: HttpRequest) => (url.startsWith('http://a.') ? ([503, {}] as const) : ([200, { id: 7 }] as const));
    const { converter, requests } = await remote(answer, { 'basic.auth.user.info': 'me:pw', 'basic.auth.credentials.source': 'USER_INFO' });
    for (const topic of ['t', 'a/b']) expect(await converter.write(topic, { type: 'int32' }, 1)).toEqual(frame(7, Uint8Array.of(2)));
    const paths = ['a.invalid/subjects/t-value', 'b.invalid/base/subjects/t-value', 'b.invalid/base/subjects/a%2Fb-value'];
    expect(requests.map(({ url }) => url)).toEqual(paths.map((path) => `http://${path}`));
    expect(requests[0]?.headers?.['authorization']).toBe(`Basic ${btoa('me:pw')}`);
  });

  it.each([
    [503, {}, OutageError],
    [429, {}, OutageError],
    [401, { message: 'Unauthorized' }, ConnectorError],
    [404, { error_code: 404 }, ConnectorError],
    [200, 'a page', ConnectorError],
    [404, { error_code: 40403 }, DataError],
    [200, { id: 1, schema: '"int"', references: [{ name: 'a', subject: 'a', version: 1 }] }, DataError],
  ])('that answers %i with %j gives the right kind of error', async (status, json, kind) => {
    await expect((await remote(() => [status, json])).read(frame(1, Uint8Array.of(0)))).rejects.toThrow(kind);
  });

  it('cannot be reached with a Java trust store', async () => {
    await expect(configured('avro', { 'schema.registry.ssl.truststore.location': 'a.jks' })).rejects.toThrow('Give PEM text');
  });
});
