/** Finds the columns that a plan reads, so that no others are decoded, computed or held. */
import type { Checked } from '../expressions/checked.ts';
import { literalOf } from '../expressions/literals.ts';
import { columnsOf } from '../expressions/walk.ts';
import { expressionsOf } from './step-builders.ts';
import type { JoinSide, Plan, Step, Subquery } from './steps.ts';

/** Removes unused columns from a plan. `needed` has the indexes of the root's columns that the caller reads. */
export function prunePlan(root: Step, needed: readonly number[], subqueries: Iterable<Subquery>): Plan {
  return {
    root: pruneStep(root, needed),
    subqueries: Array.from(subqueries, (each) => ({ ...each, root: pruneStep(each.root, columnIndexesIn(each.values)) })),
  };
}

function pruneStep(step: Step, needed: readonly number[]): Step {
  switch (step.kind) {
    case 'single':
      return step;
    case 'scan':
      return { ...step, needed: columnIndexesIn(step.conditions, needed).sort((a, b) => a - b) };
    case 'project': {
      const kept = new Set(needed);
      const items = step.items.map((item, at) => (kept.has(at) ? item : literalOf(null, item.type)));
      return { ...step, items, input: pruneStep(step.input, columnIndexesIn(items)) };
    }
    case 'set':
      return { ...step, inputs: step.inputs.map((input) => pruneStep(input, columnIndexesIn(step.keys, needed))) };
    case 'join': {
      const places = columnIndexesIn(step.conditions, needed);
      const sideOf = (side: JoinSide, first: number): JoinSide => {
        const own = places.map((place) => place - first).filter((place) => place >= 0 && place < side.input.width);
        return { ...side, input: pruneStep(side.input, columnIndexesIn(side.time ? [...side.keys, side.time] : side.keys, own)) };
      };
      return { ...step, left: sideOf(step.left, 0), right: sideOf(step.right, step.left.input.width) };
    }
    default: {
      const places = columnIndexesIn(expressionsOf(step), step.kind === 'group' ? [] : needed).filter((place) => place < step.input.width);
      return { ...step, input: pruneStep(step.input, places) };
    }
  }
}

function columnIndexesIn(expressions: readonly Checked[], others: readonly number[] = []): number[] {
  const places = new Set(others);
  for (const expression of expressions) for (const place of columnsOf(expression)) places.add(place);
  return [...places];
}
