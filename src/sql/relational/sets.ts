/** Plans UNION, INTERSECT, EXCEPT and VALUES. Each converts the values of a column to one common type. */

import { columnAt, type Field } from '../binding/fields.ts';
import { requireRules, withRulesOf } from '../collations/checks.ts';
import { type Place, SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Checked } from '../expressions/checked.ts';
import { isNull, unifiedList } from '../expressions/coercion.ts';
import { literalOf, stringOf } from '../expressions/literals.ts';
import { isTimeLiteral } from '../expressions/standard/check-casts.ts';
import { commonType } from '../expressions/widening.ts';
import type { FromItemOf } from '../syntax/tree.ts';
import { ISO_TIMESTAMP, type SqlType, STRING } from '../types.ts';
import type { PlannedSelect, QueryScope, SelectedColumn } from './planner.ts';
import type { Relation } from './relations.ts';
import { addProjection, SINGLE, unionAllOf } from './step-builders.ts';
import type { Step } from './steps.ts';
import { scopeFor } from './subqueries.ts';

export function planSetOperation({ operator, isAll, operands }: FromItemOf<'set'>, around: QueryScope): Relation {
  const selections = operands.map((query) => around.select(query, around, 'operand'));
  const given = selections.map(({ columns }) => columns.map(({ type, literal }, at) => literal ?? columnAt(at, type)));
  const { types, rows } = unifyRows(given, operands, `query of ${operator}`);
  const inputs = selections.map(({ step }, at) => addProjection(step, rows[at] as Checked[]));
  if (operator !== 'UNION' || !isAll) for (const type of types) requireRules(type, 'equality', operands[0]);
  const keys = types.map((type, at) => columnAt(at, type));
  const width = types.length;
  let step: Step = operator === 'UNION' ? unionAllOf(inputs, width) : { kind: 'set', operator, isAll, inputs, keys, width };
  if (operator === 'UNION' && !isAll) step = { kind: 'distinct', input: step, keys, orderBy: [], width };
  return relationOf(step, (selections[0] as PlannedSelect).columns, types);
}

export function planValues(item: FromItemOf<'values'>, around: QueryScope): Relation {
  const scope = scopeFor(item.rows.flat(), [], around);
  const given = item.rows.map((row) => row.map((value) => check(value, scope)));
  const places = item.rows.map((row) => ({ start: (row[0] as Place).start, end: (row.at(-1) as Place).end }));
  const { types, rows } = unifyRows(given, places, 'row of VALUES');
  const names = types.map((_, at) => ({ name: `COLUMN${at + 1}` }));
  return relationOf({ kind: 'values', input: SINGLE, rows, width: types.length }, names, types);
}

function relationOf(step: Step, names: readonly Pick<SelectedColumn, 'name' | 'standardName'>[], types: readonly SqlType[]): Relation {
  const fields = names.map(
    ({ name, standardName }, index): Field => ({
      name,
      standardName,
      type: types[index] as SqlType,
      source: undefined,
      index,
      role: 'column',
    }),
  );
  const times = fields.flatMap(({ name, type, index }) => (name === 'ROWTIME' && type.kind === 'BIGINT' ? columnAt(index, type) : []));
  return { step, fields, times, isTable: false };
}

function unifyRows(rows: readonly Checked[][], places: readonly Place[], what: string): { types: SqlType[]; rows: Checked[][] } {
  const first = rows[0] as Checked[];
  const odd = rows.findIndex(({ length }) => length !== first.length);
  if (odd >= 0)
    throw new SqlError(
      `Each ${what} needs the same number of columns. The first has ${first.length}, and this has ${rows[odd]?.length}.`,
      places[odd],
    );
  const columns = first.map((_, at) =>
    unifyColumn(
      rows.map((row) => row[at] as Checked),
      places,
    ),
  );
  return { types: columns.map(({ type }) => type), rows: rows.map((_, at) => columns.map(({ items }) => items[at] as Checked)) };
}

/** Converts the values of one column to a common type. String literals and NULL adopt the type of the others, even if they come first. */
function unifyColumn(values: readonly Checked[], places: readonly Place[]): { type: SqlType; items: Checked[] } {
  const leader = values.find((value) => value.type.kind !== 'NULL' && stringOf(value) === undefined) ?? literalOf('', STRING);
  const { type, items } = unifiedList([leader, ...values], [places[0] as Place, ...places]);
  // A string column whose sampled values were times keeps comparing as times only if all its other values are times too.
  const typeOf = (item: Checked) => (isNull(item) ? type : isTimeLiteral(item) ? ISO_TIMESTAMP : item.type);
  const shared = items.map(typeOf).reduce((common, own) => commonType(common, own) ?? common, type);
  return { type: shared, items: items.slice(1).map((item) => withRulesOf(item, shared)) };
}
