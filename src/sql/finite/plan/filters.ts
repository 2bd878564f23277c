/** Puts each condition as near to the sources as it can go without a change to the result. */
import type { Checked } from '../../expressions/checked.ts';
import { columnsOf, mapColumns } from '../../expressions/walk.ts';
import { moved } from '../../plan/fields.ts';
import { BOOLEAN } from '../../types.ts';
import type { JoinStep, Step } from './steps.ts';

/** Returns the parts that AND joins. */
export function conjunctsIn(condition: Checked): Checked[] {
  return condition.kind === 'and' ? condition.args.flatMap(conjunctsIn) : [condition];
}

/** There is at least one condition. */
export function allOf(conditions: readonly Checked[]): Checked {
  return conditions.length === 1 ? (conditions[0] as Checked) : { kind: 'and', type: BOOLEAN, args: conditions };
}

/** Whether it matters how often the expression is computed. The time is the same throughout a run. */
export function isRandom(checked: Checked): boolean {
  if (checked.kind === 'column' || checked.kind === 'literal') return false;
  return (checked.kind === 'call' && (checked.name === 'RANDOM' || checked.name === 'UUID')) || checked.args.some(isRandom);
}

/** Returns the side of a join whose row alone decides the expression, if there is one. */
export function sideOf(checked: Checked, leftWidth: number): 'left' | 'right' | undefined {
  const places = [...columnsOf(checked)];
  if (places.length === 0 || isRandom(checked)) return undefined;
  return places.every((place) => place < leftWidth) ? 'left' : places.every((place) => place >= leftWidth) ? 'right' : undefined;
}

/** Returns a step that gives only the rows that meet all conditions. */
export function filtered(step: Step, conditions: readonly Checked[]): Step {
  if (conditions.length === 0) return step;
  const [input, rest] = absorbed(step, conditions);
  return rest.length === 0 ? input : { kind: 'filter', input, conditions: rest, width: step.width };
}

/** Returns the step with the conditions that it can take, and the others. */
function absorbed(step: Step, conditions: readonly Checked[]): [Step, readonly Checked[]] {
  const split = (test: (condition: Checked) => boolean) => {
    const { taken = [], rest = [] } = Object.groupBy(conditions, (each) => (!isRandom(each) && test(each) ? 'taken' : 'rest'));
    return { taken, rest };
  };
  if (step.kind === 'scan') {
    const { taken, rest } = split(() => true);
    return [{ ...step, conditions: [...step.conditions, ...taken] }, rest];
  }
  if (step.kind === 'project') {
    const { taken, rest } = split((each) => [...columnsOf(each)].every((place) => step.items[place]?.kind === 'column'));
    const below = taken.map((each) => mapColumns(each, ({ index }) => step.items[index] as Checked));
    return [{ ...step, input: filtered(step.input, below) }, rest];
  }
  if (step.kind === 'filter') {
    const [input, rest] = absorbed(step.input, conditions);
    return [{ ...step, input, conditions: [...step.conditions, ...rest] }, []];
  }
  if (step.kind !== 'join') return [step, conditions];
  // Below an outer join, a condition would miss the nulls that the join adds.
  return intoSides(step, conditions, step.type === 'inner' || step.type === 'left', step.type === 'inner' || step.type === 'right');
}

/** Gives each of the chosen sides the conditions that are about it alone. Returns the join and the other conditions. */
export function intoSides(join: JoinStep, conditions: readonly Checked[], toLeft: boolean, toRight: boolean): [JoinStep, Checked[]] {
  const { width } = join.left.input;
  const targetOf = (condition: Checked) => {
    const side = sideOf(condition, width);
    return side !== undefined && (side === 'left' ? toLeft : toRight) ? side : 'rest';
  };
  const { left = [], right = [], rest = [] } = Object.groupBy(conditions, targetOf);
  const own = right.map((condition) => moved(condition, -width));
  const [first, second] = [filtered(join.left.input, left), filtered(join.right.input, own)];
  return [{ ...join, left: { ...join.left, input: first }, right: { ...join.right, input: second } }, rest];
}
