import { describe, expect, test } from 'vitest';
import { avroFormat } from '../../../src/schema/avro/format.ts';
import { MAX_DEPTH, MAX_SCHEMA_LENGTH } from '../../../src/schema/types.ts';
import { converting } from '../../values/converting.ts';
import { nested, refusal, sourceOf, textSource, times } from '../written.ts';
import { avro, enumOf, record } from './schemas.ts';

const fromText = (text: string) => avroFormat.parse(textSource(text));

describe('the texts of an Avro schema', () => {
  test.each(['"string"', '{"type":"string"}', '\ufeff{\r\n  "type": "string"\r\n}\r\n', '/* a */ "string" // b'])(
    '%j is "string"',
    (text) => {
      expect(fromText(text).canonical).toBe('"string"');
    },
  );

  test("attributes stand in Java's order, and names are as short as their namespace allows", () => {
    const { canonical } = avro({
      aliases: ['shop.Old', 'other.Older', '.Oldest'],
      owner: 'me',
      fields: [
        { tag: 1, aliases: ['b'], order: 'DESCENDING', default: null, doc: 'd', type: ['null', 'shop.Order'], name: 'a' },
        { name: 'e', order: 'ascending', type: { default: 'X', symbols: ['X'], name: 'E', namespace: 'shop', type: 'enum' } },
        { name: 'f', type: { logicalType: 'decimal', precision: 4, size: 2, name: 'F', namespace: '', type: 'fixed' } },
      ],
      doc: 'An order',
      name: 'shop.Order',
      namespace: 'ignored',
      type: 'record',
    });
    expect(canonical).toBe(
      '{"type":"record","name":"Order","namespace":"shop","doc":"An order","fields":[' +
        '{"name":"a","type":["null","Order"],"doc":"d","default":null,"order":"descending","aliases":["b"],"tag":1},' +
        '{"name":"e","type":{"type":"enum","name":"E","symbols":["X"],"default":"X"}},' +
        '{"name":"f","type":{"type":"fixed","name":"F","namespace":"","size":2,"logicalType":"decimal","precision":4}}' +
        '],"owner":"me","aliases":["Old","other.Older",".Oldest"]}',
    );
    expect(fromText(canonical).canonical).toBe(canonical);
    expect(fromText(fromText(canonical).normalized).normalized).toBe(fromText(canonical).normalized);
  });

  test('a default beyond 2^53 keeps its digits, in the text and in a record', () => {
    const text = '{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":9223372036854775807}]}';
    const schema = fromText(text);
    expect(schema.canonical).toBe(text);
    expect(schema.normalized).toContain('9223372036854775807');
    expect(converting(schema).toJson(converting(schema).fromJson({}))).toEqual({ a: '9223372036854775807' });
  });

  test('the order of properties and aliases changes the canonical text, and not the normalized one', () => {
    const a = fromText('{"type":"fixed","name":"n.F","size":1,"x":1.50,"y":{"p":1,"q":2},"aliases":["A","B"]}');
    const b = fromText('{"type":"fixed","name":"F","namespace":"n","size":1,"y":{"q":2,"p":1},"x":15e-1,"aliases":["B","n.A"]}');
    expect(a.canonical).not.toBe(b.canonical);
    expect(a.normalized).toBe(b.normalized);
  });

  test('an unknown or ill-fitting logical type is kept, and changes nothing', () => {
    const schema = avro({ type: 'string', logicalType: 'decimal' });
    expect([schema.canonical, schema.flaw]).toEqual(['{"type":"string","logicalType":"decimal"}', undefined]);
  });
});

describe('what is not an Avro schema', () => {
  test.each([
    ['', 'expected a value at line 1, column 1, found the end'],
    ['string', "found 'string'"],
    ['{\n"type": "int",\n}', 'expected a key in double quotes at line 3, column 1'],
    ['{“type”: "int"}', 'a key in double quotes'],
    ['"int" "long"', 'expected the end'],
    ['"int', 'a closing quote'],
    ['null', 'A type is a name in quotes'],
    ['"String"', "The type 'String' is unknown. Use one of null, boolean"],
    ['{"type":"object"}', 'give it the schema type JSON'],
    ['{"type":{"type":"int"}}', 'needs a "type" that is a string'],
    ['{"type":"array"}', 'At /items: the type is missing'],
    ['["int",["long"]]', 'At /1: a union must not hold another union'],
    ['["int",{"type":"int","logicalType":"date"}]', 'the union has int twice'],
    ['{"type":"record","fields":[]}', 'needs a "name"'],
    ['{"type":"record","name":"R"}', 'needs a list of "fields"'],
    ['{"type":"record","name":"int","fields":[]}', 'belongs to a primitive type'],
    [
      '{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"a","type":"int"}]}',
      "At /fields/1: the record R has the field 'a' twice",
    ],
    ['{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"fixed","name":"R","size":1}}]}', 'R is defined twice'],
    ['{"type":"record","name":"R","fields":[{"name":"a","type":"int","order":"up"}]}', 'At /fields/0/order'],
    ['{"type":"enum","name":"E","symbols":["A","A"]}', "the symbol 'A' twice"],
    ['{"type":"enum","name":"E","symbols":["A"],"default":"B"}', "'B' is not a symbol"],
    ['{"type":"fixed","name":"F","size":-1}', 'needs a "size"'],
    ['{"type":"fixed","name":"F","size":1,"aliases":"G"}', 'a list of strings'],
  ])('%j', (text, message) => {
    expect(refusal(() => fromText(text))).toMatch(/^INVALID_SCHEMA: /);
    expect(refusal(() => fromText(text))).toContain(message);
  });

  test('too long, too deep', () => {
    const arrays = (depth: number) => nested(depth, 'int', (items) => ({ type: 'array', items }));
    const records = nested(MAX_DEPTH, 'int', (inner, at) => record(`R${at}`, { a: ['null', inner] }));
    expect(refusal(() => fromText(`"int"${' '.repeat(MAX_SCHEMA_LENGTH)}`))).toContain('the limit is 1000000');
    expect(refusal(() => fromText('['.repeat(100_000)))).toContain('nested deeper');
    expect(refusal(() => avro(arrays(MAX_DEPTH + 1)))).toContain('nested deeper');
    expect(refusal(() => avro(record(`${'n'.repeat(500)}.R`, {})))).toContain('longer than 500');
    expect([avro(arrays(MAX_DEPTH)).flaw, avro(records).flaw]).toEqual([undefined, undefined]);
  });
});

