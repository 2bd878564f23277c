/**
 * Replaces permanently lost replicas with new replicas on the same brokers. A replica is lost if its disk was replaced by an empty one, its
 * broker cannot prove that its log is intact, or it has diverged. Each pass scans the whole image, so a controller change loses nothing.
 *
 * A repair never exceeds what the group can tolerate. A voter is replaced only while a majority of the voters is intact and on live
 * brokers. With fewer, the group could not change its members anyway, and the other replicas may hold the only copy of the data.
 */

import { MOVING_REPLICAS_LEVEL } from '../metadata/feature-levels.ts';
import type { MetadataImage, PartitionImage, ReplicaAssignment } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { heldOn, isLost, ReplicaIds, targetRecord, wantedReplicas } from './reassignment.ts';

/** The maximum number of partitions that one entry repairs. The rest follow in the next entry. */
export const REPAIRS_PER_ENTRY = 1000;

export interface Repairs {
  readonly records: readonly MetadataRecord[];
  /** The number of partitions with a lost replica that cannot be replaced now. */
  readonly stuck: number;
}

export function replaceLost(image: MetadataImage): Repairs {
  const records: MetadataRecord[] = [];
  let stuck = 0;
  if (image.featureLevel < MOVING_REPLICAS_LEVEL) return { records, stuck };
  const ids = new ReplicaIds(image);
  for (const topic of image.topics.values()) {
    for (const partition of topic.partitions) {
      const wanted = wantedReplicas(partition);
      if (!wanted.some((replica) => isLost(image, partition, replica) && !leaves(image, replica))) continue;
      if (records.length >= REPAIRS_PER_ENTRY) return { records, stuck };
      const replicas = hasHealthyMajority(image, partition) ? wanted.map((replica) => successor(image, partition, replica, ids)) : wanted;
      if (replicas.every((replica, at) => replica === wanted[at])) stuck++;
      else records.push(targetRecord(topic, partition, replicas));
    }
  }
  return { records, stuck };
}

/** Reports whether the replica's broker is giving up its replicas. In that case evacuation.ts finds another broker. */
function leaves(image: MetadataImage, { brokerId }: ReplicaAssignment): boolean {
  const broker = image.brokers.get(brokerId);
  return broker?.state === 'decommissioning' || broker?.roles.broker === false;
}

/** Reports whether a majority of the voters is intact and on live brokers. */
export function hasHealthyMajority(image: MetadataImage, partition: PartitionImage): boolean {
  const { replicas } = partition;
  return replicas.filter((replica) => isHealthy(image, partition, replica)).length > replicas.length / 2;
}

export function isHealthy(image: MetadataImage, partition: PartitionImage, replica: ReplicaAssignment): boolean {
  return !isLost(image, partition, replica) && image.brokers.get(replica.brokerId)?.fenced === false;
}

/**
 * Returns the replica's replacement, or the replica itself if it is not lost or its broker cannot hold a new one. If an earlier directory
 * returns, its replica is reused, provided that the image still names it.
 */
function successor(image: MetadataImage, partition: PartitionImage, replica: ReplicaAssignment, ids: ReplicaIds): ReplicaAssignment {
  const broker = image.brokers.get(replica.brokerId);
  if (broker === undefined || broker.fenced || !isLost(image, partition, replica) || leaves(image, replica)) return replica;
  const { brokerId, directoryId } = broker;
  return heldOn(image, partition, brokerId) ?? { replicaId: ids.take(), brokerId, directoryId };
}
