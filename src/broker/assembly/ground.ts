/** The foundation for the rest of a broker: storage, metadata, current settings and Raft. */

import type { StateStore } from '../../base/environment.ts';
import { type FlotillaError, messageOf } from '../../base/errors.ts';
import type { BrokerId, GroupKey, ReplicaId } from '../../base/ids.ts';
import type { FormedCluster } from '../../controller/forming.ts';
import type { Identify } from '../../controller/registrations.ts';
import type { MetadataStore } from '../../metadata/view.ts';
import { createRaftHost } from '../../raft/raft-host.ts';
import type { RaftHostSettings } from '../../raft/settings.ts';
import type { RaftHost } from '../../raft/types.ts';
import { type BrokerStorage, openStorage } from '../../storage/storage.ts';
import type { Quotas } from '../access/quotas/quotas.ts';
import type { Audit } from '../access/rights/audit.ts';
import { DynamicConfig } from '../config/dynamic-config.ts';
import { raftSettings, walSettings } from '../config/raft-settings.ts';
import { CLAIM_TIMEOUT_MS, claimBroker } from '../membership/claim.ts';
import { followPeers, type Here } from '../membership/controllers.ts';
import { type Home, identify } from '../membership/home.ts';
import { OutdatedCopy } from '../partition/outdated-copy.ts';
import type { Partition } from '../partition/partition.ts';
import type { Switchboard } from '../rpc/switchboard.ts';
import { openState } from '../upkeep/state.ts';
import type { BrokerOptions, ServedTransport } from './options.ts';
import type { Parts } from './parts.ts';

export interface AssemblyOptions {
  readonly options: BrokerOptions;
  readonly home: Home;
  readonly cluster: FormedCluster;
  readonly switchboard: Switchboard;
  readonly audit: Audit;
  readonly quotas: Quotas;
  /** Still empty. */
  readonly metadata: MetadataStore;
  /** The parts that are already running. Assembly adds the others. */
  readonly parts: Parts;
  /** The advertised addresses, by listener name. */
  readonly advertised: ReadonlyMap<string, string>;
  readonly stopping: () => boolean;
  /** See RegistrationOptions. */
  readonly refused: (error: FlotillaError) => void;
}

/** Callbacks from an earlier module to one that is assembled later. The later module sets them, and until then they do nothing. */
export interface News {
  reserveReleased: () => void;
  quarantined: (group: GroupKey, replicaId: ReplicaId) => void;
  leadershipChanged: (partition: Partition) => void;
  failedChanged: () => void;
}

export interface Ground extends AssemblyOptions {
  readonly news: News;
  readonly here: Here;
  readonly identifyAt: Identify;
  readonly dynamic: DynamicConfig;
  readonly raft: RaftHostSettings;
  readonly storage: BrokerStorage;
  /** Present if the data directory is an outdated copy. */
  readonly outdated: OutdatedCopy | undefined;
  readonly store: StateStore;
  readonly transport: ServedTransport;
  readonly host: RaftHost;
  readonly fatal: (error: unknown) => void;
}

export async function openGround(assembly: AssemblyOptions): Promise<Ground> {
  const { options, home, cluster, switchboard, metadata, advertised, parts } = assembly;
  const { config, environment, log, connect } = options;
  const { directoryId } = home;
  const fatal = (error: unknown) => options.fatal(error instanceof Error ? error : new Error(messageOf(error)));
  const news: News = { reserveReleased: () => {}, quarantined: () => {}, leadershipChanged: () => {}, failedChanged: () => {} };
  const peerAddress = advertised.get(config.interBrokerListener) ?? '';
  const addresses = [...advertised.values()];
  const here = { ...config, peerAddress, addresses, callerAddress: (broker: BrokerId) => transport.callerAddress(broker) };
  const asker = { brokerId: config.nodeId, directoryId };
  const identifyAt = (address: string) => identify(connect, address, asker, CLAIM_TIMEOUT_MS).catch(() => undefined);
  const dynamic = new DynamicConfig(config, metadata, log);
  const { storage, outdated } = await openDirectory({ ...assembly, news, here, identifyAt, dynamic, fatal });
  parts.add('storage', { stop: () => storage.close() });
  const { incarnation } = storage;
  const { openStateStore } = options;
  const store = await openState({ disk: options.disk, directory: config.dataDirectory, incarnation, openStateStore, log });
  parts.add('state', { stop: () => store.close() });

  const identity = { clusterId: cluster.clusterId, brokerId: config.nodeId, directoryId, incarnation, address: peerAddress };
  const transport = options.createTransport({ identity, connect: options.connectLane ?? connect, environment, log });
  switchboard.addStreams(...transport.handlers());
  const raft = raftSettings(dynamic);
  const host = createRaftHost({
    environment,
    storage,
    transport,
    brokerId: config.nodeId,
    directoryId,
    incarnation,
    log,
    settings: raft,
    makeCore: options.makeCore,
    fatal,
    quarantined: (group, replicaId) => news.quarantined(group, replicaId),
  });
  parts.add('raft', host);
  followPeers(host, metadata, here, cluster);
  return { ...assembly, news, here, identifyAt, dynamic, raft, storage, outdated, store, transport, host, fatal };
}

/** Opens the data directory's storage, after checking that this process may act as its broker. */
async function openDirectory(
  ground: AssemblyOptions & Pick<Ground, 'news' | 'here' | 'identifyAt' | 'dynamic' | 'fatal'>,
): Promise<Pick<Ground, 'storage' | 'outdated'>> {
  const { options, home, news, here, identifyAt, dynamic, fatal } = ground;
  const { config, environment, disk, crc32, crc32c, log } = options;
  const claimed = await claimBroker({
    access: home.access,
    random: environment,
    log,
    ownAddress: here.peerAddress,
    addresses: [...config.voters.map(({ address }) => address), ...config.bootstrapServers],
    identify: identifyAt,
  });
  const storage = await openStorage({
    disk,
    path: config.dataDirectory,
    environment,
    log,
    identity: claimed,
    crc32,
    crc32c,
    settings: {
      ...walSettings(config),
      reserveBytes: config.diskReserveBytes,
      get deleteDelayMs() {
        return dynamic.now.deleteDelayMs;
      },
    },
    failed: fatal,
    reserveReleased: () => news.reserveReleased(),
  });
  if (!claimed.outdated) return { storage, outdated: undefined };
  const rebuilding = claimed.outdated === true ? undefined : claimed.outdated;
  return { storage, outdated: new OutdatedCopy({ access: home.access, rebuilding, storage, environment, log }) };
}
