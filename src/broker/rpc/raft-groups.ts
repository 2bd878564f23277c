/** DescribeReplicas of the Admin service. */

import { create } from '@bufbuild/protobuf';
import { formatGroupName } from '../../base/group-name.ts';
import { topicIdToBytes } from '../../base/ids.ts';
import type { Configuration, Member } from '../../entry/types.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import {
  RaftConfigurationSchema,
  type RaftFollower,
  RaftFollowerSchema,
  RaftMemberSchema,
  RaftMembership,
  RaftProgress,
  type RaftReplica,
  RaftReplicaSchema,
  RaftRole,
  RaftSnapshotSchema,
} from '../../gen/flotilla/v1/raft_groups_pb.ts';
import type { Role } from '../../raft/core/types.ts';
import type { FollowerDescription, Membership, ReplicaDescription } from '../../raft/types.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { BrokerContext } from '../operations/context.ts';
import { type MissingReplica, type OwnReplica, OwnReplicas, type ReplicaSource } from '../operations/health/own-replicas.ts';
import { operationHandler } from './operation-handler.ts';

export function describeReplicasHandler(broker: BrokerContext, host: ReplicaSource): [string, UnaryHandler] {
  const own = new OwnReplicas(broker, host);
  return operationHandler(broker, Admin.method.describeReplicas, (request, call) => {
    const { replicas, more } = own.page(call.caller, request);
    const pendingDiskBytes = BigInt(host.pendingDiskBytes);
    return { pendingDiskBytes, replicas: replicas.map(replicaToWire), more };
  });
}

function replicaToWire(own: OwnReplica): RaftReplica {
  const { name, topicId, generation } = own;
  const replica = create(RaftReplicaSchema, { group: formatGroupName(name), topicId: topicIdToBytes(topicId), generation });
  if (own.described === undefined) {
    addMissing(replica, own);
    return replica;
  }
  addDescription(replica, own.described);
  if (own.cleaned !== undefined) {
    const { cleanedTo, tombstoneFloor, settledTo } = own.cleaned;
    replica.cleanedTo = BigInt(cleanedTo);
    replica.tombstoneFloor = BigInt(tombstoneFloor);
    replica.settledTo = BigInt(settledTo);
  }
  return replica;
}

function addMissing(replica: RaftReplica, { replicaId, notOpen, end }: MissingReplica): void {
  replica.replicaId = BigInt(replicaId);
  replica.notOpen = notOpen;
  if (end === undefined) return;
  replica.recoverable = true;
  replica.lastIndex = BigInt(end.lastIndex);
  replica.lastTerm = BigInt(end.lastTerm);
  replica.nextOffset = BigInt(end.nextOffset);
}

function addDescription(replica: RaftReplica, described: ReplicaDescription): void {
  const { leader, configuration, lastSnapshot } = described;
  replica.replicaId = BigInt(described.replicaId);
  replica.membership = memberships[described.membership];
  replica.role = roles[described.role];
  replica.term = BigInt(described.term);
  replica.leaderReplicaId = BigInt(leader?.replicaId ?? 0);
  replica.leaderBrokerId = leader?.brokerId ?? 0;
  replica.ready = described.ready;
  replica.commitIndex = BigInt(described.commitIndex);
  replica.appliedIndex = BigInt(described.appliedIndex);
  replica.lastIndex = BigInt(described.lastIndex);
  replica.lastTerm = BigInt(described.lastTerm);
  replica.recoverable = described.quarantined === undefined && !described.onProbation;
  replica.durableIndex = BigInt(described.durableIndex);
  replica.firstReplicableIndex = BigInt(described.firstReplicableIndex);
  replica.nextOffset = BigInt(described.nextOffset);
  replica.quiesced = described.quiesced;
  replica.configuration = create(RaftConfigurationSchema, {
    index: BigInt(configuration.index),
    committed: configuration.committed,
    ageMs: BigInt(Math.round(configuration.ageMs)),
    ...wireMembers(configuration),
  });
  replica.followers = described.followers.map(wireFollower);
  replica.inSync = [...described.inSync];
  if (lastSnapshot !== undefined) {
    const { index, offset, bytes } = lastSnapshot;
    replica.lastSnapshot = create(RaftSnapshotSchema, { index: BigInt(index), offset: BigInt(offset), bytes: BigInt(bytes) });
  }
  replica.divergedIndex = BigInt(described.divergedIndex);
  replica.quarantined = described.quarantined ?? '';
  replica.damage = described.damage ?? '';
  replica.onProbation = described.onProbation;
}

function wireMembers({ voters, outgoing, learners }: Configuration) {
  const wire = ({ replicaId, brokerId, directoryId }: Member) =>
    create(RaftMemberSchema, { replicaId: BigInt(replicaId), brokerId, directoryId });
  return { voters: voters.map(wire), outgoing: outgoing.map(wire), learners: learners.map(wire) };
}

function wireFollower(follower: FollowerDescription): RaftFollower {
  return create(RaftFollowerSchema, {
    replicaId: BigInt(follower.replicaId),
    brokerId: follower.brokerId,
    membership: memberships[follower.membership],
    matchIndex: BigInt(follower.matchIndex),
    nextIndex: BigInt(follower.nextIndex),
    state: progresses[follower.state],
    inflightMessages: follower.inflightMessages,
    inflightBytes: BigInt(follower.inflightBytes),
  });
}

const roles: Readonly<Record<Role, RaftRole>> = {
  follower: RaftRole.FOLLOWER,
  preCandidate: RaftRole.PRE_CANDIDATE,
  candidate: RaftRole.CANDIDATE,
  leader: RaftRole.LEADER,
};

const memberships: Readonly<Record<Membership, RaftMembership>> = {
  voter: RaftMembership.VOTER,
  outgoing: RaftMembership.OUTGOING,
  learner: RaftMembership.LEARNER,
  none: RaftMembership.UNSPECIFIED,
};

const progresses: Readonly<Record<FollowerDescription['state'], RaftProgress>> = {
  probe: RaftProgress.PROBE,
  replicate: RaftProgress.REPLICATE,
  snapshot: RaftProgress.SNAPSHOT,
};
