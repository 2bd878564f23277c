/**
 * The stored plan of a materialized view. It is plain JSON, and is never planned again. Add kinds and fields, and never change the meaning
 * of one.
 *
 * Each step receives changes of its inputs' rows, and passes on the changes of its own rows. A row has `width` values, of which the unused
 * ones may be null.
 */

import type { PlannedOrdering } from '../../binding/ordering.ts';
import type { Source } from '../../catalog/source.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';

interface StepBase {
  readonly width: number;
}

interface StatelessStepBase extends StepBase {
  readonly input: ViewStep;
}

interface StatefulStepBase extends StepBase {
  /** The name of the step's state store. */
  readonly name: string;
}

/** The input of a step with state. Its rows are sent through a topic to the task that owns their keys. */
export interface Exchange {
  readonly input: ViewStep;
  /** Rows with equal keys go to the same task. */
  readonly keys: readonly Checked[];
  /** The indexes of the columns that are sent and stored. The others arrive as null. */
  readonly kept: readonly number[];
}

/** Reads a topic. `firstColumnOf` describes the layout of a row. */
export interface ScanStep extends StepBase {
  readonly kind: 'scan';
  readonly source: Source;
  /** The indexes of the columns that the view reads. */
  readonly needed: readonly number[];
  /**
   * Set for a table, whose last row of each key is stored. `remembersDeletes` is true if a key may have records in several partitions.
   * Without `table`, each record adds a row.
   */
  readonly table?: { readonly name: string; readonly remembersDeletes: boolean } | undefined;
}

export interface FilterStep extends StatelessStepBase {
  readonly kind: 'filter';
  readonly conditions: readonly Checked[];
}

export interface ProjectStep extends StatelessStepBase {
  readonly kind: 'project';
  readonly items: readonly Checked[];
}

/** Makes one row for each list of expressions. VALUES and grouping sets use it. */
export interface ExpandStep extends StatelessStepBase {
  readonly kind: 'expand';
  readonly rows: readonly (readonly Checked[])[];
}

/** Appends one item of each table function in SELECT to the row. */
export interface ExplodeStep extends StatelessStepBase {
  readonly kind: 'explode';
  readonly calls: readonly CheckedCall[];
}

/** Joins each row with the rows of a table function in FROM. The fields mean the same as in a pull query's `LateralStep`. */
export interface LateralStep extends StatelessStepBase {
  readonly kind: 'lateral';
  readonly calls: readonly CheckedCall[];
  readonly items: readonly Checked[];
  readonly conditions: readonly Checked[] | undefined;
}

/** The windows of TUMBLE or HOP. They start at `offsetMs` plus each multiple of `advanceMs`. */
export interface WindowSpans {
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly offsetMs: number;
}

/** TUMBLE or HOP. Makes a row for each window that contains `time`, with the window's start and end appended. */
export interface WindowsStep extends StatelessStepBase {
  readonly kind: 'windows';
  readonly time: Checked;
  readonly spans: WindowSpans;
}

/** UNION ALL. */
export interface UnionStep extends StepBase {
  readonly kind: 'union';
  readonly inputs: readonly ViewStep[];
}

/** A filter whose conditions read the clock. Rows enter and leave its result as time passes. */
export interface TemporalFilterStep extends StatefulStepBase {
  readonly kind: 'temporal-filter';
  /** It has no keys, because any task can keep any row. */
  readonly exchange: Exchange;
  readonly conditions: readonly Checked[];
  /** Comparisons that each change their value at most once as the clock advances. The conditions change only when one of these does. */
  readonly thresholds: readonly Checked[];
  /** True if the conditions eventually fail for every row. */
  readonly expires: boolean;
}

/**
 * How an aggregate follows deleted rows.
 * - running: its state is small, and rows are added to it and subtracted from it.
 * - extreme: MIN or MAX, which keeps all values in order, and takes the first.
 * - recomputed: it keeps all arguments, and is computed again from them.
 */
export type AggregateStrategy = 'running' | 'extreme' | 'recomputed';

export interface ViewAggregate {
  readonly call: CheckedCall;
  readonly isDistinct: boolean;
  readonly strategy: AggregateStrategy;
}

