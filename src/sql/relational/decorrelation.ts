/**
 * Rewrites correlated subqueries so that they do not read their sources again for each outer row. Inside such a subquery, the outer query's
 * columns are called parameters. Each part that uses no parameter is computed once, and put into a hash table keyed by the expressions that
 * must equal parameters. That table is the right side of a join that all runs of the subquery share, so each run touches only the rows of
 * its key.
 */

import { columnAt, shiftColumns } from '../binding/fields.ts';
import { SqlError } from '../errors.ts';
import type { Checked, CheckedCall } from '../expressions/checked.ts';
import { columnsOf } from '../expressions/walk.ts';
import { correlatedCallsIn, hasCorrelatedCall, hasParameter } from './correlation.ts';
import { extractJoinKeys, filterAbove, isRandom, pushIntoSides, sideOf, split } from './filters.ts';
import {
  addLimit,
  expressionsOf,
  indexesFrom,
  inputsOf,
  joinOf,
  rearrangeColumns,
  SINGLE,
  unionAllOf,
  withInputs,
} from './step-builders.ts';
import type { FilterStep, GroupStep, JoinStep, Plan, Step } from './steps.ts';

/** Returns the calls in these expressions that stand for correlated subqueries. */
type CorrelatedCallFinder = (expressions: readonly Checked[]) => CheckedCall[];

/** @throws SqlError */
export function decorrelatePlan(plan: Plan): Plan {
  if (plan.subqueries.every(({ parameters }) => parameters.length === 0)) return plan;
  const counts = new Map(plan.subqueries.map(({ name, parameters }) => [name, parameters.length]));
  const callsIn: CorrelatedCallFinder = (expressions) => correlatedCallsIn(expressions, (name) => counts.get(name) ?? 0);
  return {
    root: insertApplySteps(plan.root, callsIn),
    subqueries: plan.subqueries.map((each) => ({
      ...each,
      root: insertApplySteps(each.parameters.length > 0 ? decorrelate(each.root) : each.root, callsIn),
    })),
  };
}

const dependence = new WeakMap<Step, boolean>();

/** Whether the rows of a step in a correlated subquery depend on a parameter, that is, on a column of the outer query. */
function isDependent(step: Step): boolean {
  const result = dependence.get(step) ?? (expressionsOf(step).some(hasParameter) || inputsOf(step).some(isDependent));
  dependence.set(step, result);
  return result;
}

function decorrelate(step: Step): Step {
  if (step.kind === 'single') return step;
  if (!isDependent(step)) return toSharedJoin(joinOf(SINGLE, step));
  if (step.kind === 'filter') return decorrelateFilter(step);
  if (step.kind === 'join') return decorrelateJoin(step);
  const result = withInputs(step, inputsOf(step).map(decorrelate));
  if (result.kind === 'limit') return { ...result, input: pushLimitIntoLookup(result.input, result.offset + result.count) };
  return result.kind === 'group' ? pushGroupIntoLookup(result) : result;
}

function decorrelateFilter(step: FilterStep): Step {
  let { input, conditions } = step;
  // Pushes the conditions into the sides of a join. The exception is a join that has hash keys and does not depend on the outer query,
  // which is better computed once as a whole.
  if (input.kind === 'join' && (input.left.keys.length === 0 || isDependent(input))) {
    const { type } = input;
    [input, conditions] = pushIntoSides(input, conditions, type === 'inner' || type === 'left', type === 'inner' || type === 'right');
  }
  if (input.kind === 'single' || isDependent(input)) return filterAbove(decorrelate(input), conditions);
  const [perRun, others] = split(conditions, (each) => hasCorrelatedCall(each) || isRandom(each));
  const [withParameters, independent] = split(others, hasParameter);
  const lookup = toSharedJoin({ ...joinOf(SINGLE, filterAbove(input, independent)), conditions: withParameters });
  return filterAbove(lookup, perRun);
}

function decorrelateJoin(step: JoinStep): Step {
  const { type, left, right } = step;
  const [isLeftFixed, isRightFixed] = [left, right].map(({ input, keys }) => !isDependent(input) && !keys.some(hasParameter));
  if (isRightFixed && (type === 'inner' || type === 'left')) return toSharedJoin(withInputs(step, [decorrelate(left.input), right.input]));
  if (!isLeftFixed || type !== 'inner' || step.within) return withInputs(step, inputsOf(step).map(decorrelate));
  const swapped = decorrelateJoin({ ...step, left: right, right: left, conditions: [] });
  const places = [...indexesFrom(right.input.width, left.input.width), ...indexesFrom(0, right.input.width)];
  return filterAbove(rearrangeColumns(swapped, places), step.conditions);
}

