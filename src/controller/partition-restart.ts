/**
 * Restarts a partition with an empty log or from a backup, at an operator's request, after all its replicas are permanently lost
 * (ADR 13). The broker that took the request has surveyed the cluster first
 * (src/features/backups/restore/lost-partition/restart-survey.ts). The new replica's broker writes the log (empty-log.ts and
 * lost-partition/seed.ts in src/features/backups/restore).
 */
import { must } from '../base/assert.ts';
import { FlotillaError } from '../base/errors.ts';
import type { ReplicaId, TopicId } from '../base/ids.ts';
import { SCHEMAS_TOPIC, TRANSACTIONS_TOPIC } from '../base/internal-topics.ts';
import { type MetadataImage, namedReplicas, type PartitionImage, type TopicImage } from '../metadata/image.ts';
import { isMirroring } from '../metadata/links.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { awaitedBackupOf, restartOffsetOf } from '../metadata/restarts.ts';
import { checkGeneration, checkStuck, findPartition, TERM_MARGIN } from './partition-recovery.ts';
import { type PlacementInput, placePartitions } from './topics.ts';
import type { RecoverPartition, RestartSurvey } from './types.ts';

/** What the controller needs, besides the metadata, to restart a lost partition with a new, empty replica. */
export interface RestartInput extends PlacementInput {
  /** The current time in milliseconds since the epoch. */
  readonly atMs: number;
  /** Returns the end offset that the partition's leader last reported, if this controller has heard of one. */
  readonly lastEndOffset: (topicId: TopicId, partition: number) => number | undefined;
}

/**
 * A restarted partition's new log starts at a multiple of this number, at least a tenth of this number above the highest known offset. The
 * gap covers offsets that were assigned after the leader's last report, and the round number shows an operator where the new records begin.
 */
const RESTART_STEP = 1_000_000_000;
/**
 * The smaller rounding step for the start offset of a restarted `_schemas` log. The registry assigns new schema ids above that offset, and
 * the ids have only 31 bits.
 */
const SCHEMAS_RESTART_STEP = 1_000_000;
/**
 * An offset that no real partition reaches. A client may commit any number as its offset, and an absurd one must not push the start of a
 * restarted log so high that it has no room to grow.
 */
export const MAX_PLAUSIBLE_OFFSET = 2 ** 50;

/**
 * Returns the record that restarts a partition with an empty log or from the survey's backup, or none if the request was already carried
 * out.
 * @throws UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID.
 * @throws INELIGIBLE_REPLICA if a replica may still be usable.
 * @throws INVALID_REQUEST if the partition's generation differs from the one that the caller saw.
 * @throws INVALID_REPLICATION_FACTOR or INVALID_PARTITIONS if no live broker can take a replica.
 */
export function restartPartitionRecords(
  image: MetadataImage,
  request: RecoverPartition,
  survey: RestartSurvey,
  { seed, limitsOf, atMs, lastEndOffset }: RestartInput,
): MetadataRecord[] {
  const { topic, partition, what } = findPartition(image, request);
  const newest = partition.recoveries.at(-1);
  const { backup, bucketEndOffset } = survey;
  const isSameKind = newest?.restart !== undefined && (newest.restart.backup === undefined) === (backup === undefined);
  if (isSameKind && newest.groupGeneration === request.generation + 1) return [];
  checkGeneration(what, partition, request.generation);
  // A replica that cannot read its backup looks intact in the metadata. Only the survey tells whether it is usable.
  if (awaitedBackupOf(partition) === undefined) checkStuck(image, what, partition);
  checkNoneUsable(image, what, partition, survey.unusableReplicas);

  const { topicId, name, configs } = topic;
  const placement = placePartitions(image, { name, partitions: 1, replicas: 1, configs }, { seed, limitsOf });
  const disk = must(placement.disks[must(placement.partitions[0]?.[0], 'a replica was placed')], 'the disk of a placed replica');

  const highestOffset = Math.max(
    survey.knownEndOffset,
    bucketEndOffset,
    backup?.endOffset ?? 0,
    lastEndOffset(topicId, partition.partition) ?? 0,
    restartOffsetOf(partition),
    ...partition.recoveries.map(({ endOffset }) => endOffset),
  );
  // If the partition was restarted before and no offset above that restart's start is known, keep the `knownEndOffset` of that restart. A
  // restart skips offsets, so its start offset is no evidence that the offsets below it were ever assigned.
  const knownEndOffset = highestOffset > restartOffsetOf(partition) ? highestOffset : (newest?.restart?.knownEndOffset ?? 0);
  const queueGroups = isMirroring(topic) ? [] : [...new Set(survey.queueGroups)].sort();
  const body = {
    topicId,
    partition: partition.partition,
    replicaId: placement.firstReplicaId as ReplicaId,
    brokerId: disk.brokerId,
    directoryId: disk.directoryId,
    leaderEpoch: Math.max(partition.leaderEpoch, request.term, backup?.lastTerm ?? 0) + TERM_MARGIN,
    atMs,
    restart: { startOffset: startOffsetFor(topic, highestOffset), knownEndOffset, bucketEndOffset, queueGroups },
  };
  return [backup === undefined ? { type: 'restartPartition', ...body } : { type: 'restorePartition', ...body, backup }];
}

/**
 * Throws if a live broker has a replica of the partition that is not in `unusable`, the list of replicas that were examined and found
 * beyond recovery. This also catches a broker that has returned since that examination.
 */
function checkNoneUsable(image: MetadataImage, what: string, partition: PartitionImage, unusable: readonly ReplicaId[]): void {
  for (const { replicaId, brokerId, directoryId } of namedReplicas(partition)) {
    const broker = image.brokers.get(brokerId);
    if (broker === undefined || broker.fenced || broker.directoryId !== directoryId || unusable.includes(replicaId)) continue;
    throw new FlotillaError(
      'INELIGIBLE_REPLICA',
      `${what} cannot get a new log, because the replica on broker ${brokerId} may still be usable. Recover from it, without --empty or --from-backup. If it never opens, stop that broker first.`,
    );
  }
}

function startOffsetFor(topic: TopicImage, knownEndOffset: number): number {
  // Two kinds of log restart at 0. A mirror copies its source again with the same offsets, and the transaction log has no offsets.
  if (isMirroring(topic) || topic.name === TRANSACTIONS_TOPIC) return 0;
  const step = topic.name === SCHEMAS_TOPIC ? SCHEMAS_RESTART_STEP : RESTART_STEP;
  return Math.ceil((knownEndOffset + step / 10) / step) * step;
}
