import { create } from '@bufbuild/protobuf';
import { compareGroupNames } from '../../base/group-name.ts';
import { type TopicId, topicIdToBytes } from '../../base/ids.ts';
import {
  DeleteGroupRequestSchema,
  type DeleteGroupResponse,
  DeleteOffsetsRequestSchema,
  DescribeGroupRequestSchema,
  FetchOffsetsRequestSchema,
  Groups,
  ListGroupsRequestSchema,
  type ListGroupsResponse,
  type MemberDescription,
  ResetOffsetsRequestSchema,
  type TopicPartitions,
  type CommittedOffset as WireOffset,
} from '../../gen/flotilla/v1/group_pb.ts';
import { type CallOptions, callReads, shareDeadline } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { findOffsets } from '../consumer/offsets.ts';
import { readGroup } from '../group/subscribe-options.ts';
import type { OffsetSpec } from '../options/place.ts';
import { flag, invalidOption, type OptionReaders } from '../options/values.ts';
import { ChangeQueue } from './changes.ts';
import { queryAllCoordinators } from './every-coordinator.ts';
import { ignoreCode } from './final-error.ts';
import { computeLag, fetchUnread, type PartitionLag } from './group-lag.ts';
import { CONSUMER, type GroupPartition, type GroupSummary, stateOf, summaryOf } from './group-summary.ts';
import { committedReads, readCall, readEach, resetReads } from './input.ts';
import { findOffsetGaps } from './restart-offsets.ts';
import { Survey } from './survey.ts';

export interface GroupDescription extends Omit<GroupSummary, 'members'> {
  /** The coordinator's broker id. */
  readonly coordinator: number;
  /** Increases whenever the members, their subscriptions or the partitions change. With Kafka's classic protocol, it is the generation. */
  readonly epoch: number;
  /**
   * The assignment strategy: `uniform`, `range`, `client` or `sticky`. With Kafka's classic protocol, it is the one that the members chose.
   * Undefined if the group never had members.
   */
  readonly assignor: string | undefined;
  readonly members: readonly GroupMember[];
  readonly offsets: readonly GroupOffset[];
  /** True if the group also has offsets in topics that the caller may not see. */
  readonly hasHiddenOffsets?: boolean;
}

export interface GroupMember {
  readonly memberId: string;
  /** group.instance.id of a static member. */
  readonly instanceId: string | undefined;
  readonly clientId: string;
  /** The address that the member connected from. */
  readonly host: string;
  readonly rack: string | undefined;
  readonly epoch: number;
  /** False if the member is disconnected and its session timeout is running. */
  readonly connected: boolean;
  readonly topics: readonly string[];
  readonly pattern: string | undefined;
  /** The partitions that the member is consuming. */
  readonly assigned: readonly GroupPartition[];
  /** The partitions that the member must release but still holds. */
  readonly revoking: readonly GroupPartition[];
  /** The partitions that the member will hold once the rebalance completes. */
  readonly target: readonly GroupPartition[];
}

export interface GroupOffset extends GroupPartition {
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
  /** The offset of the next record to read. */
  readonly offset: number;
  readonly metadata: string;
  /** Inclusive ranges of records above `offset` that are already processed. */
  readonly acknowledged: readonly { readonly first: number; readonly last: number }[];
  /** When the offset was committed, in milliseconds since the epoch. */
  readonly committedAt: number;
}

