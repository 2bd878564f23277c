/**
 * Connects a group member of any protocol to its coordinator. A heartbeat does not wait for the changes that it carries. It is answered
 * once a majority has confirmed that this broker is still the coordinator. The next coordinator therefore starts the member's timeout no
 * earlier than the member sent the answered heartbeat, so the member knows how long it owns its partitions.
 */

import { copyOf } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { AssignmentTask } from '../../../coordinator/group/assignors/client-assignment.ts';
import type { GroupCoordinator } from '../../../coordinator/group/coordinator.ts';
import type { MemberConnection, MemberUpdate } from '../../../coordinator/group/members/session.ts';
import type { Subscription } from '../../../coordinator/group/state/image.ts';
import { type PartitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { BrokerAuthorizer } from '../../access/authorization/broker-authorizer.ts';
import type { Caller } from '../../access/caller.ts';
import type { GroupConfig } from '../../config/groups.ts';
import type { GroupCoordinators } from '../../coordinators/groups/coordinators.ts';
import { checkNamedGroup, type MemberInput, validateMember, validateSubscription } from './group-input.ts';

/** What is needed to serve one member of a consumer group: its coordinator, the group's settings, and the member's identity and rights. */
export interface GroupMemberOptions {
  readonly coordinators: Pick<GroupCoordinators, 'of' | 'redirected'>;
  /** Returns a group's settings, which can change at run time. */
  readonly config: (groupId: string) => GroupConfig;
  readonly authorizer: BrokerAuthorizer;
  readonly caller: Caller;
  /** The host that the member connects from, for display. */
  readonly host: string;
}

/** A message from a member. A message without optional fields is a heartbeat. */
export interface MemberMessage {
  /** Numbers the member's messages, starting at 1. */
  readonly sequence: number;
  /** Set only in the first message. */
  readonly join?: JoinInput | undefined;
  /** Replaces the previous subscription. */
  readonly subscription?: Subscription | undefined;
  /** All partitions that the member holds after it has applied all or part of an assignment. */
  readonly held?: { readonly revision: number; readonly partitions: Iterable<PartitionKey> } | undefined;
  readonly computed?: ComputedAssignment | undefined;
  /** Set if the member leaves. With `returning`, it plans to come back, and stays in the group until its session times out. */
  readonly leave?: { readonly returning: boolean } | undefined;
}

/** An assignment of the group's partitions that a member has computed at the coordinator's request (a client-side assignor). */
export interface ComputedAssignment {
  readonly groupEpoch: number;
  readonly assignment: Iterable<readonly [memberId: string, partitions: Iterable<PartitionKey>, data?: Uint8Array]>;
}

/** A request to join a consumer group, from a new member or from a member that reconnects. */
export interface JoinInput {
  readonly groupId: string;
  readonly member: Omit<MemberInput, 'host'>;
  /** 0 for a new member. A returning member gives the last epoch that it received. */
  readonly epoch: number;
  /** All partitions that the member holds. */
  readonly held: Iterable<PartitionKey>;
}

/** Sends responses to the member in its protocol. The {@link GroupMember} provides the fields that every response has. */
export interface MemberProtocol {
  /** Acknowledges the member's newest message, with no other content. */
  acknowledge(): void;
  /** The member's epoch changed. `assignment` is undefined if its assignment stayed the same. */
  assigned(assignment: (Pick<MemberUpdate, 'revision' | 'data'> & { readonly partitions: ReadonlySet<PartitionKey> }) | undefined): void;
  /** Asks the member to assign the group's partitions. */
  requestAssignment(task: AssignmentTask): void;
  /** Called when the member has left. This is the last call. */
  left(): void;
  /**
   * Called when the connection ends with an error. This is the last call. The member is still in the group, unless the error says
   * otherwise.
   */
  failed(error: unknown): void;
}

/** A member that has joined. */
interface JoinedMember {
  readonly coordinator: GroupCoordinator;
  readonly groupId: string;
  readonly memberId: string;
}

/**
 * One member's connection to its coordinator. It checks the member's rights and input, and relays messages in both directions.
 *
 * It is new, joining (later messages are merged and buffered), joined, and finally closed. It joins at most once, and sends nothing once it
 * is closed. Closing does not remove the member from the group: that needs a leave or a session timeout.
 */
export class GroupMember implements MemberConnection {
  readonly caller: Caller;
  readonly #options: GroupMemberOptions;
  readonly #protocol: MemberProtocol;
  #joined: JoinedMember | undefined;
  #groupId = '';
  #sessionTimeoutMs = 0;
  #acknowledgedSequence = 0;
  /** The sequence number of the `join` message. The first assignment acknowledges that message, because the join has committed by then. */
  #joinedWith = 0;
  /** The messages that arrived before the join completed, merged into one. */
  #early: MemberMessage | undefined;
  #epoch = 0;
  #isClosed = false;
  /** The topics that the member subscribes to by name. */
  #topics: readonly string[] = [];
  #unwatch: (() => void) | undefined;

  constructor(options: GroupMemberOptions, protocol: MemberProtocol) {
    this.caller = options.caller;
    this.#options = options;
    this.#protocol = protocol;
  }

  /** The sequence of the newest answered message. */
  get acknowledgedSequence(): number {
    return this.#acknowledgedSequence;
  }

  /** The member's epoch. It is 0 until the member has received an assignment. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The member's session timeout. It is 0 until the member asks to join. */
  get sessionTimeoutMs(): number {
    return this.#sessionTimeoutMs;
  }

  /** Whether the group's settings have a different session timeout than the member. */
  get hasOtherSessionTimeout(): boolean {
    return this.#sessionTimeoutMs !== this.#options.config(this.#groupId).sessionTimeoutMs;
  }

  /** How often the member must send a message: at least three times per session timeout. */
  get heartbeatIntervalMs(): number {
    return Math.max(1, Math.min(this.#options.config(this.#groupId).heartbeatIntervalMs, Math.floor(this.#sessionTimeoutMs / 3)));
  }

  /** True once the member gets no more responses. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Handles a message from the member. */
  receive(message: MemberMessage): void {
    if (this.#isClosed) return;
    if (message.join !== undefined) this.#try(this.#join(message.join, message.sequence));
    else if (this.#groupId === '') this.end(new FlotillaError('INVALID_REQUEST', 'The first message of a member must be `join`.'));
    else if (this.#joined !== undefined) this.#handle(this.#joined, message);
    else this.#buffer(message);
  }

  /** Call this when the connection closes. Starts the session timeout. */
  disconnected(): void {
    this.#finish();
    this.#joined?.coordinator.disconnected(this.#joined.groupId, this.#joined.memberId, this);
  }

  /**
   * Called when another connection has taken over the member. It stops watching the ACLs, because the coordinator drops this connection
   * without closing it.
   */
  replaced(): void {
    this.#unwatch?.();
  }

  maySee(topicId: TopicId): boolean {
    return this.#options.authorizer.allows(this.caller, 'subscribe', { topicId });
  }

  sendUpdate({ epoch, revision, assigned, data }: MemberUpdate): void {
    if (this.#isClosed) return;
    this.#epoch = epoch;
    this.#acknowledgedSequence = Math.max(this.#acknowledgedSequence, this.#joinedWith);
    // Filter the assignment by this caller's rights, because it may come from a replaced member with different rights.
    const partitions =
      assigned && this.#options.authorizer.isEnforced ? new Set([...assigned].filter((key) => this.maySee(topicOf(key)))) : assigned;
    this.#protocol.assigned(partitions && { revision, partitions, data });
  }

  /**
   * Asks the member to compute the group's assignment. If the member lacks the right to see all of the topics, this reports an empty result
   * instead, which makes the coordinator compute the assignment.
   */
  requestAssignment(task: AssignmentTask): void {
    if (this.#isClosed) return;
    if ([...task.topics.partitions.keys()].every((topicId) => this.maySee(topicId))) this.#protocol.requestAssignment(task);
    else this.#joined?.coordinator.computed(this.#groupId, this.#joined.memberId, task.groupEpoch, new Map());
  }

  end(reason: unknown): void {
    if (this.#isClosed) return;
    this.#finish();
    this.#protocol.failed(this.#options.coordinators.redirected(this.#groupId, reason));
  }

  #finish(): void {
    this.#isClosed = true;
    this.#unwatch?.();
  }

  /** Checks the right to subscribe to the topics, and remembers them for later checks. @throws TOPIC_AUTHORIZATION_FAILED. */
  #requireTopics(topics: readonly string[]): void {
    for (const topic of topics) this.#options.authorizer.require(this.caller, 'subscribe', topic);
    this.#topics = topics;
  }

  #authorize(): void {
    const { authorizer } = this.#options;
    try {
      authorizer.check(this.caller, 'be-member', this.#groupId);
      for (const topic of this.#topics) authorizer.check(this.caller, 'subscribe', topic);
    } catch (error) {
      this.end(error);
    }
  }

  async #join({ groupId, member: given, epoch, held }: JoinInput, sequence: number): Promise<void> {
    if (this.#groupId !== '') throw new FlotillaError('INVALID_REQUEST', 'A stream belongs to one member, which can join only once.');
    const { coordinators, config, authorizer, host } = this.#options;
    authorizer.require(this.caller, 'be-member', groupId);
    checkNamedGroup(groupId);
    this.#groupId = groupId;
    this.#joinedWith = sequence;
    const member = validateMember({ ...given, host }, config(groupId));
    this.#requireTopics(member.subscription.topics);
    this.#unwatch = authorizer.watch(() => this.#authorize());
    const coordinator = coordinators.of(groupId);
    this.#sessionTimeoutMs = member.sessionTimeoutMs;
    await coordinator.join({ groupId, member, epoch, held: new Set(held) }, this);
    coordinator.activities.noteProtocol(groupId, true);
    this.#joined = { coordinator, groupId, memberId: member.memberId };
    const early = this.#early;
    // If the member disconnected during the join, only mark it as disconnected. But if it also sent a leave, handle that below. Otherwise
    // it would keep its partitions until its session times out.
    if (this.#isClosed && early?.leave === undefined) return this.disconnected();
    this.#acknowledge(sequence);
    if (early !== undefined) this.#handle(this.#joined, early);
  }

  /**
   * Buffers a message until the join completes. Only a changed subscription and a leave matter before then, and the latest of each wins.
   */
  #buffer({ sequence, subscription = this.#early?.subscription, leave = this.#early?.leave }: MemberMessage): void {
    this.#early = { sequence, subscription, leave };
  }

  #handle(joined: JoinedMember, { sequence, subscription, held, leave, computed }: MemberMessage): void {
    const { coordinator, groupId, memberId } = joined;
    coordinator.recordHeartbeat(groupId, memberId);
    if (subscription !== undefined) this.#try(this.#subscribe(joined, subscription));
    if (held !== undefined) this.#try(coordinator.holds(groupId, memberId, held.revision, new Set(held.partitions)));
    if (computed !== undefined) this.#try(this.#computed(joined, computed));
    if (leave !== undefined) this.#try(this.#leave(joined, leave.returning));
    else this.#try(coordinator.confirmed().then(() => this.#acknowledge(sequence)));
  }

  #acknowledge(sequence: number): void {
    if (this.#isClosed) return;
    this.#acknowledgedSequence = Math.max(this.#acknowledgedSequence, sequence);
    this.#protocol.acknowledge();
  }

  async #subscribe({ coordinator, groupId, memberId }: JoinedMember, subscription: Subscription): Promise<void> {
    const checked = validateSubscription(subscription);
    this.#requireTopics(checked.topics);
    await coordinator.subscribe(groupId, memberId, checked);
  }

  async #computed({ coordinator, groupId, memberId }: JoinedMember, computed: ComputedAssignment): Promise<void> {
    const shares = [...computed.assignment];
    const assignment = new Map(shares.map(([id, partitions]) => [id, new Set(partitions)]));
    // Copy the bytes, so that the coordinator's state does not keep the whole request in memory.
    const data = new Map(shares.flatMap(([id, , bytes]) => (bytes?.length ? [[id, copyOf(bytes)] as const] : [])));
    coordinator.computed(groupId, memberId, computed.groupEpoch, assignment, data);
  }

  /** Removes the member from the group. A member that will return is only disconnected, which starts its session timeout. */
  async #leave({ coordinator, groupId, memberId }: JoinedMember, returning: boolean): Promise<void> {
    coordinator.disconnected(groupId, memberId, this);
    if (!returning) await coordinator.leave(groupId, memberId);
    if (this.#isClosed) return;
    this.#finish();
    this.#protocol.left();
  }

  #try(work: Promise<void>): void {
    work.catch((error: unknown) => this.end(error));
  }
}
