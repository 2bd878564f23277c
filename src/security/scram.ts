/**
 * The server's side of SCRAM (RFC 5802, RFC 7677), without channel binding. As in Kafka, names and passwords are UTF-8 without SASLprep.
 */
import { fromBase64 } from '../base/base64.ts';
import type { Cryptography } from '../base/cryptography.ts';
import { type ScramCredential, scramHashes } from './credential.ts';
import { type Gs2Header, readGs2Header, readSaslName } from './sasl.ts';

/** The client's first message of a SCRAM exchange, parsed. */
export interface ClientFirst {
  readonly header: Gs2Header;
  /** The message without its header. Both sides sign it. */
  readonly bare: string;
  readonly name: string;
  readonly nonce: string;
  /** Kafka's extension `tokenauth=true`: the name is the id of a delegation token. */
  readonly isToken: boolean;
}

/** The server's first message of a SCRAM exchange. */
export interface ServerFirst {
  readonly text: string;
  /** The client's nonce, followed by the server's. */
  readonly nonce: string;
}

/** The client's final message of a SCRAM exchange, parsed. */
export interface ClientFinal {
  readonly proof: Uint8Array;
  /** The RFC's `AuthMessage`, which both sides sign. */
  readonly signed: string;
}

/** Matches an optional extension. The RFC's keys are single letters, but Kafka uses words. `m` marks a mandatory one, which is refused. */
const EXTENSION = /^(?!m=)[A-Za-z]+=[^\0]+$/;
const NONCE = /^r=[\x21-\x7e]+$/;

/** Parses the client's first message. Returns undefined if it is malformed. */
export function readClientFirst(message: string): ClientFirst | undefined {
  const header = readGs2Header(message);
  if (header === undefined) return undefined;
  const bare = message.slice(header.text.length);
  const [user = '', nonce = '', ...extensions] = bare.split(',');
  const name = user.startsWith('n=') ? readSaslName(user.slice(2)) : undefined;
  if (name === undefined || !NONCE.test(nonce) || !extensions.every((extension) => EXTENSION.test(extension))) return undefined;
  return { header, bare, name, nonce: nonce.slice(2), isToken: extensions.some((extension) => /^tokenauth=true$/i.test(extension)) };
}

/** Builds the server's first message. `ownNonce` must be unguessable, printable ASCII without commas. */
export function serverFirst(
  first: ClientFirst,
  ownNonce: string,
  { salt, iterations }: Pick<ScramCredential, 'salt' | 'iterations'>,
): ServerFirst {
  const nonce = first.nonce + ownNonce;
  return { nonce, text: `r=${nonce},s=${salt.toBase64()},i=${iterations}` };
}

/**
 * Parses the client's final message. Returns undefined if it is malformed or does not repeat the header and the nonce of this exchange.
 * `header` is the first message's header in base64.
 */
export function readClientFinal(message: string, first: ClientFirst, server: ServerFirst, header: string): ClientFinal | undefined {
  const [binding, nonce, ...extensions] = message.split(',');
  const last = extensions.pop() ?? '';
  const proof = last.startsWith('p=') ? fromBase64(last.slice(2)) : undefined;
  // Older librdkafka (such as 2.0) prepends its own nonce a second time. Kafka accepts any prefix, but this code accepts only that one.
  const isOurs = nonce === `r=${server.nonce}` || nonce === `r=${first.nonce}${server.nonce}`;
  if (proof === undefined || !isOurs || binding !== `c=${header}` || !extensions.every((extension) => EXTENSION.test(extension)))
    return undefined;
  return { proof, signed: `${first.bare},${server.text},${message.slice(0, -last.length - 1)}` };
}

/** Whether the client knows the password of the credential. */
export function provesPassword(
  cryptography: Cryptography,
  { mechanism, storedKey }: ScramCredential,
  { proof, signed }: ClientFinal,
): boolean {
  const { name, bytes } = scramHashes[mechanism];
  const signature = cryptography.hmac(name, storedKey, signed);
  const clientKey = Uint8Array.from(signature, (byte, at) => byte ^ (proof[at] ?? 0));
  return cryptography.equal(cryptography.hash(name, clientKey), storedKey) && proof.length === bytes;
}

/** Proves to the client that the server has its credential. */
export function serverFinal(cryptography: Cryptography, { mechanism, serverKey }: ScramCredential, { signed }: ClientFinal): string {
  return `v=${cryptography.hmac(scramHashes[mechanism].name, serverKey, signed).toBase64()}`;
}
