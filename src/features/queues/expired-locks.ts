/**
 * Remembers recently expired locks, so that a worker whose event loop was blocked can still acknowledge or renew them late. Only the leader
 * remembers them, so after a failover such a worker is refused.
 */
import type { HeldLock } from './locks.ts';

/** Beyond this number of locks, all locks of the oldest holder are forgotten. */
const MAX_REMEMBERED = 4_000;

/** A worker's lock on a record that expired before the worker acknowledged the record. */
export interface ExpiredLock {
  readonly lock: HeldLock;
  /** The due time that the record was given when the lock expired. */
  readonly dueMs: number;
}

export class ExpiredLocks {
  /** The expired locks, by holder and then by offset. */
  readonly #locks = new Map<string, Map<number, ExpiredLock>>();
  #size = 0;

  has(holder: string): boolean {
    return this.#locks.has(holder);
  }

  add(expired: ExpiredLock): void {
    const { holder, offset } = expired.lock;
    const own = this.#locks.get(holder) ?? new Map<number, ExpiredLock>();
    if (!own.has(offset)) this.#size++;
    this.#locks.set(holder, own.set(offset, expired));
    if (this.#size > MAX_REMEMBERED) this.take(this.#locks.keys().next().value as string, undefined);
  }

  /**
   * Removes the holder's expired locks at these offsets, and returns them. If `offsets` is undefined, it removes all of the holder's locks.
   */
  take(holder: string, offsets: readonly number[] | undefined): ExpiredLock[] {
    const own = this.#locks.get(holder);
    if (own === undefined) return [];
    const taken = [...new Set(offsets ?? own.keys())].flatMap((offset) => own.get(offset) ?? []);
    for (const { lock } of taken) own.delete(lock.offset);
    if (own.size === 0) this.#locks.delete(holder);
    this.#size -= taken.length;
    return taken;
  }
}
