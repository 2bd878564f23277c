/** Hands out the records of queues and takes their acknowledgements, on the partitions that this broker leads. */
import { onAbort } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { Caller } from '../../../broker/access/caller.ts';
import type { QueueLimits } from '../../../broker/config/queue-limits.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { checkNamedGroup } from '../../../broker/operations/groups/group-input.ts';
import type { DefaultStart, LedQueues } from '../led-queues.ts';
import { withPermits } from '../limits/permit-client.ts';
import type { HeldLock } from '../locks.ts';
import type { Outcome, Queue } from '../queue.ts';
import type { AcquireRequest, Delivery } from '../selection.ts';
import { type CommandContext, runAtLeaders } from './commands.ts';

export type { AcquireRequest, Delivery, Outcome, Queue };

export const MAX_HOLDER_LENGTH = 255;
const MAX_MESSAGE_LENGTH = 1_000;
const MAX_STACK_LENGTH = 4_000;
const FIRST_PARTITION_TIMEOUT_MS = 2_000;

export interface QueuePartition {
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Who is asking for records, for which group, and where that group starts if it is new. */
export interface Worker {
  readonly groupId: string;
  readonly caller: Caller;
  readonly start: DefaultStart;
}

export class Deliveries {
  readonly #context: CommandContext;

  constructor(context: CommandContext) {
    this.#context = context;
  }

  /**
   * Checks the caller's permission and the group id. Call it first for each request.
   * @throws GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID.
   */
  admit({ groupId, caller }: Worker): void {
    const { broker } = this.#context;
    broker.authorizer.require(caller, 'work-in-queue', groupId);
    checkNamedGroup(groupId);
  }

  readsCommitted(groupId: string): boolean {
    return this.#context.host.context.settingsOf(groupId).isolation === 'read_committed';
  }

  limitsOf(groupId: string): QueueLimits | undefined {
    return this.#context.host.context.settingsOf(groupId).limits;
  }

  lockMs(groupId: string): number {
    return this.#context.host.context.settingsOf(groupId).lockMs;
  }

  /**
   * Finds the group's queue on each partition, and gives it a position where it has none. Errors for each: TOPIC_AUTHORIZATION_FAILED,
   * those of Partitions.find, QueueHost.of and LedQueues.queueOf.
   */
  async queuesOf(worker: Worker, partitions: readonly QueuePartition[]): Promise<(Queue | FlotillaError)[]> {
    const { groupId, start } = worker;
    const counts = new Map<TopicId, Promise<number>>();
    const isAdded = async ({ topicId, partition }: QueuePartition) => {
      if (partition === 0) return false;
      if (!counts.has(topicId)) counts.set(topicId, this.#firstPartitionCount(worker, topicId));
      return partition >= (await (counts.get(topicId) as Promise<number>));
    };
    const found = partitions.map((partition) => {
      try {
        const led = this.#led(worker, partition);
        const open = led.current(groupId);
        if (open !== undefined) return requested(open);
        return led.queueOf(groupId, start, () => isAdded(partition)).then(requested, this.failure);
      } catch (error) {
        return this.failure(error);
      }
    });
    return Promise.all(found);
  }

  /**
   * Returns the group's queue on the partition, for an acknowledgement. Returns undefined if the group has no position there.
   * @throws as for {@link queuesOf}.
   */
  queueOf(worker: Worker, partition: QueuePartition): Queue | undefined {
    const queue = this.#led(worker, partition).current(worker.groupId);
    return queue && requested(queue);
  }

  /**
   * Takes records from the queues in order, up to the request's limits for all of them together. The locks of all partitions commit at the
   * same time. A result is undefined if its queue had no records or was not needed.
   */
  async acquire(queues: readonly (Queue | FlotillaError)[], request: AcquireRequest): Promise<(Delivery | FlotillaError | undefined)[]> {
    const gates = queues.flatMap((queue) => (queue instanceof FlotillaError ? [] : queue.gate));
    return Promise.all(await withPermits(gates, request.maxRecords, () => this.#select(queues, request)));
  }

  /** Selects and locks records from each queue in turn. Returns promises of the deliveries, without waiting for the locks to commit. */
  async #select(queues: readonly (Queue | FlotillaError)[], request: AcquireRequest) {
    let { maxRecords, maxBytes } = request;
    const results: (Promise<Delivery | FlotillaError> | FlotillaError | undefined)[] = [];
    for (const queue of queues) {
      if (queue instanceof FlotillaError || maxRecords <= 0 || maxBytes <= 0) {
        results.push(queue instanceof FlotillaError ? queue : undefined);
        continue;
      }
      const selection = await queue.select({ ...request, maxRecords, maxBytes }, maxRecords < request.maxRecords).catch(this.failure);
      if (selection instanceof FlotillaError) results.push(selection);
      else {
        results.push(selection.count === 0 ? undefined : queue.deliver(selection).catch(this.failure));
        maxRecords = selection.room === 0 && selection.count > 0 ? 0 : maxRecords - selection.count;
        maxBytes -= selection.bytes;
      }
    }
    return results;
  }

  /** Resolves with true once one of the queues may have records or has closed, and with false when the time is up or the signal aborts. */
  untilAvailable(queues: readonly Queue[], wants: number, waitMs: number, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (isReady: boolean) => {
        timer.cancel();
        for (const remove of removals) remove();
        resolve(isReady);
      };
      const watcher = { wants, wake: () => end(true) };
      const timer = this.#context.broker.environment.after(waitMs, () => end(false));
      const removals = [onAbort(signal, () => end(false)), ...queues.map((queue) => queue.watch(watcher))];
    });
  }

