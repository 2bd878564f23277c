/** Gives mirrors the settings that are in effect at the source, also where those are its brokers' defaults. */

import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import { REPLICA_KEYS, TIERING_KEYS } from '../../../broker/config/links.ts';
import { rowOf } from '../../../broker/config/sources.ts';
import { checkTiering } from '../../../broker/config/tiering-rules.ts';
import { validateTopicConfig } from '../../../broker/config/topic-config.ts';
import { topicConfigs } from '../../../broker/operations/configs/describe-configs.ts';
import { orRefusal } from '../../../broker/operations/security/change.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import type { SourceSetting } from '../mirrors/source.ts';
import { controllerOf } from './context.ts';
import { findingAbout } from './findings.ts';
import { forgetDeleted, planRetention, rememberRaised } from './own-retention.ts';
import { findMirrorPairs, type LinkSync, type SyncRound } from './sync.ts';
import { withTimestampLimits } from './timestamp-limits.ts';

/** The settings that decide how much of a topic the disks hold. A tiered topic's mirror also gets them from the source's defaults. */
const DISK_KEYS = ['remote.storage.enable', 'local.retention.ms', 'local.retention.bytes'];

type Values = ReadonlyMap<string, string | undefined>;

const TOPICS_PER_REQUEST = 200;
/** The default of Kafka and of Flotilla. A cluster takes less only if its operator has chosen tiny files for the write-ahead log. */
const USUAL_MAX_MESSAGE_BYTES = Number(rowOf('message.max.bytes')?.default);

const SHORTER_RETENTION =
  'These mirrors are set to keep less than their source, so they may lack records that it has. To keep as much, run flotilla topic alter TOPIC --config KEY=VALUE.';

const MORE_ON_DISKS =
  "The disks keep more of these mirrors than the source's do. To keep as little, run flotilla topic alter TOPIC --config KEY=VALUE.";

export const settingsSync: LinkSync = {
  name: 'settings',
  intervalMs: ({ configsIntervalMs }, { isSwitched }) => (isSwitched ? undefined : configsIntervalMs),
  async run(round) {
    const { context, settings, purpose, signal } = round;
    const pairs = findMirrorPairs(round);
    const validateOnly = purpose === 'check';
    const names = pairs.map(({ original }) => original.name);
    const copied = await translateSettings(round, names);
    const shorter: string[] = [];
    const moreOnDisks: string[] = [];
    if (purpose === 'regular') forgetDeleted(round);
    for (const { topic: asListed, original } of pairs) {
      const wanted = copied.byTopic.get(original.name);
      // Take the mirror's newest settings, since an operator may have changed its retention while the source was answering.
      const topic = context.broker.metadata.image.topics.get(asListed.topicId);
      if (wanted === undefined || topic === undefined) continue;
      const retention = planRetention(round, original.name, copied.atSource.get(original.name) ?? [], topic.configs);
      if (retention.shorter.length > 0) shorter.push(`${topic.name} (${retention.shorter.join(' ')} at the source)`);
      const smaller = findSmallerDiskLimits(valuesOf(copied.atSource.get(original.name) ?? []), effectiveValues(round, topic.configs));
      if (smaller.length > 0 && context.broker.remote !== undefined) moreOnDisks.push(`${topic.name} (${smaller.join(' ')} at the source)`);
      const changed = [...wanted].filter(([key, value]) => settings.copiesKey(key) && topic.configs.get(key) !== value);
      const set = new Map([...changed, ...retention.raised]);
      const remove = [...topic.configs.keys()].filter((key) => settings.copiesKey(key) && !wanted.has(key));
      if (set.size + remove.length === 0) continue;
      // A local limit from the source's defaults must not keep the mirror from following a shorter retention.
      const kept = new Map([...topic.configs, ...set].filter(([key]) => !remove.includes(key)));
      remove.push(...findExcessiveLocalLimits(effectiveValues(round, kept)).filter((key) => kept.has(key)));
      try {
        await controllerOf(context).alterTopicConfigs({ name: topic.name, set, remove, validateOnly }, signal);
        if (!validateOnly) rememberRaised(round, original.name, retention.raised);
      } catch (error) {
        if (!(error instanceof FlotillaError) || error.code !== 'INVALID_CONFIG') throw error;
        copied.findings.push(...findingAbout([topic.name], 'error', 'settings-refused', `Its settings cannot follow. ${error.message}`));
      }
    }
    return [
      ...copied.findings,
      ...findingAbout(shorter, 'warning', 'retention-shorter', SHORTER_RETENTION),
      ...findingAbout(purpose === 'regular' ? [] : moreOnDisks, 'warning', 'more-on-disks', MORE_ON_DISKS),
    ];
  },
};

