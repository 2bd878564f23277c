/**
 * Reads the key and the certificates of a PKCS12 file (RFC 7292). Node's `pfx` option is not used, because it trusts every authority in the
 * file. The issuer of the broker's certificate could then sign client certificates too, regardless of the truststore.
 */
import crypto, { type KeyObject, type X509Certificate } from 'node:crypto';

export interface StoreContent {
  readonly keys: readonly KeyObject[];
  readonly certificates: readonly X509Certificate[];
}

/** Why a PKCS12 file cannot be read: its `password` is wrong, it is `damaged`, or it has a `legacy` cipher such as RC2. */
export type Pkcs12Problem = 'password' | 'legacy' | 'damaged';

/** `@types/node` lacks this function. */
interface Pkcs12Parser {
  parsePKCS12(
    bytes: Uint8Array,
    options: { readonly passphrase: string },
  ): { privateKey: KeyObject | null; certificate: X509Certificate | null; additionalCertificates: X509Certificate[] };
}

/** By the code of Node's error. Any other error means that the file is damaged. */
const PROBLEMS: Readonly<Record<string, Pkcs12Problem>> = {
  ERR_OSSL_PKCS12_MAC_VERIFY_FAILURE: 'password',
  ERR_OSSL_BAD_DECRYPT: 'password',
  ERR_CRYPTO_UNSUPPORTED_OPERATION: 'legacy',
};

const SEQUENCE = 0x30;
const UNKNOWN_LENGTH = 0x80;

/** Whether the bytes start like a PKCS12 file, with a sequence whose first element is version 3. */
export function isPkcs12(bytes: Buffer): boolean {
  const start = 2 + Math.max(0, (bytes[1] ?? 0) - UNKNOWN_LENGTH);
  return bytes[0] === SEQUENCE && bytes.toString('hex', start, start + 3) === '020103';
}

/** Returns the file's first key and all its certificates, or why it is unreadable. */
export function readPkcs12(bytes: Buffer, passphrase: string): StoreContent | Pkcs12Problem {
  try {
    const { privateKey, certificate, additionalCertificates } = (crypto as unknown as Pkcs12Parser).parsePKCS12(bytes, { passphrase });
    return { keys: privateKey ? [privateKey] : [], certificates: [...(certificate ? [certificate] : []), ...additionalCertificates] };
  } catch (error) {
    return PROBLEMS[(error as NodeJS.ErrnoException).code ?? ''] ?? 'damaged';
  }
}
