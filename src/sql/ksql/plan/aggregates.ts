/** Plans GROUP BY, WINDOW and HAVING. */

import { columnAt, type FieldScope } from '../../binding/fields.ts';
import { findIn, functionOf, GroupScope } from '../../binding/grouping.ts';
import { itemsOf } from '../../binding/table-functions.ts';
import { columnsIn, WINDOW_BOUNDS } from '../../catalog/source.ts';
import { SqlError } from '../../errors.ts';
import { checkCondition } from '../../expressions/check.ts';
import { withClause } from '../../expressions/check-aggregates.ts';
import type { Checked, Dialect } from '../../expressions/checked.ts';
import { hasExactForm } from '../../functions/aggregates/declare.ts';
import type { ColumnReference, Expression, Query } from '../../syntax/tree.ts';
import { INTEGER } from '../../types.ts';
import { canonicalKey } from './key-types.ts';
import { labelOf, starOf } from './partitioning.ts';
import { hasKey, type KeyColumn, OWN_PLACEMENT, type Planner, type Relation, type SelectStage } from './relation.ts';
import { type AggregateStep, kindOf, type Step } from './steps.ts';
import { planWindow } from './windows.ts';

/** The key of the one row of an aggregate without GROUP BY. */
export const ONLY_KEY: Checked = { kind: 'literal', type: INTEGER, value: 1 };

/** What to write instead of an aggregate that needs a stream. */
const TABLE_ADVICE = new Map([
  ['COUNT_DISTINCT', ' Write COUNT(DISTINCT …).'],
  ['MIN', ' Write CREATE MATERIALIZED VIEW.'],
  ['MAX', ' Write CREATE MATERIALIZED VIEW.'],
]);

export function isGrouped(query: Query, dialect: Dialect): boolean {
  const expressions = [...itemsOf(query), ...(query.having === undefined ? [] : [query.having])];
  return query.groupBy.length > 0 || findIn(expressions, (node) => functionOf(node, dialect, 'aggregate')) !== undefined;
}

export function planGroups(query: Query, input: Relation, source: FieldScope, planner: Planner): SelectStage {
  const isTable = kindOf(input.step) === 'TABLE';
  if (query.partitionBy[0] !== undefined)
    throw new SqlError('GROUP BY sets the key already. Leave PARTITION BY out.', query.partitionBy[0]);
  if (isTable && query.window !== undefined) throw new SqlError('WINDOW needs a stream, because the rows of a table change.', query.window);
  const window =
    query.window && planWindow(query.window, planner.dialect, { isFinal: query.emit === 'FINAL', isKept: planner.isPersistent });
  const groupBy = query.groupBy.map((key) => itemNamedBy(key, query, source) ?? key);
  const groups = new GroupScope(source, groupBy, window !== undefined);
  const finish = (): Relation => {
    groups.allowsBounds = false;
    const condition = query.having && checkCondition(query.having, groups, 'HAVING');
    checkAggregates(query, groups, isTable);
    const keys = groups.keys.map((key, at) => canonicalKey(key, groupBy[at] as Expression));
    const keepsNullKeys = (planner.dialect.name === 'postgresql' && keys.length > 0) || undefined;
    const hasRows = isTable && keepsNullKeys ? checkCondition(hasRowsAt(query), groups, 'HAVING') : undefined;
    // The input needs no repartitioning if it already has the GROUP BY keys.
    const isOnKey = !isTable && keys.length > 0 && input.window === undefined && hasKey(input, keys);
    const stays = isOnKey && (!keepsNullKeys || canGatherKeyless(input.step));
    const kept = stays ? input.placement : undefined;
    const calls = groups.aggregates.map(({ call, node }) => (node.isDistinct ? withClause(call, { isDistinct: true }) : call));
    const name = planner.nameOf('aggregate');
    const aggregate: AggregateStep = {
      kind: 'aggregate',
      input: input.step,
      name,
      keys,
      calls,
      window,
      moves: kept === undefined,
      keepsNullKeys,
      isExact: (isTable && calls.some(hasExactForm)) || undefined,
    };
    const step = addFilter(addFilter(aggregate, hasRows), condition);
    const key = keys.map(({ type }, at) => ({ type, equals: [columnAt(at, type)], label: labelOf(groupBy[at] as Expression, at) }));
    const onlyKey: KeyColumn = { type: INTEGER, equals: [], label: 'ROWKEY', isImplicit: true };
    const keyWindow = window && {
      kind: window.kind,
      sizeMs: window.kind === 'SESSION' ? undefined : window.sizeMs,
      calendar: window.calendar,
    };
    return {
      step,
      width: groups.width,
      fields: [],
      key: key.length > 0 ? key : [onlyKey],
      window: keyWindow,
      placement: kept ?? OWN_PLACEMENT,
    };
  };
  return { scope: source, itemScope: groups, star: starOf(input), finish };
}

