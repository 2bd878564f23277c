/** Tells from the metadata which replicas and brokers a partition can rely on. */
import type { MetadataImage, PartitionImage, ReplicaAssignment } from '../metadata/image.ts';
import { isLost } from './reassignment.ts';

/** Whether a majority of the voters is intact and on live brokers. Only then can the partition change its members. */
export function hasHealthyMajority(image: MetadataImage, partition: PartitionImage): boolean {
  const { replicas } = partition;
  return replicas.filter((replica) => isHealthy(image, partition, replica)).length > replicas.length / 2;
}

/** Whether the replica is intact and on a live broker. */
export function isHealthy(image: MetadataImage, partition: PartitionImage, replica: ReplicaAssignment): boolean {
  return !isLost(image, partition, replica) && image.brokers.get(replica.brokerId)?.fenced === false;
}
