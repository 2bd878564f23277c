/**
 * The steps for every password and token: look in the cache of verified credentials, delay an address that keeps failing, verify, write the
 * audit log, and delay the response to a failure.
 */
import { must } from '../../../base/assert.ts';
import type { Cryptography } from '../../../base/cryptography.ts';
import type { Environment, Timer } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TokenRules, TokenVerifier } from '../../../base/token-verifier.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { claimOfToken } from '../../../security/delegation-token.ts';
import type { Claim } from '../../../security/groups.ts';
import { ANONYMOUS, userPrincipal } from '../../../security/principal.ts';
import type { OAuthSettings, SaslSettings, SecurityConfig } from '../../config/security.ts';
import type { Audit } from '../authorization/audit.ts';
import { BoundedMap } from './bounded-map.ts';
import { FailedLogins } from './failed-logins.ts';
import {
  type Login,
  type LoginAttempt,
  type LoginRefusal,
  loginFailed,
  openRefusal,
  type Proof,
  type Verdict,
  wrongPassword,
} from './login.ts';
import { Passwords } from './passwords.ts';

export interface LoginChecksOptions {
  readonly security: SecurityConfig;
  readonly environment: Environment;
  readonly cryptography: Cryptography;
  readonly audit: Pick<Audit, 'login' | 'loginEvent'>;
  /** Required if a listener accepts OAUTHBEARER. */
  readonly openTokenVerifier?: ((rules: TokenRules) => Promise<TokenVerifier>) | undefined;
  /** Returns the current metadata. Throws BROKER_NOT_AVAILABLE while the broker is starting or stopping. */
  readonly image: () => MetadataImage;
  /** Milliseconds since the epoch. */
  readonly nowMs: () => number;
  /** Called with the groups that each verified token claims. */
  readonly claimed: (user: string, claim: Claim) => void;
}

/** A login attempt, with the SASL settings of its listener. */
export interface SaslAttempt extends LoginAttempt {
  readonly sasl: SaslSettings;
}

/**
 * How a login check ended. `remembered` means that the password or token was found in the cache of verified credentials. `unavailable`
 * means that the login could not be checked, and the client retries.
 */
export type LoginOutcome = 'ok' | 'remembered' | 'failed' | 'unavailable';

const MAX_REMEMBERED = 10_000;
/** A valid bearer token is verified again after this time, since the issuer may have withdrawn its key. */
const BEARER_MEMORY_MS = 60_000;
/**
 * If a bearer token has less than this time left, the allowed clock skew is added to its lifetime, so that its client has time to renew it.
 */
const MIN_LIFETIME_MS = 1_000;
/** The longest lifetime of a login, about 24 days. A broker's or client's timer that is set for longer would fire immediately. */
const MAX_LIFETIME_MS = 2 ** 31 - 1;
/** An unauthenticated name is truncated to this length for the tables of {@link FailedLogins}. */
const MAX_NAME_CHARS = 256;

/**
 * Verifies passwords and tokens. Concurrent checks of one credential share a single verification, and a success is cached. A cached
 * credential is still compared with the current metadata at each use, so a removed user cannot log in from the cache.
 */
export class LoginChecks {
  readonly counts: Record<LoginOutcome, number> = { ok: 0, remembered: 0, failed: 0, unavailable: 0 };
  readonly passwords: Passwords;
  readonly #options: LoginChecksOptions;
  readonly #failed: FailedLogins;
  /**
   * The cache of verified credentials. It is keyed by each credential's fingerprint (a keyed hash), as is the map of checks in progress
   * below.
   */
  readonly #good = new BoundedMap<Proof>(MAX_REMEMBERED);
  readonly #running = new Map<string, Promise<Login>>();
  readonly #verifiers = new Map<OAuthSettings, Promise<TokenVerifier>>();
  readonly #pauses = new Map<Timer, () => void>();
  #fingerprintKey: Uint8Array | undefined;
  #isClosed = false;

  constructor(options: LoginChecksOptions) {
    this.#options = options;
    this.passwords = new Passwords(options);
    this.#failed = new FailedLogins(options.environment, (ms) => this.#pause(ms));
  }

