/** The planner's working copy of the cluster. */
import { assert, must } from '../../base/assert.ts';
import { Effort, type Sliced } from '../../base/effort.ts';
import { domainsOf, sharedDomainCount } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import { rackRank } from '../../base/leader-racks.ts';
import type { DiskUsage } from '../../contracts/balancer-status.ts';
import type { MoveReason } from '../../contracts/move-reasons.ts';
import { compareDestinations, type Destination, type DiskState, FULL_DISK, fillOf, occupy } from './rules.ts';
import type { PlannedMove, PlannerBroker, PlannerPartition } from './types.ts';

/** A broker in the planner's model of the cluster, with its replicas and leaderships after the moves planned so far. */
export interface LayoutBroker extends Destination {
  readonly brokerId: BrokerId;
  /** True if the broker may gain and lose replicas and leaderships. */
  readonly eligible: boolean;
  /** True if the broker is not eligible now, but is expected to be again, as after a restart. */
  readonly awaited: boolean;
  /** The partitions that have a replica on this broker. */
  readonly holds: Set<LayoutPartition>;
  /** The sum of the peak sizes of the partitions in `holds`. */
  bytes: number;
  /** The partitions whose preferred leader is this broker. */
  readonly leads: Set<LayoutPartition>;
  /** How many partitions of each topic are in `leads`. */
  readonly leadsOfTopic: Map<string, number>;
  /** The sum of the loads of the partitions in `leads`. */
  leaderLoad: number;
}

/** A partition in the layout: the planner's input for it, and its brokers after the moves planned so far. */
export interface LayoutPartition {
  readonly input: PlannerPartition;
  /** The brokers of the partition's replicas, the preferred leader first. */
  readonly replicas: LayoutBroker[];
}

/** One replica, or one leadership, that goes from one broker to another. */
export interface BrokerMove {
  readonly partition: LayoutPartition;
  readonly from: LayoutBroker;
  readonly to: LayoutBroker;
}

/** Why a partition moves, and the brokers on which its replica is rebuilt. Its new brokers are in `LayoutPartition.replicas`. */
interface PartitionChange {
  reason: MoveReason | undefined;
  readonly rebuilt: BrokerId[];
}

/** The cost of adding one replica to the layout, in the units of base/effort.ts. */
const REPLICA_EFFORT = 8;

/**
 * The cluster as it will be after the moves that are planned so far. The goals read it and change it through its methods, so that each
 * goal sees the moves of the earlier ones. The sums of a broker and its disk always match the partitions that it holds.
 */
export class Layout {
  readonly effort = new Effort();
  /** All brokers, sorted by id so that ties go to the lowest id. */
  readonly brokers: readonly LayoutBroker[];
  /** The brokers that may gain and lose replicas, in the same order. */
  readonly eligible: readonly LayoutBroker[];
  readonly partitions: LayoutPartition[] = [];
  /** Planning stops once this many partitions have a planned move to another broker. */
  maxMoves = Number.POSITIVE_INFINITY;
  /** If true, pinned partitions move like all others. */
  ignoresPins = false;
  readonly #byId = new Map<BrokerId, LayoutBroker>();
  readonly #changes = new Map<LayoutPartition, PartitionChange>();
  readonly #copying = new Set<LayoutPartition>();

  static *build(brokers: readonly PlannerBroker[], partitions: readonly PlannerPartition[]): Sliced<Layout> {
    const layout = new Layout(brokers);
    for (const input of partitions) {
      layout.#addPartition(input);
      if (layout.effort.spend(REPLICA_EFFORT * input.replicas.length)) yield;
    }
    return layout;
  }

