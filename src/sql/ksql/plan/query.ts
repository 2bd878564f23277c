/** Plans a whole streaming query: a persistent one, whose result is stored, or a push query. */

import { columnAt, idOf } from '../../binding/fields.ts';
import { firstColumnOf, isReserved, type KeyWindow, type Source, type SourceColumn, uniqueColumnsIn } from '../../catalog/source.ts';
import { SqlError } from '../../errors.ts';
import type { Checked, Dialect } from '../../expressions/checked.ts';
import type { Expression, Query } from '../../syntax/tree.ts';
import type { Column } from '../../types.ts';
import { ONLY_KEY } from './aggregates.ts';
import { refuseClockBeforeTotals, refuseClockOnTables } from './clock.ts';
import { adaptKey } from './key-types.ts';
import { isEqualTo, type KeyColumn, type Planner, sourceRelation } from './relation.ts';
import { type CheckedItem, type PlannedSelection, planSelect } from './select.ts';
import { kindOf, type ProjectStep, type Step } from './steps.ts';

/** The most sources in one query. A query of WITH is planned once per use, so a short text can expand to very many. */
export const MAX_SOURCES = 100;

/** Returns the stream or table that a name in FROM stands for. */
export type Resolve = Planner['resolve'];

function select(query: Query, dialect: Dialect, resolve: Resolve, isPersistent: boolean): PlannedSelection {
  const counts = new Map<string, number>();
  const tasks: (() => void)[] = [];
  let sources = 0;
  const planner: Planner = {
    dialect,
    isPersistent,
    later: (task) => void tasks.push(task),
    resolve(item) {
      if (++sources > MAX_SOURCES) throw new SqlError(`A query can read at most ${MAX_SOURCES} sources.`, item);
      return resolve(item);
    },
    nameOf(kind) {
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      return `${kind}-${counts.get(kind)}`;
    },
  };
  // No OR REPLACE can make a push query need more columns.
  const selection = planSelect(query, planner, new Map(), !isPersistent);
  refuseClockOnTables(selection.input.step, query);
  if (isPersistent && dialect.name === 'postgresql') refuseClockBeforeTotals(selection.input.step, query);
  for (const task of tasks) task();
  return selection;
}

export interface PersistentQueryPlan {
  /** The last step, whose row has `columns`. */
  readonly root: ProjectStep;
  readonly columns: readonly SourceColumn[];
  /** The SELECT expression of each column, or undefined for an implicit key. */
  readonly expressions: readonly (Expression | undefined)[];
  readonly window: KeyWindow | undefined;
}

/** @throws SqlError */
export function planPersistentQuery(query: Query, dialect: Dialect, resolve: Resolve): PersistentQueryPlan {
  if (query.limit !== undefined) throw new SqlError('A persistent query never ends, so it cannot have LIMIT.', query);
  const { input, items: all } = select(query, dialect, resolve, true);
  const items = all.filter(({ field, name }) => !(field?.role === 'bound' && field.name === name));
  const isTimeKey = ({ name, expression, checked }: CheckedItem) =>
    name === 'ROWTIME' && expression.kind === 'column' && expression.name === name && input.key.some((key) => isEqualTo(key, checked));
  const reserved = items.find((item) => isReserved(item.name) && !(kindOf(input.step) === 'STREAM' && isTimeKey(item)));
  if (reserved !== undefined)
    throw new SqlError(`${reserved.name} is reserved, so a stored result cannot have it. Rename it with AS.`, reserved.expression);
  const keyItems = input.key.map((column) => keyItemOf(column, items, query));
  const values = items.filter((item) => !keyItems.includes(item));
  const keys = keyItems.map(({ name, checked }, at) => ({ name, checked: adaptKey(checked, (input.key[at] as KeyColumn).type) }));
  if (values.length === 0)
    throw new SqlError('A stored result needs a column besides its key. AS_VALUE(column) copies a key column.', query.items[0]);
  const columnOf = (role: SourceColumn['role']) => (item: Pick<CheckedItem, 'name' | 'checked'>) => ({
    name: item.name,
    type: item.checked.type,
    role,
  });
  return {
    root: { kind: 'project', input: input.step, items: [...keys, ...values].map(({ checked }) => checked) },
    columns: [...keys.map(columnOf('key')), ...values.map(columnOf('value'))],
    expressions: [...keyItems, ...values].map(({ expression }) => expression),
    window: input.window,
  };
}

