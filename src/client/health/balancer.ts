/** Findings from the balancer's report: repairs that are not possible, and the mode of an upgraded cluster. */
import { BALANCER_MODE, type BlockedMoves } from '../../base/balancer-status.ts';
import { describeBlockedMoves } from '../../base/blocked-moves.ts';
import type { Finding, Severity } from './findings.ts';
import type { HealthView } from './view.ts';

const kindsByReason: Readonly<Partial<Record<BlockedMoves['reason'], string>>> = {
  'lost-replica': 'repair-blocked',
  decommission: 'decommission-blocked',
  spread: 'spread-blocked',
  'full-disk': 'disk-relief-blocked',
};

export function balancerFindings({ balancer }: HealthView): Finding[] {
  if (balancer === undefined) return [];
  const findings = balancer.blocked.flatMap(blockedFindings);
  if (balancer.mode === 'repair' && balancer.isDefaultMode) {
    const upgrade = balancer.protects ? '' : '`flotilla feature upgrade` once all brokers are upgraded, and then ';
    findings.push({
      kind: 'balancer-repairs-only',
      severity: 'notice',
      message: 'This cluster was upgraded, so its balancer only repairs. A broker that joins or returns does not get its share by itself.',
      remedy: `Run ${upgrade}\`flotilla config set cluster ${BALANCER_MODE}=full\`. To keep the present behaviour without this notice, set it to repair.`,
      count: 1,
      named: [],
    });
  }
  return findings;
}

function blockedFindings(blocked: BlockedMoves): Finding[] {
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
