/** Coordinates the share groups of one partition of __consumer_offsets. Heartbeat times are soft state that each leader rebuilds. */

import type { Environment, Logger } from '../../../base/environment.ts';
import { type ErrorCode, FlotillaError } from '../../../base/errors.ts';
import { many } from '../../../base/format-value.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Operation } from '../../../rsm/types.ts';
import { HeartbeatSessions } from '../members/heartbeat-sessions.ts';
import { unknownMember } from '../members/membership.ts';
import type { GroupsImage } from '../state/image.ts';
import { type AssignedTopic, computeAssignment } from './assignment.ts';
import { clearIdleRecords, type IdleQueue, idleQueuesOf, isStillIdle, markIdleRecords } from './idle-queues.ts';
import type { ShareGroup, ShareGroups, ShareMember, ShareRecord } from './image.ts';

export interface ShareLimits {
  readonly sessionTimeoutMs: number;
  readonly maxMembers: number;
}

export interface ShareCoordinatorOptions {
  readonly environment: Environment;
  readonly log: Logger;
  readonly metadata: () => MetadataImage;
  readonly limitsOf: (groupId: string) => ShareLimits;
  /** Returns the committed image. */
  readonly image: () => GroupsImage;
  readonly run: <Response>(operation: Operation<GroupsImage, ShareRecord, Response>) => Promise<Response>;
  /** Whether a consumer group has this id. */
  readonly isTaken: (image: GroupsImage, groupId: string) => boolean;
}

/** A member's heartbeat to its share group. A field that is undefined has not changed since the last heartbeat. */
export interface ShareHeartbeat extends Pick<ShareMember, 'memberId' | 'clientId' | 'host' | 'takesAll'> {
  readonly groupId: string;
  /** 0 to join. Otherwise the last epoch that the member received. */
  readonly epoch: number;
  readonly rack: string | undefined;
  /** The names of the subscribed topics, sorted. */
  readonly topics: readonly string[] | undefined;
}

export interface ShareHeartbeatResult {
  readonly epoch: number;
  /** The member's partitions, or undefined if they are unchanged. */
  readonly assigned: readonly AssignedTopic[] | undefined;
}

/** What the expiry of a queue has removed: nothing, only the queue, or its whole group. */
export type ExpiryResult = 'nothing' | 'queue' | 'group';

/** One uninterrupted period in which this replica is the coordinator. */
export interface ShareTerm {
  /** When the period began, in monotonic milliseconds. */
  readonly sinceMs: number;
  /** The share groups that existed when the period began, which earlier coordinators have served. */
  readonly inherited: ShareGroups | undefined;
}

/**
 * Tracks the members and topics of share groups, and expires silent members. Only changes of membership are written to the log. Assignments
 * are computed on each heartbeat, and the state of the records is kept by the topics' partitions.
 */
export class ShareCoordinator {
  /** The current period as coordinator. Undefined while this replica is not the coordinator. */
  term: ShareTerm | undefined;
  readonly #options: ShareCoordinatorOptions;
  /** The members' sessions. Each session's `note` is the last assignment that the member was sent, as JSON. */
  readonly #sessions: HeartbeatSessions<string>;

