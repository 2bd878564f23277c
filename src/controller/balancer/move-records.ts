/** Turns the balancer's decisions into metadata records. The functions run on the active controller, against the newest metadata image. */
import { must } from '../../base/assert.ts';
import type { BrokerId } from '../../base/ids.ts';
import { type MetadataImage, namedReplicas, type ReplicaAssignment } from '../../metadata/image.ts';
import { sameReplicas } from '../../metadata/partition-replicas.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import type { PlannedMove } from '../planner/types.ts';
import { heldOn, ReplicaIds, targetRecord, wantedReplicas } from '../reassignment.ts';
import { hasHealthyMajority } from '../replica-health.ts';
import type { EscalatedMove, PartitionOfTopic } from './survey.ts';

/** The changes that one planning pass of the balancer has decided on, and the metadata image that it planned from. */
export interface Decisions {
  readonly image: MetadataImage;
  readonly moves: readonly PlannedMove[];
  /** The partitions whose moves are cancelled. */
  readonly cancelled: readonly PartitionOfTopic[];
  /** The moves in progress that have become urgent, each with its new reason. */
  readonly escalated: readonly EscalatedMove[];
}

/** Returns the records for those decisions that are still valid in `newest`. The next review decides again about the others. */
export function decisionRecords(newest: MetadataImage, { image, moves, cancelled, escalated }: Decisions): MetadataRecord[] {
  if (newest.brokers !== image.brokers) return [];
  const records: MetadataRecord[] = [];
  // Write the new reasons of moves that have become urgent first. If the same partition also gets a new target below, that later record
  // must win.
  for (const move of escalated) {
    const { topic, partition, reason } = move;
    if (findIfUnchanged(newest, move) !== undefined)
      records.push({ type: 'moveReason', topicId: topic.topicId, partition: partition.partition, reason });
  }
  const ids = new ReplicaIds(newest);
  // The partitions whose moves are cancelled here. They get no new move, which would set a second target in the same entry.
  const decided = new Set<PartitionOfTopic['partition']>();
  for (const planned of cancelled) {
    const current = findIfUnchanged(newest, planned);
    if (current === undefined) continue;
    decided.add(current.partition);
    records.push(targetRecord(current.topic, current.partition, current.partition.replicas));
  }
  for (const move of moves) {
    const topicId = must(image.topicIds.get(move.topic), 'the topic of a planned move', move.topic);
    const topic = must(image.topics.get(topicId), 'the topic of a planned move', move.topic);
    const current = findIfUnchanged(newest, {
      topic,
      partition: must(topic.partitions[move.partition], 'the partition of a planned move'),
    });
    if (current === undefined || decided.has(current.partition) || !hasHealthyMajority(newest, current.partition)) continue;
    records.push(...moveRecords(newest, current, move, ids));
  }
  return records;
}

/** Returns the partition in `newest`, or undefined if it was deleted, or its replicas, target or pin have changed. */
function findIfUnchanged(newest: MetadataImage, planned: PartitionOfTopic): PartitionOfTopic | undefined {
  const topic = newest.topics.get(planned.topic.topicId);
  const partition = topic?.partitions[planned.partition.partition];
  return topic !== undefined && partition !== undefined && sameReplicas(partition, planned.partition) ? { topic, partition } : undefined;
}

function moveRecords(image: MetadataImage, { topic, partition }: PartitionOfTopic, move: PlannedMove, ids: ReplicaIds): MetadataRecord[] {
  const wanted = wantedReplicas(partition);
  const replicaOn = (brokerId: BrokerId): ReplicaAssignment => {
    const present = wanted.find((replica) => replica.brokerId === brokerId);
    if (present !== undefined && !move.rebuilt?.includes(brokerId)) return present;
    const { directoryId } = must(image.brokers.get(brokerId), 'the broker of a planned move', brokerId);
    // Reuse a replica that the broker still has, or else create one. A broker still has one if an earlier reassignment was about to drop
    // it, or if the broker's former data directory has returned.
    return heldOn(image, partition, brokerId) ?? { replicaId: ids.take(), brokerId, directoryId };
  };
  const { topicId } = topic;
  const records: MetadataRecord[] = [targetRecord(topic, partition, move.target.map(replicaOn))];
  if (move.reason === undefined) return records;
  records.push({ type: 'moveReason', topicId, partition: partition.partition, reason: move.reason });
  // Unpin a partition that moves to another broker, because the placement that the operator pinned no longer exists. If the pin stayed, the
  // balancer could never correct a replacement that left the replicas in fewer racks or machines.
  const changesBrokers = move.target.some((brokerId) => !move.replicas.includes(brokerId));
  if (partition.pinned && changesBrokers)
    records.push({ type: 'pinPartitions', topicId, pinned: false, partitions: [partition.partition] });
  return records;
}

/** Removes decommissioning brokers that nothing refers to any more, together with their settings. */
export function removalRecords(image: MetadataImage): MetadataRecord[] {
  const empty = new Set<BrokerId>();
  for (const { brokerId, state } of image.brokers.values()) if (state === 'decommissioning') empty.add(brokerId);
  for (const { partitions } of image.topics.values()) {
    for (const partition of partitions) {
      if (empty.size === 0) return [];
      for (const { brokerId } of namedReplicas(partition)) empty.delete(brokerId);
      // A removed broker must not be a leader, or clients would be sent to an unknown broker.
      if (partition.leader !== undefined) empty.delete(partition.leader);
    }
  }
  const records: MetadataRecord[] = [];
  for (const brokerId of empty) {
    for (const key of image.brokerConfigs.get(brokerId)?.keys() ?? [])
      records.push({ type: 'brokerConfig', brokerId, key, value: undefined });
    records.push({ type: 'removeBroker', brokerId });
  }
  return records;
}
