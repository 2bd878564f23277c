/** What the active controller knows about the cluster's backups. Times are in milliseconds since the epoch. */
import type { LostRecords } from '../../../contracts/tiers.ts';
import { excludedTopicNames } from './excluded-topics.ts';
import { backupPartitionKey } from './format.ts';
import type { StoredBackup } from './stored-backup.ts';

export interface BackupStatus {
  /** Since when this controller has been making backups. */
  readonly onSinceMs: number;
  /** Undefined if the cluster has no backup, or this controller has not read it yet. */
  readonly newest: BackupSummary | undefined;
  /** Why the last backup or expiry failed, or why none can begin. Undefined after a success. */
  readonly failure: string | undefined;
  /** Undefined until this controller has checked a backup. */
  readonly verification: BackupVerification | undefined;
}

/** What the controller found when it checked that the store has all that a backup needs. */
export interface BackupVerification {
  readonly backupId: string;
  /** When the check began. */
  readonly atMs: number;
  /** 0 if the backup is complete. */
  readonly problemCount: number;
  /** The first ranges that a restore could not bring back. */
  readonly lost: readonly LostRecords[];
  /** True if the backup has the current state of every partition, so that none is stale. */
  readonly coversAll: boolean;
  /** The folders of other clusters that the backup needs, as URLs. */
  readonly otherStores: readonly string[];
  /** Why the backup cannot be opened at all, if that is so. */
  readonly unreadable: string | undefined;
}

/** What operators see of one backup. `stale` lists the partitions that it could not capture, for which it has an older copy or none. */
export interface BackupSummary {
  readonly id: string;
  /** The backup has everything from before this time, except in the partitions that it could not capture (`stale`). */
  readonly timeMs: number;
  /** The earliest `sinceMs` of the partitions that the backup could not capture. Undefined if it captured all of them. */
  readonly oldestStaleMs: number | undefined;
  readonly stale: readonly StaleSummary[];
  /** The names of the topics whose records were left out on purpose. */
  readonly excluded: readonly string[];
  /** The partitions of which the backup has a copy, current or older, by `backupPartitionKey`. */
  readonly partitions: Pick<ReadonlySet<string>, 'has'>;
}

/** A partition that a backup could not capture. The backup has an older copy of it, or none. */
export interface StaleSummary {
  readonly topic: string;
  readonly partition: number;
  /** When the partition was last captured. If `isAbsent` is true, the time of the first backup that lacked the partition. */
  readonly sinceMs: number;
  /** Whether the backup has no data of the partition at all. */
  readonly isAbsent: boolean;
  /** Why the backup could not capture the partition, as a full sentence. */
  readonly reason: string;
}

export function summarizeBackup(backup: StoredBackup): BackupSummary {
  const { id, root, image, entries } = backup;
  const stale = root.stale.map(({ topicId, ...rest }) => ({
    topic: image.topics.get(topicId)?.name ?? topicId,
    ...rest,
    isAbsent: !entries.has(backupPartitionKey({ topicId, ...rest })),
  }));
  const excluded = excludedTopicNames(backup);
  return { id, timeMs: root.timeMs, oldestStaleMs: oldestStaleMs(stale), stale, excluded, partitions: entries };
}

export function oldestStaleMs(stale: readonly { readonly sinceMs: number }[]): number | undefined {
  return stale.length === 0 ? undefined : stale.reduce((oldest, { sinceMs }) => Math.min(oldest, sinceMs), Number.POSITIVE_INFINITY);
}
