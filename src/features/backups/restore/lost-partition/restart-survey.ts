/**
 * Finds out what remains of a partition before it gets a new log, empty or from a backup (ADR 13): whether a replica is still
 * usable, and which offsets were given out. The controller decides on the result (controller/partition-restart.ts).
 */
import { FlotillaError, sentenceOf } from '../../../../base/errors.ts';
import { type BrokerId, encodeGroupKey, type ReplicaId, type TopicId } from '../../../../base/ids.ts';
import { isObjectUnreadable, RemoteStorageError } from '../../../../base/object-store.ts';
import type { GroupCoordinators } from '../../../../broker/coordinators/groups/coordinators.ts';
import { type Call, type CallLimits, withCallTimeout } from '../../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../../broker/operations/context.ts';
import type { ReplicaSource } from '../../../../broker/operations/health/own-replicas.ts';
import { partitionFolder } from '../../../../bucket/keys.ts';
import { findSegmentsEndOffset } from '../../../../bucket/segments-end.ts';
import { findPartition } from '../../../../controller/partition-recovery.ts';
import { MAX_PLAUSIBLE_OFFSET } from '../../../../controller/partition-restart.ts';
import type { RecoverPartition, RestartSurvey } from '../../../../controller/types.ts';
import type { CommittedOffset } from '../../../../coordinator/group/state/image.ts';
import { partitionKey } from '../../../../coordinator/group/state/partition-key.ts';
import { namedReplicas, type TopicImage } from '../../../../metadata/image.ts';
import { awaitedBackupOf } from '../../../../metadata/restarts.ts';
import type { BackupName } from '../../../../metadata/restores.ts';
import { UnprovenLogError } from '../../../../raft/replica/unproven-log.ts';
import { backupPartitionKey, type PartitionId } from '../../backup/format.ts';
import { listBackups } from '../../backup/stored-backup.ts';
import type { BackupCache } from '../backup-cache.ts';

/** The Raft group to examine: a partition, and its generation, which each recovery of the partition raises. */
export interface SurveyedGroup {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly generation: number;
}

/** What one broker knows of a partition: its highest known offset, its unusable replicas, and its queue groups. */
export type BrokerSurvey = Omit<RestartSurvey, 'bucketEndOffset' | 'backup'>;

/** What is needed to ask all brokers what remains of a partition, before it is restarted empty. `sources` opens the backups. */
export interface SurveyContext {
  readonly broker: BrokerContext;
  readonly host: ReplicaSource;
  readonly coordinators: GroupCoordinators;
  readonly sources: BackupCache;
  /** Runs {@link surveyThisBroker} on another broker. */
  readonly surveyAt: (broker: BrokerId, group: SurveyedGroup, limits: CallLimits) => Promise<BrokerSurvey>;
}

const NOTHING_KNOWN: RestartSurvey = { knownEndOffset: 0, bucketEndOffset: 0, unusableReplicas: [], queueGroups: [] };

/**
 * Finds out what remains of a lost partition before it is restarted empty, by asking every live broker and the object store.
 * @throws CLUSTER_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REQUEST (the bucket cannot be read),
 * BROKER_NOT_AVAILABLE, and the errors of a call to another broker.
 */
export async function surveyPartition(context: SurveyContext, call: Call, request: RecoverPartition): Promise<RestartSurvey> {
  const { broker } = context;
  broker.authorizer.require(call.caller, 'recover-partition');
  const { image } = broker.metadata;
  const { topic, partition, what } = findPartition(image, request);
  // The partition is already in a later generation, so the request is a retry or is out of date. Skip the checks, because the controller
  // restarts nothing in either case.
  if (partition.groupGeneration > request.generation) return NOTHING_KNOWN;
  const group = { topicId: topic.topicId, partition: partition.partition, generation: request.generation };
  return withCallTimeout(broker, call, `surveying ${what}`, async (limits) => {
    const live = [...image.brokers.values()].filter(({ fenced }) => !fenced);
    const answers = await Promise.all(live.map(({ brokerId }) => context.surveyAt(brokerId, group, limits)));
    const bucketEndOffset = await findBucketEndOffset(context, topic, group.partition, limits.signal).catch((error: unknown) => {
      if (!(error instanceof RemoteStorageError)) throw error;
      if (request.force) return 0;
      const advice = 'Try again when it is back, or add --force to restart without the offsets that only the bucket knows.';
      throw new FlotillaError(
        'INVALID_REQUEST',
        `${what} was not restarted, because the bucket cannot be read. ${sentenceOf(error)} ${advice}`,
      );
    });
    return {
      knownEndOffset: Math.max(0, ...answers.map(({ knownEndOffset }) => knownEndOffset)),
      bucketEndOffset,
      unusableReplicas: answers.flatMap(({ unusableReplicas }) => unusableReplicas),
      queueGroups: [...new Set(answers.flatMap(({ queueGroups }) => queueGroups))],
    };
  });
}

