/**
 * The failed rows that a step with state holds back. A later change may delete such a row: a table's next record corrects it, or COUNT(*)
 * is 0 only until the first row arrives. So the view stops only if a row is still held after {@link CORRECTION_MS}.
 *
 * The tree `h` of the step's store has the rows by their ids, and the counter {@link HELD_COUNTER} has their number.
 */
import { AFTER_ALL } from '../../../streams/state/disk.ts';
import type { Counter, Store } from '../../../streams/state/store.ts';
import { Trees } from '../../../streams/state/trees.ts';
import { structuredValues } from '../../../streams/state/values.ts';
import type { Row } from '../../types.ts';

/** Shorter than the time after which a query that was started again counts as recovered. */
export const CORRECTION_MS = 3_000;
export const HELD_COUNTER = 'held';
const TREE = '';

export interface HeldRow {
  /** What the later steps would have without the failure. Null if that is no row. */
  readonly row: Row | null;
  readonly copies: number;
  /** The row that the later steps keep instead, if any. */
  readonly standIn: Row | null;
  /** The message of the failure. */
  readonly message: string;
  /** True if the row's record could not be read. Otherwise a later step has failed on the row, and will do so again. */
  readonly isUnreadable: boolean;
}

export class HeldRows {
  readonly #count: Counter;
  readonly #rows: Trees;

  constructor(store: Store) {
    this.#count = store.counter(HELD_COUNTER);
    this.#rows = new Trees(store, 'h');
  }

  get isEmpty(): boolean {
    return this.#count.value === 0;
  }

  /** Adds a row under an id that has none. */
  add(id: string, held: HeldRow): void {
    this.#rows.set(TREE, id, structuredValues.encode(held));
    this.#count.value++;
  }

  /** Removes and returns the row of an id, if one is held. */
  take(id: string): HeldRow | undefined {
    const text = this.isEmpty ? undefined : this.#rows.get(TREE, id);
    if (text === undefined) return undefined;
    this.#rows.delete(TREE, id);
    this.#count.value--;
    return structuredValues.decode(text) as HeldRow;
  }

  /** Returns up to `limit` rows with their ids. */
  first(limit: number): [id: string, held: HeldRow][] {
    const entries = this.#rows.range(TREE, { from: '', to: AFTER_ALL }, limit);
    return entries.map(([id, text]) => [id, structuredValues.decode(text) as HeldRow]);
  }
}
