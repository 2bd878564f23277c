/**
 * Counts the failures of expressions over the results of aggregates. Those results are provisional: COUNT(*) is 0 before the first row
 * arrives, although the input has rows. So such a failure stops the view only if no later change has deleted its row within
 * {@link CORRECTION_MS}. The value is null until then.
 *
 * The count is in the store of the task's operator. The section `f` has the last error's message, and the ids of the groups that fail.
 */
import { messageOf } from '../../../base/errors.ts';
import type { Counter, Section, Store } from '../../../streams/state/store.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import { RowError } from '../../errors.ts';

/** Shorter than the time after which a query that was started again counts as recovered. */
export const CORRECTION_MS = 3_000;
const MESSAGE = 'message';
const GROUP = 'group ';

export class ProvisionalFailures {
  /** When the present failures become final, in milliseconds since 1970. Infinity if there are none. */
  dueAtMs = Number.POSITIVE_INFINITY;
  readonly #count: Counter;
  readonly #entries: Section<string>;
  readonly #nowMs: () => number;

  constructor(store: Store, nowMs: () => number) {
    this.#count = store.counter('failures');
    this.#entries = store.section('f', structuredValues as Codec<string>);
    this.#nowMs = nowMs;
    this.#change(0);
  }

  /** Counts the failure of a row that is added, or takes it back if `weight` is negative. */
  addRow(weight: number, error: unknown): void {
    if (weight > 0) this.#entries.set(MESSAGE, messageOf(error));
    this.#change(weight);
  }

  /** Counts the failure of a group whose old row is never computed again. {@link forgetGroup} takes it back. */
  addGroup(id: string, error: unknown): void {
    this.#entries.set(GROUP + id, '');
    this.addRow(1, error);
  }

  forgetGroup(id: string): void {
    if (this.#count.value === 0 || this.#entries.get(GROUP + id) === undefined) return;
    this.#entries.set(GROUP + id, undefined);
    this.#change(-1);
  }

  /** Returns the last error and forgets all failures, if they have become final. */
  takeFinal(): RowError | undefined {
    if (this.#nowMs() < this.dueAtMs) return undefined;
    this.#change(-this.#count.value);
    return new RowError(this.#entries.get(MESSAGE) ?? '');
  }

  #change(by: number): void {
    // A deleted row is not in the count if its failure has become final.
    this.#count.value = Math.max(0, this.#count.value + by);
    this.dueAtMs = this.#count.value === 0 ? Number.POSITIVE_INFINITY : Math.min(this.dueAtMs, this.#nowMs() + CORRECTION_MS);
  }
}
