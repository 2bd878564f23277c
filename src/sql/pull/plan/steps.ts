/** The plan of a pull query. It is never stored. Each step gives rows of `width` values, in which unused columns may be null. */
import type { Source } from '../../catalog/source.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { columnAt } from '../../plan/fields.ts';
import type { PlannedOrdering, PlannedWindow } from '../../plan/steps.ts';
import type { Frame, FrameBound, JoinType, Quantifier, SetOperator } from '../../syntax/tree.ts';
import { NULL } from '../../types.ts';

interface Shaped {
  readonly width: number;
}

interface Unary extends Shaped {
  readonly input: Step;
}

/** See `firstColumnOf` for its row. */
export interface ScanStep extends Shaped {
  readonly kind: 'scan';
  readonly source: Source;
  readonly partitions: number;
  /** About how many records it has. It is known only where the planner chooses the order of joins. */
  readonly records?: number | undefined;
  /** A row must meet them all. None is random. */
  readonly conditions: readonly Checked[];
  /** The places in the row that the query reads. */
  readonly needed: readonly number[];
  /** Set for DELETE. Each row of the table then ends with a list of the partitions and key bytes under which its key has a value. */
  readonly isLocating?: boolean;
}

/** The one row of a query without FROM. */
export interface SingleStep extends Shaped {
  readonly kind: 'single';
}

/** Its input is the single row. */
export interface ValuesStep extends Unary {
  readonly kind: 'values';
  readonly rows: readonly (readonly Checked[])[];
}

/** The inputs have the same types. UNION keeps duplicates here, and reads its inputs in their order. The others hold all but the first. */
export interface SetStep extends Shaped {
  readonly kind: 'set';
  readonly operator: SetOperator;
  readonly isAll: boolean;
  readonly inputs: readonly Step[];
  /** The columns that are compared. UNION has none. */
  readonly keys: readonly Checked[];
}

/** Joins each row with the rows that table functions or one subquery make from it. */
export interface LateralStep extends Unary {
  readonly kind: 'lateral';
  readonly calls: readonly CheckedCall[];
  /** The new columns, over a row of one item of each function and then its number. Undefined for a subquery. */
  readonly items: readonly Checked[] | undefined;
  /** Set for LEFT JOIN. They are over the joined row. */
  readonly conditions: readonly Checked[] | undefined;
}

/** Passes its rows on once these correlated subqueries have run for them, so that the next step finds their results. */
export interface ApplyStep extends Unary {
  readonly kind: 'apply';
  readonly calls: readonly CheckedCall[];
  /** True if the next step holds rows, and asks for their results later. */
  readonly keepsResults: boolean;
}

export interface FilterStep extends Unary {
  readonly kind: 'filter';
  readonly conditions: readonly Checked[];
}

export interface ProjectStep extends Unary {
  readonly kind: 'project';
  readonly items: readonly Checked[];
}

/** Appends one item of each table function to the row. */
export interface ExplodeStep extends Unary {
  readonly kind: 'explode';
  readonly calls: readonly CheckedCall[];
}

/** Its expressions are over its own row. */
export interface JoinSide {
  readonly input: Step;
  readonly keys: readonly Checked[];
  /** Set with WITHIN. */
  readonly time: Checked | undefined;
}

/** Its row has the left row and then the right row. It holds the right side. */
export interface JoinStep extends Shaped {
  readonly kind: 'join';
  readonly type: JoinType;
  readonly left: JoinSide;
  readonly right: JoinSide;
  /** What a pair must meet besides equal keys and WITHIN. */
  readonly conditions: readonly Checked[];
  /** How far the right row's time may lie before and after the left row's. */
  readonly within: { readonly beforeMs: number; readonly afterMs: number } | undefined;
  /** True for a comma or CROSS JOIN without conditions, whose sides the planner may put in another order. */
  readonly isCross?: boolean;
  /** True in a correlated subquery if all its runs use one hash table of the right side. */
  readonly isShared?: boolean;
  /** How many rows of each key it needs. Default: all. */
  readonly rowsPerKey?: number;
}

