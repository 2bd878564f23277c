import { describe, expect, test } from 'vitest';
import { arrayOf, avro, enumOf, fixedOf, mapOf, record } from '../../schema/avro/schemas.ts';
import { nested, refusal, times } from '../../schema/written.ts';
import { converting } from '../converting.ts';

const codecOf = (schema: unknown) => ({ ...avro(schema).codec(), ...converting(avro(schema)) });
const bytes = (digits: string) => Buffer.from(digits, 'hex');
const pets = [record('n.Cat', { lives: 'int' }), record('n.Dog', { name: 'string' })];

describe('Avro as JSON', () => {
  test.each<[unknown, unknown, string]>([
    ['int', -(2 ** 31), 'ffffffff0f'],
    ['long', 2 ** 53 - 1, 'feffffffffffff1f'],
    ['long', '9007199254740992', '8080808080808020'],
    ['long', '-9223372036854775808', 'ffffffffffffffffff01'],
    ['float', 0.1, 'cdcccc3d'],
    ['double', '-Infinity', '000000000000f0ff'],
    ['string', '\ufeffé', '0aefbbbfc3a9'],
    ['bytes', '\u0000\u0080ÿ', '060080ff'],
    [['null', 'string'], 'a', '020261'],
    [['null', 'long'], '9007199254740992', '028080808080808020'],
    [['string', 'long'], 1, '0202'],
    [['string', 'long'], { long: '9007199254740992' }, '028080808080808020'],
    [['int', 'long'], { long: 1 }, '0202'],
    [['string', 'bytes'], { bytes: 'a' }, '020261'],
    [pets, { 'n.Dog': { name: '' } }, '0200'],
    [['int', mapOf('int')], { a: 1 }, '020202610200'],
    [['int', mapOf('int')], { map: { int: 1 } }, '020206696e740200'],
    [mapOf(mapOf('int')), JSON.parse('{"__proto__":{}}'), '02125f5f70726f746f5f5f0000'],
    [record('R', JSON.parse('{"__proto__":"int"}')), JSON.parse('{"__proto__":1}'), '02'],
  ])('%j shows %j', (schema, value, digits) => {
    expect(JSON.stringify(codecOf(schema).toJson(bytes(digits)))).toBe(JSON.stringify(value));
    expect(codecOf(schema).fromJson(value).toHex()).toBe(digits);
    expect(codecOf(schema).mismatch(bytes(digits))).toBeUndefined();
  });

  test.each<[unknown, unknown, unknown]>([
    [['null', 'string'], { string: 'a' }, 'a'],
    [['null', mapOf('string')], { map: 'a' }, { map: { map: 'a' } }],
    [pets, { name: 'Rex' }, { 'n.Dog': { name: 'Rex' } }],
    [['float', 'double'], 0.1, { double: 0.1 }],
    [['int', 'long'], 2 ** 31, { long: 2 ** 31 }],
    [['long', 'string'], '1', '1'],
    ['long', 5n, 5],
    [fixedOf('F', 2), Uint8Array.of(1, 255), '\u0001ÿ'],
    [record('R', { a: 'int', toString: ['null', 'int'] }, { a: 7, toString: null }), { a: undefined }, { a: 7, toString: null }],
  ])('%j also takes another form (%#)', (schema, given, value) => {
    expect(codecOf(schema).toJson(codecOf(schema).fromJson(given))).toEqual(value);
  });

  test('blocks that state their size are read', () => {
    expect(codecOf(arrayOf('int')).toJson(bytes('03040204020600'))).toEqual([1, 2, 3]);
  });

  test.each<[unknown, unknown, string]>([
    [record('R', { lines: arrayOf(['null', pets[0]]) }), { lines: [null, { lives: '9' }] }, '$.lines[1].lives: expected an int'],
    [record('R', { total: 'int' }, { total: 0 }), { totl: 1 }, '$.totl: record R has no such field, only total'],
    [record('R', { a: 'int' }), {}, '$.a: the field is missing and has no default'],
    [record('R', { a: 'string' }, { a: null }), {}, '$.a: the field is missing, and its default cannot be written'],
    ['long', 2 ** 53, '$: expected a long'],
    ['long', '9223372036854775808', '$: expected a long'],
    ['int', 1.5, '$: expected an int'],
    ['float', 1e39, '$: expected a float'],
    ['string', '\ud800', '$: expected a string, got a string with half of a surrogate pair'],
    ['bytes', '€', '$: expected bytes'],
    [fixedOf('F', 2), 'abc', '$: expected 2 bytes'],
    [enumOf('E', ['A', 'B']), 'a', "$: expected one of A, B, got 'a'"],
    [mapOf('int'), new Map([['a', 1]]), '$: expected a plain object, got a Map'],
    [mapOf('int'), { 'a b': null }, "$['a b']: expected an int"],
    [['null', 'int'], true, '$: expected null or an int (a whole number of 32 bits), got true'],
  ])('a value that does not fit is refused with its path (%#)', (schema, value, message) => {
    expect(refusal(() => codecOf(schema).fromJson(value))).toContain(`INVALID_RECORD: ${message}`);
  });

  test('a value that holds itself, or that fits two branches at every level, is refused', () => {
    const circle: Record<string, unknown> = {};
    circle['next'] = circle;
    expect(refusal(() => codecOf(record('L', { next: ['null', 'L'] })).fromJson(circle))).toContain('nested deeper');
    const twins = record('A', { next: ['A', record('B', { next: ['A', 'B'] })] });
    expect(refusal(() => codecOf(twins).fromJson(nested(60, 1, (next) => ({ next }))))).toContain('steps');
  });
});

describe('a body that is not Avro', () => {
  test.each<[unknown, string, string]>([
    ['int', '', '$: the body ends too early'],
    ['int', '0200', '$: the value ends after 1 of 2 bytes'],
    ['int', '8080808010', 'out of the range of an int'],
    ['long', 'ffffffffffffffffff02', 'more than 64 bits'],
    ['long', 'ff'.repeat(20), 'more than 64 bits'],
    ['boolean', '02', 'a boolean is 0 or 1'],
    ['string', '01', 'a length is negative'],
    ['string', '0461ff', 'not UTF-8'],
    ['bytes', 'feffffffffffffffff01', 'bytes are needed'],
    [fixedOf('F', 2 ** 31 - 1), '00', 'bytes are needed'],
    [enumOf('E', ['A']), '01', 'has no entry number -1'],
    [record('R', { a: mapOf(['null', 'int']) }), '02026b04', '$.a.k: a union of null, int has no entry number 2'],
    [arrayOf('int'), '0106020000', 'does not have the size that it states'],
    [arrayOf('null'), 'feffffffffffffffff0100', 'more than 1000 values'],
    [arrayOf(arrayOf(record('Empty', {}))), `c801${'c80100'.repeat(100)}00`, 'more than 1000 values'],
    [record('L', { next: ['null', 'L'] }), times(200, () => '02').join(''), 'nested deeper than 100'],
    [record('L', { next: 'L' }), '', 'nested deeper than 100'],
  ])('is refused with the reason (%#)', (schema, digits, reason) => {
    const mismatch = codecOf(schema).mismatch(bytes(digits));
    expect(mismatch).toContain(reason);
    expect(refusal(() => codecOf(schema).toJson(bytes(digits)))).toBe(`INVALID_RECORD: ${mismatch}`);
  });
});
