import { type ComparedType, Decimal, LOGICAL, type Schema, type Value } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { createMeaningReader, display, refineType, spell } from '../../../src/connect/verify/meaning.ts';

const kind = (name: string) => ({ kind: name }) as ComparedType;
const named = (type: Schema['type'], name: string): Schema => ({ type, name: name.startsWith('org.') ? name : `io.debezium.${name}` });
const DECIMAL = named('bytes', LOGICAL.decimal);
const MICROS = named('int64', 'time.MicroTimestamp');
const ZONED = named('string', 'time.ZonedTimestamp');
const HOUR = 3_600_000_000n;
const AHEAD: ComparedType = { kind: 'timestamp', zone: { toLocal: (time) => time + HOUR, toInstant: (time) => time - HOUR } };
const POINT: ComparedType = { kind: 'struct', fields: [{ name: 'X', type: kind('number') }] };

function isSame(column: ComparedType, schema: Schema | undefined, given: Value, stored: Value): boolean {
  const type = refineType(column, schema);
  return spell(createMeaningReader(type, schema, false)(given!)) === spell(createMeaningReader(type, undefined, true)(stored!));
}

/** The column's type, the record's schema and value, a stored value that means the same, and one that does not. */
const CASES: [string, ComparedType, Schema | undefined, Value, Value, Value][] = [
  ['a decimal with another scale', kind('number'), DECIMAL, new Decimal(150n, 2), '1.500000000000000000000000', '1.51'],
  ['a long decimal', kind('number'), DECIMAL, new Decimal(123456789012345678901n, 2), '1234567890123456789.010', '1234567890123456789'],
  ['an integer beyond a double', kind('number'), undefined, 9007199254740993n, '9007199254740993', 9007199254740992],
  ['a decimal in text', kind('text'), DECIMAL, new Decimal(-5n, 3), '-0.0050', '+w=='],
  ['digits in text', kind('text'), { type: 'string' }, '007', '007', '7'],
  ['a boolean', kind('number'), undefined, true, '1', '2'],
  ['a float with few digits', kind('number'), { type: 'float' }, Math.fround(0.1), '0.1', '0.10000002'],
  ['a double in a float column', kind('float'), { type: 'double' }, 0.123456789012, 0.123456789012, Math.fround(0.123456789012)],
  ['bits as a number', kind('number'), named('bytes', 'data.Bits'), Uint8Array.of(1, 2), '513', '258'],
  ['bits as digits', kind('text'), named('bytes', 'data.Bits'), Uint8Array.of(5), '0101', '5'],
  ['a local time', kind('timestamp'), MICROS, 1_000_001, '1970-01-01 00:00:01.000001', '1970-01-01 00:00:01'],
  ['the last year', kind('timestamp'), MICROS, 253402300799999999n, '9999-12-31 23:59:59.999999', 253402300799999998n],
  ['nanoseconds', kind('timestamp'), named('int64', 'time.NanoTimestamp'), 1_001, '1970-01-01T00:00:00.000001001', 1],
  ['an instant with an offset', kind('instant'), ZONED, '2024-02-29T23:30:00Z', '2024-03-01 05:00:00+05:30', '2024-02-29 23:30:00+01'],
  ["an instant in the sink's zone", AHEAD, ZONED, '2024-01-01T00:00:00Z', '2024-01-01 01:00:00', '2024-01-01 00:00:00'],
  ['a date before Christ', kind('date'), named('int32', 'time.Date'), -719_163, '0001-12-31 BC', '0001-12-31'],
  ['an infinite date', kind('date'), named('int32', 'time.Date'), 2_146_033_979, 'infinity', '-infinity'],
  ['a zero date', kind('date'), named('int32', 'time.Date'), '0000-00-00', '0000-00-00', 0],
  ['a negative time in text', kind('text'), named('int64', 'time.MicroTime'), -3_020_399e6, '-838:59:59.000000', '838:59:59.000000'],
  ['a time with a zone', kind('time'), named('string', 'time.ZonedTime'), '01:00:00+02:00', '01:00:00+02', '23:00:00+00'],
  ['an interval', kind('interval'), named('string', 'time.Interval'), 'P0Y12M1DT2H0M-0.5S', 'P1Y1DT1H59M59.5S', 'P1YT25H59M59.5S'],
  ['JSON', kind('text'), named('string', 'data.Json'), '{"b": [1.0], "a": null}', '{"a":null,"b":[1]}', '{"a":null,"b":["1"]}'],
  ['a UUID', kind('uuid'), undefined, '00000000-0000-0000-0000-0000000000AB', Uint8Array.of(...Array(15).fill(0), 0xab), 'ab'],
  ['padded text', kind('char'), undefined, 'a', 'a  ', ' a'],
  ['bytes in text', kind('text'), { type: 'bytes' }, Uint8Array.of(104, 105), 'hi', 'aGk='],
  ['a list', { kind: 'list', items: kind('text') }, undefined, ['a,b', null], ['a,b', null], ['a', 'b', null]],
  ['a struct', POINT, undefined, { x: 1, y: null }, new Map([['X', 1]]), new Map([['X', null]])],
];

describe('the meaning of a value', () => {
  it.each(CASES)('%s', (_, type, schema, given, same, other) => {
    expect([isSame(type, schema, given, same), isSame(type, schema, given, other)]).toEqual([true, false]);
  });

  it('differs if a struct has a field that the copy lacks', () => {
    expect(isSame(POINT, undefined, { x: 1, y: 2 }, new Map([['X', 1]]))).toBe(false);
  });

  it.each([
    ['date', '1969-12-31'],
    ['timestamp', '1969-12-31T23:59:59.5'],
    ['instant', '2024-02-29T00:00:00Z'],
    ['time', '-838:59:59'],
    ['uuid', '123e4567-e89b-12d3-a456-426614174000'],
  ])('is shown as people write it, for the type %s', (name, text) => {
    expect(display(kind(name), spell(createMeaningReader(kind(name), undefined, true)(text)))).toBe(text);
  });
});