/** Returns the settings that are in effect here for a topic that has these of its own. */
function effectiveValues({ context }: SyncRound, own: ReadonlyMap<string, string>): Map<string, string | undefined> {
  const described = topicConfigs(own, context.dynamic, context.broker.metadata.image.brokerConfigs);
  return new Map(described.map(({ key, plainValue }) => [key, plainValue]));
}

/** The topic settings that a link has read from its source cluster, and the problems that it found with them. */
export interface CopiedSettings {
  /** The settings for a new mirror, by the source's topic name. Topics whose settings the source does not show are absent. */
  readonly byTopic: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly findings: LinkFinding[];
}

/** Reads the settings for new mirrors of these topics. @throws The errors of LinkSource. */
export async function readSettings(round: SyncRound, topics: readonly string[]): Promise<CopiedSettings> {
  const { byTopic, atSource, findings } = await translateSettings(round, topics);
  for (const [name, wanted] of byTopic) {
    const { raised } = planRetention(round, name, atSource.get(name) ?? [], new Map());
    byTopic.set(name, new Map([...wanted, ...raised]));
  }
  return { byTopic, findings };
}

/** Reads the topics' settings as the source has them (`atSource`), and chooses those that the link copies (`byTopic`). */
async function translateSettings(round: SyncRound, topics: readonly string[]) {
  const { context, source, signal } = round;
  const translator = new SettingsTranslator(round);
  const byTopic = new Map<string, ReadonlyMap<string, string>>();
  const atSource = new Map<string, readonly SourceSetting[]>();
  const hidden: string[] = [];
  for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
    const names = topics.slice(at, at + TOPICS_PER_REQUEST);
    for (const [index, settings] of (await source.topicConfigs(names, signal)).entries()) {
      const name = names[index] as string;
      if (settings instanceof FlotillaError) hidden.push(name);
      else atSource.set(name, withTimestampLimits(settings));
    }
  }
  for (const [name, settings] of atSource) byTopic.set(name, translator.translate(name, settings));
  const { tiered } = translator;
  const noEffect = translator.noEffect.named();
  const unknown = translator.unknown.named();
  const ofReplicas = translator.ofReplicas.named();
  const disks = context.broker.remote === undefined ? 'This cluster has no bucket, so its disks must hold all their records.' : undefined;
  const { largestBatchBytes } = context.broker.config.topicDefaults;
  const tooLarge = `This cluster takes batches of at most ${largestBatchBytes} bytes, and the source allows larger ones. If clients send such batches, raise flotilla.wal.file.bytes to twice their size.`;
  const findings = [
    ...findingAbout(translator.tooLarge.named(), 'warning', 'batches-too-large', tooLarge),
    ...findingAbout(hidden, 'error', 'settings-hidden', "The source does not show these topics' settings. Grant describe-configs on them."),
    ...findingAbout(unknown, 'warning', 'settings-unknown', 'Flotilla does not take these settings, so the mirrors go without them.'),
    ...findingAbout(noEffect, 'info', 'settings-without-effect', 'These settings are copied, but have no effect in Flotilla.'),
    ...findingAbout(ofReplicas, 'info', 'replica-settings', 'These settings are not copied, because this cluster keeps its own replicas.'),
    ...(disks === undefined ? [] : findingAbout(tiered, 'warning', 'no-bucket', `The source keeps these topics in a bucket. ${disks}`)),
  ];
  return { byTopic, atSource, findings };
}

/** Collects settings to report, each with the topics that have it. */
class NotedSettings {
  readonly #topics = new Map<string, string[]>();

  add(setting: string, topic: string): void {
    this.#topics.getOrInsert(setting, []).push(topic);
  }

  named(): string[] {
    return Array.from(this.#topics, ([setting, topics]) => `${setting} (${listFew(topics.toSorted(), 3)})`);
  }
}

/** Chooses which of a source topic's settings its mirror gets. Across all topics, it collects those that are left out or have no effect. */
class SettingsTranslator {
  readonly noEffect = new NotedSettings();
  readonly unknown = new NotedSettings();
  readonly ofReplicas = new NotedSettings();
  readonly tooLarge = new NotedSettings();
  readonly tiered = new Set<string>();
  readonly #round: SyncRound;
  readonly #defaults;

  constructor(round: SyncRound) {
    const { dynamic, broker } = round.context;
    this.#round = round;
    this.#defaults = new Map(topicConfigs(new Map(), dynamic, broker.metadata.image.brokerConfigs).map((each) => [each.key, each]));
  }

