/** Authenticates callers. The Kafka protocol, gRPC and HTTP all use this module, so a listener has the same requirements for each. */
import { must } from '../../../base/assert.ts';
import { fromBase64 } from '../../../base/base64.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { MetadataImage, MetadataView } from '../../../metadata/image.ts';
import type { SaslMechanism } from '../../../security/credential.ts';
import { groupsOf } from '../../../security/groups.ts';
import { createStamp } from '../../../security/owner.ts';
import { ANONYMOUS, userPrincipal } from '../../../security/principal.ts';
import { type PrincipalMapper, principalMapper } from '../../../security/principal-mapping.ts';
import { bearerToken } from '../../../security/sasl.ts';
import type { ListenerSecurity, SaslSettings } from '../../config/security.ts';
import type { LoginEvent } from '../authorization/audit.ts';
import { BoundedMap } from './bounded-map.ts';
import { LoginChecks, type LoginChecksOptions, type LoginOutcome } from './checks.ts';
import { type Login, type LoginAttempt, type Origin, openRefusal } from './login.ts';
import { decodeUtf8OrEmpty, firstStep, type SaslStep } from './sasl-exchange.ts';
import { LoginWatches } from './watches.ts';

export type { Login, Origin } from './login.ts';

/** The security settings, cryptography, clock and audit log that a broker needs to authenticate callers. */
export type LoginsOptions = Omit<LoginChecksOptions, 'image' | 'nowMs' | 'claimed'>;

/** How long a login may take, from its first message or from the start of the connection. */
export const LOGIN_TIMEOUT_MS = 30_000;
const MAX_CERTIFICATES = 10_000;
const NOBODY: Login = { principal: ANONYMOUS, mechanism: 'none', byDelegationToken: false, lifetimeMs: undefined };