describe('what older registries stored is read, and has a flaw', () => {
  const flawOf = (type: unknown, value: unknown) => avro(record('R', { a: type }, { a: value })).flaw;

  test.each([
    ['string', null],
    ['int', 2 ** 31],
    ['long', '1'],
    [['null', 'string'], { string: 'a' }],
    [{ type: 'array', items: 'int' }, ['a']],
    [record('Inner', { b: 'int' }), {}],
    ['R', {}],
  ])('the type %j with the default %j', (type, value) => {
    expect(flawOf(type, value)).toContain("At /fields/0/default: the default of the field 'a' does not fit");
  });

  test.each([
    [['null', 'string'], 'any branch will do'],
    ['double', 'NaN'],
    ['float', '1.5'],
    [{ type: 'fixed', name: 'F', size: 4 }, ''],
    [record('Inner', { b: 'int' }, { b: 1 }), { other: 2 }],
  ])('but not the type %j with the default %j', (type, value) => {
    expect(flawOf(type, value)).toBeUndefined();
  });

  test.each([record('my-app.R', {}), record('R', { '1st': 'int' }), enumOf('E', ['a b'])])('the name in %j', (schema) => {
    expect(avro(schema).flaw).toContain('is not a valid name');
  });

  test('defaults that double at each level are not expanded to the end', () => {
    const doubling = nested(50, record('R0', {}), (inner, at) => record(`R${at + 1}`, { a: inner, b: `R${at}` }, { a: {}, b: {} }));
    expect(avro(doubling).flaw).toContain('steps');
  });
});

describe('references of an Avro schema', () => {
  const money = sourceOf(record('lib.Money', { cents: 'long' }));

  test('stay names in the canonical text, and are in place in the resolved one', () => {
    const line = sourceOf(record('lib.Line', { price: 'Money' }), { 'lib.Money': money });
    const schema = avroFormat.parse(sourceOf(record('Order', { line: 'lib.Line', sum: 'lib.Money' }), { 'lib.Line': line }));
    expect(schema.canonical).toBe(JSON.stringify(record('Order', { line: 'lib.Line', sum: 'lib.Money' })));
    expect(fromText(schema.formatted('resolved')!).differences(schema)).toEqual([]);
    expect(schema.formatted('serialized')).toBeUndefined();
    expect(refusal(() => fromText(schema.canonical))).toContain('add a reference');
  });

  test('may define a type twice, but only alike', () => {
    const parse = (other: unknown) => avroFormat.parse(sourceOf(['lib.Money'], { a: money, b: sourceOf(other) }));
    expect(parse(record('lib.Money', { cents: 'long' })).canonical).toBe('["lib.Money"]');
    expect(refusal(() => parse(record('lib.Money', { cents: 'int' })))).toContain(
      "The reference 'b' is not valid. The type lib.Money is defined twice",
    );
  });

  test('in diamonds are each read once', () => {
    let level = { A0: sourceOf(record('A0', {})), B0: sourceOf(record('B0', {})) } as Record<string, ReturnType<typeof sourceOf>>;
    for (const at of times(40, (each) => each)) {
      const above = (name: string) => [name, sourceOf(record(name, { a: `A${at}`, b: `B${at}` }), level)];
      level = Object.fromEntries([above(`A${at + 1}`), above(`B${at + 1}`)]);
    }
    const schema = avroFormat.parse(sourceOf('A40', level));
    expect(schema.differences(schema)).toEqual([]);
    expect(schema.formatted('resolved')!.length).toBeLessThan(10_000);
    expect(schema.codec().mismatch(new Uint8Array())).toContain('more than 1000 values');
  });
});
