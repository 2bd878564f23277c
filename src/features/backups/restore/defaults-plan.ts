/**
 * Keeps a restored topic's effective settings as they were. Wherever a broker of this cluster has another default than the topic had, the
 * topic gets the old value as a setting of its own.
 */
import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { isInternal, isSystemTopic } from '../../../base/internal-topics.ts';
import { type DefaultValues, GROUP_DEFAULT_KEYS } from '../../../broker/config/default-values.ts';
import { protectedTopic } from '../../../broker/config/protected-topics.ts';
import { tieringKeys } from '../../../broker/config/remote.ts';
import { topicRows } from '../../../broker/config/topic-config.ts';
import { parseConfigValue } from '../../../broker/config/value.ts';
import { BACKUP_ENABLE } from '../../../contracts/restore.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';
import { formerTopicDefaults } from './former-defaults.ts';

const MAX_NAMED = 5;
const POLICY = 'cleanup.policy';
const MAX_MESSAGE_BYTES = 'max.message.bytes';
const TIERING = 'remote.storage.enable';
const DELETE_ON_DISABLE = 'remote.log.delete.on.disable';
/** The topic keys whose defaults delete records. The report gives their values if the backup lacks them. */
const DELETING_KEYS = [POLICY, 'retention.ms', 'retention.bytes', 'retention.topic.bytes'];

/** The defaults of one broker of this cluster. */
export interface BrokerDefaults {
  readonly values: DefaultValues;
  /** The largest batch that the broker accepts, whatever max.message.bytes says. */
  readonly largestBatchBytes: number;
}

/** The defaults that restored topics will meet in this cluster. */
export interface ClusterDefaults {
  /** One for each running broker. */
  readonly brokers: readonly BrokerDefaults[];
  /** The brokers that are down, whose defaults are unknown. */
  readonly down: readonly BrokerId[];
}

export interface DefaultsPlan {
  /** The settings that each topic gets in addition to its own, by its id in the backup. */
  readonly added: ReadonlyMap<TopicId, DefaultValues>;
  /** Sentences for the operator about the settings that may not be as they were. */
  readonly notes: readonly string[];
}

/** Notes a sentence about the topic that is being planned. Topics with the same sentence share one line of the report. */
type Remark = (sentence: string) => void;

export function planTopicDefaults(backup: StoredBackup, topics: Iterable<TopicImage>, here: ClusterDefaults): DefaultsPlan {
  const added = new Map<TopicId, DefaultValues>();
  const topicsByRemark = new Map<string, string[]>();
  for (const topic of topics) {
    const remark: Remark = (sentence) => {
      const names = topicsByRemark.get(sentence) ?? [];
      names.push(topic.name);
      topicsByRemark.set(sentence, names);
    };
    // The coordinators' logs are trimmed by the brokers themselves, whatever the defaults are.
    if (!isInternal(topic.name)) added.set(topic.topicId, planTopic(backup, topic, here, remark));
  }
  const notes = Array.from(topicsByRemark, ([sentence, names]) => `${listFew(names.sort(), MAX_NAMED)}: ${sentence}`).sort();
  if (backup.root.defaults === undefined) notes.unshift(unrecordedDefaultsNote(here));
  else if (here.down.length > 0)
    notes.push(`The defaults of brokers that are down were not compared with the backup's: ${here.down.join(', ')}.`);
  return { added, notes };
}

/** Returns the topic as it is to be created, with the settings that the plan adds. */
export function withAddedSettings(topic: TopicImage, { added }: DefaultsPlan): TopicImage {
  return { ...topic, configs: new Map([...topic.configs, ...(added.get(topic.topicId) ?? [])]) };
}

/** Returns the settings that an earlier call has added to a restored topic: those of its own that equal a default that it once had. */
export function findAddedSettings(backup: StoredBackup, stored: TopicImage, restored: Pick<TopicImage, 'configs'>): DefaultValues {
  return new Map([...formerTopicDefaults(backup, stored).values].filter(([key, value]) => restored.configs.get(key) === value));
}

