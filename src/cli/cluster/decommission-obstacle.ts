/** Asks the balancer why it cannot empty the brokers that are being decommissioned. */

import { readBalancerStatus } from '../../admin/balancer-status.ts';
import type { Admin, BrokerInfo } from '../../client/index.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import type { Call } from '../session.ts';

/** Returns the reason and what is needed. Returns undefined if the replicas of `leaving` can move, or if that is not known. */
export async function findObstacle(admin: Admin, leaving: readonly BrokerInfo[], call: Call): Promise<string | undefined> {
  // If a leaving broker is down, also consider blocked `lost-replica` moves, which is how the balancer treats its replicas.
  const hasLostReplicas = leaving.some(({ alive }) => !alive);
  const { blocked = [] } = (await readBalancerStatus(admin, call)) ?? {};
  const relevant = blocked.filter(({ reason }) => reason === 'decommission' || (reason === 'lost-replica' && hasLostReplicas));
  const texts = relevant.map(describeBlockedMoves).map(({ message, remedy }) => `${message}\n  ${remedy}`);
  return texts.length === 0 ? undefined : texts.join('\n  ');
}
