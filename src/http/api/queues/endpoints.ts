/** The endpoints of queues. */
import * as v from 'valibot';
import { describeQueues } from '../../../admin/queues.ts';
import * as s from '../admin/shapes.ts';
import { type Endpoint, endpoint } from '../endpoint.ts';
import { Decoder } from '../records/decoding.ts';
import { jobEndpoints } from './jobs.ts';
import { chosenDead, deadInput, deadList, queueDescription, queueInput, queueList, settingList } from './shapes.ts';
import { workerEndpoints } from './workers.ts';

const tag = 'Queues';
const path = '/api/queues/{topic}/{group}';

const clearing = (action: 'retry' | 'discard', summary: string) =>
  endpoint({
    id: `${action}DeadLetters`,
    path: `${path}/dead-letters/${action}`,
    tag,
    summary,
    method: 'POST',
    input: queueInput,
    body: chosenDead,
    response: v.object({ count: v.number() }),
    handle: async ({ client, input, body, signal }) => ({
      count: await client.admin.queues[`${action}DeadLetters`](input, body.records, { signal }),
    }),
  });

export const queueEndpoints: readonly Endpoint[] = [
  ...workerEndpoints,
  ...jobEndpoints,
  endpoint({
    id: 'listQueues',
    method: 'GET',
    path: '/api/queues',
    tag,
    summary: 'List the queues that the caller may describe, with their records by state',
    input: s.paging,
    response: queueList,
    handle: async ({ client: { admin }, input, signal }) => {
      const { page, total } = s.pageOf(await admin.queues.list({ signal }), ({ topic, group }) => `${topic} ${group}`, input);
      const queues = await describeQueues(admin, page, { signal });
      return { queues: queues.map(({ partitions: _, workers, ...queue }) => ({ ...queue, workers: workers.length })), total };
    },
  }),
  endpoint({
    id: 'describeQueue',
    method: 'GET',
    path,
    tag,
    summary: 'Describe a queue, with its partitions and workers',
    input: queueInput,
    response: queueDescription,
    handle: async ({ client, input, signal }) => {
      const queue = await client.admin.queues.describe(input, { signal });
      return { ...queue, partitions: queue.partitions.map((each) => ({ ...each, error: each.error && s.failureJson(each.error) })) };
    },
  }),
  endpoint({
    id: 'deleteQueue',
    method: 'DELETE',
    path,
    tag,
    summary: 'Delete a queue without workers. The topic and its records stay',
    input: queueInput,
    handle: ({ client, input, signal }) => client.admin.queues.delete(input, { signal }),
  }),
  endpoint({
    id: 'resetQueue',
    method: 'POST',
    path: `${path}/reset`,
    tag,
    summary: 'Let a group without workers begin anew',
    description: 'The group forgets its acknowledgements, retries and dead letters. A queue that does not exist is created.',
    input: queueInput,
    body: v.strictObject({ to: s.offsetSpec }),
    handle: ({ client, input, body, signal }) => client.admin.queues.reset(input, s.whereOf(body.to, 'to'), { signal }),
  }),
  endpoint({
    id: 'listDeadLetters',
    method: 'GET',
    path: `${path}/dead-letters`,
    tag,
    summary: "List a queue's dead letters, by partition and offset",
    input: deadInput,
    response: deadList,
    handle: async (request) => {
      const { client, input, signal } = request;
      const { topic, partition, fromOffset, limit } = input;
      const letters = await client.admin.queues.deadLetters(input, { partition, fromOffset, limit, signal });
      const stored = letters.flatMap(({ record, partition: own }) => (record === undefined ? [] : { ...record, topic, partition: own }));
      const shown = await (await Decoder.open(request, input)).show(stored);
      return { deadLetters: letters.map((letter) => ({ ...letter, record: letter.record && shown.shift() })) };
    },
  }),
  clearing('retry', "Send dead letters back to the group's workers"),
  clearing('discard', 'Forget dead letters. Their records stay in the topic'),
  endpoint({
    id: 'pauseQueues',
    method: 'POST',
    path: '/api/groups/{group}/queue-pause',
    tag,
    summary: "Pause a group's queues",
    description: 'It returns once no further record can be locked. Workers finish those that they hold.',
    input: { group: v.string() },
    handle: ({ client, input, signal }) => client.admin.queues.pause(input.group, { signal }),
  }),
  endpoint({
    id: 'resumeQueues',
    method: 'POST',
    path: '/api/groups/{group}/queue-resume',
    tag,
    summary: "Resume a group's queues",
    input: { group: v.string() },
    handle: ({ client, input, signal }) => client.admin.queues.resume(input.group, { signal }),
  }),
  endpoint({
    id: 'getQueueSettings',
    method: 'GET',
    path: '/api/groups/{group}/queue-settings',
    tag,
    summary: "Show the settings of a group's queues",
    input: { group: v.string() },
    response: settingList,
    handle: async ({ client, input, signal }) => ({ settings: await client.admin.queues.settings(input.group, { signal }) }),
  }),
  endpoint({
    id: 'changeQueueSettings',
    method: 'PATCH',
    path: '/api/groups/{group}/queue-settings',
    tag,
    summary: "Change the settings of a group's queues",
    input: { group: v.string() },
    body: v.strictObject({ set: v.optional(s.givenSettings), remove: v.optional(s.listOf(v.string(), 100)) }),
    response: settingList,
    handle: async ({ client, input, body, signal }) => ({ settings: await client.admin.queues.configure(input.group, body, { signal }) }),
  }),
];
