/**
 * The topics that hold Flotilla's own state, and what each needs to stay intact. To protect another topic, add a row here:
 * `operations/topics/topic-guard.ts` refuses what would break the topic, and health reports existing damage.
 */
import { isSystemTopic, OFFSETS_TOPIC, SCHEMAS_TOPIC, TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import { BACKUP_ENABLE } from '../../contracts/restore.ts';
import type { MetadataImage, TopicImage } from '../../metadata/image.ts';
import type { BrokerConfig } from './config.ts';
import { effectiveTopicConfig } from './dynamic-config.ts';
import type { TopicConfig } from './topic-config.ts';
import type { TopicKey } from './topic-keys.ts';

/** A requirement on one setting of an internal topic, without which the topic's state could be damaged. */
export interface NeededSetting {
  readonly key: TopicKey;
  /** A value of the setting that satisfies the requirement. */
  readonly value: string;
  readonly isMet: (config: TopicConfig) => boolean;
  /** If true, the topic must set this itself. `value` is not applied automatically, because that would delete records. */
  readonly mustBeSet?: boolean;
}

/** A topic that holds Flotilla's own state, and the rules that keep it intact. */
export interface ProtectedTopic {
  readonly name: string;
  /** What the topic contains, as a noun phrase for error messages. */
  readonly holds: string;
  /** Whether the feature that owns the topic is on. If not, the name belongs to an ordinary topic. */
  readonly isInUse: (config: BrokerConfig) => boolean;
  /** The number of partitions that a client may create it with. If not set, only brokers create it. The number never changes. */
  readonly partitions?: number;
  readonly settings: readonly NeededSetting[];
  /** Whether clients may produce to it. */
  readonly takesRecords: (topicId: TopicImage['topicId'], image: MetadataImage) => boolean;
  /** Whether `flotilla.unprotected.topics` lifts the protection. */
  readonly canBeUnprotected: boolean;
  /** A sentence on how to change the topic's content safely. */
  readonly instead: string;
}

const HOUR_MS = 3_600_000;
/** Kafka's default for `max.message.bytes`, rounded down. */
const USUAL_BATCH_BYTES = 1_000_000;

const neverExpires: readonly NeededSetting[] = [
  { key: 'retention.ms', value: '-1', isMet: ({ deletes, retentionMs }) => !deletes || retentionMs < 0 },
  { key: 'retention.bytes', value: '-1', isMet: ({ deletes, retentionBytes }) => !deletes || retentionBytes < 0 },
  { key: 'retention.topic.bytes', value: '-1', isMet: ({ deletes, retentionTopicBytes }) => !deletes || retentionTopicBytes < 0 },
];

/** Requires that the topic is not tiered, because the cluster must work while its object store is down. */
const staysLocal: NeededSetting = { key: 'remote.storage.enable', value: 'false', isMet: ({ tiering }) => !tiering.isEnabled };

/**
 * The settings that a compacted internal topic needs. They must allow any timestamp in the past, because a copy from another cluster has
 * old records.
 */
const compactedRecords: readonly NeededSetting[] = [
  { key: 'cleanup.policy', value: 'compact', isMet: ({ compacts, deletes }) => compacts && !deletes, mustBeSet: true },
  ...neverExpires,
  staysLocal,
  {
    key: 'max.message.bytes',
    value: '2147483647',
    isMet: ({ maxMessageBytes, largestBatchBytes }) => maxMessageBytes >= Math.min(USUAL_BATCH_BYTES, largestBatchBytes),
  },
  {
    key: 'message.timestamp.before.max.ms',
    value: '9223372036854775807',
    isMet: ({ timestampBeforeMaxMs }) => timestampBeforeMaxMs >= Number.MAX_SAFE_INTEGER,
  },
  { key: 'message.timestamp.after.max.ms', value: String(HOUR_MS), isMet: ({ timestampAfterMaxMs }) => timestampAfterMaxMs >= HOUR_MS },
];

/** The rules for a state machine's log. The machine trims the log itself, and its entries have no keys to compact by. */
const stateMachineLog = {
  settings: [{ key: 'cleanup.policy', value: 'delete', isMet: ({ compacts }) => !compacts }, ...neverExpires, staysLocal],
  takesRecords: () => false,
  canBeUnprotected: false,
} as const satisfies Partial<ProtectedTopic>;

export const protectedTopics: readonly ProtectedTopic[] = [
  {
    name: OFFSETS_TOPIC,
    holds: 'the consumer groups and their offsets',
    isInUse: () => true,
    ...stateMachineLog,
    instead: 'Use flotilla group reset or flotilla group delete to change a group.',
  },
  {
    name: TRANSACTIONS_TOPIC,
    holds: 'the state of all transactions',
    isInUse: () => true,
    ...stateMachineLog,
    instead: 'Use flotilla txn abort to end a transaction.',
  },
  {
    name: SCHEMAS_TOPIC,
    holds: 'the schemas that records refer to',
    isInUse: ({ http }) => http.hasRegistry,
    partitions: 1,
    settings: compactedRecords,
    // Clients may produce to the topic only until the registry first stores a schema in it. Before that, a tool may copy another registry's
    // topic into it.
    takesRecords: (topicId, { schemaIds }) => schemaIds?.registryTopicId !== topicId,
    canBeUnprotected: true,
    instead: 'Use flotilla schema to change schemas.',
  },
];

const byName = new Map(protectedTopics.map((row) => [row.name, row]));

/** Returns a protected topic's row, or undefined for an ordinary topic. */
export function protectedTopic(name: string): ProtectedTopic | undefined {
  return byName.get(name);
}

/** Whether an operator has lifted the topic's protection. */
export function isUnprotected({ name, canBeUnprotected }: ProtectedTopic, { unprotectedTopics }: BrokerConfig): boolean {
  return canBeUnprotected && unprotectedTopics.includes(name);
}

/**
 * Returns a topic's own settings. For a protected (internal) topic, it adds the required value of each setting whose broker default would
 * break the topic.
 */
export function withNeededSettings(topic: Pick<TopicImage, 'name' | 'configs'>, defaults: TopicConfig): TopicImage['configs'] {
  const { name } = topic;
  const configs = isSystemTopic(name) && !defaults.isBackedUp ? new Map([...topic.configs, [BACKUP_ENABLE, 'true']]) : topic.configs;
  const row = byName.get(name);
  if (row === undefined) return configs;
  const { config } = effectiveTopicConfig(configs, defaults);
  const added = row.settings.filter(({ key, isMet, mustBeSet }) => !mustBeSet && !configs.has(key) && !isMet(config));
  return new Map([...configs, ...added.map(({ key, value }) => [key, value] as const)]);
}

/** Returns the required settings that a protected (internal) topic would violate if `configs` were its own settings. */
export function unmetNeeds(row: ProtectedTopic, configs: TopicImage['configs'], defaults: TopicConfig): readonly NeededSetting[] {
  const { config } = effectiveTopicConfig(withNeededSettings({ name: row.name, configs }, defaults), defaults);
  return row.settings.filter(({ isMet }) => !isMet(config));
}

/** Formats required settings as a comma-separated list of `KEY=VALUE`. */
export function needsText(needs: readonly NeededSetting[]): string {
  return needs.map(({ key, value }) => `${key}=${value}`).join(', ');
}
