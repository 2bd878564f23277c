/**
 * Restores a partition that has lost all its replicas from a backup (ADR 13). This chooses and checks the backup, surveys the
 * cluster as for an empty restart, and lets the controller decide. The new replica's broker then downloads the log by itself.
 */

import { must } from '../../../../base/assert.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { many } from '../../../../base/format-value.ts';
import { formatGroupName } from '../../../../base/group-name.ts';
import type { ReplicaId } from '../../../../base/ids.ts';
import { OFFSETS_TOPIC } from '../../../../base/internal-topics.ts';
import type { Call } from '../../../../broker/operations/call.ts';
import { operate } from '../../../../broker/operations/cluster/cluster.ts';
import type { ControllerContext } from '../../../../broker/operations/decisions.ts';
import type { ClusterContext } from '../../../../broker/operations/other-brokers.ts';
import { ProducerState } from '../../../../broker/partition/producer-state.ts';
import type { RestoreReport } from '../../../../contracts/restore.ts';
import { formatLostRecords, type LostRecords } from '../../../../contracts/tiers.ts';
import { checkGeneration, checkStuck, findPartition } from '../../../../controller/partition-recovery.ts';
import { hasHealthyMajority } from '../../../../controller/replica-health.ts';
import type { RecoverPartition, RestartSurvey } from '../../../../controller/types.ts';
import { partitionKey } from '../../../../coordinator/group/state/partition-key.ts';
import type { PartitionImage, TopicImage } from '../../../../metadata/image.ts';
import { awaitedBackupOf, type PartitionBackup } from '../../../../metadata/restarts.ts';
import { splitSnapshot } from '../../../../queue/snapshot.ts';
import type { PartitionId } from '../../backup/format.ts';
import { backupPartitionKey } from '../../backup/format.ts';
import { toLostRecords } from '../../backup/verify.ts';
import type { OpenedBackup } from '../backup-cache.ts';
import { findPartitionBackup } from './backup-search.ts';
import { reasonAgainstRestore } from './eligibility.ts';
import { type SurveyContext, surveyPartition } from './restart-survey.ts';

/** The most ranges of unreadable records that a refusal lists. */
const MAX_NAMED = 10;

export type PartitionRestoreContext = SurveyContext & ControllerContext & ClusterContext;

export interface RestorePartitionRequest
  extends Pick<RecoverPartition, 'topic' | 'topicId' | 'partition' | 'generation' | 'term' | 'force'> {
  /** Empty for the newest backup that has the partition. */
  readonly backupId: string;
  readonly validateOnly: boolean;
  /** True if the restore may proceed although the store lacks some of the backup's tiered segments. */
  readonly allowIncomplete: boolean;
}

/**
 * Resolves once the metadata has the restore. If an earlier call has begun or finished one, this changes nothing and reports that one.
 * @throws RESOURCE_NOT_FOUND (no backup has the partition, or the backup is not whole), INVALID_REQUEST, INELIGIBLE_REPLICA, and the
 * errors of {@link surveyPartition} and of Bucket.
 */
export async function restorePartition(
  context: PartitionRestoreContext,
  call: Call,
  request: RestorePartitionRequest,
  signal: AbortSignal,
): Promise<RestoreReport> {
  const { broker, sources } = context;
  const { backupId, validateOnly, allowIncomplete, ...target } = request;
  broker.authorizer.require(call.caller, 'recover-partition');
  sources.checkStore();
  const { image } = broker.metadata;
  const { topic, partition, what } = findPartition(image, request);
  const reason = reasonAgainstRestore(topic);
  if (reason !== undefined)
    throw new FlotillaError('INVALID_REQUEST', `${what} cannot be restored alone, because ${reason}. Restart it with --empty instead.`);

  const operation: RecoverPartition = { type: 'recoverPartition', ...target, replicaId: 0 as ReplicaId, endOffset: 0, lastTerm: 0 };
  const isRestoring = awaitedBackupOf(partition) !== undefined;
  const earlier = partition.recoveries.at(-1)?.restart?.backup;
  if (earlier !== undefined && (await isRestoreIntact(context, call, operation, partition)))
    return { ...reportOf(topic, partition, earlier), isRepeat: !isRestoring };
  checkGeneration(what, partition, request.generation);
  if (!isRestoring) checkStuck(image, what, partition);

  const backup = await findPartitionBackup(sources, { topic, partition, what, backupId }, signal);
  const lost = await checkCopy(context, backup, request, signal);
  const differences = await describeDifferences(await sources.open(backup, signal), { ...backup, partition: request.partition }, signal);
  const survey = await surveyPartition(context, call, operation);
  await operate(context, call, { ...operation, empty: { ...survey, backup } }, { validateOnly });
  return { ...reportOf(topic, partition, backup), lost, notes: [...differences, ...describeUnusedSegments(backup, survey)] };
}

/**
 * Returns true if the partition's last restore has succeeded or still can, so that a request only repeats it. False if the restored
 * partition was lost again, or its replica has found the backup unreadable.
 */
