/** DISTINCT, DISTINCT ON, UNION, INTERSECT and EXCEPT. In all of them, null equals null. */

import { compileRow } from '../../execution/evaluation.ts';
import type { Identity } from '../../expressions/compare.ts';
import { expressionsOf } from '../../relational/step-builders.ts';
import type { DistinctStep, SetStep, Step } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { type Batches, consume, costOf, drive, type Execution, forEachRow, type Operator } from './execution.ts';
import { ENTRY_BYTES, sizeOf } from './sizes.ts';
import { compileRowOrder } from './sort.ts';

const DISTINCT_ADVICE = 'DISTINCT holds each different row. Select fewer columns, or add WHERE or LIMIT.';
const UNION_ADVICE = 'UNION holds each different row. Write UNION ALL, select fewer columns, or add WHERE.';
const ON_ADVICE = 'DISTINCT ON holds one row for each key. Select fewer columns, or add WHERE.';
const SET_ADVICE = 'INTERSECT and EXCEPT hold each different row. Select fewer columns, or add WHERE.';

/** Adds a value's key to the set, and counts its bytes against the query's memory limit. Returns false if the set already has it. */
export function addIfNew(seen: Set<Identity>, identity: Identity, advice: string, run: Execution): boolean {
  if (seen.has(identity)) return false;
  run.hold(ENTRY_BYTES + sizeOf(identity), advice);
  seen.add(identity);
  return true;
}

export function createDistinctOperator(step: DistinctStep, run: Execution): Operator {
  const cost = costOf(expressionsOf(step));
  const keysOf = compileRow(step.keys, run.runtime);
  const identity = tupleIdentityOf(step.keys.map(({ type }) => type));
  if (step.orderBy.length === 0) {
    const seen = new Set<Identity>();
    const advice = step.input.kind === 'set' ? UNION_ADVICE : DISTINCT_ADVICE;
    return forEachRow(cost, (row) => (addIfNew(seen, identity(keysOf(row)), advice, run) ? row : undefined));
  }
  const firsts = new Map<Identity, Row>();
  const compare = compileRowOrder(step.orderBy);
  const keep = (row: Row): undefined => {
    const key = identity(keysOf(row));
    const first = firsts.get(key);
    if (first !== undefined && compare(first, row) <= 0) return;
    run.hold(sizeOf(row) + (first === undefined ? ENTRY_BYTES + sizeOf(key) : -sizeOf(first)), ON_ADVICE);
    firsts.set(key, row);
  };
  return {
    ...forEachRow(cost, keep),
    *finish() {
      yield* firsts.values();
    },
  };
}

export async function* runSetOperation(step: SetStep, rowsOf: (input: Step) => Batches, run: Execution): Batches {
  if (step.operator === 'UNION') for (const input of step.inputs) yield* rowsOf(input);
  else yield* step.inputs.map(rowsOf).reduce((left, right) => intersectOrExcept(step, left, right, run));
}

async function* intersectOrExcept({ operator, isAll, keys }: SetStep, left: Batches, right: Batches, run: Execution): Batches {
  const identity = tupleIdentityOf(keys.map(({ type }) => type));
  /** For each distinct right row, how many more left rows it can still match. */
  const counts = new Map<Identity, number>();
  const add = (key: Identity) => {
    const count = counts.get(key);
    if (count === undefined) run.hold(ENTRY_BYTES + sizeOf(key), SET_ADVICE);
    counts.set(key, isAll ? (count ?? 0) + 1 : 1);
  };
  await consume(right, costOf(keys), (row) => add(identity(row)), run);
  const test = (row: Row) => {
    const key = identity(row);
    const count = counts.get(key) ?? 0;
    // EXCEPT without ALL adds each left row to the right side's set, so that its later duplicates are dropped.
    if (operator === 'EXCEPT' && !isAll) add(key);
    else if (count > 0) counts.set(key, count - 1);
    return (operator === 'EXCEPT' ? count === 0 : count > 0) ? row : undefined;
  };
  yield* drive(left, forEachRow(costOf(keys), test), run);
}
