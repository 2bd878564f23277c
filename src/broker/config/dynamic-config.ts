/**
 * Dynamic settings, stored as metadata records for one broker or for the whole cluster. Precedence follows Kafka (KIP-226), from lowest to
 * highest: the default; the broker's file, environment and --set; the cluster setting; the per-broker setting. A broker runs on its file
 * until it has the metadata, so only keys that are read at each use can be dynamic.
 */
import type { Logger } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { MetadataImage, MetadataView, TopicImage } from '../../metadata/image.ts';
import { checkEncryption, type EncryptionFacts } from './backup-encryption.ts';
import { applyLayers, type BrokerConfig, refuseZeroRetention, zeroRetention } from './config.ts';
import { brokerKeys } from './keys.ts';
import { unknownBrokerKey } from './names.ts';
import type { ConfigLayer } from './sources.ts';
import { newTieringConflicts, refuseWithoutStore, type TopicSettings } from './tiering-rules.ts';
import { type TopicConfig, validateTopicConfig } from './topic-config.ts';
import { type ConfigKey, parseConfigValue } from './value.ts';

type BrokerConfigs = MetadataImage['brokerConfigs'];

const NOTHING: ReadonlyMap<string, string> = new Map();

/** Returns the dynamic settings that apply to one broker, highest priority first: its own, and then the cluster's. */
function layersOf(brokerConfigs: BrokerConfigs, brokerId: BrokerId | undefined): readonly ConfigLayer[] {
  const cluster: ConfigLayer = ['cluster', brokerConfigs.get(undefined) ?? NOTHING];
  return brokerId === undefined ? [cluster] : [['broker', brokerConfigs.get(brokerId) ?? NOTHING], cluster];
}

/** Throws INVALID_CONFIG if the key is unknown or not dynamic, or if the value is invalid. */
export function checkDynamic(key: string, value: string): void {
  const rows: readonly ConfigKey[] = brokerKeys;
  const row = rows.find((candidate) => candidate.key === key);
  if (row === undefined) throw new FlotillaError('INVALID_CONFIG', unknownBrokerKey(key, 'of a broker'));
  if (!row.dynamic) {
    const inMs = key.replace(/\.(hours|minutes)$/, '.ms');
    const advice = rows.some((other) => other.dynamic && other.key === inMs)
      ? `Set ${inMs} instead.`
      : "Change it in each broker's file or environment, or with --set.";
    throw new FlotillaError('INVALID_CONFIG', `${key} cannot change while a broker runs, and needs a restart. ${advice}`);
  }
  parseConfigValue(row, value);
}

/**
 * Validates the newly `set` values, and the configuration that each broker would have with the settings in `after`. The controller's own
 * file stands in for the files of the other brokers, which it cannot read. Throws INVALID_CONFIG, also if a topic's own settings would
 * become invalid.
 */
export function validateDynamicConfig(
  config: BrokerConfig,
  image: Pick<MetadataImage, 'brokerConfigs' | 'brokers' | 'topics'> & EncryptionFacts,
  set: Readonly<Record<string, string>>,
  after: BrokerConfigs,
): void {
  const { brokerConfigs, brokers, topics } = image;
  for (const [key, value] of Object.entries(set)) checkDynamic(key, value);
  const retention = set['log.retention.ms'];
  if (retention !== undefined) refuseZeroRetention(applyLayers(config, [['cluster', new Map([['log.retention.ms', retention]])]]));
  const configured = [...topics.values()].filter(({ configs }) => configs.size > 0);
  // Check only registered brokers, because a removed broker may have left settings behind.
  const present = [...after.keys()].filter((brokerId) => brokerId !== undefined && brokers.has(brokerId));
  for (const brokerId of [undefined, ...present]) {
    const changed = applyLayers(config, layersOf(after, brokerId));
    refuseWithoutStore(changed, (key) => key in set && after.get(brokerId)?.get(key) === set[key]);
    const { topicDefaults } = changed;
    const before = effectiveConfig(config, brokerConfigs, brokerId).config;
    if (before.remote.backupIntervalMs === 0 && changed.remote.backupIntervalMs > 0) checkEncryption(changed, image, false);
    const earlier = before.topicDefaults;
    for (const { name, configs } of configured) {
      const problem =
        problemOf(configs, topicDefaults) ?? newTieringConflicts(topicSettings(configs, topicDefaults), topicSettings(configs, earlier))[0];
      // A topic that was already invalid must not block a change that may repair it.
      if (problem !== undefined && problemOf(configs, earlier) === undefined)
        throw new FlotillaError('INVALID_CONFIG', `The change conflicts with a setting of topic ${name}: ${problem}`);
    }
  }
}