function planTopic(backup: StoredBackup, topic: TopicImage, here: ClusterDefaults, remark: Remark): DefaultValues {
  const { values, disputed } = formerTopicDefaults(backup, topic);
  const compacts = /compact/i.test(topic.configs.get(POLICY) ?? values.get(POLICY) ?? '');
  const added = new Map<string, string>();
  for (const [key, value] of values) {
    if (!hasEffect(topic.name, key, compacts)) continue;
    if (disputed.includes(key)) remark(`The old leaders had different defaults for ${key}. The restore takes ${key}=${value}.`);
    if (key === MAX_MESSAGE_BYTES && here.brokers.some(({ largestBatchBytes }) => largestBatchBytes < Number(value)))
      remark(`${key} was ${value}, and these brokers accept only smaller batches. Raise flotilla.wal.file.bytes to twice that.`);
    if (here.brokers.every((broker) => isSameAsDefault(broker, key, value))) continue;
    const problem = findProblem(key, value);
    if (problem === undefined) added.set(key, value);
    else remark(`${key} was ${value}, and now has this cluster's default. ${problem}`);
  }
  if (added.get(TIERING) === 'false') keepTieredRecords(topic, values, added, remark);
  const unknown = DELETING_KEYS.filter((key) => !values.has(key) && !topic.configs.has(key));
  if (unknown.length > 0 && !isSystemTopic(topic.name)) remark(`This cluster's defaults now apply: ${describeDefaults(here, unknown)}.`);
  return added;
}

/** Returns false for a key whose default cannot change how the topic behaves, or which the brokers enforce for it anyway. */
function hasEffect(topic: string, key: string, compacts: boolean): boolean {
  if (key === BACKUP_ENABLE) return !isSystemTopic(topic);
  if (compacts && tieringKeys.some((row) => row.key === key)) return false;
  return !protectedTopic(topic)?.settings.some((needed) => needed.key === key && !needed.mustBeSet);
}

function isSameAsDefault({ values, largestBatchBytes }: BrokerDefaults, key: string, value: string): boolean {
  const effective = key === MAX_MESSAGE_BYTES ? String(Math.min(Number(value), largestBatchBytes)) : value;
  return values.get(key) === effective;
}

/** Returns why a topic of this cluster cannot have the setting, or undefined if it can. */
function findProblem(key: string, value: string): string | undefined {
  const row = topicRows.find((each) => each.key === key);
  if (row === undefined) return 'This release has no such setting.';
  try {
    parseConfigValue(row, value);
    return undefined;
  } catch (error) {
    if (error instanceof FlotillaError) return error.message;
    throw error;
  }
}

/**
 * Changes `added` so that its remote.storage.enable=false deletes nothing. As a default, that value only stops tiering. As a topic's own
 * setting, together with remote.log.delete.on.disable=true, it deletes the records that are only in the store.
 */
function keepTieredRecords(topic: TopicImage, former: DefaultValues, added: Map<string, string>, remark: Remark): void {
  const own = topic.configs.get(DELETE_ON_DISABLE)?.trim().toLowerCase();
  if (own === 'true') {
    added.delete(TIERING);
    remark(`${TIERING} was false, and now has this cluster's default. With ${DELETE_ON_DISABLE}=true, setting it could delete records.`);
  } else if (own === undefined && former.get(DELETE_ON_DISABLE) !== 'false') added.set(DELETE_ON_DISABLE, 'false');
}

function unrecordedDefaultsNote(here: ClusterDefaults): string {
  return `The backup was made by an earlier release, so it lacks the defaults in the old brokers' files. All other settings that a topic did not set itself now come from this cluster's files, and so do ${describeDefaults(here, GROUP_DEFAULT_KEYS)}. If the old files differed, correct the settings now.`;
}

function describeDefaults({ brokers }: ClusterDefaults, keys: readonly string[]): string {
  const valuesOf = (key: string) => [...new Set(brokers.map(({ values }) => values.get(key)))];
  return keys.map((key) => `${key}=${valuesOf(key).join(' or ')}`).join(', ');
}
