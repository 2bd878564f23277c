/** A partition as Kafka clients see it. */
import type { PartitionImage } from '../metadata/image.ts';
import type { KafkaCall } from './api.ts';
import { brokerNode } from './brokers.ts';

/**
 * A leader that the client cannot reach is reported as -1. A partition that is being created reports its future leader, as in Kafka,
 * because some clients, such as kafkajs, fail the whole request if any partition of any topic has no leader. Until that broker leads, it
 * answers NOT_LEADER_OR_FOLLOWER.
 */
export function partitionView(
  { partition: partitionIndex, leader: known, leaderEpoch, replicas, lagging }: PartitionImage,
  call: KafkaCall,
) {
  const leader = leaderEpoch === 0 ? (known ?? replicas[0]?.brokerId) : known;
  const { operations, caller } = call;
  const { image } = operations.broker.metadata;
  const isReached = (brokerId: (typeof replicaNodes)[number]) => brokerNode(image, caller.listener, brokerId) !== undefined;
  const replicaNodes = replicas.map(({ brokerId }) => brokerId);
  const leaderId = leader !== undefined && isReached(leader) ? leader : -1;
  const offlineReplicas = replicaNodes.filter((brokerId) => !isReached(brokerId));
  const isrNodes = replicaNodes.filter((brokerId) => isReached(brokerId) && (brokerId === leader || lagging?.includes(brokerId) !== true));
  return { partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas };
}
