/**
 * Tracks the KIP-848 members that use heartbeats, while this broker coordinates their groups. They can share a group with streaming
 * members. A field that a member omits is unchanged. A member that this broker does not know yet, or that sends a full heartbeat, returns
 * with its state from the group's log.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { randomUuid } from '../../../base/ids.ts';
import { CLIENT_ASSIGNOR, TASKS_ASSIGNOR } from '../../../coordinator/group/assignors/assignment.ts';
import { findReturning, newGroup } from '../../../coordinator/group/members/membership.ts';
import type { Member, Subscription } from '../../../coordinator/group/state/image.ts';
import type { PartitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { checkGroupId } from './group-input.ts';
import type { JoinInput } from './group-member.ts';
import { GroupOperations, type GroupOperationsOptions } from './groups.ts';
import { HeartbeatMember, type HeartbeatResult } from './heartbeat-member.ts';

/** A special epoch: the member leaves. */
export const LEAVES = -1;
/** A special epoch: a static member's process ends, and the instance will return within the session timeout. */
export const LEAVES_TO_RETURN = -2;

/** A ConsumerGroupHeartbeat request. An undefined field means that its value is unchanged. */
export interface HeartbeatInput {
  readonly groupId: string;
  readonly memberId: string;
  /** 0 to join. Otherwise the last epoch that the member received, {@link LEAVES} or {@link LEAVES_TO_RETURN}. */
  readonly epoch: number;
  /** Empty for a dynamic member. */
  readonly instanceId: string;
  readonly rack: string | undefined;
  readonly rebalanceTimeoutMs: number | undefined;
  readonly topics: readonly string[] | undefined;
  /** Empty means no pattern. */
  readonly pattern: string | undefined;
  /** `uniform` or `range`. Empty means the default. */
  readonly assignor: string | undefined;
  /** All partitions that the member holds. */
  readonly held: ReadonlySet<PartitionKey> | undefined;
}

const NO_DATA = new Uint8Array();

/** Serves ConsumerGroupHeartbeat. It keeps one {@link HeartbeatMember} per member, and rebuilds a missing one from the group's log. */
export class HeartbeatMembers {
  readonly #options: GroupOperationsOptions;
  readonly #groups: GroupOperations;
  readonly #members = new Map<string, HeartbeatMember>();

  constructor(options: GroupOperationsOptions) {
    this.#options = options;
    this.#groups = new GroupOperations(options);
  }

  /** Generates an id for a member that has none, as in the first version of the request. */
  mintMemberId(): string {
    const { environment } = this.#options.context;
    return randomUuid(() => environment.uint32());
  }

  /**
   * Resolves with the response for the member, or with undefined if it has left.
   * @throws GROUP_ or TOPIC_AUTHORIZATION_FAILED, INVALID_GROUP_ID, INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, INVALID_REGULAR_EXPRESSION,
   *   UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED, GROUP_ID_NOT_FOUND,
   *   NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, REQUEST_TIMED_OUT, ABORTED.
   */
  async heartbeat(given: HeartbeatInput, call: Call): Promise<HeartbeatResult | undefined> {
    const { groupId, memberId, epoch } = given;
    const { context, coordinators } = this.#options;
    context.authorizer.require(call.caller, 'be-member', groupId);
    for (const topic of given.topics ?? []) context.authorizer.check(call.caller, 'subscribe', topic);
    checkGroupId(groupId);
    checkHeartbeat(given);
    try {
      return await withCallTimeout(context, call, `a heartbeat of member ${memberId} in group ${groupId}`, () => {
        if (epoch < 0) return this.#leave(given);
        return epoch === 0 ? this.#join(toJoinInput(given), call) : this.#continue(given, call);
      });
    } catch (error) {
      throw coordinators.redirected(groupId, error);
    }
  }