  constructor(options: ShareCoordinatorOptions) {
    this.#options = options;
    this.#sessions = new HeartbeatSessions({
      environment: options.environment,
      log: options.log,
      find: (groupId, memberId) => options.image().shareGroups?.get(groupId)?.members.get(memberId),
      timeoutMsOf: (groupId) => options.limitsOf(groupId).sessionTimeoutMs,
      remove: (groupId, memberId) => this.leave(groupId, memberId),
    });
  }

  /** Starts coordinating, and gives every member a whole session timeout. */
  begin(): void {
    this.term = { sinceMs: this.#options.environment.monotonicMs(), inherited: this.#options.image().shareGroups };
    this.#sessions.begin();
    for (const { groupId, members } of this.#options.image().shareGroups?.values() ?? [])
      for (const memberId of members.keys()) this.#sessions.heard(groupId, memberId);
  }

  end(): void {
    this.#sessions.end();
    this.term = undefined;
  }

  /** Returns the topics that a member subscribes to in the committed image. Empty if there is no such member. */
  subscriptionOf(groupId: string, memberId: string): readonly string[] {
    return this.#options.image().shareGroups?.get(groupId)?.members.get(memberId)?.topics ?? [];
  }

  /** Returns the ids of all share groups in the committed image. */
  groupIds(): string[] {
    return [...(this.#options.image().shareGroups?.keys() ?? [])];
  }

  /** Returns the topics on which the group may have a position, according to the committed image. */
  topicsOf(groupId: string): readonly string[] {
    return this.#options.image().shareGroups?.get(groupId)?.topics ?? [];
  }

  /**
   * Adds or updates the member, extends its session, and returns its assignment if that has changed.
   * @throws GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, GROUP_MAX_SIZE_REACHED, and the errors of GroupCoordinator.run.
   */
  async heartbeat(heartbeat: ShareHeartbeat): Promise<ShareHeartbeatResult> {
    const { groupId, memberId, epoch, topics } = heartbeat;
    const { image, run, metadata } = this.#options;
    const before = image().shareGroups?.get(groupId);
    // Answers a heartbeat that changes nothing without asking a majority. That is safe, because no delivery depends on who is a member.
    if (before === undefined || epoch > before.epoch || !isUnchanged(before.members.get(memberId), heartbeat)) {
      try {
        await run((newest) => ({ records: this.#joinRecords(newest, heartbeat), response: undefined }));
      } finally {
        if (image().shareGroups?.get(groupId)?.members.has(memberId)) this.#sessions.heard(groupId, memberId);
      }
    }
    const group = findShareGroup(image(), groupId);
    const member = group.members.get(memberId);
    if (member === undefined) throw unknownMember(groupId, memberId);
    const session = this.#sessions.heard(groupId, memberId);
    if (member.takesAll) return { epoch: group.epoch, assigned: undefined };
    const assigned = computeAssignment(group, member, metadata());
    const text = JSON.stringify(assigned);
    // Also resends the assignment if the member sent its topics, which it does when it may have missed a response.
    const isNew = epoch === 0 || topics !== undefined || session?.note !== text;
    if (session !== undefined) session.note = text;
    return { epoch: group.epoch, assigned: isNew ? assigned : undefined };
  }

  /**
   * Removes a member from its group.
   * @throws GROUP_ID_NOT_FOUND or UNKNOWN_MEMBER_ID.
   */
  async leave(groupId: string, memberId: string): Promise<void> {
    await this.#options.run((image) => {
      const { epoch, topics, members } = findShareGroup(image, groupId);
      if (!members.has(memberId)) throw unknownMember(groupId, memberId);
      // Write the group's record before the removal, because a replica may not have the group at all. Releases at feature level 12 lost
      // their share groups whenever they applied a transaction's record.
      const records: ShareRecord[] = [
        { type: 'shareGroup', groupId, epoch: epoch + 1, topics },
        { type: 'shareMemberRemoved', groupId, memberId },
      ];
      return { records, response: undefined };
    });
  }

  /**
   * Creates the share group if needed, adds these topics to it, and resets the idle time of its queues on them.
   * @throws GROUP_ID_NOT_FOUND, and with `mustBeEmpty` NON_EMPTY_GROUP.
   */
  async register(groupId: string, added: readonly string[], mustBeEmpty: boolean): Promise<void> {
    await this.#options.run((image) => {
      const group = this.#groupToChange(image, groupId);
      if (mustBeEmpty && group !== undefined) checkEmpty(group);
      const isKnown = group !== undefined && added.every((topic) => group.topics.includes(topic));
      const topics = this.#topicsWith(group, added);
      const records = clearIdleRecords(group, added);
      if (!isKnown) records.push({ type: 'shareGroup', groupId, epoch: group?.epoch ?? 0, topics });
      return { records, response: undefined };
    });
  }

  /**
   * Resolves with whether any kind of group has this id. It also resets a share group's idle time, so that the group does not expire before
   * a worker can join it.
   */
  keepIfExists(groupId: string, topic: string): Promise<boolean> {
    return this.#options.run(({ shareGroups, groups }) => {
      const group = shareGroups?.get(groupId);
      // Choose the queues whose idle time is reset. If the group has no queue on this topic yet, reset all its idle queues, because the
      // group would expire with its last queue.
      const kept = group?.topics.includes(topic) ? [topic] : [...(group?.idleSince?.keys() ?? [])];
      return { records: clearIdleRecords(group, kept), response: group !== undefined || groups.has(groupId) };
    });
  }

  /** Notes which queues have lost their last member, and resolves with all queues that have none. */
  async markIdleQueues(nowMs: number): Promise<IdleQueue[]> {
    const { image, run } = this.#options;
    let hasMore = markIdleRecords(image().shareGroups, nowMs).length > 0;
    while (hasMore) {
      hasMore = await run(({ shareGroups }) => {
        const records = markIdleRecords(shareGroups, nowMs);
        return { records, response: records.length > 0 };
      });
    }
    return idleQueuesOf(image().shareGroups);
  }

  /**
   * Removes an idle queue from its group, and the group with its last queue. Call it once the queue has expired on all its partitions. It
   * removes nothing if a worker has joined meanwhile.
   */
  forgetExpired(queue: IdleQueue): Promise<ExpiryResult> {
    const { groupId } = queue;
    return this.#options.run<ExpiryResult>((image) => {
      if (!isStillIdle(image.shareGroups, queue)) return { records: [], response: 'nothing' };
      const group = findShareGroup(image, groupId);
      const topics = group.topics.filter((topic) => topic !== queue.topic);
      if (topics.length === 0 && group.members.size === 0) return { records: [{ type: 'shareGroupRemoved', groupId }], response: 'group' };
      return { records: [{ type: 'shareGroup', groupId, epoch: group.epoch, topics }], response: 'queue' };
    });
  }

  /**
   * Removes topics from a group. Call it once the group's positions on them are removed. With `removesGroup`, it deletes a group that has
   * no topic left, and resolves with whether it did.
   * @throws NON_EMPTY_GROUP.
   */
  async forget(groupId: string, removed: readonly string[], removesGroup: boolean): Promise<boolean> {
    return this.#options.run((image) => {
      const group = image.shareGroups?.get(groupId);
      if (group === undefined) return { records: [], response: false };
      checkEmpty(group);
      const topics = this.#topicsWith(group, []).filter((topic) => !removed.includes(topic));
      const isGone = removesGroup && topics.length === 0;
      return {
        records: [isGone ? { type: 'shareGroupRemoved', groupId } : { type: 'shareGroup', groupId, epoch: group.epoch, topics }],
        response: isGone,
      };
    });
  }

  #joinRecords(image: GroupsImage, heartbeat: ShareHeartbeat): ShareRecord[] {
    const { groupId, memberId, clientId, host, takesAll } = heartbeat;
    const group = heartbeat.epoch === 0 ? this.#groupToChange(image, groupId) : findShareGroup(image, groupId);
    const known = group?.members.get(memberId);
    const epoch = (group?.epoch ?? 0) + 1;
    if (heartbeat.epoch > 0 && known === undefined) throw unknownMember(groupId, memberId);
    if (heartbeat.epoch >= epoch)
      throw new FlotillaError(
        'FENCED_MEMBER_EPOCH',
        `Member ${memberId} sent epoch ${heartbeat.epoch}, but group ${groupId} is at ${epoch - 1}. Join again.`,
      );
    if (isUnchanged(known, heartbeat)) return [];
    const { maxMembers } = this.#options.limitsOf(groupId);
    if (known === undefined && (group?.members.size ?? 0) >= maxMembers) {
      const full = `Group ${groupId} has ${many(group?.members.size ?? 0, 'member')}, and group.share.max.size=${maxMembers}.`;
      throw new FlotillaError('GROUP_MAX_SIZE_REACHED', `${full} Raise the limit, or use fewer members.`);
    }
    const { rack = known?.rack ?? '', topics = known?.topics ?? [] } = heartbeat;
    const member = { memberId, clientId, host, rack, topics, takesAll, joinEpoch: known?.joinEpoch ?? epoch };
    return [
      { type: 'shareGroup', groupId, epoch, topics: this.#topicsWith(group, topics) },
      { type: 'shareMember', groupId, member },
    ];
  }

  #groupToChange(image: GroupsImage, groupId: string): ShareGroup | undefined {
    const group = image.shareGroups?.get(groupId);
    if (group !== undefined || !this.#options.isTaken(image, groupId)) return group;
    throw new FlotillaError(
      'GROUP_ID_NOT_FOUND',
      `Group ${groupId} is not a share group. It is a consumer group, so a queue needs another name.`,
    );
  }

  /** Returns the group's topics plus `added`, sorted, without the deleted topics that no member subscribes to. */
  #topicsWith(group: ShareGroup | undefined, added: readonly string[]): string[] {
    const { topicIds } = this.#options.metadata();
    const missing = new Set(group?.topics.filter((topic) => !topicIds.has(topic)));
    if (missing.size > 0) for (const { topics } of group?.members.values() ?? []) for (const topic of topics) missing.delete(topic);
    return [...new Set([...(group?.topics ?? []).filter((topic) => !missing.has(topic)), ...added])].sort();
  }
}

