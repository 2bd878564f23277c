/** Lists, creates, describes, resizes and deletes topics, lists their offsets, and deletes records. */
import * as v from 'valibot';
import { offsetsAt } from '../../../admin/offsets-at.ts';
import { findDependents } from '../../../admin/previews.ts';
import { choosePartitions, type DeletionSpec, planDeletion } from '../../../admin/record-deletion.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import { escapeKey, type PartitionInfo, type TopicInfo } from '../../../client/index.ts';
import { COMPONENT_TYPES } from '../../../contracts/flows.ts';
import { endpoint } from '../endpoint.ts';
import * as s from './shapes.ts';
import { partitionTiers } from './tier-shapes.ts';

const tag = 'Topics';
const input = { topic: v.string() };

export const topicSummary = v.object({
  name: v.string(),
  topicId: v.string(),
  internal: v.boolean(),
  partitions: v.number(),
  replicas: s.noted(v.number(), 'The highest replica count of any partition.'),
  leaderless: s.noted(v.number(), 'Partitions without a known leader.'),
  configs: s.noted(s.settings, 'The settings that the topic overrides.'),
});
export const topicList = v.object({ topics: v.array(topicSummary), total: s.total });

const partitionInfo = v.object({
  partition: v.number(),
  leader: s.noted(s.maybeNumber, 'Not set if no leader is known.'),
  leaderEpoch: v.number(),
  replicas: s.noted(s.numbers, 'Broker ids, the preferred leader first.'),
  recoveries: v.array(
    v.object({
      generation: v.number(),
      brokerId: v.number(),
      endOffset: v.number(),
      atMs: v.number(),
      restart: s.noted(
        v.optional(
          v.object({
            startOffset: v.number(),
            knownEndOffset: v.number(),
            bucketEndOffset: v.number(),
            backup: v.optional(v.object({ backupId: v.string(), capturedAtMs: v.number() })),
          }),
        ),
        'Set if no replica survived, and the partition was restarted empty or from `backup`.',
      ),
    }),
  ),
});
const topicInfo = v.object({
  name: v.string(),
  topicId: v.string(),
  partitions: v.array(partitionInfo),
  configs: s.settings,
  mirror: s.noted(v.optional(v.object({ link: v.string() })), 'Set while the topic is a read-only mirror.'),
  promotedAtMs: s.noted(v.optional(v.number()), 'Set if the topic was a mirror: when it was promoted or failed over.'),
});

const load = v.object({
  producedBytes: v.number(),
  producedRecords: v.number(),
  fetchedBytes: v.number(),
  fetchedRecords: v.number(),
  leaderWeight: v.number(),
  hotKeys: v.array(
    v.object({
      key: s.noted(v.string(), 'The first 64 bytes of the key. Unprintable bytes are escaped.'),
      keyBytes: v.number(),
      share: v.number(),
    }),
  ),
});
const openTransaction = v.object({
  transactionalId: s.maybeString,
  producerId: v.number(),
  epoch: v.number(),
  firstOffset: v.number(),
  ageMs: v.number(),
});
const partitionDescription = v.object({
  ...partitionInfo.entries,
  logStartOffset: v.number(),
  highWatermark: v.number(),
  lastStableOffset: v.number(),
  openTransactions: v.array(openTransaction),
  sizeBytes: s.noted(v.number(), 'Counts each record once, whether it is on disk, in the store or in both.'),
  tiers: s.noted(v.optional(partitionTiers), 'Set if the partition uses the store.'),
  isMirror: s.noted(v.optional(v.boolean()), 'Set until the leader has carried out the promotion of a mirror.'),
  inSync: s.numbers,
  load: s.noted(v.optional(load), 'Averages per second over about the last minute.'),
  error: s.noted(v.optional(s.failure), 'The leader did not answer, so offsets and sizes are not known.'),
});
export const topicDescription = v.object({
  ...topicInfo.entries,
  partitions: v.array(partitionDescription),
});

export const topicSpec = v.strictObject({
  name: v.string(),
  partitions: s.noted(v.optional(s.integer(1)), 'Default: `num.partitions`.'),
  replicas: s.noted(v.optional(s.integer(1)), 'Default: `default.replication.factor`.'),
  configs: v.optional(s.givenSettings),
});

