/** What a login is, and what the parts of `logins.ts` tell each other. */
import { FlotillaError } from '../../../base/errors.ts';
import type { SaslMechanism, ScramCredential } from '../../../security/credential.ts';

/** Where a connection came in. */
export interface Origin {
  readonly listener: string;
  /** The address that it came from, as `plainAddress` writes it. */
  readonly host: string;
  /** The subject of its verified client certificate (RFC 2253). */
  readonly certificate?: string | undefined;
}

export interface Login {
  readonly principal: string;
  /** `Basic` counts as PLAIN, and `Bearer` as OAUTHBEARER. */
  readonly mechanism: SaslMechanism | 'certificate' | 'none';
  readonly byDelegationToken: boolean;
  /** How long it lasts from now, in whole milliseconds, at least 1. Undefined: for ever. */
  readonly lifetimeMs: number | undefined;
  /** What it stands on, for `Logins.watch`. */
  readonly proof?: Proof;
}

/** What a caller has proved to have. `expiresMs` is in milliseconds since the epoch, and `checkedMs` is monotonic. */
export type Proof =
  | { readonly kind: 'user'; readonly name: string; readonly credential: ScramCredential }
  | { readonly kind: 'configured user'; readonly name: string }
  | { readonly kind: 'delegation token'; readonly tokenId: string }
  | { readonly kind: 'bearer token'; readonly name: string; readonly expiresMs: number; readonly checkedMs: number };

export interface Refusal {
  /** The true reason, for the audit log. */
  readonly reason: string;
  /** What the caller is told. It never depends on whether a user exists. */
  readonly told: string;
}

export type Verdict = Proof | Refusal;

/** Somebody tries to log in. */
export interface Attempt {
  readonly origin: Origin;
  readonly mechanism: Login['mechanism'];
  /** The name that it claims, if it claims one. */
  readonly name?: string | undefined;
}

export function wrongPassword(reason: string): Refusal {
  return { reason, told: 'the user name or the password is wrong' };
}

/** A refusal whose reason is no secret. */
export function openRefusal(reason: string): Refusal {
  return { reason, told: reason };
}

export function loginFailed({ told }: Refusal): FlotillaError {
  return new FlotillaError('SASL_AUTHENTICATION_FAILED', `Authentication failed: ${told}.`);
}

export function tooManyLogins(): FlotillaError {
  return new FlotillaError('BROKER_NOT_AVAILABLE', 'Too many logins wait for their check. Try again.');
}
