/** Who a caller is. Kafka's protocol, gRPC and HTTP all ask here, so a listener requires the same of each. */
import { must } from '../../../base/assert.ts';
import { fromBase64 } from '../../../base/base64.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { MetadataImage, MetadataView } from '../../../metadata/image.ts';
import type { SaslMechanism } from '../../../security/credential.ts';
import { ANONYMOUS, userPrincipal } from '../../../security/principal.ts';
import { type PrincipalMapper, principalMapper } from '../../../security/principal-mapping.ts';
import { bearerToken } from '../../../security/sasl.ts';
import type { ListenerSecurity, SaslSettings } from '../../config/security.ts';
import { within } from '../../time/deadline.ts';
import type { LoginFate } from '../rights/audit.ts';
import { LoginChecks, type LoginChecksOptions, type LoginOutcome } from './checks.ts';
import { type Attempt, type Login, type Origin, openRefusal } from './login.ts';
import { Memory } from './memory.ts';
import { firstStep, type SaslStep, textOf } from './sasl-exchange.ts';
import { LoginWatches } from './watches.ts';

export type { Login, Origin } from './login.ts';

export type LoginsOptions = Omit<LoginChecksOptions, 'image' | 'nowMs'>;

/** How long a login may take, from its first message or from the start of the connection. */
export const LOGIN_TIMEOUT_MS = 30_000;
const MAX_CERTIFICATES = 10_000;
const NOBODY: Login = { principal: ANONYMOUS, mechanism: 'none', byDelegationToken: false, lifetimeMs: undefined };

export class Logins {
  readonly #options: LoginsOptions;
  readonly #checks: LoginChecks;
  readonly #watches: LoginWatches;
  /** By listener, for those that ask for certificates. */
  readonly #mappers = new Map<string, PrincipalMapper>();
  /** By listener, address and subject. */
  readonly #certified = new Memory<Login>(MAX_CERTIFICATES);
  #metadata: MetadataView | undefined;
  #unsubscribe: (() => void) | undefined;

  /** Errors: INVALID_CONFIG, for mapping rules. */
  constructor(options: LoginsOptions) {
    const { security, environment } = options;
    const nowMs = () => environment.wallMs();
    this.#options = options;
    this.#checks = new LoginChecks({ ...options, image: () => this.#image(), nowMs });
    this.#watches = new LoginWatches(environment, nowMs);
    for (const [name, { tls }] of security.listeners)
      if (tls !== undefined && tls.clientAuth !== 'none') this.#mappers.set(name, principalMapper(tls.principalMappingRules));
  }

  /** How many logins ended how, since the start. */
  get counts(): Readonly<Record<LoginOutcome, number>> {
    return this.#checks.counts;
  }

  /** The broker serves clients from now on. Before, passwords and tokens get BROKER_NOT_AVAILABLE: older metadata may have users that are gone. */
  follow(metadata: MetadataView): void {
    this.#metadata = metadata;
    this.#unsubscribe = metadata.subscribe(({ image }) => this.#watches.follow(image.security));
  }

  /** The listener's SASL mechanisms. Empty: it has no SASL. */
  mechanismsOf(listener: string): readonly SaslMechanism[] {
    return this.#listener(listener).sasl?.mechanisms ?? [];
  }

  /** The login that a connection has without a word: anonymous, or by its certificate. Undefined: it has none, and needs one. */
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
   * The login of a gRPC call or an HTTP request. It is synchronous if the connection has one, or the password or token is remembered.
   * It never throws. It rejects with SASL_AUTHENTICATION_FAILED, and with BROKER_NOT_AVAILABLE, REQUEST_TIMED_OUT or ABORTED, which say nothing of the login.
   */
  byHeader(origin: Origin, authorization: string | undefined, signal: AbortSignal): Login | Promise<Login> {
    const { sasl } = this.#listener(origin.listener);
    if (sasl === undefined) return this.ofConnection(origin) ?? this.refuseCertificate(origin);
    if (this.#metadata === undefined) return Promise.reject(notServing());
    const login = this.#byAuthorization(origin, sasl, authorization?.trim() ?? '');
    if (login instanceof Promise) return within(this.#options.environment, LOGIN_TIMEOUT_MS, signal, 'the login', () => login);
    this.#checks.counts.remembered++;
    return login;
  }

  /** Begins a SASL login with one of {@link mechanismsOf} the listener. */
  bySasl(origin: Origin, mechanism: SaslMechanism): SaslStep {
    const sasl = must(this.#listener(origin.listener).sasl, 'the listener has SASL', origin.listener);
    return firstStep({ checks: this.#checks, cryptography: this.#options.cryptography, attempt: { origin, mechanism, sasl } });
  }

  /** Fails a login for a reason that its protocol found. Rejects with SASL_AUTHENTICATION_FAILED after the usual delay. */
  refuse(attempt: Attempt, reason: string): Promise<never> {
    return this.#checks.refuse(attempt, openRefusal(reason));
  }

  /** {@link refuse}, for a connection that has no login on a listener without SASL. */
  refuseCertificate(origin: Origin): Promise<never> {
    const { certificate } = origin;
    const reason =
      certificate === undefined
        ? 'this listener needs a client certificate'
        : 'ssl.principal.mapping.rules give the certificate no user name';
    return this.refuse({ origin, mechanism: 'certificate', name: certificate }, reason);
  }

  /**
   * Calls `ended` once when the login's user is removed, or its delegation token expires or is revoked; never before this returns.
   * The end of `lifetimeMs` is the caller's to watch. Returns what stops the watch.
   */
  watch({ proof }: Login, ended: () => void): () => void {
    return proof?.kind === 'user' || proof?.kind === 'delegation token' ? this.#watches.add(proof, ended) : () => {};
  }

  /** Tells the audit log what became of the login of an open connection or stream. */
  tellFate(fate: LoginFate, { host, listener }: Origin, { principal, mechanism }: Login): void {
    this.#options.audit.loginFate(fate, { principal, host, listener, mechanism });
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#metadata = undefined;
    this.#watches.close();
    await this.#checks.close();
  }

  #byAuthorization(origin: Origin, sasl: SaslSettings, authorization: string): Login | Promise<Login> {
    const takesPasswords = sasl.mechanisms.some((mechanism) => mechanism !== 'OAUTHBEARER');
    const basic = takesPasswords ? basicLogin(authorization) : undefined;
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

/** RFC 7617: the name ends at the first colon. */
function basicLogin(authorization: string): { readonly name: string; readonly password: string } | undefined {
  const bytes = fromBase64(/^Basic +(\S+)$/i.exec(authorization)?.[1] ?? '');
  const [, name, password] = /^([^:]+):(.+)$/s.exec(bytes === undefined ? '' : textOf(bytes)) ?? [];
  return name === undefined || password === undefined ? undefined : { name, password };
}

function notServing(): FlotillaError {
  return new FlotillaError(
    'BROKER_NOT_AVAILABLE',
    "The broker is starting or stopping, and can't check logins. Try again, or ask another broker.",
  );
}
