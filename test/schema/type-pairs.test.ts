/** A comparison visits each pair of types once. A type that fits one partner must still be compared with the next. */
import { describe, expect, test } from 'vitest';
import { avro, record } from './avro/schemas.ts';
import { closed, json, ref } from './json/schemas.ts';
import { P3, parse } from './protobuf/schemas.ts';

/** Each holder has two fields. The type of a field is `Text` or `Count`, and neither can read the other. */
type Fields = readonly ['Text' | 'Count', 'Text' | 'Count'];

function avroHolder(fields: Fields) {
  const types = { Text: record('text.Item', { n: 'string' }), Count: record('count.Item', { n: 'int' }) };
  const [a, b] = fields;
  return avro(record('Holder', { a: types[a], b: a === b ? types[b].name : types[b] }));
}

function jsonHolder([a, b]: Fields) {
  const definitions = { Text: closed({ n: { type: 'string' } }), Count: closed({ n: { type: 'integer' } }) };
  return json(closed({ a: ref(a), b: ref(b) }, { definitions }));
}

function protobufHolder(fields: Fields) {
  const [a, b] = fields.map((type) => `${type.toLowerCase()}.Item`);
  return parse(`${P3}import "text.proto"; import "count.proto"; message Holder { ${a} a = 1; ${b} b = 2; }`, {
    'text.proto': `${P3}package text; message Item { string n = 1; }`,
    'count.proto': `${P3}package count; message Item { int32 n = 1; }`,
  });
}

describe.each([
  ['Protobuf', protobufHolder],
  ['Avro', avroHolder],
  ['JSON Schema', jsonHolder],
])('%s', (_, holder) => {
  test.each<[Fields, Fields]>([
    [
      ['Text', 'Text'],
      ['Text', 'Count'],
    ],
    [
      ['Text', 'Text'],
      ['Count', 'Text'],
    ],
    [
      ['Text', 'Count'],
      ['Text', 'Text'],
    ],
    [
      ['Count', 'Text'],
      ['Text', 'Text'],
    ],
  ])('a reader of %j cannot read %j', (reader, writer) => {
    expect(holder(reader).differences(holder(reader))).toEqual([]);
    expect(holder(reader).differences(holder(writer))).not.toEqual([]);
  });
});
