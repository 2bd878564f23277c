/**
 * One planning pass of the balancer, called a review. It collects the cluster's state, plans the next few replica moves, and describes the
 * outcome. It has no side effects.
 */

import type { Sliced } from '../../base/effort.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { BalancerMode, BalancerReport, BalancerState, BlockedMoves } from '../../contracts/balancer-status.ts';
import { isRetiring, type MetadataImage } from '../../metadata/image.ts';
import { Obstacles } from '../planner/obstacles.ts';
import { type NextMovesOptions, planNextMoves } from '../planner/plans.ts';
import type { Decisions } from './move-records.ts';
import { type Survey, surveyCluster } from './survey.ts';
import type { UsageReports } from './usage-reports.ts';

/** The maximum number of partitions that move at the same time off brokers that are gone or leaving. */
export const REPAIRS_AT_A_TIME = 32;
/** A move that is not a repair starts only while fewer partitions than this are moving, for whatever reason. */
export const MOVES_AT_A_TIME = 8;

/** The input of one planning pass of the balancer. */
export interface ReviewOptions {
  readonly image: MetadataImage;
  readonly reports: UsageReports;
  readonly mode: BalancerMode;
  /** The brokers that have been down for longer than broker.replace.after.ms. */
  readonly gone: ReadonlySet<BrokerId>;
  /** True if no broker has started or stopped for flotilla.balancer.settle.ms. */
  readonly areBrokersSettled: boolean;
  /** True if no move that an operator requested has run for flotilla.balancer.settle.ms. */
  readonly areRequestsSettled: boolean;
  /** True if the previous review had begun to even out disk usage and replica counts, and may not have finished. */
  readonly isEvening: boolean;
}

/** The result of one planning pass of the balancer: its decisions, its report, and the state that the next pass needs. */
export interface Review extends Decisions {
  /** True if the balancer has started to even out disk usage and replica counts, and may not have finished. */
  readonly isEvening: boolean;
  /** True if a move that an operator requested is running. */
  readonly hasRequestedMoves: boolean;
  readonly report: Omit<BalancerReport, 'isDefaultMode'>;
}

/**
 * How far one review goes: `upTo` is the last of the planner's goals that it pursues. `waitingFor` describes what keeps it from pursuing
 * the later goals, if anything.
 */
interface ReviewScope {
  readonly upTo: NextMovesOptions['upTo'];
  readonly waitingFor?: string | undefined;
}

export function* reviewCluster(options: ReviewOptions): Sliced<Review> {
  const { image, reports, mode, gone } = options;
  const obstacles = new Obstacles();
  const survey = yield* surveyCluster({ image, reports, mode, gone, obstacles });
  const { counts, overflowing, escalated } = survey;
  const scope = chooseScope(options, survey);
  const limits = { maxRepairs: REPAIRS_AT_A_TIME - counts.repairing, maxMoves: MOVES_AT_A_TIME - counts.copying };
  const plan = yield* planNextMoves(survey.brokers, survey.partitions, obstacles, {
    upTo: scope.upTo,
    ...limits,
    isEvening: options.isEvening,
  });

  const blocked = obstacles.summarize();
  const waitingFor = waitingReason(survey, obstacles, scope);
  const dataBrokers = [...survey.capacities].filter(([brokerId]) => image.brokers.get(brokerId)?.roles.broker);
  const report = {
    mode,
    state: stateOf(counts.moving + plan.moves.length, blocked, waitingFor),
    waitingFor,
    blocked,
    pinnedPartitions: counts.pinned,
    brokers: dataBrokers.sort(([a], [b]) => a - b).map(([, capacity]) => capacity),
  };
  return {
    image,
    moves: plan.moves,
    cancelled: overflowing,
    escalated,
    isEvening: plan.isEvening,
    hasRequestedMoves: counts.requested > 0,
    report,
  };
}

/**
 * Chooses how many of the planner's goals this review pursues. Restoring lost replicas never waits. The other goals wait during a rolling
 * restart, because a move would compete with the returning broker for bandwidth.
 *
 * Evening out disks and replica counts also waits for absent brokers and for an operator's own moves, because both change what an even
 * distribution looks like.
 */
function chooseScope({ image, mode, gone, areBrokersSettled, areRequestsSettled }: ReviewOptions, { counts }: Survey): ReviewScope {
  const staying = [...image.brokers.values()].filter((broker) => !isRetiring(broker) && !gone.has(broker.brokerId));
  const down = staying.find(({ fenced }) => fenced);
  const downBroker = down && `broker ${down.brokerId} to return`;
  if (mode === 'off') return { upTo: 'restore', waitingFor: downBroker };
  if (!areBrokersSettled) return { upTo: 'restore', waitingFor: 'the brokers to settle after a start or a stop' };
  if (mode === 'repair' || down !== undefined) return { upTo: 'protect', waitingFor: downBroker };
  const drained = staying.find(({ state }) => state === 'draining');
  if (drained !== undefined) return { upTo: 'protect', waitingFor: `broker ${drained.brokerId} to be undrained` };
  if (counts.requested > 0 || !areRequestsSettled) return { upTo: 'protect', waitingFor: 'the requested moves to end' };
  return { upTo: 'even' };
}

/** Describes what the balancer is waiting for, or returns undefined if it waits for nothing. Reasons that delay a repair take priority. */
function waitingReason({ counts }: Survey, obstacles: Obstacles, scope: ReviewScope): string | undefined {
  if (counts.unmeasured > 0) return 'the sizes of the partitions';
  if (obstacles.awaitsFreedSpace) return 'deleted replicas to free their space';
  if (scope.waitingFor !== undefined) return scope.waitingFor;
  return counts.catchingUp > 0 && scope.upTo !== 'restore' ? 'replicas to catch up' : undefined;
}

function stateOf(moves: number, blocked: readonly BlockedMoves[], waitingFor: string | undefined): BalancerState {
  if (moves > 0) return 'moving';
  if (blocked.length > 0) return 'blocked';
  return waitingFor === undefined ? 'balanced' : 'waiting';
}
