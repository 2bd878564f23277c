/** Listens to abort signals, and turns an abort into a typed error. */
import { FlotillaError } from './errors.ts';

/** The part of AbortSignal that this folder needs. It is declared here because the folder compiles without Node's or the DOM's types. */
export interface Abortable {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void, options: { readonly once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** The tasks that wait for one signal, and the single listener that runs them. */
interface SignalTasks {
  readonly tasks: Set<{ readonly run: () => void }>;
  readonly listener: () => void;
}
const watched = new WeakMap<Abortable, SignalTasks>();

/**
 * Calls `run` when the signal fires, and returns a function that cancels this. Check first that the signal has not fired yet.
 * All tasks for a signal share one listener, because adding a listener takes linear time.
 */
export function onAbort(signal: Abortable, run: () => void): () => void {
  let entry = watched.get(signal);
  if (entry === undefined) {
    const tasks: SignalTasks['tasks'] = new Set();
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

interface Signal extends Abortable {
  readonly reason?: unknown;
}

/** The runtime's AbortSignal. This folder is also compiled without the types of any runtime, so it cannot name that type directly. */
export type RuntimeSignal = typeof globalThis extends { AbortSignal: { prototype: infer Declared } } ? Declared : Signal;

/** Returns the error for an aborted signal: its reason if that is a FlotillaError, such as CLOSED, and otherwise ABORTED. */
export function abortError(signal: Signal): FlotillaError {
  if (signal.reason instanceof FlotillaError) return signal.reason;
  return new FlotillaError('ABORTED', 'The call was aborted by its AbortSignal.', { cause: signal.reason });
}

export function throwIfAborted(signal: Signal | undefined): void {
  if (signal?.aborted) throw abortError(signal);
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
