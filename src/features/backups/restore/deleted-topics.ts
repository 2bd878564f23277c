/** Finds out which deleted topics can still be restored. */
import { must } from '../../../base/assert.ts';
import { forgetOldest } from '../../../base/cache.ts';
import type { ClusterId, TopicId } from '../../../base/ids.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import type { Buckets } from '../../../bucket/bucket.ts';
import { clusterOf, timeOfId } from '../../../bucket/keys.ts';
import type { BackupList, RestorableTopic } from '../../../contracts/backup-list.ts';
import type { BackupName, Tombstone } from '../../../metadata/restores.ts';
import { listBackups, openBackup } from '../backup/stored-backup.ts';
import { backupsNearDeletion } from './backup-choice.ts';

/** How many of the latest deletions are looked up. Each may need the metadata of a few backups. */
const MAX_DELETIONS = 200;
const MAX_OPEN_BACKUPS = 8;
const MAX_CACHED_ANSWERS = 10 * MAX_DELETIONS;

/** What the lookups of one listing share. */
interface Search {
  readonly buckets: Buckets;
  readonly signal: AbortSignal;
  /** The topics of the backups that were opened last, by the backup's id. Topics that were deleted together need the same backups. */
  readonly topicsOfBackup: Map<string, ReadonlySet<TopicId>>;
  /** The ids of each cluster's backups, by the store and the cluster's id. */
  readonly listings: Map<string, readonly string[]>;
}

/**
 * Looks deleted topics up in the backups, in the same order as a restore does. The record of a deletion (a tombstone) is not enough,
 * because a topic may have been created and deleted between two backups.
 */
export class DeletedTopicFinder {
  /** Whether a backup has a topic, by the ids of both. A backup never changes, so a later listing need not download it again. */
  readonly #answers = new Map<string, boolean>();

  /** @throws RemoteStorageError if a store is unavailable. */
  async list(
    buckets: Buckets,
    deletions: readonly Tombstone[],
    signal: AbortSignal,
  ): Promise<Pick<BackupList, 'deletedTopics' | 'uncheckedDeletions'>> {
    const latestFirst = deletions.filter(({ isPurging }) => !isPurging).sort((a, b) => b.atMs - a.atMs);
    const tombstones = latestFirst.slice(0, MAX_DELETIONS);
    const search: Search = { buckets, signal, topicsOfBackup: new Map(), listings: new Map() };
    const deletedTopics: RestorableTopic[] = [];
    for (const tombstone of tombstones) {
      const deleted = { name: tombstone.name, topicId: tombstone.topicId, deletedAtMs: tombstone.atMs };
      try {
        const backupId = await this.#findBackup(search, tombstone);
        if (backupId !== undefined) deletedTopics.push({ ...deleted, backupId, backupTimeMs: timeOfId(backupId) });
      } catch (error) {
        if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
        deletedTopics.push({ ...deleted, problem: error.message });
      }
    }
    return { deletedTopics, uncheckedDeletions: latestFirst.length - tombstones.length };
  }

  /** Resolves with the id of the newest backup that has the deleted topic, or else of the backup that the topic was restored from. */
  async #findBackup(search: Search, { topicId, atMs, folders, source }: Tombstone): Promise<string | undefined> {
    const { origin, path } = must(folders[0], 'a tombstone names its own folder first');
    const clusterId = clusterOf(path);
    const ids = await listOnce(search, origin, clusterId);
    for (const backupId of backupsNearDeletion(ids, atMs)) {
      if (await this.#hasTopic(search, { origin, clusterId, backupId }, topicId)) return backupId;
    }
    if (source === undefined) return undefined;
    const sourceIds = await listOnce(search, source.origin, source.clusterId);
    return sourceIds.includes(source.backupId) ? source.backupId : undefined;
  }

  async #hasTopic({ buckets, signal, topicsOfBackup }: Search, backup: BackupName, topicId: TopicId): Promise<boolean> {
    const { origin, clusterId, backupId } = backup;
    const key = `${backupId} ${topicId}`;
    const cached = this.#answers.get(key);
    if (cached !== undefined) return cached;
    let topicIds = topicsOfBackup.get(backupId);
    if (topicIds === undefined) {
      const { image } = await openBackup(buckets.at(origin), clusterId, backupId, signal);
      topicIds = new Set(image.topics.keys());
      topicsOfBackup.set(backupId, topicIds);
      forgetOldest(topicsOfBackup, MAX_OPEN_BACKUPS);
    }
    this.#answers.set(key, topicIds.has(topicId));
    forgetOldest(this.#answers, MAX_CACHED_ANSWERS);
    return topicIds.has(topicId);
  }
}

async function listOnce({ buckets, signal, listings }: Search, origin: string, clusterId: ClusterId): Promise<readonly string[]> {
  const key = `${origin} ${clusterId}`;
  const ids = listings.get(key) ?? (await listBackups(buckets.at(origin), clusterId, signal));
  listings.set(key, ids);
  return ids;
}
