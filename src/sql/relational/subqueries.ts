/** Plans the subqueries of expressions and of LATERAL, and makes the calls that stand for them. */

import { columnAt, type Field, withReplace } from '../binding/fields.ts';
import { SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Checked, CheckedCall, Scope } from '../expressions/checked.ts';
import { isOrderable } from '../expressions/compare.ts';
import { compared } from '../expressions/standard/check-conditions.ts';
import { collated } from '../expressions/standard/collation.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { arrayOf, BOOLEAN, NULL, type SqlType, STRING, typeText } from '../types.ts';
import { CORRELATED } from './correlation.ts';
import { InnerScope, OuterQuery } from './names.ts';
import { findAll, type PlannedSelect, type Planner, type QueryScope, type SelectUse } from './planner.ts';
import { addLimit, indexesFrom } from './step-builders.ts';
import type { Subquery } from './steps.ts';

/** A planned subquery, with the columns that it uses from the outer query. */
type NestedSelect = PlannedSelect & { readonly outer: OuterQuery };

/** The most columns that IN compares when it must distinguish null from false. It then hashes each row once per subset of its columns. */
const MAX_NULLABLE_COLUMNS = 4;

/** Plans the subqueries in expressions that are over these fields. */
export function planSubqueries(expressions: readonly Expression[], fields: readonly Field[], around: QueryScope): void {
  for (let level = expressions; level.length > 0; level = level.flatMap(childrenOf)) {
    level = findAll(level, (node) => 'query' in node);
    for (const node of level) if ('query' in node) planNested(node.query, fields, around, 'operand');
  }
}

/** Plans a query that may use these fields. */
export function planNested(query: Query, fields: readonly Field[], around: QueryScope, use: SelectUse): NestedSelect {
  const { selections, selectCount } = around.planner;
  const known = selections.get(query);
  if (known !== undefined) return known;
  const outer = new OuterQuery(new InnerScope(around, fields), selectCount);
  const nested = { ...around.select(query, { ...around, outer }, use), outer };
  selections.set(query, nested);
  return nested;
}

/** Returns the scope in which to check these expressions of FROM. */
export function scopeFor(expressions: readonly Expression[], fields: readonly Field[], around: QueryScope): Scope {
  planSubqueries(expressions, fields, around);
  return withSubqueries(new InnerScope(around, fields), around.planner);
}

/**
 * Wraps a scope so that it also resolves subqueries. This must be the outermost wrapper, because the left operand of IN is checked in the
 * returned scope. A subquery's references to the outer query are resolved in `columns`.
 */
export function withSubqueries(inner: Scope, planner: Planner, columns = inner): Scope {
  if (planner.selections.size === 0) return inner;
  const scope: Scope = withReplace(inner, (node) => {
    const replaced = inner.replace?.(node);
    if (replaced !== undefined || !('query' in node)) return replaced;
    return registerSubqueryCall(
      node.query,
      node.kind === 'inQuery' ? checkInSubquery(node, scope, planner) : checkValueSubquery(node, planner),
      columns,
      planner,
    );
  });
  return scope;
}

/** Returns the call that gives all rows of a query that {@link planNested} has planned. */
export function rowsCallOf(query: Query, scope: Scope, planner: Planner): CheckedCall {
  const { step } = planner.selections.get(query) as NestedSelect;
  const values = indexesFrom(0, step.width).map((place) => columnAt(place, NULL));
  return registerSubqueryCall(query, { kind: 'lateral', root: step, values, type: arrayOf(NULL) }, scope, planner);
}

/** How an expression uses a subquery: the type of its result, and the `operands` on the left of IN, ANY or ALL. */
interface SubqueryUsage extends Omit<Subquery, 'name' | 'parameters'> {
  readonly type: SqlType;
  readonly operands?: readonly Checked[];
}

function registerSubqueryCall(
  query: Query,
  { type, operands = [], ...usage }: SubqueryUsage,
  scope: Scope,
  { selections, subqueries }: Planner,
): CheckedCall {
  const { uses } = (selections.get(query) as NestedSelect).outer;
  const args = [...uses.map(({ reference }) => check(reference, scope)), ...operands];
  const name = subqueries.get(query)?.name ?? `subquery ${subqueries.size + 1}`;
  subqueries.set(query, { ...usage, name, parameters: uses.map(({ parameter }) => parameter) });
  return { kind: 'call', type, name, signature: uses.length === 0 ? '' : CORRELATED, args };
}

function valuesOf(query: Query, { columns }: PlannedSelect, count: number): Checked[] {
  if (columns.length === count) return columns.map(({ type }, at) => columnAt(at, type));
  throw new SqlError(
    `This subquery must select ${count === 1 ? 'one column' : `${count} columns`}, and it selects ${columns.length}.`,
    query,
  );
}

function checkValueSubquery(
  { kind, query, isArray }: Expression & { kind: 'subquery' | 'exists' },
  { selections }: Planner,
): SubqueryUsage {
  const selection = selections.get(query) as NestedSelect;
  if (kind === 'exists') return { kind, root: addLimit(selection.step, 1), values: [], type: BOOLEAN };
  const values = valuesOf(query, selection, 1);
  const type = values.find((value) => value.type.kind !== 'NULL')?.type ?? STRING;
  if (isArray) return { kind: 'array', root: selection.step, values, type: arrayOf(type) };
  // Reads up to two rows, to detect a subquery that returns more than one value.
  return { kind, root: addLimit(selection.step, 2), values, type };
}

function checkInSubquery(node: Expression & { kind: 'inQuery' }, scope: Scope, planner: Planner): SubqueryUsage {
  const { operand, query, quantifier } = node;
  const selection = planner.selections.get(query) as NestedSelect;
  const given = operand.kind === 'row' ? operand.items : [operand];
  const pairs = valuesOf(query, selection, given.length).map((value, at) => {
    return compared([check(given[at] as Expression, scope), value], quantifier?.operator ?? '=', node) as [Checked, Checked];
  });
  const operands = pairs.map(([first]) => first);
  const values = pairs.map(([, second]) => second);
  const unknown = scope.dialect.name === 'postgresql' && !planner.conjuncts.has(node) ? null : false;
  if (quantifier !== undefined && quantifier.operator !== (quantifier.isAll ? '<>' : '=')) {
    const { type } = values[0] as Checked;
    if (given.length > 1) throw new SqlError('Several columns can be compared with a subquery only by IN and NOT IN. Write EXISTS.', node);
    if (!isOrderable(type)) throw new SqlError(`Values of the type ${typeText(type)} have no order. Write IN or EXISTS.`, node);
    values[0] = collated(values[0] as Checked, scope.dialect);
  }
  if (given.length > MAX_NULLABLE_COLUMNS && (unknown === null || quantifier?.isAll))
    throw new SqlError(`Here IN can compare at most ${MAX_NULLABLE_COLUMNS} columns. Write EXISTS or NOT EXISTS.`, node);
  return { kind: 'inQuery', root: selection.step, values, operands, quantifier, unknown, type: BOOLEAN };
}