/** GROUP BY or DISTINCT. Its row has the keys, and then the results of the aggregates. */
export interface AggregateStep extends StatefulStepBase {
  readonly kind: 'aggregate';
  readonly exchange: Exchange;
  readonly aggregates: readonly ViewAggregate[];
  /** The keys, as literals, of the groups that have a row even without input. An aggregate without GROUP BY has one such group. */
  readonly permanentGroups: readonly (readonly Checked[])[];
}

/**
 * A join on equal keys. Its row has the left row's values and then the right row's. A `mark` join instead has each left row once, followed
 * by a boolean that says whether the row has a match.
 */
export interface JoinStep extends StatefulStepBase {
  readonly kind: 'join';
  readonly type: 'inner' | 'left' | 'right' | 'outer' | 'mark';
  readonly left: Exchange;
  readonly right: Exchange;
  /** The other conditions that a match must meet. They are expressions over the left row's values and then the right row's. */
  readonly conditions: readonly Checked[];
}

/** Keeps the rows of each key whose rank is above `offset` and at most `limit`. It appends the rank. */
export interface TopNStep extends StatefulStepBase {
  readonly kind: 'top-n';
  readonly exchange: Exchange;
  readonly orderBy: readonly PlannedOrdering[];
  readonly ranking: 'ROW_NUMBER' | 'RANK' | 'DENSE_RANK';
  readonly offset: number;
  readonly limit: number;
  /** False if no later step reads the rank. It is then null, and a row that only changes its rank is not passed on again. */
  readonly showsRank: boolean;
  /** True if the input never deletes a row, so that rows below the limit need not be stored. */
  readonly isAppendOnly: boolean;
}

/** SESSION. Appends the start and the end of each row's session. */
export interface SessionsStep extends StatefulStepBase {
  readonly kind: 'sessions';
  readonly exchange: Exchange;
  readonly time: Checked;
  readonly gapMs: number;
  /** False if no later step reads the end. It is then null, and a session that grows at its end does not pass its rows on again. */
  readonly showsEnd: boolean;
}

export type StatelessStep = FilterStep | ProjectStep | ExpandStep | ExplodeStep | LateralStep | WindowsStep;
export type StatefulStep = TemporalFilterStep | AggregateStep | JoinStep | TopNStep | SessionsStep;
export type ViewStep = ScanStep | UnionStep | StatelessStep | StatefulStep;

export interface ViewPlan {
  /** The last step. Its row has the view's columns. */
  readonly root: ViewStep;
  /** The indexes of the columns that identify a row. Undefined if there are none, so that the view may have equal rows. */
  readonly keyColumns: readonly number[] | undefined;
  /** True if the rows of `root` are in the task that owns their key already, so that they need no exchange. */
  readonly isPartitionedByKey: boolean;
  /** True if the plan is only correct as long as the views that it reads keep their keys. */
  readonly reliesOnViewKeys: boolean;
  /** The number of tasks of each step with state. */
  readonly partitions: number;
}

export function exchangesOf(step: StatefulStep): readonly Exchange[] {
  return step.kind === 'join' ? [step.left, step.right] : [step.exchange];
}

export function inputsOf(step: ViewStep): readonly ViewStep[] {
  if (step.kind === 'scan') return [];
  if (step.kind === 'union') return step.inputs;
  return 'input' in step ? [step.input] : exchangesOf(step).map(({ input }) => input);
}

/** Returns the step and all steps before it, each after its inputs. */
export function stepsOf(step: ViewStep): ViewStep[] {
  return [...inputsOf(step).flatMap(stepsOf), step];
}

export function scansOf(step: ViewStep): ScanStep[] {
  return stepsOf(step).filter((each) => each.kind === 'scan');
}

/** Returns the expressions that a step computes, apart from the keys of its exchanges. */
export function expressionsOf(step: ViewStep): readonly Checked[] {
  switch (step.kind) {
    case 'scan':
    case 'union':
      return [];
    case 'filter':
    case 'temporal-filter':
    case 'join':
      return step.conditions;
    case 'project':
      return step.items;
    case 'expand':
      return step.rows.flat();
    case 'explode':
      return step.calls;
    case 'lateral':
      return [...step.calls, ...(step.conditions ?? [])];
    case 'windows':
    case 'sessions':
      return [step.time];
    case 'aggregate':
      return step.aggregates.map(({ call }) => call);
    case 'top-n':
      return step.orderBy.map(({ expression }) => expression);
  }
}
