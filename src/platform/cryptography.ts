/** Implements {@link Cryptography} with `node:crypto`. */
import crypto, { createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Cryptography } from '../base/cryptography.ts';

const HASH_BYTES = { sha256: 32, sha512: 64 } as const;

/**
 * Hashes data with the one-shot `crypto.hash`. Speed matters here, because a broker hashes the id of every queue job. A Hash object, or
 * output as a Buffer, would cost three times as much.
 */
const hash: Cryptography['hash'] = (name, data) => {
  const digest = crypto.hash(name, data, 'binary');
  const bytes = Buffer.alloc(digest.length);
  for (let at = 0; at < digest.length; at++) bytes[at] = digest.charCodeAt(at);
  return bytes;
};

/**
 * The cryptography for clients, commands and simulations. It runs the slow PBKDF2 for passwords on the calling thread, whereas a broker
 * uses a worker thread for that.
 */
export const nodeCryptography: Cryptography = {
  hash,
  hmac: (name, key, data) => createHmac(name, key).update(data).digest(),
  randomBytes,
  equal: (a, b) => a.length === b.length && timingSafeEqual(a, b),
  saltPassword: async (name, password, salt, iterations) => pbkdf2Sync(password, salt, iterations, HASH_BYTES[name], name),
};
