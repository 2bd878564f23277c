/** Plans a pull query, clause by clause. */

import { conjunctsOf } from '../binding/conditions.ts';
import { withReplace } from '../binding/fields.ts';
import { checkDistinctNames, expandSelectItems, type SelectContext, type SelectedItem } from '../binding/selection.ts';
import { TableFunctionScope } from '../binding/table-functions.ts';
import { viewsOf } from '../binding/views.ts';
import { firstColumnOf, lookupColumnsOf, PSEUDO_COLUMNS, WINDOW_BOUNDS } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { check, checkCondition } from '../expressions/check.ts';
import type { Checked, Scope } from '../expressions/checked.ts';
import { literalOf } from '../expressions/literals.ts';
import { type CheckedItem, checkItem } from '../ksql/plan/select.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { expressionsOf } from '../syntax/walk.ts';
import { STRING } from '../types.ts';
import { addFilter, conjunctsIn } from './filters.ts';
import { planFrom } from './from.ts';
import { planGroups } from './groups.ts';
import { InnerScope, NO_SOURCE_NAME, standardNameOf } from './names.ts';
import { addFinalSteps, checkOrder, type NamedItem } from './order.ts';
import { planOver } from './over.ts';
import type { PlannedSelect, Planner, QueryScope, SelectUse } from './planner.ts';
import { starOf, timeOf } from './relations.ts';
import { ItemAliases, type ScopedStep } from './scopes.ts';
import { addExplode } from './step-builders.ts';
import type { Step } from './steps.ts';
import { planSubqueries, withSubqueries } from './subqueries.ts';

/** @throws SqlError */
export function planSelect(query: Query, outside: QueryScope, use: SelectUse = 'result'): PlannedSelect {
  const { planner } = outside;
  planner.count(query);
  if (query.emit !== undefined)
    throw new SqlError('A pull query cannot hold a query with EMIT. Put EMIT at the very end, or leave it out.', query);
  if (query.partitionBy[0] !== undefined)
    throw new SqlError('PARTITION BY sets the key of a stream, and a pull query makes none. Leave it out.', query.partitionBy[0]);
  const around = { ...outside, views: viewsOf(query, outside.views) };
  for (const named of query.with) planner.viewSites.set(named.query, { owner: query, outer: around.outer });
  const sources = planFrom(query, around);
  planSubqueries(expressionsOf(query), sources.fields, around);
  const aliases = new ItemAliases(query, planner);
  const scope = new InnerScope(around, sources.fields, aliases.names);
  const from = { ...sources, step: planWhere(query, sources.step, scope, planner) };
  const isJoin = query.joins.length > 0 || query.from?.kind === 'joined';
  const selecting: SelectContext = { scope, itemScope: withSubqueries(scope, planner), star: starOf(from.fields), isJoin };
  const groups = planGroups(query, from, selecting, aliases, planner);
  const stage = planOver(query, groups ?? { step: from.step, scope }, aliases, planner);
  const { step, items, order } = planItems(query, stage, selecting, aliases, planner, use);
  const columns = items.map((item) => ({
    name: item.name,
    type: item.checked.type,
    isKey: !groups && isTableKey(item, sources.step),
    ...(use !== 'result' && { standardName: item.standardName, literal: item.checked.kind === 'literal' ? item.checked : undefined }),
  }));
  const hasTime = use === 'source' && groups === undefined && !query.isDistinct && from.times.length > 0;
  const values = items.map(({ checked }) => checked);
  if (hasTime) values.push(timeOf(from, planner.dialect, 'A subquery', query));
  return { step: addFinalSteps(query, step, values, order), columns, hasTime };
}

/** Checks the items of SELECT and ORDER BY, and adds the step of their table functions. */
function planItems(
  query: Query,
  { step, scope: input }: ScopedStep,
  selecting: SelectContext,
  aliases: ItemAliases,
  planner: Planner,
  use: SelectUse,
) {
  const explosion = new TableFunctionScope(query, withSubqueries(input, planner), step.width, 'STREAM');
  const explode = (node: Expression) => (explosion.functionOf(node) ? explosion.replace(node) : undefined);
  const scope = withReplace(input, (node) => input.replace?.(node) ?? explode(node));
  const itemScope = withSubqueries(scope, planner);
  const aliased = new Set(query.items.flatMap((item) => (item.kind === 'expression' && item.alias ? item.expression : [])));
  const mayRepeat = ({ expression }: SelectedItem) =>
    use === 'operand' || (planner.dialect.name === 'postgresql' && !aliased.has(expression));
  const selected = withNumberedRepeats(expandSelectItems(query.items, { ...selecting, itemScope }), mayRepeat);
  checkDistinctNames(selected);
  const items = selected.map(({ name, expression, field }): NamedItem => {
    const exact = field && field.source === undefined ? { ...expression, source: NO_SOURCE_NAME } : expression;
    const standardName = aliased.has(expression) ? undefined : (field?.standardName ?? standardNameOf(expression));
    return { name, expression, standardName, checked: checkSelected(exact, itemScope, use) };
  });
  const callCount = explosion.calls.length;
  const order = checkOrder(query, items, aliases.addTo(scope));
  if (explosion.calls.length > callCount)
    throw new SqlError('ORDER BY cannot call a table function. Give it an alias in SELECT, and write that.', query.orderBy[0]?.expression);
  return { step: addExplode(step, explosion.calls), items, order };
}

function checkSelected(node: Expression, scope: Scope, use: SelectUse): Checked {
  if (use === 'operand') return check(node, scope);
  return node.kind === 'null' && scope.dialect.name === 'postgresql' ? literalOf(null, STRING) : checkItem(node, scope);
}

/** Numbers repeated column names, so that a second ID becomes ID_1. The columns of a result need distinct names. */
function withNumberedRepeats(selected: readonly SelectedItem[], mayRepeat: (item: SelectedItem) => boolean): SelectedItem[] {
  const taken = new Set(selected.map(({ name }) => name));
  const numbers = new Map<string, number>();
  return selected.map((item) => {
    let number = numbers.get(item.name) ?? 0;
    while (number > 0 && taken.has(`${item.name}_${number}`)) number++;
    numbers.set(item.name, number + 1);
    return number > 0 && mayRepeat(item) ? { ...item, name: `${item.name}_${number}` } : item;
  });
}

export function planWhere({ where }: Query, input: Step, scope: Scope, planner: Planner): Step {
  if (where === undefined) return input;
  for (const node of conjunctsOf(where)) if (node.kind === 'inQuery') planner.conjuncts.add(node);
  return addFilter(input, conjunctsIn(checkCondition(where, withSubqueries(scope, planner), 'WHERE')));
}

/** Whether the item is a key column or a window's bound of the table that `from` reads, under its own name. */
function isTableKey({ name, checked }: CheckedItem, from: Step): boolean {
  if (checked.kind !== 'column' || from.kind !== 'scan' || from.source.kind !== 'TABLE') return false;
  const at = checked.index - firstColumnOf(from.source);
  if (at < 0) return WINDOW_BOUNDS[checked.index - PSEUDO_COLUMNS.length]?.name === name;
  return lookupColumnsOf(from.source).some((column) => column.at === at && column.name === name);
}