  /** Checks a password. The result is synchronous if the password is in the cache. */
  password(attempt: SaslAttempt, name: string, password: string): Login | Promise<Login> {
    const { origin, sasl } = attempt;
    const fingerprint = this.#fingerprint(attempt, [name, password]);
    const check = () => this.check({ ...attempt, name }, () => this.passwords.check(origin.host, sasl, name, password));
    return this.#remembered(attempt, fingerprint) ?? this.#shared(fingerprint, check);
  }

  /** Checks a bearer token. The result is synchronous if the token is in the cache. `actsAs` is the user name that the client expects. */
  bearer(attempt: SaslAttempt, oauth: OAuthSettings, token: string, actsAs?: string): Login | Promise<Login> {
    const fingerprint = this.#fingerprint(attempt, [token, actsAs]);
    const check = () => this.check(attempt, () => this.#verify(oauth, token, actsAs), fingerprint);
    return this.#remembered(attempt, fingerprint) ?? this.#shared(fingerprint, check);
  }

  /**
   * Runs `judge`, which verifies the credential, and audits the result. It first waits if logins from the caller's address have failed
   * repeatedly. `who` distinguishes this caller from others at its address. Throws SASL_AUTHENTICATION_FAILED or BROKER_NOT_AVAILABLE.
   */
  async check(attempt: SaslAttempt, judge: () => Promise<Verdict>, who = attempt.name?.slice(0, MAX_NAME_CHARS) ?? ''): Promise<Login> {
    const { host } = attempt.origin;
    let sparedMs: number;
    let result: Login | LoginRefusal;
    try {
      sparedMs = await this.#failed.turn(host, who);
      this.#options.image();
      const verdict = await judge();
      result = 'reason' in verdict ? verdict : this.#loginOf(attempt, verdict);
    } catch (error) {
      this.counts.unavailable++;
      throw error;
    }
    if ('reason' in result) {
      this.#failed.failed(host, who);
      return this.refuse(attempt, result, sparedMs);
    }
    this.#failed.succeeded(host, who);
    return this.admit(attempt, result);
  }

  admit({ origin, mechanism }: LoginAttempt, login: Login): Login {
    this.counts.ok++;
    this.#options.audit.login({ principal: login.principal, host: origin.host, listener: origin.listener, mechanism, allowed: true });
    return login;
  }

  /** Rejects with SASL_AUTHENTICATION_FAILED after `connection.failed.authentication.delay.ms` and `moreMs`. */
  async refuse(attempt: LoginAttempt, refusal: LoginRefusal, moreMs = 0): Promise<never> {
    const { origin, mechanism, name } = attempt;
    this.counts.failed++;
    const principal = name === undefined ? undefined : userPrincipal(name);
    this.#options.audit.login({
      principal,
      host: origin.host,
      listener: origin.listener,
      mechanism,
      allowed: false,
      reason: refusal.reason,
    });
    await this.#pause(this.#options.security.failedLoginDelayMs + moreMs);
    throw loginFailed(refusal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const end of this.#pauses.values()) end();
    for (const verifier of this.#verifiers.values()) (await verifier.catch(() => undefined))?.close();
  }

  /**
   * Computes a credential's cache key. The hash is keyed, so that the cache cannot be used to guess passwords. It includes the address
   * because a cached password is accepted without a delay. Otherwise an attacker would know that any delayed guess is wrong.
   */
  #fingerprint({ origin, mechanism }: LoginAttempt, secret: readonly (string | undefined)[]): string {
    const { cryptography } = this.#options;
    this.#fingerprintKey ??= cryptography.randomBytes(32);
    return cryptography.hmac('sha256', this.#fingerprintKey, JSON.stringify([origin.listener, origin.host, mechanism, secret])).toBase64();
  }

  #remembered(attempt: SaslAttempt, fingerprint: string): Login | undefined {
    const proof = this.#good.get(fingerprint);
    if (proof === undefined) return undefined;
    const isOld = proof.kind === 'bearer token' && this.#options.environment.monotonicMs() - proof.checkedMs > BEARER_MEMORY_MS;
    const login = this.#loginOf(attempt, proof);
    if (isOld || 'reason' in login) {
      this.#good.delete(fingerprint);
      return undefined;
    }
    this.#good.set(fingerprint, proof);
    return login;
  }

