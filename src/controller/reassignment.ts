/**
 * Decides which replicas partitions should have. These are functions of the newest image, which the runtime runs on the leading controller.
 * A decision is called a *target*. The partition's leader changes its group's members until they match the target, and reports the
 * committed configuration.
 *
 * A replica may be deleted once the image no longer names it, so any replica that a leader may still add must stay named. Two rules ensure
 * this:
 * - A leader acts only while its image shows it as the leader for its own term.
 * - A report counts only if it comes from the leader of the image's term and concerns the newest target.
 *
 * Every later leader therefore acts on an image that contains that target, and none can bring back a replica that the target dropped.
 */

import { FlotillaError } from '../base/errors.ts';
import { many } from '../base/format-value.ts';
import type { BrokerId, ReplicaId } from '../base/ids.ts';
import { isBackgroundMove } from '../contracts/move-reasons.ts';
import { type MetadataImage, namedReplicas, type PartitionImage, type ReplicaAssignment, type TopicImage } from '../metadata/image.ts';
import { leavingOf } from '../metadata/partition-replicas.ts';
import type { MetadataRecord, RecordOfType } from '../metadata/records.ts';
import { findTopic } from './topics.ts';
import type { CommittedConfiguration, Reassignment, ReplicaReport } from './types.ts';

/** The maximum number of partitions per call. */
export const MAX_REASSIGNMENTS = 1000;
/** The maximum number of brokers for one partition. */
const MAX_REPLICAS = 255;

/** Hands out consecutive ids for the new replicas in one entry of the metadata log. */
export class ReplicaIds {
  #next: number;

  constructor(image: MetadataImage) {
    this.#next = image.nextReplicaId;
  }

  take(): ReplicaId {
    return this.#next++ as ReplicaId;
  }
}

/**
 * Returns the records that start or cancel the requested reassignments, and that pin the partitions so that the balancer does not undo
 * them. A partition that is already on the requested brokers, or moving there, is only pinned. A cancellation pins the partition too,
 * because the balancer would otherwise start its move again.
 * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICA_ASSIGNMENT, REASSIGNMENT_IN_PROGRESS, NO_REASSIGNMENT_IN_PROGRESS
 * or INVALID_REQUEST.
 */
export function reassignRecords(image: MetadataImage, changes: readonly Reassignment[]): MetadataRecord[] {
  if (changes.length > MAX_REASSIGNMENTS) {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `The request has ${changes.length} partitions, but at most ${MAX_REASSIGNMENTS} are allowed. Split it.`,
    );
  }
  const ids = new ReplicaIds(image);
  const seen = new Set<string>();
  return changes.flatMap(({ topic: name, topicId, partition: number, brokers, pin = true }): MetadataRecord[] => {
    const topic = findTopic(image, { name, topicId });
    const partition = topic.partitions[number];
    const what = `${name}-${number}`;
    if (partition === undefined) {
      throw new FlotillaError(
        'UNKNOWN_TOPIC_OR_PARTITION',
        `${what} does not exist. The topic has ${many(topic.partitions.length, 'partition')}.`,
      );
    }
    if (seen.has(what)) throw new FlotillaError('INVALID_REQUEST', `${what} is named twice.`);
    seen.add(what);
    const targets = brokers === undefined ? cancellationRecords(topic, partition) : moveRecords(image, topic, partition, brokers, ids);
    if ((partition.pinned === true) === pin) return targets;
    return [...targets, { type: 'pinPartitions', topicId: topic.topicId, pinned: pin, partitions: [number] }];
  });
}

