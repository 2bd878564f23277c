/** Settings of topics, groups, brokers, the cluster and subscriptions to clients' metrics: many per call, each with its own result. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { checkTopicName } from '../../../controller/policy.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { ISOLATION, ISOLATION_EPOCH } from '../../config/group-settings.ts';
import { checkSubscriptionName } from '../../telemetry/subscriptions.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { operate } from '../cluster/cluster.ts';
import type { DescribedSetting } from '../other-brokers.ts';
import { each, type Outcome, refuseTwice } from '../outcomes.ts';
import { alterTopicConfigs } from '../topics/topics.ts';
import {
  type ConfigOwner,
  clusterConfigs,
  describeConfigs,
  groupConfigs,
  type SettingsContext,
  subscriptionConfigs,
  topicConfigs,
} from './describe-configs.ts';
import { checkConfiguredGroup } from './group-configs.ts';
import { refuseLossyResets } from './implicit-resets.ts';

export interface ConfigResource {
  readonly type: 'topic' | 'group' | 'broker' | 'client-metrics';
  /** A topic name, a group id, a subscription's name, a broker id, or empty for the cluster. */
  readonly name: string;
}

/** One resource of a DescribeConfigs request. */
export interface ResourceToDescribe extends ConfigResource {
  /** The keys to describe. Null or empty means all. */
  readonly keys: readonly string[] | null;
}

/**
 * Returns all settings of a topic, group or broker. For the cluster, returns only the settings that are set cluster-wide.
 * Errors per resource: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (the broker is unknown or down), those of OtherBrokers.
 */
export function describeResources(
  context: SettingsContext,
  call: Call,
  resources: readonly ResourceToDescribe[],
): Promise<readonly Outcome<ConfigResource, { readonly configs: readonly DescribedSetting[] }>[]> {
  return each(context.broker, resources, identityOf, async (resource) => {
    const keys = new Set(resource.keys);
    authorize(context, call, 'describe', resource);
    const owner = parseConfigOwner(resource);
    const all = await describeConfigs(context, context.dynamic, call, owner);
    const shown = owner.type === 'cluster' ? all.filter(({ source }) => source === 'cluster') : all;
    return { configs: keys.size === 0 ? shown : shown.filter(({ key }) => keys.has(key)) };
  });
}

export interface SettingChange {
  readonly key: string;
  /** `append` and `subtract` apply to lists. It is not an error to append an existing item or to subtract a missing one. */
  readonly operation: 'set' | 'delete' | 'append' | 'subtract';
  /** May be null only with `delete`. */
  readonly value: string | null;
}

/**
 * Changes settings, atomically per resource. Kafka: IncrementalAlterConfigs. A concurrent change does not lose an appended item.
 * Errors per resource: UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG (for a topic or group: an unknown key, an invalid value, or `append` to
 * what is not a list), INVALID_REQUEST (the same cases for a broker or the cluster, as in Kafka, or a duplicate key or resource, a missing
 * value, or an unknown broker), NOT_CONTROLLER, REQUEST_TIMED_OUT.
 */
export function alterResources(
  context: SettingsContext,
  call: Call,
  resources: readonly (ConfigResource & { readonly changes: readonly SettingChange[] })[],
  options: { readonly validateOnly: boolean },
): Promise<readonly Outcome<ConfigResource>[]> {
  return alterEach(context, call, resources, options, ({ changes }) => {
    checkKeys(changes.map(({ key, operation, value }) => ({ key, value: operation === 'delete' ? '' : value })));
    const buildsOn = changes.some(({ operation }) => operation === 'append' || operation === 'subtract');
    return { buildsOn, changeOf: (_, described) => computeIncrementalChange(changes, described) };
  });
}

/**
 * Replaces all settings of each resource. Settings that are not listed revert to their inherited values. Kafka: AlterConfigs (deprecated
 * there).
 * @throws as for {@link alterResources}, and as {@link refuseLossyResets} does.
 */
export function replaceResources(
  context: SettingsContext,
  call: Call,
  resources: readonly (ConfigResource & { readonly configs: readonly { readonly key: string; readonly value: string | null }[] })[],
  options: { readonly validateOnly: boolean },
): Promise<readonly Outcome<ConfigResource>[]> {
  return alterEach(context, call, resources, options, ({ configs }, owner) => {
    checkKeys(configs);
    const set = new Map(configs.map(({ key, value }) => [key, value ?? '']));
    const changeOf = (before: Settings) => {
      refuseLossyResets(context.dynamic, context.broker.metadata.image, owner, before, set);
      return { set, remove: [...before.keys()].filter((key) => !set.has(key)) };
    };
    return { buildsOn: true, changeOf };
  });
}

