/** Describes a replica and its group for operators, through the broker's DescribeReplicas. */
import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { Configuration } from '../../entry/types.ts';
import { isJoint } from '../core/membership.ts';
import type { FollowerProgress } from '../core/progress.ts';
import type { RaftCore } from '../core/raft.ts';
import type { FollowerDescription, Membership, Replica, ReplicaDescription } from '../types.ts';

/** A replica, with the extra state needed to describe it. */
export interface DescribableReplica extends Omit<Replica, 'describe'> {
  readonly core: RaftCore;
  /** Describes the corruption in the replica's segments. Undefined if none is known. */
  readonly damage: string | undefined;
  /** Returns the broker of one of the group's replicas, or undefined if it is unknown. */
  brokerOf(replicaId: ReplicaId): BrokerId | undefined;
}

/** Describes a replica's Raft state for operators. `configuredMs` is the time since the configuration in force was first seen. */
export function describeReplica(replica: DescribableReplica, configuredMs: number): ReplicaDescription {
  const { core, group, replicaId } = replica;
  const { configuration, configurationIndex: index } = core;
  return {
    group,
    replicaId,
    membership: membershipIn(configuration, replicaId),
    role: core.role,
    term: core.term,
    leader: core.leader === 0 ? undefined : { replicaId: core.leader, brokerId: replica.brokerOf(core.leader) },
    ready: core.isReady,
    commitIndex: core.commitIndex,
    appliedIndex: replica.log.lastIndex,
    lastIndex: core.lastIndex,
    lastTerm: core.lastTerm,
    durableIndex: core.durableIndex,
    firstReplicableIndex: replica.log.firstReplicableIndex,
    nextOffset: core.lastNextOffset,
    quiesced: replica.quiesced,
    configuration: {
      ...configuration,
      index,
      committed: index <= core.commitIndex,
      joint: isJoint(configuration),
      ageMs: configuredMs,
    },
    followers: core.progress().map((progress) => describeFollower(progress, configuration, core.lastIndex)),
    inSync: replica.inSync(),
    lastSnapshot: lastSnapshotOf(replica),
    divergedIndex: core.divergedIndex,
    quarantined: replica.quarantined,
    damage: replica.damage,
    onProbation: core.probation > 0,
  };
}

function lastSnapshotOf({ log: { lastSnapshot, sizeBytes } }: DescribableReplica): ReplicaDescription['lastSnapshot'] {
  return lastSnapshot && { index: lastSnapshot.index, offset: lastSnapshot.nextOffset, bytes: sizeBytes };
}

function describeFollower(progress: FollowerProgress, configuration: Configuration, lastIndex: number): FollowerDescription {
  const { replicaId, brokerId, matchIndex, nextIndex, state, inflight } = progress;
  return {
    replicaId,
    brokerId,
    membership: membershipIn(configuration, replicaId),
    matchIndex,
    nextIndex,
    lag: lastIndex - matchIndex,
    state,
    inflightMessages: inflight.count,
    inflightBytes: inflight.bytes,
  };
}

function membershipIn({ voters, outgoing, learners }: Configuration, id: ReplicaId): Membership {
  const among = (members: Configuration['voters']) => members.some(({ replicaId }) => replicaId === id);
  if (among(voters)) return 'voter';
  if (among(outgoing)) return 'outgoing';
  return among(learners) ? 'learner' : 'none';
}

/**
 * Whether the replica is an active voter that knows no leader. One that is not a voter yet does not count, because it waits for the leader
 * to add it.
 */
export function isLeaderless({ leadership, configuration, replicaId, quarantined, onProbation }: Replica): boolean {
  if (leadership.leader !== undefined || quarantined !== undefined || onProbation) return false;
  return configuration.voters.some((voter) => voter.replicaId === replicaId);
}
