/** Settings of TLS, logins and rights. Those with `ofListener` can also be set for one listener, as `listener.name.NAME.KEY`. */
import { saslMechanisms } from '../../security/credential.ts';
import type { ConfigKey } from './value.ts';

export const securityProtocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof securityProtocols)[number];

const text = { type: 'string', default: undefined, dynamic: false } as const;
const secret = { ...text, isSecret: true } as const;
const ofListener = { dynamic: false, ofListener: true } as const;
const storeType = { ...ofListener, type: 'enum', default: undefined, values: ['PEM', 'PKCS12', 'JKS'] } as const;

const tlsKeys = [
  { key: 'ssl.keystore.type', ...storeType, doc: 'Accepted for Kafka files. The content tells the format: PEM or PKCS12.' },
  {
    key: 'ssl.keystore.location',
    ...text,
    ...ofListener,
    doc: "The file with the broker's certificate chain and private key. A changed file is taken up within seconds.",
  },
  {
    key: 'flotilla.ssl.key.location',
    ...text,
    ...ofListener,
    doc: 'The PEM file with the private key, if ssl.keystore.location holds only the certificates.',
  },
  { key: 'ssl.keystore.password', ...secret, ...ofListener, doc: 'The password of a PKCS12 keystore.' },
  { key: 'ssl.key.password', ...secret, ...ofListener, doc: 'The password of an encrypted private key.' },
  { key: 'ssl.keystore.key', ...secret, ...ofListener, doc: 'The private key as PEM text, in place of a file.' },
  { key: 'ssl.keystore.certificate.chain', ...secret, ...ofListener, doc: 'The certificate chain as PEM text, in place of a file.' },
  { key: 'ssl.truststore.type', ...storeType, doc: 'The format of the truststore. Only PEM is read.' },
  {
    key: 'ssl.truststore.location',
    ...text,
    ...ofListener,
    doc: 'The PEM file with the authorities that sign the certificates of brokers and clients.',
  },
  { key: 'ssl.truststore.certificates', ...secret, ...ofListener, doc: 'Those authorities as PEM text, in place of a file.' },
  {
    key: 'ssl.client.auth',
    ...ofListener,
    type: 'enum',
    default: 'none',
    values: ['none', 'requested', 'required'],
    doc: 'Whether clients must show a certificate. A SASL_SSL listener obeys only its own listener.name.NAME.ssl.client.auth.',
  },
  {
    key: 'ssl.principal.mapping.rules',
    ...text,
    ...ofListener,
    default: 'DEFAULT',
    doc: "Rules that turn a certificate's subject into a user name: RULE:pattern/replacement/[L|U] or DEFAULT. The first match wins.",
  },
  {
    key: 'ssl.endpoint.identification.algorithm',
    ...text,
    ...ofListener,
    default: 'https',
    doc: "https: a broker checks that another broker's certificate names its host. Empty: it does not.",
  },
  {
    key: 'ssl.enabled.protocols',
    ...ofListener,
    type: 'list',
    default: 'TLSv1.2,TLSv1.3',
    values: ['TLSv1.2', 'TLSv1.3'],
    min: 1,
    doc: 'The versions of TLS that are accepted.',
  },
  {
    key: 'ssl.cipher.suites',
    ...ofListener,
    type: 'list',
    default: undefined,
    doc: 'The cipher suites that are accepted, by their IANA names. Absent: AES-GCM and ChaCha20 with forward secrecy.',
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
    doc: 'How clients may log in on SASL listeners. gRPC and HTTP take a password with PLAIN or SCRAM, and a token with OAUTHBEARER.',
  },
  {
    key: 'sasl.jaas.config',
    ...secret,
    ...ofListener,
    doc: 'More users for PLAIN, as user_NAME="password". The users of `flotilla user` can log in with PLAIN without it.',
  },
  {
    key: 'connections.max.reauth.ms',
    ...ofListener,
    type: 'duration',
    default: '0',
    min: 0,
    doc: 'How long a login lasts before the client must renew it. 0: until its token expires, and for ever with a password.',
  },
  {
    key: 'sasl.oauthbearer.jwks.endpoint.url',
    ...text,
    ...ofListener,
    doc: "Where the issuer's public keys are: an https:// or file:// address, or http:// in a network that you trust.",
  },
  {
    key: 'sasl.oauthbearer.jwks.endpoint.refresh.ms',
    ...ofListener,
    type: 'duration',
    default: '1h',
    min: 1000,
    doc: 'How often those keys are fetched again. A token with an unknown key id has them fetched sooner.',
  },
  { key: 'sasl.oauthbearer.expected.issuer', ...text, ...ofListener, doc: 'The `iss` claim that a token must have.' },
  {
    key: 'sasl.oauthbearer.expected.audience',
    ...ofListener,
    type: 'list',
    default: undefined,
    doc: 'The `aud` claim of a token must have one of these.',
  },
  { key: 'sasl.oauthbearer.sub.claim.name', ...text, ...ofListener, default: 'sub', doc: 'The claim that holds the user name.' },
  {
    key: 'sasl.oauthbearer.clock.skew.seconds',
    ...ofListener,
    type: 'int',
    default: '30',
    min: 0,
    max: 3600,
    doc: "How far the issuer's clock may be from the broker's.",
  },
  {
    key: 'sasl.server.max.receive.size',
    type: 'bytes',
    default: '512KiB',
    min: 1024,
    max: 16 << 20,
    dynamic: false,
    doc: 'The largest request of a Kafka client that has not logged in.',
  },
  {
    key: 'connection.failed.authentication.delay.ms',
    type: 'duration',
    default: '100ms',
    min: 0,
    max: 2_147_483_647,
    dynamic: false,
    doc: 'How long the answer to a failed login waits. An address that fails again and again waits longer.',
  },
  {
    key: 'flotilla.initial.users',
    ...secret,
    doc: 'The first users of a cluster, as NAME=CREDENTIAL,… from `flotilla security init`. Ignored once the cluster has had a user.',
  },
  { key: 'delegation.token.secret.key', ...secret, doc: 'The key of delegation tokens, the same on all brokers. Absent: there are none.' },
  {
    key: 'delegation.token.expiry.time.ms',
    type: 'duration',
    default: '1d',
    min: 1,
    dynamic: false,
    doc: 'How long a delegation token lasts unless it is renewed.',
  },
  {
    key: 'delegation.token.max.lifetime.ms',
    type: 'duration',
    default: '7d',
    min: 1,
    dynamic: false,
    doc: 'How long a delegation token lasts with all its renewals.',
  },
] as const satisfies readonly ConfigKey[];

