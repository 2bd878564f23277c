/** Pins mark the placements that an operator chose, so that the balancer leaves them alone (ADR 54). */
import { domainsOf, type FailureDomains } from '../base/failure-domains.ts';
import type { TopicId } from '../base/ids.ts';
import { BALANCER_LEVEL } from '../metadata/feature-levels.ts';
import { domainsIn, type MetadataImage } from '../metadata/image.ts';
import type { PinPartitionsRecord } from '../metadata/placements.ts';

/** Returns the record that pins or unpins partitions, given in ascending order. Returns none below feature level 17. */
export function pinRecords(image: MetadataImage, topicId: TopicId, partitions: readonly number[], pinned: boolean): PinPartitionsRecord[] {
  return image.featureLevel < BALANCER_LEVEL ? [] : [{ type: 'pinPartitions', topicId, pinned, partitions }];
}

/**
 * Returns the records that pin partitions against the balancer when a cluster rises to feature level 17.
 *
 * Earlier levels did not record whether an operator placed a partition. A partition that uses fewer racks or machines than it could may
 * have been placed that way on purpose, so it is pinned and the upgrade does not move it. The health report shows it if the placement is
 * unsafe.
 */
export function upgradePinRecords(image: MetadataImage): PinPartitionsRecord[] {
  const countOf = (level: keyof FailureDomains, all: readonly FailureDomains[]) => new Set(all.map((domains) => domains[level])).size;
  const brokers = [...image.brokers.values()].filter((broker) => broker.roles.broker).map(domainsOf);
  const available = { rack: countOf('rack', brokers), machine: countOf('machine', brokers) };
  const records: PinPartitionsRecord[] = [];
  for (const { topicId, partitions: all } of image.topics.values()) {
    const partitions: number[] = [];
    for (const { partition, replicas, target } of all) {
      const used = (target?.replicas ?? replicas).map(({ brokerId }) => domainsIn(image, brokerId));
      const usesTooFew = (level: keyof FailureDomains) => countOf(level, used) < Math.min(used.length, available[level]);
      if (usesTooFew('rack') || usesTooFew('machine')) partitions.push(partition);
    }
    if (partitions.length > 0) records.push({ type: 'pinPartitions', topicId, pinned: true, partitions });
  }
  return records;
}
