/** Decides which partitions can be restored alone from a backup. */
import { isWorkersOwn, SCHEMAS_TOPIC, TRANSACTIONS_TOPIC } from '../../../../base/internal-topics.ts';
import { isHealthy } from '../../../../controller/replica-health.ts';
import type { MetadataImage, TopicImage } from '../../../../metadata/image.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import type { PartitionId } from '../../backup/format.ts';

/** Returns why no partition of the topic can be restored alone, as a clause. Undefined if its partitions can. */
export function reasonAgainstRestore(topic: TopicImage): string | undefined {
  if (isMirroring(topic)) return 'it is a mirror, which copies all its records from its source again';
  if (topic.name === TRANSACTIONS_TOPIC)
    return 'an older state would end transactions again that have since ended, and accept producers that have since been replaced';
  if (topic.name === SCHEMAS_TOPIC) return 'the registry could give the ids of the lost schemas to other schemas';
  if (isWorkersOwn(topic.name)) return 'running workers would act on older definitions and offsets, and start deleted connectors again';
  return undefined;
}

/** Yields the partitions that have no intact replica on a live broker, and whose topics allow a restore of one partition. */
export function* findLostPartitions(image: MetadataImage): Generator<PartitionId & { readonly topic: string }> {
  for (const topic of image.topics.values()) {
    if (reasonAgainstRestore(topic) !== undefined) continue;
    for (const partition of topic.partitions) {
      const isLost = !partition.replicas.some((replica) => isHealthy(image, partition, replica));
      if (isLost) yield { topic: topic.name, topicId: topic.topicId, partition: partition.partition };
    }
  }
}
