/** Coordinates the streams groups of one partition of __consumer_offsets. Only timeouts and delays are soft state. */

import type { Environment, Logger, Timer } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Operation } from '../../../rsm/types.ts';
import { HeartbeatSessions } from '../members/heartbeat-sessions.ts';
import { removeRecords } from '../members/membership.ts';
import type { GroupsImage } from '../state/image.ts';
import type { GroupRecord } from '../state/records.ts';
import {
  decideHeartbeat,
  findStreamsGroup,
  findStreamsMember,
  type GroupWithStreams,
  type StreamsHeartbeat,
  shutdownRecords,
} from './heartbeat.ts';
import { assignedTasks, type StreamsMember } from './image.ts';
import { awaitsReport, isReleasing } from './reconciliation.ts';
import { isSameTasks } from './tasks.ts';
import type { Topology } from './topology.ts';

/** The settings of one streams group. Times are in milliseconds. */
export interface StreamsSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** How long an empty group waits for more members. */
  readonly initialDelayMs: number;
  /** The least time between two assignments. */
  readonly assignmentIntervalMs: number;
  readonly standbys: number;
  readonly maxMembers: number;
}

export interface StreamsCoordinatorOptions {
  readonly environment: Environment;
  readonly log: Logger;
  readonly wallClockMs: () => number;
  readonly metadata: () => MetadataImage;
  readonly settingsOf: (groupId: string) => StreamsSettings;
  /** Returns the image including uncommitted entries. */
  readonly newest: () => GroupsImage;
  readonly run: <Response>(operation: Operation<GroupsImage, GroupRecord, Response>) => Promise<Response>;
  /** The number of members of Kafka's classic protocol, including those that are joining. */
  readonly classicSize: (groupId: string) => number;
}

/** The reason for which a group's new targets are postponed. */
export type AssignmentDelay = 'initial rebalance delay' | 'assignment interval';

/** The outcome of a heartbeat: the group after it, and what the response must tell the member. */
export interface DecidedHeartbeat {
  readonly group: GroupWithStreams;
  /** True if the member already knows its current tasks, so that the response may omit them. */
  readonly knowsTasks: boolean;
  /** The delay that the group's new targets are waiting for, if any. */
  readonly delay: AssignmentDelay | undefined;
}

/** A member that has missed this many heartbeats is shown as not connected. */
const MISSED_HEARTBEATS = 3;

/**
 * Runs the heartbeats and departures of streams groups (KIP-1071). A member is reconciled only on its own heartbeat. This class adds the
 * timers to the pure decisions of heartbeat.ts: session and rebalance timeouts, and the delays before an assignment.
 */
export class StreamsCoordinator {
  readonly #options: StreamsCoordinatorOptions;
  /** The members' sessions. Each session's `note` is the time since which the member has had tasks to release, if it has any. */
  readonly #sessions: HeartbeatSessions<number>;
  readonly #delays = new Map<string, { readonly delay: AssignmentDelay; readonly timer: Timer }>();