  async #continue(given: HeartbeatInput, call: Call): Promise<HeartbeatResult> {
    const { groupId, epoch, topics, pattern, assignor, held } = given;
    const member = this.#members.get(keyOf(given));
    // A member that missed a response sends a full heartbeat, and gets a full response.
    const isWhole = given.rebalanceTimeoutMs !== undefined && (topics ?? pattern) !== undefined && held !== undefined;
    // Another caller that uses the member's id must not inherit its rights.
    const isOwn = !this.#options.context.authorizer.isEnforced || member?.isOf(call.caller);
    // If the group's session timeout has changed, the member is joined again below to apply it. Postpone that while the member's epoch is
    // behind, because joining could then fence it.
    const hasNewTimeout = member?.hasOtherSessionTimeout === true && (await this.#find(given)).epoch === epoch;
    if (member !== undefined && isOwn && !isWhole && !hasNewTimeout && epoch === member.sentEpoch) {
      const isSame = topics === undefined && pattern === undefined && assignor === undefined;
      return member.heartbeat({ subscription: isSame ? undefined : subscriptionOf(given, (await this.#find(given)).subscription), held });
    }
    const known = await this.#find(given);
    if (epoch < known.epoch && member !== undefined && held === undefined) {
      throw new FlotillaError(
        'FENCED_MEMBER_EPOCH',
        `Member ${known.memberId} sent epoch ${epoch}, but group ${groupId} has it at epoch ${known.epoch}. Drop all partitions and join again.`,
      );
    }
    return this.#join({ groupId, epoch, member: toReturningMember(given, known), held: held ?? new Set(known.held.keys()) }, call);
  }

  #join({ groupId, member, ...join }: JoinInput, { caller }: Call): Promise<HeartbeatResult> {
    const { memberId } = member;
    const key = keyOf({ groupId, memberId });
    const opened = new HeartbeatMember({
      open: (protocol) => this.#groups.member(caller, caller.host, protocol),
      holds: (revision, held) => this.#holds({ groupId, memberId }, revision, held),
      closed: (ended) => {
        if (this.#members.get(key) === ended) this.#members.delete(key);
      },
    });
    this.#members.get(key)?.replaced();
    this.#members.set(key, opened);
    return opened.join({ ...join, groupId, member: { ...member, clientId: caller.clientId } });
  }

  /**
   * Tells the coordinator which partitions the member holds, after the current log entry has been applied. If that fails, the partitions
   * are released when the member's rebalance timeout expires.
   */
  #holds({ groupId, memberId }: Pick<HeartbeatInput, 'groupId' | 'memberId'>, revision: number, held: ReadonlySet<PartitionKey>): void {
    const { context, coordinators } = this.#options;
    const report = async () => coordinators.of(groupId).holds(groupId, memberId, revision, held);
    context.environment.soon(() => void report().catch(() => undefined));
  }

  async #leave(given: HeartbeatInput): Promise<undefined> {
    const { groupId, memberId, epoch } = given;
    await this.#find(given);
    const member = this.#members.get(keyOf(given));
    this.#members.delete(keyOf(given));
    member?.disconnected();
    if (epoch === LEAVES) await this.#options.coordinators.of(groupId).leave(groupId, memberId);
  }

  /** Reads the member's state from the group's log. */
  #find({ groupId, memberId, instanceId }: HeartbeatInput): Promise<Member> {
    return this.#options.coordinators
      .of(groupId)
      .read((image) => findReturning(image.groups.get(groupId) ?? newGroup(groupId), { memberId, instanceId }));
  }
}

/** Validates the fields of a heartbeat. @throws INVALID_REQUEST, UNSUPPORTED_ASSIGNOR. */
function checkHeartbeat(given: HeartbeatInput): void {
  const { groupId, memberId, epoch, instanceId, rebalanceTimeoutMs, topics, pattern, assignor, held } = given;
  if (groupId === '') throw invalid('group_id is empty. A member must name its group');
  if (memberId === '') throw invalid('member_id is empty. A member must generate its own id, such as a UUID');
  if (epoch < LEAVES_TO_RETURN) throw invalid(`member_epoch ${epoch} is not valid. It must be -2 or more`);
  if (epoch === LEAVES_TO_RETURN && instanceId === '') throw invalid('Only a member with group.instance.id can leave with member_epoch -2');
  if (assignor === CLIENT_ASSIGNOR || assignor === TASKS_ASSIGNOR)
    throw new FlotillaError(
      'UNSUPPORTED_ASSIGNOR',
      `The assignor \`${assignor}\` is not available in this protocol. Use uniform or range.`,
    );
  if (epoch !== 0) return;
  if (rebalanceTimeoutMs === undefined) throw invalid('A joining member must set rebalance_timeout_ms');
  // The list may be empty, because a client that resolves a pattern itself lists only the topics that exist.
  if (topics === undefined && pattern === undefined) throw invalid('A joining member must subscribe to topics or to a pattern');
  if (held === undefined || held.size > 0) throw invalid('A joining member must send an empty topic_partitions list');
}

function toJoinInput({ groupId, held, ...given }: HeartbeatInput): JoinInput {
  const { memberId, instanceId, rack = '', rebalanceTimeoutMs = 0 } = given;
  const subscription = subscriptionOf(given, { topics: [], pattern: '', assignor: '', userData: NO_DATA });
  const member = { memberId, instanceId, rack, rebalanceTimeoutMs, subscription, sessionTimeoutMs: 0, clientId: '' };
  return { groupId, epoch: 0, member, held: held ?? [] };
}

function toReturningMember(given: HeartbeatInput, known: Member): JoinInput['member'] {
  const { memberId } = known;
  const { instanceId, rack = known.rack, rebalanceTimeoutMs = known.rebalanceTimeoutMs } = given;
  const subscription = subscriptionOf(given, known.subscription);
  return { memberId, instanceId, rack, rebalanceTimeoutMs, subscription, sessionTimeoutMs: 0, clientId: '' };
}

function subscriptionOf(given: Pick<HeartbeatInput, 'topics' | 'pattern' | 'assignor'>, known: Subscription): Subscription {
  const { topics = known.topics, pattern = known.pattern, assignor = known.assignor } = given;
  return { topics, pattern, assignor, userData: NO_DATA };
}

function keyOf({ groupId, memberId }: Pick<HeartbeatInput, 'groupId' | 'memberId'>): string {
  // Prefix the member id's length to keep the key unambiguous, because both ids may contain any character.
  return `${memberId.length}/${memberId}/${groupId}`;
}

function invalid(why: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', `${why}.`);
}