  #shared(fingerprint: string, check: () => Promise<Login>): Promise<Login> {
    const running =
      this.#running.get(fingerprint) ??
      check()
        .then((login) => {
          if (login.proof !== undefined) this.#good.set(fingerprint, login.proof);
          return login;
        })
        .finally(() => this.#running.delete(fingerprint));
    this.#running.set(fingerprint, running);
    return running;
  }

  async #verify(oauth: OAuthSettings, token: string, actsAs: string | undefined): Promise<Verdict> {
    const { environment, nowMs } = this.#options;
    const verdict = await (await this.#verifierOf(oauth)).verify(token, nowMs());
    if ('refused' in verdict) return openRefusal(`the token is refused, because ${verdict.refused}`);
    if (actsAs !== undefined && actsAs !== verdict.subject) return openRefusal("the authorization id is not the token's subject");
    const { subject: name, expiresMs, claim } = verdict;
    if (claim !== undefined) this.#options.claimed(name, claim);
    return { kind: 'bearer token', name, expiresMs, claim, checkedMs: environment.monotonicMs() };
  }

  #verifierOf(oauth: OAuthSettings): Promise<TokenVerifier> {
    const open = must(this.#options.openTokenVerifier, 'a broker that takes OAUTHBEARER can verify tokens');
    const verifier =
      this.#verifiers.get(oauth) ??
      open(oauth).catch((cause: unknown) => {
        // Do not cache the failure. Loading can fail for a time if the program's files are replaced while it runs.
        this.#verifiers.delete(oauth);
        throw new FlotillaError('BROKER_NOT_AVAILABLE', 'The broker cannot load its token verifier. Try another broker.', { cause });
      });
    this.#verifiers.set(oauth, verifier);
    return verifier;
  }

  /**
   * Turns a verified credential (`proof`) into a login, or refuses it. It checks the current metadata, because the user or token may have
   * been removed since the verification.
   */
  #loginOf({ mechanism, sasl }: SaslAttempt, proof: Proof): Login | LoginRefusal {
    const holder = this.#holderOf(proof, sasl);
    if ('reason' in holder) return holder;
    const { principal, lifeMs, claim } = holder;
    if (principal === ANONYMOUS || !/^User:./s.test(principal)) return wrongPassword(`logging in as ${principal} is not allowed`);
    const lifetimeMs = Math.min(Math.ceil(lifeMs), sasl.maxReauthMs || Number.POSITIVE_INFINITY);
    const byDelegationToken = proof.kind === 'delegation token';
    return {
      principal,
      mechanism,
      byDelegationToken,
      claim,
      lifetimeMs: Number.isFinite(lifetimeMs) ? Math.min(lifetimeMs, MAX_LIFETIME_MS) : undefined,
      proof,
    };
  }

  #holderOf(proof: Proof, { oauth }: SaslSettings): (Pick<Login, 'principal' | 'claim'> & { readonly lifeMs: number }) | LoginRefusal {
    const { image, nowMs, cryptography } = this.#options;
    const { users, tokens } = image().security;
    if (proof.kind === 'delegation token') {
      const token = tokens.get(proof.tokenId);
      if (token === undefined) return wrongPassword('unknown delegation token');
      const lifeMs = token.expiresMs - nowMs();
      return lifeMs > 0 ? { principal: token.owner, lifeMs, claim: claimOfToken(token) } : openRefusal('the delegation token has expired');
    }
    const principal = userPrincipal(proof.name);
    if (proof.kind === 'bearer token') {
      const leftMs = proof.expiresMs - nowMs();
      const lifeMs = leftMs >= MIN_LIFETIME_MS ? leftMs : leftMs + (oauth?.clockSkewMs ?? 0);
      return lifeMs > 0
        ? { principal, lifeMs, claim: proof.claim }
        : openRefusal('the token is refused, because it has expired; get a new one');
    }
    const isCurrent =
      proof.kind !== 'user' || users.get(proof.name)?.some(({ storedKey }) => cryptography.equal(storedKey, proof.credential.storedKey));
    return isCurrent
      ? { principal, lifeMs: Number.POSITIVE_INFINITY }
      : wrongPassword('the password was changed or removed during the login');
  }

  /** Waits for the given time, or until the broker stops. */
  #pause(ms: number): Promise<void> {
    if (ms === 0 || this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        this.#pauses.delete(timer);
        resolve();
      };
      const timer = this.#options.environment.after(ms, end);
      this.#pauses.set(timer, end);
    });
  }
}
