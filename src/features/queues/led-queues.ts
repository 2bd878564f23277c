/** The queues of a partition, for one term in which this broker leads it. */
import { FlotillaError } from '../../base/errors.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { findRecordAtTime } from '../../broker/partition/record-times.ts';
import type { QueueChange } from '../../queue/changes.ts';
import type { ExpiredPosition } from '../../queue/expired-positions.ts';
import { type BatchCache, PartitionBatches } from './batch-cache.ts';
import { ChangeWriter } from './change-writer.ts';
import type { BrokerQueueContext, QueueContext } from './context.ts';
import { type ExpiryRules, isKeptByJobs, isUnused, positionsToForget } from './expiry-rules.ts';
import { IdChecker } from './ids/checker.ts';
import { IdSweeper } from './ids/sweeper.ts';
import type { CountRequest, LockReport } from './limits/protocol.ts';
import { Queue } from './queue.ts';

export const MAX_GROUPS_PER_PARTITION = 1_000;
const CHANGED_TOGETHER = 10_000;

/** Where a group begins if it has no position and its settings name none. A number is the age of its first record, in milliseconds. */
export type DefaultStart = 'earliest' | 'latest' | number;

/** Selects dead records. */
interface ChosenDead {
  /** Their offsets. Default: all. */
  readonly only: readonly number[] | undefined;
  readonly diedUntilMs: number | undefined;
}

/** A change that creates, replaces or removes a group's state. */
type Replacement = Extract<QueueChange, { readonly type: 'started' | 'removed' | 'expired' }>;

/**
 * Holds the open {@link Queue} of each group on one partition. Changes that create, reset, remove or expire a group's state run one at a
 * time for each group, and the group's queue is closed while such a change commits. The object closes for good when the term ends.
 */
export class LedQueues {
  readonly #context: QueueContext;
  readonly #queues = new Map<string, Queue>();
  /** The groups whose state is being created, replaced or removed. */
  readonly #changing = new Map<string, Promise<void>>();
  readonly #unsubscribe: () => void;
  readonly #onClosed: () => void;
  #trimmedTo = 0;
  /** The background check of job ids. It is created once the partition has its first job id. */
  #sweeper: IdSweeper | undefined;
  #closed: FlotillaError | undefined;

