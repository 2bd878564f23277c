/** Table functions in FROM, and LATERAL subqueries. */

import { compileExplosion, compileRow } from '../../execution/evaluation.ts';
import type { Checked, Runtime } from '../../expressions/checked.ts';
import { compileCondition, compileItem } from '../../expressions/compile.ts';
import { allOf } from '../../relational/filters.ts';
import type { LateralStep } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { CLOCK_COST, costOf, type Execution, type Operator, type Work } from './execution.ts';

type LateralJoin = Pick<LateralStep, 'calls' | 'items' | 'conditions' | 'width'>;

export function createLateralOperator(step: LateralStep, run: Execution): Operator {
  const join = compileLateral(step, run.runtime);
  function* take(rows: readonly Row[]): Work {
    for (const row of rows) {
      run.spend(CLOCK_COST);
      yield* join(row);
    }
  }
  return { cost: costOf(step.conditions ?? []) + step.width / 8, take };
}

/** Returns a function that joins a row with its partners. It yields undefined for each piece of work that gives no row. */
export function compileLateral(step: LateralJoin, runtime: Runtime): (row: Row) => Work {
  const { conditions, width } = step;
  const partnersOf = compilePartners(step, runtime);
  const test = conditions?.length ? compileCondition(allOf(conditions), runtime) : () => true;
  return function* (row) {
    let needsNulls = conditions !== undefined;
    for (const partner of partnersOf(row)) {
      const pair = row.concat(partner);
      const isMatch = test(pair);
      if (isMatch) needsNulls = false;
      yield isMatch ? pair : undefined;
    }
    yield needsNulls ? row.concat(new Array(width - row.length).fill(null)) : undefined;
  };
}

function compilePartners({ calls, items }: LateralJoin, runtime: Runtime): (row: Row) => Iterable<Row> {
  if (items === undefined) return compileItem(calls[0] as Checked, runtime) as (row: Row) => Row[];
  const explode = compileExplosion(calls, runtime);
  const columnsOf = compileRow(items, runtime);
  return function* (row) {
    let number = 0;
    for (const exploded of explode(row)) yield columnsOf([...exploded.slice(row.length), ++number]);
  };
}
