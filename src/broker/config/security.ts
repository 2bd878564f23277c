/**
 * A broker's security configuration: what each listener requires, and how callers are authorized. A configuration that protects less than
 * it appears to is rejected.
 */

import { FlotillaError } from '../../base/errors.ts';
import { readJaas } from '../../base/kafka-logins.ts';
import { Secret } from '../../base/secret.ts';
import type { TokenRules } from '../../base/token-verifier.ts';
import { parseCredential, type SaslMechanism, type ScramCredential } from '../../security/credential.ts';
import { principalMapper } from '../../security/principal-mapping.ts';
import type { ReadSetting, ValueOf } from './fields.ts';
import type { Endpoint } from './listeners.ts';
import { type SecurityKey, type SecurityProtocol, type SecurityRow, securityProtocols } from './security-keys.ts';
import type { ConfigValue } from './value.ts';

type StoreType = 'PEM' | 'PKCS12' | 'JKS';

/** A listener's certificates and TLS options. The code that opens the listener reads the files. */
export interface TlsSettings {
  /** The broker's certificate and key. Has either `location`, or both `key` and `certificateChain`. */
  readonly keystore: {
    readonly type: StoreType | undefined;
    readonly location: string | undefined;
    readonly keyLocation: string | undefined;
    readonly password: Secret | undefined;
    readonly keyPassword: Secret | undefined;
    readonly key: Secret | undefined;
    readonly certificateChain: string | undefined;
  };
  /** If neither `location` nor `certificates` is set, Node's default authorities are trusted. */
  readonly truststore: {
    readonly type: StoreType | undefined;
    readonly location: string | undefined;
    readonly certificates: string | undefined;
  };
  readonly clientAuth: 'none' | 'requested' | 'required';
  readonly principalMappingRules: string;
  /** Whether this broker verifies the host name in the certificate of a broker that it calls. */
  readonly checksHostname: boolean;
  readonly protocols: readonly ('TLSv1.2' | 'TLSv1.3')[];
  /** The accepted cipher suites, by IANA name. If empty, the defaults apply. */
  readonly cipherSuites: readonly string[];
}

/** The rules by which a listener verifies OAUTHBEARER tokens. */
export type OAuthSettings = TokenRules;

export interface SaslSettings {
  readonly mechanisms: readonly SaslMechanism[];
  /** How long a login lasts before the client must authenticate again. 0 means no limit. */
  readonly maxReauthMs: number;
  /** Passwords by user name, from `sasl.jaas.config`. */
  readonly plainUsers: ReadonlyMap<string, Secret>;
  /** Present if OAUTHBEARER is among the mechanisms. */
  readonly oauth: OAuthSettings | undefined;
}

export interface ListenerSecurity {
  readonly protocol: SecurityProtocol;
  /** Present with SSL and SASL_SSL. */
  readonly tls: TlsSettings | undefined;
  /** Present with SASL_PLAINTEXT and SASL_SSL. */
  readonly sasl: SaslSettings | undefined;
}

export interface SecurityConfig {
  /** The security settings of each listener, by its name. */
  readonly listeners: ReadonlyMap<string, ListenerSecurity>;
  /** Whether ACLs are enforced. If false, all users have full access. */
  readonly hasAuthorizer: boolean;
  readonly allowsWithoutAcl: boolean;
  readonly superUsers: ReadonlySet<string>;
  /** Whether changes that would lock out the last administrator are refused. It can change at run time. */
  readonly protectsLastAdministrator: boolean;
  readonly clusterSecret: Secret | undefined;
  /** The former cluster secret, which is still accepted during a rotation. Present only with `clusterSecret`. */
  readonly previousClusterSecret: Secret | undefined;
  /** Credentials by user name. */
  readonly initialUsers: ReadonlyMap<string, readonly ScramCredential[]>;
  /** Undefined if delegation tokens are disabled. */
  readonly tokens: { readonly key: Secret; readonly expiryMs: number; readonly maxLifetimeMs: number } | undefined;
  readonly maxSaslBytes: number;
  readonly failedLoginDelayMs: number;
  readonly audit: { readonly file: string | undefined; readonly eventsPerSecond: number };
}

