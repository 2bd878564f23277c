/** The queues of the partitions that this broker leads. */
import { FlotillaError } from '../../base/errors.ts';
import { isInternal } from '../../base/internal-topics.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { checkOwnsQueues } from '../../broker/partition/mirror-rules.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { type BatchCache, PartitionBatches } from './batch-cache.ts';
import { ChangeWriter } from './change-writer.ts';
import type { BrokerQueueContext, QueueContext } from './context.ts';
import { IdChecker } from './ids/checker.ts';
import { LedQueues } from './led-queues.ts';
import type { Queue } from './queue.ts';
import { TailInspector } from './tail-inspector.ts';

/**
 * The interval of a background task that opens the queues of partitions whose leader this broker has become, so that their locks expire
 * even if no worker calls. A worker's request opens a partition's queues immediately.
 */
const SWEEP_MS = 10_000;

/**
 * Holds one {@link LedQueues} for each partition that this broker leads and that is used as a queue. An entry is created on first use, and
 * removes itself when the leadership ends or the partition becomes a mirror.
 */
export class QueueHost {
  readonly context: BrokerQueueContext;
  readonly #partitions: { all(): Iterable<Partition> };
  readonly #cache: BatchCache;
  readonly #led = new Map<Partition, LedQueues>();
  readonly #sweep: PeriodicTask;
  readonly #tails: TailInspector;

  constructor(context: BrokerQueueContext, partitions: { all(): Iterable<Partition> }, cache: BatchCache) {
    this.context = context;
    this.#partitions = partitions;
    this.#cache = cache;
    this.#tails = new TailInspector(context, cache);
    const sweep = async () => this.#openAll();
    this.#sweep = new PeriodicTask(context.environment, () => SWEEP_MS, sweep);
  }

  /** All open queues. */
  *queues(): Iterable<Queue> {
    for (const led of this.#led.values()) yield* led.queues;
  }

  /**
   * Returns the partition's queues, and opens them if needed.
   * @throws NOT_LEADER_OR_FOLLOWER, INVALID_TOPIC_EXCEPTION, INVALID_REQUEST (a mirror), THROTTLING_QUOTA_EXCEEDED.
   */
  of(partition: Partition): LedQueues {
    const known = this.#led.get(partition);
    if (known !== undefined && !partition.isMirror) return known;
    known?.close(partition.state.notLeader(`${partition.topic} has become a mirror`));
    checkLed(partition);
    checkOwnsQueues(partition);
    const led = new LedQueues(this.context, partition, this.#cache, () => this.#led.delete(partition));
    this.#led.set(partition, led);
    return led;
  }

  /**
   * Returns a context for read-only calls. Unlike {@link of}, it also works on a mirror (a read-only copy of another cluster's partition),
   * and writes nothing there.
   * @throws The errors of {@link of}.
   */
  viewOf(partition: Partition): QueueContext {
    if (!partition.isMirror || partition.mirror?.promotion !== undefined) return this.of(partition).context;
    checkLed(partition);
    const { environment, decisionHold } = this.context;
    const writer = new ChangeWriter(partition, environment, decisionHold);
    const context = { ...this.context, partition, writer, batches: new PartitionBatches(partition, this.#cache) };
    return { ...context, ids: new IdChecker(context, () => {}) };
  }

  /**
   * Returns when a worker of the group last took or acknowledged a record of the partition on this broker, in monotonic milliseconds.
   * Returns -Infinity if no worker has.
   */
  workedMs(partition: Partition, groupId: string): number {
    return this.#led.get(partition)?.current(groupId)?.workedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Call it when the settings of a group have changed, so that its waiting workers notice at once. */
  settingsChanged(): void {
    for (const led of this.#led.values()) led.advanced();
  }

  start(): void {
    this.#sweep.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#sweep.stop(), this.#tails.stop()]);
    for (const [{ state }, led] of this.#led) led.close(state.notLeader('this broker is stopping'));
  }

  #openAll(): void {
    for (const partition of this.#partitions.all()) {
      const { queues } = partition.state;
      if (queues?.tail !== undefined) this.#tails.add(partition);
      if (!(queues?.groups.size || queues?.ids) || !partition.state.isCurrent) continue;
      try {
        this.of(partition).advanced();
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
      }
    }
  }
}

function checkLed(partition: Partition): void {
  const { state, topic } = partition;
  if (isInternal(topic)) throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${topic} is an internal topic, and cannot be a queue.`);
  partition.checkReader(0, true);
  if (!state.isCurrent) throw state.notLeader(`${topic}-${partition.partition} is being loaded`);
}
