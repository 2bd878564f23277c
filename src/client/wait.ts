/** Waiting on the injected clock. Every wait in the SDK has a deadline, takes an AbortSignal, and leaves no timer or listener behind. */

import { abortError } from '../base/abort.ts';
import { backoffMs } from '../base/backoff.ts';
import type { Environment, Random } from '../base/environment.ts';
import { pause } from '../base/pause.ts';

export { abortable, abortError, onAbort, throwIfAborted } from '../base/abort.ts';
export { linkSignals } from '../base/linked-signals.ts';

/** A promise that exposes its `resolve` and `reject` functions. */
export class Deferred<T> {
  readonly promise: Promise<T>;
  resolve: (value: T) => void = () => {};
  reject: (error: unknown) => void = () => {};
  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }
}

/** Resolves after `ms`, or rejects with ABORTED as soon as the signal fires. */
export function sleep(environment: Environment, ms: number, signal?: AbortSignal): Promise<void> {
  return pause(environment, ms, signal, abortError);
}

const FIRST_RETRY_MS = 20;

/** Returns the delay before retry number `attempt`, counted from 1. It doubles up to a second, and half of it is random jitter. */
export function retryDelayMs(attempt: number, random: Random): number {
  return backoffMs(attempt - 1, random, FIRST_RETRY_MS);
}
