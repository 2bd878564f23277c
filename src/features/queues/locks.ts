/**
 * The locks of a queue in its leader's memory. This view is ahead of the log: a lock is added before it commits, and is removed before its
 * release commits. It also has the locks' deadlines. The log does not store deadlines, so a new leader gives each lock its full duration
 * again.
 */
import type { Clock, Scheduler, Timer } from '../../base/environment.ts';

/** A worker's lock on one record, as the leader tracks it in memory. */
export interface HeldLock {
  readonly offset: number;
  readonly holder: string;
  readonly lockMs: number;
  /** The record's delivery count, including this delivery. */
  deliveries: number;
  /** When the lock expires, in monotonic milliseconds. */
  deadlineMs: number;
  /** True if an earlier leader of the partition granted the lock. */
  readonly isInherited: boolean;
  /**
   * The `runsHandler` flag of the holder's request (see AcquireRequest.runsHandler). For a lock that an earlier leader granted, it is
   * undefined until the holder's next request.
   */
  runsHandler?: boolean | undefined;
  /**
   * Set if the record is suspected of crashing workers, and is therefore delivered alone (suspects.ts). It is `offered` at first, and
   * `begun` once the worker reports that it starts on the record. It is not in the log, so a new leader does not know it.
   */
  solo?: 'offered' | 'begun' | undefined;
}

/** The held locks of one queue, by offset. A single timer fires at the earliest deadline, and passes the expired locks to the queue. */
export class Locks {
  readonly #environment: Clock & Scheduler;
  readonly #expired: (locks: HeldLock[]) => void;
  readonly #locks = new Map<number, HeldLock>();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  /** `expired` is called with the locks whose deadline has passed. The callback must delete them from this collection. */
  constructor(environment: Clock & Scheduler, expired: (locks: HeldLock[]) => void) {
    this.#environment = environment;
    this.#expired = expired;
  }

  get size(): number {
    return this.#locks.size;
  }

  get(offset: number): HeldLock | undefined {
    return this.#locks.get(offset);
  }

  has(lock: HeldLock): boolean {
    return this.#locks.get(lock.offset) === lock;
  }

  of(holder: string): HeldLock[] {
    return [...this.#locks.values()].filter((lock) => lock.holder === holder);
  }

  add(lock: HeldLock): void {
    this.#locks.set(lock.offset, lock);
    this.#checkAt(lock.deadlineMs);
  }

  delete(offset: number): void {
    this.#locks.delete(offset);
  }

  close(): void {
    this.#timer?.cancel();
    this.#locks.clear();
  }

  #checkAt(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    this.#timer = this.#environment.after(Math.max(0, atMs - this.#environment.monotonicMs()), () => this.#check());
  }

  #check(): void {
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#environment.monotonicMs();
    const expired: HeldLock[] = [];
    let nextMs = Number.POSITIVE_INFINITY;
    for (const lock of this.#locks.values()) {
      if (lock.deadlineMs <= nowMs) expired.push(lock);
      else nextMs = Math.min(nextMs, lock.deadlineMs);
    }
    this.#checkAt(nextMs);
    if (expired.length > 0) this.#expired(expired);
  }
}
