/** Plain examples of Java's patterns, dates and numbers. test/interop/java/transforms.long.test.ts compares them with Java itself. */
import { describe, expect, test } from 'vitest';
import { compilePattern, compileRenaming, patternProblem } from '../../../src/connect/api/pattern.ts';
import { compileDatePattern, formatDate } from '../../../src/java/date-format.ts';
import { parseDate } from '../../../src/java/date-parse.ts';
import { decimalText, doubleText, floatText, parseFloating, parseInteger, truncated } from '../../../src/java/numbers.ts';
import { Decimal } from '../../../src/values/decimal.ts';
import { NOW_MS } from './configured.ts';

describe('a regular expression', () => {
  test.each([
    ['^(?!_|.*-dlq$).*', 'orders', 'orders-dlq'],
    ['db\\..*(?<!_tmp|_old)', 'db.users', 'db.users_old'],
    ['\\Qa.b\\E\\p{Digit}+', 'a.b12', 'axb12'],
    ['[a-z&&[^aeiou]]+', 'xyz', 'xaz'],
    ['a(?i)b', 'aB', 'AB'],
    ['a*+a?b|a++a', 'aab', 'aa'],
    ['(\\w+)\\.\\1', 'ab.ab', 'ab.ba'],
    ['.', '😀', '\n'],
  ])('%s matches %j but not %j', (pattern, yes, no) => {
    expect([yes, no].map(compilePattern(pattern).matches)).toEqual([true, false]);
  });

  test('can ignore the letter case', () => {
    expect(compilePattern('public\\.[a-z]+', { ignoreCase: true }).matches('PUBLIC.Users')).toBe(true);
  });

  test.each([
    ['(?x)a b', 'The flag x (comments) is not supported.'],
    ['a\\R', 'The escape \\R is not supported'],
    ['\\p{InGreek}', "The class '\\p{InGreek}' is not supported."],
    ['*-orders', "Write '.*' if you mean any text."],
    ['(a', "lacks its ')'"],
    ['((a{1000}){1000}){1000}', 'too large'],
    ['(((?:){9999}){9999}){9999}', 'too large'],
    ['('.repeat(5_000), 'more than 100 levels'],
    ['['.repeat(5_000), 'more than 100 levels'],
  ])('that is wrong or unsupported is refused by name: %#', (pattern, message) => {
    expect(patternProblem(pattern)).toContain(message);
  });

  test.each(['(a+)+b', '(a|aa)*b', '(.*){20}b', '((a*)*)*b', '(?=(a+)+b).*', '(?:(?<!b)a|a)*b'])(
    '%s stays below the limit on steps',
    (pattern) => {
      expect(compilePattern(pattern).matches('a'.repeat(249))).toBe(false);
    },
  );

  test('stops at the limit on steps', () => {
    expect(() => compilePattern('(a+)+\\1b').matches('a'.repeat(249))).toThrow('takes too many steps');
  });

  test.each([
    ['(?<db>\\w+)\\.(\\w+)', `\${db}_$2\\$$20`, 'a.b', 'a_b$b0'],
    ['(x)?(.*)', '$1$2', 'ab', 'ab'],
    ['a(.*?)', '<$1>', 'abc', '<>bc'],
  ])('%s with the replacement %s turns %s into %s', (pattern, replacement, text, expected) => {
    expect(compileRenaming(pattern, replacement)(text)).toBe(expected);
  });
});

describe('a date', () => {
  test.each([
    ["yyyy-MM-dd'T'HH:mm:ss.SSSXXX", '2024-02-29T13:05:09.007Z', '2024-02-29T13:05:09.007Z'],
    ["EEEE, d MMM yy h 'o''clock' a z", '2024-02-29T12:00:00.000Z', "Thursday, 29 Feb 24 12 o'clock PM UTC"],
    ['YYYY-ww-u', '2024-12-30T00:00:00.000Z', '2025-01-1'],
    ['yyyyMMdd', '1582-10-14T00:00:00.000Z', '15821014'],
    ['YYYY-MM-dd', '2024-12-30T00:00:00.000Z', '2024-12-30'],
    ['HH:mm:ss.SSSSSS', '1970-01-01T10:00:00.120Z', '10:00:00.120000'],
    ['ss.S', '1970-01-01T00:00:01.007Z', '01.007'],
  ])('%s writes %s as %s, and reads it back', (pattern, time, text) => {
    expect(formatDate(compileDatePattern(pattern), Date.parse(time))).toBe(text);
    expect(parseDate(compileDatePattern(pattern), text, NOW_MS)?.ms).toBe(Date.parse(time));
  });

  test.each([
    ['yyyy-MM-dd', '2024-02-30', undefined],
    ['yyyy-MM-dd', '2024-02-03T23:00-05', undefined],
    ['yyyy-MM-dd', '24-02-03', undefined],
    ['HH:mm', '10:60', undefined],
    ['EEE yyyy-MM-dd', 'Tue 2024-01-01', undefined],
    ['ss.SSS', '01.5', '1970-01-01T00:00:01.500Z'],
    ['yyyy-MM-dd HH:mm Z', '2024-01-01 00:00 +0530', '2023-12-31T18:30Z'],
    ['yyyy-MM-dd z', '2024-01-01 PST', '2024-01-01T08:00Z'],
    ["yyyy.MM.dd G 'at' HH:mm:ss z", '2001.07.04 AD at 12:08:56 PDT', '2001-07-04T19:08:56Z'],
    ['GGGG yyyy', 'Anno Domini 2001', '2001-01-01'],
    ['G yyyy', 'before christ 2001', '-002000-01-01'],
    ['yy-MM', '46-01', '2046-01-01'],
    ['yy-MM', '46-12', '1946-12-01'],
    ['yyyy-MM-dd', '2024/01/01', undefined],
    ['u', '8', undefined],
  ])('%s reads %s as %s', (pattern, text, time) => {
    expect(parseDate(compileDatePattern(pattern), text, NOW_MS)?.ms).toBe(time && Date.parse(time));
  });
});

test('numbers are printed as in Java', () => {
  expect([1, -0, 0.001, 1e7, 1e23, Number.MIN_VALUE].map(doubleText)).toEqual(['1.0', '-0.0', '0.001', '1.0E7', '1.0E23', '4.9E-324']);
  expect([0.1, 1 / 3, 2 ** -149, Number.NaN].map(floatText)).toEqual(['0.1', '0.33333334', '1.4E-45', 'NaN']);
  expect([new Decimal(150n, 2), new Decimal(-12n, 9), new Decimal(0n, 7)].map(decimalText)).toEqual(['1.50', '-1.2E-8', '0E-7']);
});

test('numbers are parsed and narrowed as in Java', () => {
  expect(['+007', '128', ' 1', '1.0'].map((text) => parseInteger(text, 8))).toEqual([7, undefined, undefined, undefined]);
  // The first lies just above the middle of two floats, and a double rounds it down to that middle.
  expect(['16777217.0000000001', ' 1.5f ', ''].map((text) => parseFloating(text, 32))).toEqual([16777218, 1.5, undefined]);
  expect([truncated(1e30, 64), truncated(1e30, 32), truncated(1e30, 8), truncated(-0.5, 32)]).toEqual([2n ** 63n - 1n, 2 ** 31 - 1, -1, 0]);
});
