/** Lists this cluster's backups for operators. */
import { concurrently } from '../../../base/concurrently.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import { type BackupWithMarkers, listBackupsWithMarkers } from '../../../bucket/backup-listing.ts';
import { timeOfId } from '../../../bucket/keys.ts';
import type { BackupList, ListedBackup } from '../../../contracts/backup-list.ts';
import { readRoot } from '../backup/stored-backup.ts';

const CONCURRENT_READS = 16;

/** Selects the newest `limit` backups between two times. The times are in milliseconds since the epoch, and both are included. */
export interface BackupRange {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly limit: number;
}

/**
 * Describes the backups in a range, newest first. The range applies to the time in a backup's id, as `restore --at` does, so only the
 * returned backups are read.
 * @throws The errors of Bucket.
 */
export async function describeBackups(
  remote: RemoteStorage,
  { sinceMs, untilMs, limit }: BackupRange,
  signal: AbortSignal,
): Promise<Pick<BackupList, 'backups' | 'total'>> {
  const all = await listBackupsWithMarkers(remote.buckets.own, remote.clusterId, signal);
  const inRange = all.filter(({ id }) => timeOfId(id) >= sinceMs && timeOfId(id) <= untilMs);
  const backups: ListedBackup[] = [];
  await concurrently(inRange.slice(-limit), CONCURRENT_READS, async (backup) => {
    backups.push(await describeBackup(remote, backup, signal));
  });
  backups.sort((a, b) => (a.id < b.id ? 1 : -1));
  return { backups, total: inRange.length };
}

/** Reads one backup's summary. An unreadable backup is returned with its problem, so that it does not hide the others. */
async function describeBackup(
  { buckets, clusterId }: RemoteStorage,
  backup: BackupWithMarkers,
  signal: AbortSignal,
): Promise<ListedBackup> {
  const { id, isPinned, isKept } = backup;
  try {
    const { timeMs, topics, partitions, stale } = await readRoot(buckets.own, clusterId, id, signal);
    return { id, timeMs, topics, partitions, staleCount: stale.length, isPinned, isKept };
  } catch (error) {
    if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
    return { id, timeMs: timeOfId(id), problem: error.message, isPinned, isKept };
  }
}
