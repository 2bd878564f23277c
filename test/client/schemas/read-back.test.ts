/** The binary serdes and the registry's serdes refuse a value that they would read back as something else. */
import { create, type DescMessage, type Registry } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { protobuf as bare, type Serde } from '../../../src/client/index.ts';
import { avroSerdeFormat } from '../../../src/client/schemas/avro.ts';
import { avro, jsonSchema, protobuf } from '../../../src/client/schemas/index.ts';
import { ownSchema } from '../../../src/client/schemas/serde.ts';
import { protobufFormat } from '../../../src/schema/protobuf/format.ts';
import { order } from './shop.ts';

const HALF = '😀'.slice(0, 1);
const encode = (serde: Serde<unknown, never>, value: unknown) => (serde.registry ?? serde).encode(value as never);

const scalars = fc.oneof(
  fc.double(),
  fc.integer(),
  fc.maxSafeInteger(),
  fc.bigInt({ min: -(2n ** 65n), max: 2n ** 65n }),
  fc.string({ unit: fc.constantFrom('a', '1', HALF, '😀', '\ufeff') }),
  fc.constantFrom(true, false, new Date(5), new Map([['a', 1]]), new Set([1]), {}, [1]),
);

/** Whether the value that was read is the one that was sent, in the field's type. */
function isSame(sent: unknown, read: unknown, isFloat: boolean): boolean {
  if (typeof read === 'string') return typeof sent !== 'object' && read === String(sent);
  if (typeof sent === 'object' || sent === '') return false;
  if (isFloat && !Number.isSafeInteger(Number(sent)))
    return Object.is(read, Math.fround(Number(sent))) || read === Math.fround(Number(sent));
  // biome-ignore lint/suspicious/noDoubleEquals: it compares a bigint, a number and digits exactly
  return sent == read || Object.is(sent, read) || (typeof sent === 'string' && Number(sent) === read);
}

async function checkScalars(roundTrip: (value: unknown) => unknown, isFloat: boolean) {
  let accepted = 0;
  const property = fc.property(scalars, (sent) => {
    let read: unknown;
    try {
      read = roundTrip(sent);
    } catch {
      return true;
    }
    accepted++;
    return isSame(sent, read, isFloat);
  });
  await fc.assert(property, { numRuns: 300, examples: [[1], ['a'], [true]] });
  expect(accepted).toBeGreaterThan(0);
}

describe('protobuf', () => {
  const SCALARS = ['string', 'bool', 'float', 'double', 'int32', 'uint32', 'int64', 'uint64', 'sint64', 'fixed32'];
  const schema = `syntax = "proto3";
    import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
    message All {
      ${SCALARS.map((type, at) => `${type} ${type} = ${at + 1};`).join(' ')}
      bytes bytes = 20; repeated float list = 21; map<int32, string> names = 22; All inner = 23; oneof choice { string text = 24; }
      google.protobuf.Timestamp at = 25; google.protobuf.Struct data = 26; google.protobuf.StringValue note = 27;
    }`;
  const { registry } = protobufFormat.parse({ schema, references: [] }).codec() as unknown as { registry: Registry };
  const All = registry.getMessage('All') as DescMessage;
  const serde = bare(All) as Serde<Record<string, unknown>>;

  test.each<[unknown, string]>([
    [{ string: HALF }, 'string: The string has half of a surrogate pair'],
    [create(All, { inner: { string: HALF } }), 'inner: string: The string has half'],
    [{ ...create(All), string: null }, 'string: Expected a string, not null.'],
    [{ string: { a: 1 } }, 'string: Expected a string, not an object with a.'],
    [{ bool: 'false' }, 'bool: Expected a boolean'],
    [{ double: 'many' }, 'double: Expected a number'],
    [{ float: 16_777_217 }, 'float: A float would store 16777217 as 16777216.'],
    [{ int32: '' }, 'int32: Expected an integer'],
    [{ int32: 2 ** 31 }, 'All.int32'],
    [{ int64: 2 ** 60 }, 'int64: Expected a bigint'],
    [{ uint64: -1n }, 'All.uint64'],
    [{ bytes: [256] }, 'bytes: Expected a Uint8Array'],
    [{ list: new Set([1]) }, 'list: Expected an array, not a Set.'],
    [{ names: new Map([[1, 'a']]) }, 'names: Expected a plain object, not a Map.'],
    [{ names: { '1.5': 'a' } }, 'names: 1.5: Expected an integer as the key'],
    [{ choice: { case: 'text' } }, 'text: Expected a string, not undefined.'],
    [{ at: new Date(5) }, 'Convert it with timestampFromDate().'],
    [{ data: { a: [new Date(5)] } }, 'data: a: 0: Expected JSON data in a Struct'],
    [{ note: { value: 'a' } }, 'note: Expected a string'],
  ])('refuses case %#', (value, message) => {
    expect(() => encode(serde, value)).toThrow(message);
    expect(() => encode(protobuf(All), value)).toThrow(message);
  });

  test('accepts short forms, and what converts exactly', () => {
    const same = { names: { 1: 'a' }, at: { seconds: 5n }, data: { a: [null, { b: 1 }] }, note: 'a', choice: { case: 'text', value: '' } };
    const read = serde.decode(serde.encode({ ...same, int64: 5, float: 0.1, list: Float32Array.of(1), bytes: [1], inner: null }));
    expect(read).toMatchObject({ ...same, int64: 5n, float: Math.fround(0.1), list: [1], bytes: Uint8Array.of(1) });
  });

  test.each(SCALARS)('refuses a %s, or reads it back', async (type) => {
    await checkScalars((value) => serde.decode(serde.encode({ [type]: value }))[type], type === 'float');
  });
});

describe('avro', () => {
  const recordOf = (type: unknown) => order({ name: 'a', type });

  describe.each([{}, { form: 'readable' }] as const)('with %j', (options) => {
    test.each<[unknown, unknown, string]>([
      ['string', HALF, 'half of a surrogate pair'],
      [{ type: 'map', values: 'int' }, { [HALF]: 1 }, 'half of a surrogate pair'],
      [{ type: 'map', values: 'int' }, new Map([['a', 1]]), 'a Map'],
      [{ type: 'array', items: ['null', 'float'] }, [16_777_217], '16777216'],
      ['long', 2 ** 60, 'a: '],
      ['int', 2 ** 31, 'a: '],
    ])('refuses case %#', (type, a, message) => {
      expect(() => encode(avro(recordOf(type), options), { a })).toThrow(message);
    });

    test('rounds a fraction to a float, and keeps a long beside it', () => {
      const serde = avro(order({ name: 'a', type: 'float' }, { name: 'b', type: 'long' }), options);
      expect(encode(serde, { a: 0.1, b: 16_777_217 })).toEqual(encode(serde, { a: Math.fround(0.1), b: 16_777_217 }));
    });
  });

  test.each(['string', 'boolean', 'int', 'long', 'float', 'double'])('refuses a %s, or reads it back', async (type) => {
    const own = ownSchema(recordOf(type));
    const format = avroSerdeFormat(own, 'standard');
    const read = format.reader(own);
    await checkScalars((a) => (read(format.encode({ a })) as { a: unknown }).a, type === 'float');
  });
});

test('jsonSchema refuses NaN where null is allowed', () => {
  const serde = jsonSchema({ type: 'object', properties: { mean: { type: ['number', 'null'] } } });
  expect(() => encode(serde, { mean: Number.NaN })).toThrow('JSON cannot represent mean: NaN');
});
