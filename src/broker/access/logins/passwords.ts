/** Checks passwords against the users in the metadata, those of `sasl.jaas.config`, and delegation tokens. */
import type { Cryptography } from '../../../base/cryptography.ts';
import type { BrokerId } from '../../../base/ids.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { deriveCredential, type ScramCredential, type ScramMechanism, scramHashes, scramMechanisms } from '../../../security/credential.ts';
import { tokenHmac } from '../../../security/delegation-token.ts';
import type { SaslSettings, SecurityConfig } from '../../config/security.ts';
import { type Verdict, wrongPassword } from './login.ts';
import { Decoys } from './password-decoys.ts';
import { PasswordQueue } from './password-queue.ts';

export interface PasswordsOptions {
  readonly security: SecurityConfig;
  readonly cryptography: Cryptography;
  readonly image: () => MetadataImage;
}

/** What a SCRAM client is asked to prove. */
export interface Challenge extends Pick<ScramCredential, 'salt' | 'iterations'> {
  /** Returns the credential to check the client's proof against, and a function that turns the result into a verdict. */
  open(): Promise<{ readonly credential: ScramCredential; verdict(fits: boolean): Verdict }>;
}

export class Passwords {
  readonly #options: PasswordsOptions;
  readonly #decoys: Decoys;
  readonly #queue = new PasswordQueue();

  constructor(options: PasswordsOptions) {
    this.#options = options;
    this.#decoys = new Decoys(options.cryptography);
  }

  /** Checks a plain password. A failure costs the same work for known and unknown names. Throws BROKER_NOT_AVAILABLE. */
  async check(host: string, sasl: SaslSettings, name: string, password: string): Promise<Verdict> {
    if (this.#isSame(password, sasl.plainUsers.get(name)?.reveal())) return { kind: 'configured user', name };
    if (this.#isSame(password, this.#tokenPassword(name))) return { kind: 'delegation token', tokenId: name };
    return this.#queue.run(host, () => this.#checkUser(sasl, name, password));
  }

  async #checkUser({ plainUsers, mechanisms }: SaslSettings, name: string, password: string): Promise<Verdict> {
    const { cryptography, image } = this.#options;
    for (const mechanism of scramMechanisms) {
      const isAccepted = mechanisms.includes('PLAIN') || mechanisms.includes(mechanism);
      if (!isAccepted || !this.#decoys.isInUse(image().security.users, mechanism)) continue;
      const credential = this.#credentialOrDecoy(mechanism, name);
      const given = await this.#salted(credential, password);
      if (cryptography.equal(given.storedKey, credential.storedKey)) return { kind: 'user', name, credential };
    }
    const { users, tokens } = image().security;
    return wrongPassword(users.has(name) || plainUsers.has(name) || tokens.has(name) ? 'wrong password' : 'unknown user');
  }

  challengeOfUser(mechanism: ScramMechanism, name: string): Challenge {
    const credential = this.#credentialOrDecoy(mechanism, name);
    const verdict = (fits: boolean): Verdict => {
      if (fits) return { kind: 'user', name, credential };
      const known = this.#options.image().security.users.get(name);
      if (known === undefined) return wrongPassword('unknown user');
      return wrongPassword(known.some((each) => each.mechanism === mechanism) ? 'wrong password' : `the user has no ${mechanism} password`);
    };
    return { salt: credential.salt, iterations: credential.iterations, open: async () => ({ credential, verdict }) };
  }

  /**
   * Builds the SCRAM challenge for a delegation token. The metadata stores no credential for it, so one is derived from the token's
   * password, whether or not the token exists.
   */
  challengeOfToken(host: string, mechanism: ScramMechanism, tokenId: string): Challenge {
    const decoy = this.#decoy(mechanism, `token ${tokenId}`);
    const open: Challenge['open'] = async () => {
      const password = this.#tokenPassword(tokenId);
      if (password === undefined) return { credential: decoy, verdict: () => wrongPassword('delegation tokens are off') };
      return {
        credential: await this.#queue.run(host, () => this.#salted(decoy, password)),
        verdict: (fits) => (fits ? { kind: 'delegation token', tokenId } : wrongPassword('wrong password of a delegation token')),
      };
    };
    return { salt: decoy.salt, iterations: decoy.iterations, open };
  }

  #credentialOrDecoy(mechanism: ScramMechanism, name: string): ScramCredential {
    // Build the fake credential (the decoy) for known users too, so that the timing does not reveal whether a user exists.
    const decoy = this.#decoy(mechanism, `user ${name}`);
    const credentials = this.#options.image().security.users.get(name);
    return credentials?.find((credential) => credential.mechanism === mechanism) ?? decoy;
  }

  #decoy(mechanism: ScramMechanism, name: string): ScramCredential {
    const { security, clusterId, brokers } = this.#options.image();
    // The fake credential's salt must be derived from a key that outsiders do not know. Without a cluster secret, use a broker's directory
    // id: reading it needs a right on the cluster, while any client can see the cluster id.
    const secret = this.#options.security.clusterSecret?.reveal() ?? brokers.get(Math.min(...brokers.keys()) as BrokerId)?.directoryId;
    return this.#decoys.of(security.users, `${clusterId} ${secret}`, mechanism, name);
  }

  /** Derives a credential from the password, with the mechanism, salt and iterations of the given credential. */
  async #salted({ mechanism, salt, iterations }: ScramCredential, password: string): Promise<ScramCredential> {
    const { cryptography } = this.#options;
    const saltedPassword = await cryptography.saltPassword(scramHashes[mechanism].name, password, salt, iterations);
    return deriveCredential(cryptography, { mechanism, salt, iterations, saltedPassword });
  }

  #tokenPassword(tokenId: string): string | undefined {
    const { security, cryptography } = this.#options;
    return security.tokens && tokenHmac(cryptography, security.tokens.key, tokenId).toBase64();
  }

  /** Compares hashes, so that the timing does not reveal the length of the correct password. */
  #isSame(given: string, right: string | undefined): boolean {
    const { cryptography } = this.#options;
    return cryptography.equal(cryptography.hash('sha256', given), cryptography.hash('sha256', right ?? '')) && right !== undefined;
  }
}
