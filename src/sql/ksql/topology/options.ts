/** What the builder of a topology needs besides the plan. */

import type { Policies } from '../../../streams/task/policy.ts';
import type { Key } from '../../execution/keys.ts';
import type { SchemaListener } from '../../execution/records.ts';
import type { Registry } from '../../formats/layout.ts';
import type { Functions, Host } from '../../functions/definition.ts';
import type { FieldNotes } from '../../guess/notes.ts';
import type { Row } from '../../types.ts';

export interface BuildOptions {
  readonly application: string;
  /** The id of a persistent query, for the advice in its errors. */
  readonly queryId?: string | undefined;
  readonly functions: Functions;
  readonly host: Host;
  readonly registry: Registry;
  readonly signal: AbortSignal;
  /** True if each partition of the sink must be in the order of event time, for the queries that may read it. */
  readonly ordersSink?: boolean | undefined;
  /** For a view, returns false while it is built to replace another, and must not write to its topic. Default: always true. */
  readonly isLive?: (() => boolean) | undefined;
  /** For a view, returns false until it has read the records that its inputs had at its creation. Default: always true. */
  readonly hasCaughtUp?: (() => boolean) | undefined;
  readonly onFailure?: Policies['onFailure'];
  /** Collects the ways in which records differ from the schemas that the planner inferred from sample records. */
  readonly notes?: FieldNotes | undefined;
  readonly schemas?: SchemaListener | undefined;
  /**
   * Called with each result of a plan that has no sink topic, such as a push query's. A null row is a tombstone. `old` is the row that
   * it replaces, if the result is a table and the plan reads a captured one.
   */
  readonly emit?: ((key: Key, row: Row | null, old: Row | null) => void) | undefined;
}
