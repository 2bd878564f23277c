import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { randomUuid } from '../../base/ids.ts';
import { withTimeout } from '../../base/timeout.ts';
import {
  type Assignment,
  type AssignmentTask,
  Groups,
  JoinGroupSchema,
  type MemberRequest,
  MemberRequestSchema,
  type MemberResponse,
  type TopicPartitions,
} from '../../gen/flotilla/v1/group_pb.ts';
import type { RpcStream } from '../../rpc/types.ts';
import { fromWire, isRetriable } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { GroupCoordinator } from '../cluster/coordinator.ts';
import { isFinalRefusal } from '../cluster/refusals.ts';
import { LongWaits } from '../telemetry/long-waits.ts';
import { Deferred, retryDelayMs, sleep } from '../wait.ts';
import { type Assignor, computeAssignment } from './assignor.ts';

/** What a member tells the coordinator when it joins its group. */
export interface MembershipOptions {
  readonly topics: readonly string[];
  readonly pattern: string;
  /** If undefined, the coordinator chooses. */
  readonly assignor: 'uniform' | 'range' | Assignor | undefined;
  readonly userData: Uint8Array;
  readonly instanceId: string;
  readonly clientId: string;
  readonly rack: string;
  /** How long the member may take to release partitions. */
  readonly rebalanceTimeoutMs: number;
  /** 0 means the broker's default. */
  readonly sessionTimeoutMs: number;
  /**
   * True if the member shares named tasks instead of partitions. `assignor` is then a function, which returns an empty map to leave the
   * assignment to another member.
   */
  readonly sharesTasks?: boolean;
}

/** The callbacks through which a membership reports to the reader of its partitions. */
export interface MembershipOwner {
  /**
   * Called with all partitions that the member may now have. The receiver releases any other partitions, and then confirms with
   * {@link Membership.hold}.
   */
  assigned(assignment: Assignment): void;
  /** Returns the partitions that the member holds, for a new coordinator. */
  held(): TopicPartitions[];
  /** The member was removed from the group, or may have been, and has lost all its partitions. It rejoins automatically. */
  removed(): void;
  /** Called after each message from the coordinator. */
  answered?(): void;
  /** The member cannot join or stay in the group. */
  failed(error: FlotillaError): void;
}

/** The heartbeat interval and the session timeout that apply until the coordinator sends its own values. */
const FIRST_HEARTBEAT_MS = 3_000;
const FIRST_SESSION_MS = 45_000;
/**
 * A member that shares tasks sends at least this many heartbeats per session timeout, unless that would be more than one a second. It needs
 * frequent heartbeats because finding the successor of a hung coordinator takes two heartbeats and a lookup, and the member must stop its
 * tasks if its session ends meanwhile.
 */
const TASKS_HEARTBEATS = 6;

/**
 * This process's membership in a group. A dedicated stream to the coordinator carries only heartbeats and assignments, so fetches and
 * handlers cannot delay it. If the stream breaks, it is reopened to the current coordinator, and the member stays in the group meanwhile.
 */
export class Membership {
  readonly memberId: string;
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #options: MembershipOptions;
  readonly #owner: MembershipOwner;
  readonly #closing = new AbortController();
  /** Set while {@link leave} waits for the stream to end. */
  #left: Deferred<void> | undefined;
  readonly #waits: LongWaits<string>;
  /** Requests that have no response yet. */
  #unanswered: { readonly sequence: number; readonly sentMs: number }[] = [];
  #epoch = 0;
  #stream: RpcStream<MemberRequest> | undefined;
  #sequence = 0;
  /** True once an assignment has arrived on this stream. */
  #assigned = false;
  #attempt = 0;
  #heartbeat: Timer | undefined;
  #heartbeatDueMs = 0;
  #heartbeatMs = FIRST_HEARTBEAT_MS;
  #sessionMs = FIRST_SESSION_MS;
  /** When the last answered request was sent. The session timeout runs from this time. */
  #confirmedMs = 0;
  #userData: Uint8Array;
  #leaving = false;
  /** True while another process still holds the instance id. */
  #awaitsAnother = false;

  constructor(cluster: Cluster, coordinator: GroupCoordinator, options: MembershipOptions, owner: MembershipOwner) {
    const id = randomUuid(() => cluster.environment.uint32());
    this.memberId = id.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#options = options;
    this.#owner = owner;
    this.#userData = options.userData;
    this.#waits = new LongWaits(cluster.environment, cluster.observer.log, (group) => `membership in the group '${group}'`);
  }

  /** The member epoch that commits carry. 0 while this process is not a member. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether the session has time left by this process's clock. If so, the coordinator has not removed the member for its silence. */
  get isLive(): boolean {
    return this.#epoch > 0 && this.#cluster.environment.monotonicMs() - this.#confirmedMs < this.#sessionMs;
  }

  /** Describes an operation that keeps failing, in one sentence. Undefined if there is none. */
  get trouble(): string | undefined {
    return this.#waits.trouble;
  }

