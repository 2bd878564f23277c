/** Reports the progress of replica moves. */
import { formatGroupName as nameOf } from '../base/group-name.ts';
import type { Admin, CallOptions, OngoingReassignment, RaftGroupDescription } from '../client/index.ts';
import { fetchPartitionSizes } from './layout.ts';

export async function reassignmentProgress(admin: Admin, call: CallOptions) {
  const ongoing = await admin.listReassignments([], call);
  const names = [...new Set(ongoing.map(({ topic }) => topic))];
  const groups = new Map<string, RaftGroupDescription>();
  for (const topic of names) for await (const group of admin.listRaftGroups({ topic }, call)) groups.set(group.name, group);
  const sizes = await fetchPartitionSizes(admin, names, call);
  return ongoing.map((each) => stateOf(each, groups.get(nameOf(each)), sizes.get(`${each.topicId}/${each.partition}`)?.bytes));
}

export const moveStatuses = ['no-leader', 'pending', 'receiving-snapshot', 'catching-up', 'changing-voters'] as const;

/** The stage that a replica move has reached. */
type MoveStatus = (typeof moveStatuses)[number];

/** The progress of a replica that a reassignment is adding to a partition. */
interface AddingReplica {
  readonly brokerId: number;
  /** The share of the leader's log that the replica holds, from 0 to 1. Undefined if not known. */
  readonly share: number | undefined;
  /** The number of the leader's entries that the replica is not known to hold. */
  readonly behind: number | undefined;
  readonly status: MoveStatus;
}

/** Returns the progress of the new replicas, as the partition's leader sees it. */
function stateOf(reassignment: OngoingReassignment, group: RaftGroupDescription | undefined, bytes: number | undefined) {
  const { replicas, target } = reassignment;
  const leader = group?.replicas.find(({ replicaId, role }) => role === 'leader' && replicaId === group.leader?.replicaId);
  const status: MoveStatus = leader === undefined ? 'no-leader' : leader.configuration?.joint === true ? 'changing-voters' : 'pending';
  const length = leader === undefined ? 0 : leader.lastIndex - leader.firstReplicableIndex + 1;
  const addingReplicas: AddingReplica[] = target
    .filter((id) => !replicas.includes(id))
    .map((brokerId) => {
      const follower = leader?.followers.find((each) => each.brokerId === brokerId);
      if (follower === undefined) return { brokerId, share: undefined, behind: undefined, status };
      const { lag: behind, membership, state } = follower;
      const own = membership === 'learner' ? (state === 'snapshot' ? 'receiving-snapshot' : 'catching-up') : status;
      return { brokerId, share: length <= 0 ? 1 : Math.max(0, 1 - behind / length), behind, status: own };
    });
  return { ...reassignment, bytes, addingReplicas, status };
}

/** Whether the reassignment changes the list of brokers. If it only replaces a replica in place, canceling would just restart it. */
export function movesAway({ replicas, target }: OngoingReassignment): boolean {
  return target.length !== replicas.length || target.some((id, at) => replicas[at] !== id);
}
