/** Assembles this broker's part in the metadata quorum, and the route to the active controller. */

import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, METADATA_GROUP, type TopicId } from '../../base/ids.ts';
import { tombstoneRecords } from '../../bucket/tombstones.ts';
import { QuorumController } from '../../controller/controller.ts';
import { controllerService } from '../../controller/controller-service.ts';
import { checkLeaderRacks } from '../../controller/leader-racks.ts';
import { type ControllerRouter, routeController } from '../../controller/remote-controller.ts';
import { checkEncryptionAtLevel } from '../config/backup-encryption.ts';
import { topicSettings, validateDynamicConfig } from '../config/dynamic-config.ts';
import { checkTiering } from '../config/tiering-rules.ts';
import { validateTopicConfig, withoutUnknown } from '../config/topic-config.ts';
import { allAddresses, controllerAddresses, controllerHint } from '../membership/controllers.ts';
import { MetadataQuorum } from '../membership/metadata-quorum.ts';
import { transferLeadershipOf } from '../operations/cluster/transfer-leadership.ts';
import type { ControllerContext } from '../operations/decisions.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import type { AssemblyContext } from './context.ts';

/** This broker's replica of the metadata log, and its route to the active controller. */
export interface Quorum extends ControllerContext {
  readonly controller: ControllerRouter;
  readonly quorum: MetadataQuorum;
}

export function joinQuorum(assemblyContext: AssemblyContext, cluster: ClusterContext): Quorum {
  const { options, dataDirectory, localBroker, metadata, host, storage, store, outdated, dispatcher, fatal } = assemblyContext;
  const { config, environment, connect, log } = options;
  const { clusterId } = assemblyContext.cluster;
  const hint = () => controllerHint(quorum.replica, metadata.image, localBroker, controller.address);
  const controller = routeController({
    local: () => (quorum.controller?.active ? quorum.controller : undefined),
    leaderAddress: () => (hint()?.brokerId === config.nodeId ? undefined : hint()?.address),
    // While the metadata replica waits for this process to be registered, its metadata is stale and may list old controller addresses. So
    // try all brokers.
    addresses: () =>
      quorum.awaitsRegistration ? allAddresses(metadata.image, localBroker) : controllerAddresses(metadata.image, localBroker),
    clusterId,
    connect,
    environment,
  });
  const quorum = new MetadataQuorum({
    config,
    localBroker,
    cluster: assemblyContext.cluster,
    access: dataDirectory.access,
    directoryId: dataDirectory.directoryId,
    incarnation: storage.incarnation,
    hasLog: storage.groups().includes(METADATA_GROUP),
    host,
    outdated: outdated?.isMetadataUnchecked ? outdated : undefined,
    store,
    metadata,
    openController: () => openController(assemblyContext, cluster, () => controller.leaderChanged()),
    connect,
    environment,
    log,
    failed: fatal,
  });
  const local = () => {
    if (quorum.controller !== undefined) return quorum.controller;
    throw new FlotillaError('NOT_CONTROLLER', 'This broker is not a member of the metadata quorum.');
  };
  const clientOptions = { clusterId, leader: hint, metadata, environment, logger: log };
  const service = controllerService({ ...clientOptions, controller: local, replica: () => quorum.replica });
  dispatcher.addUnary(...service.unary);
  dispatcher.addStreams(...service.streams);
  dispatcher.addClientListenerHandlers(controllerService({ ...clientOptions, controller: onListenerForClients, replica: () => undefined }));
  return { broker: cluster.broker, controller, quorum, local, hint };
}

/**
 * Refuses a controller call that arrives on a client listener. A broker that was configured with that address gets the same response as
 * from a broker outside the quorum: the id and address of the leader, and one copy of the metadata. Once the broker is secured or the
 * metadata contains secrets, rpc/login-gate.ts blocks these calls before they get here.
 */
function onListenerForClients(): never {
  throw new FlotillaError('NOT_CONTROLLER', 'This listener is for clients. Brokers must use the listener in inter.broker.listener.name.');
}

/** Opens the controller, with the inputs that it needs in addition to the metadata. */
function openController(assemblyContext: AssemblyContext, cluster: ClusterContext, leaderChanged: () => void): Promise<QuorumController> {
  const { options, metadata, store, localBroker, identifyAt } = assemblyContext;
  const { config, environment, crc32, log } = options;
  const { broker } = cluster;
  return QuorumController.open({
    environment,
    logger: log,
    store,
    metadata,
    settings: controllerSettings(broker),
    cluster: assemblyContext.cluster,
    checksum: (payload) => crc32(payload),
    validateTopicConfig: (configs, before) => {
      const { topicDefaults, remote } = broker.config;
      const after = { own: configs, config: validateTopicConfig(withoutUnknown(configs, before), topicDefaults) };
      checkLeaderRacks(metadata.image, configs, before);
      checkTiering(after, before && topicSettings(before, topicDefaults), remote.url !== undefined);
    },
    validateBrokerConfigs: (image, set, after) => validateDynamicConfig(config, image, set, after),
    validateFeatureLevel: (image) => checkEncryptionAtLevel(broker.config, image),
    tombstoneRecords: broker.remote && tombstoneRecords,
    transfer: (topicId: TopicId, partition: number, to: BrokerId, timeoutMs: number) =>
      transferLeadershipOf(cluster, topicId, { timeoutMs, forwarded: false, signal: undefined }, { partition, to }),
    mayLead: (brokerId: BrokerId) => assemblyContext.host.mayLead(brokerId),
    isBusy: (brokerId: BrokerId) => assemblyContext.host.isBusy(brokerId),
    here: { brokerId: config.nodeId, peerAddress: localBroker.peerAddress, addresses: [...assemblyContext.advertised.values()] },
    identify: identifyAt,
    peerAddresses: () => allAddresses(metadata.image, localBroker),
    leaderChanged,
    failed: broker.fatal,
  });
}

function controllerSettings(broker: ClusterContext['broker']) {
  return {
    get brokerSessionTimeoutMs() {
      return broker.config.sessionTimeoutMs;
    },
    get replaceAfterMs() {
      return broker.config.replaceAfterMs;
    },
    get balancerMode() {
      return broker.config.balancer.mode;
    },
    get balancerSettleMs() {
      return broker.config.balancer.settleMs;
    },
    get leaderRebalance() {
      return broker.config.leaderRebalance;
    },
    get leaderCheckIntervalMs() {
      return broker.config.leaderCheckIntervalMs;
    },
    get defaultPartitions() {
      return broker.config.numPartitions;
    },
    get defaultReplicationFactor() {
      return broker.config.defaultReplicationFactor;
    },
  };
}

/** Returns the controller if this broker is the active one. */
export function activeController({ quorum: { controller } }: Quorum): QuorumController | undefined {
  return controller?.active ? controller : undefined;
}
