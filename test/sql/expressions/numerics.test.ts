import { expect, test } from 'vitest';
import { add, multiply } from '../../../src/sql/expressions/decimals.ts';
import { parseIsoTime } from '../../../src/sql/expressions/iso-times.ts';
import { addNumerics, compareNumerics, multiplyNumerics, numericText, parseNumeric } from '../../../src/sql/expressions/numerics.ts';
import { Decimal } from '../../../src/values/decimal.ts';

const EDGES = `0 -0.0 0.1 -0.3 1.10 19.99 1e-8 1e-9 0.30000000000000004 0.10000000000000001 9999999.99999999 499999999999999.5
  999999999999999 9007199254740992 -9007199254740993 1e21 1e23 5e-324 1e400`.split(/\s+/);

test('NUMERIC agrees with decimals where doubles stop being exact', () => {
  const shortest = (decimal: Decimal) => String(decimal).replace(/\.0+$|(?<=\.\d*[1-9])0+$/, '');
  const numbers = EDGES.map((text) => [parseNumeric(text)!, Decimal.parse(text)!] as const);
  for (const [a, x] of numbers) {
    const given = numbers.map(([b]) => [numericText(addNumerics(a, b)), numericText(multiplyNumerics(a, b)), compareNumerics(a, b)]);
    expect(given).toEqual(numbers.map(([, y]) => [shortest(add(x, y)), shortest(multiply(x, y)), x.compare(y)]));
  }
});

test('ISO times follow the calendar', () => {
  const days = ['0001-01-01', '1900-03-01', '1969-12-31', '1970-01-01', '2000-02-29', '2024-12-31', '9999-12-31'];
  const texts = days.flatMap((day) => ['', 'T00:00Z', 'T23:59:59.5-03:30', 'T01:02:03.456789+14:00'].map((time) => day + time));
  expect(texts.map((text) => parseIsoTime(text))).toEqual(texts.map(Date.parse));
  for (const text of ['1900-02-29', '2026-04-31', '2026-00-01', '2026-13-01', '2026-01-00', '2026-01-01 24:01', '2026-01-01x'])
    expect(parseIsoTime(text), text).toBeUndefined();
});
