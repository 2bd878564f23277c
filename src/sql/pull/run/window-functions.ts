/** Computes each function with OVER for the rows of one partition. */
import { compileItem } from '../../expressions/compile.ts';
import type { OverCall, OverFunction, Ranking } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import type { Execution, Work } from './execution.ts';
import { FrameAggregate } from './frame-aggregates.ts';
import { ADVICE, compileFrame, type OverPartition, peersOf, type RowRange } from './frames.ts';
import { sizeOf } from './sizes.ts';

/** Computes a function with OVER for the row at index `at` of a sorted partition. */
type WindowFunction = (partition: OverPartition, at: number) => Value;

const RANKINGS: Readonly<Record<Ranking, WindowFunction>> = {
  ROW_NUMBER: (_, at) => at + 1,
  RANK: (partition, at) => peersOf(partition, at)[0] + 1,
  DENSE_RANK: ({ groups }, at) => (groups[at] as number) + 1,
  PERCENT_RANK: (partition, at) => peersOf(partition, at)[0] / Math.max(1, partition.rows.length - 1),
  CUME_DIST: (partition, at) => peersOf(partition, at)[1] / partition.rows.length,
};

/** Returns a function that computes the call for a partition, and writes each row's result to the column at index `place`. */
export function compileOverCall(call: OverCall, place: number, run: Execution): (partition: OverPartition) => Work {
  if (call.function.kind === 'aggregate') {
    const aggregate = new FrameAggregate(call.function, call, run);
    return (partition) => aggregate.fill(partition, place);
  }
  const compute = compileFunction(call.function, call, run);
  return function* (partition) {
    for (const [at, row] of partition.rows.entries()) {
      row[place] = compute(partition, at);
      run.hold(sizeOf(row[place]), ADVICE);
      yield;
    }
  };
}

function compileFunction(called: Exclude<OverFunction, { kind: 'aggregate' }>, call: OverCall, run: Execution): WindowFunction {
  switch (called.kind) {
    case 'NTILE':
      return ({ rows }, at) => bucketOf(at, rows.length, called.buckets);
    case 'neighbour': {
      const evaluate = compileItem(called.value, run.runtime);
      const fallbackOf = compileItem(called.fallback, run.runtime);
      return ({ rows }, at) => {
        const other = rows[at + called.distance];
        return other === undefined ? fallbackOf(rows[at] as Row) : evaluate(other);
      };
    }
    case 'nth': {
      const evaluate = compileItem(called.value, run.runtime);
      const frameOf = compileFrame(call, run);
      return (partition, at) => {
        const other = partition.rows[toPartitionIndex(frameOf(partition, at), called.place)];
        return other === undefined ? null : evaluate(other);
      };
    }
    default:
      return RANKINGS[called.kind];
  }
}

/** Returns the NTILE bucket of the row at index `at`, from 1. If the rows do not divide evenly, the first buckets get one row more. */
function bucketOf(at: number, rowCount: number, buckets: number): number {
  const size = Math.floor(rowCount / buckets);
  const larger = rowCount % buckets;
  return 1 + Math.floor(at < larger * (size + 1) ? at / (size + 1) : (at - larger) / size);
}

/** Converts an index in the frame (-1 for its last row) to an index in the partition. Returns -1 if the frame is too short. */
function toPartitionIndex(spans: readonly RowRange[], place: number): number {
  if (place < 0) return (spans.at(-1)?.[1] ?? 0) - 1;
  let rest = place;
  for (const [from, to] of spans) {
    if (from + rest < to) return from + rest;
    rest -= to - from;
  }
  return -1;
}
