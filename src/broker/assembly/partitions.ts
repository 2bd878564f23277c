/** Assembles the partitions that this broker holds, and the context that operations on them share. */

import { TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import { BrokerAuthorizer } from '../access/authorization/broker-authorizer.ts';
import { streamsSettingsWith } from '../config/group-settings.ts';
import { type QueueSettings, queueSettings } from '../config/queue-settings.ts';
import { GroupCoordinators, type GroupCoordinatorsOptions } from '../coordinators/groups/coordinators.ts';
import { DiskMonitor } from '../maintenance/disk-monitor.ts';
import { partialRetentionOf } from '../maintenance/partial-retention.ts';
import { addressOf } from '../membership/controllers.ts';
import { fromFloor } from '../membership/floor.ts';
import type { BrokerContext } from '../operations/context.ts';
import { ProduceLoad } from '../operations/fetch/catch-up-reads.ts';
import { FetchLoad } from '../operations/fetch/fetch-load.ts';
import { fetchRetained } from '../operations/groups/retained-records.ts';
import { createLateModules, type LateModules } from '../operations/late-modules.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { Admission } from '../operations/produce/admission.ts';
import { BatchValidator } from '../operations/produce/batch-validator.ts';
import type { RemoteStorage } from '../operations/remote-storage.ts';
import { AssignedReplicas } from '../partition/assigned-replicas.ts';
import { HotKeys } from '../partition/hot-keys.ts';
import { Partitions } from '../partition/partitions.ts';
import { BrokerChannels } from '../rpc/other-brokers.ts';
import { ClientMetrics } from '../telemetry/client-metrics.ts';
import { SteadyClock } from '../time/steady-clock.ts';
import { TrustedClock } from '../time/trusted-clock.ts';
import type { AssemblyContext } from './context.ts';
import { assembleRemoteStorage } from './remote.ts';
import { assembleTransactions, type TransactionComponents } from './transactions.ts';

/**
 * Producers are paused when the bytes waiting for the disk reach this fraction of Raft's limit. The rest is room for the batches that
 * arrive in the same turn of the event loop.
 */
const DISK_SHARE = 7 / 8;

/** This broker's partitions, with the coordinators that run on them. */
export interface HostedPartitions extends ClusterContext, TransactionComponents {
  readonly others: BrokerChannels;
  readonly clock: TrustedClock;
  readonly coordinators: GroupCoordinators;
  readonly diskMonitor: DiskMonitor;
}

export function assemblePartitions(assemblyContext: AssemblyContext): HostedPartitions {
  const { options, metadata, dynamic, moduleListeners, localBroker, dispatcher, audit, fatal } = assemblyContext;
  const { config, environment, connect, compression, crc32, crc32c, log } = options;
  const { nodeId: brokerId } = config;
  const diskMonitor = watchDisk(assemblyContext);
  const hotKeys = new HotKeys({
    environment,
    compression,
    get enabled() {
      return dynamic.now.keySampling;
    },
  });
  const clock = new TrustedClock(environment, log);
  const checksum = (payload: Uint8Array) => crc32(payload);
  const settingsOf = (groupId: string) => queueSettings(dynamic.now.queues, metadata.image.groupConfigs.get(groupId));
  const coordinators: GroupCoordinators = coordinateGroups(assemblyContext, clock, settingsOf, (topicId) =>
    fetchRetained({ broker, others }, topicId),
  );
  const partitions = new Partitions(brokerId, metadata, () => assemblyContext.host.keepAlive());
  const others = new BrokerChannels({
    brokerId,
    connect,
    ownService: assemblyContext.dispatcher,
    environment,
    addressOf: (id) => addressOf(metadata.image, localBroker, id),
  });
  const transactions = assembleTransactions(assemblyContext, { partitions, groups: coordinators, others, clock });
  const late = createLateModules();
  const remote = assembleRemoteStorage(assemblyContext, clock, late);
  const assignedReplicas = assignReplicas(assemblyContext, {
    partitions,
    clock,
    hotKeys,
    coordinators,
    diskMonitor,
    remote,
    late,
    ...transactions,
  });
  const { compute } = options;
  const parts: Omit<BrokerContext, 'config'> = {
    fileConfig: dynamic.file,
    partitions,
    assignedReplicas,
    remote,
    coordinators,
    late,
    transactions: transactions.router,
    steadyClock: new SteadyClock(environment),
    validator: new BatchValidator({
      environment,
      compression,
      crc32c,
      compute,
      maxDecompressedBytes: config.requestBudgetBytes,
      recordChecks: late.recordChecks,
    }),
    metadata,
    authorizer: new BrokerAuthorizer({ security: config.security, metadata, environment, audit }),
    audit,
    quotas: assemblyContext.quotas,
    environment,
    admission: createAdmission(assemblyContext),
    produceLoad: new ProduceLoad(),
    fetchLoad: new FetchLoad(),
    hotKeys,
    requests: dispatcher.requests,
    clientMetrics: new ClientMetrics({ metadata, environment, compression, crc32: checksum, config: () => dynamic.now.clientMetrics }),
    autoCreated: new Map(),
    partialRetention: (partition) => partialRetentionOf(assemblyContext.host, partition),
    compression,
    crc32: checksum,
    crc32c,
    log,
    fatal,
  };
  // Add the `config` getter afterwards. In the literal, it would make V8 store the context as a slow hash table.
  const broker = Object.defineProperty(parts, 'config', { get: () => dynamic.now, enumerable: true }) as BrokerContext;
  audit.follow(() => dynamic.now);
  moduleListeners.quarantined.bind((group, replicaId) => assignedReplicas.quarantined(group, replicaId));
  return { broker, others, clock, coordinators, diskMonitor, ...transactions };
}

function coordinateGroups(
  { options, metadata, dynamic, fatal }: AssemblyContext,
  clock: TrustedClock,
  settingsOf: (groupId: string) => QueueSettings,
  fetchRetained: GroupCoordinatorsOptions['fetchRetained'],
): GroupCoordinators {
  const { config, environment, crc32, log } = options;
  return new GroupCoordinators({
    metadata,
    environment,
    log,
    clock,
    checksum: (payload) => crc32(payload),
    config: () => dynamic.now.groups,
    fetchRetained,
    failed: fatal,
    shareLimits: (groupId) => ({ sessionTimeoutMs: settingsOf(groupId).sessionTimeoutMs, maxMembers: dynamic.now.queues.maxMembers }),
    streamsSettings: (groupId) => streamsSettingsWith(dynamic.now.groups.streams, metadata.image.groupConfigs.get(groupId)),
    hidesTopics: config.security.hasAuthorizer,
  });
}

function createAdmission({ options, dynamic, host, raft, parts }: AssemblyContext): Admission {
  const admission = new Admission({
    environment: options.environment,
    limits: () => dynamic.now.connections,
    budgetScale: options.config.budgetScale,
    // Do not hold batches back while the disk is stalled. Their clients must get the refusals that send them to the new leaders.
    isDiskBehind: () => host.pendingDiskBytes > raft.maxPendingDiskBytes * DISK_SHARE && !host.diskStalls,
    isDiskSlow: () => !host.isDiskFresh(options.config.nodeId),
    smallWriters: host.smallWriters,
  });
  parts.add('admission', admission);
  return admission;
}

function watchDisk({ options, dynamic, storage, host, moduleListeners }: AssemblyContext): DiskMonitor {
  const { config, environment, disk, log } = options;
  const diskMonitor = new DiskMonitor({
    disk,
    directory: config.dataDirectory,
    environment,
    log,
    get minFreeBytes() {
      return dynamic.now.diskMinFreeBytes;
    },
    get minFreePercent() {
      return dynamic.now.diskMinFreePercent;
    },
    prepareReserve: (atMostBytes) => storage.prepareReserve(atMostBytes),
    measured: (roomBytes) => {
      storage.roomBytes = roomBytes;
    },
    changed: (room) => {
      host.setDiskSpace(room);
      storage.setNearlyFull(room !== 'ample');
    },
  });
  moduleListeners.reserveReleased.bind(() => diskMonitor.reserveReleased());
  return diskMonitor;
}

function assignReplicas(
  { options, dataDirectory, metadata, dynamic, storage, outdated, host, moduleListeners }: AssemblyContext,
  components: Pick<TransactionComponents, 'transactionCoordinators'> & {
    readonly partitions: Partitions;
    readonly clock: TrustedClock;
    readonly hotKeys: HotKeys;
    readonly coordinators: GroupCoordinators;
    readonly diskMonitor: DiskMonitor;
    readonly remote: RemoteStorage | undefined;
    readonly late: LateModules;
  },
): AssignedReplicas {
  const { partitions, hotKeys, coordinators, transactionCoordinators, diskMonitor } = components;
  const { config, environment, compression, crc32c, log } = options;
  return new AssignedReplicas({
    partitions,
    brokerId: config.nodeId,
    directoryId: dataDirectory.directoryId,
    incarnation: storage.incarnation,
    held: new Set(storage.groups()),
    replicaOf: (group) => storage.replicaOf(group),
    opensBare: (group) => storage.opensBare(group),
    host,
    metadata: fromFloor(metadata),
    get topicDefaults() {
      return dynamic.now.topicDefaults;
    },
    environment,
    crc32c,
    compression,
    checkRoom: () => diskMonitor.checkRecords(),
    clock: components.clock,
    hotKeys,
    remote: components.remote?.reader,
    get seeder() {
      return components.late.features.value.seeder;
    },
    outdated,
    log,
    machineOf: (topic, partition) => (topic === TRANSACTIONS_TOPIC ? transactionCoordinators : coordinators).machineOf(topic, partition),
    leadershipChanged: (partition) => moduleListeners.leadershipChanged.valueIfBound?.(partition),
    assigned: options.replicasAssigned,
    failedChanged: () => moduleListeners.failedChanged.valueIfBound?.(),
  });
}
