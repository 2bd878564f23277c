import { abortable, onAbort } from '../../base/abort.ts';
import type { Scheduler } from '../../base/environment.ts';

/** Resolves when the signal fires. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : onAbort(signal, resolve)));
}

/** Runs `work` with a signal that fires when `parent` does, after `ms`, or when the work has ended. It does not wait for late work. */
export async function within<Result>(
  scheduler: Scheduler,
  ms: number,
  parent: AbortSignal | undefined,
  work: (signal: AbortSignal) => Result | Promise<Result>,
): Promise<Result> {
  const over = new AbortController();
  const timer = scheduler.after(ms, () => over.abort());
  if (parent?.aborted) over.abort(parent.reason);
  const release = parent === undefined || parent.aborted ? undefined : onAbort(parent, () => over.abort(parent.reason));
  try {
    return await abortable((async () => work(over.signal))(), over.signal);
  } finally {
    timer.cancel();
    release?.();
    over.abort();
  }
}
