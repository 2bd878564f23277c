import * as fc from 'fast-check';
import { DataError, Decimal, JsonNumber, javaText, LOGICAL, plainJson, type Schema, type Value } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { PrefixedText } from '../../../src/base/packed-records.ts';
import type { JsonConverter } from '../../../src/connect/converters/json/converter.ts';
import { SEED } from '../../seeds.ts';
import { configured, struct } from './configured.ts';
import { comparable, samples } from './random.ts';

const PRICE: Schema = { type: 'bytes', name: LOGICAL.decimal, version: 1, parameters: { scale: '2' } };
const decimal = (text: string) => Decimal.parse(text) as Decimal;
const envelope = (schema: unknown, payload: unknown) => JSON.stringify({ schema, payload });

describe('the JSON converter', () => {
  it.each(['BASE64', 'NUMERIC'])('reads the schema and the value that it wrote with decimal.format=%s', async (format) => {
    const json = await configured('JsonConverter', { 'decimal.format': format });
    const property = fc.property(samples({ hasAnyNames: true, hasDefaults: true }), async (sample) => {
      const bytes = await json.write(sample.schema, sample.value);
      // The second read takes the path for a known schema.
      for (const _ of [1, 2]) expect(comparable(await json.read(bytes))).toEqual(comparable(sample));
    });
    await fc.assert(property, { seed: SEED, numRuns: 150 });
  });

  it.each([true, false])('gives a source the same bytes in parts, with schemas.enable=%s', async (hasEnvelope) => {
    const { converter, write } = await configured('json', { 'schemas.enable': hasEnvelope });
    const property = fc.property(samples({ hasAnyNames: true, hasDefaults: true }), async ({ schema, value }) => {
      const parts = (converter as JsonConverter).writePrefixed('t', schema, value);
      const bytes = parts instanceof PrefixedText ? Buffer.concat([parts.prefix, Buffer.from(parts.rest)]) : parts && Buffer.from(parts);
      expect(bytes).toEqual(await write(schema, value));
    });
    await fc.assert(property, { seed: SEED, numRuns: 50 });
  });

  it('writes a field the same whatever it held before', async () => {
    const { write } = await configured('json', { 'schemas.enable': false });
    const schema = struct({ n: 'double', list: { type: 'array', items: { type: 'int8' } } });
    const list: number[] = [];
    const texts: string[] = [];
    for (const n of [0, 0, -0, -0, 1, 0]) {
      list[0] = texts.length;
      texts.push(String(await write(schema, { n, list })));
    }
    expect(texts).toEqual(['0.0', '0.0', '-0.0', '-0.0', '1.0', '0.0'].map((n, at) => `{"n":${n},"list":[${at}]}`));
    for (const n of ['0', '0']) await expect(write(schema, { n, list })).rejects.toThrow('expected a double');
  });

  it('returns the same object for the same schema, however the envelope is laid out, and makes no promise', async () => {
    const { converter, read } = await configured('json');
    const a = { type: 'int32', parameters: { a: '', payload: '' } };
    const b = { type: 'string' };
    const texts = [envelope(a, 1), envelope(b, 'x'), envelope(a, 2), envelope(b, 'y'), JSON.stringify({ payload: 3, schema: a }, null, 1)];
    const all = await Promise.all(texts.map(read));
    expect(all.map(({ value }) => value)).toEqual([1, 'x', 2, 'y', 3]);
    expect(new Set(all.map(({ schema }) => schema)).size).toBe(2);
    expect(converter.read('t', Buffer.from(envelope(a, 4)))).toMatchObject({ value: 4 });
    expect(converter.write('t', undefined, 1)).toBe('{"schema":null,"payload":1}');
  });

  it('forgets its oldest schemas', async () => {
    const { read } = await configured('json', { 'schemas.cache.size': 2 });
    const schemaOf = async (name: string) => (await read(envelope({ type: 'int8', name }, 1))).schema;
    const first = await schemaOf('a');
    await schemaOf('b');
    expect(await schemaOf('a')).toBe(first);
    await schemaOf('c');
    expect(await schemaOf('a')).not.toBe(first);
  });

  it('reads plain JSON too, unless schemas.enable is true', async () => {
    const open = await configured('json');
    const strict = await configured('json', { 'schemas.enable': true });
    await open.read(envelope({ type: 'int8' }, 1));
    const more = '{"schema":{"type":"int8"},"payload":1,"more":2}';
    for (const text of ['{"a":1}', '[1]', envelope('v1', {}), envelope({ type: 'object' }, {}), more])
      expect(await open.read(text)).toEqual({ value: JSON.parse(text) });
    expect(await open.read('9223372036854775807')).toEqual({ value: new JsonNumber('9223372036854775807') });
    await expect(strict.read('{"a":1}')).rejects.toThrow('Set value.converter.schemas.enable=false.');
    await expect(open.read('secret')).rejects.toThrow(/^The value is not JSON in UTF-8. For text, set value.converter=StringConverter/);
    await expect(open.read(Uint8Array.of(0, 0, 0, 0, 1, 2))).rejects.toThrow('Set value.converter to AvroConverter');
  });

  it('reads a key that is not JSON as a string, and keeps different keys different', async () => {
    const { read } = await configured('json', {}, { part: 'key' });
    for (const key of ['order-1', '', '007', '1.10', '1e3', '-0', '{oops', '[a]']) expect((await read(key)).value).toBe(key);
    for (const key of ['12', '"a"', '{"id":1}', 'true']) expect((await read(key)).value).toEqual(JSON.parse(key));
    await expect(read(Uint8Array.of(0, 0, 0, 7))).rejects.toThrow('Set key.converter=IntegerConverter.');
  });

  it('reads plain JSON by schema.content', async () => {
    const content = JSON.stringify({ type: 'struct', fields: [{ field: 'n', type: 'int64', default: 7 }] });
    const { read } = await configured('json', { 'schema.content': content });
    expect(await read('{}')).toEqual({ schema: struct({ n: { type: 'int64', default: 7 } }), value: { n: 7 } });
    await expect(configured('json', { 'schema.content': '{"type":"object"}' })).rejects.toThrow("not one of Connect's schemas");
  });

  it('refuses a value that does not fit, with its path and without its content', async () => {
    const { read, write } = await configured('json');
    const schema = struct({ lines: { type: 'array', items: struct({ n: 'int8' }) } });
    await expect(write(schema, { lines: [{ n: 1 }, { n: 'secret' }] })).rejects.toThrow(
      /\$\.lines\[1\]\.n: expected an int8, got a value of/,
    );
    await expect(write(struct({ constructor: 'string' as const }), {})).rejects.toThrow('got null');
    await expect(write(PRICE, decimal('1.234'))).rejects.toThrow('more digits than the scale 2');
    for (const payload of [128, 1.5, '1', null]) await expect(read(envelope({ type: 'int8' }, payload))).rejects.toThrow(DataError);
    await expect(read(envelope({ type: 'array' }, []))).rejects.toThrow("The envelope's schema is wrong");
    await expect(read('['.repeat(100_000))).rejects.toThrow('nested too deeply');
  });

  it('keeps a null unless replace.null.with.default is true', async () => {
    const schema = struct({ a: { type: 'string', optional: true, default: 'x' } });
    for (const replaces of [true, false]) {
      const { read, write } = await configured('json', replaces ? { 'replace.null.with.default': true } : {});
      expect((await read(await write(schema, {}))).value).toEqual({ a: replaces ? 'x' : null });
    }
  });
});

