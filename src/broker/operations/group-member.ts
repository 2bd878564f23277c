/**
 * A member of a group and its coordinator, whatever protocol the member speaks. Heartbeats wait for nothing of what is said with them. They are answered once a majority has
 * confirmed that this broker still coordinates: so the next coordinator begins to wait for the member no earlier than the member sent what was answered, and the member knows
 * how long its partitions are its own.
 */

import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import type { AssignmentTask } from '../../coordinator/group/client-assignment.ts';
import type { GroupCoordinator } from '../../coordinator/group/coordinator.ts';
import type { Subscription } from '../../coordinator/group/image.ts';
import { type PartitionKey, topicOf } from '../../coordinator/group/partition-key.ts';
import type { MemberConnection } from '../../coordinator/group/session.ts';
import type { Caller } from '../access/caller.ts';
import type { Rights } from '../access/rights/rights.ts';
import type { GroupConfig } from '../config/groups.ts';
import type { GroupCoordinators } from '../groups/coordinators.ts';
import { checkedMember, checkedSubscription, checkGroupId, type GivenMember } from './group-input.ts';

export interface GroupMemberOptions {
  readonly coordinators: Pick<GroupCoordinators, 'of' | 'redirected'>;
  /** Read at use. */
  readonly config: () => GroupConfig;
  readonly rights: Rights;
  readonly caller: Caller;
  /** Where it connects from, for people. */
  readonly host: string;
}

/** Says what there is to say; one that says nothing is a heartbeat. */
export interface MemberMessage {
  /** Counts the member's messages, from 1 on. */
  readonly sequence: number;
  /** In the first message, and in no other. */
  readonly join?: GivenJoin | undefined;
  /** Instead of the one before. */
  readonly subscription?: Subscription | undefined;
  /** All that it holds, now that it has carried out an assignment, or some of it. */
  readonly held?: { readonly revision: number; readonly partitions: Iterable<PartitionKey> } | undefined;
  /** The answer to a task: partitions by member. */
  readonly computed?:
    | { readonly groupEpoch: number; readonly assignment: Iterable<readonly [memberId: string, partitions: Iterable<PartitionKey>]> }
    | undefined;
  /** One that returns keeps its place until its session timeout. */
  readonly leave?: { readonly returning: boolean } | undefined;
}

export interface GivenJoin {
  readonly groupId: string;
  readonly member: Omit<GivenMember, 'host'>;
  /** 0: it joins. Otherwise it returns, with the last epoch that it was told. */
  readonly epoch: number;
  /** All that it holds. */
  readonly held: Iterable<PartitionKey>;
}

/** Tells the member, in its protocol. What goes with every answer is asked of the {@link GroupMember}. */
export interface MemberProtocol {
  /** Its newest message is answered, and there is nothing else to say. */
  answered(): void;
  /** Its epoch changed; undefined: and its assignment did not. */
  assigned(assignment: { readonly revision: number; readonly partitions: ReadonlySet<PartitionKey> } | undefined): void;
  /** It is asked to assign the group's partitions. */
  asked(task: AssignmentTask): void;
  /** Nothing follows. */
  left(): void;
  /** Nothing follows, and it is still in, unless the error says otherwise. */
  failed(error: unknown): void;
}

/** A member that is in. */
interface Joined {
  readonly coordinator: GroupCoordinator;
  readonly groupId: string;
  readonly memberId: string;
}

export class GroupMember implements MemberConnection {
  readonly caller: Caller;
  readonly #options: GroupMemberOptions;
  readonly #protocol: MemberProtocol;
  #joined: Joined | undefined;
  #groupId = '';
  #sessionTimeoutMs = 0;
  #answered = 0;
  /** Of `join`, which has committed when the first assignment is told. */
  #joinedWith = 0;
  /** What came before it was in. */
  #early: MemberMessage | undefined;
  #epoch = 0;
  #isOver = false;
  /** Those that it subscribes to by name. */
  #topics: readonly string[] = [];
  #unwatch: (() => void) | undefined;

  constructor(options: GroupMemberOptions, protocol: MemberProtocol) {
    this.caller = options.caller;
    this.#options = options;
    this.#protocol = protocol;
  }

  /** The newest message that is answered. */
  get answered(): number {
    return this.#answered;
  }

  /** 0: it was told of no assignment yet. */
  get epoch(): number {
    return this.#epoch;
  }

  /** 0: it has not joined yet. */
  get sessionTimeoutMs(): number {
    return this.#sessionTimeoutMs;
  }