/** Returns records for the parts of a broker's report that are new. */
export function reportRecords(image: MetadataImage, { brokerId, committed, failed }: ReplicaReport): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const report of committed) records.push(...committedRecords(image, brokerId, report));
  for (const { topicId, partition, generation, replicaId } of failed) {
    const known = image.topics.get(topicId)?.partitions[partition];
    // Ignore a failure report from before the partition's last recovery (an earlier generation), because the reported replica may be the
    // very one that the partition was recovered from.
    if (known === undefined || known.groupGeneration !== generation || known.failed.includes(replicaId)) continue;
    const own = namedReplicas(known).find((replica) => replica.replicaId === replicaId)?.brokerId === brokerId;
    if (own) records.push({ type: 'replicaFailed', topicId, partition, replicaId });
  }
  return records;
}

/** Returns the record that gives a partition a new target: the replicas that its leader should change the Raft group to. */
export function targetRecord(
  topic: TopicImage,
  partition: PartitionImage,
  replicas: readonly ReplicaAssignment[],
): RecordOfType<'setTarget'> {
  return {
    type: 'setTarget',
    topicId: topic.topicId,
    partition: partition.partition,
    epoch: partition.targetEpoch + 1,
    replicas,
    leaving: leavingOf(partition, replicas),
  };
}

function committedRecords(image: MetadataImage, brokerId: BrokerId, report: CommittedConfiguration): MetadataRecord[] {
  const { topicId, partition, leaderEpoch, index, targetEpoch, voters } = report;
  const known = image.topics.get(topicId)?.partitions[partition];
  if (known?.target === undefined || known.targetEpoch !== targetEpoch) return [];
  if (known.leader !== brokerId || known.leaderEpoch !== leaderEpoch || index < known.configuration.index) return [];
  const records: MetadataRecord[] = [];
  if (index > known.configuration.index) {
    records.push({ type: 'replicasCommitted', topicId, partition, term: leaderEpoch, index, replicas: voters });
  }
  if (sameOrder(voters, known.target.replicas)) records.push({ type: 'clearTarget', topicId, partition });
  return records;
}

/**
 * Cancels a reassignment by setting its target (the wanted replicas) back to the current voters. The target is not simply cleared, because
 * the leader may already have changed the voters and not reported that yet.
 */
function cancellationRecords(topic: TopicImage, partition: PartitionImage): MetadataRecord[] {
  if (partition.target === undefined) {
    throw new FlotillaError('NO_REASSIGNMENT_IN_PROGRESS', `No reassignment of ${topic.name}-${partition.partition} is in progress.`);
  }
  return sameOrder(partition.target.replicas, partition.replicas) ? [] : [targetRecord(topic, partition, partition.replicas)];
}

function moveRecords(
  image: MetadataImage,
  topic: TopicImage,
  partition: PartitionImage,
  brokers: readonly BrokerId[],
  ids: ReplicaIds,
): MetadataRecord[] {
  const what = `${topic.name}-${partition.partition}`;
  checkBrokers(what, brokers);
  const assigned = wantedReplicas(partition);
  if (sameBrokers(assigned, brokers) && !assigned.some((replica) => isLost(image, partition, replica))) {
    // The operator asks for the replicas that the partition already has or is moving to. If that is a throttled move of the balancer, set
    // the same target again, which turns it into an operator's move and ends the throttling.
    return isBackgroundMove(partition.target?.reason) ? [targetRecord(topic, partition, assigned)] : [];
  }
  checkFree(topic, partition);
  return [
    targetRecord(
      topic,
      partition,
      brokers.map((brokerId) => replicaOn(image, partition, brokerId, ids, what)),
    ),
  ];
}

/**
 * Throws REASSIGNMENT_IN_PROGRESS if the partition is moving to other brokers at an operator's request. Replacing a replica in place, or
 * cancelling a move, does not count. Neither does a move of the balancer, because an operator's request overrules it.
 */
export function checkFree({ name }: TopicImage, { partition, replicas, target }: PartitionImage): void {
  if (target === undefined || target.reason !== undefined) return;
  const present = new Set(replicas.map(({ brokerId }) => brokerId));
  if (target.replicas.length === replicas.length && target.replicas.every(({ brokerId }) => present.has(brokerId))) return;
  throw new FlotillaError(
    'REASSIGNMENT_IN_PROGRESS',
    `${name}-${partition} is moving to brokers ${target.replicas.map(({ brokerId }) => brokerId).join(', ')}. Cancel that reassignment or wait for it to finish.`,
  );
}

