/** What a client logs in with. It keeps the application's password or token, and asks for a new one before a token ends and after a refusal. */
import { fromBase64, toBase64 } from '../../base/base64.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { Secret } from '../../base/secret.ts';
import type { SaslSettings } from '../options/sasl.ts';
import type { ClientLogger } from '../telemetry/observer.ts';
import { abortable, withDeadline } from '../wait.ts';

/** The time that the application's function has. It is less than `connect` waits, so that its error names the cause. */
export const PROVIDER_TIMEOUT_MS = 8_000;
/** The least time between two calls of the function, unless a broker refuses a result that nobody refused before. */
const PROVIDER_PAUSE_MS = 1_000;
/** Longer than a call or a stream takes to be tried again. */
const LAST_TRY_MS = 30_000;
/** Less than the share after which streams are renewed, so that a renewal finds a new token. */
const REFRESH_SHARE = 0.75;

/** One password or token. Times are monotonic. */
export interface Credential {
  /** The value of the header `authorization`. */
  readonly header: Secret;
  /** Until then a refusal is final, because this credential replaces a refused one. It is in the past for any other. */
  readonly lastTryUntilMs: number;
  /** The addresses where it has worked. A refusal there is news, and worth another try. */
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

  /** Whether the application can come up with another secret. */
  get mayChange(): boolean {
    return !(this.#sasl.secret instanceof Secret);
  }

  /** The credential for a call. It waits only when it has none that is good. Errors: SASL_AUTHENTICATION_FAILED, CLOSED. */
  current(): Credential | Promise<Credential> {
    const { secret } = this.#sasl;
    if (secret instanceof Secret) {
      this.#held ??= this.#credentialOf(secret);
      return this.#held;
    }
    const nowMs = this.#environment.monotonicMs();
    if (this.#held === undefined || nowMs >= this.#held.endsAtMs) return this.#fetch(secret);
    if (nowMs >= this.#held.refreshAtMs) this.#fetch(secret).catch(() => {});
    return this.#held;
  }

  /** Waits for a new credential if one is due. It falls back on the old one while that is good. */
  async refreshed(): Promise<Credential> {
    const current = await this.current();
    return (await this.#fetching?.catch(() => undefined)) ?? current;
  }

  /** The broker at this address refused the credential. Resolves with another one that is worth a try, or with undefined. */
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
    this.#fetching ??= this.#ask(provider).finally(() => {
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  async #ask(provider: () => Promise<Secret>): Promise<Credential> {
    const late = () => new Error(`no result within ${PROVIDER_TIMEOUT_MS} ms`);
    try {
      const secret = await withDeadline(this.#environment, PROVIDER_TIMEOUT_MS, abortable(provider(), this.#closing), late);
      this.#held = this.#credentialOf(secret);
      return this.#held;
    } catch (error) {
      if (this.#closing.aborted) throw error;
      // The error is not passed on as the cause: those of HTTP clients hold the request, with its secrets.
      const message = `the function that gives the ${this.#sasl.username === undefined ? 'token' : 'password'} failed: ${messageOf(error)}`;
      const nowMs = this.#environment.monotonicMs();
      if (this.#held !== undefined && nowMs < this.#held.endsAtMs) this.#log.warn(message);
      this.#failure = { error: new FlotillaError('SASL_AUTHENTICATION_FAILED', message), untilMs: nowMs + PROVIDER_PAUSE_MS };
      throw this.#failure.error;
    }
  }

  #credentialOf(secret: Secret): Credential {
    const { username } = this.#sasl;
    const text = secret.reveal();
    const header = username === undefined ? `Bearer ${text}` : `Basic ${toBase64(new TextEncoder().encode(`${username}:${text}`))}`;
    const lifeMs = username === undefined ? lifeOf(text, this.#environment.wallMs()) : Number.POSITIVE_INFINITY;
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

/** The milliseconds that a token has left. Its own span from `iat` to `exp` corrects for a clock that is wrong here; the broker has the last word. */
function lifeOf(token: string, wallMs: number): number {
  const { exp, iat } = claimsOf(token);
  if (typeof exp !== 'number') return Number.POSITIVE_INFINITY;
  const leftMs = exp * 1000 - wallMs;
  if (typeof iat !== 'number') return leftMs;
  const spanMs = (exp - iat) * 1000;
  return leftMs > 0 ? Math.min(leftMs, spanMs) : spanMs;
}

function claimsOf(token: string): { readonly exp?: unknown; readonly iat?: unknown } {
  const part = (token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/');
  try {
    return Object(JSON.parse(new TextDecoder().decode(fromBase64(part.padEnd(Math.ceil(part.length / 4) * 4, '=')))));
  } catch {
    return {};
  }
}
