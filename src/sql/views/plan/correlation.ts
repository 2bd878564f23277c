/**
 * Separates a correlated subquery into a query that uses no column of the outer query, and the conditions that relate the two. The subquery
 * can then be maintained once, and joined with the outer query's rows.
 */

import { columnAt, shiftColumns } from '../../binding/fields.ts';
import type { Checked } from '../../expressions/checked.ts';
import { literalOf } from '../../expressions/literals.ts';
import { columnsOf, mapColumns } from '../../expressions/walk.ts';
import { hasParameter } from '../../relational/correlation.ts';
import { filterAbove, split } from '../../relational/filters.ts';
import { addProjection, expressionsOf, inputsOf, withInputs } from '../../relational/step-builders.ts';
import type { GroupStep, JoinStep, LimitStep, OverCall, ProjectStep, Step } from '../../relational/steps.ts';
import { BIGINT, BOOLEAN, NULL, STRING } from '../../types.ts';
import { columnsFrom, refuse } from './builders.ts';

/** A subquery without its correlation. For one outer row, the subquery has those rows of `step` that meet `conditions`. */
export interface Uncorrelated {
  /** Its row begins with the columns of the original step, and may have more that the conditions need. */
  readonly step: Step;
  /** Expressions over the row of `step`, and the parameters that stand for the outer query's columns. */
  readonly conditions: readonly Checked[];
}

/** A condition of the form `inner = outer`, in which `inner` has no parameter and `outer` has no column. */
interface Equality {
  readonly inner: Checked;
  readonly outer: Checked;
}

const WHOLE_PARTITION: OverCall['frame'] = { from: { kind: 'unbounded' }, to: { kind: 'unbounded' }, exclusion: undefined };

export function isCorrelated(step: Step): boolean {
  return expressionsOf(step).some(hasParameter) || inputsOf(step).some(isCorrelated);
}

/** @throws SqlError */
export function pullUpCorrelation(step: Step): Uncorrelated {
  if (!isCorrelated(step)) return { step, conditions: [] };
  if (step.kind === 'filter') {
    const input = pullUpCorrelation(step.input);
    const [correlated, own] = split(step.conditions, hasParameter);
    return { step: filterAbove(input.step, own), conditions: [...input.conditions, ...correlated] };
  }
  if (expressionsOf(step).some(hasParameter)) refuseCorrelation();
  switch (step.kind) {
    case 'project':
      return pullThroughProjection(step);
    case 'join':
      return pullThroughJoin(step);
    case 'group':
      // An aggregate without GROUP BY has a row for each outer row, also without matches, which a join would not give.
      return step.keys.length === 0 ? refuseCorrelation() : pullThroughGroups(step);
    case 'limit':
      return pullThroughLimit(step);
    case 'sort':
      return pullUpCorrelation(step.input);
    case 'distinct': {
      const { step: input, conditions } = pullUpCorrelation(step.input);
      const keys = [...step.keys, ...equalitiesOf(conditions).map(({ inner }) => inner)];
      return { step: { ...step, input, keys, width: input.width }, conditions };
    }
    default:
      return refuseCorrelation();
  }
}

function pullThroughProjection({ input, items }: ProjectStep): Uncorrelated {
  const { step, conditions } = pullUpCorrelation(input);
  const used = [...new Set(conditions.flatMap((condition) => [...columnsOf(condition)]))];
  const moved = conditions.map((each) => mapColumns(each, ({ index, type }) => columnAt(items.length + used.indexOf(index), type)));
  return { step: addProjection(step, [...items, ...used.map((index) => columnAt(index, NULL))]), conditions: moved };
}

function pullThroughJoin(step: JoinStep): Uncorrelated {
  const left = pullUpCorrelation(step.left.input);
  const right = pullUpCorrelation(step.right.input);
  // A condition cannot move above an outer join that fills its side with nulls, because it would drop those rows.
  const canMove = step.type === 'inner' || (step.type === 'left' && right.conditions.length === 0);
  if (!canMove || left.step.width + right.step.width !== step.width) refuseCorrelation();
  const conditions = [...left.conditions, ...right.conditions.map((condition) => shiftColumns(condition, left.step.width))];
  return { step: withInputs(step, [left.step, right.step]), conditions };
}

/** Adds the correlated expressions to the keys, so that each outer row meets the groups of its own rows. */
export function pullThroughGroups(step: GroupStep): Uncorrelated {
  if (step.sets !== undefined || expressionsOf(step).some(hasParameter)) refuseCorrelation();
  const { step: input, conditions } = pullUpCorrelation(step.input);
  const equalities = equalitiesOf(conditions);
  const added = equalities.map(({ inner }) => inner);
  const groups: Step = { ...step, input, keys: [...step.keys, ...added], width: step.width + added.length };
  const keyCount = step.keys.length;
  const results = columnsFrom(keyCount + added.length, step.width - keyCount);
  const reordered = addProjection(groups, [...columnsFrom(0, keyCount), ...results, ...columnsFrom(keyCount, added.length)]);
  const onKeys = equalities.map(({ inner, outer }, at): Checked => {
    return { kind: '=', type: BOOLEAN, args: [columnAt(step.width + at, inner.type), outer] };
  });
  return { step: reordered, conditions: [...onKeys, ...conditions.filter(isOnlyOfOuterRow)] };
}

/** Turns ORDER BY with LIMIT into the first rows for each value of the correlated expressions. */
function pullThroughLimit({ input: sort, offset, count }: LimitStep): Uncorrelated {
  if (sort.kind !== 'sort' || count === Number.POSITIVE_INFINITY) refuse('LIMIT without ORDER BY in a subquery', 'Add ORDER BY.');
  const { step: input, conditions } = pullUpCorrelation(sort.input);
  const keys = equalitiesOf(conditions).map(({ inner }) => inner);
  const call: OverCall = { function: { kind: 'ROW_NUMBER' }, frame: WHOLE_PARTITION, keys, orderBy: sort.orderBy };
  const rankIs = (kind: '>' | '<=', rank: number): Checked => {
    return { kind, type: BOOLEAN, args: [columnAt(input.width, BIGINT), literalOf(rank, BIGINT)] };
  };
  const ranked: Step = { kind: 'over', input, calls: [call], width: input.width + 1 };
  return { step: filterAbove(ranked, [rankIs('<=', offset + count), ...(offset > 0 ? [rankIs('>', offset)] : [])]), conditions };
}

function isOnlyOfOuterRow(condition: Checked): boolean {
  return columnsOf(condition).size === 0;
}

function equalitiesOf(conditions: readonly Checked[]): Equality[] {
  return conditions
    .filter((condition) => !isOnlyOfOuterRow(condition))
    .map((condition) => {
      const operands = condition.kind === '=' ? condition.args : [];
      const inner = operands.find((operand) => !hasParameter(operand));
      const outer = operands.find(isOnlyOfOuterRow);
      if (inner === undefined || outer === undefined)
        refuse('a subquery that groups or limits rows which it chooses by more than = with the outer query', 'Write a JOIN with GROUP BY.');
      // A join matches strings by their text, so they must also be grouped by their text, even if they hold times.
      return { inner: inner.kind === 'column' && inner.type.kind === 'STRING' ? columnAt(inner.index, STRING) : inner, outer };
    });
}

function refuseCorrelation(): never {
  return refuse("this use of the outer query's columns in a subquery", "Use them only in the subquery's WHERE, or write a JOIN.");
}
