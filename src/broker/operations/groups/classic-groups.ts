/**
 * Member operations of Kafka's classic group protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup and OffsetCommit, in all versions.
 * Errors use the codes that Kafka clients expect, because clients give up on any other code.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { ClassicGroups } from '../../../coordinator/group/classic/groups.ts';
import type {
  ClassicHeartbeat,
  ClassicIdentity,
  JoinGroupRequest,
  JoinGroupResult,
  LeaveGroupResult,
  SyncGroupRequest,
  SyncGroupResult,
} from '../../../coordinator/group/classic/requests.ts';
import type { CommitOutcome } from '../../../coordinator/group/offsets/offsets.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { validateAssignments, validateJoin } from './classic-input.ts';
import { checkNamedGroup, type OffsetInput } from './group-input.ts';
import { type CommitInput, GroupOperations, type GroupOperationsOptions } from './groups.ts';

export { MemberIdRequiredError } from '../../../coordinator/group/classic/requests.ts';

/** A JoinGroup request. A member id or instance id that the client did not give is empty. */
export interface ClassicJoinInput extends Omit<JoinGroupRequest, 'clientId' | 'host'> {
  readonly groupId: string;
  /** If negative, the session timeout is used, as in JoinGroup version 0. */
  readonly rebalanceTimeoutMs: number;
}

/** An OffsetCommit request of Kafka's classic group protocol. */
export interface ClassicCommitInput extends ClassicHeartbeat {
  readonly groupId: string;
  /** A negative generation without a member id means that the consumer is not a member. */
  readonly generation: number;
  readonly offsets: Iterable<OffsetInput>;
  /** How long to keep these offsets, in milliseconds. Negative for offsets.retention.minutes, which is also the default. */
  readonly retentionMs?: number | undefined;
  readonly transaction?: CommitInput['transaction'];
}

/**
 * Every method can fail with GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, ABORTED and, unless
 * noted otherwise, COORDINATOR_LOAD_IN_PROGRESS.
 */
export class ClassicGroupOperations {
  readonly #options: GroupOperationsOptions;
  readonly #groups: GroupOperations;

  constructor(options: GroupOperationsOptions) {
    this.#options = options;
    this.#groups = new GroupOperations(options);
  }

