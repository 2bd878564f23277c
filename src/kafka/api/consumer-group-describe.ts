/** ConsumerGroupDescribe: describes groups with KIP-848 members, which include members that use Flotilla's SDK. */
import { FlotillaError } from '../../base/errors.ts';
import { checkNamedGroup } from '../../broker/operations/groups/group-input.ts';
import type { DescribedGroup } from '../../broker/operations/groups/groups.ts';
import { byNamedTopic } from '../../broker/operations/groups/named-partitions.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { AUTHORIZED_OPERATIONS_OMITTED, authorizedOperations } from '../authorized-operations.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import type { PartitionKey } from '../groups/partitions.ts';
import { hostOf, stateOf, typeOf } from '../groups/views.ts';
import { describeEach } from '../items.ts';
import type { Written } from '../wire/codec.ts';
import { boolean, int8, int16, int32, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

/** Kafka's member types for the classic protocol and for KIP-848. */
const CLASSIC_MEMBER = 0;
const CONSUMER_MEMBER = 1;

const assignment = struct({ topicPartitions: array(struct({ topicId: uuid, topicName: string, partitions: array(int32) })) });

const member = struct({
  memberId: string,
  instanceId: nullable(string),
  rackId: nullable(string),
  memberEpoch: int32,
  clientId: string,
  clientHost: string,
  subscribedTopicNames: array(string),
  subscribedTopicRegex: nullable(string),
  assignment,
  targetAssignment: assignment,
  memberType: from(1, int8, -1),
});

const group = struct({
  errorCode: int16,
  errorMessage: nullable(string),
  groupId: string,
  groupState: string,
  groupEpoch: int32,
  assignmentEpoch: int32,
  assignorName: string,
  members: array(member),
  authorizedOperations: int32,
});

const NOTHING = {
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
  authorizedOperations: AUTHORIZED_OPERATIONS_OMITTED,
};

export const consumerGroupDescribe = defineApi({
  key: 69,
  name: 'ConsumerGroupDescribe',
  versions: [0, 1],
  flexibleSince: 0,
  request: struct({ groupIds: array(string), includeAuthorizedOperations: boolean }),
  response: struct({ throttleTimeMs: from(0, int32), groups: array(group) }),
  handle: async ({ groupIds, includeAuthorizedOperations }, call) => {
    return { groups: await describeEach(call, groupIds, (groupId) => describeGroup(groupId, includeAuthorizedOperations, call)) };
  },
  refuse: (error, { groupIds }) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { groups: groupIds.map((groupId) => ({ ...NOTHING, groupId, errorCode, errorMessage })) };
  },
});

async function describeGroup(groupId: string, includesOperations: boolean, call: KafkaCall): Promise<Written<typeof group>> {
  const { broker, groups } = call.operations;
  try {
    broker.authorizer.check(call.caller, 'describe-group', groupId);
    checkNamedGroup(groupId);
    const described = await groups.describeGroup(groupId, call);
    if (typeOf(described) !== 'consumer') throw new FlotillaError('GROUP_ID_NOT_FOUND', `Group ${groupId} is not a consumer group.`);
    if (described.hidesAssignments)
      throw new FlotillaError(
        'TOPIC_AUTHORIZATION_FAILED',
        `Group ${groupId} consumes topics that ${call.caller.principal} may not describe.`,
      );
    const { epoch, assignmentEpoch, assignor } = described.group;
    return {
      errorCode: 0,
      errorMessage: null,
      groupId,
      groupState: stateOf(described),
      authorizedOperations: includesOperations ? authorizedOperations(call, 'group', groupId) : AUTHORIZED_OPERATIONS_OMITTED,
      groupEpoch: epoch,
      assignmentEpoch,
      assignorName: assignor,
      members: described.members.map((each) => viewOf(each, call)),
    };
  } catch (error) {
    const { errorCode, errorMessage } = groupError(broker, error);
    return { ...NOTHING, groupId, errorCode, errorMessage };
  }
}

function viewOf({ member: known, isClassic, assigned }: DescribedGroup['members'][number], call: KafkaCall): Written<typeof member> {
  const { memberId, instanceId, rack, epoch, clientId, subscription, target } = known;
  return {
    memberId,
    instanceId: instanceId || null,
    rackId: rack || null,
    memberEpoch: epoch,
    clientId,
    clientHost: hostOf(known),
    subscribedTopicNames: subscription.topics,
    subscribedTopicRegex: subscription.pattern,
    assignment: assignmentOf(assigned, call),
    targetAssignment: assignmentOf(target, call),
    memberType: isClassic ? CLASSIC_MEMBER : CONSUMER_MEMBER,
  };
}

function assignmentOf(partitions: Iterable<PartitionKey>, { operations }: KafkaCall): Written<typeof assignment> {
  const keyed = Array.from(partitions, (key) => [key, undefined] as const);
  const topics = byNamedTopic(operations.broker.metadata.image, keyed);
  return {
    topicPartitions: topics.map(({ name, topicId, partitions: numbered }) => ({
      topicId,
      topicName: name,
      partitions: numbered.map(([partition]) => partition),
    })),
  };
}
