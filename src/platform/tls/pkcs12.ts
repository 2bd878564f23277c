/**
 * Reads the keys and certificates of a PKCS12 file (RFC 7292). Node's `pfx` option is not used, because it trusts every authority in the
 * file. The issuer of the broker's certificate could then sign client certificates too, regardless of the truststore.
 */
import { createDecipheriv, createPrivateKey, type KeyObject, pbkdf2Sync, X509Certificate } from 'node:crypto';
import { childAt, childrenOf, type DerElement, oidOf, readDer, unsignedOf } from '../../base/der.ts';

export interface StoreContent {
  readonly keys: readonly KeyObject[];
  readonly certificates: readonly X509Certificate[];
}

/**
 * Why a PKCS12 file cannot be read: its `password` is wrong, it is `damaged`, or it is `legacy`, which means that it uses RC2, 3DES or BER.
 */
export type Pkcs12Problem = 'password' | 'legacy' | 'damaged';

const Oid = {
  data: '1.2.840.113549.1.7.1',
  pbes2: '1.2.840.113549.1.5.13',
  key: '1.2.840.113549.1.12.10.1.1',
  encryptedKey: '1.2.840.113549.1.12.10.1.2',
  certificate: '1.2.840.113549.1.12.10.1.3',
} as const;
const DIGESTS: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.8': 'sha224',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
};
const AES_CBC_BITS: Readonly<Record<string, number>> = {
  '2.16.840.1.101.3.4.1.2': 128,
  '2.16.840.1.101.3.4.1.22': 192,
  '2.16.840.1.101.3.4.1.42': 256,
};
const SEQUENCE = 0x30;
const UNKNOWN_LENGTH = 0x80;

class Pkcs12Error extends Error {
  readonly problem: Pkcs12Problem;

  constructor(problem: Pkcs12Problem) {
    super(problem);
    this.problem = problem;
  }
}

/** Whether the bytes start like a PKCS12 file, with a sequence whose first element is version 3. */
export function isPkcs12(bytes: Buffer): boolean {
  const start = 2 + Math.max(0, (bytes[1] ?? 0) - UNKNOWN_LENGTH);
  return bytes[0] === SEQUENCE && bytes.toString('hex', start, start + 3) === '020103';
}

/** Returns the file's keys and certificates, or why it is unreadable. A key is tried with `keyPassword` first, then with `password`. */
export function readPkcs12(bytes: Buffer, password: string, keyPassword: string | undefined): StoreContent | Pkcs12Problem {
  if (bytes[1] === UNKNOWN_LENGTH) return 'legacy';
  try {
    const safes = childrenOf(readDer(childAt(readDer(bytes), 1, 1, 0).content));
    const bags = safes.flatMap((safe) => bagsOf(safe, password));
    const values = (oid: string) => bags.filter((bag) => oidOf(childAt(bag, 0)) === oid).map((bag) => childAt(bag, 1, 0));
    const passwords = [keyPassword ?? password, password];
    return {
      keys: [...values(Oid.key), ...values(Oid.encryptedKey)].map(({ whole }) => keyOf(Buffer.from(whole), passwords)),
      certificates: values(Oid.certificate).map((value) => new X509Certificate(childAt(value, 1, 0).content)),
    };
  } catch (error) {
    return error instanceof Pkcs12Error ? error.problem : 'damaged';
  }
}

function bagsOf(safe: DerElement, password: string): DerElement[] {
  if (oidOf(childAt(safe, 0)) === Oid.data) return childrenOf(readDer(childAt(safe, 1, 0).content));
  const encrypted = childAt(safe, 1, 0, 1);
  const decipher = decipherOf(childAt(encrypted, 1), password);
  const { content } = childAt(encrypted, 2);
  try {
    return childrenOf(readDer(Buffer.concat([decipher.update(content), decipher.final()])));
  } catch {
    throw new Pkcs12Error('password');
  }
}

/** Creates the decipher for PBES2 (RFC 8018), which OpenSSL 3 and current Java versions write. */
function decipherOf(algorithm: DerElement, password: string): ReturnType<typeof createDecipheriv> {
  if (oidOf(childAt(algorithm, 0)) !== Oid.pbes2) throw new Pkcs12Error('legacy');
  const derivation = childAt(algorithm, 1, 0, 1);
  const cipher = childAt(algorithm, 1, 1);
  const hmac = childrenOf(derivation).find(({ tag }) => tag === SEQUENCE);
  const digest = hmac === undefined ? 'sha1' : DIGESTS[oidOf(childAt(hmac, 0))];
  const bits = AES_CBC_BITS[oidOf(childAt(cipher, 0))];
  if (digest === undefined || bits === undefined) throw new Pkcs12Error('legacy');
  const key = pbkdf2Sync(password, childAt(derivation, 0).content, unsignedOf(childAt(derivation, 1).content), bits / 8, digest);
  return createDecipheriv(`aes-${bits}-cbc`, key, childAt(cipher, 1).content);
}

function keyOf(key: Buffer, [passphrase, ...others]: readonly string[]): KeyObject {
  if (passphrase === undefined) throw new Pkcs12Error('password');
  try {
    return createPrivateKey({ key, format: 'der', type: 'pkcs8', passphrase });
  } catch {
    return keyOf(key, others);
  }
}
