/** The plan of a query that ends. It is never stored. Each step gives rows of `width` values, in which unused columns may be null. */
import type { Source } from '../../catalog/source.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import type { PlannedOrdering, PlannedWindow } from '../../plan/steps.ts';
import type { JoinType } from '../../syntax/tree.ts';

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
}

export type OverFunction =
  | { readonly kind: 'ROW_NUMBER' | 'RANK' | 'DENSE_RANK' }
  /** LAG has a negative distance, and LEAD a positive one. */
  | { readonly kind: 'neighbour'; readonly value: Checked; readonly distance: number; readonly fallback: Checked }
  | ({ readonly kind: 'aggregate' } & AggregateCall);

export interface OverCall {
  readonly function: OverFunction;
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

export type UnaryStep = FilterStep | ProjectStep | ExplodeStep | GroupStep | OverStep | DistinctStep | SortStep | LimitStep;
export type Step = ScanStep | SingleStep | JoinStep | UnaryStep;

/** A subquery in an expression. It runs first, and the expression calls its result as a function of this name. */
export interface Subquery {
  readonly kind: 'subquery' | 'inQuery' | 'exists';
  readonly name: string;
  readonly root: Step;
  /** What it gives for one of its rows. */
  readonly value: Checked;
}

export interface Plan {
  /** Each comes after those that it uses. */
  readonly subqueries: readonly Subquery[];
  readonly root: Step;
}

export function projected(input: Step, items: readonly Checked[]): Step {
  return { kind: 'project', input, items, width: items.length };
}

export function exploded(input: Step, calls: readonly CheckedCall[]): Step {
  return calls.length === 0 ? input : { kind: 'explode', input, calls, width: input.width + calls.length };
}

export function limited(input: Step, count = Number.POSITIVE_INFINITY, offset = 0): Step {
  return count === Number.POSITIVE_INFINITY && offset === 0 ? input : { kind: 'limit', input, offset, count, width: input.width };
}

/** Returns what a step computes from its input's rows. */
export function expressionsOf(step: UnaryStep): readonly Checked[] {
  switch (step.kind) {
    case 'filter':
      return step.conditions;
    case 'project':
      return step.items;
    case 'explode':
      return step.calls;
    case 'group':
      return [...step.keys, ...step.aggregates.map(({ call }) => call), ...(step.window ? [step.window.time] : [])];
    case 'over':
      return step.calls.flatMap((call) => [...argumentsOf(call.function), ...call.keys, ...call.orderBy.map((each) => each.expression)]);
    case 'distinct':
      return step.keys;
    case 'sort':
      return step.orderBy.map(({ expression }) => expression);
    case 'limit':
      return [];
  }
}

function argumentsOf(called: OverFunction): Checked[] {
  return called.kind === 'neighbour' ? [called.value, called.fallback] : called.kind === 'aggregate' ? [called.call] : [];
}
