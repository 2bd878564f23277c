/** Settings for TLS, logins and authorization. Those with `ofListener` can also be set per listener, as `listener.name.NAME.KEY`. */
import { saslMechanisms } from '../../security/credential.ts';
import type { ConfigKey } from './value.ts';

export const securityProtocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof securityProtocols)[number];

const text = { type: 'string', default: undefined, dynamic: false } as const;
const secret = { ...text, isSecret: true } as const;
const ofListener = { dynamic: false, ofListener: true } as const;
const storeType = { ...ofListener, type: 'enum', default: undefined, values: ['PEM', 'PKCS12', 'JKS'] } as const;

const tlsKeys = [
  {
    key: 'ssl.keystore.type',
    ...storeType,
    doc: 'Accepted for compatibility with Kafka. The keystore format (PEM or PKCS12) is detected from its content.',
  },
  {
    key: 'ssl.keystore.location',
    ...text,
    ...ofListener,
    doc: "The file with the broker's certificate chain and private key. The broker reloads a changed file within seconds.",
  },
  {
    key: 'flotilla.ssl.key.location',
    ...text,
    ...ofListener,
    doc: 'The PEM file with the private key, if ssl.keystore.location holds only the certificates.',
  },
  { key: 'ssl.keystore.password', ...secret, ...ofListener, doc: 'The password of a PKCS12 keystore.' },
  { key: 'ssl.key.password', ...secret, ...ofListener, doc: 'The password of an encrypted private key.' },
  { key: 'ssl.keystore.key', ...secret, ...ofListener, doc: 'The private key as PEM text, instead of a file.' },
  { key: 'ssl.keystore.certificate.chain', ...secret, ...ofListener, doc: 'The certificate chain as PEM text, instead of a file.' },
  { key: 'ssl.truststore.type', ...storeType, doc: 'The format of the truststore. Only PEM is supported.' },
  {
    key: 'ssl.truststore.location',
    ...text,
    ...ofListener,
    doc: 'The PEM file with the certificate authorities that sign broker and client certificates.',
  },
  {
    key: 'ssl.truststore.certificates',
    ...secret,
    ...ofListener,
    doc: 'The trusted certificate authorities as PEM text, instead of a file.',
  },
  {
    key: 'ssl.client.auth',
    ...ofListener,
    type: 'enum',
    default: 'none',
    values: ['none', 'requested', 'required'],
    doc: 'Whether clients must present a certificate. A SASL_SSL listener ignores this key and uses only listener.name.NAME.ssl.client.auth.',
  },
  {
    key: 'ssl.principal.mapping.rules',
    ...text,
    ...ofListener,
    default: 'DEFAULT',
    doc: "Rules that map a certificate's subject to a user name: RULE:pattern/replacement/[L|U] or DEFAULT. The first match wins.",
  },
  {
    key: 'ssl.endpoint.identification.algorithm',
    ...text,
    ...ofListener,
    default: 'https',
    doc: "With https, a broker verifies that another broker's certificate matches its host name. An empty value turns the check off.",
  },
  {
    key: 'ssl.enabled.protocols',
    ...ofListener,
    type: 'list',
    default: 'TLSv1.2,TLSv1.3',
    values: ['TLSv1.2', 'TLSv1.3'],
    min: 1,
    doc: 'The TLS versions that the broker accepts.',
  },
  {
    key: 'ssl.cipher.suites',
    ...ofListener,
    type: 'list',
    default: undefined,
    doc: 'The cipher suites that the broker accepts, by IANA name. If not set, it accepts AES-GCM and ChaCha20 with forward secrecy.',
  },
] as const satisfies readonly ConfigKey[];