export const topicOffsets = v.object({ offsets: v.array(v.object({ partition: v.number(), offset: v.number() })) });
export const deletedRecords = v.object({
  partitions: v.array(v.object({ partition: v.number(), logStartOffset: v.number() })),
  records: s.noted(v.number(), 'The number of deleted offsets, which include compacted records and transaction markers.'),
});
const componentType = v.picklist(COMPONENT_TYPES);
const dependents = v.object({
  components: v.array(v.object({ type: componentType, name: v.string(), reads: v.boolean(), writes: v.boolean() })),
  unknown: s.noted(v.array(componentType), 'The types of components that could not be checked.'),
});

export type Dependents = v.InferOutput<typeof dependents>;
export type TopicSummary = v.InferOutput<typeof topicSummary>;
export type TopicList = v.InferOutput<typeof topicList>;
export type TopicDescription = v.InferOutput<typeof topicDescription>;
export type DeletedRecords = v.InferOutput<typeof deletedRecords>;
export type TopicOffsets = v.InferOutput<typeof topicOffsets>;

export function summaryOf({ name, topicId, partitions, configs }: TopicInfo): TopicSummary {
  const replicas = partitions.reduce((most, each) => Math.max(most, each.replicas.length), 0);
  const leaderless = partitions.filter(({ leader }) => leader === undefined).length;
  return { name, topicId, internal: isInternal(name), partitions: partitions.length, replicas, leaderless, configs };
}

function partitionJson({ load, error, ...partition }: PartitionInfo) {
  return {
    ...partition,
    load: load && { ...load, hotKeys: load.hotKeys.map((hot) => ({ ...hot, key: escapeKey(hot.key) })) },
    error: error && s.failureJson(error),
  };
}

const onePartition = s.noted(v.optional(s.integer(0)), 'Default: all partitions.');

const deletionRequest = v.strictObject({
  before: v.optional(s.offsetSpec),
  partition: onePartition,
  offsets: s.noted(
    v.optional(s.listOf(v.strictObject({ partition: s.integer(0), offset: s.offset }), 10 * s.MAX_ITEMS)),
    'The first offset to keep in each partition, for example from a request with `validateOnly`.',
  ),
  topicId: s.topicId,
  validateOnly: s.validateOnly,
});

function deletionSpecs({ before, partition, offsets }: v.InferOutput<typeof deletionRequest>): DeletionSpec[] {
  if (before !== undefined && offsets === undefined) return [{ before: s.whereOf(before, 'before'), partition }];
  if (offsets !== undefined && (before ?? partition) === undefined)
    return offsets.map((each) => ({ before: { offset: each.offset }, partition: each.partition }));
  throw new FlotillaError('INVALID_REQUEST', 'Give either before, with or without partition, or offsets.');
}

