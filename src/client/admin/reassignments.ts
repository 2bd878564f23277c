/** Starts, cancels and lists moves of replicas to other brokers. */
import { create } from '@bufbuild/protobuf';
import { hex } from '../../base/bytes.ts';
import { Admin, ListReassignmentsRequestSchema, ReassignPartitionsRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type CallOptions, callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Changes } from './changes.ts';
import { finalAnswer, unless } from './final-answer.ts';
import { type ChangeOptions, idToWire } from './operations.ts';

/** The target brokers for a partition's replicas. */
export interface PartitionReassignment {
  readonly topic: string;
  /** Applies the move only to the topic with this id, not to one recreated under the same name. Default: the topic that has the name. */
  readonly topicId?: string | undefined;
  readonly partition: number;
  /** One broker id for each replica, the preferred leader first. */
  readonly brokers: readonly number[];
}

/** A partition whose replicas are being moved. */
export interface OngoingReassignment {
  readonly topic: string;
  /** 32 hex digits */
  readonly topicId: string;
  readonly partition: number;
  /** Broker ids of the voters as last reported by the partition's leader, the preferred leader first. */
  readonly replicas: readonly number[];
  /** The ids of the target brokers. If they equal `replicas`, a lost replica is being replaced, or a move is being canceled. */
  readonly target: readonly number[];
}

type Place = Omit<PartitionReassignment, 'brokers'>;

/** See Admin.reassignPartitions. */
export async function reassignPartitions(
  changes: Changes,
  partitions: readonly PartitionReassignment[],
  options: ChangeOptions,
): Promise<void> {
  const moves = partitions.map(({ brokers, ...place }) => ({ ...placeToWire(place), brokers: [...brokers], cancel: false }));
  await change(changes, moves, options);
}

/** See Admin.cancelReassignments. */
export async function cancelReassignments(changes: Changes, partitions: readonly Place[], options: ChangeOptions): Promise<void> {
  const moves = partitions.map((place) => ({ ...placeToWire(place), brokers: [], cancel: true }));
  const isOver = await change(changes, moves, options);
  // An earlier attempt already canceled some of the moves. The others may still be running, so cancel them one at a time.
  if (isOver && moves.length > 1) for (const each of moves) await change(changes, [each], options, true);
}

/** See Admin.listReassignments. */
export async function listReassignments(cluster: Cluster, topics: readonly string[], options: CallOptions): Promise<OngoingReassignment[]> {
  const answer = await callAny(
    cluster,
    Admin.method.listReassignments,
    () => create(ListReassignmentsRequestSchema, { topics: [...topics] }),
    ({ error }) => finalAnswer(error),
    options,
  );
  return answer.partitions.map(({ topic, topicId, partition, replicas, target }) => ({
    topic,
    topicId: hex(topicId),
    partition,
    replicas,
    target,
  }));
}

/** Returns true if one of the partitions has no move in progress, which an earlier attempt may have canceled. */
async function change(
  changes: Changes,
  partitions: readonly { topic: string; topicId: Uint8Array; partition: number; brokers: number[]; cancel: boolean }[],
  { validateOnly = false, ...options }: ChangeOptions,
  repeats = false,
): Promise<boolean> {
  const { error } = await changes.call(
    'the replicas',
    Admin.method.reassignPartitions,
    (timeoutMs) => create(ReassignPartitionsRequestSchema, { partitions: [...partitions], validateOnly, timeoutMs }),
    (answer, mayBeDone) => finalAnswer(repeats || mayBeDone ? unless('NO_REASSIGNMENT_IN_PROGRESS', answer.error) : answer.error),
    options,
  );
  return error !== undefined;
}

function placeToWire({ topic, topicId, partition }: Place) {
  return { topic, topicId: idToWire(topicId), partition };
}
