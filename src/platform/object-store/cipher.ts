/**
 * Encrypts blocks with AES-256-GCM. An encrypted body is:
 *
 *    0   8 bytes  the key's id: the start of HMAC-SHA256(key, 'flotilla key id')
 *    8  24 bytes  a random salt
 *   32            the ciphertext
 *       16 bytes  GCM's tag, which also covers the context as UTF-8
 *
 * The block's own key is HMAC-SHA256(key, 'flotilla block key' + salt), and its nonce is 12 zeros. With random nonces, one key would be
 * safe for only 2^32 blocks. The format's version is that of the block (src/bucket/blocks.ts).
 */
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { must } from '../../base/assert.ts';
import type { BlockCipher } from '../../base/object-store.ts';
import type { Secret } from '../../base/secret.ts';

const ID_BYTES = 8;
const HEADER_BYTES = 32;
const TAG_BYTES = 16;
const NONCE = new Uint8Array(12);

export class AesCipher implements BlockCipher {
  readonly #keys: readonly { readonly id: Buffer; readonly key: Buffer }[];
  readonly #random: (length: number) => Uint8Array;

  /** Each key is 64 hex digits. The first encrypts, and any of them decrypts, so that keys can be rotated. */
  constructor(keys: readonly Secret[], random: (length: number) => Uint8Array = randomBytes) {
    this.#random = random;
    this.#keys = keys.map((secret) => {
      const key = Buffer.from(secret.reveal(), 'hex');
      return { key, id: createHmac('sha256', key).update('flotilla key id').digest().subarray(0, ID_BYTES) };
    });
  }

  encrypt(plain: Uint8Array, context: string): Uint8Array[] {
    const { id, key } = must(this.#keys[0], 'a cipher has a key');
    const salt = this.#random(HEADER_BYTES - ID_BYTES);
    const cipher = createCipheriv('aes-256-gcm', blockKey(key, salt), NONCE).setAAD(Buffer.from(context));
    const encrypted = cipher.update(plain);
    cipher.final();
    return [Buffer.concat([id, salt]), encrypted, cipher.getAuthTag()];
  }

  decrypt(stored: Uint8Array, context: string): Uint8Array | 'unknown-key' | 'forged' {
    if (stored.length < HEADER_BYTES + TAG_BYTES) return 'forged';
    const key = this.#keys.find(({ id }) => id.equals(stored.subarray(0, ID_BYTES)))?.key;
    if (key === undefined) return 'unknown-key';
    const decipher = createDecipheriv('aes-256-gcm', blockKey(key, stored.subarray(ID_BYTES, HEADER_BYTES)), NONCE);
    decipher.setAAD(Buffer.from(context)).setAuthTag(stored.subarray(-TAG_BYTES));
    const plain = decipher.update(stored.subarray(HEADER_BYTES, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      return 'forged';
    }
    return new Uint8Array(plain.buffer, plain.byteOffset, plain.length);
  }
}

function blockKey(key: Uint8Array, salt: Uint8Array): Buffer {
  return createHmac('sha256', key).update('flotilla block key').update(salt).digest();
}
