/**
 * Sums doubles without rounding errors. The result is the double nearest to the true sum, so it does not depend on the order of the
 * values, and a value that is subtracted leaves no trace.
 *
 * The sum is kept as a few doubles whose bits do not overlap (Shewchuk, 1997), as in Python's `math.fsum`. Most data needs two or three.
 */
import type { Value } from '../../types.ts';
import type { AggregateBody } from '../definition.ts';
import { addFractions, type BinaryFraction, fractionOf, roundedQuotient, ZERO } from './binary-fractions.ts';

/** The values that the partial sums cannot hold: how many there are of each special kind, and the sum of those that could overflow. */
type Outliers = [nans: number, infinities: number, negativeInfinities: number, negativeZeros: number, huge: BinaryFraction];

/**
 * The state of a sum. `partials` are in ascending order of magnitude, and add up to the exact sum of all values but the outliers. Without
 * them, `rounded` is that sum.
 *
 * Earlier releases stored only the first two items. Their states are valid here.
 */
export type ExactSum = [count: number, rounded: number | null, partials?: number[], outliers?: Outliers];

/** No sum of fewer than 2^53 values below this magnitude overflows. */
const HUGE = 1e289;

const ONE = fractionOf(1);

export function emptySum(): ExactSum {
  return [0, null];
}

/** Adds a value to the sum or subtracts it, and returns the new state. It may modify `sum`. */
export function changeSum(sum: ExactSum, value: number, sign: 1 | -1): ExactSum {
  const count = sum[0] + sign;
  if (count <= 0) return emptySum();
  if (sum.length === 2 && isOrdinary(value) && isOrdinary(sum[1] ?? 0)) {
    const before = sum[1] ?? 0;
    const term = sign * value;
    const after = before + term;
    if (after - before === term && after - term === before) {
      sum[0] = count;
      sum[1] = after;
      return sum;
    }
  }
  const state = sum.length === 2 ? expanded(sum) : sum;
  state[0] = count;
  if (isOrdinary(value)) addPartial(state[2] as number[], sign * value);
  else state[3] = withOutlier(state[3], value, sign);
  return settled(state);
}

/** Returns the sum of both states. It may modify `earlier`, but shares nothing with `later`. */
export function mergeSums(earlier: ExactSum, later: ExactSum): ExactSum {
  if (later[0] === 0) return earlier;
  const state = earlier.length === 2 ? expanded(earlier) : earlier;
  const [count, , partials = [], outliers] = later.length === 2 ? expanded(later) : later;
  state[0] += count;
  for (const partial of partials) addPartial(state[2] as number[], partial);
  if (outliers !== undefined) {
    const own = state[3] ?? noOutliers();
    state[3] = [own[0] + outliers[0], own[1] + outliers[1], own[2] + outliers[2], own[3] + outliers[3], addFractions(own[4], outliers[4])];
  }
  return settled(state);
}

/** Returns the mean, or null without values. It is finite for finite values, even if their sum overflows. */
export function meanOf([count, rounded, partials = [], outliers]: ExactSum): number | null {
  if (rounded === null) return null;
  if (Number.isFinite(rounded) || outliers === undefined || nonFiniteSumOf(outliers) !== undefined) return rounded / count;
  return roundedQuotient(fractionOfSum(partials, outliers), fractionOf(count));
}

/** Creates an aggregate over the doubles in its first argument. It skips nulls. */
export function exactSumAggregate(result: (sum: ExactSum) => Value): AggregateBody<ExactSum> {
  return {
    initial: emptySum,
    add: (sum, args) => (args[0] === null ? sum : changeSum(sum, args[0] as number, 1)),
    subtract: (sum, args) => (args[0] === null ? sum : changeSum(sum, args[0] as number, -1)),
    merge: mergeSums,
    result,
  };
}

function isOrdinary(value: number): boolean {
  return Math.abs(value) < HUGE && !Object.is(value, -0);
}

