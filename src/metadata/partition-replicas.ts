/** The effects of records on a partition's replicas. Each function returns the next partition image, or the same one if nothing changes. */
import { assert, must } from '../base/assert.ts';
import type { ReplicaId } from '../base/ids.ts';
import {
  MAX_RECOVERIES,
  namedReplicas,
  type PartitionImage,
  type PartitionRecovery,
  type ReplicaAssignment,
  type ReplicaTarget,
} from './image.ts';
import { withLagging } from './lagging.ts';
import type { RecordOfType } from './records.ts';
import type { RestartPartitionRecord, RestorePartitionRecord } from './restarts.ts';

const NO_CONFIGURATION = { term: 0, index: 0 };
const NONE_FAILED: readonly ReplicaId[] = [];
const NONE_RECOVERED: readonly PartitionRecovery[] = [];

export function newPartition(partition: number, replicas: readonly ReplicaAssignment[]): PartitionImage {
  return {
    partition,
    groupGeneration: 0,
    recoveries: NONE_RECOVERED,
    owedReplicas: 0,
    replicas,
    configuration: NO_CONFIGURATION,
    targetEpoch: 0,
    target: undefined,
    failed: NONE_FAILED,
    leader: undefined,
    leaderEpoch: 0,
  };
}

export function withTarget(
  partition: PartitionImage,
  { epoch, replicas, leaving }: RecordOfType<'setTarget'>,
  nextReplicaId: number,
): PartitionImage {
  assert(epoch === partition.targetEpoch + 1, 'target epochs are consecutive', { epoch, before: partition.targetEpoch });
  const named = new Set(namedReplicas(partition).map(({ replicaId }) => replicaId));
  for (const { replicaId } of replicas) {
    assert(named.has(replicaId) || replicaId >= nextReplicaId, 'a replica id is allocated once', { replicaId, nextReplicaId });
  }
  // `owedReplicas` counts the replicas still to be added back after a recovery. A target with more replicas reduces that count. A target
  // with fewer replicas lowers the replication factor on purpose, which sets the count to 0.
  const added = replicas.length - wantedCount(partition);
  const owedReplicas = added < 0 ? 0 : Math.max(0, partition.owedReplicas - added);
  return withoutStaleFailures({ ...partition, targetEpoch: epoch, target: { replicas, leaving }, owedReplicas });
}

/** Returns the size of the partition's reassignment target, or else its current number of replicas. `owedReplicas` is not included. */
function wantedCount({ target, replicas }: PartitionImage): number {
  return (target?.replicas ?? replicas).length;
}

/** Recovers a partition that has lost its majority: replaces its Raft group with a new group whose only member is the surviving replica. */
export function withRecovery(
  partition: PartitionImage,
  { replicaId, endOffset, lastTerm, leaderEpoch, atMs }: RecordOfType<'recoverPartition'>,
): PartitionImage {
  const survivor = must(
    namedReplicas(partition).find((replica) => replica.replicaId === replicaId),
    'a survivor is one of the replicas',
    replicaId,
  );
  return nextGeneration(partition, survivor, { endOffset, lastTerm, leaderEpoch, atMs });
}

/** Replaces the partition's group with a new group whose only replica is a new one, either empty or filled from a backup. */
export function withRestart(partition: PartitionImage, record: RestartPartitionRecord | RestorePartitionRecord): PartitionImage {
  const { replicaId, brokerId, directoryId, leaderEpoch, atMs, restart } = record;
  const replica = { replicaId, brokerId, directoryId };
  if (record.type === 'restartPartition')
    return nextGeneration(partition, replica, { endOffset: 0, lastTerm: 0, leaderEpoch, atMs, restart });
  const { backup } = record;
  const { endOffset, lastTerm } = backup;
  return nextGeneration(partition, replica, { endOffset, lastTerm, leaderEpoch, atMs, restart: { ...restart, backup } });
}

function nextGeneration(
  partition: PartitionImage,
  replica: ReplicaAssignment,
  details: Omit<PartitionRecovery, 'groupGeneration' | 'replicaId' | 'brokerId'>,
): PartitionImage {
  const { leaderEpoch } = details;
  assert(leaderEpoch > partition.leaderEpoch, 'leader epochs only grow', { leaderEpoch, before: partition.leaderEpoch });
  const groupGeneration = partition.groupGeneration + 1;
  const recovery = { groupGeneration, replicaId: replica.replicaId, brokerId: replica.brokerId, ...details };
  return {
    ...newPartition(partition.partition, [replica]),
    groupGeneration,
    recoveries: [...partition.recoveries, recovery].slice(-MAX_RECOVERIES),
    owedReplicas: partition.owedReplicas + wantedCount(partition) - 1,
    targetEpoch: partition.targetEpoch,
    leaderEpoch,
  };
}

