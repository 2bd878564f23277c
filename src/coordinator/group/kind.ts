/**
 * A group changes its kind while its members live. The first member of KIP-848 makes all of a group of Kafka's classic protocol members as it is one itself; when the last such
 * member has left, the others are on their own again. Nobody's partitions are free before their member says that it let them go.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { encodeRecords } from '../../rsm/codec.ts';
import { MAX_OPERATION_BYTES } from '../../rsm/runtime.ts';
import { applyGroupRecords } from './apply.ts';
import { commonProtocols } from './classic-member.ts';
import { assignedPartitions, type ConsumerAssignment, consumerSubscription, hasUserData, writeAssignment } from './consumer-protocol.ts';
import type { Group, GroupsImage, Member } from './image.ts';
import { CONSUMER, groupRecord, type Join, type JoinInput, joinRecords } from './membership.ts';
import { byTopic, numberOf, type PartitionKey, partitionKey, topicOf } from './partition-key.ts';
import { type GroupRecord, groupCodec } from './records.ts';

const NO_DATA = new Uint8Array();
/** They change it all at once, in one entry, which has more. */
const MAX_MOVED_BYTES = MAX_OPERATION_BYTES / 2;

/** Errors: those of {@link joinRecords}; GROUP_ID_NOT_FOUND: the group's members can't be in one with this one; COORDINATOR_LOAD_IN_PROGRESS. */
export function joinAnyRecords(image: GroupsImage, join: Join, input: JoinInput, metadata: MetadataImage): GroupRecord[] {
  const group = image.groups.get(join.groupId);
  const moved = group === undefined || join.epoch > 0 ? [] : toConsumers(group, metadata);
  return [...moved, ...joinRecords(applyGroupRecords(image, moved).state, join, input)];
}

/** All members of a classic group become members of KIP-848, and go on with what they may have in their hands. */
function toConsumers(group: Group, metadata: MetadataImage): GroupRecord[] {
  const { groupId, classic, epoch, protocolType, assignor } = group;
  if (classic === undefined || group.members.size > 0) return [];
  if (protocolType !== CONSUMER) throw unlike(groupId, `of the type ${protocolType}`);
  const targeted = new Set<PartitionKey>();
  const members = [...classic.members.values()].flatMap((member): GroupRecord[] => {
    const { memberId, instanceId, clientId, host, rebalanceTimeoutMs, sessionTimeoutMs, protocols, assignment } = member;
    const { metadata: said = NO_DATA } = protocols.find(({ name }) => name === assignor) ?? protocols[0] ?? {};
    const subscribed = consumerSubscription(said);
    const assigned = assignedPartitions(assignment);
    if (subscribed === undefined || assigned === undefined || hasUserData(assignment))
      throw unlike(groupId, 'that understand no assignment but their leader’s');
    // Gone, and its members are about to learn that; or new, and this broker is. Until then nobody else is to get it.
    const unknown = assigned.find(({ topic }) => !metadata.topicIds.has(topic))?.topic;
    if (unknown !== undefined)
      throw new FlotillaError(
        'COORDINATOR_LOAD_IN_PROGRESS',
        `This broker does not know ${unknown}, which members of group ${groupId} consume.`,
      );
    const target = new Set(keysOf(assigned, metadata).filter((key) => !targeted.has(key)));
    for (const key of target) targeted.add(key);
    // It may be about to let go what it had before.
    const held = new Set([...keysOf(assigned, metadata), ...keysOf(subscribed.owned, metadata)]);
    const subscription = { topics: [...new Set(subscribed.topics)].sort(), pattern: '', assignor: '', userData: NO_DATA };
    const details = { memberId, instanceId, clientId, host, rack: subscribed.rack, rebalanceTimeoutMs, sessionTimeoutMs, subscription };
    return [
      { type: 'member', groupId, member: details },
      { type: 'target', groupId, memberId, partitions: target },
      { type: 'held', groupId, memberId, epoch, partitions: new Map([...held].map((key) => [key, epoch])) },
    ];
  });
  if (encodeRecords(groupCodec, members).length > MAX_MOVED_BYTES)
    throw unlike(groupId, 'that subscribe to too much to change their protocol');
  return [
    groupRecord(group, { epoch: epoch + 1, metadataIndex: metadata.index }),
    { type: 'classicGeneration', groupId, leader: '', isOver: false },
    ...members,
  ];
}

/** Whether nobody is left who speaks KIP-848. */
export function isClassicAgain({ members, classic }: Group): boolean {
  return members.size > 0 && members.size === classic?.members.size;
}

/** They join again, and assign themselves. None as long as some member is not where the group is: it would be taken for one of an older generation. */
export function toClassic(group: Group | undefined, metadata: MetadataImage): GroupRecord[] {
  if (group === undefined || !isClassicAgain(group) || group.assignmentEpoch !== group.epoch) return [];
  const { groupId, epoch, members, classic } = group;
  if ([...members.values()].some((member) => member.epoch !== epoch)) return [];
  const [assignor = ''] = commonProtocols([...(classic?.members.values() ?? [])].map((terms) => ({ terms })));
  const assigned = [...members.values()].map(({ memberId, held }): GroupRecord => {
    return { type: 'classicAssignment', groupId, memberId, assignment: writeAssignment(0, named(held.keys(), metadata)) };
  });
  return [groupRecord(group, { assignor }), ...assigned, { type: 'classicGeneration', groupId, leader: '', isOver: true }];
}

/** Without those of topics that are gone. */
export function named(keys: Iterable<PartitionKey>, { topics }: MetadataImage): ConsumerAssignment[] {
  return [...byTopic(keys)].flatMap(([topicId, partitions]) => {
    const topic = topics.get(topicId)?.name;
    return topic === undefined ? [] : [{ topic, partitions }];
  });
}

/** What of its partitions a member that joins again goes on with. */
export function keptOf(member: Member, owned: readonly ConsumerAssignment[], group: Group, metadata: MetadataImage): Set<PartitionKey> {
  const kept = new Map(owned.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  const isKept = (key: PartitionKey): boolean => {
    const name = metadata.topics.get(topicOf(key))?.name;
    // A topic that this broker does not know is gone, unless the broker is behind.
    if (name === undefined) return metadata.index < group.metadataIndex;
    return kept.get(name)?.has(numberOf(key)) === true;
  };
  return new Set([...member.held.keys()].filter(isKept));
}

/** Clients wrote these numbers, and the log can't hold a negative one. */
function keysOf(assigned: readonly ConsumerAssignment[], { topicIds }: MetadataImage): PartitionKey[] {
  return assigned.flatMap(({ topic, partitions }) => {
    const topicId = topicIds.get(topic);
    return topicId === undefined
      ? []
      : partitions.filter((partition) => partition >= 0).map((partition) => partitionKey(topicId, partition));
  });
}

function unlike(groupId: string, members: string): FlotillaError {
  return new FlotillaError(
    'GROUP_ID_NOT_FOUND',
    `Group ${groupId} has members ${members}: no member of another protocol can join them. Stop them first, or use another group.`,
  );
}
