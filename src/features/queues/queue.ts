/**
 * One group's queue on one partition, at that partition's leader. A record is handed out only after its lock has committed, and an
 * acknowledgement is answered only after it has committed (ADR 33).
 */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { backoffAfter, handlerBackoffAfter } from '../../broker/config/queue-settings.ts';
import { Cause } from '../../queue/changes.ts';
import type { QueueState } from '../../queue/queue-state.ts';
import type { QueueContext } from './context.ts';
import { DeadLetterCopier } from './dead-letter-copier.ts';
import { type ExpiredLock, ExpiredLocks } from './expired-locks.ts';
import { Gate } from './limits/gate.ts';
import { type HeldLock, Locks } from './locks.ts';
import { RemoteReads } from './remote-reads.ts';
import { type AcquireRequest, type Delivery, Selection } from './selection.ts';
import { freeLocks, isTaken, type PassedQueue, readsOn, SelectionPass } from './selection-pass.ts';
import { SUSPECT_CHECK_MS, Suspects } from './suspects.ts';
import { type Failure, Uncommitted } from './uncommitted.ts';
import { type Watcher, Watchers } from './watchers.ts';

/** A request stops reading batches after READ_MS if it has found records, and after SEARCH_MS if it has found none. */
const READ_MS = 20;
const SEARCH_MS = 1_000;
/** How long a worker's request that has found no records yet waits for a read from object storage. */
const REMOTE_MS = 500;

/** What a worker does with a record. `return` and `postpone` give it back without counting the delivery. */
export type Outcome =
  | { readonly type: 'accept' | 'renew' | 'return' | 'begin-solo' }
  /** The worker is gone, and one of its records may be the cause. It is treated like an expired lock. */
  | { readonly type: 'abandon'; readonly message: string }
  | { readonly type: 'postpone'; readonly delayMs: number }
  | FailedOutcome;

/** The outcome of a failed delivery: `release` asks for a retry, and `reject` marks the record as dead. */
interface FailedOutcome extends Failure {
  readonly type: 'release' | 'reject';
  /** For a release: the delay before the retry, instead of the group's backoff. */
  readonly delayMs?: number | undefined;
  /** For a release: a delivery limit to use instead of the group's. */
  readonly deliveryLimit?: number | undefined;
}

/**
 * Delivers one group's records, and applies its workers' outcomes. The leader's view has three layers: `state` is the committed state,
 * `uncommitted` has the decisions on their way to the log, and `locks` has the held locks with their deadlines. A record has at most one
 * lock. The queue closes for good when the leadership ends, or when the group's position is reset or removed.
 */
export class Queue implements PassedQueue {
  readonly context: QueueContext;
  readonly groupId: string;
  readonly state: QueueState;
  readonly locks: Locks;
  readonly expired = new ExpiredLocks();
  readonly uncommitted: Uncommitted;
  readonly copier: DeadLetterCopier;
  readonly remote: RemoteReads;
  readonly gate: Gate = new Gate(this);
  readonly suspects: Suspects = new Suspects(this);
  /** When a record was last handed out or unlocked, in monotonic milliseconds. It starts as the time when this leader opened the queue. */
  activeMs: number;
  /** When a worker last took or acknowledged a record of this queue, in monotonic milliseconds. */
  workedMs = Number.NEGATIVE_INFINITY;
  /** When a worker last sent a request here, even one that found no record. Monotonic milliseconds. */
  requestedMs = Number.NEGATIVE_INFINITY;
  /** The deliveries that have ended since this leader opened the queue. */
  readonly outcomes = { accepted: 0, failed: 0 };
  readonly #watchers: Watchers;
  #closed: FlotillaError | undefined;

