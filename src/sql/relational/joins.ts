/** Plans one join of two relations. */

import { columnOf, type Field, FieldScope, shiftColumns, shiftFields } from '../binding/fields.ts';
import { NameGenerator } from '../binding/selection.ts';
import { SqlError } from '../errors.ts';
import { checkCondition } from '../expressions/check.ts';
import { comparable } from '../expressions/check-operators.ts';
import type { Checked, CheckedCall, Dialect } from '../expressions/checked.ts';
import { compared } from '../expressions/standard/check-conditions.ts';
import { refuseRepeats } from '../expressions/type-names.ts';
import type { ColumnReference, Join } from '../syntax/tree.ts';
import { BOOLEAN, heldTime } from '../types.ts';
import { hasCorrelatedCall, hasParameter } from './correlation.ts';
import { addFilter, allOf, conjunctsIn, extractJoinKeys, pushIntoSides, sideOf, split } from './filters.ts';
import { InnerScope } from './names.ts';
import type { QueryScope } from './planner.ts';
import { type Relation, starOf, timeOf } from './relations.ts';
import { crossJoinOf, indexesFrom, joinOf, rearrangeColumns } from './step-builders.ts';
import type { JoinStep, LateralStep, Step } from './steps.ts';
import { scopeFor } from './subqueries.ts';

/** The relation on the right of JOIN. */
export interface RightRelation extends Relation {
  /** True if the relation uses columns of the sources before it. Its step is then a lateral step that still lacks its input. */
  readonly isLateral?: boolean;
}

/** A column that both sides share, through USING or NATURAL. */
interface UsingColumn {
  readonly name: string;
  readonly fields: readonly Field[];
  /** The column of the left side and that of the right side, converted to one type. */
  readonly values: readonly [Checked, Checked];
}

export function planJoin(left: Relation, right: RightRelation, join: Join, around: QueryScope): Relation {
  const { width } = left.step;
  const rightFields = shiftFields(right.fields, width);
  const fields = [...left.fields, ...rightFields];
  const common = resolveUsingColumns(left.fields, rightFields, join, around);
  const conditions = join.form
    ? common.map(({ values }): Checked => ({ kind: '=', type: BOOLEAN, args: compared(values, '=', join) }))
    : conjunctsIn(checkCondition(join.on, scopeFor([join.on], fields, around), 'ON'));
  const step = right.isLateral
    ? planLateralJoin(left.step, right.step as LateralStep, join, conditions)
    : planHashJoin(left, right, join, conditions, around.planner.dialect);
  const hasStreamTime = ({ isTable, times }: Relation) => !isTable && times.length > 0;
  const times = [
    ...(left.isTable && hasStreamTime(right) ? [] : left.times),
    ...(right.isTable && hasStreamTime(left) ? [] : right.times.map((time) => shiftColumns(time, width))),
  ];
  return mergeUsingColumns({ step, fields, times, isTable: left.isTable && right.isTable }, common, join);
}

function planHashJoin(left: Relation, right: Relation, join: Join, conditions: readonly Checked[], dialect: Dialect): Step {
  const { type, within } = join;
  if (join.form === 'CROSS') return crossJoinOf(left.step, right.step);
  const sideFor = (side: Relation) => ({ input: side.step, keys: [], time: within && timeOf(side, dialect, 'WITHIN', join) });
  const plain: JoinStep = { ...joinOf(left.step, right.step, type), within, left: sideFor(left), right: sideFor(right) };
  const [late, early] = split(conditions, (each) => type === 'inner' && (hasParameter(each) || hasCorrelatedCall(each)));
  const [keyed, others] = extractJoinKeys(plain, early);
  const [tied, free] = split(others, hasParameter);
  // Pushes ON conditions only into a side whose unmatched rows are dropped. An outer join must keep the other side's rows.
  const [step, rest] = pushIntoSides(keyed, free, type === 'inner' || type === 'right', type === 'inner' || type === 'left');
  return addFilter({ ...step, conditions: [...rest, ...tied] }, late);
}

function planLateralJoin(input: Step, lateral: LateralStep, join: Join, conditions: readonly Checked[]): Step {
  if (join.within !== undefined || join.type === 'right' || join.type === 'outer')
    throw new SqlError('A source that uses the columns before it needs JOIN or LEFT JOIN, without WITHIN.', join);
  if (join.type === 'left') return { ...lateral, input, conditions, width: input.width + lateral.width };
  return addFilter(attachLateral(input, lateral), conditions);
}

/**
 * Attaches a lateral step to its input. In a cross product it is attached to the side that it reads, so that its columns can be keys of
 * that join.
 */
