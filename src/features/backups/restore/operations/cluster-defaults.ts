/** Asks the brokers for their defaults. The controller's own file proves nothing about them, above all if it is not a broker itself. */

import { concurrently } from '../../../../base/concurrently.ts';
import type { BrokerId } from '../../../../base/ids.ts';
import type { BrokerConfig } from '../../../../broker/config/config.ts';
import { defaultValuesOf } from '../../../../broker/config/default-values.ts';
import { effectiveConfig } from '../../../../broker/config/dynamic-config.ts';
import { rowOf } from '../../../../broker/config/sources.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import { applyRecords } from '../../../../metadata/apply.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { MetadataRecord } from '../../../../metadata/records.ts';
import type { StoredBackup } from '../../backup/stored-backup.ts';
import { type BrokerDefaults, type ClusterDefaults, type DefaultsPlan, planTopicDefaults } from '../defaults-plan.ts';
import { planGroupDefaults, type SettingsPlan } from '../settings.ts';
import type { DefaultsRequest, RestoreContext } from './context.ts';

const CONCURRENT_CALLS = 16;
/** A broker answers from memory. A short wait lets the client try again once a frozen broker is fenced. */
const ANSWER_MS = 2_000;

/**
 * Resolves with the defaults that the running brokers would have with the dynamic settings in `image`, which need not be committed yet.
 * @throws A retriable error if a broker does not answer.
 */
export async function fetchClusterDefaults(context: RestoreContext, image: MetadataImage, limits: CallLimits): Promise<ClusterDefaults> {
  const { brokerConfigs } = image;
  const { file } = context.operations.dynamic;
  const requestFor = (brokerId: BrokerId) => ({
    clusterSettings: Object.fromEntries(brokerConfigs.get(undefined) ?? []),
    brokerSettings: Object.fromEntries(brokerConfigs.get(brokerId) ?? []),
  });
  const registered = [...image.brokers.values()];
  const brokers: BrokerDefaults[] = [];
  await concurrently(
    registered.filter(({ fenced }) => !fenced),
    CONCURRENT_CALLS,
    async ({ brokerId }) => {
      const request = requestFor(brokerId);
      if (brokerId === file.nodeId) brokers.push(computeDefaults(file, request));
      else brokers.push(await context.defaultsAt(brokerId, request, { ...limits, timeoutMs: Math.min(limits.timeoutMs, ANSWER_MS) }));
    },
  );
  return { brokers, down: registered.filter(({ fenced }) => fenced).map(({ brokerId }) => brokerId) };
}

/** Returns the defaults that a broker with the configuration `file` would have with the request's dynamic settings. */
export function computeDefaults(file: BrokerConfig, { clusterSettings, brokerSettings }: DefaultsRequest): BrokerDefaults {
  // Unknown keys have no effect, and explaining each of thousands would take seconds.
  const known = (settings: typeof clusterSettings) => new Map(Object.entries(settings).filter(([key]) => rowOf(key) !== undefined));
  const dynamic = new Map([
    [undefined, known(clusterSettings)],
    [file.nodeId, known(brokerSettings)],
  ]);
  const { config } = effectiveConfig(file, dynamic);
  return { values: defaultValuesOf(config), largestBatchBytes: config.topicDefaults.largestBatchBytes };
}

/**
 * Plans what a cluster restore adds to the backup's topics and to the cluster's settings, so that the old defaults stay in effect.
 * `settings` are the records that the restore commits before it creates the topics. The plan skips the topics that `image` already has.
 * @throws A retriable error if a broker does not answer.
 */
export async function planClusterDefaults(
  context: RestoreContext,
  {
    backup,
    image,
    settings,
  }: { readonly backup: StoredBackup; readonly image: MetadataImage; readonly settings: readonly MetadataRecord[] },
  limits: CallLimits,
): Promise<DefaultsPlan & SettingsPlan> {
  if (image.restore?.isCopied) return { added: new Map(), records: [], notes: [] };
  const clusterSettings = settings.filter(({ type }) => type === 'brokerConfig');
  const configured = applyRecords(image, image.index, clusterSettings).image;
  const here = await fetchClusterDefaults(context, configured, limits);
  const missing = [...backup.image.topics.values()].filter(({ topicId }) => !image.topics.has(topicId));
  const topics = planTopicDefaults(backup, missing, here);
  const groups = planGroupDefaults(context.operations.broker.config, configured, backup, here);
  return { added: topics.added, records: groups.records, notes: [...topics.notes, ...groups.notes] };
}
