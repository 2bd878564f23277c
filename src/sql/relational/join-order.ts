/** Chooses the order of the sources that commas and CROSS JOIN list. */
import type { Checked } from '../expressions/checked.ts';
import { columnsOf } from '../expressions/walk.ts';
import { crossJoinOf, indexesFrom, inputsOf, joinOf, rearrangeColumns } from './step-builders.ts';
import type { Step } from './steps.ts';

/** One source of a cross join, whose position in the join order the planner chooses. */
interface JoinInput {
  readonly step: Step;
  /** The indexes of this input's columns in the row of the cross product. */
  readonly places: readonly number[];
  /** The estimated number of rows. */
  readonly rows: number;
}

/** An edge of the join graph: an equality condition, given as the join inputs that its left and its right expression use. */
interface JoinEdge {
  readonly from: readonly JoinInput[];
  readonly to: readonly JoinInput[];
}

/**
 * Reorders the inputs of a cross product. The largest source comes first, because a join keeps only its right side in memory. Next comes
 * the largest source that an equality connects to the earlier ones, since a large table tends to have few rows for each key. The result has
 * the same rows and column order, and the caller must still apply the conditions. Returns undefined if no equality connects two sources.
 */
export function reorderJoins(product: Step, equalities: readonly (readonly Checked[])[]): Step | undefined {
  const inputs = flattenCrossJoin(product, 0);
  const chains = findChains(inputs, findEdges(inputs, equalities));
  if (chains.length === inputs.length) return undefined;
  const joinedChains = chains.map((chain) => chain.map(({ step }) => step).reduce((left, right) => joinOf(left, right)));
  // Puts the columns back into the order that they have in the cross product.
  const oldIndexes = chains.flat().flatMap((input) => input.places);
  const newIndexes: number[] = new Array(product.width);
  for (const [newIndex, oldIndex] of oldIndexes.entries()) newIndexes[oldIndex] = newIndex;
  return rearrangeColumns(joinedChains.reduce(crossJoinOf), newIndexes);
}

/** Returns two edges, one in each direction, for each equality that involves more than one input. */
function findEdges(inputs: readonly JoinInput[], equalities: readonly (readonly Checked[])[]): JoinEdge[] {
  const inputByColumn = inputs.flatMap((input) => input.places.map(() => input));
  const inputsUsedBy = (side: Checked) => Array.from(columnsOf(side), (index) => inputByColumn[index] as JoinInput);
  return equalities
    .map((pair) => pair.map(inputsUsedBy))
    .filter((pair) => pair.every((side) => side.length > 0) && new Set(pair.flat()).size > 1)
    .flatMap(([one = [], other = []]) => [
      { from: one, to: other },
      { from: other, to: one },
    ]);
}

/**
 * Divides the inputs into chains that can each be joined by hash. A chain starts with the largest remaining input, and each further input
 * has an equality with the inputs before it.
 */
function findChains(inputs: readonly JoinInput[], edges: readonly JoinEdge[]): JoinInput[][] {
  const remaining = new Set(inputs.toSorted((a, b) => b.rows - a.rows));
  const chains: JoinInput[][] = [];
  for (const first of remaining) {
    const chain = new Set<JoinInput>();
    for (let next: JoinInput | undefined = first; next !== undefined;) {
      chain.add(next);
      remaining.delete(next);
      const usable = edges.filter(({ from, to }) => from.every((each) => chain.has(each)) && to.every((each) => each === to[0]));
      const reachable = new Set(usable.map(({ to }) => to[0]));
      next = [...remaining].find((input) => reachable.has(input));
    }
    chains.push([...chain]);
  }
  return chains;
}

function flattenCrossJoin(step: Step, first: number): JoinInput[] {
  if (step.kind !== 'join' || !step.isCross) return [{ step, places: indexesFrom(first, step.width), rows: estimateRows(step) }];
  return [...flattenCrossJoin(step.left.input, first), ...flattenCrossJoin(step.right.input, first + step.left.input.width)];
}

/** Estimates how many rows a step returns. Conditions are ignored, so a large source is never mistaken for one that fits in memory. */
function estimateRows(step: Step): number {
  if (step.kind === 'scan') return step.records ?? 1;
  const rows = Math.max(1, ...inputsOf(step).map(estimateRows));
  if (step.kind === 'limit') return Math.min(rows, step.count);
  // A grouping counts as small, because its groups are in memory anyway.
  return step.kind === 'group' ? 1 : rows;
}
