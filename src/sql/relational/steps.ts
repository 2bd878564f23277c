/** The plan of a pull query. It is never stored. Each step gives rows of `width` values, in which unused columns may be null. */

import type { PlannedOrdering } from '../binding/ordering.ts';
import type { Source } from '../catalog/source.ts';
import type { Checked, CheckedCall } from '../expressions/checked.ts';
import type { PlannedWindow } from '../ksql/plan/steps.ts';
import type { Frame, FrameBound, JoinType, Quantifier, SetOperator } from '../syntax/tree.ts';
import type { WindowSpans } from '../views/plan/steps.ts';

/** What all steps of a pull query's plan have. `width` is the number of values in each row that the step produces. */
interface StepBase {
  readonly width: number;
}

/** A step that reads the rows of one other step. */
interface UnaryStepBase extends StepBase {
  readonly input: Step;
}

/** Reads the rows of a stream or a table. `firstColumnOf` describes the layout of a row. */
export interface ScanStep extends StepBase {
  readonly kind: 'scan';
  readonly source: Source;
  readonly partitions: number;
  /** The estimated number of records in the topic. It is set only where the planner chooses the order of joins. */
  readonly records?: number | undefined;
  /** The conditions that every row must meet. None of them calls a random function. */
  readonly conditions: readonly Checked[];
  /** The indexes of the columns that the query reads. */
  readonly needed: readonly number[];
  /**
   * True for DELETE. Each row then has one more value: the partitions and serialized keys of its records, to which tombstones must be
   * written.
   */
  readonly isLocating?: boolean;
}

/** The one row of a query without FROM. */
export interface SingleStep extends StepBase {
  readonly kind: 'single';
}

/** Returns the rows of VALUES. Its input is a `SingleStep`. */
export interface ValuesStep extends UnaryStepBase {
  readonly kind: 'values';
  readonly rows: readonly (readonly Checked[])[];
}

/**
 * UNION, INTERSECT or EXCEPT over inputs with the same column types. UNION reads its inputs in order and keeps duplicates, which a later
 * step removes. The other two keep all inputs but the first in memory.
 */
export interface SetStep extends StepBase {
  readonly kind: 'set';
  readonly operator: SetOperator;
  readonly isAll: boolean;
  readonly inputs: readonly Step[];
  /** The columns that are compared. UNION has none. */
  readonly keys: readonly Checked[];
}

/** Joins each row with the rows that table functions or one subquery make from it. */
export interface LateralStep extends UnaryStepBase {
  readonly kind: 'lateral';
  readonly calls: readonly CheckedCall[];
  /**
   * For table functions, the columns to append. They are computed from a row that has one item from each function, and then the row number
   * for WITH ORDINALITY. Undefined for a subquery.
   */
  readonly items: readonly Checked[] | undefined;
  /** The ON conditions of a LEFT JOIN, as expressions over the joined row. Undefined for an inner join. */
  readonly conditions: readonly Checked[] | undefined;
}

/** Runs correlated subqueries for each row, and then passes the row on unchanged. The next step finds the results in the cache. */
export interface ApplyStep extends UnaryStepBase {
  readonly kind: 'apply';
  readonly calls: readonly CheckedCall[];
  /** True if the next step buffers rows and reads their results later, so that the cache must not be emptied. */
  readonly keepsResults: boolean;
}

export interface FilterStep extends UnaryStepBase {
  readonly kind: 'filter';
  readonly conditions: readonly Checked[];
}

/** A step that computes a new row from each input row, with one value for each expression in `items`. */
export interface ProjectStep extends UnaryStepBase {
  readonly kind: 'project';
  readonly items: readonly Checked[];
}

/** Appends one item of each table function to the row. */
export interface ExplodeStep extends UnaryStepBase {
  readonly kind: 'explode';
  readonly calls: readonly CheckedCall[];
}

/** TUMBLE or HOP. Makes a row for each window that contains `time`, with the window's start and end appended. */
export interface WindowsStep extends UnaryStepBase {
  readonly kind: 'windows';
  readonly time: Checked;
  readonly spans: WindowSpans;
}

/** SESSION. Appends the start and the end of each row's session. Rows with different keys are in different sessions. */
export interface SessionsStep extends UnaryStepBase {
  readonly kind: 'sessions';
  readonly keys: readonly Checked[];
  readonly time: Checked;
  readonly gapMs: number;
}

/** One input of a join. Its keys and time are expressions over that input's row, not over the joined row. */
export interface JoinSide {
  readonly input: Step;
  readonly keys: readonly Checked[];
  /** The time of this side's rows. Set only if the join has WITHIN. */
  readonly time: Checked | undefined;
}

/** A hash join that keeps the right side in memory. Its row has the left row's values and then the right row's. */
export interface JoinStep extends StepBase {
  readonly kind: 'join';
  readonly type: JoinType;
  readonly left: JoinSide;
  readonly right: JoinSide;
  /** The conditions that a pair of rows must meet, besides equal keys and WITHIN. */
  readonly conditions: readonly Checked[];
  /** How far the right row's time may lie before and after the left row's. */
  readonly within: { readonly beforeMs: number; readonly afterMs: number } | undefined;
  /** True for a comma or CROSS JOIN without conditions, whose sides the planner may put in another order. */
  readonly isCross?: boolean;
  /** True if the join is inside a correlated subquery, and its right side is hashed once for all runs of that subquery. */
  readonly isShared?: boolean;
  /** The most right rows that the hash table keeps for each key. Default: all. */
  readonly rowsPerKey?: number;
}

