/**
 * Finds the records that crash their workers (ADR 33).
 *
 * A worker that crashes loses all its locks, and nothing shows which record was the cause. So each of its records becomes a suspect. A
 * suspect that keeps losing its lock gets solo deliveries, during which the worker has no other record. Only a lock that is lost during a
 * solo delivery is blamed on the record.
 */
import { MAX_SUSPECTS, type QueueState } from '../../queue/queue-state.ts';
import type { QueueContext } from './context.ts';
import type { HeldLock, Locks } from './locks.ts';
import type { AcquireRequest } from './selection.ts';

/**
 * A record is delivered alone, as a possible cause of crashes, after its lock was lost this many times in a row. Most crashes are not
 * caused by a record, so one loss is not enough.
 */
const SOLO_AFTER_LOST_LOCKS = 2;
/**
 * The length of the time slots in which brokers take turns to deliver a suspect (a record that may crash workers) alone. The slots apply to
 * workers that do not report when they start on such a record, and that could otherwise get one from each broker at once. They follow the
 * wall clock. A broker uses only the first USED_TURN_MS of its slot, which allows for clock skew.
 */
const TURN_MS = 1_000;
const USED_TURN_MS = 400;
/**
 * How often a queue checks whether to wake its waiting workers, while it may be withholding a record that is suspected of crashing them.
 */
export const SUSPECT_CHECK_MS = 100;

/** The parts of a queue that {@link Suspects} needs to track the records that may crash workers. */
interface SuspectedQueue {
  readonly context: QueueContext;
  readonly groupId: string;
  readonly state: QueueState;
  readonly locks: Locks;
}

/**
 * Handles one queue's suspects: records whose lock was lost, and which may therefore have crashed a worker. It decides when a suspect is
 * delivered alone (solo) or withheld, and when a lost lock makes a record dead. The list of suspects is replicated. The solo delivery in
 * progress is known only to this leader.
 */
export class Suspects {
  readonly #queue: SuspectedQueue;
  /**
   * The lock of the suspect that was most recently delivered alone, and the monotonic time until which it blocks the next such delivery.
   */
  #current: { readonly lock: HeldLock; readonly untilMs: number } | undefined;
  /**
   * True if the most recent worker reports when it starts on a record that is delivered alone. Waiting workers are assumed to do the same.
   */
  #workersConfirm = false;

  constructor(queue: SuspectedQueue) {
    this.#queue = queue;
  }

  /**
   * Notes whether the requesting worker reports when it starts on a record that is delivered alone. Call it for each request for records.
   */
  requested({ confirmsSolo = false }: AcquireRequest): void {
    this.#workersConfirm = confirmsSolo;
  }

