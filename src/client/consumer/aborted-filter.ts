import type { AbortedTransaction } from '../../gen/flotilla/v1/data_pb.ts';
import type { BatchHeader } from '../../record/types.ts';

/**
 * Finds the batches of aborted transactions in one fetch result: those of a listed producer, from the listed offset up to its next marker.
 *
 * Each result lists all that concern it, so nothing is carried over to the next. Compaction may remove a marker between two results, and a
 * reader that still waited for it would drop the producer's next transaction.
 */
export class AbortedFilter {
  /** The last to begin comes first. */
  readonly #ahead: { readonly producerId: number; readonly firstOffset: number }[];
  readonly #aborting = new Set<number>();

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#ahead = aborted
      .map(({ producerId, firstOffset }) => ({ producerId: Number(producerId), firstOffset: Number(firstOffset) }))
      .sort((a, b) => b.firstOffset - a.firstOffset);
  }

  /** Called for each batch of the result in order, markers included. */
  isAborted({ baseOffset, lastOffsetDelta, producerId, isControl, isTransactional }: BatchHeader): boolean {
    for (let next = this.#ahead.at(-1); next && next.firstOffset <= baseOffset + lastOffsetDelta; next = this.#ahead.at(-1)) {
      this.#aborting.add(next.producerId);
      this.#ahead.pop();
    }
    if (isControl) this.#aborting.delete(producerId);
    return isTransactional && this.#aborting.has(producerId);
  }
}
