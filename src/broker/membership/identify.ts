/** Both sides of Raft.Identify, with which a broker learns another's directory, cluster and release. */
import { create } from '@bufbuild/protobuf';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId } from '../../base/ids.ts';
import {
  type ClusterFormation,
  type DirectoryIdentity,
  type FormedCluster,
  IDENTIFY_TIMEOUT_MS,
  type RegisteredProcess,
} from '../../controller/formation.ts';
import { IdentifyRequestSchema, type IdentifyResponse, IdentifyResponseSchema, Raft } from '../../gen/flotilla/v1/raft_pb.ts';
import { FEATURE_LEVEL } from '../../metadata/feature-levels.ts';
import { type Connect, type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import { type DirectoryIdentity as Identity, metadataReplicaOf } from '../../storage/directory/identity.ts';

/** The caller of Raft.Identify. */
export type Requester = Pick<DirectoryIdentity, 'brokerId' | 'directoryId'>;

/**
 * Serves Raft.Identify, which returns this directory's identity and the requesting broker's registration. It answers from memory, so that a
 * failing or stalled disk cannot block it. A process that does not answer counts as gone, and a copy of its directory could then start
 * beside it.
 */
export function identifyHandler(
  { formation, identity }: { readonly formation: ClusterFormation; readonly identity: () => Identity },
  registered: (requester: Requester) => RegisteredProcess | undefined,
): [string, UnaryHandler] {
  return unaryHandler(Raft.method.identify, async (request) => {
    const requester = { brokerId: request.brokerId as BrokerId, directoryId: request.directoryId as DirectoryId };
    return toWire({
      maxFeatureLevel: FEATURE_LEVEL,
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
  const { brokerId, directoryId, cluster, quorumGeneration = 0, incarnation = 0, registered, maxFeatureLevel = 0 } = identity;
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
    maxFeatureLevel,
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
  const { quorumGeneration, maxFeatureLevel, registered } = response;
  return {
    brokerId: response.brokerId as BrokerId,
    directoryId: response.directoryId as DirectoryId,
    cluster,
    quorumGeneration,
    maxFeatureLevel,
    incarnation: Number(response.incarnation),
    registered: registered && { incarnation: Number(registered.incarnation), peerAddress: registered.peerAddress },
  };
}