/**
 * Reports what this broker's replica and group coordinators know of the partition. It also reads the coordinators that are only followers,
 * because a coordinator may have lost its majority together with the partition.
 * @throws BROKER_NOT_AVAILABLE if this broker's metadata has another generation of the partition.
 */
export async function surveyThisBroker(context: Omit<SurveyContext, 'surveyAt'>, group: SurveyedGroup): Promise<BrokerSurvey> {
  const { broker, coordinators } = context;
  const topic = broker.metadata.image.topics.get(group.topicId);
  if (topic?.partitions[group.partition]?.groupGeneration !== group.generation)
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `Broker ${broker.config.nodeId} has other metadata of the partition. Try again.`);
  const replica = unusableReplica(context, topic, group);
  const key = partitionKey(group.topicId, group.partition);
  let knownEndOffset = replica?.endOffset ?? 0;
  const queueGroups: string[] = [];
  for (const { image } of coordinators.all()) {
    for (const { offsets, pending } of image.groups.values()) {
      const pendingOffsets = (pending.get(key) ?? []).map(({ offset }) => offset);
      for (const committed of [offsets.get(key), ...pendingOffsets]) knownEndOffset = Math.max(knownEndOffset, readTo(committed));
    }
    for (const { groupId, topics } of image.shareGroups?.values() ?? []) if (topics.includes(topic.name)) queueGroups.push(groupId);
  }
  return { knownEndOffset, unusableReplicas: replica === undefined ? [] : [replica.replicaId], queueGroups };
}

/** Returns the offset after the last record that a group has processed. */
function readTo(committed: CommittedOffset | undefined): number {
  if (committed === undefined) return 0;
  const offset = Math.max(committed.offset, (committed.acknowledged.at(-1)?.last ?? -1) + 1);
  return offset > MAX_PLAUSIBLE_OFFSET ? 0 : offset;
}

/**
 * Returns this broker's replica if it has no entries, or if the partition cannot be recovered from it. Returns undefined for a replica that
 * is still opening, because it may turn out to be intact.
 */
function unusableReplica(
  { broker, host }: Pick<SurveyContext, 'broker' | 'host'>,
  topic: TopicImage,
  { topicId, partition, generation }: SurveyedGroup,
): { readonly replicaId: ReplicaId; readonly endOffset: number } | undefined {
  const group = encodeGroupKey({ topicId, partition, groupGeneration: generation });
  const open = host.get(group);
  if (open !== undefined) {
    const { lastIndex, nextOffset, quarantined, onProbation } = open.describe();
    const isUsable = lastIndex > 0 && quarantined === undefined && !onProbation;
    return isUsable ? undefined : { replicaId: open.replicaId, endOffset: nextOffset };
  }
  const failure = broker.assignedReplicas.failureOf(group);
  if (failure instanceof UnprovenLogError && (failure.end?.lastIndex ?? 0) > 0) return undefined;
  const image = topic.partitions[partition];
  const own = image && namedReplicas(image).findLast(({ brokerId }) => brokerId === broker.config.nodeId);
  // A replica that is being restored has no entries. It is given up only if its backup's objects are lost, not if the store is down.
  if (own && image && awaitedBackupOf(image) && isObjectUnreadable(failure?.cause)) return { replicaId: own.replicaId, endOffset: 0 };
  // The metadata remembers a failure across restarts, but only an attempt to open the replica shows whether its log can be read.
  if (own === undefined || failure === undefined || !image?.failed.includes(own.replicaId)) return undefined;
  return { replicaId: own.replicaId, endOffset: 0 };
}

/** Returns the partition's highest end offset in the bucket, from its tiered segments and backups. @throws The errors of Bucket. */
async function findBucketEndOffset(context: SurveyContext, topic: TopicImage, partition: number, signal: AbortSignal): Promise<number> {
  const { remote } = context.broker;
  if (remote === undefined) return 0;
  const { clusterId, buckets } = remote;
  const { topicId, source } = topic;
  const endIn = async (name: BackupName, id: PartitionId) => {
    const { backup } = await context.sources.open(name, signal);
    return backup.entries.get(backupPartitionKey(id))?.nextOffset ?? 0;
  };
  const inSegments = await findSegmentsEndOffset(buckets.own, partitionFolder(clusterId, topicId, partition), signal);
  const backupId = (await listBackups(buckets.own, clusterId, signal)).at(-1);
  const inBackup = backupId === undefined ? 0 : await endIn({ origin: '', clusterId, backupId }, { topicId, partition });
  if (source === undefined || inSegments > 0 || inBackup > 0) return Math.max(inSegments, inBackup);
  // Fall back on the backup from which the topic was restored. That backup may have expired since.
  return endIn(source, { topicId: source.topicId, partition }).catch((error: unknown) => {
    if (error instanceof RemoteStorageError && error.reason === 'missing') return 0;
    throw error;
  });
}
