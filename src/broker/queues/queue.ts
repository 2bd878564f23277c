/**
 * One group's queue on one partition, at that partition's leader. A record is handed out only after its lock has committed, and an
 * acknowledgement is answered only after it has committed (docs/adr/0033).
 */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { Cause } from '../../queue/changes.ts';
import type { QueueState } from '../../queue/queue-state.ts';
import { backoffAfter } from '../config/queue-settings.ts';
import type { QueueContext } from './context.ts';
import { DeadLetterCopier } from './dead-letter-copier.ts';
import { type HeldLock, Locks } from './locks.ts';
import { type AcquireRequest, type Delivery, Selection } from './selection.ts';
import { freeLocks, isTaken, type PassedQueue, readsOn, SelectionPass } from './selection-pass.ts';
import { Uncommitted } from './uncommitted.ts';
import { type Watcher, Watchers } from './watchers.ts';

/** A request that has records reads no more batches after this time. One that has none gives up after the longer time. */
const READ_MS = 20;
const SEARCH_MS = 1_000;
/** Records whose locks expire together for a second time come back at up to this many different times. */
const SPREAD_STEPS = 64;

/** What a worker does with a record. `return` gives it back without counting the delivery. */
export type Outcome =
  | { readonly type: 'accept' | 'renew' | 'return' }
  /** `delayMs` replaces the group's back-off. `message` says what failed, for the dead letter topic. */
  | { readonly type: 'release' | 'reject'; readonly delayMs?: number | undefined; readonly message?: string | undefined };

export class Queue implements PassedQueue {
  readonly context: QueueContext;
  readonly groupId: string;
  readonly state: QueueState;
  readonly locks: Locks;
  readonly uncommitted: Uncommitted;
  readonly copier: DeadLetterCopier;
  /** When a record was last handed out or ended, or else when this leader opened the queue. Monotonic milliseconds. */
  activeMs: number;
  /** The deliveries that have ended since this leader opened the queue. */
  readonly outcomes = { accepted: 0, failed: 0 };
  readonly #watchers: Watchers;
  #closed: FlotillaError | undefined;

