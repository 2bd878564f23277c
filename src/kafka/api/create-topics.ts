/** CreateTopics: each topic of a request is created or refused independently. */
import { ErrorCodes } from '../../base/errors.ts';
import { createTopics as create } from '../../broker/operations/topics/create-topics.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { configFieldsOf } from '../settings.ts';
import { boolean, int8, int16, int32, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct, tagged } from '../wire/schema.ts';

const topic = struct({
  name: string,
  numPartitions: int32,
  replicationFactor: int16,
  assignments: array(struct({ partitionIndex: int32, brokerIds: array(int32) })),
  configs: array(struct({ name: string, value: nullable(string) })),
});

const config = struct({ name: string, value: nullable(string), readOnly: boolean, configSource: int8, isSensitive: boolean });

const result = struct({
  name: string,
  topicId: from(7, uuid),
  errorCode: int16,
  errorMessage: nullable(string),
  numPartitions: from(5, int32, -1),
  replicationFactor: from(5, int16, -1),
  configs: from(5, nullable(array(config)), []),
  topicConfigErrorCode: tagged(0, 5, int16),
});

export const createTopics = defineApi({
  key: 19,
  name: 'CreateTopics',
  versions: [2, 7],
  flexibleSince: 5,
  request: struct({ topics: array(topic), timeoutMs: int32, validateOnly: boolean }),
  response: struct({ throttleTimeMs: from(0, int32), topics: array(result) }),
  handle: async ({ topics, timeoutMs, validateOnly }, call) => {
    const wanted = topics.map(({ name, numPartitions, replicationFactor, assignments, configs }) => ({
      name,
      partitions: numPartitions,
      replicas: replicationFactor,
      assignments: assignments.map(({ partitionIndex, brokerIds }) => ({ partition: partitionIndex, brokers: brokerIds })),
      configs: configs.map(({ name: key, value }) => ({ key, value })),
    }));
    const made = await create(call.operations, { ...call, timeoutMs: Math.max(timeoutMs, 0) }, wanted, { validateOnly });
    // A duplicate name gets only one result.
    const byName = new Map(made.map((outcome) => [outcome.name, outcome]));
    return {
      topics: Array.from(byName.values(), ({ name, error, topicId, partitions, replicas, configs }) => ({
        name,
        ...outcomeOf(error),
        topicId,
        ...(error === undefined && configs === undefined
          ? { topicConfigErrorCode: ErrorCodes.TOPIC_AUTHORIZATION_FAILED.code }
          : { numPartitions: partitions, replicationFactor: replicas, configs: configs?.map(configFieldsOf) }),
      })),
    };
  },
  refuse: ({ errorCode, errorMessage }, { topics }) => ({ topics: topics.map(({ name }) => ({ name, errorCode, errorMessage })) }),
});
