/** `flotilla cluster describe`. */

import { byId } from '../../admin/brokers.ts';
import { type Admin, type ClusterDescription, type TopicPartitionInfo, UnreachableBrokerError } from '../../client/index.ts';
import { brokerJson, machineColumn } from '../cluster/brokers.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

export type Health = 'healthy' | 'under-replicated' | 'leaderless';

export async function describeCluster(session: Session): Promise<void> {
  await using client = await session.connect();
  const cluster = await client.admin.describeCluster(session.call);
  const partitions = cluster.topics.flatMap((topic) => topic.partitions.map((partition) => ({ topic: topic.name, ...partition })));
  if (session.json) {
    const { clusterId, controllerId, controllerEpoch, voters, wantedControllers, quorumRecovery } = cluster;
    return void (await session.out.json({
      clusterId,
      controller: controllerId ?? 0,
      controllerEpoch,
      voters,
      wantedControllers,
      quorumRecovery,
      brokers: byId(cluster.brokers).map(brokerJson),
      topics: cluster.topics.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map((each) => ({ ...each, leader: each.leader ?? 0, health: health(cluster, each) })),
      })),
    }));
  }
  const epoch = cluster.controllerEpoch === 0 ? '' : ` in epoch ${cluster.controllerEpoch}`;
  const controller = cluster.controllerId === undefined ? 'nobody' : `broker ${cluster.controllerId}${epoch}`;
  await session.out.line(`cluster ${cluster.clusterId}; ${controller} leads the metadata quorum of ${cluster.voters.join(', ')}\n`);
  const machines = machineColumn(cluster.brokers);
  const brokers = byId(cluster.brokers).map(({ brokerId: id, address, rack, machine, alive }) => [
    id,
    address,
    rack ?? '-',
    ...machines.cell(machine),
    alive ? 'alive' : 'dead',
    partitions.filter(({ leader }) => leader === id).length,
    partitions.filter(({ replicas }) => replicas.includes(id)).length,
  ]);
  await session.out.line(table(['BROKER', 'ADDRESS', 'RACK', ...machines.heading, 'STATE', 'LEADS', 'REPLICAS'], brokers, session.colour));
  const rows = partitions.map((partition) => [
    partition.topic,
    partition.partition,
    partition.leader ?? 'none',
    partition.leaderEpoch,
    partition.replicas.join(','),
    health(cluster, partition),
  ]);
  const headings = ['TOPIC', 'PARTITION', 'LEADER', 'EPOCH', 'REPLICAS', 'HEALTH'];
  if (rows.length > 0) await session.out.line(`\n${table(headings, rows, session.colour)}`);
  await noteWrongAddresses(session, client.admin);
}

/** Warns about advertised addresses in the table that are unreachable. This runs last because such an address takes seconds to time out. */
async function noteWrongAddresses(session: Session, admin: Admin): Promise<void> {
  const responses = await admin.brokerReports(session.call).catch(() => []);
  for (const { report } of responses) if (report instanceof UnreachableBrokerError) session.note(`\n${report.message}`);
}

export function health(cluster: Pick<ClusterDescription, 'brokers'>, partition: TopicPartitionInfo): Health {
  const alive = new Set(cluster.brokers.filter((broker) => broker.alive).map(({ brokerId }) => brokerId));
  if (partition.leader === undefined || !alive.has(partition.leader)) return 'leaderless';
  return partition.replicas.every((id) => alive.has(id)) ? 'healthy' : 'under-replicated';
}
