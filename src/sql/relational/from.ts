/** Plans FROM: each of its sources, and then its join with those before it. */

import type { Field } from '../binding/fields.ts';
import type { View } from '../binding/views.ts';
import { SqlError } from '../errors.ts';
import type { CheckedCall } from '../expressions/checked.ts';
import { columnsOf } from '../expressions/walk.ts';
import { nameText } from '../syntax/names.ts';
import type { FromItem, FromItemOf, Query } from '../syntax/tree.ts';
import { expressionsOf, fromItemsOf, queriesIn } from '../syntax/walk.ts';
import { RANDOM_FUNCTIONS } from './filters.ts';
import { planJoin, type RightRelation, withNamedKeys } from './joins.ts';
import { InnerScope } from './names.ts';
import { findAll, type PlannedSelect, type QueryScope } from './planner.ts';
import { NO_SOURCE, type Relation, renameColumns, sourceRelation, subqueryRelation } from './relations.ts';
import { planSetOperation, planValues } from './sets.ts';
import { SINGLE } from './step-builders.ts';
import { planNested, rowsCallOf } from './subqueries.ts';
import { planTableFunction } from './table-functions.ts';
import { planWindowTable } from './window-tables.ts';

export function planFrom(query: Query, around: QueryScope): Relation {
  const relation = planJoins(query, around, new Set());
  const hasOnlyOn = query.joins.length > 0 && query.joins.every(({ form }) => form === undefined);
  return hasOnlyOn ? withNamedKeys(relation, around.planner.dialect) : relation;
}

/** Plans the sources and their joins from left to right. `aliases` collects the names of the sources, to detect duplicates. */
function planJoins({ from, joins }: Query, around: QueryScope, aliases: Set<string>): Relation {
  let relation = from === undefined ? NO_SOURCE : planItem(from, [], around, aliases);
  for (const join of joins) relation = planJoin(relation, planItem(join.right, relation.fields, around, aliases), join, around);
  return relation;
}

/** Plans one source of FROM. `before` has the fields of the earlier sources, which a lateral item may use. */
function planItem(item: FromItem, before: readonly Field[], around: QueryScope, aliases: Set<string>): RightRelation {
  if (item.kind === 'joined') return planJoins(item.query, around, aliases);
  if (item.kind === 'set') return planSetOperation(item, around);
  if (item.kind === 'values') return planValues(item, around);
  const alias =
    item.alias?.name ?? (item.kind === 'source' ? item.name : item.kind === 'function' ? item.call.name : around.planner.nextAlias());
  if (aliases.has(alias)) throw new SqlError(`Two sources are named ${nameText(alias)}. Give one another name with AS.`, item);
  aliases.add(alias);
  const relation = planAliasedItem(item, alias, before, around);
  return item.windows === undefined ? relation : planWindowTable(relation, item.windows, alias, around);
}

function planAliasedItem(
  item: FromItemOf<'source' | 'function' | 'subquery'>,
  alias: string,
  before: readonly Field[],
  around: QueryScope,
): RightRelation {
  const names = item.alias?.columns;
  if (item.kind === 'source') return renameColumns(planNamedSource(item, alias, around), names);
  if (item.kind === 'function') return renameColumns(planTableFunction(item, alias, before, around), names);
  if (item.isLateral && before.length > 0) return renameColumns(planLateralSubquery(item.query, alias, before, around), names);
  return renameColumns(subqueryRelation(around.select(item.query, around, 'source'), alias), names);
}

function planNamedSource(item: FromItemOf<'source'>, alias: string, around: QueryScope): Relation {
  const { planner, views } = around;
  const view = views.get(item.name);
  if (view === undefined) {
    const resolved = planner.resolve(item);
    return sourceRelation(resolved, alias, planner.sizes.get(resolved.source.topic));
  }
  planner.expand(item, view.query);
  return renameColumns(subqueryRelation(planView(item.name, view, around), alias), view.columns);
}

/**
 * Plans one use of a query that WITH defines. Each use is planned separately, so that its conditions can be pushed down to the sources. The
 * exception is a query with a random function: it runs once and is kept in memory, so that all uses see the same rows.
 */
function planView(name: string, { query, views }: View, around: QueryScope): PlannedSelect {
  const { planner } = around;
  const site = planner.viewSites.get(query);
  // A WITH query may use only the outer columns that are visible where it is defined, not those that are visible where it is used.
  const own = { ...around, views, outer: site?.outer === around.outer ? around.outer : undefined };
  if (site === undefined || !hasRandom(query, views) || useCount(name, site.owner) < 2) return around.select(query, own, 'source');
  // Counts this use against MAX_SELECTS. The query is planned only once, but each use still adds steps.
  planner.count(query);
  return fromCall(planNested(query, [], own, 'source'), rowsCallOf(query, new InnerScope(own, []), planner));
}

const randomness = new WeakMap<Query, boolean>();

function hasRandom(root: Query, views: View['views']): boolean {
  const readsRandom = (item: FromItem) => {
    const view = item.kind === 'source' ? views.get(item.name) : undefined;
    return view !== undefined && hasRandom(view.query, view.views);
  };
  const isRandom = (query: Query) =>
    fromItemsOf(query).some(readsRandom) ||
    findAll(expressionsOf(query), (node) => node.kind === 'call' && RANDOM_FUNCTIONS.has(node.name)).length > 0;
  const result = randomness.get(root) ?? [root, ...queriesIn(root)].some(isRandom);
  randomness.set(root, result);
  return result;
}

function useCount(name: string, owner: Query): number {
  return [owner, ...queriesIn(owner)].flatMap(fromItemsOf).filter((item) => item.kind === 'source' && item.name === name).length;
}

function planLateralSubquery(query: Query, alias: string, before: readonly Field[], around: QueryScope): RightRelation {
  // A LATERAL subquery that is known to use no outer column is treated as an ordinary subquery. It is planned again, so that each use
  // counts against the limits.
  if (around.planner.selections.get(query)?.outer.uses.length === 0) return subqueryRelation(around.select(query, around, 'source'), alias);
  if (around.planner.selections.has(query)) around.planner.count(query);
  const nested = planNested(query, before, around, 'source');
  if (nested.outer.uses.length === 0) return subqueryRelation(nested, alias);
  const call = rowsCallOf(query, new InnerScope(around, before), around.planner);
  return { ...subqueryRelation(fromCall(nested, call), alias), isLateral: columnsOf(call).size > 0 };
}

function fromCall(selection: PlannedSelect, call: CheckedCall): PlannedSelect {
  const { width } = selection.step;
  return { ...selection, step: { kind: 'lateral', input: SINGLE, calls: [call], items: undefined, conditions: undefined, width } };
}
