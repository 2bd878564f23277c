/** Limits the time of asynchronous work, on an injected clock. */
import { type Abortable, abortError, onAbort, type RuntimeSignal } from './abort.ts';
import type { Scheduler } from './environment.ts';
import { FlotillaError } from './errors.ts';

declare const AbortController: new () => { readonly signal: RuntimeSignal; abort(reason?: unknown): void };

export interface TimeoutOptions {
  /** If true, the work's signal also fires when the work has ended, which releases whatever still listens to it. Default: false. */
  readonly abortsAtEnd?: boolean;
}

/**
 * Waits for `work` for at most `ms`, or until `parent` fires. It then rejects at once, even if the work continues. It leaves no timer or
 * listener behind.
 *
 * @param what Names the work for the error messages, such as "asking the registry". Or a function that creates the error for the timeout.
 * @param work A promise, or a function that gets a signal. That signal fires with the same error with which this function rejects.
 * @throws REQUEST_TIMED_OUT, or the error from `what`, after `ms`. ABORTED when `parent` fires. If `what` is a function and the parent's
 *   reason is a FlotillaError, that reason is thrown instead.
 */
export async function withTimeout<T>(
  scheduler: Pick<Scheduler, 'after'>,
  ms: number,
  parent: Abortable | undefined,
  what: string | (() => Error),
  work: Promise<T> | ((signal: RuntimeSignal) => T | Promise<T>),
  options?: TimeoutOptions,
): Promise<T> {
  const controller = new AbortController();
  let abort: (error: Error) => void = () => {};
  const aborted = new Promise<never>((_, reject) => {
    abort = (error) => {
      reject(error);
      controller.abort(error);
    };
  });
  // Prevent an unhandled rejection: if `work` throws synchronously, nothing else handles this promise.
  aborted.catch(() => undefined);
  const timer = scheduler.after(ms, () => abort(timeoutError(what, ms)));
  if (parent?.aborted) abort(parentError(what, parent));
  const release = parent?.aborted === false ? onAbort(parent, () => abort(parentError(what, parent))) : undefined;
  try {
    return await Promise.race([typeof work === 'function' ? work(controller.signal) : work, aborted]);
  } finally {
    timer.cancel();
    release?.();
    if (options?.abortsAtEnd) controller.abort();
  }
}

function timeoutError(what: string | (() => Error), ms: number): Error {
  return typeof what === 'string' ? new FlotillaError('REQUEST_TIMED_OUT', `Timed out after ${ms} ms: ${what}. Try again.`) : what();
}

function parentError(what: string | (() => Error), parent: Abortable): Error {
  return typeof what === 'string' ? new FlotillaError('ABORTED', `The caller gave up: ${what}.`) : abortError(parent);
}
