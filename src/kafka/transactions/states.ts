/** Kafka's names for the states of a transaction. */
import type { TransactionState } from '../../broker/operations/transactions/transactions.ts';

export const stateNames: Readonly<Record<TransactionState, string>> = {
  empty: 'Empty',
  ongoing: 'Ongoing',
  committing: 'PrepareCommit',
  aborting: 'PrepareAbort',
  committed: 'CompleteCommit',
  aborted: 'CompleteAbort',
};

/** The states of an id without an open transaction. */
export const idleStateNames: readonly string[] = [stateNames.empty, stateNames.committed, stateNames.aborted];

/** All state names that a filter may use, including two of Kafka's that Flotilla never reports. */
export const knownStateNames: ReadonlySet<string> = new Set([...Object.values(stateNames), 'PrepareEpochFence', 'Dead']);
