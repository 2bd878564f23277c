/** Plans DISTINCT, DISTINCT ON, ORDER BY and LIMIT. */

import { columnAt, type Field, idOf, withReplace } from '../binding/fields.ts';
import type { PlannedOrdering } from '../binding/ordering.ts';
import { requireRules } from '../collations/checks.ts';
import { SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Checked, Scope } from '../expressions/checked.ts';
import { uncollated } from '../expressions/standard/collation.ts';
import { checkOrdering } from '../ksql/plan/ranks.ts';
import type { CheckedItem } from '../ksql/plan/select.ts';
import { nameText } from '../syntax/names.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { InnerScope } from './names.ts';
import { isResolvable, positionOf } from './scopes.ts';
import { addLimit, addProjection } from './step-builders.ts';
import type { Step } from './steps.ts';

/** A type-checked item of a SELECT list, with the other name by which ORDER BY may refer to it. */
export interface NamedItem extends CheckedItem {
  /** The name that PostgreSQL would give the item. See `Field.standardName`. */
  readonly standardName: string | undefined;
}

/** The type-checked expressions of ORDER BY and of DISTINCT ON. */
export interface CheckedOrder {
  readonly orderBy: readonly PlannedOrdering[];
  readonly distinctOn?: readonly Checked[] | undefined;
}

/** @throws SqlError */
export function checkOrder(query: Query, items: readonly NamedItem[], scope: Scope): CheckedOrder {
  if (query.isDistinct && !query.distinctOn)
    for (const { checked, expression } of items) requireRules(checked.type, 'equality', expression);
  if (query.orderBy.length === 0 && query.distinctOn === undefined) return { orderBy: [] };
  const itemOf = itemFinderOf(items, scope);
  const distinctOn = query.distinctOn?.map((node) => itemOf(node) ?? check(node, scope));
  for (const { type } of distinctOn ?? []) requireRules(type, 'equality', query);
  const selected = query.isDistinct && !distinctOn ? new Set(items.map(({ checked }) => idOf(checked))) : undefined;
  const orderBy = query.orderBy.map((ordering) => {
    const bare = ordering.expression.kind === 'collate' ? ordering.expression.operand : ordering.expression;
    const item = itemOf(bare);
    const checked = checkOrdering(ordering, item === undefined ? scope : withReplace(scope, (node) => (node === bare ? item : undefined)));
    if (item !== undefined || selected === undefined || selected.has(idOf(uncollated(checked.expression)))) return checked;
    throw new SqlError('With DISTINCT, ORDER BY can use only what is selected. Add this to SELECT.', ordering.expression);
  });
  return { orderBy, distinctOn };
}

/** Returns a function that finds the SELECT item that a position or a bare name in ORDER BY or DISTINCT ON refers to, if any. */
function itemFinderOf(items: readonly NamedItem[], scope: Scope): (node: Expression) => Checked | undefined {
  const fields = items.map(
    ({ name, standardName, checked }, index): Field => ({
      name,
      standardName,
      type: checked.type,
      source: undefined,
      index,
      role: 'column',
    }),
  );
  const results = new InnerScope({ planner: scope, outer: undefined }, fields);
  return (node) => {
    if (node.kind !== 'column' || node.source !== undefined) return items[positionOf(node, items.length) ?? -1]?.checked;
    const [item, ...others] = results.matching(node).map(({ index }) => items[index] as NamedItem);
    // If the name is spelled differently from the selected column, the sources decide what it means: `e` and `"E"` may be two fields.
    const own = item?.expression;
    if (own?.kind === 'column' && own.name === node.name && own.spelling !== node.spelling && isResolvable(node, scope)) return undefined;
    if (item === undefined || item.name === node.name) return item?.checked;
    const isClear = others.every(({ checked }) => idOf(checked) === idOf(item.checked));
    // The name matched an item only by the name that PostgreSQL would give it, such as COUNT for `COUNT(*)`. A source column of that name
    // takes precedence in ksqlDB's dialect, or if several different items match.
    if ((!isClear || scope.dialect.name === 'ksqldb') && isResolvable(node, scope)) return undefined;
    if (isClear) return item.checked;
    throw new SqlError(`${nameText(node.name)} could mean several items of SELECT. Write the position of one, or give it an alias.`, node);
  };
}

/** Adds the steps of SELECT, DISTINCT, ORDER BY and LIMIT. */
export function addFinalSteps(
  { isDistinct, limit, offset = 0 }: Query,
  input: Step,
  values: readonly Checked[],
  order: CheckedOrder,
): Step {
  if (!isDistinct && order.orderBy.length === 0) return addProjection(addLimit(input, limit, offset), values);
  const items = [...values];
  const places = new Map<Checked | string, number>(values.flatMap((value, at) => [[value, at] as const, [idOf(value), at] as const]));
  // A sort key that is not selected becomes an extra column, which the last projection removes.
  const indexOrAppend = (value: Checked) => places.get(value) ?? places.get(idOf(value)) ?? items.push(value) - 1;
  const columnFor = (value: Checked) => columnAt(indexOrAppend(uncollated(value)), value.type);
  const orderBy = order.orderBy.map((ordering) => ({ ...ordering, expression: columnFor(ordering.expression) }));
  const keys = order.distinctOn?.map(columnFor);
  const columns = values.map(({ type }, at) => columnAt(at, type));
  const { length: width } = items;
  let step = addProjection(input, items);
  if (isDistinct) step = { kind: 'distinct', input: step, keys: keys ?? columns, orderBy: keys ? orderBy : [], width };
  if (orderBy.length > 0) step = { kind: 'sort', input: step, orderBy, count: offset + (limit ?? Number.POSITIVE_INFINITY), width };
  step = addLimit(step, limit, offset);
  return width === values.length ? step : addProjection(step, columns);
}
