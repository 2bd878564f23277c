import { describe, expect, test } from 'vitest';
import { jsonFormat } from '../../../src/schema/json/format.ts';
import { MAX_DEPTH, MAX_SCHEMA_LENGTH, type SchemaSource } from '../../../src/schema/types.ts';
import { nested, refusal, sourceOf, textSource, times } from '../written.ts';
import { bodyOf, DRAFT_4, DRAFT_2020, INTEGER, json, open, ref, STRING } from './schemas.ts';

const fromText = (text: string) => jsonFormat.parse(textSource(text));
const takes = (source: SchemaSource, value: unknown) => jsonFormat.parse(source).codec().mismatch(bodyOf(value)) === undefined;

describe('the texts of a JSON Schema', () => {
  test('the canonical one keeps order and digits, and the normalized one sorts', () => {
    const schema = fromText('\ufeff{\r\n "properties": {"b": true, "2": {}, "1": {}},\r\n "maximum": 9007199254740993, "default": 1.50 }');
    expect(schema.canonical).toBe('{"properties":{"b":true,"2":{},"1":{}},"maximum":9007199254740993,"default":1.50}');
    expect(schema.normalized).toBe('{"default":1.5,"maximum":9007199254740993,"properties":{"1":{},"2":{},"b":true}}');
  });
});

describe('what is not a JSON Schema', () => {
  test.each<[unknown, string]>([
    ['string', 'At #: expected a schema'],
    [{ type: 'record' }, 'give it the schema type AVRO'],
    [open({ 'a/b': { type: 'int' } }), 'At #/properties/a~1b/type: expected one of "null"'],
    [open({ a: 'string' }), 'At #/properties/a: expected a schema'],
    [open({ a: { required: true } }), 'expected a list of property names'],
    [{ maxLength: '5' }, 'expected a whole number'],
    [{ multipleOf: 0 }, 'expected a number above 0'],
    [{ oneOf: {} }, 'expected a list'],
    [ref('lost'), 'points at nothing in this schema'],
    [{ $ref: 'https://example.com/a.json' }, 'Schemas are not fetched'],
    [{ $ref: '#' }, 'form a cycle'],
    [{ ...ref('a'), definitions: { a: { anyOf: [STRING, { not: ref('a') }] } } }, 'form a cycle'],
    [{ ...DRAFT_2020, $dynamicAnchor: 'a', items: { $id: 'b', $dynamicAnchor: 'a', items: { $dynamicRef: '#a' } } }, 'Use $ref'],
    [{ allOf: times(50_000, () => ({})) }, 'more than 50000 subschemas'],
    [nested(MAX_DEPTH + 1, {}, (items) => ({ items })), 'nested deeper than 100'],
  ])('is refused with the place (%#)', (schema, message) => {
    expect(refusal(() => json(schema))).toMatch(/^INVALID_SCHEMA: /);
    expect(refusal(() => json(schema))).toContain(message);
  });

  test('too long', () => {
    expect(refusal(() => json({ title: 'a'.repeat(MAX_SCHEMA_LENGTH) }))).toContain('the limit is');
  });

  test('a pattern that cannot be checked is a flaw', () => {
    expect(json({ pattern: '(' }).flaw).toContain("The pattern '('");
    expect(json({ pattern: '(a)\\1' }).flaw).toContain('backreference');
    expect(json({ pattern: 'a{60000}' }).flaw).toContain('too large');
    expect([json({ pattern: 'a(?=b)' }).flaw, json({ pattern: '(?i)a' }).flaw]).toEqual([undefined, undefined]);
  });
});

describe('$ref', () => {
  const lib = sourceOf({ ...STRING, definitions: { count: INTEGER } });

  test.each<[string, SchemaSource]>([
    ['an escaped pointer', sourceOf({ $ref: '#/x/a~1b%20c/0', x: { 'a/b c': [INTEGER] } })],
    ['$defs under definitions', sourceOf({ $ref: '#/$defs/a', definitions: { a: INTEGER } })],
    ['an anchor of draft 4', sourceOf({ ...DRAFT_4, $ref: '#a', definitions: { a: { id: '#a', ...INTEGER } } })],
    ['an anchor', sourceOf({ ...DRAFT_2020, $ref: '#a', $defs: { a: { $anchor: 'a', ...INTEGER } } })],
    ['a dynamic anchor', sourceOf({ ...DRAFT_2020, $dynamicRef: '#a', $defs: { a: { $dynamicAnchor: 'a', ...INTEGER } } })],
    ['an inner $id', sourceOf({ $id: 'https://a.example/x/', $ref: '../b', definitions: { b: { $id: '/b', ...INTEGER } } })],
    ['a part of a reference', sourceOf({ $ref: 'lib.json#/definitions/count' }, { 'lib.json': lib })],
    ['a reference by a relative name', sourceOf({ $id: 'https://a.example/x', $ref: './n' }, { n: sourceOf(INTEGER) })],
    ['a reference beside a URN', sourceOf({ $id: 'urn:a:b', $ref: 'n' }, { n: sourceOf(INTEGER) })],
    ['a reference by its $id', sourceOf({ $ref: 'urn:n' }, { other: sourceOf({ $id: 'urn:n', ...INTEGER }) })],
    ["a reference's own reference", sourceOf({ $ref: 'a' }, { a: sourceOf({ $ref: 'n' }, { n: sourceOf(INTEGER) }), n: lib })],
    ['only what is used', sourceOf({ ...INTEGER, definitions: { unused: ref('lost') } })],
  ])('finds %s', (_, source) => {
    expect([takes(source, 1), takes(source, 'a')]).toEqual([true, false]);
  });

  test("one schema's $id means nothing in another", () => {
    const [a, b] = [STRING, INTEGER].map((type) => sourceOf({ $id: 'urn:same', ...open({ x: ref('x') }), definitions: { x: type } }));
    expect([takes(a!, { x: 'a' }), takes(b!, { x: 'a' })]).toEqual([true, false]);
    expect(takes(sourceOf(open({ a: { $ref: 'a' }, b: { $ref: 'b' } }), { a: a!, b: b! }), { a: { x: 'a' }, b: { x: 1 } })).toBe(true);
    expect(refusal(() => json({ $ref: 'urn:same' }))).toContain('points at nothing');
  });

  test('a broken reference is named', () => {
    expect(refusal(() => jsonFormat.parse(sourceOf({}, { lib: textSource('{') })))).toContain("The reference 'lib' is not valid.");
  });

  test('references in diamonds are each read once', () => {
    let level = { a: sourceOf(STRING), b: sourceOf(STRING) };
    const both = open({ a: { $ref: 'a' }, b: { $ref: 'b' } });
    for (const _ of times(40, () => 0)) level = { a: sourceOf(both, level), b: sourceOf(both, level) };
    expect(jsonFormat.parse(level.a).differences(jsonFormat.parse(level.b))).toEqual([]);
  });
});
