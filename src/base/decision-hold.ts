/** Lets a backup postpone the decisions of a broker's transaction coordinators and queues for a moment (docs/adr/0045). */
import type { Scheduler, Timer } from './environment.ts';

export class DecisionHold {
  readonly #scheduler: Pick<Scheduler, 'after'>;
  /** Each coordinator and writer waits once at most. */
  readonly #postponed: (() => void)[] = [];
  #timer: Timer | undefined;

  constructor(scheduler: Pick<Scheduler, 'after'>) {
    this.#scheduler = scheduler;
  }

  /** Returns false if decisions are free. Otherwise `resume` is called when they are. */
  postpones(resume: () => void): boolean {
    if (this.#timer !== undefined) this.#postponed.push(resume);
    return this.#timer !== undefined;
  }

  /** The hold ends by itself after `ms`. */
  begin(ms: number): void {
    this.end();
    this.#timer = this.#scheduler.after(ms, () => this.end());
  }

  /** Returns whether the hold has lasted until now. */
  end(): boolean {
    if (this.#timer === undefined) return false;
    this.#timer.cancel();
    this.#timer = undefined;
    for (const resume of this.#postponed.splice(0)) resume();
    return true;
  }
}
