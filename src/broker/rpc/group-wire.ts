/**
 * Converts between the messages of group.proto and the internal types. Conversion is lazy, so that an operation can validate the request
 * first.
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { type TopicId, topicIdFromBytes, topicIdToBytes } from '../../base/ids.ts';
import type { CommittedOffset } from '../../coordinator/group/state/image.ts';
import { byTopic, numberOf, type PartitionKey, partitionKey, topicOf } from '../../coordinator/group/state/partition-key.ts';
import {
  type CommittedOffsetSchema,
  GroupState,
  type JoinGroup,
  type MemberDescriptionSchema,
  type MemberRequest,
  type TopicPartitions,
  TopicPartitionsSchema,
  type CommittedOffset as WireOffset,
} from '../../gen/flotilla/v1/group_pb.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { DescribedMember } from '../operations/groups/described-member.ts';
import type { OffsetInput } from '../operations/groups/group-input.ts';
import type { JoinInput, MemberMessage } from '../operations/groups/group-member.ts';
import type { ListedGroup } from '../operations/groups/groups.ts';

export function messageFromWire({ sequence, join, subscription, held, leave, computed }: MemberRequest): MemberMessage {
  return {
    sequence,
    subscription,
    leave,
    join: join && joinFromWire(join),
    held: held && { revision: held.revision, partitions: keysFromWire(held.partitions) },
    computed: computed && {
      groupEpoch: computed.groupEpoch,
      assignment: computed.members.map(({ memberId, partitions, data }) => [memberId, keysFromWire(partitions), data] as const),
    },
  };
}

function joinFromWire({ groupId, memberEpoch: epoch, held, ...member }: JoinGroup): JoinInput {
  return { groupId, member, epoch, held: keysFromWire(held) };
}

export function* keysFromWire(topics: readonly TopicPartitions[]): Iterable<PartitionKey> {
  for (const { topicId, partitions } of topics) for (const partition of partitions) yield keyFromWire(topicId, partition);
}

function keyFromWire(topicId: Uint8Array, partition: number): PartitionKey {
  return partitionKey(topicIdFromBytes(topicId), partition);
}

export function keysToWire(keys: Iterable<PartitionKey>, image: MetadataImage): TopicPartitions[] {
  return [...byTopic(keys)].map(([topicId, partitions]) => topicPartitions(topicId, partitions, image));
}

export function topicPartitions(topicId: TopicId, partitions: number[], { topics }: MetadataImage): TopicPartitions {
  return create(TopicPartitionsSchema, { topicId: topicIdToBytes(topicId), topic: topics.get(topicId)?.name ?? '', partitions });
}

export function* offsetsFromWire(offsets: readonly WireOffset[]): Iterable<OffsetInput> {
  for (const { topicId, partition, offset, leaderEpoch, metadata, acknowledged, rewind } of offsets)
    yield { key: keyFromWire(topicId, partition), offset, leaderEpoch, metadata, acknowledged, rewind };
}

export function offsetToWire(
  [key, committed]: readonly [PartitionKey, CommittedOffset],
  { topics }: MetadataImage,
): MessageInitShape<typeof CommittedOffsetSchema> {
  const topicId = topicOf(key);
  return {
    topicId: topicIdToBytes(topicId),
    topic: topics.get(topicId)?.name ?? '',
    partition: numberOf(key),
    offset: BigInt(committed.offset),
    leaderEpoch: committed.leaderEpoch,
    metadata: committed.metadata,
    acknowledged: committed.acknowledged.map(({ first, last }) => ({ first: BigInt(first), last: BigInt(last) })),
    committedAtMs: BigInt(Math.trunc(committed.committedAtMs)),
  };
}

const states = {
  empty: GroupState.EMPTY,
  assigning: GroupState.ASSIGNING,
  reconciling: GroupState.RECONCILING,
  stable: GroupState.STABLE,
} as const;

export function listingToWire({ group, state, size, classic }: ListedGroup, problem = '') {
  const protocolType = classic?.protocolType ?? group.protocolType;
  return { groupId: group.groupId, state: states[state], members: size, protocolType, problem };
}

export function memberToWire(
  { member, connected, assigned, revoked }: DescribedMember,
  image: MetadataImage,
): MessageInitShape<typeof MemberDescriptionSchema> {
  const { memberId, instanceId, clientId, host, rack, epoch, subscription, target } = member;
  return {
    memberId,
    instanceId,
    clientId,
    host,
    rack,
    connected,
    memberEpoch: epoch,
    subscription: { ...subscription, topics: [...subscription.topics], userData: subscription.userData.slice() },
    assigned: keysToWire(assigned, image),
    revoking: keysToWire(revoked, image),
    target: keysToWire(target, image),
  };
}