export interface AggregateCall {
  readonly call: CheckedCall;
  readonly isDistinct: boolean;
}

/** Its row has the keys, the window's bounds if there is one, and the results of the aggregates. */
export interface GroupStep extends Unary {
  readonly kind: 'group';
  readonly keys: readonly Checked[];
  readonly aggregates: readonly AggregateCall[];
  readonly window: (PlannedWindow & { readonly time: Checked }) | undefined;
  /** For each grouping set, whether it has each key. The row then ends with the number of its set. */
  readonly sets?: readonly (readonly boolean[])[] | undefined;
}

export type Ranking = 'ROW_NUMBER' | 'RANK' | 'DENSE_RANK' | 'PERCENT_RANK' | 'CUME_DIST';

export type OverFunction =
  | { readonly kind: Ranking }
  | { readonly kind: 'NTILE'; readonly buckets: number }
  /** LAG has a negative distance, and LEAD a positive one. */
  | { readonly kind: 'neighbour'; readonly value: Checked; readonly distance: number; readonly fallback: Checked }
  /** The value at a place in the frame. The first is 0, and the last is -1. */
  | { readonly kind: 'nth'; readonly value: Checked; readonly place: number }
  | ({ readonly kind: 'aggregate' } & AggregateCall);

export type PlannedBound =
  | { readonly kind: 'unbounded' }
  /** A distance in rows or in groups of peers. PRECEDING is negative. */
  | { readonly kind: 'ROWS' | 'GROUPS'; readonly distance: number }
  /** The bound lies where the other rows' `key` passes this row's `limit`. Both have one type. */
  | { readonly kind: 'RANGE'; readonly side: FrameBound['side']; readonly key: Checked; readonly limit: Checked };

export interface PlannedFrame {
  readonly from: PlannedBound;
  readonly to: PlannedBound;
  readonly exclusion: Frame['exclusion'];
}

export interface OverCall {
  readonly function: OverFunction;
  readonly frame: PlannedFrame;
  readonly keys: readonly Checked[];
  readonly orderBy: readonly PlannedOrdering[];
}

/** Appends the result of each call to the row. */
export interface OverStep extends Unary {
  readonly kind: 'over';
  readonly calls: readonly OverCall[];
}

/** Passes on the first row of each key. */
export interface DistinctStep extends Unary {
  readonly kind: 'distinct';
  readonly keys: readonly Checked[];
  /** For DISTINCT ON, the columns that say which row is the first. */
  readonly orderBy: readonly PlannedOrdering[];
}

export interface SortStep extends Unary {
  readonly kind: 'sort';
  /** Each is a column. */
  readonly orderBy: readonly PlannedOrdering[];
  /** How many of the first rows are needed. It may be infinite. */
  readonly count: number;
}

export interface LimitStep extends Unary {
  readonly kind: 'limit';
  readonly offset: number;
  /** It may be infinite. */
  readonly count: number;
}

export type UnaryStep =
  | (FilterStep | ProjectStep | ExplodeStep | GroupStep | OverStep | DistinctStep | SortStep | LimitStep)
  | (ValuesStep | LateralStep | ApplyStep);
export type Step = ScanStep | SingleStep | JoinStep | SetStep | UnaryStep;

/** A subquery in an expression or after LATERAL. Its user calls its result as a function of this name. See `correlation.ts`. */
export interface Subquery {
  /** `array` gives the value of each row, and `lateral` the rows. */
  readonly kind: 'subquery' | 'inQuery' | 'exists' | 'array' | 'lateral';
  readonly name: string;
  readonly root: Step;
  /** What it gives for one of its rows. */
  readonly values: readonly Checked[];
  /** The values of the outer query that it reads. Without any, it runs once, and first. */
  readonly parameters: readonly CheckedCall[];
  readonly quantifier?: Quantifier | undefined;
  /** What IN, ANY and ALL give if a null leaves the answer open. */
  readonly unknown?: null | false;
}

