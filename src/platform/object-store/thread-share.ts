/**
 * Limits how many of libuv's threads work for stores. A call to a hung mount cannot be cancelled, and keeps its thread. Without a limit,
 * four such calls would stop the write-ahead log.
 */
import { type Abortable, onAbort } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';

export class ThreadShare {
  /** In order of arrival. */
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(threads: number) {
    this.#free = threads;
  }

  /** `work` must use one thread at a time. The signal rejects the call at once, but work that has begun counts until it ends. */
  run<T>(signal: Abortable, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const abandon = () => reject(new FlotillaError('ABORTED', 'The request to the store was given up.'));
      if (signal.aborted) return abandon();
      const start = async () => {
        this.#free--;
        await work().then(resolve, reject);
        stopListening();
        this.#free++;
        this.#admit();
      };
      const stopListening = onAbort(signal, () => {
        this.#waiting.delete(start);
        abandon();
      });
      this.#waiting.add(start);
      this.#admit();
    });
  }

  #admit(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#free === 0) return;
    this.#waiting.delete(next);
    next();
  }
}
