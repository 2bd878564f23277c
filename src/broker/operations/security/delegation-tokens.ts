/**
 * Creates, renews, expires and describes delegation tokens (KIP-48, KIP-373). Times come from the clock of the broker that gets the
 * request.
 */
import { FlotillaError } from '../../../base/errors.ts';
import { passwordsOf } from '../../../controller/security.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import { type DelegationToken, tokenHmac } from '../../../security/delegation-token.ts';
import { ANONYMOUS, principalName } from '../../../security/principal.ts';
import type { Caller } from '../../access/caller.ts';
import type { SecurityConfig } from '../../config/security.ts';
import type { TrustedClock } from '../../time/trusted-clock.ts';
import type { Call } from '../call.ts';
import { changeSecurity, type SecurityContext } from './change.ts';

export interface TokenRequest {
  /** The principal that will own the token. If it is not the caller, the caller needs the right to create tokens for it. */
  readonly owner: string;
  readonly renewers: readonly string[];
  /** 0 or less means delegation.token.max.lifetime.ms, which is also the maximum. */
  readonly maxLifetimeMs: number;
}

/** A token with its password. */
export interface IssuedToken extends DelegationToken {
  readonly hmac: Uint8Array;
}

type TokenSettings = NonNullable<SecurityConfig['tokens']>;

/**
 * Every method can fail with DELEGATION_TOKEN_REQUEST_NOT_ALLOWED or DELEGATION_TOKEN_AUTH_DISABLED. Changes can also fail like
 * changeSecurity.
 */
export class DelegationTokens {
  readonly #context: SecurityContext;
  readonly #clock: Pick<TrustedClock, 'stampMs'>;
  /** Caches each token's password. Clients identify a token by it, and computing all passwords for each request would take too long. */
  readonly #hmacs = new WeakMap<DelegationToken, Uint8Array>();

  constructor(context: SecurityContext, clock: Pick<TrustedClock, 'stampMs'>) {
    this.#context = context;
    this.#clock = clock;
  }

  /** Creates a token, and resolves with its password. @throws DELEGATION_TOKEN_AUTHORIZATION_FAILED, INVALID_PRINCIPAL_TYPE. */
  async create(call: Call, { owner, renewers, maxLifetimeMs }: TokenRequest): Promise<IssuedToken> {
    const { broker } = this.#context;
    const { principal: requester, claim } = call.caller;
    const settings = this.#settingsFor(call.caller);
    if (owner !== requester) broker.authorizer.require(call.caller, 'create-token-for', owner);
    // Note these users' passwords now, before any await. The controller then refuses the token if one is replaced or removed meanwhile.
    const { security } = broker.metadata.image;
    const requiredUsers = [owner, requester].map(principalName).filter((user) => security.users.has(user));
    const seenPasswords = new Map(requiredUsers.map((user) => [user, passwordsOf(security, user)]));
    const issuedMs = this.#nowMs();
    const maxExpiresMs = Math.min(issuedMs + atMost(maxLifetimeMs, settings.maxLifetimeMs), Number.MAX_SAFE_INTEGER);
    const times = { issuedMs, expiresMs: Math.min(maxExpiresMs, issuedMs + settings.expiryMs), maxExpiresMs };
    const token = { tokenId: this.#newId(), owner, requester, renewers, ...times };
    const changes: SecurityRecord[] = [{ type: 'addToken', token }];
    if (owner === requester && typeof claim === 'object') changes.push({ type: 'setTokenClaim', tokenId: token.tokenId, claim });
    await changeSecurity(this.#context, call, { what: 'creating a delegation token' }, () => ({
      changes,
      requiredUsers,
      seenPasswords,
      result: undefined,
    }));
    return { ...token, hmac: this.#hmacOf(token, settings) };
  }

  /**
   * Resolves with the new expiry time. A `periodMs` of 0 or less means delegation.token.expiry.time.ms, which is also the maximum.
   * @throws DELEGATION_TOKEN_NOT_FOUND, DELEGATION_TOKEN_OWNER_MISMATCH, DELEGATION_TOKEN_EXPIRED.
   */
  async renew(call: Call, hmac: Uint8Array, periodMs: number): Promise<number> {
    const settings = this.#settingsFor(call.caller);
    return this.#setExpiry(call, settings, hmac, atMost(periodMs, settings.expiryMs));
  }

