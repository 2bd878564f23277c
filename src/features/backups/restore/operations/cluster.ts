/**
 * Copies a backup's metadata into an empty cluster, on the controller. Each step is derived from the current metadata, so a second call
 * resumes an interrupted restore.
 */

import { must } from '../../../../base/assert.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { isInternal, isWorkersOwn } from '../../../../base/internal-topics.ts';
import { LOST_PRODUCER_IDS } from '../../../../broker/membership/quorum-recovery.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import { liveWorkers } from '../../../../broker/operations/cluster/workers.ts';
import { describeAtLeaders } from '../../../../broker/operations/topics/describe-topic.ts';
import { awaitedSources } from '../../../../broker/partition/seeding.ts';
import { tombstoneRecords } from '../../../../bucket/tombstones.ts';
import { CONFIGS_TOPIC } from '../../../../contracts/connect-state.ts';
import type { RestoreReport } from '../../../../contracts/restore.ts';
import { CATALOG_TOPIC } from '../../../../contracts/sql-state.ts';
import type { QuorumController } from '../../../../controller/controller.ts';
import type { LimitsOf } from '../../../../controller/topics.ts';
import type { MetadataImage, TopicImage } from '../../../../metadata/image.ts';
import type { MetadataRecord } from '../../../../metadata/records.ts';
import { type BackupName, type ClusterRestore, COPY_RESTORED } from '../../../../metadata/restores.ts';
import type { QueueOperations } from '../../../queues/operations/served.ts';
import { type BackupSelector, checkSelector, chooseBackup, openChosenBackup, parseOrigin } from '../backup-choice.ts';
import { withAddedSettings } from '../defaults-plan.ts';
import { buildRestoreReport, readRunningConnectors } from '../report.ts';
import { planSettings, type RestoreCaller } from '../settings.ts';
import { nextTopicRecords } from '../topics.ts';
import { planClusterDefaults } from './cluster-defaults.ts';
import { checkComplete } from './completeness.ts';
import { currentController, type RestoreContext } from './context.ts';

const SETTINGS_PER_ENTRY = 100;

export interface RestoreClusterRequest extends BackupSelector {
  readonly validateOnly: boolean;
  readonly allowIncomplete: boolean;
  /** True if the old cluster's records are to be read where they are, instead of being copied. */
  readonly inPlace: boolean;
}

/** @throws INVALID_REQUEST, RESOURCE_NOT_FOUND, UNSUPPORTED_VERSION, NOT_CONTROLLER, and the errors of Bucket. */
export async function restoreCluster(
  context: RestoreContext,
  request: RestoreClusterRequest,
  by: RestoreCaller,
  limits: CallLimits,
): Promise<RestoreReport> {
  const { operations, sources } = context;
  const { metadata, config, compression, crc32c, environment, log } = operations.broker;
  const { signal } = limits;
  checkSelector(request, environment.wallMs());
  const controller = await currentController(context, signal);
  const begun = metadata.image.restore;
  if (begun !== undefined) checkSameBackup(begun, { ...request, origin: parseOrigin(sources.remote, request.url) });
  if (begun !== undefined && request.atMs !== undefined)
    checkSameBackup(begun, await chooseBackup(sources.remote, { ...request, clusterId: begun.clusterId }, signal));
  const isRepeat = begun?.isCopied === true && awaitedSources(metadata.image).length === 0;
  const name = begun ?? (await chooseBackup(sources.remote, request, signal));
  const source = begun === undefined ? await openChosenBackup(sources, name, signal) : await sources.open(name, signal);
  // A restore that has begun must be able to finish, so its losses are only reported.
  const lost = await checkComplete(context, { backup: name, allowIncomplete: request.allowIncomplete || begun !== undefined }, signal);
  const connectors = await readRunningConnectors({ ...source, compression, crc32c, signal });
  const before = metadata.image;
  const stored = source.backup.image;
  if (before.restore === undefined) await checkEmpty(operations, before, limits);
  const settings = before.restore?.isCopied ? { records: [], notes: [] } : planSettings(config, before, stored, name.origin, by);
  const defaults = await planClusterDefaults(context, { backup: source.backup, image: before, settings: settings.records }, limits);
  if (!request.validateOnly && !before.restore?.isCopied) {
    await controller.commit((image, atMs) => beginRecords(image, before, stored, { ...name, atMs }), signal);
    const topics = new Map(Array.from(stored.topics, ([topicId, topic]) => [topicId, withAddedSettings(topic, defaults)]));
    const records = [...settings.records, ...defaults.records, copySettingRecord(request)];
    await copyMetadata(controller, { ...stored, topics }, records, signal);
    log.info('cluster.restored', { from: name.clusterId, backup: name.backupId, topics: stored.topics.size, notes: settings.notes });
  }
  const replaced = before.restore === undefined ? replacedTopics(before, stored).filter((topic) => holdsUsersData(topic.name)) : [];
  const notes = [
    ...replaced.map(
      (topic) => `The backup's topic replaces the empty topic ${topic.name}. What a client wrote to it during the restore is gone.`,
    ),
    ...settings.notes,
    ...defaults.notes,
  ];
  const topics = Array.from(stored.topics.values(), (topic) => ({ stored: topic, to: topic, added: defaults.added.get(topic.topicId) }));
  return { ...buildRestoreReport(source.backup, metadata.image, topics), connectors, notes, lost, isRepeat };
}

