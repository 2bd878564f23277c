/** Runs a plan. Each step pulls batches from its inputs, so nothing is read before it is asked for. */

import { throwIfAborted } from '../../../base/abort.ts';
import { compileExplosion, compileRow } from '../../execution/evaluation.ts';
import { expressionsOf } from '../../relational/step-builders.ts';
import type { ApplyStep, LimitStep, Plan, Step, UnaryStep } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { type Batches, CLOCK_COST, costOf, drive, type Execution, forEachRow, type Operator, type Work } from './execution.ts';
import { Grouping } from './groups.ts';
import { HashJoin } from './joins.ts';
import { createLateralOperator } from './lateral.ts';
import { OverOperator } from './over.ts';
import { scan } from './scans.ts';
import { createDistinctOperator, runSetOperation } from './sets.ts';
import { sizeOf } from './sizes.ts';
import { Sort } from './sort.ts';
import { Subqueries } from './subqueries.ts';
import { compileWindows, SessionWindows } from './windows.ts';

/** The size at which a result batch is split, because the consumer may serialize a whole batch into one string. */
const MAX_BATCH_BYTES = 1024 * 1024;
/** The depth of steps after which the call stack is reset. Each step calls its input, and thousands of steps would overflow the stack. */
const STEPS_PER_STACK = 100;

export async function* runPlan(plan: Plan, run: Execution): Batches {
  throwIfAborted(run.signal);
  const subqueries: Subqueries = new Subqueries(run, (step) => runStep(step, run, subqueries));
  if (plan.subqueries.length > 0) await subqueries.prepare(plan.subqueries);
  for await (const rows of runStep(plan.root, run, subqueries)) {
    for (let at = 0; at < rows.length;) {
      const start = at;
      for (let bytes = 0; at < rows.length && bytes < MAX_BATCH_BYTES; at++) bytes += sizeOf(rows[at]);
      throwIfAborted(run.signal);
      yield at - start === rows.length ? rows : rows.slice(start, at);
    }
  }
  // Checks once more, so that a query whose source ended early because of an abort does not look complete.
  run.throwIfStopped();
}

function runStep(step: Step, run: Execution, subqueries: Subqueries, depth = 0): Batches {
  if (depth === STEPS_PER_STACK) return withFreshStack(() => runStep(step, run, subqueries));
  const inputOf = (input: Step) => runStep(input, run, subqueries, depth + 1);
  switch (step.kind) {
    case 'single':
      return run.batchesOf([[]].values(), 1);
    case 'scan':
      return scan(step, run);
    case 'join':
      if (step.isShared) return subqueries.sharedJoin(step).probe(inputOf(step.left.input));
      return new HashJoin(step, run).rows(inputOf(step.left.input), inputOf(step.right.input));
    case 'set':
      return runSetOperation(step, inputOf, run);
    case 'apply':
      return subqueries.apply(inputOf(step.input), step);
    case 'limit':
      return limit(inputOf(step.input), step);
    default:
      return drive(inputOf(step.input), createOperator(step, run), run);
  }
}

/** Requests each batch from a new microtask, which starts with an empty call stack. */
async function* withFreshStack(open: () => Batches): Batches {
  await Promise.resolve();
  for await (const rows of open()) {
    yield rows;
    await Promise.resolve();
  }
}

function createOperator(step: Exclude<UnaryStep, LimitStep | ApplyStep>, run: Execution): Operator {
  const cost = costOf(expressionsOf(step));
  switch (step.kind) {
    case 'filter': {
      const test = run.testOf(step.conditions);
      return forEachRow(cost, (row) => (test(row) ? row : undefined));
    }
    case 'project':
      return forEachRow(cost, compileRow(step.items, run.runtime));
    case 'distinct':
      return createDistinctOperator(step, run);
    case 'values':
      return {
        cost,
        *take() {
          for (const items of step.rows) yield compileRow(items, run.runtime)([]);
        },
      };
    case 'lateral':
      return createLateralOperator(step, run);
    case 'explode':
      return forEachMadeRow(step, compileExplosion(step.calls, run.runtime), run);
    case 'windows':
      return forEachMadeRow(step, compileWindows(step, run.runtime), run);
    case 'sessions':
      return new SessionWindows(step, run);
    case 'group':
      return new Grouping(step, run);
    case 'over':
      return new OverOperator(step, run);
    case 'sort':
      return new Sort(step, run);
  }
}

/** Returns the operator of a step that makes any number of rows from each row. */
function forEachMadeRow(step: Step, rowsOf: (row: Row) => Iterable<Row>, run: Execution): Operator {
  const cost = costOf(expressionsOf(step));
  function* take(rows: readonly Row[]): Work {
    for (const row of rows) {
      run.spend(cost);
      yield* rowsOf(row);
      yield;
    }
  }
  return { cost: Math.min(step.width, CLOCK_COST), take };
}

async function* limit(input: Batches, { offset, count }: LimitStep): Batches {
  if (count === 0) return;
  let seen = 0;
  let last: Row[] = [];
  for await (const rows of input) {
    const kept = rows.slice(Math.max(0, offset - seen), offset + count - seen);
    seen += rows.length;
    if (seen >= offset + count) {
      last = kept;
      break;
    }
    if (kept.length > 0) yield kept;
  }
  // Yields the last batch after the loop has closed the input, so that a slow reader does not keep the input open.
  if (last.length > 0) yield last;
}