/** Returns the validated value of a key. With `listener`, returns only the value that is set for that listener, if any. */
export type SecurityValues = <Key extends SecurityKey>(key: Key, listener?: string) => ValueOf<Extract<SecurityRow, { key: Key }>>;

const MIN_SECRET_CHARS = 16;
const WITHOUT_AUD =
  'If tokens have no aud, name another claim in flotilla.oauthbearer.audience.claim.name. An empty audience turns the check off.';
const AUTHORIZERS = /^(?:(?:org\.apache\.kafka\.metadata\.authorizer\.)?Standard|kafka\.security\.authorizer\.Acl)Authorizer$/i;

/** Builds and validates the security settings of a broker and its listeners. Throws INVALID_CONFIG. */
export function securityConfig(values: SecurityValues, listeners: readonly Endpoint[]): SecurityConfig {
  const protocolOf = protocolsOf(values);
  const clusterSecret = secretOf(values('flotilla.cluster.secret'));
  if (clusterSecret !== undefined && clusterSecret.reveal().length < MIN_SECRET_CHARS)
    fail(`flotilla.cluster.secret is too short. Use ${MIN_SECRET_CHARS} or more random characters, for example from openssl rand -hex 32.`);
  const previousClusterSecret = secretOf(values('flotilla.cluster.previous.secret'));
  if (previousClusterSecret !== undefined && (clusterSecret === undefined || previousClusterSecret.reveal().length < MIN_SECRET_CHARS))
    fail('flotilla.cluster.previous.secret is not valid. Set it to the former flotilla.cluster.secret, and that key to the new one.');
  const key = secretOf(values('delegation.token.secret.key'));
  const expiryMs = values('delegation.token.expiry.time.ms');
  return {
    listeners: new Map(listeners.map(({ name }) => [name, listenerSecurity(values, name, protocolOf(name))])),
    hasAuthorizer: hasAuthorizer(values('authorizer.class.name')),
    allowsWithoutAcl: values('allow.everyone.if.no.acl.found'),
    superUsers: parseSuperUsers(values('super.users')),
    protectsLastAdministrator: values('flotilla.protect.last.administrator'),
    clusterSecret,
    previousClusterSecret,
    initialUsers: parseInitialUsers(values('flotilla.initial.users')),
    tokens: key && { key, expiryMs, maxLifetimeMs: values('delegation.token.max.lifetime.ms') },
    maxSaslBytes: values('sasl.server.max.receive.size'),
    failedLoginDelayMs: values('connection.failed.authentication.delay.ms'),
    audit: {
      file: values('flotilla.audit.log.file'),
      eventsPerSecond: values('flotilla.audit.events.per.second'),
    },
  };
}

/** Returns a case-insensitive lookup of a listener's protocol by name. The lookup throws INVALID_CONFIG. */
export function protocolsOf(values: SecurityValues): (listener: string) => SecurityProtocol {
  const named = (text: string) => securityProtocols.find((protocol) => protocol === text.trim().toUpperCase());
  const pairs = (values('listener.security.protocol.map') ?? []).filter((pair) => pair !== '');
  const mapped = new Map(pairs.map((pair) => [pair.split(':')[0]?.trim().toUpperCase(), pair]));
  return (listener) => {
    const pair = mapped.get(listener.toUpperCase());
    if (pair === undefined) return named(listener) ?? 'PLAINTEXT';
    const advice = `Write NAME:PROTOCOL, with one of ${securityProtocols.join(', ')}.`;
    return named(pair.split(':')[1] ?? '') ?? fail(`listener.security.protocol.map has ${pair}, which is not valid. ${advice}`);
  };
}

/** Whether this broker has an authorizer or any listener other than PLAINTEXT. */
export function isSecured({ listeners, hasAuthorizer }: SecurityConfig): boolean {
  return hasAuthorizer || [...listeners.values()].some(({ protocol }) => protocol !== 'PLAINTEXT');
}