  constructor(context: QueueContext, groupId: string, state: QueueState) {
    const { environment } = context;
    this.context = context;
    this.groupId = groupId;
    this.state = state;
    this.activeMs = environment.monotonicMs();
    this.uncommitted = new Uncommitted(context, groupId, state, () => this.advanced());
    this.copier = new DeadLetterCopier(context, groupId, state);
    this.remote = new RemoteReads(context.partition, environment, () => this.wakeWorkers());
    this.#watchers = new Watchers(environment, {
      available: (limit) => this.gate.offered(this.available(limit)),
      untilDueMs: () => this.#untilDueMs(),
    });
    this.locks = new Locks(environment, (expired) => this.#expire(expired));
    for (const [offset, { holder, lockMs }] of state.locks) {
      const { deliveries } = must(state.open.get(offset), 'a locked record is open', offset);
      this.locks.add({ offset, holder, lockMs, deliveries, deadlineMs: environment.monotonicMs() + lockMs, isInherited: true });
    }
    this.copier.check();
  }

  /**
   * Locks the records that are available now. Once the request holds locks, it does not wait for reads from object storage, because the
   * locks might expire meanwhile.
   * @throws NOT_LEADER_OR_FOLLOWER, and the errors of Partition.read.
   */
  async select(request: AcquireRequest, holdsLocks = false): Promise<Selection> {
    const { environment, settingsOf, writer, ids } = this.context;
    const settings = settingsOf(this.groupId);
    const selection = new Selection(request, settings, holdsLocks);
    this.suspects.requested(request);
    const sinceMs = environment.monotonicMs();
    const read = (offset: number, load: () => Promise<void>) =>
      this.remote.run(offset, holdsLocks || selection.count > 0 ? 0 : REMOTE_MS, load);
    try {
      // Checks new job ids for duplicates before locking anything. A record can be a duplicate because an earlier job with its id is still
      // waiting, and locking that job first would change the decision.
      if (ids.hasWork) await read(ids.position, () => ids.step());
      for (;;) {
        this.checkOpen();
        const stop = new SelectionPass(this, selection, settings).run();
        selection.isComplete = stop === 'done';
        if (stop === 'done' || environment.monotonicMs() - sinceMs > (selection.count > 0 ? READ_MS : SEARCH_MS)) break;
        if (stop === 'commit') await writer.committed();
        else if (this.remote.skips(stop === 'ids' ? ids.position : stop)) break;
        else if (stop === 'ids') await read(ids.position, () => ids.step());
        else await read(stop, () => this.#load(stop, stop < this.uncommitted.nextOffset ? 'read_uncommitted' : settings.isolation));
      }
      if (selection.count === 0) this.remote.report();
    } catch (error) {
      if (selection.count === 0) throw error;
    } finally {
      this.#watchers.served(request.maxRecords);
    }
    return selection;
  }

  /** Resolves with the selected records once their locks have committed. @throws NOT_LEADER_OR_FOLLOWER. */
  async deliver(selection: Selection): Promise<Delivery> {
    const { writer, crc32c, counts, environment } = this.context;
    await writer.committed();
    this.checkOpen();
    const delivery = selection.delivery((lock) => this.locks.has(lock), crc32c);
    counts.delivered += delivery.locks.length;
    if (delivery.locks.length > 0) {
      this.activeMs = environment.monotonicMs();
      this.workedMs = environment.monotonicMs();
    }
    return delivery;
  }

  /** Ends or renews those of the locks that are still held. Call {@link confirmed} before the worker is told. */
  settle(locks: readonly HeldLock[], outcome: Outcome): void {
    const held = locks.filter((lock) => this.locks.has(lock));
    const { environment, counts } = this.context;
    const { groupId, uncommitted } = this;
    if (outcome.type === 'renew') {
      for (const lock of held) lock.deadlineMs = environment.monotonicMs() + lock.lockMs;
      return;
    }
    if (outcome.type === 'begin-solo') {
      for (const lock of held) lock.solo = 'begun';
      return;
    }
    if (outcome.type === 'release' || outcome.type === 'postpone') this.suspects.clear(held);
    if (held.length > 0) this.workedMs = environment.monotonicMs();
    if (outcome.type === 'accept') this.outcomes.accepted += held.length;
    if (outcome.type === 'reject') this.outcomes.failed += held.length;
    this.#unlock(held);
    if (outcome.type === 'release') this.#release(held, outcome);
    else if (outcome.type === 'abandon') this.#abandon(held, outcome.message);
    else if (outcome.type === 'reject') uncommitted.bury(offsetsOf(held), Cause.rejected, outcome);
    else if (outcome.type === 'return') this.#requeue(held, 0, false);
    else if (outcome.type === 'postpone') this.#requeue(held, outcome.delayMs, false);
    else {
      counts.accepted += held.length;
      uncommitted.write({ type: 'finished', groupId, offsets: offsetsOf(held) });
    }
  }

  /**
   * Gives a late worker its expired locks back, if nothing else has happened to their records. Call it before {@link settle}.
   *
   * If the worker returns or postpones a record, the expired delivery is subtracted from the record's delivery count, even if another
   * worker has the record now.
   */
  reclaim(holder: string, offsets: readonly number[] | undefined, { type }: Outcome): void {
    const { environment, writer, settingsOf, partition } = this.context;
    const { groupId, uncommitted } = this;
    const isUncounted = type === 'return' || type === 'postpone';
    const late = this.expired.take(holder, offsets);
    if (type !== 'renew') this.suspects.clear(late.map(({ lock }) => lock));
    for (const { lock, dueMs } of late) {
      const { offset, deliveries, lockMs } = lock;
      const row = this.state.open.get(offset);
      if (row === undefined || uncommitted.has(offset) || this.context.ids.isReserved(offset) || offset < partition.logStartOffset)
        continue;
      const current = this.locks.get(offset);
      const refund = { type: 'refunded', groupId, offsets: [offset] } as const;
      const isUntouched = current === undefined && row.deliveries === deliveries && row.timeMs === dueMs;
      // To accept or reject the record, restoring the lock in memory is enough. Other outcomes need the lock in the log again, which is
      // possible only if the group's limits do not restrict the number of locks.
      if (isUntouched && (type === 'accept' || type === 'reject')) this.locks.add(lock);
      else if (isUntouched && !this.gate.countsLocks && (type !== 'renew' || freeLocks(this, settingsOf(groupId)) > 0)) {
        void writer.write(refund);
        void writer.write({ type: 'locked', groupId, offsets: [offset], holder, lockMs });
        this.locks.add({ ...lock, deadlineMs: environment.monotonicMs() + lockMs });
      } else if (isUncounted && current === undefined) uncommitted.write(refund);
      else if (isUncounted && current !== undefined) {
        current.deliveries = Math.max(1, current.deliveries - 1);
        void writer.write(refund);
      } else if (type === 'renew') {
        // Keeps remembering the lock although it cannot be renewed, because the worker may still finish the record.
        this.expired.add({ lock, dueMs });
      }
    }
  }

  /**
   * Resolves once all decisions so far are committed, and a majority has confirmed this leader since they were made. Pass `hasWritten` if
   * the caller has just ended a lock, because that commit is such a confirmation.
   * @throws NOT_LEADER_OR_FOLLOWER, ABORTED.
   */
  async confirmed(hasWritten: boolean, signal: AbortSignal): Promise<void> {
    const { writer, partition } = this.context;
    await (hasWritten ? writer.committed() : Promise.all([writer.committed(), partition.replica.readIndex(signal)]));
    if (!hasWritten) this.checkOpen();
  }

  /**
   * Returns true if, in the committed state, the record is finished and will never be delivered again. Returns false for a dead record,
   * which an operator can still retry.
   */
  isFinished(offset: number): boolean {
    const { nextOffset, open, dead } = this.state;
    return offset < nextOffset && open.get(offset) === undefined && dead.get(offset) === undefined;
  }

  /** Wakes the watcher once, when there may be records for it. Returns a function that removes it. */
  watch(watcher: Watcher): () => void {
    const remove = this.#watchers.add(watcher);
    if (this.#closed !== undefined) this.context.environment.soon(() => this.#watchers.close());
    return remove;
  }

  /** Checks again which waiting workers can get records, and wakes them. It does not assume that workers woken earlier will take any. */
  wakeWorkers(): void {
    this.#watchers.served(Number.POSITIVE_INFINITY);
  }

  /**
   * Reacts to a change: reports ended locks, wakes waiting workers and copies dead letters. Call it after each commit of the partition, and
   * when the settings have changed.
   */
  advanced(): void {
    if (this.#closed !== undefined) return;
    this.gate.advanced();
    this.#watchers.check();
    this.copier.check();
  }

  /** @throws the reason why it was closed. */
  checkOpen(): void {
    if (this.#closed !== undefined) throw this.#closed;
  }

  close(error: FlotillaError): void {
    this.#closed = error;
    this.locks.close();
    this.gate.close();
    this.copier.close();
    this.remote.close();
    this.#watchers.close();
  }

  async #load(offset: number, isolation: 'read_committed' | 'read_uncommitted'): Promise<void> {
    try {
      await this.context.batches.load(offset, isolation);
    } catch (error) {
      // Ignores the error if retention has deleted the record in the meantime. The next pass skips it.
      if (!(error instanceof FlotillaError) || offset >= this.context.partition.logStartOffset) throw error;
    }
  }

  #expire(expired: readonly HeldLock[]): void {
    this.context.counts.timed_out += expired.length;
    this.#unlock(expired);
    const { dead, retried } = this.#fail(expired, (lock) => this.suspects.isFatal(lock, expired.length));
    this.#buryExpired(dead);
    for (const expiredLock of this.#retryLost(retried)) if (expiredLock.lock.runsHandler) this.expired.add(expiredLock);
  }

  #abandon(held: readonly HeldLock[], message: string): void {
    const { dead, retried } = this.#fail(held, (lock) => this.suspects.isFatal(lock, held.length));
    this.uncommitted.bury(offsetsOf(dead), Cause.exhausted, { message });
    this.#retryLost(retried);
    this.uncommitted.explain(offsetsOf(retried), { message });
  }

  /**
   * Requeues records whose worker may have crashed. Returns the locks of those deliveries that count towards the delivery limit, each with
   * its record's new due time.
   */
  #retryLost(lost: readonly HeldLock[]): ExpiredLock[] {
    const { counted = [], uncounted = [] } = Object.groupBy(lost, (lock) => (this.suspects.isCounted(lock) ? 'counted' : 'uncounted'));
    const requeued: ExpiredLock[] = [];
    this.suspects.add(lost);
    this.#requeue(uncounted, 0, false);
    for (const [waitMs, locks] of Map.groupBy(counted, (lock) => this.#backoffOf(lock))) {
      const dueMs = this.#requeue(locks, waitMs, true);
      for (const lock of locks) requeued.push({ lock, dueMs });
    }
    return requeued;
  }

  #unlock(held: readonly HeldLock[]): void {
    if (held.length > 0) this.activeMs = this.context.environment.monotonicMs();
    for (const { offset } of held) this.locks.delete(offset);
    this.#watchers.check();
  }

  #release(held: readonly HeldLock[], outcome: FailedOutcome): void {
    const { delayMs, deliveryLimit = this.context.settingsOf(this.groupId).deliveryLimit } = outcome;
    const { dead, retried } = this.#fail(held, ({ deliveries }) => deliveries >= deliveryLimit);
    this.uncommitted.bury(offsetsOf(dead), Cause.exhausted, outcome);
    for (const [waitMs, locks] of Map.groupBy(retried, (lock) => delayMs ?? this.#backoffOf(lock))) this.#requeue(locks, waitMs, true);
    this.uncommitted.explain(offsetsOf(retried), outcome);
  }

  /**
   * Counts the deliveries as failed, and splits them in two: `dead` if it was the record's last allowed delivery, and otherwise `retried`.
   */
  #fail(held: readonly HeldLock[], isLast: (lock: HeldLock) => boolean): { dead: HeldLock[]; retried: HeldLock[] } {
    const { dead = [], retried = [] } = Object.groupBy(held, (lock) => (isLast(lock) ? 'dead' : 'retried'));
    this.outcomes.failed += held.length;
    this.context.counts.released += retried.length;
    return { dead, retried };
  }

  /** Marks records as dead whose last allowed lock has expired. Each keeps its earlier error and stack trace. */
  #buryExpired(dead: readonly HeldLock[]): void {
    const { openReasons, openStacks } = this.state;
    for (const [earlier, sameReason] of Map.groupBy(dead, ({ offset }) => openReasons.get(offset))) {
      const message = earlier === undefined ? 'The lock expired.' : `The lock expired. An earlier error: ${earlier}`;
      for (const [stack, locks] of Map.groupBy(sameReason, ({ offset }) => openStacks.get(offset)))
        this.uncommitted.bury(offsetsOf(locks), Cause.exhausted, { message, stack });
    }
  }

  #backoffOf({ deliveries, runsHandler }: HeldLock): number {
    const settings = this.context.settingsOf(this.groupId);
    return runsHandler ? handlerBackoffAfter(settings, deliveries, this.context.environment) : backoffAfter(settings, deliveries);
  }

  /** Releases the records for another delivery after `waitMs`. Returns their due time, where 0 means at once. */
  #requeue(held: readonly HeldLock[], waitMs: number, isCounted: boolean): number {
    const dueMs = waitMs > 0 ? Math.max(0, this.context.clock.believedMs()) + waitMs : 0;
    this.uncommitted.write({ type: 'released', groupId: this.groupId, offsets: offsetsOf(held), dueMs, isCounted });
    return dueMs;
  }

  /**
   * Returns the milliseconds until the next record is due.
   *
   * If a record is already due and the queue has suspects (records that may have crashed a worker), it returns a short polling interval
   * instead. A suspect may be withheld although it is due. No commit signals when it may be delivered, and its past due time hides the due
   * times of other records.
   */
  #untilDueMs(): number {
    const dueMs = this.state.open.earliestMs - this.context.clock.earliestMs();
    return dueMs <= 0 && this.state.suspects.size > 0 ? SUSPECT_CHECK_MS : dueMs;
  }

  /** About how many records could be taken now, if the group had no limits. It need not count beyond `limit`. */
  available(limit: number): number {
    const { partition, clock, settingsOf, ids } = this.context;
    const { nextOffset } = this.uncommitted;
    const settings = settingsOf(this.groupId);
    const due = this.state.open.due(clock.earliestMs(), limit, (offset) => isTaken(this, offset) || this.suspects.withholds(offset)).length;
    const end = Math.min(partition.readableTo(settings.isolation), ids.reachableTo(nextOffset));
    const awaitsBucket = this.remote.skips(nextOffset) || (ids.hasWork && this.remote.skips(ids.position));
    const unread = readsOn(this, settings) && !awaitsBucket ? end - nextOffset : 0;
    return Math.min(due + Math.max(0, unread), freeLocks(this, settings));
  }
}

function offsetsOf(held: readonly HeldLock[]): number[] {
  return held.map(({ offset }) => offset).sort((a, b) => a - b);
}
