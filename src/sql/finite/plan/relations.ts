/** Plans the sources of FROM, and their joins. */
import { firstColumnOf } from '../../catalog/source.ts';
import { type Place, SqlError } from '../../errors.ts';
import { checkCondition } from '../../expressions/check.ts';
import type { Checked, Dialect } from '../../expressions/checked.ts';
import { functionNamed, resolveCall } from '../../expressions/overloads.ts';
import { columnAt, type Field, FieldScope, fieldsOf, moved, selectedFields, shifted } from '../../plan/fields.ts';
import type { Resolved } from '../../plan/relation.ts';
import { Aliases } from '../../plan/selection.ts';
import type { Join } from '../../syntax/tree.ts';
import { BIGINT, BOOLEAN } from '../../types.ts';
import { conjunctsIn, intoSides, sideOf } from './filters.ts';
import { InnerScope, type Selection, type Surroundings } from './planner.ts';
import { withSubqueries } from './scopes.ts';
import { type JoinStep, projected, type ScanStep, type Step } from './steps.ts';

export interface Relation {
  readonly step: Step;
  readonly fields: readonly Field[];
  /** A row's time is the latest of these. */
  readonly times: readonly Checked[];
  /** As in a streaming query, a table's time does not count beside a stream's. */
  readonly isTable: boolean;
}

export const NO_SOURCE: Relation = { step: { kind: 'single', width: 0 }, fields: [], times: [], isTable: false };

export function sourceRelation({ source, partitions }: Resolved, alias: string): Relation & { readonly step: ScanStep } {
  const step: ScanStep = {
    kind: 'scan',
    source,
    partitions,
    conditions: [],
    needed: [],
    width: firstColumnOf(source) + source.columns.length,
  };
  return { step, fields: fieldsOf(source, alias, new Set()), times: [columnAt(0, BIGINT)], isTable: source.kind === 'TABLE' };
}

export function subqueryRelation({ step, columns, hasTime }: Selection, alias: string): Relation {
  const named = columns.findIndex(({ name, type }) => name === 'ROWTIME' && type.kind === 'BIGINT');
  const times = named >= 0 || hasTime ? [columnAt(named >= 0 ? named : columns.length, BIGINT)] : [];
  return { step, fields: selectedFields(columns, alias), times, isTable: false };
}

/** `clause` names what needs the time. @throws SqlError */
export function timeOf({ times }: Relation, dialect: Dialect, clause: string, place: Place): Checked {
  if (times[0] === undefined)
    throw new SqlError(`${clause} needs rows with a time. Select one in the subquery, as in MAX(ROWTIME) AS ROWTIME.`, place);
  return times.length === 1 ? times[0] : resolveCall(functionNamed(dialect.functions, 'GREATEST'), times, dialect, place);
}

export function joinRelation(left: Relation, right: Relation, join: Join, around: Surroundings): Relation {
  const { planner } = around;
  const { type, within } = join;
  const { width } = left.step;
  const fields = [...left.fields, ...shifted(right.fields, width)];
  const on = checkCondition(join.on, withSubqueries(new InnerScope(around, fields), planner), 'ON');
  const [leftKeys, rightKeys, others]: [Checked[], Checked[], Checked[]] = [[], [], []];
  for (const condition of conjunctsIn(on)) {
    const { left: [first] = [], right: [second] = [] } = Object.groupBy(
      condition.kind === '=' ? condition.args : [],
      (arg) => sideOf(arg, width) ?? 'neither',
    );
    if (first === undefined || second === undefined) others.push(condition);
    else {
      leftKeys.push(first);
      rightKeys.push(moved(second, -width));
    }
  }
  const sideFor = (side: Relation, keys: Checked[]) => ({
    input: side.step,
    keys,
    time: within && timeOf(side, planner.dialect, 'WITHIN', join),
  });
  const plain: JoinStep = {
    ...{ kind: 'join', type, within, conditions: [], width: width + right.step.width },
    ...{ left: sideFor(left, leftKeys), right: sideFor(right, rightKeys) },
  };
  // A side whose rows come out also without a partner must not be filtered by ON.
  const [step, conditions] = intoSides(plain, others, type === 'inner' || type === 'right', type === 'inner' || type === 'left');
  const times = [
    ...(left.isTable && !right.isTable ? [] : left.times),
    ...(right.isTable && !left.isTable ? [] : right.times.map((time) => moved(time, width))),
  ];
  return { step: { ...step, conditions }, fields, times, isTable: left.isTable && right.isTable };
}

/** As in a streaming query, a key of the last join that no plain column shows becomes the column ROWKEY. */
export function withNamedKeys(joined: Relation, dialect: Dialect): Relation {
  const step = joined.step as JoinStep;
  const isPlain = (key: Checked) => (key.kind === 'coerce' ? key.args[0] : key)?.kind === 'column';
  const keys = step.left.keys.flatMap((left, at): Checked | [] => {
    const right = moved(step.right.keys[at] as Checked, step.left.input.width);
    if (step.type !== 'outer' && (isPlain(left) || isPlain(right))) return [];
    return { kind: 'case', type: left.type, args: [{ kind: 'isNull', type: BOOLEAN, args: [left] }, right, left] };
  });
  if (keys.length === 0) return joined;
  const aliases = new Aliases(new FieldScope(dialect, joined.fields));
  const made = keys.map(
    ({ type }, at): Field => ({ name: aliases.after('ROWKEY'), type, source: undefined, index: step.width + at, role: 'column' }),
  );
  // Only times have no field.
  const kept = Array.from({ length: step.width }, (_, index) => columnAt(index, BIGINT));
  for (const { index, type } of joined.fields) kept[index] = columnAt(index, type);
  return { ...joined, step: projected(step, [...kept, ...keys]), fields: [...made, ...joined.fields] };
}