function itemsEqualTo({ equals }: KeyColumn, items: readonly CheckedItem[]): CheckedItem[][] {
  const byId = Map.groupBy(items, ({ checked }) => idOf(checked));
  return equals.flatMap((each: Checked) => (byId.has(idOf(each)) ? [byId.get(idOf(each)) as CheckedItem[]] : []));
}

function keyItemOf(
  column: KeyColumn,
  items: readonly CheckedItem[],
  query: Query,
): Pick<CheckedItem, 'name' | 'checked'> & Partial<CheckedItem> {
  if (column.isImplicit && !items.some(({ name }) => name === column.label)) return { name: column.label, checked: ONLY_KEY };
  const [[item, again] = []] = itemsEqualTo(column, items);
  if (item === undefined) throw new SqlError(`A stored result must select its key. Add ${column.label} to SELECT.`, query.items[0]);
  if (again === undefined) return item;
  throw new SqlError('A key column can be selected only once. To copy it into the value, write AS_VALUE(column).', again.expression);
}

/** Plans the query that maintains a SOURCE TABLE's state store for pull queries. Its rows have the table's columns. */
export function planSourceTable(source: Source): ProjectStep {
  const { step } = sourceRelation({ source, partitions: 1 }, source.name, { nameOf: (kind) => `${kind}-1`, later: () => {} }, false);
  return { kind: 'project', input: step, items: source.columns.map(({ type }, at) => columnAt(firstColumnOf(source) + at, type)) };
}

export interface PushQueryPlan {
  /** The last step, whose row has `columns`. */
  readonly root: ProjectStep;
  readonly columns: readonly Column[];
  /** For each key column, the indexes of the result columns that show it. A deleted row is sent with values in only these columns. */
  readonly keyPlaces: readonly (readonly number[])[];
  /**
   * The view or captured table that the query reads, if it has key columns. `keyPlaces` then locates those columns, and not the hidden key
   * of its records.
   */
  readonly view: Source | undefined;
  /** True for an aggregate without GROUP BY. */
  readonly isKeyConstant: boolean;
  readonly window: KeyWindow | undefined;
  /** The indexes of the result columns that show the window's bounds. The row of a tombstone has these values too. */
  readonly boundPlaces: Readonly<Record<'start' | 'end', readonly number[]>>;
}

/** @throws SqlError */
export function planPushQuery(query: Query, dialect: Dialect, resolve: Resolve): PushQueryPlan {
  const { input, items } = select(query, dialect, resolve, false);
  const placesOf = (name: string) => items.flatMap(({ expression: each }, at) => (each.kind === 'column' && each.name === name ? at : []));
  const keyPlaces = input.key.map((column) => itemsEqualTo(column, items).flatMap((same) => same.map((item) => items.indexOf(item))));
  const view = keyPlaces[0]?.length === 0 ? filteredViewOf(input.step) : undefined;
  const placesOfColumn = (index: number) =>
    items.flatMap(({ checked }, at) => (checked.kind === 'column' && checked.index === index ? at : []));
  return {
    root: { kind: 'project', input: input.step, items: items.map(({ checked }) => checked) },
    columns: items.map(({ name, checked }) => ({ name, type: checked.type })),
    keyPlaces: view === undefined ? keyPlaces : uniqueColumnsIn(view).map(({ at }) => placesOfColumn(firstColumnOf(view) + at)),
    view,
    isKeyConstant: input.key.length === 1 && input.key[0]?.isImplicit === true,
    boundPlaces: { start: placesOf('WINDOWSTART'), end: placesOf('WINDOWEND') },
    window: input.window,
  };
}

/** Returns the view or the captured table with key columns that the step reads, if the step at most filters its rows. */
function filteredViewOf(step: Step): Source | undefined {
  if (step.kind === 'filter') return filteredViewOf(step.input);
  return step.kind === 'source' && step.source.uniqueBy !== undefined ? step.source : undefined;
}
