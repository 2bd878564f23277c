/** Brings a topic back from a backup, on the controller: a deleted one, or a copy as of an earlier time. A second call resumes it. */

import { must } from '../../../../base/assert.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { randomUuid, type TopicId } from '../../../../base/ids.ts';
import { isInternal, isWorkersOwn } from '../../../../base/internal-topics.ts';
import { isObjectUnreadable } from '../../../../base/object-store.ts';
import { isExcludedFromBackups, keepsInBackups } from '../../../../broker/config/backup-rules.ts';
import { protectedTopic } from '../../../../broker/config/protected-topics.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import { awaitsSeed } from '../../../../broker/partition/seeding.ts';
import { BACKUP_ENABLE, type RestoreReport } from '../../../../contracts/restore.ts';
import type { QuorumController } from '../../../../controller/controller.ts';
import { checkTopicName } from '../../../../controller/policy.ts';
import { refuseExisting } from '../../../../controller/topics.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../../../metadata/feature-levels.ts';
import type { MetadataImage, TopicImage } from '../../../../metadata/image.ts';
import type { BackupName, Tombstone, TopicSource } from '../../../../metadata/restores.ts';
import { renamedAclRecords } from '../acls.ts';
import { checkSelector, chooseOwnBackup, findBackupOfDeletedTopic, openChosenBackup, timeText } from '../backup-choice.ts';
import type { TopicIdAndName } from '../coordinators.ts';
import { planTopicDefaults, withAddedSettings } from '../defaults-plan.ts';
import { buildRestoreReport } from '../report.ts';
import { withoutRetention } from '../retention.ts';
import { topicRecords } from '../topics.ts';
import { fetchClusterDefaults } from './cluster-defaults.ts';
import { checkComplete } from './completeness.ts';
import { currentController, type RestoreContext } from './context.ts';
import { carryAll } from './group-offsets.ts';
import { restoreSchemas } from './schemas.ts';

export interface RestoreTopicRequest {
  readonly name: string;
  /** The name for the restored topic. Empty to keep its name. */
  readonly newName: string;
  /** The id of the deleted topic. It may be empty if only one deleted topic had the name. */
  readonly topicId: string;
  /** A backup's id, or empty. With it or with `atMs`, the topic is restored as a copy, and need not be deleted. */
  readonly backupId: string;
  /** Chooses the last backup from before this time, in milliseconds since the epoch. */
  readonly atMs?: number | undefined;
  /** Whether the groups and queues get their positions from the backup. Default: only if the topic keeps its name. */
  readonly groups?: boolean | undefined;
  readonly validateOnly: boolean;
  readonly allowIncomplete: boolean;
}

/** Which topic of which backup a restore brings back, and as what. */
interface TopicRestorePlan {
  readonly from: BackupName & { readonly topicId: TopicId };
  readonly to: TopicIdAndName;
  /** The deleted topic whose objects the restored one takes over. Undefined for a copy, which makes objects of its own. */
  readonly tombstone: Tombstone | undefined;
}

