/** Registers a worker with its group's coordinator. Operators can then see the worker, and cannot reset or delete its queue. */

import { create } from '@bufbuild/protobuf';
import { commandLine } from '../../base/command-line.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { QueueHeartbeatRequestSchema, Queues } from '../../gen/flotilla/v1/queue_pb.ts';
import type { CallOptions } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { isolationLevel } from '../consumer/offsets.ts';
import { LongWaits } from '../telemetry/long-waits.ts';
import type { QueueOptions } from './options.ts';

const HEARTBEAT_TIMEOUT_MS = 3_000;
const RETRY_MS = 200;

/** The heartbeats of one worker for one topic. Membership assigns no partitions: every worker may receive from all of them. */
export class QueueMembership {
  /** The `isolationIndex` of the last heartbeat response, which each ReceiveRequest passes on to the partition's leader. */
  isolationIndex = 0n;
  /** Whether `from: 'end'` has yet to be applied. If the coordinator has not done so at the join, the partitions' leaders must. */
  fromEnd: boolean;
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #fields: { readonly groupId: string; readonly topic: string; readonly memberId: string };
  readonly #isolation: QueueOptions['isolation'];
  readonly #closing = new AbortController();
  readonly #waits: LongWaits<string>;
  #hasJoined = false;
  #isStarted = false;

  /** With an empty `memberId`, one heartbeat registers the queue with the coordinator, and the worker does not become a member. */
  constructor(
    cluster: Cluster,
    fields: { readonly groupId: string; readonly topic: string; readonly memberId: string },
    { isolation, from }: Pick<QueueOptions, 'isolation' | 'from'>,
  ) {
    this.#cluster = cluster;
    this.#coordinator = new GroupCoordinator(cluster, fields.groupId);
    this.#fields = fields;
    this.#isolation = isolation;
    this.fromEnd = from === 'end';
    this.#waits = new LongWaits(cluster.environment, cluster.observer.log, (group) => `joining the queue's group ${group}`);
  }

  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** Describes an operation that keeps failing, in one sentence. Undefined if there is none. */
  get trouble(): string | undefined {
    return this.#waits.trouble;
  }

  /** Sends heartbeats until {@link leave}. It rejects only with an error that a retry would not fix. */
  async run(joined: () => void): Promise<void> {
    const { environment, metadata } = this.#cluster;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        // Look up the topic first, so that a misspelled name does not create a group.
        if (!this.#isStarted) await metadata.topic(this.#fields.topic, signal);
        this.#isStarted = true;
        const response = await this.#send(false, { signal, timeoutMs: HEARTBEAT_TIMEOUT_MS });
        const { heartbeatIntervalMs, readCommitted, isolationIndex, hasStarted } = response;
        this.#waits.over(this.#fields.groupId);
        this.isolationIndex = isolationIndex;
        if (hasStarted) this.fromEnd = false;
        this.#checkIsolation(readCommitted);
        this.#hasJoined = true;
        joined();
        if (this.#fields.memberId === '') return;
        await pause(environment, heartbeatIntervalMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof FlotillaError && error.retriable) || error.code === 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
        this.#waits.failed(this.#fields.groupId, error);
        await pause(environment, RETRY_MS, signal);
      }
    }
  }

  /**
   * Stops the heartbeats and leaves the group. If the coordinator does not get the call, it removes the worker after the session timeout.
   */
  async leave(timeoutMs: number): Promise<void> {
    this.#closing.abort();
    if (!this.#isStarted || this.#fields.memberId === '' || timeoutMs <= 0) return;
    await this.#send(true, { timeoutMs: Math.min(timeoutMs, HEARTBEAT_TIMEOUT_MS) }).catch(() => undefined);
  }

  #checkIsolation(readCommitted: boolean | undefined): void {
    const group = this.#fields.groupId;
    const wanted = this.#isolation;
    if (wanted === undefined || readCommitted === (wanted === 'read_committed')) return;
    const command = commandLine`flotilla queue config ${group} share.isolation.level=${wanted}`;
    const advice = `isolation has no effect, because group ${group} already has another. To change that, run \`${command}\`.`;
    this.#cluster.observer.warnOnce('option.ignored', { options: ['isolation'], advice });
  }

  #send(leave: boolean, call: CallOptions) {
    const readCommitted = !this.#hasJoined && this.#isolation !== 'read_uncommitted';
    const named = this.#hasJoined || this.#isolation === undefined ? {} : { isolationLevel: isolationLevel(this.#isolation) };
    const fromEnd = !this.#hasJoined && this.fromEnd;
    const request = create(QueueHeartbeatRequestSchema, { ...this.#fields, leave, readCommitted, fromEnd, ...named });
    return this.#coordinator.call(Queues.method.queueHeartbeat, request, ({ error }) => error, call);
  }
}