  private constructor(brokers: readonly PlannerBroker[]) {
    const disks = new SharedDisks();
    this.brokers = brokers.toSorted((a, b) => a.brokerId - b.brokerId).map((broker) => this.#addBroker(broker, disks.stateOf(broker.disk)));
    this.eligible = this.brokers.filter((broker) => broker.eligible);
  }

  /** The number of partitions that are planned to get a replica on another broker. */
  get moveCount(): number {
    return this.#copying.size;
  }

  /** Whether the plan may have another move. */
  get hasRoom(): boolean {
    return this.#copying.size < this.maxMoves;
  }

  /** The partitions that are planned to get a replica on another broker. */
  get moved(): Iterable<LayoutPartition> {
    return this.#copying;
  }

  /** Returns a broker by id. One that the input did not list is not eligible. */
  broker(brokerId: BrokerId): LayoutBroker {
    return this.#byId.get(brokerId) ?? this.#addBroker({ brokerId, eligible: false }, undefined);
  }

  /** Whether the planner may move the partition just to improve the balance: it is not fixed, and not pinned unless pins are ignored. */
  isMovable({ input }: LayoutPartition): boolean {
    return input.fixed !== true && (input.pinned !== true || this.ignoresPins);
  }

  /**
   * Plans to move an intact replica to another broker. The new replica takes the old one's position in the partition's list of replicas.
   */
  move(step: BrokerMove, reason: MoveReason): void {
    const { disk } = step.from;
    if (disk !== undefined) disk.usedBytes -= step.partition.input.bytes;
    this.replace(step, reason);
  }

  /** Plans to replace a lost replica, which frees no space, with one on another broker. */
  replace({ partition, from, to }: BrokerMove, reason: MoveReason): void {
    assert(!partition.replicas.includes(to), 'a broker has one replica of a partition', to.brokerId);
    this.#countLeader(partition, -1);
    from.holds.delete(partition);
    from.replicaCount--;
    from.bytes -= peakBytesOf(partition);
    partition.replicas[partition.replicas.indexOf(from)] = to;
    this.#addReplica(partition, to, reason);
    this.#countLeader(partition, 1);
  }

  /** Plans one more replica. */
  add(partition: LayoutPartition, to: LayoutBroker, reason: MoveReason): void {
    partition.replicas.push(to);
    this.#addReplica(partition, to, reason);
  }

  /** Plans a new replica on a broker that has lost its own. It does not count towards {@link maxMoves}. */
  rebuild(partition: LayoutPartition, broker: LayoutBroker): void {
    broker.replicaCount--;
    occupy(broker, partition.input.bytes);
    this.#changeOf(partition, 'lost-replica').rebuilt.push(broker.brokerId);
  }

  /** Makes one of the partition's replicas the preferred leader. */
  prefer(partition: LayoutPartition, leader: LayoutBroker): void {
    const { replicas } = partition;
    this.#countLeader(partition, -1);
    replicas[replicas.indexOf(leader)] = leaderOf(partition);
    replicas[0] = leader;
    this.#countLeader(partition, 1);
    this.#changeOf(partition, undefined);
  }

  /** Returns the planned moves, in the order in which they were planned. */
  moves(): PlannedMove[] {
    const moves: PlannedMove[] = [];
    for (const [{ input, replicas }, { reason, rebuilt }] of this.#changes) {
      const target = replicas.map((broker) => broker.brokerId);
      const copies = rebuilt.length > 0 || target.some((brokerId) => !input.replicas.includes(brokerId));
      if (!copies && target.every((brokerId, at) => brokerId === input.replicas[at])) continue;
      moves.push({ ...input, target, ...(copies && reason !== undefined && { reason }), ...(rebuilt.length > 0 && { rebuilt }) });
    }
    return moves;
  }

  #addBroker(input: PlannerBroker, disk: DiskState | undefined): LayoutBroker {
    const { rack, machine } = domainsOf(input);
    const broker: LayoutBroker = {
      brokerId: input.brokerId,
      rack,
      machine,
      rackName: input.rack,
      eligible: input.eligible,
      awaited: input.awaited ?? false,
      disk,
      maxReplicas: input.maxReplicas ?? Number.POSITIVE_INFINITY,
      replicaCount: 0,
      holds: new Set(),
      bytes: 0,
      leads: new Set(),
      leadsOfTopic: new Map(),
      leaderLoad: 0,
    };
    this.#byId.set(input.brokerId, broker);
    return broker;
  }

  /** Adds an existing partition to its brokers' totals. The disks' figures are not changed, because they already include it. */
  #addPartition(input: PlannerPartition): void {
    const partition = { input, replicas: input.replicas.map((brokerId) => this.broker(brokerId)) };
    for (const broker of partition.replicas) {
      broker.holds.add(partition);
      broker.replicaCount++;
      broker.bytes += peakBytesOf(partition);
    }
    this.#countLeader(partition, 1);
    this.partitions.push(partition);
  }

  #addReplica(partition: LayoutPartition, to: LayoutBroker, reason: MoveReason): void {
    to.holds.add(partition);
    to.bytes += peakBytesOf(partition);
    occupy(to, partition.input.bytes);
    this.#changeOf(partition, reason);
    this.#copying.add(partition);
  }

  #countLeader(partition: LayoutPartition, sign: 1 | -1): void {
    const leader = leaderOf(partition);
    if (sign > 0) leader.leads.add(partition);
    else leader.leads.delete(partition);
    leader.leadsOfTopic.set(partition.input.topic, topicLeadsOf(partition, leader) + sign);
    leader.leaderLoad += sign * loadOf(partition);
  }

  /**
   * Returns the partition's planned change, and creates it if needed. An existing change keeps its reason, because the planner makes the
   * most urgent moves first.
   */
  #changeOf(partition: LayoutPartition, reason: MoveReason | undefined): PartitionChange {
    const change = this.#changes.get(partition) ?? { reason, rebuilt: [] };
    change.reason ??= reason;
    this.#changes.set(partition, change);
    return change;
  }
}

