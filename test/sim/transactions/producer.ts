/** What the workload needs of a transactional producer, whichever protocol it speaks. */
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import type { Outgoing } from './records.ts';

/** Each rejects if the transaction can't commit any more. */
export interface Writes {
  send(records: readonly Outgoing[]): Promise<void>;
  /** For the group that is named like the transactional id, and partition 0 of the kept topic. */
  commitOffset(offset: number): Promise<void>;
}

/** What a producer learns of a transaction. After `fenced` the producer is of no use. */
export type Told = TransactionOutcome | 'unknown' | 'fenced';

export interface Producer {
  /** Runs one transaction once it holds the transactional id, and asks for the outcome that `work` gives. It aborts if `work` rejects. */
  transact(work: (writes: Writes) => Promise<TransactionOutcome>): Promise<Told>;
  close(): Promise<void>;
}
