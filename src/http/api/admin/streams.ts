/** Streams applications, as their instances report them. */
import * as v from 'valibot';
import { describeStreams, listStreams } from '../../../admin/streams.ts';
import { endpoint } from '../endpoint.ts';
import * as s from './shapes.ts';

const tag = 'Streams';
const indexes = v.array(v.number());

const summary = {
  name: v.string(),
  state: s.noted(v.picklist(['running', 'starting', 'stopped']), 'While it is starting, some task has no instance or is being restored.'),
  instances: v.number(),
  tasks: v.number(),
  recordsPerSecond: v.number(),
  lag: v.number(),
};

const partitioning = { partitions: v.number(), partitioner: v.optional(v.picklist(['murmur2', 'crc32', 'unknown'])) };

const topology = v.object({
  format: v.number(),
  firstFormat: v.optional(v.number()),
  revision: v.optional(v.number()),
  stores: v.record(v.string(), v.object({ layout: v.string(), ...partitioning })),
  repartitions: s.noted(v.record(v.string(), v.number()), 'The partition counts of the topics between the sub-topologies.'),
  pieces: s.noted(
    v.array(v.object({ name: v.string(), ...partitioning, inputs: v.array(v.string()) })),
    'The sub-topologies. A task is one partition of one of them.',
  ),
  stages: s.noted(v.optional(v.array(v.array(v.string()))), 'The topics that it reads. Each stage is computed from earlier ones.'),
  feedback: s.noted(v.optional(v.array(v.string())), 'The topics that lead back to a sub-topology before their writer.'),
  loaded: s.noted(v.optional(v.record(v.string(), v.array(v.number()))), 'The offsets up to which tables are read before the streams.'),
  steps: v.array(
    v.object({
      kind: v.string(),
      name: v.optional(v.string()),
      parents: indexes,
      tables: v.optional(indexes),
      topic: v.optional(v.string()),
    }),
  ),
});

const task = v.object({
  task: s.noted(v.string(), 'SUBTOPOLOGY/PARTITION.'),
  state: v.picklist(['restoring', 'running', 'standby']),
  lag: s.noted(s.maybeNumber, 'Offsets of its topics while it runs, and otherwise of its changelogs.'),
  restored: v.number(),
  streamTime: s.noted(s.maybeNumber, 'Milliseconds since the epoch.'),
  watermark: s.noted(s.maybeNumber, 'The event time up to which it has processed its inputs.'),
  waitingFor: s.noted(v.optional(v.string()), 'The partition or the task that holds it back.'),
  recordsPerSecond: v.number(),
  records: v.number(),
  dropped: v.number(),
  late: v.number(),
  failed: v.number(),
  lost: s.noted(s.maybeNumber, 'Offsets of its inputs that were deleted before it read them.'),
  misplaced: s.noted(s.maybeNumber, 'Records that a join with state from an older release may have missed.'),
  pendingCalls: v.number(),
  inputs: v.array(v.object({ topic: v.string(), records: v.number(), recordsPerSecond: v.number(), lag: s.maybeNumber })),
});

const report = v.object({
  id: v.string(),
  host: v.string(),
  url: v.optional(v.string()),
  isOutdated: v.boolean(),
  storesIncidents: s.noted(v.optional(v.boolean()), 'False while the topic for its incidents is refused.'),
  tasks: v.array(task),
});

export const streamsEndpoints = [
  endpoint({
    id: 'listStreams',
    method: 'GET',
    path: '/api/streams',
    tag,
    summary: 'List the streams applications whose topology the caller may read',
    input: {},
    response: v.object({ applications: v.array(v.object(summary)) }),
    handle: async ({ client, signal }) => ({ applications: await listStreams(client, signal) }),
  }),
  endpoint({
    id: 'describeStreams',
    method: 'GET',
    path: '/api/streams/{application}',
    tag,
    summary: 'Describe the topology, the instances and the tasks of a streams application',
    input: { application: v.string() },
    response: v.object({ ...summary, topology, reports: v.array(report) }),
    handle: ({ client, input, signal }) => describeStreams(client, input.application, signal),
  }),
];