async function isRestoreIntact(
  context: SurveyContext,
  call: Call,
  operation: RecoverPartition,
  partition: PartitionImage,
): Promise<boolean> {
  if (!hasHealthyMajority(context.broker.metadata.image, partition)) return false;
  if (awaitedBackupOf(partition) === undefined) return true;
  // `force` makes the survey pass over an unreadable bucket, because only the replicas matter here.
  const { unusableReplicas } = await surveyPartition(context, call, { ...operation, force: true });
  return !unusableReplicas.some((replicaId) => replicaId === partition.recoveries.at(-1)?.replicaId);
}

/**
 * Checks that the store has what the backup's copy of the partition needs, and resolves with the ranges that it lacks. Only tiered
 * segments may be lacking, and only if the request allows it. Without the backup's own objects, no log can be built at all.
 */
async function checkCopy(
  { sources, broker }: SurveyContext,
  backup: PartitionBackup,
  request: RestorePartitionRequest,
  signal: AbortSignal,
): Promise<LostRecords[]> {
  const key = backupPartitionKey({ topicId: backup.topicId, partition: request.partition });
  const { problems, lostPacks } = await sources.verifyPartition(backup, key, broker.crc32c, signal);
  const lost = problems.map(toLostRecords);
  const canBuildLog = lostPacks.size === 0;
  if (lost.length === 0 || (canBuildLog && request.allowIncomplete)) return lost;
  const lastResort = canBuildLog ? 'restore the other records with --allow-incomplete' : 'restart the partition with --empty';
  const lines = [
    `${formatGroupName(request)} was not restored, because backup ${backup.backupId} is not whole.`,
    ...lost.slice(0, MAX_NAMED).map((records) => `  ${formatLostRecords(records)}`),
    `Put the objects back, choose an earlier backup with --backup ID, or ${lastResort}.`,
  ];
  throw new FlotillaError('RESOURCE_NOT_FOUND', lines.join('\n'));
}

function describeUnusedSegments({ endOffset }: PartitionBackup, { bucketEndOffset }: RestartSurvey): string[] {
  if (bucketEndOffset <= endOffset) return [];
  return [
    `The bucket has later records, up to offset ${bucketEndOffset - 1}. They are not restored, because the backup has no checksums or transaction states for them. They stay until retention passes them.`,
  ];
}

function reportOf(
  { name, topicId }: TopicImage,
  { partition, replicas, owedReplicas }: PartitionImage,
  backup: PartitionBackup,
): RestoreReport {
  const { clusterId, backupId, capturedAtMs, logStartOffset, endOffset } = backup;
  const replicaCount = replicas.length + owedReplicas;
  const partitions = [{ partition, startOffset: logStartOffset, endOffset }];
  const topics = [{ name, topicId, replicas: replicaCount, formerReplicas: replicaCount, addedSettings: {}, partitions }];
  return {
    clusterId,
    backupId,
    timeMs: capturedAtMs,
    topics,
    stale: [],
    excluded: [],
    connectors: [],
    notes: [],
    lost: [],
    isRepeat: false,
  };
}

/**
 * Tells an operator how a partition that is restored alone differs from the one that was lost, besides its lost offsets.
 *
 * Returns the differences as sentences. `id` names the partition in the backup. @throws The errors of Bucket.
 */
async function describeDifferences({ backup, commits }: OpenedBackup, id: PartitionId, signal: AbortSignal): Promise<string[]> {
  if (backup.image.topics.get(id.topicId)?.name === OFFSETS_TOPIC)
    return [
      'The groups that it coordinates go back to their offsets in the backup, and read again what they have read since.',
      'Streams and queries may count those records twice. Groups that began after the backup start as new groups do.',
    ];
  const stored = must(await backup.partition(id, signal), 'the backup has the partition');
  const { producers, queues } = splitSnapshot(await backup.state(stored, signal));
  const open = ProducerState.decode(producers, stored.nextOffset).transactions?.openTransactions() ?? [];
  const key = partitionKey(id.topicId, id.partition);
  const undecided = open.filter(({ producerId }) => stored.stale !== undefined || !commits.get(producerId)?.partitions.has(key));
  const notes: string[] = [];
  if (undecided.length > 0) {
    const transactions = many(undecided.length, 'transaction');
    const firstOffset = Math.min(...undecided.map((transaction) => transaction.firstOffset));
    notes.push(
      `The backup does not tell the outcome of ${transactions}, from offset ${firstOffset} on. Those records count as aborted here, even if they were committed in other partitions later.`,
    );
  }
  if (queues !== undefined && queues.groups.size > 0) notes.push('Queues deliver again the jobs that they finished after the backup.');
  if (queues?.schedules !== undefined && queues.schedules.byName.size > 0)
    notes.push("The topic's schedules are those of the backup, and are paused. Check them, and run flotilla schedule resume TOPIC NAME.");
  return notes;
}
