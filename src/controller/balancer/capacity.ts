/** Works out how full each broker is, from the metadata and the brokers' reports. */

import { Effort, type Sliced } from '../../base/effort.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { BrokerCapacity, DiskUsage } from '../../contracts/balancer-status.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { isLost, wantedReplicas } from '../reassignment.ts';
import type { LimitsOf } from '../topics.ts';
import type { UsageReports } from './usage-reports.ts';

/** The cost of looking up the sizes of one replica, in the units of base/effort.ts. */
const REPLICA_EFFORT = 10;

/** The number and total size of the replicas that are assigned to one broker. */
interface ReplicaSums {
  replicas: number;
  /** The size of the replicas once they have caught up. */
  finalBytes: number;
  /** The part of `finalBytes` that is still to be copied. */
  pendingBytes: number;
}

/**
 * Returns each broker's capacity as it will be once all replicas that the metadata assigns to it have caught up. That covers the moves in
 * progress, those that have finished since the broker's last report, and the replicas of a broker that has just returned.
 */
export function* measureBrokers(image: MetadataImage, reports: UsageReports): Sliced<ReadonlyMap<BrokerId, BrokerCapacity>> {
  const effort = new Effort();
  const sums = new Map<BrokerId, ReplicaSums>();
  for (const brokerId of image.brokers.keys()) sums.set(brokerId, { replicas: 0, finalBytes: 0, pendingBytes: 0 });
  for (const { topicId, partitions } of image.topics.values()) {
    for (const partition of partitions) {
      const size = reports.sizeOf(image, topicId, partition) ?? 0;
      const wanted = wantedReplicas(partition);
      for (const replica of wanted) {
        const sum = sums.get(replica.brokerId);
        if (sum === undefined) continue;
        const presentBytes = reports.replicaBytes(replica.brokerId, topicId, partition.partition) ?? 0;
        // A lost replica never catches up. What is left of it stays on the disk until it has been replaced.
        const pendingBytes = isLost(image, partition, replica) ? 0 : Math.max(0, size - presentBytes);
        sum.replicas++;
        sum.finalBytes += presentBytes + pendingBytes;
        sum.pendingBytes += pendingBytes;
      }
      if (effort.spend(REPLICA_EFFORT * wanted.length)) yield;
    }
  }
  const disks = diskUsages(image, reports, (brokerId) => sums.get(brokerId));
  const capacities = new Map<BrokerId, BrokerCapacity>();
  for (const [brokerId, { replicas }] of sums) {
    capacities.set(brokerId, { brokerId, replicas, maxReplicas: reports.maxReplicasOf(brokerId), disk: disks.get(brokerId) });
  }
  return capacities;
}

/**
 * Returns each broker's disk usage and replica limit as last reported, ignoring the moves in progress. That is accurate enough for placing
 * new, empty replicas, and unlike {@link measureBrokers} it does not scan the partitions.
 */
export function reportedLimits(image: MetadataImage, reports: UsageReports): LimitsOf {
  const sumsOf = (brokerId: BrokerId) => ({ finalBytes: reports.usageOf(brokerId)?.totalReplicaBytes ?? 0, pendingBytes: 0 });
  const disks = diskUsages(image, reports, sumsOf);
  return (brokerId) => ({ disk: disks.get(brokerId), maxReplicas: reports.maxReplicasOf(brokerId) });
}

/**
 * Returns the usage of each live broker's disk. Brokers on one file system share one object.
 *
 * A disk's capacity is what its replicas occupy, plus the space that is free or about to be freed, minus the watermark (the free space
 * below which a broker refuses writes). The size of the file system would be the wrong measure, because other programs may use most of it.
 */
function diskUsages(
  image: MetadataImage,
  reports: UsageReports,
  sumsOf: (brokerId: BrokerId) => Omit<ReplicaSums, 'replicas'> | undefined,
): ReadonlyMap<BrokerId, DiskUsage> {
  const byDiskId = new Map<string, { -readonly [Key in keyof DiskUsage]: DiskUsage[Key] }>();
  const byBroker = new Map<BrokerId, DiskUsage>();
  for (const { brokerId, machine, fenced } of image.brokers.values()) {
    const usage = reports.usageOf(brokerId);
    if (usage?.disk === undefined || fenced) continue;
    const { device, freeBytes, watermarkBytes, reclaimableBytes } = usage.disk;
    const diskId = machine === undefined || device === '' ? `broker ${brokerId}` : `device ${device} of machine ${machine}`;
    const usableBytes = freeBytes - watermarkBytes;
    const disk = byDiskId.get(diskId) ?? { diskId, capacityBytes: usableBytes, usedBytes: 0, freeBytes: usableBytes };
    const { finalBytes = 0, pendingBytes = 0 } = sumsOf(brokerId) ?? {};
    disk.capacityBytes += usage.totalReplicaBytes + reclaimableBytes;
    disk.usedBytes += finalBytes;
    disk.freeBytes -= pendingBytes;
    byDiskId.set(diskId, disk);
    byBroker.set(brokerId, disk);
  }
  return byBroker;
}
