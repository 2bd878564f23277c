/**
 * What a connector did not deliver. The status topic has a `Tally` as JSON for each key `["losses", NAME, KIND, UNIT, SCOPE]`. A scope has
 * one writer at a time: it is a partition that a sink reads, or a task. The health report adds them up.
 */
import type { RecordPlace } from './flows.ts';

/** `dead`: skipped, and kept as a dead letter. `overtaken`: deleted before a sink had stored it. The others are those of `Loss`. */
export type LossKind = 'skipped' | 'dead' | 'ignored' | 'lost' | 'overtaken';
export type LossUnit = 'record' | 'file' | 'value' | 'gap';

/** The offsets from the first number to before the second. */
export type OffsetRun = [from: number, to: number];

/** The fields are those of `ComponentFinding`. */
export interface LastLoss {
  readonly cause: string;
  readonly detail?: string | undefined;
  readonly place: RecordPlace;
  readonly remedy: string;
  readonly atMs: number;
}

export interface Tally {
  readonly version: 1;
  /** That of the definition. A tally with another one is from an earlier connector of this name. */
  readonly created: number;
  readonly count: number;
  readonly last: LastLoss;
  /** The ids of the warnings that tell of the same losses. */
  readonly warnings: readonly string[];
  /** For a partition: the offsets that are not counted again, in ascending order. */
  readonly counted?: { readonly topicId: string; readonly runs: readonly OffsetRun[] } | undefined;
  /** For a task: the hashes of the latest events' ids, each with its count. */
  readonly events?: readonly (readonly [id: string, count: number])[] | undefined;
}

/** The id of a sink's warning about topics that do not exist. */
export const MISSING_TOPICS = 'missing-topics';