function attachLateral(input: Step, lateral: LateralStep): Step {
  if (input.kind === 'join' && input.isCross) {
    const left = input.left.input;
    const right = input.right.input;
    const side = sideOf(allOf(lateral.calls), left.width);
    if (side === 'right')
      return crossJoinOf(
        left,
        attachLateral(right, { ...lateral, calls: lateral.calls.map((call) => shiftColumns(call, -left.width) as CheckedCall) }),
      );
    const places = [
      ...indexesFrom(0, left.width),
      ...indexesFrom(left.width + lateral.width, right.width),
      ...indexesFrom(left.width, lateral.width),
    ];
    if (side === 'left') return rearrangeColumns(crossJoinOf(attachLateral(left, lateral), right), places);
  }
  return { ...lateral, input, width: input.width + lateral.width };
}

function resolveUsingColumns(left: readonly Field[], right: readonly Field[], join: Join, { planner }: QueryScope): UsingColumn[] {
  const references = join.form === 'NATURAL' ? sharedNames(left, right, join) : join.using;
  if (references === undefined) return [];
  refuseRepeats(references, 'column');
  const scopes = [left, right].map((fields) => new InnerScope({ planner, outer: undefined }, fields));
  return references.map((reference) => {
    const fields = scopes.map((scope) => scope.field(reference));
    const columns = fields.map(columnOf);
    planner.dialect.checked?.set(reference, columns[0] as Checked);
    // Two string columns that hold timestamps are left unconverted, because a conversion to TIMESTAMP would drop their microseconds.
    const values = columns.every(({ type }) => heldTime(type)?.kind === 'TIMESTAMP') ? columns : comparable(columns, reference);
    return { name: (fields[0] as Field).name, fields, values: values as [Checked, Checked] };
  });
}

/** Returns the columns that NATURAL JOIN matches. ROWKEY is excluded, because every undeclared topic with keys has one. */
function sharedNames(left: readonly Field[], right: readonly Field[], { start, end }: Join): ColumnReference[] {
  const namesOf = (fields: readonly Field[]) => new Set(starOf(fields).map(({ name, standardName }) => standardName ?? name));
  const others = namesOf(right);
  return [...namesOf(left)]
    .filter((name) => name !== 'ROWKEY' && others.has(name))
    .map((name) => ({ kind: 'column', source: undefined, name, start, end }));
}

/** Merges each pair of USING columns into one column. `*` lists the merged columns first. */
function mergeUsingColumns(relation: Relation, common: readonly UsingColumn[], { type }: Join): Relation {
  if (common.length === 0) return relation;
  const { step } = relation;
  const computed: Checked[] = [];
  const made = common.map(({ name, values: [left, right] }): Field => {
    const value = type === 'outer' ? firstPresent(left, right) : type === 'right' ? right : left;
    const index = value.kind === 'column' ? value.index : step.width + computed.length;
    if (value.kind !== 'column') computed.push(value);
    return { name, type: value.type, source: undefined, index, role: 'column' };
  });
  const hidden = new Set(common.flatMap(({ fields }) => fields.map(({ index }) => index)));
  const fields = relation.fields.map((field) => (hidden.has(field.index) ? { ...field, isMerged: true } : field));
  return { ...relation, step: rearrangeColumns(step, indexesFrom(0, step.width), computed), fields: [...made, ...fields] };
}

function firstPresent(left: Checked, right: Checked): Checked {
  return { kind: 'case', type: left.type, args: [{ kind: 'isNull', type: BOOLEAN, args: [left] }, right, left] };
}

/** Adds a column ROWKEY for each key of the last join that is not already a plain column, as a streaming query does. */
export function withNamedKeys(relation: Relation, dialect: Dialect): Relation {
  const { step } = relation;
  if (step.kind !== 'join') return relation;
  const isPlain = (key: Checked) => (key.kind === 'coerce' ? key.args[0] : key)?.kind === 'column';
  // Counts the join keys that were derived from an equality that all branches of an OR share. They are at the end of the list, and get no
  // column.
  const implied = extractJoinKeys(step, step.conditions)[0].left.keys.length - step.left.keys.length;
  const keys = step.left.keys.slice(0, step.left.keys.length - implied).flatMap((left, at): Checked | [] => {
    const right = shiftColumns(step.right.keys[at] as Checked, step.left.input.width);
    if (step.type !== 'outer' && (isPlain(left) || isPlain(right))) return [];
    return firstPresent(left, right);
  });
  if (keys.length === 0) return relation;
  const aliases = new NameGenerator(new FieldScope(dialect, relation.fields));
  const made = keys.map(
    ({ type }, at): Field => ({ name: aliases.after('ROWKEY'), type, source: undefined, index: step.width + at, role: 'column' }),
  );
  return { ...relation, step: rearrangeColumns(step, indexesFrom(0, step.width), keys), fields: [...made, ...relation.fields] };
}
