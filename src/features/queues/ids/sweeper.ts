/**
 * Checks job ids for duplicates in the background when no worker is reading, and removes ids that are no longer needed from the id table.
 */
import { FlotillaError } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { idTimeOf } from '../../../broker/partition/id-arrivals.ts';
import { type IdRow, RowKind } from '../../../queue/ids/id-row.ts';
import { FIRST_KEY } from '../../../queue/ids/id-table.ts';
import type { JobIds } from '../../../queue/ids/job-ids.ts';
import { isInWindow } from '../../../queue/ids/window.ts';
import type { QueueState } from '../../../queue/queue-state.ts';
import type { QueueContext } from '../context.ts';

/**
 * The number of rows of the id table that one sweep examines. If the sweep removes at least a tenth of them, the next sweep follows after
 * only {@link BUSY_MS}.
 */
const ROUND_ROWS = 5_000;
const BUSY_MS = 10;
const USUAL_MS = 1_000;
const IDLE_MS = 10_000;
/**
 * If a topic has no groups, job ids older than the deduplication window are kept only while the id table is filled to at most this
 * fraction. Such a topic may not be used as a queue at all.
 */
const SHARE_WITHOUT_GROUPS = 0.75;

/** Walks through one partition's id table in periodic rounds, and starts over at the end. It lives for one term of the leader. */
export class IdSweeper {
  readonly #context: QueueContext;
  readonly #task: PeriodicTask;
  /** The log's end when this leader began. Records below it may have ids that an earlier leader accepted. */
  readonly #inheritedTo: number;
  #from = FIRST_KEY;
  #intervalMs = BUSY_MS;

  constructor(context: QueueContext) {
    this.#context = context;
    this.#inheritedTo = context.partition.logEndOffset;
    const round = () =>
      this.#round().catch((error: unknown) => {
        // Ignores operating errors: the next round retries, and workers see the same error in their own requests.
        if (!(error instanceof FlotillaError)) throw error;
      });
    this.#task = new PeriodicTask(context.environment, () => this.#intervalMs, round);
    this.#task.start();
  }

  close(): void {
    void this.#task.stop();
  }

  async #round(): Promise<void> {
    const { ids, writer, partition } = this.#context;
    this.#intervalMs = USUAL_MS;
    await ids.catchUp();
    const { state, position } = ids;
    if (state === undefined) return;
    if (state.arrivals.length === 0 && state.table.size < ROUND_ROWS) this.#intervalMs = IDLE_MS;
    ids.notePartitions();
    const hasPassed = state.arrivals.some(({ offset }) => offset < position) && position >= this.#inheritedTo;
    if (hasPassed && partition.idArrivals.endAt(position)) void writer.write({ type: 'idsEnded', offset: position });
    this.#forget(state);
    await writer.committed();
  }

  #forget(state: JobIds): void {
    const { partition, writer } = this.#context;
    const groups = [...(partition.state.queues?.groups.values() ?? [])];
    const listed = state.table.list(this.#from, ROUND_ROWS);
    this.#from = listed[ROUND_ROWS - 1] ?? FIRST_KEY;
    const isNeeded = this.#needs(state, groups);
    const rows = listed.filter((row) => !isNeeded(row));
    // Chooses the offset below which the offsets of duplicate and cancelled jobs are forgotten. A group that is behind the log's start
    // still needs them, or it would count those jobs as lost.
    const startOffset = Math.min(partition.logStartOffset, ...groups.map(({ nextOffset }) => nextOffset));
    if (rows.length > 0 || state.skipped.hasBlockBelow(startOffset)) void writer.write({ type: 'idsForgotten', rows, startOffset });
    if (rows.length >= ROUND_ROWS / 10) this.#intervalMs = BUSY_MS;
  }

  #needs({ arrivals, table, rescheduled }: JobIds, groups: readonly QueueState[]): (row: IdRow) => boolean {
    const { partition, clock, ids } = this.#context;
    const { jobIdWindowMs: windowMs, maxJobIds } = partition.idSettings;
    const { position } = ids;
    const nowMs = idTimeOf(clock);
    // An id is also kept if it was in the deduplication window when the oldest unchecked record arrived, because that record may be a
    // duplicate of it.
    const uncheckedMs = position < partition.logEndOffset ? (arrivals[0]?.atMs ?? nowMs) : nowMs;
    const isRoomy = table.size <= maxJobIds * SHARE_WITHOUT_GROUPS;
    const delayedFrom = partition.state.queues?.heldFrom(nowMs) ?? 0;
    return (row) => {
      const { offset } = row;
      if (offset < partition.logStartOffset) return false;
      if (isInWindow(row, nowMs, windowMs) || isInWindow(row, uncheckedMs, windowMs)) return true;
      if (row.kind === RowKind.cancelled) return false;
      if (groups.length === 0) return isRoomy || offset >= delayedFrom || rescheduled.get(offset) !== undefined;
      return groups.some(({ nextOffset, open, dead }) => offset >= nextOffset || (open.get(offset) ?? dead.get(offset)) !== undefined);
    };
  }
}