/** Whether the listener authenticates every caller. */
export function requiresLogin({ tls, sasl }: ListenerSecurity): boolean {
  return sasl !== undefined || tls?.clientAuth === 'required';
}

/** Returns the value of a security setting for one listener. */
type ListenerValues = ReadSetting<SecurityRow>;

function listenerSecurity(values: SecurityValues, name: string, protocol: SecurityProtocol): ListenerSecurity {
  const value = ((key: SecurityKey) => values(key, name) ?? values(key)) as ListenerValues;
  // As in Kafka (KIP-684), the general key applies only to SSL listeners.
  const clientAuth = protocol === 'SSL' ? value('ssl.client.auth') : (values('ssl.client.auth', name) ?? 'none');
  return {
    protocol,
    tls: protocol.endsWith('SSL') ? tlsSettings(value, name, clientAuth) : undefined,
    sasl: protocol.startsWith('SASL') ? saslSettings(value, name) : undefined,
  };
}

function tlsSettings(value: ListenerValues, listener: string, clientAuth: TlsSettings['clientAuth']): TlsSettings {
  const text = (key: SecurityKey) => (value(key) as string | undefined) || undefined;
  const keystore = {
    type: value('ssl.keystore.type'),
    location: text('ssl.keystore.location'),
    keyLocation: text('flotilla.ssl.key.location'),
    password: secretOf(text('ssl.keystore.password')),
    keyPassword: secretOf(text('ssl.key.password')),
    key: secretOf(text('ssl.keystore.key')),
    certificateChain: text('ssl.keystore.certificate.chain'),
  };
  const truststore = {
    type: value('ssl.truststore.type'),
    location: text('ssl.truststore.location'),
    certificates: text('ssl.truststore.certificates'),
  };
  if (keystore.location === undefined && (keystore.key === undefined || keystore.certificateChain === undefined))
    fail(`Listener ${listener} uses TLS and has no certificate. Set ssl.keystore.location, or run flotilla security init to create one.`);
  if (clientAuth !== 'none' && truststore.location === undefined && truststore.certificates === undefined)
    fail(`Listener ${listener} asks clients for certificates. Set ssl.truststore.location to the authority that signs them.`);
  const algorithm = text('ssl.endpoint.identification.algorithm');
  if (algorithm !== undefined && algorithm.toLowerCase() !== 'https')
    fail(`ssl.endpoint.identification.algorithm=${algorithm} is not valid. Set it to https, or leave its value empty.`);
  const principalMappingRules = text('ssl.principal.mapping.rules') ?? 'DEFAULT';
  // Invalid rules must fail at startup, not when the first client connects.
  principalMapper(principalMappingRules);
  return {
    keystore,
    truststore,
    clientAuth,
    principalMappingRules,
    checksHostname: algorithm !== undefined,
    protocols: value('ssl.enabled.protocols'),
    cipherSuites: value('ssl.cipher.suites') ?? [],
  };
}

function saslSettings(value: ListenerValues, listener: string): SaslSettings {
  const mechanisms = value('sasl.enabled.mechanisms');
  return {
    mechanisms,
    maxReauthMs: value('connections.max.reauth.ms'),
    plainUsers: mechanisms.includes('PLAIN') ? parsePlainUsers(value('sasl.jaas.config') ?? '') : new Map(),
    oauth: mechanisms.includes('OAUTHBEARER') ? oauthSettings(value, listener) : undefined,
  };
}

/** The options `user_NAME="password"` of Kafka's PlainLoginModule. */
function parsePlainUsers(jaas: string): ReadonlyMap<string, Secret> {
  const users = Object.entries(readJaas(jaas)).filter(([option, password]) => option.startsWith('user_') && password !== '');
  return new Map(users.map(([option, password]) => [option.slice('user_'.length), new Secret(password)]));
}

