import { describe, expect, test } from 'vitest';
import { parseExact } from '../../../src/base/json/exact.ts';
import type { ParsedAvro } from '../../../src/schema/avro/format.ts';
import { avroValues } from '../../../src/values/avro/converter.ts';
import { forms } from '../../../src/values/json/forms.ts';
import { toJson } from '../../../src/values/json/write.ts';
import { avro, fixedOf, record } from '../../schema/avro/schemas.ts';
import { refusal, times } from '../../schema/written.ts';
import { converting } from '../converting.ts';

const logical = (type: string, logicalType: string) => ({ type, logicalType });
const decimal = (precision: number, scale: number) => ({ ...logical('bytes', 'decimal'), precision, scale });
const cents = { ...fixedOf('Cents', 3), logicalType: 'decimal', precision: 6, scale: 2 };
const micros = logical('long', 'timestamp-micros');
const UUID = '00010203-0405-0607-0809-0a0b0c0d0e0f';
const of = (schema: unknown) => converting(avro(schema));

describe('a logical type', () => {
  // The columns are the forms standard and readable.
  test.each<[unknown, string, unknown, unknown]>([
    [decimal(10, 2), '040fda', 40.58, '40.58'],
    [decimal(10, 2), '040080', 1.28, '1.28'],
    [decimal(10, 2), '0280', -1.28, '-1.28'],
    [decimal(10, 2), '0200', 0, '0.00'],
    [decimal(38, 18), '1014d1120d7b160000', 1.5, '1.500000000000000000'],
    [decimal(20, 2), '10112210f47de98115', '12345678901234567.89', '12345678901234567.89'],
    [decimal(38, 0), '0e0462d53c8abac0', '1234567890123456', '1234567890123456'],
    [cents, 'ffffff', -0.01, '-0.01'],
    [logical('bytes', 'big-decimal'), '06020f02', 1.5, '1.5'],
    [logical('int', 'date'), '01', -1, '1969-12-31'],
    [logical('int', 'date'), 'feffffff0f', 2 ** 31 - 1, 2 ** 31 - 1],
    [logical('int', 'time-millis'), 'feefb252', 86_399_999, '23:59:59.999'],
    [logical('long', 'time-micros'), '01', -1, -1],
    [micros, '01', -1, '1969-12-31T23:59:59.999999Z'],
    [logical('long', 'timestamp-nanos'), 'feffffffffffffffff01', '9223372036854775807', '2262-04-11T23:47:16.854775807Z'],
    [logical('long', 'local-timestamp-millis'), 'd00f', 1000, '1970-01-01T00:00:01'],
    [{ ...fixedOf('U', 16), logicalType: 'uuid' }, UUID.replaceAll('-', ''), String.fromCharCode(...times(16, (at) => at)), UUID],
    [['null', 'string', logical('int', 'date')], '0400', 0, { int: '1970-01-01' }],
    [['double', decimal(4, 1)], '02020f', { bytes: 1.5 }, '1.5'],
    // Wrong attributes leave the type that stores it.
    [decimal(2, 3), '0261', 'a', 'YQ=='],
    [logical('long', 'date'), '02', 1, 1],
  ])('%j with the bytes %s is shown as %j and %j, and written again', (schema, digits, standard, readable) => {
    const converter = of(schema);
    const shown = forms.map((form) => converter.toJson(Buffer.from(digits, 'hex'), { form }));
    expect(shown.slice(0, 2)).toEqual([standard, readable]);
    expect(forms.map((form, at) => converter.fromJson(shown[at], form).toHex())).toEqual([digits, digits, digits]);
  });

  test.each<[unknown, string, unknown]>([
    [decimal(10, 2), '"10.67"', '10.67'],
    [decimal(10, 2), '"\\u0004+"', '10.67'],
    [decimal(10, 2), '1067e-2', '10.67'],
    [decimal(38, 2), '123456789012345678901234567890123456.70', '123456789012345678901234567890123456.70'],
    [micros, '"2026-01-31 13:30:00,25+0130"', '2026-01-31T12:00:00.250Z'],
    [micros, '"2026-01-31t12:00:00.000001000z"', '2026-01-31T12:00:00.000001Z'],
    [logical('int', 'time-millis'), '"9:05"', '09:05:00'],
    [['null', 'double', decimal(38, 2)], '12345678901234567.89', '12345678901234567.89'],
    [['null', 'double', decimal(38, 2)], '100000000000000000000', 1e20],
    [['null', 'string', 'long'], '1766750400123456789', { long: '1766750400123456789' }],
  ])('%j takes %s without a form', (schema, text, readable) => {
    expect(of(schema).toJson(of(schema).fromJson(parseExact(text, 1)), { form: 'readable' })).toEqual(readable);
  });

  test.each<[unknown, string, string]>([
    [decimal(38, 2), '"10.67"', "'10.67' may be text, or the bytes of the decimal 2112617324.07"],
    [decimal(38, 2), '"10,67"', 'may be text'],
    [decimal(38, 2), '"n/a"', 'may be text'],
    [decimal(38, 2), '""', 'expected a decimal'],
    [[decimal(38, 2), 'string'], '"10.67"', 'may be text'],
    [decimal(4, 2), '100', 'expected a decimal with at most 4 digits, 2 after the point, got 100'],
    [decimal(4, 2), '0.001', 'expected a decimal'],
    [decimal(4, 2), '1e99999', 'expected a decimal'],
    [logical('int', 'date'), '"2026-02-29"', 'expected a date'],
    [micros, '"2026-01-31T12:00:00"', 'with its zone'],
    [micros, '"2026-01-31T12:00:00.0000001Z"', 'in whole microseconds'],
    [micros, '"2026-01-31T24:00Z"', 'expected a timestamp'],
    [logical('long', 'timestamp-nanos'), '"2263-01-01T00:00Z"', 'in the years 1678 to 2261'],
    [logical('long', 'local-timestamp-micros'), '"2026-01-31T12:00Z"', 'without a zone'],
    ['int', '1.0000000000000000001', 'expected an int'],
    ['double', '1e400', 'expected a double'],
    ['string', '1766750400123456789', 'expected a string, got 1766750400123456789 (a number)'],
  ])('%j refuses %s', (schema, text, message) => {
    expect(refusal(() => of(schema).fromJson(parseExact(text, 1)))).toContain(message);
  });

  test('a negative zero keeps its sign', () => {
    const body = of('double').write(-0);
    expect(of('double').fromJson(JSON.parse(JSON.stringify(of('double').toJson(body))))).toEqual(body);
  });

  test('with a form, a text has one meaning', () => {
    expect((['readable', 'raw'] as const).map((form) => of(decimal(38, 2)).fromJson('10.67', form).toHex())).toEqual([
      '04042b',
      '0a31302e3637',
    ]);
  });

  test('a stored decimal is shown even if it has more digits than its type, up to the limit', () => {
    const body = (length: number) => of('bytes').fromJson('1'.repeat(length));
    expect(of(decimal(4, 2)).toJson(body(3))).toBe(32238.57);
    expect(refusal(() => of(decimal(4, 2)).toJson(body(500)))).toContain('more than 1000 digits. Read it in the form raw');
  });
});

