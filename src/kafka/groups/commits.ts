/** What OffsetCommit and TxnOffsetCommit share: the offsets of a request, and an error code for each. */
import type { GivenClassicCommit } from '../../broker/operations/classic-groups.ts';
import { metadataRefusal } from '../../broker/operations/group-input.ts';
import type { KafkaCall } from '../api.ts';
import { type KafkaError, kafkaError, NO_ERROR } from '../errors.ts';
import { type AskedTopic, askedPartition, refusedTopics, unknownPartition } from './partitions.ts';

interface GivenOffset {
  readonly partitionIndex: number;
  readonly committedOffset: number;
  readonly committedLeaderEpoch: number;
  readonly committedMetadata: string | null;
}

export interface AskedCommit {
  readonly groupId: string;
  readonly generationIdOrMemberEpoch: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly retentionTimeMs?: number;
  readonly topics: readonly (AskedTopic & { readonly partitions: readonly GivenOffset[] })[];
}

export interface CommitAnswer {
  readonly topics: readonly (AskedTopic & {
    readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[];
  })[];
}

/** Commits the offsets of the partitions that exist and that the caller may read. `codeOf` converts the errors of individual offsets. */
export async function commit(
  asked: AskedCommit,
  call: KafkaCall,
  codeOf: (error: KafkaError) => number,
  transaction?: GivenClassicCommit['transaction'],
): Promise<CommitAnswer> {
  const { broker, classicGroups } = call.operations;
  const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generation, retentionTimeMs: retentionMs } = asked;
  broker.rights.check(call.caller, 'commit-offsets', groupId);
  const refused = refusedTopics(call, 'change-topic-offsets', asked.topics);
  const allowed = asked.topics.filter((topic) => !refused.has(topic));
  const byOffset = new Map<GivenOffset, number>();
  const known = allowed.flatMap((topic) =>
    topic.partitions.flatMap((given) => {
      const key = askedPartition(call, topic, given.partitionIndex);
      const refusal = key && metadataRefusal(given.committedMetadata ?? '', broker.config.groups);
      if (refusal !== undefined) byOffset.set(given, refusal.number);
      return key === undefined || refusal !== undefined ? [] : [[given, key] as const];
    }),
  );
  const offsets = known.map(([{ committedOffset, committedLeaderEpoch, committedMetadata }, key]) => ({
    ...{ key, offset: BigInt(Math.max(0, committedOffset)), leaderEpoch: committedLeaderEpoch, metadata: committedMetadata ?? '' },
    ...{ acknowledged: [], rewind: true, forgets: committedOffset < 0 },
  }));
  const wanted = { groupId, memberId, instanceId: groupInstanceId ?? '', generation, offsets, retentionMs, transaction };
  const outcomes = offsets.length === 0 ? [] : await classicGroups.commitOffsets(wanted, call);
  const codes = outcomes.map((outcome) => ('error' in outcome ? codeOf(kafkaError(broker, outcome.error)) : NO_ERROR));
  for (const [at, [given]] of known.entries()) byOffset.set(given, codes[at] ?? NO_ERROR);
  return answerTo(asked, (topic, given) => refused.get(topic) ?? byOffset.get(given) ?? unknownPartition(call, topic));
}

export function answerTo(
  { topics }: AskedCommit,
  codeOf: (topic: AskedCommit['topics'][number], given: GivenOffset) => number,
): CommitAnswer {
  return {
    topics: topics.map((topic) => ({
      ...{ name: topic.name, topicId: topic.topicId },
      partitions: topic.partitions.map((given) => ({ partitionIndex: given.partitionIndex, errorCode: codeOf(topic, given) })),
    })),
  };
}
