/** Waits that end at a deadline on the injected clock, or when their signal aborts. */
import { onAbort } from '../../base/abort.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';

/**
 * Runs `work` with a signal that aborts with REQUEST_TIMED_OUT after `ms`, or when `parent` aborts. The promise then rejects, even if the
 * work ignores the signal.
 */
export async function within<T>(
  environment: Environment,
  ms: number,
  parent: AbortSignal | undefined,
  what: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = (error: FlotillaError) => {
    reject(error);
    controller.abort(error);
  };
  const onParent = () => abort(new FlotillaError('ABORTED', `The caller gave up: ${what}.`));
  const timer = environment.after(ms, () => abort(new FlotillaError('REQUEST_TIMED_OUT', `Timed out after ${ms} ms: ${what}. Try again.`)));
  // The promise may have no handler any more when it rejects.
  aborted.catch(() => undefined);
  if (parent?.aborted) onParent();
  const release = parent?.aborted === false ? onAbort(parent, onParent) : undefined;
  try {
    return await Promise.race([work(controller.signal), aborted]);
  } finally {
    timer.cancel();
    release?.();
  }
}
