import { create } from '@bufbuild/protobuf';
import { hex } from '../../base/bytes.ts';
import { compareGroupNames } from '../../base/group-name.ts';
import { type TopicId, topicIdToBytes } from '../../base/ids.ts';
import {
  DeleteGroupRequestSchema,
  type DeleteGroupResponse,
  DeleteOffsetsRequestSchema,
  DescribeGroupRequestSchema,
  type GroupListing,
  GroupState,
  Groups,
  ListGroupsRequestSchema,
  type ListGroupsResponse,
  type MemberDescription,
  ResetOffsetsRequestSchema,
  type TopicPartitions,
  type CommittedOffset as WireOffset,
} from '../../gen/flotilla/v1/group_pb.ts';
import { type CallOptions, callReads, clock } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { findOffsets } from '../consumer/offsets.ts';
import { readGroup } from '../group/subscribe-options.ts';
import type { Place } from '../options/place.ts';
import { flag, type Reads } from '../options/values.ts';
import { Changes } from './changes.ts';
import { askEveryCoordinator } from './every-coordinator.ts';
import { unless } from './final-answer.ts';
import { committedReads, readCall, readEach, resetReads } from './input.ts';

/**
 * empty: no members; there may be offsets. assigning: who is to have what is being computed. reconciling: some member has yet to let go of partitions, or to get them.
 * stable: all have what they are to have.
 */
export type GroupStateName = 'empty' | 'assigning' | 'reconciling' | 'stable';

export interface GroupSummary {
  readonly group: string;
  readonly state: GroupStateName;
  readonly members: number;
  /** `consumer`, or what members of Kafka's classic protocol call it: `connect`, … */
  readonly protocolType: string;
}

export interface GroupDescription extends Omit<GroupSummary, 'members'> {
  /** Broker id. */
  readonly coordinator: number;
  /** Raised whenever members, their subscriptions or the partitions change. Of members of Kafka's classic protocol: their generation. */
  readonly epoch: number;
  /** `uniform`, `range` or `client`, or what members of Kafka's classic protocol chose; undefined: it never had members. */
  readonly assignor: string | undefined;
  readonly members: readonly GroupMember[];
  readonly offsets: readonly GroupOffset[];
}

export interface GroupMember {
  readonly memberId: string;
  /** group.instance.id of a static member. */
  readonly instanceId: string | undefined;
  readonly clientId: string;
  /** Where it connected from. */
  readonly host: string;
  readonly rack: string | undefined;
  readonly epoch: number;
  /** False: its session timeout runs. */
  readonly connected: boolean;
  readonly topics: readonly string[];
  readonly pattern: string | undefined;
  /** What it works on. */
  readonly assigned: readonly GroupPartition[];
  /** What it is to let go, and still holds. */
  readonly revoking: readonly GroupPartition[];
  /** What it is to have in the end. */
  readonly target: readonly GroupPartition[];
}

export interface GroupPartition {
  /** Empty: the topic was deleted. */
  readonly topic: string;
  readonly partition: number;
}

export interface GroupOffset extends GroupPartition {
  /** 32 hex digits */
  readonly topicId: string;
  /** The next record to read. */
  readonly offset: number;
  readonly metadata: string;
  /** Records above `offset` that are done, both ends included. */
  readonly acknowledged: readonly { readonly first: number; readonly last: number }[];
  /** Milliseconds since the epoch. */
  readonly committedAt: number;
}

/** Consumer groups, for people. Each call takes `signal` and `timeoutMs` (default 30,000) and is tried again while its error is retriable. */
export class GroupAdmin {
  readonly #cluster: Cluster;
  readonly #changes: Changes;

