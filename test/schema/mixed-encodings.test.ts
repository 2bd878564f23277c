/** Avro and Protobuf can write one value in several forms. A writer may mix them in one body, in any order. */

import { expect, test } from 'vitest';
import type { ParsedSchema } from '../../src/schema/types.ts';
import { converting } from '../values/converting.ts';
import { arrayOf, avro, mapOf, record } from './avro/schemas.ts';
import { P2, parse } from './protobuf/schemas.ts';

const codecOf = (schema: ParsedSchema) => ({ ...converting(schema), mismatch: (body: Uint8Array) => schema.codec().mismatch(body) });
const bytes = (...parts: string[]) => Buffer.from(parts.join('').replaceAll(' ', ''), 'hex');

function orders<T>(items: readonly T[]): T[][] {
  return items.length === 0 ? [[]] : items.flatMap((item, at) => orders(items.toSpliced(at, 1)).map((rest) => [item, ...rest]));
}

test('an Avro array may mix blocks with and without a size', () => {
  const codec = codecOf(avro(record('R', { items: arrayOf('int'), after: 'int' })));
  const blocks = [
    { hex: '02 02', items: [1] },
    { hex: '04 04 06', items: [2, 3] },
    { hex: '01 02 08', items: [4] },
    { hex: '03 06 0a 8001', items: [5, 64] },
  ];
  for (const order of orders(blocks)) {
    const body = bytes(...order.map(({ hex }) => hex), '00 0e');
    expect([codec.mismatch(body), codec.toJson(body)]).toEqual([undefined, { items: order.flatMap(({ items }) => items), after: 7 }]);
  }
  for (const order of orders([...blocks.slice(1).map(({ hex }) => hex), '01 04 08']))
    expect(codec.mismatch(bytes(...order, '00 0e'))).toContain('does not have the size that it states');
});

test('an Avro map may mix them too, and so may the arrays in its blocks', () => {
  const codec = codecOf(avro(mapOf(arrayOf('int'))));
  const blocks = ['02 0261 010202 00', '01 0a 0262 0204 00', '01 10 0263 010206 0208 00', '02 0264 00'];
  for (const order of orders(blocks)) expect(codec.toJson(bytes(...order, '00'))).toEqual({ a: [1], b: [2], c: [3, 4], d: [] });
});

test('an Avro value may mix named branches, bare branches and defaults, and a branch that was tried leaves nothing behind', () => {
  const pets = [record('Cat', { name: 'string', lives: 'int' }), record('Dog', { name: 'string', lives: 'string' }, { name: 'Rex' })];
  const codec = codecOf(avro(arrayOf(pets)));
  const items = [
    { given: { Cat: { name: 'a', lives: 9 } }, hex: '00 0261 12' },
    { given: { name: 'bb', lives: 'c' }, hex: '02 046262 0263' },
    { given: { lives: 'd' }, hex: '02 06526578 0264' },
    { given: { Dog: { name: '', lives: '' } }, hex: '02 00 00' },
  ];
  for (const order of orders(items))
    expect(Buffer.from(codec.fromJson(order.map(({ given }) => given)))).toEqual(bytes('08', ...order.map(({ hex }) => hex), '00'));
});

const proto = codecOf(
  parse(`${P2}message M {
  repeated int32 n = 1; required bool ok = 2; optional group G = 3 { repeated fixed32 f = 1; } }`),
);

test('a Protobuf message may mix packed and single numbers, groups and unknown fields', () => {
  const fields = [
    { hex: '0a03 01 8001', n: [1, 128] },
    { hex: '08 02', n: [2] },
    { hex: '0a00 1001', n: [] },
    { hex: '1b 0a04 01000000 7b 7c 0d 02000000 1c', n: [] },
    { hex: '7b 0801 7c', n: [] },
  ];
  for (const order of orders(fields)) {
    const body = bytes('00', ...order.map(({ hex }) => hex));
    expect([proto.mismatch(body), proto.toJson(body)]).toMatchObject([undefined, { n: order.flatMap(({ n }) => n), g: { f: [1, 2] } }]);
  }
});

test('a bad Protobuf field is found after any form of the others', () => {
  for (const order of orders(['0a02 0102', '08 02', '1001', '7b 7c', '1b 0a03 010000 1c']))
    expect(proto.mismatch(bytes('00', ...order))).toBe('M.g.f: it is cut off.');
});