  /**
   * Applies the outcome to the records at `offsets` that the holder has locked, or to all of its locked records if `offsets` is undefined.
   * Resolves after the commit with the offsets that were refused. A repeated `accept` or `reject` is not refused.
   * @throws NOT_LEADER_OR_FOLLOWER, ABORTED, and INVALID_RECORD_STATE if the group does not allow renewals.
   */
  async acknowledge(
    queue: Queue,
    { holder, runsHandler }: Pick<AcquireRequest, 'holder' | 'runsHandler'>,
    offsets: readonly number[] | undefined,
    outcome: Outcome,
    signal: AbortSignal,
  ): Promise<number[]> {
    if (outcome.type === 'renew') this.checkRenewal(queue.groupId);
    if (queue.expired.has(holder)) {
      // This worker is late, and some of its locks have expired. Waits for their release to commit before giving the locks back to it.
      if (offsets?.some((offset) => queue.uncommitted.has(offset))) await queue.context.writer.committed();
      queue.checkOpen();
      queue.reclaim(holder, offsets, outcome);
    }
    const held: HeldLock[] = offsets === undefined ? queue.locks.of(holder) : [];
    const others: number[] = [];
    for (const offset of new Set(offsets)) {
      const lock = queue.locks.get(offset);
      if (lock?.holder === holder) held.push(lock);
      else others.push(offset);
    }
    for (const lock of held) lock.runsHandler = runsHandler;
    queue.settle(held, withinLengths(outcome));
    await queue.confirmed(held.length > 0 && outcome.type !== 'renew' && outcome.type !== 'begin-solo', signal);
    if (outcome.type === 'accept') return others.filter((offset) => !queue.isFinished(offset));
    return outcome.type === 'reject' ? others.filter((offset) => queue.state.dead.get(offset) === undefined) : others;
  }

  /** Checks that the group allows lock renewals. @throws INVALID_RECORD_STATE. */
  checkRenewal(groupId: string): void {
    if (this.#context.host.context.settingsOf(groupId).mayRenew) return;
    throw new FlotillaError(
      'INVALID_RECORD_STATE',
      `Group ${groupId} has share.renew.acknowledge.enable=false, so its locks cannot be renewed.`,
    );
  }

  readonly failure = (error: unknown): FlotillaError => failureOf(this.#context.broker, error);

  /**
   * Asks the leader of partition 0 how many partitions the topic had when the group began to read it. Resolves with Infinity if the group
   * has no position on partition 0.
   */
  async #firstPartitionCount({ groupId, caller }: Worker, topicId: TopicId): Promise<number> {
    const topic = this.#context.broker.metadata.image.topics.get(topicId)?.name ?? '';
    const command = { type: 'describe', groupId, topic, partitions: [{ partition: 0, offsets: [] }], limit: 0 } as const;
    const call = { caller, signal: undefined, timeoutMs: FIRST_PARTITION_TIMEOUT_MS, forwarded: false };
    const [first] = await runAtLeaders(this.#context, command, call);
    if (first?.error === undefined) return first?.description?.partitionCount ?? first?.expiredPartitionCount ?? Number.POSITIVE_INFINITY;
    // Reports any failure as NOT_LEADER_OR_FOLLOWER, because Kafka's clients retry after that code, but not after a timeout.
    throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `The queue cannot begin until ${topic}-0 answers: ${first.error.message}`);
  }

  #led({ caller }: Worker, { topicId, partition }: QueuePartition): LedQueues {
    const { authorizer, partitions } = this.#context.broker;
    if (authorizer.isEnforced) authorizer.require(caller, 'fetch', { topicId });
    return this.#context.host.of(partitions.find(topicId, partition));
  }
}

function withinLengths(outcome: Outcome): Outcome {
  if (outcome.type !== 'release' && outcome.type !== 'reject') return outcome;
  const message = outcome.message?.slice(0, MAX_MESSAGE_LENGTH).toWellFormed();
  const stack = outcome.stack?.slice(0, MAX_STACK_LENGTH).toWellFormed();
  return { ...outcome, message, stack };
}

/** Records that a worker has asked for the queue. That keeps the queue from expiring, and keeps it in the metrics. */
function requested(queue: Queue): Queue {
  queue.requestedMs = queue.context.environment.monotonicMs();
  return queue;
}
