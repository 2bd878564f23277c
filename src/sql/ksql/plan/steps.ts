/**
 * The plan of a streaming query. It is plain JSON. A persistent query stores it, and is never planned again, so an upgrade cannot
 * change what it computes or how its state is laid out. Add kinds and fields, and never change the meaning of one.
 *
 * Each step passes on records with a key and a row. A key of one column is its value, and a key of several is an array. A windowed key is
 * `{ key, start, end }`. A null row is a tombstone.
 */

import type { PlannedOrdering } from '../../binding/ordering.ts';
import type { KeyWindow, Source, TimestampColumn } from '../../catalog/source.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import type { JoinType, SourceKind } from '../../syntax/tree.ts';
import type { DialectName } from '../../types.ts';
import type { ViewPlan } from '../../views/plan/steps.ts';

/** The version with which this release stores a plan. A worker runs all versions up to its own, and refuses later ones. */
export const PLAN_VERSION = 5;

/** Reads a stream or a table. `firstColumnOf` describes the layout of a row. */
export interface SourceStep {
  readonly kind: 'source';
  readonly source: Source;
  /** The name of a table's state store. Empty for a stream. */
  readonly name: string;
  /** The indexes of the columns that the query reads. The others may be null. Undefined means all columns. */
  readonly needed: readonly number[] | undefined;
  /**
   * True if records with equal keys are known to be in the same partition, because equal keys serialize to equal bytes. If false, a
   * stateful step must repartition first.
   */
  readonly isPlaced: boolean;
  /** Set for a lookup table whose rows stay although the plan has a TTL. */
  readonly ignoresTtl?: true | undefined;
  /** Set for a lookup table of a stream with a backlog. These records are read before the stream, and all others in the order of time. */
  readonly loaded?: LoadedRecords | undefined;
}

/** The records that a topic had when a query began. */
export interface LoadedRecords {
  /** The end offset of each partition. */
  readonly endOffsets: readonly number[];
  /** Set if another query writes the topic, and may have been behind. Records with a timestamp up to this one then count too. */
  readonly untilMs?: number | undefined;
}

export interface FilterStep {
  readonly kind: 'filter';
  readonly input: Step;
  readonly condition: Checked;
}

/** A step that computes a new row from each row of `input`, with one value for each expression in `items`. */
export interface ProjectStep {
  readonly kind: 'project';
  readonly input: Step;
  readonly items: readonly Checked[];
}

/** Appends one item of each table function to the row. */
export interface ExplodeStep {
  readonly kind: 'explode';
  readonly input: Step;
  readonly calls: readonly CheckedCall[];
}

/** PARTITION BY. It appends the new key's columns to the row. */
export interface RekeyStep {
  readonly kind: 'rekey';
  readonly input: Step;
  readonly keys: readonly Checked[];
  readonly isWindowed: boolean;
  /**
   * For each column of the old key, the indexes in the row that hold its value. A tombstone has a key but no row, so its old key is put at
   * these indexes to compute its new key.
   */
  readonly oldKey: readonly (readonly number[])[];
}

/** A WINDOW clause with all its defaults filled in. */
export interface PlannedWindow extends KeyWindow {
  /** The window's size, or a session's inactivity gap. */
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
  /** How long a closed window can still be queried. */
  readonly keepMs: number;
  readonly isFinal: boolean;
  /** Set if the query states no grace. A late row then fails, instead of being dropped. */
  readonly isGraceImplied?: true | undefined;
}

/**
 * GROUP BY. Its row has the keys, the window's bounds if there is a window, and the results of the calls. Without keys, all rows have the
 * key 1.
 */
export interface AggregateStep {
  readonly kind: 'aggregate';
  readonly input: Step;
  readonly name: string;
  readonly keys: readonly Checked[];
  readonly calls: readonly CheckedCall[];
  readonly window: PlannedWindow | undefined;
  /** True if the input is repartitioned by the keys first. False if it is already partitioned by them. */
  readonly moves: boolean;
  /** If set, null is a group key like any other. Otherwise a row with a null among its keys is dropped. */
  readonly keepsNullKeys?: true | undefined;
  /** If set, ksqlDB's sums and statistics keep exact states, from which a table's row can be subtracted without a trace. */
  readonly isExact?: true | undefined;
}

/** One input of a streaming join, with the expressions over its rows that form the join key. */
export interface JoinSide {
  readonly input: Step;
  readonly width: number;
  readonly keys: readonly Checked[];
  /** True if `keys` are the key that this side's records already have. If not, a table that is looked up has them as its primary key. */
  readonly isOnKey: boolean;
  /** True if this side's records are repartitioned through a topic to meet those of the other side. */
  readonly moves: boolean;
  /**
   * Set if this side is joined on its existing key, but that key must be converted to the join's key types. These expressions compute the
   * converted key from the existing key's columns.
   */
  readonly converted?: readonly Checked[] | undefined;
}

/**
 * A join of two inputs. Its row is the left row, the right row, and then the join key's columns. A foreign-key join (`isForeign`) keeps the
 * left side's key, and appends no key columns.
 */