  /**
   * Makes the token expire in `periodMs`, and resolves with that time. A negative period removes it immediately.
   * @throws as for {@link renew}.
   */
  async expire(call: Call, hmac: Uint8Array, periodMs: number): Promise<number> {
    return this.#setExpiry(call, this.#settingsFor(call.caller), hmac, periodMs);
  }

  /**
   * The tokens that the caller may see, oldest first. `owners` selects the tokens that one of these principals owns, requested or may
   * renew.
   */
  describe(caller: Caller, owners: readonly string[] | undefined): IssuedToken[] {
    const settings = this.#settingsFor(caller);
    const { authorizer, metadata } = this.#context.broker;
    const requested = owners && new Set(owners);
    const isVisible = (token: DelegationToken) =>
      holdersOf(token).includes(caller.principal) ||
      authorizer.allows(caller, 'describe-token', token.tokenId) ||
      authorizer.allows(caller, 'describe-tokens-of', token.owner);
    return [...metadata.image.security.tokens.values()]
      .filter((token) => (requested === undefined || holdersOf(token).some((holder) => requested.has(holder))) && isVisible(token))
      .sort((a, b) => a.issuedMs - b.issuedMs)
      .map((token) => ({ ...token, hmac: this.#hmacOf(token, settings) }));
  }

  async #setExpiry(call: Call, settings: TokenSettings, hmac: Uint8Array, periodMs: number): Promise<number> {
    const { result } = await changeSecurity(this.#context, call, { what: 'changing a delegation token' }, (security) => {
      const token = this.#find(security, settings, hmac);
      const { tokenId } = token;
      const nowMs = this.#nowMs();
      if (!holdersOf(token).includes(call.caller.principal))
        throw new FlotillaError('DELEGATION_TOKEN_OWNER_MISMATCH', 'Only its owner, requester and renewers may change a delegation token.');
      if (periodMs < 0) return { changes: [{ type: 'removeToken', tokenId }], result: nowMs };
      if (token.expiresMs <= nowMs)
        throw new FlotillaError('DELEGATION_TOKEN_EXPIRED', 'The delegation token has expired. Create a new one.');
      const expiresMs = Math.min(token.maxExpiresMs, nowMs + periodMs);
      return { changes: [{ type: 'setTokenExpiry', tokenId, expiresMs }], result: expiresMs };
    });
    return result;
  }

  #find({ tokens }: SecurityImage, settings: TokenSettings, hmac: Uint8Array): DelegationToken {
    for (const token of tokens.values()) if (this.#context.cryptography.equal(this.#hmacOf(token, settings), hmac)) return token;
    throw new FlotillaError('DELEGATION_TOKEN_NOT_FOUND', 'No delegation token has this HMAC. It may have expired.');
  }

  #hmacOf(token: DelegationToken, { key }: TokenSettings): Uint8Array {
    const hmac = this.#hmacs.get(token) ?? tokenHmac(this.#context.cryptography, key, token.tokenId);
    this.#hmacs.set(token, hmac);
    return hmac;
  }

  #settingsFor({ principal, byDelegationToken }: Caller): TokenSettings {
    if (principal === ANONYMOUS || byDelegationToken === true)
      throw new FlotillaError(
        'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED',
        'Log in with a password, a certificate or OAuth to manage delegation tokens.',
      );
    const { tokens } = this.#context.broker.config.security;
    if (tokens === undefined)
      throw new FlotillaError(
        'DELEGATION_TOKEN_AUTH_DISABLED',
        'Delegation tokens are off. Set delegation.token.secret.key on all brokers.',
      );
    return tokens;
  }

  /**
   * Returns 22 letters and digits, the same length as Kafka's ids. An id never starts with a dash, which a command line would treat as an
   * option.
   */
  #newId(): string {
    return this.#context.cryptography.randomBytes(18).toBase64().slice(0, 22).replaceAll('+', 'p').replaceAll('/', 's');
  }

  #nowMs(): number {
    return Math.floor(this.#clock.stampMs());
  }
}

/** The principals that may see, renew and expire the token without an ACL. */
function holdersOf({ owner, requester, renewers }: DelegationToken): readonly string[] {
  return [owner, requester, ...renewers];
}

function atMost(requestedMs: number, maxMs: number): number {
  return requestedMs > 0 ? Math.min(requestedMs, maxMs) : maxMs;
}