describe("another version's bytes", () => {
  function resolved(reader: unknown, writer: unknown, json: unknown): unknown {
    const { root: own } = avro(reader) as ParsedAvro;
    const { root: other } = avro(writer) as ParsedAvro;
    const format = avroValues(own, false);
    return toJson(format.type, format.readerOf(other)(of(writer).fromJson(json)), { form: 'readable' });
  }

  test("keep the writer's scale and unit", () => {
    expect(resolved(decimal(10, 4), decimal(10, 2), 10.67)).toBe('10.67');
    expect(resolved(micros, logical('long', 'timestamp-millis'), 1)).toBe('1970-01-01T00:00:00.001Z');
    expect(refusal(() => resolved(logical('long', 'timestamp-millis'), micros, 1))).toContain(
      "1 micros do not fit into the reader's millis",
    );
  });

  test('may have fields in another order, more fields, fewer fields, and a field that two aliases name', () => {
    const fields = [
      { name: 'b', type: 'double' },
      { name: 'copy', type: 'long', aliases: ['b'] },
      { name: 'added', type: decimal(4, 2), default: '\u0001' },
      { name: 'a', type: ['bytes', 'string'] },
    ];
    const writer = record('R', { a: 'string', dropped: { type: 'array', items: 'string' }, b: 'int' });
    const read = resolved({ type: 'record', name: 'R', fields }, writer, { a: 'x', dropped: ['y'], b: 2 });
    expect(JSON.stringify(read)).toBe('{"b":2,"copy":2,"added":"0.01","a":{"string":"x"}}');
  });
});

test('a struct that is too wide for generated code is read and written in a loop, with the same paths', () => {
  const converter = of(record('Wide', Object.fromEntries(times(300, (at) => [`f${at}`, 'int']))));
  const value = Object.fromEntries(times(300, (at) => [`f${at}`, at]));
  expect(converter.read(converter.write(value))).toEqual(value);
  expect(refusal(() => converter.write({ ...value, f299: 'x' }))).toContain('$.f299: expected an int');
  expect(refusal(() => converter.read(converter.write(value).subarray(0, 3)))).toContain('$.f3: the body ends too early');
});

test("a field's name is never code", () => {
  const name = '"]; throw 1; //\n`';
  const converter = of(record('R', { [name]: 'int' }));
  expect(converter.toJson(converter.fromJson({ [name]: 1 }))).toEqual({ [name]: 1 });
});
