/** Turns the metadata and the brokers' reports into the planner's input, and counts the moves in progress. */

import { Effort, type Sliced } from '../../base/effort.ts';
import type { BrokerId } from '../../base/ids.ts';
import { isInternal } from '../../base/internal-topics.ts';
import { leaderRacksOf } from '../../base/leader-racks.ts';
import type { BalancerMode, BrokerCapacity } from '../../contracts/balancer-status.ts';
import { isBackgroundMove, type MoveReason } from '../../contracts/move-reasons.ts';
import {
  acceptsReplicas,
  type BrokerRegistration,
  isRetiring,
  type MetadataImage,
  type PartitionImage,
  type ReplicaAssignment,
  type TopicImage,
} from '../../metadata/image.ts';
import type { Obstacles } from '../planner/obstacles.ts';
import { REPAIR_FILL_LIMIT, roomOn } from '../planner/rules.ts';
import type { PlannerBroker, PlannerPartition, Repair } from '../planner/types.ts';
import { addedReplicas, isLost, wantedReplicas } from '../reassignment.ts';
import { hasHealthyMajority, isHealthy } from '../replica-health.ts';
import { measureBrokers } from './capacity.ts';
import type { UsageReports } from './usage-reports.ts';

/**
 * The balancer cancels one of its moves if the destination disk would now end up fuller than this share, which happens if the disk has
 * filled up since the move was planned. The limit is above {@link REPAIR_FILL_LIMIT}, so that a cancelled move is not planned again at
 * once.
 */
export const CANCEL_FILL_LIMIT = (1 + REPAIR_FILL_LIMIT) / 2;
/** A move with less than this left to copy is allowed to finish. */
const MIN_CANCELLED_BYTES = 2 ** 20;

/** The cost of describing one replica to the planner, in the units of base/effort.ts. */
const REPLICA_EFFORT = 12;
/**
 * Added to the rank of a user topic's repair, so that internal topics are repaired first (lower ranks go first). The rest of the rank is
 * the number of intact replicas, which is always smaller than this.
 */
const USER_TOPIC_RANK = 1_000;

/** What is needed to collect the cluster's state as input for the balancer's planner. */
export interface SurveyOptions {
  readonly image: MetadataImage;
  readonly reports: UsageReports;
  readonly mode: BalancerMode;
  /** The brokers that have been down for longer than broker.replace.after.ms. See {@link goneBrokers}. */
  readonly gone: ReadonlySet<BrokerId>;
  /** Collects the repairs that the survey already knows to be impossible, such as those of a partition without a majority. */
  readonly obstacles: Obstacles;
}

export interface PartitionOfTopic {
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
}

/** A move in progress that has become urgent, for example because a replica was lost meanwhile, with its new reason. */
export interface EscalatedMove extends PartitionOfTopic {
  readonly reason: MoveReason;
}

/**
 * The state of the cluster as one planning pass of the balancer sees it: the planner's input, and the moves in progress that must be
 * changed.
 */
export interface Survey {
  readonly brokers: readonly PlannerBroker[];
  readonly partitions: readonly PlannerPartition[];
  readonly capacities: ReadonlyMap<BrokerId, BrokerCapacity>;
  /** The balancer's own moves that no longer fit on their destinations. */
  readonly overflowing: readonly PartitionOfTopic[];
  readonly escalated: readonly EscalatedMove[];
  readonly counts: SurveyCounts;
}

/** The number of partitions in each state of moving. */
export interface SurveyCounts {
  /** Partitions that are getting a new replica, including those that wait for a broker or a majority. */
  moving: number;
  /** Partitions that are copying data now. Only they use bandwidth, so only they count towards the limits on moves. */
  copying: number;
  /** The copying partitions that move a replica off a broker that is gone or leaving. */
  repairing: number;
  /** The copying partitions whose move the balancer did not start. */
  requested: number;
  /** Partitions that need a repair, but whose size no broker has reported yet. */
  unmeasured: number;
  /** Partitions that cannot move yet, because a replica on a live broker is not in sync. */
  catchingUp: number;
  /** Partitions that an operator has placed by hand, and that the balancer therefore leaves alone. */
  pinned: number;
}

/**
 * Returns the brokers that have been down for so long that their replicas are replaced. A drained broker is never included, because it is
 * expected to return.
 */
