/** The workload's interface to a transactional producer of any protocol. */
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import type { Outgoing } from './records.ts';

/** Each method rejects if the transaction can no longer commit. */
export interface Writes {
  send(records: readonly Outgoing[]): Promise<void>;
  /** Commits an offset of partition 0 of the kept topic, for the group named after the transactional id. */
  commitOffset(offset: number): Promise<void>;
}

/** The outcome that a producer learns. After `fenced`, the producer is unusable. */
export type ReportedOutcome = TransactionOutcome | 'unknown' | 'fenced';

export interface Producer {
  /** Runs one transaction once it holds the transactional id, and asks for the outcome that `work` gives. It aborts if `work` rejects. */
  transact(work: (writes: Writes) => Promise<TransactionOutcome>): Promise<ReportedOutcome>;
  close(): Promise<void>;
}
