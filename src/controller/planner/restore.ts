/**
 * Goal 1: restores lost replicas, and moves replicas off brokers that leave. A lost replica goes to the best broker that has room, even if
 * that reduces the partition's spread, because any copy is better than none. The second goal restores the spread when it can.
 */

import type { Sliced } from '../../base/effort.ts';
import { mayHold } from '../../base/failure-domains.ts';
import type { MoveReason } from '../../contracts/move-reasons.ts';
import { bestDestination, type Layout, type LayoutBroker, type LayoutPartition, othersOf } from './layout.ts';
import type { Obstacles } from './obstacles.ts';
import { compareDestinations, fitsRepair, keepsSpread } from './rules.ts';
import type { Repair } from './types.ts';

/** The maximum number of partitions per plan that get a new replica on the same broker. It bounds the size of a metadata entry. */
export const MAX_REBUILDS = 1_000;

/** The cost of considering one broker for a replica, in the units of base/effort.ts. */
const CANDIDATE_EFFORT = 4;

export function* restoreReplicas(layout: Layout, obstacles: Obstacles): Sliced {
  let rebuilds = 0;
  for (const [partition, repair] of yield* repairsByRank(layout)) {
    // Plan rebuilds (new replicas on the same broker) even if the limit on moves is reached. The Raft layer limits their rate, and
    // completes the smallest first.
    if (repair.rebuild.length > 0 && rebuilds < MAX_REBUILDS) {
      const before = layout.moveCount;
      const rebuilt = repair.rebuild.filter((brokerId) => rebuildOn(layout, obstacles, partition, layout.broker(brokerId)));
      if (rebuilt.length > 0 || layout.moveCount > before) rebuilds++;
    }
    if (layout.hasRoom) {
      for (const brokerId of repair.replace) restoreElsewhere(layout, obstacles, partition, layout.broker(brokerId));
      for (const brokerId of repair.retire) retire(layout, obstacles, partition, layout.broker(brokerId));
      for (let added = 0; added < repair.add; added++) restoreElsewhere(layout, obstacles, partition, undefined);
    }
    if (layout.effort.spend(layout.hasRoom ? CANDIDATE_EFFORT * layout.brokers.length : CANDIDATE_EFFORT)) yield;
  }
}

/** Returns the partitions that need a repair, the lowest rank first. There are few ranks, so it groups them instead of sorting. */
function* repairsByRank(layout: Layout): Sliced<[LayoutPartition, Repair][]> {
  const byRank = new Map<number, [LayoutPartition, Repair][]>();
  for (const partition of layout.partitions) {
    const { repair } = partition.input;
    if (layout.effort.spend(repair === undefined ? 1 : CANDIDATE_EFFORT)) yield;
    if (repair === undefined) continue;
    byRank.getOrInsert(repair.rank, []).push([partition, repair]);
  }
  const groups = [...byRank].sort(([a], [b]) => a - b);
  return groups.flatMap(([, group]) => group);
}

/** Gives a live broker a new replica for its lost one, and returns true. If it has no room, tries another broker and returns false. */
function rebuildOn(layout: Layout, obstacles: Obstacles, partition: LayoutPartition, broker: LayoutBroker): boolean {
  const withoutLostReplica = { ...broker, replicaCount: broker.replicaCount - 1 };
  if (fitsRepair(withoutLostReplica, partition.input.bytes)) {
    layout.rebuild(partition, broker);
    return true;
  }
  if (!layout.hasRoom) return false;
  const candidates = candidatesFor(partition, broker, layout.eligible);
  const to = bestWithRoom(partition, broker, candidates);
  if (to === undefined) obstacles.addWithoutRoom(partition, broker, 'lost-replica', [broker, ...candidates]);
  else layout.replace({ partition, from: broker, to }, 'lost-replica');
  return false;
}

/** Replaces the replica of a broker that is gone. Without `from`, adds a replica. */
function restoreElsewhere(layout: Layout, obstacles: Obstacles, partition: LayoutPartition, from: LayoutBroker | undefined): void {
  const candidates = candidatesFor(partition, from, layout.eligible);
  const to = bestWithRoom(partition, from, candidates);
  if (to === undefined) recordObstacle(obstacles, partition, from, 'lost-replica', candidates, awaitedFor(layout, partition, from));
  else if (from === undefined) layout.add(partition, to, 'lost-replica');
  else layout.replace({ partition, from, to }, 'lost-replica');
}

/**
 * Plans to move an intact replica off a broker that is leaving the cluster. This is not urgent, so the move waits for a broker that keeps
 * the partition's spread over racks and machines, even if that broker is full or down now. The spread is reduced only if the cluster has no
 * such broker left, as when a whole rack is removed.
 */
function retire(layout: Layout, obstacles: Obstacles, partition: LayoutPartition, from: LayoutBroker): void {
  const others = othersOf(partition, from);
  const keeps = (to: LayoutBroker) => keepsSpread(from, to, others);
  let candidates = candidatesFor(partition, from, layout.eligible);
  let awaited = awaitedFor(layout, partition, from);
  if (candidates.some(keeps) || awaited.some(keeps)) {
    candidates = candidates.filter(keeps);
    awaited = awaited.filter(keeps);
  }
  const to = bestWithRoom(partition, from, candidates);
  if (to === undefined) recordObstacle(obstacles, partition, from, 'decommission', candidates, awaited);
  else layout.move({ partition, from, to }, 'decommission');
}

/** Returns those of the brokers that have no replica of the partition, and whose machine may take one. */
function candidatesFor(partition: LayoutPartition, from: LayoutBroker | undefined, brokers: readonly LayoutBroker[]): LayoutBroker[] {
  const others = othersOf(partition, from);
  return brokers.filter((to) => !partition.replicas.includes(to) && mayHold(to, others, from));
}

/** Returns the brokers that could take the replica once they are back. */
function awaitedFor(layout: Layout, partition: LayoutPartition, from: LayoutBroker | undefined): LayoutBroker[] {
  const awaited = layout.brokers.filter((broker) => broker.awaited);
  return candidatesFor(partition, from, awaited);
}

/**
 * Returns the best of the candidates that have room for the replica. A broker that still has a copy of the partition needs no room, and is
 * preferred unless its rack or machine is worse.
 */
function bestWithRoom(
  partition: LayoutPartition,
  from: LayoutBroker | undefined,
  candidates: readonly LayoutBroker[],
): LayoutBroker | undefined {
  const { bytes, leaderRacks = [], repair } = partition.input;
  const withRoom = candidates.filter((to) => fitsRepair(to, bytes));
  const withCopy = candidates.filter((to) => repair?.formerBrokers.includes(to.brokerId));
  const fresh = bestDestination(partition, from, withRoom);
  const former = bestDestination(partition, from, withCopy);
  if (fresh === undefined || former === undefined) return fresh ?? former;
  return compareDestinations(former, fresh, othersOf(partition, from), leaderRacks) <= 0 ? former : fresh;
}

function recordObstacle(
  obstacles: Obstacles,
  partition: LayoutPartition,
  from: LayoutBroker | undefined,
  reason: MoveReason,
  candidates: readonly LayoutBroker[],
  awaited: readonly LayoutBroker[],
): void {
  if (candidates.length > 0) obstacles.addWithoutRoom(partition, from, reason, candidates);
  else if (awaited.length === 0) obstacles.add(partition.input, reason, 'no-machine');
  else for (const { brokerId } of awaited) obstacles.add(partition.input, reason, 'broker-unavailable', brokerId);
}
