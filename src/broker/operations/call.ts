/** How an operation is called: by whom, and what it may take. */

import type { Caller } from '../access/caller.ts';
import { within } from '../time/deadline.ts';
import type { BrokerContext } from './context.ts';

/** What an operation may take, whoever called it. */
export interface Terms {
  /** Aborts when nobody waits any more. */
  readonly signal: AbortSignal | undefined;
  /** 0: request.timeout.ms. */
  readonly timeoutMs: number;
  /** Another broker passed the call on: this one answers it or refuses, and asks nobody else. */
  readonly forwarded: boolean;
}

export interface Call extends Terms {
  readonly caller: Caller;
  /** Its client is too old for THROTTLING_QUOTA_EXCEEDED: a change of topics is taken also over the quota, and the connection waits afterwards. */
  readonly isLenient?: boolean;
}

/** What is left for those who are asked in turn. */
export interface Allowance {
  readonly signal: AbortSignal;
  /** Milliseconds. */
  readonly timeoutMs: number;
}

/** How long the call may take, in milliseconds. */
export function timeoutOf({ config }: Pick<BrokerContext, 'config'>, { timeoutMs }: Pick<Terms, 'timeoutMs'>): number {
  return timeoutMs === 0 ? config.requestTimeoutMs : timeoutMs;
}

/** Does the work in that time; `what` says in the error what was not done. Errors: those of the work, REQUEST_TIMED_OUT, ABORTED. */
export function inTime<T>(
  broker: Pick<BrokerContext, 'config' | 'environment'>,
  terms: Pick<Terms, 'signal' | 'timeoutMs'>,
  what: string,
  work: (allowance: Allowance) => Promise<T>,
): Promise<T> {
  const timeoutMs = timeoutOf(broker, terms);
  return within(broker.environment, timeoutMs, terms.signal, what, (signal) => work({ signal, timeoutMs }));
}
