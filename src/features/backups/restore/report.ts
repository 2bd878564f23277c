/** Describes what a restore brings back. */
import { isInternal, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import type { DefaultValues } from '../../../broker/config/default-values.ts';
import { CONFIGS_TOPIC } from '../../../contracts/connect-state.ts';
import type { RestoredTopic, RestoreReport, StaleRestoredPartition } from '../../../contracts/restore.ts';
import { replicationFactorOf } from '../../../controller/topics.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { backupPartitionKey } from '../backup/format.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';
import { readConnectors } from './connectors.ts';
import type { TopicIdAndName } from './coordinators.ts';
import { findAddedSettings } from './defaults-plan.ts';
import { readEnd, type SeedContext } from './log-seed.ts';
import { replicasFor } from './topics.ts';

/** A topic of the backup, and its id and name in this cluster. */
export interface ReportedTopic {
  readonly stored: TopicImage;
  readonly to: TopicIdAndName;
  /** The settings that this call adds to the topic. Undefined if an earlier call has created it. */
  readonly added?: DefaultValues | undefined;
}

export function buildRestoreReport(
  backup: StoredBackup,
  image: MetadataImage,
  topics: readonly ReportedTopic[],
): Omit<RestoreReport, 'connectors' | 'notes' | 'lost' | 'isRepeat'> {
  const names = new Map(topics.map(({ stored, to }) => [stored.topicId, to.name]));
  // Include the internal topics, so that the report always shows if the backup has only an older copy of one of their partitions. Even a
  // single restored topic depends on the coordinators' state.
  for (const { topicId, name } of backup.image.topics.values()) if (isInternal(name)) names.set(topicId, name);
  const stale = backup.root.stale.flatMap((each): StaleRestoredPartition[] => {
    const { topicId, partition, sinceMs, reason } = each;
    const topic = names.get(topicId);
    const isAbsent = !backup.entries.has(backupPartitionKey(each));
    if (topic === undefined) return [];
    return [{ topic, partition, timeMs: isAbsent ? undefined : sinceMs, reason, effect: describeStaleEffect(topic, isAbsent) }];
  });
  const described = topics.map((topic) => describeTopic(backup, image, topic)).sort((a, b) => (a.name < b.name ? -1 : 1));
  const excluded = topics.flatMap(({ stored, to }) => (backup.excluded.has(stored.topicId) ? to.name : [])).sort();
  return { clusterId: backup.clusterId, backupId: backup.id, timeMs: backup.root.timeMs, topics: described, stale, excluded };
}

function describeTopic(backup: StoredBackup, image: MetadataImage, { stored, to: { topicId, name }, added }: ReportedTopic): RestoredTopic {
  const { entries, excluded } = backup;
  const created = image.topics.get(topicId);
  const partitions = stored.partitions.map(({ partition }) => {
    const entry = entries.get(backupPartitionKey({ topicId: stored.topicId, partition }));
    const emptyStart = excluded.get(stored.topicId)?.endOffsets[partition] ?? 0;
    return { partition, startOffset: entry?.logStartOffset ?? emptyStart, endOffset: entry?.nextOffset ?? emptyStart };
  });
  const replicas = created === undefined ? replicasFor(image, stored) : replicationFactorOf(created);
  const addedSettings = Object.fromEntries(added ?? findAddedSettings(backup, stored, created ?? stored));
  return { name, topicId, replicas, formerReplicas: replicationFactorOf(stored), addedSettings, partitions };
}

function describeStaleEffect(topic: string, isAbsent: boolean): string {
  if (topic === TRANSACTIONS_TOPIC)
    return 'A transaction that it was committing may be committed in some partitions and aborted in others.';
  if (topic === OFFSETS_TOPIC) {
    const groups = isAbsent ? 'Its groups have no offsets, and begin as new ones do' : 'Its groups go back to their offsets of that time';
    return `${groups}. Streams and queries among them may count records twice.`;
  }
  const records = isAbsent ? 'It begins empty' : 'Its later records are missing';
  return `${records}, also from transactions that other partitions have. Groups that had read further continue from its end.`;
}

/** The names of the connectors that were running. @throws The errors of Bucket. */
export async function readRunningConnectors(context: SeedContext): Promise<string[]> {
  const { backup, signal } = context;
  const topicId = backup.image.topicIds.get(CONFIGS_TOPIC);
  const stored = topicId && (await backup.partition({ topicId, partition: 0 }, signal));
  if (stored === undefined) return [];
  const connectors = await readConnectors(backup.batches(stored, signal), await readEnd(context, stored), context);
  return [...connectors].flatMap(([name, { state }]) => (state === 'RUNNING' ? name : [])).sort();
}
