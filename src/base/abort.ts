/** Ends a wait with a typed error when a signal aborts. */
import { FlotillaError } from './errors.ts';
import type { Abortable } from './pause.ts';

interface Signal extends Abortable {
  readonly reason: unknown;
}

/** Returns the error for an aborted signal: its reason if that is a FlotillaError, such as CLOSED, and otherwise ABORTED. */
export function abortError(signal: Signal): FlotillaError {
  if (signal.reason instanceof FlotillaError) return signal.reason;
  return new FlotillaError('ABORTED', 'The call was aborted by its AbortSignal.', { cause: signal.reason });
}

export function throwIfAborted(signal: Signal | undefined): void {
  if (signal?.aborted) throw abortError(signal);
}

interface Watched {
  readonly tasks: Set<{ readonly run: () => void }>;
  readonly listener: () => void;
}
const watched = new WeakMap<Signal, Watched>();

/**
 * Calls `run` when the signal fires, and returns a function that cancels this. All tasks for a signal share one listener, because Node 20
 * warns about more than ten.
 */
export function onAbort(signal: Signal, run: () => void): () => void {
  let entry = watched.get(signal);
  if (entry === undefined) {
    const tasks: Watched['tasks'] = new Set();
    const listener = () => {
      watched.delete(signal);
      for (const task of tasks) task.run();
    };
    entry = { tasks, listener };
    watched.set(signal, entry);
    signal.addEventListener('abort', listener, { once: true });
  }
  const { tasks, listener } = entry;
  const task = { run };
  tasks.add(task);
  return () => {
    if (!tasks.delete(task) || tasks.size > 0 || watched.get(signal)?.tasks !== tasks) return;
    watched.delete(signal);
    signal.removeEventListener('abort', listener);
  };
}

/** Settles like `promise`, or rejects with ABORTED as soon as the signal fires. The underlying work is not cancelled. */
export function abortable<T>(promise: Promise<T>, signal: Signal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(abortError(signal));
    const release = signal.aborted ? () => {} : onAbort(signal, () => reject(abortError(signal)));
    promise.then(resolve, reject).finally(release);
  });
}
