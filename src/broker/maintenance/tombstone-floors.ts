/**
 * Raises the tombstone floor of the compacted partitions that this broker leads (ADR 7). A tombstone may be removed once every
 * member's log has been clean past it for delete.retention.ms, by that member's own clock. By then no consumer can still read the records
 * that it deletes. The leader asks the members whenever the floor could rise, so it keeps no state that a new leader would lack. The floor
 * does not move while a member is down or is receiving a snapshot.
 */
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { membersOf } from '../../entry/configuration.ts';
import type { Member } from '../../entry/types.ts';
import type { Partition } from '../partition/partition.ts';

/**
 * After an attempt that did not raise a partition's tombstone floor (the offset below which tombstones may be removed), the next attempt
 * waits this fraction of delete.retention.ms.
 */
const RETRY_FRACTION = 1 / 16;

/** What a leader needs to raise a compacted partition's tombstone floor: the offset below which tombstones may be removed. */
export interface TombstoneFloorsOptions {
  readonly partitions: { all(): Iterable<Partition> };
  /**
   * Asks a replica for the offset up to which its log has been compacted for at least delete.retention.ms. Returns 0 if its broker now has
   * a different replica, or no intact one.
   */
  readonly settledTo: (
    broker: BrokerId,
    replica: { readonly topic: string; readonly partition: number; readonly replicaId: ReplicaId },
    options: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ) => Promise<number>;
  readonly isAlive: (broker: BrokerId) => boolean;
  readonly environment: Environment;
  readonly log: Logger;
  /** Both values are read at each use. */
  readonly intervalMs: number;
  readonly requestTimeoutMs: number;
}

/**
 * Periodically raises the tombstone floor (the offset below which compaction may remove tombstones) of the compacted partitions that this
 * broker leads. It asks each replica how far its log has been compacted for long enough, and proposes the lowest answer. It remembers only
 * when to try each partition again.
 */
export class TombstoneFloors {
  readonly #options: TombstoneFloorsOptions;
  readonly #task: PeriodicTask;
  /** The earliest monotonic time of the next attempt for each partition. */
  readonly #notBefore = new WeakMap<Partition, number>();

  constructor(options: TombstoneFloorsOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => options.intervalMs,
      () => this.#check(),
    );
  }

  start(): void {
    this.#task.start();
  }

  /** Reschedules the next check. Call it when the interval may have changed. */
  reschedule(): void {
    this.#task.reschedule();
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  async #check(): Promise<void> {
    const { environment, log, partitions } = this.#options;
    for (const partition of [...partitions.all()]) {
      if (this.#task.signal.aborted) return;
      if (!partition.compaction.compacts) continue;
      // Call this on followers too, because the call records since when the log has been compacted up to each offset.
      const own = partition.settledTo();
      if (own <= partition.replica.log.tombstoneFloor || environment.monotonicMs() < (this.#notBefore.get(partition) ?? 0)) continue;
      // Compaction does not reach the bucket, so a tombstone must stay as long as its key's old value may be there.
      if (partition.replica.log.localStartOffset > partition.replica.log.logStartOffset || !this.#mayRaise(partition)) continue;
      const { topic, partition: number } = partition;
      const retryMs = environment.monotonicMs() + partition.compaction.deleteRetentionMs * RETRY_FRACTION;
      this.#notBefore.set(partition, retryMs);
      try {
        const floor = await this.#raise(partition, own);
        if (floor !== undefined) log.info('tombstone-floor.raised', { topic, partition: number, to: floor });
      } catch (error) {
        log.debug('tombstone-floor.undecided', { topic, partition: number, error: messageOf(error) });
      }
    }
  }

  /**
   * Asks the other replicas how far their tombstones may be removed, and commits the lowest offset, counting this replica's `own`. Returns
   * that new floor, or undefined if the floor does not move.
   */
  async #raise(partition: Partition, own: number): Promise<number | undefined> {
    const { environment, requestTimeoutMs } = this.#options;
    const { replica } = partition;
    const { configurationIndex } = replica;
    const { term } = replica.leadership;
    const others = membersOf(replica.configuration).filter(({ replicaId }) => replicaId !== replica.replicaId);
    const settled = await Promise.all(others.map((member) => this.#fetchSettledTo(partition, member)));
    const floor = Math.min(own, ...settled);
    // A member may have been added, or had its log replaced, in the meantime.
    const isSame = replica.configurationIndex === configurationIndex && replica.leadership.term === term && this.#mayRaise(partition);
    if (!isSame || partition.settledTo() < floor || floor <= replica.log.tombstoneFloor) return undefined;
    this.#notBefore.delete(partition);
    await partition.raiseTombstoneFloor(floor, environment.monotonicMs() + requestTimeoutMs);
    return floor;
  }

  /** Whether this broker leads the partition, and all its members are online and replicating normally. */
  #mayRaise({ replica }: Partition): boolean {
    const { isAlive } = this.#options;
    if (!replica.leadership.ready) return false;
    const others = membersOf(replica.configuration).filter(({ replicaId }) => replicaId !== replica.replicaId);
    return others.every(({ brokerId }) => isAlive(brokerId)) && replica.describe().followers.every(({ state }) => state === 'replicate');
  }

  #fetchSettledTo({ topic, partition }: Partition, { brokerId, replicaId }: Member): Promise<number> {
    const { settledTo, requestTimeoutMs } = this.#options;
    return settledTo(brokerId, { topic, partition, replicaId }, { timeoutMs: requestTimeoutMs, signal: this.#task.signal });
  }
}
