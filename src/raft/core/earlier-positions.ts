/**
 * Remembers the terms, offsets and chain hashes of the entries that most recently left memory, so that replicas can still compare their
 * logs at those indexes (divergence.ts).
 */
import type { LogPosition } from '../../entry/types.ts';

/** How many positions are kept at least. The list grows to twice this, and then drops its older half. */
const KEPT = 1024;
const FIELDS = 4;

export class EarlierPositions {
  #firstIndex: number;
  /**
   * Four numbers for each position: term, nextOffset, chainHigh and chainLow. They are stored flat, because an object for each entry would
   * live long enough to fill V8's old generation.
   */
  #fields: number[] = [];

  constructor(firstIndex: number) {
    this.#firstIndex = firstIndex;
  }

  /** Adds the position that follows the last one. */
  push({ term, nextOffset, chainHigh, chainLow }: LogPosition): void {
    if (this.#fields.length === 2 * KEPT * FIELDS) {
      this.#fields = this.#fields.slice(KEPT * FIELDS);
      this.#firstIndex += KEPT;
    }
    this.#fields.push(term, nextOffset, chainHigh, chainLow);
  }

  at(index: number): LogPosition | undefined {
    const at = (index - this.#firstIndex) * FIELDS;
    if (at < 0 || at >= this.#fields.length) return undefined;
    const [term, nextOffset, chainHigh, chainLow] = this.#fields.slice(at, at + FIELDS) as [number, number, number, number];
    return { index, term, nextOffset, chainHigh, chainLow };
  }
}
