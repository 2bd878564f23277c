/**
 * Finds the backups that must stay because a topic was restored from them as a copy. Such a topic reads the original's objects until it has
 * copied them, and so does each backup that was made meanwhile. Keeping the source backup keeps those objects.
 */
import { isObjectUnreadable } from '../../../base/object-store.ts';
import type { BackupWithMarkers } from '../../../bucket/backup-listing.ts';
import { isCopyOfTopic, kindOfFolder } from '../../../bucket/folder-kinds.ts';
import { decodeManifest, includesFolder } from '../../../bucket/manifest.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import type { BackupContext } from './context.ts';
import { openUnlessLost } from './kept-needs.ts';
import type { StoredBackup } from './stored-backup.ts';

type LendingContext = Pick<BackupContext, 'clusterId' | 'buckets' | 'metadata' | 'signal'>;

/** The ids of the backups that stay in any case. */
export interface StayingBackups {
  /** The first of the unbroken series up to the newest backup. A copy that has finished in it has finished in all later ones. */
  readonly oldestRecent: string | undefined;
  /** The backups before that series. */
  readonly older: readonly string[];
}

/**
 * Returns the ids of those `candidates` that a copy still depends on: in the cluster, in a backup that stays, or in a lent backup.
 * @throws The errors of Bucket.
 */
export async function findLentBackups(
  context: LendingContext,
  candidates: readonly BackupWithMarkers[],
  { oldestRecent, older }: StayingBackups,
): Promise<Set<string>> {
  const { topics, tombstones } = context.metadata.image;
  const deleted = [...(tombstones?.values() ?? [])];
  const candidateIds = new Set(candidates.map(({ id }) => id));
  const recent = oldestRecent === undefined ? undefined : await openUnlessLost(context, oldestRecent);
  const lent = new Set(recent === undefined ? [] : await findLenders(context, recent, candidateIds));
  // A copy that the oldest recent backup does not have is newer than that backup, unless it was deleted before.
  const deletedLater = deleted.filter(({ atMs }) => recent !== undefined && atMs >= recent.root.timeMs);
  const newer = [...topics.values(), ...deletedLater].filter(({ topicId }) => !recent?.image.topics.has(topicId));
  for (const id of sourcesOfCopies(newer)) if (candidateIds.has(id)) lent.add(id);

  // An unreadable backup may depend on any earlier one that has stayed so far, or that a known copy comes from.
  const knownSources = new Set(sourcesOfCopies([...topics.values(), ...deleted]));
  const possibleLenders = candidates.filter(({ id, isKept }) => isKept || knownSources.has(id)).map(({ id }) => id);
  // The loop also visits the ids that it adds, because a lent backup may itself have an unfinished copy.
  const toCheck = new Set([...older, ...lent]);
  for (const id of toCheck) {
    const backup = await openUnlessLost(context, id);
    const lenders = backup === undefined ? possibleLenders.filter((each) => each < id) : await findLenders(context, backup, candidateIds);
    for (const lender of lenders) {
      lent.add(lender);
      toCheck.add(lender);
    }
  }
  return lent;
}

function sourcesOfCopies(topics: readonly Pick<TopicImage, 'source'>[]): string[] {
  return topics.flatMap(({ source }) => (isCopyOfTopic(source) ? [source.backupId] : []));
}

/** Returns the ids of the candidates that the unfinished copies in one backup come from. */
async function findLenders({ signal }: LendingContext, backup: StoredBackup, candidateIds: ReadonlySet<string>): Promise<string[]> {
  const lenders: string[] = [];
  for (const topic of backup.image.topics.values()) {
    const { source } = topic;
    if (isCopyOfTopic(source) && candidateIds.has(source.backupId) && (await borrowsIn(backup, topic, signal)))
      lenders.push(source.backupId);
  }
  return lenders;
}

/** Whether a partition of the topic may have needed another topic's objects at the time of the backup. */
async function borrowsIn(backup: StoredBackup, topic: TopicImage, signal: AbortSignal): Promise<boolean> {
  for (const { partition } of topic.partitions) {
    const stored = await backup.partition({ topicId: topic.topicId, partition }, signal).catch((error: unknown) => {
      if (!isObjectUnreadable(error)) throw error;
    });
    if (stored === undefined) return true;
    const { folders, unusedFolders } = decodeManifest(stored.remote);
    const isBorrowed = folders.some(
      (folder) => kindOfFolder(folder, backup.clusterId, topic) === 'borrowed' && !includesFolder(unusedFolders, folder),
    );
    if (isBorrowed) return true;
  }
  return false;
}
