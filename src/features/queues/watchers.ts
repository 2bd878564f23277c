/** The workers that wait for a queue's records. It wakes only as many as there are records for, the longest waiting first. */
import type { Scheduler, Timer } from '../../base/environment.ts';

/** If the woken workers have not taken the records after this time, more are woken. They may have died, or found work elsewhere. */
const REWAKE_MS = 20;
/**
 * The longest sleep while waiting for a record's due time. The time is then checked again, because the wall clock may have been changed.
 */
const MAX_SLEEP_MS = 5_000;

/** A worker that waits for records. */
export interface Watcher {
  /** The number of records that the worker would take. */
  readonly wants: number;
  /** Called once, when there may be records, or when the queue has closed on this broker. */
  wake(): void;
}

/** Tells {@link Watchers} how many records a queue has available, and when the next becomes due. */
export interface RecordSupply {
  /** About how many records could be taken now. It need not count beyond `limit`. */
  available(limit: number): number;
  /** The time until the next record is due, or Infinity. */
  untilDueMs(): number;
}

/** The waiting workers of one queue, in arrival order. Each is woken at most once, and is then removed. */
export class Watchers {
  readonly #scheduler: Scheduler;
  readonly #supply: RecordSupply;
  readonly #waiting = new Set<Watcher>();
  /** The number of records that woken workers are expected to take. No further worker is woken for those. */
  #promised = 0;
  #rewake: Timer | undefined;
  #due: Timer | undefined;
  #isScheduled = false;

  constructor(scheduler: Scheduler, supply: RecordSupply) {
    this.#scheduler = scheduler;
    this.#supply = supply;
  }

  /** Adds a waiting worker, and returns a function that removes it. */
  add(watcher: Watcher): () => void {
    this.#waiting.add(watcher);
    this.check();
    return () => void this.#waiting.delete(watcher);
  }

  /** Records that a worker has asked for `wanted` records, which are then no longer set aside for woken workers. */
  served(wanted: number): void {
    this.#promised = Math.max(0, this.#promised - wanted);
    this.check();
  }

  /** Schedules a check for workers to wake. Call it when more records may have become available. */
  check(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#scheduler.soon(() => this.#wakeSome());
  }

  close(): void {
    this.#rewake?.cancel();
    this.#due?.cancel();
    for (const watcher of this.#waiting) this.#wake(watcher);
  }

  #wakeSome(): void {
    this.#isScheduled = false;
    this.#due?.cancel();
    if (this.#waiting.size === 0) return;
    // Reads the due time before the count. In the other order, a record could become due between the two calls, and both would miss it.
    const dueMs = this.#supply.untilDueMs();
    const available = this.#supply.available(this.#promised + this.#waiting.size);
    for (const watcher of this.#waiting) {
      if (this.#promised >= available) break;
      this.#promised += watcher.wants;
      this.#wake(watcher);
    }
    if (this.#promised > 0) {
      this.#rewake ??= this.#scheduler.after(REWAKE_MS, () => {
        this.#rewake = undefined;
        this.#promised = 0;
        this.check();
      });
    }
    // Sets no timer for a record that is due but unavailable. Such a record has an uncommitted change, whose commit causes another check.
    if (dueMs > 0 && dueMs < Number.POSITIVE_INFINITY) this.#due = this.#scheduler.after(Math.min(dueMs, MAX_SLEEP_MS), () => this.check());
  }

  #wake(watcher: Watcher): void {
    this.#waiting.delete(watcher);
    watcher.wake();
  }
}
