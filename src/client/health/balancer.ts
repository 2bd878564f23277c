/** Findings from the balancer's report: the repairs that are not possible. */
import type { BlockedMoves } from '../../contracts/balancer-status.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import type { HealthKind } from '../../contracts/health-kinds.ts';
import { finding, type HealthFinding, withSeverity } from './findings.ts';
import type { HealthView } from './view.ts';

const kindsByReason: Readonly<Partial<Record<BlockedMoves['reason'], HealthKind>>> = {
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
  const { message, remedy } = describeBlockedMoves(blocked);
  const findings = finding(kindsByReason[reason] ?? 'moves-blocked', { count, named }, message, remedy);
  // A repair that lacks only a machine is a notice, because the cluster may have been made smaller on purpose.
  return cause === 'no-machine' ? withSeverity('notice', findings) : findings;
}
