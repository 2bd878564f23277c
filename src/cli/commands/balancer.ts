/** `flotilla balancer status`: what the balancer is moving and why, and what it cannot repair. */

import { percent } from '../../base/format-value.ts';
import type { BalancerStatus, BrokerCapacity } from '../../client/index.ts';
import { describeBlockedMoves } from '../../contracts/blocked-moves.ts';
import { describeMove } from '../../contracts/move-reasons.ts';
import { nameOf } from '../cluster/moves.ts';
import { byteSize, count } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';
import { MAX_ROWS } from './reassign.ts';

export async function showBalancer(session: Session): Promise<void> {
  await using client = await session.connect();
  const status = await client.admin.balancerStatus(session.call);
  if (session.json) return void (await session.out.json(status));
  const sections = [headline(status)];
  if (status.brokers.length > 0) {
    sections.push(table(['BROKER', 'REPLICAS', 'LIMIT', 'USED', 'CAPACITY', 'FULL'], status.brokers.map(brokerRow), session.colour));
  }
  const { moves } = status;
  if (moves.length > 0) {
    const rows = moves.slice(0, MAX_ROWS).map((move) => [nameOf(move), move.replicas.join(), move.target.join(), describeMove(move)]);
    const more = moves.length > rows.length ? `\n… and ${moves.length - rows.length} more` : '';
    sections.push(table(['PARTITION', 'FROM', 'TO', 'WHY'], rows, session.colour) + more);
  }
  for (const blocked of status.blocked) {
    const { message, remedy } = describeBlockedMoves(blocked);
    const partitions = blocked.partitions.length === 0 ? '' : `\n  ${blocked.partitions.join(', ')}`;
    sections.push(`${message}${partitions}\n  ${remedy}`);
  }
  await session.out.line(sections.join('\n\n'));
}

function headline({ state, mode, waitingFor, pinnedPartitions }: BalancerStatus): string {
  const parts = [`${state}  mode ${mode}`];
  if (waitingFor !== undefined) parts.push(`waiting for ${waitingFor}`);
  if (pinnedPartitions > 0) parts.push(`${count(pinnedPartitions, 'partition')} pinned`);
  return parts.join('; ');
}

function brokerRow({ brokerId, replicas, maxReplicas, disk }: BrokerCapacity): (string | number)[] {
  const counts = [brokerId, replicas, maxReplicas ?? '?'];
  if (disk === undefined) return [...counts, '?', '?', '?'];
  const capacityBytes = Math.max(0, disk.capacityBytes);
  return [...counts, byteSize(disk.usedBytes), byteSize(capacityBytes), percent(capacityBytes === 0 ? 1 : disk.usedBytes / capacityBytes)];
}
