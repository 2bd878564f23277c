import { abortError, onAbort, throwIfAborted } from './abort.ts';

/** Limits how much work runs at once. Waiters get their turns in order. */
export class Semaphore {
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(permits: number) {
    this.#free = permits;
  }

  /** The signal ends only the wait. Errors: ABORTED, and those of `work`. */
  async run<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    throwIfAborted(signal);
    if (this.#free > 0) this.#free--;
    else await this.#turn(signal);
    try {
      return await work();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free++;
      else next();
    }
  }

  #turn(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = () => {
        this.#waiting.delete(admit);
        release();
        resolve();
      };
      const release = onAbort(signal, () => {
        this.#waiting.delete(admit);
        reject(abortError(signal));
      });
      this.#waiting.add(admit);
    });
  }
}