  /**
   * Resolves once all members have joined or the longest rebalance timeout of any member has passed. Ignores `call.timeoutMs`. If
   * `call.signal` aborts, the member counts as silent from then on, and a member that had never joined is removed.
   * @throws MEMBER_ID_REQUIRED (a MemberIdRequiredError, which has the id), UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID,
   *   INCONSISTENT_GROUP_PROTOCOL, INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED, REBALANCE_IN_PROGRESS, MESSAGE_TOO_LARGE.
   */
  async joinGroup({ groupId, ...given }: ClassicJoinInput, call: Call): Promise<JoinGroupResult> {
    this.#admit(groupId, call);
    const { clientId, host } = call.caller;
    const join = validateJoin({ ...given, clientId, host }, this.#options.context.config.groups.classic);
    return this.#atCoordinator(groupId, (groups) => {
      this.#options.coordinators.of(groupId).checkNoShareGroup(groupId, 'INCONSISTENT_GROUP_PROTOCOL');
      return groups.join(groupId, join, signalOf(call));
    });
  }

  /**
   * Resolves once the group leader has sent the assignments, at the latest after the longest rebalance timeout of any member.
   * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, INCONSISTENT_GROUP_PROTOCOL, REBALANCE_IN_PROGRESS (also in place of
   *   COORDINATOR_LOAD_IN_PROGRESS), MESSAGE_TOO_LARGE.
   */
  async syncGroup({ groupId, ...given }: SyncGroupRequest & { readonly groupId: string }, call: Call): Promise<SyncGroupResult> {
    this.#admit(groupId, call);
    const sync = { ...given, assignments: validateAssignments(given.assignments) };
    try {
      return await this.#atCoordinator(groupId, (groups) => groups.sync(groupId, sync, signalOf(call)));
    } catch (error) {
      if (!isLoading(error)) throw error;
      throw new FlotillaError('REBALANCE_IN_PROGRESS', `The coordinator of group ${groupId} has just changed. Join again.`);
    }
  }

  /**
   * Handles a member's heartbeat.
   * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS. Never COORDINATOR_LOAD_IN_PROGRESS, because a
   * new coordinator restarts the session timeouts of all members.
   */
  async heartbeat({ groupId, ...heartbeat }: ClassicHeartbeat & { readonly groupId: string }, call: Call): Promise<void> {
    this.#admit(groupId, call);
    try {
      await this.#withTimeout(groupId, call, 'a heartbeat', (groups) => groups.heartbeat(groupId, heartbeat));
    } catch (error) {
      if (!isLoading(error)) throw error;
    }
  }

  /**
   * Returns the outcome for each member, in order. Errors per member: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. A static member may be
   * identified by its instance id alone.
   */
  async leaveGroup(
    { groupId, members }: { readonly groupId: string; readonly members: readonly ClassicIdentity[] },
    call: Call,
  ): Promise<readonly LeaveGroupResult[]> {
    this.#admit(groupId, call);
    return this.#withTimeout(groupId, call, 'leaving', (groups) => groups.leave(groupId, members));
  }

  /**
   * Returns the outcome for each offset, in order. In a group with KIP-848 members, `generation` is the member epoch.
   * Errors for the whole call: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS, OFFSET_METADATA_TOO_LARGE,
   * INVALID_REQUEST, and GROUP_ID_NOT_FOUND, which OffsetCommit below version 9 reports as ILLEGAL_GENERATION.
   */
  async commitOffsets(
    { groupId, memberId, instanceId, generation, offsets: given, retentionMs = -1, transaction }: ClassicCommitInput,
    call: Call,
  ): Promise<readonly CommitOutcome[]> {
    const own = { retentionMs: Math.min(Math.max(1, retentionMs), Number.MAX_SAFE_INTEGER) };
    const offsets = retentionMs >= 0 ? Array.from(given, (offset) => ({ ...offset, ...own })) : given;
    const commit = { groupId, memberId, memberEpoch: generation, kafkaInstanceId: instanceId, offsets, transaction };
    return this.#groups.commitOffsets(commit, call).catch(rethrowForClassicClient);
  }

  #admit(groupId: string, { caller }: Call): void {
    this.#options.context.authorizer.require(caller, 'be-member', groupId);
    checkNamedGroup(groupId);
  }

  #withTimeout<T>(groupId: string, call: Call, what: string, operation: (groups: ClassicGroups) => Promise<T>): Promise<T> {
    return this.#atCoordinator(groupId, (groups) =>
      withCallTimeout(this.#options.context, call, `${what} in group ${groupId}`, () => operation(groups)),
    );
  }

  async #atCoordinator<T>(groupId: string, operation: (groups: ClassicGroups) => Promise<T>): Promise<T> {
    const { coordinators } = this.#options;
    try {
      return await operation(coordinators.of(groupId).classic);
    } catch (error) {
      return rethrowForClassicClient(coordinators.redirected(groupId, error));
    }
  }
}

function signalOf({ signal }: Call): AbortSignal {
  return signal ?? new AbortController().signal;
}

function isLoading(error: unknown): boolean {
  return error instanceof FlotillaError && error.code === 'COORDINATOR_LOAD_IN_PROGRESS';
}

/** Replaces codes on which clients would give up with a code that makes them find the coordinator and retry. */
function rethrowForClassicClient(error: unknown): never {
  if (error instanceof FlotillaError && (error.code === 'REQUEST_TIMED_OUT' || error.code === 'THROTTLING_QUOTA_EXCEEDED'))
    throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', error.message, { cause: error });
  throw error;
}
