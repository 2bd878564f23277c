/** The registry and the records of test cases. */
import { describe, expect, test } from 'vitest';
import { printJson } from '../../../src/base/json/tree.ts';
import { decodePart, encodePart } from '../../../src/sql/cases/records.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { RowError } from '../../../src/sql/errors.ts';
import type { Layout } from '../../../src/sql/formats/layout.ts';
import { arrayOf, BIGINT, BOOLEAN, BYTES, DOUBLE, decimalOf, INTEGER, mapOf, STRING, TIMESTAMP } from '../../../src/sql/types.ts';
import { avro, KEY, layoutOf, proto, record, registryWith, struct, tree } from './layouts.ts';

describe('MemoryRegistry', () => {
  test('one schema has one id, and a subject takes only what can read its latest version', async () => {
    const registry = new MemoryRegistry();
    expect(await registry.register('a', { schema: '"int"' })).toMatchObject({ id: 1, version: 1 });
    expect(await registry.register('a', { schema: '"long"' })).toMatchObject({ id: 2, version: 2 });
    expect(await registry.register('a', { schema: { type: 'int' } })).toMatchObject({ id: 1, version: 1 });
    expect(await registry.register('b', { schema: '"long"' })).toMatchObject({ id: 2, version: 1 });
    expect(await registry.lookUp('a', { schema: '"long"' })).toMatchObject({ version: 2 });
    await expect(registry.register('b', { schema: '"int"' })).rejects.toMatchObject({ code: 'INCOMPATIBLE_SCHEMA' });
    await expect(registry.register('b', { type: 'JSON', schema: {} })).rejects.toMatchObject({ code: 'INCOMPATIBLE_SCHEMA' });
    await expect(registry.register('b', { schema: '"lng"' })).rejects.toMatchObject({ code: 'INVALID_SCHEMA' });
  });

  test('a deleted subject is gone, and its ids stay', async () => {
    const registry = await registryWith(avro('int'));
    await registry.delete('t-value');
    expect(await registry.byId(1)).toMatchObject({ schema: '"int"' });
    for (const call of [() => registry.get('t-value'), () => registry.byId(2), () => registry.lookUp('t-value', { schema: '"int"' })])
      await expect(call()).rejects.toMatchObject({ code: 'SCHEMA_NOT_FOUND' });
  });

  test('given ids hold, and the others count up as the schemas are used', async () => {
    const registry = await registryWith(
      { ...avro('int'), keyFormat: 'avro', keySchema: 'string' },
      { name: 'u', ...avro('int'), valueSchemaId: 2 },
    );
    expect((await registry.register('first', { schema: '"long"' })).id).toBe(1);
    expect([(await registry.byId(2)).schema, (await registry.byId(3)).schema]).toEqual(['"int"', '"string"']);
    expect((await registry.get('t-value')).id).toBe(4);
    await expect(registryWith({ ...avro('int'), valueSchemaId: 1 }, { ...avro('long'), valueSchemaId: 1 })).rejects.toThrow('the id 1');
  });
});

describe('a part of a record', () => {
  const scalars = {
    I: INTEGER,
    B: BOOLEAN,
    D: DOUBLE,
    N: decimalOf(4, 2),
    T: TIMESTAMP,
    A: arrayOf(STRING),
    S: struct({ M: mapOf(STRING, BIGINT) }),
  };
  const given = '{"i":"1","b":"true","d":1,"n":"1.5","t":"7","a":[1],"s":{"m":{"k":9223372036854775807}},"extra":1}';
  const converted = '{"I":1,"B":true,"D":1.0,"N":1.50,"T":7,"A":["1"],"S":{"M":{"k":9223372036854775807}}}';

  test.each<[Layout, string, string]>([
    ...(['AVRO', 'JSON_SR', 'PROTOBUF', 'PROTOBUF_NOSR'] as const).map((name): [Layout, string, string] => [
      layoutOf(name, scalars),
      given,
      converted,
    ]),
    [layoutOf('PROTOBUF_NOSR', scalars), '{}', '{"I":0,"B":false,"D":0.0,"N":null,"T":null,"A":[],"S":null}'],
    [layoutOf('JSON', scalars), given, given],
    [layoutOf('JSON', { K: STRING }, KEY), '"k"', '"k"'],
    [layoutOf('DELIMITED', scalars), '"a,\\"b\\""', '"a,\\"b\\""'],
    [layoutOf('KAFKA', { K: STRING }, KEY), '10', '"10"'],
    [layoutOf('KAFKA', { K: DOUBLE }, KEY), '10', '10.0'],
    [layoutOf('KAFKA', { K: DOUBLE }, KEY), '"NaN"', '"NaN"'],
    [layoutOf('KAFKA', { K: BYTES }, KEY), '"AQ=="', '"AQ=="'],
    [layoutOf('KAFKA', {}, KEY), '"ignored"', 'null'],
    [layoutOf('AVRO', scalars), 'null', 'null'],
  ])('of case %# is read back as $2', async (layout, json, expected) => {
    const registry = new MemoryRegistry();
    expect(printJson(await decodePart(await encodePart(tree(json), layout, registry), layout, registry))).toBe(expected);
  });

  test("has the names of the topic's schema, and must fit it", async () => {
    const registry = await registryWith(avro(record({ a: 'int' })), { name: 'p', ...proto('message M {} message N { int32 n = 1; }') });
    const layouts = [layoutOf('AVRO', { X: STRING }), layoutOf({ name: 'PROTOBUF', schemaFullName: 'N' }, { X: STRING }, { topic: 'p' })];
    const shown = layouts.map(async (layout) => decodePart(await encodePart(tree('{"A":1,"N":2}'), layout, registry), layout, registry));
    expect((await Promise.all(shown)).map(printJson)).toEqual(['{"a":1}', '{"n":2}']);
    await expect(encodePart(tree('{}'), layouts[0]!, registry)).rejects.toThrow(RowError);
  });
});
