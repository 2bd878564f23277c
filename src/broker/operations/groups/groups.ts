/** Consumer group operations for clients and operators. Only a group's coordinator answers for the group. Other brokers redirect to it. */

import { must } from '../../../base/assert.ts';
import { Cost } from '../../../base/budget.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import { slicesOf } from '../../../base/slices.ts';
import type { Activity } from '../../../coordinator/group/activity.ts';
import type { ClassicDescription } from '../../../coordinator/group/classic/requests.ts';
import type { GroupCoordinator } from '../../../coordinator/group/coordinator.ts';
import {
  type Commit,
  type CommitOutcome,
  checkReader,
  deleteGroup,
  deleteOffsets,
  findGroup,
  type OffsetReader,
  resetOffsets,
} from '../../../coordinator/group/offsets/offsets.ts';
import { listGroupsOf } from '../../../coordinator/group/state/checkpoint.ts';
import {
  assignedOf,
  type CommittedOffset,
  type Group,
  type GroupsImage,
  type Member,
  revokedOf,
  sizeOf,
  usesClassicProtocol,
} from '../../../coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../coordinator/group/state/records.ts';
import { layoutOf } from '../../../coordinator/group/streams/image.ts';
import { isReconciled } from '../../../coordinator/group/streams/reconciliation.ts';
import type { TransactionalProducer } from '../../../coordinator/transaction/participant.ts';
import type { TransactionIdentity } from '../../../record/marker.ts';
import type { Action } from '../../access/authorization/actions.ts';
import type { Caller } from '../../access/caller.ts';
import type { GroupCoordinators } from '../../coordinators/groups/coordinators.ts';
import type { OffsetsTopic } from '../../coordinators/groups/offsets-topic.ts';
import type { Coverage } from '../../coordinators/host.ts';
import type { KnownLeader } from '../../partition/not-leader.ts';
import { type Call, timeoutOf, withCallTimeout } from '../call.ts';
import { configOfGroup } from '../configs/group-configs.ts';
import type { BrokerContext } from '../context.ts';
import { describedClassicMembers } from './classic-members.ts';
import { checkGroupId, checkNamedGroup, type OffsetInput, validateOffsets } from './group-input.ts';
import { GroupMember, type MemberProtocol } from './group-member.ts';
import { recentGroups } from './recent-groups.ts';
import { describedStreamsMembers } from './streams-members.ts';
import { type VisibleGroup, visibleGroup } from './visible-group.ts';

export interface GroupOperationsOptions {
  readonly context: BrokerContext;
  readonly coordinators: GroupCoordinators;
  readonly topic: OffsetsTopic;
}

/** The broker that coordinates a group, with its leader epoch and its address. */
export interface FoundCoordinator extends KnownLeader {
  /** The address on the caller's listener. Empty if there is none. */
  readonly address: string;
}

/**
 * The state of a consumer group. `empty`: it has no members. `assigning`: the assignment is being computed. `reconciling`: some member has
 * not reached its target assignment yet. `stable`: all members have.
 */
export type GroupState = 'empty' | 'assigning' | 'reconciling' | 'stable';

/** A group's stored state, with the summary that a list of groups shows. */
export interface ListedGroup {
  readonly group: Group;
  readonly state: GroupState;
  /** The number of members of any protocol. */
  readonly size: number;
  /** Undefined if the group has no classic-protocol members. */
  readonly classic: ClassicDescription | undefined;
  readonly activity: Activity;
  /** False for a Kafka Streams group whose topics are missing, or do not fit its topology. */
  readonly isReady: boolean;
}

/** The groups of one broker. */
export interface GroupList {
  readonly groups: readonly ListedGroup[];
  /** The coordinator partitions that the broker has answered for, so that a caller can notice one that no broker has answered for. */
  readonly coverage: Coverage;
  /** The number of groups that are left out because they are not recent. */
  readonly omitted: number;
}

