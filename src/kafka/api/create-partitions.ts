/** CreatePartitions: adds partitions to topics. Each topic has its own result. */
import { createPartitions as create } from '../../broker/operations/topics/create-topics.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { boolean, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const createPartitions = defineApi({
  key: 37,
  name: 'CreatePartitions',
  versions: [0, 3],
  flexibleSince: 2,
  request: struct({
    topics: array(struct({ name: string, count: int32, assignments: nullable(array(struct({ brokerIds: array(int32) }))) })),
    timeoutMs: int32,
    validateOnly: boolean,
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    results: array(struct({ name: string, errorCode: int16, errorMessage: nullable(string) })),
  }),
  handle: async ({ topics, timeoutMs, validateOnly }, call) => {
    const wanted = topics.map(({ name, count, assignments }) => ({
      name,
      count,
      assignments: assignments?.map(({ brokerIds }) => brokerIds),
    }));
    const grown = await create(call.operations, { ...call, timeoutMs: Math.max(timeoutMs, 0) }, wanted, { validateOnly });
    const byName = new Map(grown.map((outcome) => [outcome.name, outcome]));
    return { results: Array.from(byName.values(), ({ name, error }) => ({ name, ...outcomeOf(error) })) };
  },
  refuse: ({ errorCode, errorMessage }, { topics }) => ({ results: topics.map(({ name }) => ({ name, errorCode, errorMessage })) }),
});