/**
 * Returns the SELECT item that a GROUP BY key refers to by alias or position. In ksqlDB, `GROUP BY 1` groups by the constant 1, and
 * existing scripts rely on that. So a number counts as a position only if the query would otherwise be invalid: the item at that position
 * reads a column that is not grouped, and has no aggregate.
 */
function itemNamedBy(key: Expression, query: Query, source: FieldScope): Expression | undefined {
  const items = query.items.filter((item) => item.kind === 'expression');
  if (key.kind === 'column' && key.source === undefined && source.matching(key).length === 0)
    return items.find(({ alias }) => alias?.name === key.name)?.expression;
  const item = key.kind === 'integer' && items.length === query.items.length ? items[Number(key.text) - 1]?.expression : undefined;
  if (item === undefined || findIn([item], (node) => functionOf(node, source.dialect, 'aggregate'))) return undefined;
  const isGroupedBy = ({ name }: ColumnReference) => query.groupBy.some((other) => other.kind === 'column' && other.name === name);
  const isBound = ({ name }: ColumnReference) => query.window !== undefined && WINDOW_BOUNDS.some((bound) => bound.name === name);
  return findIn([item], (node) => node.kind === 'column' && !isGroupedBy(node) && !isBound(node)) && item;
}

/**
 * Whether the step's records without a key, which producers spread over all partitions, can be treated like a key in the wrong partition.
 * The stream engine then repartitions the topic only once it has such a record. That needs a key with only one form for null and for zero.
 */
function canGatherKeyless(step: Step): boolean {
  if (step.kind === 'filter' || step.kind === 'project' || step.kind === 'explode') return canGatherKeyless(step.input);
  if (step.kind !== 'source' || step.source.key.format.name !== 'KAFKA' || step.source.hasNullKey) return false;
  return columnsIn(step.source, 'key').every(({ type }) => ['STRING', 'INTEGER', 'BIGINT'].includes(type.kind));
}

function addFilter(input: Step, condition: Checked | undefined): Step {
  return condition === undefined ? input : { kind: 'filter', input, condition };
}

/**
 * Returns the condition `COUNT(*) > 0`, which removes a group once all its rows have left. PostgreSQL has no empty groups, but ksqlDB keeps
 * them.
 */
function hasRowsAt({ start, end }: Query): Expression {
  const left: Expression = { kind: 'call', name: 'COUNT', args: [], isDistinct: false, over: undefined, start, end };
  return { kind: 'comparison', operator: '>', left, right: { kind: 'integer', text: '0', start, end }, start, end };
}

function checkAggregates(query: Query, { aggregates }: GroupScope, isTable: boolean): void {
  if (aggregates.length === 0) throw new SqlError('GROUP BY needs an aggregate, such as COUNT(*), in SELECT or HAVING.', query.groupBy[0]);
  for (const { node, function: called } of aggregates) {
    const advice = TABLE_ADVICE.get(node.name) ?? '';
    if (isTable && called.kind === 'aggregate' && !called.worksOnTables)
      throw new SqlError(`${node.name} needs a stream, because it cannot take back a row of a table that has changed.${advice}`, node);
  }
}