  constructor(context: QueueContext, groupId: string, state: QueueState) {
    const { environment, clock } = context;
    this.context = context;
    this.groupId = groupId;
    this.state = state;
    this.activeMs = environment.monotonicMs();
    this.uncommitted = new Uncommitted(context, groupId, state, () => this.advanced());
    this.copier = new DeadLetterCopier(context, groupId, state);
    this.#watchers = new Watchers(environment, {
      available: (limit) => this.#available(limit),
      untilDueMs: () => state.open.earliestMs - clock.earliestMs(),
    });
    this.locks = new Locks(environment, (expired) => this.#expire(expired));
    for (const [offset, { holder, lockMs }] of state.locks) {
      const { deliveries } = must(state.open.get(offset), 'a locked record is open', offset);
      this.locks.add({ offset, holder, lockMs, deliveries, deadlineMs: environment.monotonicMs() + lockMs, isInherited: true });
    }
    this.copier.check();
  }

  /** Locks the records that are available now. Errors: NOT_LEADER_OR_FOLLOWER, those of Partition.read. */
  async select(request: AcquireRequest): Promise<Selection> {
    const { environment, settingsOf, writer } = this.context;
    const settings = settingsOf(this.groupId);
    const selection = new Selection(request, settings);
    const sinceMs = environment.monotonicMs();
    try {
      for (;;) {
        this.checkOpen();
        const stop = new SelectionPass(this, selection, settings).run();
        if (stop === 'done' || environment.monotonicMs() - sinceMs > (selection.count > 0 ? READ_MS : SEARCH_MS)) break;
        if (stop === 'commit') await writer.committed();
        else await this.#load(stop, stop < this.uncommitted.nextOffset ? 'read_uncommitted' : settings.isolation);
      }
    } catch (error) {
      if (selection.count === 0) throw error;
    } finally {
      this.#watchers.served(request.maxRecords);
    }
    return selection;
  }

  /** Resolves with the selected records once their locks have committed. Errors: NOT_LEADER_OR_FOLLOWER. */
  async deliver(selection: Selection): Promise<Delivery> {
    const { writer, crc32c, counts, environment } = this.context;
    await writer.committed();
    this.checkOpen();
    const delivery = selection.delivery((lock) => this.locks.has(lock), crc32c);
    counts.delivered += delivery.locks.length;
    if (delivery.locks.length > 0) this.activeMs = environment.monotonicMs();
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
    if (outcome.type === 'accept') this.outcomes.accepted += held.length;
    if (outcome.type === 'release' || outcome.type === 'reject') this.outcomes.failed += held.length;
    if (held.length > 0) this.activeMs = environment.monotonicMs();
    for (const { offset } of held) this.locks.delete(offset);
    if (outcome.type === 'release') this.#release(held, outcome);
    else if (outcome.type === 'reject') uncommitted.bury(offsetsOf(held), Cause.rejected, outcome.message);
    else if (outcome.type === 'return')
      uncommitted.write({ type: 'released', groupId, offsets: offsetsOf(held), dueMs: 0, isCounted: false });
    else {
      counts.accepted += held.length;
      uncommitted.write({ type: 'finished', groupId, offsets: offsetsOf(held) });
    }
    this.#watchers.check();
  }

  /**
   * Resolves once all decisions so far are committed, and a majority has confirmed this leader since they were made. Pass `hasWritten` if
   * the caller has just ended a lock, because that commit is such a confirmation. Errors: NOT_LEADER_OR_FOLLOWER, ABORTED.
   */
  async confirmed(hasWritten: boolean, signal: AbortSignal): Promise<void> {
    const { writer, partition } = this.context;
    await (hasWritten ? writer.committed() : Promise.all([writer.committed(), partition.replica.readIndex(signal)]));
    if (!hasWritten) this.checkOpen();
  }

  /** Whether the record will never be delivered again, by the committed state. A dead one does not count. */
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

  /** Call it after each commit of the partition, and when the settings have changed. */
  advanced(): void {
    if (this.#closed !== undefined) return;
    this.#watchers.check();
    this.copier.check();
  }

  /** Errors: the reason why it was closed. */
  checkOpen(): void {
    if (this.#closed !== undefined) throw this.#closed;
  }

  close(error: FlotillaError): void {
    this.#closed = error;
    this.locks.close();
    this.copier.close();
    this.#watchers.close();
  }

  async #load(offset: number, isolation: 'read_committed' | 'read_uncommitted'): Promise<void> {
    try {
      await this.context.batches.load(offset, isolation);
    } catch (error) {
      // Retention has removed the record meanwhile, and the next pass skips it.
      if (!(error instanceof FlotillaError) || offset >= this.context.partition.logStartOffset) throw error;
    }
  }

  /**
   * A record that crashes its worker takes the worker's other locks with it. If they all came back together, they would all reach the
   * delivery limit. So retries are spread over the time of one lock.
   */
  #expire(expired: readonly HeldLock[]): void {
    const { counts, settingsOf } = this.context;
    counts.timed_out += expired.length;
    const settings = settingsOf(this.groupId);
    const retried = expired.filter(({ deliveries }) => deliveries > 1);
    const steps = Math.min(retried.length, SPREAD_STEPS);
    const delayOf = ({ deliveries, lockMs }: HeldLock, at: number) =>
      backoffAfter(settings, deliveries) + Math.floor((lockMs * (at % steps)) / steps);
    const outcome = { type: 'release', message: 'The lock expired.' } as const;
    for (const [delayMs, locks] of Map.groupBy(retried, delayOf)) this.settle(locks, { ...outcome, delayMs });
    this.settle(expired, outcome);
  }

  #release(held: readonly HeldLock[], { delayMs, message }: Extract<Outcome, { readonly type: 'release' | 'reject' }>): void {
    const { settingsOf, clock, counts } = this.context;
    const { groupId, uncommitted } = this;
    const settings = settingsOf(groupId);
    for (const [deliveries, locks] of Map.groupBy(held, (lock) => lock.deliveries)) {
      if (deliveries >= settings.deliveryLimit) {
        uncommitted.bury(offsetsOf(locks), Cause.exhausted, message);
        continue;
      }
      const waitMs = delayMs ?? backoffAfter(settings, deliveries);
      const dueMs = waitMs > 0 ? Math.max(0, clock.believedMs()) + waitMs : 0;
      counts.released += locks.length;
      uncommitted.write({ type: 'released', groupId, offsets: offsetsOf(locks), dueMs, isCounted: true });
    }
  }

  #available(limit: number): number {
    const { partition, clock, settingsOf } = this.context;
    const settings = settingsOf(this.groupId);
    const due = this.state.open.due(clock.earliestMs(), limit, (offset) => isTaken(this, offset)).length;
    const unread = readsOn(this, settings) ? partition.readableTo(settings.isolation) - this.uncommitted.nextOffset : 0;
    return Math.min(due + Math.max(0, unread), freeLocks(this, settings));
  }
}

function offsetsOf(held: readonly HeldLock[]): number[] {
  return held.map(({ offset }) => offset).sort((a, b) => a - b);
}
