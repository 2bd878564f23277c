/** Who gets what over HTTP from a broker with security: a listener requires the same login as for its other protocols, and the same rights. */
import { FlotillaError } from '../base/errors.ts';
import type { Login, Logins } from '../broker/access/logins/logins.ts';
import type { Rights } from '../broker/access/rights/rights.ts';
import { requiresLogin, type SecurityConfig } from '../broker/config/security.ts';
import { ANONYMOUS } from '../security/principal.ts';
import { type HttpAnswer, type HttpRequest, type HttpRoute, refusal } from './routes.ts';

/** Stands for `flotilla.http.listener` where a listener's name is needed. */
export const HTTP_LISTENER = 'flotilla.http.listener';

/** Half of a listener's HTTP connections: logins that wait must leave room for probes. */
export const MAX_WAITING_LOGINS = 32;

export class HttpGuard {
  /** Undefined: the listeners are not open yet. */
  logins: Logins | undefined;
  /** Undefined: the broker does not serve clients yet. */
  rights: Rights | undefined;
  readonly #security: SecurityConfig;
  #waiting = 0;

  constructor(security: SecurityConfig) {
    this.#security = security;
  }

  /** A probe answers everybody. Where a login is required, a caller without one gets only the status. */
  probe(listener: string, route: (isBrief: boolean) => HttpAnswer): HttpRoute {
    const listeners = [...this.#security.listeners].filter(([name]) => listener === HTTP_LISTENER || name === listener);
    if (!listeners.every(([, each]) => requiresLogin(each))) return () => route(false);
    if (listener === HTTP_LISTENER) return () => route(true);
    return async (request) => {
      // A probe that sends no login has not failed one.
      if (request.authorization === undefined) return route(this.logins?.ofConnection({ ...request.caller, listener }) === undefined);
      return route((await this.loginOf(listener, request).catch(() => undefined)) === undefined);
    };
  }

  /** Answers 401 without the listener's login, 403 without the right, and 503 while neither can be checked. */
  protect(listener: string, action: 'read-metrics' | 'take-profile', route: HttpRoute): HttpRoute {
    const { hasAuthorizer, listeners } = this.#security;
    if (listener === HTTP_LISTENER && !hasAuthorizer && [...listeners.values()].every(({ protocol }) => protocol !== 'PLAINTEXT'))
      return () => refusal(403, `${HTTP_LISTENER} has no login, so it serves only the probes: ask one of the broker's listeners`);
    return async (request) => {
      try {
        const { principal } = listener === HTTP_LISTENER ? { principal: ANONYMOUS } : await this.loginOf(listener, request);
        if (hasAuthorizer && this.rights === undefined) throw unavailable("The broker is starting, and can't check rights yet.");
        this.rights?.require({ principal, host: request.caller.host, clientId: '', listener }, action);
      } catch (error) {
        if (error instanceof FlotillaError) return this.#refusalFor(listener, error);
        throw error;
      }
      return route(request);
    };
  }

  /** Errors: SASL_AUTHENTICATION_FAILED, BROKER_NOT_AVAILABLE, REQUEST_TIMED_OUT, ABORTED. */
  async loginOf(
    listener: string,
    { caller, authorization, signal }: Pick<HttpRequest, 'caller' | 'authorization' | 'signal'>,
  ): Promise<Login> {
    const login = this.logins?.byHeader({ ...caller, listener }, authorization, signal);
    if (login === undefined) throw unavailable('The broker is starting.');
    if (!(login instanceof Promise)) return login;
    if (this.#waiting >= MAX_WAITING_LOGINS) {
      // The check goes on, so a good password is remembered when its caller tries again.
      login.catch(() => undefined);
      throw unavailable('Too many logins wait for their check.');
    }
    this.#waiting++;
    return login.finally(() => this.#waiting--);
  }

  /** The values of `WWW-Authenticate`. */
  challengesOf(listener: string): string[] {
    const challenges = (this.logins?.mechanismsOf(listener) ?? []).map((mechanism) =>
      mechanism === 'OAUTHBEARER' ? 'Bearer realm="flotilla"' : 'Basic realm="flotilla", charset="UTF-8"',
    );
    return [...new Set(challenges)];
  }

  #refusalFor(listener: string, { code, message }: FlotillaError): HttpAnswer {
    if (code === 'CLUSTER_AUTHORIZATION_FAILED') return refusal(403, message);
    if (code !== 'SASL_AUTHENTICATION_FAILED') return { ...refusal(503, message), headers: { 'retry-after': '1' } };
    const challenges = this.challengesOf(listener);
    // HTTP has no challenge for a certificate, and a 401 must have one.
    if (challenges.length === 0) return refusal(403, message);
    return { ...refusal(401, message), headers: { 'www-authenticate': challenges } };
  }
}

function unavailable(why: string): FlotillaError {
  return new FlotillaError('BROKER_NOT_AVAILABLE', `${why} Try again.`);
}