export interface JoinStep {
  readonly kind: 'join';
  readonly name: string;
  readonly type: JoinType;
  readonly left: JoinSide;
  readonly right: JoinSide;
  readonly isForeign: boolean;
  /** The window of the left side's keys, if they are windowed. */
  readonly window: KeyWindow | undefined;
  /** How long after its window's end a repartitioned windowed table keeps each row. Undefined means for ever. */
  readonly keepMs?: number | undefined;
  /** Set for a join of two streams. */
  readonly within: JoinWindow | undefined;
  /** Set for a join of a stream with a table that keeps the versions of its rows, so that a late record finds the row of its time. */
  readonly keepsVersions?: true | undefined;
}

/** The time bounds of a join of two streams. */
export interface JoinWindow {
  readonly beforeMs: number;
  readonly afterMs: number;
  /** How long after its window a row is kept for partners that come out of order. */
  readonly graceMs: number;
  /** True if an outer join emits an unmatched row at once. */
  readonly isEager: boolean;
  /** How long after its window an unmatched row waits, also by the clock. If it is missing, the join follows Kafka Streams. */
  readonly waitMs?: number | undefined;
  /** See `PlannedWindow`. */
  readonly isGraceImplied?: true | undefined;
}

/** Keeps the first rows of each group. It appends the rank to the row. Its key is an array of the group's keys and the rank. */
export interface RankStep {
  readonly kind: 'rank';
  readonly input: Step;
  readonly name: string;
  readonly keys: readonly Checked[];
  readonly orderBy: readonly PlannedOrdering[];
  readonly limit: number;
  /**
   * Set if the input's rows are windows. Each row expires `keepMs` after its window's end. `isPerWindow` is true if a group's rows all
   * expire together, in which case no changes of rank are written.
   */
  readonly expiry?: { readonly keepMs: number; readonly isPerWindow: boolean } | undefined;
}

/** One operator of a streaming query's plan. Steps form a tree, whose leaves read the sources. */
export type Step = SourceStep | FilterStep | ProjectStep | ExplodeStep | RekeyStep | AggregateStep | JoinStep | RankStep;

/** The stored plan of a streaming query. */
export interface Plan {
  readonly version: number;
  /**
   * The revision of the evaluation rules. If it is missing, the plan keeps the behaviour of Flotilla's first release for a few functions,
   * and for Protobuf `bytes` fields that are absent.
   */
  readonly rules?: 2 | undefined;
  /** `C` sorts a JSON object's keys of the same length by code points. If it is missing, they are sorted by UTF-16 code units. */
  readonly jsonKeyOrder?: 'C' | undefined;
  /** If set, -0 and 0 are one value in GROUP BY and DISTINCT. */
  readonly mergesZeros?: true | undefined;
  /** The dialect that the query was planned in. Read it with {@link dialectOfPlan}. */
  readonly dialect?: DialectName | undefined;
  /** The last step. If there is a sink, this step's row has the sink's columns. */
  readonly root: Step;
  /** The steps of a materialized view. `root` then only lists the view's inputs. */
  readonly view?: ViewPlan | undefined;
  readonly sink?: Source | undefined;
  /** The column that sets the timestamp of the records written to the sink. */
  readonly timestamp?: TimestampColumn | undefined;
  readonly settings: Readonly<Record<string, string>>;
  /** Rows of tables and aggregates expire this long after their last change. */
  readonly ttlMs?: number | undefined;
  readonly deadLetterTopic?: string | undefined;
}

/** Returns the dialect of a plan. Plans before version 5 name only PostgreSQL's. */
export function dialectOfPlan({ dialect }: Pick<Plan, 'dialect'>): DialectName {
  return dialect ?? 'ksqldb';
}

export function inputsOf(step: Step): Step[] {
  if (step.kind === 'source') return [];
  return step.kind === 'join' ? [step.left.input, step.right.input] : [step.input];
}

/** Returns the step and all before it, each after its inputs. */
export function stepsOf(step: Step): Step[] {
  return [...inputsOf(step).flatMap(stepsOf), step];
}

/** Returns a copy of a tree of steps, in which `convert` has replaced each step by one of the same kind. It sees the original steps. */
export function withSteps<Root extends Step>(root: Root, convert: (step: Step) => Step): Root {
  const step = convert(root);
  if (step.kind === 'source') return step as Root;
  if (step.kind !== 'join') return { ...step, input: withSteps(step.input, convert) } as Root;
  const [left, right] = [step.left, step.right].map((side) => ({ ...side, input: withSteps(side.input, convert) }));
  return { ...step, left, right } as Root;
}

/** Returns the sources that the step reads, from left to right. */
export function sourcesOf(step: Step): Source[] {
  return stepsOf(step).flatMap((each) => (each.kind === 'source' ? each.source : []));
}

export function kindOf(step: Step): SourceKind {
  if (step.kind === 'source') return step.source.kind;
  return step.kind === 'aggregate' || step.kind === 'rank' ? 'TABLE' : kindOf(inputsOf(step)[0] as Step);
}

/** Whether the step or one of its inputs computes a group whose key is null, or reads a table that has one. */
export function hasNullGroups(step: Step): boolean {
  return computesNullGroups(step) || sourcesOf(step).some(({ hasNullKey }) => hasNullKey);
}

export function computesNullGroups(step: Step): boolean {
  return stepsOf(step).some((each) => each.kind === 'aggregate' && each.keepsNullKeys);
}
