/** Plans a SELECT that ends, clause by clause. */
import { firstColumnOf, PSEUDO_COLUMNS, WINDOW_BOUNDS } from '../../catalog/source.ts';
import { SqlError } from '../../errors.ts';
import { checkCondition } from '../../expressions/check.ts';
import type { Checked, Scope } from '../../expressions/checked.ts';
import { Explosion } from '../../plan/explosion.ts';
import { columnAt, FieldScope, idOf, replacing } from '../../plan/fields.ts';
import { functionOf } from '../../plan/grouping.ts';
import { checkOrdering } from '../../plan/ranks.ts';
import { checkItem, type Item } from '../../plan/select.ts';
import { checkDistinctNames, type Selecting, selectionOf } from '../../plan/selection.ts';
import type { PlannedOrdering } from '../../plan/steps.ts';
import { viewsOf } from '../../plan/views.ts';
import { nameText } from '../../syntax/names.ts';
import type { Expression, FromItem, Query } from '../../syntax/tree.ts';
import { childrenOf, expressionsOf } from '../../syntax/walk.ts';
import { conjunctsIn, filtered } from './filters.ts';
import { planGroups } from './groups.ts';
import { planOver } from './over.ts';
import { findAll, InnerScope, type Planner, type Selection, type Surroundings } from './planner.ts';
import { joinRelation, NO_SOURCE, type Relation, sourceRelation, subqueryRelation, timeOf, withNamedKeys } from './relations.ts';
import { ItemAliases, positionOf, type Stage, withSubqueries } from './scopes.ts';
import { exploded, limited, projected, type Step } from './steps.ts';

/** `keepsTime` is true for a subquery in FROM, whose rows WINDOW or WITHIN may get. @throws SqlError */
export function planSelect(query: Query, outside: Surroundings, keepsTime = false): Selection {
  const { planner } = outside;
  planner.count(query);
  if (query.emit !== undefined)
    throw new SqlError('A query that ends cannot hold one with EMIT. Put EMIT at the very end, or leave it out.', query);
  if (query.partitionBy[0] !== undefined)
    throw new SqlError('PARTITION BY sets the key of a stream, and a query that ends makes none. Leave it out.', query.partitionBy[0]);
  const around = { ...outside, views: viewsOf(query, outside.views) };
  const sources = planFrom(query, around);
  const aliases = new ItemAliases(query, planner);
  const scope = new InnerScope(around, sources.fields, aliases.names);
  const from = { ...sources, step: planWhere(query, sources.step, scope, planner) };
  const star = from.fields.filter(({ role }) => role !== 'pseudo');
  const selecting: Selecting = { scope, itemScope: withSubqueries(scope, planner), star, isJoin: query.joins.length > 0 };
  const groups = planGroups(query, from, selecting, aliases, planner);
  const stage = planOver(query, groups ?? { step: from.step, scope }, aliases);
  const { step, items, orderBy } = planItems(query, stage, selecting, aliases, planner);
  const columns = items.map((item) => ({ name: item.name, type: item.checked.type, isKey: !groups && isTableKey(item, sources.step) }));
  const hasTime = keepsTime && groups === undefined && !query.isDistinct && from.times.length > 0;
  const values = items.map(({ checked }) => checked);
  if (hasTime) values.push(timeOf(from, planner.dialect, 'A subquery', query));
  return { step: finish(query, step, values, orderBy), columns, hasTime };
}

/** Checks the items of SELECT and ORDER BY, and adds the step of their table functions. */
function planItems(query: Query, { step, scope: input }: Stage, selecting: Selecting, aliases: ItemAliases, planner: Planner) {
  const explosion = new Explosion(query, withSubqueries(input, planner), step.width, 'STREAM');
  const explode = (node: Expression) => (explosion.functionOf(node) ? explosion.replace(node) : undefined);
  const scope = replacing(input, (node) => input.replace?.(node) ?? explode(node));
  const itemScope = withSubqueries(scope, planner);
  const selected = selectionOf(query.items, { ...selecting, itemScope });
  checkDistinctNames(selected);
  const items = selected.map(({ name, expression }): Item => ({ name, expression, checked: checkItem(expression, itemScope) }));
  const callCount = explosion.calls.length;
  const orderBy = query.orderBy.length === 0 ? [] : checkOrder(query, items, aliases.addTo(scope));
  if (explosion.calls.length > callCount)
    throw new SqlError('ORDER BY cannot call a table function. Give it an alias in SELECT, and write that.', query.orderBy[0]?.expression);
  return { step: exploded(step, explosion.calls), items, orderBy };
}