/**
 * The entry point for authenticating users. It refuses passwords and tokens until {@link follow} is called, and again after {@link stop}.
 */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #checks: LoginChecks;
  readonly #watches: LoginWatches;
  /** Principal mappers for the listeners that request certificates, by listener. */
  readonly #mappers = new Map<string, PrincipalMapper>();
  /** Certificate logins, by listener, address and subject. */
  readonly #certified = new BoundedMap<Login>(MAX_CERTIFICATES);
  #metadata: MetadataView | undefined;
  #claimed: LoginChecksOptions['claimed'] | undefined;
  #unsubscribe: (() => void) | undefined;

  /** Throws INVALID_CONFIG if a listener's ssl.principal.mapping.rules are invalid. */
  constructor(options: LoginsOptions) {
    const { security, environment } = options;
    const nowMs = () => environment.wallMs();
    this.#options = options;
    this.#checks = new LoginChecks({
      ...options,
      image: () => this.#image(),
      nowMs,
      claimed: (user, claim) => this.#claimed?.(user, claim),
    });
    this.#watches = new LoginWatches(environment, nowMs);
    for (const [name, { tls }] of security.listeners)
      if (tls !== undefined && tls.clientAuth !== 'none') this.#mappers.set(name, principalMapper(tls.principalMappingRules));
  }

  /** The number of logins since startup, by outcome. */
  get counts(): Readonly<Record<LoginOutcome, number>> {
    return this.#checks.counts;
  }

  /**
   * Starts accepting logins against the given metadata. Call it when the broker starts to serve clients. Until then, passwords and tokens
   * get BROKER_NOT_AVAILABLE, because stale metadata may contain deleted users.
   */
  follow(metadata: MetadataView, claimed?: LoginChecksOptions['claimed']): void {
    this.#claimed = claimed;
    this.#metadata = metadata;
    this.#unsubscribe = metadata.subscribe(({ image }) => this.#watches.follow(image.security));
  }

  /** Returns the listener's SASL mechanisms, which are empty if it has no SASL. */
  mechanismsOf(listener: string): readonly SaslMechanism[] {
    return this.#listener(listener).sasl?.mechanisms ?? [];
  }

  /**
   * Returns the implicit login of a connection, which is anonymous or based on its certificate. Returns undefined if the connection still
   * needs a login.
   */
  ofConnection(origin: Origin): Login | undefined {
    const { listener, host, certificate } = origin;
    const { sasl, tls } = this.#listener(listener);
    if (sasl !== undefined) return undefined;
    const mapper = this.#mappers.get(listener);
    if (mapper === undefined || certificate === undefined) return tls?.clientAuth === 'required' ? undefined : NOBODY;
    const key = `${listener} ${host} ${certificate}`;
    const known = this.#certified.get(key);
    if (known !== undefined) return known;
    const name = mapper(certificate);
    if (!name || userPrincipal(name) === ANONYMOUS) return undefined;
    const login: Login = { ...NOBODY, principal: userPrincipal(name), mechanism: 'certificate' };
    this.#certified.set(key, login);
    return this.#checks.admit({ origin, mechanism: 'certificate' }, login);
  }

  /**
   * Returns the login of a gRPC call or an HTTP request. The result is synchronous if the connection has a login, or if the password or
   * token is remembered. Never throws synchronously. Rejects with SASL_AUTHENTICATION_FAILED, or with BROKER_NOT_AVAILABLE,
   * REQUEST_TIMED_OUT or ABORTED if the credentials could not be checked.
   */
  byHeader(origin: Origin, authorization: string | undefined, signal: AbortSignal): Login | Promise<Login> {
    const { sasl } = this.#listener(origin.listener);
    if (sasl === undefined) return this.ofConnection(origin) ?? this.refuseCertificate(origin);
    if (this.#metadata === undefined) return Promise.reject(notServing());
    const login = this.#byAuthorization(origin, sasl, authorization?.trim() ?? '');
    if (login instanceof Promise) return withTimeout(this.#options.environment, LOGIN_TIMEOUT_MS, signal, 'the login', () => login);
    this.#checks.counts.remembered++;
    return login;
  }

  /** Begins a SASL login. The mechanism must be among the listener's {@link mechanismsOf}. */
  bySasl(origin: Origin, mechanism: SaslMechanism): SaslStep {
    const sasl = must(this.#listener(origin.listener).sasl, 'the listener has SASL', origin.listener);
    return firstStep({ checks: this.#checks, cryptography: this.#options.cryptography, attempt: { origin, mechanism, sasl } });
  }

  /** Fails a login because of a protocol error. Rejects with SASL_AUTHENTICATION_FAILED after the usual delay. */
  refuse(attempt: LoginAttempt, reason: string): Promise<never> {
    return this.#checks.refuse(attempt, openRefusal(reason));
  }

  /** Like {@link refuse}, for a connection that has no login on a listener without SASL. */
  refuseCertificate(origin: Origin): Promise<never> {
    const { certificate } = origin;
    const reason =
      certificate === undefined
        ? 'this listener needs a client certificate'
        : 'ssl.principal.mapping.rules give the certificate no user name';
    return this.refuse({ origin, mechanism: 'certificate', name: certificate }, reason);
  }

  /**
   * Calls `ended` once when the login's password is replaced or removed, or its delegation token expires or is revoked. The call never
   * happens before this method returns. The caller must track `lifetimeMs` itself. Returns a function that stops the watch.
   */
  watch({ proof }: Login, ended: (error: FlotillaError) => void): () => void {
    return proof?.kind === 'user' || proof?.kind === 'delegation token' ? this.#watches.add(proof, ended) : () => {};
  }

  /** What a caller is told about its own login. Throws BROKER_NOT_AVAILABLE. */
  describe(login: Pick<Login, 'principal' | 'claim'>): { principal: string; groups: string[]; stamp: string } {
    const { principal } = login;
    if (!this.#options.security.hasAuthorizer) return { principal, groups: [], stamp: '' };
    const { security } = this.#image();
    return { principal, groups: [...new Set(groupsOf(security, login))].sort(), stamp: createStamp(security, login) };
  }

  /** Audits the renewal or expiry of the login of an open connection or stream. */
  auditLoginEvent(loginEvent: LoginEvent, { host, listener }: Origin, { principal, mechanism }: Login): void {
    this.#options.audit.loginEvent(loginEvent, { principal, host, listener, mechanism });
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#metadata = undefined;
    this.#watches.close();
    await this.#checks.close();
  }

  #byAuthorization(origin: Origin, sasl: SaslSettings, authorization: string): Login | Promise<Login> {
    const takesPasswords = sasl.mechanisms.some((mechanism) => mechanism !== 'OAUTHBEARER');
    const basic = takesPasswords ? parseBasicLogin(authorization) : undefined;
    if (basic !== undefined) return this.#checks.password({ origin, mechanism: 'PLAIN', sasl }, basic.name, basic.password);
    const token = bearerToken(authorization);
    if (sasl.oauth !== undefined && token !== undefined)
      return this.#checks.bearer({ origin, mechanism: 'OAUTHBEARER', sasl }, sasl.oauth, token);
    const ways = [takesPasswords && 'a user name and a password (Basic)', sasl.oauth && 'a token (Bearer)'].filter(Boolean);
    return this.refuse({ origin, mechanism: 'none' }, `this listener needs ${ways.join(' or ')}`);
  }

  #listener(name: string): ListenerSecurity {
    return must(this.#options.security.listeners.get(name), 'callers come in on a listener of this broker', name);
  }

  #image(): MetadataImage {
    if (this.#metadata === undefined) throw notServing();
    return this.#metadata.image;
  }
}

/** Parses an HTTP Basic `authorization` header. The name ends at the first colon (RFC 7617). */
function parseBasicLogin(authorization: string): { readonly name: string; readonly password: string } | undefined {
  const bytes = fromBase64(/^Basic +(\S+)$/i.exec(authorization)?.[1] ?? '');
  const [, name, password] = /^([^:]+):(.+)$/s.exec(bytes === undefined ? '' : decodeUtf8OrEmpty(bytes)) ?? [];
  return name === undefined || password === undefined ? undefined : { name, password };
}

function notServing(): FlotillaError {
  return new FlotillaError(
    'BROKER_NOT_AVAILABLE',
    'The broker is starting or stopping, and cannot check logins. Try again, or use another broker.',
  );
}
