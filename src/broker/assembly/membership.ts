/** Assembles the parts for cluster membership: registration, reassignments, internal topics, draining and shutdown. */

import { onOneMachine } from '../../base/failure-domains.ts';
import { type BrokerId, decodeGroupKey, type GroupKey } from '../../base/ids.ts';
import { leaderRacksOf, rackRank } from '../../base/leader-racks.ts';
import { OffsetsTopic } from '../coordinators/groups/offsets-topic.ts';
import type { CoordinatorTopic } from '../coordinators/topic.ts';
import { createTransactionsTopic } from '../coordinators/transactions/coordinators.ts';
import { acceptsLeaderships, Drain } from '../membership/drain.ts';
import { LagReports } from '../membership/lag-reports.ts';
import { type LeaderTransferOptions, transferAllLeaderships } from '../membership/leader-transfer.ts';
import { Reassignments } from '../membership/reassignments.ts';
import { Registration } from '../membership/registration.ts';
import { UsageReporter } from '../membership/usage-reporter.ts';
import type { AssemblyContext } from './context.ts';
import type { HostedPartitions } from './partitions.ts';
import type { LifecyclePart } from './parts.ts';
import type { Quorum } from './quorum.ts';

/** The share of the shutdown deadline that leadership transfers may use. */
const LEADER_TRANSFER_SHARE = 0.5;

/** The services that keep this broker registered, report its replicas, and maintain the internal topics. */
export interface Membership {
  readonly registration: Registration;
  readonly usageReporter: UsageReporter;
  readonly reassignments: Reassignments;
  readonly lagReports: LagReports;
  readonly offsetsTopic: OffsetsTopic;
  readonly transactionsTopic: CoordinatorTopic;
  /** Transfers leaderships to other brokers at shutdown. */
  readonly leaderships: LifecyclePart;
  readonly drain: Drain;
}

export function assembleMembership(
  assemblyContext: AssemblyContext,
  { broker, coordinators, transactionCoordinators, diskMonitor }: HostedPartitions,
  { controller }: Quorum,
): Membership {
  const { options, storage, metadata, dynamic, moduleListeners } = assemblyContext;
  const { config, environment, log } = options;
  const { partitions, assignedReplicas } = broker;
  const registration = createRegistration(assemblyContext, broker, controller);
  const usageReporter = new UsageReporter({
    partitions,
    disk: diskMonitor,
    metadata,
    environment,
    overheadGrowthBytes: () => storage.overheadGrowthBytes,
    backlog: () => assignedReplicas.backlog,
    deleteDelayMs: () => dynamic.now.deleteDelayMs,
    report: (usage) => registration.reportUsage(usage),
  });
  const reassignments = new Reassignments({
    brokerId: config.nodeId,
    incarnation: storage.incarnation,
    controller,
    partitions,
    failed: () => assignedReplicas.failed(),
    metadata,
    environment,
    log,
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
  });
  moduleListeners.leadershipChanged.bind((partition) => {
    registration.leadershipChanged(partition);
    broker.late.features.value.leadershipChanged(partition);
    reassignments.changed();
  });
  moduleListeners.failedChanged.bind(() => reassignments.changed());
  const voters = config.voters.map((voter) => voter.brokerId);
  const topicContext = { controller, metadata, environment, log, voters, requestTimeoutMs: () => dynamic.now.requestTimeoutMs };
  const lagReports = new LagReports({
    ...topicContext,
    brokerId: config.nodeId,
    incarnation: storage.incarnation,
    host: assemblyContext.host,
    partitions,
  });
  const offsetsTopic = new OffsetsTopic({
    ...topicContext,
    config: () => dynamic.now.groups,
    leadsFirstPartition: () => coordinators.leads(0),
  });
  const transactionsTopic = createTransactionsTopic(() => dynamic.now.transactions, {
    ...topicContext,
    leadsFirstPartition: () => transactionCoordinators.leads(0),
  });
  const handOver = leaderTransferOptions(assemblyContext);
  const leaderships = {
    stop: async (leftMs: number) => {
      registration.announceStop();
      log.info('broker.handed-over', { left: await transferAllLeaderships(handOver, leftMs * LEADER_TRANSFER_SHARE) });
    },
  };
  return {
    registration,
    usageReporter,
    reassignments,
    lagReports,
    offsetsTopic,
    transactionsTopic,
    leaderships,
    drain: new Drain({ ...handOver, metadata }),
  };
}

export function leaderTransferOptions({ options, host, metadata }: AssemblyContext): LeaderTransferOptions {
  const { config, environment, log } = options;
  const own = { brokerId: config.nodeId, machine: config.machine };
  const sharesMachine = (brokerId: BrokerId) => onOneMachine(own, metadata.image.brokers.get(brokerId));
  const rankOf = (group: GroupKey, brokerId: BrokerId) => {
    const { topics, brokers } = metadata.image;
    const topic = topics.get(decodeGroupKey(group).topicId);
    return topic === undefined ? 0 : rackRank(leaderRacksOf(topic), brokers.get(brokerId)?.rack);
  };
  return { host, brokerId: config.nodeId, environment, log, takes: acceptsLeaderships(metadata), sharesMachine, rankOf };
}

function createRegistration(
  assemblyContext: AssemblyContext,
  { partitions, assignedReplicas }: HostedPartitions['broker'],
  controller: Quorum['controller'],
): Registration {
  const { options, dataDirectory, advertised, storage, localBroker, metadata, dynamic, refused } = assemblyContext;
  const { config, environment, log } = options;
  return new Registration({
    registration: {
      brokerId: config.nodeId,
      directoryId: dataDirectory.directoryId,
      incarnation: storage.incarnation,
      earlier: assemblyContext.earlierIncarnations,
      rack: config.rack,
      machine: config.machine,
      listeners: advertised,
      peerAddress: localBroker.peerAddress,
      roles: config.roles,
    },
    controller,
    partitions,
    backlog: () => assignedReplicas.backlog,
    metadata,
    environment,
    log,
    get maxReplicas() {
      return dynamic.now.maxReplicas;
    },
    get heartbeatIntervalMs() {
      return dynamic.now.heartbeatIntervalMs;
    },
    get requestTimeoutMs() {
      return dynamic.now.requestTimeoutMs;
    },
    refused,
  });
}
