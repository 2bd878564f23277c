/** ConsumerGroupHeartbeat: a KIP-848 member reports its changes and receives its assignment. */
import type { TopicId } from '../../base/ids.ts';
import { byTopic, partitionKey } from '../../broker/operations/groups/named-partitions.ts';
import { defineApi } from '../api.ts';
import { toGroupError } from '../groups/errors.ts';
import type { PartitionKey } from '../groups/partitions.ts';
import type { Read, Written } from '../wire/codec.ts';
import { int16, int32, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const topicPartitions = array(struct({ topicId: uuid, partitions: array(int32) }));

/** The value of a numeric field that has not changed. */
const UNCHANGED = -1;

export const consumerGroupHeartbeat = defineApi({
  key: 68,
  name: 'ConsumerGroupHeartbeat',
  versions: [0, 1],
  flexibleSince: 0,
  request: struct({
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    instanceId: nullable(string),
    rackId: nullable(string),
    rebalanceTimeoutMs: int32,
    subscribedTopicNames: nullable(array(string)),
    subscribedTopicRegex: from(1, nullable(string)),
    serverAssignor: nullable(string),
    topicPartitions: nullable(topicPartitions),
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    memberId: nullable(string),
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    assignment: nullable(struct({ topicPartitions })),
  }),
  handle: async (requested, call) => {
    const { groupId, memberEpoch, rebalanceTimeoutMs } = requested;
    const { heartbeatMembers } = call.operations;
    const memberId =
      requested.memberId === '' && call.version === 0 && memberEpoch === 0 ? heartbeatMembers.mintMemberId() : requested.memberId;
    const given = {
      groupId,
      memberId,
      epoch: memberEpoch,
      instanceId: requested.instanceId ?? '',
      rack: requested.rackId ?? undefined,
      rebalanceTimeoutMs: rebalanceTimeoutMs === UNCHANGED ? undefined : rebalanceTimeoutMs,
      topics: requested.subscribedTopicNames ?? undefined,
      pattern: requested.subscribedTopicRegex ?? undefined,
      assignor: requested.serverAssignor ?? undefined,
      held: requested.topicPartitions === null ? undefined : ownedOf(requested.topicPartitions),
    };
    const result = await heartbeatMembers.heartbeat(given, call);
    if (result === undefined) return { errorCode: 0, errorMessage: null, memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: null };
    const { epoch, heartbeatIntervalMs, assigned } = result;
    const assignment = assigned === undefined ? null : { topicPartitions: assignedOf(assigned) };
    return { errorCode: 0, errorMessage: null, memberId, memberEpoch: epoch, heartbeatIntervalMs, assignment };
  },
  refuse: (error) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null };
  },
});

/**
 * Converts the partitions that a member owns to keys. It does not check them against the metadata, because a previous coordinator may have
 * assigned a topic that this broker does not know yet.
 */
function ownedOf(topics: Read<typeof topicPartitions>): ReadonlySet<PartitionKey> {
  return new Set(topics.flatMap(({ topicId, partitions }) => partitions.map((partition) => partitionKey(topicId as TopicId, partition))));
}

function assignedOf(assigned: ReadonlySet<PartitionKey>): Written<typeof topicPartitions> {
  return Array.from(byTopic(assigned), ([topicId, partitions]) => ({ topicId, partitions }));
}