  translate(topic: string, settings: readonly SourceSetting[]): Map<string, string> {
    const { remote, config } = this.#round.context.broker;
    const wanted = new Map<string, string>();
    if (isTiered(valuesOf(settings))) this.tiered.add(topic);
    for (const setting of settings) {
      const { key, value, isOwn } = setting;
      if (key === 'max.message.bytes' && Number(value) > Math.max(config.topicDefaults.largestBatchBytes, USUAL_MAX_MESSAGE_BYTES))
        this.tooLarge.add(`${key}=${value}`, topic);
      if (REPLICA_KEYS.test(key) && isOwn) this.ofReplicas.add(key, topic);
      const isCopied = TIERING_KEYS.test(key) ? isOwn && remote !== undefined : this.#round.settings.copiesKey(key);
      if (isCopied && this.#isNeeded(topic, setting)) wanted.set(key, value);
    }
    const taken = this.#withoutInvalid(topic, wanted);
    // A default that does not fit, such as a local retention above the topic's whole one, has no effect at the source either.
    for (const setting of remote === undefined ? [] : inheritedDiskSettings(settings)) {
      const { key, value } = setting;
      if (this.#isNeeded(topic, setting) && this.#isValid(new Map([...taken, [key, value]]))) taken.set(key, value);
    }
    return taken;
  }

  #withoutInvalid(topic: string, wanted: Map<string, string>): Map<string, string> {
    if (this.#isValid(wanted)) return wanted;
    const taken = new Map<string, string>();
    for (const [key, value] of wanted)
      if (this.#isValid(new Map([...taken, [key, value]]))) taken.set(key, value);
      else this.unknown.add(`${key}=${value}`, topic);
    return taken;
  }

  #isNeeded(topic: string, { key, value, isOwn }: SourceSetting): boolean {
    const here = this.#defaults.get(key);
    if (here !== undefined && here.noEffect === undefined) return isOwn || value !== here.plainValue;
    const noted = here === undefined ? this.unknown : this.noEffect;
    if (isOwn) noted.add(`${key}=${value}`, topic);
    return isOwn && here !== undefined;
  }

  #isValid(own: ReadonlyMap<string, string>): boolean {
    const { config, remote } = this.#round.context.broker;
    const check = () => checkTiering({ own, config: validateTopicConfig(own, config.topicDefaults) }, undefined, remote !== undefined);
    return !(orRefusal(check) instanceof FlotillaError);
  }
}

/**
 * Decides which of a source topic's settings for tiers and backups its mirror gets. They are copied only when the mirror is created, so
 * that each cluster can then have its own.
 */
function isTiered(values: Values): boolean {
  return values.get('remote.storage.enable') === 'true' && !values.get('cleanup.policy')?.includes('compact');
}

function valuesOf(settings: readonly SourceSetting[]): Values {
  return new Map(settings.map(({ key, value }) => [key, value]));
}

/** Returns the source's defaults that decide how much of the topic its disks hold. */
function inheritedDiskSettings(settings: readonly SourceSetting[]): SourceSetting[] {
  return isTiered(valuesOf(settings)) ? settings.filter(({ key, isOwn }) => !isOwn && DISK_KEYS.includes(key)) : [];
}

/** Returns the source's settings, as `KEY=VALUE`, by which its disks hold less of the topic than the mirror's. */
function findSmallerDiskLimits(source: Values, mirror: Values): string[] {
  if (!isTiered(source)) return [];
  if (!isTiered(mirror)) return ['remote.storage.enable=true'];
  const units = ['ms', 'bytes'].filter(
    (unit) => localLimitOf(source, unit) < Math.min(localLimitOf(mirror, unit), limitOf(source, `retention.${unit}`)),
  );
  return units.map((unit) => `local.retention.${unit}=${source.get(`local.retention.${unit}`)}`);
}

/** Returns the mirror's own local limits that exceed its whole retention, which this cluster would refuse. */
function findExcessiveLocalLimits(own: Values): string[] {
  const units = ['ms', 'bytes'].filter((unit) => Number(own.get(`local.retention.${unit}`)) > limitOf(own, `retention.${unit}`));
  return units.map((unit) => `local.retention.${unit}`);
}

function localLimitOf(values: Values, unit: string): number {
  return limitOf(values, `local.retention.${unit}`);
}

/** A negative or missing value sets no limit. */
function limitOf(values: Values, key: string): number {
  const value = Number(values.get(key));
  return value >= 0 ? value : Number.POSITIVE_INFINITY;
}
