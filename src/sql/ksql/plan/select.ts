/** Plans a streaming SELECT, clause by clause, up to its list of items. */

import { columnAt, FieldScope, idOf, selectedFields, withReplace } from '../../binding/fields.ts';
import { refusePullForms } from '../../binding/pull-only.ts';
import { checkDistinctNames, expandSelectItems, type SelectedItem } from '../../binding/selection.ts';
import { TableFunctionScope } from '../../binding/table-functions.ts';
import { type Views, viewsOf } from '../../binding/views.ts';
import { isResult, type Source } from '../../catalog/source.ts';
import { SqlError } from '../../errors.ts';
import { check, checkCondition } from '../../expressions/check.ts';
import type { Checked, Scope } from '../../expressions/checked.ts';
import { nameText } from '../../syntax/names.ts';
import type { Expression, FromItem, Query } from '../../syntax/tree.ts';
import { BIGINT, containsKind } from '../../types.ts';
import { isGrouped, planGroups } from './aggregates.ts';
import { planJoin, withNamedKey } from './joins.ts';
import { planPartitioning } from './partitioning.ts';
import { parseRanking, planRank, refuseOver } from './ranks.ts';
import { type Planner, type Relation, type SelectStage, sourceRelation } from './relation.ts';
import { kindOf } from './steps.ts';

/** An item of a SELECT list, with its type-checked expression. */
export interface CheckedItem extends SelectedItem {
  readonly checked: Checked;
}

/** A planned SELECT without its final projection: the input rows, and the checked items to compute from them. */
export interface PlannedSelection {
  /** The rows from which the items are computed. */
  readonly input: Relation;
  readonly items: readonly CheckedItem[];
}

/** A placeholder for the rank column, whose index is known only when the row's width is final. */
const RANK = columnAt(-1, BIGINT);

/** `isPruned` is true if the query's sources may leave out the columns that it does not read. @throws SqlError */
export function planSelect(query: Query, planner: Planner, outer: Views = new Map(), isPruned = false): PlannedSelection {
  refusePullForms(query, planner.dialect);
  refusePullClauses(query);
  const from = planFrom(query, planner, viewsOf(query, outer), isPruned || query.joins.length > 0);
  const aliases = query.items.flatMap((item) => (item.kind === 'expression' ? (item.alias?.name ?? []) : []));
  const source = new FieldScope(planner.dialect, from.fields, aliases);
  const filtered: Relation =
    query.where === undefined
      ? from
      : { ...from, step: { kind: 'filter', input: from.step, condition: checkCondition(query.where, source, 'WHERE') } };
  const stage = isGrouped(query, planner.dialect) ? planGroups(query, filtered, source, planner) : planRows(query, filtered, source);
  const ranking = parseRanking(query);
  const itemScope = withReplace(stage.itemScope, (node) =>
    node.kind === 'call' && node.over !== undefined ? refuseOver(node) : stage.itemScope.replace?.(node),
  );
  const selected = expandSelectItems(query.items, { ...stage, itemScope, isJoin: query.joins.length > 0 });
  checkDistinctNames(selected);
  const items = selected.map((item) => ({
    ...item,
    checked: item.expression === ranking?.call ? RANK : checkItem(item.expression, itemScope),
  }));
  if (ranking === undefined) return { input: stage.finish(), items };
  const input = planRank(ranking, itemScope, planner)(stage.finish());
  return { input, items: items.map((item) => (item.checked === RANK ? { ...item, checked: columnAt(input.width - 1, BIGINT) } : item)) };
}

export function checkItem(expression: Expression, scope: Scope): Checked {
  const checked = check(expression, scope);
  if (!containsKind(checked.type, 'NULL')) return checked;
  throw new SqlError('This NULL has no type. Give it one, as in CAST(NULL AS STRING).', expression);
}

function refusePullClauses({ isDistinct, orderBy, offset, ...query }: Query): void {
  const refuse = (clause: string, advice: string, place: SqlError['place'] = query) => {
    throw new SqlError(`${clause} needs all rows, so it does not work in a streaming query. ${advice}`, place);
  };
  if (isDistinct) refuse('DISTINCT', 'Use GROUP BY with COUNT(*), in CREATE TABLE.');
  if (orderBy[0] !== undefined)
    refuse('ORDER BY', 'To keep the first rows, use ROW_NUMBER() with QUALIFY, in CREATE TABLE.', orderBy[0].expression);
  if (offset !== undefined) refuse('OFFSET', 'Leave it out.');
  if (query.emit === 'FINAL' && query.window === undefined) throw new SqlError('EMIT FINAL needs a WINDOW. Write EMIT CHANGES.', query);
}

