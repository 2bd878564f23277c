/** Works out the defaults that were in effect when a backup was made. */
import { FlotillaError } from '../../../base/errors.ts';
import { type DefaultValues, GROUP_DEFAULT_KEYS } from '../../../broker/config/default-values.ts';
import { rowOf } from '../../../broker/config/sources.ts';
import { RETIRED_KEY } from '../../../broker/config/topic-config.ts';
import { topicKeys } from '../../../broker/config/topic-keys.ts';
import { parseConfigValue } from '../../../broker/config/value.ts';
import { BACKUP_ENABLE } from '../../../contracts/restore.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { defaultsOfLeaders } from '../backup/defaults.ts';
import { backupPartitionKey } from '../backup/format.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';

/** The values that a topic, or the groups, took from the old brokers' defaults. */
export interface FormerDefaults {
  /** A key is absent if the backup does not tell its value. */
  readonly values: DefaultValues;
  /** The keys for which the old brokers had different values. */
  readonly disputed: readonly string[];
}

const POLICY = 'cleanup.policy';
/** The values of cleanup.policy, beginning with the one that deletes least. */
const POLICIES_BY_SAFETY = ['', 'compact', 'delete', 'compact,delete'];
/** The keys for which a higher number deletes less. -1 means no limit. */
const KEEPS_MORE_IF_HIGHER = /^(?:retention\.(?:ms|bytes|topic\.bytes)|delete\.retention\.ms|offsets\.retention\.minutes|.*count\.limit)$/;
/** The switches for which one value deletes less, or keeps records private. */
const SAFER_VALUES: Readonly<Record<string, string>> = {
  'remote.log.delete.on.disable': 'false',
  'group.share.expire.unfinished': 'false',
  [BACKUP_ENABLE]: 'false',
};
const GROUP_KEYS: ReadonlySet<string> = new Set(GROUP_DEFAULT_KEYS);

/** Returns the values of the topic keys that a topic of the backup did not set itself. */
export function formerTopicDefaults(backup: StoredBackup, topic: TopicImage): FormerDefaults {
  const { defaults } = backup.root;
  const candidates = defaults === undefined ? inferDefaults(backup, topic) : defaultsOfLeaders(defaults, topic);
  return mergeDefaults(candidates, (key) => !GROUP_KEYS.has(key) && key !== RETIRED_KEY && !topic.configs.has(key));
}

/** Returns the values that {@link GROUP_DEFAULT_KEYS} had. */
export function formerGroupDefaults({ root }: StoredBackup): FormerDefaults {
  return mergeDefaults(root.defaults?.map(({ values }) => values) ?? [], (key) => GROUP_KEYS.has(key));
}

/** Merges the defaults of several brokers. Where they differ, it takes the value that deletes least, or else that of the first broker. */
function mergeDefaults(candidates: readonly DefaultValues[], isWanted: (key: string) => boolean): FormerDefaults {
  const values = new Map<string, string>();
  const disputed = new Set<string>();
  for (const [key, value] of candidates.flatMap((each) => [...each])) {
    if (!isWanted(key)) continue;
    const chosen = values.get(key) ?? value;
    if (chosen !== value) disputed.add(key);
    values.set(key, isSafer(key, value, chosen) ? value : chosen);
  }
  return { values, disputed: [...disputed] };
}

function isSafer(key: string, value: string, other: string): boolean {
  const limitOf = (text: string) => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text));
  if (key === POLICY) return POLICIES_BY_SAFETY.indexOf(value) < POLICIES_BY_SAFETY.indexOf(other);
  return KEEPS_MORE_IF_HIGHER.test(key) ? limitOf(value) > limitOf(other) : SAFER_VALUES[key] === value;
}

/**
 * Returns what a backup without recorded defaults still proves, for each leader of the topic. Its metadata has the dynamic settings, which
 * outrank the brokers' files, and its logs may show whether they were compacted.
 */
function inferDefaults(backup: StoredBackup, topic: TopicImage): DefaultValues[] {
  const { brokerConfigs } = backup.image;
  const policy = inferPolicy(backup, topic);
  const proven: [string, string][] = [[BACKUP_ENABLE, 'true']];
  if (policy !== undefined) proven.push([POLICY, policy]);
  const leaders = new Set(topic.partitions.map(({ leader }) => leader));
  return Array.from(
    leaders,
    (leader) => new Map([...proven, ...toTopicValues(brokerConfigs.get(undefined)), ...toTopicValues(brokerConfigs.get(leader))]),
  );
}

/**
 * Tells from a topic's logs whether it was compacted. A backup relies on tiered segments only for a log that is not compacted, and a log
 * has a cleaned part only after a compaction. A young log shows neither, so the result is then undefined.
 */
function inferPolicy({ entries }: StoredBackup, { topicId, partitions }: TopicImage): 'compact' | 'delete' | undefined {
  const logs = partitions.flatMap(({ partition }) => entries.get(backupPartitionKey({ topicId, partition })) ?? []);
  const isCleaned = logs.some(({ cleanedTo }) => cleanedTo > 0);
  if (logs.some(({ localFrom, logStartOffset }) => localFrom > logStartOffset)) return 'delete';
  return isCleaned ? 'compact' : undefined;
}

/** Translates dynamic broker settings into the topic keys that default to them, with values as `defaultValuesOf` writes them. */
function toTopicValues(settings: ReturnType<MetadataImage['brokerConfigs']['get']>): [string, string][] {
  return topicKeys.flatMap(({ key, broker }): [string, string][] => {
    const text = settings?.get(broker);
    const row = rowOf(broker);
    if (text === undefined || row === undefined) return [];
    try {
      const value = parseConfigValue(row, text);
      return [[key, Array.isArray(value) ? [...new Set(value)].sort().join() : String(value)]];
    } catch (error) {
      // The old brokers ignored an invalid value too.
      if (error instanceof FlotillaError) return [];
      throw error;
    }
  });
}