  /** How often it is to say something: thrice in its session at least. */
  get heartbeatIntervalMs(): number {
    return Math.max(1, Math.min(this.#options.config().heartbeatIntervalMs, Math.floor(this.#sessionTimeoutMs / 3)));
  }

  /** It is told nothing any more. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** The member said something. */
  hear(message: MemberMessage): void {
    if (this.#isOver) return;
    if (message.join !== undefined) this.#try(this.#join(message.join, message.sequence));
    else if (this.#groupId === '') this.end(new FlotillaError('INVALID_REQUEST', 'The first message of a member is `join`.'));
    else if (this.#joined !== undefined) this.#handle(this.#joined, message);
    else this.#keep(message);
  }

  /** Its connection is gone: its session timeout runs. */
  disconnected(): void {
    this.#finish();
    this.#joined?.coordinator.disconnected(this.#joined.groupId, this.#joined.memberId, this);
  }

  /** Another connection speaks for the member now. The coordinator forgets this one without a word, so nothing else must hold on to it. */
  replaced(): void {
    this.#unwatch?.();
  }

  maySee(topicId: TopicId): boolean {
    return this.#options.rights.allows(this.caller, 'subscribe', { topicId });
  }

  tell({ epoch, revision, assigned }: Parameters<MemberConnection['tell']>[0]): void {
    if (this.#isOver) return;
    this.#epoch = epoch;
    this.#answered = Math.max(this.#answered, this.#joinedWith);
    // It may have taken the place of a member with other rights.
    const partitions =
      assigned && this.#options.rights.isEnforced ? new Set([...assigned].filter((key) => this.maySee(topicOf(key)))) : assigned;
    this.#protocol.assigned(partitions && { revision, partitions });
  }

  /** A member that may not see all of the group's topics is not asked: its empty answer has the coordinator assign. */
  ask(task: AssignmentTask): void {
    if (this.#isOver) return;
    if ([...task.topics.partitions.keys()].every((topicId) => this.maySee(topicId))) this.#protocol.asked(task);
    else this.#joined?.coordinator.computed(this.#groupId, this.#joined.memberId, task.groupEpoch, new Map());
  }

  end(reason: unknown): void {
    if (this.#isOver) return;
    this.#finish();
    this.#protocol.failed(this.#options.coordinators.redirected(this.#groupId, reason));
  }

  #finish(): void {
    this.#isOver = true;
    this.#unwatch?.();
  }

  /** Errors: TOPIC_AUTHORIZATION_FAILED. */
  #requireTopics(topics: readonly string[]): void {
    for (const topic of topics) this.#options.rights.require(this.caller, 'subscribe', topic);
    this.#topics = topics;
  }

  #checkRights(): void {
    const { rights } = this.#options;
    try {
      rights.check(this.caller, 'be-member', this.#groupId);
      for (const topic of this.#topics) rights.check(this.caller, 'subscribe', topic);
    } catch (error) {
      this.end(error);
    }
  }

  async #join({ groupId, member: given, epoch, held }: GivenJoin, sequence: number): Promise<void> {
    if (this.#groupId !== '') throw new FlotillaError('INVALID_REQUEST', 'A stream is of one member, which joins once.');
    const { coordinators, config, rights, host } = this.#options;
    rights.require(this.caller, 'be-member', groupId);
    checkGroupId(groupId);
    this.#groupId = groupId;
    this.#joinedWith = sequence;
    const member = checkedMember({ ...given, host }, config());
    this.#requireTopics(member.subscription.topics);
    this.#unwatch = rights.watch(() => this.#checkRights());
    const coordinator = coordinators.of(groupId);
    this.#sessionTimeoutMs = member.sessionTimeoutMs;
    await coordinator.join({ groupId, member, epoch, held: new Set(held) }, this);
    this.#joined = { coordinator, groupId, memberId: member.memberId };
    const early = this.#early;
    // One that has left meanwhile, and is disconnected, is not to hold anything until its session ends.
    if (this.#isOver && early?.leave === undefined) return this.disconnected();
    this.#answer(sequence);
    if (early !== undefined) this.#handle(this.#joined, early);
  }

  /** Until it is in there is nothing to hold on to. But it may want something else by now, or nothing any more: the last word counts. */
  #keep({ sequence, subscription = this.#early?.subscription, leave = this.#early?.leave }: MemberMessage): void {
    this.#early = { sequence, subscription, leave };
  }

  #handle(joined: Joined, { sequence, subscription, held, leave, computed }: MemberMessage): void {
    const { coordinator, groupId, memberId } = joined;
    coordinator.heard(groupId, memberId);
    if (subscription !== undefined) this.#try(this.#subscribe(joined, subscription));
    if (held !== undefined) this.#try(coordinator.holds(groupId, memberId, held.revision, new Set(held.partitions)));
    if (computed !== undefined) {
      const assignment = new Map([...computed.assignment].map(([id, partitions]) => [id, new Set(partitions)]));
      coordinator.computed(groupId, memberId, computed.groupEpoch, assignment);
    }
    if (leave !== undefined) this.#try(this.#leave(joined, leave.returning));
    else this.#try(coordinator.confirmed().then(() => this.#answer(sequence)));
  }

  #answer(sequence: number): void {
    if (this.#isOver) return;
    this.#answered = Math.max(this.#answered, sequence);
    this.#protocol.answered();
  }

  async #subscribe({ coordinator, groupId, memberId }: Joined, subscription: Subscription): Promise<void> {
    const checked = checkedSubscription(subscription);
    this.#requireTopics(checked.topics);
    await coordinator.subscribe(groupId, memberId, checked);
  }

  /** One that returns is only disconnected: its session timeout runs. */
  async #leave({ coordinator, groupId, memberId }: Joined, returning: boolean): Promise<void> {
    coordinator.disconnected(groupId, memberId, this);
    if (!returning) await coordinator.leave(groupId, memberId);
    if (this.#isOver) return;
    this.#finish();
    this.#protocol.left();
  }

  #try(work: Promise<void>): void {
    work.catch((error: unknown) => this.end(error));
  }
}
