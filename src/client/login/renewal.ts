/** Renews the login of the streams on one channel before it ends. Without an open stream it has no timer and makes no call. */
import type { Environment, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type Credential, type Credentials, isSameSecret } from './credentials.ts';

const RENEW_SHARE = 0.8;
/** A token that nobody replaces has ever less time left, and must not cause ever more calls. */
const MIN_PAUSE_MS = 250;
const MAX_RETRY_MS = 10_000;

/** Calls `Logins.Renew`. Resolves with how long streams last from now on; 0: for ever. */
export type Renew = (credential: Credential, signal: AbortSignal) => Promise<number>;

export class Renewal {
  readonly #environment: Environment;
  readonly #credentials: Credentials;
  readonly #renew: Renew;
  #streams = 0;
  /** Of the newest stream or renewal. */
  #credential: Credential | undefined;
  #timer: Timer | undefined;
  #call: AbortController | undefined;
  #failures = 0;

  constructor(environment: Environment, credentials: Credentials, renew: Renew) {
    this.#environment = environment;
    this.#credentials = credentials;
    this.#renew = renew;
  }

  /** A stream with the same credential as the last renewal ends no earlier than the others. With another one, only the broker knows when it ends. */
  opened(credential: Credential): void {
    this.#streams++;
    if (isSameSecret(this.#credential, credential)) return;
    this.#credential = credential;
    this.#schedule(0);
  }

  closed(): void {
    if (--this.#streams === 0) this.stop();
  }

  stop(): void {
    this.#cancel();
    this.#credential = undefined;
    this.#failures = 0;
  }

  #cancel(): void {
    this.#timer?.cancel();
    this.#call?.abort();
    this.#call = undefined;
  }

  #schedule(ms: number): void {
    this.#cancel();
    this.#timer = this.#environment.after(ms, () => void this.#run());
  }

  async #run(): Promise<void> {
    this.#call = new AbortController();
    const { signal } = this.#call;
    try {
      const credential = await this.#credentials.refreshed();
      if (signal.aborted) return;
      this.#credential = credential;
      const lifetimeMs = await this.#renew(credential, signal);
      if (signal.aborted) return;
      this.#failures = 0;
      if (lifetimeMs > 0) this.#schedule(Math.max(MIN_PAUSE_MS, lifetimeMs * RENEW_SHARE));
    } catch (error) {
      // Where no try can help, the streams run out, and the application hears why when they are opened again.
      if (!signal.aborted && this.#mayPass(error)) this.#schedule(Math.min(MAX_RETRY_MS, MIN_PAUSE_MS * 2 ** this.#failures++));
    }
  }

  #mayPass(error: unknown): boolean {
    if (!(error instanceof FlotillaError)) return false;
    return error.retriable || (error.code === 'SASL_AUTHENTICATION_FAILED' && this.#credentials.mayChange);
  }
}
