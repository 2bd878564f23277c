/** Reads which segments and pages the backups need that are kept beyond the delete delay. */
import { concurrently } from '../../../base/concurrently.ts';
import { isObjectUnreadable } from '../../../base/object-store.ts';
import type { BackupWithMarkers } from '../../../bucket/backup-listing.ts';
import { HeldObjects } from '../../../bucket/held-objects.ts';
import { DELAY_PRECISION } from '../../../bucket/horizon.ts';
import { topicFolder } from '../../../bucket/keys.ts';
import type { BackupContext } from './context.ts';
import { openBackup, type StoredBackup } from './stored-backup.ts';

/** Each open backup has the cluster's whole metadata in memory, so only a few are read at once. */
const CONCURRENT_BACKUPS = 4;

type ReadingContext = Pick<BackupContext, 'clusterId' | 'buckets' | 'signal'>;

/**
 * Opens each backup, and collects the offsets that it has of each partition. It reads no manifest, so the number of requests does not grow
 * with the history. The objects that an unfinished copy of a topic borrows are held by that copy's source backup (lent-backups.ts).
 * @throws The errors of Bucket.
 */
export async function readHeldObjects(
  context: ReadingContext & Pick<BackupContext, 'config'>,
  backups: readonly BackupWithMarkers[],
): Promise<HeldObjects> {
  const held = new HeldObjects(backups.map(({ id }) => id));
  const marginMs = context.config().deleteDelayMs * DELAY_PRECISION;
  await concurrently(backups, CONCURRENT_BACKUPS, async ({ id, modifiedMs }) => {
    const backup = await openUnlessLost(context, id);
    // The lost key or object may come back. Until then, the backup may need any object that is older than its root.
    if (backup === undefined) held.holdWrittenUpTo(modifiedMs + marginMs);
    else holdPartitions(held, backup);
  });
  return held;
}

/** Opens one of the cluster's own backups. Resolves with undefined if an object or a key for that is lost. @throws The errors of Bucket. */
export function openUnlessLost({ buckets, clusterId, signal }: ReadingContext, id: string): Promise<StoredBackup | undefined> {
  return openBackup(buckets.own, clusterId, id, signal).catch((error: unknown) => {
    if (!isObjectUnreadable(error)) throw error;
    return undefined;
  });
}

function holdPartitions(held: HeldObjects, { clusterId, image, entries }: StoredBackup): void {
  for (const { topicId, partition, logStartOffset, nextOffset } of entries.values()) {
    // A restored topic may also have records in the folders of the topic that it has replaced.
    const inherited = image.topics.get(topicId)?.source?.folders ?? [];
    const paths = [topicFolder(clusterId, topicId), ...inherited.map(({ path }) => path)];
    for (const path of paths) held.holdRange(`${path}${partition}/`, { after: logStartOffset, upTo: nextOffset });
  }
}