export const securityKeys = [
  {
    key: 'listener.security.protocol.map',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: 'What each listener requires, as NAME:PROTOCOL. PLAINTEXT: nothing. SSL: TLS. SASL_PLAINTEXT: a login. SASL_SSL: both. A listener that is not named here has the protocol of its name, or PLAINTEXT.',
  },
  {
    key: 'security.inter.broker.protocol',
    type: 'enum',
    default: undefined,
    values: securityProtocols,
    dynamic: false,
    doc: 'Another way to choose the listener for brokers: the one with this protocol.',
  },
  {
    key: 'flotilla.cluster.secret',
    ...secret,
    doc: 'What brokers prove to each other on listeners that are not PLAINTEXT: 16 characters or more, the same on all. Absent: their certificates.',
  },
  {
    key: 'flotilla.cluster.previous.secret',
    ...secret,
    doc: 'The former flotilla.cluster.secret, while brokers restart one by one with a new one. Remove it afterwards.',
  },
  ...tlsKeys,
  ...loginKeys,
  {
    key: 'authorizer.class.name',
    ...text,
    doc: "StandardAuthorizer (or Kafka's full name for it): ACLs decide, and what none allows is denied. Absent: everybody may do everything.",
  },
  { key: 'super.users', ...text, doc: 'Principals that may do everything, with semicolons between: User:admin;User:CN=broker.' },
  {
    key: 'allow.everyone.if.no.acl.found',
    type: 'enum',
    default: 'false',
    values: ['true', 'false'],
    dynamic: false,
    doc: 'Whether everybody may use a resource that has no ACL at all.',
  },
  { key: 'flotilla.audit.log.file', ...text, doc: "The file of the audit log. Absent: its lines go to the broker's log, marked `audit`." },
  {
    key: 'flotilla.audit.events.per.second',
    type: 'int',
    default: '100',
    min: 0,
    max: 100_000,
    dynamic: true,
    doc: 'The most lines that the audit log gets in a second. It counts what it leaves out. 0: no audit log.',
  },
] as const satisfies readonly ConfigKey[];

export type SecurityKey = (typeof securityKeys)[number]['key'];

const rows: readonly ConfigKey[] = securityKeys;

/**
 * What `listener.name.NAME.KEY` sets. As in Kafka, the name of a mechanism may stand before the key; it then counts for the whole listener.
 * Undefined: the key is not of that kind.
 */
export function listenerSetting(key: string): { readonly listener: string; readonly row: ConfigKey } | undefined {
  const [, listener, rest] = /^listener\.name\.([^.]+)\.(?:(?:plain|scram.sha.(?:256|512)|oauthbearer)\.)?(.+)$/.exec(key) ?? [];
  const row = rows.find((candidate) => candidate.ofListener === true && candidate.key === rest);
  return listener === undefined || row === undefined ? undefined : { listener, row };
}

export function isSecurityKey(key: string): boolean {
  return rows.some((row) => row.key === key) || listenerSetting(key) !== undefined;
}
