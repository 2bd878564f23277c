/** What takes part in a transaction: a partition with its records, or a partition of __consumer_offsets with the offsets of its groups. */
import type { Marker, ProducerIdentity } from '../../record/marker.ts';
import type { PartitionKey } from '../group/partition-key.ts';

/** A producer as it names itself in each request of a transaction. */
export interface TransactionalProducer extends ProducerIdentity {
  readonly transactionalId: string;
}

/** What a participant asks the coordinator before it takes the first write of a transaction. */
export interface Enlistment extends TransactionalProducer {
  readonly partition: PartitionKey;
  /** True: the coordinator adds the partition, and begins a transaction if none is open (KIP-890). False: the producer must have added it. */
  readonly adds: boolean;
}

/** A transaction that has writes in a participant's log and no marker there. */
export interface OpenTransaction extends ProducerIdentity {
  /** Where it begins in that log: the offset of its first record, or in __consumer_offsets any number that tells it from the producer's others. */
  readonly firstOffset: number;
  /** Milliseconds since this replica first saw it, by the monotonic clock. */
  readonly ageMs: number;
}

/** Errors of each: NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR (the outcome is unknown), THROTTLING_QUOTA_EXCEEDED, REQUEST_TIMED_OUT. */
export interface Participant {
  /** Resolves once a majority has the marker. If the log shows that the transaction has ended, it appends nothing and waits for that to commit. */
  writeMarker(marker: Marker, deadlineMs: number): Promise<void>;
  /** Oldest first, with those whose first write has not committed yet. */
  openTransactions(): readonly OpenTransaction[];
  /**
   * Aborts a transaction that no coordinator knows, if this very one is still open. The marker keeps the epoch of the transaction, and leaves
   * the serials of later transactions valid. Resolves with whether it wrote a marker.
   */
  abortOrphan(transaction: OpenTransaction, deadlineMs: number): Promise<boolean>;
}
