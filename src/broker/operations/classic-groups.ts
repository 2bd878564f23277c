/**
 * Groups of Kafka's classic protocol for its members: what JoinGroup, SyncGroup, Heartbeat, LeaveGroup and OffsetCommit ask for, in any of their versions. Errors have the codes
 * that make Kafka's clients do the right thing: at one that they do not expect they give up.
 */
import { FlotillaError } from '../../base/errors.ts';
import type {
  ClassicDeparture,
  ClassicHeartbeat,
  ClassicIdentity,
  ClassicJoin,
  ClassicJoined,
  ClassicSync,
  ClassicSynced,
} from '../../coordinator/group/classic-calls.ts';
import type { ClassicGroups } from '../../coordinator/group/classic-groups.ts';
import type { CommitOutcome } from '../../coordinator/group/offsets.ts';
import { KAFKA_CLIENTS_LEVEL } from '../../metadata/records.ts';
import { type Call, inTime } from './call.ts';
import { checkedAssignments, checkedJoin } from './classic-input.ts';
import { checkGroupId, type GivenOffset } from './group-input.ts';
import { type GivenCommit, GroupOperations, type GroupOperationsOptions } from './groups.ts';

export { MemberIdRequiredError } from '../../coordinator/group/classic-calls.ts';

/** An id that is not given is empty. */
export interface GivenClassicJoin extends Omit<ClassicJoin, 'clientId' | 'host'> {
  readonly groupId: string;
  /** Below 0: the session timeout, as JoinGroup 0 has it. */
  readonly rebalanceTimeoutMs: number;
}

export interface GivenClassicCommit extends ClassicHeartbeat {
  readonly groupId: string;
  /** Below 0, and no member id: of a consumer without membership. */
  readonly generation: number;
  readonly offsets: Iterable<GivenOffset>;
  readonly transaction?: GivenCommit['transaction'];
}

/** Of each: GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, ABORTED, and unless it says otherwise COORDINATOR_LOAD_IN_PROGRESS. */
export class ClassicGroupOperations {
  readonly #options: GroupOperationsOptions;
  readonly #groups: GroupOperations;
  #hasWarned = false;

  constructor(options: GroupOperationsOptions) {
    this.#options = options;
    this.#groups = new GroupOperations(options);
  }

