/** The records that a group did not finish. The counts only grow, so they outlast the rows of dead records, and a reset. */
import { Cause } from './changes.ts';
import type { RecordTable } from './record-table.ts';

/** A count, and the last record in it. */
export interface Tally {
  count: number;
  /** How many of them an operator has retried or discarded. */
  cleared: number;
  offset: number;
  /** Milliseconds since the epoch, or 0 if that and the offset are unknown. */
  atMs: number;
  /** 0 for a record that did not die. */
  cause: Cause | 0;
  /** What its worker said. */
  message: string;
}

export interface Losses {
  /** When the counting began, in milliseconds since the epoch. */
  readonly sinceMs: number;
  /** Without those that expired. */
  readonly died: Tally;
  readonly expired: Tally;
  /** They left the log before the group had finished them. */
  readonly deleted: Tally;
}

export function tallyOf(losses: Losses, cause: number): Tally {
  return cause === Cause.expired ? losses.expired : losses.died;
}

/** Begins with what a queue knows without counting: its dead rows, and the number of deleted records. */
export function knownLosses({ dead, lost }: { readonly dead: RecordTable; readonly lost: number }, sinceMs: number): Losses {
  const tally = (count: number): Tally => ({ count, cleared: 0, offset: 0, atMs: 0, cause: 0, message: '' });
  const losses = { sinceMs, died: tally(0), expired: tally(0), deleted: tally(lost) };
  for (const { offset, timeMs, cause } of dead.rows()) {
    const own = tallyOf(losses, cause);
    own.count++;
    if (timeMs >= own.atMs) Object.assign(own, { offset, atMs: timeMs, cause });
  }
  return losses;
}
