import { create } from '@bufbuild/protobuf';
import { lengthOf } from '../../base/bytes.ts';
import { FlotillaError } from '../../base/errors.ts';
import { MAX_ASSIGNMENT_DATA_BYTES } from '../../base/group-limits.ts';
import {
  type AssignmentTask,
  type ComputedAssignment,
  ComputedAssignmentSchema,
  type TopicPartitions,
} from '../../gen/flotilla/v1/group_pb.ts';
import { bytes } from '../options/values.ts';

/** A partition that an assignor can give to a member of the group. */
export interface GroupedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** A member that an assignor can give partitions to. */
export interface AssignableMember {
  readonly memberId: string;
  /** Empty if the member is not static. */
  readonly instanceId: string;
  readonly rack: string;
  /** The data that the member provided about itself ({@link SubscribeOptions.userData}). */
  readonly userData: Uint8Array;
  /** The member's subscribed topics that exist. */
  readonly topics: readonly string[];
  /** The member's current assignment. Keep it where possible to move fewer partitions. */
  readonly assigned: readonly GroupedPartition[];
  /** The data that an assignor last returned for this member ({@link MemberAssignment.data}). Undefined if there is none. */
  readonly assignmentData?: Uint8Array | undefined;
}

/** One member's part of an assignment. */
export interface MemberAssignment {
  readonly partitions: readonly GroupedPartition[];
  /**
   * Any bytes. The coordinator stores them and passes them to the member. At most 16 MiB for all members together.
   * Default: none, which also removes the member's previous data.
   */
  readonly data?: Uint8Array | undefined;
}

/** The partitions for each member id, with or without data. */
export type GroupAssignment = ReadonlyMap<string, readonly GroupedPartition[] | MemberAssignment>;

/**
 * Computes the assignment for the whole group. It must give each partition to one member that subscribes to its topic. The coordinator runs
 * it on any one member. If it throws or takes longer than 10 seconds, the coordinator computes the assignment itself, and each
 * member keeps its data.
 */
export type Assignor = (
  members: readonly AssignableMember[],
  partitions: readonly GroupedPartition[],
) => GroupAssignment | Promise<GroupAssignment>;

/** Runs the application's assignor on the members and partitions that the coordinator sent, and converts the result to protocol form. */
export async function computeAssignment(
  assignor: Assignor,
  { groupEpoch, members, partitions }: AssignmentTask,
): Promise<ComputedAssignment> {
  const ids = new Map(partitions.map(({ topic, topicId }) => [topic, topicId]));
  const assignable = members.map(({ memberId, instanceId, rack, userData, topics, assigned, assignmentData }) => {
    return {
      memberId,
      instanceId,
      rack,
      userData,
      topics,
      assigned: flattenPartitions(assigned),
      ...(assignmentData.length > 0 && { assignmentData }),
    };
  });
  const assigned = await assignor(assignable, flattenPartitions(partitions));
  const idOf = (topic: string) => {
    const id = ids.get(topic);
    if (id) return id;
    throw new FlotillaError('INVALID_REQUEST', `The assignor returned partitions of '${topic}', which was not in its input.`);
  };
  const shares = [...assigned].map(([memberId, given]) => {
    const share: MemberAssignment = 'partitions' in given ? given : { partitions: given };
    return {
      memberId,
      partitions: share.partitions.map(({ topic, partition }) => ({ topicId: idOf(topic), partitions: [partition] })),
      data: bytes(share.data ?? new Uint8Array(), 'The data from an assignor'),
    };
  });
  const size = lengthOf(shares.map(({ data }) => data));
  if (size > MAX_ASSIGNMENT_DATA_BYTES)
    throw new FlotillaError('INVALID_REQUEST', `The assignor returned ${size} bytes of data. The limit is ${MAX_ASSIGNMENT_DATA_BYTES}.`);
  return create(ComputedAssignmentSchema, { groupEpoch, members: shares });
}

export function flattenPartitions(topics: readonly TopicPartitions[]): GroupedPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
}
