/** Listens to abort signals. */

/** The part of AbortSignal that is needed here. Pure code has no AbortSignal type. */
export interface Abortable {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void, options: { readonly once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

interface Watched {
  readonly tasks: Set<{ readonly run: () => void }>;
  readonly listener: () => void;
}
const watched = new WeakMap<Abortable, Watched>();

/**
 * Calls `run` when the signal fires, and returns a function that cancels this. Check first that the signal has not fired yet.
 * All tasks for a signal share one listener, because adding a listener takes linear time and Node 20 warns about more than ten.
 */
export function onAbort(signal: Abortable, run: () => void): () => void {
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