type Settings = ReadonlyMap<string, string>;

interface SettingsChange {
  readonly set: Settings;
  readonly remove: readonly string[];
}

/** How to compute a change from a resource's current settings. */
interface ChangePlan {
  /** True if the change depends on the current settings, so that it must be recomputed if they change concurrently. */
  readonly buildsOn: boolean;
  /** Computes the change. `before` holds the explicit settings, and `described` returns all settings that follow from them. */
  readonly changeOf: (before: Settings, described: () => readonly DescribedSetting[]) => SettingsChange;
}

function alterEach<R extends ConfigResource>(
  context: SettingsContext,
  call: Call,
  resources: readonly R[],
  { validateOnly }: { readonly validateOnly: boolean },
  planOf: (resource: R, owner: ConfigOwner) => ChangePlan,
): Promise<readonly Outcome<ConfigResource>[]> {
  const checkOnce = refuseTwice(resources.map(titleOf));
  return each(context.broker, resources, identityOf, async (resource) => {
    const title = titleOf(resource);
    checkOnce(title);
    authorize(context, call, 'alter', resource);
    const owner = parseConfigOwner(resource);
    const plan = planOf(resource, owner);
    await withCallTimeout(context.broker, call, `changing settings of ${title}`, ({ signal }) =>
      alter(context, { ...call, signal }, { owner, plan, validateOnly }),
    );
    return {};
  });
}

/** Checks the right to describe or alter the resource's settings. @throws TOPIC_, GROUP_ or CLUSTER_AUTHORIZATION_FAILED. */
function authorize({ broker }: SettingsContext, { caller }: Call, verb: 'describe' | 'alter', { type, name }: ConfigResource): void {
  broker.authorizer.check(caller, `${verb}-${type}-configs`, type === 'topic' || type === 'group' ? name : undefined);
}

/** A planned change of one resource's settings. */
interface Alteration {
  readonly owner: ConfigOwner;
  readonly plan: ChangePlan;
  readonly validateOnly: boolean;
}

const describers = {
  topic: topicConfigs,
  group: groupConfigs,
  'client-metrics': subscriptionConfigs,
  broker: clusterConfigs,
  cluster: clusterConfigs,
};

async function alter(
  context: SettingsContext,
  call: Call & { readonly signal: AbortSignal },
  { owner, plan, validateOnly }: Alteration,
): Promise<void> {
  const { broker, dynamic } = context;
  for (;;) {
    const { image } = broker.metadata;
    const before = explicitSettings(image, owner);
    const change = plan.changeOf(before, () => describers[owner.type](before, dynamic, image.brokerConfigs));
    // A change of a group or a metrics subscription always depends on the current settings, because it replaces them as a whole.
    const buildsOn = plan.buildsOn || owner.type === 'group' || owner.type === 'client-metrics';
    try {
      await decideOn(context, call, owner, { ...change, validateOnly, before: buildsOn ? before : undefined });
      return;
    } catch (error) {
      if (!(error instanceof FlotillaError) || error.code !== 'INVALID_UPDATE_VERSION') throw error;
    }
    // The controller has a newer change that has not reached this broker yet.
    await broker.metadata.reached(image.index + 1, call.signal);
  }
}

/**
 * Returns the settings that are explicitly set for a topic, group, metrics subscription, broker or the cluster. @throws
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
function explicitSettings(image: MetadataImage, owner: ConfigOwner): Settings {
  const { topicIds, topics, brokerConfigs, groupConfigs: ofGroups, metricsSubscriptions } = image;
  if (owner.type === 'client-metrics') return metricsSubscriptions.get(owner.name) ?? new Map();
  if (owner.type === 'group') return ofGroups.get(owner.groupId) ?? new Map();
  if (owner.type !== 'topic') return brokerConfigs.get(owner.type === 'broker' ? owner.brokerId : undefined) ?? new Map();
  const topicId = topicIds.get(owner.topic);
  const topic = topicId && topics.get(topicId);
  if (topic === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${owner.topic}. Create it first.`);
  return topic.configs;
}

function computeIncrementalChange(changes: readonly SettingChange[], described: () => readonly DescribedSetting[]): SettingsChange {
  const set = new Map<string, string>();
  const remove: string[] = [];
  for (const { key, operation, value } of changes) {
    if (operation === 'delete') remove.push(key);
    else if (operation === 'set') set.set(key, value ?? '');
    else {
      const setting = described().find((each) => each.key === key);
      if (setting !== undefined && setting.type !== 'list') {
        throw new FlotillaError('INVALID_CONFIG', `${key} is not a list, so items cannot be appended or subtracted. Set the whole value.`);
      }
      const present = itemsOf(setting?.plainValue);
      const given = new Set(itemsOf(value));
      const kept = present.filter((item) => !given.has(item));
      set.set(key, (operation === 'subtract' ? kept : [...new Set([...present, ...given])]).join(','));
    }
  }
  return { set, remove };
}

function itemsOf(list: string | null | undefined): readonly string[] {
  return (list ?? '')
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/**
 * Broker settings that kafka-reassign-partitions --throttle sets in addition to leader.replication.throttled.rate. In Flotilla, that rate
 * covers all replicas that are catching up. These keys are accepted so that the tool continues, but are not stored.
 */
