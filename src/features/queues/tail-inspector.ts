/**
 * Looks for delayed records and job ids in the tail of a promoted mirror, one partition at a time. The tail is the range of copied records
 * for which the source cluster's queue state was not copied (queue/partition-queues.ts).
 */
import { FlotillaError } from '../../base/errors.ts';
import { proposeChanges } from '../../broker/partition/delayed-records.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { HOLD_GRACE_MS } from '../../queue/partition-queues.ts';
import { type BatchCache, PartitionBatches } from './batch-cache.ts';
import type { BrokerQueueContext } from './context.ts';

/** An inspection yields to the event loop after this many batches. */
const TURN_BATCHES = 32;

/** Works through a set of waiting partitions, one at a time. Each inspection ends by proposing a `tailInspected` change. */
export class TailInspector {
  readonly #context: BrokerQueueContext;
  readonly #cache: BatchCache;
  readonly #waiting = new Set<Partition>();
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(context: BrokerQueueContext, cache: BatchCache) {
    this.#context = context;
    this.#cache = cache;
  }

  /**
   * Queues the partition for a search of its tail (the copied records that its queue state does not cover yet). A failed search is not
   * retried, so call this again for as long as the partition has a tail.
   */
  add(partition: Partition): void {
    this.#waiting.add(partition);
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    for (const partition of this.#waiting) {
      const batches = new PartitionBatches(partition, this.#cache);
      try {
        await this.#inspect(partition, batches);
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
      } finally {
        batches.clear();
        this.#waiting.delete(partition);
      }
    }
  }

  async #inspect(partition: Partition, batches: PartitionBatches): Promise<void> {
    const { clock, environment } = this.#context;
    const { state, replica } = partition;
    const tail = state.queues?.tail;
    const isWanted = () => !this.#isStopped && partition.isLeader && !partition.isMirror && state.queues?.tail === tail;
    // Does nothing while the queue state is a copy of a source cluster's state. Any uninspected records in that state are the source's to
    // inspect.
    if (tail === undefined || state.queues?.copy !== undefined) return;
    const found = { heldOffset: 0, heldUntilMs: 0, hasIds: false };
    const nowMs = clock.earliestMs();
    let offset = Math.max(tail.fromOffset, partition.logStartOffset);
    for (let count = 1; offset < tail.toOffset && isWanted(); count++) {
      const { batch, nextOffset } = batches.cached(offset, 'read_uncommitted') ?? (await batches.load(offset, 'read_uncommitted'));
      for (const record of batch?.records ?? []) {
        found.hasIds ||= batch?.jobId(record) !== undefined;
        const untilMs = Math.ceil(record.schedule?.deliverAtMs ?? 0) + HOLD_GRACE_MS;
        if (untilMs <= Math.max(nowMs, HOLD_GRACE_MS)) continue;
        if (found.heldUntilMs === 0) found.heldOffset = offset;
        found.heldUntilMs = Math.max(found.heldUntilMs, untilMs);
      }
      offset = Math.max(nextOffset, partition.logStartOffset);
      if (count % TURN_BATCHES === 0) await new Promise<void>((resolve) => environment.nextTurn(resolve));
    }
    if (isWanted()) proposeChanges(replica, [{ type: 'tailInspected', ...found }]);
  }
}
