/** Pins and unpins backups, on the controller. A pinned backup never expires. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { isObjectUnreadable } from '../../../base/object-store.ts';
import { listBackupsWithMarkers, putMarker } from '../../../bucket/backup-listing.ts';
import { markerKey, timeOfId } from '../../../bucket/keys.ts';
import type { LostRecords } from '../../../contracts/tiers.ts';
import type { BackupContext } from './context.ts';
import { checkOwnBackup, checkOwnBackupId } from './lineage.ts';
import { openBackup, readRoot } from './stored-backup.ts';
import { toLostRecords, verifyBackup } from './verify.ts';

type PinContext = Pick<BackupContext, 'clusterId' | 'buckets' | 'metadata' | 'crc32c' | 'signal'>;

export interface PinChange {
  /** When the backup began, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** False if the backup was already pinned or unpinned, as requested. */
  readonly isChanged: boolean;
}

/** What a check of a pinned backup has found. */
export interface PinnedBackupCheck {
  /** The number of partitions that the backup could not capture. */
  readonly staleCount: number;
  /** The number of ranges of records that a restore could not bring back. `lost` has the first of them. */
  readonly lostCount: number;
  readonly lost: LostRecords[];
  /** Why the backup cannot be opened at all. Empty if it can. */
  readonly unreadable: string;
}

/**
 * Writes or deletes a backup's pin. No expiry may run at the same time.
 * @throws RESOURCE_NOT_FOUND, INVALID_CONFIG (the backups are another cluster's), and the errors of Bucket.
 */
export async function setPin(context: PinContext, id: string, isPinned: boolean): Promise<PinChange> {
  const { clusterId, buckets, signal } = context;
  const backups = await listBackupsWithMarkers(buckets.own, clusterId, signal);
  const backup = backups.find((each) => each.id === id);
  if (backup === undefined)
    throw new FlotillaError('RESOURCE_NOT_FOUND', `Cluster ${clusterId} has no backup ${quoted(id)}. flotilla backup list shows the ids.`);
  const timeMs = timeOfId(id);
  if (backup.isPinned === isPinned) return { timeMs, isChanged: false };
  await checkOwnSeries(context, backups.findLast(({ hasRoot }) => hasRoot)?.id ?? id);
  if (isPinned) await putMarker(buckets.own, clusterId, id, 'pin', signal);
  else await buckets.own.delete([markerKey(clusterId, id, 'pin')], signal);
  return { timeMs, isChanged: true };
}

/** Checks that the store has all that a backup needs, as a restore would. It repairs nothing. @throws The errors of Bucket. */
export async function checkPinnedBackup(context: Omit<PinContext, 'metadata'>, id: string): Promise<PinnedBackupCheck> {
  const { clusterId, buckets, crc32c, signal } = context;
  try {
    const { stale } = await readRoot(buckets.own, clusterId, id, signal);
    const found = await verifyBackup({ bucket: buckets.own, clusterId, id }, { buckets, crc32c, isQuick: true, signal });
    return { staleCount: stale.length, lostCount: found.problemCount, lost: found.problems.map(toLostRecords), unreadable: '' };
  } catch (error) {
    if (!isObjectUnreadable(error)) throw error;
    return { staleCount: 0, lostCount: 0, lost: [], unreadable: error.message };
  }
}

/** Checks by the newest backup that the backups are this cluster's, and not those of an earlier cluster with the same id. */
async function checkOwnSeries({ clusterId, buckets, metadata, signal }: PinContext, newestId: string): Promise<void> {
  try {
    const newest = await openBackup(buckets.own, clusterId, newestId, signal);
    checkOwnBackup(metadata.image, newest.image);
  } catch (error) {
    if (!isObjectUnreadable(error)) throw error;
    if (error.reason === 'undecryptable') checkOwnBackupId(metadata.image, newestId);
  }
}
