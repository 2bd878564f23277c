/** Registers the services that a broker provides over each protocol. */

import { FlotillaError } from '../../base/errors.ts';
import { assertAllBound } from '../../base/late.ts';
import { MAX_INSPECTED_BYTES } from '../../record/cleaning.ts';
import type { Logins } from '../access/logins/logins.ts';
import { controllerIds } from '../membership/controllers.ts';
import { LEADERS_WITHIN_MS, type Readiness, readinessOf } from '../membership/readiness.ts';
import { type ObservedComponents, observe } from '../metrics/observation.ts';
import type { BrokerOperations } from '../operations/broker-operations.ts';
import { FlowOperations } from '../operations/flows/flows.ts';
import { RetentionLossDetector } from '../operations/flows/retention-loss-detector.ts';
import { ClassicGroupOperations } from '../operations/groups/classic-groups.ts';
import { GroupOperations } from '../operations/groups/groups.ts';
import { HeartbeatMembers } from '../operations/groups/heartbeat-members.ts';
import { StreamsGroupOperations } from '../operations/groups/streams-groups.ts';
import { StreamsTopics } from '../operations/groups/streams-topics.ts';
import { ProducerIds } from '../operations/produce/producer-ids.ts';
import { SchemaOperations } from '../operations/schemas.ts';
import { DelegationTokens } from '../operations/security/delegation-tokens.ts';
import { awaitsInitialUsers } from '../operations/security/initial-users.ts';
import { TransactionOperations } from '../operations/transactions/transactions.ts';
import { adminHandlers } from '../rpc/admin.ts';
import { describeConfigsHandler } from '../rpc/describe-configs.ts';
import { fetchHandler } from '../rpc/fetch-stream.ts';
import { flowHandlers } from '../rpc/flows.ts';
import { groupHandlers } from '../rpc/groups.ts';
import { healthHandler } from '../rpc/health.ts';
import { listOffsetsHandler } from '../rpc/list-offsets.ts';
import { produceHandler } from '../rpc/produce-stream.ts';
import { schemaHandlers } from '../rpc/schemas.ts';
import { scrubHandler } from '../rpc/scrub.ts';
import { securityHandlers } from '../rpc/security.ts';
import { surveyHandlers } from '../rpc/survey.ts';
import { transactionPeersHandler } from '../rpc/transaction-peers.ts';
import { transactionHandlers } from '../rpc/transactions.ts';
import type { BrokerComponents } from './components.ts';
import type { Features } from './features.ts';
import type { Quorum } from './quorum.ts';

/** Registers the Health call. It is served before the broker has joined, so that operators can ask why it does not come up. */
export function serveHealth({ assemblyContext, hosted, quorum, maintenance }: BrokerComponents, readiness: () => Readiness): void {
  const { host, storage, dispatcher } = assemblyContext;
  const { broker: context, clock, diskMonitor: disk } = hosted;
  const { incarnation } = storage;
  const { scrubber } = maintenance;
  const { certificates, exposedListeners } = assemblyContext.options;
  const controllerId = () => controllerIdOf(quorum);
  dispatcher.addUnary(
    healthHandler({
      context,
      clock,
      host,
      incarnation,
      disk,
      scrubber,
      controllerId,
      readiness,
      balancer: () => quorum.quorum.controller?.balancerReport(),
      certificates,
      exposedListeners,
      connectionUsage: assemblyContext.connectionUsage,
    }),
  );
}

/**
 * Builds the client operations and registers their handlers. Called only once the broker has joined its cluster, because with old metadata
 * it would tell clients that their topics do not exist.
 */
export function serveClients(all: BrokerComponents, features: Features, logins: Logins, stopping: AbortSignal): void {
  const { assemblyContext, hosted, quorum, membership, security, callerChannels } = all;
  const { dynamic } = assemblyContext;
  logins.follow(assemblyContext.metadata, all.security.claims.seen);
  const { broker: context, coordinators } = hosted;
  const groupOptions = { context, coordinators, topic: membership.offsetsTopic };
  const groups = new GroupOperations(groupOptions);
  const { controller, local, hint } = quorum;
  const producerIds = new ProducerIds({ broker: context, controller, local, hint });
  const transactions = new TransactionOperations({
    context,
    coordinators: hosted.transactionCoordinators,
    producerIds,
    orphans: hosted.orphans,
    topic: membership.transactionsTopic,
    offsetsTopic: membership.offsetsTopic,
  });
  const schemas = new SchemaOperations(context, all.schemas.registry);
  const settings = { broker: context, controller, local, hint, dynamic, others: hosted.others };
  const operations = {
    ...settings,
    logins,
    groups,
    streamsGroups: new StreamsGroupOperations(groupOptions, new StreamsTopics(settings, stopping)),
    classicGroups: new ClassicGroupOperations(groupOptions),
    heartbeatMembers: new HeartbeatMembers(groupOptions),
    disk: hosted.diskMonitor,
    cryptography: assemblyContext.options.cryptography,
    delegationTokens: new DelegationTokens(security.context, hosted.clock),
    producerIds,
    transactions,
    schemas,
    callerChannels,
    stopping,
  };
  addHandlers(all, operations);
  serveFlows(all, operations);
  features.serve(operations);
  assertAllBound(context.late);
  assertAllBound(assemblyContext.moduleListeners);
}

