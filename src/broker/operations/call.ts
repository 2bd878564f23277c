/** The caller and the time limits of an operation. */

import type { Budget } from '../../base/budget.ts';
import type { Environment } from '../../base/environment.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { Caller } from '../access/caller.ts';
import type { BrokerConfig } from '../config/config.ts';

/** The limits of an operation, independent of its caller. */
export interface CallOptions {
  /** Aborts when the caller stops waiting. */
  readonly signal: AbortSignal | undefined;
  /** 0 means request.timeout.ms. */
  readonly timeoutMs: number;
  /** True if another broker forwarded the call. This broker then answers or refuses it, and does not forward it again. */
  readonly forwarded: boolean;
}

/** The caller of an operation, with its timeout and abort signal. */
export interface Call extends CallOptions {
  readonly caller: Caller;
  /** What the caller's request may still expand to. A call that the broker makes for itself has none. */
  readonly budget?: Pick<Budget, 'charge' | 'overdraw'> | undefined;
  /**
   * True if the client is too old for THROTTLING_QUOTA_EXCEEDED. Topic changes are then accepted even above the quota, and the connection
   * is throttled afterwards.
   */
  readonly isLenient?: boolean;
}

/** The signal and timeout to pass on to nested calls. */
export interface CallLimits {
  readonly signal: AbortSignal;
  /** The timeout of the whole operation, in milliseconds. */
  readonly timeoutMs: number;
}

/** How long the call may take, in milliseconds. */
export function timeoutOf({ config }: { readonly config: BrokerConfig }, { timeoutMs }: Pick<CallOptions, 'timeoutMs'>): number {
  return timeoutMs === 0 ? config.requestTimeoutMs : timeoutMs;
}

/**
 * Runs the work within the call's timeout. `what` describes the work in errors.
 * @throws The errors of the work, REQUEST_TIMED_OUT, ABORTED.
 */
export function withCallTimeout<T>(
  broker: { readonly config: BrokerConfig; readonly environment: Environment },
  callOptions: Pick<CallOptions, 'signal' | 'timeoutMs'>,
  what: string,
  work: (limits: CallLimits) => Promise<T>,
): Promise<T> {
  const timeoutMs = timeoutOf(broker, callOptions);
  return withTimeout(broker.environment, timeoutMs, callOptions.signal, what, (signal) => work({ signal, timeoutMs }));
}
