/** Consumer group settings. Part of the table in keys.ts. */

import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import { streamsGroupConfig, streamsGroupKeys } from './streams-groups.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

export const groupKeys = [
  {
    key: 'offsets.topic.num.partitions',
    field: 'topicPartitions',
    type: 'int',
    default: '50',
    min: 1,
    max: 10_000,
    dynamic: false,
    doc: 'Number of partitions of __consumer_offsets. The first consumer group creates that topic, and the number never changes. Each partition coordinates a share of the groups.',
  },
  {
    key: 'offsets.topic.replication.factor',
    field: 'topicReplicas',
    type: 'int',
    default: '3',
    min: 1,
    max: 7,
    dynamic: true,
    doc: 'Number of replicas of __consumer_offsets. A cluster with fewer machines uses fewer until it grows.',
  },
  {
    key: 'offsets.retention.minutes',
    type: 'int',
    default: '10080',
    min: 1,
    max: INT32_MAX,
    isBound: true,
    dynamic: true,
    doc: 'How many minutes committed offsets are kept after their group becomes empty, or after the group stops consuming their topic. Unless this is set, they also stay while their topic has records from that time. A queue can expire after this time without a worker.',
  },
  {
    key: 'offsets.retention.check.interval.ms',
    field: 'retentionCheckIntervalMs',
    type: 'duration',
    default: '10m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How often expired consumer offsets and queues are deleted.',
  },
  {
    key: 'offset.metadata.max.bytes',
    field: 'maxMetadataBytes',
    type: 'bytes',
    default: '4KiB',
    min: 0,
    max: 64 * 1024,
    dynamic: true,
    doc: 'Maximum length of the metadata string that a consumer may commit with an offset. As in Kafka, it counts characters.',
  },
  {
    key: 'group.consumer.heartbeat.interval.ms',
    field: 'heartbeatIntervalMs',
    type: 'duration',
    default: '2s',
    min: 10,
    max: 600_000,
    dynamic: true,
    doc: "How often the members of a consumer group send heartbeats. The interval is capped at a third of the member's session timeout.",
  },
  {
    key: 'group.consumer.session.timeout.ms',
    field: 'sessionTimeoutMs',
    type: 'duration',
    default: '10s',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: "Default session timeout of a group member. If no heartbeat arrives for this long, the member's partitions are reassigned. A member that leaves cleanly releases them immediately.",
  },
  {
    key: 'group.consumer.min.session.timeout.ms',
    field: 'minSessionTimeoutMs',
    type: 'duration',
    default: '1s',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: "Minimum session timeout that a group member may request. For Kafka's classic group protocol, see group.min.session.timeout.ms.",
  },
  {
    key: 'group.consumer.max.session.timeout.ms',
    field: 'maxSessionTimeoutMs',
    type: 'duration',
    default: '30m',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: "Maximum session timeout that a group member may request. For Kafka's classic group protocol, see group.max.session.timeout.ms.",
  },
  {
    key: 'group.consumer.max.size',
    field: 'maxMembers',
    type: 'int',
    default: '20000',
    min: 1,
    max: 20_000,
    isBound: true,
    dynamic: true,
    doc: "Maximum number of members in a consumer group. For Kafka's classic group protocol, see group.max.size.",
  },
  {
    key: 'group.consumer.migration.policy',
    type: 'enum',
    default: 'bidirectional',
    values: ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
    dynamic: false,
    doc: "Whether a group may change its protocol while it has members. An upgrade lets other members join a group that uses Kafka's classic protocol. A downgrade makes the group classic again when they have left.",
  },
  {
    key: 'group.min.session.timeout.ms',
    field: 'classic.minSessionTimeoutMs',
    type: 'duration',
    default: '6s',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: "Minimum session timeout that a member may request with Kafka's classic group protocol.",
  },
  {
    key: 'group.max.session.timeout.ms',
    field: 'classic.maxSessionTimeoutMs',
    type: 'duration',
    default: '30m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: "Maximum session timeout that a member may request with Kafka's classic group protocol.",
  },
  {
    key: 'group.initial.rebalance.delay.ms',
    field: 'classic.initialDelayMs',
    type: 'duration',
    default: '500ms',
    min: 0,
    max: INT32_MAX,
    dynamic: true,
    doc: "How long an empty group waits for more members before its first rebalance, with Kafka's classic group protocol. The wait repeats if a member joined during it. A single consumer therefore starts quickly, and consumers that start together cause only one rebalance.",
  },
  {
    key: 'group.max.size',
    field: 'classic.maxMembers',
    type: 'int',
    default: String(INT32_MAX),
    min: 1,
    max: INT32_MAX,
    isBound: true,
    dynamic: true,
    doc: "Maximum number of members in a group that use Kafka's classic group protocol.",
  },
  ...streamsGroupKeys,
] as const satisfies readonly ConfigKey[];

/** The broker's settings for consumer groups. Times are in milliseconds. */
export type GroupConfig = ReturnType<typeof groupConfig>;
/** Settings for members that use Kafka's classic protocol. */
export type ClassicGroupConfig = GroupConfig['classic'];

export function groupConfig(parsed: ParsedSettings, isRetentionSet: boolean) {
  const read = readerOf(groupKeys, parsed);
  const migrationPolicy = read('group.consumer.migration.policy');
  return {
    ...fieldsOf(groupKeys, parsed),
    offsetRetentionMs: read('offsets.retention.minutes') * 60_000,
    /** True if offsets stay beyond that time while their topic has records from it. */
    keepsOffsetsWithRecords: !isRetentionSet,
    streams: streamsGroupConfig(parsed),
    classic: {
      ...fieldsOf(groupKeys, parsed, 'classic.'),
      /** True if a classic group may not be converted to the new consumer protocol (KIP-848). `refusesDowngrade` forbids the reverse. */
      refusesUpgrade: migrationPolicy === 'downgrade' || migrationPolicy === 'disabled',
      refusesDowngrade: migrationPolicy === 'upgrade' || migrationPolicy === 'disabled',
    },
  };
}
