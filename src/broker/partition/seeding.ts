/**
 * Seeding: the first replicas of a restored partition fill their logs from a backup before they join their Raft group
 * (src/features/backups/restore/seeder.ts).
 *
 * Once the metadata shows a leader, a replica may instead open empty and get a snapshot. The majority that elected that leader has the
 * backup's records, and never votes for an empty log. A replica with older metadata fills its log from the backup anyway, which is safe
 * because those records are a committed prefix of the log.
 */

import type { MetadataImage, PartitionImage, PartitionRecovery, TopicImage } from '../../metadata/image.ts';
import { awaitedBackupOf } from '../../metadata/restarts.ts';
import type { TopicSource } from '../../metadata/restores.ts';
import type { ReplicaToOpen } from './open-partition.ts';

/** Returns true if the partition is being filled from a backup, with its whole topic or alone, and has not had a leader since. */
export function awaitsBackup(topic: TopicImage, partition: PartitionImage): boolean {
  return awaitsSeed(topic, partition) || awaitedBackupOf(partition) !== undefined;
}

/** Returns true if the partition belongs to a restored topic, and has not had a leader yet. */
export function awaitsSeed({ source }: TopicImage, { partition, leaderEpoch }: PartitionImage): boolean {
  return source !== undefined && partition < source.partitions && leaderEpoch === 0;
}

/** A running job that fills a replica's log from a backup. */
export interface Seeding {
  /** Cancels the seeding, and resolves once it no longer touches the replica's files. */
  stop(): Promise<void>;
}

/** Is told how the filling of a replica's log from a backup goes. */
export interface SeedingObserver {
  /** Called when an attempt has failed and will be retried. The error does not mean that the replica's log is damaged. */
  failed(error: Error): void;
  /** Called when the log has been filled from the backup, and the replica can be opened. It is not called after {@link Seeding.stop}. */
  ended(): void;
}

/**
 * Writes a replica's initial log: from a backup for a restored partition, or an empty one for a partition that restarts after its data was
 * lost.
 */
export interface ReplicaSeeder {
  /**
   * Starts filling the replica's log from a backup, and does not wait for the bucket. Resolves with undefined if the replica does not need
   * that.
   */
  begin(replica: ReplicaToOpen, observer: SeedingObserver): Promise<Seeding | undefined>;
  /** Writes the log with which the partition restarts after this recovery, unless the replica already has entries. */
  beginEmptyLog(replica: ReplicaToOpen, recovery: PartitionRecovery): Promise<void>;
}

/**
 * How long partitions that have not been filled from their backup count as a restore in progress. The limit keeps a damaged backup from
 * blocking new backups for ever.
 */
const MAX_RESTORE_MS = 3_600_000;

/** Returns the backups from which some restored topic's partitions have yet to be filled. */
export function awaitedSources({ topics }: MetadataImage): TopicSource[] {
  return [...topics.values()].flatMap((topic) =>
    topic.source && topic.partitions.some((each) => awaitsSeed(topic, each)) ? topic.source : [],
  );
}

/** Returns the ids of the backups from which topics or single partitions are still being filled. */
export function awaitedBackupIds(image: MetadataImage): Set<string> {
  const partitions = [...image.topics.values()].flatMap((topic) => topic.partitions);
  const backups = [...awaitedSources(image), ...partitions.flatMap((partition) => awaitedBackupOf(partition) ?? [])];
  return new Set(backups.map(({ backupId }) => backupId));
}

/** Whether the cluster is still being restored, so that a new backup would be incomplete. */
export function isBeingRestored(image: MetadataImage, nowMs: number): boolean {
  const { restore } = image;
  return restore !== undefined && (!restore.isCopied || (nowMs < restore.atMs + MAX_RESTORE_MS && awaitedSources(image).length > 0));
}
