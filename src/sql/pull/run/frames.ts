/** Finds the rows in the frame of a function with OVER. */

import { FlotillaError } from '../../../base/errors.ts';
import type { PlannedOrdering } from '../../binding/ordering.ts';
import { comparatorOf } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { OverCall, PlannedBound } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import type { Execution } from './execution.ts';

export const ADVICE = 'A function with OVER holds all rows. Select fewer columns, or add WHERE.';

/**
 * The rows that share the values of PARTITION BY, divided into groups of peers. Peers are rows that are equal under ORDER BY. Without ORDER
 * BY, all rows are peers.
 */
export interface OverPartition {
  /** The rows, sorted by ORDER BY. */
  readonly rows: readonly Row[];
  /** For each row, the index of its peer group: the run of rows that are equal under ORDER BY. */
  readonly groups: readonly number[];
  /** The index of each peer group's first row, followed by the total number of rows. */
  readonly starts: readonly number[];
}

/** A range of rows in a partition: the index of the first row, and the index after the last. */
export type RowRange = readonly [from: number, to: number];
/** Computes something about the frame of the row at index `at` in its partition. */
type FrameFinder<Result> = (partition: OverPartition, at: number) => Result;

export function peersOf({ groups, starts }: OverPartition, at: number): RowRange {
  const group = groups[at] as number;
  return [starts[group] as number, starts[group + 1] as number];
}

/** Returns a function that finds a row's frame, as ordered, non-empty ranges of rows. There are several ranges only with EXCLUDE. */
export function compileFrame({ frame, orderBy }: OverCall, run: Execution): FrameFinder<RowRange[]> {
  const fromOf = compileBound(frame.from, 0, orderBy, run);
  const toOf = compileBound(frame.to, 1, orderBy, run);
  return (partition, at) => {
    const from = fromOf(partition, at);
    const to = toOf(partition, at);
    if (frame.exclusion === undefined) return from < to ? [[from, to]] : [];
    const own: RowRange = [at, at + 1];
    const [gapFrom, gapTo] = frame.exclusion === 'CURRENT' ? own : peersOf(partition, at);
    const kept: RowRange[] = [[from, gapFrom], ...(frame.exclusion === 'TIES' ? [own] : []), [gapTo, to]];
    return kept.map(([first, end]): RowRange => [Math.max(first, from), Math.min(end, to)]).filter(([first, end]) => first < end);
  };
}

/** Returns a function that finds the index of one bound of a row's frame. `edge` is 0 for the start, and 1 for the exclusive end. */
function compileBound(bound: PlannedBound, edge: 0 | 1, orderBy: readonly PlannedOrdering[], run: Execution): FrameFinder<number> {
  const clamped = (place: number, most: number) => Math.max(0, Math.min(place, most));
  switch (bound.kind) {
    case 'unbounded':
      return ({ rows }) => edge * rows.length;
    case 'ROWS':
      return ({ rows }, at) => clamped(at + bound.distance + edge, rows.length);
    case 'GROUPS':
      return ({ groups, starts }, at) => starts[clamped((groups[at] as number) + bound.distance + edge, starts.length - 1)] as number;
    case 'RANGE':
      return compileRange(bound, edge, orderBy[0] as PlannedOrdering, run);
  }
}

function compileRange(
  bound: PlannedBound & { kind: 'RANGE' },
  edge: 0 | 1,
  ordering: PlannedOrdering,
  run: Execution,
): FrameFinder<number> {
  const keyOf = compileItem(bound.key, run.quietRuntime);
  const limitOf = compileItem(bound.limit, run.quietRuntime);
  const compare = comparatorOf(bound.key.type);
  const sign = ordering.isDescending ? -1 : 1;
  return (partition, at) => {
    const { rows } = partition;
    const own = keyOf(rows[at] as Row);
    if (own === null) return peersOf(partition, at)[edge];
    const limit = limitOf(rows[at] as Row);
    if (limit === null || sign * compare(limit, own) * (bound.side === 'PRECEDING' ? -1 : 1) < 0)
      throw new FlotillaError('QUERY_FAILED', 'The offset of RANGE is null, negative or too large. Write a smaller one of 0 or more.');
    let low = 0;
    let high = rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const key = keyOf(rows[middle] as Row);
      if (key === null ? ordering.areNullsFirst : sign * Math.sign(compare(key, limit)) < edge) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}
