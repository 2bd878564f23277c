/** Findings from the balancer's report: the repairs that are not possible. */
import type { BlockedMoves } from '../../contracts/balancer-status.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import type { HealthFinding, Severity } from './findings.ts';
import type { HealthView } from './view.ts';

const kindsByReason: Readonly<Partial<Record<BlockedMoves['reason'], string>>> = {
  'lost-replica': 'repair-blocked',
  decommission: 'decommission-blocked',
  spread: 'spread-blocked',
  'full-disk': 'disk-relief-blocked',
};

export function balancerFindings({ balancer }: HealthView): HealthFinding[] {
  return balancer?.blocked.flatMap(blockedFindings) ?? [];
}

function blockedFindings(blocked: BlockedMoves): HealthFinding[] {
  const { reason, cause, count, partitions, brokers } = blocked;
  // Skip the causes that the findings about offline partitions and about down brokers already explain.
  if (cause === 'no-majority' || (cause === 'broker-unavailable' && reason === 'lost-replica')) return [];
  const named = reason === 'full-disk' ? brokers.map(String) : partitions;
  return [
    { kind: kindsByReason[reason] ?? 'moves-blocked', severity: severityOf(blocked), ...describeBlockedMoves(blocked), count, named },
  ];
}

/**
 * Returns `degraded` only for a lost replica that cannot be rebuilt. Other findings already report a broker that is down or a majority in
 * one rack. A repair that lacks only a machine is a notice, because the cluster may have been made smaller on purpose.
 */
function severityOf({ reason, cause }: BlockedMoves): Severity {
  return reason === 'lost-replica' && cause !== 'no-machine' ? 'degraded' : 'notice';
}
