/** The steps of a view that need no state. Each makes rows from one row, and passes them on with that row's weight. */

import { compileExplosion, compileRow } from '../../execution/evaluation.ts';
import type { Runtime } from '../../expressions/checked.ts';
import { compileCondition } from '../../expressions/compile.ts';
import { compileLateral } from '../../pull/run/lateral.ts';
import { compileWindows } from '../../pull/run/windows.ts';
import { allOf } from '../../relational/filters.ts';
import type { Row } from '../../types.ts';
import type { StatelessStep } from '../plan/steps.ts';
import type { Change } from './changes.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';

export function createStatelessOperator(step: StatelessStep, context: OperatorContext): ViewOperator<Change> {
  const rowsOf = compileStep(step, context.runtime);
  return {
    process({ row, weight }) {
      context.beginRow(weight);
      for (const made of rowsOf(row)) if (made !== undefined) context.emit(made, weight);
    },
  };
}

/** Returns the function that makes a step's rows from one row. Undefined stands for a row that is left out. */
export function compileStep(step: StatelessStep, runtime: Runtime): (row: Row) => Iterable<Row | undefined> {
  switch (step.kind) {
    case 'filter': {
      const passes = compileCondition(allOf(step.conditions), runtime);
      return (row) => [passes(row) ? row : undefined];
    }
    case 'project': {
      const project = compileRow(step.items, runtime);
      return (row) => [project(row)];
    }
    case 'expand': {
      const projections = step.rows.map((items) => compileRow(items, runtime));
      return (row) => projections.map((project) => project(row));
    }
    case 'explode':
      return compileExplosion(step.calls, runtime);
    case 'lateral':
      return compileLateral(step, runtime);
    case 'windows':
      return compileWindows(step, runtime);
  }
}