/** Manages consumer groups. Each call takes `signal` and `timeoutMs` (default 30,000) and retries retriable errors. */
export class GroupAdmin {
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use `client.admin.groups` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
  }

  /**
   * Lists all groups, sorted by name. It asks every live broker, and retries until all have responded, so that no group is missing.
   * @param options with `recent`, lists only the groups that have members, and about 10,000 others that were active last
   */
  async list(options?: CallOptions & { readonly recent?: boolean }): Promise<GroupSummary[]> {
    const { recent = false, ...call } = this.#read('groups.list', options, { ...callReads, recent: flag });
    const question = {
      coordinated: 'groups',
      method: Groups.method.listGroups,
      request: create(ListGroupsRequestSchema, { recentOnly: recent }),
      errorOf: ({ error }: ListGroupsResponse) => error,
    };
    const responses = await queryAllCoordinators(this.#cluster, question, call);
    // A group whose coordinator moved during the call may be listed by both brokers.
    const byName = new Map(responses.flatMap(({ groups }) => groups).map((listing) => [listing.groupId, summaryOf(listing)]));
    return [...byName.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
  }

  /** Returns a group's state, members and committed offsets. @throws GROUP_ID_NOT_FOUND */
  async describe(group: string, options?: CallOptions): Promise<GroupDescription> {
    const request = create(DescribeGroupRequestSchema, { groupId: readListedGroup(group) });
    const call = this.#read('groups.describe', options, callReads);
    const response = await this.#coordinator(group).call(Groups.method.describeGroup, request, ({ error }) => error, call);
    return {
      group,
      state: stateOf(response.group?.state),
      protocolType: response.group?.protocolType || CONSUMER,
      ...(response.group?.problem ? { problem: response.group.problem } : {}),
      coordinator: response.coordinator,
      epoch: response.groupEpoch,
      assignor: response.assignor || undefined,
      members: response.members.map(memberOf).sort((a, b) => (a.memberId < b.memberId ? -1 : 1)),
      offsets: response.offsets.map(offsetOf).sort(compareGroupNames),
      ...(response.hasHiddenOffsets && { hasHiddenOffsets: true }),
    };
  }

  /**
   * Returns the lag of each partition that has a committed offset or a member, sorted by topic and partition.
   * @param group the group's name, or the result of {@link describe} if you already have it
   * @throws GROUP_ID_NOT_FOUND
   */
  async lag(group: string | GroupDescription, options?: CallOptions): Promise<PartitionLag[]> {
    const left = shareDeadline(this.#cluster, this.#read('groups.lag', options, callReads));
    const described = typeof group === 'string' ? await this.describe(group, left()) : group;
    if (!Array.isArray(described?.offsets) || !Array.isArray(described.members))
      throw invalidOption('group', "a group's name, or the result of groups.describe()", group);
    return computeLag(
      described,
      (partitions) => {
        const queries = partitions.map(({ topic, partition }) => ({ topic, partition, where: 'end' as const }));
        return findOffsets(this.#cluster, queries, left());
      },
      (partitions) => findOffsetGaps(this.#cluster, partitions, left()),
      async (positions) => fetchUnread(await Survey.begin(this.#cluster, left()), positions),
    );
  }

  /**
   * Sets committed offsets atomically, forwards or backwards. `offset` is a number or an {@link OffsetSpec}. Creates the group if it does
   * not exist. 'end' and times stop at the oldest open transaction, so that the group gets all of its records if it commits.
   *
   * A group with members is rejected, because they would continue from their current positions. With `evictMembers`, they rejoin and start
   * from the new offsets, and records that they were processing are processed again. An unreachable member keeps its partitions until its
   * session times out.
   * @throws NON_EMPTY_GROUP, UNKNOWN_TOPIC_OR_PARTITION
   */
  async resetOffsets(
    group: string,
    offsets: readonly (GroupPartition & { readonly offset: number | OffsetSpec })[],
    options?: CallOptions & { readonly evictMembers?: boolean | undefined },
  ): Promise<void> {
    const groupId = readGroup(group, 'group');
    const places = readEach('groups.resetOffsets', offsets, 'offsets', resetReads, ['topic', 'partition', 'offset']);
    const { evictMembers = false, ...call } = this.#read('groups.resetOffsets', options, { ...callReads, evictMembers: flag });
    await this.#changes.make(`group ${group}`, call, async (given) => {
      const left = shareDeadline(this.#cluster, given);
      const queries = places.map(({ offset: where, ...partition }) => ({ ...partition, where }));
      const found = await findOffsets(this.#cluster, queries, { ...left(), isolation: 'read_committed' });
      const wire = await Promise.all(
        places.map(async ({ topic, partition }, index) => {
          return { topicId: await this.#topicId(topic, given), partition, offset: BigInt(found[index] ?? 0), leaderEpoch: -1 };
        }),
      );
      const request = create(ResetOffsetsRequestSchema, { groupId, offsets: wire, evictMembers });
      await this.#coordinator(group).call(Groups.method.resetOffsets, request, ({ error }) => error, left());
    });
  }

  /**
   * Returns the committed offset of each partition, or undefined where there is none. Unlike {@link describe}, it first waits for open
   * transactions that have written these offsets. Use it to continue where another process has stopped.
   */
  async stableOffsets(
    group: string,
    partitions: readonly Pick<GroupOffset, 'topicId' | 'partition'>[],
    options?: CallOptions,
  ): Promise<(number | undefined)[]> {
    const chosen = readEach('groups.stableOffsets', partitions, 'partitions', committedReads, ['topicId', 'partition']);
    const request = create(FetchOffsetsRequestSchema, {
      groupId: readGroup(group, 'group'),
      partitions: toWire(chosen),
      requireStable: true,
    });
    const call = this.#read('groups.stableOffsets', options, callReads);
    const { offsets } = await this.#coordinator(group).call(Groups.method.fetchOffsets, request, ({ error }) => error, call);
    const found = new Map(offsets.map(({ topicId, partition, offset }) => [`${topicId.toHex()}-${partition}`, Number(offset)]));
    return chosen.map(({ topicId, partition }) => found.get(`${topicId}-${partition}`));
  }

  /**
   * Deletes committed offsets. A partition that has none is not an error.
   * @throws GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC (a member consumes the topic)
   */
  async deleteOffsets(
    group: string,
    partitions: readonly Pick<GroupOffset, 'topicId' | 'partition'>[],
    options?: CallOptions,
  ): Promise<void> {
    const chosen = readEach('groups.deleteOffsets', partitions, 'partitions', committedReads, ['topicId', 'partition']);
    const request = create(DeleteOffsetsRequestSchema, { groupId: readGroup(group, 'group'), partitions: toWire(chosen) });
    await this.#changes.make(`group ${group}`, this.#read('groups.deleteOffsets', options, callReads), (left) =>
      this.#coordinator(group).call(Groups.method.deleteOffsets, request, ({ error }) => error, left),
    );
  }

  /** Deletes a group with all its offsets. @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP */
  async delete(group: string, options?: CallOptions): Promise<void> {
    const request = create(DeleteGroupRequestSchema, { groupId: readListedGroup(group) });
    const errorOf = ({ error }: DeleteGroupResponse, maybeApplied: boolean) =>
      maybeApplied ? ignoreCode('GROUP_ID_NOT_FOUND', error) : error;
    await this.#changes.make(`group ${group}`, this.#read('groups.delete', options, callReads), (left) =>
      this.#coordinator(group).call(Groups.method.deleteGroup, request, errorOf, left),
    );
  }

  #read<Options extends object>(call: string, options: unknown, reads: OptionReaders<Options>): Partial<Options> {
    return readCall(this.#cluster.observer, call, options, reads);
  }

  #coordinator(group: string): GroupCoordinator {
    return new GroupCoordinator(this.#cluster, group);
  }

  async #topicId(topic: string, options: CallOptions | undefined): Promise<Uint8Array> {
    return (await this.#cluster.metadata.freshTopic(topic, options?.signal)).topicId;
  }
}

function toWire(partitions: readonly Pick<GroupOffset, 'topicId' | 'partition'>[]) {
  return partitions.map(({ topicId, partition }) => ({ topicId: topicIdToBytes(topicId as TopicId), partitions: [partition] }));
}

function memberOf(member: MemberDescription): GroupMember {
  const { memberId, instanceId, clientId, host, rack, memberEpoch: epoch, connected, subscription } = member;
  return {
    memberId,
    clientId,
    host,
    epoch,
    connected,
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
    topic,
    partition,
    metadata,
    topicId: topicId.toHex(),
    offset: Number(offset),
    acknowledged: acknowledged.map(({ first, last }) => ({ first: Number(first), last: Number(last) })),
    committedAt: Number(committedAtMs),
  };
}

/** Validates a group's name, but allows the empty one. Kafka clients can commit offsets under it, so a listed group may have it. */
function readListedGroup(group: string): string {
  return group === '' ? group : readGroup(group, 'group');
}
