/** The first rows of each group, against a model that sorts all rows. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { columnAt } from '../../../src/sql/binding/fields.ts';
import { sortTextOf } from '../../../src/sql/execution/sort-text.ts';
import { comparatorOf } from '../../../src/sql/expressions/compare.ts';
import { BIGINT, DOUBLE, decimalOf, type SqlType, STRING, type Value } from '../../../src/sql/types.ts';
import { Decimal } from '../../../src/values/decimal.ts';
import { int64Of } from '../../../src/values/types.ts';
import { SEED } from '../../seeds.ts';
import { folded, type Input, results, SHOP } from './run.ts';

const change = fc.record({ id: fc.nat(7), city: fc.constantFrom('x', 'y'), score: fc.option(fc.nat(5)), isDelete: fc.boolean() });
type Change = typeof change extends fc.Arbitrary<infer Drawn> ? Drawn : never;

/** Ties keep the order of `rows`. */
function topTwo(rows: readonly Change[], valueOfRow: (row: Change) => unknown): Record<string, unknown> {
  const sorted = rows.toSorted((a, b) => (b.score ?? -1) - (a.score ?? -1));
  const ranked = [...Map.groupBy(sorted, ({ city }) => city)].flatMap(([city, group]) =>
    group.slice(0, 2).map((row, at) => [{ CITY: city, PLACE: at + 1 }, valueOfRow(row)]),
  );
  return folded(ranked);
}

test('in the ranking of a table, rows move up when others change or leave', async () => {
  const script = `${SHOP} CREATE TABLE out AS
    SELECT city, ROW_NUMBER() OVER (PARTITION BY city ORDER BY score DESC) AS place, name FROM customers QUALIFY place <= 2;`;
  const property = fc.property(fc.array(change, { maxLength: 25, size: 'max' }), async (changes) => {
    const inputs = changes.map(({ id, city, score, isDelete }): Input => ['customers', `c${id}`, isDelete ? null : { city, score }]);
    const rows = [...new Map(changes.map((each) => [each.id, each])).values()].filter(({ isDelete }) => !isDelete);
    expect(folded(await results(script, inputs))).toEqual(
      topTwo(
        rows.sort((a, b) => a.id - b.id),
        ({ id }) => ({ NAME: `c${id}` }),
      ),
    );
  });
  await fc.assert(property, { seed: SEED, numRuns: 20 });
});

test('in the ranking of a stream, the earlier of two equal rows stays', async () => {
  const script = `${SHOP} CREATE TABLE out AS
    SELECT customer AS city, ROW_NUMBER() OVER (PARTITION BY customer ORDER BY amount DESC) AS place, id FROM orders QUALIFY place < 3;`;
  const property = fc.property(fc.array(change, { maxLength: 25, size: 'max' }), async (rows) => {
    const inputs = rows.map(({ id, city, score }): Input => ['orders', id, { customer: city, amount: score }]);
    expect(folded(await results(script, inputs))).toEqual(topTwo(rows, ({ id }) => ({ ID: id })));
  });
  await fc.assert(property, { seed: SEED, numRuns: 20 });
});

test('the groups of an aggregate can be ranked, and only changes are written', async () => {
  const script = `${SHOP} CREATE TABLE out AS
    SELECT ROW_NUMBER() OVER (ORDER BY COUNT(*) DESC) AS place, customer FROM orders GROUP BY customer QUALIFY place = 1;`;
  const inputs = ['a', 'b', 'c', 'b'].map((customer, id): Input => ['orders', id, { customer }]);
  expect(await results(script, inputs)).toEqual([
    [1, { CUSTOMER: 'a' }],
    [1, { CUSTOMER: 'b' }],
  ]);
});

test.for<[SqlType, fc.Arbitrary<Value>]>([
  [STRING, fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\uffff', '😀'), maxLength: 3 })],
  [BIGINT, fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(int64Of)],
  [DOUBLE, fc.double()],
  [decimalOf(4, 1), fc.bigInt(-9_999n, 9_999n).map((unscaled) => new Decimal(unscaled, 1))],
])('the sort texts of %j have the order of their values', async ([type, values]) => {
  const compare = comparatorOf(type);
  const property = fc.property(values, values, fc.boolean(), (a, b, isDescending) => {
    const textOf = sortTextOf([{ expression: columnAt(0, type), isDescending, areNullsFirst: false }]);
    // What follows a text must not change its order.
    const first = `${textOf([a])}~`;
    const second = `${textOf([b])}!`;
    fc.pre(compare(a, b) !== 0);
    expect(first < second).toBe(compare(a, b) < 0 !== isDescending);
    expect(first < textOf([null])).toBe(true);
  });
  await fc.assert(property, { seed: SEED, numRuns: 200 });
});
