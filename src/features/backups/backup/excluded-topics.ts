/** Finds the topics that stay out of a backup, and what a restore needs to create them empty. */
import type { TopicId } from '../../../base/ids.ts';
import { isExcludedFromBackups, keepsInBackups } from '../../../broker/config/backup-rules.ts';
import { BACKUP_ENABLE } from '../../../contracts/restore.ts';
import type { CapturedPartition } from '../../../gen/flotilla/v1/backup_pb.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { defaultsOfLeaders } from './defaults.ts';
import { backupPartitionKey, type ExcludedTopic, type RecordedDefaults } from './format.ts';
import type { StoredBackup } from './stored-backup.ts';

/** What a new backup knows about the partitions of the topics that it leaves out. */
export interface ExclusionSources {
  readonly image: MetadataImage;
  readonly defaults: readonly RecordedDefaults[];
  /** What the partitions' leaders have reported, by `backupPartitionKey`. */
  readonly captured: ReadonlyMap<string, CapturedPartition>;
  /** Supplies the end of a partition whose leader has not reported. */
  readonly previous: StoredBackup | undefined;
}

/**
 * Returns the topics that stay out of a backup. If a topic's leaders have different defaults, it stays out as a whole, because its records
 * may be private, and a part of a topic would look like all of it.
 */
export function findExcludedTopics(sources: ExclusionSources): Map<TopicId, ExcludedTopic> {
  const { image, defaults } = sources;
  const excluded = new Map<TopicId, ExcludedTopic>();
  for (const topic of image.topics.values()) {
    const deciding = topic.configs.has(BACKUP_ENABLE) ? [topic.configs] : defaultsOfLeaders(defaults, topic);
    const isBackedUp = deciding.every((values) => keepsInBackups(values.get(BACKUP_ENABLE)));
    if (isExcludedFromBackups(topic.name, isBackedUp)) excluded.set(topic.topicId, describeExcluded(sources, topic));
  }
  return excluded;
}

function describeExcluded({ captured, previous }: ExclusionSources, { topicId, partitions }: TopicImage): ExcludedTopic {
  const earlier = previous?.excluded.get(topicId);
  const ids = partitions.map(({ partition }) => backupPartitionKey({ topicId, partition }));
  const endOffsets = ids.map((id, partition) =>
    Number(captured.get(id)?.endOffset ?? earlier?.endOffsets[partition] ?? previous?.entries.get(id)?.nextOffset ?? 0),
  );
  const reportedGroups = ids.flatMap((id) => captured.get(id)?.queueGroups ?? []);
  const earlierGroups = ids.every((id) => captured.has(id)) ? [] : (earlier?.queueGroups ?? []);
  return { topicId, endOffsets, queueGroups: [...new Set([...reportedGroups, ...earlierGroups])].sort() };
}

/** Returns the names of the topics that stayed out of a backup, sorted. */
export function excludedTopicNames({ image, excluded }: StoredBackup): string[] {
  return [...excluded.keys()].flatMap((topicId) => image.topics.get(topicId)?.name ?? []).sort();
}