/** @throws RESOURCE_NOT_FOUND, TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, NOT_CONTROLLER, and the errors of Bucket. */
export async function restoreTopic(context: RestoreContext, request: RestoreTopicRequest, limits: CallLimits): Promise<RestoreReport> {
  const { sources } = context;
  const { metadata, config, environment } = context.operations.broker;
  const { signal } = limits;
  const name = checkNewName(request);
  checkSelector(request, environment.wallMs());
  sources.checkStore();
  const controller = await currentController(context, signal);
  const isCopy = request.backupId !== '' || request.atMs !== undefined;
  const chosen = isCopy ? await chooseOwnBackup(sources.remote, metadata.image.restore, request, signal) : undefined;
  const existing = imageOfTopic(metadata.image, name);
  if (existing !== undefined && isResultOf(request, chosen, existing)) return reportAgain(context, existing, signal);
  const plan =
    chosen === undefined ? await planUndeletion(context, request, name, signal) : await planCopy(context, request, name, chosen, signal);
  const { from, to } = plan;
  const { backup } = await sources.open(from, signal);
  const stored = must(backup.image.topics.get(from.topicId), 'the backup has the topic');
  if (backup.excluded.has(from.topicId)) throw excludedTopicError(request.name, backup.id);
  const defaults = planTopicDefaults(backup, [stored], await fetchClusterDefaults(context, metadata.image, limits));
  const { validateOnly, allowIncomplete } = request;
  const lost = await checkComplete(context, { backup: from, topicIds: new Set([from.topicId]), allowIncomplete }, signal);
  const ofSchemas = await restoreSchemas(context, backup, { from: stored.name, to: name, validateOnly, allowIncomplete }, signal);
  const isRenamed = name !== request.name;
  const hasGroups = request.groups ?? !isRenamed;
  const asBefore = withAddedSettings(stored, defaults);
  const created = isRenamed ? withoutRetention(asBefore, config.topicDefaults) : asBefore;
  const notes = [...defaults.notes, ...describeDifferences(request.name, plan, hasGroups), ...ofSchemas];
  if (renamedAclRecords(metadata.image.security, request.name, name).length > 0) notes.push(`${name} gets ACLs of ${request.name}.`);
  if (created !== asBefore) notes.push(`${name} keeps its records until you delete it, or give it a retention.`);
  if (!validateOnly) {
    if (hasGroups) await carryAll(context, { ...from, to }, limits);
    await createRestoredTopic(controller, plan, created, { original: request.name, hasGroups }, signal);
    context.operations.broker.log.info('topic.restored', { topic: name, from: request.name, backup: backup.id });
  }
  const added = new Map([...(defaults.added.get(stored.topicId) ?? [])].filter(([key, value]) => created.configs.get(key) === value));
  return { ...buildRestoreReport(backup, metadata.image, [{ stored, to, added }]), connectors: [], notes, lost, isRepeat: false };
}

/** Says what the restored topic lacks, and where its groups continue. */
function describeDifferences(original: string, { to, tombstone }: TopicRestorePlan, hasGroups: boolean): string[] {
  const records =
    tombstone === undefined
      ? `What was written to ${original} after the backup is not in ${to.name}.`
      : `What was written between the backup and the deletion, at ${timeText(tombstone.atMs)}, is not restored.`;
  const groups = hasGroups
    ? 'Groups read again what they had read in that time, so a stream or query may count those records twice.'
    : `No group or queue has a position in ${to.name}.`;
  return [records, groups];
}

/** Whether an earlier call with the same request has created the topic. `chosen` is the backup that the request names, if any. */
function isResultOf(request: RestoreTopicRequest, chosen: BackupName | undefined, topic: TopicImage): topic is RestoredTopicImage {
  const { source, topicId } = topic;
  if (source === undefined || source.topicId === topicId || !matchesRequest(source, request)) return false;
  return chosen === undefined || chosen.backupId === source.backupId;
}

type RestoredTopicImage = TopicImage & { readonly source: TopicSource };

/** Describes a restore that an earlier call has begun. If it has finished and its backup has expired, only the metadata can tell of it. */
async function reportAgain(
  { sources, operations }: RestoreContext,
  topic: RestoredTopicImage,
  signal: AbortSignal,
): Promise<RestoreReport> {
  const { source } = topic;
  const isRepeat = !topic.partitions.some((partition) => awaitsSeed(topic, partition));
  const { backup } = await sources.open(source, signal).catch((error: unknown) => {
    if (!isRepeat || !isObjectUnreadable(error)) throw error;
    throw topicExistsError(topic.name, `It was already restored at ${timeText(source.atMs)}, so nothing was changed.`);
  });
  const stored = must(backup.image.topics.get(source.topicId), 'the backup has the topic');
  const report = buildRestoreReport(backup, operations.broker.metadata.image, [{ stored, to: topic }]);
  return { ...report, connectors: [], notes: [], lost: [], isRepeat };
}

