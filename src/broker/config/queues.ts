/** The settings of queues, which Kafka calls share groups. Part of the table in keys.ts. */

import { type BoundedSetting, boundedKeys, boundedValues } from './bounded-keys.ts';
import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

export const queueKeys = [
  ...boundedKeys('share', 'record.lock.duration.ms', {
    type: 'duration',
    default: '30s',
    min: 1000,
    doc: 'How long a worker holds a record of a queue, unless it renews the lock. The record is then delivered again.',
  }),
  ...boundedKeys('share', 'delivery.count.limit', {
    type: 'int',
    default: '5',
    min: 2,
    doc: 'How often a queue delivers a record before it is dead. More than 32,767 counts as that number.',
  }),
  ...boundedKeys('share', 'partition.max.record.locks', {
    type: 'int',
    default: '2000',
    min: 100,
    doc: 'How many records of a partition the workers of a queue may hold together. More than 100,000 counts as that number.',
  }),
  ...boundedKeys('share', 'session.timeout.ms', {
    type: 'duration',
    default: '45s',
    min: 1,
    doc: "How long a queue's worker may send no heartbeat before it is removed from its group.",
  }),
  ...boundedKeys('share', 'heartbeat.interval.ms', {
    type: 'duration',
    default: '5s',
    min: 1,
    doc: "How often a queue's workers send heartbeats. The interval is capped at a third of the session timeout.",
  }),
  {
    key: 'group.share.partition.max.waiting.records',
    field: 'maxWaiting',
    type: 'int',
    default: '4000000',
    min: 1000,
    max: 100_000_000,
    isBound: true,
    dynamic: true,
    doc: 'How many delayed records and retries a queue keeps track of in one partition. At this number it reads no further. Each takes about 24 bytes of memory on every replica.',
  },
  {
    key: 'group.share.max.size',
    field: 'maxMembers',
    type: 'int',
    default: '20000',
    min: 1,
    max: 20_000,
    isBound: true,
    dynamic: true,
    doc: "Maximum number of workers in a queue's group.",
  },
  {
    key: 'group.share.max.share.sessions',
    field: 'maxSessions',
    type: 'int',
    default: '20000',
    min: 1,
    max: INT32_MAX,
    isBound: true,
    dynamic: true,
    doc: "Maximum number of Kafka's share consumers that fetch from one broker.",
  },
  {
    key: 'group.share.expire.unfinished',
    field: 'expiresUnfinished',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether a queue that has had no worker for offsets.retention.minutes expires even if it has unfinished jobs. That discards its retries, its dead letters and the delayed jobs that it has read, and retention no longer waits for it.',
  },
  {
    key: 'errors.deadletterqueue.topic.name.prefix',
    type: 'string',
    default: 'dlq.',
    dynamic: true,
    doc: "The name of a queue's dead letter topic must begin with this.",
  },
  {
    key: 'flotilla.log.job.id.window.ms',
    field: 'topic.jobIdWindowMs',
    type: 'duration',
    default: '300000',
    min: 0,
    dynamic: true,
    doc: 'For how long after a job queues skip another record with its id. After that, a job keeps its id while it waits for every group. With 0, a topic ignores ids.',
  },
  {
    key: 'flotilla.log.job.id.max.count',
    field: 'topic.maxJobIds',
    type: 'int',
    default: '4000000',
    min: 1,
    max: 10_000_000,
    dynamic: true,
    doc: 'Maximum number of job ids in a partition: those within their window, and those of jobs that are not done. Beyond it, records with ids are refused. An id takes about 30 bytes of memory on each replica.',
  },
  {
    key: 'flotilla.log.deadletterqueue.group.enable',
    field: 'topic.takesDeadLetters',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether queues may write dead letters to a topic. The broker writes them with its own rights.',
  },
] as const satisfies readonly ConfigKey[];

/** The settings that a group may choose within bounds, without their prefix `share.`. */
export const boundedNames = [
  'record.lock.duration.ms',
  'delivery.count.limit',
  'partition.max.record.locks',
  'session.timeout.ms',
  'heartbeat.interval.ms',
] as const;
/** The name of a queue setting that a group may choose within the broker's bounds. */
export type BoundedName = (typeof boundedNames)[number];

/** The broker's settings for queues (Kafka's share groups). */
export type QueueConfig = ReturnType<typeof queueConfig>;

export function queueConfig(parsed: ParsedSettings) {
  const bounded = Object.fromEntries(boundedNames.map((name) => [name, boundedValues('share', name, parsed)]));
  return {
    ...fieldsOf(queueKeys, parsed),
    /** The default, minimum and maximum of each setting that a group may override. */
    bounded: bounded as Readonly<Record<BoundedName, BoundedSetting>>,
    deadLetterPrefix: readerOf(queueKeys, parsed)('errors.deadletterqueue.topic.name.prefix') ?? '',
  };
}
