/** Reduces the rows of a subquery to what its expression asks of them. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Checked, Comparison } from '../../expressions/checked.ts';
import { comparatorOf, type Identity } from '../../expressions/compare.ts';
import { OPPOSITES, testOf } from '../../expressions/compile-conditions.ts';
import type { Subquery } from '../../relational/steps.ts';
import type { Quantifier } from '../../syntax/tree.ts';
import type { Row, Value } from '../../types.ts';
import { matchIdentityOf, tupleIdentityOf } from '../identities.ts';
import { ENTRY_BYTES, MAP_BYTES, sizeOf } from './sizes.ts';

/** Accumulates the rows of one run of a subquery, and then answers the expression that uses it. */
export interface SubqueryResult {
  /** Takes the values of one row. Returns how many more bytes it holds. */
  add(values: Row): number;
  /** Returns the value of the expression that uses the subquery. `operands` are the values on the left of IN, ANY or ALL. */
  answer(operands: Row): Value;
}

const IN: Quantifier = { operator: '=', isAll: false };

/** Creates the accumulator for one run of a subquery. It calls `stop` to fail the query if a scalar subquery has several rows. */
export function createResult(subquery: Subquery, stop: (error: FlotillaError) => void): SubqueryResult {
  const { kind } = subquery;
  if (kind === 'inQuery') return createQuantifiedResult(subquery);
  const items: Value[] = [];
  return {
    add(values) {
      items.push(kind === 'lateral' ? values : (values[0] ?? null));
      return sizeOf(items.at(-1));
    },
    answer() {
      if (kind !== 'subquery') return kind === 'exists' ? items.length > 0 : items;
      if (items.length > 1)
        stop(new FlotillaError('QUERY_FAILED', 'A subquery that stands for one value gave several rows. Add LIMIT 1 to it, or use IN.'));
      return items[0] ?? null;
    },
  };
}

/**
 * Creates the accumulator for IN, ANY or ALL. ALL is computed through ANY: a comparison holds for all rows unless its opposite holds for
 * any.
 */
function createQuantifiedResult({ values, quantifier = IN, unknown = null }: Subquery): SubqueryResult {
  const { isAll } = quantifier;
  const operator = isAll ? OPPOSITES[quantifier.operator] : quantifier.operator;
  let any = operator === '=' ? createMembershipResult(values) : createExtremesResult(operator, values[0] as Checked);
  if (isAll || unknown === null) any = values.length === 1 ? withNulls(any) : withNullsInRows(any, values);
  return {
    add: any.add,
    answer(operands) {
      const found = any.answer(operands);
      return found === null ? unknown : found !== isAll;
    },
  };
}

function addAndMeasure(seen: Set<Identity>, identity: Identity): number {
  if (identity === null || seen.has(identity)) return 0;
  seen.add(identity);
  return ENTRY_BYTES + sizeOf(identity) + (seen.size === 1 ? MAP_BYTES : 0);
}

function createMembershipResult(values: readonly Checked[]): SubqueryResult {
  const identity = matchIdentityOf(values.map(({ type }) => type));
  const seen = new Set<Identity>();
  return { add: (row) => addAndMeasure(seen, identity(row)), answer: (operands) => seen.has(identity(operands)) };
}

/**
 * Creates an accumulator for ANY with an operator other than `=`. It keeps only the least and the greatest value: if any value passes, one
 * of them does.
 */
function createExtremesResult(operator: Comparison, { type }: Checked): SubqueryResult {
  const compare = comparatorOf(type);
  const test = testOf(operator, type);
  let least: Value = null;
  let greatest: Value = null;
  return {
    add([value = null]) {
      if (value === null) return 0;
      const before = sizeOf(least) + sizeOf(greatest);
      if (least === null || compare(value, least) < 0) least = value;
      if (greatest === null || compare(value, greatest) > 0) greatest = value;
      return sizeOf(least) + sizeOf(greatest) - before;
    },
    answer: ([operand = null]) => operand !== null && least !== null && (test(operand, least) || test(operand, greatest)),
  };
}

/** Wraps an accumulator of one column, so that it answers null instead of false if a null could have been a match. */
function withNulls(any: SubqueryResult): SubqueryResult {
  let hasRow = false;
  let hasNull = false;
  return {
    add(values) {
      hasRow = true;
      hasNull ||= values[0] === null;
      return any.add(values);
    },
    answer: (operands) => any.answer(operands) || (hasNull || (hasRow && operands[0] === null) ? null : false),
  };
}

/**
 * Like {@link withNulls}, for IN with several columns. The answer is null instead of false if some row of the subquery agrees with the
 * operands in every column where neither has a null. A row's null columns are tracked as a bit mask.
 */
function withNullsInRows(any: SubqueryResult, values: readonly Checked[]): SubqueryResult {
  const identity = tupleIdentityOf(values.map(({ type }) => type));
  const maskOf = (row: Row) => row.reduce((mask: number, value, at) => (value === null ? mask | (1 << at) : mask), 0);
  /**
   * Returns a row's hash key, ignoring the columns that either bit mask marks as null. `own` marks the nulls of IN's left operands. Those
   * are not known in advance, so each subquery row is stored once for every possible `own`.
   */
  const keyOf = (row: Row, own: number, other = 0) =>
    `${own} ${identity(row.map((value, at) => ((own | other) & (1 << at) ? null : value)))}`;
  const masks = new Set<number>();
  const seen = new Set<Identity>();
  return {
    add(row) {
      let bytes = any.add(row);
      masks.add(maskOf(row));
      for (let own = row.includes(null) ? 0 : 1; own < 1 << values.length; own++) bytes += addAndMeasure(seen, keyOf(row, own));
      return bytes;
    },
    answer: (row) => any.answer(row) || ([...masks].some((mask) => seen.has(keyOf(row, maskOf(row), mask))) ? null : false),
  };
}
