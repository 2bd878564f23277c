/** StreamsGroupDescribe: the topology, members and tasks of streams groups. */
import {
  assignedTasks,
  type InternalTopic,
  type StreamsGroup,
  type StreamsMember,
  taskIdsOf,
} from '../../broker/operations/groups/streams-groups.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { AUTHORIZED_OPERATIONS_OMITTED, authorizedOperations } from '../authorized-operations.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import { endpoint, internalTopics, pairs, taskIds, taskOffsets } from '../groups/streams-shapes.ts';
import { hostOf, stateOf } from '../groups/views.ts';
import { describeEach } from '../items.ts';
import type { Written } from '../wire/codec.ts';
import { boolean, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const subtopology = struct({
  subtopologyId: string,
  sourceTopics: array(string),
  repartitionSinkTopics: array(string),
  stateChangelogTopics: internalTopics,
  repartitionSourceTopics: internalTopics,
});

const assignment = struct({ activeTasks: taskIds, standbyTasks: taskIds, warmupTasks: taskIds });

const member = struct({
  memberId: string,
  memberEpoch: int32,
  instanceId: nullable(string),
  rackId: nullable(string),
  clientId: string,
  clientHost: string,
  topologyEpoch: int32,
  processId: string,
  userEndpoint: nullable(endpoint),
  clientTags: pairs,
  taskOffsets,
  taskEndOffsets: taskOffsets,
  assignment,
  targetAssignment: assignment,
  isClassic: boolean,
});

const group = struct({
  errorCode: int16,
  errorMessage: nullable(string),
  groupId: string,
  groupState: string,
  groupEpoch: int32,
  assignmentEpoch: int32,
  topology: nullable(struct({ epoch: int32, subtopologies: nullable(array(subtopology)) })),
  members: array(member),
  authorizedOperations: int32,
});

const NOTHING = {
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  topology: null,
  members: [],
  authorizedOperations: AUTHORIZED_OPERATIONS_OMITTED,
};

export const streamsGroupDescribe = defineApi({
  key: 89,
  name: 'StreamsGroupDescribe',
  versions: [0, 0],
  flexibleSince: 0,
  request: struct({ groupIds: array(string), includeAuthorizedOperations: boolean }),
  response: struct({ throttleTimeMs: from(0, int32), groups: array(group) }),
  handle: async ({ groupIds, includeAuthorizedOperations }, call) => ({
    groups: await describeEach(call, groupIds, (groupId) => describeGroup(groupId, includeAuthorizedOperations, call)),
  }),
  refuse: (error, { groupIds }) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { groups: groupIds.map((groupId) => ({ ...NOTHING, groupId, errorCode, errorMessage })) };
  },
});

async function describeGroup(groupId: string, includesOperations: boolean, call: KafkaCall): Promise<Written<typeof group>> {
  const { broker, streamsGroups } = call.operations;
  try {
    const described = await streamsGroups.describe(groupId, call);
    const { epoch, assignmentEpoch, streams } = described.group;
    return {
      errorCode: 0,
      errorMessage: null,
      groupId,
      groupState: stateOf(described),
      groupEpoch: epoch,
      assignmentEpoch,
      topology: { epoch: streams.topology.epoch, subtopologies: subtopologiesOf(streams, described.isReady) },
      members: streams.members.valuesByKey().map(viewOf),
      authorizedOperations: includesOperations ? authorizedOperations(call, 'group', groupId) : AUTHORIZED_OPERATIONS_OMITTED,
    };
  } catch (error) {
    const { errorCode, errorMessage } = groupError(broker, error);
    return { ...NOTHING, groupId, errorCode, errorMessage };
  }
}

/**
 * Describes the subtopologies. Internal topics are shown with their actual partition counts once the group is ready (its topics match the
 * topology), and until then with the counts that the application asked for.
 */
function subtopologiesOf({ topology, topics }: StreamsGroup, isReady: boolean): Written<typeof subtopology>[] {
  const topicOf = ({ name, partitions, replicas, configs }: InternalTopic) => ({
    name,
    partitions: isReady ? (topics.get(name)?.partitions ?? 0) : partitions,
    replicationFactor: replicas,
    topicConfigs: pairsOf(configs),
  });
  return topology.subtopologies.map(({ id, sources, repartitionSinks, changelogs, repartitionSources }) => ({
    subtopologyId: id,
    sourceTopics: sources,
    repartitionSinkTopics: repartitionSinks,
    stateChangelogTopics: changelogs.map(topicOf),
    repartitionSourceTopics: repartitionSources.map(topicOf),
  }));
}

function viewOf(known: StreamsMember): Written<typeof member> {
  const { memberId, epoch, rack, clientId, topologyEpoch, processId, tags, target } = known;
  return {
    memberId,
    memberEpoch: epoch,
    instanceId: null,
    rackId: rack || null,
    clientId,
    clientHost: hostOf(known),
    topologyEpoch,
    processId,
    userEndpoint: known.endpoint ?? null,
    clientTags: pairsOf(tags),
    taskOffsets: [],
    taskEndOffsets: [],
    assignment: assignmentOf(assignedTasks(known)),
    targetAssignment: assignmentOf(target),
    isClassic: false,
  };
}

function assignmentOf(tasks: StreamsMember['target']): Written<typeof assignment> {
  return { activeTasks: taskIdsOf(tasks, 'active'), standbyTasks: taskIdsOf(tasks, 'standby'), warmupTasks: [] };
}

function pairsOf(map: ReadonlyMap<string, string>): Written<typeof pairs> {
  return Array.from(map, ([key, value]) => ({ key, value }));
}