function problemOf(configs: TopicImage['configs'], defaults: TopicConfig): string | undefined {
  try {
    validateTopicConfig(configs, defaults);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** A setting that is ignored because it conflicts with this broker's file or because this release does not support it. */
export interface IgnoredSetting {
  readonly key: string;
  readonly value: string;
  readonly reason: string;
}

/**
 * Returns a broker's configuration with its dynamic settings applied. Keys that conflict with the broker's own file are skipped one by one.
 * The controller validated them against a different file, and they must not crash the broker.
 */
export function effectiveConfig(
  config: BrokerConfig,
  brokerConfigs: BrokerConfigs,
  brokerId: BrokerId | undefined = config.nodeId,
): { readonly config: BrokerConfig; readonly ignored: readonly IgnoredSetting[] } {
  const ignored: IgnoredSetting[] = [];
  const layers = layersOf(brokerConfigs, brokerId).map(([source, given]): ConfigLayer => {
    const kept = new Map(given);
    for (const [key, value] of given) {
      try {
        checkDynamic(key, value);
      } catch (error) {
        kept.delete(key);
        ignored.push({ key, value, reason: messageOf(error) });
      }
    }
    return [source, kept];
  });
  if (layers.every(([, given]) => given.size === 0)) return { config, ignored };
  try {
    return { config: applyLayers(config, layers), ignored };
  } catch {
    return applyEach(config, layers, ignored);
  }
}

function applyEach(config: BrokerConfig, layers: readonly ConfigLayer[], ignored: IgnoredSetting[]) {
  let sofar = config;
  for (const [source, given] of layers.toReversed()) {
    for (const [key, value] of given) {
      try {
        sofar = applyLayers(sofar, [[source, new Map([[key, value]])]]);
      } catch (error) {
        ignored.push({ key, value, reason: messageOf(error) });
      }
    }
  }
  return { config: sofar, ignored };
}

/** Applies a topic's settings to a broker's defaults. Like {@link effectiveConfig}, it skips invalid settings and applies the rest. */
export function effectiveTopicConfig(
  configs: TopicImage['configs'],
  defaults: TopicConfig,
): { readonly config: TopicConfig; readonly ignored: readonly IgnoredSetting[] } {
  try {
    return { config: validateTopicConfig(configs, defaults), ignored: [] };
  } catch {
    const ignored: IgnoredSetting[] = [];
    let config = defaults;
    for (const [key, value] of configs) {
      try {
        config = validateTopicConfig(new Map([[key, value]]), config);
      } catch (error) {
        ignored.push({ key, value, reason: messageOf(error) });
      }
    }
    return { config, ignored };
  }
}

export function topicSettings(own: TopicImage['configs'], defaults: TopicConfig): TopicSettings {
  return { own, config: effectiveTopicConfig(own, defaults).config };
}

/**
 * This broker's current configuration. It subscribes to the metadata on construction, so later subscribers see a change after it has been
 * applied.
 */
export class DynamicConfig {
  readonly #file: BrokerConfig;
  readonly #log: Logger;
  #now: BrokerConfig;
  #ignored: readonly IgnoredSetting[] = [];
  readonly #watchers: (() => void)[] = [];

  /** `file` is the configuration that the broker started with. */
  constructor(file: BrokerConfig, metadata: Pick<MetadataView, 'subscribe'>, log: Logger) {
    this.#file = file;
    this.#log = log;
    this.#now = file;
    metadata.subscribe(({ image, changedBrokerConfigs }) => {
      if (changedBrokerConfigs) this.#follow(image.brokerConfigs);
    });
  }

  /** The current configuration. Read it again at each use. */
  get now(): BrokerConfig {
    return this.#now;
  }

  /** The configuration that the broker started with. */
  get file(): BrokerConfig {
    return this.#file;
  }

  /** The dynamic settings that this broker ignores. */
  get ignored(): readonly IgnoredSetting[] {
    return this.#ignored;
  }

  /** Registers a callback that runs after each change. */
  watch(watcher: () => void): void {
    this.#watchers.push(watcher);
  }

  #follow(brokerConfigs: BrokerConfigs): void {
    const before = this.#now;
    const { config, ignored } = effectiveConfig(this.#file, brokerConfigs);
    this.#ignored = ignored;
    for (const { key, value, reason } of ignored) this.#log.warn('config.not-obeyed', { key, value, reason });
    const changed = config.settings.filter(({ value, source }, at) => {
      const was = before.settings[at];
      return was?.value !== value || was?.source !== source;
    });
    if (changed.length === 0) return;
    const zero = zeroRetention(config);
    if (zero !== undefined) this.#log.warn('config.no-retention', { reason: zero });
    this.#now = config;
    this.#log.info('config.changed', Object.fromEntries(changed.map(({ key, value, source }) => [key, `${value} (${source})`])));
    for (const watcher of this.#watchers) watcher();
  }
}
