/** Builds the metadata records that create restored topics. Each function must be given the controller's newest image. */

import { byMachine } from '../../../base/failure-domains.ts';
import { isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import { foldersOf } from '../../../bucket/tombstones.ts';
import { type LimitsOf, placePartitions, replicationFactorOf } from '../../../controller/topics.ts';
import { applyRecords } from '../../../metadata/apply.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../../metadata/feature-levels.ts';
import { acceptsReplicas, type MetadataImage, type TopicImage } from '../../../metadata/image.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { Restore, TopicFolder } from '../../../metadata/restores.ts';
import type { TopicIdAndName } from './coordinators.ts';

/** Limits on one metadata entry, which bound its size and the time that placing its replicas takes. */
const TOPICS_PER_ENTRY = 50;
const PARTITIONS_PER_ENTRY = 10_000;

/** Returns the replication factor of a restored topic: the one that it had, or less if this cluster has too few machines. */
export function replicasFor({ brokers }: MetadataImage, stored: TopicImage): number {
  return Math.max(1, Math.min(replicationFactorOf(stored), byMachine([...brokers.values()].filter(acceptsReplicas)).length));
}

/**
 * Converts folders from a backup's metadata for use in this cluster. An empty origin meant the old cluster's store, so it becomes `origin`.
 */
export function withOrigin(folders: readonly TopicFolder[], origin: string): TopicFolder[] {
  return folders.map((folder) => ({ ...folder, origin: folder.origin || origin }));
}

/** Creates the topic `to` from a topic of the backup. @throws INVALID_REPLICATION_FACTOR if no broker is live, INVALID_PARTITIONS. */
export function topicRecords(
  image: MetadataImage,
  stored: TopicImage,
  { topicId, name }: TopicIdAndName,
  { origin, clusterId, backupId, atMs, firstProducerId, folders }: Restore & { readonly folders: readonly TopicFolder[] },
  limitsOf: LimitsOf,
): MetadataRecord[] {
  const partitions = stored.partitions.length;
  const wanted = { name, partitions, replicas: replicasFor(image, stored), configs: stored.configs };
  const placement = placePartitions(image, wanted, { seed: Number.parseInt(topicId.slice(0, 8), 16), limitsOf });
  const source = { origin, clusterId, backupId, atMs, firstProducerId, topicId: stored.topicId, name: stored.name, partitions, folders };
  const records: MetadataRecord[] = [
    { type: 'createTopic', topicId, name, configs: stored.configs, ...placement },
    { type: 'topicSource', topicId, source },
  ];
  if (stored.keysMovedAtMs !== undefined && image.featureLevel >= SAFE_DEFAULTS_LEVEL)
    records.push({ type: 'keysMoved', topicId, atMs: stored.keysMovedAtMs });
  return records;
}

/** Creates the next few topics of a cluster's backup. Returns no records once the image has them all. */
export function nextTopicRecords(image: MetadataImage, stored: MetadataImage, restore: Restore, limitsOf: LimitsOf): MetadataRecord[] {
  const missing = [...stored.topics.values()].filter(({ topicId }) => !image.topics.has(topicId) && !image.tombstones?.has(topicId));
  // Create the internal topics last, so that groups and workers find all user topics when they start.
  const isLast = ({ name }: TopicImage) => Number(isInternal(name) || isWorkersOwn(name));
  const records: MetadataRecord[] = [];
  let after = image;
  let partitions = 0;
  for (const topic of missing.sort((a, b) => isLast(a) - isLast(b)).slice(0, TOPICS_PER_ENTRY)) {
    partitions += topic.partitions.length;
    if (records.length > 0 && partitions > PARTITIONS_PER_ENTRY) break;
    const added = topicRecords(
      after,
      topic,
      topic,
      { ...restore, folders: withOrigin(foldersOf(stored, topic), restore.origin) },
      limitsOf,
    );
    after = applyRecords(after, after.index, added).image;
    records.push(...added);
  }
  return records;
}