export function goneBrokers(image: MetadataImage, isOverdue: (brokerId: BrokerId) => boolean): Set<BrokerId> {
  const gone = new Set<BrokerId>();
  for (const { brokerId, state, fenced } of image.brokers.values())
    if (state === 'active' && fenced && isOverdue(brokerId)) gone.add(brokerId);
  return gone;
}

export function* surveyCluster(options: SurveyOptions): Sliced<Survey> {
  const { image, reports } = options;
  const capacities = yield* measureBrokers(image, reports);
  const effort = new Effort();
  const counts: SurveyCounts = { moving: 0, copying: 0, repairing: 0, requested: 0, unmeasured: 0, catchingUp: 0, pinned: 0 };
  const partitions: PlannerPartition[] = [];
  const overflowing: PartitionOfTopic[] = [];
  const escalated: EscalatedMove[] = [];
  const cancelledBytes = new Map<string, number>();
  for (const topic of image.topics.values()) {
    const leaderRacks = leaderRacksOf(topic);
    for (const partition of topic.partitions) {
      const size = reports.sizeOf(image, topic.topicId, partition);
      const bytes = size ?? 0;
      const wanted = wantedReplicas(partition);
      const isWhole = wanted.every((replica) => isHealthy(image, partition, replica));
      let repair = findRepair(options, topic, partition);
      if (repair !== undefined && size === undefined) {
        counts.unmeasured++;
        repair = undefined;
      }
      if (partition.pinned) counts.pinned++;
      if (isWhole && partition.target === undefined && partition.lagging !== undefined) counts.catchingUp++;
      if (partition.target !== undefined) {
        countMove(counts, image, partition);
        const reason = escalatedReason(options, partition);
        if (reason !== undefined) escalated.push({ topic, partition, reason });
        if (overflows(options, capacities, cancelledBytes, { topic, partition }, bytes)) overflowing.push({ topic, partition });
      }
      partitions.push({
        topic: topic.name,
        partition: partition.partition,
        replicas: wanted.map((replica) => replica.brokerId),
        bytes,
        peakBytes: reports.peakBytesOf(topic.topicId, partition.partition, bytes),
        fixed: !isWhole || size === undefined || repair !== undefined || partition.target !== undefined || partition.lagging !== undefined,
        pinned: partition.pinned === true,
        leaderRacks,
        repair,
      });
      if (effort.spend(REPLICA_EFFORT * wanted.length)) yield;
    }
  }
  const brokers = Array.from(image.brokers.values(), (broker) => plannerBrokerOf(options, broker, capacities.get(broker.brokerId)));
  return { brokers, partitions, capacities, overflowing, escalated, counts };
}

function plannerBrokerOf(
  { reports, gone }: SurveyOptions,
  broker: BrokerRegistration,
  capacity: BrokerCapacity | undefined,
): PlannerBroker {
  const { brokerId, rack, machine } = broker;
  const eligible = acceptsReplicas(broker) && reports.hasReported(brokerId);
  const awaited = !eligible && !isRetiring(broker) && !gone.has(brokerId);
  return { brokerId, rack, machine, eligible, awaited, disk: capacity?.disk, maxReplicas: capacity?.maxReplicas };
}

/** Returns the repair that the partition needs and can carry out now. One that it cannot carry out is recorded as an obstacle. */
function findRepair(options: SurveyOptions, topic: TopicImage, partition: PartitionImage): Repair | undefined {
  const { image, mode, obstacles } = options;
  const wanted = wantedReplicas(partition);
  if (partition.owedReplicas === 0 && wanted.every((replica) => needOf(options, partition, replica) === undefined)) return undefined;

  const brokersWith = (need: ReplicaNeed) =>
    wanted.filter((replica) => needOf(options, partition, replica) === need).map((replica) => replica.brokerId);
  const name = { topic: topic.name, partition: partition.partition };
  let rebuild = brokersWith('rebuild');
  let replace = brokersWith('replace');
  const retire = brokersWith('retire');
  const unavailable = brokersWith('await');
  const hasLostReplica = rebuild.length + replace.length + unavailable.length > 0;
  // Adds the replicas that the partition still lacks (`owedReplicas`) only when no repair or move is outstanding.
  let add = hasLostReplica || partition.target !== undefined ? 0 : partition.owedReplicas;

  if (!hasHealthyMajority(image, partition)) {
    obstacles.add(name, hasLostReplica || retire.length === 0 ? 'lost-replica' : 'decommission', 'no-majority');
    return undefined;
  }
  for (const brokerId of unavailable) obstacles.add(name, 'lost-replica', 'broker-unavailable', brokerId);
  if (mode === 'off') {
    // With the balancer off, only replicas of decommissioning brokers move. The operator has asked for those moves, even if the broker is
    // down.
    const retiring = replace.filter((brokerId) => isRetiring(image.brokers.get(brokerId)));
    if (rebuild.length + add > 0 || retiring.length < replace.length) obstacles.add(name, 'lost-replica', 'balancer-off');
    rebuild = [];
    replace = retiring;
    add = 0;
  }
  if (rebuild.length + replace.length + retire.length + add === 0) return undefined;

  const intact = partition.replicas.filter((replica) => isHealthy(image, partition, replica)).map((replica) => replica.brokerId);
  const formerBrokers = intact.filter((brokerId) => !wanted.some((replica) => replica.brokerId === brokerId));
  // Internal topics come first, because all groups and transactions depend on them. Then come the partitions with the fewest copies.
  const rank = (isInternal(topic.name) ? 0 : USER_TOPIC_RANK) + intact.length;
  return { rebuild, replace, retire, add, formerBrokers, rank };
}

