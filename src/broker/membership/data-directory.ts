/** Locks a broker's data directory and, if the directory is empty, forms or joins a cluster. */
import type { Disk, DiskLock, Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { DirectoryId } from '../../base/ids.ts';
import { ClusterFormation, type FormedCluster } from '../../controller/formation.ts';
import type { Connect } from '../../rpc/types.ts';
import {
  type DirectoryContext,
  formatDirectory,
  type DirectoryIdentity as Identity,
  initDirectory,
  isNewCopy,
  readDirectory,
} from '../../storage/directory/identity.ts';
import { rejectKafkaDirectory } from '../../storage/directory/kafka.ts';
import { checkEncryptionOfNewBroker } from '../config/backup-encryption.ts';
import { type BrokerConfig, refuseZeroRetention, zeroRetention } from '../config/config.ts';
import { checkCanJoin } from './floor.ts';
import { identify } from './identify.ts';

export interface DataDirectoryOptions {
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly log: Logger;
  readonly disk: Disk;
  readonly connect: Connect;
  readonly crc32: (bytes: Uint8Array, seed?: number) => number;
}

/** A broker's locked data directory. `formation` forms or joins the cluster. */
export interface DataDirectory {
  readonly directoryId: DirectoryId;
  readonly formation: ClusterFormation;
  readonly lock: DiskLock;
  /** Access to the directory's identity, which also records its replica of the metadata log. */
  readonly access: DirectoryContext;
  /** Returns the directory's current identity, without reading the disk. */
  readonly identity: () => Identity;
}

/** Locks and initializes the directory. Throws DATA_DIRECTORY, or UNSUPPORTED_VERSION if this release cannot join the cluster. */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { config, disk, crc32, environment } = options;
  const path = config.dataDirectory;
  let identity: Identity;
  const published = (next: Identity) => {
    identity = next;
  };
  const access = { disk, path, crc32, published };
  await rejectKafkaDirectory(disk, path);
  await makeDirectory(disk, path);
  const lock = await disk.lock(path);
  try {
    await checkSettingsFor(access, config, (reason) => options.log.warn('config.no-retention', { reason }));
    await checkCanJoin(options, await readDirectory(access));
    const owner = { brokerId: config.nodeId, clusterId: config.clusterId, random: environment };
    identity = await initDirectory(access, owner);
    const { directoryId, clusterId } = identity;
    const formation = new ClusterFormation({
      self: { brokerId: config.nodeId, directoryId, cluster: clusterOf(identity) },
      isNewCopy: isNewCopy(identity),
      clusterId: clusterId ?? config.clusterId,
      voters: config.voters,
      servers: config.bootstrapServers,
      identify: (address, requester) => identify(options.connect, address, requester),
      persist: async (formed) => {
        await formatDirectory(access, { clusterId: formed.clusterId, controllerVoters: formed.voters });
      },
      environment,
      logger: options.log,
    });
    return { directoryId, formation, lock, access, identity: () => identity };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/**
 * Refuses the settings that only an existing directory may have, because it may predate these checks: a retention of 0, which then causes
 * a warning, and backups without a key. Throws INVALID_CONFIG.
 */
export async function checkSettingsFor(access: DirectoryContext, config: BrokerConfig, warn: (reason: string) => void): Promise<void> {
  const reason = zeroRetention(config);
  if (reason === undefined && config.remote.backupIntervalMs === 0) return;
  if ((await readDirectory(access))?.clusterId === undefined) {
    refuseZeroRetention(config);
    checkEncryptionOfNewBroker(config);
  }
  if (reason !== undefined) warn(reason);
}

function clusterOf({ clusterId, controllerVoters, copy }: Identity): FormedCluster | undefined {
  if (clusterId === undefined || controllerVoters === undefined) return undefined;
  return { clusterId, voters: controllerVoters, ...(copy && { formerIds: copy.clusterIds }) };
}

async function makeDirectory(disk: Disk, path: string): Promise<void> {
  try {
    await disk.makeDirectory(path);
  } catch (error) {
    const what = `Cannot create the data directory ${path}: ${sentenceOf(error)} Create it and make it writable for this user, or set log.dir to another directory.`;
    throw new FlotillaError('DATA_DIRECTORY', what, { cause: error });
  }
}
