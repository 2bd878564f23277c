/** Delegation tokens (KIP-48, KIP-373): a name and a password with a short life, which log in as their owner. */
import type { Cryptography } from '../base/cryptography.ts';
import type { Secret } from '../base/secret.ts';

/** What the metadata hold of a token. Its password is not among that: see {@link tokenHmac}. Times are milliseconds since the epoch. */
export interface DelegationToken {
  readonly tokenId: string;
  /** The principal that it logs in as. */
  readonly owner: string;
  /** The principal that made it. */
  readonly requester: string;
  /** Principals that may renew and expire it, besides those two. */
  readonly renewers: readonly string[];
  readonly issuedMs: number;
  readonly expiresMs: number;
  /** No renewal goes beyond this. */
  readonly maxExpiresMs: number;
}

/** A client logs in with the token's id as its name, and this in base64 as its password. `key`: `delegation.token.secret.key`. */
export function tokenHmac(cryptography: Cryptography, key: Secret, tokenId: string): Uint8Array {
  return cryptography.hmac('sha512', key.reveal(), tokenId);
}
