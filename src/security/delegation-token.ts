/** Delegation tokens (KIP-48, KIP-373): a short-lived name and password that log in as the token's owner. */
import type { Cryptography } from '../base/cryptography.ts';
import type { Secret } from '../base/secret.ts';
import type { Claim, HeldClaim } from './groups.ts';

/** A token as stored in the metadata, without its password (see {@link tokenHmac}). Times are milliseconds since the epoch. */
export interface DelegationToken {
  readonly tokenId: string;
  /** The principal that it logs in as. */
  readonly owner: string;
  /** The principal that created it. */
  readonly requester: string;
  /** The principals that may renew and expire it, besides the owner and the requester. */
  readonly renewers: readonly string[];
  readonly issuedMs: number;
  readonly expiresMs: number;
  /** No renewal goes beyond this. */
  readonly maxExpiresMs: number;
  /** The claim of the OAuth token with which the owner created it. */
  readonly claim?: Claim;
}

/** A token that somebody else requested has no login of the owner to go by. */
export function claimOfToken({ owner, requester, claim }: DelegationToken): HeldClaim {
  return owner === requester ? claim && { ...claim, isKept: true } : 'newest';
}

/** A client logs in with the token's id as its name and this value in base64 as its password. `key` is `delegation.token.secret.key`. */
export function tokenHmac(cryptography: Cryptography, key: Secret, tokenId: string): Uint8Array {
  return cryptography.hmac('sha512', key.reveal(), tokenId);
}
