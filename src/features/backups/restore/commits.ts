/**
 * Finds the transactions that were being committed when a backup was captured, and whose markers may be missing from it. A restore commits
 * these, and aborts all other open transactions.
 */
import { concurrently } from '../../../base/concurrently.ts';
import { TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { transactionsMachine } from '../../../coordinator/transaction/machine.ts';
import type { Transaction } from '../../../coordinator/transaction/transaction.ts';
import { decodeCheckpoint } from '../../../rsm/checkpoint.ts';
import type { StateMachine } from '../../../rsm/types.ts';
import { backupPartitionKey, type PartitionId } from '../backup/format.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';

const CONCURRENT_READS = 4;

/** The transactions that their coordinators had decided to commit when the backup was captured, by producer id. */
export type CommittingTransactions = ReadonlyMap<number, Transaction>;

/**
 * Reads the committing transactions from the transaction coordinators' states in the backup. It skips a coordinator for which the backup
 * has only an older state, because its producers may have begun other transactions since.
 * @throws The errors of Bucket.
 */
export async function readCommits(backup: StoredBackup, signal: AbortSignal): Promise<CommittingTransactions> {
  const topicId = backup.image.topicIds.get(TRANSACTIONS_TOPIC);
  const coordinators = [...backup.entries.values()].filter(
    (entry) => entry.topicId === topicId && !backup.stale.has(backupPartitionKey(entry)),
  );
  const commits = new Map<number, Transaction>();
  await concurrently(coordinators, CONCURRENT_READS, async (id) => {
    const { open } = await readCoordinator(backup, id, transactionsMachine, signal);
    for (const transaction of open.values()) if (transaction.state === 'committing') commits.set(transaction.producerId, transaction);
  });
  return commits;
}

/** Reads a coordinator's state, which is empty if the backup lacks its partition. @throws The errors of Bucket. */
export async function readCoordinator<State>(
  backup: StoredBackup,
  id: PartitionId,
  machine: Pick<StateMachine<State, unknown, unknown>, 'empty' | 'decodeState'>,
  signal: AbortSignal,
): Promise<State> {
  const entry = backup.entries.get(backupPartitionKey(id));
  return entry === undefined ? machine.empty : machine.decodeState(decodeCheckpoint(await backup.state(entry, signal)).state);
}