export function planWhere({ where }: Query, input: Step, scope: Scope, planner: Planner): Step {
  return where === undefined ? input : filtered(input, conjunctsIn(checkCondition(where, withSubqueries(scope, planner), 'WHERE')));
}

function planFrom(query: Query, around: Surroundings): Relation {
  const { planner, views } = around;
  const aliases = new Set<string>();
  const read = (item: FromItem): Relation => {
    const alias = item.alias?.name ?? (item.kind === 'source' ? item.name : planner.nextAlias());
    if (aliases.has(alias)) throw new SqlError(`Two sources are named ${nameText(alias)}. Give one another name with AS.`, item);
    aliases.add(alias);
    if (item.kind === 'subquery') return subqueryRelation(planSelect(item.query, around, true), alias);
    const view = views.get(item.name);
    if (view === undefined) return sourceRelation(planner.resolve(item), alias);
    planner.expand(item, view.query);
    return subqueryRelation(planSelect(view.query, { ...around, views: view.views }, true), alias);
  };
  const first = query.from === undefined ? NO_SOURCE : read(query.from);
  const others = query.joins.map(({ right }) => read(right));
  planSubqueries(expressionsOf(query), [first, ...others], around);
  if (others.length === 0) return first;
  const joined = query.joins.reduce((left, join, at) => joinRelation(left, others[at] as Relation, join, around), first);
  return withNamedKeys(joined, planner.dialect);
}

/** Plans the subqueries in the expressions of a query that reads these sources. */
export function planSubqueries(expressions: readonly Expression[], sources: readonly Relation[], around: Surroundings): void {
  const queries: Query[] = [];
  for (let level = expressions; level.length > 0; level = level.flatMap(childrenOf)) {
    level = findAll(level, (node) => 'query' in node);
    for (const node of level) if ('query' in node) queries.push(node.query);
  }
  if (queries.length === 0) return;
  const { dialect, selections } = around.planner;
  const outer = [...around.outer, ...sources.map(({ fields }) => new FieldScope(dialect, fields))];
  for (const query of queries) if (!selections.has(query)) selections.set(query, planSelect(query, { ...around, outer }));
}

/** Whether the item is a key column or a window's bound of the table that `from` reads, under its own name. */
function isTableKey({ name, checked }: Item, from: Step): boolean {
  if (checked.kind !== 'column' || from.kind !== 'scan' || from.source.kind !== 'TABLE') return false;
  const at = checked.index - firstColumnOf(from.source);
  if (at < 0) return WINDOW_BOUNDS[checked.index - PSEUDO_COLUMNS.length]?.name === name;
  return from.source.columns[at]?.role === 'key' && from.source.columns[at].name === name;
}

/** A whole number and a bare name mean a column of the result first. */
function checkOrder({ orderBy, isDistinct }: Query, items: readonly Item[], scope: Scope): PlannedOrdering[] {
  const byName = new Map(items.map((item) => [item.name, item]));
  const selected = new Set(isDistinct ? items.map(({ checked }) => idOf(checked)) : []);
  return orderBy.map((ordering) => {
    const node = ordering.expression;
    const named = node.kind === 'column' && node.source === undefined ? byName.get(node.name) : undefined;
    const item = named ?? items[positionOf(node, items.length) ?? -1];
    const checked = checkOrdering(ordering, item === undefined ? scope : replacing(scope, () => item.checked));
    if (item !== undefined || !isDistinct || selected.has(idOf(checked.expression))) return checked;
    throw new SqlError('With DISTINCT, ORDER BY can use only what is selected. Add this to SELECT.', node);
  });
}

/** Adds the steps of SELECT, DISTINCT, ORDER BY and LIMIT. */
function finish({ isDistinct, limit, offset = 0 }: Query, input: Step, values: readonly Checked[], orderBy: PlannedOrdering[]): Step {
  if (!isDistinct && orderBy.length === 0) return projected(limited(input, limit, offset), values);
  const items = [...values];
  const places = new Map<Checked | string, number>(values.flatMap((value, at) => [[value, at] as const, [idOf(value), at] as const]));
  const sorted = orderBy.map(({ expression, ...order }) => {
    const place = places.get(expression) ?? places.get(idOf(expression)) ?? items.push(expression) - 1;
    return { ...order, expression: columnAt(place, expression.type) };
  });
  const columns = values.map(({ type }, at) => columnAt(at, type));
  const { length: width } = items;
  let step = projected(input, items);
  if (isDistinct) step = { kind: 'distinct', input: step, keys: columns, width };
  if (sorted.length > 0) step = { kind: 'sort', input: step, orderBy: sorted, count: offset + (limit ?? Number.POSITIVE_INFINITY), width };
  step = limited(step, limit, offset);
  return width === values.length ? step : projected(step, columns);
}
