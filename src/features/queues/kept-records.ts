/**
 * Decides which records retention by age must keep for a partition's queues. Retention by size ignores this. The answer depends only on
 * committed state, so every leader keeps the same records.
 */
import type { BrokerId } from '../../base/ids.ts';
import { RETIRED_KEY } from '../../broker/config/topic-config.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { ExpiredPosition } from '../../queue/expired-positions.ts';
import { NEVER } from '../../queue/queue-state.ts';

/** Returns the first offset that the partition keeps for queues, or Infinity. */
export function keptFrom(partition: Partition, expiresUnfinished: boolean, isQueueAwaited: boolean): number {
  const { queues, isCurrent } = partition.state;
  if (!isCurrent) return 0;
  const ofQueues = Array.from(queues?.groups.values() ?? [], (state) => state.keptFrom);
  const ofExpired = expiresUnfinished ? [] : awaitingJobs(partition).map(([, { offset }]) => offset);
  const offsets = [...ofQueues, ...ofExpired];
  if (offsets.length === 0 && isQueueAwaited) return 0;
  return Math.min(NEVER, ...offsets);
}

/**
 * Whether the metadata has {@link RETIRED_KEY} for the topic, as its own setting or as a default. Its owner has then asked to keep all
 * records until a queue exists.
 */
export function awaitsQueue({ topics, brokerConfigs }: MetadataImage, { topicId }: Partition, brokerId: BrokerId): boolean {
  const defaultOf = (owner: BrokerId | undefined) => brokerConfigs.get(owner)?.get(`flotilla.log.${RETIRED_KEY}`);
  const value = topics.get(topicId)?.configs.get(RETIRED_KEY) ?? defaultOf(brokerId) ?? defaultOf(undefined);
  return value?.trim().toLowerCase() === 'true';
}

/**
 * Returns the expired queues that keep the jobs which are sent after their expiry, by group id. That excludes a queue whose next records
 * are deleted already, because it has expired with its jobs.
 */
export function awaitingJobs({ state, logStartOffset }: Partition): [string, ExpiredPosition][] {
  return [...(state.queues?.expired ?? [])].filter(([, { offset }]) => offset >= logStartOffset);
}
