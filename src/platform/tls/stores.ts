/**
 * Parses keystores and truststores into keys and certificates. The format is detected from the content. Errors never include the content.
 */

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { FlotillaError } from '../../base/errors.ts';
import { shellWord } from '../../base/format-value.ts';
import type { Secret } from '../../base/secret.ts';
import { type PemBlock, pemBlocks } from './pem.ts';
import { isPkcs12, readPkcs12, type StoreContent } from './pkcs12.ts';

/** A file's content, or a setting's text. */
export interface StoreSource {
  /** The setting that it comes from. */
  readonly setting: string;
  readonly path: string | undefined;
  readonly bytes: Buffer;
}

/** The passwords of a keystore: `password` for the store, and `keyPassword` for the private key in it. */
export interface Passwords {
  readonly password: Secret | undefined;
  readonly keyPassword: Secret | undefined;
}

/** A private key with its certificate chain. */
export interface Identity {
  readonly key: KeyObject;
  /** The key's own certificate, followed by its issuers. */
  readonly chain: readonly [X509Certificate, ...X509Certificate[]];
}

/** Returns the first key that has a certificate. Throws INVALID_CONFIG. */
export function readIdentity(sources: readonly StoreSource[], passwords: Passwords): Identity {
  const contents = sources.map((source) => keystoreContent(source, passwords));
  const keys = contents.flatMap((content) => content.keys);
  const certificates = contents.flatMap((content) => content.certificates);
  const where = sources.map(nameOf).join(' and ');
  if (keys.length === 0) fail(`There is no private key in ${where}. Add it there, or set flotilla.ssl.key.location to its file.`);
  if (certificates.length === 0) fail(`There is no certificate in ${where}. Add the certificate chain of the key.`);
  for (const key of keys) {
    const own = certificates.find((certificate) => certificate.checkPrivateKey(key));
    if (own !== undefined) return { key, chain: chainOf(own, certificates) };
  }
  return fail(`The private key does not match any certificate in ${where}. Use the key that the certificate was issued for.`);
}

/** Parses the certificates of a PEM truststore. @throws FlotillaError INVALID_CONFIG */
export function readAuthorities(source: StoreSource): X509Certificate[] {
  const file = shellWord(source.path ?? 'FILE');
  const advice = 'A truststore must be PEM. Convert it, and use the new file';
  if (isJks(source.bytes)) fail(`${nameOf(source)} is a JKS file. ${advice}: keytool -list -rfc -keystore ${file} > ca.pem`);
  if (isPkcs12(source.bytes))
    fail(`${nameOf(source)} is a PKCS12 file. ${advice} (add -legacy if it is old): openssl pkcs12 -nokeys -in ${file} -out ca.pem`);
  const authorities = certificatesOf(source, blocksOf(source));
  if (authorities.length === 0) fail(`There is no certificate in ${nameOf(source)}. Add the certificates of the authorities to trust.`);
  return authorities;
}

function keystoreContent(source: StoreSource, passwords: Passwords): StoreContent {
  const name = nameOf(source);
  const file = shellWord(source.path ?? 'FILE');
  if (isJks(source.bytes))
    fail(
      `${name} is a JKS file. Convert it, and use the new file: keytool -importkeystore -srckeystore ${file} -destkeystore keystore.p12 -deststoretype PKCS12`,
    );
  if (!isPkcs12(source.bytes)) {
    const blocks = blocksOf(source);
    const keys = blocks.filter(({ label }) => label.endsWith('PRIVATE KEY')).map(({ pem }) => keyOf(source, pem, passwords));
    return { keys, certificates: certificatesOf(source, blocks) };
  }
  const content = readPkcs12(source.bytes, passwords.password?.reveal() ?? '');
  if (content === 'password')
    fail(`The password of ${name} is ${passwords.password === undefined ? 'missing' : 'wrong'}. Set ssl.keystore.password to it.`);
  if (content === 'legacy')
    fail(
      `${name} is a PKCS12 file with a legacy cipher such as RC2. Convert it, and use the new file: openssl pkcs12 -legacy -nodes -in ${file} -out keystore.pem`,
    );
  return content === 'damaged' ? damaged(source) : content;
}

function blocksOf(source: StoreSource): PemBlock[] {
  const blocks = pemBlocks(source.bytes) ?? damaged(source);
  if (blocks.length > 0) return blocks;
  if (source.bytes.length === 0) fail(`${nameOf(source)} is empty. Write the PEM text into it.`);
  const convert = `If it is a certificate in DER, convert it: openssl x509 -inform der -in ${shellWord(source.path ?? 'FILE')} -out certificate.pem`;
  return fail(
    `${nameOf(source)} is not PEM: it has no -----BEGIN line. ${source.path === undefined ? 'Give it the text, not a path.' : convert}`,
  );
}

function certificatesOf(source: StoreSource, blocks: readonly PemBlock[]): X509Certificate[] {
  try {
    return blocks.filter(({ label }) => label.endsWith('CERTIFICATE')).map(({ pem }) => new X509Certificate(pem));
  } catch {
    return damaged(source);
  }
}

function keyOf(source: StoreSource, pem: string, { keyPassword, password }: Passwords): KeyObject {
  const secret = keyPassword ?? password;
  try {
    return createPrivateKey({ key: pem, passphrase: secret?.reveal() ?? '' });
  } catch {
    if (!/^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(pem)) return damaged(source);
    const problem = secret === undefined ? 'missing' : 'wrong, or its cipher is a legacy one such as DES';
    return fail(`The key in ${nameOf(source)} is encrypted, and its password is ${problem}. Set ssl.key.password to it.`);
  }
}

function chainOf(own: X509Certificate, certificates: readonly X509Certificate[]): Identity['chain'] {
  const chain = new Set([own]);
  // Iterating a Set also visits elements added during the loop, so this follows every issuer, including cross-signed ones.
  for (const signed of chain)
    for (const issuer of certificates)
      if (signed.checkIssued(issuer) && ![...chain].some(({ raw }) => raw.equals(issuer.raw))) chain.add(issuer);
  return [own, ...[...chain].slice(1)];
}

/** Whether the bytes are a Java keystore in the format JKS or JCEKS. */
function isJks(bytes: Buffer): boolean {
  return ['feedfeed', 'cececece'].includes(bytes.toString('hex', 0, 4));
}

function nameOf({ setting, path }: StoreSource): string {
  return path === undefined ? setting : `${path} (${setting})`;
}

function damaged(source: StoreSource): never {
  return fail(`${nameOf(source)} is truncated or damaged. Replace it with a complete copy.`);
}

function fail(message: string): never {
  throw new FlotillaError('INVALID_CONFIG', message);
}
