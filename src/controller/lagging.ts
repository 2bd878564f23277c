/** Writes to the cluster's metadata which replicas are out of sync, as partition leaders report them. See metadata/lagging.ts. */
import type { TopicId } from '../base/ids.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { type LaggingList, type LaggingRecord, withLagging } from '../metadata/lagging.ts';
import type { ReplicaReport } from './types.ts';

/**
 * Returns records for the lists of lagging replicas that a leader's report changes. Reports of former leaders are ignored. A fenced broker
 * stays on its lists, because it may be behind when it returns.
 */
export function laggingRecords(image: MetadataImage, { brokerId, lagging = [] }: ReplicaReport): LaggingRecord[] {
  const byTopic = new Map<TopicId, LaggingList[]>();
  for (const { topicId, partition, leaderEpoch, brokers } of lagging) {
    const known = image.topics.get(topicId)?.partitions[partition];
    if (known?.leader !== brokerId || known.leaderEpoch !== leaderEpoch) continue;
    const fenced = known.lagging?.filter((id) => image.brokers.get(id)?.fenced === true) ?? [];
    const next = withLagging(known, [...brokers, ...fenced]);
    if (next === known) continue;
    const lists = byTopic.get(topicId) ?? [];
    byTopic.set(topicId, lists);
    lists.push({ partition, brokers: next.lagging ?? [] });
  }
  return Array.from(byTopic, ([topicId, lists]) => ({ type: 'laggingReplicas', topicId, lists }));
}
