/**
 * Builds a report for a broker whose release lacks the Health call, for rolling upgrades. The controller id and metadata index come from
 * Metadata, and the replicas from DescribeReplicas, page by page. The report has nothing else about the broker itself, and does not show
 * whether a partition rejects records because of min.insync.replicas.
 */
import { create } from '@bufbuild/protobuf';
import { parseGroupName } from '../../base/group-name.ts';
import { Admin, MetadataRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { DescribeReplicasRequestSchema } from '../../gen/flotilla/v1/raft_groups_pb.ts';
import type { RpcChannel } from '../../rpc/types.ts';
import { fromWire } from '../cluster/calls.ts';
import type { BrokerCallOptions } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { type OwnedReplica, readReplica } from '../raft/wire.ts';
import type { BrokerReport, ReplicaReport, ReplicaTrouble } from './reports.ts';

const IN_SYNC: readonly number[] = [];

export async function fetchLegacyReport(
  channel: RpcChannel,
  brokerId: number,
  replicas: boolean,
  options: BrokerCallOptions,
): Promise<BrokerReport> {
  const { controllerId, metadataIndex } = await channel.unary(
    Admin.method.metadata,
    create(MetadataRequestSchema, { topics: [NO_TOPIC] }),
    options,
  );
  const byTopic = new Map<string, Map<number, ReplicaReport>>();
  const found: ReplicaTrouble[] = [];
  let after = '';
  let more = replicas;
  while (more) {
    const page = await channel.unary(Admin.method.describeReplicas, create(DescribeReplicasRequestSchema, { after }), options);
    if (page.error !== undefined) throw fromWire(page.error);
    for (const wire of page.replicas) {
      const owned = readReplica(wire, brokerId, 0);
      const trouble = olderTrouble(wire.group, owned);
      if (trouble !== undefined) found.push(trouble);
      if (trouble === undefined || trouble.kind === 'damaged') addOlder(byTopic, wire.group, owned);
    }
    after = page.replicas.at(-1)?.group ?? '';
    more = page.more && page.replicas.length > 0;
  }
  return {
    release: undefined,
    incarnation: undefined,
    features: undefined,
    featureLevel: undefined,
    disk: undefined,
    scrub: undefined,
    controllerId,
    controllers: [],
    metadataIndex: Number(metadataIndex),
    brokers: [],
    notReady: [],
    replicas: byTopic,
    troubles: found,
    troubleCount: found.length,
  };
}

function addOlder(byTopic: Map<string, Map<number, ReplicaReport>>, group: string, { topicId, replica }: OwnedReplica): void {
  let topic = byTopic.get(topicId);
  if (topic === undefined) {
    topic = new Map();
    byTopic.set(topicId, topic);
  }
  const { brokerId, role, ready, leader, inSync, configuration } = replica;
  const leads = role === 'leader' && ready;
  const lagging = leads
    ? (configuration?.voters ?? []).flatMap((voter) => (inSync.includes(voter.brokerId) ? [] : [voter.brokerId]))
    : IN_SYNC;
  const reportedLeader = leader === undefined || leader.brokerId === brokerId ? 0 : leader.brokerId;
  topic.set(parseGroupName(group).partition, { leader: leads ? brokerId : reportedLeader, lagging, refusesRecords: false });
}

function olderTrouble(group: string, { replica }: OwnedReplica): ReplicaTrouble | undefined {
  const { notOpen, quarantined, damage, onProbation } = replica;
  if (notOpen !== undefined) return { group, kind: notOpen.startsWith('it is not open yet') ? 'opening' : 'failed', detail: notOpen };
  if (quarantined !== undefined) return { group, kind: 'quarantined', detail: quarantined };
  if (onProbation) return { group, kind: 'on-probation', detail: 'it could not prove that its log is complete' };
  return damage === undefined ? undefined : { group, kind: 'damaged', detail: damage };
}
