import { assert } from '../../base/assert.ts';
import type { ReplicaId } from '../../base/ids.ts';
import type { HardState } from '../../entry/types.ts';
import type { RaftLog } from './log.ts';
import type { PersistUnit } from './types.ts';

/** A write to the write-ahead log (a PersistUnit) that the host has not completed yet, and the state that it will make durable. */
interface PendingUnit {
  readonly token: number;
  /** The log is durable up to this index once this write completes. It is lowered if a later truncation removes entries of the write. */
  lastIndex: number;
  readonly term: number;
  readonly vote: ReplicaId | 0;
}

/**
 * Tracks the writes (PersistUnits) that the host has been given but has not completed, oldest first. A truncation lowers the index that the
 * writes in flight will make durable. A write that completes after the truncation therefore marks neither the removed entries nor their
 * replacements as durable (hazards B07, B09). Writes complete in order, so durability never goes backwards (hazard B08).
 */
export class PersistQueue {
  readonly #units: PendingUnit[] = [];
  #issued = 0;
  #completed = 0;
  /** The newest term and vote that are durable. */
  durableTerm: number;
  durableVote: ReplicaId | 0;
  /** The last hard state handed to the host. */
  #hardState: HardState;

  constructor(hardState: HardState) {
    this.durableTerm = hardState.term;
    this.durableVote = hardState.vote;
    this.#hardState = hardState;
  }

  /** Reports whether this term or vote has not yet been handed to the host. */
  hasChanged(term: number, vote: ReplicaId | 0): boolean {
    return term !== this.#hardState.term || vote !== this.#hardState.vote;
  }

  /**
   * Returns the next write for the write-ahead log, or undefined if there is none. `waiting` is true if responses must wait for the writes
   * in flight. An empty write is then returned, so that its completion releases them.
   */
  take(log: RaftLog, term: number, vote: ReplicaId | 0, waiting: boolean): PersistUnit | undefined {
    const { truncateTo, entries } = log.takeUnstable();
    // The commit index may cover only entries that are already durable. The log may write a unit in several frames, and a crash may leave
    // only the first of them.
    const commit = Math.max(this.#hardState.commit, Math.min(log.commitIndex, log.durableIndex));
    // The commit index is written along with entries. It is not worth a write of its own.
    const commitMoved = entries.length > 0 && commit !== this.#hardState.commit;
    const hardState = this.hasChanged(term, vote) || commitMoved ? { term, vote, commit } : undefined;
    const empty = hardState === undefined && truncateTo === undefined && entries.length === 0;
    if (empty && (this.isEmpty || !waiting)) return undefined;
    if (hardState !== undefined) this.#hardState = hardState;
    return { token: this.#issue(log.lastIndex, term, vote), hardState, truncateTo, entries };
  }

  get isEmpty(): boolean {
    return this.#units.length === 0;
  }

  truncateTo(index: number): void {
    for (const unit of this.#units) unit.lastIndex = Math.min(unit.lastIndex, index);
  }

  /**
   * Marks the write with this token, and all earlier ones, as complete. Returns the index up to which the log is now durable, or undefined
   * if the write was already complete.
   */
  complete(token: number): number | undefined {
    assert(token <= this.#issued, 'only what was handed out is persisted', { token, issued: this.#issued });
    if (token <= this.#completed) return undefined;
    const done = this.#units.splice(0, token - this.#completed);
    this.#completed = token;
    const last = done.at(-1);
    assert(last?.token === token, 'persist units complete in order', { token, last });
    this.durableTerm = last.term;
    this.durableVote = last.vote;
    return last.lastIndex;
  }

  #issue(lastIndex: number, term: number, vote: ReplicaId | 0): number {
    const token = ++this.#issued;
    this.#units.push({ token, lastIndex, term, vote });
    return token;
  }
}
