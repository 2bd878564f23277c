/** The validated configuration of a topic: its own settings on top of the broker's defaults, which config.ts builds. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { COPIED_TO } from '../../base/internal-topics.ts';
import type { LogSettings } from '../../storage/types.ts';
import { brokerKeys } from './keys.ts';
import { unknownTopicKeys } from './names.ts';
import { noEffectTopicKey } from './no-effect-topic-keys.ts';
import { type TieringConfig, topicTiering } from './remote.ts';
import { type TopicKey, topicKeys, topicOnlyKeys } from './topic-keys.ts';
import { type ConfigKey, type ConfigValue, parseConfigValue } from './value.ts';

/** An undocumented key that stored topics, backups and the sources of links may have. See `awaitsQueue` in queues/kept-records.ts. */
export const RETIRED_KEY = 'retention.keep.unfinished';

/** The effective settings of a partition. Sizes are in bytes and times in milliseconds. */
export interface TopicConfig {
  readonly minInsyncReplicas: number;
  readonly maxMessageBytes: number;
  /** The upper limit for maxMessageBytes. A larger setting counts as this. */
  readonly largestBatchBytes: number;
  readonly maxDecompressedMessageBytes: number;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** -1 means no limit. */
  readonly retentionMs: number;
  /** Per partition. -1 means no limit. */
  readonly retentionBytes: number;
  /** For all partitions of the topic together. -1 means no limit. */
  readonly retentionTopicBytes: number;
  /** True if cleanup.policy includes delete: records are deleted by age and size. */
  readonly deletes: boolean;
  /** True if cleanup.policy includes compact: the newest record of each key is kept. */
  readonly compacts: boolean;
  /** The maximum number of offsets in a segment of a compacted log, so that its keys fit into the cleaner's buffer. */
  readonly compactedSegmentRecords: number;
  readonly minCleanableRatio: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly deleteRetentionMs: number;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly schemaValidation: 'off' | 'id' | 'payload';
  /** Whether queues may write dead letters to the topic. */
  readonly takesDeadLetters: boolean;
  /** How long a job id is remembered, so that a second job with that id counts as a duplicate. 0 means that job ids are ignored. */
  readonly jobIdWindowMs: number;
  readonly maxJobIds: number;
  /** The value of flotilla.backup.enable. `isExcludedFromBackups` says whether it counts. */
  readonly isBackedUp: boolean;
  readonly tiering: TieringConfig;
}

/** Applies a topic's settings to the broker's defaults. Throws INVALID_CONFIG, which names the correct key or the allowed values. */
export function validateTopicConfig(configs: ReadonlyMap<string, string>, defaults: TopicConfig): TopicConfig {
  const value = (key: TopicKey): ConfigValue => {
    const text = configs.get(key);
    return text === undefined ? undefined : parseConfigValue(topicRow(key), text);
  };
  const number = (key: TopicKey, fallback: number) => (value(key) as number | undefined) ?? fallback;
  const flag = (key: TopicKey, fallback: boolean) => (value(key) ?? fallback) === true;
  const unknown: string[] = [];
  for (const [key, text] of configs) {
    const noEffectRow = noEffectTopicKey(key);
    if (noEffectRow !== undefined) parseConfigValue(noEffectRow, text);
    else if (!isTopicKey(key) && key !== COPIED_TO && key !== RETIRED_KEY) unknown.push(key);
  }
  if (unknown.length > 0) throw unknownTopicKeys(unknown);
  const maxMessageBytes = number('max.message.bytes', defaults.maxMessageBytes);
  const policy = value('cleanup.policy') as readonly string[] | undefined;
  return checkCompactionLags({
    ...defaults,
    tiering: topicTiering(value, defaults.tiering),
    minInsyncReplicas: number('min.insync.replicas', defaults.minInsyncReplicas),
    maxMessageBytes: Math.min(maxMessageBytes, defaults.largestBatchBytes),
    maxDecompressedMessageBytes: number('max.decompressed.message.bytes', defaults.maxDecompressedMessageBytes),
    segmentBytes: number('segment.bytes', defaults.segmentBytes),
    segmentMs: number('segment.ms', defaults.segmentMs),
    retentionMs: number('retention.ms', defaults.retentionMs),
    retentionBytes: number('retention.bytes', defaults.retentionBytes),
    retentionTopicBytes: number('retention.topic.bytes', defaults.retentionTopicBytes),
    ...(policy !== undefined && { deletes: policy.includes('delete'), compacts: policy.includes('compact') }),
    minCleanableRatio: number('min.cleanable.dirty.ratio', defaults.minCleanableRatio),
    minCompactionLagMs: number('min.compaction.lag.ms', defaults.minCompactionLagMs),
    maxCompactionLagMs: number('max.compaction.lag.ms', defaults.maxCompactionLagMs),
    deleteRetentionMs: number('delete.retention.ms', defaults.deleteRetentionMs),
    timestampType: (value('message.timestamp.type') as TopicConfig['timestampType'] | undefined) ?? defaults.timestampType,
    timestampBeforeMaxMs: number('message.timestamp.before.max.ms', defaults.timestampBeforeMaxMs),
    timestampAfterMaxMs: number('message.timestamp.after.max.ms', defaults.timestampAfterMaxMs),
    schemaValidation: (value('flotilla.schema.validation') as TopicConfig['schemaValidation'] | undefined) ?? defaults.schemaValidation,
    isBackedUp: flag('flotilla.backup.enable', defaults.isBackedUp),
    jobIdWindowMs: number('flotilla.job.id.window.ms', defaults.jobIdWindowMs),
    maxJobIds: number('flotilla.job.id.max.count', defaults.maxJobIds),
    takesDeadLetters: flag('errors.deadletterqueue.group.enable', defaults.takesDeadLetters),
  });
}

