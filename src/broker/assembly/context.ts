/** The foundation for the rest of a broker: storage, metadata, current settings and Raft. */

import type { ConnectionUsage } from '../../base/connection-usage.ts';
import { DecisionHold } from '../../base/decision-hold.ts';
import type { StateStore } from '../../base/environment.ts';
import { type FlotillaError, messageOf } from '../../base/errors.ts';
import type { BrokerId, GroupKey, ReplicaId } from '../../base/ids.ts';
import { Late } from '../../base/late.ts';
import type { FormedCluster } from '../../controller/formation.ts';
import type { Identify } from '../../controller/registrations.ts';
import type { MetadataStore } from '../../metadata/view.ts';
import { createRaftHost } from '../../raft/raft-host.ts';
import type { RaftHostSettings } from '../../raft/settings.ts';
import type { RaftHost } from '../../raft/types.ts';
import { type BrokerStorage, openStorage } from '../../storage/storage.ts';
import type { Audit } from '../access/authorization/audit.ts';
import type { Quotas } from '../access/quotas/quotas.ts';
import { DynamicConfig } from '../config/dynamic-config.ts';
import { raftSettings, walSettings } from '../config/raft-settings.ts';
import { openState } from '../maintenance/state-store.ts';
import { UnmarkedBackfills } from '../maintenance/unmarked-backfills.ts';
import { CLAIM_TIMEOUT_MS, claimBroker } from '../membership/claim.ts';
import { followPeers, type LocalBroker } from '../membership/controllers.ts';
import type { DataDirectory } from '../membership/data-directory.ts';
import { identify } from '../membership/identify.ts';
import { OutdatedCopy } from '../partition/outdated-copy.ts';
import type { Partition } from '../partition/partition.ts';
import type { Dispatcher } from '../rpc/dispatcher.ts';
import type { BrokerOptions, ServedTransport } from './options.ts';
import type { Lifecycle } from './parts.ts';

/** What exists before a broker's modules are built: its options, its data directory, and the cluster that it has joined. */
export interface AssemblyOptions {
  readonly options: BrokerOptions;
  readonly dataDirectory: DataDirectory;
  readonly cluster: FormedCluster;
  readonly dispatcher: Dispatcher;
  readonly audit: Audit;
  readonly quotas: Quotas;
  /** The store for the cluster's metadata. It is still empty when assembly begins. */
  readonly metadata: MetadataStore;
  /** The services that are already registered. Assembly adds the others. */
  readonly parts: Lifecycle;
  /** The advertised addresses, by listener name. */
  readonly advertised: ReadonlyMap<string, string>;
  /** Returns how much of each connection limit the listeners' clients use. */
  readonly connectionUsage: () => readonly ConnectionUsage[];
  readonly stopping: () => boolean;
  /** Called when the controller has permanently refused this process. See RegistrationOptions.refused. */
  readonly refused: (error: FlotillaError) => void;
}

/**
 * Callbacks from a module to one that is assembled after it. An event that occurs before the later module exists needs no handling, and is
 * dropped.
 */
export interface ModuleListeners {
  readonly reserveReleased: Late<() => void>;
  readonly quarantined: Late<(group: GroupKey, replicaId: ReplicaId) => void>;
  readonly leadershipChanged: Late<(partition: Partition) => void>;
  readonly failedChanged: Late<() => void>;
}

/** What the later steps of a broker's assembly build on: its storage, current settings, transport and Raft host. */
export interface AssemblyContext extends AssemblyOptions {
  readonly moduleListeners: ModuleListeners;
  readonly localBroker: LocalBroker;
  readonly identifyAt: Identify;
  readonly dynamic: DynamicConfig;
  readonly raft: RaftHostSettings;
  readonly storage: BrokerStorage;
  /** Set if the data directory is an outdated copy, which means that this broker has since run on another copy of it. */
  readonly outdated: OutdatedCopy | undefined;
  /** The incarnations (startup numbers) of the processes that ran on this copy of the directory before. See RegisterBroker.earlier. */
  readonly earlierIncarnations: readonly number[] | undefined;
  readonly store: StateStore;
  readonly backfills: UnmarkedBackfills;
  readonly transport: ServedTransport;
  readonly host: RaftHost;
  readonly decisionHold: DecisionHold;
  /** Holds only the transaction coordinators, for the cuts of links. They also obey {@link decisionHold} through it. */
  readonly transactionHold: DecisionHold;
  readonly fatal: (error: unknown) => void;
}

