/** What a connection keeps between its requests. */
import type { Throttle } from '../broker/access/quotas/throttle.ts';
import type { Appends } from '../broker/operations/append.ts';
import type { SessionLogin } from './session-login.ts';

export interface SessionState {
  readonly login: SessionLogin;
  /** What it produces. */
  readonly appends: Appends;
  /** No request begins while it holds. */
  readonly throttle: Throttle;
  /** Aborts when the connection is gone. */
  readonly signal: AbortSignal;
  /** What an API keeps here under its own class: made when it is asked for first. */
  kept<T extends object>(kind: new (...args: never[]) => T, make: () => T): T;
}