  /** Opens the queues of a partition that this broker leads. The partition's state must have applied all that earlier leaders committed. */
  constructor(shared: BrokerQueueContext, partition: Partition, cache: BatchCache, onClosed: () => void) {
    const { state } = partition;
    const writer = new ChangeWriter(partition, shared.environment, shared.decisionHold);
    const batches = new PartitionBatches(partition, cache);
    const context = { ...shared, partition, writer, batches };
    this.#context = { ...context, ids: new IdChecker(context, () => this.advanced()) };
    this.#onClosed = onClosed;
    this.#unsubscribe = partition.subscribe({
      advanced: () => {
        if (writer.mayWrite) this.advanced();
        else this.close(state.notLeader(`this broker no longer leads ${partition.topic}-${partition.partition}`));
      },
      closed: (error) => this.close(error),
    });
    for (const groupId of state.queues?.groups.keys() ?? []) this.#open(groupId);
    this.advanced();
  }

  get context(): QueueContext {
    return this.#context;
  }

  get queues(): Iterable<Queue> {
    return this.#queues.values();
  }

  /** Returns the group's queue without waiting. Undefined if the group has no position here, or if its position is being changed. */
  current(groupId: string): Queue | undefined {
    return this.#queues.get(groupId);
  }

  /**
   * Waits for pending changes of the group's position, and resolves with its queue, or with undefined if it has no position here.
   * @throws NOT_LEADER_OR_FOLLOWER.
   */
  async existing(groupId: string): Promise<Queue | undefined> {
    while (this.#changing.has(groupId)) await this.#changing.get(groupId);
    if (this.#closed !== undefined) throw this.#closed;
    return this.#queues.get(groupId);
  }

  /**
   * Returns the group's queue, and first gives the group a position if it has none. An expired group continues where it was. If `isAdded`
   * says that the partition was added after the group began, the group starts at the log's start.
   * @throws NOT_LEADER_OR_FOLLOWER, GROUP_MAX_SIZE_REACHED, and the errors of Partition.read.
   */
  async queueOf(groupId: string, start: DefaultStart, isAdded: () => Promise<boolean>): Promise<Queue> {
    for (;;) {
      const queue = await this.existing(groupId);
      if (queue !== undefined) return queue;
      if (this.#changing.has(groupId) || this.#queues.has(groupId)) continue;
      await this.#replace(groupId, async () => {
        const resumed = this.#resumed(groupId);
        if (resumed !== undefined) return resumed;
        const offset = await this.#startOf(groupId, start);
        const { partition } = this.#context;
        return this.#started(groupId, offset > partition.logStartOffset && (await isAdded()) ? partition.logStartOffset : offset);
      });
    }
  }

  /** Forgets all that the group has done, and lets it begin at the offset, or at the nearest one in the log. */
  async reset(groupId: string, wanted: number): Promise<void> {
    const { partition } = this.#context;
    const offset = Math.min(Math.max(wanted, partition.logStartOffset), partition.highWatermark);
    await this.#replace(groupId, async () => this.#started(groupId, offset));
  }

  async remove(groupId: string): Promise<void> {
    await this.#replace(groupId, async () => ({ type: 'removed', groupId }));
  }

  /** Returns the position that was saved when the group expired here, or undefined if it has not expired. */
  expiredPosition(groupId: string): ExpiredPosition | undefined {
    return this.#context.partition.state.queues?.expired.get(groupId);
  }

  /**
   * Whether the group could expire here now. A group without a position can.
   * @throws NOT_LEADER_OR_FOLLOWER, and the errors of Partition.read.
   */
  async mayExpire(groupId: string, rules: ExpiryRules): Promise<boolean> {
    const queue = await this.existing(groupId);
    if (queue === undefined) return true;
    return isUnused(queue, rules) && this.#positionsToForget(rules) !== undefined && !(await isKeptByJobs(queue, rules));
  }

  /**
   * Expires the group on this partition, if the rules allow that: drops the group's state, and saves only its position. Resolves with true
   * if the group has no state left.
   * @throws The errors of {@link mayExpire}.
   */
  async expire(groupId: string, rules: ExpiryRules): Promise<boolean> {
    const queue = await this.existing(groupId);
    if (queue === undefined) return true;
    if (!(await this.mayExpire(groupId, rules))) return false;
    await this.#replace(groupId, async () => {
      const forgotten = this.#positionsToForget(rules);
      // Checks again, because a worker or a reset may have arrived while the log was being read.
      if (this.#queues.get(groupId) !== queue || !isUnused(queue, rules) || forgotten === undefined) return undefined;
      for (const other of forgotten) void this.#context.writer.write({ type: 'removed', groupId: other });
      return { type: 'expired', groupId, offset: queue.state.nextOffset, partitionCount: queue.state.partitionCount };
    });
    return (await this.existing(groupId)) === undefined;
  }

  /**
   * Reopens the queue of an expired group at its saved position. Does nothing if the group has not expired.
   * @throws NOT_LEADER_OR_FOLLOWER, GROUP_MAX_SIZE_REACHED.
   */
  async resume(groupId: string): Promise<void> {
    await this.#replace(groupId, async () => this.#resumed(groupId));
  }

  /**
   * Sends dead records back to the queue (`revived`), or forgets them (`discarded`). Resolves with the number of records that were
   * affected.
   */
  async clearDead(
    groupId: string,
    type: 'revived' | 'discarded',
    { only, diedUntilMs = Number.POSITIVE_INFINITY }: ChosenDead,
    signal: AbortSignal,
  ): Promise<number> {
    const queue = await this.existing(groupId);
    if (queue === undefined) return 0;
    const { state, uncommitted } = queue;
    const named = only === undefined ? Array.from(state.dead.rows(), ({ offset }) => offset) : [...new Set(only)].sort((a, b) => a - b);
    const offsets = named.filter((offset) => {
      const row = state.dead.get(offset);
      return row !== undefined && row.timeMs <= diedUntilMs && !uncommitted.has(offset);
    });
    // Only a job with an id can be looked up, so only a partition with ids remembers its discards.
    const isNoted = type === 'discarded' && this.#context.ids.state !== undefined && this.#context.notesDiscards();
    if (offsets.length > 0) uncommitted.countLosses();
    for (let at = 0; at < offsets.length; at += CHANGED_TOGETHER)
      uncommitted.write({ type: isNoted ? 'discardNoted' : type, groupId, offsets: offsets.slice(at, at + CHANGED_TOGETHER) });
    await queue.confirmed(offsets.length > 0, signal);
    return offsets.length;
  }

  /**
   * Answers the group's coordinator, which counts the group's locks to enforce its limits. The report is made after a majority has
   * confirmed this leader, and it voids the partition's unused permits to lock records. This broker must already have the request's
   * metadata version.
   * @throws NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS, ABORTED.
   */
  async countLocks({ groupId, metadataVersion, fences }: CountRequest, signal: AbortSignal): Promise<LockReport> {
    const { partition, writer, permitClients } = this.#context;
    const { queues } = partition.state;
    const fence = (queues?.groups.get(groupId) ?? queues)?.fence ?? 0;
    // The fence is the newest metadata version under which a coordinator has enforced the group's limits here. A coordinator with older
    // metadata is refused, because it may not know of a lower limit or of new partitions.
    if (fence > metadataVersion) throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', "The coordinator's metadata is behind.");
    if (fences && fence < metadataVersion) void writer.write({ type: 'fenced', groupId, metadataVersion });
    await Promise.all([writer.committed(), partition.replica.readIndex(signal)]);
    const queue = await this.existing(groupId);
    return queue?.gate.report(0) ?? permitClients.reportOf(partition, 0, 0);
  }

  /**
   * Updates the queues, and wakes workers that can now get records. Call it after each commit of the partition, and when settings change.
   */
  advanced(): void {
    if (this.#closed !== undefined) return;
    if (this.#context.ids.state !== undefined) this.#sweeper ??= new IdSweeper(this.#context);
    this.#trim();
    for (const queue of this.#queues.values()) queue.advanced();
  }

  close(error: FlotillaError): void {
    if (this.#closed !== undefined) return;
    this.#closed = error;
    this.#unsubscribe();
    this.#onClosed();
    this.#sweeper?.close();
    this.#context.writer.close(error);
    for (const queue of this.#queues.values()) queue.close(error);
    this.#queues.clear();
    this.#context.batches.clear();
  }

  #open(groupId: string): void {
    const state = this.#context.partition.state.queues?.groups.get(groupId);
    if (state !== undefined && this.#closed === undefined) this.#queues.set(groupId, new Queue(this.#context, groupId, state));
  }

  /** Commits the change that `decide` returns, and reopens the group's queue. Nothing changes if `decide` resolves with undefined. */
  async #replace(groupId: string, decide: () => Promise<Replacement | undefined>): Promise<void> {
    while (this.#changing.has(groupId)) await this.#changing.get(groupId);
    const { partition, writer } = this.#context;
    const done = Promise.withResolvers<void>();
    this.#changing.set(groupId, done.promise);
    try {
      const change = await decide();
      if (change === undefined) return;
      if (change.type === 'started' && !this.#queues.has(groupId) && this.#queues.size + this.#changing.size > MAX_GROUPS_PER_PARTITION) {
        const full = `${partition.topic}-${partition.partition} has ${MAX_GROUPS_PER_PARTITION} queues, which is the limit.`;
        throw new FlotillaError('GROUP_MAX_SIZE_REACHED', `${full} Delete those that are not used any more.`);
      }
      this.#queues.get(groupId)?.close(partition.state.notLeader(`the position of group ${groupId} was reset, deleted or has expired`));
      this.#queues.delete(groupId);
      await writer.write(change);
      this.#open(groupId);
      this.#trimmedTo = 0;
      this.#trim();
    } finally {
      this.#changing.delete(groupId);
      done.resolve();
    }
  }

  #started(groupId: string, offset: number): Extract<QueueChange, { readonly type: 'started' }> {
    const { partition, partitionCountOf } = this.#context;
    const partitionCount =
      (this.#queues.get(groupId)?.state ?? this.expiredPosition(groupId))?.partitionCount ?? partitionCountOf(partition.topic);
    return { type: 'started', groupId, offset, partitionCount };
  }

  /**
   * Returns the change that restarts an expired group at its saved position. If that is before the log's start, the queue counts the
   * records in between as lost, as if it had never expired.
   */
  #resumed(groupId: string): Replacement | undefined {
    const position = this.expiredPosition(groupId);
    if (position === undefined) return undefined;
    return { type: 'started', groupId, offset: position.offset, partitionCount: position.partitionCount };
  }

  #positionsToForget(rules: ExpiryRules): string[] | undefined {
    return positionsToForget(this.#context.partition, rules, (groupId) => this.#changing.has(groupId));
  }

  async #startOf(groupId: string, standard: DefaultStart): Promise<number> {
    const { partition, settingsOf, clock } = this.#context;
    const { start = standard, isolation } = settingsOf(groupId);
    const end = partition.readableTo(isolation);
    if (start === 'earliest') return partition.logStartOffset;
    return start === 'latest' ? end : ((await findRecordAtTime(partition, Math.max(0, clock.earliestMs() - start), end))?.offset ?? end);
  }

  /**
   * Removes records that retention has deleted from all groups' states. A locked record survives this, so the check repeats until its lock
   * ends.
   */
  #trim(): void {
    const { partition, writer, log, clock } = this.#context;
    const { logStartOffset: offset, topic } = partition;
    if (offset <= this.#trimmedTo) return;
    const states = Array.from(this.#queues.values(), ({ groupId, state }) => ({ groupId, state, lost: state.lost }));
    const hasWork = states.some(({ state }) => state.hasRecordsBelow(offset));
    if (hasWork || states.every(({ state }) => state.startOffset >= offset)) this.#trimmedTo = offset;
    if (!hasWork) return;
    const trimmed = () => {
      for (const { groupId, state, lost } of states)
        if (state.lost > lost)
          log.warn('queue.records-lost', { group: groupId, topic, partition: partition.partition, records: state.lost - lost });
      this.#trimmedTo = 0;
    };
    for (const { uncommitted } of this.#queues.values()) uncommitted.countLosses();
    const atMs = Math.max(0, clock.earliestMs());
    writer.write({ type: 'trimmedAt', offset, atMs }).then(trimmed, () => undefined);
  }
}
