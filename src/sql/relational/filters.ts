/** Predicate pushdown: moves each condition as close to the sources as it can go without changing the result. */

import { idOf, shiftColumns } from '../binding/fields.ts';
import type { Checked, CheckedColumn } from '../expressions/checked.ts';
import { columnsOf, mapColumns } from '../expressions/walk.ts';
import { BOOLEAN } from '../types.ts';
import { hasCall, hasCorrelatedCall, hasParameter } from './correlation.ts';
import { reorderJoins } from './join-order.ts';
import type { JoinStep, Step } from './steps.ts';

export const RANDOM_FUNCTIONS = new Set(['RANDOM', 'UUID', 'GEN_RANDOM_UUID']);

/** Returns the parts that AND joins. */
export function conjunctsIn(condition: Checked): Checked[] {
  return condition.kind === 'and' ? condition.args.flatMap(conjunctsIn) : [condition];
}

/** Combines the conditions with AND. There must be at least one. */
export function allOf(conditions: readonly Checked[]): Checked {
  return conditions.length === 1 ? (conditions[0] as Checked) : { kind: 'and', type: BOOLEAN, args: conditions };
}

/** Whether the expression calls a random function, so that two evaluations may differ. The clock does not count: it is frozen for a run. */
export function isRandom(checked: Checked): boolean {
  return hasCall(checked, ({ name }) => RANDOM_FUNCTIONS.has(name));
}

/** Returns the side of a join that has all the columns of the expression. Undefined if it uses both sides or none, or is random. */
export function sideOf(checked: Checked, leftWidth: number): 'left' | 'right' | undefined {
  const places = [...columnsOf(checked)];
  if (places.length === 0 || isRandom(checked)) return undefined;
  return places.every((place) => place < leftWidth) ? 'left' : places.every((place) => place >= leftWidth) ? 'right' : undefined;
}

/** Returns the conditions that pass the test, and the others. */
export function split(conditions: readonly Checked[], test: (condition: Checked) => boolean): [Checked[], Checked[]] {
  const { taken = [], rest = [] } = Object.groupBy(conditions, (each) => (test(each) ? 'taken' : 'rest'));
  return [taken, rest];
}

/** Puts the conditions directly above the step. */
export function filterAbove(step: Step, conditions: readonly Checked[]): Step {
  if (conditions.length === 0) return step;
  if (step.kind === 'filter') return { ...step, conditions: [...step.conditions, ...conditions] };
  return { kind: 'filter', input: step, conditions, width: step.width };
}

/**
 * Whether a condition may be pushed down towards the sources. Three kinds may not. A random condition would change the result. One with a
 * correlated subquery should run for as few rows as possible. One that uses an outer query's column must stay above the steps that are
 * computed only once for all outer rows.
 */
function isMovable(condition: Checked): boolean {
  return !isRandom(condition) && !hasParameter(condition) && !hasCorrelatedCall(condition);
}

/** Returns a step that gives only the rows that meet all conditions, which it pushes down as far as possible. */
export function addFilter(step: Step, conditions: readonly Checked[]): Step {
  const [movable, fixed] = split(conditions, isMovable);
  const input = movable.length === 0 ? step : pushDown(step, movable);
  if (input.kind !== 'join' || input.type !== 'inner' || input.left.keys.length > 0) return filterAbove(input, fixed);
  // This inner join has no hash keys yet, so make keys even from the conditions that could not be pushed down. That is better than testing
  // every pair of rows.
  return filterAbove(...extractJoinKeys(input, fixed));
}

