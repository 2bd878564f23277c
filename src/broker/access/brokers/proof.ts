/**
 * Two brokers prove to each other that they have the cluster's secret. The protocol needs no clock and never sends the secret.
 *
 *   1. The caller opens Raft.Prove with a nonce, the address that it dialed, the brokers that it expects there, and `hello`.
 *   2. The callee checks `hello`, and that it is the intended broker. It responds with the challenge of its process, and `callee`.
 *   3. The caller checks `callee`. Its calls then carry `authorization: Cluster CALLER`.
 *
 *   hello  = HMAC(secret, "hello", request)               An outsider gets no response to guess the secret from.
 *   callee = HMAC(secret, "callee", request, challenge)   The request names the callee, so it cannot be relayed to another broker.
 *   caller = HMAC(secret, "caller", challenge)            No other process accepts it.
 */
import type { Cryptography } from '../../../base/cryptography.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import type { Secret } from '../../../base/secret.ts';

/** The `authorization` scheme between brokers. Without a value, it requests authentication by certificate. */
export const CLUSTER_SCHEME = 'Cluster';

const REQUEST_HEADER = 'flotilla-proof-request';
const HELLO_HEADER = 'flotilla-proof-hello';
const RANDOM_BYTES = 18;

export const SAME_SECRET = 'Check that flotilla.cluster.secret is the same on all brokers.';

type Headers = Readonly<Record<string, string>>;

/**
 * A called broker's answer in the authentication handshake: its process's random challenge, and an HMAC that proves that it knows the
 * cluster's secret.
 */
export interface ProofResponse {
  readonly challenge: string;
  readonly proof: string;
}

/** The broker that a caller wants to reach. `brokers` is empty if the caller knows only the address. */
export interface Callee {
  readonly address: string;
  readonly brokers: readonly BrokerId[];
}

/** The calling broker's side of one authentication handshake (Raft.Prove). */
export interface ProofRequest {
  /** The headers for Raft.Prove. */
  readonly headers: Headers;
  /**
   * Checks the called broker's response, and returns the `authorization` header for later calls. Returns undefined if the response does not
   * prove knowledge of the secret.
   */
  authorization(response: ProofResponse): string | undefined;
}

export class BrokerProof {
  readonly #cryptography: Cryptography;
  readonly #secrets: readonly Secret[];
  readonly #challenge: string;
  /** The `authorization` headers that this process accepts from other brokers, one for each cluster secret. */
  readonly #authorizations: readonly string[];

  /** `secrets` holds one secret, or two during a rotation. Two brokers need one secret in common. */
  constructor(cryptography: Cryptography, secrets: readonly Secret[]) {
    this.#cryptography = cryptography;
    this.#secrets = secrets;
    this.#challenge = this.#random();
    this.#authorizations = secrets.map((secret) => this.#authorization(secret, this.#challenge));
  }

  request({ address, brokers }: Callee): ProofRequest {
    const request = [this.#random(), encodeURIComponent(address), ...brokers].join(' ');
    const hello = this.#secrets.map((secret) => this.#sign(secret, 'hello', request)).join(' ');
    return {
      headers: { [REQUEST_HEADER]: request, [HELLO_HEADER]: hello },
      authorization: ({ challenge, proof }) => {
        const shared = this.#secrets.find((secret) => this.#isAmong(this.#sign(secret, 'callee', request, challenge), [proof]));
        return shared && this.#authorization(shared, challenge);
      },
    };
  }

  /** The callee's side of Raft.Prove. Throws NOT_A_BROKER. */
  respond(headers: Headers, self: { readonly brokerId: BrokerId; readonly addresses: readonly string[] }): ProofResponse {
    const request = headers[REQUEST_HEADER] ?? '';
    const hellos = (headers[HELLO_HEADER] ?? '').split(' ', 2);
    const shared = this.#secrets.find((secret) => this.#isAmong(this.#sign(secret, 'hello', request), hellos));
    if (shared === undefined) throw new FlotillaError('NOT_A_BROKER', `The two brokers have different secrets. ${SAME_SECRET}`);
    const [, address, ...brokers] = request.split(' ');
    const isHere = self.addresses.some((own) => encodeURIComponent(own) === address);
    if (!isHere && brokers.length > 0 && !brokers.includes(String(self.brokerId))) {
      const advice = 'Check controller.quorum.voters and advertised.listeners.';
      throw new FlotillaError('NOT_A_BROKER', `Broker ${self.brokerId} answers where broker ${brokers[0]} is expected. ${advice}`);
    }
    return { challenge: this.#challenge, proof: this.#sign(shared, 'callee', request, this.#challenge) };
  }

  /** Whether the `authorization` is valid for this process. */
  accepts(authorization: string): boolean {
    return this.#isAmong(authorization, this.#authorizations);
  }

  #authorization(secret: Secret, challenge: string): string {
    return `${CLUSTER_SCHEME} ${this.#sign(secret, 'caller', challenge)}`;
  }

  #sign(secret: Secret, role: 'hello' | 'callee' | 'caller', ...parts: readonly string[]): string {
    return this.#cryptography.hmac('sha256', secret.reveal(), JSON.stringify([role, ...parts])).toBase64();
  }

  #isAmong(text: string, others: readonly string[]): boolean {
    const encoder = new TextEncoder();
    return others.some((other) => this.#cryptography.equal(encoder.encode(text), encoder.encode(other)));
  }

  #random(): string {
    return this.#cryptography.randomBytes(RANDOM_BYTES).toBase64();
  }
}
