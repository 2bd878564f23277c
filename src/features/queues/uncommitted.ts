/**
 * The leader's decisions about one queue that are not committed yet. The replicated state shows only committed ones, so the leader looks at
 * both before it decides more. A record with an uncommitted change gets no other until that one has committed.
 */
import type { Cause, RecordsChange } from '../../queue/changes.ts';
import { hasFailed, MAX_DEAD, type QueueState } from '../../queue/queue-state.ts';
import type { QueueContext } from './context.ts';

/** What a worker has said about a failed delivery. */
export interface Failure {
  readonly message?: string | undefined;
  readonly stack?: string | undefined;
}

/** Writes one queue's changes, and remembers which offsets and keys they affect until they commit. */
export class Uncommitted {
  /** The first offset that the leader has not read for this group. */
  nextOffset: number;
  /** The number of records whose death is not committed yet. */
  dying = 0;
  readonly #context: QueueContext;
  readonly #state: QueueState;
  readonly #groupId: string;
  readonly #committed: () => void;
  readonly #offsets = new Set<number>();
  /**
   * For each key's hash, the number of records with an uncommitted change that adds them to the key's line (its unfinished records, in
   * order).
   */
  readonly #joining = new Map<number, number>();
  #isCounting: boolean;

  /** `committed` is called after each commit that may have made records available. */
  constructor(context: QueueContext, groupId: string, state: QueueState, committed: () => void) {
    this.#context = context;
    this.#state = state;
    this.#groupId = groupId;
    this.#committed = committed;
    this.nextOffset = state.nextOffset;
    this.#isCounting = state.losses !== undefined;
  }

  has(offset: number): boolean {
    return this.#offsets.has(offset);
  }

  isJoining(key: number): boolean {
    return this.#joining.has(key);
  }

  /**
   * Notes that a record is being added to its key's line, the ordered list of unfinished records with that key. Pass the key to {@link
   * joined} once the change is written.
   */
  join(key: number): void {
    this.#joining.set(key, (this.#joining.get(key) ?? 0) + 1);
  }

  joined(keys: readonly number[]): void {
    if (keys.length === 0) return;
    this.#afterCommit(() => {
      for (const key of keys) {
        const left = (this.#joining.get(key) ?? 0) - 1;
        if (left > 0) this.#joining.set(key, left);
        else this.#joining.delete(key);
      }
    });
  }

  /** Writes a change that leaves its records unlocked, and marks them as unavailable until it commits. The offsets must be ascending. */
  write(change: Extract<RecordsChange, { readonly offsets: unknown }>): void {
    const { offsets } = change;
    if (offsets.length === 0) return;
    for (const offset of offsets) this.#offsets.add(offset);
    void this.#context.writer.write(change);
    this.#afterCommit(() => {
      for (const offset of offsets) this.#offsets.delete(offset);
    });
  }

  /**
   * Starts the queue's statistics of dead and lost records, unless they have already started. Call it before a change that adds to those
   * statistics or removes dead records.
   */
  countLosses(): void {
    const { writer, clock } = this.#context;
    if (this.#isCounting) return;
    this.#isCounting = true;
    void writer.write({ type: 'counted', groupId: this.#groupId, sinceMs: Math.max(1, clock.earliestMs()) });
  }

  /** Marks the records as dead, and stores why they failed. */
  bury(offsets: readonly number[], cause: Cause, failure: Failure = {}): void {
    if (offsets.length === 0) return;
    const { clock, counts, settingsOf } = this.#context;
    const groupId = this.#groupId;
    const isCopied = settingsOf(groupId).deadLetterTopic !== '';
    counts.died += offsets.length;
    this.countLosses();
    this.#makeRoom(offsets.length);
    this.dying += offsets.length;
    this.write({
      type: 'died',
      groupId,
      offsets,
      cause,
      atMs: Math.max(0, clock.earliestMs()),
      isCopied,
      message: isCopied || this.#isCounting ? (failure.message ?? '') : '',
    });
    this.#afterCommit(() => (this.dying -= offsets.length));
    this.explain(offsets, failure);
  }

  /** Stores why the records failed. If there is no message, they keep their earlier one. */
  explain(offsets: readonly number[], { message, stack }: Failure): void {
    if (offsets.length === 0) return;
    const { writer } = this.#context;
    const groupId = this.#groupId;
    if (message) void writer.write({ type: 'explained', groupId, offsets, message });
    if (stack) void writer.write({ type: 'traced', groupId, offsets, stack });
  }

  /** Discards the oldest expired records if `count` more dead ones would not fit, because the state might otherwise forget failed ones. */
  #makeRoom(count: number): void {
    const { dead, failed } = this.#state;
    const excess = dead.size + this.dying + count - MAX_DEAD;
    if (excess <= 0 || failed === 0 || failed === dead.size) return;
    const expired = dead.list(0, excess, (row) => !hasFailed(row) && !this.has(row.offset));
    this.write({ type: 'discarded', groupId: this.#groupId, offsets: expired.map(({ offset }) => offset) });
  }

  /** Calls `forget` once all changes so far have committed. If they never do, the leadership has ended, and this object is discarded. */
  #afterCommit(forget: () => void): void {
    const committed = () => {
      forget();
      this.#committed();
    };
    this.#context.writer.committed().then(committed, () => undefined);
  }
}