function pushDown(step: Step, conditions: readonly Checked[]): Step {
  switch (step.kind) {
    case 'scan':
      return { ...step, conditions: [...step.conditions, ...conditions] };
    case 'project': {
      const [taken, rest] = split(conditions, (each) => [...columnsOf(each)].every((place) => step.items[place]?.kind === 'column'));
      const below = taken.map((each) =>
        mapColumns(each, (column) => ({ ...column, index: (step.items[column.index] as CheckedColumn).index })),
      );
      return filterAbove({ ...step, input: addFilter(step.input, below) }, rest);
    }
    case 'filter': {
      const input = pushDown(step.input, conditions);
      // Keeps the existing conditions first, because they may guard the new ones, for example against a division by zero.
      return input.kind === 'filter' ? { ...input, conditions: [...step.conditions, ...input.conditions] } : { ...step, input };
    }
    case 'lateral': {
      const [taken, rest] = split(conditions, (each) => sideOf(each, step.input.width) === 'left');
      return filterAbove({ ...step, input: addFilter(step.input, taken) }, rest);
    }
    case 'set':
      return { ...step, inputs: step.inputs.map((input) => pushDown(input, conditions)) };
    case 'distinct':
      return step.input.kind === 'set' ? { ...step, input: pushDown(step.input, conditions) } : filterAbove(step, conditions);
    case 'join':
      return pushIntoJoin(step, conditions);
    default:
      return filterAbove(step, conditions);
  }
}

function pushIntoJoin(step: JoinStep, conditions: readonly Checked[]): Step {
  // In an outer join, only the side whose rows are all kept may be filtered early. On the other side, a condition would miss the nulls that
  // the join adds.
  if (step.type !== 'inner') return filterAbove(...pushIntoSides(step, conditions, step.type === 'left', step.type === 'right'));
  const ordered = step.isCross ? reorderJoins(step, conditions.flatMap(equalitiesIn)) : undefined;
  if (ordered !== undefined) return pushDown(ordered, conditions);
  const [join, rest] = extractJoinKeys(...pushIntoSides(step, conditions, true, true));
  return rest.length === 0 ? join : { ...join, isCross: false, conditions: [...join.conditions, ...rest] };
}

/** Returns the pairs of expressions that are equal if the condition holds. For an OR, those are the pairs that all its branches share. */
function equalitiesIn(condition: Checked): (readonly Checked[])[] {
  if (condition.kind === '=') return [condition.args];
  if (condition.kind === 'and') return condition.args.flatMap(equalitiesIn);
  if (condition.kind !== 'or') return [];
  const idOfPair = (pair: readonly Checked[]) => pair.map(idOf).sort().join();
  return condition.args.map(equalitiesIn).reduce((common, pairs) => {
    const ids = new Set(pairs.map(idOfPair));
    return common.filter((pair) => ids.has(idOfPair(pair)));
  });
}

/** Turns the equalities between the two sides into hash keys. Returns the new join, and the conditions that must still be tested. */
export function extractJoinKeys(join: JoinStep, conditions: readonly Checked[], sideOfKey = sideOf): [JoinStep, Checked[]] {
  const { width } = join.left.input;
  const pairsIn = (condition: Checked) =>
    equalitiesIn(condition).flatMap((pair) => {
      const [left, right] = ['left', 'right'].map((side) => pair.find((key) => sideOfKey(key, width) === side));
      return left && right ? { left, right: shiftColumns(right, -width) } : [];
    });
  const [taken, rest] = split(conditions, (each) => each.kind === '=' && pairsIn(each).length > 0);
  const pairs = [...taken, ...rest].flatMap(pairsIn);
  const keyed = (side: 'left' | 'right') => ({ ...join[side], keys: [...join[side].keys, ...pairs.map((pair) => pair[side])] });
  return [pairs.length === 0 ? join : { ...join, isCross: false, left: keyed('left'), right: keyed('right') }, rest];
}

/**
 * Pushes each condition that uses only one side into that side, if `toLeft` or `toRight` allows it. Returns the new join and the remaining
 * conditions.
 */
export function pushIntoSides(join: JoinStep, conditions: readonly Checked[], toLeft: boolean, toRight: boolean): [JoinStep, Checked[]] {
  const { width } = join.left.input;
  const targetOf = (condition: Checked) => {
    const side = sideOf(condition, width);
    return side !== undefined && (side === 'left' ? toLeft : toRight) ? side : 'rest';
  };
  const { left = [], right = [], rest = [] } = Object.groupBy(conditions, targetOf);
  const own = right.map((condition) => shiftColumns(condition, -width));
  const first = addFilter(join.left.input, left);
  const second = addFilter(join.right.input, own);
  return [{ ...join, left: { ...join.left, input: first }, right: { ...join.right, input: second } }, rest];
}