function checkBrokers(what: string, brokers: readonly BrokerId[]): void {
  const refuse = (reason: string): never => {
    throw new FlotillaError('INVALID_REPLICA_ASSIGNMENT', `${what} ${reason}.`);
  };
  if (brokers.length === 0) refuse('needs at least one broker');
  if (brokers.length > MAX_REPLICAS) refuse(`can be on at most ${MAX_REPLICAS} brokers, not ${brokers.length}`);
  const twice = brokers.find((brokerId, at) => brokers.indexOf(brokerId) !== at);
  if (twice !== undefined) refuse(`cannot be on broker ${twice} twice`);
}

/** Returns the broker's existing intact replica, or a new one. */
function replicaOn(image: MetadataImage, partition: PartitionImage, brokerId: BrokerId, ids: ReplicaIds, what: string): ReplicaAssignment {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) {
    const known = [...image.brokers.keys()].sort((a, b) => a - b).join(', ');
    throw new FlotillaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `${what} cannot be on broker ${brokerId}, which is not registered. The brokers are ${known}.`,
    );
  }
  const held = heldOn(image, partition, brokerId);
  if (broker.state !== 'active' && !wantedReplicas(partition).some((replica) => replica.brokerId === brokerId)) {
    throw new FlotillaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `${what} cannot move to broker ${brokerId}, which is ${broker.state}. Choose another broker, or run flotilla broker undrain ${brokerId}.`,
    );
  }
  if (held !== undefined) return held;
  if (!broker.roles.broker) {
    throw new FlotillaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `${what} cannot move to ${brokerId}, which is only a controller. Choose a broker.`,
    );
  }
  if (broker.fenced) {
    throw new FlotillaError('INVALID_REPLICA_ASSIGNMENT', `${what} cannot move to broker ${brokerId}, which is down. Start it first.`);
  }
  return { replicaId: ids.take(), brokerId, directoryId: broker.directoryId };
}

/** Returns the replicas that the partition should end up with. */
export function wantedReplicas({ target, replicas }: PartitionImage): readonly ReplicaAssignment[] {
  return target?.replicas ?? replicas;
}

/** Returns the replicas of the partition's target that are not voters yet. */
export function addedReplicas({ target, replicas }: PartitionImage): readonly ReplicaAssignment[] {
  return target?.replicas.filter(({ replicaId }) => !replicas.some((voter) => voter.replicaId === replicaId)) ?? [];
}

/** Whether the replica is lost: its broker now has another directory, or has reported that it cannot restore the replica. */
export function isLost(image: MetadataImage, { failed }: PartitionImage, { replicaId, brokerId, directoryId }: ReplicaAssignment): boolean {
  return image.brokers.get(brokerId)?.directoryId !== directoryId || (failed.length > 0 && failed.includes(replicaId));
}

/** Returns the broker's newest replica of the partition that is not lost, or undefined if it has none. */
export function heldOn(image: MetadataImage, partition: PartitionImage, brokerId: BrokerId): ReplicaAssignment | undefined {
  let held: ReplicaAssignment | undefined;
  for (const replica of namedReplicas(partition)) {
    if (replica.brokerId !== brokerId || isLost(image, partition, replica)) continue;
    if (held === undefined || held.replicaId < replica.replicaId) held = replica;
  }
  return held;
}

function sameOrder(a: readonly ReplicaAssignment[], b: readonly ReplicaAssignment[]): boolean {
  return a.length === b.length && a.every(({ replicaId }, at) => b[at]?.replicaId === replicaId);
}

function sameBrokers(replicas: readonly ReplicaAssignment[], brokers: readonly BrokerId[]): boolean {
  return replicas.length === brokers.length && replicas.every(({ brokerId }, at) => brokers[at] === brokerId);
}
