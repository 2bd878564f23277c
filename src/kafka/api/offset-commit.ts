/** OffsetCommit: how far a group has come. */
import type { GroupOperations } from '../../broker/operations/groups.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { groupError, ofGroup } from '../groups/errors.ts';
import { askedPartition, type PartitionKey, refusedTopics, unknownPartition } from '../groups/partitions.ts';
import type { Read } from '../wire/codec.ts';
import { int16, int32, int64, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct, until } from '../wire/schema.ts';

const ILLEGAL_GENERATION = 22;
/** From this version on a member may be told that its group is gone. */
const UNKNOWN_GROUPS = 9;

const partition = struct({
  partitionIndex: int32,
  committedOffset: int64,
  committedLeaderEpoch: from(6, int32, -1),
  committedMetadata: nullable(string),
});

const request = struct({
  groupId: string,
  generationIdOrMemberEpoch: int32,
  memberId: string,
  retentionTimeMs: until(4, int64, -1),
  groupInstanceId: from(7, nullable(string)),
  topics: array(struct({ name: until(9, string), topicId: from(10, uuid), partitions: array(partition) })),
});

type Outcomes = Awaited<ReturnType<GroupOperations['commitOffsets']>>;

export const offsetCommit = defineApi({
  key: 8,
  name: 'OffsetCommit',
  versions: [2, 10],
  flexibleSince: 8,
  request,
  response: struct({
    throttleTimeMs: from(3, int32),
    topics: array(
      struct({ name: until(9, string), topicId: from(10, uuid), partitions: array(struct({ partitionIndex: int32, errorCode: int16 })) }),
    ),
  }),
  answer: async (asked, call) => {
    call.operations.broker.rights.check(call.caller, 'commit-offsets', asked.groupId);
    const refused = refusedTopics(call, 'change-topic-offsets', asked.topics);
    const allowed = asked.topics.filter((topic) => !refused.has(topic));
    const offsets = allowed.flatMap((topic) =>
      topic.partitions.flatMap((given) => {
        const key = askedPartition(call, topic, given.partitionIndex);
        return key === undefined ? [] : [[given, key] as const];
      }),
    );
    const outcomes = offsets.length === 0 ? [] : await committed(asked, offsets, call);
    const codes = new Map(offsets.map(([given], at) => [given, codeOf(outcomes[at], call)]));
    return {
      topics: asked.topics.map((topic) => ({
        ...{ name: topic.name, topicId: topic.topicId },
        partitions: topic.partitions.map((given) => ({
          partitionIndex: given.partitionIndex,
          errorCode: refused.get(topic) ?? codes.get(given) ?? unknownPartition(call, topic),
        })),
      })),
    };
  },
  refuse: (error, { topics }, { version }) => {
    const isUnknown = error.cause.code === 'GROUP_ID_NOT_FOUND' && version < UNKNOWN_GROUPS;
    const errorCode = isUnknown ? ILLEGAL_GENERATION : ofGroup(error).errorCode;
    return {
      topics: topics.map(({ name, topicId, partitions }) => ({
        ...{ name, topicId },
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      })),
    };
  },
});

function committed(
  { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generation }: Read<typeof request>,
  offsets: readonly (readonly [Read<typeof partition>, PartitionKey])[],
  call: KafkaCall,
): Promise<Outcomes> {
  const given = offsets.map(([{ committedOffset, committedLeaderEpoch, committedMetadata }, key]) => ({
    ...{ key, offset: BigInt(Math.max(0, committedOffset)), leaderEpoch: committedLeaderEpoch, metadata: committedMetadata ?? '' },
    ...{ acknowledged: [], rewind: true, forgets: committedOffset < 0 },
  }));
  return call.operations.classicGroups.commitOffsets(
    { groupId, memberId, instanceId: groupInstanceId ?? '', generation, offsets: given },
    call,
  );
}

function codeOf(outcome: Outcomes[number] | undefined, { operations }: KafkaCall): number {
  return outcome !== undefined && 'error' in outcome ? groupError(operations.broker, outcome.error).errorCode : 0;
}
