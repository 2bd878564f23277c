/** Partitions as clients name them in group requests: by topic name or topic id. */
import type { TopicId } from '../../../base/ids.ts';
import { numberOf, type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { MetadataImage } from '../../../metadata/image.ts';

export { byTopic, partitionKey } from '../../../coordinator/group/state/partition-key.ts';

/** A topic, with a value for each of some of its partitions. */
export interface NamedPartitions<T> {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: readonly (readonly [partition: number, T])[];
}

/** Returns the key of a partition given by topic name or id, or undefined if the topic or partition does not exist. */
export function keyOf(
  { topics, topicIds }: MetadataImage,
  topic: { readonly name: string } | { readonly topicId: string },
  partition: number,
): PartitionKey | undefined {
  const topicId = 'topicId' in topic ? (topic.topicId as TopicId) : topicIds.get(topic.name);
  const image = topicId === undefined ? undefined : topics.get(topicId);
  return image?.partitions[partition] === undefined ? undefined : partitionKey(image.topicId, partition);
}

/** Groups the values by topic, and omits deleted topics. */
export function byNamedTopic<T>({ topics }: MetadataImage, keyed: Iterable<readonly [PartitionKey, T]>): readonly NamedPartitions<T>[] {
  const named = new Map<TopicId, NamedPartitions<T> & { readonly partitions: [number, T][] }>();
  for (const [key, value] of keyed) {
    const topicId = topicOf(key);
    const name = topics.get(topicId)?.name;
    if (name === undefined) continue;
    const topic = named.get(topicId) ?? { name, topicId, partitions: [] };
    topic.partitions.push([numberOf(key), value]);
    named.set(topicId, topic);
  }
  return [...named.values()];
}