  constructor(options: StreamsCoordinatorOptions) {
    this.#options = options;
    this.#sessions = new HeartbeatSessions({
      environment: options.environment,
      log: options.log,
      find: (groupId, memberId) => options.newest().groups.get(groupId)?.streams?.members.get(memberId),
      timeoutMsOf: (groupId) => options.settingsOf(groupId).sessionTimeoutMs,
      remove: (groupId, memberId) => this.leave(groupId, memberId, false),
    });
  }

  /** Starts coordinating, and gives every member a whole session timeout. */
  begin(): void {
    this.#sessions.begin();
    for (const { groupId, streams } of this.#options.newest().groups.loose())
      for (const memberId of streams?.members.keys() ?? []) this.#sessions.heard(groupId, memberId);
  }

  end(): void {
    this.#sessions.end();
    for (const { timer } of this.#delays.values()) timer.cancel();
    this.#delays.clear();
  }

  isConnected(groupId: string, memberId: string): boolean {
    const { environment, settingsOf } = this.#options;
    const heardMs = this.#sessions.get(groupId, memberId)?.heardMs ?? Number.NEGATIVE_INFINITY;
    return environment.monotonicMs() - heardMs < MISSED_HEARTBEATS * settingsOf(groupId).heartbeatIntervalMs;
  }

  /**
   * Decides on a member's heartbeat, and resolves once that has committed. `checkRights` throws if the sender may not learn of the group's
   * topics.
   * @throws COORDINATOR_LOAD_IN_PROGRESS, and the errors of {@link decideHeartbeat} and GroupCoordinator.run.
   */
  heartbeat(heartbeat: StreamsHeartbeat, checkRights: (topology: Topology) => void): Promise<DecidedHeartbeat> {
    const { groupId, memberId } = heartbeat;
    const { run, metadata, settingsOf, classicSize, environment } = this.#options;
    return run((image) => {
      const before = image.groups.get(groupId);
      if (before?.streams !== undefined) checkRights(before.streams.topology);
      const known = heartbeat.epoch > 0 ? before?.streams?.members.get(memberId) : undefined;
      if (known !== undefined) this.#checkInTime(groupId, known);
      if (known !== undefined) checkReported(known, heartbeat);
      const { maxMembers, standbys, initialDelayMs, assignmentIntervalMs } = settingsOf(groupId);
      const isFirst = !before?.streams?.members.size;
      const isDelayed = isFirst ? initialDelayMs > 0 : this.#delays.has(groupId);
      const input = { metadata: metadata(), maxMembers, standbys, isDelayed, hasClassicMembers: classicSize(groupId) > 0 };
      const { records, response: group } = decideHeartbeat(image, heartbeat, input);
      if (isFirst && isDelayed) this.#delay(groupId, 'initial rebalance delay', initialDelayMs);
      else if (group.assignmentEpoch !== before?.assignmentEpoch) this.#delay(groupId, 'assignment interval', assignmentIntervalMs);
      // Starts the session before the entry commits, because it may commit although the call fails, and the member must then expire.
      const session = this.#sessions.heard(groupId, memberId);
      const member = findStreamsMember(group, memberId);
      if (session !== undefined) session.note = isReleasing(member) ? (session.note ?? environment.monotonicMs()) : undefined;
      const delay = group.assignmentEpoch < group.epoch ? this.#delays.get(groupId)?.delay : undefined;
      return { records, response: { group, delay, knowsTasks: known !== undefined && knowsTasks(known, member, heartbeat) } };
    });
  }

  /**
   * Removes a member. With `asksShutdown`, it also tells the remaining members to shut down.
   * @throws GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, and the errors of GroupCoordinator.run.
   */
  leave(groupId: string, memberId: string, asksShutdown: boolean): Promise<void> {
    return this.#options.run((image) => {
      const group = findStreamsGroup(image, groupId);
      // Accepts a shutdown request even from a removed member, which may have hit a fatal error that all others would hit too.
      const shutdown = asksShutdown && group.streams.members.size > 0 ? shutdownRecords(group, memberId) : [];
      if (shutdown.length === 0) findStreamsMember(group, memberId);
      return { records: [...shutdown, ...removeRecords(image, groupId, [memberId], this.#options.wallClockMs())], response: undefined };
    });
  }

  /**
   * Refuses the heartbeat of a member that has not released its tasks within its rebalance timeout. It keeps them until it joins again or
   * its session expires.
   */
  #checkInTime(groupId: string, member: StreamsMember): void {
    const { environment, log } = this.#options;
    const { memberId } = member;
    const sinceMs = this.#sessions.get(groupId, memberId)?.note;
    if (sinceMs === undefined || environment.monotonicMs() - sinceMs < member.rebalanceTimeoutMs) return;
    const why = `it did not release its tasks within ${member.rebalanceTimeoutMs} ms`;
    log.info('group.member-removed', { group: groupId, member: memberId, client: member.clientId, why });
    throw new FlotillaError('UNKNOWN_MEMBER_ID', `Member ${memberId} was removed from group ${groupId} because ${why}. Join again.`);
  }

  #delay(groupId: string, delay: AssignmentDelay, ms: number): void {
    this.#delays.get(groupId)?.timer.cancel();
    this.#delays.delete(groupId);
    if (ms > 0) this.#delays.set(groupId, { delay, timer: this.#options.environment.after(ms, () => this.#delays.delete(groupId)) });
  }
}

/**
 * Throws a retriable error if the coordinator is waiting for the member to report its tasks and the heartbeat omits them. Java's client
 * omits tasks that equal its last report, so a member that left, rejoined and got the same tasks would never report them. After any error,
 * it sends them at once.
 */
function checkReported(member: StreamsMember, { owned }: StreamsHeartbeat): void {
  if (owned === undefined && awaitsReport(member))
    throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', 'The coordinator must know which tasks the member runs. Send them again.');
}

/** Whether the response may omit the member's tasks: they are unchanged, and its report, if any, shows that it missed no response. */
function knowsTasks(before: StreamsMember, after: StreamsMember, { owned }: StreamsHeartbeat): boolean {
  const assigned = assignedTasks(after);
  return isSameTasks(assignedTasks(before), assigned) && isSameTasks(owned ?? assigned, assigned);
}
