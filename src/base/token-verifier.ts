/** Checks the tokens of an identity provider, as an interface. `src/platform/token-verifier.ts` implements it. */

export interface TokenRules {
  /** Where the issuer's public keys are: `https:`, `http:` or `file:`. */
  readonly jwksUrl: string;
  readonly jwksRefreshMs: number;
  readonly issuer: string;
  /** A token names at least one of them. */
  readonly audiences: readonly string[];
  readonly subjectClaim: string;
  readonly clockSkewMs: number;
}

/** `expiresMs`: milliseconds since the epoch. `refused`: why, in words that the token's holder may read. */
export type TokenVerdict = { readonly subject: string; readonly expiresMs: number } | { readonly refused: string };

export interface TokenVerifier {
  /** `nowMs`: milliseconds since the epoch. Errors: BROKER_NOT_AVAILABLE, if the issuer's keys can't be fetched. */
  verify(token: string, nowMs: number): Promise<TokenVerdict>;
  close(): void;
}
