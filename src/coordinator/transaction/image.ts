/** What a transaction coordinator knows: for each transactional id, its producer and its newest transaction. Immutable. */
import type { PersistentMap } from '../../metadata/persistent-map.ts';
import type { Marker, ProducerIdentity } from '../../record/marker.ts';
import type { PartitionKey } from '../group/partition-key.ts';

/** Their order is that of the log's format. `committing` and `aborting`: the outcome is decided, and markers are being written. */
export const transactionStates = ['empty', 'ongoing', 'committing', 'aborting', 'committed', 'aborted'] as const;
export type TransactionState = (typeof transactionStates)[number];

/** No producer gets this epoch: it is kept for the marker that fences the epoch before it. */
export const LAST_EPOCH = 32_767;

/** All of a transactional id but its partitions. */
export interface TransactionStatus extends ProducerIdentity {
  readonly transactionalId: string;
  /** What the owner had before its epoch rose. It may not have heard of that yet. Undefined: it has, or another producer took the id. */
  readonly previous: ProducerIdentity | undefined;
  readonly timeoutMs: number;
  readonly state: TransactionState;
  /** Of the newest transaction; 0 before the first. */
  readonly serial: number;
  /** Milliseconds since the epoch. */
  readonly startedAtMs: number;
  readonly updatedAtMs: number;
}

export interface Transaction extends TransactionStatus {
  /** Empty unless it {@link isOpen}. */
  readonly partitions: PersistentMap<PartitionKey, true>;
  /** Metadata as new as this know all its partitions. So a topic that they lack was deleted, and needs no marker. */
  readonly metadataIndex: number;
}

/** By transactional id. */
export type TransactionsImage = PersistentMap<string, Transaction>;

export function isEnding({ state }: Pick<TransactionStatus, 'state'>): boolean {
  return state === 'committing' || state === 'aborting';
}

/** Readers may be waiting for it. */
export function isOpen(transaction: Pick<TransactionStatus, 'state'>): boolean {
  return transaction.state === 'ongoing' || isEnding(transaction);
}

/** Of a transaction that {@link isEnding}. */
export function markerOf({ producerId, epoch, serial, state }: TransactionStatus): Marker {
  return { producerId, epoch, serial, outcome: state === 'committing' ? 'commit' : 'abort' };
}
