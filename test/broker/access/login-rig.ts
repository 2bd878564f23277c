/** A rig for logins. The test moves the clock, writes the metadata and reads the audit log. */
import type { Cryptography } from '../../../src/base/cryptography.ts';
import type { ClusterId } from '../../../src/base/ids.ts';
import type { TokenVerification } from '../../../src/base/token-verifier.ts';
import type { AuditedLogin } from '../../../src/broker/access/authorization/audit.ts';
import { Logins, type Origin } from '../../../src/broker/access/logins/logins.ts';
import { type BrokerConfig, loadConfig } from '../../../src/broker/config/config.ts';
import { applySecurityRecord } from '../../../src/metadata/security-apply.ts';
import type { SecurityRecord } from '../../../src/metadata/security-records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { nodeCryptography } from '../../../src/platform/cryptography.ts';
import { deriveCredential, type ScramMechanism, scramHashes, scramMechanisms } from '../../../src/security/credential.ts';
import { tokenHmac } from '../../../src/security/delegation-token.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

export const ORIGIN: Origin = { listener: 'SASL_PLAINTEXT', host: '10.0.0.1' };

export const SASL_SETTINGS = [
  'listeners=SASL_PLAINTEXT://127.0.0.1:0',
  'flotilla.cluster.secret=0123456789abcdef',
  'delegation.token.secret.key=for the tokens',
  'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
  'sasl.jaas.config=PlainLoginModule required user_carol="from the file" user_ANONYMOUS="anybody";',
  'sasl.oauthbearer.jwks.endpoint.url=file:///keys.json',
  'sasl.oauthbearer.expected.issuer=issuer',
  'sasl.oauthbearer.expected.audience=flotilla',
];

/** Uses one iteration instead of thousands, so that tests can send a flood of logins. */
const quickly: Cryptography['saltPassword'] = (name, password, salt) => nodeCryptography.saltPassword(name, password, salt, 1);

export function basic(name: string, password: string): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`;
}

export class LoginRig {
  readonly environment = new ManualEnvironment();
  readonly metadata = new MetadataStore();
  readonly config: BrokerConfig;
  readonly logins: Logins;
  readonly audited: AuditedLogin[] = [];
  /** What happened to logins, such as `renewed User:alice`. */
  readonly fates: string[] = [];
  /** The hash and the iterations of each password that the broker has salted. */
  readonly salted: string[] = [];
  /** The issuer's verdict on each bearer token. If the value is an error, it is thrown. */
  readonly bearers = new Map<string, TokenVerification | Error>();

  /** `settings` replace those of {@link SASL_SETTINGS} with the same key. */
  constructor(settings: readonly string[] = [], { isServing = true, base = SASL_SETTINGS } = {}) {
    const kept = base.filter((setting) => !settings.some((other) => other.split('=')[0] === setting.split('=')[0]));
    this.config = loadConfig({ set: ['node.id=1', ...kept, ...settings] });
    const saltPassword: Cryptography['saltPassword'] = (name, password, salt, iterations) => {
      this.salted.push(`${name} ${iterations}`);
      return quickly(name, password, salt, iterations);
    };
    const verify = async (token: string) => {
      const verdict = this.bearers.get(token) ?? { refused: 'it is forged' };
      if (verdict instanceof Error) throw verdict;
      return verdict;
    };
    this.logins = new Logins({
      security: this.config.security,
      environment: this.environment,
      cryptography: { ...nodeCryptography, saltPassword },
      audit: {
        login: (login) => void this.audited.push(login),
        loginEvent: (fate, { principal }) => void this.fates.push(`${fate} ${principal}`),
      },
      openTokenVerifier: async () => ({ verify, close() {} }),
    });
    if (isServing) this.logins.follow(this.metadata);
  }

  /** Applies the records together, as one entry of the metadata log. */
  apply(...records: readonly SecurityRecord[]): void {
    const { image } = this.metadata;
    this.metadata.correct({
      ...image,
      clusterId: 'c'.repeat(32) as ClusterId,
      security: records.reduce(applySecurityRecord, image.security),
    });
  }

  async setUser(
    user: string,
    password: string,
    { mechanisms = scramMechanisms as readonly ScramMechanism[], iterations = 4096, salt = nodeCryptography.randomBytes(24) } = {},
  ): Promise<void> {
    for (const mechanism of mechanisms) {
      const saltedPassword = await quickly(scramHashes[mechanism].name, password, salt, iterations);
      this.apply({
        type: 'setCredential',
        user,
        credential: deriveCredential(nodeCryptography, { mechanism, iterations, salt, saltedPassword }),
      });
    }
  }

  removeUser(user: string): void {
    this.apply(...scramMechanisms.map((mechanism) => ({ type: 'removeCredential', user, mechanism }) as const));
  }

  /** Adds a delegation token, and returns its password. */
  addToken(tokenId: string, owner: string, lifeMs: number): string {
    const issuedMs = this.environment.wallMs();
    const expiresMs = issuedMs + lifeMs;
    this.apply({
      type: 'addToken',
      token: { tokenId, owner, requester: owner, renewers: [], issuedMs, expiresMs, maxExpiresMs: expiresMs },
    });
    return tokenHmac(nodeCryptography, this.config.security.tokens!.key, tokenId).toBase64();
  }

  /** Moves the clock until the promise has settled, in steps of 25 ms. Returns its value or its error. */
  async settle<T>(promise: T | Promise<T>): Promise<T | Error> {
    let outcome: { value: T | Error } | undefined;
    const keep = (value: T | Error) => {
      outcome = { value };
    };
    Promise.resolve(promise).then(keep, keep);
    for (await settled(); outcome === undefined; await settled()) this.environment.advance(25);
    return outcome.value;
  }
}

/** A SCRAM client, written from RFC 5802, section 3. Like the rig, it salts with one iteration. */
export function scramClient(mechanism: ScramMechanism, name: string, password: string, extension = '') {
  const { hash, hmac } = nodeCryptography;
  const { name: algorithm } = scramHashes[mechanism];
  const bare = `n=${name.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=client${extension}`;
  return {
    first: Buffer.from(`n,,${bare}`),
    async final(challenge: Uint8Array): Promise<Buffer> {
      const server = Buffer.from(challenge).toString();
      const [nonce, salt = ''] = server.split(',');
      const clientKey = hmac(algorithm, await quickly(algorithm, password, Buffer.from(salt.slice(2), 'base64'), 1), 'Client Key');
      const signature = hmac(algorithm, hash(algorithm, clientKey), `${bare},${server},c=biws,${nonce}`);
      return Buffer.from(`c=biws,${nonce},p=${clientKey.map((byte, at) => byte ^ (signature[at] ?? 0)).toBase64()}`);
    },
  };
}