const companionThrottleKeys: ReadonlySet<string> = new Set([
  'follower.replication.throttled.rate',
  'replica.alter.log.dirs.io.max.bytes.per.second',
]);

async function decideOn(
  context: SettingsContext,
  call: Call,
  owner: ConfigOwner,
  { set, remove, before, validateOnly }: SettingsChange & { readonly before: Settings | undefined; readonly validateOnly: boolean },
): Promise<void> {
  if (owner.type === 'topic') {
    await alterTopicConfigs(context, call, { name: owner.topic, set, remove, before, validateOnly });
    return;
  }
  if (owner.type === 'group') {
    const kept = new Map(before);
    if (set.has(ISOLATION) || remove.includes(ISOLATION)) kept.delete(ISOLATION_EPOCH);
    const configs = Object.fromEntries([...kept, ...set].filter(([key]) => !remove.includes(key)));
    const operation = { type: 'setGroupConfigs', groupId: owner.groupId, configs, before: Object.fromEntries(before ?? []) } as const;
    await operate(context, call, operation, { validateOnly, namedKeys: [...set.keys()] });
    return;
  }
  if (owner.type === 'client-metrics') {
    const configs = Object.fromEntries([...(before ?? []), ...set].filter(([key]) => !remove.includes(key)));
    const operation = { type: 'setMetricsSubscription', name: owner.name, configs, before: Object.fromEntries(before ?? []) } as const;
    await operate(context, call, operation, { validateOnly });
    return;
  }
  const brokerId = owner.type === 'broker' ? owner.brokerId : undefined;
  const expected = before && Object.fromEntries(before);
  const kept = Object.fromEntries([...set].filter(([key]) => !companionThrottleKeys.has(key)));
  const operation = { type: 'alterBrokerConfigs', brokerId, set: kept, remove, before: expected } as const;
  try {
    await operate(context, call, operation, { validateOnly });
  } catch (error) {
    // Report invalid broker settings as INVALID_REQUEST, as Kafka does. It uses INVALID_CONFIG only for topics.
    throw error instanceof FlotillaError && error.code === 'INVALID_CONFIG' ? new FlotillaError('INVALID_REQUEST', error.message) : error;
  }
}

/** Checks that each key is given once and has a value. @throws INVALID_REQUEST. */
function checkKeys(given: readonly { readonly key: string; readonly value: string | null }[]): void {
  const checkOnce = refuseTwice(given.map(({ key }) => key));
  for (const { key, value } of given) {
    checkOnce(key);
    if (value === null) throw new FlotillaError('INVALID_REQUEST', `${key} has no value. Give one, or delete the setting.`);
  }
}

function identityOf({ type, name }: ConfigResource): ConfigResource {
  return { type, name };
}

function titleOf({ type, name }: ConfigResource): string {
  if (type !== 'broker') return `${type} ${name}`;
  return name === '' ? 'the cluster' : `broker ${name}`;
}

/**
 * Validates the name of a resource in a request, and returns the topic, group, subscription, broker or cluster that it refers to. @throws
 * INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, INVALID_GROUP_ID.
 */
function parseConfigOwner({ type, name }: ConfigResource): ConfigOwner {
  if (type === 'topic') {
    checkTopicName(name);
    return { type, topic: name };
  }
  if (type === 'group') {
    checkConfiguredGroup(name);
    return { type, groupId: name };
  }
  if (type === 'client-metrics') {
    checkSubscriptionName(name);
    return { type, name };
  }
  if (name === '') return { type: 'cluster' };
  if (!/^\d{1,10}$/.test(name))
    throw new FlotillaError('INVALID_REQUEST', `A broker must be named by its integer id, not ${quoted(name)}.`);
  return { type, brokerId: Number(name) as BrokerId };
}