/** Plans to bring back a deleted topic from the newest backup that has it. */
async function planUndeletion(
  context: RestoreContext,
  request: RestoreTopicRequest,
  name: string,
  signal: AbortSignal,
): Promise<TopicRestorePlan> {
  const { image } = context.operations.broker.metadata;
  refuseExcludedLiveTopic(context, request);
  const [tombstone, ...earlier] = findTombstones(image, request);
  if (image.topicIds.has(name))
    throw new FlotillaError('TOPIC_ALREADY_EXISTS', `A topic ${name} exists. Restore the deleted one under another name.`);
  if (earlier.length > 0) throw ambiguousNameError([tombstone, ...earlier]);
  const from = await findBackupOfDeletedTopic(context.sources, tombstone, signal);
  return { from, to: { name, topicId: deriveRestoredTopicId(tombstone, from.backupId) }, tombstone };
}

/** Plans a copy of the topic that had the requested name in the chosen backup. The original, deleted or not, is left as it is. */
async function planCopy(
  { sources, operations }: RestoreContext,
  request: RestoreTopicRequest,
  name: string,
  chosen: BackupName,
  signal: AbortSignal,
): Promise<TopicRestorePlan> {
  const { metadata, environment } = operations.broker;
  if (metadata.image.topicIds.has(name)) throw topicExistsError(name, 'A restore never overwrites a topic.');
  const { backup } = await openChosenBackup(sources, chosen, signal);
  const stored = imageOfTopic(backup.image, request.name);
  if (stored === undefined || !matchesRequest(stored, request)) {
    const which = request.topicId === '' ? request.name : `${request.name} with the id ${request.topicId}`;
    const advice = 'Choose a time at which it existed.';
    throw new FlotillaError(
      'RESOURCE_NOT_FOUND',
      `Backup ${backup.id}, from ${timeText(backup.root.timeMs)}, has no topic ${which}. ${advice}`,
    );
  }
  const topicId = randomUuid(() => environment.uint32()) as TopicId;
  return { from: { ...chosen, topicId: stored.topicId }, to: { name, topicId }, tombstone: undefined };
}

/** Names the exclusion if the request can only mean a live topic that stays out of backups, for which the usual advice would not work. */
function refuseExcludedLiveTopic({ operations }: RestoreContext, request: WantedTopic): void {
  const { metadata, config } = operations.broker;
  const { tombstones } = metadata.image;
  const topic = imageOfTopic(metadata.image, request.name);
  if (topic === undefined || [...(tombstones?.values() ?? [])].some((tombstone) => matchesRequest(tombstone, request))) return;
  const setting = topic.configs.get(BACKUP_ENABLE);
  const isBackedUp = setting === undefined ? config.topicDefaults.isBackedUp : keepsInBackups(setting);
  if (!isExcludedFromBackups(topic.name, isBackedUp)) return;
  const advice = 'If it was backed up at an earlier time, choose that time, and another name.';
  throw new FlotillaError(
    'RESOURCE_NOT_FOUND',
    `Topic ${topic.name} was not deleted, and stays out of backups, because it has ${BACKUP_ENABLE}=false. ${advice}`,
  );
}

function excludedTopicError(name: string, backupId: string): FlotillaError {
  const advice = 'If the topic was backed up at an earlier time, choose that time.';
  return new FlotillaError(
    'RESOURCE_NOT_FOUND',
    `Backup ${backupId} has no records of ${name}, which had ${BACKUP_ENABLE}=false. ${advice}`,
  );
}

function topicExistsError(name: string, detail: string): FlotillaError {
  return new FlotillaError('TOPIC_ALREADY_EXISTS', `A topic ${name} exists. ${detail} Choose another name.`);
}

