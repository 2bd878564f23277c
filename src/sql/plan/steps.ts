/**
 * The plan of a streaming query. It is plain JSON. A persistent query stores it, and is never planned again, so an upgrade cannot
 * change what it computes or how its state is laid out. Add kinds and fields, and never change the meaning of one.
 *
 * Each step passes on records with a key and a row. A key of one column is its value, and a key of several is an array. A windowed key is
 * `{ key, start, end }`. A null row is a tombstone.
 */

import type { KeyWindow, Source, TimestampColumn } from '../catalog/source.ts';
import type { Checked, CheckedCall } from '../expressions/checked.ts';
import type { JoinType, SourceKind } from '../syntax/tree.ts';
import type { DialectName } from '../types.ts';

/** The newest that this release runs. `versions.ts` chooses a stored plan's. */
export const PLAN_VERSION = 3;

/** See `firstColumnOf` for its row. */
export interface SourceStep {
  readonly kind: 'source';
  readonly source: Source;
  /** Names a table's store. */
  readonly name: string;
  /** The places in the row that the query reads. Others may be null. Undefined means all. */
  readonly needed: readonly number[] | undefined;
  /** True if the bytes of a key decide its partition, and equal keys have equal bytes. Otherwise state needs a repartition. */
  readonly isPlaced: boolean;
}

export interface FilterStep {
  readonly kind: 'filter';
  readonly input: Step;
  readonly condition: Checked;
}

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
  /** A tombstone has only its old key. This says which places of the row each of that key's columns fills. */
  readonly oldKey: readonly (readonly number[])[];
}

export interface PlannedWindow extends KeyWindow {
  /** A session's gap. */
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
  /** How long a closed window can still be queried. */
  readonly keepMs: number;
  readonly isFinal: boolean;
}

/** Its row has the keys, the window's bounds if there is one, and the results of the calls. Without keys, all rows have the key 1. */
export interface AggregateStep {
  readonly kind: 'aggregate';
  readonly input: Step;
  readonly name: string;
  readonly keys: readonly Checked[];
  readonly calls: readonly CheckedCall[];
  readonly window: PlannedWindow | undefined;
  /** False if the input has these keys already, in the right partitions. */
  readonly moves: boolean;
  /** Null is a key like any other. Without this, a row with a null among its keys is dropped. */
  readonly keepsNullKeys?: true | undefined;
}

export interface JoinSide {
  readonly input: Step;
  readonly width: number;
  readonly keys: readonly Checked[];
  /** True if `keys` are the key that its records have already. */
  readonly isOnKey: boolean;
  /** True if its records must go through a topic to meet those of the other side. */
  readonly moves: boolean;
  /** Set if it is on its key, but in other types: the join's key, over a row that has only the columns of its own key. */
  readonly converted?: readonly Checked[] | undefined;
}

/** Its row has the left row, the right row, and the columns of the key. A join by a foreign key keeps the left key and appends nothing. */
export interface JoinStep {
  readonly kind: 'join';
  readonly name: string;
  readonly type: JoinType;
  readonly left: JoinSide;
  readonly right: JoinSide;
  readonly isForeign: boolean;
  /** The left side's, if the keys are windowed. */
  readonly window: KeyWindow | undefined;
  /** A windowed table that moves keeps each row this long after its window's end. Undefined means for ever. */
  readonly keepMs?: number | undefined;
  /** Set for two streams. An eager join passes a row without a partner on at once. */
  readonly within: { readonly beforeMs: number; readonly afterMs: number; readonly graceMs: number; readonly isEager: boolean } | undefined;
}

export interface PlannedOrdering {
  readonly expression: Checked;
  readonly isDescending: boolean;
  readonly areNullsFirst: boolean;
}

/** Keeps the first rows of each group. It appends the rank to the row. Its key is an array of the group's keys and the rank. */
export interface RankStep {
  readonly kind: 'rank';
  readonly input: Step;
  readonly name: string;
  readonly keys: readonly Checked[];
  readonly orderBy: readonly PlannedOrdering[];
  readonly limit: number;
  /** Set if the rows are windows. Each leaves `keepMs` after its end. If a group's rows all leave together, nothing is written. */
  readonly expiry?: { readonly keepMs: number; readonly isPerWindow: boolean } | undefined;
}

export type Step = SourceStep | FilterStep | ProjectStep | ExplodeStep | RekeyStep | AggregateStep | JoinStep | RankStep;

export interface Plan {
  readonly version: number;
  /** Without it, a few functions and Protobuf's absent bytes follow the rules of the first release. */
  readonly rules?: 2 | undefined;
  /** Without it, the keys of a JSON object that have the same size go by their UTF-16 code units, and not by their code points. */
  readonly jsonKeyOrder?: 'C' | undefined;
  /** Only for EXPLAIN, OR REPLACE and warnings, since the steps hold what follows from it. Default: `ksqldb`. */
  readonly dialect?: DialectName | undefined;
  /** With a sink, its row has the sink's columns. */
  readonly root: Step;
  readonly sink?: Source | undefined;
  /** Stamps the records that go to the sink. */
  readonly timestamp?: TimestampColumn | undefined;
  readonly settings: Readonly<Record<string, string>>;
  /** Rows of tables and aggregates expire this long after their last change. */
  readonly ttlMs?: number | undefined;
  readonly deadLetterTopic?: string | undefined;
}

export function inputsOf(step: Step): Step[] {
  if (step.kind === 'source') return [];
  return step.kind === 'join' ? [step.left.input, step.right.input] : [step.input];
}

/** Returns the step and all before it, each after its inputs. */
export function stepsOf(step: Step): Step[] {
  return [...inputsOf(step).flatMap(stepsOf), step];
}

/** From left to right. */
export function sourcesOf(step: Step): Source[] {
  return stepsOf(step).flatMap((each) => (each.kind === 'source' ? each.source : []));
}

export function kindOf(step: Step): SourceKind {
  if (step.kind === 'source') return step.source.kind;
  return step.kind === 'aggregate' || step.kind === 'rank' ? 'TABLE' : kindOf(inputsOf(step)[0] as Step);
}

/** Whether it computes or reads a group whose key is null. */
export function hasNullGroups(step: Step): boolean {
  return computesNullGroups(step) || sourcesOf(step).some(({ hasNullKey }) => hasNullKey);
}

export function computesNullGroups(step: Step): boolean {
  return stepsOf(step).some((each) => each.kind === 'aggregate' && each.keepsNullKeys);
}