/** A group's state and its members, limited to the topics that the caller may see. */
export interface DescribedGroup extends ListedGroup, VisibleGroup {}

/** An offset commit as the client sent it, before validation. */
export interface CommitInput extends Omit<Commit, 'offsets' | 'transaction'> {
  readonly offsets: Iterable<OffsetInput>;
  /** Set for a transactional commit, whose offsets take effect when the transaction commits. For `adds`, see `AddOrVerifyPartition`. */
  readonly transaction?: (TransactionalProducer & { readonly adds: boolean }) | undefined;
}

export interface FetchedOffsets {
  readonly committed: readonly (readonly [PartitionKey, CommittedOffset])[];
  /** The partitions whose offset an open transaction may still replace. They need not have a committed one. */
  readonly pending: ReadonlySet<PartitionKey>;
}

/** How long a fetch of stable offsets waits for open transactions to end. */
const STABLE_WAIT_MS = 1_000;

/**
 * Every method can fail with REQUEST_TIMED_OUT or ABORTED. Methods for a single group can also fail with GROUP_AUTHORIZATION_FAILED,
 * INVALID_GROUP_ID, NOT_COORDINATOR (a {@link NotLeaderError}) or COORDINATOR_LOAD_IN_PROGRESS.
 */
export class GroupOperations {
  readonly #context: BrokerContext;
  readonly #coordinators: GroupCoordinators;
  readonly #topic: OffsetsTopic;

  constructor({ context, coordinators, topic }: GroupOperationsOptions) {
    this.#context = context;
    this.#coordinators = coordinators;
    this.#topic = topic;
  }

  /**
   * Any broker can answer. The first call creates the offsets topic.
   * @throws INVALID_GROUP_ID, COORDINATOR_NOT_AVAILABLE.
   */
  async findCoordinator(groupId: string, { caller }: Call): Promise<FoundCoordinator> {
    this.#context.authorizer.require(caller, 'find-coordinator', groupId);
    checkGroupId(groupId);
    await this.#topic.ready();
    return this.#coordinators.found(groupId, caller.listener);
  }