/**
 * Marks the join's hash table as shared by all runs of the correlated subquery, and turns the join's equalities into hash keys. Columns of
 * the outer query count as columns of the left side.
 */
function toSharedJoin(step: JoinStep): JoinStep {
  const [join, conditions] = extractJoinKeys(step, step.conditions, (key, width) => {
    if (!hasParameter(key)) return sideOf(key, width);
    return !isRandom(key) && [...columnsOf(key)].every((place) => place < width) ? 'left' : undefined;
  });
  return { ...join, conditions, isShared: true };
}

/**
 * Returns the step if it is a plain hash lookup: a join that returns all rows of one key from a hash table that a subquery's runs share,
 * with no other condition.
 */
function asLookup(step: Step): JoinStep | undefined {
  const isPlain = step.kind === 'join' && step.isShared && step.type === 'inner' && step.conditions.length === 0;
  return isPlain && step.left.input.kind === 'single' ? step : undefined;
}

/** Pushes a LIMIT into the hash lookup, so that EXISTS keeps one row per key. */
function pushLimitIntoLookup(step: Step, rowsPerKey: number): Step {
  if (step.kind === 'project') return { ...step, input: pushLimitIntoLookup(step.input, rowsPerKey) };
  const lookup = asLookup(step);
  return lookup === undefined ? step : { ...lookup, rowsPerKey };
}

/** Moves a GROUP BY below the hash lookup. The aggregates are then computed once for all keys, and only their results stay in memory. */
function pushGroupIntoLookup(step: GroupStep): Step {
  const lookup = asLookup(step.input);
  if (lookup === undefined || step.sets || expressionsOf(step).some((each) => hasParameter(each) || hasCorrelatedCall(each))) return step;
  const { input, keys } = lookup.right;
  const groups: Step = { ...step, input, keys: [...keys, ...step.keys], width: keys.length + step.width };
  const right = { input: groups, keys: keys.map(({ type }, at) => columnAt(at, type)), time: undefined };
  const found = rearrangeColumns({ ...lookup, right, width: groups.width }, indexesFrom(keys.length, step.width));
  if (step.keys.length > 0 || step.window) return found;
  // Without GROUP BY, a key that has no rows still needs one result row, so the aggregates over an empty input are the fallback.
  return addLimit(unionAllOf([found, { ...step, input: addLimit(SINGLE, 0) }], step.width), 1);
}

/** Inserts an apply step, which runs correlated subqueries and caches their results, below each step that uses such a result. */
function insertApplySteps(given: Step, callsIn: CorrelatedCallFinder): Step {
  const step = withInputs(
    given,
    inputsOf(given).map((input) => insertApplySteps(input, callsIn)),
  );
  if (step.kind === 'join') return insertApplyStepsInJoin(step, callsIn);
  if (step.kind === 'lateral' && step.conditions?.some(hasCorrelatedCall))
    throw new SqlError('The ON of a lateral LEFT JOIN cannot have a correlated subquery. Put the condition inside LATERAL (SELECT …).');
  if (step.kind !== 'filter')
    return 'input' in step ? { ...step, input: addApply(step.input, callsIn(expressionsOf(step)), step.kind === 'over') } : step;
  // Applies the conditions one by one, so that each subquery runs only for the rows that passed the earlier conditions.
  const [late, early] = split(step.conditions, hasCorrelatedCall);
  return late.reduce((input, each) => filterAbove(addApply(input, callsIn([each])), [each]), filterAbove(step.input, early));
}

function insertApplyStepsInJoin(step: JoinStep, callsIn: CorrelatedCallFinder): Step {
  const { left, right } = step;
  const { width } = left.input;
  const sideOfCall = (call: CheckedCall) => (columnsOf(call).size === 0 ? 'left' : (sideOf(call, width) ?? 'both'));
  const calls = Object.groupBy(callsIn(step.conditions), sideOfCall);
  if (calls.both)
    throw new SqlError('In the ON of an outer join, a subquery can use the columns of only one side. Write LEFT JOIN LATERAL.');
  const later = (calls.right ?? []).map((call) => shiftColumns(call, -width) as CheckedCall);
  return withInputs(step, [
    addApply(left.input, [...callsIn(left.keys), ...(calls.left ?? [])]),
    addApply(right.input, [...callsIn(right.keys), ...later], later.length > 0),
  ]);
}

function addApply(input: Step, calls: readonly CheckedCall[], keepsResults = false): Step {
  return calls.length === 0 ? input : { kind: 'apply', input, calls, keepsResults, width: input.width };
}