/**
 * Returns the share group with this id.
 * @throws GROUP_ID_NOT_FOUND
 */
export function findShareGroup({ shareGroups, groups }: GroupsImage, groupId: string): ShareGroup {
  const group = shareGroups?.get(groupId);
  if (group !== undefined) return group;
  const message = groups.has(groupId)
    ? `Group ${groupId} is not a share group. It is a consumer group.`
    : `There is no queue with the group ${groupId}.`;
  throw new FlotillaError('GROUP_ID_NOT_FOUND', message);
}

/**
 * Throws if the id belongs to a share group, which consumers can neither join nor commit to. An id that is also a consumer group's is
 * allowed, because a release at feature level 12 may have given one id to both kinds.
 */
export function checkNoShareGroup({ shareGroups, groups }: GroupsImage, groupId: string, code: ErrorCode = 'GROUP_ID_NOT_FOUND'): void {
  if (shareGroups?.has(groupId) && !groups.has(groupId))
    throw new FlotillaError(code, `Group ${groupId} is not a consumer group. It belongs to a queue, so use another name.`);
}

/**
 * Checks that a share group has no members.
 * @throws NON_EMPTY_GROUP
 */
export function checkEmpty({ groupId, members }: ShareGroup): void {
  if (members.size > 0)
    throw new FlotillaError('NON_EMPTY_GROUP', `Group ${groupId} has ${many(members.size, 'member')}. Stop every member first.`);
}

function isUnchanged(known: ShareMember | undefined, { rack, topics }: ShareHeartbeat): boolean {
  if (known === undefined || (rack !== undefined && rack !== known.rack)) return false;
  return topics === undefined || (topics.length === known.topics.length && topics.every((topic, at) => topic === known.topics[at]));
}
