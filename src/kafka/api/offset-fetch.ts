/** OffsetFetch: returns the committed offsets of groups. */
import type { GroupOperations } from '../../broker/operations/groups/groups.ts';
import { byNamedTopic } from '../../broker/operations/groups/named-partitions.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import { refusedTopics, requestedPartition, UNKNOWN_TOPIC_ID, unknownPartition } from '../groups/partitions.ts';
import { answerEach } from '../items.ts';
import type { Read, Written } from '../wire/codec.ts';
import { boolean, int16, int32, int64, NO_UUID, string, uuid } from '../wire/primitives.ts';
import { array, between, from, nullable, struct, until } from '../wire/schema.ts';

const UNSTABLE_OFFSET_COMMIT = 88;

/** A group's committed offset in one partition, with its leader epoch and metadata. */
type CommittedOffset = Awaited<ReturnType<GroupOperations['fetchOffsets']>>['committed'][number][1];

const groupRequest = struct({
  groupId: string,
  memberId: from(9, nullable(string)),
  memberEpoch: from(9, int32, -1),
  topics: nullable(array(struct({ name: until(9, string), topicId: from(10, uuid), partitionIndexes: array(int32) }))),
});

const partition = struct({
  partitionIndex: int32,
  committedOffset: int64,
  committedLeaderEpoch: from(5, int32, -1),
  metadata: nullable(string),
  errorCode: int16,
});

const group = struct({
  groupId: string,
  topics: array(struct({ name: until(9, string), topicId: from(10, uuid), partitions: array(partition) })),
  errorCode: int16,
});

/** Up to version 7, a request names one group, and the response is that group's result. */
export const offsetFetch = defineApi({
  key: 9,
  name: 'OffsetFetch',
  versions: [1, 10],
  flexibleSince: 6,
  request: struct({
    groupId: until(7, string),
    topics: until(7, nullable(array(struct({ name: string, partitionIndexes: array(int32) })), 2), []),
    groups: from(8, array(groupRequest)),
    requireStable: from(7, boolean),
  }),
  response: struct({
    throttleTimeMs: from(3, int32),
    topics: until(7, array(struct({ name: string, partitions: array(partition) }))),
    errorCode: between(2, 7, int16),
    groups: from(8, array(group)),
  }),
  handle: async ({ groupId, topics, groups, requireStable }, call) => {
    if (call.version >= 8) return { groups: await answerEach(call, groups, (requested) => groupResponse(requested, requireStable, call)) };
    const named = topics?.map((topic) => ({ ...topic, topicId: NO_UUID })) ?? null;
    return groupResponse({ groupId, memberId: null, memberEpoch: -1, topics: named }, requireStable, call);
  },
  refuse: (error, { groups }) => {
    const { errorCode } = toGroupError(error);
    return { topics: [], errorCode, groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })) };
  },
});

async function groupResponse(
  requested: Read<typeof groupRequest>,
  requireStable: boolean,
  call: KafkaCall,
): Promise<Written<typeof group>> {
  const { groupId } = requested;
  const { broker } = call.operations;
  try {
    return { groupId, topics: await fetchTopicOffsets(requested, requireStable, call), errorCode: 0 };
  } catch (error) {
    const { errorCode } = groupError(broker, error);
    // Version 1 has no error field for the group, so the error is repeated for each partition.
    const topics = call.version > 1 ? [] : (requested.topics ?? []);
    const failed = topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((index) => none(index, errorCode)),
    }));
    return { groupId, topics: failed, errorCode };
  }
}

async function fetchTopicOffsets(
  { groupId, topics, memberId, memberEpoch }: Read<typeof groupRequest>,
  requireStable: boolean,
  call: KafkaCall,
): Promise<Written<typeof group>['topics']> {
  const { groups, broker } = call.operations;
  broker.authorizer.check(call.caller, 'fetch-offsets', groupId);
  const refused = refusedTopics(call, 'see-topic-offsets', topics ?? []);
  const allowed = (topics ?? []).filter((topic) => !refused.has(topic));
  const keys = allowed.flatMap((topic) => topic.partitionIndexes.flatMap((index) => requestedPartition(call, topic, index) ?? []));
  const { committed, pending } = await groups.fetchOffsets(
    groupId,
    keys,
    call,
    memberId === null ? undefined : { memberId, epoch: memberEpoch },
  );
  const isUnstable = (key: ReturnType<typeof requestedPartition>) => requireStable && key !== undefined && pending.has(key);
  if (topics === null)
    return byNamedTopic(
      broker.metadata.image,
      committed.map(([key, offset]) => [key, isUnstable(key) ? undefined : offset] as const),
    ).map(({ partitions, ...topic }) => ({
      ...topic,
      partitions: partitions.map(([index, offset]) => (offset === undefined ? none(index, UNSTABLE_OFFSET_COMMIT) : viewOf(index, offset))),
    }));
  const offsets = new Map(committed);
  return topics.map((topic) => ({
    name: topic.name,
    topicId: topic.topicId,
    partitions: topic.partitionIndexes.map((index) => {
      const refusal = refused.get(topic);
      if (refusal !== undefined) return none(index, refusal);
      const key = requestedPartition(call, topic, index);
      if (isUnstable(key)) return none(index, UNSTABLE_OFFSET_COMMIT);
      const offset = key && offsets.get(key);
      if (offset !== undefined) return viewOf(index, offset);
      // An unknown topic that is requested by name simply has no offsets. That is not an error.
      const isGone = key === undefined && unknownPartition(call, topic) === UNKNOWN_TOPIC_ID;
      return none(index, isGone ? UNKNOWN_TOPIC_ID : 0);
    }),
  }));
}

function viewOf(partitionIndex: number, { offset, leaderEpoch, metadata }: CommittedOffset): Written<typeof partition> {
  return { partitionIndex, committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata, errorCode: 0 };
}

function none(partitionIndex: number, errorCode: number): Written<typeof partition> {
  return { partitionIndex, committedOffset: -1, metadata: '', errorCode };
}
