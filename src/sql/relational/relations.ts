/** The rows that a source in FROM gives, with the names of their columns. */

import { columnAt, type Field, fieldsOf, selectedFields } from '../binding/fields.ts';
import { firstColumnOf } from '../catalog/source.ts';
import { type Place, SqlError } from '../errors.ts';
import type { Checked, Dialect } from '../expressions/checked.ts';
import { functionNamed, resolveCall } from '../expressions/overloads.ts';
import { refuseRepeats } from '../expressions/type-names.ts';
import type { ResolvedSource } from '../ksql/plan/relation.ts';
import type { Name } from '../syntax/tree.ts';
import { BIGINT } from '../types.ts';
import type { PlannedSelect } from './planner.ts';
import { SINGLE } from './step-builders.ts';
import type { ScanStep, Step } from './steps.ts';

/** The rows that a source or a join in FROM gives: the plan step that produces them, and their named columns. */
export interface Relation {
  readonly step: Step;
  readonly fields: readonly Field[];
  /** The times of the joined sources. The latest of them is the row's time. */
  readonly times: readonly Checked[];
  /** True if all sources are tables. As in a streaming query, a table's time is ignored when the table is joined with a stream. */
  readonly isTable: boolean;
}

export const NO_SOURCE: Relation = { step: SINGLE, fields: [], times: [], isTable: false };

export function sourceRelation(
  { source, partitions }: ResolvedSource,
  alias: string,
  records?: number,
): Relation & { readonly step: ScanStep } {
  const step: ScanStep = {
    kind: 'scan',
    source,
    partitions,
    records,
    conditions: [],
    needed: [],
    width: firstColumnOf(source) + source.columns.length,
  };
  return { step, fields: fieldsOf(source, alias, new Set()), times: [columnAt(0, BIGINT)], isTable: source.kind === 'TABLE' };
}

export function subqueryRelation({ step, columns, hasTime }: PlannedSelect, alias: string): Relation {
  const named = columns.findIndex(({ name, type }) => name === 'ROWTIME' && type.kind === 'BIGINT');
  const times = named >= 0 || hasTime ? [columnAt(named >= 0 ? named : columns.length, BIGINT)] : [];
  const fields = selectedFields(columns, alias).map((field, at) => ({ ...field, standardName: columns[at]?.standardName }));
  return { step, fields, times, isTable: false };
}

/** Returns the fields that `*` gives. */
export function starOf(fields: readonly Field[]): Field[] {
  return fields.filter(({ role, isMerged }) => role !== 'pseudo' && !isMerged);
}

/** Gives the first columns the names of `AS t (a, b)`. @throws SqlError */
export function renameColumns(relation: Relation, names: readonly Name[] | undefined): Relation {
  if (names === undefined) return relation;
  refuseRepeats(names, 'column');
  // All fields of a subquery can be renamed. Even its ROWTIME is a selected column, not a pseudo column as in a scan.
  const columns = relation.step.kind === 'scan' ? starOf(relation.fields) : relation.fields;
  if (names.length > columns.length)
    throw new SqlError(`This names ${names.length} columns, and the source has only ${columns.length}.`, names[columns.length]);
  const byField = new Map(names.map(({ name }, at) => [columns[at], name]));
  const fields = relation.fields.map((field): Field => {
    const name = byField.get(field);
    return name === undefined ? field : { name, type: field.type, source: field.source, index: field.index, role: 'column' };
  });
  return { ...relation, fields };
}

/** Returns the expression for the time of a row. `clause` names the clause that needs it, for the error message. @throws SqlError */
export function timeOf({ times }: Relation, dialect: Dialect, clause: string, place: Place): Checked {
  if (times[0] === undefined)
    throw new SqlError(`${clause} needs rows with a time. Select one in the subquery, as in MAX(ROWTIME) AS ROWTIME.`, place);
  return times.length === 1 ? times[0] : resolveCall(functionNamed(dialect.functions, 'GREATEST'), times, dialect, place);
}
