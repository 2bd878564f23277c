/** What OffsetCommit and TxnOffsetCommit share: the offsets of a request, and an error code for each. */
import type { ClassicCommitInput } from '../../broker/operations/groups/classic-groups.ts';
import { metadataRefusal } from '../../broker/operations/groups/group-input.ts';
import type { KafkaCall } from '../api.ts';
import { type KafkaError, kafkaError, NO_ERROR } from '../errors.ts';
import { type RequestedTopic, refusedTopics, requestedPartition, unknownPartition } from './partitions.ts';

interface RequestedOffset {
  readonly partitionIndex: number;
  readonly committedOffset: number;
  readonly committedLeaderEpoch: number;
  readonly committedMetadata: string | null;
}

export interface CommitRequest {
  readonly groupId: string;
  readonly generationIdOrMemberEpoch: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly retentionTimeMs?: number;
  readonly topics: readonly (RequestedTopic & { readonly partitions: readonly RequestedOffset[] })[];
}

export interface CommitResponse {
  readonly topics: readonly (RequestedTopic & {
    readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[];
  })[];
}

/** Commits the offsets of the partitions that exist and that the caller may read. `codeOf` converts the errors of individual offsets. */
export async function commit(
  requested: CommitRequest,
  call: KafkaCall,
  codeOf: (error: KafkaError) => number,
  transaction?: ClassicCommitInput['transaction'],
): Promise<CommitResponse> {
  const { broker, classicGroups } = call.operations;
  const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generation, retentionTimeMs: retentionMs } = requested;
  broker.authorizer.check(call.caller, 'commit-offsets', groupId);
  const refused = refusedTopics(call, 'change-topic-offsets', requested.topics);
  const allowed = requested.topics.filter((topic) => !refused.has(topic));
  const byOffset = new Map<RequestedOffset, number>();
  const known = allowed.flatMap((topic) =>
    topic.partitions.flatMap((given) => {
      const key = requestedPartition(call, topic, given.partitionIndex);
      const refusal = key && metadataRefusal(given.committedMetadata ?? '', broker.config.groups);
      if (refusal !== undefined) byOffset.set(given, refusal.number);
      return key === undefined || refusal !== undefined ? [] : [[given, key] as const];
    }),
  );
  const offsets = known.map(([{ committedOffset, committedLeaderEpoch, committedMetadata }, key]) => ({
    key,
    offset: BigInt(Math.max(0, committedOffset)),
    leaderEpoch: committedLeaderEpoch,
    metadata: committedMetadata ?? '',
    acknowledged: [],
    rewind: true,
    forgets: committedOffset < 0,
  }));
  const wanted = { groupId, memberId, instanceId: groupInstanceId ?? '', generation, offsets, retentionMs, transaction };
  const outcomes = offsets.length === 0 ? [] : await classicGroups.commitOffsets(wanted, call);
  const codes = outcomes.map((outcome) => ('error' in outcome ? codeOf(kafkaError(broker, outcome.error)) : NO_ERROR));
  for (const [at, [given]] of known.entries()) byOffset.set(given, codes[at] ?? NO_ERROR);
  return responseTo(requested, (topic, given) => refused.get(topic) ?? byOffset.get(given) ?? unknownPartition(call, topic));
}

export function responseTo(
  { topics }: CommitRequest,
  codeOf: (topic: CommitRequest['topics'][number], given: RequestedOffset) => number,
): CommitResponse {
  return {
    topics: topics.map((topic) => ({
      name: topic.name,
      topicId: topic.topicId,
      partitions: topic.partitions.map((given) => ({ partitionIndex: given.partitionIndex, errorCode: codeOf(topic, given) })),
    })),
  };
}
