import type { HeldClaim } from '../../security/groups.ts';
import { BROKER } from '../../security/principal.ts';

/** The sender of a request, in any protocol. */
export interface Caller {
  /** The authenticated principal, as in Kafka. `User:ANONYMOUS` if the listener needs no login. */
  readonly principal: string;
  /** True if the caller logged in with a delegation token. It then cannot create or renew tokens. */
  readonly byDelegationToken?: boolean;
  /** The groups that the login claims. */
  readonly claim?: HeldClaim;
  /** The caller's address, as formatted by `plainAddress`. */
  readonly host: string;
  /** The client id, or empty if the caller sent none. */
  readonly clientId: string;
  /** The name of the listener that the caller connected to. Responses carry the brokers' addresses on this listener. */
  readonly listener: string;
}

/** The caller of an operation that a broker runs for itself. */
export const BROKER_CALLER: Caller = { principal: BROKER, host: '', clientId: '', listener: '' };
