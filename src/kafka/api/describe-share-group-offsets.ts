/** DescribeShareGroupOffsets: where share groups start in each partition, and how many records they have left. */
import { FlotillaError } from '../../base/errors.ts';
import type { CommandResult } from '../../features/queues/operations/commands.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import { answerEach } from '../items.ts';
import { runOnTopic } from '../share/commands.ts';
import type { Read, Written } from '../wire/codec.ts';
import { int16, int32, int64, NO_UUID, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const NONE = -1;

const requestedGroup = struct({ groupId: string, topics: nullable(array(struct({ topicName: string, partitions: array(int32) }))) });

const partition = struct({
  partitionIndex: int32,
  startOffset: int64,
  leaderEpoch: int32,
  lag: from(1, int64, NONE),
  errorCode: int16,
  errorMessage: nullable(string),
});

const topic = struct({ topicName: string, topicId: uuid, partitions: array(partition) });
const group = struct({ groupId: string, topics: array(topic), errorCode: int16, errorMessage: nullable(string) });

export const describeShareGroupOffsets = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  versions: [0, 1],
  flexibleSince: 0,
  request: struct({ groups: array(requestedGroup) }),
  response: struct({ throttleTimeMs: from(0, int32), groups: array(group) }),
  handle: async ({ groups }, call) => ({ groups: await answerEach(call, groups, (requested) => describeGroupOffsets(requested, call)) }),
  refuse: (error, { groups }) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode, errorMessage })) };
  },
});

/** Returns one share group's offsets. As in Kafka, a group, topic or partition that does not exist has no offsets, and is no error. */
async function describeGroupOffsets({ groupId, topics }: Read<typeof requestedGroup>, call: KafkaCall): Promise<Written<typeof group>> {
  const { broker, shareGroups } = call.operations;
  try {
    const found = await shareGroups.describe(groupId, call).catch(undefinedIfNotFound);
    const wanted =
      topics ?? (found ? shareGroups.visibleTopics(found.group, call) : []).map((topicName) => ({ topicName, partitions: undefined }));
    const described: Written<typeof topic>[] = [];
    for (const { topicName, partitions: named } of wanted) {
      const partitions = [...new Set(named)].map((each) => ({ partition: each, offsets: [] }));
      const {
        topicId = visibleId(topicName, call),
        error,
        results = [],
      } = found ? await runOnTopic({ type: 'describe', groupId, topic: topicName, partitions }, call) : {};
      const byPartition = new Map(results.map((result) => [result.partition, result]));
      const shown = named?.map((each) => byPartition.get(each) ?? { partition: each, error }) ?? results;
      described.push({ topicName, topicId, partitions: shown.map(viewOf) });
    }
    return { groupId, topics: described, ...outcomeOf(undefined) };
  } catch (error) {
    const { errorCode, errorMessage } = groupError(broker, error);
    return { groupId, topics: [], errorCode, errorMessage };
  }
}

function viewOf({ partition: partitionIndex, description, error }: CommandResult): Written<typeof partition> {
  const outcome = outcomeOf(error?.code === 'UNKNOWN_TOPIC_OR_PARTITION' ? undefined : error);
  if (description === undefined) return { partitionIndex, startOffset: NONE, leaderEpoch: 0, lag: NONE, ...outcome };
  const { startOffset, leaderEpoch, waiting, delayed, inWork } = description;
  return { partitionIndex, startOffset, leaderEpoch, lag: waiting + delayed + inWork, ...outcome };
}

function undefinedIfNotFound(error: unknown): undefined {
  if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return undefined;
  throw error;
}

function visibleId(topic: string, { operations: { broker }, caller }: KafkaCall): string {
  return (broker.authorizer.allows(caller, 'see-topic-offsets', topic) && broker.metadata.image.topicIds.get(topic)) || NO_UUID;
}
