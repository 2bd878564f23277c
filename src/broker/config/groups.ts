/** The settings of consumer groups: part of the table in ../config-keys.ts. */
import type { ConfigKey } from './value.ts';

const INT32_MAX = 2_147_483_647;

export const groupKeys = [
  {
    key: 'offsets.topic.num.partitions',
    type: 'int',
    default: '50',
    min: 1,
    max: 10_000,
    dynamic: false,
    doc: 'Partitions of __consumer_offsets, when the first group makes it: each coordinates its share of the groups, for good.',
  },
  {
    key: 'offsets.topic.replication.factor',
    type: 'int',
    default: '3',
    min: 1,
    max: 7,
    dynamic: true,
    doc: 'Replicas of __consumer_offsets; fewer as long as there are fewer machines.',
  },
  {
    key: 'offsets.retention.minutes',
    type: 'int',
    default: '10080',
    min: 1,
    max: INT32_MAX,
    isBound: true,
    dynamic: true,
    doc: 'How long offsets are kept once their group has no members, or nobody in it consumes their topic.',
  },
  {
    key: 'offsets.retention.check.interval.ms',
    type: 'duration',
    default: '10m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How often it is looked for offsets that need not be kept any more.',
  },
  {
    key: 'offset.metadata.max.bytes',
    type: 'bytes',
    default: '4KiB',
    min: 0,
    max: 64 * 1024,
    dynamic: true,
    doc: 'The longest text that a consumer may commit beside an offset.',
  },
  {
    key: 'group.consumer.heartbeat.interval.ms',
    type: 'duration',
    default: '2s',
    min: 10,
    max: 600_000,
    dynamic: true,
    doc: 'How often the members of a group tell that they live. At most a third of their session timeout.',
  },
  {
    key: 'group.consumer.session.timeout.ms',
    type: 'duration',
    default: '10s',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How long nothing may be heard of a member that asks for no other time before its partitions go to others. A member that leaves is not waited for.',
  },
  {
    key: 'group.consumer.min.session.timeout.ms',
    type: 'duration',
    default: '1s',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: 'The shortest session timeout that a member may ask for.',
  },
  {
    key: 'group.consumer.max.session.timeout.ms',
    type: 'duration',
    default: '30m',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: 'The longest session timeout that a member may ask for.',
  },
  {
    key: 'group.consumer.max.size',
    type: 'int',
    default: '2000',
    min: 1,
    max: 5_000,
    isBound: true,
    dynamic: true,
    doc: 'Members that a group may have.',
  },
  {
    key: 'group.min.session.timeout.ms',
    type: 'duration',
    default: '6s',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: "The shortest session timeout that a member of Kafka's classic protocol may ask for.",
  },
  {
    key: 'group.max.session.timeout.ms',
    type: 'duration',
    default: '30m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: "The longest session timeout that a member of Kafka's classic protocol may ask for.",
  },
  {
    key: 'group.initial.rebalance.delay.ms',
    type: 'duration',
    default: '500ms',
    min: 0,
    max: INT32_MAX,
    dynamic: true,
    doc: "How long an empty group waits for more members of Kafka's classic protocol before it assigns: anew whenever one came meanwhile. So one that starts alone works at once, and many that start together are assigned once.",
  },
  {
    key: 'group.max.size',
    type: 'int',
    default: String(INT32_MAX),
    min: 1,
    max: INT32_MAX,
    isBound: true,
    dynamic: true,
    doc: "Members of Kafka's classic protocol that a group may have.",
  },
] as const satisfies readonly ConfigKey[];

/** Of members that speak Kafka's classic protocol. Times in milliseconds. */
export interface ClassicGroupConfig {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly initialDelayMs: number;
  readonly maxMembers: number;
}

/** Times in milliseconds. */
export interface GroupConfig {
  readonly topicPartitions: number;
  readonly topicReplicas: number;
  readonly offsetRetentionMs: number;
  readonly retentionCheckIntervalMs: number;
  readonly maxMetadataBytes: number;
  readonly heartbeatIntervalMs: number;
  readonly sessionTimeoutMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly maxMembers: number;
  readonly classic: ClassicGroupConfig;
}

export function groupConfig(number: (key: (typeof groupKeys)[number]['key']) => number): GroupConfig {
  return {
    topicPartitions: number('offsets.topic.num.partitions'),
    topicReplicas: number('offsets.topic.replication.factor'),
    offsetRetentionMs: number('offsets.retention.minutes') * 60_000,
    retentionCheckIntervalMs: number('offsets.retention.check.interval.ms'),
    maxMetadataBytes: number('offset.metadata.max.bytes'),
    heartbeatIntervalMs: number('group.consumer.heartbeat.interval.ms'),
    sessionTimeoutMs: number('group.consumer.session.timeout.ms'),
    minSessionTimeoutMs: number('group.consumer.min.session.timeout.ms'),
    maxSessionTimeoutMs: number('group.consumer.max.session.timeout.ms'),
    maxMembers: number('group.consumer.max.size'),
    classic: {
      minSessionTimeoutMs: number('group.min.session.timeout.ms'),
      maxSessionTimeoutMs: number('group.max.session.timeout.ms'),
      initialDelayMs: number('group.initial.rebalance.delay.ms'),
      maxMembers: number('group.max.size'),
    },
  };
}
