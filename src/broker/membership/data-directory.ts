/** Locks a broker's data directory and, if the directory is empty, forms or joins a cluster. */
import { create } from '@bufbuild/protobuf';
import type { Disk, DiskLock, Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId } from '../../base/ids.ts';
import {
  ClusterFormation,
  type DirectoryIdentity,
  type FormedCluster,
  IDENTIFY_TIMEOUT_MS,
  type RegisteredProcess,
} from '../../controller/formation.ts';
import { IdentifyRequestSchema, type IdentifyResponse, IdentifyResponseSchema, Raft } from '../../gen/flotilla/v1/raft_pb.ts';
import { type Connect, type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import {
  type DirectoryContext,
  formatDirectory,
  type DirectoryIdentity as Identity,
  initDirectory,
  isNewCopy,
  metadataReplicaOf,
  readDirectory,
} from '../../storage/directory/identity.ts';
import { rejectKafkaDirectory } from '../../storage/directory/kafka.ts';
import { checkEncryptionOfNewBroker } from '../config/backup-encryption.ts';
import { type BrokerConfig, refuseZeroRetention, zeroRetention } from '../config/config.ts';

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

/** Locks and initializes the directory. Throws DATA_DIRECTORY. */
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

/** The caller of Raft.Identify. */
export type Requester = Pick<DirectoryIdentity, 'brokerId' | 'directoryId'>;

/**
 * Serves Raft.Identify, which returns this directory's identity and the requesting broker's registration. It answers from memory, so that a
 * failing or stalled disk cannot block it. A process that does not answer counts as gone, and a copy of its directory could then start
 * beside it.
 */
export function identifyHandler(
  { formation, identity }: Pick<DataDirectory, 'formation' | 'identity'>,
  registered: (requester: Requester) => RegisteredProcess | undefined,
): [string, UnaryHandler] {
  return unaryHandler(Raft.method.identify, async (request) => {
    const requester = { brokerId: request.brokerId as BrokerId, directoryId: request.directoryId as DirectoryId };
    return toWire({
      ...formation.answer(requester),
      quorumGeneration: metadataReplicaOf(identity()).generation,
      incarnation: identity().incarnation,
      registered: registered(requester),
    });
  });
}

/** Asks a broker for its identity. */
export async function identify(
  connect: Connect,
  address: string,
  requester: Requester,
  timeoutMs = IDENTIFY_TIMEOUT_MS,
): Promise<DirectoryIdentity> {
  const channel = connect(address);
  try {
    const { brokerId, directoryId } = requester;
    const request = create(IdentifyRequestSchema, { brokerId, directoryId });
    return fromWire(await channel.unary(Raft.method.identify, request, { timeoutMs }));
  } finally {
    channel.close();
  }
}

function toWire(identity: DirectoryIdentity): IdentifyResponse {
  const { brokerId, directoryId, cluster, quorumGeneration = 0, incarnation = 0, registered } = identity;
  const voters = (cluster?.voters ?? []).map((voter) => ({
    $typeName: 'flotilla.v1.VoterIdentity' as const,
    replicaId: BigInt(voter.replicaId),
    brokerId: voter.brokerId,
    directoryId: voter.directoryId,
  }));
  return create(IdentifyResponseSchema, {
    brokerId,
    directoryId,
    clusterId: cluster?.clusterId ?? '',
    voters,
    quorumGeneration,
    incarnation: BigInt(incarnation),
    ...(registered && { registered: { incarnation: BigInt(registered.incarnation), peerAddress: registered.peerAddress } }),
  });
}

function fromWire(response: IdentifyResponse): DirectoryIdentity {
  const voters = response.voters.map((voter) => ({
    replicaId: Number(voter.replicaId) as ReplicaId,
    brokerId: voter.brokerId as BrokerId,
    directoryId: voter.directoryId as DirectoryId,
  }));
  const cluster: FormedCluster | undefined = response.clusterId === '' ? undefined : { clusterId: response.clusterId as ClusterId, voters };
  const { quorumGeneration, registered } = response;
  return {
    brokerId: response.brokerId as BrokerId,
    directoryId: response.directoryId as DirectoryId,
    cluster,
    quorumGeneration,
    incarnation: Number(response.incarnation),
    registered: registered && { incarnation: Number(registered.incarnation), peerAddress: registered.peerAddress },
  };
}
