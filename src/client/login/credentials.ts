/** Holds the client's password or token. It fetches a new one before a token expires, and after a broker rejects the current one. */
import { fromLenientBase64 } from '../../base/base64.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { Secret } from '../../base/secret.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { SaslSettings } from '../options/sasl.ts';
import type { ClientLogger } from '../telemetry/observer.ts';
import { abortable } from '../wait.ts';

/**
 * The timeout for the application's function that provides the password or token. It is shorter than the default timeout of `connect`, so
 * that a hung function gets an error that names it.
 */
export const PROVIDER_TIMEOUT_MS = 8_000;
/** The minimum time between two calls of the provider, except when a broker rejects a credential for the first time. */
const PROVIDER_PAUSE_MS = 1_000;
/**
 * When a broker rejects a credential, the client fetches a replacement. If the replacement is rejected too within this time, the client
 * gives up. The time is longer than a retry of a call or a stream takes.
 */
const LAST_TRY_MS = 30_000;
/**
 * The share of a token's lifetime after which a new token is fetched. It is less than RENEW_SHARE in renewal.ts, so that the new token is
 * ready when open streams renew their login.
 */
const REFRESH_SHARE = 0.75;

/** One password or token. Times are monotonic. */
export interface Credential {
  /** The value of the `authorization` header. */
  readonly header: Secret;
  /**
   * Set to a future time if this credential replaces a rejected one. If it is rejected too before that time, no further credential is
   * fetched. For other credentials it is -Infinity.
   */
  readonly lastTryUntilMs: number;
  /**
   * The addresses of the brokers that have accepted this credential. If one of them rejects it later, the password or token has probably
   * changed, so fetching a new one is worthwhile.
   */
  readonly acceptedAt: Set<string>;
  refreshAtMs: number;
  endsAtMs: number;
  wasRefused: boolean;
}

export function isSameSecret(a: Credential | undefined, b: Credential): boolean {
  return a === b || a?.header.reveal() === b.header.reveal();
}

export class Credentials {
  readonly #environment: Environment;
  readonly #sasl: SaslSettings;
  readonly #log: ClientLogger;
  readonly #closing: AbortSignal;
  #held: Credential | undefined;
  #fetching: Promise<Credential> | undefined;
  #failure: { readonly error: FlotillaError; readonly untilMs: number } | undefined;

  constructor(environment: Environment, sasl: SaslSettings, log: ClientLogger, closing: AbortSignal) {
    this.#environment = environment;
    this.#sasl = sasl;
    this.#log = log;
    this.#closing = closing;
  }

  /** True if the application gave a function for the password or token, so that a later call may return a different one. */
  get mayChange(): boolean {
    return !(this.#sasl.secret instanceof Secret);
  }

  /** Returns the credential for a call. It waits only if it has no valid one. @throws SASL_AUTHENTICATION_FAILED, CLOSED */
  current(): Credential | Promise<Credential> {
    const { secret } = this.#sasl;
    if (secret instanceof Secret) {
      this.#held ??= this.#createCredential(secret);
      return this.#held;
    }
    const nowMs = this.#environment.monotonicMs();
    if (this.#held === undefined || nowMs >= this.#held.endsAtMs) return this.#fetch(secret);
    if (nowMs >= this.#held.refreshAtMs) this.#fetch(secret).catch(() => {});
    return this.#held;
  }

  /**
   * Like {@link current}, but waits for a refresh that is in progress. If the refresh fails, it returns the old credential while that is
   * valid.
   */
  async refreshed(): Promise<Credential> {
    const current = await this.current();
    return (await this.#fetching?.catch(() => undefined)) ?? current;
  }

  /** Call this when the broker at `address` has rejected the credential. Returns another one to try, or undefined. */
  async replace(refused: Credential, address: string): Promise<Credential | undefined> {
    const { secret } = this.#sasl;
    if (secret instanceof Secret) return undefined;
    const nowMs = this.#environment.monotonicMs();
    refused.wasRefused = true;
    refused.endsAtMs = Math.min(refused.endsAtMs, nowMs + PROVIDER_PAUSE_MS);
    if (nowMs < refused.lastTryUntilMs && !refused.acceptedAt.has(address)) return undefined;
    const next = this.#held === refused ? await this.#fetch(secret).catch(() => undefined) : this.#held;
    return isSameSecret(next, refused) ? undefined : next;
  }

  #fetch(provider: () => Promise<Secret>): Promise<Credential> {
    if (this.#failure !== undefined && this.#environment.monotonicMs() < this.#failure.untilMs) return Promise.reject(this.#failure.error);
    this.#fetching ??= this.#callProvider(provider).finally(() => {
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  async #callProvider(provider: () => Promise<Secret>): Promise<Credential> {
    const late = () => new Error(`It returned no result within ${PROVIDER_TIMEOUT_MS} ms.`);
    try {
      const secret = await withTimeout(this.#environment, PROVIDER_TIMEOUT_MS, undefined, late, abortable(provider(), this.#closing));
      this.#held = this.#createCredential(secret);
      return this.#held;
    } catch (error) {
      if (this.#closing.aborted) throw error;
      // The error is not attached as the cause, because errors of HTTP clients contain the request and its secrets.
      const message = `The function that provides the ${this.#sasl.username === undefined ? 'token' : 'password'} failed: ${sentenceOf(error)}`;
      const nowMs = this.#environment.monotonicMs();
      if (this.#held !== undefined && nowMs < this.#held.endsAtMs) this.#log.warn('login.refresh-failed', { advice: message });
      this.#failure = { error: new FlotillaError('SASL_AUTHENTICATION_FAILED', message), untilMs: nowMs + PROVIDER_PAUSE_MS };
      throw this.#failure.error;
    }
  }

  #createCredential(secret: Secret): Credential {
    const { username } = this.#sasl;
    const text = secret.reveal();
    const header = username === undefined ? `Bearer ${text}` : `Basic ${new TextEncoder().encode(`${username}:${text}`).toBase64()}`;
    const lifeMs = username === undefined ? remainingLifetimeMs(text, this.#environment.wallMs()) : Number.POSITIVE_INFINITY;
    const nowMs = this.#environment.monotonicMs();
    return {
      header: new Secret(header),
      lastTryUntilMs: this.#held?.wasRefused ? nowMs + LAST_TRY_MS : Number.NEGATIVE_INFINITY,
      acceptedAt: new Set(),
      wasRefused: false,
      refreshAtMs: nowMs + Math.max(PROVIDER_PAUSE_MS, lifeMs * REFRESH_SHARE),
      endsAtMs: nowMs + Math.max(PROVIDER_PAUSE_MS, lifeMs),
    };
  }
}

/**
 * Returns the remaining milliseconds of a JWT, or Infinity if it has no `exp`. The span from `iat` to `exp` corrects for a wrong local
 * clock. The result only schedules refreshes, and the broker decides whether the token is valid.
 */
function remainingLifetimeMs(token: string, wallMs: number): number {
  const { exp, iat } = parseClaims(token);
  if (typeof exp !== 'number') return Number.POSITIVE_INFINITY;
  const leftMs = exp * 1000 - wallMs;
  if (typeof iat !== 'number') return leftMs;
  const spanMs = (exp - iat) * 1000;
  return leftMs > 0 ? Math.min(leftMs, spanMs) : spanMs;
}

function parseClaims(token: string): { readonly exp?: unknown; readonly iat?: unknown } {
  try {
    return Object(JSON.parse(new TextDecoder().decode(fromLenientBase64(token.split('.')[1] ?? ''))));
  } catch {
    return {};
  }
}