async function createRestoredTopic(
  controller: Pick<QuorumController, 'commit'>,
  { from, to, tombstone }: TopicRestorePlan,
  stored: TopicImage,
  { original, hasGroups }: { readonly original: string; readonly hasGroups: boolean },
  signal: AbortSignal,
): Promise<void> {
  await controller.commit((image, atMs, limitsOf) => {
    if (image.topicIds.get(to.name) === to.topicId) return [];
    if (tombstone !== undefined) findTombstones(image, tombstone);
    refuseExisting(image, to.name);
    const restore = { ...from, atMs, firstProducerId: image.nextProducerId, folders: tombstone?.folders ?? [] };
    const created = topicRecords(image, stored, to, restore, limitsOf);
    if (!hasGroups && image.featureLevel >= SAFE_DEFAULTS_LEVEL) created.push({ type: 'withoutQueues', topicId: to.topicId });
    const records = [...renamedAclRecords(image.security, original, to.name), ...created];
    return tombstone === undefined ? records : [{ type: 'removeTombstone', deletedTopicId: tombstone.topicId }, ...records];
  }, signal);
}

/**
 * Derives the id of the restored topic. Every attempt must get the same id, because the groups' offsets are stored under it before the
 * topic exists. The time of the deletion distinguishes two restores from one backup.
 */
function deriveRestoredTopicId({ topicId, atMs }: Tombstone, backupId: string): TopicId {
  const mixed = BigInt(`0x${backupId.slice(-16)}`) ^ BigInt(atMs);
  return (topicId.slice(0, 16) + mixed.toString(16).padStart(16, '0')) as TopicId;
}

function checkNewName({ name, newName }: RestoreTopicRequest): string {
  checkTopicName(name);
  const wanted = newName || name;
  checkTopicName(wanted);
  if (isInternal(name) || isInternal(wanted) || (wanted !== name && (isWorkersOwn(wanted) || protectedTopic(wanted) !== undefined)))
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${name} cannot be restored as ${wanted}, because Flotilla reserves the name.`);
  return wanted;
}

/** A topic's name, and its id or an empty text. */
type WantedTopic = Pick<RestoreTopicRequest, 'name' | 'topicId'>;

function matchesRequest({ name, topicId }: TopicIdAndName, request: WantedTopic): boolean {
  return name === request.name && ['', topicId].includes(request.topicId);
}

/** Returns the deleted topics that match the request, newest first. @throws RESOURCE_NOT_FOUND if there is none. */
function findTombstones({ tombstones, topics }: MetadataImage, request: WantedTopic): [Tombstone, ...Tombstone[]] {
  const found = [...(tombstones?.values() ?? [])].filter((tombstone) => matchesRequest(tombstone, request) && !tombstone.isPurging);
  const [newest, ...earlier] = found.sort((a, b) => b.atMs - a.atMs);
  if (newest !== undefined) return [newest, ...earlier];
  const renamed = [...(tombstones?.values() ?? [])].filter(({ name }) => name !== request.name);
  // A copy has no folders of the original, and says nothing about whether the original was deleted.
  const restoredAs = [...topics.values(), ...renamed].find(
    ({ topicId, source }) =>
      source !== undefined && source.topicId !== topicId && source.folders.length > 0 && matchesRequest(source, request),
  );
  const reason =
    restoredAs === undefined
      ? 'It was not deleted, or flotilla.remote.delete.delay.ms has passed'
      : `It was restored as ${restoredAs.name}`;
  const advice = 'For an earlier state of any topic, choose a time, and another name.';
  throw new FlotillaError('RESOURCE_NOT_FOUND', `There is no deleted topic ${request.name} to restore. ${reason}. ${advice}`);
}

/** Builds the error for a name that several deleted topics had. The newest is no safe default: a client may have auto-created it. */
function ambiguousNameError(tombstones: readonly Tombstone[]): FlotillaError {
  const lines = tombstones.slice(0, 20).map(({ topicId, atMs }) => `\n  ${topicId}  deleted at ${timeText(atMs)}`);
  return new FlotillaError('INVALID_REQUEST', `${tombstones.length} deleted topics had this name. Name one with --id:${lines.join('')}`);
}
