/** Describes which collections a MongoDB source watches and copies. Each source derives this from its own configuration. */
import type { Document } from 'mongodb';
import type { DocumentFields } from '../bson.ts';

/** One stage of a MongoDB aggregation pipeline. */
export type Stage = DocumentFields | Document;

/** Which collections a source watches, and the options of its change stream. */
export interface WatchOptions {
  /** The database to watch, or '' for all. */
  readonly database: string;
  /** The collection to watch, or '' for all. */
  readonly collection: string;
  /** The configuration keys that set the database and the collection, for messages. */
  readonly keys: { readonly database: string; readonly collection: string };
  readonly showsExpandedEvents: boolean;
  /** Whether a dropped or renamed collection becomes a warning and a loss. A source that marks it as stale needs neither. */
  readonly warnsOfRemovals: boolean;
  /** The change stream's pipeline. Its last stage may be `$changeStreamSplitLargeEvent`. */
  readonly stages: readonly Stage[];
  /** The change stream option `fullDocument`, or `default` to leave it unset. `before` is the same for `fullDocumentBeforeChange`. */
  readonly after: string;
  readonly before: string;
  readonly batchSize: number;
  /** The longest time between two batches of an idle stream, if that must be shorter than the default. */
  readonly idleMs?: number | undefined;
  /** Whether a namespace is captured. It is `DATABASE.COLLECTION`, or just the name of a dropped database. */
  captures(namespace: string): boolean;
  /** Returns true if the initial copy of existing documents includes this collection. */
  copies(namespace: string): boolean;
  /**
   * Returns the aggregation stages for a collection's initial copy. The `documents` stages run on the stored documents, and the `events`
   * stages on the insert events that are built from them.
   */
  copyStages(namespace: string): { readonly documents: readonly Stage[]; readonly events: readonly Stage[] };
  /**
   * Advice for error messages. `copyAgain` is a clause that says how to repeat the initial copy, and `tooLarge` a sentence that says how to
   * handle events over 16 MiB. `timeSeries` has the key that leaves a time series out, and a sentence that says how.
   */
  readonly advice: {
    readonly copyAgain: string;
    readonly tooLarge: string;
    readonly timeSeries: { readonly key: string; readonly remedy: string };
  };
}

export const SPLIT = '$changeStreamSplitLargeEvent';

export function isSplit(stage: Stage | undefined): boolean {
  return stage instanceof Map ? stage.has(SPLIT) : stage?.[SPLIT] !== undefined;
}

/** Returns `DATABASE.COLLECTION` for an event's `ns` or `to`. */
export function namespaceOf(ns: unknown): string | undefined {
  return ns instanceof Map ? [ns.get('db'), ns.get('coll')].filter(Boolean).join('.') : undefined;
}