  /** Creates a member that is about to join. `host` is the host that it connects from, for display. */
  member(caller: Caller, host: string, protocol: MemberProtocol): GroupMember {
    const config = (groupId: string) => configOfGroup(this.#context, groupId);
    return new GroupMember({ coordinators: this.#coordinators, config, authorizer: this.#context.authorizer, caller, host }, protocol);
  }

  /**
   * Returns the outcome for each offset, in order. A commit without a member id comes from a consumer that is not a member.
   * Errors per offset: TOPIC_AUTHORIZATION_FAILED, and those of the coordinator.
   * Errors for the whole call: INVALID_REQUEST, OFFSET_METADATA_TOO_LARGE, UNKNOWN_MEMBER_ID, THROTTLING_QUOTA_EXCEEDED. In a transaction
   * also TRANSACTIONAL_ID_AUTHORIZATION_FAILED, those of `enlist`, and INVALID_PRODUCER_EPOCH or INVALID_TXN_STATE if the transaction ended
   * meanwhile.
   */
  async commitOffsets({ transaction: producer, ...commit }: CommitInput, call: Call): Promise<readonly CommitOutcome[]> {
    const { groupId } = commit;
    const { authorizer, config } = this.#context;
    if (producer !== undefined) authorizer.require(call.caller, 'transact', producer.transactionalId);
    authorizer.require(call.caller, 'commit-offsets', groupId);
    if (producer === undefined) checkGroupId(groupId);
    else checkNamedGroup(groupId);
    const offsets = validateOffsets(commit.offsets, config.groups);
    const refusals = offsets.map(([key]) => authorizer.refusal(call.caller, 'change-topic-offsets', { topicId: topicOf(key) }));
    const allowed = new Map(offsets.filter((_, at) => refusals[at] === undefined));
    const commitAllowed = async (coordinator: GroupCoordinator, signal: AbortSignal) => {
      coordinator.checkNoShareGroup(groupId);
      const transaction = producer && (await this.#enlist(coordinator, producer, signal));
      return coordinator.commit({ ...commit, offsets: allowed, transaction });
    };
    const areAllRefused = allowed.size === 0 && offsets.length > 0;
    const what = `committing offsets of group ${groupId}`;
    const outcomes = areAllRefused ? undefined : await this.#atCoordinator(groupId, call, what, commitAllowed);
    return offsets.map(([key], at) => {
      const error = refusals[at];
      return error === undefined ? must(outcomes?.get(key), 'a commit has an outcome for each partition', { groupId, key }) : { error };
    });
  }

  /**
   * A linearizable read. Omits partitions without a committed offset. If no partitions are given, returns all that the caller may see. A
   * given partition that the caller may not see fails with TOPIC_AUTHORIZATION_FAILED.
   * `reader` is the requesting member. It is refused with UNKNOWN_MEMBER_ID or STALE_MEMBER_EPOCH if the group has members and it is not a
   * current one.
   */
  async fetchOffsets(groupId: string, partitions: Iterable<PartitionKey>, call: Call, reader?: OffsetReader): Promise<FetchedOffsets> {
    const fetchedFrom = this.#offsetsQuery(groupId, partitions, call);
    const image = await this.#atCoordinator(groupId, call, `fetching offsets of group ${groupId}`, (coordinator) =>
      coordinator.read((newest) => {
        if (reader !== undefined) checkReader(newest, groupId, reader);
        return newest;
      }),
    );
    return fetchedFrom(image);
  }

  /** Like {@link fetchOffsets}, but waits up to a second until none of the offsets is pending. @throws UNSTABLE_OFFSET_COMMIT. */
  async fetchStableOffsets(groupId: string, partitions: Iterable<PartitionKey>, call: Call): Promise<FetchedOffsets['committed']> {
    const fetchedFrom = this.#offsetsQuery(groupId, partitions, call);
    const isStable = (image: GroupsImage) => !image.groups.get(groupId)?.pending.size || fetchedFrom(image).pending.size === 0;
    const waitMs = Math.min(STABLE_WAIT_MS, timeoutOf(this.#context, call) / 2);
    const image = await this.#atCoordinator(groupId, call, `fetching offsets of group ${groupId}`, async (coordinator) => {
      await coordinator.confirmed();
      return coordinator.awaited(isStable, waitMs);
    });
    if (image !== undefined) return fetchedFrom(image).committed;
    throw new FlotillaError(
      'UNSTABLE_OFFSET_COMMIT',
      `An open transaction has written offsets of group ${groupId}. It will end within its timeout. Try again.`,
    );
  }

  /**
   * Adds this coordinator's partition to the producer's transaction, or verifies that it was added, and returns the transaction's identity.
   * Only the transaction's first write to this partition calls the transaction coordinator.
   */
  async #enlist(
    coordinator: GroupCoordinator,
    producer: NonNullable<CommitInput['transaction']>,
    signal: AbortSignal,
  ): Promise<TransactionIdentity> {
    const { metadata, transactions } = this.#context;
    const { producerId, epoch } = producer;
    const topicId = must(metadata.image.topicIds.get(OFFSETS_TOPIC), 'a coordinator has its topic');
    const partition = partitionKey(topicId, coordinator.partition);
    return {
      producerId,
      epoch,
      serial: coordinator.openSerial(producer) ?? (await transactions.enlist({ ...producer, partition }, signal)),
    };
  }

  /** Checks the rights, and returns a function that picks the wanted offsets from an image. */
  #offsetsQuery(groupId: string, partitions: Iterable<PartitionKey>, call: Call): (image: GroupsImage) => FetchedOffsets {
    const { authorizer } = this.#context;
    authorizer.require(call.caller, 'fetch-offsets', groupId);
    checkGroupId(groupId);
    const wanted = new Set(partitions);
    this.#requireOfKnownTopics(call, 'see-topic-offsets', wanted);
    const isWanted = (key: PartitionKey) =>
      wanted.size === 0 ? authorizer.allows(call.caller, 'see-topic-offsets', { topicId: topicOf(key) }) : wanted.has(key);
    return ({ groups }) => {
      const group = groups.get(groupId);
      call.budget?.overdraw((group?.offsets.size ?? 0) * Cost.entry);
      return {
        committed: [...(group?.offsets ?? [])].filter(([key]) => isWanted(key)),
        pending: new Set([...(group?.pending.keys() ?? [])].filter(isWanted)),
      };
    };
  }

  /**
   * Lists the groups that this broker coordinates and the caller may describe. Ask every broker for a full list. Only a list of the
   * `recent` groups (see recent-groups.ts) has all their offsets.
   * @throws COORDINATOR_LOAD_IN_PROGRESS (some groups would be missing).
   */
  async listGroups(call: Call, which: 'all' | 'recent' = 'all'): Promise<GroupList> {
    const { authorizer, metadata, environment } = this.#context;
    const read = (coordinator: GroupCoordinator) => coordinator.read((image) => ({ image, coordinator }));
    const { answers, coverage } = await withCallTimeout(this.#context, call, 'listing groups', () => this.#coordinators.readLed(read));
    let omitted = answers.reduce((sum, { image }) => sum + image.groups.size, 0);
    function* candidates() {
      for (const { image, coordinator } of answers)
        for (const group of which === 'all' ? listGroupsOf(image) : recentGroups(image, metadata.image)) yield { group, coordinator };
    }
    const groups: ListedGroup[] = [];
    for await (const slice of slicesOf(candidates(), environment)) {
      omitted -= slice.length;
      for (const { group, coordinator } of slice)
        if (authorizer.allows(call.caller, 'list-groups', group.groupId)) groups.push(toListedGroup(group, coordinator));
    }
    return { groups, coverage, omitted };
  }

  /** @throws GROUP_ID_NOT_FOUND. */
  async describeGroup(groupId: string, call: Call): Promise<DescribedGroup> {
    this.#context.authorizer.require(call.caller, 'describe-group', groupId);
    checkGroupId(groupId);
    const whole = await this.#atCoordinator(groupId, call, `describing group ${groupId}`, async (coordinator) => {
      const described = await coordinator.read((image) => toListedGroup(findGroup(image, groupId), coordinator));
      if (described.classic !== undefined)
        return { ...described, members: describedClassicMembers(described.classic, this.#context.metadata.image) };
      const { streams } = described.group;
      if (streams !== undefined)
        return {
          ...described,
          members: describedStreamsMembers(streams, (memberId) => coordinator.streams.isConnected(groupId, memberId)),
        };
      const members = [...described.group.members.values()].map((member) => ({
        member,
        isClassic: usesClassicProtocol(described.group, member.memberId),
        connected: coordinator.isConnected(groupId, member.memberId),
        assigned: assignedOf(member),
        revoked: revokedOf(member),
      }));
      return { ...described, members };
    });
    return { ...whole, ...visibleGroup(this.#context, call.caller, whole) };
  }

  /**
   * Overwrites the committed offsets. With `evict`, this also works while the group has members, which then restart from the new offsets.
   * @throws TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST, OFFSET_METADATA_TOO_LARGE, NON_EMPTY_GROUP.
   */
  async resetOffsets(
    { groupId, offsets, evict }: { readonly groupId: string; readonly offsets: Iterable<OffsetInput>; readonly evict: boolean },
    call: Call,
  ): Promise<void> {
    const { authorizer } = this.#context;
    authorizer.require(call.caller, 'reset-offsets', groupId);
    const nowMs = this.#coordinators.stampMs();
    const reset = { groupId, offsets: new Map(validateOffsets(offsets, this.#context.config.groups)), evict };
    for (const key of reset.offsets.keys()) authorizer.require(call.caller, 'change-topic-offsets', { topicId: topicOf(key) });
    const change = (image: GroupsImage, coordinator: GroupCoordinator) => {
      coordinator.checkNoShareGroup(groupId);
      return resetOffsets(image, reset, nowMs, coordinator.classic);
    };
    await this.#change(groupId, call, change, evict);
  }

  /** @throws TOPIC_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC. */
  async deleteOffsets(groupId: string, partitions: Iterable<PartitionKey>, call: Call): Promise<void> {
    this.#context.authorizer.require(call.caller, 'delete-offsets', groupId);
    checkNamedGroup(groupId);
    const keys = new Set(partitions);
    this.#requireOfKnownTopics(call, 'change-topic-offsets', keys);
    const topicName = (topicId: TopicId) => this.#context.metadata.image.topics.get(topicId)?.name;
    await this.#change(groupId, call, (image) => deleteOffsets(image, groupId, keys, topicName));
  }

  /** Deletes the group and all its offsets. @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP. */
  async deleteGroup(groupId: string, call: Call): Promise<void> {
    this.#context.authorizer.require(call.caller, 'delete-group', groupId);
    await this.#change(groupId, call, (image, { classic }) => deleteGroup(image, groupId, classic));
  }

  /**
   * Requires the right on each topic that still exists. A deleted topic has no name for an ACL, and must not fail the call for the others.
   */
  #requireOfKnownTopics({ caller }: Call, action: Action, partitions: ReadonlySet<PartitionKey>): void {
    const { authorizer, metadata } = this.#context;
    for (const topicId of new Set(Array.from(partitions, topicOf)))
      if (metadata.image.topics.has(topicId)) authorizer.require(caller, action, { topicId });
  }

  async #change(
    groupId: string,
    call: Call,
    change: (image: GroupsImage, coordinator: GroupCoordinator) => GroupRecord[],
    evictsClassic = false,
  ): Promise<void> {
    checkGroupId(groupId);
    await this.#atCoordinator(groupId, call, `changing group ${groupId}`, (coordinator) => {
      if (evictsClassic) coordinator.classic.evict(groupId);
      return coordinator.run((image) => ({ records: change(image, coordinator), response: undefined }));
    });
  }

  async #atCoordinator<T>(
    groupId: string,
    call: Call,
    what: string,
    work: (coordinator: GroupCoordinator, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    try {
      return await withCallTimeout(this.#context, call, what, ({ signal }) => work(this.#coordinators.of(groupId), signal));
    } catch (error) {
      throw this.#coordinators.redirected(groupId, error);
    }
  }
}

export function toListedGroup(group: Group, { classic: ofClassic, activities }: GroupCoordinator): ListedGroup {
  const classic = ofClassic.describe(group.groupId);
  const activity = activities.of(group, sizeOf(group) === 0 && (classic?.members.length ?? 0) > 0);
  if (classic !== undefined)
    return { group, state: classicStates[classic.phase], size: classic.members.length, classic, activity, isReady: true };
  const isReady = group.streams === undefined || layoutOf(group.streams).problem === undefined;
  return { group, state: stateOf(group, isReady), size: (group.streams ?? group).members.size, classic, activity, isReady };
}

const classicStates = { empty: 'empty', preparing: 'reconciling', completing: 'assigning', stable: 'stable' } as const;

function stateOf({ members, streams, epoch, assignmentEpoch }: Group, isReady: boolean): GroupState {
  if ((streams?.members ?? members).size === 0) return 'empty';
  if (assignmentEpoch < epoch || !isReady) return 'assigning';
  if (streams !== undefined) return [...streams.members.values()].every((each) => isReconciled(each, epoch)) ? 'stable' : 'reconciling';
  const exists = ({ epoch: at, target, held }: Member) => at === assignmentEpoch && target.size === held.size;
  return [...members.values()].every(exists) ? 'stable' : 'reconciling';
}