function noOutliers(): Outliers {
  return [0, 0, 0, 0, ZERO];
}

/** Returns the long form of a state that has only a count and a sum. */
function expanded([count, rounded]: ExactSum): ExactSum {
  const sum = rounded ?? 0;
  if (isOrdinary(sum)) return [count, rounded, sum === 0 ? [] : [sum]];
  // An earlier release has lost the finite values of a sum that is NaN or infinite. Counting each row as such a value keeps the sum from
  // turning into a plausible but wrong number.
  const outliers = withOutlier(undefined, sum, 1);
  for (const kind of [0, 1, 2, 3] as const) outliers[kind] *= count;
  return [count, rounded, [], outliers];
}

function withOutlier(given: Outliers | undefined, value: number, sign: 1 | -1): Outliers {
  const outliers = given ?? noOutliers();
  if (Number.isFinite(value) && value !== 0) outliers[4] = addFractions(outliers[4], fractionOf(value), sign);
  else {
    const kind = Number.isNaN(value) ? 0 : value > 0 ? 1 : value < 0 ? 2 : 3;
    // A state of an earlier release has not counted the value that leaves.
    outliers[kind] = Math.max(0, outliers[kind] + sign);
  }
  return outliers;
}

function addPartial(partials: number[], value: number): void {
  let carried = value;
  let kept = 0;
  for (let at = 0; at < partials.length; at++) {
    const partial = partials[at] as number;
    const sum = carried + partial;
    const error = Math.abs(carried) < Math.abs(partial) ? carried - (sum - partial) : partial - (sum - carried);
    if (error !== 0) partials[kept++] = error;
    carried = sum;
  }
  if (carried !== 0) partials[kept++] = carried;
  while (partials.length > kept) partials.pop();
}

/** Sets the rounded sum of a state in the long form, and drops the items that it no longer needs. */
function settled(state: ExactSum): ExactSum {
  const partials = state[2] as number[];
  const outliers = state[3];
  if (outliers !== undefined) {
    state[1] = roundWithOutliers(state[0], partials, outliers);
    if (outliers[0] + outliers[1] + outliers[2] + outliers[3] > 0 || outliers[4][0] !== 0n) return state;
    state.pop();
  }
  const rounded = roundPartials(partials);
  if (partials.length <= 1) return [state[0], rounded];
  state[1] = rounded;
  return state;
}

function roundWithOutliers(count: number, partials: readonly number[], outliers: Outliers): number {
  const nonFinite = nonFiniteSumOf(outliers);
  if (nonFinite !== undefined) return nonFinite;
  if (outliers[4][0] !== 0n) return roundedQuotient(fractionOfSum(partials, outliers), ONE);
  return outliers[3] === count ? -0 : roundPartials(partials);
}

function nonFiniteSumOf([nans, infinities, negativeInfinities]: Outliers): number | undefined {
  if (nans > 0 || (infinities > 0 && negativeInfinities > 0)) return Number.NaN;
  if (infinities > 0) return Number.POSITIVE_INFINITY;
  return negativeInfinities > 0 ? Number.NEGATIVE_INFINITY : undefined;
}

function fractionOfSum(partials: readonly number[], outliers: Outliers): BinaryFraction {
  return partials.reduce((sum, partial) => addFractions(sum, fractionOf(partial)), outliers[4]);
}

/** Adds the partial sums from the largest down, until an addition is inexact. The smaller ones then matter only if it was a tie. */
function roundPartials(partials: readonly number[]): number {
  let at = partials.length - 1;
  if (at < 0) return 0;
  let sum = partials[at] as number;
  let error = 0;
  while (at > 0 && error === 0) {
    const partial = partials[--at] as number;
    const next = sum + partial;
    error = partial - (next - sum);
    sum = next;
  }
  if (at === 0 || error < 0 !== (partials[at - 1] as number) < 0) return sum;
  const neighbour = sum + 2 * error;
  return neighbour - sum === 2 * error ? neighbour : sum;
}