/** Gives the brokers of one file system the same {@link DiskState}, so that a move to one of them uses the room of all. */
export class SharedDisks {
  readonly #byId = new Map<string, DiskState>();

  stateOf(usage: DiskUsage | undefined): DiskState | undefined {
    if (usage === undefined) return undefined;
    const { diskId, capacityBytes, usedBytes, freeBytes } = usage;
    return this.#byId.getOrInsertComputed(diskId, () => ({ capacityBytes, usedBytes, freeBytes }));
  }
}

/**
 * Returns the best of the `candidates` for a replica that leaves `from`, or for an additional one. Among brokers that are equal by the
 * rules, it prefers one whose disk stays below {@link FULL_DISK}, then one with fewer replicas, and then one with fewer bytes.
 */
export function bestDestination(
  partition: LayoutPartition,
  from: LayoutBroker | undefined,
  candidates: readonly LayoutBroker[],
): LayoutBroker | undefined {
  const others = othersOf(partition, from);
  const { leaderRacks = [], bytes } = partition.input;
  const wouldBeFull = ({ disk }: LayoutBroker) => Number(disk !== undefined && fillOf(disk) + bytes / disk.capacityBytes > FULL_DISK);
  const compare = (a: LayoutBroker, b: LayoutBroker): number =>
    compareDestinations(a, b, others, leaderRacks) ||
    wouldBeFull(a) - wouldBeFull(b) ||
    a.replicaCount - b.replicaCount ||
    a.bytes - b.bytes;
  let best: LayoutBroker | undefined;
  for (const candidate of candidates) if (best === undefined || compare(candidate, best) < 0) best = candidate;
  return best;
}

/** Returns the brokers of the partition's replicas, except `excluded`. */
export function othersOf({ replicas }: LayoutPartition, excluded: LayoutBroker | undefined): LayoutBroker[] {
  return replicas.filter((broker) => broker !== excluded);
}

export function leaderOf({ replicas }: LayoutPartition): LayoutBroker {
  return must(replicas[0], 'a partition has replicas');
}

export function peakBytesOf({ input }: LayoutPartition): number {
  return input.peakBytes ?? input.bytes;
}

export function loadOf({ input }: LayoutPartition): number {
  return input.load ?? input.bytes;
}

/** Returns the position of the broker's rack among the partition's leader racks. Lower is better. */
export function leaderRankOf({ input }: LayoutPartition, broker: LayoutBroker): number {
  return input.leaderRacks === undefined ? 0 : rackRank(input.leaderRacks, broker.rackName);
}

/** Whether the partition's preferred leadership may pass between two of its brokers. */
export function mayPass(partition: LayoutPartition, from: LayoutBroker, to: LayoutBroker): boolean {
  return partition.input.fixed !== true && to.eligible && leaderRankOf(partition, to) <= leaderRankOf(partition, from);
}

/** Returns how much less even the leaders of the partition's topic become if `to` leads it. Below zero, they become more even. */
export function topicCost(partition: LayoutPartition, to: LayoutBroker): number {
  return topicLeadsOf(partition, to) + 1 - topicLeadsOf(partition, leaderOf(partition));
}

function topicLeadsOf({ input }: LayoutPartition, broker: LayoutBroker): number {
  return broker.leadsOfTopic.get(input.topic) ?? 0;
}

/**
 * Returns the racks in which the partition should have a replica: its topic's preferred leader racks, but no more of them than it has
 * replicas.
 */
export function wantedLeaderRacks({ input, replicas }: LayoutPartition): readonly string[] {
  return input.leaderRacks?.slice(0, replicas.length) ?? [];
}

/** Whether the broker has the partition's only replica in one of its {@link wantedLeaderRacks}. */
export function coversLeaderRack(partition: LayoutPartition, broker: LayoutBroker): boolean {
  const wanted = Math.min(partition.input.leaderRacks?.length ?? 0, partition.replicas.length);
  return leaderRankOf(partition, broker) < wanted && sharedDomainCount('rack', broker, partition.replicas) === 1;
}

/** Returns the steps that lead to `end`, the last one first. `reachedBy` has the step by which a search reached each broker. */
export function chainTo(end: LayoutBroker, reachedBy: ReadonlyMap<LayoutBroker, BrokerMove | undefined>): BrokerMove[] {
  const chain: BrokerMove[] = [];
  for (let step = reachedBy.get(end); step !== undefined; step = reachedBy.get(step.from)) chain.push(step);
  return chain;
}