export async function openAssemblyContext(assembly: AssemblyOptions): Promise<AssemblyContext> {
  const { options, dataDirectory, cluster, dispatcher, metadata, advertised, parts } = assembly;
  const { config, environment, log, connect } = options;
  const { directoryId } = dataDirectory;
  const fatal = (error: unknown) => options.fatal(error instanceof Error ? error : new Error(messageOf(error)));
  const moduleListeners: ModuleListeners = {
    reserveReleased: new Late('reserveReleased'),
    quarantined: new Late('quarantined'),
    leadershipChanged: new Late('leadershipChanged'),
    failedChanged: new Late('failedChanged'),
  };
  const peerAddress = advertised.get(config.interBrokerListener) ?? '';
  const addresses = [...advertised.values()];
  const localBroker = { ...config, peerAddress, addresses, callerAddress: (broker: BrokerId) => transport.callerAddress(broker) };
  const requester = { brokerId: config.nodeId, directoryId };
  const identifyAt = (address: string) => identify(connect, address, requester, CLAIM_TIMEOUT_MS).catch(() => undefined);
  const dynamic = new DynamicConfig(config, metadata, log);
  const directory = await openDirectory({ ...assembly, moduleListeners, localBroker, identifyAt, dynamic, fatal });
  const { storage } = directory;
  parts.add('storage', { stop: () => storage.close() });
  const { incarnation } = storage;
  const { openStateStore } = options;
  const store = await openState({ disk: options.disk, directory: config.dataDirectory, incarnation, openStateStore, log });
  parts.add('state', { stop: () => store.close() });
  const backfills = await UnmarkedBackfills.open(store, environment.wallMs());

  const identity = { clusterId: cluster.clusterId, brokerId: config.nodeId, directoryId, incarnation, address: peerAddress };
  const transport = options.createTransport({ identity, connect: options.connectLane ?? connect, environment, log });
  dispatcher.addStreams(...transport.handlers());
  const raft = raftSettings(dynamic);
  const host = createRaftHost({
    environment,
    storage,
    transport,
    crc32: options.crc32,
    crc32c: options.crc32c,
    brokerId: config.nodeId,
    directoryId,
    incarnation,
    log,
    settings: raft,
    makeCore: options.makeCore,
    fatal,
    quarantined: (group, replicaId) => moduleListeners.quarantined.valueIfBound?.(group, replicaId),
  });
  parts.add('raft', host);
  followPeers(host, metadata, localBroker, cluster);
  const decisionHold = new DecisionHold(environment);
  return {
    ...assembly,
    ...directory,
    decisionHold,
    transactionHold: new DecisionHold(environment, decisionHold),
    moduleListeners,
    localBroker,
    identifyAt,
    dynamic,
    raft,
    store,
    backfills,
    transport,
    host,
    fatal,
  };
}

/** Opens the data directory's storage, after checking that this process may act as its broker. */
async function openDirectory(
  assemblyContext: AssemblyOptions & Pick<AssemblyContext, 'moduleListeners' | 'localBroker' | 'identifyAt' | 'dynamic' | 'fatal'>,
): Promise<Pick<AssemblyContext, 'storage' | 'outdated' | 'earlierIncarnations'>> {
  const { options, dataDirectory, moduleListeners, localBroker, identifyAt, dynamic, fatal } = assemblyContext;
  const { config, environment, disk, crc32, crc32c, log } = options;
  const { identity: claimed, isKnown } = await claimBroker({
    access: dataDirectory.access,
    random: environment,
    log,
    ownAddress: localBroker.peerAddress,
    addresses: [...config.voters.map(({ address }) => address), ...config.bootstrapServers],
    identify: identifyAt,
  });
  const storage = await openStorage({
    disk,
    path: config.dataDirectory,
    environment,
    log,
    identity: claimed,
    access: dataDirectory.access,
    crc32,
    crc32c,
    settings: {
      ...walSettings(config),
      manyLogs: config.tailsMinReplicas,
      heldTailsMemory: config.tailsMemoryBytes,
      budgetScale: config.budgetScale,
      sharedTailsBytes: config.tailsDiskBytes,
      reserveBytes: config.diskReserveBytes,
      get deleteDelayMs() {
        return dynamic.now.deleteDelayMs;
      },
    },
    failed: fatal,
    reserveReleased: () => moduleListeners.reserveReleased.valueIfBound?.(),
  });
  // If the directory was just found to be an outdated copy, report no earlier incarnations. Such a directory trusts none of its replicas,
  // so it loses nothing if the broker has run on yet another copy.
  const earlierIncarnations = isKnown && claimed.outdated !== true ? claimed.earlier : undefined;
  if (!claimed.outdated) return { storage, earlierIncarnations, outdated: undefined };
  const rebuilding = claimed.outdated === true ? undefined : claimed.outdated;
  const outdated = new OutdatedCopy({ access: dataDirectory.access, rebuilding, storage, environment, log });
  return { storage, earlierIncarnations, outdated };
}
