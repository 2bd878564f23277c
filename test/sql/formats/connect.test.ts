/** Connect's converters and SQL's formats each follow Confluent's rules. These tests give both the same bytes. */
import * as fc from 'fast-check';
import { Decimal } from 'flotilla/connect';
import { describe, expect, test } from 'vitest';
import { frame } from '../../../src/schema/framing.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { inferColumns } from '../../../src/sql/formats/index.ts';
import type { FormatName } from '../../../src/sql/formats/layout.ts';
import { configured } from '../../connect/converters/configured.ts';
import { samples } from '../../connect/converters/random.ts';
import { SEED } from '../../seeds.ts';
import { avro, jsonSchema, layoutOf, proto, read, record, registryWith, signal } from './layouts.ts';

const CONVERTERS: Readonly<Record<string, string>> = { AVRO: 'avro', PROTOBUF: 'protobuf', JSON_SR: 'json-schema' };

type Topic = { readonly valueFormat: string; readonly valueSchema: unknown };
type Body = string | readonly number[];

function comparable(value: unknown): unknown {
  if (value instanceof Decimal) return `decimal ${value}`;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  // The keys of an inferred MAP are strings.
  if (value instanceof Map) return new Map(Array.from(value, ([key, item]) => [String(key), comparable(item)]));
  if (Array.isArray(value)) return value.map(comparable);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, comparable(member)]));
}

async function readWithBoth(format: string, registry: MemoryRegistry, bytes: Uint8Array) {
  const converter = await configured(CONVERTERS[format]!, {}, { registry });
  // With a schema's id, the columns keep the case of its names.
  const declared = layoutOf({ name: format as FormatName, schemaId: (await registry.get('t-value')).id }, {});
  const layout = { ...declared, ...(await inferColumns(declared, false, registry, signal)) };
  const row = await read(layout, bytes, registry);
  return {
    connect: comparable((await converter.read(bytes)).value),
    sql: comparable(Object.fromEntries(layout.columns.map(({ name }, at) => [name, row?.[at]]))),
  };
}

const readBody = async (topic: Topic, body: Body) =>
  readWithBoth(topic.valueFormat, await registryWith(topic), frame(1, Buffer.from(body as string)));
const avroField = (a: unknown) => avro(record({ a }));
const jsonField = (a: unknown) => jsonSchema({ type: 'object', properties: { a }, $defs: { count: { type: 'integer' } } });
const protoField = (type: string, rest = '') => proto(`message M { ${type} a = 1; } ${rest}`);
const ENTRY = { key: 'string', value: 'int' };
const ENUM = 'enum E { option allow_alias = true; X = 0; Y = 1; Z = 1; }';
const ONE_OF = 'io.confluent.connect.json.OneOf.field';
const K = 'k'.charCodeAt(0);

describe('Connect and SQL read the same value', () => {
  test.each<[string, Topic, Body, unknown]>([
    ['an Avro union', avroField(['null', 'int', record({ b: 'int' }, 'x.B')]), [2, 6], { int: 3, B: null }],
    ['an Avro enum', avroField({ type: 'enum', name: 'E', symbols: ['X', 'Y'] }), [2], 'Y'],
    [
      'a fixed decimal',
      avroField({ type: 'fixed', name: 'F', size: 1, logicalType: 'decimal', precision: 2, scale: 1 }),
      [255],
      'decimal -0.1',
    ],
    ['microseconds', avroField({ type: 'long', logicalType: 'timestamp-micros' }), [6], 3],
    [
      'named map entries',
      avroField({ type: 'array', items: record(ENTRY, 'io.confluent.connect.avro.MapEntry') }),
      [2, 2, K, 6, 0],
      new Map([['k', 3]]),
    ],
    [
      'marked map entries',
      avroField({ type: 'array', items: { ...record(ENTRY, 'E'), 'connect.internal.type': 'MapEntry' } }),
      [2, 2, K, 6, 0],
      new Map([['k', 3]]),
    ],
    [
      'records that only look like entries',
      avroField({ type: 'array', items: record(ENTRY, 'E') }),
      [2, 2, K, 6, 0],
      [{ key: 'k', value: 3 }],
    ],
    ['an enum with an alias', protoField('E', ENUM), [0, 8, 1], 'Y'],
    ['an unknown number of an enum', protoField('E', ENUM), [0, 8, 7], 'UNKNOWN_ENUM_VALUE_E_7'],
    ['an unset scalar', protoField('int32'), [0], 0],
    ['an unset optional scalar', protoField('optional int32'), [0], null],
    ['the largest uint32', protoField('uint32'), [0, 8, 255, 255, 255, 255, 15], 2 ** 32 - 1],
    ['a wrapper', protoField('google.protobuf.Int32Value', 'import "google/protobuf/wrappers.proto";'), [0, 10, 2, 8, 3], 3],
    [
      'Protobuf entries',
      protoField('repeated AEntry', 'message AEntry { string key = 1; int32 value = 2; }'),
      [0, 10, 5, 10, 1, K, 16, 3],
      new Map([['k', 3]]),
    ],
    ['a oneof', protoField('N', 'message N { oneof o { int32 b = 1; string c = 2; } }'), [0, 10, 2, 8, 3], { o_0: { b: 3, c: null } }],
    [
      'a JSON oneOf',
      jsonField({ oneOf: [{ type: 'integer' }, { type: 'string' }] }),
      '{"a":"3"}',
      { [`${ONE_OF}.0`]: null, [`${ONE_OF}.1`]: '3' },
    ],
    ['a reference', jsonField({ $ref: '#/$defs/count' }), '{"a":9007199254740993}', 9007199254740993n],
    ['a missing property with a default', jsonField({ type: 'integer', default: 3 }), '{}', 3],
  ])('from %s', async (_, topic, body, a) => {
    expect(await readBody(topic, body)).toEqual({ connect: { a }, sql: { a } });
  });

  test.each(Object.entries(CONVERTERS))('from random records that Connect writes as %s', async (format, name) => {
    const keys = format === 'PROTOBUF' ? { 'optional.for.nullables': true } : {};
    const property = fc.property(samples({ isFlat: format === 'PROTOBUF' }, true), async ({ schema, value }) => {
      // The test of the differences has this case.
      fc.pre(format !== 'JSON_SR' || !JSON.stringify(schema).includes('"float"'));
      const registry = new MemoryRegistry();
      const bytes = await (await configured(name, keys, { registry })).write(schema, value);
      const { connect, sql } = await readWithBoth(format, registry, bytes!);
      expect(sql).toEqual(connect);
    });
    await fc.assert(property, { seed: SEED, numRuns: Number(process.env['RUNS'] ?? 40) });
  });
});

test.each<[string, Topic, Body, unknown, unknown]>([
  [
    'SQL has no float, so it keeps the digits of one in JSON',
    jsonField({ type: 'number', 'connect.type': 'float32' }),
    '{"a":0.1}',
    Math.fround(0.1),
    0.1,
  ],
  [
    "only Connect ignores the case of a logical type's name",
    avroField({ type: 'bytes', logicalType: 'DECIMAL', precision: 2, scale: 1 }),
    [2, 7],
    'decimal 0.7',
    Uint8Array.of(7),
  ],
])('they differ: %s', async (_, topic, body, connect, sql) => {
  expect(await readBody(topic, body)).toEqual({ connect: { a: connect }, sql: { a: sql } });
});
