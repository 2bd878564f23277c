/** The cryptography that logins need, as an interface. `src/platform/cryptography.ts` implements it with Node. Text is taken as UTF-8. */

export type HashName = 'sha256' | 'sha512';

export interface Cryptography {
  /** MD5 is for the GUIDs of schemas, and protects nothing. */
  hash(name: HashName | 'md5', data: Uint8Array | string): Uint8Array;
  hmac(name: HashName, key: Uint8Array | string, data: Uint8Array | string): Uint8Array;
  /** Bytes that nobody can guess. A simulation draws them from its seed. */
  randomBytes(count: number): Uint8Array;
  /** Compares in a time that does not depend on where the two differ. */
  equal(a: Uint8Array, b: Uint8Array): boolean;
  /** PBKDF2 with as many bytes as the hash has: `Hi` of RFC 5802. It takes milliseconds, so a broker runs it in a worker thread. */
  saltPassword(name: HashName, password: string, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
}
