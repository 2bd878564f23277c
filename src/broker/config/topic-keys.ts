/** The table of topic settings that have an effect. no-effect-topic-keys.ts has Kafka's other ones. */
import { LEADER_RACKS } from '../../base/leader-racks.ts';
import { schemaValidations } from './http.ts';
import { type BrokerKey, MAX_RECORD_BYTES, MAX_REPLICAS, MIB } from './keys.ts';
import { tieringKeys } from './remote.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

/** The topic settings that default to a broker setting, which `broker` names. */
export const topicKeys = [
  { broker: 'min.insync.replicas', key: 'min.insync.replicas', type: 'int', min: 1, max: MAX_REPLICAS },
  { broker: 'message.max.bytes', key: 'max.message.bytes', type: 'bytes', min: 61, max: 32 * MIB, isBound: true },
  { broker: 'max.decompressed.message.bytes', key: 'max.decompressed.message.bytes', type: 'bytes', min: 1, max: MAX_RECORD_BYTES },
  { broker: 'log.segment.bytes', key: 'segment.bytes', type: 'bytes', min: 14, max: INT32_MAX },
  { broker: 'log.roll.ms', key: 'segment.ms', type: 'duration', min: 1 },
  { broker: 'log.retention.ms', key: 'retention.ms', type: 'duration', min: -1 },
  { broker: 'log.retention.bytes', key: 'retention.bytes', type: 'bytes', min: -1 },
  { broker: 'log.retention.topic.bytes', key: 'retention.topic.bytes', type: 'bytes', min: -1 },
  { broker: 'log.cleanup.policy', key: 'cleanup.policy', type: 'list', values: ['delete', 'compact'] },
  { broker: 'log.cleaner.min.cleanable.ratio', key: 'min.cleanable.dirty.ratio', type: 'number', min: 0, max: 1 },
  { broker: 'log.cleaner.min.compaction.lag.ms', key: 'min.compaction.lag.ms', type: 'duration', min: 0 },
  { broker: 'log.cleaner.max.compaction.lag.ms', key: 'max.compaction.lag.ms', type: 'duration', min: 1 },
  { broker: 'log.cleaner.delete.retention.ms', key: 'delete.retention.ms', type: 'duration', min: 0 },
  { broker: 'log.message.timestamp.type', key: 'message.timestamp.type', type: 'enum', values: ['CreateTime', 'LogAppendTime'] },
  { broker: 'log.message.timestamp.before.max.ms', key: 'message.timestamp.before.max.ms', type: 'duration', min: 0 },
  { broker: 'log.message.timestamp.after.max.ms', key: 'message.timestamp.after.max.ms', type: 'duration', min: 0 },
  { broker: 'flotilla.log.job.id.window.ms', key: 'flotilla.job.id.window.ms', type: 'duration', min: 0 },
  { broker: 'flotilla.log.job.id.max.count', key: 'flotilla.job.id.max.count', type: 'int', min: 1, max: 10_000_000 },
  { broker: 'flotilla.log.schema.validation', key: 'flotilla.schema.validation', type: 'enum', values: schemaValidations },
  {
    broker: 'flotilla.log.deadletterqueue.group.enable',
    key: 'errors.deadletterqueue.group.enable',
    type: 'boolean',
  },
  { broker: 'flotilla.log.backup.enable', key: 'flotilla.backup.enable', type: 'boolean' },
  ...tieringKeys,
] as const satisfies readonly (Omit<ConfigKey, 'default' | 'dynamic' | 'doc'> & { broker: BrokerKey })[];

/** The settings that only a topic can have. */
export const topicOnlyKeys: readonly ConfigKey[] = [
  {
    key: LEADER_RACKS,
    type: 'list',
    default: '',
    dynamic: true,
    doc: "The racks in which the topic's leaders should be, best first. A partition is led in the first one that has a live replica in sync.",
  },
];

/** The name of a topic setting that defaults to a broker setting, such as `retention.ms`. */
export type TopicKey = (typeof topicKeys)[number]['key'];