/** Returns the record that tells the brokers whether to copy the old cluster's objects. */
function copySettingRecord({ inPlace }: RestoreClusterRequest): MetadataRecord {
  return { type: 'brokerConfig', brokerId: undefined, key: COPY_RESTORED, value: String(!inPlace) };
}

/** Checks that a request names the backup whose restore has begun. A second backup would use the same topic ids for other logs. */
function checkSameBackup(begun: BackupName, { origin, clusterId, backupId }: Record<keyof BackupName, string>): void {
  if (origin === begun.origin && ['', begun.clusterId].includes(clusterId) && ['', begun.backupId].includes(backupId)) return;
  throw new FlotillaError(
    'INVALID_REQUEST',
    `This cluster is restored from backup ${begun.backupId} of cluster ${begun.clusterId}. To resume that, leave out --at and --backup. For another backup, start brokers with empty data directories.`,
  );
}

function replacedTopics({ topics }: MetadataImage, stored: MetadataImage): TopicImage[] {
  return [...topics.values()].filter(({ name }) => stored.topicIds.has(name));
}

/**
 * Returns the records that begin a restore, and delete the empty topics that it replaces. `checked` is the image in which they were found
 * empty.
 */
function beginRecords(
  image: MetadataImage,
  checked: MetadataImage,
  stored: MetadataImage,
  name: BackupName & { readonly atMs: number },
): MetadataRecord[] {
  if (image.restore !== undefined) {
    checkSameBackup(image.restore, name);
    return [];
  }
  const replaced = replacedTopics(image, stored);
  const unchecked = replaced.find(({ topicId }) => !checked.topics.has(topicId));
  if (unchecked !== undefined) throw new FlotillaError('LEADER_NOT_AVAILABLE', `Topic ${unchecked.name} was just created. Try again.`);
  if ([...stored.topics.keys()].some((topicId) => image.topics.has(topicId) || image.tombstones?.has(topicId)))
    throw new FlotillaError('INVALID_REQUEST', 'This cluster is a copy of the old one. Start brokers with empty data directories.');
  return [
    { type: 'clusterRestore', restore: { ...name, firstProducerId: image.nextProducerId, isCopied: false } },
    { type: 'allocateProducerIds', nextProducerId: stored.nextProducerId + LOST_PRODUCER_IDS },
    ...replaced.flatMap((topic): MetadataRecord[] => [
      { type: 'deleteTopic', topicId: topic.topicId },
      ...tombstoneRecords(image, topic, name.atMs),
    ]),
  ];
}

/**
 * Commits the settings, then the topics, and then marks the restore as copied. In that order, no topic ever lacks its ACLs and defaults.
 */
async function copyMetadata(
  controller: Pick<QuorumController, 'commit'>,
  stored: MetadataImage,
  settings: readonly MetadataRecord[],
  signal: AbortSignal,
) {
  const step = (recordsOf: (image: MetadataImage, restore: ClusterRestore, limitsOf: LimitsOf) => readonly MetadataRecord[]) =>
    controller.commit((image, _atMs, limitsOf) => {
      return image.restore?.isCopied ? [] : recordsOf(image, must(image.restore, 'the restore has begun'), limitsOf);
    }, signal);
  for (let at = 0; at < settings.length; at += SETTINGS_PER_ENTRY) await step(() => settings.slice(at, at + SETTINGS_PER_ENTRY));
  for (let isDone = false; !isDone;) {
    const records = await step((image, restore, limitsOf) => nextTopicRecords(image, stored, restore, limitsOf));
    isDone = records.length === 0;
  }
  await step((_, restore) => [{ type: 'clusterRestore', restore: { ...restore, isCopied: true } }]);
}

/**
 * Checks that a restore has nothing to overwrite. Empty topics do not count, nor do those in which brokers and workers keep their own
 * state.
 * @throws INVALID_REQUEST, and retriable ones if a leader does not answer.
 */
async function checkEmpty(operations: QueueOperations, { topicIds }: MetadataImage, limits: CallLimits): Promise<void> {
  const workers = await liveWorkers(operations, limits);
  // Running workers are refused, because they would continue from their old offsets in the restored topics.
  if (workers.length > 0)
    throw new FlotillaError(
      'INVALID_REQUEST',
      `Stop the workers, and start them after the restore. These are running: ${workers.join(', ')}.`,
    );
  for (const name of [...topicIds.keys()].filter(holdsUsersData)) {
    const { partitions } = await describeAtLeaders(operations, { ...limits, forwarded: false }, { name, includeSegments: false });
    if (partitions.some(({ log }) => log !== undefined && log.highWatermark > 0)) {
      const advice = 'Use a new cluster, or stop the clients and delete the topic.';
      throw new FlotillaError('INVALID_REQUEST', `A restore needs an empty cluster, but topic ${name} has records. ${advice}`);
    }
    if (partitions.some(({ log }) => log === undefined))
      throw new FlotillaError(
        'LEADER_NOT_AVAILABLE',
        `Topic ${name} may have records, since one of its leaders does not answer. Try again.`,
      );
  }
}

function holdsUsersData(topic: string): boolean {
  return isWorkersOwn(topic) ? topic === CONFIGS_TOPIC || topic === CATALOG_TOPIC : !isInternal(topic);
}
