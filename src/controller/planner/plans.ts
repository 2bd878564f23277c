/**
 * The entry points that plan moves of existing replicas. Each pursues some of the balancer's goals, always in the same order: restoring
 * lost replicas, spreading them, relieving full disks, and evening out the brokers.
 */

import { runToEnd, type Sliced } from '../../base/effort.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { BlockedMoves } from '../../contracts/balancer-status.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import { DiskShares } from './disk-shares.ts';
import { areCountsUneven, evenCounts } from './even-counts.ts';
import { evenDisks, swapReplicas, USAGE_GAP_TO_BEGIN, USAGE_GAP_TO_END } from './even-disks.ts';
import { chooseLeaderOfMove, evenLeaders } from './even-leaders.ts';
import { evenTopics } from './even-topics.ts';
import { Layout } from './layout.ts';
import { Obstacles } from './obstacles.ts';
import { relieveFullDisks } from './relieve.ts';
import { restoreReplicas } from './restore.ts';
import { coverLeaderRacks, spreadReplicas } from './spread.ts';
import type { PlannedMove, PlannerBroker, PlannerPartition } from './types.ts';

/** The maximum number of preferred leaders that a complete plan changes. */
const MAX_LEADER_CHANGES = 10_000;
/**
 * The maximum number of rounds of evening out first the disk usage and then the replica counts. Each of the two can make further moves
 * possible for the other.
 */
const MAX_EVENING_ROUNDS = 20;

export interface NextMovesOptions {
  /**
   * The last goal to pursue; each includes the earlier ones. `restore` replaces lost replicas and empties leaving brokers. `protect`
   * spreads replicas over racks and machines, and relieves full disks. `even` evens out disk usage and replica counts.
   */
  readonly upTo: 'restore' | 'protect' | 'even';
  /** The maximum number of partitions to move in order to restore lost replicas or to empty leaving brokers. */
  readonly maxRepairs: number;
  /** The maximum number of partitions to move for the other goals. Repairs count towards it. */
  readonly maxMoves: number;
  /** True if the previous plan had begun to even out disk usage and replica counts, and may not have finished. */
  readonly isEvening: boolean;
}

export interface NextMoves {
  readonly moves: readonly PlannedMove[];
  /**
   * True if evening out disk usage and replica counts has begun and may not have finished. The next plan then continues until the gaps are
   * small, instead of waiting for them to grow large enough to begin.
   */
  readonly isEvening: boolean;
}

/** Plans the balancer's next few moves, and records in `obstacles` the needed moves that are not possible. */
export function* planNextMoves(
  brokers: readonly PlannerBroker[],
  partitions: readonly PlannerPartition[],
  obstacles: Obstacles,
  options: NextMovesOptions,
): Sliced<NextMoves> {
  const layout = yield* Layout.build(brokers, partitions);
  layout.maxMoves = options.maxRepairs;
  yield* restoreReplicas(layout, obstacles);
  layout.maxMoves = options.maxMoves;
  if (options.upTo !== 'restore') yield* protect(layout, obstacles);
  let { isEvening } = options;
  if (options.upTo === 'even' && layout.hasRoom) {
    yield* coverLeaderRacks(layout);
    const shares = new DiskShares(layout.eligible);
    // Uneven disks or uneven counts start the evening of both, so that counts which the disk moves disturb are corrected in the same plan.
    isEvening ||= (yield* evenDisks(layout, shares, USAGE_GAP_TO_BEGIN)) || (yield* areCountsUneven(layout, shares));
    if (isEvening) isEvening = (yield* evenOut(layout, shares)) || layout.moveCount > 0;
    for (const partition of layout.moved) if (partition.input.fixed !== true) chooseLeaderOfMove(layout, partition);
  }
  return { moves: layout.moves(), isEvening };
}

/** A complete plan for the cluster: the moves to make, and the needed moves that are not possible. */
export interface BalancePlan {
  /** The partitions whose brokers, or only their order, should change. */
  readonly moves: readonly PlannedMove[];
  readonly blocked: readonly BlockedMoves[];
}

/**
 * Plans all moves that balance the eligible brokers, at an operator's request. Pinned partitions move only if the goals cannot be reached
 * without them. Nothing moves in a balanced cluster, so planning again after a part of the moves gives the remaining ones.
 */
