/** Reads the state of the balancer. */

import { FlotillaError } from '../../base/errors.ts';
import type { BalancerReport } from '../../contracts/balancer-status.ts';
import type { CallOptions } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchClusterReport } from '../health/fetch-reports.ts';
import { reportsOf } from '../health/partitions.ts';
import { newestBalancerReport } from '../health/view.ts';
import { listReassignments, type OngoingReassignment } from './reassignments.ts';

/** What the balancer is doing, and what it cannot do. */
export interface BalancerStatus extends BalancerReport {
  /** All moves in progress, including requested ones. Those of the balancer have a `reason`. */
  readonly moves: readonly OngoingReassignment[];
}

/** See Admin.balancerStatus. */
export async function balancerStatus(cluster: Cluster, options: CallOptions): Promise<BalancerStatus> {
  const clusterReport = await fetchClusterReport(cluster, { replicas: false }, options);
  const reports = reportsOf(clusterReport);
  const report = newestBalancerReport(reports);
  if (report !== undefined) return withMoves(report, await listReassignments(cluster, [], options));
  const refusal = clusterReport.brokers.map(({ report }) => report).find((report) => report instanceof FlotillaError);
  if (reports.size === 0 && refusal !== undefined) throw refusal;
  throw new FlotillaError('NOT_CONTROLLER', 'No active controller has answered. Run flotilla cluster health, or try again.');
}

/**
 * Adds the current moves to the balancer's report, and corrects its state to match. Moves may have begun or ended since its last review.
 */
function withMoves(report: BalancerReport, moves: readonly OngoingReassignment[]): BalancerStatus {
  if (moves.length > 0) return { ...report, state: 'moving', moves };
  if (report.state !== 'moving') return { ...report, moves };
  return { ...report, state: 'waiting', waitingFor: report.waitingFor ?? 'its next review', moves };
}
