/** Functions on numbers, and those that choose an argument. */
import { describe } from 'vitest';
import { fails, gives, isRefused } from './scalars-cases.ts';

describe('numbers', () => {
  gives([
    ['ABS(-3)', '3', 'INTEGER'],
    ['ABS(CAST(-2147483648 AS INT))', '-2147483648'],
    ['ABS(CAST(0 AS BIGINT))', '0', 'BIGINT'],
    ['ABS(-9007199254740993)', '9007199254740993'],
    ['ABS(-9223372036854775808)', '-9223372036854775808'],
    ['ABS(-1.50)', '1.50', 'DECIMAL(3, 2)'],
    ['ABS(-2e0)', '2.0'],
    ['ABS(CAST(NULL AS INT))', null],
    ['SIGN(-9007199254740993)', '-1', 'INTEGER'],
    ['SIGN(0.001)', '1'],
    ['SIGN(-0e0)', '0'],
    ['SIGN(SQRT(-1))', '0'],
    ['ARRAY[SQRT(9), CBRT(-8), EXP(0), LN(0), POWER(2, 0.5 * 20)]', '[3.0, -2.0, 1.0, -Infinity, 1024.0]'],
    ['ARRAY[LOG(EXP(1)), LOG(2, 8), LOG(1, 8), LOG(0, 8), LOG(2, -1)]', '[1.0, 3.0, NaN, NaN, NaN]'],
    [
      'TRANSFORM(ARRAY[SIN(1), COS(1), TAN(1), COT(1), SINH(1), COSH(1), TANH(1)], x => ROUND(x, 2))',
      '[0.84, 0.54, 1.56, 0.64, 1.18, 1.54, 0.76]',
    ],
    ['TRANSFORM(ARRAY[ASIN(1), ACOS(-1), ATAN(1), ATAN2(-1, 0), ASIN(2)], x => DEGREES(x))', '[90.0, 180.0, 45.0, -90.0, NaN]'],
    ['RADIANS(180) = PI()', 'true'],
    ['COT(0)', 'Infinity'],
    ['RANDOM()', '0.9999999999999999'],
    ['ROUND(GEO_DISTANCE(0, 0, 0, 180))', '20015'],
    ["ROUND(GEO_DISTANCE(0, 0, 90, 0, 'Miles'))", '6219'],
    ['ROUND(GEO_DISTANCE(0, 0, 90, 0, NULL))', '10008'],
    ["GEO_DISTANCE(0, NULL, 90, 0, 'km')", null],
  ]);
  fails([
    ['GEO_DISTANCE(91, 0, 0, 0)', 'latitude'],
    ['GEO_DISTANCE(0, 0, 0, -181)', 'longitude'],
    ["GEO_DISTANCE(0, 0, 0, 0, 'ft')", 'KM or MILES'],
  ]);
});

describe('rounding', () => {
  gives([
    ['ROUND(7)', '7', 'BIGINT'],
    ['ROUND(-1.5e0)', '-1', 'BIGINT'],
    ['ROUND(-0.4e0)', '0'],
    ['ROUND(0.49999999999999994e0)', '0'],
    ['ROUND(1e30)', '9223372036854775807'],
    ['ROUND(SQRT(-1))', '0'],
    ['ROUND(-1.5)', '-1'],
    ['ROUND(9.5)', '10', 'DECIMAL(2, 0)'],
    ['ROUND(CAST(0.05 AS DECIMAL(2, 2)))', '0', 'DECIMAL(1, 0)'],
    ['ROUND(1.005e0, 2)', '1.01', 'DOUBLE'],
    ['ROUND(-1.25e0, 1)', '-1.2'],
    ['ROUND(1234.565, 2)', '1234.570', 'DECIMAL(7, 3)'],
    ['ROUND(1250.5, -2)', '1300.0'],
    ['ROUND(50, -2)', '100', 'INTEGER'],
    ['ROUND(9007199254740993, -1)', '9007199254740990', 'BIGINT'],
    ['ARRAY[ROUND(1.5, 2147483647), ROUND(1.5, -2147483647)]', '[1.5, 0.0]'],
    ['TRUNC(-0.9e0)', '0', 'BIGINT'],
    ['TRUNC(-19.9)', '-19', 'DECIMAL(2, 0)'],
    ['TRUNC(-1.29e0, 1)', '-1.2'],
    ['TRUNC(98765.43, -3)', '98000.00'],
    ['ARRAY[CEIL(-1.5), FLOOR(-1.5)]', '[-1.0, -2.0]', 'ARRAY<DECIMAL(2, 1)>'],
    ['ARRAY[CEIL(-0.5e0), FLOOR(1.9e0)]', '[-0.0, 1.0]'],
    ['FLOOR(3)', '3', 'INTEGER'],
    ['CEIL(9007199254740993)', '9007199254740993', 'BIGINT'],
  ]);
  fails([
    ['CEIL(9.5)', 'too large for DECIMAL(2, 1)'],
    ['ROUND(SQRT(-1), 1)', 'NaN'],
  ]);
});

describe('choosing a value', () => {
  gives([
    ['AS_VALUE(ARRAY[1])', '[1]'],
    ['COALESCE(NULL, CAST(NULL AS INT), 0, 2)', '0'],
    ['COALESCE(CAST(NULL AS STRING))', null],
    ["IFNULL(NULL, 'x') || IFNULL('', 'y')", 'x'],
    ['NULLIF(ARRAY[1.0], ARRAY[1.0])', null],
    ['NULLIF(1, NULL)', '1'],
    ['GREATEST(1, NULL, 3, 2)', '3', 'INTEGER'],
    ['GREATEST(CAST(1 AS BIGINT), 0)', '1', 'BIGINT'],
    ['LEAST(100.5, 0.125)', '0.125', 'DECIMAL(6, 3)'],
    ["GREATEST(LEN('ab'), ABS(1.5), 1e0)", '2.0'],
    ['GREATEST(1e0, SQRT(-1))', 'NaN'],
    ["LEAST('a', 'B')", 'B'],
    ["LEAST(CAST('2020-05-06' AS DATE), '2019-01-02')", '2019-01-02', 'DATE'],
    ['LEAST(CAST(NULL AS INT), NULL)', null],
  ]);
  isRefused([
    ["GREATEST(LEN('a'), ROUND(1))", 'different types: INTEGER, BIGINT'],
    ["GREATEST(1, 'a')", 'different types'],
    ['LEAST(TRUE, FALSE)', 'must be numbers'],
    ['LEAST(ARRAY[1])', 'must be numbers'],
    ['LEAST(NULL, NULL)', 'cannot tell its type'],
    ['COALESCE()', 'does not take ()'],
  ]);
});
