/**
 * A periodic task. Rounds never overlap, and each starts one interval after the previous one ends. With an interval of 0, rounds run only
 * on request.
 */
import type { RuntimeSignal } from './abort.ts';
import type { Clock, Scheduler, Timer } from './environment.ts';

declare const AbortController: new () => { readonly signal: RuntimeSignal; abort(): void };

export class PeriodicTask {
  readonly #environment: Pick<Scheduler, 'after'> & Pick<Clock, 'monotonicMs'>;
  readonly #intervalMs: () => number;
  readonly #round: () => Promise<void>;
  readonly #stop = new AbortController();
  /** The start of the wait for the next round. Undefined if no round is scheduled. */
  #sinceMs: number | undefined;
  /** The fraction of an interval to wait before the next round. */
  #share = 1;
  #timer: Timer | undefined;
  #inProgress: Promise<void> | undefined;

  /** `intervalMs` is read when a round ends, and in {@link reschedule}. `round` must not reject, because that would end the process. */
  constructor(environment: Pick<Scheduler, 'after'> & Pick<Clock, 'monotonicMs'>, intervalMs: () => number, round: () => Promise<void>) {
    this.#environment = environment;
    this.#intervalMs = intervalMs;
    this.#round = round;
  }

  /** Fires on {@link stop}. A round must check it in every wait and between its steps. */
  get signal(): RuntimeSignal {
    return this.#stop.signal;
  }

  /** Whether a round is in progress. */
  get running(): boolean {
    return this.#inProgress !== undefined;
  }

  /** Schedules the first round after the given fraction of an interval. */
  start(share = 1): void {
    this.#share = share;
    this.#sinceMs = this.#environment.monotonicMs();
    this.reschedule();
  }

  /** Reschedules the next round with the current interval. An overdue round starts immediately. */
  reschedule(): void {
    if (this.#sinceMs === undefined) return;
    this.#timer?.cancel();
    const intervalMs = this.#intervalMs();
    if (intervalMs <= 0) return;
    const dueMs = this.#sinceMs + intervalMs * this.#share - this.#environment.monotonicMs();
    this.#timer = this.#environment.after(Math.max(0, dueMs), () => this.runNow());
  }

  /** Starts a round now, unless one is in progress. The next round follows one interval after it. */
  runNow(): void {
    if (this.#inProgress !== undefined || this.#stop.signal.aborted) return;
    this.#timer?.cancel();
    this.#sinceMs = undefined;
    this.#inProgress = this.#round().finally(() => {
      this.#inProgress = undefined;
      if (!this.#stop.signal.aborted) this.start();
    });
  }

  /** Cancels further rounds, and resolves when the current round has ended. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer?.cancel();
    this.#sinceMs = undefined;
    await this.#inProgress;
  }
}
