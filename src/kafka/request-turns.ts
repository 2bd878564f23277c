/**
 * Limits the time that Kafka requests take in one turn of the event loop, for all connections of a broker. A request about thousands of
 * partitions takes many milliseconds, and a thousand clients may send one at the same moment.
 */
import type { Scheduler } from '../base/environment.ts';

/** No request starts once those of this turn have taken this long. */
export const TURN_MS = 20;
/** A connection whose last request took longer than this waits behind the others. */
export const CHEAP_MS = 1;
/** Each gets a task of its own, because a request does much of its work in promise callbacks, after its start has returned. */
const STARTS_PER_TURN = 64;

/** Produce has the broker's admission. The others keep logins, groups and transactions alive, and cost little. */
const WITHOUT_TURNS: ReadonlySet<string> = new Set([
  ...['Produce', 'ApiVersions', 'SaslHandshake', 'SaslAuthenticate'],
  ...['Heartbeat', 'ConsumerGroupHeartbeat', 'EndTxn', 'WriteTxnMarkers'],
]);

export function takesTurns({ name }: { readonly name: string }): boolean {
  return !WITHOUT_TURNS.has(name);
}

export class RequestTurns {
  readonly #scheduler: Pick<Scheduler, 'nextTurn'>;
  /** A connection has at most one request waiting. */
  readonly #cheap = new Set<() => void>();
  readonly #costly = new Set<() => void>();
  #spentMs = 0;
  #isScheduled = false;
  #turns = 0;

  constructor(scheduler: Pick<Scheduler, 'nextTurn'>) {
    this.#scheduler = scheduler;
  }

  /**
   * Returns true if a request may start now. Otherwise `granted` is called when it may. `lastMs` is the cost of the connection's last
   * request, and undefined for its first.
   */
  enter(granted: () => void, lastMs: number | undefined): boolean {
    const isCheap = lastMs !== undefined && lastMs <= CHEAP_MS;
    const isNext = this.#cheap.size === 0 && (isCheap || this.#costly.size === 0);
    if (isNext && this.#spentMs < TURN_MS) return true;
    (isCheap || lastMs === undefined ? this.#cheap : this.#costly).add(granted);
    this.#schedule();
    return false;
  }

  leave(granted: () => void): void {
    this.#cheap.delete(granted);
    this.#costly.delete(granted);
  }

  spend(ms: number): void {
    this.#spentMs += ms;
    // The time is not reset in every turn, so that a lone request schedules nothing.
    if (2 * this.#spentMs >= TURN_MS) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.nextTurn(() => {
      this.#isScheduled = false;
      this.#spentMs = 0;
      const waiting = this.#cheap.size + this.#costly.size;
      if (waiting === 0) return;
      // Costly requests go first in every other turn, so that no number of cheap ones can starve them.
      const first = ++this.#turns % 2 === 0 ? this.#costly : this.#cheap;
      this.#scheduler.nextTurn(() => this.#startOne(first));
      for (let task = 1; task < Math.min(waiting, STARTS_PER_TURN); task++)
        this.#scheduler.nextTurn(() => this.#spentMs < TURN_MS && this.#startOne(this.#cheap));
      this.#schedule();
    });
  }

  #startOne(preferred: Set<() => void>): void {
    const [granted] = [preferred, this.#cheap, this.#costly].find(({ size }) => size > 0) ?? [];
    if (granted === undefined) return;
    this.leave(granted);
    granted();
  }
}
