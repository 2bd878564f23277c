/** Detects the rows of a table that lookups have missed, because a row with a later time came before them in their partition. */
import type { InputTiming } from '../topology/timing.ts';

/** Disorder up to this much is not reported, because concurrent producers normally cause some. */
const USUAL_DISORDER_MS = 1_000;

export class RowOrder {
  readonly #inputs: readonly InputTiming[];
  readonly #highest: number[];
  #lookedUpAt = -1;

  constructor(inputs: readonly InputTiming[]) {
    this.#inputs = inputs;
    this.#highest = inputs.map(() => -1);
  }

  /**
   * Call it for each record. Returns true for a table's row that arrives out of order, after a stream's record of the same or a later time.
   */
  wasHidden(input: number, timestamp: number): boolean {
    const { isTable, readsAhead } = this.#inputs[input] as InputTiming;
    if (readsAhead) return false;
    if (!isTable) {
      this.#lookedUpAt = Math.max(this.#lookedUpAt, timestamp);
      return false;
    }
    const highest = Math.max(this.#highest[input] ?? -1, timestamp);
    this.#highest[input] = highest;
    return timestamp <= this.#lookedUpAt && timestamp + USUAL_DISORDER_MS < highest;
  }
}