export const topicEndpoints = [
  endpoint({
    id: 'listTopics',
    method: 'GET',
    path: '/api/topics',
    tag,
    summary: 'List the topics that the caller may describe, by name',
    input: { ...s.paging, internal: s.noted(s.flag, 'Include internal topics.') },
    response: topicList,
    handle: async ({ client, input, signal }) => {
      const { page, total } = s.pageOf(await client.admin.listTopics({ internal: input.internal, signal }), ({ name }) => name, input);
      return { topics: page.map(summaryOf), total };
    },
  }),
  endpoint({
    id: 'createTopic',
    method: 'POST',
    path: '/api/topics',
    tag,
    summary: 'Create a topic',
    description: 'Returns when all its partitions have leaders.',
    body: v.strictObject({
      ...topicSpec.entries,
      ifNotExists: s.noted(s.flag, 'Succeed if a topic with this name already exists, regardless of its settings.'),
      validateOnly: s.validateOnly,
    }),
    response: topicInfo,
    status: 201,
    handle: ({ client, body, signal }) => client.admin.createTopic(body, { signal }),
  }),
  endpoint({
    id: 'describeTopic',
    method: 'GET',
    path: '/api/topics/{topic}',
    tag,
    summary: 'Describe a topic, with the offsets, sizes and load of its partitions',
    input,
    response: topicDescription,
    handle: async ({ client, input, signal }) => {
      const topic = await client.admin.describeTopic(input.topic, { signal });
      return { ...topic, partitions: topic.partitions.map(partitionJson) };
    },
  }),
  endpoint({
    id: 'listDependents',
    method: 'GET',
    path: '/api/topics/{topic}/dependents',
    tag,
    summary: 'List the connectors, queries, applications, queues, groups and schedules that use a topic',
    description: 'It omits those that the caller may not describe.',
    input,
    response: dependents,
    handle: ({ client, input, signal }) => findDependents(client.admin, input.topic, { signal }),
  }),
  endpoint({
    id: 'deleteTopic',
    method: 'DELETE',
    path: '/api/topics/{topic}',
    tag,
    summary: 'Delete a topic and all its records',
    input: { ...input, topicId: s.topicId },
    handle: ({ client, input, signal }) => client.admin.deleteTopic(input.topic, { topicId: input.topicId, signal }),
  }),
  endpoint({
    id: 'createPartitions',
    method: 'POST',
    path: '/api/topics/{topic}/partitions',
    tag,
    summary: 'Add partitions to a topic',
    description: 'Records with a key may go to other partitions than before.',
    input,
    body: v.strictObject({
      partitions: s.noted(s.integer(1), 'The new total number of partitions.'),
      force: s.noted(v.optional(v.boolean()), 'Lets a compacted topic grow although it has records. Keys that move keep their old values.'),
      topicId: s.topicId,
      validateOnly: s.validateOnly,
    }),
    handle: ({ client, input, body: { partitions, ...options }, signal }) =>
      client.admin.createPartitions(input.topic, partitions, { ...options, signal }),
  }),
  endpoint({
    id: 'setReplicationFactor',
    method: 'POST',
    path: '/api/topics/{topic}/replication-factor',
    tag,
    summary: 'Change how many replicas each partition has',
    description: 'Returns once the change is committed. `GET /api/reassignments` shows the progress.',
    input,
    body: v.strictObject({ replicas: s.integer(1), topicId: s.topicId, validateOnly: s.validateOnly }),
    handle: ({ client, input, body: { replicas, ...options }, signal }) =>
      client.admin.setReplicationFactor(input.topic, replicas, { ...options, signal }),
  }),
  endpoint({
    id: 'listOffsets',
    method: 'GET',
    path: '/api/topics/{topic}/offsets',
    tag,
    summary: 'Find the offsets at the beginning, at the end or at a time',
    description: 'For a time, it returns the offset of the first record at or after that time, or -1 if there is none.',
    input: {
      ...input,
      at: s.noted(v.optional(v.string(), 'end'), '`beginning`, `end`, milliseconds since the epoch, or ISO 8601 with a zone.'),
      partition: onePartition,
      isolation: v.optional(v.picklist(['read_uncommitted', 'read_committed']), 'read_uncommitted'),
    },
    response: topicOffsets,
    handle: async ({ client: { admin }, input: { topic, at, partition, isolation }, signal }) => {
      const where = s.whereOf(/\d/.test(at) ? { time: at } : at, 'at');
      const chosen = choosePartitions(await admin.describeTopic(topic, { signal }), partition);
      const partitions = chosen.map((each) => ({ topic, partition: each.partition }));
      const found = (await offsetsAt(admin, partitions, where, { isolation, signal })).map((each) => (Number.isFinite(each) ? each : -1));
      return { offsets: partitions.map(({ partition }, index) => ({ partition, offset: found[index] ?? -1 })) };
    },
  }),
  endpoint({
    id: 'deleteRecords',
    method: 'POST',
    path: '/api/topics/{topic}/delete-records',
    tag,
    summary: 'Permanently delete the records before a position',
    description: 'Give `before` or `offsets`. All partitions are checked before any is changed. Returns the new start offset of each log.',
    input,
    body: deletionRequest,
    response: deletedRecords,
    handle: async ({ client: { admin }, input, body, signal }) => {
      const topic = await admin.describeTopic(input.topic, { signal });
      if ((body.topicId ?? topic.topicId) !== topic.topicId)
        throw new FlotillaError('UNKNOWN_TOPIC_ID', `${topic.name} was deleted and created again. Nothing was deleted.`);
      const plans = await Promise.all(deletionSpecs(body).map((spec) => planDeletion(admin, topic, spec, { signal })));
      const deletions = plans.flatMap((plan) => plan.deletions);
      const starts = body.validateOnly ? [] : await admin.deleteRecords(deletions, { signal });
      return {
        partitions: deletions.map(({ partition, before }, at) => ({ partition, logStartOffset: starts[at] ?? before })),
        records: plans.reduce((sum, { records }) => sum + records, 0),
      };
    },
  }),
];