  /** @internal use `client.admin.groups` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new Changes(cluster);
  }

  /** All groups, by name: every live broker is asked for those that it coordinates, and again while one does not answer, since its groups would be missing. */
  async list(options?: CallOptions): Promise<GroupSummary[]> {
    const call = this.#read('groups.list', options, callReads);
    const question = {
      coordinated: 'groups',
      method: Groups.method.listGroups,
      request: create(ListGroupsRequestSchema),
      errorOf: ({ error }: ListGroupsResponse) => error,
    };
    const answers = await askEveryCoordinator(this.#cluster, question, call);
    // One that moved meanwhile is told of by both.
    const byName = new Map(answers.flatMap(({ groups }) => groups).map((listing) => [listing.groupId, summaryOf(listing)]));
    return [...byName.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
  }

  /** @throws GROUP_ID_NOT_FOUND */
  async describe(group: string, options?: CallOptions): Promise<GroupDescription> {
    const request = create(DescribeGroupRequestSchema, { groupId: readGroup(group, 'group') });
    const call = this.#read('groups.describe', options, callReads);
    const answer = await this.#coordinator(group).call(Groups.method.describeGroup, request, ({ error }) => error, call);
    return {
      group,
      state: stateOf(answer.group?.state),
      protocolType: answer.group?.protocolType || CONSUMER,
      coordinator: answer.coordinator,
      epoch: answer.groupEpoch,
      assignor: answer.assignor || undefined,
      members: answer.members.map(memberOf).sort((a, b) => (a.memberId < b.memberId ? -1 : 1)),
      offsets: answer.offsets.map(offsetOf).sort(compareGroupNames),
    };
  }

  /**
   * Sets committed offsets, forwards or backwards, all or none: `offset` is one, or another place that stands for one. Members would go on from where they are, so that a group with members is refused, or `evictMembers` has
   * them join again and begin from the new offsets; what they have in hand is done again. A member that can't be reached keeps its partitions from others until its
   * session timeout is over. A group that is not there is made.
   * @throws NON_EMPTY_GROUP, UNKNOWN_TOPIC_OR_PARTITION
   */
  async resetOffsets(
    group: string,
    offsets: readonly (GroupPartition & { readonly offset: number | Place })[],
    options?: CallOptions & { readonly evictMembers?: boolean | undefined },
  ): Promise<void> {
    const groupId = readGroup(group, 'group');
    const places = readEach('groups.resetOffsets', offsets, 'offsets', resetReads, ['topic', 'partition', 'offset']);
    const { evictMembers = false, ...call } = this.#read('groups.resetOffsets', options, { ...callReads, evictMembers: flag });
    await this.#changes.make(`group ${group}`, call, async (given) => {
      const left = clock(this.#cluster, given);
      const queries = places.map(({ offset: where, ...partition }) => ({ ...partition, where }));
      const found = await findOffsets(this.#cluster, queries, left());
      const wire = await Promise.all(
        places.map(async ({ topic, partition }, index) => {
          return { topicId: await this.#topicId(topic, given), partition, offset: BigInt(found[index] ?? 0), leaderEpoch: -1 };
        }),
      );
      const request = create(ResetOffsetsRequestSchema, { groupId, offsets: wire, evictMembers });
      await this.#coordinator(group).call(Groups.method.resetOffsets, request, ({ error }) => error, left());
    });
  }

  /** Forgets committed offsets; those that there are not are no error. @throws GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC (a member consumes the topic) */
  async deleteOffsets(
    group: string,
    partitions: readonly Pick<GroupOffset, 'topicId' | 'partition'>[],
    options?: CallOptions,
  ): Promise<void> {
    const chosen = readEach('groups.deleteOffsets', partitions, 'partitions', committedReads, ['topicId', 'partition']);
    const wire = chosen.map(({ topicId, partition }) => ({ topicId: topicIdToBytes(topicId as TopicId), partitions: [partition] }));
    const request = create(DeleteOffsetsRequestSchema, { groupId: readGroup(group, 'group'), partitions: wire });
    await this.#changes.make(`group ${group}`, this.#read('groups.deleteOffsets', options, callReads), (left) =>
      this.#coordinator(group).call(Groups.method.deleteOffsets, request, ({ error }) => error, left),
    );
  }

  /** Deletes a group with all its offsets. @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP */
  async delete(group: string, options?: CallOptions): Promise<void> {
    const request = create(DeleteGroupRequestSchema, { groupId: readGroup(group, 'group') });
    const errorOf = ({ error }: DeleteGroupResponse, mayBeDone: boolean) => (mayBeDone ? unless('GROUP_ID_NOT_FOUND', error) : error);
    await this.#changes.make(`group ${group}`, this.#read('groups.delete', options, callReads), (left) =>
      this.#coordinator(group).call(Groups.method.deleteGroup, request, errorOf, left),
    );
  }

  #read<Options extends object>(call: string, options: unknown, reads: Reads<Options>): Partial<Options> {
    return readCall(this.#cluster.observer, call, options, reads);
  }

  #coordinator(group: string): GroupCoordinator {
    return new GroupCoordinator(this.#cluster, group);
  }

  async #topicId(topic: string, options: CallOptions | undefined): Promise<Uint8Array> {
    return (await this.#cluster.metadata.topic(topic, options?.signal)).topicId;
  }
}

/** Of groups that no member of Kafka's classic protocol named otherwise. */
const CONSUMER = 'consumer';

export function summaryOf({ groupId, state, members, protocolType }: GroupListing): GroupSummary {
  return { group: groupId, state: stateOf(state), members, protocolType: protocolType || CONSUMER };
}

const stateNames: Partial<Record<GroupState, GroupStateName>> = {
  [GroupState.EMPTY]: 'empty',
  [GroupState.ASSIGNING]: 'assigning',
  [GroupState.RECONCILING]: 'reconciling',
};

function stateOf(state: GroupState = GroupState.EMPTY): GroupStateName {
  return stateNames[state] ?? 'stable';
}

function memberOf(member: MemberDescription): GroupMember {
  const { memberId, instanceId, clientId, host, rack, memberEpoch: epoch, connected, subscription } = member;
  return {
    ...{ memberId, clientId, host, epoch, connected },
    instanceId: instanceId || undefined,
    rack: rack || undefined,
    topics: subscription?.topics ?? [],
    pattern: subscription?.pattern || undefined,
    assigned: partitionsOf(member.assigned),
    revoking: partitionsOf(member.revoking),
    target: partitionsOf(member.target),
  };
}

function partitionsOf(topics: readonly TopicPartitions[]): GroupPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition }))).sort(compareGroupNames);
}

function offsetOf({ topic, topicId, partition, offset, metadata, acknowledged, committedAtMs }: WireOffset): GroupOffset {
  return {
    ...{ topic, partition, metadata },
    topicId: hex(topicId),
    offset: Number(offset),
    acknowledged: acknowledged.map(({ first, last }) => ({ first: Number(first), last: Number(last) })),
    committedAt: Number(committedAtMs),
  };
}