  /**
   * Returns true if the record must be delivered alone next time, because it may crash workers. That is so once it has lost enough locks in
   * a row. It is also so for the last allowed delivery of the queue's only suspect, because isolating one record costs little.
   */
  needsSolo(offset: number): boolean {
    const { suspects } = this.#queue.state;
    const lostLocks = suspects.get(offset);
    if (lostLocks === undefined) return false;
    return lostLocks >= SOLO_AFTER_LOST_LOCKS || (suspects.size === 1 && this.#isNextLast(offset));
  }

  /**
   * Returns true if a due record must not be delivered now, because it is suspected of crashing workers and cannot be delivered alone at
   * the moment. `hasOthers` is true if the request has already taken other records.
   */
  withholds(offset: number, hasOthers = false, confirmsSolo = this.#workersConfirm): boolean {
    if (!this.#queue.state.suspects.has(offset)) return false;
    const needsSolo = this.needsSolo(offset);
    if (needsSolo && (hasOthers || this.#isSoloRunning())) return true;
    return !confirmsSolo && (needsSolo || this.#isNextLast(offset)) && !this.#hasTurn();
  }

  /**
   * Marks the lock's record as being delivered alone. Other suspects that must be delivered alone wait until this lock ends or reaches its
   * first deadline.
   */
  deliverSolo(lock: HeldLock, { confirmsSolo }: AcquireRequest): void {
    lock.solo = confirmsSolo ? 'offered' : 'begun';
    this.#current = { lock, untilMs: lock.deadlineMs };
  }

  /**
   * Returns true if the loss of this lock makes its record dead. `lostTogether` is the number of locks that were lost at the same time.
   * Call it after they have all been removed from the queue's locks.
   */
  isFatal(lock: HeldLock, lostTogether: number): boolean {
    const { context, groupId, state } = this.#queue;
    const { deliveryLimit } = context.settingsOf(groupId);
    if (lock.deliveries < deliveryLimit) return false;
    if (lock.solo === 'begun') return true;
    if (state.suspects.has(lock.offset)) return false;
    if (state.suspects.size >= MAX_SUSPECTS) return true;
    return lock.deliveries === deliveryLimit && lostTogether === 1 && this.#wasOnlyLock(lock);
  }

  /**
   * Returns true if a lost lock that did not make its record dead adds to the record's delivery count. The last allowed delivery does not,
   * so that the count stays within the limit. Nor does a solo delivery that the worker never started on.
   */
  isCounted({ deliveries, solo }: HeldLock): boolean {
    const { context, groupId } = this.#queue;
    return solo !== 'offered' && deliveries !== context.settingsOf(groupId).deliveryLimit;
  }

  /** Makes the records suspects, because their locks were lost. Call it in the same turn of the event loop that releases the records. */
  add(lost: readonly HeldLock[]): void {
    const { state } = this.#queue;
    const lostLocksOf = ({ offset }: HeldLock) => Math.min((state.suspects.get(offset) ?? 0) + 1, SOLO_AFTER_LOST_LOCKS);
    for (const [lostLocks, locks] of Map.groupBy(lost, lostLocksOf)) this.#write(locks, lostLocks);
  }

  /** Removes records from the suspects, because their worker has answered and so has not crashed on them. */
  clear(locks: readonly HeldLock[]): void {
    const { suspects } = this.#queue.state;
    const cleared = locks.filter(({ offset }) => suspects.has(offset));
    if (cleared.length > 0) this.#write(cleared, 0);
  }

  #write(locks: readonly HeldLock[], lostLocks: number): void {
    const { context, groupId } = this.#queue;
    const offsets = locks.map(({ offset }) => offset).sort((a, b) => a - b);
    void context.writer.write({ type: 'suspected', groupId, offsets, lostLocks });
  }

  #isNextLast(offset: number): boolean {
    const { context, groupId, state } = this.#queue;
    return (state.open.get(offset)?.deliveries ?? 0) + 1 >= context.settingsOf(groupId).deliveryLimit;
  }

  /**
   * Returns true while a suspect is being delivered alone. A partition runs one such delivery at a time, but a long job delays the next one
   * for at most one lock duration.
   */
  #isSoloRunning(): boolean {
    if (this.#current === undefined) return false;
    const { locks, context } = this.#queue;
    return locks.has(this.#current.lock) && context.environment.monotonicMs() < this.#current.untilMs;
  }

  #hasTurn(): boolean {
    const { clock, rankAmongBrokers } = this.#queue.context;
    const { rank, brokers } = rankAmongBrokers();
    const nowMs = Math.max(0, clock.believedMs());
    return brokers === 1 || (Math.floor(nowMs / TURN_MS) % brokers === rank && nowMs % TURN_MS < USED_TURN_MS);
  }

  /**
   * Returns true if this record is certain to have been the only one that its worker had, so that it can be blamed for the lost lock.
   * Always false for a worker that uses the SDK's `run`, because such a worker often reads other topics too.
   */
  #wasOnlyLock({ runsHandler, isInherited }: HeldLock): boolean {
    const { context, state, locks } = this.#queue;
    const seesWholeTopic = !isInherited && context.partitionCountOf(context.partition.topic) === 1;
    return seesWholeTopic && !runsHandler && locks.size === 0 && state.suspects.size === 0;
  }
}
