/** Waits for a time on an injected clock. */
import { type Abortable, onAbort } from './abort.ts';
import type { Scheduler } from './environment.ts';

/**
 * Resolves after `ms`, and leaves no timer or listener behind. If the signal aborts first, it rejects with the error from `errorOf`.
 * Without `errorOf` it resolves then too, and the caller should check the signal.
 */
export function pause<Signal extends Abortable>(
  scheduler: Pick<Scheduler, 'after'>,
  ms: number,
  signal: Signal | undefined,
  errorOf?: (signal: Signal) => Error,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal === undefined) return void scheduler.after(ms, resolve);
    const interrupt = () => (errorOf === undefined ? resolve() : reject(errorOf(signal)));
    if (signal.aborted) return interrupt();
    const release = onAbort(signal, () => {
      timer.cancel();
      interrupt();
    });
    const timer = scheduler.after(ms, () => {
      release();
      resolve();
    });
  });
}
