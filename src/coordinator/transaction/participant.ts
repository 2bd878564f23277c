/** A participant in a transaction is a partition with its records, or a partition of __consumer_offsets with the offsets of its groups. */
import type { Marker, ProducerIdentity } from '../../record/marker.ts';
import type { PartitionKey } from '../group/state/partition-key.ts';

/** The identity that a producer sends with each transactional request. */
export interface TransactionalProducer extends ProducerIdentity {
  readonly transactionalId: string;
}

/** The request that a participant sends to the coordinator before it accepts the first write of a transaction. */
export interface AddOrVerifyPartition extends TransactionalProducer {
  readonly partition: PartitionKey;
  /**
   * If true, the coordinator adds the partition, and begins a transaction if none is open (KIP-890). If false, the producer must have added
   * it.
   */
  readonly adds: boolean;
}

/** A transaction that has writes in a participant's log and no marker there. */
export interface OpenTransaction extends ProducerIdentity {
  /**
   * The offset of the transaction's first record in the participant's log. For __consumer_offsets it is not an offset, but any number that
   * distinguishes the transaction from the producer's others.
   */
  readonly firstOffset: number;
  /** Milliseconds since this replica first saw the transaction, by the monotonic clock. */
  readonly ageMs: number;
}

/**
 * A log that takes part in transactions, and so must accept their markers.
 *
 * Every method can throw NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR (the outcome is unknown), THROTTLING_QUOTA_EXCEEDED or
 * REQUEST_TIMED_OUT.
 */
export interface Participant {
  /**
   * Resolves once a majority has the marker. If the log shows that the transaction has already ended, it appends nothing and waits for that
   * entry to commit.
   */
  writeMarker(marker: Marker, deadlineMs: number): Promise<void>;
  /** Returns the open transactions, oldest first, including those whose first write has not committed yet. */
  openTransactions(): readonly OpenTransaction[];
  /**
   * Aborts a transaction that no coordinator knows, if exactly this transaction is still open. The marker keeps the transaction's epoch,
   * and leaves the serials of later transactions valid. Resolves with whether it wrote a marker.
   */
  abortOrphan(transaction: OpenTransaction, deadlineMs: number): Promise<boolean>;
  /** Resolves once everything in the log so far has committed. A transaction that is not open any more has then ended for readers too. */
  untilCommitted(deadlineMs: number): Promise<void>;
}
