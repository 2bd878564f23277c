import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { mintUuid } from '../../base/ids.ts';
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
import { Deferred, retryDelayMs, sleep, withDeadline } from '../wait.ts';
import { type Assignor, compute } from './assignor.ts';

export interface MembershipOptions {
  readonly topics: readonly string[];
  readonly pattern: string;
  /** Undefined: the coordinator's choice. */
  readonly assignor: 'uniform' | 'range' | Assignor | undefined;
  readonly userData: Uint8Array;
  readonly instanceId: string;
  readonly clientId: string;
  readonly rack: string;
  /** How long it may take to let partitions go. */
  readonly rebalanceTimeoutMs: number;
  /** 0: the broker's. */
  readonly sessionTimeoutMs: number;
}

/** What a membership tells whoever reads the partitions. */
export interface MembershipOwner {
  /** All that the member may hold. When the rest is let go, {@link Membership.hold} says so. */
  assigned(assignment: Assignment): void;
  /** What it holds, for a coordinator that is new to it. */
  held(): TopicPartitions[];
  /** It was removed from the group, or may have been: all its partitions are others'. It joins again by itself. */
  removed(): void;
  /** It can't be a member. */
  failed(error: FlotillaError): void;
}

/** Until the coordinator says its own. */
const FIRST_HEARTBEAT_MS = 3_000;
const FIRST_SESSION_MS = 45_000;

/**
 * This process as a member of its group: one stream to the coordinator, which carries heartbeats and assignments and nothing else, so that neither a fetch nor a
 * handler holds it up. A stream that breaks is opened again, to the coordinator of then; the member keeps its place meanwhile.
 */
export class Membership {
  readonly memberId: string;
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #options: MembershipOptions;
  readonly #owner: MembershipOwner;
  readonly #closing = new AbortController();
  readonly #left = new Deferred<void>();
  readonly #waits: LongWaits<string>;
  /** What was sent and is not answered. */
  #unanswered: { readonly sequence: number; readonly sentMs: number }[] = [];
  #epoch = 0;
  #stream: RpcStream<MemberRequest> | undefined;
  #sequence = 0;
  /** An assignment came on this stream. */
  #assigned = false;
  #attempt = 0;
  #heartbeat: Timer | undefined;
  #heartbeatMs = FIRST_HEARTBEAT_MS;
  #sessionMs = FIRST_SESSION_MS;
  /** When the last message that was answered had been sent: from then on its session runs. */
  #confirmedMs = 0;
  #leaving = false;
  /** Its instance id is still taken. */
  #awaitsAnother = false;

  constructor(cluster: Cluster, coordinator: GroupCoordinator, options: MembershipOptions, owner: MembershipOwner) {
    const id = mintUuid(() => cluster.environment.uint32());
    this.memberId = id.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#options = options;
    this.#owner = owner;
    this.#waits = new LongWaits(cluster.environment, cluster.observer.log, (group) => `membership in the group '${group}'`);
  }

  /** 0: not a member now. Goes into commits. */
  get epoch(): number {
    return this.#epoch;
  }

  join(): void {
    void this.#connect();
    this.#beat();
  }

  /** An assignment was carried out: this is all that the member holds. */
  hold(revision: number, partitions: TopicPartitions[]): void {
    // Revisions count for a stream: the coordinator of this one knows from `join` what is held.
    if (!this.#assigned) return;
    this.#send({ held: { revision, partitions } });
  }

  /** Leaves the group, so that others have its partitions at once; those of a static member when its session is over. With nobody there to hear it, it ends with the deadline. */
  async leave(deadlineMs: number): Promise<void> {
    this.#leaving = true;
    if (this.#stream !== undefined) {
      // The partitions of a static member wait for the process that comes after this one.
      this.#send({ leave: { returning: this.#options.instanceId !== '' } });
      const late = () => new FlotillaError('REQUEST_TIMED_OUT', 'the coordinator did not answer');
      await withDeadline(this.#cluster.environment, deadlineMs, this.#left.promise, late).catch(() => {});
    }
    this.close();
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new FlotillaError('CLOSED', 'the subscription is closed'));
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
        // The first time at once; then each failure in a row waits longer.
        if (this.#attempt > 0) await sleep(environment, retryDelayMs(this.#attempt, environment), signal);
        this.#attempt++;
        const address = await this.#coordinator.find(signal);
        const wrong = reach.wrong(address);
        // A member goes on trying, since another broker may take over its group.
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
        // Messages are small and few; they queue.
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
    const { topics, pattern, assignor, userData, ...member } = this.#options;
    const name = typeof assignor === 'function' ? 'client' : (assignor ?? '');
    const join = create(JoinGroupSchema, {
      ...member,
      groupId: this.#coordinator.group,
      memberId: this.memberId,
      memberEpoch: this.#epoch,
      subscription: { topics: [...topics], pattern, assignor: name, userData },
      held: this.#epoch === 0 ? [] : this.#owner.held(),
    });
    this.#send({ join });
  }

  #broke(error?: Error): void {
    this.#stream = undefined;
    this.#left.resolve();
    if (isFinalRefusal(error, this.#attempt)) {
      this.#fail(error);
      return;
    }
    this.#waits.failed(this.#coordinator.group, new FlotillaError('NETWORK_EXCEPTION', 'the stream to its coordinator broke'));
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
    if (message.task) void this.#assign(message.task);
    if (message.assignment === undefined || this.#leaving) return;
    this.#assigned = true;
    this.#owner.assigned(message.assignment);
  }

  /** The coordinator asks for the work of an assignor of the application's own. */
  async #assign(task: AssignmentTask): Promise<void> {
    const { assignor } = this.#options;
    if (typeof assignor !== 'function') return;
    try {
      this.#send({ computed: await compute(assignor, task) });
    } catch (error) {
      // The coordinator does without.
      this.#cluster.observer.log.error('the assignor failed', { group: this.#coordinator.group, error });
    }
  }

  #refused(error: NonNullable<MemberResponse['error']>): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    this.#left.resolve();
    const refusal = fromWire(error);
    const { code, message } = refusal;
    // The one before may never go.
    if (code === 'UNRELEASED_INSTANCE_ID' && !this.#awaitsAnother)
      this.#cluster.observer.log.warn('waiting for the process before', { error: message });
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

  /** For as long as the membership lasts, connected or not. */
  #beat(): void {
    const { environment } = this.#cluster;
    // Not a moment later than its session lasts: others have its partitions from then on.
    const leftMs = this.#epoch === 0 ? this.#heartbeatMs : this.#confirmedMs + this.#sessionMs - environment.monotonicMs();
    this.#heartbeat = environment.after(Math.max(1, Math.ceil(Math.min(this.#heartbeatMs, leftMs))), () => {
      const nowMs = environment.monotonicMs();
      if (this.#epoch > 0 && nowMs - this.#confirmedMs >= this.#sessionMs) this.#removed();
      const silentMs = nowMs - (this.#unanswered[0]?.sentMs ?? nowMs);
      // The coordinator hangs, or is cut off: another may have taken over.
      if (silentMs >= this.#heartbeatMs) {
        this.#stream?.cancel();
        // A transport that never says so must not keep the member waiting.
        if (this.#stream !== undefined) this.#broke();
      } else this.#send({});
      this.#beat();
    });
  }
}
