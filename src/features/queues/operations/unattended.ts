/**
 * Gives a queue the jobs that arrive while it has no worker (ADR 33). Retention keeps jobs only where a queue has a position, and health
 * reports only the queues that a coordinator lists. Workers see to both. Without workers, two kinds of job would be missed: those for a
 * queue that has expired, and those in a partition that was added to the topic.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { GroupCoordinators } from '../../../broker/coordinators/groups/coordinators.ts';
import type { CallLimits } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { ExpiredPosition } from '../../../queue/expired-positions.ts';
import { QueueState } from '../../../queue/queue-state.ts';
import { hasJobs } from '../description.ts';
import type { QueueHost } from '../host.ts';
import { awaitingJobs } from '../kept-records.ts';

const PEER_TIMEOUT_MS = 5_000;

export interface RelistRequest {
  readonly groupId: string;
  readonly topic: string;
}

export interface ExtendRequest {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partition: number;
  /** For a new queue: the age of its first record in milliseconds, or 0 for the end. Without it, the queue begins at the log's start. */
  readonly ageMs?: number | undefined;
}

/** What is needed to start a queue in a partition of any broker. */
export interface ExtendContext {
  readonly broker: BrokerContext;
  readonly host: QueueHost;
  readonly others: { extendQueue(broker: BrokerId, request: ExtendRequest, limits: CallLimits): Promise<boolean> };
}

/** What a partition's leader needs to reach a queue's coordinator and its other partitions. */
export interface UnattendedContext extends ExtendContext {
  readonly coordinators: GroupCoordinators;
  readonly others: ExtendContext['others'] & { relistQueue(broker: BrokerId, request: RelistRequest, limits: CallLimits): Promise<void> };
}

/** Runs {@link extendAtLeader} at the partition's leader. @throws Its errors, and those of findLeader. */
export async function extendQueue(context: ExtendContext, request: ExtendRequest, limits: CallLimits): Promise<boolean> {
  const { there } = findLeader(context.broker, request, { forwarded: false });
  return there === undefined ? extendAtLeader(context, request) : context.others.extendQueue(there, request, limits);
}

/**
 * Starts a queue in a partition that this broker leads. Resolves with false if the queue has a position there already.
 * @throws The errors of QueueHost.of and LedQueues.queueOf.
 */
export async function extendAtLeader(
  { broker, host }: Pick<UnattendedContext, 'broker' | 'host'>,
  request: ExtendRequest,
): Promise<boolean> {
  const { groupId, topicId, partition, ageMs } = request;
  const led = host.of(broker.partitions.find(topicId, partition));
  if ((await led.existing(groupId)) !== undefined || led.expiredPosition(groupId) !== undefined) return false;
  await led.queueOf(groupId, ageMs || 'latest', async () => ageMs === undefined);
  return true;
}

/** Looks after the queues of the partitions that this broker leads. */
export class UnattendedQueues {
  readonly #context: UnattendedContext;
  /** For each queue on a partition 0, the number of the topic's partitions that it is known to have reached. */
  readonly #extendedTo = new WeakMap<QueueState | ExpiredPosition, number>();

  constructor(context: UnattendedContext) {
    this.#context = context;
  }

  /** Checks all queues once. An operating error is logged, and the next check tries again. */
  async check(signal: AbortSignal): Promise<void> {
    const { broker } = this.#context;
    for (const partition of [...broker.partitions.all()]) {
      const { queues, isCurrent } = partition.state;
      if (signal.aborted) return;
      if (queues === undefined || !isCurrent || partition.isMirror) continue;
      const expired = broker.config.queues.expiresUnfinished ? [] : awaitingJobs(partition);
      const extended = partition.partition === 0 ? [...queues.groups, ...expired] : [];
      const logFailure = (error: unknown) =>
        broker.log.info('queue.check-failed', { topic: partition.topic, reason: failureOf(broker, error).message });
      for (const [groupId, queue] of extended) await this.#extend(partition, groupId, queue, signal).catch(logFailure);
      for (const [groupId, position] of expired) await this.#resume(partition, groupId, position, signal).catch(logFailure);
    }
  }

  /** Brings an expired queue back if a job has arrived for it. */
  async #resume(partition: Partition, groupId: string, { offset, partitionCount }: ExpiredPosition, signal: AbortSignal): Promise<void> {
    if (offset >= partition.highWatermark) return;
    const led = this.#context.host.of(partition);
    if (!(await hasJobs({ context: led.context, groupId, state: new QueueState(offset, partitionCount) }))) return;
    if (led.expiredPosition(groupId) === undefined) return;
    // The queue is listed first, so that a failure in between cannot leave one that nobody sees.
    if (await this.#relist({ groupId, topic: partition.topic }, signal)) await led.resume(groupId);
    else await led.remove(groupId);
  }

  /** Starts a queue in the partitions that its topic has gained since the queue began. */
  async #extend({ topic, topicId }: Partition, groupId: string, queue: QueueState | ExpiredPosition, signal: AbortSignal): Promise<void> {
    const { host } = this.#context;
    const count = host.context.partitionCountOf(topic);
    for (let partition = this.#extendedTo.get(queue) ?? queue.partitionCount; partition < count; partition++) {
      const extend = (limits: CallLimits) => extendQueue(this.#context, { groupId, topicId, partition }, limits);
      if (await this.#call(extend, signal)) await this.#relist({ groupId, topic }, signal);
      this.#extendedTo.set(queue, partition + 1);
    }
  }

  /** Has the coordinator list the queue. Resolves with false if a consumer group has taken the group's name since the queue expired. */
  async #relist(request: RelistRequest, signal: AbortSignal): Promise<boolean> {
    const { coordinators, others } = this.#context;
    const { brokerId } = coordinators.found(request.groupId, '');
    const relist = (limits: CallLimits) => others.relistQueue(brokerId, request, limits);
    try {
      await this.#call(relist, signal);
      return true;
    } catch (error) {
      if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return false;
      throw error;
    }
  }

  #call<Answer>(call: (limits: CallLimits) => Promise<Answer>, stopping: AbortSignal): Promise<Answer> {
    const { environment } = this.#context.broker;
    return withTimeout(environment, PEER_TIMEOUT_MS, stopping, 'checking a queue', (signal) =>
      call({ signal, timeoutMs: PEER_TIMEOUT_MS }),
    );
  }
}
