/**
 * Writes the state changes of a partition's queues to the partition's log. Changes made in the same turn of the event loop share one log
 * entry, whichever group or worker made them.
 */
import type { DecisionHold } from '../../base/decision-hold.ts';
import type { Scheduler } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { proposeChanges } from '../../broker/partition/delayed-records.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { QueueChange } from '../../queue/changes.ts';

/** A log entry takes no more changes once they cover this many records. A record takes at most about 20 bytes. */
const ENTRY_RECORDS = 10_000;
/** Queues stop reading the log while changes to this many records are uncommitted. */
const MAX_UNCOMMITTED_RECORDS = 20_000;
/** The size of a change is measured in records. This many characters of text, such as an error message, count as one record. */
const RECORD_CHARACTERS = 8;
const RETRY_MS = 10;

/** A log entry that is still collecting changes, and has not been proposed yet. */
interface DraftEntry {
  readonly changes: QueueChange[];
  records: number;
  readonly commit: PromiseWithResolvers<void>;
}

/**
 * Batches queue changes into log entries, for one term of the partition's leader. Changes are proposed and committed in call order. A
 * proposal that the log refuses is retried, because later changes build on it. After {@link close}, every write rejects.
 */
export class ChangeWriter {
  readonly #partition: Partition;
  readonly #scheduler: Scheduler;
  readonly #hold: DecisionHold;
  readonly #term: number;
  readonly #generation: number | undefined;
  /** The entries that are not proposed yet, in order. */
  readonly #drafts: DraftEntry[] = [];
  #last: Promise<void> = Promise.resolve();
  #uncommitted = 0;
  #closed: FlotillaError | undefined;

  /** The writer is bound to the partition's current term, and writes nothing in a later one. */
  constructor(partition: Partition, scheduler: Scheduler, hold: DecisionHold) {
    this.#partition = partition;
    this.#scheduler = scheduler;
    this.#hold = hold;
    this.#term = partition.leaderEpoch;
    this.#generation = partition.state.mirror?.generation;
  }

  /**
   * True while this writer may write. It becomes false permanently when this broker's leadership ends, or when the partition becomes a
   * mirror: a read-only copy of another cluster's partition, which takes its queue state from that cluster.
   */
  get mayWrite(): boolean {
    const { isMirror, state } = this.#partition;
    return this.#leads && !isMirror && state.mirror?.generation === this.#generation;
  }

  /** How many more records the queues may read from the log before they must wait for their pending changes to commit. */
  get room(): number {
    return MAX_UNCOMMITTED_RECORDS - this.#uncommitted;
  }

  /**
   * Adds the change to the next log entry, and resolves once this broker has applied that entry. `records` is the size of the change,
   * measured in records.
   *
   * The promise rejects only if the leadership ends, in which case the change may still commit. The caller may ignore the promise: a
   * rejection is not reported as unhandled.
   */
  write(change: QueueChange, records = sizeOf(change)): Promise<void> {
    if (this.#closed !== undefined) return this.#last;
    const last = this.#drafts.at(-1);
    const draft = last !== undefined && last.records < ENTRY_RECORDS ? last : this.#newDraft();
    draft.changes.push(change);
    draft.records += records;
    this.#uncommitted += records;
    return draft.commit.promise;
  }

  /** Resolves once all changes so far are applied. */
  committed(): Promise<void> {
    return this.#last;
  }

  close(error: FlotillaError): void {
    this.#closed = error;
    this.#last = Promise.reject(error);
    this.#last.catch(() => undefined);
    for (const { commit } of this.#drafts.splice(0)) commit.reject(error);
  }

  #newDraft(): DraftEntry {
    const draft = { changes: [], records: 0, commit: Promise.withResolvers<void>() };
    this.#last = draft.commit.promise;
    this.#last.catch(() => undefined);
    if (this.#drafts.push(draft) === 1) this.#scheduler.nextTurn(() => this.#propose());
    return draft;
  }

  #propose(): void {
    if (this.#hold.postpones(() => this.#propose())) return;
    const { replica, state } = this.#partition;
    for (let draft = this.#drafts[0]; draft !== undefined; draft = this.#drafts[0]) {
      const index = this.mayWrite ? this.#tryPropose(() => proposeChanges(replica, (draft as DraftEntry).changes)) : undefined;
      if (index === undefined) {
        // The log refused the entry. Retries later instead of dropping it, because later changes build on the changes in it. The retries
        // end when the writer is closed.
        this.#scheduler.after(RETRY_MS, () => this.#propose());
        return;
      }
      this.#drafts.shift();
      const { records, commit } = draft;
      state.untilApplied(index, Number.POSITIVE_INFINITY).then(() => {
        this.#uncommitted -= records;
        // The entry that was applied at this index may be a newer leader's.
        if (this.#leads) commit.resolve();
        else commit.reject(state.notLeader('the leader changed before the change was committed'));
      }, commit.reject);
    }
  }

  get #leads(): boolean {
    return this.#partition.isLeader && this.#partition.leaderEpoch === this.#term;
  }

  /**
   * Returns the proposal's index, or undefined if the log refuses it. The log does so during a leadership transfer, and while too many
   * entries are uncommitted.
   */
  #tryPropose(propose: () => number): number | undefined {
    try {
      return propose();
    } catch (error) {
      if (error instanceof FlotillaError) return undefined;
      throw error;
    }
  }
}

function sizeOf(change: QueueChange): number {
  const failure = 'message' in change ? change.message : 'stack' in change ? change.stack : '';
  const texts = ('groupId' in change ? change.groupId.length : 0) + failure.length;
  const records = 'offsets' in change ? change.offsets.length : 'records' in change ? change.records.length : 0;
  const ids = ('rows' in change ? change.rows.length : 0) + ('duplicates' in change ? change.duplicates.length : 0);
  return 1 + records + ids + Math.floor(texts / RECORD_CHARACTERS);
}
