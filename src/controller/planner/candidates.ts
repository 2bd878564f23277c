/** Finds the replicas that may move between two brokers to even them out, and picks one of them. */

import type { Sliced } from '../../base/effort.ts';
import { sharedDomainCount } from '../../base/failure-domains.ts';
import { coversLeaderRack, type Layout, type LayoutBroker, type LayoutPartition, othersOf, peakBytesOf } from './layout.ts';
import { BALANCE_FILL_LIMIT, fits, keepsSpread } from './rules.ts';

/** The cost of checking one replica against one broker, in the units of base/effort.ts. */
const CHECK_EFFORT = 3;
/**
 * When a replica is picked by size, all candidates count as equally good that miss the wanted size by at most this share of it more than
 * the closest candidate does.
 */
const SIZE_TOLERANCE = 0.25;

/**
 * Finds the replicas that may move between two brokers. It caches the racks that none of a broker's replicas may enter, which in most
 * clusters rules out all brokers of the other racks at once. A move invalidates that cache, so create a new instance after each move.
 */
export class MovableReplicas {
  readonly #layout: Layout;
  readonly #closedRacks = new Map<LayoutBroker, Set<string>>();

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  /**
   * Returns the partitions of at most `maxBytes` whose replica may move from `from` to `to`. The move must fit on `to`, and must not worsen
   * the partition's spread over racks and machines.
   */
  *between(from: LayoutBroker, to: LayoutBroker, maxBytes = Number.POSITIVE_INFINITY): Sliced<LayoutPartition[]> {
    const layout = this.#layout;
    const closedRacks = this.#closedRacks.getOrInsertComputed(from, () => new Set());
    const movable: LayoutPartition[] = [];
    if (closedRacks.has(to.rack) || !fits(to, 0, BALANCE_FILL_LIMIT)) return movable;
    let isRackOpen = false;
    for (const partition of from.holds) {
      if (layout.effort.spend(CHECK_EFFORT)) yield;
      if (!layout.isMovable(partition) || !mayEnterRack(partition, from, to)) continue;
      isRackOpen = true;
      const peakBytes = peakBytesOf(partition);
      if (peakBytes > maxBytes || partition.replicas.includes(to) || !fits(to, peakBytes, BALANCE_FILL_LIMIT)) continue;
      if (keepsSpread(from, to, othersOf(partition, from))) movable.push(partition);
    }
    if (!isRackOpen) closedRacks.add(to.rack);
    return movable;
  }
}

/** Whether the replica on `from` may be in the rack of `to`, given the partition's other replicas and its leader racks. */
function mayEnterRack(partition: LayoutPartition, from: LayoutBroker, to: LayoutBroker): boolean {
  if (to.rack === from.rack) return true;
  const { replicas } = partition;
  return sharedDomainCount('rack', to, replicas) < sharedDomainCount('rack', from, replicas) && !coversLeaderRack(partition, from);
}

/**
 * Picks the partition whose replica should move, among the candidates whose size is close to `wantedBytes`. It prefers the topic for which
 * `from` has the largest surplus of replicas over `to`. A new broker then gets its share of each topic, and so its share of the traffic.
 */
export function pickReplica(
  candidates: readonly LayoutPartition[],
  from: LayoutBroker,
  to: LayoutBroker,
  wantedBytes: number,
): LayoutPartition | undefined {
  const distanceOf = (partition: LayoutPartition) => Math.abs(peakBytesOf(partition) - wantedBytes);
  const nearest = candidates.reduce((least, partition) => Math.min(least, distanceOf(partition)), Number.POSITIVE_INFINITY);
  const close = candidates.filter((partition) => distanceOf(partition) <= nearest + SIZE_TOLERANCE * wantedBytes);
  if (close.length <= 1) return close[0];
  const surplus = new Map<string, number>();
  for (const { input } of from.holds) surplus.set(input.topic, (surplus.get(input.topic) ?? 0) + 1);
  for (const { input } of to.holds) surplus.set(input.topic, (surplus.get(input.topic) ?? 0) - 1);
  const surplusOf = ({ input }: LayoutPartition) => surplus.get(input.topic) ?? 0;
  return close.reduce((best, partition) => {
    const order = surplusOf(best) - surplusOf(partition) || distanceOf(partition) - distanceOf(best);
    return order < 0 ? partition : best;
  });
}