describe('plainJson', () => {
  it('writes natural JSON by a schema', () => {
    const schema = struct({
      id: 'int64',
      price: PRICE,
      ratio: 'float',
      raw: 'bytes',
      day: { type: 'int32', name: LOGICAL.date },
      time: { type: 'int32', name: LOGICAL.time },
      at: { type: 'int64', name: LOGICAL.timestamp },
      tags: { type: 'map', keys: { type: 'string' }, values: { type: 'double' } },
      pairs: { type: 'map', keys: { type: 'int8' }, values: { type: 'boolean' } },
      toString: { type: 'string' as const, default: 'x' },
    });
    const value = {
      id: 2n ** 63n - 1n,
      price: decimal('1.50'),
      ratio: Math.fround(0.1),
      raw: Uint8Array.of(255),
      day: -1,
      time: 1,
      at: 1_000,
    };
    expect(plainJson(schema, { ...value, tags: new Map([['é', Number.NaN]]), pairs: new Map([[1, true]]) })).toBe(
      '{"id":9223372036854775807,"price":1.50,"ratio":0.1,"raw":"/w==","day":"1969-12-31","time":"00:00:00.001",' +
        '"at":"1970-01-01T00:00:01.000Z","tags":{"é":"NaN"},"pairs":[[1,true]],"toString":null}',
    );
  });

  it('writes every value without a schema, and refuses one that holds itself', async () => {
    const all = [1n, decimal('1e-9'), new JsonNumber('1e400'), new Date(0), Uint8Array.of(1), new Map([['a', 1]]), new Map([[1, null]])];
    expect(plainJson(undefined, all)).toBe('[1,0.000000001,1e400,"1970-01-01T00:00:00.000Z","AQ==",{"a":1},[[1,null]]]');
    await fc.assert(
      fc.property(fc.jsonValue(), (json) => plainJson(undefined, json as Value) === JSON.stringify(json)),
      { seed: SEED },
    );
    const loop: Value[] = [];
    loop.push(loop);
    expect(() => plainJson(undefined, loop)).toThrow(DataError);
  });
});

it("javaText gives what Java's toString gives", () => {
  const schema = struct({ a: 'double', b: { type: 'string', optional: true }, c: { type: 'int32', name: LOGICAL.date } });
  expect(javaText(schema, { a: 1, b: null, c: 1 })).toBe('Struct{a=1.0,c=Fri Jan 02 00:00:00 UTC 1970}');
  expect(javaText(undefined, { a: 1, b: [null, 'x', 1e-4] })).toBe('{a=1, b=[null, x, 1.0E-4]}');
});