export interface Plan {
  /** Each comes after those that it uses. */
  readonly subqueries: readonly Subquery[];
  readonly root: Step;
}

export const SINGLE: Step = { kind: 'single', width: 0 };

export function projected(input: Step, items: readonly Checked[]): Step {
  return { kind: 'project', input, items, width: items.length };
}

/** Returns the places from `first` on. */
export function placesFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** Copies the values at these places, whatever their types, and appends the others. */
export function rearranged(input: Step, places: readonly number[], others: readonly Checked[] = []): Step {
  const isSame = others.length === 0 && places.length === input.width && places.every((place, at) => place === at);
  return isSame ? input : projected(input, [...places.map((place) => columnAt(place, NULL)), ...others]);
}

/** It has no condition yet. */
export function joined(left: Step, right: Step, type: JoinType = 'inner'): JoinStep {
  const sideOf = (input: Step): JoinSide => ({ input, keys: [], time: undefined });
  return {
    kind: 'join',
    type,
    left: sideOf(left),
    right: sideOf(right),
    conditions: [],
    within: undefined,
    width: left.width + right.width,
  };
}

export function crossed(left: Step, right: Step): JoinStep {
  return { ...joined(left, right), isCross: true };
}

export function concatenated(inputs: readonly Step[], width: number): Step {
  return { kind: 'set', operator: 'UNION', isAll: true, inputs, keys: [], width };
}

export function inputsOf(step: Step): readonly Step[] {
  if (step.kind === 'join') return [step.left.input, step.right.input];
  return step.kind === 'set' ? step.inputs : 'input' in step ? [step.input] : [];
}

export function withInputs<Given extends Step>(step: Given, inputs: readonly Step[]): Given {
  const [input, second] = inputs;
  if (step.kind === 'join') return { ...step, left: { ...step.left, input }, right: { ...step.right, input: second } };
  return step.kind === 'set' ? { ...step, inputs } : input === undefined ? step : { ...step, input };
}

export function exploded(input: Step, calls: readonly CheckedCall[]): Step {
  return calls.length === 0 ? input : { kind: 'explode', input, calls, width: input.width + calls.length };
}

export function limited(input: Step, count = Number.POSITIVE_INFINITY, offset = 0): Step {
  return count === Number.POSITIVE_INFINITY && offset === 0 ? input : { kind: 'limit', input, offset, count, width: input.width };
}

/** Returns what a step computes from its input's rows. */
export function expressionsOf(step: Step): readonly Checked[] {
  switch (step.kind) {
    case 'join':
      return [...step.left.keys, ...step.right.keys, ...step.conditions];
    case 'values':
      return step.rows.flat();
    case 'lateral':
      return [...step.calls, ...(step.conditions ?? [])];
    case 'scan':
    case 'filter':
      return step.conditions;
    case 'project':
      return step.items;
    case 'apply':
    case 'explode':
      return step.calls;
    case 'group':
      return [...step.keys, ...step.aggregates.map(({ call }) => call), ...(step.window ? [step.window.time] : [])];
    case 'over':
      return step.calls.flatMap(partsOf);
    case 'set':
      return step.keys;
    case 'distinct':
      return [...step.keys, ...step.orderBy.map(({ expression }) => expression)];
    case 'sort':
      return step.orderBy.map(({ expression }) => expression);
    case 'single':
    case 'limit':
      return [];
  }
}

function partsOf({ function: called, keys, orderBy, frame }: OverCall): Checked[] {
  const limits = [frame.from, frame.to].flatMap((bound) => (bound.kind === 'RANGE' ? [bound.limit] : []));
  return [...argumentsOf(called), ...keys, ...orderBy.map(({ expression }) => expression), ...limits];
}

function argumentsOf(called: OverFunction): Checked[] {
  if (called.kind === 'nth') return [called.value];
  return called.kind === 'neighbour' ? [called.value, called.fallback] : called.kind === 'aggregate' ? [called.call] : [];
}