  join(): void {
    void this.#connect();
    this.#scheduleHeartbeat();
  }

  /** Sends new user data, which makes the group assign again if it differs. While the member is disconnected, its next `join` sends it. */
  setUserData(userData: Uint8Array): void {
    this.#userData = userData;
    if (!this.#leaving) this.#send({ subscription: this.#subscription() });
  }

  /** Reports that an assignment was applied, with all partitions that the member now holds. */
  hold(revision: number, partitions: TopicPartitions[]): void {
    // Skip the report if the revision is from an earlier stream. The new stream's `join` has already listed the held partitions.
    if (!this.#assigned) return;
    this.#send({ held: { revision, partitions } });
  }

  /**
   * Leaves the group, so that other members get the partitions immediately. A static member's partitions move only when its session
   * expires. If the coordinator does not respond, this returns at the deadline.
   */
  async leave(deadlineMs: number): Promise<void> {
    this.#leaving = true;
    if (this.#stream !== undefined) {
      this.#left = new Deferred();
      // A static member's partitions are kept for the process that replaces this one.
      this.#send({ leave: { returning: this.#options.instanceId !== '' } });
      const late = () => new FlotillaError('REQUEST_TIMED_OUT', 'The coordinator did not respond.');
      await withTimeout(this.#cluster.environment, deadlineMs, undefined, late, this.#left.promise).catch(() => {});
    }
    this.close();
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new FlotillaError('CLOSED', 'The subscription is closed.'));
    this.#heartbeat?.cancel();
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#epoch = 0;
  }

  async #connect(): Promise<void> {
    const { signal } = this.#closing;
    const { environment, channels, reach } = this.#cluster;
    while (!signal.aborted && !this.#leaving) {
      try {
        // The first attempt is immediate. Each consecutive failure increases the wait.
        if (this.#attempt > 0) await sleep(environment, retryDelayMs(this.#attempt, environment), signal);
        this.#attempt++;
        const address = await this.#coordinator.find(signal);
        const wrong = reach.unreachableError(address);
        // Fail on a wrong address only if the member has never joined. Otherwise keep trying, because another broker may take over the
        // group.
        if (wrong !== undefined && this.#attempt > 1 && this.#confirmedMs === 0) throw wrong;
        if (!signal.aborted) this.#open(channels.get(address));
        return;
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof FlotillaError && error.retriable)) return this.#fail(error);
        this.#waits.failed(this.#coordinator.group, error);
      }
    }
  }

  #open(channel: ReturnType<Cluster['channels']['get']>): void {
    let stream: RpcStream<MemberRequest> | undefined;
    let ended = false;
    stream = channel.stream(
      Groups.method.member,
      {
        message: (message) => {
          if (stream !== undefined && this.#stream === stream) this.#receive(message);
        },
        closed: (error) => {
          ended = true;
          if (stream !== undefined && this.#stream === stream) this.#broke(error);
        },
        // Backpressure is ignored, because messages are small and few.
        drained: () => {},
      },
      {},
    );
    this.#stream = stream;
    this.#sequence = 0;
    this.#assigned = false;
    this.#unanswered = [];
    if (ended) {
      this.#broke();
      return;
    }
    const { instanceId, clientId, rack, rebalanceTimeoutMs, sessionTimeoutMs } = this.#options;
    const join = create(JoinGroupSchema, {
      instanceId,
      clientId,
      rack,
      rebalanceTimeoutMs,
      sessionTimeoutMs,
      groupId: this.#coordinator.group,
      memberId: this.memberId,
      memberEpoch: this.#epoch,
      subscription: this.#subscription(),
      held: this.#epoch === 0 ? [] : this.#owner.held(),
    });
    this.#send({ join });
  }

  #subscription() {
    const { topics, pattern, assignor = '', sharesTasks } = this.#options;
    const custom = sharesTasks ? 'tasks' : 'client';
    return { topics: [...topics], pattern, assignor: typeof assignor === 'function' ? custom : assignor, userData: this.#userData };
  }

  #broke(error?: Error): void {
    this.#stream = undefined;
    this.#left?.resolve();
    if (isFinalRefusal(error, this.#attempt)) {
      this.#fail(error);
      return;
    }
    this.#waits.failed(this.#coordinator.group, new FlotillaError('NETWORK_EXCEPTION', 'The stream to the coordinator was interrupted.'));
    this.#coordinator.moved(undefined);
    void this.#connect();
  }

  #send(message: Omit<MessageInitShape<typeof MemberRequestSchema>, '$typeName' | 'sequence'>): void {
    if (this.#stream === undefined) return;
    this.#sequence++;
    this.#unanswered.push({ sequence: this.#sequence, sentMs: this.#cluster.environment.monotonicMs() });
    this.#stream.send(create(MemberRequestSchema, { ...message, sequence: this.#sequence }));
  }

  #receive(message: MemberResponse): void {
    if (message.error) {
      this.#refused(message.error);
      return;
    }
    const answered = this.#unanswered.filter(({ sequence }) => sequence <= message.sequence).at(-1);
    if (answered) {
      this.#confirmedMs = answered.sentMs;
      this.#unanswered = this.#unanswered.filter(({ sequence }) => sequence > message.sequence);
    }
    this.#attempt = 0;
    this.#waits.over(this.#coordinator.group);
    if (message.memberEpoch > 0) this.#epoch = message.memberEpoch;
    if (message.heartbeatIntervalMs > 0) this.#heartbeatMs = message.heartbeatIntervalMs;
    if (message.sessionTimeoutMs > 0) this.#sessionMs = message.sessionTimeoutMs;
    if (this.#options.sharesTasks) this.#heartbeatMs = Math.min(this.#heartbeatMs, Math.max(1_000, this.#sessionMs / TASKS_HEARTBEATS));
    // Move the heartbeat forward if necessary. The first one was scheduled before the interval was known, and could miss a short session.
    if (this.#heartbeatDueMs > this.#nextHeartbeatMs()) this.#scheduleHeartbeat();
    if (message.task) void this.#assign(message.task);
    if (this.#leaving) return;
    if (message.assignment !== undefined) {
      this.#assigned = true;
      this.#owner.assigned(message.assignment);
    }
    this.#owner.answered?.();
  }

  /** Runs the application's custom assignor at the coordinator's request. */
  async #assign(task: AssignmentTask): Promise<void> {
    const { assignor } = this.#options;
    if (typeof assignor !== 'function') return;
    const stream = this.#stream;
    try {
      const computed = await computeAssignment(assignor, task);
      // Drop the result if the stream has changed. A new coordinator may use the same epoch for another state of the group, and asks again.
      if (this.#stream === stream) this.#send({ computed });
    } catch (error) {
      // Only log a failed assignor. The coordinator falls back to its own assignor, or asks another member.
      this.#cluster.observer.log.error('assignor.failed', { group: this.#coordinator.group, error });
    }
  }

  #refused(error: NonNullable<MemberResponse['error']>): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    this.#left?.resolve();
    const refusal = fromWire(error);
    const { code, message } = refusal;
    // Warn, because the previous process may never leave.
    if (code === 'UNRELEASED_INSTANCE_ID' && !this.#awaitsAnother)
      this.#cluster.observer.log.warn('instance-id.awaited', {
        error: message,
        advice: 'This member joins when the previous process with its instanceId has left.',
      });
    this.#awaitsAnother = code === 'UNRELEASED_INSTANCE_ID';
    if (isRetriable(error)) this.#waits.failed(this.#coordinator.group, refusal);
    if (code === 'UNKNOWN_MEMBER_ID' || code === 'FENCED_MEMBER_EPOCH') this.#removed();
    else if (!isRetriable(error)) {
      this.#fail(refusal);
      return;
    } else if (code !== 'COORDINATOR_LOAD_IN_PROGRESS') this.#coordinator.moved(error);
    void this.#connect();
  }

  #removed(): void {
    this.#epoch = 0;
    this.#owner.removed();
  }

  #fail(error: unknown): void {
    this.close();
    this.#owner.failed(
      error instanceof FlotillaError ? error : new FlotillaError('UNKNOWN_SERVER_ERROR', messageOf(error), { cause: error }),
    );
  }

  /** Returns when the next heartbeat is due. That is no later than the end of the session, after which other members own the partitions. */
  #nextHeartbeatMs(): number {
    const dueMs = this.#cluster.environment.monotonicMs() + this.#heartbeatMs;
    return this.#epoch === 0 ? dueMs : Math.min(dueMs, this.#confirmedMs + this.#sessionMs);
  }

  /** Schedules heartbeats for as long as the membership lasts, even while it is disconnected. */
  #scheduleHeartbeat(): void {
    const { environment } = this.#cluster;
    this.#heartbeat?.cancel();
    if (this.#closing.signal.aborted) return;
    this.#heartbeatDueMs = this.#nextHeartbeatMs();
    const scheduledMs = environment.monotonicMs();
    this.#heartbeat = environment.after(Math.max(1, Math.ceil(this.#heartbeatDueMs - scheduledMs)), () => {
      const hasExpired = this.#epoch > 0 && !this.isLive;
      if (hasExpired) this.#removed();
      // Do not compare the wait with the interval. A timer may fire a little early, and the member would then wait for a second one.
      const isSilent = this.#unanswered.some(({ sentMs }) => sentMs <= scheduledMs);
      // Reconnect if the coordinator is silent, because another broker may have taken over. Also reconnect if the session has expired: the
      // coordinator may still count this member as the owner, and would never repeat its assignment.
      if (hasExpired || isSilent) {
        this.#stream?.cancel();
        // Reconnect even if the transport never reports the close.
        if (this.#stream !== undefined) this.#broke();
      } else this.#send({});
      this.#scheduleHeartbeat();
    });
  }
}
