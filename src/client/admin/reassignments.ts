/** Starts, cancels and lists moves of replicas to other brokers. */

import { create } from '@bufbuild/protobuf';
import type { MoveReason } from '../../contracts/move-reasons.ts';
import { Admin, ListReassignmentsRequestSchema, ReassignPartitionsRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type CallOptions, callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ChangeQueue } from './changes.ts';
import { ignoreCode, throwIfFinal } from './final-error.ts';
import { type ChangeOptions, idToWire } from './operations.ts';

/** The target brokers for a partition's replicas. */
export interface PartitionReassignment {
  readonly topic: string;
  /** Applies the move only to the topic with this id, not to one recreated under the same name. Default: the topic that has the name. */
  readonly topicId?: string | undefined;
  readonly partition: number;
  /** One broker id for each replica, the preferred leader first. */
  readonly brokers: readonly number[];
  /**
   * Pins the partition to these brokers. The balancer then moves it only if it loses a replica, or a disk fills up. False hands the
   * partition back to the balancer. Default: true.
   */
  readonly pin?: boolean | undefined;
}

/** A partition whose replicas are being moved. */
export interface OngoingReassignment {
  readonly topic: string;
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
  readonly partition: number;
  /** Broker ids of the voters as last reported by the partition's leader, the preferred leader first. */
  readonly replicas: readonly number[];
  /** The ids of the target brokers. If they equal `replicas`, a lost replica is being replaced, or a move is being canceled. */
  readonly target: readonly number[];
  /** Why the balancer moves the partition. Not set if the move was requested, or only changes the preferred leader. */
  readonly reason?: MoveReason;
}

type PartitionRef = Omit<PartitionReassignment, 'brokers' | 'pin'>;

/** See Admin.reassignPartitions. */
export async function reassignPartitions(
  changes: ChangeQueue,
  partitions: readonly PartitionReassignment[],
  options: ChangeOptions,
): Promise<void> {
  const moves = partitions.map(({ brokers, pin = true, ...place }) => ({
    ...partitionToWire(place),
    brokers: [...brokers],
    cancel: false,
    unpinned: !pin,
  }));
  await alterReassignments(changes, moves, options);
}

/** See Admin.cancelReassignments. */
export async function cancelReassignments(
  changes: ChangeQueue,
  partitions: readonly PartitionRef[],
  options: ChangeOptions,
): Promise<void> {
  const moves = partitions.map((place) => ({ ...partitionToWire(place), brokers: [], cancel: true }));
  const isOver = await alterReassignments(changes, moves, options);
  // An earlier attempt already canceled some of the moves. The others may still be running, so cancel them one at a time.
  if (isOver && moves.length > 1) for (const each of moves) await alterReassignments(changes, [each], options, true);
}

/** See Admin.listReassignments. */
export async function listReassignments(cluster: Cluster, topics: readonly string[], options: CallOptions): Promise<OngoingReassignment[]> {
  const response = await callAny(
    cluster,
    Admin.method.listReassignments,
    () => create(ListReassignmentsRequestSchema, { topics: [...topics] }),
    ({ error }) => throwIfFinal(error),
    options,
  );
  return response.partitions.map(({ topic, topicId, partition, replicas, target, reason }) => ({
    topic,
    topicId: topicId.toHex(),
    partition,
    replicas,
    target,
    ...(reason !== '' && { reason: reason as MoveReason }),
  }));
}

/**
 * Starts or cancels replica moves. Returns true if a retried cancellation found a partition that is not moving. That is not treated as an
 * error, because an earlier attempt whose response was lost may have cancelled the move.
 */
async function alterReassignments(
  changes: ChangeQueue,
  partitions: readonly { topic: string; topicId: Uint8Array; partition: number; brokers: number[]; cancel: boolean }[],
  { validateOnly = false, ...options }: ChangeOptions,
  repeats = false,
): Promise<boolean> {
  const { error } = await changes.call(
    'the replicas',
    Admin.method.reassignPartitions,
    (timeoutMs) => create(ReassignPartitionsRequestSchema, { partitions: [...partitions], validateOnly, timeoutMs }),
    (response, maybeApplied) =>
      throwIfFinal(repeats || maybeApplied ? ignoreCode('NO_REASSIGNMENT_IN_PROGRESS', response.error) : response.error),
    options,
  );
  return error !== undefined;
}

function partitionToWire({ topic, topicId, partition }: PartitionRef) {
  return { topic, topicId: idToWire(topicId), partition };
}