export interface AggregateCall {
  readonly call: CheckedCall;
  readonly isDistinct: boolean;
}

/** Groups and aggregates. Its row has the keys, the window's bounds if there is a window, and the results of the aggregates. */
export interface GroupStep extends UnaryStepBase {
  readonly kind: 'group';
  readonly keys: readonly Checked[];
  readonly aggregates: readonly AggregateCall[];
  readonly window: (PlannedWindow & { readonly time: Checked }) | undefined;
  /** Set if there are several grouping sets: for each set, which keys it includes. Each row then ends with the number of its set. */
  readonly sets?: readonly (readonly boolean[])[] | undefined;
}

export type Ranking = 'ROW_NUMBER' | 'RANK' | 'DENSE_RANK' | 'PERCENT_RANK' | 'CUME_DIST';

/** The function of a call with OVER, with its arguments. */
export type OverFunction =
  | { readonly kind: Ranking }
  | { readonly kind: 'NTILE'; readonly buckets: number }
  /** LAG, with a negative distance in rows, or LEAD, with a positive one. */
  | { readonly kind: 'neighbour'; readonly value: Checked; readonly distance: number; readonly fallback: Checked }
  /** The value at an index in the frame: 0 for FIRST_VALUE, -1 for LAST_VALUE, and N - 1 for NTH_VALUE. */
  | { readonly kind: 'nth'; readonly value: Checked; readonly place: number }
  | ({ readonly kind: 'aggregate' } & AggregateCall);

/** The start or the end of the frame of a function with OVER. */
export type PlannedBound =
  | { readonly kind: 'unbounded' }
  /** A distance in rows or in groups of peers. PRECEDING is negative. */
  | { readonly kind: 'ROWS' | 'GROUPS'; readonly distance: number }
  /** A bound by value: the frame begins or ends where the other rows' `key` passes this row's `limit`. Both have the same type. */
  | { readonly kind: 'RANGE'; readonly side: FrameBound['side']; readonly key: Checked; readonly limit: Checked };

/** The frame of a window function: the range of rows around the current row over which the function is computed. */
export interface PlannedFrame {
  readonly from: PlannedBound;
  readonly to: PlannedBound;
  readonly exclusion: Frame['exclusion'];
}

/** A call of a window function, `f(…) OVER (…)`. `keys` are its PARTITION BY expressions. */
export interface OverCall {
  readonly function: OverFunction;
  readonly frame: PlannedFrame;
  readonly keys: readonly Checked[];
  readonly orderBy: readonly PlannedOrdering[];
}

/** Appends the result of each call to the row. */
export interface OverStep extends UnaryStepBase {
  readonly kind: 'over';
  readonly calls: readonly OverCall[];
}

/** Passes on the first row of each key. */
export interface DistinctStep extends UnaryStepBase {
  readonly kind: 'distinct';
  readonly keys: readonly Checked[];
  /** For DISTINCT ON, the order that decides which row of a key is the first. */
  readonly orderBy: readonly PlannedOrdering[];
}

export interface SortStep extends UnaryStepBase {
  readonly kind: 'sort';
  /** The sort keys. Each expression is a plain column. */
  readonly orderBy: readonly PlannedOrdering[];
  /** How many of the first rows are needed. It may be infinite. */
  readonly count: number;
}

export interface LimitStep extends UnaryStepBase {
  readonly kind: 'limit';
  readonly offset: number;
  /** The most rows to return. It is infinite for OFFSET without LIMIT. */
  readonly count: number;
}

/** A step with exactly one input. */
export type UnaryStep =
  | (FilterStep | ProjectStep | ExplodeStep | GroupStep | OverStep | DistinctStep | SortStep | LimitStep)
  | (ValuesStep | LateralStep | ApplyStep | WindowsStep | SessionsStep);
/** One operator of a pull query's plan. Steps form a tree, whose leaves produce rows. */
export type Step = ScanStep | SingleStep | JoinStep | SetStep | UnaryStep;

/**
 * A subquery in an expression or after LATERAL. The outer query reads its result by calling a function named `name`. See `correlation.ts`.
 */
export interface Subquery {
  /** How the result is used: `subquery` is one value, `array` collects the value of each row, and `lateral` returns whole rows. */
  readonly kind: 'subquery' | 'inQuery' | 'exists' | 'array' | 'lateral';
  readonly name: string;
  readonly root: Step;
  /** The expressions that are computed from each row of `root` to make the result. */
  readonly values: readonly Checked[];
  /** The values of the outer query that the subquery reads. A subquery without parameters runs once, before the main query. */
  readonly parameters: readonly CheckedCall[];
  readonly quantifier?: Quantifier | undefined;
  /** What IN, ANY and ALL return when a null makes the comparison unknown: null as in PostgreSQL, or false. */
  readonly unknown?: null | false;
}

/** The plan of a pull query. `root` is the step that produces the result's rows. */
export interface Plan {
  /** In dependency order: each subquery comes after the subqueries that it uses. */
  readonly subqueries: readonly Subquery[];
  readonly root: Step;
}
