/**
 * Client-side assignors. One member is asked to compute the assignment, and its result is validated. If the result is late or invalid, the
 * coordinator assigns instead.
 */
import type { Scheduler, Timer } from '../../../base/environment.ts';
import type { Group } from '../state/image.ts';
import { type PartitionKey, topicOf } from '../state/partition-key.ts';
import type { AssignableMember, AssignableTopics, Assignment } from './assignment.ts';
import { allPartitions } from './uniform.ts';

/** The assignor name that a member uses in its subscription. */
export const CLIENT_ASSIGNOR = 'client';
export const CLIENT_ASSIGNMENT_MS = 10_000;

export interface AssignmentTask {
  readonly groupEpoch: number;
  readonly members: readonly (AssignableMember & { readonly userData: Uint8Array })[];
  readonly topics: AssignableTopics;
}

interface PendingAssignment {
  readonly task: AssignmentTask;
  readonly memberId: string;
  readonly timer: Timer;
  /** Undefined until the member responds. */
  answer: Assignment | 'none' | undefined;
}

export interface ClientAssignmentsOptions {
  readonly scheduler: Scheduler;
  /** Returns the members of a group that can be asked. The first one is used. */
  readonly connected: (group: Group) => readonly string[];
  readonly requestAssignment: (groupId: string, memberId: string, task: AssignmentTask) => void;
  /** Called when a result has arrived, or with the reason that there will be none. */
  readonly decided: (groupId: string, reason: string | undefined) => void;
}

export class ClientAssignments {
  readonly #options: ClientAssignmentsOptions;
  readonly #pending = new Map<string, PendingAssignment>();

  constructor(options: ClientAssignmentsOptions) {
    this.#options = options;
  }

  /** Returns undefined while a member is computing the assignment, and 'none' if the coordinator must assign. */
  assign(group: Group, members: readonly AssignableMember[], topics: AssignableTopics): Assignment | 'none' | undefined {
    const pending = this.#pending.get(group.groupId);
    if (pending?.task.groupEpoch === group.epoch) return pending.answer;
    pending?.timer.cancel();
    const memberId = this.#options.connected(group)[0];
    if (memberId === undefined) return 'none';
    const taskMembers = members.map((member) => ({
      ...member,
      userData: group.members.get(member.memberId)?.subscription.userData ?? new Uint8Array(),
    }));
    const task = { groupEpoch: group.epoch, members: taskMembers, topics };
    const timer = this.#options.scheduler.after(CLIENT_ASSIGNMENT_MS, () =>
      this.#decide(group.groupId, 'none', 'the member did not respond'),
    );
    this.#pending.set(group.groupId, { task, memberId, timer, answer: undefined });
    this.#options.scheduler.soon(() => this.#options.requestAssignment(group.groupId, memberId, task));
    return undefined;
  }

  handleResponse(groupId: string, memberId: string, groupEpoch: number, assignment: Assignment): void {
    const pending = this.#pending.get(groupId);
    if (pending === undefined || pending.memberId !== memberId || pending.task.groupEpoch !== groupEpoch) return;
    const wrong = assignmentProblem(assignment, pending.task);
    this.#decide(groupId, wrong === undefined ? assignment : 'none', wrong);
  }

  /** Called when a member opens a stream. Repeats a pending request, which may have been lost with the previous stream. */
  connected(groupId: string, memberId: string): void {
    const pending = this.#pending.get(groupId);
    if (pending?.memberId === memberId && pending.answer === undefined) this.#options.requestAssignment(groupId, memberId, pending.task);
  }

  /** Called when a member's stream closes. Stops waiting for its result. */
  disconnected(groupId: string, memberId: string): void {
    if (this.#pending.get(groupId)?.memberId === memberId) this.#decide(groupId, 'none', "the member's stream closed");
  }

  clear(): void {
    for (const { timer } of this.#pending.values()) timer.cancel();
    this.#pending.clear();
  }

  #decide(groupId: string, answer: Assignment | 'none', reason: string | undefined): void {
    const pending = this.#pending.get(groupId);
    if (pending === undefined || pending.answer !== undefined) return;
    pending.timer.cancel();
    pending.answer = answer;
    this.#options.decided(groupId, reason);
  }
}

/**
 * Returns the reason that an assignment is invalid. Returns undefined if it gives every partition to one member that subscribes to its
 * topic.
 */
export function assignmentProblem(assignment: Assignment, { members, topics }: AssignmentTask): string | undefined {
  const free = new Set<PartitionKey>(allPartitions(topics));
  for (const [memberId, partitions] of assignment) {
    const member = members.find((candidate) => candidate.memberId === memberId);
    if (member === undefined) return `it assigned partitions to ${memberId}, which is not a member`;
    for (const key of partitions) {
      if (!member.topics.has(topicOf(key))) return `it gave ${memberId} a topic that it does not subscribe to`;
      if (!free.delete(key)) return 'it assigned a partition twice, or a partition that does not exist';
    }
  }
  return free.size === 0 ? undefined : `it left ${free.size} partitions unassigned`;
}