/**
 * What must happen to one replica. `rebuild`: it is lost, and its live broker gets a new one. `replace`: it must be restored on another
 * broker. `retire`: it is intact, but its broker is leaving. `await`: it is lost, and its broker is expected to return.
 */
type ReplicaNeed = 'rebuild' | 'replace' | 'retire' | 'await';

function needOf({ image, reports, gone }: SurveyOptions, partition: PartitionImage, replica: ReplicaAssignment): ReplicaNeed | undefined {
  const broker = image.brokers.get(replica.brokerId);
  if (broker === undefined || gone.has(replica.brokerId)) return 'replace';
  if (isRetiring(broker)) return isHealthy(image, partition, replica) ? 'retire' : 'replace';
  if (!isLost(image, partition, replica)) return undefined;
  return broker.fenced || !reports.hasReported(replica.brokerId) ? 'await' : 'rebuild';
}

/** Returns the new reason for a throttled move that has become urgent, because a replica has been lost or must leave since it began. */
function escalatedReason(options: SurveyOptions, partition: PartitionImage): MoveReason | undefined {
  if (!isBackgroundMove(partition.target?.reason)) return undefined;
  const needs = partition.replicas.flatMap((replica) => needOf(options, partition, replica) ?? []);
  if (needs.length === 0) return undefined;
  return needs.every((need) => need === 'retire') ? 'decommission' : 'lost-replica';
}

function countMove(counts: SurveyCounts, image: MetadataImage, partition: PartitionImage): void {
  const added = addedReplicas(partition);
  if (added.length === 0) return;
  counts.moving++;
  if (!hasHealthyMajority(image, partition) || !added.every((replica) => isHealthy(image, partition, replica))) return;
  counts.copying++;
  const reason = partition.target?.reason;
  const changesBrokers = added.some(({ brokerId }) => !partition.replicas.some((voter) => voter.brokerId === brokerId));
  if (reason === undefined) counts.requested++;
  else if (changesBrokers && (reason === 'lost-replica' || reason === 'decommission')) counts.repairing++;
}

/**
 * Whether the partition has a move that the balancer started and that would now overfill its destination disk. `cancelledBytes` holds, for
 * each disk, the bytes of the moves already chosen for cancellation, so that no more are cancelled than necessary. This function adds to
 * it.
 */
function overflows(
  { reports }: SurveyOptions,
  capacities: Survey['capacities'],
  cancelledBytes: Map<string, number>,
  { topic, partition }: PartitionOfTopic,
  bytes: number,
): boolean {
  if (partition.target?.reason === undefined) return false;
  for (const { brokerId } of addedReplicas(partition)) {
    const disk = capacities.get(brokerId)?.disk;
    const remainingBytes = bytes - (reports.replicaBytes(brokerId, topic.topicId, partition.partition) ?? 0);
    if (disk === undefined || remainingBytes <= MIN_CANCELLED_BYTES) continue;
    const sparedBytes = cancelledBytes.get(disk.diskId) ?? 0;
    if (roomOn(disk, CANCEL_FILL_LIMIT) + sparedBytes >= 0) continue;
    cancelledBytes.set(disk.diskId, sparedBytes + remainingBytes);
    return true;
  }
  return false;
}