/**
 * Returns the replicas that a new reassignment to `wanted` drops: those that an earlier reassignment listed, and that are neither current
 * voters nor in `wanted`.
 */
export function leavingOf(partition: PartitionImage, wanted: readonly ReplicaAssignment[]): readonly ReplicaAssignment[] {
  const stays = new Set([...wanted, ...partition.replicas].map(({ replicaId }) => replicaId));
  return namedReplicas(partition).filter(({ replicaId }) => !stays.has(replicaId));
}

export function withoutTarget(partition: PartitionImage): PartitionImage {
  return partition.target === undefined ? partition : withoutStaleFailures({ ...partition, target: undefined });
}

/** Applies a leader's report of a committed Raft configuration. A report that is older than the known configuration changes nothing. */
export function withCommittedReplicas(
  partition: PartitionImage,
  { term, index, replicas }: RecordOfType<'replicasCommitted'>,
): PartitionImage {
  const { configuration } = partition;
  if (index <= configuration.index || term < configuration.term) return partition;
  return withLagging(withoutStaleFailures({ ...partition, replicas, configuration: { term, index } }), partition.lagging ?? []);
}

export function withFailedReplica(partition: PartitionImage, replicaId: ReplicaId): PartitionImage {
  if (partition.failed.includes(replicaId) || !isNamed(partition, replicaId)) return partition;
  return { ...partition, failed: [...partition.failed, replicaId] };
}

/**
 * Whether two images of a partition are equal, ignoring the leader and the lagging replicas. Comparing epochs and indexes is not enough: if
 * two copies of the metadata have diverged, they can use the same numbers for different contents.
 */
export function sameReplicas(a: PartitionImage, b: PartitionImage): boolean {
  if (a === b) return true;
  return (
    a.groupGeneration === b.groupGeneration &&
    a.owedReplicas === b.owedReplicas &&
    a.pinned === b.pinned &&
    a.targetEpoch === b.targetEpoch &&
    a.configuration.index === b.configuration.index &&
    a.configuration.term === b.configuration.term &&
    sameList(a.replicas, b.replicas, sameReplica) &&
    sameTarget(a.target, b.target) &&
    sameList(a.failed, b.failed, Object.is) &&
    sameList(a.recoveries, b.recoveries, sameRecovery)
  );
}

function sameTarget(a: ReplicaTarget | undefined, b: ReplicaTarget | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.reason === b.reason && sameList(a.replicas, b.replicas, sameReplica) && sameList(a.leaving, b.leaving, sameReplica);
}

function sameReplica(a: ReplicaAssignment, b: ReplicaAssignment): boolean {
  return a.replicaId === b.replicaId && a.brokerId === b.brokerId && a.directoryId === b.directoryId;
}

function sameRecovery(a: PartitionRecovery, b: PartitionRecovery): boolean {
  const sameLog = a.replicaId === b.replicaId && a.brokerId === b.brokerId && a.endOffset === b.endOffset && a.lastTerm === b.lastTerm;
  const sameStart = a.restart?.startOffset === b.restart?.startOffset;
  return sameLog && sameStart && a.groupGeneration === b.groupGeneration && a.leaderEpoch === b.leaderEpoch && a.atMs === b.atMs;
}

function sameList<T>(a: readonly T[], b: readonly T[], same: (a: T, b: T) => boolean): boolean {
  return a === b || (a.length === b.length && a.every((item, at) => same(item, b[at] as T)));
}

/** Removes from `failed` the replicas that are no longer voters or part of a reassignment. */
function withoutStaleFailures(partition: PartitionImage): PartitionImage {
  if (partition.failed.length === 0) return partition;
  return { ...partition, failed: partition.failed.filter((replicaId) => isNamed(partition, replicaId)) };
}

function isNamed(partition: PartitionImage, replicaId: ReplicaId): boolean {
  return namedReplicas(partition).some((replica) => replica.replicaId === replicaId);
}