function serveFlows({ assemblyContext: { options, dispatcher }, callerChannels }: BrokerComponents, operations: BrokerOperations): void {
  const { openFlows, environment, compression, crc32c, cryptography, log } = options;
  const open = async () => {
    if (openFlows === undefined) throw new FlotillaError('UNSUPPORTED_VERSION', 'This broker was built without findings.');
    const { bootstrap, connect } = callerChannels.own();
    return openFlows(
      { environment, connect, compression, crc32c, cryptography, maxDecompressedBytes: MAX_INSPECTED_BYTES },
      bootstrap,
      log,
    );
  };
  const { broker: context, stopping } = operations;
  const flows = new FlowOperations(context, open, stopping);
  dispatcher.addUnary(...flowHandlers(context, flows));
  const hasFindings = openFlows !== undefined;
  context.late.findings.bind(hasFindings ? flows : undefined);
  context.late.lossDetector.bind(hasFindings ? new RetentionLossDetector(operations, flows) : undefined);
}

function addHandlers(all: BrokerComponents, operations: BrokerOperations): void {
  const { assemblyContext, hosted, quorum, maintenance, security } = all;
  const { dispatcher, host, dynamic } = assemblyContext;
  const { broker: context, groups, transactions, schemas } = operations;
  const ofGroups = groupHandlers(context, groups);
  dispatcher.addStreams(
    produceHandler(context),
    fetchHandler(context),
    transactionPeersHandler(context, hosted.peerAt),
    ...ofGroups.streams,
  );
  dispatcher.addUnary(
    listOffsetsHandler(context),
    ...surveyHandlers(context),
    scrubHandler(context, maintenance.scrubber, host),
    describeConfigsHandler(hosted, dynamic),
    ...adminHandlers({ ...hosted, ...quorum, host }),
    ...securityHandlers(security.context),
    ...ofGroups.unary,
    ...transactionHandlers(context, transactions),
    ...schemaHandlers(context, schemas, all.schemas.leader),
  );
}

export function readinessOfComponents({ assemblyContext, hosted, quorum }: BrokerComponents): () => Readiness {
  const { options, metadata, host, storage, stopping } = assemblyContext;
  const { environment, config } = options;
  const { assignedReplicas } = hosted.broker;
  const startedMs = environment.monotonicMs();
  let wasReady = false;
  return () => {
    // Missing leaders count only during startup. A later election is no reason to take the broker out of service.
    const isStarting = !wasReady && environment.monotonicMs() - startedMs < LEADERS_WITHIN_MS;
    const { replicaState } = quorum.quorum;
    const now = readinessOf({
      image: metadata.image,
      brokerId: config.nodeId,
      incarnation: storage.incarnation,
      opening: assignedReplicas.unopened,
      leaderless: isStarting ? host.leaderless : 0,
      metadataReplica: replicaState === 'leaderless' && !isStarting ? 'working' : replicaState,
      stopping: stopping(),
      awaitsUsers: awaitsInitialUsers(config.security, metadata.image),
    });
    wasReady ||= now.ready;
    return now;
  };
}

export function observeComponents(
  { assemblyContext, hosted, quorum, maintenance }: BrokerComponents,
  features: Features,
): Promise<ObservedComponents> {
  const { host, transport, storage, metadata, options } = assemblyContext;
  const { broker: context, others, diskMonitor: disk, coordinators, transactionCoordinators, orphans } = hosted;
  const { retention, cleaner } = maintenance;
  return observe({
    context,
    others,
    host,
    transport,
    disk,
    retention,
    cleaner,
    fileThreadWaits: options.disk.threadWaits,
    coordinators,
    transactionCoordinators,
    orphans,
    observeFeatures: features.observe,
    wal: storage.wal,
    controllerId: () => controllerIdOf(quorum),
    controllerIds: () => controllerIds(metadata.image, options.config),
  });
}

/** Returns the broker that is known to lead the metadata quorum, or 0 if there is none. */
function controllerIdOf({ hint }: Quorum): number {
  return hint()?.brokerId ?? 0;
}
