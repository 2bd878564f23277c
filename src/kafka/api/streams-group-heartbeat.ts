/** StreamsGroupHeartbeat: a thread of Kafka Streams reports its topology and its tasks, and receives its assignment (KIP-1071). */
import { type StreamsStatus, taskIdsOf } from '../../broker/operations/groups/streams-groups.ts';
import { defineApi } from '../api.ts';
import { toGroupError } from '../groups/errors.ts';
import { endpoint, internalTopics, pairs, taskIds, taskOffsets } from '../groups/streams-shapes.ts';
import { boolean, int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const STATUS_CODES: Readonly<Record<StreamsStatus['kind'], number>> = {
  'stale-topology': 0,
  'missing-sources': 1,
  'wrong-partitions': 2,
  'missing-internal': 3,
  shutdown: 4,
  delayed: 5,
};

const subtopology = struct({
  subtopologyId: string,
  sourceTopics: array(string),
  sourceTopicRegex: array(string),
  stateChangelogTopics: internalTopics,
  repartitionSinkTopics: array(string),
  repartitionSourceTopics: internalTopics,
  copartitionGroups: array(struct({ sourceTopics: array(int16), sourceTopicRegex: array(int16), repartitionSourceTopics: array(int16) })),
});

const topicPartitions = array(struct({ topic: string, partitions: array(int32) }));

const NOTHING = {
  errorCode: 0,
  errorMessage: null,
  memberId: '',
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  acceptableRecoveryLag: 0,
  taskOffsetIntervalMs: 0,
  status: [],
  activeTasks: null,
  standbyTasks: null,
  warmupTasks: null,
  endpointInformationEpoch: 0,
  partitionsByUserEndpoint: null,
};

export const streamsGroupHeartbeat = defineApi({
  key: 88,
  name: 'StreamsGroupHeartbeat',
  versions: [0, 0],
  flexibleSince: 0,
  request: struct({
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    endpointInformationEpoch: int32,
    instanceId: nullable(string),
    rackId: nullable(string),
    rebalanceTimeoutMs: int32,
    topology: nullable(struct({ epoch: int32, subtopologies: array(subtopology) })),
    activeTasks: nullable(taskIds),
    standbyTasks: nullable(taskIds),
    warmupTasks: nullable(taskIds),
    processId: nullable(string),
    userEndpoint: nullable(endpoint),
    clientTags: nullable(pairs),
    taskOffsets: nullable(taskOffsets),
    taskEndOffsets: nullable(taskOffsets),
    shutdownApplication: boolean,
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    memberId: string,
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    acceptableRecoveryLag: int32,
    taskOffsetIntervalMs: int32,
    status: nullable(array(struct({ statusCode: int8, statusDetail: string }))),
    activeTasks: nullable(taskIds),
    standbyTasks: nullable(taskIds),
    warmupTasks: nullable(taskIds),
    endpointInformationEpoch: int32,
    partitionsByUserEndpoint: nullable(
      array(struct({ userEndpoint: endpoint, activePartitions: topicPartitions, standbyPartitions: topicPartitions })),
    ),
  }),
  handle: async (requested, call) => {
    const { memberId, memberEpoch } = requested;
    const result = await call.operations.streamsGroups.heartbeat(requested, call);
    if (result === undefined) return { ...NOTHING, memberId, memberEpoch };
    const { epoch, heartbeatIntervalMs, statuses, tasks, endpointsEpoch, endpoints } = result;
    return {
      ...NOTHING,
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs,
      status: statuses.map(({ kind, detail }) => ({ statusCode: STATUS_CODES[kind], statusDetail: detail })),
      ...(tasks && { activeTasks: taskIdsOf(tasks, 'active'), standbyTasks: taskIdsOf(tasks, 'standby'), warmupTasks: [] }),
      endpointInformationEpoch: endpointsEpoch,
      partitionsByUserEndpoint:
        endpoints?.map((each) => ({ userEndpoint: each.endpoint, activePartitions: each.active, standbyPartitions: each.standby })) ?? null,
    };
  },
  refuse: (error) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { ...NOTHING, errorCode, errorMessage };
  },
});
