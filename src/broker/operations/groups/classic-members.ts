/** Describes classic-protocol members in the common member format. Only the protocol type `consumer` has readable metadata. */

import { readAssignment, readSubscribedTopics } from '../../../coordinator/group/classic/consumer-protocol.ts';
import type { ClassicDescription, DescribedClassicMember } from '../../../coordinator/group/classic/requests.ts';
import { CONSUMER } from '../../../coordinator/group/members/membership.ts';
import type { Member } from '../../../coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey } from '../../../coordinator/group/state/partition-key.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { DescribedMember } from './described-member.ts';

export function describedClassicMembers(described: ClassicDescription, image: MetadataImage): readonly DescribedMember[] {
  return described.members.map((classic) => {
    const isConsumer = described.protocolType === CONSUMER;
    const assigned = isConsumer ? keysOf(classic.assignment, image) : [];
    const topics = (isConsumer ? readSubscribedTopics(classic.metadata) : undefined) ?? [];
    return { member: memberOf(described, classic, topics, assigned), isClassic: true, connected: true, assigned, revoked: [] };
  });
}

function keysOf(assignment: Uint8Array, { topicIds }: MetadataImage): PartitionKey[] {
  return (readAssignment(assignment) ?? []).flatMap(({ topic, partitions }) => {
    const topicId = topicIds.get(topic);
    return topicId === undefined ? [] : partitions.map((partition) => partitionKey(topicId, partition));
  });
}

function memberOf(
  { generation, protocol }: ClassicDescription,
  { metadata: _metadata, assignment: _assignment, ...reported }: DescribedClassicMember,
  topics: readonly string[],
  assigned: readonly PartitionKey[],
): Member {
  return {
    ...reported,
    rack: '',
    epoch: generation,
    target: new Set(assigned),
    subscription: { topics: [...topics].sort(), pattern: '', assignor: protocol, userData: new Uint8Array() },
    held: new Map(assigned.map((key) => [key, generation])),
  };
}