function planFrom(query: Query, planner: Planner, views: Views, isPruned: boolean): Relation {
  if (query.from === undefined) throw new SqlError('A streaming query needs FROM.', query);
  const aliases = new Set<string>();
  const names = new Set<string>();
  const read = (item: FromItem): Relation => {
    const alias = item.alias?.name ?? (item.kind === 'source' ? item.name : planner.nameOf('SUBQUERY').replace('-', '_'));
    if (aliases.has(alias)) throw new SqlError(`Two sources are named ${nameText(alias)}. Give one another name with AS.`, item);
    aliases.add(alias);
    const view = item.kind === 'subquery' ? { query: item.query, views } : item.kind === 'source' ? views.get(item.name) : undefined;
    if (view !== undefined) return subqueryRelation(view.query, planSelect(view.query, planner, view.views, isPruned), alias);
    const resolved = planner.resolve(item as FromItem & { kind: 'source' });
    const { name, kind, value, window } = resolved.source;
    if (names.has(name)) throw new SqlError(`A streaming query cannot join ${nameText(name)} with itself. Read it in a subquery.`, item);
    names.add(name);
    if (planner.isPersistent && kind === 'TABLE' && window !== undefined)
      throw new SqlError(`A persistent query cannot read a windowed table. ${windowedTableAdvice(resolved.source)}`, item);
    if (value.format.name === 'KAFKA' && (query.joins.length > 0 || query.groupBy.length > 0))
      throw new SqlError(`${nameText(name)} has the value format KAFKA, which rules out joins and GROUP BY. Copy it to JSON first.`, item);
    return sourceRelation(resolved, alias, planner, isPruned || kind === 'STREAM');
  };
  const joined = query.joins.reduce((left, join) => planJoin(left, read(join.right), join, planner), read(query.from));
  return query.joins.length === 0 ? joined : withNamedKey(joined, new FieldScope(planner.dialect, joined.fields));
}

/** A stream on the table's topic is no way out: it has every update of a window, so a sum over it counts rows many times. */
function windowedTableAdvice(source: Source): string {
  return isResult(source) ? `Write the SELECT of ${nameText(source.name)} as a subquery in its place.` : 'Read it with a pull query.';
}

function subqueryRelation(query: Query, { input, items }: PlannedSelection, alias: string): Relation {
  if (query.limit !== undefined) throw new SqlError('In a streaming query, a subquery cannot have LIMIT.', query);
  const columns = items.map(({ name, checked }) => ({ name, type: checked.type }));
  const fields = selectedFields(columns, alias);
  const ids = items.map(({ checked }) => idOf(checked));
  const key = input.key.map((column) => {
    const found = fields.filter(({ index }) => column.equals.some((each) => idOf(each) === ids[index]));
    const label = found[0]?.name ?? `${column.label}, also in the subquery`;
    return { ...column, label, equals: found.map(({ index, type }) => columnAt(index, type)) };
  });
  const step = { kind: 'project', input: input.step, items: items.map(({ checked }) => checked) } as const;
  return { ...input, step, width: items.length, fields, key };
}

/** Plans PARTITION BY and the table functions of a query without GROUP BY. */
function planRows(query: Query, filtered: Relation, source: FieldScope): SelectStage {
  if (query.window !== undefined) throw new SqlError('WINDOW needs GROUP BY and an aggregate.', query.window);
  if (query.having !== undefined) throw new SqlError('HAVING needs GROUP BY. To filter rows, use WHERE.', query.having);
  const { relation, ...partitioned } = planPartitioning(query, filtered, source);
  const explosion = new TableFunctionScope(query, partitioned.itemScope, relation.width, kindOf(relation.step));
  const finish = (): Relation => {
    const { calls } = explosion;
    if (calls.length === 0) return relation;
    return { ...relation, step: { kind: 'explode', input: relation.step, calls }, width: relation.width + calls.length };
  };
  return { ...partitioned, itemScope: explosion, finish };
}