function oauthSettings(value: ListenerValues, listener: string): OAuthSettings {
  const needed = ['sasl.oauthbearer.jwks.endpoint.url', 'sasl.oauthbearer.expected.issuer'] as const;
  const missing: string[] = needed.filter((key) => String(value(key) ?? '') === '');
  // The audience must be set, but may be empty: an empty one turns the check off on purpose, and a missing one may be an oversight.
  const audiences = value('sasl.oauthbearer.expected.audience');
  if (audiences === undefined) missing.push('sasl.oauthbearer.expected.audience');
  const withoutAud = audiences === undefined ? ` ${WITHOUT_AUD}` : '';
  if (missing.length > 0)
    fail(
      `Listener ${listener} accepts OAUTHBEARER, so it must verify the signature, issuer and audience of tokens. Set ${missing.join(', ')}.${withoutAud}`,
    );
  const jwksUrl = value('sasl.oauthbearer.jwks.endpoint.url') as string;
  if (!/^(?:https?:\/\/[^/@\s]+(?:\/|$)|file:\/)/i.test(jwksUrl))
    fail('sasl.oauthbearer.jwks.endpoint.url is not valid. Set it to an https://, http:// or file:// address without a user name.');
  return {
    jwksUrl,
    jwksRefreshMs: value('sasl.oauthbearer.jwks.endpoint.refresh.ms'),
    issuer: value('sasl.oauthbearer.expected.issuer') as string,
    audiences: audiences ?? [],
    audienceClaim: value('flotilla.oauthbearer.audience.claim.name') || 'aud',
    subjectClaim: value('sasl.oauthbearer.sub.claim.name') || 'sub',
    groupsClaim: value('flotilla.oauthbearer.groups.claim.name') || undefined,
    clockSkewMs: value('sasl.oauthbearer.clock.skew.seconds') * 1000,
  };
}

function hasAuthorizer(name: string | undefined): boolean {
  if (name === undefined || AUTHORIZERS.test(name)) return name !== undefined;
  return fail(`authorizer.class.name=${name} is not built in, and Flotilla loads no classes. Set it to StandardAuthorizer.`);
}

function parseSuperUsers(text = ''): ReadonlySet<string> {
  const principals = text.split(';').flatMap((principal) => principal.trim() || []);
  // Detect principals that were separated by commas. A certificate's name contains commas too, but never directly before `User:`.
  const wrong = principals.find((principal) => !/^User:./.test(principal) || /,\s*User:/.test(principal));
  if (wrong !== undefined)
    fail(`super.users has ${wrong}, which is not a principal. Write User:NAME, and separate principals with semicolons.`);
  return new Set(principals);
}

function parseInitialUsers(text = ''): SecurityConfig['initialUsers'] {
  const users = new Map<string, ScramCredential[]>();
  for (const item of text.split(',').flatMap((each) => each.trim() || [])) {
    const [, name, encoded = ''] = /^(.+?)=(SCRAM-.+)$/.exec(item) ?? [];
    const credential = parseCredential(encoded);
    if (name === undefined || credential === undefined)
      fail(
        'flotilla.initial.users is not valid. A shell or Compose file may have expanded its $ signs. Copy it exactly as flotilla security init wrote it.',
      );
    users.set(name, [...(users.get(name) ?? []).filter(({ mechanism }) => mechanism !== credential.mechanism), credential]);
  }
  return users;
}

function secretOf(value: ConfigValue): Secret | undefined {
  return typeof value === 'string' && value !== '' ? new Secret(value) : undefined;
}

function fail(message: string): never {
  throw new FlotillaError('INVALID_CONFIG', message);
}

/** Returns the names of the users who have a PLAIN password in a listener's `sasl.jaas.config`. */
export function configuredUsers({ listeners }: Pick<SecurityConfig, 'listeners'>): string[] {
  return [...listeners.values()].flatMap(({ sasl }) => [...(sasl?.plainUsers.keys() ?? [])]);
}

/** Whether a listener could log in a user who has no password in the cluster: by a token, a certificate or `sasl.jaas.config`. */
export function takesUnstoredUser({ listeners }: Pick<SecurityConfig, 'listeners'>, name: string): boolean {
  return [...listeners.values()].some(({ sasl, tls }) =>
    sasl === undefined ? tls !== undefined && tls.clientAuth !== 'none' : sasl.oauth !== undefined || sasl.plainUsers.has(name),
  );
}