const loginKeys = [
  {
    key: 'sasl.enabled.mechanisms',
    ...ofListener,
    type: 'list',
    default: 'SCRAM-SHA-256,SCRAM-SHA-512',
    values: saslMechanisms,
    min: 1,
    doc: 'The SASL mechanisms that clients may use on SASL listeners. gRPC and HTTP accept a password if PLAIN or SCRAM is enabled, and a token if OAUTHBEARER is enabled.',
  },
  {
    key: 'sasl.jaas.config',
    ...secret,
    ...ofListener,
    doc: 'Additional users for the PLAIN mechanism, as user_NAME="password". Users created with `flotilla user` can log in with PLAIN without this setting.',
  },
  {
    key: 'connections.max.reauth.ms',
    ...ofListener,
    type: 'duration',
    default: '0',
    min: 0,
    doc: 'How long a login lasts before the client must authenticate again. With 0, a token login lasts until the token expires, and a password login never expires.',
  },
  {
    key: 'sasl.oauthbearer.jwks.endpoint.url',
    ...text,
    ...ofListener,
    doc: "URL of the OAuth issuer's public keys (JWKS). Use https:// or file://. Use http:// only on a trusted network.",
  },
  {
    key: 'sasl.oauthbearer.jwks.endpoint.refresh.ms',
    ...ofListener,
    type: 'duration',
    default: '1h',
    min: 1000,
    doc: "How often the OAuth issuer's public keys are fetched again. A token with an unknown key id triggers an earlier fetch.",
  },
  { key: 'sasl.oauthbearer.expected.issuer', ...text, ...ofListener, doc: 'The `iss` claim that an OAuth token must have.' },
  {
    key: 'sasl.oauthbearer.expected.audience',
    ...ofListener,
    type: 'list',
    default: undefined,
    doc: 'Accepted audiences. The `aud` claim of an OAuth token must contain one of them. An empty value turns the check off.',
  },
  {
    key: 'flotilla.oauthbearer.audience.claim.name',
    ...text,
    ...ofListener,
    default: 'aud',
    doc: 'The OAuth claim that is compared with sasl.oauthbearer.expected.audience. Use client_id for tokens without `aud`.',
  },
  {
    key: 'flotilla.oauthbearer.groups.claim.name',
    ...text,
    ...ofListener,
    doc: "The OAuth claim with the user's groups, such as groups or realm_access.roles. If it is not set, tokens give no groups.",
  },
  { key: 'sasl.oauthbearer.sub.claim.name', ...text, ...ofListener, default: 'sub', doc: 'The OAuth claim with the user name.' },
  {
    key: 'sasl.oauthbearer.clock.skew.seconds',
    ...ofListener,
    type: 'int',
    default: '30',
    min: 0,
    max: 3600,
    doc: "Allowed difference in seconds between the OAuth issuer's clock and the broker's clock.",
  },
  {
    key: 'sasl.server.max.receive.size',
    type: 'bytes',
    default: '512KiB',
    min: 1024,
    max: 16 << 20,
    dynamic: false,
    doc: 'Maximum size in bytes of a request from a Kafka client that has not logged in yet.',
  },
  {
    key: 'connection.failed.authentication.delay.ms',
    type: 'duration',
    default: '100ms',
    min: 0,
    max: 2_147_483_647,
    dynamic: false,
    doc: 'How long the broker delays the response to a failed login. The delay grows for an address that fails repeatedly.',
  },
  {
    key: 'flotilla.initial.users',
    ...secret,
    doc: 'The first users of a new cluster, as NAME=CREDENTIAL,… in the form that `flotilla security init` writes. Ignored once the cluster has had a user.',
  },
  {
    key: 'delegation.token.secret.key',
    ...secret,
    doc: 'The secret key for delegation tokens. It must be the same on all brokers. If not set, delegation tokens are disabled.',
  },
  {
    key: 'delegation.token.expiry.time.ms',
    type: 'duration',
    default: '1d',
    min: 1,
    dynamic: false,
    doc: 'How long a delegation token is valid unless it is renewed.',
  },
  {
    key: 'delegation.token.max.lifetime.ms',
    type: 'duration',
    default: '7d',
    min: 1,
    dynamic: false,
    doc: 'Maximum lifetime of a delegation token, including all renewals.',
  },
] as const satisfies readonly ConfigKey[];