/**
 * Returns a topic's settings without the unknown keys that are unchanged from `before`. A newer release accepted those keys, and they must
 * not block changes to other settings.
 */
export function withoutUnknown(
  configs: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const isKnown = (key: string) => isTopicKey(key) || noEffectTopicKey(key) !== undefined;
  return new Map(Array.from(configs).filter(([key, value]) => isKnown(key) || before.get(key) !== value));
}

/**
 * Returns the settings for a partition's log. The last segment is never cleaned, so a compacted log rolls it when a record in it is due for
 * compaction.
 */
export function logSettingsOf(config: TopicConfig): Required<Omit<LogSettings, 'stateAlone'>> {
  const { segmentBytes, segmentMs, compacts, maxCompactionLagMs, compactedSegmentRecords } = config;
  const erasesAtOnce = needsFastErasure(config);
  if (!compacts) return { segmentBytes, segmentMs, segmentRecords: Number.POSITIVE_INFINITY, erasesAtOnce };
  return { segmentBytes, segmentMs: Math.min(segmentMs, maxCompactionLagMs), segmentRecords: compactedSegmentRecords, erasesAtOnce };
}

/** How long the records before a log's start usually stay in the files at most (storage/log/splitter.ts and storage/wal/wiper.ts). */
const USUAL_ERASURE_MS = 3 * 3_600_000;

/** Whether the records before the log's start must leave the files sooner than they usually do, to keep max.compaction.lag.ms. */
export function needsFastErasure({ maxCompactionLagMs }: Pick<TopicConfig, 'maxCompactionLagMs'>): boolean {
  return maxCompactionLagMs < USUAL_ERASURE_MS;
}

/** Returns the configuration, or throws INVALID_CONFIG if its minimum compaction lag exceeds its maximum. */
export function checkCompactionLags(config: TopicConfig): TopicConfig {
  const { minCompactionLagMs, maxCompactionLagMs } = config;
  if (minCompactionLagMs <= maxCompactionLagMs) return config;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `min.compaction.lag.ms=${minCompactionLagMs} is more than max.compaction.lag.ms=${maxCompactionLagMs}. Lower the minimum or raise the maximum.`,
  );
}

/** The rows of the topic settings, each completed with the default and the description of its broker setting. */
export const topicRows: readonly ConfigKey[] = topicKeys.map((row) => {
  const broker = must(
    brokerKeys.find((candidate) => candidate.key === row.broker),
    'each topic setting has a broker setting',
  );
  return { ...row, default: broker.default, dynamic: true, doc: broker.doc };
});

function isTopicKey(key: string): boolean {
  return topicKeys.some((row) => row.key === key) || topicOnlyKeys.some((row) => row.key === key);
}

function topicRow(key: TopicKey): ConfigKey {
  return must(
    topicRows.find((row) => row.key === key),
    'the topic key is in the table',
    key,
  );
}