  /**
   * Resolves once all members have joined, or the time for it is over: as long as the slowest member's rebalance timeout, whatever `call.timeoutMs` says. When `call.signal`
   * aborts, the member is silent from then on, and one that was never in is out.
   * Errors: MEMBER_ID_REQUIRED (a MemberIdRequiredError, which has the id), UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, INCONSISTENT_GROUP_PROTOCOL, INVALID_SESSION_TIMEOUT,
   * GROUP_MAX_SIZE_REACHED, REBALANCE_IN_PROGRESS, MESSAGE_TOO_LARGE.
   */
  async joinGroup({ groupId, ...given }: GivenClassicJoin, call: Call): Promise<ClassicJoined> {
    this.#admit(groupId, call);
    this.#checkLevel();
    const { clientId, host } = call.caller;
    const join = checkedJoin({ ...given, clientId, host }, this.#options.context.config.groups.classic);
    return this.#asked(groupId, (groups) => groups.join(groupId, join, signalOf(call)));
  }

  /**
   * Resolves once the leader has assigned; at most after the slowest member's rebalance timeout.
   * Errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, INCONSISTENT_GROUP_PROTOCOL, REBALANCE_IN_PROGRESS (also instead of COORDINATOR_LOAD_IN_PROGRESS),
   * MESSAGE_TOO_LARGE.
   */
  async syncGroup({ groupId, ...given }: ClassicSync & { readonly groupId: string }, call: Call): Promise<ClassicSynced> {
    this.#admit(groupId, call);
    const sync = { ...given, assignments: checkedAssignments(given.assignments) };
    try {
      return await this.#asked(groupId, (groups) => groups.sync(groupId, sync, signalOf(call)));
    } catch (error) {
      if (!isLoading(error)) throw error;
      throw new FlotillaError('REBALANCE_IN_PROGRESS', `Another broker has just begun to coordinate group ${groupId}. Join again.`);
    }
  }

  /** Errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS; never COORDINATOR_LOAD_IN_PROGRESS, since a coordinator that begins waits for all anew. */
  async heartbeat({ groupId, ...heartbeat }: ClassicHeartbeat & { readonly groupId: string }, call: Call): Promise<void> {
    this.#admit(groupId, call);
    try {
      await this.#inTime(groupId, call, 'a heartbeat', (groups) => groups.heartbeat(groupId, heartbeat));
    } catch (error) {
      if (!isLoading(error)) throw error;
    }
  }

  /** What became of each, in their order: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. A static member may be named by its instance id alone. */
  async leaveGroup(
    { groupId, members }: { readonly groupId: string; readonly members: readonly ClassicIdentity[] },
    call: Call,
  ): Promise<readonly ClassicDeparture[]> {
    this.#admit(groupId, call);
    return this.#inTime(groupId, call, 'leaving', (groups) => groups.leave(groupId, members));
  }

  /**
   * What became of each offset, in their order. For a group with members of KIP-848 `generation` is the member's epoch.
   * Errors, of all of them: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS, OFFSET_METADATA_TOO_LARGE, INVALID_REQUEST; GROUP_ID_NOT_FOUND, for which
   * OffsetCommit below version 9 has ILLEGAL_GENERATION.
   */
  async commitOffsets(
    { groupId, memberId, instanceId, generation, offsets, transaction }: GivenClassicCommit,
    call: Call,
  ): Promise<readonly CommitOutcome[]> {
    const commit = { groupId, memberId, memberEpoch: generation, kafkaInstanceId: instanceId, offsets, transaction };
    return this.#groups.commitOffsets(commit, call).catch(expected);
  }

  #admit(groupId: string, { caller }: Call): void {
    this.#options.context.rights.require(caller, 'be-member', groupId);
    checkGroupId(groupId);
  }

  #inTime<T>(groupId: string, call: Call, what: string, ask: (groups: ClassicGroups) => Promise<T>): Promise<T> {
    return this.#asked(groupId, (groups) => inTime(this.#options.context, call, `${what} in group ${groupId}`, () => ask(groups)));
  }

  async #asked<T>(groupId: string, ask: (groups: ClassicGroups) => Promise<T>): Promise<T> {
    const { coordinators } = this.#options;
    try {
      return await ask(coordinators.of(groupId).classic);
    } catch (error) {
      return expected(coordinators.redirected(groupId, error));
    }
  }

  /** Below the level brokers of the release before would stop at what such a group leaves in the log. */
  #checkLevel(): void {
    const { metadata, log } = this.#options.context;
    const { featureLevel } = metadata.image;
    if (featureLevel >= KAFKA_CLIENTS_LEVEL) return;
    const why = `Groups of Kafka's clients need feature level ${KAFKA_CLIENTS_LEVEL}, the cluster is at ${featureLevel}: when all brokers are upgraded, raise it with flotilla feature upgrade.`;
    if (!this.#hasWarned) log.warn('members of a group are refused', { why });
    this.#hasWarned = true;
    throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', why);
  }
}

function signalOf({ signal }: Call): AbortSignal {
  return signal ?? new AbortController().signal;
}

function isLoading(error: unknown): boolean {
  return error instanceof FlotillaError && error.code === 'COORDINATOR_LOAD_IN_PROGRESS';
}

/** Clients look for the coordinator and try again, where they would give up. */
function expected(error: unknown): never {
  if (error instanceof FlotillaError && (error.code === 'REQUEST_TIMED_OUT' || error.code === 'THROTTLING_QUOTA_EXCEEDED'))
    throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', error.message, { cause: error });
  throw error;
}
