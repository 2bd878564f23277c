import { describe, expect, test } from 'vitest';
import { formatValue, quoted, unquoted } from '../../src/base/format-value.ts';

class Order {
  id = 1;
}

describe('how messages show a value', () => {
  test.each([
    ['paid', "'paid' (a string)"],
    [5, '5 (a number)'],
    [Number.NaN, 'NaN (a number)'],
    [true, 'true (a boolean)'],
    [5n, '5n (a bigint)'],
    [undefined, 'undefined'],
    [null, 'null'],
    [() => 1, 'a function'],
    [Symbol('a'), 'a symbol'],
    [[], 'an empty array'],
    [[1, 2], 'an array of 2'],
    [new Uint8Array(4), '4 bytes'],
    [{}, 'an empty object'],
    [{ vaule: 1, key: 2 }, 'an object with vaule, key'],
    [{ a: 1, b: 1, c: 1, d: 1, e: 1, f: 1 }, 'an object with a, b, c, d, e, …'],
    [new Order(), 'an Order with id'],
    [new Map([['a', 1]]), 'a Map'],
    [Object.create(null), 'an empty object'],
    [new Date(0), '1970-01-01T00:00:00.000Z (a Date)'],
    [new Date('?'), 'an invalid date (a Date)'],
    [Promise.resolve(1), 'a Promise: await it first'],
  ])('%o is %s', (value, text) => expect(formatValue(value)).toBe(text));

  test('long text is truncated, and invisible characters are escaped', () => {
    expect(quoted('x'.repeat(1000))).toBe(`'${'x'.repeat(60)}…'`);
    expect(quoted('\ufeffa\r\n\u00a0b')).toBe(String.raw`'\u{feff}a\r\n\u{a0}b'`);
  });
});

test('one pair of quotes around a value is removed', () => {
  const values = [' "/data"\r', "'a b'", '"a" "b"', `"it's"`, '""', '"', "a'", ''];
  expect(values.map(unquoted)).toEqual(['/data', 'a b', '"a" "b"', "it's", '', '"', "a'", '']);
});
