/** NUMERIC, INTERVAL, JSON and ISO times in the formats and in sorted stores. */

import { expect, test, vi } from 'vitest';
import { columnAt } from '../../../src/sql/binding/fields.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { sortTextOf } from '../../../src/sql/execution/sort-text.ts';
import { comparatorOf } from '../../../src/sql/expressions/compare.ts';
import { exactLayoutOf } from '../../../src/sql/formats/exact-layout.ts';
import { openWriter } from '../../../src/sql/formats/index.ts';
import {
  BIGINT,
  DATE,
  DOUBLE,
  GUESSED_JSON,
  INTERVAL,
  ISO_TIMESTAMP,
  JSON_TYPE,
  NUMERIC,
  type SqlType,
  TIME,
  TIMESTAMP,
  type Value,
} from '../../../src/sql/types.ts';
import { Decimal } from '../../../src/values/decimal.ts';
import { decimal, KEY, layoutOf, read, signal, write } from './layouts.ts';

const LONG = decimal('9007199254740993');
const FRACTIONS: SqlType = { kind: 'NUMERIC', sampled: 'fractions' };
const NUMBERS = [-1e30, -12.55, -12.5, -1, 0, 1e-9, 1, 10, 10.01, 12345.67, LONG, 1e30];

test.each(['JSON', 'DELIMITED', 'AVRO', 'JSON_SR', 'PROTOBUF', 'PROTOBUF_NOSR'] as const)('%s holds the new types', async (format) => {
  const layout = layoutOf(format, { A: NUMERIC, B: { kind: 'NUMERIC', sampled: 'long' }, C: INTERVAL, D: JSON_TYPE, E: GUESSED_JSON });
  const registry = new MemoryRegistry();
  const row = [12.5, LONG, { months: 1, days: -2, ms: 3 }, '{"a":[1]}', '"text"'];
  expect(await read(layout, (await write(layout, row, registry))!, registry)).toEqual(row);
});

test('a KAFKA key holds any guessed value, in the usual bytes if it can', async () => {
  const keyOf = (type: SqlType) => layoutOf('KAFKA', { K: type }, KEY);
  for (const [type, values] of [
    [NUMERIC, NUMBERS],
    [FRACTIONS, NUMBERS],
    [GUESSED_JSON, ['"a"', '"1"', '1', '""', '[1]']],
  ] as const)
    for (const value of values) expect(await read(keyOf(type), (await write(keyOf(type), [value]))!)).toEqual([value]);
  expect(await write(keyOf(NUMERIC), [7])).toEqual(await write(keyOf(BIGINT), [7]));
  expect(await write(keyOf(FRACTIONS), [7])).toEqual(await write(keyOf(DOUBLE), [7]));
  expect(await write(keyOf(GUESSED_JSON), ['"a"'])).toBe('a');
});

test('a whole number that a schema would round is a null that is reported', async () => {
  const layout = layoutOf('AVRO', { A: NUMERIC, B: NUMERIC });
  const registry = new MemoryRegistry();
  const report = vi.fn();
  const written = (await openWriter(layout, registry, signal, report))([1, LONG]);
  expect(await read(layout, written!, registry)).toEqual([1, null]);
  expect(report.mock.calls).toMatchObject([[{ message: expect.stringContaining("$.B: the number does not fit the schema's DOUBLE.") }]]);
});

test.each(['AVRO', 'PROTOBUF', 'JSON_SR'] as const)(
  "outside ksqlDB's dialect, %s keeps each number and each null, or fails",
  async (format) => {
    const layout = exactLayoutOf(layoutOf(format, { A: FRACTIONS, B: BIGINT }));
    const registry = new MemoryRegistry();
    const writeRow = await openWriter(layout, registry, signal);
    const row = [Decimal.parse('12345678901234567.89')!, null];
    expect(await read(layout, writeRow(row)!, registry)).toEqual(row);
    expect(() => writeRow([1e-30, 0])).toThrow('Cast it');
  },
);

test('Protobuf fails a null array, and a double fails a fraction that it would round', async () => {
  const open = (layout: ReturnType<typeof layoutOf>) => openWriter(layout, new MemoryRegistry(), signal);
  const writeArray = await open(exactLayoutOf(layoutOf('PROTOBUF', { A: { kind: 'ARRAY', element: BIGINT } })));
  for (const array of [null, [null]]) expect(() => writeArray([array])).toThrow('cannot be null');
  const writeDouble = await open(layoutOf('AVRO', { A: NUMERIC }));
  expect(() => writeDouble([Decimal.parse('0.12345678901234567891')!])).toThrow('Cast it');
});

test('declared times read ISO text', async () => {
  const fields = { A: TIMESTAMP, B: DATE, C: TIME };
  expect(await read(layoutOf('JSON', fields), '{"a":"1970-01-01T02:00:01+02:00","b":"1970-01-03","c":"00:00:03"}')).toEqual([
    1000, 2, 3000,
  ]);
  expect(await read(layoutOf('DELIMITED', fields), '1970-01-01 00:00:01,2,03')).toEqual([1000, 2, 3]);
});

test.each<[SqlType, Value[]]>([
  [NUMERIC, NUMBERS],
  [ISO_TIMESTAMP, ['', '2026-03-01T12:00:00+05:00', '2026-03-01T08:00:00Z', 'never']],
  [JSON_TYPE, ['[]', 'null', '"a"', '"ab"', '9', '10', 'true', '["a","z"]', '["ab","a"]', '{"a":1}', '{"a":2}']],
])('a ranking sorts %j as a pull query does', (type, values) => {
  const textOf = sortTextOf([{ expression: columnAt(0, type), isDescending: false, areNullsFirst: false }]);
  const texts = values.map((value) => textOf([value]));
  expect([...new Set(texts)].sort()).toEqual(texts);
  expect(values.toReversed().sort(comparatorOf(type))).toEqual(values);
});
