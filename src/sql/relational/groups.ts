/** Plans GROUP BY, WINDOW and HAVING. */

import { columnAt, idOf, withReplace } from '../binding/fields.ts';
import { functionOf, GroupScope } from '../binding/grouping.ts';
import { expandSelectItems, type SelectContext } from '../binding/selection.ts';
import { itemsOf } from '../binding/table-functions.ts';
import { SqlError } from '../errors.ts';
import { check, checkCall, checkCondition } from '../expressions/check.ts';
import type { CheckedCall, Scope } from '../expressions/checked.ts';
import { columnsOf } from '../expressions/walk.ts';
import type { SqlFunction } from '../functions/definition.ts';
import { planWindow } from '../ksql/plan/windows.ts';
import type { Call, Expression, Query } from '../syntax/tree.ts';
import { windowPartsOf } from '../syntax/walk.ts';
import { hasParameter } from './correlation.ts';
import { addFilter, conjunctsIn } from './filters.ts';
import { checkGrouping, expandGroupingSets } from './grouping-sets.ts';
import { findAll, type Planner } from './planner.ts';
import { type Relation, timeOf } from './relations.ts';
import { type ItemAliases, positionOf, type ScopedStep } from './scopes.ts';
import { addExplode } from './step-builders.ts';
import type { GroupStep } from './steps.ts';

/** Returns the expressions that are computed after HAVING. */
export function lateExpressionsOf(query: Query): Expression[] {
  const windows = (query.namedWindows ?? []).flatMap(({ over }) => windowPartsOf(over));
  return [
    ...itemsOf(query),
    ...(query.distinctOn ?? []),
    ...windows,
    ...(query.qualify ? [query.qualify] : []),
    ...query.orderBy.map(({ expression }) => expression),
  ];
}

/** Plans the grouping step and HAVING. Returns undefined if the query does not aggregate. `selecting` describes the rows of `from`. */
export function planGroups(
  query: Query,
  from: Relation,
  selecting: SelectContext,
  aliases: ItemAliases,
  planner: Planner,
): ScopedStep | undefined {
  const { dialect } = planner;
  const { having, window: clause } = query;
  const calls = findAll([...lateExpressionsOf(query), ...(having ? [having] : [])], (node) => functionOf(node, dialect, 'aggregate'));
  if (calls.length === 0 && query.groupBy.length === 0 && having === undefined) {
    if (clause !== undefined) throw new SqlError('WINDOW needs GROUP BY or an aggregate.', clause);
    return undefined;
  }
  const { input, groupBy, sets } = planKeys(query, from, selecting, aliases, planner);
  if (sets && clause) throw new SqlError('WINDOW cannot go with grouping sets. Group by DATE_TRUNC of the time instead.', clause);
  const scope = new GroupScope(input.scope, groupBy, clause !== undefined);
  // Registers all aggregates now. Later steps append columns to the grouped row, so its width must be final.
  for (const call of calls) scope.replace(call);
  const foreign = scope.aggregates.find(({ call }) => hasParameter(call) && columnsOf(call).size === 0);
  if (foreign) throw new SqlError('This aggregate uses only columns of the outer query. Compute it there.', foreign.node);
  const step: GroupStep = {
    kind: 'group',
    input: input.step,
    keys: scope.keys,
    sets,
    width: scope.width + (sets ? 1 : 0),
    aggregates: scope.aggregates.map(({ call, node }) => ({ call, isDistinct: node.isDistinct })),
    // A pull query reads all rows at once, so it needs no grace period and no retention.
    window: clause && {
      ...planWindow({ ...clause, retentionMs: undefined }, dialect, { isFinal: false, isKept: false }),
      time: timeOf(from, dialect, 'WINDOW', clause),
    },
  };
  const output = withReplace(scope, (node) => {
    if (node.kind === 'call' && node.name === 'GROUPING' && !dialect.functions.has(node.name)) return checkGrouping(node, scope, step);
    // A column of an outer query is allowed without GROUP BY, because it is the same in all groups.
    return scope.replace(node) ?? (node.kind === 'column' ? selecting.itemScope.replace?.(node) : undefined);
  });
  return { step: having ? addFilter(step, conjunctsIn(checkCondition(having, aliases.addTo(output), 'HAVING'))) : step, scope: output };
}

/** Returns each key once, the rows from which the keys are computed, and the grouping sets if there are several. */
function planKeys(query: Query, from: Relation, selecting: SelectContext, aliases: ItemAliases, planner: Planner) {
  const written = expandGroupingSets(query.groupBy, planner.dialect);
  const nodes = [...new Set(written.flat())];
  const meant = resolveGroupKeys({ ...query, groupBy: nodes }, selecting, aliases, planner);
  const input = explodeGroupKeys(meant, { step: from.step, scope: selecting.itemScope });
  const ids = meant.map((key) => idOf(check(key, input.scope)));
  const keys = new Map(meant.map((key, at) => [ids[at], key]));
  const idOfNode = new Map(nodes.map((node, at) => [node, ids[at]]));
  const sets = written.map((set) => {
    const own = new Set(set.map((node) => idOfNode.get(node)));
    return Array.from(keys.keys(), (id) => own.has(id));
  });
  return { input, groupBy: [...keys.values()], sets: sets.length > 1 ? sets : undefined };
}

/** Replaces positions and aliases by the expressions that they stand for. */
function resolveGroupKeys({ groupBy, items }: Query, selecting: SelectContext, aliases: ItemAliases, planner: Planner): Expression[] {
  const last = groupBy.reduce((most, node) => Math.max(most, node.kind === 'integer' ? Number(node.text) : 0), 0);
  // Expands the SELECT items only up to the last position that GROUP BY names. A later item may be `aggregate(…)->*`, which cannot be
  // expanded before the grouping is planned.
  const selected = expandSelectItems(items.slice(0, last), selecting);
  return groupBy.map((node) => {
    const item = selected[positionOf(node, selected.length) ?? -1];
    if (item !== undefined) planner.expand(node, item.expression);
    return item?.expression ?? aliases.expressionOf(node, selecting.scope) ?? node;
  });
}

/** Adds a step for the table functions in GROUP BY, which make their rows before grouping. All other table functions run after grouping. */
function explodeGroupKeys(groupBy: readonly Expression[], { step, scope }: ScopedStep): ScopedStep {
  const tableFunctionOf = (node: Expression) => functionOf(node, scope.dialect, 'table');
  const callOf = (node: Expression) => checkCall(node as Call, tableFunctionOf(node) as SqlFunction, scope);
  const calls = new Map<string, CheckedCall>(
    findAll(groupBy, tableFunctionOf)
      .map(callOf)
      .map((call) => [idOf(call), call]),
  );
  const columns = new Map(Array.from(calls, ([id, { type }], at) => [id, columnAt(step.width + at, type)]));
  const replace: Scope['replace'] = (node) => (tableFunctionOf(node) ? columns.get(idOf(callOf(node))) : scope.replace?.(node));
  return { step: addExplode(step, [...calls.values()]), scope: withReplace(scope, replace) };
}