export const securityKeys = [
  {
    key: 'listener.security.protocol.map',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: 'The security protocol of each listener, as NAME:PROTOCOL. PLAINTEXT requires nothing, SSL requires TLS, SASL_PLAINTEXT requires a login, and SASL_SSL requires both. An unlisted listener uses the protocol that it is named after, or else PLAINTEXT.',
  },
  {
    key: 'security.inter.broker.protocol',
    type: 'enum',
    default: undefined,
    values: securityProtocols,
    dynamic: false,
    doc: 'Selects the listener for traffic between brokers by its protocol. Used if inter.broker.listener.name is not set.',
  },
  {
    key: 'flotilla.cluster.secret',
    ...secret,
    doc: 'The shared secret that brokers use to authenticate each other on listeners other than PLAINTEXT. It must have at least 16 characters and be the same on all brokers. If not set, brokers use their certificates.',
  },
  {
    key: 'flotilla.cluster.previous.secret',
    ...secret,
    doc: 'The previous flotilla.cluster.secret. Set it during a rolling restart that changes the secret, and remove it afterwards.',
  },
  ...tlsKeys,
  ...loginKeys,
  {
    key: 'authorizer.class.name',
    ...text,
    doc: "Set to StandardAuthorizer (or Kafka's full class name) to enforce ACLs. Anything that no ACL allows is then denied. If not set, all users have full access.",
  },
  {
    key: 'super.users',
    ...text,
    doc: 'Principals that have full access regardless of ACLs, separated by semicolons: User:admin;User:CN=broker.',
  },
  {
    key: 'allow.everyone.if.no.acl.found',
    type: 'boolean',
    default: 'false',
    dynamic: false,
    doc: 'Whether all users may access a resource that has no ACLs.',
  },
  {
    key: 'flotilla.protect.last.administrator',
    type: 'boolean',
    default: 'true',
    dynamic: true,
    doc: 'Whether brokers refuse a change of users or ACLs that would leave nobody who can log in and alter the cluster.',
  },
  {
    key: 'flotilla.unprotected.topics',
    type: 'list',
    default: undefined,
    dynamic: true,
    doc: 'Internal topics that clients may delete, purge, reconfigure and write to like any other. Only _schemas can be unprotected. Unset it when you are done.',
  },
  {
    key: 'flotilla.audit.log.file',
    ...text,
    doc: "Path of the audit log file. If not set, audit events go to the broker's log, marked `audit`.",
  },
  {
    key: 'flotilla.audit.events.per.second',
    type: 'int',
    default: '100',
    min: 0,
    max: 100_000,
    dynamic: true,
    doc: 'Maximum number of audit events written per second. Further events are dropped and counted. 0 turns the audit log off.',
  },
] as const satisfies readonly ConfigKey[];

export type SecurityRow = (typeof securityKeys)[number];
export type SecurityKey = SecurityRow['key'];

const rows: readonly ConfigKey[] = securityKeys;

/**
 * Parses `listener.name.NAME.KEY`, or returns undefined if the key has another form. As in Kafka, a mechanism name may precede KEY. The
 * setting then applies to the whole listener.
 */
export function listenerSetting(key: string): { readonly listener: string; readonly row: ConfigKey } | undefined {
  const [, listener, rest] = /^listener\.name\.([^.]+)\.(?:(?:plain|scram.sha.(?:256|512)|oauthbearer)\.)?(.+)$/.exec(key) ?? [];
  const row = rows.find((candidate) => candidate.ofListener === true && candidate.key === rest);
  return listener === undefined || row === undefined ? undefined : { listener, row };
}

export function isSecurityKey(key: string): boolean {
  return rows.some((row) => row.key === key) || listenerSetting(key) !== undefined;
}
