/** The load on the partitions that this broker leads, for operators and health checks. */
import type { TopicId } from '../../../base/ids.ts';
import type { HotKey, HotKeys } from '../../partition/hot-keys.ts';
import type { Partition } from '../../partition/partition.ts';
import { type LoadRates, leaderWeight } from '../../partition/partition-load.ts';

/** The maximum number of topics in a health report. */
export const MAX_LOADED_TOPICS = 1_000;
/** The number of partitions reported per topic. */
export const BUSIEST_PARTITIONS = 3;

/** The load on one led partition. All rates are per second. */
export interface LedLoad extends Omit<LoadRates, 'requests'> {
  /** The cost of leading the partition, in bytes per second. See {@link leaderWeight}. */
  readonly leaderWeight: number;
  /** The most frequent keys, hottest first. */
  readonly hotKeys: readonly HotKey[];
}

export interface LoadedTopic {
  readonly topicId: TopicId;
  /** Per second, summed over the topic's partitions that this broker leads. */
  readonly producedBytes: number;
  readonly producedRecords: number;
  /** The partitions with the most produced bytes, busiest first. */
  readonly busiest: readonly { readonly partition: number; readonly load: LedLoad }[];
}

export function loadOf({ topicId, partition, replica }: Partition, rates: LoadRates, hotKeys: Pick<HotKeys, 'of'>): LedLoad {
  const { producedBytes, producedRecords, fetchedBytes, fetchedRecords } = rates;
  return {
    producedBytes,
    producedRecords,
    fetchedBytes,
    fetchedRecords,
    leaderWeight: leaderWeight(rates, replica.configuration.voters.length),
    hotKeys: hotKeys.of(topicId, partition),
  };
}

/** The produce load on this broker by topic, busiest first. */
export function loadedTopics(partitions: Iterable<Partition>, hotKeys: Pick<HotKeys, 'of'>): readonly LoadedTopic[] {
  const topics = new Map<TopicId, { readonly partition: Partition; readonly rates: LoadRates }[]>();
  for (const partition of partitions) {
    if (!partition.isLeader) continue;
    const rates = partition.load.rates();
    if (rates.producedBytes < 1) continue;
    topics.getOrInsert(partition.topicId, []).push({ partition, rates });
  }
  const loads = [...topics].map(([topicId, led]) => {
    led.sort((a, b) => b.rates.producedBytes - a.rates.producedBytes);
    return {
      topicId,
      producedBytes: led.reduce((sum, { rates }) => sum + rates.producedBytes, 0),
      producedRecords: led.reduce((sum, { rates }) => sum + rates.producedRecords, 0),
      busiest: led
        .slice(0, BUSIEST_PARTITIONS)
        .map(({ partition, rates }) => ({ partition: partition.partition, load: loadOf(partition, rates, hotKeys) })),
    };
  });
  return loads.sort((a, b) => b.producedBytes - a.producedBytes).slice(0, MAX_LOADED_TOPICS);
}
