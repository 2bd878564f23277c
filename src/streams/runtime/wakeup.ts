import type { Scheduler } from '../../base/environment.ts';

/** Lets one loop sleep until something has happened. A call of `wake` while the loop is busy ends its next wait at once. */
export class Wakeup {
  readonly #scheduler: Scheduler;
  #isDue = false;
  #resume: (() => void) | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  readonly wake = (): void => {
    if (this.#resume === undefined) this.#isDue = true;
    else this.#resume();
  };

  async wait(ms: number): Promise<void> {
    if (this.#isDue) {
      this.#isDue = false;
      return;
    }
    await new Promise<void>((resolve) => {
      const timer = this.#scheduler.after(ms, this.wake);
      this.#resume = () => {
        this.#resume = undefined;
        timer.cancel();
        resolve();
      };
    });
  }
}

/** Lets timers and sockets have a turn. */
export function nextTurn(scheduler: Scheduler): Promise<void> {
  return new Promise((resolve) => scheduler.nextTurn(resolve));
}
