/** The client's side of SCRAM. scram.ts has the server's. */
import { fromBase64 } from '../base/base64.ts';
import type { Cryptography } from '../base/cryptography.ts';
import { deriveCredential, MAX_ITERATIONS, MIN_ITERATIONS, type ScramMechanism, scramHashes } from './credential.ts';
import { serverFinal } from './scram.ts';

const NONCE_BYTES = 24;
/** The GS2 header for a login without channel binding and without another identity, and the same header in base64. */
const HEADER = 'n,,';
const ENCODED_HEADER = 'biws';

export interface ScramUser {
  readonly name: string;
  readonly password: string;
  /** True if `name` is the id of a delegation token. */
  readonly isToken: boolean;
}

/** The client's side of one SCRAM exchange. `first` is the client's first message. */
export interface ScramLogin {
  readonly first: string;
  /**
   * Answers the server's first message. `final` is the client's reply. `expected` is what the server must send next, to prove that it has
   * the credential. Resolves with undefined if the server's message is malformed, belongs to another login, or has iterations that Kafka
   * does not allow.
   */
  answer(serverFirst: string): Promise<{ readonly final: string; readonly expected: string } | undefined>;
}

export function startScram(cryptography: Cryptography, mechanism: ScramMechanism, { name, password, isToken }: ScramUser): ScramLogin {
  const ownNonce = cryptography.randomBytes(NONCE_BYTES).toBase64();
  const bare = `n=${name.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${ownNonce}${isToken ? ',tokenauth=true' : ''}`;
  const hash = scramHashes[mechanism].name;
  const answer: ScramLogin['answer'] = async (serverFirst) => {
    const [, nonce = '', encodedSalt = '', count] = /^r=([^,]+),s=([^,]+),i=(\d+)(?:,|$)/.exec(serverFirst) ?? [];
    const salt = fromBase64(encodedSalt);
    const iterations = Number(count);
    if (!nonce.startsWith(ownNonce) || salt === undefined || iterations < MIN_ITERATIONS || iterations > MAX_ITERATIONS) return undefined;
    const saltedPassword = await cryptography.saltPassword(hash, password, salt, iterations);
    const credential = deriveCredential(cryptography, { mechanism, iterations, salt, saltedPassword });
    const withoutProof = `c=${ENCODED_HEADER},r=${nonce}`;
    const signed = `${bare},${serverFirst},${withoutProof}`;
    const signature = cryptography.hmac(hash, credential.storedKey, signed);
    const proof = Uint8Array.from(cryptography.hmac(hash, saltedPassword, 'Client Key'), (byte, at) => byte ^ (signature[at] ?? 0));
    return { final: `${withoutProof},p=${proof.toBase64()}`, expected: serverFinal(cryptography, credential, { proof, signed }) };
  };
  return { first: HEADER + bare, answer };
}