export function planBalance(brokers: readonly PlannerBroker[], partitions: readonly PlannerPartition[]): BalancePlan {
  const layout = runToEnd(Layout.build(brokers, partitions));
  const shares = new DiskShares(layout.eligible);
  let obstacles = new Obstacles();
  for (const ignoresPins of [false, true]) {
    layout.ignoresPins = ignoresPins;
    obstacles = new Obstacles();
    runToEnd(coverLeaderRacks(layout));
    runToEnd(protect(layout, obstacles));
    runToEnd(evenOut(layout, shares));
  }
  runToEnd(swapReplicas(layout, shares));
  runToEnd(evenOut(layout, shares));
  runToEnd(evenLeaders(layout, MAX_LEADER_CHANGES));
  return { moves: layout.moves(), blocked: obstacles.summarize() };
}

/**
 * Plans to put all replicas on the eligible brokers, evenly by count and with as little copying as possible. Pins do not matter.
 *
 * @throws INVALID_REQUEST if the replicas do not fit on those brokers.
 */
export function planEvacuation(brokers: readonly PlannerBroker[], partitions: readonly PlannerPartition[]): PlannedMove[] {
  const eligible = new Set(brokers.filter((broker) => broker.eligible).map((broker) => broker.brokerId));
  const withRepairs = partitions.map((partition) => {
    const retire = partition.replicas.filter((brokerId) => !eligible.has(brokerId));
    if (partition.fixed === true || retire.length === 0) return partition;
    return { ...partition, repair: { rebuild: [], replace: [], retire, add: 0, formerBrokers: [], rank: 0 } };
  });
  const layout = runToEnd(Layout.build(brokers, withRepairs));
  const obstacles = new Obstacles();
  layout.ignoresPins = true;
  runToEnd(restoreReplicas(layout, obstacles));
  const [blocked] = obstacles.summarize();
  if (blocked !== undefined) throw new FlotillaError('INVALID_REQUEST', `${describeBlockedMoves(blocked).message} Name more brokers.`);
  if (obstacles.awaitsFreedSpace)
    throw new FlotillaError('INVALID_REQUEST', 'The replicas fit only once deleted ones have been purged. Try again in a minute.');
  runToEnd(coverLeaderRacks(layout));
  runToEnd(spreadReplicas(layout, obstacles));
  runToEnd(evenCounts(layout, { shares: new DiskShares(layout.eligible), byBytes: false }));
  runToEnd(evenLeaders(layout, MAX_LEADER_CHANGES));
  return layout.moves();
}

/** Plans only preferred leaders. See {@link evenLeaders} for `maxChanges`. */
export function* planLeaders(
  brokers: readonly PlannerBroker[],
  partitions: readonly PlannerPartition[],
  maxChanges: number,
): Sliced<PlannedMove[]> {
  const layout = yield* Layout.build(brokers, partitions);
  yield* evenLeaders(layout, maxChanges);
  return layout.moves();
}

/** Plans only the preferred leaders that spread each topic, and leaves the brokers' totals and loads as even as they are. */
export function* planTopicLeaders(
  brokers: readonly PlannerBroker[],
  partitions: readonly PlannerPartition[],
  maxChanges: number,
): Sliced<PlannedMove[]> {
  const layout = yield* Layout.build(brokers, partitions);
  let changes = 0;
  for (let made = 1; made > 0; changes += made) made = yield* evenTopics(layout, maxChanges - changes);
  return layout.moves();
}

function* protect(layout: Layout, obstacles: Obstacles): Sliced {
  yield* spreadReplicas(layout, obstacles);
  yield* relieveFullDisks(layout, obstacles);
}

/**
 * Evens out disk usage and replica counts in turn, until both are within their tolerances or no move helps. Returns true if it has planned
 * a move.
 */
function* evenOut(layout: Layout, shares: DiskShares): Sliced<boolean> {
  for (let round = 0; round < MAX_EVENING_ROUNDS; round++) {
    const movedForDisks = yield* evenDisks(layout, shares, USAGE_GAP_TO_END);
    const movedForCounts = yield* evenCounts(layout, { shares, byBytes: true });
    if (!movedForDisks && !movedForCounts) return round > 0;
  }
  return true;
}
